//! Frames: the checksummed encoding of an audit record, used both in files and for transfer between nodes.
//!
//! ```text
//! [payload length u32 BE][CRC-32 of the length and the payload, u32 BE][payload: format u8, protobuf]
//! ```
//!
//! Eight zero bytes are never a valid header, not even for an empty record. In a file, they therefore mark the end of the records
//! and the start of preallocated space. In an encrypted file, the preallocated zeros decrypt to noise and read as a bad frame.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

/// Length of the header.
pub const HEAD: usize = 8;

/// Maximum size of a record.
pub const MAX: usize = 16 << 20;

/// The number of bytes to read from a file at once.
const READ_BUFFER_BYTES: usize = 1 << 16;

/// Appends a frame with the bytes that `write` appends.
pub fn put(buffer: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let begin = buffer.len();
    buffer.extend_from_slice(&[0; HEAD]);
    write(buffer);
    let head = head(&buffer[begin + HEAD..]);
    buffer[begin..begin + HEAD].copy_from_slice(&head);
}

fn head(record: &[u8]) -> [u8; HEAD] {
    let length = u32::try_from(record.len()).expect("a record is smaller than 4 GiB").to_be_bytes();
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&length);
    hasher.update(record);
    let mut head = [0; HEAD];
    head[..4].copy_from_slice(&length);
    head[4..].copy_from_slice(&hasher.finalize().to_be_bytes());
    head
}

fn length([l0, l1, l2, l3, ..]: [u8; HEAD]) -> usize {
    u32::from_be_bytes([l0, l1, l2, l3]) as usize
}

/// A frame in memory.
pub struct Frame<'a>(&'a [u8]);

impl<'a> Frame<'a> {
    /// The record, possibly damaged.
    pub fn record(&self) -> &'a [u8] {
        self.0.get(HEAD..).unwrap_or_default()
    }

    /// Verifies the checksum and returns the record.
    ///
    /// # Errors
    /// A description of the damage.
    pub fn check(&self) -> Result<&'a [u8], &'static str> {
        let record = self.record();
        if self.0.starts_with(&head(record)) { Ok(record) } else { Err("its checksum differs") }
    }
}

/// Splits bytes into consecutive frames. A truncated last frame is returned as is.
pub fn split(mut bytes: &[u8]) -> impl Iterator<Item = Frame<'_>> {
    std::iter::from_fn(move || {
        let whole = bytes.first_chunk().map_or(HEAD, |head| HEAD + length(*head));
        let (frame, rest) = bytes.split_at(whole.min(bytes.len()));
        bytes = rest;
        (!frame.is_empty()).then_some(Frame(frame))
    })
}

/// The result of reading at the position of a frame.
#[derive(Debug, PartialEq, Eq)]
pub enum Found<'a> {
    /// An intact record.
    Record(&'a [u8]),
    /// The end of the file, or preallocated zeros in a plaintext file.
    End,
    /// Anything else, with a description.
    Bad(&'static str),
}

/// A buffered reader for the frames in a file.
pub struct Frames<'a, F = File> {
    file: &'a F,
    /// The offset of the next frame.
    pub offset: u64,
    piece: Vec<u8>,
    /// The offset of the next frame in the buffer.
    next: usize,
}

impl<'a, F: FileExt> Frames<'a, F> {
    /// Starts at `offset`.
    pub fn from(file: &'a F, offset: u64) -> Self {
        Self { file, offset, piece: Vec::new(), next: 0 }
    }

    /// The next frame.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn advance(&mut self) -> io::Result<Found<'_>> {
        let Some(&head) = self.fill(HEAD)?.first_chunk() else {
            let is_end = self.next == self.piece.len();
            return Ok(if is_end { Found::End } else { Found::Bad("the file ends within a record") });
        };
        if head == [0; HEAD] {
            return Ok(Found::End);
        }
        let whole = HEAD + length(head);
        if whole > HEAD + MAX {
            return Ok(Found::Bad("its length is invalid"));
        }
        if self.fill(whole)?.len() < whole {
            return Ok(Found::Bad("the file ends within a record"));
        }
        let record = match Frame(&self.piece[self.next..self.next + whole]).check() {
            Ok(record) => record,
            Err(detail) => return Ok(Found::Bad(detail)),
        };
        self.next += whole;
        self.offset += whole as u64;
        Ok(Found::Record(record))
    }

    /// Fills the buffer and returns at least `wanted` unread bytes, or fewer at the end of the file.
    fn fill(&mut self, wanted: usize) -> io::Result<&[u8]> {
        if self.piece.len() - self.next < wanted {
            self.piece.drain(..self.next);
            self.next = 0;
            let mut filled = self.piece.len();
            self.piece.resize(wanted.max(READ_BUFFER_BYTES), 0);
            while filled < self.piece.len() {
                match self.file.read_at(&mut self.piece[filled..], self.offset + filled as u64) {
                    Ok(0) => break,
                    Ok(read) => filled += read,
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    Err(error) => return Err(error),
                }
            }
            self.piece.truncate(filled);
        }
        Ok(&self.piece[self.next..])
    }
}

/// The consecutive frames of these records.
pub fn join<R: AsRef<[u8]>>(records: &[R]) -> Vec<u8> {
    let mut frames = Vec::new();
    records.iter().for_each(|record| put(&mut frames, |frames| frames.extend_from_slice(record.as_ref())));
    frames
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_flipped_bit_and_truncation_is_detected() {
        let bytes = join(&[b"a record"]);
        let file = tempfile::tempfile().unwrap();
        let found = |bytes: &[u8]| {
            file.set_len(0).unwrap();
            file.write_all_at(bytes, 0).unwrap();
            let mut frames = Frames::from(&file, 0);
            let found = frames.advance().unwrap();
            // Checking the bytes in memory gives the same result.
            let whole = split(bytes).all(|frame| frame.check().is_ok());
            assert_eq!(whole, !matches!(found, Found::Bad(_)));
            match found {
                Found::Record(record) => Ok(Some(record.to_vec())),
                Found::End => Ok(None),
                Found::Bad(why) => Err(why),
            }
        };
        assert_eq!(found(&bytes), Ok(Some(b"a record".to_vec())));
        assert_eq!(found(&[]), Ok(None));
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(found(&damaged).is_err(), "a flipped bit {bit} was not detected");
        }
        for length in 1..bytes.len() {
            assert!(found(&bytes[..length]).is_err(), "truncation to {length} bytes was not detected");
        }
    }

    #[test]
    fn records_larger_than_a_piece_are_read_completely() {
        let records = [0, READ_BUFFER_BYTES - 3, 1, 3 * READ_BUFFER_BYTES, READ_BUFFER_BYTES - HEAD, 7]
            .map(|length| vec![7; length]);
        let bytes = join(&records);
        assert!(split(&bytes).map(|frame| frame.check().unwrap()).eq(&records));
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(&bytes, 5).unwrap();
        let mut frames = Frames::from(&file, 5);
        for record in &records {
            assert_eq!(frames.advance().unwrap(), Found::Record(record));
        }
        assert_eq!(frames.advance().unwrap(), Found::End);
        assert_eq!(frames.offset, 5 + bytes.len() as u64);
    }
}
