//! Tests that the first commands that a new user tries show nothing misleading.

use std::fs;

use dancu_harness::Cluster;
use dancu_harness::command::run;
use serde_json::json;

use crate::register_tools::{Clerk, two_clerks};

const MOTHER: &str = "001190987654";

/// Registers a citizen whose card has expired.
fn register_mother(clerk: &Clerk) {
    let card = json!({
        "type": "citizen_id_card", "number": MOTHER, "status": "valid", "issued_on": "2021-04-25", "expires_on": "2025-08-04",
    });
    let person = json!({
        "personal_id": MOTHER, "birth_name": { "family": "Nguyễn", "given": "Thúy" }, "birth_date": "1990-05-17",
        "gender": "female", "nationalities": ["VN"], "credentials": [card],
        "permanent_residence": { "unit_code": "24", "unit_edition": "v34", "detail": "Số 1" },
    });
    clerk.does(&["person", "create", &person.to_string()]);
}

#[test]
#[ignore = "slow"]
fn first_steps_expired_card_is_not_listed_as_valid() {
    let (_folder, dev, here, there) = two_clerks();
    register_mother(&here);
    let listed = there.shows(0, &["credential", "list", "--id", MOTHER]);
    assert!(listed.contains("expired") && !listed.contains("valid"), "{listed}");
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn first_steps_birth_registers_a_complete_citizen() {
    let (_folder, dev, here, there) = two_clerks();
    register_mother(&here);
    let birth = ["event", "birth", "--name", "Lê Văn Tí", "--born", "01/12/2020", "--gender", "nam"];
    let uid =
        here.does(&[&birth[..], &["--place", "001", "--mother", MOTHER]].concat())["person_uid"].to_string();
    let child = there.does(&["person", "get", "--uid", &uid])["person"].clone();
    assert_eq!(child["nationalities"], json!(["VN"]), "{child}");
    assert_eq!(child["permanent_residence"]["detail"], "Số 1", "{child}");
    assert_eq!(child["birth_registration_place"]["unit_code"], "01", "{child}");
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn first_steps_history_of_a_new_record_starts_with_its_creation() {
    let (_folder, dev, here, there) = two_clerks();
    register_mother(&here);
    let history = there.shows(0, &["person", "history", "--id", MOTHER]);
    assert!(history.ends_with(" created\n"), "{history}");
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn first_steps_empty_published_statistics_are_explained() {
    let (_folder, dev, here, there) = two_clerks();
    register_mother(&here);
    let (code, out, err) = run(there.arguments(&["stats", "--by", "province"]));
    assert!(code == 0 && format!("{out}{err}").contains("when the registry was still empty"), "{out}{err}");
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn first_steps_import_says_that_a_rejected_value_is_masked() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("people.csv");
    fs::write(&file, "Họ và tên,Ngày sinh,Giới tính\nLê Văn An,29/02/1991,Nam\nLê Văn Ba,28/02/1991,Nam\n")
        .unwrap();
    let (_, out, err) = run(["import", "--check", file.to_str().unwrap()]);
    assert!(format!("{out}{err}").contains("masked as 99/99/9999"), "{out}{err}");
}

#[test]
#[ignore = "slow"]
fn first_steps_correct_init_logs_no_refused_connection_even_when_repeated() {
    let cluster = Cluster::waiting(3, |_| {});
    let (endpoint, peers) = (cluster.fleet.nodes[0].client_address(), cluster.fleet.central_peers());
    for _ in 0..2 {
        let (code, _, err) =
            run(["cluster", "init", "-e", &endpoint].into_iter().chain(peers.iter().map(String::as_str)));
        cluster.assert_not_logged(&["refused a connection"]);
        assert_eq!(code, 0, "{err}");
    }
}
