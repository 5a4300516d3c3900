//! Converts a rejection to a gRPC status with `google.rpc` error details.

use std::collections::HashMap;
use std::time::Duration;

use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::error::{doubt_name, reason_name};
use crate::registry::{ErrorReason, Rejection};

/// The `ErrorInfo` domain of every reason.
const DOMAIN: &str = "dancu";

/// The metadata key for the retry delay, which gRPC libraries with built-in retries honor.
const PUSHBACK: &str = "grpc-retry-pushback-ms";

/// A builder for an error status.
pub struct Answer {
    reason: ErrorReason,
    message: String,
    metadata: HashMap<String, String>,
    retry_after: Option<Duration>,
}

impl Answer {
    pub fn new(reason: ErrorReason, message: impl Into<String>) -> Self {
        let is_temporary = matches!(
            reason.status_code(),
            Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted
        );
        let metadata = HashMap::from([("retry_safe".to_owned(), is_temporary.to_string())]);
        Self { reason, message: message.into(), metadata, retry_after: None }
    }

    pub fn with(mut self, key: &str, value: impl ToString) -> Self {
        self.metadata.insert(key.to_owned(), value.to_string());
        self
    }

    pub fn retry_after(mut self, delay: Duration) -> Self {
        self.retry_after = Some(delay);
        self
    }

    pub fn status(self) -> Status {
        let mut details = ErrorDetails::new();
        details.set_error_info(reason_name(self.reason), DOMAIN, self.metadata);
        if let Some(field) = details.error_info().and_then(|info| info.metadata.get("field")).cloned() {
            details.add_bad_request_violation(field, &self.message);
        }
        let mut metadata = MetadataMap::new();
        if let Some(delay) = self.retry_after {
            details.set_retry_info(Some(delay));
            let millis = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
            metadata.insert(PUSHBACK, millis.into());
        }
        Status::with_error_details_and_metadata(self.reason.status_code(), self.message, details, metadata)
    }
}

/// Starts building the status for a rejection. The caller can add more metadata.
pub fn answer(rejection: &Rejection) -> Answer {
    let reason = rejection.reason();
    let message = match (reason, rejection.field.as_str()) {
        (ErrorReason::RevisionConflict, _) => format!(
            "the record has changed: its record_revision is now {}. Read it again and base the change on that revision",
            rejection.current_record_revision
        ),
        (_, "") => rejection.detail.clone(),
        (_, field) => format!("{field}: {}", rejection.detail),
    };
    let mut answer = Answer::new(reason, message);
    if !rejection.field.is_empty() {
        answer = answer.with("field", &rejection.field);
    }
    if reason == ErrorReason::RevisionConflict {
        answer = answer.with("current_record_revision", rejection.current_record_revision);
    }
    if !rejection.doubts.is_empty() {
        answer = answer.with("doubts", rejection.doubts().map(doubt_name).collect::<Vec<_>>().join(","));
    }
    for (key, number) in [("person_uid", rejection.person_uid), ("until_ms", rejection.until_ms)] {
        if number != 0 {
            answer = answer.with(key, number);
        }
    }
    answer
}

/// Converts a validation rejection, which needs no additional metadata.
impl From<Rejection> for Status {
    fn from(rejected: Rejection) -> Self {
        answer(&rejected).status()
    }
}
