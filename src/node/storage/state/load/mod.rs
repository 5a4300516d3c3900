//! A register built from files, without a log: each row is written once, into table files that RocksDB ingests unchanged.
//!
//! ```text
//! part    a range of an input's rows, in order   any number at once, each on its own thread
//!           000007.people  table file: uid -> record
//!           000007.keys    the keys of these people, sorted
//!           000007.lines   the line of each row in its input
//!           000007.done    marks the part as complete
//! merge   all *.keys -> table files of the alias table, and the contested people, who share a key that only one may have
//! build   state/ from links to these files; the rules decide on contested people one after the other, in row order
//! ```
//!
//! **Uids** are the row numbers over all inputs, independent of the number of threads. A row without a person leaves a gap. A
//! person's revision is the same number, so that revisions increase with uids as in any register.
//!
//! **The rules are those of every write.** [`decide`](dancu_domain::command::decide) makes each record as if there were no
//! other people. That is correct for all except contested people ([`SharedKey`](dancu_domain::command::SharedKey)). Their keys
//! are removed before the first of them is decided on. Each decision then sees the contested people accepted before and all
//! other people.
//!
//! **The chain hash** of such a state covers all records in the order of their uids, and the decisions on contested people.
//!
//! Deliberately absent: a history, replies to requests, and policies. They start with the cluster.

mod author;
mod contest;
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
pub use self::contest::{Building, Decided};
#[cfg(any(test, feature = "test-util"))]
pub use self::listing::{Listing, listing};
pub use self::merge::Merged;
pub use self::part::{Done, Note, Part};

/// Builds a register in its own folder, next to the data folder's other content.
pub struct Loader {
    folder: PathBuf,
    author: Author,
    state: StateOptions,
    people: Options,
    keys: Options,
}

impl Loader {
    /// A loader with its files in this existing folder. The options are those of the resulting state.
    pub fn new(folder: &Path, author: Author, state: StateOptions) -> Self {
        let rocks = options::rocks(&state);
        let mut people = options::of_table(Table::Person, &rocks);
        if state.keyring.seals() {
            // Encrypted values do not get smaller, and to try takes a tenth of the time.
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
