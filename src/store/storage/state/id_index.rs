//! An in-memory index from personal ids to uids, with which a lookup by personal id reads only the record from the disk.
//!
//! The first six digits of an id (province, gender and birth year) select a group. A group is a sorted list with one 64-bit entry
//! per id, which holds the other six digits and the uid. A hundred million people therefore take less than a gigabyte.
//!
//! The index is exact, but may be incomplete: an id that it lacks is looked up in the `alias` table. It lacks an id if the
//! background load has not reached it (see `warm_up`), if the memory limit was reached, or if its row holds more than a uid,
//! as after a merge.
//!
//! The load reads rows that a concurrent write may replace. The writer therefore records every id that it writes, even one that
//! must be looked up, and the load never changes an existing entry. Once the index has refused an id for lack of room, it refuses
//! all new ids, because the load might otherwise add an outdated row for the refused one.

use std::collections::BTreeMap;

use dancu_proto::store::PersonalIdRow;
use parking_lot::RwLock;

use super::tables::Row;

/// The number of digits in a personal id.
const DIGITS: usize = 12;

/// The number of ids that a group covers.
const GROUP: u64 = 1_000_000;

/// The low bits of an entry, which hold the uid. The other 20 bits hold the position in the group.
const UID_BITS: u32 = 44;
const UID_MASK: u64 = (1 << UID_BITS) - 1;

/// In place of a uid: the row must be looked up. No person has this uid.
const LOOK_UP: u64 = 0;

/// Approximate memory of a group besides its entries.
const GROUP_OVERHEAD: usize = 48;

/// The index of one generation.
pub(super) struct IdIndex(RwLock<Groups>);

struct Groups {
    entries: BTreeMap<u64, Vec<u64>>,
    /// The memory that may still be allocated, in bytes; `None` once an id was refused.
    room: Option<usize>,
}

impl IdIndex {
    /// An empty index that takes at most about this much memory.
    pub fn new(bytes: usize) -> Self {
        Self(RwLock::new(Groups { entries: BTreeMap::new(), room: Some(bytes) }))
    }

    /// The row of a personal id, if the index has it. `None` does not mean that there is no row.
    pub fn get(&self, number: &[u8]) -> Option<PersonalIdRow> {
        let (group, place) = split(number)?;
        let groups = self.0.read();
        let entries = groups.entries.get(&group)?;
        let person_uid = entries[find(entries, place).ok()?] & UID_MASK;
        (person_uid != LOOK_UP).then(|| PersonalIdRow { person_uid, ..PersonalIdRow::default() })
    }

    /// Records that a row was written or deleted. The writer calls it after RocksDB has the row and before readers may see it.
    pub fn update(&self, number: &[u8], value: Option<&[u8]>) {
        self.put(number, value.map_or(LOOK_UP, uid_in), true);
    }

    /// Adds a row that was read from the table, unless it has been written since.
    pub fn load(&self, number: &[u8], value: &[u8]) {
        self.put(number, uid_in(value), false);
    }

    /// True if the index accepts no more ids.
    pub fn is_full(&self) -> bool {
        self.0.read().room.is_none()
    }

    fn put(&self, number: &[u8], uid: u64, replaces: bool) {
        let Some((group, place)) = split(number) else { return };
        let entry = place << UID_BITS | uid;
        let Groups { entries: groups, room } = &mut *self.0.write();
        if room.is_none() && !groups.contains_key(&group) {
            return;
        }
        let entries = groups.entry(group).or_default();
        match find(entries, place) {
            Ok(at) if replaces => entries[at] = entry,
            Ok(_) => {}
            Err(at) => {
                // Grow in small steps, because doubling would waste a quarter of the memory.
                let more = if entries.len() == entries.capacity() { entries.len() / 8 + 4 } else { 0 };
                let bytes = more * size_of::<u64>() + if entries.is_empty() { GROUP_OVERHEAD } else { 0 };
                *room = room.and_then(|room| room.checked_sub(bytes));
                if room.is_some() {
                    entries.reserve_exact(more);
                    entries.insert(at, entry);
                }
            }
        }
    }
}

