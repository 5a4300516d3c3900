//! A *mapping* is a TOML file that assigns the columns of a table to the fields of a person, and specifies their formats.
//!
//! `Mapping::load` reads the file, and `bind` matches it to the table's header. The method `person` then converts each row to a
//! person. If a field of that person is rejected, the method `column` finds the column that the field came from, so that the
//! error message can point to it.
//!
//! `mapping.toml` in the parent directory is both documentation and example; `dancu import --help` prints it. A mapping is
//! rejected before any row is sent if it lists an unknown column or field, or if it omits a column of the table.
//!
//! * `bind.rs` locates the columns by their headers (`titles` in the code).
//! * `column.rs` converts the cells of a column, and stores the values in a person.
//! * `parts.rs` derives values that depend on several fields.
//! * `titles.rs` and `usual.rs` infer a mapping from well-known column headers.

mod bind;
mod column;
mod parts;
pub mod titles;
mod usual;
use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use unicode_normalization::UnicodeNormalization;

use self::column::Column;
pub use self::column::FieldPath;
use dancu_proto::registry::{Person, Rejection};
use dancu_ui::failure::read_text;
use dancu_ui::language::{Message, localize};
use dancu_ui::{Failure, json};

use self::column::covers;
use super::legacy::Legacy;
use super::reading::cell::Cell;
use super::reading::marks::Mark;
use super::values::text::form;
use super::values::words::examples;
use crate::m;
use crate::messages::{message_of, with_message};

/// A mapping; usable once it is bound to the header of a table.
pub struct Mapping {
    /// The mapping's file name, for messages.
    file: String,
    /// The mapping's source text, which is hashed into the name of an import.
    pub text: String,
    /// The delimiter, if the mapping specifies one.
    pub delimiter: Option<u8>,
    /// The sheets of a workbook, if the mapping specifies any.
    pub sheets: Vec<String>,
    /// Rows with these marks (hidden, struck out) are skipped.
    pub left_out: Vec<Mark>,
    exchanged_days: Option<bool>,
    legacy: Option<Legacy>,
    lost_zeros: bool,
    ignored: Vec<String>,
    columns: Vec<Column>,
    constants: Vec<(FieldPath, Value)>,
}

/// The list items, as (field, index), that had no value in a row and were removed, shifting later items up.
pub type Absent = Vec<(String, usize)>;

impl Mapping {
    /// Reads a mapping.
    ///
    /// # Errors
    /// If the file cannot be read, is not TOML, or is invalid.
    pub fn load(path: &Path) -> Result<Self, Failure> {
        Self::parse(path.display().to_string(), read_text(path)?)
    }

    /// Reads a mapping from its text; `file` is its name in errors.
    ///
    /// # Errors
    /// If it is not TOML, or is invalid.
    pub fn parse(file: String, text: String) -> Result<Self, Failure> {
        let refuse =
            |problem: Message| Failure::Input(localize(m::MappingInvalid { file: &file, cause: problem }));
        // Some editors write a byte order mark before the text.
        let toml = text.trim_start_matches('\u{FEFF}');
        let parsed: File = toml::from_str(toml).map_err(|e| {
            let before = e.span().map_or(0, |span| toml[..span.start].matches('\n').count());
            refuse(m::PlaceLine { line: before + 1, cause: toml_problem(&e) }.into())
        })?;
        let delimiter = parsed.delimiter.map(delimiter).transpose().map_err(refuse)?;
        let legacy = parsed.encoding.as_deref().map(encoding).transpose().map_err(refuse)?.flatten();
        let mut columns: Vec<Column> = Vec::new();
        for (name, entry) in parsed.columns {
            let entries = entry.fields();
            // Such a column stands for one of several alternatives, so another column may set the same fields.
            let is_one_of = entries.iter().any(|entry| entry.filled.is_some());
            for entry in entries {
                let column = Column::new(title(&name), entry, parsed.dates.as_ref(), parsed.lost_zeros);
                let mut column = column.map_err(|problem| {
                    refuse(m::PlaceColumn { column: format!("{name:?}"), cause: problem }.into())
                })?;
                column.marks |= is_one_of;
                if let Some((other, place)) = columns.iter().find_map(|other| other.contradicts(&column)) {
                    return Err(refuse(
                        m::MappingDuplicateField {
                            first: format!("{other:?}"),
                            second: format!("{name:?}"),
                            field: place,
                        }
                        .into(),
                    ));
                }
                columns.push(column);
            }
        }
        only_own_words(&mut columns);
        let constants = constants(parsed.constants, &columns).map_err(refuse)?;
        let ignored = parsed.ignored.iter().map(|name| title(name)).collect();
        let (lost_zeros, exchanged_days) = (parsed.lost_zeros, parsed.exchanged_days);
        let sheets = parsed.sheet.into_iter().chain(parsed.sheets).collect();
        let marks = [(Mark::Hidden, parsed.hidden_rows), (Mark::StruckOut, parsed.struck_out_rows)];
        let left_out = marks.into_iter().filter(|(_, imported)| !imported).map(|(mark, _)| mark).collect();
        Ok(Self {
            file,
            text,
            delimiter,
            sheets,
            left_out,
            exchanged_days,
            legacy,
            lost_zeros,
            ignored,
            columns,
            constants,
        })
    }

