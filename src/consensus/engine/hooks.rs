//! The hooks through which a simulation observes Raft's messages and entries, delays them, and
//! lowers limits. They are called only in builds with debug assertions, and do nothing outside a
//! simulation.

#![cfg_attr(not(debug_assertions), expect(dead_code))]

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use dancu_proto::store::{LogId, Vote};
use dancu_store::storage::log::LogEntry;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::watch;

use crate::engine::convert;
use crate::engine::history::History;
use crate::engine::types::{self, TypeConfig};

/// Draws the delay of a stage, if any.
pub type Delays = fn(Stage) -> Option<Duration>;

thread_local! {
    /// The events since the last [`take_events`]; `None` before the first call.
    static EVENTS: RefCell<Option<Vec<Event>>> = const { RefCell::new(None) };
    static BATCH_LIMIT: Cell<usize> = const { Cell::new(usize::MAX) };
    static LOG_BUDGET: Cell<u64> = const { Cell::new(u64::MAX) };
    static DELAYS: Cell<Option<Delays>> = const { Cell::new(None) };
    /// The term and the node ID of each leader whose append requests are held up.
    static HELD: watch::Sender<BTreeSet<(u64, u64)>> = watch::Sender::default();
}

/// The places at which a simulation can hold up a node.
#[derive(Clone, Copy, Debug)]
pub enum Stage {
    /// Between Raft creating an append request and its conversion.
    Send,
    /// Between the arrival of an append request and its checks.
    Receive,
    /// Between Raft's response and its checks.
    Acknowledge,
    /// Before a batch of entries is applied.
    Apply,
}

/// Something that a node did.
pub enum Event {
    /// It added an entry to its log, after `prev`.
    Appended { prev: Option<LogId>, entry: LogEntry },
    /// It removed entries from the end of its log.
    Truncated,
    /// It applied an entry, or installed a snapshot that ends with it.
    Applied(LogId),
    /// It sent or received a message.
    Message(Message, NodeState),
}

/// A message, at the boundary between openraft and this layer.
#[derive(Debug)]
pub enum Message {
    /// An append request goes to the network.
    Sent(Append),
    /// An append request goes to Raft.
    Received(Append),
    /// The entries up to this one are acknowledged to the leader with this vote.
    Acknowledged(Vote, LogId),
    /// This vote is granted to a candidate whose log ends at this entry.
    Granted(Vote, Option<LogId>),
    /// A quorum has confirmed this read index.
    ReadIndex(LogId),
}

/// An append request, without the content of its entries.
#[derive(Debug)]
pub struct Append {
    pub vote: Vote,
    pub prev: Option<LogId>,
    pub entries: Vec<LogId>,
    pub commit: Option<LogId>,
}

impl From<&AppendEntriesRequest<TypeConfig>> for Append {
    fn from(request: &AppendEntriesRequest<TypeConfig>) -> Self {
        Self {
            vote: convert::vote(&request.vote),
            prev: request.prev_log_id.as_ref().map(convert::log_id),
            entries: request.entries.iter().map(|entry| convert::log_id(&entry.log_id)).collect(),
            commit: request.leader_commit.as_ref().map(convert::log_id),
        }
    }
}

/// The state of a node at the moment of a message.
#[derive(Debug)]
pub struct NodeState {
    pub id: u64,
    pub vote: Vote,
    pub applied: Option<LogId>,
    /// The last entry on its disk, in the log or in a snapshot.
    pub durable: Option<u64>,
}

/// Returns the events of all nodes on this thread, in order. The first call starts the recording.
pub fn take_events() -> Vec<Event> {
    EVENTS.replace(Some(Vec::new())).unwrap_or_default()
}

pub(crate) fn record(event: impl FnOnce() -> Event) {
    EVENTS.with_borrow_mut(|events| events.as_mut().map(|events| events.push(event())));
}

pub(crate) fn appended(mut prev: Option<LogId>, entries: &[LogEntry]) {
    for entry in entries {
        record(|| Event::Appended { prev: prev.replace(entry.id), entry: entry.clone() });
    }
}

pub(crate) fn message(history: &History, message: impl FnOnce() -> Message) {
    record(|| {
        let snapshot = history.state.snapshot().and_then(|snapshot| snapshot.index());
        let node = NodeState {
            id: history.node_id,
            vote: history.log.vote().unwrap_or_default(),
            applied: history.state.last_applied(),
            durable: history.log.durable().borrow().map(|id| id.index).max(snapshot),
        };
        Event::Message(message(), node)
    });
}

pub(crate) fn acknowledged(history: &History, vote: Option<types::Vote>, last: Option<types::LogId>) {
    if let Some((vote, last)) = vote.zip(last) {
        message(history, || Message::Acknowledged(convert::vote(&vote), convert::log_id(&last)));
    }
}

/// Installs the delays of the nodes on this thread.
pub fn set_delays(delays: Delays) {
    DELAYS.set(Some(delays));
}

pub(crate) async fn delay(stage: Stage) {
    if let Some(delay) = DELAYS.get().and_then(|draw| draw(stage)) {
        tokio::time::sleep(delay).await;
    }
}

/// Limits the number of entries that are sent or applied at once.
pub fn set_batch_limit(entries: usize) {
    BATCH_LIMIT.set(entries);
}

pub(crate) fn batch_limit() -> usize {
    BATCH_LIMIT.get()
}

/// Limits `raft.catch_up_mb` of the nodes that start from now on. A whole run logs only a few
/// megabytes.
pub fn set_log_budget(bytes: u64) {
    LOG_BUDGET.set(bytes);
}

pub(crate) fn log_budget() -> u64 {
    LOG_BUDGET.get()
}

/// Holds up the append requests of a leader after Raft has created them, as a full send window does,
/// or releases them. Returns whether that changed anything. In openraft, a term can have several
/// leaders, so the term alone does not identify one.
pub fn hold_requests(term: u64, node_id: u64, is_held: bool) -> bool {
    let leader = (term, node_id);
    HELD.with(|held| {
        held.send_if_modified(
            |leaders| if is_held { leaders.insert(leader) } else { leaders.remove(&leader) },
        )
    })
}

/// Passes a request from Raft to the network.
pub(crate) async fn sending(request: AppendEntriesRequest<TypeConfig>) -> AppendEntriesRequest<TypeConfig> {
    delay(Stage::Send).await;
    let leader = (request.vote.leader_id.term, request.vote.leader_id.node_id);
    if HELD.with(|held| held.borrow().contains(&leader)) {
        drop(HELD.with(watch::Sender::subscribe).wait_for(|leaders| !leaders.contains(&leader)).await);
    }
    request
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn is_sent(term: u64, node_id: u64) -> bool {
        let vote = types::Vote::new_committed(term, node_id);
        let request =
            AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
        sending(request).now_or_never().is_some()
    }

    #[test]
    fn hold_spares_other_leaders_of_the_same_term() {
        hold_requests(6, 3, true);
        assert_eq!([is_sent(6, 3), is_sent(6, 1), is_sent(7, 3)], [false, true, true]);

        hold_requests(6, 3, false);
        assert!(is_sent(6, 3));
    }
}
