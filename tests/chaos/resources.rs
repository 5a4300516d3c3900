//! Resource usage of the nodes: memory, file descriptors, disk space, and replication lag.
//!
//! Every node is sampled every few seconds, including during faults. A soak test (a long run) also checks for leaks. A restart
//! would hide a leak, so no fault terminates a process during the second half of a soak test. `tests/testkit/check/growth.rs`
//! computes how much each resource has grown, and this file sets the limits.

use std::collections::HashSet;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_harness::Cluster;
use dancu_testkit::check::growth::grown;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::task::JoinSet;

use super::read_rounds::scrape;
use super::watch::Watch;

const EVERY: Duration = Duration::from_secs(2);
/// The shortest period whose growth is checked, in seconds.
const SHORTEST: f64 = 240.0;

/// The measured resources: name, unit, and the growth per hour that counts as a leak. Lag has no such limit, because
/// the final comparison of all nodes requires it to be zero.
///
/// Caches and memtables are bounded, but refill long after a restart, so the strict limit for memory applies to what is allocated
/// besides them. On disk, old versions and request ids expire (see `Lab::build`), so the size of the registry is steady except
/// for one new record per 450 calls. The audit records of reads and writes are kept, and the limit for the disk allows for them.
const KINDS: [(&str, &str, f64); 5] = [
    ("memory", "MiB", 96.0),
    ("memory besides caches", "MiB", 24.0),
    ("descriptors", "", 60.0),
    ("disk", "MiB", 600.0),
    ("behind the leader", "entries", f64::INFINITY),
];
/// Growth that never counts as a leak, whatever its rate.
const NOISE: [f64; 5] = [24.0, 12.0, 16.0, 96.0, f64::INFINITY];

/// All allocated memory, and then its bounded parts.
const MEMORY: [&str; 7] = [
    "dancu_allocator_allocated_bytes ",
    "dancu_block_cache_bytes ",
    "dancu_row_cache_bytes ",
    "dancu_memtable_bytes ",
    "dancu_projection_bytes ",
    "dancu_log_memory_bytes ",
    "dancu_audit_index_buffer_bytes ",
];

/// A sample of one node: seconds since the beginning, process id, and the value of each resource.
type Sample = (f64, u32, [f64; KINDS.len()]);

/// All samples, by node. Cheap to clone.
#[derive(Clone)]
pub struct Resources(Arc<Mutex<Vec<Vec<Sample>>>>);

/// The usage of one resource by one node.
#[derive(Clone, Debug, Serialize)]
pub struct Resource {
    /// The node's name.
    pub node: String,
    /// The resource and its unit.
    pub what: String,
    /// The values at the start and at the end, and the maximum.
    pub start: f64,
    /// See `start`.
    pub end: f64,
    /// See `start`.
    pub most: f64,
    /// Growth per hour in the checked period; `None` if that was too short.
    pub growth_per_hour: Option<f64>,
}

/// The location of a node's process and files.
struct Place {
    config_file: PathBuf,
    data: PathBuf,
    log: PathBuf,
    http: Option<SocketAddr>,
}

impl Resources {
    /// Takes samples until the set of tasks is dropped.
    pub fn start(cluster: &Cluster, begun: Instant, watch: Watch, tasks: &mut JoinSet<()>) -> Self {
        let place = |node: &dancu::cli::lab::fleet::Process| Place {
            config_file: node.config_file().to_owned(),
            data: node.config().data_dir.clone(),
            http: node.config().http_listen,
            log: node.log_file().to_owned(),
        };
        let places: Arc<[Place]> = cluster.fleet.nodes.iter().map(place).collect();
        let resources = Self(Arc::new(Mutex::new(vec![Vec::new(); places.len()])));
        let samples = resources.0.clone();
        tasks.spawn(async move {
            loop {
                let (places, behind, at) =
                    (places.clone(), watch.look().behind(), begun.elapsed().as_secs_f64());
                let look =
                    move || places.iter().zip(behind).map(|(place, behind)| place.look(at, behind)).collect();
                let found: Vec<Option<Sample>> = tokio::task::spawn_blocking(look).await.unwrap();
                for (node, sample) in found.into_iter().enumerate() {
                    samples.lock()[node].extend(sample);
                }
                tokio::time::sleep(EVERY).await;
            }
        });
        resources
    }

    /// All samples as CSV. They show whether a growth is steady, a step or a cycle.
    pub fn to_csv(&self, names: &[String]) -> String {
        let columns = KINDS.map(|(what, unit, _)| format!("{what} {unit}").trim().to_owned());
        let mut lines = vec![format!("node,seconds,pid,{}\n", columns.join(","))];
        for (name, samples) in names.iter().zip(self.0.lock().iter()) {
            for (at, pid, values) in samples {
                lines.push(format!(
                    "{name},{at:.0},{pid},{}\n",
                    values.map(|it| format!("{it:.1}")).join(",")
                ));
            }
        }
        lines.concat()
    }

