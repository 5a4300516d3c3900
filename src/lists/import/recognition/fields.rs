//! Assigns the columns of one person to fields, by their headers and their values together.

use dancu_domain::text;
use dancu_proto::registry::Gender;

use super::field::{Entry, Field};
use super::meaning::words;
use super::vocabulary::Kind;
use super::{Column, open, shapes};
use crate::m;

/// The kinds that have one column and one field.
pub const PLAIN: [(Kind, Field); 19] = [
    (Kind::Death, Field::Death),
    (Kind::Ethnicity, Field::Ethnicity),
    (Kind::Nationality, Field::Nationality),
    (Kind::Household, Field::Household),
    (Kind::FileNumber, Field::Household),
    (Kind::HouseholdRole, Field::HouseholdRole),
    (Kind::MaritalStatus, Field::MaritalStatus),
    (Kind::BloodType, Field::BloodType),
    (Kind::Phone, Field::Phone),
    (Kind::Email, Field::Email),
    (Kind::IssuedOn, Field::IssuedOn),
    (Kind::IssuedBy, Field::IssuedBy),
    (Kind::ExpiresOn, Field::ExpiresOn),
    (Kind::HealthInsurance, Field::HealthInsurance),
    (Kind::SocialInsurance, Field::SocialInsurance),
    (Kind::TaxCode, Field::TaxCode),
    (Kind::DrivingLicense, Field::DrivingLicense),
    (Kind::Occupation, Field::Occupation),
    (Kind::Token, Field::Token),
];

/// Tick marks in a column that stands for one gender.
const MARKS: [&str; 7] = ["x", "1", "v", "+", "✓", "*", "true"];

