//! Tests a cluster in which one node's wall clock is wrong.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use dancu::cli::lab::fleet::Host;
use dancu::machine::now_ms;
use dancu::proto::registry::{ReadOptions, ReadPersonRequest};
use dancu_harness::command::run;
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually, program};
use futures::future::join_all;

/// A shim that shifts a process's clock. libfaketime cannot be used, because a node does not start under it.
const SHIM: &str = r"
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t id, struct timespec *now) {
    int failed = (int)syscall(SYS_clock_gettime, id, now);
    if (id == CLOCK_REALTIME) now->tv_sec += AHEAD;
    return failed;
}
";

/// A command prefix that runs a process with its clock shifted.
pub fn shifted(folder: &Path, seconds: i64) -> Vec<String> {
    let (source, library) = (folder.join("clock.c"), folder.join("clock.so"));
    std::fs::write(&source, SHIM).unwrap();
    let mut compiler = Command::new("cc");
    compiler.args(["-shared", "-fPIC", &format!("-DAHEAD={seconds}"), "-o"]).arg(&library).arg(&source);
    assert!(compiler.status().unwrap().success());
    vec!["env".to_owned(), format!("LD_PRELOAD={}", library.display())]
}

/// A script in `folder` that runs dancu with its clock shifted.
pub fn shifted_program(folder: &Path, days: i64) -> PathBuf {
    let (script, prefix) = (folder.join("dancu"), shifted(folder, days * 86_400).join(" "));
    std::fs::write(&script, format!("#!/bin/sh\nexec {prefix} {} \"$@\"\n", program().display())).unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
    script
}

/// Three hosts. The clock of the first is five days ahead.
fn hosts(folder: &Path) -> Vec<Host> {
    let [.., high, low] = std::process::id().to_be_bytes();
    let host = |n: u8| Host {
        address: IpAddr::V4(Ipv4Addr::new(127, 60 + n, high, low.max(1))),
        data_dir: folder.join(n.to_string()),
        enter: if n == 0 { shifted(folder, 5 * 86_400) } else { Vec::new() },
    };
    (0..3).map(host).collect()
}

/// The leader's timestamps determine when request ids and old versions expire, so an incorrect time must not enter the log.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_clocks_fast_clock_of_a_leader_does_not_change_the_log_time() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::start_on(hosts(folder.path()), 3, 0, |_| ()).await;
    let lead = async |node: usize| {
        let id = cluster.status(node).await.member.unwrap().node_id;
        eventually("the node to lead", TIMEOUT, async || {
            let _ = cluster.only(1).transfer_leadership(id).await;
            (cluster.leader().await == node).then_some(())
        })
        .await;
    };
    let mut registry = api::registry(&cluster.fleet.nodes[1].client_address());
    let mut create = async |request: &str, n| registry.create_person(api::create(request, citizen(n))).await;
    lead(1).await;
    let first = create("once", 1).await.unwrap().into_inner().written.unwrap();
    lead(0).await;
    let later = create("later", 2).await.unwrap().into_inner().written.unwrap();
    let again = create("once", 1).await.expect("it is known as a retry").into_inner().written.unwrap();
    assert_eq!(again, first);
    let history = cluster.only(2).history(api::by_uid(later.person_uid), ReadOptions::default(), 1, 0).await;
    let written = Duration::from_millis(history.unwrap().versions[0].written_at_ms);
    let now = Duration::from_millis(now_ms());
    assert!(written.abs_diff(now) < Duration::from_secs(60), "written {:?} from now", written.abs_diff(now));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_clocks_fast_clock_of_a_voter_deletes_no_audit_record() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::start_on(hosts(folder.path()), 3, 0, |config| {
        (config.audit.segment_mb, config.audit.retention_days) = (1, 2);
        config.audit.checkpoint_interval_ms = 500;
    })
    .await;
    let mut registry = api::registry(&cluster.fleet.nodes[1].client_address());
    let written = registry.create_person(api::create("add", citizen(1))).await.unwrap().into_inner().written;
    let key = Some(api::by_uid(written.unwrap().person_uid));
    let request = ReadPersonRequest { context: api::context("read"), key, options: None };
    let read = async |_: u32| registry.clone().read_person(request.clone()).await.unwrap();
    let node_id = cluster.status(1).await.member.unwrap().node_id;
    let copy = dancu::audit::folder(&folder.path().join("0"), node_id);
    let sealed = || {
        let names = std::fs::read_dir(&copy)
            .into_iter()
            .flatten()
            .flatten()
            .map(|file| file.file_name().into_string().unwrap());
        names.filter(|name| name.ends_with(".sealed")).collect::<BTreeSet<_>>()
    };
    // The voter applies the retention after each segment.
    let three_segments = async || {
        join_all((0..64).map(read)).await;
        Some(sealed()).filter(|sealed| sealed.len() >= 3)
    };
    let sealed = eventually("the copy to get three segments", 2 * TIMEOUT, three_segments).await;
    assert!(sealed.first().unwrap().starts_with(&format!("{:020}-", 0)), "{sealed:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_clocks_consent_is_deleted_only_after_its_retention_period() {
    let mut cluster = Cluster::start_with(1, 0, |config| config.storage.closed_retention_days = 30).await;
    let endpoint = cluster.fleet.nodes[0].client_address();
    api::registry(&endpoint).create_person(api::create("add", citizen(1))).await.unwrap();
    let consent = |arguments: &str| {
        let (code, out, err) = run(format!("consent {arguments} -e {endpoint}").split(' '));
        assert_eq!(code, 0, "{err}");
        out
    };
    for (id, days) in [("long-ago", 10), ("recently", 90)] {
        let until = (jiff::Timestamp::from_millisecond(now_ms().cast_signed()).unwrap()
            + Duration::from_hours(24 * days))
        .strftime("%F");
        consent(&format!("grant uid=1 {id} --to BANK01 --fields birth_name --for credit --until {until}"));
    }
    let folder = tempfile::tempdir().unwrap();
    cluster.node(0).kill().unwrap();
    cluster.node(0).run_next(&shifted_program(folder.path(), 100));
    cluster.restart(0).await;
    let without_the_first = async || Some(consent("list uid=1")).filter(|list| !list.contains("long-ago"));
    assert!(eventually("the deletion", TIMEOUT, without_the_first).await.contains("recently"));
}
