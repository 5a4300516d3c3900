//! The credit for bulk work: a window of bytes that may be in flight, which agencies share fairly.
//!
//! The window follows the delay that the work itself meets, as in LEDBAT (RFC 6817). Whatever the
//! bottleneck is, a CPU, a disk or a link, the window settles where the queue in front of it adds
//! [`TARGET`], and interactive calls wait no longer than that.
//!
//! The delay without a queue must be known for this. Every [`PROBE_INTERVAL`], the work in flight
//! drains and one small command runs alone, as in BBR.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The delay that bulk work may add, or half of the delay without it if that is more.
const TARGET: Duration = Duration::from_millis(40);

/// The bounds of the window. The smallest part of an import takes about 30 ms on a link of
/// 1 Mbit/s.
const MIN_WINDOW: usize = 16 << 10;
const MAX_WINDOW: usize = 4 << 20;

/// This much of one agency's work may always wait: several batches of the usual size.
const MIN_BACKLOG: usize = 256 << 10;

const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// After a pause of this length, the measured window is outdated and is reset.
const IDLE: Duration = Duration::from_secs(1);

/// How much credit a command needs.
#[derive(Clone, Copy)]
pub enum Demand {
    /// This weight at once, even if it exceeds the window.
    Whole(usize),
    /// As much of this weight as suits the window.
    Divisible(usize),
    /// The whole window, because the weight is known only after the command was decided.
    Unknown,
}

/// A node's credit. Cheap to clone.
#[derive(Clone)]
pub struct Credit(Arc<Mutex<State>>);

struct State {
    window: usize,
    in_flight: usize,
    /// The largest part that the leader wants from this node, and when it said so.
    leaders_part: Option<(usize, Instant)>,
    /// The shortest delay since the last probe.
    base_delay: Duration,
    last_probe: Option<Instant>,
    is_probing: bool,
    last_release: Instant,
    /// The number of commands that have succeeded.
    successes: u64,
    agencies: BTreeMap<String, Agency>,
    /// The virtual time of start-time fair queuing: what the last chosen agency had been served
    /// before.
    clock: u64,
}

#[derive(Default)]
struct Agency {
    waiting: VecDeque<(Demand, oneshot::Sender<Grant>)>,
    /// The weight of `waiting`.
    backlog: usize,
    served: u64,
}

/// Credit that is in use until this is dropped.
pub struct Grant {
    credit: Credit,
    weight: usize,
    since: Instant,
    /// False if most of the window was unused, so that a short delay does not prove that it may
    /// grow.
    may_grow: bool,
    is_probe: bool,
    has_succeeded: AtomicBool,
}

impl Demand {
    fn weight(self) -> usize {
        match self {
            Self::Whole(weight) | Self::Divisible(weight) => weight,
            Self::Unknown => 0,
        }
    }

    /// The weight that is granted.
    fn within(self, (part, window): (usize, usize)) -> usize {
        match self {
            Self::Whole(weight) => weight,
            Self::Divisible(weight) => weight.min(part),
            Self::Unknown => window,
        }
        .max(1)
    }
}

impl Default for Credit {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(State {
            window: MIN_WINDOW,
            in_flight: 0,
            leaders_part: None,
            base_delay: Duration::MAX,
            last_probe: None,
            is_probing: false,
            last_release: Instant::now(),
            successes: 0,
            agencies: BTreeMap::new(),
            clock: 0,
        })))
    }
}

impl Credit {
    /// Waits for the agency's turn, and for room in the window. Background tasks pass an empty id.
    pub fn acquire(&self, agency_id: &str, demand: Demand) -> impl Future<Output = Arc<Grant>> + use<> {
        let granted = self.0.lock().request(self, agency_id, demand);
        async {
            Arc::new(match granted {
                Ok(grant) => grant,
                Err(receiver) => match receiver.await {
                    Ok(grant) => grant,
                    // A sender is dropped only after its receiver.
                    Err(_) => std::future::pending().await,
                },
            })
        }
    }

    /// True if so much of the agency's work is waiting that a caller who can retry should do so.
    pub fn is_backlogged(&self, agency_id: &str) -> bool {
        let state = &mut *self.0.lock();
        state.agencies.get_mut(agency_id).is_some_and(|agency| {
            agency.forget_canceled();
            agency.backlog > MIN_BACKLOG.max(2 * state.window)
        })
    }

    /// Changes whenever a command succeeds.
    pub fn progress(&self) -> u64 {
        self.0.lock().successes
    }

    /// The largest part that this node, as the leader, wants from others.
    pub fn part(&self) -> u32 {
        let state = self.0.lock();
        (if state.is_idle() { MIN_WINDOW } else { state.window } / 2) as u32
    }

