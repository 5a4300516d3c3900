//! The daily limit on the distinct people whom one officer reads.
//!
//! Each policy with a limit has its own count. With a shared count, an officer could first read many people under a generous
//! policy, and then read them again for free under a strict one. A call counts toward every limited policy that covers it.
//!
//! The row lists the people, so counting a person again changes nothing. That makes retries safe without a request id.

use dancu_defects::{self as defect, Defect};
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{AccessPolicy, ErrorReason, Rejection, RequestContext};
use dancu_proto::store::OfficerReadsRow;

use crate::date;
use crate::rows::{PolicyKey, RowKey, stored_as};

/// The highest limit. Each new person rewrites the officer's row, so the row must stay small.
pub const MAX_PEOPLE_PER_DAY: u32 = 5000;

/// Whether a policy covers only the calls of proven officers. A limit implies this, because a caller can state a new officer in
/// every request.
pub fn requires_officer(policy: &AccessPolicy) -> bool {
    policy.require_officer || policy.people_per_officer_day > 0 || !policy.roles.is_empty()
}

/// The limit of one policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DailyLimit {
    /// The name of the policy.
    pub policy: String,
    /// The number of people, at least 1.
    pub people: u32,
}

/// The people whom a call's officer has read under a policy.
#[doc(hidden)]
pub struct OfficerReadsKey<'a> {
    pub context: &'a RequestContext,
    pub policy: &'a str,
}

impl RowKey for OfficerReadsKey<'_> {
    stored_as!(OfficerReads(OfficerReadsRow));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::OfficerReads {
            agency: self.context.agency_id.clone(),
            officer: self.context.officer_id.clone(),
            policy: self.policy.to_owned(),
        }
    }
}

impl DailyLimit {
    /// The limit of a policy, if it has one.
    pub fn of(policy: &AccessPolicy) -> Option<Self> {
        let people = policy.people_per_officer_day;
        (people > 0).then(|| Self { policy: policy.name.clone(), people })
    }

