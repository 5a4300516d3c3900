//! Tests that the audit trail survives the loss of a node, and that of all disks except for the last seconds, which the restore reports.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use dancu::cli::lab::bootstrap;
use dancu::config::BackupConfig;
use dancu::proto::registry::{AccessHistoryRequest, ReadPersonRequest};
use dancu_harness::people::citizen;
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, command, damage, eventually};
use jiff::Timestamp;
use serde_json::Value;
use tokio::task::JoinSet;

use crate::cluster::backup::{backed_up, burn, newest, restore};

/// The provincial node that writes the backup.
const WRITER: usize = 3;

/// The provincial node that leaves before the backup starts.
const FORMER: usize = 4;

/// An acknowledged read.
struct Read {
    request_id: String,
    node_id: u64,
    /// When the response arrived, in milliseconds since 1970.
    at_ms: u64,
}

#[expect(clippy::disallowed_methods, reason = "audit records have the time of the wall clock")]
fn now_ms() -> u64 {
    Timestamp::now().as_millisecond().unsigned_abs()
}

fn run(words: &[&str]) -> Value {
    command::json(command::dancu(words).arg("--json"), 0)
}

/// Reads a person at node `i`, until the node is gone or has answered `most` times.
async fn read(address: String, i: usize, uid: u64, most: usize) -> Vec<Read> {
    let (mut registry, mut reads) = (api::registry(&address), Vec::new());
    while reads.len() < most {
        let request_id = format!("read-{i}-{}", reads.len());
        let (context, options) = (api::context(&request_id), Some(api::stale(60_000)));
        if registry
            .read_person(ReadPersonRequest { context, key: Some(api::by_uid(uid)), options })
            .await
            .is_err()
        {
            break;
        }
        reads.push(Read { request_id, node_id: i as u64 + 1, at_ms: now_ms() });
    }
    reads
}

/// The number of records of each request in a person's history. `None` while the node is still fetching logs.
async fn history(address: &str, uid: u64) -> Option<BTreeMap<String, u32>> {
    let (mut trail, mut counts) = (api::audit(address), BTreeMap::new());
    let mut request = AccessHistoryRequest { key: Some(api::by_uid(uid)), limit: 500, ..Default::default() };
    loop {
        let page = trail.access_history(request.clone()).await.ok()?.into_inner();
        page.coverage.iter().all(|of| of.held >= of.known || !of.name.is_empty()).then_some(())?;
        let ids = page.accesses.into_iter().filter_map(|access| Some(access.context?.request_id));
        ids.filter(|id| id.starts_with("read-")).for_each(|id| *counts.entry(id).or_default() += 1);
        request.page = page.next_page;
        if request.page.is_empty() {
            return Some(counts);
        }
    }
}

/// Makes one provincial node of a running cluster write a backup.
async fn start_backup(cluster: &mut Cluster, to: &str, key: &str) {
    let public = run(&["backup", "key", key])["public_key"].as_str().unwrap().to_owned();
    let mut config = cluster.node(WRITER).config().clone();
    config.backup =
        BackupConfig { to: Some(to.to_owned()), key: Some(public), log_every_ms: 1000, ..Default::default() };
    cluster.node(WRITER).stop(TIMEOUT).unwrap();
    std::fs::write(cluster.node(WRITER).config_file(), config.to_toml().unwrap()).unwrap();
    cluster.restart(WRITER).await;
}

/// Checks that the logs can be exported and proved at a node, and that the results verify offline.
fn is_provable(address: &str, folder: &Path) {
    let file = folder.join("evidence");
    let name = file.to_str().unwrap();
    for log in ["1", "2", "3", "4", "5", "writes"] {
        let (code, _, error) =
            command::run(["audit", "export", "-e", address, "--node", log, "--output", name]);
        assert_eq!(code, 0, "log {log}: {error}");
        assert!(run(&["audit", "verify", name])["report"]["size"].as_u64().unwrap() > 0, "log {log}");
        std::fs::write(&file, run(&["audit", "prove", "-e", address, &format!("{log}/0")]).to_string())
            .unwrap();
        let (code, out, error) = command::run(["audit", "verify", name]);
        assert_eq!(code, 0, "log {log}: {out}{error}");
    }
}

