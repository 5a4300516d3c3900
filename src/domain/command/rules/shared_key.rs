//! Determines which new people may conflict with each other because they share an index key.
//!
//! When a person is added, the rules read the records of only three groups of people:
//!
//! * people who have one of the new person's identifying numbers,
//! * members of the new person's household, and
//! * people with the same name and birth date, unless both they and the new person have a personal id.
//!
//! The index keys that matter are therefore the identifying numbers, the household, and the name with the birth date. New people
//! who share none of these keys can be added in any order, each as if the registry were empty.

use dancu_proto::registry::{HouseholdRole, Person};

use super::checks::household_limit;
use crate::command::view::Alias;

/// A kind of index key that several people may share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SharedKey {
    /// A personal id, active or cancelled.
    PersonalId,
    /// A CMND number.
    OldId,
    /// The number of a credential.
    Credential,
    /// A residence file.
    Household,
    /// A name and a birth date.
    Name,
}

impl SharedKey {
    /// The kind of an alias.
    pub fn of(alias: &Alias) -> Self {
        match alias {
            Alias::OldId(_) => Self::OldId,
            Alias::Credential { .. } => Self::Credential,
            Alias::Household(_) => Self::Household,
            Alias::Name { .. } => Self::Name,
        }
    }

    /// Whether a person may conflict with others with this key. This is true for a personal id or credential, for the head of a
    /// household, and for a namesake without a personal id.
    pub fn is_claimed_by(self, person: &Person) -> bool {
        match self {
            Self::PersonalId | Self::Credential => true,
            Self::OldId => false,
            Self::Household => person.household_role() == HouseholdRole::Head,
            Self::Name => person.personal_id.is_empty(),
        }
    }

    /// Whether the rules may reject one of `people` who share a key, if `claims` of them [may
    /// conflict](Self::is_claimed_by).
    pub fn is_contested(self, people: usize, claims: usize, level: u32) -> bool {
        match self {
            Self::OldId => false,
            Self::PersonalId | Self::Credential => people > 1,
            Self::Household => claims > 1 || people > household_limit(level),
            Self::Name => people > 1 && claims > 0,
        }
    }
}
