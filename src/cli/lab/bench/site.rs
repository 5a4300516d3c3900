//! The cluster under test: either an existing one, or node processes that the benchmark starts and stops.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::ValueEnum;
use dancu_client as client;
use dancu_client::{Certificates, Client, ClientOptions};
use dancu_proto::cluster::{Member, NodeState, NodeStatus};
use dancu_runtime::config::{Role, StorageConfig};
use dancu_ui::cluster::id;
use dancu_ui::connect::Connect;
use dancu_ui::options::value_name;
use dancu_ui::{Failure, failure};
use tempfile::TempDir;
use tonic::transport::Channel;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::lab::fleet::{Fleet, Issuer};
use crate::lab::{self, bootstrap};

/// Timeout for nodes to start and form a cluster.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The agency that sends the requests if the benchmark started the nodes.
const AGENCY: &str = "dancu-bench";
/// The file system type of tmpfs.
const TMPFS_MAGIC: u64 = 0x0102_1994;

/// The nodes to which the load is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Target {
    /// The leader
    Leader,
    /// One follower
    Follower,
    /// One learner
    Learner,
    /// The voters
    Voters,
    /// All nodes
    All,
}

/// Options for node processes started here.
#[derive(clap::Args)]
pub struct Local {
    /// Start this many central nodes on this machine (1, 3 or 5) and benchmark them, instead of a cluster at --endpoints
    #[arg(long, value_parser = ["1", "3", "5"])]
    fleet: Option<String>,
    /// With --fleet: number of additional provincial nodes
    #[arg(long, default_value_t = 0, requires = "fleet")]
    provinces: usize,
    /// With --fleet: use mutual TLS, as in a cluster of real machines
    #[arg(long, requires = "fleet")]
    secure: bool,
    /// With --fleet: keep the nodes' data, configurations and logs in this directory [default: a temporary one]. It must be
    /// on a real disk, because an fsync costs nothing in memory
    #[arg(long, requires = "fleet")]
    data: Option<PathBuf>,
    /// With --fleet: do not record accesses, to measure the cost of the audit trail
    #[arg(long, requires = "fleet")]
    without_audit: bool,
    /// With --fleet: do not encrypt data on disk, to measure the cost of encryption
    #[arg(long, requires = "fleet")]
    without_encryption: bool,
}

/// The cluster under test.
pub struct Site {
    pub client: Client,
    /// The node processes, if the benchmark started them. Dropping the fleet kills them.
    _fleet: Option<Fleet>,
    /// The temporary directory of the node processes, if any.
    _folder: Option<TempDir>,
}

impl Site {
    /// Starts node processes, or connects to the nodes in `connect`.
    ///
    /// # Errors
    /// If an address is malformed, or the nodes do not start.
    pub async fn find(local: &Local, connect: &Connect) -> Result<Self, Failure> {
        let Some(central) = &local.fleet else {
            return Ok(Self { client: connect.client()?, _fleet: None, _folder: None });
        };
        let (folder, temporary) = lab::folder(local.data.as_deref())?;
        let found = std::fs::read_dir(&folder).map_err(|e| failure::file_failure("read", &folder, &e))?;
        if found.count() > 0 {
            let shown = folder.display();
            return Err(Failure::Input(format!(
                "{shown} is not empty: give --data a new or empty directory"
            )));
        }
        if is_in_memory(&folder) {
            let shown = folder.display();
            dancu_ui::errln!(
                "dancu: {shown} is in memory (tmpfs): an fsync costs nothing there, so the results do not apply to disks"
            );
        }
        let binary = std::env::current_exe().map_err(Failure::fault)?;
        let central = central.parse().expect("one of the values above");
        let mut fleet = fleet(&binary, &folder, central, local)?;
        bootstrap::form(&mut fleet, TIMEOUT).await?;
        let options = ClientOptions {
            agency_id: AGENCY.to_owned(),
            certificates: fleet.certificates.clone(),
            ..connect.options()?
        };
        let client = Client::connect(fleet.client_addresses(), options)?;
        Ok(Self { client, _fleet: Some(fleet), _folder: temporary })
    }

