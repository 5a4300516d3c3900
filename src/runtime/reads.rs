//! Keeps disk reads off the threads that serve calls and Raft. A read that waits there would delay every other task of its
//! thread, including heartbeats.
//!
//! The storage layer makes every read through [`access`], which allows only two things on such a thread:
//!
//! - Within [`cached`], the read may use memory only. On a miss, the caller repeats its work elsewhere, normally on the *read
//!   pool* ([`on_pool`]). Lookups of people and writes take this path.
//! - Otherwise, the thread first hands its other tasks to a new thread, and then waits for the disk. This needs no cooperation
//!   from the caller, but occupies a thread per waiting call, so it is meant for rare reads.
//!
//! The read pool has up to [`THREADS`] threads, because a disk serves many reads in the time of one. A simulation has no pool,
//! and runs all work inline.

use std::cell::Cell;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::thread;

use futures::channel::oneshot;
use futures::future::{Either, ready};
use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::block_in_place;

use crate::trace::{self, Stage};
use crate::{activity, machine};

/// The maximum number of threads in the read pool. They start on demand.
pub const THREADS: usize = 128;

/// A prefetch is dropped if this many jobs are waiting. Admission control bounds the other jobs.
const MAX_BACKLOG: usize = 4096;

/// What the reads of a thread may do.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// The thread may have other tasks to serve.
    Serving,
    /// Reads use memory only.
    CacheOnly,
    /// Like `CacheOnly`, after a miss.
    Missed,
    /// The thread is free to wait for the disk.
    Waiting,
}

thread_local! {
    static MODE: Cell<Mode> = const { Cell::new(Mode::Serving) };
}

/// Runs `work` in a mode, and returns the mode in which it ended.
fn in_mode<T>(mode: Mode, work: impl FnOnce() -> T) -> (T, Mode) {
    struct Restore(Mode);
    impl Drop for Restore {
        fn drop(&mut self) {
            MODE.set(self.0);
        }
    }
    let _restore = Restore(MODE.replace(mode));
    (work(), MODE.get())
}

/// Runs `work` on a thread that serves no tasks.
pub(crate) fn free_to_wait<T>(work: impl FnOnce() -> T) -> T {
    in_mode(Mode::Waiting, work).0
}

/// Runs `work` with reads that use memory only. Returns `None` if a read needed the disk, so `work` must have no side effects.
/// That read fails within `work`, and its error is no sign of a faulty disk.
pub fn cached<T>(work: impl FnOnce() -> T) -> Option<T> {
    let (done, mode) = in_mode(Mode::CacheOnly, work);
    (mode != Mode::Missed).then_some(done)
}

/// True within [`cached`]. A read must then call [`miss`] and fail instead of using the disk.
pub fn is_cache_only() -> bool {
    matches!(MODE.get(), Mode::CacheOnly | Mode::Missed)
}

/// Reports to the enclosing [`cached`], if any, that a read needs the disk.
pub fn miss() {
    if is_cache_only() {
        MODE.set(Mode::Missed);
    }
}

/// Runs `work`, which may wait for the disk, without holding up the other tasks of this thread.
pub fn waiting<T>(work: impl FnOnce() -> T) -> T {
    if MODE.get() != Mode::Serving {
        return work();
    }
    // A runtime with a single thread, as in a test, has no other thread to take over.
    if Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread) {
        block_in_place(|| free_to_wait(work))
    } else {
        free_to_wait(work)
    }
}

/// Makes one read of a table, which must obey [`is_cache_only`]. Calls must not be nested.
pub fn access<T>(read: impl FnOnce() -> T) -> T {
    if is_cache_only() { read() } else { waiting(|| activity::reading(read)) }
}

/// Runs `work`, which must have no side effects. Unlike [`waiting`], it hands over the thread's tasks only after a miss.
pub fn cache_first<T>(work: impl Fn() -> T) -> T {
    if MODE.get() != Mode::Serving {
        return work();
    }
    cached(&work).unwrap_or_else(|| waiting(&work))
}

/// Runs `work` on the read pool. It is queued immediately, and skipped if the future is dropped before its turn. Work on the pool
/// must not wait for other work on the pool.
pub fn on_pool<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> impl Future<Output = T> {
    if machine::is_inline() {
        return Either::Left(ready(free_to_wait(work)));
    }
    let (tell, told) = oneshot::channel();
    let job = move || {
        if !tell.is_canceled() {
            // The caller may have left in the meantime.
            drop(tell.send(catch_unwind(AssertUnwindSafe(work))));
        }
    };
    POOL.submit(Box::new(job), usize::MAX);
    Either::Right(async {
        let _stage = trace::enter(Stage::Disk);
        told.await.expect("the pool runs every job").unwrap_or_else(|panic| resume_unwind(panic))
    })
}

/// Starts `work`, which only fills caches, on the read pool, unless the pool is far behind.
pub fn prefetch(work: impl FnOnce() + Send + 'static) {
    if machine::is_inline() {
        return free_to_wait(work);
    }
    POOL.submit(Box::new(work), MAX_BACKLOG);
}

static POOL: Pool = Pool::new(THREADS);

type Job = Box<dyn FnOnce() + Send>;

