//! Bounds what a write costs the state machine of the leader and of a follower.

use dancu_domain::level::HIGHEST;
use dancu_proto::registry::{Address, PatchPerson};
use dancu_proto::store::{Changes, Sender};
use dancu_testkit::fixtures::address;

use super::super::{Commands, Decider, Making};
use super::*;
use crate::storage::log::LogEntry;
use crate::testing::counts::{self, Counts};
use dancu_testkit::simulated::Inline;

/// The writes in an entry.
const WRITES: usize = 64;

fn moves(log: &mut Log, round: u32) -> Commands {
    let one = |uid| {
        let home: Address = address("00004", &format!("Số {round}, đường Láng"));
        let patch = PatchPerson {
            key: Some(by_personal_id(&personal_id(uid))),
            person: Some(Person { permanent_residence: Some(home), ..Person::default() }),
            update_mask: Some(prost_types::FieldMask { paths: vec!["permanent_residence".to_owned()] }),
            expected_record_revision: 0,
        };
        let op = Op::Write(Write { write: Some(write::Write::Patch(patch.into())) });
        Command { sender: Some(Sender::default()), ..log.command(op) }
    };
    let commands = (1..).take(WRITES).map(one).collect();
    Commands::of(Batch { commands, request_window_ms: WINDOW_MS, ..Batch::default() })
}

/// The counts and the allocations of `work`.
fn cost(work: impl FnOnce()) -> (Counts, usize) {
    let mut counted = Counts::default();
    let allocated = allocation_counter::measure(|| counted = counts::of(work));
    (counted, usize::try_from(allocated.count_total).unwrap())
}

#[test]
fn patch_takes_six_rows_and_few_lookups_encodings_and_allocations() {
    let (leader, follower, mut log) = (Disk::new(), Disk::new(), Log::default());
    let _inline = Inline::begin();
    let people = (1..).take(WRITES).map(|n| log.command(create(person(n, "An")))).collect();
    let registered = log.batch(people);
    log.level = HIGHEST;
    let setup = [registered, log.batch(Vec::new())];
    for disk in [&leader, &follower] {
        disk.store.apply(&setup).unwrap();
    }
    let mut decider = Decider::new(&leader.store);
    let mut round = |round| {
        let (commands, mut entry, mut changes) =
            (moves(&mut log, round), Entry::default(), bytes::Bytes::new());
        let on_leader = cost(|| {
            let making = Making { max_bytes: usize::MAX, with_account: false };
            let decided = decider.decide(&commands, making).unwrap().unwrap();
            assert!(decided.replies.iter().all(|reply| written(reply).changed));
            changes = decided.changes.into();
            entry = Entry { log_id: Some(decided.id), payload: Some(Payload::Changes(changes.clone())) };
            assert!(leader.store.apply(std::slice::from_ref(&entry)).unwrap()[0].took_effect);
        });
        let logged = LogEntry { id: entry.log_id.unwrap(), bytes: entry.encode_to_vec().into() };
        let on_follower = cost(|| {
            follower.store.prefetch_replaced(&changes);
            assert!(follower.store.has_replaced(&logged).unwrap());
            assert!(follower.store.apply(std::slice::from_ref(&entry)).unwrap()[0].took_effect);
        });
        (Changes::decode(changes).unwrap().rows.len(), on_leader, on_follower)
    };
    // The first round fills the caches.
    round(1);
    let (rows, (on_leader, by_leader), (on_follower, by_follower)) = round(2);
    assert_eq!(fingerprint(&leader.store), fingerprint(&follower.store));
    assert_eq!(rows, 6 * WRITES);
    // The leader looks up the request id, and the record for the decision and for the history. It encodes the record, the time of
    // the change, the reply and the audit record. Each node also encodes its position.
    let (lookups, encoded_rows) = (3 * WRITES, 4 * WRITES + 1);
    assert_eq!(
        on_leader,
        Counts { lookups, decoded_rows: WRITES, encoded_rows, hashed_entries: 1, ..Counts::default() }
    );
    assert_eq!(
        on_follower,
        Counts {
            lookups: WRITES,
            encoded_rows: 1,
            parsed_entries: 1,
            hashed_entries: 1,
            ..Counts::default()
        }
    );
    let each = [by_leader, by_follower].map(|all| all.div_ceil(WRITES));
    assert!(each[0] <= 76 && each[1] <= 4, "allocations per write: {each:?}");
}