    /// Waits until all responding nodes have reached the same revision. Otherwise a stale read might not find people who were
    /// just imported.
    ///
    /// # Errors
    /// If a node does not catch up, or none responds.
    pub async fn wait_for_replication(&self) -> Result<(), Failure> {
        let wanted = self.nodes().await?.iter().map(|node| node.revision).max().unwrap_or_default();
        let is_there = async || {
            let nodes = self.nodes().await?;
            Ok(nodes.iter().all(|node| node.revision >= wanted).then_some(()))
        };
        let reached = bootstrap::poll(TIMEOUT, is_there).await?;
        reached.ok_or_else(|| Failure::Unavailable(format!("a node does not reach revision {wanted}")))
    }

    /// Returns the nodes that respond, the leader first.
    ///
    /// # Errors
    /// If no node responds.
    pub async fn nodes(&self) -> Result<Vec<NodeStatus>, Failure> {
        let mut nodes = self.client.status(false).await?.nodes;
        nodes.retain(|node| node.state() != NodeState::Unspecified);
        nodes.sort_by_key(|node| (node.state() != NodeState::Leader, id(node)));
        Ok(nodes)
    }
}

/// Starts central and provincial nodes with default settings, without forming a cluster.
fn fleet(binary: &Path, folder: &Path, central: usize, local: &Local) -> Result<Fleet, Failure> {
    let mut fleet = Fleet::new(binary, folder);
    if local.secure {
        let issuer = Issuer::of(&folder.join("certs"), AGENCY).map_err(Failure::fault)?;
        fleet.secure(Arc::new(issuer));
    }
    fleet.settings.storage = StorageConfig::default();
    fleet.settings.audit.enabled = !local.without_audit;
    fleet.encrypted = !local.without_encryption;
    let names = (1..=central).map(|n| (format!("central-{n}"), Role::Central));
    for (name, role) in
        names.chain((1..=local.provinces).map(|n| (format!("province-{n}"), Role::Provincial)))
    {
        fleet.spawn(&name, role).map_err(Failure::fault)?;
    }
    Ok(fleet)
}

fn is_in_memory(folder: &Path) -> bool {
    rustix::fs::statfs(folder).is_ok_and(|found| found.f_type as u64 == TMPFS_MAGIC)
}

/// Returns the nodes that `target` selects, the leader first.
///
/// # Errors
/// If there is none.
pub fn select_nodes(nodes: &[NodeStatus], target: Target) -> Result<Vec<NodeStatus>, Failure> {
    use NodeState::{Candidate, Follower, Leader, Learner};
    let states: &[NodeState] = match target {
        Target::Leader => &[Leader],
        Target::Follower => &[Follower],
        Target::Learner => &[Learner],
        Target::Voters => &[Leader, Follower, Candidate],
        Target::All => &[Leader, Follower, Candidate, Learner],
    };
    let mut found = nodes.to_vec();
    found.retain(|node| states.contains(&node.state()));
    if matches!(target, Target::Follower | Target::Learner) {
        found.truncate(1);
    }
    if found.is_empty() {
        let target = value_name(&target);
        return Err(Failure::Unavailable(format!(
            "the cluster has no node for --target {target} at present"
        )));
    }
    Ok(found)
}

/// Opens `connections` connections, round-robin over the nodes. Each carries the calls of many clients.
///
/// # Errors
/// If a node does not respond at its address.
pub async fn channels(
    nodes: &[NodeStatus],
    certificates: &Certificates,
    connections: usize,
) -> Result<Vec<Channel>, Failure> {
    let mut channels = Vec::with_capacity(connections);
    for node in nodes.iter().cycle().take(connections) {
        let Member { name, client_address: address, .. } = node.member.clone().unwrap_or_default();
        let channel = client::channel(&address, certificates.agency.as_ref())?;
        let mut health = HealthClient::new(channel.clone());
        if let Err(status) = health.check(HealthCheckRequest::default()).await {
            let why = status.message();
            return Err(Failure::Unavailable(format!("{name} does not respond at {address}: {why}")));
        }
        channels.push(channel);
    }
    Ok(channels)
}
