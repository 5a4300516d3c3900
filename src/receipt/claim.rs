//! Encodes claims and enum values for a receipt. A *claim* is a statement about a person that an agency wants verified. It is
//! encoded as JSON, outside the receipt's signed payload, so that the holder can choose whether to reveal it. An enum value is
//! encoded as a string in the signed payload.

use dancu_proto::json::{self, Words, named};
use dancu_proto::registry::claim::Value as Claimed;
use dancu_proto::registry::{
    Address, Attribute, AttributeVerdict, BloodType, Claim, Consistency, DatePrecision, EidLevel, Gender,
    HouseholdRole, MaritalStatus, MatchStrength, PhysicalStatusKind, UnitEdition, Verdict,
};
use serde_json::{Map, Value, json};

/// Returns the string for an enum value: empty if the value is unspecified, or its number if it is unknown.
fn word<E: Words>(number: i32) -> String {
    E::try_from(number).map_or_else(|_| number.to_string(), |value| json::word(value).to_owned())
}

pub fn consistency(number: i32) -> String {
    word::<Consistency>(number)
}

/// Encodes a verdict's attribute, verdict, strength and precision as strings.
pub fn words(verdict: &AttributeVerdict) -> [String; 4] {
    [
        word::<Attribute>(verdict.attribute),
        word::<Verdict>(verdict.verdict),
        word::<MatchStrength>(verdict.strength),
        word::<DatePrecision>(verdict.precision),
    ]
}

/// The inverse of [`words`].
pub fn verdict(words: [&str; 4]) -> AttributeVerdict {
    let [attribute, verdict, strength, precision] = words;
    AttributeVerdict {
        attribute: named::<Attribute>(attribute).unwrap_or_default().into(),
        verdict: named::<Verdict>(verdict).unwrap_or_default().into(),
        strength: named::<MatchStrength>(strength).unwrap_or_default().into(),
        precision: named::<DatePrecision>(precision).unwrap_or_default().into(),
        ..AttributeVerdict::default()
    }
}

/// The inverse of [`consistency`].
pub fn consistency_of(word: &str) -> Consistency {
    named(word).unwrap_or_default()
}

pub fn claimed(claim: &Claim) -> Value {
    let (kind, value) = match &claim.value {
        None => ("nothing", Value::Null),
        Some(Claimed::Text(text)) => ("text", json!(text)),
        Some(Claimed::Date(day)) => ("date", json!(day)),
        Some(Claimed::Gender(number)) => ("gender", json!(word::<Gender>(*number))),
        Some(Claimed::Address(place)) => ("address", address(place)),
        Some(Claimed::PhysicalStatus(number)) => {
            ("physical_status", json!(word::<PhysicalStatusKind>(*number)))
        }
        Some(Claimed::BloodType(number)) => ("blood_type", json!(word::<BloodType>(*number))),
        Some(Claimed::MaritalStatus(number)) => ("marital_status", json!(word::<MaritalStatus>(*number))),
        Some(Claimed::HouseholdRole(number)) => ("household_role", json!(word::<HouseholdRole>(*number))),
        Some(Claimed::EidLevel(number)) => ("eid_level", json!(word::<EidLevel>(*number))),
        Some(Claimed::Age(age)) => ("age", json!({ "at_least": age.at_least, "on": age.on })),
    };
    let mut all = Map::new();
    all.insert("attribute".to_owned(), json!(word::<Attribute>(claim.attribute)));
    all.insert(kind.to_owned(), value);
    let required = word::<MatchStrength>(claim.required_strength);
    if !required.is_empty() {
        all.insert("required_strength".to_owned(), json!(required));
    }
    if claim.weakest_permitted {
        all.insert("weakest_permitted".to_owned(), json!(true));
    }
    all.extend(claim.on.map(|on| ("on".to_owned(), json!(on))));
    Value::Object(all)
}

fn address(place: &Address) -> Value {
    json!({
        "unit_code": place.unit_code,
        "unit_edition": word::<UnitEdition>(place.unit_edition),
        "detail": place.detail,
        "country": place.country,
    })
}
