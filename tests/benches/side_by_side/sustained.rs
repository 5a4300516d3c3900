//! Measures writes to a large registry for long enough to include their deferred costs: compaction, and the expiry of stored
//! replies. PostgreSQL, with as many rows and two standbys, takes turns with the three nodes.
//!
//! A turn ends when its deferred work is done, so that neither system runs during the other's turn. For dancu that is when the nodes
//! are idle, and for PostgreSQL when a checkpoint has completed.

use std::path::Path;
use std::time::{Duration, Instant};

use dancu::cli::lab::fleet::Process;
use dancu::config::Role;
use serde_json::json;

use super::comparison::{Pace, VALUE, note, step};
use super::dancu::{AGENCY, Dancu};
use super::goals::{Bound, Outcome, Row, Unit};
use super::grpc::Loop;
use super::machine;
use super::postgres::Postgres;
use super::register::{self, TIMEOUT, check_disk_space};
use super::sample::{Results, Sample, System, Work};

const WORK: Work = Work::Write(256);
/// More writes per second than the nodes accept, which determines the size of a sample.
const MAX_PER_S: f64 = 12_000.0;

/// Loads the people, and measures one turn more than `pace` says: the first one only fills the upper levels.
pub async fn measure(folder: &Path, people: u64, pace: &Pace) -> Result<Outcome, String> {
    // Each server of PostgreSQL takes as much as three nodes, besides its write-ahead log.
    check_disk_space(folder, people, 14)?;
    let dancu = cluster(&folder.join("dancu"), people).await?;
    let postgres = match Postgres::version() {
        Some(version) => {
            step(&format!("filling {version} with {people} rows, and copying it to two standbys"));
            std::fs::create_dir_all(folder.join("postgres")).map_err(|e| e.to_string())?;
            Some(Postgres::start(&folder.join("postgres"), people, VALUE)?)
        }
        None => None,
    };
    let plan = Loop { clients: 256, warm_up: Duration::ZERO, measure: pace.measure };
    let mut results = Results::default();
    for round in 0..=pace.rounds {
        step(&format!("round {round} of {}", pace.rounds));
        let mut turns = vec![(System::Dancu, turn(&dancu, plan).await)];
        if let Some(postgres) = postgres.as_ref().filter(|_| round > 0) {
            let sample = postgres.measure(WORK, plan);
            let ended = Instant::now();
            turns.push((
                System::Postgres,
                postgres.checkpoint().and(sample).map(|it| including(it, ended.elapsed())),
            ));
        }
        for (system, sample) in turns.into_iter().filter(|(_, sample)| round > 0 || sample.is_err()) {
            results.add(system, WORK, sample);
        }
    }
    let rate = |system| results.median(system, WORK).map(|sample| sample.per_s);
    let name = format!("sustained PatchPerson to {people} people");
    let row = rate(System::Dancu).map(|own| match rate(System::Postgres) {
        Some(other) => Row::compared(
            &format!("{name}, against PostgreSQL's update"),
            (own, other),
            Unit::PerSecond,
            Bound::AtLeast(1.5),
        ),
        None => Row::plain(&name, (own, Unit::PerSecond), "PostgreSQL was not measured".to_owned()),
    });
    let mut found = Outcome { troubles: results.troubles.clone(), ..Outcome::default() };
    found.add("sustained writes", Ok((row.into_iter().collect(), json!(results.json()))));
    Ok(found)
}

/// Three voters with the people.
async fn cluster(folder: &Path, people: u64) -> Result<Dancu, String> {
    step(&format!("loading {people} people, and copying them to two more nodes"));
    let mut dancu = register::load_for_writes(folder, people).await?;
    for name in ["central-2", "central-3"] {
        let place = dancu.fleet.spawn(name, Role::Central).map_err(|e| e.to_string())?;
        dancu.fleet.nodes[place].wait_serving(TIMEOUT).map_err(|e| e.to_string())?;
        let id = dancu.join(place, TIMEOUT).await?;
        dancu.client(AGENCY, 0)?.promote(id).await.map_err(|e| e.to_string())?;
    }
    while deferred_work(&dancu).await.is_none() {}
    Ok(dancu)
}

async fn turn(dancu: &Dancu, plan: Loop) -> Result<Sample, String> {
    let people = (MAX_PER_S * plan.measure.as_secs_f64()) as u64;
    let sample = dancu.measure_sample(WORK, plan, people, &["--timeout=60"]).await?;
    Ok(including(sample, deferred_work(dancu).await.ok_or("the nodes did not become idle")?))
}

/// Waits until the nodes are idle, and returns how long they were busy; `None` if they still are.
async fn deferred_work(dancu: &Dancu) -> Option<Duration> {
    let begun = Instant::now();
    let processes = dancu.fleet.nodes.iter().filter_map(Process::pid);
    let calm = futures::future::join_all(processes.map(machine::calm)).await;
    calm.iter().all(|is_calm| *is_calm).then(|| begun.elapsed().saturating_sub(machine::IDLE_PERIOD))
}

/// Lowers the rate of a turn by the time that its deferred work took.
fn including(sample: Sample, deferred: Duration) -> Sample {
    let seconds = sample.operations / sample.per_s + deferred.as_secs_f64();
    note(&format!("{:.0}/s, and then {:.1} s of deferred work", sample.per_s, deferred.as_secs_f64()));
    Sample { per_s: sample.operations / seconds, ..sample }
}
