//! Measures how background work affects clients, on a single node with a large registry.
//!
//! | Step | Work | What is measured |
//! |---|---|---|
//! | `load` | Bulk loading a file of people | People per second, and memory usage |
//! | `statistics` | Counting the people | The duration of the first and of a later count, and the effect on verifications |
//! | `joining` | Sending a snapshot to a new node | The effect on concurrent writes and verifications |
//! | `backup` | Writing a base backup | The effect on concurrent writes and verifications |
//! | `week` | Restoring a week of archived Raft log from a slow object store | The duration of `dancu restore` |
//!
//! The benchmark alternates between timed runs (*turns*) with the background work and without it. Each turn with a backup starts
//! with an empty backup location, so the node immediately writes a base backup (a full copy of its database). In these turns, the
//! node also archives its Raft log every second. The default is every ten seconds.

use std::path::Path;
use std::pin::pin;
use std::time::Instant;

use serde_json::json;
use tokio::time::sleep;

use super::comparison::{Pace, step};
use super::dancu::{BASES, Dancu, POLL, RECEIVED, run};
use super::goals::{Bound, Measurement, Outcome, Row, Unit, paired};
use super::register::{self, Backup, Loaded, TIMEOUT, check_disk_space, command, empty_node, text};
use super::sample::{Results, Sample, System, Work, median};
use super::{restore, statistics};

/// The number of distinct people that the requests refer to.
const ASKED: u64 = 100_000;
/// The workloads that run during a backup.
const WORKS: [(&str, Work); 2] =
    [("Verify, 64 clients", Work::Read(64)), ("PatchPerson, 64 clients", Work::Write(64))];
const CLIENTS: u32 = 64;
/// The workloads that run while a node joins: their arguments, the method whose calls are counted, and the minimum share of
/// throughput that must remain.
const LOADS: [(Work, [&str; 2], &str, f64); 2] = [
    (Work::Read(64), ["verify", "--clients=64"], "Verification/Verify", 0.9),
    (Work::Write(8), ["write", "--clients=8"], "PopulationRegistry/PatchPerson", 0.8),
];
const INSTALLED: &str = "dancu_snapshots_installed_total";

/// Loads this many people and runs all measurements. Fails if the load fails.
pub async fn measure(folder: &Path, people: u64, pace: &Pace) -> Result<Outcome, String> {
    // The file takes six times as much disk space as the node.
    check_disk_space(folder, people, 9)?;
    let (mut found, file) = (Outcome::default(), folder.join("people.ndjson"));
    step(&format!("writing a file of {people} people"));
    command(&["generate", "--count", &people.to_string(), "--output", text(&file)]).await?;
    step("loading it");
    let (mut dancu, loaded) = register::load(folder, people, Some(&file)).await?;
    found.add("load", Ok((load(&loaded, people), loaded.json())));
    std::fs::remove_file(&file).map_err(|e| e.to_string())?;

    dancu.people = people.min(ASKED);
    step("statistics");
    found.add("statistics", statistics::measure(&mut dancu, people, pace).await);
    for load in LOADS {
        step(&format!("{}, while a node joins and without", load.2));
        found.add(&format!("joining, {}", load.2), joining(&mut dancu, load, pace).await);
    }
    step("writes and verifications, with a backup and without");
    found.add("backup", backup(&mut dancu, &Backup::new(folder).await?, pace).await);
    step("restoring the log of a week");
    let place = empty_node(&mut dancu.fleet, "central-1c")?;
    found.add("week", restore::restore(dancu.fleet.nodes[place].config_file()).await);
    Ok(found)
}

/// The speed and the memory of `dancu load`.
fn load(Loaded { seconds, memory, .. }: &Loaded, people: u64) -> Vec<Row> {
    let (name, rate) = (format!("dancu load of {people} people"), (people as f64 / seconds, Unit::PerSecond));
    vec![
        Row::bounded(&name, rate, Bound::AtLeast(50_000.0), format!("{seconds:.1} s")),
        Row::bounded("its memory", (*memory, Unit::Megabytes), Bound::AtMost(2e9), String::new()),
    ]
}

