//! Asks all nodes every two seconds, and keeps what they said. Each node tells its own state from memory, so this works without a
//! majority, and a hanging node delays only its own answer. `history.rs` has the rates, lags and changes of the last ten minutes.

pub mod history;
#[cfg(test)]
pub mod samples;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_client::Client;
use dancu_proto::cluster::{NodeState, NodeStatus, StatusResponse};
use dancu_runtime::machine::now_ms;
use dancu_ui::cluster::{Diagnosis, Finding, id};
use dancu_ui::connect::Connect;
use dancu_ui::language::tr;
use futures::future::join_all;
use parking_lot::{Mutex, RwLock};
use tokio::time::{MissedTickBehavior, interval, timeout};

use self::history::History;

/// Time between two rounds of questions.
const PAUSE: Duration = Duration::from_secs(2);

/// Time limit of one node.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Time limit for the list of members. It suffices for a second node after one that hangs.
const SEARCH: Duration = Duration::from_secs(4);

/// The cluster at one moment, as the console knows it.
#[derive(Debug, Clone, Default)]
pub struct ClusterView {
    /// Its id; empty before a node has answered.
    pub cluster_id: String,
    /// All members: their own words, or those of another node about them. The first one names the members.
    pub nodes: Vec<NodeStatus>,
    /// How long a question to a node took, from this machine, by the node's id.
    pub distances: BTreeMap<u64, Duration>,
    /// Why no node answers now; everything else is from before.
    pub problem: Option<String>,
    /// Time of the last answer, in milliseconds since 1970; 0 before the first one.
    pub seen_ms: u64,
    /// The last ten minutes.
    pub history: History,
}

impl ClusterView {
    /// The most important problem. Nodes that no longer answer are not well, whatever they said last.
    pub fn diagnosis(&self) -> Diagnosis {
        if self.is_new() {
            return Diagnosis { finding: Finding::Waiting, text: tr("asking the nodes").to_owned() };
        }
        let answering: &[NodeStatus] = if self.problem.is_some() { &[] } else { &self.nodes };
        Diagnosis::of(answering)
    }

    /// Whether the first round is still under way.
    pub fn is_new(&self) -> bool {
        self.seen_ms == 0 && self.problem.is_none()
    }
}

/// Asks the nodes, and keeps the latest view.
pub struct Watch {
    client: Client,
    connect: Connect,
    /// The clients of single nodes, by address.
    nodes: Mutex<HashMap<String, Client>>,
    view: RwLock<Arc<ClusterView>>,
}

impl Watch {
    /// Begins to ask if the certificates are an operator's: nodes tell nobody else. It ends with the process.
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
        let mut rounds = interval(PAUSE);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            rounds.tick().await;
            let next = self.round(&self.view()).await;
            *self.view.write() = Arc::new(next);
        }
    }

    /// The latest view.
    pub fn view(&self) -> Arc<ClusterView> {
        self.view.read().clone()
    }

    /// Asks each node of the latest view for something else, all at the same time. A node has a second to answer.
    pub async fn ask<T, A: Future<Output = T>>(&self, ask: impl Fn(Client) -> A) -> Vec<(NodeStatus, T)> {
        let view = self.view();
        let clients = view.nodes.iter().filter_map(|node| Some((node.clone(), self.client_of(node)?)));
        join_all(clients.map(|(node, client)| {
            let asked = ask(client);
            async move { (node, asked.await) }
        }))
        .await
    }

    async fn round(&self, last: &ClusterView) -> ClusterView {
        let told = timeout(SEARCH, self.client.status(false)).await;
        let told = told.map_err(|_| "no node answered in time".to_owned());
        let (cluster_id, members, problem) =
            match told.and_then(|told| told.map_err(|error| error.to_string())) {
                Ok(StatusResponse { cluster_id, nodes }) => {
                    self.learn(&nodes).await;
                    (cluster_id, nodes, None)
                }
                Err(problem) => {
                    (last.cluster_id.clone(), last.nodes.iter().map(unheard).collect(), Some(problem))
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
        history.note(&nodes, Instant::now(), now_ms());
        ClusterView { cluster_id, nodes, distances, problem: None, seen_ms: now_ms(), history }
    }

    /// Later rounds reach the cluster even if the endpoints of the command line are gone.
    async fn learn(&self, nodes: &[NodeStatus]) {
        let known = self.client.endpoints();
        let is_new = |node: &NodeStatus| {
            let address = node.member.as_ref().map_or("", |member| member.client_address.as_str());
            !address.is_empty() && !known.iter().any(|known| known == address)
        };
        if nodes.iter().any(is_new) {
            // The next round repeats it if it fails.
            let _ = timeout(TIMEOUT, self.client.discover()).await;
        }
    }

    /// The status in a node's own words, with the time it took; otherwise what was said about it.
    async fn node(&self, told: NodeStatus) -> (NodeStatus, Option<Duration>) {
        let Some(client) = self.client_of(&told) else { return (told, None) };
        let asked = Instant::now();
        match client.status(true).await.ok().and_then(|answer| answer.nodes.into_iter().next()) {
            Some(own) if own.state() != NodeState::Waiting => (own, Some(asked.elapsed())),
            _ => (told, None),
        }
    }

    /// The client of a node; `None` if its address cannot be used.
    fn client_of(&self, node: &NodeStatus) -> Option<Client> {
        let address = &node.member.as_ref()?.client_address;
        let mut nodes = self.nodes.lock();
        if let Some(client) = nodes.get(address) {
            return Some(client.clone());
        }
        let client = self.connect.client_of(address, TIMEOUT).ok()?;
        nodes.insert(address.clone(), client.clone());
        Some(client)
    }
}

/// A member of which nobody said anything in this round.
fn unheard(node: &NodeStatus) -> NodeStatus {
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

    /// The way to a node that accepts connections and says nothing, and what others say of it.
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
        assert_eq!(last.diagnosis().finding, Finding::Well);
        let next = watch.round(&last).await;
        assert!(next.problem.is_some() && next.nodes == last.nodes && next.seen_ms == 7, "{next:?}");
        assert_eq!(next.diagnosis().finding, Finding::NoWrites);
        assert_eq!(ClusterView::default().diagnosis().finding, Finding::Waiting);
    }
}
