//! A row of a list fills gaps, and never overrules an act. A list has no date, so it may be older than any act.
//!
//! Once an event has recorded, ended or annulled a fact of some kind, a row may only add to what the record says about it. Values that no
//! act has set can be replaced.

use dancu_messages::{Text, api};
use dancu_proto::registry::{
    Address, ErrorReason, Fact, FactKind, FactSource, Person, RelatedPerson, RelationKind, WriteKind,
};

use super::book;
use crate::book::first_uid;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::consistency::is_same_home;
use crate::units::Relation;

/// The field in which a row contradicts an act, and the message that names the event which is needed.
type Conflict = Option<(&'static str, Text)>;

/// Checks what a patch from a list has done to a drafted record.
pub(crate) fn check<V: View>(people: &Drafts<'_, V>, uid: u64) -> Step<V> {
    // A rejection tells how a value compares with the record.
    people.stamp.origin.permissions.may_read_whole()?;
    let draft = &people.drafts()[&uid];
    let (Some(row), Some(before)) = (&draft.row, draft.before()) else { return Ok(()) };
    let change = Change { facts: &row.facts, before, after: &draft.after };

    let conflict = identity(people, &change)?
        .or_else(|| change.life())
        .or_else(|| change.family())
        .or_else(|| change.home())
        .or_else(|| change.stays())
        .or_else(|| change.nationality());
    match conflict {
        Some((field, event)) => Stop::rejected(ErrorReason::EventConflict, &format!("person.{field}"), event),
        None => Ok(()),
    }
}

/// Names, genders, and the date and places of birth are not facts. The register book has the acts that set them.
fn identity<V: View>(people: &Drafts<'_, V>, change: &Change<'_>) -> Step<V, Conflict> {
    let Change { before, after, .. } = change;
    let differences = [
        ("birth_name", before.birth_name != after.birth_name),
        ("birth_date", before.birth_date != after.birth_date),
        ("gender", before.gender != after.gender),
    ];
    let field = differences.into_iter().find(|(_, differs)| *differs).map(|(field, _)| field);

    let places = [
        ("birth_place", &before.birth_place, &after.birth_place),
        ("birth_registration_place", &before.birth_registration_place, &after.birth_registration_place),
    ];
    let is_elsewhere = |held: &Option<Address>, new: &Option<Address>| {
        held.as_ref()
            .zip(new.as_ref())
            .is_some_and(|(held, new)| people.map().compare(held, new) == Relation::Different)
    };
    let place = places.into_iter().find(|(_, held, new)| is_elsewhere(held, new)).map(|(field, ..)| field);
    if field.is_none() && place.is_none() {
        return Ok(None);
    }

    let acts = book::acts_of(people.view, before.uid)?;
    let has_any = |kinds: &[WriteKind]| acts.iter().any(|act| kinds.contains(&act.kind()));
    let field = field.filter(|_| has_any(&[WriteKind::Birth, WriteKind::Correction, WriteKind::Adoption]));
    let place = place
        .filter(|_| acts.iter().any(|act| act.kind() == WriteKind::Birth && first_uid(act) == before.uid));
    Ok(field
        .map(|field| (field, api::LIST_NEEDS_CORRECTION))
        .or(place.map(|field| (field, api::LIST_CONTRADICTS_BIRTH))))
}

/// A record before and after a row, with the stored facts from before it.
struct Change<'a> {
    facts: &'a [Fact],
    before: &'a Person,
    after: &'a Person,
}

