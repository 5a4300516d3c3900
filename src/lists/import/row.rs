//! Converts one input row to a person, and describes why a row was rejected. All commands that read lists of people use this
//! module. It can run on any thread.

use std::borrow::Cow;

use dancu_domain::identifier::PersonalId;
use dancu_domain::{credential, date};
use dancu_proto::error::{reason_name, reject, text_of};
use dancu_proto::registry::{ErrorReason, PartialDate, Person, Rejection};
use dancu_ui::json::{self, Texts as _};
use dancu_ui::language::Message;
use dancu_ui::time;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::columns::{Absent, Mapping, Trace, written_in};
use super::layout::{FileFormat, Layout, column_letter};
use super::legacy::{Legacy, has_lost_letters};
use super::plan::Planned;
use super::reading::cell::Cell;
use super::reading::csv::broken;
use super::reading::lines::Numbered;
use super::reading::marks::Mark;
use super::reading::table::{line_of, place_of};
use super::values::text::{self, is_placeholder};
use crate::m;
use crate::messages::message_of;

/// Maximum size of a row, in bytes, whose cells are kept for error reports. Rows are held until the registry has responded, and
/// five thousand may be in flight.
const MAX_KEPT_ROW_BYTES: usize = 4 << 10;

/// A rejected row.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Reject {
    /// Its first line, from 1.
    pub line: u64,
    /// The invalid field or column, with its name in the input; empty if there is no single one.
    pub field: String,
    /// The name of the reason in the API.
    pub reason: String,
    /// The expected value and the remedy, in English.
    pub detail: String,
    /// The message from which `detail` was rendered; `None` in a reject that was read from JSON.
    #[serde(skip)]
    pub localizable: Option<Message>,
    /// The format of the invalid value without its content: a 9 for each digit, and one letter for a run of letters.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub written: String,
    /// The line of an earlier person who cannot be distinguished from this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier_line: Option<u64>,
    /// The sheet of the line, if the table has several.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub sheet: String,
    /// The sheet of the earlier line, if it is another one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub earlier_sheet: String,
    /// The file of the row, if there are several.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// The file of the earlier line, if there are several.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub earlier_file: String,
}

impl Reject {
    /// A rejected row, by its line and the reason.
    pub fn new(line: u64, why: Rejection) -> Self {
        let reason = reason_name(why.reason()).to_owned();
        let localizable = Some(message_of(&why));
        Self { line, field: why.field, reason, detail: why.detail, localizable, ..Self::default() }
    }

    /// The detail as a message, to be shown in the reader's language.
    pub fn message(&self) -> Message {
        self.localizable.clone().unwrap_or_else(|| Message::verbatim(&self.detail))
    }
}

/// The position of a person in the input.
pub struct Origin {
    /// The first line of the row, from 1.
    pub line: u64,
    /// The list items that the row omitted.
    absent: Absent,
    /// The row's cells, used to describe the format of a rejected value; empty for a long row.
    row: Vec<Cell>,
}

impl Origin {
    /// A row of which only the line is known.
    pub fn of_line(line: u64) -> Self {
        Self { line, absent: Absent::new(), row: Vec::new() }
    }

    /// Drops the cells of a long row.
    pub fn shorten(&mut self) {
        if self.row.iter().map(|cell| cell.text().len()).sum::<usize>() > MAX_KEPT_ROW_BYTES {
            self.row = Vec::new();
        }
    }
}

/// A row of the input.
#[derive(Clone)]
pub struct Row {
    line: u64,
    content: Result<Content, Rejection>,
}

#[derive(Clone)]
enum Content {
    Object(Vec<u8>),
    Cells(Vec<Cell>),
}

impl Row {
    /// A JSON object, or the rejection of its line.
    pub fn of_object((line, object): Numbered<Vec<u8>>) -> Self {
        Self { line, content: object.map(Content::Object) }
    }

    /// A row of a table.
    pub fn of_cells((line, row): Numbered<Vec<Cell>>) -> Self {
        Self { line, content: row.map(Content::Cells) }
    }

    /// The row's cells as strings; empty for JSON.
    pub fn texts(&self) -> Vec<String> {
        match &self.content {
            Ok(Content::Cells(cells)) => cells.iter().map(Cell::shown).collect(),
            _ => Vec::new(),
        }
    }

    /// The row's JSON object; null if the row is not JSON.
    pub fn object(&self) -> Value {
        match &self.content {
            Ok(Content::Object(object)) => serde_json::from_slice(object).unwrap_or_default(),
            _ => Value::Null,
        }
    }

    /// Its first line, from 1.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// The number of lines that the row takes in a text file.
    pub fn line_count(&self) -> u64 {
        let cells = self.cells().ok().flatten().unwrap_or_default();
        1 + cells.iter().map(|cell| cell.text().matches('\n').count() as u64).sum::<u64>()
    }

