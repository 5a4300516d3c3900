//! What an ordinary write does to change requests. Open requests follow their person to a new home, or to the survivor of a merge.
//! A move that its writer cannot complete is referred to an agency that can, and that request ends with its stay. The
//! writer's reply depends on none of this.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{
    ChangeRequestAction as Action, ChangeRequestKind as Kind, ChangeRequestState as State, Event, Move,
    Mover, Person, ResidenceKind, Write,
};
use dancu_proto::store::PersonRow;

use super::files::Files;
use super::{Actor, OPEN_PER_PERSON, people_of};
use crate::command::events::stay::{is_recorded, needs_confirmation};
use crate::command::transaction::context::{Applied, WriteContext};
use crate::command::view::{Effect, Step, View, uid_of};
use crate::date::day_in_viet_nam;
use crate::facts::stays;
use crate::level::has_current_rules;
use crate::protection::Redaction;
use crate::units;

/// Adds the effects on requests to those of a write. `view` is the stored state before the write.
pub(in crate::command) fn follow<V: View>(
    view: &V,
    stamp: &WriteContext<'_>,
    write: &Write,
    applied: &mut Applied,
) -> Step<V> {
    let change = move_of(write).filter(|_| stamp.origin.permissions.is_limited_to_units());
    if !has_current_rules(stamp.counters.level)
        || (change.is_none()
            && relocated(&applied.effects).next().is_none()
            && awaiting(&applied.effects).next().is_none())
    {
        return Ok(());
    }
    let mut files = Files::new(view);
    let mut referrals = Vec::new();
    if let Some((event, change)) = change {
        for (mover, uid) in change.movers.iter().zip(people_of(view, stamp, write)?) {
            let before = files.person(uid)?;
            referrals.extend(
                referral(stamp, change, &before)
                    .map(|kind| (kind, uid, alone(stamp, event, change, mover, uid))),
            );
        }
    }
    let mut has_requests = !referrals.is_empty() || awaiting(&applied.effects).next().is_some();
    for person in relocated(&applied.effects) {
        has_requests |= !files.about(person.uid)?.is_empty();
    }
    if !has_requests {
        return Ok(());
    }
    files.view.apply(&applied.effects);
    for person in relocated(&applied.effects) {
        for filed in files.about(person.uid)? {
            files.reassign(filed, if person.merged_into == 0 { person.uid } else { person.merged_into })?;
        }
    }
    for (before, after) in awaiting(&applied.effects) {
        for mut filed in files.about(uid_of(after))?.into_iter().filter(|it| it.request.kind() == Kind::Stay)
        {
            let stay = filed.request.write.as_ref().and_then(move_of);
            if stay
                .is_some_and(|(_, stay)| is_recorded(&before.facts, stay) && !is_recorded(&after.facts, stay))
            {
                Actor::of(view, stamp).step(&mut filed, Action::Withdraw, "", State::Withdrawn);
                files.save(filed)?;
            }
        }
    }
    for (kind, uid, write) in referrals {
        refer(&mut files, &Actor::of(view, stamp), kind, uid, write)?;
    }
    applied.effects.append(&mut files.effects);
    Ok(())
}

/// The old and the new rows of the changed people who had an unconfirmed stay.
fn awaiting(effects: &[Effect]) -> impl Iterator<Item = (&PersonRow, &PersonRow)> {
    effects.iter().filter_map(|effect| {
        let Effect::PutPerson { row, previous: Some(previous) } = effect else { return None };
        previous.facts.iter().any(stays::is_unconfirmed).then_some((&**previous, &**row))
    })
}

/// The new records of the people who have moved to another unit, or have been merged.
fn relocated(effects: &[Effect]) -> impl Iterator<Item = &Person> {
    effects.iter().filter_map(|effect| {
        let Effect::PutPerson { row, previous } = effect else { return None };
        let (after, before) = row.person.as_ref().zip(previous.as_ref()?.person.as_ref())?;
        (units::has_moved(before, after) || after.merged_into != before.merged_into).then_some(after)
    })
}

pub(super) fn move_of(write: &Write) -> Option<(&Event, &Move)> {
    let Some(Op::Event(event)) = &write.write else { return None };
    let Some(Life::Move(change)) = &event.event else { return None };
    Some((event, change))
}

/// The kind of request that a local writer's move needs, if any. `before` is the mover's stored record.
fn referral(stamp: &WriteContext<'_>, change: &Move, before: &Person) -> Option<Kind> {
    let permissions = stamp.origin.permissions;
    let today = day_in_viet_nam(stamp.counters.time_ms);
    let redaction = Redaction::of(before, &today);
    if redaction.hides_whereabouts() && !permissions.sees_protected() {
        return Some(Kind::ProtectedMove);
    }
    // Agencies that are limited to provinces predate requests, and nobody may be reviewing theirs.
    let is_unconfirmed =
        change.kind() != ResidenceKind::Permanent && needs_confirmation(permissions, before, change, &today);
    (is_unconfirmed && stamp.request != Some(Kind::Stay)).then_some(Kind::Stay)
}

/// A move of several people, reduced to one of them. A permanent move keeps its date, however late it is approved.
fn alone(stamp: &WriteContext<'_>, event: &Event, change: &Move, mover: &Mover, uid: u64) -> Write {
    let movers = vec![Mover { person: Some(Key::PersonUid(uid).into()), ..mover.clone() }];
    let today = (change.kind() == ResidenceKind::Permanent).then(|| day_in_viet_nam(stamp.counters.time_ms));
    let change = Move { movers, since: change.since.or(today), ..change.clone() };
    Write {
        write: Some(Op::Event(
            Event { event: Some(Life::Move(change)), source: event.source.clone(), ..Event::default() }
                .into(),
        )),
    }
}

/// Opens a request for a move. It replaces the agency's earlier one for the same kind of residence, which bounds their number. A few
/// moves with separate dates can wait together.
fn refer<V: View>(
    files: &mut Files<'_, V>,
    actor: &Actor<'_>,
    kind: Kind,
    uid: u64,
    write: Write,
) -> Step<V> {
    let change =
        |write: Option<&Write>| write.and_then(move_of).map(|(_, change)| change.clone()).unwrap_or_default();
    let (new, mut waiting) = (change(Some(&write)), 1);
    for mut earlier in files.about(uid)?.into_iter().rev() {
        let (request, old) = (&earlier.request, change(earlier.request.write.as_ref()));
        let is_theirs = request.steps.first().is_some_and(|step| step.agency_id == actor.context.agency_id);
        if request.kind() != kind || !is_theirs || old.kind != new.kind {
            continue;
        }
        let is_separate = match new.kind() {
            ResidenceKind::Temporary => old != new,
            _ => old.since != new.since && old.to != new.to,
        };
        if is_separate && waiting < OPEN_PER_PERSON {
            waiting += 1;
        } else {
            actor.step(&mut earlier, Action::Withdraw, "", State::Withdrawn);
            files.save(earlier)?;
        }
    }
    let mut filed = actor.open(files, kind, vec![uid])?;
    actor.propose(&mut filed, write, "");
    // The write that is referred may have changed the record itself.
    filed.row.proposed_at_revision = files.person(uid)?.record_revision;
    files.save(filed).map(drop)
}
