//! Divides the columns of a table among the people of a row.
//!
//! Each column of names starts a person. Any other column belongs to the person whom its header mentions, or else to the person whose
//! name precedes it. A personal id encodes a year of birth, so the values can confirm or refute that an id and a birth date belong
//! together. A number that fits nobody becomes a person of its own, so that it is still looked up, and the user is asked about it.

use dancu_domain::text;

use super::field::Field;
use super::meaning::{Meaning, Owner};
use super::vocabulary::{Class, DECEASED, Kind, RELATIONS};
use super::{Column, open, shapes};
use crate::import::open::Purpose;
use crate::m;

/// One of the people in each row.
#[derive(Clone, Default)]
pub struct Person {
    owner: Owner,
    /// The index of the person's first column of names or, without any, of the first column.
    start: usize,
    /// Whether the names only repeat those of an earlier person.
    is_copy: bool,
    /// Whether the columns were taken from the person to whom they seemed to belong.
    is_detached: bool,
}

impl Person {
    /// Whether a header that mentions this owner means the person.
    pub fn is(&self, owner: &Owner) -> bool {
        self.owner == *owner
    }

    fn is_relative(&self) -> bool {
        self.owner.class >= Class::Head
    }
}

/// Adds a person without a name, and returns its index.
fn add(people: &mut Vec<Person>, owner: Owner, start: usize) -> usize {
    people.push(Person { is_detached: owner == Owner::default() && start > 0, owner, start, is_copy: false });
    people.len() - 1
}

/// The filled columns of a person.
fn of<'c, 'v>(columns: &'c [Column<'v>], person: usize) -> impl Iterator<Item = &'c Column<'v>> {
    columns.iter().filter(move |column| column.person == person && column.values.filled > 0)
}

/// What a column holds, without the differences between two ways to state the same thing.
fn sort(column: &Column<'_>) -> Option<Kind> {
    Some(match column.meaning.kind? {
        kind if kind.is_id() => Kind::Id,
        Kind::Male | Kind::Female if column.values.mostly(|text| shapes::year(text).is_some()) => Kind::Birth,
        Kind::Male | Kind::Female => Kind::Gender,
        kind => kind,
    })
}

/// Whether a column helps to find a person: it has numbers or birth dates.
fn is_key(column: &Column<'_>) -> bool {
    column.values.filled > 0 && sort(column).is_some_and(|kind| kind.is_number() || kind == Kind::Birth)
}

