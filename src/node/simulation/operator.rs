//! A simulated operator, who uses the administration API to form the cluster and to replace nodes that have lost their data.

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::Duration;

use dancu_client::{Certificates, Client, ClientOptions};
use dancu_proto::cluster::NodeStatus;
use dancu_runtime::config::Role;
use dancu_ui::readiness;

use super::cluster::{Cluster, Host};

/// Pause between two checks.
const PAUSE: Duration = Duration::from_millis(50);
/// Timeout for forming the whole cluster.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Instructions for the operator: hosts whose node must be replaced, with the old node's id.
#[derive(Clone, Default)]
pub struct Orders(Rc<RefCell<Vec<(usize, u64)>>>);

impl Orders {
    /// Orders the replacement of the node on this host, which had the id `old`.
    pub fn replace(&self, host: usize, old: u64) {
        self.0.borrow_mut().push((host, old));
    }

    /// Whether the replacement of this host's node is still pending.
    pub fn is_open(&self, host: usize) -> bool {
        self.0.borrow().iter().any(|(open, _)| *open == host)
    }

    /// Whether no replacement is pending.
    pub fn is_empty(&self) -> bool {
        self.0.borrow().is_empty()
    }
}

/// Forms one cluster of all nodes.
pub async fn form(cluster: &Cluster) -> Result<(), String> {
    let clients: Vec<Client> = cluster
        .client_addresses()
        .iter()
        .map(|address| readiness::only(address, &Certificates::default()))
        .collect::<Result<_, _>>()
        .map_err(text)?;
    for client in &clients {
        while readiness::local_status(client).await.is_err() {
            tokio::time::sleep(PAUSE).await;
        }
    }
    let central = cluster.hosts().iter().filter(|host| host.role == Role::Central);
    clients[0].init(central.map(Host::peer_address).collect()).await.map_err(text)?;
    for host in cluster.hosts().iter().filter(|host| host.role == Role::Provincial) {
        readiness::add(&clients[0], &host.peer_address(), TIMEOUT).await.map_err(text)?;
    }
    for client in &clients {
        readiness::ready(client, TIMEOUT).await.map_err(text)?;
    }
    Ok(())
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// Executes orders forever.
pub async fn work(cluster: &Cluster, orders: &Orders) -> Infallible {
    let deadline = Duration::from_secs(3);
    let options = ClientOptions { deadline, agency_id: "operator".to_owned(), ..ClientOptions::default() };
    let one = |address| Client::connect(vec![address], options.clone()).expect("the address is well-formed");
    let clients: Vec<Client> = cluster.client_addresses().into_iter().map(one).collect();
    loop {
        let order = orders.0.borrow().first().copied();
        if let Some((host, old)) = order {
            replace(&clients, &cluster.hosts()[host], old).await;
            orders.0.borrow_mut().retain(|(open, _)| *open != host);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Removes the node that was on the host, adds the waiting one, and gives it the same role. Each step is retried until the
/// cluster confirms it, because responses may be lost or outdated.
async fn replace(clients: &[Client], host: &Host, old: u64) {
    loop {
        if let Some((client, all)) = members(clients).await {
            let found = all.iter().find(|one| is(one, &host.name));
            let id = found.and_then(|found| found.member.as_ref()).map(|member| member.node_id);
            let outcome = match (id, host.role) {
                (None, _) => client.add_node(host.peer_address()).await.map(drop),
                (Some(id), _) if id <= old => client.remove_node(id).await,
                (Some(id), Role::Central) if found.is_some_and(|found| !found.voter) => {
                    client.promote(id).await
                }
                (Some(_), _) => return,
            };
            tracing::info!(host = host.name, old, id, ?outcome, "a step of a replacement");
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn is(status: &NodeStatus, name: &str) -> bool {
    status.member.as_ref().is_some_and(|member| member.name == name)
}

/// A client of a reachable member, and all members as that node knows them.
async fn members(clients: &[Client]) -> Option<(&Client, Vec<NodeStatus>)> {
    for client in clients {
        match client.status(false).await {
            // A waiting node does not know any others.
            Ok(status) if status.nodes.len() > 1 => return Some((client, status.nodes)),
            _ => {}
        }
    }
    None
}
