//! Opens a file of people: detects whether it is JSON or a table, and finds the table's header.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_ui::failure::file_failure;
use dancu_ui::language::{Message, localize};
use dancu_ui::{Failure, json};
use tempfile::NamedTempFile;

use super::columns::titles::{self, Corrections};
use super::columns::{Mapping, written_in};
use super::legacy;
use super::reading::bytes::{self, Encoding, Kind};
use super::reading::header::{self, FirstRows, Header};
use super::reading::lines::Lines;
use super::reading::marks::Marks;
use super::reading::sheet;
use super::reading::survey::Survey;
use super::reading::table::{self, Table};
use crate::m;
use crate::messages::invalid_file;

/// Usual delimiters, the most frequent ones first.
const DELIMITERS: [u8; 4] = [b',', b';', b'\t', b'|'];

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

/// A table whose columns are known. It can be read several times.
pub struct Opened {
    file: TableFile,
    header: Header,
    marks: Marks,
    /// The rows that the mapping leaves out because of their marks.
    left_out: Arc<HashSet<u64>>,
    /// Sheets that seem to hold people too, but are not read.
    pub unread: Vec<String>,
}

impl Opened {
    /// The rows, from the first one.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn rows(&self) -> Result<Table, Failure> {
        let table = Table::open(&self.file.path, self.file.encoding, &self.header)?;
        Ok(table.without(self.left_out.clone()))
    }

    /// The column headers.
    pub fn titles(&self) -> &[String] {
        &self.header.titles
    }

    /// The rows that are hidden or struck through.
    pub fn marks(&self) -> &Marks {
        &self.marks
    }

    /// The names of the sheets, if there are several.
    pub fn sheets(&self) -> Vec<String> {
        if self.header.more.is_empty() { Vec::new() } else { self.header.sheets() }
    }
}

/// Combines the sheets that have the same column headers as the first sheet into one table.
fn joined(headers: Vec<Header>) -> Option<Header> {
    let mut headers = headers.into_iter();
    let mut first = headers.next()?;
    let same: Vec<Header> =
        headers.filter(|header| header.by.sheet().is_some() && header.has_titles_of(&first)).collect();
    first.more = same;
    Some(first)
}

/// The sheets that have a row with at least two well-known column headers.
fn with_people(first_rows: &[FirstRows]) -> Vec<String> {
    let has_people = |beginning: &&FirstRows| beginning.rows.iter().any(|(_, row)| titles::known(row) > 1);
    first_rows.iter().filter(has_people).filter_map(|beginning| beginning.by.sheet()).cloned().collect()
}

fn quoted(names: &[String]) -> String {
    names.iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ")
}

impl TableFile {
    /// Opens the table, and binds the mapping to its columns. If the mapping lists no columns, they are inferred from the
    /// headers.
    ///
    /// # Errors
    /// If no row has the mapping's column headers, or they do not match.
    pub fn table(self, mapping: &mut Mapping) -> Result<Opened, Failure> {
        if mapping.has_no_columns() {
            mapping.complete(&self.guess(&mapping.sheets, &Corrections::new())?.text)?;
        }
        let first_rows = self.first_rows(mapping.delimiter)?;
        let mut unread = with_people(&first_rows);
        let first_rows = self.wanted(first_rows, &mapping.sheets)?;
        let headers = header::find(&first_rows, |row| mapping.known(row));
        let header = self.one(headers, &mapping.sheets)?;
        let header = header.ok_or_else(|| self.without_header(&first_rows, &|row| mapping.known(row)))?;
        if header.titles.iter().any(|name| legacy::has_lost_letters(name)) {
            return Err(self.refuse(m::ENCODING_LOST_LETTERS));
        }
        let survey = self.survey(&header)?;
        mapping.bind(&header, &survey)?;
        let marks = self.marks(&header, &mapping.naming())?;
        let left_out = marks.iter().filter(|(_, mark)| mapping.left_out.contains(mark));
        let left_out = Arc::new(left_out.map(|(line, _)| *line).collect());
        unread.retain(|name| !header.sheets().contains(name));
        Ok(Opened { file: self, header, marks, left_out, unread })
    }

    /// Infers a mapping from the table's column headers and the user's corrections. If `sheets` is not empty, only those sheets
    /// are used.
    ///
    /// # Errors
    /// If the table has no well-known column headers.
    pub fn guess(&self, sheets: &[String], corrections: &Corrections) -> Result<titles::Guess, Failure> {
        let first_rows = self.wanted(self.first_rows(None)?, sheets)?;
        let mut encoding = None;
        let mut headers = header::find(&first_rows, titles::known);
        if headers.first().is_none_or(|header| header.known < 2) {
            let rows = first_rows.iter().flat_map(|beginning| &beginning.rows);
            encoding = rows.filter_map(|(_, row)| titles::encoding(row)).next();
            if let Some(legacy) = encoding {
                let unicode = |name: &String| legacy.convert(name).unwrap_or_else(|| name.clone());
                headers = header::find(&first_rows, |row| {
                    titles::known(&row.iter().map(unicode).collect::<Vec<_>>())
                });
            }
        }
        let header = joined(headers).ok_or_else(|| self.without_header(&first_rows, &titles::known))?;
        let survey = self.survey(&header)?;
        let naming: Vec<usize> =
            (0..header.titles.len()).filter(|at| titles::is_naming(&header.titles[*at])).collect();
        let (marked, mut marks) = (self.marks(&header, &naming)?, Vec::new());
        if !marked.is_empty() {
            let mut table = Table::open(&self.path, self.encoding, &header)?;
            while let Some((line, _)) = table.next()? {
                marks.extend(marked.get(&line).copied().filter(|mark| !marks.contains(mark)));
            }
        }
        let rows = first_rows
            .into_iter()
            .find(|beginning| beginning.by == header.by)
            .map(|beginning| beginning.rows);
        let rows = rows
            .into_iter()
            .flatten()
            .filter(|(line, row)| *line > header.line && *row != header.titles)
            .map(|(_, row)| row);
        let file = self.name.replace(char::is_control, " ");
        let shown = titles::TableSample {
            corrections,
            header: &header,
            rows: &rows.collect::<Vec<_>>(),
            survey: &survey,
            marks,
        };
        Ok(titles::guess(&file, &shown, encoding))
    }

