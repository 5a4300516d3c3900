//! Checks liveness under gray failures, in which a node keeps running but its disk or its peer port does not work properly.
//!
//! Each simulation run begins with one gray failure. While the failure lasts, writes must resume on all healthy nodes, and the
//! cluster's status must report the failure. The simulation checks this and only then heals the failure. The check has a phase
//! of its own because the faults in the rest of the run are too short and overlap too much.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use dancu_client::{Certificates, Client};
use dancu_proto::cluster::NodeStatus;
use dancu_runtime::config::Role;
use dancu_testkit::liveness::{status_reports, writes_resume};
use dancu_ui::cluster::diagnosis::{Diagnosis, Finding};
use dancu_ui::readiness;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use tokio::time::{Instant, sleep};

use super::cluster::Cluster;
use super::elections::cluster_at;
use super::{TICK, operator};
use dancu_testkit::simulated::{GrayFault, set_gray_fault};

/// The time within which writes must resume and the status must report a fault, for nearby and for distant nodes. Both allow for
/// an election with split votes.
const LIMITS: [Duration; 2] = [Duration::from_secs(8), Duration::from_secs(20)];

/// An fsync delay that counts as a stall, even though each log write, with its two fsyncs, stays within the stall limit.
const STALLING_DELAY: Duration = Duration::from_millis(700);

/// A gray failure.
#[derive(Clone, Copy, Debug)]
pub struct Gray {
    gray_fault: GrayFault,
    victim: Victim,
    limit: Duration,
}

#[derive(Clone, Copy, Debug)]
enum Victim {
    Leader,
    Host(usize),
    /// All voters but the leader.
    Followers,
}

impl Gray {
    /// Draws a random gray failure.
    pub fn draw(cluster: &Cluster, is_far: bool, random: &mut ChaCha8Rng) -> Self {
        let gray_faults =
            [GrayFault::HungDisk, GrayFault::Inbound, GrayFault::SlowDisk(Duration::from_millis(150))];
        let (gray_fault, any) =
            (gray_faults[random.random_range(0..3)], random.random_range(0..cluster.hosts().len()));
        let victim = match random.random_range(0..5) {
            0 if gray_fault == GrayFault::HungDisk => Victim::Followers,
            0 | 1 => Victim::Host(any),
            _ => Victim::Leader,
        };
        Self { gray_fault, victim, limit: LIMITS[usize::from(is_far)] }
    }

    /// Injects the failure, checks the cluster's reaction, and heals the failure. Other clients must be writing meanwhile.
    pub async fn check(self, cluster: &Cluster) -> Result<(), String> {
        let leader = loop {
            match cluster.leader() {
                Some(leader) => break leader,
                None => sleep(Duration::from_millis(20)).await,
            }
        };
        let is_sick = |host: &usize| match self.victim {
            Victim::Leader => *host == leader,
            Victim::Host(victim) => *host == victim,
            Victim::Followers => *host != leader && cluster.hosts()[*host].role == Role::Central,
        };
        let (sick, healthy): (Vec<_>, Vec<_>) = (0..cluster.hosts().len()).partition(is_sick);
        let set = |is_on| {
            sick.iter().for_each(|host| set_gray_fault(&cluster.hosts()[*host].name, self.gray_fault, is_on));
        };
        let all = clients(cluster);
        let healthy: Vec<_> = healthy.into_iter().map(|host| all[host].clone()).collect();
        let finding = |nodes: &[NodeStatus]| Diagnosis::of(nodes).finding;
        set(true);
        let judged = match (self.victim, self.gray_fault) {
            (Victim::Followers, _) => {
                status_reports(&all, self.limit, |nodes| finding(nodes) == Finding::NoWrites).await
            }
            (_, GrayFault::SlowDisk(delay)) if delay < STALLING_DELAY => {
                writes_resume(&all, self.limit).await.map(drop)
            }
            _ => {
                let reported = status_reports(&all, self.limit, |nodes| finding(nodes) != Finding::Well);
                futures::future::try_join(writes_resume(&healthy, self.limit), reported).await.map(drop)
            }
        };
        set(false);
        judged.map_err(|why| format!("{self:?}: {why}{}", cluster.describe()))
    }
}

/// A client for each node.
fn clients(cluster: &Cluster) -> Vec<Client> {
    let only = |address: &String| {
        readiness::only(address, &Certificates::default()).expect("the address is well-formed")
    };
    cluster.client_addresses().iter().map(only).collect()
}

/// Writes through a client forever.
async fn keep_writing(client: Client) {
    loop {
        let _ = writes_resume(std::slice::from_ref(&client), Duration::from_secs(2)).await;
        sleep(Duration::from_millis(50)).await;
    }
}

/// Runs `test` on a formed cluster while a client writes at the first node.
fn simulate(round_trip: Duration, test: impl AsyncFnOnce(&Cluster) -> Result<(), String> + 'static) {
    let (mut sim, cluster) = cluster_at(round_trip);
    sim.client("test", async move {
        operator::form(&cluster).await?;
        tokio::spawn(keep_writing(clients(&cluster).remove(0)));
        Ok(test(&cluster).await?)
    });
    sim.run().unwrap();
}

