//! The last step of a bulk load: builds the state machine's database from RocksDB table files, and resolves conflicts. People
//! are *contested* if they share a lookup key that only one person may have, such as a personal id. The caller uses these
//! functions in order:
//!
//! 1. `build` ingests the files. It keeps the records of contested people, but removes their keys from the `alias` table, which
//!    maps lookup keys to records.
//! 2. `contested` returns the next contested people, in input order.
//! 3. `decide` accepts or rejects each of them. It restores the keys of an accepted person, and deletes the record of a person
//!    who is not accepted.
//!    Steps 2 and 3 repeat until no contested people remain.
//! 4. `finish` makes the new database live, by writing its name to the file `CURRENT`.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_domain::command::{Alias, Effect, Overlay, View as _, aliases_of};
use dancu_domain::policy::Policies;
use dancu_proto::registry::{Person, Rejection};
use dancu_proto::store::{Applied, LogId, PersonRow};
use dancu_sha256::Sha256;
use rocksdb::IngestExternalFileOptions;

use super::merge::{Merged, Uids};
use super::part::{Done, PEOPLE};
use super::{Author, Loader};
use crate::storage::error::StorageError;
use crate::storage::files;
use crate::storage::state::apply::residents;
use crate::storage::state::database::generation::{Generation, OnStall};
use crate::storage::state::database::rows::Rows;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::database::{generation, options};
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{Table, holder_key, id_key, personal_id_key};

/// Number of contested people per write.
const PEOPLE_PER_WRITE: usize = 1_000;

/// The decision on a person who shares a key with others.
#[derive(Debug, PartialEq)]
pub enum Decided {
    /// The person was added.
    Added,
    /// An earlier row has the same person with the same content.
    There,
    /// The rules reject the record.
    Refused(Rejection),
}

/// A state under construction.
pub struct Building {
    state: PathBuf,
    generation: Arc<Generation>,
    position: Position,
    author: Author,
    contested: Uids,
    /// All contested people before this uid are decided.
    next: u64,
}

impl Loader {
    /// Builds the state of a data directory from these files. The directory must not have a state yet. The files are kept.
    ///
    /// # Errors
    /// Disk failures.
    pub fn build(&self, data: &Path, parts: &[Done], merged: Merged) -> Result<Building, StorageError> {
        let state = data.join("state");
        files::create_dir(&state)?;
        let rocks = options::rocks(&self.state);
        let generation = Generation::open(&state, 1, &rocks, &self.state, true)?;
        let people = parts.iter().filter(|part| part.people > 0).map(|part| self.file(part.number, PEOPLE));
        let links = files::tmp_of(&state.join("links"));
        ingest(&generation, Table::Person, &people.collect::<Vec<_>>(), &links)?;
        ingest(&generation, Table::Alias, &merged.files, &links)?;
        let mut position = Position::new(None, Policies::default())?;
        let last = parts.last().map_or(0, |part| part.first + part.rows - 1);
        position.counters = self.author.counters(last, parts.iter().map(|part| part.people).sum());
        let hash = parts.iter().fold(Sha256::new(), |hash, part| hash.chain_update(part.hash));
        position.chain_hash = hash.finalize();
        let (author, contested) = (self.author.clone(), merged.contested);
        let mut building = Building { state, generation, position, author, contested, next: 0 };
        building.remove_contested()?;
        building.write(|_, rows| {
            residents::mark_complete(rows);
            Ok(0)
        })?;
        Ok(building)
    }
}

/// Ingests files into a table. Passes hard links to them, because RocksDB moves the files that it ingests.
fn ingest(
    generation: &Generation,
    table: Table,
    files: &[PathBuf],
    links: &Path,
) -> Result<(), StorageError> {
    if files.is_empty() {
        return Ok(());
    }
    files::create_dir(links)?;
    let mut linked = Vec::with_capacity(files.len());
    for (number, file) in files.iter().enumerate() {
        let link = links.join(number.to_string());
        fs::hard_link(file, &link).map_err(StorageError::io("link", &link))?;
        linked.push(link);
    }
    let mut options = IngestExternalFileOptions::default();
    options.set_move_files(true);
    let taken = generation.db().ingest_external_file_cf_opts(generation.table(table), &options, linked);
    taken.map_err(StorageError::rocks("add files to", generation.path()))?;
    fs::remove_dir_all(links).map_err(StorageError::io("remove", links))
}

impl Building {
    /// Removes the keys of contested people, and writes the state's position.
    fn remove_contested(&mut self) -> Result<(), StorageError> {
        let mut next = 0;
        loop {
            let people = self.records(next)?;
            self.write(|_, rows| {
                let keys = people.iter().flat_map(keys_of);
                keys.for_each(|key| rows.delete(Table::Alias, &key));
                Ok(0)
            })?;
            match people.last() {
                Some(last) => next = last.uid + 1,
                None => return Ok(()),
            }
        }
    }

