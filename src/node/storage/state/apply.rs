//! Applying the log: turns entries into a write batch.
//!
//! An entry has either rows decided by its leader (`changes`), or, in logs of earlier versions, commands that every node
//! decides (`decide`). Nodes that apply the same log write the same bytes, however their calls group the entries.
//!
//! Some entries read the tables directly, so all earlier changes must be on disk, and they start a new write: a compaction and
//! the entry after it, the first entry of the other kind, and an entry that is decided again.

use dancu_domain::command::Overlay;
use dancu_domain::level::CHANGES;
use dancu_proto::store::{self, Entry, LogId, Membership, Reply, entry};
use prost::Message;

use super::chain::StateHash;
use super::changes::{self, can_check};
use super::commands::{Commands, undecodable};
use super::compact;
use super::decide::EntryBuilder;
use super::generation::Generation;
use super::position::Position;
use super::requests::Requests;
use super::rows::Written;
use super::view::Tables;
use crate::storage::error::StorageError;
use crate::testing::defect::{self, Defect};

/// Chain hashes at multiples of this index are kept longer.
pub(super) const POINT_EVERY: u64 = 64;

/// The result of an entry.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// One for each command that this node decided; none for other entries.
    pub replies: Vec<Reply>,
    /// False when the entry's rows were decided on another state. It then has no effect on any node.
    pub took_effect: bool,
}

/// The write of one call, and the resulting state.
pub(super) struct Applying {
    /// The rows to write.
    pub written: Written,
    /// The position after it.
    pub position: Position,
    /// The results of the applied entries: the first ones of the call, at least one.
    pub outcomes: Vec<Outcome>,
    /// The hashes of the state after each of these entries.
    pub points: Vec<(u64, StateHash)>,
    /// For the next call: see [`Requests::earliest`].
    pub earliest_expiry: u64,
    /// Number of versions deleted by compaction.
    pub compacted: u32,
    /// An entry that contradicts the state, or on which this node's decision differs from its leader's although both run the same
    /// build.
    pub differs: Option<LogId>,
    /// The last entry that contradicts the state or has no effect.
    pub unproven: Option<u64>,
}

/// Maximum size of a call's rows in bytes; after that it takes no further entry. The grouping of entries does not change what
/// they write, and single entries have their own limits.
pub(super) const CALL_BYTES: usize = 32 << 20;

/// Applies entries to a generation, up to the next one that must start a new write. Writes nothing itself.
pub(super) fn apply(
    generation: &Generation,
    before: &Position,
    earliest_expiry: u64,
    entries: &[Entry],
) -> Result<Applying, StorageError> {
    let tables = Tables::with_policies(generation, &before.policies);
    let requests = Requests::new(generation, Vec::new(), earliest_expiry);
    let mut builder = EntryBuilder::new(generation, Overlay::new(&tables), requests, before.clone());
    let (mut outcomes, mut points) = (Vec::with_capacity(entries.len()), Vec::new());
    let (mut differs, mut unproven, mut carries_rows) = (None, None, None);
    for entry in entries {
        let id = builder.next_id(entry)?;
        let work = Work::of(id, entry)?;
        let other_kind =
            work.carries_rows().is_some_and(|it| carries_rows.is_some_and(|before| before != it));
        let must_begin = work.reads_tables() || builder.compacted > 0 || other_kind;
        if !outcomes.is_empty() && (must_begin || builder.rows.bytes() > CALL_BYTES) {
            break;
        }
        carries_rows = work.carries_rows().or(carries_rows);
        let outcome = builder.entry(id, &work)?;
        if let Work::Changes(changed) = &work
            && outcome.took_effect
            && let Some(account) = can_check(changed)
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
    let EntryBuilder { requests, rows, position, compacted, .. } = builder;
    let earliest_expiry = requests.earliest();
    let on_disk = if defect::has(Defect::ApplyInTwoBatches) { before } else { &position };
    let written = rows.finish(generation, before, on_disk);
    Ok(Applying { written, position, outcomes, points, earliest_expiry, compacted, differs, unproven })
}

/// The content of an entry.
enum Work<'a> {
    Nothing,
    Batch(Commands),
    Membership(&'a Membership),
    Changes(store::Changes),
}

impl<'a> Work<'a> {
    fn of(id: LogId, entry: &'a Entry) -> Result<Self, StorageError> {
        let undecodable = |error| undecodable(id, &error);
        let work = match &entry.payload {
            Some(entry::Payload::Blank(_)) => Ok(Self::Nothing),
            Some(entry::Payload::Membership(membership)) => Ok(Self::Membership(membership)),
            Some(entry::Payload::Batch(bytes)) => {
                Commands::decode(bytes.clone()).map(Self::Batch).map_err(undecodable)
            }
            Some(entry::Payload::Changes(bytes)) => {
                store::Changes::decode(bytes.clone()).map(Self::Changes).map_err(undecodable)
            }
            None => Err(StorageError::corrupt(
                format!("log entry {}", id.index),
                "its content is unknown to this version",
            )),
        }?;
        let (level, raised_by) = match &work {
            Self::Batch(Commands { batch, .. }) => (batch.level, batch.raised_by.as_str()),
            Self::Changes(changes) => {
                changes.counters.as_ref().map_or((0, ""), |said| (said.level, said.raised_by.as_str()))
            }
            Self::Nothing | Self::Membership(_) => (0, ""),
        };
        StorageError::check_level(&format!("log entry {}", id.index), level, raised_by)?;
        Ok(work)
    }

    /// True if it reads the tables directly, so that all earlier changes must be in them.
    fn reads_tables(&self) -> bool {
        match self {
            Self::Batch(batch) => compact::asked(batch).is_some(),
            Self::Changes(changes) => can_check(changes).is_some(),
            Self::Nothing | Self::Membership(_) => false,
        }
    }

    /// Whether it has rows, as opposed to commands; `None` when it writes neither.
    fn carries_rows(&self) -> Option<bool> {
        match self {
            Self::Nothing => None,
            Self::Batch(_) | Self::Membership(_) => Some(false),
            Self::Changes(_) => Some(true),
        }
    }
}

impl EntryBuilder<'_, '_> {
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

    /// Decides an entry of commands, as every node does. Behind the entry that raises the level to [`CHANGES`], a leader that has not
    /// applied it yet still proposes commands. Nodes of other versions decide them too, so they are decided by the rules of the
    /// lower levels, which never change.
    fn commands(&mut self, id: LogId, commands: &Commands) -> Result<Vec<Reply>, StorageError> {
        let batch = &commands.batch;
        self.position.rise(batch.level, &batch.raised_by);
        let level = self.position.counters.level;
        if batch.level < CHANGES {
            self.position.counters.level = level.min(CHANGES - 1);
        }
        let replies = self.batch(id, commands, usize::MAX)?;
        self.position.counters.level = level;
        Ok(replies)
    }

    fn entry(&mut self, id: LogId, work: &Work<'_>) -> Result<Outcome, StorageError> {
        let (mut replies, mut took_effect) = (Vec::new(), true);
        self.begin(id);
        match work {
            Work::Nothing => {}
            Work::Batch(batch) => replies = self.commands(id, batch)?,
            Work::Membership(membership) => self.membership(id, membership)?,
            Work::Changes(changes) => took_effect = self.write(id, changes)?,
        }
        self.end(id);
        Ok(Outcome { replies, took_effect })
    }
}
