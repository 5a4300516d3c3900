//! Tests agencies that identify people by tokens (pseudonymous ids): what these agencies receive, and how invalid tokens are
//! handled.

use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::consent_client::ConsentClient;
use dancu_proto::registry::data_access_client::DataAccessClient;
use dancu_proto::registry::{
    AnnulMerge, CheckConsentRequest, ConsentRecord, Feed, FollowRequest, GrantConsentRequest, Grounds,
    KeyResolution, LiftGuessesRequest, MergePersons, MergePersonsRequest, PutFeedRequest,
    ReadPersonAttributesRequest, SuspendAgencyRequest, VerifyResponse,
};

use super::*;

const OTHER: &str = "A2";

/// A policy that permits verifying names and receiving tokens.
fn shop() -> AccessPolicy {
    AccessPolicy {
        verify: vec![VerifyPermission { attribute: Attribute::FullName.into(), weakest: 0 }],
        operations: vec![Operation::Token.into()],
        ..narrow()
    }
}

fn by_token(token: &str) -> Key {
    Key::Token(token.to_owned())
}

async fn verify(agency: &Licensed, whose: Key, name: &str) -> Result<VerifyResponse, Status> {
    let value = Some(claim::Value::Text(name.into()));
    let claim = Claim { attribute: Attribute::FullName.into(), value, ..Claim::default() };
    let subject = Some(Subject { key: Some(key(whose)), claims: vec![claim], ..Subject::default() });
    let request = VerifyRequest { subject, ..VerifyRequest::default() };
    Ok(VerificationClient::new(agency.channel.clone()).verify(request).await?.into_inner())
}

/// Returns the token from the response to a correct claim.
async fn token(agency: &Licensed, whose: Key) -> Result<String, Status> {
    let answer = verify(agency, whose, "Nguyễn Thị Thúy").await?;
    let KeyResolution { token, merged_from, superseded_by, .. } = answer.resolution.unwrap();
    let revision = answer.meta.unwrap().record_revision;
    assert!(answer.all_match && merged_from == 0 && superseded_by.is_empty() && revision == 0);
    Ok(token)
}

