//! Partial dates, which may lack the day, or both the month and the day. A birth year alone is a legal birth date.
//!
//! Two partial dates are compared only on the components that both have. For example, 1990 and 17 May 1990 are compared by year.
//! The comparison returns the precision that it used along with its result.

use std::cmp::Ordering;

use dancu_messages::api;
use dancu_proto::registry::{DatePrecision, PartialDate};

/// The years allowed in a record.
pub const YEARS: std::ops::RangeInclusive<u32> = 1800..=2399;

/// Checks that a date is in the calendar, at its precision. The error states the expected form.
pub fn check(date: &PartialDate) -> Result<(), &'static str> {
    if !YEARS.contains(&date.year) {
        return Err(api::DATE_YEAR_RANGE.english());
    }
    match (date.month, date.day) {
        (0, 0) => Ok(()),
        (0, _) => Err(api::DATE_DAY_WITHOUT_MONTH.english()),
        (1..=12, day) if day <= days_in_month(date.year, date.month) => Ok(()),
        (2, 29) => Err(api::DATE_NOT_LEAP_YEAR.english()),
        (1..=12, _) => Err(api::DATE_NO_SUCH_DAY.english()),
        _ => Err(api::DATE_MONTH_RANGE.english()),
    }
}

/// The precision of a valid date.
pub fn precision(date: &PartialDate) -> DatePrecision {
    match (date.month, date.day) {
        (0, _) => DatePrecision::Year,
        (_, 0) => DatePrecision::Month,
        _ => DatePrecision::Day,
    }
}

/// Compares two valid dates at the lower of their precisions, which is returned too.
pub fn compare(a: &PartialDate, b: &PartialDate) -> (Ordering, DatePrecision) {
    // The proto enum numbers precisions from finest to coarsest, so the greater number is the lower precision.
    let common = precision(a).max(precision(b));
    let cut = |date: &PartialDate| match common {
        DatePrecision::Year => (date.year, 0, 0),
        DatePrecision::Month => (date.year, date.month, 0),
        DatePrecision::Day | DatePrecision::Unspecified => (date.year, date.month, date.day),
    };
    (cut(a).cmp(&cut(b)), common)
}

/// Whether `a` is certainly before `b`. False if the dates are too imprecise to tell.
pub fn surely_before(a: &PartialDate, b: &PartialDate) -> bool {
    compare(a, b).0 == Ordering::Less
}

/// The first and the last day that a valid date can mean.
pub fn bounds(date: &PartialDate) -> [PartialDate; 2] {
    let PartialDate { year, month, day } = *date;
    let (first, last) = if month == 0 { (1, 12) } else { (month, month) };
    let end = days_in_month(year, last);
    let (from, to) = if day == 0 { (1, end) } else { (day, day) };
    [PartialDate { year, month: first, day: from }, PartialDate { year, month: last, day: to }]
}

/// The UTC date of a timestamp in milliseconds since 1970.
pub fn day_of(ms: u64) -> PartialDate {
    // The count starts on 1 March of year 0, so that a leap day is the last day of its year and of its cycle of 400
    // years.
    let days = ms / 86_400_000 + 719_468;
    let (cycle, day) = (days / 146_097, days % 146_097);
    let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let day = day - (153 * month + 2) / 5 + 1;
    let (year, month) = if month < 10 { (year, month + 3) } else { (year + 1, month - 9) };
    let part =
        |number: u64| u32::try_from(number).expect("a u64 of milliseconds ends before the year 600,000,000");
    PartialDate { year: part(cycle * 400 + year), month: part(month), day: part(day) }
}

/// The date of a timestamp in Viet Nam, which is seven hours ahead of UTC all year.
pub fn day_in_viet_nam(ms: u64) -> PartialDate {
    day_of(ms.saturating_add(7 * 3_600_000))
}

/// The last millisecond of a valid date in Viet Nam, or 0 for a date before 1970.
pub fn end_in_viet_nam(date: &PartialDate) -> u64 {
    let days = (day_number(&bounds(date)[1]) + 1).saturating_sub(day_number(&day_of(0)));
    (u64::from(days) * 86_400_000).saturating_sub(7 * 3_600_000 + 1)
}

