//! Access control calls. They are for operators, except that an agency can ask why one of its own calls would be allowed or
//! denied.
//!
//! A policy is always written as a whole under its name, so these writes are idempotent and the client retries them like reads.

use dancu_proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, ExplainRequest, ExplainResponse, LiftGuessesRequest,
    Procedure, PutPolicyResponse, ReadPoliciesResponse, SuspendAgencyRequest,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::policy;

    /// Adds an agency, or changes its permissions.
    ///
    /// # Errors
    /// `FIELD_INVALID` with the invalid field; `METHOD_NOT_PERMITTED` without an administrator's certificate.
    put put_agency(agency: Agency) -> PutPolicyResponse =
        PutAgency(PutAgencyRequest { agency: Some(agency) });

    /// Creates or replaces a procedure.
    ///
    /// # Errors
    /// As [`Client::put_agency`].
    put put_procedure(procedure: Procedure) -> PutPolicyResponse =
        PutProcedure(PutProcedureRequest { procedure: Some(procedure) });

    /// Creates or replaces a policy.
    ///
    /// # Errors
    /// As [`Client::put_agency`].
    put put_policy(policy: AccessPolicy) -> PutPolicyResponse =
        PutPolicy(PutPolicyRequest { policy: Some(policy) });

    /// Writes and deletes several items atomically.
    ///
    /// # Errors
    /// As [`Client::put_agency`]; `CLUSTER_STATE` while the cluster is being upgraded.
    put apply_policies(request: ApplyPoliciesRequest) -> PutPolicyResponse =
        ApplyPolicies(ApplyPoliciesRequest { ..request });

    /// Suspends an agency, or ends its suspension.
    ///
    /// # Errors
    /// As [`Client::put_agency`].
    put suspend_agency(request: SuspendAgencyRequest) -> PutPolicyResponse =
        SuspendAgency(SuspendAgencyRequest { ..request });

    /// Resets an agency's failed verification attempts for one person, or those of a period for all people.
    ///
    /// # Errors
    /// As [`Client::put_agency`]; `CLUSTER_STATE` while the cluster is being upgraded.
    put lift_guesses(request: LiftGuessesRequest) -> PutPolicyResponse =
        LiftGuesses(LiftGuessesRequest { ..request });

    /// Reads all agencies, procedures and policies.
    ///
    /// # Errors
    /// `METHOD_NOT_PERMITTED` without an operator's certificate; when no endpoint responds within the deadline.
    inspect read_policies() -> ReadPoliciesResponse = ReadPolicies(ReadPoliciesRequest {});

    /// Explains whether a call by this client's own agency would be authorized.
    ///
    /// # Errors
    /// `AGENCY_MISMATCH` when the context specifies another agency; when no endpoint responds within the deadline.
    ask explain(request: ExplainRequest) -> ExplainResponse = Explain(ExplainRequest { ..request });

    /// Like [`Client::explain`], for any agency specified in the context. Only for operators.
    ///
    /// # Errors
    /// When no endpoint responds within the deadline.
    inspect explain_of(request: ExplainRequest) -> ExplainResponse = Explain(ExplainRequest { ..request });
}