impl Change<'_> {
    /// The kinds of the events that have recorded, corrected, ended or annulled facts of these kinds.
    fn acts(&self, kinds: &[FactKind]) -> impl Iterator<Item = WriteKind> {
        let of_kinds = self.facts.iter().filter(|fact| kinds.contains(&fact.kind()));
        let sources = of_kinds.flat_map(|fact| {
            let ends = fact.ends.iter().flat_map(|end| [&end.recorded, &end.annulled]);
            ends.chain([&fact.recorded, &fact.corrected, &fact.annulled])
        });
        sources.flatten().map(FactSource::write).filter(|write| {
            use WriteKind::{Create, Merge, Patch, Unspecified, Update};
            !matches!(write, Unspecified | Create | Patch | Update | Merge)
        })
    }

    fn has_act(&self, kinds: &[FactKind]) -> bool {
        self.acts(kinds).next().is_some()
    }

    /// A death from before cluster version 5 has no source, so no list brings anybody back.
    fn life(&self) -> Conflict {
        let [before, after] = [self.before, self.after].map(|person| person.physical_status);
        let revives = self.before.is_dead() && !self.after.is_dead();
        let is_overruled =
            before != after && (revives || self.has_act(&[FactKind::Death, FactKind::Missing]));
        is_overruled.then_some(("physical_status", api::LIST_NEEDS_DEATH))
    }

    fn family(&self) -> Conflict {
        let relatives = |person: &Person, kinds: &[RelationKind]| -> Vec<RelatedPerson> {
            person.relations.iter().filter(|it| kinds.contains(&it.kind())).cloned().collect()
        };

        if self.has_act(&[FactKind::Marriage]) {
            if self.before.marital_status != self.after.marital_status {
                return Some(("marital_status", api::LIST_NEEDS_MARRIAGE));
            }
            if relatives(self.before, &[RelationKind::Spouse])
                != relatives(self.after, &[RelationKind::Spouse])
            {
                return Some(("relations", api::LIST_NEEDS_MARRIAGE));
            }
        }

        let parents = [RelationKind::Mother, RelationKind::Father];
        let [before, after] = [self.before, self.after].map(|person| relatives(person, &parents));
        let only_adds = before.iter().all(|parent| after.contains(parent));
        // A parent whom a birth left open is a gap. After any other act, a missing parent may have been removed.
        let is_overruled = |write| before != after && !(only_adds && write == WriteKind::Birth);
        self.acts(&[FactKind::Parentage])
            .any(is_overruled)
            .then_some(("relations", api::LIST_NEEDS_PARENTAGE))
    }

    fn home(&self) -> Conflict {
        let Self { before, after, .. } = self;
        let is_same = |one: &Option<Address>, other: &Option<Address>| match (one, other) {
            (Some(one), Some(other)) => is_same_home(one, other),
            _ => one == other,
        };
        let moves = !is_same(&before.permanent_residence, &after.permanent_residence);
        if moves && before.is_dead() && before.permanent_residence.is_some() {
            return Some(("permanent_residence", api::LIST_ADDRESS_AFTER_DEATH));
        }
        if !self.has_act(&[FactKind::PermanentResidence]) {
            return None;
        }

        let homes = || self.facts.iter().filter(|fact| fact.kind() == FactKind::PermanentResidence);
        let is_redated = before.permanent_residence_since.is_some()
            && before.permanent_residence_since != after.permanent_residence_since;
        let is_new_household = before.residence_file_no.is_empty()
            && homes().all(|fact| fact.residence_file_no != after.residence_file_no);
        let changes_household = (before.residence_file_no != after.residence_file_no && !is_new_household)
            || (before.household_role != after.household_role && before.household_role != 0);
        let returns = !is_same(&before.current_residence, &after.current_residence)
            && !is_same(&after.current_residence, &after.permanent_residence)
            && homes().any(|fact| is_same(&fact.address, &after.current_residence));

        let differences = [
            ("permanent_residence", moves || is_redated),
            ("residence_file_no", changes_household),
            ("current_residence", returns),
        ];
        differences.into_iter().find(|(_, differs)| *differs).map(|(field, _)| (field, api::LIST_NEEDS_MOVE))
    }

    fn stays(&self) -> Conflict {
        let differs = self.before.temporary_residences != self.after.temporary_residences;
        (differs && self.has_act(&[FactKind::TemporaryResidence]))
            .then_some(("temporary_residences", api::LIST_NEEDS_MOVE))
    }

    /// A patch corrects a nationality back to its beginning, which a list cannot mean.
    fn nationality(&self) -> Conflict {
        let differs = self.before.nationalities != self.after.nationalities;
        let is_known = !self.before.nationalities.is_empty() || self.has_act(&[FactKind::Nationality]);
        (differs && is_known).then_some(("nationalities", api::LIST_NEEDS_NATIONALITY))
    }
}
