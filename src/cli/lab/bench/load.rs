//! A generic load generator: logical clients send operations continuously and record latencies and errors.
//!
//! It has two modes:
//!
//! * In a closed loop, each client sends its next operation as soon as it has a response. This measures throughput.
//! * In an open loop, operations are scheduled at a fixed rate, and any free client sends the next one. This measures the latency
//!   at that rate.
//!
//! A run starts with a warm-up, followed by the measured period. The results cover all operations that are sent during the
//! measured period, even if they complete after it.
//!
//! **Latency is measured from the time at which an operation was due.** In a closed loop, an operation is due when it is sent. In
//! an open loop, it is due at its scheduled time. A server stall therefore adds to the latency of all operations that become due
//! during the stall, not only the few in flight. This avoids the measurement error known as coordinated omission. Operations that
//! were due but never sent are counted in [`Measured::unsent`].
//!
//! The latency from the actual send time is recorded too. It is needed when the clients cannot keep up with the schedule, because
//! the latency from the scheduled time then reflects the clients' backlog rather than the server's speed.
//!
//! This module does not depend on the rest of dancu, so that the same code can benchmark other systems.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// Upper bound of the latency histograms, in microseconds: one hour.
const MAX_LATENCY_US: u64 = 3_600_000_000;
/// Minimum sleep time of the scheduler thread.
const MIN_SLEEP: Duration = Duration::from_micros(50);
/// Backoff after an error, so that a client does not retry in a tight loop.
const ERROR_BACKOFF: Duration = Duration::from_millis(10);
/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Intensity and duration of a load.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Number of logical clients, and thus the maximum number of concurrent operations.
    pub clients: usize,
    /// Open loop: operations per second of all clients together. `None` means closed loop.
    pub rate: Option<f64>,
    /// Duration of the warm-up, which is not measured.
    pub warm_up: Duration,
    /// Duration of the measurement.
    pub measure: Duration,
}

/// A running load.
pub struct Load {
    pacer: Arc<Pacer>,
    recorder: Arc<Recorder>,
    clients: JoinSet<()>,
    schedule: Option<JoinHandle<()>>,
}

impl Load {
    /// Starts the clients. `client` is called with each client's index and its [`Seat`], and returns the client's task.
    pub fn start<F>(plan: &Plan, mut client: impl FnMut(usize, Seat) -> F) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let begun = Instant::now();
        let from = begun + plan.warm_up;
        let ends = from + plan.measure;
        let schedule = plan.rate.map(|rate| Schedule {
            every: Duration::from_secs_f64(1.0 / rate),
            due: Semaphore::new(0),
            taken: AtomicU64::new(0),
        });
        let pacer = Arc::new(Pacer { begun, ends, schedule });
        let recorder = Arc::new(Recorder::new(from));
        let mut clients = JoinSet::new();
        for number in 0..plan.clients {
            clients.spawn(client(number, Seat { pacer: pacer.clone(), recorder: recorder.clone() }));
        }
        let schedule = pacer.schedule.is_some().then(|| {
            let pacer = pacer.clone();
            std::thread::spawn(move || pacer.run())
        });
        Self { pacer, recorder, clients, schedule }
    }

    /// Waits for the end of the warm-up.
    pub async fn warm_up(&self, watch: &impl Fn(&Glance)) {
        while Instant::now() < self.recorder.from {
            let left = self.recorder.from - Instant::now();
            tokio::time::sleep(left.min(PROGRESS_INTERVAL)).await;
            watch(&self.glance());
        }
    }

    /// Waits until all clients have finished, and returns the measurements.
    pub async fn finish(mut self, watch: &impl Fn(&Glance)) -> Measured {
        let mut ticks = tokio::time::interval(PROGRESS_INTERVAL);
        loop {
            tokio::select! {
                ended = self.clients.join_next() => match ended {
                    Some(ended) => ended.expect("a client does not panic and is not cancelled"),
                    None => break,
                },
                _ = ticks.tick() => watch(&self.glance()),
            }
        }
        if let Some(thread) = self.schedule {
            thread.join().expect("the thread of the timetable does not panic");
        }
        let kinds = std::mem::take(&mut *self.recorder.kinds.lock());
        let last = kinds.iter().map(|kind| kind.last).max().unwrap_or(self.recorder.from);
        let seconds = (last - self.recorder.from).as_secs_f64();
        Measured { seconds, kinds, unsent: self.pacer.unsent() }
    }

    fn glance(&self) -> Glance {
        Glance {
            elapsed: self.pacer.begun.elapsed(),
            operations: self.recorder.operations.load(Ordering::Relaxed),
            errors: self.recorder.errors.load(Ordering::Relaxed),
        }
    }
}

/// A progress report. The values include the warm-up.
pub struct Glance {
    /// Time since the start.
    pub elapsed: Duration,
    /// Operations done.
    pub operations: u64,
    /// Calls that failed.
    pub errors: u64,
}

