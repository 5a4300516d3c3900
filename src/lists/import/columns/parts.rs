//! Fills in the fields of an imported person that are derived from other fields. The administrative unit of an address (such as
//! the commune) is derived from the text of the address. The number of an identity card is derived from the personal id. A birth
//! date or an address that has a column for each part is joined first.

use dancu_domain::identifier;
use dancu_domain::units::{self, ADDRESS_FIELDS, Named, Written};
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Rejection, UnitEdition};
use dancu_ui::json::{named, word};
use dancu_ui::language::Text;
use dancu_ui::places::map;
use serde_json::{Value, json};

use super::super::values::{dates, numbers};
use crate::m;

/// Cards whose number is the personal id: those since 2016 and since 2024 (decree 70/2024 for both).
const CARDS: [&str; 2] = ["citizen_id_card", "identity_card"];

/// From this month on, only the newer card is issued (law 26/2023/QH15 article 45).
const FIRST_IDENTITY_CARDS: &str = "2024-07";

/// The address of the temporary residence that a check compares.
const STAY: &str = "temporary_residences[0].address";

/// The parts of an address that a mapping can assign besides its fields, in the order in which they follow its `detail`.
const ADDRESS_PARTS: [&str; 5] = ["street", "hamlet", "commune", "district", "province"];

/// The parts of the birth date that a mapping can assign.
const DATE_PARTS: [&str; 3] = ["day", "month", "year"];

/// Whether a field of a mapping is a part that [`settle`] joins with others.
pub fn is_part(field: &str) -> bool {
    field.rsplit_once('.').is_some_and(|(whole, part)| match whole {
        "birth_date" => DATE_PARTS.contains(&part),
        _ => (ADDRESS_FIELDS.contains(&whole) || whole == STAY) && ADDRESS_PARTS.contains(&part),
    })
}

/// Stores a number from a shared column in the field that its shape indicates, and returns the field as a target.
///
/// # Errors
/// If the person has another personal id already.
pub fn put_id_number(tree: &mut Value, number: &str) -> Result<&'static str, Rejection> {
    let mut add = |list: &str, item: Value| match &mut tree[list] {
        Value::Array(items) if items.contains(&item) => {}
        Value::Array(items) => items.push(item),
        empty => *empty = json!([item]),
    };
    if identifier::is_old_id(number) {
        add("old_id_numbers", json!(number));
        return Ok("old_id_numbers");
    }
    if numbers::is_passport(number) {
        add("credentials", json!({ "type": "passport", "number": number }));
        return Ok("credentials.passport");
    }
    if !["", number].contains(&text(tree, "personal_id")) {
        return Err(reject(ErrorReason::FieldInvalid, "", m::RowConflictingColumns { field: "personal_id" }));
    }
    tree["personal_id"] = json!(number);
    Ok("personal_id")
}

/// Joins the parts of a birth date. The day may include the month: 17/04.
fn joined_date(parts: &Value) -> Result<Value, Rejection> {
    let [day, month, year] = DATE_PARTS.map(|part| text(parts, part));
    let written = match (day, month) {
        (_, "") if day.contains(['/', '-', '.']) => format!("{day}/{year}"),
        _ => [day, month].map(|part| if part.is_empty() { "0" } else { part }).join("/") + "/" + year,
    };
    let date = dates::read(&["dd/mm/yyyy".to_owned()], &written);
    Ok(json!(date.map_err(|detail| reject(ErrorReason::DateInvalid, "birth_date", detail))?.to_string()))
}

/// Joins the parts of an address into its `detail`. A commune without its kind gets one, or it could be taken for a street.
fn join_address(address: &mut Value) {
    let mut take = |part: &str| Some(address.as_object_mut()?.remove(part)?.as_str()?.to_owned());
    let [street, hamlet, commune, district, province] = ADDRESS_PARTS.map(&mut take);
    let detail = take("detail");
    let joined = |kind: &str| {
        let commune = commune.as_ref().map(|name| format!("{kind}{name}"));
        let parts = [&detail, &street, &hamlet, &commune, &district, &province];
        parts.into_iter().flatten().map(String::as_str).collect::<Vec<_>>().join(", ")
    };
    let has_commune = |text: &String| {
        map()
            .named(text, UnitEdition::Unspecified, Written::Once)
            .is_some_and(|found| found.unit.code.len() == 5)
    };
    let kinds = if commune.is_some() { &["", "Xã ", "Phường "][..] } else { &[] };
    let whole = kinds.iter().map(|kind| joined(kind)).find(has_commune).unwrap_or_else(|| joined(""));
    if !whole.is_empty() {
        address["detail"] = json!(whole);
    }
}

