//! Forwards commands to the leader. They share one stream, on which they are batched (see
//! `dancu_runtime::multiplex`). Large commands, and all commands for a leader of release 0.4.0 or
//! earlier, are sent as single calls.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use dancu_proto::peer::forward_result::Result as Answer;
use dancu_proto::peer::{ForwardRequest, ForwardStreamRequest, ForwardedCommand, TracingHeader};
use dancu_proto::store::{Blank, Reply};
use dancu_runtime::multiplex::{Broken, Multiplexer};
use dancu_runtime::trace;
use futures::{StreamExt, TryStreamExt};
use hyper::HeaderMap;
use tokio::time::Instant;
use tonic::{Code, Request, Status};

use crate::error::ProposeError;
use crate::peers::channel::Client;

/// The metadata key under which a node that is not the leader returns the leader's id, if it knows
/// it.
pub const LEADER_HINT: &str = "dancu-leader";

/// The metadata key that marks a rejection by the leader itself, before it appended anything. A
/// status without this key may come from the transport, in which case the outcome of the write is
/// unknown.
const REFUSED: &str = "dancu-refused";

/// The metadata key that marks the commands of a call or a stream as bulk work. Release 0.5.0
/// ignores it.
const BULK: &str = "dancu-bulk";

/// A larger command gets a call of its own. Batching would save little, and on a slow link it would
/// hold up the commands behind it.
const MAX_STREAMED_BYTES: usize = 16 << 10;

/// How long to wait before trying the stream again with a leader that does not support it. It may
/// have been upgraded by then.
const RETRY_STREAM_AFTER: Duration = Duration::from_secs(10);

/// The two classes of writes, each with its own connection. See `writes::bulk`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Class {
    Interactive,
    Bulk,
}

impl Class {
    pub fn of<T>(request: &Request<T>) -> Self {
        if request.metadata().contains_key(BULK) { Self::Bulk } else { Self::Interactive }
    }

    fn request<T>(self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        if self == Self::Bulk {
            request.metadata_mut().insert(BULK, 1.into());
        }
        request
    }
}

/// The stream to one leader.
pub(crate) struct Forwarder {
    class: Class,
    client: Client,
    stream: Multiplexer<ForwardedCommand, Option<Answer>>,
    opened: Instant,
}

impl Forwarder {
    /// Returns the forwarder in `slot`, which is replaced if its stream has ended.
    pub fn current(slot: &mut Option<Arc<Self>>, client: &Client, class: Class) -> Arc<Self> {
        let is_usable = |forwarder: &Arc<Self>| {
            forwarder.stream.broken().is_none_or(|broken| {
                is_unsupported(&broken) && forwarder.opened.elapsed() < RETRY_STREAM_AFTER
            })
        };
        slot.take_if(|forwarder| !is_usable(forwarder));
        slot.get_or_insert_with(|| Arc::new(Self::open(client.clone(), class))).clone()
    }

    fn open(client: Client, class: Class) -> Self {
        let message = |commands: Vec<(u64, ForwardedCommand)>| {
            let numbered =
                commands.into_iter().map(|(sequence, command)| ForwardedCommand { sequence, ..command });
            ForwardStreamRequest { commands: numbered.collect() }
        };

        let mut stub = client.clone();
        let stream = Multiplexer::open(move |outgoing| async move {
            let responses = stub.forward_stream(class.request(outgoing.map(message))).await?.into_inner();
            Ok(responses
                .map_ok(|batch| batch.results.into_iter().map(|item| (item.sequence, item.result)).collect()))
        });
        Self { class, client, stream, opened: Instant::now() }
    }

    /// Forwards an encoded command. The caller enforces the timeout.
    ///
    /// # Errors
    /// Only a rejection by the leader itself guarantees that nothing was appended.
    pub async fn forward(&self, command: Bytes, timeout: Duration) -> Result<Reply, ProposeError> {
        // Boxed, because it would otherwise enlarge the future of every write.
        let unary = |command| Box::pin(self.forward_unary(command, timeout));
        if command.len() > MAX_STREAMED_BYTES {
            return unary(command).await;
        }

        let mut ids = HeaderMap::new();
        trace::ids().write_to(&mut ids);
        let headers = ids.iter().map(|(name, value)| TracingHeader {
            name: name.to_string(),
            value: value.to_str().unwrap_or_default().to_owned(),
        });
        let timeout_ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX);
        let request = ForwardedCommand {
            sequence: 0,
            command: command.clone(),
            timeout_ms,
            headers: headers.collect(),
        };

        match self.stream.call(request, command.len()).await {
            Ok(answer) => result_of(answer),
            Err(broken) if is_unsupported(&broken) => unary(command).await,
            Err(broken) => Err(no_response(broken.status.message())),
        }
    }

    async fn forward_unary(&self, command: Bytes, timeout: Duration) -> Result<Reply, ProposeError> {
        let mut request = self.class.request(ForwardRequest { command: Some(command) });
        request.set_timeout(timeout);
        trace::ids().write_to(request.metadata_mut().as_mut());
        let response =
            self.client.clone().forward(request).await.map_err(|status| error_from_status(&status))?;
        result_of(response.into_inner().reply.map(Answer::Reply))
    }
}

