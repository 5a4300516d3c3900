//! Tests that catching up does not depend on who leads.

use std::time::Duration;

use dancu_testkit::liveness::writes_resume;
use dancu_testkit::simulated::Effect;

use super::cluster::Cluster;
use super::script::{Script, client};
use dancu_consensus::hooks;

/// A link on which a small snapshot takes several seconds.
const THIN: Effect = Effect::Trickle(Duration::from_millis(30));

/// A cluster whose central nodes keep this many bytes of log, and no more entries than that.
fn start(log_budget: u64) -> Script {
    hooks::set_log_budget(log_budget);
    Script::start(|config| {
        config.raft.snapshot_every_entries = 20;
        config.raft.keep_entries = 2;
        config.raft.catch_up_mb = 16;
    })
}

fn received_bytes(cluster: &Cluster) -> u64 {
    cluster.total(|metrics| &metrics.snapshot_received_bytes_total)
}

/// Disconnects a node from all others.
fn cut_off(script: &Script, host: usize) {
    let all: Vec<_> = (0..script.cluster.hosts().len()).collect();
    script.impair(&[(&all, &[host], Effect::Reset), (&[host], &all, Effect::Reset)]);
}

/// Makes a node miss entries that are then purged, and lets it receive a part of a snapshot on a thin link. Returns
/// the size of the snapshot.
fn receive_part(script: &mut Script, host: usize) -> u64 {
    let voters = script.voters();
    cut_off(script, host);
    script.write(voters[0], 100);
    let applied = script.node(host).status().applied_index;
    script.until("purged logs", |cluster| {
        let others = voters.iter().filter(|voter| **voter != host);
        others
            .map(|voter| cluster.hosts()[*voter].node().unwrap())
            .all(|it| it.status().purged_index > applied)
    });

    script.impair(&[(&voters, &[host], THIN)]);
    let progress = |cluster: &Cluster| cluster.hosts()[host].node()?.status().receiving;
    script.until("a part of a snapshot", |cluster| progress(cluster).is_some_and(|it| it.present_bytes > 0));
    progress(&script.cluster).unwrap().size_bytes
}

/// Heals the links, and waits until all nodes have the same state and keep no snapshot for another.
fn finish(script: &mut Script) {
    script.impair(&[]);
    script.until("all nodes to catch up", |cluster| cluster.is_healthy() && cluster.has_converged());
    script.cluster.check_same_state().unwrap();
    script.until("the end of all deliveries", |cluster| {
        cluster
            .hosts()
            .iter()
            .all(|host| host.node().unwrap().replica().unwrap().state.deliveries().is_empty())
    });
}

#[test]
fn absent_province_catches_up_from_the_log_of_a_new_leader() {
    let mut script = start(u64::MAX);
    let voters = script.voters();
    cut_off(&script, script.cluster.hosts().len() - 1);
    script.transfer_leadership(voters[1]);
    script.write(voters[1], 50);
    script.pass(Duration::from_secs(2));
    assert!(script.node(voters[1]).status().snapshot_index > 30);

    finish(&mut script);
    assert_eq!(received_bytes(&script.cluster), 0);
}

#[test]
#[ignore = "slow"]
fn node_that_is_ahead_of_a_snapshot_does_not_install_it() {
    for is_voter in [false, true] {
        let mut script = start(0);
        let voters = script.voters();
        let leader = voters[0];
        let receiver = if is_voter { voters[2] } else { script.cluster.hosts().len() - 1 };
        finish(&mut script);
        let installed = |cluster: &Cluster| cluster.total(|metrics| &metrics.snapshots_installed_total);
        let installed_before = installed(&script.cluster);
        let received_before = received_bytes(&script.cluster);

        // The node applies the entries, but the leader never learns that, and purges them.
        let acknowledged = script.node(receiver).status().applied_index;
        script.impair(&[(&[leader], &[receiver], Effect::ClogResponses)]);
        script.write(leader, 30);
        cut_off(&script, receiver);
        script.until("a purged log", |cluster| {
            cluster.hosts()[leader].node().unwrap().status().purged_index > acknowledged
        });
        assert!(script.node(receiver).status().applied_index >= script.node(leader).status().snapshot_index);

        script.impair(&[]);
        script.until("a snapshot", |cluster| received_bytes(cluster) > received_before);
        finish(&mut script);
        assert_eq!(installed(&script.cluster), installed_before, "voter: {is_voter}");
    }
}

#[test]
#[ignore = "slow"]
fn snapshot_transfer_survives_changes_of_leader_and_restarts() {
    for (is_voter, restarts_supplier, restarts_receiver) in [
        (false, false, false),
        (false, true, false),
        (false, false, true),
        (false, true, true),
        (true, false, false),
    ] {
        println!("voter: {is_voter}, restarts: supplier {restarts_supplier}, receiver {restarts_receiver}");
        let mut script = start(64 << 10);
        let voters = script.voters();
        let receiver = if is_voter { voters[2] } else { script.cluster.hosts().len() - 1 };
        let size = receive_part(&mut script, receiver);

        // The supplier also gets a newer snapshot, so that only the transfer keeps the older one.
        script.transfer_leadership(voters[1]);
        script.write(voters[1], 25);
        script.pass(Duration::from_millis(600));
        assert!(script.node(receiver).status().receiving.is_some(), "the transfer ended too early");
        for (host, restarts) in [(voters[0], restarts_supplier), (receiver, restarts_receiver)] {
            if restarts {
                script.cluster.crash(&mut script.sim, host);
                script.pass(Duration::from_secs(1));
                script.cluster.restart(&mut script.sim, host);
            }
        }

        finish(&mut script);
        // A chunk that is being written when its connection breaks is not counted.
        let received = received_bytes(&script.cluster);
        assert!((size / 2..=size).contains(&received), "received {received} bytes of {size}");
    }
}

#[test]
#[ignore = "slow"]
fn province_gets_the_snapshot_of_the_new_leader_if_its_supplier_is_gone() {
    let mut script = start(64 << 10);
    let supplier = script.voters()[0];
    let province = script.cluster.hosts().len() - 1;
    receive_part(&mut script, province);

    script.cluster.crash(&mut script.sim, supplier);
    script.impair(&[]);
    script.until("a snapshot of the new leader", |cluster| {
        cluster.total(|metrics| &metrics.snapshots_installed_total) > 0
    });

    script.cluster.restart(&mut script.sim, supplier);
    finish(&mut script);
}

#[test]
#[ignore = "slow"]
fn voter_leaves_a_slow_supplier_if_the_cluster_needs_it() {
    let mut script = start(64 << 10);
    let [supplier, other, lagging] = script.voters()[..] else { panic!("the script is for three voters") };
    receive_part(&mut script, lagging);

    // The supplier would need minutes for the rest.
    script.impair(&[
        (&[supplier], &[lagging], Effect::Trickle(Duration::from_secs(1))),
        (&[supplier], &[other], Effect::Reset),
        (&[other, lagging], &[supplier], Effect::Reset),
    ]);
    script
        .run(async move |cluster| writes_resume(&[client(&cluster, other)], Duration::from_secs(15)).await)
        .unwrap();
    finish(&mut script);
}
