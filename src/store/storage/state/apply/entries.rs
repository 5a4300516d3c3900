//! Applies log entries: turns them into a RocksDB write batch.
//!
//! An entry carries the rows that its leader computed from the clients' commands (see the `changes` module). In logs of earlier
//! releases, an entry carries the commands instead, and every node evaluates them itself (see the `decide` module). Nodes that
//! apply the same log write the same bytes, however they group the entries into calls of `apply`.
//!
//! Several entries normally share one write batch. Some entries read the tables directly, however, so all earlier changes must
//! have been written first. A new write batch therefore starts at each of these entries:
//!
//! - an entry that requests a history compaction, which deletes old record versions;
//! - the entry after a history compaction;
//! - an entry that carries rows when the previous entry carried commands, or the reverse;
//! - an entry that also includes the commands behind its rows, if this node evaluates those commands to check the leader's
//!   result.

use std::sync::Arc;

use dancu_defects::{self as defect, Defect};
use dancu_domain::level::CHANGES;
use dancu_proto::store::{Entry, LogId, Membership, Reply, entry};
use prost::Message;

use super::changes::checkable_account;
use super::commands::{Commands, undecodable};
use super::entry_builder::{DecidedBy, EntryBuilder};
use super::{changes, compact};
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::database::prepared::PreparedEntry;
use crate::storage::state::database::rows::Written;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::tables::chain::{POINT_EVERY, StateHash};
use crate::storage::state::tables::position::Position;

/// The result of an entry.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// One reply for each command that this node decided; empty for other entries.
    pub replies: Vec<Reply>,
    /// False if the entry's rows were decided on a different state. The entry then has no effect on any node.
    pub took_effect: bool,
}

/// The write batch that one call has prepared, and the resulting state.
pub(crate) struct PreparedWrite {
    /// The rows to write.
    pub written: Written,
    /// The position after the write.
    pub position: Position,
    /// The outcomes of the applied entries, which are a non-empty prefix of the entries passed in.
    pub outcomes: Vec<Outcome>,
    /// The hashes of the state after each of these entries.
    pub points: Vec<(u64, StateHash)>,
    /// The time before which no request row expires, for the next call.
    pub earliest_expiry: u64,
    /// Number of versions deleted by compaction.
    pub compacted: u32,
    /// An entry that contradicts the state, or that this node decided differently from its leader although both run the same
    /// build.
    pub differs: Option<LogId>,
    /// The last entry that contradicts the state or has no effect.
    pub unproven: Option<u64>,
}

/// A call takes no further entry once its rows exceed this many bytes. The grouping of entries does not change what they write,
/// and single entries have their own limits.
pub(crate) const CALL_BYTES: usize = 32 << 20;

/// Prepares the write for a prefix of `entries`, up to the first entry that must start a new write batch. Writes nothing itself.
pub(crate) fn apply(
    generation: &Generation,
    before: &Position,
    earliest_expiry: u64,
    entries: &[Entry],
) -> Result<PreparedWrite, StorageError> {
    let mut builder = EntryBuilder::new(Tables::new(generation), before.clone(), earliest_expiry);
    builder
        .tables
        .rows
        .reserve_changes(entries.iter().map(Message::encoded_len).sum::<usize>().min(CALL_BYTES));
    let (mut outcomes, mut points) = (Vec::with_capacity(entries.len()), Vec::new());
    let (mut differs, mut unproven, mut carries_rows) = (None, None, None);
    for entry in entries {
        let id = builder.next_id(entry)?;
        let work = DecodedEntry::of(generation, id, entry)?;
        let other_kind =
            work.carries_rows().is_some_and(|it| carries_rows.is_some_and(|before| before != it));
        let must_begin = work.reads_tables() || builder.compacted > 0 || other_kind;
        if !outcomes.is_empty() && (must_begin || builder.tables.rows.bytes() > CALL_BYTES) {
            break;
        }
        carries_rows = work.carries_rows().or(carries_rows);
        let outcome = builder.entry(id, &work)?;
        if let DecodedEntry::Changes(changed) = &work
            && outcome.took_effect
            && let Some(account) = checkable_account(&changed.changes)
        {
            let again = changes::decide_again(generation, before, earliest_expiry, id, account)?;
            differs = differs.or((!again.is_alike(&builder.position)).then_some(id));
        }
        differs = differs.or(builder.differs.then_some(id));
        if differs.is_some() || !outcome.took_effect {
            unproven = Some(id.index);
        }
        outcomes.push(outcome);
        let hash = builder.position.hash();
        if id.index.is_multiple_of(POINT_EVERY) {
            builder.position.point = Some((id.index, hash.chain));
        }
        points.push((id.index, hash));
    }
    let EntryBuilder { tables, position, earliest_expiry, compacted, .. } = builder;
    let on_disk = if defect::has(Defect::ApplyInTwoBatches) { before } else { &position };
    let written = tables.rows.finish(generation, before, on_disk);
    Ok(PreparedWrite { written, position, outcomes, points, earliest_expiry, compacted, differs, unproven })
}

