//! Measures verifications of people who are not in the node's caches: in a large registry after a load and after many changes,
//! and on a slow disk.
//!
//! Every turn draws a new uniform sample from the whole registry (see `Dancu::measure_sample`). The systems that are compared
//! take turns.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::comparison::{Pace, VALUE, note, step};
use super::dancu::Dancu;
use super::goals::{Bound, Measurement, Row, Unit};
use super::grpc::Loop;
use super::machine;
use super::postgres::Postgres;
use super::register::{self, Observed, Setup};
use super::sample::{Results, Sample, System, Work};

/// People in the small node.
pub const SMALL: u64 = 100_000;
/// Up to this many people, the goals are higher, and PostgreSQL is measured by default.
pub const MEDIUM: u64 = 10_000_000;

const CLIENTS: u32 = 64;
/// More calls per second than a node answers, which determines the size of a sample.
const MAX_PER_S: f64 = 40_000.0;
/// The number of verifications whose disk reads are counted. They are too few to warm the caches.
const COUNTED: u64 = 1_000;
/// The most people that one run of changes draws.
const CHANGES_AT_ONCE: u64 = 500_000;

/// After this many failed runs of changes, the registry is measured as it is.
const MAX_FAILED_RUNS: usize = 10;

/// The slow disk: the delay of a read, the people, the block cache in MiB, and the clients.
const SLOW: (Duration, u64, usize, u32) = (Duration::from_millis(10), 200_000, 5, 32);

/// Starts one PostgreSQL server with as many rows as there are people, and as much cache as a node.
pub fn postgres(folder: &Path, people: u64) -> Result<Postgres, String> {
    step(&format!("filling PostgreSQL with {people} rows"));
    std::fs::create_dir_all(folder).map_err(|e| e.to_string())?;
    let cache = dancu::config::StorageConfig::default().block_cache_bytes();
    Postgres::start_alone(folder, people, VALUE, cache >> 20)
}

/// Restarts the node with empty caches, and waits until it has prepared its indexes and finished its compactions.
async fn restart_cold(node: &mut Dancu) -> Result<(), String> {
    register::restart(node).await?;
    if !machine::calm(node.fleet.nodes[0].pid().ok_or("the node has ended")?).await {
        note("the node is still busy, and is measured anyway");
    }
    Ok(())
}

/// The disk space of a person, and the disk reads of a verification just after a restart. `when` describes the registry.
pub async fn cold(Observed { dancu, disk }: &mut Observed, when: &str) -> Measurement {
    let begun = Instant::now();
    restart_cold(dancu).await?;
    let warm_up = begun.elapsed().as_secs_f64();
    let bytes =
        table_bytes(&dancu.fleet.nodes[0].config().data_dir.join("state")).map_err(|e| e.to_string())?;
    let rate = format!("--rate={COUNTED}");
    let plan = Loop { clients: 8, warm_up: Duration::ZERO, measure: Duration::from_secs(1) };
    disk.start(Duration::ZERO);
    let sample = dancu.measure_sample(Work::Read(plan.clients), plan, 2 * COUNTED, &[&rate]).await;
    let (reads, verifications) = (disk.stop() as f64, sample?.operations);
    let (each, total) = (bytes as f64 / dancu.people as f64, format!("{:.2} GB", bytes as f64 / 1e9));
    let projected = dancu.metric(0, "dancu_projection_people").await?;
    let rows = vec![
        Row::bounded(&format!("bytes a person {when}"), (each, Unit::Number), Bound::AtMost(260.0), total),
        Row::bounded(
            &format!("disk reads for a cold Verify {when}"),
            (reads / verifications, Unit::Number),
            Bound::AtMost(1.2),
            format!("{verifications} verifications"),
        ),
        Row::bounded(
            &format!("memory a person for the projection {when}"),
            (dancu.metric(0, "dancu_projection_bytes").await? / projected, Unit::Number),
            Bound::AtMost(100.0),
            format!("{projected} people, loaded in {warm_up:.0} s"),
        ),
    ];
    Ok((rows, json!({ "table_bytes": bytes, "reads": reads, "verifications": verifications })))
}

/// The size of all table files below a directory.
fn table_bytes(path: &Path) -> std::io::Result<u64> {
    if path.is_dir() {
        return std::fs::read_dir(path)?.map(|entry| table_bytes(&entry?.path())).sum();
    }
    Ok(if path.extension().is_some_and(|it| it == "sst") { path.metadata()?.len() } else { 0 })
}

/// Prints the result of a turn, and returns it.
fn noted(who: &str, work: Work, found: Result<Sample, String>) -> Result<Sample, String> {
    match &found {
        Ok(sample) => note(&format!("{who}, {}: {:.0}/s", work.name(), sample.per_s)),
        Err(why) => note(&format!("{who}, {} FAILED: {why}", work.name())),
    }
    found
}

