//! Orders and lifts protections. See [`crate::protection`].

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, Protection, SetProtection};

use super::drafts::Drafts;
use super::{Step, Stop, View};
use crate::date::{day_in_viet_nam, surely_before};
use crate::protection::{ordered, put};

/// Orders, replaces or lifts a protection. A record that is out of use can be protected too, because it can still be read.
pub(super) fn set<V: View>(people: &mut Drafts<'_, V>, set: &SetProtection) -> Step<V> {
    let uid = people.find(set.key.as_ref(), "key", "person")?;
    let (since_revision, today) = (people.stamp.revision, day_in_viet_nam(people.stamp.counters.time_ms));
    let person = people.edit(uid);
    let held = ordered(person, set.kind()).cloned();
    let decision = set.decision.clone();
    if set.lift {
        if let Some(held) = held {
            put(person, Protection { lifted_by: decision, ..held });
        }
        return Ok(());
    }
    if set.until.is_some_and(|last| surely_before(&last, &today)) {
        return Stop::rejected(ErrorReason::DateInvalid, "until", api::PROTECTION_LAST_DAY_PASSED);
    }
    if held.is_none_or(|held| held.decision != decision || held.until != set.until) {
        let (kind, until) = (set.kind, set.until);
        put(person, Protection { kind, decision, until, since_revision, ..Protection::default() });
    }
    Ok(())
}
