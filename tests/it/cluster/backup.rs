//! Tests backup and restore. After a cluster has lost all its disks, the backup and the private key that decrypts the backup must
//! be enough to restore the cluster. A node that cannot write its backup must report the problem.

use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::load::Ack;
use dancu::cli::lab::fleet::master_key;
use dancu::config::{BackupConfig, NodeConfig, Role};
use dancu_harness::{Cluster, TIMEOUT, command, eventually};
use dancu_testkit::check::judge;
use dancu_testkit::check::restored::{divide, until};
use dancu_testkit::seeds::seed;
use dancu_testkit::workload::{Tally, Workload};
use jiff::Timestamp;
use serde_json::Value;

use crate::data_format::unpacked;

/// Above every revision of the first cluster, and below every new revision of a restored one.
const SKIPPED: u64 = 1_000_000_000_000;

fn run(words: &[&str]) -> Value {
    command::json(command::dancu(words).arg("--json"), 0)
}

/// The status of the first cluster's backup in a location.
fn status(place: &str) -> Option<Value> {
    let (_, text, _) = command::run(["backup", "status", place, "--json"]);
    let all: Value = serde_json::from_str(&text).ok()?;
    all.get(0).cloned()
}

/// The last revision that can be restored.
pub fn newest(place: &str) -> Option<u64> {
    status(place)?["restorable"].as_array()?.last()?["to"]["revision"].as_u64()
}

