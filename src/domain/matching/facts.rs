//! Compares enumerated attributes, such as gender and marital status.
//!
//! If the stored value is UNKNOWN, it matches only if the caller also submits UNKNOWN. Any other submitted value gets the verdict
//! NOT_AVAILABLE.

use dancu_messages::{Text, api};
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{
    BloodType, EidAccountState, EidLevel, EidState, Gender, HouseholdRole, MaritalStatus, Person,
    PhysicalStatusKind,
};

use super::finding::{Comparison, Finding};

pub(super) fn gender(held: Gender, value: Option<&Value>) -> Comparison {
    let Some(Value::Gender(claimed)) = value else { return Err(api::CLAIM_NEEDS_GENDER.into()) };
    let held = stated(held, Gender::Unspecified, Gender::Unknown);
    one_of(held, *claimed, Gender::Unspecified, api::RECORD_GENDER_VALUES)
}

pub(super) fn blood_type(held: BloodType, value: Option<&Value>) -> Comparison {
    let Some(Value::BloodType(claimed)) = value else { return Err(api::CLAIM_NEEDS_BLOOD_TYPE.into()) };
    let held = stated(held, BloodType::Unspecified, BloodType::Unknown);
    one_of(held, *claimed, BloodType::Unspecified, api::CLAIM_BLOOD_TYPE_VALUES)
}

pub(super) fn marital_status(held: MaritalStatus, value: Option<&Value>) -> Comparison {
    let Some(Value::MaritalStatus(claimed)) = value else {
        return Err(api::CLAIM_NEEDS_MARITAL_STATUS.into());
    };
    let held = stated(held, MaritalStatus::Unspecified, MaritalStatus::Unknown);
    let expected = api::CLAIM_MARITAL_STATUS_VALUES;
    one_of(held, *claimed, MaritalStatus::Unspecified, expected)
}

pub(super) fn household_role(held: HouseholdRole, value: Option<&Value>) -> Comparison {
    let Some(Value::HouseholdRole(claimed)) = value else {
        return Err(api::CLAIM_NEEDS_HOUSEHOLD_ROLE.into());
    };
    let held =
        if held == HouseholdRole::Unspecified { StoredValue::Nothing } else { StoredValue::Stated(held) };
    one_of(held, *claimed, HouseholdRole::Unspecified, api::CLAIM_HOUSEHOLD_ROLE_VALUES)
}

/// A record without a physical status means ALIVE.
pub(super) fn physical_status(person: &Person, value: Option<&Value>) -> Comparison {
    use PhysicalStatusKind::{Alive, Unspecified};
    let Some(Value::PhysicalStatus(claimed)) = value else {
        return Err(api::CLAIM_NEEDS_PHYSICAL_STATUS.into());
    };
    let held = match person.physical_status.map_or(Unspecified, |status| status.kind()) {
        Unspecified => Alive,
        stated => stated,
    };
    one_of(StoredValue::Stated(held), *claimed, Unspecified, api::CLAIM_PHYSICAL_STATUS_VALUES)
}

/// Whether there is a usable account of at least this level. No account means NO_MATCH, not NOT_AVAILABLE.
pub(super) fn eid_level(held: Option<&EidAccountState>, value: Option<&Value>) -> Comparison {
    let Some(Value::EidLevel(claimed)) = value else { return Err(api::CLAIM_NEEDS_EID_LEVEL.into()) };
    if !matches!(EidLevel::try_from(*claimed), Ok(EidLevel::EidLevel1 | EidLevel::EidLevel2)) {
        return Err(api::CLAIM_EID_LEVEL_VALUES.into());
    }
    Ok(Finding::yes(held.is_some_and(|held| held.state() == EidState::Unlocked && held.level >= *claimed)))
}

/// The stored value of an enumerated attribute.
enum StoredValue<E> {
    Nothing,
    Unknown(E),
    Stated(E),
}

fn stated<E: PartialEq>(held: E, unspecified: E, unknown: E) -> StoredValue<E> {
    if held == unspecified {
        StoredValue::Nothing
    } else if held == unknown {
        StoredValue::Unknown(held)
    } else {
        StoredValue::Stated(held)
    }
}

fn one_of<E: TryFrom<i32> + PartialEq>(
    held: StoredValue<E>,
    claimed: i32,
    unspecified: E,
    expected: Text,
) -> Comparison {
    let claimed = E::try_from(claimed).ok().filter(|claimed| *claimed != unspecified).ok_or(expected)?;
    Ok(match held {
        StoredValue::Stated(held) => Finding::yes(held == claimed),
        StoredValue::Unknown(held) if held == claimed => Finding::yes(true),
        StoredValue::Unknown(_) | StoredValue::Nothing => Finding::NOT_AVAILABLE,
    })
}
