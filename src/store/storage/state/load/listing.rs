//! Lists all records and lookup keys of a registry, so that tests can compare two registries. The same person may have a
//! different uid (internal id) in each registry, so the list identifies each person by their position in uid order.

#![allow(clippy::unwrap_used, reason = "only tests call it")]

use std::collections::BTreeMap;

use dancu_proto::registry::Person;
use dancu_proto::store::{HolderRow, PersonRow, PersonalIdRow};
use rocksdb::ReadOptions;

use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::{Row as _, Table, id_of};

/// The people of a registry ordered by uid, and their keys.
#[derive(Debug, PartialEq)]
pub struct Listing {
    /// Without uids and revisions.
    pub people: Vec<Person>,
    /// The key without the uid, the position of the person, and whether the number is canceled.
    pub keys: Vec<(Vec<u8>, usize, bool)>,
}

/// Lists a state, and checks that revisions rise with uids.
pub fn listing(state: &StateStore) -> Listing {
    let live = state.live();
    let rows = |table| live.generation.rows_from(table, &[], ReadOptions::default()).map(Result::unwrap);
    let (mut places, mut people, mut newest) = (BTreeMap::new(), Vec::new(), 0);
    for (key, value) in rows(Table::Person) {
        let person = PersonRow::from_value(&value).unwrap().person.unwrap();
        assert_eq!(id_of(Table::Person, &key).unwrap(), person.uid);
        assert!(person.record_revision > newest);
        newest = person.record_revision;
        places.insert(person.uid, people.len());
        people.push(Person { uid: 0, record_revision: 0, ..person });
    }
    assert_eq!(live.position.counters.persons, people.len() as u64);
    let mut keys: Vec<_> = rows(Table::Alias)
        .map(|(key, value)| {
            if key[0] == b'p' {
                let row = PersonalIdRow::from_value(&value).unwrap();
                return (key.into_vec(), places[&row.person_uid], row.cancelled);
            }
            assert_eq!(HolderRow::from_value(&value).unwrap(), HolderRow::default());
            let (key, uid) = key.split_last_chunk().unwrap();
            (key.to_vec(), places[&u64::from_be_bytes(*uid)], false)
        })
        .collect();
    keys.sort();
    Listing { people, keys }
}
