//! The Raft state machine on disk: the tables that result from applying the log.
//!
//! ```text
//! path               content
//! state/CURRENT      the name of the live database, such as g000002; changed by one rename
//! state/g000002/     a RocksDB database with the tables below
//! snapshots/<id>/    the newest complete snapshot: a RocksDB checkpoint and the list of its files, MANIFEST.dancu
//! incoming/<id>/     a snapshot being received from another node
//! ```
//!
//! A *uid* is the internal id of a person's record. The `alias` table maps lookup keys to uids, and each kind of key has its own
//! prefix byte.
//!
//! ```text
//! table            key                                     value
//! person           uid                                     the record's current version
//! history          uid, revision (descending)              an earlier version of the record
//! superseded       revision, uid                           the time at which this revision replaced a version of the record
//! alias            'p', personal id                        the uid that has this id, and those that had it before merges
//! alias            'c', old ID card (CMND) number, uid     whether the person still has the number
//! alias            'd', document type and number, uid      whether the person still has the document
//! alias            'h', household file number, uid         whether the person is still in the household
//! alias            'n', name, birth date, uid              whether the person still has the name and birth date
//! alias            'r', see `tables::RESIDENTS`            the index of each commune's residents
//! request          agency, request id                      the reply to a write, which is returned again for a retry
//! request_expiry   expiry time, agency, request id         empty; the keys order the stored replies by expiry time
//! node             node id                                 the node's name when the id was assigned
//! policy           see `tables::policy_key`                agencies, policies, consents, feeds, register books and so on
//! meta             "applied"                               the last applied entry, and counters such as the revision
//! meta             "membership"                            the last applied membership
//! meta             others: see `tables::Table::Meta`       the write log, the audit catalog, checkpoints and receipt keys
//! ```
//!
//! # Directories
//! Each directory uses only those above it.
//!
//! | directory | contents |
//! |---|---|
//! | `tables` | the keys and values of rows, and the position in the log |
//! | `database` | one RocksDB database, its caches, and batches of rows |
//! | `read` | views and queries |
//! | `handle` | [`StateStore`] and what it owns |
//! | `apply` | evaluating commands and applying log entries |
//! | `snapshot` | creating, receiving and installing snapshots |
//! | `inspect` | digests and other examinations of the whole state |
//! | `load`, `open.rs` | building a database from files, and opening the state |
//!
//! # Writing
//! The leader evaluates commands and replicates the resulting row changes (see the `decider` module). The `domain` crate
//! computes the effects of each command, and the resulting rows, replies and counters form the next log entry. In logs of
//! earlier releases, entries contain commands instead of rows, and each node evaluates those commands when it applies them (see
//! `entry_builder`).
//!
//! Each node keeps a *chain hash*, by which nodes detect divergence. It is a running hash over every applied entry and every row
//! that those entries wrote. The `entries` module takes entries in order. It writes their rows, the chain hash and the log
//! position of the last entry in a single write batch (see `changes` and `rows`). The tables therefore always hold the result of
//! applying the log up to some entry, together with the position of that entry.
//!
//! # Why there is no write-ahead log
//! The Raft log already serves that purpose. Writes stay in memory until RocksDB flushes all tables together (`atomic_flush`).
//! After a crash, the tables are as they were after some earlier entry. Replaying the log from there reproduces the lost rows,
//! byte for byte. Two rules in the `raft` module make this safe:
//!
//! - An entry is applied only once it is durable in this node's log, so the tables are never ahead of the log.
//! - The log is purged only up to a durable snapshot. Taking a snapshot starts with a flush, so the tables on disk are normally
//!   not behind the newest snapshot. They can be behind if someone has emptied `state/`, and then the node installs the snapshot
//!   at startup.
//!
//! # Reading
//! Every version of a record is kept until history compaction deletes it, so a consistent view is simply a revision number (see
//! `view`). A view needs no locks, and reads of the present and of the past work in the same way. The `instant` module finds the
//! revision at a point in time, and `feed` reads the changes since a revision from the tables. `rosters` lists the members of feeds.
//!
//! A lookup key resolves to the person who had it at the view's revision (see `resolve`). A canceled number still resolves to
//! its former holder. If a record was merged into another, its keys resolve to the surviving record.
//!
//! Most verifications read no table (see `projection`). Any other lookup by personal id reads one block from the disk: the ids
//! are in memory, and so is the index of the `person` table (see `options`). No read waits for the disk on a thread that serves
//! calls or Raft (`dancu_runtime::reads`), and batches, decisions and applied entries have many reads in flight (see `prefetch`).
//!
//! Recently read records and personal ids are cached (see `row_cache`). An agency may make only a limited number of failed
//! verification attempts about one person (its *guess budget*), and an in-memory filter tracks the exhausted budgets (see
//! `guess_filter`).
//!
//! # Communes
//! `residents` is the index that lists the people of a commune, and `change_requests` reads the requests and their queues.
//!
//! # History compaction
//! Special log entries delete the versions that were superseded before a cutoff time (see `compact`). Each entry deletes a few
//! versions, in the order in which they were superseded, so the result depends only on the log. The `meta` table stores the
//! earliest revision whose history is complete. Reads as of that revision or later are unaffected, and reads as of an earlier
//! revision are rejected.
//!
//! Other entries delete the segments of the audit trail (see `audit_catalog`), and guess budgets, consents, subscriptions and change
//! requests (see `expiry`).
//!
//! # Generations
//! A snapshot from the leader replaces all tables at once (`install`). The snapshot becomes a new *generation*: a RocksDB
//! database next to the live one, built from hard links. A single rename makes it live. Readers of the old database can finish,
//! and its directory is deleted when the last of them is done. A crash at any point leaves either the old or the new generation,
//! and the next start deletes unfinished files.
//!
//! # Encryption
//! With a master key, the files of every generation, snapshot and transfer are encrypted below RocksDB, after compression. The
//! keys of those files never leave the node: a snapshot is sent as plaintext, and its manifest has the sizes and checksums of the
//! plaintext. The `rewrite` module brings older files under the active key, and `unseal` decrypts the values that earlier
//! releases encrypted one by one.
//!
//! # Bulk loading
//! The `load` module builds a new cluster's initial database from input files. It fills the same tables, but bypasses the log.
//!
//! # Failures
//! Any error in `apply` or `install` is permanent: the store accepts no more entries, and the node stops. If a flush or a RocksDB
//! compaction fails in the background, the next call of `apply` reports the failure.
//!
//! # Deliberately absent
//! - An in-memory snapshot.
//! - Locks that are held while reading.
//! - Compaction of the `alias` rows for personal ids, and for numbers that a merge moved to another record. These keys must
//!   resolve to their person forever.

