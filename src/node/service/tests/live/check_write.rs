//! Tests CheckWrite for a caller that may read everything. `licensed/check_write.rs` tests agencies with narrow permissions.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::{
    CheckWriteRequest, CheckWriteResponse, CommitEventRequest, Death, ErrorReason, Event, WriteResponse,
};

use super::*;

/// A death on 1 June of a year.
pub(super) fn death(person: Key, year: u32) -> Event {
    let on = Some(PartialDate { year, month: 6, day: 1 });
    Event {
        event: Some(Life::Death(Death { person: Some(key(person)), on, missing: false })),
        ..Event::default()
    }
}

pub(super) fn checking(request_id: &str, write: write::Write) -> CheckWriteRequest {
    CheckWriteRequest {
        preview: false,
        context: Some(context(request_id)),
        write: Some(Write { write: Some(write) }),
    }
}

impl Server {
    async fn check_event(&self, request_id: &str, event: Event) -> Result<CheckWriteResponse, Status> {
        let request = checking(request_id, write::Write::Event(event.into()));
        Ok(self.registry().check_write(request).await?.into_inner())
    }

    async fn apply_event(&self, request_id: &str, event: Event) -> Result<WriteResponse, Status> {
        let request = CommitEventRequest { context: Some(context(request_id)), event: Some(event) };
        Ok(self.registry().commit_event(request).await?.into_inner())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_uses_up_no_revision_uid_or_personal_id() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, revision) = server.create("w-1", person(1)).await.unwrap();
    let request = checking("c-1", write::Write::Create(create(person(2)).into()));
    let checked = server.registry().check_write(request).await.unwrap().into_inner();
    let meta = checked.meta.unwrap();
    assert_eq!((checked.changed, meta.revision, meta.record_revision), (true, revision, 0));
    assert!(server.check_event("c-2", death(id(1), 2025)).await.unwrap().changed);
    assert!(!server.read(id(1), ReadOptions::default()).await.unwrap().is_dead());
    assert_eq!(server.create("w-2", person(2)).await.unwrap(), (uid + 1, revision + 1));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_fails_like_the_write() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", person(1)).await.unwrap();
    // Before the birth, of an unknown person, and malformed.
    for (n, event) in [death(id(1), 1980), death(id(2), 2025), Event::default()].into_iter().enumerate() {
        let checked = server.check_event(&format!("c-{n}"), event.clone()).await.unwrap_err();
        let written = server.apply_event(&format!("e-{n}"), event).await.unwrap_err();
        assert_eq!((reported_as(&checked), checked.message()), (reported_as(&written), written.message()));
    }
    let empty = CheckWriteRequest { preview: false, context: Some(context("c-9")), write: None };
    refused(server.registry().check_write(empty).await, "FIELD_INVALID", "write", Code::InvalidArgument);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_and_write_never_share_a_reply() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", person(1)).await.unwrap();
    let event = || death(id(1), 2025);
    server.check_event("one", event()).await.unwrap();
    assert_eq!(reported_as(&server.apply_event("one", event()).await.unwrap_err()).0, "REQUEST_ID_REUSED");
    assert!(server.apply_event("two", event()).await.unwrap().written.unwrap().changed);
    assert_eq!(reported_as(&server.check_event("two", event()).await.unwrap_err()).0, "REQUEST_ID_REUSED");
    assert!(!server.check_event("three", event()).await.unwrap().changed);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_check_is_audited_as_an_access() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, _) = server.create("w-1", person(1)).await.unwrap();
    let before = server.accesses().len();
    server.check_event("c-1", death(id(1), 2025)).await.unwrap();
    // A retry is a second access.
    server.check_event("c-1", death(id(1), 2025)).await.unwrap();
    server.check_event("c-2", death(id(1), 1980)).await.unwrap_err();
    let request = checking("c-3", write::Write::Create(create(person(2)).into()));
    server.registry().check_write(request).await.unwrap();
    let records = server.accesses().split_off(before);
    assert!(records.iter().all(|record| record.method == "PopulationRegistry/CheckWrite"));
    let records: Vec<(&str, ErrorReason, Vec<u64>)> = records
        .iter()
        .map(|it| (it.result.as_str(), it.reason(), it.persons.iter().map(|person| person.uid).collect()))
        .collect();
    let accepted = ("OPERATION_DEATH", ErrorReason::Unspecified, vec![uid]);
    let rejected = ("OPERATION_DEATH", ErrorReason::EventConflict, vec![uid]);
    let of_nobody = ("OPERATION_CREATE", ErrorReason::Unspecified, vec![]);
    assert_eq!(records, [accepted.clone(), accepted, rejected, of_nobody]);
    server.shutdown().await;
}
