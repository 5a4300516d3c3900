//! A compact map from uids to summaries.
//!
//! Uids are dense, so consecutive ones share a *page*: one allocation with a length byte for each uid, followed by the summaries.
//! An update copies the page, which leaves no garbage to collect.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::RwLock;

use super::{Budget, Source};

/// The uids in a page.
const SLOTS: usize = 32;

/// The number of independently locked maps. Each stays so small that readers hardly notice when it grows.
const SHARDS: usize = 256;

/// In place of a length: nothing is known about the uid.
const UNKNOWN: u8 = 0;

/// In place of a length: the record must be looked up.
const LOOK_UP: u8 = u8::MAX;

/// Approximate memory of a page's entry in its map.
const PAGE_OVERHEAD: usize = 40;

type Shard = RwLock<HashMap<u64, Box<[u8]>>>;

pub(super) struct Pages {
    shards: Box<[Shard]>,
    len: AtomicU64,
    /// True if no further uids are accepted.
    is_closed: AtomicBool,
}

impl Pages {
    pub fn new() -> Self {
        let shards = (0..SHARDS).map(|_| Shard::default()).collect();
        Self { shards, len: AtomicU64::new(0), is_closed: AtomicBool::new(false) }
    }

    /// Calls `read` with the summary of a person, if there is one.
    pub fn read<T>(&self, uid: u64, read: impl FnOnce(&[u8]) -> T) -> Option<T> {
        let (shard, number, slot) = self.locate(uid);
        let pages = shard.read();
        let page = pages.get(&number)?;
        Some(&page[range_of(page, slot)]).filter(|summary| !summary.is_empty()).map(read)
    }

    /// Stores a summary. Without one, or without room for it, the record will be looked up.
    pub fn put(&self, uid: u64, summary: Option<&[u8]>, source: Source, budget: &Budget) {
        let (shard, number, slot) = self.locate(uid);
        let mut pages = shard.write();
        let (old, old_bytes) =
            pages.get(&number).map_or((&[UNKNOWN; SLOTS][..], 0), |page| (&page[..], memory_of(page)));
        let is_refused = if old[slot] == UNKNOWN { self.is_closed() } else { source == Source::Load };
        if is_refused {
            return;
        }
        let within_budget = |summary| {
            Some(replaced(old, slot, summary)).filter(|new| budget.resize(old_bytes, memory_of(new)))
        };
        let new = within_budget(summary.unwrap_or_default()).or_else(|| {
            self.close();
            // This always succeeds for an existing page, which does not grow.
            within_budget(&[])
        });
        if let Some(new) = new {
            self.len.fetch_add(u64::from(length(new[slot]) > 0), Ordering::Relaxed);
            self.len.fetch_sub(u64::from(length(old[slot]) > 0), Ordering::Relaxed);
            pages.insert(number, new);
        }
    }

    /// The number of summaries.
    pub fn len(&self) -> u64 {
        self.len.load(Ordering::Relaxed)
    }

    /// Refuses new uids from now on. A shard's lock orders this with the other puts of the uid that was refused.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// The shard, the page number and the slot of a uid.
    fn locate(&self, uid: u64) -> (&Shard, u64, usize) {
        let number = uid / SLOTS as u64;
        (&self.shards[(number % SHARDS as u64) as usize], number, (uid % SLOTS as u64) as usize)
    }
}

fn length(byte: u8) -> usize {
    if byte == LOOK_UP { 0 } else { byte.into() }
}

fn range_of(page: &[u8], slot: usize) -> Range<usize> {
    let start = SLOTS + page[..slot].iter().copied().map(length).sum::<usize>();
    start..start + length(page[slot])
}

/// A copy of a page with another summary in a slot. One that is empty or too long becomes [`LOOK_UP`].
fn replaced(page: &[u8], slot: usize, summary: &[u8]) -> Box<[u8]> {
    let byte = u8::try_from(summary.len()).ok().filter(|byte| *byte != UNKNOWN).unwrap_or(LOOK_UP);
    let old = range_of(page, slot);
    let mut new = [&page[..old.start], &summary[..length(byte)], &page[old.end..]].concat();
    new[slot] = byte;
    new.into()
}

/// The memory of a page. jemalloc rounds an allocation up to one of four sizes per doubling.
fn memory_of(page: &[u8]) -> usize {
    page.len().next_multiple_of(page.len().next_power_of_two() / 8) + PAGE_OVERHEAD
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand::{RngExt as _, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    /// The load reads a snapshot of the table while the writer continues, with any amount of room.
    #[test]
    fn summaries_are_never_outdated_and_stay_within_the_budget() {
        for seed in 0..300 {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let (pages, budget) = (Pages::new(), Budget::new(random.random_range(0..30_000)));
            let mut table: BTreeMap<u64, Vec<u8>> = (1..100).map(|uid| (uid, vec![0; 70])).collect();
            for (loaded, old) in table.clone() {
                let uid = random.random_range(1..140) << [0, 0, 0, 50][random.random_range(0..4)];
                let new = vec![random.random(); random.random_range(0..270)];
                pages.put(uid, Some(&new), Source::Write, &budget);
                table.insert(uid, new);
                pages.put(loaded, Some(&old), Source::Load, &budget);
            }
            let mut kept = 0;
            for (uid, summary) in table {
                match pages.read(uid, |found| assert_eq!(found, summary, "seed {seed}")) {
                    Some(()) => kept += 1,
                    None => assert!(pages.is_closed() || !(1..255).contains(&summary.len()), "seed {seed}"),
                }
            }
            let of_shard = |shard: &Shard| shard.read().values().map(|page| memory_of(page)).sum::<usize>();
            let bytes: usize = pages.shards.iter().map(of_shard).sum();
            assert_eq!((kept, bytes), (pages.len(), budget.used.into_inner()), "seed {seed}");
            assert!(bytes <= budget.limit, "seed {seed}");
        }
    }
}
