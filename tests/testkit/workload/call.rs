//! The calls that a workload client makes. Each call goes to one node, and its result is recorded for the linearizability
//! checkers.

use std::sync::atomic::Ordering;

use dancu_client::{ClientError, Outcome};
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, Claim, Consistency, CreatePerson, ErrorReason, PatchPerson, Person, PersonKey, ReadOptions,
    RequestContext, Subject, Verdict, Write, WriteResponse, write,
};
use rand::RngExt as _;
use tokio::time::Instant;

use super::super::check::history::{Answer, Call};
use super::{AckedWrite, Record, WorkloadClient, lock, name};
use crate::people::citizen;
use crate::requests;

impl WorkloadClient {
    /// Creates a record. Returns `None` unless the record is known to exist.
    pub(super) async fn create(&mut self, node: usize, key: u32) -> Option<PersonKey> {
        let value = self.shared.value();
        let person = Person { other_names: vec![name::of(value)], ..citizen(key) };
        let client = self.shared.nodes[node].clone();
        let (start, call) = (self.shared.now(), Call::Create { value });
        let create = CreatePerson { person: Some(person), accept_existing: false };
        let answer = client.create(client.context(), create).await;
        let uid = answer.as_ref().ok().map(|answer| written(answer).0);
        let answer = self.write_answer(answer)?;
        self.note(key, start, call, answer);
        let person = PersonKey { key: Some(Key::PersonUid(uid?)) };
        lock(&self.shared.people)[key as usize] = person.clone();
        Some(person)
    }

    /// Makes a call on a record. Returns false if the node did not respond.
    pub(super) async fn ask(&mut self, node: usize, record: &Record, call: Call) -> bool {
        let start = self.shared.now();
        let answer = match call {
            Call::Patch { value } => self.patch(node, record, value, 0).await,
            Call::PatchIf { value, revision, .. } => self.patch(node, record, value, revision).await,
            Call::Verify { value } => self.verify(node, record, value).await,
            _ => self.read(node, record, call).await,
        };
        answer.is_some_and(|answer| {
            self.note(record.key, start, call, answer);
            answer != Answer::Unknown
        })
    }

    /// Retries an acknowledged write, like a client that lost the response.
    pub(super) async fn ask_again(&mut self, node: usize) -> bool {
        let Some(AckedWrite { record, context, patch, value, revision, .. }) = self.done.take() else {
            return false;
        };
        let (start, call) = (self.shared.now(), Call::Again { value, revision });
        let answer = self.send(node, context, patch).await;
        match self.write_answer(answer) {
            None | Some(Answer::Unknown) => false,
            Some(answer) => {
                self.note(record.key, start, call, answer);
                true
            }
        }
    }

    async fn patch(&mut self, node: usize, record: &Record, value: u64, expected: u64) -> Option<Answer> {
        let person = Person { other_names: vec![name::of(value)], ..Person::default() };
        let patch = PatchPerson {
            key: Some(record.person.clone()),
            person: Some(person),
            update_mask: Some(prost_types::FieldMask { paths: vec!["other_names".to_owned()] }),
            expected_record_revision: expected,
        };
        let context = self.shared.nodes[node].context();
        let answer = self.send(node, context.clone(), patch.clone()).await;
        let answer = self.write_answer(answer);
        if let Some(Answer::Wrote { revision }) = answer {
            let (record, since) = (record.clone(), Instant::now());
            self.done = Some(AckedWrite { record, context, patch, value, revision, since });
        }
        answer
    }

    /// Sends half of the patches over the node's write stream, so that a retry may also take the other way.
    async fn send(
        &mut self,
        node: usize,
        context: RequestContext,
        patch: PatchPerson,
    ) -> Result<WriteResponse, ClientError> {
        let client = &self.shared.nodes[node];
        if self.random.random() && self.shared.streams.load(Ordering::Relaxed) {
            client.stream_write(context, Write { write: Some(write::Write::Patch(patch.into())) }).await
        } else {
            client.patch(context, patch).await
        }
    }

