//! Reads the text of the QR code on a citizen's identity card.
//!
//! The text is a list of fields separated by `|`. The citizen identity card (CCCD) of 2021 has seven:
//!
//! ```text
//! 001190987654|012345678|Nguyễn Thị Thúy|17051990|Nữ|12 Hàng Bạc, Hoàn Kiếm, Hà Nội|25042021
//! personal id  CMND      full name       born     sex residence                      issued
//! ```
//!
//! The identity card (căn cước) of 2024 has the same seven, followed by four that are often empty and concern cancelled ids and
//! relatives. This module ignores those, and also the residence, which dates from the card's issue.
//!
//! The code is not signed, so its text proves nothing. It only saves typing: its fields become claims, which the registry verifies
//! like any others.

use std::fmt;

use dancu_messages::{Message, api};
use dancu_proto::error::reject;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{Attribute, Claim, DatePrecision, ErrorReason, Gender, PartialDate, Rejection};

use crate::{date, identifier, text};

/// Maximum characters in the text of a QR code. A card's text has a few hundred at most.
pub const QR_CHARS: usize = 2_000;

/// What a card's QR code says.
#[derive(Clone, PartialEq)]
pub struct Card {
    /// The holder's personal id, which is also the card's number.
    pub personal_id: String,
    /// The card's issue date.
    pub issued_on: PartialDate,
    /// The holder's full name, birth date and gender, and the 9-digit CMND number if the card has one. Each claim accepts the
    /// weakest match that the agency's policies permit, because some scanners drop diacritics.
    pub claims: Vec<Claim>,
}

/// Prints no field, because all of them are personal data.
impl fmt::Debug for Card {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Card(redacted)")
    }
}

/// Whether a string is intended as the text of a QR code, rather than as a number or a name.
pub fn looks_like_qr(text: &str) -> bool {
    text.contains('|')
}

/// Parses the text as a scanner delivers it: in any normalization form, and with or without a byte order mark and a line ending.
///
/// # Errors
/// A rejection at `field` that names the part at fault and quotes nothing.
pub fn parse(text: &str, field: &str) -> Result<Card, Rejection> {
    if text::longer_than(text, QR_CHARS) {
        return Err(reject(ErrorReason::TooLarge, field, api::AtMostCharacters { max: QR_CHARS }));
    }
    read(text).map_err(|detail| reject(ErrorReason::FieldInvalid, field, detail))
}

fn read(text: &str) -> Result<Card, Message> {
    let is_padding = |c: char| c.is_whitespace() || c.is_control() || c == '\u{FEFF}';
    let text = text::nfc_trimmed(text.trim_matches(is_padding));
    let fields: Vec<&str> = text.split('|').map(str::trim).collect();
    let [personal_id, old_id, name, born, gender, _residence, issued, ref rest @ ..] = fields[..] else {
        return Err(api::CARD_QR_FIELDS.into());
    };
    // A second scan into the same input must not be dropped silently.
    if rest.iter().skip(4).any(|field| !field.is_empty()) {
        return Err(api::CARD_QR_FIELDS.into());
    }
    if !identifier::is_personal_id(personal_id) {
        return Err(api::CARD_QR_PERSONAL_ID.into());
    }
    if text::check_name_characters(name).is_err() || name.is_empty() {
        return Err(api::CARD_QR_NAME.into());
    }
    let mut claims = vec![
        claim(Attribute::FullName, Value::Text(name.to_owned())),
        claim(Attribute::BirthDate, Value::Date(read_date(born).ok_or(api::CARD_QR_BIRTH_DATE)?)),
        claim(Attribute::Gender, Value::Gender(read_gender(gender).ok_or(api::CARD_QR_GENDER)?.into())),
    ];
    // The number of a 12-digit CMND is a personal id, which the registry does not keep among the CMND numbers.
    if identifier::is_old_id(old_id) {
        claims.push(claim(Attribute::OldIdNumber, Value::Text(old_id.to_owned())));
    } else if !old_id.is_empty() && !identifier::is_personal_id(old_id) {
        return Err(api::CARD_QR_OLD_ID.into());
    }
    let issued_on = read_date(issued).filter(|day| date::precision(day) == DatePrecision::Day);
    Ok(Card {
        personal_id: personal_id.to_owned(),
        issued_on: issued_on.ok_or(api::CARD_QR_ISSUE_DATE)?,
        claims,
    })
}

fn claim(attribute: Attribute, value: Value) -> Claim {
    Claim { attribute: attribute.into(), value: Some(value), weakest_permitted: true, ..Claim::default() }
}

