//! Simulated replacements for the network, for the duration of the Raft log's disk syncs, and for random numbers. The
//! simulation tests in `src/node/simulation` use them, and otherwise run the code of a real node.

mod network;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::future::poll_fn;
use std::path::Path;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use dancu_runtime::hooks;
use dancu_runtime::machine::Simulation;
use rand::{Rng, RngExt as _, SeedableRng, TryRng};
use rand_chacha::ChaCha8Rng;

pub use self::network::{Effect, LinkFault, PATHS, Stream, connect_lazy, incoming, set_link_faults};

const SIMULATION: Simulation = Simulation { active, blocks, since_epoch, elapsed, connect_lazy };

thread_local! {
    /// The random number generator of this thread's simulation. Outside a simulation it is seeded by the system.
    static RANDOM: RefCell<ChaCha8Rng> = RefCell::new(ChaCha8Rng::from_rng(&mut system()));
    /// Whether this thread may run a simulation. The hooks do not query turmoil on other threads, where each query allocates an
    /// error, and would disturb the tests that count allocations.
    static IS_SEEDED: Cell<bool> = const { Cell::new(false) };
    /// Whether blocking work runs inline on this thread even outside a simulation.
    static INLINE: Cell<bool> = const { Cell::new(false) };
    /// The active gray failures, by host name.
    static GRAY_FAULTS: RefCell<BTreeSet<(String, GrayFault)>> = RefCell::default();
    /// See [`set_delays`].
    static DELAYS: RefCell<BTreeMap<Stage, (f64, Duration)>> = RefCell::default();
    /// The tasks that are waiting for a gray failure to end.
    static BLOCKED: RefCell<Vec<Waker>> = RefCell::default();
}

/// While this guard lives, blocking work on this thread runs inline, so that a seeded test always takes the same steps.
pub struct Inline;

impl Inline {
    pub fn begin() -> Self {
        SIMULATION.install();
        INLINE.set(true);
        Self
    }
}

impl Drop for Inline {
    fn drop(&mut self) {
        INLINE.set(false);
    }
}

/// Whether blocking work runs inline.
pub fn blocks() -> bool {
    active() || INLINE.get()
}

#[expect(clippy::disallowed_methods, reason = "a test that is no simulation behaves as a node does")]
fn system() -> impl Rng {
    rand::rng()
}

/// Whether the caller is part of a simulation.
pub fn active() -> bool {
    IS_SEEDED.get() && turmoil::in_simulation()
}

fn since_epoch() -> Option<Duration> {
    if IS_SEEDED.get() { turmoil::since_epoch() } else { None }
}

/// The time of this thread's simulation. Outside its hosts, the last time that a host saw.
pub fn elapsed() -> Option<Duration> {
    thread_local! {
        static SEEN: Cell<Option<Duration>> = const { Cell::new(None) };
    }
    if IS_SEEDED.get()
        && let Some(now) = turmoil::sim_elapsed()
    {
        SEEN.set(Some(now));
    }
    SEEN.get()
}

/// Installs the simulation, and seeds the random numbers of this thread, including those of the system.
/// The system's clocks stop for this thread.
pub fn seed(seed: u64) {
    dancu_defects::require_hooks();
    SIMULATION.install();
    hooks::set_sync_delay(|log| Box::pin(sync(log)));
    IS_SEEDED.set(true);
    seeded_entropy::seed(seed);
    RANDOM.set(ChaCha8Rng::seed_from_u64(seed));
}

/// A gray failure: a fault of a host that does not stop its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GrayFault {
    /// Every fsync of the log hangs.
    HungDisk,
    /// Every fsync of the log takes this much longer.
    SlowDisk(Duration),
    /// Incoming connections to the peer port deliver no data. Outgoing connections work.
    Inbound,
}

/// Starts or ends a gray failure on a host.
pub fn set_gray_fault(host: &str, gray_fault: GrayFault, is_on: bool) {
    GRAY_FAULTS.with_borrow_mut(|all| {
        let one = (host.to_owned(), gray_fault);
        if is_on { all.insert(one) } else { all.remove(&one) }
    });
    BLOCKED.take().into_iter().for_each(Waker::wake);
}

fn gray_faults(host: &str) -> Vec<GrayFault> {
    GRAY_FAULTS.with_borrow(|all| {
        all.iter().filter(|(of, _)| of == host).map(|(_, gray_fault)| *gray_fault).collect()
    })
}

/// Pending while the host has this gray failure.
fn poll_without(host: &str, gray_fault: GrayFault, context: &Context<'_>) -> Poll<()> {
    if !gray_faults(host).contains(&gray_fault) {
        return Poll::Ready(());
    }
    BLOCKED.with_borrow_mut(|blocked| blocked.push(context.waker().clone()));
    Poll::Pending
}

/// Waits for as long as an fsync of the log in this directory takes. A host's data directory is named after the host.
async fn sync(log: &Path) {
    let host = log.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
    let delay = |gray_fault| if let GrayFault::SlowDisk(delay) = gray_fault { delay } else { Duration::ZERO };
    tokio::time::sleep(sync_time() + gray_faults(&host).into_iter().map(delay).sum::<Duration>()).await;
    poll_fn(|context| poll_without(&host, GrayFault::HungDisk, context)).await;
}

/// The duration of a disk sync: usually short, sometimes long.
fn sync_time() -> Duration {
    let mut random = Random;
    let slow = random.random_ratio(1, 200);
    Duration::from_micros(if slow {
        random.random_range(20_000..400_000)
    } else {
        random.random_range(50..3_000)
    })
}

/// The places at which a simulation can hold up a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Setting up a connection, as for a TLS handshake.
    Connect,
    /// Between Raft creating an append request and its conversion.
    Send,
    /// Between the arrival of an append request and its checks.
    Receive,
    /// Between Raft's response and its checks.
    Acknowledge,
    /// Before a batch of entries is applied.
    Apply,
}

/// Sets how likely each stage is to be delayed, and for how long at most.
pub fn set_delays(delays: BTreeMap<Stage, (f64, Duration)>) {
    DELAYS.set(delays);
}

/// Draws a delay, as set by [`set_delays`].
pub fn draw_delay(stage: Stage) -> Option<Duration> {
    let (chance, longest) = DELAYS.with_borrow(|delays| delays.get(&stage).copied())?;
    Random.random_bool(chance).then(|| longest.mul_f64(Random.random()))
}

/// The random number generator of this thread.
pub struct Random;

impl TryRng for Random {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(RANDOM.with_borrow_mut(Rng::next_u32))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(RANDOM.with_borrow_mut(Rng::next_u64))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        RANDOM.with_borrow_mut(|random| random.fill_bytes(bytes));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::{Instant, UNIX_EPOCH};

    #[test]
    fn real_time_passes_only_outside_a_simulation() {
        super::seed(1);
        let before = Instant::now();
        let elsewhere = thread::spawn(Instant::now).join().unwrap();

        assert!(elsewhere > before);
        assert_eq!(Instant::now(), before);
        assert_eq!(UNIX_EPOCH.elapsed().unwrap().as_secs(), 1_800_000_000);
    }
}
