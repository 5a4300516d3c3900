//! `dancu demo`: demonstrates the features and the fault tolerance of a cluster in about three minutes, with real node processes
//! on loopback.
//!
//! This file starts the nodes, runs the steps in order, and prints the narration and the report. `steps.rs` has one function for
//! each step. `uses.rs` has the step that demonstrates the use cases of a population registry, and `commune.rs` the one for change
//! requests.

mod commune;
mod steps;
mod uses;

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::builder::styling::{AnsiColor, Style};
use dancu_client::{Client, ClientOptions};
use dancu_domain::population::Population;
use dancu_proto::cluster::NodeState;
use dancu_proto::registry::{Person, PersonKey};
use dancu_runtime::config::Role;
use dancu_ui::Failure;
use dancu_ui::output::{Output, line, yes_or_no};
use dancu_ui::signal::stop_signal;
use serde_json::{Map, Value};

use super::bootstrap;
use super::fleet::load::Load;
use super::fleet::{Fleet, Issuer};
use crate::version::{IS_OPTIMIZED, UNOPTIMIZED};

/// Options of the demo.
#[derive(clap::Args)]
pub struct Args {
    /// Number of people to import
    #[arg(long, default_value_t = 100_000)]
    count: u64,
    /// Seed of the synthetic population
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Keep the nodes' directories, configurations and logs here [default: a temporary directory, deleted at the end]
    #[arg(long)]
    keep: Option<PathBuf>,
    /// A program that verifies a receipt, called with the receipt file and the key set file
    #[arg(long, value_name = "PROGRAM")]
    receipt_check: Option<PathBuf>,
}

/// Runs the demo; 0 if all its expectations were met, 1 if not.
///
/// # Errors
/// See [`Failure`]: if a step could not run.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    if !IS_OPTIMIZED {
        dancu_ui::errln!("dancu: {UNOPTIMIZED}; a smaller --count shortens the demo");
    }
    let (folder, temporary) = super::folder(args.keep.as_deref())?;
    tokio::select! {
        outcome = run_steps(&args, &folder, output) => {
            if outcome.is_err() && let Some(temporary) = temporary {
                dancu_ui::errln!("dancu: the nodes' logs are kept in {}", temporary.keep().display());
            }
            outcome
        }
        signalled = stop_signal() => signalled.map(|()| ExitCode::from(130)),
    }
}

async fn run_steps(args: &Args, folder: &Path, output: &Output) -> Result<ExitCode, Failure> {
    let begun = Instant::now();
    let mut narrator = Narrator::new(output.is_json());
    let mut demo = Demo::start(folder)?;
    demo.form(&mut narrator).await?;
    demo.import(&mut narrator, args.count, args.seed).await?;
    demo.verify(&mut narrator).await?;
    demo.write_here_read_there(&mut narrator).await?;
    demo.audit_trail(&mut narrator).await?;
    demo.receipt(&mut narrator, args.receipt_check.as_deref()).await?;
    demo.uses(&mut narrator).await?;
    demo.commune(&mut narrator).await?;
    let load = demo.load()?;
    demo.kill_leader(&mut narrator, &load).await?;
    demo.add_province(&mut narrator, &load).await?;
    let acks = load.stop().await?;
    demo.read_back(&mut narrator, &acks).await?;
    demo.stop(&mut narrator)?;

    let seconds = begun.elapsed().as_secs_f64();
    let report = demo.report();
    let broken = narrator.broken();
    output.result(
        || serde_json::json!({ "held": broken.is_empty(), "broken": broken, "seconds": seconds, "figures": report }),
        || match broken {
            [] => format!("\nAll checks passed, in {seconds:.0} s."),
            broken => format!("\nFAILED:\n  {}", broken.join("\n  ")),
        },
    )?;
    Ok(yes_or_no(broken.is_empty()))
}

/// Prints the demo's narration and records failed expectations.
pub struct Narrator {
    quiet: bool,
    colours: bool,
    step: u32,
    broken: Vec<String>,
}

impl Narrator {
    /// Creates a narrator. With `quiet`, it prints nothing and only records failures.
    pub fn new(quiet: bool) -> Self {
        let colours = io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
        Self { quiet, colours, step: 0, broken: Vec::new() }
    }

