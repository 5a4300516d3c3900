//! Tests that requests in a cluster of distant nodes take only the unavoidable number of round trips.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use dancu_client::{Certificates, Client};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{CreatePerson, PersonKey, ReadOptions};
use dancu_runtime::config::Role;
use dancu_testkit::people::citizen;
use dancu_ui::readiness;
use futures::future::join_all;
use tokio::time::{Instant, sleep};

use super::cluster::Cluster;
use super::elections::cluster_at;
use super::{TIMEOUT, operator};

const ROUND_TRIP: Duration = Duration::from_millis(100);
/// Number of clients, which call at different times.
const CLIENTS: u32 = 10;
/// Calls per client.
const CALLS_PER_CLIENT: u32 = 9;

/// The called node, the operation, the number of necessary round trips, and the median latency.
type Measurements = Vec<(&'static str, &'static str, u32, Duration)>;

/// The median latency of many calls that start at different offsets within a round trip. The median is used because a simulated
/// disk is occasionally slow.
async fn median<F: Future<Output = Duration>>(call: impl Fn(u32) -> F) -> Duration {
    let mut took = Vec::new();
    for again in 0..CALLS_PER_CLIENT {
        let calls = (0..CLIENTS).map(|place| {
            let call = call(again * CLIENTS + place);
            async move {
                sleep(ROUND_TRIP * place / CLIENTS).await;
                call.await
            }
        });
        took.extend(join_all(calls).await);
    }
    took.sort_unstable();
    took[took.len() / 2]
}

async fn measure(cluster: &Cluster) -> Result<Measurements, Box<dyn std::error::Error>> {
    let only = |address: &String| readiness::only(address, &Certificates::default());
    let clients: Vec<Client> = cluster.client_addresses().iter().map(only).collect::<Result<_, _>>()?;
    let leader = cluster.leader().ok_or("no leader")?;
    let follower = (0..clients.len()).find(|node| *node != leader).ok_or("no follower")?;
    let province =
        cluster.hosts().iter().position(|host| host.role == Role::Provincial).ok_or("no province")?;
    let mut measurements = Measurements::new();
    for (round, (place, node, read, write)) in
        (0..).zip([("leader", leader, 1, 1), ("follower", follower, 1, 2), ("province", province, 1, 2)])
    {
        let client = &clients[node];
        let create = |number| async move {
            let begun = Instant::now();
            let person = Some(citizen(round * 1000 + number));
            let written =
                client.create(client.context(), CreatePerson { person, accept_existing: false }).await;
            written.expect("it is written");
            begun.elapsed()
        };
        // The first call opens the connections.
        create(900).await;
        measurements.push((place, "write", write, median(create).await));
        let key = || PersonKey { key: Some(Key::PersonalId(citizen(round * 1000 + 900).personal_id)) };
        let ask = |_| async {
            let begun = Instant::now();
            client.read(key(), ReadOptions::default()).await.expect("the person is there");
            begun.elapsed()
        };
        measurements.push((place, "read", read, median(ask).await));
    }
    Ok(measurements)
}

#[test]
#[ignore = "slow"]
fn calls_take_only_the_necessary_round_trips() {
    let (mut sim, cluster) = cluster_at(ROUND_TRIP);
    let measurements = Rc::new(RefCell::new(Measurements::new()));
    let (result, all) = (measurements.clone(), cluster.clone());
    sim.client("callers", async move {
        operator::form(&all).await?;
        while !all.is_healthy() {
            sleep(Duration::from_millis(50)).await;
        }
        let measured = measure(&all).await?;
        *result.borrow_mut() = measured;
        Ok(())
    });
    for host in cluster.hosts() {
        sim.set_link_latency("callers", host.name.as_str(), Duration::from_micros(100));
    }
    while !sim.step().unwrap() {
        assert!(sim.elapsed() < 2 * TIMEOUT, "{}", cluster.describe());
    }
    for (place, call, round_trips, took) in measurements.take() {
        println!("{call} at the {place}: {took:?}");
        // Half a round trip is allowed for syncs and for the ticks of the simulation.
        let most = ROUND_TRIP * round_trips + ROUND_TRIP / 2;
        assert!(took < most, "a {call} at the {place} takes {took:?}, and {round_trips} round trips");
    }
}
