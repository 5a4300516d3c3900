//! Tests that applied writes are found, disclosed and proved like reads.

use dancu_proto::WRITE_LOG;
use dancu_proto::registry::audit_client::AuditClient;
use dancu_proto::registry::export_accesses_response::Part;
use dancu_proto::registry::{
    AccessHistoryRequest, AccessPolicy, AccessRecord, DiscloseAccessesRequest, ErrorReason,
    ExportAccessesRequest, Operation, PersonField, ProveInclusionRequest, QueryAccessesRequest,
    WriteCoverage, WriteKind,
};
use futures::StreamExt;
use serde_json::json;

use super::audit::{asked, key};
use super::licensed::{agency, narrow};
use super::*;
use crate::tasks::write_log;
use dancu_store::audit::checkpoint::{is_signed, root};
use dancu_store::audit::verify::Check;
use dancu_store::audit::{merkle, record};

impl Server {
    fn trail(&self) -> AuditClient<Channel> {
        AuditClient::new(self.channel.clone())
    }

    /// The audit records of a request, from all logs.
    pub(super) async fn with_request_id(&self, request_id: &str) -> Vec<AccessRecord> {
        let query =
            QueryAccessesRequest { request_id: request_id.to_owned(), ..QueryAccessesRequest::default() };
        self.trail().query(query).await.unwrap().into_inner().accesses
    }

    async fn disclosed_writes(&self, uid: u64) -> Vec<AccessRecord> {
        let request = DiscloseAccessesRequest { key: key(uid), ..DiscloseAccessesRequest::default() };
        let disclosed = self.trail().disclose_accesses(request).await.unwrap().into_inner().accesses;
        disclosed
            .into_iter()
            .filter_map(|of| of.access)
            .filter(|access| access.node_id == WRITE_LOG)
            .collect()
    }

    async fn write_coverage(&self) -> Option<WriteCoverage> {
        let found = self.trail().query(QueryAccessesRequest::default()).await.unwrap().into_inner();
        found.coverage.into_iter().find_map(|of| of.writes)
    }
}

fn new_phone(context: RequestContext, number: &str) -> PatchPersonRequest {
    let patch =
        json!({ "key": "uid=1", "person": { "phone_numbers": [number] }, "update_mask": ["phone_numbers"] });
    PatchPersonRequest { context: Some(context), patch: Some(serde_json::from_value(patch).unwrap()) }
}

