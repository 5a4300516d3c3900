//! Tests of power failures. If only a part of the last batch reaches the disk, the log must open with all acknowledged entries.
//! If synced data is corrupt, the log must refuse to open. This must hold even if the power failure left `raft.mark` (the file
//! that records what the node has acknowledged) too old to reveal the loss.

use rand::{Rng, RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use super::super::wal::{BLOCK, Tail, last_written, tail};
use super::*;

/// Number of bytes that a disk writes atomically.
const PAGE: usize = 4096;
/// Number of entries acknowledged before the power failure.
const COUNT: u64 = 60;

/// A log before and after its last batch.
struct Batch {
    dir: tempfile::TempDir,
    /// The write-ahead log before the batch (fully synced) and after it.
    before: Vec<u8>,
    after: Vec<u8>,
    file: dancu_encryption::File,
}

impl Batch {
    /// Writes `COUNT` entries of up to 5 kB, each with its own sync, and then one batch with an entry of `bytes` bytes and a
    /// small one.
    fn new(bytes: usize) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let live = dir.path().join("live");
        fs::create_dir(&live).unwrap();
        let log = open(&live).unwrap();
        for index in 0..COUNT {
            append(&log, vec![acknowledged(index)]);
        }
        let before = fs::read(wal(&copy(&live, &dir.path().join("before")))).unwrap();
        append(&log, vec![entry(1, COUNT, bytes), entry(1, COUNT + 1, 10)]);
        let after = fs::read(wal(&copy(&live, &dir.path().join("after")))).unwrap();
        assert!(after.starts_with(&before) && after.len() > before.len() + bytes);
        let file = keys().open(wal(&live)).unwrap();
        Self { dir, before, after, file }
    }

    /// The plaintext of a version of the write-ahead log, whose encryption header must be intact.
    fn plaintext(&self, stored: &[u8]) -> Vec<u8> {
        let mut content = stored[self.start()..].to_vec();
        self.file.decrypt(0, &mut content);
        content
    }

    /// The length of the encryption header, if any.
    fn start(&self) -> usize {
        usize::try_from(self.file.start()).unwrap()
    }

    /// A directory with this write-ahead log and the watermark of the directory `mark`.
    fn folder(&self, name: &str, bytes: &[u8], mark: &str) -> PathBuf {
        let data = copy(&self.dir.path().join("after"), &self.dir.path().join(name));
        fs::write(wal(&data), bytes).unwrap();
        fs::copy(self.dir.path().join(mark).join("raft.mark"), data.join("raft.mark")).unwrap();
        data
    }

    /// A random result of a power failure: each unsynced page holds the new data, zeros, garbage or a block of an older log, and
    /// the file has any length between the old and the new one.
    fn torn(&self, random: &mut ChaCha8Rng) -> Vec<u8> {
        let mut left = self.after.clone();
        for page in self.before.len() / PAGE..=self.after.len() / PAGE {
            let (begin, end) = ((page * PAGE).max(self.before.len()), ((page + 1) * PAGE).min(left.len()));
            let lost = &mut left[begin.min(end)..end];
            match random.random_range(0..6) {
                0 => lost.fill(0),
                1 => random.fill_bytes(lost),
                2 => {
                    let old = self.before.iter().cycle().skip(begin % BLOCK);
                    lost.iter_mut().zip(old).for_each(|(new, old)| *new = *old);
                }
                _ => {}
            }
        }
        if random.random() {
            left.truncate(random.random_range(self.before.len()..=left.len()));
        }
        left
    }
}

fn acknowledged(index: u64) -> LogEntry {
    entry(1, index, usize::try_from(index * 997 % 5_000).unwrap())
}

fn wal(data: &Path) -> PathBuf {
    last_written(&data.join("raft"), &keys()).unwrap().expect("something was written")
}

