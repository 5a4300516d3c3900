//! Decides who the person of a row is, the *subject*, and sets aside the columns that describe somebody else.
//!
//! A header may say whose data its column holds. If it does not, the column belongs to the person whose name precedes it. A
//! personal id encodes a year of birth, so the values can confirm or refute that an id and a birth date belong together.

use dancu_domain::text;

use super::meaning::Owner;
use super::vocabulary::{Class, FATHER, Kind, MOTHER, SPOUSE};
use super::{Column, shapes};
use crate::m;

/// The parties that a record has as relations, with their fields.
const RELATIONS: [(&str, &str); 3] =
    [(FATHER, "relations[0].name"), (MOTHER, "relations[1].name"), (SPOUSE, "relations[2].name")];

/// Whether a column holds the names of people. "Tên" may also be the name of a thing.
fn names_people(column: &Column<'_>) -> bool {
    match column.meaning.owner.class {
        _ if !column.meaning.is_name() => false,
        Class::Organization => false,
        Class::Unknown if column.meaning.is(Kind::Given) => column.values.mostly(shapes::is_full_name),
        _ => true,
    }
}

/// Whether a column has a year of birth in it.
fn dates_birth(column: &Column<'_>) -> bool {
    column.meaning.kind.is_some_and(|kind| kind.is_id() || kind == Kind::Birth)
}

/// The owner whom the list is about.
fn subject(columns: &[Column<'_>]) -> Owner {
    let named = || (0..columns.len()).filter(|at| names_people(&columns[*at]));
    let rank = |at: &usize| {
        let owner = &columns[*at].meaning.owner;
        let mut following =
            columns[at + 1..].iter().take_while(|it| !names_people(it) || it.meaning.owner == *owner);
        let has_details = following.any(|it| {
            dates_birth(it) && (it.meaning.owner == *owner || it.meaning.owner.class == Class::Unstated)
        });
        let tier = match owner.class {
            Class::Unstated => 0,
            Class::Dependent | Class::Ward => 1,
            _ if has_details || named().next() == Some(*at) => 2,
            _ => 3,
        };
        (columns[*at].values.filled == 0, tier, owner.class)
    };
    let Some(at) = named().min_by_key(rank) else {
        // A list without names is about the owner of its first number, unless that is somebody's companion.
        let mut owners = columns.iter().filter(|it| dates_birth(it)).map(|it| &it.meaning.owner);
        let is_only =
            |owner: &&Owner| owners.clone().all(|other| other == *owner) && owner.class <= Class::Head;
        let only = owners.clone().next().filter(is_only).cloned();
        return only.or_else(|| owners.find(|it| it.class == Class::Ward).cloned()).unwrap_or_default();
    };
    let owner = &columns[at].meaning.owner;
    // A companion is not the subject if the list starts with somebody else, even under an unknown header.
    let is_somebody = |it: &Column<'_>| {
        it.meaning.owner != *owner && (dates_birth(it) || it.values.mostly(shapes::is_full_name))
    };
    if owner.class >= Class::Head && columns[..at].iter().any(is_somebody) {
        Owner::default()
    } else {
        owner.clone()
    }
}

/// Whether the years of birth in two columns are mostly the same; `None` if no row has both.
fn years_agree(one: &Column<'_>, other: &Column<'_>) -> Option<bool> {
    let year =
        |text: &str| shapes::personal_id(text).map(|id| id.birth_year()).or_else(|| shapes::year(text));
    one.values.agree(other.values, |one, other| Some(year(one)? == year(other)?))
}

/// The walk over the columns from left to right.
struct Walk<'c, 'v> {
    columns: &'c [Column<'v>],
    subject: Owner,
    /// The position of the subject's name.
    name: Option<usize>,
    /// The other person whose name was the last one so far.
    other: Option<Owner>,
    /// The subject's columns so far that have a year of birth.
    dated: Vec<usize>,
    /// Those of other people.
    foreign: Vec<usize>,
}

