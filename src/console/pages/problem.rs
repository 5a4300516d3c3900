//! Error handling for pages.
//!
//! A rejection is explained in a clerk's terms, with the registry's own message below it. Calls that fetch data for a page have a
//! short timeout ([`with_timeout`]), after which the page says why the data is missing.

use std::future::Future;
use std::time::Duration;

use dancu_client::ClientError;
use dancu_proto::error::reason_name;
use dancu_proto::registry::ErrorReason;
use dancu_ui::language::{is_vietnamese, told as translated, tr};
use maud::{Markup, html};
use tokio::time::timeout;

/// English explanations of the error reasons. The Vietnamese ones are in the message catalog, which the command line also uses,
/// keyed by the reason's name.
const REASONS: [(ErrorReason, &str); 40] = {
    use ErrorReason as R;
    [
        (R::IdStructureInvalid, "this number does not have the right form"),
        (R::NameCharset, "a name is missing, or has characters that no name may have"),
        (R::DateInvalid, "this date does not exist"),
        (R::TooLarge, "this is too long"),
        (R::FieldInvalid, "an entry is not right"),
        (
            R::RequestIdReused,
            "this form was sent before with other entries: look at the record before you enter it again",
        ),
        (R::PersonNotFound, "nobody in the register has this number"),
        (R::IdentifierTaken, "this number belongs to another person, or was cancelled"),
        (R::AmbiguousKey, "several people hold this CMND number: use the personal id, or search by name"),
        (R::RevisionConflict, "the record has just changed: look at it again"),
        (R::RevisionFuture, "the register has not reached this state yet"),
        (R::RevisionCompacted, "the history no longer goes back this far"),
        (R::RevisionLost, "this state was lost when the register was recovered"),
        (R::Overloaded, "the register has too much to do at the moment: try again soon"),
        (R::NoQuorum, "the central nodes do not reach each other: try again soon"),
        (R::StalenessExceeded, "this node's copy of the register is too old"),
        (R::NotReady, "this node is starting or stopping: try again soon"),
        (R::Deadline, "the register did not answer in time"),
        (R::NodeFault, "this node is out of order: tell its operator"),
        (R::ClusterState, "the register cannot do this at the moment"),
        (R::IdCancelled, "this number was cancelled before"),
        (R::PersonInactive, "the record is out of use, or the person is not alive"),
        (R::EidLocked, "the electronic identity account is locked"),
        (R::EventConflict, "this contradicts what is in the register"),
        (R::CredentialNotFound, "nobody has this paper"),
        (R::IdSpaceExhausted, "no number is left for this place, gender and year of birth"),
        (R::ProcedureUnknown, "no administrative procedure has this code"),
        (R::UnitUnknown, "no administrative unit has this code"),
        (R::MethodNotPermitted, "your certificate does not permit this"),
        (R::AgencyMismatch, "your certificate belongs to another agency"),
        (R::AuditUnavailable, "this node cannot record accesses, so it answers none: tell its operator"),
        (R::AgencyUnknown, "your agency has no licence"),
        (R::AgencySuspended, "the access of your agency is suspended"),
        (
            R::PurposeNotLicensed,
            "your agency has no licence for this purpose and legal basis: enter those of your licence",
        ),
        (R::AttributeNotPermitted, "your agency has no licence for this information with this purpose"),
        (R::OperationNotPermitted, "your agency has no licence to do this with this purpose"),
        (R::ConsentMissing, "this needs the consent of the person"),
        (R::Quota, "your agency has used up its calls for today"),
        (R::Doubtful, "this looks like a mistake"),
        (R::RecoveryUnconfirmed, "the register was recovered, and its operator has not opened it yet"),
    ]
};

/// Explains an error reason in the user's language.
pub fn words(reason: ErrorReason) -> &'static str {
    let name = reason_name(reason);
    match REASONS.iter().find(|(known, _)| *known == reason) {
        _ if is_vietnamese() && tr(name) != name => tr(name),
        Some((_, words)) => words,
        None => tr("no node of the register answers"),
    }
}

/// The translated detail message, or the explanation of the reason if there is no detail.
pub fn in_detail(reason: ErrorReason, detail: &str) -> String {
    if detail.is_empty() { words(reason).to_owned() } else { translated(detail).into_owned() }
}

/// The error message without its field prefix.
pub fn detail(error: &ClientError) -> &str {
    let message = error.message();
    message.strip_prefix(error.field()).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(message)
}

/// Renders an error.
pub fn error_box(error: &ClientError) -> Markup {
    let reason = words(error.reason());
    html! {
        div.finding.bad role="alert" {
            strong.sentence { (reason) }
            p.small { (translated(detail(error))) }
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
    /// The user's input is not a valid query, for this reason.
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
            Self::Malformed(why) => html! { p.finding.bad role="alert" { (tr(&why)) } },
            Self::TimedOut => html! {
                div.finding.bad role="alert" { p { (tr("No node answered in time.")) } pre { "dancu cluster status" } }
            },
            Self::Failed(error) => error_box(&error),
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_ui::language::{Language, within};

    use super::*;

    /// Reasons that only other calls return: feeds, receipts, accesses, batches and patches.
    const OTHERS: [ErrorReason; 10] = [
        ErrorReason::FieldMaskInvalid,
        ErrorReason::BatchAborted,
        ErrorReason::AccessUnknown,
        ErrorReason::ReceiptUnavailable,
        ErrorReason::ReceiptKeyRefused,
        ErrorReason::ConsentUnknown,
        ErrorReason::GuessBudget,
        ErrorReason::FeedUnknown,
        ErrorReason::OtherCluster,
        ErrorReason::Unspecified,
    ];

    #[test]
    fn every_reason_has_words_in_both_languages() {
        for reason in (0..100).filter_map(|number| ErrorReason::try_from(number).ok()) {
            let [english, vietnamese] =
                [Language::En, Language::Vi].map(|language| within(language, || words(reason)));
            let is_told = REASONS.iter().any(|(known, _)| *known == reason);
            assert_ne!(is_told, OTHERS.contains(&reason), "{reason:?}");
            assert!(!is_told || english != vietnamese, "{reason:?} has no Vietnamese words");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn silent_node_does_not_hold_up_a_page() {
        let silent = with_timeout(std::future::pending::<Result<(), ClientError>>()).await;
        let notice = silent.unwrap_err().notice().into_string();
        assert!(notice.contains("No node answered in time.") && notice.contains("dancu cluster status"));
        assert!(matches!(with_timeout(async { Ok(7) }).await, Ok(7)));
    }
}
