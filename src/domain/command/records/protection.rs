//! Orders and lifts protections. See [`crate::protection`].

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, Protection, ProtectionKind, RelationKind, SetProtection};

use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::is_link;
use crate::command::view::{Step, Stop, View};
use crate::date::{day_in_viet_nam, surely_before};
use crate::protection::{put, unlifted};

/// Orders, replaces or lifts a protection. A record that is out of use can be protected too, because it can still be read.
pub(crate) fn set<V: View>(people: &mut Drafts<'_, V>, set: &SetProtection) -> Step<V> {
    let uid = people.find(set.key.as_ref(), "key", "person")?;
    let (since_revision, today) = (people.stamp.revision, day_in_viet_nam(people.stamp.counters.time_ms));
    let person = people.edit(uid);
    let held = unlifted(person, set.kind()).cloned();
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
    let new =
        Protection { kind: set.kind, decision, until: set.until, since_revision, ..Protection::default() };
    if held.as_ref().is_some_and(|held| is_same_order(held, &new)) {
        return Ok(());
    }
    put(person, new.clone());
    held.map_or(Ok(()), |held| extend_copies(people, uid, &held, &new))
}

fn is_same_order(one: &Protection, other: &Protection) -> bool {
    one.decision == other.decision && one.until == other.until
}

/// Gives a parent's `new` order to the children who have a copy of the `old` one, unless that shortens it. A copy that ended
/// first would reveal the parent's address.
fn extend_copies<V: View>(
    people: &mut Drafts<'_, V>,
    parent: u64,
    old: &Protection,
    new: &Protection,
) -> Step<V> {
    let shortens = new.until.zip(old.until).is_some_and(|(new, old)| surely_before(&new, &old));
    if new.kind() != ProtectionKind::Whereabouts || shortens {
        return Ok(());
    }
    let links =
        people.get(parent).relations.iter().filter(|it| it.kind() == RelationKind::Child && is_link(it));
    let children: Vec<u64> = links.map(|link| link.person_uid).collect();
    for uid in children {
        let child = people.record(uid)?.unwrap_or_default();
        if unlifted(&child, new.kind()).is_some_and(|copy| is_same_order(copy, old)) {
            put(people.take(uid, "key", "person")?, new.clone());
        }
    }
    Ok(())
}