    /// Whether the mapping lists no columns, so that they must be inferred from their headers.
    pub fn has_no_columns(&self) -> bool {
        self.columns.is_empty()
    }

    /// Fills in everything that this mapping omits from a mapping that was generated for the table.
    ///
    /// # Errors
    /// If the merged mapping is invalid.
    pub fn complete(&mut self, generated: &str) -> Result<(), Failure> {
        let table = |text: &str| toml::from_str::<toml::Table>(text.trim_start_matches('\u{FEFF}'));
        let both = table(generated).and_then(|mut all| {
            for (name, own) in table(&self.text)? {
                match (all.get_mut(&name), own) {
                    (Some(toml::Value::Table(fields)), toml::Value::Table(own)) => fields.extend(own),
                    (_, own) => drop(all.insert(name, own)),
                }
            }
            Ok(all)
        });
        let both = both.ok().and_then(|all| toml::to_string(&all).ok()).unwrap_or_default();
        *self = Self::parse(self.file.clone(), both)?;
        Ok(())
    }

    /// Whether any column can produce a remark, which reports a value that is not imported as written. Addresses and household
    /// roles can.
    pub fn may_remark(&self) -> bool {
        let places = || self.columns.iter().flat_map(|column| &column.places).map(FieldPath::text);
        places().any(|place| {
            place == "household_role" || place.ends_with(".detail") || place.ends_with(".unit_code")
        })
    }

    /// The positions of the columns with a person's name or personal id.
    pub fn naming(&self) -> Vec<usize> {
        let names = |column: &&Column| {
            column
                .places
                .iter()
                .any(|place| place.text() == "personal_id" || place.text().starts_with("birth_name"))
        };
        self.columns.iter().filter(names).map(|column| column.position).collect()
    }

    /// Converts a row to a person. Values that are not imported as written are reported in `remarks`, with their column.
    ///
    /// # Errors
    /// A rejection whose `field` is the name of the invalid column.
    pub fn person(&self, row: &[Cell], remarks: &mut Vec<Rejection>) -> Result<(Person, Absent), Rejection> {
        let mut tree = Value::Object(serde_json::Map::new());
        for column in &self.columns {
            let named = |rejection| Rejection { field: column.name.clone(), ..rejection };
            let Some(cell) = row.get(column.position) else { continue };
            if let Some(value) = column.value(cell, self.legacy).map_err(named)? {
                column.put(value, &mut tree).map_err(named)?;
            }
        }
        // A constant is only added to an object with other values: an address with nothing but an edition is not an
        // address.
        for (place, value) in &self.constants {
            if place.has_neighbour(&tree) {
                *place.slot(&mut tree) = value.clone();
            }
        }
        let named = |rejection: Rejection, absent: &Absent| {
            let field = self.column(&rejection.field, absent);
            Rejection { field, ..rejection }
        };
        let settled = parts::settle(&mut tree, self.lost_zeros, remarks);
        for remark in remarks.iter_mut() {
            remark.field = self.column(&remark.field, &Absent::new());
        }
        settled.map_err(|rejection| named(rejection, &Absent::new()))?;
        let absent = close_gaps(&mut tree);
        match json::read_value(&tree) {
            Ok(person) => Ok((person, absent)),
            Err(mut rejection) => {
                // Fields with examples are enums, and a cell is always a string, so the only possible error is an unknown word.
                let examples = examples(&rejection.field);
                if !examples.is_empty() {
                    rejection = with_message(rejection, m::ValueUnknownWord { examples });
                }
                Err(named(rejection, &absent))
            }
        }
    }

