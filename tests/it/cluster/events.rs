//! Applies random life events, such as births and marriages, to a cluster and kills the leader along the way. Each event must
//! have the outcome that the reference model in `tests/testkit/events` predicts. At the end, the person records on every node
//! must match those in the model, and all nodes must have identical data.

use dancu::client::Client;
use dancu::proto::registry::person_key::Key;
use dancu::proto::registry::write_outcome::Outcome;
use dancu::proto::registry::{Atomicity, PersonKey, ReadOptions, RequestContext, person_result};
use dancu_harness::Cluster;
use dancu_testkit::events::{Events, PredictedEvent};
use dancu_testkit::seeds::seed;

const BATCHES: usize = 40;
const BATCH: usize = 500;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn cluster_events_match_the_model_on_all_nodes() {
    let mut cluster = Cluster::start(3, 2).await;
    let client = cluster.client(4);
    let mut events = Events::new(seed());
    let (mut applied, mut refused, mut revision) = (0, 0, 0);
    for batch in 0..BATCHES {
        if batch % 16 == 15 {
            let leader = cluster.leader().await;
            cluster.node(leader).kill().unwrap();
            cluster.restart(leader).await;
        }
        let foreseen: Vec<PredictedEvent> = events.by_ref().take(BATCH).collect();
        let writes = foreseen.iter().map(|event| event.write.clone()).collect();
        let context = RequestContext { confirmed: Events::confirmed(), ..client.context() };
        let answer = client.commit_batch(context, writes, Atomicity::Each).await.unwrap();
        revision = answer.meta.unwrap().revision;
        assert_eq!(answer.outcomes.len(), BATCH);
        for (n, (event, found)) in foreseen.iter().zip(answer.outcomes).enumerate() {
            match (found.outcome.expect("each write has an outcome"), &event.outcome) {
                (Outcome::Written(written), Some(expected)) => {
                    let found = (written.person_uid, &written.others, written.changed);
                    assert_eq!(found, (expected.person_uid, &expected.others, expected.changed));
                    applied += 1;
                }
                (Outcome::Rejected(_), None) => refused += 1,
                (found, expected) => {
                    panic!("event {n} of batch {batch}: foreseen {expected:?}, found {found:?}")
                }
            }
        }
    }
    println!("{applied} events applied, {refused} refused");
    assert!(applied > BATCHES * BATCH / 2, "most events are possible");
    assert!(refused > 0, "some events are not");

    let mut hashes = Vec::new();
    for i in 0..5 {
        let node = cluster.only(i);
        let people = compare(&node, &events).await;
        let digest = node.digest(revision).await.unwrap();
        println!(
            "{}: {people} people as foreseen, revision {}, state {}",
            cluster.node(i).name(),
            digest.revision,
            &digest.sha256[..16]
        );
        hashes.push(digest.sha256);
    }
    assert!(hashes.windows(2).all(|pair| pair[0] == pair[1]));
    cluster.assert_no_errors();
}

/// Reads all people at a node and compares them with the model.
async fn compare(node: &Client, events: &Events) -> u64 {
    let people = events.world().people();
    let uids: Vec<u64> = (1..=people).collect();
    for part in uids.chunks(1000) {
        let keys = part.iter().map(|&uid| PersonKey { key: Some(Key::PersonUid(uid)) }).collect();
        for result in node.batch_read(keys, ReadOptions::default()).await.unwrap().results {
            match result.result {
                Some(person_result::Result::Person(person)) => {
                    events.world().compare(&person).expect("as foreseen");
                }
                other => panic!("somebody is missing: {other:?}"),
            }
        }
    }
    people
}
