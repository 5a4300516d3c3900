//! Reads the people of a file in chunks. The same file always gives the same chunks.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_domain::validate;
use dancu_proto::error::reject;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{CreatePerson, ErrorReason, Person, Rejection, Write};
use dancu_sha256::{Sha256, hex};
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use dancu_ui::language::localize;
use prost::Message;

use super::answers;
use super::columns::Mapping;
use super::layout::{FileFormat, Layout};
use super::open::{Input, Opened, Purpose};
use super::plan::Request;
use super::reading::lines::Lines;
use super::reading::objects;
use super::reading::table::Table;
use super::recognition::Corrections;
use super::row::{Origin, Read, Reader, Reject, Row};
use super::unnumbered::Unnumbered;
use crate::m;
use crate::messages::invalid_file;

/// The maximum size of a chunk: the registry accepts 1 MiB, which includes the rest of the message.
pub(super) const MAX_CHUNK_BYTES: usize = 960 << 10;

/// A chunk ends after this many rejected rows, because they are kept in memory until then.
const MAX_REJECTS: usize = 1000;

/// The version of the parsing code, which is hashed into an import's name: another version may split a file into different
/// chunks.
const PARSER_VERSION: &[u8] = b"5";

/// An open input.
pub struct Source {
    path: PathBuf,
    length: Option<u64>,
    rows: Rows,
    reader: Arc<Reader>,
    /// The text of the user's mapping.
    stated: String,
    /// The table, to be read once more.
    opened: Option<Opened>,
    chunk: usize,
    /// A person who did not fit into the previous chunk.
    waiting: Option<(Origin, Person)>,
    unnumbered: Unnumbered,
}

/// The source of the rows.
enum Rows {
    Objects(Lines),
    Table(Box<Table>),
}

/// People to send in one message.
#[derive(Default)]
pub struct Chunk {
    /// The people.
    pub persons: Vec<Person>,
    /// Their positions in the input.
    pub origins: Vec<Origin>,
    /// Rejected rows between them.
    pub rejects: Vec<Reject>,
    /// The number of people whose text was normalized to NFC.
    pub normalised: u64,
}

impl Source {
    /// Opens the file, `-` for standard input, in chunks of `chunk` people. With a mapping it is a table, without one
    /// JSON.
    ///
    /// # Errors
    /// When it cannot be opened, or the mapping is wrong or does not fit the file's header, or a column is undecided.
    pub fn open(path: &Path, mapping: Option<Mapping>, chunk: usize) -> Result<Self, Failure> {
        match (Input::open(path, mapping.is_some())?, mapping) {
            (Input::Table(_), None) => {
                Err(Failure::Input(localize(m::FileNeedsMapping { file: path.display() })))
            }
            (input, mapping) => Self::new(path, input, mapping, Purpose::Import, &Corrections::new())
                .map(|it| Self { chunk, ..it }),
        }
    }

    /// Opens a list that is to be compared with the registry. Unless a mapping lists the columns of a table, they are inferred,
    /// and `corrections` override the result.
    ///
    /// # Errors
    /// As [`Source::open`].
    pub fn for_check(
        path: &Path,
        mapping: Option<&Path>,
        corrections: &Corrections,
    ) -> Result<Self, Failure> {
        let mapping = mapping.map(Mapping::load).transpose()?;
        Self::new(path, Input::open(path, mapping.is_some())?, mapping, Purpose::Check, corrections)
    }

    fn new(
        path: &Path,
        input: Input,
        mapping: Option<Mapping>,
        purpose: Purpose,
        corrections: &Corrections,
    ) -> Result<Self, Failure> {
        let stated = mapping.as_ref().map(|mapping| mapping.text.clone()).unwrap_or_default();
        let (rows, reader, opened) = match input {
            Input::Objects(lines) => {
                let layout = Layout { format: FileFormat::Json, sheets: Vec::new() };
                (Rows::Objects(lines), Reader::new(layout, Vec::new()), None)
            }
            Input::Table(file) => {
                let mapping =
                    mapping.map_or_else(|| Mapping::parse(path.display().to_string(), String::new()), Ok)?;
                let (opened, layout, sheets) =
                    file.table(&Request { mapping: &mapping, purpose, corrections })?;
                if let Some(columns) = answers::undecided(&layout).filter(|_| purpose == Purpose::Import) {
                    return Err(invalid_file(path.display(), m::ImportUndecided { columns }));
                }
                (Rows::Table(Box::new(opened.rows()?)), Reader::new(layout, sheets), Some(opened))
            }
        };
        let length = std::fs::metadata(path).ok().filter(std::fs::Metadata::is_file).map(|about| about.len());
        Ok(Self {
            path: path.to_path_buf(),
            length,
            rows,
            reader: Arc::new(reader),
            stated,
            opened,
            chunk: 1,
            waiting: None,
            unnumbered: Unnumbered::default(),
        })
    }

    /// Goes back to the first row.
    ///
    /// # Errors
    /// When the file cannot be opened again.
    pub fn rewind(&mut self) -> Result<(), Failure> {
        self.rows = match &self.opened {
            Some(opened) => Rows::Table(Box::new(opened.rows()?)),
            None => match Input::open(&self.path, false)? {
                Input::Objects(lines) => Rows::Objects(lines),
                Input::Table(_) => {
                    return Err(Failure::Input(localize(m::FILE_CHANGED)));
                }
            },
        };
        Ok(())
    }

    /// How the file is read.
    pub fn layout(&self) -> &Layout {
        self.reader.layout()
    }

    /// Length in bytes, if it is known.
    pub fn length(&self) -> Option<u64> {
        self.length
    }

