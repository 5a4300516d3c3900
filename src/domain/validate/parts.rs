//! Checks that are shared by plain writes and life events.

use dancu_proto::registry::{ErrorReason, NewPersonalId, PartialDate, Person, PersonKey, Rejection};

use super::{Checked, as_reason, at, key, refuse, rejection};
use crate::{date, identifier};

/// Checks that a new record sets none of the fields that only the registry writes.
pub(crate) fn new_record<'a>(person: Option<&'a Person>, field: &str) -> Result<&'a Person, Rejection> {
    let refuse = |name: &str, detail| Err(rejection(ErrorReason::FieldInvalid, at(field, name), detail));
    let Some(person) = person else {
        return Err(rejection(ErrorReason::FieldInvalid, field, "required"));
    };
    if person.person_status != 0 {
        return refuse("person_status", "set by SetPersonStatus: leave it out of a new record");
    }
    if person.merged_into != 0 {
        return refuse("merged_into", "set by MergePersons: leave it out of a new record");
    }
    match person.relations.iter().position(|relation| relation.person_uid != 0) {
        Some(i) => refuse(&format!("relations[{i}].person_uid"), "links are made by events: leave it out"),
        None => Ok(person),
    }
}

/// The parameters of a generated personal id.
pub(super) fn new_personal_id(new: &NewPersonalId, field: &str) -> Checked {
    if !identifier::is_place_code(&new.place_code) {
        let field = at(field, "place_code");
        return refuse(ErrorReason::FieldInvalid, &field, "three digits, \"001\" to \"999\"");
    }
    Ok(())
}

pub(super) fn required_date(value: Option<&PartialDate>, field: &str) -> Result<PartialDate, Rejection> {
    let missing = || rejection(ErrorReason::FieldInvalid, field, "required; the year alone is enough");
    let value = value.ok_or_else(missing)?;
    as_reason(date::check(value), ErrorReason::DateInvalid, || field.to_owned())?;
    Ok(*value)
}

pub(super) fn optional_key(value: Option<&PersonKey>, field: &str) -> Checked {
    value.map_or(Ok(()), |value| key(Some(value), field))
}