    /// Obeys the leader's [`Credit::part`], as long as the leader repeats it.
    pub fn limit_parts(&self, part: u32) {
        self.0.lock().leaders_part = Some((part as usize, Instant::now()));
    }
}

impl Agency {
    /// Counts a grant, and returns its virtual start time.
    fn serve(&mut self, weight: usize) -> u64 {
        self.served += weight as u64;
        self.served - weight as u64
    }

    fn pop(&mut self) -> Option<(Demand, oneshot::Sender<Grant>)> {
        self.waiting.pop_front().inspect(|(demand, _)| self.backlog -= demand.weight())
    }

    fn forget_canceled(&mut self) {
        while self.waiting.front().is_some_and(|(_, sender)| sender.is_closed()) {
            self.pop();
        }
    }
}

impl State {
    fn is_idle(&self) -> bool {
        self.in_flight == 0 && self.last_release.elapsed() > IDLE
    }

    fn is_probe_due(&self) -> bool {
        self.last_probe.is_none_or(|at| at.elapsed() > PROBE_INTERVAL)
    }

    /// Nobody is waiting while this is true.
    fn has_room(&self) -> bool {
        !self.is_probing && self.in_flight < if self.is_probe_due() { 1 } else { self.window }
    }

    /// The largest part, and the window.
    fn limits(&self) -> (usize, usize) {
        let window = if self.is_probe_due() { MIN_WINDOW } else { self.window };
        let leaders_part = self.leaders_part.filter(|(_, at)| at.elapsed() < PROBE_INTERVAL);
        ((window / 2).min(leaders_part.map_or(window, |(part, _)| part)), window)
    }

    /// Grants a demand, or queues it.
    fn request(
        &mut self,
        credit: &Credit,
        agency_id: &str,
        demand: Demand,
    ) -> Result<Grant, oneshot::Receiver<Grant>> {
        if self.is_idle() {
            self.window = MIN_WINDOW;
            self.last_probe = None;
        }

        let has_room = self.has_room();
        let weight = demand.within(self.limits());
        let clock = self.clock;
        let agency = match self.agencies.get_mut(agency_id) {
            Some(agency) => agency,
            None => self.agencies.entry(agency_id.to_owned()).or_default(),
        };
        agency.served = agency.served.max(clock);

        if has_room {
            self.clock = agency.serve(weight);
            return Ok(self.grant(credit, weight));
        }

        let (sender, receiver) = oneshot::channel();
        agency.backlog += demand.weight();
        agency.waiting.push_back((demand, sender));
        Err(receiver)
    }

    /// Grants the next demand in the queue, if the window has room.
    fn grant_next(&mut self, credit: &Credit) -> Option<(oneshot::Sender<Grant>, Grant)> {
        let clock = self.clock;
        self.agencies.retain(|_, agency| {
            agency.forget_canceled();
            !agency.waiting.is_empty() || agency.served > clock
        });
        if !self.has_room() {
            return None;
        }

        let limits = self.limits();
        let waiting = self.agencies.values_mut().filter(|agency| !agency.waiting.is_empty());
        let agency = waiting.min_by_key(|agency| agency.served)?;
        let (demand, sender) = agency.pop()?;
        let weight = demand.within(limits);
        self.clock = agency.serve(weight);
        Some((sender, self.grant(credit, weight)))
    }

    fn grant(&mut self, credit: &Credit, weight: usize) -> Grant {
        self.in_flight += weight;
        self.is_probing = self.is_probe_due();

        let may_grow = self.in_flight >= self.window / 4;
        let is_probe = self.is_probing;
        Grant {
            credit: credit.clone(),
            weight,
            since: Instant::now(),
            may_grow,
            is_probe,
            has_succeeded: false.into(),
        }
    }

    fn release(&mut self, grant: &Grant) {
        let now = Instant::now();
        self.in_flight -= grant.weight;
        self.last_release = now;
        self.is_probing &= !grant.is_probe;

        // The duration of a failure says nothing about the queue.
        if !grant.has_succeeded.load(Ordering::Relaxed) {
            return;
        }
        self.successes += 1;

        let delay = (now - grant.since).max(Duration::from_micros(1));
        if grant.is_probe {
            self.base_delay = delay;
            self.last_probe = Some(now);
        }
        self.base_delay = self.base_delay.min(delay);

        // A whole window of such results moves the window halfway to the size that would have met
        // the target.
        let ratio = (self.base_delay + TARGET.max(self.base_delay / 2)).div_duration_f64(delay);
        let step = grant.weight as f64 * (ratio.min(if grant.may_grow { 3.0 } else { 1.0 }) - 1.0) / 2.0;
        let window = (self.window as f64 + step) as usize;
        self.window = window.max(self.window / 2).clamp(MIN_WINDOW, MAX_WINDOW);
    }
}

impl Grant {
    /// The granted part of the demand.
    pub fn weight(&self) -> usize {
        self.weight
    }

