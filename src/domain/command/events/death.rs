//! Records a death, or a declaration that a person is missing.

use dancu_messages::api;
use dancu_proto::registry::{
    Death, Doubt, EidState, ErrorReason, FactKind, HouseholdRole, PartialDate, PersonField,
};

use crate::command::rules::act::{self, Act, Likeness};
use crate::command::rules::chronology::{has_activity_after, has_married_after, precedes_death};
use crate::command::rules::{couple, household, observation, spouse};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::date::{self, surely_before};
use crate::facts;

/// The lock reason for the account of a dead person. It is stored and compared, so it must not come from the catalog, which may be
/// reworded. Readers translate it with `Message::recognize`.
pub(crate) const LOCKED_BECAUSE: &str = "deceased";

const PERSON: &str = "death.person";

/// Records the event. A death ends the person's marriage and household membership, and locks the account.
pub(crate) fn death<V: View>(people: &mut Drafts<'_, V>, death: &Death) -> Step<V> {
    let uid = people.find(death.person.as_ref(), PERSON, PERSON)?;
    people.not_in_future(death.on.as_ref(), "death.on")?;
    let on = death.on.unwrap_or_default();
    let kind = if death.missing { FactKind::Missing } else { FactKind::Death };
    if !death.missing {
        replace_observed_death(people, uid, &on);
    }

    let all = people.facts(uid);
    // A second date of death is more often another person's than a correction, so it needs the document.
    let other = if death.missing { Likeness::Adjoining } else { Likeness::Related };
    let act = match act::identify(people, (&all, kind), |_, it| {
        it.ends.is_empty().then_some(if it.since == death.on { Likeness::Equal } else { other })
    })? {
        Act::Repeat(_) => return Ok(()),
        // A person cannot go missing again before returning.
        Act::New { similar: Some(position) } if death.missing => Act::Correction(position),
        act => act,
    };
    if people.get(uid).is_dead()
        && (death.missing || act.held().is_none())
        && !(death.missing && precedes_death(people.get(uid), &on))
    {
        return Stop::rejected(ErrorReason::EventConflict, PERSON, api::DEATH_ALREADY_RECORDED);
    }
    if people.get(uid).birth_date.is_some_and(|born| surely_before(&on, &born)) {
        return Stop::rejected(ErrorReason::EventConflict, "death.on", api::DATE_BEFORE_BIRTH);
    }
    act.notice(people, "death.on");
    if death.missing {
        act::store(people, uid, act, facts::new(kind, death.on), "death.on");
        return Ok(());
    }
    if has_married_after(&all, &on) || has_activity_after(people, uid, &on)? {
        people.doubts.push((Doubt::EventDate, "death.on"));
    }
    warn_if_head_leaves(people, uid, PERSON)?;
    // The household may be needed to find the spouse, so this comes first.
    if let Some(spouse) = spouse::registered(people, people.get(uid))?.filter(|_| act.held().is_none()) {
        couple::pair(people, uid, spouse, PERSON)?;
    }
    act::store(people, uid, act, facts::new(kind, death.on), "death.on");
    if let Some(account) = people.edit(uid).eid_account.as_mut().filter(|it| it.state() != EidState::Locked) {
        account.set_state(EidState::Locked);
        LOCKED_BECAUSE.clone_into(&mut account.lock_reason);
    }
    couple::settle_death(people, uid, PERSON)
}

/// Makes room for a death that an import or an update has stated with the same date or none, or whose fact the event names.
fn replace_observed_death<V: View>(people: &mut Drafts<'_, V>, uid: u64, on: &PartialDate) {
    if !people.get(uid).is_dead() {
        return;
    }
    let all = people.facts(uid);
    let Some(position) = facts::last(&all, FactKind::Death) else { return };

    let held = &all[position];
    let agrees = people.corrects == 0 && held.since.is_none_or(|since| date::compare(&since, on).0.is_eq());
    if (agrees || held.number == people.corrects) && observation::is_observation(people, uid, held) {
        people.corrects = 0;
        observation::replace(people, uid, position);
    }
}

/// Warns if a drafted person leaves a household whose head they are, and in which others stay.
pub(crate) fn warn_if_head_leaves<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    field: &'static str,
) -> Step<V> {
    let person = people.get(uid);
    if person.household_role() == HouseholdRole::Head
        && people.may_warn(&[PersonField::HouseholdRole])
        && household::members(people, &person.residence_file_no)?.len() > 1
    {
        people.doubts.push((Doubt::HeadLeaves, field));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use dancu_messages::Message;

    use super::*;

    #[test]
    fn stored_lock_reason_is_recognized() {
        assert_eq!(Message::recognize(LOCKED_BECAUSE), api::EID_LOCK_REASON_DECEASED.into());
    }
}
