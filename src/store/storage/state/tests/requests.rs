//! Tests of exactly-once writes: retries, reused request ids, and the expiry of stored responses.

use super::*;
use crate::storage::state::apply::replies::EXPIRE_MAX;

#[test]
fn retry_gets_the_first_reply() {
    let mut log = Log::default();
    let disk = Disk::new();
    let command = request("a", create(person(1, "An")));
    let first = apply_one(&disk.store, log.batch(vec![command.clone()]));
    apply_one(&disk.store, log.one(create(person(2, "An"))));
    let again = apply_one(&disk.store, log.batch(vec![command.clone()]));
    assert_eq!(first, again);
    assert_eq!(disk.store.applied().persons, 2);
    // In the same entry, in the same call, and after a restart.
    let twice = request("b", create(person(3, "An")));
    let entries = [log.batch(vec![twice.clone(), twice.clone()]), log.batch(vec![twice])];
    let replies = replies(disk.store.apply(&entries).unwrap()).concat();
    assert!(replies.iter().all(|reply| *reply == replies[0]));
    let disk = disk.reopen();
    assert_eq!(apply_one(&disk.store, log.batch(vec![command])), first);
    assert_eq!(disk.store.applied().persons, 3);
}

#[test]
fn rejection_is_stored_like_any_reply() {
    let mut log = Log::default();
    let disk = Disk::new();
    apply_one(&disk.store, log.one(create(person(1, "An"))));
    let taken = request("a", create(person(1, "Bình")));
    let first = apply_one(&disk.store, log.batch(vec![taken.clone()]));
    assert_eq!(rejected(&first), ErrorReason::IdentifierTaken);
    assert_eq!(apply_one(&disk.store, log.batch(vec![taken])), first);
}

#[test]
fn refused_import_chunk_is_decided_again_until_it_is_applied() {
    use dancu_domain::level::HIGHEST;
    use dancu_proto::store::Sender;

    for (level, method, is_decided_again) in [
        (HIGHEST, "PopulationRegistry/Import", true),
        (HIGHEST, "PopulationRegistry/CreatePerson", false),
        (1, "PopulationRegistry/Import", false),
    ] {
        let (mut log, disk) = (Log { level, ..Log::default() }, Disk::new());
        // The agency is unknown, so only a command that needs no permissions is accepted.
        let mut send = |licensed| {
            let sender = Some(Sender { method: method.to_owned(), ..Sender::default() });
            let command = Command { sender, licensed, ..request("file/1", create(person(1, "An"))) };
            apply_one(&disk.store, log.batch(vec![command]))
        };
        let (refused, second) = (send(true), send(false));
        assert!(matches!(refused.reply, Some(reply::Reply::Rejected(_))), "{refused:?}");
        assert_eq!(send(false), second);
        // Whichever reply was stored keeps the request id.
        assert_eq!(send(true) != refused, is_decided_again, "{method} at version {level}");
        assert_eq!(disk.store.applied().persons, u64::from(is_decided_again));
    }
}

#[test]
fn referred_request_can_be_repeated_at_a_central_node() {
    use dancu_proto::registry::{Agency, ApplyPoliciesRequest};
    use dancu_proto::store::Sender;

    let (mut log, disk) = (Log { level: dancu_domain::level::VERSION_6, ..Log::default() }, Disk::new());
    let command = request("a", Op::ReserveCalls(4));
    let agency_id = command.context.clone().unwrap().agency_id;
    let agencies = vec![Agency { agency_id, calls_per_day: 4, ..Agency::default() }];
    for op in [Op::ApplyPolicies(ApplyPoliciesRequest { agencies, ..Default::default() }), Op::Restrict(true)]
    {
        apply_one(&disk.store, log.batch(vec![Command { op: Some(op), ..Command::default() }]));
    }
    let sender = Some(Sender { node_id: 4, learner: "province".to_owned(), ..Sender::default() });
    let referred = apply_one(&disk.store, log.batch(vec![Command { sender, ..command.clone() }]));
    assert_eq!(rejected(&referred), ErrorReason::NotReady);
    let repeated = apply_one(&disk.store, log.batch(vec![command]));
    assert!(matches!(&repeated.reply, Some(reply::Reply::Reserved(it)) if it.calls == 4), "{repeated:?}");
}

