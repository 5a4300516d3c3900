//! Tests that a restore brings back the audit trail, and records what it lacks.

use std::net::TcpListener;

use dancu_domain::level::HIGHEST;
use dancu_proto::cluster::PromoteRequest;
use dancu_proto::peer::admin_request::Op;
use dancu_proto::registry::{AccessRecord, AuditGap, LogCoverage};
use dancu_runtime::config::AuditConfig;
use dancu_testkit::waiting;
use tokio::time::Instant;

use super::*;
use crate::testing::cluster::Node;
use crate::testing::cluster::{Cluster, TIMEOUT};
use dancu_store::audit::{self, Audit};
use dancu_store::backup::trail::TrailArchiver;
use dancu_store::testing::memory_logs::{self, ORIGIN};

/// Adds the audit logs of node 1, and of a node 7 that the registry's backup does not know.
async fn add_trail(dir: &Path) {
    let source = source(dir).await;
    let mut cluster = memory_logs::Cluster::default();
    cluster.log(1).grow(30).sign().grow(2);
    cluster.log(7).grow(4).sign();
    cluster
        .archive(&mut TrailArchiver::new(source.archive().clone(), source.key().public(), 0))
        .await
        .unwrap();
}

fn gaps(noted: &Noted) -> Vec<(u64, u64, bool)> {
    noted.audit_trail.missing.iter().map(|gap| (gap.node_id, gap.from_position, gap.from_ms > 0)).collect()
}

#[tokio::test]
async fn earlier_revision_comes_with_the_whole_trail_under_the_new_master_key() {
    let dir = tempfile::tempdir().unwrap();
    create_backup(dir.path()).await;
    add_trail(dir.path()).await;
    let (mut config, key_file) = (config(dir.path()), dir.path().join("master.key"));
    write_atomically(&key_file, "17".repeat(32).as_bytes()).unwrap();
    config.encryption.key_file = Some(key_file);
    let (node, noted) =
        restore(&config, &source(dir.path()).await, Target::Revision(3), |_| ()).await.unwrap();
    assert_eq!((node.identity.node_id, noted.audit_trail.records()), (8, 36));
    // Nodes 2 and 3 were members, and nothing is known about their logs.
    assert_eq!(gaps(&noted), [(1, 32, true), (2, 0, false), (3, 0, false), (7, 4, true)]);
    assert_eq!(lineage::read(&config.data_dir).unwrap().forks[0].audit_gaps, noted.audit_trail.missing);

    assert!(audit::verify::is_encrypted(&audit::folder(&config.data_dir, 1)).unwrap());
    let (keyring, metrics) = (recovery::keyring_to_read(&config).unwrap(), Arc::new(Metrics::new()));
    let found = audit::verify::folder_with(&audit::folder(&config.data_dir, 1), None, keyring.files());
    assert_eq!(found.unwrap().map(|report| (report.size, report.covered)), Ok((32, 30)));
    let files = StoreOpener::new(&config, &metrics).await.unwrap().state().unwrap().files().clone();
    let owner = Owner { cluster_id: ORIGIN.to_owned(), node_id: 8 };
    let audit = Audit::open_with(&config.data_dir, owner, &AuditConfig::default(), &metrics, &files);
    audit.index_new_records().unwrap();
    assert_eq!(audit.archive().index().unwrap().of_persons(&[1], None, 100).unwrap().len(), 13);
}

#[tokio::test]
async fn backup_without_a_trail_is_restored_and_every_log_is_reported_as_missing() {
    let dir = tempfile::tempdir().unwrap();
    create_backup(dir.path()).await;
    let (node, noted) =
        restore(&config(dir.path()), &source(dir.path()).await, Target::Newest, |_| ()).await.unwrap();
    assert!(noted.audit_trail.is_absent() && node.identity.node_id == 4);
    assert_eq!(gaps(&noted), [(1, 0, false), (2, 0, false), (3, 0, false)]);
}

/// Like [`creation`], at a cluster version that records writes.
fn recorded_creation(index: u64) -> Entry {
    let Some(Payload::Batch(bytes)) = creation(index).payload else { panic!("a batch") };
    let batch = Batch { level: HIGHEST, raised_by: "0.4.0".to_owned(), ..Batch::decode(bytes).unwrap() };
    entry(index, Payload::Batch(batch.encode_to_vec().into()))
}

fn write_log(data: &Path) -> Vec<(u64, bytes::Bytes)> {
    let state = StateStore::open(data, &StateOptions::default(), Arc::new(())).unwrap();
    state.write_records(0, usize::MAX).unwrap().records
}

#[tokio::test]
async fn records_of_undone_writes_are_kept() {
    let dir = tempfile::tempdir().unwrap();
    create_backup_of(dir.path(), recorded_creation).await;
    let all = write_log(&dir.path().join("old"));
    assert_eq!(all.len(), 5);
    for (target, undone) in [(Target::Revision(2), 3), (Target::Instant(4), 1), (Target::Newest, 0)] {
        let (node, noted) =
            restore(&config(dir.path()), &source(dir.path()).await, target, |_| ()).await.unwrap();
        assert_eq!((node.persons, noted.audit_trail.undone_writes), (5 - undone, undone), "{target:?}");
        assert!(
            write_log(&dir.path().join("new")) == all && noted.audit_trail.problems.is_empty(),
            "{target:?}"
        );
        fs::remove_dir_all(dir.path().join("new")).unwrap();
    }
}

