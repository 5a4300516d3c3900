//! Accessors and predicates for person records. Many of the registry's rules use them.

use crate::registry::{
    Credential, Gender, Person, PersonName, PersonStatus, PhysicalStatusKind, RelationKind, Standing,
};

impl Person {
    /// The full birth name; empty if there is none.
    pub fn full_name(&self) -> String {
        self.birth_name.as_ref().map(full_name).unwrap_or_default()
    }

    /// Whether the physical status is DECEASED.
    pub fn is_dead(&self) -> bool {
        self.physical_status.is_some_and(|status| status.kind() == PhysicalStatusKind::Deceased)
    }

    /// Whether the person is alive and the record is active. The record must include its physical status and its status.
    pub fn standing(&self) -> Standing {
        let is_active = matches!(self.person_status(), PersonStatus::Unspecified | PersonStatus::Active);
        match self.physical_status.unwrap_or_default().kind() {
            PhysicalStatusKind::Deceased => Standing::Deceased,
            _ if !is_active => Standing::Inactive,
            PhysicalStatusKind::Missing => Standing::Missing,
            PhysicalStatusKind::Alive | PhysicalStatusKind::Unspecified => Standing::Alive,
        }
    }

    /// Whether one record is MALE and the other FEMALE.
    pub fn differs_in_gender(&self, other: &Self) -> bool {
        let genders = (self.gender(), other.gender());
        matches!(genders, (Gender::Male, Gender::Female) | (Gender::Female, Gender::Male))
    }

    /// Whether this personal id is, or was, the person's.
    pub fn has_personal_id(&self, number: &String) -> bool {
        self.personal_id == *number || self.cancelled_personal_ids.contains(number)
    }

    /// The person's credential with the given type and number.
    pub fn credential(&self, kind: i32, number: &str) -> Option<&Credential> {
        self.credentials.iter().find(|held| held.is(kind, number))
    }
}

impl RelationKind {
    /// The kinds that the inverse relation, in the other person's record, can have.
    pub fn backward(self) -> &'static [Self] {
        match self {
            Self::Father | Self::Mother => &[Self::Child],
            Self::Child => &[Self::Father, Self::Mother],
            Self::Spouse => &[Self::Spouse],
            Self::SpouseUntilDeath => &[Self::SpouseUntilDeath],
            Self::LegalRepresentative => &[Self::Represented],
            Self::Represented => &[Self::LegalRepresentative],
            Self::Unspecified => &[],
        }
    }
}

impl Credential {
    /// Whether this credential has the given type and number.
    pub fn is(&self, kind: i32, number: &str) -> bool {
        self.r#type == kind && self.number == number
    }
}

/// The full birth name as ATTRIBUTE_FULL_NAME defines it: family, middle and given name, separated by single spaces.
pub fn full_name(name: &PersonName) -> String {
    joined([&name.family, &name.middle, &name.given])
}

pub fn joined<'a>(parts: impl IntoIterator<Item = &'a String>) -> String {
    // Enough for nearly every name.
    let mut name = String::with_capacity(32);
    for part in parts.into_iter().map(|part| part.trim()).filter(|part| !part.is_empty()) {
        if !name.is_empty() {
            name.push(' ');
        }
        name.push_str(part);
    }
    name
}