/// Completes a person's JSON form before it is parsed. Values that are not imported as written are reported in `remarks`.
///
/// # Errors
/// The invalid field.
pub fn settle(tree: &mut Value, lost_zeros: bool, remarks: &mut Vec<Rejection>) -> Result<(), Rejection> {
    if !text(tree, "household_role").is_empty() && text(tree, "residence_file_no").is_empty() {
        tree.as_object_mut().and_then(|person| person.remove("household_role"));
        remarks.push(reject(ErrorReason::FieldInvalid, "household_role", m::REMARK_ROLE_WITHOUT_HOUSEHOLD));
    }
    if let Some(parts) = tree.get_mut("birth_date").filter(|date| date.is_object()) {
        *parts = joined_date(parts)?;
    }
    for &field in ADDRESS_FIELDS {
        if tree.get(field).is_some_and(Value::is_object) {
            join_address(&mut tree[field]);
            address(&mut tree[field], field, remarks)?;
        }
    }
    for (place, residence) in items(tree, "temporary_residences") {
        if residence.get("address").is_some_and(Value::is_object) {
            join_address(&mut residence["address"]);
            address(&mut residence["address"], &format!("temporary_residences[{place}].address"), remarks)?;
        }
    }
    let personal_id = tree.get("personal_id").cloned();
    for (place, credential) in items(tree, "credentials") {
        if text(credential, "type") == CARDS[0] && text(credential, "issued_on") >= FIRST_IDENTITY_CARDS {
            credential["type"] = json!(CARDS[1]);
        }
        let kind = text(credential, "type").to_owned();
        let number = text(credential, "number");
        if !number.is_empty() {
            let number = numbers::paper(&kind, number, lost_zeros).map_err(|detail| {
                reject(ErrorReason::FieldInvalid, format!("credentials[{place}].number"), detail)
            })?;
            credential["number"] = json!(number);
        } else if let Some(id) = personal_id.as_ref().filter(|_| CARDS.contains(&kind.as_str())) {
            credential["number"] = id.clone();
        }
    }
    Ok(())
}

/// The existing items of a list, with their positions.
fn items<'a>(tree: &'a mut Value, field: &str) -> impl Iterator<Item = (usize, &'a mut Value)> {
    let items = tree.get_mut(field).and_then(Value::as_array_mut).into_iter().flatten();
    items.enumerate().filter(|(_, item)| item.is_object())
}

fn text<'a>(part: &'a Value, field: &str) -> &'a str {
    part.get(field).and_then(Value::as_str).unwrap_or_default()
}

