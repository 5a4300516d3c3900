//! A randomized checker for backups. It simulates months of operation, and injects faults into the object store and into the
//! nodes that write to it.
//!
//! - The store may be unreachable, full, slow, flaky or not mounted. It may list objects late, deny deletes, and lose, truncate
//!   or corrupt an object.
//! - A node may be partitioned, killed, low on disk space for its log, replaced, or rolled back to an old disk image. A second
//!   node may write to the same archive.
//!
//! Three invariants must hold at every step, whatever the faults:
//!
//! 1. Every point that `dancu backup status` reports as restorable can be restored, and the restore replays exactly the entries
//!    up to that point.
//! 2. Nothing within the retention period (`keep_days`) disappears, unless the store lost it.
//! 3. If the status reports that the archive is current up to some time, the archive has every write acknowledged by then.
//!
//! Once no fault has been injected for several weeks, the status may report only two kinds of problems: old gaps in the log, and
//! old base backups that lost files.
//!
//! The simulated nodes run the production [`Archiver`] and everything that it calls. This module checks a restore by reading the
//! objects, without building a database. The parent module has tests that restore into a real database. The checker in
//! `tasks::restoration::tests::sequences` covers what must hold across several restores.
//!
//! [`Archiver`]: crate::backup::Archiver

mod cases;
mod node;
mod store;

use std::collections::BTreeSet;
use std::time::Duration;

use dancu_proto::store::{BackupBase, BackupSegment};
use dancu_sha256::{Sha256, hex};
use dancu_testkit::seeds::{search, seeds};
use object_store::ObjectStoreExt as _;
use object_store::path::Path;
use prost::Message as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use self::node::{Cluster, Image, Node};
use self::store::{Faults, Store};
use super::key;
use crate::backup::envelope::Opener;
use crate::backup::{Archive, Complaint, Owner, Place, PrivateKey, Survey, Target};
use dancu_testkit::simulated;

/// The number of seeds in an ordinary test run.
const SEEDS: u64 = 6;

const DAY_MS: u64 = 86_400_000;

/// The retention period.
const KEEP_MS: u64 = 20 * DAY_MS;

/// The number of days with faults, and of the days without faults that follow.
const DAYS: (u32, u32) = (90, 45);

/// An injected bug that the checker must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedBug {
    None,
    /// The node uses its own clock to report how fresh the backup is.
    TrustsItself,
    /// The node uses its own clock to decide what is outdated.
    TrustsItsClock,
    /// The node does not check the marker of the backup directory.
    IgnoresMarker,
}

/// The whole simulation: the cluster, the store and the nodes.
struct World {
    rng: ChaCha8Rng,
    key: PrivateKey,
    cluster: Cluster,
    store: Store,
    folder: tempfile::TempDir,
    nodes: Vec<Node>,
    image: Option<Image>,
    bug: InjectedBug,
    /// The ranges of entries that could be restored at the last check.
    promised: Vec<(u64, u64)>,
    /// Objects that the store changed.
    damaged: BTreeSet<String>,
}

impl World {
    fn new(seed: u64, bug: InjectedBug) -> Self {
        let (cluster, folder) = (Cluster::new(), tempfile::tempdir().unwrap());
        let nodes = vec![Node::new(&cluster, "first", folder.path(), seed)];
        Self {
            rng: ChaCha8Rng::seed_from_u64(seed),
            key: key(),
            cluster,
            store: Store::new(seed),
            folder,
            nodes,
            image: None,
            bug,
            promised: Vec::new(),
            damaged: BTreeSet::new(),
        }
    }

    fn owner(&self) -> Owner {
        Owner {
            cluster_id: super::CLUSTER.to_owned(),
            node: String::new(),
            key: self.key.public(),
            base_every_ms: 7 * DAY_MS,
            keep_ms: KEEP_MS,
        }
    }

    /// The true content of the archive, unaffected by the faults that the nodes see.
    fn archive(&self) -> Archive {
        Archive::of(&Place::new(self.store.disk.clone(), "judged"), super::CLUSTER, &self.key.public())
    }

    async fn run(&mut self) -> Result<(), String> {
        let begun = tokio::time::Instant::now();
        let (rough, calm) = DAYS;
        let days = |days: u32| Duration::from_millis(u64::from(days) * DAY_MS);
        while begun.elapsed() < days(rough) {
            if self.rng.random_ratio(1, 6) {
                self.inject_fault().await?;
            }
            self.step().await?;
        }
        *self.store.faults.lock() = Faults::default();
        self.nodes.iter_mut().for_each(|node| (node.is_cut_off, node.is_low_on_disk) = (false, false));
        while begun.elapsed() < days(rough + calm) {
            self.step().await?;
        }
        self.recovered().await
    }

    async fn step(&mut self) -> Result<(), String> {
        // Mostly hours, sometimes seconds.
        let most = if self.rng.random_ratio(1, 4) { 30 } else { 8 * 3600 };
        tokio::time::sleep(Duration::from_secs(self.rng.random_range(5..most))).await;
        self.cluster.commit(self.rng.random_range(0..5));
        let owner = self.owner();
        for node in &mut self.nodes {
            node.step(&self.store, owner.clone(), self.bug).await;
        }
        if self.rng.random_ratio(1, 5) { self.check().await } else { Ok(()) }
    }

