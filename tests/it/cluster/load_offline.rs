//! Tests `dancu load`, which builds the first node's data directory from a file of people before the cluster exists.

use dancu::cli::lab::bootstrap;
use dancu::domain::population::Population;
use dancu_harness::people::citizen;
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, command, eventually};

/// People in the file.
const PEOPLE: u64 = 1_000;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_begins_with_loaded_people() {
    let mut cluster = Cluster::waiting(3, |_| {});
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("people.ndjson").to_str().unwrap().to_owned();
    let (code, _, error) =
        command::run(["generate", "--count", &PEOPLE.to_string(), "--seed", "5", "--output", &file]);
    assert_eq!(code, 0, "{error}");
    cluster.node(0).kill().unwrap();
    cluster.node(0).wipe().unwrap();
    let config = cluster.fleet.nodes[0].config_file().to_str().unwrap().to_owned();
    let load = ["--json", "load", &file, "--config", &config, "--agency", AGENCY];
    let summary = command::json(&mut command::dancu(load), 0);
    assert_eq!((&summary["created"], &summary["rejected"]), (&PEOPLE.into(), &0.into()), "{summary}");
    let (code, _, error) = command::run(load);
    assert_eq!(code, 2, "{error}");
    assert!(error.contains("is not empty"), "{error}");

    cluster.restart(0).await;
    let first = cluster.only(0);
    bootstrap::license(&first, AGENCY).await.unwrap();
    for i in [1, 2] {
        let peer = cluster.node(i).peer_address();
        let member = bootstrap::add(&first, &peer, TIMEOUT).await.unwrap();
        cluster.ready(i).await;
        eventually("it to be promoted", TIMEOUT, async || first.promote(member.node_id).await.ok()).await;
    }
    let people: Vec<_> = (0..PEOPLE).map(|index| Population::new(5).person(index)).collect();
    let expected: Vec<_> =
        people.into_iter().map(|person| (api::by_id(&person.personal_id), person)).collect();
    cluster.holds_exactly(&expected).await;

    // The usual rules apply to loaded people, so importing the same file adds no one. New people get the next uids.
    let address = cluster.node(2).client_address();
    let again = command::json(&mut command::dancu(["--json", "import", "-e", &address, &file]), 0);
    assert_eq!((&again["created"], &again["existing"]), (&0.into(), &PEOPLE.into()), "{again}");
    let created = eventually("an answer to the creation", TIMEOUT, async || {
        api::registry(&address).create_person(api::create("after", citizen(8_000_000))).await.ok()
    });
    let written = created.await.into_inner().written.unwrap();
    assert_eq!(written.person_uid, PEOPLE + 1);
    cluster.assert_no_errors();
}

/// Each file that a load writes becomes a table file of the state: one for each of the 3,321 communes, or for every 50,000 people
/// of a country.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_keeps_the_files_of_a_large_register_open() {
    const FILES: u64 = 600;
    let mut cluster = Cluster::waiting(1, |config| config.limits.max_connections = 16);
    let folder = tempfile::tempdir().unwrap();
    cluster.node(0).kill().unwrap();
    cluster.node(0).wipe().unwrap();
    let mut load = command::dancu(["--json", "load", "--agency", AGENCY, "--config"]);
    load.arg(cluster.fleet.nodes[0].config_file());
    for index in 0..FILES {
        let (file, person) =
            (folder.path().join(format!("{index}.ndjson")), Population::new(5).person(index));
        std::fs::write(&file, format!("{}\n", serde_json::to_string(&person).unwrap())).unwrap();
        load.arg(file);
    }
    command::json(&mut load, 0);

    cluster.restart(0).await;
    // Computing the digest reads every row.
    cluster.only(0).digest(0).await.unwrap();
    let descriptors = std::fs::read_dir(format!("/proc/{}/fd", cluster.fleet.nodes[0].pid().unwrap()));
    let files = descriptors.unwrap().filter_map(|entry| std::fs::read_link(entry.ok()?.path()).ok());
    let tables = files.filter(|file| file.extension().is_some_and(|kind| kind == "sst")).count();
    assert!(tables as u64 >= FILES, "{tables} files are open");
}