/// Sets an address's unit from its text, and removes the names of units from the text.
fn address(address: &mut Value, field: &str, remarks: &mut Vec<Rejection>) -> Result<(), Rejection> {
    if !matches!(text(address, "country"), "" | "VN") {
        return Ok(());
    }
    let (code, detail) = (text(address, "unit_code"), text(address, "detail"));
    let edition = named(text(address, "unit_edition")).unwrap_or_default();
    let read = |text: &str, edition| map().named(text, edition, Written::Once);
    let mut remark = |part: &str, detail: Text| {
        remarks.push(reject(ErrorReason::FieldInvalid, format!("{field}.{part}"), detail));
    };
    let found = match code {
        "" if detail.is_empty() => return Ok(()),
        "" => {
            // The edition that the mapping specifies for all rows may be wrong for this row.
            let stated = read(detail, edition).filter(|found| found.unit.code.len() == 5);
            let found = stated.or_else(|| read(detail, UnitEdition::Unspecified)).ok_or_else(|| {
                reject(ErrorReason::FieldInvalid, format!("{field}.detail"), m::ADDRESS_NO_PROVINCE)
            })?;
            if found.is_coarse() && (field.contains("residence") || found.leaves_a_unit()) {
                remark("detail", m::REMARK_UNKNOWN_COMMUNE);
            }
            found
        }
        _ if code.bytes().all(|byte| byte.is_ascii_digit()) => {
            let Some(unit) = map().find(edition, code).filter(|_| !detail.is_empty()) else { return Ok(()) };
            if read(detail, UnitEdition::Unspecified).is_some_and(|other| other.unit.is_apart(unit)) {
                remark("detail", m::REMARK_UNIT_CONFLICT);
            }
            address["detail"] = json!(units::without(detail, unit));
            return Ok(());
        }
        name => {
            let found = read(name, edition).ok_or_else(|| {
                let detail = m::ADDRESS_UNKNOWN_UNIT;
                reject(ErrorReason::FieldInvalid, format!("{field}.unit_code"), detail)
            })?;
            if found.is_coarse() {
                remark("unit_code", m::REMARK_UNKNOWN_COMMUNE);
            }
            let rest = if detail.is_empty() { found.rest } else { units::without(detail, found.unit) };
            Named { rest, ..found }
        }
    };
    address["unit_code"] = json!(found.unit.code);
    address["unit_edition"] = json!(word(found.unit.edition));
    if found.unit.former_extent() != 0 {
        address["former_extent"] = json!(found.unit.former_extent());
    }
    address["detail"] = json!(found.rest);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settled(tree: Value) -> Result<Value, Rejection> {
        remarked(tree).map(|(tree, _)| tree)
    }

    fn remarked(mut tree: Value) -> Result<(Value, Vec<String>), Rejection> {
        let mut remarks = Vec::new();
        settle(&mut tree, true, &mut remarks)?;
        Ok((tree, remarks.into_iter().map(|remark| remark.field).collect()))
    }

    #[test]
    fn address_gets_the_unit_in_its_text() {
        for (address, code, edition, detail) in [
            (json!({"detail": "Số 151, tổ 30, Phường Bạch Mai, Hà Nội"}), "00292", "v34", "Số 151, tổ 30"),
            (json!({"detail": "Số 1", "unit_code": "00004", "unit_edition": "v34"}), "00004", "v34", "Số 1"),
            (
                json!({"detail": "Số 1, Phường Ba Đình, Hà Nội", "unit_code": "00004", "unit_edition": "v34"}),
                "00004",
                "v34",
                "Số 1",
            ),
            (json!({"unit_code": "Bắc Ninh", "unit_edition": "v63"}), "27", "v63", ""),
            (json!({"unit_code": "Số 1, Phường Bạch Mai, Hà Nội"}), "00292", "v34", "Số 1"),
            // The mapping specifies an edition for all rows.
            (json!({"detail": "P. Phúc Xá, Q. Ba Đình, Hà Nội", "unit_edition": "v34"}), "00001", "v63", ""),
        ] {
            let (tree, remarks) = remarked(json!({"permanent_residence": address})).unwrap();
            let home = &tree["permanent_residence"];
            let found = [text(home, "unit_code"), text(home, "unit_edition"), text(home, "detail")];
            assert_eq!(found, [code, edition, detail]);
            assert!(remarks.is_empty(), "{tree}: {remarks:?}");
        }
        let lost = settled(json!({"permanent_residence": {"detail": "Tổ 2"}})).unwrap_err();
        assert!(
            lost.field == "permanent_residence.detail" && lost.detail.contains("add the commune"),
            "{lost:?}"
        );
        let abroad = json!({"current_residence": {"country": "FR", "detail": "Paris"}});
        assert_eq!(settled(abroad.clone()), Ok(abroad));
    }

    #[test]
    fn values_not_imported_as_written_get_a_remark() {
        for (tree, field) in [
            (
                json!({"permanent_residence": {"detail": "Tổ 2, Phường Suối Đá, Tỉnh Đồng Nai"}}),
                "permanent_residence.detail",
            ),
            (json!({"place_of_origin": {"detail": "Xã Suối Đá, Đồng Nai"}}), "place_of_origin.detail"),
            (
                json!({"permanent_residence": {"detail": "Phường Bạch Mai, Hà Nội", "unit_code": "00004", "unit_edition": "v34"}}),
                "permanent_residence.detail",
            ),
            (json!({"household_role": "head"}), "household_role"),
        ] {
            assert_eq!(remarked(tree.clone()).unwrap().1, [field], "{tree}");
        }
        // A hospital is not reported as an unknown commune, and a role that has a household is imported.
        let hospital = json!({"birth_place": {"detail": "Bệnh viện Bạch Mai, Hà Nội"}, "household_role": "head", "residence_file_no": "1"});
        let (tree, remarks) = remarked(hospital).unwrap();
        assert!(remarks.is_empty() && text(&tree, "household_role") == "head", "{remarks:?}");
    }

    #[test]
    fn card_number_is_the_personal_id() {
        let person =
            |credential: Value| json!({"personal_id": "001191000421", "credentials": [null, credential]});
        let tree = settled(person(json!({"type": "citizen_id_card", "issued_on": "2021-05-10"}))).unwrap();
        assert_eq!(tree["credentials"][1]["number"], "001191000421");
        let tree = settled(person(json!({"type": "passport", "issued_on": "2021-05-10"}))).unwrap();
        assert_eq!(tree["credentials"][1]["number"], Value::Null);
        let tree = settled(person(json!({"type": "tax_code", "number": "101234567"}))).unwrap();
        assert_eq!(tree["credentials"][1]["number"], "0101234567");
    }

    #[test]
    fn type_of_a_card_follows_from_its_date() {
        for (issued_on, expected) in [
            ("2024-06-30", "citizen_id_card"),
            ("2024", "citizen_id_card"),
            ("2024-07-01", "identity_card"),
            ("2025", "identity_card"),
        ] {
            let tree = settled(json!({"credentials": [{"type": "citizen_id_card", "issued_on": issued_on}]}))
                .unwrap();
            assert_eq!(tree["credentials"][0]["type"], expected, "{issued_on}");
        }
    }
}
