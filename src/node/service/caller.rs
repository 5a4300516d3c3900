//! Role-based authorization: which methods each kind of caller may call. This is decided only here, before the request body is
//! read.
//!
//! - An **agency** (a client organization) may call the methods that read or write people's records. It may do so only on its own
//!   behalf and within its permissions (see `domain::policy`). An officer's certificate has the role of its agency.
//! - An **operator** has one of three roles. An *administrator* may manage the cluster, the access policies and the change feeds.
//!   An *observer* may only view them. An *auditor* may only read the audit trail.
//! - **Every client** may call health checks, reflection, statistics, and a few methods that return no person records, such as
//!   lookups of administrative units.
//!
//! A method that is missing from the `METHODS` table is denied to every caller, so an omission cannot expose it. Operators
//! cannot read person records and agencies cannot manage the cluster, whatever the policies say. Without TLS
//! (`plaintext = true`), callers are not authenticated, and anyone may call every method in `METHODS`.

use dancu_defects::{self as defect, Defect};
use dancu_messages::{Message, api};
use dancu_proto::registry::{ErrorReason, RequestContext};
use dancu_runtime::tls::{Principal, Right};
use tonic::Status;

use super::status;

/// The role that a method requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequiredRole {
    /// Any client certificate.
    All,
    /// An agency that reads records.
    Agencies,
    /// An agency that writes records.
    Writers,
    Operators,
    /// An operator with the right to change the cluster.
    Administrators,
    /// An operator with access to the audit trail.
    Auditors,
}

/// The methods of the client API by service.
const METHODS: &[(&str, RequiredRole, &[&str])] = &[
    (
        "PopulationRegistry",
        RequiredRole::Writers,
        &[
            "CreatePerson",
            "UpdatePerson",
            "PatchPerson",
            "CommitBatch",
            "WriteStream",
            "CheckWrite",
            "CommitEvent",
            "Import",
            "SetPersonStatus",
            "SetProtection",
            "MergePersons",
        ],
    ),
    (
        "PopulationRegistry",
        RequiredRole::Agencies,
        &["ReadPerson", "BatchReadPersons", "ReadPersonHistory", "FindPersons"],
    ),
    (
        "DataAccess",
        RequiredRole::Agencies,
        &["ReadPersonAttributes", "ReadAttributeSet", "ListAttributeSets", "ReadHousehold"],
    ),
    (
        "Verification",
        RequiredRole::Agencies,
        &[
            "Verify",
            "BatchVerify",
            "VerifyStream",
            "VerifyIdentifierLink",
            "ResolveIdentifier",
            "VerifyCredential",
            "VerifyHousehold",
        ],
    ),
    ("UinManagement", RequiredRole::Writers, &["GenerateUin", "CancelUin", "ReissueUin"]),
    ("Verification", RequiredRole::All, &["VerifyReceipt"]),
    ("UinManagement", RequiredRole::All, &["CheckUinStructure"]),
    (
        "Credentials",
        RequiredRole::Writers,
        &[
            "IssueCredential",
            "UpdateCredential",
            "SuspendCredential",
            "UnsuspendCredential",
            "RevokeCredential",
        ],
    ),
    ("Credentials", RequiredRole::Agencies, &["ReadCredentials"]),
    ("EidAccount", RequiredRole::Writers, &["SetEidLevel", "LockEid", "UnlockEid"]),
    ("EidAccount", RequiredRole::Agencies, &["ReadEid", "UseEid"]),
    ("ChangeRequests", RequiredRole::Writers, &["SubmitChangeRequest", "DecideChangeRequest"]),
    ("ChangeRequests", RequiredRole::Agencies, &["GetChangeRequest", "ListChangeRequests"]),
    ("Office", RequiredRole::Agencies, &["ListActs"]),
    ("Office", RequiredRole::All, &["DescribeCaller"]),
    ("Residents", RequiredRole::Agencies, &["ListResidents"]),
    ("Subscriptions", RequiredRole::Writers, &["Subscribe", "Unsubscribe"]),
    ("Consent", RequiredRole::Writers, &["Grant", "Withdraw"]),
    ("Consent", RequiredRole::Agencies, &["Check", "List"]),
    (
        "Policy",
        RequiredRole::Administrators,
        &["PutAgency", "PutProcedure", "PutPolicy", "ApplyPolicies", "SuspendAgency", "LiftGuesses"],
    ),
    ("ChangeFeed", RequiredRole::Agencies, &["Follow"]),
    ("ChangeFeed", RequiredRole::Administrators, &["PutFeed", "DeleteFeed"]),
    ("ChangeFeed", RequiredRole::Operators, &["ListFeeds"]),
    ("Policy", RequiredRole::Operators, &["ReadPolicies"]),
    ("Policy", RequiredRole::All, &["Explain"]),
    ("Statistics", RequiredRole::All, &["CountPopulation", "CountEvents"]),
    ("AdminUnits", RequiredRole::All, &["GetUnit", "ConvertUnit"]),
    ("ClusterAdmin", RequiredRole::Operators, &["Status", "Digest", "ReadRecovery", "ReadDiagnostics"]),
    (
        "ClusterAdmin",
        RequiredRole::Administrators,
        &[
            "Init",
            "AddNode",
            "Promote",
            "RemoveNode",
            "MoveNode",
            "TransferLeadership",
            "TriggerSnapshot",
            "RotateReceiptKey",
            "RaiseLevel",
            "HoldLevel",
            "ConfirmRecovery",
            "Restrict",
            "AssignNode",
            "WithdrawReceiptKeys",
            "SupplyAuditRecords",
            "SalvageAuditRecords",
        ],
    ),
    (
        "Audit",
        RequiredRole::Auditors,
        &["AccessHistory", "Query", "Export", "GetCheckpoint", "ProveInclusion", "ProveConsistency"],
    ),
    ("Audit", RequiredRole::Agencies, &["DiscloseAccesses"]),
    ("Health", RequiredRole::All, &["Check", "Watch", "List"]),
    ("ServerReflection", RequiredRole::All, &["ServerReflectionInfo"]),
];

