//! Records a divorce, or the death of a spouse who has no record. Either ends the marriage that was in force on its date, so it may
//! arrive after a later marriage or a death.

use dancu_messages::api;
use dancu_proto::registry::{
    Divorce, Doubt, EndCause, ErrorReason, Fact, FactEnd, FactKind, FactSource, HouseholdRole, PartialDate,
    PersonField, SpouseDeath,
};

use crate::command::rules::age::{marriage_age, younger};
use crate::command::rules::{act, couple, spouse};
use crate::command::transaction::drafts::Drafts;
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
    pair_imported(people, one, other, &on)?;
    let Some(ending) = Ending::find(people, (one, other), (EndCause::Divorce, on), [ONE, OTHER, ON])? else {
        return Ok(());
    };
    let position = ending.position;
    // An imported marriage has no date.
    let is_too_young = [one]
        .into_iter()
        .chain(other)
        .map(|uid| people.get(uid))
        .any(|it| younger(it, marriage_age(it), &on));
    if is_too_young && people.may_warn(&[PersonField::BirthDate, PersonField::Gender]) {
        people.doubts.push((Doubt::EventDate, ON));
    }
    let counterpart = couple::counterpart(people, one, &people.facts(one)[position])?;
    for (uid, position) in [(one, position)].into_iter().chain(counterpart) {
        people.take(uid, OTHER, OTHER)?;
        people.change_facts(uid, |all, source| ending.apply(&mut all[position], source));
    }
    if let Some((spouse, their_position)) = counterpart {
        clear_role(people, (one, position), spouse);
        clear_role(people, (spouse, their_position), one);
    }
    couple::settle(people, one, OTHER)
}

/// Records the death of a spouse who has no record.
pub(crate) fn widow<V: View>(people: &mut Drafts<'_, V>, death: &SpouseDeath) -> Step<V> {
    const PERSON: &str = "spouse_death.person";
    const ON: &str = "spouse_death.on";
    people.not_in_future(death.on.as_ref(), ON)?;
    let (on, uid) = (death.on.unwrap_or_default(), people.name(death.person.as_ref(), PERSON, PERSON)?);
    pair_imported(people, uid, None, &on)?;
    let all = people.facts(uid);
    if facts::valid(&all, FactKind::Marriage)
        .rfind(|(_, it)| !facts::begins_after(it, &on))
        .is_some_and(|(_, it)| it.other_uid != 0)
    {
        return Stop::rejected(ErrorReason::EventConflict, PERSON, api::SPOUSE_DEATH_REGISTERED);
    }
    if let Some(ending) =
        Ending::find(people, (uid, None), (EndCause::SpouseDeath, on), [PERSON, PERSON, ON])?
    {
        people.change_facts(uid, |all, source| ending.apply(&mut all[ending.position], source));
    }
    couple::settle(people, uid, PERSON)
}

/// An end to put to a marriage.
struct Ending {
    /// The position of the marriage among the facts of the first person.
    position: usize,
    cause: EndCause,
    on: PartialDate,
    /// The date that this end corrects.
    replaces: Option<PartialDate>,
}

