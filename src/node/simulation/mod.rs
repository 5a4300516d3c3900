//! Deterministic simulation of whole clusters on one thread and in simulated time. The nodes, their stores and their gRPC
//! services are real, while a seed controls the network, the clocks and the scheduler.
//!
//! | module | contents |
//! |---|---|
//! | this file | one run per seed, which forms a cluster, injects faults, heals them and checks the result |
//! | `cluster` | the hosts, each with a node and its data directory; crashes and restarts |
//! | `distance` | network latency, either within a building or across a country |
//! | `swarm` | the kinds of faults, the delays and the batch limit that a seed enables |
//! | `nemesis`, `fault`, `links`, `transitions` | the schedule of faults, derived from the seed |
//! | `coverage` | the rare states that a long run must reach |
//! | `gray` | tests that writes resume when a node keeps running with a faulty disk or port, and that the status reports it |
//! | `faulty_learner` | tests that a learner which sends arbitrary messages changes nothing outside its assignment |
//! | `progress` | checks that writes resume when only a majority is healed |
//! | `catching_up` | tests that a lagging node catches up across changes of leader and restarts |
//! | `script` | runs a cluster through a fixed sequence of faults |
//! | `elections` | tests how long the cluster has no leader, at different latencies |
//! | `latency` | tests how many round trips each request takes |
//! | `operator` | a simulated operator who replaces lost nodes through the API |
//! | `twin` | a clone of a node that runs while the original is running |
//! | `invariants` | conditions that must hold at every moment, one per file |
//! | `probes` | tests the readiness probes for load balancers |
//!
//! Three more modules come from `tests/testkit`:
//!
//! - `image` copies a data directory as a crash would leave it.
//! - `workload` has clients that send writes, reads and verification requests to every node.
//! - `check` checks the requests and responses that these clients recorded.
//!
//! The `turmoil` crate gives each host a runtime whose clock advances only with the simulation, and a network that drops, holds
//! and delays messages. `tests/testkit/simulated` replaces the other sources of nondeterminism: the log's I/O thread
//! becomes a task that takes simulated time, blocking work runs inline, and openraft's random numbers come from the seed.
//!
//! A simulated crash drops the host's runtime at the end of a simulation step, so all its tasks end at their current await
//! points. Data in the log's queue or in RocksDB's memory is lost, but data that was written to files survives, even without an
//! fsync. The loss of unsynced writes is tested by `scripts/faults/chaos --disks`, which simulates power failures on real file systems.
//!
//! Deliberately absent:
//!
//! - Duplicated and reordered messages within a connection, because nodes use TCP, which prevents both. Reordering still occurs
//!   between different connections, and duplicates still occur when callers retry requests.
//! - Paused nodes, because turmoil cannot stop the clock of a single host. `scripts/faults/chaos` tests them.

mod catching_up;
mod cluster;
mod coverage;
mod distance;
mod elections;
mod fault;
mod faulty_learner;
mod gray;
mod invariants;
mod latency;
mod links;
mod nemesis;
mod operator;
mod probes;
mod progress;
mod script;
mod swarm;
mod transitions;
mod twin;

use dancu_testkit::seeds;
use parking_lot::Mutex;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::process::Command;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, UNIX_EPOCH};
use std::{panic, thread};

use cluster::Cluster;
use coverage::RareState;
use dancu_testkit::check::history::Answer;
use dancu_testkit::check::judge as judge_record;
use dancu_testkit::workload::{Workload, WorkloadResult};
use distance::Distances;
use fault::{FAULTS, Fault};
use gray::Gray;
use invariants::Invariants;
use nemesis::Nemesis;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use swarm::Swarm;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use dancu_consensus::hooks;
use dancu_testkit::simulated;

/// Duration of a tick.
const TICK: Duration = Duration::from_millis(2);
/// The start of the hosts' clocks: January 2027, in every run.
const EPOCH: Duration = Duration::from_secs(1_800_000_000);
/// Simulated time during which faults are injected.
const FAULT_DURATION: Duration = Duration::from_secs(12);
/// Simulated time within which the cluster must be formed, and must have recovered after the last fault.
const TIMEOUT: Duration = Duration::from_secs(40);
/// Number of seeds in a normal run, starting from 1. Few, because a seed takes four times as long without optimization as in
/// `scripts/faults/simulate`.
const SEEDS: u64 = 10;
/// A run with this many seeds must reach every rare state.
const LONG_RUN: u64 = 1000;

