//! Detects the moments at which a node is between two steady states. They last for milliseconds, so faults at random times rarely
//! start or end in them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::cluster::Cluster;

/// A node that has applied nothing for this long has missed an election, or was cut off.
const IDLE: Duration = Duration::from_millis(500);

pub enum Transition {
    /// A node has won an election.
    Elected,
    /// The node on this host has started to apply entries again.
    CatchingUp(usize),
}

/// For each host: whether it leads, its applied index, and since when it has had that index.
#[derive(Default)]
pub struct Transitions(BTreeMap<usize, (bool, Option<u64>, Duration)>);

impl Transitions {
    /// The transitions since the last call.
    pub fn detect(&mut self, cluster: &Cluster, now: Duration) -> Vec<Transition> {
        let mut found = Vec::new();
        for (number, host) in cluster.hosts().iter().enumerate() {
            let Some(node) = host.node() else { continue };
            let Ok(replica) = node.replica() else { continue };
            let (leads, applied) = (replica.leads(), replica.state.watch().borrow().index);
            let (led, before, since) = self.0.entry(number).or_insert((leads, applied, now));
            if !std::mem::replace(led, leads) && leads {
                found.push(Transition::Elected);
            }
            if std::mem::replace(before, applied) != applied && now - std::mem::replace(since, now) > IDLE {
                found.push(Transition::CatchingUp(number));
            }
        }
        found
    }
}