    async fn read(&mut self, node: usize, record: &Record, call: Call) -> Option<Answer> {
        let (options, bound_ms) = match call {
            Call::Stale { bound_ms } => (requests::stale(bound_ms), bound_ms),
            Call::AtLeast { revision } => (requests::at(Consistency::AtLeast, revision), 0),
            Call::AsOf { instant_ms } => {
                (ReadOptions { as_of_ms: instant_ms, ..requests::at(Consistency::AsOf, 0) }, 0)
            }
            _ => (ReadOptions::default(), 0),
        };
        match self.shared.nodes[node].read(record.person.clone(), options).await {
            Ok(answer) => {
                let (meta, person) = (answer.meta.unwrap_or_default(), answer.person.unwrap_or_default());
                let value = person.other_names.first().and_then(|found| name::number(found));
                let within_ms = if bound_ms > 0 { meta.staleness_bound_ms.into() } else { 0 };
                let (revision, at) = (person.record_revision, meta.revision);
                Some(Answer::Saw { revision, value: value.unwrap_or_default(), at, within_ms })
            }
            Err(error) => self.absent(&error, bound_ms),
        }
    }

    async fn verify(&mut self, node: usize, record: &Record, value: u64) -> Option<Answer> {
        let value = Some(Value::Text(name::of(value)));
        let claim = Claim { attribute: Attribute::OtherName.into(), value, ..Claim::default() };
        let subject = Subject { key: Some(record.person.clone()), claims: vec![claim], ..Subject::default() };
        match self.shared.nodes[node].verify(subject, ReadOptions::default()).await {
            Ok(answer) => {
                let meta = answer.meta.unwrap_or_default();
                let verdict = answer.verdicts.first().map(dancu_proto::registry::AttributeVerdict::verdict);
                if !matches!(verdict, Some(Verdict::Match | Verdict::NoMatch)) {
                    lock(&self.shared.strange).push(format!("a verification was answered by {verdict:?}"));
                }
                let matches = verdict == Some(Verdict::Match);
                Some(Answer::Verdict { revision: meta.record_revision, matches, at: meta.revision })
            }
            Err(error) => self.absent(&error, 0),
        }
    }

    /// Interprets a read that returned an error; `None` if the error is inconclusive.
    fn absent(&self, error: &ClientError, within_ms: u64) -> Option<Answer> {
        if error.reason() == ErrorReason::PersonNotFound {
            return Some(Answer::Absent { at: error.revision().unwrap_or_default(), within_ms });
        }
        self.on_rejection(error);
        None
    }

    /// The outcome of a write; `None` if it was not applied.
    fn write_answer(&self, answer: Result<WriteResponse, ClientError>) -> Option<Answer> {
        match answer {
            Ok(answer) => Some(Answer::Wrote { revision: written(&answer).1 }),
            Err(error) if error.outcome() == Outcome::Unknown => Some(Answer::Unknown),
            Err(error) => match error.current_record_revision() {
                Some(revision) => Some(Answer::Conflict { revision }),
                None => {
                    self.on_rejection(&error);
                    None
                }
            },
        }
    }

    /// Counts a rejected call, and records it as unexplained if no fault accounts for the rejection.
    fn on_rejection(&self, error: &ClientError) {
        self.shared.tally.refused.fetch_add(1, Ordering::Relaxed);
        match error.reason() {
            ErrorReason::NoQuorum
            | ErrorReason::StalenessExceeded
            | ErrorReason::NotReady
            | ErrorReason::Deadline
            | ErrorReason::Overloaded
            | ErrorReason::NodeFault
            // No node responded.
            | ErrorReason::Unspecified => {}
            // A full or failed disk closes the audit log until the node restarts. Once the last fault is over, all nodes must
            // record accesses again.
            ErrorReason::AuditUnavailable if !self.shared.over.load(Ordering::Relaxed) => {}
            // After a restore, calls are rejected until an operator confirms the recovery, and some clients still refer to lost
            // revisions and people. The checkers decide whether a person should have been found.
            ErrorReason::RecoveryUnconfirmed | ErrorReason::RevisionLost | ErrorReason::PersonNotFound
                if self.shared.restored.load(Ordering::Relaxed) => {}
            _ => lock(&self.shared.strange).push(error.to_string()),
        }
    }
}

/// The person's uid and the revision from a write's response.
fn written(answer: &WriteResponse) -> (u64, u64) {
    let written = answer.written.as_ref();
    written.map(|written| (written.person_uid, written.record_revision)).unwrap_or_default()
}
