//! The audit record of an applied write request.
//!
//! The record is part of the decision, so it is committed in the same log entry as the rows of the write. Every acknowledged
//! request therefore has a record, and a retry, which is not decided again, never adds a second one. A request has one record,
//! however many writes it contains, so an import stores its context once for each chunk.
//!
//! A record has the uids of the people, the kinds of write and the names of the fields, and never a value. A write that changes
//! nothing is recorded too, because its reply confirms the content of a record. Rejected writes are not recorded here: the node
//! that serves the request records them in its own log.
//!
//! A change of policies, consents or members has such a record too, so that the evidence does not depend on the node that received
//! the request.

use std::sync::LazyLock;

use dancu_defects::{self as defect, Defect};
use dancu_messages::api;
use dancu_proto::WRITE_LOG;
use dancu_proto::error::reject;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AccessRecord, AccessedPerson, AppliedWrite, ChangeRequestAction, CredentialStatus, EidState, ErrorReason,
    PartialDate, Person, PersonField, PersonStatus, Rejection, RequestContext, SetProtection, Write,
    WriteAction, WriteKind,
};
use dancu_proto::store::{Command, PersonRow, Reply, Sender};

use crate::command::admin::describe::{accepted_change, requested_change};
use crate::command::transaction::context::Applied;
use crate::command::view::{Counters, Effect, revision_of, uid_of};
use crate::date::{day_in_viet_nam, surely_before};
use crate::event_kind::EventKind;
use crate::level::{VERSION_6, has_current_rules};
use crate::policy::Permissions;
use crate::protection::{Redaction, unlifted};
use crate::{access, facts};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// The longest description of a change. An audit log cannot store a record of 16 MiB.
const MAX_CHANGE_BYTES: usize = 15 << 20;

/// Collects what the writes of one command did.
#[derive(Default)]
pub(crate) struct Trail {
    /// False if the caller wants no record, or the cluster version has none.
    is_kept: bool,

    /// Whether the cluster version records the receiving node, and administrative changes.
    has_origins: bool,
    /// The description of an administrative change.
    change: Option<String>,
    persons: Vec<AccessedPerson>,
    withheld_days: u32,
    /// The current day, if the writer may see through protections.
    unredacted_on: Option<PartialDate>,
    /// The ID of the change request that the command is about.
    request_id: String,
    /// The context of a write that a change request applies, which also names the proposer.
    context: Option<Box<RequestContext>>,
}

impl Trail {
    /// Starts a record, if this cluster version records writes.
    pub(crate) fn at(level: u32) -> Self {
        Self { is_kept: has_current_rules(level), has_origins: level >= VERSION_6, ..Self::default() }
    }

    /// Notes the permissions under which the writes are made.
    pub(crate) fn under(&mut self, permissions: &Permissions, now_ms: u64) {
        self.withheld_days = permissions.withheld_days();
        self.unredacted_on = permissions.sees_protected().then(|| day_in_viet_nam(now_ms));
    }

    /// Adds the people of a write, beginning with the person whom it is about.
    pub(crate) fn add(&mut self, write: &Write, applied: &Applied) {
        if !self.is_kept {
            return;
        }
        let (kind, subject) = (kind_of(write, applied), applied.written.person_uid);
        let protection = if let Some(Kind::SetProtection(set)) = &write.write { set.kind } else { 0 };
        let audits_all_as_subjects =
            EventKind::of_write(write).map_or(kind == WriteKind::Merge, |event| event.audits_all_as_subjects);
        let action = action_of(write).into();
        let unchanged = AppliedWrite { kind: kind.into(), protection, action, ..AppliedWrite::default() };
        let first = self.persons.len();
        self.persons.push(person(subject, unchanged));
        for effect in &applied.effects {
            let Effect::PutPerson { row, previous } = effect else { continue };
            let uid = uid_of(row);
            let write = AppliedWrite {
                kind: kind.into(),
                fields: changed_fields(previous.as_deref(), row),
                revision: revision_of(row),
                indirect: uid != subject && !audits_all_as_subjects,
                protection,
                action,
            };
            let through_protection = previous.iter().chain([row]).any(|version| self.reveals(version));
            let changed = AccessedPerson { through_protection, ..person(uid, write) };
            if uid == subject {
                self.persons[first] = changed;
            } else {
                self.persons.push(changed);
            }
        }
    }