impl Ending {
    /// Finds the marriage that an event ends; `None` if the event is a repeat. The last argument has the request fields.
    fn find<V: View>(
        people: &mut Drafts<'_, V>,
        (one, other): (u64, Option<u64>),
        (cause, on): (EndCause, PartialDate),
        [of_one, of_other, of_date]: [&'static str; 3],
    ) -> Step<V, Option<Self>> {
        let conflict = |field, detail| Stop::rejected(ErrorReason::EventConflict, field, detail);
        let all = people.facts(one);
        let marriages = marriages_to(people, &all, other)?;
        let ends = |position: usize| {
            all[position].ends.iter().filter(|end| end.cause() == cause && end.annulled.is_none())
        };
        let is_corrected = |position: usize, end: &FactEnd| match people.corrects {
            0 => act::is_same_document(people, end.recorded.as_ref()),
            number => all[position].number == number,
        };
        let is_on = |end: &FactEnd| end.on.is_some_and(|day| date::compare(&day, &on).0.is_eq());
        let named: Vec<_> =
            marriages.iter().copied().filter(|at| ends(*at).any(|end| is_corrected(*at, end))).collect();
        let meant = if named.len() == 1 { &named } else { &marriages };
        let Some(&position) = meant.iter().rfind(|position| may_have_begun(&all, **position, &on)) else {
            let is_married =
                facts::valid(&all, FactKind::Marriage).any(|(_, it)| facts::end_of(&all, it).is_none());
            return match (marriages.is_empty(), is_married) {
                (false, _) => conflict(of_date, api::DIVORCE_BEFORE_MARRIAGE),
                (_, true) => conflict(of_other, api::DIVORCE_NOT_SPOUSE),
                (_, false) => conflict(of_one, api::DIVORCE_NOT_MARRIED),
            };
        };
        let is_repeat =
            |at: &usize| ends(*at).any(|end| is_on(end) && (*at == position || is_corrected(*at, end)));
        if marriages.iter().any(is_repeat) {
            return Ok(None);
        }
        let corrected = ends(position).find(|end| is_corrected(position, end));
        let ending = Self { position, cause, on, replaces: corrected.and_then(|end| end.on) };
        let is_of_later_marriage = |end: &FactEnd| {
            cause == EndCause::Divorce && end.on.is_some_and(|day| date::surely_before(&on, &day))
        };
        if let Some(corrected) = corrected {
            act::may_correct(people, corrected.recorded.as_ref())?;
            act::Act::Correction(position).notice(people, of_date);
        } else if people.corrects != 0 {
            return conflict("corrects", api::CORRECTS_NO_SUCH_FACT);
        } else if !ends(position).all(|end| act::has_document(people) && is_of_later_marriage(end)) {
            return conflict(of_date, api::DIVORCE_ALREADY_RECORDED);
        } else if let Some(later) = ends(position).next() {
            act::may_correct(people, later.recorded.as_ref())?;
            // The recorded divorce must end a second marriage of the couple, which has not arrived yet.
            people.doubts.push((Doubt::EventDate, of_date));
        }
        // A death before the divorce would leave the divorce without effect.
        let is_overtaken = |end: &&FactEnd| {
            (cause, end.cause(), &end.annulled) == (EndCause::SpouseDeath, EndCause::Divorce, &None)
                && end.on.is_some_and(|day| date::surely_before(&on, &day))
        };
        if let Some(divorce) = all[position].ends.iter().find(is_overtaken) {
            act::may_correct(people, divorce.recorded.as_ref())?;
            people.doubts.push((Doubt::EventDate, of_date));
        }
        if ending.is_after_end(people, one, &all)? {
            return conflict(of_date, api::DIVORCE_AFTER_END);
        }
        Ok(Some(ending))
    }

    /// Whether a death or another marriage of either spouse had ended the marriage before.
    fn is_after_end<V: View>(&self, people: &Drafts<'_, V>, uid: u64, all: &[Fact]) -> Step<V, bool> {
        let mut ended = all[self.position].clone();
        self.apply(&mut ended, &people.fact_source());
        let theirs = couple::counterpart(people, uid, &ended)?
            .map(|(uid, at)| people.facts_of(uid).map(|all| facts::own_end(&all, &all[at])));
        Ok(facts::end_of(all, &ended)
            .into_iter()
            .chain(theirs.transpose()?.flatten())
            .any(|end| end.is_before(&self.on)))
    }

    /// Adds the end. It replaces the one that it corrects, and for a death, one that an update has left without a date.
    fn apply(&self, marriage: &mut Fact, source: &FactSource) {
        for end in marriage.ends.iter_mut().filter(|end| end.annulled.is_none()) {
            if (end.cause(), end.on) == (self.cause, self.replaces)
                || (end.cause(), self.cause) == (EndCause::Removed, EndCause::SpouseDeath)
            {
                end.annulled = Some(source.clone());
            }
        }
        facts::end(marriage, self.cause, Some(self.on), source);
    }
}

/// Pairs a drafted person with the registered spouse of a marriage without a link, unless the request names somebody else.
fn pair_imported<V: View>(
    people: &mut Drafts<'_, V>,
    one: u64,
    named: Option<u64>,
    on: &PartialDate,
) -> Step<V> {
    let spouse = match (spouse::registered(people, people.get(one))?, named) {
        (None, Some(named)) if spouse::may_be_couple(people, one, named)? => Some(named),
        (spouse, _) => spouse.filter(|spouse| named.is_none_or(|named| named == *spouse)),
    };
    let may_be_meant = |all: Vec<Fact>| {
        facts::last(&all, FactKind::Marriage)
            .is_some_and(|it| all[it].other_uid == 0 && may_have_begun(&all, it, on))
    };
    match spouse {
        Some(spouse) if may_be_meant(people.facts(one)) && may_be_meant(people.facts_of(spouse)?) => {
            couple::pair(people, one, spouse, OTHER)
        }
        _ => Ok(()),
    }
}

/// Whether a marriage may have begun by a day. One without a date began after the marriages before it.
fn may_have_begun(all: &[Fact], position: usize, on: &PartialDate) -> bool {
    let was_over = |it: &Fact| {
        facts::end_of(all, it)
            .and_then(|end| end.on)
            .or(it.since)
            .is_none_or(|day| date::surely_before(&day, on))
    };
    match all[position].since {
        Some(since) => !date::surely_before(on, &since),
        None => facts::valid(&all[..position], FactKind::Marriage).all(|(_, it)| was_over(it)),
    }
}

/// The positions of the valid marriages to a registered person, or else of those without a link.
fn marriages_to<V: View>(people: &Drafts<'_, V>, all: &[Fact], other: Option<u64>) -> Step<V, Vec<usize>> {
    let mut positions = Vec::new();
    for (position, marriage) in facts::valid(all, FactKind::Marriage) {
        let fits = match other {
            Some(other) => marriage.other_uid != 0 && people.survivor(marriage.other_uid)? == other,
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
