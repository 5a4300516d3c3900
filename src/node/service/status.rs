//! Conversion of errors to gRPC statuses.
//!
//! - A `Rejection`, which comes from validating a request or evaluating a write, gets the status code that belongs to its reason
//!   (see [`dancu_proto::status`]).
//! - A `raft::Error` becomes UNAVAILABLE, DEADLINE_EXCEEDED, OUT_OF_RANGE, RESOURCE_EXHAUSTED or FAILED_PRECONDITION.
//! - A disk failure during a read (`AuthorizedView::failed`) becomes UNAVAILABLE with the reason NODE_FAULT. The details go to the
//!   log, not to the caller.
//! - tonic's own errors, for a message that is too large or is not valid protobuf, become INVALID_ARGUMENT.
//!
//! Every error status of this API carries a `google.rpc.ErrorInfo` with a reason code, the error domain "dancu", and metadata.
//! The metadata key `retry_safe` is "true" if the same request can succeed later, and "false" if it would be rejected again. A
//! retried write must keep its request id. Other keys, such as `current_record_revision`, give details of the error. An invalid
//! field is reported both in a `google.rpc.BadRequest` detail and under the metadata key `field`.
//!
//! The metadata key `message_id` identifies the error message, and keys of the form `arg-NAME` hold its arguments, so that a
//! client can render it in another language. The messages are in `src/messages/locales`. An argument must not contain personal
//! data.
//!
//! Transient errors carry a retry delay, both in `RetryInfo` and in `grpc-retry-pushback-ms`, which gRPC libraries obey (gRFC
//! A6). For an exhausted budget, the latter is negative, which tells them not to retry.
//!
//! Errors from gRPC itself carry no `ErrorInfo`. They occur for an unknown method, a compression other than gzip, or a health
//! check of an unknown service.

use std::time::Duration;

use dancu_consensus::RETRY_SOON;
use dancu_messages::{Message, api};
use dancu_proto::error::{localizable, reason_named, reject};
use dancu_proto::registry::{ErrorReason, Rejection, StreamError};
use dancu_proto::status::{Answer, answer};
use tonic::{Code, Status};
use tonic_types::StatusExt;

use crate::raft::{AsOfError, Error, Fault, FirstRevision, ReadError};

/// A rejection based on the registry's state at `revision`. The metadata includes the revision, so that the caller knows how
/// recent that state is.
pub fn rejected_at(rejected: &Rejection, revision: u64) -> Status {
    answer(rejected).with("revision", revision).status()
}

/// A field that is missing, unknown or contradicts another.
pub fn invalid(field: &str, detail: impl Into<Message>) -> Status {
    reject(ErrorReason::FieldInvalid, field, detail).into()
}

/// Unwraps a required field of a request.
///
/// # Errors
/// `FIELD_INVALID` with the field's path when it is absent.
pub fn required<T>(part: Option<T>, field: &str) -> Result<T, Status> {
    part.ok_or_else(|| invalid(field, api::RPC_FIELD_REQUIRED))
}

/// Converts a read error, such as an unavailable revision, to a status. Reports a disk failure to `fault`.
pub fn from_read_error(error: &ReadError, fault: &Fault) -> Status {
    match error {
        ReadError::AsOf(AsOfError::RevisionFuture { current }) => {
            Error::RevisionFuture { current: *current }.into()
        }
        ReadError::AsOf(AsOfError::RevisionCompacted { first }) => compacted(*first),
        ReadError::AsOf(AsOfError::RevisionLost { revision, last }) => {
            Error::RevisionLost { revision: *revision, last: *last }.into()
        }
        ReadError::Storage(failed) => {
            let cause = format!("a read of its state failed: {failed}");
            fault.declare(cause.clone());
            Error::Fault(cause).into()
        }
    }
}

/// The history at the requested position has been deleted; it starts at `first`.
pub fn compacted(first: FirstRevision) -> Status {
    let message = api::ReadRevisionCompacted { first_revision: first.revision, written_at_ms: first.at_ms };
    Answer::new(ErrorReason::RevisionCompacted, message)
        .with("first_revision", first.revision)
        .with("first_revision_at_ms", first.at_ms)
        .status()
}

/// The caller lacks a permission.
pub fn denied(reason: ErrorReason, message: impl Into<Message>) -> Status {
    Answer::new(reason, message).status()
}

