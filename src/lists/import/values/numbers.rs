//! Restores identification numbers and administrative unit codes that a spreadsheet has altered by treating them as numeric
//! values. Leading zeros are restored only if the user sets `lost_zeros = true` in the import settings (the mapping file). These
//! examples are personal ids, which have 12 digits:
//!
//! | in the file | cause | result |
//! |---|---|---|
//! | `75310000071` | the leading zero was removed | 075310000071 |
//! | `75310000078.0` | stored as a floating-point number | 075310000078 |
//! | `7.5310000078E+10` | scientific notation with all digits | 075310000078 |
//! | `7.5E+10` | scientific notation without all digits | rejected: digits are lost |
//! | `075 310 000 074`, `075.310.000.074` | grouped digits | 075310000074 |
//!
//! Digits are never invented: a number is accepted only if it has exactly one interpretation. Otherwise it is rejected, and the
//! error message gives the cause.

use std::borrow::Cow;

use dancu_domain::identifier::{OLD_ID_DIGITS, PERSONAL_ID_DIGITS};
use dancu_domain::{text, units};
use dancu_proto::registry::CredentialKey;
use dancu_proto::registry::UnitEdition;
use dancu_ui::language::{Message, Text};

use crate::m;

/// Separators of digit groups.
const SEPARATORS: [char; 5] = [' ', '.', ',', '-', '\u{00A0}'];

/// A kind of number with a fixed length.
pub struct Digits {
    /// What error messages call the number.
    what: Text,
    /// The number of its digits.
    count: usize,
    /// Maximum number of leading zeros.
    zeros: usize,
}

/// 12 digits. The first three are a province before 2025, 001 to 096, or a country.
pub const PERSONAL_ID: Digits =
    Digits { what: m::NUMBER_KIND_PERSONAL_ID, count: PERSONAL_ID_DIGITS, zeros: 2 };
/// 9 digits.
pub const OLD_ID: Digits = Digits { what: m::NUMBER_KIND_OLD_ID, count: OLD_ID_DIGITS, zeros: 1 };

/// Credentials whose numbers have a fixed length.
const CREDENTIAL_NUMBERS: [(&str, Digits); 6] = [
    ("identity_card", Digits { what: m::NUMBER_KIND_CARD, count: 12, zeros: 2 }),
    ("citizen_id_card", Digits { what: m::NUMBER_KIND_CARD, count: 12, zeros: 2 }),
    ("cmnd12", Digits { what: m::NUMBER_KIND_CARD, count: 12, zeros: 2 }),
    ("driving_licence", Digits { what: m::NUMBER_KIND_DRIVING_LICENSE, count: 12, zeros: 1 }),
    ("social_insurance", Digits { what: m::NUMBER_KIND_SOCIAL_INSURANCE, count: 10, zeros: 2 }),
    ("tax_code", Digits { what: m::NUMBER_KIND_TAX_CODE, count: 10, zeros: 1 }),
];

impl Digits {
    /// The number in a cell. Other text stays unchanged, and the rules of the record report the error.
    pub fn read<'a>(&self, text: &'a str, lost_zeros: bool) -> Result<Cow<'a, str>, Message> {
        let digits = plain(text)?;
        if digits.len() > self.count {
            let runs = text.split(|c: char| !c.is_ascii_digit());
            if runs.filter(|run| run.len() == PERSONAL_ID_DIGITS).count() > 1 {
                return Err(m::NUMBER_SEVERAL.into());
            }
            return expanded(text);
        }
        let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        let missing = self.count.saturating_sub(digits.len());
        if !is_number || missing == 0 || missing > self.zeros || digits.starts_with('0') {
            return Ok(digits);
        }
        if !lost_zeros {
            return Err(m::NumberTooShort {
                kind: self.what,
                expected: self.count,
                found: digits.len(),
                cause: m::NUMBER_LOST_ZEROS,
            }
            .into());
        }
        let whole = "0".repeat(missing) + &digits;
        if self.count == PERSONAL_ID_DIGITS
            && self.zeros == 2
            && units::find(UnitEdition::V63, &whole[1..3]).is_none()
        {
            return Err(m::NumberUnknownProvince {
                kind: self.what,
                expected: self.count,
                found: digits.len(),
            }
            .into());
        }
        Ok(Cow::Owned(whole))
    }
}

/// The number of a credential of this type. A number that is not all digits stays unchanged.
pub fn paper(kind: &str, text: &str, lost_zeros: bool) -> Result<String, Message> {
    let text = CredentialKey::normalize_number(&compact(text)?);
    match CREDENTIAL_NUMBERS.iter().find(|(known, _)| *known == kind) {
        Some((_, digits)) => digits.read(&text, lost_zeros).map(Cow::into_owned),
        None => Ok(text),
    }
}

