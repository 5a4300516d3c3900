//! What must hold between records: one list, for tests after each random event and for a whole register that was loaded.
//!
//! ```text
//! records, in any order --> Records::put --> Records::findings          all of them
//!                                        --> Records::findings_about    those who changed, and whom they are related to
//! ```
//!
//! Each [`Rule`] is a line of the list. Some are *certain*: no right register breaks them, so an event that would is refused
//! or adapts the other records. The others have exceptions in life or in law, such as twins that are born days apart: an event
//! that breaks them raises a doubt (`command::doubt`), and what was confirmed stays on the list.
//!
//! A [`Finding`] names people by uid alone, so that it may be printed and logged.
//!
//! | file | part |
//! |---|---|
//! | `mod.rs` | the list, and the records that it is held against |
//! | `facts.rs` | the part of a record that the rules need; who is what to whom |
//! | `home.rs` | whether two addresses may be one home, and whether a unit exists today |
//!
//! # Deliberately absent
//!
//! Rules within one field or record that every write checks (`validate`), and the indexes (`command::aliases`). Whether a
//! birth belongs to an adopted child: the record does not say, so that rules about births are never certain.

mod facts;
mod home;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub use facts::{Facts, kin};
pub use home::{exists_today, is_one_home};

use dancu_proto::registry::{
    Credential, HouseholdRole, MaritalStatus, PartialDate, Person, RelationKind, TemporaryResidence,
};

use super::date::{days_between, surely_before, years_after};
use super::law::TEMPORARY_YEARS;

/// Two children of one mother that are born at most this many days apart come from one birth.
pub const TWINS: u32 = 3;
/// Two births of one mother lie at least this many days apart: nine months.
pub const PREGNANCY: u32 = 270;

macro_rules! rules {
    ($($(#[doc = $doc:literal])+ $rule:ident = $name:literal, $is_certain:literal, $text:literal;)+) => {
        /// A rule between records.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Rule { $($(#[doc = $doc])+ $rule,)+ }

        impl Rule {
            /// All of them: the certain ones first.
            pub const ALL: &[Self] = &[$(Self::$rule),+];

            /// Its name, for programs.
            pub fn name(self) -> &'static str {
                match self { $(Self::$rule => $name,)+ }
            }

            /// Whether no right register breaks it.
            pub fn is_certain(self) -> bool {
                match self { $(Self::$rule => $is_certain,)+ }
            }

            /// What is wrong with a person who breaks it.
            pub fn text(self) -> &'static str {
                match self { $(Self::$rule => $text,)+ }
            }
        }
    };
}

rules! {
    /// A link stands in both records.
    Link = "link", true, "is not named in the record of a relative";
    /// Spouses name each other, and both are married.
    Spouses = "spouses", true, "has a spouse whose record says something else";
    /// A death ends the marriage.
    Widowed = "widowed", true, "is married to somebody who died, or married and dead";
    /// A parent is older than the child.
    Parent = "parent", true, "is not younger than a parent";
    /// A household has one head.
    TwoHeads = "two_heads", true, "lives in a household with several heads";
    /// The spouse of the head is married to the present one.
    Role = "role", true, "is recorded as the spouse of the head, and not married to them";
    /// No paper is older than its holder.
    Paper = "paper", true, "has a paper from before the birth";
    /// A temporary residence is listed once.
    StayTwice = "stay_twice", true, "has the same temporary residence twice";
    /// The dead live nowhere.
    Buried = "buried", true, "is dead and belongs to a household";
    /// Other roles in the household fit the relation to the present head.
    Kin = "kin", false, "has a role in the household that contradicts the relation to its head, or the ages";
    /// A household has a head, except after a death or a move, until the next one is recorded.
    NoHead = "no_head", false, "lives in a household without a head";
    /// A household lives together.
    Home = "home", false, "lives elsewhere than the head of the household";
    /// Births of one mother lie nine months apart, except twins.
    Births = "births", false, "is the mother of two children born less than nine months apart";
    /// A temporary residence has a last day within the legal time.
    Stay = "stay", false, "has a temporary residence without a last day, or for more than two years";
    /// A residence lies in a unit that exists.
    Unit = "unit", false, "lives in a unit that was abolished or never existed";
}