/// The decoded payload of an entry.
enum DecodedEntry<'a> {
    Nothing,
    Batch(Commands),
    Membership(&'a Membership),
    Changes(Arc<PreparedEntry>),
}

impl<'a> DecodedEntry<'a> {
    fn of(generation: &Generation, id: LogId, entry: &'a Entry) -> Result<Self, StorageError> {
        let undecodable = |error| undecodable(id, &error);
        let work = match &entry.payload {
            Some(entry::Payload::Blank(_)) => Ok(Self::Nothing),
            Some(entry::Payload::Membership(membership)) => Ok(Self::Membership(membership)),
            Some(entry::Payload::Batch(bytes)) => {
                Commands::decode(bytes.clone()).map(Self::Batch).map_err(undecodable)
            }
            Some(entry::Payload::Changes(bytes)) => {
                generation.prepared.get(bytes).map(Self::Changes).map_err(undecodable)
            }
            None => Err(StorageError::corrupt(
                format!("log entry {}", id.index),
                "its content is unknown to this version",
            )),
        }?;
        let (level, raised_by) = match &work {
            Self::Batch(Commands { batch, .. }) => (batch.level, batch.raised_by.as_str()),
            Self::Changes(entry) => entry
                .changes
                .counters
                .as_ref()
                .map_or((0, ""), |counters| (counters.level, counters.raised_by.as_str())),
            Self::Nothing | Self::Membership(_) => (0, ""),
        };
        StorageError::check_level(&format!("log entry {}", id.index), level, raised_by)?;
        Ok(work)
    }

    /// True if applying the entry reads the tables directly, so that all earlier changes must already be in them.
    fn reads_tables(&self) -> bool {
        match self {
            Self::Batch(batch) => compact::requested(batch).is_some(),
            Self::Changes(entry) => checkable_account(&entry.changes).is_some(),
            Self::Nothing | Self::Membership(_) => false,
        }
    }

    /// True if the entry carries rows, false if every node derives the rows itself, and `None` if it writes nothing.
    fn carries_rows(&self) -> Option<bool> {
        match self {
            Self::Nothing => None,
            Self::Batch(_) | Self::Membership(_) => Some(false),
            Self::Changes(_) => Some(true),
        }
    }
}

impl EntryBuilder<'_> {
    /// Checks that an entry follows the last one applied: a skipped entry would be missing on this node forever.
    fn next_id(&self, entry: &Entry) -> Result<LogId, StorageError> {
        let last = self.position.index();
        match entry.log_id {
            Some(id) if id.index == last.map_or(0, |last| last + 1) => Ok(id),
            found => Err(StorageError::corrupt(
                "the log",
                format!("it returned entry {:?} after the applied entry {last:?}", found.map(|id| id.index)),
            )),
        }
    }

    /// Decides an entry that carries commands, as every node does. After the entry that raises the cluster version to
    /// [`CHANGES`], a leader that has not applied that entry yet still proposes commands. Nodes of other releases decide those
    /// commands too, so they are decided by the rules of the lower cluster versions, which never change.
    fn commands(&mut self, id: LogId, commands: &Commands) -> Result<Vec<Reply>, StorageError> {
        let batch = &commands.batch;
        self.position.raise_level(batch.level, &batch.raised_by);
        let level = self.position.counters.level;
        if batch.level < CHANGES {
            self.position.counters.level = level.min(CHANGES - 1);
        }
        let replies = self.batch(id, commands, usize::MAX, DecidedBy::EveryNode)?;
        self.position.counters.level = level;
        Ok(replies)
    }

    fn entry(&mut self, id: LogId, work: &DecodedEntry<'_>) -> Result<Outcome, StorageError> {
        let (mut replies, mut took_effect) = (Vec::new(), true);
        self.begin(id);
        match work {
            DecodedEntry::Nothing => {}
            DecodedEntry::Batch(batch) => replies = self.commands(id, batch)?,
            DecodedEntry::Membership(membership) => self.membership(id, membership)?,
            DecodedEntry::Changes(changes) => {
                self.tables.rows.decided.clone_from(&changes.decided);
                took_effect = self.write(id, changes)?;
            }
        }
        self.end(id);
        Ok(Outcome { replies, took_effect })
    }
}
