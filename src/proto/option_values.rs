//! Makes protobuf enums usable as values of command-line options, with help text. Rust's orphan rule allows these trait
//! implementations only in this crate, which defines the enums.

use std::sync::LazyLock;

use clap::ValueEnum;
use clap::builder::PossibleValue;

use crate::error::doubt_text;
use crate::json::{Words, named, word};
use crate::registry::{
    BloodType, Doubt, EidLevel, FactKind, Gender, HouseholdRole, LegalBasis, MaritalStatus, PersonStatus,
    PhysicalStatusKind, ProtectionKind, ResidenceKind, UnitEdition,
};

/// Implements `ValueEnum` for enums, using their JSON names as the option values.
macro_rules! options {
    ($($name:ident)+) => {$(
        impl ValueEnum for $name {
            fn value_variants<'a>() -> &'a [Self] {
                static VALUES: LazyLock<Vec<$name>> = LazyLock::new(|| {
                    $name::NUMBERS.iter().filter_map(|number| $name::try_from(*number).ok()).collect()
                });
                &VALUES
            }

            fn to_possible_value(&self) -> Option<PossibleValue> {
                Some(PossibleValue::new(word(*self)).help(meaning(word(*self))))
            }
        }
    )+};
}

options! {
    Gender UnitEdition PhysicalStatusKind BloodType MaritalStatus HouseholdRole EidLevel ResidenceKind PersonStatus Doubt LegalBasis
    ProtectionKind FactKind
}

/// The help text for a value whose name is not self-explanatory.
fn meaning(word: &str) -> Option<&'static str> {
    Some(match word {
        "v63" => "The 63 provinces",
        "v34" => "The 34 provinces",
        "missing" => "Declared missing",
        "permanent" => "Thường trú",
        "temporary" => "Tạm trú",
        "current" => "Nơi ở hiện tại",
        "inactive" => "Taken out of use",
        "merged" => "A duplicate",
        "law" => "A law requires or permits it",
        "state_function" => "A state agency performs its function",
        "contract" => "A contract with the person needs it",
        "consent" => "The person consented",
        "vital_interest" => "It protects a life in danger",
        "court" => "A court ordered it",
        doubt => return named::<Doubt>(doubt).map(doubt_text),
    })
}
