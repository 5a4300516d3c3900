//! Assigns the people of the synthetic population to households.
//!
//! People are numbered by an index. Each block of 21 consecutive people forms six households of 1, 2, 3, 4, 5 and 6 people, in a
//! random order for each block. A person's index alone therefore determines their household. Dead people belong to no household.
//! All members of a household have the same address, usually in the province where the head of the household was born.
//!
//! The head is the first living adult, or the first living person if there is no adult. The other members get a role that fits
//! their age, such as the head's spouse, child, sibling or parent. A member whose randomly chosen role conflicts with the rest
//! of the household gets the role OTHER_RELATIVE. Spouses, parents and children list each other in their records (`kin.rs`).
//!
//! Children have the family name, ethnicity and place of origin of their father. The head's father and siblings share these
//! three values with the head.

use dancu_proto::registry::{
    AbsenceDeclaration, Address, Gender, HouseholdRole, MaritalStatus, PartialDate, Person,
    TemporaryResidence,
};

use super::{PEOPLE, Part, Place, Population, day_in, home, home_anywhere};

/// This many consecutive people form one household of each size.
const BLOCK: u64 = 21;
const SIZES: [u64; 6] = [1, 2, 3, 4, 5, 6];
/// The minimum age of a head, if the household has an adult.
const OF_AGE: u32 = 18;
/// The minimum age difference between two generations. People who are closer in age belong to the same generation.
const GENERATION: u32 = 16;
const TWO_GENERATIONS: u32 = 45;
/// The least difference between the birth years of two children of one mother.
const BETWEEN_BIRTHS: u32 = 2;

#[derive(Clone, Copy)]
struct Member {
    place: Place,
    role: HouseholdRole,
}

/// A household with at least one living member.
pub(super) struct Household {
    /// Its number, from 0.
    number: u64,
    /// The living members, the head first.
    members: Vec<Member>,
}

impl Household {
    fn head(&self) -> &Place {
        &self.members[0].place
    }

    fn role(&self, place: &Place) -> HouseholdRole {
        let member = self.members.iter().find(|member| member.place.index == place.index);
        member.map_or(HouseholdRole::Unspecified, |member| member.role)
    }

    /// The member with one of these roles for whom a condition holds.
    fn find(&self, roles: &[HouseholdRole], fits: impl Fn(&Place) -> bool) -> Option<Place> {
        let mut members = self.members.iter().filter(|member| roles.contains(&member.role));
        members.find(|member| fits(&member.place)).map(|member| member.place)
    }

    /// The spouse with whom a person lives.
    pub(super) fn spouse_of(&self, place: &Place) -> Option<Place> {
        let couple = match self.role(place) {
            HouseholdRole::Head => HouseholdRole::Spouse,
            HouseholdRole::Spouse => HouseholdRole::Head,
            HouseholdRole::Parent => HouseholdRole::Parent,
            _ => return None,
        };
        self.find(&[couple], |other| other.index != place.index)
    }

    /// The father or mother with whom a person lives.
    pub(super) fn parent_of(&self, child: &Place, gender: Gender) -> Option<Place> {
        let parents = match self.role(child) {
            HouseholdRole::Child => [HouseholdRole::Head, HouseholdRole::Spouse],
            HouseholdRole::Head | HouseholdRole::Sibling => [HouseholdRole::Parent; 2],
            _ => return None,
        };
        self.find(&parents, |parent| parent.group.gender == gender && may_be_parent(parent, child))
    }

    /// A child with whom a person lives.
    pub(super) fn child_of(&self, parent: &Place) -> Option<Place> {
        let children = [HouseholdRole::Child, HouseholdRole::Head, HouseholdRole::Sibling];
        let is_theirs = |child: &Place| {
            self.parent_of(child, parent.group.gender).is_some_and(|found| found.index == parent.index)
        };
        self.find(&children, is_theirs)
    }

    /// The source of this person's family name, ethnicity and origin. That is the father for a child, and the head for
    /// the head's father and siblings.
    pub(super) fn ancestor_of(&self, place: &Place) -> Place {
        match self.role(place) {
            HouseholdRole::Child => self.parent_of(place, Gender::Male).unwrap_or(*place),
            HouseholdRole::Parent if place.group.gender == Gender::Male => *self.head(),
            HouseholdRole::Sibling => *self.head(),
            _ => *place,
        }
    }

    /// The eldest of the brothers and sisters who live together, and the years between them and the youngest.
    pub(super) fn eldest_of(&self, place: &Place) -> (Place, u32) {
        let siblings = [HouseholdRole::Head, HouseholdRole::Sibling];
        if !siblings.contains(&self.role(place)) {
            return (*place, 0);
        }
        let all = || {
            let members = self.members.iter().filter(move |member| siblings.contains(&member.role));
            members.map(|member| member.place)
        };
        let eldest = all().min_by_key(|sibling| sibling.group.year).unwrap_or(*place);
        (eldest, all().map(|sibling| sibling.group.year - eldest.group.year).max().unwrap_or_default())
    }
}

impl Population {
    /// The household of a living person.
    pub(super) fn household(&self, index: u64) -> Option<Household> {
        if !self.is_alive(index) {
            return None;
        }
        let (number, first, size) = self.span(index);
        let living = (first..(first + size).min(PEOPLE)).filter(|&member| self.is_alive(member));
        let members: Vec<_> = living.map(|member| self.place(member)).collect();
        let head = *members.iter().find(|member| member.age() >= OF_AGE).or(members.first())?;
        Some(Household { number, members: self.with_roles(&members, &head) })
    }

