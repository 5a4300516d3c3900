//! Snapshot transfer. The sender first offers the manifest, which lists the snapshot's files. It
//! then streams, in chunks, the data that the receiver lacks.
//!
//! The receiver reports how much of each file it has, so a broken connection loses only the chunks
//! in flight. The sender keeps sending the same snapshot until it has arrived, regardless of how
//! many connections or hours that takes and how many newer snapshots exist by then. An attempt has
//! no overall deadline and times out only if the receiver is silent.
//!
//! The receiver verifies the length and checksum of every file before it installs the snapshot. The
//! sender also verifies each file as it reads it. A sender that finds a corrupt file stops serving,
//! so that it does not send the same corrupt data forever.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use dancu_encryption::{File, Files};
use dancu_proto::peer::{OfferSnapshotRequest, SnapshotChunk, SnapshotData, SnapshotStart, snapshot_chunk};
use dancu_proto::store::{self, SnapshotFile};
use dancu_runtime::background::{self, Pace};
use dancu_runtime::machine;
use dancu_runtime::metrics::Metrics;
use futures::future::{Either, select};
use prost::bytes::Bytes;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status, Streaming};

use crate::engine::leader;
use crate::fault::Fault;
use crate::peers::channel::Client;
use crate::replication::progress::Progress;
use dancu_store::storage::state::{Incoming, ReceiveError, Snapshot, StateStore};

/// Maximum bytes of data in a message.
const CHUNK_BYTES: usize = 256 << 10;

/// Number of messages read ahead of the network. With the one being sent, this bounds the memory of
/// a transfer.
const CHUNKS_AHEAD: usize = 4;

/// How long the sender waits for the receiver to accept a chunk. A link of 35 kbit/s is fast
/// enough.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The lowest speed, in bytes per second, at which the receiver is expected to verify its files
/// before the installation. It allows for a slow disk and for a node that throttles background work
/// while callers wait.
const MIN_VERIFY_RATE: u64 = 1 << 20;

/// The delay before the next attempt, after an attempt that transferred data.
const RETRY_DELAY_AFTER_PROGRESS: Duration = Duration::from_millis(100);

/// The delay before the next attempt, after an attempt that transferred nothing.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// How long a snapshot is kept for a transfer that makes no progress. After that, the node is sent
/// the newest snapshot.
const GIVE_UP_AFTER: Duration = Duration::from_hours(24);

/// A snapshot transfer to a node.
pub struct Transfer {
    /// The id of the receiver.
    pub to: u64,
    /// The connection to the receiver.
    pub client: Client,
    /// The vote with which this node led when it began the transfer.
    pub vote: store::Vote,
    pub snapshot: Arc<Snapshot>,
    /// Declared when the snapshot on disk is damaged.
    pub fault: Fault,
    /// Counts the bytes sent.
    pub metrics: Arc<Metrics>,
    /// See [`pace_for`].
    pub pace: Pace,
}

/// The throttling of a transfer to the node `to`, on both sides. A voter's snapshot is never
/// throttled, because the requests to which it would give way may be waiting for that very voter.
pub(crate) fn pace_for(to: u64, state: &StateStore) -> Pace {
    let membership = state.applied().membership.and_then(|stored| stored.membership).unwrap_or_default();
    if leader::voters_of(&membership).contains(&to) { Pace::urgent() } else { Pace::default() }
}

/// The reason why an attempt ended early.
enum AttemptError {
    /// The connection or the receiver failed, and the data received so far is kept. Contains the
    /// number of bytes that the receiver had before this attempt, if known.
    Interrupted(Status, Option<u64>),
    /// This snapshot cannot be sent.
    Final(Status),
}

impl Transfer {
    /// Sends the snapshot. Returns the receiver's vote once it has installed it.
    ///
    /// # Errors
    /// If the receiver rejects this snapshot, if it has received nothing for a day, or if the
    /// snapshot is corrupt. Corruption is also declared as a fault of this node.
    pub async fn run(&self) -> Result<store::Vote, Status> {
        self.run_from(None).await
    }

    /// Like [`Transfer::run`]. `have` is the response to an offer that was just made, if any.
    pub(crate) async fn run_from(&self, mut have: Option<Vec<u64>>) -> Result<store::Vote, Status> {
        let mut most_received = None;
        let mut last_progress = Instant::now();
        loop {
            let (status, received) = match self.attempt(have.take()).await {
                Ok(vote) => return Ok(vote),
                Err(AttemptError::Final(status)) => return Err(status),
                Err(AttemptError::Interrupted(status, received)) => (status, received),
            };

            let pause = if received > most_received {
                most_received = received;
                last_progress = Instant::now();
                RETRY_DELAY_AFTER_PROGRESS
            } else {
                RETRY_DELAY
            };
            if last_progress.elapsed() > GIVE_UP_AFTER {
                return Err(status);
            }

            tracing::debug!(to = self.to, why = status.message(), "a snapshot transfer was interrupted");
            sleep(pause).await;
        }
    }

