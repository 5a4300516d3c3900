//! The calls to other nodes about their audit logs.

use std::time::Duration;

use dancu_consensus::peers::channel::Client;
use dancu_consensus::peers::client::{PeerCalls, timed};
use dancu_proto::cluster::Member;
use dancu_proto::peer::{
    DrainRequest, DrainResponse, ListAuditLogsRequest, ListAuditLogsResponse, ReadAuditExcerptRequest,
};
use dancu_proto::store::AuditExcerpt;
use tonic::Status;

/// Makes a member stop serving before its removal, and returns its audit logs.
///
/// # Errors
/// The call's status; `UNIMPLEMENTED` from earlier versions.
pub(super) async fn drain(calls: &PeerCalls, member: &Member) -> Result<ListAuditLogsResponse, Status> {
    let DrainResponse { logs, missing } = calls.to(member)?.drain(DrainRequest {}).await?.into_inner();
    Ok(ListAuditLogsResponse { logs, missing })
}

/// Asks a member which audit logs it has, within `timeout`.
pub(super) async fn list(
    calls: &PeerCalls,
    member: &Member,
    timeout: Duration,
) -> Result<ListAuditLogsResponse, Status> {
    let send = |mut client: Client, request| async move { client.list_audit_logs(request).await };
    calls.call(member, ListAuditLogsRequest {}, timeout, send).await
}

/// Asks a member for an excerpt of the audit log of any node, within `timeout`.
pub(super) async fn read_excerpt(
    calls: &PeerCalls,
    member: &Member,
    node_id: u64,
    from: u64,
    timeout: Duration,
) -> Result<AuditExcerpt, Status> {
    let response = calls.read_chunk(member, |mut client, max_bytes| async move {
        client.read_audit_excerpt(timed(ReadAuditExcerptRequest { node_id, from, max_bytes }, timeout)).await
    });
    Ok(response.await?.excerpt.unwrap_or_default())
}