    /// Its cells; `None` for JSON. The error is that of a malformed line.
    pub(super) fn cells(&self) -> Result<Option<&[Cell]>, &Rejection> {
        self.content.as_ref().map(|content| match content {
            Content::Cells(cells) => Some(&cells[..]),
            Content::Object(_) => None,
        })
    }

    /// Its approximate size in memory, in bytes.
    pub fn bytes(&self) -> usize {
        match &self.content {
            Ok(Content::Object(object)) => object.len(),
            Ok(Content::Cells(cells)) => {
                cells.iter().map(|cell| size_of::<Cell>() + cell.text().len()).sum::<usize>()
            }
            Err(_) => 0,
        }
    }
}

/// A person parsed from a row.
pub struct Read {
    /// The position of the row.
    pub origin: Origin,
    /// The person, unchecked.
    pub person: Person,
    /// Whether text was normalized to NFC.
    pub normalised: bool,
    /// The values that were not imported as written, each with its column.
    pub remarks: Vec<Rejection>,
}

/// Converts the rows of an input.
pub struct Reader {
    layout: Layout,
    /// The sheets that are read; none for JSON.
    sheets: Vec<Planned>,
    /// Today, in Viet Nam.
    pub(super) today: PartialDate,
}

impl Reader {
    /// A reader for these sheets of a table, or for JSON.
    pub(super) fn new(layout: Layout, sheets: Vec<Planned>) -> Self {
        Self { layout, sheets, today: time::today() }
    }

    /// How the input is read.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// The sheet of the row at a table-wide line; `None` for JSON.
    pub(super) fn sheet(&self, line: u64) -> Option<&Planned> {
        self.sheets.get(place_of(line).0)
    }

    /// The sheet of a row, empty if only one is read, and its line there.
    pub fn place(&self, line: u64) -> (String, u64) {
        let sheet = self.sheet(line).filter(|_| self.sheets.len() > 1);
        (sheet.map(|sheet| sheet.header.by.sheet().to_owned()).unwrap_or_default(), place_of(line).1)
    }

    /// The index of a row's sheet in the layout, and its line there.
    pub fn locate(&self, line: u64) -> (usize, u64) {
        (self.sheet(line).map_or(0, |sheet| sheet.index), place_of(line).1)
    }

    /// The mapping of a table's first sheet.
    pub fn mapping(&self) -> Option<&Mapping> {
        self.mappings().next()
    }

    /// The mapping of each sheet that is read.
    pub(super) fn mappings(&self) -> impl Iterator<Item = &Mapping> {
        self.sheets.iter().map(|sheet| &sheet.mapping)
    }

    /// The mark of a row that is hidden or struck out.
    pub(super) fn mark(&self, line: u64) -> Option<Mark> {
        self.sheet(line)?.marks.get(&place_of(line).1).copied()
    }

    /// Whether a row can have a remark.
    pub(super) fn may_remark(&self) -> bool {
        self.sheets.iter().any(|sheet| !sheet.marks.is_empty() || sheet.mapping.may_remark())
    }

    /// The remarks of an import on sheets, on columns and on rows of the form.
    pub(super) fn general_remarks(&self) -> Vec<Reject> {
        let remark =
            |column: &str, what: Message| Reject::new(0, reject(ErrorReason::FieldInvalid, column, what));
        let mut remarks = Vec::new();
        for sheet in &self.layout.sheets {
            let mut add = |remark: Reject| remarks.push(Reject { sheet: sheet.name.clone(), ..remark });
            if let Some(why) = sheet.skipped.filter(|why| why.may_hold_people()) {
                add(remark("", m::RemarkUnreadSheet { cause: why.text() }.into()));
            }
            for line in &sheet.missed_lines {
                add(Reject { line: *line, ..remark("", m::REMARK_MISSED_LINE.into()) });
            }
            for column in sheet.columns.iter().filter(|column| column.filled > 0) {
                if column.hidden && !column.field.is_empty() {
                    add(remark(&column.column, m::REMARK_HIDDEN_COLUMN.into()));
                } else if column.why == Some(m::LAYOUT_COLUMN_UNTITLED) {
                    add(remark(
                        "",
                        m::RemarkUntitledColumn { column: column_letter(column.position) }.into(),
                    ));
                }
            }
        }
        for (place, sheet) in (0..).zip(&self.sheets) {
            let why = reject(ErrorReason::FieldInvalid, "", m::REMARK_NAME_IN_FORM);
            let lines = sheet.survey.named_lines.iter().map(|line| Origin::of_line(line_of(place, *line)));
            remarks.extend(lines.map(|origin| self.reject(&origin, why.clone())));
        }
        remarks
    }