/// Writes and verifications with a backup and without: A B B A ...
async fn backup(dancu: &mut Dancu, backup: &Backup, pace: &Pace) -> Measurement {
    let (mut results, mut bases) = (Results::default(), 0.0);
    for round in 0..pace.rounds {
        let on_first = round.is_multiple_of(2);
        for is_on in [on_first, !on_first] {
            backup.restart(dancu, is_on).await?;
            for (_, work) in WORKS {
                let system = if is_on { System::Busy } else { System::Dancu };
                results.add(system, work, dancu.measure(work, pace.plan(CLIENTS)).await);
            }
            bases += dancu.metric(0, BASES).await?;
        }
    }
    if let Some(trouble) = results.troubles.first() {
        return Err(trouble.clone());
    }
    let systems = (System::Busy, System::Dancu);
    let row = |(name, work): (&str, Work)| {
        let least = if matches!(work, Work::Read(_)) { 0.85 } else { 0.9 };
        paired(&results, &format!("{name}, while a backup runs against without"), work, systems, least)
    };
    let figures =
        json!({ "all": results.json(), "turns": pace.rounds, "turns_in_which_the_base_ended": bases });
    Ok((WORKS.map(row).into(), figures))
}

/// Measures calls just before and while a node joins. The node is removed after each round.
async fn joining(
    dancu: &mut Dancu,
    (work, arguments, method, least): (Work, [&str; 2], &str, f64),
    pace: &Pace,
) -> Measurement {
    let counter = format!(r#"dancu_grpc_requests_total{{method="{method}",code="OK"}}"#);
    let endless = [&arguments[..], &["--seconds=86400", "--existing", "--target=leader"]].concat();
    let (mut results, mut speeds) = (Results::default(), Vec::new());
    for _ in 0..pace.rounds {
        let calls = run(dancu.tool(&endless));
        let joined = tokio::select! {
            ended = calls => return Err(format!("the calls ended: {ended:?}")),
            joined = join(dancu, &counter, pace) => joined?,
        };
        for (system, per_s) in [(System::Dancu, joined.calls_before), (System::Busy, joined.calls_meanwhile)]
        {
            results.add(system, work, Ok(Sample { per_s, ..Sample::default() }));
        }
        speeds.push(joined.bytes_per_s);
        dancu.remove_last(joined.node_id).await?;
    }
    let name = format!("{method}, while a node joins against without");
    let speed = (median(speeds.clone()).unwrap_or_default(), Unit::MegabytesPerSecond);
    let rows = vec![
        paired(&results, &name, work, (System::Busy, System::Dancu), least),
        Row::plain("its snapshot meanwhile", speed, String::new()),
    ];
    Ok((rows, json!({ "calls": results.json(), "bytes_per_s": speeds })))
}

/// A node that has joined. The rates are per second, from the first byte of its snapshot to the installation.
struct Joined {
    node_id: u64,
    calls_before: f64,
    calls_meanwhile: f64,
    bytes_per_s: f64,
}

async fn join(dancu: &mut Dancu, counter: &str, pace: &Pace) -> Result<Joined, String> {
    let place = dancu.spawn_learner(1)?;
    let dancu = &*dancu;
    let calls = async || Ok::<_, String>((Instant::now(), dancu.metric(0, counter).await?));
    let rate = |(begin, before): (Instant, f64), (end, after): (Instant, f64)| {
        (after - before) / (end - begin).as_secs_f64()
    };
    let idle = calls().await?.1;
    while calls().await?.1 == idle {
        sleep(POLL).await;
    }
    // Let the node warm its caches first.
    sleep(pace.measure).await;
    let alone = calls().await?;
    sleep(pace.measure).await;
    let mut begun = calls().await?;
    let calls_before = rate(alone, begun);

    let (mut joining, mut node_id) = (pin!(dancu.join(place, TIMEOUT)), None);
    while dancu.metric(place, INSTALLED).await? == 0.0 {
        if node_id.is_some() {
            return Err("it got the log and not a snapshot".to_owned());
        }
        if dancu.metric(place, RECEIVED).await? == 0.0 {
            begun = calls().await?;
        }
        tokio::select! {
            joined = &mut joining => node_id = Some(joined?),
            () = sleep(POLL) => {}
        }
    }
    let installed = calls().await?;
    let bytes_per_s = dancu.metric(place, RECEIVED).await? / (installed.0 - begun.0).as_secs_f64();
    let node_id = match node_id {
        Some(node_id) => node_id,
        None => joining.await?,
    };
    Ok(Joined { node_id, calls_before, calls_meanwhile: rate(begun, installed), bytes_per_s })
}
