//! Finds the columns about which the user must decide: two columns that could mean the same field, and a column that looks like
//! personal data but is not understood. A column that only repeats another one raises no doubt, and neither does a running number,
//! an amount, or a value that the person has in a better column.
//!
//! An import stores what it reads, so it also asks about every column that it would read by a header which it understands only in part.

use dancu_ui::language::Text;
use dancu_ui::time;

use super::field::{Field, Line, Place};
use super::meaning::{self, Meaning};
use super::vocabulary::{Class, Kind, Part};
use super::{Column, addresses, deaths, shapes, signs};
use crate::import::open::Purpose;
use crate::import::values::words;
use crate::m;

/// Dates that are older than this many years may be birth dates.
const OLD_YEARS: u32 = 15;

/// Marks the columns that are in doubt. Only the first `sampled` columns can have been recognized.
pub(super) fn raise(columns: &mut [Column<'_>], sampled: usize, purpose: Purpose) {
    for at in 0..columns.len() {
        let (column, all) = (&columns[at], &columns[..sampled]);
        if column.doubt.is_none() && !column.is_answered && !column.title.is_result() {
            let used: Vec<&Column<'_>> =
                all.iter().filter(|it| it.person == column.person && !it.entries().is_empty()).collect();
            columns[at].doubt = deaths::doubt(column, all, purpose)
                .or_else(|| {
                    let is_filled = column.values.filled > 0;
                    is_filled.then(|| {
                        of_header(column, &used, purpose)
                            .or_else(|| of_values(column, &used, all))
                            .or_else(|| of_labels(column))
                    })?
                })
                .or_else(|| (purpose != Purpose::Check).then(|| of_import(column, &used))?);
        }
    }
}

/// The doubt about permanent residences of which one begins with the label "Tạm trú:".
fn of_labels(column: &Column<'_>) -> Option<Text> {
    (is_home(column) && column.values.signs.temporary_label).then_some(m::DOUBT_ADDRESS)
}

fn is_home(column: &Column<'_>) -> bool {
    column.holds(Field::Address(Place::Permanent, Line::Detail))
}

/// The doubt about a column that an import would store, or that may change the meaning of a stored residence.
fn of_import(column: &Column<'_>, used: &[&Column<'_>]) -> Option<Text> {
    let header = Meaning::new(&column.title.parts);
    let signs = column.values.signs;
    if column.entries().is_empty() {
        let is_about_residence = column
            .title
            .parts
            .iter()
            .flat_map(|part| meaning::words(part))
            .any(|word| word == "trú" || word == "tru");
        let is_own =
            column.values.filled > 0 && column.stated < Class::Head && used.iter().any(|it| is_home(it));
        return (is_own
            && (signs.temporary
                || signs.leaving
                || signs::speaks_of_leaving(column.title.own())
                || (is_about_residence && !column.values.mostly(shapes::has_province))))
        .then_some(m::DOUBT_RESIDENCE);
    }
    if header.has_unknown {
        return Some(m::DOUBT_HEADER);
    }
    // The number of a bank account can have the form of a personal id.
    if header.is_vetoed && column.is_guessed {
        return Some(m::DOUBT_IDS);
    }
    if signs.country_label && column.has(Field::Nationality) {
        return Some(m::DOUBT_COUNTRY_LABEL);
    }
    if header.place == Some(Place::Temporary) {
        return Some(m::DOUBT_TEMPORARY);
    }
    let is_name = column.fields().any(|field| field == Field::Name || field.is_relative());
    if is_name && signs.honorific {
        return Some(m::DOUBT_HONORIFIC);
    }
    let is_bare = || used.iter().all(|it| !is_home(it) || it.meaning.place.is_none());
    let is_first = used.iter().find(|it| is_home(it)).is_some_and(|first| first.index == column.index);
    ((is_first && (is_bare() || column.values.is_below_leavers)) || (is_home(column) && signs.temporary))
        .then_some(m::DOUBT_ADDRESS)
}

fn lacks(used: &[&Column<'_>], whole: Field) -> bool {
    !used.iter().any(|column| column.holds(whole))
}

/// Whether a column is read, and its person lacks a field.
fn is_without(column: &Column<'_>, all: &[Column<'_>], whole: Field) -> bool {
    let has_field = |it: &Column<'_>| it.person == column.person && it.holds(whole);
    !column.entries().is_empty() && !all.iter().any(has_field)
}

