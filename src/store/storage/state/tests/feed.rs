//! Tests the scan that finds the changes to send in a change feed. The changes that it returns for a revision must agree with
//! ordinary reads as of that revision.

use dancu_domain::feed::PersonChange;
use dancu_domain::fields::Fields;
use dancu_domain::level::HIGHEST;
use dancu_proto::store::{BeginCluster, Fork, Lineage, PersonRow};
use dancu_testkit::events::Events;

use super::*;
use crate::storage::state::{AsOf, AsOfError, ChangeScan, ReadError, ScanLimit};

/// 1 June 2026: after all events.
const NOW_MS: u64 = 1_780_272_000_000;

const ALL: ScanLimit = ScanLimit { people: usize::MAX, bytes: usize::MAX };

fn revision_of(row: &PersonRow) -> u64 {
    row.person.as_ref().unwrap().record_revision
}

fn sort_key(change: &PersonChange) -> (u64, u64) {
    (revision_of(&change.after), change.after.person.as_ref().unwrap().uid)
}

/// The changes of each revision after `first`, derived from reads as of it and as of the previous one.
fn changes_by_reads(view: &StateView, first: u64, people: u64) -> Vec<PersonChange> {
    let at = |revision| view.clone().at(AsOf::Revision(revision)).unwrap();
    let mut changes = Vec::new();
    for revision in first + 1..=view.revision() {
        let (before, now) = (at(revision - 1), at(revision));
        for uid in 1..=people {
            if let Some(after) = now.person(uid).unwrap().filter(|row| revision_of(row) == revision) {
                changes.push(PersonChange { before: before.person(uid).unwrap(), after });
            }
        }
    }
    changes
}

/// All changes after a revision, read in scans of random sizes. Each scan must return complete revisions.
fn scanned(view: &StateView, after: u64, rng: &mut ChaCha8Rng) -> Vec<PersonChange> {
    let (mut through, mut all) = (after, Vec::new());
    while through < view.revision() {
        let limit = ScanLimit { people: rng.random_range(1..20), bytes: rng.random_range(1..20_000) };
        let scan = view.changes_after(through, limit).unwrap();
        assert!(scan.through > through && !scan.changes.is_empty(), "a scan makes progress");
        assert!(scan.changes.iter().all(|change| (through + 1..=scan.through).contains(&sort_key(change).0)));
        through = scan.through;
        all.extend(scan.changes.iter().cloned());
    }
    all
}

/// Random life events, with a compaction of the history in the middle.
fn eventful(rng: &mut ChaCha8Rng, count: usize) -> (Disk, Log) {
    let (disk, mut log) = (Disk::new(), Log { level: HIGHEST, time_ms: NOW_MS, ..Log::default() });
    for (n, event) in Events::new(rng.random()).take(count).enumerate() {
        let mut command = log.command(Op::Write(event.write));
        command.context.as_mut().unwrap().confirmed = Events::confirmed();
        command.entropy = rng.random::<[u8; 16]>().to_vec().into();
        disk.store.apply(&[log.batch(vec![command])]).unwrap();
        if n >= count / 2 && disk.store.applied().first_revision == 0 {
            disk.store.apply(&[log.compaction(u64::MAX, 9)]).unwrap();
        }
    }
    (disk, log)
}

#[test]
fn scans_return_every_change_once_in_order() {
    let mut rng = seeded();
    let (disk, _) = eventful(&mut rng, 200);
    let (view, applied) = (disk.store.view(), disk.store.applied());
    let first = applied.first_revision;
    assert!(first > 0 && first < view.revision(), "some of the history is deleted");
    let expected = changes_by_reads(&view, first, applied.persons);
    assert!(expected.is_sorted_by_key(sort_key));
    assert!(
        expected.windows(2).any(|pair| sort_key(&pair[0]).0 == sort_key(&pair[1]).0),
        "some events change several"
    );
    for after in first..=view.revision() {
        let later: Vec<_> = expected.iter().filter(|change| sort_key(change).0 > after).cloned().collect();
        let scan = view.changes_after(after, ALL).unwrap();
        assert!(*scan == ChangeScan { changes: later, through: view.revision() }, "after {after}");
    }
    assert!(scanned(&view, first, &mut rng) == expected);
    // After a restart the caches are empty.
    drop(view);
    let disk = disk.reopen();
    assert!(scanned(&disk.store.view(), first, &mut rng) == expected);
}

#[test]
fn scan_starts_no_earlier_than_the_history() {
    let mut rng = seeded();
    let (disk, mut log) = eventful(&mut rng, 200);
    let (view, first) = (disk.store.view(), disk.store.applied().first_revision);
    let gone = |view: &StateView, after| match view.changes_after(after, ALL) {
        Err(ReadError::AsOf(AsOfError::RevisionCompacted { first })) => Some(first.revision),
        Ok(_) => None,
        Err(other) => panic!("{other}"),
    };
    assert_eq!((gone(&view, first), gone(&view, first - 1)), (None, Some(first)));
    let future = view.changes_after(view.revision() + 1, ALL);
    assert!(matches!(future, Err(ReadError::AsOf(AsOfError::RevisionFuture { .. }))));
    // A compaction overtakes an existing view.
    disk.store.apply(&[log.compaction(u64::MAX, u32::MAX)]).unwrap();
    let now = disk.store.applied().first_revision;
    assert!(now > first);
    assert_eq!((gone(&view, first), gone(&disk.store.view(), now)), (Some(now), None));
}