const TEST: &str = "simulation::simulated_clusters_keep_their_promises";
/// The prefix of a seed's summary in the output.
const SUMMARY: &str = "summary: ";

/// The summary of a run.
#[derive(Default, Serialize, Deserialize)]
struct Summary {
    /// 1 if the hosts were far apart.
    far: u64,
    faults: BTreeMap<Fault, u64>,
    /// The number of runs that reached each rare state.
    rare_states: BTreeMap<RareState, u64>,
    leaders: u64,
    restarts: u64,
    /// Installed snapshots.
    installs: u64,
    /// ReadIndex rounds on followers and learners that were proven by votes.
    rounds_by_votes: u64,
    /// ReadIndex rounds on followers and learners that were proven by logs.
    rounds_by_logs: u64,
    /// Requests that got a response.
    operations: u64,
    /// Writes with an unknown outcome.
    unknown: u64,
}

impl Summary {
    /// Parses the printed summary.
    fn find(printed: &str) -> Self {
        let line =
            printed.lines().find_map(|line| line.split_once(SUMMARY)).expect("a run prints its summary");
        serde_json::from_str(line.1).expect("a summary")
    }

    fn add(&mut self, other: &Self) {
        for (fault, times) in &other.faults {
            *self.faults.entry(*fault).or_default() += times;
        }
        for (state, runs) in &other.rare_states {
            *self.rare_states.entry(*state).or_default() += runs;
        }
        self.far += other.far;
        self.leaders += other.leaders;
        self.restarts += other.restarts;
        self.installs += other.installs;
        self.rounds_by_votes += other.rounds_by_votes;
        self.rounds_by_logs += other.rounds_by_logs;
        self.operations += other.operations;
        self.unknown += other.unknown;
    }
}

/// The phase of a run.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    Forming,
    /// One gray failure lasts until its check is complete.
    Gray,
    InjectingFaults,
    /// One majority of the voters is healed, and all other faults last until writes have resumed.
    HealingMajority,
    /// Faults are over, and the clients continue until the cluster has recovered.
    Healing,
    /// The clients make their last reads, and the nodes catch up.
    Ending,
}

/// Creates the simulated network, without hosts.
fn network(seed: u64, random: &mut ChaCha8Rng) -> turmoil::Sim<'static> {
    turmoil::Builder::new()
        .rng_seed(seed)
        .epoch(UNIX_EPOCH + EPOCH)
        .tick_duration(TICK)
        .simulation_duration(Duration::from_secs(600))
        .min_message_latency(Duration::from_micros(200))
        .max_message_latency(Duration::from_millis(random.random_range(2..30)))
        .tcp_capacity(4096)
        .enable_random_order()
        .build()
}

/// Runs one seed. Returns the summary and the history of the clients.
fn run(seed: u64) -> Result<(Summary, WorkloadResult), String> {
    simulated::seed(seed);
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut sim = network(seed, &mut random);
    let cluster = Cluster::start(&mut sim, &mut random);
    let distances = Distances::draw(&cluster, &mut random);
    if distances.are_far() {
        distances.set(&sim, &cluster);
    }
    let phase = Rc::new(Cell::new(Phase::Forming));
    let told = Rc::new(RefCell::new(None));
    let orders = operator::Orders::default();
    let gray = Gray::draw(&cluster, distances.are_far(), &mut random);
    sim.client(
        "clients",
        clients(cluster.clone(), (seed, gray), phase.clone(), told.clone(), orders.clone()),
    );

    let twin = twin::Twin::add(&mut sim);
    let swarm = Swarm::draw(&mut random);
    tracing::info!(?swarm);
    hooks::set_delays(swarm::draw_delay);
    hooks::set_batch_limit(swarm.batch_limit);
    hooks::set_log_budget(swarm.log_budget);
    let mut nemesis = Nemesis::new(cluster.clone(), (distances, twin), orders, swarm, random);
    let mut invariants = Invariants::default();
    let mut entered = (phase.get(), sim.elapsed());
    loop {
        let stepped = sim.step();
        invariants.check(&cluster)?;
        let ended = stepped.map_err(|error| format!("a host ended: {error}"))?;
        if ended && cluster.has_converged() {
            break;
        }
        let now = sim.elapsed();
        if entered.0 != phase.get() {
            entered = (phase.get(), now);
        }
        let long = now - entered.1;
        match entered.0 {
            Phase::InjectingFaults if long < FAULT_DURATION => nemesis.step(&mut sim, now),
            Phase::InjectingFaults => {
                nemesis.heal_majority(&mut sim, now);
                phase.set(Phase::HealingMajority);
            }
            Phase::HealingMajority => nemesis.inject_scheduled(now),
            Phase::Healing => {
                nemesis.heal_all(&mut sim, now);
                if nemesis.is_over() && cluster.is_healthy() {
                    phase.set(Phase::Ending);
                }
            }
            Phase::Forming | Phase::Gray | Phase::Ending => {}
        }
        if entered.0 != Phase::InjectingFaults && long > TIMEOUT {
            return Err(format!(
                "liveness: {:?} after {} s: {}",
                entered.0,
                TIMEOUT.as_secs(),
                cluster.describe()
            ));
        }
    }
    let told = told.take().ok_or("the clients told nothing")?;
    cluster.check_same_state()?;
    let summary = check_history(&told, &cluster, &nemesis, &invariants)?;
    Ok((summary, told))
}

