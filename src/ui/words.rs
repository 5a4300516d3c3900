//! Formats the values of a record in human-readable form, in the user's language. Codes are replaced with names, and dates follow
//! the convention of the language.
//!
//! The functions work on the JSON form of a record, and use the field name to decide what a value means.

use dancu_domain::credential::verdict_for;
use dancu_domain::matching::{STATELESS, UNDETERMINED_NATIONALITY, ethnicity_name};
use dancu_domain::units::{self, Unit};
use dancu_proto::error::doubt_message;
use dancu_proto::registry::{
    Address, Credential, CredentialStatus, CredentialVerdict, Doubt, PartialDate, Person, PhysicalStatus,
    PhysicalStatusKind, Standing, UnitEdition,
};
use serde_json::{Map, Value, json};

use crate::json::{Kind, Words, kind_of, named, word};
use crate::language::{Text, is_vietnamese, localize, spaced_word, tr};
use crate::{difference, m, places, time};

/// Fields, other than dates, that are prefixed with their name when several values share a line.
const LABELED_FIELDS: [&str; 7] = [
    "level",
    "credential_class",
    "person_uid",
    "lock_reason",
    "since_revision",
    "lifted_by",
    "restored_into_revision",
];

/// Fields that record where a credential was copied from. They are not displayed, because they say nothing about the credential.
const SOURCE_FIELDS: [&str; 2] = ["source_system", "source_revision"];

/// The source systems of records, with their descriptions.
const SYSTEMS: [(&str, Text); 3] = [
    ("residence", m::SOURCE_RESIDENCE),
    ("civil-status", m::SOURCE_CIVIL_STATUS),
    ("gplx", m::SOURCE_DRIVING_LICENCES),
];

/// Ministries by the first part of their agency code (QCVN 102:2016/BTTTT). Only those that still have these names are listed.
const MINISTRIES: [(&str, &str); 11] = [
    ("G01", "Bộ Công an"),
    ("G02", "Bộ Công Thương"),
    ("G03", "Bộ Giáo dục và Đào tạo"),
    ("G06", "Bộ Khoa học và Công nghệ"),
    ("G08", "Bộ Ngoại giao"),
    ("G09", "Bộ Nội vụ"),
    ("G11", "Bộ Quốc phòng"),
    ("G15", "Bộ Tư pháp"),
    ("G17", "Bộ Xây dựng"),
    ("G18", "Bộ Y tế"),
    ("G19", "Ngân hàng Nhà nước"),
];

/// Fields that come first in a line, in this order.
const LEADING_FIELDS: [&str; 10] =
    ["type", "kind", "family", "middle", "given", "number", "name", "address", "document", "agency"];

/// Formats the name of a field or an enum value for readers who do not know the API.
pub fn name(field: &str) -> String {
    spaced_word(field)
}

/// Formats an enum value for readers who do not know the API. Returns an empty string if the value is unspecified.
pub fn in_words(value: impl Words) -> String {
    name(word(value))
}

/// Formats a date for the current language: 31/01/2026 in Vietnamese, 2026-01-31 in English.
pub fn date(date: PartialDate) -> String {
    match date {
        date if !is_vietnamese() => date.to_string(),
        PartialDate { year, month: 0, .. } => format!("{year:04}"),
        PartialDate { year, month, day: 0 } => format!("{month:02}/{year:04}"),
        PartialDate { year, month, day } => format!("{day:02}/{month:02}/{year:04}"),
    }
}

pub fn line(field: &str, value: &Value) -> String {
    match value {
        Value::Object(parts) if is_place(parts) => place(parts),
        Value::Object(parts) => {
            let between = if parts.contains_key("given") { " " } else { ", " };
            let parts = in_order(parts).into_iter().map(|(field, part)| part_of_line(field, part));
            parts.collect::<Vec<_>>().join(between)
        }
        Value::Array(items) => items.iter().map(|item| line(field, item)).collect::<Vec<_>>().join("; "),
        Value::String(group) if field == "blood_type" && group.len() <= 2 => group.to_uppercase(),
        // Translate only enum values. Other strings may be user input, which is never translated.
        Value::String(text) if kind_of(field) == Some(Kind::Word) => name(text),
        Value::String(text) if is_date(field) => text.parse().map_or_else(|_| text.clone(), date),
        Value::String(code) if field == "ethnicity" => ethnicity_name(code).unwrap_or(code).to_owned(),
        Value::String(code) if field == "place_code" => province(code),
        Value::String(code) if field.starts_with("nationalit") => nationality(code).to_owned(),
        Value::String(code) if field == "religion" && code == "00" => tr(m::VALUE_NO_RELIGION).to_owned(),
        Value::String(code) if field == "agency" => agency(code),
        Value::String(code) if field == "source_system" => {
            let known = SYSTEMS.iter().find(|(known, _)| known == code);
            known.map_or_else(|| code.clone(), |(_, system)| tr(*system).to_owned())
        }
        Value::Bool(flag) => tr(if *flag { m::VALUE_YES } else { m::VALUE_NO }).to_owned(),
        other => difference::text(other),
    }
}

