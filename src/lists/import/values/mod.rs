//! Converts the cells of a table to the JSON values of a person's fields.
//!
//! The text of a cell is cleaned first. Then one of three cases applies:
//!
//! 1. The text is a word that stands for a value, such as `nữ` for female. Such words are built in, or defined in the user's
//!    import settings (the mapping file).
//! 2. The text is a placeholder for "unknown", so the field gets no value.
//! 3. Any other text is parsed according to the type of the field, and is rejected if it is invalid.
//!
//! The submodules are:
//!
//! * `text.rs` cleans text, and recognizes cells without a value.
//! * `dates.rs`, `numbers.rs`, `places.rs` and `words.rs` each handle one type of field.
//! * `typed.rs` applies the same rules to values that are typed on the command line.

pub mod dates;
pub mod numbers;
mod places;
#[cfg(test)]
mod tests;
pub mod text;
pub mod typed;
pub mod words;

use std::borrow::Cow;
use std::collections::BTreeMap;

use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, PartialDate, Rejection};
use dancu_ui::json::Kind;
use dancu_ui::language::{Message, Text};
use serde_json::{Value, json};
use unicode_normalization::UnicodeNormalization;

use self::numbers::Codes;
use super::recognition::deaths::{self, DATE_OF_DEATH};
use crate::m;

/// Mapping fields that combine two parts of a name.
pub const FAMILY_AND_MIDDLE: &str = "birth_name.family_and_middle";
/// See [`FAMILY_AND_MIDDLE`].
pub const MIDDLE_AND_GIVEN: &str = "birth_name.middle_and_given";

/// Converts the cells of a column.
pub struct Reader {
    column_type: ColumnType,
    /// The mapping's words and their values. The keys are normalized by [`plain`].
    words: BTreeMap<String, String>,
    /// The built-in words for this field, and their values.
    usual: words::Usual,
    /// Whether to restore leading zeros that a spreadsheet removed.
    lost_zeros: bool,
    /// Whether this is a date of death, without which a person counts as alive.
    is_death: bool,
}

/// The type of a column.
enum ColumnType {
    One(Item),
    Number,
    Flag,
    Date(Vec<String>),
    List(Item, Option<String>),
    WholeName,
    FamilyAndMiddle,
    MiddleAndGiven,
}

/// The type of a single string value.
#[derive(Clone, Copy)]
enum Item {
    Free,
    Name,
    /// The name of a relative, in whose place forms also say why there is none.
    Relative,
    Word,
    PersonalId,
    OldId,
    /// Either of these, or a passport.
    IdNumber,
    Phone,
    Unit(Codes),
    /// An address, or a part of one.
    Address,
    /// The name of a commune, a district or a province.
    UnitName,
    Country,
    Ethnicity,
    TwoDigits,
    Household,
    Compact,
}

impl Item {
    /// The type of the field at a path.
    fn at(path: &str, kind: Kind) -> Self {
        let field = path.rsplit('.').next().unwrap_or_default();
        let field = field.split('[').next().unwrap_or_default();
        match field {
            "personal_id" | "cancelled_personal_ids" => Self::PersonalId,
            "old_id_number" | "old_id_numbers" => Self::OldId,
            super::columns::ID_NUMBER => Self::IdNumber,
            "phone_numbers" => Self::Phone,
            "unit_code" => Self::Unit(Codes::default()),
            "detail" => Self::Address,
            "commune" | "district" | "province" => Self::UnitName,
            "nationalities" | "nationality" | "country" => Self::Country,
            "ethnicity" => Self::Ethnicity,
            "religion" => Self::TwoDigits,
            "residence_file_no" => Self::Household,
            "number" => Self::Compact,
            "family" | "middle" | "given" | "other_names" | "ethnicity_name" => Self::Name,
            "name" if path.starts_with("relations") => Self::Relative,
            _ if kind == Kind::Word => Self::Word,
            _ => Self::Free,
        }
    }

    /// Whether this is a number used for lookups, where a placeholder would link all the people who have no number.
    fn is_number(self) -> bool {
        matches!(
            self,
            Self::PersonalId | Self::OldId | Self::IdNumber | Self::Phone | Self::Household | Self::Compact
        )
    }
}

/// The options of a column in a mapping.
#[derive(Default)]
pub struct Options {
    /// Patterns of dates.
    pub dates: Option<Vec<String>>,
    /// Strings that cells may contain, and the values that they stand for.
    pub words: BTreeMap<String, String>,
    /// The separator of list items.
    pub separator: Option<String>,
    /// Whether to restore leading zeros that a spreadsheet removed.
    pub lost_zeros: bool,
}

