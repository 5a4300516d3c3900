//! The write path of a [`Call`]. It checks the agency's daily quota and its guess budget (the limit on failed verification
//! attempts), proposes the command, limits what the reply reveals to the caller, and writes the audit record.

use std::sync::Arc;
use std::time::Duration;

use dancu_methods::Method;
use dancu_proto::error::localizable;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{AccessRecord, RequestContext};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, reply};
use dancu_runtime::tls::Principal;
use dancu_runtime::trace;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tonic::Status;

use super::{Call, until};
use crate::raft::{Bulk, Error, Node, Submission};
use crate::service::access_record::AccessRecordBuilder;
use crate::service::budget::Charge;
use crate::service::caller::Caller;
use crate::service::refusal::{self, WriteRequest};
use crate::service::status;
use crate::service::write_audit::WriteAudit;

/// A larger batch is bulk work. The people of one household fit.
const MAX_INTERACTIVE_WRITES: usize = 16;

impl Call {
    /// Proposes the caller's command and waits until it is applied. The agency's permissions are checked where the command is
    /// decided, so the result is the same on every node. Returns the reply and the registry's revision after the command.
    ///
    /// # Errors
    /// The reason why the command was rejected. See also [`Error`] and [`Call::charge_quota`].
    pub(in crate::service) fn write(
        &self,
        context: Option<RequestContext>,
        op: Op,
    ) -> impl Future<Output = Result<(reply::Reply, u64), Status>> {
        // Boxed before the future exists, because each level of futures would otherwise hold its own copy of the command.
        self.propose(Box::new(Command { context, op: Some(op), ..Command::default() }))
    }

    /// Like [`Call::write`], for a command with further options.
    ///
    /// # Errors
    /// As [`Call::write`].
    pub(in crate::service) fn propose(
        &self,
        mut command: Box<Command>,
    ) -> impl Future<Output = Result<(reply::Reply, u64), Status>> {
        if !matches!(command.op, Some(Op::CheckWrite(_))) {
            command.sender = Some(self.shared.sender(&self.connection, self.method));
        }
        self.applied(command).map(|applied| {
            let Reply { reply, revision } = with_message_ids(self.hide_uids(applied?));
            match reply {
                Some(reply::Reply::Rejected(rejection)) => Err(status::rejected_at(&rejection, revision)),
                Some(reply) => Ok((reply, revision)),
                None => Err(status::internal_bug("a command has no reply")),
            }
        })
    }

    async fn applied(&self, mut command: Box<Command>) -> Result<Reply, Status> {
        self.withdraw_announcement();
        self.shared.check_forwarding(&command)?;
        let audit = WriteAudit::of(&command);
        self.shared.record_gateway(self.method, &self.connection, &audit)?;
        let charge = self.check_budgets(&mut command).await;
        let mut command = Submission::new(command);
        let written = match charge {
            Err(why) => Err(why),
            Ok(charge) if audit.has_no_history => {
                // Spawned, so that the write is audited even if the caller disconnects.
                let (shared, connection, method) =
                    (self.shared.clone(), self.connection.clone(), self.method);
                let deadline = self.deadline;
                let writing = tokio::spawn(trace::inherit(async move {
                    let written = until(deadline, submit(&shared.node, &mut command, deadline)).await;
                    let written = written.and_then(|written| shared.unless_referred(charge.settle(written)?));
                    shared.record_write(
                        method,
                        &connection,
                        audit,
                        AccessRecord::default(),
                        written.as_ref(),
                    )?;
                    written
                }));
                return writing.await.unwrap_or_else(|_| Err(status::stopping()));
            }
            // Both enforce the deadline themselves, so a second timer is unnecessary.
            Ok(charge) => charge.settle(match self.as_bulk(command.command()) {
                Some(bulk) => submit_bulk(&self.shared.node, &mut command, bulk).await,
                None => submit(&self.shared.node, &mut command, self.deadline).await,
            }),
        };
        let written = written.and_then(|reply| self.shared.unless_referred(reply));
        let asked = written
            .as_ref()
            .ok()
            .and_then(|reply| WriteRequest::to_redact(&mut command, audit.is_check, reply));
        match (written, asked) {
            (Ok(reply), Some(asked)) => {
                let redacting = self.redact_and_audit(audit, asked, reply);
                redacting.await.unwrap_or_else(|_| Err(status::stopping()))
            }
            (written, _) => {
                let nobody = AccessRecord::default();
                self.shared.record_write(self.method, &self.connection, audit, nobody, written.as_ref())?;
                written
            }
        }
    }

    /// Removes the uids from a reply if the caller is an agency that identifies people only by tokens.
    fn hide_uids(&self, reply: Reply) -> Reply {
        let Caller::Known(Principal::Agency(id)) = self.caller() else { return reply };
        let policies = self.shared.node.policies().unwrap_or_default();
        let is_by_tokens = policies.agency(id).is_some_and(|agency| policies.knows_by_tokens_alone(agency));
        if is_by_tokens { refusal::without_uids(reply) } else { reply }
    }