/// Whether the years of birth in a column are those of a person's other columns; `None` if nothing shows it.
fn years_agree(columns: &[Column<'_>], column: &Column<'_>, person: usize) -> Option<bool> {
    let is_dated = |it: &Column<'_>| matches!(sort(it), Some(Kind::Id | Kind::Birth));
    let mut others =
        of(columns, person).filter(|it| is_dated(column) && is_dated(it) && sort(it) != sort(column));
    others.find_map(|other| column.values.agree(other.values, shapes::is_same_year))
}

/// Gives each column a person, and returns the people.
pub fn group(columns: &mut [Column<'_>]) -> Vec<Person> {
    let mut people = by_names(columns);
    let (main, unlinked) = by_headers(columns, &mut people);
    by_evidence(columns, &mut people, main, &unlinked);
    doubt_interleaved(columns, &people, &unlinked);
    separate_ids(columns, &mut people);
    people
}

/// Finds the people who have a name.
fn by_names(columns: &mut [Column<'_>]) -> Vec<Person> {
    let mut people: Vec<Person> = Vec::new();
    for at in open(columns, Kind::is_name) {
        let Column { meaning, values, .. } = &columns[at];
        let continues = |person: &Person| {
            let is_adjacent = columns[person.start..at].iter().all(|it| it.meaning.is_name());
            let is_part = meaning.kind > columns[person.start].meaning.kind;
            if person.owner == meaning.owner {
                is_adjacent || is_part
            } else {
                is_adjacent && meaning.owner.class == Class::Unstated && meaning.kind > Some(Kind::Family)
            }
        };
        let is_original = |person: &Person| {
            let is_same = |(own, other): (&str, &str)| {
                let [own, other] = [own, other].map(|name| text::plain(name).collect::<String>());
                other.ends_with(&own) || own.starts_with(&other)
            };
            let mut pairs = values.pairs(columns[person.start].values).peekable();
            !person.is_relative()
                && person.owner.class <= meaning.owner.class
                && pairs.peek().is_some()
                && pairs.all(is_same)
        };
        if let Some(person) = people.iter().rposition(continues) {
            columns[at].person = person;
        } else if meaning.is(Kind::Given) && meaning.is_doubtful() && !values.mostly(shapes::is_name) {
            // "Tên" may also be the name of a thing.
            columns[at].meaning.kind = None;
        } else {
            let is_copy = people.iter().any(is_original);
            people.push(Person { owner: meaning.owner.clone(), start: at, is_copy, is_detached: false });
            columns[at].person = people.len() - 1;
        }
    }
    people
}

/// Places the other columns by their headers and positions. Returns the person to whom the row as a whole refers, and the columns
/// whose headers mention nobody.
fn by_headers(columns: &mut [Column<'_>], people: &mut Vec<Person>) -> (usize, Vec<usize>) {
    let named = people.clone();
    let before = |person: &Person| columns[person.start.checked_sub(1)?].meaning.kind;
    let has_ids_first = named.len() > 1
        && named.iter().all(|it| before(it).is_some_and(Kind::is_id) && before(it) == before(&named[0]));
    let is_led = |first: &Person| {
        !has_ids_first && columns[..first.start].iter().any(|it| is_key(it) && it.stated <= Class::Unknown)
    };
    let leading = match named.iter().position(|person| !person.is_relative()) {
        Some(person) => person,
        None if named.first().is_none_or(is_led) => add(people, Owner::default(), 0),
        None => 0,
    };
    let main = named.iter().position(|person| person.owner.class == Class::Unstated).unwrap_or(leading);
    let mut unlinked = Vec::new();
    for at in 0..columns.len() {
        let (column, owner) = (&columns[at], columns[at].meaning.owner.clone());
        let is_mentioned = |person: &Person| owner.class != Class::Unstated && person.owner == owner;
        let linked = people
            .iter()
            .rposition(|it| is_mentioned(it) && it.start < at)
            .or_else(|| people.iter().position(is_mentioned));
        let preceding =
            |most: Class| named.iter().rposition(|it| it.start < at && !it.is_copy && it.owner.class <= most);
        let next = named.iter().position(|person| has_ids_first && person.start == at + 1);
        let previous = at.checked_sub(1).map_or(leading, |left| columns[left].person);
        let Some(kind) = column.meaning.kind.filter(|_| column.is_open()) else {
            columns[at].person = previous;
            continue;
        };
        let is_distinct = kind.is_id()
            || column.meaning.place.is_some()
            || matches!(kind, Kind::Birth | Kind::Gender | Kind::SocialInsurance | Kind::HealthInsurance);
        columns[at].person = match (kind, linked.or(next), owner.class) {
            _ if kind.is_name() => continue,
            (Kind::Token | Kind::HouseholdRole | Kind::Household | Kind::FileNumber, ..) => main,
            (_, Some(person), _) => person,
            (Kind::Death, _, Class::Unstated | Class::Role) => dead(&named, main, at).unwrap_or_else(|| {
                columns[at].leave(m::DOUBT_WHOSE);
                main
            }),
            (_, _, Class::Unknown) if !is_distinct => {
                columns[at].meaning.kind = None;
                previous
            }
            (Kind::IssuedOn | Kind::IssuedBy | Kind::ExpiresOn, _, Class::Unstated)
                if at > 0 && !columns[at - 1].meaning.is_name() =>
            {
                previous
            }
            (_, _, Class::Unstated | Class::Unknown) => {
                unlinked.push(at);
                preceding(Class::Relative).unwrap_or(leading)
            }
            (_, _, Class::Role) => preceding(Class::Unknown).unwrap_or(main),
            _ => add(people, owner, at),
        };
    }
    (main, unlinked)
}

/// Whose date of death the column at `at` is, if its header does not say; `None` if that is not certain. Forms put it after the
/// claimant or the informant, so the preceding name says little.
fn dead(named: &[Person], main: usize, at: usize) -> Option<usize> {
    let others = || named.iter().enumerate().filter(|(index, it)| *index != main && !it.is_copy);
    let is_mains =
        || others().all(|(_, it)| it.start > at && named.get(main).is_none_or(|own| own.start < at));
    named.iter().position(|person| person.owner.name == DECEASED).or_else(|| is_mains().then_some(main))
}

/// Reconsiders the columns that only their position gave to somebody other than the main person, who lacks such a column.
fn by_evidence(columns: &mut [Column<'_>], people: &mut Vec<Person>, main: usize, unlinked: &[usize]) {
    let content = |column: &Column<'_>| (sort(column), column.meaning.place);
    let present: Vec<_> = of(columns, main).map(content).collect();
    let has_keys = of(columns, main).any(is_key);
    for &at in unlinked {
        let (column, holder) = (&columns[at], columns[at].person);
        // Two people do not have the same number in every row. A single row proves that only of someone who is merely named.
        let rows_needed = if of(columns, holder).count() > 2 { 2 } else { 1 };
        let is_copy_of = |own: &Column<'_>| {
            let mut pairs = column.values.pairs(own.values);
            own.meaning.kind.is_some_and(Kind::is_id)
                && column.values.pairs(own.values).count() >= rows_needed
                && pairs.all(|(one, other)| one == other)
        };
        if holder != main && column.meaning.kind.is_some_and(Kind::is_id) && of(columns, main).any(is_copy_of)
        {
            columns[at].person = main;
            continue;
        }

        let Person { owner, start, .. } = &people[holder];
        if holder == main || owner.class == Class::Unstated || present.contains(&content(column)) {
            continue;
        }
        let follows = people[main].start < *start;
        let is_label = follows && owner.class == Class::Head;
        let mut is_mains = match sort(column) {
            Some(Kind::Address | Kind::Ethnicity | Kind::Nationality) if people[holder].is_relative() => {
                let is_shared = is_shared(columns, people, at, is_label);
                if !is_shared && follows && column.values.filled > 0 {
                    columns[at].doubt = Some(m::DOUBT_WHOSE);
                    continue;
                }
                is_shared
            }
            // The gender of a parent needs no column.
            Some(Kind::Gender) => is_label || ["father", "mother"].contains(&owner.name.as_str()),
            _ => is_label,
        };
        if is_key(column) && follows {
            // The holder has keys of its own if a header says so, or if the main person has such a column already.
            let is_own = |it: &Column<'_>| !unlinked.contains(&it.index) || present.contains(&content(it));
            let has_own = of(columns, holder).any(|it| is_key(it) && is_own(it));
            let agrees = years_agree(columns, column, main);
            let is_decided = agrees.is_some() || has_own;
            if !is_decided && !is_label {
                // Without any key of the main person, all of the holder's columns may be the main person's.
                let (start, detached) = (*start, add(people, Owner::default(), at));
                for &other in unlinked {
                    if other == at || (!has_keys && columns[other].person == holder) {
                        columns[other].person = detached;
                    }
                }
                columns[if has_keys { at } else { start }].doubt = Some(m::DOUBT_WHOSE);
                continue;
            }
            is_mains =
                !is_decided || (agrees == Some(true) && years_agree(columns, column, holder) != Some(true));
        }
        if is_mains {
            columns[at].person = main;
        }
    }
}

/// Whether an address, an ethnicity or a nationality after a relative's name is certainly the main person's.
fn is_shared(columns: &[Column<'_>], people: &[Person], at: usize, is_label: bool) -> bool {
    let (column, holder) = (&columns[at], &people[columns[at].person]);
    if column.meaning.is(Kind::Address) {
        // A family lives together, unlike a declarant or a proxy.
        return holder.owner.class == Class::Head || holder.owner.name == "parent" || is_kin(&holder.owner);
    }
    // If the preceding relative is only named, this one has no columns either. Wards export the ethnicity without a header.
    let is_second_name = people.iter().any(|it| it.is_relative() && it.start + 1 == holder.start);
    let has_keys = of(columns, column.person).any(|it| it.index < at && is_key(it));
    column.title.parts.is_empty() || (!has_keys && (is_label || is_second_name))
}

fn is_kin(owner: &Owner) -> bool {
    RELATIONS.iter().any(|(party, _)| *party == owner.name)
}

/// Whether two headers cannot mean one person, as with a husband and a wife. A beneficiary may well be the account holder.
pub fn exclude_each_other(one: &str, other: &str) -> bool {
    let owners = [one, other].map(|header| Meaning::of_cell(header).owner);
    let is_family = |it: &Owner| {
        is_kin(it) || matches!(it.class, Class::Unstated | Class::Dependent) || it.name == "child"
    };
    owners[0] != owners[1] && owners.iter().any(is_kin) && owners.iter().all(is_family)
}

/// A position says nothing if an earlier person's column stands between a name and the column: "Tên A | Tên B | CCCD A | Giới tính".
fn doubt_interleaved(columns: &mut [Column<'_>], people: &[Person], unlinked: &[usize]) {
    let is_compared =
        |column: &Column<'_>| column.values.filled > 0 && column.meaning.kind.is_some_and(Kind::is_compared);
    for &at in unlinked {
        let Person { owner, start, .. } = &people[columns[at].person];
        let is_earlier = |it: &Column<'_>| {
            is_compared(it) && it.stated != Class::Unstated && people[it.person].start < *start
        };
        if owner.class != Class::Unstated
            && is_compared(&columns[at])
            && columns[at.min(*start)..at].iter().any(is_earlier)
        {
            columns[at].doubt = Some(m::DOUBT_WHOSE);
        }
    }
}

/// Makes a person of each column of personal ids that contradicts its person's other columns.
fn separate_ids(columns: &mut [Column<'_>], people: &mut Vec<Person>) {
    let mut ids = open(columns, Kind::is_id);
    ids.retain(|at| columns[*at].values.mostly(|text| shapes::personal_id(text).is_some()));
    ids.sort_by_key(|at| (columns[*at].is_guessed, columns[*at].stated));
    for (place, &at) in ids.iter().enumerate() {
        let column = &columns[at];
        let is_vague = column.is_guessed
            || (column.stated != Class::Unstated && !people[column.person].is(&column.meaning.owner));
        let is_same = |one: &str, other: &str| Some(shapes::personal_id(one)? == shapes::personal_id(other)?);
        let differs = |other: &Column<'_>| match is_vague {
            true => column.values.pairs(other.values).any(|(one, other)| is_same(one, other) == Some(false)),
            false => column.values.agree(other.values, is_same) == Some(false),
        };
        let is_second =
            ids[..place].iter().map(|at| &columns[*at]).any(|it| it.person == column.person && differs(it));
        if is_second || (is_vague && years_agree(columns, column, column.person) == Some(false)) {
            columns[at].doubt = (!is_second || column.stated != Class::Role).then_some(m::DOUBT_WHOSE);
            columns[at].person = add(people, Owner::default(), at.max(1));
        }
    }
}

/// Numbers the people, once their columns have fields. The order does not decide who is checked. An import takes the first person, so
/// a child comes before its mother.
pub fn order(columns: &mut [Column<'_>], people: &mut Vec<Person>) {
    let mut order: Vec<usize> = (0..people.len()).collect();
    order.sort_by_key(|at| {
        let has_key = of(columns, *at).any(|it| {
            !it.entries().is_empty() && !it.title.is_result() && (is_key(it) || it.has(Field::Token))
        });
        let Person { owner: Owner { class, .. }, is_detached, .. } = people[*at];
        (
            !has_key,
            people[*at].is_relative() || is_detached,
            class != Class::Unstated,
            class != Class::Dependent,
        )
    });
    for column in columns {
        // The tokens that an earlier check added are the first person's.
        column.person =
            order.iter().position(|at| *at == column.person && !column.title.is_result()).unwrap_or(0);
    }
    *people = order.into_iter().map(|at| people[at].clone()).collect();
}

/// Whether a person's columns can identify a record in any row. A name needs a full birth date, or a birth year and an address.
fn is_identifiable(columns: &[Column<'_>], person: usize) -> bool {
    let has = |test: &dyn Fn(Field) -> bool| of(columns, person).flat_map(Column::fields).any(test);
    let is_full = |it: &Column<'_>| !it.values.mostly(shapes::is_year) || it.values.has_full_date();
    let has_birthday =
        of(columns, person).any(|it| it.has(Field::BirthDay) || (it.has(Field::BirthDate) && is_full(it)));
    let has_address = has(&|field| matches!(field, Field::Address(..)));
    has(&|field| field.is_id() || field.is_document() || field == Field::Token)
        || (has(&|field| field.whole() == Field::Name)
            && (has_birthday || (has_address && has(&|field| field.whole() == Field::BirthDate))))
}

/// Sets aside the further people who are not read: in a check those who cannot be identified, and in an import all of them. The user
/// is asked, unless the headers explain why the row mentions them.
pub fn settle(columns: &mut [Column<'_>], people: &[Person], purpose: Purpose) {
    let is_among_relatives = people[0].owner.class == Class::Relative;
    let mut kept = 0;
    for (index, person) in people.iter().enumerate().skip(1) {
        let is_wanted = is_identifiable(columns, index)
            || of(columns, index).any(|it| it.is_answered && !it.entries().is_empty());
        let own: Vec<usize> = (0..columns.len()).filter(|at| columns[*at].person == index).collect();
        if is_wanted && purpose == Purpose::Check {
            kept += 1;
            own.into_iter().for_each(|at| columns[at].person = kept);
            continue;
        }
        let is_incidental = person.is_copy || (person.is_relative() && !is_among_relatives);
        let is_principal = is_wanted || person.is_relative() || person.start < people[0].start;
        let why = if purpose == Purpose::Check {
            m::LAYOUT_COLUMN_UNIDENTIFIED
        } else {
            m::LAYOUT_COLUMN_OTHER_PERSON
        };
        let relation = RELATIONS
            .iter()
            .find(|(party, _)| *party == person.owner.name && person.is_relative() && is_incidental);
        for at in own {
            let relation = relation.filter(|(_, field)| {
                columns[at].has(Field::Name) && !columns.iter().any(|it| it.has(*field))
            });
            let column = &mut columns[at];
            column.person = 0;
            // "Người thu" only says who collected the money.
            let is_explained = matches!(column.stated, Class::Role | Class::Dependent)
                || (column.stated == Class::Stranger && column.is_guessed);
            if !is_incidental
                && (is_principal || !is_explained)
                && !column.entries().is_empty()
                && column.values.filled > 0
                && column.meaning.kind.is_some_and(Kind::is_compared)
            {
                column.doubt.get_or_insert(why);
            }
            match relation {
                Some((_, field)) => column.take(*field),
                None if column.meaning.kind.is_none()
                    || [m::LAYOUT_COLUMN_EXCLUDED, m::LAYOUT_COLUMN_EMPTY]
                        .map(Some)
                        .contains(&column.why()) => {}
                None => column.leave(why),
            }
        }
    }
}
