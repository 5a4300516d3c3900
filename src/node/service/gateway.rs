//! Calls through a gateway, which is an integration platform that terminates the TLS connections of several agencies.
//!
//! A gateway has an agency certificate of its own, and names the agency that it calls for in the header `dancu-agency`. The call is
//! then treated as that agency's in every respect, and its audit record names both. The agency's policy entry must list the gateway.
//! The node never sees the certificate of the gateway's client, so the officer of such a call is merely stated, unless
//! the gateway forwards a token (`sign_in.rs`).
//!
//! The agency is named in each request, never for a connection, so a pooled connection cannot lend one agency the rights of another.

use std::sync::Arc;

use dancu_defects::{self as defect, Defect};
use dancu_messages::api;
use dancu_proto::registry::ErrorReason;
use dancu_runtime::tls::Principal;
use hyper::HeaderMap;
use tonic::Status;

use super::caller::Caller;
use super::dispatch::ConnectionContext;
use super::status;
use crate::raft::Node;
use dancu_store::audit::record::VIA_GATEWAY;

const HEADER: &str = "dancu-agency";
const FIELD: &str = "metadata.dancu-agency";

/// Returns the context of a call on behalf of another agency, or `None` if the caller acts for itself. The result is only a claim
/// until [`check`] accepts it.
///
/// # Errors
/// `FIELD_INVALID` unless the header is one agency id, and `AGENCY_MISMATCH` if the caller is an operator or an officer.
pub(super) fn claimed(
    connection: &ConnectionContext,
    headers: &HeaderMap,
) -> Result<Option<Arc<ConnectionContext>>, Status> {
    let mut values = headers.get_all(HEADER).iter();
    let (Some(value), Caller::Known(holder)) = (values.next(), &connection.caller) else { return Ok(None) };
    let agency = Principal::agency(value.to_str().unwrap_or_default());
    if !agency.is_well_named() || values.next().is_some() {
        return Err(status::invalid(FIELD, api::GATEWAY_AGENCY_INVALID));
    }
    match holder {
        own if *own == agency => Ok(None),
        _ if connection.officer.is_some() => {
            Err(status::denied(ErrorReason::AgencyMismatch, api::OFFICER_IS_NO_GATEWAY))
        }
        Principal::Agency(gateway) => Ok(Some(Arc::new(ConnectionContext {
            name: format!("{agency}{VIA_GATEWAY}{gateway}"),
            caller: Caller::Known(agency),
            gateway: Some(gateway.clone()),
            ..connection.clone()
        }))),
        _ => Err(not_listed(&holder.label(), &agency.label())),
    }
}

/// Checks that the agency lists the gateway, by the policies that this node has applied. Streams repeat the check for each message.
///
/// # Errors
/// `AGENCY_MISMATCH` if it does not, and `NOT_READY` without a cluster.
pub(super) fn check(node: &Node, connection: &ConnectionContext) -> Result<(), Status> {
    let (Some(gateway), Caller::Known(Principal::Agency(id))) = (&connection.gateway, &connection.caller)
    else {
        return Ok(());
    };
    let view = node.replica()?.state.view();
    let policies = view.policies();
    let is_listed = match &connection.sign_in {
        Some(sign_in) => sign_in.check(policies, connection.officer.as_deref()).map(|()| true)?,
        None => policies.agency(id).is_some_and(|it| it.gateways.iter().any(|it| **it == **gateway)),
    };
    let is_suspended = policies.agency(gateway).is_some_and(|it| it.suspended);
    if (is_listed || defect::has(Defect::UnlistedGateway)) && !is_suspended {
        Ok(())
    } else {
        Err(not_listed(gateway, id))
    }
}

fn not_listed(gateway: &str, agency: &str) -> Status {
    status::denied(ErrorReason::AgencyMismatch, api::GatewayNotListed { gateway, agency })
}
