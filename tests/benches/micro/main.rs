//! Criterion microbenchmarks. They measure the cost of writes, verifications, the Raft log and snapshots, with no network
//! involved.
//!
//! `cargo bench -p dancu-microbenchmarks` runs all benchmarks. To select some by name, append a filter such as `-- apply`. The
//! results are stored in target/criterion and compared with those of the previous run.

#![allow(clippy::unwrap_used)]

mod decide;
mod log;
mod matching;
mod register;
mod snapshot;

use std::time::Duration;

use criterion::{Criterion, criterion_group, criterion_main};

/// The same allocator as in the `dancu` binary.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Short runs, because differences of a few percent are within the noise of the machine.
fn config() -> Criterion {
    Criterion::default()
        .without_plots()
        .sample_size(20)
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(2))
}

criterion_group! {
    name = micro;
    config = config();
    targets = decide::decide, decide::apply, matching::strength, matching::verify, log::append, log::read, snapshot::build
}
criterion_main!(micro);
