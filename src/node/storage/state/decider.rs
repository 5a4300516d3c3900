//! Decisions on the leader: turns commands into the rows of the next log entry while earlier entries are still in flight.
//!
//! ```text
//! applied here              in flight: decided, proposed, not applied here yet       now
//! tables at entry N     +   layer N+1  +  layer N+2                              ->  decides N+3
//! ```
//!
//! Each entry in flight has a layer: its effects by key, and the rows of the request table that it wrote or deleted. A read
//! goes through the layers, newest first, and then to the tables. Meanwhile the tables advance, up to any of the entries in
//! flight. Every read is still correct:
//!
//! - A row written by an entry in flight is in a layer, which hides the row in the tables, whether that is older or equal. All
//!   other rows are the same in the tables after each of these entries.
//! - The holders of an alias are a set: those in the tables, minus those removed and plus those added since entry N. Repeating
//!   a removal or an addition changes nothing, so it does not matter how many of the entries the tables already include.
//! - The same holds for expiries of requests and for versions in the history: keys written by layers have the state given
//!   there.
//! - Only compaction reads rows that no layer hides. It is decided when nothing is in flight, and so is the entry after it (see
//!   [`Decider::readiness`]).
//!
//! A layer is dropped once its entry is applied, so memory is bounded by the entries in flight.
//!
//! The decider predicts the id of each entry, and therefore the chain hash after it. If the state's hash is none of those, the
//! log continued differently: with a membership entry in between, a refused entry, or another leader. Decisions made since then
//! have no effect anywhere (see `changes`), and the leader starts a new decider from the present state.

use std::collections::{BTreeSet, VecDeque};

use dancu_domain::command::{Effect, Layer, Overlay};
use dancu_proto::store::{Account, LogId, Reply};
use prost::Message;

use super::changes::{self, RULES_DIGEST};
use super::commands::Commands;
use super::decide::EntryBuilder;
use super::position::Position;
use super::requests::{RequestLayer, Requests};
use super::view::Tables;
use super::{Live, StateStore, compact, replaced};
use crate::storage::error::StorageError;
use crate::testing::defect::{self, Defect};

/// The decisions of one leadership, from an entry of its own term on.
pub struct Decider {
    state: StateStore,
    /// The position after the last decided entry.
    position: Position,
    /// The state's chain hash at the last check.
    applied: [u8; 32],
    under_way: VecDeque<UnderWay>,
    earliest_expiry: u64,
    /// True if the last entry was a compaction.
    compacted: bool,
}

/// A decided entry that was not applied here at the last check.
struct UnderWay {
    /// The chain hash after it.
    hash: [u8; 32],
    rows: Layer,
    /// Effects not added to `rows` yet: most entries are applied before any command reads them.
    pending: Vec<Vec<Effect>>,
    requests: RequestLayer,
    /// The uids of the people that it writes.
    persons: BTreeSet<u64>,
}

/// An entry to be proposed.
#[derive(Debug)]
pub struct Decided {
    /// The position in the log at which it takes effect.
    pub id: LogId,
    /// The entry: an encoded `store::Changes`.
    pub changes: Vec<u8>,
    /// The replies to the first commands, as many as fitted. Send them once the entry has taken effect.
    pub replies: Vec<Reply>,
}

/// Whether the decider can decide.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// Now.
    Ready,
    /// Not before all entries in flight are applied.
    Waits,
    /// Never: the log continued differently than predicted, and a new decider is needed.
    Astray,
}

/// Options for making an entry.
#[derive(Clone, Copy, Debug)]
pub struct Making {
    /// The entry accepts no more commands once its rows have this many bytes.
    pub max_bytes: usize,
    /// True if the entry must contain the account of its decision.
    pub with_account: bool,
}

