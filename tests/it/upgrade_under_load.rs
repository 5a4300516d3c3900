//! Tests a rolling upgrade under load. By default, there is only one build, and the test restarts the nodes one at a time.
//!
//! When `scripts/compatibility/upgrade` runs the test, it supplies an old and a new build. The test then upgrades each node in turn, makes it
//! the leader if it is a voter, downgrades it, and upgrades it again. Finally, the cluster raises its cluster version, which
//! determines the kinds of entries that the Raft log may contain. From then on, the old build must refuse to start.
//!
//! The nodes have master keys, unless `DANCU_UNENCRYPTED` is set. If the old build does not encrypt files, there is no downgrade:
//! each upgraded node must encrypt all its files under load, and the old build must then refuse them.
//!
//! Three kinds of client run throughout:
//!
//! * The clients of `tests/testkit/workload`. Both linearizability checkers must accept the history of their calls.
//! * Simulated production clients that can fail over to any node. None of their calls may fail.
//! * A client that records marriages. The two builds may have different rules about which marriages to accept.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use dancu::client::Client;
use dancu::domain::level::CHANGES;
use dancu::proto::cluster::LevelStatus;
use dancu::proto::registry::event::Event as Life;
use dancu::proto::registry::{CreatePerson, ErrorReason, Event, Marriage, PartialDate, RelatedPerson};
use dancu_harness::people::citizen;
use dancu_harness::service::Services;
use dancu_harness::{Cluster, Place, TIMEOUT, api, eventually};
use dancu_testkit::check::history::Call;
use dancu_testkit::seeds::seed;
use dancu_testkit::workload::{Workload, WorkloadResult};
use tokio_util::sync::CancellationToken;

use crate::cluster::judged::{CALLS, judge_all};
use crate::cluster::sealed::{assert_reveals_nothing, is_encrypted};

/// The number of central nodes, and the total number of nodes.
const CENTRAL: usize = 3;
const NODES: usize = 5;

/// Services that call continuously.
const SERVICES: u32 = 4;

/// Log entries that must be applied after each step.
const ENTRIES: f64 = 50.0;

