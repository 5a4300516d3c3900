//! The leader evaluates each write command and replicates the resulting row changes. The *decider* does this evaluation and
//! builds the log entries. It starts on the next entry without waiting for earlier entries that are *in flight*, that is,
//! proposed but not yet applied to the state machine's tables.
//!
//! Commands must see the changes of the entries in flight. The decider therefore keeps the rows of each such entry as a *layer*
//! (see `staged`). For example, if entry N has been applied and N+1 and N+2 are in flight, the commands for N+3 read the layer of
//! N+2, then the layer of N+1, and then the tables.
//!
//! While the decider reads, the node may be applying entries in flight to the tables. Every read is still correct: the layers hide
//! the rows that these entries write, and all other rows stay the same.
//!
//! History compaction, which deletes old record versions, is the only command that reads the tables without the layers. The decider
//! therefore waits until nothing is in flight before it evaluates a compaction. It waits again before it evaluates the following
//! entry (see [`Decider::readiness`]).
//!
//! A layer is dropped once its entry is applied, so memory is bounded by the entries in flight.
//!
//! The decider assumes that its entries are applied in order, with no other entry in between. It checks this with the *chain
//! hash*, a running hash over all applied entries and their rows. For each entry in flight, the decider predicts the chain hash
//! that the state machine will have after applying that entry.
//!
//! The actual hash can differ from the predictions for three reasons: a membership change was appended between two entries,
//! openraft refused to append an entry, or another leader took over. The entries that were built on a wrong prediction have no
//! effect on any node (see the `changes` module). The leader then starts a new decider from the current tables.

use std::collections::VecDeque;
use std::sync::Arc;

use dancu_defects::{self as defect, Defect};
use dancu_proto::store::{Account, LogId, Reply};
use dancu_runtime::reads;
use prost::Message;

use super::changes::RULES_DIGEST;
use super::commands::Commands;
use super::entry_builder::{DecidedBy, EntryBuilder};
use super::{changes, compact, replaced};
use crate::storage::error::StorageError;
use crate::storage::state::database::prepared::PreparedEntry;
use crate::storage::state::database::rows::Rows;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::handle::{Live, StateStore};
use crate::storage::state::tables::position::Position;

/// Decides the entries of one leader's term, starting from an applied entry of that term.
pub struct Decider {
    state: StateStore,
    /// The position after the last decided entry.
    position: Position,
    /// The state's chain hash at the last check.
    applied: [u8; 32],
    in_flight: VecDeque<InFlight>,
    earliest_expiry: u64,
    /// True if the last entry was a compaction.
    compacted: bool,
}

/// A decided entry that had not been applied locally at the last check.
struct InFlight {
    /// The chain hash after it.
    hash: [u8; 32],
    rows: Arc<Rows>,
}

/// A decided entry that the decider has not recorded yet.
struct Evaluated {
    decided: Decided,
    entry: InFlight,
    prepared: PreparedEntry,
    position: Position,
    earliest_expiry: u64,
}

/// An entry to be proposed.
#[derive(Debug)]
pub struct Decided {
    /// The position in the log at which it takes effect.
    pub id: LogId,
    /// The entry: an encoded `store::Changes`.
    pub changes: Vec<u8>,
    /// The replies to the commands that fit into the entry, which are a prefix of the batch. Send them only after the entry has
    /// taken effect.
    pub replies: Vec<Reply>,
}

/// Whether the decider can decide a batch of commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// It can decide now.
    Ready,
    /// It must wait until all entries in flight are applied.
    Waits,
    /// The log did not continue as predicted, so a new decider is needed.
    Astray,
}

/// Options for building an entry.
#[derive(Clone, Copy, Debug)]
pub struct Making {
    /// The entry accepts no more commands once its rows have this many bytes.
    pub max_bytes: usize,
    /// True if the entry must include its commands (an [`Account`]), so that other nodes can check the decision.
    pub with_account: bool,
}

impl Decider {
    /// Starts at the last applied entry, which must belong to this leader's term and be the last entry in the log.
    pub fn new(state: &StateStore) -> Self {
        let (position, earliest_expiry) = state.position_to_decide_on();
        Self {
            state: state.clone(),
            applied: position.chain_hash,
            position,
            in_flight: VecDeque::new(),
            earliest_expiry,
            compacted: false,
        }
    }

    /// The entry on which the next decision is based: the last decided one, or the one at the start.
    pub fn last(&self) -> Option<LogId> {
        self.position.log_id
    }

