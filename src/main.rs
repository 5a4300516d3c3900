//! The `dancu` binary. It installs the allocator and runs the command-line interface.

use std::process::ExitCode;

/// The allocator of the whole process, including RocksDB.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    dancu::cli::main_with_version(env!("DANCU_VERSION"))
}
