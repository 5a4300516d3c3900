//! Bootstraps a cluster from freshly started nodes on this machine, using the same calls as an operator.

use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::{AccessPolicy, Agency, ErrorReason, Operation};
use dancu_runtime::config::Role;
use dancu_ui::Failure;
use dancu_ui::policy::everything;

pub use dancu_ui::readiness::{add, is_waiting, local_status, only, poll, ready};

use super::fleet::Fleet;

/// Bootstraps a cluster from the fleet's central nodes, then adds the provincial ones. Returns a client for each node once all of
/// them serve linearizable reads.
///
/// # Errors
/// If a step fails. `limit` is the timeout for each step.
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

/// Grants an agency every permission, because development and tests need no purpose restrictions. Does nothing without TLS,
/// because callers are then not authenticated.
///
/// # Errors
/// If the cluster does not accept the policy.
pub async fn license(node: &Client, agency_id: &str) -> Result<(), Failure> {
    let everything = everything("everything", "none: for development and tests");
    Ok(assign_policy(node, agency_id, Vec::new(), everything).await?)
}

/// Also grants the permissions that the policy "everything" lacks: exact statistics, disclosing accesses to the person concerned, the
/// work of communes, and subscriptions. Leaves out those that the cluster's version does not support yet.
///
/// # Errors
/// As [`license`].
pub async fn license_further(node: &Client, agency_id: &str) -> Result<(), Failure> {
    use Operation::{Approve, DiscloseAccesses, ListResidents, Report, Review, Statistics, Subscribe};
    let everything = everything("everything", "none: for development and tests");
    let all =
        [Statistics, DiscloseAccesses, Report, Review, Approve, ListResidents, Subscribe].map(i32::from);
    for operations in [&all[..], &all[..6], &all[..2]] {
        let (name, operations) = ("further".to_owned(), operations.to_vec());
        let further = AccessPolicy { name, operations, ..everything.clone() };
        match assign_policy(node, agency_id, vec![everything.name.clone()], further).await {
            Err(error) if error.reason() == ErrorReason::ClusterState => {}
            given => return Ok(given?),
        }
    }
    Ok(())
}

/// Stores `policy` and assigns it to the agency, along with the existing policies named in `policies`. Does nothing without TLS,
/// because the agency then needs no policy.
async fn assign_policy(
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
    let agency = Agency { agency_id, policies, guesses_per_person: GUESS_BUDGET, ..Agency::default() };
    node.put_policy(policy).await?;
    node.put_agency(agency).await.map(drop)
}

/// The guess budget of a development agency: how many failed verification attempts it may make per person.
const GUESS_BUDGET: u32 = 1000;
