//! Tests what operators see when a cluster has problems: the first line of `dancu cluster status`, exit codes, error messages and
//! the nodes' logs.

use std::time::Duration;

use dancu::cli::lab::fleet::Process;
use dancu_harness::command::{dancu, json, run};
use dancu_harness::{Cluster, TIMEOUT, eventually, http_get};
use tokio::time::Instant;

/// The log lines of a node that mention another node.
fn lines_about(node: &Process, name: &str) -> Vec<String> {
    let log = std::fs::read_to_string(node.log_file()).unwrap();
    log.lines().filter(|line| line.contains(name)).map(str::to_owned).collect()
}

/// Waits until a new node reports its used and free disk space.
async fn knows_its_room(cluster: &Cluster, node: usize, endpoint: &str) {
    let seen = eventually("the room that a new node takes to be measured", TIMEOUT, async || {
        let status = json(&mut dancu(["--json", "cluster", "status", "-e", endpoint]), 0);
        Some(status["nodes"][0].clone()).filter(|seen| seen["data_bytes"].as_u64() > Some(0))
    })
    .await;
    assert_eq!(seen["version"], env!("CARGO_PKG_VERSION"));
    assert!(seen["disk_free_bytes"].as_u64() > Some(0), "{seen}");
    assert_eq!(seen["low_disk_percent"], 1, "as the harness sets it");
    assert!(cluster.metric(node, "disk_free_bytes") > 0.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_operators_see_problems_and_remedies() {
    let mut cluster = Cluster::start(3, 1).await;
    let leader = cluster.leader().await;
    let (dead, live) = ((leader + 1) % 3, (leader + 2) % 3);
    let [dead_name, live_name] = [dead, live].map(|i| cluster.fleet.nodes[i].name().to_owned());
    let endpoint = cluster.fleet.nodes[leader].client_address();
    let status = |arguments: &[&str]| run([&["cluster", "status", "-e", &endpoint], arguments].concat());
    let (code, out, err) = status(&["--check"]);
    assert!(code == 0 && out.starts_with("all well: 4 nodes, but NO BACKUP"), "{out}{err}");
    let (code, out, err) = run(["cluster", "upgrade", "-e", &endpoint, "--check"]);
    assert!(code == 0, "a new cluster is at the highest level: {out}{err}");
    knows_its_room(&cluster, leader, &endpoint).await;

    // When a voter dies, the leader logs one line, and writes continue.
    let before = lines_about(&cluster.fleet.nodes[leader], &dead_name).len();
    cluster.node(dead).kill().unwrap();
    let killed = Instant::now();
    let told = |count: usize| {
        let lines = lines_about(&cluster.fleet.nodes[leader], &dead_name);
        (lines.len() >= before + count).then(|| lines[before..].join("\n"))
    };
    let gone = eventually("the leader to miss it", TIMEOUT, async || told(1)).await;
    assert!(gone.contains("WARN") && gone.contains("has not responded"), "{gone}");
    let (code, out, err) = status(&[]);
    assert!(code == 0 && out.starts_with(&format!("{dead_name} does not respond")), "{out}{err}");
    assert!(out.lines().next().unwrap().contains("one more voter lost stops all writes"), "{out}");
    assert_eq!(status(&["--check"]).0, 1);

    // Removing the wrong node needs confirmation.
    let (code, _, err) = run(["cluster", "remove", "-e", &endpoint, &live_name]);
    assert!(code == 1 && err.contains("--force") && err.contains(&dead_name), "{err}");
    let (code, _, err) = run(["cluster", "promote", "-e", &endpoint, "central-9"]);
    assert!(code == 2 && err.contains("there are central-1, central-2, central-3, province-1"), "{err}");
    eventually("some heartbeats more", TIMEOUT, async || {
        (killed.elapsed() > Duration::from_secs(5)).then_some(())
    })
    .await;
    cluster.restart(dead).await;
    let told = |count: usize| {
        let lines = lines_about(&cluster.fleet.nodes[leader], &dead_name);
        (lines.len() >= before + count).then(|| lines[before..].join("\n"))
    };
    let back = eventually("the leader to see it again", TIMEOUT, async || told(2)).await;
    assert!(back.lines().count() == 2 && back.contains("responds again"), "{back}");
    let log = std::fs::read_to_string(cluster.fleet.nodes[leader].log_file()).unwrap();
    assert!(!log.contains("openraft"), "{log}");

    // Client ports are given instead of peer ports.
    let (code, _, err) =
        run(["cluster", "add", "-e", &endpoint, &cluster.fleet.nodes[live].client_address()]);
    let expected = format!("the client address of {live_name}; use its peer address");
    assert!(code == 2 && err.contains(&expected), "{err}");

    // A removed node reports its removal, and still returns the status of the others.
    let province = cluster.named("province-1");
    let (code, _, err) = run(["cluster", "remove", "-e", &endpoint, "province-1"]);
    assert_eq!(code, 0, "{err}");
    let http = cluster.node(province).config().http_listen.unwrap();
    eventually("the removed node to learn of it", TIMEOUT, async || {
        http_get(http, "/readyz").contains("removed from the cluster").then_some(())
    })
    .await;
    let removed = cluster.node(province).client_address();
    let (code, out, err) = run(["cluster", "status", "-e", &removed]);
    assert!(code == 0 && out.starts_with("all well: 3 nodes"), "{out}{err}");
    let (code, _, err) = run(["cluster", "remove", "-e", &removed, "1", "--force"]);
    assert!(code == 1 && err.contains("this node was removed from the cluster"), "{err}");

    // Without a quorum, no writes are possible.
    cluster.node(dead).kill().unwrap();
    cluster.node(live).kill().unwrap();
    no_writes(&endpoint);
}

/// Checks the CLI's output for a cluster that has no quorum.
fn no_writes(endpoint: &str) {
    let (code, out, err) = run(["cluster", "status", "-e", endpoint]);
    assert!(
        code == 3 && out.starts_with("NO WRITES: 1 of 3 voters can be reached, 2 are needed"),
        "{out}{err}"
    );
    // A write that got no response has an unknown outcome. Retrying it requires the request id that the CLI generated.
    let lan = r#"{"birth_date":"1990","gender":"female","birth_name":{"family":"Nguyễn","given":"Lan"}}"#;
    let (code, _, err) = run(["person", "create", "-e", endpoint, "--timeout", "3", lan]);
    assert!(code == 3 && err.contains("rerun the command with --request-id "), "{err}");
}
