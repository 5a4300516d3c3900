//! Error handling for pages.
//!
//! If the registry rejects a request, the page explains the reason in terms that a clerk understands, and shows the registry's
//! own message below. Calls that fetch data for a page have a short timeout ([`with_timeout`]), after which the page says why the
//! data is missing.

use std::future::Future;
use std::time::Duration;

use dancu_client::ClientError;
use dancu_proto::registry::ErrorReason;
use dancu_ui::language::{Message, localize, tr};
use maud::{Markup, html};
use tokio::time::timeout;

use crate::m;

/// Explains an error reason in the user's language.
pub fn words(reason: ErrorReason) -> &'static str {
    use ErrorReason as R;
    tr(match reason {
        R::IdStructureInvalid => m::REASON_ID_STRUCTURE_INVALID,
        R::NameCharset => m::REASON_NAME_CHARSET,
        R::DateInvalid => m::REASON_DATE_INVALID,
        R::TooLarge => m::REASON_TOO_LARGE,
        R::FieldInvalid => m::REASON_FIELD_INVALID,
        R::RequestIdReused => m::REASON_REQUEST_ID_REUSED,
        R::PersonNotFound => m::REASON_PERSON_NOT_FOUND,
        R::IdentifierTaken => m::REASON_IDENTIFIER_TAKEN,
        R::AmbiguousKey => m::REASON_AMBIGUOUS_KEY,
        R::RevisionConflict => m::REASON_REVISION_CONFLICT,
        R::RevisionFuture => m::REASON_REVISION_FUTURE,
        R::RevisionCompacted => m::REASON_REVISION_COMPACTED,
        R::RevisionLost => m::REASON_REVISION_LOST,
        R::ApprovalRequired => m::REVIEW_NEEDS_APPROVAL,
        R::ChangeRequestUnknown => m::REASON_CHANGE_REQUEST_UNKNOWN,
        R::ChangeRequestState => m::REASON_CHANGE_REQUEST_STATE,
        R::ChangeRequestLimit => m::REASON_CHANGE_REQUEST_LIMIT,
        R::SubscriptionLimit => m::REASON_SUBSCRIPTION_LIMIT,
        R::OfficerNotProven => m::REASON_OFFICER_NOT_PROVEN,
        R::NotConfirmed => m::REASON_NOT_CONFIRMED,
        R::Overloaded => m::REASON_OVERLOADED,
        R::NoQuorum => m::REASON_NO_QUORUM,
        R::StalenessExceeded => m::REASON_STALENESS_EXCEEDED,
        R::NotReady => m::REASON_NOT_READY,
        R::Deadline => m::REASON_DEADLINE,
        R::NodeFault => m::REASON_NODE_FAULT,
        R::ClusterState => m::REASON_CLUSTER_STATE,
        R::IdCancelled => m::REASON_ID_CANCELLED,
        R::PersonInactive => m::REASON_PERSON_INACTIVE,
        R::EidLocked => m::REASON_EID_LOCKED,
        R::EventConflict => m::REASON_EVENT_CONFLICT,
        R::CredentialNotFound => m::REASON_CREDENTIAL_NOT_FOUND,
        R::IdSpaceExhausted => m::REASON_ID_SPACE_EXHAUSTED,
        R::ProcedureUnknown => m::REASON_PROCEDURE_UNKNOWN,
        R::UnitUnknown => m::REASON_UNIT_UNKNOWN,
        R::MethodNotPermitted => m::REASON_METHOD_NOT_PERMITTED,
        R::AgencyMismatch => m::REASON_AGENCY_MISMATCH,
        R::AuditUnavailable => m::REASON_AUDIT_UNAVAILABLE,
        R::AgencyUnknown => m::REASON_AGENCY_UNKNOWN,
        R::AgencySuspended => m::REASON_AGENCY_SUSPENDED,
        R::PurposeNotLicensed => m::REASON_PURPOSE_NOT_LICENSED,
        R::AttributeNotPermitted => m::REASON_ATTRIBUTE_NOT_PERMITTED,
        R::OperationNotPermitted => m::REASON_OPERATION_NOT_PERMITTED,
        R::ConsentMissing => m::REASON_CONSENT_MISSING,
        R::Quota => m::REASON_QUOTA,
        R::Doubtful => m::REASON_DOUBTFUL,
        R::RecoveryUnconfirmed => m::REASON_RECOVERY_UNCONFIRMED,
        R::GuessBudget => m::REASON_GUESS_BUDGET,
        R::ConsentUnknown => m::REASON_CONSENT_UNKNOWN,
        R::FieldMaskInvalid => m::REASON_FIELD_MASK_INVALID,
        R::BatchAborted => m::REASON_BATCH_ABORTED,
        R::AccessUnknown => m::REASON_ACCESS_UNKNOWN,
        R::ReceiptUnavailable => m::REASON_RECEIPT_UNAVAILABLE,
        R::ReceiptKeyRefused => m::REASON_RECEIPT_KEY_REFUSED,
        R::FeedUnknown => m::REASON_FEED_UNKNOWN,
        R::OtherCluster => m::REASON_OTHER_CLUSTER,
        // Nodes never send this reason: the client sets it.
        R::Unspecified => m::PROBLEM_NO_NODE,
    })
}