    /// The column from which a field of the person came, or the field itself if it came from none.
    pub fn column(&self, field: &str, absent: &Absent) -> String {
        let field = before_closing(field, absent);
        let places =
            || self.columns.iter().flat_map(|column| column.places.iter().map(move |place| (column, place)));
        let within = places().filter(|(_, place)| covers(place.text(), &field));
        let around = || places().find(|(_, place)| covers(&field, place.text()));
        let found = within.max_by_key(|(_, place)| place.text().len()).or_else(around);
        found.map_or(field, |(column, _)| column.name.clone())
    }

    /// The format of a cell with its content masked.
    pub fn form(&self, column: &str, row: &[Cell]) -> Option<String> {
        let column = self.columns.iter().find(|known| known.name == column)?;
        let written = form(row.get(column.position)?.text());
        (!written.is_empty()).then_some(written)
    }
}

/// The error message for text in a legacy encoding.
pub fn written_in(legacy: Legacy) -> Message {
    let word = legacy.word();
    let name = word.to_uppercase();
    m::EncodingLegacy { name, setting: format!("{word:?}") }.into()
}

/// The message of a TOML error. The parser's own messages exist only in English.
fn toml_problem(error: &toml::de::Error) -> Message {
    if error.message() == m::MAPPING_INVALID_ENTRY.id() {
        m::MAPPING_INVALID_ENTRY.into()
    } else {
        Message::verbatim(error.message())
    }
}

/// If several columns mark the same field, only the mapping's own words apply: a 1 in the column "Nữ" (female) does not mean
/// male.
fn only_own_words(columns: &mut [Column]) {
    for at in 0..columns.len() {
        let place = columns[at].places[0].text().to_owned();
        let shared = columns.iter().filter(|column| column.places[0].text() == place).count() > 1;
        if shared {
            columns[at].reader.forget_usual_words();
        }
    }
}

fn delimiter(stated: char) -> Result<u8, Message> {
    let fit = Some(stated).filter(|c| c.is_ascii() && !"\"\r\n".contains(*c));
    fit.and_then(|c| u8::try_from(c).ok()).ok_or_else(|| m::MAPPING_INVALID_DELIMITER.into())
}

/// The legacy encoding with this name; `None` for UTF-8 and encodings that are detected automatically.
fn encoding(name: &str) -> Result<Option<Legacy>, Message> {
    let lower = name.to_lowercase();
    if ["utf-8", "utf8", "utf-16", "windows-1258"].contains(&lower.as_str()) {
        return Ok(None);
    }
    let found = Legacy::ALL.into_iter().find(|legacy| legacy.word() == lower);
    let known = || Legacy::ALL.map(Legacy::word).join(", ");
    found.map(Some).ok_or_else(|| m::MappingUnknownEncoding { others: known() }.into())
}

/// Validates constants: their fields exist, accept the values, and come from no column.
fn constants(
    stated: BTreeMap<String, Value>,
    columns: &[Column],
) -> Result<Vec<(FieldPath, Value)>, Message> {
    let mut constants = Vec::new();
    for (field, value) in stated.into_iter().flat_map(|(field, value)| flat(field, value)) {
        if json::kind_at(&field).is_none() {
            return Err(m::MappingUnknownConstant { field: format!("{field:?}") }.into());
        }
        let place = FieldPath::new(&field);
        let says = |column: &&Column| column.places.iter().any(|own| own.meets(&place));
        if let Some(column) = columns.iter().find(says) {
            return Err(m::MappingConstantIsColumn {
                field: format!("{field:?}"),
                column: format!("{:?}", column.name),
            }
            .into());
        }
        let mut tree = Value::Null;
        *place.slot(&mut tree) = value.clone();
        close_gaps(&mut tree);
        json::read_value::<Person>(&tree)
            .map_err(|e| m::PlaceConstant { field: format!("{field:?}"), cause: message_of(&e) })?;
        constants.push((place, value));
    }
    Ok(constants)
}

