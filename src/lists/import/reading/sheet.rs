//! Reads the rows of a sheet in a workbook.
//!
//! The cell reader borrows the open workbook, so one struct cannot own both the reader and the workbook. Instead, both live on a
//! separate thread, which sends the rows to the caller through a short queue.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use calamine::{DataRef, Dimensions, Font, Reader as _, SheetType, SheetVisible, Style, Xlsx, XlsxError};
use dancu_proto::registry::{ErrorReason, PartialDate as Date};
use dancu_ui::Failure;
use dancu_ui::language::{Message, Text, localize};

use super::super::values::dates;
use super::cell::{Cell, Row};
use super::csv::broken;
use super::header::{self, FirstRows, Layout};
use super::marks::{self, Marks};
use crate::m;
use crate::messages::invalid_file;

type Book = Xlsx<BufReader<File>>;

/// Capacity of the queue, in rows.
const QUEUE: usize = 32;

/// Day numbers that are probably years typed into a date cell: a spreadsheet turns 1950 into 3 May 1905.
const YEARS: std::ops::RangeInclusive<f64> = 1850.0..=2150.0;

/// The rows of one sheet.
pub struct Sheet {
    rows: Receiver<Result<Row, Text>>,
    read: u64,
}

fn open(path: &Path) -> Result<Book, Message> {
    super::archive::check(path)?;
    let file = File::open(path).map_err(|e| Message::verbatim(e.to_string()))?;
    Book::new(BufReader::new(file)).map_err(|error| match error {
        XlsxError::Password => m::WORKBOOK_ENCRYPTED.into(),
        _ => m::WORKBOOK_UNREADABLE.into(),
    })
}

/// The first rows of each visible sheet.
///
/// # Errors
/// Why the workbook cannot be read, with the remedy.
pub fn first_rows(path: &Path) -> Result<Vec<FirstRows>, Message> {
    let mut book = open(path)?;
    let shown = |sheet: &&calamine::Sheet| {
        sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible
    };
    let names: Vec<String> =
        book.sheets_metadata().iter().filter(shown).map(|sheet| sheet.name.clone()).collect();
    let mut first_rows = Vec::new();
    for name in names {
        let (mut rows, mut cells) = (Vec::new(), 0);
        let read = each_row(&mut book, &name, header::COLUMNS, |(line, row)| {
            let row: Vec<String> =
                row.unwrap_or_default().iter().map(|cell| cell.text().to_owned()).collect();
            cells += row.len();
            rows.push((line, row));
            rows.len() < header::ROWS && cells < header::CELLS
        });
        read.map_err(|_| m::WORKBOOK_UNREADABLE)?;
        first_rows.push(FirstRows { by: Layout::Sheet(name), rows, wrong: None });
    }
    if first_rows.is_empty() { Err(m::WORKBOOK_UNREADABLE.into()) } else { Ok(first_rows) }
}

/// The hidden and struck-out rows of a sheet. A row counts as struck out if its cell in one of `columns` is.
///
/// # Errors
/// Why the workbook cannot be read, with the remedy.
pub fn marks(path: &Path, name: &str, columns: &[usize]) -> Result<Marks, Message> {
    let mut book = open(path)?;
    let place = book.sheets_metadata().iter().position(|sheet| sheet.name == name).unwrap_or(usize::MAX);
    let cells = book.worksheet_cells_reader(name).map_err(|_| m::WORKBOOK_UNREADABLE)?;
    let styles = cells.styles().iter().enumerate();
    let is_struck = |style: &Style| style.font.as_ref().is_some_and(Font::has_strikethrough);
    let struck = styles.filter(|(_, style)| is_struck(style)).map(|(number, _)| number).collect();
    marks::read(path, place, &struck, columns).map_err(|_| m::WORKBOOK_UNREADABLE.into())
}

impl Sheet {
    /// Opens a sheet whose table has this many columns.
    ///
    /// # Errors
    /// When the workbook cannot be read.
    pub fn open(path: &Path, name: &str, columns: usize) -> Result<Self, Failure> {
        let refuse = |cause: Message| invalid_file(path.display(), cause);
        let mut book = open(path).map_err(refuse)?;
        let (sender, rows) = sync_channel(QUEUE);
        let name = name.to_owned();
        let send = move || send(&mut book, &name, columns, &sender);
        thread::Builder::new()
            .name("workbook".to_owned())
            .spawn(send)
            .map_err(|e| refuse(Message::verbatim(e.to_string())))?;
        Ok(Self { rows, read: 0 })
    }

    /// Rows read so far.
    pub fn position(&self) -> u64 {
        self.read
    }

    /// The next row; `None` at the end.
    ///
    /// # Errors
    /// If the workbook is damaged.
    pub fn next(&mut self) -> Result<Option<Row>, Failure> {
        match self.rows.recv() {
            Ok(Ok(row)) => {
                self.read = row.0;
                Ok(Some(row))
            }
            Ok(Err(why)) => Err(Failure::Input(localize(why))),
            Err(_) => Ok(None),
        }
    }
}

