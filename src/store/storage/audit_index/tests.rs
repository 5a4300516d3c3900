//! Tests that the audit index returns records in order, survives a crash, and drops records when they expire.

use super::*;

fn rows(records: &[(RecordPosition, &[u64])]) -> Rows {
    let mut rows = Rows::default();
    records.iter().for_each(|(place, uids)| rows.add(*place, uids.iter().copied()));
    rows
}

#[test]
fn records_are_found_newest_first_in_pages() {
    let folder = tempfile::tempdir().unwrap();
    let open = || AuditIndex::open(&folder.path().join("index")).unwrap();
    let place = |time_ms, node_id, position| RecordPosition { time_ms, node_id, position };
    let of_1 = rows(&[(place(5, 1, 0), &[7, 8]), (place(5, 1, 1), &[7]), (place(9, 1, 2), &[])]);
    let of_2 = rows(&[(place(7, 2, 0), &[7, 7])]);
    // Round 0 keeps all rows in memory. Round 1 writes some to a file. Round 2 writes all, and buffers one record again.
    for written in 0..3 {
        let index = open();
        index.add(1, &of_1, 3).unwrap();
        if written > 0 {
            index.write(&mut index.buffer.lock()).unwrap();
        }
        // Adding a record twice has no further effect.
        index.add(2, &of_2, 1).unwrap();
        index.add(2, &of_2, 1).unwrap();
        if written > 1 {
            index.write(&mut index.buffer.lock()).unwrap();
            index.add(2, &of_2, 1).unwrap();
        }
        assert_eq!((index.next(1).unwrap(), index.next(2).unwrap(), index.next(3).unwrap()), (3, 1, 0));
        // Among records with the same timestamp, the later one also comes first.
        let all = [place(7, 2, 0), place(5, 1, 1), place(5, 1, 0)];
        assert_eq!(index.of_persons(&[7], None, 9).unwrap(), all);
        assert_eq!(index.of_persons(&[7], Some(all[0]), 1).unwrap(), all[1..2]);
        assert_eq!(index.of_persons(&[7], Some(all[2]), 9).unwrap(), []);
        assert_eq!(index.of_persons(&[8], None, 9).unwrap(), all[2..]);
        assert_eq!(index.of_persons(&[9], None, 9).unwrap(), []);
        assert_eq!(index.all(None, 9).unwrap().len(), 4);
        assert_eq!(index.all(None, 2).unwrap(), [place(9, 1, 2), all[0]]);
        assert_eq!(index.all(Some(place(9, 1, 2)), 9).unwrap(), all);
        // A page may start in the middle of a row that covers several records with one timestamp.
        assert_eq!(index.all(Some(all[1]), 9).unwrap(), all[2..]);
        drop(index);
        // As after a crash, only the written files remain, along with the indexed positions stored in them.
        let index = open();
        let left = (index.next(1).unwrap(), index.next(2).unwrap(), index.all(None, 9).unwrap().len());
        assert_eq!(left, [(0, 0, 0), (3, 0, 3), (3, 1, 4)][written]);
    }
}

/// RocksDB ingests a file by a hard link and removes the original name afterwards.
#[test]
fn crash_while_a_file_is_ingested_destroys_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let index = AuditIndex::open(folder.path()).unwrap();
    let place = |position| RecordPosition { time_ms: 1, node_id: 1, position };
    index.add(1, &rows(&[(place(0), &[7])]), 1).unwrap();
    index.write(&mut index.buffer.lock()).unwrap();
    let files = std::fs::read_dir(folder.path()).unwrap().map(|file| file.unwrap().path());
    let taken = files.into_iter().find(|path| path.extension().is_some_and(|it| it == "sst")).unwrap();
    std::fs::hard_link(taken, folder.path().join("gathered.sst")).unwrap();
    drop(index);
    let index = AuditIndex::open(folder.path()).unwrap();
    index.add(1, &rows(&[(place(1), &[7])]), 2).unwrap();
    index.write(&mut index.buffer.lock()).unwrap();
    drop(index);
    let index = AuditIndex::open(folder.path()).unwrap();
    assert_eq!(index.of_persons(&[7], None, 9).unwrap(), [place(1), place(0)]);
}

#[test]
fn old_records_are_dropped_and_leave_the_disk() {
    let folder = tempfile::tempdir().unwrap();
    let place = |time_ms| RecordPosition { time_ms, node_id: 1, position: time_ms };
    let index = AuditIndex::open(folder.path()).unwrap();
    for time_ms in [10, 20, 30] {
        index.add(1, &rows(&[(place(time_ms), &[7])]), time_ms).unwrap();
        index.write(&mut index.buffer.lock()).unwrap();
    }
    drop(index);
    let index = AuditIndex::open(folder.path()).unwrap();
    for (before_ms, left) in [(10, &[30, 20, 10][..]), (21, &[30]), (25, &[30]), (31, &[])] {
        index.forget(before_ms).unwrap();
        let left: Vec<_> = left.iter().map(|time_ms| place(*time_ms)).collect();
        assert_eq!(index.of_persons(&[7], None, 9).unwrap(), left, "before {before_ms}");
        assert_eq!(index.all(None, 9).unwrap(), left, "before {before_ms}");
    }
    index.db.compact_range(None::<&[u8]>, None::<&[u8]>);
    let kinds: Vec<_> = index.db.iterator(IteratorMode::Start).map(|part| part.unwrap().0[0]).collect();
    assert_eq!(kinds, [FILES, NODE]);
    // The next file gets a higher number.
    index.add(1, &rows(&[(place(40), &[7])]), 40).unwrap();
    index.write(&mut index.buffer.lock()).unwrap();
    index.forget(31).unwrap();
    assert_eq!(index.of_persons(&[7], None, 9).unwrap(), [place(40)]);
}

