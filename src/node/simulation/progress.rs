//! Checks that a healthy majority always makes progress, whatever the other nodes and links do.
//!
//! After its random faults, each run heals only one majority of the voters and the links among them
//! (`nemesis::majority`). Writes must then resume. The tests in this file arrange the cases that once stopped them.

use std::time::Duration;

use dancu_testkit::liveness::writes_resume;
use dancu_testkit::simulated::Effect;
use futures::future::select_ok;
use tokio::time::sleep;

use super::cluster::Cluster;
use super::script::{Script, client};

/// The new faults outside the majority begin within this time.
pub const LATEST_FAULT: Duration = Duration::from_secs(1);

/// The further time after which the leader has felt the new faults. An earlier write would prove nothing.
const SETTLING: Duration = Duration::from_secs(1);

/// The time within which writes must resume. It allows for a leader whose earlier yields have raised its stall
/// limit, and for connections that time out only after 20 seconds.
const LIMIT: Duration = Duration::from_secs(35);

/// Waits until any node acknowledges a write. A node of the majority may be unable to reach a working leader
/// outside it, and its clients then fail over.
pub async fn check(cluster: &Cluster) -> Result<(), String> {
    sleep(LATEST_FAULT + SETTLING).await;
    let writing = (0..cluster.hosts().len())
        .map(|host| Box::pin(async move { writes_resume(&[client(cluster, host)], LIMIT).await }));
    select_ok(writing).await.map(drop).map_err(|why| format!("{why}{}", cluster.describe()))
}

#[test]
fn leader_that_can_be_called_but_cannot_call_is_replaced() {
    let mut script = Script::start(|_| ());
    let voters = script.voters();
    let (leader, followers) = voters.split_at(1);

    // One follower lacks a committed entry. It learns of that entry from the leader twice a second.
    let lagging = followers[0];
    script.impair(&[(leader, &[lagging], Effect::Reset)]);
    script.write(leader[0], 1);
    script.impair(&[(leader, followers, Effect::Reset)]);

    // Reads make it ask more often than any election timeout.
    let resumed = script.run(async move |cluster| {
        let node = cluster.hosts()[lagging].node().unwrap();
        let reading = async {
            loop {
                let deadline = tokio::time::Instant::now() + Duration::from_millis(100);
                drop(node.read(crate::raft::ReadMode::Linearizable, deadline).await);
                tokio::time::sleep_until(deadline).await;
            }
        };
        let clients = [client(&cluster, lagging)];
        tokio::select! {
            biased;
            resumed = writes_resume(&clients, Duration::from_secs(5)) => resumed,
            never = reading => never,
        }
    });
    resumed.unwrap();
}

#[test]
#[ignore = "slow"]
fn leader_that_nobody_can_call_is_replaced_although_it_reaches_only_one_follower() {
    for effect in [Effect::Reset, Effect::ClogRequests] {
        let mut script = Script::start(|_| ());
        let [leader, reached, other] = script.voters()[..] else { panic!("the script is for three voters") };
        script.impair(&[(&[reached, other], &[leader], effect), (&[leader], &[other], effect)]);

        let limit = Duration::from_secs(7);
        script.run(async move |cluster| writes_resume(&[client(&cluster, other)], limit).await).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn leader_whose_lease_keeps_expiring_reports_that_and_is_replaced() {
    for round_trip_ms in [450, 500, 550, 585] {
        let mut script = Script::start(|_| ());
        script.pass(Duration::from_secs(3));
        let voters = script.voters();
        let leader = voters[0];
        for follower in &voters[1..] {
            let [one, other] = [leader, *follower].map(|host| script.cluster.hosts()[host].name.as_str());
            script.sim.set_link_latency(one, other, Duration::from_millis(round_trip_ms / 2));
        }

        let begun = script.sim.elapsed();
        script.until("the leader to fail its probe for writes", |cluster| {
            cluster.hosts()[leader].node().unwrap().serves_writes().is_err()
        });
        script.until("another leader", |cluster| cluster.leader().is_some_and(|next| next != leader));
        let took = script.sim.elapsed() - begun;
        assert!(took < Duration::from_secs(7), "{took:?} at a round trip of {round_trip_ms} ms");
    }
}