/// Whether a text has the shape of a passport's number: one or two letters, and seven or eight digits.
pub fn is_passport(text: &str) -> bool {
    let digits = text.trim_start_matches(|c: char| c.is_ascii_alphabetic());
    let letters = text.len() - digits.len();
    let digits = digits.trim_start();
    matches!((letters, digits.len()), (1, 7 | 8) | (2, 7)) && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// A personal id, or the number of a CMND or a passport, whichever its shape allows.
pub fn id_number(text: &str, lost_zeros: bool) -> Result<Cow<'_, str>, Message> {
    match plain(text)?.len() {
        _ if is_passport(text) => compact(text).map(Cow::Owned),
        ..=OLD_ID_DIGITS => OLD_ID.read(text, lost_zeros),
        _ => PERSONAL_ID.read(text, lost_zeros),
    }
}

/// Normalizes an alphanumeric number: upper case, without spaces.
pub fn compact(text: &str) -> Result<String, Message> {
    Ok(expanded(text)?.split_whitespace().collect::<String>().to_uppercase())
}

/// A telephone number. Without its leading zero, a mobile number has 9 digits and a landline number 10.
pub fn phone(text: &str, lost_zeros: bool) -> Result<Cow<'_, str>, Message> {
    let text = expanded(text)?;
    let (plus, digits) = text.strip_prefix('+').map_or((false, &*text), |digits| (true, digits));
    let digits: String =
        digits.chars().filter(|c| !SEPARATORS.contains(c) && !matches!(c, '(' | ')')).collect();
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(text);
    }
    if plus {
        return Ok(Cow::Owned(format!("+{digits}")));
    }
    let short = match digits.len() {
        9 => digits.starts_with(['3', '5', '7', '8', '9']),
        10 => digits.starts_with(['1', '2']),
        _ => false,
    };
    match (short, lost_zeros) {
        (false, _) => Ok(Cow::Owned(digits)),
        (true, true) => Ok(Cow::Owned(format!("0{digits}"))),
        (true, false) => Err(m::NumberPhonePrefix { cause: m::NUMBER_LOST_ZEROS }.into()),
    }
}

/// A code of two digits, of which a spreadsheet may have removed a leading zero: 1 can only mean 01.
pub fn two_digits(text: &str) -> Cow<'_, str> {
    match text.as_bytes() {
        [digit] if digit.is_ascii_digit() => Cow::Owned(format!("0{text}")),
        _ => Cow::Borrowed(text),
    }
}

/// Removes the separators from a number that consists of groups of digits; other text stays unchanged.
fn plain(text: &str) -> Result<Cow<'_, str>, Message> {
    let text = expanded(text)?;
    let groups = text
        .split(SEPARATORS)
        .all(|group| !group.is_empty() && group.bytes().all(|byte| byte.is_ascii_digit()));
    Ok(if groups && text.contains(SEPARATORS) { Cow::Owned(text.replace(SEPARATORS, "")) } else { text })
}

/// Expands a number with a fraction or exponent; other text stays unchanged.
fn expanded(text: &str) -> Result<Cow<'_, str>, Message> {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if let Some((number, exponent)) = text.split_once(['E', 'e']) {
        let exponent = exponent.strip_prefix('+').unwrap_or(exponent);
        let (whole, fraction) = number.split_once(['.', ',']).unwrap_or((number, ""));
        let parts = is_digits(whole) && whole.len() == 1 && (fraction.is_empty() || is_digits(fraction));
        if parts && is_digits(exponent) {
            let complete = exponent.parse::<usize>().is_ok_and(|places| places == fraction.len());
            return if complete {
                Ok(Cow::Owned([whole, fraction].concat()))
            } else {
                Err(m::NUMBER_LOST_DIGITS.into())
            };
        }
    }
    let whole =
        text.rsplit_once(['.', ',']).filter(|(whole, rest)| is_digits(whole) && matches!(*rest, "0" | "00"));
    Ok(whole.map_or(Cow::Borrowed(text), |(whole, _)| Cow::Borrowed(whole)))
}

/// Properties of a column of unit codes, from its column header and all rows.
#[derive(Clone, Copy, Default, Debug)]
pub struct Codes {
    /// The length of the codes, if the column header specifies the level: 2, 3 or 5 digits.
    pub level: Option<usize>,
    /// Whether some codes are incomplete: no unit has that many digits.
    pub has_incomplete: bool,
    /// Whether some codes have five digits, and none begins with 0.
    pub lacks_leading_zero: bool,
}

impl Codes {
    /// The level that a column header specifies.
    pub fn level_of(title: &str) -> Option<usize> {
        let title = text::plain(title).collect::<String>();
        let names = |words: &[&str]| words.iter().any(|word| title.contains(word));
        match () {
            () if names(&["maxa", "phuong", "commune", "ward"]) || title.ends_with("xa") => Some(5),
            () if names(&["huyen", "maquan", "district"]) => Some(3),
            () if names(&["tinh", "thanhpho", "province"]) => Some(2),
            () => None,
        }
    }

