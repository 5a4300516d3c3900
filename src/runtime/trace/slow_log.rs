//! Decides which calls are slow, counts them, and logs a limited number of them.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{Stage, Timeline};
use crate::config::LogConfig;
use crate::metrics::{Metrics, StageLabels};

/// A call that takes less is never slow because of its timeout. Such a timeout says more about the caller than about the node.
const MIN_SLOW: Duration = Duration::from_millis(10);

/// At most [`LINES_PER_WINDOW`] calls are logged in this time, because every call is slow during an outage.
const WINDOW: Duration = Duration::from_secs(10);
const LINES_PER_WINDOW: u32 = 20;

/// The threshold and the rate limit of a node's log of slow calls.
#[derive(Debug)]
pub struct SlowLog {
    /// The setting `log.slow_call_ms`.
    threshold_ms: AtomicU64,
    limit: Mutex<RateLimit>,
}

#[derive(Debug, Default)]
struct RateLimit {
    window_ends: Option<Instant>,
    lines_left: u32,
    /// The slow calls since the last line.
    suppressed: u64,
}

impl Default for SlowLog {
    fn default() -> Self {
        Self { threshold_ms: LogConfig::default().slow_call_ms.into(), limit: Mutex::default() }
    }
}

impl SlowLog {
    /// Sets the duration from which a call is slow. 0 disables the log.
    pub fn set_threshold_ms(&self, threshold_ms: u64) {
        self.threshold_ms.store(threshold_ms, Ordering::Relaxed);
    }

    /// The duration from which a call is slow; 0 if the log is disabled.
    pub fn threshold_ms(&self) -> u64 {
        self.threshold_ms.load(Ordering::Relaxed)
    }

    /// A call is also slow if it uses half of its timeout, so that a call that times out is logged whatever its timeout was.
    fn is_slow(&self, took: Duration, timeout: Option<Duration>) -> bool {
        let threshold = Duration::from_millis(self.threshold_ms());
        let nearly_timed_out = timeout.is_some_and(|timeout| took >= MIN_SLOW.max(timeout / 2));
        !threshold.is_zero() && (took >= threshold || nearly_timed_out)
    }
}

impl RateLimit {
    /// If a line may be logged now, returns the number of calls that were not logged before it.
    fn admit(&mut self, now: Instant) -> Option<u64> {
        if self.window_ends.is_none_or(|end| now >= end) {
            (self.window_ends, self.lines_left) = (Some(now + WINDOW), LINES_PER_WINDOW);
        }
        if self.lines_left == 0 {
            self.suppressed += 1;
            return None;
        }
        self.lines_left -= 1;
        Some(std::mem::take(&mut self.suppressed))
    }
}

/// Counts and logs a call that has ended, if it was slow. Stages that took less than a millisecond are left out.
pub(super) fn report(metrics: &Metrics, timeline: &Timeline) {
    let (slow_log, total) = (&metrics.slow_log, timeline.total());
    if timeline.is_exempt || !slow_log.is_slow(total, timeline.timeout) {
        return;
    }
    let spent = |stage: Stage| timeline.spent[stage as usize];
    let slowest = Stage::ALL.iter().max_by_key(|(stage, _)| spent(*stage)).map_or("", |(_, name)| name);
    metrics.slow_calls_total.get_or_create(&StageLabels { stage: slowest }).inc();
    let Some(suppressed) = slow_log.limit.lock().admit(Instant::now()) else { return };
    let whole_ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let ms = |stage: Stage| Some(whole_ms(spent(stage))).filter(|ms| *ms > 0);
    // Without a parent, because the last holder of the trace may run in the span of another call.
    tracing::warn!(
        parent: None,
        method = timeline.method,
        code = timeline.code,
        total_ms = whole_ms(total),
        slowest,
        admission_ms = ms(Stage::Admission),
        read_barrier_ms = ms(Stage::ReadBarrier),
        disk_ms = ms(Stage::Disk),
        leader_wait_ms = ms(Stage::LeaderWait),
        forwarding_ms = ms(Stage::Forwarding),
        queue_ms = ms(Stage::Queue),
        decide_ms = ms(Stage::Decide),
        commit_ms = ms(Stage::Commit),
        audit_sync_ms = ms(Stage::AuditSync),
        work_ms = ms(Stage::Work),
        agency_id = Some(timeline.agency_id.as_str()).filter(|id| !id.is_empty()),
        request_id = Some(timeline.request_id.as_str()).filter(|id| !id.is_empty()),
        correlation_id = timeline.ids.correlation_id(),
        x_request_id = timeline.ids.x_request_id(),
        traceparent = timeline.ids.traceparent(),
        suppressed = Some(suppressed).filter(|count| *count > 0),
        "slow call"
    );
}
