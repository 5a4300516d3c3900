//! Fetches the status of a cluster from any of its nodes, and resolves node names.

use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_proto::cluster::StatusResponse;
use dancu_ui::Failure;
use dancu_ui::cluster::diagnosis::is_electing;
use dancu_ui::connect::Connect;
use tokio::time::{Instant, sleep};

/// Timeout for each node when several are tried.
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long to wait for an election to finish. A status taken during an election would be misleading.
const ELECTION_WAIT: Duration = Duration::from_secs(6);

/// Interval between status requests during an election.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Fetches the status of the cluster or, with `local`, of the contacted node only.
///
/// If the contacted node belongs to no cluster because it was wiped or removed, the status comes from one of the other endpoints
/// or from a node that the contacted node knows, if possible.
///
/// # Errors
/// If no node responds.
pub async fn read_status(connect: &Connect, local: bool) -> Result<StatusResponse, Failure> {
    let client = connect.client()?;
    let mut status = client.status(local).await?;
    if local {
        return Ok(status);
    }
    if !is_cluster_member(&status) {
        let named = client.endpoints().into_iter().skip(1);
        let known = status.nodes.iter().skip(1).filter_map(|node| node.member.clone());
        let others: Vec<String> = named.chain(known.map(|member| member.client_address)).collect();
        for address in others {
            let asked = connect.client_of(&address, NODE_TIMEOUT)?.status(false).await;
            if let Some(other) = asked.ok().filter(is_cluster_member) {
                status = other;
                break;
            }
        }
    }
    let until = Instant::now() + ELECTION_WAIT.min(connect.timeout());
    while is_electing(&status.nodes) && Instant::now() < until {
        sleep(POLL_INTERVAL).await;
        let Some(asked) = status.nodes.first().and_then(|node| node.member.clone()) else { break };
        let Ok(again) = connect.client_of(&asked.client_address, NODE_TIMEOUT)?.status(false).await else {
            break;
        };
        status = again;
    }
    Ok(status)
}

fn is_cluster_member(status: &StatusResponse) -> bool {
    !status.cluster_id.is_empty() && status.nodes.first().is_some_and(|asked| !asked.removed)
}

/// Resolves a node name or id to an id.
///
/// # Errors
/// When no member has this name.
pub async fn resolve_node_id(connect: &Connect, named: &str) -> Result<u64, Failure> {
    if let Ok(id) = named.parse() {
        return Ok(id);
    }
    let status = read_status(connect, false).await?;
    let members: Vec<_> = status.nodes.into_iter().filter_map(|node| node.member).collect();
    if let Some(member) = members.iter().find(|member| member.name == named) {
        return Ok(member.node_id);
    }
    let mut names: Vec<_> = members.iter().map(|member| member.name.as_str()).collect();
    names.sort_unstable();
    Err(Failure::Input(format!("no node is named {named}: there are {}", names.join(", "))))
}

/// Returns a client for the given node, or for the configured endpoints if no node is given.
///
/// # Errors
/// When there is no such member, or its address leads to another cluster.
pub async fn at(connect: &Connect, named: Option<String>) -> Result<Client, Failure> {
    let Some(named) = named else { return connect.client() };
    let node_id = resolve_node_id(connect, &named).await?;
    let StatusResponse { cluster_id, nodes } = read_status(connect, false).await?;
    let mut members = nodes.into_iter().filter_map(|node| node.member);
    let member = members.find(|member| member.node_id == node_id);
    let member = member.ok_or_else(|| Failure::Input(format!("node {node_id} is not a member")))?;
    let client = connect.client_of(&member.client_address, connect.timeout())?;
    // A test restore with a copied configuration advertises the address of a production node.
    if client.status(true).await?.cluster_id != cluster_id {
        return Err(Failure::Input(format!(
            "{named} advertises {}, but the node there is not in cluster {cluster_id}. Nothing was changed",
            member.client_address
        )));
    }
    Ok(client)
}

/// Passes on the result of a call that takes peer addresses. If the call failed and one of the addresses is a client address,
/// replaces the error with one that gives the correct peer address.
///
/// # Errors
/// If the call failed.
pub async fn explain_wrong_address<T>(
    connect: &Connect,
    peers: &[String],
    answer: Result<T, ClientError>,
) -> Result<T, Failure> {
    let error = match answer {
        Ok(done) => return Ok(done),
        Err(error) => error,
    };
    for peer in peers {
        // If the address responds to a client request, it is a client address.
        let Ok(client) = connect.client_of(peer, NODE_TIMEOUT) else { continue };
        let Ok(status) = client.status(true).await else { continue };
        let member = status.nodes.into_iter().find_map(|node| node.member).unwrap_or_default();
        return Err(Failure::Input(format!(
            "{peer} is the client address of {}; use its peer address: {}",
            member.name, member.peer_address
        )));
    }
    Err(error.into())
}
