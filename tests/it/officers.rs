//! Tests an officer's certificate through the command line: a forwarded write, a strict policy, the daily limit at two nodes, and
//! revocation.

use dancu_harness::command::run;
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
