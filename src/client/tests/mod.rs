//! Tests the client against servers that produce every kind of failure that the client must handle.
//!
//! Each server is a real tonic server on its own port. It follows a script in which each step ([`Act`]) says how to handle one
//! call. After the last step, all calls succeed. The server records the request ids, so that a test can check how often and with
//! which id the client called.

mod fake;
mod messages;
mod old_nodes;
mod write_stream;

use std::time::Duration;

use dancu_proto::registry::verify_stream_response::Result as Answer;
use dancu_proto::registry::{
    CreatePerson, ErrorReason, Person, PersonKey, ReadOptions, StreamError, Subject, VerifyStreamResponse,
};
use tokio::net::TcpSocket;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use self::fake::{Act, Fake};
use super::retry::Kind;
use super::*;

/// A status in the format of dancu's server.
fn refusal(code: Code, reason: &str, metadata: &[(&str, &str)], retry_after: Option<Duration>) -> Status {
    let mut details = ErrorDetails::new();
    let metadata: Vec<_> =
        metadata.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    details.set_error_info(
        reason,
        "dancu",
        metadata.into_iter().collect::<std::collections::HashMap<_, _>>(),
    );
    if retry_after.is_some() {
        details.set_retry_info(retry_after);
    }
    Status::with_error_details(code, "scripted", details)
}

fn no_quorum() -> Act {
    Act::Fail(refusal(Code::Unavailable, "NO_QUORUM", &[], None))
}

fn client(endpoints: &[&String], deadline: Duration, attempt_timeout: Duration) -> Client {
    let endpoints = endpoints.iter().map(|address| (*address).clone()).collect();
    let agency_id = "test".to_owned();
    Client::connect(
        endpoints,
        ClientOptions { deadline, attempt_timeout, agency_id, ..ClientOptions::default() },
    )
    .unwrap()
}

const LONG: Duration = Duration::from_secs(30);
const SHORT: Duration = Duration::from_millis(300);

/// An address without a listener, reserved as long as the socket exists.
fn unused_address() -> (TcpSocket, String) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = socket.local_addr().unwrap().to_string();
    (socket, address)
}

#[tokio::test]
async fn write_is_retried_with_the_same_request_id() {
    let lost = Act::Fail(Status::unknown("transport error"));
    let fault = Act::Fail(refusal(Code::Internal, "NODE_FAULT", &[], None));
    let cancelled = Act::Fail(Status::cancelled("the server went away"));
    let (fake, address) = Fake::start([no_quorum(), lost, fault, cancelled]).await;
    let client = client(&[&address], LONG, LONG);
    let context = client.context();
    client.create(context.clone(), CreatePerson::default()).await.unwrap();
    assert_eq!(fake.seen(), vec![context.request_id; 5]);
}

#[tokio::test]
async fn rejection_is_final_and_has_the_details_of_the_server() {
    let metadata = [("current_record_revision", "7"), ("revision", "9")];
    let conflict = Act::Fail(refusal(Code::Aborted, "REVISION_CONFLICT", &metadata, None));
    let (fake, address) = Fake::start([conflict]).await;
    let client = client(&[&address], LONG, LONG);
    let error = client.create(client.context(), CreatePerson::default()).await.unwrap_err();
    assert_eq!((error.reason(), error.code()), (ErrorReason::RevisionConflict, Code::Aborted));
    assert_eq!((error.current_record_revision(), error.revision()), (Some(7), Some(9)));
    assert!(!error.is_unknown());
    assert_eq!(fake.seen().len(), 1);
}

#[tokio::test]
async fn next_endpoint_is_tried_at_once_and_kept() {
    let (_held, dead) = unused_address();
    let (fake, address) = Fake::start([]).await;
    let client = client(&[&dead, &address], LONG, LONG);
    for _ in 0..3 {
        client.read(PersonKey::default(), ReadOptions::default()).await.unwrap();
    }
    assert_eq!(fake.seen().len(), 3);
    assert_eq!(client.endpoints(), [address, dead]);
}

