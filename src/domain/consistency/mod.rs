//! Invariants that must hold between the records of different people. Tests apply random life events, such as births and
//! marriages, and check the invariants after each event. The same checks can audit a whole registry after it has been loaded.
//!
//! Add the records in any order with `Records::put`. Then `Records::findings` checks everyone, and `Records::findings_about`
//! checks the given people and their relatives.
//!
//! Each invariant is a [`Rule`]. There are two kinds:
//!
//! * A *certain* rule is never violated in a correct registry. If an event would violate it, the registry either rejects the
//!   event or updates the other records so that the rule still holds.
//! * Any other rule has exceptions in real life or in law, such as twins born days apart. If an event would violate it, the
//!   registry rejects the event with a plausibility warning until an officer confirms that the event is correct
//!   (`command::rules::doubt`). This module reports the violation even if it was confirmed.
//!
//! A violation is reported as a [`Finding`]. It identifies a person only by uid (internal record id), so it is safe to print and
//! log.
//!
//! | file | contents |
//! |---|---|
//! | `mod.rs` | the rules, and the set of records to check |
//! | `duplicates.rs` | whether two records probably describe one person |
//! | `facts.rs` | the part of a record that the rules need, and kinship between two people |
//! | `home.rs` | whether two addresses may be the same home, and whether an administrative unit still exists |
//!
//! # Deliberately absent
//!
//! * Rules within one field or record. Every write checks those (`validate`).
//! * Checks that the lookup indexes agree with the records (see `command::rules::aliases`).
//! * Distinguishing adopted from biological children. A record does not say whether a child is adopted, so no rule about
//!   births can be certain.

pub mod duplicates;
mod facts;
mod home;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub use facts::{Facts, kin};
pub(crate) use home::is_same_address;
pub use home::{exists_today, is_one_home, is_same_home};

use dancu_messages::{Text, api};
use dancu_proto::registry::{
    Credential, HouseholdRole, MaritalStatus, PartialDate, Person, RelationKind, TemporaryResidence,
};

use super::date::{days_between, surely_before, years_after};
use super::law::TEMPORARY_YEARS;
use super::units::Map;

/// Two children of one mother who are born at most this many days apart count as twins.
pub const TWINS: u32 = 3;
/// The minimum number of days between two separate births to one mother: nine months.
pub const PREGNANCY: u32 = 270;

macro_rules! rules {
    ($($(#[doc = $doc:literal])+ $rule:ident = $name:literal, $is_certain:literal, $message:expr;)+) => {
        /// A rule between records.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Rule { $($(#[doc = $doc])+ $rule,)+ }

        impl Rule {
            /// All rules, the certain ones first.
            pub const ALL: &[Self] = &[$(Self::$rule),+];

            /// The rule's machine-readable name.
            pub fn name(self) -> &'static str {
                match self { $(Self::$rule => $name,)+ }
            }

            /// Whether the rule has no exceptions, so that a correct registry never violates it.
            pub fn is_certain(self) -> bool {
                match self { $(Self::$rule => $is_certain,)+ }
            }

            /// A description of the violation, phrased to follow the person as its subject.
            pub fn message(self) -> Text {
                match self { $(Self::$rule => $message,)+ }
            }

            /// [`Self::message`] in English.
            pub fn text(self) -> &'static str {
                self.message().english()
            }
        }
    };
}

rules! {
    /// A link is stored in both records.
    Link = "link", true, api::RULE_LINK;
    /// Spouses name each other, and both are married.
    Spouses = "spouses", true, api::RULE_SPOUSES;
    /// A death ends the marriage.
    Widowed = "widowed", true, api::RULE_WIDOWED;
    /// A parent is older than the child.
    Parent = "parent", true, api::RULE_PARENT;
    /// A household has one head.
    TwoHeads = "two_heads", true, api::RULE_TWO_HEADS;
    /// A member with the role SPOUSE is married to the current head.
    Role = "role", true, api::RULE_ROLE;
    /// No document was issued before its holder was born.
    Paper = "paper", true, api::RULE_PAPER;
    /// A temporary residence is listed once.
    StayTwice = "stay_twice", true, api::RULE_STAY_TWICE;
    /// A dead person belongs to no household.
    Buried = "buried", true, api::RULE_BURIED;
    /// The other roles in a household are consistent with each member's relation to the current head.
    Kin = "kin", false, api::RULE_KIN;
    /// A household has a head, except after a death or a move, until the next one is recorded.
    NoHead = "no_head", false, api::RULE_NO_HEAD;
    /// A household lives together.
    Home = "home", false, api::RULE_HOME;
    /// Births to one mother are at least nine months apart, except for twins.
    Births = "births", false, api::RULE_BIRTHS;
    /// A temporary residence has an end date within the legal maximum.
    Stay = "stay", false, api::RULE_STAY;
    /// A residence lies in a unit that exists.
    Unit = "unit", false, api::RULE_UNIT;
}