/// TOML parses `a.b = 1` as a table, but here it means the field `a.b`.
fn flat(field: String, value: Value) -> Vec<(String, Value)> {
    match value {
        Value::Object(fields) => {
            fields.into_iter().flat_map(|(name, value)| flat(format!("{field}.{name}"), value)).collect()
        }
        value => vec![(field, value)],
    }
}

/// Removes empty items from lists.
fn close_gaps(tree: &mut Value) -> Absent {
    let mut absent = Vec::new();
    for (field, value) in tree.as_object_mut().into_iter().flatten() {
        let Some(items) = value.as_array_mut() else { continue };
        let gaps = items.iter().enumerate().filter(|(_, item)| item.is_null());
        absent.extend(gaps.map(|(position, _)| (field.clone(), position)));
        items.retain(|item| !item.is_null());
    }
    absent
}

/// The path of a field before empty list items were removed.
fn before_closing(field: &str, absent: &Absent) -> String {
    let parts = || {
        let (list, rest) = field.split_once('[')?;
        let (position, rest) = rest.split_once(']')?;
        Some((list, position.parse::<usize>().ok()?, rest))
    };
    let Some((list, mut position, rest)) = parts() else { return field.to_owned() };
    for (_, gap) in absent.iter().filter(|(of, _)| of == list) {
        position += usize::from(*gap <= position);
    }
    format!("{list}[{position}]{rest}")
}

/// Normalizes a column header for comparison: NFC, with each run of white space and line breaks replaced by one space.
pub fn title(text: &str) -> String {
    text.nfc().collect::<String>().split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The contents of a mapping file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The delimiter of cells; detected if absent.
    pub delimiter: Option<char>,
    /// The encoding of the text, if it is older than Unicode.
    pub encoding: Option<String>,
    /// The sheet of a workbook.
    pub sheet: Option<String>,
    /// Several sheets with the same columns.
    #[serde(default)]
    pub sheets: Vec<String>,
    /// Whether people in hidden rows of a sheet are imported.
    #[serde(default = "yes")]
    pub hidden_rows: bool,
    /// Whether people whose name or number is struck through are imported.
    #[serde(default = "yes")]
    pub struck_out_rows: bool,
    /// Whether a spreadsheet swapped day and month in the cells that it stores as dates.
    pub exchanged_days: Option<bool>,
    /// Whether to restore leading zeros that a spreadsheet removed.
    #[serde(default)]
    pub lost_zeros: bool,
    /// Patterns of dates.
    pub dates: Option<Vec<String>>,
    /// Columns to ignore.
    #[serde(default)]
    pub ignored: Vec<String>,
    /// Columns and their fields. If empty, they are inferred from the column headers.
    #[serde(default)]
    pub columns: BTreeMap<String, Entry>,
    /// Fields with the same value in every row.
    #[serde(default)]
    pub constants: BTreeMap<String, Value>,
}

fn yes() -> bool {
    true
}

/// The entry of a column. Serde needs a literal for `expecting`, so it gets a message id, which [`toml_problem`] resolves.
#[derive(Deserialize)]
#[serde(untagged, expecting = "mapping-invalid-entry")]
pub enum Entry {
    Field(String),
    /// Several fields, each of which gets the whole cell.
    Fields(Vec<Entry>),
    /// A field and its format.
    Detailed(Detailed),
}

/// A field and its format.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Detailed {
    pub field: String,
    /// Patterns of dates.
    pub dates: Option<Vec<String>>,
    /// Strings that cells may contain, and the values that they stand for.
    #[serde(default)]
    pub words: BTreeMap<String, String>,
    /// The separator of list items.
    pub separator: Option<String>,
    /// The value that the field gets in every row in which this column is not empty.
    pub filled: Option<String>,
}

impl Entry {
    /// The fields as separate entries.
    pub fn fields(self) -> Vec<Detailed> {
        match self {
            Self::Field(field) => {
                vec![Detailed { field, dates: None, words: BTreeMap::new(), separator: None, filled: None }]
            }
            Self::Fields(fields) => fields.into_iter().flat_map(Self::fields).collect(),
            Self::Detailed(entry) => vec![entry],
        }
    }
}
