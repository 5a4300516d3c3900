//! Tests change feeds over TCP: snapshots, changes, cursors and audit records.

use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::consent_client::ConsentClient;
use dancu_proto::registry::feed_item::Change;
use dancu_proto::registry::policy_client::PolicyClient;
use dancu_proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, CommitEventRequest, ConsentRecord, Death, DeleteFeedRequest,
    Event, Feed, FeedCursor, FeedMoment, FollowRequest, FollowResponse, GrantConsentRequest, LegalBasis,
    ListFeedsRequest, PersonField, PutFeedRequest, SnapshotReason, Standing, WithdrawConsentRequest, event,
};
use dancu_runtime::machine::now_ms;
use tonic::Streaming;

use super::*;

fn feed(fields: &[PersonField]) -> Feed {
    Feed {
        name: "tax".to_owned(),
        agency_id: "TAX".to_owned(),
        purpose: "tax".to_owned(),
        legal_basis: LegalBasis::Law.into(),
        fields: fields.iter().map(|field| i32::from(*field)).collect(),
        ..Feed::default()
    }
}

/// A consumer's copy, maintained as the API describes.
#[derive(Default)]
struct ConsumerCopy {
    people: std::collections::BTreeMap<u64, (String, u32)>,
    snapshots: u32,
    cursor: Option<FeedCursor>,
    complete_revision: u64,
}

impl ConsumerCopy {
    fn take(&mut self, message: FollowResponse) {
        self.snapshots += u32::from(message.snapshot != 0);
        for item in message.items {
            match item.change.unwrap() {
                Change::Person(person) => {
                    assert!(person.personal_id.is_empty(), "a field that is not in the feed");
                    let given = person.birth_name.map(|name| name.given).unwrap_or_default();
                    self.people.insert(item.person_uid, (given, self.snapshots));
                }
                Change::Left(_) => drop(self.people.remove(&item.person_uid)),
            }
        }
        if message.complete_revision != 0 {
            self.people.retain(|_, (_, snapshot)| *snapshot == self.snapshots);
        }
        (self.cursor, self.complete_revision) = (message.cursor, message.complete_revision);
    }

    fn names(&self) -> Vec<&str> {
        self.people.values().map(|(name, _)| name.as_str()).collect()
    }
}

impl Server {
    fn feeds(&self) -> ChangeFeedClient<Channel> {
        ChangeFeedClient::new(self.channel.clone())
    }

    /// Authorizes the agency and creates its feed.
    async fn put_feed(&self, fields: &[PersonField]) {
        self.put_feed_by(LegalBasis::Law, fields).await;
    }

    async fn put_feed_by(&self, legal_basis: LegalBasis, fields: &[PersonField]) {
        let policy = AccessPolicy {
            name: "tax".to_owned(),
            law: "a law".to_owned(),
            purposes: vec!["tax".to_owned()],
            legal_bases: vec![legal_basis.into()],
            read: vec![PersonField::BirthName.into(), PersonField::PhoneNumbers.into()],
            ..AccessPolicy::default()
        };
        let agency =
            Agency { agency_id: "TAX".to_owned(), policies: vec!["tax".to_owned()], ..Agency::default() };
        let policies = ApplyPoliciesRequest {
            policies: vec![policy],
            agencies: vec![agency],
            ..ApplyPoliciesRequest::default()
        };
        PolicyClient::new(self.channel.clone()).apply_policies(policies).await.unwrap();
        let feed = Feed { legal_basis: legal_basis.into(), ..feed(fields) };
        self.feeds().put_feed(PutFeedRequest { feed: Some(feed) }).await.unwrap();
    }

    async fn follow(&self, cursor: Option<FeedCursor>) -> Streaming<FollowResponse> {
        let request = FollowRequest { feed: "tax".to_owned(), cursor, ..FollowRequest::default() };
        self.feeds().follow(request).await.unwrap().into_inner()
    }
}

