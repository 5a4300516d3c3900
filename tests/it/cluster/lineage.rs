//! Tests recovery from quorum loss. The commands that `dancu recover plan` prints must work. They start a new cluster, which the
//! surviving nodes must be able to join with their existing data. If a client refers to a write that was lost in the recovery, it
//! must get an error.

use dancu::client::{Client, ClientError};
use dancu::proto::cluster::NodeState;
use dancu::proto::registry::{
    Consistency, CreatePerson, ErrorReason, Feed, FeedCursor, LegalBasis, PersonField, ReadOptions,
    RequestContext, SnapshotReason,
};
use dancu_harness::people::{citizen, personal_id};
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, command, eventually};
use serde_json::Value;

/// The surviving central node.
const LEFT: usize = 2;

fn config(cluster: &Cluster, i: usize) -> String {
    cluster.fleet.nodes[i].config_file().to_str().unwrap().to_owned()
}

fn json(words: &[&str]) -> Value {
    let (code, out, error) = command::run(words);
    assert_eq!(code, 0, "{words:?}: {out}{error}");
    serde_json::from_str(&out).unwrap()
}

/// Adds a person and returns the revision. Calling it again retries the same request.
async fn create(client: &Client, n: u32) -> Result<u64, ClientError> {
    let create = CreatePerson { person: Some(citizen(n)), accept_existing: false };
    let context = RequestContext { request_id: format!("lineage-{n}"), ..client.context() };
    Ok(client.create(context, create).await?.meta.unwrap().revision)
}

async fn read(client: &Client, n: u32, options: ReadOptions) -> Result<u64, ClientError> {
    Ok(client.read(api::by_id(&personal_id(n)), options).await?.meta.unwrap().revision)
}

/// Waits until a node of the old cluster stops serving and exits.
async fn is_fenced(cluster: &mut Cluster, i: usize) {
    eventually("a former voter to leave service", TIMEOUT, async || {
        cluster.node(i).ended().unwrap().map(|status| assert!(!status.success()))
    })
    .await;
    cluster.node(i).kill().unwrap();
}

/// Inspects the surviving central node and, through a file, the provincial node, and then follows the advice.
fn recover(cluster: &Cluster, province: usize) {
    let (here, there) = (config(cluster, LEFT), config(cluster, province));
    let (code, _, refused) = command::run(["recover", "plan", &config(cluster, 0), &here]);
    assert!(code == 1 && refused.contains("are a majority"), "{code} {refused}");
    let folder = tempfile::tempdir().unwrap();
    let carried = folder.path().join("province.json");
    std::fs::write(&carried, json(&["recover", "look", "--json", &there]).to_string()).unwrap();
    let plan = json(&["recover", "plan", "--json", &here, carried.to_str().unwrap()]);
    assert_eq!(plan["survivor"]["name"], "central-3", "{plan}");
    let other = &plan["others"][0];
    assert_eq!((&other["name"], &other["keeps_data"]), (&"province-1".into(), &true.into()));
    assert_eq!(plan["not_looked_at"], serde_json::json!(["central-1", "central-2"]));
    json(&["recover", "apply", "--yes", "--json", "--config", &here]);
}

/// Agencies are served once an operator has confirmed the recovery.
async fn confirm(address: &str) {
    let request = api::read(api::by_uid(1), ReadOptions::default());
    let (_, reason, _) = api::refusal(api::registry(address).read_person(request).await);
    assert_eq!(reason, "RECOVERY_UNCONFIRMED");
    let (code, out, error) = command::run(["stats", "--exact", "-e", address]);
    assert!(code != 0 && error.contains("recover confirm"), "{code} {out}{error}");
    let (code, out, _) = command::run(["cluster", "status", "-e", address]);
    assert!(code == 0 && out.starts_with("AGENCIES ARE REFUSED"), "{code} {out}");
    let (code, out, error) = command::run(["recover", "confirm", "--yes", "-e", address]);
    assert_eq!(code, 0, "{out}{error}");
}

/// Checks the errors for a client that saw the lost write, and what happens when it retries its requests.
async fn knows_the_lost_write(agency: &Client, kept: u64, lost: u64) {
    for consistency in [Consistency::AtLeast, Consistency::AsOf] {
        let refused = read(agency, 1, api::at(consistency, lost)).await.unwrap_err();
        let told = (refused.reason(), refused.last_revision());
        assert_eq!(told, (ErrorReason::RevisionLost, Some(kept)), "{refused}");
        read(agency, 1, api::at(consistency, kept)).await.unwrap();
    }
    assert_eq!(create(agency, 1).await.unwrap(), kept, "it was kept");
    let again = create(agency, 2).await.unwrap();
    assert!(again > lost + 1_000_000, "no revision means two things");
    create(agency, 3).await.unwrap();
}

/// The first person has uid 1, and the other two have uids after the gap that the recovery left.
fn scan_finds_all_three_people(address: &str) {
    assert_eq!(json(&["--json", "stats", "--check", "-e", address])["people"], 3);
}

/// Follows a feed of all people. Returns the reason for the snapshot, if one starts, and the cursor.
async fn follow(agency: &Client, cursor: Option<FeedCursor>) -> (SnapshotReason, Option<FeedCursor>) {
    let message = agency.follow("all", cursor).next().await.unwrap();
    (message.snapshot(), message.cursor)
}