/// The minimum and maximum possible number of days between two valid dates.
pub fn days_between(one: &PartialDate, other: &PartialDate) -> [u32; 2] {
    let [[first, last], [from, to]] = [one, other].map(|date| bounds(date).map(|day| day_number(&day)));
    [first.saturating_sub(to).max(from.saturating_sub(last)), last.abs_diff(from).max(to.abs_diff(first))]
}

/// The number of a day, counted from 1 March of year 0 as in [`day_of`].
fn day_number(day: &PartialDate) -> u32 {
    let (year, month) = if day.month > 2 { (day.year, day.month - 3) } else { (day.year - 1, day.month + 9) };
    365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day.day - 1
}

/// The day before a valid date. A date without a day stays as it is, because that day may be in the same month.
pub(crate) fn day_before(date: &PartialDate) -> PartialDate {
    match *date {
        PartialDate { day: 0, .. } => *date,
        PartialDate { year, month: 1, day: 1 } => PartialDate { year: year - 1, month: 12, day: 31 },
        PartialDate { year, month, day: 1 } => {
            PartialDate { year, month: month - 1, day: days_in_month(year, month - 1) }
        }
        PartialDate { day, .. } => PartialDate { day: day - 1, ..*date },
    }
}

/// The same date some years later; 29 February becomes 28 February where the later year has none.
pub fn years_after(date: &PartialDate, years: u32) -> PartialDate {
    let year = date.year + years;
    let last = if date.month == 0 { 0 } else { days_in_month(year, date.month) };
    PartialDate { year, day: date.day.min(last), ..*date }
}

