//! Process metrics, read from the system at each scrape.
//!
//! Names follow the Prometheus convention for process metrics, with dancu's prefix. Unreadable values are omitted, so
//! that a scrape never fails.

use std::fmt::Error;
use std::fs;
use std::sync::OnceLock;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::machine::now_ms;
use crate::telemetry;

/// Returns the bytes that the program has allocated, and the bytes that the allocator keeps resident.
type AllocatorUsage = fn() -> Option<(usize, usize)>;

static ALLOCATOR: OnceLock<AllocatorUsage> = OnceLock::new();

/// Registers the statistics of the allocator, which only the program knows. The first call wins.
pub fn set_allocator(usage: AllocatorUsage) {
    ALLOCATOR.get_or_init(|| usage);
}

/// Collects from `/proc/self`.
#[derive(Debug)]
pub(super) struct Process;

impl Collector for Process {
    fn encode(&self, mut encoder: DescriptorEncoder) -> Result<(), Error> {
        let mut put = |name, metric: &dyn EncodeMetric, help| {
            metric.encode(encoder.encode_descriptor(name, help, None, metric.metric_type())?)
        };
        if let Some(bytes) = resident_bytes() {
            let name = "process_resident_memory_bytes";
            put(name, &ConstGauge::new(bytes), "Resident memory of the process")?;
        }
        if let Some((allocated, resident)) = ALLOCATOR.get().and_then(|usage| usage()) {
            let help = "Memory that the process has allocated and not freed";
            put("allocator_allocated_bytes", &ConstGauge::new(allocated as u64), help)?;
            let help = "Resident memory of the allocator, including fragmentation and recently freed pages";
            put("allocator_resident_bytes", &ConstGauge::new(resident as u64), help)?;
        }
        if let Ok(folder) = fs::read_dir("/proc/self/fd") {
            let files = ConstGauge::new(folder.count() as u64);
            put("process_open_fds", &files, "Open file descriptors of the process")?;
        }
        let process = ConstGauge::new(u64::from(std::process::id()));
        put("process_id", &process, "Process id: nodes with the same one share the metrics of the process")?;
        let clock = ConstGauge::new(now_ms() as f64 / 1e3);
        put("clock_seconds", &clock, "Clock of this machine at the scrape, in seconds since 1970")?;
        if let Some(bytes) = written_bytes() {
            let help = "Bytes that the process has written to storage";
            put("process_written_bytes", &ConstCounter::new(bytes), help)?;
        }
        let dropped = ConstCounter::new(telemetry::dropped_lines());
        let help = "Log lines that were dropped because the reader of the log was blocked";
        put("log_lines_dropped", &dropped, help)?;
        put("process_cpu_seconds", &ConstCounter::new(cpu_seconds()), "Processor time used by the process")
    }
}

/// From "VmRSS:     1234 kB".
fn resident_bytes() -> Option<u64> {
    Some(number_after("/proc/self/status", "VmRSS:")? * 1024)
}

/// From "write_bytes: 1234". Writes to the page cache of a file count; writes to memory (tmpfs) do not.
fn written_bytes() -> Option<u64> {
    number_after("/proc/self/io", "write_bytes:")
}

/// The number after a name at the start of a line.
fn number_after(file: &str, name: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    line.split_whitespace().next()?.parse().ok()
}

/// The CPU time that this process has used: user and system time of all threads.
pub fn cpu_seconds() -> f64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

#[cfg(test)]
mod tests {
    use crate::metrics::Metrics;

    #[test]
    fn metrics_of_the_process_are_present_and_not_zero() {
        let text = Metrics::new().encode();
        let value = |name: &str| -> f64 {
            let line = text.lines().find_map(|line| line.strip_prefix(&format!("dancu_{name} ")));
            line.expect("the metric is there").parse().expect("it is a number")
        };
        for name in [
            "process_resident_memory_bytes",
            "process_open_fds",
            "process_id",
            "process_cpu_seconds_total",
            "clock_seconds",
        ] {
            assert!(value(name) > 0.0, "{name} is {}", value(name));
        }
        // There may be no writes yet.
        assert!(value("process_written_bytes_total") >= 0.0);
    }
}
