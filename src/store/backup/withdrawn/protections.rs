//! Keeps a restore of an earlier state from exposing people who were protected later.
//!
//! The protections are written into the restored records in place. A new version would need a revision, and the next revisions
//! already name the changes that the restore discards. Each such protection names the version in `restored_into_revision`, so that
//! a history does not attribute it to that version's author.

use std::collections::{BTreeMap, BTreeSet};

use dancu_domain::date::day_in_viet_nam;
use dancu_domain::protection::{inherit, is_in_force};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{Person, Protection};
use dancu_proto::store::entry::Payload;
use dancu_proto::store::{Entry, LogId, PersonRow};
use prost::Message;

use crate::storage::state::{ReadError, Resolved, StateStore};

/// A uid, and the protections that apply to it.
pub(super) type Protected = (u64, Vec<Protection>);

/// The protections of the records that were added or changed after `revision`. A merged record has those of its survivor.
pub(super) fn since(state: &StateStore, revision: u64) -> Result<Vec<Protected>, ReadError> {
    let may_be_protected = |it: Person| (it.merged_into != 0 || !it.protections.is_empty()).then_some(it.uid);
    let mut protected = Vec::new();
    let mut uids = BTreeSet::from_iter(state.changed_since(revision, may_be_protected)?);
    uids.extend(state.added_since(revision, may_be_protected)?);
    for uid in uids {
        let person = survivor(state, uid)?.and_then(|row| row.person);
        protected.extend(person.map(|it| (uid, it.protections)).filter(|(_, all)| !all.is_empty()));
    }
    Ok(protected)
}

fn survivor(state: &StateStore, uid: u64) -> Result<Option<PersonRow>, ReadError> {
    Ok(match state.view().resolve(&Key::PersonUid(uid).into())? {
        Resolved::Found { row, .. } => Some(*row),
        Resolved::NotFound | Resolved::Ambiguous => None,
    })
}

/// The uids of the people who are protected at `time_ms`, but whom an earlier state does not contain.
pub(super) fn lost_in(state: &StateStore, later: &[Protected], time_ms: u64) -> Result<Vec<u64>, ReadError> {
    let (today, mut lost) = (day_in_viet_nam(time_ms), BTreeSet::new());
    for (uid, protections) in later {
        if protections.iter().any(|it| is_in_force(it, &today)) && survivor(state, *uid)?.is_none() {
            lost.insert(*uid);
        }
    }
    Ok(lost.into_iter().collect())
}

/// Adds the protections that are in force at `time_ms` to an earlier state. Returns the uids of the people who lacked one.
pub(super) fn carry_into(
    state: &StateStore,
    later: &[Protected],
    time_ms: u64,
) -> Result<Vec<u64>, ReadError> {
    let (today, level) = (day_in_viet_nam(time_ms), state.view().level());
    let mut changed = BTreeMap::<u64, PersonRow>::new();
    for (uid, protections) in later {
        let Some(stored) = survivor(state, *uid)? else { continue };
        let Some(before) = &stored.person else { continue };
        let mut person =
            changed.remove(&before.uid).and_then(|row| row.person).unwrap_or_else(|| before.clone());
        inherit(&mut person, protections, &today);
        for protection in &mut person.protections {
            // A seal must not hide the record's only remaining version.
            protection.since_revision = protection.since_revision.min(before.record_revision);
            if !before.protections.contains(protection) {
                protection.restored_into_revision = before.record_revision;
            }
        }
        if person != *before {
            // The view has translated the record to its cluster version.
            changed.insert(person.uid, PersonRow { person: Some(person), level, ..stored });
        }
    }
    if !changed.is_empty() {
        let last = state.last_applied().unwrap_or_default();
        let payload = Some(Payload::Changes(state.overwrite_records(&changed).encode_to_vec().into()));
        state.apply(&[Entry { log_id: Some(LogId { index: last.index + 1, ..last }), payload }])?;
    }
    Ok(changed.into_keys().collect())
}
