//! Tests what a change feed sends for each kind of change.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::convert::Infallible;

use dancu_proto::error::reason_name;
use dancu_proto::registry::{
    AccessPolicy, Address, Agency, Credential, CredentialType, FeedItem, FeedMoment, LegalBasis, PartialDate,
    Person, PersonField, PersonName, TemporaryResidence, UnitEdition, feed_item,
};
use dancu_proto::store::PolicyRow;
use dancu_proto::store::policy_row::Row;

use super::*;
use crate::policy::{Permissions, Policies};

const HA_NOI: &str = "01";
const HUE: &str = "46";
/// 1 June 2026.
const NOW_MS: u64 = 1_780_272_000_000;
const BOTH: [PersonField; 2] = [PersonField::BirthName, PersonField::PhoneNumbers];

fn feed(legal_basis: LegalBasis) -> Feed {
    Feed {
        name: "tax".into(),
        agency_id: "TAX".into(),
        purpose: "tax".into(),
        legal_basis: legal_basis.into(),
        fields: BOTH.map(i32::from).to_vec(),
        ..Feed::default()
    }
}

fn permissions(provinces: &[&str], read: &[PersonField]) -> Permissions {
    let policy = AccessPolicy {
        name: "tax".into(),
        purposes: vec!["tax".into()],
        legal_bases: vec![LegalBasis::Law.into(), LegalBasis::Consent.into()],
        read: read.iter().map(|field| i32::from(*field)).collect(),
        ..AccessPolicy::default()
    };
    let agency = Agency {
        agency_id: "TAX".into(),
        policies: vec!["tax".into()],
        provinces: provinces.iter().map(|code| (*code).to_owned()).collect(),
        ..Agency::default()
    };
    let rows = [Row::Policy(policy), Row::Agency(agency)].map(|row| PolicyRow { row: Some(row) });
    let policies = rows.iter().fold(Policies::default(), |all, row| all.with(row));
    policies.covering("TAX", &context(&feed(LegalBasis::Law), None), NOW_MS).unwrap()
}

fn scope(provinces: &[&str]) -> Scope {
    Scope::new(feed(LegalBasis::Law), permissions(provinces, &BOTH), NOW_MS).unwrap()
}

fn address(province: &str) -> Option<Address> {
    Some(Address { unit_code: province.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() })
}

fn person(province: &str, phone: &str) -> Person {
    Person {
        uid: 7,
        record_revision: 9,
        birth_name: Some(PersonName { given: "Lan".into(), ..PersonName::default() }),
        phone_numbers: vec![phone.into()],
        permanent_residence: address(province),
        ..Person::default()
    }
}

fn row(person: &Person) -> PersonRow {
    PersonRow { person: Some(person.clone()), written_at_ms: 1, ..PersonRow::default() }
}

/// The registry as it is now.
#[derive(Default)]
struct Now {
    people: BTreeMap<u64, Person>,
    consents: Vec<ConsentRecord>,
}

impl Sight for Now {
    type Error = Infallible;

    fn person(&self, uid: u64) -> Result<Option<PersonRow>, Infallible> {
        Ok(self.people.get(&uid).map(row))
    }

    fn consents(&self, uid: u64) -> Result<Vec<ConsentRecord>, Infallible> {
        Ok(self.consents.iter().filter(|consent| consent.person_uid == uid).cloned().collect())
    }
}

fn now(people: &[&Person]) -> Now {
    Now { people: people.iter().map(|person| (person.uid, (*person).clone())).collect(), ..Now::default() }
}

fn in_words(item: Option<FeedItem>) -> String {
    let Some(FeedItem { change: Some(change), changed, .. }) = item else { return "nothing".to_owned() };
    match change {
        feed_item::Change::Left(leave) => format!("left {}", leave.merged_into),
        feed_item::Change::Person(person) => {
            assert!(person.permanent_residence.is_none() && person.uid == 7, "the fields of the feed alone");
            let name = person.birth_name.map(|name| name.given).unwrap_or_default();
            format!("{name} {} {changed:?}", person.phone_numbers.concat())
        }
    }
}

/// The item for a change, in words.
fn sent(scope: &Scope, before: Option<&Person>, after: &Person, now: &Now) -> String {
    let Ok(item) = scope.item(Cow::Owned(PersonChange { before: before.map(row), after: row(after) }), now);
    in_words(item)
}

