//! Validates addresses and residences, including the start and end dates of a residence.

use dancu_messages::api;
use dancu_proto::registry::{Address, ErrorReason, PartialDate, Person, TemporaryResidence, UnitEdition};

use super::super::{Checked, DETAIL_CHARS, LIST_ITEMS, at, at_most_items, refuse, within};
use super::{free_text, is_alpha2, optional_date};
use crate::date;
use crate::fields::RESIDENCE_SINCE;
use crate::level::has_current_rules;
use crate::units::addresses;

/// Validates every address in a record, and its declaration of absence.
pub(super) fn residences(person: &Person, prefix: &str) -> Checked {
    for (name, value) in addresses(person) {
        within(address(value, ""), || at(prefix, name))?;
    }
    let field = at(prefix, "temporary_residences");
    at_most_items(person.temporary_residences.len(), LIST_ITEMS, &field)?;
    for (i, residence) in person.temporary_residences.iter().enumerate() {
        within(temporary_residence(residence, ""), || format!("{field}[{i}]"))?;
    }
    match &person.absence {
        Some(absence) => period(absence.since.as_ref(), absence.until.as_ref(), &at(prefix, "absence")),
        None => Ok(()),
    }
}

/// Validates the date of the last permanent move. `command::rules::checks` compares it with the birth date and with today.
pub(super) fn residence_since(person: &Person, prefix: &str, level: u32) -> Checked {
    let Some(since) = &person.permanent_residence_since else { return Ok(()) };
    let field = at(prefix, RESIDENCE_SINCE);
    if !has_current_rules(level) {
        return refuse(ErrorReason::FieldInvalid, &field, api::RELATION_SINCE_NEEDS_UPGRADE);
    }
    if person.permanent_residence.is_none() {
        return refuse(ErrorReason::FieldInvalid, &field, api::RESIDENCE_SINCE_NEEDS_ADDRESS);
    }
    optional_date(Some(since), || field)
}

/// Validates an address, which is either a unit in Viet Nam with its edition or a foreign country, plus a detail. The same rules
/// apply to an address in a claim, after its detail is normalized.
pub fn address(address: &Address, field: &str) -> Checked {
    let a = address;
    let refuse_part = |name, detail| refuse(ErrorReason::FieldInvalid, &at(field, name), detail);
    if !a.country.is_empty() && !is_alpha2(&a.country) {
        return refuse_part("country", api::COUNTRY_CODE_OPTIONAL_FORMAT);
    }
    let Ok(edition) = UnitEdition::try_from(a.unit_edition) else {
        return refuse_part("unit_edition", api::UNKNOWN_EDITION);
    };
    let home = a.country.is_empty() || a.country == "VN";
    if a.unit_code.is_empty() {
        if home {
            return refuse_part("unit_code", api::ADDRESS_UNIT_REQUIRED);
        }
        if edition != UnitEdition::Unspecified {
            return refuse_part("unit_edition", api::ADDRESS_EDITION_WITHOUT_UNIT);
        }
    } else {
        if !home {
            return refuse_part("unit_code", api::ADDRESS_UNIT_ABROAD);
        }
        let lengths: &[usize] = match edition {
            UnitEdition::Unspecified => return refuse_part("unit_edition", api::ADDRESS_EDITION_REQUIRED),
            UnitEdition::V63 => &[2, 3, 5],
            UnitEdition::V34 => &[2, 5],
        };
        let digits = a.unit_code.bytes().all(|byte| byte.is_ascii_digit());
        if !digits || !lengths.contains(&a.unit_code.len()) {
            return refuse_part("unit_code", api::ADDRESS_UNIT_FORMAT);
        }
    }
    free_text(&a.detail, DETAIL_CHARS, || at(field, "detail"))
}

/// The period from `since` to `until` of the message at `field`; either may be open.
pub fn period(since: Option<&PartialDate>, until: Option<&PartialDate>, field: &str) -> Checked {
    optional_date(since, || at(field, "since"))?;
    optional_date(until, || at(field, "until"))?;
    match (since, until) {
        (Some(since), Some(until)) if date::surely_before(until, since) => {
            refuse(ErrorReason::FieldInvalid, &at(field, "until"), api::DATE_BEFORE_SINCE)
        }
        _ => Ok(()),
    }
}

fn temporary_residence(residence: &TemporaryResidence, field: &str) -> Checked {
    let Some(value) = &residence.address else {
        return refuse(ErrorReason::FieldInvalid, &at(field, "address"), api::REQUIRED);
    };
    address(value, &at(field, "address"))?;
    period(residence.since.as_ref(), residence.until.as_ref(), field)
}