/// The backup location: a directory, or an object store set in the environment, as by `scripts/trials/try-backup`.
fn place(folder: &Path) -> String {
    if let Ok(store) = std::env::var("DANCU_TEST_STORE") {
        // s3s-fs rejects object names longer than 161 characters.
        let name = folder.file_name().unwrap().to_str().unwrap();
        return format!("{store}/{}", name.trim_start_matches(".tmp"));
    }
    let to = folder.join("backup");
    std::fs::create_dir(&to).unwrap();
    text(&to).to_owned()
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Writes a new backup key to a file, and starts nodes that back up to a location with that key.
pub async fn backed_up(nodes: usize, to: &str, key: &str) -> Cluster {
    let public = run(&["backup", "key", key])["public_key"].as_str().unwrap().to_owned();
    Cluster::start_with(nodes, 0, |settings| {
        let (to, key) = (Some(to.to_owned()), Some(public));
        settings.backup = BackupConfig { to, key, log_every_ms: 1000, ..BackupConfig::default() };
    })
    .await
}

/// Waits until the backup reports no problem.
async fn is_well(to: &str) {
    eventually("a backup without complaints", TIMEOUT, async || {
        let (code, ..) = command::run(["backup", "status", to]);
        (code == 0).then_some(())
    })
    .await;
}

/// Waits until a node reports this backup problem, or no problem if `of` is empty.
async fn complains(cluster: &Cluster, node: usize, of: &str) {
    eventually(&format!("the complaint {of:?}"), TIMEOUT, async || {
        let nodes = cluster.only(node).status(true).await.ok()?.nodes;
        let problem = &nodes.first()?.backup.as_ref()?.problem;
        (problem.contains(of) && problem.is_empty() == of.is_empty()).then_some(())
    })
    .await;
}

/// Destroys the disks of all nodes, and their encryption keys.
pub fn burn(cluster: &mut Cluster) {
    for i in 0..3 {
        cluster.node(i).kill().unwrap();
    }
    for i in 0..3 {
        cluster.node(i).wipe().unwrap();
        let key = cluster.node(i).config().encryption.key_file.clone().unwrap();
        std::fs::remove_file(&key).unwrap();
        master_key(&key).unwrap();
    }
}

/// Restores the newest state into the first node, starts it, and confirms the recovery. Returns the command's output.
pub async fn restore(cluster: &mut Cluster, to: &str, key: &str) -> Value {
    let config = cluster.node(0).config_file().to_owned();
    let restored = run(&["restore", to, "--key", key, "--config", text(&config)]);
    cluster.restart(0).await;
    assert!(cluster.only(0).confirm_recovery().await.unwrap(), "agencies wait for an operator");
    restored
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_restores_a_cluster_after_the_loss_of_all_disks() {
    let folder = tempfile::tempdir().unwrap();
    let (to, key) = (place(folder.path()), folder.path().join("backup.key"));
    let mut cluster = backed_up(3, &to, text(&key)).await;
    let (code, _, error) = command::run(["backup", "key", text(&key)]);
    assert_eq!(code, 2, "a key is not overwritten: {error}");
    let load = cluster.load(4);
    assert!(load.advance(100, TIMEOUT).await);
    let acks = load.stop().await.unwrap();
    let held = cluster.holds_acks(&acks).await;
    eventually("the backup to hold all", TIMEOUT, async || {
        newest(&to).filter(|revision| *revision >= held.revision)
    })
    .await;

    // Three nodes write to one location, and the voters confirm each node's backup.
    is_well(&to).await;
    for node in 0..3 {
        complains(&cluster, node, "").await;
    }

    let address = cluster.fleet.nodes[1].client_address();
    let scratch = text(folder.path());
    let drilled = run(&["backup", "drill", &to, "--key", text(&key), "-e", &address, "--scratch", scratch]);
    assert_eq!(drilled["passed"], true, "{drilled}");
    assert_eq!(status(&to).unwrap()["last_drill"], drilled);

    // Everything is lost in the middle of writes.
    let load = cluster.load(4);
    assert!(load.advance(50, TIMEOUT).await);
    burn(&mut cluster);
    let archived = newest(&to).unwrap();
    let restored = restore(&mut cluster, &to, text(&key)).await;
    let last = restored["revision"].as_u64().unwrap();
    assert!(last >= archived.max(held.revision), "{restored}");
    // The writers continue, retrying the writes that never got a response.
    assert!(load.advance(20, TIMEOUT).await);
    let later = load.stop().await.unwrap();
    let lost = |ack: &&Ack| ack.revision > last && ack.revision < SKIPPED;
    println!("{} acknowledged writes were not archived yet", later.iter().filter(lost).count());
    let kept: Vec<Ack> = acks.into_iter().chain(later).filter(|ack| !lost(&ack)).collect();
    cluster.holds_acks(&kept).await;
}

/// Waits for this many more completed calls.
async fn answers(tally: &Tally, more: u64) {
    let answered = || tally.reads.load(Relaxed) + tally.writes.load(Relaxed);
    let goal = answered() + more;
    eventually("answered calls", TIMEOUT, async || (answered() >= goal).then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_restores_a_history_that_is_linearizable_up_to_the_reported_revision() {
    let seed = seed();
    let folder = tempfile::tempdir().unwrap();
    let (to, key) = (place(folder.path()), folder.path().join("backup.key"));
    let mut cluster = backed_up(3, &to, text(&key)).await;
    let workload =
        Workload::start(&cluster.fleet.client_addresses(), &dancu_harness::shown(), 1, seed).with_streams();
    let tally = workload.tally();
    // Which calls in a history survive is known only after the restore.
    workload.keep_whole();
    answers(&tally, 800).await;
    eventually("a backup", TIMEOUT, async || newest(&to)).await;
    answers(&tally, 200).await;
    burn(&mut cluster);
    let burnt = workload.expect_restore();

    let restored = restore(&mut cluster, &to, text(&key)).await;
    let last = restored["revision"].as_u64().unwrap();
    for i in [1, 2] {
        cluster.node(i).start().unwrap();
        cluster.node(i).wait_serving(TIMEOUT).unwrap();
        let (first, peer) = (cluster.only(0), cluster.node(i).peer_address());
        let member = bootstrap::add(&first, &peer, TIMEOUT).await.unwrap();
        cluster.ready(i).await;
        eventually("it to be promoted", TIMEOUT, async || first.promote(member.node_id).await.ok()).await;
    }
    answers(&tally, 600).await;
    let told = workload.stop(true).await;
    assert!(told.strange.is_empty(), "seed {seed}: {}", told.strange[0]);
    let (mut lost, mut oldest) = (0, burnt);
    for operations in &told.history {
        let restored = divide(operations, &(last + 1..SKIPPED));
        for history in [until(operations, burnt), restored.kept] {
            let broken = judge(&history).broken;
            assert!(broken.is_none(), "seed {seed}, restored to revision {last}: {}", broken.unwrap());
        }
        lost += restored.lost.len();
        oldest = restored.lost.iter().map(|write| write.end).fold(oldest, u64::min);
    }
    let before = Duration::from_micros(burnt - oldest);
    println!(
        "restored to revision {last}; {lost} later writes are lost, the first of them {before:?} before the end"
    );
    assert!(before < Duration::from_secs(10));
}

#[expect(clippy::disallowed_methods, reason = "the age of a backup is told by the wall clock")]
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_of_a_removed_or_isolated_node_is_not_reported_as_fresh() {
    let folder = tempfile::tempdir().unwrap();
    let (to, key) = (place(folder.path()), folder.path().join("backup.key"));
    let mut cluster = backed_up(3, &to, text(&key)).await;
    is_well(&to).await;
    let leader = cluster.leader().await;
    let (removed, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let id = cluster.status(removed).await.member.unwrap().node_id;
    cluster.only(leader).remove_node(id).await.unwrap();
    complains(&cluster, removed, "removed from the cluster and writes no backup").await;

    // The leader has lost its quorum and cannot know what others have written. Judged by its own clock alone, the backup would
    // keep looking one second old.
    cluster.node(other).kill().unwrap();
    eventually("the backup to grow old", TIMEOUT, async || {
        let newest: Timestamp = status(&to)?["newest_at"].as_str()?.parse().ok()?;
        let told = [newest.as_second() as f64, cluster.metric(leader, "backup_newest_seconds")];
        let now = Timestamp::now().as_second() as f64;
        told.iter().all(|newest| now - newest > 10.0).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_reports_a_missing_disk_and_waits_for_it() {
    let folder = tempfile::tempdir().unwrap();
    let [to, disk, key] = ["backup", "disk", "backup.key"].map(|name| folder.path().join(name));
    std::fs::create_dir(&to).unwrap();
    let mut cluster = backed_up(1, text(&to), text(&key)).await;
    is_well(text(&to)).await;

    // The node starts before its backup disk is available. Then only the empty mount point exists.
    cluster.node(0).stop(TIMEOUT).unwrap();
    std::fs::rename(&to, &disk).unwrap();
    cluster.restart(0).await;
    complains(&cluster, 0, "there is no such directory").await;
    let log = std::fs::read_to_string(cluster.fleet.nodes[0].log_file()).unwrap();
    assert!(log.contains("NOTHING IS BACKED UP"), "{log}");
    std::fs::create_dir(&to).unwrap();
    complains(&cluster, 0, "not mounted").await;
    let address = cluster.fleet.nodes[0].client_address();
    let (code, out, error) = command::run(["cluster", "status", "--check", "-e", &address]);
    assert!(code == 1 && out.starts_with("central-1 cannot keep the backup up to date"), "{out}{error}");
    assert_eq!(std::fs::read_dir(&to).unwrap().count(), 0);

    std::fs::remove_dir(&to).unwrap();
    std::fs::rename(&disk, &to).unwrap();
    is_well(text(&to)).await;
    complains(&cluster, 0, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_reports_a_missing_disk_before_its_first_attempt() {
    let folder = tempfile::tempdir().unwrap();
    let [to, key] = ["missing", "backup.key"].map(|name| folder.path().join(name));
    let public = run(&["backup", "key", text(&key)])["public_key"].as_str().unwrap().to_owned();
    let cluster = Cluster::start_with(1, 0, |settings| {
        let (to, key) = (Some(text(&to).to_owned()), Some(public));
        settings.backup = BackupConfig { to, key, log_every_ms: 3_600_000, ..BackupConfig::default() };
    })
    .await;
    complains(&cluster, 0, "there is no such directory").await;
    let check = run(&["node", "--check", "--config", text(cluster.fleet.nodes[0].config_file())]);
    assert!(check["warnings"].to_string().contains("there is no such directory"), "{check}");
}

/// The fixture is described in src/store/backup/tests/restoring.rs.
#[test]
#[ignore = "slow"]
fn backup_of_an_earlier_version_is_restored_and_its_losses_are_reported() {
    let (folder, data) = unpacked("backup_format_1");
    let (to, key, config) = (data.join("backup"), data.join("backup.key"), folder.path().join("node.toml"));
    let node = NodeConfig::loopback("central-9", Role::Central, &folder.path().join("new"));
    std::fs::write(&config, node.to_toml().unwrap()).unwrap();
    let restored = run(&["restore", text(&to), "--key", text(&key), "--config", text(&config)]);
    assert_eq!((&restored["revision"], &restored["persons"]), (&30.into(), &30.into()), "{restored}");

    let archive = std::fs::read_dir(&to).unwrap().next().unwrap().unwrap().path();
    let is_old = "was archived. `dancu cluster status` says why";
    for (lost, expected) in [
        ("drills", &[is_old][..]),
        ("log", &["although later changes were archived", is_old]),
        ("files", &["nothing can be restored", "has lost files", is_old]),
    ] {
        let last = std::fs::read_dir(archive.join(lost)).unwrap().map(|file| file.unwrap().path()).max();
        std::fs::remove_file(last.unwrap()).unwrap();
        let status = command::json(&mut command::dancu(["--json", "backup", "status", text(&to)]), 1);
        let problems = status[0]["problems"].as_array().unwrap();
        let is_told = |(problem, says): (&Value, &&str)| problem.as_str().unwrap().contains(says);
        assert!(problems.len() == expected.len() && problems.iter().zip(expected).all(is_told), "{status}");
    }
}
