//! Limits what a caller learns from the outcome of a write.
//!
//! A write that is rejected, or that changes nothing, can reveal the contents of a record. An agency could use such writes to
//! guess values, so these writes are subject to the agency's *guess budget*, a limit on its failed guesses about one person
//! (`budget.rs`).
//!
//! The budget is checked before the write is evaluated. A write that changes a record needs no further handling, because it
//! leaves evidence in the record's history. For any other write, and for every check of a write, three things happen before the response is sent:
//!
//! - `domain::policy::refusal` removes from the outcome whatever the caller may not learn.
//! - Failed guesses are charged to the budget.
//! - The people that the outcome refers to are added to the audit record.

use std::sync::Arc;

use dancu_defects::{self as defect, Defect};
use dancu_domain::date::day_in_viet_nam;
use dancu_domain::policy::Permissions;
use dancu_domain::policy::budget::digest_of_write;
use dancu_domain::policy::refusal::{
    Attempt, Directory as _, Disclosed, disclose, disclose_check, is_guess, named, names_outsider,
};
use dancu_domain::protection::Redaction;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{Atomicity, RecordChange, Rejection, RequestContext, WriteOutcome};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, reply};
use dancu_runtime::machine::{self, now_ms};
use tonic::Status;

use super::access_record::AccessRecordBuilder;
use super::budget::{self, FailedAttempts};
use super::call::Call;
use super::read::AuthorizedView;
use super::status;
use crate::raft::{ReadMode, Submission};

/// A write request whose outcome must be redacted.
pub(super) struct WriteRequest {
    context: RequestContext,
    attempt: Attempt,
    /// True if the write is only checked.
    is_check: bool,
}

impl WriteRequest {
    /// Extracts the writes of a command, if its reply needs to be redacted. That is not the case if the command has no writes, or if
    /// every write changed something and the reply reveals nothing else. A check changes nothing.
    pub fn to_redact(command: &mut Submission, is_check: bool, reply: &Reply) -> Option<Self> {
        let is_change = |outcome: &WriteOutcome| match &outcome.outcome {
            Some(Outcome::Written(written)) => !is_check && written.changed && written.unusual.is_empty(),
            _ => false,
        };
        if reply.outcomes().iter().all(is_change) {
            return None;
        }
        let command = Some(command.command()).filter(|command| !command.writes().is_empty())?;
        let (context, writes) = (command.context.clone()?, command.writes().to_vec());
        let all_or_nothing =
            matches!(&command.op, Some(Op::WriteSet(set)) if set.atomicity() != Atomicity::Each);
        let (confirmed, seen_revision) = (context.confirmed().collect(), context.seen_revision);
        let attempt = Attempt { writes, all_or_nothing, confirmed, seen_revision, time_ms: now_ms() };
        Some(Self { context, attempt, is_check })
    }
}

/// Removes uids and record revisions from a reply, for an agency that identifies people only by tokens.
pub(super) fn without_uids(mut reply: Reply) -> Reply {
    let clear = |outcome: &mut WriteOutcome| match &mut outcome.outcome {
        Some(Outcome::Written(written)) => {
            (written.person_uid, written.record_revision) = (0, 0);
            written.others.clear();
        }
        Some(Outcome::Rejected(why)) => (why.person_uid, why.current_record_revision) = (0, 0),
        None => {}
    };
    reply.outcomes_mut().iter_mut().for_each(clear);
    if let Some(reply::Reply::Consent(consent)) = &mut reply.reply {
        consent.person_uid = 0;
    }
    reply
}

