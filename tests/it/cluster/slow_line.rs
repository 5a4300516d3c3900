//! Tests a node behind a slow link that repeatedly drops its connections. The node must still receive its snapshot and catch up,
//! although writes continue and the leader creates newer snapshots. This is a scaled-down version of sending 10 GB over 20 Mbit/s
//! with an outage every five minutes.

use std::time::Duration;

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::load::{Ack, read_back};
use dancu::client::Client;
use dancu::config::{NodeConfig, Role};
use dancu_harness::line::Line;
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};

/// The parameters of the test.
struct Shape {
    /// People before the node joins.
    people: u32,
    /// The link's bandwidth in bytes per second.
    rate: u64,
    /// The number of bytes between two outages, which is a fraction of the snapshot.
    span: u64,
    /// The timeout.
    max_duration: Duration,
}

impl Shape {
    /// A few megabytes by default. With `DANCU_PEOPLE`, that many people over a realistic link.
    fn chosen() -> Self {
        let people = std::env::var("DANCU_PEOPLE").ok().map(|people| people.parse().unwrap());
        match people {
            Some(people) => {
                let rate = 20_000_000 / 8;
                Self { people, rate, span: 300 * rate, max_duration: Duration::from_hours(12) }
            }
            None => Self { people: 50_000, rate: 8 << 20, span: 1 << 19, max_duration: TIMEOUT },
        }
    }
}

async fn import(client: &Client, people: u32) {
    let mut context = client.context();
    context.request_id = "before-the-node".to_owned();
    let mut import = client.import(context);
    for first in (0..people).step_by(500) {
        import.send((first..people.min(first + 500)).map(citizen).collect()).await.unwrap();
    }
    import.finish().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn cluster_slow_line_transfers_a_complete_snapshot() {
    let shape = Shape::chosen();
    // The import exceeds the budget, and the writes during the transfer do not.
    let short_log = |config: &mut NodeConfig| {
        config.raft.keep_entries = 10;
        config.raft.catch_up_mb = u64::from(shape.people) / 5_000;
    };
    let mut cluster = Cluster::start_with(1, 0, short_log).await;
    let client = cluster.only(0);
    import(&client, shape.people).await;
    client.trigger_snapshot().await.unwrap();
    eventually("the log's beginning to be purged", TIMEOUT, async || {
        (cluster.status(0).await.purged_index > 0).then_some(())
    })
    .await;

    let load = cluster.load(2);
    let line = Line::new(shape.rate, shape.span).await.unwrap();
    cluster.fleet.settings.peer_advertise = Some(line.address().to_string());
    let far = cluster.fleet.spawn("province-1", Role::Provincial).unwrap();
    cluster.node(far).wait_serving(TIMEOUT).unwrap();
    line.leads_to(cluster.node(far).config().peer_listen);
    client.add_node(cluster.node(far).peer_address()).await.unwrap();

    // At each outage there is a newer snapshot, with almost no log retained before it.
    let (mut size, mut shown) = (0, Vec::new());
    let breaking = async {
        loop {
            line.is_cut().await;
            match cluster.status(far).await.receiving {
                Some(receiving) => {
                    size = receiving.size_bytes;
                    shown.push(receiving.present_bytes);
                }
                // The writers are as fast as the node, so the log alone fills a span in half a second.
                None if !shown.is_empty() => line.stops_breaking(),
                None => {}
            }
            assert!(load.advance(10, TIMEOUT).await, "writes stopped");
            client.trigger_snapshot().await.unwrap();
            line.mend();
        }
    };
    let there = cluster.only(far);
    tokio::select! {
        () = breaking => {}
        ready = bootstrap::ready(&there, shape.max_duration) => drop(ready.unwrap()),
    }
    println!("of {size} bytes there were, at each break, {shown:?}");
    assert!(size > 3 * shape.span, "the snapshot came between two breaks");
    assert!(shown.is_sorted(), "what had arrived was lost");
    assert_eq!(cluster.metric(far, "snapshots_installed_total"), 1.0, "the log should have joined on");
    assert!(cluster.metric(far, "snapshot_received_bytes_total") <= size as f64, "something was sent twice");

    let acks = load.stop().await.unwrap();
    let people = u64::from(shape.people) + acks.len() as u64;
    let mut states = Vec::new();
    for node in [&client, &there] {
        let held = read_back(node, acks.iter().map(Ack::expected)).await.unwrap();
        assert_eq!((held.lost(), held.persons), (0, people));
        states.push(held.sha256);
    }
    assert_eq!(states[0], states[1]);
    cluster.assert_no_errors();
}

/// The backlog takes several times as long as the interval at which the voters fetch.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_slow_line_carries_an_audit_backlog() {
    let mut cluster = Cluster::start(1, 0).await;
    import(&cluster.only(0), 1).await;
    let line = Line::new(30_000, u64::MAX).await.unwrap();
    cluster.fleet.settings.peer_advertise = Some(line.address().to_string());
    let far = cluster.fleet.spawn("province-1", Role::Provincial).unwrap();
    cluster.node(far).wait_serving(TIMEOUT).unwrap();
    line.leads_to(cluster.node(far).config().peer_listen);
    cluster.only(0).add_node(cluster.node(far).peer_address()).await.unwrap();
    cluster.ready(far).await;

    line.degrade();
    let province = cluster.only(far);
    for _ in 0..2000 {
        province.read(api::by_uid(1), api::stale(3_600_000)).await.unwrap();
    }
    let has_backlog =
        async |records| cluster.status(far).await.audit_backlog.filter(|it| it.records == records);
    eventually("the backlog to be reported", TIMEOUT, async || has_backlog(2000).await).await;
    line.mend();
    eventually("the backlog to be copied", TIMEOUT, async || has_backlog(0).await).await;
}
