//! Handles the writes that other nodes forward to the leader.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::grpc_timeout;
use dancu_proto::peer::{
    ForwardRequest, ForwardResponse, ForwardResult, ForwardStreamRequest, ForwardStreamResponse,
    ForwardedCommand, TracingHeader,
};
use dancu_proto::store::{Command, Reply};
use dancu_runtime::multiplex;
use dancu_runtime::trace::{self, Ids, Trace};
use futures::{Stream, StreamExt, TryStreamExt};
use hyper::HeaderMap;
use hyper::header::HeaderName;
use prost::Message;
use prost::bytes::Bytes;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};
use tracing::Instrument;

use crate::host::replica::Replica;
use dancu_consensus::ProposeError;
use dancu_consensus::ResponseStream;
use dancu_consensus::peers::forward::{Class, answer_of, refusal};

/// The default and maximum timeout for a forwarded write.
const MAX_TIMEOUT: Duration = Duration::from_secs(60);

/// The name of a forwarded write in the log of slow calls.
const METHOD: &str = "Peer/Forward";

/// How much one node may have in flight. It is ample, because the write queue is what sheds load.
const WINDOW_BYTES: usize = 32 << 20;

/// Proposes the commands on a stream from the node `from`.
pub(super) fn serve(
    replica: Arc<Replica>,
    (from, class): (u64, Class),
    messages: impl Stream<Item = Result<ForwardStreamRequest, Status>> + Send + 'static,
) -> ResponseStream<ForwardStreamResponse> {
    let receiver = replica.clone();
    let commands =
        messages.map(move |message| receiver.inbound.still_admitted(from).and(message).map(|it| it.commands));
    let start = move |ForwardedCommand { sequence, command, timeout_ms, headers }| {
        let deadline = Instant::now() + Duration::from_millis(timeout_ms.into()).min(MAX_TIMEOUT);
        let (replica, bytes) = (replica.clone(), Bytes::len(&command));
        (bytes, async move {
            let result = propose(&replica, (from, class), command, deadline, ids(headers)).await;
            ForwardResult { sequence, result: Some(answer_of(result)) }
        })
    };
    multiplex::serve(commands, WINDOW_BYTES, start)
        .map_ok(|results| ForwardStreamResponse { results })
        .boxed()
}

/// Proposes the command of a unary call.
pub(super) async fn one(
    replica: &Replica,
    from: u64,
    request: Request<ForwardRequest>,
) -> Result<Response<ForwardResponse>, Status> {
    let (deadline, ids) = (deadline(request.metadata()), Ids::from_headers(request.metadata().as_ref()));
    let (class, command) = (Class::of(&request), request.into_inner().command);
    let command = command.ok_or_else(|| Status::invalid_argument("the request has no command"))?;
    let reply =
        propose(replica, (from, class), command, deadline, ids).await.map_err(|error| refusal(&error))?;
    Ok(Response::new(ForwardResponse { reply: Some(reply) }))
}

fn ids(headers: Vec<TracingHeader>) -> Ids {
    let parsed = |it: TracingHeader| Some((it.name.parse::<HeaderName>().ok()?, it.value.parse().ok()?));
    // A node sends only the few headers that it knows.
    Ids::from_headers(&headers.into_iter().take(16).filter_map(parsed).collect::<HeaderMap>())
}

/// Proposes an encoded command and returns the state machine's reply.
async fn propose(
    replica: &Replica,
    (from, class): (u64, Class),
    encoded: Bytes,
    deadline: Instant,
    ids: Ids,
) -> Result<Reply, ProposeError> {
    let trace = Trace::start(replica.metrics.clone(), METHOD, ids.clone());
    let command = Box::new(decode_strict(encoded.clone())?);
    let (request_id, agency_id) = context_ids(&command);
    // Uses the same field names as the node that received the request, so that one search finds the log lines of both.
    let span = tracing::debug_span!(
        "forwarded",
        correlation_id = ids.correlation_id(),
        x_request_id = ids.x_request_id(),
        traceparent = ids.traceparent(),
        request_id,
        agency_id
    );
    let proposing = async {
        trace::admitted(deadline);
        let (request_id, agency_id) = context_ids(&command);
        trace::identify(request_id, agency_id);
        tracing::debug!("a write forwarded by another node");
        let submission = replica.trust.admit_forwarded((from, class), (command, encoded), deadline).await?;
        replica.writer.propose_encoded(submission, deadline).await
    };
    let proposed = trace.scope(proposing.instrument(span)).await;
    // The codes that the forwarding node returns if it does not retry.
    trace.finish(match &proposed {
        Ok(_) => "OK",
        Err(ProposeError::Overloaded) => "RESOURCE_EXHAUSTED",
        Err(ProposeError::TooNew) => "FAILED_PRECONDITION",
        Err(_) => "UNAVAILABLE",
    });
    proposed
}

/// The request id and the agency id of a command. They are empty for an internal command.
fn context_ids(command: &Command) -> (&str, &str) {
    command
        .context
        .as_ref()
        .map_or(("", ""), |context| (context.request_id.as_str(), context.agency_id.as_str()))
}

/// Decodes the command, and rejects it if it has fields that this version does not know and would silently drop.
fn decode_strict(encoded: Bytes) -> Result<Command, ProposeError> {
    let length = encoded.len();
    match Command::decode(encoded) {
        Ok(command) if command.encoded_len() == length => Ok(command),
        Ok(_) => Err(ProposeError::TooNew),
        Err(error) => Err(ProposeError::Unknown(format!("a forwarded command cannot be read: {error}"))),
    }
}

/// The deadline of the caller.
fn deadline(metadata: &MetadataMap) -> Instant {
    let stated = metadata.get("grpc-timeout").and_then(|value| value.to_str().ok()).and_then(grpc_timeout);
    Instant::now() + stated.unwrap_or(MAX_TIMEOUT).min(MAX_TIMEOUT)
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::{CreatePerson, Write};
    use dancu_proto::store::command::Op;
    use dancu_testkit::fixtures::{context, full_person};

    use super::*;

    #[test]
    fn command_with_an_unknown_field_is_refused() {
        let create = CreatePerson { person: Some(full_person()), accept_existing: true };
        let op = Some(Op::Write(Write { write: Some(Kind::Create(create.into())) }));
        let command = Command { context: Some(context()), op, ..Command::default() };
        let encoded = command.encode_to_vec();
        assert_eq!(decode_strict(encoded.clone().into()).unwrap(), command);
        assert_eq!(decode_strict(Bytes::new()).unwrap(), Command::default());
        // Field 1000, a number: in the command, and in its context, which is the first field.
        let unknown = [0xc0, 0x3e, 1];
        let mut outside = encoded.clone();
        outside.extend(unknown);
        let mut inside = encoded;
        inside[1] += 3;
        inside.splice(2..2, unknown);
        for newer in [outside, inside] {
            assert_eq!(decode_strict(newer.into()), Err(ProposeError::TooNew));
        }
        assert!(matches!(decode_strict(Bytes::from_static(b"\xff")), Err(ProposeError::Unknown(_))));
    }
}