/// Days of a month from 1 to 12 in the Gregorian calendar.
pub fn days_in_month(year: u32, month: u32) -> u32 {
    let leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    match month {
        2 if leap => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    //! A failed property test prints the command and the seed that reproduce it.

    use proptest::prelude::*;

    use super::*;

    /// A date from its parts.
    pub(crate) fn date(year: u32, month: u32, day: u32) -> PartialDate {
        PartialDate { year, month, day }
    }

    /// Any valid date of 1900 to 2099, of any precision.
    pub(crate) fn any_date() -> impl Strategy<Value = PartialDate> {
        (1900u32..2100, 0u32..=12, 0u32..=31).prop_map(|(year, month, day)| {
            let day = if month == 0 { 0 } else { day.min(days_in_month(year, month)) };
            date(year, month, day)
        })
    }

    #[test]
    fn day_in_viet_nam_ends_at_midnight() {
        let end = end_in_viet_nam(&date(2026, 12, 31));
        assert_eq!([end, end + 1].map(day_in_viet_nam), [date(2026, 12, 31), date(2027, 1, 1)]);
        assert_eq!(end_in_viet_nam(&date(1969, 12, 31)), 0);
    }

    #[test]
    fn the_calendar() {
        #[rustfmt::skip]
        let cases = [
            (1800, 0, 0, true), (2399, 12, 31, true), (1999, 5, 0, true), (2000, 2, 29, true), (2024, 2, 29, true),
            (1799, 1, 1, false), (2400, 1, 1, false), (0, 0, 0, false), (1999, 0, 5, false), (1999, 13, 1, false),
            (1999, 4, 31, false), (1900, 2, 29, false), (2023, 2, 29, false), (1999, 12, 32, false),
            (1999, 1, u32::MAX, false), (1999, u32::MAX, 1, false), (u32::MAX, 1, 1, false),
        ];
        for (y, m, d, valid) in cases {
            assert_eq!(check(&date(y, m, d)).is_ok(), valid, "{y}-{m}-{d}");
        }
    }

    #[test]
    fn days_of_instants() {
        let day = 86_400_000;
        #[rustfmt::skip]
        let cases = [
            (0, date(1970, 1, 1)), (day - 1, date(1970, 1, 1)), (day, date(1970, 1, 2)),
            (951_782_400_000, date(2000, 2, 29)), (951_868_800_000, date(2000, 3, 1)),
            (1_709_164_800_000, date(2024, 2, 29)), (1_735_689_599_999, date(2024, 12, 31)),
            (1_735_689_600_000, date(2025, 1, 1)), (4_107_542_400_000, date(2100, 3, 1)),
        ];
        for (ms, expected) in cases {
            assert_eq!(day_of(ms), expected, "{ms}");
        }
        assert!(day_of(u64::MAX).year > 500_000_000);
        assert_eq!(check(&date(2023, 2, 29)), Err("29 February is a day of leap years only"));
        assert_eq!(check(&date(2023, 2, 30)), Err("the month has no such day"));
    }

    #[test]
    fn comparison_at_the_lower_precision() {
        use DatePrecision::{Day, Month, Year};
        #[rustfmt::skip]
        let cases = [
            (date(1990, 5, 2), date(1990, 5, 2), Ordering::Equal, Day),
            (date(1990, 5, 2), date(1990, 5, 3), Ordering::Less, Day),
            (date(1990, 5, 2), date(1990, 5, 0), Ordering::Equal, Month),
            (date(1990, 6, 0), date(1990, 5, 31), Ordering::Greater, Month),
            (date(1990, 0, 0), date(1990, 5, 31), Ordering::Equal, Year),
            (date(1990, 0, 0), date(1991, 1, 0), Ordering::Less, Year),
        ];
        for (a, b, order, precision) in cases {
            assert_eq!(compare(&a, &b), (order, precision));
        }
    }

    #[test]
    fn bounds_of_imprecise_dates() {
        #[rustfmt::skip]
        let cases = [
            (date(1990, 0, 0), [date(1990, 1, 1), date(1990, 12, 31)]), (date(1990, 4, 0), [date(1990, 4, 1), date(1990, 4, 30)]),
            (date(2024, 2, 0), [date(2024, 2, 1), date(2024, 2, 29)]), (date(1990, 4, 7), [date(1990, 4, 7); 2]),
        ];
        for (given, expected) in cases {
            assert_eq!(bounds(&given), expected);
        }
    }

    #[test]
    fn days_between_dates_of_any_precision() {
        #[rustfmt::skip]
        let cases = [
            (date(2026, 1, 10), date(2026, 1, 15), [5, 5]), (date(2024, 2, 28), date(2024, 3, 1), [2, 2]),
            (date(2025, 12, 31), date(2026, 1, 1), [1, 1]), (date(2026, 1, 0), date(2026, 4, 0), [60, 119]),
            (date(2026, 0, 0), date(2026, 4, 9), [0, 266]), (date(2000, 3, 1), date(2001, 3, 1), [365, 365]),
            (date(1900, 1, 1), date(2000, 1, 1), [36_524, 36_524]),
        ];
        for (one, other, expected) in cases {
            assert_eq!((days_between(&one, &other), days_between(&other, &one)), (expected, expected));
        }
        for day in (0..1_000_000).step_by(997) {
            let ms = day * 86_400_000;
            assert_eq!(u64::from(day_number(&day_of(ms))), day + 719_468);
        }
    }

    #[test]
    fn leap_day_of_another_year() {
        assert_eq!(years_after(&date(2024, 2, 29), 2), date(2026, 2, 28));
        assert_eq!(years_after(&date(2024, 2, 29), 4), date(2028, 2, 29));
        assert_eq!(years_after(&date(2024, 0, 0), 2), date(2026, 0, 0));
        assert_eq!(years_after(&date(2024, 5, 0), 2), date(2026, 5, 0));
    }

    #[test]
    fn overlapping_dates_are_not_surely_before() {
        assert!(surely_before(&date(1989, 0, 0), &date(1990, 1, 1)));
        assert!(!surely_before(&date(1990, 0, 0), &date(1990, 12, 31)));
        assert!(!surely_before(&date(1990, 5, 2), &date(1990, 5, 2)));
    }

    proptest! {
        #![proptest_config(dancu_testkit::seeds::random_cases())]

        #[test]
        fn comparison_is_symmetric(a in any_date(), b in any_date()) {
            prop_assert!(check(&a).is_ok());
            let ((there, p), (back, q)) = (compare(&a, &b), compare(&b, &a));
            prop_assert_eq!(there, back.reverse());
            prop_assert_eq!(p, q);
            prop_assert_eq!(compare(&a, &a), (Ordering::Equal, precision(&a)));
        }
    }
}
