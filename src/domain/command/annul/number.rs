//! Reactivates a cancelled personal id.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{AnnulledKind, ErrorReason, RevivePersonalId};

use super::annulment;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::versions;
use crate::command::view::{Step, Stop, View};
use crate::identifier;

const NUMBER: &str = "revive_personal_id.personal_id";

/// Records the revival. No one else can hold the number, because a cancelled id is never assigned to another person.
pub(crate) fn revive<V: View>(people: &mut Drafts<'_, V>, revive: &RevivePersonalId) -> Step<V> {
    let number = &revive.personal_id;
    let key = Key::PersonalId(number.clone()).into();
    let uid = people.name(Some(&key), NUMBER, "person")?;
    let person = people.get(uid);
    if person.personal_id == *number {
        return Ok(());
    }
    if !person.personal_id.is_empty() && !revive.replace {
        let detail = api::REVIVE_HAS_PERSONAL_ID;
        return Stop::rejected(ErrorReason::EventConflict, "revive_personal_id.replace", detail);
    }
    let born = person.birth_date.unwrap_or_default();
    identifier::check_structure(number, &born, person.gender()).map_err(|_| {
        let detail = api::REVIVE_RECORD_MISMATCH;
        reject(ErrorReason::EventConflict, NUMBER, detail)
    })?;
    let ended = versions::change(people.view, uid, |before, after| {
        before.personal_id == *number && after.personal_id != *number
    })?;
    let revision = ended.map_or(0, |ended| ended.revision);
    people.annuls = annulment(AnnulledKind::Cancellation, revision, revive.grounds.as_ref());
    let person = people.edit(uid);
    let active = std::mem::replace(&mut person.personal_id, number.clone());
    person.cancelled_personal_ids.retain(|cancelled| cancelled != number);
    person.cancelled_personal_ids.extend(Some(active).filter(|active| !active.is_empty()));
    Ok(())
}
