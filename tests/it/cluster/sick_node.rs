//! Tests what clients and monitoring see of a node that is empty, partitioned or stopping.

use std::time::{Duration, Instant};

use dancu::proto::registry::ReadPersonRequest;
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, eventually};
use rustix::process::{Pid, Signal, kill_process};
use tonic::Code;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_sick_node_without_a_cluster_is_infinitely_stale() {
    let mut cluster = Cluster::waiting(1, |_| {});
    cluster.node(0).wait_serving(TIMEOUT).unwrap();
    assert_eq!(cluster.metric(0, "staleness_bound_seconds"), f64::INFINITY);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_sick_node_exports_an_agency_before_its_first_read() {
    let cluster = Cluster::start(1, 0).await;
    let series = format!("dancu_agency_people_read_total{{agency=\"{AGENCY}\"}} 0");
    let metrics =
        || dancu_harness::http_get(cluster.fleet.nodes[0].config().http_listen.unwrap(), "/metrics");
    eventually("the series", TIMEOUT, async || metrics().contains(&series).then_some(())).await;
}

/// Reads a person who does not exist, without retries. Returns the status code.
async fn read(address: String, deadline: Duration) -> Code {
    let request = ReadPersonRequest { key: Some(api::by_uid(1)), ..ReadPersonRequest::default() };
    api::refusal(api::registry(&address).read_person(api::within(deadline, request)).await).0
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_sick_node_rejects_calls_at_once_while_it_is_not_ready() {
    let mut cluster = Cluster::start(1, 1).await;
    let province = cluster.fleet.nodes[1].client_address();
    cluster.ready(1).await;
    cluster.node(0).kill().unwrap();
    // A read in the second half of the grace period, and one after it.
    for stale_ms in [5_000, 10_000] {
        let is_stale = async || (cluster.status(1).await.staleness_bound_ms > stale_ms).then_some(());
        eventually("a stale node", TIMEOUT, is_stale).await;
        let rejected =
            tokio::time::timeout(Duration::from_secs(30), read(province.clone(), Duration::from_secs(60)));
        assert_eq!(rejected.await, Ok(Code::Unavailable), "the call must not be held until its deadline");
    }

    cluster.node(0).start().unwrap();
    let is_served = async || (read(province.clone(), TIMEOUT).await == Code::NotFound).then_some(());
    eventually("a read after the leader's return", TIMEOUT, is_served).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_sick_node_finishes_a_long_call_after_sigterm() {
    let mut cluster = Cluster::start(1, 1).await;
    cluster.ready(1).await;
    cluster.node(0).pause().unwrap();
    let reads = || cluster.metric_or_zero(1, "reads_total{mode=\"linearizable\"}");
    let before = reads();
    let call = tokio::spawn(read(cluster.fleet.nodes[1].client_address(), Duration::from_secs(60)));
    eventually("the call to arrive", TIMEOUT, async || (reads() > before).then_some(())).await;
    let pid = i32::try_from(cluster.fleet.nodes[1].pid().unwrap()).ok().and_then(Pid::from_raw).unwrap();
    kill_process(pid, Signal::TERM).unwrap();
    let signaled = Instant::now();
    let has_drained = async || (signaled.elapsed() > Duration::from_secs(7)).then_some(());
    eventually("the time after which idle connections are closed", TIMEOUT, has_drained).await;
    cluster.node(0).resume().unwrap();
    assert_eq!(call.await.unwrap(), Code::NotFound);
}