/// The doubt about a column whose header says what it holds. `used` are its person's columns that have a field.
fn of_header(column: &Column<'_>, used: &[&Column<'_>], purpose: Purpose) -> Option<Text> {
    let (kind, values) = (column.meaning.kind?, column.values);
    let is_unread = column.fields().all(Field::is_relative);
    if is_unread && values.ids > 0 && purpose == Purpose::Check && column.stated != Class::Organization {
        return Some(m::DOUBT_IDS);
    }
    let Some(why) = column.why() else {
        return (column.meaning.is_former && !kind.is_number()).then_some(m::DOUBT_FORMER);
    };
    let is_misfit =
        [m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT, m::LAYOUT_COLUMN_UNKNOWN_CODES, m::LAYOUT_COLUMN_INCOMPLETE]
            .contains(&why);
    let is_rival = why == m::LAYOUT_COLUMN_DUPLICATE && !used.iter().any(|other| repeats(column, other));
    let is_doubt = match kind {
        Kind::Address if why == m::INFERRED_NO_PROVINCE => {
            // "Thường trú" may also have tick marks, and a bare "Địa chỉ" only hamlets.
            let is_residence = column.meaning.place.is_some_and(Place::is_residence);
            let is_address = |text: &str| {
                (is_residence && text.contains(' '))
                    || (column.meaning.place.is_none() && text.contains(','))
                    || shapes::has_province(text)
            };
            let part = column.meaning.part;
            (part == Some(Part::Commune) || (part != Some(Part::Hamlet) && values.samples().any(is_address)))
                && lacks(used, Field::Address(column.meaning.place.unwrap_or(addresses::USUAL), Line::Detail))
        }
        Kind::Address => is_rival && values.mostly(shapes::has_province),
        Kind::Id | Kind::OldId => is_misfit && !column.meaning.is_doubtful(),
        Kind::Birth => is_rival || (is_misfit && lacks(used, Field::BirthDate)),
        Kind::Death => is_rival || (is_misfit && values.mostly(shapes::is_day_or_month)),
        Kind::Gender | Kind::Male | Kind::Female => is_rival || (is_misfit && lacks(used, Field::Gender)),
        // Payrolls have amounts under "BHXH".
        _ if kind.is_number() && !values.mostly(|number| number.len() >= 10) => false,
        _ => kind.is_compared() && (is_rival || (is_misfit && kind.is_name())),
    };
    (is_doubt && values.samples().next().is_some()).then_some(why)
}

/// Whether every value of a column is also part of another column, as a birth year is of the birth date.
fn repeats(column: &Column<'_>, other: &Column<'_>) -> bool {
    let is_alike =
        column.meaning.kind == other.meaning.kind || (column.meaning.is_name() && other.meaning.is_name());
    is_alike && column.values.is_within(other.values)
}

/// The doubt about a column whose header is not understood.
fn of_values(column: &Column<'_>, used: &[&Column<'_>], all: &[Column<'_>]) -> Option<Text> {
    let values = column.values;
    if column.meaning.kind.is_some() || !column.is_open() {
        return None;
    }
    if column.meaning.is_vetoed || column.stated == Class::Organization {
        return None;
    }
    if values.ids > 0 || has_ids_without_zeros(column) {
        return Some(m::DOUBT_IDS);
    }
    let has_residence = used.iter().any(|it| it.meaning.place.is_some_and(Place::is_residence));
    let is_personal = may_be_birth_date(column, all)
        || (all.iter().any(|it| is_without(it, all, Field::Name)) && values.mostly(shapes::is_proper_name))
        || values.mostly(|text| text.len() > 1 && shapes::is_gender(text))
        || (lacks(used, Field::Ethnicity) && values.mostly(shapes::is_ethnicity))
        || (lacks(used, Field::Nationality)
            && values.mostly(|text| words::usual_value("country", text) == Some("VN")))
        || (!has_residence && values.mostly(|text| text.contains(',') && shapes::has_province(text)));
    (is_personal && column.stated < Class::Head).then_some(m::DOUBT_PERSONAL)
}

/// Whether a column seems to have personal ids that lost their leading zeros. Some amounts have that shape by chance, but not most of
/// a column, and running numbers all begin alike.
fn has_ids_without_zeros(column: &Column<'_>) -> bool {
    let ids: Vec<&str> = column.values.samples().filter(|text| shapes::is_id_without_zeros(text)).collect();
    let is_running = ids.len() > 1 && ids.iter().all(|id| id[..7] == ids[0][..7]);
    ids.len() * 5 > column.values.samples().count() * 4 && !is_running
}

/// Whether a column may have the birth date of somebody who lacks one: it has the years of that person's ids, or dates long ago.
fn may_be_birth_date(column: &Column<'_>, all: &[Column<'_>]) -> bool {
    let is_old = |text: &str| {
        shapes::is_date(text) && shapes::year(text).is_some_and(|year| year + OLD_YEARS < time::today().year)
    };
    let is_old = column.values.mostly(is_old);
    all.iter().any(|other| match other.meaning.kind {
        // These may be the names of people with rare family names.
        None => {
            is_old
                && other.stated == Class::Unknown
                && other.values.mostly(|it| shapes::is_proper_name(it) && it.split(' ').count() > 2)
        }
        // The person was set aside for want of a birth date.
        Some(_) if other.why() == Some(m::LAYOUT_COLUMN_UNIDENTIFIED) => {
            is_old && other.index + 1 == column.index && other.stated < Class::Head
        }
        Some(_) if is_without(other, all, Field::BirthDate) => {
            let is_same = |(own, id): &(&str, &str)| {
                other.meaning.kind.is_some_and(Kind::is_id) && shapes::is_same_year(own, id) == Some(true)
            };
            is_old
                || column.values.pairs(other.values).filter(is_same).count() * 2
                    >= column.values.samples().count().max(1)
        }
        Some(_) => false,
    })
}