#[tokio::test]
async fn writes_go_to_the_leader_and_reads_stay() {
    let (leader, a) = Fake::start([]).await;
    let (_held, dead) = unused_address();
    let forward = |to: &String| Act::Forward(to.clone());
    let (follower, b) = Fake::start([forward(&a), forward(&dead), forward(&dead), forward(&a)]).await;
    let client = client(&[&b, &a, &dead], LONG, LONG);
    let write = async || drop(client.create(client.context(), CreatePerson::default()).await.unwrap());
    let seen = || (follower.seen().len(), leader.seen().len());
    write().await;
    write().await;
    assert_eq!(seen(), (1, 1));
    client.endpoints.fail_over(&client.endpoints.choose(Kind::Write), true);
    write().await;
    assert_eq!(seen(), (2, 1), "the leader refused, so any node is asked");
    write().await;
    assert_eq!(seen(), (3, 1), "the new leader cannot be reached");
    write().await;
    assert_eq!(seen(), (4, 1), "it is not tried again, until another leads");
    write().await;
    assert_eq!(seen(), (4, 2));
    client.read(PersonKey::default(), ReadOptions::default()).await.unwrap();
    assert_eq!(seen(), (5, 2));
}

fn referral(to: &str) -> Act {
    Act::Fail(refusal(Code::Unavailable, "NOT_READY", &[("arg-central_endpoints", to)], None))
}

#[tokio::test]
async fn referral_applies_to_one_call() {
    let ((_held, dead), (central, to)) = (unused_address(), Fake::start([]).await);
    let (province, address) = Fake::start([referral(&format!("{dead}, no address, {to}"))]).await;
    let client = client(&[&address], LONG, LONG);
    client.create(client.context(), CreatePerson::default()).await.unwrap();
    assert_eq!(province.seen(), central.seen());
    client.read(PersonKey::default(), ReadOptions::default()).await.unwrap();
    assert_eq!((province.seen().len(), central.seen().len()), (2, 1));
    assert_eq!(client.endpoints(), [address]);
}

#[tokio::test]
async fn referral_to_unreachable_nodes_leads_to_the_next_endpoint() {
    let ((_held, dead), (central, proxy)) = (unused_address(), Fake::start([]).await);
    let (province, address) = Fake::start(std::iter::repeat_n(referral(&dead), 1000)).await;
    let client = client(&[&address, &proxy], LONG, LONG);
    client.create(client.context(), CreatePerson::default()).await.unwrap();
    assert_eq!((province.seen().len(), central.seen().len()), (2, 1));
}

#[tokio::test]
async fn hanging_node_costs_one_attempt() {
    let (hung, first) = Fake::start([Act::Hang]).await;
    let (fake, second) = Fake::start([]).await;
    let client = client(&[&first, &second], LONG, Duration::from_secs(2));
    let context = client.context();
    client.create(context.clone(), CreatePerson::default()).await.unwrap();
    assert_eq!(hung.seen(), fake.seen());
    assert_eq!(fake.seen(), [context.request_id]);
}

#[tokio::test]
async fn write_with_lost_responses_has_unknown_outcome() {
    let (fake, address) = Fake::start(std::iter::repeat_n(no_quorum(), 1000)).await;
    let client = client(&[&address], SHORT, SHORT);
    let error = client.create(client.context(), CreatePerson::default()).await.unwrap_err();
    assert!(error.is_unknown(), "{error}");
    assert_eq!(error.reason(), ErrorReason::NoQuorum);
    assert!(error.to_string().contains("retry with the same request id"), "{error}");
    let ids = fake.seen();
    assert!(ids.len() > 1 && ids.iter().all(|id| *id == ids[0]), "{} attempts", ids.len());
}

#[tokio::test]
async fn unsent_call_is_known_not_to_be_applied() {
    let (_held, dead) = unused_address();
    let client = client(&[&dead], Duration::from_secs(1), LONG);
    let error = client.create(client.context(), CreatePerson::default()).await.unwrap_err();
    assert!(!error.is_unknown(), "{error}");
    assert!(error.to_string().contains(&dead), "{error}");
    // A membership change must not be applied twice, but a refused connection means that it was not applied at all.
    let error = client.promote(4).await.unwrap_err();
    assert!(!error.is_unknown(), "{error}");
}

