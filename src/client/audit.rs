//! Audit trail calls. They require an auditor's certificate, except for [`Client::disclose_accesses`], which requires an
//! agency's.

use dancu_proto::registry::audit_client::AuditClient;
use dancu_proto::registry::{
    AccessHistoryResponse, Checkpoint, DiscloseAccessesResponse, ExportAccessesRequest,
    ExportAccessesResponse, PersonKey, ProveConsistencyResponse, ProveInclusionResponse,
    QueryAccessesRequest, QueryAccessesResponse, ReadOptions, RequestContext,
};
use tonic::Streaming;

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::audit;

    /// Returns one page of the accesses to a person, newest first, continuing from the page token `page`. Only central nodes
    /// serve this call.
    ///
    /// # Errors
    /// `CLUSTER_STATE` at a provincial node; as [`Client::read`].
    audit access_history(
        key: PersonKey,
        limit: u32,
        page: bytes::Bytes,
        options: ReadOptions
    ) -> AccessHistoryResponse =
        AccessHistory(AccessHistoryRequest { key: Some(key), limit, page, options: Some(options) });

    /// Returns one page of the accesses to a person on whose behalf the agency asks, newest first, continuing from the page token
    /// `page`.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`; as [`Client::access_history`].
    read disclose_accesses(key: PersonKey, limit: u32, page: bytes::Bytes) -> DiscloseAccessesResponse =
        DiscloseAccesses(DiscloseAccessesRequest { key: Some(key), limit, page });

    /// Returns one page of the accesses that match a query, newest first. The client fills in the request's context.
    ///
    /// # Errors
    /// As [`Client::access_history`].
    audit query_accesses(request: QueryAccessesRequest) -> QueryAccessesResponse =
        Query(QueryAccessesRequest { ..request });

    /// Returns the latest checkpoint of a node's audit log. A `node_id` of 0 means the responding node.
    ///
    /// # Errors
    /// `ACCESS_UNKNOWN` if the log has no checkpoint.
    audit checkpoint(node_id: u64) -> Checkpoint =
        GetCheckpoint(GetCheckpointRequest { node_id }).map(|answer| answer.checkpoint.unwrap_or_default());

    /// Returns a record of a node's audit log with its inclusion proof. The caller must verify the proof.
    ///
    /// # Errors
    /// `ACCESS_UNKNOWN` if the responding node does not have the record, or no checkpoint covers it yet.
    audit prove_inclusion(node_id: u64, position: u64) -> ProveInclusionResponse =
        ProveInclusion(ProveInclusionRequest { node_id, position });

    /// Returns a consistency proof that a node's audit log extends its first `earlier_size` records. The caller must verify the
    /// proof.
    ///
    /// # Errors
    /// As [`Client::prove_inclusion`].
    audit prove_consistency(node_id: u64, earlier_size: u64) -> ProveConsistencyResponse =
        ProveConsistency(ProveConsistencyRequest { node_id, earlier_size });
}

impl Client {
    /// The request context for an auditor, who does not act for an agency. Without TLS the agency id is kept, because a plaintext
    /// listener does not distinguish callers.
    fn auditor_context(&self) -> RequestContext {
        let mut context = self.context();
        if !self.options.certificates.is_empty() {
            context.agency_id.clear();
        }
        context
    }

    /// Streams a node's audit log, starting at position `from`. There is no failover: if the stream breaks, the caller must open
    /// a new one.
    ///
    /// # Errors
    /// As [`Client::prove_inclusion`].
    pub async fn export_accesses(
        &self,
        node_id: u64,
        from: u64,
    ) -> Result<Streaming<ExportAccessesResponse>, ClientError> {
        let request = ExportAccessesRequest { context: Some(self.auditor_context()), node_id, from };
        let send = send!(self, AuditClient.export);
        self.call(|target| &target.auditors, Kind::LongRead, request, send).await
    }
}