    /// The error for a row of a text file that has more or fewer cells than the header.
    pub(super) fn raggedness(&self, sheet: &Planned, cells: &[Cell]) -> Option<Message> {
        let (found, expected) = (cells.len(), sheet.header.titles.len());
        (self.layout.format != FileFormat::Workbook && found != expected)
            .then(|| m::RowCellCount { found, expected }.into())
    }

    /// The person of a row.
    ///
    /// # Errors
    /// Why the row is not a valid person.
    pub fn person(&self, row: Row) -> Result<Read, Box<Reject>> {
        let Row { line, content } = row;
        let (mut trace, mut is_plain) = (Trace::default(), false);
        let (person, row) = match (content, self.sheet(line)) {
            (Ok(Content::Cells(row)), Some(sheet)) => match self.raggedness(sheet, &row) {
                Some(why) => (Err(broken(why)), Vec::new()),
                None => {
                    let read = sheet.mapping.person(&row, &mut trace).map_err(|fault| fault.rejection);
                    (
                        read.and_then(|(person, absent)| Ok((with_gender(person, &sheet.mapping)?, absent))),
                        row,
                    )
                }
            },
            (Ok(Content::Object(object)), _) => {
                let person = json::read(&object).and_then(|person| in_unicode(person, &mut is_plain));
                (person.map(|person| (person, Absent::new())), Vec::new())
            }
            (Ok(Content::Cells(_)), None) => unreachable!("a table has a mapping"),
            (Err(rejection), _) => (Err(rejection), Vec::new()),
        };
        match person {
            Ok((mut person, absent)) => {
                let normalised = !is_plain && json::normalise(&mut person);
                let origin = Origin { line, absent, row };
                match plausible(&person, &self.today) {
                    Ok(()) => {
                        let remarks = trace.remarks.into_iter().map(|remark| remark.rejection).collect();
                        Ok(Read { origin, person, normalised, remarks })
                    }
                    Err(rejection) => Err(self.reject(&origin, rejection).into()),
                }
            }
            Err(rejection) => Err(self.described(Reject::new(line, rejection), &row).into()),
        }
    }

    /// Describes a row whose person was rejected, using the input's column names.
    pub fn reject(&self, origin: &Origin, rejection: Rejection) -> Reject {
        let field = rejection.field.strip_prefix("person.").unwrap_or(&rejection.field);
        let field = match self.sheet(origin.line) {
            Some(sheet) => sheet.mapping.column(field, &origin.absent),
            None => field.to_owned(),
        };
        self.described(Reject::new(origin.line, Rejection { field, ..rejection }), &origin.row)
    }

    /// Like [`Reader::reject`], for a row that cannot be distinguished from the row at an earlier line.
    pub fn reject_after(&self, origin: &Origin, rejection: Rejection, earlier: Option<u64>) -> Reject {
        let reject = self.reject(origin, rejection);
        let Some((sheet, line)) = earlier.map(|line| self.place(line)) else { return reject };
        let earlier_sheet = if sheet == reject.sheet { String::new() } else { sheet };
        Reject { earlier_line: Some(line), earlier_sheet, ..reject }
    }

    /// Adds the sheet, and the format of the value, which helps to find the error.
    fn described(&self, reject: Reject, row: &[Cell]) -> Reject {
        let written = self.sheet(reject.line).and_then(|sheet| sheet.mapping.form(&reject.field, row));
        let (sheet, line) = self.place(reject.line);
        Reject { line, sheet, written: written.unwrap_or_default(), ..reject }
    }
}

/// Takes the gender from the personal id, which encodes it, if the table has no column for it.
fn with_gender(mut person: Person, mapping: &Mapping) -> Result<Person, Rejection> {
    if person.gender == 0 && mapping.entries().all(|entry| entry.target != "gender") {
        match PersonalId::parse(&person.personal_id) {
            Ok(id) => person.set_gender(id.gender()),
            Err(_) => return Err(reject(ErrorReason::FieldInvalid, "gender", m::ROW_NO_GENDER)),
        }
    }
    Ok(person)
}

/// Replaces unusual spaces, as in tables. Rejects text in a legacy encoding and text with lost letters, which the rules
/// of a record do not detect. Sets `is_plain` if all characters are ordinary.
fn in_unicode(mut person: Person, is_plain: &mut bool) -> Result<Person, Rejection> {
    let wrong = |text: &str| match Legacy::of(text) {
        Some(legacy) => Some(written_in(legacy)),
        None => has_lost_letters(text).then(|| m::ENCODING_LOST_LETTERS.into()),
    };
    let mut found = None;
    *is_plain = true;
    person.texts(&mut |text| {
        if text.chars().all(is_ordinary) {
            found =
                found.take().or_else(|| Legacy::of(text).map(|legacy| (text.clone(), written_in(legacy))));
            return;
        }
        *is_plain = false;
        for plain in [text::narrow, text::free] {
            if let Cow::Owned(plain) = plain(text) {
                *text = plain;
            }
        }
        found = found.take().or_else(|| wrong(text).map(|why| (text.clone(), why)));
    });
    let Some((text, why)) = found else { return Ok(person) };
    let field = path_of(&serde_json::json!(person), &text).unwrap_or_default();
    Err(reject(ErrorReason::NameCharset, field, why))
}