/// The role required by a method, given as in "Verification/Verify"; `None` for an unknown method.
pub(super) fn required_role(method: &str) -> Option<RequiredRole> {
    let (service, method) = method.split_once('/')?;
    let line = METHODS.iter().find(|(name, _, methods)| *name == service && methods.contains(&method));
    line.map(|(_, whom, _)| *whom)
}

/// The caller of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Caller {
    /// Not authenticated: the listener has no TLS.
    Unknown,
    /// Authenticated as the subject of the connection's certificate.
    Known(Principal),
}

impl Caller {
    /// True for an authenticated operator.
    pub fn is_operator(&self) -> bool {
        matches!(self, Self::Known(Principal::Operator { .. }))
    }

    /// Checks that the caller has the role.
    ///
    /// # Errors
    /// `METHOD_NOT_PERMITTED`, with the required role.
    pub fn check_method(&self, role: RequiredRole) -> Result<(), Status> {
        let Self::Known(holder) = self else { return Ok(()) };
        let may = match holder {
            Principal::Agency(_) => {
                matches!(role, RequiredRole::All | RequiredRole::Agencies | RequiredRole::Writers)
            }
            Principal::Operator { right: Right::Observe, .. } => {
                matches!(role, RequiredRole::All | RequiredRole::Operators)
            }
            Principal::Operator { right: Right::Administer, .. } => {
                matches!(role, RequiredRole::All | RequiredRole::Operators | RequiredRole::Administrators)
            }
            Principal::Operator { right: Right::Audit, .. } => {
                matches!(role, RequiredRole::All | RequiredRole::Auditors)
            }
            // A connection replaces an officer by the officer's agency.
            Principal::Node(_) | Principal::Officer(_) => false,
        };
        if may || defect::has(Defect::AnyRole) {
            return Ok(());
        }
        let (holder_kind, holder) = (holder.kind(), holder.label());
        let message: Message = match role {
            RequiredRole::All => api::CallerNeedsCertificate { holder_kind, holder }.into(),
            RequiredRole::Agencies | RequiredRole::Writers => {
                api::CallerNeedsAgency { holder_kind, holder }.into()
            }
            RequiredRole::Operators => api::CallerNeedsOperator { holder_kind, holder }.into(),
            RequiredRole::Administrators => api::CallerNeedsAdministrator { holder_kind, holder }.into(),
            RequiredRole::Auditors => api::CallerNeedsAuditor { holder_kind, holder }.into(),
        };
        Err(status::denied(ErrorReason::MethodNotPermitted, message))
    }

    /// The caller's name for audit records; empty when not authenticated.
    pub fn name(&self) -> String {
        match self {
            Self::Unknown => String::new(),
            Self::Known(holder) => holder.to_string(),
        }
    }

    /// Returns the agency on whose behalf a call is made, which is the one in the certificate. The context must not
    /// contradict it.
    ///
    /// # Errors
    /// `AGENCY_MISMATCH` when the context specifies another agency, or specifies one although the caller is not an agency.
    pub fn agency<'a>(&'a self, context: &'a RequestContext) -> Result<&'a str, Status> {
        let named = context.agency_id.as_str();
        match self {
            Self::Known(Principal::Agency(id)) if named.is_empty() || *named == **id => Ok(id),
            // Operators do not act on behalf of an agency.
            Self::Known(Principal::Operator { .. }) if named.is_empty() => Ok(named),
            Self::Known(holder) => Err(status::denied(
                ErrorReason::AgencyMismatch,
                api::CallerAgencyMismatch { holder_kind: holder.kind(), holder: holder.label() },
            )),
            Self::Unknown => Ok(named),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn context(agency: &str) -> RequestContext {
        RequestContext { agency_id: agency.to_owned(), ..RequestContext::default() }
    }

    #[test]
    fn agency_must_match_the_certificate() {
        let caller = Caller::Known(Principal::agency("G12"));
        assert_eq!(caller.agency(&context("G12")).unwrap(), "G12");
        assert_eq!(caller.agency(&context("")).unwrap(), "G12", "a read need not name it");
        for other in ["G1", "g12", "G12 "] {
            let refused = caller.agency(&context(other)).unwrap_err();
            assert_eq!(refused.code(), tonic::Code::PermissionDenied, "{other}");
        }
        let operator = Caller::Known(Principal::operator("G12", Right::Administer));
        assert!(operator.agency(&context("G12")).is_err(), "an operator acts for no agency");
        assert_eq!(operator.agency(&context("")).unwrap(), "");
        assert_eq!(Caller::Unknown.agency(&context("any")).unwrap(), "any");
    }

    #[test]
    fn node_certificate_may_call_no_method() {
        let node = Caller::Known(Principal::node("central-1"));
        for whom in [
            RequiredRole::All,
            RequiredRole::Agencies,
            RequiredRole::Writers,
            RequiredRole::Operators,
            RequiredRole::Administrators,
            RequiredRole::Auditors,
        ] {
            assert!(node.check_method(whom).is_err(), "{whom:?}");
        }
    }
}