    /// The next contested people, in the order of their rows; none at the end.
    ///
    /// # Errors
    /// Disk failures.
    pub fn contested(&self) -> Result<Vec<Person>, StorageError> {
        self.records(self.next)
    }

    fn records(&self, from: u64) -> Result<Vec<Person>, StorageError> {
        let record = |uid| {
            let missing = || StorageError::corrupt(Table::Person.row(), "a loaded person is missing");
            let row: Option<PersonRow> = self.generation.row(&id_key(uid))?;
            row.and_then(|row| row.person).ok_or_else(missing)
        };
        self.contested.starting_at(from).take(PEOPLE_PER_WRITE).map(record).collect()
    }

    /// Decides on people from [`Building::contested`]. Each decision sees the people accepted before. `false` marks a person
    /// whom the caller rejects.
    ///
    /// # Errors
    /// Disk failures.
    pub fn decide(&mut self, people: &[(Person, bool)]) -> Result<Vec<Decided>, StorageError> {
        let author = self.author.clone();
        let mut outcomes = Vec::with_capacity(people.len());
        self.write(|generation, rows| {
            let tables = Tables::new(generation);
            let mut view = Overlay::new(&tables);
            let mut deleted = 0;
            for (person, is_wanted) in people {
                let decided =
                    if *is_wanted { author.add(&view, person.uid, person.clone())? } else { Ok(Vec::new()) };
                let effects = decided.as_deref().unwrap_or_default();
                if effects.is_empty() {
                    rows.delete(Table::Person, &id_key(person.uid));
                    deleted += 1;
                } else {
                    put_keys(effects, rows);
                    view.apply(effects);
                }
                outcomes.push(match decided {
                    Ok(effects) if effects.is_empty() => Decided::There,
                    Ok(_) => Decided::Added,
                    Err(why) => Decided::Refused(why),
                });
            }
            Ok(deleted)
        })?;
        self.next = people.last().map_or(self.next, |(person, _)| person.uid + 1);
        Ok(outcomes)
    }

    /// Writes rows. `change` returns how many people it removes.
    fn write(
        &mut self,
        change: impl FnOnce(&Generation, &mut Rows) -> Result<u64, StorageError>,
    ) -> Result<(), StorageError> {
        let before = self.position.clone();
        let mut rows = Rows::default();
        rows.begin(&before.chain_hash, LogId::default());
        self.position.counters.persons -= change(&self.generation, &mut rows)?;
        self.position.chain_hash = rows.end();
        let changes = rows.finish(&self.generation, &before, &self.position);
        self.generation.write(changes, OnStall::Wait).map(drop)
    }

    /// The person with a personal id, and whether it is canceled.
    ///
    /// # Errors
    /// Disk failures.
    pub fn by_personal_id(&self, number: &str) -> Result<Option<(Person, bool)>, StorageError> {
        let tables = Tables::new(&self.generation);
        let Some(row) = tables.personal_id(number)? else { return Ok(None) };
        let held = tables.person(row.person_uid)?.and_then(|held| held.person.clone());
        Ok(held.map(|person| (person, row.cancelled)))
    }

    /// The first `most` people with a key.
    ///
    /// # Errors
    /// Disk failures.
    pub fn holders(&self, alias: &Alias, most: usize) -> Result<Vec<Person>, StorageError> {
        let tables = Tables::new(&self.generation);
        let mut people = Vec::new();
        for uid in tables.holders(alias, most)? {
            people.extend(tables.person(uid)?.and_then(|row| row.person.clone()));
        }
        Ok(people)
    }

    /// Makes this the state of its data directory, durably.
    ///
    /// # Errors
    /// Disk failures.
    pub fn finish(self) -> Result<Applied, StorageError> {
        self.generation.flush()?;
        generation::write_current(&self.state, 1)?;
        Ok(self.position.to_applied())
    }
}

/// All keys of a person.
fn keys_of(person: &Person) -> Vec<Vec<u8>> {
    let active = Some(&person.personal_id).filter(|number| !number.is_empty());
    let numbers = active.into_iter().chain(&person.cancelled_personal_ids);
    let numbers = numbers.map(|number| personal_id_key(number));
    numbers
        .chain(aliases_of(person).iter().map(|alias| holder_key(alias, person.uid)))
        .chain(residents::keys_of(person))
        .collect()
}

/// Writes the keys of a person whose record already exists.
fn put_keys(effects: &[Effect], rows: &mut Rows) {
    for effect in effects {
        match effect {
            Effect::PutPerson { row, .. } => {
                row.person.iter().for_each(|person| residents::update(rows, None, person));
            }
            Effect::PutPersonalId { number, row } => rows.put(&personal_id_key(number), row),
            Effect::AddHolder { alias, uid } => {
                rows.put(&holder_key(alias, *uid), &dancu_proto::store::HolderRow::default());
            }
            _ => {}
        }
    }
}
