//! Tests a cluster under three kinds of stress: a node's logging output is blocked, a provincial node (a learner) hangs or is
//! down, or clients send more writes than the cluster can process. Accepted requests must still be served quickly, and memory
//! usage must not grow.

use std::time::Duration;

use dancu::cli::lab::fleet::load::Load;
use dancu::client::{Client, ClientError};
use dancu::proto::registry::ReadOptions;
use dancu_harness as harness;
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};
use rustix::fs::{CWD, FileType, Mode, OFlags, mknodat, open};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::time::Instant;

/// etcd issue 22214: a blocked log sink hung every read, while the node reported itself as healthy.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn cluster_load_blocked_log_sink_does_not_stall_the_node() {
    let mut cluster = Cluster::start_with(1, 0, |settings| settings.log.level = "trace".to_owned()).await;
    let written =
        api::registry(&cluster.node(0).client_address()).create_person(api::create("one", citizen(1))).await;
    written.unwrap();
    cluster.node(0).stop(TIMEOUT).unwrap();
    let log = cluster.node(0).log_file().to_owned();
    std::fs::remove_file(&log).unwrap();
    mknodat(CWD, &log, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).unwrap();
    // The pipe needs an open reader, or the node would wait for one; but nothing is read.
    let _unread = open(&log, OFlags::RDWR, Mode::empty()).unwrap();
    cluster.restart(0).await;
    // After a failure the harness prints the log file, and reading the pipe would block forever. The node keeps it open.
    std::fs::remove_file(&log).unwrap();

    let mut registry = api::registry(&cluster.node(0).client_address());
    let begun = Instant::now();
    let mut reads = 0;
    while cluster.metric(0, "log_lines_dropped_total") == 0.0 {
        // Each read logs at least one line, and the node queues 16,384.
        assert!(reads < 30_000, "{reads} reads filled no log");
        for _ in 0..200 {
            let read = api::read(api::by_id(&citizen(1).personal_id), ReadOptions::default());
            registry.read_person(api::within(Duration::from_secs(5), read)).await.unwrap();
            reads += 1;
        }
    }
    println!("{reads} reads in {:.1?} while nobody read the log", begun.elapsed());
    // Its last log lines cannot be written either, and the node does not wait for that.
    cluster.node(0).stop(TIMEOUT).unwrap();
}

/// Each connection uses a file descriptor, and many systems allow a process only 1,024 by default.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_load_node_raises_its_file_descriptor_limit() {
    let allowed = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(256), ..allowed }).unwrap();
    let cluster = Cluster::start_with(1, 0, |_| {}).await;
    setrlimit(Resource::Nofile, allowed).unwrap();
    let limits = format!("/proc/{}/limits", cluster.fleet.nodes[0].pid().unwrap());
    let limits = std::fs::read_to_string(limits).unwrap();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    let [soft, hard, _] = line.split_whitespace().collect::<Vec<_>>()[..] else { panic!("{line}") };
    assert_eq!(soft, hard);
}

/// Writers that only use the central nodes.
fn writers(cluster: &Cluster, central: usize) -> Load {
    let addresses: Vec<_> = cluster.fleet.client_addresses().into_iter().take(central).collect();
    let client = |_| Client::connect(addresses.clone(), harness::options());
    Load::start(8, client).map_err(|error: ClientError| error.to_string()).unwrap()
}

/// The number of writes acknowledged within a second.
async fn acknowledged(load: &Load) -> usize {
    let before = load.acknowledged();
    tokio::time::sleep(Duration::from_secs(1)).await;
    load.acknowledged() - before
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_load_failed_provincial_node_does_not_slow_writes() {
    let mut cluster = Cluster::start(3, 1).await;
    let load = writers(&cluster, 3);
    assert!(load.advance(100, TIMEOUT).await);
    // Alternate between the three cases, so that a busy machine affects them equally.
    let (mut well, mut hung, mut gone) = (0, 0, 0);
    for _ in 0..3 {
        well += acknowledged(&load).await;
        cluster.node(3).pause().unwrap();
        hung += acknowledged(&load).await;
        cluster.node(3).resume().unwrap();
        cluster.node(3).kill().unwrap();
        gone += acknowledged(&load).await;
        cluster.restart(3).await;
    }
    println!("writes acknowledged in 3 s each: {well} with it, {hung} while it hung, {gone} without it");
    // A leader that waited for the node would acknowledge a hundredth as many writes. The threshold of one half allows for
    // machine noise.
    assert!(hung * 2 > well && gone * 2 > well, "a node that does not vote slows writes");
    let acks = load.stop().await.unwrap();
    eventually("it caught up", TIMEOUT, async || {
        let (leads, follows) = (cluster.status(cluster.leader().await).await, cluster.status(3).await);
        (follows.applied_index >= leads.applied_index).then_some(())
    })
    .await;
    cluster.holds_acks(&acks).await;
    cluster.assert_no_errors();
}
