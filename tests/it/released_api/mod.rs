//! A program that was written against release 0.5.0 (a7944f08), with a client, a mock server and an embedded node.
//!
//! **Do not edit this directory.** If it stops compiling, the change breaks users' programs too. Add a directory for a later release.

mod mock;

use std::sync::Arc;
use std::time::Duration;

use dancu::client::{Certificates, Client, ClientError, ClientOptions, receipt_text};
use dancu::config::{NodeConfig, Role};
use dancu::metrics::Metrics;
use dancu::proto::registry::verification_server::VerificationServer;
use dancu::proto::registry::{
    Attribute, Claim, CreatePerson, LegalBasis, PersonKey, ReadOptions, Subject, VerifyResponse, claim,
    person_key,
};
use dancu::raft::Node;
use dancu::receipt::{Checked, KeySet, Refused, check};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::{Server, TcpIncoming};

const PERSON: &str = r#"{"personal_id": "001190987654", "birth_date": "1990-05-17", "gender": "female",
    "birth_name": {"family": "Nguyễn", "middle": "Thị", "given": "Thúy"}}"#;

/// A listener, and a client for it. The literals name every field.
async fn endpoint() -> (TcpListener, Client) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let options = ClientOptions {
        deadline: Duration::from_secs(60),
        attempt_timeout: Duration::from_secs(30),
        max_message_bytes: 1 << 20,
        import_window: 4,
        verify_window: 64,
        certificates: Certificates { agency: None, operator: None, auditor: None },
        agency_id: "BANK01".to_owned(),
        officer_id: String::new(),
        purpose: "know-your-customer".to_owned(),
        legal_basis: LegalBasis::Law,
        consent_id: String::new(),
        procedure_code: String::new(),
    };
    let client = Client::connect(vec![listener.local_addr().unwrap().to_string()], options).unwrap();
    (listener, client)
}

/// Verifies a name in a new task, which requires the call's future to be `Send`.
async fn verify(client: Client) -> Result<VerifyResponse, ClientError> {
    let name = claim::Value::Text("Nguyễn Thị Thúy".to_owned());
    let subject = Subject {
        key: Some(PersonKey { key: Some(person_key::Key::PersonalId("001190987654".to_owned())) }),
        claims: vec![Claim { attribute: Attribute::FullName.into(), value: Some(name), ..Claim::default() }],
        ..Subject::default()
    };
    tokio::spawn(async move { client.verify_with_receipt(subject, ReadOptions::default()).await })
        .await
        .unwrap()
}

#[tokio::test]
async fn client_calls_a_mock() {
    let (listener, client) = endpoint().await;
    let server = Server::builder().add_service(VerificationServer::new(mock::Mock));
    tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
    let error = verify(client).await.unwrap_err();
    assert_eq!(error.code(), tonic::Code::PermissionDenied);
    assert!(error.to_string().contains("verify") && !error.is_unknown(), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn client_calls_an_embedded_node() {
    let directory = tempfile::tempdir().unwrap();
    let config = NodeConfig::loopback("embedded", Role::Central, directory.path());
    let (limits, metrics, stop) = (config.limits.clone(), Arc::new(Metrics::new()), CancellationToken::new());
    let node: Arc<Node> = Node::start(config, metrics.clone()).await.unwrap();
    let (listener, client) = endpoint().await;
    let (served, stopped) = (node.clone(), stop.clone().cancelled_owned());
    let server = tokio::spawn(async move {
        dancu::service::serve(served, listener, None, &limits, metrics, stopped).await
    });

    client.init(vec![node.member().peer_address]).await.unwrap();
    let person = dancu::proto::json::read(PERSON.as_bytes()).unwrap();
    client
        .create(client.context(), CreatePerson { person: Some(person), ..Default::default() })
        .await
        .unwrap();
    let response = verify(client.clone()).await.unwrap();
    let keys = KeySet::parse(client.receipt_keys().await.unwrap().as_bytes()).unwrap();
    let checked: Result<Checked, Refused> = check(&receipt_text(&response.receipt.unwrap()), &keys);
    assert!(response.all_match && checked.unwrap().content.all_match);

    drop(client);
    stop.cancel();
    server.await.unwrap().unwrap();
    node.shutdown().await;
}
