//! Measures the cost of the security features. It compares a three-node cluster that uses mutual TLS, permissions, the audit
//! trail and encryption at rest with a cluster that uses none of them.
//!
//! Within a single minute, a machine's speed can vary by more than the cost being measured. The benchmark therefore makes many
//! pairs of short runs, one on each cluster, and alternates which cluster goes first. It computes the ratio of the two results in
//! each pair, and reports the overall ratio with its standard error.

use std::path::Path;

use super::comparison::{Pace, note, step};
use super::dancu::Dancu;
use super::sample::{Results, System, Work};

/// The workloads and their numbers of clients. Each response waits until its audit record is on disk, so it takes many clients to
/// keep the CPUs busy.
pub const WORKS: [(Work, u32); 4] =
    [(Work::Read(1024), 1024), (Work::Read(256), 256), (Work::Read(64), 64), (Work::BatchRead, 32)];

/// Measures both clusters at every workload, in turns.
pub async fn measure(folder: &Path, people: u64, pace: &Pace) -> Result<Results, String> {
    step(
        "what the guards cost: three nodes without any, and three with TLS, licences, audit and sealed values",
    );
    let open = Dancu::start(&folder.join("open"), people).await?;
    let guarded = Dancu::start_guarded(&folder.join("guarded"), people).await?;
    let mut results = Results::default();
    for round in 0..pace.rounds {
        for (work, clients) in WORKS {
            let plan = pace.plan(clients);
            let (with, without) = if round % 2 == 0 {
                let with = guarded.measure(work, plan).await;
                (with, open.measure(work, plan).await)
            } else {
                let without = open.measure(work, plan).await;
                (guarded.measure(work, plan).await, without)
            };
            match (with, without) {
                (Ok(with), Ok(without)) => {
                    results.add(System::Guarded, work, Ok(with));
                    results.add(System::Dancu, work, Ok(without));
                }
                // A result without its counterpart cannot be compared.
                (with, without) => {
                    let failed = [(System::Guarded, with), (System::Dancu, without)];
                    let failed = failed.into_iter().filter(|(_, found)| found.is_err());
                    failed.for_each(|(system, found)| results.add(system, work, found));
                }
            }
        }
        if (round + 1) % 10 == 0 || round + 1 == pace.rounds {
            note(&format!("{} of {} turns", round + 1, pace.rounds));
        }
    }
    Ok(results)
}
