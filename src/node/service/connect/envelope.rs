//! Envelopes, which frame the messages of a Connect stream. gRPC uses the same framing.
//!
//! ```text
//! flags: 1 byte │ length: 4 bytes, big-endian │ message
//! ```

use bytes::{BufMut, Bytes, BytesMut};
use dancu_messages::api;
use tonic::Status;

use crate::service::status;

/// The size of the flags and length fields, in bytes.
pub const PREFIX: usize = 5;

/// Converts a message to another encoding and appends it to a buffer.
pub type Translate = fn(&[u8], &mut BytesMut) -> Result<(), Status>;

/// Appends a message unchanged.
pub fn copy(message: &[u8], to: &mut BytesMut) -> Result<(), Status> {
    to.put_slice(message);
    Ok(())
}

/// The status for a message that is too long. It has the same code as tonic's.
pub fn too_long() -> Status {
    Status::out_of_range("the message is too long")
}

/// Appends an envelope with the message that `write` appends.
///
/// # Errors
/// Those of `write`.
pub fn put(
    to: &mut BytesMut,
    flags: u8,
    write: impl FnOnce(&mut BytesMut) -> Result<(), Status>,
) -> Result<(), Status> {
    let start = to.len();
    to.put_bytes(0, PREFIX);
    write(to)?;
    let length = u32::try_from(to.len() - start - PREFIX).map_err(|_| too_long())?;
    to[start] = flags;
    to[start + 1..start + PREFIX].copy_from_slice(&length.to_be_bytes());
    Ok(())
}

/// Translates the messages of a stream that arrives in arbitrary chunks.
pub struct Envelopes {
    max_bytes: usize,
    translate: Translate,
    /// The bytes received so far of the next envelope.
    partial: BytesMut,
}

impl Envelopes {
    /// Creates a translator that rejects messages longer than `max_bytes`.
    pub fn new(max_bytes: usize, translate: Translate) -> Self {
        Self { max_bytes, translate, partial: BytesMut::new() }
    }

    /// Consumes a chunk, and returns the translation of every envelope that the chunk completes.
    ///
    /// # Errors
    /// When an envelope is too long or compressed, or its translation fails.
    pub fn translate(&mut self, piece: &[u8]) -> Result<Bytes, Status> {
        self.partial.put_slice(piece);
        let mut done = BytesMut::new();
        while let Some((&[flags, length @ ..], rest)) = self.partial.split_first_chunk::<PREFIX>() {
            let length = u32::from_be_bytes(length) as usize;
            if length > self.max_bytes {
                return Err(too_long());
            }
            if flags != 0 {
                return Err(Status::unimplemented(
                    "the flags of an envelope must be 0: compression is not supported",
                ));
            }
            if rest.len() < length {
                break;
            }
            let envelope = self.partial.split_to(PREFIX + length);
            put(&mut done, 0, |to| (self.translate)(&envelope[PREFIX..], to))?;
        }
        Ok(done.freeze())
    }

    /// Checks that the stream did not end in the middle of an envelope.
    ///
    /// # Errors
    /// `FIELD_INVALID` for an incomplete envelope.
    pub fn end(&self) -> Result<(), Status> {
        if self.partial.is_empty() {
            return Ok(());
        }
        Err(status::invalid("", api::RPC_ENVELOPE_INCOMPLETE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn envelope(message: &[u8]) -> BytesMut {
        let mut envelope = BytesMut::new();
        put(&mut envelope, 0, |to| copy(message, to)).unwrap();
        envelope
    }

    fn twice(message: &[u8], to: &mut BytesMut) -> Result<(), Status> {
        copy(message, to)?;
        copy(message, to)
    }

    #[test]
    fn messages_are_translated_however_they_are_cut() {
        let sent = [envelope(b"one"), envelope(b""), envelope(b"three")].concat();
        let expected = [envelope(b"oneone"), envelope(b""), envelope(b"threethree")].concat();
        for size in 1..=sent.len() {
            let mut envelopes = Envelopes::new(5, twice);
            let translated: Vec<Bytes> =
                sent.chunks(size).map(|piece| envelopes.translate(piece).unwrap()).collect();
            assert_eq!(translated.concat(), expected, "in pieces of {size}");
            envelopes.end().unwrap();
        }
    }

    #[test]
    fn faulty_envelopes_are_refused() {
        let mut envelopes = Envelopes::new(5, copy);
        assert!(envelopes.translate(&[0, 0, 0, 0, 6]).is_err(), "before the message arrives");
        let mut envelopes = Envelopes::new(5, copy);
        assert!(envelopes.translate(&[1, 0, 0, 0, 0]).is_err(), "compressed");
        let mut envelopes = Envelopes::new(5, copy);
        assert!(envelopes.translate(&[0, 0, 0, 0, 1]).unwrap().is_empty() && envelopes.end().is_err());
    }
}
