//! Tests which record an identifier leads to when two records have been merged, or a vehicle has changed its owner. The tests
//! read current data, and data as of revisions before and after the change.

use dancu_domain::level::HIGHEST;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::{
    AnnulMerge, ChangeCredential, ConsentRecord, CredentialStatusChange, Event, Grounds, PersonField,
};
use dancu_proto::store::GrantConsent;

use super::*;
use crate::storage::state::AsOf;

/// The person that a key resolves to, and the record that it named before a merge.
fn leads_to(view: &StateView, key: &PersonKey) -> Option<(u64, u64)> {
    match view.resolve(key).unwrap() {
        Resolved::Found { row, resolution } => Some((row.person.unwrap().uid, resolution.merged_from)),
        Resolved::NotFound => None,
        Resolved::Ambiguous => panic!("several hold it"),
    }
}

/// Person `n` with a CMND number and a license of their own.
fn documented(n: u32) -> Person {
    let old_id_numbers = vec![old_id(n)];
    Person { old_id_numbers, credentials: vec![licence(&format!("L{n}"))], ..person(n, "An") }
}

/// Every key of person `n`, who has the uid `n`.
fn keys_of(n: u32) -> [PersonKey; 4] {
    let licence = by_licence(&format!("L{n}"));
    [by_uid(n.into()), by_personal_id(&personal_id(n)), by_old_id(&old_id(n)), licence]
}

fn with(ops: impl IntoIterator<Item = Op>) -> (Disk, Log) {
    let (disk, mut log) = (Disk::new(), Log::default());
    for op in ops {
        written(&apply_one(&disk.store, log.one(op)));
    }
    (disk, log)
}

#[test]
fn every_key_of_a_merged_record_resolves_to_the_survivor() {
    let (disk, _) = with([create(documented(1)), create(documented(2)), merge(1, 2)]);
    let now = disk.store.view();
    for key in keys_of(2) {
        assert_eq!(leads_to(&now, &key), Some((1, 2)), "{key:?}");
    }
    for key in keys_of(1) {
        assert_eq!(leads_to(&now, &key), Some((1, 0)), "{key:?}");
    }
    let Resolved::Found { resolution, .. } = now.resolve(&by_personal_id(&personal_id(2))).unwrap() else {
        panic!("not found")
    };
    assert!(resolution.cancelled);
    assert_eq!(resolution.superseded_by, personal_id(1));
    // As of a revision before the merge, each record is as it was.
    for (revision, there) in [(2, Some((2, 0))), (1, None)] {
        let then = now.clone().at(AsOf::Revision(revision)).unwrap();
        for key in keys_of(2) {
            assert_eq!(leads_to(&then, &key), there, "{key:?} at revision {revision}");
        }
        let then = now.clone().at(AsOf::Instant(revision)).unwrap();
        for key in keys_of(2) {
            assert_eq!(leads_to(&then, &key), there, "{key:?} at instant {revision}");
        }
    }
    // The merged record still exists with its own history.
    let revisions = |uid| {
        let (rows, _) = now.history(uid, 0, 9, usize::MAX).unwrap();
        rows.iter().map(|row| row.person.as_ref().unwrap().record_revision).collect::<Vec<_>>()
    };
    assert_eq!(revisions(2), [3, 2]);
    assert_eq!(revisions(1), [3, 1]);
    assert_eq!(now.person(2).unwrap().unwrap().person.unwrap().merged_into, 1);
}

#[test]
fn chain_of_merges_resolves_to_its_end() {
    // 3 into 1 at revision 4, 1 into 2 at revision 5: not in the order of uids.
    let ops = [create(documented(1)), create(documented(2)), create(documented(3)), merge(1, 3), merge(2, 1)];
    let (disk, _) = with(ops);
    let now = disk.store.view();
    let at = |revision| now.clone().at(AsOf::Revision(revision)).unwrap();
    for (revision, of_3, of_1) in [(3, (3, 0), (1, 0)), (4, (1, 3), (1, 0)), (5, (2, 3), (2, 1))] {
        for key in keys_of(3) {
            assert_eq!(leads_to(&at(revision), &key), Some(of_3), "{key:?} at revision {revision}");
        }
        for key in keys_of(1) {
            assert_eq!(leads_to(&at(revision), &key), Some(of_1), "{key:?} at revision {revision}");
        }
        for key in keys_of(2) {
            assert_eq!(leads_to(&at(revision), &key), Some((2, 0)), "{key:?} at revision {revision}");
        }
    }
}

#[test]
fn number_of_both_records_resolves_to_the_survivor() {
    let shared = || vec![old_id(9)];
    let of = |n| Person { old_id_numbers: shared(), ..person(n, "An") };
    let (disk, mut log) = with([create(of(1)), create(of(2)), create(of(3))]);
    let resolve = |view: &StateView| view.resolve(&by_old_id(&old_id(9))).unwrap();
    assert!(matches!(resolve(&disk.store.view()), Resolved::Ambiguous));
    for op in [merge(1, 2), merge(1, 3)] {
        written(&apply_one(&disk.store, log.one(op)));
    }
    let now = disk.store.view();
    assert_eq!(leads_to(&now, &by_old_id(&old_id(9))), Some((1, 0)));
    assert!(matches!(resolve(&now.clone().at(AsOf::Revision(4)).unwrap()), Resolved::Ambiguous));
    // Two duplicates share a number that the survivor gets from them, by the first merge.
    let also = |n| Person { old_id_numbers: vec![old_id(8)], ..person(n, "An") };
    for op in [create(also(4)), create(also(5)), merge(1, 5), merge(1, 4)] {
        written(&apply_one(&disk.store, log.one(op)));
    }
    assert_eq!(leads_to(&disk.store.view(), &by_old_id(&old_id(8))), Some((1, 5)));
}

