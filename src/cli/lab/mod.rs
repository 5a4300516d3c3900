//! Local test clusters and synthetic data. Nodes do not use this code, but every build includes it, because developers run
//! `dancu dev` from the released package.
//!
//! * `dev` runs a whole cluster in this process, and `sample` makes it a sandbox.
//! * `demo` demonstrates features and fault tolerance.
//! * `bench` measures throughput, latency and resource usage.
//! * `generate` writes a synthetic population as NDJSON.
//! * `fleet` manages node processes for the demo, the benchmarks and the tests.
//! * `bootstrap` forms a cluster from those processes.

pub mod bench;
pub mod bootstrap;
pub(super) mod demo;
pub(super) mod dev;
pub mod fleet;
pub(super) mod generate;
mod sample;

use std::path::{Path, PathBuf};

use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{Attribute, Claim};
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use tempfile::TempDir;

/// A claim that an attribute has a value.
fn claim(attribute: Attribute, value: Value) -> Claim {
    Claim { attribute: attribute.into(), value: Some(value), ..Claim::default() }
}

/// Returns the directory for the files of node processes, creating it if necessary. If none is given, creates a temporary
/// directory, which is deleted when the returned `TempDir` is dropped.
fn folder(given: Option<&Path>) -> Result<(PathBuf, Option<TempDir>), Failure> {
    if let Some(given) = given {
        std::fs::create_dir_all(given).map_err(|error| file_failure("make", given, &error))?;
        return Ok((given.to_owned(), None));
    }
    let made = tempfile::tempdir();
    let made =
        made.map_err(|error| Failure::Input(format!("cannot create a temporary directory: {error}")))?;
    Ok((made.path().to_owned(), Some(made)))
}
