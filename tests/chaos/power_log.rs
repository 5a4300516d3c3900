//! Power cut tests against a standalone Raft log, without a node. There are two cases. In the first, power is cut right after the
//! log reports that it has saved a vote (the term and the candidate that a node voted for). In the second, power is cut while the
//! log appends large entries.
//!
//! A test with a whole cluster rarely reaches either case:
//!
//! - In a cluster, the new leader's first entry arrives within a millisecond of a vote, and the fsync for that entry also makes
//!   the vote durable. A missing fsync of the vote would show only if power failed within that millisecond. In these tests,
//!   nothing is written after the vote.
//! - A very large batch of entries reaches the disk in several parts, and a power cut may lose any of those parts. A node rarely
//!   writes such a batch. In these tests, every batch is that large.
//!
//! Both cases run on a plaintext log and on an encrypted one, in which the lost part of a batch decrypts to noise.

use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use std::{io, thread};

use bytes::Bytes;
use dancu::config::EncryptionConfig;
use dancu::machine::now_ms;
use dancu::proto::store::entry::Payload;
use dancu::proto::store::{Entry, LogId, Vote};
use dancu::storage::log::{Done, LogEntry, LogOptions, LogStore};
use dancu::storage::sealing::{Keyring, Masters};
use dancu_harness::TIMEOUT;
use prost::Message as _;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;

use super::disks::Disks;
use super::lab::RunError;

/// Number of power cuts during the appends to each log.
const APPENDS: usize = 2;
/// How long to append before the cut, in milliseconds. The command that cuts power takes about as long again.
const APPENDS_MS: std::ops::Range<u64> = 0..60;

/// The directory of a log, and the settings with which it is encrypted.
struct LogDirectory<'a> {
    path: PathBuf,
    encryption: &'a EncryptionConfig,
}

/// Opens logs on a disk, and cuts power to the disk repeatedly. The master key of `encrypted` must be on another disk.
pub fn cut(
    disks: &Disks,
    disk: usize,
    encrypted: &EncryptionConfig,
    random: &mut ChaCha8Rng,
) -> Result<(), RunError> {
    let plaintext = EncryptionConfig::default();
    for (name, encryption) in [("plaintext", &plaintext), ("encrypted", encrypted)] {
        let directory = LogDirectory { path: disks.data(disk).join(name), encryption };
        std::fs::create_dir_all(&directory.path)?;
        cut_after_vote(disks, disk, &directory)?;
        (0..APPENDS).try_for_each(|_| cut_within_appends(disks, disk, &directory, random))?;
    }
    Ok(())
}

fn cut_after_vote(disks: &Disks, disk: usize, directory: &LogDirectory<'_>) -> Result<(), RunError> {
    let log = open(directory)?;
    let term = log.vote().map_or(0, |vote| vote.term) + 1;
    let vote = Vote { term, node_id: 1, committed: false };
    let (sender, receiver) = mpsc::channel();
    log.save_vote(vote, Box::new(move |done| drop(sender.send(done))));
    receiver.recv_timeout(TIMEOUT).map_err(io::Error::other)??;
    disks.cut(&[disk])?;
    drop(log);
    disks.restore(disk)?;
    let held = open(directory)?.vote();
    if held == Some(vote) {
        return Ok(());
    }
    Err(RunError::Broken(format!("a log acknowledged {vote:?}, and has {held:?} after a power cut")))
}

/// Appends until power is cut, then checks that every acknowledged entry survived.
fn cut_within_appends(
    disks: &Disks,
    disk: usize,
    directory: &LogDirectory<'_>,
    random: &mut ChaCha8Rng,
) -> Result<(), RunError> {
    let log = open(directory)?;
    let first = log.last().map_or(0, |id| id.index + 1);
    let (sender, receiver) = mpsc::channel();
    let acknowledge = |index: u64| -> Done {
        let sender = sender.clone();
        Box::new(move |done| drop(done.map(|()| sender.send(index))))
    };
    let before = Duration::from_millis(random.random_range(APPENDS_MS));
    thread::scope(|scope| {
        let power = scope.spawn(move || {
            thread::sleep(before);
            disks.cut(&[disk])
        });
        for index in first.. {
            if power.is_finished() {
                break;
            }
            log.append(vec![entry(index)], acknowledge(index));
        }
        power.join().map_err(|_| io::Error::other("the thread that cuts the power panicked"))?
    })?;
    drop(log);
    disks.restore(disk)?;
    let log = open(directory)?;
    let acknowledged = receiver.try_iter().max().map_or(first, |index| index + 1);
    for index in first..acknowledged {
        let read = log.read(index, index + 1, 0).map_err(io::Error::from)?;
        if read != [entry(index)] {
            return Err(RunError::Broken(format!(
                "entry {index} was acknowledged and is gone after a power cut"
            )));
        }
    }
    // The disk has no space for the entries of a long run.
    log.last().into_iter().for_each(|last| log.purge(last));
    Ok(())
}

fn open(directory: &LogDirectory<'_>) -> Result<LogStore, RunError> {
    let LogDirectory { path, encryption } = directory;
    let masters = Masters::of(encryption).map_err(io::Error::from)?;
    let opened = Keyring::open(path, masters, encryption.data_key_days, now_ms()).and_then(|keyring| {
        let options = LogOptions { queue_bytes: 8 << 20, keyring, ..LogOptions::default() };
        LogStore::open(path, &options, Arc::new(()))
    });
    let path = path.display();
    opened
        .map_err(|error| RunError::Broken(format!("the log in {path} lost power and does not open: {error}")))
}

/// An entry of up to a megabyte, determined by its index.
fn entry(index: u64) -> LogEntry {
    let id = LogId { term: 1, leader_id: 1, index };
    let size = usize::try_from(index * 7919 % 100).unwrap_or_default() * 10_000;
    let payload = vec![index.to_le_bytes()[0] | 1; size];
    let entry = Entry { log_id: Some(id), payload: Some(Payload::Batch(Bytes::from(payload))) };
    LogEntry { id, bytes: Bytes::from(entry.encode_to_vec()) }
}
