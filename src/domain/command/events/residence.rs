//! Records a move, which gives people a new address. A move of the permanent residence can also change their household. A
//! household is identified by its *residence file number*.
//!
//! If the move specifies a file number, the people join that household, which is created if it does not exist. If the household
//! gets a new head, the roles of the other members (such as spouse or child) are updated, because roles are relative to the
//! head.
//!
//! If the move specifies no file number, there are three cases:
//!
//! * If the new address refers to the home where the people already live, they stay in their household.
//! * If all members of the household move, the household moves with them.
//! * If only some members move to a different home, they leave the household.
//!
//! A permanent move also stores the date on which it took effect, by default today. A move to the same home keeps the stored date,
//! or corrects it if the request specifies one. A move that precedes the stored date records an earlier residence, or is rejected
//! in a cluster version without facts.
//!
//! A province may record a move of anybody into its territory. Only a permanent move, which takes the person away from the former
//! province, gives it access to the person. See `Person.unconfirmed_provinces`.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Address, Deregistration, Doubt, ErrorReason, FactKind, HouseholdRole, Move, PartialDate, Person,
    Rejection, ResidenceKind,
};

use super::death::warn_if_head_leaves;
use super::stay;
use crate::command::rules::checks;
use crate::command::rules::chronology::precedes_death;
use crate::command::rules::household::{PreviousHead, members, update_roles};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::consistency::{exists_today, is_one_home, is_same_home};
use crate::date::{day_in_viet_nam, day_of, surely_before};
use crate::facts;

const FILE: &str = "move.residence_file_no";
const SINCE: &str = "move.since";

/// Drafts the people who move, and returns their uids and roles.
pub(crate) fn movers<V: View>(people: &mut Drafts<'_, V>, change: &Move) -> Step<V, Vec<(u64, i32)>> {
    let mut movers = Vec::new();
    for (i, mover) in change.movers.iter().enumerate() {
        let field = format!("move.movers[{i}].person");
        let uid = people.name(mover.person.as_ref(), &field, "move")?;
        if movers.iter().any(|(other, _)| *other == uid) {
            return Stop::rejected(ErrorReason::FieldInvalid, &field, api::MOVE_PERSON_REPEATED);
        }
        let may_be_late = people.has_current_rules() && change.kind() != ResidenceKind::Current;
        let is_late =
            may_be_late && change.since.is_some_and(|since| precedes_death(people.get(uid), &since));
        if people.get(uid).is_dead() && !is_late {
            return Err(reject(ErrorReason::PersonInactive, field, api::PERSON_DECEASED).into());
        }
        movers.push((uid, mover.household_role));
    }
    Ok(movers)
}

/// Records a move.
pub(crate) fn change<V: View>(people: &mut Drafts<'_, V>, change: &Move) -> Step<V> {
    let (movers, counters) = (movers(people, change)?, people.stamp.counters);
    let today = day_of(counters.time_ms);
    if change.to.as_ref().is_some_and(|to| !exists_today(to, &today)) {
        people.doubts.push((Doubt::FormerUnit, "move.to"));
    }
    if change.kind() != ResidenceKind::Permanent
        && let Some(to) = &change.to
    {
        let licence = people.stamp.origin.licence;
        let has_ended =
            change.until.is_some_and(|last| surely_before(&last, &day_in_viet_nam(counters.time_ms)));
        movers.iter().for_each(|(uid, _)| licence.vouch_for(people.edit(*uid), to, has_ended));
    }
    match change.kind() {
        ResidenceKind::Permanent => {
            let mut present = Vec::new();
            for mover in movers {
                if !record_late_move(people, change, mover)? {
                    present.push(mover);
                }
            }
            if !present.is_empty() {
                move_permanently(people, change, &present)?;
            }
        }
        ResidenceKind::Temporary => {
            for (uid, _) in movers {
                if !stay::record(people, uid, change) {
                    people.doubts.push((Doubt::TemporaryTerm, "move.until"));
                }
            }
        }
        ResidenceKind::Current => {
            movers.iter().for_each(|(uid, _)| people.edit(*uid).current_residence.clone_from(&change.to));
        }
        // `validate::frame` rejects it.
        ResidenceKind::Unspecified => {}
    }
    Ok(())
}