    /// Offers the snapshot. Returns the number of bytes of each file that the receiver has.
    pub(crate) async fn offer(&self) -> Result<Vec<u64>, Status> {
        let offer = OfferSnapshotRequest { vote: Some(self.vote), manifest: Some(self.snapshot.offer()) };
        let response = timeout(IDLE_TIMEOUT, self.client.clone().offer_snapshot(offer)).await;
        Ok(response.map_err(|_| idle_timeout_error())??.into_inner().have)
    }

    async fn attempt(&self, have: Option<Vec<u64>>) -> Result<store::Vote, AttemptError> {
        let have = match have {
            Some(have) => have,
            None => self.offer().await.map_err(|status| match is_refusal(&status) {
                true => AttemptError::Final(status),
                false => AttemptError::Interrupted(status, None),
            })?,
        };

        let mut client = self.client.clone();
        let start = SnapshotStart { id: self.snapshot.manifest().id.clone(), vote: Some(self.vote) };
        let mut progress = Progress::new(self.snapshot.manifest(), &have);
        let received_before = Some(progress.have);
        tracing::info!(to = self.to, snapshot = start.id, has = progress.said(), "sending a snapshot");

        let (chunks, outgoing) = mpsc::channel(CHUNKS_AHEAD);
        let calling = pin!(client.send_snapshot(ReceiverStream::new(outgoing)));
        let reading = pin!(self.read_chunks(start, &have, chunks, &mut progress));
        let response = match select(reading, calling).await {
            Either::Left((Ok(true), calling)) => {
                let total = self.snapshot.manifest().files.iter().map(|file| file.size).sum::<u64>();
                let limit = IDLE_TIMEOUT + Duration::from_secs(total / MIN_VERIFY_RATE);
                timeout(limit, calling).await.unwrap_or_else(|_| Err(idle_timeout_error()))
            }
            Either::Left((Ok(false), _)) => Err(idle_timeout_error()),
            Either::Left((Err(error), _)) => {
                self.fault.declare(format!("a snapshot of its state could not be read: {error}"));
                return Err(AttemptError::Final(Status::internal("the sender's snapshot is damaged")));
            }
            // The receiver or the connection ended the call early.
            Either::Right((response, _)) => response,
        };

        let vote =
            response.map_err(|status| AttemptError::Interrupted(status, received_before))?.into_inner().vote;
        vote.ok_or_else(|| {
            AttemptError::Interrupted(Status::internal("snapshot response without a vote"), received_before)
        })
    }

    /// Reads the parts that the receiver lacks and passes them to the connection. False when the
    /// connection accepted nothing for too long.
    async fn read_chunks(
        &self,
        start: SnapshotStart,
        have: &[u64],
        chunks: mpsc::Sender<SnapshotChunk>,
        progress: &mut Progress,
    ) -> io::Result<bool> {
        let try_send = async |part| {
            let sending = async {
                if chunks.send(SnapshotChunk { part: Some(part) }).await.is_err() {
                    // The call has ended; its response has the reason.
                    std::future::pending::<()>().await;
                }
            };
            timeout(IDLE_TIMEOUT, sending).await.is_ok()
        };
        if !try_send(snapshot_chunk::Part::Start(start)).await {
            return Ok(false);
        }

        for (position, expected) in self.snapshot.manifest().files.iter().enumerate() {
            let have = have.get(position).copied().unwrap_or(0);
            if have >= expected.size {
                continue;
            }

            let number = u32::try_from(position).map_err(io::Error::other)?;
            let path = self.snapshot.folder().join(&expected.name);
            let mut reader = FileReader::new(self.snapshot.files(), &path, expected, have);
            let mut pace = self.pace.clone();
            loop {
                pace.rest().await;
                let read = move || (pace.piece(|| reader.next()), reader, pace);
                let part;
                (part, reader, pace) = machine::blocking(read).await.map_err(io::Error::other)?;
                let Some((offset, bytes)) = part? else { break };

                let length = bytes.len();
                let data = SnapshotData { file: number, offset, bytes: Bytes::from(bytes) };
                if !try_send(snapshot_chunk::Part::Data(data)).await {
                    return Ok(false);
                }
                self.metrics.snapshot_sent_bytes_total.inc_by(length as u64);
                if progress.add(length) {
                    tracing::info!(to = self.to, has = progress.said(), "sending a snapshot");
                }
            }
        }
        Ok(true)
    }
}

fn idle_timeout_error() -> Status {
    Status::deadline_exceeded("the receiver was silent for too long")
}

/// True if this response to an offer means that the receiver rejects this particular snapshot.
fn is_refusal(status: &Status) -> bool {
    matches!(
        status.code(),
        Code::Internal | Code::InvalidArgument | Code::PermissionDenied | Code::FailedPrecondition
    )
}

/// Reads and decrypts a whole file in order to verify its checksum, but returns only the part after
/// the offset `have`.
struct FileReader {
    files: Files,
    path: PathBuf,
    expected: SnapshotFile,
    have: u64,
    file: Option<File>,
    checksum: crc32fast::Hasher,
    offset: u64,
}

