//! Tests nodes that restart at different addresses, either one node or all at once.

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use dancu_proto::cluster::{Member, MoveNodeRequest, NodeState};
use dancu_proto::peer::AdminRequest;
use dancu_proto::peer::admin_request::Op;
use tokio::time::Instant;

use crate::testing::cluster::{Cluster, eventually};

fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

async fn formed() -> Cluster {
    Cluster::formed(3, |config| config.audit.enabled = false).await
}

fn addresses(site: &Cluster) -> Vec<String> {
    site.configs.iter().map(|config| config.peer_listen.to_string()).collect()
}

/// Waits until every node reaches every other one at its current address.
async fn settled(site: &Cluster) {
    let expected = addresses(site);
    for node in &site.nodes {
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_announces_its_new_address() {
    let mut site = formed().await;
    site.nodes[2].shutdown().await;
    site.configs[2].peer_listen = free_address();
    site.start_again(2).await;
    settled(&site).await;
    site.ready().await;

    // An operator's new address is accepted only if the node answers there.
    let admin = async |peer_address: String| {
        let op = Some(Op::Relocate(MoveNodeRequest { node_id: 3, peer_address }));
        site.nodes[0].admin(AdminRequest { op }, Instant::now() + Duration::from_secs(20)).await
    };
    let nobody = admin(free_address().to_string()).await.unwrap_err().to_string();
    assert!(nobody.contains("c3 does not respond at"), "{nobody}");
    let other = admin(addresses(&site)[0].clone()).await.unwrap_err().to_string();
    assert!(other.contains("is not node 3 c3"), "{other}");
    let by_name = addresses(&site)[2].replace("127.0.0.1", "localhost");
    assert_eq!(admin(by_name.clone()).await.unwrap().added.unwrap().peer_address, by_name);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_all_moved_find_each_other_by_known_peers() {
    let mut site = formed().await;
    site.stop().await;
    site.configs.iter_mut().for_each(|config| config.peer_listen = free_address());
    let known_peers = addresses(&site).join(", ");
    for number in 0..3 {
        site.configs[number].known_peers = Some(known_peers.clone());
        site.start_again(number).await;
    }
    site.ready().await;
    settled(&site).await;
    site.stop().await;
}
