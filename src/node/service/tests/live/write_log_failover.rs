//! Tests that every acknowledged write has exactly one audit record, on every central node, while leaders stop, requests are
//! retried and nodes catch up from snapshots. The injected bug `no-request-table` makes the test fail.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use dancu_domain::level::VERSION_4;
use dancu_proto::WRITE_LOG;
use dancu_proto::store::Command;
use dancu_proto::store::command::Op;
use dancu_testkit::events::Events;
use dancu_testkit::seeds::seed;
use futures::StreamExt;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use super::*;
use dancu_store::audit::record;

const ROUNDS: usize = 3;
const WRITES_PER_ROUND: usize = 60;

/// The person whom each applied request was about, by request id.
type Acknowledged = BTreeMap<String, u64>;

fn within(time: Duration) -> tokio::time::Instant {
    tokio::time::Instant::now() + time
}

/// Sends a command to one node after another until it is answered, and then once more, as if that reply had been lost.
/// Skips the node with the index `down`.
async fn send(nodes: &[Arc<Node>], down: &AtomicUsize, command: &Command, first: usize) -> Option<u64> {
    let (deadline, mut replies) = (Instant::now() + TIMEOUT, Vec::new());
    for (index, node) in nodes.iter().enumerate().cycle().skip(first) {
        if index == down.load(Ordering::Relaxed) {
            continue;
        }
        replies.extend(node.write(command.clone(), within(Duration::from_secs(1))).await);
        if replies.len() == 2 {
            break;
        }
        assert!(Instant::now() < deadline, "the cluster accepts no writes");
    }
    match &replies[0].outcomes()[0].outcome {
        Some(write_outcome::Outcome::Written(written)) => Some(written.person_uid),
        _ => None,
    }
}

/// Sends concurrent writes, and stops the leader after some of them. Returns the applied ones and the stopped node.
async fn round(
    nodes: &[Arc<Node>],
    commands: Vec<(Command, usize)>,
    stop_after: usize,
) -> (Acknowledged, usize) {
    let (done, down) = (&AtomicUsize::new(0), &AtomicUsize::new(usize::MAX));
    let writing = stream::iter(commands).map(|(command, first)| async move {
        let uid = send(nodes, down, &command, first).await;
        done.fetch_add(1, Ordering::Relaxed);
        uid.map(|uid| (command.context.unwrap().request_id, uid))
    });
    let writing = writing.buffered(4).collect::<Vec<_>>();
    let stopping = async {
        let leader = || nodes.iter().position(|node| node.replica().unwrap().leads());
        eventually(|| async { done.load(Ordering::Relaxed) >= stop_after && leader().is_some() }).await;
        let stopped = leader().unwrap_or_default();
        nodes[stopped].stop().await;
        down.store(stopped, Ordering::Relaxed);
        stopped
    };
    let (applied, stopped) = tokio::join!(writing, stopping);
    (applied.into_iter().flatten().collect(), stopped)
}

/// Checks that a node's index leads to exactly the acknowledged writes. Returns the root that the node signs.
async fn check(node: &Node, acknowledged: &Acknowledged) -> bytes::Bytes {
    eventually(|| async {
        // A node that has just started does not know yet that it is a voter.
        let coverage = node.fetch_audit(within(Duration::from_secs(2))).await.unwrap_or_default();
        coverage.iter().any(|of| of.node_id == WRITE_LOG && of.held == of.known && of.asked_at_ms > 0)
    })
    .await;
    let audit = node.audit().unwrap();
    let (log, index) = (audit.segments_of(WRITE_LOG).unwrap().unwrap(), audit.archive().index().unwrap());
    let mut found = Acknowledged::new();
    for place in index.all(None, 10_000).unwrap() {
        let (position, bytes) = log.read(place.position, 0).unwrap().remove(0);
        let record = record::decode(&bytes, place.node_id, position).unwrap();
        let (request_id, uid) = (record.context.unwrap().request_id, record.persons[0].uid);
        assert!(index.of_persons(&[uid], None, 10_000).unwrap().contains(&place));
        assert_eq!(found.insert(request_id.clone(), uid), None, "{request_id} has two records");
    }
    assert_eq!(&found, acknowledged);
    let signed = node.audit_checkpoint(WRITE_LOG, within(TIMEOUT)).await.unwrap().unwrap();
    assert_eq!(signed.size, acknowledged.len() as u64);
    signed.root
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "slow"]
async fn every_acknowledged_write_has_exactly_one_record_after_failovers() {
    let seed = seed();
    let (mut random, mut events) = (ChaCha8Rng::seed_from_u64(seed), Events::new(seed).enumerate());
    let mut cluster = Cluster::formed(3, |config| {
        (config.raft.keep_entries, config.raft.catch_up_mb, config.raft.check_every_entries) = (0, 0, 2);
    })
    .await;
    eventually(|| async {
        cluster.nodes.iter().all(|node| node.replica().is_ok_and(|it| it.state.level() >= VERSION_4))
    })
    .await;

    let (mut acknowledged, mut installed) = (Acknowledged::new(), 0);
    for _ in 0..ROUNDS {
        let commands = events.by_ref().take(WRITES_PER_ROUND).map(|(number, event)| {
            let context =
                RequestContext { confirmed: Events::confirmed(), ..context(&format!("w-{number}")) };
            let command =
                Command { context: Some(context), op: Some(Op::Write(event.write)), ..Command::default() };
            (command, random.random_range(0..3))
        });
        let commands = commands.collect();
        let (applied, stopped) =
            round(&cluster.nodes, commands, random.random_range(1..WRITES_PER_ROUND / 3)).await;
        acknowledged.extend(applied);
        // The others purge the entries that the stopped node has missed.
        for node in (0..3).filter(|node| *node != stopped).map(|node| &cluster.nodes[node]) {
            let index = node.trigger_snapshot(within(TIMEOUT)).await.unwrap();
            let purged = || node.replica().unwrap().log.purged().is_some_and(|id| id.index + 1 >= index);
            eventually(|| async { purged() }).await;
        }
        cluster.start_again(stopped).await;
        let mut roots = BTreeSet::new();
        for node in &cluster.nodes {
            roots.insert(check(node, &acknowledged).await);
        }
        assert_eq!(roots.len(), 1, "all central nodes sign the same log");
        installed += cluster.nodes[stopped].metrics().snapshots_installed_total.get();
    }
    assert!(
        installed > 0 && acknowledged.len() > WRITES_PER_ROUND,
        "{installed} snapshots, {acknowledged:?}"
    );
    cluster.stop().await;
}