#[test]
fn reused_request_id_with_other_content_is_refused() {
    let mut log = Log::default();
    let disk = Disk::new();
    let first = apply_one(&disk.store, log.batch(vec![request("a", create(person(1, "An")))]));
    let other = apply_one(&disk.store, log.batch(vec![request("a", create(person(2, "An")))]));
    assert_eq!(rejected(&other), ErrorReason::RequestIdReused);
    assert_eq!(disk.store.applied().persons, 1);
    // The first one still exists, and another agency's key is a different key.
    let mut command = request("a", create(person(1, "An")));
    assert_eq!(apply_one(&disk.store, log.batch(vec![command.clone()])), first);
    command.context.as_mut().unwrap().officer_id = "someone else".to_owned();
    assert_eq!(apply_one(&disk.store, log.batch(vec![command.clone()])), first);
    command.context.as_mut().unwrap().agency_id = "G02".to_owned();
    assert_eq!(rejected(&apply_one(&disk.store, log.batch(vec![command]))), ErrorReason::IdentifierTaken);
}

#[test]
fn request_row_expires_on_time() {
    let mut log = Log::default();
    let disk = Disk::new();
    let command = request("a", update(1, person(1, "An")));
    let other = request("b", create(person(9, "An")));
    let first = apply_one(&disk.store, log.batch_at(1_000, vec![command.clone()]));
    assert_eq!(rejected(&first), ErrorReason::PersonNotFound);
    apply_one(&disk.store, log.batch_at(1_000, vec![request("c", create(person(1, "Bình")))]));
    let at_its_time = 1_000 + WINDOW_MS;
    assert_eq!(apply_one(&disk.store, log.batch_at(at_its_time, vec![command.clone()])), first);
    assert_eq!(count(&disk.store, Table::Request), 2);
    // One call: the first entry deletes both rows, and the second must not find them.
    let late = [log.batch_at(at_its_time + 1, vec![other]), log.batch(vec![command])];
    let replies = replies(disk.store.apply(&late).unwrap());
    assert_eq!(written(&replies[1][0]).person_uid, 1);
    assert_eq!(count(&disk.store, Table::Request), 2);
    assert_eq!(count(&disk.store, Table::RequestExpiry), 2);
}

#[test]
fn long_backlog_expires_in_parts_and_expired_rows_count_as_absent() {
    let rows = EXPIRE_MAX * 2 + 10;
    let (split, halves, whole) = (Disk::new(), Disk::new(), Disk::new());
    let mut log = Log::default();
    let commands: Vec<_> = (0..rows).map(|_| log.command(update(7, person(1, "An")))).collect();
    // The last row by key order stays longest.
    let by_key = |command: &&Command| command.context.clone().unwrap().request_id;
    let last = commands.iter().max_by_key(by_key).cloned().unwrap();
    log.batch_at(1_000, commands);
    log.batch_at(1_000 + WINDOW_MS + 1, vec![last.clone()]);
    log.batch(vec![]);
    log.batch(vec![last]);
    log.batch_at(1_000 + 3 * WINDOW_MS, vec![]);
    let mut left = Vec::new();
    for entry in &log.entries {
        split.store.apply(std::slice::from_ref(entry)).unwrap();
        left.push((count(&split.store, Table::Request), count(&split.store, Table::RequestExpiry)));
    }
    let expected = [rows, rows - EXPIRE_MAX, rows - 2 * EXPIRE_MAX, 1, 0];
    assert_eq!(left, expected.map(|rows| (rows, rows)));
    // Rows written in the same call, and rows on disk that an earlier entry of the call deleted.
    whole.store.apply(&log.entries).unwrap();
    halves.store.apply(&log.entries[..1]).unwrap();
    halves.store.apply(&log.entries[1..]).unwrap();
    assert_eq!(fingerprint(&split.store), fingerprint(&whole.store));
    assert_eq!(fingerprint(&split.store), fingerprint(&halves.store));
}

#[test]
fn reply_without_a_request_id_is_not_stored() {
    let mut log = Log::default();
    let disk = Disk::new();
    let op = Op::AllocateNode(dancu_proto::store::AllocateNode { name: "n".to_owned() });
    disk.store
        .apply(&[log.batch(vec![Command { context: None, op: Some(op), ..Command::default() }])])
        .unwrap();
    assert_eq!(count(&disk.store, Table::Request), 0);
}