#[test]
fn diverged_write_log_is_not_appended() {
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [own, other] = folders
        .each_ref()
        .map(|it| StateStore::open(it.path(), &StateOptions::default(), Arc::new(())).unwrap());
    let at = |index, person| Entry { log_id: creation(index).log_id, ..recorded_creation(person) };
    own.apply(&[entry(0, members()), at(1, 1), at(2, 2)]).unwrap();
    other.apply(&[entry(0, members()), at(1, 1), at(2, 3), at(3, 4)]).unwrap();
    assert_eq!(LaterWrites::of(&other, 2).unwrap().carry_into(&own).unwrap(), None);
    assert_eq!(own.recorded_writes(), 2);
}

async fn eventually<T>(probe: impl AsyncFnMut() -> Option<T>) -> T {
    waiting::eventually("the restored cluster", TIMEOUT, probe).await
}

/// Starts a node, and adds it to the cluster.
async fn add(
    cluster: &mut Cluster,
    name: &str,
    role: Role,
    adjust: impl FnOnce(&mut NodeConfig),
) -> Arc<Node> {
    let node = cluster.start_with(name, role, adjust).await;
    eventually(async || cluster.add(cluster.address(node)).await.ok()).await;
    cluster.nodes[node].clone()
}

/// The records that a node has searched in each log of a former member, and the first position of each gap.
async fn searched(node: &Node) -> Option<Vec<(u64, u64, Vec<u64>)>> {
    let mut coverage = node.fetch_audit(Instant::now() + TIMEOUT).await.ok()?;
    coverage.retain(|of| of.node_id < 8);
    coverage.sort_by_key(|of| of.node_id);
    assert!(coverage.iter().all(|of| of.asked_at_ms > 0));
    let gaps = |of: &LogCoverage| of.gaps.iter().map(|gap| gap.from_position).collect();
    Some(coverage.iter().map(|of| (of.node_id, of.held, gaps(of))).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restored_trail_reaches_a_new_central_node_and_the_next_backup() {
    let dir = tempfile::tempdir().unwrap();
    create_backup(dir.path()).await;
    add_trail(dir.path()).await;
    let old = source(dir.path()).await;
    // The restore stores the configured address in the membership, so it needs a real port.
    let mut config = config(dir.path());
    config.peer_listen = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let (restored, noted) = restore(&config, &old, Target::Newest, |_| ()).await.unwrap();
    let mut cluster = Cluster::empty();
    cluster.start_with(&config.name.clone(), config.role, |restored| *restored = config).await;
    let first = cluster.nodes[0].clone();
    let expected = vec![(1, 32, vec![32]), (2, 0, vec![0]), (3, 0, vec![0]), (7, 4, vec![4])];
    assert_eq!(eventually(async || searched(&first).await).await, expected);

    let second = add(&mut cluster, "central-10", Role::Central, |_| ()).await;
    eventually(async || cluster.admin(Op::Promote(PromoteRequest { node_id: 9 })).await.ok()).await;
    eventually(async || searched(&second).await.filter(|found| *found == expected)).await;
    for node in [&first, &second] {
        // The restored state has no checkpoint of this log.
        let checkpoint = node.audit_checkpoint(1, Instant::now() + TIMEOUT).await.unwrap();
        assert_eq!(checkpoint.map(|it| it.size), Some(30));
    }

    let to = tempfile::tempdir().unwrap();
    second.audit().unwrap().record(AccessRecord::default()).unwrap();
    let writer = add(&mut cluster, "province-1", Role::Provincial, |writer| {
        writer.backup.to = Some(to.path().display().to_string());
        (writer.backup.key, writer.backup.log_every_ms) = (Some(old.key().public().to_string()), 100);
    })
    .await;
    eventually(async || writer.status().backup.filter(|it| it.problem.contains("dancu recover confirm")))
        .await;
    let op = Some(dancu_proto::store::command::Op::ConfirmRecovery(dancu_proto::store::ConfirmRecovery {}));
    first
        .write(Command { context: Some(context()), op, ..Command::default() }, Instant::now() + TIMEOUT)
        .await
        .unwrap();
    let place = Place::open(to.path().to_str().unwrap()).unwrap();
    let archive = Archive::of(&place, &restored.identity.cluster_id, &old.key().public());
    eventually(async || {
        let (trail, catalog) = (archive.trail().await.ok()?, archive.catalog().await.ok()?);
        (trail.records() == 37 && trail.newest_ms.is_some() && catalog.plan(Target::Newest).is_ok())
            .then_some(())
    })
    .await;
    assert!(
        !audit::folder(&cluster.configs[2].data_dir, 1).exists(),
        "a provincial node stores no other logs"
    );
    for node in [writer, second, first] {
        node.stop().await;
    }

    let key = PrivateKey::parse(&fs::read_to_string(dir.path().join("backup.key")).unwrap()).unwrap();
    let again = NodeConfig::loopback("central-1", Role::Central, &dir.path().join("again"));
    let new = Source::find(&place, key, None).await.unwrap();
    let (node, report) = restore(&again, &new, Target::Newest, |_| ()).await.unwrap();
    // The old records may have been sealed by now, which leaves them in the backup.
    assert_eq!((node.identity.node_id, report.audit_trail.records() + report.audit_trail.deferred), (11, 37));
    let (earlier, later) = report.audit_trail.missing.split_at(4);
    let span = |gap: &AuditGap| (gap.node_id, gap.from_position, gap.from_ms, gap.until_ms);
    assert!(earlier.iter().map(span).eq(noted.audit_trail.missing.iter().map(span)), "{earlier:?}");
    assert!(later.iter().map(|gap| gap.node_id).eq([8, 9, 10]), "{later:?}");
}
