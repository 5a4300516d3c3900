//! Fills in the values that a birth omits and that follow by law from the records of the child's parents.
//!
//! | value | follows if | source |
//! |---|---|---|
//! | ethnicity, place of origin | all known parents have the same | law 91/2015/QH13 article 29 |
//! | nationality VN | both parents are citizens | law 24/2008/QH12 article 15 |
//! | | one parent is a citizen and the other is stateless, or the mother is a citizen and the father is unknown | article 16 |
//! | | the child was born in Viet Nam, and both parents, or the mother alone, are stateless permanent residents | article 17 |
//! | permanent residence, household | the child is a minor, and all parents who are alive live at one address | law 68/2020/QH14 article 12 |
//!
//! If a birth names no father, the mother's husband is presumed to be the father (law 52/2014/QH13 article 88). No nationality
//! follows unless it would follow with him as the father too.
//!
//! If no nationality or residence follows, the birth raises a warning. Both are derived only from fields that the writer may read,
//! so neither the warnings nor the child's record reveal anything else about the parents.
//!
//! # Deliberately absent
//!
//! * The nationality of a child with one foreign parent. It depends on the parents' written agreement (article 16).
//! * The nationality of a foundling (article 18). A birth without parents may also mean that the parents are not registered.

use dancu_proto::registry::{
    Address, Doubt, FactKind, HouseholdRole, Person, PersonField as F, RelatedPerson, RelationKind,
};

use crate::command::rules::age::younger;
use crate::command::rules::checks::{alive, household_limit};
use crate::command::rules::household::members;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::{is_link, relation};
use crate::command::view::{Step, View};
use crate::date::day_in_viet_nam;
use crate::facts;
use crate::law::ADULT;
use crate::matching::{STATELESS, VIETNAMESE};
use crate::units::Map;

/// What the registry knows about one parent of a child.
#[derive(Clone, Copy)]
enum Parent<'a> {
    /// The birth does not mention this parent.
    Unknown,
    /// Only a document states this parent.
    Stated(&'a RelatedPerson),
    /// The parent lives elsewhere, so the writer may not read the record.
    Hidden,
    Registered(&'a Person),
}

impl Parent<'_> {
    fn has_nationality(self, code: &str) -> bool {
        match self {
            Self::Unknown | Self::Hidden => false,
            Self::Stated(stated) if stated.nationality.is_empty() => code == VIETNAMESE,
            Self::Stated(stated) => stated.nationality == code,
            Self::Registered(person) => person.nationalities.iter().any(|held| held == code),
        }
    }

    fn is_stateless_resident(self) -> bool {
        let resides = matches!(self, Self::Registered(it) if is_in_viet_nam(it.permanent_residence.as_ref()));
        resides && self.has_nationality(STATELESS)
    }
}

/// The mother and the father of a drafted child. The registered ones must be drafted too.
fn parents<'a, V: View>(people: &'a Drafts<'_, V>, child: u64) -> [Parent<'a>; 2] {
    [RelationKind::Mother, RelationKind::Father].map(|kind| match relation(people.get(child), kind) {
        None => Parent::Unknown,
        Some(stated) if stated.person_uid == 0 => Parent::Stated(stated),
        Some(link) if people.outsiders.contains(&link.person_uid) => Parent::Hidden,
        Some(link) => Parent::Registered(people.get(link.person_uid)),
    })
}