impl FileReader {
    fn new(files: &Files, path: &Path, expected: &SnapshotFile, have: u64) -> Self {
        let path = path.to_owned();
        let expected = expected.clone();
        let checksum = crc32fast::Hasher::new();
        Self { files: files.clone(), path, expected, have, file: None, checksum, offset: 0 }
    }

    /// The next piece and its offset; `None` at the end. The last piece is returned only if the
    /// whole file is undamaged.
    fn next(&mut self) -> io::Result<Option<(u64, Vec<u8>)>> {
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(self.files.open(&self.path)?),
        };

        while self.offset < self.expected.size {
            let end = if self.offset < self.have { self.have } else { self.expected.size };
            let length = CHUNK_BYTES.min(usize::try_from(end - self.offset).unwrap_or(CHUNK_BYTES));
            let mut bytes = vec![0; length];
            file.read_exact(&mut bytes)?;
            self.checksum.update(&bytes);

            let begin = self.offset;
            self.offset += length as u64;
            if self.offset == self.expected.size && self.checksum.clone().finalize() != self.expected.crc32 {
                let changed = "a file has changed since it was written";
                return Err(io::Error::new(io::ErrorKind::InvalidData, changed));
            }
            if begin >= self.have {
                return Ok(Some((begin, bytes)));
            }
        }
        Ok(None)
    }
}

/// Writes the chunks of a stream into `incoming` until it is complete. Calls `received` with the
/// length of each.
///
/// # Errors
/// When the stream breaks. The received data is kept for the next attempt.
pub async fn receive(
    mut incoming: Incoming,
    mut chunks: Streaming<SnapshotChunk>,
    received: impl Fn(usize),
) -> Result<Incoming, Status> {
    let mut pace = incoming.pace.clone();
    while let Some(chunk) = chunks.message().await? {
        let Some(snapshot_chunk::Part::Data(data)) = chunk.part else {
            return Err(Status::invalid_argument("a snapshot chunk without data"));
        };
        let length = data.bytes.len();
        pace.rest().await;
        (incoming, pace) = blocking(move || {
            pace.piece(|| incoming.write(data.file as usize, data.offset, &data.bytes))?;
            Ok((incoming, pace))
        })
        .await?;
        received(length);
    }

    match incoming.is_whole() {
        true => Ok(incoming),
        false => Err(Status::aborted("the sender stopped before it had sent everything")),
    }
}

/// Runs disk work in the background.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ReceiveError> + Send + 'static,
) -> Result<T, Status> {
    let done = background::run(work).await.map_err(|e| Status::internal(e.to_string()))?;
    done.map_err(|error| Status::internal(error.to_string()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use dancu_store::testing::keyrings::sealed;

    #[test]
    fn missing_parts_are_sent_and_damage_is_detected() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let path = dir.path().join("000007.sst");
        let content: Vec<u8> = (0..3 * CHUNK_BYTES + 5).map(|i| (i / 7) as u8).collect();
        let files = sealed(dir.path(), 1).files().clone();
        let write =
            |bytes: &[u8]| fs::write(&path, files.encode(bytes).expect("encrypted")).expect("written");
        write(&content);
        let expected = SnapshotFile {
            name: "000007.sst".to_owned(),
            size: content.len() as u64,
            crc32: crc32fast::hash(&content),
        };
        for have in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 9, content.len() - 1] {
            let mut got = content[..have].to_vec();
            let mut reader = FileReader::new(&files, &path, &expected, have as u64);
            while let Some((offset, bytes)) = reader.next().expect("read") {
                assert_eq!(offset, got.len() as u64);
                got.extend(bytes);
            }
            assert!(got == content, "from {have}");
        }

        // Damage is found even in the part that the receiver already has.
        let mut damaged = content.clone();
        damaged[3] ^= 1;
        write(&damaged);
        for have in [0, CHUNK_BYTES as u64] {
            let mut reader = FileReader::new(&files, &path, &expected, have);
            let error = loop {
                match reader.next() {
                    Ok(Some((offset, bytes))) => {
                        assert!(offset + (bytes.len() as u64) < expected.size, "the end is not sent");
                    }
                    Ok(None) => panic!("the damage was not noticed"),
                    Err(error) => break error,
                }
            };
            assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        }
        write(&content[..9]);
        assert!(FileReader::new(&files, &path, &expected, 0).next().is_err());
    }

    #[test]
    fn only_snapshots_for_voters_are_urgent() {
        use dancu_proto::store::{Entry, LogId, Membership, VoterSet, entry};
        let dir = tempfile::tempdir().unwrap();
        let state = StateStore::open(dir.path(), &Default::default(), Arc::new(())).unwrap();
        let membership =
            Membership { voter_sets: vec![VoterSet { node_ids: vec![1, 2, 3] }], ..Membership::default() };
        state
            .apply(&[Entry {
                log_id: Some(LogId::default()),
                payload: Some(entry::Payload::Membership(membership)),
            }])
            .unwrap();
        assert!(pace_for(3, &state).is_urgent() && !pace_for(4, &state).is_urgent());
    }
}
