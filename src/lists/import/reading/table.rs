//! Reads the rows below a table's header, from CSV or from a workbook. It skips rows that do not describe a person, such as
//! repeated headers and totals.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_proto::registry::ErrorReason;
use dancu_ui::Failure;

use super::bytes::Encoding;
use super::cell::{Cell, Row};
use super::csv::{Csv, broken};
use super::header::{self, FirstRows, Header, Layout};
use super::lines::Lines;
use super::sheet::Sheet;
use crate::m;
use crate::messages::message_of;

/// The low bits of a table-wide line number, which hold the line within its sheet. The higher bits hold the sheet's index.
const LINE_BITS: u32 = 32;

/// Combines a sheet's index and a line in that sheet into a table-wide line number.
pub fn line_of(sheet: u64, line: u64) -> u64 {
    (sheet << LINE_BITS) | line
}

/// Splits a table-wide line number into the sheet's index, from 0, and the line in that sheet.
pub fn place_of(line: u64) -> (usize, u64) {
    (usize::try_from(line >> LINE_BITS).unwrap_or(usize::MAX), line & ((1 << LINE_BITS) - 1))
}

/// An open table.
pub struct Table {
    rows: Rows,
    header: Header,
    /// The headers of the sheets that follow, the last one first.
    following: Vec<Header>,
    /// The workbook.
    path: PathBuf,
    /// The index of the current sheet.
    sheet: u64,
    /// The lines to leave out.
    without: Arc<HashSet<u64>>,
    /// Rows left out so far.
    pub left_out: u64,
    /// Whether no row below the header was read yet.
    first: bool,
    /// The number of cells in the first row with a person. Some programs omit empty cells after the last column header in every
    /// row. Any other row with a different number has a missing or extra delimiter, so its cells do not match the
    /// columns.
    usual: Option<usize>,
    /// Skipped rows without a person: repeated headers, column numbers, totals.
    pub passed_over: u64,
}

enum Rows {
    Text(Lines, Csv),
    Sheet(Sheet),
}

impl Rows {
    /// Skips all lines up to and including `last`.
    fn skip_through(&mut self, last: u64) -> Result<(), Failure> {
        while let Some((line, _)) = self.next()? {
            if line >= last {
                break;
            }
        }
        Ok(())
    }

    fn next(&mut self) -> Result<Option<Row>, Failure> {
        match self {
            Self::Sheet(sheet) => sheet.next(),
            Self::Text(lines, csv) => {
                let Some((line, record)) = csv.next(lines)? else { return Ok(None) };
                let cell = |bytes: &[u8]| match std::str::from_utf8(bytes) {
                    Ok(text) => Cell::Text(text.to_owned()),
                    Err(_) => Cell::Refused(ErrorReason::NameCharset, m::ENCODING_NOT_UTF8),
                };
                Ok(Some((line, record.map(|record| record.iter().map(cell).collect()))))
            }
        }
    }
}

fn sheet(path: &Path, header: &Header) -> Result<Rows, Failure> {
    let name = header.sheets().into_iter().next().unwrap_or_default();
    Ok(Rows::Sheet(Sheet::open(path, &name, header.titles.len())?))
}

/// The first rows of a text file, split by each candidate delimiter, or only by the one that the file declares (`sep=;`).
///
/// # Errors
/// When it cannot be read.
pub fn first_rows(path: &Path, encoding: Encoding, delimiters: &[u8]) -> Result<Vec<FirstRows>, Failure> {
    let first = Lines::open(path, encoding)?.next()?.map(|line| line.text).unwrap_or_default();
    let stated = first.trim_ascii().trim_ascii_start().strip_prefix(b"sep=").filter(|rest| rest.len() == 1);
    let of = |delimiter: u8| {
        let (mut lines, mut csv) = (Lines::open(path, encoding)?, Csv::new(delimiter));
        let (mut rows, mut cells, mut wrong) = (Vec::new(), 0, None);
        while rows.len() < header::ROWS && cells < header::CELLS {
            let Some((line, record)) = csv.next(&mut lines)? else { break };
            let cell = |cell: &[u8]| String::from_utf8_lossy(cell).into_owned();
            let row: Vec<String> = match record {
                Ok(record) => record.iter().map(cell).collect(),
                Err(why) => {
                    wrong.get_or_insert_with(|| m::PlaceLine { line, cause: message_of(&why) }.into());
                    Vec::new()
                }
            };
            cells += row.len();
            rows.push((line, row));
        }
        Ok(FirstRows { by: Layout::Delimiter(delimiter), rows, wrong })
    };
    stated.unwrap_or(delimiters).iter().copied().map(of).collect()
}

