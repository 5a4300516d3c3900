//! Tests calls that are in flight while a node stops.

use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

use super::audit::recorded_by;
use super::*;
use crate::service::tests::http2::{
    ACK, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, SETTINGS, frame, hello, next_frame, request,
};

/// A server announces the end of a connection (GOAWAY) and accepts calls until the client has confirmed it (RFC 9113, 6.8).
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_during_goaway_is_answered_and_recorded() {
    let Server { node, address, stop, serving, cluster: _cluster, .. } =
        Server::ready(LimitsConfig::default()).await;
    let mut client = TcpStream::connect(address.trim_start_matches("http://")).await.unwrap();
    client.write_all(&hello()).await.unwrap();
    while !matches!(next_frame(&mut client).await, (SETTINGS, ACK, _)) {}
    stop.send(()).unwrap();
    while next_frame(&mut client).await.0 != GOAWAY {}

    let headers = frame(HEADERS, END_HEADERS, 1, &request("/dancu.registry.v1.Verification/Verify"));
    let empty_message = frame(DATA, END_STREAM, 1, &[0; 5]);
    client.write_all(&[headers, empty_message].concat()).await.unwrap();
    while next_frame(&mut client).await.0 != HEADERS {}
    let recorded = recorded_by(&node);
    let [record] = &recorded[..] else { panic!("{} records", recorded.len()) };
    let refused = Code::InvalidArgument as u32;
    assert_eq!((record.method.as_str(), record.code), ("Verification/Verify", refused));

    drop(client);
    tokio::time::timeout(TIMEOUT, serving).await.expect("the server ends").unwrap().unwrap();
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_watches_report_unknown_services_and_end_at_shutdown() {
    let Server { node, channel, stop, serving, cluster: _cluster, .. } =
        Server::ready(LimitsConfig::default()).await;
    let mut watches = Vec::new();
    for (service, status) in [("", ServingStatus::Serving), ("none", ServingStatus::ServiceUnknown)] {
        let request = HealthCheckRequest { service: service.into() };
        let mut watch = HealthClient::new(channel.clone()).watch(request).await.unwrap().into_inner();
        assert_eq!(watch.message().await.unwrap().unwrap().status(), status);
        watches.push(watch);
    }
    stop.send(()).unwrap();
    for mut watch in watches {
        // An aborted connection would end the stream with an error.
        while let Some(last) = watch.message().await.unwrap() {
            assert_eq!(last.status(), ServingStatus::NotServing);
        }
    }
    serving.await.unwrap().unwrap();
    node.shutdown().await;
}
