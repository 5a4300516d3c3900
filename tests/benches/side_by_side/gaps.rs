//! Kills the leader, and measures the resulting gap: the longest time for which a provincial node (a learner) serves no
//! verification.
//!
//! A provincial node can serve linearizable reads without a leader, by asking the voters whether it has applied every entry in
//! their logs. This does not work if a write was in flight when the leader died (see `src/consensus/reads/quorum_read.rs`). The gap is
//! therefore measured both without writes and with continuous writes.

use parking_lot::Mutex;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::load::Load;
use dancu::client::{Client, ClientOptions};
use dancu::proto::registry::claim::Value;
use dancu::proto::registry::{Attribute, Claim, ReadOptions, Subject};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::dancu::Dancu;
use super::distance::{TIMEOUT, far, leader};

/// The number of clients that verify at the provincial node, each making one call at a time.
const VERIFIERS: usize = 8;
/// Verifications before each kill.
const BETWEEN: usize = 200;

/// Kills leaders at this round-trip time while a number of writers run. Returns a table row.
pub async fn measure(folder: &Path, ms: u64, kills: usize, writers: u64) -> Result<String, String> {
    let open = |fleet: &mut dancu::cli::lab::fleet::Fleet| {
        fleet.settings.audit.enabled = false;
        fleet.encrypted = false;
        fleet.advertise = Some(far(ms));
    };
    let mut cluster = Dancu::start_with(folder, 100, None, open).await?;
    cluster.add_learner(1).await?;
    let addresses = cluster.fleet.client_addresses();
    let (central, province) = addresses.split_at(3);
    let subject = somebody(central).await?;
    let load = Load::start(writers, |_| connect(central.to_vec()))?;

    let (answers, mut verifiers) = (Arc::new(Mutex::new(Vec::new())), JoinSet::new());
    for _ in 0..VERIFIERS {
        let (client, subject, answers) = (connect(province.to_vec())?, subject.clone(), answers.clone());
        verifiers.spawn(async move {
            loop {
                client.verify(subject.clone(), ReadOptions::default()).await.map_err(|e| e.to_string())?;
                answers.lock().push(Instant::now());
            }
        });
    }
    let clients = central.iter().map(|address| bootstrap::only(address, &cluster.fleet.certificates));
    let clients: Vec<Client> = clients.collect::<Result<_, _>>().map_err(|e| e.to_string())?;
    let killing = async {
        let mut gaps = Vec::new();
        for _kill in 0..kills {
            let count = || answers.lock().len();
            let before = count();
            while count() < before + BETWEEN {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            let victim = leader(&clients).await?;
            let from = count() - 1;
            cluster.fleet.nodes[victim].kill().map_err(|e| e.to_string())?;
            leader(&clients).await?;
            cluster.fleet.nodes[victim].start().map_err(|e| e.to_string())?;
            cluster.fleet.nodes[victim].wait_serving(TIMEOUT).map_err(|e| e.to_string())?;
            bootstrap::ready(&clients[victim], TIMEOUT).await.map_err(|e| e.to_string())?;
            let times = answers.lock()[from..].to_vec();
            let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max();
            gaps.push(longest.ok_or("no verification after a kill")?.as_secs_f64() * 1000.0);
        }
        Ok::<_, String>(gaps)
    };
    let mut gaps = tokio::select! {
        gaps = killing => gaps?,
        Some(ended) = verifiers.join_next() => {
            let ended: Result<Result<(), String>, _> = ended;
            return Err(format!("a verification failed: {ended:?}"));
        }
    };
    load.stop().await.map_err(|e| e.to_string())?;
    gaps.sort_unstable_by(f64::total_cmp);
    let at = |percent: usize| gaps[(gaps.len() * percent).div_ceil(100) - 1];
    Ok(format!("| {ms} ms | {writers} | {:.0} ms | {:.0} ms | {:.0} ms |\n", at(50), at(99), at(100)))
}

fn connect(addresses: Vec<String>) -> Result<Client, String> {
    let options = ClientOptions {
        deadline: TIMEOUT,
        attempt_timeout: Duration::from_secs(10),
        agency_id: "dancu-bench".to_owned(),
        ..ClientOptions::default()
    };
    Client::connect(addresses, options).map_err(|e| e.to_string())
}

/// Adds a person and returns a correct claim about them. An incorrect claim would cause a write to the guess budget.
async fn somebody(addresses: &[String]) -> Result<Subject, String> {
    let load = Load::start(1, |_| connect(addresses.to_vec()))?;
    load.advance(1, TIMEOUT).await;
    let acks = load.stop().await.map_err(|e| e.to_string())?;
    let (key, person) = acks.first().ok_or("no person was added")?.expected();
    let value = Some(Value::Gender(person.gender));
    let claim = Claim { attribute: Attribute::Gender.into(), value, ..Claim::default() };
    Ok(Subject { key: Some(key), claims: vec![claim], ..Subject::default() })
}
