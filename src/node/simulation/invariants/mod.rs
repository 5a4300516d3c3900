//! Invariants that hold at any moment, checked from outside after every tick.

mod complete;
mod durable_first;
mod never_back;
mod same_state;

use dancu_proto::store::LogId;

use super::cluster::{Cluster, Host};

/// The observed state of a running member.
struct Seen<'a> {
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
    complete: complete::Complete,
    never_back: never_back::NeverBack,
    same_state: same_state::SameState,
}

impl Invariants {
    /// Checks all nodes. The error names the node and the violated invariant.
    pub fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        let seen: Vec<Seen<'_>> = cluster.hosts().iter().filter_map(look).collect();
        self.complete.check(&seen)?;
        self.never_back.check(&seen)?;
        self.same_state.check(&seen)?;
        cluster.decide_alike()?;
        durable_first::check(&seen)
    }

    /// The number of leaderships so far.
    pub fn leaders(&self) -> usize {
        self.complete.leaders()
    }
}

fn look(host: &Host) -> Option<Seen<'_>> {
    // A falsified state breaks them, until its node leaves service.
    if host.is_wrong() {
        return None;
    }
    let node = host.node()?;
    let replica = node.replica().ok()?;
    let applied = replica.state.applied();
    let durable = *replica.log.durable().borrow();
    Some(Seen {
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
