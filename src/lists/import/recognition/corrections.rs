//! Applies what the user says about columns. An *answer* is one of these texts:
//!
//! | answer | meaning |
//! |---|---|
//! | `ignored` | The column is dismissed. |
//! | `confirmed` | The column keeps the meaning that was inferred for it. |
//! | `birth_date` | The column holds this field of the first person. |
//! | `birth_date@CCCD vợ` | It holds this field of the person who has the column `CCCD vợ`. Any other text after `@` adds a person. |
//!
//! An answer refers to a column and not to a person's number, because the numbers depend on which columns a file fills.

use std::collections::BTreeMap;
use std::fmt;

use super::field::{Entry, Field, Line, Place};
use super::people::Person;
use super::vocabulary::Kind;
use super::{Column, fields};
use crate::m;

/// The user's answer for each column header. A text that is no answer dismisses the column.
pub type Corrections = BTreeMap<String, String>;

/// The answer that dismisses a column.
pub const IGNORED: &str = "ignored";

/// The answer that accepts the inferred meaning of a column.
pub const CONFIRMED: &str = "confirmed";

/// What an answer says that a column holds.
#[derive(Clone, Copy)]
pub enum Assignment {
    Field(Field),
    /// The gender as 0 or 1, where 1 stands for this one.
    GenderCodes(&'static str),
}

/// The text of the answer.
impl fmt::Display for Assignment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Field(field) => write!(f, "{field}"),
            Self::GenderCodes(one) => write!(f, "gender:1={one}"),
        }
    }
}

/// Everything that an answer can assign to a column.
pub fn assignments() -> impl Iterator<Item = Assignment> {
    use Field as F;
    let identity = [
        F::IdNumber,
        F::PersonalId,
        F::OldId,
        F::Name,
        F::FamilyAndMiddle,
        F::Family,
        F::Middle,
        F::Given,
        F::BirthDate,
        F::Gender,
    ];
    let places = [Place::Origin, Place::Birth, Place::Registration, Place::Permanent]
        .map(|place| F::Address(place, Line::Detail));
    let others = [
        F::Address(Place::Permanent, Line::UnitCode),
        F::Address(Place::Current, Line::Detail),
        F::Father,
        F::Mother,
        F::Spouse,
        F::Passport,
    ];
    let plain =
        fields::PLAIN.into_iter().filter(|(kind, _)| *kind != Kind::FileNumber).map(|(_, field)| field);
    let rest = places.into_iter().chain(others).chain(plain).map(Assignment::Field);
    identity
        .map(Assignment::Field)
        .into_iter()
        .chain(["male", "female"].map(Assignment::GenderCodes))
        .chain(rest)
}

/// What an answer assigns, and the text after its `@`.
pub fn assignment(answer: &str) -> Option<(Assignment, Option<&str>)> {
    let (field, whose) = answer.split_once('@').map_or((answer, None), |(field, whose)| (field, Some(whose)));
    Some((assignments().find(|known| known.to_string() == field)?, whose))
}

/// Applies the answers. A field that the user gives to a column is taken from the column that had it.
pub(super) fn apply(columns: &mut [Column<'_>], people: &mut Vec<Person>, corrections: &Corrections) {
    let used = columns.iter().filter(|column| !column.entries().is_empty());
    let mut owners: BTreeMap<String, usize> =
        used.map(|column| (column.name.clone(), column.person)).collect();
    for at in 0..columns.len() {
        let Some(answer) = corrections.get(&columns[at].name) else { continue };
        if let Some((assigned, whose)) = assignment(answer) {
            let person = whose.map_or(0, |whose| {
                *owners.entry(whose.to_owned()).or_insert_with(|| {
                    people.push(Person::default());
                    people.len() - 1
                })
            });
            let entry = match assigned {
                Assignment::Field(field) => Entry::of(field),
                Assignment::GenderCodes(one) => fields::gender_codes(one),
            };
            for other in columns
                .iter_mut()
                .filter(|it| it.person == person && it.fields().any(|own| overlap(own, entry.field)))
            {
                other.doubt = other.is_answered.then_some(m::LAYOUT_COLUMN_DUPLICATE);
                other.leave(m::LAYOUT_COLUMN_REPLACED);
            }
            (columns[at].choice, columns[at].person) = (Some(Ok(vec![entry])), person);
        } else if answer != CONFIRMED {
            columns[at].leave(m::LAYOUT_COLUMN_EXCLUDED);
        } else if columns[at].entries().is_empty() {
            continue;
        }
        (columns[at].doubt, columns[at].is_answered) = (None, true);
    }
}

/// Whether a column for the field `own` cannot stay beside one for `field`.
fn overlap(own: Field, field: Field) -> bool {
    match own {
        Field::IdNumber => field == Field::PersonalId,
        _ => own == field || own.contains(field) || field.contains(own),
    }
}
