//! Tests the retries of streamed writes.

use dancu_proto::registry::Write;

use super::*;

#[tokio::test]
async fn write_on_a_broken_stream_is_retried_with_its_request_id() {
    let (fake, address) = Fake::start([no_quorum(), Act::BreakAfter(0)]).await;
    let client = client(&[&address], LONG, LONG);
    let context = client.context();
    client.stream_write(context.clone(), Write::default()).await.unwrap();
    assert_eq!(fake.seen(), vec![context.request_id; 2]);
}

#[tokio::test]
async fn later_writes_go_to_the_leader() {
    let (leader, leaders_address) = Fake::start([]).await;
    let (follower, address) = Fake::start([Act::Forward(leaders_address.clone())]).await;
    let client = client(&[&address, &leaders_address], LONG, LONG);
    for _ in 0..3 {
        client.stream_write(client.context(), Write::default()).await.unwrap();
    }
    assert_eq!((follower.seen().len(), leader.seen().len()), (1, 2));
}

#[tokio::test]
async fn node_without_the_stream_does_not_hide_an_unknown_outcome() {
    for (before, expected) in [(None, Outcome::NotApplied), (Some(Act::BreakAfter(0)), Outcome::Unknown)] {
        let (_fake, address) =
            Fake::start(before.into_iter().chain([Act::Fail(Status::unimplemented(""))])).await;
        let client = client(&[&address], LONG, LONG);
        let error = client.stream_write(client.context(), Write::default()).await.unwrap_err();
        assert_eq!((error.code(), error.outcome()), (Code::Unimplemented, expected));
    }
}
