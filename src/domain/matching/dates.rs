//! Compares birth dates, and evaluates claims of a minimum age.

use std::cmp::Ordering;

use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{AgeClaim, DatePrecision, PartialDate, Verdict};

use super::finding::{Comparison, Finding};
use crate::date;

/// The ages that a claim may name, in years.
const AGES: std::ops::RangeInclusive<u32> = 1..=150;

/// The birth date, compared at the lower of the two precisions, which is part of the verdict.
pub(super) fn birth_date(held: Option<&PartialDate>, value: Option<&Value>) -> Comparison {
    let Some(Value::Date(claimed)) = value else { return Err("takes a date".into()) };
    date::check(claimed)?;
    Ok(held.map_or(Finding::NOT_AVAILABLE, |held| {
        let (order, precision) = date::compare(held, claimed);
        Finding { precision, ..Finding::yes(order == Ordering::Equal) }
    }))
}

/// Whether the person has reached an age on a date. The verdict is MATCH if the latest possible birthday has passed, NO_MATCH if
/// the earliest possible one has not, and NOT_AVAILABLE otherwise.
pub(super) fn age(held: Option<&PartialDate>, value: Option<&Value>) -> Comparison {
    let Some(Value::Age(AgeClaim { at_least, on })) = value else { return Err("takes an age".into()) };
    if !AGES.contains(at_least) {
        return Err("at_least must be from 1 to 150 years".into());
    }
    let on = on.as_ref().ok_or("on is required: the day of the age, with month and day")?;
    date::check(on)?;
    if date::precision(on) != DatePrecision::Day {
        return Err("on needs its month and day".into());
    }
    let Some(held) = held else { return Ok(Finding::NOT_AVAILABLE) };
    let [earliest, latest] = date::bounds(held).map(|birth| reached(&birth, *at_least, on));
    let verdict = match (earliest, latest) {
        (_, true) => Verdict::Match,
        (false, _) => Verdict::NoMatch,
        (true, false) => Verdict::NotAvailable,
    };
    let note = if verdict == Verdict::NotAvailable {
        "the record's birth date is too imprecise to decide"
    } else {
        ""
    };
    Ok(Finding { precision: date::precision(held), ..Finding::of(verdict) }.with_note(note))
}

/// Whether a birthday has been reached on a day. In a common year, 29 February counts as 1 March.
fn reached(birth: &PartialDate, years: u32, on: &PartialDate) -> bool {
    let (year, month, day) = (birth.year + years, birth.month, birth.day);
    let (month, day) = if day > date::days_in_month(year, month) { (month + 1, 1) } else { (month, day) };
    (year, month, day) <= (on.year, on.month, on.day)
}
