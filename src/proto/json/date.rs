//! Formats and parses dates whose day or month may be unknown: `1990-05-17`, `1990-05` or `1990`.

use std::fmt;
use std::str::FromStr;

use dancu_messages::api;
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::registry::PartialDate;

/// The deserialization error for a string that is not a date, in its released wording.
pub const DATE_EXPECTED: &str = "expected a date as YYYY-MM-DD, YYYY-MM or YYYY";

const DIGITS: [u8; 10] = *b"0123456789";

impl fmt::Display for PartialDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self { year: year @ 0..=9999, month: month @ 1..=99, day: day @ 1..=99 } = *self {
            // A record has many whole dates, and this is faster than padded formatting.
            let mut text = *b"0000-00-00";
            for (at, number) in [(0, year / 100), (2, year % 100), (5, month), (8, day)] {
                text[at] = DIGITS[number as usize / 10];
                text[at + 1] = DIGITS[number as usize % 10];
            }
            return f.write_str(std::str::from_utf8(&text).map_err(|_| fmt::Error)?);
        }
        write!(f, "{:04}", self.year)?;
        if self.month != 0 {
            write!(f, "-{:02}", self.month)?;
        }
        if self.day != 0 {
            write!(f, "-{:02}", self.day)?;
        }
        Ok(())
    }
}

impl FromStr for PartialDate {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // A part that is present must not be 0, because 0 means unknown.
        let number = |part: Option<&str>, digits: usize| match part {
            None => Some(0),
            Some(p) if p.len() == digits && p.bytes().all(|b| b.is_ascii_digit()) => {
                p.parse().ok().filter(|n| *n != 0)
            }
            Some(_) => None,
        };
        let mut parts = text.splitn(3, '-');
        let date = (|| {
            let (year, month, day) = (parts.next(), parts.next(), parts.next());
            Some(Self { year: number(year, 4)?, month: number(month, 2)?, day: number(day, 2)? })
        })();
        date.ok_or_else(|| api::JSON_EXPECTED_DATE.english())
    }
}

impl Serialize for PartialDate {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PartialDate {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct DateVisitor;
        impl Visitor<'_> for DateVisitor {
            type Value = PartialDate;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a date as \"YYYY-MM-DD\", \"YYYY-MM\" or \"YYYY\"")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<PartialDate, E> {
                text.parse().map_err(|_| E::custom(DATE_EXPECTED))
            }
        }
        from.deserialize_str(DateVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_padded_and_omit_unknown_parts() {
        for ([year, month, day], expected) in [
            ([1990, 5, 17], "1990-05-17"),
            ([2008, 12, 3], "2008-12-03"),
            ([7, 1, 1], "0007-01-01"),
            ([9999, 99, 99], "9999-99-99"),
            ([1990, 5, 0], "1990-05"),
            ([1990, 0, 0], "1990"),
            ([10_000, 1, 1], "10000-01-01"),
            ([1990, 100, 100], "1990-100-100"),
        ] {
            assert_eq!(PartialDate { year, month, day }.to_string(), expected);
        }
    }
}
