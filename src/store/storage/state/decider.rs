//! The leader evaluates each write command and replicates the resulting row changes. The *decider* does this evaluation and
//! builds the log entries. It starts on the next entry without waiting for earlier entries that are *in flight*, that is,
//! proposed but not yet applied to the state machine's tables.
//!
//! Commands must see the changes of the entries in flight. The decider therefore keeps the changes of each such entry in an
//! in-memory *layer*. A read goes through the layers, newest first, and then to the tables. For example, if entry N has been
//! applied and N+1 and N+2 are in flight, the commands for N+3 read the layer of N+2, then the layer of N+1, and then the
//! tables.
//!
//! While the decider reads, the node may be applying entries in flight to the tables. Every read is still correct:
//!
//! - If an entry in flight wrote a row, the read finds that row in the entry's layer and never reaches the tables. All other
//!   rows stay the same when these entries are applied.
//! - A lookup key, such as a document number, may belong to several people. The decider takes the people listed in the tables,
//!   and then repeats the removals and additions in the layers. Both operations are idempotent, so it does not matter how many
//!   of the entries the tables already include.
//! - Old record versions, and the rows that record when each stored reply to a request expires, are treated in the same way. If
//!   a layer wrote or deleted such a row, the layer determines whether the row exists.
//! - History compaction, which deletes old record versions, is the only command that reads rows that the layers do not track.
//!   The decider therefore waits until nothing is in flight before it evaluates a compaction. It waits again before it evaluates
//!   the following entry (see [`Decider::readiness`]).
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

use std::collections::{BTreeSet, VecDeque};

use dancu_domain::command::{Effect, Layer, Overlay};
use dancu_proto::store::{Account, LogId, Reply};
use dancu_runtime::reads;
use prost::Message;

use super::changes::{self, RULES_DIGEST};
use super::commands::Commands;
use super::decide::{DecidedBy, EntryBuilder};
use super::position::Position;
use super::requests::{RequestLayer, Requests};
use super::view::Tables;
use super::{Live, StateStore, compact, replaced};
use crate::storage::error::StorageError;
use crate::testing::defect::{self, Defect};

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
    rows: Layer,
    /// Effects not added to `rows` yet: most entries are applied before any command reads them.
    pending: Vec<Vec<Effect>>,
    requests: RequestLayer,
    /// The uids of the people that it writes.
    persons: BTreeSet<u64>,
}

/// A decided entry that the decider has not recorded yet.
struct Evaluated {
    decided: Decided,
    entry: InFlight,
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
        if !self.catch_up(&live) {
            return None;
        }
        for entry in &mut self.in_flight {
            entry.pending.drain(..).for_each(|effects| entry.rows.absorb(effects));
        }
        Some(live)
    }

    /// Makes an entry the last decided one.
    fn record(
        &mut self,
        commands: &Commands,
        evaluated: Result<Evaluated, StorageError>,
    ) -> Result<Option<Decided>, StorageError> {
        let Evaluated { decided, entry, position, earliest_expiry } = match evaluated {
            // The read may have mixed in rows of another leader.
            Err(_) if !self.catch_up(&self.state.live()) => return Ok(None),
            evaluated => evaluated?,
        };
        self.compacted = compact::requested(commands).is_some();
        self.earliest_expiry = earliest_expiry;
        self.in_flight.push_back(entry);
        self.position = position;
        Ok(Some(decided))
    }

    fn evaluate(&self, live: &Live, commands: &Commands, making: Making) -> Result<Evaluated, StorageError> {
        let generation = &live.generation;
        let before = self.position.clone();
        let tables = Tables::with_policies(generation, &before.policies);
        let in_flight = || self.in_flight.iter().filter(|_| !defect::has(Defect::DecidesOnApplied));
        let view = Overlay::over(&tables, in_flight().map(|entry| &entry.rows).collect());
        let layers = in_flight().map(|entry| &entry.requests).collect();
        let requests = Requests::new(generation, layers, self.earliest_expiry);
        let mut builder = EntryBuilder::new(generation, view, requests, before.clone());
        let last = before.log_id.unwrap_or_default();
        let id = LogId { index: last.index + 1, ..last };
        builder.begin(id);
        builder.position.raise_level(commands.batch.level, &commands.batch.raised_by);
        let replies = builder.batch(id, commands, making.max_bytes, DecidedBy::Leader)?;
        builder.end(id);
        let EntryBuilder { view, pending, requests, rows, position, .. } = builder;
        let (rows_of_entry, earliest_expiry) = (view.into_layer(), requests.earliest());
        let requests = requests.into_layer();
        let account = making.with_account.then(|| Account {
            batch: commands.encode(replies.len()).into(),
            rules_digest: RULES_DIGEST.to_owned(),
        });
        let mut changes = changes::encode(&before, &position, rows, earliest_expiry, account);
        let is_in_flight = |uid| self.in_flight.iter().any(|entry| entry.persons.contains(&uid));
        let persons;
        (changes.replaced, persons) = replaced::list(generation, &changes.rows, is_in_flight)?;
        let entry = InFlight { hash: position.chain_hash, rows: rows_of_entry, pending, requests, persons };
        let decided = Decided { id, changes: changes.encode_to_vec(), replies };
        Ok(Evaluated { decided, entry, position, earliest_expiry })
    }
}
