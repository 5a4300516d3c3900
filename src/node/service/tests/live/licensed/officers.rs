//! Tests officers' certificates: who is recorded as the officer, what a policy can require, and the daily limit.

use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::{Address, ExplainRequest, Feed, FollowRequest, PutFeedRequest, UnitEdition};
use futures::future::join_all;
use prost::Message as _;

use self::questions::{About, Probe, probes};
use super::*;
use crate::service::status::reason_of;

const NAME: &str = "Nguyễn Thị Thanh Hương";

impl Server {
    /// Each call starts a server of its own, so nothing but the replicated state connects two of them.
    async fn officer(&self, id: &str) -> Licensed {
        self.licensed_with(Principal::officer(AGENCY, id, NAME)).await
    }

    /// A registry with people whose uids are 1 to `people`, and an agency with this policy.
    async fn with_people(people: u32, policy: AccessPolicy) -> Self {
        let server = Self::ready(LimitsConfig::default()).await;
        for serial in 1..=people {
            server.create(&format!("w-{serial}"), person(serial)).await.unwrap();
        }
        server.put(policy, agency()).await;
        server
    }
}

fn everything() -> AccessPolicy {
    let fields = (1..100).filter(|number| PersonField::try_from(*number).is_ok());
    let operations = [Operation::Find, Operation::History, Operation::Create];
    AccessPolicy {
        read: fields.collect(),
        verify: [Attribute::FullName, Attribute::PersonalId, Attribute::OldIdNumber]
            .map(|attribute| VerifyPermission { attribute: attribute.into(), weakest: 0 })
            .into(),
        operations: operations.map(Into::into).into(),
        sensitive: true,
        ..narrow()
    }
}

fn limited(people_per_officer_day: u32) -> AccessPolicy {
    AccessPolicy { people_per_officer_day, ..everything() }
}

/// A context that states an officer, and falsely claims that a certificate proved it.
fn stating(officer: &str) -> Option<RequestContext> {
    let (officer_id, officer_name) = (officer.to_owned(), "Forged".to_owned());
    fresh().map(|it| RequestContext { officer_id, officer_name, officer_proven: true, ..it })
}

fn officer_of(context: Option<RequestContext>) -> (String, String, bool) {
    let context = context.unwrap();
    (context.officer_id, context.officer_name, context.officer_proven)
}

fn proven() -> (String, String, bool) {
    ("7".to_owned(), NAME.to_owned(), true)
}

async fn read(channel: &Channel, context: Option<RequestContext>, uids: &[u64]) -> Result<(), Status> {
    let keys = uids.iter().filter_map(|uid| by_uid(*uid)).collect();
    let request = BatchReadPersonsRequest { context, keys, options: None };
    PopulationRegistryClient::new(channel.clone()).batch_read_persons(request).await.map(drop)
}

async fn is_over_limit(caller: &Licensed, uids: &[u64]) -> bool {
    let Err(status) = read(&caller.channel, None, uids).await else { return false };
    assert_eq!(reason_of(&status), Some(ErrorReason::Quota), "{status:?}");
    assert!(status.get_details_retry_info().is_some(), "{status:?}");
    true
}

/// Adds a person with a single write or with an import.
async fn add(
    channel: &Channel,
    context: Option<RequestContext>,
    serial: u32,
    is_import: bool,
) -> Result<(), Status> {
    let (method, request) = if is_import {
        ("Import", ImportRequest { context, chunk: 1, persons: vec![person(serial)] }.encode_to_vec())
    } else {
        (
            "CreatePerson",
            CreatePersonRequest { context, create: Some(create(person(serial))) }.encode_to_vec(),
        )
    };
    raw::call(channel, &format!("/dancu.registry.v1.PopulationRegistry/{method}"), request.into())
        .await
        .map(drop)
}