/// The reason, field and message of a rejection. The message includes its id.
async fn why(agency: &Licensed, whose: Key) -> (String, String, String) {
    let refused = token(agency, whose).await.unwrap_err();
    let (reason, field, _) = reported_as(&refused);
    let id = &refused.get_details_error_info().unwrap().metadata["message_id"];
    (reason, field, format!("{} ({id})", refused.message()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_identifies_a_person_for_one_agency_only() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, _) = server.create("w-1", person(1)).await.unwrap();
    server.create("w-2", person(2)).await.unwrap();
    server.put(shop(), agency()).await;
    server.put(shop(), Agency { agency_id: OTHER.into(), ..agency() }).await;
    let (one, other) = (server.licensed().await, server.licensed_as(OTHER).await);
    let mine = token(&one, id(1)).await.unwrap();
    assert_eq!(token(&one, id(1)).await.unwrap(), mine);
    assert_eq!(token(&one, by_token(&mine)).await.unwrap(), mine);
    assert_eq!(token(&one, by_token(&mine.to_uppercase())).await.unwrap(), mine);
    let seen = server.accesses().pop().unwrap().persons;
    assert_eq!(seen.iter().map(|seen| seen.uid).collect::<Vec<_>>(), [uid], "the trail names the person");
    let theirs = token(&other, id(1)).await.unwrap();
    assert!(theirs != mine && token(&one, id(2)).await.unwrap() != mine);

    // Every kind of invalid token gets the same response, and none counts against the guess budget.
    let unknown = why(&one, by_token(&theirs)).await;
    assert_eq!((unknown.0.as_str(), unknown.1.as_str()), ("PERSON_NOT_FOUND", "subject.key"));
    let mistyped = mine.replace(&mine[10..12], if &mine[10..12] == "zz" { "yy" } else { "zz" });
    for wrong in [mistyped.as_str(), "person_00000000000000000000000000", "person_", "", "001190000001"] {
        assert_eq!(why(&one, by_token(wrong)).await, unknown, "{wrong}");
    }
    let state = server.node.replica().unwrap().state.view();
    assert_eq!(state.guesses(AGENCY, uid).unwrap(), None);

    // An operator can reset the budget using the token that the agency quotes in its complaint.
    assert!(!verify(&one, by_token(&mine), "Trần Thị Mai").await.unwrap().all_match);
    let lift = |token: &str| LiftGuessesRequest {
        agency_id: AGENCY.into(),
        key: Some(key(by_token(token))),
        because: "typing errors".into(),
        period: None,
    };
    let mut policies = PolicyClient::new(server.channel.clone());
    assert!(!policies.lift_guesses(lift("person_1")).await.unwrap().into_inner().changed);
    assert!(policies.lift_guesses(lift(&mine)).await.unwrap().into_inner().changed);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_follows_merges_and_ends_with_the_licence() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (survivor, _) = server.create("w-1", person(1)).await.unwrap();
    let (duplicate, _) = server.create("w-2", person(2)).await.unwrap();
    server.put(shop(), agency()).await;
    let one = server.licensed().await;
    let (first, merged) = (token(&one, id(1)).await.unwrap(), token(&one, id(2)).await.unwrap());
    let merge = MergePersons { survivor: by_uid(survivor), duplicate: by_uid(duplicate) };
    server
        .registry()
        .merge_persons(MergePersonsRequest { context: fresh(), merge: Some(merge) })
        .await
        .unwrap();
    assert_eq!(token(&one, by_token(&merged)).await.unwrap(), merged);
    assert_eq!(server.accesses().pop().unwrap().persons[0].uid, survivor, "it leads to the survivor");

    let mut policies = PolicyClient::new(server.channel.clone());
    for suspended in [true, false] {
        let because = "a test".to_owned();
        let suspend = SuspendAgencyRequest { agency_id: AGENCY.into(), suspended, because };
        policies.suspend_agency(suspend).await.unwrap();
        let answer = token(&one, by_token(&first)).await;
        assert_eq!(
            answer.map_err(|why| reported_as(&why).0),
            match suspended {
                true => Err("AGENCY_SUSPENDED".to_owned()),
                false => Ok(first.clone()),
            }
        );
    }
    let listed = policies.read_policies(dancu_proto::registry::ReadPoliciesRequest {}).await.unwrap();
    assert_eq!(listed.into_inner().agencies, [agency()], "no key is shown");
    server.put(shop(), Agency { policies: Vec::new(), ..agency() }).await;
    server.put(shop(), agency()).await;
    assert_eq!(why(&one, by_token(&first)).await.0, "PERSON_NOT_FOUND");
    assert_ne!(token(&one, id(1)).await.unwrap(), first);
    server.shutdown().await;
}

/// Uids and record revisions are the same for all agencies, so they could be used to link people across agencies.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agency_that_knows_people_by_tokens_alone_learns_no_uids() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, revision) = server.create("w-1", person(1)).await.unwrap();
    let read = vec![PersonField::BirthName.into()];
    let write = vec![PersonField::PhoneNumbers.into()];
    let operations = [Operation::Token, Operation::GrantConsent, Operation::Patch].map(Into::into).into();
    let policy = AccessPolicy { read, write, operations, ..shop() };
    server.put(policy.clone(), agency()).await;
    let one = server.licensed().await;
    let whose = || Some(key(id(1)));
    assert_eq!(why(&one, Key::PersonUid(uid)).await.0, "ATTRIBUTE_NOT_PERMITTED");

    let consistency = Consistency::AsOf.into();
    let past = Some(ReadOptions { consistency, revision, ..ReadOptions::default() });
    let read = |options| {
        let fields = vec![PersonField::BirthName.into()];
        let request =
            ReadPersonAttributesRequest { context: fresh(), key: whose(), fields, options, receipt: false };
        let mut access = DataAccessClient::new(one.channel.clone());
        async move { access.read_person_attributes(request).await.map(tonic::Response::into_inner) }
    };
    let expected = |uid, record_revision| Person {
        birth_name: person(1).birth_name,
        uid,
        record_revision,
        ..Person::default()
    };
    assert_eq!(read(None).await.unwrap().person, Some(expected(0, 0)));
    refused(read(past).await, "ATTRIBUTE_NOT_PERMITTED", "options.consistency", Code::PermissionDenied);

    let update_mask = Some(prost_types::FieldMask { paths: vec!["phone_numbers".into()] });
    let phone = Some(Person { phone_numbers: vec!["0901234567".into()], ..Person::default() });
    let patch = PatchPerson { key: whose(), person: phone, update_mask, expected_record_revision: 0 };
    let patch = PatchPersonRequest { context: fresh(), patch: Some(patch) };
    let written = PopulationRegistryClient::new(one.channel.clone()).patch_person(patch).await.unwrap();
    let written = written.into_inner().written.unwrap();
    assert!(written.changed && written.person_uid == 0 && written.record_revision == 0);

    let consent = ConsentRecord {
        consent_id: "c-1".into(),
        agency_id: AGENCY.into(),
        fields: vec![PersonField::BirthName.into()],
        purposes: vec!["a sale".into()],
        until_ms: 1,
        ..ConsentRecord::default()
    };
    let mut consents = ConsentClient::new(one.channel.clone());
    let grant = GrantConsentRequest { context: fresh(), key: whose(), consent: Some(consent) };
    let check = CheckConsentRequest { context: fresh(), consent_id: "c-1".into() };
    let granted = consents.grant(grant).await.unwrap().into_inner().consent.unwrap();
    let checked = consents.check(check).await.unwrap().into_inner().consent.unwrap();
    assert_eq!((granted.person_uid, checked.person_uid), (0, 0));

    // An agency that may read personal ids can identify people anyway, so nothing is hidden from it.
    let read = [PersonField::BirthName, PersonField::PersonalId].map(Into::into).into();
    server.put(AccessPolicy { read, ..policy }, agency()).await;
    let answer = verify(&one, Key::PersonUid(uid), "Nguyễn Thị Thúy").await.unwrap();
    assert!(answer.meta.unwrap().record_revision > revision && !answer.resolution.unwrap().token.is_empty());
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_customer_keeps_their_token_through_a_wrong_merge() {
    let server = Server::ready(LimitsConfig::default()).await;
    let passport = CredentialKey { r#type: CredentialType::Passport.into(), number: "P1".into() };
    let credentials =
        vec![Credential { r#type: passport.r#type, number: "P1".into(), ..Credential::default() }];
    let customer = Person { old_id_numbers: vec!["271450001".into()], credentials, ..person(2) };
    let (survivor, _) = server.create("w-1", person(1)).await.unwrap();
    let (duplicate, _) = server.create("w-2", customer).await.unwrap();
    server.put(shop(), agency()).await;
    let one = server.licensed().await;
    let (first, second) = (token(&one, id(1)).await.unwrap(), token(&one, id(2)).await.unwrap());
    let keys = [id(2), by_token(&second), Key::OldIdNumber("271450001".into()), Key::Credential(passport)];
    let assert_unchanged = async |when: &str| {
        assert_eq!(token(&one, id(1)).await.unwrap(), first, "{when}");
        for (n, whose) in keys.iter().enumerate() {
            assert_eq!(token(&one, whose.clone()).await.unwrap(), second, "key {n} {when}");
        }
    };
    let merge = Some(MergePersons { survivor: by_uid(survivor), duplicate: by_uid(duplicate) });
    server.registry().merge_persons(MergePersonsRequest { context: fresh(), merge }).await.unwrap();
    assert_unchanged("after the merge").await;
    let grounds = Some(Grounds { reason: "two people".into(), legal_basis: "a decision".into() });
    let annul =
        Life::AnnulMerge(AnnulMerge { duplicate: by_uid(duplicate), grounds, ..AnnulMerge::default() });
    let event = Some(Event { event: Some(annul), ..Event::default() });
    server.registry().commit_event(CommitEventRequest { context: fresh(), event }).await.unwrap();
    assert_unchanged("after the annulment").await;
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agency_that_loses_the_token_operation_stays_token_only() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, revision) = server.create("w-1", person(1)).await.unwrap();
    let fields = || vec![PersonField::BirthName.into()];
    let put_feed = async |name: &str| {
        let (name, agency_id, purpose) = (name.into(), AGENCY.into(), "a sale".into());
        let feed = Some(Feed { name, agency_id, purpose, fields: fields(), ..Feed::default() });
        ChangeFeedClient::new(server.channel.clone()).put_feed(PutFeedRequest { feed }).await
    };
    let without_tokens = AccessPolicy { read: fields(), operations: Vec::new(), ..shop() };
    server.put(without_tokens.clone(), agency()).await;
    put_feed("old").await.unwrap();
    server.put(AccessPolicy { read: fields(), ..shop() }, agency()).await;
    server.put(without_tokens, agency()).await;

    let one = server.licensed().await;
    assert_eq!(token(&one, id(1)).await.unwrap(), "", "it gets neither a token nor a revision");
    assert_eq!(why(&one, Key::PersonUid(uid)).await.0, "ATTRIBUTE_NOT_PERMITTED");
    let options =
        Some(ReadOptions { consistency: Consistency::AsOf.into(), revision, ..ReadOptions::default() });
    let read = ReadPersonAttributesRequest {
        key: Some(key(id(1))),
        fields: fields(),
        options,
        ..Default::default()
    };
    let read = DataAccessClient::new(one.channel.clone()).read_person_attributes(read).await;
    refused(read, "ATTRIBUTE_NOT_PERMITTED", "options.consistency", Code::PermissionDenied);
    refused(put_feed("new").await, "ATTRIBUTE_NOT_PERMITTED", "feed.agency_id", Code::PermissionDenied);
    let follow = FollowRequest { context: None, feed: "old".into(), cursor: None };
    let followed = async {
        ChangeFeedClient::new(one.channel.clone()).follow(follow).await?.into_inner().message().await
    };
    refused(followed.await, "ATTRIBUTE_NOT_PERMITTED", "feed.agency_id", Code::PermissionDenied);
    server.shutdown().await;
}
