//! Describes a person's facts as a timeline.

use std::collections::HashMap;

use dancu_domain::date::day_in_viet_nam;
use dancu_proto::registry::{EndCause, Fact, FactKind, FactSource, PartialDate};
use serde_json::json;

use crate::json::word;
use crate::language::{Text, localize, tr};
use crate::m;
use crate::output::wrapped_table;
use crate::words::{self, in_words};

/// The column headers of a timeline.
pub const COLUMNS: [Text; 6] = [
    m::FACTS_COLUMN_SINCE,
    m::FACTS_COLUMN_UNTIL,
    m::FACTS_COLUMN_FACT,
    m::FACTS_COLUMN_VALUE,
    m::FACTS_COLUMN_END,
    m::FACTS_COLUMN_SOURCE,
];

/// One fact in words.
pub struct Row {
    /// One for each of [`COLUMNS`].
    pub cells: [String; 6],
    /// Whether the fact is annulled, or replaced by another.
    pub is_void: bool,
}

/// Describes the facts, oldest first. `names` maps relatives' uids to names.
pub fn rows(facts: &[Fact], names: &HashMap<u64, String>) -> Vec<Row> {
    let mut facts: Vec<_> = facts.iter().collect();
    // An undated fact goes where it was recorded, unless it came with the record.
    let recorded = |it: &FactSource| (it.revision > 0).then(|| day_in_viet_nam(it.written_at_ms));
    facts.sort_by_key(|it| {
        it.since.or_else(|| recorded(it.recorded.as_ref()?)).map(|it| (it.year, it.month, it.day))
    });
    facts.into_iter().map(|fact| row(fact, names)).collect()
}

/// The timeline as a table.
pub fn text(facts: &[Fact]) -> String {
    wrapped_table(
        &COLUMNS.map(tr),
        rows(facts, &HashMap::new()).into_iter().map(|row| row.cells.into()).collect(),
    )
}

/// Describes the facts that the write at a revision recorded, ended, corrected or annulled, and those that it took over.
pub(crate) fn changed_at(
    facts: &[Fact],
    revision: u64,
    taken: &[&Fact],
    names: &HashMap<u64, String>,
) -> String {
    let is_changed = |fact: &Fact| {
        let ends = fact.ends.iter().flat_map(|end| [&end.recorded, &end.annulled]);
        ends.chain([&fact.recorded, &fact.corrected, &fact.annulled])
            .flatten()
            .any(|it| it.revision == revision)
    };
    let describe = |fact: &Fact| {
        let [since, until, name, value, end, _] = row(fact, names).cells;
        // The change of the record has the date of a death.
        let period = if fact.kind() == FactKind::Death {
            String::new()
        } else if until.is_empty() {
            since
        } else {
            format!("{since} – {until}")
        };
        let parts: Vec<_> =
            [value, period, end].into_iter().filter(|part| !part.is_empty() && part != "?").collect();
        (!parts.is_empty()).then(|| format!("{name}: {}", parts.join(", ")))
    };
    facts
        .iter()
        .filter(|fact| is_changed(fact) || taken.contains(fact))
        .filter_map(describe)
        .collect::<Vec<_>>()
        .join("; ")
}

fn row(fact: &Fact, names: &HashMap<u64, String>) -> Row {
    let date = |date: Option<PartialDate>| date.map_or_else(|| "?".to_owned(), words::date);
    let until = match fact.ended_by() {
        EndCause::Unspecified | EndCause::Replaced => String::new(),
        // The marriage ended on an unknown day, at the latest then.
        EndCause::Remarriage => "?".to_owned(),
        _ => date(fact.until),
    };
    let end =
        if fact.annulled.is_some() { tr(m::FACTS_ANNULLED) } else { cause(fact.ended_by()).map_or("", tr) };
    let name = format!("{} {}", in_words(fact.kind()), fact.number);
    Row {
        cells: [date(fact.since), until, name, value(fact, names), end.to_owned(), sources(fact)],
        is_void: fact.annulled.is_some() || fact.ended_by() == EndCause::Replaced,
    }
}