/// A logical client's handle to the load generator. It tells the client when the next operation is due, and records the results.
pub struct Seat {
    pacer: Arc<Pacer>,
    recorder: Arc<Recorder>,
}

impl Seat {
    /// Waits until the next operation is due. Returns `None` when the run is over.
    pub async fn next(&self) -> Option<Turn> {
        let due = match &self.pacer.schedule {
            None => Instant::now(),
            Some(schedule) => {
                // The semaphore is closed at the end of the schedule.
                schedule.due.acquire().await.ok()?.forget();
                let place = schedule.taken.fetch_add(1, Ordering::Relaxed);
                self.pacer.begun + schedule.every.mul_f64(place as f64)
            }
        };
        let sent = Instant::now();
        (due < self.pacer.ends).then_some(Turn { due, sent, counts: sent >= self.recorder.from })
    }

    /// Records the result of an operation under `kind`: either the number of completed operations or the reason for the failure.
    pub fn note(&self, kind: &'static str, turn: Turn, outcome: Result<u64, String>) {
        match &outcome {
            Ok(operations) => self.recorder.operations.fetch_add(*operations, Ordering::Relaxed),
            Err(_) => self.recorder.errors.fetch_add(1, Ordering::Relaxed),
        };
        if turn.counts {
            self.recorder.add(kind, &turn, outcome);
        }
    }

    /// Like [`Seat::note`], but also backs off after a failure.
    pub async fn settle(&self, kind: &'static str, turn: Turn, outcome: Result<u64, String>) {
        let failed = outcome.is_err();
        self.note(kind, turn, outcome);
        if failed {
            tokio::time::sleep(ERROR_BACKOFF).await;
        }
    }
}

/// An operation that is due. The client executes it and records the result.
#[derive(Clone, Copy, Debug)]
pub struct Turn {
    /// The time at which it was due.
    due: Instant,
    /// The time at which a client started it.
    sent: Instant,
    /// False during the warm-up.
    counts: bool,
}

/// Determines when operations are due.
struct Pacer {
    begun: Instant,
    ends: Instant,
    schedule: Option<Schedule>,
}

/// The schedule of an open loop: operation n is due at n times `every`.
struct Schedule {
    every: Duration,
    /// One permit for each operation that is due and not started.
    due: Semaphore,
    taken: AtomicU64,
}

impl Pacer {
    /// Releases operations on schedule until the run is over. Runs on a separate thread, because tokio's timers have a resolution
    /// of one millisecond, which is about the latency being measured.
    fn run(&self) {
        let Some(schedule) = &self.schedule else { return };
        let places = |time: Duration| time.as_secs_f64() / schedule.every.as_secs_f64();
        let all = places(self.ends - self.begun).ceil() as usize;
        let mut made = 0;
        while made < all {
            let due = all.min(places(self.begun.elapsed()) as usize + 1);
            schedule.due.add_permits(due - made);
            made = due;
            let next = self.begun + schedule.every.mul_f64(made as f64);
            let wait = next.saturating_duration_since(Instant::now());
            std::thread::sleep(wait.max(MIN_SLEEP));
        }
        schedule.due.close();
    }

    /// Returns the number of operations that were due but that no client started.
    fn unsent(&self) -> u64 {
        self.schedule.as_ref().map_or(0, |schedule| schedule.due.available_permits() as u64)
    }
}

/// The measurements of all clients.
struct Recorder {
    from: Instant,
    operations: AtomicU64,
    errors: AtomicU64,
    /// All clients share this lock, which is held for about 50 ns per call.
    kinds: Mutex<Vec<Kind>>,
}

impl Recorder {
    fn new(from: Instant) -> Self {
        let (operations, errors) = (AtomicU64::new(0), AtomicU64::new(0));
        Self { from, operations, errors, kinds: Mutex::new(Vec::new()) }
    }

    fn add(&self, name: &'static str, turn: &Turn, outcome: Result<u64, String>) {
        let now = Instant::now();
        let mut kinds = self.kinds.lock();
        let place = kinds.iter().position(|kind| kind.name == name).unwrap_or_else(|| {
            kinds.push(Kind::new(name, now));
            kinds.len() - 1
        });
        let kind = &mut kinds[place];
        kind.last = now;
        match outcome {
            Ok(operations) => {
                kind.operations += operations;
                let us = |since: Instant| u64::try_from((now - since).as_micros()).unwrap_or(u64::MAX);
                kind.latency.saturating_record(us(turn.due));
                kind.from_send.saturating_record(us(turn.sent));
            }
            Err(reason) => *kind.errors.entry(reason).or_default() += 1,
        }
    }
}

