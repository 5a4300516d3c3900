//! Validates a record's credentials (cards, licenses and certificates), its electronic identity account, and its provenance (the
//! sources of its values).

use dancu_messages::api;
use dancu_proto::registry::{
    Credential, CredentialStatus, CredentialType, EidAccountState, EidLevel, EidState, ErrorReason, Person,
    PersonField, Provenance,
};

use super::super::{
    AGENCY_CHARS, CREDENTIAL_CLASS_CHARS, CREDENTIAL_NUMBER_CHARS, CREDENTIALS, Checked, DOCUMENT_CHARS,
    PLACE_CHARS, PROVENANCE_FIELDS, PROVENANCES, SOURCE_REVISION_CHARS, at, at_most_chars, at_most_items,
    refuse, within,
};
use super::{distinct, free_text, known, optional_date};
use crate::credential::is_later;
use crate::date;
use crate::level::{HIGHEST, has_current_rules, of_credential_type};

/// Maximum characters in a credential's class before cluster version 4.
const SHORT_CLASS_CHARS: usize = 20;

/// Validates a record's credentials, account and provenance.
pub(super) fn papers(person: &Person, prefix: &str, level: u32) -> Checked {
    credentials(&person.credentials, &at(prefix, "credentials"), level)?;
    if let Some(account) = &person.eid_account {
        eid_account(account, &at(prefix, "eid_account"))?;
    }
    let field = at(prefix, "provenance");
    at_most_items(person.provenance.len(), PROVENANCES, &field)?;
    for (i, entry) in person.provenance.iter().enumerate() {
        within(provenance(entry, ""), || format!("{field}[{i}]"))?;
    }
    Ok(())
}

/// A credential at `field`.
pub fn credential(credential: &Credential, field: &str) -> Checked {
    credential_in(credential, field, HIGHEST)
}

/// Like [`credential()`], under the rules of a cluster version.
pub(crate) fn credential_in(credential: &Credential, field: &str, level: u32) -> Checked {
    let c = credential;
    credential_key_in(c.r#type, &c.number, field, level)?;
    let class_chars = if !has_current_rules(level) { SHORT_CLASS_CHARS } else { CREDENTIAL_CLASS_CHARS };
    let texts = [
        ("credential_class", &c.credential_class, class_chars),
        ("issuing_authority", &c.issuing_authority, PLACE_CHARS),
        ("issuing_place", &c.issuing_place, PLACE_CHARS),
        ("source_system", &c.source_system, AGENCY_CHARS),
        ("source_revision", &c.source_revision, SOURCE_REVISION_CHARS),
    ];
    for (name, value, max) in texts {
        free_text(value, max, || at(field, name))?;
    }
    let dates = [
        ("issued_on", &c.issued_on),
        ("expires_on", &c.expires_on),
        ("status_since", &c.status_since),
        ("replaced_issued_on", &c.replaced_issued_on),
    ];
    for (name, value) in dates {
        optional_date(value.as_ref(), || at(field, name))?;
    }
    known::<CredentialStatus>(c.status, || at(field, "status"))?;
    match (&c.issued_on, &c.expires_on) {
        (Some(issued), Some(expires)) if date::surely_before(expires, issued) => {
            refuse(ErrorReason::FieldInvalid, &at(field, "expires_on"), api::DATE_BEFORE_ISSUE)
        }
        _ => Ok(()),
    }
}

/// The key of a credential, its type and number, in the message at `field`.
pub fn credential_key(kind: i32, number: &str, field: &str) -> Checked {
    credential_key_in(kind, number, field, HIGHEST)
}

/// Like [`credential_key`], under the rules of a cluster version.
pub(crate) fn credential_key_in(kind: i32, number: &str, field: &str, level: u32) -> Checked {
    let is_unknown = matches!(CredentialType::try_from(kind), Err(_) | Ok(CredentialType::Unspecified));
    if is_unknown || level < of_credential_type(kind) {
        return refuse(ErrorReason::FieldInvalid, &at(field, "type"), api::CREDENTIAL_TYPE_REQUIRED);
    }
    at_most_chars(number, CREDENTIAL_NUMBER_CHARS, || at(field, "number"))?;
    let character = |c: char| {
        matches!(c, 'A'..='Z' | '0'..='9' | '-' | '/' | '.') || (c == 'Đ' && has_current_rules(level))
    };
    if number.is_empty() || !number.chars().all(character) {
        let detail = api::CREDENTIAL_NUMBER_FORMAT;
        return refuse(ErrorReason::FieldInvalid, &at(field, "number"), detail);
    }
    Ok(())
}

/// A provenance entry at `field`.
pub fn provenance(provenance: &Provenance, field: &str) -> Checked {
    let p = provenance;
    free_text(&p.source_system, AGENCY_CHARS, || at(field, "source_system"))?;
    free_text(&p.document, DOCUMENT_CHARS, || at(field, "document"))?;
    free_text(&p.agency, AGENCY_CHARS, || at(field, "agency"))?;
    optional_date(p.date.as_ref(), || at(field, "date"))?;
    let field = at(field, "fields");
    at_most_items(p.fields.len(), PROVENANCE_FIELDS, &field)?;
    let unknown =
        |&value: &i32| matches!(PersonField::try_from(value), Err(_) | Ok(PersonField::Unspecified));
    if let Some(i) = p.fields.iter().position(unknown) {
        return refuse(ErrorReason::FieldInvalid, &format!("{field}[{i}]"), api::UNKNOWN_FIELD);
    }
    distinct(&p.fields, &field)
}

fn credentials(credentials: &[Credential], field: &str, level: u32) -> Checked {
    at_most_items(credentials.len(), CREDENTIALS, field)?;
    for (i, item) in credentials.iter().enumerate() {
        within(credential_in(item, "", level).and_then(|()| replacement(item)), || format!("{field}[{i}]"))?;
        if credentials[..i].iter().any(|other| other.is(item.r#type, &item.number)) {
            let field = format!("{field}[{i}].number");
            return refuse(ErrorReason::FieldInvalid, &field, api::CREDENTIAL_LISTED_TWICE);
        }
    }
    Ok(())
}

/// Checks that the issue date tells a reissued credential from the one that it replaced.
fn replacement(credential: &Credential) -> Checked {
    let Credential { reissued, issued_on, replaced_issued_on, .. } = credential;
    if !reissued && replaced_issued_on.is_some() {
        return refuse(ErrorReason::FieldInvalid, "replaced_issued_on", api::CREDENTIAL_NOT_REISSUED);
    }
    if *reissued && !is_later(issued_on.as_ref(), replaced_issued_on.as_ref()) {
        return refuse(ErrorReason::FieldInvalid, "issued_on", api::CREDENTIAL_REISSUE_DATE);
    }
    Ok(())
}

fn eid_account(account: &EidAccountState, field: &str) -> Checked {
    if matches!(EidLevel::try_from(account.level), Err(_) | Ok(EidLevel::Unspecified)) {
        return refuse(ErrorReason::FieldInvalid, &at(field, "level"), api::EID_LEVEL_REQUIRED);
    }
    if matches!(EidState::try_from(account.state), Err(_) | Ok(EidState::Unspecified)) {
        return refuse(ErrorReason::FieldInvalid, &at(field, "state"), api::EID_STATE_VALUES);
    }
    if account.state() != EidState::Locked && !account.lock_reason.is_empty() {
        return refuse(
            ErrorReason::FieldInvalid,
            &at(field, "lock_reason"),
            api::EID_LOCK_REASON_ONLY_LOCKED,
        );
    }
    free_text(&account.lock_reason, PLACE_CHARS, || at(field, "lock_reason"))
}
