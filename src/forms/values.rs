//! The types of the values that clerks enter in command-line options and form fields. The parsers accept everyday notation, such
//! as `17/05/1990` for a date. See `dancu_lists::import::typed`.

use std::ffi::OsStr;
use std::num::NonZeroU32;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command, ValueEnum};
use dancu_domain::book;
use dancu_domain::{card, units};
use dancu_lists::import::{address, is_called, typed};
use dancu_proto::registry::WriteKind;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Address, Attribute, FactKind, Gender, HouseholdRole, Party, PersonKey, ResidenceKind, UnitEdition, claim,
};
use dancu_ui::json;
use dancu_ui::language::{Message, localize};
use dancu_ui::places;
use serde_json::{Value, json};

use super::names::capitalize;
use crate::m;

/// Parses a string into its JSON value. The error says what was expected.
type Read = fn(&str) -> Result<Value, Message>;

/// A value type: how a value is parsed and presented.
#[derive(Clone)]
pub struct As {
    /// The placeholder in the help.
    pub name: &'static str,
    pub read: Read,
    /// The input type in a form. It is ignored if `words` returns any choices.
    pub input: Input,
    /// Returns the API's enum values for this type, or nothing if it is not an enum.
    pub words: fn() -> Vec<PossibleValue>,
}

/// The input type of a form field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// Any text.
    Text,
    Date,
    /// An identifier of a person.
    Person,
    /// An address.
    Address,
    /// Yes or no.
    Flag,
    /// One of these API enum values. The first is preselected, and is an empty string if there is no default.
    Choice(Vec<String>),
}

const fn of(input: Input, name: &'static str, read: Read) -> As {
    As { name, read, input, words: Vec::new }
}

/// Any text.
pub const fn text(name: &'static str) -> As {
    of(Input::Text, name, |text| Ok(json!(text)))
}

/// One of the values of an enum.
const fn one_of<T: ValueEnum + 'static>(name: &'static str, read: Read) -> As {
    let words = || T::value_variants().iter().filter_map(ValueEnum::to_possible_value).collect();
    As { name, read, input: Input::Text, words }
}

/// A flag, which is true if present.
pub const FLAG: As = of(Input::Flag, "", |_| Ok(json!(true)));
/// An identifier of a person.
pub const PERSON: As = of(Input::Person, "PERSON", person);
/// An identifier of a second person.
pub const OTHER: As = of(Input::Person, "OTHER", person);
pub const DATE: As = of(Input::Date, "DATE", |text| {
    // The QR code of a card has dates such as 20122026.
    let is_compact = text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit());
    typed("birth_date", text).or_else(|why| match is_compact {
        true => typed("birth_date", &format!("{}/{}/{}", &text[..2], &text[2..4], &text[4..])),
        false => Err(why),
    })
});
/// A full name.
pub const NAME: As = of(Input::Text, "NAME", |text| typed("birth_name", &capitalize(text)));
/// The name of a person who has no record.
pub const STATED: As =
    of(Input::Text, "NAME", |text| Ok(json!({ "name": typed("relations[0].name", &capitalize(text))? })));
/// An address, given by the names of its administrative units.
pub const ADDRESS: As = of(Input::Address, "ADDRESS", |text| Ok(json!(address(text)?)));
/// An ethnicity, by its name or code.
pub const ETHNICITY: As = of(Input::Text, "ETHNICITY", |text| typed("ethnicity", text));
/// A nationality, by the name of the country or its code.
pub const NATIONALITY: As = of(Input::Text, "NATIONALITY", |text| {
    let mut all = Vec::new();
    for one in text.split([',', ';']) {
        all.extend(typed("nationalities", one.trim())?.as_array().into_iter().flatten().cloned());
    }
    Ok(all.into())
});
/// One nationality.
pub(crate) const COUNTRY: As =
    of(Input::Text, "NATIONALITY", |text| Ok(typed("nationalities", text)?[0].clone()));
/// The number of a document.
pub const DOCUMENT: As = of(Input::Text, "DOCUMENT", |text| Ok(json!({ "document": text })));
/// The code of a place of birth registration.
pub const PLACE: As = of(Input::Text, "PLACE", |text| Ok(json!(place(text)?.0)));
/// Like [`PLACE`], but wrapped in a request for a new personal id. A commune is kept under [`COMMUNE`].
pub const NEW_ID: As = of(Input::Text, "PLACE", |text| {
    Ok(match place(text)? {
        (code, None) => json!({ "place_code": code }),
        (code, Some(commune)) => json!({ "place_code": code, COMMUNE: commune }),
    })
});

/// The member of a [`NEW_ID`] that is not part of the request for the id.
pub(crate) const COMMUNE: &str = "commune";
/// A personal id, which may have been canceled.
pub const NUMBER: As = of(Input::Text, "NUMBER", |text| match text.parse() {
    Ok(PersonKey { key: Some(Key::PersonalId(number)) }) => Ok(json!(number)),
    _ => Err(m::VALUE_INVALID_PERSONAL_ID.into()),
});
/// The text that clears a list. A form needs it, because it ignores an empty field.
pub const NONE: &str = "-";
/// Comma-separated telephone numbers. An empty string or [`NONE`] clears the list.
pub const PHONES: As = of(Input::Text, "NUMBERS", |text| {
    if ["", NONE].contains(&text.trim()) { Ok(json!([])) } else { typed("phone_numbers", text) }
});
/// Comma-separated email addresses. An empty string or [`NONE`] clears the list.
pub const EMAILS: As = of(Input::Text, "ADDRESSES", |text| {
    Ok(text.split([',', ';']).map(str::trim).filter(|address| !["", NONE].contains(address)).collect())
});
pub const GENDER: As =
    one_of::<Gender>("GENDER", |text| check_enum::<Gender>(typed("gender", text)?, m::VALUE_INVALID_GENDER));
