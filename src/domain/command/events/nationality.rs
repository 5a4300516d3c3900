//! Records a change of nationality. A patch of the nationalities, in contrast, corrects the present fact.

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, Fact, FactKind, NationalityChange};

use super::residence::note_earlier_fact;
use crate::command::rules::act::{self, Likeness};
use crate::command::rules::checks;
use crate::command::rules::chronology::precedes_death;
use crate::command::rules::citizenship::revoke_cards;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::facts;

const PERSON: &str = "nationality_change.person";
const ON: &str = "nationality_change.on";

/// Records the change. The record may have been deactivated because of it.
pub(crate) fn change<V: View>(people: &mut Drafts<'_, V>, change: &NationalityChange) -> Step<V> {
    let uid = people.find(change.person.as_ref(), PERSON, "nationality_change")?;
    let (on, all) = (change.on.unwrap_or_default(), people.facts(uid));
    checks::move_date(people, people.get(uid), &on, ON)?;
    if !precedes_death(people.get(uid), &on) {
        return Stop::rejected(ErrorReason::PersonInactive, PERSON, api::PERSON_DECEASED);
    }
    let new =
        Fact { nationalities: change.nationalities.clone(), ..facts::new(FactKind::Nationality, change.on) };
    let act = act::identify(people, (&all, new.kind()), |_, it| {
        Some(match (it.since == new.since, it.nationalities == new.nationalities) {
            (true, true) => Likeness::Equal,
            (false, false) => Likeness::Other,
            _ => Likeness::Related,
        })
    })?;
    for (_, displaced) in
        facts::valid(&all, new.kind()).filter(|(_, it)| act.held().is_none() && it.since == new.since)
    {
        act::may_correct(people, displaced.recorded.as_ref())?;
    }
    act.notice(people, ON);
    let position = act::store(people, uid, act, new, ON);
    if facts::last(&people.facts(uid), FactKind::Nationality) != Some(position) {
        note_earlier_fact(people, uid, ON);
    }
    revoke_cards(people, uid);
    Ok(())
}
