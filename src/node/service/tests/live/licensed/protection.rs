//! Tests what agencies with and without the right get of protected people. `search/protected.rs` searches for leaks.

use dancu_proto::registry::audit_client::AuditClient;
use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AccessHistoryRequest, AccessRecord, Address, Adoption, AnnulMerge, Birth, DiscloseAccessesRequest, Feed,
    FeedCursor, FeedItem, FollowRequest, Grounds, MergePersons, Move, Mover, ProtectionKind, PutFeedRequest,
    ResidenceKind, SetProtection, UnitEdition, feed_item,
};

use super::*;

pub(super) fn address(province: &str) -> Option<Address> {
    Some(Address { unit_code: province.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() })
}

pub(super) fn order(uid: u64, kind: ProtectionKind) -> Kind {
    let (decision, until) = ("12/QĐ".into(), Some(PartialDate { year: 2399, ..TODAY }));
    Kind::SetProtection(SetProtection { key: by_uid(uid), kind: kind.into(), decision, until, lift: false })
}

pub(super) fn lift(uid: u64) -> Kind {
    let (kind, decision) = (ProtectionKind::Whereabouts.into(), "13/QĐ".into());
    Kind::SetProtection(SetProtection { key: by_uid(uid), kind, decision, until: None, lift: true })
}

/// Applies writes atomically and without permission checks. Returns their people and their revision.
pub(super) async fn commit(server: &Server, office: &str, writes: Vec<Kind>) -> (Vec<u64>, u64) {
    let confirmed = <dancu_proto::registry::Doubt as dancu_proto::json::Words>::NUMBERS.to_vec();
    let context = fresh().map(|it| RequestContext { agency_id: office.into(), confirmed, ..it });
    let writes = writes.into_iter().map(|write| Write { write: Some(write) }).collect();
    let request = CommitBatchRequest { context, writes, atomicity: Atomicity::AllOrNothing.into() };
    let response = server.registry().commit_batch(request).await.unwrap().into_inner();
    let uid = |outcome: dancu_proto::registry::WriteOutcome| match outcome.outcome {
        Some(write_outcome::Outcome::Written(written)) => written.person_uid,
        rejected => panic!("{rejected:?}"),
    };
    (response.outcomes.into_iter().map(uid).collect(), response.meta.unwrap().revision)
}

/// Lets the agency read everything in these provinces, with history, statistics and these further operations.
async fn permit(server: &Server, provinces: &[&str], more: &[Operation]) {
    let operations =
        [Operation::History, Operation::Statistics].iter().chain(more).map(|it| (*it).into()).collect();
    let read = (1..64).filter(|number| PersonField::try_from(*number).is_ok()).collect();
    let provinces = provinces.iter().map(|code| (*code).to_owned()).collect();
    server
        .put(AccessPolicy { read, operations, sensitive: true, ..narrow() }, Agency { provinces, ..agency() })
        .await;
}

/// A registry in which person 1 lives in Hà Nội, and an agency without the right.
async fn registry() -> (Server, Licensed) {
    let server = Server::ready(LimitsConfig::default()).await;
    let phone_numbers = vec!["0901234567".into()];
    server
        .create("w-1", Person { permanent_residence: address("01"), phone_numbers, ..person(1) })
        .await
        .unwrap();
    permit(&server, &[], &[]).await;
    let agency = server.licensed().await;
    (server, agency)
}

/// Reads a person, at a revision unless it is 0.
async fn read(agency: &Licensed, uid: u64, revision: u64) -> Result<Person, Status> {
    let options = (revision != 0).then(|| ReadOptions {
        consistency: Consistency::AsOf.into(),
        revision,
        ..Default::default()
    });
    let request = ReadPersonRequest { context: fresh(), key: by_uid(uid), options };
    Ok(PopulationRegistryClient::new(agency.channel.clone())
        .read_person(request)
        .await?
        .into_inner()
        .person
        .unwrap())
}

