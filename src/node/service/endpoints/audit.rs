//! The Audit service, which returns audit records and proofs about them. Each call is itself audited as an access.
//!
//! | file | methods |
//! |---|---|
//! | `history` | AccessHistory, Query |
//! | `disclosure` | DiscloseAccesses |
//! | `search` | what those three share |
//! | `export` | Export |
//! | this file | GetCheckpoint, ProveInclusion, ProveConsistency |

mod disclosure;
mod export;
mod history;
mod search;

use std::sync::Arc;

use dancu_messages::{Text, api};
use dancu_proto::WRITE_LOG;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Checkpoint, ErrorReason, ExportAccessesRequest, ExportAccessesResponse, GetCheckpointRequest,
    GetCheckpointResponse, ProveConsistencyRequest, ProveConsistencyResponse, ProveInclusionRequest,
    ProveInclusionResponse,
};
use futures::stream::BoxStream;
use tonic::{Request, Response, Status};

use crate::service::lookup::Lookup;
use crate::service::status;
use dancu_store::audit::{AuditError, Segments, checkpoint, merkle, record};

service! {
    registry::audit_server::Audit;
    read access_history(AccessHistoryRequest) -> AccessHistoryResponse = history::of_person;
    read query(QueryAccessesRequest) -> QueryAccessesResponse = history::query;
    read disclose_accesses(DiscloseAccessesRequest) -> DiscloseAccessesResponse = disclosure::to_person;
    read get_checkpoint(GetCheckpointRequest) -> GetCheckpointResponse = checkpoint;
    read prove_inclusion(ProveInclusionRequest) -> ProveInclusionResponse = inclusion;
    read prove_consistency(ProveConsistencyRequest) -> ProveConsistencyResponse = consistency;
    {
        type ExportStream = BoxStream<'static, Result<ExportAccessesResponse, Status>>;

        async fn export(
            &self,
            request: Request<ExportAccessesRequest>,
        ) -> Result<Response<Self::ExportStream>, Status> {
            self.lookup(request, export::parts).await
        }
    }
}

fn unknown(field: &str, detail: Text) -> Status {
    reject(ErrorReason::AccessUnknown, field, detail).into()
}

/// Returns the id of the node whose log is requested. 0 means this node.
fn requested_node(call: &Lookup, node_id: u64) -> Result<u64, Status> {
    let own = call.audit()?.owner().node_id;
    Ok(if node_id == 0 { own } else { node_id })
}

async fn checkpoint(call: &Lookup, request: GetCheckpointRequest) -> Result<GetCheckpointResponse, Status> {
    let node_id = requested_node(call, request.node_id)?;
    let checkpoint = newest(call, node_id).await?;
    Ok(GetCheckpointResponse { checkpoint: Some(checkpoint) })
}

async fn newest(call: &Lookup, node_id: u64) -> Result<Checkpoint, Status> {
    let newest = call.audit_checkpoint(node_id).await?;
    newest.ok_or_else(|| unknown("node_id", api::AUDIT_CHECKPOINT_NOT_FOUND))
}

/// Returns a node's log and its newest checkpoint. Fails unless this node has all records that the checkpoint covers.
async fn provable(call: &Lookup, node_id: u64) -> Result<(Arc<Segments>, Checkpoint), Status> {
    let audit = call.audit()?.clone();
    if node_id == WRITE_LOG {
        // This brings the copy up to date, and may create it.
        newest(call, node_id).await?;
    }
    let segments = read_log_blocking(move || audit.segments_of(node_id)).await?;
    let segments = segments.ok_or_else(|| unknown("node_id", api::AUDIT_COPY_NOT_FOUND))?;
    let checkpoint = newest(call, node_id).await?;
    if checkpoint.size > segments.size() {
        return Err(unknown("node_id", api::AUDIT_COPY_INCOMPLETE));
    }
    Ok((segments, checkpoint))
}

