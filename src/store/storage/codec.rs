//! Encodes and decodes the values that are stored on disk. No other module does this.
//!
//! This module defines three layouts:
//!
//! ```text
//! function   layout                                  used for
//! encode     [format u8 = 1][protobuf]               table rows, which need no checksum because RocksDB checksums its blocks
//! seal       [format u8 = 1][crc32 u32 BE][bytes]    log entries and small files, which are checksummed end to end
//! pack       bincode, always inside a seal           only `raft.mark`, the file that records what this node has acknowledged
//! ```
//!
//! A *seal* is the second layout above: a frame with a checksum. The checksum is CRC-32 (IEEE) over the format byte and the
//! payload. Despite its name, the constant [`SEALED`] is unrelated: it is the format byte (2) of a value that is encrypted at
//! rest. The `sealing` module defines the layout of encrypted values.
//!
//! The format byte comes first so that a newer release may change everything after it. An older release then reports an unknown
//! format instead of misreading the value. Everything that is long-lived or sent to other nodes uses protobuf. Bincode has no
//! schema evolution, so it is only for values that are read by the node that wrote them.

use prost::Message;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::error::StorageError;

/// The format that this version writes, and the newest it reads.
pub const FORMAT: u8 = 1;

/// The first byte of an encrypted value, and of a frame around one. Versions of dancu without encryption report it as an
/// unknown format.
pub const SEALED: u8 = 2;

/// The number of bytes that [`seal`] adds.
pub const SEAL_LEN: usize = 5;

/// Encodes a table value as the format byte followed by protobuf.
pub fn encode(message: &impl Message) -> Vec<u8> {
    // Enough for nearly every row. Computing the exact length would traverse the whole message once more.
    let mut bytes = Vec::with_capacity(1024);
    encode_onto(&mut bytes, message);
    bytes
}

/// Like [`encode`], but appends to a buffer.
pub fn encode_onto(bytes: &mut Vec<u8>, message: &impl Message) {
    #[cfg(test)]
    crate::testing::counts::add(|counts| &mut counts.encoded_rows);
    bytes.push(FORMAT);
    message.encode_raw(bytes);
}

/// Decodes the output of [`encode`]. `what` identifies the value in errors: a table and a kind, never personal data.
///
/// # Errors
/// `Format` for a value from a newer version, `Corrupt` for invalid bytes.
pub fn decode<M: Message + Default>(what: &str, bytes: &[u8]) -> Result<M, StorageError> {
    decode_onto(what, bytes, M::default())
}

/// Merges the value into an existing message.
///
/// # Errors
/// As [`decode`].
pub fn decode_onto<M: Message>(what: &str, bytes: &[u8], message: M) -> Result<M, StorageError> {
    merge(what, check_format(what, bytes)?, message)
}

fn merge<M: Message>(what: &str, body: &[u8], mut message: M) -> Result<M, StorageError> {
    #[cfg(test)]
    crate::testing::counts::add(|counts| &mut counts.decoded_rows);
    match message.merge(body) {
        Ok(()) => Ok(message),
        Err(e) => Err(StorageError::corrupt(what, format!("it cannot be decoded ({e})"))),
    }
}

/// Frames `bytes` with the format byte and a checksum.
pub fn seal(bytes: &[u8]) -> Vec<u8> {
    let mut sealed = Vec::with_capacity(SEAL_LEN + bytes.len());
    seal_into(&mut sealed, bytes);
    sealed
}

/// Like [`seal`], but replaces the content of a reusable buffer.
pub fn seal_into(buffer: &mut Vec<u8>, bytes: &[u8]) {
    frame_into(buffer, FORMAT, |buffer| buffer.extend_from_slice(bytes));
}

/// Like [`seal_into`], but with the given format byte, and with the payload that `fill` appends.
pub fn frame_into(buffer: &mut Vec<u8>, format: u8, fill: impl FnOnce(&mut Vec<u8>)) {
    buffer.clear();
    buffer.extend_from_slice(&[format, 0, 0, 0, 0]);
    fill(buffer);
    let crc = checksum(format, &buffer[SEAL_LEN..]);
    buffer[1..SEAL_LEN].copy_from_slice(&crc.to_be_bytes());
}

/// Verifies the checksum of a frame and returns its payload. `what` identifies the value in errors.
///
/// # Errors
/// `Format` for a value from a newer version, `Corrupt` for a wrong checksum or truncated bytes.
pub fn unseal<'a>(what: &str, sealed: &'a [u8]) -> Result<&'a [u8], StorageError> {
    unframe(what, sealed, FORMAT, check_format(what, sealed)?)
}

/// Verifies a frame and decodes the protobuf message in it. Used for small files.
///
/// # Errors
/// As [`unseal`].
pub fn unseal_message<M: Message + Default>(what: &str, sealed: &[u8]) -> Result<M, StorageError> {
    merge(what, unseal(what, sealed)?, M::default())
}

