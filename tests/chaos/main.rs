//! The chaos test (`scripts/faults/chaos`). It runs five real node processes, injects faults, and checks every response.
//!
//! | Module | Purpose |
//! |---|---|
//! | `main` | Parses the command line, performs one run, and sets the exit code. |
//! | `lab` | Runs the cluster, and injects and heals each fault. |
//! | `fault` | Lists the kinds of fault. |
//! | `nemesis` | Schedules the faults. |
//! | `net` | Gives each node a network namespace. |
//! | `connections` | Resets, clogs and stalls single connections. |
//! | `backup` | Restores the backup at the end, and compares it with the cluster. |
//! | `disks` | Gives each node a disk that can lose power. |
//! | `strace` | Injects fsync failures and delays. |
//! | `install` | Kills a node while it installs a snapshot. |
//! | `liveness` | Checks that writes resume while one node is running but impaired, and that cluster status shows the fault. |
//! | `verdict` | Runs the linearizability checkers, and determines whether the run did enough work to be conclusive. |
//! | `report` | Writes report.md, summary.json and any call histories that failed the linearizability check. |
//! | `timeline` | Draws the run as an SVG chart. |
//! | `picture` | Shows the live view on the terminal. |
//! | `watch` | Tracks the leader and each node's progress. |
//! | `resources` | Tracks resource usage and detects leaks. |
//! | `power_log` | Tests that a standalone Raft log survives power cuts. |
//! | `read_rounds` | Counts the ReadIndex rounds of linearizable reads, by how each round was confirmed. |
//!
//! The clients and the checkers are shared with the integration tests: `tests/testkit/workload` and `tests/testkit/check`.
//!
//! Exit codes: 0 if all guarantees held, 1 if one was violated, 2 for an invalid command line, and 3 if the run was inconclusive.

#![allow(clippy::unwrap_used, clippy::print_stdout, clippy::print_stderr)]

mod backup;
mod command;
mod connections;
mod disks;
mod fault;
mod install;
mod lab;
mod liveness;
mod nemesis;
mod net;
mod picture;
mod power_log;
mod read_rounds;
mod report;
mod resources;
mod strace;
mod timeline;
mod verdict;
mod watch;

use std::any::Any;
use std::io::IsTerminal as _;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use dancu_harness::{Cluster, TIMEOUT};
use dancu_testkit::workload::Workload;
use fault::{FAULTS, Fault, Needs};
use futures::FutureExt as _;
use lab::{Lab, RunError};
use nemesis::Nemesis;
use picture::Board;
use rand::SeedableRng as _;
use rand_chacha::ChaCha8Rng;
use read_rounds::ReadRounds;
use report::Run;
use resources::Resources;
use tokio::task::JoinSet;
use verdict::{Outcome, RunActivity, Verdict, judge};
use watch::Watch;

/// The number of client groups, with eight clients each.
const GROUPS: u32 = 3;

/// Run five nodes under faults, and check every answer.
#[derive(Parser)]
#[command(name = "scripts/faults/chaos", after_help = list())]
struct Arguments {
    /// Duration of the faults in seconds.
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Run a soak of this many hours instead, for example 0.5: in its second half no fault ends a process, so that
    /// growth is a leak.
    #[arg(long, conflicts_with = "seconds")]
    hours: Option<f64>,
    /// Seed of the faults and the calls [default: random].
    #[arg(long)]
    seed: Option<u64>,
    /// Names of the faults to inject [default: all possible ones].
    #[arg(long, value_delimiter = ',')]
    faults: Vec<Fault>,
    /// Use a network namespace for each node, so that links can be cut. Needs root.
    #[arg(long)]
    netns: bool,
    /// Run the nodes without network latency. By default it is 5 to 80 ms, as between cities and provinces.
    #[arg(long)]
    near: bool,
    /// Also use a separate disk for each node, so that its power can be cut. Needs root; implies --netns.
    #[arg(long)]
    disks: bool,
    /// Folder for the report.
    #[arg(long, default_value = "target/chaos")]
    output: PathBuf,
    /// Print the outcome as JSON.
    #[arg(long)]
    json: bool,
}

