//! Tests a cluster in which the disk reads of the leader hang.

use std::time::Duration;

use dancu::proto::registry::ReadOptions;
use dancu_harness::people::citizen;
use dancu_harness::slow_reads::SlowReads;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};
use futures::future::join_all;

/// Longer than the stall limit and an election together, and shorter than the default deadline.
const HANG: Duration = Duration::from_secs(4);

/// More reads hang than the node has threads for calls, and for longer than the stall limit.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_slow_reads_at_the_leader_cause_no_election() {
    let folder = tempfile::tempdir().unwrap();
    let disk = SlowReads::new(folder.path());
    let hosts = vec![disk.host(folder.path().join("slow"))];
    // A checkpoint is a write, and a leader does yield if a hung read holds up a write.
    let mut cluster = Cluster::start_on(hosts, 3, 0, |it| it.audit.checkpoint_interval_ms = 3_600_000).await;
    let address = cluster.fleet.nodes[0].client_address();
    let created = api::registry(&address).create_person(api::create("once", citizen(1))).await.unwrap();
    let uid = created.into_inner().written.unwrap().person_uid;
    let read = async || {
        api::registry(&address).read_person(api::read(api::by_uid(uid), ReadOptions::default())).await
    };
    read().await.expect("the node has applied the write");
    // After a clean restart, the record is only on the disk.
    cluster.node(0).stop(TIMEOUT).unwrap();
    cluster.restart(0).await;
    let id = cluster.status(0).await.member.unwrap().node_id;
    eventually("the node to lead", TIMEOUT, async || {
        let _ = cluster.only(1).transfer_leadership(id).await;
        (cluster.leader().await == 0).then_some(())
    })
    .await;
    cluster.ready(0).await;
    let term = cluster.status(0).await.term;

    disk.start(HANG);
    let readers = 2 * std::thread::available_parallelism().unwrap().get().min(32);
    for answer in join_all((0..readers).map(|_| read())).await {
        answer.expect("a slow read is still answered");
    }
    assert!(disk.stop() >= readers as u64, "every read waited for the disk");
    for node in 0..3 {
        assert_eq!(cluster.status(node).await.term, term);
    }
    assert_eq!(cluster.metric(0, "leadership_yields_total"), 0.0);
}
