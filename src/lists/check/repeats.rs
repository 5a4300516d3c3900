//! Finds the rows that share a number, and the people who are listed twice, before the registry is asked about anyone.
//!
//! Every row under a shared number would make failed attempts about the one holder. The number is therefore tried for at most two of
//! its claimants, first those whose birth year and gender agree with its digits. In the same way, at most two *versions* of one
//! person are compared: rows that state different values, such as a borrower with another address for each loan.
//!
//! If a row has several people, each is compared only with the people in the same columns of the other rows.
//!
//! Only hashes are kept: about 64 bytes for a row with one number.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher as _};

use dancu_domain::text::folded;
use dancu_proto::registry::Claim;
use dancu_ui::language::{Message, localize, tr};
use dancu_ui::output::grouped;
use prost::Message as _;

use super::claims::{claims, name_of, numbers};
use super::section::Section;
use super::summary::place;
use crate::import::{Reader, Row};
use crate::m;

/// The number of different people for whom one number is tried, and of the versions of a person that are compared.
const MAX_TRIED: usize = 2;

/// The number of earlier namesakes with which a row is compared.
const MAX_NAMESAKES: usize = 16;

/// Maximum number of rows that the report lists.
const MAX_LISTED: usize = 10;

/// How a row is related to another one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// The other row states the same number for another person.
    Shared {
        /// The digest of the number.
        number: u64,
        /// Whether the number is looked up for this row.
        is_tried: bool,
    },
    /// The other row, which comes earlier, is about the same person.
    SamePerson,
    /// Enough other versions of the person are compared, the first of them in the other row. This row is not compared.
    FurtherVersion,
}

/// A row that is related to another one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Repeat {
    line: u64,
    /// The index of the person among those of the row.
    index: u16,
    /// The relation.
    pub kind: Kind,
    other: u64,
}

impl Repeat {
    /// Describes the relation, and names the other row.
    pub fn note(&self, reader: &Reader) -> Message {
        let line = place(reader, self.other);
        match self.kind {
            Kind::Shared { .. } => m::NoteSharedNumber { line }.into(),
            Kind::SamePerson => m::NoteRepeated { line }.into(),
            Kind::FurtherVersion => m::NoteFurtherVersion { line }.into(),
        }
    }
}

/// Hashes of what a row says about its person.
struct Traits {
    line: u64,
    /// The index of the person among those of the row.
    index: u16,
    /// The name without diacritics and the birth date or, without a name, the first number.
    person: u32,
    /// The permanent residence; 0 if there is none.
    residence: u32,
    /// All claims. A collision merely lets one more version be compared.
    version: u16,
    /// The kind of the first number; `None` if there is none.
    numbered_by: Option<i16>,
    has_birthday: bool,
}

/// A row that has a number, or a name and birth date.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Mark {
    digest: u64,
    /// See [`Traits::index`].
    index: u16,
    /// The position in [`Survey::rows`].
    row: u32,
    /// Whether the digits of the number contradict the row.
    is_misfit: bool,
}

/// The hashes of the rows that have been read.
#[derive(Default)]
pub struct Survey {
    rows: Vec<Traits>,
    numbers: Vec<Mark>,
    names: Vec<Mark>,
}

fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Survey {
    /// Surveys some rows.
    pub fn of(reader: &Reader, rows: &[Row]) -> Self {
        let mut survey = Self::default();
        let readings = |row: &Row| reader.read(row).unwrap_or_default();
        for (row, reading) in
            rows.iter().flat_map(|row| readings(row).into_iter().map(move |reading| (row, reading)))
        {
            let index = reading.index as u16;
            let (person, position) = (&reading.person, survey.rows.len() as u32);
            let (name, numbers) = (name_of(person), numbers(person, reading.token.as_deref()));
            let born = person.birth_date.map(|date| (date.year, date.month, date.day));
            // Different people can hold one CMND number. Beside a better number it is only claimed, which costs its holders nothing.
            for number in
                numbers.iter().take(1).chain(numbers.iter().skip(1).filter(|number| number.is_document()))
            {
                let is_misfit = number.contradicts_year(person) || number.contradicts_gender(person);
                survey.numbers.push(Mark { digest: number.digest(), index, row: position, is_misfit });
            }
            if !name.is_empty() && born.is_some() {
                survey.names.push(Mark {
                    digest: digest((name.to_lowercase(), born)),
                    index,
                    row: position,
                    is_misfit: false,
                });
            }
            let who = match numbers.first() {
                Some(number) if name.is_empty() => number.digest(),
                _ => digest((folded(&name), born)),
            };
            survey.rows.push(Traits {
                line: row.line(),
                index,
                person: who as u32,
                residence: person
                    .permanent_residence
                    .as_ref()
                    .map_or(0, |home| digest(&home.unit_code) as u32),
                version: digest(claims(person).iter().map(Claim::encode_to_vec).collect::<Vec<_>>()) as u16,
                numbered_by: numbers.first().map(|number| number.value as i16),
                has_birthday: born.is_some_and(|(.., day)| day != 0),
            });
        }
        survey
    }

    /// Appends the survey of the following rows.
    pub fn append(&mut self, next: Self) {
        let first = self.rows.len() as u32;
        let moved = |mark: Mark| Mark { row: first + mark.row, ..mark };
        self.numbers.extend(next.numbers.into_iter().map(moved));
        self.names.extend(next.names.into_iter().map(moved));
        self.rows.extend(next.rows);
    }

    /// Compares the rows with each other.
    pub fn finish(mut self) -> Repeats {
        self.numbers.sort_unstable();
        self.numbers.dedup();
        self.names.sort_unstable();
        let mut found = Vec::new();
        let is_equal = |one: &Mark, other: &Mark| (one.digest, one.index) == (other.digest, other.index);
        for group in self.numbers.chunk_by(is_equal).filter(|group| group.len() > 1) {
            self.with_one_number(group, &mut found);
        }
        for group in self.names.chunk_by(is_equal).filter(|group| group.len() > 1) {
            self.with_one_name(group, &mut found);
        }
        found.sort_unstable();
        found.dedup_by_key(|repeat| (repeat.line, repeat.index, repeat.kind));
        Repeats(found)
    }

    fn traits(&self, mark: &Mark) -> &Traits {
        &self.rows[mark.row as usize]
    }

    fn with_one_number(&self, group: &[Mark], found: &mut Vec<Repeat>) {
        let mut tried = Vec::new();
        for is_misfit in [false, true] {
            for mark in group.iter().filter(|mark| mark.is_misfit == is_misfit) {
                let person = self.traits(mark).person;
                if tried.len() < MAX_TRIED && !tried.contains(&person) {
                    tried.push(person);
                }
            }
        }
        for person in &tried {
            let rows = group.iter().map(|mark| self.traits(mark)).filter(|row| row.person == *person);
            limit_versions(rows, MAX_TRIED / tried.len(), found);
        }
        let first = self.traits(&group[0]);
        let second = group.iter().map(|mark| self.traits(mark)).find(|row| row.person != first.person);
        let mut first_lines = HashMap::new();
        for mark in group {
            let &Traits { line, index, person, .. } = self.traits(mark);
            let earliest = *first_lines.entry(person).or_insert(line);
            if earliest != line {
                found.push(Repeat { line, index, kind: Kind::SamePerson, other: earliest });
            }
            if let Some(second) = second {
                let kind = Kind::Shared { number: mark.digest, is_tried: tried.contains(&person) };
                found.push(Repeat {
                    line,
                    index,
                    kind,
                    other: if person == first.person { second.line } else { first.line },
                });
            }
        }
    }

    /// Rows with one name and birth date are about one person, unless their numbers or addresses tell them apart.
    fn with_one_name(&self, group: &[Mark], found: &mut Vec<Repeat>) {
        // A search may lead all of these rows to one person, whatever their addresses are.
        let rows = group.iter().map(|mark| self.traits(mark));
        limit_versions(rows.filter(|row| row.numbered_by.is_none() && row.has_birthday), MAX_TRIED, found);
        for (position, mark) in group.iter().enumerate() {
            let row = self.traits(mark);
            let is_same = |earlier: &&Traits| {
                let live_apart =
                    row.residence != earlier.residence && row.residence.min(earlier.residence) != 0;
                let numbers_agree = if row.numbered_by == earlier.numbered_by {
                    row.numbered_by.is_none()
                } else {
                    row.has_birthday
                };
                numbers_agree && !live_apart
            };
            let mut earlier = group[..position.min(MAX_NAMESAKES)].iter().map(|mark| self.traits(mark));
            let other = earlier.find(is_same).map(|earlier| earlier.line);
            found.extend(other.map(|other| Repeat {
                line: row.line,
                index: row.index,
                kind: Kind::SamePerson,
                other,
            }));
        }
    }
}

/// Marks the rows of one person that follow the first few versions, unless they repeat one of those.
fn limit_versions<'t>(rows: impl Iterator<Item = &'t Traits>, most: usize, found: &mut Vec<Repeat>) {
    let mut compared: Vec<&Traits> = Vec::new();
    for row in rows {
        match compared.first() {
            _ if compared.iter().any(|earlier| earlier.version == row.version) => {}
            Some(first) if compared.len() >= most => {
                found.push(Repeat {
                    line: row.line,
                    index: row.index,
                    kind: Kind::FurtherVersion,
                    other: first.line,
                });
            }
            _ => compared.push(row),
        }
    }
}

/// All related rows of a list, sorted by line.
#[derive(Default)]
pub struct Repeats(Vec<Repeat>);

impl Repeats {
    /// The relations of one person of a row.
    pub fn of(&self, line: u64, index: usize) -> Vec<Repeat> {
        let from = &self.0[self.0.partition_point(|repeat| repeat.line < line)..];
        from.iter()
            .take_while(|repeat| repeat.line == line)
            .filter(|repeat| usize::from(repeat.index) == index)
            .copied()
            .collect()
    }

    /// Lists the first related rows; `None` if there are none.
    pub fn section(&self, reader: &Reader) -> Option<Section> {
        let shown: Vec<&Repeat> =
            self.0.iter().filter(|it| it.index == 0 || it.kind != Kind::SamePerson).collect();
        let count = shown.chunk_by(|one, other| one.line == other.line).count();
        let mut heading = localize(m::CheckRepeats { count: grouped(count as u64) });
        if shown.len() > MAX_LISTED {
            heading = format!("{heading} {}", tr(m::CHECK_REPEATS_TRUNCATED));
        }
        let row = |repeat: &Repeat| vec![place(reader, repeat.line), localize(repeat.note(reader))];
        let rows = shown.into_iter().take(MAX_LISTED).map(row).collect();
        Section::table(&heading, &[m::CHECK_HEADER_LINE, m::CHECK_HEADER_NOTE], rows)
    }
}
