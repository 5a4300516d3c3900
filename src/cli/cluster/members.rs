//! Reads the state of a cluster from any of its nodes, and finds nodes by name.

use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_proto::cluster::StatusResponse;
use dancu_ui::Failure;
use dancu_ui::cluster::diagnosis::is_electing;
use dancu_ui::connect::Connect;
use tokio::time::{Instant, sleep};

/// Time limit for one of several nodes.
const ONE: Duration = Duration::from_secs(2);

/// Time to wait for the end of an election, whose state would mislead.
const ELECTION: Duration = Duration::from_secs(6);

/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// The state of the cluster, or of the contacted node alone. If that node is in no cluster, because it was emptied or
/// removed, the other endpoints and the nodes that it knows are tried first.
///
/// # Errors
/// If no node answers.
pub async fn read_status(connect: &Connect, local: bool) -> Result<StatusResponse, Failure> {
    let client = connect.client()?;
    let mut status = client.status(local).await?;
    if local {
        return Ok(status);
    }
    if !is_of_a_cluster(&status) {
        let named = client.endpoints().into_iter().skip(1);
        let known = status.nodes.iter().skip(1).filter_map(|node| node.member.clone());
        let others: Vec<String> = named.chain(known.map(|member| member.client_address)).collect();
        for address in others {
            let asked = connect.client_of(&address, ONE)?.status(false).await;
            if let Some(other) = asked.ok().filter(is_of_a_cluster) {
                status = other;
                break;
            }
        }
    }
    let until = Instant::now() + ELECTION.min(connect.timeout());
    while is_electing(&status.nodes) && Instant::now() < until {
        sleep(PAUSE).await;
        let Some(asked) = status.nodes.first().and_then(|node| node.member.clone()) else { break };
        let Ok(again) = connect.client_of(&asked.client_address, ONE)?.status(false).await else { break };
        status = again;
    }
    Ok(status)
}

fn is_of_a_cluster(status: &StatusResponse) -> bool {
    !status.cluster_id.is_empty() && status.nodes.first().is_some_and(|asked| !asked.removed)
}

/// The id of a node that is given by name or id.
///
/// # Errors
/// When no member has this name.
pub async fn id_of(connect: &Connect, named: &str) -> Result<u64, Failure> {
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
    Err(Failure::Input(format!("no node is called {named}: there are {}", names.join(", "))))
}

/// A client of the given node, or of the endpoints if none is given.
///
/// # Errors
/// When there is no such member.
pub async fn at(connect: &Connect, named: Option<String>) -> Result<Client, Failure> {
    let Some(named) = named else { return connect.client() };
    let node_id = id_of(connect, &named).await?;
    let mut members = read_status(connect, false).await?.nodes.into_iter().filter_map(|node| node.member);
    let member = members.find(|member| member.node_id == node_id);
    let member = member.ok_or_else(|| Failure::Input(format!("node {node_id} is not a member")))?;
    connect.client_of(&member.client_address, connect.timeout())
}

/// Returns the result of a call about peers. If it failed because a peer was given by its client address, the error
/// says so.
///
/// # Errors
/// This error, or that of the call.
pub async fn misnamed<T>(
    connect: &Connect,
    peers: &[String],
    answer: Result<T, ClientError>,
) -> Result<T, Failure> {
    let error = match answer {
        Ok(done) => return Ok(done),
        Err(error) => error,
    };
    for peer in peers {
        // Only a client listener answers a client.
        let Ok(client) = connect.client_of(peer, ONE) else { continue };
        let Ok(status) = client.status(true).await else { continue };
        let member = status.nodes.into_iter().find_map(|node| node.member).unwrap_or_default();
        return Err(Failure::Input(format!(
            "{peer} is the address for clients of {}; name the one for peers: {}",
            member.name, member.peer_address
        )));
    }
    Err(error.into())
}
