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
//! or corrects it if the request specifies one. A move that precedes the stored date is rejected, because it would replace a later
//! address.
//!
//! A province may record a move of anybody into its territory. Only a permanent move, which takes the person away from the former
//! province, gives it access to the person. See `Person.unconfirmed_provinces`.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Address, Doubt, ErrorReason, HouseholdRole, Move, PartialDate, Person, Rejection, ResidenceKind,
    TemporaryResidence,
};

use super::drafts::Drafts;
use super::household::{PreviousHead, members, update_roles};
use super::{Step, Stop, View, checks};
use crate::consistency::{exists_today, is_one_home, is_same_home, is_within_term, overlap};
use crate::date::{day_in_viet_nam, day_of, surely_before};
use crate::level::{CHANGES, STANDING};

const FILE: &str = "move.residence_file_no";
const SINCE: &str = "move.since";

/// Records a move.
pub(super) fn change<V: View>(people: &mut Drafts<'_, V>, change: &Move) -> Step<V> {
    let mut movers = Vec::new();
    for (i, mover) in change.movers.iter().enumerate() {
        let field = format!("move.movers[{i}].person");
        let uid = people.name(mover.person.as_ref(), &field, "move")?;
        if movers.iter().any(|(other, _)| *other == uid) {
            return Stop::rejected(ErrorReason::FieldInvalid, &field, api::MOVE_PERSON_REPEATED);
        }
        if people.get(uid).is_dead() {
            return Err(reject(ErrorReason::PersonInactive, field, api::PERSON_DECEASED).into());
        }
        movers.push((uid, mover.household_role));
    }
    let counters = people.stamp.counters;
    if counters.level < CHANGES {
        movers.iter().for_each(|(uid, role)| move_under_old_rules(people.edit(*uid), change, *role));
        return Ok(());
    }
    let today = day_of(counters.time_ms);
    if change.to.as_ref().is_some_and(|to| !exists_today(to, &today)) {
        people.doubts.push((Doubt::FormerUnit, "move.to"));
    }
    if counters.level >= STANDING
        && change.kind() != ResidenceKind::Permanent
        && let Some(to) = &change.to
    {
        let licence = people.stamp.origin.licence;
        let has_ended =
            change.until.is_some_and(|last| surely_before(&last, &day_in_viet_nam(counters.time_ms)));
        movers.iter().for_each(|(uid, _)| licence.vouch_for(people.edit(*uid), to, has_ended));
    }
    match change.kind() {
        ResidenceKind::Permanent => move_permanently(people, change, &movers)?,
        ResidenceKind::Temporary => {
            for (uid, _) in movers {
                if !add_temporary_residence(people.edit(uid), change, today, counters.level) {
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
        if let Some((current, permanent)) = before.current_residence.zip(before.permanent_residence)
            && is_one_home(&current, &permanent)
        {
            person.current_residence = Some(to.clone());
        }
        person.permanent_residence = Some(to.clone());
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
    if counters.level < STANDING {
        return Ok(None);
    }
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

/// Adds a temporary residence, or replaces the one at the same address that it extends or corrects. Returns false if it has no
/// end date or exceeds the legal maximum.
fn add_temporary_residence(person: &mut Person, change: &Move, today: PartialDate, level: u32) -> bool {
    let Move { to: address, since, until, .. } = change.clone();
    let new = TemporaryResidence { address, since, until };
    let is_same = |held: &&mut TemporaryResidence| {
        let homes = held.address.as_ref().zip(new.address.as_ref());
        homes.is_some_and(|(held, new)| {
            held.detail.is_empty() == new.detail.is_empty() && is_one_home(held, new)
        }) && overlap(held, &new)
    };
    let held = person.temporary_residences.iter_mut().find(is_same);
    let ends = held.as_ref().and_then(|held| held.until);
    let later = |from: PartialDate, day: PartialDate| if surely_before(&from, &day) { day } else { from };
    let begins = since.into_iter().chain(ends).fold(today, later);
    let is_within = is_within_term(&begins, until.as_ref());
    match held {
        Some(held) if level >= STANDING && is_another_period(held, &new) => *held = joined(held, new, &today),
        Some(held) => *held = TemporaryResidence { since: new.since.or(held.since), ..new },
        None => person.temporary_residences.push(new),
    }
    is_within
}

/// Whether a stay differs from the recorded one in both dates, as a renewal does. A change of one date is a correction.
fn is_another_period(held: &TemporaryResidence, new: &TemporaryResidence) -> bool {
    new.since.is_some() && new.since != held.since && new.until != held.until
}

/// One stay that covers the days of two overlapping stays. A date that the recorded stay lacks is taken from the new one, unless
/// the stay would then begin in the future.
fn joined(held: &TemporaryResidence, new: TemporaryResidence, today: &PartialDate) -> TemporaryResidence {
    let latest_start = held.since.unwrap_or(*today);
    let since = new.since.filter(|since| surely_before(since, &latest_start)).or(held.since);
    let until =
        held.until.filter(|held| new.until.is_some_and(|new| surely_before(&new, held))).or(new.until);
    TemporaryResidence { since, until, ..new }
}

/// Applies a move under the rules of cluster versions before [`CHANGES`].
fn move_under_old_rules(person: &mut Person, change: &Move, role: i32) {
    match change.kind() {
        ResidenceKind::Permanent => {
            person.permanent_residence.clone_from(&change.to);
            person.residence_file_no.clone_from(&change.residence_file_no);
            person.household_role = role;
        }
        ResidenceKind::Temporary => {
            let Move { to: address, since, until, .. } = change.clone();
            let residence = TemporaryResidence { address, since, until };
            if !person.temporary_residences.contains(&residence) {
                person.temporary_residences.push(residence);
            }
        }
        ResidenceKind::Current => person.current_residence.clone_from(&change.to),
        ResidenceKind::Unspecified => {}
    }
}