/// Sets aside every column that is not the subject's, or maps it to a relation.
pub fn attribute(columns: &mut [Column<'_>]) {
    let subject = subject(columns);
    let first = columns.iter().position(names_people);
    let name =
        columns.iter().position(|it| names_people(it) && it.meaning.owner == subject && it.values.filled > 0);
    let other = first.filter(|first| {
        name.is_some_and(|name| columns[*first].meaning.owner != columns[name].meaning.owner)
    });
    let other = other.map(|first| columns[first].meaning.owner.clone()).filter(|it| it.class != Class::Head);
    let mut walk = Walk { columns, subject, name, other, dated: Vec::new(), foreign: Vec::new() };
    let own: Vec<bool> = (0..columns.len()).map(|at| walk.is_subjects(at)).collect();
    let subject = walk.subject;
    for at in (0..columns.len()).filter(|at| !own[*at]) {
        let owner = &columns[at].meaning.owner;
        let is_part =
            |it: &Column<'_>| it.meaning.is_name() && it.meaning.owner == *owner && it.values.filled > 0;
        let is_whole = is_part(&columns[at]) && columns.iter().filter(|it| is_part(it)).count() == 1;
        let relation =
            RELATIONS.iter().find(|(party, _)| *party == owner.name && owner.class == Class::Companion);
        let why = match owner.class {
            Class::Unknown => m::LAYOUT_COLUMN_UNKNOWN_WORDS,
            Class::Organization => m::LAYOUT_COLUMN_ORGANIZATION,
            Class::Unstated => m::LAYOUT_COLUMN_AFTER_OTHER_PERSON,
            _ => m::LAYOUT_COLUMN_OTHER_PERSON,
        };
        match relation.filter(|_| is_whole && subject.class <= Class::Head) {
            Some((_, field)) => columns[at].take(field),
            None => columns[at].leave(why),
        }
    }
    for column in columns.iter_mut().filter(|it| it.meaning.owner == subject) {
        column.meaning.owner = Owner::default();
    }
}

impl Walk<'_, '_> {
    fn is_subjects(&mut self, at: usize) -> bool {
        let column = &self.columns[at];
        let Some(kind) = column.meaning.kind.filter(|_| column.is_open()) else { return true };
        if names_people(column) {
            return self.passes_name(at);
        }
        let agrees = self.agrees(at);
        let owner = &column.meaning.owner;
        let is_named = self.columns.iter().any(|it| names_people(it) && it.meaning.owner == *owner);
        let is_own = match owner.class {
            Class::Unstated => self.is_free(at, kind, agrees),
            _ if *owner == self.subject => true,
            _ if is_named || kind.is_name() => false,
            // An id under an unknown header needs the values on its side.
            _ if column.is_guessed => agrees == Some(true),
            Class::Ward | Class::Role => {
                matches!(self.subject.class, Class::Unstated | Class::Unknown) && agrees != Some(false)
            }
            Class::Unknown => {
                let is_distinct = kind.is_id()
                    || column.meaning.place.is_some()
                    || matches!(
                        kind,
                        Kind::Birth | Kind::Gender | Kind::SocialInsurance | Kind::HealthInsurance
                    );
                is_distinct && agrees != Some(false) && self.is_free(at, kind, agrees)
            }
            _ => false,
        };
        if is_own && dates_birth(column) {
            self.dated.push(at);
            self.other = None;
        } else if dates_birth(column) {
            self.foreign.push(at);
        }
        is_own
    }

    /// Whether a column of names is the subject's. Another person's name starts that person's columns.
    fn passes_name(&mut self, at: usize) -> bool {
        let column = &self.columns[at];
        let owner = &column.meaning.owner;
        let is_adjacent = |name: usize| self.columns[name.min(at)..at].iter().all(|it| it.meaning.is_name());
        let is_same = |name: usize| {
            let ends_with = |whole: &str, part: &str| {
                let [whole, part] = [whole, part].map(|name| text::plain(name).collect::<String>());
                Some(whole.ends_with(&part) || part.contains(&whole))
            };
            self.columns[name].values.agree(column.values, ends_with) == Some(true)
        };
        let is_second = self.name.is_some_and(|name| {
            !is_adjacent(name) && !is_same(name) && column.meaning.kind <= self.columns[name].meaning.kind
        });
        let is_own = *owner == self.subject && !is_second;
        // After the subject's name, the name of the head only tells the household.
        let is_label =
            self.name.is_some_and(|name| is_same(name) || (name < at && owner.class == Class::Head));
        if is_own {
            self.other = None;
        } else if !is_label {
            self.other = Some(owner.clone());
        }
        is_own
    }

    /// Whether a column whose header mentions nobody is free of the other person whose name precedes it.
    fn is_free(&self, at: usize, kind: Kind, agrees: Option<bool>) -> bool {
        let Some(other) = &self.other else { return true };
        match kind {
            Kind::Male | Kind::Female | Kind::Gender => [FATHER, MOTHER].contains(&other.name.as_str()),
            Kind::Token | Kind::HouseholdRole | Kind::Household | Kind::FileNumber => true,
            // A family has these in common, but the subject's own columns follow his or her name.
            Kind::Address | Kind::Ethnicity | Kind::Nationality => other.class >= Class::Head,
            // The years must be the subject's and nobody else's, and the subject must still lack such a column.
            _ => {
                let is_shared =
                    |other: &usize| years_agree(&self.columns[at], &self.columns[*other]) == Some(true);
                let is_second =
                    |own: &usize| self.columns[*own].meaning.is(Kind::Birth) == (kind == Kind::Birth);
                agrees == Some(true)
                    && self.name.is_none_or(|name| name < at)
                    && !self.foreign.iter().any(is_shared)
                    && !self.dated.iter().any(is_second)
            }
        }
    }

    /// Whether the years of birth in a column are the subject's.
    fn agrees(&self, at: usize) -> Option<bool> {
        let column = Some(&self.columns[at]).filter(|it| dates_birth(it))?;
        // The columns between the subject's name and the next name are the subject's too, even if they come later.
        let after = self.name.map_or(0, |name| name + 1)..self.columns.len();
        let block = after.take_while(|at| !names_people(&self.columns[*at]) || self.is_own(*at));
        let later =
            block.filter(|other| *other > at && dates_birth(&self.columns[*other]) && self.is_own(*other));
        self.dated.iter().copied().chain(later).find_map(|other| years_agree(column, &self.columns[other]))
    }

    fn is_own(&self, at: usize) -> bool {
        let owner = &self.columns[at].meaning.owner;
        *owner == self.subject || owner.class == Class::Unstated
    }
}
