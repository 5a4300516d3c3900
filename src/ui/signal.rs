//! Handles the signals that stop a long-running command.

use tokio::signal::unix::{SignalKind, signal};

use super::Failure;

/// Waits for the first SIGINT or SIGTERM. After that, a second signal terminates the process immediately.
///
/// # Errors
/// If the signal handlers cannot be installed.
pub async fn stop_signal() -> Result<(), Failure> {
    let failed = |e| Failure::Fault(format!("cannot listen to signals: {e}"));
    let mut interrupt = signal(SignalKind::interrupt()).map_err(failed)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    let mut either = async move || {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    };
    either().await;
    tokio::spawn(async move {
        either().await;
        crate::errln!("dancu: stopped at once by a second signal; acknowledged writes are on disk");
        #[expect(clippy::exit, reason = "a second signal means to stop without waiting")]
        std::process::exit(130);
    });
    Ok(())
}
