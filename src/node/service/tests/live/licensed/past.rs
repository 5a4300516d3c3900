//! Tests that an agency without the HISTORY operation gets no replaced values: from AS_OF reads, page tokens or feed cursors.

use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::consent_client::ConsentClient;
use dancu_proto::registry::data_access_client::DataAccessClient;
use dancu_proto::registry::{
    CheckConsentRequest, ConsentRecord, Feed, FeedCursor, FindPersonsResponse, FollowRequest, FollowResponse,
    GrantConsentRequest, MergePersons, MergePersonsRequest, PutFeedRequest, ReadPersonAttributesRequest,
    SnapshotReason, Standing, feed_item,
};

use super::*;

fn as_of(revision: u64) -> Option<ReadOptions> {
    Some(ReadOptions { consistency: Consistency::AsOf.into(), revision, ..ReadOptions::default() })
}

/// A policy that permits reading every field, with or without a consent, and searching.
fn reader(more: &[Operation]) -> AccessPolicy {
    AccessPolicy {
        read: (1..64).filter(|number| PersonField::try_from(*number).is_ok()).collect(),
        legal_bases: vec![LegalBasis::Unspecified.into(), LegalBasis::Consent.into()],
        operations: [Operation::Find].iter().chain(more).map(|operation| (*operation).into()).collect(),
        sensitive: true,
        ..narrow()
    }
}

fn given(person: Option<Person>) -> String {
    person.and_then(|person| person.birth_name).unwrap().given
}

async fn given_name(
    agency: &Licensed,
    context: Option<RequestContext>,
    serial: u32,
    options: Option<ReadOptions>,
) -> Result<String, Status> {
    let (key, fields) = (Some(key(id(serial))), vec![PersonField::BirthName.into()]);
    let request = ReadPersonAttributesRequest { context, key, fields, options, ..Default::default() };
    let answer = DataAccessClient::new(agency.channel.clone()).read_person_attributes(request).await?;
    Ok(given(answer.into_inner().person))
}

fn grant_request(consent_id: &str) -> GrantConsentRequest {
    let consent = ConsentRecord {
        consent_id: consent_id.into(),
        agency_id: AGENCY.into(),
        fields: vec![PersonField::BirthName.into()],
        purposes: vec!["credit".into()],
        from_ms: now_ms(),
        until_ms: now_ms() + 1_000_000,
        ..ConsentRecord::default()
    };
    GrantConsentRequest { context: fresh(), key: Some(key(id(1))), consent: Some(consent) }
}

/// Records the first person's consent to reading her name.
async fn grant(server: &Server) -> Option<RequestContext> {
    ConsentClient::new(server.channel.clone()).grant(grant_request("c-1")).await.unwrap();
    let (purpose, legal_basis, consent_id) = ("credit".into(), LegalBasis::Consent.into(), "c-1".into());
    fresh().map(|context| RequestContext { purpose, legal_basis, consent_id, ..context })
}

