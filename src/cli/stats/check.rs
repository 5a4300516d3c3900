//! `dancu stats --check`: reads every record, checks the invariants between records, and lists probable duplicates
//! (`dancu_domain::consistency`).
//!
//! The report identifies people only by uid, the registry's internal identifier. All records are read as of one revision, so that
//! concurrent writes do not affect the check. The invariants need about half a kilobyte of memory per record. The search for
//! duplicates needs 16 bytes per record, and reads the people who share a name and a birth date a second time.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use dancu_client::Client;
use dancu_domain::command::SKIPPED_UIDS;
use dancu_domain::consistency::duplicates::{Candidate, Namesakes, are_probable_duplicates, linked_mother};
use dancu_domain::consistency::{Finding, Records, Rule};
use dancu_lists::import::progress_bar;
use dancu_messages::api;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::person_result::Result as LookupResult;
use dancu_proto::registry::{Consistency, ErrorReason, Person, ReadOptions};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, grouped, table, yes_or_no};
use dancu_ui::{Failure, time};
use serde_json::{Value, json};

use super::show_progress;
use crate::m;

/// Number of people per request.
const PAGE_SIZE: usize = 500;
/// Number of groups of namesakes that are read and compared together.
const GROUPS: usize = 200;
/// The scan ends after this many consecutive missing uids. Shorter gaps are expected, because an agency may not see everybody.
const MAX_UID_GAP: u64 = 10_000;
/// Maximum number of example uids per rule.
const EXAMPLES: usize = 5;

/// The violated rules, each with the uids of the people who violate it.
type Violations = BTreeMap<Rule, Vec<u64>>;

/// Prints the findings. The exit code is 1 if a rule that allows no exceptions is violated.
///
/// # Errors
/// See [`Failure`].
pub async fn run(client: &Client, output: &Output) -> Result<ExitCode, Failure> {
    let mut reader = Reader {
        client,
        options: ReadOptions::default(),
        first_uids: Vec::new(),
        unchecked: BTreeSet::new(),
    };
    let (mut records, mut namesakes) = (Records::on_map(dancu_ui::places::map()), Namesakes::default());
    scan(&mut reader, &mut records, &mut namesakes).await?;
    let duplicates = find_duplicates(&mut reader, &mut namesakes).await?;
    let mut found = Violations::new();
    for Finding { rule, uid } in records.findings() {
        found.entry(rule).or_default().push(uid);
    }
    let is_consistent = found.keys().all(|rule| !rule.is_certain());
    let verdict = if is_consistent { tr(m::STATS_CONSISTENT) } else { tr(m::STATS_INCONSISTENT) };
    let (revision, unchecked) = (reader.options.revision, reader.unchecked.len() as u64);
    let as_json = || {
        let pair = |(uid, of): &(u64, u64)| json!({ "uid": uid, "duplicate_of": of });
        let duplicates: Vec<Value> = duplicates.iter().map(pair).collect();
        json!({
            "people": records.len(), "unchecked": unchecked, "revision": revision,
            "findings": violations_as_json(&found), "duplicates": duplicates,
        })
    };
    let as_text = || {
        let rules = if found.is_empty() { verdict.to_owned() } else { violations_as_text(&found) };
        if duplicates.is_empty() { rules } else { format!("{rules}\n\n{}", duplicates_as_text(&duplicates)) }
    };
    let summary = || {
        let checked = localize(m::StatsChecked { verdict, records: grouped(records.len() as u64), revision });
        let duplicates = localize(api::DuplicatesChecked { count: grouped(duplicates.len() as u64) });
        let unchecked =
            (unchecked > 0).then(|| localize(api::RecordsUnchecked { count: grouped(unchecked) }));
        [checked, duplicates].into_iter().chain(unchecked).collect::<Vec<_>>().join("\n")
    };
    output.answer(as_json, as_text, summary)?;
    Ok(yes_or_no(is_consistent))
}

/// Reads records by uid, all at the revision of the first response.
struct Reader<'a> {
    client: &'a Client,
    options: ReadOptions,
    /// The first uids of the restored clusters, in ascending order.
    first_uids: Vec<u64>,
    /// The records that have changed since that revision. Reading their earlier version requires the right to history.
    unchecked: BTreeSet<u64>,
}

impl Reader<'_> {
    /// Returns those of the records that exist and that the caller may see.
    async fn read(&mut self, uids: &[u64]) -> Result<BTreeMap<u64, Person>, Failure> {
        let mut people = BTreeMap::new();
        for page in uids.chunks(PAGE_SIZE) {
            let keys = page.iter().map(|uid| Key::PersonUid(*uid).into()).collect();
            let answer = self.client.batch_read(keys, self.options).await?;
            if self.options.revision == 0 {
                let revision = answer.meta.unwrap_or_default().revision;
                self.options =
                    ReadOptions { consistency: Consistency::AsOf.into(), revision, ..self.options };
                self.first_uids = answer.first_uids;
            }
            for (&uid, result) in page.iter().zip(answer.results) {
                match result.result {
                    // The uid of a merged record resolves to the surviving record, which is read under its own uid.
                    Some(LookupResult::Person(person)) if person.uid == uid => {
                        people.insert(uid, person);
                    }
                    Some(LookupResult::Missing(why))
                        if why.reason() == ErrorReason::OperationNotPermitted =>
                    {
                        self.unchecked.insert(uid);
                    }
                    _ => {}
                }
            }
        }
        Ok(people)
    }
}

