//! Tests bulk work on real nodes.

use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Atomicity, CreatePerson, ErrorReason, PartialDate, Person, RequestContext, WriteOutcome,
};
use dancu_runtime::config::Role;
use dancu_testkit::fixtures::{context, full_person};
use futures::FutureExt;

use std::time::Duration;

use dancu_consensus::{Bulk, Demand, Error, Submission};
use dancu_proto::registry::Write;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, WriteSet, reply};
use tokio::time::Instant;

use crate::host::replica::Replica;
use crate::testing::cluster::{Cluster, TIMEOUT, deadline, eventually};

/// Adds people without a personal ID, who are numbered from `first`. A write that was applied twice would be rejected as a duplicate.
fn adding(request_id: &str, first: u32, count: u32) -> Submission {
    let write = |number: u32| {
        let Person { birth_name, gender, .. } = full_person();
        let born =
            PartialDate { year: 1960 + number / 12 / 28, month: 1 + number / 28 % 12, day: 1 + number % 28 };
        let person = Some(Person { birth_name, birth_date: Some(born), gender, ..Person::default() });
        Write { write: Some(Kind::Create(CreatePerson { person, accept_existing: false }.into())) }
    };
    let set =
        WriteSet { writes: (first..first + count).map(write).collect(), atomicity: Atomicity::Each.into() };
    let context = Some(RequestContext { request_id: request_id.to_owned(), ..context() });
    Command { context, op: Some(Op::WriteSet(set)), ..Command::default() }.into()
}

fn uids(reply: &Reply) -> Vec<u64> {
    let uid = |outcome: &WriteOutcome| match &outcome.outcome {
        Some(Outcome::Written(written)) => written.person_uid,
        other => panic!("{other:?}"),
    };
    reply.outcomes().iter().map(uid).collect()
}

/// A leader and a provincial node.
async fn pair() -> Cluster {
    let mut cluster = Cluster::formed(1, |_| ()).await;
    let province = cluster.start("p1", Role::Provincial).await;
    cluster.add(cluster.address(province)).await.unwrap();
    cluster.ready().await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn chunk_adds_everybody_once_and_in_order_however_its_attempts_are_divided() {
    let cluster = pair().await;
    let [leader, province] = [0, 1].map(|node| cluster.nodes[node].replica().unwrap());
    let import = async |at: &Replica, id, first, count| {
        at.submit_bulk(&mut adding(id, first, count), Bulk::Chunk(TIMEOUT)).await.unwrap()
    };
    let before = leader.state.recorded_writes();
    leader.writer.credit.limit_parts(1000);
    let (one, other) = tokio::join!(import(leader, "a", 0, 200), import(province, "a", 0, 200));
    assert!(leader.state.recorded_writes() > before + 1, "the chunk was not divided");
    for reply in [one, other, import(leader, "a", 0, 200).await, import(province, "a", 0, 200).await] {
        assert_eq!(uids(&reply), Vec::from_iter(1..=200));
    }

    let whole = leader.submit(&mut adding("b", 300, 100), deadline()).await.unwrap();
    assert_eq!(uids(&import(province, "b", 300, 100).await), uids(&whole));
    let reused = import(leader, "a", 0, 201).await.reply;
    assert!(
        matches!(reused, Some(reply::Reply::Rejected(why)) if why.reason() == ErrorReason::RequestIdReused)
    );
    assert_eq!(leader.state.applied().persons, 300);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interactive_writes_pass_the_bulk_work_that_waits_at_either_node() {
    let cluster = pair().await;
    let [leader, province] = [0, 1].map(|node| cluster.nodes[node].replica().unwrap());
    for (id, first, exhausted) in [("a", 0, leader), ("b", 10, province)] {
        let held = exhausted.writer.credit.acquire("other", Demand::Whole(1 << 30)).await;
        let mut command = adding(id, first, 1);
        let mut streamed = province.submit_bulk(&mut command, Bulk::Streamed(TIMEOUT)).boxed();
        assert!((&mut streamed).now_or_never().is_none());
        let clerk =
            province.submit(&mut adding(&format!("clerk-{id}"), first + 1, 1), deadline()).await.unwrap();

        let moment = Duration::from_millis(20);
        let batch =
            exhausted.submit_bulk(&mut adding("late", 100, 20), Bulk::Batch(Instant::now() + moment)).await;
        assert!(matches!(batch, Err(Error::Overloaded { .. })), "{batch:?}");
        let stuck =
            exhausted.submit_bulk(&mut adding("stuck", 200, 1), Bulk::Streamed(moment)).await.unwrap_err();
        assert!(stuck.to_string().contains("nothing was applied"), "{stuck}");

        drop(held);
        assert_eq!(uids(&streamed.await.unwrap()), [uids(&clerk)[0] + 1]);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn node_that_is_cut_off_rejects_every_class_of_write_without_waiting() {
    let cluster = pair().await;
    let province = cluster.nodes[1].replica().unwrap();
    cluster.nodes[0].stop().await;
    eventually(|| async { province.reader.reaches_a_leader().is_err() }).await;
    let mut results = vec![province.submit(&mut adding("a", 0, 1), deadline()).now_or_never()];
    for bulk in [Bulk::Batch(deadline()), Bulk::Streamed(TIMEOUT), Bulk::Chunk(TIMEOUT)] {
        results.push(province.submit_bulk(&mut adding("a", 0, 1), bulk).now_or_never());
    }
    for result in results {
        assert!(result.unwrap().unwrap_err().to_string().contains("nothing was applied"));
    }
    cluster.nodes[1].stop().await;
}
