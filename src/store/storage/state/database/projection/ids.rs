//! A compact map from personal ids to uids. An id whose row holds more than a uid, as after a merge, must be looked up.
//!
//! The first six digits of an id (province, gender and birth year) select a group. A group is a sorted list with one 64-bit entry
//! per id, which holds the other six digits and the uid. A hundred million people therefore take less than a gigabyte.

use std::collections::BTreeMap;

use dancu_proto::store::PersonalIdRow;
use parking_lot::RwLock;

use super::{Budget, Source};
use crate::storage::state::tables::Row;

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

#[derive(Default)]
pub(super) struct IdIndex(RwLock<Groups>);

#[derive(Default)]
struct Groups {
    entries: BTreeMap<u64, Vec<u64>>,
    /// True once an id was refused.
    is_full: bool,
    /// True once the load has offered all stored ids.
    is_loaded: bool,
}

impl IdIndex {
    /// See [`super::Projection::personal_id`].
    pub fn get(&self, number: &[u8]) -> Option<Option<PersonalIdRow>> {
        let (group, place) = split(number)?;
        let groups = self.0.read();
        let entry = groups.entries.get(&group).and_then(|entries| Some(entries[find(entries, place).ok()?]));
        match entry.map(|entry| entry & UID_MASK) {
            None => (groups.is_loaded && !groups.is_full).then_some(None),
            Some(LOOK_UP) => None,
            Some(person_uid) => Some(Some(PersonalIdRow { person_uid, ..PersonalIdRow::default() })),
        }
    }

    pub fn mark_loaded(&self) {
        self.0.write().is_loaded = true;
    }

    /// True if the index accepts no more ids.
    pub fn is_full(&self) -> bool {
        self.0.read().is_full
    }

    /// Records the row of a personal id, or its deletion.
    pub fn put(&self, number: &[u8], value: Option<&[u8]>, source: Source, budget: &Budget) {
        let Some((group, place)) = split(number) else { return };
        let entry = place << UID_BITS | value.map_or(LOOK_UP, uid_in);
        let Groups { entries: groups, is_full, .. } = &mut *self.0.write();
        if *is_full && !groups.contains_key(&group) {
            return;
        }
        let entries = groups.entry(group).or_default();
        match find(entries, place) {
            Ok(at) if source == Source::Write => entries[at] = entry,
            Ok(_) => {}
            Err(at) => {
                // Grow in small steps, because doubling would waste a quarter of the memory.
                let more = if entries.len() == entries.capacity() { entries.len() / 8 + 4 } else { 0 };
                let bytes = more * size_of::<u64>() + if entries.is_empty() { GROUP_OVERHEAD } else { 0 };
                *is_full = *is_full || !budget.resize(0, bytes);
                if !*is_full {
                    entries.reserve_exact(more);
                    entries.insert(at, entry);
                }
            }
        }
    }
}

/// The group of a personal id, and its place in the group.
fn split(number: &[u8]) -> Option<(u64, u64)> {
    parse(number).map(|id| (id / GROUP, id % GROUP))
}

/// The digits of a personal id.
pub(super) fn format(id: u64) -> String {
    let digit = |place| char::from(b'0' + (id / 10_u64.pow(place) % 10) as u8);
    (0..DIGITS as u32).rev().map(digit).collect()
}

/// A personal id as a number.
pub(super) fn parse(number: &[u8]) -> Option<u64> {
    let digits = <&[u8; DIGITS]>::try_from(number).ok()?;
    let add = |id: u64, digit: &u8| digit.is_ascii_digit().then(|| id * 10 + u64::from(digit - b'0'));
    digits.iter().try_fold(0, add)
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
        let (index, budget) = (IdIndex::default(), Budget::new(1 << 20));
        let answer = |number: &str, row: PersonalIdRow| {
            index.put(number.as_bytes(), Some(&row.to_value()), Source::Write, &budget);
            index.get(number.as_bytes()).map(Option::unwrap)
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
            let (index, budget) = (IdIndex::default(), Budget::new(random.random_range(0..1500)));
            for (loaded, old) in table.clone() {
                let written = number(random.random_range(0..100));
                let earlier_uids = vec![1; random.random_range(0..2)];
                let new = PersonalIdRow { earlier_uids, ..row(random.random_range(100..200)) };
                index.put(&written, Some(&new.to_value()), Source::Write, &budget);
                table.insert(written, new);
                index.put(&loaded, Some(&old.to_value()), Source::Load, &budget);
            }
            assert_eq!(index.get(&number(100)), None, "an id may still be loaded");
            index.mark_loaded();
            for number in (0..=100).map(number) {
                let row = table.get(&number);
                match index.get(&number) {
                    Some(answer) => assert_eq!(answer.as_ref(), row, "seed {seed}"),
                    None => assert!(
                        index.is_full() || row.is_some_and(|it| !it.earlier_uids.is_empty()),
                        "seed {seed}"
                    ),
                }
            }
        }
    }

    #[test]
    fn an_id_takes_at_most_nine_bytes() {
        let (index, budget) = (IdIndex::default(), Budget::new(900_000));
        let load = |id: u64| {
            index.put(format(id * 100).as_bytes(), Some(&row(1).to_value()), Source::Load, &budget);
        };
        (0..100_000).for_each(load);
        assert!(!index.is_full());
        (100_000..115_000).for_each(load);
        assert!(index.is_full());
    }
}
