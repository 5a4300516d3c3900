//! Tests that kill a recovery at each step and then run it again.

mod histories;

use std::path::Path;
use std::process::Command as Process;
use std::sync::Arc;

use dancu_domain::level::HIGHEST;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{CreatePerson, Write};
use dancu_proto::store::command::Op;
use dancu_proto::store::{
    AuditCatalogEntry, Batch, Blank, Command, Fork, NumberedMember, SealAuditSegment, VoterSet,
};
use dancu_runtime::config::Role;
use dancu_testkit::fixtures::{context, plain_person};

use super::joining::join_cluster;
use super::*;
use dancu_store::storage::log::{LogOptions, LogStore};
use dancu_store::storage::state::{StateOptions, StateStore};
use dancu_store::testing::failpoint::{Failpoint, ends_before};

/// The environment variable that specifies the data directory to recover.
const FOLDER: &str = "DANCU_RECOVER_FOLDER";

/// The failpoints between the steps of a recovery.
const POINTS: [Failpoint; 5] = [
    Failpoint::FileWritten,
    Failpoint::FileNamed,
    Failpoint::LogDurable,
    Failpoint::ApplyWritten,
    Failpoint::SnapshotNamed,
];

/// The only node left of three.
const ME: u64 = 3;

fn config(data: &Path) -> NodeConfig {
    NodeConfig::loopback("central-3", Role::Central, data)
}

fn entry(index: u64, payload: Payload) -> Entry {
    Entry { log_id: Some(LogId { term: 7, leader_id: 1, index }), payload: Some(payload) }
}

fn encoded(entry: &Entry) -> LogEntry {
    LogEntry { id: entry.log_id.unwrap(), bytes: entry.encode_to_vec().into() }
}

/// Creates the data directory of a killed voter. Its last entry creates a person, and may or may not have been committed.
fn left_behind(data: &Path) {
    let dir = DataDir::open(data, "central-3").unwrap();
    let identity = Identity { cluster_id: "old".to_owned(), node_id: ME, name: "central-3".to_owned() };
    dir.join(identity).unwrap();
    let member = |node_id| NumberedMember {
        node_id,
        member: Some(Member { node_id, name: format!("central-{node_id}"), ..Member::default() }),
    };
    let membership = Membership {
        voter_sets: vec![VoterSet { node_ids: vec![1, 2, ME] }],
        members: [1, 2, ME].map(member).into(),
    };
    let create = CreatePerson { person: Some(plain_person("An", "001090000001")), accept_existing: false };
    let op = Some(Op::Write(Write { write: Some(Kind::Create(create.into())) }));
    let command = Command { context: Some(context()), op, ..Command::default() };
    let batch =
        Batch { proposed_at_ms: 9, request_window_ms: 1000, commands: vec![command], ..Batch::default() };
    let entries = [
        entry(0, Payload::Membership(membership)),
        entry(1, Payload::Blank(Blank {})),
        entry(2, Payload::Batch(batch.encode_to_vec().into())),
    ];
    let log = LogStore::open(data, &LogOptions::default(), Arc::new(())).unwrap();
    log.save_vote(Vote { term: 7, node_id: 1, committed: true }, Box::new(|_| ()));
    log.append(entries.iter().map(encoded).collect(), Box::new(|outcome| outcome.unwrap()));
    log.save_committed(entries[1].log_id);
    let state = StateStore::open(data, &StateOptions::default(), Arc::new(())).unwrap();
    state.apply(&entries[..2]).unwrap();
    log.close();
}

/// Does nothing unless started by the test that kills it.
#[tokio::test]
async fn recovers_a_folder() {
    let Ok(data) = std::env::var(FOLDER) else { return };
    let config = config(Path::new(&data));
    apply(&config, described(&config, ME), Vec::new()).await.unwrap();
}

#[tokio::test]
#[ignore = "slow"]
async fn recovery_killed_at_any_point_succeeds_when_repeated() {
    let dir = tempfile::tempdir().unwrap();
    let left = dir.path().join("left");
    left_behind(&left);
    let found = look(&config(&left)).unwrap();
    assert_eq!((found.last.unwrap().index, found.uncertain(), found.applied.revision), (2, 1, 0));
    assert_eq!(found.membership.members.len(), 3);
    let mut kills = 0;
    for point in POINTS {
        for pass in 1.. {
            let data = dir.path().join(format!("{}-{pass}", point.name()));
            assert!(Process::new("cp").arg("-r").args([&left, &data]).status().unwrap().success());
            let ended =
                ends_before("tasks::recovery::tests::recovers_a_folder", (FOLDER, &data), point, pass);
            let config = config(&data);
            let again = apply(&config, described(&config, ME), Vec::new()).await;
            if ended {
                // The recovery was already complete.
                let refused = again.unwrap_err();
                assert!(refused.to_string().contains("only voter"), "{point:?}:{pass}: {refused}");
            } else {
                kills += 1;
            }
            holds_all(&config, &format!("{point:?}:{pass}"));
            std::fs::remove_dir_all(&data).unwrap();
            if ended {
                break;
            }
        }
    }
    assert!(kills > 7, "killed {kills} times only");
}