    async fn inject_fault(&mut self) -> Result<(), String> {
        let (which, is_on) = (self.rng.random_range(0..18), self.rng.random_ratio(1, 3));
        let seconds = Duration::from_secs(self.rng.random_range(1..2000));
        let node = self.rng.random_range(0..self.nodes.len());
        {
            let mut faults = self.store.faults.lock();
            match which {
                0 => faults.unreachable = is_on,
                1 => faults.full = is_on,
                2 => faults.denies_deletes = is_on,
                3 => faults.flaky = is_on,
                // Only if every node has written there before, because otherwise a node cannot detect it.
                4 => faults.unmounted = is_on && self.nodes.iter().all(|node| node.image().was_written()),
                5 => faults.listed_after = if is_on { seconds } else { Duration::ZERO },
                6 => faults.latency = if is_on { seconds / 10 } else { Duration::ZERO },
                7 | 8 => *faults = Faults::default(),
                _ => {}
            }
        }
        match which {
            9 | 10 => self.nodes[node].is_cut_off = is_on,
            11 => self.nodes[node].is_low_on_disk = is_on,
            12 | 13 => self.nodes[node].restart(),
            14 => self.image = Some(self.nodes[node].image()).filter(|image| image.was_written()),
            15 => {
                if let Some(image) = self.image.take() {
                    self.nodes[node].restore(image);
                }
            }
            // Add a second writer, or remove one from the cluster.
            16 if !self.store.faults.lock().unmounted => {
                if self.nodes.len() > 1 {
                    self.nodes.remove(node);
                } else {
                    let name = format!("node-{}", self.rng.random::<u32>());
                    self.nodes.push(Node::new(&self.cluster, &name, self.folder.path(), self.rng.random()));
                }
            }
            17 if is_on => return self.damage_object().await,
            _ => {}
        }
        Ok(())
    }

    /// Deletes, truncates or corrupts a random object.
    async fn damage_object(&mut self) -> Result<(), String> {
        // Nothing may be missing before this fault.
        self.check().await?;
        let archive = self.archive();
        let kind = ["base", "files", "log", "refs", "newest"][self.rng.random_range(0..5)];
        let name = if kind == "newest" {
            kind.to_owned()
        } else {
            let names = archive.place().list(kind).await.unwrap();
            if names.is_empty() {
                return Ok(());
            }
            format!("{kind}/{}", names[self.rng.random_range(0..names.len())])
        };
        let path = Path::from(format!("{}/{name}", Archive::name(super::CLUSTER, &self.key.public())));
        let Some(content) = archive.place().get(&name).await.unwrap() else { return Ok(()) };
        let mut content = content.to_vec();
        match self.rng.random_range(0..3) {
            0 => self.store.disk.delete(&path).await.unwrap(),
            change => {
                if change == 1 || kind == "newest" {
                    content.truncate(content.len() / 2);
                } else {
                    let place = self.rng.random_range(0..content.len());
                    content[place] ^= 1;
                }
                self.store.disk.put(&path, content.into()).await.unwrap();
                self.damaged.insert(name);
            }
        }
        self.promised = self.retained(&archive.survey().await.unwrap());
        Ok(())
    }

    /// The restorable ranges, including the segments that the store truncated. A node that notices such damage loses nothing.
    fn retained(&self, survey: &Survey) -> Vec<(u64, u64)> {
        let mut survey = survey.clone();
        let lost = survey.truncated.iter().filter(|segment| self.damaged.contains(&format!("log/{segment}")));
        survey.catalog.segments.extend(lost);
        survey.catalog.segments.sort_unstable();
        ranges(&survey)
    }

    /// Checks the invariants.
    async fn check(&mut self) -> Result<(), String> {
        let below = Place::new(self.store.below.clone(), "below").folders().await.unwrap();
        if !below.is_empty() {
            return Err("the folder of a disk that is not mounted was filled".to_owned());
        }
        let survey = self.archive().survey().await.unwrap();
        let now = self.retained(&survey);
        let horizon_ms = self.cluster.applied(self.cluster.last()).time_ms.saturating_sub(KEEP_MS);
        let kept = self.cluster.at(horizon_ms).unwrap_or(0);
        for (first, last) in &self.promised {
            let first = *first.max(&kept);
            if first <= *last && !now.iter().any(|(from, to)| *from <= first && last <= to) {
                return Err(format!("entries {first} to {last} could be restored, and now only {now:?}"));
            }
        }
        self.promised = now;
        if let Some((index, at_ms)) = survey.catalog.newest
            && self.cluster.at(at_ms) > Some(index)
        {
            return Err(format!(
                "it says that entry {index} was the last one at {at_ms}, which was {:?}",
                self.cluster.at(at_ms)
            ));
        }
        // Reading all segments takes most of the checker's time.
        let restorable = ranges(&survey);
        match restorable.get(self.rng.random_range(0..restorable.len().max(1))) {
            Some((from, to)) if self.rng.random_ratio(1, 4) => {
                let target = if self.rng.random() { *to } else { self.rng.random_range(*from..=*to) };
                self.restore(&survey, target).await
            }
            _ => Ok(()),
        }
    }

