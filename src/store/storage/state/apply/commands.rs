//! The commands of a log entry, kept in both encoded and decoded form.
//!
//! The encoded form is needed for hashing. The request table, which deduplicates retries, stores a hash of each command in order
//! to reject a request id that is reused with different content. The hash covers the command's encoded bytes, except for three
//! fields that may differ in a retry: `context` (the request's metadata), `entropy` (random bytes that the leader adds) and
//! `sender` (the method and the certificate). The leader encodes a command once, with its fields in field number order. Nodes keep
//! these bytes, because encoding the command again would take longer than hashing it.

use bytes::Bytes;
use dancu_proto::store::{Batch, Command, LogId};
use dancu_sha256::Sha256;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use prost::{DecodeError, Message};

use crate::storage::error::StorageError;

/// The field number of `Command.context`.
const CONTEXT: u32 = 1;
/// The field number of `Command.entropy`.
const ENTROPY: u32 = 6;
/// The field number of `Command.sender`.
const SENDER: u32 = 23;

/// A `store::Batch` with its commands still encoded.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Encoded {
    /// The leader's clock at the proposal.
    #[prost(uint64, tag = "1")]
    pub proposed_at_ms: u64,
    /// How long the replies are kept, in milliseconds.
    #[prost(uint64, tag = "2")]
    pub request_window_ms: u64,
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub commands: Vec<Bytes>,
    /// The cluster version from this entry on.
    #[prost(uint32, tag = "4")]
    pub level: u32,
    /// The dancu release that raises the cluster version, if this entry raises it.
    #[prost(string, tag = "5")]
    pub raised_by: String,
}

/// A decoded `store::Batch`.
pub struct Commands {
    pub(crate) batch: Encoded,
    /// The same commands, decoded.
    pub commands: Vec<Command>,
}

impl Commands {
    /// Decodes a batch.
    pub(crate) fn decode(bytes: Bytes) -> Result<Self, DecodeError> {
        let batch = Encoded::decode(bytes)?;
        let commands = batch.commands.iter().cloned().map(Command::decode).collect::<Result<_, _>>()?;
        Ok(Self { batch, commands })
    }

    /// A batch of commands received by this node.
    pub fn of(batch: Batch) -> Self {
        let encoded = batch.commands.iter().map(|command| command.encode_to_vec().into()).collect();
        Self::with_encoded(batch, encoded)
    }

    /// Like [`Commands::of`], for a caller that already has the encoding of each command.
    #[doc(hidden)]
    pub fn with_encoded(batch: Batch, encoded: Vec<Bytes>) -> Self {
        let Batch { proposed_at_ms, request_window_ms, commands, level, raised_by } = batch;
        let batch = Encoded { proposed_at_ms, request_window_ms, commands: encoded, level, raised_by };
        Self { batch, commands }
    }

    /// Size of the encoded commands in bytes.
    pub fn size(&self) -> usize {
        self.batch.commands.iter().map(Bytes::len).sum()
    }

    /// Encodes a batch with only the first `count` commands.
    pub(crate) fn encode(&self, count: usize) -> Vec<u8> {
        let mut batch = self.batch.clone();
        batch.commands.truncate(count);
        batch.encode_to_vec()
    }
}

/// SHA-256 of the operation alone in an encoded command, without its context.
///
/// # Errors
/// If the bytes are not a protobuf message.
#[doc(hidden)]
pub fn op_sha256(encoded: &[u8]) -> Result<[u8; 32], DecodeError> {
    let (mut hash, mut rest) = (Sha256::new(), encoded);
    while !rest.is_empty() {
        let field = rest;
        let (tag, wire_type) = decode_key(&mut rest)?;
        skip_field(wire_type, tag, &mut rest, DecodeContext::default())?;
        if !matches!(tag, CONTEXT | ENTROPY | SENDER) {
            hash.update(&field[..field.len() - rest.len()]);
        }
    }
    Ok(hash.finalize())
}

/// The error for an undecodable entry.
pub(crate) fn undecodable(id: LogId, error: &DecodeError) -> StorageError {
    StorageError::corrupt(format!("log entry {}", id.index), format!("it cannot be decoded ({error})"))
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::{CreatePerson, Write};
    use dancu_proto::store::command::Op;
    use dancu_proto::store::{AllocateNode, Batch, Sender};
    use dancu_testkit::fixtures::{context, full_person};

    use super::*;

    fn ops() -> Vec<Option<Op>> {
        let create = CreatePerson { person: Some(full_person()), accept_existing: true };
        vec![
            Some(Op::Write(Write { write: Some(Kind::Create(create.into())) })),
            Some(Op::Write(Write::default())),
            Some(Op::AllocateNode(AllocateNode { name: "node-7".to_owned() })),
            None,
        ]
    }

    #[test]
    fn hash_equals_that_of_the_encoded_operation() {
        for op in ops() {
            let alone = Command { op, ..Command::default() };
            let expected = Sha256::digest(alone.encode_to_vec());
            let asked = Command { context: Some(context()), entropy: vec![7; 16].into(), ..alone };
            let sender = Some(Sender { certificate: "0a".into(), ..Sender::default() });
            for command in [asked.clone(), Command { entropy: Bytes::new(), sender, ..asked }] {
                assert_eq!(op_sha256(&command.encode_to_vec()).unwrap(), expected);
            }
        }
    }

    #[test]
    fn batch_survives_the_round_trip() {
        let command = |op| Command { context: Some(context()), op, ..Command::default() };
        let batch = Batch {
            proposed_at_ms: 7,
            request_window_ms: 9,
            commands: ops().into_iter().map(command).collect(),
            level: 1,
            raised_by: "0.2.0".to_owned(),
        };
        let read = Commands::decode(batch.encode_to_vec().into()).unwrap();
        assert_eq!((read.batch.proposed_at_ms, read.batch.request_window_ms), (7, 9));
        assert_eq!((read.batch.level, read.batch.raised_by.as_str()), (1, "0.2.0"));
        assert_eq!(read.commands, batch.commands);
        assert!(Commands::decode(Bytes::from_static(&[0x1a, 1, 0xff])).is_err());
    }
}
