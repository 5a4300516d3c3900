//! Backup: the state and the log in a folder or an S3-compatible store, from which any instant can be restored.
//!
//! ```text
//! TO/<cluster id>.<key id>/                          one archive for each cluster and backup key
//!     base/<index>-<revision>-<time>                 a snapshot: manifest and the keys that open its values
//!     files/<sha-256>                                a file of a snapshot; bases share those that did not change
//!     refs/<index>-<revision>-<time>                 the names of a base's files, in the clear
//!     log/<first>-<last>-<revision>-<time>           consecutive log entries, and the chain hash after the last
//!     newest                                         how far the log was archived, and when; in the clear
//!     drills/<time>                                  the signed result of a drill, in the clear
//! ```
//!
//! Replay proves itself. The state after an entry has a hash over all entries and rows before it (`storage::state`), and each
//! segment names the hash that the cluster had: a restored state that differs is refused, unless no majority had
//! confirmed that hash. So a base and the log behind it are enough, and there are no incremental backups.
//!
//! | file | what it is |
//! |---|---|
//! | `keys` | the pair of keys: nodes have the public half and cannot read what they wrote |
//! | `envelope` | how an object is encrypted |
//! | `place`, `s3` | the folder or store |
//! | `catalog` | what an archive holds, by the names of its objects: ranges, gaps, the plan of a restore, what is outdated |
//! | `archive` | writes and reads bases and segments |
//! | `source` | the archive that a restore reads, without its damaged objects; archives that belong together |
//! | `pruning` | deletes what is outdated or unused |
//! | `keeper` | what a node does every few seconds |
//! | `condition` | what is wrong with an archive |
//! | `restore` | makes the state of an instant from them |
//! | `withdrawn` | what an earlier instant must not bring back |
//! | `trial` | whether a node may write to its place |
//! | `drill` | restores for once, and compares with the running cluster |
//!
//! Everything about an object that is not secret is in its name, so that `dancu backup status` and retention need no private key
//! and read no object. The name is bound to the content: a renamed object does not open.
//!
//! # Deliberately absent
//! - Proof of who wrote an object. Anyone with write access to the store can encrypt for the public key; a drill compares with the
//!   running cluster. Give nodes a store in which objects cannot be overwritten where that matters.
//! - Audit logs: each central node holds those of all nodes (`crate::audit`), and `dancu audit export` copies them elsewhere.
//! - Compression: the files of a base are compressed already.

mod archive;
mod catalog;
mod condition;
mod drill;
mod envelope;
mod error;
mod keeper;
mod keys;
mod new_file;
mod place;
mod pruning;
mod restore;
mod s3;
mod source;
#[cfg(test)]
mod tests;
mod trial;
mod withdrawn;

pub use archive::{Archive, Newest, Survey};
pub use catalog::{Catalog, Point, Range, Target};
pub use condition::Complaint;
pub use drill::{DrillResult, Expected, drill};
pub use error::BackupError;
pub use keeper::{Confirmed, Keeper, Owner};
pub use keys::{PrivateKey, PublicKey};
pub use place::Place;
pub use restore::{Progress, Restored, restore};
pub use source::Source;
pub use trial::try_place;
pub use withdrawn::{Paper, Since, Withdrawn};
