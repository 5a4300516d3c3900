//! Periodically measures the size of a node's data directory and the free space on its disk. The results appear in the node's
//! status, metrics and log messages.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::{self, DiskSpace, disk_space};
use dancu_runtime::metrics::Metrics;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// The initial and the maximum interval between measurements. A new node's data directory grows immediately, and no disk fills up
/// within the maximum interval.
const PERIODS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));

/// A measurement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DiskUsage {
    /// Bytes that the data directory occupies on the disk.
    pub data: u64,
    /// The disk's size and free space.
    pub disk: DiskSpace,
}

impl DiskUsage {
    fn of(dir: &Path) -> io::Result<Self> {
        Ok(Self { data: taken(dir, &mut BTreeSet::new())?, disk: disk_space(dir)? })
    }
}

/// The disk usage of a directory and everything in it, in bytes. Files that are deleted meanwhile count as zero.
///
/// A file with several hard links counts once, because a snapshot links the table files of the state. `seen` holds the device and
/// inode numbers of the files that have been counted.
fn taken(dir: &Path, seen: &mut BTreeSet<(u64, u64)>) -> io::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        match entry.metadata() {
            Ok(found) if found.is_dir() => bytes += taken(&entry.path(), seen).unwrap_or(0),
            Ok(found) if seen.insert((found.dev(), found.ino())) => bytes += found.blocks() * 512,
            _ => {}
        }
    }
    Ok(bytes)
}

/// The last measurement of a node's data directory.
#[derive(Default)]
pub struct DiskMonitor(Mutex<DiskUsage>);

impl DiskMonitor {
    /// The last measurement; zeros before the first one.
    pub fn last(&self) -> DiskUsage {
        *self.0.lock()
    }

    /// Measures the data directory until `end`.
    pub fn start(self: &Arc<Self>, config: &NodeConfig, metrics: Arc<Metrics>, end: CancellationToken) {
        let (dir, low_percent) = (config.data_dir.clone(), config.storage.low_disk_percent);
        let measured = self.clone();
        tokio::spawn(end.run_until_cancelled_owned(async move {
            let (mut was_low, mut pause) = (None, PERIODS.0);
            loop {
                let looked_at = dir.clone();
                if let Ok(Ok(disk_usage)) = machine::blocking(move || DiskUsage::of(&looked_at)).await {
                    *measured.0.lock() = disk_usage;
                    metrics.data_bytes.set(disk_usage.data);
                    metrics.disk_free_bytes.set(disk_usage.disk.free);
                    metrics.disk_size_bytes.set(disk_usage.disk.size);
                    let is_low = disk_usage.disk.is_below(low_percent);
                    if was_low.replace(is_low) != Some(is_low) {
                        log_room(&disk_usage, low_percent);
                    }
                }
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(PERIODS.1);
            }
        }));
    }
}

/// Logs the measurement at the start, and whenever free space becomes scarce or sufficient.
fn log_room(disk_usage: &DiskUsage, low_percent: u32) {
    let mib = |bytes: u64| bytes >> 20;
    let (data_mib, free_mib, disk_mib) =
        (mib(disk_usage.data), mib(disk_usage.disk.free), mib(disk_usage.disk.size));
    if disk_usage.disk.is_below(low_percent) {
        tracing::warn!(
            data_mib,
            free_mib,
            disk_mib,
            "less than {low_percent} % of the disk is free: a node with a full disk stops serving. Free some space, or add a larger disk"
        );
    } else {
        tracing::info!(data_mib, free_mib, disk_mib, "free space on the disk of the data directory");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_usage_includes_subfolders() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("deep")).unwrap();
        let before = DiskUsage::of(dir.path()).unwrap().data;
        fs::write(dir.path().join("deep/file"), vec![1; 100_000]).unwrap();
        let disk_usage = DiskUsage::of(dir.path()).unwrap();
        assert!(disk_usage.data >= before + 100_000, "{disk_usage:?}");
        assert!(disk_usage.disk.size >= disk_usage.disk.free && disk_usage.disk.size > 0, "{disk_usage:?}");
        assert!(DiskUsage::of(&dir.path().join("absent")).is_err());
    }

    #[test]
    fn hard_links_count_once() {
        let dir = tempfile::tempdir().unwrap();
        let (file, snapshot) = (dir.path().join("file"), dir.path().join("snapshot"));
        fs::create_dir(&snapshot).unwrap();
        fs::write(&file, vec![1; 100_000]).unwrap();
        fs::hard_link(&file, snapshot.join("file")).unwrap();
        let data = DiskUsage::of(dir.path()).unwrap().data;
        assert!((100_000..200_000).contains(&data), "{data}");
    }
}
