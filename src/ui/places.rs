//! The administrative units by which this process reads and prints addresses: the built-in ones, as amended by the cluster that it
//! talks to.

use dancu_client::{Client, ClientError};
use dancu_domain::units::Map;
use dancu_proto::registry::Amendment;
use parking_lot::RwLock;

static MAP: RwLock<Option<&'static Map>> = RwLock::new(None);

/// The map that was learned last, or else the built-in one.
pub fn map() -> &'static Map {
    MAP.read().unwrap_or_else(Map::base)
}

/// Uses these amendments from now on.
pub fn adopt(amendments: &[Amendment]) {
    *MAP.write() = Some(Map::of(amendments));
}

/// Asks the cluster for its amendments, and uses them from now on.
///
/// # Errors
/// Those of the call; a node of release 0.6.0 does not have it. The map then stays as it is.
pub async fn learn(client: &Client) -> Result<(), ClientError> {
    adopt(&client.list_amendments().await?.amendments);
    Ok(())
}
