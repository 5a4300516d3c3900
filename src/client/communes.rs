//! Calls for change requests, and for the residents of a commune.

use dancu_proto::registry::{
    ChangeRequestResponse, DecideChangeRequestRequest, ListChangeRequestsRequest, ListChangeRequestsResponse,
    ListResidentsRequest, ListResidentsResponse, PersonField, PersonKey, Write,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    /// Change requests. They need cluster version 5.
    registry::change_requests;

    /// Reports that fields of a record are suspected to be wrong.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `PERSON_NOT_FOUND`, `CHANGE_REQUEST_LIMIT`, or an unknown outcome.
    write report_error(key: PersonKey, fields: &[PersonField], evidence: String) -> ChangeRequestResponse =
        SubmitChangeRequest(SubmitChangeRequestRequest {
            key: Some(key), fields: fields.iter().map(|field| i32::from(*field)).collect(), evidence, ..Default::default()
        });

    /// Proposes a write for a second officer's approval.
    ///
    /// # Errors
    /// The error that the write would return now, `CHANGE_REQUEST_LIMIT`, or an unknown outcome.
    write propose_write(write: Write, evidence: String) -> ChangeRequestResponse =
        SubmitChangeRequest(SubmitChangeRequestRequest { write: Some(write), evidence, ..Default::default() });

    /// Takes the next step of a request. The step's own context is ignored.
    ///
    /// # Errors
    /// `CHANGE_REQUEST_UNKNOWN`, `CHANGE_REQUEST_STATE`, the errors of its write, or an unknown outcome.
    write decide_change_request(step: DecideChangeRequestRequest) -> ChangeRequestResponse =
        DecideChangeRequest(DecideChangeRequestRequest { ..step });

    /// Reads a request.
    ///
    /// # Errors
    /// `CHANGE_REQUEST_UNKNOWN`; when no endpoint responds within the deadline.
    read change_request(id: String) -> ChangeRequestResponse = GetChangeRequest(GetChangeRequestRequest { id });

    /// Lists one page of the open requests that the agency reviews, or of those that it has `submitted`.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`; when no endpoint responds within the deadline.
    read list_change_requests(submitted: bool, after: String, limit: u32) -> ListChangeRequestsResponse =
        ListChangeRequests(ListChangeRequestsRequest { submitted, after, limit, ..Default::default() });

    /// Like [`Client::list_change_requests`], with filters. The client fills in the request's context.
    ///
    /// # Errors
    /// As [`Client::list_change_requests`], and `PERSON_NOT_FOUND`.
    read find_change_requests(page: ListChangeRequestsRequest) -> ListChangeRequestsResponse =
        ListChangeRequests(ListChangeRequestsRequest { ..page });
}

calls! {
    registry::residents;

    /// Lists one page of a commune's residents. The client fills in the request's context.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `FIELD_INVALID`, `CLUSTER_STATE`; when no endpoint responds within the deadline.
    read list_residents(page: ListResidentsRequest) -> ListResidentsResponse =
        ListResidents(ListResidentsRequest { ..page });
}
