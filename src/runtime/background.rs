//! Work for which no caller waits: snapshots, backups, feeds, statistics. One rule holds for all of it: callers come first.
//!
//! - It runs on threads of its own, after those that answer calls.
//! - It proceeds in short pieces. While calls are in flight it pauses after each, for up to nine times the CPU time of the piece. Waiting
//!   for a disk or for a CPU is not work. No lock may be held during a pause. See [`Pace`].
//! - Only optional work pauses. Log segments of the backup have a deadline, and writes may depend on a voter's snapshot: see
//!   [`Pace::urgent`].
//! - Of what it writes to a file it syncs each megabyte, because a disk makes the syncs of calls wait for all that was written before:
//!   see [`SYNC_EVERY`].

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

/// The "nice" value of the threads for background work. While threads that answer calls also want to run, Linux gives such a thread
/// a tenth of their processor time.
const PRIORITY: i32 = 10;

/// How long the end of the process waits for background work, which may be writing to a folder of another machine that never answers.
const END: Duration = Duration::from_secs(1);

/// The most bytes that background work writes to a file between two syncs.
pub const SYNC_EVERY: usize = 1 << 20;

/// The longest rest after a piece of work, in multiples of the time that it took.
const REST: u32 = 9;

/// The longest pause. Streams that share a [`Pace`] must still send a message every second.
const LONGEST: Duration = Duration::from_millis(750);

/// Pieces that took less time together earn no rest: it would be shorter than the timers of the system are exact.
const SHORT: Duration = Duration::from_millis(2);

/// How often resting work checks whether calls still wait.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

static THREADS: Mutex<Option<Runtime>> = Mutex::new(None);

/// The number of [`Caller`]s.
static CALLERS: AtomicUsize = AtomicUsize::new(0);

/// The runtime for background work. Its tasks, their connections and their [`blocking`] work run on its threads. A caller on a
/// single-threaded runtime gets its own runtime, so that a paused or simulated clock also applies to background work.
pub fn handle() -> Handle {
    if let Ok(current) = Handle::try_current()
        && current.runtime_flavor() == RuntimeFlavor::CurrentThread
    {
        return current;
    }
    let mut runtime = THREADS.lock();
    if runtime.is_none() {
        // On Linux this concerns the calling thread only. Should the system refuse it, the work is merely less polite.
        let give_way = || {
            let _ = setpriority_process(None, PRIORITY);
        };
        let mut threads = Builder::new_multi_thread();
        let threads = threads.thread_name("background").on_thread_start(give_way).enable_all().build();
        let threads =
            threads.inspect_err(|error| tracing::warn!(%error, "background work has no threads of its own"));
        *runtime = threads.ok();
    }
    runtime.as_ref().map_or_else(Handle::current, |threads| threads.handle().clone())
}

/// Ends the threads for background work. The process does so last.
pub fn end() {
    let threads = THREADS.lock().take();
    if let Some(threads) = threads {
        threads.shutdown_timeout(END);
    }
}

/// Runs blocking `work` in the background. It begins at once, and continues after the returned future is dropped.
///
/// # Errors
/// Those of [`blocking`].
pub fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let running = handle().spawn(blocking(work));
    async { running.await? }
}

/// A caller who waits for an answer of this node. Background work pauses while there is one.
#[derive(Debug)]
pub struct Caller(());

impl Caller {
    /// Until it is dropped.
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

/// The pace of one background task, which rests before each piece of its work.
#[derive(Clone, Debug, Default)]
pub struct Pace {
    is_urgent: bool,
    /// The time of the pieces that earned no rest yet.
    worked: Duration,
    /// The end of the last rest, if callers wait so long.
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

    /// Does a piece of work: some milliseconds, because a caller may have to wait for its end.
    pub fn piece<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let (begun, cpu_before) = (Instant::now(), thread_cpu_time());
        let done = work();
        // No time passes on a simulated clock, so a simulation does not depend on the CPU.
        self.add(thread_cpu_time().saturating_sub(cpu_before).min(begun.elapsed()));
        done
    }

    /// Adds the time of a piece. Tasks that share a pace may work before its pause is over, which extends the pause.
    fn add(&mut self, took: Duration) {
        self.worked += took;
        if self.worked >= SHORT && !self.is_urgent {
            let now = Instant::now();
            let from = self.rests_until.filter(|_| self.rests()).unwrap_or(now);
            self.rests_until = Some((from + std::mem::take(&mut self.worked) * REST).min(now + LONGEST));
        }
    }

    /// Rests while callers wait, if the last pieces earned it.
    pub async fn rest(&self) {
        while self.rests() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// The same on a thread that may block.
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

    /// How long a task rests after a piece that took so long.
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
        assert!((REST * piece..=REST * piece + 2 * POLL_INTERVAL).contains(&rested), "{rested:?}");
        assert_eq!(rest_after(SHORT / 2).await, Duration::ZERO, "it earned no rest yet");

        assert!(rest_after(LONGEST).await <= LONGEST + 2 * POLL_INTERVAL);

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
        pace.add(SHORT / 2);
        assert!(pace.rests_until.is_none());
        pace.add(SHORT / 2);
        assert!(pace.rests_until.is_some() && pace.worked.is_zero());
    }

    #[test]
    fn waiting_is_not_work() {
        let mut pace = Pace::default();
        // Stands for a slow disk.
        pace.piece(|| thread::park_timeout(10 * SHORT));
        assert!(pace.rests_until.is_none());
    }

    #[test]
    fn urgent_work_never_pauses() {
        let mut pace = Pace::urgent();
        pace.add(LONGEST);
        assert!(pace.rests_until.is_none());
    }
}
