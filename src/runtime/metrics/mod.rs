//! All metrics of a node, in one shared struct.
//!
//! ```text
//! storage, raft, service -> fields of Metrics -> GET /metrics -> Prometheus
//!                            process.rs (read at the scrape) ----^
//! ```
//!
//! The doc comment of a field is also its HELP text, so each metric is described once. Names get the prefix `dancu_`;
//! counters end in `_total`, as the exposition format requires. Labels have few values: modes, method names, status
//! codes, node ids and names of feeds, never personal data. Fields are counters, gauges and histograms of atomics:
//! cheap to clone, and without locks on hot paths.

mod calls;
mod process;

use std::fmt;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

pub use self::calls::{CallKind, CallTotals};
pub use self::process::cpu_seconds;
use crate::activity::DiskActivity;

/// A non-negative value that goes up and down.
pub type Gauge = gauge::Gauge<u64, AtomicU64>;

/// A gauge of seconds, with fractions.
pub type SecondsGauge = gauge::Gauge<f64, AtomicU64>;

/// The content type of [`Metrics::encode`].
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Read mode of a read: "linearizable", "at_least", "bounded_stale" or "as_of".
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ReadLabels {
    /// The mode.
    pub mode: &'static str,
}

/// A node by its id.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct NodeLabels {
    /// The node's id in the cluster.
    pub node: u64,
}

/// A listener: "peers" or "clients".
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ListenerLabels {
    /// Its clients: other nodes, or clients of the API.
    pub listener: &'static str,
}

/// The running build.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct BuildLabels {
    /// The version of dancu.
    pub version: &'static str,
}

/// A gRPC method: "Verification/Verify". Only names of the API, never text from a client.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct MethodLabels {
    /// The method.
    pub method: &'static str,
}

/// A gRPC method and the status of its calls.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct CallLabels {
    /// The method: "Verification/Verify".
    pub method: &'static str,
    /// The status: "OK", "UNAVAILABLE".
    pub code: &'static str,
}

/// A change feed, by its name.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct FeedLabels {
    /// The name.
    pub feed: String,
}

/// Long work in the background: one of [`BACKGROUND`].
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct TaskLabels {
    /// Its name.
    pub task: &'static str,
}

/// What a node is waiting for: "log_disk", "state_disk", "audit_disk", "commit", "leader" or "inbound".
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct StallLabels {
    /// The cause.
    pub cause: &'static str,
}

/// The long work that reports its progress.
pub const BACKGROUND: [&str; 3] = ["backup", "snapshot", "statistics"];

type SecondsByMethod = Family<MethodLabels, Histogram, fn() -> Histogram>;