    /// The code in a cell. It is never mistaken for that of another unit.
    pub fn read<'a>(&self, text: &'a str, lost_zeros: bool) -> Result<Cow<'a, str>, Message> {
        let text = text.strip_suffix(".0").unwrap_or(text);
        let whole =
            !text.bytes().all(|byte| byte.is_ascii_digit()) || text.starts_with('0') || text.len() >= 5;
        let doubtful = match self.level {
            Some(level) => level != text.len(),
            None => self.has_incomplete || self.lacks_leading_zero || matches!(text.len(), 1 | 4),
        };
        if whole || !doubtful {
            return Ok(Cow::Borrowed(text));
        }
        match self.level {
            Some(level) if lost_zeros && text.len() <= level => Ok(Cow::Owned(format!("{text:0>level$}"))),
            Some(_) if !lost_zeros => Err(m::NUMBER_LOST_ZEROS.into()),
            _ => Err(m::NUMBER_AMBIGUOUS_UNIT.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unambiguous_identifiers_are_restored() {
        // The text in the file, and the results without and with lost_zeros; "!" if it is rejected.
        #[rustfmt::skip]
        let cases = [
            ("075310000074", "075310000074", "075310000074"), ("75310000071", "!", "075310000071"),
            ("1090000073", "!", "001090000073"), ("75310000078.0", "!", "075310000078"), ("75310000078,00", "!", "075310000078"),
            ("7.5310000078E+10", "!", "075310000078"), ("7,5310000078e10", "!", "075310000078"), ("7.531E+10", "!", "!"),
            ("075 310 000 074", "075310000074", "075310000074"), ("075.310.000.074", "075310000074", "075310000074"),
            ("075-310-000-074", "075310000074", "075310000074"),
            // A digit is missing elsewhere, province 99 does not exist, or it is a number of another kind.
            ("07531000007", "07531000007", "07531000007"), ("99310000071", "!", "!"), ("271450001", "271450001", "271450001"),
            ("B1234567", "B1234567", "B1234567"), ("", "", ""),
        ];
        for (text, strict, lenient) in cases {
            for (lost_zeros, expected) in [(false, strict), (true, lenient)] {
                let read = PERSONAL_ID.read(text, lost_zeros);
                assert_eq!(read.as_deref().unwrap_or("!"), expected, "{text}, {lost_zeros}");
            }
        }
        assert_eq!(OLD_ID.read("12345678", true).as_deref(), Ok("012345678"));
        assert!(OLD_ID.read("12345678", false).is_err_and(|why| why.english().contains("lost_zeros = true")));
    }

    #[test]
    fn telephone_numbers_keep_their_leading_zero() {
        for (text, expected) in [
            ("912345678", "!"),
            ("0912345678", "0912345678"),
            ("0912.345.678", "0912345678"),
            ("(028) 3829 7643", "02838297643"),
            ("+84 912 345 678", "+84912345678"),
            ("84912345678", "84912345678"),
            ("2838297643", "!"),
            ("không", "không"),
        ] {
            assert_eq!(phone(text, false).as_deref().unwrap_or("!"), expected, "{text}");
        }
        assert_eq!(phone("912345678", true).as_deref(), Ok("0912345678"));
    }

    #[test]
    fn credential_numbers_have_the_length_of_their_type() {
        for (kind, text, expected) in [
            ("social_insurance", "123456789", "0123456789"),
            ("tax_code", "101234567", "0101234567"),
            ("tax_code", "0101234567-001", "0101234567-001"),
            ("tax_code", "001191000421", "001191000421"),
            ("driving_licence", "10123456789", "010123456789"),
            ("passport", "b 1234567", "B1234567"),
            ("health_insurance", "GD 4 79 7912345678", "GD4797912345678"),
        ] {
            assert_eq!(paper(kind, text, true).as_deref(), Ok(expected), "{kind}");
        }
        assert!(paper("tax_code", "101234567", false).is_err());
        for typed in ["000123/ĐNAI-CCHN", "000123/đnai-cchn", "000123/\u{D0}NAI-CCHN"] {
            assert_eq!(paper("practising_certificate", typed, false).as_deref(), Ok("000123/ĐNAI-CCHN"));
        }
    }

    #[test]
    fn code_without_leading_zeros_is_never_mistaken() {
        let communes = Codes { level: Codes::level_of("Mã xã"), ..Codes::default() };
        let unnamed = Codes { has_incomplete: true, ..Codes::default() };
        for (codes, text, strict, lenient) in [
            (communes, "97", "!", "00097"),
            (communes, "1", "!", "00001"),
            (communes, "25", "!", "00025"),
            (communes, "619", "!", "00619"),
            (communes, "01", "01", "01"),
            (communes, "26113", "26113", "26113"),
            (unnamed, "25", "!", "!"),
            (Codes::default(), "25", "25", "25"),
            (Codes::default(), "4", "!", "!"),
            (Codes::default(), "Bắc Ninh", "Bắc Ninh", "Bắc Ninh"),
        ] {
            for (lost_zeros, expected) in [(false, strict), (true, lenient)] {
                assert_eq!(
                    codes.read(text, lost_zeros).as_deref().unwrap_or("!"),
                    expected,
                    "{text}, {lost_zeros}"
                );
            }
        }
        assert_eq!(
            ["Mã phường/xã", "Mã tỉnh", "Mã quận huyện", "Mã ĐVHC"].map(Codes::level_of),
            [Some(5), Some(2), Some(3), None]
        );
    }
}
