//! Tests change feeds on a cluster. An agency consumes a feed to maintain its own copy of the records that it may read. The copy
//! must match the registry, no matter what fails on the nodes or in the consumer.
//!
//! A feed sends a snapshot and then the changes. The consumer's position is its *cursor*. A *receiver* is an agency's HTTP
//! endpoint to which the `dancu feed` command forwards the messages.
//!
//! The list below describes how the change feeds of other systems are known to fail. Each item names the tests that rule out that
//! failure in dancu. Tests without a path are in this file or in `src/node/service/tests/live/feed.rs`.
//!
//! - A consumer that gets no changes for a while loses its position. See
//!   `feed_sends_a_snapshot_and_each_change_and_continues_from_its_cursor`.
//! - Two consumers read the same feed, and each misses some of its changes. See the test of the previous item.
//! - The oldest retained changes are skipped. See `scan_starts_no_earlier_than_the_history`
//!   (`src/store/storage/state/tests/feed.rs`).
//! - A consumer whose cursor is too old can never resume. See
//!   `snapshot_restarts_only_when_the_history_no_longer_reaches_the_cursor`.
//! - The cluster is recovered after quorum loss, and a consumer that resumes from its old cursor misses changes. See
//!   `cluster_lineage_after_a_lost_majority` (`tests/it/cluster/lineage.rs`).
//! - One event causes several changes with the same position, and some are skipped. See `scans_return_every_change_once_in_order`
//!   (`src/store/storage/state/tests/feed.rs`).
//! - An interrupted snapshot starts again from the beginning. See `interrupted_snapshot_continues_unless_the_feed_was_narrowed`.
//! - Changes are lost when the leader or the consumer is killed in the middle of a message. See
//!   `cluster_feed_copy_stays_correct_whatever_is_killed`.
//! - The copy becomes wrong when a person moves out of the area that the feed covers and then back, or when two records are
//!   merged. See the test of the previous item, and `each_change_is_sent_as_the_table_says` (`src/domain/feed/tests.rs`).
//! - People whom the feed no longer covers stay in the copy. See the tests of the previous item.
//! - A person stays in the copy after their consent has expired, because no write marks the expiry. See
//!   `feed_by_consent_drops_people_after_their_consents_end`.
//! - An agency loses permissions during the snapshot, but still receives the data. See `cluster_feed_obeys_current_permissions`.
//! - A message is lost because the receiver rejects it, hangs, or responds too late. See
//!   `messages_are_taken_in_order_however_often_they_are_refused` (`src/cli/feed/tests/answers.rs`).
//! - A receiver skips new data because it has seen the message ID before. See
//!   `receiver_that_skips_known_ids_has_the_truth_in_the_end` (`src/cli/feed/tests/truth.rs`).
//! - A message exceeds the receiver's size limit, or the receiver takes too long to process it. See the test of the previous
//!   item, and `message_is_halved_until_the_receiver_takes_it` (`src/cli/feed/tests/answers.rs`).
//! - A receiver accepts a message and then loses it. See the tests of the previous item. A new snapshot repairs the copy.
//! - One person's change cannot be delivered, and blocks the whole feed. See
//!   `changes_of_a_parked_person_wait_and_the_last_one_is_sent_on_release` (`src/cli/feed/parked.rs`).
//! - A message is too large to be sent. See `large_message_is_split_and_only_the_last_part_advances_the_cursor`
//!   (`src/node/service/endpoints/feed/message.rs`).
//! - The origin of a message or an exported file cannot be verified. See `signature_is_of_the_body_as_it_was_sent`
//!   (`src/cli/feed/tests/answers.rs`) and `signatures_prove_who_made_a_folder` (`src/cli/feed/check.rs`).

mod copy;
mod register;
mod subscriptions;

use std::ffi::OsStr;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::ops::Range;
use std::process::Stdio;

use dancu::client::{Client, ClientOptions};
use dancu::config::NodeConfig;
use dancu::proto::registry::change_feed_client::ChangeFeedClient;
use dancu::proto::registry::feed_item::Change;
use dancu::proto::registry::write::Write as Kind;
use dancu::proto::registry::{
    AccessPolicy, Address, Agency, Atomicity, CreatePerson, ErrorReason, Feed, FollowRequest, FollowResponse,
    LegalBasis, Person, PersonField, RequestContext, SnapshotReason, SuspendAgencyRequest, Write,
};
use dancu_harness::command::dancu;
use dancu_harness::people::{citizen, residence};
use dancu_harness::{Cluster, TIMEOUT, eventually, options};
use dancu_testkit::events::Events;
use dancu_testkit::seeds::seed;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use tokio::io::AsyncBufReadExt as _;
use tonic::Code;

use self::copy::Kept;
use self::register::{PROVINCES, Writer};
use crate::cluster::permissions::{certificate, policy};

const FIELDS: [PersonField; 5] = [
    PersonField::PersonalId,
    PersonField::BirthName,
    PersonField::BirthDate,
    PersonField::PermanentResidence,
    PersonField::PhysicalStatus,
];

