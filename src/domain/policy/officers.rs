//! The daily limit on the distinct people whom one officer reads.
//!
//! Each policy with a limit has its own count. With a shared count, an officer could first read many people under a generous
//! policy, and then read them again for free under a strict one. A call counts toward every limited policy that covers it.
//!
//! The row lists the people, so counting a person again changes nothing. That makes retries safe without a request id.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{AccessPolicy, ErrorReason, Rejection, RequestContext};
use dancu_proto::store::OfficerReadsRow;

use super::PolicyKey;
use crate::date;

/// The highest limit. Each new person rewrites the officer's row, so the row must stay small.
pub const MAX_PEOPLE_PER_DAY: u32 = 5000;

/// Whether a policy covers only the calls of proven officers. A limit implies this, because a caller can state a new officer in
/// every request.
pub fn requires_officer(policy: &AccessPolicy) -> bool {
    policy.require_officer || policy.people_per_officer_day > 0
}

/// The limit of one policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DailyLimit {
    /// The name of the policy.
    pub policy: String,
    /// The number of people, at least 1.
    pub people: u32,
}

impl DailyLimit {
    /// The limit of a policy, if it has one.
    pub fn of(policy: &AccessPolicy) -> Option<Self> {
        let people = policy.people_per_officer_day;
        (people > 0).then(|| Self { policy: policy.name.clone(), people })
    }

    /// The key of the row for the context's officer.
    pub fn key(&self, context: &RequestContext) -> PolicyKey {
        PolicyKey::OfficerReads {
            agency: context.agency_id.clone(),
            officer: context.officer_id.clone(),
            policy: self.policy.clone(),
        }
    }

    /// Adds people to an officer's row. Returns the new row, or `None` if all of them have been counted today.
    ///
    /// # Errors
    /// `QUOTA`, with the end of the day in `until_ms`, if the new people do not all fit.
    pub fn count(
        &self,
        row: Option<OfficerReadsRow>,
        people: &[u64],
        now_ms: u64,
    ) -> Result<Option<OfficerReadsRow>, Rejection> {
        let mut row = row.filter(|row| now_ms < row.until_ms).unwrap_or_else(|| OfficerReadsRow {
            until_ms: date::end_in_viet_nam(&date::day_in_viet_nam(now_ms)).saturating_add(1),
            people: Vec::new(),
        });
        let before = row.people.len();
        row.people.extend(people);
        row.people.sort_unstable();
        row.people.dedup();
        let (needed, left) =
            (row.people.len().saturating_sub(before), (self.people as usize).saturating_sub(before));
        if needed > left {
            let detail = api::OfficerDailyLimit { policy: &self.policy, limit: self.people, left };
            return Err(Rejection { until_ms: row.until_ms, ..reject(ErrorReason::Quota, "", detail) });
        }
        Ok((needed > 0).then_some(row))
    }
}
