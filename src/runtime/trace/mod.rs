//! Explains where a slow call spent its time, and carries the caller's tracing headers.
//!
//! Each call has a [`Trace`]. At any moment the call is in exactly one [`Stage`], so the times of the stages add up to its
//! duration. The trace is task-local: code that is about to wait calls [`enter`], and needs no parameter for that. Outside a call,
//! the functions of this module do nothing.
//!
//! A trace reports itself to the [`SlowLog`] when it is dropped. That covers every way in which a call can end, including a caller
//! that disconnects. A fast call costs one allocation and a clock reading per stage, and nothing is formatted. The clock is
//! Tokio's, which a simulation controls.
//!
//! Deliberately absent: exporting spans. dancu passes `traceparent` on unchanged, and does not appear in the caller's trace.

mod ids;
mod slow_log;
#[cfg(test)]
mod tests;

use std::future::Future;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

pub use self::ids::Ids;
pub use self::slow_log::SlowLog;
use crate::metrics::Metrics;

tokio::task_local! {
    /// The trace of the call that the current task serves.
    static CURRENT: Option<Arc<Trace>>;
}

/// What a call is doing, or waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stage {
    /// Authorization, receiving and decoding the request, and waiting for capacity.
    Admission,
    /// Everything that belongs to no other stage: computing, and waiting for a CPU.
    Work,
    /// Waiting until the local state is recent enough to be read.
    ReadBarrier,
    /// Reading records that are not in memory.
    Disk,
    /// Waiting for a leader that accepts the write.
    LeaderWait,
    /// Waiting for the leader's response to a forwarded write.
    Forwarding,
    /// Waiting in the leader's write queue, or for a thread that runs batches.
    Queue,
    /// The leader's evaluation of the entry that contains the write.
    Decide,
    /// Waiting until a quorum has the entry on disk, and the leader has applied it.
    Commit,
    /// Holding the response until the audit log is on disk.
    AuditSync,
}

impl Stage {
    /// Every stage with its name in the log and in metrics, in the order of declaration.
    const ALL: [(Self, &'static str); 10] = [
        (Self::Admission, "admission"),
        (Self::Work, "work"),
        (Self::ReadBarrier, "read_barrier"),
        (Self::Disk, "disk"),
        (Self::LeaderWait, "leader_wait"),
        (Self::Forwarding, "forwarding"),
        (Self::Queue, "queue"),
        (Self::Decide, "decide"),
        (Self::Commit, "commit"),
        (Self::AuditSync, "audit_sync"),
    ];
}

/// The timeline of one call.
pub struct Trace {
    metrics: Arc<Metrics>,
    timeline: Mutex<Timeline>,
}

struct Timeline {
    method: &'static str,
    ids: Ids,
    /// True if the call is never reported.
    is_exempt: bool,
    /// The current stage; `None` once the call has its outcome.
    stage: Option<Stage>,
    /// The end of the time that `spent` accounts for.
    since: Instant,
    spent: [Duration; Stage::ALL.len()],
    /// The gRPC status code.
    code: &'static str,
    /// How long the call may take, counted from its admission.
    timeout: Option<Duration>,
    request_id: String,
    agency_id: String,
}

impl Timeline {
    /// Ends the current stage and begins another. Returns the stage that ended, or `None` if the call is already over.
    fn switch(&mut self, next: Option<Stage>) -> Option<Stage> {
        let (ended, now) = (self.stage?, Instant::now());
        self.spent[ended as usize] += now.saturating_duration_since(self.since);
        (self.stage, self.since) = (next, now);
        Some(ended)
    }

    fn total(&self) -> Duration {
        self.spent.iter().sum()
    }
}

impl Trace {
    /// Starts the trace of a call, in the stage [`Stage::Admission`]. The call counts as canceled until [`Trace::finish`].
    pub fn start(metrics: Arc<Metrics>, method: &'static str, ids: Ids) -> Arc<Self> {
        let timeline = Timeline {
            method,
            ids,
            is_exempt: false,
            stage: Some(Stage::Admission),
            since: Instant::now(),
            spent: Default::default(),
            code: "CANCELLED",
            timeout: None,
            request_id: String::new(),
            agency_id: String::new(),
        };
        Arc::new(Self { metrics, timeline: Mutex::new(timeline) })
    }

