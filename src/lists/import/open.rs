//! Opens a file of people: detects whether it is JSON or a table.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_ui::failure::file_failure;
use dancu_ui::language::{Message, localize};
use dancu_ui::{Failure, json};
use tempfile::NamedTempFile;

use super::columns::Mapping;
use super::layout::Layout;
use super::plan::{self, Planned, Request};
use super::reading::bytes::{self, Encoding, Kind};
use super::reading::header::{FirstRows, Header};
use super::reading::lines::Lines;
use super::reading::marks::Mark;
use super::reading::sheet;
use super::reading::table::{self, Table};
use super::recognition::{Corrections, draft};
use crate::m;
use crate::messages::invalid_file;

/// Usual delimiters, the most frequent ones first.
const DELIMITERS: [u8; 4] = [b',', b';', b'\t', b'|'];

/// Why a file is read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Its people are stored, so a row must be whole.
    Import,
    /// Its people are compared with the registry, as far as each row can be read.
    Check,
}

/// A file that holds a table.
pub struct TableFile {
    /// Its path. It is read several times.
    path: PathBuf,
    /// Its name, for messages.
    name: String,
    /// Its encoding; `None` for a workbook.
    encoding: Option<Encoding>,
    /// A temporary copy of the input, if it came from a pipe.
    _copy: Option<NamedTempFile>,
}

/// A file of people, classified by its content.
pub enum Input {
    /// JSON objects.
    Objects(Lines),
    Table(TableFile),
}

impl Input {
    /// Opens a file, `-` for standard input. A pipe can be read only once: it is copied if a table is expected, and
    /// otherwise must be JSON.
    ///
    /// # Errors
    /// If the file cannot be read, or contains neither JSON nor a table. The message gives the remedy.
    pub fn open(path: &Path, as_table: bool) -> Result<Self, Failure> {
        let failed = |e: io::Error| file_failure("read", path, &e);
        let stdin = path == Path::new("-");
        let pipe = stdin || !std::fs::metadata(path).map_err(failed)?.is_file();
        if pipe && !as_table {
            let lines = if stdin { Lines::of_stdin() } else { Lines::of_pipe(path)? };
            return objects(path, lines);
        }
        let copy = pipe.then(|| copied(path)).transpose().map_err(failed)?;
        let name = path.display().to_string();
        let path = copy.as_ref().map_or(path, NamedTempFile::path);
        let sample = bytes::sample(path).map_err(|e| file_failure("read", Path::new(&name), &e))?;
        let encoding = match bytes::kind(&sample) {
            Kind::Text(encoding) => Some(encoding),
            Kind::Archive => None,
            Kind::Other(what) => {
                let what = if bytes::is_encrypted(path, &sample).unwrap_or(false) {
                    m::WORKBOOK_ENCRYPTED
                } else {
                    what
                };
                return Err(invalid_file(name, what));
            }
        };
        let called =
            Path::new(&name).extension().and_then(std::ffi::OsStr::to_str).unwrap_or_default().to_lowercase();
        let is_json = ["json", "ndjson", "jsonl"].contains(&called.as_str());
        if as_table && is_json && encoding.is_some_and(|encoding| bytes::is_json(&sample, encoding)) {
            return Err(Failure::Input(localize(m::FileIsJson { file: name })));
        }
        match encoding {
            Some(encoding) if !as_table && (is_json || bytes::is_json(&sample, encoding)) => {
                let list = bytes::list_within(&sample, encoding);
                if let Some(list) = list.filter(|list| json::kind_at(&format!("{list}[0]")).is_none()) {
                    return Err(Failure::Input(localize(m::FileNestedList {
                        file: name,
                        key: format!("{list:?}"),
                    })));
                }
                Ok(Input::Objects(Lines::open(path, encoding)?.in_pieces()))
            }
            Some(encoding) if bytes::is_one_line(&sample, encoding) => {
                Err(Failure::Input(localize(m::FileSingleLine { file: name })))
            }
            encoding => Ok(Input::Table(TableFile { path: path.to_path_buf(), name, encoding, _copy: copy })),
        }
    }
}

