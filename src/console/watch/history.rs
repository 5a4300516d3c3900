//! Keeps the last ten minutes of a cluster's activity: calls per second, replication lag, and events such as leader changes.
//!
//! The console polls each node's call counter, and computes the rate from the counter's increase between two polls. A restart
//! resets the counter to 0, so at the first poll after a restart, the counter's whole value counts as the increase. If a node
//! did not respond to some polls, its calls are averaged over the whole gap.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_proto::cluster::{CallCounters, NodeState, NodeStatus};
use dancu_ui::cluster::{id, lag, leader_id, name};
use dancu_ui::language::{Message, localize};

use crate::m;

/// How long samples are kept.
pub const SPAN: Duration = Duration::from_secs(600);

/// The current value of a metric is its average over this window.
const CURRENT_WINDOW: Duration = Duration::from_secs(10);

/// A chart does not connect samples that are further apart than this, because nothing is known about the time between them.
const GAP: Duration = Duration::from_secs(15);

/// The number of events that are kept.
const EVENTS: usize = 30;

/// A node's call counters at two consecutive responses.
#[derive(Debug, Clone, PartialEq)]
struct Calls {
    before: CallCounters,
    now: CallCounters,
    time: Duration,
}

impl Calls {
    fn per_second(&self, of: fn(&CallCounters) -> u64) -> f64 {
        of(&self.now).saturating_sub(of(&self.before)) as f64 / self.time.as_secs_f64().max(0.1)
    }
}

/// The measurements of one node in one poll.
#[derive(Debug, Clone, PartialEq)]
struct Measured {
    node_id: u64,
    /// `None` if the node did not respond, or runs a release that does not count calls.
    calls: Option<Calls>,
    /// Entries that the leader has and the node has not applied.
    lag: Option<u64>,
}

/// The measurements of one poll.
#[derive(Debug, Clone, PartialEq)]
pub struct Sample {
    at: Instant,
    nodes: Vec<Measured>,
}

impl Sample {
    fn of(&self, node_id: Option<u64>) -> impl Iterator<Item = &Measured> {
        self.nodes.iter().filter(move |node| node_id.is_none_or(|id| id == node.node_id))
    }

    /// Calls of one kind per second at a node, or at all nodes; `None` if none reports them.
    pub fn rate(&self, node_id: Option<u64>, kind: fn(&CallCounters) -> u64) -> Option<f64> {
        let rates = self.of(node_id).filter_map(|node| Some(node.calls.as_ref()?.per_second(kind)));
        rates.reduce(|all, rate| all + rate)
    }

    /// The lag of a node, or the largest of all.
    pub fn lag(&self, node_id: Option<u64>) -> Option<u64> {
        self.of(node_id).filter_map(|node| node.lag).max()
    }
}

/// A change in the cluster, such as a restart or a new leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// When the console noticed it, in milliseconds since 1970.
    pub at_ms: u64,
    what: Message,
}

impl Event {
    /// The message in the user's language.
    pub fn text(&self) -> String {
        localize(&self.what)
    }
}

/// The last known state of a node.
#[derive(Debug, Clone)]
struct LastSeen {
    name: String,
    state: NodeState,
    /// The node's last counters, and when they were received.
    calls: Option<(Instant, CallCounters)>,
}

/// The recent samples and events. Memory use is bounded for a given number of nodes.
#[derive(Debug, Clone, Default)]
pub struct History {
    samples: VecDeque<Arc<Sample>>,
    events: VecDeque<Event>,
    nodes: BTreeMap<u64, LastSeen>,
    /// The leader's id and, if the console saw the change, the time at which it became the leader.
    leader: Option<(u64, Option<u64>)>,
}

