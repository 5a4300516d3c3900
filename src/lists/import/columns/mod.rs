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
//! * `person.rs` converts a row.

mod bind;
mod column;
mod parts;
mod person;

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use unicode_normalization::UnicodeNormalization;

pub use self::bind::is_letter;
use self::column::Column;
pub use self::column::FieldPath;
pub use self::person::{Fault, Trace};
use dancu_proto::registry::Person;
use dancu_ui::failure::read_text;
use dancu_ui::language::{Message, localize};
use dancu_ui::{Failure, json};

use self::column::covers;
use super::legacy::Legacy;
use super::reading::cell::Cell;
use super::reading::marks::Mark;
use super::recognition::corrections::{self, CONFIRMED, Corrections, IGNORED};
use super::values::FAMILY_AND_MIDDLE;
use super::values::text::form;
use crate::m;
use crate::messages::message_of;

/// The field of a column of tokens, which only a check reads.
pub const TOKEN: &str = "token";

/// The field of a column that is shared by personal ids and the numbers of CMND and passports.
pub const ID_NUMBER: &str = "id_number";

/// The table of a mapping that has a section for each sheet with settings of its own.
const SECTIONS: &str = "for_sheet";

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
    /// The sheets that have a section.
    sections: Vec<String>,
    exchanged_days: Option<bool>,
    legacy: Option<Legacy>,
    lost_zeros: bool,
    ignored: Vec<String>,
    /// The columns about which the user has yet to decide.
    pub undecided: Vec<String>,
    /// The user's answers about inferred columns.
    pub answers: Corrections,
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
        let mut columns =
            columns(parsed.columns, parsed.dates.as_ref(), parsed.lost_zeros).map_err(refuse)?;
        let constants = constants(parsed.constants, &columns).map_err(refuse)?;
        for column in columns.iter_mut().filter(|column| column.target == "credentials") {
            let path = column.field.strip_suffix(".number").map(|item| format!("{item}.type"));
            let kind = constants.iter().find(|(place, _)| Some(place.text()) == path.as_deref());
            if let Some(kind) = kind.and_then(|(_, kind)| kind.as_str()) {
                column.target = format!("credentials.{kind}");
            }
        }
        let undecided: Vec<String> = parsed.undecided.iter().map(|name| title(name)).collect();
        let ignored = parsed.ignored.iter().map(|name| title(name)).chain(undecided.clone()).collect();
        let is_valid = |answer: &str| {
            [IGNORED, CONFIRMED].contains(&answer) || corrections::assignment(answer).is_some()
        };
        if let Some(answer) = parsed.answers.values().find(|answer| !is_valid(answer)) {
            return Err(refuse(m::MappingInvalidAnswer { answer: format!("{answer:?}") }.into()));
        }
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
            sections: parsed.for_sheet.into_keys().collect(),
            exchanged_days,
            legacy,
            lost_zeros,
            ignored,
            undecided,
            answers: parsed.answers.into_iter().map(|(name, answer)| (title(&name), answer)).collect(),
            columns,
            constants,
        })
    }

    /// Whether the mapping lists no columns, so that they must be inferred from their headers.
    pub fn has_no_columns(&self) -> bool {
        self.columns.is_empty()
    }

    /// The number of columns with a header that the mapping lists.
    pub fn column_count(&self) -> usize {
        self.names().count()
    }

    /// The headers of the mapping's columns, each once.
    fn names(&self) -> impl Iterator<Item = &str> {
        let names =
            self.columns.chunk_by(|one, next| one.name == next.name).map(|same| same[0].name.as_str());
        names.filter(|name| !name.is_empty() && !bind::is_letter(name))
    }

    /// Whether the mapping has a section for this sheet.
    pub fn has_section(&self, sheet: &str) -> bool {
        self.sections.iter().any(|name| name == sheet)
    }

    /// The mapping of one sheet. Each setting and table in the sheet's section replaces that of the whole file.
    ///
    /// # Errors
    /// If the section is invalid.
    pub fn for_sheet(&self, sheet: &str) -> Result<Self, Failure> {
        let mut all =
            toml::from_str::<toml::Table>(self.text.trim_start_matches('\u{FEFF}')).unwrap_or_default();
        if let Some(toml::Value::Table(mut sections)) = all.remove(SECTIONS)
            && let Some(toml::Value::Table(own)) = sections.remove(sheet)
        {
            all.extend(own);
        }
        Self::parse(self.file.clone(), toml::to_string(&all).unwrap_or_default())
    }

    /// The number of people in a row.
    pub fn people(&self) -> usize {
        self.columns.iter().map(|column| column.person + 1).max().unwrap_or(1)
    }

    /// Fails if the mapping has what only a check reads: tokens, or several people in a row.
    ///
    /// # Errors
    /// As for an invalid mapping.
    pub fn check_importable(&self) -> Result<(), Failure> {
        let cause = if self.people() > 1 {
            m::MAPPING_SEVERAL_PEOPLE.into()
        } else if self.columns.iter().any(|column| column.field == TOKEN) {
            Message::from(m::MappingUnknownField { field: format!("{TOKEN:?}") })
        } else {
            return Ok(());
        };
        Err(Failure::Input(localize(m::MappingInvalid { file: &self.file, cause })))
    }

    /// Whether the mapping reads single lines of the cells at a position.
    pub fn splits(&self, position: usize) -> bool {
        self.columns.iter().any(|column| column.position == position && column.line.is_some())
    }

    /// The fields of a column or of one of its lines, separated by commas, its targets, and the index of its person.
    pub fn meaning(&self, position: usize, line: Option<usize>) -> (String, Vec<String>, usize) {
        let own = || {
            self.columns
                .iter()
                .filter(|it| it.position == position && line.is_none_or(|line| it.line == Some(line)))
        };
        let mut targets: Vec<String> = own().map(|column| column.target.clone()).collect();
        if own().any(|column| column.field == ID_NUMBER) {
            targets.extend(["old_id_numbers", "credentials.passport"].map(str::to_owned));
        }
        let fields = own().map(|column| column.field.as_str()).collect::<Vec<_>>().join(", ");
        (fields, targets, own().next().map_or(0, |column| column.person))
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
            place == "household_role"
                || [".detail", ".unit_code", ".province"].iter().any(|end| place.ends_with(end))
        })
    }

    /// The positions of the columns with the first person's name or personal id.
    pub fn naming(&self) -> Vec<usize> {
        let names = |column: &&Column| {
            column.person == 0 && ["personal_id", "birth_name"].contains(&column.target.as_str())
        };
        self.columns.iter().filter(names).map(|column| column.position).collect()
    }

    /// The column from which a field of the person came, or the field itself if it came from none.
    pub fn column(&self, field: &str, absent: &Absent) -> String {
        let field = before_closing(field, absent);
        self.source(&field, 0).map_or(field, |at| self.columns[at].name.clone())
    }

    /// The index of the entry from which a field of a person came.
    fn source(&self, field: &str, person: usize) -> Option<usize> {
        let entries = || self.columns.iter().enumerate().filter(move |(_, column)| column.person == person);
        let places =
            || entries().flat_map(|(at, column)| column.places.iter().map(move |place| (at, place.text())));
        let within = places().filter(|(_, place)| covers(place, field));
        let around = || places().find(|(_, place)| covers(field, place));
        let found = within.max_by_key(|(_, place)| place.len()).or_else(around).map(|(at, _)| at);
        let is_joined = |column: &Column| column.field == ID_NUMBER || parts::is_part(&column.field);
        found.or_else(|| {
            Some(entries().find(|(_, column)| is_joined(column) && covers(&column.target, field))?.0)
        })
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

/// The columns of a mapping, each entry on its own.
fn columns(
    stated: BTreeMap<String, Entry>,
    dates: Option<&Vec<String>>,
    lost_zeros: bool,
) -> Result<Vec<Column>, Message> {
    let stated: Vec<(String, Vec<Detailed>)> =
        stated.into_iter().map(|(name, entry)| (name, entry.fields())).collect();
    let fields = stated.iter().flat_map(|(_, entries)| entries);
    let with_middle: Vec<u16> = fields
        .filter(|it| it.field.starts_with("birth_name.middle"))
        .map(|it| it.person.unwrap_or(1))
        .collect();
    let mut columns: Vec<Column> = Vec::new();
    for (name, entries) in stated {
        // Such a column stands for one of several alternatives, so another column may set the same fields.
        let is_one_of = entries.iter().any(|entry| entry.filled.is_some());
        for mut entry in entries {
            // If the column header says that a column of family names also contains the middle name, that overrides the mapping.
            let has_middle = with_middle.contains(&entry.person.unwrap_or(1));
            if entry.field == "birth_name.family" && !has_middle && bind::has_middle_name(&name) {
                FAMILY_AND_MIDDLE.clone_into(&mut entry.field);
            }
            let mut column = Column::new(title(&name), entry, dates, lost_zeros)
                .map_err(|cause| m::PlaceColumn { column: format!("{name:?}"), cause })?;
            column.marks |= is_one_of;
            if let Some((other, field)) = columns.iter().find_map(|other| other.contradicts(&column)) {
                return Err(m::MappingDuplicateField {
                    first: format!("{other:?}"),
                    second: format!("{name:?}"),
                    field,
                }
                .into());
            }
            columns.push(column);
        }
    }
    if columns.iter().any(|column| column.person > columns.len()) {
        return Err(m::MAPPING_INVALID_PERSON.into());
    }
    only_own_words(&mut columns);
    Ok(columns)
}

/// If several columns mark the same field, only the mapping's own words apply: a 1 in the column "Nữ" (female) does not mean
/// male.
fn only_own_words(columns: &mut [Column]) {
    for at in 0..columns.len() {
        let (place, person) = (columns[at].places[0].text(), columns[at].person);
        let shared =
            columns.iter().filter(|it| it.places[0].text() == place && it.person == person).count() > 1;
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
        let says = |column: &&Column| column.person == 0 && column.places.iter().any(|own| own.meets(&place));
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
    /// Several sheets.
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
    /// Columns about which the user has yet to decide.
    #[serde(default)]
    pub undecided: Vec<String>,
    /// Answers about the inferred columns.
    #[serde(default)]
    pub answers: Corrections,
    /// Columns and their fields. If empty, they are inferred from the column headers.
    #[serde(default)]
    pub columns: BTreeMap<String, Entry>,
    /// Fields with the same value in every row.
    #[serde(default)]
    pub constants: BTreeMap<String, Value>,
    /// The settings of single sheets, by their names.
    #[serde(default)]
    pub for_sheet: BTreeMap<String, File>,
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
    /// Which person of the row the field belongs to, from 1.
    pub person: Option<u16>,
}

impl Detailed {
    /// A field without options.
    pub fn of(field: &str) -> Self {
        Self {
            field: field.to_owned(),
            dates: None,
            words: BTreeMap::new(),
            separator: None,
            filled: None,
            person: None,
        }
    }
}

impl Entry {
    /// The fields as separate entries.
    pub fn fields(self) -> Vec<Detailed> {
        match self {
            Self::Field(field) => vec![Detailed::of(&field)],
            Self::Fields(fields) => fields.into_iter().flat_map(Self::fields).collect(),
            Self::Detailed(entry) => vec![entry],
        }
    }
}
