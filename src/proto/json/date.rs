//! Formats and parses dates whose day or month may be unknown: `1990-05-17`, `1990-05` or `1990`.

use std::fmt;
use std::str::FromStr;

use dancu_messages::api;
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::registry::PartialDate;

/// The deserialization error for a string that is not a date, in its released wording.
pub const DATE_EXPECTED: &str = "expected a date as YYYY-MM-DD, YYYY-MM or YYYY";

impl fmt::Display for PartialDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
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
