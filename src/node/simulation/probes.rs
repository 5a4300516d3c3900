//! Tests the readiness probes during leader changes and loss of quorum.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use dancu_runtime::config::Role;
use turmoil::Sim;

use super::cluster::{Cluster, Host};
use super::elections::cluster_at;
use super::{TIMEOUT, operator};

/// Longer than the grace period for an election.
const LONG: Duration = Duration::from_secs(15);

/// Runs the simulation until `condition` holds.
fn until(sim: &mut Sim<'_>, what: &str, condition: impl Fn() -> bool) {
    let latest = sim.elapsed() + TIMEOUT;
    while !condition() {
        sim.step().unwrap();
        assert!(sim.elapsed() < latest, "in vain: {what}");
    }
}

/// Forms one cluster of all nodes. Never returns, because that would end the simulation.
async fn form(cluster: Cluster, formed: Rc<Cell<bool>>) -> turmoil::Result {
    operator::form(&cluster).await?;
    formed.set(true);
    std::future::pending().await
}

#[test]
fn nodes_stay_ready_in_an_election_but_not_without_a_majority() {
    let (mut sim, cluster) = cluster_at(Duration::from_millis(10));
    let formed = Rc::new(Cell::new(false));
    sim.client("operator", form(cluster.clone(), formed.clone()));
    until(&mut sim, "a whole cluster", || formed.get() && cluster.is_healthy());

    let leader = cluster.leader().unwrap();
    cluster.crash(&mut sim, leader);
    let nodes = || cluster.hosts().iter().filter_map(Host::node);
    until(&mut sim, "another leader", || {
        nodes().for_each(|node| assert_eq!(node.readiness(), Ok(())));
        cluster.leader().is_some()
    });

    let central = cluster.hosts().iter().enumerate().filter(|(_, host)| host.role == Role::Central);
    let running: Vec<_> = central.filter(|(_, host)| host.node().is_some()).map(|(i, _)| i).collect();
    for host in &running[1..] {
        cluster.crash(&mut sim, *host);
    }
    let since = sim.elapsed();
    while sim.elapsed() < since + LONG {
        sim.step().unwrap();
    }
    for node in nodes() {
        let why = node.readiness().unwrap_err();
        assert!(why.contains("no leader has confirmed this node for"), "{why}");
        assert_eq!(node.serves_stale(), Ok(()));
    }
    cluster.restart(&mut sim, running[1]);
    cluster.restart(&mut sim, leader);
    until(&mut sim, "ready nodes", || nodes().count() > 3 && nodes().all(|node| node.readiness().is_ok()));
}