/// Declares the metrics, their help texts and their registration in one place.
macro_rules! metrics {
    ($($(#[doc = $doc:literal])+ $field:ident ($name:literal): $type:ty = $new:expr;)+) => {
        /// All metrics of a node. Shared as `Arc<Metrics>`; every field may be updated from any thread.
        pub struct Metrics {
            registry: Registry,
            /// Totals of calls, for the node's status.
            pub calls: CallTotals,
            /// The disk operations in progress, for `stalled_seconds`.
            pub disk: DiskActivity,
            $($(#[doc = $doc])+ pub $field: $type,)+
        }

        impl Metrics {
            /// Each metric with its declared name, without the prefix, and its type.
            pub const DECLARED: &'static [(&'static str, &'static str)] = &[$(($name, stringify!($type))),+];

            /// Metrics at zero. If several nodes share a process (`dancu dev`, tests), each has its own.
            pub fn new() -> Self {
                let mut registry = Registry::with_prefix("dancu");
                $(
                    let $field: $type = $new;
                    // The encoder appends a full stop to the help text.
                    let help = concat!($($doc),+).trim().trim_end_matches('.');
                    registry.register($name, help, $field.clone());
                )+
                registry.register_collector(Box::new(process::Process));
                Self { registry, calls: CallTotals::new(), disk: DiskActivity::default(), $($field,)+ }
            }
        }
    };
}

metrics! {
    /// 1, with the version of this node as a label.
    build_info ("build_info"): Family<BuildLabels, Gauge> = build_info();
    /// 1 while this node answers linearizable calls, as reported by /readyz.
    ready ("ready"): Gauge = Gauge::default();
    /// Size of the data folder on disk, in bytes.
    data_bytes ("data_bytes"): Gauge = Gauge::default();
    /// Free space on the disk of the data folder, in bytes. A node with a full disk goes out of service.
    disk_free_bytes ("disk_free_bytes"): Gauge = Gauge::default();
    /// Size of the disk of the data folder, in bytes.
    disk_size_bytes ("disk_size_bytes"): Gauge = Gauge::default();

    /// Seconds that one fsync of the log took, with the write before it.
    fsync_seconds ("fsync_seconds"): Histogram = seconds();
    /// Log entries and votes that shared one fsync.
    fsync_batch_entries ("fsync_batch_entries"): Histogram = sizes();
    /// Bytes of log entries written on this node since it started.
    log_bytes_total ("log_bytes"): Counter = Counter::default();
    /// Operations waiting for the log's I/O thread.
    log_queue_depth ("log_queue_depth"): Gauge = Gauge::default();
    /// 1 after this node went out of service permanently: it serves nothing until it is repaired.
    storage_failed ("storage_failed"): Gauge = Gauge::default();
    /// Seconds for applying one batch of committed entries, including the wait for the log.
    apply_seconds ("apply_seconds"): Histogram = seconds();
    /// Log entries applied in one batch.
    apply_batch_entries ("apply_batch_entries"): Histogram = sizes();
    /// Index of the last log entry applied on this node.
    applied_index ("applied_index"): Gauge = Gauge::default();
    /// Revision of the registry on this node.
    revision ("revision"): Gauge = Gauge::default();
    /// Persons on record on this node.
    persons ("persons"): Gauge = Gauge::default();
    /// Versions of records that compaction removed from the history on this node since it started.
    history_compacted_versions_total ("history_compacted_versions"): Counter = Counter::default();
    /// Log entries for which this node's decision differs from the leader's under the same rules: any such entry is an
    /// error.
    decisions_differ_total ("decisions_differ"): Counter = Counter::default();
    /// 1 while agencies are refused because no operator has confirmed a recovery or a restore.
    recovery_unconfirmed ("recovery_unconfirmed"): Gauge = Gauge::default();
    /// First revision that can be read as of on this node; 0 when nothing was compacted.
    history_first_revision ("history_first_revision"): Gauge = Gauge::default();

    /// Raft term of this node.
    term ("term"): Gauge = Gauge::default();
    /// 1 while this node leads.
    is_leader ("is_leader"): Gauge = Gauge::default();
    /// Times that this node saw the leader change.
    leader_changes_total ("leader_changes"): Counter = Counter::default();
    /// Seconds for which this node has been stalled, by cause; 0 while it is not. "log_disk", "state_disk", "audit_disk": a disk
    /// operation does not end. "commit": the leader commits nothing. "leader": no leader answers this node. "inbound": other nodes
    /// cannot connect to it.
    stalled_seconds ("stalled_seconds"): Family<StallLabels, SecondsGauge> = Family::default();
    /// Times that this node, as a stalled leader, let the other voters elect another one.
    leadership_yields_total ("leadership_yields"): Counter = Counter::default();
    /// On the leader: log entries that each other node lacks.
    lag ("replication_lag_entries"): Family<NodeLabels, Gauge> = Family::default();

    /// Level of the cluster, as far as this node has applied it.
    level ("level"): Gauge = Gauge::default();
    /// Highest level that this node's version supports. Above `level`, an upgrade is unfinished.
    highest_level ("highest_level"): Gauge = Gauge::default();

    /// Log entries proposed on this node as leader.
    proposals_total ("proposals"): Counter = Counter::default();
    /// Writes that shared one log entry.
    commands_per_entry ("commands_per_entry"): Histogram = sizes();
    /// Writes on this node that wait to be proposed.
    write_queue_depth ("write_queue_depth"): Gauge = Gauge::default();
    /// Writes and requests refused because too many were waiting.
    overloaded_total ("overloaded"): Counter = Counter::default();
    /// Writes forwarded to the leader.
    forwards_total ("forwards"): Counter = Counter::default();

    /// Reads served, by mode.
    reads_total ("reads"): Family<ReadLabels, Counter> = Family::default();
    /// Read-index rounds started by this node: the leader contacts a majority, other nodes contact the leader.
    read_rounds_total ("read_rounds"): Counter = Counter::default();
    /// Rounds of this node in which the leader named a read index and the voters confirmed the leader, in one round trip.
    read_rounds_by_votes_total ("read_rounds_by_votes"): Counter = Counter::default();
    /// Rounds of this node that needed no leader, because the voters' logs ended at or before its own state.
    read_rounds_by_logs_total ("read_rounds_by_logs"): Counter = Counter::default();
    /// Read-index requests of other nodes that this node answered as the leader.
    read_index_served_total ("read_index_served"): Counter = Counter::default();
    /// Linearizable reads that shared one round.
    reads_per_round ("reads_per_round"): Histogram = sizes();
    /// Seconds by which this node's data may be behind, as of its last round; +Inf before the first one.
    staleness_bound_seconds ("staleness_bound_seconds"): SecondsGauge = SecondsGauge::default();
    /// Deprecated: staleness_bound_seconds in milliseconds, 4294967295 before the first round.
    staleness_bound_ms ("staleness_bound_ms"): Gauge = Gauge::default();

    /// Expiry of this node's certificate at a listener, in seconds since 1970. Absent without TLS.
    certificate_expires_seconds ("certificate_expires_seconds"): Family<ListenerLabels, Gauge> = Family::default();
    /// Expiry of the authority of that certificate, in seconds since 1970. No certificate is valid longer than its
    /// authority.
    authority_expires_seconds ("authority_expires_seconds"): Family<ListenerLabels, Gauge> = Family::default();
    /// Authorities that a listener trusts: 2 while one replaces the other.
    authorities ("authorities"): Family<ListenerLabels, Gauge> = Family::default();
    /// Connections with a failed handshake, by listener: without a trusted certificate, or too slow.
    handshakes_refused_total ("handshakes_refused"): Family<ListenerLabels, Counter> = Family::default();

    /// Open client connections.
    connections ("connections"): Gauge = Gauge::default();
    /// Client connections that were closed at once because there were too many.
    connections_refused_total ("connections_refused"): Counter = Counter::default();
    /// Client connections that were closed because an answer was not read.
    unread_total ("unread"): Counter = Counter::default();
    /// Calls of the client API, by method and status.
    grpc_requests_total ("grpc_requests"): Family<CallLabels, Counter> = Family::default();
    /// Seconds until calls of the client API were answered, by method; an answer is sent once its audit records are on
    /// disk.
    grpc_seconds ("grpc_seconds"): SecondsByMethod = Family::new_with_constructor(seconds as fn() -> Histogram);

    /// Revisions by which the last message to a consumer was behind the register, by feed. Absent without a consumer at
    /// this node.
    feed_behind ("feed_behind_revisions"): Family<FeedLabels, Gauge> = Family::default();
    /// Streams of change feeds at this node.
    feed_followers ("feed_followers"): Gauge = Gauge::default();
    /// People and changes sent over change feeds.
    feed_items_total ("feed_items"): Counter = Counter::default();

    /// Accesses recorded in this node's audit log since it started.
    audit_records_total ("audit_records"): Counter = Counter::default();
    /// Bytes of those records.
    audit_bytes_total ("audit_bytes"): Counter = Counter::default();
    /// Accesses that shared one fsync of the audit log.
    audit_batch_records ("audit_batch_records"): Histogram = sizes();
    /// Seconds that one fsync of the audit log took, with the write before it.
    audit_fsync_seconds ("audit_fsync_seconds"): Histogram = seconds();
    /// Records in this node's audit log.
    audit_position ("audit_position"): Gauge = Gauge::default();
    /// 1 while this node cannot record accesses and therefore answers no reads.
    audit_closed ("audit_closed"): Gauge = Gauge::default();
    /// Records of each other node's audit log that are stored on this node.
    audit_carried ("audit_carried_position"): Family<NodeLabels, Gauge> = Family::default();

    /// Last time at which the voters confirmed that everything is archived, in seconds since 1970; 0 if this node writes no
    /// backup.
    backup_newest_seconds ("backup_newest_seconds"): Gauge = Gauge::default();
    /// Times that log entries were purged before they were archived: no instant in such a gap can be restored.
    backup_gaps_total ("backup_gaps"): Counter = Counter::default();
    /// Failed attempts to archive the log, which are repeated.
    backup_failures_total ("backup_failures"): Counter = Counter::default();
    /// 1 while the newest changes in the backup cannot be restored, because no complete base covers them.
    backup_incomplete ("backup_incomplete"): Gauge = Gauge::default();
    /// 1 while the last drill of the backup that this node writes has failed.
    backup_drill_failed ("backup_drill_failed"): Gauge = Gauge::default();
    /// Bases written to the backup.
    backup_bases_total ("backup_bases"): Counter = Counter::default();

    /// Long work in the background, by task: the part that is done, in people for "statistics" and in bytes otherwise. Absent
    /// without such work.
    background_done ("background_done"): Family<TaskLabels, Gauge> = Family::default();
    /// All of that work, in the same unit.
    background_size ("background_size"): Family<TaskLabels, Gauge> = Family::default();

    /// Bytes of table files that the scrub has verified.
    scrubbed_bytes_total ("scrubbed_bytes"): Counter = Counter::default();
    /// End of the last scrub that verified all table files, in seconds since 1970; 0 before the first one.
    scrub_completed_seconds ("scrub_completed_seconds"): Gauge = Gauge::default();
    /// Snapshots made on this node.
    snapshots_built_total ("snapshots_built"): Counter = Counter::default();
    /// Seconds for making a snapshot.
    snapshot_build_seconds ("snapshot_build_seconds"): Histogram = seconds();
    /// Snapshots installed from the leader.
    snapshots_installed_total ("snapshots_installed"): Counter = Counter::default();
    /// Bytes of snapshots sent to other nodes.
    snapshot_sent_bytes_total ("snapshot_sent_bytes"): Counter = Counter::default();
    /// Times that this node, as the leader, purged log entries that a lagging node needed: that node needs another
    /// snapshot.
    left_behind_total ("nodes_left_behind"): Counter = Counter::default();
    /// Size in bytes of the snapshot that this node is receiving; 0 if there is none.
    snapshot_size_bytes ("snapshot_size_bytes"): Gauge = Gauge::default();
    /// Bytes of that snapshot received so far.
    snapshot_present_bytes ("snapshot_present_bytes"): Gauge = Gauge::default();
    /// Bytes of snapshots received.
    snapshot_received_bytes_total ("snapshot_received_bytes"): Counter = Counter::default();
}

impl Metrics {
    /// All metrics in the OpenMetrics text format.
    pub fn encode(&self) -> String {
        let mut text = String::new();
        encode(&mut text, &self.registry)
            .expect("a String takes any text and the collectors return no error");
        text
    }

    /// Records one fsync of the log that made `entries` durable.
    pub fn observe_fsync(&self, elapsed: Duration, entries: usize) {
        self.fsync_seconds.observe(elapsed.as_secs_f64());
        self.fsync_batch_entries.observe(entries as f64);
    }

    /// Records one applied batch of `entries`.
    pub fn observe_apply(&self, elapsed: Duration, entries: usize) {
        self.apply_seconds.observe(elapsed.as_secs_f64());
        self.apply_batch_entries.observe(entries as f64);
    }

    /// Records one durable batch of audit records. The log now has `position` records.
    pub fn observe_audit(&self, elapsed: Duration, records: u64, bytes: u64, position: u64) {
        self.audit_records_total.inc_by(records);
        self.audit_bytes_total.inc_by(bytes);
        self.audit_batch_records.observe(records as f64);
        self.audit_fsync_seconds.observe(elapsed.as_secs_f64());
        self.audit_position.set(position);
    }

    /// Records one proposed entry with `commands` writes.
    pub fn observe_proposal(&self, commands: usize) {
        self.proposals_total.inc();
        self.commands_per_entry.observe(commands as f64);
    }

    /// Records one read-index round, shared by `reads` reads.
    pub fn observe_read_round(&self, reads: usize) {
        self.read_rounds_total.inc();
        self.reads_per_round.observe(reads as f64);
    }

    /// Counts one read in a mode of [`ReadLabels`].
    pub fn count_read(&self, mode: &'static str) {
        self.reads_total.get_or_create(&ReadLabels { mode }).inc();
    }

    /// Records one call of the client API that ended with `code`.
    pub fn observe_call(&self, method: &'static str, kind: CallKind, code: &'static str, elapsed: Duration) {
        self.calls.count(kind, code);
        self.grpc_requests_total.get_or_create(&CallLabels { method, code }).inc();
        self.grpc_seconds.get_or_create(&MethodLabels { method }).observe(elapsed.as_secs_f64());
    }

    /// Sets the Raft state of this node. `lags` has the id and the number of missing entries of each other node; it is
    /// empty unless this node leads.
    pub fn set_raft(&self, term: u64, leads: bool, lags: &[(u64, u64)]) {
        self.term.set(term);
        self.is_leader.set(u64::from(leads));
        // Cleared first, so that nodes that left the cluster disappear from the metrics.
        self.lag.clear();
        for (node, lag) in lags {
            self.lag.get_or_create(&NodeLabels { node: *node }).set(*lag);
        }
    }

    /// Sets how much of a task in [`BACKGROUND`] is done, and its size; `None` when it has ended.
    pub fn set_background(&self, task: &'static str, progress: Option<(u64, u64)>) {
        let labels = TaskLabels { task };
        if let Some((done, size)) = progress {
            self.background_size.get_or_create(&labels).set(size);
            self.background_done.get_or_create(&labels).set(done.min(size));
        } else {
            self.background_done.remove(&labels);
            self.background_size.remove(&labels);
        }
    }

    /// The tasks under way, each with the part that is done and its size.
    pub fn background(&self) -> Vec<(&'static str, u64, u64)> {
        let found = |task| {
            let labels = TaskLabels { task };
            let size = self.background_size.get(&labels)?.get();
            Some((task, self.background_done.get(&labels)?.get(), size))
        };
        BACKGROUND.into_iter().filter_map(found).collect()
    }

    /// Records one snapshot.
    pub fn observe_snapshot_build(&self, elapsed: Duration) {
        self.snapshots_built_total.inc();
        self.snapshot_build_seconds.observe(elapsed.as_secs_f64());
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Metrics")
    }
}

fn build_info() -> Family<BuildLabels, Gauge> {
    let info: Family<BuildLabels, Gauge> = Family::default();
    info.get_or_create(&BuildLabels { version: env!("CARGO_PKG_VERSION") }).set(1);
    info
}

/// 50 us to 26 s, doubling.
fn seconds() -> Histogram {
    Histogram::new(exponential_buckets(50e-6, 2.0, 20))
}

/// 1 to 4096, doubling.
fn sizes() -> Histogram {
    Histogram::new(exponential_buckets(1.0, 2.0, 13))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_encoded_with_help_labels_and_end() {
        let metrics = Metrics::new();
        metrics.observe_fsync(Duration::from_millis(3), 7);
        metrics.observe_call("Verification/Verify", CallKind::Verification, "OK", Duration::from_millis(1));
        metrics.count_read("linearizable");
        metrics.observe_read_round(12);
        let text = metrics.encode();
        for line in [
            "# HELP dancu_fsync_seconds Seconds that one fsync of the log took, with the write before it.",
            "dancu_fsync_batch_entries_sum 7.0",
            "dancu_grpc_requests_total{method=\"Verification/Verify\",code=\"OK\"} 1",
            "dancu_reads_total{mode=\"linearizable\"} 1",
            "dancu_read_rounds_total 1",
            concat!("dancu_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\"} 1"),
            "dancu_reads_per_round_sum 12.0",
            "# EOF",
        ] {
            assert!(text.lines().any(|found| found == line), "`{line}` is missing in:\n{text}");
        }
        assert!(!text.contains(".."), "a help text ends with two full stops");
    }

    #[test]
    fn background_work_is_reported_until_it_ends() {
        let metrics = Metrics::new();
        for task in BACKGROUND {
            metrics.set_background(task, Some((3, 10)));
            // People may have been added since the size was taken.
            metrics.set_background(task, Some((11, 10)));
            assert_eq!(metrics.background(), [(task, 10, 10)]);
            let line = format!("dancu_background_size{{task=\"{task}\"}} 10");
            assert!(metrics.encode().contains(&line));
            metrics.set_background(task, None);
            assert!(metrics.background().is_empty() && !metrics.encode().contains(&line));
        }
    }

    #[test]
    fn metrics_of_removed_nodes_disappear() {
        let metrics = Metrics::new();
        metrics.set_raft(3, true, &[(2, 10), (3, 0)]);
        metrics.set_raft(3, true, &[(3, 4)]);
        let text = metrics.encode();
        assert!(text.contains("dancu_replication_lag_entries{node=\"3\"} 4"));
        assert!(!text.contains("node=\"2\""));
        assert!(text.contains("dancu_is_leader 1"));
    }
}