impl Call {
    /// Checks that the agency has guess budget left for the people that its writes refer to. This applies only to writes whose
    /// rejection reason the agency may not read. The check must precede the write, because afterward the agency could tell an
    /// applied write from a rejected one.
    ///
    /// # Errors
    /// `GUESS_BUDGET`.
    pub(super) async fn check_guess_budget(&self, command: &Command) -> Result<(), Status> {
        let Some(context) = &command.context else { return Ok(()) };
        let is_naming = command.writes().iter().any(|write| !named(write).is_empty());
        if !self.needs_permissions() || !is_naming {
            return Ok(());
        }
        // If the node has no state or the agency is not authorized, the write itself reports that.
        let Ok(reading) = self.reading(ReadMode::AtLeast(1)).await else { return Ok(()) };
        let record = AccessRecordBuilder::default();
        let Ok(view) = AuthorizedView::of(reading, record, Some(context), self.shared.uncounted.clone())
        else {
            return Ok(());
        };
        let mut guessed = Vec::new();
        for write in command.writes() {
            if is_guess(write, context.seen_revision, view.permissions())
                || names_outsider(&view, view.permissions(), write)?
            {
                guessed.extend(named(write));
            }
        }
        for (field, key) in guessed {
            if let Ok((uid, _)) = view.find(&key, &field, true)?
                && let Err(refused) = view.has_guesses_left(uid)?
            {
                return Err(view.refusal(&Rejection { field, ..refused }));
            }
        }
        Ok(())
    }

    /// Reduces the reply to what the caller may learn, and adds the people that it refers to to `record`.
    ///
    /// # Errors
    /// See [`crate::raft::Error`]. If the failed attempts cannot be counted, the reply is withheld.
    pub(super) async fn redacted_reply(
        self: &Arc<Self>,
        asked: WriteRequest,
        reply: &Reply,
        record: &AccessRecordBuilder,
    ) -> Result<Reply, Status> {
        let mut answer = reply.clone();
        if defect::has(Defect::ReasonsForAll) {
            return Ok(answer);
        }
        let reading = self.reading(ReadMode::Linearizable).await?;
        let asker = self.needs_permissions().then_some(&asked.context);
        let view = AuthorizedView::of(reading, record.clone(), asker, self.shared.uncounted.clone())?;
        let permissions = view.permissions().clone();
        let outcomes = reply.outcomes().to_vec();
        let judged = machine::blocking(move || redact_outcomes(&view, &asked, outcomes)).await;
        let (mut told, wrong) =
            judged.map_err(|_| status::internal_bug("the thread of a refusal panicked"))??;
        record.add_people(&told.people);
        if let Some(reply::Reply::Checked(checked)) = &reply.reply {
            self.account_for_preview(&checked.changes, &permissions, record).await?;
        }
        let counted = self.charge(&permissions, wrong).await?;
        for (position, people) in told.guesses {
            if let Some(until_ms) = people.iter().find_map(|uid| counted.refused.get(uid)) {
                told.outcomes[position] = budget::over_budget(*until_ms).into();
            }
        }
        answer.outcomes_mut().iter_mut().zip(told.outcomes).for_each(|(outcome, told)| *outcome = told);
        Ok(answer)
    }

    /// A preview shows records, so it is audited and counted like a read of them.
    async fn account_for_preview(
        &self,
        changes: &[RecordChange],
        permissions: &Permissions,
        record: &AccessRecordBuilder,
    ) -> Result<(), Status> {
        let shown = || changes.iter().filter_map(|change| change.before.as_ref());
        let people: Vec<u64> = shown().map(|person| person.uid).collect();
        record.add_people(&people.iter().copied().collect());
        let today = day_in_viet_nam(now_ms());
        for person in shown().filter(|person| Redaction::of(person, &today).is_active()) {
            record
                .record()
                .persons
                .iter_mut()
                .filter(|it| it.uid == person.uid)
                .for_each(|it| it.through_protection = true);
        }
        if people.is_empty() || permissions.daily_limits().is_empty() {
            return Ok(());
        }
        self.count_reads(permissions.daily_limits(), &people).await
    }
}

/// Returns the outcomes as the caller may see them, and the failed attempts among them.
fn redact_outcomes(
    view: &AuthorizedView,
    asked: &WriteRequest,
    outcomes: Vec<WriteOutcome>,
) -> Result<(Disclosed, FailedAttempts), Status> {
    let attempt = &asked.attempt;
    let disclose = if asked.is_check { disclose_check } else { disclose };
    let mut told = disclose(view, view.permissions(), attempt, outcomes)?;
    let mut wrong = FailedAttempts::default();
    for (position, people) in &told.guesses {
        let claim = attempt.claim(*position);
        for uid in people {
            match view.earlier_attempts(*uid)? {
                Ok(known) => wrong.add(*uid, digest_of_write(*uid, &claim), &known),
                Err(refused) => told.outcomes[*position] = refused.into(),
            }
        }
    }
    Ok((told, wrong))
}