/// The server does not have this method.
pub fn unknown_method() -> Status {
    Status::unimplemented("this server has no such method; gRPC reflection lists its methods")
}

/// The node cannot write its audit log. The cause goes to the log, not to the caller.
pub fn audit_unavailable() -> Status {
    Answer::new(ErrorReason::AuditUnavailable, api::NODE_AUDIT_UNAVAILABLE).status()
}

/// The node cannot sign receipts now.
pub fn receipt_unavailable() -> Status {
    Answer::new(ErrorReason::ReceiptUnavailable, api::NODE_RECEIPT_UNAVAILABLE)
        .retry_after(RETRY_SOON)
        .status()
}

/// Too many requests are in flight.
pub fn overloaded(retry_after: Duration) -> Status {
    Answer::new(ErrorReason::Overloaded, api::NODE_OVERLOADED).retry_after(retry_after).status()
}

/// The agency already has the maximum number of feed streams at this node.
pub fn too_many_streams(streams: usize) -> Status {
    let message = api::CallerTooManyFeedStreams { streams };
    Answer::new(ErrorReason::Overloaded, message).retry_after(Duration::from_secs(1)).status()
}

/// The agency has used up its calls for today.
pub fn over_quota(calls_per_day: u64, retry_after: Duration) -> Status {
    Answer::new(ErrorReason::Quota, api::CallerQuotaExhausted { calls_per_day })
        .retry_after(retry_after)
        .status()
}

/// The deadline passed on this node.
pub fn deadline_exceeded() -> Status {
    Answer::new(ErrorReason::Deadline, api::NODE_DEADLINE_EXCEEDED).status()
}

/// The server is shutting down.
pub fn stopping() -> Status {
    Answer::new(ErrorReason::NotReady, api::NODE_SHUTTING_DOWN).retry_after(RETRY_SOON).status()
}

/// Logs an impossible state, which is a bug in this program, and returns `NODE_FAULT`.
pub fn internal_bug(what: &str) -> Status {
    tracing::error!("a bug in this program: {what}");
    Error::Fault(what.to_owned()).into()
}

/// The error that broke a stream of requests, with tonic's own errors translated.
pub fn of_stream(status: Status, max_message_bytes: usize) -> Status {
    of_transport(status.code(), !status.details().is_empty(), max_message_bytes).unwrap_or(status)
}

/// The reason in a status of this API.
pub fn reason_of(status: &Status) -> Option<ErrorReason> {
    status.get_details_error_info().and_then(|info| reason_named(&info.reason))
}

/// The time at which a temporary rejection ends, if the status specifies one.
pub fn until_ms(status: &Status) -> Option<u64> {
    status.get_details_error_info()?.metadata.get("until_ms")?.parse().ok()
}

/// The id and the arguments of the message in a status of this API.
fn message_of(status: &Status) -> Option<Message> {
    let metadata = status.get_details_error_info()?.metadata;
    let argument = |name: &str| metadata.get(&format!("arg-{name}")).map(String::as_str);
    Message::from_flat(&[&api::CATALOG], metadata.get("message_id")?, &argument)
}

/// Converts a status to the error message for one request within a stream.
pub fn within_stream(status: &Status) -> StreamError {
    StreamError {
        code: status.code() as i32,
        reason: reason_of(status).unwrap_or(ErrorReason::NodeFault).into(),
        message: status.message().to_owned(),
        until_ms: until_ms(status).unwrap_or_default(),
        localizable: message_of(status).as_ref().and_then(localizable),
    }
}

/// Translates an error that tonic created; `None` for this API's own statuses, which always have details.
///
/// tonic uses OUT_OF_RANGE for a message over the limit, RESOURCE_EXHAUSTED for one that exceeds it when decompressed, and INTERNAL
/// for one that is not protobuf. All are invalid input.
pub fn of_transport(code: Code, has_details: bool, max_message_bytes: usize) -> Option<Status> {
    match code {
        _ if has_details => None,
        Code::OutOfRange | Code::ResourceExhausted => {
            let detail = api::RpcRequestTooLarge { max_bytes: max_message_bytes };
            Some(reject(ErrorReason::TooLarge, "", detail).into())
        }
        Code::Internal => Some(reject(ErrorReason::FieldInvalid, "", api::RPC_REQUEST_UNDECODABLE).into()),
        _ => None,
    }
}
