//! `dancu stats --check`: reads every record and checks the invariants between records (`dancu_domain::consistency`).
//!
//! The report identifies people only by uid, the registry's internal identifier. All records are read as of one revision, so that
//! concurrent writes do not affect the check. About half a kilobyte per record stays in memory until the check ends.

use std::collections::BTreeMap;
use std::process::ExitCode;

use dancu_client::Client;
use dancu_domain::command::SKIPPED_UIDS;
use dancu_domain::consistency::{Finding, Records, Rule};
use dancu_lists::import::progress_bar;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::person_result::Result as LookupResult;
use dancu_proto::registry::{Consistency, PersonKey, ReadOptions};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, grouped, table, yes_or_no};
use dancu_ui::{Failure, time};
use serde_json::{Value, json};

use super::show_progress;
use crate::m;

/// Number of people per request.
const PAGE_SIZE: u64 = 500;
/// The scan ends after this many consecutive missing uids. Shorter gaps are expected, because an agency may not see everybody.
const MAX_UID_GAP: u64 = 10_000;
/// Maximum number of example uids per rule.
const EXAMPLES: usize = 5;

/// Prints the findings. The exit code is 1 if a rule that allows no exceptions is violated.
///
/// # Errors
/// See [`Failure`].
pub async fn run(client: &Client, output: &Output) -> Result<ExitCode, Failure> {
    let mut records = Records::default();
    let revision = read(client, &mut records).await?;
    let mut found: BTreeMap<Rule, Vec<u64>> = BTreeMap::new();
    for Finding { rule, uid } in records.findings() {
        found.entry(rule).or_default().push(uid);
    }
    let is_consistent = found.keys().all(|rule| !rule.is_certain());
    let verdict = if is_consistent { tr(m::STATS_CONSISTENT) } else { tr(m::STATS_INCONSISTENT) };
    output.answer(
        || as_json(&found, records.len(), revision),
        || if found.is_empty() { verdict.to_owned() } else { as_text(&found) },
        || localize(m::StatsChecked { verdict, records: grouped(records.len() as u64), revision }),
    )?;
    Ok(yes_or_no(is_consistent))
}

/// Reads all records that the caller may see, and returns the revision at which they were read.
async fn read(client: &Client, records: &mut Records) -> Result<u64, Failure> {
    let today = time::today();
    let (mut options, bar) = (ReadOptions::default(), progress_bar(None));
    // The next uid to read, the last uid that had a record, and the start of the current gap.
    let (mut next, mut last, mut since) = (1, 0, 0);
    loop {
        let key = |uid| PersonKey { key: Some(Key::PersonUid(uid)) };
        let answer = client.batch_read((next..next + PAGE_SIZE).map(key).collect(), options).await?;
        if options.revision == 0 {
            let revision = answer.meta.unwrap_or_default().revision;
            options = ReadOptions { consistency: Consistency::AsOf.into(), revision, ..options };
        }
        if options.revision == 0 {
            return Ok(0);
        }
        for (uid, result) in (next..).zip(answer.results) {
            // The uid of a merged record resolves to the surviving record, which is read under its own uid.
            if let Some(LookupResult::Person(person)) = result.result
                && person.uid == uid
            {
                records.put(&person, &today);
                (last, since) = (uid, uid);
            }
        }
        show_progress(&bar, records.len() as u64);
        next += PAGE_SIZE;
        if next > since + MAX_UID_GAP {
            if since > last || last == 0 {
                return Ok(options.revision);
            }
            // A recovered cluster skips a range of uids, so look for more records after that range.
            next = last + SKIPPED_UIDS;
            since = next;
        }
    }
}

fn as_text(found: &BTreeMap<Rule, Vec<u64>>) -> String {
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

fn as_json(found: &BTreeMap<Rule, Vec<u64>>, people: usize, revision: u64) -> Value {
    let finding = |(rule, uids): (&Rule, &Vec<u64>)| {
        let examples: Vec<u64> = uids.iter().copied().take(EXAMPLES).collect();
        json!({ "rule": rule.name(), "certain": rule.is_certain(), "people": uids.len(), "examples": examples })
    };
    let findings: Vec<Value> = found.iter().map(finding).collect();
    json!({ "people": people, "revision": revision, "findings": findings })
}
