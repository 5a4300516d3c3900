//! Runs a simulated cluster through a fixed sequence of faults, in straight-line code.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use dancu_client::{Certificates, Client};
use dancu_proto::registry::CreatePerson;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_testkit::people::citizen;
use dancu_testkit::simulated::{Effect, LinkFault, set_link_faults};
use dancu_ui::readiness;
use turmoil::Sim;

use super::cluster::Cluster;
use super::elections::{cluster_with, until};
use super::{operator, print_logs_if_requested};
use crate::raft::Node;

pub struct Script {
    pub sim: Sim<'static>,
    pub cluster: Cluster,
    clients_started: u32,
    people_created: u32,
}

impl Script {
    /// Forms a cluster of nearby nodes.
    pub fn start(adjust: impl Fn(&mut NodeConfig)) -> Self {
        print_logs_if_requested();
        set_link_faults(Vec::new());
        let (sim, cluster) = cluster_with(Duration::from_millis(2), adjust);
        let mut script = Self { sim, cluster, clients_started: 0, people_created: 0 };
        script.run(async |cluster| operator::form(&cluster).await.unwrap());
        script
    }

    /// Runs a client to its end.
    pub fn run<T: 'static>(&mut self, client: impl AsyncFnOnce(Cluster) -> T + 'static) -> T {
        let result = Rc::new(RefCell::new(None));
        let returned = result.clone();
        let cluster = self.cluster.clone();
        self.clients_started += 1;
        self.sim.client(format!("client{}", self.clients_started), async move {
            let value = client(cluster).await;
            returned.replace(Some(value));
            Ok(())
        });

        self.until("the end of a client", |_| result.borrow().is_some());
        result.take().unwrap()
    }

    pub fn until(&mut self, what: &str, holds: impl Fn(&Cluster) -> bool) {
        until(&mut self.sim, &self.cluster, what, || holds(&self.cluster))
            .unwrap_or_else(|why| panic!("{why}"));
    }

    /// Lets simulated time pass.
    pub fn pass(&mut self, duration: Duration) {
        self.run(async move |_| tokio::time::sleep(duration).await);
    }

    pub fn node(&self, host: usize) -> Arc<Node> {
        self.cluster.hosts()[host].node().unwrap()
    }

    /// The leader, followed by the other voters.
    pub fn voters(&self) -> Vec<usize> {
        let leader = self.cluster.leader().unwrap();
        let hosts = self.cluster.hosts();
        let mut voters: Vec<_> = (0..hosts.len()).filter(|host| hosts[*host].role == Role::Central).collect();
        voters.sort_by_key(|voter| *voter != leader);
        voters
    }

    /// Creates people through a node, one in each log entry.
    pub fn write(&mut self, host: usize, people: u32) {
        let numbers = self.people_created..self.people_created + people;
        self.people_created = numbers.end;
        self.run(async move |cluster| {
            let client = client(&cluster, host);
            for number in numbers {
                let create = CreatePerson { person: Some(citizen(number)), accept_existing: false };
                client.create(client.context(), create).await.unwrap();
            }
        });
    }

    pub fn transfer_leadership(&mut self, to: usize) {
        let id = self.node(to).member().node_id;
        self.run(async move |cluster| client(&cluster, to).transfer_leadership(id).await.unwrap());
        self.until("the new leader", |cluster| cluster.leader() == Some(to));
    }

    /// Replaces all link faults. Each item gives an effect to the connections from its callers to its callees.
    pub fn impair(&self, faults: &[(&[usize], &[usize], Effect)]) {
        let address = |host: &usize| self.sim.lookup(self.cluster.hosts()[*host].name.as_str());
        let mut all = Vec::new();
        for (callers, callees, effect) in faults {
            for caller in callers.iter().map(address) {
                let fault = |callee| LinkFault { caller, callee, path: None, effect: *effect };
                all.extend(callees.iter().map(address).map(fault));
            }
        }
        set_link_faults(all);
    }
}

/// A client of one node.
pub fn client(cluster: &Cluster, host: usize) -> Client {
    readiness::only(&cluster.client_addresses()[host], &Certificates::default()).unwrap()
}
