//! Audit records for writes.
//!
//! The record of an applied write is committed together with the write (see `audit::writes`). This module describes the sender
//! for that record, and audits four other kinds of writes in this node's own log:
//!
//! - Rejected writes, because a rejection also reveals something to the caller.
//! - Checks of writes, whatever their outcome, because they leave no history. Like a read, a check gets no response unless its
//!   record can be written.
//! - Changes to policies, permissions and consents that fail, and before cluster version 6 all of them.
//! - Before cluster version 4, writes through a gateway, because the history names only the agency.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_domain::command::{accepted_change, requested_change};
use dancu_domain::level::{VERSION_4, VERSION_6};
use dancu_domain::policy::needs_of;
use dancu_methods::Method;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{AccessRecord, AccessedPerson, ErrorReason, RequestContext, WriteOutcome};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, Sender, reply};
use dancu_runtime::machine::now_ms;
use tonic::{Code, Status};

use super::dispatch::ConnectionContext;
use super::{Shared, status};

/// The details of a write for its audit record, captured before the command is proposed.
pub(super) struct WriteAudit {
    context: Option<RequestContext>,
    /// The full content of the change, if no table keeps its history. For a check, the name of the operation.
    what: String,
    /// True if no table keeps the history of the change. It is then audited whatever the outcome.
    pub has_no_history: bool,
    /// True if the leader commits the record of such a change when it accepts it.
    is_recorded_by_leader: bool,
    /// True if the write is only checked.
    pub is_check: bool,
}

impl WriteAudit {
    /// Captures the details of a command.
    pub fn of(command: &Command) -> Self {
        let change = command.op.as_ref().and_then(requested_change);
        let check = match &command.op {
            Some(Op::CheckWrite(write)) => Some(needs_of(write).unwrap_or_default().as_str_name().to_owned()),
            _ => None,
        };
        Self {
            context: command.context.clone(),
            has_no_history: change.is_some(),
            is_recorded_by_leader: command.sender.as_ref().is_some_and(|sender| sender.node_id != 0),
            is_check: check.is_some(),
            what: change.or(check).unwrap_or_default(),
        }
    }

    /// Builds the audit record for an outcome, if one is needed. `seen` lists the people about whom the outcome reveals
    /// something.
    fn record(self, seen: AccessRecord, outcome: Result<&Reply, &Status>) -> Option<AccessRecord> {
        let AccessRecord { persons, withheld_until_ms, .. } = seen;
        let seen = AccessRecord { persons, withheld_until_ms, ..AccessRecord::default() };
        let mut record = AccessRecord { context: self.context, result: self.what, ..seen };
        let is_answer = self.is_check || !record.persons.is_empty();
        let refused = match outcome {
            // Other errors reveal nothing but the failure itself, and the write may have been applied.
            Err(why) => {
                let spent = [ErrorReason::Quota, ErrorReason::GuessBudget].map(Some);
                let is_told = self.has_no_history || self.is_check || spent.contains(&status::reason_of(why));
                is_told.then(|| why.clone())?
            }
            Ok(reply) => match reply.reply.as_ref()? {
                reply::Reply::Rejected(why) => why.clone().into(),
                kind @ (reply::Reply::Write(_) | reply::Reply::WriteSet(_) | reply::Reply::Checked(_)) => {
                    let refused: Vec<_> =
                        reply.outcomes().iter().filter_map(WriteOutcome::rejection).collect();
                    let Some(first) = refused.first() else { return Some(record).filter(|_| is_answer) };
                    if let reply::Reply::WriteSet(set) = kind {
                        record.result =
                            format!("{} of {} writes were refused", refused.len(), set.outcomes.len());
                    }
                    Status::from((*first).clone())
                }
                _ if self.is_recorded_by_leader => return None,
                other => {
                    let (result, uid) = accepted_change(record.result, other)?;
                    let persons =
                        Vec::from_iter(uid.map(|uid| AccessedPerson { uid, ..AccessedPerson::default() }));
                    return Some(AccessRecord { result, persons, ..record });
                }
            },
        };
        refuse(&mut record, &refused);
        Some(record)
    }
}

/// Removes the people whom the write log names from `seen`, if every write of the reply was applied. The request then has a second
/// record only if its reply reveals something about other people.
fn leave_to_write_log(seen: &mut AccessRecord, reply: &Reply) {
    let mut written = BTreeSet::new();
    for outcome in reply.outcomes() {
        let Some(Outcome::Written(applied)) = &outcome.outcome else { return };
        written.extend(applied.others.iter().copied().chain([applied.person_uid]));
    }
    seen.persons.retain(|person| !written.contains(&person.uid));
}

/// Sets the status code and reason of a rejection in an audit record.
pub(super) fn refuse(record: &mut AccessRecord, why: &Status) {
    record.code = why.code() as u32;
    record.reason = status::reason_of(why).unwrap_or_default().into();
}