/// Authorizes the agency to read these fields.
async fn license(operator: &Client, fields: &[PersonField]) {
    let read = fields.iter().map(|field| i32::from(*field)).collect();
    operator.put_policy(AccessPolicy { read, ..policy("tax", "tax") }).await.unwrap();
}

async fn put_feed(cluster: &Cluster) {
    let operator = cluster.client(0);
    license(&operator, &FIELDS).await;
    let agency = Agency {
        agency_id: "TAX".into(),
        policies: vec!["tax".into()],
        provinces: vec![PROVINCES[0].into()],
        ..Agency::default()
    };
    operator.put_agency(agency).await.unwrap();
    let feed = Feed {
        name: "tax".into(),
        agency_id: "TAX".into(),
        purpose: "tax".into(),
        legal_basis: LegalBasis::Law.into(),
        fields: FIELDS.map(i32::from).to_vec(),
        ..Feed::default()
    };
    // Feeds require a cluster version that supports them.
    operator.raise_level().await.unwrap();
    operator.put_feed(feed).await.unwrap();
}

/// A client of the agency with all nodes as endpoints, starting with one of them.
fn consumer(cluster: &Cluster, first: usize) -> Client {
    let mut addresses = cluster.fleet.client_addresses();
    addresses.rotate_left(first);
    let certificates = certificate(cluster, "TAX");
    let options = ClientOptions { certificates, agency_id: "TAX".into(), ..options() };
    Client::connect(addresses, options).unwrap()
}

/// Adds people who live in the province of the feed.
async fn add_people(client: &Client, numbers: Range<u32>) {
    let home = Some(Address { unit_code: PROVINCES[0].to_owned(), ..residence("a house") });
    let create = |number| {
        let person = Some(Person { permanent_residence: home.clone(), ..citizen(number) });
        Write { write: Some(Kind::Create(CreatePerson { person, accept_existing: false }.into())) }
    };
    let context = RequestContext { confirmed: Events::confirmed(), ..client.context() };
    client.commit_batch(context, numbers.map(create).collect(), Atomicity::AllOrNothing).await.unwrap();
}

/// A size from an environment variable, or the default.
fn size(name: &str, usual: usize) -> usize {
    std::env::var(name).map_or(usual, |text| text.parse().expect("a number"))
}

/// The leader, the connection and the consumer fail at random. Whenever the copy is complete at a revision, it must equal the
/// registry as of that revision.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_feed_copy_stays_correct_whatever_is_killed() {
    let mut random = ChaCha8Rng::seed_from_u64(seed());
    let (people, events) = (size("DANCU_PEOPLE", 200), size("DANCU_EVENTS", 3_000));
    let rounds = 6 + events / 2_500;
    let mut cluster = Cluster::start(3, 0).await;
    put_feed(&cluster).await;
    let (mut writer, mut register) = Writer::new(cluster.client(1), &mut random);
    writer.fill(people as u64).await;
    let (mut copy, mut deaths, mut messages) = (Kept::open(), 0, 0);
    for round in 0..rounds {
        let mut writing = tokio::spawn(async move { (writer.write(events / rounds).await, writer) });
        let killed = if round % 2 == 1 { Some(cluster.leader().await) } else { None };
        if let Some(leader) = killed {
            cluster.node(leader).kill().unwrap();
        }
        let mut session = consumer(&cluster, random.random_range(0..3)).follow("tax", copy.cursor());
        let mut written: Option<(u64, Writer)> = None;
        while written.as_ref().is_none_or(|(last, _)| copy.complete_revision() < *last) {
            let message = session.next().await.unwrap();
            messages += 1;
            if random.random_ratio(1, 20) {
                deaths += 1;
                copy.die(message, random.random_range(0.0..=1.0));
                session = consumer(&cluster, random.random_range(0..3)).follow("tax", copy.cursor());
                continue;
            }
            copy.take(message);
            if copy.complete_revision() != 0 {
                register.compare(&mut copy).await;
            }
            if written.is_none() && writing.is_finished() {
                written = Some((&mut writing).await.unwrap());
            }
        }
        writer = written.unwrap().1;
        let held = register.compare_all(&mut copy).await;
        println!("round {round}: {held} people, revision {}, as in the register", copy.complete_revision());
        if let Some(leader) = killed {
            cluster.restart(leader).await;
        }
    }
    println!("{messages} messages; the consumer was killed {deaths} times, the leader {} times", rounds / 2);
    assert_eq!(copy.snapshots(), 1, "every cursor was good at every node");
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_feed_obeys_current_permissions() {
    let small = |config: &mut NodeConfig| config.limits.max_message_bytes = 64 << 10;
    let cluster = Cluster::start_with(1, 0, small).await;
    put_feed(&cluster).await;
    let operator = cluster.only(0);
    // More people than fit in one message.
    for part in 0..4 {
        add_people(&operator, 200 * part..200 * (part + 1)).await;
    }
    let has_birth_date = |message: &FollowResponse| {
        assert!(!message.items.is_empty() && message.complete_revision == 0, "a part of the snapshot");
        message.items.iter().any(|item| match &item.change {
            Some(Change::Person(person)) => person.birth_date.is_some(),
            _ => false,
        })
    };
    let agency = consumer(&cluster, 0);
    let first = agency.follow("tax", None).next().await.unwrap();
    assert!(has_birth_date(&first));
    // The policy is narrowed during the snapshot.
    let narrower: Vec<_> = FIELDS.into_iter().filter(|field| *field != PersonField::BirthDate).collect();
    license(&operator, &narrower).await;
    let mut session = agency.follow("tax", first.cursor);
    let again = session.next().await.unwrap();
    assert_eq!(again.snapshot(), SnapshotReason::ScopeChanged);
    assert!(!has_birth_date(&again));

    let other = operator.follow("tax", None).next().await.unwrap_err();
    assert_eq!(other.reason(), ErrorReason::FeedUnknown);
    let suspend = SuspendAgencyRequest { agency_id: "TAX".into(), suspended: true, because: "a test".into() };
    operator.suspend_agency(suspend).await.unwrap();
    let refused = eventually("the end of the feed", TIMEOUT, async || session.next().await.err()).await;
    assert_eq!(refused.reason(), ErrorReason::AgencySuspended);
}