#[test]
fn number_handed_on_and_lost_resolves_only_to_a_new_holder() {
    let (disk, mut log) = with([create(person(1, "An")), create(documented(2)), merge(1, 2)]);
    let number = by_old_id(&old_id(2));
    let cancelled = Person { cancelled_personal_ids: vec![personal_id(2)], ..person(1, "An") };
    written(&apply_one(&disk.store, log.one(update(1, cancelled.clone()))));
    assert_eq!(leads_to(&disk.store.view(), &number), None);
    written(&apply_one(
        &disk.store,
        log.one(create(Person { old_id_numbers: vec![old_id(2)], ..person(3, "An") })),
    ));
    assert_eq!(leads_to(&disk.store.view(), &number), Some((3, 0)));
    let then = disk.store.view().at(AsOf::Revision(3)).unwrap();
    assert_eq!(leads_to(&then, &number), Some((1, 2)));
    assert_eq!(leads_to(&disk.store.view(), &by_uid(2)), Some((1, 2)));
}

#[test]
fn annulled_merge_restores_keys_and_keeps_earlier_reads() {
    let (disk, mut log) = with([create(documented(1)), create(documented(2)), merge(1, 2)]);
    log.level = HIGHEST;
    let at = |revision| {
        let then = disk.store.view().at(AsOf::Revision(revision)).unwrap();
        [1, 2].map(|n| keys_of(n).map(|key| leads_to(&then, &key)))
    };
    let before = [1, 2, 3].map(at);
    let grounds = Grounds { reason: "two people".to_owned(), legal_basis: "12/2026".to_owned() };
    let duplicate = Some(by_personal_id(&personal_id(2)));
    let annul = AnnulMerge { duplicate, grounds: Some(grounds.clone()), household: None };
    let event = Event { event: Some(Life::AnnulMerge(annul)), ..Event::default() };
    let op = Op::Write(Write { write: Some(write::Write::Event(event.into())) });
    written(&apply_one(&disk.store, log.one(op)));
    assert_eq!(at(4), [1, 2].map(|uid| [Some((uid, 0)); 4]));
    assert_eq!([1, 2, 3].map(at), before);
    // The history of both records has the grounds of the annulment.
    for uid in [1, 2] {
        let versions = disk.store.view().history(uid, 0, 9, usize::MAX).unwrap().0;
        let annuls = versions[0].annuls.clone().unwrap();
        assert_eq!((annuls.revision, annuls.grounds.as_ref()), (3, Some(&grounds)));
    }
    // The remaining row is deleted with its history.
    apply_one(&disk.store, log.compaction(u64::MAX, 9));
    assert_eq!(at(4), [1, 2].map(|uid| [Some((uid, 0)); 4]));
}

#[test]
fn consent_is_not_granted_through_a_number_that_a_merge_transferred() {
    let (disk, mut log) = with([create(documented(1)), create(documented(2)), merge(1, 2)]);
    log.level = HIGHEST;
    for (n, key) in keys_of(1).into_iter().chain(keys_of(2)).enumerate() {
        let consent = Some(ConsentRecord {
            consent_id: format!("c-{n}"),
            agency_id: "BANK".into(),
            fields: vec![PersonField::BirthName.into()],
            purposes: vec!["credit".into()],
            until_ms: 1000,
            ..ConsentRecord::default()
        });
        apply_one(&disk.store, log.one(Op::GrantConsent(GrantConsent { key: Some(key), consent })));
        assert_eq!(disk.store.view().consent(&format!("c-{n}")).unwrap().is_some(), n < 4, "key {n}");
    }
}

#[test]
fn vehicle_number_resolves_to_its_owner_at_each_revision() {
    let (disk, mut log) = with([1, 2].map(|n| create(person(n, "An"))));
    log.level = HIGHEST;
    let car =
        CredentialKey { r#type: CredentialType::VehicleRegistration.into(), number: "60Đ-123.45".into() };
    let key = PersonKey::from(Key::Credential(car.clone()));
    let write = |key, change| {
        Op::Write(Write {
            write: Some(write::Write::Credential(ChangeCredential { key, change: Some(change) })),
        })
    };
    // Each owner has the number for two revisions: from its issue until after its revocation.
    for (uid, year) in [(1, 2020), (2, 2021), (1, 2022)] {
        let issued_on = Some(PartialDate { year, month: 1, day: 1 });
        let issue = Credential { r#type: car.r#type, issued_on, ..licence(&car.number) };
        let revoke = CredentialStatusChange {
            credential: Some(car.clone()),
            status: CredentialStatus::Revoked.into(),
            since: Some(PartialDate { year, month: 12, day: 31 }),
        };
        for op in [write(Some(by_uid(uid)), Change::Issue(issue)), write(None, Change::Status(revoke))] {
            written(&apply_one(&disk.store, log.one(op)));
        }
    }
    let at = |revision| leads_to(&disk.store.view().at(AsOf::Revision(revision)).unwrap(), &key);
    let (first, second) = (Some((1, 0)), Some((2, 0)));
    assert_eq!([2, 3, 4, 5, 6, 7, 8].map(at), [None, first, first, second, second, first, first]);
    apply_one(&disk.store, log.compaction(u64::MAX, 99));
    assert_eq!(leads_to(&disk.store.view(), &key), first);
}