/// A violation of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    pub rule: Rule,
    /// The person whose record violates the rule.
    pub uid: u64,
}

/// A set of records to check against the rules.
#[derive(Clone, Default)]
pub struct Records {
    /// `None` for the built-in one.
    map: Option<&'static Map>,
    people: BTreeMap<u64, Facts>,
    /// The violations that involve only one record, by uid.
    alone: BTreeMap<u64, Vec<Rule>>,
    /// The holders of personal ids.
    ids: BTreeMap<String, u64>,
    households: BTreeMap<String, BTreeSet<u64>>,
}

impl Records {
    /// An empty set, whose addresses are on this map.
    #[doc(hidden)]
    pub fn on_map(map: &'static Map) -> Self {
        Self { map: Some(map), ..Self::default() }
    }

    fn map(&self) -> &'static Map {
        self.map.unwrap_or_else(Map::base)
    }

    /// Adds a record, or replaces its earlier version. `today` determines which administrative units exist.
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
        let alone = single_record_violations(self.map(), person, today);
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
        self.people.values().for_each(|facts| self.check_person(facts, &mut found));
        self.households.keys().for_each(|file| self.check_household(file, &mut found));
        found
    }

    /// Findings about these people, their relatives and their households.
    pub fn findings_about(&self, uids: impl IntoIterator<Item = u64>) -> BTreeSet<Finding> {
        let mut found = BTreeSet::new();
        for facts in uids.into_iter().filter_map(|uid| self.people.get(&uid)) {
            self.check_person(facts, &mut found);
            let relatives = facts.links.iter().filter_map(|(_, uid)| self.people.get(uid));
            relatives.for_each(|relative| self.check_person(relative, &mut found));
            self.check_household(&facts.household, &mut found);
        }
        found
    }

    /// Checks one record against the rules about relatives, and adds the violations that involve only that record.
    fn check_person(&self, facts: &Facts, found: &mut BTreeSet<Finding>) {
        let mut broken = self.alone.get(&facts.uid).cloned().unwrap_or_default();
        for (kind, uid) in &facts.links {
            let Some(other) = self.people.get(uid) else { continue };
            if !other.has_reverse_link(*kind, facts.uid) {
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

    /// The rule that a person's marriage violates, if any. A spouse stated by personal id is checked like a linked one.
    fn marriage(&self, facts: &Facts) -> Option<Rule> {
        let linked = facts.linked(RelationKind::Spouse);
        if facts.is_dead {
            // A person who died married stays so, but a registered spouse must not.
            let is_registered =
                facts.marital == MaritalStatus::Married && self.ids.contains_key(&facts.spouse_number);
            return (linked.is_some() || is_registered).then_some(Rule::Widowed);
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

    fn check_household(&self, file: &str, found: &mut BTreeSet<Finding>) {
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
                && !self.map().is_one_home(one, other)
            {
                insert(Rule::Home);
            }
        }
    }
}

/// Whether two births to one mother are certainly too far apart for twins and too close for separate pregnancies.
pub fn are_close_births(one: &PartialDate, other: &PartialDate) -> bool {
    let [least, most] = days_between(one, other);
    least > TWINS && most < PREGNANCY
}

/// Whether a temporary residence that begins or is extended on `from` has an end date within the legal maximum.
pub fn is_within_term(from: &PartialDate, until: Option<&PartialDate>) -> bool {
    until.is_some_and(|until| !surely_before(&years_after(from, TEMPORARY_YEARS), until))
}

/// The rules that a record violates regardless of other records.
fn single_record_violations(map: &Map, person: &Person, today: &PartialDate) -> Vec<Rule> {
    let born = person.birth_date.unwrap_or_default();
    let stays = &person.temporary_residences;
    let is_again = |n: usize| {
        stays[..n].iter().any(|other| other.address == stays[n].address && overlap(other, &stays[n]))
    };
    // The latest extension began no later than today, unless the residence itself begins in the future.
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
        (Rule::Unit, !is_dead && homes.into_iter().any(|home| !map.exists_today(home, today))),
    ];
    broken.into_iter().filter(|(_, is_broken)| *is_broken).map(|(rule, _)| rule).collect()
}

/// Whether two temporary residences may overlap, as far as their dates show.
pub fn overlap(one: &TemporaryResidence, other: &TemporaryResidence) -> bool {
    let ends_before = |one: &TemporaryResidence, other: &TemporaryResidence| {
        one.until.zip(other.since).is_some_and(|(until, since)| surely_before(&until, &since))
    };
    !ends_before(one, other) && !ends_before(other, one)
}