    /// Makes the time until the grant is dropped count as a measurement.
    pub fn succeed(&self) {
        self.has_succeeded.store(true, Ordering::Relaxed);
    }
}

impl Drop for Grant {
    fn drop(&mut self) {
        let granted: Vec<_> = {
            let mut state = self.credit.0.lock();
            state.release(self);
            std::iter::from_fn(|| state.grant_next(&self.credit)).collect()
        };
        // Outside the lock, because an undelivered grant releases itself.
        granted.into_iter().for_each(|(sender, grant)| drop(sender.send(grant)));
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use futures::future::join_all;
    use tokio::time::{sleep, sleep_until};

    use super::*;

    /// A link with an unlimited queue.
    struct Link {
        bytes_per_second: f64,
        round_trip: Duration,
        /// When the queue will be empty, and the longest that it has been since the warm-up.
        queue: Mutex<(Instant, Duration)>,
    }

    const SECONDS: u64 = 60;

    impl Link {
        fn new(bytes_per_second: f64, round_trip_ms: u64) -> Self {
            let queue = Mutex::new((Instant::now(), Duration::ZERO));
            Self { bytes_per_second, round_trip: Duration::from_millis(round_trip_ms), queue }
        }

        /// Sends with this many concurrent callers, and returns their share of the link.
        async fn send(&self, credit: &Credit, agency_id: &str, demand: Demand, callers: usize) -> f64 {
            let begun = Instant::now();
            let caller = async |_| {
                let mut sent = 0;
                while begun.elapsed().as_secs() < SECONDS {
                    let grant = credit.acquire(agency_id, demand).await;
                    let now = Instant::now();
                    let seconds = grant.weight() as f64 / self.bytes_per_second;
                    let arrives = {
                        let (free, longest) = &mut *self.queue.lock();
                        *free = now.max(*free) + Duration::from_secs_f64(seconds);
                        *longest =
                            (*free - now).max(if begun.elapsed() > IDLE { *longest } else { Duration::ZERO });
                        *free
                    };

                    sleep_until(arrives + self.round_trip).await;
                    grant.succeed();
                    sent += if begun.elapsed().as_secs() < SECONDS { grant.weight() } else { 0 };
                }
                sent
            };

            let sent: usize = join_all((0..callers).map(caller)).await.into_iter().sum();
            sent as f64 / self.bytes_per_second / SECONDS as f64
        }
    }

    #[tokio::test(start_paused = true)]
    async fn work_fills_any_link_but_not_its_queue() {
        for bytes_per_second in [250e3, 1e6, 1e7] {
            for round_trip_ms in [1, 20, 60] {
                let link = Link::new(bytes_per_second, round_trip_ms);
                let used = link.send(&Credit::default(), "a", Demand::Divisible(1 << 20), 4).await;
                let longest = link.queue.lock().1;
                let case = format!("{bytes_per_second} B/s, {round_trip_ms} ms: {used}, {longest:?}");
                // A part's own transmission counts as delay, and after a probe a whole window
                // enters the queue at once.
                assert!(used > 0.75 && longest < link.round_trip + 4 * TARGET, "{case}");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn agencies_get_equal_shares_however_they_send() {
        let link = Link::new(1e6, 5);
        let credit = Credit::default();
        let shares = join_all([
            link.send(&credit, "many streams", Demand::Whole(2000), 500),
            link.send(&credit, "one import", Demand::Divisible(1 << 20), 4),
            link.send(&credit, "batches", Demand::Whole(100_000), 2),
        ]);
        let shares = shares.await;
        assert!(shares.iter().all(|share| (0.28..0.36).contains(share)), "{shares:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn canceled_and_failed_commands_hold_nothing() {
        let credit = Credit::default();
        let large = Demand::Whole(MIN_BACKLOG + 1);
        let first = credit.acquire("a", large).await;
        let mut second = credit.acquire("a", large).boxed();
        assert!((&mut second).now_or_never().is_none());
        assert!(credit.is_backlogged("a") && !credit.is_backlogged("b"));

        drop(second);
        assert!(!credit.is_backlogged("a"));

        drop(first);
        assert!(credit.acquire("b", large).now_or_never().is_some());
        assert_eq!(credit.progress(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn parts_are_small_after_a_pause_and_obey_the_leader() {
        let credit = Credit::default();
        let all = Demand::Divisible(MAX_WINDOW);
        Link::new(1e7, 5).send(&credit, "a", all, 4).await;
        assert!(credit.part() > 100_000);

        credit.limit_parts(1000);
        assert_eq!(credit.acquire("a", all).await.weight(), 1000);

        sleep(2 * PROBE_INTERVAL).await;
        assert_eq!((credit.part(), credit.acquire("a", all).await.weight()), (8 << 10, 8 << 10));
    }
}