fn is_marked(server: &Server) -> bool {
    let read = server.accesses().into_iter().rfind(|access| access.method.ends_with("/ReadPerson"));
    read.unwrap().persons[0].through_protection
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_right_sees_through_a_protection_and_each_such_access_is_marked() {
    let (server, agency) = registry().await;
    commit(&server, "COURT", vec![order(1, ProtectionKind::Whereabouts)]).await;
    for has_right in [false, true] {
        permit(&server, &[], if has_right { &[Operation::SeeProtected] } else { &[] }).await;
        for revision in [0, 1] {
            let shown = read(&agency, 1, revision).await.unwrap();
            let has = [
                shown.permanent_residence.is_some(),
                !shown.phone_numbers.is_empty(),
                !shown.protections.is_empty(),
            ];
            assert_eq!((has, is_marked(&server)), ([has_right; 3], has_right), "at revision {revision}");
        }
    }
    permit(&server, &["01"], &[]).await;
    refused(read(&agency, 1, 0).await, "PERSON_NOT_FOUND", "key", Code::NotFound);
    commit(&server, "COURT", vec![lift(1)]).await;
    let shown = read(&agency, 1, 0).await.unwrap();
    assert!(shown.permanent_residence.is_some() && shown.protections.is_empty());
    permit(&server, &[], &[Operation::SeeProtected]).await;
    read(&agency, 1, 0).await.unwrap();
    assert!(!is_marked(&server));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn access_history_does_not_see_through_a_protection() {
    let (server, _agency) = registry().await;
    commit(&server, "COURT", vec![order(1, ProtectionKind::Whereabouts)]).await;
    let request = AccessHistoryRequest { key: by_uid(1), ..Default::default() };
    AuditClient::new(server.channel.clone()).access_history(request).await.unwrap();
    let query = server.accesses().into_iter().rfind(|access| access.method.ends_with("/AccessHistory"));
    assert!(!query.unwrap().persons[0].through_protection);
    server.shutdown().await;
}

/// The records whose creation is in the history of person 1, in ascending order. The disclosure must have the same ones.
async fn created_records(server: &Server) -> Vec<u64> {
    let created = |accesses: Vec<AccessRecord>| {
        let creations = accesses.into_iter().filter(|access| access.method.ends_with("/CreatePerson"));
        let mut uids: Vec<u64> = creations.flat_map(|access| access.persons).map(|seen| seen.uid).collect();
        uids.sort_unstable();
        uids
    };
    let mut trail = AuditClient::new(server.channel.clone());
    let request = AccessHistoryRequest { key: by_uid(1), ..Default::default() };
    let history = created(trail.access_history(request).await.unwrap().into_inner().accesses);
    let request = DiscloseAccessesRequest { key: by_uid(1), ..Default::default() };
    let disclosed = trail.disclose_accesses(request).await.unwrap().into_inner().accesses;
    assert_eq!(created(disclosed.into_iter().filter_map(|of| of.access).collect()), history);
    history
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accesses_to_duplicates_without_numbers_follow_merges_and_annulments() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", person(1)).await.unwrap();
    for serial in [2, 3] {
        let person = Some(Person { personal_id: String::new(), ..person(serial) });
        let create = Some(CreatePerson { person, ..CreatePerson::default() });
        server.registry().create_person(CreatePersonRequest { context: fresh(), create }).await.unwrap();
    }
    for (survivor, duplicate, expected) in [(2, 3, vec![1]), (1, 2, vec![1, 2, 3])] {
        let merge = MergePersons { survivor: by_uid(survivor), duplicate: by_uid(duplicate) };
        commit(&server, "G01", vec![Kind::Merge(merge)]).await;
        assert_eq!(created_records(&server).await, expected);
    }
    let grounds = Some(Grounds { reason: "two people".into(), legal_basis: "a decision".into() });
    let annul = Life::AnnulMerge(AnnulMerge { duplicate: by_uid(2), grounds, ..AnnulMerge::default() });
    let event = Some(Event { event: Some(annul), ..Event::default() });
    server.registry().commit_event(CommitEventRequest { context: fresh(), event }).await.unwrap();
    assert_eq!(created_records(&server).await, [1]);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seal_hides_the_childs_past_and_the_birth_mothers_link() {
    let (server, agency) = registry().await;
    server.create("w-2", person(2)).await.unwrap();
    let life = |event| vec![Kind::Event(Event { event: Some(event), ..Event::default() }.into())];
    let child = Some(Person { birth_date: Some(TODAY), ..named() });
    let (_, born) =
        commit(&server, "G01", life(Life::Birth(Birth { child, mother: by_uid(1), ..Birth::default() })))
            .await;
    commit(
        &server,
        "G01",
        life(Life::Adoption(Adoption { child: by_uid(3), mother: by_uid(2), ..Adoption::default() })),
    )
    .await;
    assert_eq!(read(&agency, 1, born).await.unwrap().relations.len(), 1);
    commit(&server, "COURT", vec![order(3, ProtectionKind::Past)]).await;

    refused(read(&agency, 3, born).await, "PERSON_NOT_FOUND", "key", Code::NotFound);
    assert!(read(&agency, 1, born).await.unwrap().relations.is_empty());
    assert_eq!(read(&agency, 3, 0).await.unwrap().relations[0].person_uid, 2);
    let request =
        ReadPersonHistoryRequest { context: fresh(), key: by_uid(3), limit: 1, ..Default::default() };
    let history = PopulationRegistryClient::new(agency.channel.clone()).read_person_history(request).await;
    assert!(!history.unwrap().into_inner().more);

    permit(&server, &[], &[Operation::SeeProtected]).await;
    for (uid, relative) in [(3, 1), (1, 3)] {
        assert_eq!(read(&agency, uid, born).await.unwrap().relations[0].person_uid, relative);
        assert!(is_marked(&server), "{uid}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seal_hides_a_child_whom_the_birth_mother_states_by_personal_id() {
    let (server, agency) = registry().await;
    let stating = |kind: RelationKind, serial| {
        let (name, personal_id) = (person(serial).full_name(), person(serial).personal_id);
        vec![RelatedPerson { kind: kind.into(), name, personal_id, ..RelatedPerson::default() }]
    };
    let birth_date = Some(PartialDate { year: 2020, ..TODAY });
    let relations = stating(RelationKind::Mother, 2);
    let child = Person { personal_id: "001320000008".into(), birth_date, relations, ..person(3) };
    let mut children = [1, 9].map(|serial| stating(RelationKind::Child, serial)).concat();
    children[0].personal_id.clone_from(&child.personal_id);
    let family = [Person { relations: children.clone(), ..person(2) }, child];
    let (_, imported) = commit(&server, "G01", family.map(|it| Kind::Create(create(it).into())).into()).await;
    let adoption = Life::Adoption(Adoption { child: by_uid(3), mother: by_uid(1), ..Adoption::default() });
    commit(&server, "G01", vec![Kind::Event(Event { event: Some(adoption), ..Event::default() }.into())])
        .await;
    assert_eq!(read(&agency, 2, imported).await.unwrap().relations, children);

    commit(&server, "COURT", vec![order(3, ProtectionKind::Past)]).await;
    for revision in [0, imported] {
        assert_eq!(read(&agency, 2, revision).await.unwrap().relations, children[1..], "at {revision}");
    }
    permit(&server, &[], &[Operation::SeeProtected]).await;
    assert_eq!(read(&agency, 2, imported).await.unwrap().relations, children);
    assert!(is_marked(&server));
    server.shutdown().await;
}

/// The items of the next message of a feed, after which `cursor` is updated.
async fn follow(agency: &Licensed, feed: &str, cursor: &mut Option<FeedCursor>) -> Vec<FeedItem> {
    let request = FollowRequest { context: fresh(), feed: feed.into(), cursor: cursor.take() };
    let mut stream =
        ChangeFeedClient::new(agency.channel.clone()).follow(request).await.unwrap().into_inner();
    let message = stream.message().await.unwrap().unwrap();
    *cursor = message.cursor;
    message.items
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn feeds_tell_consumers_to_delete_and_send_the_data_again_after_lifting() {
    use PersonField::{BirthName, PermanentResidence};
    let (server, agency) = registry().await;
    // What each feed sends in its snapshot, at the protection, and at the lifting.
    let feeds = [
        ("national", PermanentResidence, None, ["address", "no address", "address"]),
        ("home", PermanentResidence, Some("01"), ["address", "left", "address"]),
        ("elsewhere", PermanentResidence, Some("79"), ["", "left", ""]),
        ("names", BirthName, None, ["no address", "", ""]),
    ];
    for (name, field, province, _) in feeds {
        let (name, agency_id, purpose) = (name.into(), AGENCY.into(), "a feed".into());
        let (fields, provinces) = (vec![field.into()], Vec::from_iter(province.map(str::to_owned)));
        let feed = Some(Feed { name, agency_id, purpose, fields, provinces, ..Feed::default() });
        ChangeFeedClient::new(server.channel.clone()).put_feed(PutFeedRequest { feed }).await.unwrap();
    }
    let mut cursors = [None, None, None, None];
    for (step, write) in
        [None, Some(order(1, ProtectionKind::Whereabouts)), Some(lift(1))].into_iter().enumerate()
    {
        if let Some(write) = write {
            commit(&server, "COURT", vec![write]).await;
        }
        for ((name, .., expected), cursor) in feeds.iter().zip(&mut cursors) {
            let sent = match follow(&agency, name, cursor).await.pop().and_then(|item| item.change) {
                Some(feed_item::Change::Person(person)) if person.permanent_residence.is_some() => "address",
                Some(feed_item::Change::Person(_)) => "no address",
                Some(feed_item::Change::Left(_)) => "left",
                None => "",
            };
            assert_eq!(sent, expected[step], "{name}, step {step}");
        }
    }
    server.shutdown().await;
}

/// Protects person 1, who then stays in a shelter in province 48, moves on to province 79, and is no longer protected.
pub(super) async fn shelter_and_lift(server: &Server) -> u64 {
    let moves = |province| {
        let movers = vec![Mover { person: by_uid(1), household_role: 0 }];
        let change =
            Move { movers, to: address(province), kind: ResidenceKind::Permanent.into(), ..Move::default() };
        Kind::Event(Event { event: Some(Life::Move(change)), ..Event::default() }.into())
    };
    commit(server, "COURT", vec![order(1, ProtectionKind::Whereabouts)]).await;
    let (_, in_shelter) = commit(server, "COURT", vec![moves("48")]).await;
    commit(server, "COURT", vec![moves("79")]).await;
    commit(server, "COURT", vec![lift(1)]).await;
    in_shelter
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn earlier_cursor_replays_no_address_from_the_time_of_a_lifted_protection() {
    let (server, agency) = registry().await;
    let feed = Feed {
        name: "homes".into(),
        agency_id: AGENCY.into(),
        purpose: "a feed".into(),
        fields: vec![PersonField::PermanentResidence.into()],
        ..Feed::default()
    };
    ChangeFeedClient::new(server.channel.clone())
        .put_feed(PutFeedRequest { feed: Some(feed) })
        .await
        .unwrap();
    let mut earlier = None;
    follow(&agency, "homes", &mut earlier).await;
    let revision = shelter_and_lift(&server).await;

    let in_snapshot = earlier.clone().map(|cursor| FeedCursor { revision, next_uid: 1, ..cursor });
    for (mut cursor, expected) in [(earlier, vec![None, address("79")]), (in_snapshot, vec![None])] {
        let home = |item: FeedItem| match item.change {
            Some(feed_item::Change::Person(person)) => person.permanent_residence,
            other => panic!("{other:?}"),
        };
        let homes: Vec<_> = follow(&agency, "homes", &mut cursor).await.into_iter().map(home).collect();
        assert_eq!(homes, expected);
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cached_counts_of_an_earlier_revision_follow_protections() {
    let (server, agency) = registry().await;
    let in_province = async || loop {
        let options =
            Some(ReadOptions { consistency: Consistency::AsOf.into(), revision: 1, ..Default::default() });
        let request = CountPopulationRequest { context: fresh(), options, exact: true, ..Default::default() };
        let counted = StatisticsClient::new(agency.channel.clone())
            .count_population(request)
            .await
            .unwrap()
            .into_inner();
        if counted.still_counting == 0 {
            break counted.counts.iter().map(|count| count.people).sum::<u64>();
        }
    };
    permit(&server, &["01"], &[]).await;
    assert_eq!(in_province().await, 1);
    commit(&server, "COURT", vec![order(1, ProtectionKind::Whereabouts)]).await;
    assert_eq!(in_province().await, 0);
    permit(&server, &["01"], &[Operation::SeeProtected]).await;
    assert_eq!(in_province().await, 1);
    permit(&server, &["01"], &[]).await;
    commit(&server, "COURT", vec![lift(1)]).await;
    assert_eq!(in_province().await, 1);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn province_cannot_read_or_verify_a_person_by_recording_a_temporary_move() {
    let (server, police) = registry().await;
    permit(&server, &["24"], &[Operation::Move]).await;
    let (movers, until) =
        (vec![Mover { person: by_uid(1), household_role: 0 }], Some(PartialDate { year: 2399, ..TODAY }));
    let stay =
        Move { movers, to: address("24"), kind: ResidenceKind::Temporary.into(), until, ..Move::default() };
    let event = Event { event: Some(Life::Move(stay)), ..Event::default() };
    let request = CommitEventRequest { context: fresh(), event: Some(event.clone()) };
    PopulationRegistryClient::new(police.channel.clone()).commit_event(request).await.unwrap();
    refused(read(&police, 1, 0).await, "PERSON_NOT_FOUND", "key", Code::NotFound);

    // A verification decodes only a part of the record.
    let verify = vec![VerifyPermission { attribute: Attribute::FullName.into(), weakest: 0 }];
    server
        .put(AccessPolicy { verify, ..narrow() }, Agency { provinces: vec!["24".into()], ..agency() })
        .await;
    let is_found = async || {
        let about = questions::About { uid: 1, other: 0, like: Person::default(), revision: 0 };
        let verified =
            VerificationClient::new(police.channel.clone()).verify(questions::with_receipt(&about)).await;
        verified.is_ok_and(|response| response.into_inner().all_match)
    };
    assert!(!is_found().await);
    commit(&server, "G01", vec![Kind::Event(event.into())]).await;
    assert!(is_found().await);
    server.shutdown().await;
}
