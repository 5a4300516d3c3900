//! Test hooks inside the product: failpoints, injected bugs, a simulated network and disk, deliberate corruption of a node's
//! database, and fuzz targets for the decoders. Production code calls only the hooks for failpoints and injected bugs. In a
//! production build, those hooks do nothing.

pub(crate) mod defect;
#[doc(hidden)]
pub mod failpoint;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzz;
#[cfg(test)]
pub(crate) mod simulated;

use std::sync::Arc;

use dancu_runtime::config::NodeConfig;
use dancu_runtime::metrics::Metrics;

use crate::raft::stores;
use crate::storage::state;
pub use crate::storage::state::Wrong;

/// Falsifies the state of a stopped node.
///
/// # Errors
/// A description of the problem, if the node's data directory is unusable.
pub async fn falsify(config: &NodeConfig, wrong: Wrong) -> Result<(), String> {
    let (log, state) =
        stores::open(config, &Arc::new(Metrics::new())).await.map_err(|error| error.to_string())?;
    let falsified = state::falsify(&state, wrong);
    log.close();
    falsified.map_err(|error| error.to_string())
}
