//! Parses and formats times. Input and text output use the local time of Viet Nam, and JSON uses UTC.
//!
//! Text output follows the convention of the language: 31/01/2026 10:00:00 in Vietnamese, and 2026-01-31 10:00:00 in English.

use dancu_domain::date::day_in_viet_nam;
use dancu_proto::registry::PartialDate;
use dancu_runtime::machine::now_ms;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{Span, Timestamp};

use super::language::{Text, is_vietnamese, localize};
use crate::m;

/// Viet Nam is seven hours ahead of UTC all year.
const VIET_NAM: Offset = Offset::constant(7);

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The header of a column that contains times.
pub const TIME: Text = m::TIME_COLUMN;

/// Parses a point in time into milliseconds since the Unix epoch. A date without a time means the start of that day.
///
/// # Errors
/// If the format is invalid, or the time is before 1970.
pub fn since(text: &str) -> Result<u64, String> {
    instant(text, Span::new())
}

/// Like [`since`], but for the end of a period. A date without a time means the end of that day, so that the day is included.
///
/// # Errors
/// As [`since`].
pub fn until(text: &str) -> Result<u64, String> {
    instant(text, Span::new().days(1))
}

fn instant(text: &str, of_day: Span) -> Result<u64, String> {
    let text = text.trim();
    let time = text.parse::<Timestamp>().or_else(|_| {
        let local: DateTime = text.parse()?;
        let is_day = text.len() == "2026-01-31".len();
        VIET_NAM.to_timestamp(if is_day { local.checked_add(of_day)? } else { local })
    });
    let time = time.map_err(|_| localize(m::TIME_MALFORMED))?;
    u64::try_from(time.as_millisecond()).map_err(|_| localize(m::TIME_BEFORE_EPOCH))
}

/// The start of today in Viet Nam.
pub fn midnight() -> u64 {
    since(&today().to_string()).unwrap_or_default()
}

/// Today in Viet Nam.
pub fn today() -> PartialDate {
    day_in_viet_nam(now_ms())
}

/// Formats a timestamp as local time, to the second.
pub fn local(ms: u64) -> String {
    format_local(ms, if is_vietnamese() { "%d/%m/%Y %H:%M:%S" } else { "%Y-%m-%d %H:%M:%S" })
}

/// Formats the local date of a timestamp.
pub fn local_date(ms: u64) -> String {
    format_local(ms, if is_vietnamese() { "%d/%m/%Y" } else { "%Y-%m-%d" })
}

fn format_local(ms: u64, format: &str) -> String {
    timestamp(ms).map(|time| VIET_NAM.to_datetime(time).strftime(format).to_string()).unwrap_or_default()
}

/// Formats a timestamp in UTC, for JSON.
pub fn utc(ms: u64) -> String {
    timestamp(ms).map(|time| time.to_string()).unwrap_or_default()
}

/// Returns the day number of a timestamp in local time. 1970-01-01 is day 0.
pub fn day(ms: u64) -> u64 {
    ms.saturating_add(DAY_MS * 7 / 24) / DAY_MS
}

/// Formats a day number as a date that commands accept.
pub fn date(day: u64) -> String {
    utc(day.saturating_mul(DAY_MS)).chars().take("2026-01-31".len()).collect()
}

/// Parses an HTTP date: "Sun, 06 Nov 1994 08:49:37 GMT".
pub fn http_date(text: &str) -> Option<u64> {
    let time = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?;
    u64::try_from(time.as_millisecond()).ok()
}

fn timestamp(ms: u64) -> Option<Timestamp> {
    Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok()
}

/// Formats how long ago `at_ms` was, in the largest unit that gives a value of at least 2.
pub fn ago(at_ms: u64, now_ms: u64) -> String {
    match now_ms.saturating_sub(at_ms) / 1000 {
        seconds if seconds >= 2 * 86_400 => localize(m::TimeDaysAgo { count: seconds / 86_400 }),
        seconds if seconds >= 2 * 3600 => localize(m::TimeHoursAgo { count: seconds / 3600 }),
        seconds if seconds >= 2 * 60 => localize(m::TimeMinutesAgo { count: seconds / 60 }),
        seconds => localize(m::TimeSecondsAgo { count: seconds }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_in_vietnamese_time() {
        let midnight = 1_769_792_400_000;
        for text in
            ["2026-01-31", " 2026-01-31 ", "2026-01-31T00:00", "2026-01-31 00:00:00", "2026-01-30T17:00:00Z"]
        {
            assert_eq!(since(text), Ok(midnight), "{text}");
        }
        assert_eq!(since("2026-01-31T00:00:00+07:00"), Ok(midnight));
        assert_eq!(until("2026-01-31"), since("2026-02-01"), "the day counts whole");
        assert_eq!(until("2026-01-31T10:00"), since("2026-01-31T10:00"));
        for bad in [
            "",
            "2026",
            "2026-02-30",
            "31/01/2026",
            "yesterday",
            "1969-12-31",
            "2026-01-31T25:00",
            "9999-12-31x",
        ] {
            assert!(since(bad).is_err() && until(bad).is_err(), "accepted {bad:?}");
        }
    }

    #[test]
    fn day_begins_at_midnight_in_viet_nam() {
        let midnight = since("2026-01-31").unwrap();
        let dates = [midnight - 1, midnight, until("2026-01-31").unwrap() - 1].map(|ms| date(day(ms)));
        assert_eq!(dates, ["2026-01-30", "2026-01-31", "2026-01-31"]);
        assert_eq!((date(0), date(u64::MAX)), ("1970-01-01".to_owned(), String::new()));
    }

    #[test]
    fn printed_times_can_be_parsed() {
        let ms = 1_769_792_407_000;
        assert_eq!(local(ms), "2026-01-31 00:00:07");
        assert_eq!(local_date(ms), "2026-01-31");
        assert_eq!(since(&local(ms)), Ok(ms));
        assert_eq!(since(&utc(ms)), Ok(ms));
        assert_eq!((local(u64::MAX), utc(u64::MAX)), (String::new(), String::new()));
    }
}
