//! Forms a cluster of waiting nodes, as an operator would. For nodes on this machine.

use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::{AccessPolicy, Agency, ErrorReason, Operation};
use dancu_runtime::config::Role;
use dancu_ui::Failure;
use dancu_ui::policy::everything;

pub use dancu_ui::readiness::{add, is_waiting, local_status, only, poll, ready};

use super::fleet::Fleet;

/// Forms a cluster of the fleet's processes: the central nodes form it, the others are added. Returns a client for each
/// node once all serve linearizable reads.
///
/// # Errors
/// If one of them fails to do so; each step has the time `limit`.
pub async fn form(fleet: &mut Fleet, limit: Duration) -> Result<Vec<Client>, Failure> {
    let mut clients = Vec::new();
    for node in &mut fleet.nodes {
        node.wait_serving(limit).map_err(Failure::fault)?;
        clients.push(only(&node.client_address(), &fleet.certificates)?);
    }
    let Some(first) = clients.first() else {
        return Err(Failure::Input("a cluster has at least one node".to_owned()));
    };
    first.init(fleet.central_peers()).await?;
    for node in fleet.nodes.iter().filter(|node| node.config().role == Role::Provincial) {
        add(first, &node.peer_address(), limit).await?;
    }
    for client in &clients {
        ready(client, limit).await?;
    }
    license(&clients[0], &clients[0].options().agency_id).await?;
    Ok(clients)
}

/// Gives an agency every permission, because development and tests need no purposes. Does nothing without TLS, where
/// callers are not authenticated.
///
/// # Errors
/// If the cluster does not accept the policy.
pub async fn license(node: &Client, agency_id: &str) -> Result<(), Failure> {
    let everything = everything("everything", "none: for development and tests");
    Ok(give(node, agency_id, Vec::new(), everything).await?)
}

/// Also permits the agency what "everything" does not include: exact statistics, and telling people who has seen their data. A
/// cluster whose nodes do not all know these permissions yet stays as it is.
///
/// # Errors
/// As [`license`].
pub async fn license_further(node: &Client, agency_id: &str) -> Result<(), Failure> {
    let everything = everything("everything", "none: for development and tests");
    let further = AccessPolicy {
        name: "further".to_owned(),
        operations: vec![Operation::Statistics.into(), Operation::DiscloseAccesses.into()],
        ..everything.clone()
    };
    match give(node, agency_id, vec![everything.name], further).await {
        Err(error) if error.reason() == ErrorReason::ClusterState => Ok(()),
        given => Ok(given?),
    }
}

/// Gives an agency this policy besides those with these names. Without TLS, where it needs none, nothing happens.
async fn give(
    node: &Client,
    agency_id: &str,
    mut policies: Vec<String>,
    policy: AccessPolicy,
) -> Result<(), ClientError> {
    if node.options().certificates.is_empty() {
        return Ok(());
    }
    policies.push(policy.name.clone());
    let agency_id = agency_id.to_owned();
    let agency = Agency { agency_id, policies, guesses_per_person: MANY_GUESSES, ..Agency::default() };
    node.put_policy(policy).await?;
    node.put_agency(agency).await.map(drop)
}

/// The budget of wrong claims about one person for such an agency.
const MANY_GUESSES: u32 = 1000;
