//! Tests an officer's certificate through the command line: a forwarded write, a strict policy, the daily limit at two nodes and
//! after crashes, and revocation.

use std::time::Duration;

use dancu::domain::date::day_in_viet_nam;
use dancu::machine::now_ms;
use dancu_harness::command::{self, run};
use dancu_harness::{Cluster, TIMEOUT, eventually};
use serde_json::{Value, json};

use crate::register_tools::{Clerk, two_clerks};

const POLICIES: &str = r#"
[[policy]]
name = "desk"
law = "a law"
purposes = ["*"]
legal_bases = ["*"]
read = ["birth_name"]
operations = ["create"]
require_case = true
people_per_officer_day = 1

[[agency]]
id = "G77"
policies = ["desk"]
"#;

#[test]
fn officer_is_proven_limited_and_revoked_alone() {
    let (folder, dev, registrar, _) = two_clerks();
    let file = folder.path().join("policy.toml");
    std::fs::write(&file, POLICIES).unwrap();
    registrar.does(&["policy", "apply", file.to_str().unwrap()]);
    let root = dev.folder("tls").ancestors().nth(2).unwrap().to_str().unwrap().to_owned();
    let certs = |command: &str, arguments: &[&str]| {
        let (code, out, err) = run([&["--json", "certs", command, "--folder", &root], arguments].concat());
        assert_eq!(code, 0, "{err}");
        serde_json::from_str::<Value>(&out).unwrap()
    };
    let [officer, agency] =
        [&["officer", "G77", "HĐ/17", "--name", "Nguyễn Thị Thanh Hương"][..], &["agency", "G77"]]
            .map(|subject| certs("issue", subject)["tls"].as_str().unwrap().to_owned());
    let at = |node, tls: &str| Clerk::at(&dev, node).with(["--tls", tls, "--case", "HS-1"]);

    // Node 3 is provincial, so it forwards the writes.
    let [first, second] = ["An", "Bình"].map(|given| {
        let name = json!({ "family": "Lê", "given": given });
        let person = json!({ "birth_name": name, "birth_date": "1990-05-17", "gender": "male" });
        at(3, &officer).does(&["person", "create", &person.to_string()])["person_uid"].to_string()
    });
    let history = registrar.shows(0, &["person", "history", "--uid", &first]);
    assert!(history.contains("HĐ/17 Nguyễn Thị Thanh Hương (proven)"), "{history}");

    let [first, second] = [&first, &second].map(|uid| ["attributes", "--fields", "birth_name", "--uid", uid]);
    at(0, &agency).with(["--officer", "HĐ/17"]).fails(2, &first, "an officer's own certificate");
    at(0, &officer).with(["--officer", "18"]).fails(2, &first, "another officer");
    at(3, &officer).does(&first);
    at(0, &officer).fails(3, &second, "would exceed that");
    at(0, &officer).does(&first);

    certs("revoke", &["officer", "HĐ/17", "--of", "G77"]);
    let listed = certs("list", &[]);
    let revoked = listed["certificates"].as_array().unwrap().iter().filter(|it| it["revoked"] == true);
    let revoked: Vec<&Value> = revoked.map(|it| &it["holder"]).collect();
    assert_eq!(revoked, [&json!("officer HĐ/17 Nguyễn Thị Thanh Hương (G77)")]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn officer_stays_limited_after_a_failover_and_a_restart_of_all_nodes() {
    let day_after = |wait: Duration| day_in_viet_nam(now_ms() + 1000 * wait.as_secs());
    let day_lasts = async || (day_after(Duration::ZERO) == day_after(TIMEOUT)).then_some(());
    eventually("midnight to pass, because it resets the count", 2 * TIMEOUT, day_lasts).await;
    let mut cluster = Cluster::start(3, 0).await;
    let addresses = cluster.fleet.client_addresses();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("policy.toml");
    std::fs::write(&file, POLICIES.replace("day = 1", "day = 2")).unwrap();
    let does = |arguments: &[&str]| command::json(command::dancu(arguments).arg("--json"), 0);
    does(&["policy", "apply", file.to_str().unwrap(), "-e", &addresses[0]]);
    let root = cluster.certified.root().to_str().unwrap();
    let officer = does(&["certs", "issue", "--folder", root, "officer", "G77", "17"]);
    let at = |node: usize| {
        let tls = officer["tls"].as_str().unwrap();
        Clerk::at_address(&addresses[node]).with(["--tls", tls, "--case", "HS-1", "--timeout", "60"])
    };
    let uids = ["An", "Bình", "Chi"].map(|given| {
        let name = json!({ "family": "Lê", "given": given });
        let person = json!({ "birth_name": name, "birth_date": "1990-05-17", "gender": "male" });
        at(0).does(&["person", "create", &person.to_string()])["person_uid"].to_string()
    });
    let [first, second, third] =
        uids.each_ref().map(|uid| ["attributes", "--fields", "birth_name", "--uid", uid.as_str()]);
    // The rejection comes first. Otherwise, the reads would refill a count that was lost.
    let is_limited = |node| {
        at(node).fails(3, &third, "would exceed that");
        at(node).does(&first);
        at(node).does(&second);
    };

    let leader = cluster.leader().await;
    at(leader).does(&first);
    cluster.node(leader).kill().unwrap();
    let survivor = (leader + 1) % 3;
    at(survivor).does(&second);
    is_limited(survivor);

    (0..3).for_each(|i| cluster.node(i).kill().unwrap());
    (0..3).for_each(|i| cluster.node(i).start().unwrap());
    for i in 0..3 {
        cluster.node(i).wait_serving(TIMEOUT).unwrap();
        is_limited(i);
    }
}
