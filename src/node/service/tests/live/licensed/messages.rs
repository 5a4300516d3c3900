//! Tests that errors carry a message id with arguments, and that the client renders them in Vietnamese.

use dancu_client::{Client, ClientError, ClientOptions, Language};
use dancu_messages::api;
use dancu_proto::registry::Rejection;

use super::*;

/// The message id in the `ErrorInfo` of an error, and the value of one argument.
#[track_caller]
fn id_and_argument<T: std::fmt::Debug>(answer: Result<T, Status>, name: &str) -> [String; 2] {
    let metadata = answer.unwrap_err().get_details_error_info().unwrap().metadata;
    ["message_id", &format!("arg-{name}")].map(|key| metadata.get(key).cloned().unwrap_or_default())
}

#[track_caller]
fn vietnamese<T: std::fmt::Debug>(answer: Result<T, ClientError>) -> String {
    answer.unwrap_err().localizable().render(Language::Vi)
}

fn client(address: &str, deadline: Duration) -> Client {
    let options = ClientOptions { agency_id: AGENCY.to_owned(), deadline, ..ClientOptions::default() };
    Client::connect(vec![address.to_owned()], options).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_and_rejected_writes_have_message_ids() {
    let server = Server::ready(LimitsConfig::default()).await;
    let client = client(&server.address, TIMEOUT);
    let write = async |person| client.create(client.context(), create(person)).await;

    let invalid = Person { other_names: vec!["x".repeat(301)], ..person(1) };
    let [id, max] = id_and_argument(server.create("r1", invalid.clone()).await, "max");
    assert_eq!(id, "at-most-characters");
    assert_eq!(vietnamese(write(invalid).await), format!("nhiều nhất {max} ký tự"));

    server.create("r2", person(1)).await.unwrap();
    assert_eq!(id_and_argument(server.create("r3", person(1)).await, "none"), ["personal-id-taken", ""]);
    assert_eq!(vietnamese(write(person(1)).await), api::PERSONAL_ID_TAKEN.render(Language::Vi));
    assert_eq!(id_and_argument(server.create("r2", person(2)).await, "none"), ["rpc-request-id-reused", ""]);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn denied_call_has_a_message_id() {
    let server = Server::ready(LimitsConfig::default()).await;
    let agency = server.licensed().await;
    let status = ClusterAdminClient::new(agency.channel.clone()).status(StatusRequest::default()).await;
    assert_eq!(id_and_argument(status, "holder"), ["caller-needs-operator", AGENCY]);
    let denied = client(&agency.address, TIMEOUT).promote(2).await;
    let expected =
        "việc này dành cho người vận hành có quyền quản trị; chứng thư đang dùng là của cơ quan A1";
    assert_eq!(vietnamese(denied), expected);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_quorum_has_a_message_id() {
    let leader = Server::ready(LimitsConfig::default()).await;
    let limits = LimitsConfig { default_deadline_ms: 300, ..LimitsConfig::default() };
    let server = Server::waiting_as(limits, |config| {
        "node2".clone_into(&mut config.name);
        config.role = Role::Provincial;
    })
    .await;
    let peer_address = server.node.member().peer_address;
    leader.admin().add_node(AddNodeRequest { peer_address }).await.unwrap();
    eventually(|| async { server.health("").await == Ok(ServingStatus::Serving) }).await;
    leader.shutdown().await;

    let [message_id, detail] = id_and_argument(server.read(id(1), ReadOptions::default()).await, "detail");
    assert_eq!(message_id, "cluster-no-quorum");
    assert!(detail.contains("BOUNDED_STALE"), "{detail}");
    let read = client(&server.address, Duration::from_secs(1)).read(key(id(1)), ReadOptions::default()).await;
    let text = vietnamese(read);
    assert!(text.starts_with("không có trả lời trong 1000 ms"), "{text}");
    server.shutdown().await;
}

/// Sends one write in a batch, whose response contains the rejection itself.
async fn rejection_in_batch(channel: &Channel, write: write::Write) -> Rejection {
    let writes = vec![Write { write: Some(write) }];
    let batch = CommitBatchRequest { context: fresh(), writes, atomicity: Atomicity::Each.into() };
    let response = PopulationRegistryClient::new(channel.clone()).commit_batch(batch).await.unwrap();
    response.into_inner().outcomes[0].rejection().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn message_id_does_not_reveal_a_hidden_reason() {
    let server = Server::ready(LimitsConfig::default()).await;
    let girl = Person { birth_date: Some(PartialDate { year: 2012, ..TODAY }), ..named() };
    let (girl, _) = server.create("w-1", girl).await.unwrap();
    let (man, _) = server.create("w-2", Person { gender: Gender::Male.into(), ..named() }).await.unwrap();
    let on = Some(PartialDate { year: 2025, ..TODAY });
    let marriage = Marriage { one: by_uid(girl), other: by_uid(man), unregistered: None, on };
    let event = Event { event: Some(Life::Marriage(marriage)), ..Event::default() };
    server.license(&[Operation::Marriage], &[]).await;
    let agency = server.licensed().await;

    for (channel, id) in
        [(&server.channel, "marriage-under-age"), (&agency.channel, "denied-rejection-reason")]
    {
        let rejection = rejection_in_batch(channel, write::Write::Event(event.clone().into())).await;
        assert_eq!(rejection.localizable.as_ref().unwrap().id, id);
        assert_eq!(rejection.message().english(), rejection.detail);
        let request = CommitEventRequest { context: fresh(), event: Some(event.clone()) };
        let refused = PopulationRegistryClient::new(channel.clone()).commit_event(request).await;
        assert_eq!(id_and_argument(refused, "none"), [id, ""]);
    }
    server.shutdown().await;
}
