//! Counts what this node has refused from provincial members, and what it would refuse in a restricted cluster.

use std::collections::BTreeMap;

use dancu_proto::cluster::{PeerRefusal, Restriction};
use dancu_runtime::machine::now_ms;
use parking_lot::{Mutex, MutexGuard};

use super::Peer;

/// The kinds of message that are kept for each node. The least recent one is dropped first.
const KINDS: usize = 16;

#[derive(Default)]
pub struct Refusals(Mutex<Counts>);

#[derive(Default)]
struct Counts {
    by_node: BTreeMap<u64, Vec<PeerRefusal>>,
    /// The assignments under which the messages that were not enforced have been counted.
    restriction: Restriction,
}

impl Refusals {
    pub fn count(&self, from: &Peer, what: String, enforced: bool, restriction: &Restriction) {
        let (mut counts, node) = (self.under(restriction), from.name.as_str());
        let kinds = counts.by_node.entry(from.id).or_default();
        let known = kinds.iter().position(|it| it.what == what && it.enforced == enforced);
        let before = known.map_or(0, |position| kinds.remove(position).count);
        if kinds.len() == KINDS {
            kinds.remove(0);
        } else if before == 0 && enforced {
            tracing::warn!(node, what, "refused a message from a node that does not vote");
        }
        kinds.push(PeerRefusal {
            node: node.to_owned(),
            what,
            count: before + 1,
            last_ms: now_ms(),
            enforced,
        });
    }

    /// Omits former members, whose names may belong to other nodes now.
    pub fn list(&self, restriction: &Restriction, is_member: impl Fn(u64) -> bool) -> Vec<PeerRefusal> {
        let by_node = self.under(restriction).by_node.clone();
        by_node.into_iter().filter(|(id, _)| is_member(*id)).flat_map(|(_, kinds)| kinds).collect()
    }

    fn under(&self, restriction: &Restriction) -> MutexGuard<'_, Counts> {
        let mut counts = self.0.lock();
        if counts.restriction != *restriction {
            counts.restriction = restriction.clone();
            counts.by_node.values_mut().for_each(|kinds| kinds.retain(|it| it.enforced));
        }
        counts
    }
}