/// Assigns the name, which may be spread over two or three columns.
pub fn name(columns: &mut [Column<'_>]) {
    let all = open(columns, Kind::is_name);
    let of = |kinds: &[Kind]| {
        all.iter().copied().find(|at| kinds.iter().any(|kind| columns[*at].meaning.is(*kind)))
    };
    let parts: Vec<usize> = match of(&[Kind::FullName]) {
        Some(whole) => {
            // A column "Tên" after the whole name is often a copy of its last word, for sorting.
            let is_copy = |at: usize| {
                let is_end =
                    |whole: &str, end: &str| Some(whole.to_lowercase().ends_with(&end.to_lowercase()));
                columns[whole].values.agree(columns[at].values, is_end) == Some(true)
            };
            let continues = |at: &usize| {
                let is_part =
                    columns[*at].title.own().is_empty() || columns[*at].meaning.kind > Some(Kind::Family);
                (whole + 1..=whole + 2).contains(at)
                    && columns[at - 1].meaning.is_name()
                    && is_part
                    && !is_copy(*at)
            };
            std::iter::once(whole).chain(all.iter().copied().filter(continues)).collect()
        }
        None => {
            let Some(given) = of(&[Kind::Given]) else {
                return all.into_iter().for_each(|at| columns[at].leave(m::LAYOUT_COLUMN_INCOMPLETE));
            };
            let family = of(&[Kind::FamilyAndMiddle, Kind::Family]);
            [family, of(&[Kind::Middle]).filter(|_| family.is_some()), Some(given)]
                .into_iter()
                .flatten()
                .collect()
        }
    };
    let is_long = |at: usize| columns[at].values.mostly(|name| name.contains(' '));
    let fields: &[Field] = match parts[..] {
        [_] => &[Field::Name],
        [first, last] if !is_long(first) && is_long(last) => &[Field::Family, Field::MiddleAndGiven],
        [first, _] if !is_long(first) && columns[first].meaning.is(Kind::Family) => {
            &[Field::Family, Field::Given]
        }
        [_, _] => &[Field::FamilyAndMiddle, Field::Given],
        _ => &[Field::Family, Field::Middle, Field::Given],
    };
    parts.into_iter().zip(fields).for_each(|(at, field)| columns[at].take(*field));
}

/// Assigns the birth date: the most precise column, or a year with the day and the month beside it.
pub fn birth_date(columns: &mut [Column<'_>]) {
    let is_small = |column: &Column<'_>| column.values.mostly(shapes::is_day_or_month);
    // Without diacritics, the header of the year is "Nam".
    let has_women = columns.iter().any(|column| column.meaning.is(Kind::Female));
    let all = open(columns, |kind| {
        matches!(kind, Kind::Birth | Kind::DatePart) || (kind == Kind::Male && !has_women)
    });
    let (small, dates): (Vec<usize>, Vec<usize>) = all.into_iter().partition(|at| is_small(&columns[*at]));
    let is_birth = |at: usize| columns[at].meaning.is(Kind::Birth);
    let beside = |year: usize| -> Vec<usize> {
        let is_year = columns[year].values.mostly(shapes::is_year);
        small
            .iter()
            .copied()
            .filter(|at| is_year && at.abs_diff(year) <= 2 && (is_birth(*at) || *at < year))
            .take(2)
            .collect()
    };
    let fits = |at: usize| columns[at].values.mostly(|text| shapes::year(text).is_some());
    let is_usable = |at: &usize| {
        (is_birth(*at) || beside(*at).into_iter().any(is_birth))
            && (fits(*at) || !columns[*at].meaning.is_doubtful())
    };
    let rank = |at: &usize| {
        let is_coarse = columns[*at].values.mostly(shapes::is_year) && beside(*at).is_empty();
        (!fits(*at), columns[*at].meaning.is_doubtful(), is_coarse)
    };
    let Some(year) = dates.into_iter().filter(is_usable).min_by_key(rank) else { return };
    let is_month = |at: usize| {
        let own: String = text::plain(columns[at].title.own()).collect();
        (own.contains("thang") || own.contains("month")) && !own.contains("ngay")
    };
    let (day, month) = match beside(year)[..] {
        [one, other] if is_month(one) => (Some(other), Some(one)),
        [one, other] => (Some(one), Some(other)),
        [one] if columns[one].values.mostly(|text| text.parse::<u8>().is_err()) => (Some(one), None),
        [one] if is_month(one) && is_birth(one) => (None, Some(one)),
        _ => return columns[year].take(Field::BirthDate),
    };
    for (at, field) in [(day, Field::BirthDay), (month, Field::BirthMonth), (Some(year), Field::BirthYear)] {
        if let Some(at) = at {
            columns[at].take(field);
        }
    }
}

/// Assigns the columns of identity documents. A column with numbers of several documents is read by the shape of each.
pub fn id_numbers(columns: &mut [Column<'_>]) {
    for column in columns.iter_mut() {
        // "CCCD/MST" is a column of ids, unless it has the ten digits of a tax code.
        let is_shared = matches!(column.meaning.kind, Some(Kind::TaxCode | Kind::SocialInsurance))
            && column.meaning.mentioned.iter().any(|kind| kind.is_id());
        if is_shared && column.values.digits[10] == 0 {
            column.meaning.kind = Some(Kind::Id);
        }
    }
    let fits = |column: &Column<'_>| column.values.mostly(shapes::is_id_number);
    let mut all = open(columns, Kind::is_id);
    all.sort_by_key(|at| {
        (!fits(&columns[*at]), columns[*at].meaning.is_doubtful(), columns[*at].meaning.kind)
    });
    let mut has_number = false;
    for at in all {
        let Column { meaning, values, .. } = &columns[at];
        let count = |lengths: &[usize]| lengths.iter().map(|length| values.digits[*length]).sum::<u64>();
        let (new, old) = (count(&[10, 11, 12]), count(&[8, 9]));
        let (field, foreign) = match meaning.kind {
            Some(Kind::OldId) => (Field::OldId, new + values.passports),
            Some(Kind::Passport) => (Field::Passport, new + old),
            _ => (Field::PersonalId, old + values.passports),
        };
        let is_shared = foreign > 0 || columns.iter().any(|other| other.has(field));
        let is_vague = meaning.is(Kind::SomeId) || meaning.is_doubtful();
        // Nine digits may be any number, so a vague header needs personal ids if there is another column.
        let is_unproven = is_vague && has_number && !values.mostly(|it| shapes::personal_id(it).is_some());
        if is_unproven || (!fits(&columns[at]) && (is_vague || (is_shared && has_number))) {
            columns[at].leave(m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT);
        } else {
            columns[at].take(if is_shared { Field::IdNumber } else { field });
            has_number = true;
        }
    }
}

fn opposite(gender: &str) -> &'static str {
    if gender == "male" { "female" } else { "male" }
}

fn with_words<'w>(words: impl IntoIterator<Item = (&'w str, &'w str)>) -> Entry {
    let words = words.into_iter().map(|(text, value)| (text.to_owned(), value.to_owned())).collect();
    Entry { words, ..Entry::of(Field::Gender) }
}

/// The entry of a column of tick marks. If the other gender has no column, a row without a mark has the other gender.
fn marked(gender: &'static str, is_alone: bool) -> Entry {
    let unmarked = if is_alone { opposite(gender) } else { "" };
    let word = if gender == "male" { "nam" } else { "nữ" };
    let marks = MARKS.into_iter().chain([word]).map(|mark| (mark, gender));
    let blanks = ["0", "false"].into_iter().chain(is_alone.then_some("")).map(|blank| (blank, unmarked));
    with_words(marks.chain(blanks))
}

/// The codes that a header explains, as in "Giới tính (1: Nam, 0: Nữ)".
fn legend(title: &str) -> Vec<(String, &'static str)> {
    let words = words(title);
    let genders = words.iter().filter_map(|word| match word.as_str() {
        "nam" | "male" => Some("male"),
        "nữ" | "nu" | "female" => Some("female"),
        _ => None,
    });
    let codes = words.iter().filter(|word| ["0", "1", "2", "x"].contains(&word.as_str())).cloned();
    codes.zip(genders).collect()
}

/// The entry of a column of genders; `None` if its values cannot be interpreted.
fn gender_entry(columns: &[Column<'_>], column: &Column<'_>) -> Option<Entry> {
    match &legend(&column.title.parts.join(" "))[..] {
        [(one, this), (other, that)] => {
            return Some(with_words([(one.as_str(), *this), (other.as_str(), *that)]));
        }
        [(_, gender)] if column.values.mostly(is_mark) => return Some(marked(gender, true)),
        _ => {}
    }
    let has = |code: &str| column.values.samples().any(|text| text == code);
    if !has("0") || has("2") || !column.values.mostly(|text| matches!(text, "0" | "1")) {
        return column.values.samples().any(shapes::is_gender).then(|| Entry::of(Field::Gender));
    }
    // Programs disagree on the meaning of 0 and 1, but a personal id encodes the gender.
    let ids = columns.iter().find(|other| other.has(Field::PersonalId) || other.has(Field::IdNumber))?;
    let one_is_male =
        |id: &str, code: &str| Some((shapes::personal_id(id)?.gender() == Gender::Male) == (code == "1"));
    Some(gender_codes(if ids.values.agree(column.values, one_is_male)? { "male" } else { "female" }))
}

/// The entry of a column in which 1 stands for this gender, and 0 for the other one.
pub fn gender_codes(one: &str) -> Entry {
    with_words([("1", one), ("0", opposite(one))])
}

fn is_mark(text: &str) -> bool {
    let text = text.to_lowercase();
    MARKS.contains(&text.as_str()) || ["0", "false", "nam", "nữ"].contains(&text.as_str())
}

/// Assigns the gender: a column of words or codes, or the columns "Nam" and "Nữ" with tick marks or birth dates.
pub fn gender(columns: &mut [Column<'_>]) {
    for at in open(columns, |kind| kind == Kind::Gender) {
        match gender_entry(columns, &columns[at]) {
            Some(entry) => {
                columns[at].choice = Some(Ok(vec![entry]));
                break;
            }
            None => columns[at].leave(m::LAYOUT_COLUMN_UNKNOWN_CODES),
        }
    }
    let has_gender = columns.iter().any(|column| column.has(Field::Gender));
    let has_birth = columns.iter().any(|column| column.holds(Field::BirthDate));
    for (kind, other, gender) in [(Kind::Male, Kind::Female, "male"), (Kind::Female, Kind::Male, "female")] {
        let Some(&at) = open(columns, |own| own == kind).first() else { continue };
        let is_alone =
            !columns.iter().any(|column| column.meaning.is(other) && !column.has(Field::BirthYear));
        let mut entries = Vec::new();
        if columns[at].values.mostly(|text| shapes::year(text).is_some()) {
            // `filled` also allows both columns to set the birth date.
            entries.extend((!has_birth && !has_gender).then(|| Entry::of(Field::BirthDate)));
            entries.push(Entry { filled: Some(gender.to_owned()), ..Entry::of(Field::Gender) });
        } else if columns[at].values.mostly(is_mark) {
            entries.push(marked(gender, is_alone));
        } else {
            columns[at].leave(m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT);
        }
        if !has_gender && !entries.is_empty() {
            columns[at].choice = Some(Ok(entries));
        }
    }
}

/// Assigns the kinds in [`PLAIN`].
pub fn plain(columns: &mut [Column<'_>]) {
    let has_roles = !open(columns, |kind| kind == Kind::HouseholdRole).is_empty();
    for (kind, field) in PLAIN {
        let mut all = open(columns, |own| own == kind);
        all.sort_by_key(|at| {
            (kind == Kind::Death && columns[*at].values.filled == 0, columns[*at].meaning.is_doubtful())
        });
        for at in all {
            let is_amount = |text: &str| {
                shapes::is_figure(text)
                    && !text.starts_with('0')
                    && (text.ends_with("000") || text.contains(','))
            };
            let is_number = |text: &str| {
                (8..=20).contains(&text.len())
                    && text.contains(|c: char| c.is_ascii_digit())
                    && !is_amount(text)
                    && !shapes::is_date(text)
            };
            let why = match kind {
                // Payrolls have amounts under "BHXH".
                _ if kind.is_number() && !columns[at].values.mostly(is_number) => {
                    m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT
                }
                Kind::Death
                    if !columns[at].values.rows.is_empty()
                        && !columns[at].values.mostly(|text| shapes::year(text).is_some()) =>
                {
                    m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT
                }
                _ if columns.iter().any(|other| other.has(field)) => m::LAYOUT_COLUMN_DUPLICATE,
                Kind::FileNumber if !has_roles => m::LAYOUT_COLUMN_UNKNOWN,
                Kind::HouseholdRole if !columns.iter().any(|it| it.has(Field::Household)) => {
                    m::INFERRED_NO_HOUSEHOLD
                }
                Kind::IssuedOn | Kind::IssuedBy | Kind::ExpiresOn if !is_of_card(columns, at) => {
                    m::LAYOUT_COLUMN_OTHER_DOCUMENT
                }
                _ => {
                    columns[at].take(field);
                    continue;
                }
            };
            columns[at].leave(why);
        }
    }
}

/// Whether a detail of a document belongs to the identity card: by its header, or by the number that precedes it.
fn is_of_card(columns: &[Column<'_>], at: usize) -> bool {
    let is_card = |kind: Kind| matches!(kind, Kind::Id | Kind::SomeId);
    let mentioned = columns[at].meaning.mentioned.iter().copied().filter(|kind| kind.is_number()).min();
    let before = columns[..at].iter().rev().find(|column| column.meaning.kind.is_some_and(Kind::is_number));
    match (mentioned, before) {
        (Some(kind), _) => is_card(kind),
        (None, Some(before)) => before.has(Field::PersonalId) || before.has(Field::IdNumber),
        (None, None) => true,
    }
}
