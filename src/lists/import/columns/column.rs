//! A table column that is assigned to a field of a person. Each row is converted to a JSON object that describes one person. This
//! module parses the column's cell in a row, and stores the value in that object.

use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, PartialDate, Rejection};
use dancu_ui::json;
use dancu_ui::language::Message;
use serde_json::Value;
use unicode_normalization::UnicodeNormalization;

use super::{Detailed, ID_NUMBER, TOKEN, parts, written_in};
use crate::import::legacy::{self, Evidence, Legacy};
use crate::import::reading::cell::Cell;
use crate::import::recognition::shapes;
use crate::import::values::text::{bare, is_unknown, lines};
use crate::import::values::{FAMILY_AND_MIDDLE, MIDDLE_AND_GIVEN, Options, Reader, dates};
use crate::m;

/// A column of a table, from the mapping.
pub struct Column {
    /// The column header.
    pub name: String,
    /// Its position in a row.
    pub position: usize,
    /// The line of its cells that it stands for, from 0.
    pub line: Option<usize>,
    /// The index of its person among those of a row.
    pub person: usize,
    /// The fields that it contains: one, or two parts of a name.
    pub places: Vec<FieldPath>,
    /// Its field as the mapping states it.
    pub field: String,
    /// The top-level field that it fills; `credentials.` and the type for the number of a document.
    pub target: String,
    /// Converts its cells.
    pub reader: Reader,
    /// Whether other columns may contain the same field, as with one tick box per gender.
    pub marks: bool,
    /// Evidence for the encoding of its text, from all rows.
    pub letters: Evidence,
    /// Whether a spreadsheet swapped day and month in the cells that it stores as dates; `None` if it seems so, but the mapping
    /// does not say.
    pub exchanged: Option<bool>,
    /// If set, the value that the field gets in every row in which this column is not empty.
    filled: Option<String>,
}

impl Column {
    /// Creates a column from its entry in the mapping. The error explains an invalid entry.
    pub fn new(
        name: String,
        entry: Detailed,
        dates: Option<&Vec<String>>,
        lost_zeros: bool,
    ) -> Result<Self, Message> {
        let Detailed { field, dates: own, words, separator, filled, person } = entry;
        let person = person.unwrap_or(1).checked_sub(1).ok_or(m::MAPPING_INVALID_PERSON)?.into();
        let parts: &[&str] = match field.as_str() {
            FAMILY_AND_MIDDLE => &["birth_name.family", "birth_name.middle"],
            MIDDLE_AND_GIVEN => &["birth_name.middle", "birth_name.given"],
            field => &[field],
        };
        let kind = match field.as_str() {
            ID_NUMBER => Some(json::Kind::List),
            _ if field == TOKEN || parts::is_part(&field) => Some(json::Kind::Text),
            _ => json::kind_at(if parts.len() == 2 { "birth_name" } else { &field }),
        };
        let kind = kind.ok_or_else(|| m::MappingUnknownField { field: format!("{field:?}") })?;
        let of_file = || dates.filter(|_| kind == json::Kind::Date).cloned();
        let marks = !words.is_empty() || filled.is_some();
        let options = Options { dates: own.or_else(of_file), words, separator, lost_zeros };
        let reader = Reader::new(&field, kind, options)?;
        let places = parts.iter().map(|part| FieldPath::new(part)).collect();
        let letters = Evidence::default();
        let top = field.split(['.', '[']).next().unwrap_or_default();
        let target = if top == ID_NUMBER { "personal_id" } else { top }.to_owned();
        Ok(Self {
            name,
            position: 0,
            line: None,
            person,
            places,
            field,
            target,
            reader,
            marks,
            letters,
            exchanged: Some(false),
            filled,
        })
    }

    /// If both columns set the same field although only one may, returns this column's name and the field.
    pub fn contradicts(&self, other: &Self) -> Option<(String, String)> {
        let both = other.places.iter().find(|place| self.places.iter().any(|own| own.meets(place)))?;
        let marks = self.marks && other.marks && self.places[0].text() == both.text();
        (!marks && self.field != ID_NUMBER && self.person == other.person)
            .then(|| (self.name.clone(), both.text().to_owned()))
    }

    /// The value of a cell; `None` if it is empty or unknown.
    pub fn value(&self, cell: &Cell, asked: Option<Legacy>) -> Result<Option<Value>, Rejection> {
        let line = self.line.map(|line| Cell::Text(self.line_of(&cell.shown(), line).to_owned()));
        let cell = line.as_ref().filter(|_| !matches!(cell, Cell::Refused(..))).unwrap_or(cell);
        if let Some(filled) = &self.filled {
            let is_empty =
                matches!(cell, Cell::Text(text) if is_unknown(bare(text)) || bare(text).is_empty());
            return Ok((!is_empty).then(|| Value::from(filled.as_str())));
        }
        let is_stored = || match cell {
            Cell::Day(_) => true,
            Cell::Text(text) => dates::day_of_iso_date(bare(text)).is_some(),
            Cell::Refused(..) => false,
        };
        let value = self.read(cell, asked)?;
        match self.exchanged {
            Some(true) if is_stored() => Ok(value.map(exchanged)),
            None if is_stored() && value.clone().map(exchanged) != value => {
                Err(reject(ErrorReason::DateInvalid, "", m::VALUE_SWAPPED_DATE))
            }
            _ => Ok(value),
        }
    }

