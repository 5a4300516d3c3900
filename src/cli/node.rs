//! `dancu node`: runs one node until it is stopped.

use std::path::PathBuf;
use std::process::ExitCode;

use dancu_runtime::config::NodeConfig;
use dancu_runtime::telemetry;
use dancu_ui::Failure;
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

/// Runs the node until SIGTERM or SIGINT; a second signal ends it at once.
///
/// # Errors
/// An input failure for the configuration, a fault for ports, folders and disks.
pub async fn run(args: Args) -> Result<ExitCode, Failure> {
    let config = NodeConfig::load(&args.config).map_err(Failure::input)?;
    telemetry::init(&config.log).map_err(Failure::input)?;
    let stopping = stop_signal();
    tokio::pin!(stopping);
    let name = config.name.clone();
    let manager = service_manager::inform();
    let mut serving = tokio::select! {
        started = Serving::start(config) => started?,
        signalled = &mut stopping => return signalled.map(|()| ExitCode::SUCCESS),
    };
    tracing::info!(name, version = env!("CARGO_PKG_VERSION"), "serving");
    // Without a service manager there is no receiver.
    let _ = manager.send(serving.node().clone());
    let outcome = tokio::select! {
        signalled = &mut stopping => signalled,
        failure = serving.broken() => Err(failure),
    };
    tracing::info!("stopping");
    serving.stop().await;
    tracing::info!("stopped");
    outcome.map(|()| ExitCode::SUCCESS)
}
