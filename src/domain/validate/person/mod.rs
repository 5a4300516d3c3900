//! Validates a person record: each field, and the cross-field rules.
//!
//! * `mod.rs`: the record as a whole, names, numbers, birth and death.
//! * `address.rs`: addresses, residences and absence.
//! * `family.rs`: relations, marital status, household.
//! * `traits.rs`: ethnicity, religion, contacts, and additional information (extensions).
//! * `papers.rs`: documents (credentials), the electronic identity account, and the sources of the record's values (provenance).

mod address;
mod family;
mod papers;
#[cfg(test)]
mod tests;
mod traits;

use dancu_messages::api;
use dancu_proto::registry::{
    ErrorReason, Gender, PartialDate, Person, PersonField as F, PersonName, PersonStatus, PhysicalStatus,
    PhysicalStatusKind, UnitEdition,
};
use prost::Message;

use super::parts::required_date;
use super::{
    Checked, LIST_ITEMS, NAME_CHARS, NAME_PART_CHARS, NATIONALITIES, RECORD_BYTES, as_reason, at,
    at_most_chars, at_most_items, old_id, personal_id, refuse, within,
};
use crate::fields::{Fields, PROVENANCE_NUMBER, RESIDENCE_SINCE_NUMBER};
use crate::level::VERSION_7;
use crate::level::{CHANGES, HIGHEST, has_current_rules};
use crate::matching::is_without_country;
use crate::units;
use crate::{date, identifier, text};

pub use address::{address, period};
pub(super) use family::related_person_in;
pub use family::{is_residence_file, related_person};
pub use papers::{credential, credential_key, provenance};
pub(crate) use papers::{credential_in, credential_key_in};

/// The start of 2025, in milliseconds since 1970. No dancu log is older. A clock that shows an earlier time has never been set,
/// so it cannot be used to decide whether a date is in the future.
const FIRST_LOG_MS: u64 = 1_735_689_600_000;
/// A day, in milliseconds.
const DAY_MS: u64 = 86_400_000;

// The fields that each check reads. A test requires every field to be in one of these lists.
const NAMES_FIELDS: &[F] = &[F::BirthName, F::OtherNames];
const NUMBERS_FIELDS: &[F] =
    &[F::BirthDate, F::Gender, F::PersonalId, F::CancelledPersonalIds, F::OldIdNumbers, F::PhysicalStatus];
const NATIONALITIES_FIELDS: &[F] = &[F::Nationalities];
const ADDRESSES_FIELDS: &[F] = &[
    F::BirthPlace,
    F::BirthRegistrationPlace,
    F::PlaceOfOrigin,
    F::PermanentResidence,
    F::CurrentResidence,
    F::TemporaryResidences,
    F::Absence,
];
const RESIDENCE_SINCE_FIELDS: &[F] = &[F::PermanentResidence];
const FAMILY_FIELDS: &[F] =
    &[F::Relations, F::MaritalStatus, F::ResidenceFileNo, F::HouseholdRole, F::PhysicalStatus];
const TRAITS_FIELDS: &[F] = &[
    F::Ethnicity,
    F::EthnicityName,
    F::Religion,
    F::BloodType,
    F::PhoneNumbers,
    F::EmailAddresses,
    F::Extensions,
];
const DOCUMENTS_FIELDS: &[F] = &[F::Credentials, F::EidAccount];

/// Validates a whole record before it is stored, ignoring `uid` and `record_revision`. `prefix` is the record's path in the
/// request, usually "person". Fields that callers may not write are checked elsewhere, so links and merged records pass here.
pub fn person(person: &Person, prefix: &str) -> Checked {
    person_after(Fields::ALL, person, prefix, HIGHEST)
}