/// A pool that wakes one thread at a time: a thread wakes the next one when it takes a job and more are waiting. Jobs that block
/// therefore get a thread each. Jobs that the operating system serves from its page cache share a few threads, which saves the
/// context switch per job that Tokio's blocking pool would cost.
struct Pool {
    max_threads: usize,
    state: Mutex<PoolState>,
}

struct PoolState {
    jobs: VecDeque<Job>,
    /// The sleeping threads. The last one to fall asleep wakes first, because its CPU caches are warm.
    idle: Vec<Arc<Condvar>>,
    threads: usize,
    /// True while a thread has been woken or started, and has not looked for a job yet.
    is_waking: bool,
}

impl Pool {
    const fn new(max_threads: usize) -> Self {
        let state = PoolState { jobs: VecDeque::new(), idle: Vec::new(), threads: 0, is_waking: false };
        Self { max_threads, state: Mutex::new(state) }
    }

    /// Queues a job, unless `max_backlog` jobs are waiting.
    fn submit(&'static self, job: Job, max_backlog: usize) {
        let mut state = self.state.lock();
        if state.jobs.len() < max_backlog {
            state.jobs.push_back(job);
        }
        self.wake(state);
    }

    /// Makes sure that a thread is on its way to the waiting jobs, if one can be spared.
    fn wake(&'static self, mut state: MutexGuard<'_, PoolState>) {
        if state.is_waking || state.jobs.is_empty() {
            return;
        }
        if let Some(sleeper) = state.idle.pop() {
            state.is_waking = true;
            drop(state);
            sleeper.notify_one();
        } else if state.threads < self.max_threads {
            (state.is_waking, state.threads) = (true, state.threads + 1);
            drop(state);
            if let Err(error) = thread::Builder::new().name("reads".to_owned()).spawn(|| self.serve()) {
                self.do_without_thread(&error);
            }
        }
    }

    /// Leaves the jobs to the existing threads, or runs them here if there are none.
    fn do_without_thread(&self, error: &std::io::Error) {
        let mut state = self.state.lock();
        (state.is_waking, state.threads) = (false, state.threads - 1);
        if let Some(sleeper) = state.idle.pop() {
            sleeper.notify_one();
        } else if state.threads == 0 {
            let jobs = std::mem::take(&mut state.jobs);
            drop(state);
            tracing::warn!(%error, "cannot start a thread for disk reads: raise the process limits");
            jobs.into_iter().for_each(free_to_wait);
        }
    }

    fn serve(&'static self) {
        MODE.set(Mode::Waiting);
        let (woken, mut state) = (Arc::new(Condvar::new()), self.state.lock());
        loop {
            state.is_waking = false;
            while let Some(job) = state.jobs.pop_front() {
                self.wake(state);
                job();
                state = self.state.lock();
            }
            state.idle.push(woken.clone());
            // This condition variable has no spurious wake-ups.
            woken.wait(&mut state);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Barrier, mpsc};
    use std::time::Duration;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(30);

    /// A read of a row that is on disk only.
    fn cold(from_disk: impl FnOnce()) -> Result<(), ()> {
        if is_cache_only() {
            miss();
            return Err(());
        }
        from_disk();
        Ok(())
    }

    #[test]
    fn miss_voids_the_attempt_even_if_its_error_is_ignored() {
        assert_eq!(cached(|| 7), Some(7));
        assert_eq!(cached(|| cold(|| panic!("the disk was used")).is_ok()), None);
        assert_eq!(cached(|| cache_first(|| cold(|| panic!("the disk was used")))), None);
        assert!(!is_cache_only());
        assert_eq!(cache_first(|| cold(|| ())), Ok(()));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_a_read_waits() {
        let read = tokio::spawn(async {
            cache_first(|| {
                cold(|| {
                    let (tell, told) = mpsc::channel();
                    tokio::spawn(async move { tell.send(()) });
                    told.recv_timeout(PATIENCE).expect("the only worker is not blocked");
                })
            })
        });
        assert_eq!(read.await.unwrap(), Ok(()));
    }

    #[tokio::test]
    async fn pool_has_many_reads_in_flight() {
        // The second round finds sleeping threads.
        for _round in 0..2 {
            let all_wait = Arc::new(Barrier::new(64));
            let read = |_| {
                let all_wait = all_wait.clone();
                on_pool(move || cold(|| _ = all_wait.wait()))
            };
            let reads = futures::future::join_all((0..64).map(read));
            assert_eq!(tokio::time::timeout(PATIENCE, reads).await.unwrap(), [Ok(()); 64]);
        }
    }

    #[test]
    fn threads_and_prefetches_are_bounded() {
        static SMALL: Pool = Pool::new(2);
        let (release, (tell, told)) = (Arc::new(Barrier::new(3)), mpsc::channel());
        for _ in 0..2 {
            let (release, tell) = (release.clone(), tell.clone());
            SMALL.submit(Box::new(move || _ = (tell.send(0), release.wait())), usize::MAX);
            told.recv_timeout(PATIENCE).unwrap();
        }
        for number in 1..=5 {
            let tell = tell.clone();
            SMALL.submit(Box::new(move || _ = tell.send(number)), 3);
        }
        assert_eq!(SMALL.state.lock().threads, 2);
        release.wait();
        drop(tell);
        assert_eq!(told.iter().sum::<u32>(), 1 + 2 + 3);
    }
}