#[tokio::test(start_paused = true)]
async fn unreachable_cluster_fails_before_the_deadline() {
    let (_held, dead) = unused_address();
    let unknown = "no-such-host.invalid:7001".to_owned();
    let client = client(&[&dead, &unknown], LONG, LONG);
    let error = client.create(client.context(), CreatePerson::default()).await.unwrap_err();
    assert!(!error.is_unknown() && !error.message().contains("no response within"), "{error}");
    assert_eq!(error.code(), Code::Unavailable, "{error}");
    assert!(error.message().contains(&format!("{dead}: nothing listens there")), "{error}");
    assert!(error.message().contains(&format!("{unknown}: ")), "{error}");
}

#[tokio::test]
async fn client_waits_as_long_as_an_overloaded_server_requests() {
    let wait = Duration::from_millis(150);
    let overloaded = Act::Fail(refusal(Code::ResourceExhausted, "OVERLOADED", &[], Some(wait)));
    let (first, a) = Fake::start([overloaded.clone()]).await;
    let (second, b) = Fake::start([]).await;
    let client = client(&[&a, &b], LONG, LONG);
    let started = std::time::Instant::now();
    client.create(client.context(), CreatePerson::default()).await.unwrap();
    assert!(started.elapsed() >= wait);
    assert_eq!((first.seen().len(), second.seen().len()), (1, 1));
}

#[tokio::test]
async fn deadline_holds_even_if_every_node_hangs() {
    let (_, address) = Fake::start(std::iter::repeat_n(Act::Hang, 1000)).await;
    let client = client(&[&address], SHORT, Duration::from_millis(50));
    let started = std::time::Instant::now();
    let error = client.read(PersonKey::default(), ReadOptions::default()).await.unwrap_err();
    assert_eq!(error.code(), Code::DeadlineExceeded);
    assert!(!error.is_unknown(), "a read has no effect: {error}");
    assert!(started.elapsed() < LONG, "{:?}", started.elapsed());
}

#[tokio::test]
async fn import_resends_chunks_in_flight_after_a_broken_stream() {
    let (first, a) = Fake::start([Act::BreakAfter(2)]).await;
    let (second, b) = Fake::start([]).await;
    let client = client(&[&a, &b], LONG, LONG);
    let mut import = client.import(RequestContext { request_id: "list-1".to_owned(), ..client.context() });
    let mut answers = Vec::new();
    for _ in 0..8 {
        answers.extend(import.send(vec![Person::default(); 3]).await.unwrap());
    }
    answers.extend(import.finish().await.unwrap());
    assert_eq!(answers.iter().map(|answer| answer.chunk).collect::<Vec<_>>(), (1..=8).collect::<Vec<_>>());
    assert!(answers.iter().all(|answer| answer.created == 3));
    assert_eq!(first.seen(), ["list-1/1", "list-1/2", "list-1/3"]);
    assert_eq!(second.seen(), (3..=8).map(|chunk| format!("list-1/{chunk}")).collect::<Vec<_>>());
}

#[tokio::test]
async fn import_waits_for_a_slow_node_beyond_the_deadline() {
    let (node, address) = Fake::start([Act::Slow(SHORT * 2)]).await;
    let client = client(&[&address], SHORT, SHORT);
    let mut import = client.import(RequestContext { request_id: "list-1".to_owned(), ..client.context() });
    for _ in 0..2 {
        import.send(vec![Person::default()]).await.unwrap();
    }
    assert_eq!(import.finish().await.unwrap().len(), 2);
    assert_eq!(node.seen(), ["list-1/1", "list-1/2"], "each chunk was sent once");
}

#[tokio::test]
async fn import_stops_at_a_rejected_chunk() {
    let refused = Act::Fail(refusal(Code::InvalidArgument, "TOO_LARGE", &[("field", "persons")], None));
    let (_, address) = Fake::start([refused]).await;
    let client = client(&[&address], LONG, LONG);
    let mut import = client.import(client.context());
    import.send(vec![Person::default()]).await.unwrap();
    assert_eq!(import.finish().await.unwrap_err().reason(), ErrorReason::TooLarge);
}

/// Sends eight verifications and returns all responses.
async fn verify_eight(client: &Client) -> Vec<VerifyStreamResponse> {
    let mut session = client.verify_stream();
    let mut answers = Vec::new();
    for _ in 0..8 {
        answers.extend(session.send(Subject::default(), ReadOptions::default()).await.unwrap());
    }
    answers.extend(session.finish().await.unwrap());
    let sequences: Vec<_> = answers.iter().map(|answer| answer.sequence).collect();
    assert_eq!(sequences, (1..=8).collect::<Vec<_>>());
    answers
}