async fn inclusion(call: &Lookup, request: ProveInclusionRequest) -> Result<ProveInclusionResponse, Status> {
    let node_id = requested_node(call, request.node_id)?;
    let (segments, checkpoint) = provable(call, node_id).await?;
    let (position, size) = (request.position, checkpoint.size);
    if position >= size || position < call.shared.node.first_audit_record(node_id, &segments)? {
        return Err(unknown("position", api::AUDIT_RECORD_NOT_FOUND));
    }
    if !segments.held().contains(position) {
        return Err(unknown("position", api::AUDIT_COPY_INCOMPLETE));
    }
    let root = checkpoint::root(&checkpoint).unwrap_or_default();
    let looked = read_proof(segments, position, move |segments| {
        let path = merkle::inclusion(position, size, |level, index| segments.tree.subtree(level, index))?;
        let record = segments.read(position, 0)?.into_iter().next().map(|(_, record)| record);
        let record = record.unwrap_or_default();
        Ok(merkle::includes(&merkle::leaf(&record), position, size, &path, &root).then_some((record, path)))
    });
    let (found, path) = looked.await?;
    let record = record::decode(&found, node_id, position).map_err(|detail| {
        status::internal_bug(&format!("audit record {position} of node {node_id}: {detail}"))
    })?;
    for person in &record.persons {
        call.access_record.add_person(person.uid, person.merged_from);
    }
    Ok(ProveInclusionResponse {
        record: found.into(),
        path: merkle::to_bytes(&path),
        checkpoint: Some(checkpoint),
    })
}

async fn consistency(
    call: &Lookup,
    request: ProveConsistencyRequest,
) -> Result<ProveConsistencyResponse, Status> {
    let node_id = requested_node(call, request.node_id)?;
    let (segments, checkpoint) = provable(call, node_id).await?;
    let (earlier, size) = (request.earlier_size, checkpoint.size);
    if earlier == 0 {
        return Err(status::invalid("earlier_size", api::AUDIT_SIZE_REQUIRED));
    }
    if earlier > size {
        return Err(unknown("earlier_size", api::AUDIT_SIZE_NOT_COVERED));
    }
    let root = checkpoint::root(&checkpoint).unwrap_or_default();
    let path = read_proof(segments, earlier, move |segments| {
        let path = merkle::consistency(earlier, size, |level, index| segments.tree.subtree(level, index))?;
        let before = segments.tree.frontier(earlier)?.root();
        Ok(merkle::is_consistent(earlier, &before, size, &root, &path).then_some(path))
    });
    let path = merkle::to_bytes(&path.await?);
    Ok(ProveConsistencyResponse { path, checkpoint: Some(checkpoint) })
}

/// Reads a proof about the records from a position on. It may need the hashes of records that this node lacks.
///
/// `read` returns `None` if the proof does not lead to the checkpoint. Such a proof is never sent, because it would look like tampering.
async fn read_proof<T: Send + 'static>(
    segments: Arc<Segments>,
    from: u64,
    read: impl Fn(&Segments) -> Result<Option<T>, AuditError> + Send + 'static,
) -> Result<T, Status> {
    let verified = move |segments: &Segments| {
        if let Some(proof) = read(segments)? {
            return Ok(proof);
        }
        for file in segments.files() {
            segments.check_tail(file.first);
        }
        read(segments)?
            .ok_or_else(|| AuditError::Closed("its records do not match their checkpoint".to_owned()))
    };
    read_log_blocking(move || match verified(&segments) {
        Err(_) if from < segments.first() => Ok(Err(unknown("earlier_size", api::AUDIT_RECORD_NOT_FOUND))),
        Err(_) if !segments.held().covers(from..segments.size()) => {
            Ok(Err(unknown("node_id", api::AUDIT_COPY_INCOMPLETE)))
        }
        read => read.map(Ok),
    })
    .await?
}

/// Reads a log on a thread that may block on the disk.
async fn read_log_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, AuditError> + Send + 'static,
) -> Result<T, Status> {
    let done = dancu_store::audit::blocking(work)
        .await
        .map_err(|_| status::internal_bug("the thread of a lookup panicked"))?;
    done.map_err(|error| {
        tracing::error!(%error, "a read of the audit log failed");
        status::audit_unavailable()
    })
}
