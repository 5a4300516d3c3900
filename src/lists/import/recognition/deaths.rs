//! Makes sure that no death in a list goes unnoticed.
//!
//! A death is read from one kind of column only: a date under a header that means exactly that, and whose person is certain. Anything
//! else that speaks of death is a doubt, unless each row of which it speaks has such a date. The words here therefore never decide
//! a meaning, and a word too many costs only a question.

use std::sync::LazyLock;

use dancu_domain::text;
use dancu_ui::language::Text;

use super::field::Field;
use super::meaning::{Meaning, words};
use super::vocabulary::{Class, Kind};
use super::{Column, shapes};
use crate::import::open::Purpose;
use crate::import::reading::header::Title;
use crate::m;

/// The field of a date of death.
pub const DATE_OF_DEATH: &str = "physical_status.since";

/// Mất also means "lost", so it needs a second word or a date, unless it is the whole text.
const PHRASES: &str = "chết, tử vong, từ trần, qua đời, hy sinh, hi sinh, khai tử, báo tử, chứng tử, hỏa táng, hoả táng, an táng, \
    ngày mai táng, đã mất, người mất, ngày mất, năm mất, mất ngày, mất tháng, mất năm, mất tích, death, dead, died, \
    deceased";

/// Whether a text speaks of death.
pub fn is_in(text: &str) -> bool {
    static SPACED: LazyLock<Vec<String>> = LazyLock::new(|| {
        let plain =
            |phrase: &str| phrase.split(' ').map(|it| text::plain(it).collect()).collect::<Vec<String>>();
        PHRASES.split(", ").flat_map(|it| [format!(" {it} "), format!(" {} ", plain(it).join(" "))]).collect()
    });
    text.contains(char::is_alphabetic) && {
        let spaced = format!(" {} ", words(text).join(" "));
        // The month may be written as T12.
        let is_date = |rest: &str| rest.trim_start_matches("t ").starts_with(char::is_numeric);
        spaced == " mất "
            || spaced.split(" mất ").skip(1).any(is_date)
            || SPACED.iter().any(|phrase| spaced.contains(phrase))
    }
}

/// The vocabulary also knows a header that has no spaces, or a legacy encoding.
fn is_in_header(title: &Title) -> bool {
    title.parts.iter().any(|part| is_in(part)) || Meaning::new(&title.parts).mentioned.contains(&Kind::Death)
}

/// The doubt about a column that speaks of a death which is not read.
pub(super) fn doubt(column: &Column<'_>, all: &[Column<'_>], purpose: Purpose) -> Option<Text> {
    let (values, why) = (column.values, column.why());
    let dates = || all.iter().filter(|it| it.has(Field::Death));
    let is_set_aside =
        [m::LAYOUT_COLUMN_UNIDENTIFIED, m::LAYOUT_COLUMN_OTHER_PERSON].map(Some).contains(&why);
    if is_set_aside && column.stated >= Class::Head && values.deaths.is_empty() {
        return None;
    }
    if !values.deaths.is_empty()
        && !dates().any(|date| date.person == column.person && values.deaths.are_among(&date.values.rows))
    {
        return Some(m::DOUBT_DEATHS);
    }
    // The mapping that is drafted for an import also serves later files, in which an empty column may be filled.
    let is_harmless = values.rows.is_empty() && purpose == Purpose::Check;
    if is_harmless || column.has(Field::Death) || !is_in_header(&column.title) {
        return None;
    }
    // A place or a cause only describes the death that is read, but a further date or party may be another death.
    let is_detail = !values.mostly(|text| shapes::year(text).is_some());
    let explains = |date: &Column<'_>| {
        values.rows.are_among(&date.values.rows) && (is_detail || date.person == column.person)
    };
    // Beside "Họ tên người chết", a party such as "Người đi khai tử" is not the one who died.
    let is_dead = |it: &Column<'_>| {
        it.has(Field::Name) && is_in_header(&it.title) && dates().any(|date| date.person == it.person)
    };
    let is_bystander = column.stated == Class::Stranger && is_set_aside && all.iter().any(is_dead);
    if (column.stated <= Class::Unknown || is_bystander)
        && why != Some(m::DOUBT_WHOSE)
        && dates().any(explains)
    {
        return None;
    }
    Some(match why {
        Some(why) if why == m::DOUBT_WHOSE => why,
        Some(why) if why == m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT => m::DOUBT_DEATHS,
        _ => m::DOUBT_DEATH_HEADER,
    })
}
