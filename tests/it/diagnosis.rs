//! Tests what operators rely on to diagnose running nodes: SIGHUP, the log of slow calls, and the report of a stopped backup.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::Command;

use dancu::cli::lab::fleet::Process;
use dancu::config::Role;
use dancu_harness::command::{dancu, json, run};
use dancu_harness::{Cluster, TIMEOUT, eventually};
use rustix::process::{Pid, Signal, kill_process};

use crate::cluster::backup::backed_up;

fn hang_up(node: &Process) {
    let pid = Pid::from_raw(i32::try_from(node.pid().unwrap()).unwrap()).unwrap();
    kill_process(pid, Signal::HUP).unwrap();
}

/// Waits for a log line that contains all of these texts.
async fn logs(node: &Process, texts: &[&str]) {
    eventually(&format!("a log line with {texts:?}"), TIMEOUT, async || {
        let log = fs::read_to_string(node.log_file()).unwrap();
        log.lines().any(|line| texts.iter().all(|text| line.contains(text))).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_reloads_the_log_settings_and_keeps_them_if_the_new_ones_are_invalid() {
    let cluster = Cluster::start(1, 0).await;
    let node = &cluster.fleet.nodes[0];
    let endpoint = node.client_address();
    let mut config = node.config().clone();
    (config.log.level, config.log.slow_call_ms) = ("debug".to_owned(), 1);
    config.limits.max_connections += 1;
    fs::write(node.config_file(), config.to_toml().unwrap()).unwrap();
    hang_up(node);
    logs(node, &["reloaded the log settings", "log_level=\"debug\"", "slow_call_ms=1"]).await;
    logs(node, &["WARN", "at the next start", "limits.max_connections"]).await;

    "loud".clone_into(&mut config.log.level);
    fs::write(node.config_file(), config.to_toml().unwrap()).unwrap();
    hang_up(node);
    logs(node, &["ERROR", "keeps its settings", "log.level"]).await;
    fs::remove_file(node.config_file()).unwrap();
    hang_up(node);
    logs(node, &["ERROR", "keeps its settings", node.config_file().to_str().unwrap(), "No such file"]).await;

    // A snapshot syncs several files, which takes more than a millisecond.
    let (code, out, err) = run(["cluster", "snapshot", "-e", &endpoint]);
    assert_eq!(code, 0, "{out}{err}");
    logs(node, &["DEBUG", "ClusterAdmin/TriggerSnapshot", "answered"]).await;
    logs(node, &["WARN", "slow call", "total_ms="]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_during_startup_is_handled_once_the_node_serves() {
    let mut cluster = Cluster::start(1, 0).await;
    let node = cluster.node(0);
    node.stop(TIMEOUT).unwrap();
    // A named pipe holds the node at its first step, which is reading the configuration.
    let file = node.config_file().to_owned();
    let (text, aside) = (fs::read(&file).unwrap(), file.with_extension("aside"));
    fs::rename(&file, &aside).unwrap();
    assert!(Command::new("mkfifo").arg(&file).status().unwrap().success());
    node.start().unwrap();
    let mut pipe = File::options().write(true).open(&file).unwrap();
    hang_up(node);
    fs::rename(&aside, &file).unwrap();
    pipe.write_all(&text).unwrap();
    drop(pipe);
    node.wait_serving(TIMEOUT).unwrap();
    logs(node, &["reloaded the log settings"]).await;
    assert!(node.stop(TIMEOUT).unwrap().success());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn stopped_backup_is_in_the_first_line_of_the_status_and_its_removal_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let (to, key) = (folder.path().join("backup"), folder.path().join("backup.key"));
    fs::create_dir(&to).unwrap();
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    let mut cluster = backed_up(1, &text(&to), &text(&key)).await;
    let writer = cluster.add("province-1", Role::Provincial).await;
    let is_known = async || (cluster.status(0).await.backup_node_ids.len() == 2).then_some(());
    eventually("the voter to know of both backups", TIMEOUT, is_known).await;

    cluster.node(writer).kill().unwrap();
    cluster.node(0).kill().unwrap();
    cluster.restart(0).await;
    let endpoint = cluster.fleet.nodes[0].client_address();
    let (code, out, err) = run(["cluster", "status", "--check", "-e", &endpoint]);
    assert!(code == 1 && out.lines().next().unwrap().contains("BACKUP STOPPED on province-1"), "{out}{err}");
    assert_eq!(json(&mut dancu(["--json", "cluster", "status", "-e", &endpoint]), 0)["backup"], "stopped");
    let (code, _, err) = run(["cluster", "remove", "province-1", "-e", &endpoint]);
    assert!(code == 0 && err.contains("node 2 wrote a backup, which now ends"), "{err}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn absent_backup_is_in_the_first_line_of_the_status() {
    let without = Cluster::start(1, 0).await;
    let endpoint = without.fleet.nodes[0].client_address();
    for (flags, expected) in [(&["--check"][..], 0), (&["--check", "--require-backup"], 1)] {
        let (code, out, err) = run([&["cluster", "status", "-e", &endpoint], flags].concat());
        assert!(code == expected && out.starts_with("all well: 1 nodes, but NO BACKUP"), "{out}{err}");
    }
    let status = json(&mut dancu(["--json", "cluster", "status", "--check", "-e", &endpoint]), 0);
    assert_eq!(
        ["finding", "summary", "backup"].map(|key| &status[key]),
        ["well", "all well: 1 nodes", "absent"]
    );
}
