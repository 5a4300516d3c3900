//! Tests the connection limit, clients that do not read their responses, and load shedding.

use dancu_proto::registry::{VerifyStreamRequest, VerifyStreamResponse};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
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

/// The types and flags of HTTP/2 frames (RFC 9113, section 6).
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

/// An HTTP/2 client that can send a frame after the response, as if the two had crossed on the network.
struct Frames(TcpStream);

impl Frames {
    async fn connect(server: &Server) -> Self {
        let mut frames =
            Self(TcpStream::connect(server.address.trim_start_matches("http://")).await.unwrap());
        frames.0.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
        frames.send(SETTINGS, 0, 0, &[]).await;
        frames
    }

    async fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        let frame = [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat();
        self.0.write_all(&frame).await.expect("the connection stays open");
    }

    async fn post(&mut self, stream: u32, path: &str, content_type: &str) {
        let mut block = Vec::new();
        for (name, value) in
            [(":method", "POST"), (":scheme", "http"), (":path", path), ("content-type", content_type)]
        {
            // A literal field without indexing (RFC 7541, section 6.2.2).
            block.push(0);
            for text in [name, value] {
                block.push(u8::try_from(text.len()).unwrap());
                block.extend(text.bytes());
            }
        }
        self.send(HEADERS, END_HEADERS, stream, &block).await;
    }

    async fn wait_for(&mut self, kind: u8) {
        loop {
            let mut head = [0; 9];
            self.0.read_exact(&mut head).await.expect("the connection stays open");
            let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
            self.0.read_exact(&mut payload).await.unwrap();
            assert_ne!(head[3], GOAWAY, "{}", String::from_utf8_lossy(&payload));
            if head[3] == kind {
                return;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_rejected_before_their_message_arrives_leave_the_connection_open() {
    let server = Server::ready(LimitsConfig::default()).await;
    let verify = format!("/{}/Verify", dancu_methods::Method::VerificationVerify.service());
    let too_large = [0, 0x7f, 0xff, 0xff, 0xff];
    for (path, content_type, beginning) in [
        ("/no.Such/Method", "application/grpc", &[0][..]),
        ("/no.Such/Method", "application/json", b"{"),
        (&verify, "application/grpc", &too_large),
    ] {
        let mut client = Frames::connect(&server).await;
        let streams = (1..1000).step_by(2);
        let exchange = async {
            for stream in streams.clone() {
                client.post(stream, path, content_type).await;
                client.send(DATA, 0, stream, beginning).await;
            }
            for _ in streams.clone() {
                client.wait_for(HEADERS).await;
            }
            for stream in streams {
                client.send(DATA, END_STREAM, stream, &[0; 300]).await;
            }
            client.send(PING, 0, 0, &[0; 8]).await;
            client.wait_for(PING).await;
        };
        tokio::time::timeout(TIMEOUT, exchange).await.expect("each call is rejected at once");
    }
    server.shutdown().await;
}
