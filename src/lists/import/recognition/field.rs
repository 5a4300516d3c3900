//! The fields that recognition can assign to a column. Only a mapping has them as text.

use std::collections::BTreeMap;
use std::fmt;

use super::deaths::DATE_OF_DEATH;
use crate::import::columns::{ID_NUMBER, TOKEN};
use crate::import::values::{FAMILY_AND_MIDDLE, MIDDLE_AND_GIVEN};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Field {
    /// A personal id, a CMND number or a passport number, by its shape.
    IdNumber,
    PersonalId,
    OldId,
    Token,
    Name,
    Family,
    FamilyAndMiddle,
    Middle,
    MiddleAndGiven,
    Given,
    BirthDate,
    BirthDay,
    BirthMonth,
    BirthYear,
    Gender,
    Death,
    Address(Place, Line),
    Father,
    Mother,
    Spouse,
    Ethnicity,
    Nationality,
    Household,
    HouseholdRole,
    MaritalStatus,
    BloodType,
    Phone,
    Email,
    IssuedOn,
    IssuedBy,
    ExpiresOn,
    HealthInsurance,
    SocialInsurance,
    TaxCode,
    DrivingLicense,
    Passport,
    Occupation,
}

/// Which address of a person is meant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    Permanent,
    Current,
    /// An import reads it as the current residence, unless the table has that too.
    Temporary,
    Origin,
    Birth,
    Registration,
}

/// What a column holds of an address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Line {
    Detail,
    Street,
    Hamlet,
    Commune,
    District,
    Province,
    UnitCode,
}

/// A field, and how a column's cells are read for it.
pub struct Entry {
    pub field: Field,
    /// Strings that cells may contain, and the values that they stand for.
    pub words: BTreeMap<String, String>,
    /// The value of the field in every row in which the column is not empty.
    pub filled: Option<String>,
}

impl Entry {
    pub fn of(field: Field) -> Self {
        Self { field, words: BTreeMap::new(), filled: None }
    }
}

impl Place {
    pub fn is_residence(self) -> bool {
        matches!(self, Self::Permanent | Self::Current | Self::Temporary)
    }

    pub fn path(self) -> &'static str {
        match self {
            Self::Permanent => "permanent_residence",
            Self::Current => "current_residence",
            Self::Temporary => "temporary_residences[0].address",
            Self::Origin => "place_of_origin",
            Self::Birth => "birth_place",
            Self::Registration => "birth_registration_place",
        }
    }
}

impl Field {
    /// The field of which this one is a part, or else this one. An address is represented by its detail.
    pub fn whole(self) -> Self {
        match self {
            Self::Family | Self::FamilyAndMiddle | Self::Middle | Self::MiddleAndGiven | Self::Given => {
                Self::Name
            }
            Self::BirthDay | Self::BirthMonth | Self::BirthYear => Self::BirthDate,
            Self::Address(place, _) => Self::Address(place, Line::Detail),
            whole => whole,
        }
    }

    pub fn is_id(self) -> bool {
        matches!(self, Self::IdNumber | Self::PersonalId | Self::OldId)
    }

    /// Whether this is the number of a document other than an identity card.
    pub fn is_document(self) -> bool {
        matches!(
            self,
            Self::HealthInsurance
                | Self::SocialInsurance
                | Self::TaxCode
                | Self::DrivingLicense
                | Self::Passport
        )
    }

    pub fn is_relative(self) -> bool {
        matches!(self, Self::Father | Self::Mother | Self::Spouse)
    }

    pub fn is_date(self) -> bool {
        matches!(self, Self::BirthDate | Self::IssuedOn | Self::ExpiresOn | Self::Death)
    }

    /// Whether another field is a part of this one.
    pub fn contains(self, part: Self) -> bool {
        match self {
            Self::Name | Self::BirthDate => part.whole() == self,
            Self::FamilyAndMiddle => matches!(part, Self::Family | Self::Middle),
            Self::MiddleAndGiven => matches!(part, Self::Middle | Self::Given),
            _ => false,
        }
    }

    /// The constant that a mapping needs beside this field: its path and its value.
    pub fn constant(self) -> Option<(&'static str, &'static str)> {
        Some(match self {
            Self::Death => ("physical_status.kind", "deceased"),
            Self::Father => ("relations[0].kind", "father"),
            Self::Mother => ("relations[1].kind", "mother"),
            Self::Spouse => ("relations[2].kind", "spouse"),
            Self::IssuedOn | Self::IssuedBy | Self::ExpiresOn => ("credentials[0].type", "citizen_id_card"),
            Self::HealthInsurance => ("credentials[1].type", "health_insurance"),
            Self::SocialInsurance => ("credentials[2].type", "social_insurance"),
            Self::TaxCode => ("credentials[3].type", "tax_code"),
            Self::DrivingLicense => ("credentials[4].type", "driving_licence"),
            Self::Passport => ("credentials[5].type", "passport"),
            Self::Occupation => ("extensions[0].name", "occupation"),
            _ => return None,
        })
    }
}

/// The field's path in a mapping.
impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match *self {
            Self::Address(place, line) => {
                let line = ["detail", "street", "hamlet", "commune", "district", "province", "unit_code"]
                    [line as usize];
                return write!(f, "{}.{line}", place.path());
            }
            Self::IdNumber => ID_NUMBER,
            Self::PersonalId => "personal_id",
            Self::OldId => "old_id_numbers",
            Self::Token => TOKEN,
            Self::Name => "birth_name",
            Self::Family => "birth_name.family",
            Self::FamilyAndMiddle => FAMILY_AND_MIDDLE,
            Self::Middle => "birth_name.middle",
            Self::MiddleAndGiven => MIDDLE_AND_GIVEN,
            Self::Given => "birth_name.given",
            Self::BirthDate => "birth_date",
            Self::BirthDay => "birth_date.day",
            Self::BirthMonth => "birth_date.month",
            Self::BirthYear => "birth_date.year",
            Self::Gender => "gender",
            Self::Death => DATE_OF_DEATH,
            Self::Father => "relations[0].name",
            Self::Mother => "relations[1].name",
            Self::Spouse => "relations[2].name",
            Self::Ethnicity => "ethnicity",
            Self::Nationality => "nationalities",
            Self::Household => "residence_file_no",
            Self::HouseholdRole => "household_role",
            Self::MaritalStatus => "marital_status",
            Self::BloodType => "blood_type",
            Self::Phone => "phone_numbers",
            Self::Email => "email_addresses",
            Self::IssuedOn => "credentials[0].issued_on",
            Self::IssuedBy => "credentials[0].issuing_authority",
            Self::ExpiresOn => "credentials[0].expires_on",
            Self::HealthInsurance => "credentials[1].number",
            Self::SocialInsurance => "credentials[2].number",
            Self::TaxCode => "credentials[3].number",
            Self::DrivingLicense => "credentials[4].number",
            Self::Passport => "credentials[5].number",
            Self::Occupation => "extensions[0].value.text",
        })
    }
}