fn is_date(field: &str) -> bool {
    kind_of(field) == Some(Kind::Date)
}

/// Formats a nationality. The codes of other countries than Viet Nam are left unchanged.
fn nationality(code: &str) -> &str {
    match code {
        "VN" => "Việt Nam",
        STATELESS => tr(m::VALUE_STATELESS),
        UNDETERMINED_NATIONALITY => tr(m::VALUE_UNDETERMINED_NATIONALITY),
        code => code,
    }
}

/// Formats a place code (the first three digits of a personal id) with the name of its province. Country codes are left
/// unchanged.
fn province(code: &str) -> String {
    let province = code.strip_prefix('0').and_then(|code| units::find(UnitEdition::V63, code));
    province.map_or_else(|| code.to_owned(), |province| format!("{} ({code})", province.name))
}

/// Returns the ministry for an agency code such as G15 or G01.00070, or the code itself if the ministry is unknown.
fn agency(code: &str) -> String {
    let ministry = code.split('.').next().unwrap_or_default();
    let known = MINISTRIES.iter().find(|(known, _)| *known == ministry);
    known.map_or(code, |(_, name)| name).to_owned()
}

/// Formats a credential as two strings: its type and number, and its status today followed by its remaining details. `standing`
/// comes from the response, because `holder` has no physical status if the reader may not see it.
pub fn credential(holder: &Person, standing: Standing, credential: &Credential) -> (String, String) {
    let today = time::today();
    let verdict = if standing == Standing::Deceased {
        let dead = PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: None };
        verdict_for(&Person { physical_status: Some(dead), ..holder.clone() }, credential, &today)
    } else {
        verdict_for(holder, credential, &today)
    };
    let Value::Object(mut parts) = json!(credential) else { return Default::default() };
    parts.retain(|field, _| field != "status" && !SOURCE_FIELDS.contains(&field.as_str()));
    let (title, details): (Map<_, _>, Map<_, _>) =
        parts.into_iter().partition(|(field, _)| matches!(field.as_str(), "type" | "number"));
    let details = [credential_status(credential, verdict), line("credentials", &details.into())];
    let details: Vec<_> = details.into_iter().filter(|part| !part.is_empty()).collect();
    (line("credentials", &title.into()), details.join(", "))
}

/// Formats the status of a credential. Only a credential that is in force reads "valid". A suspension or revocation is shown even
/// if the verdict has another cause: "suspended, expired".
pub fn credential_status(credential: &Credential, verdict: CredentialVerdict) -> String {
    let (recorded, actual) = (in_words(credential.status()), in_words(verdict));
    match credential.status() {
        _ if verdict == CredentialVerdict::InForce => in_words(CredentialStatus::Valid),
        CredentialStatus::Suspended | CredentialStatus::Revoked if recorded != actual => {
            format!("{recorded}, {actual}")
        }
        _ => actual,
    }
}

/// Formats a value, prefixed with the field name if it would be unclear on its own.
fn part_of_line(field: &str, part: &Value) -> String {
    if *part == Value::Bool(true) {
        return name(field);
    }
    let value = line(field, part);
    if is_date(field) || LABELED_FIELDS.contains(&field) { format!("{} {value}", name(field)) } else { value }
}

fn in_order(parts: &Map<String, Value>) -> Vec<(&str, &Value)> {
    let mut parts: Vec<_> = parts.iter().map(|(field, part)| (field.as_str(), part)).collect();
    parts.sort_by_key(|(field, _)| {
        LEADING_FIELDS.iter().position(|first| first == field).unwrap_or(LEADING_FIELDS.len())
    });
    parts
}

/// Whether an object is an address.
fn is_place(parts: &Map<String, Value>) -> bool {
    ["unit_code", "detail", "country"].iter().any(|field| parts.contains_key(*field))
}

/// Formats an address.
fn place(parts: &Map<String, Value>) -> String {
    let text = |field: &str| parts.get(field).and_then(Value::as_str).unwrap_or_default();
    let edition = if text("unit_edition") == "v63" { UnitEdition::V63 } else { UnitEdition::V34 };
    let code = text("unit_code");
    let unit = places::map().find(edition, code).map_or_else(|| code.to_owned(), unit_name);
    [text("detail"), &unit, text("country")]
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join(", ")
}

