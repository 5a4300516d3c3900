//! Tests that deleting old versions of records (history compaction) has the same result at every node, whichever node leads.

use std::time::{Duration, Instant};

use dancu::config::NodeConfig;
use dancu::proto::registry::{Consistency, PatchPerson, Person};
use dancu_harness::people::{citizen, residence};
use dancu_harness::{Cluster, TIMEOUT, api, eventually};
use tonic::Code;

/// Sets a short retention. It cannot be below the longest request deadline, which must suffice to form the cluster.
fn short_history(config: &mut NodeConfig) {
    config.limits.default_deadline_ms = 6_000;
    config.limits.max_deadline_ms = 6_000;
    config.history.retention_ms = 6_000;
}

/// Moves a person and returns the revision of the move.
async fn move_to(cluster: &Cluster, via: usize, uid: u64, detail: &str) -> u64 {
    let client = cluster.client(via);
    let patch = PatchPerson {
        key: Some(api::by_uid(uid)),
        person: Some(Person { permanent_residence: Some(residence(detail)), ..Person::default() }),
        update_mask: Some(prost_types::FieldMask { paths: vec!["permanent_residence".to_owned()] }),
        expected_record_revision: 0,
    };
    client.patch(client.context(), patch).await.unwrap().written.unwrap().record_revision
}

/// Waits until no running node has versions older than `revision`.
async fn begins_at(cluster: &Cluster, revision: u64) {
    for (i, node) in cluster.fleet.nodes.iter().enumerate().filter(|(_, node)| node.started()) {
        let what = format!("the history of {} to begin at revision {revision}", node.name());
        eventually(&what, TIMEOUT, async || {
            (cluster.metric(i, "history_first_revision") == revision as f64).then_some(())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_history_is_compacted_equally_under_every_leader() {
    let mut cluster = Cluster::start_with(3, 1, short_history).await;
    let client = cluster.client(0);
    let create = api::create("unused", citizen(1)).create.unwrap();
    let created = client.create(client.context(), create).await.unwrap().written.unwrap();
    let uid = created.person_uid;
    let mut last = 0;
    for n in 0..8 {
        last = move_to(&cluster, n % 4, uid, &format!("move {n}")).await;
    }
    begins_at(&cluster, last).await;

    let leader = cluster.leader().await;
    cluster.node(leader).kill().unwrap();
    let other = (leader + 1) % 3;
    last = move_to(&cluster, other, uid, "move under another leader").await;
    begins_at(&cluster, last).await;
    cluster.restart(leader).await;
    begins_at(&cluster, last).await;

    let limit = Duration::from_secs(2);
    for node in &cluster.fleet.nodes {
        let options = api::at(Consistency::AsOf, created.record_revision);
        let request = api::within(limit, api::read(api::by_uid(uid), options));
        let refused = api::registry(&node.client_address()).read_person(request).await;
        let status = refused.as_ref().expect_err("this version was compacted");
        assert_eq!(api::refusal_number(status, "first_revision"), Some(last), "{}", node.name());
        let (code, reason, _) = api::refusal(refused);
        assert_eq!((code, reason.as_str()), (Code::OutOfRange, "REVISION_COMPACTED"), "{}", node.name());
        let options = api::at(Consistency::AsOf, last);
        let request = api::within(limit, api::read(api::by_uid(uid), options));
        let answer = api::registry(&node.client_address()).read_person(request).await.unwrap().into_inner();
        let home = answer.person.unwrap().permanent_residence.unwrap();
        assert_eq!(home.detail, "move under another leader", "{}", node.name());
    }
    let home = residence("move under another leader");
    let moved = Person { permanent_residence: Some(home), ..citizen(1) };
    cluster.holds_exactly(&[(api::by_uid(uid), moved)]).await;
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_history_survives_a_leader_with_a_shorter_retention() {
    const LONGER_MS: u64 = 15_000;
    let mut cluster = Cluster::start_with(3, 0, short_history).await;
    let leader = cluster.leader().await;
    for follower in [(leader + 1) % 3, (leader + 2) % 3] {
        let node = cluster.node(follower);
        node.stop(TIMEOUT).unwrap();
        let mut config = node.config().clone();
        config.history.retention_ms = LONGER_MS;
        std::fs::write(node.config_file(), config.to_toml().unwrap()).unwrap();
        cluster.restart(follower).await;
    }

    let client = cluster.client(0);
    let create = api::create("unused", citizen(1)).create.unwrap();
    let uid = client.create(client.context(), create).await.unwrap().written.unwrap().person_uid;
    let before_the_move = Instant::now();
    let moved = move_to(&cluster, 0, uid, "a move").await;
    begins_at(&cluster, moved).await;
    // The log's timestamps are rounded to milliseconds.
    let kept = before_the_move.elapsed() + Duration::from_millis(10);
    assert!(kept >= Duration::from_millis(LONGER_MS), "the first version was deleted after {kept:?}");
}
