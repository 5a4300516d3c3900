//! Age limits.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Gender, PartialDate, Person, Rejection};

use crate::date::surely_before;
use crate::law::{MAN_MARRIES, WOMAN_MARRIES};
use crate::level::has_current_rules;
use crate::other_rules;

pub(crate) fn marriage_age(person: &Person) -> u32 {
    if person.gender() == Gender::Male { MAN_MARRIES } else { WOMAN_MARRIES }
}

pub(crate) fn check_marriage_age(
    person: &Person,
    on: &PartialDate,
    field: &str,
    level: u32,
) -> Result<(), Rejection> {
    // Rules may differ between builds only in cluster versions in which the leader alone decides.
    let later = if !has_current_rules(level) { 0 } else { other_rules::later_marriage() };
    if younger(person, marriage_age(person) + later, on) {
        let detail = api::MARRIAGE_UNDER_AGE;
        return Err(reject(ErrorReason::EventConflict, field, detail));
    }
    Ok(())
}

/// Whether a person is certainly younger than this many years on a day.
pub(crate) fn younger(person: &Person, years: u32, on: &PartialDate) -> bool {
    let birthday = person.birth_date.map(|born| PartialDate { year: born.year + years, ..born });
    birthday.is_some_and(|birthday| surely_before(on, &birthday))
}
