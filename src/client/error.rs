//! [`ClientError`]: why a call failed, whether a write may have been applied, and what to do next.

use std::collections::HashMap;
use std::error::Error as _;
use std::time::Duration;

use dancu_messages::{Message, api};
use dancu_proto::error::{doubt_named, reason_name, reason_named};
use dancu_proto::registry::{Doubt, ErrorReason};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

/// The `ErrorInfo` domain of the registry's errors.
const DOMAIN: &str = "dancu";
/// The key of the message id in the `ErrorInfo` metadata.
const MESSAGE_ID: &str = "message_id";
/// The prefix of the keys that hold the message's arguments.
const ARGUMENT: &str = "arg-";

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
    // Both are boxed to keep a `Result` with this error small.
    message: Box<str>,
    localizable: Box<Message>,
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

    /// The error message in English. If the error is about a field, the message starts with "FIELD: ".
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The error message without the "FIELD: " prefix, as an id with arguments that can be rendered in another language. It is
    /// verbatim English if this client does not know the message, for example one of a later version.
    pub fn localizable(&self) -> Message {
        (*self.localizable).clone()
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

    /// The addresses of the central nodes, if a node that may not serve the request has referred it to them.
    pub(super) fn referral(&self) -> Option<impl Iterator<Item = &str>> {
        let addresses =
            self.metadata.get("arg-central_endpoints").filter(|_| self.reason == ErrorReason::NotReady)?;
        Some(addresses.split(','))
    }

    /// An error that originates in the client, not in a node.
    pub(super) fn local(reason: ErrorReason, code: Code, message: Message) -> Self {
        Self {
            reason,
            code,
            message: message.english().into(),
            localizable: Box::new(message),
            field: String::new(),
            metadata: HashMap::new(),
            retry_after: None,
            outcome: Outcome::NotApplied,
        }
    }

    /// An invalid argument, which the client rejects without sending a request.
    pub(super) fn invalid(field: &str, message: impl Into<Message>) -> Self {
        let error = Self::local(ErrorReason::FieldInvalid, Code::InvalidArgument, message.into());
        Self { field: field.to_owned(), message: format!("{field}: {}", error.message).into(), ..error }
    }

    /// Converts the gRPC status of a failed attempt.
    pub(super) fn from_status(status: &Status) -> Self {
        let details = status.get_error_details();
        let info = details.error_info().filter(|info| info.domain == DOMAIN);
        let field = details
            .bad_request()
            .and_then(|bad| bad.field_violations.first())
            .map(|violation| violation.field.clone())
            .unwrap_or_default();
        let message = with_causes(status);
        let metadata = info.map(|info| info.metadata.clone()).unwrap_or_default();
        Self {
            reason: info.and_then(|info| reason_named(&info.reason)).unwrap_or(ErrorReason::Unspecified),
            code: status.code(),
            localizable: Box::new(received(&metadata, &field, &message)),
            message: message.into(),
            field,
            metadata,
            retry_after: details.retry_info().and_then(|info| info.retry_delay),
            outcome: Outcome::NotApplied,
        }
    }

    /// No endpoint can be reached, and another attempt would not help.
    pub(super) fn unreachable(message: Message, unknown: bool) -> Self {
        let error = Self::local(ErrorReason::Unspecified, Code::Unavailable, message);
        if unknown { error.after_unknown_attempt() } else { error }
    }

    /// Turns the last attempt's error into the call's error when the deadline leaves no time for another attempt.
    pub(super) fn exhausted(self, tried: &[String], deadline: Duration, unknown: bool) -> Self {
        let (addresses, deadline_ms) = (&tried.join(", "), deadline.as_millis());
        if unknown {
            self.with_unknown_outcome(|cause| {
                api::ClientDeadlineOutcomeUnknown { addresses, deadline_ms, cause }.into()
            })
        } else {
            self.wrapped(|cause| api::ClientDeadlineNotApplied { addresses, deadline_ms, cause }.into())
        }
    }

    /// Marks the outcome as unknown: the last attempt was refused before a node checked whether an earlier one had been applied.
    pub(super) fn after_unknown_attempt(self) -> Self {
        self.with_unknown_outcome(|cause| api::ClientEarlierAttemptUnknown { cause }.into())
    }

    /// Marks the outcome as unknown: the response to a call that must not be retried was lost.
    pub(super) fn not_retryable(self) -> Self {
        self.with_unknown_outcome(|cause| api::ClientOperationOutcomeUnknown { cause }.into())
    }

    fn with_unknown_outcome(self, outer: impl Fn(Message) -> Message) -> Self {
        Self { outcome: Outcome::Unknown, ..self.wrapped(outer) }
    }

    /// Makes the message the cause in an outer message, which puts a period after it.
    fn wrapped(self, outer: impl Fn(Message) -> Message) -> Self {
        let without_period = |text: &str| Message::verbatim(text.trim_end_matches('.'));
        let cause = match self.localizable.id() {
            Some(_) => *self.localizable,
            None => without_period(&self.localizable.english()),
        };
        let message = outer(without_period(&self.message)).english().into();
        Self { message, localizable: Box::new(outer(cause)), ..self }
    }
}

/// The message that the `ErrorInfo` metadata of a status identifies. Nodes of earlier versions send only the English text.
fn received(metadata: &HashMap<String, String>, field: &str, english: &str) -> Message {
    let english = english.strip_prefix(&format!("{field}: ")).unwrap_or(english);
    let Some(id) = metadata.get(MESSAGE_ID) else { return Message::recognize(english) };
    let argument = |name: &str| metadata.get(&format!("{ARGUMENT}{name}")).map(String::as_str);
    Message::from_flat(&[&api::CATALOG], id, &argument).unwrap_or_else(|| Message::verbatim(english))
}

/// Creates a status from which [`ClientError::from_status`] recovers the reason and the message.
pub(super) fn local_status(code: Code, reason: ErrorReason, message: &Message) -> Status {
    let arguments = message.arguments().into_iter().map(|(name, value)| (format!("{ARGUMENT}{name}"), value));
    let id = message.id().map(|id| (MESSAGE_ID.to_owned(), id.to_owned()));
    let metadata: HashMap<String, String> = arguments.chain(id).collect();
    let details = ErrorDetails::with_error_info(reason_name(reason), DOMAIN, metadata);
    Status::with_error_details(code, message.english(), details)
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