impl Reader {
    /// A reader for the field at `path` of type `kind`. The error names an option that does not apply to it.
    pub fn new(path: &str, kind: Kind, options: Options) -> Result<Self, Message> {
        if options.dates.is_some() && kind != Kind::Date {
            return Err(m::MAPPING_DATES_NOT_ALLOWED.into());
        }
        if options.separator.is_some() && kind != Kind::List {
            return Err(m::MAPPING_SEPARATOR_NOT_ALLOWED.into());
        }
        let item = Item::at(path, kind);
        let column_type = match kind {
            _ if path == FAMILY_AND_MIDDLE => ColumnType::FamilyAndMiddle,
            _ if path == MIDDLE_AND_GIVEN => ColumnType::MiddleAndGiven,
            Kind::Text | Kind::Word => ColumnType::One(item),
            Kind::Number => ColumnType::Number,
            Kind::Flag => ColumnType::Flag,
            Kind::Date => ColumnType::Date(dates::patterns(options.dates)?),
            Kind::List => ColumnType::List(item, options.separator.filter(|separator| !separator.is_empty())),
            Kind::Part if path == "birth_name" => ColumnType::WholeName,
            Kind::Part => return Err(m::MappingCompositeField { field: path }.into()),
        };
        let words = options.words.into_iter().map(|(text, word)| (plain(&text), word)).collect();
        let is_death = path == DATE_OF_DEATH;
        Ok(Self { column_type, words, usual: words::usual(path), lost_zeros: options.lost_zeros, is_death })
    }

    /// Disables the built-in words, so that only the mapping's words apply.
    pub fn forget_usual_words(&mut self) {
        self.usual = words::Usual::default();
    }

    /// The value that a word stands for.
    fn word(&self, text: &str) -> Option<&str> {
        if self.words.is_empty() && self.usual.is_empty() {
            return None;
        }
        self.words.get(&plain(text)).map(String::as_str).or_else(|| self.usual.value(text))
    }

    /// Applies the survey of the column, if it contains codes of units.
    pub fn survey(&mut self, codes: Codes) {
        if let ColumnType::One(Item::Unit(known)) = &mut self.column_type {
            *known = codes;
        }
    }

    /// The date patterns, if the column contains dates.
    pub fn dates(&self) -> Option<&[String]> {
        match &self.column_type {
            ColumnType::Date(patterns) => Some(patterns),
            _ => None,
        }
    }

    /// The value of a cell; `None` if it is empty or unknown.
    pub fn value(&self, cell: &str) -> Result<Option<Value>, Rejection> {
        let cell = text::bare(cell);
        if cell.is_empty() {
            return self.words.get("").map_or(Ok(None), |word| self.own_word(word));
        }
        let invalid = |detail: Text| reject(ErrorReason::FieldInvalid, "", detail);
        if let ColumnType::List(item, separator) = &self.column_type {
            return self.list(*item, separator.as_deref(), cell);
        }
        if let Some(word) = self.word(cell).filter(|_| !matches!(self.column_type, ColumnType::Date(_))) {
            return self.own_word(word);
        }
        if self.is_death && text::is_undetermined(cell) {
            return Err(reject(ErrorReason::DateInvalid, "", m::VALUE_UNDATED_DEATH));
        }
        if text::is_unknown(cell) {
            return Ok(None);
        }
        text::check_value(cell).map_err(invalid)?;
        let value = match &self.column_type {
            ColumnType::One(item) => return Ok(self.item(*item, cell)?.map(Value::String)),
            ColumnType::Number => match cell.parse::<i64>() {
                Ok(number) => json!(number),
                Err(_) => return Err(invalid(m::VALUE_NOT_INTEGER)),
            },
            ColumnType::Flag => match cell.to_lowercase().as_str() {
                "true" => json!(true),
                "false" => json!(false),
                _ => return Err(invalid(m::VALUE_NOT_BOOLEAN)),
            },
            ColumnType::Date(patterns) => {
                let date = dates::read(patterns, cell);
                json!(date.map_err(|detail| reject(ErrorReason::DateInvalid, "", detail))?.to_string())
            }
            ColumnType::WholeName => whole_name(&text::name(cell)),
            ColumnType::FamilyAndMiddle => {
                let name = text::name(cell);
                let (family, middle) = name.split_once(' ').unwrap_or((&name, ""));
                json!({"family": family, "middle": middle})
            }
            ColumnType::MiddleAndGiven => {
                let name = text::name(cell);
                let (middle, given) = name.rsplit_once(' ').unwrap_or(("", &name));
                json!({"middle": middle, "given": given})
            }
            ColumnType::List(..) => unreachable!("it was read above"),
        };
        Ok(Some(value))
    }

    /// The value of a cell that a workbook stores as a date.
    pub fn day(&self, day: PartialDate) -> Result<Option<Value>, Rejection> {
        match &self.column_type {
            ColumnType::Date(_) => Ok(Some(json!(day.to_string()))),
            _ => Err(reject(ErrorReason::FieldInvalid, "", m::VALUE_STORED_AS_DATE)),
        }
    }

