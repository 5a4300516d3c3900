//! Runs background work, such as snapshots, backups, change feeds and statistics, so that client calls always take priority.
//!
//! - Background work runs on its own threads, at a lower priority than the threads that serve calls.
//! - It proceeds in short steps. While calls are in flight, it pauses after each step for up to nine times the CPU time that the
//!   step used. Time that the step spent waiting for a disk or a CPU does not lengthen the pause. No lock may be held during a
//!   pause. See [`Pace`].
//! - Urgent work never pauses. Archiving new log entries to the backup is urgent, because it has a deadline. Sending a snapshot
//!   to a voter can be urgent too, because writes may be blocked until the voter has received it. See [`Pace::urgent`].
//! - Background work syncs its files after every megabyte, because an fsync on behalf of a client call has to wait for all data
//!   that was written to the disk before it. See [`SYNC_EVERY`].

use parking_lot::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use rustix::process::setpriority_process;
use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep};

use crate::machine::blocking;

/// The nice value of background threads. When they compete with threads that serve calls, Linux gives them a tenth as much CPU
/// time.
const PRIORITY: i32 = 10;

/// How long process exit waits for background work, which may be stuck writing to an unresponsive network file system.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of bytes that background work writes to a file between two syncs.
pub const SYNC_EVERY: usize = 1 << 20;

/// The length of the pause after a step, as a multiple of the time that the step took.
const PAUSE_FACTOR: u32 = 9;

/// The longest pause. Streams that share a [`Pace`] must still send a message every second.
const MAX_PAUSE: Duration = Duration::from_millis(750);

/// The minimum accumulated work before a pause. A shorter pause would be below the resolution of the system's timers.
const MIN_WORK_BEFORE_PAUSE: Duration = Duration::from_millis(2);

/// How often paused work checks whether calls are still in flight.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

static THREADS: Mutex<Option<Runtime>> = Mutex::new(None);

/// The number of [`Caller`]s.
static CALLERS: AtomicUsize = AtomicUsize::new(0);

/// Returns the runtime for background work. Its tasks, their connections and their [`blocking`] work run on the background
/// threads. On a single-threaded runtime this returns that runtime instead, so that a paused or simulated clock applies to
/// background work.
pub fn handle() -> Handle {
    if let Ok(current) = Handle::try_current()
        && current.runtime_flavor() == RuntimeFlavor::CurrentThread
    {
        return current;
    }
    let mut runtime = THREADS.lock();
    if runtime.is_none() {
        // On Linux this affects only the calling thread. If it fails, the work simply runs at normal priority.
        let lower_priority = || {
            let _ = setpriority_process(None, PRIORITY);
        };
        let mut threads = Builder::new_multi_thread();
        let threads = threads.thread_name("background").on_thread_start(lower_priority).enable_all().build();
        let threads =
            threads.inspect_err(|error| tracing::warn!(%error, "background work has no threads of its own"));
        *runtime = threads.ok();
    }
    runtime.as_ref().map_or_else(Handle::current, |threads| threads.handle().clone())
}

/// Stops the background threads. Call it last, just before the process exits.
pub fn end() {
    let threads = THREADS.lock().take();
    if let Some(threads) = threads {
        threads.shutdown_timeout(SHUTDOWN_TIMEOUT);
    }
}

/// Runs blocking `work` in the background. The work starts immediately and continues even if the returned future is dropped.
///
/// # Errors
/// Those of [`blocking`].
pub fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let running = handle().spawn(blocking(work));
    async { running.await? }
}

/// A guard for a caller that is waiting for a response from this node. Background work pauses while any such guard exists.
#[derive(Debug)]
pub struct Caller(());

