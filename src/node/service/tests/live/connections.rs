//! Tests the connection limit, clients that do not read their responses, and load shedding.

use dancu_proto::registry::{VerifyStreamRequest, VerifyStreamResponse};
use tonic::transport::Endpoint;

use super::*;

/// The timeout for unread responses in these tests.
const UNREAD: Duration = Duration::from_millis(400);

fn request(sequence: u64) -> VerifyStreamRequest {
    let claim = Claim {
        attribute: Attribute::GivenName.into(),
        value: Some(claim::Value::Text("An".to_owned())),
        ..Claim::default()
    };
    let subject = Subject { key: Some(key(Key::PersonUid(1))), claims: vec![claim], ..Subject::default() };
    let request = VerifyRequest { subject: Some(subject), ..VerifyRequest::default() };
    VerifyStreamRequest { sequence, request: Some(request) }
}

/// Opens a stream on its own connection. Returns the request sender and the response stream.
async fn open(
    server: &Server,
) -> (mpsc::Sender<VerifyStreamRequest>, tonic::Streaming<VerifyStreamResponse>) {
    let endpoint = Endpoint::from_shared(server.address.clone()).unwrap();
    // The flow-control window limits how many responses the client accepts without reading them.
    let channel = endpoint.initial_stream_window_size(16 << 10).connect().await.unwrap();
    let (sender, requests) = mpsc::channel(1);
    let answers = VerificationClient::new(channel).verify_stream(ReceiverStream::new(requests)).await;
    (sender, answers.unwrap().into_inner())
}

impl Server {
    /// Number of stream requests answered.
    fn answered_on_streams(&self) -> u64 {
        let text = self.metrics.encode();
        let counts = text.lines().filter(|line| {
            line.starts_with("dancu_grpc_requests_total{method=\"Verification/VerifyStream\"")
        });
        counts.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn client_that_stops_reading_a_stream_is_disconnected() {
    let limits = LimitsConfig { max_unread_ms: UNREAD.as_millis() as u64, ..LimitsConfig::default() };
    let server = Server::ready(limits).await;
    let (reading, mut its_answers) = open(&server).await;
    let (unread, answers) = open(&server).await;

    // This client requests more than its window holds and reads nothing, so the server stalls and then closes the connection.
    let asked = 5_000;
    let cut_off = async {
        for sequence in 0..asked {
            unread.send(request(sequence)).await.expect("its requests fit into the window of the server");
        }
        unread.closed().await;
    };
    // Meanwhile another client reads slowly, with long pauses during which no response is waiting.
    let reads = async {
        for sequence in 0..4 {
            reading.send(request(sequence)).await.unwrap();
            assert_eq!(its_answers.message().await.unwrap().unwrap().sequence, sequence);
            tokio::time::sleep(UNREAD).await;
        }
    };
    let begun = Instant::now();
    tokio::time::timeout(TIMEOUT, async { tokio::join!(cut_off, reads) })
        .await
        .expect("the client is cut off");
    let answered = server.answered_on_streams();
    println!("cut off within {:.1?}, when {answered} of {asked} requests were answered", begun.elapsed());
    assert_eq!(server.metrics.unread_total.get(), 1);
    // The server built only the responses that were in flight, fit into the client's window, or were buffered for one transport
    // message. It never read the other requests.
    assert!((64..asked / 2).contains(&answered), "{answered} answers were made");
    drop(answers);

    reading.send(request(9)).await.unwrap();
    assert_eq!(its_answers.message().await.unwrap().unwrap().sequence, 9);
    drop(reading);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn excess_connection_is_closed_at_once_and_its_slot_is_reused() {
    let server = Server::ready(LimitsConfig { max_connections: 2, ..LimitsConfig::default() }).await;
    let second = Channel::from_shared(server.address.clone()).unwrap().connect().await.unwrap();
    let mut admin = ClusterAdminClient::new(second.clone());
    admin.status(StatusRequest { local_only: true }).await.unwrap();
    assert_eq!(server.metrics.connections.get(), 2);

    let third = Channel::from_shared(server.address.clone()).unwrap().connect_lazy();
    let mut refused = ClusterAdminClient::new(third);
    let begun = Instant::now();
    let refusal = refused.status(StatusRequest { local_only: true }).await.unwrap_err();
    assert!(matches!(refusal.code(), Code::Unavailable | Code::Unknown | Code::Cancelled), "{refusal:?}");
    assert!(begun.elapsed() < Duration::from_secs(5), "it was kept waiting for {:?}", begun.elapsed());
    assert!(server.metrics.connections_refused_total.get() >= 1);

    drop((admin, second));
    eventually(|| async { server.metrics.connections.get() == 1 }).await;
    refused.status(StatusRequest { local_only: true }).await.unwrap();
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn lagging_server_refuses_all_but_a_few_requests() {
    let server = Server::ready(LimitsConfig { max_lag_ms: 2, ..LimitsConfig::default() }).await;
    server.create("r1", person(1)).await.unwrap();
    // These tasks delay all others: there are eight per thread, and each blocks for a millisecond.
    let busy: Vec<_> = (0..16)
        .map(|_| {
            tokio::spawn(async {
                loop {
                    std::thread::sleep(Duration::from_millis(1));
                    tokio::task::yield_now().await;
                }
            })
        })
        .collect();
    for _ in 0..5 {
        server.read(id(1), ReadOptions::default()).await.expect("one at a time is no overload");
    }

    // Many concurrent requests count as overload, and are rejected with a retry delay.
    let refusal = tokio::time::timeout(TIMEOUT, async {
        loop {
            let reads = (0..200).map(|_| server.read(id(1), ReadOptions::default()));
            let refused = futures::future::join_all(reads).await.into_iter().find_map(Result::err);
            if let Some(refusal) = refused {
                return refusal;
            }
        }
    });
    let refusal = refusal.await.expect("two hundred reads that run late are too many");
    assert_eq!((reported_as(&refusal).0.as_str(), refusal.code()), ("OVERLOADED", Code::ResourceExhausted));
    assert!(refusal.get_details_retry_info().unwrap().retry_delay.is_some());
    busy.iter().for_each(tokio::task::JoinHandle::abort);
    eventually(|| async { server.read(id(1), ReadOptions::default()).await.is_ok() }).await;
    server.shutdown().await;
}