    /// The members with their roles, the head first.
    fn with_roles(&self, members: &[Place], head: &Place) -> Vec<Member> {
        let mut known = vec![Member { place: *head, role: HouseholdRole::Head }];
        let spouse = members.iter().find(|member| self.are_married(member, head));
        known.extend(spouse.map(|spouse| Member { place: *spouse, role: HouseholdRole::Spouse }));
        let is_new = |place: &&Place| known.iter().all(|member| member.place.index != place.index);
        let mut others: Vec<_> =
            members.iter().filter(is_new).map(|it| (self.drawn_role(head, it), *it)).collect();
        // Assign the parents first, because they constrain who can be a sibling.
        others.sort_by_key(|(role, _)| *role != HouseholdRole::Parent);
        for (role, place) in others {
            let role = if self.fits(&known, &place, role) { role } else { HouseholdRole::OtherRelative };
            known.push(Member { place, role });
        }
        known
    }

    /// Whether a person can have this role, given the roles already assigned.
    fn fits(&self, known: &[Member], place: &Place, role: HouseholdRole) -> bool {
        let with = |roles: &'static [HouseholdRole]| {
            known.iter().filter(move |it| roles.contains(&it.role)).map(|it| &it.place)
        };
        let is_apart = |other: &Place| other.group.year.abs_diff(place.group.year) >= BETWEEN_BIRTHS;
        // The father is a foreigner, and lives elsewhere.
        let is_foreign = |person: &Place| self.father_from(person.index).is_some();
        match role {
            HouseholdRole::Parent => {
                let is_couple = |other: &Place| self.are_married(other, place);
                with(&[HouseholdRole::Parent]).all(is_couple) && !is_foreign(&known[0].place)
            }
            HouseholdRole::Child => with(&[HouseholdRole::Child]).all(is_apart) && !is_foreign(place),
            HouseholdRole::Sibling => {
                with(&[HouseholdRole::Head, HouseholdRole::Sibling])
                    .all(|other| is_apart(other) && !is_foreign(other))
                    && with(&[HouseholdRole::Parent]).all(|parent| may_be_parent(parent, place))
                    && !is_foreign(place)
            }
            HouseholdRole::Grandparent => with(&[HouseholdRole::Grandparent]).next().is_none(),
            _ => true,
        }
    }

    /// Adds the household to a person, and returns its address.
    pub(super) fn join_household(
        &self,
        household: &Household,
        place: &Place,
        person: &mut Person,
    ) -> Address {
        // The province code and a sequence number, as an office would assign it without coordinating with other offices.
        let province = household.head().province();
        person.residence_file_no = format!("{province}{:09}", self.of_seed(household.number));
        person.household_role = household.role(place).into();
        self.add_stay(place, person);
        home(&mut self.random(household.number, Part::Household), household.head().group)
    }

    /// The number, first index and size of the household at an index.
    fn span(&self, index: u64) -> (u64, u64, u64) {
        let block = index / BLOCK;
        let mut random = self.random(block, Part::Sizes);
        let mut sizes = SIZES;
        for last in (1..sizes.len()).rev() {
            sizes.swap(last, random.index(last + 1));
        }
        let (mut number, mut first) = (block * SIZES.len() as u64, block * BLOCK);
        for size in sizes {
            if index < first + size {
                return (number, first, size);
            }
            (number, first) = (number + 1, first + size);
        }
        unreachable!("the sizes add up to a block")
    }

    /// A role relative to the head, chosen at random and by age.
    fn drawn_role(&self, head: &Place, member: &Place) -> HouseholdRole {
        match self.random(member.index, Part::Role).below(100) {
            0..3 => HouseholdRole::OtherRelative,
            3..5 => HouseholdRole::Unrelated,
            _ => kinship(head.group.year, member.group.year),
        }
    }

    /// Whether two people are a couple if they live together: both are married, of different gender and of about the same age.
    fn are_married(&self, one: &Place, other: &Place) -> bool {
        one.group.gender != other.group.gender
            && one.group.year.abs_diff(other.group.year) < GENERATION
            && [one, other].into_iter().all(|person| self.marital_status(person) == MaritalStatus::Married)
    }

    /// 5 % have a temporary residence, and 1 % have declared an absence.
    fn add_stay(&self, place: &Place, person: &mut Person) {
        let mut random = self.random(place.index, Part::Residence);
        let share = random.below(100);
        let day = day_in(&mut random, 2024);
        // In the year of birth the day is left out.
        let year = place.group.year;
        let since = Some(if year < day.year { day } else { PartialDate { year, month: 0, day: 0 } });
        if share < 5 {
            let until = Some(day_in(&mut random, 2025));
            let address = Some(home_anywhere(&mut random));
            person.temporary_residences = vec![TemporaryResidence { address, since, until }];
        } else if share == 5 {
            person.absence = Some(AbsenceDeclaration { since, until: None });
        }
    }
}

/// Whether the ages of two people are those of a parent and a child.
fn may_be_parent(parent: &Place, child: &Place) -> bool {
    let oldest = if parent.group.gender == Gender::Female { TWO_GENERATIONS } else { 70 };
    let age = child.group.year.checked_sub(parent.group.year);
    age.is_some_and(|age| (GENERATION..=oldest).contains(&age))
}

/// The role of a member towards the head, from their birth years.
fn kinship(head: u32, member: u32) -> HouseholdRole {
    match (head.abs_diff(member), member < head) {
        (0..GENERATION, _) => HouseholdRole::Sibling,
        (GENERATION..TWO_GENERATIONS, true) => HouseholdRole::Parent,
        (GENERATION..TWO_GENERATIONS, false) => HouseholdRole::Child,
        (TWO_GENERATIONS.., true) => HouseholdRole::Grandparent,
        (TWO_GENERATIONS.., false) => HouseholdRole::Grandchild,
    }
}