/// The detail message in the user's language, or the explanation of the reason if there is no detail.
pub fn in_detail(reason: ErrorReason, detail: &Message) -> String {
    let detail = localize(detail);
    if detail.is_empty() { words(reason).to_owned() } else { detail }
}

/// The error message in the user's language, after the path of its field if it has one.
pub fn with_field(error: &ClientError) -> String {
    let detail = localize(error.localizable());
    if error.field().is_empty() { detail } else { format!("{}: {detail}", error.field()) }
}

/// Renders an error.
pub fn error_box(error: &ClientError) -> Markup {
    let reason = words(error.reason());
    html! {
        div.finding.bad role="alert" {
            strong.sentence { (reason) }
            p.small { (localize(error.localizable())) }
            @if error.reason() == ErrorReason::Unspecified { pre { "dancu cluster status" } }
        }
    }
}

/// Whether the call might succeed with another purpose, legal basis or procedure.
pub fn needs_other_context(error: &ClientError) -> bool {
    use ErrorReason as R;
    let licence = [
        R::PurposeNotLicensed,
        R::AttributeNotPermitted,
        R::OperationNotPermitted,
        R::ConsentMissing,
        R::ConsentUnknown,
        R::ProcedureUnknown,
    ];
    licence.contains(&error.reason()) || error.field().starts_with("context")
}

/// How long the user waits for one part of a page.
const TIMEOUT: Duration = Duration::from_secs(4);

/// Why the data for a part of a page could not be fetched.
#[derive(Debug)]
pub enum FetchError {
    /// The user's input is not a valid query. The reason is in the user's language.
    Malformed(String),
    /// No node responded in time.
    TimedOut,
    /// The nodes refused the call, or none could be reached.
    Failed(Box<ClientError>),
}

impl From<ClientError> for FetchError {
    fn from(error: ClientError) -> Self {
        Self::Failed(error.into())
    }
}

/// Awaits a call with the short timeout for pages.
///
/// # Errors
/// See [`FetchError`].
pub async fn with_timeout<T>(call: impl Future<Output = Result<T, ClientError>>) -> Result<T, FetchError> {
    match timeout(TIMEOUT, call).await {
        Ok(answer) => Ok(answer?),
        Err(_) => Err(FetchError::TimedOut),
    }
}

impl FetchError {
    /// Renders the error in the user's language.
    pub fn notice(self) -> Markup {
        match self {
            Self::Malformed(why) => html! { p.finding.bad role="alert" { (why) } },
            Self::TimedOut => html! {
                div.finding.bad role="alert" { p { (tr(m::PROBLEM_TIMED_OUT)) } pre { "dancu cluster status" } }
            },
            Self::Failed(error) => error_box(&error),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use dancu_ui::language::{Language, within};

    use super::*;

    #[test]
    fn every_reason_has_its_own_words_in_both_languages() {
        let mut seen = HashMap::new();
        for reason in (0..1000).filter_map(|number| ErrorReason::try_from(number).ok()) {
            for language in [Language::En, Language::Vi] {
                let text = within(language, || words(reason));
                let says_no_node = text == m::PROBLEM_NO_NODE.render(language);
                assert_eq!(says_no_node, reason == ErrorReason::Unspecified, "{reason:?} in {language:?}");
                assert_eq!(seen.insert(text, reason), None, "{reason:?} in {language:?}: {text}");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn silent_node_does_not_hold_up_a_page() {
        let silent = with_timeout(std::future::pending::<Result<(), ClientError>>()).await;
        let notice = silent.unwrap_err().notice().into_string();
        assert!(notice.contains("No node responded in time.") && notice.contains("dancu cluster status"));
        assert!(matches!(with_timeout(async { Ok(7) }).await, Ok(7)));
    }
}