/// Like [`person()`], for a record in which some fields have `changed`. The other parts are skipped, because they were validated when
/// they were stored. `level` is the cluster version under which the command is decided.
pub(crate) fn person_after(changed: Fields, person: &Person, prefix: &str, level: u32) -> Checked {
    let p = person;
    let has_changed = |fields: &[F]| fields.iter().any(|field| changed.has(*field));

    if has_changed(NAMES_FIELDS) {
        birth_name(p.birth_name.as_ref(), &at(prefix, "birth_name"), level)?;
        other_names(&p.other_names, &at(prefix, "other_names"))?;
    }
    if has_changed(NUMBERS_FIELDS) {
        numbers(p, prefix)?;
    }
    if has_changed(NATIONALITIES_FIELDS) {
        nationalities(&p.nationalities, &at(prefix, "nationalities"), level)?;
    }
    if has_changed(ADDRESSES_FIELDS) {
        address::residences(p, prefix)?;
    }
    if has_changed(RESIDENCE_SINCE_FIELDS) || changed.contains_number(RESIDENCE_SINCE_NUMBER) {
        address::residence_since(p, prefix, level)?;
    }
    if has_changed(FAMILY_FIELDS) {
        family::family(p, prefix, level)?;
    }
    if has_changed(TRAITS_FIELDS) {
        traits::traits(p, prefix)?;
    }
    if has_changed(DOCUMENTS_FIELDS) || changed.contains_number(PROVENANCE_NUMBER) {
        papers::papers(p, prefix, level)?;
    }
    super::protection::all(&p.protections, || at(prefix, "protections"))?;
    if !p.unconfirmed_provinces.is_empty() {
        crate::policy::check::unconfirmed(
            &p.unconfirmed_provinces,
            &at(prefix, "unconfirmed_provinces"),
            level,
        )?;
    }
    if !p.registering_unit.is_empty()
        && (level < VERSION_7
            || (units::find(UnitEdition::V34, &p.registering_unit).is_none()
                && !units::may_be_commune(&p.registering_unit)))
    {
        return refuse(
            ErrorReason::FieldInvalid,
            &at(prefix, "registering_unit"),
            api::RECORD_REGISTERING_UNIT,
        );
    }
    person_status(p, prefix)?;
    if p.encoded_len() > RECORD_BYTES {
        return refuse(ErrorReason::TooLarge, prefix, api::RecordTooLarge { max: RECORD_BYTES });
    }
    Ok(())
}

/// Validates birth date, gender, physical status, and the numbers that must agree with them.
fn numbers(p: &Person, prefix: &str) -> Checked {
    let birth = required_date(p.birth_date.as_ref(), &at(prefix, "birth_date"))?;
    let gender = match p.gender() {
        Gender::Unspecified => {
            return refuse(ErrorReason::FieldInvalid, &at(prefix, "gender"), api::RECORD_GENDER_VALUES);
        }
        stated => stated,
    };
    if !p.personal_id.is_empty() {
        let checked = identifier::check_structure(&p.personal_id, &birth, gender);
        as_reason(checked, ErrorReason::IdStructureInvalid, || at(prefix, "personal_id"))?;
    }
    cancelled_ids(p, &at(prefix, "cancelled_personal_ids"))?;
    old_ids(&p.old_id_numbers, &at(prefix, "old_id_numbers"))?;
    match &p.physical_status {
        Some(status) => physical_status(status, &birth, &at(prefix, "physical_status")),
        None => Ok(()),
    }
}

/// Checks that a birth is not after `time_ms`, milliseconds since 1970. One extra day is allowed, because of time
/// zones. A missing date passes, because another check rejects it.
pub fn born_by(birth: Option<&PartialDate>, time_ms: u64) -> Checked {
    not_in_future(birth, time_ms, 0)
}

/// Like [`born_by`], in a cluster version. From version 4 on, the last valid date is today in Viet Nam.
pub(crate) fn not_in_future(day: Option<&PartialDate>, time_ms: u64, level: u32) -> Checked {
    let latest = match level {
        0..CHANGES => date::day_of(time_ms.saturating_add(DAY_MS)),
        _ => date::day_in_viet_nam(time_ms),
    };
    match day {
        Some(day) if time_ms >= FIRST_LOG_MS && date::surely_before(&latest, day) => {
            refuse(ErrorReason::DateInvalid, "person.birth_date", api::DATE_IN_FUTURE)
        }
        _ => Ok(()),
    }
}

/// Whether the code has the form of ISO 3166-1 alpha-2.
pub(crate) fn is_alpha2(code: &str) -> bool {
    code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_uppercase())
}

/// Whether a code has the form of a nationality in cluster version `level`.
pub(crate) fn is_nationality(code: &str, level: u32) -> bool {
    is_alpha2(code) || (has_current_rules(level) && is_without_country(code))
}

fn birth_name(name: Option<&PersonName>, field: &str, level: u32) -> Checked {
    let Some(name) = name else {
        return refuse(ErrorReason::FieldInvalid, field, api::REQUIRED);
    };
    let parts =
        [("family", &name.family, level < 1), ("middle", &name.middle, false), ("given", &name.given, true)];
    for (part, value, required) in parts {
        if value.is_empty() && !required {
            continue;
        }
        at_most_chars(value, NAME_PART_CHARS, || at(field, part))?;
        as_reason(text::check_name(value), ErrorReason::NameCharset, || at(field, part))?;
    }
    Ok(())
}

fn other_names(names: &[String], field: &str) -> Checked {
    at_most_items(names.len(), LIST_ITEMS, field)?;
    for (i, name) in names.iter().enumerate() {
        at_most_chars(name, NAME_CHARS, || format!("{field}[{i}]"))?;
        as_reason(text::check_name(name), ErrorReason::NameCharset, || format!("{field}[{i}]"))?;
    }
    Ok(())
}

