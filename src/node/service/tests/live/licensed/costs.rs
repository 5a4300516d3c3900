//! Tests what calls cost: the allocations of a verification and of a write, quotas, and delays for other calls.

use bytes::Bytes;
use dancu_domain::policy::PolicyKey;
use dancu_methods::Method;
use dancu_proto::registry::verification_server::Verification as _;
use dancu_proto::registry::{PatchPerson, StreamedWrite, WriteStreamRequest};
use dancu_proto::store::policy_row::Row;
use dancu_testkit::fixtures::address;
use futures::FutureExt as _;
use futures::future::join_all;
use http_body_util::{BodyExt as _, Full};
use prost::Message as _;
use tonic::body::Body;

use super::*;

fn subject(attribute: Attribute, value: claim::Value) -> Subject {
    let claim = Claim { attribute: attribute.into(), value: Some(value), ..Claim::default() };
    Subject { key: Some(key(id(1))), claims: vec![claim], ..Subject::default() }
}

fn by_name() -> Subject {
    subject(Attribute::FullName, claim::Value::Text("Nguyễn Thị Thúy".into()))
}

/// Counts from the dispatcher to the encoded response, for an agency and with the audit trail. HTTP/2 is not included.
#[test]
fn verification_has_few_allocations_and_small_futures() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let _entered = runtime.enter();
    let server = runtime.block_on(Server::ready(LimitsConfig::default()));
    runtime.block_on(server.create("w-1", person(1))).unwrap();
    runtime.block_on(server.license(&[], &[]));
    let shared = Shared::new(
        server.node.clone(),
        &LimitsConfig::default(),
        server.metrics.clone(),
        &CancellationToken::new(),
    );
    let calls = endpoints::all(&shared).unwrap();
    let connection =
        Arc::new(ConnectionContext::new(Caller::Known(Principal::agency(AGENCY)), Arc::default()));
    let message = VerifyRequest { subject: Some(by_name()), ..VerifyRequest::default() }.encode_to_vec();
    let framed = Bytes::from([&[0, 0, 0, 0, u8::try_from(message.len()).unwrap()], &message[..]].concat());
    let call = || {
        let request =
            hyper::Request::post("/dancu.registry.v1.Verification/Verify").version(hyper::Version::HTTP_2);
        let request =
            request.header("content-type", "application/grpc").body(Body::new(Full::new(framed.clone())));
        calls.answer(&connection, request.unwrap(), tokio::time::Instant::now())
    };
    let measure = |_| {
        let verifying = Box::pin(call().then(|response| response.into_body().collect()));
        let counted = allocation_counter::measure(|| {
            assert_eq!(runtime.block_on(verifying).unwrap().trailers().unwrap()["grpc-status"], "0");
        });
        (counted.count_total, counted.bytes_total)
    };
    // Some calls also grow a buffer that later ones reuse.
    let (allocations, bytes) = (0..20).map(measure).min().unwrap();
    let dispatcher = size_of_val(&call());
    let handler = size_of_val(&*endpoints::Api(shared).verify(Request::new(VerifyRequest::default())));
    assert!(
        allocations <= 53 && bytes <= 17_000 && dispatcher <= 1_700 && handler <= 5_600,
        "{allocations} allocations of {bytes} bytes; futures of {dispatcher} and {handler} bytes"
    );
    runtime.block_on(server.shutdown());
}

