//! Validates relatives, marital status and household.

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, HouseholdRole, MaritalStatus, Person, RelatedPerson, RelationKind};

use super::super::{
    Checked, NAME_CHARS, RELATIONS, RESIDENCE_FILE_CHARS, as_reason, at, at_most_chars, at_most_items,
    old_id, personal_id, refuse, within,
};
use super::{is_nationality, known};
use crate::level::{HIGHEST, has_current_rules};
use crate::{date, text};

/// Relations, marital status and household of a record, and the rules between them.
pub(super) fn family(person: &Person, prefix: &str, level: u32) -> Checked {
    let p = person;
    relations(&p.relations, &at(prefix, "relations"), level)?;
    if let Some(i) =
        p.relations.iter().position(|it| it.since.is_some()).filter(|_| !has_current_rules(level))
    {
        let field = at(prefix, &format!("relations[{i}].since"));
        return refuse(ErrorReason::FieldInvalid, &field, api::RELATION_SINCE_NEEDS_UPGRADE);
    }
    known::<MaritalStatus>(p.marital_status, || at(prefix, "marital_status"))?;
    let linked = |r: &RelatedPerson| r.kind() == RelationKind::Spouse && r.person_uid != 0;
    if p.relations.iter().any(linked) && p.marital_status() != MaritalStatus::Married {
        let field = at(prefix, "marital_status");
        return refuse(ErrorReason::FieldInvalid, &field, api::RELATION_SPOUSE_NEEDS_MARRIED);
    }
    household(p, prefix, level)
}

/// Validates the related person at `field`, which may be a statement from a document or a link.
pub fn related_person(related: &RelatedPerson, field: &str) -> Checked {
    related_person_in(related, field, HIGHEST)
}

/// Like [`related_person`], under the rules of a cluster version.
pub(in super::super) fn related_person_in(related: &RelatedPerson, field: &str, level: u32) -> Checked {
    let r = related;
    let refuse_part = |reason, name, detail| refuse(reason, &at(field, name), detail);
    let is_unknown =
        r.kind() == RelationKind::SpouseUntilDeath && (r.person_uid == 0 || !has_current_rules(level));
    if is_unknown || r.kind() == RelationKind::Unspecified {
        return refuse_part(ErrorReason::FieldInvalid, "kind", api::RELATION_KIND_REQUIRED);
    }
    if !r.name.is_empty() {
        if r.person_uid != 0 {
            return refuse_part(ErrorReason::FieldInvalid, "name", api::RELATION_NAME_IN_LINK);
        }
        at_most_chars(&r.name, NAME_CHARS, || at(field, "name"))?;
        as_reason(text::check_name(&r.name), ErrorReason::NameCharset, || at(field, "name"))?;
    }
    if !r.personal_id.is_empty() {
        within(personal_id(&r.personal_id, ""), || at(field, "personal_id"))?;
    }
    if !r.old_id_number.is_empty() {
        within(old_id(&r.old_id_number, ""), || at(field, "old_id_number"))?;
    }
    if !r.nationality.is_empty() && !is_nationality(&r.nationality, level) {
        let detail = api::COUNTRY_CODE_OPTIONAL_FORMAT;
        return refuse_part(ErrorReason::FieldInvalid, "nationality", detail);
    }
    let Some(since) = &r.since else { return Ok(()) };
    if r.kind() != RelationKind::Spouse {
        return refuse_part(ErrorReason::FieldInvalid, "since", api::RELATION_SINCE_ONLY_SPOUSE);
    }
    as_reason(date::check(since), ErrorReason::DateInvalid, || at(field, "since"))
}

fn relations(relations: &[RelatedPerson], field: &str, level: u32) -> Checked {
    at_most_items(relations.len(), RELATIONS, field)?;
    for (i, related) in relations.iter().enumerate() {
        within(related_person_in(related, "", level), || format!("{field}[{i}]"))?;
        let before = &relations[..i];
        let single =
            matches!(related.kind(), RelationKind::Father | RelationKind::Mother | RelationKind::Spouse);
        if single && before.iter().any(|other| other.kind == related.kind) {
            let field = format!("{field}[{i}].kind");
            return refuse(ErrorReason::FieldInvalid, &field, api::RELATION_KIND_REPEATED);
        }
        let same =
            |other: &RelatedPerson| other.kind == related.kind && other.person_uid == related.person_uid;
        if related.person_uid != 0 && before.iter().any(same) {
            let field = format!("{field}[{i}]");
            return refuse(ErrorReason::FieldInvalid, &field, api::DUPLICATE_ITEM);
        }
    }
    Ok(())
}

/// Whether the characters are valid in a residence file's number.
pub fn is_residence_file(number: &str, level: u32) -> bool {
    let between = |byte| level > 0 && matches!(byte, b'-' | b'/');
    number.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || between(byte))
}

fn household(person: &Person, prefix: &str, level: u32) -> Checked {
    let file = &person.residence_file_no;
    let field = at(prefix, "residence_file_no");
    at_most_chars(file, RESIDENCE_FILE_CHARS, || field.clone())?;
    if !is_residence_file(file, level) {
        let detail = match level {
            0 => api::HOUSEHOLD_FILE_FORMAT_V0,
            _ => api::HOUSEHOLD_FILE_FORMAT,
        };
        return refuse(ErrorReason::FieldInvalid, &field, detail);
    }
    if person.is_dead() && !file.is_empty() {
        return refuse(ErrorReason::FieldInvalid, &field, api::HOUSEHOLD_MEMBER_DECEASED);
    }
    let field = at(prefix, "household_role");
    known::<HouseholdRole>(person.household_role, || field.clone())?;
    if file.is_empty() && person.household_role() != HouseholdRole::Unspecified {
        return refuse(ErrorReason::FieldInvalid, &field, api::HOUSEHOLD_ROLE_NEEDS_FILE);
    }
    Ok(())
}
