//! What grows with the number of people, at one node that does nothing else meanwhile.
//!
//! ```text
//! load -> restart -> look-ups -> history -> statistics -> memory -> a node joins -> backup -> restore
//! ```
//!
//! Look-ups and histories are compared with those of a small node, in turns. The people are never in a file, and each copy is deleted
//! before the next one is made: the disk holds the register twice at most.

use std::path::Path;
use std::time::Instant;

use dancu::client::Client;
use dancu::proto::registry::ReadOptions;
use dancu::proto::registry::person_key::Key;
use serde_json::json;
use tokio::time::sleep;

use super::contest::{Pace, step};
use super::dancu::{AGENCY, BASES, Dancu, POLL, RECEIVED};
use super::feed::{living, moves};
use super::goals::{Bound, Found, Outcome, Row, Unit};
use super::register::{self, Backup, TIMEOUT, check_room, command, empty_node, text};
use super::sample::{Results, Sample, System, Work, median};
use super::{machine, statistics};

/// People in the small node.
const SMALL: u64 = 100_000;
/// About so many people get a history, of so many changes.
const CHANGED: (u64, usize) = (1_000, 3);

/// Loads a node with this many people and runs all measurements. Fails if a load fails.
pub async fn measure(folder: &Path, people: u64, pace: &Pace) -> Result<Outcome, String> {
    check_room(folder, people, 2)?;
    let mut found = Outcome::default();
    step(&format!("generating and loading {people} people"));
    let (mut grown, loaded) = register::load(&folder.join("grown"), people, None).await?;
    let memory = format!("{:.0} MB of memory", loaded.memory / 1e6);
    let row = Row::plain("dancu load, beside the generator", (loaded.seconds, Unit::Seconds), memory);
    found.add("load", Ok((vec![row], loaded.json())));
    found.add("restart", restart(&mut grown).await);
    step(&format!("look-ups and histories, beside a node with {SMALL} people"));
    let (mut small, _) = register::load(&folder.join("small"), SMALL, None).await?;
    found.add("look-ups", look_ups([&grown, &small], pace).await);
    found.add("memory after look-ups", self::memory(&grown, "after these look-ups"));
    found.add("history", history([&mut grown, &mut small]).await);
    drop(small);
    step("statistics");
    let counted = statistics::count(&grown.client(AGENCY, 0)?, people).await;
    found
        .add("statistics", counted.map(|seconds| (vec![statistics::first(people, seconds)], json!(seconds))));
    step("a node joins");
    found.add("joining", joining(&mut grown).await);
    found.add("memory after a snapshot", self::memory(&grown, "after the count and a snapshot"));
    step("a backup, and its restore");
    let backup = Backup::new(folder).await?;
    found.add("backup", base(&mut grown, &backup).await);
    found.add("restore", restore(&mut grown, &backup).await);
    Ok(found)
}

/// The memory of the node now, and the most since its start.
fn memory(grown: &Dancu, when: &str) -> Found {
    let process = grown.fleet.nodes[0].pid().ok_or("the node has ended")?;
    let (bytes, peak) = (machine::resident_bytes(process), machine::peak_bytes(process));
    let (name, beside) = (format!("memory {when}"), format!("at most {:.0} MB", peak / 1e6));
    let row = Row::bounded(&name, (bytes, Unit::Megabytes), Bound::AtMost(800e6), beside);
    Ok((vec![row], json!({ "resident_bytes": bytes, "peak_bytes": peak })))
}

/// The time from the stop command until the node is ready again.
async fn restart(grown: &mut Dancu) -> Found {
    let begun = Instant::now();
    register::restart(grown).await?;
    let seconds = begun.elapsed().as_secs_f64();
    let row =
        Row::bounded("restart until ready", (seconds, Unit::Seconds), Bound::AtMost(5.0), String::new());
    Ok((vec![row], json!(seconds)))
}

/// Verifications of people from all over the large register, and the small one.
async fn look_ups(both: [&Dancu; 2], pace: &Pace) -> Found {
    let mut all = [Results::default(), Results::default()];
    for _ in 0..pace.rounds {
        for clients in [64, 1] {
            let work = Work::Read(clients);
            for (results, dancu) in all.iter_mut().zip(both) {
                results.add(System::Dancu, work, dancu.measure(work, pace.plan(clients)).await);
            }
        }
    }
    let row = |what: &str, clients, figure: fn(Sample) -> Option<f64>, unit, bound| {
        let [many, few] =
            all.each_ref().map(|all| all.median(System::Dancu, Work::Read(clients)).and_then(figure));
        let both =
            many.zip(few).ok_or_else(|| all.each_ref().map(|all| all.troubles.join("; ")).join("; "))?;
        Ok::<_, String>(Row::compared(&format!("Verify, {what} against {SMALL} people"), both, unit, bound))
    };
    let rows = vec![
        row("1 client, p50,", 1, |sample| sample.p50_us, Unit::Milliseconds, Bound::AtMost(1.3))?,
        row("1 client, CPU,", 1, |sample| sample.cpu_us, Unit::Microseconds, Bound::AtMost(1.3))?,
        row("64 clients,", 64, |sample| Some(sample.per_s), Unit::PerSecond, Bound::AtLeast(0.7))?,
    ];
    Ok((rows, json!(all.each_ref().map(Results::json))))
}

