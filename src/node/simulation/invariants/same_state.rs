//! Determinism: all state machines have the same content after an entry.

use std::collections::BTreeMap;

use super::Observed;

#[derive(Default)]
pub struct SameState {
    /// The chain hash at each observed index.
    chains: BTreeMap<u64, ([u8; 32], String)>,
}

impl SameState {
    pub fn check(&mut self, seen: &[Observed<'_>]) -> Result<(), String> {
        for one in seen {
            if let Some((index, hash)) = one.chain {
                let (first, who) = self.chains.entry(index).or_insert_with(|| (hash, one.name.to_owned()));
                if *first != hash {
                    return Err(format!("same state: {who} and {} differ at entry {index}", one.name));
                }
            }
        }
        Ok(())
    }
}