/// The list of faults for the help text.
fn list() -> String {
    let needs = |needs| match needs {
        Needs::Nothing => "",
        Needs::Net => "  (--netns)",
        Needs::Disks => "  (--disks)",
    };
    let line = |(_, name, what, about): &(Fault, &str, Needs, &str)| {
        format!("  {name:13} {about}{}\n", needs(*what))
    };
    format!("Faults:\n{}", FAULTS.iter().map(line).collect::<String>())
}

impl Arguments {
    /// The requested faults, or an error if the environment does not support one of them.
    fn chosen(&self) -> Result<Vec<Fault>, String> {
        let can = |fault: &Fault| match fault.needs() {
            Needs::Nothing => true,
            Needs::Net => self.netns || self.disks,
            Needs::Disks => self.disks,
        };
        if self.faults.is_empty() {
            return Ok(FAULTS.iter().map(|row| row.0).filter(can).collect());
        }
        match self.faults.iter().find(|fault| !can(fault)) {
            Some(fault) if fault.needs() == Needs::Net => Err(format!("{fault} needs --netns")),
            Some(fault) => Err(format!("{fault} needs --disks")),
            None => Ok(self.faults.clone()),
        }
    }

    /// The duration of the faults.
    fn length(&self) -> Duration {
        self.hours.map_or(Duration::from_secs(self.seconds), |hours| Duration::from_secs_f64(hours * 3600.0))
    }