/// Reads all records that the caller may see.
async fn scan(
    reader: &mut Reader<'_>,
    records: &mut Records,
    namesakes: &mut Namesakes,
) -> Result<(), Failure> {
    let (today, bar) = (time::today(), progress_bar(None));
    // The next uid to read, the last uid that had a record, and the start of the current gap.
    let (mut next, mut last, mut since) = (1, 0, 0);
    loop {
        let uids: Vec<u64> = (next..).take(PAGE_SIZE).collect();
        let people = reader.read(&uids).await?;
        if reader.options.revision == 0 {
            return Ok(());
        }
        for person in people.values() {
            records.put(person, &today);
            namesakes.add(person);
        }
        if let Some(&uid) =
            uids.iter().rfind(|uid| people.contains_key(uid) || reader.unchecked.contains(uid))
        {
            (last, since) = (uid, uid);
        }
        show_progress(&bar, records.len() as u64);
        next += PAGE_SIZE as u64;
        if next > since + MAX_UID_GAP {
            let Some(resumed) = next_range(last, since, &reader.first_uids) else { return Ok(()) };
            (next, since) = (next.max(resumed), resumed);
        }
    }
}

/// The uid at which to look for more records after the gap that began at `since`. `last` is the last uid that had a record.
fn next_range(last: u64, since: u64, first_uids: &[u64]) -> Option<u64> {
    // A cluster that began before cluster version 4 skipped a fixed number of uids, and did not record its first one.
    let skipped = (since == last).then(|| last + SKIPPED_UIDS);
    first_uids.iter().copied().filter(|first| *first > since).chain(skipped).min()
}

/// Reads the namesakes again, a few groups at a time. Returns the uid of each probable duplicate, and that of the oldest record
/// that it matches.
async fn find_duplicates(
    reader: &mut Reader<'_>,
    namesakes: &mut Namesakes,
) -> Result<Vec<(u64, u64)>, Failure> {
    let (mut groups, mut found) = (namesakes.groups(), Vec::new());
    loop {
        let page: Vec<Vec<u64>> = groups.by_ref().take(GROUPS).collect();
        if page.is_empty() {
            found.sort_unstable();
            return Ok(found);
        }
        let people = reader.read(&page.concat()).await?;
        let mothers: Vec<u64> = people.values().filter_map(linked_mother).collect();
        let mothers = reader.read(&mothers).await?;
        for group in &page {
            let group: Vec<Candidate<'_>> = group
                .iter()
                .filter_map(|uid| people.get(uid))
                .map(|person| Candidate {
                    person,
                    mother: linked_mother(person).and_then(|uid| mothers.get(&uid)),
                })
                .collect();
            for (i, later) in group.iter().enumerate() {
                let earlier = group[..i].iter().find(|earlier| are_probable_duplicates(**earlier, *later));
                found.extend(earlier.map(|earlier| (later.person.uid, earlier.person.uid)));
            }
        }
    }
}

fn duplicates_as_text(duplicates: &[(u64, u64)]) -> String {
    let header = [tr(api::DUPLICATES_COLUMN_RECORD), tr(api::DUPLICATES_COLUMN_ORIGINAL)];
    table(&header, duplicates.iter().map(|(uid, of)| vec![uid.to_string(), of.to_string()]).collect())
}

fn violations_as_text(found: &Violations) -> String {
    let row = |(rule, uids): (&Rule, &Vec<u64>)| {
        let kind =
            if rule.is_certain() { tr(m::STATS_FINDING_CERTAIN) } else { tr(m::STATS_FINDING_POSSIBLE) };
        let examples: Vec<String> = uids.iter().take(EXAMPLES).map(u64::to_string).collect();
        vec![kind.to_owned(), localize(rule.message()), grouped(uids.len() as u64), examples.join(" ")]
    };
    let header = [
        tr(m::STATS_COLUMN_KIND),
        tr(m::STATS_COLUMN_RULE),
        tr(m::STATS_COLUMN_PEOPLE),
        tr(m::STATS_COLUMN_EXAMPLES),
    ];
    table(&header, found.iter().map(row).collect())
}

fn violations_as_json(found: &Violations) -> Vec<Value> {
    let finding = |(rule, uids): (&Rule, &Vec<u64>)| {
        let examples: Vec<u64> = uids.iter().copied().take(EXAMPLES).collect();
        json!({ "rule": rule.name(), "certain": rule.is_certain(), "people": uids.len(), "examples": examples })
    };
    found.iter().map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scan_resumes_at_each_restored_cluster() {
        let firsts = [1 << 47, 1 << 48];
        assert_eq!(next_range(5, 5, &firsts), Some(5 + SKIPPED_UIDS));
        assert_eq!(next_range(5, 5 + SKIPPED_UIDS, &firsts), Some(1 << 47));
        assert_eq!(next_range(5, 1 << 47, &firsts), Some(1 << 48));
        assert_eq!(next_range(5, 1 << 48, &firsts), None);
    }
}