fn cause(cause: EndCause) -> Option<Text> {
    Some(match cause {
        EndCause::Divorce => m::FACTS_END_DIVORCE,
        EndCause::Death => m::FACTS_END_DEATH,
        EndCause::SpouseDeath => m::FACTS_END_SPOUSE_DEATH,
        EndCause::Remarriage => m::FACTS_END_REMARRIAGE,
        EndCause::Succeeded => m::FACTS_END_SUCCEEDED,
        EndCause::Deregistration => m::FACTS_END_DEREGISTRATION,
        EndCause::Term => m::FACTS_END_TERM,
        EndCause::Adoption => m::FACTS_END_ADOPTION,
        EndCause::Removed => m::FACTS_END_REMOVED,
        EndCause::Replaced => m::FACTS_END_REPLACED,
        EndCause::Unconfirmed => m::FACTS_END_UNCONFIRMED,
        EndCause::Unspecified => return None,
    })
}

fn value(fact: &Fact, names: &HashMap<u64, String>) -> String {
    let address = || fact.address.as_ref().map(|address| words::line("address", &json!(address)));
    let parts = match fact.kind() {
        FactKind::Marriage | FactKind::Parentage => {
            let (relative, uid) = (fact.relative.clone().unwrap_or_default(), fact.other_uid);
            let linked = (uid != 0).then(|| names.get(&uid).cloned().unwrap_or_else(|| format!("uid={uid}")));
            let stated = if linked.is_some() { String::new() } else { relative.name.clone() };
            vec![in_words(relative.kind()), linked.unwrap_or(stated), relative.personal_id]
        }
        FactKind::PermanentResidence => {
            let address = address().unwrap_or_else(|| localize(m::FACTS_NO_RESIDENCE));
            vec![address, fact.residence_file_no.clone(), in_words(fact.household_role())]
        }
        FactKind::TemporaryResidence => Vec::from_iter(address()),
        FactKind::Nationality => fact.nationalities.clone(),
        FactKind::MaritalStatus => vec![words::name(word(fact.marital_status()))],
        FactKind::Death | FactKind::Missing | FactKind::Unspecified => Vec::new(),
    };
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// Who recorded, ended, corrected and annulled a fact.
fn sources(fact: &Fact) -> String {
    let source = |it: &FactSource| {
        let grounds =
            it.grounds.iter().flat_map(|grounds| [grounds.reason.clone(), grounds.legal_basis.clone()]);
        let day = words::date(day_in_viet_nam(it.written_at_ms));
        let parts = [day, it.agency_id.clone(), it.document.clone()].into_iter().chain(grounds);
        parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
    };
    let recorded = match fact.recorded.as_ref().filter(|it| it.revision > 0) {
        Some(it) => format!("{}: {}", tr(crate::audit::writes::kind_name(it.write())), source(it)),
        None => localize(m::FACTS_OPENING),
    };
    let mut all = vec![recorded];
    all.extend(fact.corrected.iter().map(|it| localize(m::FactsCorrected { source: source(it) })));
    for end in fact.ends.iter().filter(|end| end.cause() != EndCause::Term) {
        if end.cause() == EndCause::Unconfirmed {
            all.extend(end.annulled.iter().map(|it| localize(m::FactsConfirmed { source: source(it) })));
            continue;
        }
        let cause = cause(end.cause()).map_or("", tr);
        all.extend(end.recorded.iter().map(|it| format!("{cause}: {}", source(it))));
        all.extend(end.annulled.iter().map(|it| localize(m::FactsEndAnnulled { source: source(it) })));
    }
    all.extend(fact.annulled.iter().map(|it| format!("{}: {}", tr(m::FACTS_ANNULLED), source(it))));
    all.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeline_is_in_order_and_never_shows_a_presumed_end_as_a_date() {
        let facts = [
            json!({"kind": "marriage", "number": 1, "since": "2010-01-02", "other_uid": 8, "annulled": {"revision": 9}}),
            json!({"kind": "marriage", "number": 2, "since": "2001", "until": "2010-01-02", "ended_by": "remarriage"}),
            json!({"kind": "nationality", "number": 1, "nationalities": ["VN"]}),
        ];
        let facts: Vec<Fact> = facts.iter().map(|fact| crate::json::read_value(fact).unwrap()).collect();
        let rows = rows(&facts, &HashMap::from([(8, "Hoa".to_owned())]));
        let cells: Vec<_> = rows.iter().map(|row| (row.cells[..4].join("|"), row.is_void)).collect();
        let expected = [
            ("?||nationality 1|VN", false),
            ("2001|?|marriage 2|", false),
            ("2010-01-02||marriage 1|Hoa", true),
        ];
        assert_eq!(cells, expected.map(|(text, is_void)| (text.to_owned(), is_void)));
        assert_eq!(changed_at(&facts, 9, &[], &HashMap::new()), "marriage 1: uid=8, 2010-01-02, ANNULLED");
    }
}
