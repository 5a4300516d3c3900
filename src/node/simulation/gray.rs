//! Liveness under gray failures. Each run begins with one that lasts until it has been judged: writes must resume at all healthy nodes,
//! and no node's status may hide it. The faults that follow are too short and overlap too much for that.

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
use tokio::time::sleep;

use super::cluster::Cluster;
use super::elections::cluster_at;
use super::operator;
use crate::testing::simulated::{Ailment, set_ailment};

/// The time in which writes must resume and the status must report a fault, among near and among distant nodes. Both allow for an
/// election with split votes.
const LIMITS: [Duration; 2] = [Duration::from_secs(8), Duration::from_secs(20)];

/// A delay of syncs that counts as a stall, although each write of the log, with its two syncs, stays within the limit.
const CRAWL: Duration = Duration::from_millis(700);

/// A gray failure.
#[derive(Clone, Copy, Debug)]
pub struct Gray {
    ailment: Ailment,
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
    /// A random one.
    pub fn draw(cluster: &Cluster, is_far: bool, random: &mut ChaCha8Rng) -> Self {
        let ailments = [Ailment::HungDisk, Ailment::Inbound, Ailment::SlowDisk(Duration::from_millis(150))];
        let (ailment, any) =
            (ailments[random.random_range(0..3)], random.random_range(0..cluster.hosts().len()));
        let victim = match random.random_range(0..5) {
            0 if ailment == Ailment::HungDisk => Victim::Followers,
            0 | 1 => Victim::Host(any),
            _ => Victim::Leader,
        };
        Self { ailment, victim, limit: LIMITS[usize::from(is_far)] }
    }

    /// Injects the failure, judges the cluster, and heals it. Other clients must be writing.
    pub async fn judge(self, cluster: &Cluster) -> Result<(), String> {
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
            sick.iter().for_each(|host| set_ailment(&cluster.hosts()[*host].name, self.ailment, is_on));
        };
        let all = clients(cluster);
        let healthy: Vec<_> = healthy.into_iter().map(|host| all[host].clone()).collect();
        let finding = |nodes: &[NodeStatus]| Diagnosis::of(nodes).finding;
        set(true);
        let judged = match (self.victim, self.ailment) {
            (Victim::Followers, _) => {
                status_reports(&all, self.limit, |nodes| finding(nodes) == Finding::NoWrites).await
            }
            (_, Ailment::SlowDisk(delay)) if delay < CRAWL => writes_resume(&all, self.limit).await.map(drop),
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

/// Writes through a client for ever.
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
fn stalled_leader_is_replaced_within_five_seconds() {
    for ailment in [Ailment::HungDisk, Ailment::Inbound, Ailment::SlowDisk(CRAWL)] {
        let gray = Gray { ailment, victim: Victim::Leader, limit: Duration::from_secs(5) };
        simulate(Duration::from_millis(2), async move |cluster| gray.judge(cluster).await);
    }
}

#[test]
fn leader_stays_in_a_cluster_that_is_only_distant_or_slow() {
    for (round_trip_ms, sync_ms) in [(200, 0), (2, 150)] {
        simulate(Duration::from_millis(round_trip_ms), async move |cluster| {
            let terms = || cluster.hosts().iter().map(|host| host.node().unwrap().about().term).max();
            let (before, slow) = (terms(), Ailment::SlowDisk(Duration::from_millis(sync_ms)));
            cluster.hosts().iter().for_each(|host| set_ailment(&host.name, slow, true));
            sleep(Duration::from_secs(30)).await;
            cluster.hosts().iter().for_each(|host| set_ailment(&host.name, slow, false));
            assert_eq!((terms(), cluster.total(|metrics| &metrics.leadership_yields_total)), (before, 0));
            Ok(())
        });
    }
}

#[test]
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
    // A write to its log takes 1.4 s: longer than a read round.
    set_ailment(&cluster.hosts()[province].name, Ailment::SlowDisk(CRAWL), true);
    cluster.restart(&mut sim, province);
    let latest = sim.elapsed() + Duration::from_secs(15);
    while cluster.hosts()[province].node().is_none_or(|node| node.serves_stale().is_err()) {
        sim.step().unwrap();
        assert!(sim.elapsed() < latest, "{}", cluster.describe());
    }
}

#[test]
fn crawling_disks_everywhere_are_no_stall() {
    simulate(Duration::from_millis(2), async |cluster| {
        let slow = Ailment::SlowDisk(CRAWL / 2);
        cluster.hosts().iter().for_each(|host| set_ailment(&host.name, slow, true));
        for _ in 0..100 {
            sleep(Duration::from_millis(250)).await;
            for node in cluster.hosts().iter().filter_map(super::cluster::Host::node) {
                assert_eq!(node.replica().unwrap().stalls.of_disk(), None);
            }
        }
        cluster.hosts().iter().for_each(|host| set_ailment(&host.name, slow, false));
        assert_eq!(cluster.total(|metrics| &metrics.leadership_yields_total), 0);
        Ok(())
    });
}