#[tokio::test]
async fn recoveries_from_two_copies_of_a_node_start_at_different_numbers() {
    let (dir, mut starts) = (tempfile::tempdir().unwrap(), Vec::new());
    for name in ["one", "other"] {
        let config = config(&dir.path().join(name));
        left_behind(&config.data_dir);
        let recovered = apply(&config, described(&config, ME), Vec::new()).await.unwrap();
        assert!(recovered.clock_distrusted, "the node's last write was in 1970");
        let found = look(&config).unwrap();
        assert_eq!(found.lineage.first_uids(), [found.applied.next_person_uid]);
        starts.push([found.applied.revision, found.applied.next_person_uid]);
    }
    assert!(starts[0].iter().zip(starts[1]).all(|(one, other)| one.abs_diff(other) > 1000), "{starts:?}");
}

#[tokio::test]
async fn recovery_records_that_the_audit_logs_of_other_and_former_members_may_have_lost_their_ends() {
    let dir = tempfile::tempdir().unwrap();
    let config = config(&dir.path().join("left"));
    left_behind(&config.data_dir);
    let mut without_first = look(&config).unwrap().membership;
    without_first.members.remove(0);
    without_first.voter_sets[0].node_ids.remove(0);
    // A log that seems to have ended a year ago may have been salvaged just now.
    let sealed = AuditCatalogEntry { node_id: 1, end: 5, until_ms: 9, ..AuditCatalogEntry::default() };
    let seal = SealAuditSegment { entry: Some(sealed), ..SealAuditSegment::default() };
    let commands = vec![Command { op: Some(Op::SealAuditSegment(seal.into())), ..Command::default() }];
    let batch = Batch { proposed_at_ms: 365 * 86_400_000, level: HIGHEST, commands, ..Batch::default() };
    let entries = [
        entry(3, Payload::Membership(without_first)),
        entry(4, Payload::Batch(batch.encode_to_vec().into())),
    ];
    let log = LogStore::open(&config.data_dir, &LogOptions::default(), Arc::new(())).unwrap();
    log.append(entries.iter().map(encoded).collect(), Box::new(|outcome| outcome.unwrap()));
    log.close();
    drop(log);
    apply(&config, described(&config, ME), Vec::new()).await.unwrap();
    let fork = look(&config).unwrap().lineage.forks.remove(0);
    let gaps: Vec<_> =
        fork.audit_gaps.iter().map(|gap| (gap.node_id, gap.open_ended, gap.until_ms)).collect();
    assert_eq!(gaps, [(1, true, fork.at_ms), (2, true, fork.at_ms)]);
}

/// Checks that the directory belongs to the only voter of a new cluster, contains the person, and uses new revisions.
fn holds_all(config: &NodeConfig, case: &str) {
    let found = look(config).unwrap();
    assert_ne!(found.identity.cluster_id, "old", "{case}");
    assert_eq!((found.identity.node_id, found.uncertain()), (ME, 0), "{case}");
    assert!(found.applied.revision > 1_000_000, "{case}: no revision means two things");
    assert_eq!((found.applied.persons, found.applied.level), (1, HIGHEST), "{case}");
    assert_eq!(found.applied.log_id, found.last, "{case}");
    let ids: Vec<u64> = found.membership.members.iter().map(|member| member.node_id).collect();
    assert_eq!(ids, [ME], "{case}");
    let first = &found.lineage.forks[0];
    assert_eq!((first.cluster_id.as_str(), found.lineage.origin("new")), ("old", "old"), "{case}");
    let last = found.lineage.forks.last().unwrap();
    assert_eq!((last.revision, last.resumed_at), (Some(1), found.applied.revision), "{case}");
    assert_eq!(last.chain_hash.len(), 32, "{case}");
}

/// The environment variable that specifies the data directory of a joining replica.
const JOINER: &str = "DANCU_JOIN_FOLDER";