/// A broken rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    pub rule: Rule,
    /// The person who breaks it.
    pub uid: u64,
}

/// Records to hold against the list.
#[derive(Clone, Default)]
pub struct Records {
    people: BTreeMap<u64, Facts>,
    /// Rules that records break by themselves.
    alone: BTreeMap<u64, Vec<Rule>>,
    /// The holders of personal ids.
    ids: BTreeMap<String, u64>,
    households: BTreeMap<String, BTreeSet<u64>>,
}

impl Records {
    /// Adds a record, or replaces its earlier version. `today` decides which units exist.
    pub fn put(&mut self, person: &Person, today: &PartialDate) {
        let facts = Facts::of(person);
        let uid = facts.uid;
        self.ids.extend(facts.numbers.iter().map(|number| (number.clone(), uid)));
        let before = self.people.get(&uid).map(|before| before.household.clone()).unwrap_or_default();
        if before != facts.household {
            if let Some(members) = self.households.get_mut(&before) {
                members.remove(&uid);
            }
            if !facts.household.is_empty() {
                self.households.entry(facts.household.clone()).or_default().insert(uid);
            }
        }
        let alone = broken_alone(person, today);
        if alone.is_empty() {
            self.alone.remove(&uid);
        } else {
            self.alone.insert(uid, alone);
        }
        self.people.insert(uid, facts);
    }

    /// The number of records.
    pub fn len(&self) -> usize {
        self.people.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.people.is_empty()
    }

    /// All findings: by rule, then by uid.
    pub fn findings(&self) -> BTreeSet<Finding> {
        let mut found = BTreeSet::new();
        self.people.values().for_each(|facts| self.hold(facts, &mut found));
        self.households.keys().for_each(|file| self.hold_household(file, &mut found));
        found
    }

    /// Findings about these people, their relatives and their households.
    pub fn findings_about(&self, uids: impl IntoIterator<Item = u64>) -> BTreeSet<Finding> {
        let mut found = BTreeSet::new();
        for facts in uids.into_iter().filter_map(|uid| self.people.get(&uid)) {
            self.hold(facts, &mut found);
            let relatives = facts.links.iter().filter_map(|(_, uid)| self.people.get(uid));
            relatives.for_each(|relative| self.hold(relative, &mut found));
            self.hold_household(&facts.household, &mut found);
        }
        found
    }

    /// Holds one record against the rules about relatives.
    fn hold(&self, facts: &Facts, found: &mut BTreeSet<Finding>) {
        let mut broken = self.alone.get(&facts.uid).cloned().unwrap_or_default();
        for (kind, uid) in &facts.links {
            let Some(other) = self.people.get(uid) else { continue };
            if !other.answers(*kind, facts.uid) {
                broken.push(Rule::Link);
            }
            let is_parent = matches!(kind, RelationKind::Father | RelationKind::Mother);
            if is_parent && !surely_before(&other.born, &facts.born) {
                broken.push(Rule::Parent);
            }
        }
        broken.extend(self.marriage(facts));
        if self.has_close_births(facts) {
            broken.push(Rule::Births);
        }
        found.extend(broken.into_iter().map(|rule| Finding { rule, uid: facts.uid }));
    }

    /// The rule that a marriage breaks. A spouse whom a paper names by number is held to the same as a linked one.
    fn marriage(&self, facts: &Facts) -> Option<Rule> {
        let linked = facts.linked(RelationKind::Spouse);
        if facts.is_dead && (linked.is_some() || facts.marital == MaritalStatus::Married && facts.has_spouse)
        {
            return Some(Rule::Widowed);
        }
        let uid = linked.or_else(|| self.ids.get(&facts.spouse_number).copied())?;
        let spouse = self.people.get(&uid)?;
        if spouse.is_dead {
            return Some(Rule::Widowed);
        }
        let names_another = match spouse.linked(RelationKind::Spouse) {
            Some(uid) => uid != facts.uid,
            None => !spouse.spouse_number.is_empty() && !facts.numbers.contains(&spouse.spouse_number),
        };
        let is_single = [facts, spouse].iter().any(|one| !one.may_be_married());
        (names_another || is_single).then_some(Rule::Spouses)
    }

