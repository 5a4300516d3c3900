//! Tests membership changes: adding, promoting, removing, replacing, moving and wiping nodes, and transferring leadership. Node
//! ids are never reused.

use std::time::Duration;

use dancu::cli::lab::fleet::Process;
use dancu::config::{NodeConfig, Role};
use dancu::proto::cluster::{
    AddNodeRequest, InitRequest, NodeState, PromoteRequest, RemoveNodeRequest, TransferLeadershipRequest,
};
use dancu_harness::command::run;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};
use tokio::time::Instant;
use tonic::Code;

async fn id(cluster: &Cluster, i: usize) -> u64 {
    cluster.status(i).await.member.unwrap().node_id
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_replace_a_central_node_under_writes() {
    let mut cluster = Cluster::start(3, 1).await;
    let load = cluster.load(2);
    let ids = [id(&cluster, 0).await, id(&cluster, 1).await, id(&cluster, 2).await, id(&cluster, 3).await];
    let province = cluster.named("province-1");
    let mut admin = api::admin(&cluster.node(province).client_address());

    // A provincial node never votes, and adding a member again changes nothing.
    let refused = api::refusal(admin.promote(PromoteRequest { node_id: ids[3] }).await);
    assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"));
    let peer_address = cluster.node(1).peer_address();
    let again = admin.add_node(AddNodeRequest { peer_address }).await.unwrap().into_inner().member.unwrap();
    assert_eq!((again.node_id, cluster.status(1).await.voter), (ids[1], true));

    // One node is removed permanently, and another one with a new id replaces it.
    let gone = 2;
    cluster.node(gone).kill().unwrap();
    admin.remove_node(RemoveNodeRequest { node_id: ids[gone], ..Default::default() }).await.unwrap();
    let new = cluster.add("central-4", Role::Central).await;
    let new_id = id(&cluster, new).await;
    assert!(!ids.contains(&new_id), "id {new_id} was used before");
    assert!(!cluster.status(new).await.voter);
    eventually("the new node to be promoted", TIMEOUT, async || {
        admin.promote(PromoteRequest { node_id: new_id }).await.ok()
    })
    .await;
    eventually("the new node to vote", TIMEOUT, async || cluster.status(new).await.voter.then_some(())).await;

    // Leadership is transferred to the requested node.
    eventually("the new node to lead", TIMEOUT, async || {
        // On a busy machine a transfer may come too late, and an election follows that any node may win.
        let _ = admin.transfer_leadership(TransferLeadershipRequest { node_id: new_id }).await;
        (cluster.leader().await == new).then_some(())
    })
    .await;

    // A leader can be removed too, after it has transferred leadership. It rejects the request until all nodes have responded to
    // it.
    eventually("the leader to be removed", TIMEOUT, async || {
        admin.remove_node(RemoveNodeRequest { node_id: new_id, ..Default::default() }).await.ok()
    })
    .await;
    eventually("another leader", TIMEOUT, async || (cluster.leader().await != new).then_some(())).await;
    let status = cluster.only(0).status(false).await.unwrap();
    assert!(status.nodes.iter().all(|n| n.member.as_ref().unwrap().node_id != new_id));
    let peer_address = cluster.node(new).peer_address();
    let refused = api::refusal(admin.add_node(AddNodeRequest { peer_address }).await);
    assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"));
    cluster.node(new).kill().unwrap();

    assert!(load.advance(50, TIMEOUT).await, "writes stopped");
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_wiped_node_does_not_return_with_its_old_id() {
    let mut cluster = Cluster::start(3, 1).await;
    let load = cluster.load(2);
    assert!(load.advance(50, TIMEOUT).await);
    let wiped = 1;
    let old_id = id(&cluster, wiped).await;
    cluster.node(wiped).kill().unwrap();
    cluster.node(wiped).wipe().unwrap();
    cluster.node(wiped).start().unwrap();
    cluster.node(wiped).wait_serving(TIMEOUT).unwrap();
    assert!(load.advance(50, TIMEOUT).await, "writes stopped");
    assert_eq!(cluster.status(wiped).await.state(), NodeState::Waiting, "it must not take part by itself");
    let refused = api::refusal(
        api::registry(&cluster.node(wiped).client_address())
            .read_person(api::read(api::by_uid(1), api::stale(60_000)))
            .await,
    );
    assert_eq!((refused.0, refused.1.as_str()), (Code::Unavailable, "NOT_READY"));

    // Forming the cluster again must not return its old id either, whichever node is called.
    let peer_addresses: Vec<String> = cluster.fleet.nodes[..3].iter().map(Process::peer_address).collect();
    for asked in [wiped, 0] {
        let mut admin = api::admin(&cluster.node(asked).client_address());
        let refused = api::refusal(admin.init(InitRequest { peer_addresses: peer_addresses.clone() }).await);
        assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"));
        assert_eq!(cluster.status(wiped).await.state(), NodeState::Waiting, "it was given an identity");
    }

    // The operator gets the node's old id from the other nodes, because the node itself no longer knows it.
    let all = cluster.only(0).status(false).await.unwrap().nodes;
    let as_seen = all.into_iter().find(|node| node.member.as_ref().is_some_and(|one| one.node_id == old_id));
    let as_seen = as_seen.expect("the wiped node is a member still");
    assert_eq!((as_seen.state(), as_seen.voter), (NodeState::Waiting, true));
    assert!(as_seen.problem.contains(&format!("remove node {old_id}")), "{}", as_seen.problem);

    // The remedy: remove the node with the old id, and add it with a new one.
    let mut admin = api::admin(&cluster.node(0).client_address());
    admin.remove_node(RemoveNodeRequest { node_id: old_id, ..Default::default() }).await.unwrap();
    let peer_address = cluster.node(wiped).peer_address();
    let added = admin.add_node(AddNodeRequest { peer_address }).await.unwrap().into_inner().member.unwrap();
    assert!(added.node_id > old_id);
    cluster.ready(wiped).await;
    eventually("it to be promoted", TIMEOUT, async || cluster.only(0).promote(added.node_id).await.ok())
        .await;
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_stopping_leader_transfers_leadership() {
    let mut cluster = Cluster::start(3, 1).await;
    let load = cluster.load(4);
    let mut gaps = Vec::new();
    for _ in 0..3 {
        assert!(load.advance(100, TIMEOUT).await);
        let leader = cluster.leader().await;
        let asked = Instant::now();
        let status = cluster.node(leader).stop(TIMEOUT).unwrap();
        assert!(status.success(), "it ended with {status}");
        let took = asked.elapsed();
        let gap = load.next_after(Instant::now(), TIMEOUT).await.expect("writes go on");
        gaps.push((took, gap));
        cluster.restart(leader).await;
    }
    let acks = load.stop().await.unwrap();
    // The longest time without any acknowledgement, including transfers.
    let mut times: Vec<_> = acks.iter().map(|ack| ack.done).collect();
    times.sort_unstable();
    let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap();
    println!(
        "3 leaders stopped in good order (time to stop, then to the next write): {gaps:.1?}; longest time without an acknowledgement {longest:.1?}"
    );
    assert!(longest < Duration::from_secs(3), "a hand-over should be shorter than an election");
    let logs = cluster.fleet.nodes.iter().map(|node| std::fs::read_to_string(node.log_file()).unwrap());
    let handed_over: usize = logs.map(|log| log.matches("transferred leadership").count()).sum();
    assert!(handed_over >= 2, "{handed_over} of 3 leaders handed over; the others left it to an election");
    cluster.holds_acks(&acks).await;
    cluster.assert_no_errors();
}

/// If one of three voters is dead, removing the other follower would leave two voters, one of them dead. No quorum could then
/// commit the removal or any later write.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_a_removal_that_would_stop_the_cluster_is_refused() {
    let mut cluster = Cluster::start(3, 0).await;
    let load = cluster.load(1);
    let leader = cluster.leader().await;
    let (dead, live) = ((leader + 1) % 3, (leader + 2) % 3);
    let live_id = id(&cluster, live).await;
    cluster.node(dead).kill().unwrap();
    let killed = Instant::now();
    let mut admin = api::admin(&cluster.node(leader).client_address());
    // A node counts as alive for three seconds after its last message.
    eventually("the dead node to have been silent long enough", TIMEOUT, async || {
        (killed.elapsed() > Duration::from_secs(4)).then_some(())
    })
    .await;
    let refused =
        api::refusal(admin.remove_node(RemoveNodeRequest { node_id: live_id, ..Default::default() }).await);
    assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"), "{refused:?}");
    assert!(load.advance(20, TIMEOUT).await, "writes go on");
    cluster.restart(dead).await;
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_cluster_is_formed_once_from_valid_nodes() {
    let mut cluster = Cluster::waiting(3, |_| {});
    let stranger = cluster.fleet.spawn("province-1", Role::Provincial).unwrap();
    cluster.node(stranger).wait_serving(TIMEOUT).unwrap();
    let peers: Vec<String> = cluster.fleet.nodes.iter().map(Process::peer_address).collect();
    let mut admin = api::admin(&cluster.node(0).client_address());
    let init = |peers: &[String]| InitRequest { peer_addresses: peers.to_vec() };

    let refused = api::refusal(admin.init(init(&peers[..2])).await);
    assert_eq!(refused.0, Code::InvalidArgument);
    let refused =
        api::refusal(admin.init(init(&[peers[0].clone(), peers[1].clone(), peers[3].clone()])).await);
    assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"));
    // A node has three ports, and two of them are the wrong ones here.
    let endpoint = cluster.node(0).client_address();
    let http = cluster.node(0).config().http_listen.unwrap().to_string();
    for (address, way_out) in
        [(&endpoint, "use its peer address"), (&http, "use the address for other nodes (peer_listen)")]
    {
        let (code, _, err) = run(["cluster", "init", "-e", &endpoint, address]);
        assert!(code != 0 && err.contains(way_out), "{err}");
    }
    let formed = admin.init(init(&peers[..3])).await.unwrap().into_inner();
    assert_eq!(formed.members.len(), 3);
    cluster.ready(0).await;
    assert_eq!(admin.init(init(&peers[..3])).await.unwrap().into_inner(), formed);
    let refused = api::refusal(admin.init(init(&peers[..1])).await);
    assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"));
    cluster.assert_no_errors();
}

/// Restarts the first node with another peer port, and waits until the membership has the new address.
async fn move_first_node(cluster: &mut Cluster) {
    cluster.node(0).kill().unwrap();
    let config = cluster.node(0).config().clone();
    let moved = NodeConfig { peer_listen: (config.peer_listen.ip(), 0).into(), ..config };
    std::fs::write(cluster.node(0).config_file(), moved.to_toml().unwrap()).unwrap();
    cluster.restart(0).await;
    eventually("the new address to be committed", TIMEOUT, async || {
        let mut logs = cluster.fleet.nodes.iter().map(|node| node.log_tail(1000));
        logs.any(|log| log.contains("as the address of")).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_learners_follow_a_leader_that_has_moved() {
    let mut cluster = Cluster::start_with(1, 1, super::snapshot::no_log).await;
    cluster.only(0).trigger_snapshot().await.unwrap();
    eventually("the log's beginning to be purged", TIMEOUT, async || {
        (cluster.status(0).await.purged_index > 0).then_some(())
    })
    .await;
    move_first_node(&mut cluster).await;
    cluster.ready(1).await;

    // The snapshot lists the leader at its former address.
    let new = cluster.add("central-2", Role::Central).await;
    assert!(cluster.metric(new, "snapshots_installed_total") >= 1.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_membership_voter_that_was_down_follows_a_leader_that_has_moved() {
    let mut cluster = Cluster::start(3, 0).await;
    let node_id = id(&cluster, 0).await;
    cluster.node(2).kill().unwrap();
    move_first_node(&mut cluster).await;
    eventually("the moved node to lead", TIMEOUT, async || {
        let _ = cluster.only(0).transfer_leadership(node_id).await;
        (cluster.leader().await == 0).then_some(())
    })
    .await;
    cluster.restart(2).await;
}
