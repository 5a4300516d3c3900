//! The part of a record that the rules between records need, and who is what to whom.

use dancu_proto::registry::{
    Address, HouseholdRole, MaritalStatus, PartialDate, Person, RelatedPerson, RelationKind,
};

use crate::date::surely_before;

/// A few hundred bytes of a record, so that those of a whole register fit in memory.
#[derive(Clone)]
pub struct Facts {
    pub(super) uid: u64,
    pub(super) born: PartialDate,
    pub(super) is_dead: bool,
    pub(super) marital: MaritalStatus,
    /// Whether the record has a spouse, linked or stated by a paper.
    pub(super) has_spouse: bool,
    /// The personal id of a spouse whom a paper states.
    pub(super) spouse_number: String,
    /// The person's own personal ids, cancelled ones included.
    pub(super) numbers: Vec<String>,
    /// Linked relatives.
    pub(super) links: Vec<(RelationKind, u64)>,
    /// The residence file.
    pub(super) household: String,
    pub(super) role: HouseholdRole,
    /// The permanent residence.
    pub(super) home: Option<Address>,
}

impl Facts {
    /// The facts in a record.
    pub fn of(person: &Person) -> Self {
        let spouse = person.relations.iter().find(|relation| relation.kind() == RelationKind::Spouse);
        let links = person.relations.iter().filter(|relation| relation.person_uid != 0);
        let active = Some(&person.personal_id).filter(|number| !number.is_empty());
        Self {
            uid: person.uid,
            born: person.birth_date.unwrap_or_default(),
            is_dead: person.is_dead(),
            marital: person.marital_status(),
            has_spouse: spouse.is_some(),
            spouse_number: spouse.map(|spouse| spouse.personal_id.clone()).unwrap_or_default(),
            numbers: active.into_iter().chain(&person.cancelled_personal_ids).cloned().collect(),
            links: links.map(|link: &RelatedPerson| (link.kind(), link.person_uid)).collect(),
            household: person.residence_file_no.clone(),
            role: person.household_role(),
            home: person.permanent_residence.clone(),
        }
    }

    /// The link of a kind that occurs at most once.
    pub(super) fn linked(&self, kind: RelationKind) -> Option<u64> {
        self.links.iter().find(|(held, _)| *held == kind).map(|(_, uid)| *uid)
    }

    fn has(&self, kind: RelationKind, uid: u64) -> bool {
        self.links.contains(&(kind, uid))
    }

    /// Whether this record has the counterpart of a link of this kind in the record of `uid`.
    pub(super) fn answers(&self, kind: RelationKind, uid: u64) -> bool {
        kind.backward().iter().any(|back| self.has(*back, uid))
    }

    /// Whether the marital status allows for a spouse.
    pub(super) fn may_be_married(&self) -> bool {
        !matches!(self.marital, MaritalStatus::NeverMarried | MaritalStatus::DivorcedOrWidowed)
    }

    /// Whether the record calls the person the spouse of a head to whom they are not married.
    pub fn is_no_spouse_of(&self, head: &Self) -> bool {
        let is_linked = [self, head].iter().any(|one| one.linked(RelationKind::Spouse).is_some());
        self.role == HouseholdRole::Spouse
            && !self.has(RelationKind::Spouse, head.uid)
            && (is_linked || !self.may_be_married() || !head.may_be_married())
    }

    /// Whether another near role contradicts the links or the ages of the two. Distant relatives and lodgers never do.
    pub fn differs_from_kin_of(&self, head: &Self) -> bool {
        use HouseholdRole::{Child, Grandchild, Grandparent, Parent, Sibling};
        match (self.role, kin(self, head)) {
            (Child | Grandchild | Grandparent | Parent | Sibling, Some(kin)) => self.role != kin,
            (Child | Grandchild, None) => surely_before(&self.born, &head.born),
            (Parent | Grandparent, None) => surely_before(&head.born, &self.born),
            _ => false,
        }
    }
}

/// What a person is to another one, the head of a household, as far as the links of the two tell.
pub fn kin(person: &Facts, head: &Facts) -> Option<HouseholdRole> {
    use RelationKind::{Child, Father, Mother, Spouse};
    let parents =
        |of: &Facts| [of.linked(Father), of.linked(Mother)].into_iter().flatten().collect::<Vec<u64>>();
    let (theirs, of_head) = (parents(person), parents(head));
    let roles = [
        (HouseholdRole::Spouse, person.has(Spouse, head.uid)),
        (HouseholdRole::Parent, person.has(Child, head.uid)),
        (HouseholdRole::Child, theirs.contains(&head.uid)),
        (HouseholdRole::Sibling, theirs.iter().any(|parent| of_head.contains(parent))),
        (HouseholdRole::Grandchild, theirs.iter().any(|parent| head.has(Child, *parent))),
        (HouseholdRole::Grandparent, of_head.iter().any(|parent| person.has(Child, *parent))),
    ];
    roles.into_iter().find(|(_, holds)| *holds).map(|(role, _)| role)
}
