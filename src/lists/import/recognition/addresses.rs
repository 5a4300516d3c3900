//! Assigns the columns of addresses. An address is in one column, or has a column for each of its parts.

use super::field::{Field, Line, Place};
use super::meaning::words;
use super::vocabulary::{Kind, Part};
use super::{Column, open, shapes};
use crate::import::open::Purpose;
use crate::m;

/// The field of an address whose header does not say which one it is.
pub const USUAL: Place = Place::Permanent;

/// The fields for the parts of an address below its commune.
const LOCAL_FIELDS: [Line; 3] = [Line::Detail, Line::Street, Line::Hamlet];

/// The columns of one address, each with its part.
struct Address {
    place: Option<Place>,
    parts: Vec<(Part, usize)>,
}

impl Address {
    /// The parts below the commune. Several may be of one kind, as "Số nhà" and "Đường" are.
    fn local(&self) -> impl Iterator<Item = &(Part, usize)> {
        self.parts.iter().filter(|(part, _)| *part < Part::Commune)
    }
}

/// Assigns all addresses. One whose header specifies the field takes precedence over a bare "Địa chỉ".
pub fn assign(columns: &mut [Column<'_>], purpose: Purpose) {
    let has_current = columns.iter().any(|it| it.is_open() && it.meaning.place == Some(Place::Current));
    // A registered stay has a period, which a list lacks. A check needs none.
    let is_stay = |it: &&mut Column<'_>| it.is_open() && it.meaning.place == Some(Place::Temporary);
    for column in columns.iter_mut().filter(is_stay).filter(|_| purpose != Purpose::Check) {
        column.meaning.place = Some(Place::Current);
        if has_current {
            column.leave(m::ACCOUNT_NEVER_COMPARED);
        }
    }
    let mut addresses: Vec<Address> = Vec::new();
    for at in open(columns, |kind| kind == Kind::Address) {
        if is_code(&columns[at]) {
            continue;
        }
        let (place, part) = (columns[at].meaning.place, columns[at].meaning.part.unwrap_or(Part::Detail));
        let is_complete = |(part, at): &(Part, usize)| *part == Part::Detail && has_province(&columns[*at]);
        let continues = |last: &&mut Address| {
            let is_near = last.parts.last().is_some_and(|(_, before)| at - before <= 2);
            let is_same = if place.is_some() { place == last.place } else { is_near };
            let local = last.local().count();
            let may_repeat =
                part < Part::Commune && local == last.parts.len() && columns[at].meaning.part.is_some();
            let has_room = (part >= Part::Commune || local < LOCAL_FIELDS.len())
                && last.parts.iter().all(|known| (may_repeat || known.0 != part) && !is_complete(known));
            is_same && has_room && !is_complete(&(part, at))
        };
        match addresses.last_mut().filter(continues) {
            Some(last) => last.parts.push((part, at)),
            None => addresses.push(Address { place, parts: vec![(part, at)] }),
        }
    }
    for at in open(columns, |kind| kind == Kind::Address) {
        let field = Field::Address(columns[at].meaning.place.unwrap_or(USUAL), Line::UnitCode);
        match columns[at].meaning.part {
            _ if !is_code(&columns[at]) => {}
            Some(Part::Commune) if !columns.iter().any(|other| other.has(field)) => columns[at].take(field),
            _ => columns[at].leave(m::LAYOUT_COLUMN_UNIT_CODE),
        }
    }
    addresses.sort_by_key(|it| (it.place.is_none(), columns[it.parts[0].1].meaning.is_doubtful()));
    let mut taken = Vec::new();
    for address in addresses {
        let place = address.place.unwrap_or(USUAL);
        if !taken.contains(&place) && take(columns, &address, place) {
            taken.push(place);
        }
    }
}

/// Assigns the columns of an address, if they tell its unit.
fn take(columns: &mut [Column<'_>], address: &Address, place: Place) -> bool {
    let code = Field::Address(place, Line::UnitCode);
    let has = |wanted: Part| address.parts.iter().any(|(part, _)| *part == wanted);
    let is_located = |(part, at): &(Part, usize)| {
        matches!(part, Part::Detail | Part::Province) && has_province(&columns[*at])
    };
    let is_named = address.parts.iter().any(is_located);
    let coded = columns.iter().position(|column| column.has(code));
    let why = match coded {
        // A bare "Tỉnh" may be the province of anything.
        _ if address.place.is_none() && !has(Part::Detail) && !has(Part::Commune) => {
            Some(m::LAYOUT_COLUMN_INCOMPLETE)
        }
        // A name does not depend on the edition of the codes.
        Some(coded) if is_named && has(Part::Commune) => {
            columns[coded].leave(m::LAYOUT_COLUMN_DUPLICATE);
            None
        }
        Some(_) => None,
        None => (!is_named).then_some(m::INFERRED_NO_PROVINCE),
    };
    let has_repeats =
        address.local().count() > usize::from(has(Part::Detail)) + usize::from(has(Part::Hamlet));
    for (part, at) in &address.parts {
        let part = match address.local().position(|(_, own)| own == at) {
            Some(position) if has_repeats => LOCAL_FIELDS[position],
            _ => [Line::Detail, Line::Hamlet, Line::Commune, Line::District, Line::Province][*part as usize],
        };
        match why {
            Some(why) => columns[*at].leave(why),
            None => columns[*at].take(Field::Address(place, part)),
        }
    }
    why.is_none()
}

fn has_province(column: &Column<'_>) -> bool {
    column.values.mostly(shapes::has_province)
}

/// Whether a column has the codes of units instead of their names. A ward may have a short number as its name.
fn is_code(column: &Column<'_>) -> bool {
    let is_declared =
        words(column.title.own()).first().is_some_and(|word| word == "mã" || word.starts_with("ma"));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let is_code = |text: &str| match column.meaning.part {
        Some(Part::Commune | Part::District) => is_digits(text) && (is_declared || text.len() > 2),
        Some(Part::Province) => is_digits(text),
        _ => false,
    };
    column.values.mostly(is_code)
}