/// Whether a character needs no cleaning or normalization, and cannot stand for a lost letter. Nearly all text has only such characters.
fn is_ordinary(c: char) -> bool {
    c != '?' && matches!(c, ' '..='~' | '\u{C0}'..='\u{24F}' | '\u{1E00}'..='\u{1EFF}')
}

/// The path at which a string occurs in a JSON value.
fn path_of(value: &Value, text: &str) -> Option<String> {
    match value {
        Value::String(found) => (found == text).then(String::new),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .find_map(|(at, item)| path_of(item, text).map(|rest| within(&format!("[{at}]"), &rest))),
        Value::Object(fields) => {
            fields.iter().find_map(|(name, value)| path_of(value, text).map(|rest| within(name, &rest)))
        }
        _ => None,
    }
}

/// Joins a path and its rest.
fn within(outer: &str, rest: &str) -> String {
    let dot = if rest.is_empty() || rest.starts_with('[') { "" } else { "." };
    format!("{outer}{dot}{rest}")
}

/// Checks for errors that are common in files from other systems although each value is valid by itself: placeholder numbers, and
/// documents that were issued before birth or after `today`.
///
/// # Errors
/// The field at fault.
pub(super) fn plausible(person: &Person, today: &PartialDate) -> Result<(), Rejection> {
    let placeholder =
        |field: String| Err(reject(ErrorReason::FieldInvalid, field, m::ROW_PLACEHOLDER_NUMBER));
    if !person.residence_file_no.is_empty() && is_placeholder(&person.residence_file_no) {
        return placeholder("residence_file_no".to_owned());
    }
    for (place, paper) in person.credentials.iter().enumerate() {
        if !paper.number.is_empty() && is_placeholder(&paper.number) {
            return placeholder(format!("credentials[{place}].number"));
        }
        let is_later = paper.issued_on.is_some_and(|issued| date::surely_before(today, &issued));
        let issued = credential::issued_after(paper, person.birth_date.as_ref()).map_err(text_of);
        if let Err(detail) = if is_later { Err(m::ROW_ISSUED_IN_FUTURE.into()) } else { issued } {
            let field = format!("credentials[{place}].issued_on");
            return Err(reject(ErrorReason::DateInvalid, field, detail));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::Credential;

    use super::*;

    fn checked(file: &str, number: &str, issued: [u32; 3]) -> Result<(), String> {
        let day = |[year, month, day]: [u32; 3]| PartialDate { year, month, day };
        let paper =
            Credential { number: number.into(), issued_on: Some(day(issued)), ..Credential::default() };
        let (birth_date, credentials) = (Some(day([1990, 5, 17])), vec![paper]);
        let person = Person { residence_file_no: file.into(), birth_date, credentials, ..Person::default() };
        plausible(&person, &day([2026, 1, 31])).map_err(|why| why.field)
    }

    #[test]
    fn ordinary_characters_need_no_cleaning() {
        for c in ('\0'..=char::MAX).filter(|c| is_ordinary(*c)) {
            let word = format!("a{c}a");
            assert!(text::narrow(&word) == word && text::free(&word) == word, "{c:?}");
            assert!(!has_lost_letters(&word), "{c:?}");
        }
    }

    #[test]
    fn placeholders_and_impossible_issue_dates_are_rejected() {
        for (file, number, issued, field) in [
            ("", "C1", [1990, 5, 17], None),
            ("HS010", "C1", [1990, 0, 0], None),
            ("000000", "C1", [2020, 1, 1], Some("residence_file_no")),
            ("KHONG", "C1", [2020, 1, 1], Some("residence_file_no")),
            ("", "0", [2020, 1, 1], Some("credentials[0].number")),
            ("", "C1", [1983, 5, 10], Some("credentials[0].issued_on")),
            ("", "C1", [1990, 5, 16], Some("credentials[0].issued_on")),
            ("", "C1", [2026, 2, 1], Some("credentials[0].issued_on")),
            ("", "C1", [2031, 0, 0], Some("credentials[0].issued_on")),
        ] {
            let expected = field.map_or(Ok(()), |field| Err(field.to_owned()));
            assert_eq!(checked(file, number, issued), expected, "{file} {number} {issued:?}");
        }
    }
}
