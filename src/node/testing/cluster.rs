//! Real nodes in the test's own process, which reach each other over loopback.

use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::{AddNodeRequest, Member};
use dancu_proto::peer::AdminRequest;
use dancu_proto::peer::admin_request::Op;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_testkit::waiting;
use tempfile::TempDir;
use tokio::time::Instant;

use crate::raft::Error;
pub use crate::raft::Node;

/// The longest wait for any condition.
pub const TIMEOUT: Duration = Duration::from_secs(60);

pub fn deadline() -> Instant {
    Instant::now() + TIMEOUT
}

/// Waits until a condition holds.
#[track_caller]
pub fn eventually<F: Future<Output = bool>>(condition: impl Fn() -> F) -> impl Future<Output = ()> {
    let what = format!("the condition at {}", Location::caller());
    async move { waiting::eventually(&what, TIMEOUT, async || condition().await.then_some(())).await }
}

/// Nodes with their data directories. A node is known by its position, in the order of the first starts.
pub struct Cluster {
    pub nodes: Vec<Arc<Node>>,
    /// What each node starts with next time. The peer port is that of its last start.
    pub configs: Vec<NodeConfig>,
    pub directory: TempDir,
}

impl Cluster {
    pub fn empty() -> Self {
        Self { nodes: Vec::new(), configs: Vec::new(), directory: tempfile::tempdir().unwrap() }
    }

    /// The central nodes c1, c2 and so on, which wait for a cluster.
    pub async fn waiting(count: usize, adjust: impl Fn(&mut NodeConfig)) -> Self {
        let mut cluster = Self::empty();
        for number in 1..=count {
            cluster.start_with(&format!("c{number}"), Role::Central, &adjust).await;
        }
        cluster
    }

    /// Like [`Cluster::waiting`], but the nodes are the voters of a cluster, and ready.
    pub async fn formed(count: usize, adjust: impl Fn(&mut NodeConfig)) -> Self {
        let cluster = Self::waiting(count, adjust).await;
        cluster.init(0, &Vec::from_iter(0..count)).await.unwrap();
        cluster.ready().await;
        cluster
    }

    /// Starts a node with an empty data directory, and returns its position.
    pub async fn start(&mut self, name: &str, role: Role) -> usize {
        self.start_with(name, role, |_| ()).await
    }

    pub async fn start_with(
        &mut self,
        name: &str,
        role: Role,
        adjust: impl FnOnce(&mut NodeConfig),
    ) -> usize {
        let position = self.nodes.len();
        let mut config = NodeConfig::loopback(name, role, &self.directory.path().join(position.to_string()));
        adjust(&mut config);
        self.nodes.push(start(&mut config).await);
        self.configs.push(config);
        position
    }

    /// Starts a stopped node again. The caller must hold no reference to it.
    pub async fn start_again(&mut self, node: usize) {
        drop(self.nodes.remove(node));
        self.nodes.insert(node, start(&mut self.configs[node]).await);
    }

    pub fn address(&self, node: usize) -> String {
        self.nodes[node].member().peer_address
    }

    /// Asks the node `at` to form a cluster of the listed nodes.
    pub async fn init(&self, at: usize, listed: &[usize]) -> Result<(String, Vec<Member>), Error> {
        self.nodes[at].init(listed.iter().map(|node| self.address(*node)).collect(), deadline()).await
    }

    /// Sends an operator's request to the first node. Returns the member that it added or moved.
    pub async fn admin(&self, op: Op) -> Result<Option<Member>, Error> {
        Ok(self.nodes[0].admin(AdminRequest { op: Some(op) }, deadline()).await?.added)
    }

    pub async fn add(&self, peer_address: String) -> Result<Member, Error> {
        Ok(self.admin(Op::Add(AddNodeRequest { peer_address })).await?.unwrap())
    }

    pub async fn ready(&self) {
        eventually(|| async { self.nodes.iter().all(|node| node.readiness().is_ok()) }).await;
    }

    /// Stops all nodes, and keeps their data.
    pub async fn stop(&self) {
        for node in &self.nodes {
            node.stop().await;
        }
    }
}

/// Starts a node as soon as the tasks of its predecessor have released the data directory and the port, and fixes the port.
async fn start(config: &mut NodeConfig) -> Arc<Node> {
    let node = waiting::eventually("a free data directory", TIMEOUT, async || {
        match Node::start(config.clone(), Arc::default()).await {
            Err(error) if error.to_string().contains("in use") => None,
            started => Some(started.unwrap()),
        }
    });
    let node = node.await;
    config.peer_listen = node.member().peer_address.parse().unwrap();
    node
}
