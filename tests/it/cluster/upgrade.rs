//! Tests upgrading a cluster from the first release (commit 0f033e9) to this build. It follows the procedure in that release's
//! README: stop all nodes with SIGTERM, then start them all.
//!
//! `fixtures/cluster_of_first_release.tar.gz` contains the data directories of three central nodes, without RocksDB's LOG files.
//! It was created with the first release, in these steps:
//!
//! 1. Run `dancu cluster init`. Run `dancu policy apply` with that release's `cluster/policy.toml`, for the agencies G01 and
//!    BANK01.
//! 2. Run `dancu generate --seed 7 --count 30` and `dancu import`, and then `dancu cluster snapshot` at each node.
//! 3. For a 31st person, run `dancu person create` and `dancu consent grant`, and record a death with `dancu event`.
//! 4. Run `dancu verify` at nodes 1 and 2, and `dancu person get` at node 3. As BANK01, run a verification with an incorrect name
//!    at node 3.
//! 5. Run `dancu policy suspend BANK01` and `dancu cluster digest`, and stop all nodes with SIGTERM.

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::Host;
use dancu::client::{Client, ClientOptions, FeedSession};
use dancu::config::Role;
use dancu::proto::registry::event::Event as Life;
use dancu::proto::registry::{
    AnnulDeath, CreatePerson, Doubt, ErrorReason, Event, FeedCursor, Gender, Grounds, LegalBasis, Marriage,
    Move, Mover, PartialDate, Person, PersonField, PersonKey, PhysicalStatusKind, QueryAccessesRequest,
    ReadOptions, RelationKind, ResidenceKind, SnapshotReason,
};
use dancu::sha256::hex;
use dancu_harness::command::run;
use dancu_harness::people::{citizen, residence};
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, eventually, options};
use tokio::time::Instant;

use crate::cluster::permissions::certificate;
use crate::data_format::{SECOND_RELEASE, start, unpacked};

const FOLDERS: &str = "cluster_of_first_release";
const NAMES: [&str; 3] = ["central-1", "central-2", "central-3"];

/// The output of `dancu cluster digest` at each node before it was stopped.
const REVISION: u64 = 32;
const PERSONS: u64 = 31;
const SHA256: &str = "a757d9a8a6eccbc4beeeb825dc972a79930a5af6092928ec0fe6cf579089d626";