fn send(book: &mut Book, name: &str, columns: usize, rows: &SyncSender<Result<Row, Text>>) {
    let read = each_row(book, name, columns, |row| rows.send(Ok(row)).is_ok());
    if read.is_err() {
        // The receiver may have been dropped.
        let _ = rows.send(Err(m::WORKBOOK_SHEET_DAMAGED));
    }
}

/// Calls the visitor for each row until it stops.
fn each_row(
    book: &mut Book,
    name: &str,
    columns: usize,
    mut visit: impl FnMut(Row) -> bool,
) -> Result<(), XlsxError> {
    // Cells merged over several rows have one value for all, which the file stores in the first row.
    let merged = book.merge_cells_by_sheet_name(name)?;
    let mut merged: Vec<Dimensions> = merged
        .into_iter()
        .filter(|range| range.start.0 < range.end.0 && (range.start.1 as usize) < columns)
        .collect();
    merged.sort_by_key(|range| std::cmp::Reverse(range.start));
    let mut merged = Merged { later: merged, here: Vec::new() };
    let mut cells = book.worksheet_cells_reader(name)?;
    let (mut at, mut row, mut wide) = (0, Vec::new(), false);
    loop {
        let cell = cells.next_cell_with_formula_metadata()?;
        let next = cell.as_ref().map(|cell| cell.pos);
        if next.is_none_or(|(line, _)| line != at) {
            merged.fill(at, &mut row);
            let whole = if wide { Err(broken(m::ROW_EXTRA_CELL)) } else { Ok(std::mem::take(&mut row)) };
            row.clear();
            if !visit((u64::from(at) + 1, whole)) {
                return Ok(());
            }
            wide = false;
        }
        let (Some(cell), Some((line, column))) = (cell, next) else { return Ok(()) };
        at = line;
        let (column, value) = (column as usize, value(&cell.value, cell.formula.is_some()));
        if column >= columns {
            wide |= value != Cell::Text(String::new());
            continue;
        }
        if row.len() <= column {
            row.resize(column + 1, Cell::Text(String::new()));
        }
        row[column] = value;
    }
}

/// Cells that are merged over several rows.
struct Merged {
    /// Merged ranges that begin below, the last ones first.
    later: Vec<Dimensions>,
    /// Merged ranges of the last row, with their values.
    here: Vec<(Dimensions, Cell)>,
}

impl Merged {
    /// Fills a row from merged cells that began above it, and stores those that begin in it.
    fn fill(&mut self, at: u32, row: &mut Vec<Cell>) {
        self.here.retain(|(range, _)| range.end.0 >= at);
        for (range, value) in &self.here {
            let column = range.start.1 as usize;
            if !row.is_empty() {
                row.resize(row.len().max(column + 1), Cell::Text(String::new()));
                row[column] = value.clone();
            }
        }
        while let Some(range) = self.later.pop_if(|range| range.start.0 <= at) {
            // In a valid workbook merged cells never overlap, so each column is in at most one range.
            self.here.retain(|(above, _)| above.start.1 != range.start.1);
            let value = row.get(range.start.1 as usize).cloned();
            self.here.push((range, value.unwrap_or(Cell::Text(String::new()))));
        }
    }
}

fn value(value: &DataRef<'_>, formula: bool) -> Cell {
    match value {
        DataRef::Empty if formula => {
            Cell::Refused(ErrorReason::FieldInvalid, m::VALUE_FORMULA_WITHOUT_RESULT)
        }
        DataRef::Empty => Cell::Text(String::new()),
        DataRef::String(text) => Cell::Text(text.clone()),
        DataRef::SharedString(text) => Cell::Text((*text).to_owned()),
        DataRef::Int(number) => Cell::Text(number.to_string()),
        // Whole numbers up to 2^53 are exact, and are printed without a fraction.
        DataRef::Float(number) => Cell::Text(number.to_string()),
        DataRef::Bool(flag) => Cell::Text(flag.to_string()),
        DataRef::DateTime(instant) if instant.is_datetime() && instant.as_f64() >= 1.0 => {
            if YEARS.contains(&instant.as_f64()) {
                return Cell::Refused(ErrorReason::DateInvalid, m::DATE_YEAR_STORED_AS_DAY);
            }
            let (year, month, day, hour, minute, second, milli) = instant.to_ymd_hms_milli();
            let seconds = (i32::from(hour) * 60 + i32::from(minute)) * 60 + i32::from(second);
            if dates::is_foreign_midnight(seconds + i32::from(milli >= 500)) {
                return Cell::Refused(ErrorReason::DateInvalid, m::DATE_FOREIGN_MIDNIGHT);
            }
            Cell::Day(Date { year: year.into(), month: month.into(), day: day.into() })
        }
        DataRef::DateTime(instant) => Cell::Text(instant.as_f64().to_string()),
        DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => Cell::Text(text.clone()),
        DataRef::Error(error) => Cell::Text(error.to_string()),
    }
}
