//! Converts one row of a list to what the registry is asked. The row's *numbers* identify the person. Each other cell becomes a
//! *claim*: a value that the registry compares with its record.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use dancu_domain::matching::full_name;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Address, Attribute, Claim, CredentialKey, CredentialType, Gender, Person, PhysicalStatusKind, Subject,
};
use dancu_ui::json;

use crate::import::TOKEN;

/// The API's limit on the number of claims about one person.
const MAX_CLAIMS: usize = 32;

/// The fields of a person that are compared, each with its attribute.
pub const FIELDS: [(Attribute, &str); 20] = [
    (Attribute::FullName, "birth_name"),
    (Attribute::BirthDate, "birth_date"),
    (Attribute::PhysicalStatus, "physical_status"),
    (Attribute::Gender, "gender"),
    (Attribute::PersonalId, "personal_id"),
    (Attribute::PermanentResidence, "permanent_residence"),
    (Attribute::CurrentResidence, "current_residence"),
    (Attribute::TemporaryResidence, "temporary_residences"),
    (Attribute::PlaceOfOrigin, "place_of_origin"),
    (Attribute::BirthPlace, "birth_place"),
    (Attribute::BirthRegistrationPlace, "birth_registration_place"),
    (Attribute::Ethnicity, "ethnicity"),
    (Attribute::Religion, "religion"),
    (Attribute::BloodType, "blood_type"),
    (Attribute::MaritalStatus, "marital_status"),
    (Attribute::ResidenceFileNo, "residence_file_no"),
    (Attribute::HouseholdRole, "household_role"),
    (Attribute::OldIdNumber, "old_id_numbers"),
    (Attribute::Nationality, "nationalities"),
    (Attribute::OtherName, "other_names"),
];

/// The documents whose numbers are compared. The number of any other document only identifies a person who has no other number.
pub const DOCUMENTS: [CredentialType; 4] = [
    CredentialType::SocialInsurance,
    CredentialType::HealthInsurance,
    CredentialType::TaxCode,
    CredentialType::Passport,
];

/// Compared values are numbered: a token is 0, an attribute has its own number, and documents follow from here.
const FIRST_DOCUMENT: i32 = 100;

/// The value that stands for the number of a document.
pub fn document(kind: CredentialType) -> i32 {
    FIRST_DOCUMENT + i32::from(kind)
}

/// The API's name for a compared value, which is an attribute or a type of document.
pub fn name(value: i32) -> &'static str {
    match value {
        0 => TOKEN,
        FIRST_DOCUMENT.. => json::word(CredentialType::try_from(value - FIRST_DOCUMENT).unwrap_or_default()),
        _ => json::word(Attribute::try_from(value).unwrap_or_default()),
    }
}

/// The value that a column with this target holds; `None` if a check has no use for it.
pub fn value_of(target: &str) -> Option<i32> {
    match target.strip_prefix("credentials.") {
        Some(kind) => dancu_proto::json::named(kind).map(document),
        None if target == TOKEN => Some(0),
        None => FIELDS.iter().find(|(_, field)| *field == target).map(|(attribute, _)| (*attribute).into()),
    }
}

/// Whether a value is compared in every row that has it.
pub fn is_always_compared(value: i32) -> bool {
    value < FIRST_DOCUMENT || DOCUMENTS.map(document).contains(&value)
}

/// A number or token that identifies a person.
#[derive(Clone, PartialEq)]
pub struct Number {
    /// The key with which the registry finds the holder.
    pub key: Key,
    /// The value of the row that this is; see [`name`].
    pub value: i32,
}

impl Number {
    /// Whether this is the number of a document.
    pub fn is_document(&self) -> bool {
        self.value >= FIRST_DOCUMENT
    }

    /// The digits or letters.
    pub fn text(&self) -> &str {
        match &self.key {
            Key::PersonalId(text) | Key::OldIdNumber(text) | Key::Token(text) => text,
            Key::Credential(credential) => &credential.number,
            Key::PersonUid(_) => "",
        }
    }

