//! Detects nodes that do not respond to the leader. The leader logs one line when a node stops
//! responding and one when it is back. openraft itself logs every failed heartbeat, ten per second,
//! and `LogConfig::filter` hides those lines.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver;
use tokio::time::Instant;

use crate::context::Context;

/// A node is silent when it has acknowledged nothing for this long.
const SILENCE_THRESHOLD: Duration = Duration::from_secs(3);

/// A change of a node's presence.
#[derive(Debug, PartialEq, Eq)]
enum Change {
    Gone,
    Back(Duration),
}

/// The silent nodes, as seen by this node when it was last the leader.
#[derive(Default)]
pub struct Presence {
    /// The start of each silence, by node id.
    silent: BTreeMap<u64, Instant>,
    /// The term in which this node is the leader, and when its leadership began.
    leadership: Option<(u64, Instant)>,
}

impl Presence {
    /// Checks when each node last responded, and logs any changes.
    pub fn look(&mut self, context: &Context) {
        let term = context.term();
        if !context.leads() {
            self.leadership = None;
            return;
        }
        let since = match self.leadership {
            Some((led_term, since)) if led_term == term => since,
            _ => self.leadership.insert((term, Instant::now())).1,
        };

        let response_ages: BTreeMap<u64, Duration> = {
            let watch = context.raft.metrics();
            let metrics = watch.borrow_watched();
            let heartbeats = metrics.heartbeat.iter().flatten();
            // A new leader has no responses yet.
            heartbeats.map(|(id, at)| (*id, at.map_or_else(|| since.elapsed(), |at| at.elapsed()))).collect()
        };

        for (id, change) in self.record(&response_ages, context.identity.node_id) {
            let Some(node) = context.find_member(id) else { continue };
            let name = node.name;
            let address = node.peer_address;
            match change {
                Change::Gone => tracing::warn!(
                    "node {id} {name} at {address} has not responded for {} s; `dancu cluster status` says why",
                    SILENCE_THRESHOLD.as_secs()
                ),
                Change::Back(after) => tracing::info!("node {id} {name} responds again, after {after:.0?}"),
            }
        }
    }

    /// Updates the set of silent nodes from the time since each node's last response, and returns
    /// the changes.
    fn record(&mut self, response_ages: &BTreeMap<u64, Duration>, me: u64) -> Vec<(u64, Change)> {
        // Forgets removed nodes.
        self.silent.retain(|id, _| response_ages.contains_key(id));

        let was_silent: BTreeSet<u64> = self.silent.keys().copied().collect();
        let others = response_ages.iter().filter(|(id, _)| **id != me);
        let changes =
            others.filter_map(|(id, age)| match (was_silent.contains(id), *age >= SILENCE_THRESHOLD) {
                (false, true) => {
                    self.silent.insert(*id, Instant::now() - *age);
                    Some((*id, Change::Gone))
                }
                (true, false) => self
                    .silent
                    .remove(id)
                    .map(|since| (*id, Change::Back(since.elapsed().saturating_sub(*age)))),
                _ => None,
            });
        changes.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn silence_and_return_of_a_node_are_each_reported_once() {
        let mut presence = Presence::default();
        let mut note = |ago: [u64; 3]| {
            let heard = (1..).zip(ago.map(Duration::from_secs)).collect();
            presence.record(&heard, 1)
        };
        tokio::time::advance(Duration::from_secs(60)).await;
        assert_eq!(note([9, 0, 2]), [], "a leader does not answer itself");
        assert_eq!(note([9, 0, 3]), [(3, Change::Gone)]);
        for ago in 4..40 {
            tokio::time::advance(Duration::from_secs(1)).await;
            assert_eq!(note([9, 1, ago]), []);
        }
        assert_eq!(note([9, 1, 0]), [(3, Change::Back(Duration::from_secs(39)))]);
        assert_eq!(note([9, 1, 0]), []);
    }

    #[tokio::test(start_paused = true)]
    async fn removed_node_is_forgotten() {
        tokio::time::advance(Duration::from_secs(60)).await;
        let mut presence = Presence::default();
        let heard = |id| BTreeMap::from([(id, Duration::from_secs(5))]);
        assert_eq!(presence.record(&heard(3), 1), [(3, Change::Gone)]);
        assert_eq!(presence.record(&BTreeMap::new(), 1), []);
        assert!(presence.silent.is_empty());
    }
}