    /// Bytes read so far; for a workbook, the last line read in the current sheet.
    pub fn position(&self) -> u64 {
        match &self.rows {
            Rows::Objects(lines) => lines.position(),
            Rows::Table(table) => table.position(),
        }
    }

    /// The numbers of rows skipped so far because they hold no person, and because the mapping excludes them; see [`Table`].
    pub fn skipped(&self) -> (u64, u64) {
        match &self.rows {
            Rows::Objects(_) => (0, 0),
            Rows::Table(table) => (table.passed_over, table.left_out),
        }
    }

    /// Reads the whole table, and calls `tell` with a remark for everything that will not be imported as written or deserves a
    /// look, such as unknown communes and hidden rows.
    ///
    /// # Errors
    /// When the input cannot be read, or the visitor fails.
    pub fn remarks(&self, mut tell: impl FnMut(&Reject) -> Result<(), Failure>) -> Result<(), Failure> {
        let Some(opened) = &self.opened else { return Ok(()) };
        self.reader.general_remarks().iter().try_for_each(&mut tell)?;
        if !self.reader.may_remark() {
            return Ok(());
        }
        let mut rows = opened.rows()?;
        while let Some(row) = rows.next()? {
            if let Some(mark) = self.reader.mark(row.0) {
                let why = reject(ErrorReason::FieldInvalid, "", mark.remark());
                tell(&self.reader.reject(&Origin::of_line(row.0), why))?;
            }
            let Ok(Read { origin, remarks, .. }) = self.reader.person(Row::of_cells(row)) else { continue };
            remarks.into_iter().try_for_each(|remark| tell(&self.reader.reject(&origin, remark)))?;
        }
        Ok(())
    }

    /// The name of an import of this content with this mapping and chunk size. If the input cannot be read twice, each
    /// call returns a new name.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn name(&self) -> Result<String, Failure> {
        if self.length().is_none() {
            return Ok(super::new_name());
        }
        let mut hash = Sha256::new();
        hash.update((self.chunk as u64).to_be_bytes());
        hash.update(PARSER_VERSION);
        for text in self.reader.mappings().map(|mapping| &mapping.text).chain([&self.stated]) {
            hash.update((text.len() as u64).to_be_bytes());
            hash.update(text);
        }
        let copied = File::open(&self.path).and_then(|mut file| io::copy(&mut file, &mut hash));
        copied.map_err(|e| file_failure("read", &self.path, &e))?;
        Ok(format!("file-{}", hex(&hash.finalize()[..11])))
    }

    /// The next chunk; `None` at the end.
    ///
    /// # Errors
    /// When the input cannot be read.
    pub fn next_chunk(&mut self) -> Result<Option<Chunk>, Failure> {
        let mut chunk = Chunk::default();
        let mut bytes = 0;
        if let Some((origin, person)) = self.waiting.take() {
            bytes = person.encoded_len();
            chunk.origins.push(origin);
            chunk.persons.push(person);
        }
        while chunk.persons.len() < self.chunk && chunk.rejects.len() < MAX_REJECTS {
            let Some(row) = self.next_row()? else { break };
            let Read { mut origin, person, normalised, .. } = match self.reader.person(row) {
                Ok(read) => read,
                Err(reject) => {
                    chunk.rejects.push(*reject);
                    continue;
                }
            };
            let person = match check(person) {
                Ok(person) => person,
                Err(rejection) => {
                    chunk.rejects.push(self.reject(&origin, rejection));
                    continue;
                }
            };
            if let Err((rejection, earlier_line)) = self.unnumbered.add(&person, origin.line) {
                chunk.rejects.push(self.reader.reject_after(&origin, rejection, earlier_line));
                continue;
            }
            origin.shorten();
            chunk.normalised += u64::from(normalised);
            bytes += person.encoded_len();
            if bytes > MAX_CHUNK_BYTES {
                self.waiting = Some((origin, person));
                break;
            }
            chunk.origins.push(origin);
            chunk.persons.push(person);
        }
        let empty = chunk.persons.is_empty() && chunk.rejects.is_empty();
        Ok((!empty).then_some(chunk))
    }

    /// Describes a row whose person was rejected, using the input's column names.
    pub fn reject(&self, origin: &Origin, rejection: Rejection) -> Reject {
        self.reader.reject(origin, rejection)
    }

    /// Skips ahead to the row at `line`, and returns its position with its cells.
    ///
    /// # Errors
    /// When the input cannot be read.
    pub fn origin(&mut self, line: u64) -> Result<Origin, Failure> {
        while let Some(row) = self.next_row()? {
            if row.line() == line {
                return Ok(self
                    .reader
                    .person(row)
                    .map_or_else(|_| Origin::of_line(line), |read| read.origin));
            }
        }
        Ok(Origin::of_line(line))
    }

    /// The converter for rows of this input, usable on other threads.
    pub fn reader(&self) -> Arc<Reader> {
        self.reader.clone()
    }

    /// The next row; `None` at the end.
    ///
    /// # Errors
    /// When the input cannot be read.
    pub fn next_row(&mut self) -> Result<Option<Row>, Failure> {
        Ok(match &mut self.rows {
            Rows::Objects(lines) => objects::next(lines)?.map(Row::of_object),
            Rows::Table(table) => table.next()?.map(Row::of_cells),
        })
    }
}

/// Applies the rules on a single record early. The registry checks them again.
fn check(person: Person) -> Result<Person, Rejection> {
    let create = CreatePerson { person: Some(person), accept_existing: true };
    let write = Write { write: Some(Kind::Create(create.into())) };
    validate::write(&write)?;
    match write.write {
        Some(Kind::Create(create)) => Ok(create.person.unwrap_or_default()),
        _ => unreachable!("it was made above"),
    }
}
