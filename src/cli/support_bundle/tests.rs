//! Tests which nodes a bundle covers, and what its file contains. `tests/it/support_bundle.rs` searches a real one for secrets.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Cursor};
use std::os::unix::fs::PermissionsExt as _;

use clap::Parser;
use dancu_proto::cluster::{BackupStatus, Member, NodeStatus};
use dancu_runtime::config::{NodeConfig, Role};
use serde_json::Value;
use tokio::net::TcpListener;

use super::*;
use crate::serving::Serving;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: Args,
}

fn unzipped(file: impl io::Read + io::Seek) -> BTreeMap<String, String> {
    let mut archive = zip::ZipArchive::new(file).unwrap();
    let count = archive.len();
    let entry = |place| {
        let file = archive.by_index(place).unwrap();
        (file.enclosed_name().unwrap().display().to_string(), io::read_to_string(file).unwrap())
    };
    (0..count).map(entry).collect()
}

fn status(name: &str) -> NodeStatus {
    NodeStatus {
        member: Some(Member { name: name.to_owned(), ..Member::default() }),
        ..NodeStatus::default()
    }
}

/// The response of the node `name`, or no response if the name is empty.
fn asked(address: &str, name: &str) -> Part {
    let address = address.to_owned();
    if name.is_empty() {
        return Part { name: address.clone(), address, content: Err(Missing::Unreachable(String::new())) };
    }
    let content = ReadDiagnosticsResponse { status: Some(status(name)), ..Default::default() };
    Part { name: name.to_owned(), address, content: Ok(content) }
}

#[test]
fn every_node_is_listed_once() {
    let members = [("a", "a:1"), ("b", "b:1")].map(|(name, address)| (name.to_owned(), address.to_owned()));
    let listed = |responses: &[(&str, &str)]| {
        let responses = responses.iter().map(|(address, name)| asked(address, name)).collect();
        let parts = one_part_per_node(&members, responses);
        parts.iter().map(|part| format!("{} {}", part.name, part.result())).collect::<Vec<_>>().join(", ")
    };
    assert_eq!(listed(&[("a:1", "a"), ("b:1", "")]), "a collected, b unreachable");
    assert_eq!(listed(&[("a:1", "a"), ("b:1", "b"), ("alias:1", "a")]), "a collected, b collected");
    assert_eq!(listed(&[("a:1", "a"), ("b:1", ""), ("tunnel:1", "b")]), "a collected, b collected");
    assert_eq!(listed(&[("a:1", "a"), ("b:1", "a")]), "a collected, b unreachable");
    assert_eq!(listed(&[("a:1", "a"), ("b:1", "c")]), "a collected, b unreachable, c collected");
    assert_eq!(
        listed(&[("a:1", "a"), ("b:1", "b"), ("c:1", "")]),
        "a collected, b collected, c:1 unreachable"
    );
}

#[test]
fn file_has_no_credentials_from_a_status_and_no_path_from_a_node() {
    let problem = "403: <Error><Code>ExpiredToken</Code><Token-0>planted</Token-0></Error>".to_owned();
    let backup =
        BackupStatus { location: "s3://id:planted@bucket".to_owned(), problem, ..Default::default() };
    let nodes = vec![NodeStatus { backup: Some(backup), ..status("old") }];
    let status = StatusResponse { cluster_id: "c".to_owned(), nodes };
    let bundle = Bundle { at_ms: 0, status, parts: vec![asked("a:1", "../../a")] };
    let files = unzipped(Cursor::new(archive::zipped(&bundle).unwrap()));
    assert!(files["status.json"].contains("ExpiredToken"), "{files:#?}");
    assert!(files.values().all(|text| !text.contains("planted")), "{files:#?}");
    assert!(files.contains_key("nodes/_0/log.txt"), "{files:#?}");
}

#[test]
fn default_name_has_the_time() {
    assert_eq!(default_name(1_769_848_200_123), PathBuf::from("dancu-support-20260131T083000Z.zip"));
}

/// Starts a server that responds to every call as a node does to an unknown method, and returns its address.
async fn old_node() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (_, health) = tonic_health::server::health_reporter();
    let incoming = tonic::transport::server::TcpIncoming::from(listener);
    tokio::spawn(tonic::transport::Server::builder().add_service(health).serve_with_incoming(incoming));
    address
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nodes_that_are_missing_are_reported_with_exit_code_1() {
    let directory = tempfile::tempdir().unwrap();
    let config = NodeConfig::loopback("central-1", Role::Central, &directory.path().join("data"));
    let serving = Serving::start(config).await.unwrap();
    let waiting = serving.node().member().client_address;
    let file = directory.path().join("bundle.zip");
    let bundle = async |endpoints: &str| {
        let words = ["bundle", "-e", endpoints, "--timeout", "5", "-o", file.to_str().unwrap()];
        run(Line::parse_from(words).args, &Output::new(true)).await
    };

    assert_eq!(bundle(&waiting).await.unwrap(), ExitCode::SUCCESS);
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let files = unzipped(File::open(&file).unwrap());
    assert!(files["nodes/central-1/metrics.txt"].contains("dancu_ready 0"), "{files:#?}");
    assert!(files["nodes/central-1/config.toml"].contains("heartbeat_interval_ms = 100"), "{files:#?}");
    assert!(files["nodes/central-1/status.json"].contains("\"waiting\""), "{files:#?}");

    // Bound but not listening, so that connections are refused.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let down = closed.local_addr().unwrap().to_string();
    let endpoints = format!("{waiting},{},{down}", old_node().await);
    assert_eq!(bundle(&endpoints).await.unwrap(), ExitCode::from(1));
    let manifest = &unzipped(File::open(&file).unwrap())["manifest.json"];
    let manifest: Value = serde_json::from_str(manifest).unwrap();
    let results: Vec<_> = manifest["nodes"].as_array().unwrap().iter().map(|node| &node["result"]).collect();
    assert_eq!(results, ["collected", "too_old", "unreachable"]);
    assert_eq!(manifest["complete"], false);

    assert_eq!(bundle(&down).await.unwrap_err().code(), 3);
    serving.stop().await;
}
