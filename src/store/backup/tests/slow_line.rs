//! Tests a backup to an S3 store over a slow link that keeps breaking, in simulated time.

use std::io::{Error, ErrorKind};
use std::time::Duration;

use bytes::Bytes;
use dancu_proto::store::{SnapshotFile, SnapshotManifest};
use http_body_util::BodyExt as _;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use object_store::client::{
    ClientOptions, HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpService,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, copy, duplex, split};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::store::Store;
use super::*;
use crate::backup::archive::{Entries, Frozen};
use crate::storage::error::StorageError;
use dancu_testkit::simulated;

/// The bandwidth in bytes per second, shared by all connections: 2 Mbit/s.
const RATE: u64 = 250_000;

/// All connections break after every `SPAN` bytes, about once a minute. New connections then fail for `AWAY`.
const SPAN: u64 = 16 << 20;
const AWAY: Duration = Duration::from_mins(3);

/// The number of bytes in flight at once.
const PIECE: usize = 64 << 10;

const MIB: usize = 1 << 20;

/// The link, and the store behind it. Clones share it.
#[derive(Clone, Debug)]
struct Link {
    store: Store,
    /// The number of bytes sent. A connection holds this lock while it sends.
    sent: Arc<Mutex<u64>>,
    /// When the link last broke.
    broken: watch::Sender<Option<Instant>>,
}

impl Link {
    async fn carry(self, near: DuplexStream, far: DuplexStream) {
        let ((mut near_in, mut near_out), (mut far_in, mut far_out)) = (split(near), split(far));
        let mut broken = self.broken.subscribe();
        let there = async {
            let mut piece = vec![0; PIECE];
            loop {
                let read = near_in.read(&mut piece).await?;
                if read == 0 {
                    return far_out.shutdown().await;
                }
                let mut sent = self.sent.lock().await;
                sleep(Duration::from_secs(1).mul_f64(read as f64 / RATE as f64)).await;
                let before = *sent;
                *sent += read as u64;
                if before / SPAN < *sent / SPAN {
                    self.broken.send_replace(Some(Instant::now()));
                    return Err(ErrorKind::ConnectionReset.into());
                }
                drop(sent);
                far_out.write_all(&piece[..read]).await?;
            }
        };
        let carried = async { tokio::try_join!(there, copy(&mut far_in, &mut near_out)) };
        tokio::select! {
            biased;
            _ = broken.changed() => {}
            _ = carried => {}
        }
    }
}

impl HttpConnector for Link {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[tonic::async_trait]
impl HttpService for Link {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if self.broken.borrow().is_some_and(|at| at.elapsed() < AWAY) {
            return Err(HttpError::new(HttpErrorKind::Connect, Error::from(ErrorKind::ConnectionRefused)));
        }
        let ((client, near), (far, server)) = (duplex(PIECE), duplex(PIECE));
        tokio::spawn(self.clone().carry(near, far));
        tokio::spawn(self.store.clone().serve(server));

        let interrupted = |error| HttpError::new(HttpErrorKind::Interrupted, error);
        let (mut sender, connection) = http1::handshake(TokioIo::new(client)).await.map_err(interrupted)?;
        let _connection = AbortOnDropHandle::new(tokio::spawn(connection));
        let (head, body) = sender.send_request(request).await.map_err(interrupted)?.into_parts();
        let body = body.collect().await.map_err(interrupted)?.to_bytes();
        Ok(HttpResponse::from_parts(head, body.into()))
    }
}

/// A log whose entries have a megabyte each.
#[derive(Clone)]
struct Large;

impl Entries for Large {
    fn read(&self, from: u64, _to: u64, _bytes: usize) -> Result<Vec<LogEntry>, StorageError> {
        let id = LogId { term: 1, leader_id: 1, index: from };
        Ok(vec![LogEntry { id, bytes: Bytes::from(vec![from.to_be_bytes()[7]; MIB]) }])
    }
}

struct OneFile(TempDir, SnapshotFile);

impl OneFile {
    fn new(size: usize) -> Self {
        let (folder, name, content) = (tempfile::tempdir().unwrap(), "1.sst".to_owned(), vec![7; size]);
        fs::write(folder.path().join(&name), &content).unwrap();
        Self(folder, SnapshotFile { name, size: size as u64, crc32: crc32fast::hash(&content) })
    }
}

impl Frozen for OneFile {
    fn manifest(&self) -> SnapshotManifest {
        SnapshotManifest { files: vec![self.1.clone()], ..SnapshotManifest::default() }
    }

    fn folder(&self) -> &Path {
        self.0.path()
    }
}

#[tokio::test(start_paused = true)]
async fn upload_over_a_slow_link_that_breaks_delivers_each_part_once() {
    let _inline = simulated::Inline::begin();
    // The pauses between attempts are random.
    simulated::seed(1);
    let objects = Arc::new(InMemory::new());
    let store = Store::new(objects.clone(), Duration::ZERO);
    let link = Link { store, sent: Arc::default(), broken: watch::Sender::new(None) };
    let (builder, _) = s3::configured("bucket", |name| match name {
        "AWS_ENDPOINT_URL" => Some("http://far.example".to_owned()),
        "AWS_ACCESS_KEY_ID" | "AWS_SECRET_ACCESS_KEY" => Some("key".to_owned()),
        _ => None,
    })
    .unwrap();
    let far = builder.with_http_connector(link.clone()).build().unwrap();
    let key = key();
    let archive = Archive::of(&Place::new(Arc::new(far), "far away"), CLUSTER, &key.public());
    let last = Applied { log_id: Some(LogId { term: 1, leader_id: 1, index: 7 }), ..Applied::default() };
    let snapshot = OneFile::new(29 * MIB);
    let written = async {
        archive.write_base(&key.public(), &Lineage::default(), &snapshot, |_, _| ()).await.unwrap();
        archive.write_segment(&key.public(), &Large, 0, &last).await.unwrap();
    };
    let in_time = timeout(Duration::from_hours(1), written).await;
    let sent = *link.sent.lock().await;
    let parts: Vec<_> = link.store.uploads().iter().map(store::Upload::parts).collect();
    assert!(in_time.is_ok(), "of {sent} bytes only these parts arrived: {parts:?}");
    assert_eq!(parts, [(6, 6), (2, 2)], "the parts of each object, and those that arrived");
    let size = (8 + 29) * MIB as u64;
    assert!(sent / SPAN == 3 && sent < 2 * size, "{sent} bytes were sent for {size}");

    // The store has both, complete.
    let source = Source::find(&Place::new(objects, "there"), key, None).await.unwrap();
    let survey = source.archive().survey().await.unwrap();
    assert_eq!((survey.catalog.bases.len(), survey.incomplete.len()), (1, 0));
    for folder in ["log", "files"] {
        for name in source.archive().place().list(folder).await.unwrap() {
            let mut content = source.content(&format!("{folder}/{name}")).await.unwrap();
            while content.next().await.unwrap().is_some() {}
        }
    }
}