fn optional_date(value: Option<&PartialDate>, field: impl FnOnce() -> String) -> Checked {
    as_reason(value.map_or(Ok(()), date::check), ErrorReason::DateInvalid, field)
}

/// An enum value that this build knows; unspecified is allowed.
fn known<E: TryFrom<i32>>(value: i32, field: impl FnOnce() -> String) -> Checked {
    E::try_from(value).map(drop).or_else(|_| refuse(ErrorReason::FieldInvalid, &field(), api::UNKNOWN_VALUE))
}

/// Text other than names; may be empty.
fn free_text(value: &str, max: usize, field: impl Fn() -> String) -> Checked {
    at_most_chars(value, max, &field)?;
    as_reason(text::check_free(value), ErrorReason::NameCharset, field)
}

fn cancelled_ids(person: &Person, field: &str) -> Checked {
    let ids = &person.cancelled_personal_ids;
    at_most_items(ids.len(), LIST_ITEMS, field)?;
    for (i, id) in ids.iter().enumerate() {
        let item = format!("{field}[{i}]");
        personal_id(id, &item)?;
        if *id == person.personal_id {
            return refuse(ErrorReason::FieldInvalid, &item, api::PERSONAL_ID_ACTIVE_AND_CANCELLED);
        }
    }
    distinct(ids, field)
}

fn old_ids(ids: &[String], field: &str) -> Checked {
    at_most_items(ids.len(), LIST_ITEMS, field)?;
    for (i, id) in ids.iter().enumerate() {
        within(old_id(id, ""), || format!("{field}[{i}]"))?;
    }
    distinct(ids, field)
}

pub(super) fn nationalities(codes: &[String], field: &str, level: u32) -> Checked {
    at_most_items(codes.len(), NATIONALITIES, field)?;
    for (i, code) in codes.iter().enumerate() {
        let invalid = |detail| refuse(ErrorReason::FieldInvalid, &format!("{field}[{i}]"), detail);
        if !is_nationality(code, level) {
            return invalid(if !has_current_rules(level) {
                api::COUNTRY_CODE_FORMAT
            } else {
                api::NATIONALITY_FORMAT
            });
        }
        if is_without_country(code) && codes.len() > 1 {
            return invalid(api::NATIONALITY_NOT_ALONE);
        }
    }
    distinct(codes, field)
}

fn distinct<T: PartialEq>(items: &[T], field: &str) -> Checked {
    match (1..items.len()).find(|&i| items[..i].contains(&items[i])) {
        Some(i) => refuse(ErrorReason::FieldInvalid, &format!("{field}[{i}]"), api::DUPLICATE_ITEM),
        None => Ok(()),
    }
}

fn physical_status(status: &PhysicalStatus, birth: &PartialDate, field: &str) -> Checked {
    let Ok(kind) = PhysicalStatusKind::try_from(status.kind) else {
        return refuse(ErrorReason::FieldInvalid, &at(field, "kind"), api::UNKNOWN_STATUS);
    };
    let Some(since) = &status.since else { return Ok(()) };
    let field = at(field, "since");
    if !matches!(kind, PhysicalStatusKind::Deceased | PhysicalStatusKind::Missing) {
        return refuse(ErrorReason::FieldInvalid, &field, api::RECORD_SINCE_WHILE_ALIVE);
    }
    as_reason(date::check(since), ErrorReason::DateInvalid, || field.clone())?;
    if date::surely_before(since, birth) {
        return refuse(ErrorReason::FieldInvalid, &field, api::DATE_BEFORE_BIRTH);
    }
    Ok(())
}

fn person_status(person: &Person, prefix: &str) -> Checked {
    known::<PersonStatus>(person.person_status, || at(prefix, "person_status"))?;
    if (person.person_status() == PersonStatus::Merged) != (person.merged_into != 0) {
        let field = at(prefix, "merged_into");
        return refuse(ErrorReason::FieldInvalid, &field, api::RECORD_MERGED_INTO_MISMATCH);
    }
    Ok(())
}

#[test]
fn change_of_any_field_is_validated() {
    let checked = [
        NAMES_FIELDS,
        NUMBERS_FIELDS,
        NATIONALITIES_FIELDS,
        ADDRESSES_FIELDS,
        RESIDENCE_SINCE_FIELDS,
        FAMILY_FIELDS,
        TRAITS_FIELDS,
        DOCUMENTS_FIELDS,
    ]
    .concat();
    for field in (1..64).filter_map(|number| F::try_from(number).ok()) {
        assert!(checked.contains(&field), "add {field:?} to the fields of the check that validates it");
    }
}
