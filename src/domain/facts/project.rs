//! Computes the fields of a record from its facts.

use dancu_proto::registry::{
    EndCause, Fact, FactKind, HouseholdRole, MaritalStatus, Person, PhysicalStatus, PhysicalStatusKind,
    RelatedPerson, RelationKind, TemporaryResidence,
};

use super::period::end_of;
use super::{Topic, is_valid, last, revision, valid};

/// Sets every field that facts determine. Relations that stay keep their order.
pub(crate) fn project(facts: &[Fact], person: &mut Person) {
    let status = physical_status(facts);
    if status != physical_status_in(person) {
        let alive = PhysicalStatus { kind: PhysicalStatusKind::Alive.into(), since: None };
        person.physical_status = status.or(Some(alive));
    }
    let relatives: Vec<_> = facts.iter().filter_map(|fact| relative(facts, fact)).collect();
    person.relations.retain(|held| topic_of(held).is_none() || relatives.contains(held));
    for relative in relatives {
        if !person.relations.contains(&relative) {
            person.relations.push(relative);
        }
    }
    person.set_marital_status(marital_status(facts));
    let none = Fact::default();
    let present = |kind| last(facts, kind).map_or(&none, |position| &facts[position]);
    let home = present(FactKind::PermanentResidence);
    person.permanent_residence.clone_from(&home.address);
    person.permanent_residence_since = home.since.filter(|_| home.address.is_some());
    (person.residence_file_no, person.household_role) = if person.is_dead() {
        (String::new(), HouseholdRole::Unspecified.into())
    } else {
        (home.residence_file_no.clone(), home.household_role)
    };
    let (stays, held) = (stays(facts).collect::<Vec<_>>(), &mut person.temporary_residences);
    if stays.len() != held.len() || stays.iter().any(|stay| !held.contains(stay)) {
        *held = stays;
    }
    person.nationalities.clone_from(&present(FactKind::Nationality).nationalities);
}

/// Whether the record shows a fact.
pub(super) fn is_shown(facts: &[Fact], fact: &Fact) -> bool {
    is_valid(fact)
        && match fact.kind() {
            FactKind::TemporaryResidence => stay(facts, fact).is_some(),
            FactKind::MaritalStatus => stated_status(facts).is_some_and(|it| it.number == fact.number),
            _ => relative(facts, fact).is_some() || end_of(facts, fact).is_none(),
        }
}

/// The physical status, unless the person is alive.
pub(super) fn physical_status(facts: &[Fact]) -> Option<PhysicalStatus> {
    let status =
        |fact: &Fact, kind: PhysicalStatusKind| PhysicalStatus { kind: kind.into(), since: fact.since };
    let death =
        valid(facts, FactKind::Death).next_back().map(|(_, it)| status(it, PhysicalStatusKind::Deceased));
    let mut missing = valid(facts, FactKind::Missing).filter(|(_, it)| end_of(facts, it).is_none());
    death.or_else(|| missing.next_back().map(|(_, it)| status(it, PhysicalStatusKind::Missing)))
}

/// The physical status of a record, unless the person is alive.
pub(super) fn physical_status_in(person: &Person) -> Option<PhysicalStatus> {
    person
        .physical_status
        .filter(|it| matches!(it.kind(), PhysicalStatusKind::Deceased | PhysicalStatusKind::Missing))
}

/// The topic whose facts determine a relation, if any do.
pub(super) fn topic_of(relation: &RelatedPerson) -> Option<Topic> {
    match relation.kind() {
        RelationKind::Spouse | RelationKind::SpouseUntilDeath => Some(Topic::Marriage),
        RelationKind::Father | RelationKind::Mother => Some(Topic::Parentage),
        RelationKind::Child if relation.person_uid != 0 => Some(Topic::Parentage),
        _ => None,
    }
}

/// The relation that a fact puts into the record.
pub(super) fn relative(facts: &[Fact], fact: &Fact) -> Option<RelatedPerson> {
    if !matches!(fact.kind(), FactKind::Marriage | FactKind::Parentage) || !is_valid(fact) {
        return None;
    }
    match end_of(facts, fact).map(|end| end.cause) {
        Some(EndCause::Death | EndCause::SpouseDeath) if fact.other_uid != 0 => Some(RelatedPerson {
            kind: RelationKind::SpouseUntilDeath.into(),
            person_uid: fact.other_uid,
            ..RelatedPerson::default()
        }),
        None | Some(EndCause::Death) => {
            let since = fact.since.filter(|_| fact.kind() == FactKind::Marriage);
            fact.relative.clone().map(|relative| RelatedPerson { since, ..relative })
        }
        Some(_) => None,
    }
}

pub(super) fn marital_status(facts: &[Fact]) -> MaritalStatus {
    stated_status(facts).map_or_else(|| status_by_marriages(facts), Fact::marital_status)
}

/// A person who died married stays so.
pub(super) fn status_by_marriages(facts: &[Fact]) -> MaritalStatus {
    match last(facts, FactKind::Marriage).map(|it| end_of(facts, &facts[it]).map(|end| end.cause)) {
        None => MaritalStatus::Unspecified,
        Some(None | Some(EndCause::Death)) => MaritalStatus::Married,
        Some(Some(_)) => MaritalStatus::DivorcedOrWidowed,
    }
}

/// The last stated marital status, unless a marriage has been recorded or ended since, or the record has a link to a spouse.
pub(super) fn stated_status(facts: &[Fact]) -> Option<&Fact> {
    let stated = &facts[last(facts, FactKind::MaritalStatus)?];
    let is_linked =
        valid(facts, FactKind::Marriage).any(|(_, it)| it.other_uid != 0 && end_of(facts, it).is_none());
    (!is_linked && revision(stated) >= last_marriage_change(facts)).then_some(stated)
}

/// The last revision that recorded or ended a marriage, other than by the person's own death.
pub(super) fn last_marriage_change(facts: &[Fact]) -> u64 {
    let change = |marriage: &Fact| {
        let end = end_of(facts, marriage).filter(|end| end.cause != EndCause::Death);
        revision(marriage).max(end.map_or(0, |end| end.revision))
    };
    valid(facts, FactKind::Marriage).map(|(_, marriage)| change(marriage)).max().unwrap_or(0)
}

fn stays(facts: &[Fact]) -> impl Iterator<Item = TemporaryResidence> {
    valid(facts, FactKind::TemporaryResidence).filter_map(|(_, fact)| stay(facts, fact))
}

/// A valid temporary residence as the record shows it; `None` if it was removed, or displaced on its first day.
pub(crate) fn stay(facts: &[Fact], fact: &Fact) -> Option<TemporaryResidence> {
    let end = end_of(facts, fact);
    let is_gone = end.is_some_and(|end| {
        end.cause == EndCause::Removed || fact.since.is_some_and(|since| end.is_before(&since))
    });
    let until = end.and_then(|end| end.on);
    (!is_gone).then(|| TemporaryResidence { address: fact.address.clone(), since: fact.since, until })
}