#[tokio::test]
async fn verification_session_resends_requests_in_flight_after_a_broken_stream() {
    let (first, a) = Fake::start([Act::BreakAfter(2)]).await;
    let (second, b) = Fake::start([]).await;
    let client = client(&[&a, &b], LONG, LONG);
    for answer in verify_eight(&client).await {
        assert!(matches!(answer.result, Some(Answer::Response(_))));
    }
    assert_eq!(first.seen(), ["1", "2", "3"]);
    assert_eq!(second.seen(), (3..=8).map(|sequence| sequence.to_string()).collect::<Vec<_>>());
}

#[tokio::test]
async fn request_errors_are_returned_and_node_errors_are_retried_elsewhere() {
    let error = |code: Code, reason: ErrorReason| StreamError {
        code: code as i32,
        reason: reason.into(),
        message: "scripted".to_owned(),
        ..StreamError::default()
    };
    let missing = Act::ErrorAt(2, error(Code::NotFound, ErrorReason::PersonNotFound));
    let (fake, address) = Fake::start([missing]).await;
    let answers = verify_eight(&client(&[&address], LONG, LONG)).await;
    let failed: Vec<_> =
        answers.iter().filter(|a| matches!(a.result, Some(Answer::Error(_)))).map(|a| a.sequence).collect();
    assert_eq!((failed, fake.seen().len()), (vec![3], 8));

    let cut_off = Act::ErrorAt(2, error(Code::Unavailable, ErrorReason::NoQuorum));
    let (_, a) = Fake::start([cut_off]).await;
    let (second, b) = Fake::start([]).await;
    let answers = verify_eight(&client(&[&a, &b], LONG, LONG)).await;
    assert!(answers.iter().all(|answer| matches!(answer.result, Some(Answer::Response(_)))));
    assert_eq!(second.seen().first().map(String::as_str), Some("3"));
}

#[tokio::test]
async fn endpoints_are_checked() {
    for bad in ["", "node1", "node1:", ":7001", "node1:0", "node1:99999", "a b:1"] {
        let error = Client::connect(vec![bad.to_owned()], ClientOptions::default()).unwrap_err();
        assert_eq!(error.reason(), ErrorReason::FieldInvalid, "{bad}");
    }
    assert!(Client::connect(Vec::new(), ClientOptions::default()).is_err());
    let client = Client::connect(vec!["http://[::1]:7001/".to_owned()], ClientOptions::default()).unwrap();
    assert_eq!(client.endpoints(), ["[::1]:7001"]);
}

#[tokio::test]
async fn case_number_is_stated_without_a_field_in_the_options() {
    // A complete literal, as a program for release 0.3.0 may have.
    let options = ClientOptions {
        deadline: LONG,
        attempt_timeout: LONG,
        max_message_bytes: 1,
        import_window: 1,
        verify_window: 1,
        certificates: Certificates::default(),
        agency_id: String::new(),
        officer_id: String::new(),
        purpose: String::new(),
        legal_basis: LegalBasis::Unspecified,
        consent_id: String::new(),
        procedure_code: String::new(),
    };
    let client = Client::connect(vec!["127.0.0.1:1".to_owned()], options.clone()).unwrap();
    let in_case = client.with_case_id("HS-7");
    let clients = [&client, &in_case, &in_case.with_options(options), &in_case.with_case_id("")];
    assert_eq!(clients.map(|client| client.context().case_id), ["", "HS-7", "HS-7", ""]);
}

#[test]
fn request_ids_are_short_and_unique() {
    let (a, b) = (request_id(), request_id());
    assert_eq!(a.len(), 32);
    assert_ne!(a, b);
}

#[tokio::test]
async fn search_finishes_although_it_takes_longer_than_its_first_attempt() {
    let (_fake, address) = Fake::start([]).await;
    let search = async |_, _| {
        tokio::time::sleep(SHORT).await;
        Ok(tonic::Response::new(()))
    };
    client(&[&address], LONG, SHORT / 3)
        .call(|target| &target.auditors, crate::retry::Kind::Search, (), search)
        .await
        .unwrap();
}
