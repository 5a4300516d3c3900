//! Reconstructs what the facts establish about one day. A value that their dates leave open is absent, never guessed.

use dancu_proto::registry::{
    EndCause, Fact, FactKind, MaritalStatus, PartialDate, Person, PersonField, PhysicalStatus,
    PhysicalStatusKind,
};

use super::period::{end_of, known_from};
use super::{begins_after, last, project, valid};
use crate::date::{bounds, day_in_viet_nam, surely_before};

/// A record that has only the value of one field on a day; `None` if the facts do not establish that value. `day` has a month and
/// a day.
pub fn record_on(facts: &[Fact], field: PersonField, day: &PartialDate) -> Option<Person> {
    let mut person = Person::default();
    match field {
        PersonField::MaritalStatus => person.set_marital_status(marital_status(facts, day)?),
        PersonField::PhysicalStatus => {
            person.physical_status =
                Some(PhysicalStatus { kind: physical_status(facts, day)?.into(), since: None });
        }
        PersonField::Nationalities => {
            person.nationalities.clone_from(&in_force(facts, FactKind::Nationality, day)?.nationalities);
        }
        PersonField::PermanentResidence => {
            person
                .permanent_residence
                .clone_from(&in_force(facts, FactKind::PermanentResidence, day)?.address);
        }
        PersonField::TemporaryResidences => {
            let begun = valid(facts, FactKind::TemporaryResidence).filter(|(_, stay)| has_begun(stay, day));
            person.temporary_residences = begun.filter_map(|(_, stay)| project::stay(facts, stay)).collect();
        }
        _ => return None,
    }
    Some(person)
}

/// Whether a date is certainly on or before a day.
fn is_by(date: &PartialDate, day: &PartialDate) -> bool {
    !surely_before(day, &bounds(date)[1])
}

fn has_begun(fact: &Fact, day: &PartialDate) -> bool {
    is_by(&known_from(fact), day)
}

/// The fact that certainly held on a day, of a kind in which each fact ends the previous one.
fn in_force<'a>(facts: &'a [Fact], kind: FactKind, day: &PartialDate) -> Option<&'a Fact> {
    let (_, fact) = valid(facts, kind).rfind(|(_, fact)| !begins_after(fact, day))?;
    has_begun(fact, day).then_some(fact)
}

fn physical_status(facts: &[Fact], day: &PartialDate) -> Option<PhysicalStatusKind> {
    let may_apply =
        |kind| valid(facts, kind).rfind(|(_, fact)| !begins_after(fact, day)).map(|(_, fact)| fact);
    if let Some(death) = may_apply(FactKind::Death) {
        return has_begun(death, day).then_some(PhysicalStatusKind::Deceased);
    }
    let Some(missing) = may_apply(FactKind::Missing) else { return Some(PhysicalStatusKind::Alive) };
    // The return of a missing person has no date.
    match missing.ends.iter().find_map(|end| end.recorded.as_ref()) {
        Some(returned) => {
            is_by(&day_in_viet_nam(returned.written_at_ms), day).then_some(PhysicalStatusKind::Alive)
        }
        None => has_begun(missing, day).then_some(PhysicalStatusKind::Missing),
    }
}

fn marital_status(facts: &[Fact], day: &PartialDate) -> Option<MaritalStatus> {
    let marriage = valid(facts, FactKind::Marriage).rfind(|(_, marriage)| !begins_after(marriage, day));
    let Some((_, marriage)) = marriage else {
        // Somebody who has never married had not married before either.
        let stated = &facts[last(facts, FactKind::MaritalStatus)?];
        let is_known = stated.marital_status() == MaritalStatus::NeverMarried || has_begun(stated, day);
        return is_known.then(|| stated.marital_status());
    };
    if let Some(stated) = project::stated_status(facts) {
        return has_begun(stated, day).then(|| stated.marital_status());
    }
    let end = end_of(facts, marriage).filter(|end| end.cause != EndCause::Death);
    match end.map(|end| (end.cause, end.on)) {
        Some((_, Some(on))) if is_by(&on, day) => Some(MaritalStatus::DivorcedOrWidowed),
        Some((EndCause::Remarriage, _) | (_, None)) => None,
        Some((_, Some(on))) if !surely_before(day, &on) => None,
        _ => has_begun(marriage, day).then_some(MaritalStatus::Married),
    }
}
