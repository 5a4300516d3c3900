//! Tests that a write on a stream behaves like a unary call, whatever happens to the other writes.

use dancu_client::{Client, ClientOptions};
use dancu_proto::registry::streamed_write_result::Result as Answer;
use dancu_proto::registry::{ErrorReason, StreamedWrite, WriteResponse, WriteStreamRequest};
use futures::future::join_all;

use super::licensed::narrow;
use super::*;

fn adding(person: Person) -> Write {
    Write { write: Some(write::Write::Create(create(person).into())) }
}

fn client(address: &str) -> Client {
    let options = ClientOptions { agency_id: "A1".to_owned(), ..ClientOptions::default() };
    Client::connect(vec![address.to_owned()], options).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_write_has_its_own_result_request_id_and_audit_record() {
    let server = Server::ready(LimitsConfig::default()).await;
    let client = client(&server.address);
    let first = client.context();
    let uid = client.create(first.clone(), create(person(1))).await.unwrap().written.unwrap().person_uid;
    let nameless = Person { birth_name: None, ..person(3) };
    let writes = [
        (first.clone(), person(1)),
        (client.context(), person(2)),
        (client.context(), person(1)),
        (client.context(), nameless),
        (first, person(4)),
    ];
    let recorded = server.node.replica().unwrap().state.recorded_writes();
    let streamed =
        join_all(writes.clone().map(|(context, person)| client.stream_write(context, adding(person)))).await;
    assert_eq!(streamed[0].as_ref().unwrap().written.as_ref().unwrap().person_uid, uid);
    assert_eq!(streamed.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, true, false, false, false]);
    let state = server.node.replica().unwrap().state.clone();
    let applied = state.write_records(recorded, usize::MAX).unwrap().records;
    let [(_, record)] = &applied[..] else { panic!("{} writes were recorded", applied.len()) };
    let record: dancu_proto::registry::AccessRecord = prost::Message::decode(&record[1..]).unwrap();
    assert_eq!(
        (&*record.method, record.context),
        ("PopulationRegistry/WriteStream", Some(writes[1].0.clone()))
    );
    let rejected = server.accesses().into_iter().filter(|it| it.method == "PopulationRegistry/WriteStream");
    let mut rejected: Vec<_> = rejected.map(|it| it.reason()).collect();
    rejected.sort();
    let mut expected = [ErrorReason::IdentifierTaken, ErrorReason::RequestIdReused];
    expected.sort();
    assert_eq!(rejected, expected);
    for ((context, person), streamed) in writes.into_iter().zip(streamed) {
        let unary = client.create(context, create(person)).await;
        let told = |result: Result<WriteResponse, dancu_client::ClientError>| {
            result.map(|it| it.written).map_err(|it| (it.reason(), it.field().to_owned(), it.to_string()))
        };
        assert_eq!(told(streamed), told(unary));
    }
    drop(state);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn streamed_writes_are_never_shed_and_take_no_permits_from_single_calls() {
    let server = Server::ready(LimitsConfig { max_requests_in_flight: 1, ..LimitsConfig::default() }).await;
    let mut stub = server.registry();
    let context =
        |id: u32| RequestContext { request_id: format!("w-{id}"), ..client(&server.address).context() };
    let write = |id| StreamedWrite {
        context: Some(context(id)),
        write: Some(adding(person(id))),
        ..Default::default()
    };
    let message = WriteStreamRequest { writes: (1..=1000).map(write).collect() };
    let mut responses = stub.write_stream(futures::stream::iter([message])).await.unwrap().into_inner();
    let mut results = responses.message().await.unwrap().unwrap().results;
    let single = CreatePersonRequest { context: Some(context(1001)), create: Some(create(person(1001))) };
    stub.create_person(single).await.unwrap();
    while let Some(response) = responses.message().await.unwrap() {
        results.extend(response.results);
    }
    assert_eq!(results.iter().filter(|it| matches!(it.result, Some(Answer::Response(_)))).count(), 1000);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_beyond_the_nodes_limits_fails_alone() {
    let server = Server::ready(LimitsConfig { max_message_bytes: 64 << 10, ..LimitsConfig::default() }).await;
    let client = client(&server.address);
    let long = Person { other_names: vec!["x".repeat(100 << 10)], ..person(9) };
    let many_parts = Person { relations: vec![Default::default(); 1_200], ..person(9) };
    for (first, excessive) in [(1, long), (3, many_parts)] {
        let people = [person(first), excessive, person(first + 1)];
        let results =
            join_all(people.map(|person| client.stream_write(client.context(), adding(person)))).await;
        let errors: Vec<_> =
            results.into_iter().map(|it| it.err().map(|it| (it.reason(), it.is_unknown()))).collect();
        assert_eq!(errors, [None, Some((ErrorReason::TooLarge, false)), None]);
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_stream_obeys_the_current_policy_and_checks_each_context() {
    let server = Server::ready(LimitsConfig::default()).await;
    let operations = vec![dancu_proto::registry::Operation::Create.into()];
    server.put(dancu_proto::registry::AccessPolicy { operations, ..narrow() }, licensed::agency()).await;
    let agency = server.licensed().await;
    let (sender, messages) = tokio::sync::mpsc::channel(1);
    let mut stub = PopulationRegistryClient::new(agency.channel.clone());
    let mut results =
        stub.write_stream(tokio_stream::wrappers::ReceiverStream::new(messages)).await.unwrap().into_inner();
    let mut send = async |sequence: u32, agency_id: &str| {
        let context = RequestContext {
            request_id: format!("w-{sequence}"),
            agency_id: agency_id.into(),
            ..Default::default()
        };
        let write = Some(adding(person(sequence)));
        let write =
            StreamedWrite { sequence: sequence.into(), context: Some(context), write, timeout_ms: 30_000 };
        sender.send(WriteStreamRequest { writes: vec![write] }).await.unwrap();
        let result = results.message().await.unwrap().unwrap().results.remove(0);
        assert_eq!(result.sequence, u64::from(sequence));
        if let Some(Answer::Error(error)) = result.result { Some(error.reason()) } else { None }
    };
    assert_eq!(send(1, "A1").await, None);
    assert_eq!(send(2, "A2").await, Some(ErrorReason::AgencyMismatch));
    server.put(narrow(), licensed::agency()).await;
    assert_eq!(send(3, "A1").await, Some(ErrorReason::OperationNotPermitted));
    server.shutdown().await;
}
