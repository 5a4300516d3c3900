//! Corrupts a voter's Raft log or one of its RocksDB table files while the voter is stopped. The voter must then do one of two
//! things: start with all acknowledged entries and be able to lead, or report the corruption and refuse to start. The other nodes
//! must keep serving, and the fix that the error message suggests must work.

use std::path::Path;

use dancu::cli::lab::bootstrap;
use dancu::proto::cluster::{PromoteRequest, RemoveNodeRequest};
use dancu_harness::damage::{cut, delete, flip, flip_table, tear, unmark};
use dancu_harness::{Cluster, TIMEOUT, api, eventually};

/// A kind of corruption in a data directory, and whether the node may start afterwards.
struct Damage {
    what: &'static str,
    inflict: fn(&Path),
    starts: bool,
}

/// The kinds of corruption: at the end of the log, in the middle, a whole file, and the durability watermark.
const TABLE: [Damage; 5] = [
    Damage { what: "a torn write behind the last", inflict: tear, starts: true },
    Damage { what: "the second half is cut off", inflict: cut, starts: false },
    Damage { what: "a bit is flipped in the middle", inflict: flip, starts: false },
    Damage { what: "the write-ahead log is gone", inflict: delete, starts: false },
    Damage { what: "the mark is gone", inflict: unmark, starts: false },
];

/// The damaged node starts, and becomes the leader.
async fn leads(cluster: &mut Cluster, victim: usize) {
    cluster.restart(victim).await;
    let id = cluster.status(victim).await.member.unwrap().node_id;
    eventually("the damaged node to lead", TIMEOUT, async || {
        let leader = cluster.leader().await;
        // The node may have to catch up first.
        let _ = cluster.only(leader).transfer_leadership(id).await;
        (leader == victim).then_some(())
    })
    .await;
}

/// The damaged node refuses to start, reports why in a single message, and is replaced by following the remedy in that message.
async fn is_replaced(cluster: &mut Cluster, victim: usize, old_id: u64, what: &str) {
    cluster.node(victim).start().unwrap();
    let node = cluster.node(victim);
    let status = eventually("the damaged node to end", TIMEOUT, async || node.ended().unwrap()).await;
    let said = node.log_tail(1);
    println!("{what}: {status}: {said}");
    assert!(!status.success() && status.code().is_some(), "{what}: {status}");
    assert!(said.starts_with("dancu: ") && said.contains("add it"), "{what}: it says {said:?}");
    assert!(!node.log_tail(200).contains("panicked"), "{what}");

    node.kill().unwrap();
    node.wipe().unwrap();
    let leader = cluster.leader().await;
    let mut admin = api::admin(&cluster.fleet.nodes[leader].client_address());
    admin
        .remove_node(RemoveNodeRequest { node_id: old_id, force: true, ..Default::default() })
        .await
        .unwrap();
    cluster.node(victim).start().unwrap();
    cluster.node(victim).wait_serving(TIMEOUT).unwrap();
    let peer = cluster.node(victim).peer_address();
    bootstrap::add(&cluster.only(leader), &peer, TIMEOUT).await.unwrap();
    cluster.ready(victim).await;
    let node_id = cluster.status(victim).await.member.unwrap().node_id;
    assert_ne!(node_id, old_id, "an id came back");
    eventually("the new node to be promoted", TIMEOUT, async || {
        admin.promote(PromoteRequest { node_id }).await.ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_damage_to_a_log_is_detected_and_contained() {
    let mut cluster = Cluster::start(3, 0).await;
    let load = cluster.load(4);
    for damage in &TABLE {
        assert!(load.advance(100, TIMEOUT).await, "writes stopped before: {}", damage.what);
        let leader = cluster.leader().await;
        let victim = (leader + 1) % 3;
        let id = cluster.status(victim).await.member.unwrap().node_id;
        let data = cluster.node(victim).config().data_dir.clone();
        cluster.node(victim).kill().unwrap();
        (damage.inflict)(&data);
        assert!(load.advance(40, TIMEOUT).await, "writes stopped beside: {}", damage.what);
        if damage.starts {
            leads(&mut cluster, victim).await;
            println!("{}: it came back and led", damage.what);
        } else {
            is_replaced(&mut cluster, victim, id, damage.what).await;
        }
    }
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_damage_to_a_table_that_nobody_reads_is_found_by_the_scrub() {
    let mut cluster = Cluster::start(3, 0).await;
    let load = cluster.load(4);
    assert!(load.advance(500, TIMEOUT).await);
    let acks = load.stop().await.unwrap();
    for node in [1, 2] {
        cluster.node(node).stop(TIMEOUT).unwrap();
    }
    flip_table(&cluster.node(2).config().data_dir.clone());
    cluster.restart(1).await;
    let node = cluster.node(2);
    node.start().unwrap();
    eventually("the damaged node to end", TIMEOUT, async || node.ended().unwrap()).await;
    let said = node.log_tail(1);
    assert!(said.contains("the table file") && said.contains("add it"), "{said}");
    node.kill().unwrap();
    // Its log and its tables have files of both formats.
    let has_passed = async || (cluster.metric(1, "scrub_completed_seconds") > 0.0).then_some(());
    eventually("the scrub of a sound node", TIMEOUT, has_passed).await;
    cluster.holds_acks(&acks).await;
}
