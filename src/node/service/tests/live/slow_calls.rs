//! Tests the tracing headers and the log of slow calls, with a leader and a provincial node.
//!
//! The tests run on one thread, so that they can capture what both nodes log.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::AddNodeRequest;
use dancu_proto::registry::{
    Atomicity, CommitBatchRequest, CreatePersonRequest, ImportRequest, ReadPersonRequest, Write, write,
};
use dancu_runtime::config::{LimitsConfig, Role};
use dancu_runtime::cork::Gate as _;
use dancu_runtime::trace::{Ids, Trace};
use futures::stream;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::Request;
use tonic::metadata::MetadataMap;
use tonic_health::pb::health_check_response::ServingStatus;
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Level};

use super::{Server, context, create, eventually, id, key, person};
use crate::service::output_commit::OutputCommit;
use dancu_store::audit::Recorded;

const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

#[derive(Clone, Default)]
struct Page(Arc<Mutex<Vec<u8>>>);

impl io::Write for Page {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The warnings of the current thread.
struct Log {
    page: Page,
    _default: DefaultGuard,
    /// While there is only one subscriber, `tracing` lets the first thread that reaches a line disable it for all threads.
    _second: Dispatch,
}

impl Log {
    fn capture() -> Self {
        let (page, second) = (Page::default(), Dispatch::new(NoSubscriber::new()));
        let writer = page.clone();
        let lines = tracing_subscriber::fmt().json().flatten_event(true).with_max_level(Level::WARN);
        let default = tracing::subscriber::set_default(lines.with_writer(move || writer.clone()).finish());
        Self { page, _default: default, _second: second }
    }

    fn text(&self) -> String {
        String::from_utf8(self.page.0.lock().clone()).unwrap()
    }

    /// Waits for the line about a slow call of this method with this `x-request-id`.
    async fn slow_call(&self, method: &str, x_request_id: Option<&str>) -> Value {
        let find = || {
            let text = self.text();
            let mut lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
            lines.find(|line| line["method"] == method && line["x_request_id"].as_str() == x_request_id)
        };
        eventually(|| async { find().is_some() }).await;
        find().unwrap()
    }
}

fn traced<T>(message: T, x_request_id: &str) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("x-request-id", x_request_id.parse().unwrap());
    request.metadata_mut().insert("traceparent", PARENT.parse().unwrap());
    request
}

fn echoed(metadata: &MetadataMap) -> [Option<&str>; 2] {
    ["x-request-id", "traceparent"].map(|name| metadata.get(name).map(|value| value.to_str().unwrap()))
}

fn read(serial: u32) -> ReadPersonRequest {
    ReadPersonRequest { key: Some(key(id(serial))), ..ReadPersonRequest::default() }
}

/// A leader and a provincial node.
async fn pair() -> (Server, Server) {
    let leader = Server::ready(LimitsConfig::default()).await;
    let province = Server::waiting_as(LimitsConfig::default(), |config| {
        (config.name, config.role) = ("node2".to_owned(), Role::Provincial);
    })
    .await;
    let peer_address = province.node.member().peer_address;
    leader.admin().add_node(AddNodeRequest { peer_address }).await.unwrap();
    eventually(|| async { province.health("").await == Ok(ServingStatus::Serving) }).await;
    (leader, province)
}

#[tokio::test]
async fn tracing_headers_are_echoed_on_responses_and_errors() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("a", person(1)).await.unwrap();
    let found = server.registry().read_person(traced(read(1), "r-1")).await.unwrap();
    assert_eq!(echoed(found.metadata()), [Some("r-1"), Some(PARENT)]);
    let missing = server.registry().read_person(traced(read(2), "r-2")).await.unwrap_err();
    assert_eq!(echoed(missing.metadata()), [Some("r-2"), Some(PARENT)]);
    let invalid = server.registry().read_person(traced(read(1), "two words")).await.unwrap();
    assert_eq!(echoed(invalid.metadata()), [None, Some(PARENT)]);

    for (request, content_type, status) in [
        ("POST /dancu.cluster.v1.ClusterAdmin/Status", "application/json", "200"),
        ("POST /dancu.registry.v1.PopulationRegistry/ReadPerson", "application/json", "400"),
        ("POST /dancu.registry.v1.PopulationRegistry/ReadPerson", "text/plain", "415"),
        ("GET /nowhere", "application/json", "404"),
    ] {
        let mut stream = TcpStream::connect(server.address.trim_start_matches("http://")).await.unwrap();
        let request = format!(
            "{request} HTTP/1.1\r\nHost: dancu\r\nConnection: close\r\nContent-Type: {content_type}\r\n\
             X-Request-ID: r-3\r\ntraceparent: {PARENT}\r\nContent-Length: 2\r\n\r\n{{}}"
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{response}");
        for header in ["x-request-id: r-3\r\n".to_owned(), format!("traceparent: {PARENT}\r\n")] {
            assert_eq!(response.matches(&header).count(), 1, "{response}");
        }
    }
    server.shutdown().await;
}

