//! `dancu node`: runs one node until it is stopped. The submodule `check` implements the options that only inspect a node.

mod check;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use dancu_runtime::config::{Environment, NodeConfig};
use dancu_runtime::telemetry;
use dancu_ui::Failure;
use dancu_ui::language::localize;
use dancu_ui::output::Output;
use dancu_ui::signal::stop_signal;

use super::serving::Serving;
use super::{reload, service_manager};

/// Options of the node.
#[derive(clap::Args)]
pub struct Args {
    /// Configuration file of the node; see the samples in cluster/
    ///
    /// Environment variables override its settings, and can replace it: DANCU_NAME sets name, and DANCU_LOG_LEVEL sets level in
    /// the table log.
    #[arg(long, short)]
    config: Option<PathBuf>,
    /// Validate the configuration, certificates and keys, and exit; changes nothing, and works while the node runs
    #[arg(long)]
    check: bool,
    /// Exit with code 0 if the running node with this configuration is ready, and 1 if not: for container health checks
    #[arg(long, conflicts_with = "check")]
    ready: bool,
}

/// Runs the command.
///
/// # Errors
/// An input failure for an invalid configuration, or a fault for problems with ports, directories and disks.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    if args.check {
        check::validate(&load(args.config.as_deref())?, &Environment::current(), output)
    } else if args.ready {
        check::probe(&load(args.config.as_deref())?, output).await
    } else {
        serve(args.config).await
    }
}

pub(crate) fn load(file: Option<&Path>) -> Result<NodeConfig, Failure> {
    Environment::current().load(file).map_err(|error| Failure::Input(localize(error.message())))
}

/// Runs the node until SIGTERM or SIGINT. A second signal terminates it immediately.
///
/// # Errors
/// As [`run`].
pub async fn serve(file: Option<PathBuf>) -> Result<ExitCode, Failure> {
    let hangups = reload::Hangups::listen()?;
    let config = load(file.as_deref())?;
    telemetry::init(&config.log).map_err(Failure::input)?;
    let environment = Environment::current();
    let variables = environment.used().join(" ");
    if !variables.is_empty() {
        tracing::info!(variables, "using settings from the environment");
    }
    for variable in check::ignored_variables(&environment, &config) {
        tracing::warn!(variable, "this environment variable is not a setting, and has no effect");
    }
    if !crate::version::IS_OPTIMIZED {
        tracing::warn!("{}", crate::version::UNOPTIMIZED);
    }
    let stopping = stop_signal();
    tokio::pin!(stopping);
    let name = config.name.clone();
    let manager = service_manager::start_reporting();
    let mut serving = tokio::select! {
        started = Serving::start(config) => started?,
        signalled = &mut stopping => return signalled.map(|()| ExitCode::SUCCESS),
    };
    hangups.reload(&serving, move || environment.load(file.as_deref()));
    tracing::info!(name, version = env!("CARGO_PKG_VERSION"), "serving");
    // The send fails if there is no service manager.
    let _ = manager.send(serving.node().clone());
    let outcome = tokio::select! {
        signalled = &mut stopping => signalled,
        failure = serving.wait_for_failure() => Err(failure),
    };
    tracing::info!("stopping");
    serving.stop().await;
    tracing::info!("stopped");
    outcome.map(|()| ExitCode::SUCCESS)
}