    fn first_rows(&self, stated: Option<u8>) -> Result<Vec<FirstRows>, Failure> {
        let Some(encoding) = self.encoding else {
            return sheet::first_rows(&self.path).map_err(|what| self.refuse(what));
        };
        let stated = stated.unwrap_or(DELIMITERS[0]);
        let others = DELIMITERS.into_iter().filter(|other| *other != stated);
        table::first_rows(&self.path, encoding, &std::iter::once(stated).chain(others).collect::<Vec<_>>())
    }

    /// Keeps the first rows of the given sheets only, or of all sheets if none is given.
    fn wanted(&self, mut first_rows: Vec<FirstRows>, sheets: &[String]) -> Result<Vec<FirstRows>, Failure> {
        if sheets.is_empty() || self.encoding.is_some() {
            return Ok(first_rows);
        }
        let names: Vec<String> =
            first_rows.iter().filter_map(|beginning| beginning.by.sheet()).cloned().collect();
        if let Some(missing) = sheets.iter().find(|sheet| !names.contains(sheet)) {
            let cause = m::WorkbookSheetMissing { sheet: format!("{missing:?}"), sheets: quoted(&names) };
            return Err(self.refuse(cause));
        }
        first_rows.retain(|beginning| beginning.by.sheet().is_some_and(|name| sheets.contains(name)));
        Ok(first_rows)
    }

    fn survey(&self, header: &Header) -> Result<Survey, Failure> {
        Survey::of(&mut Table::open(&self.path, self.encoding, header)?, header.titles.len())
    }

    /// The hidden and struck-out rows of all sheets. A row counts as struck out if its cell in one of `columns` is.
    fn marks(&self, header: &Header, columns: &[usize]) -> Result<Marks, Failure> {
        let mut marks = Marks::new();
        for (place, name) in (0..).zip(header.sheets()) {
            let found = sheet::marks(&self.path, &name, columns).map_err(|what| self.refuse(what))?;
            marks.extend(found.into_iter().map(|(line, mark)| (table::line_of(place, line), mark)));
        }
        Ok(marks)
    }

    /// Selects the header, if there is one. If several delimiters match, the first is used. If several sheets match, the mapping
    /// must list them, because one of them may be an older copy.
    fn one(&self, headers: Vec<Header>, wanted: &[String]) -> Result<Option<Header>, Failure> {
        let found: Vec<String> = headers.iter().flat_map(Header::sheets).collect();
        if wanted.is_empty() && found.len() > 1 {
            let what = m::WorkbookSheetsAmbiguous { sheets: quoted(&found) };
            return Err(self.refuse(what));
        }
        let header = joined(headers);
        let read = header.as_ref().map(Header::sheets).unwrap_or_default();
        match wanted.iter().find(|sheet| header.is_some() && self.encoding.is_none() && !read.contains(sheet))
        {
            Some(other) => {
                let cause = m::WorkbookSheetDiffers { sheet: format!("{other:?}"), others: quoted(&read) };
                Err(self.refuse(cause))
            }
            None => Ok(header),
        }
    }

    /// The error for a table in which no row is a header. The message does not quote the rows, because they may contain personal
    /// data.
    fn without_header(&self, first_rows: &[FirstRows], known: &dyn Fn(&[String]) -> usize) -> Failure {
        let rows = || first_rows.iter().flat_map(|beginning| &beginning.rows).map(|(_, row)| row);
        if rows().next().is_none() {
            return self.refuse(m::FILE_EMPTY);
        }
        if let Some(wrong) = first_rows.iter().find_map(|beginning| beginning.wrong.as_ref()) {
            return self.refuse(wrong);
        }
        if rows().flatten().any(|cell| legacy::has_lost_letters(cell)) {
            return self.refuse(m::ENCODING_LOST_LETTERS);
        }
        let converted = |legacy: legacy::Legacy, row: &Vec<String>| {
            row.iter().filter_map(|cell| legacy.convert(cell)).collect::<Vec<_>>()
        };
        let helps = |legacy: &legacy::Legacy| rows().any(|row| known(&converted(*legacy, row)) > 0);
        if let Some(legacy) = legacy::Legacy::ALL.into_iter().find(helps) {
            return self.refuse(written_in(legacy));
        }
        self.refuse(m::FileNoHeader { lines: header::ROWS })
    }

    fn refuse(&self, cause: impl Into<Message>) -> Failure {
        invalid_file(&self.name, cause)
    }
}
