//! Tests nationalities, newborns and probable duplicates through the command line.

use dancu_harness::command::run;
use dancu_harness::dev::Dev;
use serde_json::{Value, json};

use crate::register_tools::Clerk;

/// A woman from Hà Nội who was born on 17 May 1990, with these further fields.
fn woman(personal_id: &str, more: &Value) -> String {
    let mut person = json!({
        "personal_id": personal_id, "birth_date": "1990-05-17", "gender": "female",
        "birth_name": { "family": "Lê", "middle": "Thị", "given": "Hai" },
        "permanent_residence": { "unit_code": "00070", "unit_edition": "v34", "detail": "Số 9" },
    });
    person.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    person.to_string()
}

fn nationality_is_not_assumed(clerk: &Clerk) {
    for (id, held, verdict) in [
        ("001190560001", json!(["VN"]), "match"),
        ("001190560002", json!([]), "not_available"),
        ("001190560003", json!(["XXA"]), "no_match"),
    ] {
        clerk.does(&["person", "create", &woman(id, &json!({ "nationalities": held }))]);
        let verified =
            clerk.ends(i32::from(verdict != "match"), &["verify", "--id", id, "--nationality", "VN"]);
        assert_eq!(verified["verdicts"][0]["verdict"], verdict, "{verified}");
    }
}

fn newborn_is_complete_or_the_clerk_is_told(clerk: &Clerk) {
    let birth = |mother| {
        [
            "event",
            "birth",
            "--name",
            "Lê Văn Tí",
            "--born",
            "01/12/2025",
            "--gender",
            "nam",
            "--place",
            "001",
            "--mother",
            mother,
        ]
    };
    let uid = clerk.does(&birth("001190560001"))["person_uid"].to_string();
    let child = &clerk.does(&["person", "get", "--uid", &uid])["person"];
    assert_eq!(child["nationalities"], json!(["VN"]));
    assert_eq!(child["permanent_residence"]["detail"], "Số 9");
    assert_eq!(child["birth_registration_place"]["unit_code"], "01");
    let (code, shown, _) = run(clerk.arguments(&birth("001190560002")));
    assert!(code == 0 && shown.contains("child has no nationality"), "{shown}");
}

fn duplicate_is_reported_and_listed(clerk: &Clerk) {
    assert_eq!(clerk.does(&["stats", "--check"])["duplicates"], json!([]));
    let same =
        json!({ "old_id_numbers": ["271456001"], "relations": [{ "kind": "mother", "name": "Đỗ Thị Hòa" }] });
    let first = clerk.does(&["person", "create", &woman("001190560004", &same)])["person_uid"].clone();
    let (code, shown, _) = run(clerk.arguments(&["person", "create", &woman("001190560005", &same)]));
    assert!(code == 0 && shown.contains("record has the same name and birth date"), "{shown}");
    let second = clerk.does(&["person", "get", "--id", "001190560005"])["person"]["uid"].clone();
    let listed = clerk.does(&["stats", "--check"])["duplicates"].clone();
    assert_eq!(listed, json!([{ "uid": second, "duplicate_of": first }]));
    clerk.does(&["person", "merge", "001190560004", "001190560005"]);
    assert_eq!(clerk.does(&["stats", "--check"])["duplicates"], json!([]));
}

#[test]
#[ignore = "slow"]
fn people_are_recorded_as_they_are() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let clerk = Clerk::at(&dev, 0);
    nationality_is_not_assumed(&clerk);
    newborn_is_complete_or_the_clerk_is_told(&clerk);
    duplicate_is_reported_and_listed(&clerk);
    dev.interrupt();
}
