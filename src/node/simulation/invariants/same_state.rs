//! State machine safety: all nodes apply the same entry at an index (Ongaro 2014, figure 3.2), and their state machines have the
//! same content afterwards.

use std::collections::BTreeMap;

use dancu_proto::store::LogId;

use super::Observed;

#[derive(Default)]
pub struct SameState {
    /// The applied entry at each observed index.
    entries: BTreeMap<u64, (LogId, String)>,
    /// The chain hash at each observed index.
    chains: BTreeMap<u64, ([u8; 32], String)>,
}

impl SameState {
    pub fn check(&mut self, seen: &[Observed<'_>]) -> Result<(), String> {
        for one in seen {
            if let Some(id) = one.applied {
                let (first, who) = self.entries.entry(id.index).or_insert_with(|| (id, one.name.to_owned()));
                if *first != id {
                    return Err(format!("same state: {who} applied {first:?}, {} {id:?}", one.name));
                }
            }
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
