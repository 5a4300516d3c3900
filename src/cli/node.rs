//! `dancu node`: runs one node until it is stopped.

use std::path::PathBuf;
use std::process::ExitCode;

use dancu_runtime::config::NodeConfig;
use dancu_runtime::telemetry;
use dancu_ui::Failure;
use dancu_ui::language::localize;
use dancu_ui::signal::stop_signal;

use super::service_manager;
use super::serving::Serving;

/// Options of the node.
#[derive(clap::Args)]
pub struct Args {
    /// Configuration file of the node; see the samples in cluster/
    #[arg(long, short)]
    config: PathBuf,
}

/// Runs the node until SIGTERM or SIGINT. A second signal terminates it immediately.
///
/// # Errors
/// An input failure for an invalid configuration, or a fault for problems with ports, directories and disks.
pub async fn run(args: Args) -> Result<ExitCode, Failure> {
    let config = NodeConfig::load(&args.config).map_err(|error| Failure::Input(localize(error.message())))?;
    telemetry::init(&config.log).map_err(Failure::input)?;
    let stopping = stop_signal();
    tokio::pin!(stopping);
    let name = config.name.clone();
    let manager = service_manager::start_reporting();
    let mut serving = tokio::select! {
        started = Serving::start(config) => started?,
        signalled = &mut stopping => return signalled.map(|()| ExitCode::SUCCESS),
    };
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