/// Opens the log twice, as after a second power failure. It must have all acknowledged entries, with or without the last batch.
fn opens_whole(data: &Path, what: &str) {
    let mut found = Vec::new();
    for _time in 0..2 {
        let log = open(data).unwrap_or_else(|error| panic!("{what}: {error}"));
        let read = read_all(&log);
        assert!((0..COUNT).map(acknowledged).eq(read[..COUNT as usize].iter().cloned()), "{what}");
        assert!([0, 2].contains(&(read.len() - COUNT as usize)), "{what}: half a batch was read");
        assert!(found.is_empty() || found == read, "{what}: the second start found a different log");
        found = read;
    }
}

#[test]
#[ignore = "slow"]
fn torn_last_batch_is_distinguished_from_damage() {
    in_both_modes(|| {
        for (seed, bytes) in [(1, 100), (2, 9_000), (3, 150_000)] {
            let batch = Batch::new(bytes);
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let (synced, whole) = (batch.before.len() - batch.start(), batch.plaintext(&batch.after));
            let expected = |left: &[u8]| {
                let lost = left[synced..].iter().all(|byte| *byte == 0);
                if lost || left == whole { Tail::Sound } else { Tail::Torn(synced) }
            };
            for case in 0..100 {
                let left = batch.plaintext(&batch.torn(&mut random));
                assert_eq!(tail(&left), expected(&left), "batch of {bytes}, case {case}");
            }
            // Every length around the ends of blocks.
            for length in synced..=whole.len() {
                if bytes < 1_000 || (length + 8) % BLOCK < 16 {
                    let left = &whole[..length];
                    assert_eq!(tail(left), expected(left), "batch of {bytes}, cut to {length}");
                }
            }
        }
    });
}

#[test]
#[ignore = "slow"]
fn log_with_a_torn_last_batch_opens_with_all_other_entries() {
    in_both_modes(|| {
        let batch = Batch::new(150_000);
        let mut random = ChaCha8Rng::seed_from_u64(4);
        for case in 0..25 {
            let data = batch.folder(&case.to_string(), &batch.torn(&mut random), "before");
            opens_whole(&data, &format!("case {case}"));
            fs::remove_dir_all(data).unwrap();
        }
    });
}

#[test]
#[ignore = "slow"]
fn damage_to_synced_entries_is_refused_even_with_an_old_mark() {
    in_both_modes(|| {
        let batch = Batch::new(50_000);
        // The watermark of a new log covers nothing.
        let new = batch.dir.path().join("new");
        fs::create_dir(&new).unwrap();
        drop(open(&new).unwrap());
        let mut random = ChaCha8Rng::seed_from_u64(5);
        for case in 0..300 {
            let mut damaged = batch.after.clone();
            // Up to 6 bytes at the end of a block belong to no record.
            let blocks = (batch.before.len() - batch.start()) / BLOCK;
            let at =
                batch.start() + random.random_range(0..blocks) * BLOCK + random.random_range(0..BLOCK - 6);
            let page = at / PAGE * PAGE..((at / PAGE + 1) * PAGE).min(batch.before.len());
            match case % 3 {
                0 => damaged[at] ^= 1 << random.random_range(0..8),
                1 => damaged[page].fill(0),
                _ => random.fill_bytes(&mut damaged[page]),
            }
            let found = tail(&batch.plaintext(&damaged));
            assert!(matches!(found, Tail::Damaged(_)), "case {case}, byte {at}: {found:?}");
            if case < 9 {
                let data = batch.folder(&case.to_string(), &damaged, "new");
                for _time in 0..2 {
                    let error = open(&data).err().expect("refused");
                    assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
                    assert!(fs::read(wal(&data)).unwrap() == damaged, "a damaged log was changed");
                }
            }
        }
    });
}

#[test]
#[ignore = "slow"]
fn missing_acknowledged_last_batch_is_detected() {
    in_both_modes(|| {
        let batch = Batch::new(50_000);
        let mut damaged = batch.after.clone();
        damaged[batch.before.len() + 30_000] ^= 1;
        let data = batch.folder("damaged", &damaged, "after");
        for _time in 0..2 {
            let error = open(&data).err().expect("refused");
            assert!(matches!(error, StorageError::BehindMark { .. }), "{error}");
        }
    });
}

