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

use super::{provable, read_log_blocking, requested_node};
use crate::service::lookup::Lookup;
use dancu_store::audit::{Segments, checkpoint};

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
    let first = request.from.max(segments.first()).min(newest.size);
    let (folder, log) = (call.audit()?.folder_of(node_id), segments.clone());
    let read = read_log_blocking(move || Ok((log.tree.frontier(first)?, checkpoint::kept(&folder)?))).await?;
    let (before, kept) = read;
    let start = ExportStart {
        cluster_id: newest.cluster_id.clone(),
        node_id,
        first,
        frontier: before.to_bytes(),
        size: newest.size,
    };
    let mut checkpoints: VecDeque<_> =
        kept.into_iter().filter(|kept| (first + 1..newest.size).contains(&kept.size)).collect();
    checkpoints.push_back(newest);
    let state = State { segments, next: first, checkpoints };
    let rest = stream::try_unfold(state, State::part);
    let all = stream::iter([Ok(Part::Start(start))]).chain(rest);
    Ok(all.map(|part| part.map(|part| ExportAccessesResponse { part: Some(part) })).boxed())
}

struct State {
    segments: Arc<Segments>,
    next: u64,
    /// The remaining checkpoints.
    checkpoints: VecDeque<Checkpoint>,
}

impl State {
    async fn part(mut self) -> Result<Option<(Part, Self)>, Status> {
        let Some(checkpoint) = self.checkpoints.front() else { return Ok(None) };
        let end = checkpoint.size;
        if self.next >= end {
            let part = self.checkpoints.pop_front().map(Part::Checkpoint);
            return Ok(part.map(|part| (part, self)));
        }
        let (segments, from) = (self.segments.clone(), self.next);
        let read = read_log_blocking(move || segments.read(from, CHUNK_BYTES)).await?;
        let records: Vec<_> = read
            .into_iter()
            .filter(|(position, _)| *position < end)
            .map(|(_, record)| record.into())
            .collect();
        if records.is_empty() {
            return Err(super::unknown("from", api::AUDIT_DELETED_DURING_EXPORT));
        }
        self.next += records.len() as u64;
        Ok(Some((Part::Records(ExportRecords { records }), self)))
    }
}
