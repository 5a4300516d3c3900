//! Tests that a leader is elected with the default settings at any latency between the nodes, and that learners (provincial
//! nodes) keep serving reads during an election.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use dancu_client::Certificates;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{CreatePerson, PersonKey, ReadOptions};
use dancu_runtime::config::{NodeConfig, Role};
use dancu_testkit::people::citizen;
use dancu_ui::readiness;
use rand::SeedableRng as _;
use rand_chacha::ChaCha8Rng;
use turmoil::Sim;

use super::cluster::Cluster;
use super::{TICK, TIMEOUT, operator};
use dancu_testkit::simulated;

/// Runs the simulation until `done`; returns the simulated time that it took.
pub fn until(
    sim: &mut Sim<'_>,
    cluster: &Cluster,
    what: &str,
    done: impl Fn() -> bool,
) -> Result<Duration, String> {
    let begun = sim.elapsed();
    while !done() {
        sim.step().map_err(|error| format!("a host ended: {error}"))?;
        if sim.elapsed() - begun > TIMEOUT {
            return Err(format!("{what}: not after {} s: {}", TIMEOUT.as_secs(), cluster.describe()));
        }
    }
    Ok(sim.elapsed() - begun)
}

/// Starts nodes that wait for a cluster, with this round-trip time between any two of them.
pub fn cluster_at(round_trip: Duration) -> (Sim<'static>, Cluster) {
    cluster_with(round_trip, |_| ())
}

/// Like [`cluster_at`], with adjusted settings.
pub fn cluster_with(round_trip: Duration, adjust: impl Fn(&mut NodeConfig)) -> (Sim<'static>, Cluster) {
    simulated::seed(1);
    let way = (round_trip / 2).max(Duration::from_micros(100));
    let mut sim = turmoil::Builder::new()
        .rng_seed(1)
        .tick_duration(TICK)
        .simulation_duration(Duration::from_secs(600))
        .min_message_latency(way)
        .max_message_latency(way)
        .tcp_capacity(4096)
        .build();
    let cluster = Cluster::start_with(&mut sim, &mut ChaCha8Rng::seed_from_u64(1), adjust);
    (sim, cluster)
}

/// The time until the first leader of a new cluster, and until the next one after its crash.
fn leaders_at(round_trip: Duration) -> Result<[Duration; 2], String> {
    let (mut sim, cluster) = cluster_at(round_trip);
    let forming = cluster.clone();
    sim.client("operator", async move {
        operator::form(&forming).await?;
        std::future::pending().await
    });
    let first = until(&mut sim, &cluster, "the first leader", || cluster.leader().is_some())?;
    until(&mut sim, &cluster, "the whole cluster", || cluster.is_healthy())?;
    let leader = cluster.leader().ok_or("the leader is gone")?;
    cluster.crash(&mut sim, leader);
    let next = until(&mut sim, &cluster, "the next leader", || cluster.leader().is_some())?;
    Ok([first, next])
}

#[test]
fn leader_is_elected_at_any_distance() {
    for round_trip_ms in [0, 30, 80, 200] {
        let [first, next] = leaders_at(Duration::from_millis(round_trip_ms))
            .unwrap_or_else(|why| panic!("round trip of {round_trip_ms} ms: {why}"));
        println!("round trip {round_trip_ms} ms: first leader after {first:.1?}, the next after {next:.1?}");
        // Simulated time does not depend on the speed of the machine.
        assert!(first < Duration::from_secs(8) && next < Duration::from_secs(8));
    }
}

/// Reads one person on a provincial node in a loop, and records the highest latency in `longest`.
async fn read_at_province(cluster: Cluster, longest: Rc<Cell<Duration>>) -> turmoil::Result {
    operator::form(&cluster).await?;
    let province = cluster.hosts().iter().position(|host| host.role == Role::Provincial);
    let address = &cluster.client_addresses()[province.ok_or("no province")?];
    let client = readiness::only(address, &Certificates::default())?;
    let create = CreatePerson { person: Some(citizen(1)), accept_existing: false };
    client.create(client.context(), create).await?;
    let key = PersonKey { key: Some(Key::PersonalId(citizen(1).personal_id)) };
    loop {
        let begun = tokio::time::Instant::now();
        client.read(key.clone(), ReadOptions::default()).await?;
        longest.set(longest.get().max(begun.elapsed()));
    }
}

#[test]
fn province_answers_while_there_is_no_leader() {
    const ROUND_TRIP: Duration = Duration::from_millis(50);
    let (mut sim, cluster) = cluster_at(ROUND_TRIP);
    let longest = Rc::new(Cell::new(Duration::ZERO));
    sim.client("reader", read_at_province(cluster.clone(), longest.clone()));
    let reads = || longest.get() > Duration::ZERO && cluster.is_healthy();
    until(&mut sim, &cluster, "the first read", reads).unwrap();
    // Wait until the nodes have finished the writes that they make at startup.
    let quiet = sim.elapsed() + Duration::from_secs(5);
    while sim.elapsed() < quiet {
        sim.step().unwrap();
    }
    longest.set(Duration::ZERO);
    let leader = cluster.leader().unwrap();
    cluster.crash(&mut sim, leader);
    let without = until(&mut sim, &cluster, "the next leader", || cluster.leader().is_some()).unwrap();
    let longest = longest.get();
    println!("{without:.1?} without a leader; the longest read took {longest:.1?}");
    assert!(longest > Duration::ZERO && longest < 6 * ROUND_TRIP && longest < without);
}