    fn has_close_births(&self, mother: &Facts) -> bool {
        let children = mother.links.iter().filter(|(kind, _)| *kind == RelationKind::Child);
        let children = children.filter_map(|(_, uid)| self.people.get(uid));
        let born = children.filter(|child| child.linked(RelationKind::Mother) == Some(mother.uid));
        let born: Vec<PartialDate> = born.map(|child| child.born).collect();
        let is_close = |n: usize| born[..n].iter().any(|other| are_close_births(other, &born[n]));
        (1..born.len()).any(is_close)
    }

    fn hold_household(&self, file: &str, found: &mut BTreeSet<Finding>) {
        let members = self.households.get(file).into_iter().flatten().filter_map(|uid| self.people.get(uid));
        let members: Vec<&Facts> = members.collect();
        let heads: Vec<&Facts> =
            members.iter().copied().filter(|member| member.role == HouseholdRole::Head).collect();
        let Some(first) = members.first() else { return };
        let [head] = heads[..] else {
            let rule = if heads.is_empty() { Rule::NoHead } else { Rule::TwoHeads };
            found.insert(Finding { rule, uid: first.uid });
            return;
        };
        for member in members.iter().filter(|member| member.uid != head.uid) {
            let mut insert = |rule| found.insert(Finding { rule, uid: member.uid });
            if member.is_no_spouse_of(head) {
                insert(Rule::Role);
            }
            if member.differs_from_kin_of(head) {
                insert(Rule::Kin);
            }
            if let (Some(one), Some(other)) = (&member.home, &head.home)
                && !is_one_home(one, other)
            {
                insert(Rule::Home);
            }
        }
    }
}

/// Whether two children of one mother are certainly neither of one birth nor of two possible ones.
pub fn are_close_births(one: &PartialDate, other: &PartialDate) -> bool {
    let [least, most] = days_between(one, other);
    least > TWINS && most < PREGNANCY
}

/// Whether a temporary residence that begins or is extended on a day has a last one within the legal time.
pub fn is_within_term(from: &PartialDate, until: Option<&PartialDate>) -> bool {
    until.is_some_and(|until| !surely_before(&years_after(from, TEMPORARY_YEARS), until))
}

/// The rules that a record breaks by itself.
fn broken_alone(person: &Person, today: &PartialDate) -> Vec<Rule> {
    let born = person.birth_date.unwrap_or_default();
    let stays = &person.temporary_residences;
    let is_again = |n: usize| {
        stays[..n].iter().any(|other| other.address == stays[n].address && overlap(other, &stays[n]))
    };
    // The last extension began today at the latest, unless the whole stay begins later.
    let begins =
        |stay: &TemporaryResidence| stay.since.filter(|since| surely_before(today, since)).unwrap_or(*today);
    let is_too_long = |stay: &TemporaryResidence| !is_within_term(&begins(stay), stay.until.as_ref());
    let homes =
        person.permanent_residence.iter().chain(stays.iter().filter_map(|stay| stay.address.as_ref()));
    let is_dead = person.is_dead();
    let is_early =
        |paper: &Credential| paper.issued_on.as_ref().is_some_and(|issued| surely_before(issued, &born));
    let broken = [
        (Rule::Paper, person.credentials.iter().any(is_early)),
        (Rule::StayTwice, (1..stays.len()).any(is_again)),
        (Rule::Buried, is_dead && !person.residence_file_no.is_empty()),
        (Rule::Stay, stays.iter().any(is_too_long)),
        (Rule::Unit, !is_dead && homes.into_iter().any(|home| !exists_today(home, today))),
    ];
    broken.into_iter().filter(|(_, is_broken)| *is_broken).map(|(rule, _)| rule).collect()
}

/// Whether two stays have a day in common, as far as their dates tell.
pub fn overlap(one: &TemporaryResidence, other: &TemporaryResidence) -> bool {
    let ends_before = |one: &TemporaryResidence, other: &TemporaryResidence| {
        one.until.zip(other.since).is_some_and(|(until, since)| surely_before(&until, &since))
    };
    !ends_before(one, other) && !ends_before(other, one)
}
