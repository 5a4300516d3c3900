//! An agency subscribes and unsubscribes while random events are written and leaders are killed. Its mirror must then equal the registry,
//! and hold nobody else.

use std::collections::{BTreeMap, BTreeSet};

use dancu::proto::registry::event::Event as Life;
use dancu::proto::registry::{
    AnnulMerge, Attribute, Claim, Event, FeedCursor, FeedEvent, Grounds, MergePersons, Operation,
    PartialDate, ReadOptions, Standing, Subject, Subscription, VerifyPermission, claim,
};
use dancu_harness::api;

use super::copy::{Fields, fields};
use super::register::lives_here;
use super::*;

#[derive(Default)]
struct Mirror {
    people: BTreeMap<String, (Fields, Standing)>,
    cursor: Option<FeedCursor>,
    events: BTreeSet<FeedEvent>,
    snapshots: u32,
    /// The references that may have been given to another person since the mirror last caught up.
    reused: BTreeSet<String>,
}

impl Mirror {
    /// Applies messages from a new connection, up to a limit. Returns true if it has caught up.
    async fn follow(&mut self, agency: &Client, messages: usize) -> bool {
        let mut session = agency.follow("tax", self.cursor.clone());
        for _ in 0..messages {
            let message = session.next().await.unwrap();
            self.snapshots += u32::from(message.snapshot != 0);
            for item in message.items {
                let (standing, of) = (item.standing(), item.subscription.unwrap());
                self.events.extend(of.events());
                let Some(Change::Person(person)) = item.change else {
                    self.people.remove(&of.reference);
                    continue;
                };
                let before = self.people.insert(of.reference.clone(), (fields(&person), standing));
                let before = before.filter(|_| !self.reused.contains(&of.reference));
                let has_died = standing == Standing::Deceased && before.is_some_and(|it| it.1 != standing);
                assert!(
                    !has_died || of.events().any(|it| it == FeedEvent::Death),
                    "{} died without the event",
                    of.reference
                );
            }
            self.cursor = message.cursor;
            if message.complete_revision != 0 && message.behind == 0 {
                self.reused.clear();
                return true;
            }
        }
        false
    }
}

/// Subscribes to a random person under a random reference, or ends that reference. `subscribed` has the uid of each. Returns
/// the reference.
async fn change(
    agency: &Client,
    registrar: &Client,
    subscribed: &mut BTreeMap<String, u64>,
    random: &mut ChaCha8Rng,
) -> String {
    let (reference, uid) = (random.random_range(0..400).to_string(), random.random_range(1..=100));
    if subscribed.remove(&reference).is_none() {
        let person = registrar.read(api::by_uid(uid), ReadOptions::default()).await.unwrap().person.unwrap();
        let value = Some(claim::Value::Text(person.full_name()));
        let claims = vec![Claim { attribute: Attribute::FullName.into(), value, ..Claim::default() }];
        let subject = Some(Subject { key: Some(api::by_uid(uid)), claims, ..Subject::default() });
        let until = Some(PartialDate {
            year: dancu::domain::date::day_in_viet_nam(dancu::machine::now_ms()).year + 2,
            month: 1,
            day: 1,
        });
        let asked = Subscription { reference: reference.clone(), subject, until, ..Default::default() };
        if agency.subscribe("tax", vec![asked.clone()]).await.unwrap().results[0].subscribed {
            if random.random() {
                let renewal = Subscription {
                    subject: None,
                    until: until.map(|day| PartialDate { month: 6, ..day }),
                    ..asked
                };
                agency.subscribe("tax", vec![renewal]).await.unwrap();
            }
            subscribed.insert(reference.clone(), uid);
            return reference;
        }
        // An earlier attempt of the call may have succeeded.
    }
    agency.unsubscribe("tax", vec![reference.clone()]).await.unwrap();
    reference
}

/// Tries to annul the merges of some of the people, and to merge others. The random events have few merges.
async fn merge(registrar: &Client, random: &mut ChaCha8Rng) {
    let write = |_| {
        let [duplicate, survivor] = [(); 2].map(|()| Some(api::by_uid(random.random_range(1..=100))));
        let grounds = Some(Grounds { reason: "a mistake".into(), legal_basis: "a decision".into() });
        if random.random_ratio(1, 3) {
            return Write { write: Some(Kind::Merge(MergePersons { survivor, duplicate })) };
        }
        let event = Some(Life::AnnulMerge(AnnulMerge { duplicate, grounds, ..Default::default() }));
        Write { write: Some(Kind::Event(Event { event, ..Event::default() }.into())) }
    };
    let context = RequestContext { confirmed: Events::confirmed(), ..registrar.context() };
    registrar.commit_batch(context, (0..150).map(write).collect(), Atomicity::Each).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn cluster_feed_of_subscriptions_mirrors_the_registry_whatever_is_killed() {
    let (mut random, mut cluster) = (ChaCha8Rng::seed_from_u64(seed()), Cluster::start(3, 0).await);
    put_feed(&cluster).await;
    let registrar = cluster.client(1);
    let verify = vec![VerifyPermission { attribute: Attribute::FullName.into(), weakest: 0 }];
    let (read, operations) = (FIELDS.map(i32::from).into(), vec![Operation::Subscribe.into()]);
    registrar.put_policy(AccessPolicy { read, verify, operations, ..policy("tax", "tax") }).await.unwrap();
    let feed = registrar.list_feeds().await.unwrap().feeds.remove(0).feed.unwrap();
    registrar.put_feed(Feed { max_subscriptions: 1_000, ..feed }).await.unwrap();
    let (mut writer, _register) = Writer::new(cluster.client(1), &mut random);
    writer.fill(100).await;
    let (mut mirror, mut subscribed) = (Mirror::default(), BTreeMap::new());
    for round in 0..6 {
        let writing = tokio::spawn(async move { (writer.write(400).await, writer).1 });
        let leader = cluster.leader().await;
        for step in 0..100 {
            if step == 20 && round % 2 == 1 {
                cluster.node(leader).kill().unwrap();
            }
            let agency = consumer(&cluster, random.random_range(0..3));
            mirror.reused.insert(change(&agency, &registrar, &mut subscribed, &mut random).await);
            if random.random_ratio(1, 10) {
                mirror.follow(&agency, 1).await;
            }
        }
        writer = writing.await.unwrap();
        merge(&registrar, &mut random).await;
        let mut expected = BTreeMap::new();
        for (reference, uid) in &subscribed {
            let person =
                registrar.read(api::by_uid(*uid), ReadOptions::default()).await.unwrap().person.unwrap();
            expected.extend(
                lives_here(&person).then(|| (reference.clone(), (fields(&person), person.standing()))),
            );
        }
        let (agency, mut new) = (consumer(&cluster, random.random_range(0..3)), Mirror::default());
        for mirror in [&mut mirror, &mut new] {
            assert!(mirror.follow(&agency, 100).await);
            assert_eq!((&mirror.people, mirror.snapshots), (&expected, 1), "round {round}");
        }
        if round % 2 == 1 {
            cluster.restart(leader).await;
        }
    }
    println!("{} people, after these events: {:?}", mirror.people.len(), mirror.events);
    let expected = [FeedEvent::Death, FeedEvent::Merge, FeedEvent::MergeAnnulled, FeedEvent::Move];
    assert!(!mirror.people.is_empty() && expected.iter().all(|event| mirror.events.contains(event)));
    cluster.assert_no_errors();
}