/// The median time to read the versions of a person, which are in no cache of the node.
async fn history(both: [&mut Dancu; 2]) -> Found {
    let mut nodes = Vec::new();
    for dancu in both {
        let people = living((0..CHANGED.0).map(|part| part * (dancu.people / CHANGED.0)));
        let client = dancu.client(AGENCY, 0)?;
        for (number, person) in people.iter().cycle().take(people.len() * CHANGED.1).enumerate() {
            client.patch(client.context(), moves(person, number)).await.map_err(|e| e.to_string())?;
        }
        register::restart(dancu).await?;
        nodes.push((client, people, Vec::new()));
    }
    for turn in 0..CHANGED.0 as usize {
        for (client, people, times) in &mut nodes {
            if let Some(person) = people.get(turn) {
                times.push(versions(client, person).await?);
            }
        }
    }
    let [many, few] = [0, 1].map(|node| median(nodes[node].2.clone()).unwrap_or_default());
    let name = format!("history of a person, p50, against {SMALL} people");
    let row = Row::compared(&name, (many, few), Unit::Milliseconds, Bound::AtMost(1.3));
    Ok((vec![row], json!({ "p50_us": many, "small_p50_us": few })))
}

/// The microseconds until all versions of a person are read.
async fn versions(client: &Client, personal_id: &str) -> Result<f64, String> {
    let begun = Instant::now();
    let history =
        client.history(Key::PersonalId(personal_id.to_owned()).into(), ReadOptions::default(), 0, 0);
    match history.await.map_err(|e| e.to_string())?.versions.len() {
        found if found == CHANGED.1 + 1 => Ok(begun.elapsed().as_secs_f64() * 1e6),
        found => Err(format!("a person has {found} versions after {} changes", CHANGED.1)),
    }
}

/// The size of a snapshot, which is that of the register, and the time until a new node is ready with it.
async fn joining(grown: &mut Dancu) -> Found {
    let place = grown.spawn_learner(1)?;
    let begun = Instant::now();
    let node_id = grown.join(place, TIMEOUT).await?;
    let (seconds, bytes) = (begun.elapsed().as_secs_f64(), grown.metric(place, RECEIVED).await?);
    grown.remove_last(node_id).await?;
    let (each, speed) = (bytes / grown.people as f64, (bytes / seconds, Unit::MegabytesPerSecond));
    let rows = vec![
        Row::plain("the register on disk", (bytes, Unit::Megabytes), format!("{each:.0} bytes a person")),
        Row::bounded("a node joins", speed, Bound::AtLeast(200e6), format!("ready after {seconds:.1} s")),
    ];
    Ok((rows, json!({ "bytes": bytes, "seconds": seconds })))
}

/// The time until the first base of a backup is in a folder.
async fn base(grown: &mut Dancu, backup: &Backup) -> Found {
    let begun = Instant::now();
    backup.restart(grown, true).await?;
    while grown.metric(0, BASES).await? == 0.0 {
        if begun.elapsed() > TIMEOUT {
            return Err("no base was written".to_owned());
        }
        sleep(POLL).await;
    }
    let seconds = begun.elapsed().as_secs_f64();
    Ok((
        vec![Row::plain("the first base of a backup", (seconds, Unit::Seconds), String::new())],
        json!(seconds),
    ))
}

/// The time until a node with an empty folder is ready with the backup.
async fn restore(dancu: &mut Dancu, backup: &Backup) -> Found {
    let (people, lost) = (dancu.people, &mut dancu.fleet.nodes[0]);
    lost.stop(TIMEOUT).and_then(|_| lost.wipe()).map_err(|e| e.to_string())?;
    let place = empty_node(&mut dancu.fleet, "central-1b")?;
    let config = text(dancu.fleet.nodes[place].config_file()).to_owned();
    let begun = Instant::now();
    let restored =
        command(&["restore", text(&backup.place), "--key", text(&backup.key), "--config", &config]).await?;
    let made = begun.elapsed().as_secs_f64();
    if restored["persons"] != people {
        return Err(format!("not all of {people} people came back: {restored}"));
    }
    register::start(dancu, place).await?;
    let seconds = begun.elapsed().as_secs_f64();
    let name = format!("restore of {people} people from a folder, until the node is ready");
    let beside = format!("{made:.1} s of it for dancu restore");
    let row = Row::bounded(&name, (seconds, Unit::Seconds), Bound::AtMost(300.0), beside);
    Ok((vec![row], json!({ "seconds_to_restore": made, "seconds_until_ready": seconds })))
}