    /// The command that reproduces the run.
    fn command(&self, seed: u64) -> String {
        let mut command = match self.hours {
            Some(hours) => format!("scripts/faults/chaos --hours {hours} --seed {seed}"),
            None => format!("scripts/faults/chaos --seconds {} --seed {seed}", self.seconds),
        };
        let flags =
            [(" --near", self.near), (" --netns", self.netns && !self.disks), (" --disks", self.disks)];
        for (flag, on) in flags {
            command += if on { flag } else { "" };
        }
        if !self.faults.is_empty() {
            let names: Vec<String> = self.faults.iter().map(Fault::to_string).collect();
            command += &format!(" --faults {}", names.join(","));
        }
        command
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let faults = match arguments.chosen() {
        Ok(faults) => faults,
        Err(error) => {
            eprintln!("scripts/faults/chaos: {error}");
            return ExitCode::from(2);
        }
    };
    match run(&arguments, faults).await {
        Ok(Verdict::Ok) => ExitCode::SUCCESS,
        Ok(Verdict::Broken) => ExitCode::FAILURE,
        Ok(Verdict::Rejected) => ExitCode::from(3),
        Err(error) => {
            eprintln!("scripts/faults/chaos: the harness failed: {error}");
            ExitCode::from(3)
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "a seed that is printed")]
async fn run(arguments: &Arguments, faults: Vec<Fault>) -> std::io::Result<Verdict> {
    let seed = arguments.seed.unwrap_or_else(rand::random);
    let command = arguments.command(seed);
    eprintln!("repeat with: {command}");
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let net = arguments.netns || arguments.disks;
    let mut lab = Lab::build(!arguments.near, net, arguments.disks, &mut random).await?;
    let names: Vec<String> = lab.cluster.fleet.nodes.iter().map(|node| node.name().to_owned()).collect();
    let addresses = lab.cluster.fleet.client_addresses();
    let workload = Workload::start(&addresses, &dancu_harness::shown(), GROUPS, seed).with_streams();
    let begun = workload.begun();
    let end = begun + arguments.length();
    let calm = arguments.hours.map(|_| arguments.length() / 2);
    let (mut tasks, board) = (JoinSet::new(), Board::default());
    let watch = Watch::start(&addresses, begun, &mut tasks);
    let resources = Resources::start(&lab.cluster, begun, watch.clone(), &mut tasks);
    let read_rounds = ReadRounds::start(&lab.cluster, &mut tasks);
    if std::io::stderr().is_terminal() && !arguments.json {
        picture::draw(&names, (begun, end), watch.clone(), board.clone(), workload.tally(), &mut tasks);
    }

    let calm_from = calm.map(|calm| begun + calm);
    let mut nemesis = Nemesis::new(faults.clone(), begun, calm_from, watch.clone(), random);
    let faults_made = AssertUnwindSafe(nemesis.run(&mut lab, end, |active| board.show(active)));
    // The harness panics if a wait times out, which counts as a violation too.
    let ended =
        faults_made.catch_unwind().await.unwrap_or_else(|panic| Err(RunError::Broken(message(&*panic))));
    let (table, leaks) = resources.judge(&names, calm.map(|calm| calm.as_secs_f64()));
    let tally = workload.tally();
    let mut told = workload.stop(ended.is_ok()).await;
    let (mut broken, mut lacking, mut restored) = (leaks, Vec::new(), None);
    match ended {
        Ok(()) => {
            broken.extend(check_convergence(&lab.cluster).await.err());
            restored =
                backup::check(&lab.cluster, lab.folder.path()).await.map_err(|why| broken.push(why)).ok();
        }
        Err(RunError::Broken(what)) => broken.push(what),
        Err(RunError::Harness(what)) => lacking.push(format!("the harness failed: {what}")),
    }
    tasks.shutdown().await;
    let seconds = begun.elapsed().as_secs_f64();
    let leaders = std::mem::take(&mut watch.look().leaders);
    let past = &nemesis.past[..];
    let leader_changes = leaders.len().saturating_sub(1);
    let made = RunActivity { past, wanted: &faults, leader_changes, seconds };
    let mut outcome = judge(&mut told, &tally, &made, (broken, lacking));
    (outcome.resources, outcome.restored_revision) = (table, restored);
    outcome.read_rounds = read_rounds.counts();
    let outcome = &outcome;
    let lines = &lab.lines;
    let run = Run {
        command: &command,
        seconds,
        names: &names,
        lines,
        told: &told,
        past,
        leaders: &leaders,
        outcome,
    };
    run.write(&arguments.output)?;
    std::fs::write(arguments.output.join("resources.csv"), resources.to_csv(&names))?;
    if outcome.verdict == Verdict::Broken {
        for node in &lab.cluster.fleet.nodes {
            std::fs::copy(node.log_file(), arguments.output.join(format!("{}.log", node.name())))?;
        }
    }
    tell(arguments, &run, outcome)?;
    Ok(outcome.verdict)
}

/// The message of a panic.
fn message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("a panic").to_owned()
}

/// Checks that all nodes converge to the same state: the same revision, digest of all rows and hash chain.
async fn check_convergence(cluster: &Cluster) -> Result<(), String> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let mut found = Vec::new();
        for node in 0..cluster.fleet.nodes.len() {
            let digest = cluster.only(node).digest(0).await.map_err(|error| error.to_string())?;
            let chain = cluster.status(node).await.chain_hash;
            found.push((digest.revision, digest.state_sha256, chain));
        }
        if found.iter().all(|one| *one == found[0]) {
            return Ok(());
        }
        if Instant::now() > deadline {
            let short = |(revision, sha256, chain): &(u64, String, String)| {
                format!("revision {revision} digest {sha256:.12} chain {chain:.12}")
            };
            let lines: Vec<String> = found.iter().map(short).collect();
            return Err(format!("the nodes hold different states: {}", lines.join("; ")));
        }
    }
}

fn tell(arguments: &Arguments, run: &Run<'_>, outcome: &Outcome) -> std::io::Result<()> {
    if arguments.json {
        println!("{}", serde_json::to_string_pretty(outcome)?);
        return Ok(());
    }
    for (what, value) in run.counts() {
        println!("{what:24} {value}");
    }
    for reason in &outcome.reasons {
        println!("! {reason}");
    }
    let verdict = match outcome.verdict {
        Verdict::Ok => "OK",
        Verdict::Broken => "BROKEN",
        Verdict::Rejected => "REJECTED: the run was inconclusive",
    };
    println!("{verdict}   report: {}", arguments.output.join("report.md").display());
    Ok(())
}