    /// Begins a numbered step.
    ///
    /// # Errors
    /// When standard output cannot be written.
    pub fn step(&mut self, title: &str) -> Result<(), Failure> {
        self.step += 1;
        let heading = format!("{}. {title}", self.step);
        self.say(&format!("\n{}", self.paint(Style::new().bold(), &heading)))
    }

    /// Prints a message.
    ///
    /// # Errors
    /// When standard output cannot be written.
    pub fn say(&self, text: &str) -> Result<(), Failure> {
        if self.quiet { Ok(()) } else { line(text) }
    }

    /// Prints an expectation and its result, and records a failure.
    ///
    /// # Errors
    /// When standard output cannot be written.
    pub fn check(&mut self, passed: bool, text: &str) -> Result<(), Failure> {
        let (mark, colour) = if passed { ("✓", AnsiColor::Green) } else { ("✗", AnsiColor::Red) };
        if !passed {
            self.broken.push(text.to_owned());
        }
        self.say(&format!("   {} {text}", self.paint(colour.on_default().bold(), mark)))
    }

    /// The failed expectations.
    pub fn broken(&self) -> &[String] {
        &self.broken
    }

    fn paint(&self, style: Style, text: &str) -> String {
        if self.colours { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }
}

/// Timeout for a step that waits for a node.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The demo's nodes and the results so far.
pub struct Demo {
    /// The node processes.
    fleet: Fleet,
    /// The directory with the nodes' files.
    folder: PathBuf,
    /// A client for each node.
    clients: Vec<Client>,
    /// Issues the certificates.
    issuer: Arc<Issuer>,
    /// The synthetic population and the number of people imported from it.
    population: Option<(Population, u64)>,
    /// People whom the two provinces wrote and verified, with their current records.
    written: Vec<(PersonKey, Person)>,
    /// The measurements of the steps so far.
    report: Map<String, Value>,
}

impl Demo {
    /// Starts five node processes, without forming a cluster.
    pub fn start(folder: &Path) -> Result<Self, Failure> {
        let binary = std::env::current_exe().map_err(Failure::fault)?;
        let mut fleet = Fleet::new(&binary, folder);
        let issuer = Issuer::of(&folder.join("certs"), "demo").map_err(Failure::fault)?;
        let issuer = Arc::new(issuer);
        fleet.secure(issuer.clone());
        for number in 1..=3 {
            fleet.spawn(&format!("central-{number}"), Role::Central).map_err(Failure::fault)?;
        }
        for name in ["ha-noi", "an-giang"] {
            fleet.spawn(name, Role::Provincial).map_err(Failure::fault)?;
        }
        let folder = folder.to_path_buf();
        Ok(Self {
            fleet,
            issuer,
            folder,
            clients: Vec::new(),
            population: None,
            written: Vec::new(),
            report: Map::new(),
        })
    }

    /// The measurements of the steps so far.
    pub fn report(&self) -> &Map<String, Value> {
        &self.report
    }

    /// Starts writers at all nodes.
    pub fn load(&self) -> Result<Load, Failure> {
        let addresses = self.fleet.client_addresses();
        Load::start(8, |number| {
            let mut endpoints = addresses.clone();
            let turn = usize::try_from(number).unwrap_or(0) % endpoints.len();
            endpoints.rotate_left(turn);
            let certificates = self.fleet.certificates.clone();
            let agency_id = "demo".to_owned();
            let options = ClientOptions { agency_id, certificates, ..ClientOptions::default() };
            Ok(Client::connect(endpoints, options)?)
        })
    }

    /// Stops all nodes.
    pub fn stop(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        let mut clean = true;
        for node in self.fleet.nodes.iter_mut().rev() {
            clean &= node.stop(TIMEOUT).map_err(Failure::fault)?.success();
        }
        if clean { Ok(()) } else { narrator.check(false, "all nodes shut down cleanly") }
    }

    /// The index of the leader.
    async fn leader(&self) -> Result<usize, Failure> {
        let leader = bootstrap::poll(TIMEOUT, async || {
            for (place, client) in self.clients.iter().enumerate() {
                if bootstrap::local_status(client).await?.state() == NodeState::Leader {
                    return Ok(Some(place));
                }
            }
            Ok(None)
        });
        leader.await?.ok_or_else(|| Failure::Unavailable("there is no leader".to_owned()))
    }
}
