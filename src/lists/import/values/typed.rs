//! Parses values that a clerk types on the command line or into a form, by the same rules as the cells of an imported table.
//! Examples are `17/05/1990`, `nữ` (female), `chủ hộ` (head of household) and full names. This module also resolves addresses
//! from the names of their administrative units, such as the commune and the province.

use dancu_domain::units::{Unit, Written};
use dancu_proto::registry::{Address, PartialDate, UnitEdition};
use dancu_ui::failure::malformed;
use dancu_ui::json::{Kind, kind_at, read_value};
use dancu_ui::language::{Message, localize};
use dancu_ui::places::map;
use dancu_ui::words::{code_and_edition, described};
use serde_json::Value;

use super::text::narrow;
use super::{Options, Reader};
use crate::m;
use crate::messages::message_of;

/// The date patterns that are common in Viet Nam. The ISO form 1990-05-17 is always accepted.
const DATES: [&str; 4] = ["dd/mm/yyyy", "dd-mm-yyyy", "mm/yyyy", "yyyy"];

/// Maximum number of candidates in the message about an ambiguous name.
const SHOWN: usize = 5;

/// Parses the value of the person field at `path`, and returns it in JSON form.
///
/// # Errors
/// A message that describes the expected format.
pub fn typed(path: &str, text: &str) -> Result<Value, Message> {
    let kind = kind_at(path).ok_or(m::VALUE_UNKNOWN_FIELD)?;
    let dates = (kind == Kind::Date).then(|| DATES.map(str::to_owned).into());
    let read = Reader::new(path, kind, Options { dates, ..Options::default() })?.value(&narrow(text));
    read.map_err(|refused| message_of(&refused))?.ok_or_else(|| m::VALUE_MISSING.into())
}

/// Parses a day, a month or a year in an option.
///
/// # Errors
/// A message that describes the expected format.
pub fn typed_date(text: &str) -> Result<PartialDate, String> {
    // The API's form is not checked against the calendar here. The registry does that, and reports it as an invalid claim.
    text.parse().or_else(|_| {
        let value = typed("birth_date", text).map_err(localize)?;
        read_value(&value).map_err(|why| malformed(&why).to_string())
    })
}

/// Parses an address: `Số 12, phường Hoàn Kiếm, Hà Nội`, or `00070@v34` with or without a detail before it. Current units take
/// precedence over those from before July 2025. The text before the first unit is the detail.
///
/// # Errors
/// When no commune or more than one has this name.
pub fn address(text: &str) -> Result<Address, Message> {
    let (detail, last) = text.rsplit_once(',').unwrap_or(("", text));
    if last.contains('@') {
        return Ok(at(by_code(last.trim())?, detail.trim().to_owned()));
    }
    let shown =
        |units: &[&Unit]| units.iter().take(SHOWN).map(|unit| described(unit)).collect::<Vec<_>>().join("; ");
    match map().addressed(text, UnitEdition::Unspecified) {
        Ok(found) => Ok(at(found.unit, found.rest)),
        Err(several) if several.is_empty() => Err(match &map().resembling(text)[..] {
            [] if map().named(text, UnitEdition::Unspecified, Written::Now).is_some() => {
                m::ADDRESS_UNKNOWN_IN_PROVINCE.into()
            }
            [] => m::ADDRESS_UNKNOWN_COMMUNE.into(),
            similar => m::AddressMisspelled { units: shown(similar) }.into(),
        }),
        Err(several) => Err(m::AddressAmbiguous { units: shown(&several) }.into()),
    }
}

fn at(unit: &Unit, detail: String) -> Address {
    let (unit_code, unit_edition) = (unit.code.to_owned(), unit.edition.into());
    Address { unit_code, unit_edition, detail, former_extent: unit.former_extent(), ..Address::default() }
}

/// The unit with a code and its edition, as in 00070@v34.
fn by_code(text: &str) -> Result<&'static Unit, Message> {
    let (code, edition) = code_and_edition(text).ok_or(m::ADDRESS_INVALID_CODE)?;
    map().find(edition, code).ok_or_else(|| m::ADDRESS_UNKNOWN_CODE.into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn values_are_read_as_clerks_write_them() {
        for (path, text, value) in [
            ("birth_date", "17/05/1990", json!("1990-05-17")),
            ("birth_date", "1990-05-17", json!("1990-05-17")),
            ("birth_date", "05/1990", json!("1990-05")),
            ("birth_date", "１７／０５／１９９０", json!("1990-05-17")),
            ("gender", "Nữ", json!("female")),
            ("gender", "male", json!("male")),
            ("household_role", "chủ hộ", json!("head")),
            ("nationalities", "Không quốc tịch", json!(["XXA"])),
            ("nationalities", "stateless", json!(["XXA"])),
            ("nationalities", "Chưa xác định", json!(["XXX"])),
            ("credentials[0].number", "000123/đnai - cchn", json!("000123/ĐNAI-CCHN")),
            (
                "birth_name",
                "Nguyễn Thị Thanh Hoa",
                json!({ "family": "Nguyễn", "middle": "Thị Thanh", "given": "Hoa" }),
            ),
        ] {
            assert_eq!(typed(path, text), Ok(value), "{text}");
        }
        assert!(typed("birth_date", "17/13/1990").is_err() && typed("birth_date", " ").is_err());
    }

    #[test]
    fn addresses_are_found_by_the_names_of_their_units() {
        let found = |text: &str| {
            let found = address(text)?;
            Ok::<_, Message>((found.unit_edition().as_str_name(), found.unit_code, found.detail))
        };
        let (v34, v63) = ("UNIT_EDITION_V34", "UNIT_EDITION_V63");
        for (text, code, edition, detail) in [
            ("phường Hoàn Kiếm, Hà Nội", "00070", v34, ""),
            ("Số 12, ngõ 3, P. Hoàn Kiếm, TP. Hà Nội", "00070", v34, "Số 12, ngõ 3"),
            ("Hoan Kiem, Ha Noi", "00070", v34, ""),
            ("Số 5, 00070@v34", "00070", v34, "Số 5"),
            // Abolished in 2025.
            ("phường Phúc Xá, quận Ba Đình, Hà Nội", "00001", v63, ""),
            ("phường Long Thành, Đồng Nai", "26368", v34, ""),
            ("Bắc Ninh", "24", v34, ""),
        ] {
            assert_eq!(found(text), Ok((edition, code.to_owned(), detail.to_owned())), "{text}");
        }
        for wrong in ["", "phường Hoàn Kiếmm, Hà Nội", "Số 5, Hà Nội", "00070", "99999@v34", "00070@v35"]
        {
            assert!(found(wrong).is_err(), "{wrong}");
        }
        let misspelled = found("phường Hoàn Kiếmm, Hà Nội").unwrap_err().english();
        assert!(misspelled.contains("did you mean") && misspelled.contains("00070@v34"), "{misspelled}");
        assert!(!found("phường Chưa Từng Có, Hà Nội").unwrap_err().english().contains("with its province"));
        let several = found("xã Tân Tiến").unwrap_err().english();
        assert!(several.starts_with("several units") && several.contains("@v34"), "{several}");
    }
}
