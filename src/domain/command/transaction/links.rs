//! Helpers for links. A *link* is a family relation that the registry maintains in the records of both people, each of which
//! holds the other's uid (internal record id). A relation without a uid is not a link: it only repeats what a document says
//! about a relative.

use dancu_proto::registry::{PartialDate, Person, RelatedPerson, RelationKind};

/// Whether a relation is a link, rather than a statement from a document.
pub(crate) fn is_link(relation: &RelatedPerson) -> bool {
    relation.person_uid != 0
}

/// Whether a record has at most one relative of this kind.
pub(crate) fn is_single(kind: RelationKind) -> bool {
    matches!(kind, RelationKind::Father | RelationKind::Mother | RelationKind::Spouse)
}

/// The relation of a kind that occurs at most once in a record, stated or linked.
pub(crate) fn relation(person: &Person, kind: RelationKind) -> Option<&RelatedPerson> {
    person.relations.iter().find(|relation| relation.kind() == kind)
}

/// The uid of a record's link of this kind.
pub(crate) fn linked(person: &Person, kind: RelationKind) -> Option<u64> {
    relation(person, kind).map(|relation| relation.person_uid).filter(|&uid| uid != 0)
}

/// Whether a record has this link.
pub(crate) fn has_link(person: &Person, kind: RelationKind, uid: u64) -> bool {
    person.relations.iter().any(|relation| relation.kind() == kind && relation.person_uid == uid)
}

/// Adds a link if it is missing.
pub(crate) fn link(person: &mut Person, kind: RelationKind, uid: u64) {
    if !has_link(person, kind, uid) {
        let link = RelatedPerson { kind: kind.into(), person_uid: uid, ..RelatedPerson::default() };
        person.relations.push(link);
    }
}

/// Removes a link.
pub(crate) fn unlink(person: &mut Person, kind: RelationKind, uid: u64) {
    person.relations.retain(|relation| relation.kind() != kind || relation.person_uid != uid);
}

/// Removes every relation of a kind, stated or linked.
pub(crate) fn remove(person: &mut Person, kind: RelationKind) {
    person.relations.retain(|relation| relation.kind() != kind);
}

/// Points a link to another person, in place.
pub(crate) fn relink(person: &mut Person, kind: RelationKind, from: u64, to: u64) {
    for relation in &mut person.relations {
        if relation.kind() == kind && relation.person_uid == from {
            relation.person_uid = to;
        }
    }
}

/// Sets the marriage date on the link to a spouse, unless the link already has one.
pub(crate) fn date_marriage(person: &mut Person, spouse: u64, since: Option<PartialDate>) {
    let is_theirs =
        |link: &&mut RelatedPerson| link.kind() == RelationKind::Spouse && link.person_uid == spouse;
    if let Some(link) = person.relations.iter_mut().find(is_theirs) {
        link.since = link.since.or(since);
    }
}