/// A node that cannot reach any other node writes nothing.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_upgrade_leaves_existing_data_unchanged() {
    let (_folder, data) = unpacked(FOLDERS);
    for name in NAMES {
        let node = start(name, &data.join(name)).await.unwrap();
        let digest = node.digest(REVISION, Instant::now() + TIMEOUT).await.unwrap();
        let found = (digest.revision, digest.persons, hex(&digest.sha256));
        assert_eq!(found, (REVISION, PERSONS, SHA256.to_owned()), "{name}");
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_upgrade_continues_and_accepts_a_new_node() {
    let (_folder, data) = unpacked(FOLDERS);
    let hosts = NAMES.map(|name| Host::near(data.join(name)));
    // The addresses of the nodes have also changed.
    let peers = hosts.each_ref().map(Host::peer_address).join(",");
    let mut cluster = Cluster::going_on(hosts.into(), |config| config.known_peers = Some(peers));
    for i in 0..NAMES.len() {
        cluster.ready(i).await;
    }
    let client = cluster.only(0);

    // Access control and audit, at every node.
    let policies = client.read_policies().await.unwrap();
    let agencies = policies.agencies.iter().map(|agency| (agency.agency_id.as_str(), agency.suspended));
    let expected = [("BANK01", true), ("G01", false), ("G01.24", false), ("G12.01", false), ("VNEID", false)];
    assert_eq!(agencies.collect::<Vec<_>>(), expected);
    let all = QueryAccessesRequest { limit: 500, ..QueryAccessesRequest::default() };
    let accesses = client.query_accesses(all).await.unwrap().accesses;
    let of_agencies = accesses.iter().filter(|access| access.caller.starts_with("agency "));
    let mut found: Vec<_> = of_agencies
        .map(|access| (access.node_id, &*access.caller, &*access.method, access.persons.len()))
        .collect();
    found.sort_unstable();
    let expected = [
        (1, "agency G01", "Consent/Grant", 1),
        (1, "agency G01", "Verification/Verify", 1),
        (2, "agency G01", "Verification/Verify", 1),
        (3, "agency BANK01", "Verification/Verify", 1),
        (3, "agency G01", "PopulationRegistry/ReadPerson", 1),
    ];
    assert_eq!(found, expected);

    // People and their history.
    bootstrap::license(&client, AGENCY).await.unwrap();
    level_rises_when_an_operator_says_so(&cluster).await;
    let mut people: Vec<(PersonKey, Person)> = Vec::new();
    for uid in 1..=PERSONS {
        let found = client.read(api::by_uid(uid), ReadOptions::default()).await.unwrap();
        people.push((api::by_uid(uid), found.person.unwrap()));
    }
    let history = client.history(api::by_uid(PERSONS), ReadOptions::default(), 0, 0).await.unwrap();
    let revisions = history.versions.iter().map(|version| version.person.as_ref().unwrap().record_revision);
    assert_eq!(revisions.collect::<Vec<_>>(), [32, 31]);
    let (_, last) = people.last_mut().unwrap();
    *last = brought_back(&client, PERSONS).await;

    // New writes, and a new node that replays the decisions of the whole log.
    let create = CreatePerson { person: Some(citizen(1)), accept_existing: false };
    client.create(client.context(), create).await.unwrap();
    people.push((api::by_id(&citizen(1).personal_id), citizen(1)));
    cluster.add("province-1", Role::Provincial).await;
    cluster.holds_exactly(&people).await;
    cluster.assert_no_errors();
}

/// The fixture is a single node with a couple (31, 32) and their child (33) in one household. It has the policies and the feed
/// from that release's `cluster/policy.toml` and `cluster/feed.toml`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_upgrade_from_the_second_release_continues_and_raises_the_cluster_version() {
    let (_folder, data) = unpacked(SECOND_RELEASE);
    let host = Host::near(data);
    let address = host.peer_address();
    let cluster = Cluster::going_on(vec![host], |config| config.known_peers = Some(address));
    cluster.ready(0).await;
    let client = cluster.only(0);
    bootstrap::license(&client, AGENCY).await.unwrap();
    let read =
        async |uid| client.read(api::by_uid(uid), ReadOptions::default()).await.unwrap().person.unwrap();
    let married = async |one, other, year| {
        let on = Some(PartialDate { year, month: 5, day: 1 });
        let (one, other) = (Some(api::by_uid(one)), Some(api::by_uid(other)));
        let event = Some(Life::Marriage(Marriage { one, other, on, unregistered: None }));
        client.commit_event(client.context(), Event { event, ..Event::default() }).await.unwrap()
    };
    let endpoint = cluster.fleet.nodes[0].client_address();
    let mut people = Vec::new();
    for (gender, id) in [(Gender::Male, "001090240601"), (Gender::Female, "001190240602")] {
        let person = Person { personal_id: id.into(), gender: gender.into(), ..citizen(1) };
        let create = CreatePerson { person: Some(person), accept_existing: false };
        let written = client.create(client.context(), create).await.unwrap().written;
        people.push(written.unwrap().person_uid);
    }
    let mut feed = tax(&cluster).await;
    let (code, out, err) = run(["cluster", "upgrade", "-e", &endpoint, "--check"]);
    assert_eq!(code, 0, "the first write has raised the version: {out}{err}");

    // What the old release recorded is unchanged, and new records have more detail.
    let spouse =
        |person: &Person| person.relations.iter().find(|it| it.kind() == RelationKind::Spouse).cloned();
    assert_eq!(spouse(&read(31).await).map(|it| (it.person_uid, it.since)), Some((32, None)));
    married(people[0], people[1], 2020).await;
    let since = spouse(&read(people[0]).await).and_then(|it| it.since);
    assert_eq!(since.map(|day| day.year), Some(2020));
    let leaves = Move {
        movers: vec![Mover { person: Some(api::by_uid(31)), household_role: 0 }],
        to: Some(residence("Số 7")),
        kind: ResidenceKind::Permanent.into(),
        ..Move::default()
    };
    let leaves = Event { event: Some(Life::Move(leaves)), ..Event::default() };
    let written = client.commit_event(client.context(), leaves).await.unwrap().written.unwrap();
    assert_eq!(
        written.unusual().collect::<Vec<_>>(),
        [Doubt::HeadLeaves],
        "as that release did, without a question"
    );
    let moved = eventually("the move in the feed", TIMEOUT, async || {
        let items = feed.next().await.unwrap().items;
        items.into_iter().find(|item| item.person_uid == 31)
    });
    assert_eq!(moved.await.changed().collect::<Vec<_>>(), [PersonField::PermanentResidence]);
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_upgrade_that_a_write_needs_names_the_node_that_blocks_it() {
    let (_folder, data) = unpacked("data_folder_level_4");
    let cluster = crate::data_format::serving(data).await;
    let client = cluster.only(0);
    bootstrap::license(&client, AGENCY).await.unwrap();
    assert_eq!(run(["cluster", "upgrade", "--hold", "-e", &cluster.fleet.nodes[0].client_address()]).0, 0);
    let create = CreatePerson { person: Some(citizen(1)), accept_existing: false };
    let refused = client.create(client.context(), create).await.unwrap_err();
    assert!(
        refused.reason() == ErrorReason::ClusterState && refused.to_string().contains("central-1"),
        "{refused}"
    );
}

/// The tax office keeps the policies and the feed of the old release. It can read what it could before, and its feed resumes from
/// an old cursor without a new snapshot.
async fn tax(cluster: &Cluster) -> FeedSession {
    let certificates = certificate(cluster, "G12.01");
    let options = ClientOptions {
        certificates,
        agency_id: "G12.01".into(),
        purpose: "tax-code".into(),
        legal_basis: LegalBasis::Law,
        procedure_code: "1.001612".into(),
        ..options()
    };
    let tax = Client::connect(cluster.fleet.client_addresses(), options).unwrap();
    let read = async |field| tax.read_attributes(api::by_uid(33), &[field], ReadOptions::default()).await;
    let born = read(PersonField::BirthDate).await.unwrap().person.unwrap().birth_date;
    assert_eq!(born, Some(PartialDate { year: 2026, month: 1, day: 10 }));
    let refused = read(PersonField::PhoneNumbers).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::AttributeNotPermitted);
    let cursor = FeedCursor {
        cluster_id: "9e7cc134-e9a1-43f4-8e27-f4671eaab9f2".into(),
        revision: 35,
        scope: 0xb697_5d2a_2608_2e2b,
        ..FeedCursor::default()
    };
    let mut feed = tax.follow("tax", Some(cursor));
    let first = feed.next().await.unwrap();
    let uids: Vec<_> = first.items.iter().map(|item| item.person_uid).collect();
    assert_eq!((first.snapshot(), uids), (SnapshotReason::Unspecified, vec![34, 35]));
    feed
}

