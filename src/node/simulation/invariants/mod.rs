//! Invariants that must hold at every moment. The simulation checks them from outside the nodes after every tick.

mod complete;
mod durable_first;
mod never_back;
mod same_state;

use dancu_proto::store::LogId;

use super::cluster::{Cluster, Host};

/// The observed state of a running member.
struct Observed<'a> {
    name: &'a str,
    /// The number of starts of its host.
    start: u64,
    node_id: u64,
    term: u64,
    leads: bool,
    /// The end of its log.
    last: Option<LogId>,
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
    complete: complete::LeaderCompleteness,
    never_back: never_back::Monotonicity,
    same_state: same_state::SameState,
}

impl Invariants {
    /// Checks all nodes. The error names the node and the violated invariant.
    pub fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        let seen: Vec<Observed<'_>> = cluster.hosts().iter().filter_map(look).collect();
        self.complete.check(&seen)?;
        self.never_back.check(&seen)?;
        self.same_state.check(&seen)?;
        cluster.check_same_decisions()?;
        durable_first::check(&seen)
    }

    /// The number of leaderships so far.
    pub fn leaders(&self) -> usize {
        self.complete.leaders()
    }
}

fn look(host: &Host) -> Option<Observed<'_>> {
    // A falsified state violates the invariants until its node stops serving.
    if host.is_wrong() {
        return None;
    }
    let node = host.node()?;
    let replica = node.replica().ok()?;
    let applied = replica.state.applied();
    let durable = *replica.log.durable().borrow();
    Some(Observed {
        name: &host.name,
        start: host.starts(),
        node_id: replica.identity.node_id,
        term: node.about().term,
        leads: replica.leads(),
        last: replica.log.last(),
        durable,
        applied: applied.log_id,
        revision: applied.revision,
        snapshot: replica.state.snapshot().and_then(|snapshot| snapshot.index()),
        chain: replica.state.latest_hash_point().map(|(index, hash)| (index, hash.chain)),
    })
}
