//! The `dancu` binary: the allocator, and a call of the command line.

use std::process::ExitCode;

/// The allocator of the whole process, including RocksDB.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    dancu::cli::main()
}
