//! Reads an input as numbered lines of bounded length. If a record that spans several lines turns out to be malformed, the caller
//! can put lines back and read them again.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_proto::registry::Rejection;
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;

use super::bytes::{self, Encoding};

/// The longest line and the longest row, in bytes. A person has a few kilobytes at most.
pub const MAX_LINE: usize = 256 << 10;

/// The DOS end-of-file marker (Ctrl-Z). `copy a+b` still writes it, also between the concatenated files.
const END_OF_FILE: u8 = 0x1A;

/// The byte order mark that some programs write before UTF-8.
const BYTE_ORDER_MARK: &[u8] = "\u{FEFF}".as_bytes();

/// The longest piece of a line, if lines are read in pieces.
const PIECE: usize = 16 << 10;

/// The default capacity of a pipe on Linux. One read then empties it.
const PIPE_BYTES: usize = 64 << 10;

/// A line including its end, cut off one byte after `MAX_LINE`.
pub struct Line {
    /// Its number, from 1.
    pub number: u64,
    /// Its bytes.
    pub text: Vec<u8>,
}

/// A row's first line number, with its content or the reason why it was rejected.
pub type Numbered<T> = (u64, Result<T, Rejection>);

/// An open input.
pub struct Lines {
    path: PathBuf,
    input: Box<dyn BufRead + Send>,
    /// The last byte of a line.
    end: u8,
    /// Whether long lines are returned in pieces instead of cut off.
    in_pieces: bool,
    /// Whether the last piece was the end of its line.
    ended: bool,
    number: u64,
    position: Arc<AtomicU64>,
    /// Lines to be read again, before all others.
    again: VecDeque<Line>,
}

impl Lines {
    /// Opens a file with this encoding.
    ///
    /// # Errors
    /// When it cannot be opened.
    pub fn open(path: &Path, encoding: Encoding) -> Result<Self, Failure> {
        let (input, position) = bytes::open(path, encoding).map_err(|e| file_failure("read", path, &e))?;
        Ok(Self::new(path.to_path_buf(), input, encoding.end, position))
    }

    /// The lines of standard input, which is UTF-8.
    pub fn of_stdin() -> Self {
        let input = Box::new(BufReader::with_capacity(PIPE_BYTES, io::stdin()));
        Self::new(PathBuf::from("-"), input, b'\n', Arc::default())
    }

    /// The lines of a named pipe, in UTF-8.
    ///
    /// # Errors
    /// When it cannot be opened.
    pub fn of_pipe(path: &Path) -> Result<Self, Failure> {
        let pipe = File::open(path).map_err(|e| file_failure("read", path, &e))?;
        let input = Box::new(BufReader::with_capacity(PIPE_BYTES, pipe));
        Ok(Self::new(path.to_path_buf(), input, b'\n', Arc::default()))
    }

    /// The lines of an in-memory buffer.
    pub fn of(text: Vec<u8>) -> Self {
        Self::new(PathBuf::new(), Box::new(io::Cursor::new(text)), b'\n', Arc::default())
    }

    fn new(path: PathBuf, input: Box<dyn BufRead + Send>, end: u8, position: Arc<AtomicU64>) -> Self {
        Self { path, input, end, in_pieces: false, ended: true, number: 0, position, again: VecDeque::new() }
    }

    /// The same lines, with long ones in pieces under one number, because a JSON list on one line may be longer than
    /// any row.
    pub fn in_pieces(self) -> Self {
        Self { in_pieces: true, ..self }
    }

    /// Bytes of the file read so far.
    pub fn position(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }

    /// The next line; `None` at the end.
    ///
    /// # Errors
    /// When the input cannot be read.
    pub fn next(&mut self) -> Result<Option<Line>, Failure> {
        if let Some(line) = self.again.pop_front() {
            return Ok(Some(line));
        }
        let mut text = Vec::new();
        let failed = |e| file_failure("read", &self.path, &e);
        let most = if self.in_pieces { PIECE } else { MAX_LINE + 1 };
        let read = self.input.by_ref().take(most as u64).read_until(self.end, &mut text).map_err(failed)?;
        if read == 0 {
            return Ok(None);
        }
        let begins = self.ended;
        self.ended = !self.in_pieces || text.last() == Some(&self.end);
        if text.len() > MAX_LINE && text.last() != Some(&self.end) {
            self.input.skip_until(self.end).map_err(failed)?;
        }
        self.number += u64::from(begins);
        if self.end == b'\r' && text.last() == Some(&b'\r') {
            text.pop();
            text.push(b'\n');
        }
        if begins && self.number == 1 && text.starts_with(BYTE_ORDER_MARK) {
            text.drain(..BYTE_ORDER_MARK.len());
        }
        if text.first() == Some(&END_OF_FILE) || text.trim_ascii_end().last() == Some(&END_OF_FILE) {
            text.retain(|byte| *byte != END_OF_FILE);
        }
        Ok(Some(Line { number: self.number, text }))
    }

    /// Puts back the lines that were read last.
    pub fn put_back(&mut self, lines: Vec<Line>) {
        for line in lines.into_iter().rev() {
            self.again.push_front(line);
        }
    }
}