async fn written_by(server: &Server, serial: u32) -> (String, String, bool) {
    let request = ReadPersonHistoryRequest { key: Some(key(id(serial))), ..Default::default() };
    let mut history = server.registry().read_person_history(request).await.unwrap().into_inner();
    officer_of(history.versions.remove(0).written_by)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_certificate_proves_an_officer() {
    let server = Server::with_people(1, everything()).await;
    let (officer, agency) = (server.officer("7").await, server.licensed().await);
    let stated = || ("7".to_owned(), String::new(), false);
    let mut serial = 1;
    for (channel, states, expected) in [
        (&officer.channel, "", proven()),
        (&officer.channel, "7", proven()),
        (&agency.channel, "7", stated()),
        (&server.channel, "7", stated()),
    ] {
        read(channel, stating(states), &[1]).await.unwrap();
        assert_eq!(officer_of(server.accesses().pop().unwrap().context), expected);
        for is_import in [false, true] {
            serial += 1;
            add(channel, stating(states), serial, is_import).await.unwrap();
            assert_eq!(written_by(&server, serial).await, expected, "import: {is_import}");
        }
    }
    let metrics = server.metrics.encode();
    for line in
        ["dancu_agency_people_read_total{agency=\"A1\"} 3", "dancu_agency_writes_total{agency=\"A1\"} 6"]
    {
        assert!(metrics.lines().any(|it| it == line), "{line}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_that_states_another_officer_is_rejected_and_recorded_under_the_certificate() {
    let server = Server::with_people(1, everything()).await;
    let officer = server.officer("7").await;
    let check = |answer: Result<(), Status>| {
        refused(answer, "AGENCY_MISMATCH", "context.officer_id", Code::PermissionDenied);
        let record = server.accesses().pop().unwrap();
        assert_eq!((record.reason(), record.caller.as_str()), (ErrorReason::AgencyMismatch, "agency A1"));
        assert_eq!(officer_of(record.context), proven(), "{}", record.method);
    };
    check(read(&officer.channel, stating("8"), &[1]).await);
    check(add(&officer.channel, stating("8"), 2, false).await);
    check(add(&officer.channel, stating("8"), 2, true).await);
    let follow = FollowRequest { context: stating("8"), feed: "any".into(), cursor: None }.encode_to_vec();
    check(raw::call(&officer.channel, "/dancu.registry.v1.ChangeFeed/Follow", follow.into()).await.map(drop));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn strict_policy_needs_the_certificate_and_a_case_for_reads_and_writes() {
    let strict = AccessPolicy { require_officer: true, require_case: true, ..everything() };
    let server = Server::with_people(1, strict).await;
    let (officer, agency) = (server.officer("7").await, server.licensed().await);
    let in_case = || stating("7").map(|it| RequestContext { case_id: "HS-1".into(), ..it });
    for (caller, context, field) in
        [(&agency, in_case(), "context.officer_id"), (&officer, fresh(), "context.case_id")]
    {
        let answers = [
            read(&caller.channel, context.clone(), &[1]).await,
            add(&caller.channel, context, 2, false).await,
        ];
        for answer in answers {
            refused(answer, "PURPOSE_NOT_LICENSED", field, Code::PermissionDenied);
        }
    }
    read(&officer.channel, in_case(), &[1]).await.unwrap();
    add(&officer.channel, in_case(), 2, false).await.unwrap();
    for (caller, permitted) in [(&officer, true), (&agency, false)] {
        let context = Some(RequestContext { case_id: "HS-1".into(), ..RequestContext::default() });
        let request = ExplainRequest { context, ..ExplainRequest::default() };
        let explained = PolicyClient::new(caller.channel.clone()).explain(request).await.unwrap();
        assert_eq!(explained.into_inner().permitted, permitted);
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_proves_no_officer_and_an_officer_is_no_gateway() {
    let server = Server::with_people(1, everything()).await;
    server.put(everything(), Agency { gateways: vec!["NDXP".into()], ..agency() }).await;
    let read_through = async |holder| {
        let gateway = server.licensed_with(holder).await;
        let mut request =
            Request::new(ReadPersonRequest { context: stating("7"), key: by_uid(1), options: None });
        request.metadata_mut().insert("dancu-agency", AGENCY.parse().unwrap());
        PopulationRegistryClient::new(gateway.channel.clone()).read_person(request).await
    };
    read_through(Principal::agency("NDXP")).await.unwrap();
    assert_eq!(officer_of(server.accesses().pop().unwrap().context), ("7".to_owned(), String::new(), false));
    let denied = read_through(Principal::officer("NDXP", "7", "")).await;
    refused(denied, "AGENCY_MISMATCH", "", Code::PermissionDenied);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_reads_at_several_servers_reach_the_limit_exactly() {
    let server = Server::with_people(12, limited(5)).await;
    let callers = [server.officer("7").await, server.officer("7").await];
    assert!(is_over_limit(&callers[0], &[1, 2, 3, 4, 5, 6]).await, "and counts nobody");
    let reads = (1..=12)
        .zip(callers.iter().cycle())
        .map(async |(uid, caller)| (uid, is_over_limit(caller, &[uid]).await));
    let served: Vec<u64> =
        join_all(reads).await.into_iter().filter(|(_, over)| !over).map(|(uid, _)| uid).collect();
    assert_eq!(served.len(), 5, "{served:?}");

    let (again, colleague) = (server.officer("7").await, server.officer("8").await);
    assert!(!is_over_limit(&again, &served).await, "people count once");
    let other = (1..=12).find(|uid| !served.contains(uid)).unwrap();
    assert!(is_over_limit(&again, &[other]).await);
    assert!(!is_over_limit(&colleague, &[other]).await);
    assert!(server.metrics.encode().contains("dancu_agency_officer_limit_rejections_total{agency=\"A1\"} 9"));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_way_to_read_a_person_counts() {
    let server = Server::with_people(2, everything()).await;
    let fields = vec![PersonField::BirthName.into()];
    let feed =
        Feed { name: "all".into(), agency_id: AGENCY.into(), purpose: "x".into(), fields, ..Feed::default() };
    ChangeFeedClient::new(server.channel.clone())
        .put_feed(PutFeedRequest { feed: Some(feed) })
        .await
        .unwrap();
    let about = About { uid: 2, other: 1, like: person(2), revision: 1 };
    let probe = Probe { key: key(id(2)), name: "Nguyễn Thị Thúy", number: "271450001", options: None };
    let follow = FollowRequest { feed: "all".into(), ..FollowRequest::default() }.encode_to_vec();
    let questions = [probes(&about, &probe), vec![("ChangeFeed/Follow", follow)]].concat();
    let (officer, mut reached) = (server.officer("7").await, Vec::new());
    let ask = async |method: &str, request: &[u8]| {
        let before = server.accesses().len();
        let path = format!("/dancu.registry.v1.{method}");
        drop(raw::call(&officer.channel, &path, request.to_vec().into()).await);
        server.accesses().into_iter().skip(before).rfind(|record| record.method == method).unwrap()
    };
    for (method, request) in &questions {
        let record = ask(method, request).await;
        assert_eq!(officer_of(record.context), proven(), "{method}");
        if record.persons.iter().any(|person| person.uid == 2) {
            reached.push((method, request));
        }
    }
    assert!(reached.len() >= 14, "{:?}", reached.iter().map(|(method, _)| method).collect::<Vec<_>>());

    server.put(limited(1), agency()).await;
    assert!(!is_over_limit(&officer, &[1]).await);
    for (method, request) in reached {
        assert_eq!(ask(method, request).await.reason(), ErrorReason::Quota, "{method}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limit_does_not_reveal_people_outside_the_provinces() {
    let server = Server::with_people(1, limited(1)).await;
    let home =
        Address { unit_code: "24".into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    let (near, _) =
        server.create("near", Person { permanent_residence: Some(home), ..person(2) }).await.unwrap();
    server.put(limited(1), Agency { provinces: vec!["24".into()], ..agency() }).await;
    let officer = server.officer("7").await;
    for uid in [1, near, 1, 99] {
        assert!(!is_over_limit(&officer, &[uid]).await, "{uid}");
    }
    server.shutdown().await;
}