    /// Reduces a reply to what the caller may learn, and audits it along with the people that it refers to.
    fn redact_and_audit(
        &self,
        audit: WriteAudit,
        asked: WriteRequest,
        reply: Reply,
    ) -> JoinHandle<Result<Reply, Status>> {
        // Spawned, because a caller can infer a rejection without waiting for the response.
        let call = self.detached();
        tokio::spawn(trace::inherit(async move {
            let seen = AccessRecordBuilder::default();
            let told = call.redacted_reply(asked, &reply, &seen).await;
            let seen = std::mem::take(&mut *seen.record());
            // Record the reason that the caller receives, not the full one: this record is disclosed to the data subject, and
            // therefore also to the agency that requests the disclosure for them.
            // A write whose reply is withheld has still been decided, whereas a check has then told the caller nothing.
            let outcome = if audit.is_check { told.as_ref() } else { Ok(told.as_ref().unwrap_or(&reply)) };
            call.shared.record_write(call.method, &call.connection, audit, seen, outcome)?;
            told
        }))
    }

    /// Proposes an internal command, which needs no authorization.
    ///
    /// # Errors
    /// See [`crate::raft::Error`].
    pub(in crate::service) async fn write_internal(
        &self,
        command: Command,
    ) -> Result<Option<reply::Reply>, Status> {
        self.withdraw_announcement();
        // Boxed, because a write's future is large and would enlarge the future of every lookup, although most lookups never write.
        self.in_time(Box::pin(self.shared.commit_charge(command, self.deadline))).await?
    }

    /// As [`Call::write_internal`], with the default deadline instead of this call's.
    ///
    /// # Errors
    /// See [`crate::raft::Error`].
    pub(in crate::service) fn write_with_default_deadline(
        &self,
        command: Command,
    ) -> BoxFuture<'static, Result<Option<reply::Reply>, Status>> {
        let deadline = Instant::now() + Duration::from_millis(self.shared.limits.default_deadline_ms);
        let shared = self.shared.clone();
        Box::pin(async move { until(deadline, shared.commit_charge(command, deadline)).await? })
    }

    /// If the caller is an authenticated agency, checks its guess budget, charges its quota, and marks the command as requiring
    /// authorization.
    async fn check_budgets(&self, command: &mut Command) -> Result<Charge, Status> {
        let Caller::Known(Principal::Agency(id)) = self.caller() else { return Ok(Charge::default()) };
        Box::pin(self.check_guess_budget(command)).await?;
        let policies = self.shared.node.policies()?;
        command.licensed = true;
        let calls = match &command.op {
            // The verifications have been charged, and an agency must always be able to unsubscribe.
            Some(Op::ChangeSubscriptions(asked)) => {
                asked.changes.iter().filter(|change| change.renews).count()
            }
            _ => command.writes().len().max(1),
        };
        self.charge_quota(policies.agency(id), calls as u64).await
    }

    /// Copies the call for work that continues without the caller. The copy has the default deadline and no permits.
    fn detached(&self) -> Arc<Self> {
        Arc::new(Self {
            shared: self.shared.clone(),
            deadline: Instant::now() + Duration::from_millis(self.shared.limits.default_deadline_ms),
            connection: self.connection.clone(),
            method: self.method,
            correlated: self.correlated,
            ticket: None,
            announced: None.into(),
            _caller: None,
        })
    }

    /// How the command waits if it is bulk work.
    fn as_bulk(&self, command: &Command) -> Option<Bulk> {
        let size = match &command.op {
            Some(Op::ChangeSubscriptions(asked)) => asked.changes.len(),
            _ => command.writes().len(),
        };
        match self.method {
            Method::PopulationRegistryImport => {
                Some(Bulk::Chunk(Duration::from_millis(self.shared.limits.max_deadline_ms)))
            }
            Method::PopulationRegistryWriteStream => Some(Bulk::Streamed(self.deadline - Instant::now())),
            _ => (size > MAX_INTERACTIVE_WRITES).then_some(Bulk::Batch(self.deadline)),
        }
    }
}

async fn submit_bulk(node: &Node, command: &mut Submission, bulk: Bulk) -> Result<Reply, Error> {
    node.replica()?.submit_bulk(command, bulk).await
}

async fn submit(node: &Node, command: &mut Submission, deadline: Instant) -> Result<Reply, Error> {
    node.replica()?.submit(command, deadline).await
}

/// Adds the message id to each rejected write that has only its English text. That is the case if an earlier version decided the
/// write, or if every node decided it (see `domain::level`).
fn with_message_ids(mut reply: Reply) -> Reply {
    for outcome in reply.outcomes_mut() {
        if let Some(Outcome::Rejected(rejection)) = &mut outcome.outcome
            && rejection.localizable.is_none()
        {
            rejection.localizable = localizable(&rejection.message()).map(Box::new);
        }
    }
    reply
}