/// Counts everything on the leader from the dispatcher to the encoded results, except HTTP/2 and the log's own thread.
#[test]
fn streamed_write_has_few_allocations() {
    const WRITES: u32 = 64;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let _entered = runtime.enter();
    let server = runtime.block_on(Server::ready(LimitsConfig::default()));
    for n in 1..=WRITES {
        runtime.block_on(server.create(&format!("w-{n}"), person(n))).unwrap();
    }
    runtime.block_on(server.license(&[Operation::Patch], &[]));
    let limits = LimitsConfig::default();
    let shared = Shared::new(server.node.clone(), &limits, server.metrics.clone(), &CancellationToken::new());
    let calls = endpoints::all(&shared).unwrap();
    let connection =
        Arc::new(ConnectionContext::new(Caller::Known(Principal::agency(AGENCY)), Arc::default()));
    let revision = || server.node.replica().unwrap().state.view().revision();
    let measure = |round: u32| {
        let write = |n| {
            let person =
                Some(Person { phone_numbers: vec![format!("090123456{round}")], ..Person::default() });
            let update_mask = Some(prost_types::FieldMask { paths: vec!["phone_numbers".to_owned()] });
            let patch =
                PatchPerson { key: Some(key(id(n))), person, update_mask, expected_record_revision: 0 };
            let write = Some(Write { write: Some(write::Write::Patch(patch.into())) });
            StreamedWrite { context: fresh(), write, ..StreamedWrite::default() }
        };
        let message = WriteStreamRequest { writes: (1..=WRITES).map(write).collect() }.encode_to_vec();
        let framed = [&[0][..], &u32::try_from(message.len()).unwrap().to_be_bytes(), &message].concat();
        let request = hyper::Request::post("/dancu.registry.v1.PopulationRegistry/WriteStream")
            .version(hyper::Version::HTTP_2)
            .header("content-type", "application/grpc")
            .body(Body::new(Full::new(Bytes::from(framed))));
        let writing = calls.answer(&connection, request.unwrap(), tokio::time::Instant::now());
        let (before, _inline) = (revision(), dancu_testkit::simulated::Inline::begin());
        let counted = allocation_counter::measure(|| {
            runtime.block_on(writing.then(|response| response.into_body().collect())).unwrap();
        });
        assert_eq!(revision(), before + u64::from(WRITES));
        counted.count_total.div_ceil(WRITES.into())
    };
    // Background tasks share the thread, and add to some rounds.
    let allocations = (0..10).map(measure).min().unwrap();
    assert!(allocations <= 115, "{allocations} allocations per write");
    runtime.block_on(server.shutdown());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn house_and_street_are_compared_although_the_projection_lacks_them() {
    let server = Server::ready(LimitsConfig::default()).await;
    server
        .create("w-1", Person { permanent_residence: Some(address("00004", "Số 1")), ..person(1) })
        .await
        .unwrap();
    for (unit, detail, expected) in [
        ("00004", "", Verdict::Match),
        ("79", "", Verdict::NoMatch),
        ("00004", "Số 1", Verdict::Match),
        ("00004", "Số 2", Verdict::NoMatch),
    ] {
        let subject =
            Some(subject(Attribute::PermanentResidence, claim::Value::Address(address(unit, detail))));
        let response = VerificationClient::new(server.channel.clone())
            .verify(VerifyRequest { subject, ..Default::default() })
            .await;
        assert_eq!(response.unwrap().get_ref().verdicts[0].verdict(), expected, "{unit} {detail}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn calls_that_are_shed_cost_no_quota() {
    const CALLS: usize = 200;
    const SIZE: usize = 16;
    for writes in [false, true] {
        let server = Server::waiting_as(LimitsConfig::default(), |config| config.raft.write_queue_ms = 1)
            .await
            .formed()
            .await;
        server.create("w-1", person(1)).await.unwrap();
        server.license(&[Operation::Create], &[]).await;
        // With so large a quota, each reservation serves many concurrent calls.
        let put = PutAgencyRequest { agency: Some(Agency { calls_per_day: 100_000, ..agency() }) };
        PolicyClient::new(server.channel.clone()).put_agency(put).await.unwrap();
        let limits = LimitsConfig {
            max_requests_in_flight: if writes { CALLS } else { 8 },
            default_deadline_ms: 60_000,
            ..LimitsConfig::default()
        };
        let bank = server.licensed_within(Principal::agency(AGENCY), &limits).await;
        let call = async |writes, size| {
            if writes {
                let write = Write { write: Some(write::Write::Create(create(person(1)).into())) };
                let request = CommitBatchRequest {
                    context: fresh(),
                    writes: vec![write; size],
                    atomicity: Atomicity::Each.into(),
                };
                PopulationRegistryClient::new(bank.channel.clone()).commit_batch(request).await.map(drop)
            } else {
                let request = BatchVerifyRequest { subjects: vec![by_name(); size], ..Default::default() };
                VerificationClient::new(bank.channel.clone()).batch_verify(request).await.map(drop)
            }
        };
        let shed: Vec<_> = join_all((0..CALLS).map(|_| call(writes, SIZE)))
            .await
            .into_iter()
            .filter_map(Result::err)
            .collect();
        assert!(
            !shed.is_empty() && shed.iter().all(|it| reported_as(it).0 == "OVERLOADED"),
            "{:?}",
            shed.first()
        );
        // Exactly the rest of the quota remains.
        let mut served = (CALLS - shed.len()) * SIZE;
        while served < 99_000 {
            call(false, 62 * SIZE).await.unwrap();
            served += 62 * SIZE;
        }
        while call(false, SIZE).await.is_ok() {
            served += SIZE;
        }
        assert_eq!(served, 100_000, "writes: {writes}");
        server.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quota_is_reserved_ahead_but_never_more_than_a_block() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", person(1)).await.unwrap();
    server.license(&[], &[]).await;
    let put = PutAgencyRequest { agency: Some(Agency { calls_per_day: 1000, ..agency() }) };
    PolicyClient::new(server.channel.clone()).put_agency(put).await.unwrap();
    let (bank, key) = (server.licensed().await, PolicyKey::Calls(AGENCY.into()));
    let reserved = || match server.node.replica().unwrap().state.view().policy_row(&key).unwrap() {
        Some(Row::Calls(row)) => row.calls,
        _ => 0,
    };
    for served in 1..=40 {
        let request = VerifyRequest { subject: Some(by_name()), ..VerifyRequest::default() };
        VerificationClient::new(bank.channel.clone()).verify(request).await.unwrap();
        eventually(|| async { (5..=10).contains(&(reserved() - served)) }).await;
    }
    server.shutdown().await;
}

#[tokio::test]
async fn audit_log_does_not_wait_for_a_call_that_commits() {
    let (server, limits) = (Server::ready(LimitsConfig::default()).await, LimitsConfig::default());
    let shared = Shared::new(server.node.clone(), &limits, server.metrics.clone(), &CancellationToken::new());
    let connection = ConnectionContext::new(Caller::Known(Principal::agency(AGENCY)), Arc::default());
    let call = shared.admit_part(Arc::new(connection), Method::VerificationVerifyStream).await.unwrap();
    let announced = || server.node.audit().unwrap().log().unwrap().announced();
    let limited = Arc::new(Agency { calls_per_day: 1000, ..agency() });
    for commit in [
        call.write_internal(dancu_proto::store::Command::default()).map(drop).boxed_local(),
        call.charge_quota(Some(&limited), 1).map(drop).boxed_local(),
    ] {
        call.announce_record().unwrap();
        assert_eq!(announced(), 1);
        assert!(commit.now_or_never().is_none());
        assert_eq!(announced(), 0);
    }
    drop((call, shared));
    server.shutdown().await;
}

#[tokio::test]
async fn concurrent_mismatches_share_a_command_and_keep_their_own_budgets() {
    let (server, limits) = (Server::ready(LimitsConfig::default()).await, LimitsConfig::default());
    server.license(&[], &[]).await;
    let bank = Arc::new(Agency { guesses_per_person: 3, ..agency() });
    let put = PutAgencyRequest { agency: Some((*bank).clone()) };
    PolicyClient::new(server.channel.clone()).put_agency(put).await.unwrap();
    let shared = Shared::new(server.node.clone(), &limits, server.metrics.clone(), &CancellationToken::new());
    let connection = ConnectionContext::new(Caller::Known(Principal::agency(AGENCY)), Arc::default());
    let call =
        Arc::new(shared.admit_part(Arc::new(connection), Method::VerificationVerifyStream).await.unwrap());
    let guess = async |person_uid, claims: std::ops::Range<u64>| {
        let people = vec![dancu_proto::store::Guesses { person_uid, claims: claims.collect() }];
        let charged = call.commit_guesses(bank.clone(), people).await.unwrap();
        (!charged.refused[0]).then_some(u64::from(charged.budgets[0].left))
    };
    let commands = || {
        let text = server.metrics.encode();
        text.lines()
            .find_map(|line| line.strip_prefix("dancu_commands_per_entry_sum ")?.parse::<f64>().ok())
            .unwrap()
    };
    let before = commands();
    let left = join_all((1..=24).map(|uid| guess(uid, 0..uid % 4 + 1))).await;
    assert!(left.into_iter().eq((1..=24).map(|uid| 3_u64.checked_sub(uid % 4 + 1))));
    // The node may propose a checkpoint meanwhile.
    assert!(commands() - before < 6.0);
    let same_person = join_all((0..24).map(|claim| guess(99, claim..claim + 1))).await;
    assert_eq!(same_person.into_iter().flatten().count(), 3);
    drop((call, shared));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn search_stops_reading_at_its_deadline() {
    use dancu_proto::registry::FindPersonsRequest;
    let (server, limits) = (Server::ready(LimitsConfig::default()).await, LimitsConfig::default());
    let home = |n| Some(address(if n == 2_100 { "00004" } else { "79" }, ""));
    for first in (1..=2_100).step_by(100) {
        let add = |n| {
            let namesake = Person { permanent_residence: home(n), ..person(n) };
            Write { write: Some(write::Write::Create(create(namesake).into())) }
        };
        let (writes, atomicity) = ((first..first + 100).map(add).collect(), Atomicity::Each.into());
        server
            .registry()
            .commit_batch(CommitBatchRequest { context: fresh(), writes, atomicity })
            .await
            .unwrap();
    }
    server.license(&[Operation::Find], &[]).await;
    let shared = Shared::new(server.node.clone(), &limits, server.metrics.clone(), &CancellationToken::new());
    let connection = ConnectionContext::new(Caller::Known(Principal::agency(AGENCY)), Arc::default());
    let request =
        FindPersonsRequest {
            name: "Nguyễn Thị Thúy".to_owned(), unit: home(2_100), ..Default::default()
        };
    let search = endpoints::registry::find::Search::of(&request, None, 20, usize::MAX);
    let pages = shared.lookup_part(
        Method::PopulationRegistryFindPersons,
        Arc::new(connection),
        (),
        async |call, ()| {
            call.identify_reader(None)?;
            let (view, now) = (call.read(None, |_| Ok(())).await?, tokio::time::Instant::now());
            let late = search.page(&view, None, now)?;
            let pages = [
                search.page(&view, None, now + std::time::Duration::from_secs(600))?,
                search.page(&view, late.1, now)?,
                late,
            ];
            Ok(pages.map(|(hits, next)| (hits.len(), next.is_some())))
        },
    );
    assert_eq!(pages.await.unwrap().0, [(1, false), (1, false), (0, true)]);
    drop(shared);
    server.shutdown().await;
}
