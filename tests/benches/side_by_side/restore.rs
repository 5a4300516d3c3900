//! Measures how long it takes to restore a backup that contains a week of archived Raft log. The backup is in an object store
//! with a latency of 20 ms per request.
//!
//! To create the backup, the benchmark calls the node's own archiving code once for each archiving interval in a week, without
//! waiting in between. That code writes the log as files called segments, and merges segments based on their number, not their
//! age. The backup therefore ends up with as many segments as it would after a real week.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu::backup::{Archiver, Confirmed, Owner, Place, PrivateKey};
use dancu::domain::population::Population;
use dancu::proto::cluster::Member;
use dancu::proto::registry::write::Write as Kind;
use dancu::proto::registry::{CreatePerson, RequestContext, Write};
use dancu::proto::store::command::Op;
use dancu::proto::store::entry::Payload;
use dancu::proto::store::{Batch, Command, Entry, Lineage, LogId, Membership, NumberedMember, VoterSet};
use dancu::storage::log::{LogEntry, LogOptions, LogStore};
use dancu::storage::state::{StateOptions, StateStore};
use dancu_testkit::s3::Store;
use futures::TryStreamExt as _;
use object_store::ObjectStore as _;
use object_store::memory::InMemory;
use prost::Message as _;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::goals::{Bound, Measurement, Row, Unit};
use super::register::{answer, text, tool};

/// The default log archiving interval in milliseconds, and the number of intervals in a week.
const EVERY_MS: u64 = 10_000;
const INTERVALS: u64 = 7 * 86_400_000 / EVERY_MS;
/// The number of people added in each interval.
const PEOPLE: u64 = 1;
const LATENCY: Duration = Duration::from_millis(20);

/// Restores the backup, using the configuration of a node whose data directory is empty.
pub async fn restore(config: &Path) -> Measurement {
    measure(config).await.map_err(|error| error.to_string())
}

async fn measure(config: &Path) -> Result<(Vec<Row>, Value), Box<dyn Error>> {
    let (folder, private) = (tempfile::tempdir()?, PrivateKey::generate()?);
    let key = folder.path().join("backup.key");
    std::fs::write(&key, &private)?;
    let objects = Arc::new(InMemory::new());
    archive(folder.path(), &objects, &PrivateKey::parse(&private)?).await?;
    let listed: Vec<_> = objects.list(None).try_collect().await?;
    let segments = listed.iter().filter(|object| object.location.as_ref().contains("/log/")).count();

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let endpoint = format!("http://{}", listener.local_addr()?);
    let store = Store::new(objects, LATENCY);
    let _serving = AbortOnDropHandle::new(tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(store.clone().serve(stream));
        }
    }));
    let begun = Instant::now();
    let mut restore = tool(&["restore", "s3://week", "--key", text(&key), "--config", text(config)]);
    restore
        .env("AWS_ENDPOINT_URL", endpoint)
        .env("AWS_ACCESS_KEY_ID", "week")
        .env("AWS_SECRET_ACCESS_KEY", "week");
    let restored = answer(&restore.output().await?)?;
    let seconds = begun.elapsed().as_secs_f64();
    if restored["persons"] != INTERVALS * PEOPLE {
        return Err(format!("not all came back: {restored}").into());
    }
    let name = format!("restore of a week's log, a write in 10 s, {} ms a request", LATENCY.as_millis());
    let beside = format!("{segments} segments");
    let row = Row::bounded(&name, (seconds, Unit::Seconds), Bound::AtMost(180.0), beside);
    Ok((vec![row], json!({ "seconds": seconds, "segments": segments })))
}

/// Archives an empty registry, followed by a week of log.
async fn archive(folder: &Path, objects: &Arc<InMemory>, key: &PrivateKey) -> Result<(), Box<dyn Error>> {
    let log = LogStore::open(folder, &LogOptions::default(), Arc::new(()))?;
    let state = StateStore::open(folder, &StateOptions::default(), Arc::new(()))?;
    let owner = Owner {
        cluster_id: "week".to_owned(),
        node: "central-1".to_owned(),
        key: key.public(),
        base_every_ms: u64::MAX,
        keep_ms: 0,
    };
    let mut keeper = Archiver::open(&Place::new(objects.clone(), "memory"), owner, 0).await?;
    let population = Population::new(1);
    for interval in 0..=INTERVALS {
        let payload = if interval == 0 { members() } else { creations(&population, interval) };
        let id = LogId { term: 1, leader_id: 1, index: interval };
        let entry = Entry { log_id: Some(id), payload: Some(payload) };
        log.append(vec![LogEntry { id, bytes: entry.encode_to_vec().into() }], Box::new(drop));
        state.apply(&[entry])?;
        let at_ms = interval * EVERY_MS;
        let confirmed = Some(Confirmed { at_ms, now_ms: at_ms });
        keeper.archive_log(&log, 0, &state.applied(), confirmed).await?;
        if interval == 0 {
            keeper.write_base(Lineage::default(), state.freeze()?.finish()?);
            while !keeper.has_new_base().await {
                tokio::task::yield_now().await;
            }
        }
    }
    log.close();
    Ok(())
}

/// The only member.
fn members() -> Payload {
    let member = Member { node_id: 1, name: "central-1".to_owned(), ..Member::default() };
    Payload::Membership(Membership {
        voter_sets: vec![VoterSet { node_ids: vec![1] }],
        members: vec![NumberedMember { node_id: 1, member: Some(member) }],
    })
}

/// The people of an interval.
fn creations(population: &Population, interval: u64) -> Payload {
    let creation = |number| {
        let create = CreatePerson { person: Some(population.person(number)), accept_existing: false };
        let (request_id, agency_id) = (format!("r{number}"), "G01".to_owned());
        let context = RequestContext { request_id, agency_id, ..RequestContext::default() };
        let op = Some(Op::Write(Write { write: Some(Kind::Create(create.into())) }));
        Command { context: Some(context), op, ..Command::default() }
    };
    let commands = ((interval - 1) * PEOPLE..interval * PEOPLE).map(creation).collect();
    let (proposed_at_ms, request_window_ms) = (interval * EVERY_MS, EVERY_MS);
    let batch = Batch { proposed_at_ms, request_window_ms, commands, ..Batch::default() };
    Payload::Batch(batch.encode_to_vec().into())
}
