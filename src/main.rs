//! The `dancu` binary. It installs the allocator and runs the command-line interface.

use std::io::Write as _;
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
    let code = dancu::cli::main_with_version(env!("DANCU_VERSION"));
    // An instrumented build writes its profile in an exit handler.
    if std::env::var_os("LLVM_PROFILE_FILE").is_none() {
        exit_without_handlers(code);
    }
    code
}

/// Exit handlers destroy RocksDB's global objects, which aborts the process if a background thread is still closing a database.
fn exit_without_handlers(code: ExitCode) -> ! {
    // Like the standard library at exit, ignore a closed pipe.
    let _ = std::io::stdout().flush();
    // `ExitCode` does not expose its number.
    let number = (0..=u8::MAX).find(|number| ExitCode::from(*number) == code);
    signal_hook::low_level::exit(number.map_or(1, i32::from))
}