    /// The usage of each node, and the leaks after the time `calm` (seconds since the beginning).
    pub fn judge(&self, names: &[String], calm: Option<f64>) -> (Vec<Resource>, Vec<String>) {
        let (mut table, mut leaks) = (Vec::new(), Vec::new());
        for (name, samples) in names.iter().zip(self.0.lock().iter()) {
            if calm.is_some_and(|calm| last_process_samples(samples, calm).is_empty()) {
                leaks.push(format!("{name} was not checked for leaks: its metrics could not be read"));
            }
            for (kind, (what, unit, limit)) in KINDS.into_iter().enumerate() {
                let series: Vec<(f64, f64)> =
                    samples.iter().map(|(at, _, values)| (*at, values[kind])).collect();
                let (Some(first), Some(last)) = (series.first(), series.last()) else { continue };
                let judged = calm.map(|calm| last_process_samples(samples, calm)).unwrap_or_default();
                let judged: Vec<(f64, f64)> =
                    judged.iter().map(|(at, _, values)| (*at, values[kind])).collect();
                let long = judged
                    .last()
                    .zip(judged.first())
                    .is_some_and(|(last, first)| last.0 - first.0 >= SHORTEST);
                let grown = grown(&judged).filter(|_| long);
                if let Some(grown) = grown.filter(|grown| grown.is_leak(limit, NOISE[kind])) {
                    let (by, hour) = (grown.by, grown.per_hour);
                    leaks.push(format!(
                        "{name} leaks: its {what} grew by {by:.0} {unit}, {hour:.0} in an hour; {limit:.0} are allowed"
                    ));
                }
                table.push(Resource {
                    node: name.clone(),
                    what: format!("{what} {unit}").trim().to_owned(),
                    start: first.1,
                    end: last.1,
                    most: series.iter().map(|one| one.1).fold(0.0, f64::max),
                    growth_per_hour: grown.map(|grown| grown.per_hour),
                });
            }
        }
        (table, leaks)
    }
}

/// The samples of the node's most recent process only, starting at a given time.
fn last_process_samples(samples: &[Sample], from: f64) -> &[Sample] {
    let last = samples.last().map_or(0, |sample| sample.1);
    let begin =
        samples.iter().rposition(|(at, pid, _)| *at < from || *pid != last).map_or(0, |place| place + 1);
    &samples[begin..]
}

impl Place {
    /// One sample; `None` if no process runs, or if it does not respond.
    fn look(&self, at: f64, behind: f64) -> Option<Sample> {
        let pid = self.pid()?;
        let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        // Anonymous memory only: the system can reclaim mapped files.
        let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?;
        let memory: f64 = line.split_whitespace().next()?.parse().ok()?;
        let [allocated, bounded @ ..] = scrape(self.http?, MEMORY).ok()?;
        let rest = (allocated as f64 - bounded.iter().sum::<u64>() as f64) / f64::from(1 << 20);
        let descriptors = count(fs::read_dir(format!("/proc/{pid}/fd")).ok()?.count());
        let mut seen = HashSet::new();
        let disk = used(&self.data, &mut seen) + used(&self.log, &mut seen);
        Some((at, pid, [memory / 1024.0, rest, descriptors, disk / f64::from(1 << 20), behind]))
    }

    /// Finds the process that runs with the node's configuration.
    fn pid(&self) -> Option<u32> {
        let file = self.config_file.as_os_str().as_encoded_bytes();
        let runs = |pid: &u32| {
            let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            line.strip_suffix(&[0]).is_some_and(|line| line.ends_with(file)) && !line.starts_with(b"nsenter")
        };
        let all =
            fs::read_dir("/proc").ok()?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
        all.into_iter().find(runs)
    }
}

/// The disk space that a file or directory uses, in bytes. Hard links to one file count once.
fn used(path: &Path, seen: &mut HashSet<u64>) -> f64 {
    let Ok(found) = fs::symlink_metadata(path) else { return 0.0 };
    let inside = fs::read_dir(path).into_iter().flatten().filter_map(Result::ok);
    let inside: f64 = inside.map(|entry| used(&entry.path(), seen)).sum();
    let own = if seen.insert(found.ino()) { found.blocks() * 512 } else { 0 };
    #[expect(clippy::cast_precision_loss, reason = "a size")]
    let own = own as f64;
    inside + own
}

#[expect(clippy::cast_precision_loss, reason = "a number of files")]
fn count(number: usize) -> f64 {
    number as f64
}