fn is_unsupported(broken: &Broken) -> bool {
    !broken.was_open && broken.status.code() == Code::Unimplemented
}

fn no_response(why: &str) -> ProposeError {
    ProposeError::Unknown(format!("the leader did not respond: {why}"))
}

/// The leader's result as it is sent on the stream.
pub fn answer_of(result: Result<Reply, ProposeError>) -> Answer {
    match result {
        Ok(reply) => Answer::Reply(reply),
        Err(ProposeError::NotLeader(leader)) => Answer::NotLeader(leader.unwrap_or(0)),
        Err(ProposeError::Overloaded) => Answer::Overloaded(Blank {}),
        Err(ProposeError::TooNew) => Answer::TooNew(Blank {}),
        Err(ProposeError::InDoubt(why)) => Answer::InDoubt(why),
        Err(ProposeError::Denied(why)) => Answer::Denied(why),
        Err(ProposeError::Unknown(why) | ProposeError::Stopped(why)) => Answer::Unknown(why),
    }
}

fn result_of(answer: Option<Answer>) -> Result<Reply, ProposeError> {
    Err(match answer {
        Some(Answer::Reply(reply)) => return Ok(reply),
        Some(Answer::NotLeader(leader)) => ProposeError::NotLeader(Some(leader).filter(|id| *id != 0)),
        Some(Answer::Overloaded(_)) => ProposeError::Overloaded,
        Some(Answer::TooNew(_)) => ProposeError::TooNew,
        Some(Answer::InDoubt(why)) => ProposeError::InDoubt(why),
        Some(Answer::Denied(why)) => ProposeError::Denied(why),
        Some(Answer::Unknown(why)) => no_response(&why),
        None => ProposeError::Unknown("a response without a reply".to_owned()),
    })
}

/// Converts a status from the leader's `Forward`, or from the transport on this side.
fn error_from_status(status: &Status) -> ProposeError {
    let hint = || status.metadata().get(LEADER_HINT).and_then(|id| id.to_str().ok()?.parse().ok());
    let is_refusal = status.metadata().contains_key(REFUSED);
    match status.code() {
        Code::FailedPrecondition if is_refusal => ProposeError::NotLeader(hint()),
        Code::ResourceExhausted if is_refusal => ProposeError::Overloaded,
        Code::Unimplemented if is_refusal => ProposeError::TooNew,
        Code::PermissionDenied if is_refusal => ProposeError::Denied(status.message().to_owned()),
        Code::Unavailable if is_refusal => ProposeError::InDoubt(status.message().to_owned()),
        _ => no_response(status.message()),
    }
}

/// The status that `Forward` returns for an error. The client converts it back.
pub fn refusal(error: &ProposeError) -> Status {
    let mark_refused = |mut status: Status| {
        status.metadata_mut().insert(REFUSED, 1.into());
        status
    };
    match error {
        ProposeError::NotLeader(leader) => {
            let mut status = mark_refused(Status::failed_precondition("this node is not the leader"));
            if let Some(id) = leader {
                status.metadata_mut().insert(LEADER_HINT, (*id).into());
            }
            status
        }
        ProposeError::Overloaded => {
            mark_refused(Status::resource_exhausted("the leader's queue is full: nothing was applied"))
        }
        ProposeError::TooNew => {
            mark_refused(Status::unimplemented("the command has fields that this version does not know"))
        }
        ProposeError::InDoubt(why) => mark_refused(Status::unavailable(why.clone())),
        ProposeError::Denied(why) => mark_refused(Status::permission_denied(why.clone())),
        ProposeError::Unknown(why) => Status::aborted(why.clone()),
        ProposeError::Stopped(why) => Status::unavailable(why.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_survives_the_round_trip() {
        use ProposeError::{InDoubt, NotLeader, Overloaded, TooNew};
        let cases = [NotLeader(Some(7)), NotLeader(None), Overloaded, TooNew, InDoubt("x".to_owned())];
        for error in cases {
            assert_eq!(error_from_status(&refusal(&error)), error);
            assert_eq!(result_of(Some(answer_of(Err(error.clone())))), Err(error));
        }
    }

    #[test]
    fn other_failures_leave_the_outcome_unknown() {
        let transport = [
            Status::unavailable("x"),
            Status::cancelled("x"),
            Status::deadline_exceeded("x"),
            Status::resource_exhausted("too many reset streams"),
        ];
        for status in transport {
            assert!(matches!(error_from_status(&status), ProposeError::Unknown(_)), "{:?}", status.code());
        }

        assert!(matches!(
            error_from_status(&refusal(&ProposeError::Unknown("x".into()))),
            ProposeError::Unknown(_)
        ));
        for answer in [None, Some(answer_of(Err(ProposeError::Stopped("x".into()))))] {
            assert!(matches!(result_of(answer), Err(ProposeError::Unknown(_))));
        }
    }
}