/// Like [`unseal`], but also accepts a frame around an encrypted value. Such a frame begins with [`SEALED`].
///
/// # Errors
/// As [`unseal`].
pub fn unseal_either<'a>(what: &str, sealed: &'a [u8]) -> Result<&'a [u8], StorageError> {
    match sealed.split_first() {
        Some((&SEALED, body)) => unframe(what, sealed, SEALED, body),
        _ => unseal(what, sealed),
    }
}

fn unframe<'a>(what: &str, sealed: &[u8], format: u8, body: &'a [u8]) -> Result<&'a [u8], StorageError> {
    let Some((crc, bytes)) = body.split_first_chunk::<4>() else {
        return Err(StorageError::corrupt(what, format!("only {} bytes are left", sealed.len())));
    };
    if u32::from_be_bytes(*crc) != checksum(format, bytes) {
        return Err(StorageError::corrupt(what, "its checksum differs"));
    }
    Ok(bytes)
}

/// Encodes a small value that only this node reads as bincode. The caller must frame the result with [`seal`].
///
/// # Errors
/// `Corrupt` if the type cannot be encoded as bincode, which is a bug.
pub fn pack(what: &str, value: &impl Serialize) -> Result<Vec<u8>, StorageError> {
    bincode::serde::encode_to_vec(value, bincode::config::standard())
        .map_err(|e| StorageError::corrupt(what, format!("it cannot be encoded ({e})")))
}

/// Decodes the output of [`pack`]. Trailing bytes are ignored, so that a slot of fixed size may be padded.
///
/// # Errors
/// `Corrupt` for invalid bytes.
pub fn unpack<T: DeserializeOwned>(what: &str, bytes: &[u8]) -> Result<T, StorageError> {
    match bincode::serde::decode_from_slice(bytes, bincode::config::standard()) {
        Ok((value, _read)) => Ok(value),
        Err(e) => Err(StorageError::corrupt(what, format!("it cannot be decoded ({e})"))),
    }
}

/// Checks the format byte and returns the bytes after it.
pub(super) fn check_format<'a>(what: &str, bytes: &'a [u8]) -> Result<&'a [u8], StorageError> {
    match bytes.split_first() {
        Some((&FORMAT, body)) => Ok(body),
        None => Err(StorageError::corrupt(what, "it is empty")),
        Some((0, _)) => Err(StorageError::corrupt(what, "its format byte is zero")),
        Some((&found, _)) => {
            Err(StorageError::Format { what: what.to_owned(), found: found.into(), supported: FORMAT.into() })
        }
    }
}

fn checksum(format: u8, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&[format]);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::LogId;

    use super::*;

    #[test]
    fn messages_round_trip() {
        let id = LogId { term: 3, leader_id: 2, index: u64::MAX };
        let back: LogId = decode("id", &encode(&id)).unwrap();
        assert_eq!(back, id);
        assert_eq!(decode::<LogId>("id", &encode(&LogId::default())).unwrap(), LogId::default());
    }

    #[test]
    fn newer_format_is_refused_with_its_name() {
        let mut bytes = encode(&LogId::default());
        bytes[0] = 2;
        let error = decode::<LogId>("row of table node", &bytes).unwrap_err();
        assert!(matches!(error, StorageError::Format { found: 2, supported: 1, .. }), "{error}");
        assert!(error.to_string().starts_with("row of table node is in format 2"));
        assert!(matches!(decode::<LogId>("x", &[]), Err(StorageError::Corrupt { .. })));
        assert!(matches!(decode::<LogId>("x", &[0, 1]), Err(StorageError::Corrupt { .. })));
        assert!(matches!(decode::<LogId>("x", &[1, 0xff]), Err(StorageError::Corrupt { .. })));
    }

    #[test]
    fn every_flipped_bit_and_truncation_is_detected() {
        let sealed = seal(b"a log entry");
        assert_eq!(unseal("entry", &sealed).unwrap(), b"a log entry");
        for bit in 0..sealed.len() * 8 {
            let mut damaged = sealed.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(unseal("entry", &damaged).is_err(), "a flipped bit {bit} was not detected");
        }
        for len in 0..sealed.len() {
            assert!(unseal("entry", &sealed[..len]).is_err(), "truncation to {len} bytes was not detected");
        }
    }

    #[test]
    fn packed_values_may_be_padded() {
        let value = (7_u64, Some("x".to_owned()));
        let mut bytes = pack("pair", &value).unwrap();
        bytes.resize(64, 0);
        assert_eq!(unpack::<(u64, Option<String>)>("pair", &bytes).unwrap(), value);
        assert!(unpack::<(u64, Option<String>)>("pair", &[]).is_err());
    }
}