/// Formats an administrative unit with its province, without codes.
fn unit_name(unit: &Unit) -> String {
    let province = if unit.code.len() == 2 { "" } else { unit.province_name };
    let name =
        [unit.name, province].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
    if unit.edition == UnitEdition::V63 { localize(m::ValueFormerUnit { name }) } else { name }
}

/// Formats the administrative unit of an address for tables, or the country if the address is abroad.
pub fn unit(address: &Address) -> String {
    match places::map().find(address.unit_edition(), &address.unit_code) {
        Some(unit) => described(unit),
        None if address.unit_code.is_empty() => address.country.clone(),
        None => address.unit_code.clone(),
    }
}

/// Parses a unit code with its edition, such as `00070@v34`.
pub fn code_and_edition(text: &str) -> Option<(&str, UnitEdition)> {
    let (code, edition) = text.split_once('@')?;
    Some((code, named(edition)?))
}

/// Formats an administrative unit with its province and its code.
pub fn described(unit: &Unit) -> String {
    let province = if unit.code.len() == 2 { String::new() } else { format!(", {}", unit.province_name) };
    format!("{}{province} ({}@{})", unit.name, unit.code, word(unit.edition))
}

/// Formats a plausibility warning as a sentence.
pub fn doubt(doubt: Doubt) -> String {
    let mut letters = doubt_message(doubt).map_or("", tr).chars();
    let first: String = letters.next().into_iter().flat_map(char::to_uppercase).collect();
    format!("{first}{}.", letters.as_str())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use dancu_proto::DESCRIPTORS;
    use prost::Message;
    use prost_types::FileDescriptorSet;
    use serde_json::json;

    use super::*;
    use crate::language::{Language, within};

    /// Returns the field names of `Person` and of every message nested in it, grouped by message.
    fn fields() -> Vec<(String, Vec<String>)> {
        let set = FileDescriptorSet::decode(DESCRIPTORS).unwrap();
        let messages: Vec<_> = set.file.iter().flat_map(|file| &file.message_type).collect();
        let (mut found, mut next) = (Vec::new(), vec!["Person".to_owned()]);
        while let Some(name) = next.pop() {
            let Some(message) = messages.iter().find(|message| message.name() == name) else { continue };
            let parts =
                message.field.iter().map(|field| field.type_name().rsplit('.').next().unwrap().to_owned());
            let parts: Vec<String> = parts.collect();
            found.push((name, message.field.iter().map(|field| field.name().to_owned()).collect()));
            let known = |part: &String| found.iter().any(|(name, _)| name == part) || part == "PartialDate";
            next.extend(parts.into_iter().filter(|part| !known(part)));
        }
        found
    }

    #[test]
    fn every_field_of_a_person_has_a_vietnamese_name_of_its_own() {
        let all = fields();
        assert!(all.len() > 8, "the parts of a person are found");
        for (message, fields) in all {
            let names: BTreeSet<String> =
                fields.iter().map(|field| within(Language::Vi, || name(field))).collect();
            assert_eq!(names.len(), fields.len(), "two fields of {message} have the same name: {names:?}");
            for field in fields {
                assert_ne!(
                    within(Language::Vi, || name(&field)),
                    field.replace('_', " "),
                    "{message}.{field}"
                );
            }
        }
    }

    #[test]
    fn every_enum_value_of_a_person_is_translated() {
        let set = FileDescriptorSet::decode(DESCRIPTORS).unwrap();
        let words = [
            "Gender",
            "PhysicalStatusKind",
            "MaritalStatus",
            "RelationKind",
            "HouseholdRole",
            "PersonStatus",
        ];
        let words =
            [&words[..], &["CredentialType", "CredentialStatus", "EidState", "ResidenceKind", "Doubt"]]
                .concat();
        let enums =
            set.file.iter().flat_map(|file| &file.enum_type).filter(|kind| words.contains(&kind.name()));
        let mut seen = 0;
        for kind in enums {
            let prefix = kind.value[0].name().strip_suffix("UNSPECIFIED").unwrap().to_owned();
            for value in &kind.value[1..] {
                let word = value.name().strip_prefix(&prefix).unwrap().to_lowercase();
                assert_ne!(within(Language::Vi, || name(&word)), word.replace('_', " "), "{}", kind.name());
                seen += 1;
            }
        }
        assert!(seen > 60, "{seen}");
    }

    #[test]
    fn values_are_written_for_people() {
        let home = json!({ "unit_code": "00070", "unit_edition": "v34", "detail": "Số 1" });
        let licence = json!({ "type": "driving_licence", "number": "79", "credential_class": "B", "expires_on": "2030-01-09" });
        for (field, value, english, vietnamese) in [
            ("birth_date", json!("1990-05-17"), "1990-05-17", "17/05/1990"),
            ("birth_date", json!("1990-05"), "1990-05", "05/1990"),
            ("gender", json!("female"), "female", "nữ"),
            ("marital_status", json!("never_married"), "never married", "chưa kết hôn"),
            ("religion", json!("00"), "no religion", "không"),
            ("religion", json!("02"), "02", "02"),
            ("agency", json!("G15"), "Bộ Tư pháp", "Bộ Tư pháp"),
            ("agency", json!("G01.00070"), "Bộ Công an", "Bộ Công an"),
            ("agency", json!("BANK01"), "BANK01", "BANK01"),
            ("source_system", json!("gplx"), "data of driving licences", "dữ liệu giấy phép lái xe"),
            ("ethnicity", json!("01"), "Kinh", "Kinh"),
            ("nationalities", json!(["VN", "FR"]), "Việt Nam; FR", "Việt Nam; FR"),
            ("nationalities", json!(["XXA"]), "stateless", "không quốc tịch"),
            ("nationalities", json!(["XXX"]), "undetermined nationality", "chưa xác định quốc tịch"),
            ("permanent_residence_since", json!("2026-01-31"), "2026-01-31", "31/01/2026"),
            (
                "birth_name",
                json!({ "family": "Lê", "given": "An", "middle": "Thị" }),
                "Lê Thị An",
                "Lê Thị An",
            ),
            ("other_names", json!(["male", "An"]), "male; An", "male; An"),
            ("permanent_residence", home, "Số 1, Phường Hoàn Kiếm, Hà Nội", "Số 1, Phường Hoàn Kiếm, Hà Nội"),
            (
                "birth_place",
                json!({ "unit_code": "27", "unit_edition": "v63" }),
                "Bắc Ninh (as before July 2025)",
                "Bắc Ninh (trước tháng 7/2025)",
            ),
            (
                "credentials",
                licence,
                "driving licence, 79, credential class B, expires on 2030-01-09",
                "giấy phép lái xe, 79, hạng B, ngày hết hạn 09/01/2030",
            ),
            ("new_personal_id", json!({ "place_code": "001" }), "Hà Nội (001)", "Hà Nội (001)"),
        ] {
            assert_eq!(within(Language::En, || line(field, &value)), english);
            assert_eq!(within(Language::Vi, || line(field, &value)), vietnamese);
        }
    }

    #[test]
    fn every_doubt_has_words_in_both_languages() {
        for doubt in (1..100).filter_map(|number| Doubt::try_from(number).ok()) {
            let [english, vietnamese] =
                [Language::En, Language::Vi].map(|language| within(language, || self::doubt(doubt)));
            assert!(!english.is_empty() && english != vietnamese, "{doubt:?}");
        }
    }

    #[test]
    fn credential_is_shown_without_source_fields() {
        let licence = json!({ "type": "driving_licence", "number": "79", "credential_class": "B", "issuing_authority": "Sở Xây dựng",
            "source_system": "gplx", "source_revision": "7", "status": "valid" });
        let licence = crate::json::read_value(&licence).unwrap();
        let told = within(Language::Vi, || credential(&Person::default(), Standing::Alive, &licence));
        assert_eq!(told.0, "giấy phép lái xe, 79");
        assert_eq!(told.1, "còn hiệu lực, hạng B, Sở Xây dựng");
    }

    #[test]
    fn only_a_credential_in_force_reads_valid() {
        let details = |standing, stored: Value| {
            credential(&Person::default(), standing, &crate::json::read_value(&stored).unwrap()).1
        };
        for (stored, expected) in [
            (json!({ "status": "valid", "reissued": true }), "valid, reissued"),
            (json!({ "status": "valid", "expires_on": "2020-01-09" }), "expired, expires on 2020-01-09"),
            (json!({ "status": "valid", "issued_on": "2099-01-09" }), "not yet valid, issued on 2099-01-09"),
            (json!({ "status": "suspended", "expires_on": "2020" }), "suspended, expired, expires on 2020"),
            (json!({ "status": "revoked" }), "revoked"),
        ] {
            assert_eq!(details(Standing::Alive, stored), expected);
        }
        assert_eq!(details(Standing::Deceased, json!({ "status": "valid" })), "holder deceased");
    }
}
