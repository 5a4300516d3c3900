//! Whether two records may belong to one person.

use dancu_proto::registry::{MatchStrength, Person, RelationKind};

use crate::{matching, text};

/// Whether two people with equal birth dates may be the same: no difference in name, gender, parents or personal id.
pub fn may_be_one(existing: &Person, person: &Person) -> bool {
    let two_ids = !existing.personal_id.is_empty() && !person.personal_id.is_empty();
    // Names come last: comparing them costs most, and an import may do so a hundred times for one person.
    !two_ids && !existing.differs_in_gender(person) && !have_two_parents(existing, person) && {
        matches!(likeness(existing, person), MatchStrength::Exact | MatchStrength::Canonical)
    }
}

/// Whether the records name different fathers or different mothers.
fn have_two_parents(existing: &Person, person: &Person) -> bool {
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
pub(super) fn likeness(one: &Person, other: &Person) -> MatchStrength {
    let [one, other] = [one, other].map(Person::full_name);
    matching::strength(&one, &other)
}
