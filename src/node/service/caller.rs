//! Role-based authorization: whether a caller has the role that a method requires (`dancu_methods`). This is decided only here,
//! before the request body is read.
//!
//! - An **agency** (a client organization) may call the methods that read or write people's records. It may do so only on its own
//!   behalf and within its permissions (see `domain::policy`). An officer's certificate has the role of its agency.
//! - An **operator** has one of three roles. An *administrator* may manage the cluster, the access policies and the change feeds.
//!   An *observer* may only view them. An *auditor* may only read the audit trail.
//! - **Every client** may call health checks, reflection, statistics, and a few methods that return no person records, such as
//!   lookups of administrative units.
//!
//! Operators cannot read person records and agencies cannot manage the cluster, whatever the policies say. Without TLS
//! (`plaintext = true`), callers are not authenticated, and anyone may call every method.

use dancu_defects::{self as defect, Defect};
use dancu_messages::{Message, api};
use dancu_methods::Role;
use dancu_proto::registry::{ErrorReason, RequestContext};
use dancu_runtime::tls::{Principal, Right};
use tonic::Status;

use super::status;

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
    pub fn check_role(&self, role: Role) -> Result<(), Status> {
        let Self::Known(principal) = self else { return Ok(()) };
        if has_role(principal, role) || defect::has(Defect::AnyRole) {
            return Ok(());
        }

        let holder_kind = principal.kind();
        let holder = principal.label();
        let message: Message = match role {
            Role::Anyone => api::CallerNeedsCertificate { holder_kind, holder }.into(),
            Role::Reader | Role::Verifier | Role::Writer => {
                api::CallerNeedsAgency { holder_kind, holder }.into()
            }
            Role::Observer => api::CallerNeedsOperator { holder_kind, holder }.into(),
            Role::Administrator => api::CallerNeedsAdministrator { holder_kind, holder }.into(),
            Role::Auditor => api::CallerNeedsAuditor { holder_kind, holder }.into(),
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

fn has_role(principal: &Principal, role: Role) -> bool {
    match principal {
        Principal::Agency(_) => role == Role::Anyone || role.is_agency(),
        Principal::Operator { right, .. } => match right {
            Right::Observe => matches!(role, Role::Anyone | Role::Observer),
            Right::Administer => matches!(role, Role::Anyone | Role::Observer | Role::Administrator),
            Right::Audit => matches!(role, Role::Anyone | Role::Auditor),
        },
        // A connection replaces an officer by the officer's agency.
        Principal::Node(_) | Principal::Officer(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use dancu_methods::Method;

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
        for method in Method::ALL {
            assert!(node.check_role(method.role()).is_err(), "{method:?}");
        }
    }
}
