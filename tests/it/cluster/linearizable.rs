//! Tests that a linearizable read at a provincial node (a learner) always reflects every write that was acknowledged earlier. The
//! test checks ten thousand reads while leadership is transferred and leaders are killed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use dancu::client::Client;
use dancu::proto::registry::{CreatePerson, PatchPerson, Person, PersonKey, ReadOptions};
use dancu_harness::people::{citizen, residence};
use dancu_harness::{Cluster, TIMEOUT, api, eventually};
use tokio::task::JoinSet;

const READS: u64 = 10_000;
const READERS: u64 = 8;
const CHANGES_OF_LEADER: u64 = 10;

/// What the writer and the readers know about the single person under test.
struct Shared {
    key: PersonKey,
    /// Number of the last acknowledged change.
    change: AtomicU64,
    /// Its revision.
    revision: AtomicU64,
    /// Number of checked reads.
    reads: AtomicU64,
    /// Reads that were rejected for lack of a leader instead of returning stale data.
    refused: AtomicU64,
}

fn patch(key: &PersonKey, change: u64) -> PatchPerson {
    let person = Person { permanent_residence: Some(residence(&change.to_string())), ..Person::default() };
    PatchPerson {
        key: Some(key.clone()),
        person: Some(person),
        update_mask: Some(prost_types::FieldMask { paths: vec!["permanent_residence".to_owned()] }),
        expected_record_revision: 0,
    }
}

async fn write(shared: Arc<Shared>, client: Client) {
    for change in 1.. {
        if shared.reads.load(Ordering::Relaxed) >= READS {
            return;
        }
        let context = client.context();
        let answer =
            client.patch(context, patch(&shared.key, change)).await.expect("retried until it is done");
        // The revision is stored first and the change read first, so that a reader never expects more than was
        // acknowledged.
        shared.revision.store(answer.written.unwrap().record_revision, Ordering::SeqCst);
        shared.change.store(change, Ordering::SeqCst);
    }
}

async fn read(shared: Arc<Shared>, address: String) {
    let mut registry = api::registry(&address);
    while shared.reads.load(Ordering::Relaxed) < READS {
        let change = shared.change.load(Ordering::SeqCst);
        let revision = shared.revision.load(Ordering::SeqCst);
        let request = api::read(shared.key.clone(), ReadOptions::default());
        match registry.read_person(api::within(Duration::from_secs(5), request)).await {
            Ok(answer) => {
                let answer = answer.into_inner();
                let meta = answer.meta.unwrap();
                let person = answer.person.unwrap();
                let seen: u64 = person.permanent_residence.unwrap().detail.parse().unwrap_or(0);
                assert!(
                    seen >= change,
                    "change {change} was acknowledged, and a later read saw change {seen}"
                );
                assert!(
                    meta.revision >= revision,
                    "revision {revision} was acknowledged, read at {}",
                    meta.revision
                );
                assert_eq!(meta.staleness_bound_ms, 0);
                shared.reads.fetch_add(1, Ordering::Relaxed);
            }
            Err(status) => {
                let (code, reason, _) = api::refusal(Err::<(), _>(status));
                assert_eq!(code, tonic::Code::Unavailable, "{reason}");
                shared.refused.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn cluster_linearizable_reads_at_a_province_while_leaders_change() {
    let mut cluster = Cluster::start(3, 1).await;
    let client = cluster.client(0);
    let create = CreatePerson { person: Some(citizen(1)), accept_existing: false };
    let uid = client.create(client.context(), create).await.unwrap().written.unwrap().person_uid;
    let shared = Arc::new(Shared {
        key: api::by_uid(uid),
        change: AtomicU64::new(0),
        revision: AtomicU64::new(0),
        reads: AtomicU64::new(0),
        refused: AtomicU64::new(0),
    });
    let province = cluster.named("province-1");
    let first_term = cluster.status(province).await.term;
    let mut tasks = JoinSet::new();
    tasks.spawn(write(shared.clone(), cluster.client(0)));
    for _ in 0..READERS {
        tasks.spawn(read(shared.clone(), cluster.node(province).client_address()));
    }

    for change in 1..=CHANGES_OF_LEADER {
        let due = change * READS / (CHANGES_OF_LEADER + 1);
        eventually("reads to go on", TIMEOUT, async || {
            (shared.reads.load(Ordering::Relaxed) >= due).then_some(())
        })
        .await;
        let leader = cluster.leader().await;
        if change % 2 == 0 {
            cluster.node(leader).kill().unwrap();
            cluster.restart(leader).await;
        } else {
            // The transfer may be rejected while a node is still catching up after the last kill.
            let _ = cluster.only(leader).transfer_leadership(0).await;
        }
    }
    while let Some(ended) = tasks.join_next().await {
        ended.unwrap();
    }
    let terms = cluster.status(province).await.term - first_term;
    // Each kill starts at least one new term, but a transfer may be rejected.
    assert!(terms >= CHANGES_OF_LEADER / 2, "the leader changed {terms} times only: this run shows nothing");
    println!(
        "{} linearizable reads at a province, none older than an acknowledged write; {} changes written; \
         {} new terms; {} reads refused meanwhile",
        shared.reads.load(Ordering::Relaxed),
        shared.change.load(Ordering::Relaxed),
        terms,
        shared.refused.load(Ordering::Relaxed),
    );
    cluster.assert_no_errors();
}