impl Decider {
    /// Starts at the last applied entry. It must belong to this leadership and be the last one in the log.
    pub fn new(state: &StateStore) -> Self {
        let (position, earliest_expiry) = state.position_to_decide_on();
        Self {
            state: state.clone(),
            applied: position.chain_hash,
            position,
            under_way: VecDeque::new(),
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
        let alone = self.compacted || compact::asked(commands).is_some();
        if !self.follow(&self.state.live()) {
            Readiness::Astray
        } else if alone && !self.under_way.is_empty() {
            Readiness::Waits
        } else {
            Readiness::Ready
        }
    }

    /// Checks that the log continued as predicted, and drops the layers of applied entries.
    fn follow(&mut self, live: &Live) -> bool {
        let hash = live.position.chain_hash;
        if hash == self.applied {
            return true;
        }
        let Some(last) = self.under_way.iter().position(|entry| entry.hash == hash) else {
            let outlives = defect::has(Defect::DecisionsOutliveLeadership);
            if outlives {
                // It goes on from the state as it is, with the layers of entries that were lost.
                self.position = live.position.as_ref().clone();
                self.applied = hash;
            }
            return outlives;
        };
        self.under_way.drain(..=last);
        self.applied = hash;
        true
    }

    /// Decides commands on the state after the last decided entry. `None` when it is [`Readiness::Astray`].
    ///
    /// # Errors
    /// Disk failures.
    pub fn decide(&mut self, commands: &Commands, making: Making) -> Result<Option<Decided>, StorageError> {
        let live = self.state.live();
        if !self.follow(&live) {
            return Ok(None);
        }
        match self.decide_on(&live, commands, making) {
            // The read may have mixed in rows of another leader.
            Err(_) if !self.follow(&self.state.live()) => Ok(None),
            decided => decided.map(Some),
        }
    }

    fn decide_on(
        &mut self,
        live: &Live,
        commands: &Commands,
        making: Making,
    ) -> Result<Decided, StorageError> {
        for entry in &mut self.under_way {
            entry.pending.drain(..).for_each(|effects| entry.rows.absorb(effects));
        }
        let generation = &live.generation;
        let before = self.position.clone();
        let tables = Tables::with_policies(generation, &before.policies);
        let under_way = || self.under_way.iter().filter(|_| !defect::has(Defect::DecidesOnApplied));
        let view = Overlay::over(&tables, under_way().map(|entry| &entry.rows).collect());
        let layers = under_way().map(|entry| &entry.requests).collect();
        let requests = Requests::new(generation, layers, self.earliest_expiry);
        let mut builder = EntryBuilder::new(generation, view, requests, before.clone());
        let last = before.log_id.unwrap_or_default();
        let id = LogId { index: last.index + 1, ..last };
        builder.begin(id);
        builder.position.rise(commands.batch.level, &commands.batch.raised_by);
        let replies = builder.batch(id, commands, making.max_bytes)?;
        builder.end(id);
        let EntryBuilder { view, pending, requests, rows, position, .. } = builder;
        let (rows_of_entry, earliest_expiry) = (view.into_layer(), requests.earliest());
        let requests = requests.into_layer();
        let account = making.with_account.then(|| Account {
            batch: commands.encode(replies.len()).into(),
            rules_digest: RULES_DIGEST.to_owned(),
        });
        let mut changes = changes::encode(&before, &position, rows, earliest_expiry, account);
        let is_in_flight = |uid| self.under_way.iter().any(|entry| entry.persons.contains(&uid));
        let persons;
        (changes.replaced, persons) = replaced::list(generation, &changes.rows, is_in_flight)?;
        let entry = UnderWay { hash: position.chain_hash, rows: rows_of_entry, pending, requests, persons };
        // Its iterators borrow from the layers.
        drop(tables);
        self.compacted = compact::asked(commands).is_some();
        self.earliest_expiry = earliest_expiry;
        self.under_way.push_back(entry);
        self.position = position;
        Ok(Decided { id, changes: changes.encode_to_vec(), replies })
    }
}
