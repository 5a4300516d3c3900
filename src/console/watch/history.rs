//! The last ten minutes of a cluster: calls per second, lags, and what changed.
//!
//! Nodes count from their start. A node that was restarted begins at 0 again, so its calls since then are counted instead of the
//! difference. After a silence the calls are spread over all of it.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_proto::cluster::{CallCounters, NodeState, NodeStatus};
use dancu_ui::cluster::{id, lag, leader_id, name};
use dancu_ui::language::fill;

/// How long samples are kept.
pub const SPAN: Duration = Duration::from_secs(600);

/// The time whose average counts as the present.
const PRESENT: Duration = Duration::from_secs(10);

/// Samples further apart than this are not connected: nothing is known of the time between them.
const GAP: Duration = Duration::from_secs(15);

/// The number of changes that are kept.
const EVENTS: usize = 30;

/// The change after which no node leads.
const NO_LEADER: &str = "no node leads";

/// The calls of a node between two of its answers.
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

/// A node in one round.
#[derive(Debug, Clone, PartialEq)]
struct Measured {
    node_id: u64,
    /// `None` without an answer, and from versions that report no calls.
    calls: Option<Calls>,
    /// Entries that the leader has and the node has not applied.
    lag: Option<u64>,
}

/// One round.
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

/// Something that changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// When the console noticed it, in milliseconds since 1970.
    pub at_ms: u64,
    /// The change, as a text with a place for the node's name.
    what: &'static str,
    node: String,
}

impl Event {
    /// The change in the reader's language.
    pub fn text(&self) -> String {
        fill(self.what, &[&self.node])
    }
}

/// What is remembered of a node.
#[derive(Debug, Clone)]
struct Known {
    name: String,
    state: NodeState,
    /// Its last counters, and when they came.
    calls: Option<(Instant, CallCounters)>,
}

/// Everything that is remembered. Its size is bounded by the number of nodes.
#[derive(Debug, Clone, Default)]
pub struct History {
    samples: VecDeque<Arc<Sample>>,
    events: VecDeque<Event>,
    nodes: BTreeMap<u64, Known>,
    /// The leader's id, and since when it leads if the console saw it begin.
    leader: Option<(u64, Option<u64>)>,
}

impl History {
    /// Adds a round.
    pub fn note(&mut self, nodes: &[NodeStatus], now: Instant, now_ms: u64) {
        let is_first = self.nodes.is_empty();
        let mut before = std::mem::take(&mut self.nodes);
        let mut measured = Vec::with_capacity(nodes.len());
        for node in nodes {
            let known = before.remove(&id(node));
            if !is_first && let Some(what) = change(known.as_ref(), node) {
                self.add(what, name(node), now_ms);
            }
            let last = known.and_then(|known| known.calls);
            let calls = last.zip(node.calls).map(|((at, before), calls)| {
                let is_same_run = before.since_ms == calls.since_ms;
                let before = if is_same_run { before } else { CallCounters::default() };
                Calls { before, now: calls, time: now.saturating_duration_since(at) }
            });
            measured.push(Measured { node_id: id(node), calls, lag: lag(node, nodes) });
            let calls = node.calls.map(|calls| (now, calls)).or(last);
            self.nodes.insert(id(node), Known { name: name(node), state: node.state(), calls });
        }
        for gone in before.into_values() {
            self.add("{} is no longer a member", gone.name, now_ms);
        }
        self.note_leader(nodes, is_first, now_ms);
        self.samples.push_back(Arc::new(Sample { at: now, nodes: measured }));
        while self.samples.front().is_some_and(|oldest| now.saturating_duration_since(oldest.at) > SPAN) {
            self.samples.pop_front();
        }
    }

    fn note_leader(&mut self, nodes: &[NodeStatus], is_first: bool, now_ms: u64) {
        let leader = leader_id(nodes);
        if leader == self.leader.map(|(id, _)| id) {
            return;
        }
        let node = leader.and_then(|leader| nodes.iter().find(|node| id(node) == leader));
        match node {
            _ if is_first => {}
            Some(node) => self.add("{} leads now", name(node), now_ms),
            None => self.add(NO_LEADER, String::new(), now_ms),
        }
        self.leader = leader.map(|id| (id, (!is_first).then_some(now_ms)));
    }

    fn add(&mut self, what: &'static str, node: String, at_ms: u64) {
        self.events.push_front(Event { at_ms, what, node });
        self.events.truncate(EVENTS);
    }

    /// What changed, the latest first.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.iter()
    }

    /// The leader's id, and since when it leads, in milliseconds since 1970, if the console saw it begin.
    pub fn leader(&self) -> Option<(u64, Option<u64>)> {
        self.leader
    }

    /// Since when no node leads, in milliseconds since 1970, if the console saw it begin.
    pub fn leaderless_since(&self) -> Option<u64> {
        let lost = self.events.iter().find(|event| event.what == NO_LEADER);
        lost.filter(|_| self.leader.is_none()).map(|event| event.at_ms)
    }

    /// The average of a value over the last seconds.
    pub fn present(&self, value: impl Fn(&Sample) -> Option<f64>) -> Option<f64> {
        let newest = self.samples.back()?.at;
        let recent = self.samples.iter().rev().take_while(|sample| newest - sample.at < PRESENT);
        let values: Vec<f64> = recent.filter_map(|sample| value(sample)).collect();
        (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
    }

    /// A value over time, for a chart: seconds before the latest sample, and the value, the oldest first. `None` interrupts the line.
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

/// What changed of a node since the last round.
fn change(before: Option<&Known>, node: &NodeStatus) -> Option<&'static str> {
    let Some(before) = before else { return Some("{} is a new member") };
    let start = |calls: &CallCounters| calls.since_ms;
    let starts = before.calls.as_ref().map(|(_, calls)| start(calls)).zip(node.calls.as_ref().map(start));
    match (before.state, node.state()) {
        _ if starts.is_some_and(|(before, now)| before != now) => Some("{} was restarted"),
        (before, now) if before == now => None,
        (_, NodeState::Unspecified) => Some("{} no longer answers"),
        (_, NodeState::OutOfService) => Some("{} has left service"),
        (NodeState::Unspecified | NodeState::OutOfService, _) => Some("{} answers again"),
        _ => None,
    }
}
