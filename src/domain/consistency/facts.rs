//! Extracts the fields of a record that the consistency rules need, and determines how two people are related.

use dancu_proto::registry::{
    Address, HouseholdRole, MaritalStatus, PartialDate, Person, RelatedPerson, RelationKind,
};

use crate::date::surely_before;

/// A summary of a record in a few hundred bytes, so that the summaries of a whole registry fit in memory.
#[derive(Clone)]
pub struct Facts {
    pub(super) uid: u64,
    pub(super) born: PartialDate,
    pub(super) is_dead: bool,
    pub(super) marital: MaritalStatus,
    /// The personal id of a spouse whom a document states.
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
    pub(super) fn has_reverse_link(&self, kind: RelationKind, uid: u64) -> bool {
        kind.backward().iter().any(|back| self.has(*back, uid))
    }

    /// Whether the marital status allows for a spouse.
    pub(super) fn may_be_married(&self) -> bool {
        !matches!(self.marital, MaritalStatus::NeverMarried | MaritalStatus::DivorcedOrWidowed)
    }

    /// Whether the person has the role SPOUSE but is not married to the head.
    pub fn is_no_spouse_of(&self, head: &Self) -> bool {
        let is_linked = [self, head].iter().any(|one| one.linked(RelationKind::Spouse).is_some());
        self.role == HouseholdRole::Spouse
            && !self.has(RelationKind::Spouse, head.uid)
            && (is_linked || !self.may_be_married() || !head.may_be_married())
    }

    /// Whether the role of a close relative other than the spouse contradicts the links to the head or their ages. The roles of
    /// distant relatives and lodgers never do.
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

/// The person's role relative to the head of a household, if their links determine it.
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
