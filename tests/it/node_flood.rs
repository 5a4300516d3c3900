//! Tests clients that have a valid certificate but abuse the protocol. The node must bound the memory that they use, and must
//! serve other clients within their deadlines. The tests write HTTP/2 frames by hand, because no library sends such frames.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use dancu::proto::registry::{BatchVerifyRequest, ReadOptions, Subject, VerifyRequest};
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::{Instant, interval, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::ring::default_provider;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// Duration of each flood, unless the node ends it.
const FLOOD: Duration = Duration::from_secs(4);

/// The deadline for other clients' calls during a flood.
const DEADLINE: Duration = Duration::from_secs(2);

/// The most memory that a flood may add, in bytes.
const MEMORY: f64 = (64 << 20) as f64;

/// The number of connections that send nothing, which exceeds a node's limit on concurrent handshakes.
const SILENT: usize = 1_500;

mod kind {
    pub const DATA: u8 = 0;
    pub const HEADERS: u8 = 1;
    pub const RST_STREAM: u8 = 3;
    pub const SETTINGS: u8 = 4;
    pub const GOAWAY: u8 = 7;
    pub const CONTINUATION: u8 = 9;
}

/// Error code of a GOAWAY.
const ENHANCE_YOUR_CALM: u32 = 11;

/// Flag END_HEADERS.
const END_HEADERS: u8 = 4;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    let mut bytes = length[1..].to_vec();
    bytes.extend([kind, flags]);
    bytes.extend(stream.to_be_bytes());
    bytes.extend(payload);
    bytes
}

/// A header in the HPACK form that is never indexed.
fn literal(name: &str, value: &str) -> Vec<u8> {
    let mut bytes = vec![0x10];
    for text in [name, value] {
        bytes.push(u8::try_from(text.len()).unwrap());
        bytes.extend(text.as_bytes());
    }
    assert!(name.len() < 127 && value.len() < 127, "lengths of one byte");
    bytes
}

fn headers(method: &str) -> Vec<u8> {
    let path = format!("/dancu.registry.v1.{method}");
    let all = [
        (":method", "POST"),
        (":scheme", "https"),
        (":path", path.as_str()),
        (":authority", "node"),
        ("content-type", "application/grpc"),
        ("te", "trailers"),
    ];
    all.into_iter().flat_map(|(name, value)| literal(name, value)).collect()
}

/// A message in gRPC framing.
fn message(request: &impl prost::Message) -> Vec<u8> {
    let body = request.encode_to_vec();
    [&[0][..], &u32::try_from(body.len()).unwrap().to_be_bytes(), &body].concat()
}

/// A raw client connection.
struct Raw {
    sending: tokio::io::WriteHalf<TlsStream<TcpStream>>,
    /// Reads all data, so that the node is not blocked, until the node closes the connection. Returns its last frames.
    reading: JoinHandle<Last>,
    stream: u32,
}

impl Raw {
    /// Connects with an agency's certificate and sends these settings.
    async fn connect(cluster: &Cluster, settings: &[u8]) -> Self {
        let address = cluster.fleet.nodes[0].client_address();
        let stream = secured(&cluster.certified.issuer.agency_folder, &address, "h2").await;
        let (mut read, mut sending) = tokio::io::split(stream);
        let reading = tokio::spawn(async move {
            let mut last = Last::default();
            while last.frame(&mut read).await.is_ok() {}
            last
        });
        sending.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
        sending.write_all(&frame(kind::SETTINGS, 0, 0, settings)).await.unwrap();
        sending.flush().await.unwrap();
        Self { sending, reading, stream: 1 }
    }

    fn next_stream(&mut self) -> u32 {
        self.stream += 2;
        self.stream - 2
    }