#[tokio::test]
async fn slow_write_is_logged_with_its_ids_by_the_node_and_by_the_leader() {
    let log = Log::capture();
    let (leader, province) = pair().await;
    for server in [&leader, &province] {
        server.metrics.slow_log.set_threshold_ms(1);
    }
    // Large enough for each of the leader's stages to take a millisecond.
    let created = |serial| Write { write: Some(write::Write::Create(create(person(serial)).into())) };
    let writes = (1..=500).map(created).collect();
    let batch =
        CommitBatchRequest { context: Some(context("b-1")), writes, atomicity: Atomicity::Each.into() };
    let mut request = traced(batch, "r-1");
    request.set_timeout(super::TIMEOUT);
    province.registry().commit_batch(request).await.unwrap();
    for (method, stages) in [
        ("PopulationRegistry/CommitBatch", &["forwarding_ms"][..]),
        ("Peer/Forward", &["decide_ms", "commit_ms"]),
    ] {
        let line = log.slow_call(method, Some("r-1")).await;
        let fields = ["code", "request_id", "agency_id", "traceparent"].map(|field| line[field].as_str());
        assert_eq!(fields, ["OK", "b-1", "A1", PARENT].map(Some), "{line}");
        assert!(stages.iter().all(|stage| line[stage].is_u64()), "{line}");
    }

    let persons = (501..=700).map(person).collect();
    let chunk = ImportRequest { context: Some(context("i")), chunk: 1, persons };
    let imported = province.registry().import(traced(stream::iter([chunk]), "r-2")).await.unwrap();
    assert_eq!(echoed(imported.metadata()), [Some("r-2"), Some(PARENT)]);
    assert_eq!(log.slow_call("Peer/Forward", Some("r-2")).await["request_id"], "i/1");
    assert!(!log.text().contains("Thúy") && !log.text().contains(&person(1).personal_id));
    province.shutdown().await;
    leader.shutdown().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn call_that_times_out_is_logged_with_the_stage_in_which_it_waited() {
    let log = Log::capture();
    let (leader, province) = pair().await;
    province.metrics.slow_log.set_threshold_ms(3_600_000);
    leader.shutdown().await;
    let timeout = Duration::from_secs(2);

    let mut request = traced(read(1), "r-1");
    request.set_timeout(timeout);
    province.registry().read_person(request).await.unwrap_err();
    let line = log.slow_call("PopulationRegistry/ReadPerson", Some("r-1")).await;
    assert!(line["slowest"] == "read_barrier" && line["code"] != "OK", "{line}");

    let mut request =
        traced(CreatePersonRequest { context: Some(context("a")), create: Some(create(person(1))) }, "r-2");
    request.set_timeout(timeout);
    province.registry().create_person(request).await.unwrap_err();
    let line = log.slow_call("PopulationRegistry/CreatePerson", Some("r-2")).await;
    assert!(line["leader_wait_ms"].is_u64() && line["code"] != "OK", "{line}");
    province.shutdown().await;
}

#[tokio::test]
async fn wait_for_the_audit_log_counts_for_every_response_that_it_holds_back() {
    let log = Log::capture();
    let server = Server::ready(LimitsConfig::default()).await;
    let audit = server.node.audit().unwrap().log().unwrap().clone();
    let connection = OutputCommit::default();
    let respond = async |method: &'static str| {
        let trace = Trace::start(server.metrics.clone(), method, Ids::default());
        // No such record is ever written, as on a disk that hangs.
        trace.scope(async { connection.hold(Recorded { position: 1 << 40, log: audit.clone() }) }).await;
        trace.finish("OK");
    };
    respond("Test/First").await;
    let opening = connection.opens().expect("the record is not durable");
    respond("Test/Second").await;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(3)).await;
    tokio::time::resume();
    assert!(!log.text().contains("Test/"), "the responses are still held back");
    drop((opening, connection));
    for method in ["Test/First", "Test/Second"] {
        let line = log.slow_call(method, None).await;
        assert!(line["slowest"] == "audit_sync" && line["total_ms"].as_u64() >= Some(3000), "{line}");
    }
    server.shutdown().await;
}