#[test]
fn papers_outside_the_licence_are_not_sent() {
    let feed = Feed { fields: vec![PersonField::Credentials.into()], ..feed(LegalBasis::Law) };
    let scope = Scope::new(feed, permissions(&[], &[PersonField::Credentials]), NOW_MS).unwrap();
    let of = |kinds: &[CredentialType]| {
        let paper = |kind: &CredentialType| Credential { r#type: (*kind).into(), ..Credential::default() };
        Person { credentials: kinds.iter().map(paper).collect(), ..person(HA_NOI, "") }
    };
    let papers = |before: &[CredentialType], after: &[CredentialType]| {
        let change = PersonChange { before: Some(row(&of(before))), after: row(&of(after)) };
        let Ok(item) = scope.item(Cow::Owned(change), &now(&[&of(after)]));
        item.map(|item| match item.change {
            Some(feed_item::Change::Person(person)) => {
                person.credentials.iter().map(Credential::r#type).collect::<Vec<_>>()
            }
            _ => Vec::new(),
        })
    };
    use CredentialType::{DrivingLicence, HealthCertificate};
    assert_eq!(papers(&[], &[DrivingLicence, HealthCertificate]), Some(vec![DrivingLicence]));
    assert_eq!(
        papers(&[DrivingLicence], &[DrivingLicence, HealthCertificate]),
        None,
        "not even that it changed"
    );
}

#[test]
fn each_change_is_sent_as_the_table_says() {
    let scope = scope(&[HA_NOI]);
    let [here, renumbered] = ["111", "222"].map(|phone| person(HA_NOI, phone));
    let away = person(HUE, "333");
    let numberless = Person { phone_numbers: Vec::new(), ..away.clone() };
    let housed = Person { residence_file_no: "H1".into(), ..here.clone() };
    let phone = i32::from(PersonField::PhoneNumbers);
    for (before, after, current, expected) in [
        (None, &here, &here, "Lan 111 []".to_owned()),
        (Some(&here), &renumbered, &renumbered, format!("Lan 222 [{phone}]")),
        (Some(&here), &housed, &housed, "nothing".into()),
        (Some(&away), &here, &here, "Lan 111 []".into()),
        (Some(&here), &away, &away, "left 0".into()),
        (Some(&away), &numberless, &numberless, "nothing".into()),
        (None, &away, &away, "nothing".into()),
        // A person who has moved away since then is not sent with the earlier values.
        (None, &here, &away, "nothing".into()),
        (Some(&here), &renumbered, &away, "left 0".into()),
    ] {
        assert_eq!(sent(&scope, before, after, &now(&[current])), expected);
    }
}

#[test]
fn merged_record_leaves_and_names_a_survivor_in_scope_alone() {
    let scope = scope(&[HA_NOI]);
    let before = person(HA_NOI, "111");
    let merged = Person { merged_into: 8, ..before.clone() };
    for (province, expected) in [(HA_NOI, "left 8"), (HUE, "left 0")] {
        let survivor = Person { uid: 8, ..person(province, "222") };
        assert_eq!(sent(&scope, Some(&before), &merged, &now(&[&merged, &survivor])), expected);
    }
    // The annulment of the merge brings the person back.
    assert_eq!(sent(&scope, Some(&merged), &before, &now(&[&before])), "Lan 111 []");
}

#[test]
fn temporary_residence_that_has_ended_counts_as_once_sent() {
    let scope = scope(&[HA_NOI]);
    let until = Some(PartialDate { year: 2026, month: 5, day: 1 });
    let stayed = TemporaryResidence { address: address(HA_NOI), until, ..TemporaryResidence::default() };
    let guest = Person { temporary_residences: vec![stayed], ..person(HUE, "111") };
    let gone = person(HUE, "222");
    assert_eq!(sent(&scope, None, &guest, &now(&[&guest])), "nothing");
    assert_eq!(sent(&scope, Some(&guest), &gone, &now(&[&gone])), "left 0");
}

#[test]
fn scope_is_the_permitted_part_of_the_feed() {
    let by_law = || feed(LegalBasis::Law);
    let of = |feed, permissions| Scope::new(feed, permissions, NOW_MS);
    let narrowed = of(by_law(), permissions(&[], &BOTH[..1])).unwrap();
    assert_eq!(narrowed.fields(), &BOTH[..1]);
    let near = || Feed { provinces: vec![HUE.into()], ..by_law() };
    let scopes = [
        of(by_law(), permissions(&[], &BOTH)).unwrap(),
        narrowed,
        of(near(), permissions(&[], &BOTH)).unwrap(),
        of(feed(LegalBasis::Consent), permissions(&[], &BOTH)).unwrap(),
    ];
    for (i, one) in scopes.iter().enumerate() {
        assert!(scopes[i + 1..].iter().all(|other| other.digest() != one.digest()));
    }
    let limited_twice = of(near(), permissions(&[HUE, HA_NOI], &BOTH)).unwrap();
    assert_eq!(limited_twice.digest(), scopes[2].digest());
    let refused = |feed, permissions| reason_name(of(feed, permissions).unwrap_err().reason());
    assert_eq!(refused(near(), permissions(&[HA_NOI], &BOTH)), "ATTRIBUTE_NOT_PERMITTED");
    assert_eq!(refused(by_law(), permissions(&[], &[PersonField::Gender])), "ATTRIBUTE_NOT_PERMITTED");
}

fn consent(fields: &[PersonField]) -> ConsentRecord {
    ConsentRecord {
        person_uid: 7,
        agency_id: "TAX".into(),
        purposes: vec!["tax".into()],
        fields: fields.iter().map(|field| i32::from(*field)).collect(),
        from_ms: 1,
        until_ms: NOW_MS + 10,
        ..ConsentRecord::default()
    }
}

#[test]
fn consent_feed_has_only_consenting_people_and_consented_fields() {
    let here = person(HA_NOI, "111");
    let at = |now_ms| Scope::new(feed(LegalBasis::Consent), permissions(&[], &BOTH), now_ms).unwrap();
    let with = |consents: &[ConsentRecord]| Now { consents: consents.to_vec(), ..now(&[&here]) };
    let by_consent = |now_ms, sight: &Now| {
        let Ok(item) = at(now_ms).item_by_consent(7, sight);
        in_words(item)
    };
    let name = consent(&BOTH[..1]);
    let other_purpose = ConsentRecord { purposes: vec!["loan".into()], ..name.clone() };
    let withdrawn = ConsentRecord { withdrawn_at_ms: 5, ..name.clone() };
    assert_eq!(sent(&at(NOW_MS), None, &here, &with(&[name.clone(), other_purpose.clone()])), "Lan  []");
    assert_eq!(sent(&at(NOW_MS), None, &here, &with(&[other_purpose, withdrawn])), "nothing");
    // A consent that ends by the clock alone.
    let sight = with(&[name, consent(&BOTH[1..])]);
    assert_eq!(by_consent(NOW_MS + 9, &sight), "Lan 111 []");
    assert_eq!(by_consent(NOW_MS + 10, &sight), "left 0");
}

#[test]
fn consecutive_scans_miss_no_consent_change() {
    let moment = |log_index, log_ms, clock_ms| FeedMoment { log_index, log_ms, clock_ms };
    let looks =
        [moment(1, 10, 12), moment(5, 20, 21), moment(5, 20, 40), moment(6, 20, 50), moment(9, 60, 61)];
    let seen = |consent: &ConsentRecord| -> Vec<usize> {
        let pairs = looks.windows(2).enumerate();
        pairs.filter(|(_, pair)| may_have_changed(consent, &pair[0], &pair[1])).map(|(i, _)| i).collect()
    };
    let blank = ConsentRecord { until_ms: 1_000, ..ConsentRecord::default() };
    assert_eq!(seen(&ConsentRecord { granted_at_ms: 15, ..blank.clone() }), [0]);
    // Entry 6 may have granted it as well as entry 5.
    assert_eq!(seen(&ConsentRecord { granted_at_ms: 20, ..blank.clone() }), [0, 2, 3]);
    assert_eq!(seen(&ConsentRecord { withdrawn_at_ms: 60, ..blank.clone() }), [3]);
    assert_eq!(seen(&ConsentRecord { from_ms: 13, until_ms: 40, ..blank.clone() }), [0, 1]);
    assert_eq!(seen(&blank), Vec::<usize>::new());
}

#[test]
fn feed_of_nationalities_starts_over_in_version_4() {
    let digests = |field: PersonField| {
        let feed = Feed { fields: vec![field.into()], ..feed(LegalBasis::Law) };
        let scope = Scope::new(feed, permissions(&[], &[field]), NOW_MS).unwrap();
        [VERSION_4 - 1, VERSION_4].map(|level| scope.clone().at_level(level).digest())
    };
    let ([before, after], [one, other]) = (digests(PersonField::Nationalities), digests(PersonField::Gender));
    assert!(before != after && one == other);
}

#[test]
fn consent_opens_no_version_from_before_it_began() {
    let [first, second, current] = ["111", "222", "333"].map(|phone| person(HA_NOI, phone));
    let scope = Scope::new(feed(LegalBasis::Consent), permissions(&[], &BOTH), NOW_MS).unwrap();
    // All versions were written at time 1.
    let since = |from_ms, granted_at_ms| Now {
        consents: vec![ConsentRecord { from_ms, granted_at_ms, ..consent(&BOTH) }],
        ..now(&[&current])
    };
    assert_eq!(sent(&scope, Some(&first), &second, &since(0, 0)), "Lan 222 [27]");
    assert_eq!(sent(&scope, Some(&first), &second, &since(2, 0)), "Lan 333 []");
    assert_eq!(sent(&scope, Some(&first), &second, &since(0, 2)), "Lan 333 []", "a backdated consent");
    assert_eq!(sent(&scope, None, &first, &since(2, 2)), "Lan 333 []", "a snapshot");
}

#[test]
fn feed_begins_when_its_definition_changes() {
    let asked = Feed { first_revision: 1, ..feed(LegalBasis::Law) };
    let stored = |first_revision| Feed { first_revision, ..asked.clone() };
    let first =
        |stored: Option<Feed>, level| with_first_revision(&asked, stored.as_ref(), 20, level).first_revision;
    assert_eq!(first(None, VERSION_4), 21, "the request cannot choose it");
    assert_eq!(first(Some(stored(5)), VERSION_4), 5);
    assert_eq!(first(Some(Feed { fields: Vec::new(), ..stored(5) }), VERSION_4), 21);
    assert_eq!(first(Some(stored(0)), VERSION_4), 21, "a feed from an earlier cluster version");
    assert_eq!(first(None, VERSION_4 - 1), 0);
}
