//! Polls the status of all nodes every two seconds and keeps the latest view of the cluster.
//!
//! Each node reports its own state from memory, so polling works without a quorum, and a hung node delays only its own response.
//! `history.rs` keeps the call rates, replication lags and events (such as leader changes) of the last ten minutes.

pub mod history;
#[cfg(test)]
pub mod samples;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_client::Client;
use dancu_proto::cluster::{NodeState, NodeStatus, StatusResponse};
use dancu_runtime::machine::now_ms;
use dancu_ui::cluster::{BackupHealth, Diagnosis, Finding, id};
use dancu_ui::connect::Connect;
use dancu_ui::language::{Message, localize};
use futures::future::join_all;
use parking_lot::{Mutex, RwLock};
use tokio::time::{MissedTickBehavior, interval, timeout};

use self::history::History;
use crate::m;

/// Interval between polls.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Timeout for one node's response.
const NODE_TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for fetching the member list. It is long enough to fail over from one hung node to a second node.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(4);

/// The cluster at one moment, as the console knows it.
#[derive(Debug, Clone, Default)]
pub struct ClusterView {
    /// The cluster id; empty until a node has responded.
    pub cluster_id: String,
    /// The status of each member, as reported by the member itself or else by another node. The first entry is the node that
    /// supplied the member list.
    pub nodes: Vec<NodeStatus>,
    /// The round-trip time of a status request from this machine, by node id.
    pub distances: BTreeMap<u64, Duration>,
    /// Why no node responds at the moment. If set, the other fields are from the last successful poll.
    pub problem: Option<Message>,
    /// Time of the last response, in milliseconds since 1970; 0 before the first one.
    pub seen_ms: u64,
    /// The last ten minutes.
    pub history: History,
}

impl ClusterView {
    /// The most important problem. Nodes that no longer respond count as unhealthy, whatever they reported last. So does a
    /// cluster without a backup, because a color has no room for the qualification that `dancu cluster status` prints.
    pub fn diagnosis(&self) -> Diagnosis {
        if self.is_new() {
            return Diagnosis { finding: Finding::Waiting, text: localize(m::OVERVIEW_FIRST_POLL) };
        }
        let answering: &[NodeStatus] = if self.problem.is_some() { &[] } else { &self.nodes };
        let diagnosis = Diagnosis::at(answering, self.seen_ms);
        if diagnosis.finding == Finding::Well && BackupHealth::of(answering) == BackupHealth::Absent {
            return Diagnosis { finding: Finding::Trouble, ..diagnosis };
        }
        diagnosis
    }

    /// Whether the first poll is still in progress.
    pub fn is_new(&self) -> bool {
        self.seen_ms == 0 && self.problem.is_none()
    }
}

/// Polls the nodes and holds the latest view.
pub struct Watch {
    client: Client,
    connect: Connect,
    /// One client per node, by address.
    nodes: Mutex<HashMap<String, Client>>,
    view: RwLock<Arc<ClusterView>>,
}

impl Watch {
    /// Starts polling if the user is an operator, because nodes report their status to nobody else. Polling ends with the
    /// process.
    pub fn start(connect: &Connect, client: &Client, is_operator: bool) -> Arc<Self> {
        let watch = Arc::new(Self::new(connect.clone(), client.clone()));
        if is_operator {
            tokio::spawn(watch.clone().run());
        }
        watch
    }

    fn new(connect: Connect, client: Client) -> Self {
        Self { client, connect, nodes: Mutex::default(), view: RwLock::default() }
    }

