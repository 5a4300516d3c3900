//! A session of pipelined verifications.
//!
//! Reads have no effect, so repeating them is safe. An error of one request is the answer to that request
//! (`VerifyStreamResponse.error`), and the session continues. After an error of a node, the session continues at the
//! next one, as single calls do.

use dancu_proto::error::reason_name;
use dancu_proto::registry::verification_client::VerificationClient;
use dancu_proto::registry::verify_stream_response::Result as Answer;
use dancu_proto::registry::{ReadOptions, Subject, VerifyRequest, VerifyStreamRequest, VerifyStreamResponse};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use super::retry::{Failure, Kind};
use super::session::{Exchange, Session};
use super::{Client, ClientError};

/// A session of verifications.
pub type VerifySession = Session<VerifyStreamRequest, VerifyStreamResponse>;

impl Client {
    /// Starts a session of verifications. Nothing is sent yet.
    pub fn verify_stream(&self) -> VerifySession {
        let exchange = Exchange {
            kind: Kind::Read,
            names: ("stream", "request"),
            window: self.options.verify_window,
            patience: self.options.attempt_timeout,
            counts_waiting: true,
            open: |client, channel, requests| {
                Box::pin(send!(client, VerificationClient.verify_stream)(channel, requests))
            },
            number: |answer| answer.sequence,
            failure: node_failure,
        };
        Session::new(self, exchange)
    }
}

impl VerifySession {
    /// Sends the next request, numbered from 1. If the window is full, it first waits for answers, which it returns:
    /// none at first, usually one later on.
    ///
    /// # Errors
    /// As [`Session::answer`].
    pub async fn send(
        &mut self,
        subject: Subject,
        options: ReadOptions,
    ) -> Result<Vec<VerifyStreamResponse>, ClientError> {
        let (context, subject, options) = (Some(self.client.context()), Some(subject), Some(options));
        let request = Some(VerifyRequest { context, subject, options, receipt: false });
        self.push(VerifyStreamRequest { sequence: self.next_number(), request }).await
    }
}

/// The status of the error in an answer, if a single call with that status would be retried.
fn node_failure(answer: &VerifyStreamResponse) -> Option<Status> {
    let Some(Answer::Error(error)) = &answer.result else { return None };
    let details = ErrorDetails::with_error_info(reason_name(error.reason()), "dancu", []);
    let status = Status::with_error_details(Code::from_i32(error.code), error.message.clone(), details);
    let failure = Failure::of(Kind::Read, &status, &ClientError::answered(&status));
    failure.may_retry(Kind::Read).then_some(status)
}
