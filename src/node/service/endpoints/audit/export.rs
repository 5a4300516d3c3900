//! Export, which streams the records of an audit log as exactly the bytes that the log's hashes cover. The records are
//! interleaved with checkpoints, which are signed statements of the log's size and root hash. The stream ends with the newest
//! checkpoint.

use std::collections::VecDeque;
use std::sync::Arc;

use dancu_messages::api;
use dancu_proto::registry::export_accesses_response::Part;
use dancu_proto::registry::{
    Checkpoint, ExportAccessesRequest, ExportAccessesResponse, ExportRecords, ExportStart,
};
use futures::stream::{self, BoxStream, StreamExt};
use tonic::Status;

use super::{provable, read_log_blocking, requested_node, unknown};
use crate::service::lookup::Lookup;
use dancu_store::audit::Audit;
use dancu_store::audit::log::frame;

/// Bytes of records in one message.
const CHUNK_BYTES: usize = 256 << 10;

/// Returns the messages of an export. The log is read as the stream is consumed.
pub async fn parts(
    call: &Lookup,
    request: ExportAccessesRequest,
) -> Result<BoxStream<'static, Result<ExportAccessesResponse, Status>>, Status> {
    call.identify_reader(request.context.as_ref())?;
    let node_id = requested_node(call, request.node_id)?;
    let (segments, newest) = provable(call, node_id).await?;
    // The export must not silently start after records that this node has yet to fetch.
    let first = request.from.max(call.shared.node.first_audit_record(node_id, &segments)?).min(newest.size);
    if !segments.held().covers(first..newest.size) {
        return Err(unknown("from", api::AUDIT_COPY_INCOMPLETE));
    }
    let before = read_log_blocking(move || Ok(segments.tree.frontier(first)?)).await?;
    let start = ExportStart {
        cluster_id: newest.cluster_id.clone(),
        node_id,
        first,
        frontier: before.to_bytes(),
        size: newest.size,
    };
    let state =
        State { audit: call.audit()?.clone(), next: first, newest: Some(newest), ready: VecDeque::new() };
    let rest = stream::try_unfold(state, State::part);
    let all = stream::iter([Ok(Part::Start(start))]).chain(rest);
    Ok(all.map(|part| part.map(|part| ExportAccessesResponse { part: Some(part) })).boxed())
}

struct State {
    audit: Arc<Audit>,
    /// The position after the records that have been read.
    next: u64,
    /// The checkpoint with which the export ends; `None` once it is ready.
    newest: Option<Checkpoint>,
    ready: VecDeque<Part>,
}

impl State {
    async fn part(mut self) -> Result<Option<(Part, Self)>, Status> {
        if self.ready.is_empty()
            && let Some(newest) = self.newest.take()
        {
            if self.next < newest.size {
                self.read(&newest).await?;
                self.newest = Some(newest);
            } else {
                self.ready.push_back(Part::Checkpoint(newest));
            }
        }
        Ok(self.ready.pop_front().map(|part| (part, self)))
    }

    /// Reads the next records, and the checkpoints among them.
    async fn read(&mut self, newest: &Checkpoint) -> Result<(), Status> {
        let (audit, node_id, from) = (self.audit.clone(), newest.node_id, self.next);
        let excerpt = read_log_blocking(move || audit.excerpt(node_id, from, CHUNK_BYTES)).await?;
        if excerpt.first != from || excerpt.frames.is_empty() {
            return Err(unknown("from", api::AUDIT_DELETED_DURING_EXPORT));
        }
        let mut records = frame::split(&excerpt.frames).map(|frame| excerpt.frames.slice_ref(frame.record()));
        let checkpoints = excerpt.checkpoints.iter().filter(|checkpoint| checkpoint.size < newest.size);
        for checkpoint in checkpoints.map(Some).chain([None]) {
            let count = checkpoint.unwrap_or(newest).size - self.next;
            let records: Vec<_> =
                records.by_ref().take(usize::try_from(count).unwrap_or(usize::MAX)).collect();
            self.next += records.len() as u64;
            self.ready.extend((!records.is_empty()).then_some(Part::Records(ExportRecords { records })));
            self.ready.extend(checkpoint.cloned().map(Part::Checkpoint));
        }
        Ok(())
    }
}