    async fn run(self: Arc<Self>) {
        let mut rounds = interval(POLL_INTERVAL);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            rounds.tick().await;
            let next = self.poll(&self.view()).await;
            *self.view.write() = Arc::new(next);
        }
    }

    /// The latest view.
    pub fn view(&self) -> Arc<ClusterView> {
        self.view.read().clone()
    }

    /// Calls `ask` concurrently for each node in the latest view. Each node has one second to respond.
    pub async fn ask<T, A: Future<Output = T>>(&self, ask: impl Fn(Client) -> A) -> Vec<(NodeStatus, T)> {
        let view = self.view();
        let clients = view.nodes.iter().filter_map(|node| Some((node.clone(), self.client_of(node)?)));
        join_all(clients.map(|(node, client)| {
            let asked = ask(client);
            async move { (node, asked.await) }
        }))
        .await
    }

    async fn poll(&self, last: &ClusterView) -> ClusterView {
        let reported = timeout(MEMBERS_TIMEOUT, self.client.status(false)).await;
        let reported = reported.map_err(|_| Message::from(m::OVERVIEW_POLL_TIMED_OUT));
        let (cluster_id, members, problem) =
            match reported.and_then(|reported| reported.map_err(|error| error.localizable())) {
                Ok(StatusResponse { cluster_id, nodes }) => {
                    self.discover_endpoints(&nodes).await;
                    (cluster_id, nodes, None)
                }
                Err(problem) => {
                    (last.cluster_id.clone(), last.nodes.iter().map(unknown_status).collect(), Some(problem))
                }
            };
        let answers = join_all(members.into_iter().map(|node| self.node(node))).await;
        let distance = |(node, took): &(NodeStatus, Option<Duration>)| Some((id(node), (*took)?));
        let distances: BTreeMap<u64, Duration> = answers.iter().filter_map(distance).collect();
        if problem.is_some() && distances.is_empty() {
            return ClusterView { problem, ..last.clone() };
        }
        let nodes: Vec<NodeStatus> = answers.into_iter().map(|(node, _)| node).collect();
        let mut history = last.history.clone();
        history.record(&nodes, Instant::now(), now_ms());
        ClusterView { cluster_id, nodes, distances, problem: None, seen_ms: now_ms(), history }
    }

    /// Adds new members to the client's endpoints, so that polling continues even if the endpoints from the command line are
    /// gone.
    async fn discover_endpoints(&self, nodes: &[NodeStatus]) {
        let known = self.client.endpoints();
        let is_new = |node: &NodeStatus| {
            let address = node.member.as_ref().map_or("", |member| member.client_address.as_str());
            !address.is_empty() && !known.iter().any(|known| known == address)
        };
        if nodes.iter().any(is_new) {
            // If this fails, the next poll retries it.
            let _ = timeout(NODE_TIMEOUT, self.client.discover()).await;
        }
    }

    /// Fetches a node's own status and the round-trip time. Falls back to the status that another node reported for it.
    async fn node(&self, reported: NodeStatus) -> (NodeStatus, Option<Duration>) {
        let Some(client) = self.client_of(&reported) else { return (reported, None) };
        let asked = Instant::now();
        match client.status(true).await.ok().and_then(|answer| answer.nodes.into_iter().next()) {
            Some(own) if own.state() != NodeState::Waiting => (own, Some(asked.elapsed())),
            _ => (reported, None),
        }
    }

    /// The client of a node; `None` if its address cannot be used.
    fn client_of(&self, node: &NodeStatus) -> Option<Client> {
        let address = &node.member.as_ref()?.client_address;
        let mut nodes = self.nodes.lock();
        if let Some(client) = nodes.get(address) {
            return Some(client.clone());
        }
        let client = self.connect.client_of(address, NODE_TIMEOUT).ok()?;
        nodes.insert(address.clone(), client.clone());
        Some(client)
    }
}

/// The status of a member about which this poll learned nothing.
fn unknown_status(node: &NodeStatus) -> NodeStatus {
    NodeStatus {
        member: node.member.clone(),
        voter: node.voter,
        staleness_bound_ms: u32::MAX,
        ..NodeStatus::default()
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use dancu_proto::cluster::Member;
    use tokio::net::TcpListener;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        connect: Connect,
    }

    /// A listener that accepts connections and never responds, a `Watch` of it, and the status that other nodes report for it.
    async fn hanging() -> (TcpListener, Watch, NodeStatus) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let connect = Line::parse_from(["dancu", "-e", &address]).connect;
        let client = connect.client().unwrap();
        let watch = Watch::new(connect, client);
        let member = Member { node_id: 1, client_address: address, ..Member::default() };
        let node = NodeStatus {
            member: Some(member),
            state: NodeState::Leader.into(),
            voter: true,
            ..NodeStatus::default()
        };
        (listener, watch, node)
    }

    #[tokio::test(start_paused = true)]
    async fn hanging_node_is_as_others_describe_it() {
        let (_listener, watch, node) = hanging().await;
        assert_eq!(watch.node(node.clone()).await, (node, None));
    }

    #[tokio::test(start_paused = true)]
    async fn last_view_is_kept_while_no_node_answers() {
        let (_listener, watch, node) = hanging().await;
        let last = ClusterView { nodes: vec![node], seen_ms: 7, ..ClusterView::default() };
        assert_eq!(last.diagnosis().finding, Finding::Trouble, "it has no backup");
        let next = watch.poll(&last).await;
        assert!(next.problem.is_some() && next.nodes == last.nodes && next.seen_ms == 7, "{next:?}");
        assert_eq!(next.diagnosis().finding, Finding::NoWrites);
        assert_eq!(ClusterView::default().diagnosis().finding, Finding::Waiting);
    }
}
