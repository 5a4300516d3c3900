//! Tests that the log is purged after a snapshot, and that a node that joins later receives the snapshot while writes continue.
//! The snapshot must be complete, including the stored responses that make retried writes idempotent.

use std::time::Duration;

use dancu::cli::lab::fleet::load::Ack;
use dancu::config::{NodeConfig, Role};
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};

/// Configures frequent snapshots, with almost no log retained before them.
pub fn short_log(config: &mut NodeConfig) {
    config.raft.snapshot_every_entries = 50;
    config.raft.keep_entries = 10;
    config.raft.catch_up_mb = 0;
}

/// Like [`short_log`], but a node can catch up during writes: it needs the entries that are written while it receives a snapshot.
fn small_budget(config: &mut NodeConfig) {
    short_log(config);
    config.raft.catch_up_mb = 1;
}

/// Retains only one entry before a snapshot.
pub fn no_log(config: &mut NodeConfig) {
    config.raft.keep_entries = 1;
    config.raft.catch_up_mb = 0;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_snapshot_adds_a_node_during_writes() {
    let mut cluster = Cluster::start_with(3, 0, small_budget).await;
    let request = || api::create("before-the-snapshot", citizen(1));
    let first = api::registry(&cluster.node(0).client_address()).create_person(request()).await.unwrap();

    let load = cluster.load(2);
    eventually("the log's beginning to be purged", TIMEOUT, async || {
        let leader = cluster.leader().await;
        (cluster.status(leader).await.purged_index > 10).then_some(())
    })
    .await;

    let learner = cluster.add("province-1", Role::Provincial).await;
    let joiner = cluster.add("central-4", Role::Central).await;
    for i in [learner, joiner] {
        let installed = cluster.metric(i, "snapshots_installed_total");
        let bytes = cluster.metric(i, "snapshot_received_bytes_total");
        let name = cluster.node(i).name();
        println!("{name}: {installed} snapshots installed, {bytes} bytes received");
        assert!(installed >= 1.0, "{name} should have needed a snapshot");
        assert!(bytes > 0.0);
    }
    assert!(load.advance(100, TIMEOUT).await, "writes stopped");

    // The new leader got its request table from a snapshot, and must still know the reply to the first write.
    let id = cluster.status(joiner).await.member.unwrap().node_id;
    eventually("the new node to be promoted", TIMEOUT, async || cluster.only(0).promote(id).await.ok()).await;
    eventually("the new node to lead", TIMEOUT, async || {
        let _ = cluster.only(0).transfer_leadership(id).await;
        (cluster.leader().await == joiner).then_some(())
    })
    .await;
    let mut registry = api::registry(&cluster.node(joiner).client_address());
    let again = registry.create_person(api::within(Duration::from_secs(5), request())).await.unwrap();
    assert_eq!(again.into_inner().written, first.into_inner().written);

    let acks = load.stop().await.unwrap();
    let mut expected: Vec<_> = acks.iter().map(Ack::expected).collect();
    expected.push((api::by_id(&citizen(1).personal_id), citizen(1)));
    cluster.holds_exactly(&expected).await;
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_snapshot_restores_a_node_after_a_long_absence() {
    let mut cluster = Cluster::start_with(3, 1, small_budget).await;
    let away = cluster.named("province-1");
    cluster.node(away).kill().unwrap();
    let behind = cluster.leader().await;
    let applied = cluster.status(behind).await.applied_index;
    let load = cluster.load(2);
    eventually("the log to be purged beyond what the absent node has", TIMEOUT, async || {
        let leader = cluster.leader().await;
        (cluster.status(leader).await.purged_index > applied).then_some(())
    })
    .await;
    cluster.restart(away).await;
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
    assert!(cluster.metric(away, "snapshots_installed_total") >= 1.0, "it should have needed a snapshot");

    // The node restarts from its own snapshot and log after a crash.
    cluster.node(away).kill().unwrap();
    cluster.restart(away).await;
    cluster.holds_acks(&acks).await;
    cluster.assert_no_errors();
}

/// An import has few entries with hundreds of people each, so the size of the log in bytes must also trigger snapshots.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn cluster_snapshot_is_also_triggered_by_log_size() {
    let small_log = |config: &mut NodeConfig| {
        config.raft.snapshot_every_mb = 1;
        config.raft.catch_up_mb = 1;
    };
    let mut cluster = Cluster::start_with(1, 0, small_log).await;
    let client = cluster.only(0);
    let mut context = client.context();
    context.request_id = "large-entries".to_owned();
    let mut import = client.import(context);
    let people: Vec<_> = (0..20_000).map(citizen).collect();
    for chunk in people.chunks(500) {
        import.send(chunk.to_vec()).await.unwrap();
    }
    import.finish().await.unwrap();
    eventually("the log's beginning to be purged", TIMEOUT, async || {
        (cluster.status(0).await.purged_index > 0).then_some(())
    })
    .await;
    let learner = cluster.add("province-1", Role::Provincial).await;
    assert!(cluster.metric(learner, "snapshots_installed_total") >= 1.0, "it should have needed a snapshot");
    let expected: Vec<_> = people.into_iter().map(|it| (api::by_id(&it.personal_id), it)).collect();
    cluster.holds_exactly(&expected).await;
    cluster.assert_no_errors();
}