/// Takes messages until the copy is complete up to a revision.
async fn take_until(messages: &mut Streaming<FollowResponse>, held: &mut ConsumerCopy, revision: u64) {
    while held.complete_revision < revision {
        held.take(messages.message().await.unwrap().unwrap());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn feed_sends_a_snapshot_and_each_change_and_continues_from_its_cursor() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.put_feed(&[PersonField::BirthName]).await;
    for serial in 1..=3 {
        server.create(&format!("r{serial}"), person(serial)).await.unwrap();
    }
    let (mut held, mut messages) = (ConsumerCopy::default(), server.follow(None).await);
    take_until(&mut messages, &mut held, 3).await;
    assert_eq!((held.names(), held.snapshots), (vec!["Thúy"; 3], 1));
    let renamed = server.rename("r4", 2, "Hoa").await;
    take_until(&mut messages, &mut held, renamed).await;
    assert_eq!(held.names(), ["Thúy", "Hoa", "Thúy"]);
    // The consumer misses this change.
    drop(messages);
    let renamed = server.rename("r5", 3, "Mai").await;
    let mut messages = server.follow(held.cursor.clone()).await;
    take_until(&mut messages, &mut held, renamed).await;
    assert_eq!((held.names(), held.snapshots), (vec!["Thúy", "Hoa", "Mai"], 1));
    // A second consumer of the feed receives everything too.
    let (mut second, mut its_messages) = (ConsumerCopy::default(), server.follow(None).await);
    take_until(&mut its_messages, &mut second, renamed).await;
    assert_eq!(second.names(), held.names());
    // A message comes even without changes.
    let quiet = messages.message().await.unwrap().unwrap();
    assert_eq!((quiet.items.len(), quiet.complete_revision, quiet.behind), (0, renamed, 0));

    let listed = server.feeds().list_feeds(ListFeedsRequest {}).await.unwrap().into_inner().feeds;
    assert_eq!(listed[0].feed, Some(Feed { first_revision: 1, ..feed(&[PersonField::BirthName]) }));
    assert!(listed[0].followers.iter().any(|follower| follower.complete_revision == renamed));
    // The audit trail lists everyone in the messages, and has no records for empty messages.
    let records = server.accesses();
    let sent: Vec<_> = records.iter().filter(|record| record.method == "ChangeFeed/Follow").collect();
    assert!(
        sent.iter()
            .all(|record| !record.persons.is_empty() && record.fields == [i32::from(PersonField::BirthName)])
    );
    assert_eq!(sent.iter().map(|record| record.persons.len()).sum::<usize>(), 5 + 3);
    server.shutdown().await;
    refused(messages.message().await, "NOT_READY", "", Code::Unavailable);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshot_restarts_for_an_unusable_cursor() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.put_feed(&[PersonField::BirthName]).await;
    server.create("r1", person(1)).await.unwrap();
    let (mut held, mut messages) = (ConsumerCopy::default(), server.follow(None).await);
    take_until(&mut messages, &mut held, 1).await;
    let cursor = held.cursor.clone().unwrap();
    let reason = async |cursor: FeedCursor| {
        let mut messages = server.follow(Some(cursor)).await;
        messages.message().await.unwrap().unwrap().snapshot()
    };
    use SnapshotReason::{OtherRegister, ScopeChanged, Unspecified};
    assert_eq!(reason(cursor.clone()).await, Unspecified);
    assert_eq!(
        reason(FeedCursor { cluster_id: "another".to_owned(), ..cursor.clone() }).await,
        OtherRegister
    );
    assert_eq!(reason(FeedCursor { revision: 9, ..cursor.clone() }).await, OtherRegister);
    // The feed changes while a stream follows it.
    server.put_feed(&[PersonField::PhoneNumbers]).await;
    while held.snapshots == 1 {
        held.take(messages.message().await.unwrap().unwrap());
    }
    assert_eq!(held.names(), [""]);
    assert_eq!(reason(cursor).await, ScopeChanged);
    server.feeds().delete_feed(DeleteFeedRequest { name: "tax".to_owned() }).await.unwrap();
    let ended = loop {
        if let Err(ended) = messages.message().await {
            break ended;
        }
    };
    assert_eq!(reported_as(&ended).0, "FEED_UNKNOWN");
    server.shutdown().await;
}

/// The first message of a stream after a cursor.
async fn next_after(server: &Server, held: &ConsumerCopy) -> FollowResponse {
    server.follow(held.cursor.clone()).await.message().await.unwrap().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupted_snapshot_continues_unless_the_feed_was_narrowed() {
    // Only a few people fit into a message.
    let limits = LimitsConfig { max_message_bytes: 2_000, ..LimitsConfig::default() };
    let server = Server::ready(limits).await;
    server.put_feed(&[PersonField::BirthName]).await;
    for serial in 1..=40 {
        server.create(&format!("r{serial}"), person(serial)).await.unwrap();
    }
    let mut held = ConsumerCopy::default();
    held.take(next_after(&server, &held).await);
    let first = held.people.len() as u64;
    assert!((1..20).contains(&first) && held.complete_revision == 0, "{first} people in the first message");
    let message = next_after(&server, &held).await;
    assert_eq!((message.snapshot, message.items[0].person_uid), (0, first + 1));
    held.take(message);
    // An operator narrows the feed.
    server.put_feed(&[PersonField::PhoneNumbers]).await;
    let message = next_after(&server, &held).await;
    assert_eq!((message.snapshot(), message.items[0].person_uid), (SnapshotReason::ScopeChanged, 1));
    held.take(message);
    let mut messages = server.follow(held.cursor.clone()).await;
    take_until(&mut messages, &mut held, 40).await;
    assert_eq!(held.names(), [""; 40], "nothing of the earlier field is left");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshot_restarts_only_when_the_history_no_longer_reaches_the_cursor() {
    let server = Server::ready_with(LimitsConfig::default(), HistoryConfig { retention_ms: 1 }).await;
    server.put_feed(&[PersonField::BirthName]).await;
    server.create("r1", person(1)).await.unwrap();
    let mut held = ConsumerCopy::default();
    held.take(next_after(&server, &held).await);
    let first_kept = server.rename("r2", 1, "Hoa").await;
    // The leader deletes the first version.
    eventually(|| async { next_after(&server, &held).await.snapshot() == SnapshotReason::Compacted }).await;
    let cursor = held.cursor.clone().map(|cursor| FeedCursor { revision: first_kept, ..cursor });
    assert_eq!(next_after(&server, &ConsumerCopy { cursor, ..ConsumerCopy::default() }).await.snapshot, 0);
    held.take(next_after(&server, &held).await);
    assert_eq!((held.names(), held.snapshots, held.complete_revision), (vec!["Hoa"], 2, first_kept));
    server.shutdown().await;
}

/// A consent ends when it is withdrawn, when the person dies, or when it expires, which involves no write.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn feed_by_consent_drops_people_after_their_consents_end() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.put_feed_by(LegalBasis::Consent, &[PersonField::BirthName]).await;
    let mut consents = ConsentClient::new(server.channel.clone());
    for (serial, left_ms) in [(1, 1_000_000), (2, 1_000_000), (3, 1_500), (4, 1_000_000)] {
        let (uid, _) = server.create(&format!("r{serial}"), person(serial)).await.unwrap();
        let consent = ConsentRecord {
            consent_id: format!("c{serial}"),
            agency_id: "TAX".to_owned(),
            fields: vec![PersonField::BirthName.into()],
            purposes: vec!["tax".to_owned()],
            from_ms: now_ms() - 1,
            until_ms: now_ms() + left_ms,
            ..ConsentRecord::default()
        };
        let (context, key) = (Some(context(&format!("g{serial}"))), Some(key(Key::PersonUid(uid))));
        consents.grant(GrantConsentRequest { context, key, consent: Some(consent) }).await.unwrap();
    }
    server.create("r5", person(5)).await.unwrap();
    let (mut held, mut messages) = (ConsumerCopy::default(), server.follow(None).await);
    take_until(&mut messages, &mut held, 5).await;
    assert!(
        held.people.contains_key(&1) && !held.people.contains_key(&5),
        "people without consent are not sent"
    );
    // Before cluster version 6, a cursor had a position in the log.
    let earlier =
        Some(FeedMoment { log_index: 1 << 30, log_ms: now_ms() - 1_000, clock_ms: now_ms() - 1_000 });
    let cursor = held.cursor.clone().map(|cursor| FeedCursor { consents: earlier, ..cursor });
    let mut upgraded = ConsumerCopy { cursor, people: held.people.clone(), ..held };
    let death = Death {
        person: Some(key(id(4))),
        on: Some(PartialDate { year: 2026, month: 1, day: 1 }),
        missing: false,
    };
    let event = Some(Event { event: Some(event::Event::Death(death)), ..Event::default() });
    server.registry().commit_event(CommitEventRequest { context: Some(context("d")), event }).await.unwrap();
    let withdraw = WithdrawConsentRequest { context: Some(context("w")), consent_id: "c2".to_owned() };
    consents.withdraw(withdraw).await.unwrap();
    let (mut resumed, mut dead) = (server.follow(upgraded.cursor.clone()).await, Vec::new());
    for (held, messages) in [(&mut held, &mut messages), (&mut upgraded, &mut resumed)] {
        let deadline = Instant::now() + TIMEOUT;
        while held.people.keys().ne([&1]) {
            assert!(Instant::now() < deadline, "still there: {:?}", held.people.keys());
            let message = messages.message().await.unwrap().unwrap();
            dead.extend(
                message.items.iter().filter(|it| it.standing() == Standing::Deceased).map(|it| it.person_uid),
            );
            held.take(message);
        }
        assert!(held.snapshots == 1 && dead.contains(&4) && dead.drain(..).all(|uid| uid == 4));
    }
    server.shutdown().await;
}
