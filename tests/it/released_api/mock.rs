//! A mock of every server trait. Each method rejects its request, and gives its own name as the reason.

use futures::stream::BoxStream;
use tonic::{Request, Response, Status, Streaming};

pub struct Mock;

macro_rules! mock {
    (
        $package:ident::$module:ident::$service:ident;
        $($method:ident($request:ty) -> $response:ty $(where $stream:ident = $item:ty)?;)*
    ) => {
        const _: () = {
            use dancu::proto::$package::*;

            #[tonic::async_trait]
            impl $module::$service for Mock {$(
                $(type $stream = BoxStream<'static, Result<$item, Status>>;)?

                async fn $method(&self, _: Request<$request>) -> Result<Response<$response>, Status> {
                    Err(Status::permission_denied(stringify!($method)))
                }
            )*}
        };
    };
}

mock! {
    cluster::cluster_admin_server::ClusterAdmin;
    init(InitRequest) -> InitResponse;
    add_node(AddNodeRequest) -> AddNodeResponse;
    promote(PromoteRequest) -> PromoteResponse;
    remove_node(RemoveNodeRequest) -> RemoveNodeResponse;
    move_node(MoveNodeRequest) -> MoveNodeResponse;
    transfer_leadership(TransferLeadershipRequest) -> TransferLeadershipResponse;
    status(StatusRequest) -> StatusResponse;
    read_diagnostics(ReadDiagnosticsRequest) -> ReadDiagnosticsResponse;
    trigger_snapshot(TriggerSnapshotRequest) -> TriggerSnapshotResponse;
    digest(DigestRequest) -> DigestResponse;
    rotate_receipt_key(RotateReceiptKeyRequest) -> RotateReceiptKeyResponse;
    raise_level(RaiseLevelRequest) -> RaiseLevelResponse;
    hold_level(HoldLevelRequest) -> HoldLevelResponse;
    read_recovery(ReadRecoveryRequest) -> ReadRecoveryResponse;
    confirm_recovery(ConfirmRecoveryRequest) -> ConfirmRecoveryResponse;
}

mock! {
    peer::peer_server::Peer;
    append(Streaming<AppendRequest>) -> Self::AppendStream where AppendStream = AppendResponse;
    vote(VoteRequest) -> VoteResponse;
    pre_vote(VoteRequest) -> VoteResponse;
    transfer_leader(TransferLeaderRequest) -> TransferLeaderResponse;
    offer_snapshot(OfferSnapshotRequest) -> OfferSnapshotResponse;
    send_snapshot(Streaming<SnapshotChunk>) -> SendSnapshotResponse;
    read_index(Streaming<ReadIndexRequest>) -> Self::ReadIndexStream where ReadIndexStream = ReadIndexResponse;
    confirm(Streaming<ConfirmRequest>) -> Self::ConfirmStream where ConfirmStream = ConfirmResponse;
    forward_stream(Streaming<ForwardStreamRequest>) -> Self::ForwardStreamStream where ForwardStreamStream = ForwardStreamResponse;
    forward(ForwardRequest) -> ForwardResponse;
    admin(AdminRequest) -> AdminResponse;
    adopt(AdoptRequest) -> AdoptResponse;
    read_audit(ReadAuditRequest) -> ReadAuditResponse;
    list_audit_logs(ListAuditLogsRequest) -> ListAuditLogsResponse;
    read_audit_excerpt(ReadAuditExcerptRequest) -> ReadAuditExcerptResponse;
    drain(DrainRequest) -> DrainResponse;
    node_status(NodeStatusRequest) -> NodeStatusResponse;
    identify(IdentifyRequest) -> IdentifyResponse;
    announce(AnnounceRequest) -> AnnounceResponse;
    hold_level(HoldLevelRequest) -> HoldLevelResponse;
    fence(FenceRequest) -> FenceResponse;
}

mock! {
    registry::data_access_server::DataAccess;
    read_person_attributes(ReadPersonAttributesRequest) -> ReadPersonAttributesResponse;
    read_attribute_set(ReadAttributeSetRequest) -> ReadAttributeSetResponse;
    list_attribute_sets(ListAttributeSetsRequest) -> ListAttributeSetsResponse;
    read_household(ReadHouseholdRequest) -> ReadHouseholdResponse;
}

mock! {
    registry::audit_server::Audit;
    access_history(AccessHistoryRequest) -> AccessHistoryResponse;
    query(QueryAccessesRequest) -> QueryAccessesResponse;
    disclose_accesses(DiscloseAccessesRequest) -> DiscloseAccessesResponse;
    export(ExportAccessesRequest) -> Self::ExportStream where ExportStream = ExportAccessesResponse;
    get_checkpoint(GetCheckpointRequest) -> GetCheckpointResponse;
    prove_inclusion(ProveInclusionRequest) -> ProveInclusionResponse;
    prove_consistency(ProveConsistencyRequest) -> ProveConsistencyResponse;
}

mock! {
    registry::change_requests_server::ChangeRequests;
    submit_change_request(SubmitChangeRequestRequest) -> ChangeRequestResponse;
    decide_change_request(DecideChangeRequestRequest) -> ChangeRequestResponse;
    get_change_request(GetChangeRequestRequest) -> ChangeRequestResponse;
    list_change_requests(ListChangeRequestsRequest) -> ListChangeRequestsResponse;
}

mock! {
    registry::credentials_server::Credentials;
    issue_credential(IssueCredentialRequest) -> WriteResponse;
    update_credential(UpdateCredentialRequest) -> WriteResponse;
    suspend_credential(CredentialStatusRequest) -> WriteResponse;
    unsuspend_credential(CredentialStatusRequest) -> WriteResponse;
    revoke_credential(CredentialStatusRequest) -> WriteResponse;
    read_credentials(ReadCredentialsRequest) -> ReadCredentialsResponse;
}

mock! {
    registry::eid_account_server::EidAccount;
    set_eid_level(SetEidLevelRequest) -> WriteResponse;
    lock_eid(LockEidRequest) -> WriteResponse;
    unlock_eid(UnlockEidRequest) -> WriteResponse;
    read_eid(ReadEidRequest) -> ReadEidResponse;
    use_eid(ReadEidRequest) -> ReadEidResponse;
}

mock! {
    registry::change_feed_server::ChangeFeed;
    follow(FollowRequest) -> Self::FollowStream where FollowStream = FollowResponse;
    put_feed(PutFeedRequest) -> PutPolicyResponse;
    delete_feed(DeleteFeedRequest) -> PutPolicyResponse;
    list_feeds(ListFeedsRequest) -> ListFeedsResponse;
}

mock! {
    registry::policy_server::Policy;
    put_agency(PutAgencyRequest) -> PutPolicyResponse;
    put_procedure(PutProcedureRequest) -> PutPolicyResponse;
    put_policy(PutPolicyRequest) -> PutPolicyResponse;
    apply_policies(ApplyPoliciesRequest) -> PutPolicyResponse;
    suspend_agency(SuspendAgencyRequest) -> PutPolicyResponse;
    lift_guesses(LiftGuessesRequest) -> PutPolicyResponse;
    read_policies(ReadPoliciesRequest) -> ReadPoliciesResponse;
    explain(ExplainRequest) -> ExplainResponse;
}

mock! {
    registry::consent_server::Consent;
    grant(GrantConsentRequest) -> ConsentResponse;
    withdraw(WithdrawConsentRequest) -> ConsentResponse;
    check(CheckConsentRequest) -> ConsentResponse;
    list(ListConsentsRequest) -> ListConsentsResponse;
}

mock! {
    registry::population_registry_server::PopulationRegistry;
    create_person(CreatePersonRequest) -> WriteResponse;
    update_person(UpdatePersonRequest) -> WriteResponse;
    patch_person(PatchPersonRequest) -> WriteResponse;
    commit_event(CommitEventRequest) -> WriteResponse;
    set_person_status(SetPersonStatusRequest) -> WriteResponse;
    set_protection(SetProtectionRequest) -> WriteResponse;
    merge_persons(MergePersonsRequest) -> WriteResponse;
    commit_batch(CommitBatchRequest) -> CommitBatchResponse;
    write_stream(Streaming<WriteStreamRequest>) -> Self::WriteStreamStream where WriteStreamStream = WriteStreamResponse;
    check_write(CheckWriteRequest) -> CheckWriteResponse;
    import(Streaming<ImportRequest>) -> Self::ImportStream where ImportStream = ImportResponse;
    read_person(ReadPersonRequest) -> ReadPersonResponse;
    batch_read_persons(BatchReadPersonsRequest) -> BatchReadPersonsResponse;
    read_person_history(ReadPersonHistoryRequest) -> ReadPersonHistoryResponse;
    find_persons(FindPersonsRequest) -> FindPersonsResponse;
}

mock! {
    registry::residents_server::Residents;
    list_residents(ListResidentsRequest) -> ListResidentsResponse;
}

mock! {
    registry::statistics_server::Statistics;
    count_population(CountPopulationRequest) -> CountPopulationResponse;
    count_events(CountEventsRequest) -> CountEventsResponse;
}

mock! {
    registry::uin_management_server::UinManagement;
    generate_uin(GenerateUinRequest) -> WriteResponse;
    cancel_uin(CancelUinRequest) -> WriteResponse;
    reissue_uin(ReissueUinRequest) -> WriteResponse;
    check_uin_structure(CheckUinStructureRequest) -> CheckUinStructureResponse;
}

mock! {
    registry::admin_units_server::AdminUnits;
    get_unit(GetUnitRequest) -> GetUnitResponse;
    convert_unit(ConvertUnitRequest) -> ConvertUnitResponse;
}

mock! {
    registry::verification_server::Verification;
    verify(VerifyRequest) -> VerifyResponse;
    batch_verify(BatchVerifyRequest) -> BatchVerifyResponse;
    verify_stream(Streaming<VerifyStreamRequest>) -> Self::VerifyStreamStream where VerifyStreamStream = VerifyStreamResponse;
    verify_identifier_link(VerifyIdentifierLinkRequest) -> VerifyIdentifierLinkResponse;
    resolve_identifier(ResolveIdentifierRequest) -> ResolveIdentifierResponse;
    verify_credential(VerifyCredentialRequest) -> VerifyCredentialResponse;
    verify_household(VerifyHouseholdRequest) -> VerifyHouseholdResponse;
    verify_receipt(VerifyReceiptRequest) -> VerifyReceiptResponse;
}
