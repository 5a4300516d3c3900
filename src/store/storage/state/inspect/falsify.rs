//! Corrupts the state machine's database on purpose, to test how nodes detect divergence. This simulates a bit flip in memory,
//! or a bug.

use dancu_proto::store::{Applied, PersonRow};
use rocksdb::IteratorMode;

use crate::storage::error::StorageError;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::{APPLIED_KEY, Row, Table};

/// The corruption to inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// One bit of the chain hash is flipped.
    Hash,
    /// The next uid is too high.
    Uid,
    /// The next uid is too low, so this node would assign the most recent uids again.
    ReusedUid,
    /// The name of the last person is altered.
    Person,
}

/// Corrupts the on-disk state of a stopped node. The store must not be used afterwards.
///
/// # Errors
/// Disk failures.
pub fn falsify(store: &StateStore, wrong: Wrong) -> Result<(), StorageError> {
    let generation = store.live().generation;
    let failed = || StorageError::rocks("falsify", generation.path());
    let (table, key, value) = if wrong == Wrong::Person {
        let table = generation.table(Table::Person);
        let last = generation.db().iterator_cf(table, IteratorMode::End).next();
        let missing = || StorageError::corrupt(Table::Person.row(), "there is none to falsify");
        let (key, value) = last.ok_or_else(missing)?.map_err(failed())?;
        let mut row = PersonRow::from_value(&generation.decrypted(Table::Person, &key, &value)?)?;
        let person = row.person.get_or_insert_default();
        person.birth_name.get_or_insert_default().given.push('x');
        (table, key.into_vec(), row.to_value())
    } else {
        let mut applied = Applied { membership: None, ..store.applied() };
        match wrong {
            Wrong::Hash => {
                let mut hash = applied.chain_hash.to_vec();
                hash.iter_mut().take(1).for_each(|byte| *byte ^= 1);
                applied.chain_hash = hash.into();
            }
            Wrong::Uid => applied.next_person_uid += 1000,
            Wrong::ReusedUid | Wrong::Person => {
                applied.next_person_uid = applied.next_person_uid.saturating_sub(10).max(1);
            }
        }
        (generation.table(Table::Meta), APPLIED_KEY.to_vec(), applied.to_value())
    };
    generation.db().put_cf(table, key, value).map_err(failed())?;
    generation.flush()
}