/// The binary given by an environment variable, or this build if the variable is unset.
fn program(variable: &str) -> PathBuf {
    std::env::var_os(variable).map_or_else(|| Place::default().program, PathBuf::from)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn upgrade_under_load_fails_no_call() {
    let seed = seed();
    let (old, new) = (program("DANCU_OLD_PROGRAM"), program("DANCU_NEW_PROGRAM"));
    let encrypted = std::env::var_os("DANCU_UNENCRYPTED").is_none();
    let place = Place { program: old.clone(), encrypted, ..Place::default() };
    let mut cluster = Cluster::start_at(place, CENTRAL, NODES - CENTRAL, |_| {}).await;
    let migrates = encrypted && cluster.status(0).await.encryption.is_none();
    let is_final = cluster.status(0).await.levels.is_some();
    let workload = Workload::start(&cluster.fleet.client_addresses(), &dancu_harness::shown(), 1, seed);
    let tally = workload.tally();
    let services = Services::start(&cluster, SERVICES);
    let stop = CancellationToken::new();
    let marriages = tokio::spawn(marriages(cluster.client(0), stop.clone()));
    for node in 0..NODES {
        replace(&mut cluster, node, &new).await;
        if old == new {
            continue;
        }
        if node < CENTRAL {
            lead(&cluster, node).await;
        }
        if migrates {
            is_encrypted(&cluster, node).await;
            refuses(&mut cluster, node, &old).await;
        } else {
            replace(&mut cluster, node, &old).await;
        }
        replace(&mut cluster, node, &new).await;
    }
    let before = levels(&cluster, 0).await;
    if before.level < before.highest {
        rise(&mut cluster, before, &old, &new).await;
    }
    let calls = services.stop().await.expect("no call of the client library fails");
    println!("{} calls of services, none failed, the longest took {:.1?}", calls.answered, calls.longest);
    assert!(calls.answered > 200, "{calls:?} are too few to tell");
    stop.cancel();
    let (married, refused) = marriages.await.unwrap();
    println!("of the women of 19 years {married} married and {refused} were refused");
    assert!(married > 0, "this build permits it");
    assert!(refused == 0 || old != new, "one build has one rule");
    let differ = std::env::var_os("DANCU_OTHER_RULES").is_some();
    assert!(refused > 0 || !differ, "the old build refuses it");
    let answered = || tally.reads.load(Relaxed) + tally.writes.load(Relaxed);
    eventually("answered calls", TIMEOUT, async || (answered() >= CALLS).then_some(())).await;
    let mut told = workload.stop(true).await;
    if !is_final {
        forget_instants(&mut told);
    }
    judge_all(&told, &tally, seed);
    alike(&cluster).await;
    cluster.assert_no_errors();
    if encrypted {
        disks_reveal_nothing(&mut cluster).await;
    }
}

/// Kills every node once it reports that it is encrypted, and searches its data directory.
async fn disks_reveal_nothing(cluster: &mut Cluster) {
    for node in 0..NODES {
        is_encrypted(cluster, node).await;
    }
    let bride = citizen((SERVICES + 1) * 100_000).personal_id;
    for node in 0..NODES {
        cluster.node(node).kill().unwrap();
        assert_reveals_nothing(&cluster.node(node).config().data_dir, &["Lê Văn Nam", &bride]);
    }
    println!("without their master keys, the disks reveal nothing");
}

/// Records marriages of 19-year-old women, one after another. Returns how many succeeded, and how many were rejected by a build
/// with a different rule.
async fn marriages(client: Client, stop: CancellationToken) -> (u32, u32) {
    let (mut married, mut refused) = (0, 0);
    // Lower numbers belong to the people of the services.
    for n in ((SERVICES + 1) * 100_000..).take_while(|_| !stop.is_cancelled()) {
        let bride = citizen(n);
        let marriage = Marriage {
            one: Some(api::by_id(&bride.personal_id)),
            unregistered: Some(RelatedPerson { name: "Lê Văn Nam".to_owned(), ..RelatedPerson::default() }),
            on: bride.birth_date.map(|born| PartialDate { year: born.year + 19, month: 12, ..born }),
            ..Marriage::default()
        };
        let create = CreatePerson { person: Some(bride), accept_existing: false };
        client.create(client.context(), create).await.unwrap();
        let event = Event { event: Some(Life::Marriage(marriage)), ..Event::default() };
        match client.commit_event(client.context(), event).await {
            Ok(_) => married += 1,
            Err(error) if error.reason() == ErrorReason::EventConflict => refused += 1,
            Err(error) => panic!("a marriage failed: {error}"),
        }
    }
    (married, refused)
}

/// Drops point-in-time reads from the history, because the first release serves them before that time has passed for the whole
/// cluster.
fn forget_instants(told: &mut WorkloadResult) {
    let found = told.judged.wrong.len();
    told.judged.wrong.retain(|wrong| !wrong.what.starts_with("as-of"));
    // Such a record was closed like the others, and its history is complete, so it is checked again without these reads.
    told.judged.cut += found - told.judged.wrong.len();
    for operations in &mut told.history {
        operations.retain(|operation| !matches!(operation.call, Call::AsOf { .. }));
    }
}

/// The cluster version rises, after which no node can run the old build.
async fn rise(cluster: &mut Cluster, before: LevelStatus, old: &Path, new: &Path) {
    let level = cluster.client(0).raise_level().await.unwrap();
    assert_eq!(level, before.highest);
    for node in 0..NODES {
        let reached = async || (levels(cluster, node).await.level == level).then_some(());
        eventually("the new level at every node", TIMEOUT, reached).await;
    }
    println!("the level rose from {} to {level}", before.level);
    goes_on(cluster, 0).await;
    if level >= CHANGES {
        refuses(cluster, NODES - 1, old).await;
        replace(cluster, NODES - 1, new).await;
    }
}

/// Restarts a node with another build, as an operator would, and waits until it serves and writes continue.
async fn replace(cluster: &mut Cluster, node: usize, program: &Path) {
    let begun = Instant::now();
    let process = cluster.node(node);
    if process.started() {
        let status = process.stop(TIMEOUT).unwrap();
        assert!(status.success(), "{} ended with {status}", process.name());
    }
    process.run_next(program);
    cluster.restart(node).await;
    goes_on(cluster, node).await;
    let name = cluster.node(node).name().to_owned();
    println!("{name} runs {} after {:.1?}", program.display(), begun.elapsed());
}

/// Waits until the node has applied further writes.
async fn goes_on(cluster: &Cluster, node: usize) {
    let before = cluster.metric(node, "applied_index");
    eventually("writes to go on", TIMEOUT, async || {
        (cluster.metric(node, "applied_index") > before + ENTRIES).then_some(())
    })
    .await;
}

/// Makes a node the leader, so that it leads members that run both builds.
async fn lead(cluster: &Cluster, node: usize) {
    let id = cluster.status(node).await.member.unwrap_or_default().node_id;
    eventually("a leader of the new build", TIMEOUT, async || {
        cluster.client(node).transfer_leadership(id).await.ok().filter(|leader| *leader == id)
    })
    .await;
    goes_on(cluster, node).await;
}

async fn levels(cluster: &Cluster, node: usize) -> LevelStatus {
    cluster.status(node).await.levels.expect("the new build reports its level")
}

/// The old build must no longer start on a node's data directory.
async fn refuses(cluster: &mut Cluster, node: usize, old: &Path) {
    let process = cluster.node(node);
    process.stop(TIMEOUT).unwrap();
    process.run_next(old);
    process.start().unwrap();
    let ended = eventually("the old build to end or to serve", TIMEOUT, async || {
        let ended = process.ended().unwrap();
        (ended.is_some() || process.wait_serving(Duration::ZERO).is_ok()).then_some(ended)
    })
    .await;
    assert!(
        ended.is_some_and(|status| !status.success()),
        "the old build started on a folder of the new build"
    );
    println!("the old build refuses the folder: {}", process.log_tail(1));
    // The process has already exited; this only updates the handle.
    process.kill().unwrap();
}

/// Checks that all nodes end up with the same state.
async fn alike(cluster: &Cluster) {
    eventually("all nodes to hold the same", TIMEOUT, async || {
        let mut found = Vec::new();
        for node in 0..NODES {
            let digest = cluster.only(node).digest(0).await.unwrap();
            found.push((digest.revision, digest.sha256, cluster.status(node).await.chain_hash));
        }
        found.iter().all(|one| *one == found[0]).then_some(())
    })
    .await;
}