/// Forms the cluster, lets clients work until the end, and reads everything back.
async fn clients(
    cluster: Cluster,
    (seed, gray): (u64, Gray),
    phase: Rc<Cell<Phase>>,
    told: Rc<RefCell<Option<WorkloadResult>>>,
    orders: operator::Orders,
) -> turmoil::Result {
    operator::form(&cluster).await?;
    phase.set(Phase::Gray);
    let workload =
        Workload::start(&cluster.client_addresses(), &dancu_client::Certificates::default(), 1, seed)
            .with_streams();
    gray.check(&cluster).await?;
    phase.set(Phase::InjectingFaults);
    let until = async |wanted| {
        while phase.get() != wanted {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let working = async {
        until(Phase::HealingMajority).await;
        progress::check(&cluster).await?;
        phase.set(Phase::Healing);
        until(Phase::Ending).await;
        Ok::<_, String>(())
    };
    tokio::select! {
        biased;
        worked = working => worked?,
        never = operator::work(&cluster, &orders) => match never {},
    }
    *told.borrow_mut() = Some(workload.stop(true).await);
    Ok(())
}

/// Checks the history of the clients, and builds the summary.
fn check_history(
    told: &WorkloadResult,
    cluster: &Cluster,
    nemesis: &Nemesis,
    invariants: &Invariants,
) -> Result<Summary, String> {
    if let Some(strange) = told.strange.first() {
        return Err(format!("an answer that nothing explains: {strange}"));
    }
    if let Some(wrong) = told.judged.wrong.first() {
        return Err(wrong.what.clone());
    }
    for record in &told.history {
        if let Some(broken) = judge_record(record).broken {
            return Err(broken);
        }
    }
    let all = || told.history.iter().flatten();
    let unknown = all().filter(|one| one.answer == Answer::Unknown).count();
    Ok(Summary {
        far: nemesis.is_far().into(),
        faults: nemesis.made().clone(),
        rare_states: invariants.reached.iter().map(|state| (*state, 1)).collect(),
        leaders: invariants.leaders() as u64,
        restarts: cluster.restarts(),
        installs: cluster.total(|metrics| &metrics.snapshots_installed_total),
        rounds_by_votes: cluster.total(|metrics| &metrics.read_rounds_by_votes_total),
        rounds_by_logs: cluster.total(|metrics| &metrics.read_rounds_by_logs_total),
        operations: (all().count() - unknown) as u64,
        unknown: unknown as u64,
    })
}

/// Prints the nodes' logs with the simulated time, if `DANCU_LOG` is set to a log level.
fn print_logs_if_requested() {
    if let Ok(level) = std::env::var("DANCU_LOG") {
        let levels: Targets = level.parse().expect("DANCU_LOG is a level, or some as in openraft=debug,info");
        let timer: fn(&mut Writer<'_>) -> std::fmt::Result =
            |line| write!(line, "{:7.3}", turmoil::sim_elapsed().unwrap_or_default().as_secs_f64());
        let lines =
            tracing_subscriber::fmt::layer().with_timer(timer).with_ansi(false).with_writer(std::io::stderr);
        // Fails if an earlier run in this process has done it.
        drop(tracing_subscriber::registry().with(lines).with(levels).try_init());
    }
}

/// Whether there was a panic, which would otherwise go unnoticed in a task of a node.
static PANICKED: AtomicBool = AtomicBool::new(false);

/// Calls `run`, and turns a panic in a node into an error. Call it only once per process, because tokio's global counters
/// influence its scheduling.
fn run_catching_panics<T: Send + 'static>(seed: u64, run: fn(u64) -> Result<T, String>) -> Result<T, String> {
    print_logs_if_requested();
    let usual = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        PANICKED.store(true, Ordering::Relaxed);
        usual(info);
    }));
    // A new thread, which has not used random numbers yet.
    let outcome =
        thread::spawn(move || run(seed)).join().unwrap_or_else(|_| Err("the harness panicked".to_owned()));
    if PANICKED.load(Ordering::Relaxed) {
        return Err("something panicked".to_owned());
    }
    outcome
}

