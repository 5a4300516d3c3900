//! Tests bulk loads from CSV files and workbooks, and bulk loads on a full disk.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use dancu_store::storage::data_dir::{DataDir, UNFINISHED};
use dancu_store::storage::state::load::listing;
use dancu_testkit::workbooks::workbook_of;
use rand::SeedableRng as _;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::plan::Plan;
use super::tests::{conflicting_people, load_and_import, load_mapped, open};

/// The columns of the table, with the path of each field in the JSON form.
const COLUMNS: [(&str, &str); 10] = [
    ("Số định danh", "/personal_id"),
    ("Họ", "/birth_name/family"),
    ("Tên", "/birth_name/given"),
    ("Ngày sinh", "/birth_date"),
    ("Giới tính", "/gender"),
    ("Số CMND", "/old_id_numbers/0"),
    ("Bằng lái", "/credentials/0/number"),
    ("Số hồ sơ", "/residence_file_no"),
    ("Quan hệ", "/household_role"),
    ("Cha", "/relations/0/name"),
];

const MAPPING: &str = r#"
[columns]
"Số định danh" = "personal_id"
"Họ" = "birth_name.family"
"Tên" = "birth_name.given"
"Ngày sinh" = "birth_date"
"Giới tính" = "gender"
"Số CMND" = "old_id_numbers[0]"
"Bằng lái" = "credentials[0].number"
"Số hồ sơ" = "residence_file_no"
"Quan hệ" = { field = "household_role", words = { head = "head", child = "child" } }
"Cha" = "relations[0].name"
[constants]
"credentials[0].type" = "driving_licence"
"relations[0].kind" = "father"
"#;

/// Converts people to table rows, preceded by the column headers.
fn rows(people: &[Value]) -> Vec<Vec<String>> {
    let cell =
        |person: &Value, path| person.pointer(path).and_then(Value::as_str).unwrap_or_default().to_owned();
    let titles = COLUMNS.iter().map(|(title, _)| (*title).to_owned()).collect();
    let row = |person| COLUMNS.iter().map(|(_, path)| cell(person, path)).collect();
    std::iter::once(titles).chain(people.iter().map(row)).collect()
}

#[tokio::test]
async fn tables_load_as_they_are_imported() {
    let rows = rows(&conflicting_people(&mut ChaCha8Rng::seed_from_u64(5), 150));
    let csv: String = rows.iter().map(|row| row.join(",") + "\n").collect();
    for (name, bytes) in [("people.csv", csv.into_bytes()), ("people.xlsx", workbook_of(&rows))] {
        let folder = tempfile::tempdir().unwrap();
        let [file, mapping] = [name, "mapping.toml"].map(|name| folder.path().join(name));
        fs::write(&file, bytes).unwrap();
        fs::write(&mapping, MAPPING).unwrap();
        let rejects = load_and_import(&file, Some(mapping), folder.path()).await;
        // A row that is rejected because of another row is also reported with its column and the format of the value.
        let taken = rejects
            .iter()
            .find(|reject| reject.reason == "IDENTIFIER_TAKEN" && reject.field == "Số định danh");
        assert_eq!(taken.map(|reject| reject.written.as_str()), Some("999999999999"), "{name}");
    }
}

/// With `is_full`, makes every write to a part file of this kind fail with a full disk. Otherwise removes the fault.
fn fill(folder: &Path, kind: &str, is_full: bool) {
    for part in 0..20 {
        let file = |kind| folder.join(format!("{part:06}.{kind}"));
        let _ = fs::remove_file(file(kind));
        if is_full {
            symlink("/dev/full", file(kind)).unwrap();
        } else {
            // A part that wrote nothing to this file was marked as complete, but now lacks the file.
            let _ = fs::remove_file(file("done"));
        }
    }
}

#[tokio::test]
async fn load_resumes_after_disk_space_is_freed() {
    let folder = tempfile::tempdir().unwrap();
    let (file, data) = (folder.path().join("people.ndjson"), folder.path().join("data"));
    let people = conflicting_people(&mut ChaCha8Rng::seed_from_u64(9), 100);
    // The invalid rows give every part a reject to write. Syncing an empty file on /dev/full would fail for another reason.
    let rows = people.iter().map(|person| format!("{person}\n{{\"gender\":\"male\"}}\n"));
    fs::write(&file, rows.collect::<String>()).unwrap();
    drop(DataDir::make(&data, "central-1").unwrap());
    let unfinished = data.join(UNFINISHED);
    Plan::of(std::slice::from_ref(&file), None, "tests").unwrap().author(&unfinished).unwrap();
    for kind in ["people", "keys", "lines", "rejects"] {
        fill(&unfinished, kind, true);
        let Err(why) = load_mapped(vec![file.clone()], None, folder.path()).await else {
            panic!("loaded without room for {kind}")
        };
        let text = why.to_string();
        assert!(
            text.starts_with("the disk is full") && text.contains("run the same command again"),
            "{text}"
        );
        assert_eq!(why.code(), 4, "{text}");
        fill(&unfinished, kind, false);
    }
    let (_, node) = load_mapped(vec![file], None, folder.path()).await.unwrap();
    assert!(node.persons > 40);
    assert_eq!(listing(&open(&data)).people.len() as u64, node.persons);
}
