//! Test clusters and synthetic people. Nodes do not use this code, but it is part of every build, because developers
//! use `dancu dev` from the package.
//!
//! ```text
//! dev        a whole cluster in this process          fleet       node processes, for the demo, the benchmarks and the tests
//! demo       demonstrates fault tolerance            bootstrap   forms a cluster of them
//! bench      load and resource usage                 generate    a synthetic population as NDJSON
//! ```

pub mod bench;
pub mod bootstrap;
pub(super) mod demo;
pub(super) mod dev;
pub mod fleet;
pub(super) mod generate;

use std::path::{Path, PathBuf};

use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use tempfile::TempDir;

/// The folder for the files of node processes, made if it is missing; without a given one a temporary one, which is deleted when
/// its owner is dropped.
fn folder(given: Option<&Path>) -> Result<(PathBuf, Option<TempDir>), Failure> {
    if let Some(given) = given {
        std::fs::create_dir_all(given).map_err(|error| file_failure("make", given, &error))?;
        return Ok((given.to_owned(), None));
    }
    let made = tempfile::tempdir();
    let made = made.map_err(|error| Failure::Input(format!("cannot make a temporary folder: {error}")))?;
    Ok((made.path().to_owned(), Some(made)))
}