/// Verifies people on the large node and on the small one, and selects rows in PostgreSQL. A failed turn is added to `troubles`,
/// and the medians are those of the other turns.
pub async fn rates(
    both: [&Dancu; 2],
    postgres: Option<&Postgres>,
    pace: &Pace,
    when: &str,
    troubles: &mut Vec<String>,
) -> (Vec<Row>, Value) {
    let mut all = [Results::default(), Results::default()];
    for _ in 0..pace.rounds {
        for clients in [CLIENTS, 1] {
            let (work, plan) = (Work::Read(clients), pace.plan(clients));
            let most_per_s = if clients == 1 { MAX_PER_S / 4.0 } else { MAX_PER_S };
            let people = (most_per_s * (plan.warm_up + plan.measure).as_secs_f64()) as u64;
            for (results, dancu) in all.iter_mut().zip(both) {
                let sample = dancu.measure_sample(work, plan, people, &[]).await;
                results.add(System::Dancu, work, noted(&format!("{} people", dancu.people), work, sample));
            }
            if let Some(postgres) = postgres.filter(|_| clients == CLIENTS) {
                all[0].add(System::Postgres, work, noted("PostgreSQL", work, postgres.measure(work, plan)));
            }
        }
    }
    let failed = all.iter().flat_map(|results| &results.troubles);
    troubles.extend(failed.map(|why| format!("a turn {when}: {why}")));
    let row = |what: &str,
               clients,
               (of, system): (usize, System),
               figure: fn(Sample) -> Option<f64>,
               unit,
               bound| {
        let median = |results: &Results, system| results.median(system, Work::Read(clients)).and_then(figure);
        let both = median(&all[0], System::Dancu).zip(median(&all[of], system))?;
        let other = if of == 0 { "PostgreSQL's select".to_owned() } else { format!("{SMALL} people") };
        Some(Row::compared(&format!("Verify {when}, {what}, against {other}"), both, unit, bound))
    };
    let (small, least) = ((1, System::Dancu), if both[0].people <= MEDIUM { 0.9 } else { 0.85 });
    let rate = |other, least| {
        row("64 clients", CLIENTS, other, |it| Some(it.per_s), Unit::PerSecond, Bound::AtLeast(least))
    };
    let rows = [
        row("1 client, p50", 1, small, |it| it.p50_us, Unit::Milliseconds, Bound::AtMost(1.3)),
        row("1 client, CPU", 1, small, |it| it.cpu_us, Unit::Microseconds, Bound::AtMost(1.3)),
        rate(small, least),
        rate((0, System::Postgres), 2.0),
    ];
    (rows.into_iter().flatten().collect(), json!(all.each_ref().map(Results::json)))
}

/// Changes at least this many random people, which spreads the records over several levels of the database. Returns the number
/// of changes. A failed run is added to `troubles`, and its changes are not counted.
pub async fn age(dancu: &Dancu, changes: u64, troubles: &mut Vec<String>) -> u64 {
    let (mut changed, mut failed) = (0, 0);
    // The first run finds out how many changes a second takes.
    let mut seconds = 1.0;
    while changed < changes && failed < MAX_FAILED_RUNS {
        let plan = Loop { clients: 4, warm_up: Duration::ZERO, measure: Duration::from_secs_f64(seconds) };
        let people = CHANGES_AT_ONCE.min(2 * (changes - changed));
        let sample = match dancu.measure_sample(Work::BatchWrite(0), plan, people, &["--timeout=60"]).await {
            Ok(sample) => sample,
            Err(why) => {
                note(&format!("a run of changes FAILED: {why}"));
                troubles.push(format!("a run of changes: {why}"));
                failed += 1;
                continue;
            }
        };
        changed += sample.operations as u64;
        seconds =
            (changes.saturating_sub(changed).min(CHANGES_AT_ONCE) as f64 / sample.per_s).clamp(1.0, 60.0);
        note(&format!("{changed} changes, at {:.0} a second", sample.per_s));
    }
    changed
}

/// Verifications and writes on a disk whose every read takes 10 ms, with a cache that holds few records.
pub async fn slow_disk(folder: &Path, pace: &Pace, tls: bool) -> Measurement {
    let (delay, people, block_cache_mb, clients) = SLOW;
    let (mut node, _) = register::load_observed(folder, people, Setup { tls, block_cache_mb }).await?;
    let works = [("Verify", Work::Read(clients), 1_500.0), ("PatchPerson", Work::Write(clients), 700.0)];
    let mut results = Results::default();
    for _ in 0..pace.rounds {
        // Otherwise the records that the previous round has changed would be in the memtables.
        restart_cold(&mut node.dancu).await?;
        node.disk.start(delay);
        for (_, work, _) in works {
            let sample = node.dancu.measure_sample(work, pace.plan(clients), people / 2, &[]).await;
            results.add(System::Dancu, work, noted("slow disk", work, sample));
        }
        node.disk.stop();
    }
    if let Some(trouble) = results.troubles.first() {
        return Err(trouble.clone());
    }
    let row = |(name, work, least): (&str, Work, f64)| {
        let name = format!("{name}, {clients} clients, {} ms a read", delay.as_millis());
        let beside = format!("{people} people, {block_cache_mb} MiB of cache");
        let per_s = results.median(System::Dancu, work)?.per_s;
        Some(Row::bounded(&name, (per_s, Unit::PerSecond), Bound::AtLeast(least), beside))
    };
    Ok((works.into_iter().filter_map(row).collect(), results.json().into()))
}
