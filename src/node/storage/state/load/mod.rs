//! Bulk load: builds a registry from input files without going through the Raft log. Each row is written once, into table files
//! that RocksDB ingests unchanged.
//!
//! ```text
//! part    converts a contiguous range of input rows; any number of parts run at once, each on its own thread
//!           000007.people  table file: uid -> record
//!           000007.keys    the alias keys of these people, sorted
//!           000007.lines   the input line of each row
//!           000007.done    marks the part as complete
//! merge   turns all *.keys into the table files of the alias table, and finds the contested people
//! build   creates state/ from links to these files; the rules decide on contested people one at a time, in input order
//! ```
//!
//! A person is *contested* if they share a key that only one person may have.
//!
//! **Uids** are the row numbers across all inputs, so they do not depend on the number of threads. A row without a person leaves
//! a gap. A person's revision equals the uid, so revisions increase with uids, as in any registry.
//!
//! **The rules are the same as for any write.** [`decide`](dancu_domain::command::decide) creates each record as if there were no
//! other people. That is correct for everyone except contested people (see [`SharedKey`](dancu_domain::command::SharedKey)).
//! Their keys are removed before the first of them is decided. Each decision then sees all uncontested people, and the contested
//! people accepted so far.
//!
//! **The chain hash** of such a state covers all records in uid order, and the decisions on contested people.
//!
//! Deliberately absent: history, stored replies to requests, and policies. These begin when the cluster starts.

mod author;
mod conflicts;
mod keys;
#[cfg(any(test, feature = "test-util"))]
mod listing;
mod merge;
mod part;
mod table_file;

use std::path::{Path, PathBuf};

use rocksdb::{DBCompressionType, Options};

use super::tables::Table;
use super::{StateOptions, options};
use crate::storage::error::StorageError;

pub use self::author::Author;
pub use self::conflicts::{Building, Decided};
#[cfg(any(test, feature = "test-util"))]
pub use self::listing::{Listing, listing};
pub use self::merge::Merged;
pub use self::part::{Done, Note, Part};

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
        let mut people = options::of_table(Table::Person, &rocks);
        if state.keyring.seals() {
            // Encrypted values do not compress, and trying would take a tenth of the load time.
            people.set_bottommost_compression_type(DBCompressionType::None);
        }
        let keys = options::of_table(Table::Alias, &rocks);
        Self { folder: folder.to_owned(), author, people, keys, state }
    }

    /// The path of a part's file.
    pub fn file(&self, number: u32, kind: &str) -> PathBuf {
        self.folder.join(format!("{number:06}.{kind}"))
    }

    /// The part, if it is complete.
    ///
    /// # Errors
    /// When its file cannot be read.
    pub fn done(&self, number: u32) -> Result<Option<Done>, StorageError> {
        Done::read(&self.file(number, part::DONE))
    }

    /// Starts a part; its first row has this uid.
    pub fn part(&self, number: u32, first: u64) -> Part<'_> {
        Part::new(self, number, first)
    }
}
