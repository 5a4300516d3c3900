//! Calls on access control, for operators; agencies can have decisions explained.
//!
//! A policy is written as a whole under its name, so writing it again changes nothing: these calls are repeated like
//! reads.

use dancu_proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, ExplainRequest, ExplainResponse, LiftGuessesRequest,
    Procedure, PutPolicyResponse, ReadPoliciesResponse, SuspendAgencyRequest,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::policy_client::PolicyClient;

    /// Adds an agency, or changes its licence.
    ///
    /// # Errors
    /// `FIELD_INVALID` with the invalid field; `METHOD_NOT_PERMITTED` without an administrator's certificate.
    put put_agency(agency: Agency) -> PutPolicyResponse =
        put_agency(PutAgencyRequest { agency: Some(agency) });

    /// Puts a procedure.
    ///
    /// # Errors
    /// As [`Client::put_agency`].
    put put_procedure(procedure: Procedure) -> PutPolicyResponse =
        put_procedure(PutProcedureRequest { procedure: Some(procedure) });

    /// Puts a policy.
    ///
    /// # Errors
    /// As [`Client::put_agency`].
    put put_policy(policy: AccessPolicy) -> PutPolicyResponse =
        put_policy(PutPolicyRequest { policy: Some(policy) });

    /// Puts and deletes several items atomically.
    ///
    /// # Errors
    /// As [`Client::put_agency`]; `CLUSTER_STATE` while the cluster is being upgraded.
    put apply_policies(request: ApplyPoliciesRequest) -> PutPolicyResponse =
        apply_policies(ApplyPoliciesRequest { ..request });

    /// Suspends an agency, or ends its suspension.
    ///
    /// # Errors
    /// As [`Client::put_agency`].
    put suspend_agency(request: SuspendAgencyRequest) -> PutPolicyResponse =
        suspend_agency(SuspendAgencyRequest { ..request });

    /// Resets the wrong claims of an agency about a person, so that it may verify them again.
    ///
    /// # Errors
    /// As [`Client::put_agency`]; `CLUSTER_STATE` while the cluster is being upgraded.
    put lift_guesses(request: LiftGuessesRequest) -> PutPolicyResponse =
        lift_guesses(LiftGuessesRequest { ..request });

    /// Reads all agencies, procedures and policies.
    ///
    /// # Errors
    /// `METHOD_NOT_PERMITTED` without an operator's certificate; when no endpoint answers within the deadline.
    inspect read_policies() -> ReadPoliciesResponse = read_policies(ReadPoliciesRequest {});

    /// Explains whether a call of this client's own agency would pass.
    ///
    /// # Errors
    /// `AGENCY_MISMATCH` when the context names another one; when no endpoint answers within the deadline.
    ask explain(request: ExplainRequest) -> ExplainResponse = explain(ExplainRequest { ..request });

    /// The same for any agency, named in the context. Only for operators.
    ///
    /// # Errors
    /// When no endpoint answers within the deadline.
    inspect explain_of(request: ExplainRequest) -> ExplainResponse = explain(ExplainRequest { ..request });
}
