//! One *part* of a bulk load: a contiguous range of input rows. It is converted to a RocksDB table file of records, and a file of
//! their lookup keys (personal ids, names and so on).

use std::os::unix::fs::FileExt as _;
use std::path::Path;

use dancu_domain::command::{Effect, Nobody};
use dancu_proto::registry::{Person, Rejection};
use dancu_proto::store::PersonRow;
use dancu_sha256::Sha256;
use serde::{Deserialize, Serialize};

use super::Loader;
use super::keys::{KINDS, Keys};
use super::table_file::TableFile;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{Row as _, id_key};
use crate::storage::{codec, files};

/// The file that marks a part as complete.
pub(super) const DONE: &str = "done";
/// The table file with the records.
pub(super) const PEOPLE: &str = "people";
/// The file with the sorted keys.
pub(super) const KEYS: &str = "keys";
/// The file with the line of each row: u64, little-endian.
const LINES: &str = "lines";

/// What the reader of the input files records about a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// The number of the input, from 0.
    pub input: usize,
    /// Number of people with text that was converted to NFC.
    pub normalised: u64,
    /// Number of people without a nationality.
    #[serde(default)]
    pub without_nationality: u64,
}

/// A complete part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Done {
    /// Its number, from 0.
    pub number: u32,
    /// The uid of its first row.
    pub first: u64,
    /// Number of rows, including those without a person.
    pub rows: u64,
    /// Number of people.
    pub people: u64,
    /// Information from the reader.
    pub note: Note,
    /// The offsets of the keys of each kind, and the end of the last one.
    pub(super) keys: [u64; KINDS.len() + 1],
    /// SHA-256 over all records.
    pub(super) hash: [u8; 32],
}

impl Done {
    pub(super) fn read(path: &Path) -> Result<Option<Self>, StorageError> {
        let what = path.display().to_string();
        let Some(sealed) = files::read_if_there(path)? else { return Ok(None) };
        codec::unpack(&what, codec::unseal(&what, &sealed)?).map(Some)
    }
}

/// A part under construction.
pub struct Part<'a> {
    loader: &'a Loader,
    number: u32,
    first: u64,
    people: Option<TableFile<'a>>,
    count: u64,
    keys: Keys,
    lines: Vec<u64>,
    hash: Sha256,
}

impl<'a> Part<'a> {
    pub(super) fn new(loader: &'a Loader, number: u32, first: u64) -> Self {
        Self {
            loader,
            number,
            first,
            people: None,
            count: 0,
            keys: Keys::default(),
            lines: Vec::new(),
            hash: Sha256::new(),
        }
    }

    /// Adds the person of the next row, with this uid and line. Returns the reason if the rules reject the record.
    ///
    /// # Errors
    /// Disk failures.
    pub fn add(
        &mut self,
        uid: u64,
        line: u64,
        person: Person,
    ) -> Result<Result<(), Rejection>, StorageError> {
        let Ok(decided) = self.loader.author.add(&Nobody, uid, person);
        let effects = match decided {
            Ok(effects) => effects,
            Err(why) => return Ok(Err(why)),
        };
        let row = effects.iter().find_map(|effect| match effect {
            Effect::PutPerson { row, .. } => Some(row.clone()),
            _ => None,
        });
        let Some(row) = row else { return Ok(Ok(())) };
        self.put(uid, &row)?;
        row.person.iter().for_each(|person| self.keys.add_residences(person));
        for effect in &effects {
            match (effect, &row.person) {
                (Effect::PutPersonalId { number, row }, _) => self.keys.add_personal_id(number, row),
                (Effect::AddHolder { alias, .. }, Some(person)) => self.keys.add_alias(alias, person),
                _ => {}
            }
        }
        self.lines.resize(usize::try_from(uid - self.first).expect("a part fits into memory"), 0);
        self.lines.push(line);
        Ok(Ok(()))
    }

    fn put(&mut self, uid: u64, row: &PersonRow) -> Result<(), StorageError> {
        let (key, value) = (id_key(uid), row.to_value());
        for part in [&key[..], &value] {
            self.hash.update(u32::try_from(part.len()).expect("a record has a few KiB").to_be_bytes());
            self.hash.update(part);
        }
        let people = match &mut self.people {
            Some(people) => people,
            none => {
                let path = self.loader.file(self.number, PEOPLE);
                none.insert(TableFile::create(&self.loader.people, path)?)
            }
        };
        self.count += 1;
        people.put(&key, &value)
    }

    /// Completes the part with this number of rows, durably.
    ///
    /// # Errors
    /// Disk failures, in which case the part does not count as complete.
    pub fn finish(mut self, rows: u64, note: Note) -> Result<Done, StorageError> {
        if let Some(people) = self.people.take() {
            people.finish()?;
        }
        let (sorted, keys) = std::mem::take(&mut self.keys).sorted();
        self.loader.write(self.number, KEYS, &sorted)?;
        let lines: Vec<u8> = self.lines.iter().flat_map(|line| line.to_le_bytes()).collect();
        self.loader.write(self.number, LINES, &lines)?;
        let Self { number, first, count: people, hash, .. } = self;
        let done = Done { number, first, rows, people, note, keys, hash: hash.finalize() };
        let path = self.loader.file(number, DONE);
        files::write_atomically(&path, &codec::seal(&codec::pack(&path.display().to_string(), &done)?))?;
        Ok(done)
    }
}

impl Loader {
    /// The part that contains a person, and the input line of the person's row.
    ///
    /// # Errors
    /// When the part's file cannot be read.
    pub fn place<'d>(&self, parts: &'d [Done], uid: u64) -> Result<(&'d Done, u64), StorageError> {
        let after = parts.partition_point(|part| part.first <= uid);
        let part = after.checked_sub(1).map(|place| &parts[place]);
        let part = part.ok_or_else(|| StorageError::corrupt("a loaded person", "no row has this uid"))?;
        let path = self.file(part.number, LINES);
        let mut line = [0; 8];
        let read =
            self.files().open(&path).and_then(|file| file.read_exact_at(&mut line, 8 * (uid - part.first)));
        read.map_err(StorageError::io("read", &path))?;
        Ok((part, u64::from_le_bytes(line)))
    }
}
