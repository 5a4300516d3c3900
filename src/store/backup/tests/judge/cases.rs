//! Handwritten backup scenarios. They use the simulated object store and node of the randomized checker in the parent module.

use std::time::Duration;

use dancu_proto::store::{BackupBase, Lineage};
use futures::FutureExt as _;
use prost::Message as _;

use super::{DAY_MS, InjectedBug, KEEP_MS, Node, World, ranges};
use crate::backup::Complaint;
use crate::backup::archive::parse_file_list;
use crate::backup::pruning::Unused;
use dancu_testkit::simulated;

/// Runs `many` steps on all nodes at the interval `every`, and commits some entries before each step.
async fn steps(world: &mut World, many: usize, every: Duration) {
    let owner = world.owner();
    for _ in 0..many {
        tokio::time::sleep(every).await;
        world.cluster.commit(3);
        for node in &mut world.nodes {
            node.step(&world.store, owner.clone(), InjectedBug::None).await;
        }
    }
}

async fn complaints(world: &World) -> Vec<Complaint> {
    world.archive().survey().await.unwrap().complaints(world.cluster.now_ms(), 300_000)
}

const SECONDS: Duration = Duration::from_secs(10);

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn partitioned_node_does_not_report_its_backup_as_fresh() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(1, InjectedBug::None);
    steps(&mut world, 10, SECONDS).await;
    assert_eq!(complaints(&world).await, []);
    let last_ms = world.cluster.now_ms();
    world.nodes[0].is_cut_off = true;
    steps(&mut world, 60, SECONDS).await;
    assert_eq!(complaints(&world).await, [Complaint::Old(last_ms)]);
    world.nodes[0].is_cut_off = false;
    steps(&mut world, 1, SECONDS).await;
    assert_eq!(complaints(&world).await, []);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn gap_while_a_base_is_written_gets_a_base_of_its_own() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(2, InjectedBug::None);
    steps(&mut world, 10, SECONDS).await;
    steps(&mut world, 1, Duration::from_millis(7 * DAY_MS)).await;
    // While the weekly base backup is being uploaded slowly, entries that were never archived are purged.
    world.store.faults.lock().latency = Duration::from_secs(600);
    steps(&mut world, 2, SECONDS).await;
    world.store.faults.lock().full = true;
    world.nodes[0].is_low_on_disk = true;
    steps(&mut world, 40, SECONDS).await;
    *world.store.faults.lock() = super::Faults::default();
    world.nodes[0].is_low_on_disk = false;
    // A failed base backup is retried only after a minute or two.
    steps(&mut world, 60, SECONDS).await;
    let complaints = complaints(&world).await;
    assert!(matches!(complaints[..], [Complaint::Gap(_)]), "{complaints:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn truncated_segment_is_reported_and_gets_a_new_base() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(8, InjectedBug::None);
    steps(&mut world, 10, SECONDS).await;
    let archive = world.archive();
    let name = format!("log/{}", archive.place().list("log").await.unwrap().iter().nth_back(1).unwrap());
    let whole = archive.place().get(&name).await.unwrap().unwrap();
    archive.place().put(&name, whole[..whole.len() / 2].to_vec()).await.unwrap();
    steps(&mut world, 20, SECONDS).await;
    // The gap ends at the new base backup. A restart of the node does not hide it.
    world.nodes[0].restart();
    steps(&mut world, 1, SECONDS).await;
    let found = complaints(&world).await;
    assert!(matches!(found[..], [Complaint::Gap(_)]), "{found:?}");
    archive.place().put(&name, whole.to_vec()).await.unwrap();
    assert_eq!(complaints(&world).await, [], "an intact copy repairs the archive");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn key_that_may_not_delete_gets_one_base_a_week() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(3, InjectedBug::None);
    world.store.faults.lock().denies_deletes = true;
    steps(&mut world, 70 * 4, Duration::from_secs(6 * 3600)).await;
    assert_eq!(world.nodes[0].problem(), "", "a key that may not delete writes a whole backup");
    let survey = world.archive().survey().await.unwrap();
    assert!((10..=11).contains(&survey.catalog.bases.len()), "{:?}", survey.catalog.bases);
    assert_eq!(ranges(&survey).len(), 1);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn history_is_deleted_by_the_time_of_the_register() {
    let _inline = simulated::Inline::begin();
    // This machine's clock is decades ahead of the registry's.
    let mut world = World::new(6, InjectedBug::None);
    steps(&mut world, 70 * 4, Duration::from_secs(6 * 3600)).await;
    let survey = world.archive().survey().await.unwrap();
    let since_ms = world.cluster.now_ms() - KEEP_MS;
    let first_ms = survey.catalog.bases[0].point.at_ms;
    assert!(first_ms <= since_ms, "an instant within the promised time cannot be restored");
    assert!(first_ms > since_ms - 15 * DAY_MS, "bases that no restore needs are kept");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn small_segments_are_merged() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(4, InjectedBug::None);
    steps(&mut world, 8, SECONDS).await;
    for _ in 0..4 {
        steps(&mut world, 360, SECONDS).await;
        world.check().await.unwrap();
    }
    let survey = world.archive().survey().await.unwrap();
    // The segments of the last hour, those of the hour before (which a restore may be reading), and one merged segment per hour.
    assert!(survey.catalog.segments.len() < 2 * 360 + 10, "{}", survey.catalog.segments.len());
    assert_eq!(complaints(&world).await, []);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn leftovers_of_a_failed_base_are_deleted_when_found_twice() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(5, InjectedBug::None);
    steps(&mut world, 10, SECONDS).await;
    let archive = world.archive();
    let list = archive.place().list("refs").await.unwrap().remove(0);
    archive.place().put("refs/00000000000000000009-0-0", b"left".to_vec()).await.unwrap();
    archive.place().put("files/left", b"over".to_vec()).await.unwrap();
    let (mut unused, mut deleted) = (Unused::default(), Vec::new());
    for _ in 0..4 {
        deleted.push(archive.sweep(&mut unused).await.unwrap());
    }
    assert_eq!(deleted, [0, 1, 1, 0], "the list, then what it alone named");
    assert_eq!(complaints(&world).await, []);
    // If a base backup's file list is missing, a sweep must not delete its files.
    let files = archive.place().list("files").await.unwrap();
    archive.place().delete(&[format!("refs/{list}")]).await.unwrap();
    for _ in 0..4 {
        assert_eq!(archive.sweep(&mut unused).await.unwrap(), 0);
    }
    assert_eq!(archive.place().list("files").await.unwrap(), files);
}

/// Another node considers the files unused, because it has not seen the list that refers to them.
#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn files_deleted_while_a_base_is_written_are_written_again() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(7, InjectedBug::None);
    steps(&mut world, 10, SECONDS).await;
    let (archive, snapshot) = (world.archive(), world.nodes[0].snapshot());
    let files = archive.place().list("files").await.unwrap();
    let names: Vec<String> = files.iter().map(|file| format!("files/{file}")).collect();
    let mut deleted = false;
    let sent = |done, all| {
        if done == all && !std::mem::replace(&mut deleted, true) {
            archive.place().delete(&names).now_or_never().unwrap().unwrap();
        }
    };
    let lineage = Lineage::default();
    archive.write_base(&world.key.public(), &lineage, &snapshot, sent).await.unwrap();
    assert!(deleted && !files.is_empty());
    assert_eq!(archive.place().list("files").await.unwrap(), files);
    assert_eq!(complaints(&world).await, []);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn bases_of_the_same_state_have_their_own_files() {
    let _inline = simulated::Inline::begin();
    let mut world = World::new(6, InjectedBug::None);
    world.nodes.push(Node::new(&world.cluster, "second", world.folder.path(), 7));
    steps(&mut world, 10, SECONDS).await;
    let bases = world.archive().survey().await.unwrap().catalog.bases;
    assert!(matches!(bases[..], [one, other] if one.point == other.point), "{bases:?}");
    for base in bases {
        let content = BackupBase::decode(&world.open(&format!("base/{base}")).await.unwrap()[..]).unwrap();
        let list = world.archive().place().get(&format!("refs/{base}")).await.unwrap().unwrap();
        let files = parse_file_list(&list).unwrap();
        assert!(content.objects.iter().all(|object| files.iter().any(|(file, _)| file == object)));
    }
}

#[test]
#[ignore = "slow"]
fn truncated_file_list_is_detected() {
    let list = b"=2\nab\nab=40\ncd\ncd=41\n";
    let files = [("ab", None), ("ab", Some(40)), ("cd", None), ("cd", Some(41))];
    assert_eq!(parse_file_list(list).unwrap(), files.map(|(file, size)| (file.to_owned(), size)));
    // Without the last digit the size differs from that of the file.
    for length in 0..list.len() - 3 {
        assert_eq!(parse_file_list(&list[..length]), None, "{length} bytes");
    }
    assert_eq!(parse_file_list(b"ab\ncd").unwrap().len(), 2, "from an earlier version");
}