    /// The metrics of the node that serves the call.
    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// Keeps the call out of the log, because it is background work that is meant to be slow under load.
    pub fn exempt(&self) {
        self.timeline.lock().is_exempt = true;
    }

    /// Runs `work` as a part of this call.
    pub fn scope<F: Future>(self: &Arc<Self>, work: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(Some(self.clone()), work)
    }

    /// Records the outcome of the call, and returns its duration so far.
    pub fn finish(&self, code: &'static str) -> Duration {
        let mut timeline = self.timeline.lock();
        timeline.switch(None);
        timeline.code = code;
        timeline.total()
    }

    /// Records that the call's connection waited for the audit log between two instants. Only the time after [`Trace::finish`]
    /// delayed this call.
    pub fn waited_for_audit(&self, from: Instant, until: Instant) {
        let mut timeline = self.timeline.lock();
        if timeline.stage.is_some() {
            return;
        }
        let waited = until.saturating_duration_since(from.max(timeline.since));
        timeline.spent[Stage::AuditSync as usize] += waited;
        timeline.since = timeline.since.max(until);
    }
}

impl Drop for Trace {
    fn drop(&mut self) {
        let timeline = self.timeline.get_mut();
        timeline.switch(None);
        slow_log::report(&self.metrics, timeline);
    }
}

fn with_current<T>(act: impl FnOnce(&Arc<Trace>) -> T) -> Option<T> {
    CURRENT.try_with(|current| current.as_ref().map(act)).ok().flatten()
}

/// The trace of the current call. The call is not reported while the result exists.
pub fn current() -> Option<Arc<Trace>> {
    with_current(Arc::clone)
}

/// Makes `work` a part of the current call, although another task will run it.
pub fn inherit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(current(), work)
}

/// The tracing headers of the current call.
pub fn ids() -> Ids {
    with_current(|trace| trace.timeline.lock().ids.clone()).unwrap_or_default()
}

/// Sets the tracing headers of the current call, for a message that has those of its stream.
pub fn set_ids(ids: &Ids) {
    with_current(|trace| trace.timeline.lock().ids.clone_from(ids));
}

/// Ends the admission of the current call, which must be complete by `deadline`.
pub fn admitted(deadline: Instant) {
    with_current(|trace| {
        let mut timeline = trace.timeline.lock();
        timeline.switch(Some(Stage::Work));
        timeline.timeout = Some(deadline.saturating_duration_since(timeline.since));
    });
}

/// Records the ids from the validated context of the current call.
pub fn identify(request_id: &str, agency_id: &str) {
    with_current(|trace| {
        let mut timeline = trace.timeline.lock();
        request_id.clone_into(&mut timeline.request_id);
        agency_id.clone_into(&mut timeline.agency_id);
    });
}

/// Puts the current call into a stage until the result is dropped. The call then returns to its previous stage. If the call is
/// already in that stage, nothing happens, so that concurrent waits may end in any order.
pub fn enter(stage: Stage) -> Entered {
    let entered = |trace: &Arc<Trace>| {
        let previous = trace.timeline.lock().switch(Some(stage)).filter(|previous| *previous != stage)?;
        Some((trace.clone(), previous))
    };
    Entered(with_current(entered).flatten())
}

/// A stage in progress: see [`enter`].
#[must_use]
pub struct Entered(Option<(Arc<Trace>, Stage)>);

impl Entered {
    /// A handle through which another task reports its progress on the call's behalf.
    pub fn progress(&self) -> Progress {
        Progress(self.0.as_ref().map(|(trace, _)| Arc::downgrade(trace)).unwrap_or_default())
    }
}

impl Drop for Entered {
    fn drop(&mut self) {
        if let Some((trace, previous)) = &self.0 {
            trace.timeline.lock().switch(Some(*previous));
        }
    }
}

/// Moves a waiting call to its next stage. It does not keep the trace alive, so that a call is reported even if the task that it
/// waits for hangs. The default belongs to no call.
#[derive(Default)]
pub struct Progress(Weak<Trace>);

impl Progress {
    /// Moves the call to the stage `to`, unless it has stopped waiting in the stage `from`.
    pub fn advance(&self, from: Stage, to: Stage) {
        let Some(trace) = self.0.upgrade() else { return };
        let mut timeline = trace.timeline.lock();
        if timeline.stage == Some(from) {
            timeline.switch(Some(to));
        }
    }
}