impl Caller {
    /// Registers a waiting caller until the guard is dropped.
    pub fn waits() -> Self {
        CALLERS.fetch_add(1, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        CALLERS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Throttles one background task. The task calls [`Pace::rest`] before each step and runs the step in [`Pace::piece`].
#[derive(Clone, Debug, Default)]
pub struct Pace {
    is_urgent: bool,
    /// The work time accumulated since the last pause was scheduled.
    worked: Duration,
    /// When the current pause ends. It ends earlier if no calls are in flight.
    rests_until: Option<Instant>,
}

impl Pace {
    /// For work that never pauses.
    pub fn urgent() -> Self {
        Self { is_urgent: true, ..Self::default() }
    }

    /// True if the work never pauses.
    pub fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// Runs and times one step. A step should take a few milliseconds, because a caller may have to wait for it to finish.
    pub fn piece<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let (begun, cpu_before) = (Instant::now(), thread_cpu_time());
        let done = work();
        // Capped by the elapsed time, which is zero on a simulated clock, so that simulations do not depend on the CPU.
        self.add(thread_cpu_time().saturating_sub(cpu_before).min(begun.elapsed()));
        done
    }

    /// Accounts for the time of a step. A task that shares this pace may work during a pause, which extends the pause.
    fn add(&mut self, took: Duration) {
        self.worked += took;
        if self.worked >= MIN_WORK_BEFORE_PAUSE && !self.is_urgent {
            let now = Instant::now();
            let from = self.rests_until.filter(|_| self.rests()).unwrap_or(now);
            self.rests_until =
                Some((from + std::mem::take(&mut self.worked) * PAUSE_FACTOR).min(now + MAX_PAUSE));
        }
    }

    /// Waits until the pause that is due for earlier steps has ended, or until no calls are in flight.
    pub async fn rest(&self) {
        while self.rests() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Like [`Pace::rest`], but blocks the thread.
    pub fn rest_blocking(&self) {
        while self.rests() {
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn rests(&self) -> bool {
        self.rests_until.is_some_and(|end| CALLERS.load(Ordering::Relaxed) > 0 && Instant::now() < end)
    }
}

fn thread_cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Measures how long a task pauses after a step of this duration.
    async fn rest_after(took: Duration) -> Duration {
        let (mut pace, begun) = (Pace::default(), Instant::now());
        pace.add(took);
        pace.rest().await;
        begun.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn background_work_rests_only_while_callers_wait_and_never_for_long() {
        let piece = Duration::from_millis(10);
        assert_eq!(rest_after(piece).await, Duration::ZERO, "nobody waits");
        let caller = Caller::waits();
        let rested = rest_after(piece).await;
        assert!(
            (PAUSE_FACTOR * piece..=PAUSE_FACTOR * piece + 2 * POLL_INTERVAL).contains(&rested),
            "{rested:?}"
        );
        assert_eq!(rest_after(MIN_WORK_BEFORE_PAUSE / 2).await, Duration::ZERO, "it earned no rest yet");

        assert!(rest_after(MAX_PAUSE).await <= MAX_PAUSE + 2 * POLL_INTERVAL);

        let resting = tokio::spawn(rest_after(piece));
        sleep(piece).await;
        drop(caller);
        let rested = resting.await.unwrap();
        assert!(
            (piece..=piece + 2 * POLL_INTERVAL).contains(&rested),
            "it goes on with the last answer: {rested:?}"
        );
    }

    #[test]
    fn short_pieces_earn_a_rest_together() {
        let mut pace = Pace::default();
        pace.add(MIN_WORK_BEFORE_PAUSE / 2);
        assert!(pace.rests_until.is_none());
        pace.add(MIN_WORK_BEFORE_PAUSE / 2);
        assert!(pace.rests_until.is_some() && pace.worked.is_zero());
    }

    #[test]
    fn waiting_is_not_work() {
        let mut pace = Pace::default();
        // Simulates a slow disk.
        pace.piece(|| thread::park_timeout(10 * MIN_WORK_BEFORE_PAUSE));
        assert!(pace.rests_until.is_none());
    }

    #[test]
    fn urgent_work_never_pauses() {
        let mut pace = Pace::urgent();
        pace.add(MAX_PAUSE);
        assert!(pace.rests_until.is_none());
    }
}