    /// Reads and verifies the objects that are needed to restore the state after entry `target`.
    async fn restore(&self, survey: &Survey, target: u64) -> Result<(), String> {
        let failed = |why: String| Err(format!("status says that entry {target} can be restored: {why}"));
        let plan = match survey.catalog.plan(Target::Index(target)) {
            Ok(plan) => plan,
            Err(error) => return failed(error.to_string()),
        };
        let base = format!("base/{}", plan.base);
        let segments = plan.segments.iter().map(|segment| format!("log/{segment}"));
        let mut needed: Vec<String> = std::iter::once(base.clone()).chain(segments).collect();
        let is_damaged = |names: &[String]| names.iter().any(|name| self.damaged.contains(name));
        if is_damaged(&needed) {
            // A restore detects such damage from the object's name and content. `tests::restoring` covers that.
            return Ok(());
        }
        let base = BackupBase::decode(&self.open(&base).await?[..]).unwrap();
        needed = base.objects.iter().map(|object| format!("files/{object}")).collect();
        if is_damaged(&needed) {
            return Ok(());
        }
        for (name, object) in needed.iter().zip(&base.objects) {
            if hex(&Sha256::digest(self.open(name).await?)) != *object {
                return failed(format!("{name} has another content"));
            }
        }
        let mut next = plan.base.point.index + 1;
        for segment in &plan.segments {
            let content = self.open(&format!("log/{segment}")).await?;
            let mut frames = frames(&content);
            let head = BackupSegment::decode(frames.next().unwrap()).unwrap();
            for (index, entry) in (head.first..).zip(frames) {
                if entry != &self.cluster.entry(index).bytes[..] {
                    return failed(format!("log/{segment} has another entry {index}"));
                }
                next += u64::from(index == next);
            }
        }
        if next > target { Ok(()) } else { failed(format!("entry {next} is missing")) }
    }

    async fn open(&self, name: &str) -> Result<Vec<u8>, String> {
        let sealed = self.archive().place().get(name).await.unwrap();
        let sealed = sealed.ok_or_else(|| format!("status counts on {name}, which is missing"))?;
        let (mut opener, mut content) = (Opener::new(&self.key, name), Vec::new());
        let opened = opener.push(&sealed, &mut content).and_then(|()| opener.finish(&mut content));
        opened.map(|()| content).map_err(|error| error.to_string())
    }

    /// Checks that everything that can be repaired has been repaired.
    async fn recovered(&mut self) -> Result<(), String> {
        // The last base backup may still be uploading.
        tokio::time::sleep(Duration::from_secs(1)).await;
        self.check().await?;
        let archive = self.archive();
        let complaints = archive.survey().await.unwrap().complaints(self.cluster.now_ms(), 9 * 3_600_000);
        let lasts =
            |complaint: &&Complaint| !matches!(complaint, Complaint::Gap(_) | Complaint::BaseIncomplete(_));
        if let Some(complaint) = complaints.iter().find(lasts) {
            return Err(format!("weeks without faults have not ended {complaint:?}"));
        }
        let bases: BTreeSet<String> = archive.place().list("base").await.unwrap().into_iter().collect();
        let lists = archive.place().list("refs").await.unwrap();
        match lists.iter().find(|list| !bases.contains(*list)) {
            Some(list) => Err(format!("the unfinished base {list} is still there")),
            None => Ok(()),
        }
    }
}

fn ranges(survey: &Survey) -> Vec<(u64, u64)> {
    survey.catalog.ranges().iter().map(|range| (range.from.index, range.to.index)).collect()
}

/// The messages in a segment.
fn frames(mut content: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, rest) = content.split_first_chunk()?;
        let (frame, rest) = rest.split_at(u32::from_be_bytes(*length) as usize);
        content = rest;
        Some(frame)
    })
}

/// Runs the simulation for one seed.
fn run(seed: u64, bug: InjectedBug) -> Result<(), String> {
    let _inline = simulated::Inline::begin();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let judged = runtime.unwrap().block_on(async { World::new(seed, bug).run().await });
    judged.map_err(|why| format!("seed {seed}: {why}"))
}

#[test]
#[ignore = "slow"]
fn backup_never_says_more_than_it_holds() {
    search(seeds(SEEDS), |seed| run(seed, InjectedBug::None));
}

#[test]
#[ignore = "slow"]
fn checker_finds_injected_bugs() {
    let cases = [
        (InjectedBug::TrustsItself, "was the last one at"),
        (InjectedBug::TrustsItsClock, "could be restored, and now only"),
        (InjectedBug::IgnoresMarker, "not mounted was filled"),
    ];
    for (bug, says) in cases {
        let found = (1..50).find_map(|seed| run(seed, bug).err());
        let found = found.unwrap_or_else(|| panic!("{bug:?} was not found"));
        assert!(found.contains(says), "{bug:?}: {found}");
    }
}