/// The records of all known parents. Empty if a parent is only stated, because that parent's values may differ.
fn records(parents: [Parent<'_>; 2]) -> Vec<&Person> {
    let mut records = Vec::new();
    for parent in parents {
        match parent {
            Parent::Unknown => {}
            Parent::Stated(_) | Parent::Hidden => return Vec::new(),
            Parent::Registered(person) => records.push(person),
        }
    }
    records
}

fn is_in_viet_nam(address: Option<&Address>) -> bool {
    address.is_some_and(|address| !address.unit_code.is_empty())
}

fn may_read<V: View>(people: &Drafts<'_, V>, fields: &[F]) -> bool {
    people.stamp.origin.permissions.may_read(fields, "").is_ok()
}

/// Fills in the child's ethnicity and place of origin.
pub(crate) fn descent<V: View>(people: &mut Drafts<'_, V>, uid: u64) {
    let parents = records(parents(people, uid));
    let [first, others @ ..] = parents.as_slice() else { return };
    let is_common = others
        .iter()
        .all(|other| (&other.ethnicity, &other.ethnicity_name) == (&first.ethnicity, &first.ethnicity_name));
    let ethnicity = is_common.then(|| (first.ethnicity.clone(), first.ethnicity_name.clone()));
    let is_common = others.iter().all(|other| other.place_of_origin == first.place_of_origin);
    let origin = first.place_of_origin.clone().filter(|_| is_common);
    let child = people.edit(uid);
    if let Some(common) = ethnicity.filter(|_| child.ethnicity.is_empty() && child.ethnicity_name.is_empty())
    {
        (child.ethnicity, child.ethnicity_name) = common;
    }
    child.place_of_origin = child.place_of_origin.take().or(origin);
}

/// Fills in the child's nationality, or raises a warning.
pub(crate) fn nationality<V: View>(people: &mut Drafts<'_, V>, uid: u64) -> Step<V> {
    if !people.get(uid).nationalities.is_empty() {
        return Ok(());
    }
    let parents = parents(people, uid);
    let then = parents.map(|parent| at_birth(people, parent, people.get(uid)));
    let [mother, father] = [0, 1].map(|it| then[it].as_ref().map_or(parents[it], Parent::Registered));
    let husband = match (mother, father) {
        (Parent::Registered(mother), Parent::Unknown) => husband(people, mother)?,
        _ => None,
    };
    let father = husband.as_ref().map_or(father, Parent::Registered);
    let is_fatherless = matches!(father, Parent::Unknown);
    let is_not_foreign = |it: Parent<'_>| it.has_nationality(VIETNAMESE) || it.has_nationality(STATELESS);
    let by_descent = (mother.has_nationality(VIETNAMESE) && (is_fatherless || is_not_foreign(father)))
        || (father.has_nationality(VIETNAMESE) && is_not_foreign(mother) && husband.is_none());
    let by_birthplace = may_read(people, &[F::PermanentResidence])
        && is_in_viet_nam(people.get(uid).birth_place.as_ref())
        && mother.is_stateless_resident()
        && (is_fatherless || father.is_stateless_resident());
    if may_read(people, &[F::Nationalities]) && (by_descent || by_birthplace) {
        people.edit(uid).nationalities.push(VIETNAMESE.to_owned());
    } else {
        people.doubts.push((Doubt::NoNationality, "birth.child.nationalities"));
    }
    Ok(())
}

/// The record of a parent whose nationalities have changed since a child's birth, with those that the writer may know of that day.
fn at_birth<V: View>(people: &Drafts<'_, V>, parent: Parent<'_>, child: &Person) -> Option<Person> {
    let Parent::Registered(parent) = parent else { return None };
    let all = people.stamp.origin.permissions.reads_history().then(|| people.facts(parent.uid))?;
    let [then, later] = facts::neighbors(&all, &facts::new(FactKind::Nationality, child.birth_date));
    later.map(|_| Person {
        nationalities: then.map(|it| all[it].nationalities.clone()).unwrap_or_default(),
        ..parent.clone()
    })
}

/// What the writer may know about the mother's husband, or `None` if she has none. The record is empty if nothing is known.
fn husband<V: View>(people: &Drafts<'_, V>, mother: &Person) -> Step<V, Option<Person>> {
    if !may_read(people, &[F::Relations]) {
        return Ok(Some(Person::default()));
    }
    let Some(spouse) = relation(mother, RelationKind::Spouse) else { return Ok(None) };
    if is_link(spouse) {
        let record = people.record(spouse.person_uid)?;
        return Ok(Some(record.filter(|it| people.stamp.origin.permissions.covers(it)).unwrap_or_default()));
    }
    // An omitted nationality means VN, but a name alone is no evidence of that.
    let is_known =
        [&spouse.nationality, &spouse.personal_id, &spouse.old_id_number].iter().any(|it| !it.is_empty());
    let code = if spouse.nationality.is_empty() { VIETNAMESE } else { &spouse.nationality };
    let nationalities = is_known.then(|| code.to_owned()).into_iter().collect();
    Ok(Some(Person { nationalities, ..Person::default() }))
}

/// Fills in the child's permanent residence and household, or raises a warning.
pub(crate) fn residence<V: View>(people: &mut Drafts<'_, V>, uid: u64) -> Step<V> {
    let child = people.get(uid);
    if child.permanent_residence.is_some() || child.is_dead() {
        return Ok(());
    }
    let mut carers = records(parents(people, uid));
    // If the request specifies a household, the child lives with the parent who belongs to it.
    let file = &child.residence_file_no;
    carers.retain(|it| alive(it, "").is_ok() && (file.is_empty() || it.residence_file_no == *file));
    let is_readable = may_read(people, &[F::PermanentResidence, F::PhysicalStatus])
        && (file.is_empty() || may_read(people, &[F::ResidenceFileNo]));
    let is_minor = younger(child, ADULT, &day_in_viet_nam(people.stamp.counters.time_ms));
    let is_permitted = |home: &&Address| people.stamp.origin.permissions.covers_address(home);
    let Some(home) =
        common_home(people.map(), &carers).filter(is_permitted).filter(|_| is_readable && is_minor).cloned()
    else {
        people.doubts.push((Doubt::NoResidence, "birth.child.permanent_residence"));
        return Ok(());
    };
    let may_join = file.is_empty() && may_read(people, &[F::ResidenceFileNo, F::HouseholdRole]);
    let household = common_household(&carers).filter(|_| may_join);
    people.edit(uid).permanent_residence = Some(home);
    // A full household must not prevent the registration of a birth.
    if let Some((file, role)) = household
        && members(people, &file)?.len() < household_limit(people.stamp.counters.level)
    {
        let child = people.edit(uid);
        child.residence_file_no = file;
        child.set_household_role(role);
    }
    Ok(())
}

/// The permanent residence that all of these parents share.
fn common_home<'a>(map: &'static Map, parents: &[&'a Person]) -> Option<&'a Address> {
    let home = parents.first()?.permanent_residence.as_ref()?;
    let lives_there =
        |it: &&Person| it.permanent_residence.as_ref().is_some_and(|it| map.is_same_home(it, home));
    parents.iter().all(lives_there).then_some(home)
}

/// The only household to which any of these parents belongs, and the role of their child in it.
fn common_household(parents: &[&Person]) -> Option<(String, HouseholdRole)> {
    use HouseholdRole::{Child, Grandchild, Head, OtherRelative, Sibling, Unrelated, Unspecified};
    let members = || parents.iter().filter(|parent| !parent.residence_file_no.is_empty());
    let file = &members().next()?.residence_file_no;
    let has = |role| members().any(|parent| parent.household_role() == role);
    // The role of a parent and that of their child, the closest relation to the head first.
    let roles = [(Head, Child), (Child, Grandchild), (HouseholdRole::Parent, Sibling)];
    let role = match roles.into_iter().find(|(of_parent, _)| has(*of_parent)) {
        Some((_, role)) => role,
        None if members().any(|it| !matches!(it.household_role(), Unrelated | Unspecified)) => OtherRelative,
        None if has(Unspecified) => Unspecified,
        None => Unrelated,
    };
    members().all(|parent| parent.residence_file_no == *file).then(|| (file.clone(), role))
}