    /// Adds a write that a change request applies, with the context under which it is made.
    pub(crate) fn add_on_behalf(&mut self, write: &Write, applied: &Applied, context: RequestContext) {
        self.add(write, applied);
        self.context = Some(context.into());
    }

    /// Adds the people of a change request whose step applies no write.
    pub(crate) fn add_step(&mut self, people: &[Person], action: Option<ChangeRequestAction>) {
        let action = match action.unwrap_or_default() {
            ChangeRequestAction::Report => WriteAction::Report,
            ChangeRequestAction::Propose => WriteAction::Propose,
            ChangeRequestAction::Accept => WriteAction::Accept,
            ChangeRequestAction::Correct => WriteAction::Correct,
            ChangeRequestAction::Reject => WriteAction::Reject,
            ChangeRequestAction::Withdraw => WriteAction::Withdraw,
            ChangeRequestAction::Approve | ChangeRequestAction::Unspecified => WriteAction::Unspecified,
        };
        let write = AppliedWrite {
            kind: WriteKind::ChangeRequest.into(),
            action: action.into(),
            ..AppliedWrite::default()
        };
        for record in people.iter().filter(|_| self.is_kept) {
            let through_protection =
                self.unredacted_on.is_some_and(|today| Redaction::of(record, &today).is_active());
            self.persons.push(AccessedPerson { through_protection, ..person(record.uid, write.clone()) });
        }
    }

    /// Notes the change request that the command is about. Such a command has a record even if it names no person.
    pub(crate) fn about_request(&mut self, id: &str) {
        if self.is_kept {
            id.clone_into(&mut self.request_id);
        }
    }

    /// Adds the command if it is an administrative change. One without a sender comes from a restore, which repeats a change that
    /// already has its record.
    pub(crate) fn add_administration(&mut self, command: &Command, reply: &Reply) -> Result<(), Rejection> {
        let op = command.op.as_ref().filter(|_| self.has_origins && command.sender.is_some());
        let accepted = op.and_then(|op| accepted_change(requested_change(op)?, reply.reply.as_ref()?));
        let Some((change, uid)) = accepted else { return Ok(()) };
        if change.len() > MAX_CHANGE_BYTES {
            return Err(reject(
                ErrorReason::TooLarge,
                "",
                api::RpcRequestTooLarge { max_bytes: MAX_CHANGE_BYTES },
            ));
        }
        self.persons.extend(uid.map(|uid| AccessedPerson { uid, ..AccessedPerson::default() }));
        // A person's own consent is never withheld from them.
        (self.change, self.withheld_days) = (Some(change), 0);
        Ok(())
    }

    /// Adds a change to the subscriptions to these people.
    pub(crate) fn add_subscriptions(&mut self, description: String, people: Vec<u64>) {
        if self.is_kept && !people.is_empty() {
            self.change = Some(description);
            self.persons
                .extend(people.into_iter().map(|uid| AccessedPerson { uid, ..AccessedPerson::default() }));
        }
    }

    /// True if the writer sees through a protection of this version.
    fn reveals(&self, version: &PersonRow) -> bool {
        let protected = self.unredacted_on.as_ref().zip(version.person.as_ref());
        protected.is_some_and(|(today, person)| Redaction::of(person, today).is_active())
    }

    /// Removes the writes added so far, because their batch was aborted.
    pub(crate) fn abort(&mut self) {
        self.persons.clear();
        self.request_id.clear();
    }

    /// The record without its position, or `None` if the command applied no write. `after` has the counters after the command.
    pub(crate) fn into_record(self, command: &Command, after: Counters) -> Option<AccessRecord> {
        if self.persons.is_empty() && self.request_id.is_empty() && self.change.is_none() {
            return None;
        }
        if defect::has(Defect::UnauditedWrite) && after.revision.is_multiple_of(10) {
            return None;
        }
        let Sender { method, caller, certificate, node_id, .. } = command.sender.clone().unwrap_or_default();
        let withheld_until_ms = match self.withheld_days {
            0 => 0,
            days => after.time_ms.saturating_add(u64::from(days) * DAY_MS),
        };
        Some(AccessRecord {
            node_id: WRITE_LOG,
            time_ms: after.time_ms,
            method,
            context: self.context.map(|context| *context).or_else(|| command.context.clone()),
            administrative: self.change.is_some(),
            result: self.change.unwrap_or(self.request_id),
            via_node_id: if self.has_origins { node_id } else { 0 },
            persons: self.persons,
            revision: after.revision,
            caller,
            withheld_until_ms,
            certificate,
            ..AccessRecord::default()
        })
    }
}

