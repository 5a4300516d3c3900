//! The numbers that identify a person: the 12-digit personal id and the 9-digit number of the former identity card (CMND).
//!
//! A personal id, such as 079205123456, has these parts. There is no check digit.
//!
//! | digits | in the example | meaning |
//! |---|---|---|
//! | 1 to 3 | 079 | place of birth registration |
//! | 4 | 2 | century of birth, and gender |
//! | 5 and 6 | 05 | last two digits of the birth year |
//! | 7 to 12 | 123456 | any digits |
//!
//! The place is either one of the 63 provinces that existed before the 2025 merger (codes 001 to 096) or a foreign country. The
//! list of country codes can grow, so any code except 000 is accepted. Digit 4 is 0 for men and 1 for women born from 1900 to
//! 1999, 2 for men and 3 for women born from 2000 to 2099, and so on up to 2399.
//!
//! This structure is defined by decree 137/2015/ND-CP article 13 and circular 59/2021/TT-BCA article 4. Since 1 July 2024, the
//! law requires only that an id has 12 digits (law 26/2023/QH15 article 12 and decree 70/2024/ND-CP), but new ids still have the
//! same structure. Sources differ on whether the last six digits may all be zero. This module accepts such ids.

use std::fmt;

use dancu_messages::api;
use dancu_proto::registry::{Gender, PartialDate};

/// Digits of a personal id.
pub const PERSONAL_ID_DIGITS: usize = 12;
/// Digits of a CMND number.
pub const OLD_ID_DIGITS: usize = 9;

/// A well-formed personal id. `Debug` prints "PersonalId(redacted)", because the number reveals birth year, gender and place.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PersonalId([u8; PERSONAL_ID_DIGITS]);

impl PersonalId {
    /// Parses 12 digits whose place code is not 000. The error states the expected form.
    pub fn parse(number: &str) -> Result<Self, &'static str> {
        match number.as_bytes().try_into() {
            Ok(digits) if is_personal_id(number) && !number.starts_with("000") => Ok(Self(digits)),
            _ => Err(api::PERSONAL_ID_FORMAT.english()),
        }
    }

    /// The code of the place of birth registration, 1 to 999.
    pub fn place(&self) -> u32 {
        self.number(0, 3)
    }

    /// The birth year, 1900 to 2399.
    pub fn birth_year(&self) -> u32 {
        1900 + 100 * (self.number(3, 4) / 2) + self.number(4, 6)
    }

    /// Male or female.
    pub fn gender(&self) -> Gender {
        if self.number(3, 4).is_multiple_of(2) { Gender::Male } else { Gender::Female }
    }

    fn number(&self, from: usize, to: usize) -> u32 {
        self.0[from..to].iter().fold(0, |n, digit| n * 10 + u32::from(digit - b'0'))
    }
}

impl fmt::Debug for PersonalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PersonalId(redacted)")
    }
}

/// Whether the string is 12 ASCII digits. A cancelled id only has to pass this check, because it may have been cancelled for
/// having an invalid structure.
pub fn is_personal_id(number: &str) -> bool {
    is_digits(number, PERSONAL_ID_DIGITS)
}

/// Whether this is 9 ASCII digits.
pub fn is_old_id(number: &str) -> bool {
    is_digits(number, OLD_ID_DIGITS)
}

/// Builds the first six digits of a personal id, which encode place, century, gender and birth year. The error states the
/// expected value. `GENDER_UNKNOWN` is an error, because digit 4 cannot represent it.
pub fn start(place_code: &str, gender: Gender, birth_year: u32) -> Result<String, &'static str> {
    if !is_place_code(place_code) {
        return Err(api::PERSONAL_ID_PLACE_CODE_FORMAT.english());
    }
    let woman = match gender {
        Gender::Male => 0,
        Gender::Female => 1,
        Gender::Unspecified | Gender::Unknown => return Err(api::PERSONAL_ID_GENDER_REQUIRED.english()),
    };
    if !(1900..2400).contains(&birth_year) {
        return Err(api::PERSONAL_ID_BIRTH_YEAR_RANGE.english());
    }
    let century = (birth_year - 1900) / 100 * 2 + woman;
    Ok(format!("{place_code}{century}{:02}", birth_year % 100))
}