    /// A line of a cell. If a cell omits a line, the later ones move up, so a birth date or a number is also found by its shape.
    fn line_of<'t>(&self, cell: &'t str, line: usize) -> &'t str {
        let fits = |text: &&str| match self.target.as_str() {
            "birth_date" => shapes::year(text).is_some() && !shapes::is_id_number(text),
            "personal_id" | "old_id_numbers" => shapes::is_id_number(text),
            _ => true,
        };
        let stated = lines(cell).nth(line);
        let moved = || {
            lines(cell)
                .take(line)
                .filter(fits)
                .last()
                .filter(|_| ["birth_date", "personal_id"].contains(&self.target.as_str()))
        };
        stated.filter(fits).or_else(moved).or(stated).unwrap_or_default()
    }

    fn read(&self, cell: &Cell, asked: Option<Legacy>) -> Result<Option<Value>, Rejection> {
        match cell {
            Cell::Text(text) if text.is_ascii() && !text.contains('?') => self.reader.value(text),
            Cell::Text(text) => {
                let normalized = (!dancu_domain::text::is_nfc(text)).then(|| text.nfc().collect::<String>());
                let text = normalized.as_deref().unwrap_or(text);
                match self.letters(text, asked)? {
                    Some(converted) => self.reader.value(&converted),
                    None => self.reader.value(text),
                }
            }
            Cell::Day(day) => self.reader.day(*day),
            Cell::Refused(reason, detail) => Err(reject(*reason, "", *detail)),
        }
    }

    /// Converts a string to Unicode if necessary. Text in a legacy encoding that the mapping does not specify is rejected.
    fn letters(&self, text: &str, asked: Option<Legacy>) -> Result<Option<String>, Rejection> {
        let refuse = |detail: Message| Err(reject(ErrorReason::NameCharset, "", detail));
        if legacy::has_lost_letters(text) || (self.letters.lost() && text.contains('?')) {
            return refuse(m::ENCODING_LOST_LETTERS.into());
        }
        let in_most = self.letters.most().filter(|legacy| legacy.convert(text).is_some());
        let found = Legacy::of(text).or(in_most);
        match (asked, found) {
            (Some(asked), _) if found == Some(asked) || !self.letters.is_unicode() => Ok(asked.convert(text)),
            (_, Some(found)) => refuse(written_in(found)),
            _ => Ok(None),
        }
    }

    /// Stores a value in the person's JSON form.
    pub fn put(&self, value: Value, tree: &mut Value) -> Result<(), Rejection> {
        if let [place] = &self.places[..] {
            let slot = place.slot(tree);
            if self.marks && !slot.is_null() && *slot != value {
                let detail = m::RowConflictingColumns { field: place.text() };
                return Err(reject(ErrorReason::FieldInvalid, "", detail));
            }
            *slot = value;
        } else {
            for place in &self.places {
                let part = place.text().rsplit('.').next().unwrap_or_default();
                *place.slot(tree) = value[part].clone();
            }
        }
        Ok(())
    }
}

/// Swaps a date's day and month, if the day can be a month.
fn exchanged(value: Value) -> Value {
    let date = value.as_str().and_then(|text| text.parse::<PartialDate>().ok());
    match date {
        Some(PartialDate { year, month, day }) if (1..=12).contains(&day) => {
            Value::from(PartialDate { year, month: day, day: month }.to_string())
        }
        _ => value,
    }
}

/// A path such as `relations[0].name`.
pub struct FieldPath {
    text: String,
    steps: Vec<Step>,
}

enum Step {
    Field(String),
    Item(usize),
}

impl FieldPath {
    /// Parses a well-formed path.
    pub fn new(path: &str) -> Self {
        let steps = path.split(['.', '[']).map(|step| match step.strip_suffix(']') {
            Some(position) => Step::Item(position.parse().unwrap_or_default()),
            None => Step::Field(step.to_owned()),
        });
        Self { text: path.to_owned(), steps: steps.collect() }
    }

    /// The path as text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether the paths are equal, or one contains the other.
    pub fn meets(&self, other: &Self) -> bool {
        covers(&self.text, &other.text) || covers(&other.text, &self.text)
    }

    /// The value at the path, created if it is missing.
    pub fn slot<'a>(&self, tree: &'a mut Value) -> &'a mut Value {
        self.steps.iter().fold(tree, |at, step| match step {
            Step::Field(name) => &mut at[name.as_str()],
            Step::Item(position) => {
                if !at.is_array() {
                    *at = Value::Array(Vec::new());
                }
                let items = at.as_array_mut().expect("it was made one");
                items.resize(items.len().max(position + 1), Value::Null);
                &mut items[*position]
            }
        })
    }

    /// Whether the object that contains the field exists. A person always exists.
    pub fn has_neighbour(&self, tree: &Value) -> bool {
        let (_, around) = self.steps.split_last().expect("a path has a step");
        let inside = around.iter().try_fold(tree, |at, step| match step {
            Step::Field(name) => at.get(name),
            Step::Item(position) => at.get(position),
        });
        inside.is_some_and(|value| !value.is_null())
    }
}

/// Whether the second path equals the first or lies inside it.
pub fn covers(outer: &str, inner: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}