/// A registry with three namesakes, of whom the first has since been renamed Hoa. Returns the last revision before that.
async fn renamed() -> (Server, Licensed, u64) {
    let server = Server::ready(LimitsConfig::default()).await;
    for serial in 1..=3 {
        server.create(&format!("w-{serial}"), person(serial)).await.unwrap();
    }
    let before = server.rename("w-4", 1, "Hoa").await - 1;
    server.put(reader(&[]), agency()).await;
    let agency = server.licensed().await;
    (server, agency, before)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replaced_value_needs_the_history_operation_and_no_consent_opens_it() {
    let (server, tax, before) = renamed().await;
    let denied = given_name(&tax, fresh(), 1, as_of(before)).await;
    assert!(denied.as_ref().is_err_and(|why| why.message().contains("without AS_OF")), "{denied:?}");
    refused(denied, "OPERATION_NOT_PERMITTED", "key", Code::PermissionDenied);
    assert_eq!(given_name(&tax, fresh(), 1, as_of(before + 1)).await.unwrap(), "Hoa");
    assert_eq!(given_name(&tax, fresh(), 2, as_of(before)).await.unwrap(), "Thúy", "she has not changed");

    let keys = vec![key(id(1)), key(id(2))];
    let batch = BatchReadPersonsRequest { context: fresh(), keys, options: as_of(before) };
    let batch = PopulationRegistryClient::new(tax.channel.clone()).batch_read_persons(batch).await.unwrap();
    let reason = |result: dancu_proto::registry::PersonResult| match result.result.unwrap() {
        person_result::Result::Missing(why) => Some(why.reason()),
        person_result::Result::Person(_) => None,
    };
    let reasons: Vec<_> = batch.into_inner().results.into_iter().map(reason).collect();
    assert_eq!(reasons, [Some(ErrorReason::OperationNotPermitted), None]);

    server.put(reader(&[Operation::History]), agency()).await;
    assert_eq!(given_name(&tax, fresh(), 1, as_of(before)).await.unwrap(), "Thúy");
    let by_consent = grant(&server).await;
    assert_eq!(given_name(&tax, by_consent.clone(), 1, None).await.unwrap(), "Hoa");
    let denied = given_name(&tax, by_consent, 1, as_of(before)).await;
    refused(denied, "OPERATION_NOT_PERMITTED", "key", Code::PermissionDenied);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn search_finds_nobody_by_a_former_name_but_can_be_paged() {
    let (server, police, before) = renamed().await;
    server.create("w-5", person(4)).await.unwrap();
    let find = async |options, limit, page| -> Result<FindPersonsResponse, Status> {
        let name = "Nguyễn Thị Thúy".into();
        let request = FindPersonsRequest { name, options, limit, page, ..Default::default() };
        Ok(PopulationRegistryClient::new(police.channel.clone()).find_persons(request).await?.into_inner())
    };
    let uids = |page: &FindPersonsResponse| -> Vec<u64> {
        page.persons.iter().map(|found| found.person.as_ref().unwrap().uid).collect()
    };
    let denied = find(as_of(before), 9, bytes::Bytes::new()).await;
    refused(denied, "OPERATION_NOT_PERMITTED", "options.consistency", Code::PermissionDenied);

    let options = Some(ReadOptions::default());
    let first = find(options, 1, bytes::Bytes::new()).await.unwrap();
    let revision = server.rename("w-6", 3, "Mai").await;
    let second = find(options, 9, first.next_page.clone()).await.unwrap();
    assert_eq!((uids(&first), uids(&second)), (vec![2], vec![4]));
    assert_eq!(second.meta.unwrap().revision, revision);

    server.put(reader(&[Operation::History]), agency()).await;
    assert_eq!(uids(&find(options, 9, first.next_page).await.unwrap()), [3, 4]);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whole_records_come_with_the_current_standing() {
    let (server, _, before) = renamed().await;
    let death = Life::Death(Death { person: Some(key(id(2))), on: Some(TODAY), missing: false });
    let event = Some(Event { event: Some(death), ..Event::default() });
    let mut registry = server.registry();
    registry.commit_event(CommitEventRequest { context: fresh(), event }).await.unwrap();
    for options in [Some(ReadOptions::default()), as_of(before)] {
        let whose = || Some(key(id(2)));
        let one = registry.read_person(ReadPersonRequest { context: None, key: whose(), options }).await;
        assert_eq!(one.unwrap().into_inner().standing(), Standing::Deceased);
        let history = ReadPersonHistoryRequest { key: whose(), options, ..Default::default() };
        assert_eq!(
            registry.read_person_history(history).await.unwrap().into_inner().standing(),
            Standing::Deceased
        );
        let expected = [Standing::Deceased, Standing::Alive];
        let batch = BatchReadPersonsRequest { context: None, keys: vec![key(id(2)), key(id(3))], options };
        let batch = registry.batch_read_persons(batch).await.unwrap().into_inner().results;
        assert_eq!([batch[0].standing(), batch[1].standing()], expected);
        let find = FindPersonsRequest { name: "Nguyễn Thị Thúy".into(), options, ..Default::default() };
        let found = registry.find_persons(find).await.unwrap().into_inner().persons;
        let [.., second, third] = &found[..] else { panic!("{found:?}") };
        assert_eq!([second.standing(), third.standing()], expected);
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn feed_replays_nothing_from_before_its_creation() {
    let (server, tax, before) = renamed().await;
    let put = async |fields: &[PersonField]| {
        let (name, agency_id, purpose) = ("names".into(), AGENCY.into(), "tax".into());
        let fields = fields.iter().map(|field| (*field).into()).collect();
        let feed = Some(Feed { name, agency_id, purpose, fields, ..Feed::default() });
        let mut feeds = ChangeFeedClient::new(server.channel.clone());
        feeds.put_feed(PutFeedRequest { feed }).await.unwrap().into_inner().changed
    };
    let follow = async |cursor: Option<FeedCursor>| -> FollowResponse {
        let request = FollowRequest { context: None, feed: "names".into(), cursor };
        let mut messages =
            ChangeFeedClient::new(tax.channel.clone()).follow(request).await.unwrap().into_inner();
        messages.message().await.unwrap().unwrap()
    };
    let sent = |message: FollowResponse| {
        let name = |item: &dancu_proto::registry::FeedItem| match item.change.clone().unwrap() {
            feed_item::Change::Person(person) => given(Some(person)),
            feed_item::Change::Left(_) => String::new(),
        };
        (message.snapshot(), message.items.iter().map(name).collect::<Vec<_>>().join(" "))
    };
    put(&[PersonField::BirthName]).await;
    let cursor = follow(None).await.cursor.unwrap();
    let forged = |revision, next_uid| Some(FeedCursor { revision, next_uid, ..cursor.clone() });
    for cursor in [forged(0, 0), forged(before, 0), forged(before, 1)] {
        assert_eq!(sent(follow(cursor).await), (SnapshotReason::ScopeChanged, "Hoa Thúy Thúy".into()));
    }

    // A consumer that was offline still gets every change, even if the same feed was put again.
    server.rename("w-5", 2, "Mai").await;
    server.rename("w-6", 2, "Lan").await;
    assert!(!put(&[PersonField::BirthName]).await);
    assert_eq!(sent(follow(Some(cursor.clone())).await), (SnapshotReason::Unspecified, "Mai Lan".into()));

    server.put(reader(&[Operation::History]), agency()).await;
    assert_eq!(sent(follow(forged(before, 1)).await), (SnapshotReason::Unspecified, "Thúy Thúy Thúy".into()));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn search_shows_only_the_readable_fields() {
    use PersonField::{BirthDate, BirthName, PermanentResidence, PhysicalStatus};
    let (server, police, _) = renamed().await;
    let find = async |read: &[PersonField]| {
        let read = read.iter().map(|field| (*field).into()).collect();
        server.put(AccessPolicy { read, ..reader(&[]) }, agency()).await;
        let (name, options) = ("Nguyễn Thị Hoa".into(), Some(ReadOptions::default()));
        let request = FindPersonsRequest { name, options, ..Default::default() };
        PopulationRegistryClient::new(police.channel.clone()).find_persons(request).await
    };
    let needed = [BirthName, BirthDate, PermanentResidence, PhysicalStatus];
    let found = find(&needed).await.unwrap().into_inner().persons.remove(0).person.unwrap();
    assert_eq!((found.uid, found.birth_date), (1, person(1).birth_date));
    assert_eq!((found.personal_id.as_str(), found.gender), ("", 0));
    for missing in needed {
        let read: Vec<_> = needed.into_iter().filter(|field| *field != missing).collect();
        assert_eq!(find(&read).await.unwrap_err().code(), Code::PermissionDenied, "{missing:?}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consent_check_agrees_with_the_call_after_a_death_or_a_merge() {
    for dies in [true, false] {
        let (server, bank, _) = renamed().await;
        let by_consent = grant(&server).await;
        let holds = async || {
            let check = CheckConsentRequest { context: fresh(), consent_id: "c-1".into() };
            let checked = ConsentClient::new(bank.channel.clone()).check(check).await.unwrap();
            (checked.into_inner().in_force, given_name(&bank, by_consent.clone(), 1, None).await.is_ok())
        };
        assert_eq!(holds().await, (true, true));
        if dies {
            let death = Life::Death(Death { person: Some(key(id(1))), on: Some(TODAY), missing: false });
            let event = Some(Event { event: Some(death), ..Event::default() });
            server.registry().commit_event(CommitEventRequest { context: fresh(), event }).await.unwrap();
            let late = ConsentClient::new(server.channel.clone()).grant(grant_request("c-2")).await;
            assert!(late.is_err_and(|why| why.message().contains("DECEASED")));
        } else {
            let merge = Some(MergePersons { survivor: Some(key(id(2))), duplicate: Some(key(id(1))) });
            server.registry().merge_persons(MergePersonsRequest { context: fresh(), merge }).await.unwrap();
        }
        assert_eq!(holds().await, (false, false), "dies: {dies}");
        server.shutdown().await;
    }
}
