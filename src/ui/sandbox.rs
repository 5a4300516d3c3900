//! Lets commands use the sandbox in the working directory, `dancu dev --sample`, without options for its certificates.

use std::path::{Path, PathBuf};

use crate::Failure;
use crate::failure::file_failure;

/// The default data directory of `dancu dev`.
pub const DIRECTORY: &str = "dancu-dev";

/// The file that marks a data directory as a complete sandbox. It lists the nodes' client addresses.
const MARKER: &str = "sandbox";

/// Whether a data directory has a complete sandbox.
pub fn is_at(data: &Path) -> bool {
    data.join(MARKER).exists()
}

/// Marks a data directory as a complete sandbox whose nodes have these client addresses.
///
/// # Errors
/// If the file cannot be written.
pub fn mark(data: &Path, addresses: &[String]) -> Result<(), Failure> {
    let file = data.join(MARKER);
    std::fs::write(&file, addresses.join("\n")).map_err(|error| file_failure("write", &file, &error))
}

/// The directories of the agency's, the operator's and the auditor's certificate of the sandbox in the working directory, if all
/// endpoints are its nodes.
pub(crate) fn certificates(endpoints: &[String]) -> Option<[PathBuf; 3]> {
    let data = Path::new(DIRECTORY);
    let nodes = std::fs::read_to_string(data.join(MARKER)).ok()?;
    let is_sandbox = endpoints
        .iter()
        .all(|endpoint| nodes.lines().any(|node| node == endpoint.replace("localhost", "127.0.0.1")));
    let holders = ["agency-dancu-dev", "operator-local", "operator-auditor"];
    is_sandbox.then(|| holders.map(|holder| data.join("certs/clients").join(holder)))
}