    /// A hash that is equal for equal keys.
    pub fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        let kind = if matches!(self.key, Key::Credential(_)) { self.value } else { 0 };
        (kind, self.text()).hash(&mut hasher);
        hasher.finish()
    }

    /// Whether this is a personal id that encodes another birth year than the person's (digits 5 and 6).
    pub fn contradicts_year(&self, person: &Person) -> bool {
        let born = person.birth_date.map(|date| date.year % 100);
        self.digits(4..6).zip(born).is_some_and(|(encoded, born)| encoded != born)
    }

    /// Whether this is a personal id that encodes another gender than the person's (digit 4, which is even for a man).
    pub fn contradicts_gender(&self, person: &Person) -> bool {
        let opposite = |digit: u32| if digit.is_multiple_of(2) { Gender::Female } else { Gender::Male };
        self.digits(3..4).is_some_and(|digit| opposite(digit) == person.gender())
    }

    fn digits(&self, range: std::ops::Range<usize>) -> Option<u32> {
        match &self.key {
            Key::PersonalId(id) if id.len() == 12 => id.get(range)?.parse().ok(),
            _ => None,
        }
    }
}

/// The numbers of a row, the most reliable first.
pub fn numbers(person: &Person, token: Option<&str>) -> Vec<Number> {
    let number = |key, value: Attribute| Number { key, value: value.into() };
    let mut all =
        Vec::from_iter(token.map(|token| number(Key::Token(token.to_owned()), Attribute::Unspecified)));
    if !person.personal_id.is_empty() {
        all.push(number(Key::PersonalId(person.personal_id.clone()), Attribute::PersonalId));
    }
    all.extend(
        person
            .old_id_numbers
            .first()
            .map(|old| number(Key::OldIdNumber(old.clone()), Attribute::OldIdNumber)),
    );
    for credential in &person.credentials {
        let (text, value) = (&credential.number, document(credential.r#type()));
        // Since July 2025, a citizen's tax code is the personal id.
        let is_id = credential.r#type() == CredentialType::TaxCode
            && text.len() == 12
            && text.bytes().all(|byte| byte.is_ascii_digit());
        if is_id {
            all.push(Number { key: Key::PersonalId(text.clone()), value });
        } else if all.is_empty() || is_always_compared(value) {
            let key = Key::Credential(CredentialKey { r#type: credential.r#type, number: text.clone() });
            all.push(Number { key, value });
        }
    }
    all
}

/// The full name of a row; empty if it has none.
pub fn name_of(person: &Person) -> String {
    person.birth_name.as_ref().map(full_name).unwrap_or_default()
}

/// The claims about the holder of a key. The key itself is not claimed, unless the row has nothing else: the registry discloses the
/// person's standing only if a claim matches.
pub fn claims_about(person: &Person, key: &Key) -> Vec<Claim> {
    let is_key = |claim: &Claim| match (key, claim.attribute(), &claim.value) {
        (Key::PersonalId(key), Attribute::PersonalId, Some(Value::Text(text)))
        | (Key::OldIdNumber(key), Attribute::OldIdNumber, Some(Value::Text(text))) => key == text,
        _ => false,
    };
    let mut claims = claims(person);
    if claims.iter().all(is_key) {
        // A token or a document cannot be claimed, and a subject needs a claim.
        claims
            .push(claim(Attribute::PhysicalStatus, Value::PhysicalStatus(PhysicalStatusKind::Alive.into())));
    } else {
        claims.retain(|claim| !is_key(claim));
    }
    claims
}

/// The claim that a person has this personal id.
pub fn id_claim(id: &str) -> Claim {
    claim(Attribute::PersonalId, Value::Text(id.to_owned()))
}

/// A request to verify claims about the holder of a key.
pub fn subject(key: Key, mut claims: Vec<Claim>) -> Subject {
    claims.truncate(MAX_CLAIMS);
    Subject { key: Some(key.into()), claims, ..Subject::default() }
}

/// A claim that accepts whatever match the agency's policies accept, such as a name without diacritics.
fn claim(attribute: Attribute, value: Value) -> Claim {
    Claim { attribute: attribute.into(), value: Some(value), weakest_permitted: true, ..Claim::default() }
}

/// A claim for each value of a row.
pub fn claims(person: &Person) -> Vec<Claim> {
    use Attribute as A;
    let text = |attribute, text: &str| (attribute, (!text.is_empty()).then(|| Value::Text(text.to_owned())));
    let word =
        |attribute, number: i32, value: fn(i32) -> Value| (attribute, (number != 0).then(|| value(number)));
    let unit = |attribute, address: &Option<Address>| (attribute, address.as_ref().and_then(place));
    let status = person.physical_status.map_or(0, |status| status.kind);
    let mut claims = vec![
        text(A::FullName, &name_of(person)),
        (A::BirthDate, person.birth_date.map(Value::Date)),
        word(A::PhysicalStatus, status, Value::PhysicalStatus),
        word(A::Gender, person.gender, Value::Gender),
        text(A::PersonalId, &person.personal_id),
        unit(A::PermanentResidence, &person.permanent_residence),
        unit(A::CurrentResidence, &person.current_residence),
        unit(A::PlaceOfOrigin, &person.place_of_origin),
        unit(A::BirthPlace, &person.birth_place),
        unit(A::BirthRegistrationPlace, &person.birth_registration_place),
        text(A::Ethnicity, &person.ethnicity),
        text(A::Religion, &person.religion),
        word(A::BloodType, person.blood_type, Value::BloodType),
        word(A::MaritalStatus, person.marital_status, Value::MaritalStatus),
        text(A::ResidenceFileNo, &person.residence_file_no),
        word(A::HouseholdRole, person.household_role, Value::HouseholdRole),
    ];
    claims.extend(person.temporary_residences.iter().map(|stay| unit(A::TemporaryResidence, &stay.address)));
    claims.extend(person.old_id_numbers.iter().map(|number| text(A::OldIdNumber, number)));
    claims.extend(person.nationalities.iter().map(|country| text(A::Nationality, country)));
    claims.extend(person.other_names.iter().map(|name| text(A::OtherName, name)));
    claims.into_iter().filter_map(|(attribute, value)| Some(claim(attribute, value?))).collect()
}

/// The unit or country of an address. Streets are spelled in too many ways to be compared.
fn place(address: &Address) -> Option<Value> {
    let is_known = !address.unit_code.is_empty() || !address.country.is_empty();
    is_known.then(|| Value::Address(Address { detail: String::new(), ..address.clone() }))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn row_claims_its_own_values_at_the_weakest_permitted_strength() {
        let claimed = |row: Value| {
            let person: Person = dancu_ui::json::read_value(&row).unwrap();
            let claims = claims_about(&person, &numbers(&person, None)[0].key);
            assert!(claims.iter().all(|claim| claim.weakest_permitted));
            claims.iter().map(Claim::attribute).collect::<Vec<_>>()
        };
        assert_eq!(
            claimed(json!({ "personal_id": "1", "birth_name": { "given": "AN" } })),
            [Attribute::FullName]
        );
        assert_eq!(
            claimed(json!({ "personal_id": "1" })),
            [Attribute::PersonalId, Attribute::PhysicalStatus]
        );
        assert_eq!(claimed(json!({ "credentials": [{ "number": "1" }] })), [Attribute::PhysicalStatus]);
        assert_eq!(claimed(json!({ "old_id_numbers": ["1", "2"] })), [Attribute::OldIdNumber]);
    }

    #[test]
    fn every_claim_is_about_a_field_that_is_named() {
        let place = json!({ "unit_code": "01", "unit_edition": "v34" });
        let value = |field: &str| match field {
            "birth_name" => json!({ "given": "An" }),
            "birth_date" => json!("1990"),
            "physical_status" => json!({ "kind": "alive" }),
            "gender" => json!("male"),
            "blood_type" => json!("o"),
            "marital_status" => json!("married"),
            "household_role" => json!("head"),
            "old_id_numbers" | "nationalities" | "other_names" => json!(["VN"]),
            "temporary_residences" => json!([{ "address": place }]),
            field if field.ends_with("residence") || field.contains("place") => place.clone(),
            _ => json!("01"),
        };
        let person: Value = FIELDS.iter().map(|(_, field)| ((*field).to_owned(), value(field))).collect();
        let person: Person = dancu_ui::json::read_value(&person).unwrap();
        let mut claimed: Vec<_> = claims(&person).iter().map(Claim::attribute).collect();
        let mut named = FIELDS.map(|(attribute, _)| attribute);
        claimed.sort_by_key(|attribute| *attribute as i32);
        named.sort_by_key(|attribute| *attribute as i32);
        assert_eq!(claimed, named);
    }
}
