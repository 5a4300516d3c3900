//! Converts a rejection to a gRPC status with `google.rpc` error details.

use std::collections::HashMap;
use std::time::Duration;

use dancu_messages::{Message, api};
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::error::{doubt_name, localizable, reason_name};
use crate::registry::{ErrorReason, LocalizableMessage, Rejection};

/// The `ErrorInfo` domain of every reason.
const DOMAIN: &str = "dancu";

/// The metadata key for the retry delay, which gRPC libraries with built-in retries honor.
const PUSHBACK: &str = "grpc-retry-pushback-ms";

/// The most bytes that the arguments of a message may add to a status. Many gRPC clients refuse trailers of more than 8 KiB, and an
/// argument may come from the request. A message with longer arguments is sent in English only.
const MAX_ARGUMENT_BYTES: usize = 1 << 10;

/// A builder for an error status.
pub struct Answer {
    reason: ErrorReason,
    message: String,
    metadata: HashMap<String, String>,
    retry_after: Option<Duration>,
}

impl Answer {
    /// Starts a status with the message in English. The metadata has its id as `message_id`, and each argument as `arg-NAME`.
    pub fn new(reason: ErrorReason, message: impl Into<Message>) -> Self {
        let message = message.into();
        Self::from_parts(reason, message.english(), localizable(&message))
    }

    fn from_parts(reason: ErrorReason, message: String, localizable: Option<LocalizableMessage>) -> Self {
        let is_temporary = matches!(
            reason.status_code(),
            Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted
        );
        let mut metadata = HashMap::from([("retry_safe".to_owned(), is_temporary.to_string())]);
        let fits = |message: &LocalizableMessage| {
            message.arguments.iter().map(|it| it.name.len() + it.value.len()).sum::<usize>()
                <= MAX_ARGUMENT_BYTES
        };
        if let Some(LocalizableMessage { id, arguments }) = localizable.filter(fits) {
            metadata.insert("message_id".to_owned(), id);
            metadata.extend(arguments.into_iter().map(|it| (format!("arg-{}", it.name), it.value)));
        }
        Self { reason, message, metadata, retry_after: None }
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
        if matches!(self.reason, ErrorReason::Quota | ErrorReason::GuessBudget) {
            // Negative means "do not retry". A library would otherwise wait for hours, and then report only a timeout.
            metadata.insert(PUSHBACK, (-1_i32).into());
        }
        Status::with_error_details_and_metadata(self.reason.status_code(), self.message, details, metadata)
    }
}

/// Starts building the status for a rejection. The caller can add more metadata.
pub fn answer(rejection: &Rejection) -> Answer {
    let reason = rejection.reason();
    let mut answer = if reason == ErrorReason::RevisionConflict {
        Answer::new(reason, api::RevisionCurrent { revision: rejection.current_record_revision })
    } else {
        let english = match rejection.field.as_str() {
            "" => rejection.detail.clone(),
            field => format!("{field}: {}", rejection.detail),
        };
        // An id that this build does not know is passed on, because the leader may run a later release.
        let sent = rejection.localizable.as_deref().cloned();
        Answer::from_parts(reason, english, sent.or_else(|| localizable(&rejection.message())))
    };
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::reject;

    #[test]
    fn exhausted_budget_tells_libraries_not_to_retry() {
        for (reason, pushback) in
            [(ErrorReason::Quota, "-1"), (ErrorReason::GuessBudget, "-1"), (ErrorReason::Overloaded, "2000")]
        {
            let status =
                Answer::new(reason, api::NODE_OVERLOADED).retry_after(Duration::from_secs(2)).status();
            assert_eq!(status.metadata().get(PUSHBACK).unwrap(), pushback);
            assert!(status.get_details_retry_info().is_some());
        }
    }

    #[test]
    fn status_describes_the_detail_of_a_rejection_without_its_field() {
        let current = reject(ErrorReason::TooLarge, "keys", api::AtMostItems { max: 8 });
        let stored = Rejection { detail: "at most 8 items".into(), localizable: None, ..current.clone() };
        for rejection in [current, stored] {
            let status = answer(&rejection).status();
            assert_eq!(status.message(), format!("keys: {}", rejection.detail));
            let metadata = status.get_details_error_info().unwrap().metadata;
            assert_eq!([&metadata["message_id"], &metadata["arg-max"]], ["at-most-items", "8"]);
        }
    }

    #[test]
    fn long_arguments_are_left_out() {
        let long = api::PolicyInUse { agency_id: "G01", policy: "x".repeat(MAX_ARGUMENT_BYTES) };
        let status = Answer::new(ErrorReason::FieldInvalid, long).status();
        let metadata = status.get_details_error_info().unwrap().metadata;
        assert_eq!(metadata.into_keys().collect::<Vec<_>>(), ["retry_safe"]);
    }
}
