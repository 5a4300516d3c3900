//! Counts the accesses in the audit trail by caller, by API method, by day, and by the administrative procedure (such as opening
//! a bank account) for which the data was accessed.

use std::collections::BTreeMap;
use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::{AccessRecord, LogCoverage, QueryAccessesRequest, Verdict};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::words::Names;
use crate::json::joined;
use crate::language::tr;
use crate::output::{grouped, table};
use crate::{m, time};

/// Maximum number of accesses per request.
const PAGE_SIZE: u32 = 500;

/// Maximum number of rows in the table. Callers supply procedure codes as free text, so nothing else bounds the number.
pub const MOST: usize = 10_000;

/// The key by which accesses are grouped: caller, procedure and method.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Use {
    /// The agency by name and id, or another caller.
    pub caller: String,
    /// The code of the procedure.
    pub procedure: String,
    /// The gRPC method, for example `Verification/Verify`.
    pub method: String,
}

/// Access counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// All calls.
    pub calls: u64,
    /// Calls that were rejected.
    pub refused: u64,
    /// Claims that did not match.
    pub mismatches: u64,
    /// People accessed. A person is counted once for each access.
    pub people: u64,
}

impl Counts {
    fn add(&mut self, access: &AccessRecord) {
        let verdicts = access.persons.iter().flat_map(|person| &person.verdicts);
        self.calls += 1;
        self.refused += u64::from(access.code != 0);
        self.mismatches += verdicts.filter(|verdict| **verdict == Verdict::NoMatch as i32).count() as u64;
        self.people += access.persons.len() as u64;
    }
}

/// The access counts for a period.
#[derive(Default)]
pub struct Uses {
    /// By caller, procedure and method.
    pub by_use: BTreeMap<Use, Counts>,
    /// By day in Viet Nam: see [`time::day`].
    pub by_day: BTreeMap<u64, Counts>,
    /// How much of each log was searched.
    pub coverage: Vec<LogCoverage>,
    /// The time of the oldest access that was counted, if the counting ended early.
    pub ended_at_ms: Option<u64>,
}

impl Uses {
    /// Counts the accesses that match a query, newest first and page by page. Stops early when `timeout` elapses or the table is
    /// full.
    ///
    /// # Errors
    /// As [`Client::query_accesses`].
    pub async fn count(
        client: &Client,
        names: &Names,
        mut query: QueryAccessesRequest,
        timeout: Duration,
    ) -> Result<Self, ClientError> {
        query.limit = PAGE_SIZE;
        let (end, mut uses, mut oldest_ms) = (Instant::now() + timeout, Self::default(), 0);
        loop {
            let Ok(answer) = timeout_at(end, client.query_accesses(query.clone())).await else { break };
            let answer = answer?;
            super::lost::next_page(&mut uses.coverage, answer.coverage);
            for access in &answer.accesses {
                uses.add(access, names);
                oldest_ms = access.time_ms;
            }
            query.page = answer.next_page;
            if query.page.is_empty() {
                return Ok(uses);
            }
            if uses.is_full() {
                break;
            }
        }
        uses.ended_at_ms = Some(oldest_ms);
        Ok(uses)
    }

    fn add(&mut self, access: &AccessRecord, names: &Names) {
        // Before cluster version 4, this record named the gateway of a write. It does not mean that the write was applied.
        if access.result == "SUBMITTED" {
            return;
        }
        let context = access.context.clone().unwrap_or_default();
        let caller = names.caller(access, &context);
        let of = Use { caller, procedure: context.procedure_code, method: access.method.clone() };
        self.by_use.entry(of).or_default().add(access);
        self.by_day.entry(time::day(access.time_ms)).or_default().add(access);
    }

    /// Whether the table has exceeded [`MOST`] rows.
    pub fn is_full(&self) -> bool {
        self.by_use.len() > MOST
    }

    pub fn json(&self) -> Vec<Value> {
        self.by_use.iter().map(|(of, counts)| joined(json!(of), json!(counts))).collect()
    }

    pub fn text(&self) -> String {
        let row = |(of, counts): (&Use, &Counts)| {
            let numbers = [counts.calls, counts.refused, counts.mismatches, counts.people].map(grouped);
            [of.caller.clone(), of.procedure.clone(), of.method.clone()].into_iter().chain(numbers).collect()
        };
        let header = [
            m::AUDIT_COLUMN_CALLER,
            m::AUDIT_COLUMN_PROCEDURE,
            m::AUDIT_COLUMN_METHOD,
            m::AUDIT_COLUMN_CALLS,
            m::AUDIT_COLUMN_REFUSED,
            m::AUDIT_COLUMN_MISMATCHES,
            m::AUDIT_COLUMN_PEOPLE,
        ];
        table(&header.map(tr), self.by_use.iter().map(row).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use dancu_proto::registry::{AccessedPerson, RequestContext};

    #[test]
    fn uses_are_counted_by_agency_procedure_and_method() {
        let access = |caller: &str, procedure: &str, code: u32| AccessRecord {
            caller: caller.into(),
            method: "Verification/Verify".into(),
            context: Some(RequestContext { procedure_code: procedure.into(), ..RequestContext::default() }),
            persons: vec![
                AccessedPerson {
                    verdicts: vec![Verdict::Match.into(), Verdict::NoMatch.into()],
                    ..AccessedPerson::default()
                };
                usize::from(code == 0)
            ],
            code,
            ..AccessRecord::default()
        };
        let (mut uses, names) = (Uses::default(), Names::default());
        for access in [access("agency A", "1.1", 0), access("agency A", "1.1", 7), access("agency B", "", 0)]
        {
            uses.add(&access, &names);
            uses.add(&AccessRecord { result: "SUBMITTED".into(), code: 0, ..access }, &names);
        }
        let expected = json!({
            "caller": "agency A", "procedure": "1.1", "method": "Verification/Verify", "calls": 2, "refused": 1,
            "mismatches": 1, "people": 1,
        });
        assert_eq!((uses.json().len(), &uses.json()[0]), (2, &expected));
        assert_eq!(uses.by_day.values().map(|counts| counts.calls).collect::<Vec<_>>(), [3]);
        for number in 0..MOST {
            uses.add(&access("agency C", &number.to_string(), 0), &names);
            assert_eq!(uses.is_full(), number + 3 > MOST, "{number}");
        }
    }
}