    /// The value of a word that the mapping defines. An empty definition means no value.
    fn own_word(&self, word: &str) -> Result<Option<Value>, Rejection> {
        match &self.column_type {
            _ if word.is_empty() => Ok(None),
            ColumnType::Number => Ok(word.parse::<i64>().ok().map(|number| json!(number))),
            ColumnType::Flag => Ok(Some(json!(word == "true"))),
            ColumnType::WholeName => Ok(Some(whole_name(word))),
            _ => Ok(Some(json!(word))),
        }
    }

    fn list(&self, item: Item, separator: Option<&str>, cell: &str) -> Result<Option<Value>, Rejection> {
        let items: Vec<&str> = match (separator, item) {
            (Some(separator), _) => cell.split(separator).collect(),
            (None, Item::Phone) => cell.split([';', '/', ',', '\n']).collect(),
            (None, Item::IdNumber) if !text::is_unknown(cell) => cell.split([';', '/', '\n']).collect(),
            (None, Item::Name) => vec![cell],
            (None, _) => cell.lines().collect(),
        };
        let mut values = Vec::new();
        for item_text in items.into_iter().map(text::bare).filter(|text| !text.is_empty()) {
            let value = match self.word(item_text) {
                Some(word) => Some(word.to_owned()).filter(|word| !word.is_empty()),
                None if text::is_unknown(item_text) => None,
                None => self.item(item, item_text)?,
            };
            values.extend(value.map(Value::String));
        }
        Ok((!values.is_empty()).then_some(Value::Array(values)))
    }

    /// Parses one string by its type; `None` if it means "unknown".
    fn item(&self, item: Item, text: &str) -> Result<Option<String>, Rejection> {
        if item.is_number() && text::is_placeholder(text) {
            return Ok(None);
        }
        let read = match item {
            Item::Free => Ok(text::free(text)),
            Item::Relative if names_nobody(text) => return Ok(None),
            Item::Name | Item::Relative => Ok(text::name(text)),
            Item::Word => Ok(text.into()),
            Item::PersonalId => numbers::PERSONAL_ID.read(text, self.lost_zeros),
            Item::OldId => numbers::OLD_ID.read(text, self.lost_zeros),
            Item::IdNumber => numbers::id_number(text, self.lost_zeros),
            Item::Phone => numbers::phone(text, self.lost_zeros),
            Item::Unit(codes) => codes.read(text, self.lost_zeros),
            Item::Address => places::address(text),
            Item::UnitName => places::unit_name(text),
            Item::Country => {
                words::country(text).map(Cow::Borrowed).ok_or_else(|| m::VALUE_UNKNOWN_COUNTRY.into())
            }
            Item::Ethnicity => {
                let invalid = |detail| reject(ErrorReason::FieldInvalid, "", detail);
                return words::ethnicity(text).map_err(invalid);
            }
            Item::TwoDigits => Ok(numbers::two_digits(text)),
            Item::Household if !text.contains(|c: char| c.is_ascii_digit()) => {
                Err(m::NUMBER_HOUSEHOLD_WITHOUT_DIGITS.into())
            }
            Item::Household | Item::Compact => numbers::compact(text).map(Cow::Owned),
        };
        let reason = match item {
            Item::PersonalId | Item::OldId | Item::IdNumber => ErrorReason::IdStructureInvalid,
            _ => ErrorReason::FieldInvalid,
        };
        let read = read.map_err(|detail| reject(reason, "", detail))?;
        Ok(Some(read.into_owned()))
    }
}

/// Whether a text is a statement instead of a name: "Không có", "Đã mất", "Từ trần". Diacritics matter, because Khổng is a family name.
fn names_nobody(text: &str) -> bool {
    let lower = plain(text);
    let words: Vec<&str> = lower.split_whitespace().collect();
    let is_sentence = words.len() == 1 || (words.len() <= 3 && !text.chars().skip(1).any(char::is_uppercase));
    matches!(words[..], ["không" | "chưa" | "đã", ..] | ["khong" | "x"] | ["khong" | "chua", "co" | "ro"])
        || matches!(words[..], ["liệt", "sĩ" | "sỹ"] | ["vô", "danh"] | ["mồ", "côi"] | ["ly", "hôn"])
        || (is_sentence && deaths::is_in(text))
}

/// Normalizes text for comparison: one Unicode form, without case.
fn plain(text: &str) -> String {
    text.nfc().collect::<String>().to_lowercase()
}

/// Splits a whole name: the first word is the family name, the last the given name, and the rest the middle name. A
/// single word is a given name: many people of the highlands have only that.
fn whole_name(text: &str) -> Value {
    let words: Vec<_> = text.split(' ').filter(|word| !word.is_empty()).collect();
    match words.as_slice() {
        [family, middle @ .., given] => json!({"family": family, "middle": middle.join(" "), "given": given}),
        words => json!({"given": words.concat()}),
    }
}