/// Returns a callback that audits connections rejected because of their certificates. It records at most one per second, so that
/// failed handshakes cannot fill the disk. The metrics and the node's log cover all of them.
pub(super) fn handshakes(shared: &Arc<Shared>) -> impl Fn(&io::Error) + Send + 'static {
    let (shared, last) = (shared.clone(), AtomicU64::new(0));
    move |why| {
        if why.kind() != io::ErrorKind::PermissionDenied {
            return;
        }
        let now = now_ms() / 1_000;
        if last.swap(now, Ordering::Relaxed) == now {
            return;
        }
        let Some(audit) = shared.node.audit() else { return };
        let (method, code) = ("handshake".to_owned(), Code::Unauthenticated as u32);
        let record = AccessRecord { method, code, result: why.to_string(), ..AccessRecord::default() };
        drop(audit.record(record));
    }
}

impl Shared {
    /// The sender of a change that arrives on a connection. It names this node only if the cluster version records that.
    pub(super) fn sender(&self, connection: &ConnectionContext, method: Method) -> Sender {
        let replica = self.node.replica().ok().filter(|replica| replica.state.level() >= VERSION_6);
        Sender {
            method: method.name().to_owned(),
            caller: connection.name.clone(),
            certificate: connection.certificate.clone(),
            node_id: replica.map_or(0, |replica| replica.identity.node_id),
            learner: String::new(),
        }
    }

    /// Audits a write where required. The write remains in effect even if auditing fails.
    ///
    /// # Errors
    /// `AUDIT_UNAVAILABLE` if the write was only checked and the record cannot be written.
    pub(super) fn record_write(
        &self,
        method: Method,
        connection: &ConnectionContext,
        asked: WriteAudit,
        mut seen: AccessRecord,
        outcome: Result<&Reply, &Status>,
    ) -> Result<(), Status> {
        let is_check = asked.is_check;
        if let Ok(reply) = outcome
            && !seen.persons.is_empty()
            && !is_check
            && self.has_write_log()
        {
            leave_to_write_log(&mut seen, reply);
        }
        let Some(record) = asked.record(seen, outcome) else { return Ok(()) };
        let recorded =
            self.record_as(AccessRecord { method: method.name().to_owned(), ..record }, connection);
        if is_check { recorded } else { Ok(()) }
    }

    /// True if the cluster version records applied writes.
    fn has_write_log(&self) -> bool {
        self.node.replica().is_ok_and(|replica| replica.state.level() >= VERSION_4)
    }

    /// Audits a write that comes through a gateway if there is no write log, because the history of a record names only the agency.
    /// This happens before the write is proposed, so that a gateway cannot avoid it by disconnecting.
    ///
    /// # Errors
    /// `AUDIT_UNAVAILABLE`.
    pub(super) fn record_gateway(
        &self,
        method: Method,
        connection: &ConnectionContext,
        asked: &WriteAudit,
    ) -> Result<(), Status> {
        if connection.gateway.is_none() || asked.is_check || asked.has_no_history || self.has_write_log() {
            return Ok(());
        }
        let (method, context, result) =
            (method.name().to_owned(), asked.context.clone(), "SUBMITTED".to_owned());
        self.record_as(AccessRecord { method, context, result, ..AccessRecord::default() }, connection)
    }

    /// Audits a call that was rejected before its request was read.
    pub(super) fn record_refusal(&self, method: Method, connection: &ConnectionContext, why: &Status) {
        let context = connection.officer.is_some().then(RequestContext::default);
        self.record_denial(method, connection, context, why);
    }

    /// Audits a write whose valid context was rejected, if the reason is that it names another agency or officer.
    pub(super) fn record_mismatch(
        &self,
        method: Method,
        connection: &ConnectionContext,
        context: &RequestContext,
        why: &Status,
    ) {
        if status::reason_of(why) == Some(ErrorReason::AgencyMismatch) {
            self.record_denial(method, connection, Some(context.clone()), why);
        }
    }

    fn record_denial(
        &self,
        method: Method,
        connection: &ConnectionContext,
        mut context: Option<RequestContext>,
        why: &Status,
    ) {
        if let Some(context) = &mut context {
            connection.attribute(context);
        }
        let mut record =
            AccessRecord { method: method.name().to_owned(), context, ..AccessRecord::default() };
        refuse(&mut record, why);
        // The call is rejected whether or not it can be recorded.
        drop(self.record_as(record, connection));
    }

    fn record_as(&self, record: AccessRecord, connection: &ConnectionContext) -> Result<(), Status> {
        let Some(audit) = self.node.audit() else { return Ok(()) };
        let certificate =
            connection.officer.as_ref().map(|_| connection.certificate.clone()).unwrap_or_default();
        let recorded = audit
            .record(AccessRecord { caller: connection.name.clone(), certificate, ..record })
            .map_err(|error| {
                tracing::debug!(%error, "a write was not recorded");
                status::audit_unavailable()
            })?;
        connection.output_commit.hold(recorded);
        Ok(())
    }
}