    /// Sends until the node closes the connection or the time is up. Returns the number of messages sent, and the node's last
    /// frames if it closed the connection.
    async fn flood(mut self, mut bytes: impl FnMut(&mut Self) -> Vec<u8>) -> (u64, Option<Last>) {
        let (until, mut times) = (Instant::now() + FLOOD, 0);
        while Instant::now() < until {
            let bytes = bytes(&mut self);
            // If the node stops reading, the flood has been contained.
            match timeout(until - Instant::now(), self.sending.write_all(&bytes)).await {
                Ok(Ok(())) => times += 1,
                Ok(Err(_)) => return (times, Some(self.reading.await.unwrap())),
                Err(_) => break,
            }
        }
        let last = if self.reading.is_finished() { Some(self.reading.await.unwrap()) } else { None };
        (times, last)
    }
}

/// The frames that the node sent before it closed a connection.
#[derive(Debug, Default)]
struct Last {
    /// Code and text of its GOAWAY.
    goaway: Option<(u32, String)>,
    /// The number of streams that it ended by RST_STREAM.
    resets: u64,
}

impl Last {
    /// Reads one frame.
    async fn frame(&mut self, read: &mut (impl AsyncRead + Unpin)) -> std::io::Result<()> {
        let mut head = [0; 9];
        read.read_exact(&mut head).await?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
        let mut payload = vec![0; usize::try_from(length).unwrap()];
        read.read_exact(&mut payload).await?;
        match head[3] {
            kind::RST_STREAM => self.resets += 1,
            kind::GOAWAY => {
                let code = u32::from_be_bytes(payload[4..8].try_into().unwrap());
                self.goaway = Some((code, String::from_utf8_lossy(&payload[8..]).into_owned()));
            }
            _ => {}
        }
        Ok(())
    }
}

