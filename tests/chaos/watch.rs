//! Polls the nodes several times a second to track the leader and each node's progress.

use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu::proto::cluster::{NodeState, NodeStatus};
use dancu_harness::api;
use parking_lot::{Mutex, MutexGuard};
use tokio::task::JoinSet;
use tokio::time::timeout;

const EVERY: Duration = Duration::from_millis(150);
const LIMIT: Duration = Duration::from_millis(400);

/// The observations. Cheap to clone.
#[derive(Clone)]
pub struct Watch(Arc<Mutex<Seen>>);

/// The observed state.
pub struct Seen {
    begun: Instant,
    /// The last status of each node; `None` if it does not respond.
    pub nodes: Vec<Option<NodeStatus>>,
    /// When each status was requested, in seconds since the start of the run.
    pub asked: Vec<f64>,
    /// The leaders with their terms and start times (seconds since the beginning).
    pub leaders: Vec<(f64, usize, u64)>,
}

impl Watch {
    /// Observes the nodes at these addresses until the set of tasks is dropped.
    pub fn start(addresses: &[String], begun: Instant, tasks: &mut JoinSet<()>) -> Self {
        let (nodes, asked) = (vec![None; addresses.len()], vec![0.0; addresses.len()]);
        let seen = Seen { begun, nodes, asked, leaders: Vec::new() };
        let watch = Self(Arc::new(Mutex::new(seen)));
        for (node, address) in addresses.iter().enumerate() {
            let (watch, mut admin) = (watch.clone(), api::admin(address));
            tasks.spawn(async move {
                loop {
                    let asked = begun.elapsed().as_secs_f64();
                    let answer = timeout(LIMIT, admin.status(api::local())).await;
                    let status =
                        answer.ok().and_then(Result::ok).and_then(|answer| answer.into_inner().nodes.pop());
                    watch.look().note(node, status, asked);
                    tokio::time::sleep(EVERY).await;
                }
            });
        }
        watch
    }

    /// The observations so far.
    pub fn look(&self) -> MutexGuard<'_, Seen> {
        self.0.lock()
    }
}

impl Seen {
    fn note(&mut self, node: usize, status: Option<NodeStatus>, asked: f64) {
        if let Some(status) = status.as_ref().filter(|status| status.state() == NodeState::Leader) {
            let known = self.leaders.iter().map(|(_, _, term)| *term).max().unwrap_or_default();
            if status.term > known {
                self.leaders.push((self.begun.elapsed().as_secs_f64(), node, status.term));
            }
        }
        (self.nodes[node], self.asked[node]) = (status, asked);
    }

    /// The node that claims leadership in the highest term.
    pub fn leader(&self) -> Option<usize> {
        let leads = |status: &NodeStatus| (status.state() == NodeState::Leader).then_some(status.term);
        let leaders =
            self.nodes.iter().enumerate().filter_map(|(i, status)| Some((leads(status.as_ref()?)?, i)));
        leaders.max().map(|(_, i)| i)
    }

    /// How many entries each node lags behind the most advanced one; 0 for a node that does not respond.
    pub fn behind(&self) -> Vec<f64> {
        let applied = |status: &Option<NodeStatus>| status.as_ref().map(|status| status.applied_index);
        let most = self.nodes.iter().filter_map(applied).max().unwrap_or_default();
        #[expect(clippy::cast_precision_loss, reason = "a distance")]
        let behind = |status| (most - applied(status).unwrap_or(most)) as f64;
        self.nodes.iter().map(behind).collect()
    }
}