/// Opens JSON input from a pipe, which must start with an object or a list.
fn objects(path: &Path, lines: Lines) -> Result<Input, Failure> {
    let mut lines = lines.in_pieces();
    let first = lines.next()?;
    let begin = first.as_ref().and_then(|line| line.text.trim_ascii_start().first().copied());
    if begin.is_some_and(|byte| !matches!(byte, b'{' | b'[')) {
        return Err(Failure::Input(localize(m::FileNotJson { file: path.display() })));
    }
    lines.put_back(first.into_iter().collect());
    Ok(Input::Objects(lines))
}

fn copied(path: &Path) -> io::Result<NamedTempFile> {
    let mut copy = NamedTempFile::new()?;
    if path == Path::new("-") {
        io::copy(&mut io::stdin().lock(), &mut copy)?;
    } else {
        io::copy(&mut std::fs::File::open(path)?, &mut copy)?;
    }
    Ok(copy)
}

/// A table whose headers are known. It can be read several times.
pub struct Opened {
    file: TableFile,
    headers: Arc<[Header]>,
    /// The rows that the mapping leaves out because of their marks.
    left_out: Arc<HashSet<u64>>,
}

impl Opened {
    /// The rows, from the first one.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn rows(&self) -> Result<Table, Failure> {
        Table::open(&self.file.path, self.file.encoding, self.headers.clone(), self.left_out.clone())
    }
}

/// A generated mapping, and how it reads the table.
pub struct Guess {
    /// The mapping file.
    pub text: String,
    pub layout: Layout,
}

impl TableFile {
    /// Opens the table, and binds a mapping to each sheet that is read.
    ///
    /// # Errors
    /// If no row has the mapping's column headers, or they do not match.
    pub fn table(self, request: &Request<'_>) -> Result<(Opened, Layout, Vec<Planned>), Failure> {
        let (layout, mut sheets) = plan::plan(&self, request)?;
        let mut left_out = HashSet::new();
        for (place, Planned { mapping, header, survey, marks, .. }) in (0..).zip(&mut sheets) {
            if request.purpose == Purpose::Import {
                mapping.check_importable()?;
            }
            mapping.bind(header, survey, request.purpose)?;
            let marked = marks.iter().filter(|(_, mark)| mapping.left_out.contains(mark));
            left_out.extend(marked.map(|(line, _)| table::line_of(place, *line)));
        }
        let headers = sheets.iter().map(|sheet| sheet.header.clone()).collect();
        Ok((Opened { file: self, headers, left_out: Arc::new(left_out) }, layout, sheets))
    }

    /// Infers the mapping for an import.
    ///
    /// # Errors
    /// If the table has no well-known column headers.
    pub fn guess(&self, corrections: &Corrections) -> Result<Guess, Failure> {
        let mapping = Mapping::parse(self.name.clone(), String::new())?;
        let request = Request { mapping: &mapping, purpose: Purpose::Import, corrections };
        let (layout, sheets) = plan::plan(self, &request)?;
        let drafts: Vec<_> =
            sheets.iter().filter_map(|it| Some((it.header.by.sheet(), it.draft.as_ref()?))).collect();
        let occurs = |mark: &Mark| sheets.iter().any(|sheet| sheet.marks.values().any(|own| own == mark));
        let marks: Vec<Mark> = [Mark::Hidden, Mark::StruckOut].into_iter().filter(occurs).collect();
        Ok(Guess { text: draft::file(&self.name, &drafts, &marks), layout })
    }

    /// The path from which the table is read.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The encoding of a text file; `None` for a workbook.
    pub(super) fn encoding(&self) -> Option<Encoding> {
        self.encoding
    }

    /// The first rows of each sheet, or of a text file under each delimiter.
    pub(super) fn first_rows(&self, stated: Option<u8>) -> Result<Vec<FirstRows>, Failure> {
        let Some(encoding) = self.encoding else {
            return sheet::first_rows(&self.path).map_err(|what| self.refuse(what));
        };
        let stated = stated.unwrap_or(DELIMITERS[0]);
        let others = DELIMITERS.into_iter().filter(|other| *other != stated);
        table::first_rows(&self.path, encoding, &std::iter::once(stated).chain(others).collect::<Vec<_>>())
    }

    /// The failure for a table that cannot be used.
    pub(super) fn refuse(&self, cause: impl Into<Message>) -> Failure {
        invalid_file(&self.name, cause)
    }
}
