//! Tests nodes that resume an archive, with the same history or a different one.

use super::gray::{owner, restored};
use super::*;

/// The number of entries that all histories share.
const COMMON: u64 = 10;

/// A node, with the state after each of its entries.
struct Writer {
    register: Register,
    states: Vec<(Digest, Vec<u8>)>,
    _dir: TempDir,
}

impl Writer {
    /// A node that has the common entries, and continues with the history `branch`.
    fn new(branch: u64) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut writer = Self { register: Register::open(dir.path(), 1), states: Vec::new(), _dir: dir };
        writer.grow(COMMON);
        writer.register.rng = ChaCha8Rng::seed_from_u64(branch);
        writer.register.time_ms += 1000 * branch;
        writer
    }

    fn grow(&mut self, entries: u64) {
        for _ in 0..entries {
            self.register.grow();
            self.states.push(fingerprint(&self.register.state));
        }
    }

    async fn archive_log(&self, archiver: &mut Archiver, is_confirmed: bool) {
        let at_ms = self.register.time_ms + self.register.entries;
        let confirmed = is_confirmed.then_some(Confirmed { at_ms, now_ms: at_ms });
        archiver.archive_log(&self.register.log, 0, &self.register.state.applied(), confirmed).await.unwrap();
    }

    /// Archives the log, and returns whether a base backup was written too.
    async fn archive(&self, archiver: &mut Archiver) -> bool {
        self.archive_log(archiver, true).await;
        let is_due = archiver.is_base_due(&self.register.state.applied());
        if is_due {
            assert_ne!(archiver.problem(), "");
            archiver.write_base(Lineage::default(), self.register.state.freeze().unwrap().finish().unwrap());
            while !archiver.has_new_base().await && archiver.writing().is_some() {
                tokio::task::yield_now().await;
            }
            self.archive_log(archiver, true).await;
        }
        assert_eq!(archiver.problem(), "");
        is_due
    }
}

/// An archive with the common entries, and six more of history 1.
struct Backup {
    place: Place,
    owner: Owner,
    source: Source,
    writer: Writer,
}

impl Backup {
    async fn new(is_confirmed: bool, has_anchor: bool) -> Self {
        let (place, key, mut writer) = (in_memory(), key(), Writer::new(1));
        let owner = owner(&key, 0);
        let mut archiver = Archiver::open(&place, owner.clone(), 0).await.unwrap();
        writer.archive(&mut archiver).await;
        for _ in 0..3 {
            writer.grow(2);
            writer.archive_log(&mut archiver, is_confirmed).await;
        }
        let source = Source::find(&place, key, None).await.unwrap();
        if !has_anchor {
            source.archive().place().delete(&[format!("anchors/{}", owner.node)]).await.unwrap();
        }
        Self { place, owner, source, writer }
    }

    async fn resume(&self) -> Archiver {
        Archiver::open(&self.place, self.owner.clone(), 0).await.unwrap()
    }

    async fn ranges(&self) -> Vec<Range> {
        self.source.archive().catalog().await.unwrap().ranges()
    }
}

#[tokio::test]
async fn same_history_needs_a_base_only_without_an_anchor() {
    for has_anchor in [true, false] {
        let mut backup = Backup::new(true, has_anchor).await;
        for needs_base in [!has_anchor, false] {
            backup.writer.grow(3);
            assert_eq!(backup.writer.archive(&mut backup.resume().await).await, needs_base);
        }
        assert_eq!(backup.ranges().await.len(), 1);
    }
}

#[tokio::test]
async fn lagging_node_waits_and_then_continues() {
    let (backup, mut lagging) = (Backup::new(true, true).await, Writer::new(1));
    let (mut archiver, before) = (backup.resume().await, backup.ranges().await);
    lagging.archive_log(&mut archiver, false).await;
    assert!(archiver.problem().contains("caught up"));
    assert_eq!(backup.ranges().await, before);
    lagging.grow(8);
    assert!(!lagging.archive(&mut archiver).await);
    assert_eq!(archiver.take_gaps(), 0);
}

/// Resumes an archive with a history that is shorter, as long and longer. Restarts before and after the base backup.
async fn resume_with_another_history(was_confirmed: bool, has_anchor: bool) {
    for entries in [3, 6, 9] {
        let (backup, mut other) = (Backup::new(was_confirmed, has_anchor).await, Writer::new(2));
        other.grow(entries);
        other.archive_log(&mut backup.resume().await, true).await;
        for needs_base in [true, false] {
            assert_eq!(other.archive(&mut backup.resume().await).await, needs_base, "{entries} entries");
            assert_eq!(restored(&backup.source).await.unwrap(), fingerprint(&other.register.state));
            other.grow(2);
        }
        for range in backup.ranges().await {
            let dir = tempfile::tempdir().unwrap();
            let state = open_state(dir.path());
            for index in range.from.index..=range.to.index {
                restore(&backup.source, &state, Target::Index(index), |_| ()).await.unwrap();
                let found = fingerprint(&state);
                let was_true = was_confirmed && backup.writer.states.contains(&found);
                assert!(
                    other.states.contains(&found) || was_true,
                    "{entries} entries: no cluster had entry {index}"
                );
            }
        }
    }
}

#[tokio::test]
async fn rolled_back_cluster_starts_a_base() {
    resume_with_another_history(true, true).await;
}

#[tokio::test]
async fn uncommitted_entries_are_never_restored() {
    resume_with_another_history(false, true).await;
}

#[tokio::test]
async fn uncommitted_entries_of_an_earlier_release_are_never_restored() {
    resume_with_another_history(false, false).await;
}
