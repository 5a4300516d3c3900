//! Generates the relatives in the synthetic population's records: parents, spouse, children and legal representatives.
//!
//! A generated record describes each relative by name and identifying number, as a paper document would. It does not link to the
//! relative's own record, because the registry creates such links only when it records an event such as a birth or a marriage.

use dancu_proto::registry::{Gender, Person, RelatedPerson, RelationKind};

use super::household::Household;
use super::numbers::SplitMix64;
use super::{Part, Place, Population, names};
use crate::matching;

impl Population {
    /// Adds relatives. Nine in ten people state their mother and four in five their father. People who live with their
    /// parents or spouse state them, and siblings who live together state the same parents. One in twenty over forty states
    /// a child, one in a hundred minors a representative, and one in two hundred adults a person whom they represent.
    pub(super) fn add_kin(&self, place: &Place, household: Option<&Household>, person: &mut Person) {
        let (eldest, span) = household.map_or((*place, 0), |household| household.eldest_of(place));
        let mut random = self.random(eldest.index, Part::Kin);
        let family = person.birth_name.as_ref().map_or("", |name| &name.family);
        let at_home = |gender| household.and_then(|household| household.parent_of(place, gender));
        let stated = |other: &Place, kind: RelationKind| RelatedPerson {
            kind: kind.into(),
            name: matching::full_name(&self.name(other, household)),
            personal_id: self.personal_id(other.group, other.offset),
            ..RelatedPerson::default()
        };
        let (knows_father, mut name) = (random.percent(80), names::choose(&mut random, Gender::Male));
        // A child has its father's family name.
        family.clone_into(&mut name.family);
        let father = parent(&mut random, (&eldest, span), Gender::Male, &matching::full_name(&name));
        let nationality = self.father_from(place.index).unwrap_or_default().to_owned();
        let elsewhere = knows_father.then_some(RelatedPerson { nationality, ..father });
        let father = at_home(Gender::Male).map(|father| stated(&father, RelationKind::Father));
        person.relations.extend(father.or(elsewhere));
        let (knows_mother, name) = (random.percent(90), names::choose(&mut random, Gender::Female));
        let mother = parent(&mut random, (&eldest, span), Gender::Female, &matching::full_name(&name));
        let elsewhere = knows_mother.then_some(mother);
        let mother = at_home(Gender::Female).map(|mother| stated(&mother, RelationKind::Mother));
        person.relations.extend(mother.or(elsewhere));
        let spouse = household.and_then(|household| household.spouse_of(place));
        person.relations.extend(spouse.map(|spouse| stated(&spouse, RelationKind::Spouse)));
        let mut random = self.random(place.index, Part::OtherKin);
        let of_age = place.age() >= 18;
        let others = [
            (RelationKind::Child, place.age() > 40 && random.percent(5)),
            (RelationKind::LegalRepresentative, !of_age && random.percent(1)),
            (RelationKind::Represented, of_age && random.below(200) == 0),
        ];
        for (kind, _) in others.into_iter().filter(|(_, is_stated)| *is_stated) {
            let near = match kind {
                RelationKind::Child => household.and_then(|household| household.child_of(place)),
                RelationKind::LegalRepresentative => at_home(Gender::Female).or(at_home(Gender::Male)),
                _ => None,
            };
            if let Some(near) = near {
                person.relations.push(stated(&near, kind));
                continue;
            }
            let gender = [Gender::Male, Gender::Female][random.index(2)];
            let name = matching::full_name(&names::choose(&mut random, gender));
            person.relations.push(RelatedPerson { kind: kind.into(), name, ..RelatedPerson::default() });
        }
    }
}

/// A parent with this name who is 18 to 45 years older than both the eldest child and the youngest, who is `span` years younger.
/// One in three has a stated personal id, and one in five a CMND number.
fn parent(
    random: &mut SplitMix64,
    (child, span): (&Place, u32),
    gender: Gender,
    name: &str,
) -> RelatedPerson {
    let year = child.group.year - 17 - random.one_to(28_u32.saturating_sub(span).max(1));
    let female = gender == Gender::Female;
    let mut related = RelatedPerson {
        kind: if female { RelationKind::Mother } else { RelationKind::Father }.into(),
        name: name.to_owned(),
        ..RelatedPerson::default()
    };
    match random.below(15) {
        // No personal id has a century before 1900.
        0..5 if year >= 1900 => {
            let (place, digits) = (child.province(), random.below(1_000_000));
            let century = (year - 1900) / 100 * 2 + u32::from(female);
            related.personal_id = format!("{place}{century}{:02}{digits:06}", year % 100);
        }
        5..8 => related.old_id_number = format!("{:09}", random.below(1_000_000_000)),
        _ => {}
    }
    related
}
