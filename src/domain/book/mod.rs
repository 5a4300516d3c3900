//! The register books: each civil act has an entry, with a number within its office, kind and year.
//!
//! An entry owns its content: the parties as registered, and a note for each later correction or annulment. The content is one row
//! ([`BookEntryKey`]), and each [`Index`] has a row that leads to it. `command::rules::book` writes both.
//!
//! Cluster version 6 stored only the rows of the indexes. The content of such an entry is computed from the history whenever it is read,
//! until the leader has stored it in version 7.

use std::collections::BTreeMap;

use dancu_proto::registry::{CivilAct, EndCause, Fact, FactKind, FactSource, PartialDate, WriteKind};
use dancu_proto::store::{BookEntry, PolicyRow};

use crate::rows::{PolicyKey, RowKey, stored_as};
use crate::text;

/// The kinds of act, each with the names of the certificate that carries its number, in plain letters. A divorce has none, because its
/// document is a court's.
pub const KINDS: [(WriteKind, &[&str]); 7] = [
    (WriteKind::Birth, &["", "gks", "ks", "tlks", "giaykhaisinh"]),
    (WriteKind::Death, &["", "tlkt", "kt", "trichluckhaitu"]),
    (WriteKind::Marriage, &["", "gcnkh", "kh", "giaychungnhankethon"]),
    (WriteKind::Divorce, &[]),
    (WriteKind::Adoption, &["", "gcnncn", "giaychungnhannuoiconnuoi"]),
    (WriteKind::Recognition, &["", "tlncmc"]),
    (WriteKind::Correction, &["", "tlcc", "trichluccaichinh"]),
];

/// An order of entries.
#[derive(Clone, Copy)]
pub enum Index<'a> {
    /// An office's entries of a kind and a year, by number.
    Book(&'a str, WriteKind, u32),
    /// All entries of an office, newest first.
    Office(&'a str),
    /// The entries about a record and those that were merged into it, newest first.
    Person(u64),
}

/// The content of the entry to which a row of an index leads.
pub struct BookEntryKey<'a>(pub &'a CivilAct);

impl RowKey for BookEntryKey<'_> {
    stored_as!(BookEntry(BookEntry));

    /// The writes of an atomic batch share their revision, but no person.
    fn untyped(&self) -> PolicyKey {
        PolicyKey::BookEntry(self.0.revision, first_uid(self.0))
    }
}

/// The record that an act was about when it was registered.
pub fn first_uid(act: &CivilAct) -> u64 {
    act.person_uids.first().copied().unwrap_or_default()
}

/// The largest number of an entry.
pub const MAX_NUMBER: u32 = 999_999;

/// The position of a number in its book. The positions of further entries with that number begin with it.
pub fn position_of(number: u32) -> String {
    format!("{number:010}")
}

/// The row at a position of an index: the entry as first recorded, without its content.
pub struct BookIndexKey<'a> {
    pub index: Index<'a>,
    pub position: &'a str,
}

impl RowKey for BookIndexKey<'_> {
    stored_as!(Act(CivilAct));

    fn untyped(&self) -> PolicyKey {
        self.index.key(self.position)
    }
}

impl Index<'_> {
    /// The key of the entry at a position. The empty position of a book holds the entry from which its numbers continue.
    pub fn key(self, position: &str) -> PolicyKey {
        PolicyKey::Book(self.path(position))
    }

    /// The rows among `rows` whose positions in this index begin with `prefix`; `None` for a deletion.
    pub(crate) fn rows_in(
        self,
        rows: &BTreeMap<PolicyKey, PolicyRow>,
        prefix: &str,
    ) -> impl Iterator<Item = (String, Option<CivilAct>)> {
        let start = self.path("");
        rows.range(self.key(prefix)..).map_while(move |(key, stored)| {
            let PolicyKey::Book(path) = key else { return None };
            let position = path.strip_prefix(&start).filter(|position| position.starts_with(prefix))?;
            Some((position.to_owned(), stored.row.clone().and_then(BookIndexKey::from_row)))
        })
    }

    fn path(self, position: &str) -> String {
        match self {
            Self::Book(agency, kind, year) => format!("n{agency}\0{}/{year}/{position}", kind as i32),
            Self::Office(agency) => format!("t{agency}\0{position}"),
            Self::Person(uid) => format!("p{uid}/{position}"),
        }
    }
}

