//! Validates one write, or a batch.
//!
//! The *frame* of a write is everything except the person records in it. [`super::super::command::decide`], which evaluates
//! writes, uses this module to check only the frame. It validates the records separately, in the form that they have after the
//! write.

use dancu_messages::api;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AssignPersonalId, ChangeCredential, ChangeEid, CreatePerson, CredentialStatus, EidLevel, EidState,
    ErrorReason, PatchPerson, Person, PersonStatus, Rejection, SetPersonStatus, UpdatePerson, Write,
};
use prost::Message;

use super::event::event;
use super::parts::{new_personal_id, new_record, optional_key, required_date};
use super::person::{credential_in, credential_key_in};
use super::request::key_in;
use super::{
    BATCH_BYTES, BATCH_ITEMS, Checked, PLACE_CHARS, as_reason, at_most_chars, one_to, person, personal_id,
    refuse,
};
use crate::fields::RESIDENCE_SINCE;
use crate::level::{HIGHEST, has_current_rules};
use crate::patch::is_path;
use crate::text;

/// A complete write of any kind.
pub fn write(write: &Write) -> Checked {
    match frame(write, HIGHEST)? {
        Kind::Create(c) => c.person.as_ref().map_or(Ok(()), |p| person(p, "person")),
        Kind::Update(u) => u.person.as_ref().map_or(Ok(()), |p| person(p, "person")),
        Kind::Event(e) => match &e.event {
            Some(Life::Birth(b)) => b.child.as_ref().map_or(Ok(()), |p| person(p, "birth.child")),
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}

/// Validates the frame of a write under the rules of cluster version `level`.
pub(crate) fn frame(write: &Write, level: u32) -> Result<&Kind, Rejection> {
    let Some(kind) = &write.write else {
        return Err(super::reject(ErrorReason::FieldInvalid, "write", api::WRITE_REQUIRED));
    };
    match kind {
        Kind::Create(c) => create(c),
        Kind::Update(u) => update(u, level),
        Kind::Patch(p) => patch(p, level),
        Kind::Event(e) => event(e, level),
        Kind::SetStatus(s) => set_status(s, level),
        Kind::SetProtection(s) => super::protection::set(s, level),
        Kind::Merge(m) => key_in(m.survivor.as_ref(), "survivor", level)
            .and_then(|()| key_in(m.duplicate.as_ref(), "duplicate", level)),
        Kind::AssignPersonalId(a) => assign(a, level),
        Kind::CancelPersonalId(c) => personal_id(&c.personal_id, "personal_id"),
        Kind::Credential(c) => change_credential(c, level),
        Kind::Eid(e) => eid(e, level),
    }?;
    Ok(kind)
}

fn create(create: &CreatePerson) -> Checked {
    new_record(create.person.as_ref(), "person").map(|_| ())
}

fn update(update: &UpdatePerson, level: u32) -> Checked {
    key_in(update.key.as_ref(), "key", level)?;
    match update.person {
        Some(_) => Ok(()),
        None => refuse(ErrorReason::FieldInvalid, "person", api::REQUIRED),
    }
}

/// The key and the mask. [`super::super::command::decide`] checks the values in the resulting record, because their
/// validity may depend on fields outside the patch.
fn patch(patch: &PatchPerson, level: u32) -> Checked {
    key_in(patch.key.as_ref(), "key", level)?;
    mask_in(patch.update_mask.as_ref().map_or(&[], |mask| &mask.paths), level)
}

fn set_status(set: &SetPersonStatus, level: u32) -> Checked {
    key_in(set.key.as_ref(), "key", level)?;
    if !matches!(set.status(), PersonStatus::Active | PersonStatus::Inactive) {
        return refuse(ErrorReason::FieldInvalid, "status", api::WRITE_STATUS_VALUES);
    }
    Ok(())
}

fn assign(assign: &AssignPersonalId, level: u32) -> Checked {
    key_in(assign.key.as_ref(), "key", level)?;
    match &assign.new_personal_id {
        Some(new) => new_personal_id(new, "new_personal_id"),
        None => refuse(ErrorReason::FieldInvalid, "new_personal_id", api::REQUIRED),
    }
}

fn change_credential(change: &ChangeCredential, level: u32) -> Checked {
    if has_current_rules(level) {
        optional_key(change.key.as_ref(), "key", level)?;
    }
    match &change.change {
        None => refuse(ErrorReason::FieldInvalid, "change", api::CREDENTIAL_CHANGE_VALUES),
        Some(Change::Issue(issue)) => {
            key_in(change.key.as_ref(), "key", level)?;
            if !matches!(issue.status(), CredentialStatus::Unspecified | CredentialStatus::Valid) {
                return refuse(ErrorReason::FieldInvalid, "issue.status", api::CREDENTIAL_ISSUE_STATUS);
            }
            credential_in(issue, "issue", level)
        }
        Some(Change::Update(update)) => credential_in(update, "update", level),
        Some(Change::Status(status)) => {
            let of = status.credential.clone().unwrap_or_default();
            credential_key_in(of.r#type, &of.number, "status.credential", level)?;
            required_date(status.since.as_ref(), "status.since")?;
            use CredentialStatus::{Revoked, Suspended, Valid};
            if !matches!(status.status(), Valid | Suspended | Revoked) {
                return refuse(ErrorReason::FieldInvalid, "status.status", api::CREDENTIAL_STATUS_VALUES);
            }
            Ok(())
        }
    }
}

fn eid(eid: &ChangeEid, level: u32) -> Checked {
    key_in(eid.key.as_ref(), "key", level)?;
    let (Ok(level), Ok(state)) = (EidLevel::try_from(eid.level), EidState::try_from(eid.state)) else {
        return refuse(ErrorReason::FieldInvalid, "level", api::EID_UNKNOWN_VALUE);
    };
    match (level, state) {
        (EidLevel::Unspecified, EidState::Unspecified) => {
            return refuse(ErrorReason::FieldInvalid, "level", api::EID_CHANGE_REQUIRED);
        }
        (EidLevel::Unspecified, _) => {}
        _ => {
            required_date(eid.on.as_ref(), "on")?;
            if eid.on.is_some_and(|on| on.day == 0) {
                return refuse(ErrorReason::FieldInvalid, "on", api::EID_DATE_REQUIRED);
            }
        }
    }
    let locks = state == EidState::Locked;
    if locks == eid.lock_reason.is_empty() {
        let detail = api::EID_LOCK_REASON_FORMAT;
        return refuse(ErrorReason::FieldInvalid, "lock_reason", detail);
    }
    at_most_chars(&eid.lock_reason, PLACE_CHARS, || "lock_reason".to_owned())?;
    as_reason(text::check_free(&eid.lock_reason), ErrorReason::NameCharset, || "lock_reason".to_owned())
}

/// The paths of an update mask: at least one, each known, without repetition.
pub fn mask(paths: &[String]) -> Checked {
    mask_in(paths, HIGHEST)
}

fn mask_in(paths: &[String], level: u32) -> Checked {
    let refuse =
        |detail: dancu_messages::Message| refuse(ErrorReason::FieldMaskInvalid, "update_mask", detail);
    if paths.is_empty() {
        return refuse(api::MASK_EMPTY.into());
    }
    for (i, path) in paths.iter().enumerate() {
        if !is_path(path) || (path == RESIDENCE_SINCE && !has_current_rules(level)) {
            return refuse(api::MaskUnknownPath { index: i }.into());
        }
        if paths[..i].contains(path) {
            return refuse(api::MaskDuplicatePath { index: i }.into());
        }
    }
    Ok(())
}

/// The size of a batch. [`write()`] checks its writes one by one, because the effect of a malformed one depends on the
/// batch's atomicity.
pub fn writes(writes: &[Write]) -> Checked {
    one_to(writes.len(), BATCH_ITEMS, "writes")?;
    let size = |write: &Write| match &write.write {
        // Count only the person, so that an import chunk within its size limit always yields a batch within the batch limit.
        Some(Kind::Create(c)) => c.person.as_ref().map_or(0, Message::encoded_len),
        _ => write.encoded_len(),
    };
    at_most_bytes(writes.iter().map(size).sum(), "writes")
}

/// The size of a chunk of an import. Its people are checked one by one, as part of their writes.
pub fn import_chunk(persons: &[Person]) -> Checked {
    one_to(persons.len(), BATCH_ITEMS, "persons")?;
    at_most_bytes(persons.iter().map(Message::encoded_len).sum(), "persons")
}

fn at_most_bytes(bytes: usize, field: &str) -> Checked {
    if bytes > BATCH_BYTES {
        return refuse(ErrorReason::TooLarge, field, api::AtMostBytes { max: BATCH_BYTES });
    }
    Ok(())
}
