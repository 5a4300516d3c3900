//! Invariants that must hold at every moment. After each tick, the simulation checks every entry and message of that tick
//! (`dancu_consensus::hooks`), and then the state of each node.

mod durable_first;
mod entries;
mod messages;
mod never_back;
mod same_state;

use std::collections::BTreeSet;

use dancu_proto::store::LogId;

use super::cluster::{Cluster, Host};
use super::coverage::RareState;
use dancu_consensus::hooks::{self, Event};

/// The observed state of a running member.
struct Observed<'a> {
    name: &'a str,
    /// The number of starts of its host.
    start: u64,
    node_id: u64,
    term: u64,
    durable: Option<LogId>,
    applied: Option<LogId>,
    revision: u64,
    /// The last entry in its newest snapshot.
    snapshot: Option<u64>,
    /// An index, with the chain hash there.
    chain: Option<(u64, [u8; 32])>,
}

/// All invariants, with their history.
#[derive(Default)]
pub struct Invariants {
    /// The rare states that the run has reached.
    pub reached: BTreeSet<RareState>,
    entries: entries::Entries,
    never_back: never_back::Monotonicity,
    same_state: same_state::SameState,
}

impl Invariants {
    /// Checks all nodes. The error names the node and the violated invariant.
    pub fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        hooks::take_events().into_iter().try_for_each(|event| self.check_event(event))?;
        let seen: Vec<Observed<'_>> = cluster.hosts().iter().filter_map(look).collect();
        self.never_back.check(&seen)?;
        self.same_state.check(&seen)?;
        cluster.check_same_decisions()?;
        durable_first::check(&seen)
    }

    fn check_event(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Appended { prev, entry } => self.entries.append(prev, &entry),
            Event::Applied(id) => self.entries.commit(id),
            Event::Truncated => {
                self.reached.insert(RareState::LogTruncated);
                Ok(())
            }
            Event::Message(message, node) => {
                self.reached.extend(messages::rare_state(&message, &node, &self.entries));
                let checked = messages::check(&message, &node, &mut self.entries);
                checked.map_err(|why| {
                    format!("a false message at node {}: {why}: {message:?}, {node:?}", node.id)
                })
            }
        }
    }

    /// The number of leaderships so far.
    pub fn leaders(&self) -> usize {
        self.entries.leaders()
    }
}

fn look(host: &Host) -> Option<Observed<'_>> {
    // A falsified state violates the invariants until its node stops serving.
    if host.is_wrong() {
        return None;
    }
    let node = host.node()?;
    let replica = node.replica().ok()?;
    let revision = replica.state.watch().borrow().revision;
    let durable = *replica.log.durable().borrow();
    Some(Observed {
        name: &host.name,
        start: host.starts(),
        node_id: replica.identity.node_id,
        term: replica.term(),
        durable,
        applied: replica.state.last_applied(),
        revision,
        snapshot: replica.state.snapshot().and_then(|snapshot| snapshot.index()),
        chain: replica.state.latest_hash_point().map(|(index, hash)| (index, hash.chain)),
    })
}