#[test]
#[ignore = "slow"]
fn first_batch_of_a_new_file_may_be_torn() {
    in_both_modes(|| {
        const BYTES: usize = 1 << 20;
        let dir = tempfile::tempdir().unwrap();
        let live = dir.path().join("live");
        fs::create_dir(&live).unwrap();
        let log = open(&live).unwrap();
        append(&log, vec![entry(1, 0, BYTES)]);
        let first = wal(&live);
        let mut last = 0;
        while wal(&live) == first {
            fs::copy(live.join("raft.mark"), dir.path().join("raft.mark")).unwrap();
            last += 1;
            append(&log, vec![entry(1, last, BYTES)]);
        }
        let data = copy(&live, &dir.path().join("crashed"));
        fs::copy(dir.path().join("raft.mark"), data.join("raft.mark")).unwrap();
        let mut bytes = fs::read(wal(&data)).unwrap();
        bytes[BYTES / 2..][..PAGE].fill(0);
        fs::write(wal(&data), bytes).unwrap();
        let log = open(&data).unwrap();
        assert!((0..last).map(|index| entry(1, index, BYTES)).eq(read_all(&log)));
        // Once more: now no file has an intact batch.
        append(&log, vec![entry(1, last, 100_000)]);
        let data = copy(&data, &dir.path().join("crashed again"));
        let mut bytes = fs::read(wal(&data)).unwrap();
        bytes[50_000..][..PAGE].fill(0);
        fs::write(wal(&data), bytes).unwrap();
        fs::copy(dir.path().join("raft.mark"), data.join("raft.mark")).unwrap();
        assert_eq!(open(&data).unwrap().last(), Some(id(1, last - 1)));
    });
}

/// Without its header, an encrypted file looks like a plaintext file whose first batch is torn.
#[test]
#[ignore = "slow"]
fn destroyed_encryption_header_is_refused_even_with_an_old_mark() {
    encrypted(|| {
        let batch = Batch::new(100);
        let new = batch.dir.path().join("new");
        fs::create_dir(&new).unwrap();
        drop(open(&new).unwrap());
        let mut random = ChaCha8Rng::seed_from_u64(6);
        for case in 0..3 {
            let mut damaged = batch.after.clone();
            match case {
                0 => damaged[..PAGE].fill(0),
                1 => random.fill_bytes(&mut damaged[..PAGE]),
                _ => damaged[40] ^= 1,
            }
            let data = batch.folder(&case.to_string(), &damaged, "new");
            let error = open(&data).err().expect("refused");
            assert!(matches!(error, StorageError::Corrupt { .. }), "case {case}: {error}");
            assert!(fs::read(wal(&data)).unwrap() == damaged, "a damaged log was changed");
        }
    });
}

#[test]
#[ignore = "slow"]
fn encryption_header_of_a_new_file_may_be_torn() {
    encrypted(|| {
        let batch = Batch::new(100);
        let header = &batch.after[..PAGE];
        let mut garbage = vec![0; PAGE];
        ChaCha8Rng::seed_from_u64(7).fill_bytes(&mut garbage);
        let half = [&header[..20], &[0; PAGE - 20]].concat();
        for (case, torn) in
            [&[][..], &header[..5], &header[..512], header, &half, &[0; PAGE], &garbage].iter().enumerate()
        {
            let data = batch.folder(&case.to_string(), &batch.after, "after");
            let number: u64 = wal(&data).file_stem().unwrap().to_str().unwrap().parse().unwrap();
            fs::write(data.join(format!("raft/{:06}.log", number + 10)), torn).unwrap();
            opens_whole(&data, &format!("case {case}"));
        }
    });
}

#[test]
#[ignore = "slow"]
fn torn_plaintext_batch_is_removed_at_the_first_start_with_a_key() {
    let batch = Batch::new(50_000);
    let mut random = ChaCha8Rng::seed_from_u64(8);
    encrypted(|| {
        for case in 0..5 {
            let data = batch.folder(&case.to_string(), &batch.torn(&mut random), "before");
            opens_whole(&data, &format!("case {case}"));
        }
    });
}