#[test]
fn changes_during_a_scan_are_not_in_it() {
    let (disk, mut log) = (Disk::new(), Log::default());
    for n in 1..=3 {
        apply_one(&disk.store, log.one(create(person(n, "An"))));
    }
    let view = disk.store.view();
    apply_one(&disk.store, log.one(update(1, person(1, "Chi"))));
    apply_one(&disk.store, log.one(create(person(4, "An"))));
    let scan = view.changes_after(0, ALL).unwrap();
    assert_eq!(scan.changes.iter().map(sort_key).collect::<Vec<_>>(), [(1, 1), (2, 2), (3, 3)]);
    assert!(
        scan.changes
            .iter()
            .all(|change| change.before.is_none() && given(change.after.person.as_ref().unwrap()) == "An")
    );
    let rest = disk.store.view().changes_after(scan.through, ALL).unwrap();
    assert_eq!(rest.changes.iter().map(sort_key).collect::<Vec<_>>(), [(4, 1), (5, 4)]);
    assert_eq!(rest.changes[0].before, Some(scan.changes[0].after.clone()));
}

#[test]
fn people_added_after_a_gap_in_the_uids_are_sent_once() {
    // The first cluster was begun by an earlier release.
    for resume_at in [0, 1 << 47] {
        let (disk, mut log) = (Disk::new(), Log { level: HIGHEST, time_ms: NOW_MS, ..Log::default() });
        apply_one(&disk.store, log.one(create(person(1, "An"))));
        let lineage = Some(Lineage { forks: vec![Fork::default()] });
        let begin = BeginCluster { lineage, resume_at, ..BeginCluster::default() };
        disk.store.apply(&[log.one(Op::BeginCluster(begin))]).unwrap();
        let mut through = 1;
        for n in 2..=4 {
            apply_one(&disk.store, log.one(create(person(n, "An"))));
            let scan = disk.store.view().changes_after(through, ALL).unwrap();
            through = scan.through;
            let revisions: Vec<u64> = scan.changes.iter().map(|change| sort_key(change).0).collect();
            assert_eq!(revisions, [through], "person {n} after {resume_at}");
        }
    }
}

#[test]
fn scan_of_another_reader_ends_within_the_view() {
    let (disk, mut log) = (Disk::new(), Log::default());
    apply_one(&disk.store, log.one(create(person(1, "An"))));
    let earlier = disk.store.view();
    apply_one(&disk.store, log.one(update(1, person(1, "Chi"))));
    let later = disk.store.view();
    let names = |view: &StateView, after| {
        let scan = view.changes_after(after, ALL).unwrap();
        let names = scan.changes.iter().map(|change| given(change.after.person.as_ref().unwrap()).to_owned());
        (names.collect::<Vec<_>>().concat(), scan.through)
    };
    assert_eq!(names(&later, 0), ("AnChi".to_owned(), 2));
    assert_eq!(names(&earlier, 0), ("An".to_owned(), 1), "not what was written after the view");
    assert_eq!(names(&later, 0), ("AnChi".to_owned(), 2), "the longest scan is used");
    // A scan that was cached for another reader may end before this view. The next scan continues from there.
    apply_one(&disk.store, log.one(update(1, person(1, "Em"))));
    let newest = disk.store.view();
    assert_eq!((names(&newest, 0).1, names(&newest, 2)), (2, ("Em".to_owned(), 3)));
    // A view with fewer fields does not share cached scans with the others.
    let identities = newest.of_fields(Fields::IDENTITY).changes_after(2, ALL).unwrap();
    assert_eq!(identities.changes[0].after.person.as_ref().unwrap().birth_name, None);
}

#[test]
fn pages_of_people_are_the_register_as_of_one_revision() {
    let mut rng = seeded();
    let (disk, _) = eventful(&mut rng, 200);
    let (now, applied) = (disk.store.view(), disk.store.applied());
    for revision in
        [applied.first_revision, u64::midpoint(applied.first_revision, now.revision()), now.revision()]
    {
        let view = now.clone().at(AsOf::Revision(revision)).unwrap();
        let expected: Vec<_> = (1..=applied.persons).filter_map(|uid| view.person(uid).unwrap()).collect();
        let (mut from, mut people) = (Some(0), Vec::new());
        while let Some(uid) = from {
            let limit = ScanLimit { people: rng.random_range(1..50), bytes: rng.random_range(1..50_000) };
            let page;
            (page, from) = view.people_from(uid, limit).unwrap();
            people.extend(page);
        }
        assert!(people == expected, "as of revision {revision}");
    }
}
