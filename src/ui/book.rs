//! Describes the entries of a register book.

use dancu_proto::registry::{ActChange, ActNote, ActNumber, ActParty, ActRole, CivilAct, WriteKind};

use crate::language::{Text, localize, tr};
use crate::{audit, m, time, words};

/// The titles of a [`row`].
pub const COLUMNS: [Text; 5] = [m::BOOK_NUMBER, m::BOOK_PEOPLE, m::BOOK_KIND, m::BOOK_DATE, m::BOOK_RECORDED];

/// An entry's number, with whatever is wrong with it.
pub fn number(act: &CivilAct) -> String {
    let flaws = [(act.annulled, m::BOOK_ANNULLED), (act.duplicate, m::BOOK_DUPLICATE)]
        .into_iter()
        .filter(|(has, _)| *has);
    flaws.fold(format!("{}/{}", act.number, act.year), |text, (_, flaw)| format!("{text} ({})", tr(flaw)))
}

/// An entry's cells. Its people are those whom it is about, as registered.
pub fn row(act: &CivilAct) -> [String; 5] {
    let names: Vec<String> = subjects(act).map(name).collect();
    [
        number(act),
        if names.is_empty() { localize(m::BOOK_NO_ACCESS) } else { names.join("; ") },
        localize(audit::writes::kind_name(act.kind())),
        act.on.map(words::date).unwrap_or_default(),
        time::local(act.recorded_at_ms),
    ]
}

/// The person whom an entry is about, or the spouses.
pub fn subjects(act: &CivilAct) -> impl Iterator<Item = &ActParty> {
    act.parties.iter().filter(|party| matches!(party.role(), ActRole::Person | ActRole::Spouse))
}

/// A party's name, or why the entry lacks it.
pub fn name(party: &ActParty) -> String {
    if party.name.is_empty() { localize(m::BOOK_NAME_MISSING) } else { party.name.clone() }
}

/// A party's name, birth date, gender and personal id, as far as the entry has them.
pub fn party(party: &ActParty) -> String {
    let gender = (party.gender != 0).then(|| words::in_words(party.gender()));
    let number = Some(party.personal_id.clone()).filter(|number| !number.is_empty());
    [Some(name(party)), party.birth_date.map(words::date), gender, number]
        .into_iter()
        .flatten()
        .collect::<Vec<_>>()
        .join(", ")
}

pub fn role(role: ActRole) -> Text {
    match role {
        ActRole::Person | ActRole::Unspecified => m::BOOK_ROLE_PERSON,
        ActRole::Spouse => m::BOOK_ROLE_SPOUSE,
        ActRole::Mother => m::BOOK_ROLE_MOTHER,
        ActRole::Father => m::BOOK_ROLE_FATHER,
        ActRole::Former => m::BOOK_ROLE_FORMER,
    }
}

/// A correction or an annulment in one line: when, what, and on which document or grounds.
pub fn note(note: &ActNote) -> String {
    let what = match note.change() {
        ActChange::Date => {
            localize(m::BookNoteDate { former: note.former_on.map(words::date).unwrap_or_default() })
        }
        ActChange::Number => localize(m::BookNoteNumber { former: note.former_number.to_string() }),
        ActChange::Party => {
            localize(m::BookNoteParty { former: note.former_party.as_ref().map(party).unwrap_or_default() })
        }
        ActChange::Annulled if note.write() == WriteKind::Merge => localize(m::BOOK_NOTE_DUPLICATE),
        ActChange::Annulled => localize(m::BOOK_ANNULLED),
        ActChange::Restored => localize(m::BOOK_NOTE_RESTORED),
        ActChange::Unspecified => localize(audit::writes::kind_name(note.write())),
    };
    let grounds = note.grounds.iter().flat_map(|grounds| [&grounds.reason, &grounds.legal_basis]);
    let sources: Vec<&str> =
        grounds.chain([&note.document]).map(String::as_str).filter(|it| !it.is_empty()).collect();
    let sources = if sources.is_empty() { String::new() } else { format!(" ({})", sources.join(", ")) };
    format!("{}: {what}{sources}", time::local(note.recorded_at_ms))
}

/// Says which number a new entry has or would get, and which one is next if that is another.
pub fn new_number(entry: &ActNumber) -> String {
    let [number, next] = [entry.number, entry.next].map(|number| format!("{number}/{}", entry.year));
    if entry.number == entry.next {
        localize(m::BookNewNumber { number })
    } else {
        localize(m::BookOtherNumber { number, next })
    }
}