/// The relationship to the head of the household.
pub const ROLE: As = one_of::<HouseholdRole>("ROLE", |text| {
    check_enum::<HouseholdRole>(typed("household_role", text)?, m::VALUE_INVALID_ROLE)
});
/// A kind of residence, by its name in the API.
pub const RESIDENCE: As =
    one_of::<ResidenceKind>("KIND", |text| check_enum::<ResidenceKind>(json!(text), Message::verbatim("")));

/// A kind of fact, by its name in the API.
pub const FACT: As =
    one_of::<FactKind>("KIND", |text| check_enum::<FactKind>(json!(text), Message::verbatim("")));
/// A kind of act that has a register book.
pub const ACT: As = As {
    name: "KIND",
    input: Input::Text,
    words: || book::KINDS.iter().map(|(kind, _)| PossibleValue::new(dancu_ui::json::word(*kind))).collect(),
    read: |text| check_enum::<WriteKind>(json!(text), Message::verbatim("")),
};
/// The number of an entry in a register book, without its year.
pub const ENTRY_NUMBER: As = of(Input::Text, "NUMBER", |text| {
    text.parse::<NonZeroU32>().map(|number| json!(number)).map_err(|_| m::VALUE_INVALID_ENTRY_NUMBER.into())
});
/// The number of a fact.
pub const ORDINAL: As = of(Input::Text, "NUMBER", |text| {
    text.parse::<NonZeroU32>().map(|number| json!(number)).map_err(|_| m::VALUE_INVALID_FACT_NUMBER.into())
});

/// The member of a [`PERSON`] that has the name and birth date which came with the number.
pub(crate) const PARTY: &str = "party";
/// The member of a [`PERSON`] that is present if they were typed.
pub(crate) const TYPED: &str = "typed";

/// Parses a person key, the QR code of an identity card, or a personal id, name and birth date with commas between them.
fn person(text: &str) -> Result<Value, Message> {
    if card::looks_like_qr(text) {
        let card = card::parse(text, "").map_err(|rejection| rejection.message())?;
        let mut party = Party { personal_id: card.personal_id, ..Party::default() };
        for claim in card.claims {
            match (claim.attribute(), claim.value) {
                (Attribute::FullName, Some(claim::Value::Text(name))) => party.name = name,
                (Attribute::BirthDate, Some(claim::Value::Date(born))) => party.birth_date = Some(born),
                _ => {}
            }
        }
        return Ok(json!({ "personal_id": party.personal_id, PARTY: party }));
    }
    match text.split(',').map(str::trim).collect::<Vec<_>>()[..] {
        [_] => PersonKey::parse(text).map(|person| json!(person)),
        [number, name, born] => {
            let party = json!({ "personal_id": (NUMBER.read)(number)?, "name": name, "birth_date": (DATE.read)(born)? });
            Ok(json!({ "personal_id": party["personal_id"], PARTY: party, TYPED: true }))
        }
        _ => Err(m::VALUE_INVALID_PARTY.into()),
    }
}

impl TypedValueParser for As {
    type Value = Value;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<Value, clap::Error> {
        let read = self.read;
        (move |text: &str| read(text).map_err(localize)).parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        let words = (self.words)();
        if words.is_empty() { None } else { Some(Box::new(words.into_iter())) }
    }
}

/// Checks that a JSON value is a valid value of the enum `T`.
fn check_enum<T: serde::de::DeserializeOwned>(
    word: Value,
    expected: impl Into<Message>,
) -> Result<Value, Message> {
    json::read_value::<T>(&word).map(|_| word).map_err(|_| expected.into())
}

/// Parses a place of birth registration: a 3-digit code, the name of a province before July 2025, or a commune. Returns the code for a
/// personal id, which is that of the former province, and the commune if there is one.
fn place(text: &str) -> Result<(String, Option<Address>), Message> {
    if text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok((text.to_owned(), None));
    }
    let is_province = |unit: &&units::Unit| unit.edition == UnitEdition::V63 && unit.code.len() == 2;
    if let Some(province) = units::all().iter().filter(is_province).find(|unit| is_called(unit.name, text)) {
        return Ok((format!("0{}", province.code), None));
    }
    let commune = unit_address(text)
        .map_err(|why| if text.contains(',') { why } else { m::VALUE_INVALID_PLACE.into() })?;
    let province = units::Territory::of(Some(&commune)).province(UnitEdition::V63);
    let province =
        province.filter(|unit| is_province(unit) && !places::map().communes_of(&commune).is_empty());
    Ok((format!("0{}", province.ok_or(m::VALUE_INVALID_PLACE)?.code), Some(commune)))
}

/// Parses an address. Five digits are the code of a commune of today.
fn unit_address(text: &str) -> Result<Address, Message> {
    let commune = places::map().commune(text.trim()).map(|commune| format!("{}@v34", commune.code));
    address(commune.as_deref().unwrap_or(text))
}

/// Parses a commune of today: its code, or its name and province.
///
/// # Errors
/// If the text names no commune, or several.
pub fn commune(text: &str) -> Result<&'static units::Unit, Message> {
    let address = unit_address(text)?;
    let commune =
        places::map().commune(&address.unit_code).filter(|_| address.unit_edition() == UnitEdition::V34);
    commune.ok_or_else(|| m::VALUE_INVALID_COMMUNE.into())
}