fn phone_policy(withheld_days: u32) -> AccessPolicy {
    let (write, operations) = (vec![PersonField::PhoneNumbers.into()], vec![Operation::Patch.into()]);
    AccessPolicy { write, operations, withheld_days, sensitive: true, ..narrow() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn applied_write_is_found_once_and_disclosed_unless_it_is_withheld() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", person(1)).await.unwrap();
    server.put(phone_policy(0), agency()).await;
    let licensed = server.licensed().await;
    let mut registry = PopulationRegistryClient::new(licensed.channel.clone());
    // A retry, and then another request that changes nothing.
    for request_id in ["w-2", "w-2", "w-3"] {
        registry.patch_person(new_phone(asked(request_id), "+84901234567")).await.unwrap();
    }
    for (request_id, revision) in [("w-2", 2), ("w-3", 0)] {
        let found = server.with_request_id(request_id).await;
        let [record] = &found[..] else { panic!("{request_id} has the records {found:?}") };
        assert_eq!([&record.method, &record.caller], ["PopulationRegistry/PatchPerson", "agency A1"]);
        assert_eq!(record.context, Some(asked(request_id)));
        let write = record.persons[0].write.as_ref().unwrap();
        assert_eq!((write.kind(), write.revision), (WriteKind::Patch, revision));
    }
    server.put(phone_policy(30), agency()).await;
    registry.patch_person(new_phone(asked("w-4"), "+84907654321")).await.unwrap();

    let positions = |records: &[AccessRecord]| records.iter().map(|it| it.position).collect::<Vec<_>>();
    let disclosed = server.disclosed_writes(1).await;
    // The policy changes are at the positions 1 and 4.
    assert_eq!(positions(&disclosed), [3, 2, 0]);
    assert!(disclosed.iter().all(|access| access.context.as_ref().unwrap().officer_id.is_empty()));
    let query =
        QueryAccessesRequest { writes: true, agency_id: "A1".into(), ..QueryAccessesRequest::default() };
    assert_eq!(positions(&server.trail().query(query).await.unwrap().into_inner().accesses), [5, 3, 2, 0]);
    assert_eq!(server.write_coverage().await, Some(WriteCoverage { recording: true, after_revision: 0 }));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn small_import_chunk_has_one_record_that_can_be_proved_and_exported() {
    let server = Server::ready(LimitsConfig::default()).await;
    let chunks = stream::iter([chunk(1, 1..6), chunk(2, 6..11)]);
    let mut answers = server.registry().import(chunks).await.unwrap().into_inner();
    while answers.message().await.unwrap().is_some() {}

    let history = AccessHistoryRequest { key: key(8), ..AccessHistoryRequest::default() };
    let found = server.trail().access_history(history).await.unwrap().into_inner().accesses;
    let [created] = &found[..] else { panic!("{found:?}") };
    assert_eq!((created.node_id, created.method.as_str()), (WRITE_LOG, "PopulationRegistry/Import"));
    assert_eq!(created.persons.iter().map(|person| person.uid).collect::<Vec<_>>(), [8]);

    let position = created.position;
    let prove = ProveInclusionRequest { node_id: WRITE_LOG, position, context: None };
    let proof = server.trail().prove_inclusion(prove).await.unwrap().into_inner();
    let checkpoint = proof.checkpoint.unwrap();
    assert!(is_signed(&checkpoint) && checkpoint.signer_node_id == 1);
    let path: Vec<_> = proof.path.iter().map(|hash| hash[..].try_into().unwrap()).collect();
    assert!(merkle::includes(&merkle::leaf(&proof.record), position, 2, &path, &root(&checkpoint).unwrap()));
    assert!(record::decode(&proof.record, WRITE_LOG, position).unwrap().persons.len() >= 5);

    server.create("w-1", person(50)).await.unwrap();
    let export = ExportAccessesRequest { node_id: WRITE_LOG, ..ExportAccessesRequest::default() };
    let parts = server.trail().export(export).await.unwrap().into_inner();
    let parts: Vec<Part> = parts.map(|part| part.unwrap().part.unwrap()).collect().await;
    let Part::Start(start) = &parts[0] else { panic!("an export begins with its start") };
    let mut check = Check::of_export(start, Some(checkpoint.public_key.to_vec())).unwrap();
    for part in &parts[1..] {
        match part {
            Part::Records(of) => of.records.iter().for_each(|bytes| drop(check.record(bytes).unwrap())),
            Part::Checkpoint(signed) => check.checkpoint(signed).unwrap(),
            Part::Start(_) => panic!("a second start"),
        }
    }
    assert_eq!(check.report().covered, 3, "the export includes the write that was just acknowledged");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retention_deletes_only_signed_records_and_searches_say_so() {
    // The node signs only when it is asked to.
    let rarely = |config: &mut NodeConfig| config.audit.checkpoint_interval_ms = 3_600_000;
    let server = Server::waiting_as(LimitsConfig::default(), rarely).await.formed().await;
    let replica = server.node.replica().unwrap().clone();
    for serial in 1..=3 {
        server.create(&format!("w-{serial}"), person(serial)).await.unwrap();
    }
    assert!(!write_log::retain(&replica, 4).await.unwrap(), "no voter has signed the records");
    let sign = async || {
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        server.node.audit_checkpoint(WRITE_LOG, deadline).await.unwrap().unwrap().size
    };
    assert_eq!(sign().await, 3);
    server.create("w-4", person(4)).await.unwrap();
    assert!(!write_log::retain(&replica, 0).await.unwrap(), "no segment has expired");
    eventually(|| async {
        write_log::retain(&replica, 4).await.unwrap();
        replica.state.write_log_start().unwrap().first == 3
    })
    .await;
    let left = replica.state.write_records(0, usize::MAX).unwrap().records;
    assert_eq!(left.iter().map(|(position, _)| *position).collect::<Vec<_>>(), [3]);
    assert_eq!(server.write_coverage().await, Some(WriteCoverage { recording: true, after_revision: 3 }));
    assert_eq!(sign().await, 4);
    drop(replica);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_in_the_name_of_another_agency_is_found_by_its_request_id() {
    let server = Server::ready(LimitsConfig::default()).await;
    let licensed = server.licensed().await;
    let mut registry = PopulationRegistryClient::new(licensed.channel.clone());
    let forged =
        |request_id| RequestContext { agency_id: "G01".into(), officer_proven: true, ..asked(request_id) };
    registry.patch_person(new_phone(forged("single"), "+84901234567")).await.unwrap_err();
    let batch = CommitBatchRequest { context: Some(forged("batch")), ..CommitBatchRequest::default() };
    registry.commit_batch(batch).await.unwrap_err();
    let import = ImportRequest { context: Some(forged("import")), ..chunk(1, 1..2) };
    registry.import(stream::iter([import])).await.unwrap().into_inner().message().await.unwrap_err();
    for request_id in ["single", "batch", "import"] {
        let found = server.with_request_id(request_id).await;
        let [record] = &found[..] else { panic!("{request_id} has the records {found:?}") };
        assert_eq!((record.reason(), record.caller.as_str()), (ErrorReason::AgencyMismatch, "agency A1"));
        assert!(!record.context.as_ref().unwrap().officer_proven);
    }
    server.shutdown().await;
}