/// The measurements for one kind of operation.
pub struct Kind {
    pub name: &'static str,
    /// Completed operations. One call may contain several.
    pub operations: u64,
    /// Latencies of successful calls from their due time, in microseconds.
    pub latency: Histogram<u64>,
    /// Latencies of successful calls from their send time, in microseconds.
    pub from_send: Histogram<u64>,
    /// Calls that failed, by reason.
    pub errors: BTreeMap<String, u64>,
    /// When the last call ended.
    last: Instant,
}

impl Kind {
    fn new(name: &'static str, last: Instant) -> Self {
        Self {
            name,
            operations: 0,
            latency: latencies(),
            from_send: latencies(),
            errors: BTreeMap::new(),
            last,
        }
    }
}

fn latencies() -> Histogram<u64> {
    Histogram::new_with_bounds(1, MAX_LATENCY_US, 3)
        .expect("the bounds are in order and 3 digits are allowed")
}

fn sum<'a>(each: impl Iterator<Item = &'a Histogram<u64>>) -> Histogram<u64> {
    let mut all = latencies();
    for histogram in each {
        all.add(histogram).expect("all have the same bounds");
    }
    all
}

/// The measurements of a load, without the warm-up.
pub struct Measured {
    /// Time from the end of the warm-up to the last response.
    pub seconds: f64,
    /// The kinds, in order of first appearance.
    pub kinds: Vec<Kind>,
    /// Open loop: operations that were due while no client was free.
    pub unsent: u64,
}

impl Measured {
    /// Operations of all kinds.
    pub fn operations(&self) -> u64 {
        self.kinds.iter().map(|kind| kind.operations).sum()
    }

    pub fn per_second(&self, operations: u64) -> f64 {
        if self.seconds > 0.0 { operations as f64 / self.seconds } else { 0.0 }
    }

    /// Latencies of all kinds, in microseconds.
    pub fn latency(&self) -> Histogram<u64> {
        sum(self.kinds.iter().map(|kind| &kind.latency))
    }

    /// Like [`Measured::latency`], but measured from the send time.
    pub fn from_send(&self) -> Histogram<u64> {
        sum(self.kinds.iter().map(|kind| &kind.from_send))
    }

    /// Failed calls of all kinds, by reason.
    pub fn errors(&self) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        for (reason, count) in self.kinds.iter().flat_map(|kind| &kind.errors) {
            *all.entry(reason.clone()).or_default() += count;
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(clients: usize, rate: Option<f64>) -> Plan {
        let (warm_up, measure) = (Duration::from_millis(50), Duration::from_millis(300));
        Plan { clients, rate, warm_up, measure }
    }

    async fn measure(plan: &Plan, takes: Duration) -> Measured {
        let load = Load::start(plan, |number, seat| async move {
            while let Some(turn) = seat.next().await {
                tokio::time::sleep(takes).await;
                let outcome = if number == 0 { Err("NO".to_owned()) } else { Ok(2) };
                seat.settle("kind", turn, outcome).await;
            }
        });
        load.warm_up(&|_| {}).await;
        load.finish(&|_| {}).await
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_closed_loop_counts_operations_latencies_and_errors() {
        let seen = measure(&plan(3, None), Duration::from_millis(5)).await;
        let [kind] = &seen.kinds[..] else { panic!("one kind, not {}", seen.kinds.len()) };
        assert_eq!(kind.operations, 2 * kind.latency.len());
        assert!(kind.latency.len() > 2, "two clients, some 60 calls each");
        assert!(kind.latency.min() >= 5_000, "a call took {} us", kind.latency.min());
        assert!(seen.errors()["NO"] > 0);
        assert_eq!((seen.operations(), seen.unsent), (kind.operations, 0));
        assert!(seen.seconds >= 0.2, "{}", seen.seconds);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn open_loop_includes_the_delay_of_late_operations() {
        // Three clients can complete 150 operations per second, but 1,000 are due. After 300 ms, the next one is about 250 ms
        // late.
        let seen = measure(&plan(3, Some(1_000.0)), Duration::from_millis(20)).await;
        let latency = seen.latency();
        assert!(latency.max() > 100_000, "the latest was only {} us late", latency.max());
        assert!(seen.unsent > 100, "{} unsent", seen.unsent);
        // Measured from the send time, each operation takes about 20 ms.
        assert!(seen.from_send().min() >= 20_000 && seen.from_send().max() < latency.max());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_open_loop_keeps_its_rate() {
        let plan = plan(64, Some(500.0));
        let load = Load::start(&plan, |_, seat| async move {
            while let Some(turn) = seat.next().await {
                seat.settle("kind", turn, Ok(1)).await;
            }
        });
        load.warm_up(&|_| {}).await;
        let seen = load.finish(&|_| {}).await;
        // 175 operations are due, 150 of them after the warm-up. A busy machine delays some but loses none.
        let all = seen.operations() + seen.unsent;
        assert!((150..=175).contains(&all), "{all}, {} of them unsent", seen.unsent);
    }
}
