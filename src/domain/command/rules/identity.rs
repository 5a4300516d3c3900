//! Determines whether two records may belong to the same person.

use dancu_proto::registry::{MatchStrength, Person, RelationKind};

use crate::{matching, text};

/// Whether two people with equal birth dates may be the same person. Their names, genders and parents must not differ, and at
/// most one of them may have a personal id.
pub fn may_be_one(existing: &Person, person: &Person) -> bool {
    let two_ids = !existing.personal_id.is_empty() && !person.personal_id.is_empty();
    // Compare names last, because that is the most expensive check and an import may run it a hundred times for one person.
    !two_ids && !existing.differs_in_gender(person) && !have_different_parents(existing, person) && {
        matches!(likeness(existing, person), MatchStrength::Exact | MatchStrength::Canonical)
    }
}

/// Whether the records name different fathers or different mothers.
fn have_different_parents(existing: &Person, person: &Person) -> bool {
    let parent = |person: &Person, kind: RelationKind| {
        let named = person.relations.iter().find(|it| it.kind() == kind && !it.name.is_empty());
        named.map(|it| text::folded(&it.name))
    };
    [RelationKind::Father, RelationKind::Mother].into_iter().any(|kind| {
        let named = parent(existing, kind).zip(parent(person, kind));
        named.is_some_and(|(one, other)| one != other)
    })
}

/// How closely two birth names match.
pub(crate) fn likeness(one: &Person, other: &Person) -> MatchStrength {
    let [one, other] = [one, other].map(Person::full_name);
    matching::strength(&one, &other)
}