impl History {
    /// Records the result of a poll.
    pub fn record(&mut self, nodes: &[NodeStatus], now: Instant, now_ms: u64) {
        let is_first = self.nodes.is_empty();
        let mut before = std::mem::take(&mut self.nodes);
        let mut measured = Vec::with_capacity(nodes.len());
        for node in nodes {
            let known = before.remove(&id(node));
            if !is_first && let Some(what) = change(known.as_ref(), node) {
                self.add(what, now_ms);
            }
            let last = known.and_then(|known| known.calls);
            let calls = last.zip(node.calls).map(|((at, before), calls)| {
                let is_same_run = before.since_ms == calls.since_ms;
                let before = if is_same_run { before } else { CallCounters::default() };
                Calls { before, now: calls, time: now.saturating_duration_since(at) }
            });
            measured.push(Measured { node_id: id(node), calls, lag: lag(node, nodes) });
            let calls = node.calls.map(|calls| (now, calls)).or(last);
            self.nodes.insert(id(node), LastSeen { name: name(node), state: node.state(), calls });
        }
        for gone in before.into_values() {
            self.add(m::ChangeMemberRemoved { node: gone.name }, now_ms);
        }
        self.record_leader(nodes, is_first, now_ms);
        self.samples.push_back(Arc::new(Sample { at: now, nodes: measured }));
        while self.samples.front().is_some_and(|oldest| now.saturating_duration_since(oldest.at) > SPAN) {
            self.samples.pop_front();
        }
    }

    fn record_leader(&mut self, nodes: &[NodeStatus], is_first: bool, now_ms: u64) {
        let leader = leader_id(nodes);
        if leader == self.leader.map(|(id, _)| id) {
            return;
        }
        let node = leader.and_then(|leader| nodes.iter().find(|node| id(node) == leader));
        match node {
            _ if is_first => {}
            Some(node) => self.add(m::ChangeNewLeader { node: name(node) }, now_ms),
            None => self.add(m::CHANGE_NO_LEADER, now_ms),
        }
        self.leader = leader.map(|id| (id, (!is_first).then_some(now_ms)));
    }

    fn add(&mut self, what: impl Into<Message>, at_ms: u64) {
        self.events.push_front(Event { at_ms, what: what.into() });
        self.events.truncate(EVENTS);
    }

    /// The events, latest first.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.iter()
    }

    /// The leader's id and, if the console saw the change, when it became the leader, in milliseconds since 1970.
    pub fn leader(&self) -> Option<(u64, Option<u64>)> {
        self.leader
    }

    /// When the cluster lost its leader, in milliseconds since 1970, if it has none now and the console saw the change.
    pub fn leaderless_since(&self) -> Option<u64> {
        let lost = self.events.iter().find(|event| event.what == Message::from(m::CHANGE_NO_LEADER));
        lost.filter(|_| self.leader.is_none()).map(|event| event.at_ms)
    }

    /// The average of a value over the last ten seconds.
    pub fn present(&self, value: impl Fn(&Sample) -> Option<f64>) -> Option<f64> {
        let newest = self.samples.back()?.at;
        let recent = self.samples.iter().rev().take_while(|sample| newest - sample.at < CURRENT_WINDOW);
        let values: Vec<f64> = recent.filter_map(|sample| value(sample)).collect();
        (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
    }

    /// A value over time for a chart, as pairs of (seconds before the latest sample, value), oldest first. `None` breaks the
    /// line.
    pub fn line(&self, value: impl Fn(&Sample) -> Option<f64>) -> Vec<(f64, Option<f64>)> {
        let Some(newest) = self.samples.back().map(|sample| sample.at) else { return Vec::new() };
        let mut line = Vec::with_capacity(self.samples.len());
        let mut last: Option<Instant> = None;
        for sample in &self.samples {
            let age = (newest - sample.at).as_secs_f64();
            if last.is_some_and(|last| sample.at - last > GAP) {
                line.push((age, None));
            }
            line.push((age, value(sample)));
            last = Some(sample.at);
        }
        line
    }
}

/// The event message for a node whose state has changed since the last poll.
fn change(before: Option<&LastSeen>, node: &NodeStatus) -> Option<Message> {
    let Some(before) = before else { return Some(m::ChangeMemberAdded { node: name(node) }.into()) };
    let start = |calls: &CallCounters| calls.since_ms;
    let starts = before.calls.as_ref().map(|(_, calls)| start(calls)).zip(node.calls.as_ref().map(start));
    match (before.state, node.state()) {
        _ if starts.is_some_and(|(before, now)| before != now) => {
            Some(m::ChangeRestarted { node: name(node) }.into())
        }
        (before, now) if before == now => None,
        (_, NodeState::Unspecified) => Some(m::ChangeUnreachable { node: name(node) }.into()),
        (_, NodeState::OutOfService) => Some(m::ChangeOutOfService { node: name(node) }.into()),
        (NodeState::Unspecified | NodeState::OutOfService, _) => {
            Some(m::ChangeReachable { node: name(node) }.into())
        }
        _ => None,
    }
}
