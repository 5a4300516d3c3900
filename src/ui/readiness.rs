//! Helpers that poll individual nodes while a cluster is being bootstrapped.

use std::time::Duration;

use dancu_client::{Certificates, Client, ClientOptions};
use dancu_proto::cluster::{Member, NodeState, NodeStatus};
use tokio::time::{Instant, sleep};

use crate::Failure;

/// Interval between checks of the nodes' progress.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Calls `ask` until it returns a value. Returns `None` if `limit` elapses first.
///
/// # Errors
/// The first error that `ask` returns.
pub async fn poll<T>(
    limit: Duration,
    ask: impl AsyncFn() -> Result<Option<T>, Failure>,
) -> Result<Option<T>, Failure> {
    let deadline = Instant::now() + limit;
    loop {
        match ask().await? {
            None if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            answer => return Ok(answer),
        }
    }
}

/// Creates a client for a single node, with these certificates.
///
/// # Errors
/// When the address is not `host:port`.
pub fn only(address: &str, certificates: &Certificates) -> Result<Client, Failure> {
    let options = ClientOptions {
        deadline: Duration::from_secs(30),
        agency_id: certificates.agency_id().unwrap_or("dancu-local").to_owned(),
        certificates: certificates.clone(),
        ..ClientOptions::default()
    };
    Ok(Client::connect(vec![address.to_owned()], options)?)
}

/// The node's own status.
///
/// # Errors
/// When it cannot be reached.
pub async fn local_status(node: &Client) -> Result<NodeStatus, Failure> {
    Ok(node.status(true).await?.nodes.into_iter().next().unwrap_or_default())
}

/// Whether the node has no cluster yet.
///
/// # Errors
/// When it cannot be reached.
pub async fn is_waiting(node: &Client) -> Result<bool, Failure> {
    Ok(local_status(node).await?.state() == NodeState::Waiting)
}

/// Adds a waiting node as soon as there is a leader.
///
/// # Errors
/// If it is not added within `limit`.
pub async fn add(cluster: &Client, peer_address: &str, limit: Duration) -> Result<Member, Failure> {
    let deadline = Instant::now() + limit;
    loop {
        match cluster.add_node(peer_address.to_owned()).await {
            Ok(member) => return Ok(member),
            // A retry completes a request that was interrupted.
            Err(error)
                if Instant::now() < deadline && (error.is_unknown() || error.retry_after().is_some()) =>
            {
                sleep(POLL_INTERVAL).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

/// Waits until the node serves linearizable reads, confirmed by a leader.
///
/// # Errors
/// If the node is not ready within `limit`.
pub async fn ready(node: &Client, limit: Duration) -> Result<NodeStatus, Failure> {
    let is_confirmed = |status: &NodeStatus| status.leader_id != 0 && status.staleness_bound_ms != u32::MAX;
    let status = poll(limit, async || Ok(Some(local_status(node).await?).filter(is_confirmed))).await?;
    status.ok_or_else(|| {
        let (nodes, seconds) = (node.endpoints().join(", "), limit.as_secs());
        Failure::Unavailable(format!("the node at {nodes} found no leader within {seconds} s"))
    })
}
