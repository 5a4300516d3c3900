//! Tests health checks while a node is unable to serve.

use dancu_proto::registry::ReadOptions;
use dancu_proto::registry::person_key::Key;
use dancu_runtime::config::LimitsConfig;
use tonic_health::pb::health_check_response::ServingStatus;

use super::{Server, eventually, person};

#[tokio::test(flavor = "multi_thread")]
async fn full_disk_of_the_audit_log_makes_the_node_unready_until_there_is_room() {
    // Each batch of records starts a new file.
    let waiting = Server::waiting_as(LimitsConfig::default(), |config| config.audit.segment_mb = 0).await;
    let server = waiting.formed().await;
    let (uid, _) = server.create("w-1", person(1)).await.unwrap();
    let read = async || server.read(Key::PersonUid(uid), ReadOptions::default()).await;
    read().await.unwrap();
    let log = server.node.audit().unwrap().log().unwrap();
    let next = dancu_store::audit::log::segments::name(log.segments().size());
    let next = server.cluster.configs[0].data_dir.join("audit/1").join(format!("{next}.tmp"));
    std::os::unix::fs::symlink("/dev/full", &next).unwrap();
    read().await.unwrap_err();
    let serves = async |service: &str| server.health(service).await == Ok(ServingStatus::Serving);
    eventually(|| async { !serves("").await && !serves("stale").await }).await;
    let why = server.node.readiness().unwrap_err();
    assert!(why.contains("cannot write its audit log"), "{why}");
    server.create("w-2", person(2)).await.expect("writes go on");

    std::fs::remove_file(&next).unwrap();
    eventually(|| async { serves("").await && serves("stale").await }).await;
    eventually(|| async { read().await.is_ok() }).await;
    server.shutdown().await;
}
