//! [`ClientError`]: why a call failed, whether a write may have been applied, and what to do next.

use std::collections::HashMap;
use std::error::Error as _;
use std::time::Duration;

use dancu_proto::error::{doubt_named, reason_named};
use dancu_proto::registry::{Doubt, ErrorReason};
use tonic::{Code, Status};
use tonic_types::StatusExt;

/// The effect of a failed call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing was applied.
    NotApplied,
    /// The write may have been applied, or may still be. Retry it with the same request id to get its result.
    Unknown,
}

/// A failed call. The message says what happened, what is safe and what to do next; it never contains personal data.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct ClientError {
    reason: ErrorReason,
    code: Code,
    message: String,
    field: String,
    metadata: HashMap<String, String>,
    retry_after: Option<Duration>,
    outcome: Outcome,
}

impl ClientError {
    /// The registry's error reason. `Unspecified` if no node returned one, because none was reached or the server is not dancu.
    pub fn reason(&self) -> ErrorReason {
        self.reason
    }

    /// The gRPC status code.
    pub fn code(&self) -> Code {
        self.code
    }

    /// The error message.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The invalid field as a dotted path; empty if the error is not about a single field.
    pub fn field(&self) -> &str {
        &self.field
    }

    /// How long the server asked the client to wait before retrying, if it did.
    pub fn retry_after(&self) -> Option<Duration> {
        self.retry_after
    }

    /// The effect of a write. Always [`Outcome::NotApplied`] for reads.
    pub fn outcome(&self) -> Outcome {
        self.outcome
    }

    /// Whether a write may have been applied although the call failed. If so, retry it with the same request id.
    pub fn is_unknown(&self) -> bool {
        self.outcome == Outcome::Unknown
    }

    /// `REVISION_CONFLICT`: the current revision of the record.
    pub fn current_record_revision(&self) -> Option<u64> {
        self.metadata.get("current_record_revision")?.parse().ok()
    }

    /// `DOUBTFUL`: the plausibility warnings. If the write is correct, send it again with these warnings in
    /// `RequestContext::confirmed` and a new request id.
    pub fn doubts(&self) -> Vec<Doubt> {
        let named = self.metadata.get("doubts").into_iter().flat_map(|names| names.split(','));
        named.filter_map(doubt_named).collect()
    }

    /// `DOUBTFUL`: the person who seems to be registered already.
    pub fn person_uid(&self) -> Option<u64> {
        self.metadata.get("person_uid")?.parse().ok()
    }

    /// `GUESS_BUDGET`: when the agency may verify the person again, in milliseconds since 1970.
    pub fn until_ms(&self) -> Option<u64> {
        self.metadata.get("until_ms")?.parse().ok()
    }

    /// `REVISION_LOST`: the last revision that the new cluster inherited from the earlier one.
    pub fn last_revision(&self) -> Option<u64> {
        self.metadata.get("last_revision")?.parse().ok()
    }

    /// The registry revision at which a read found no person or a write was rejected.
    pub fn revision(&self) -> Option<u64> {
        self.metadata.get("revision")?.parse().ok()
    }

    /// An error that originates in the client, not in a node.
    fn local(reason: ErrorReason, code: Code, message: String) -> Self {
        Self {
            reason,
            code,
            message,
            field: String::new(),
            metadata: HashMap::new(),
            retry_after: None,
            outcome: Outcome::NotApplied,
        }
    }

    /// An invalid argument, which the client rejects without sending a request.
    pub(super) fn invalid(field: &str, message: &str) -> Self {
        let error =
            Self::local(ErrorReason::FieldInvalid, Code::InvalidArgument, format!("{field}: {message}"));
        Self { field: field.to_owned(), ..error }
    }

    /// Converts the gRPC status of a failed attempt.
    pub(super) fn from_status(status: &Status) -> Self {
        let details = status.get_error_details();
        let info = details.error_info().filter(|info| info.domain == "dancu");
        let field = details
            .bad_request()
            .and_then(|bad| bad.field_violations.first())
            .map(|violation| violation.field.clone());
        Self {
            reason: info.and_then(|info| reason_named(&info.reason)).unwrap_or(ErrorReason::Unspecified),
            code: status.code(),
            message: with_causes(status),
            field: field.unwrap_or_default(),
            metadata: info.map(|info| info.metadata.clone()).unwrap_or_default(),
            retry_after: details.retry_info().and_then(|info| info.retry_delay),
            outcome: Outcome::NotApplied,
        }
    }

    /// No endpoint can be reached, and another attempt would not help.
    pub(super) fn unreachable(message: String, unknown: bool) -> Self {
        let error = Self::local(ErrorReason::Unspecified, Code::Unavailable, message);
        if unknown { error.after_unknown_attempt() } else { error }
    }

    /// Turns the last attempt's error into the call's error when the deadline leaves no time for another attempt.
    pub(super) fn exhausted(mut self, tried: &[String], deadline: Duration, unknown: bool) -> Self {
        let tried = tried.join(", ");
        let next = if unknown {
            self.outcome = Outcome::Unknown;
            "The write may or may not have been applied: repeat it with the same request id, that gives its answer."
        } else {
            "Nothing was applied by this call: check that the nodes run and reach each other, then repeat it."
        };
        self.message = format!(
            "no answer within {} ms (asked {tried}); the last attempt said: {}. {next}",
            deadline.as_millis(),
            self.message.trim_end_matches('.'),
        );
        self
    }

    /// Marks the outcome as unknown: the last attempt was refused before a node checked whether an earlier one had been applied.
    pub(super) fn after_unknown_attempt(mut self) -> Self {
        self.outcome = Outcome::Unknown;
        self.message = format!(
            "{}. An earlier attempt of this write may have been applied: repeat it with the same request id, that gives its answer",
            self.message.trim_end_matches('.')
        );
        self
    }

    /// Marks the outcome as unknown: the response to a call that must not be retried was lost.
    pub(super) fn not_retryable(mut self) -> Self {
        self.outcome = Outcome::Unknown;
        self.message = format!(
            "{}. It is not known whether this took effect: look at the cluster's status before repeating it.",
            self.message.trim_end_matches('.')
        );
        self
    }
}

/// The message of a status, followed by its causes if it was created locally: "transport error" alone does not help anyone.
fn with_causes(status: &Status) -> String {
    let mut text = status.message().to_owned();
    let mut cause = status.source();
    while let Some(error) = cause {
        let said = error.to_string();
        if !text.contains(&said) {
            text = format!("{text}: {said}");
        }
        cause = error.source();
    }
    text
}