#[test]
#[ignore = "slow"]
fn stalled_leader_is_replaced_within_five_seconds() {
    for gray_fault in [GrayFault::HungDisk, GrayFault::Inbound, GrayFault::SlowDisk(STALLING_DELAY)] {
        let gray = Gray { gray_fault, victim: Victim::Leader, limit: Duration::from_secs(5) };
        simulate(Duration::from_millis(2), async move |cluster| gray.check(cluster).await);
    }
}

#[test]
#[ignore = "slow"]
fn leader_stays_in_a_cluster_that_is_only_distant_or_slow() {
    for (round_trip_ms, sync_ms) in [(200, 0), (2, 150)] {
        simulate(Duration::from_millis(round_trip_ms), async move |cluster| {
            let terms = || cluster.hosts().iter().map(|host| host.node().unwrap().about().term).max();
            let (before, slow) = (terms(), GrayFault::SlowDisk(Duration::from_millis(sync_ms)));
            cluster.hosts().iter().for_each(|host| set_gray_fault(&host.name, slow, true));
            sleep(Duration::from_secs(30)).await;
            cluster.hosts().iter().for_each(|host| set_gray_fault(&host.name, slow, false));
            assert_eq!((terms(), cluster.total(|metrics| &metrics.leadership_yields_total)), (before, 0));
            Ok(())
        });
    }
}

/// Transfers leadership to a voter whose disk hangs during its election, again and again until the old leader wins the election
/// that follows. Returns whether that transfer succeeded, and the number of terms that it took.
async fn transfer_with_re_election(cluster: &Cluster, disk_recovers: bool) -> (bool, u64) {
    let node = |host: usize| cluster.hosts()[host].node().unwrap();
    let until = async |what: &str, holds: &dyn Fn() -> bool| {
        let begun = Instant::now();
        while !holds() {
            assert!(begun.elapsed() < LIMITS[0], "waiting for {what}{}", cluster.describe());
            sleep(TICK).await;
        }
    };
    loop {
        writes_resume(&clients(cluster), LIMITS[0]).await.unwrap();
        until("all nodes to catch up", &|| cluster.has_converged()).await;
        let old = cluster.leader().unwrap();
        let (successor, term) = ((old + 1) % 3, node(old).about().term);
        let hang = |is_on| set_gray_fault(&cluster.hosts()[successor].name, GrayFault::HungDisk, is_on);
        let disturb = async {
            until("the successor's election", &|| node(old).about().term > term).await;
            hang(true);
            until("the next leader", &|| cluster.leader().is_some_and(|it| node(it).about().term > term + 1))
                .await;
            hang(!disk_recovers);
            cluster.leader()
        };
        let (replica, to) =
            (node(old).replica().unwrap().clone(), node(successor).replica().unwrap().identity.node_id);
        let (result, winner) = futures::future::join(replica.membership.transfer(to), disturb).await;
        hang(false);
        println!("from {old} to {successor}: {winner:?} was elected, and the result is {result:?}");
        if winner == Some(old) {
            return (result.is_ok_and(|leader| leader == to), node(old).about().term - term);
        }
    }
}

#[test]
#[ignore = "slow"]
fn re_elected_leader_repeats_a_transfer_only_if_the_successor_recovers() {
    let (mut sim, cluster) = cluster_at(Duration::from_millis(20));
    sim.client("test", async move {
        operator::form(&cluster).await?;
        assert_eq!(transfer_with_re_election(&cluster, true).await, (true, 3));
        assert_eq!(transfer_with_re_election(&cluster, false).await, (false, 2));
        Ok(())
    });
    sim.run().unwrap();
}

#[test]
#[ignore = "slow"]
fn restarted_province_that_stays_behind_answers_stale_reads() {
    let (mut sim, cluster) = cluster_at(Duration::from_millis(2));
    let (forming, is_formed) = (cluster.clone(), Rc::new(Cell::new(false)));
    let formed = is_formed.clone();
    sim.client("writer", async move {
        operator::form(&forming).await?;
        formed.set(true);
        keep_writing(clients(&forming).remove(0)).await;
        Ok(())
    });
    while !is_formed.get() {
        sim.step().unwrap();
    }
    let province = cluster.hosts().len() - 1;
    cluster.crash(&mut sim, province);
    // A write to its log takes 1.4 s, which is longer than the timeout of a ReadIndex round.
    set_gray_fault(&cluster.hosts()[province].name, GrayFault::SlowDisk(STALLING_DELAY), true);
    cluster.restart(&mut sim, province);
    let latest = sim.elapsed() + Duration::from_secs(15);
    while cluster.hosts()[province].node().is_none_or(|node| node.serves_stale().is_err()) {
        sim.step().unwrap();
        assert!(sim.elapsed() < latest, "{}", cluster.describe());
    }
}

#[test]
#[ignore = "slow"]
fn crawling_disks_everywhere_are_no_stall() {
    simulate(Duration::from_millis(2), async |cluster| {
        let slow = GrayFault::SlowDisk(STALLING_DELAY / 2);
        cluster.hosts().iter().for_each(|host| set_gray_fault(&host.name, slow, true));
        for _ in 0..100 {
            sleep(Duration::from_millis(250)).await;
            for node in cluster.hosts().iter().filter_map(super::cluster::Host::node) {
                assert_eq!(node.replica().unwrap().stalls.of_disk(), None);
            }
        }
        cluster.hosts().iter().for_each(|host| set_gray_fault(&host.name, slow, false));
        assert_eq!(cluster.total(|metrics| &metrics.leadership_yields_total), 0);
        Ok(())
    });
}
