//! Tests which rows of the policy table expire, and that nothing refers to them afterwards.

use dancu_domain::feed::roster::{self, Slot};
use dancu_domain::policy::PolicyKey;
use dancu_proto::registry::{ChangeRequest, ConsentRecord};
use dancu_proto::store::policy_row::Row as Kind;
use dancu_proto::store::{Blank, ChangeRequestRow, GuessRow, OfficerReadsRow, PolicyRow};

use super::audit_catalog::{DAY_MS, apply_on};
use super::*;
use crate::storage::state::apply::changes;
use crate::storage::state::database::rows::Rows;
use crate::storage::state::tables::policy_key;

/// Rows, each with the first day on which it is deleted if closed ones are retained for ten days.
fn rows() -> Vec<(PolicyKey, Kind, u64)> {
    let guesses = |uid, day: u64| {
        (
            PolicyKey::Guesses("G01".into(), uid),
            Kind::Guesses(GuessRow { since_ms: day * DAY_MS, ..Default::default() }),
        )
    };
    let reads = PolicyKey::OfficerReads { agency: "G01".into(), officer: "17".into(), policy: "p".into() };
    let mut all =
        vec![(reads, Kind::OfficerReads(OfficerReadsRow { until_ms: 2 * DAY_MS, people: vec![1] }), 2)];
    all.extend(
        [(guesses(0, 1), u64::MAX), (guesses(1, 1), 31), (guesses(2, 20), 50)]
            .map(|((key, row), day)| (key, row, day)),
    );
    for (id, until, withdrawn, day) in [("ended", 5, 0, 16), ("withdrawn", 40, 3, 51)] {
        let (until_ms, withdrawn_at_ms) = (until * DAY_MS, withdrawn * DAY_MS);
        let consent = ConsentRecord {
            consent_id: id.into(),
            person_uid: 7,
            until_ms,
            withdrawn_at_ms,
            ..Default::default()
        };
        let keys = [PolicyKey::Consent(id.into()), PolicyKey::ConsentOf(7, id.into())];
        all.extend(keys.map(|key| (key, Kind::Consent(consent.clone()), day)));
    }
    for (id, closed, day) in [("closed", 20, 31), ("open", 0, u64::MAX)] {
        let request =
            Some(ChangeRequest { id: id.into(), closed_at_ms: closed * DAY_MS, ..Default::default() });
        let row = ChangeRequestRow { request, queues: vec!["=G01".into()], ..Default::default() };
        all.push((PolicyKey::ChangeRequest(id.into()), Kind::ChangeRequest(row.into()), day));
        all.push((PolicyKey::Queued { queue: "=G01".into(), id: id.into() }, Kind::Queued(Blank {}), day));
    }
    all
}

#[test]
fn rows_are_deleted_when_they_are_due_and_not_before() {
    let (disk, mut log) = (Disk::new(), Log::default());
    apply_on(&disk, &mut log, 1, []);
    let (mut staged, (position, earliest_expiry)) = (Rows::default(), disk.store.position_to_decide_on());
    rows().into_iter().for_each(|(key, row, _)| staged.put(&policy_key(&key), &PolicyRow { row: Some(row) }));
    let changes = changes::encode(&position, &position, &staged.into(), earliest_expiry, None);
    disk.store.apply(&[log.push(Payload::Changes(changes.encode_to_vec().into()))]).unwrap();

    let (all, _) = disk.store.due_rows(&[], u64::MAX, u64::MAX).unwrap();
    for day in [1, 2, 15, 16, 30, 31, 50, 51] {
        let (now_ms, closed_before_ms) = (day * DAY_MS, day.saturating_sub(10) * DAY_MS);
        let (due, next) = disk.store.due_rows(&[], now_ms, closed_before_ms).unwrap();
        // The command checks its keys again.
        let asked = dancu_proto::store::ExpireRows { closed_before_ms, ..all.clone() };
        let replies = apply_on(&disk, &mut log, day, [Op::ExpireRows(asked)]);
        assert_eq!((&replies[0].reply, next), (&Some(reply::Reply::Compacted(due.keys.len() as u32)), None));
        let mut expected: Vec<_> =
            rows().iter().filter(|row| day < row.2).map(|row| policy_key(&row.0)).collect();
        expected.sort();
        assert_eq!(keys(&disk.store, Table::Policy), expected, "day {day}");
    }
    assert_eq!(disk.store.view().deleted_consents_until_ms().unwrap(), 40 * DAY_MS);
}

#[test]
fn earlier_consents_join_their_roster_in_steps_and_leave_it_when_they_are_deleted() {
    let (disk, mut log) = (Disk::new(), Log::default());
    apply_on(&disk, &mut log, 1, []);
    let (mut staged, (position, earliest_expiry)) = (Rows::default(), disk.store.position_to_decide_on());
    for person_uid in 1..=300 {
        let (consent_id, agency_id) = (format!("c{person_uid}"), "BANK".into());
        let consent =
            ConsentRecord { consent_id, agency_id, person_uid, until_ms: 5 * DAY_MS, ..Default::default() };
        let id = &consent.consent_id;
        for key in [PolicyKey::Consent(id.clone()), PolicyKey::ConsentOf(person_uid, id.clone())] {
            staged.put(&policy_key(&key), &PolicyRow { row: Some(Kind::Consent(consent.clone())) });
        }
    }
    let changes = changes::encode(&position, &position, &staged.into(), earliest_expiry, None);
    disk.store.apply(&[log.push(Payload::Changes(changes.encode_to_vec().into()))]).unwrap();
    for members in [256, 300] {
        assert!(!disk.store.view().has_consent_index().unwrap());
        apply_on(&disk, &mut log, 2, [Op::IndexConsents(Blank {})]);
        for from in
            [Slot::Member(0), Slot::Change { sequence: 0, member: 0 }, Slot::Due { at_ms: 1, member: 0 }]
        {
            assert_eq!(disk.store.view().roster("BANK", from, 1_000).unwrap().len(), members);
        }
    }
    assert!(disk.store.view().has_consent_index().unwrap());

    let mut from = Some(Vec::new());
    while let Some(start) = from {
        let (due, next) = disk.store.due_rows(&start, 16 * DAY_MS, 6 * DAY_MS).unwrap();
        apply_on(&disk, &mut log, 16, [Op::ExpireRows(due)]);
        from = next;
    }
    assert_eq!(keys(&disk.store, Table::Policy), [policy_key(&roster::key("BANK", Slot::Head))]);
}
