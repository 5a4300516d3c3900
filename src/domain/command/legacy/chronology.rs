//! Checks that a person's permanent moves and death are in a possible order, whichever kind of write sets their dates.
//!
//! A contradiction raises the plausibility warning `EVENT_DATE` instead of a rejection, because the stored date may be the wrong
//! one: a move without a date counts from the day on which it was recorded.

use dancu_proto::registry::{Operation, PartialDate, Person, PersonField};

use super::history::latest_version;
use crate::command::drafts::{Draft, Drafts};
use crate::command::{Step, View};
use crate::consistency::is_same_home;
use crate::date::surely_before;

/// Whether a write dates a death before the last move, or the last move before the previous one. New records are not checked.
pub(in crate::command) fn is_broken<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V, bool> {
    let after = &draft.after;
    let (Some(before), Some(moved)) = (draft.before(), after.permanent_residence_since) else {
        return Ok(false);
    };
    let is_redated = before.permanent_residence_since != Some(moved);
    if (is_redated || before.physical_status != after.physical_status)
        && after.is_dead()
        && after
            .physical_status
            .and_then(|status| status.since)
            .is_some_and(|died| surely_before(&died, &moved))
        && people.may_warn(&[PersonField::PermanentResidence, PersonField::PhysicalStatus])
    {
        return Ok(true);
    }
    if !is_redated || !people.may_warn(&[PersonField::PermanentResidence]) {
        return Ok(false);
    }
    Ok(previous_move(people, before, after)?.is_some_and(|previous| surely_before(&moved, &previous)))
}

/// The date of the last move to a home other than that of `after`, as far as the writer may know it.
fn previous_move<V: View>(
    people: &Drafts<'_, V>,
    before: &Person,
    after: &Person,
) -> Step<V, Option<PartialDate>> {
    let lives_elsewhere = |version: &Person| {
        let homes = version.permanent_residence.as_ref().zip(after.permanent_residence.as_ref());
        homes.is_some_and(|(then, now)| !is_same_home(then, now))
    };
    if lives_elsewhere(before) {
        return Ok(before.permanent_residence_since);
    }
    if people.stamp.origin.licence.may(Operation::History, "").is_err() {
        return Ok(None);
    }
    Ok(latest_version(people.view, after.uid, lives_elsewhere)?.and_then(|it| it.permanent_residence_since))
}
