//! A short linearizability test. Eight clients read and write a few records through all nodes while leaders are killed or paused.
//! Both checkers in `tests/testkit/check` must accept the history of the calls. `scripts/faults/chaos` is the long version of this test.

use std::sync::atomic::Ordering::Relaxed;

use dancu_harness::{Cluster, TIMEOUT, eventually};
use dancu_testkit::check::judge;
use dancu_testkit::seeds::seed;
use dancu_testkit::workload::{Tally, Workload, WorkloadResult};

/// The number of calls to complete, which is enough for the first records to be closed and checked before the end.
pub const CALLS: u64 = 4800;
/// The number of leader failures.
const FAULTS: u64 = 4;

/// Kills or pauses the leader until there is another one, and then restores it.
async fn lose_leader(cluster: &mut Cluster, kill: bool) {
    let leader = cluster.leader().await;
    if kill {
        cluster.node(leader).kill().unwrap();
    } else {
        cluster.node(leader).pause().unwrap();
    }
    let another = async || (cluster.leader().await != leader).then_some(());
    eventually("another leader", TIMEOUT, another).await;
    if kill {
        cluster.restart(leader).await;
    } else {
        cluster.node(leader).resume().unwrap();
    }
}

/// Fails unless both checkers accept the history and the history is long enough to be conclusive.
pub fn judge_all(told: &WorkloadResult, tally: &Tally, seed: u64) {
    assert!(told.strange.is_empty(), "seed {seed}: {}", told.strange[0]);
    if let Some(wrong) = told.judged.wrong.first() {
        panic!("seed {seed}: {}", wrong.what);
    }
    let mut given_up = told.judged.given_up;
    for operations in &told.history {
        let found = judge(operations);
        assert!(found.broken.is_none(), "seed {seed}: {}", found.broken.unwrap());
        // The search was abandoned because too many concurrent calls had an unknown outcome. The other checker covered them all.
        given_up += usize::from(found.gave_up);
    }
    let (writes, unknown) = (tally.writes.load(Relaxed), tally.unknown.load(Relaxed));
    let calls = writes + unknown + tally.reads.load(Relaxed);
    println!(
        "{calls} calls on {} records ({writes} writes, {unknown} without an answer): judged sound",
        told.history.len()
    );
    assert!(told.judged.cut > 0, "no record was closed before the end");
    assert!(given_up < told.history.len() / 2, "the searches of {given_up} records were given up");
    assert!(writes > calls / 10 && unknown < calls / 10, "the run was inconclusive");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_judged_histories_are_linearizable_while_leaders_fail() {
    let seed = seed();
    let mut cluster = Cluster::start(3, 1).await;
    let workload =
        Workload::start(&cluster.fleet.client_addresses(), &dancu_harness::shown(), 1, seed).with_streams();
    let tally = workload.tally();
    let answered = || tally.reads.load(Relaxed) + tally.writes.load(Relaxed);
    let reached = async |wanted| {
        eventually("answered calls", TIMEOUT, async || (answered() >= wanted).then_some(())).await;
    };
    for round in 1..=FAULTS {
        reached(CALLS * round / (FAULTS + 2)).await;
        lose_leader(&mut cluster, round % 2 == 0).await;
    }
    reached(CALLS).await;
    judge_all(&workload.stop(true).await, &tally, seed);
    cluster.assert_no_errors();
}