/// Reads DDMMYYYY, with or without slashes. An unknown day or month is 00, or is left out.
fn read_date(text: &str) -> Option<PartialDate> {
    let digits = text.replace('/', "");
    if ![4, 6, 8].into_iter().any(|count| identifier::is_digits(&digits, count)) {
        return None;
    }
    let number: u32 = digits.parse().ok()?;
    let read = PartialDate { year: number % 10_000, month: number / 10_000 % 100, day: number / 1_000_000 };
    date::check(&read).is_ok().then_some(read)
}

fn read_gender(text: &str) -> Option<Gender> {
    match text::folded(text).as_str() {
        "nam" => Some(Gender::Male),
        "nu" => Some(Gender::Female),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use unicode_normalization::UnicodeNormalization as _;

    use super::*;
    use crate::date::tests::date;

    const CCCD: &str =
        "001190987654|012345678|Nguyễn Thị Thúy|17051990|Nữ|12 Hàng Bạc, Hoàn Kiếm, Hà Nội|25042021";

    fn read(text: &str) -> Card {
        parse(text, "card_qr").unwrap()
    }

    fn values(text: &str) -> Vec<Value> {
        read(text).claims.into_iter().filter_map(|claim| claim.value).collect()
    }

    #[test]
    fn fields_become_claims() {
        let card = read(CCCD);
        assert_eq!((card.personal_id.as_str(), card.issued_on), ("001190987654", date(2021, 4, 25)));
        let expected = [
            claim(Attribute::FullName, Value::Text("Nguyễn Thị Thúy".into())),
            claim(Attribute::BirthDate, Value::Date(date(1990, 5, 17))),
            claim(Attribute::Gender, Value::Gender(Gender::Female.into())),
            claim(Attribute::OldIdNumber, Value::Text("012345678".into())),
        ];
        assert_eq!(card.claims, expected);
        assert_eq!(format!("{card:?}"), "Card(redacted)");
    }

    #[test]
    fn text_is_accepted_as_scanners_deliver_it() {
        for text in [
            format!("{CCCD}\r\n"),
            format!("\u{FEFF}{CCCD}|"),
            format!("\u{2}{CCCD}||||||\u{3}"),
            format!("{CCCD}||||"),
            format!("{CCCD}|||Nguyễn Văn An|Lê Thị Mai"),
            CCCD.nfd().collect(),
            CCCD.replace('|', " | "),
            CCCD.replace("Nữ", "NU").replace("17051990", "17/05/1990"),
        ] {
            assert!(looks_like_qr(&text));
            assert_eq!(read(&text), read(CCCD), "{text}");
        }
        assert!(!looks_like_qr("001190987654"));
    }

    #[test]
    fn missing_parts_make_no_claim() {
        for old_id in ["", "001190000001"] {
            assert_eq!(values(&CCCD.replace("012345678", old_id)), values(CCCD)[..3], "{old_id}");
        }
        for (born, month) in [("00001990", 0), ("1990", 0), ("00051990", 5), ("051990", 5)] {
            assert_eq!(
                values(&CCCD.replace("17051990", born))[1],
                Value::Date(date(1990, month, 0)),
                "{born}"
            );
        }
    }

    #[test]
    fn error_names_the_part_and_quotes_nothing() {
        for (text, part) in [
            (String::new(), "one card"),
            (CCCD.replace("|25042021", ""), "one card"),
            (format!("{CCCD}\n{CCCD}"), "one card"),
            (CCCD.replace("001190987654", "00119098765"), "first"),
            (CCCD.replace("012345678", "12345678"), "second"),
            (CCCD.replace("Nguyễn Thị Thúy", ""), "third"),
            (CCCD.replace("Nguyễn", "Nguy?n"), "third"),
            (CCCD.replace("17051990", "31021990"), "fourth"),
            (CCCD.replace("17051990", "17001990"), "fourth"),
            (CCCD.replace("Nữ", "N?"), "fifth"),
            (CCCD.replace("25042021", "2021"), "seventh"),
            (CCCD.repeat(30), "2000"),
        ] {
            let why = parse(&text, "card_qr").unwrap_err();
            assert!(why.field == "card_qr" && why.detail.contains(part), "{text}: {}", why.detail);
            assert!(["0011", "345", "Thúy", "1990"].iter().all(|secret| !why.detail.contains(secret)));
        }
    }

    proptest! {
        #![proptest_config(dancu_testkit::seeds::random_cases())]

        #[test]
        fn damaged_text_is_rejected_or_yields_a_valid_card(index in 0..7usize, field in "[0-9/|]{0,12}|\\PC{0,12}") {
            let mut fields: Vec<&str> = CCCD.split('|').collect();
            fields[index] = &field;
            if let Ok(card) = parse(&fields.join("|"), "card_qr") {
                prop_assert!(identifier::is_personal_id(&card.personal_id));
                prop_assert!(crate::validate::day(Some(&card.issued_on), "").is_ok());
            }
        }
    }
}