/// Records a move that later events have overtaken: the person has moved again since, or has died. It affects nobody else. Returns
/// false for any other move.
fn record_late_move<V: View>(
    people: &mut Drafts<'_, V>,
    change: &Move,
    (uid, role): (u64, i32),
) -> Step<V, bool> {
    let (Some(since), Some(to), all) = (&change.since, &change.to, people.facts(uid)) else {
        return Ok(false);
    };
    let [previous, next] = facts::neighbors(&all, FactKind::PermanentResidence, Some(since));
    let is_there =
        |position: &usize| all[*position].address.as_ref().is_some_and(|home| is_same_home(home, to));
    let same = previous.filter(is_there).or(next.filter(is_there));
    let is_present = next.is_none() || same == facts::last(&all, FactKind::PermanentResidence);
    let person = people.get(uid).clone();
    if is_present && !person.is_dead() {
        return Ok(false);
    }
    checks::move_date(people, &person, since, SINCE)?;
    // A province may bring anybody into its territory, but not change the past of a person from elsewhere.
    if people.stamp.origin.licence.may_touch(&person, "").is_err() {
        return Stop::rejected(ErrorReason::EventConflict, SINCE, api::MOVE_BEFORE_LATEST);
    }
    if !is_present {
        note_earlier_fact(people, uid, SINCE);
    }
    people.change_facts(uid, |all, source| {
        let kind = FactKind::PermanentResidence;
        let position = same.unwrap_or_else(|| facts::record(all, facts::new(kind, change.since), source));
        facts::correct(&mut all[position], source, |home| {
            (home.address, home.since) = (change.to.clone(), change.since);
            if !change.residence_file_no.is_empty() {
                (home.residence_file_no, home.household_role) = (change.residence_file_no.clone(), role);
            }
        });
    });
    if is_present {
        follow_with_current_residence(people.edit(uid), &person);
    }
    Ok(true)
}

/// Notes that an event changes only a drafted person's past. A writer who may not read the past must not learn whether it did.
pub(crate) fn note_earlier_fact<V: View>(people: &mut Drafts<'_, V>, uid: u64, field: &'static str) {
    people.doubts.push((Doubt::EarlierFact, field));
    if !people.stamp.origin.licence.reads_history() {
        people.must_change(uid);
    }
}

/// Moves the current residence along with the permanent one, if they were one home.
fn follow_with_current_residence(person: &mut Person, before: &Person) {
    let homes = before.current_residence.as_ref().zip(before.permanent_residence.as_ref());
    if homes.is_some_and(|(current, permanent)| is_one_home(current, permanent)) {
        person.current_residence.clone_from(&person.permanent_residence);
    }
}

/// Deletes the registration of a permanent residence.
pub(crate) fn deregister<'a, V: View>(people: &mut Drafts<'a, V>, event: &'a Deregistration) -> Step<V> {
    const PERSON: &str = "deregistration.person";
    const ON: &str = "deregistration.on";
    let uid = people.find(event.person.as_ref(), PERSON, PERSON)?;
    let (on, all) = (event.on.unwrap_or_default(), people.facts(uid));
    checks::move_date(people, people.get(uid), &on, ON)?;
    if !precedes_death(people.get(uid), &on) {
        return Stop::rejected(ErrorReason::PersonInactive, PERSON, api::PERSON_DECEASED);
    }
    let [previous, next] = facts::neighbors(&all, FactKind::PermanentResidence, Some(&on));
    let previous = previous.map(|previous| &all[previous]);
    if next.is_some() {
        note_earlier_fact(people, uid, ON);
    } else {
        warn_if_head_leaves(people, uid, PERSON)?;
    }
    if previous.is_some_and(|it| it.address.is_none() && it.since == event.on) {
        return Ok(());
    }
    if next.is_none() && previous.is_none_or(|it| it.address.is_none()) {
        return Stop::rejected(ErrorReason::EventConflict, PERSON, api::DEREGISTRATION_NO_RESIDENCE);
    }
    people.grounds = event.grounds.as_ref();
    people.change_facts(uid, |all, source| {
        facts::record(all, facts::new(FactKind::PermanentResidence, event.on), source)
    });
    Ok(())
}