async fn secured(folder: &Path, address: &str, protocol: &str) -> TlsStream<TcpStream> {
    let mut roots = RootCertStore::empty();
    for authority in CertificateDer::pem_file_iter(folder.join("authority.pem")).unwrap() {
        roots.add(authority.unwrap()).unwrap();
    }
    let chain = CertificateDer::pem_file_iter(folder.join("holder.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(folder.join("holder.key")).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
    let mut config = config.with_client_auth_cert(chain.map(Result::unwrap).collect(), key).unwrap();
    config.alpn_protocols = vec![protocol.into()];
    let host = address.rsplit_once(':').unwrap().0.to_owned();
    let stream = TcpStream::connect(address).await.unwrap();
    let name = ServerName::try_from(host).unwrap();
    TlsConnector::from(Arc::new(config)).connect(name, stream).await.unwrap()
}

fn request() -> VerifyRequest {
    let claims = vec![dancu::proto::registry::Claim {
        attribute: dancu::proto::registry::Attribute::Gender.into(),
        ..Default::default()
    }];
    let subject = Some(Subject { key: Some(api::by_uid(1)), claims, ..Subject::default() });
    VerifyRequest { subject, options: Some(ReadOptions::default()), ..VerifyRequest::default() }
}

/// A well-behaved client that calls continuously on its own connections.
struct Witness {
    stop: Arc<AtomicBool>,
    answers: Arc<AtomicU64>,
    asking: JoinHandle<Duration>,
}

impl Witness {
    /// Uses one connection, or a new one for each call.
    fn start(address: String, always_new: bool) -> Self {
        let (stop, answers) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let (stopped, counted) = (stop.clone(), answers.clone());
        let asking = tokio::spawn(async move {
            let mut slowest = Duration::ZERO;
            let mut verification = api::verification(&address);
            while !stopped.load(Ordering::Relaxed) {
                if always_new {
                    verification = api::verification(&address);
                }
                let begun = Instant::now();
                let answer = timeout(DEADLINE, verification.verify(api::within(DEADLINE, request()))).await;
                answer.expect("the answer came in time").expect("somebody else is served");
                slowest = slowest.max(begun.elapsed());
                counted.fetch_add(1, Ordering::Relaxed);
            }
            slowest
        });
        Self { stop, answers, asking }
    }

    /// Checks and prints the response times.
    async fn end(self, what: &str) {
        eventually("an answer", TIMEOUT, async || {
            (self.answers.load(Ordering::Relaxed) > 3 || self.asking.is_finished()).then_some(())
        })
        .await;
        self.stop.store(true, Ordering::Relaxed);
        let slowest = self.asking.await.unwrap();
        println!(
            "{what}: {} answers to somebody else, the slowest {slowest:.1?}",
            self.answers.load(Ordering::Relaxed)
        );
    }
}

async fn cluster() -> Cluster {
    let cluster = Cluster::start_with(1, 0, |settings| settings.limits.max_unread_ms = 1_000).await;
    let mut registry = api::registry(&cluster.fleet.nodes[0].client_address());
    registry.create_person(api::create("add", citizen(1))).await.unwrap();
    cluster
}

fn memory(cluster: &Cluster) -> f64 {
    cluster.metric(0, "process_resident_memory_bytes")
}

/// Runs one kind of flood while another client calls the same node.
async fn flooded(what: &str, cluster: &Cluster, bytes: impl FnMut(&mut Raw) -> Vec<u8>) -> bool {
    let before = memory(cluster);
    let witness = Witness::start(cluster.fleet.nodes[0].client_address(), false);
    let (times, ended) = Raw::connect(cluster, &[]).await.flood(bytes).await;
    let grown = memory(cluster) - before;
    witness.end(what).await;
    println!(
        "{what}: {times} times, ended by the node: {ended:?}, memory {:+.1} MiB",
        grown / (1 << 20) as f64
    );
    assert!(grown < MEMORY, "{what}: the node took {grown} bytes more");
    if let Some(Last { goaway: Some((code, text)), .. }) = &ended {
        assert_eq!(*code, ENHANCE_YOUR_CALM, "{what}: {text}");
    }
    ended.is_some()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_flood_of_frames_is_bounded() {
    let cluster = cluster().await;
    // A valid call made of such frames is served.
    flooded("streams opened and reset", &cluster, |raw| {
        let open = headers("Verification/Verify");
        let mut bytes = Vec::new();
        for _ in 0..32 {
            let stream = raw.next_stream();
            bytes.extend(frame(kind::HEADERS, END_HEADERS, stream, &open));
            bytes.extend(frame(kind::RST_STREAM, 0, stream, &8_u32.to_be_bytes()));
        }
        bytes
    })
    .await;

    let mut begun = false;
    let piece: Vec<u8> = (0..50).flat_map(|_| literal("x-flood", &"y".repeat(100))).collect();
    let ended = flooded("headers without an end", &cluster, |raw| {
        if begun {
            return frame(kind::CONTINUATION, 0, raw.stream - 2, &piece);
        }
        begun = true;
        let stream = raw.next_stream();
        frame(kind::HEADERS, 0, stream, &headers("Verification/Verify"))
    })
    .await;
    assert!(ended, "a connection whose headers do not end goes on");

    let mut begun = false;
    let ended = flooded("headers without an end, of empty frames", &cluster, |raw| {
        if begun {
            return frame(kind::CONTINUATION, 0, raw.stream - 2, &[]).repeat(64);
        }
        begun = true;
        let stream = raw.next_stream();
        frame(kind::HEADERS, 0, stream, &headers("Verification/Verify"))
    })
    .await;
    assert!(ended, "a connection whose headers do not end goes on");

    for method in ["Verification/Verify", "Verification/VerifyStream"] {
        let mut begun = false;
        flooded(&format!("empty data to {method}"), &cluster, |raw| {
            if begun {
                return frame(kind::DATA, 0, raw.stream - 2, &[]).repeat(64);
            }
            begun = true;
            let stream = raw.next_stream();
            frame(kind::HEADERS, END_HEADERS, stream, &headers(method))
        })
        .await;
    }
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_flood_of_unread_answers_is_cut_off() {
    let cluster = cluster().await;
    // INITIAL_WINDOW_SIZE is 0, so the node cannot send any response.
    unread(&cluster, 0, "Verification/Verify", &message(&request()), 500).await;
    // With a window of 1, the transport buffers a whole piece of a response in order to send its first byte. There are few enough
    // requests for the connection's window to accept them all.
    let VerifyRequest { context, subject, .. } = request();
    let subjects = vec![subject.unwrap(); 1_000];
    let batch = message(&BatchVerifyRequest { context, subjects, options: None });
    unread(&cluster, 1, "Verification/BatchVerify", &batch, 4).await;
    cluster.assert_no_errors();
}

/// Sends this many requests on one connection, with a flow control window of only `window` bytes for each response.
async fn unread(cluster: &Cluster, window: u8, method: &str, body: &[u8], count: usize) {
    let (before, ended) = (memory(cluster), cluster.metric(0, "unread_total"));
    let witness = Witness::start(cluster.fleet.nodes[0].client_address(), false);
    let mut raw = Raw::connect(cluster, &[0, 4, 0, 0, 0, window]).await;
    let mut bytes = Vec::new();
    for _ in 0..count {
        let stream = raw.next_stream();
        bytes.extend(frame(kind::HEADERS, END_HEADERS, stream, &headers(method)));
        let mut pieces = body.chunks(16 << 10).peekable();
        while let Some(piece) = pieces.next() {
            bytes.extend(frame(kind::DATA, u8::from(pieces.peek().is_none()), stream, piece));
        }
    }
    raw.sending.write_all(&bytes).await.unwrap();
    raw.sending.flush().await.unwrap();
    timeout(TIMEOUT, &mut raw.reading).await.expect("the node ends the connection").unwrap();
    witness.end("answers that nobody reads").await;
    assert!(cluster.metric(0, "unread_total") > ended);
    assert!(memory(cluster) - before < MEMORY);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_flood_of_silent_connections_blocks_no_other_client() {
    let cluster = cluster().await;
    let address = cluster.fleet.nodes[0].client_address();
    let before = memory(&cluster);
    let mut silent = Vec::new();
    for _ in 0..SILENT {
        silent.push(TcpStream::connect(&address).await.unwrap());
    }
    // With a new handshake for each call.
    let witness = Witness::start(address.clone(), true);
    let until = Instant::now() + FLOOD;
    // This rate simulates a few hundred machines. A higher one would only exhaust this machine's CPUs.
    let mut pace = interval(Duration::from_millis(5));
    while Instant::now() < until {
        pace.tick().await;
        // Some of them were already closed, and are replaced.
        silent.remove(0);
        silent.push(TcpStream::connect(&address).await.unwrap());
    }
    witness.end("silent connections").await;
    assert!(memory(&cluster) - before < MEMORY);
    drop(silent);
    cluster.assert_no_errors();
}

/// Over HTTP/1.1, a connection has one request at a time.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_flood_over_http_1_is_cut_off() {
    let cluster = cluster().await;
    let address = cluster.fleet.nodes[0].client_address();
    let head = "POST /dancu.registry.v1.Verification/Verify HTTP/1.1\r\ncontent-type: application/json\r\n";
    let chunk = format!("4000\r\n{}\r\n", " ".repeat(0x4000));
    for (what, begun, repeated) in [
        ("endless headers", format!("{head}x: "), "x".repeat(1_000)),
        ("an endless body", format!("{head}transfer-encoding: chunked\r\n\r\n"), chunk),
        (
            "answers that nobody reads",
            String::new(),
            format!("{head}content-length: 2\r\n\r\n{{}}").repeat(100),
        ),
    ] {
        let before = memory(&cluster);
        let witness = Witness::start(address.clone(), false);
        let floods = (0..8).map(|_| async {
            let mut stream = secured(&cluster.certified.issuer.agency_folder, &address, "http/1.1").await;
            stream.write_all(begun.as_bytes()).await.unwrap();
            while stream.write_all(repeated.as_bytes()).await.is_ok() {}
        });
        let floods = timeout(TIMEOUT, futures::future::join_all(floods)).await;
        floods.unwrap_or_else(|_| panic!("the node does not end {what}"));
        witness.end(what).await;
        assert!(memory(&cluster) - before < MEMORY, "{what}");
    }
    cluster.assert_no_errors();
}
