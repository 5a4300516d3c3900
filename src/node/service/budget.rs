//! Enforces an agency's daily call quota and its guess budgets.
//!
//! In a verification, an agency submits *claims* about a person, such as a birth date. A claim that does not match the record is
//! a *failed attempt*. A guess budget limits an agency's failed attempts about one person, so that the agency cannot discover
//! values by trying them.
//!
//! Quotas and budgets are replicated, so they apply across all nodes. Before a node tells the agency which claims matched, it
//! commits all failed attempts of that request in one Raft command (see `guesses.rs`). Correct claims do not use up the budget.
//!
//! A node reserves calls from the daily quota in blocks, so most calls need no Raft command. When half a block is left, it
//! reserves another half in the background, so that calls do not wait for the leader. If the node stops, the unused calls are lost for
//! that day. They are at most 1% of the quota.
//!
//! A partitioned node still serves verifications that allow a stale read, as long as all their claims are correct. If a claim is
//! wrong, the node cannot commit the failed attempt, and returns an error. But the agency can infer from that error that a claim
//! was wrong. The node therefore counts such attempts locally until it can commit them (see `uncounted.rs`).

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_domain::date;
use dancu_domain::policy::{Permissions, budget};
use dancu_messages::{Message, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Agency, AttributeVerdict, Claim, ErrorReason, GuessBudget, PartialDate, Rejection, RequestContext,
    Verdict,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{Charged, Command, GuessRow, Guesses, ReservedCalls};
use dancu_runtime::machine::now_ms;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tonic::Status;

use super::call::Call;
use super::read::AuthorizedView;
use super::status;
use crate::raft::Error;

/// A reservation takes the quota divided by this number, up to the maximum below.
const RESERVATION_DIVISOR: u64 = 100;
const MAX_RESERVATION: u64 = 1000;

/// The calls that this node has reserved from the daily quota of each agency.
pub(super) type Quotas = Mutex<HashMap<String, Arc<tokio::sync::Mutex<ReservedBlock>>>>;

/// Reserved calls that have not been used yet. They expire at the end of the day.
#[derive(Default)]
pub(super) struct ReservedBlock {
    left: u64,
    until_ms: u64,
    /// The quota under which the calls were reserved. A lower one voids them.
    calls_per_day: u64,
    /// The latest reservation, until its calls are needed. It is a task, so that it outlives a caller who stops waiting.
    next: Option<JoinHandle<Result<ReservedCalls, Status>>>,
}

impl ReservedBlock {
    fn expire(&mut self) {
        if now_ms() >= self.until_ms {
            self.left = 0;
        }
    }
}

/// Calls that were taken from a block.
#[derive(Default)]
pub(super) struct Charge(Option<(Arc<tokio::sync::Mutex<ReservedBlock>>, ReservedCalls)>);

impl Charge {
    /// Passes on the outcome of a write. If the leader has shed the write, returns its calls to the block.
    pub fn settle<T>(self, written: Result<T, Error>) -> Result<T, Status> {
        if let (Some((block, taken)), Err(Error::Overloaded { .. })) = (self.0, &written) {
            // Spawned, because a reservation in progress holds the lock.
            tokio::spawn(async move {
                let mut block = block.lock().await;
                if block.until_ms == taken.until_ms {
                    block.left += taken.calls;
                }
            });
        }
        Ok(written?)
    }
}

impl Call {
    /// Charges calls to the agency's quota for today.
    ///
    /// # Errors
    /// `QUOTA`, or the errors of [`Call::write`] when the node must reserve more calls.
    pub(super) async fn charge_quota(
        &self,
        agency: Option<&Arc<Agency>>,
        calls: u64,
    ) -> Result<Charge, Status> {
        agency.map_or(Ok(()), |agency| self.shared.check_share(&agency.agency_id))?;
        match agency.filter(|agency| agency.calls_per_day > 0 && !defect::has(Defect::UnlimitedQuota)) {
            // Boxed, like the future in `charge`: it would otherwise enlarge the future of every lookup, and few lookups need it.
            Some(agency) => Box::pin(self.take_from_quota(agency, calls)).await,
            None => Ok(Charge::default()),
        }
    }

    async fn take_from_quota(&self, agency: &Agency, calls: u64) -> Result<Charge, Status> {
        let shared = {
            let mut blocks = self.shared.quotas.lock();
            blocks.entry(agency.agency_id.clone()).or_default().clone()
        };
        // Only one reservation runs at a time. Calls that wait for the lock then use the block that it reserved.
        let mut block = match shared.clone().try_lock_owned() {
            Ok(block) => block,
            Err(_) => {
                self.withdraw_announcement();
                self.in_time(shared.clone().lock_owned()).await?
            }
        };
        if agency.calls_per_day < block.calls_per_day {
            *block = ReservedBlock::default();
        }
        block.calls_per_day = agency.calls_per_day;
        block.expire();
        if block.left < calls {
            // An earlier failure says nothing about now, so the reservation below is tried in any case.
            drop(self.add_next(&mut block).await?);
            block.expire();
        }
        let size = (agency.calls_per_day / RESERVATION_DIVISOR).clamp(1, MAX_RESERVATION);
        if block.left < calls {
            block.next = Some(self.reserve(agency, (calls - block.left).max(size)));
            self.add_next(&mut block).await??;
        }
        match block.left.checked_sub(calls) {
            Some(left) => {
                block.left = left;
                if left < size / 2 && block.next.is_none() {
                    block.next = Some(self.reserve(agency, size / 2));
                }
                Ok(Charge(Some((shared, ReservedCalls { calls, until_ms: block.until_ms }))))
            }
            None => {
                let wait = Duration::from_millis(block.until_ms.saturating_sub(now_ms()).max(1));
                Err(status::over_quota(agency.calls_per_day, wait))
            }
        }
    }

    fn reserve(&self, agency: &Agency, calls: u64) -> JoinHandle<Result<ReservedCalls, Status>> {
        let reserving = self.write_with_default_deadline(internal_command(agency, Op::ReserveCalls(calls)));
        tokio::spawn(async move {
            match reserving.await? {
                Some(Reply::Reserved(reserved)) => Ok(reserved),
                _ => Err(status::internal_bug("the reply to a reservation has the wrong kind")),
            }
        })
    }

    /// Waits for the latest reservation, if any, and adds it to the block. The inner error is the reservation's, the outer one this call's.
    async fn add_next(&self, block: &mut ReservedBlock) -> Result<Result<(), Status>, Status> {
        let Some(next) = &mut block.next else { return Ok(Ok(())) };
        self.withdraw_announcement();
        let reserved = self.in_time(next).await?;
        block.next = None;
        Ok(reserved.map_err(|_| status::stopping())?.map(|ReservedCalls { calls, until_ms }| {
            (block.left, block.until_ms) = (block.left + calls, until_ms);
        }))
    }

    /// Charges the failed attempts in a response to each person's guess budget. Must complete before the response is sent.
    ///
    /// # Errors
    /// As [`Call::write`].
    pub(super) async fn charge(
        self: &Arc<Self>,
        permissions: &Permissions,
        wrong: FailedAttempts,
    ) -> Result<ChargeOutcome, Status> {
        match permissions.agency().filter(|_| !wrong.new.is_empty()) {
            Some(agency) => Box::pin(self.count(agency.clone(), wrong)).await,
            None => Ok(ChargeOutcome { left: wrong.left, ..ChargeOutcome::default() }),
        }
    }

    async fn count(
        self: &Arc<Self>,
        agency: Arc<Agency>,
        wrong: FailedAttempts,
    ) -> Result<ChargeOutcome, Status> {
        let mut counted = ChargeOutcome { left: wrong.left, ..ChargeOutcome::default() };
        let people: Vec<_> =
            wrong.new.into_iter().map(|(person_uid, claims)| Guesses { person_uid, claims }).collect();
        let charged: Vec<u64> = people.iter().map(|person| person.person_uid).collect();
        let Charged { refused, budgets } = self.commit_guesses(agency, people).await?;
        // A leader that runs the first release does not return the remaining budgets.
        let budgets = budgets.into_iter().map(Some).chain(std::iter::repeat(None));
        for ((uid, refused), budget) in charged.into_iter().zip(refused).zip(budgets) {
            counted.left.remove(&uid);
            if refused {
                counted.refused.insert(uid, budget.unwrap_or_default().until_ms);
            } else if let Some(budget) = budget {
                counted.left.insert(uid, budget);
            }
        }
        Ok(counted)
    }
}

/// Builds an internal command that updates an agency's quota or budgets. It has no request id.
pub(super) fn internal_command(agency: &Agency, op: Op) -> Command {
    let context = RequestContext { agency_id: agency.agency_id.clone(), ..RequestContext::default() };
    Command { context: Some(context), op: Some(op), ..Command::default() }
}

/// The failed verification attempts in one response, by person.
#[derive(Default)]
pub(super) struct FailedAttempts {
    /// Digests of the failed claims that the agency has not made before.
    new: BTreeMap<u64, Vec<u64>>,
    /// The remaining budgets before these attempts are charged.
    left: BTreeMap<u64, GuessBudget>,
}

/// The result of charging failed attempts.
#[derive(Default)]
pub(super) struct ChargeOutcome {
    /// People whose verdicts must be withheld because the budget is exhausted, and the time until which it stays exhausted.
    pub refused: BTreeMap<u64, u64>,
    /// The remaining budgets for the other people.
    pub left: BTreeMap<u64, GuessBudget>,
}

impl FailedAttempts {
    /// Adds every claim whose verdict is `NO_MATCH`.
    pub fn note(
        &mut self,
        uid: u64,
        claims: &[Claim],
        verdicts: &[AttributeVerdict],
        known: &EarlierAttempts,
    ) {
        let wrong = claims.iter().zip(verdicts).filter(|(_, verdict)| verdict.verdict() == Verdict::NoMatch);
        for (claim, _) in wrong {
            self.add(uid, budget::digest_of(uid, claim), known);
        }
    }

    /// Adds one failed attempt by its digest. Used directly for claims that are not about an attribute.
    pub fn add(&mut self, uid: u64, digest: u64, known: &EarlierAttempts) {
        let Some(left) = known.left else { return };
        self.left.insert(uid, left);
        if !known.row.claims.contains(&digest) {
            self.new.entry(uid).or_insert_with(|| known.uncounted.clone()).push(digest);
        }
    }

    /// Merges two collections.
    pub fn and(mut self, others: Self) -> Self {
        self.left.extend(others.left);
        for (uid, claims) in others.new {
            self.new.entry(uid).or_default().extend(claims);
        }
        self
    }
}

/// An agency's earlier failed attempts about one person.
#[derive(Default)]
pub(super) struct EarlierAttempts {
    /// The remaining budget; `None` when guesses are not limited.
    left: Option<GuessBudget>,
    /// The claims counted by the cluster.
    row: GuessRow,
    /// Claims that only this node has counted so far. They are charged together with the next failed attempt.
    uncounted: Vec<u64>,
}

impl AuthorizedView {
    /// Checks that the agency has guess budget left for a person. This rarely needs to read from storage.
    ///
    /// # Errors
    /// As [`AuthorizedView::earlier_attempts`].
    pub fn has_guesses_left(&self, uid: u64) -> Result<Result<(), Rejection>, Status> {
        let Some(agency) = self.permissions().agency() else { return Ok(Ok(())) };
        let counted = self.uncounted.of(&agency.agency_id, uid).is_some_and(|claims| claims.is_empty());
        if counted && !self.may_have_spent(&agency.agency_id, uid) {
            return Ok(Ok(()));
        }
        Ok(self.earlier_attempts(uid)?.map(drop))
    }

    /// Returns the earlier failed attempts of the caller's agency about a person.
    ///
    /// # Errors
    /// `GUESS_BUDGET` when the budget is exhausted. See also [`AuthorizedView::failed`].
    pub fn earlier_attempts(&self, uid: u64) -> Result<Result<EarlierAttempts, Rejection>, Status> {
        let Some(agency) = self.permissions().agency() else { return Ok(Ok(EarlierAttempts::default())) };
        // Read the local count first. A claim that is committed between the two reads then appears in both instead of in neither.
        let uncounted = self.uncounted.of(&agency.agency_id, uid);
        let mut row = budget::live(self.guesses(&agency.agency_id, uid)?, now_ms());
        if let Some(counted) = row.take() {
            let lifted = self.guesses(&agency.agency_id, budget::EVERYONE)?.unwrap_or_default().lifted;
            row = budget::without_lifted(counted, &lifted);
        }
        let until_ms = row.as_ref().map_or(0, budget::until_ms);
        let row = row.filter(|_| !defect::has(Defect::ForgottenGuesses)).unwrap_or_default();
        let Some(uncounted) = uncounted else {
            return Ok(Err(over_budget(until_ms)));
        };
        let new = uncounted.iter().filter(|claim| !row.claims.contains(claim)).count();
        let most = budget::guesses_of(agency);
        if row.spent || (new > 0 && row.claims.len() + new > most) {
            return Ok(Err(over_budget(until_ms)));
        }
        let left = Some(budget::left(&row, most.saturating_sub(new)));
        Ok(Ok(EarlierAttempts { left, row, uncounted }))
    }
}

/// The rejection for a guess budget that is exhausted until `until_ms`, which is 0 if the time is unknown.
pub(super) fn over_budget(until_ms: u64) -> Rejection {
    let detail: Message = match until_ms {
        0 => api::CALLER_GUESS_BUDGET_EXHAUSTED.into(),
        ms => {
            let PartialDate { year, month, day } = date::day_in_viet_nam(ms);
            api::CallerGuessBudgetExhaustedUntil { date: format!("{year}-{month:02}-{day:02}") }.into()
        }
    };
    Rejection { until_ms, ..reject(ErrorReason::GuessBudget, "", detail) }
}
