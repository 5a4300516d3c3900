//! Writes that other nodes forward to this one as the leader.

use std::time::Duration;

use dancu_proto::grpc_timeout;
use dancu_proto::peer::{ForwardRequest, ForwardResponse};
use dancu_proto::store::Command;
use prost::Message;
use prost::bytes::Bytes;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};
use tracing::Instrument;

use crate::raft::error::ProposeError;
use crate::raft::peer::client::refusal;
use crate::raft::replica::Replica;

/// Time limit for a forwarded write without a deadline.
const DEFAULT_PATIENCE: Duration = Duration::from_secs(60);

/// Proposes a forwarded command and returns the state machine's reply.
pub(super) async fn propose(
    replica: &Replica,
    request: Request<ForwardRequest>,
) -> Result<Response<ForwardResponse>, Status> {
    let deadline = deadline(request.metadata());
    let encoded = request.into_inner().command;
    let command = whole(encoded.ok_or_else(|| Status::invalid_argument("the request has no command"))?)?;
    let context = command.context.clone().unwrap_or_default();
    // The same names as on the node that received the request, so that log lines of both are found together.
    let span =
        tracing::debug_span!("forwarded", request_id = context.request_id, agency_id = context.agency_id);
    let proposing = async {
        tracing::debug!("a write forwarded by another node");
        replica.propose(command, deadline).await
    };
    let reply = proposing.instrument(span).await.map_err(|error| refusal(&error))?;
    Ok(Response::new(ForwardResponse { reply: Some(reply) }))
}

/// The command, if this version knows all of its fields. It would drop the others.
fn whole(encoded: Bytes) -> Result<Command, Status> {
    let length = encoded.len();
    match Command::decode(encoded) {
        Ok(command) if command.encoded_len() == length => Ok(command),
        Ok(_) => Err(refusal(&ProposeError::TooNew)),
        Err(error) => Err(Status::invalid_argument(format!("a forwarded command cannot be read: {error}"))),
    }
}

/// The deadline of the caller.
fn deadline(metadata: &MetadataMap) -> Instant {
    let stated = metadata.get("grpc-timeout").and_then(|value| value.to_str().ok()).and_then(grpc_timeout);
    Instant::now() + stated.unwrap_or(DEFAULT_PATIENCE).min(DEFAULT_PATIENCE)
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::{CreatePerson, Write};
    use dancu_proto::store::command::Op;
    use dancu_testkit::fixtures::{context, full_person};
    use tonic::Code;

    use super::*;

    #[test]
    fn command_with_an_unknown_field_is_refused() {
        let create = CreatePerson { person: Some(full_person()), accept_existing: true };
        let op = Some(Op::Write(Write { write: Some(Kind::Create(create.into())) }));
        let command = Command { context: Some(context()), op, ..Command::default() };
        let encoded = command.encode_to_vec();
        assert_eq!(whole(encoded.clone().into()).unwrap(), command);
        assert_eq!(whole(Bytes::new()).unwrap(), Command::default());
        // Field 1000, a number: in the command, and in its context, which is the first field.
        let unknown = [0xc0, 0x3e, 1];
        let mut outside = encoded.clone();
        outside.extend(unknown);
        let mut inside = encoded;
        inside[1] += 3;
        inside.splice(2..2, unknown);
        for newer in [outside, inside] {
            assert_eq!(whole(newer.into()).unwrap_err().code(), Code::Unimplemented);
        }
        assert_eq!(whole(Bytes::from_static(b"\xff")).unwrap_err().code(), Code::InvalidArgument);
    }
}