/// Runs reads and writes until they are in the backup, drills, and destroys all disks. Returns the reads and the time of the loss.
async fn serve_and_burn(cluster: &mut Cluster, uid: u64, [to, key, scratch]: [&str; 3]) -> (Vec<Read>, u64) {
    let (load, mut readers) = (cluster.load(2), JoinSet::new());
    for i in 0..=WRITER {
        readers.spawn(read(cluster.node(i).client_address(), i, uid, usize::MAX));
    }
    let goal_ms = now_ms() + 4000;
    eventually("the backup to have the first seconds", TIMEOUT, async || {
        let (code, status, _) = command::run(["backup", "status", to, "--json"]);
        let trail = serde_json::from_str::<Value>(&status).ok()?[0]["audit_trail"].clone();
        let is_signed = trail["logs"].as_array()?.iter().filter(|log| log["signed"] != 0).count() == 5;
        (code == 0 && is_signed && trail["newest_ms"].as_u64()? > goal_ms).then_some(())
    })
    .await;
    assert!(cluster.metric(WRITER, "backup_audit_newest_seconds") >= (goal_ms / 1000 - 3) as f64);
    let address = cluster.node(1).client_address();
    let drilled = run(&["backup", "drill", to, "--key", key, "-e", &address, "--scratch", scratch]);
    assert_eq!(drilled["audit_trail"]["logs"].as_array().unwrap().len(), 5, "{drilled}");

    assert!(load.advance(20, TIMEOUT).await);
    let burnt_ms = now_ms();
    cluster.node(WRITER).kill().unwrap();
    burn(cluster);
    cluster.node(WRITER).wipe().unwrap();
    drop(load);
    (readers.join_all().await.into_iter().flatten().collect(), burnt_ms)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_restores_a_write_together_with_its_audit_record() {
    let folder = tempfile::tempdir().unwrap();
    let paths = ["backup", "backup.key"].map(|name| folder.path().join(name));
    let [to, key] = paths.each_ref().map(|path| path.to_str().unwrap());
    std::fs::create_dir(to).unwrap();
    let mut cluster = backed_up(3, to, key).await;
    let address = cluster.node(0).client_address();
    let created = api::registry(&address).create_person(api::create("add", citizen(1))).await.unwrap();
    let written = created.into_inner().written.unwrap();
    let is_backed_up = async || newest(to).filter(|revision| *revision >= written.record_revision);
    eventually("the write to be in the backup", TIMEOUT, is_backed_up).await;

    burn(&mut cluster);
    restore(&mut cluster, to, key).await;
    let uid = written.person_uid.to_string();
    let (code, out, error) = command::run(["audit", "history", "-e", &address, "--uid", &uid]);
    assert!(code == 0 && out.contains(AGENCY), "{out}{error}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_restores_the_audit_trail_except_for_the_reported_last_seconds() {
    let folder = tempfile::tempdir().unwrap();
    let paths = ["backup", "backup.key", "."].map(|name| folder.path().join(name));
    let [to, key, scratch] = paths.each_ref().map(|path| path.to_str().unwrap());
    std::fs::create_dir(to).unwrap();
    let mut cluster = Cluster::start_with(3, 2, |config| config.audit.checkpoint_interval_ms = 500).await;
    let [first, second, former] = [0, 1, FORMER].map(|i| cluster.node(i).client_address());
    let created = api::registry(&first).create_person(api::create("add", citizen(999_999))).await.unwrap();
    let uid = created.into_inner().written.unwrap().person_uid;

    cluster.catch_up().await;
    let mut reads = read(former.clone(), FORMER, uid, 1).await;
    assert_eq!(reads.len(), 1);
    run(&["audit", "checkpoint", "-e", &former]);
    eventually("a central node to have its signed log", TIMEOUT, async || {
        history(&first, uid).await?;
        (command::run(["audit", "prove", "-e", &first, "5/0"]).0 == 0).then_some(())
    })
    .await;
    history(&first, uid).await.unwrap();
    cluster.only(0).remove_node(FORMER as u64 + 1).await.unwrap();
    cluster.node(FORMER).kill().unwrap();
    start_backup(&mut cluster, to, key).await;
    let (later, burnt_ms) = serve_and_burn(&mut cluster, uid, [to, key, scratch]).await;
    reads.extend(later);

    let restored = restore(&mut cluster, to, key).await;
    let gaps = restored["audit_trail"]["missing"].as_array().unwrap();
    let lost_from: BTreeMap<u64, u64> =
        gaps.iter().map(|gap| (gap["node_id"].as_u64().unwrap(), gap["from_ms"].as_u64().unwrap())).collect();
    assert!(lost_from.keys().eq(&[1, 2, 3, 4]), "{restored}");
    assert!(lost_from.values().all(|from_ms| from_ms + 15_000 > burnt_ms), "lost at {burnt_ms}: {restored}");
    let counts = history(&first, uid).await.unwrap();
    let is_due = |read: &&Read| lost_from.get(&read.node_id).is_none_or(|from_ms| read.at_ms < *from_ms);
    for Read { request_id, .. } in reads.iter().filter(is_due) {
        assert_eq!(counts.get(request_id), Some(&1), "{request_id}: {restored}");
    }
    assert!((1..=5).all(|node_id| reads.iter().filter(is_due).any(|read| read.node_id == node_id)));

    // A query says that records may be missing, but only if its period includes the loss.
    let (code, _, warning) = command::run(["audit", "find", "-e", &first, "--by-agency", "NOBODY"]);
    assert!(code == 0 && warning.contains("node 4 (province-1)"), "{warning}");
    let (code, _, warning) = command::run(["audit", "find", "-e", &first, "--until", "2020-01-01"]);
    assert!(code == 0 && !warning.contains("province-1"), "{warning}");

    // A new central node gets the restored logs.
    cluster.node(1).start().unwrap();
    cluster.node(1).wait_serving(TIMEOUT).unwrap();
    let (admin, peer) = (cluster.only(0), cluster.node(1).peer_address());
    let member = bootstrap::add(&admin, &peer, TIMEOUT).await.unwrap();
    cluster.ready(1).await;
    eventually("its promotion", TIMEOUT, async || admin.promote(member.node_id).await.ok()).await;
    eventually("its copies", TIMEOUT, async || history(&second, uid).await.filter(|its| *its == counts))
        .await;
    for address in [&first, &second] {
        is_provable(address, folder.path());
    }
}

/// Waits until the backup has every audit record so far.
async fn archived(to: &str) {
    // The size of another node's log is a little older than the time that the backup states for it.
    let goal_ms = now_ms() + 2000;
    eventually("the backup to have the reads", TIMEOUT, async || {
        let status: Value = serde_json::from_str(&command::run(["backup", "status", to, "--json"]).1).ok()?;
        (status[0]["audit_trail"]["newest_ms"].as_u64()? > goal_ms).then_some(())
    })
    .await;
}

/// A log cleaner deletes the unsealed records of node 2 everywhere, and one voter then starts its copy again.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_repairs_a_tail_that_every_node_has_lost() {
    let folder = tempfile::tempdir().unwrap();
    let paths = ["backup", "backup.key"].map(|name| folder.path().join(name));
    let [to, key] = paths.each_ref().map(|path| path.to_str().unwrap());
    std::fs::create_dir(to).unwrap();
    let mut cluster = backed_up(3, to, key).await;
    let addresses = cluster.fleet.client_addresses();
    api::registry(&addresses[1]).create_person(api::create("add", citizen(1))).await.unwrap();
    cluster.catch_up().await;
    let all_list = async |count| {
        for address in &addresses {
            let is_listed = async || history(address, 1).await.filter(|reads| reads.len() == count);
            eventually("every read to be listed", TIMEOUT, is_listed).await;
        }
    };
    all_list(0).await;
    assert_eq!(read(addresses[1].clone(), 1, 1, 5).await.len(), 5);
    all_list(5).await;
    archived(to).await;

    cluster.node(0).kill().unwrap();
    for i in 0..3 {
        let log = dancu::audit::folder(&cluster.node(i).config().data_dir, 2);
        std::fs::remove_file(log.join(dancu::audit::log::segments::name(0))).unwrap();
    }
    assert_eq!(read(addresses[1].clone(), 2, 1, 2).await.len(), 2);
    eventually("a voter to notice the loss", TIMEOUT, async || {
        history(&addresses[2], 1).await?;
        cluster.status(2).await.problems.iter().find(|it| it.kind == "audit_damaged").map(drop)
    })
    .await;
    cluster.restart(0).await;
    eventually("the fetch to repair the log", TIMEOUT, async || {
        (command::run(["audit", "fetch", to, "--key", key, "-e", &addresses[2]]).0 == 0).then_some(())
    })
    .await;
    all_list(7).await;
}

/// Waits until a voter lists this many reads of person 1, and reports that it lacks exactly these records of the province's log.
async fn lists_all_but(address: &str, count: usize, lost: (u64, u64)) {
    let request = AccessHistoryRequest { key: Some(api::by_uid(1)), ..Default::default() };
    eventually(&format!("{count} reads, and a gap at {lost:?}"), TIMEOUT * 2, async || {
        let coverage = api::audit(address).access_history(request.clone()).await.ok()?.into_inner().coverage;
        let gaps = coverage.into_iter().find(|log| log.node_id == 2)?.gaps;
        let is_reported = gaps.iter().map(|gap| (gap.from_position, gap.until_position)).eq([lost]);
        (is_reported && history(address, 1).await?.len() == count).then_some(())
    })
    .await;
}

/// A province answers reads while the voter is down. Both then lose the start of its log, of which the backup has only a part.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_backup_and_copies_continue_after_records_that_are_lost_everywhere() {
    let folder = tempfile::tempdir().unwrap();
    let paths = ["backup", "backup.key"].map(|name| folder.path().join(name));
    let [to, key] = paths.each_ref().map(|path| path.to_str().unwrap());
    std::fs::create_dir(to).unwrap();
    let public = run(&["backup", "key", key])["public_key"].as_str().map(str::to_owned);
    let mut cluster = Cluster::start_with(1, 1, |settings| {
        settings.audit.checkpoint_interval_ms = 500;
        settings.backup =
            BackupConfig { to: Some(to.to_owned()), key: public, log_every_ms: 1000, ..Default::default() };
    })
    .await;
    let [voter, province] = [0, 1].map(|i| cluster.node(i).client_address());
    api::registry(&voter).create_person(api::create("add", citizen(1))).await.unwrap();
    cluster.catch_up().await;
    let reads = async |group, count| assert_eq!(read(province.clone(), group, 1, count).await.len(), count);
    reads(1, 5).await;
    archived(to).await;
    archived(to).await;

    cluster.node(0).kill().unwrap();
    reads(2, 3).await;
    for i in 0..2 {
        let log = dancu::audit::folder(&cluster.node(i).config().data_dir, 2);
        std::fs::remove_file(log.join(dancu::audit::log::segments::name(0))).unwrap();
    }
    reads(3, 2).await;
    cluster.node(1).kill().unwrap();
    for i in 0..2 {
        cluster.restart(i).await;
    }
    lists_all_but(&voter, 2, (0, 8)).await;
    eventually("the fetch of the first reads", TIMEOUT, async || {
        let mut fetch = command::dancu(["audit", "fetch", to, "--key", key, "-e", &voter, "--json"]);
        (command::json(&mut fetch, 1)["missing_records"] == 3).then_some(())
    })
    .await;
    lists_all_but(&voter, 7, (5, 8)).await;

    // This time, only the province loses records, which the voter has never had.
    cluster.node(0).kill().unwrap();
    reads(4, 2).await;
    let log = dancu::audit::folder(&cluster.node(1).config().data_dir, 2);
    let newest = dancu::audit::log::segments::list(&log).unwrap().pop().unwrap();
    std::fs::remove_file(log.join(dancu::audit::log::segments::name(newest))).unwrap();
    reads(5, 4).await;
    cluster.restart(0).await;
    let is_copied = async || history(&voter, 1).await.filter(|reads| reads.len() == 11);
    eventually("the copy to continue", TIMEOUT * 2, is_copied).await;
    archived(to).await;
    let scratch = folder.path().to_str().unwrap();
    let mut drill =
        command::dancu(["backup", "drill", to, "--key", key, "-e", &voter, "--scratch", scratch, "--json"]);
    let missing = command::json(&mut drill, 1)["audit_trail"]["missing"].clone();
    let positions = |gap: &Value| ["from_position", "until_position"].map(|it| gap[it].as_u64().unwrap());
    assert!(missing.as_array().unwrap().iter().map(positions).eq([[5, 8], [10, 12]]), "{missing}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_salvages_the_audit_records_of_a_node_that_cannot_start() {
    let folder = tempfile::tempdir().unwrap();
    let paths = ["backup", "backup.key", ".", "kept", "old"].map(|name| folder.path().join(name));
    let [to, key, scratch, kept, old] = paths.each_ref().map(|path| path.to_str().unwrap());
    std::fs::create_dir(to).unwrap();
    let mut cluster = Cluster::start(3, 2).await;
    start_backup(&mut cluster, to, key).await;
    let [first, second, former] = [0, 1, FORMER].map(|i| cluster.node(i).client_address());
    let created = api::registry(&former).create_person(api::create("add", citizen(999_999))).await.unwrap();
    let uid = created.into_inner().written.unwrap().person_uid;
    eventually("a first read", TIMEOUT, async || read(former.clone(), 0, uid, 1).await.pop()).await;
    run(&["audit", "checkpoint", "-e", &former]);
    let (config, data) =
        (cluster.node(FORMER).config_file().to_owned(), cluster.node(FORMER).config().data_dir.clone());
    let salvage = ["audit", "salvage", "-e", &first, "--config", config.to_str().unwrap()];
    let is_refused = |arguments: &[&str], why: &str| {
        let (code, printed, error) = command::run(arguments);
        assert!(code != 0 && (printed.contains(why) || error.contains(why)), "{printed}{error}");
    };
    // These are the files that the manual lists.
    let copy_to = |directory| {
        std::fs::create_dir(directory).unwrap();
        let arguments = ["-a", "--parents", "IDENTITY", "keyring", "audit/5", directory];
        assert!(Command::new("cp").args(arguments).current_dir(&data).status().unwrap().success());
        [&salvage[..], &["--data-dir", directory]].concat()
    };
    is_refused(&salvage, "in use");
    let salvage_outdated = copy_to(old);
    assert_eq!(read(former.clone(), 1, uid, 1).await.len(), 1);
    run(&["audit", "checkpoint", "-e", &former]);

    (0..3).for_each(|i| cluster.node(i).pause().unwrap());
    let reads = read(former, FORMER, uid, 1500).await;
    cluster.node(FORMER).kill().unwrap();
    (0..3).for_each(|i| cluster.node(i).resume().unwrap());
    damage::unmark(&data);
    cluster.node(FORMER).start().unwrap();
    assert!(cluster.node(FORMER).wait_serving(TIMEOUT).is_err());
    assert!(cluster.node(FORMER).log_tail(5).contains("dancu audit salvage"));
    cluster.ready(0).await;
    is_refused(&salvage, "still a member");
    assert_eq!(run(&["cluster", "remove", "5", "--force", "-e", &first])["drained"], false);

    is_refused(&salvage_outdated, "outdated");
    let salvage = copy_to(kept);
    assert!(run(&salvage)["salvaged_records"].as_u64().unwrap() > 1000);
    let again = run(&salvage);
    assert_eq!((&again["salvaged_records"], &again["is_open_ended"]), (&0.into(), &true.into()));
    assert_eq!(run(&["audit", "accept-loss", "-e", &first])["open_ended"][0]["node_id"], 5);
    assert_eq!(run(&[&salvage[..], &["--is-final"]].concat())["is_open_ended"], false);
    std::fs::remove_file(Path::new(kept).join("audit/5/mark")).unwrap();
    is_refused(&salvage, "`mark`");
    let unknown = command::json(command::dancu(&salvage).arg("--json"), 1);
    assert_eq!(unknown.get("missing_records"), Some(&Value::Null));
    run(&["cluster", "withdraw-receipt-keys", "5", "-e", &first]);
    is_refused(&salvage, "withdrawn");

    cluster.node(0).kill().unwrap();
    eventually("another voter to find and prove every read", TIMEOUT, async || {
        let counts = history(&second, uid).await?;
        let is_proved = command::run(["audit", "prove", "-e", &second, "5/1500"]).0 == 0;
        (is_proved && reads.iter().all(|read| counts.get(&read.request_id) == Some(&1))).then_some(())
    })
    .await;
    eventually("its index to report the memory for them", TIMEOUT, async || {
        (cluster.metric(1, "audit_index_buffer_bytes") > 1500.0).then_some(())
    })
    .await;
    eventually("the backup to have them", TIMEOUT, async || {
        let status = run(&["backup", "status", to]);
        let logs = status[0]["audit_trail"]["logs"].as_array()?;
        logs.iter().any(|log| log["node_id"] == 5 && log["signed"].as_u64() > Some(1500)).then_some(())
    })
    .await;
    run(&["backup", "drill", to, "--key", key, "-e", &second, "--scratch", scratch]);
}

/// Only one voter has the last, unsigned reads of a lost province, and then that voter is removed too.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_salvage_keeps_a_directory_with_records_that_the_voters_cannot_verify() {
    const HOLDER: usize = 2;
    const PROVINCE: usize = 3;
    let mut cluster =
        Cluster::start_with(3, 1, |config| config.audit.checkpoint_interval_ms = 3_600_000).await;
    let addresses = cluster.fleet.client_addresses();
    let voter = &addresses[0];
    api::registry(voter).create_person(api::create("add", citizen(1))).await.unwrap();
    cluster.catch_up().await;

    // The remaining voters get three records of each log, because the request for a checkpoint is audited too.
    for i in [HOLDER, PROVINCE] {
        assert_eq!(read(addresses[i].clone(), i, 1, 1).await.len(), 1);
        run(&["audit", "checkpoint", "-e", &addresses[i]]);
        assert_eq!(read(addresses[i].clone(), 10 + i, 1, 1).await.len(), 1);
    }
    for address in &addresses[..HOLDER] {
        let is_copied = async || history(address, 1).await.filter(|reads| reads.len() == 4);
        eventually("a remaining voter to have the first reads", TIMEOUT, is_copied).await;
    }

    (0..HOLDER).for_each(|i| cluster.node(i).kill().unwrap());
    assert_eq!(read(addresses[PROVINCE].clone(), 20, 1, 2).await.len(), 2);
    eventually("the last voter to copy two more reads", TIMEOUT, async || {
        (cluster.metric_or_zero(HOLDER, "audit_carried_position{node=\"4\"}") >= 5.0).then_some(())
    })
    .await;
    (HOLDER..=PROVINCE).for_each(|i| cluster.node(i).kill().unwrap());
    (0..HOLDER).for_each(|i| cluster.node(i).start().unwrap());
    cluster.ready(0).await;
    for node_id in ["4", "3"] {
        run(&["cluster", "remove", node_id, "--force", "-e", voter]);
    }

    let mut salvage = command::dancu(["audit", "salvage", "-e", voter, "--json", "--config"]);
    let result = command::json(salvage.arg(cluster.node(HOLDER).config_file()), 1);
    let problem = result["problem"].as_str().unwrap();
    assert!(problem.starts_with("KEEP THE DATA DIRECTORY: it has records of node 4, from 3 on"), "{result}");
}