/// Fetches a page of `dancu feed serve`: the status, the path of the next page, and the events.
fn fetch(address: &str, host: &str, path: &str, secret: &str) -> (String, String, Vec<Value>) {
    let mut stream = TcpStream::connect(address).unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {secret}\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    let next = head.split_once("link: <").map_or("", |(_, link)| link.split('>').next().unwrap());
    let status = head.split(' ').nth(1).unwrap();
    (status.to_owned(), next.to_owned(), serde_json::from_str(body).unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_feed_is_fetched_over_http_and_its_streams_are_limited() {
    let cluster = Cluster::start(1, 0).await;
    put_feed(&cluster).await;
    add_people(&cluster.only(0), 0..3).await;
    let (node, folder) = (cluster.fleet.nodes[0].client_address(), tempfile::tempdir().unwrap());
    let secret = folder.path().join("secret");
    let words = ["feed", "serve", "tax", "--listen", "127.0.0.1:0", "-e", &node, "--secret"];
    let mut serve = dancu(words.map(OsStr::new).into_iter().chain([secret.as_os_str()]));
    serve.env("DANCU_TLS", cluster.certified.issuer.agency("TAX").unwrap()).stdout(Stdio::piped());
    let mut serve = tokio::process::Command::from(serve).kill_on_drop(true).spawn().unwrap();
    let mut told = tokio::io::BufReader::new(serve.stdout.take().unwrap()).lines();
    let told = told.next_line().await.unwrap().unwrap();
    let address = told.split("http://").nth(1).unwrap().split('/').next().unwrap();
    let secret = std::fs::read_to_string(secret).unwrap().trim().to_owned();

    assert_eq!(fetch(address, address, "/", "guessed").0, "401");
    assert_eq!(fetch(address, "tax.example", "/", &secret).0, "421");
    assert_eq!(fetch(address, address, "/?after=nothing", &secret).0, "400");
    let kinds = |events: &[Value]| -> Vec<String> {
        events
            .iter()
            .map(|event| event["type"].as_str().unwrap().rsplit('.').next().unwrap().to_owned())
            .collect()
    };
    let (status, next, events) = fetch(address, address, "/", &secret);
    let whole = ["snapshot", "changed", "changed", "changed", "complete"];
    assert_eq!((&status[..], kinds(&events)), ("200", whole.map(str::to_owned).to_vec()));
    // A consumer that skips known event ids can still repair its copy from a new snapshot.
    let (_, _, again) = fetch(address, address, "/", &secret);
    assert!(again.len() == 5 && again.iter().all(|event| events.iter().all(|it| it["id"] != event["id"])));
    // The next request waits for a change.
    let change = async { add_people(&cluster.only(0), 3..4).await };
    let waiting = {
        let (address, next, secret) = (address.to_owned(), next.clone(), secret.clone());
        tokio::task::spawn_blocking(move || fetch(&address, &address, &next, &secret))
    };
    let (waiting, ()) = tokio::join!(waiting, change);
    let (_, after, events) = waiting.unwrap();
    assert!(kinds(&events) == ["changed", "complete"] && after != next, "{events:?}");

    let tls = certificate(&cluster, "TAX").agency;
    let mut feeds = ChangeFeedClient::new(dancu::client::channel(&node, tls.as_ref()).unwrap());
    let request = || FollowRequest { feed: "tax".to_owned(), ..FollowRequest::default() };
    let mut streams = Vec::new();
    let refused = loop {
        match feeds.follow(request()).await {
            Ok(stream) => streams.push(stream),
            Err(refused) => break refused,
        }
    };
    assert_eq!((streams.len(), refused.code()), (32, Code::ResourceExhausted));
    assert!(refused.message().contains("32 streams"), "{refused}");
    streams.pop();
    eventually("room for a stream", TIMEOUT, async || feeds.follow(request()).await.ok()).await;
}