/// The lineage of a new cluster that took over the replica's cluster up to this entry.
fn ended_at(index: u64) -> Lineage {
    let last = Some(LogId { term: 7, leader_id: 1, index });
    Lineage { forks: vec![Fork { cluster_id: "old".to_owned(), last, revision: Some(1), ..Fork::default() }] }
}

fn joined(data: &Path, lineage: &Lineage) -> Result<Joined, StorageError> {
    join_cluster(&config(data), "new".to_owned(), lineage)
}

/// Does nothing unless started by the test that kills it.
#[test]
fn joins_with_a_folder() {
    if let Ok(data) = std::env::var(JOINER) {
        joined(Path::new(&data), &ended_at(2)).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn join_killed_at_any_point_succeeds_when_repeated() {
    let dir = tempfile::tempdir().unwrap();
    let mut kills = 0;
    for point in [Failpoint::FileWritten, Failpoint::FileNamed] {
        for pass in 1.. {
            let data = dir.path().join(format!("{}-{pass}", point.name()));
            left_behind(&data);
            let ended =
                ends_before("tasks::recovery::tests::joins_with_a_folder", (JOINER, &data), point, pass);
            kills += u32::from(!ended);
            assert_eq!(joined(&data, &ended_at(2)).unwrap().identity.cluster_id, "new", "{point:?}:{pass}");
            let found = look(&config(&data)).unwrap();
            assert_eq!((found.identity.node_id, found.last.unwrap().index), (ME, 2), "{point:?}:{pass}");
            assert_eq!(found.lineage, ended_at(2), "{point:?}:{pass}");
            if ended {
                break;
            }
        }
    }
    assert!(kills > 2, "killed {kills} times only");
}

#[test]
fn replica_with_another_history_is_refused_and_not_changed() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("left");
    left_behind(&data);
    let mut other_tables = ended_at(1);
    other_tables.forks[0].chain_hash = vec![7; 32].into();
    let mut stranger = ended_at(2);
    stranger.forks[0].cluster_id = "another".to_owned();
    let cases = [
        (ended_at(0), "committed without the node"),
        (other_tables, "tables differ"),
        (stranger, "does not continue that one"),
        (Lineage::default(), "does not continue that one"),
    ];
    for (lineage, why) in cases {
        let refused = joined(&data, &lineage).unwrap_err().to_string();
        assert!(refused.contains(why) && refused.contains("Nothing was changed"), "{refused}");
        let found = look(&config(&data)).unwrap();
        assert_eq!((found.identity.cluster_id.as_str(), found.lineage), ("old", Lineage::default()), "{why}");
    }
    // A replica that merely lacks entries does not have a different history.
    assert_eq!(joined(&data, &ended_at(9)).unwrap().lacks, 7);
}

#[tokio::test]
async fn damaged_table_file_is_reported_and_stops_a_recovery() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("left");
    left_behind(&data);
    let config = config(&data);
    let state = StateStore::open(&data, &StateOptions::default(), Arc::new(())).unwrap();
    let next = state.last_applied().map_or(0, |id| id.index + 1);
    state.apply(&[entry(next, Payload::Blank(Blank {}))]).unwrap();
    let snapshot = state.freeze().unwrap().finish().unwrap();
    let listed = snapshot.manifest().files.iter().map(|file| snapshot.folder().join(&file.name));
    let table = listed.filter(|path| path.extension().is_some_and(|it| it == "sst")).min().unwrap();
    drop((snapshot, state));
    // The unfinished output of a compaction is not damage.
    std::fs::write(data.join("raft/999999.sst"), [7; 100]).unwrap();
    assert_eq!(look(&config).unwrap().damage, None);

    // Replace the hard link, so that only the snapshot is damaged and RocksDB notices nothing.
    let mut bytes = std::fs::read(&table).unwrap();
    bytes[0] ^= 1;
    std::fs::remove_file(&table).unwrap();
    std::fs::write(&table, bytes).unwrap();
    let damage = look(&config).unwrap().found().damage.unwrap();
    assert!(damage.contains(table.to_str().unwrap()), "{damage}");
    let refused = apply(&config, described(&config, ME), Vec::new()).await.unwrap_err().to_string();
    assert!(refused.contains("is damaged") && refused.contains("Nothing was changed"), "{refused}");
    assert_eq!(Identity::read(&data).unwrap().unwrap().cluster_id, "old");
    assert_eq!(lineage::read(&data).unwrap(), Lineage::default());
}