/// Whether this is a code of a place of birth registration: three digits, "001" to "999".
pub fn is_place_code(code: &str) -> bool {
    is_digits(code, 3) && code != "000"
}

/// Checks a personal id against its record. For `GENDER_UNKNOWN` only the century is checked, because digit 4 has no
/// value for it. The error states the expected value and contains no part of the number.
pub fn check_structure(number: &str, birth: &PartialDate, gender: Gender) -> Result<(), &'static str> {
    let id = PersonalId::parse(number)?;
    // Check digit 4 before digits 5 and 6, so that the error identifies the digit that is wrong.
    if id.birth_year() / 100 != birth.year / 100 {
        return Err(api::PERSONAL_ID_CENTURY_MISMATCH.english());
    }
    let stated = matches!(gender, Gender::Male | Gender::Female);
    if stated && id.gender() != gender {
        return Err(api::PERSONAL_ID_GENDER_MISMATCH.english());
    }
    if id.birth_year() != birth.year {
        return Err(api::PERSONAL_ID_BIRTH_YEAR_MISMATCH.english());
    }
    Ok(())
}

/// Whether the string consists of exactly `count` ASCII digits.
pub(super) fn is_digits(number: &str, count: usize) -> bool {
    number.len() == count && number.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::date::tests::date;

    #[test]
    fn structure() {
        use Gender::{Female, Male, Unknown};
        #[rustfmt::skip]
        let cases = [
            ("001090123456", 1990, Male, true), ("001190123456", 1990, Female, true),
            ("079205000000", 2005, Male, true), ("079305999999", 2005, Female, true),
            ("096400000001", 2100, Male, true), ("096799000001", 2299, Female, true),
            ("096899000001", 2399, Male, true), ("096900000001", 2300, Female, true),
            // An unknown gender has no digit 4, so only the century is compared.
            ("001090123456", 1990, Unknown, true), ("001190123456", 1990, Unknown, true),
            ("001290123456", 1990, Unknown, false),
            // A country code, and a code that none of the 63 provinces has.
            ("999090123456", 1990, Male, true), ("003090123456", 1990, Male, true),
            ("000090123456", 1990, Male, false),
            ("001190123456", 1990, Male, false), ("001090123456", 1990, Female, false),
            ("001091123456", 1990, Male, false), ("001290123456", 1990, Male, false),
            // No id has a century before 1900.
            ("001090123456", 1890, Male, false),
            ("00109012345", 1990, Male, false), ("0010901234567", 1990, Male, false), ("", 1990, Male, false),
            ("00109012345x", 1990, Male, false), (" 01090123456", 1990, Male, false),
            // Unicode classifies Arabic-Indic digits as digits, but only ASCII digits are valid here.
            ("٠٠١٠٩٠", 1990, Male, false),
        ];
        for (number, year, gender, valid) in cases {
            assert_eq!(check_structure(number, &date(year, 0, 0), gender).is_ok(), valid, "{number}");
        }
    }

    #[test]
    fn parts_of_an_id() {
        let id = PersonalId::parse("079305123456").expect("well formed");
        assert_eq!((id.place(), id.birth_year(), id.gender()), (79, 2005, Gender::Female));
        assert_eq!(format!("{id:?}"), "PersonalId(redacted)");
    }

    #[test]
    fn old_ids_have_nine_digits() {
        for (number, valid) in
            [("271450001", true), ("27145000", false), ("2714500011", false), ("27145000a", false)]
        {
            assert_eq!(is_old_id(number), valid, "{number}");
        }
    }
}