/// The number and the year in a document such as "GKS 12/2026" or "Số: 12/2026/TLKT". Any other document, such as a hospital's notice,
/// is not numbered by the office.
pub fn given_number(kind: WriteKind, document: &str) -> Option<(u32, u32)> {
    let (before, after) = document.split_once('/')?;
    let name = before.trim_end().trim_end_matches(|c: char| c.is_ascii_digit());
    let (year, suffix) = after.trim_start().split_at_checked(4)?;
    // A volume or a date may follow a certificate's name and number. After a bare number, the text may name another document.
    let is_named = !letters(name).is_empty();
    let suffix = suffix.split(|c| is_named && " ,;".contains(c)).next()?;
    let (_, names) = KINDS.iter().find(|(known, _)| *known == kind)?;
    let is_own = |part: &str| names.contains(&letters(part).as_str());
    let number =
        before[name.len()..].trim().parse().ok().filter(|number| (1..=MAX_NUMBER).contains(number))?;
    (is_own(name) && is_own(suffix)).then_some((number, year.parse().ok()?))
}

/// The plain letters and digits of a document's name, without the word "số".
fn letters(name: &str) -> String {
    let all: String = text::plain(name).filter(|c| c.is_alphanumeric()).collect();
    all.trim_start_matches("so").trim_end_matches("so").to_owned()
}

/// What a person's facts say about an act.
pub struct State {
    pub on: Option<PartialDate>,
    pub is_annulled: bool,
    /// The registered spouse; 0 if there is none.
    pub spouse: u64,
    /// The write that annulled the act, or else the last one that corrected it.
    pub changed_by: Option<FactSource>,
}

/// Whether an act of this kind records a fact or its end.
pub fn has_fact(kind: WriteKind) -> bool {
    !matches!(kind, WriteKind::Birth | WriteKind::Correction)
}

/// Finds the act that the write with this revision recorded. An adoption holds as long as one of its parents does.
pub fn state(kind: WriteKind, revision: u64, facts: &[Fact]) -> Option<State> {
    let is_its = |source: &Option<FactSource>| source.as_ref().is_some_and(|it| it.revision == revision);
    let of = |fact: &Fact| {
        let spouse = if fact.kind() == FactKind::Marriage { fact.other_uid } else { 0 };
        let changed_by = fact.annulled.clone().or_else(|| fact.corrected.clone());
        let whole = State { on: fact.since, is_annulled: fact.annulled.is_some(), spouse, changed_by };
        match (kind, fact.kind()) {
            (WriteKind::Divorce, FactKind::Marriage) => {
                let end =
                    fact.ends.iter().find(|end| end.cause() == EndCause::Divorce && is_its(&end.recorded))?;
                let changed_by = end.annulled.clone().or_else(|| fact.annulled.clone());
                Some(State { on: end.on, is_annulled: changed_by.is_some(), spouse, changed_by })
            }
            (WriteKind::Death, FactKind::Death)
            | (WriteKind::Marriage, FactKind::Marriage)
            | (WriteKind::Adoption | WriteKind::Recognition, FactKind::Parentage) => {
                is_its(&fact.recorded).then_some(whole)
            }
            _ => None,
        }
    };
    facts.iter().filter_map(of).min_by_key(|state| state.is_annulled)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_certificate_of_the_act_gives_a_number() {
        for document in [
            "12/2026",
            "GKS 12/2026",
            "gks012 / 2026",
            "Giấy khai sinh số: 12/2026",
            "Số 12/2026/GKS",
            "GKS 12/2026, quyển 01/2026",
            "GKS 12/2026 ngày 01/02/2026",
        ] {
            assert_eq!(given_number(WriteKind::Birth, document), Some((12, 2026)), "{document}");
        }
        for document in [
            "",
            "GKS",
            "GCS 12/2026",
            "Số 12/2026 của bệnh viện",
            "12/2026/QĐ-UBND",
            "01/02/2026",
            "0/2026",
            "12/20266",
            "1 2/2026",
            "1/202ế",
            "99999999999/2026",
        ] {
            assert_eq!(given_number(WriteKind::Birth, document), None, "{document}");
        }
        assert_eq!(given_number(WriteKind::Divorce, "12/2026"), None);
    }
}