/// The group of a personal id, and its place in the group.
fn split(number: &[u8]) -> Option<(u64, u64)> {
    let digits = <&[u8; DIGITS]>::try_from(number).ok()?;
    let add = |id: u64, digit: &u8| digit.is_ascii_digit().then(|| id * 10 + u64::from(digit - b'0'));
    digits.iter().try_fold(0, add).map(|id| (id / GROUP, id % GROUP))
}

fn find(entries: &[u64], place: u64) -> Result<usize, usize> {
    // The load adds ids in ascending order.
    if entries.last().is_none_or(|last| last >> UID_BITS < place) {
        return Err(entries.len());
    }
    entries.binary_search_by_key(&place, |entry| entry >> UID_BITS)
}

/// The uid in a row, if that is all that the row holds. A damaged row is reported when it is looked up.
fn uid_in(value: &[u8]) -> u64 {
    match PersonalIdRow::from_value(value) {
        Ok(PersonalIdRow { person_uid: uid @ ..=UID_MASK, cancelled: false, earlier_uids })
            if earlier_uids.is_empty() =>
        {
            uid
        }
        _ => LOOK_UP,
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt as _, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    fn row(person_uid: u64) -> PersonalIdRow {
        PersonalIdRow { person_uid, ..PersonalIdRow::default() }
    }

    #[test]
    fn only_rows_that_fit_into_an_entry_are_answered() {
        let index = IdIndex::new(1 << 20);
        let answer = |number: &str, row: PersonalIdRow| {
            index.update(number.as_bytes(), Some(&row.to_value()));
            index.get(number.as_bytes())
        };
        assert_eq!(answer("999999999999", row(UID_MASK)), Some(row(UID_MASK)));
        assert_eq!(answer("999999999999", row(UID_MASK + 2)), None);
        assert_eq!(answer("001090000001", row(7)), Some(row(7)));
        assert_eq!(index.get(b"1090000001"), None);
        assert_eq!(answer("001090000001", PersonalIdRow { cancelled: true, ..row(7) }), None);
        assert_eq!(answer("001090000001", PersonalIdRow { earlier_uids: vec![3], ..row(7) }), None);
        assert_eq!(answer("00109000000x", row(7)), None);
    }

    /// The load reads a snapshot of the table while the writer goes on, with any amount of room.
    #[test]
    fn answers_are_never_outdated() {
        for seed in 0..200 {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let number = |n: u64| format!("{:06}{:06}", n % 3, n * 7919).into_bytes();
            let mut table: BTreeMap<_, _> = (1..60).map(|n| (number(n), row(n))).collect();
            let (index, snapshot) = (IdIndex::new(random.random_range(0..1500)), table.clone());
            for (loaded, old) in snapshot {
                let written = number(random.random_range(0..100));
                let earlier_uids = vec![1; random.random_range(0..2)];
                let new = PersonalIdRow { earlier_uids, ..row(random.random_range(100..200)) };
                index.update(&written, Some(&new.to_value()));
                table.insert(written, new);
                index.load(&loaded, &old.to_value());
            }
            for (number, row) in table {
                match index.get(&number) {
                    Some(answer) => assert_eq!(answer, row, "seed {seed}"),
                    None => assert!(index.is_full() || !row.earlier_uids.is_empty(), "seed {seed}"),
                }
            }
        }
    }

    #[test]
    fn an_id_takes_at_most_nine_bytes() {
        let index = IdIndex::new(900_000);
        let load = |id: u64| index.load(format!("{:012}", id * 100).as_bytes(), &row(1).to_value());
        (0..100_000).for_each(load);
        assert!(!index.is_full());
        (100_000..115_000).for_each(load);
        assert!(index.is_full());
    }
}
