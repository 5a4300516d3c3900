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

use super::people::Person;
use super::vocabulary::Kind;
use super::{Column, fields};
use crate::import::columns::{Detailed, FieldPath, ID_NUMBER};
use crate::import::values::{FAMILY_AND_MIDDLE, MIDDLE_AND_GIVEN};
use crate::m;

/// The user's answer for each column header. A text that is no answer dismisses the column.
pub type Corrections = BTreeMap<String, String>;

/// The answer that dismisses a column.
pub const IGNORED: &str = "ignored";

/// The answer that accepts the inferred meaning of a column.
pub const CONFIRMED: &str = "confirmed";

/// The fields that an answer can assign to a column.
pub fn fields_of_titles() -> impl Iterator<Item = &'static str> {
    const OWN: &str = "id_number personal_id old_id_numbers birth_name birth_name.family_and_middle birth_name.family birth_name.middle \
        birth_name.given birth_date gender gender:1=male gender:1=female place_of_origin.detail birth_place.detail \
        birth_registration_place.detail permanent_residence.detail permanent_residence.unit_code current_residence.detail \
        relations[0].name relations[1].name relations[2].name";
    let plain =
        fields::PLAIN.into_iter().filter(|(kind, _)| *kind != Kind::FileNumber).map(|(_, field)| field);
    OWN.split(' ').chain([fields::PASSPORT]).chain(plain)
}

/// The field that an answer assigns, and the text after its `@`.
pub fn assignment(answer: &str) -> Option<(&'static str, Option<&str>)> {
    let (field, whose) = answer.split_once('@').map_or((answer, None), |(field, whose)| (field, Some(whose)));
    Some((fields_of_titles().find(|known| *known == field)?, whose))
}

/// Applies the answers. A field that the user gives to a column is taken from the column that had it.
pub(super) fn apply(columns: &mut [Column<'_>], people: &mut Vec<Person>, corrections: &Corrections) {
    let used = columns.iter().filter(|column| !column.entries().is_empty());
    let mut owners: BTreeMap<String, usize> =
        used.map(|column| (column.name.clone(), column.person)).collect();
    for at in 0..columns.len() {
        let Some(answer) = corrections.get(&columns[at].name) else { continue };
        if let Some((field, whose)) = assignment(answer) {
            let person = whose.map_or(0, |whose| {
                *owners.entry(whose.to_owned()).or_insert_with(|| {
                    people.push(Person::default());
                    people.len() - 1
                })
            });
            let entry =
                field.strip_prefix("gender:1=").map_or_else(|| Detailed::of(field), fields::gender_codes);
            for other in columns
                .iter_mut()
                .filter(|it| it.person == person && it.fields().any(|own| overlap(own, &entry.field)))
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
fn overlap(own: &str, field: &str) -> bool {
    let is_name_part = |one: &str, other: &str| {
        [FAMILY_AND_MIDDLE, MIDDLE_AND_GIVEN].contains(&one)
            && other.strip_prefix("birth_name.").is_some_and(|part| one.contains(part))
    };
    (field != ID_NUMBER && FieldPath::new(own).meets(&FieldPath::new(field)))
        || is_name_part(own, field)
        || is_name_part(field, own)
        || (own == ID_NUMBER && field == "personal_id")
}