async fn put_feed(operator: &Client) {
    let feed = Feed {
        name: "all".to_owned(),
        agency_id: AGENCY.to_owned(),
        purpose: "a copy".to_owned(),
        legal_basis: LegalBasis::Law.into(),
        fields: vec![PersonField::BirthName.into()],
        ..Feed::default()
    };
    operator.raise_level().await.unwrap();
    operator.put_feed(feed).await.unwrap();
}

/// The provincial node joins with its data, and a node that has the lost write is rejected. Returns the new cluster's id.
async fn join(cluster: &mut Cluster, province: usize) -> String {
    let peer = cluster.node(LEFT).peer_address();
    let joined = json(&["recover", "join", "--json", "--config", &config(cluster, province), &peer]);
    assert_eq!(joined["name"], "province-1", "{joined}");
    cluster.node(province).start().unwrap();
    cluster.node(province).wait_serving(TIMEOUT).unwrap();
    let address = cluster.node(province).peer_address();
    cluster.only(LEFT).add_node(address).await.unwrap();
    eventually("the province to catch up", TIMEOUT, async || {
        read(&cluster.only(province), 3, ReadOptions::default()).await.ok()
    })
    .await;
    assert!(cluster.metric_or_zero(province, "snapshots_installed_total") < 1.0, "it was filled anew");
    let (code, _, refused) = command::run(["recover", "join", "--config", &config(cluster, 0), &peer]);
    assert!(code == 2 && refused.contains("committed without the node"), "{code} {refused}");
    joined["cluster_id"].as_str().unwrap().to_owned()
}

/// The old quorum returns while the new leader is stopped. It serves only clients that have not seen the new cluster. The new
/// leader reports it, and fences only a voter without a quorum.
async fn old_majority_returns(cluster: &mut Cluster, cluster_id: &str) {
    cluster.node(LEFT).kill().unwrap();
    for i in [0, 1] {
        cluster.node(i).start().unwrap();
        cluster.node(i).wait_serving(TIMEOUT).unwrap();
    }
    cluster.ready(0).await;
    let former = cluster.fleet.nodes[0].client_address();
    let request = || tonic::Request::new(api::read(api::by_uid(1), ReadOptions::default()));
    api::registry(&former).read_person(request()).await.unwrap();
    let mut knowing = request();
    knowing.metadata_mut().insert("dancu-cluster-id", cluster_id.parse().unwrap());
    let (_, reason, _) = api::refusal(api::registry(&former).read_person(knowing).await);
    assert_eq!(reason, "OTHER_CLUSTER");
    cluster.restart(LEFT).await;
    eventually("the old quorum to refuse", TIMEOUT, async || {
        cluster.fleet.nodes[LEFT].log_tail(50).contains("still has a quorum").then_some(())
    })
    .await;
    let (code, out, _) =
        command::run(["cluster", "status", "--check", "-e", &cluster.node(LEFT).client_address()]);
    assert!(code == 1 && out.contains("STILL RUNNING on central-1, central-2"), "{out}");
    api::registry(&former).read_person(request()).await.unwrap();
    for i in [1, LEFT] {
        cluster.node(i).kill().unwrap();
    }
    cluster.restart(LEFT).await;
    is_fenced(cluster, 0).await;
    cluster.node(0).start().unwrap();
    let refused = cluster.node(0).wait_serving(TIMEOUT).unwrap_err().to_string();
    assert!(refused.contains("its cluster has ended"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_lineage_after_a_lost_majority() {
    let mut cluster = Cluster::start(3, 1).await;
    let province = cluster.named("province-1");
    put_feed(&cluster.only(0)).await;
    let kept = create(&cluster.only(0), 1).await.unwrap();
    let (_, cursor) = follow(&cluster.only(0), None).await;
    // Kill the provincial node first, so that the central node has at least as much data.
    for i in [province, LEFT] {
        read(&cluster.only(i), 1, ReadOptions::default()).await.unwrap();
        cluster.node(i).kill().unwrap();
    }
    // Written by the other two nodes alone.
    let lost = create(&cluster.only(0), 2).await.unwrap();
    assert!(lost > kept);
    // The first node knows that the write was committed, even after it is stopped.
    read(&cluster.only(0), 2, ReadOptions::default()).await.unwrap();
    let (_, lost_cursor) = follow(&cluster.only(0), cursor.clone()).await;
    cluster.node(0).stop(TIMEOUT).unwrap();
    cluster.node(1).kill().unwrap();

    recover(&cluster, province);
    cluster.restart(LEFT).await;
    confirm(&cluster.fleet.nodes[LEFT].client_address()).await;
    // A consumer with a cursor from the lost part would miss changes.
    let agency = cluster.only(LEFT);
    assert_eq!(follow(&agency, lost_cursor).await.0, SnapshotReason::OtherRegister);
    assert_eq!(follow(&agency, cursor).await.0, SnapshotReason::Unspecified);
    knows_the_lost_write(&cluster.client(0), kept, lost).await;
    scan_finds_all_three_people(&cluster.fleet.nodes[LEFT].client_address());
    let cluster_id = join(&mut cluster, province).await;
    old_majority_returns(&mut cluster, &cluster_id).await;
    let status = cluster.only(LEFT).status(false).await.unwrap();
    assert_eq!(status.nodes[0].state(), NodeState::Leader);
}