    /// The key of the row for the context's officer.
    pub fn key(&self, context: &RequestContext) -> PolicyKey {
        OfficerReadsKey { context, policy: &self.policy }.untyped()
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
        if needed > left && !defect::has(Defect::UnlimitedOfficer) {
            let detail = api::OfficerDailyLimit { policy: &self.policy, limit: self.people, left };
            return Err(Rejection { until_ms: row.until_ms, ..reject(ErrorReason::Quota, "", detail) });
        }
        Ok((needed > 0).then_some(row))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use dancu_proto::registry::{Agency, ExplainRequest, PersonField};
    use dancu_proto::store::PolicyRow;
    use dancu_proto::store::policy_row::Row;

    use super::*;
    use crate::policy::{Policies, check, explain};

    /// 2026-01-01T00:00:00+07:00.
    const MIDNIGHT_MS: u64 = 1_767_200_400_000;
    const DAY_MS: u64 = 86_400_000;

    fn policy(name: &str, field: PersonField) -> AccessPolicy {
        AccessPolicy {
            name: name.into(),
            law: "a law".into(),
            purposes: vec!["*".into()],
            legal_bases: vec![0],
            read: vec![field.into()],
            ..AccessPolicy::default()
        }
    }

    fn strict() -> AccessPolicy {
        policy("strict", PersonField::PermanentResidence)
    }

    fn agency_with(policies: &[AccessPolicy]) -> Policies {
        let names = policies.iter().map(|policy| policy.name.clone()).collect();
        let agency = Row::Agency(Agency { agency_id: "A".into(), policies: names, ..Agency::default() });
        let rows = policies.iter().cloned().map(Row::Policy).chain([agency]);
        rows.fold(Policies::default(), |all, row| all.with(&PolicyRow { row: Some(row) }))
    }

    fn context(officer_proven: bool, case_id: &str) -> RequestContext {
        RequestContext {
            officer_id: "7".into(),
            officer_proven,
            case_id: case_id.into(),
            ..Default::default()
        }
    }

    #[test]
    fn lax_policy_does_not_open_the_fields_of_a_strict_one() {
        for (strict, lacking, field, hint) in [
            (
                AccessPolicy { require_officer: true, ..strict() },
                context(false, "1"),
                "officer_id",
                "certificate",
            ),
            (
                AccessPolicy { people_per_officer_day: 9, ..strict() },
                context(false, "1"),
                "officer_id",
                "certificate",
            ),
            (AccessPolicy { require_case: true, ..strict() }, context(true, ""), "case_id", "case number"),
        ] {
            let strict = AccessPolicy { require_living: true, ..strict };
            let alone = agency_with(std::slice::from_ref(&strict)).covering("A", &lacking, 1).unwrap_err();
            assert_eq!(
                (alone.reason(), alone.field),
                (ErrorReason::PurposeNotLicensed, format!("context.{field}"))
            );

            let both = agency_with(&[policy("lax", PersonField::BirthName), strict]);
            let permissions = both.covering("A", &lacking, 1).unwrap();
            assert!(
                permissions.may_read(&[PersonField::BirthName], "").is_ok() && permissions.requires_living()
            );
            let denied = permissions.may_read(&[PersonField::PermanentResidence], "").unwrap_err();
            assert!(denied.detail.contains(hint), "{denied:?}");

            let read = vec![PersonField::PermanentResidence.into()];
            for (context, permitted) in [(lacking, false), (context(true, "1"), true)] {
                let request =
                    ExplainRequest { context: Some(context), read: read.clone(), ..Default::default() };
                assert_eq!(explain(&both, "A", &request, |_| None, 1).permitted, permitted);
            }
        }
    }

    #[test]
    fn every_covering_policy_keeps_its_limit() {
        let limited = |name, people| AccessPolicy {
            people_per_officer_day: people,
            ..policy(name, PersonField::Gender)
        };
        let all = agency_with(&[limited("few", 2), limited("all", 0), limited("many", 900)]);
        let permissions = all.covering("A", &context(true, ""), 1).unwrap();
        let limits: Vec<_> =
            permissions.daily_limits().iter().map(|it| (it.policy.as_str(), it.people)).collect();
        assert_eq!(limits, [("few", 2), ("many", 900)]);
        assert!(check::policy(&limited("most", MAX_PEOPLE_PER_DAY)).is_ok());
        assert!(check::policy(&limited("more", MAX_PEOPLE_PER_DAY + 1)).is_err());
    }

    #[test]
    fn count_restarts_at_midnight_in_viet_nam() {
        let limit = DailyLimit { policy: "p".into(), people: 1 };
        let row = limit.count(None, &[1], MIDNIGHT_MS - DAY_MS).unwrap();
        assert_eq!(limit.count(row.clone(), &[2], MIDNIGHT_MS - 1).unwrap_err().until_ms, MIDNIGHT_MS);
        let next = limit.count(row, &[2], MIDNIGHT_MS).unwrap();
        assert_eq!(next, Some(OfficerReadsRow { until_ms: MIDNIGHT_MS + DAY_MS, people: vec![2] }));
    }

    #[test]
    fn lowered_limit_still_admits_the_people_already_read() {
        let row = DailyLimit { policy: "p".into(), people: 3 }.count(None, &[1, 2, 3], 1).unwrap();
        let lowered = DailyLimit { policy: "p".into(), people: 1 };
        assert_eq!(lowered.count(row.clone(), &[3, 1], 1), Ok(None));
        assert!(lowered.count(row, &[3, 4], 1).is_err());
    }

    /// Tries sequences of three requests about any subset of four people, on the same day or on the next.
    #[test]
    fn request_is_admitted_exactly_if_the_people_of_the_day_fit() {
        for (most, sequence) in (1..=3).flat_map(|most| (0..1_u64 << 15).step_by(7).map(move |it| (most, it)))
        {
            let limit = DailyLimit { policy: "p".into(), people: most };
            let (mut row, mut now_ms, mut today) = (None, MIDNIGHT_MS, BTreeSet::new());
            for step in [sequence, sequence >> 5, sequence >> 10] {
                if step & 16 != 0 {
                    now_ms += DAY_MS;
                    today.clear();
                }
                let people: Vec<u64> = (0..4).filter(|bit| (step >> bit) & 1 != 0).collect();
                let all: BTreeSet<u64> = today.iter().chain(&people).copied().collect();
                let counted = limit.count(row.clone(), &people, now_ms);
                assert_eq!(counted.is_ok(), all.len() <= most as usize, "{most} {sequence:b}");
                if let Ok(after) = counted {
                    (row, today) = (after.or(row), all);
                }
            }
        }
    }
}
