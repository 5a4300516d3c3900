//! Tests the catalog of the audit trail: adding, splitting, dating and deleting its entries.

use dancu_domain::level::VERSION_6;
use dancu_proto::registry::Checkpoint;
use dancu_proto::store::{AuditCatalogEntry, ExpireAuditSegments, SealAuditSegment};

use super::*;

pub(super) const DAY_MS: u64 = 86_400_000;

/// Applies commands in one entry, at cluster version 6 and on a given day.
pub(super) fn apply_on(
    disk: &Disk,
    log: &mut Log,
    day: u64,
    ops: impl IntoIterator<Item = Op>,
) -> Vec<Reply> {
    let commands = ops.into_iter().map(|op| Command { op: Some(op), ..Command::default() }).collect();
    let mut entry = log.batch_at(day * DAY_MS, commands);
    let Some(Payload::Batch(bytes)) = entry.payload else { panic!("a batch") };
    entry.payload = Some(Payload::Batch(
        Batch { level: VERSION_6, ..Batch::decode(bytes).unwrap() }.encode_to_vec().into(),
    ));
    replies(disk.store.apply(&[entry]).unwrap()).concat()
}

/// Proposes the records `first..end`, the latest of which claims to be from a day, to a catalog that ends at `after`.
fn seal(after: u64, (first, end): (u64, u64), day: u64) -> Op {
    let entry =
        Some(AuditCatalogEntry { node_id: 1, first, end, until_ms: day * DAY_MS, ..Default::default() });
    Op::SealAuditSegment(SealAuditSegment { entry, frontier: Vec::new(), after }.into())
}

fn expire(day: u64) -> Op {
    Op::ExpireAuditSegments(ExpireAuditSegments { node_id: 1, dated_before_ms: day * DAY_MS })
}

fn entries(disk: &Disk) -> Vec<(u64, u64, u64)> {
    let all = disk.store.audit_entries(1, 0, usize::MAX).unwrap();
    all.iter().map(|entry| (entry.first, entry.end, entry.dated_ms / DAY_MS)).collect()
}

#[test]
fn first_proposal_wins_and_an_entry_can_be_split() {
    let (disk, mut log) = (Disk::new(), Log::default());
    let proposals = [
        seal(0, (5, 20), 1),
        seal(0, (5, 30), 1),
        seal(20, (20, 40), 2),
        seal(40, (40, 40), 2),
        seal(40, (50, 60), 3),
    ];
    apply_on(&disk, &mut log, 9, proposals);
    assert_eq!(entries(&disk), [(5, 20, 1), (20, 40, 2), (50, 60, 3)]);
    apply_on(
        &disk,
        &mut log,
        9,
        [seal(60, (21, 30), 9), seal(60, (20, 40), 9), seal(60, (20, 55), 9), seal(60, (20, 30), 9)],
    );
    assert_eq!(entries(&disk), [(5, 20, 1), (20, 30, 2), (30, 40, 2), (50, 60, 3)]);
    assert_eq!(
        [29, 30, 45].map(|position| disk.store.audit_entry(1, position).unwrap().unwrap().first),
        [20, 30, 50]
    );

    for (day, first, expired) in [(1, 5, 0), (3, 50, 40), (4, 60, 60)] {
        apply_on(&disk, &mut log, 9, [expire(day)]);
        let head = &disk.store.audit_heads().unwrap()[&1];
        assert_eq!((head.first, head.end, head.expired), (first, 60, expired), "day {day}");
        assert_eq!(entries(&disk).first().map_or(60, |entry| entry.0), first);
    }
}

#[test]
fn wrong_clock_neither_shortens_nor_prolongs_the_retention() {
    let (disk, mut log) = (Disk::new(), Log::default());
    disk.store.apply(&[log.members(&[1])]).unwrap();
    let checkpoint = |size, day: u64| {
        let (root, public_key, signature) = (vec![0; 32].into(), vec![0; 32].into(), vec![0; 64].into());
        Op::AuditCheckpoint(Checkpoint {
            node_id: 1,
            size,
            root,
            public_key,
            signature,
            time_ms: day * DAY_MS,
            ..Default::default()
        })
    };
    // The clock is behind from the start, then right, ahead, and behind between two checkpoints.
    apply_on(&disk, &mut log, 1_000, [checkpoint(10, 5)]);
    apply_on(&disk, &mut log, 1_001, [seal(0, (0, 10), 5)]);
    apply_on(&disk, &mut log, 1_005, [checkpoint(20, 1_005), seal(10, (10, 20), 1_002)]);
    apply_on(&disk, &mut log, 1_006, [checkpoint(30, 9_000), seal(20, (20, 30), 9_000)]);
    apply_on(&disk, &mut log, 1_009, [checkpoint(40, 1_009), seal(30, (30, 40), 7)]);
    assert_eq!(entries(&disk), [(0, 10, 1_000), (10, 20, 1_002), (20, 30, 1_006), (30, 40, 1_009)]);
}
