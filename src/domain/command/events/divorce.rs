//! Records a divorce. It ends the marriage that was in force on its date, so it may arrive after a later marriage or a death.

use dancu_messages::api;
use dancu_proto::registry::{
    Divorce, Doubt, EndCause, ErrorReason, Fact, FactKind, HouseholdRole, PersonField,
};

use crate::command::rules::age::{marriage_age, younger};
use crate::command::rules::{couple, spouse};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::history::resolve_merges;
use crate::command::transaction::links::is_link;
use crate::command::view::{Step, Stop, View};
use crate::{date, facts};

const ONE: &str = "divorce.one";
const OTHER: &str = "divorce.other";
const ON: &str = "divorce.on";

/// Records a divorce. The request must identify both spouses if they are linked. It may omit a spouse who is only stated by a
/// document, or not at all, and may identify a spouse whom the records allow but do not lead to.
pub(crate) fn divorce<V: View>(people: &mut Drafts<'_, V>, divorce: &Divorce) -> Step<V> {
    people.not_in_future(divorce.on.as_ref(), ON)?;
    let (on, one) = (divorce.on.unwrap_or_default(), people.name(divorce.one.as_ref(), ONE, ONE)?);
    // A spouse whose record is out of use is still a spouse.
    let other = divorce.other.as_ref().map(|key| people.find(Some(key), OTHER, OTHER)).transpose()?;
    pair_imported(people, one, other)?;
    let all = people.facts(one);
    let marriages = marriages_to(people, &all, other)?;
    let begun = marriages.iter().rfind(|position| !facts::begins_after(&all[**position], &on));
    let Some(&position) = begun.or(marriages.first()) else {
        let is_married =
            facts::valid(&all, FactKind::Marriage).any(|(_, it)| facts::end_of(&all, it).is_none());
        let (field, detail) =
            if is_married { (OTHER, api::DIVORCE_NOT_SPOUSE) } else { (ONE, api::DIVORCE_NOT_MARRIED) };
        return Stop::rejected(ErrorReason::EventConflict, field, detail);
    };
    let recorded =
        all[position].ends.iter().find(|end| end.cause() == EndCause::Divorce && end.annulled.is_none());
    if let Some(recorded) = recorded {
        if recorded.on.is_some_and(|day| date::compare(&day, &on).0.is_eq()) {
            return Ok(());
        }
        return Stop::rejected(ErrorReason::EventConflict, ON, api::DIVORCE_ALREADY_RECORDED);
    }
    if facts::end_of(&all, &all[position]).is_some_and(|end| end.is_before(&on)) {
        return Stop::rejected(ErrorReason::EventConflict, ON, api::DIVORCE_AFTER_END);
    }
    // An imported marriage has no date.
    let is_too_young = [one]
        .into_iter()
        .chain(other)
        .map(|uid| people.get(uid))
        .any(|it| younger(it, marriage_age(it), &on));
    if begun.is_none() || (is_too_young && people.may_warn(&[PersonField::BirthDate, PersonField::Gender])) {
        people.doubts.push((Doubt::EventDate, ON));
    }
    let counterpart = couple::counterpart(people, one, &all[position])?;
    for (uid, position) in [(one, position)].into_iter().chain(counterpart) {
        people.take(uid, OTHER, OTHER)?;
        people.change_facts(uid, |all, source| {
            facts::end(&mut all[position], EndCause::Divorce, divorce.on, source);
        });
    }
    if let Some((spouse, their_position)) = counterpart {
        clear_role(people, (one, position), spouse);
        clear_role(people, (spouse, their_position), one);
    }
    couple::settle(people, one, OTHER)
}

/// Pairs a drafted person with the registered spouse of a marriage without a link, unless the request names somebody else.
fn pair_imported<V: View>(people: &mut Drafts<'_, V>, one: u64, named: Option<u64>) -> Step<V> {
    let spouse = match (spouse::registered(people, people.get(one))?, named) {
        (None, Some(named)) if spouse::may_be_couple(people, one, named)? => Some(named),
        (spouse, _) => spouse.filter(|spouse| named.is_none_or(|named| named == *spouse)),
    };
    let is_linked =
        |all: Vec<Fact>| facts::last(&all, FactKind::Marriage).is_none_or(|it| all[it].other_uid != 0);
    match spouse {
        Some(spouse) if !is_linked(people.facts(one)) => couple::pair(people, one, spouse, OTHER),
        _ => Ok(()),
    }
}

/// The positions of the valid marriages to a registered person, or else of those without a link.
fn marriages_to<V: View>(people: &Drafts<'_, V>, all: &[Fact], other: Option<u64>) -> Step<V, Vec<usize>> {
    let mut positions = Vec::new();
    for (position, marriage) in facts::valid(all, FactKind::Marriage) {
        let fits = match other {
            Some(other) => {
                marriage.other_uid != 0 && resolve_merges(people.view, marriage.other_uid)? == other
            }
            None => !marriage.relative.as_ref().is_some_and(is_link),
        };
        positions.extend(fits.then_some(position));
    }
    Ok(positions)
}

/// Clears the role SPOUSE of a person whose last marriage has ended, in a household whose head the former spouse is or was. It reads
/// the facts, which keep the household of the dead, so the order of a divorce and a death does not matter.
fn clear_role<V: View>(people: &mut Drafts<'_, V>, (uid, marriage): (u64, usize), former_spouse: u64) {
    let theirs = people.facts(former_spouse);
    people.change_facts(uid, |all, source| {
        let Some(home) = facts::last(all, FactKind::PermanentResidence) else { return };
        let is_headed = |(_, it): (usize, &Fact)| {
            it.household_role() == HouseholdRole::Head && it.residence_file_no == all[home].residence_file_no
        };
        if all[home].household_role() == HouseholdRole::Spouse
            && facts::last(all, FactKind::Marriage) == Some(marriage)
            && facts::valid(&theirs, FactKind::PermanentResidence).any(is_headed)
        {
            facts::correct(&mut all[home], source, |home| {
                home.set_household_role(HouseholdRole::Unspecified);
            });
        }
    });
}