/// Runs a seed of a test in a separate process, and returns its output.
fn run_in_child(test: &str, seed: u64, variables: &[(&str, &str)]) -> Result<String, String> {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args([test, "--exact", "--include-ignored", "--nocapture"]).env("DANCU_SEED", seed.to_string());
    command.envs(variables.iter().copied());
    let output = command.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(printed);
    }
    Err(format!("{printed}\n{}", String::from_utf8_lossy(&output.stderr)))
}

/// All guarantees hold under the faults of every seed, and the cluster recovers afterward. `DANCU_SEED` runs a single seed, and
/// prints the nodes' logs if `DANCU_LOG` is set to a log level. `DANCU_SEEDS` runs that many seeds, starting at a random one.
/// Without either variable, the seeds are always the same.
#[test]
#[ignore = "slow"]
fn simulated_clusters_keep_their_promises() {
    if let Some(seed) = seeds::given() {
        let (summary, told) =
            run_catching_panics(seed, run).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        println!("{SUMMARY}{}", serde_json::to_string(&summary).unwrap());
        if std::env::var_os("DANCU_HISTORY").is_some() {
            told.history.iter().flatten().for_each(|operation| println!("{operation}"));
        }
        return;
    }
    let (seeds, total) = (seeds::seeds(SEEDS), Mutex::new(Summary::default()));
    let (first, many) = (seeds.start, seeds.end - seeds.start);
    seeds::search(seeds, |seed| {
        run_in_child(TEST, seed, &[]).map(|printed| total.lock().add(&Summary::find(&printed)))
    });
    let total = total.into_inner();
    println!("{many} seeds from {first}: {}", serde_json::to_string(&total).unwrap());
    // A simulation in which nothing happens would prove nothing.
    let unreached: Vec<_> =
        RareState::ALL.iter().filter(|state| !total.rare_states.contains_key(state)).collect();
    assert!(many < LONG_RUN || unreached.is_empty(), "never reached: {unreached:?}");
    if many >= 50 {
        let missing: Vec<_> = FAULTS.iter().filter(|fault| !total.faults.contains_key(fault)).collect();
        assert!(missing.is_empty(), "never made: {missing:?}");
        assert!(
            total.far > many / 4 && total.far < many * 3 / 4,
            "{} of {many} runs at a distance",
            total.far
        );
        assert!(total.leaders > 2 * many, "{} leaders in {many} runs", total.leaders);
        assert!(total.installs > many / 5, "{} snapshots installed in {many} runs", total.installs);
        assert!(total.rounds_by_votes > many, "{} read rounds by votes", total.rounds_by_votes);
        assert!(total.rounds_by_logs > many, "{} read rounds by logs", total.rounds_by_logs);
        assert!(total.operations > 200 * many, "{} calls answered in {many} runs", total.operations);
    }
}

/// Failures are reproducible: the same seed gives the same run.
#[test]
#[ignore = "slow"]
fn a_seed_of_a_simulation_repeats_itself() {
    let run = || run_in_child(TEST, 7, &[("DANCU_HISTORY", "yes")]).unwrap_or_else(|why| panic!("{why}"));
    let (once, again) = (run(), run());
    assert!(once.lines().count() > 100, "{once}");
    for (one, other) in once.lines().zip(again.lines()).filter(|(line, _)| !line.contains("finished in")) {
        assert_eq!(one, other);
    }
}
