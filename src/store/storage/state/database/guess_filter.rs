//! An agency may make only a limited number of failed verification attempts about one person (its *guess budget*). This module
//! is a single-hash Bloom filter of the (agency, person) pairs whose budget is exhausted.
//!
//! Every verification must check whether its budget is exhausted, but hardly any budget is. Without the filter, the check would
//! look for the pair's row in RocksDB, which usually does not exist. That lookup would take an eighth of the time that a batch
//! verification spends on each person.
//!
//! The people who have a field under review are in the same filter, under `tables::NO_AGENCY`.
//!
//! When the node opens the state machine's database, it loads the exhausted pairs into the filter. Once loading is complete, a
//! clear bit proves that a pair's budget is not exhausted. If the bit is set, the caller must look up the pair's row in RocksDB.

use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::storage::state::tables::split_guesses_key;

/// Number of bits. With 100,000 pairs in the set, one in ten other pairs needs an unnecessary read.
const BITS: usize = 1 << 20;

/// The filter. It is `complete` once all existing rows have been loaded.
pub(crate) struct GuessFilter {
    bits: Box<[AtomicU64]>,
    hasher: RandomState,
    complete: AtomicBool,
}

impl GuessFilter {
    /// An empty filter, which requires a read for every pair.
    pub fn new() -> Self {
        let bits = (0..BITS / 64).map(|_| AtomicU64::new(0)).collect();
        Self { bits, hasher: RandomState::new(), complete: AtomicBool::new(false) }
    }

    /// False if the agency with this id has certainly not exhausted its guess budget for this person.
    pub fn may_have(&self, agency: &[u8], uid: u64) -> bool {
        let (word, bit) = self.bit_of(agency, uid);
        self.bits[word].load(Ordering::Relaxed) & bit != 0 || !self.complete.load(Ordering::Acquire)
    }

    /// Adds the pair in a row's key. Call it after RocksDB has the row and before readers may see it.
    pub fn add(&self, key: &[u8]) {
        if let Some((agency, uid)) = split_guesses_key(key) {
            let (word, bit) = self.bit_of(agency, uid);
            self.bits[word].fetch_or(bit, Ordering::Relaxed);
        }
    }

    /// Records that all existing rows have been loaded.
    pub fn mark_complete(&self) {
        self.complete.store(true, Ordering::Release);
    }

    fn bit_of(&self, agency: &[u8], uid: u64) -> (usize, u64) {
        let hash = self.hasher.hash_one((agency, uid));
        let at = usize::try_from(hash % BITS as u64).expect("there are fewer bits than a usize can count");
        (at / 64, 1 << (at % 64))
    }
}

#[cfg(test)]
mod tests {
    use dancu_domain::policy::PolicyKey;

    use super::*;
    use crate::storage::state::tables::policy_key;

    #[test]
    fn incomplete_filter_gives_no_certain_answer() {
        let guess_filter = GuessFilter::new();
        assert!(guess_filter.may_have(b"G12", 7));
        guess_filter.add(&policy_key(&PolicyKey::Guesses("G12".to_owned(), 8)));
        guess_filter.add(&policy_key(&PolicyKey::Calls("G12".to_owned())));
        guess_filter.mark_complete();
        assert!(guess_filter.may_have(b"G12", 8));
        let others = [(&b"G12"[..], 7), (b"G1", 8), (b"G13", 8)];
        // Two pairs share a bit once in a million times.
        assert!(others.iter().filter(|(agency, uid)| guess_filter.may_have(agency, *uid)).count() < 2);
    }
}