    /// Checks whether these commands can be decided now. A compaction, and the entry after it, must wait until nothing is in
    /// flight.
    pub fn readiness(&mut self, commands: &Commands) -> Readiness {
        let alone = self.compacted || compact::requested(commands).is_some();
        if !self.catch_up(&self.state.live()) {
            Readiness::Astray
        } else if alone && !self.in_flight.is_empty() {
            Readiness::Waits
        } else {
            Readiness::Ready
        }
    }

    /// Checks that the log continued as predicted, and drops the layers of applied entries.
    fn catch_up(&mut self, live: &Live) -> bool {
        let hash = live.position.chain_hash;
        if hash == self.applied {
            return true;
        }
        let Some(last) = self.in_flight.iter().position(|entry| entry.hash == hash) else {
            let outlives = defect::has(Defect::DecisionsOutliveLeadership);
            if outlives {
                // The injected bug: continue from the current state, but keep the layers of the lost entries.
                self.position = live.position.as_ref().clone();
                self.applied = hash;
            }
            return outlives;
        };
        self.in_flight.drain(..=last);
        self.applied = hash;
        true
    }

    /// Decides commands on the state after the last decided entry. Returns `None` if the decider is [`Readiness::Astray`].
    ///
    /// # Errors
    /// Disk failures.
    pub fn decide(&mut self, commands: &Commands, making: Making) -> Result<Option<Decided>, StorageError> {
        let Some(live) = self.prepare() else { return Ok(None) };
        let evaluated = self.evaluate(&live, commands, making);
        self.record(commands, evaluated)
    }

    /// Like [`Decider::decide`], but for a thread that must not block. Returns `None` without deciding anything if it would have
    /// to read from the disk.
    pub fn decide_at_once(
        &mut self,
        commands: &Commands,
        making: Making,
    ) -> Option<Result<Option<Decided>, StorageError>> {
        let Some(live) = self.prepare() else { return Some(Ok(None)) };
        let evaluated = reads::cached(|| self.evaluate(&live, commands, making))?;
        Some(self.record(commands, evaluated))
    }

    /// Brings the layers up to date, and returns the state below them; `None` if the decider is astray.
    fn prepare(&mut self) -> Option<Live> {
        let live = self.state.live();
        self.catch_up(&live).then_some(live)
    }

    /// Makes an entry the last decided one.
    fn record(
        &mut self,
        commands: &Commands,
        evaluated: Result<Evaluated, StorageError>,
    ) -> Result<Option<Decided>, StorageError> {
        let Evaluated { decided, entry, prepared, position, earliest_expiry } = match evaluated {
            // The read may have mixed in rows of another leader.
            Err(_) if !self.catch_up(&self.state.live()) => return Ok(None),
            evaluated => evaluated?,
        };
        self.compacted = compact::requested(commands).is_some();
        self.earliest_expiry = earliest_expiry;
        self.in_flight.push_back(entry);
        self.state.live().generation.prepared.keep(&prepared.into());
        self.position = position;
        Ok(Some(decided))
    }

    fn evaluate(&self, live: &Live, commands: &Commands, making: Making) -> Result<Evaluated, StorageError> {
        let before = &self.position;
        let in_flight = self.in_flight.iter().filter(|_| !defect::has(Defect::DecidesOnApplied));
        let tables = Tables::over(&live.generation, in_flight.map(|entry| &*entry.rows).collect());
        let mut builder = EntryBuilder::new(tables, before.clone(), self.earliest_expiry);
        let last = before.log_id.unwrap_or_default();
        let id = LogId { index: last.index + 1, ..last };
        builder.begin(id);
        builder.position.raise_level(commands.batch.level, &commands.batch.raised_by);
        let replies = builder.batch(id, commands, making.max_bytes, DecidedBy::Leader)?;
        builder.end(id);
        let EntryBuilder { tables, position, earliest_expiry, replaced, .. } = builder;
        let rows = Arc::new(tables.rows);
        let account = making.with_account.then(|| Account {
            batch: commands.encode(replies.len()).into(),
            rules_digest: RULES_DIGEST.clone(),
        });
        let mut changes = changes::encode(before, &position, &rows, earliest_expiry, account);
        changes.replaced = replaced::list(&replaced);
        let entry = InFlight { hash: position.chain_hash, rows };
        let decided = Decided { id, changes: changes.encode_to_vec(), replies };
        let records = replaced.into_iter().map(|(_, record)| record).collect();
        let prepared =
            PreparedEntry::decided(decided.changes.clone().into(), changes, entry.rows.clone(), records);
        Ok(Evaluated { decided, entry, prepared, position, earliest_expiry })
    }
}
