//! Migrates an unsealed log in a child process, which is killed, or finds the disk full, at each of its changes to the log's files.

use std::process::Command;

use super::*;

/// Counts the calls that change or sync a file of an audit log. From the call number `FAULT_AT` on, it kills the process, or fails
/// whatever needs space.
const SHIM: &str = r#"
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int calls;
static int is_full(const char *path) {
    if (!strstr(path, "/audit/2") || ++calls < atoi(getenv("FAULT_AT"))) return 0;
    if (getenv("KILL")) kill(getpid(), SIGKILL);
    errno = ENOSPC;
    return 1;
}
static int is_full_at(int fd) {
    char link[32], path[4096] = {0};
    sprintf(link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && is_full(path);
}
ssize_t write(int fd, const void *bytes, size_t n) { return is_full_at(fd) ? -1 : syscall(SYS_write, fd, bytes, n); }
ssize_t pwrite64(int fd, const void *bytes, size_t n, off64_t at) { return is_full_at(fd) ? -1 : syscall(SYS_pwrite64, fd, bytes, n, at); }
int fsync(int fd) { return is_full_at(fd) ? -1 : 0; }
int fdatasync(int fd) { return is_full_at(fd) ? -1 : 0; }
int ftruncate64(int fd, off64_t length) { is_full_at(fd); return syscall(SYS_ftruncate, fd, length); }
int unlink(const char *path) { is_full(path); return syscall(SYS_unlinkat, -100, path, 0); }
"#;

const DATA: &str = "DANCU_MIGRATED";
const ENDS: [u64; 3] = [30, 45, 80];

/// The exit code of a child that has met the full disk.
const FAILED: i32 = 3;

fn copy_directory(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-rT").args([from, to]).status().unwrap().success());
}

#[test]
#[expect(clippy::exit)]
#[ignore = "slow"]
fn migration_that_is_killed_at_any_point_or_finds_the_disk_full_continues() {
    let (log, files) = (signed(80, 20), keys(1, &[]));
    if let Some(data) = std::env::var_os(DATA) {
        std::process::exit(seal(&open(data.as_ref(), &files), &log, &ENDS).map_or(FAILED, |()| 0));
    }
    let (original, tools) = (unsealed(&log, &files), tempfile::tempdir().unwrap());
    let (source, shim) = (tools.path().join("shim.c"), tools.path().join("shim.so"));
    fs::write(&source, SHIM).unwrap();
    assert!(
        Command::new("cc")
            .args(["-shared", "-fPIC", "-o"])
            .args([&shim, &source])
            .status()
            .unwrap()
            .success()
    );
    let test = std::thread::current().name().unwrap().to_owned();
    for fault in ["KILL", "FULL"] {
        for call in 1.. {
            let data = tempfile::tempdir().unwrap();
            copy_directory(original.path(), data.path());
            let mut child = Command::new(std::env::current_exe().unwrap());
            child
                .args(["--exact", "--include-ignored", &test])
                .env(DATA, data.path())
                .env("LD_PRELOAD", &shim);
            let output = child.env(fault, "1").env("FAULT_AT", call.to_string()).output().unwrap();
            let audit = open(data.path(), &files);
            assert_whole(&audit, &log, &files);
            seal(&audit, &log, &ENDS).unwrap();
            assert_whole(&audit, &log, &files);
            assert_eq!(audit.existing(LOG).unwrap().tail_first(), 80, "{fault} at {call}");
            if output.status.success() {
                assert!(call > 30, "the shim saw only {call} calls");
                break;
            }
            assert_eq!(output.status.code(), (fault == "FULL").then_some(FAILED), "{call}: {output:?}");
        }
    }
}