fn person(uid: u64, write: AppliedWrite) -> AccessedPerson {
    AccessedPerson { uid, write: Some(write), ..AccessedPerson::default() }
}

/// The fields that differ between two versions, or whose past does. For a first version, the fields that have values.
fn changed_fields(before: Option<&PersonRow>, after: &PersonRow) -> Vec<i32> {
    static NOBODY: LazyLock<Person> = LazyLock::new(Person::default);
    static FIELDS: LazyLock<Vec<PersonField>> =
        LazyLock::new(|| (1..64).filter_map(|number| PersonField::try_from(number).ok()).collect());
    let past: Vec<_> = facts::fields_changed_since(&after.facts, revision_of(after)).collect();
    let [before, after] =
        [before, Some(after)].map(|row| row.and_then(|row| row.person.as_ref()).unwrap_or(&NOBODY));
    FIELDS
        .iter()
        .filter(|field| past.contains(field) || access::differs(**field, before, after))
        .map(|field| *field as i32)
        .collect()
}

fn kind_of(write: &Write, applied: &Applied) -> WriteKind {
    match &write.write {
        Some(Kind::SetProtection(set)) if !set.lift && shortens(set, applied) => WriteKind::ShortenProtection,
        _ => kind_of_write(write),
    }
}

/// The direction of a write whose kind has several.
fn action_of(write: &Write) -> WriteAction {
    match &write.write {
        Some(Kind::SetStatus(set)) if set.status() == PersonStatus::Inactive => WriteAction::Deactivate,
        Some(Kind::SetStatus(_)) => WriteAction::Reactivate,
        Some(Kind::Credential(change)) => match &change.change {
            Some(Change::Status(to)) if to.status() == CredentialStatus::Suspended => WriteAction::Suspend,
            Some(Change::Status(to)) if to.status() == CredentialStatus::Revoked => WriteAction::Revoke,
            Some(Change::Status(_)) => WriteAction::Unsuspend,
            Some(Change::Update(_)) => WriteAction::Update,
            Some(Change::Issue(_)) | None => WriteAction::Issue,
        },
        Some(Kind::Eid(change)) if change.state() == EidState::Locked => WriteAction::Lock,
        Some(Kind::Eid(change)) if change.state() == EidState::Unlocked => WriteAction::Unlock,
        Some(Kind::Event(event)) if matches!(&event.event, Some(Life::Death(death)) if death.missing) => {
            WriteAction::DeclareMissing
        }
        _ => WriteAction::Unspecified,
    }
}

/// The kind of a write, as far as the request tells it.
pub fn kind_of_write(write: &Write) -> WriteKind {
    let Some(kind) = &write.write else { return WriteKind::Unspecified };
    match kind {
        Kind::Create(_) => WriteKind::Create,
        Kind::Update(_) => WriteKind::Update,
        Kind::Patch(_) => WriteKind::Patch,
        Kind::SetStatus(_) => WriteKind::SetStatus,
        Kind::Merge(_) => WriteKind::Merge,
        Kind::AssignPersonalId(_) => WriteKind::AssignPersonalId,
        Kind::CancelPersonalId(_) => WriteKind::CancelPersonalId,
        Kind::Credential(_) => WriteKind::Credential,
        Kind::Eid(_) => WriteKind::Eid,
        Kind::SetProtection(set) if set.lift => WriteKind::LiftProtection,
        Kind::SetProtection(_) => WriteKind::OrderProtection,
        Kind::Event(_) => EventKind::of_write(write).map_or(WriteKind::Unspecified, |kind| kind.write),
    }
}

/// True if an order replaced a protection that would have lasted longer.
fn shortens(set: &SetProtection, applied: &Applied) -> bool {
    applied.effects.iter().any(|effect| {
        let Effect::PutPerson { previous: Some(previous), .. } = effect else { return false };
        let held = previous.person.as_ref().and_then(|person| unlifted(person, set.kind()));
        set.until.zip(held.and_then(|held| held.until)).is_some_and(|(new, old)| surely_before(&new, &old))
    })
}
