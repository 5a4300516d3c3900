//! Calls on the audit trail, over connections with an auditor's certificate, and an agency's to disclose accesses.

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
    registry::audit_client::AuditClient;

    /// One page of the accesses to a person, newest first, after the token `page`. Only central nodes have them.
    ///
    /// # Errors
    /// `CLUSTER_STATE` at a provincial node; as [`Client::read`].
    audit access_history(
        key: PersonKey,
        limit: u32,
        page: bytes::Bytes,
        options: ReadOptions
    ) -> AccessHistoryResponse =
        access_history(AccessHistoryRequest { key: Some(key), limit, page, options: Some(options) });

    /// One page of the accesses to the person for whom the agency asks, newest first, after the token `page`.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`; as [`Client::access_history`].
    read disclose_accesses(key: PersonKey, limit: u32, page: bytes::Bytes) -> DiscloseAccessesResponse =
        disclose_accesses(DiscloseAccessesRequest { key: Some(key), limit, page });

    /// One page of the accesses that match a query, newest first. The context of the request is filled in.
    ///
    /// # Errors
    /// As [`Client::access_history`].
    audit query_accesses(request: QueryAccessesRequest) -> QueryAccessesResponse =
        query(QueryAccessesRequest { ..request });

    /// The newest checkpoint of a node's log; 0 means the answering node.
    ///
    /// # Errors
    /// `ACCESS_UNKNOWN` when it has none.
    audit checkpoint(node_id: u64) -> Checkpoint =
        get_checkpoint(GetCheckpointRequest { node_id }).map(|answer| answer.checkpoint.unwrap_or_default());

    /// A record of a node's log, with its inclusion proof. The caller must verify the proof.
    ///
    /// # Errors
    /// `ACCESS_UNKNOWN` if the answering node does not have it, or no checkpoint covers it yet.
    audit prove_inclusion(node_id: u64, position: u64) -> ProveInclusionResponse =
        prove_inclusion(ProveInclusionRequest { node_id, position });

    /// The consistency proof that a node's log extends the log of an earlier size. The caller must verify the proof.
    ///
    /// # Errors
    /// As [`Client::prove_inclusion`].
    audit prove_consistency(node_id: u64, earlier_size: u64) -> ProveConsistencyResponse =
        prove_consistency(ProveConsistencyRequest { node_id, earlier_size });
}

impl Client {
    /// The context of an auditor, who acts for no agency. A plaintext listener does not distinguish callers.
    fn auditor(&self) -> RequestContext {
        let mut context = self.context();
        if !self.options.certificates.is_empty() {
            context.agency_id.clear();
        }
        context
    }

    /// Streams a node's log from a position on, from one node. If the stream breaks, the caller must start another one.
    ///
    /// # Errors
    /// As [`Client::prove_inclusion`].
    pub async fn export_accesses(
        &self,
        node_id: u64,
        from: u64,
    ) -> Result<Streaming<ExportAccessesResponse>, ClientError> {
        let request = ExportAccessesRequest { context: Some(self.auditor()), node_id, from };
        let send = send!(self, AuditClient.export);
        self.call(|target| &target.auditors, Kind::LongRead, request, send).await
    }
}
