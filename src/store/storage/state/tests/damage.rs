//! Tests with corrupt RocksDB table files. Checksum verification must cover every byte, and no corrupt file may enter a snapshot
//! or reach another node.

use std::os::unix::fs::FileExt as _;

use dancu_runtime::background::Pace;
use rustix::fs::{Mode, OFlags, fcntl_getfl};

use super::super::ReceiveError;
use super::*;
use crate::storage::state::tables::Table;
use crate::storage::verify;

/// An unencrypted store and an encrypted one.
fn both(people: u32) -> [Disk; 2] {
    [filled(0, people), filled(1, people)]
}

fn filled(key: u8, people: u32) -> Disk {
    let (disk, mut log) = (super::encrypted::disk(key), Log::default());
    for some in (0..people).collect::<Vec<_>>().chunks(100) {
        let commands = some.iter().map(|n| log.command(create(person(*n, "An")))).collect();
        disk.store.apply(&[log.batch(commands)]).unwrap();
    }
    disk.store.flush().unwrap();
    disk.store.live().generation.db().wait_for_compact(&WaitForCompactOptions::default()).unwrap();
    disk
}

fn flip(path: &Path, at: u64) {
    let (file, mut byte) = (fs::OpenOptions::new().read(true).write(true).open(path).unwrap(), [0]);
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 1 << (at % 8)], at).unwrap();
}

fn size(path: &Path) -> u64 {
    fs::metadata(path).unwrap().len()
}

fn largest(disk: &Disk) -> PathBuf {
    disk.store.table_files().unwrap().into_iter().max_by_key(|path| size(path)).unwrap()
}

/// Flushed files use lz4. Files in the last level use zstd, with a dictionary for the tables of records.
#[test]
fn sound_files_of_every_table_and_level_pass() {
    let disk = filled(1, 6000);
    let all_pass = || {
        for path in disk.store.table_files().unwrap() {
            let plain = disk.store.files().read(&path).unwrap();
            let found = verify::checksum(disk.store.files(), &path, &mut Pace::urgent()).unwrap();
            assert_eq!(found, (plain.len() as u64, crc32fast::hash(&plain)));
        }
    };
    all_pass();
    let (generation, mut options) = (disk.store.live().generation, rocksdb::CompactOptions::default());
    options.set_bottommost_level_compaction(rocksdb::BottommostLevelCompaction::Force);
    for table in Table::ALL {
        generation.db().compact_range_cf_opt(generation.table(table), None::<&[u8]>, None::<&[u8]>, &options);
    }
    all_pass();
}

#[test]
fn flipped_bit_is_found_in_any_byte() {
    for disk in both(40) {
        let path = largest(&disk);
        for at in 0..size(&path) {
            flip(&path, at);
            let found = verify::checksum(disk.store.files(), &path, &mut Pace::urgent());
            assert!(matches!(found, Err(StorageError::Corrupt { .. })), "byte {at}: {found:?}");
            flip(&path, at);
        }
    }
}

/// An unaligned read would fall back to buffered I/O, which clears the flag.
#[test]
fn whole_file_is_verified_with_direct_io_where_supported() {
    for disk in both(1000) {
        let path = largest(&disk);
        let is_supported = rustix::fs::open(&path, OFlags::DIRECT | OFlags::CLOEXEC, Mode::empty()).is_ok();
        let file = verify::open_direct(disk.store.files(), &path).unwrap();
        let raw = file.raw().try_clone().unwrap();
        let mut check = verify::TableCheck::begin(file, &path).unwrap();
        while check.advance().unwrap().is_some() {}
        assert_eq!(fcntl_getfl(&raw).unwrap().contains(OFlags::DIRECT), is_supported);
    }
}

#[test]
fn damaged_file_does_not_enter_a_snapshot() {
    // In the encrypted file, the first offset is in the header and the second in the first block.
    for (key, at) in [(0, 100), (1, 20), (1, 4196)] {
        let disk = filled(key, 40);
        flip(&largest(&disk), at);
        let error = disk.store.freeze().unwrap().finish().unwrap_err();
        assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
        assert!(disk.store.snapshot().is_none());
        // Every later start checks that file again, until it is intact.
        let tables = disk.store.table_files().unwrap();
        let at_start = || verify::check_remembered(disk.store.files(), disk.folder.path(), &tables);
        assert!(at_start().is_err() && at_start().is_err());
        flip(&largest(&disk), at);
        at_start().unwrap();
    }
}

/// An earlier release may have computed a file's checksum after the corruption occurred.
#[test]
fn damaged_file_with_a_matching_checksum_is_not_installed() {
    let (disk, other) = (filled(0, 40), Disk::new());
    let snapshot = disk.store.freeze().unwrap().finish().unwrap();
    flip(&largest(&disk), 100);
    let mut manifest = snapshot.manifest().clone();
    let content = |name: &str| fs::read(snapshot.folder().join(name)).unwrap();
    manifest.files.iter_mut().for_each(|file| file.crc32 = crc32fast::hash(&content(&file.name)));
    let mut incoming = other.store.receive(manifest.clone()).unwrap();
    for (number, file) in manifest.files.iter().enumerate() {
        incoming.write(number, 0, &content(&file.name)).unwrap();
    }
    assert!(matches!(incoming.finish(), Err(ReceiveError::Damaged(files)) if files.len() == 1));
}