/// The operator checks the state of the upgrade, holds the cluster version, and then raises it.
async fn level_rises_when_an_operator_says_so(cluster: &Cluster) {
    let endpoint = cluster.fleet.nodes[0].client_address();
    let upgrade = |flags: &[&str]| run([&["cluster", "upgrade", "-e", &endpoint], flags].concat());
    let shown = eventually("the leader to hear from all nodes", TIMEOUT, async || {
        let (code, out, _) = upgrade(&["--check"]);
        (code == 1 && out.contains("The cluster version is raised at")).then_some(out)
    })
    .await;
    assert!(shown.starts_with("cluster version 0; dancu"), "{shown}");
    let (code, out, err) = run(["cluster", "status", "-e", &endpoint]);
    assert!(code == 0 && out.contains("`dancu cluster upgrade`"), "{out}{err}");

    let (code, out, err) = upgrade(&["--hold"]);
    assert!(code == 0 && NAMES.iter().all(|name| out.contains(name)), "{out}{err}");
    let client = cluster.only(1);
    let refused = client.commit_event(client.context(), annulment(PERSONS)).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::ClusterState, "{refused}");

    let (code, out, err) = upgrade(&["--now"]);
    assert!(code == 0 && out.contains("nothing to do"), "{out}{err}");
    assert_eq!(upgrade(&["--check"]).0, 0);
}

fn annulment(uid: u64) -> Event {
    let grounds = Grounds { reason: "another person".to_owned(), legal_basis: "12/2026".to_owned() };
    let person = Some(api::by_uid(uid));
    let annul = AnnulDeath { person, grounds: Some(grounds), ..AnnulDeath::default() };
    Event { event: Some(Life::AnnulDeath(annul)), ..Event::default() }
}

/// Annuls a death that the first release recorded. The earlier state is in the history from that release.
async fn brought_back(client: &Client, uid: u64) -> Person {
    client.commit_event(client.context(), annulment(uid)).await.unwrap();
    let person = client.read(api::by_uid(uid), ReadOptions::default()).await.unwrap().person.unwrap();
    assert_eq!(person.physical_status.unwrap().kind(), PhysicalStatusKind::Alive);
    person
}