mod apply;
mod database;
mod handle;
mod inspect;
pub mod load;
mod open;
mod read;
mod snapshot;
mod tables;
#[cfg(test)]
pub(crate) mod tests;

pub use self::apply::commands::{Commands, op_sha256};
pub use self::apply::decider::{Decided, Decider, Making, Readiness};
pub use self::apply::entries::Outcome;
#[expect(deprecated, reason = "a released path")]
pub use self::apply::replaced::replaced_by;
pub use self::apply::write_log::WriteRecords;
pub use self::database::generation::{look, look_with};
pub use self::database::options::{StateObserver, StateOptions};
pub use self::database::scan_cache::{ChangeScan, ScanLimit};
#[doc(hidden)]
pub use self::handle::outgoing::Delivery;
pub use self::handle::snapshot::Snapshot;
pub use self::handle::{AppliedMark, StateStore};
pub use self::inspect::digest::Digest;
pub use self::inspect::falsify::{Wrong, falsify};
pub use self::inspect::fuzz;
#[doc(hidden)]
pub use self::inspect::memory::Memory;
#[doc(hidden)]
pub use self::inspect::outlook::Outlook;
pub use self::read::find::{NameCursor, PlaceFilter};
pub use self::read::parallel::counting_reads;
pub use self::read::resolve::Resolved;
pub use self::read::view::{AsOf, AsOfError, ReadError, StateView};
pub use self::snapshot::freeze::Frozen;
pub use self::snapshot::receive::{Incoming, ReceiveError};
pub use self::tables::chain::StateHash;
pub use self::tables::position::FirstRevision;
