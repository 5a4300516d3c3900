//! Computes the fields of a record from its facts.

use dancu_proto::registry::{
    EndCause, Fact, FactKind, HouseholdRole, MaritalStatus, Person, PhysicalStatus, PhysicalStatusKind,
    RelatedPerson, RelationKind, TemporaryResidence,
};

use super::period::end_of;
use super::timeline::{self, PRESENT, stated_status};
use super::{Topic, homes, is_valid, last, stays, valid};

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
    let present = |kind| timeline::in_force(facts, kind, &PRESENT).unwrap_or(&none);
    let home = present(FactKind::PermanentResidence);
    person.permanent_residence.clone_from(&home.address);
    person.permanent_residence_since = homes::present_since(facts);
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
pub(crate) fn is_shown(facts: &[Fact], fact: &Fact) -> bool {
    is_valid(fact)
        && match fact.kind() {
            FactKind::TemporaryResidence => stay(facts, fact).is_some(),
            FactKind::MaritalStatus => stated_status(facts).is_some_and(|it| it.number == fact.number),
            _ => relative(facts, fact).is_some() || end_of(facts, fact).is_none(),
        }
}

/// The physical status, unless the person is alive.
pub(super) fn physical_status(facts: &[Fact]) -> Option<PhysicalStatus> {
    timeline::physical_status(facts, &PRESENT).filter(|it| it.kind() != PhysicalStatusKind::Alive)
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
    timeline::marital_status(facts, &PRESENT).unwrap_or_default()
}

/// Whether the last marriage lasts, or lasted until the person's death.
pub(super) fn is_married(facts: &[Fact]) -> bool {
    last(facts, FactKind::Marriage).and_then(|it| timeline::status_by(facts, &facts[it], &PRESENT))
        == Some(MaritalStatus::Married)
}

fn stays(facts: &[Fact]) -> impl Iterator<Item = TemporaryResidence> {
    valid(facts, FactKind::TemporaryResidence).filter_map(|(_, fact)| stay(facts, fact))
}

/// A valid stay as the record shows it, if it does.
fn stay(facts: &[Fact], fact: &Fact) -> Option<TemporaryResidence> {
    stays::period(facts, fact).filter(|_| !stays::is_archived(facts, fact))
}