impl Table {
    /// Opens the table below this header.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn open(path: &Path, encoding: Option<Encoding>, header: &Header) -> Result<Self, Failure> {
        match (&header.by, encoding) {
            (Layout::Delimiter(delimiter), Some(encoding)) => {
                Self::of(Lines::open(path, encoding)?, Csv::new(*delimiter), header)
            }
            (Layout::Sheet(_), _) => {
                let table = Self::below(sheet(path, header)?, header)?;
                let following = header.more.iter().rev().cloned().collect();
                Ok(Self { following, path: path.to_owned(), ..table })
            }
            (Layout::Delimiter(_), None) => unreachable!("text has an encoding"),
        }
    }

    /// The same table without the rows at these lines.
    #[must_use]
    pub fn without(self, without: Arc<HashSet<u64>>) -> Self {
        Self { without, ..self }
    }

    /// Opens the table below this header in a text file.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn of(lines: Lines, csv: Csv, header: &Header) -> Result<Self, Failure> {
        Self::below(Rows::Text(lines, csv), header)
    }

    fn below(mut rows: Rows, header: &Header) -> Result<Self, Failure> {
        rows.skip_through(header.line)?;
        Ok(Self {
            rows,
            header: header.clone(),
            following: Vec::new(),
            path: PathBuf::new(),
            sheet: 0,
            without: Arc::default(),
            left_out: 0,
            first: true,
            usual: None,
            passed_over: 0,
        })
    }

    /// Advances to the next sheet. Returns false if there is none.
    fn next_sheet(&mut self) -> Result<bool, Failure> {
        let Some(header) = self.following.pop() else { return Ok(false) };
        self.rows = sheet(&self.path, &header)?;
        self.rows.skip_through(header.line)?;
        (self.header, self.first) = (header, true);
        self.sheet += 1;
        Ok(true)
    }

    /// The bytes of a text file that were read so far; for a workbook, the last line read in the current sheet.
    pub fn position(&self) -> u64 {
        match &self.rows {
            Rows::Text(lines, _) => lines.position(),
            Rows::Sheet(sheet) => sheet.position(),
        }
    }

    /// The next row, with as many cells as the header; `None` at the end. Empty rows are skipped.
    ///
    /// # Errors
    /// When the input cannot be read.
    pub fn next(&mut self) -> Result<Option<Row>, Failure> {
        loop {
            let Some((line, row)) = self.rows.next()? else {
                if self.next_sheet()? {
                    continue;
                }
                return Ok(None);
            };
            let line = line_of(self.sheet, line);
            let mut cells: Vec<Cell> = match row {
                Ok(cells) => cells.into_iter().map(Cell::narrowed).collect(),
                Err(why) => return Ok(Some((line, Err(why)))),
            };
            let first = std::mem::take(&mut self.first);
            if cells.iter().all(Cell::is_empty) {
                self.first = first;
                continue;
            }
            if self.has_no_person(&cells, first) {
                self.passed_over += 1;
                continue;
            }
            if self.without.contains(&line) {
                self.left_out += 1;
                continue;
            }
            let columns = self.header.titles.len();
            let found = cells.len();
            let usual = *self.usual.get_or_insert(found);
            let whole = match &self.rows {
                // Cells of a workbook have positions, and empty ones at the end are omitted.
                Rows::Sheet(_) => found <= columns,
                Rows::Text(..) if found < columns => {
                    found == usual && self.header.titles[found..].iter().all(|title| title.trim().is_empty())
                }
                Rows::Text(..) => found == columns,
            };
            if !whole {
                let what = m::RowCellCount { found, expected: columns };
                return Ok(Some((line, Err(broken(what)))));
            }
            cells.resize(columns, Cell::Text(String::new()));
            return Ok(Some((line, Ok(cells))));
        }
    }

    fn has_no_person(&self, cells: &[Cell], first: bool) -> bool {
        let texts: Vec<&str> = cells.iter().map(|cell| cell.text().trim()).collect();
        let repeats = |row: &Vec<String>| same(row, &texts);
        repeats(&self.header.titles)
            || self.header.above.iter().any(repeats)
            || (first && header::is_numbering(&texts))
            || (cells.iter().all(|cell| matches!(cell, Cell::Text(_))) && header::is_ruled(&texts))
            || header::is_total(&texts)
    }
}

/// Whether a row equals another one, ignoring trailing empty cells.
fn same(row: &[String], texts: &[&str]) -> bool {
    let longest = row.len().max(texts.len());
    (0..longest)
        .all(|at| row.get(at).map_or("", |text| text.trim()) == texts.get(at).copied().unwrap_or_default())
}
