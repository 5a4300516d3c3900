//! Bulk load: builds a registry from input files without going through the Raft log. Each row is written once, into table files
//! that RocksDB ingests unchanged.
//!
//! The `alias` table maps lookup keys, such as personal ids and names, to records. A person is *contested* if they share a key
//! that only one person may have. A load has three steps:
//!
//! 1. The input is split into *parts*, which are contiguous ranges of rows. Any number of parts are converted at once, each on
//!    its own thread. Part 7, for example, produces these files:
//!    - `000007.people` is a table file that maps uids (internal ids) to records.
//!    - `000007.keys` holds the lookup keys of these people, sorted.
//!    - `000007.lines` holds the input line number of each row.
//!    - `000007.done` marks the part as complete.
//! 2. All `.keys` files are merged into the table files of the `alias` table. This step also finds the contested people.
//! 3. The state machine's database is built in `state/`, from hard links to the table files. The contested people are then
//!    accepted or rejected one at a time, in input order.
//!
//! **A person's uid is the number of their input row**, counted across all inputs, so uids do not depend on the number of
//! threads. A row that yields no person leaves a gap. A record's revision equals its uid, so revisions increase with uids, as in
//! any registry.
//!
//! **The rules are the same as for any write.** [`decide`](dancu_domain::command::decide), which evaluates write commands,
//! creates each record as if there were no other people. The result is correct for everyone except contested people (see
//! [`SharedKey`](dancu_domain::command::SharedKey)). Step 3 therefore first removes the keys of all contested people, and then
//! evaluates each of them again. Each evaluation sees all uncontested people, and the contested people accepted so far.
//!
//! **The chain hash** is a running hash that nodes compare to detect divergence. It normally covers the applied log entries.
//! After a bulk load, it covers all records in uid order, and the outcome for each contested person.
//!
//! With a master key, all of these files are encrypted, except for the `.done` files, which hold only counts and a hash.
//!
//! Deliberately absent: earlier versions of records, stored replies to requests, and policies. The registry has these only after
//! the cluster has started.

mod author;
mod conflicts;
mod keys;
mod listing;
mod merge;
mod part;
mod table_file;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use dancu_encryption::Files;
use rocksdb::Options;

use crate::storage::error::StorageError;
use crate::storage::files;
use crate::storage::state::database::options;
use crate::storage::state::database::options::StateOptions;
use crate::storage::state::tables::Table;

pub use self::author::Author;
pub use self::conflicts::{Building, Decided};
pub use self::listing::{Listing, listing};
pub use self::merge::Merged;
pub use self::part::{Done, Note, Part};

/// The size of the sample from which a part's compression dictionary is trained: about 650 records. Each part trains its own
/// dictionary, which takes 6% of a load's CPU time with the sample that compactions use, which is four times as large.
const TRAINING_BYTES: i32 = 400 << 10;

/// Builds a registry in a working directory, next to the other content of the data directory.
pub struct Loader {
    folder: PathBuf,
    author: Author,
    state: StateOptions,
    people: Options,
    keys: Options,
}

impl Loader {
    /// A loader with its files in this existing directory. The options are those of the resulting state.
    pub fn new(folder: &Path, author: Author, state: StateOptions) -> Self {
        let rocks = options::rocks(&state);
        let mut people = options::of_loaded_people(&rocks);
        people.set_bottommost_zstd_max_train_bytes(TRAINING_BYTES, true);
        let keys = options::of_table(Table::Alias, &rocks);
        Self { folder: folder.to_owned(), author, people, keys, state }
    }

    /// The path of a part's file.
    pub fn file(&self, number: u32, kind: &str) -> PathBuf {
        self.folder.join(format!("{number:06}.{kind}"))
    }

    /// Reads and writes the files of parts with the node's data keys.
    pub fn files(&self) -> &Files {
        self.state.keyring.files()
    }

    /// Writes a part's file, durably.
    ///
    /// # Errors
    /// Disk failures.
    pub fn write(&self, number: u32, kind: &str, bytes: &[u8]) -> Result<(), StorageError> {
        let path = self.file(number, kind);
        let written = self.files().create(&path).and_then(|mut file| {
            file.write_all(bytes)?;
            file.sync_all()
        });
        written.map_err(StorageError::io("write", &path))
    }

    /// The part, if it is complete. A part that was written before the master key was set or changed is built again.
    ///
    /// # Errors
    /// When its file cannot be read.
    pub fn done(&self, number: u32) -> Result<Option<Done>, StorageError> {
        let (done, keys) = (self.file(number, part::DONE), self.file(number, part::KEYS));
        let Some(part) = Done::read(&done)? else { return Ok(None) };
        if self.files().key_of(&keys).map_err(StorageError::io("read", &keys))? == self.files().active_key() {
            return Ok(Some(part));
        }
        files::remove(&done)?;
        files::fsync_dir(&self.folder)?;
        Ok(None)
    }

    /// Starts a part; its first row has this uid.
    pub fn part(&self, number: u32, first: u64) -> Part<'_> {
        Part::new(self, number, first)
    }
}