#[test]
fn records_of_many_seconds_are_returned_in_order() {
    let folder = tempfile::tempdir().unwrap();
    let index = AuditIndex::open(folder.path()).unwrap();
    // Two nodes with different clocks, in files that overlap; the last part is in memory only.
    let places: Vec<RecordPosition> = (0..300)
        .map(|number| RecordPosition {
            time_ms: number * 970 + number % 3 * 9_000,
            node_id: number % 2 + 1,
            position: number,
        })
        .collect();
    for (number, part) in places.chunks(70).enumerate() {
        let records: Vec<(RecordPosition, &[u64])> =
            part.iter().map(|place| (*place, &[5, 5 + BUCKETS][..])).collect();
        index.add(1, &rows(&records), 1).unwrap();
        if number < 4 {
            index.write(&mut index.buffer.lock()).unwrap();
        }
    }
    let mut shown = places;
    shown.sort_by_key(|place| (!place.time_ms, place.node_id, !place.position));
    assert_eq!(index.all(None, 1_000).unwrap(), shown);
    assert_eq!(index.of_persons(&[5], None, 1_000).unwrap(), shown);
    assert_eq!(index.of_persons(&[5 + BUCKETS], Some(shown[9]), 1_000).unwrap(), shown[10..]);
    for limit in [1, 7, 100] {
        let (mut paged, mut after) = (Vec::new(), None);
        while let page @ [.., last] = &index.all(after, limit).unwrap()[..] {
            paged.extend_from_slice(page);
            after = Some(*last);
        }
        assert_eq!(paged, shown, "{limit} on a page");
    }
}

#[test]
fn collected_rows_are_written_automatically() {
    let folder = tempfile::tempdir().unwrap();
    let index = AuditIndex::open(folder.path()).unwrap();
    let persons: Vec<u64> = (1..=ROWS_PER_FILE as u64).collect();
    index.add(1, &rows(&[(RecordPosition::default(), &persons)]), 1).unwrap();
    assert!(index.buffer.lock().persons.is_empty(), "rows stay in memory forever");
    drop(index);
    let index = AuditIndex::open(folder.path()).unwrap();
    assert_eq!((index.next(1).unwrap(), index.of_persons(&[7], None, 9).unwrap().len()), (1, 1));
}

#[test]
fn search_skips_the_spans_without_its_tags_and_resumes_anywhere() {
    let folder = tempfile::tempdir().unwrap();
    let index = AuditIndex::open(folder.path()).unwrap();
    let place =
        |position: u64| RecordPosition { time_ms: position * 100, node_id: position / 10_000 + 1, position };
    let rare = [19_999, 15_000, 7_000, 300, 0];
    for first in [5_000, 10_000, 15_000, 0] {
        let mut rows = Rows::default();
        for position in first..first + 5_000 {
            let agency = if rare.contains(&position) { "RARE" } else { "BANK" };
            rows.add_tagged(
                place(position),
                [7].into_iter(),
                [Tag::Agency(agency), Tag::Officer("RARE")].into_iter(),
            );
        }
        index.add_range(place(first).node_id, &rows, first..first + 5_000).unwrap();
        // The oldest records come last and stay in the buffer, like those of a segment that was fetched late.
        if first > 0 {
            index.write(&mut index.buffer.lock()).unwrap();
        }
    }
    for (logs, from_ms, expected) in
        [(vec![], 0, &rare[..]), (vec![2], 0, &rare[..2]), (vec![], 700_000, &rare[..3])]
    {
        let wanted = Wanted { tags: vec![Tag::Agency("RARE"), Tag::Method("")], logs, from_ms };
        for (limit, max_bytes) in [(1_000, usize::MAX), (1_000, 0), (7, 2_000)] {
            let (mut found, mut after) = (Vec::new(), None);
            loop {
                let Candidates { places, resume } =
                    index.search_within(&wanted, after, limit, max_bytes).unwrap();
                after = resume.or(places.last().copied().filter(|_| places.len() == limit));
                found.extend(places.iter().map(|place| place.position));
                if after.is_none() {
                    break;
                }
            }
            assert!(found.is_sorted_by(|newer, older| newer > older), "{limit} {max_bytes}");
            assert_eq!(found.len(), expected.len() * 100, "one span for each: {limit} {max_bytes}");
            assert!(expected.iter().all(|position| found.contains(position)));
        }
    }
}

#[test]
fn file_is_dropped_once_all_its_records_have_expired() {
    let folder = tempfile::tempdir().unwrap();
    let index = AuditIndex::open(folder.path()).unwrap();
    for position in 0..3 {
        for node_id in [1, 2] {
            let place = RecordPosition { time_ms: 0, node_id, position };
            index.add(node_id, &rows(&[(place, &[7])]), position + 1).unwrap();
        }
        index.write(&mut index.buffer.lock()).unwrap();
    }
    for (expired, left) in [([3, 0], 6), ([1, 2], 4), ([3, 3], 0)] {
        index.expire(|node_id| expired[node_id as usize - 1]).unwrap();
        assert_eq!(index.of_persons(&[7], None, 9).unwrap().len(), left);
    }
}

#[test]
fn buffer_reports_its_memory_and_frees_it_when_full() {
    let folder = tempfile::tempdir().unwrap();
    let index = AuditIndex::open(folder.path()).unwrap();
    let uids: Vec<u64> = (1..).take(ROWS_PER_FILE / 2).collect();
    for (position, bytes) in [(0, 4 << 20), (1, 0)] {
        let place = RecordPosition { time_ms: 5, node_id: 1, position };
        index.add(1, &rows(&[(place, &uids)]), position + 1).unwrap();
        assert_eq!(index.buffer_bytes(), Some(bytes));
    }
}
