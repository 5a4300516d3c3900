//! Audit records of writes. An applied write is in the history of the changed records. So this covers refused writes, because a
//! refusal reveals something to the caller too, and changes without a history: policies, licences and consents.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_proto::registry::{
    AccessRecord, AccessedPerson, ErrorReason, LiftGuessesRequest, RequestContext, SuspendAgencyRequest,
    WriteOutcome,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::put_policy_item::Item;
use dancu_proto::store::{Command, Reply, reply};
use dancu_runtime::machine::now_ms;
use serde::Serialize;
use tonic::{Code, Status};

use super::dispatch::ConnectionContext;
use super::{Shared, status};

/// A write's details for the audit record, taken before the command is sent.
pub(super) struct WriteAudit {
    context: Option<RequestContext>,
    /// The full change, when no table keeps its history.
    what: String,
    /// True when there is no other trace of the change. It is then recorded whatever the outcome.
    pub stands_alone: bool,
}

impl WriteAudit {
    /// The details of a command.
    pub fn of(command: &Command) -> Self {
        let what = match &command.op {
            Some(Op::PutPolicy(put)) => match &put.item {
                Some(Item::Agency(agency)) => in_full("agency", agency),
                Some(Item::Policy(policy)) => in_full("policy", policy),
                Some(Item::Procedure(procedure)) => in_full("procedure", procedure),
                Some(Item::Feed(feed)) => in_full("feed", feed),
                Some(Item::DeletedFeed(name)) => format!("feed {name}: deleted"),
                None => String::new(),
            },
            Some(Op::ApplyPolicies(asked)) => in_full("policies", asked),
            Some(Op::SuspendAgency(SuspendAgencyRequest { agency_id, suspended: true, because })) => {
                format!("agency {agency_id} suspended: {because}")
            }
            Some(Op::SuspendAgency(asked)) => format!("agency {} no longer suspended", asked.agency_id),
            // The record names the person by uid alone.
            Some(Op::LiftGuesses(LiftGuessesRequest { agency_id, because, .. })) => {
                format!("wrong claims of agency {agency_id} forgotten: {because}")
            }
            Some(Op::ConfirmRecovery(_)) => "recovery confirmed: agencies are served again".to_owned(),
            _ => String::new(),
        };
        let is_consent = matches!(&command.op, Some(Op::GrantConsent(_) | Op::WithdrawConsent(_)));
        Self { context: command.context.clone(), stands_alone: is_consent || !what.is_empty(), what }
    }

    /// The record of the outcome, if one is needed. `seen` has the people whom it tells something about.
    fn record(self, seen: AccessRecord, outcome: Result<&Reply, &Status>) -> Option<AccessRecord> {
        let AccessRecord { persons, withheld_until_ms, .. } = seen;
        let seen = AccessRecord { persons, withheld_until_ms, ..AccessRecord::default() };
        let mut record = AccessRecord { context: self.context, result: self.what, ..seen };
        let is_answer = !record.persons.is_empty();
        let refused = match outcome {
            // Other errors reveal nothing but the failure itself, and the write may have been applied.
            Err(why) => {
                let spent = [ErrorReason::Quota, ErrorReason::GuessBudget].map(Some);
                let is_told = self.stands_alone || spent.contains(&status::reason_of(why));
                is_told.then(|| why.clone())?
            }
            Ok(reply) => match reply.reply.as_ref()? {
                reply::Reply::Rejected(why) => why.clone().into(),
                kind @ (reply::Reply::Write(_) | reply::Reply::WriteSet(_)) => {
                    let refused: Vec<_> =
                        reply.outcomes().iter().filter_map(WriteOutcome::rejection).collect();
                    let Some(first) = refused.first() else { return Some(record).filter(|_| is_answer) };
                    if let reply::Reply::WriteSet(set) = kind {
                        record.result =
                            format!("{} of {} writes were refused", refused.len(), set.outcomes.len());
                    }
                    Status::from((*first).clone())
                }
                // Also when nothing changed: an earlier attempt, whose reply was lost, may have made the change.
                reply::Reply::PolicyChanged(_) => return Some(record),
                reply::Reply::Lifted(lifted) => {
                    record.persons = about(lifted.person_uid);
                    return Some(record);
                }
                reply::Reply::Consent(consent) => {
                    record.persons = about(consent.person_uid);
                    record.result = in_full("consent", consent);
                    return Some(record);
                }
                _ => return None,
            },
        };
        refuse(&mut record, &refused);
        Some(record)
    }
}

/// The whole content of a change that has no other history.
fn in_full(what: &str, item: &impl Serialize) -> String {
    serde_json::to_string(item).map_or_else(|why| format!("{what}: {why}"), |item| format!("{what} {item}"))
}

/// The person that a record concerns; none for 0.
fn about(uid: u64) -> Vec<AccessedPerson> {
    if uid == 0 { Vec::new() } else { vec![AccessedPerson { uid, ..AccessedPerson::default() }] }
}

/// Sets the refusal and its reason.
pub(super) fn refuse(record: &mut AccessRecord, why: &Status) {
    record.code = why.code() as u32;
    record.reason = status::reason_of(why).unwrap_or_default().into();
}

/// Records connections refused for their certificates. At most one per second, so that failed handshakes cannot fill the disk;
/// the metrics and the node's log have all of them.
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
    /// Records a write where required. The write stands even if recording fails.
    pub(super) fn record_write(
        &self,
        method: &str,
        connection: &ConnectionContext,
        asked: WriteAudit,
        seen: AccessRecord,
        outcome: Result<&Reply, &Status>,
    ) {
        if let Some(record) = asked.record(seen, outcome) {
            self.record_as(AccessRecord { method: method.to_owned(), ..record }, connection);
        }
    }

    /// Records a call that was refused before its request was read.
    pub(super) fn record_refusal(&self, method: &str, connection: &ConnectionContext, why: &Status) {
        let mut record = AccessRecord { method: method.to_owned(), ..AccessRecord::default() };
        refuse(&mut record, why);
        self.record_as(record, connection);
    }

    fn record_as(&self, record: AccessRecord, connection: &ConnectionContext) {
        let Some(audit) = self.node.audit() else { return };
        match audit.record(AccessRecord { caller: connection.name.clone(), ..record }) {
            Ok(recorded) => connection.output_commit.hold(recorded),
            Err(error) => tracing::debug!(%error, "a write was not recorded"),
        }
    }
}
