//! The `dancu` binary. It installs the allocator and runs the command-line interface.

use std::process::ExitCode;

use tikv_jemalloc_ctl::{epoch, stats};

/// The allocator of the whole process, including RocksDB.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    dancu::metrics::set_allocator(|| {
        // jemalloc caches its statistics until the next epoch.
        epoch::advance().ok()?;
        stats::allocated::read().ok().zip(stats::resident::read().ok())
    });
    dancu::cli::main_with_version(env!("DANCU_VERSION"))
}
