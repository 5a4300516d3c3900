//! Tests that an agency restricted to some provinces learns nothing about people who live elsewhere. Also tests that an agency
//! with access to one member of a household learns nothing about the other members.

use dancu::client::Client;
use dancu::proto::registry::{
    AccessPolicy, Address, Agency, Attribute, Consistency, CreatePerson, ErrorReason, FindPersonsRequest,
    LegalBasis, MatchStrength, Operation, PatchPerson, Person, PersonField, PersonKey, ReadOptions,
    UnitEdition,
};
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually};

use crate::cluster::permissions::{client, policy, verifies};
use crate::cluster::policy::{NAME, consent, create, refused, relying, says};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_provinces_agency_sees_only_residents() {
    let cluster = Cluster::start(1, 0).await;
    let here = create(&cluster, citizen(1)).await;
    let residence =
        Address { unit_code: "79".into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    let elsewhere = create(&cluster, Person { permanent_residence: Some(residence), ..citizen(2) }).await;
    let operator = cluster.only(0);
    let police = AccessPolicy {
        read: PersonFields::all(),
        sensitive: true,
        write: vec![PersonField::PhoneNumbers.into()],
        operations: [Operation::Find, Operation::Patch, Operation::History].map(Into::into).to_vec(),
        verify: verifies(&[(Attribute::FullName, MatchStrength::Canonical)]),
        ..policy("police", "residence")
    };
    operator.put_policy(police).await.unwrap();
    let agency = Agency {
        agency_id: "G01.01".into(),
        policies: vec!["police".into()],
        provinces: vec!["01".into()],
        ..Agency::default()
    };
    operator.put_agency(agency).await.unwrap();
    let police = client(&cluster, 0, "G01.01", "residence");
    let read = async |key: PersonKey| refused(police.read(key, ReadOptions::default()).await);
    assert_eq!(read(api::by_uid(here)).await, ErrorReason::Unspecified);
    // For a person who lives elsewhere, the error is the same as for an unknown person, word for word.
    let of_elsewhere = police.read(api::by_uid(elsewhere), ReadOptions::default()).await.unwrap_err();
    let of_nobody = police.read(api::by_uid(999), ReadOptions::default()).await.unwrap_err();
    assert_eq!(of_elsewhere.reason(), ErrorReason::PersonNotFound);
    assert_eq!(of_elsewhere.to_string(), of_nobody.to_string());
    assert_eq!(refused(says(&police, elsewhere, NAME).await), ErrorReason::PersonNotFound);
    // The response time is the same too.
    let (mut elsewhere_us, mut nobody_us) = (Vec::new(), Vec::new());
    for _ in 0..300 {
        for (uid, took) in [(elsewhere, &mut elsewhere_us), (999, &mut nobody_us)] {
            let begun = std::time::Instant::now();
            assert!(police.read(api::by_uid(uid), ReadOptions::default()).await.is_err());
            took.push(begun.elapsed().as_micros());
        }
    }
    elsewhere_us.sort_unstable();
    nobody_us.sort_unstable();
    let medians = [elsewhere_us[150], nobody_us[150]];
    println!(
        "who lives elsewhere is not found in {} us, who is nobody in {} us (medians)",
        medians[0], medians[1]
    );
    assert!(medians[0] < medians[1] * 3 / 2 && medians[1] < medians[0] * 3 / 2);
    assert_eq!(
        refused(police.history(api::by_uid(elsewhere), ReadOptions::default(), 10, 0).await),
        ErrorReason::PersonNotFound
    );
    let find = FindPersonsRequest { name: NAME.into(), limit: 1, ..FindPersonsRequest::default() };
    let found = eventually("the name in the index", TIMEOUT, async || {
        let found = police.find(find.clone()).await.unwrap();
        (!found.persons.is_empty()).then_some(found)
    })
    .await;
    let shown: Vec<u64> =
        found.persons.into_iter().filter_map(|found| found.person).map(|person| person.uid).collect();
    assert_eq!(shown, [here]);
    assert!(found.next_page.is_empty(), "a place behind it tells that somebody is there");
    let patch = |uid| PatchPerson {
        key: Some(api::by_uid(uid)),
        person: Some(Person { phone_numbers: vec!["0901234567".into()], ..Person::default() }),
        update_mask: Some(prost_types::FieldMask { paths: vec!["phone_numbers".into()] }),
        ..PatchPerson::default()
    };
    assert_eq!(refused(police.patch(police.context(), patch(elsewhere)).await), ErrorReason::PersonNotFound);
    police.patch(police.context(), patch(here)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_provinces_earlier_versions_of_former_residents_are_hidden() {
    let cluster = Cluster::start(1, 0).await;
    let registrar = cluster.only(0);
    let create = CreatePerson { person: Some(citizen(1)), accept_existing: false };
    let created = registrar.create(registrar.context(), create).await.unwrap().written.unwrap();
    let police = AccessPolicy { read: vec![PersonField::BirthName.into()], ..policy("police", "residence") };
    registrar.put_policy(police).await.unwrap();
    let agency = Agency {
        agency_id: "G01.01".into(),
        policies: vec!["police".into()],
        provinces: vec!["01".into()],
        ..Agency::default()
    };
    registrar.put_agency(agency).await.unwrap();
    let police = client(&cluster, 0, "G01.01", "residence");
    let key = || api::by_uid(created.person_uid);
    let read = async || {
        let earlier = ReadOptions {
            consistency: Consistency::AsOf.into(),
            revision: created.record_revision,
            ..ReadOptions::default()
        };
        refused(police.read_attributes(key(), &[PersonField::BirthName], earlier).await)
    };
    assert_eq!(read().await, ErrorReason::Unspecified);
    let residence =
        Address { unit_code: "79".into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    let away = PatchPerson {
        key: Some(key()),
        person: Some(Person { permanent_residence: Some(residence), ..Person::default() }),
        update_mask: Some(prost_types::FieldMask { paths: vec!["permanent_residence".into()] }),
        ..PatchPerson::default()
    };
    registrar.patch(registrar.context(), away).await.unwrap();
    assert_eq!(read().await, ErrorReason::PersonNotFound);
}

/// An agency with access to one member of a household learns nothing about the others.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_provinces_household_lists_only_members_the_caller_may_see() {
    let cluster = Cluster::start(1, 0).await;
    let operator = cluster.only(0);
    let member = |n| Person { residence_file_no: "H1".into(), ..citizen(n) };
    let moved =
        Address { unit_code: "79".into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    let mut uids = Vec::new();
    for person in [member(1), member(2), Person { permanent_residence: Some(moved), ..member(3) }] {
        uids.push(create(&cluster, person).await);
    }
    use PersonField::{BirthName, HouseholdRole, OldIdNumbers, PersonalId, ResidenceFileNo};
    let fields = [ResidenceFileNo, HouseholdRole, BirthName, PersonalId, OldIdNumbers];
    let household = AccessPolicy {
        read: fields.map(Into::into).to_vec(),
        legal_bases: vec![LegalBasis::Law.into(), LegalBasis::Consent.into()],
        ..policy("household", "credit")
    };
    operator.put_policy(household).await.unwrap();
    for (id, provinces) in [("BANK", vec![]), ("G01.01", vec!["01".into()])] {
        let policies = vec!["household".into()];
        let agency = Agency { agency_id: id.into(), policies, provinces, ..Agency::default() };
        operator.put_agency(agency).await.unwrap();
    }
    let registrar = cluster.only(0);
    let granted = consent(&fields);
    registrar.grant_consent(registrar.context(), api::by_uid(uids[0]), granted).await.unwrap();
    let shown = async |client: &Client| {
        let household = client.household(api::by_uid(uids[0]), ReadOptions::default()).await.unwrap();
        household.members.into_iter().map(|member| member.person_uid).collect::<Vec<_>>()
    };
    assert_eq!(shown(&client(&cluster, 0, "BANK", "credit")).await, uids);
    assert_eq!(shown(&client(&cluster, 0, "G01.01", "credit")).await, uids[..2]);
    let relying = relying(&cluster, 0);
    assert_eq!(shown(&relying).await, uids[..1]);
    // Nor does it learn whether a person exists at all.
    for uid in [uids[1], 999] {
        let answer = relying.household(api::by_uid(uid), ReadOptions::default()).await;
        assert_eq!(refused(answer), ErrorReason::ConsentMissing);
    }
}

/// All fields of a person.
struct PersonFields;

impl PersonFields {
    fn all() -> Vec<i32> {
        (1..100).filter(|number| PersonField::try_from(*number).is_ok()).collect()
    }
}
