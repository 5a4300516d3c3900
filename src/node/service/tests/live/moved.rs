//! Tests nodes that restart at different addresses, either one node or all at once.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::{Member, MoveNodeRequest, NodeState};
use dancu_proto::peer::AdminRequest;
use dancu_proto::peer::admin_request::Op;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_runtime::metrics::Metrics;
use tempfile::TempDir;
use tokio::time::Instant;

use super::eventually;
use crate::raft::Node;

/// Central nodes under one directory, each with a free peer port.
struct Site {
    configs: Vec<NodeConfig>,
    nodes: Vec<Arc<Node>>,
    _folder: TempDir,
}

fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

impl Site {
    async fn formed() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = |name: &str| {
            let mut config = NodeConfig::loopback(name, Role::Central, &folder.path().join(name));
            config.peer_listen = free_address();
            config.audit.enabled = false;
            config
        };
        let configs: Vec<_> = ["c1", "c2", "c3"].map(config).into();
        let mut site = Self { configs, nodes: Vec::new(), _folder: folder };
        for number in 0..3 {
            let node = site.start(number).await;
            site.nodes.push(node);
        }
        let deadline = Instant::now() + Duration::from_secs(30);
        site.nodes[0].init(site.addresses(), deadline).await.unwrap();
        site.ready().await;
        site
    }

    fn addresses(&self) -> Vec<String> {
        self.configs.iter().map(|config| config.peer_listen.to_string()).collect()
    }

    /// Starts a node once its data directory is free. The stopped node may still be closing its databases.
    async fn start(&self, number: usize) -> Arc<Node> {
        let latest = Instant::now() + Duration::from_secs(30);
        loop {
            match Node::start(self.configs[number].clone(), Arc::new(Metrics::new())).await {
                Err(error) if error.to_string().contains("in use") && Instant::now() < latest => {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
                started => return started.unwrap(),
            }
        }
    }

    async fn ready(&self) {
        for node in &self.nodes {
            eventually(|| async { node.readiness().is_ok() }).await;
        }
    }

    /// Waits until every node reaches every other one at its current address.
    async fn settled(&self) {
        let expected = self.addresses();
        for node in &self.nodes {
            eventually(|| async {
                let mut all = node.cluster_status().await;
                all.sort_by_key(|one| one.member.as_ref().map(|member| member.node_id));
                let address = |member: &Option<Member>| member.as_ref().map(|one| one.peer_address.clone());
                all.iter().all(|one| one.state() != NodeState::Unspecified)
                    && all.iter().filter_map(|one| address(&one.member)).eq(expected.iter().cloned())
            })
            .await;
        }
    }

    async fn stop(self) {
        for node in self.nodes {
            node.stop().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_announces_its_new_address() {
    let mut site = Site::formed().await;
    let moved = site.nodes.remove(2);
    moved.shutdown().await;
    drop(moved);
    site.configs[2].peer_listen = free_address();
    let node = site.start(2).await;
    site.nodes.push(node);
    site.settled().await;
    site.ready().await;

    // An operator's new address is accepted only if the node answers there.
    let admin = async |peer_address: String| {
        let op = Some(Op::Relocate(MoveNodeRequest { node_id: 3, peer_address }));
        site.nodes[0].admin(AdminRequest { op }, Instant::now() + Duration::from_secs(20)).await
    };
    let nobody = admin(free_address().to_string()).await.unwrap_err().to_string();
    assert!(nobody.contains("c3 does not answer at"), "{nobody}");
    let other = admin(site.addresses()[0].clone()).await.unwrap_err().to_string();
    assert!(other.contains("is not node 3 c3"), "{other}");
    let by_name = site.addresses()[2].replace("127.0.0.1", "localhost");
    assert_eq!(admin(by_name.clone()).await.unwrap().added.unwrap().peer_address, by_name);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_all_moved_find_each_other_by_known_peers() {
    let mut site = Site::formed().await;
    for node in std::mem::take(&mut site.nodes) {
        node.stop().await;
    }
    site.configs.iter_mut().for_each(|config| config.peer_listen = free_address());
    let known_peers = site.addresses().join(", ");
    for number in 0..3 {
        site.configs[number].known_peers = Some(known_peers.clone());
        let node = site.start(number).await;
        site.nodes.push(node);
    }
    site.ready().await;
    site.settled().await;
    site.stop().await;
}