/// Changes the permanent residence and the household of the people who move.
fn move_permanently<V: View>(people: &mut Drafts<'_, V>, change: &Move, movers: &[(u64, i32)]) -> Step<V> {
    let (to, file) = (change.to.clone().unwrap_or_default(), &change.residence_file_no);
    let moving: BTreeSet<u64> = movers.iter().map(|(uid, _)| *uid).collect();
    let mut new_head = None;
    for &(uid, role) in movers {
        let before = people.get(uid).clone();
        let has_left = |member: &u64| !moving.contains(member);
        let splits = members(people, &before.residence_file_no)?.iter().any(has_left);
        let is_home = |home: &Option<Address>| home.as_ref().is_some_and(|home| is_one_home(home, &to));
        let stays_in = file.is_empty() && (!splits || is_home(&before.permanent_residence));
        let was_head = before.household_role() == HouseholdRole::Head;
        if was_head && splits && !stays_in && before.residence_file_no != *file {
            people.doubts.push((Doubt::HeadLeaves, "move.movers"));
        } else if file.is_empty() && !stays_in && people.may_warn(&[]) {
            people.doubts.push((Doubt::LeavesHousehold, "move.movers"));
        }
        let since = effective_date(people, &before, change, &to)?;
        let person = people.edit(uid);
        person.permanent_residence_since = since;
        person.permanent_residence = Some(to.clone());
        follow_with_current_residence(person, &before);
        if !stays_in {
            person.residence_file_no.clone_from(file);
            person.household_role = role;
        }
        let is_head = person.household_role() == HouseholdRole::Head;
        if is_head && !(was_head && before.residence_file_no == person.residence_file_no) {
            new_head = Some(uid);
        }
    }
    if let Some(head) = new_head {
        update_roles(people, head, PreviousHead::Another, &moving, FILE)?;
    }
    for uid in members(people, file)?.into_iter().filter(|member| !moving.contains(member)) {
        let home = people.record(uid)?.and_then(|member| member.permanent_residence);
        if home.is_some_and(|home| !is_one_home(&home, &to)) {
            people.doubts.push((Doubt::HouseholdAddress, "move.to"));
            break;
        }
    }
    if !file.is_empty() && people.may_warn(&[]) && !has_head(people, file, &moving)? {
        people.doubts.push((Doubt::NoHead, FILE));
    }
    Ok(())
}

/// Whether a household has a head after the drafted people in `joining` have joined it.
fn has_head<V: View>(people: &Drafts<'_, V>, file: &str, joining: &BTreeSet<u64>) -> Step<V, bool> {
    for uid in joining.iter().copied().chain(members(people, file)?) {
        if people.record(uid)?.is_some_and(|member| member.household_role() == HouseholdRole::Head) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The date from which a person lives at the permanent residence `to`. `before` is their record before the move.
fn effective_date<V: View>(
    people: &Drafts<'_, V>,
    before: &Person,
    change: &Move,
    to: &Address,
) -> Result<Option<PartialDate>, Rejection> {
    let (counters, held) = (people.stamp.counters, before.permanent_residence_since);

    let stays = before.permanent_residence.as_ref().is_some_and(|home| is_same_home(home, to));
    let Some(since) = change.since else {
        // A birth date may be a day ahead of the clock, because of time zones.
        let is_born = |today: &PartialDate| before.birth_date.is_none_or(|born| !surely_before(today, &born));
        return Ok(if stays { held } else { Some(day_in_viet_nam(counters.time_ms)).filter(is_born) });
    };
    checks::move_date(people, before, &since, SINCE)?;
    if !stays && held.is_some_and(|previous| surely_before(&since, &previous)) {
        return Err(reject(ErrorReason::EventConflict, SINCE, api::MOVE_BEFORE_LATEST));
    }
    Ok(Some(since))
}
