//! `dancu bench`: generates load on a cluster, and measures throughput, latency and resource usage.
//!
//! This file defines the command line. The submodules are:
//!
//! * `site` provides the cluster under test: an existing one, or node processes on this machine.
//! * `people` generates and imports the people that requests refer to.
//! * `skew` determines how requests are distributed over those people.
//! * `operation` has the operations that use unary gRPC calls.
//! * `stream` has the operations that use gRPC streams, with many requests in flight.
//! * `load` is the generic load generator, which sends operations and records latencies and errors.
//! * `counters` reads resource usage from the nodes' metrics.
//! * `runner` executes one run, and reads the metrics before and after it.
//! * `report` formats the results as a table or as JSON.
//!
//! Each call is a single attempt with a deadline. The benchmark uses the generated gRPC clients, because the retries of
//! [`dancu_client`] would hide errors and delays. Every response is checked, so that a fast but wrong response does not count as
//! a success. The benchmark counts an error if a verification of personal data reports a mismatch, if a write changes nothing,
//! or if a person is not found. Errors are counted by reason, and any error results in exit code 1.
//!
//! The simulated clients share a few HTTP/2 connections. The report includes the CPU time of the load generator, because it
//! competes with the nodes for CPU if they run on the same machine.
//!
//! Deliberately absent: comparison with other systems (see `tests/benches`), and profiling of the nodes.

mod counters;
pub mod load;
mod operation;
mod people;
mod report;
mod runner;
mod site;
mod skew;
mod stream;

use std::process::ExitCode;

use dancu_domain::population::PEOPLE;
use dancu_ui::Failure;
use dancu_ui::connect::{Connect, Freshness, number};
use dancu_ui::output::{Output, yes_or_no};
use dancu_ui::signal::stop_signal;
use indicatif::ProgressBar;
use serde_json::json;

use self::operation::Operation;
use self::report::Run;
use self::runner::Runner;
use self::site::{Local, Site, Target};
use self::skew::Skew;
use crate::version::{IS_OPTIMIZED, UNOPTIMIZED};

/// Options of the benchmark.
#[derive(clap::Args)]
pub struct Args {
    /// The operations, in one run each
    #[arg(default_value = "verify")]
    operations: Vec<Operation>,
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    local: Local,
    #[command(flatten)]
    freshness: Freshness,
    #[command(flatten)]
    how: How,
}

/// Intensity, duration, and people.
#[derive(clap::Args)]
struct How {
    /// Number of logical clients, each with one call in flight; several numbers, separated by commas, give one run each
    #[arg(long, short, value_delimiter = ',', default_value = "64", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    clients: Vec<u32>,
    /// Number of HTTP/2 connections that the clients share
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    connections: u32,
    /// Open loop: this many calls per second of all clients together (on streams: requests), at equal intervals; latency is
    /// measured from the time at which a call was due. Without this option, the loop is closed: each client sends its next
    /// call after a response
    #[arg(long, value_parser = |text: &str| number(text, 0.001..=10_000_000.0))]
    rate: Option<f64>,
    /// Measured duration of a run in seconds
    #[arg(long, short, default_value_t = 10.0, value_parser = duration)]
    seconds: f64,
    /// Warm-up time of a run in seconds
    #[arg(long, default_value_t = 2.0, value_parser = duration)]
    warm_up: f64,
    /// The nodes to which the load is sent
    #[arg(long, default_value = "all")]
    target: Target,
    /// Number of people in the requests: the first ones of the synthetic population of --seed
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u64).range(100..=PEOPLE))]
    people: u64,
    /// Seed of the population and of all random choices
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Do not import the people: fail if they are missing
    #[arg(long)]
    existing: bool,
    /// Distribution of requests over people: uniform, zipf (exponent 0.99) or zipf=S
    #[arg(long, default_value = "uniform", value_parser = Skew::parse)]
    skew: Skew,
    /// Query this many people, drawn uniformly at random from all --people, one after another. With a sample that is
    /// larger than the number of requests, a run over a large population finds hardly anybody in a node's caches
    #[arg(long, conflicts_with = "skew", value_parser = clap::value_parser!(u64).range(100..=10_000_000))]
    sample: Option<u64>,
    /// Seed of the sample; use a new one for each run
    #[arg(long, default_value_t = 1, requires = "sample")]
    sample_seed: u64,
    /// People per call or chunk, and requests in flight per stream
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    batch: u32,
    /// Percentage of writes in a mixed load
    #[arg(long, default_value_t = 5.0, value_parser = |text: &str| number(text, 0.0..=100.0))]
    write_share: f64,
    /// Import: stop after this many people instead of after --seconds, without a warm-up
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=PEOPLE))]
    import_count: Option<u64>,
}

fn duration(text: &str) -> Result<f64, String> {
    number(text, 0.0..=86_400.0)
}

/// Runs the benchmark; exit code 0 if every call got the expected response, 1 if not.
///
/// # Errors
/// See [`Failure`]: when the cluster cannot be reached or prepared.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    tokio::select! {
        outcome = bench(&args, output) => outcome,
        signalled = stop_signal() => signalled.map(|()| ExitCode::from(130)),
    }
}

async fn bench(args: &Args, output: &Output) -> Result<ExitCode, Failure> {
    if !IS_OPTIMIZED {
        dancu_ui::errln!("dancu: {UNOPTIMIZED}");
    }
    let progress = ProgressBar::no_length();
    let site = Site::find(&args.local, &args.connect).await?;
    let runner = Runner::prepare(site, (&args.connect, &args.freshness), &args.how, &progress).await?;
    let mut runs = Vec::new();
    for &operation in &args.operations {
        for &clients in &args.how.clients {
            runs.push(runner.run(operation, clients).await?);
        }
    }
    progress.finish_and_clear();
    output.result(
        || json!({ "optimized": IS_OPTIMIZED, "runs": runs.iter().map(Run::json).collect::<Vec<_>>() }),
        || report::text(&runs),
    )?;
    let clean = runs.iter().all(|run| run.errors() == 0 && run.measured.operations() > 0);
    Ok(yes_or_no(clean))
}
