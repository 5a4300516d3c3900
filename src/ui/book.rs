//! Describes the entries of a register book.

use dancu_proto::registry::CivilAct;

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

pub fn row(act: &CivilAct, name: impl Fn(u64) -> String) -> [String; 5] {
    let names: Vec<String> = act.person_uids.iter().copied().map(name).collect();
    [
        number(act),
        if names.is_empty() { localize(m::BOOK_NO_ACCESS) } else { names.join("; ") },
        localize(audit::writes::kind_name(act.kind())),
        act.on.map(words::date).unwrap_or_default(),
        time::local(act.recorded_at_ms),
    ]
}
