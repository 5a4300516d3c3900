//! The hooks through which a simulation observes Raft's messages and entries, delays them, and limits the size of batches. They
//! exist only in unit tests, and do nothing outside a simulation.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use dancu_proto::store::{LogId, Vote};
pub use dancu_testkit::simulated::{Stage, delay};
use openraft::raft::AppendEntriesRequest;
use tokio::sync::watch;

use super::context::Parts;
use super::convert;
use super::types::{self, TypeConfig};
use dancu_store::storage::log::LogEntry;

thread_local! {
    /// The events since the last [`take_events`]; `None` before the first call.
    static EVENTS: RefCell<Option<Vec<Event>>> = const { RefCell::new(None) };
    static BATCH_LIMIT: Cell<usize> = const { Cell::new(usize::MAX) };
    static LOG_BUDGET: Cell<u64> = const { Cell::new(u64::MAX) };
    /// The terms whose append requests are held up.
    static HELD: watch::Sender<BTreeSet<u64>> = watch::Sender::default();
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

pub(super) fn record(event: impl FnOnce() -> Event) {
    EVENTS.with_borrow_mut(|events| events.as_mut().map(|events| events.push(event())));
}

pub(super) fn appended(mut prev: Option<LogId>, entries: &[LogEntry]) {
    for entry in entries {
        record(|| Event::Appended { prev: prev.replace(entry.id), entry: entry.clone() });
    }
}

pub(super) fn message(parts: &Parts, message: impl FnOnce() -> Message) {
    record(|| {
        let snapshot = parts.state.snapshot().and_then(|snapshot| snapshot.index());
        let node = NodeState {
            id: parts.calls.me().identity.node_id,
            vote: parts.log.vote().unwrap_or_default(),
            applied: parts.state.last_applied(),
            durable: parts.log.durable().borrow().map(|id| id.index).max(snapshot),
        };
        Event::Message(message(), node)
    });
}

pub(super) fn acknowledged(parts: &Parts, vote: Option<types::Vote>, last: Option<types::LogId>) {
    if let Some((vote, last)) = vote.zip(last) {
        message(parts, || Message::Acknowledged(convert::vote(&vote), convert::log_id(&last)));
    }
}

/// Limits the number of entries that are sent or applied at once.
pub fn set_batch_limit(entries: usize) {
    BATCH_LIMIT.set(entries);
}

pub(super) fn batch_limit() -> usize {
    BATCH_LIMIT.get()
}

/// Limits `raft.catch_up_mb` of the nodes that start from now on. A whole run logs only a few megabytes.
pub fn set_log_budget(bytes: u64) {
    LOG_BUDGET.set(bytes);
}

pub(super) fn log_budget() -> u64 {
    LOG_BUDGET.get()
}

/// Holds up the append requests of a term after Raft has created them, as a full send window does, or releases them. Returns
/// whether that changed anything.
pub fn hold_requests(term: u64, is_held: bool) -> bool {
    HELD.with(|held| {
        held.send_if_modified(|terms| if is_held { terms.insert(term) } else { terms.remove(&term) })
    })
}

/// Passes a request from Raft to the network.
pub(super) async fn sending(request: AppendEntriesRequest<TypeConfig>) -> AppendEntriesRequest<TypeConfig> {
    delay(Stage::Send).await;
    drop(
        HELD.with(watch::Sender::subscribe)
            .wait_for(|terms| !terms.contains(&request.vote.leader_id.term))
            .await,
    );
    request
}
