//! The writes of a call: its licence and budget before, what the caller may learn afterwards, and the audit record.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::registry::{AccessRecord, RequestContext};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, reply};
use dancu_runtime::tls::Principal;
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{Call, until};
use crate::raft::Error;
use crate::service::access_record::AccessRecordBuilder;
use crate::service::caller::Caller;
use crate::service::dispatch::IMPORT;
use crate::service::refusal::{self, Asked};
use crate::service::status;
use crate::service::write_audit::WriteAudit;

impl Call {
    /// Has the cluster apply a command of the caller. The agency's licence is checked where the command is decided, with the same
    /// result on every node. Returns the reply, and the registry's revision after it.
    ///
    /// # Errors
    /// The reason of a rejected command; see [`Error`], and [`Call::spend`].
    pub(in crate::service) async fn write(
        &self,
        context: Option<RequestContext>,
        op: Op,
    ) -> Result<(reply::Reply, u64), Status> {
        let command = Command { context, op: Some(op), ..Command::default() };
        let Reply { reply, revision } = self.known(self.applied(command).await?);
        match reply {
            Some(reply::Reply::Rejected(rejection)) => Err(status::rejected_at(&rejection, revision)),
            Some(reply) => Ok((reply, revision)),
            None => Err(status::broken("a command has no reply")),
        }
    }

    async fn applied(&self, command: Command) -> Result<Reply, Status> {
        let (audit, asked) = (WriteAudit::of(&command), Asked::of(&command));
        let command = match self.licensed(command, asked.as_ref()).await {
            Ok(command) => command,
            Err(why) => return self.answered(audit, None, Err(why)).await,
        };
        if audit.stands_alone {
            // In its own task, so that it is recorded even when the caller disconnects.
            let (shared, connection, method) = (self.shared.clone(), self.connection.clone(), self.method);
            let deadline = self.deadline;
            let writing = tokio::spawn(async move {
                let written = until(deadline, shared.node.write(command, deadline)).await;
                let written = written.and_then(|written| Ok(written?));
                shared.record_write(method, &connection, audit, AccessRecord::default(), written.as_ref());
                written
            });
            return writing.await.unwrap_or_else(|_| Err(status::stopping()));
        }
        let written = match self.method {
            IMPORT => self.write_when_taken(command).await,
            _ => self.within(self.writing(command, self.deadline)).await,
        };
        self.answered(audit, asked, written).await
    }

    /// A reply without uids, if the caller is an agency that knows people by tokens alone.
    fn known(&self, reply: Reply) -> Reply {
        let Caller::Known(Principal::Agency(id)) = self.caller() else { return reply };
        let policies = self.shared.node.policies().unwrap_or_default();
        let is_by_tokens = policies.agency(id).is_some_and(|agency| policies.knows_by_tokens_alone(agency));
        if is_by_tokens { refusal::without_uids(reply) } else { reply }
    }

    /// Records the outcome of a write where required, with the people whom a refusal concerns, and returns what the caller may learn
    /// of it.
    async fn answered(
        &self,
        audit: WriteAudit,
        asked: Option<Asked>,
        written: Result<Reply, Status>,
    ) -> Result<Reply, Status> {
        let (reply, asked) = match (written, asked) {
            (Ok(reply), Some(asked)) if !refusal::is_done(&reply) => (reply, asked),
            (written, _) => {
                let nobody = AccessRecord::default();
                self.shared.record_write(self.method, &self.connection, audit, nobody, written.as_ref());
                return written;
            }
        };
        // In its own task, because a caller who does not wait for a refusal knows it all the same.
        let call = self.detached();
        let telling = tokio::spawn(async move {
            let seen = AccessRecordBuilder::default();
            let told = call.told(asked, &reply, &seen).await;
            let seen = std::mem::take(&mut *seen.record());
            // With the reason that the caller gets: the person learns of this record, and so does the agency that tells them.
            let outcome = Ok(told.as_ref().unwrap_or(&reply));
            call.shared.record_write(call.method, &call.connection, audit, seen, outcome);
            told
        });
        telling.await.unwrap_or_else(|_| Err(status::stopping()))
    }

    /// Applies a command of the cluster itself.
    ///
    /// # Errors
    /// See [`crate::raft::Error`].
    pub(in crate::service) async fn write_unlicensed(
        &self,
        command: Command,
    ) -> Result<Option<reply::Reply>, Status> {
        Ok(self.within(self.writing(command, self.deadline)).await?.reply)
    }

    /// As [`Call::write_unlicensed`], with the default deadline instead of this call's.
    ///
    /// # Errors
    /// See [`crate::raft::Error`].
    pub(in crate::service) fn write_regardless(
        &self,
        command: Command,
    ) -> BoxFuture<'static, Result<Option<reply::Reply>, Status>> {
        let deadline = Instant::now() + Duration::from_millis(self.shared.limits.default_deadline_ms);
        let node = self.shared.node.clone();
        Box::pin(async move {
            let written = until(deadline, node.write(command, deadline)).await?;
            Ok(written?.reply)
        })
    }

    /// Boxed, because a write's future is large and most lookups, which reserve room for it, never write.
    fn writing(&self, command: Command, deadline: Instant) -> BoxFuture<'_, Result<Reply, Error>> {
        Box::pin(self.shared.node.write(command, deadline))
    }

    /// Marks the command with whether the caller is authenticated, and charges it to the agency's quota.
    async fn licensed(&self, command: Command, asked: Option<&Asked>) -> Result<Command, Status> {
        let Caller::Known(Principal::Agency(id)) = self.caller() else { return Ok(command) };
        if let Some(asked) = asked {
            Box::pin(self.may_guess(asked)).await?;
        }
        let policies = self.shared.node.policies()?;
        self.spend(policies.agency(id), asked.map_or(1, Asked::writes)).await?;
        Ok(Command { licensed: true, ..command })
    }

    /// The same call for work that goes on without the caller, with the default deadline.
    fn detached(&self) -> Arc<Self> {
        Arc::new(Self {
            shared: self.shared.clone(),
            deadline: Instant::now() + Duration::from_millis(self.shared.limits.default_deadline_ms),
            connection: self.connection.clone(),
            method: self.method,
            correlated: self.correlated,
            _permit: None,
            _share: None,
            _caller: None,
        })
    }

    /// Sends a chunk of an import. While the leader is overloaded it retries, which slows the sender down instead of failing the
    /// stream. These waits do not count towards the deadline, because the leader has nothing of the write yet.
    async fn write_when_taken(&self, command: Command) -> Result<Reply, Status> {
        let limits = &self.shared.limits;
        let gives_up = Instant::now() + Duration::from_millis(limits.max_deadline_ms);
        loop {
            let deadline = Instant::now() + Duration::from_millis(limits.default_deadline_ms);
            match until(deadline, self.writing(command.clone(), deadline)).await? {
                Err(Error::Overloaded { retry_after }) if Instant::now() + retry_after < gives_up => {
                    sleep(retry_after).await;
                }
                outcome => return Ok(outcome?),
            }
        }
    }
}
