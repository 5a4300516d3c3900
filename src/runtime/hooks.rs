//! The test hooks through which a simulation controls storage. They are active only in builds with debug assertions.

use std::path::Path;
use std::sync::OnceLock;

use futures::future::BoxFuture;

/// Waits for as long as a simulated fsync in a directory takes.
pub type SyncDelay = fn(&Path) -> BoxFuture<'_, ()>;

static SYNC_DELAY: OnceLock<SyncDelay> = OnceLock::new();

/// Whether the caller runs on a simulated host.
#[inline]
pub fn is_simulated() -> bool {
    cfg!(debug_assertions) && crate::machine::simulation().is_some_and(|simulation| (simulation.active)())
}

/// Installs the delay for the lifetime of the process. Only the first call has an effect.
pub fn set_sync_delay(delay: SyncDelay) {
    SYNC_DELAY.get_or_init(|| delay);
}

/// Waits for the installed [`SyncDelay`].
pub async fn sync_delay(directory: &Path) {
    if let Some(delay) = SYNC_DELAY.get() {
        delay(directory).await;
    }
}
