//! Tests an import in which one row in a hundred is invalid. The valid rows must be imported, each invalid row must be reported
//! with its line, field and reason, and the exit code must show that rows were rejected. This applies to both NDJSON and CSV.

use std::path::Path;

use dancu::domain::population::Population;
use dancu::proto::registry::PartialDate;
use dancu_harness::command::{dancu, ended, json, run};
use dancu_harness::dev::Dev;
use serde_json::{Value, json};

/// Valid rows between two invalid ones.
const GOOD: u64 = 99;
const SEED: u64 = 21;

/// The expected rejection of a row: the field or column, and the reason.
type Why = (&'static str, &'static str);

/// The rows of a file, some of them invalid.
#[derive(Default)]
struct File {
    bytes: Vec<u8>,
    lines: usize,
    good: u64,
    expected: Vec<Value>,
}

impl File {
    /// Adds a row of one or more lines, with its expected rejection if it is invalid.
    fn row(&mut self, row: &[u8], why: Option<Why>) {
        let line = self.lines + 1;
        self.lines += 1 + row.iter().filter(|byte| **byte == b'\n').count();
        match why {
            None => self.good += 1,
            Some((field, reason)) => self.expected.push(json!([line, field, reason])),
        }
        self.bytes.extend_from_slice(row);
        self.bytes.push(b'\n');
    }

    /// Imports the file twice. The first run adds all valid rows. The second uses a different chunk size and finds that they
    /// already exist.
    fn import(&self, dev: &Dev, path: &Path, options: &[&str]) {
        std::fs::write(path, &self.bytes).unwrap();
        let address = dev.address(3);
        let import = |more: &[&str]| {
            let mut command = dancu(["--json", "import", "-e", &address]);
            json(command.args(options).args(more).arg(path), 1)
        };
        let bad = self.expected.len() as u64;
        println!("{} good rows, {bad} bad ones", self.good);
        assert_eq!(self.good, bad * GOOD);

        let checked = import(&["--check"]);
        assert!(checked["checked"].as_u64().unwrap() >= self.good && checked["created"] == 0, "{checked}");
        let mut revision = 0;
        for (chunk, created, existing) in [("100", self.good, 0), ("77", 0, self.good)] {
            let summary = import(&["--chunk", chunk]);
            revision = revision.max(summary["revision"].as_u64().unwrap());
            println!("{summary}");
            let counts = ["created", "existing", "rejected"].map(|count| summary[count].as_u64().unwrap());
            assert_eq!(counts, [created, existing, bad]);
            let rejects = std::fs::read_to_string(summary["rejects_file"].as_str().unwrap()).unwrap();
            let mut found: Vec<Value> =
                rejects.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
            found.sort_by_key(|reject| reject["line"].as_u64());
            for reject in &found {
                let detail = reject["detail"].as_str().unwrap();
                assert!(!detail.is_empty() && !detail.contains(BAD_NAME), "{detail}");
            }
            let told = found.iter().map(|r| json!([r["line"], r["field"], r["reason"]]));
            assert_eq!(told.collect::<Vec<_>>(), self.expected);
        }
        let (node, at_least) = (dev.address(0), revision.to_string());
        let digest = ["--json", "cluster", "digest", "-e", &node, "--at-least", &at_least];
        let digest = json(&mut dancu(digest), 0);
        assert_eq!(digest["persons"].as_u64(), Some(self.good));
    }
}

/// A name in a person's record, which must not appear in the list of rejects.
const BAD_NAME: &str = "Trương";

/// A record of the population, in the format of the files.
fn person(index: u64) -> Value {
    serde_json::to_value(Population::new(SEED).person(index)).unwrap()
}

/// A woman born in 1990 with a unique personal id, as the basis for an invalid record.
fn woman(number: usize) -> Value {
    json!({
        "personal_id": format!("001190{number:06}"), "birth_date": "1990-05-17", "gender": "female",
        "birth_name": { "family": BAD_NAME, "middle": "Thị", "given": "Thúy" },
        "permanent_residence": { "unit_code": "01", "unit_edition": "v34", "detail": "Số 1" },
    })
}

#[test]
#[ignore = "slow"]
fn import_of_ndjson_lists_invalid_rows_and_adds_the_others() {
    type Change = fn(&mut Value);
    let taken = person(3)["personal_id"].as_str().unwrap().to_owned();
    let changes: [(Change, Why); 10] = [
        (|p| p["personal_id"] = "00119000001".into(), ("personal_id", "ID_STRUCTURE_INVALID")),
        (|p| p["personal_id"] = "001390000001".into(), ("personal_id", "ID_STRUCTURE_INVALID")),
        (|p| p["birth_name"]["family"] = "\u{D0}ỗ".into(), ("birth_name.family", "NAME_CHARSET")),
        (|p| p["birth_name"]["given"] = "L\u{430}n".into(), ("birth_name.given", "NAME_CHARSET")),
        (|p| p["birth_name"]["given"] = "La\u{7}n".into(), ("birth_name.given", "NAME_CHARSET")),
        (|p| p["birth_date"] = "2023-02-29".into(), ("birth_date", "DATE_INVALID")),
        (|p| p["birth_date"] = "17/05/1990".into(), ("birth_date", "DATE_INVALID")),
        (future, ("birth_date", "DATE_INVALID")),
        (|p| p["shoe_size"] = 38.into(), ("shoe_size", "FIELD_INVALID")),
        (
            |p| p["permanent_residence"]["detail"] = "ễ".repeat(201).into(),
            ("permanent_residence.detail", "TOO_LARGE"),
        ),
    ];
    let mut bad: Vec<(String, Why)> = Vec::new();
    for (number, (change, why)) in changes.into_iter().enumerate() {
        let mut person = woman(number);
        change(&mut person);
        bad.push((person.to_string(), why));
    }
    let mut other = person(3);
    other["birth_name"]["given"] = "Khác".into();
    assert_eq!(other["personal_id"], taken);
    bad.push((other.to_string(), ("personal_id", "IDENTIFIER_TAKEN")));
    let whole = woman(bad.len()).to_string();
    bad.push((whole[..whole.len() - 1].to_owned(), ("", "FIELD_INVALID")));
    bad.push((" ".repeat(300_000) + &whole, ("", "TOO_LARGE")));

    let mut file = File::default();
    let mut index = 0;
    for (row, why) in &bad {
        for _ in 0..GOOD {
            file.row(person(index).to_string().as_bytes(), None);
            index += 1;
        }
        file.row(row.as_bytes(), Some(*why));
    }
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    file.import(&dev, &folder.path().join("people.ndjson"), &[]);
    dev.interrupt();
}

/// The personal id is consistent with the future birth date, so that only the date is invalid.
fn future(person: &mut Value) {
    person["personal_id"] = "001599000001".into();
    person["birth_date"] = "2199-01-01".into();
}

const MAPPING: &str = r#"
delimiter = ";"
ignored = ["Ghi chú"]
[columns]
"Số định danh" = "personal_id"
"Họ tên" = "birth_name"
"Ngày sinh" = { field = "birth_date", dates = ["dd/mm/yyyy", "yyyy"] }
"Giới tính" = "gender"
"Mã xã" = "permanent_residence.unit_code"
"Địa chỉ" = "permanent_residence.detail"
"Số CMND" = { field = "old_id_numbers", separator = "," }
[constants]
"permanent_residence.unit_edition" = "v34"
"#;

const ID: usize = 1;
const NAME: usize = 2;
const BORN: usize = 3;
const GENDER: usize = 4;
const HOME: usize = 6;
const CMND: usize = 7;

/// The cells of a person, in the order of the mapping. The note has two lines.
fn cells(person: &Value) -> [String; 8] {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let name = ["family", "middle", "given"].map(|part| text(&person["birth_name"][part]));
    let born: PartialDate = text(&person["birth_date"]).parse().unwrap();
    let born = match born.day {
        0 => format!("{:04}", born.year),
        day => format!("{day:02}/{:02}/{:04}", born.month, born.year),
    };
    let gender = if person["gender"] == "male" { "Nam" } else { "Nữ" };
    let home = &person["permanent_residence"];
    let old_ids = person["old_id_numbers"].as_array().map_or(&[][..], Vec::as_slice);
    let old_ids: Vec<String> = old_ids.iter().map(text).collect();
    [
        "\"xem; \"\"giấy\"\"\nkèm\"".to_owned(),
        text(&person["personal_id"]),
        name.join(" "),
        born,
        gender.to_owned(),
        text(&home["unit_code"]),
        text(&home["detail"]),
        old_ids.join(","),
    ]
}

#[test]
#[ignore = "slow"]
fn import_of_csv_lists_invalid_rows_and_adds_the_others() {
    let changes: [(usize, &str, Why); 11] = [
        (ID, "00119000001", ("Số định danh", "ID_STRUCTURE_INVALID")),
        (ID, "001390000001", ("Số định danh", "ID_STRUCTURE_INVALID")),
        (NAME, "\u{D0}ỗ Thị Lan", ("Họ tên", "NAME_CHARSET")),
        (NAME, "Trương L\u{430}n", ("Họ tên", "NAME_CHARSET")),
        (NAME, "Trương La\u{7}n", ("Họ tên", "NAME_CHARSET")),
        (NAME, "Trương 7", ("Họ tên", "NAME_CHARSET")),
        (BORN, "29/02/2023", ("Ngày sinh", "DATE_INVALID")),
        (BORN, "17/05/90", ("Ngày sinh", "DATE_INVALID")),
        (GENDER, "Bà", ("Giới tính", "FIELD_INVALID")),
        (CMND, "012345678, 12", ("Số CMND", "ID_STRUCTURE_INVALID")),
        (GENDER, "Nữ;thừa", ("", "FIELD_INVALID")),
    ];
    let mut bad: Vec<(Vec<u8>, Why)> = Vec::new();
    for (number, (column, cell, why)) in changes.into_iter().enumerate() {
        let mut cells = cells(&woman(number));
        cells[0] = "xấu".to_owned();
        cells[column] = cell.to_owned();
        bad.push((cells.join(";").into_bytes(), why));
    }
    let mut add = |change: &dyn Fn(&mut [String; 8]), person: Value, why: Why| {
        let mut cells = cells(&person);
        cells[0].clear();
        change(&mut cells);
        bad.push((cells.join(";").into_bytes(), why));
    };
    add(
        &|_| (),
        {
            let mut p = woman(20);
            future(&mut p);
            p
        },
        ("Ngày sinh", "DATE_INVALID"),
    );
    add(&|cells| cells[NAME] = "Một Tên Khác".into(), person(3), ("Số định danh", "IDENTIFIER_TAKEN"));
    add(&|cells| cells[HOME] = "ễ".repeat(201), woman(21), ("Địa chỉ", "TOO_LARGE"));
    // An unclosed quote does not affect the following rows.
    add(&|cells| cells[HOME] = "\"Số 1".into(), woman(22), ("", "FIELD_INVALID"));
    // The name in a pre-Unicode encoding.
    let mut bytes = cells(&woman(23)).join(";").replace('\n', " ").into_bytes();
    let name = bytes.windows(2).position(|pair| pair == "ú".as_bytes()).unwrap();
    bytes.splice(name..name + 2, [0xFA]);
    bad.push((bytes, ("Họ tên", "NAME_CHARSET")));

    let mut file = File::default();
    let header = "\u{FEFF}Ghi chú;Số định danh;Họ tên;Ngày sinh;Giới tính;Mã xã;Địa chỉ;Số CMND\r\n";
    file.bytes.extend_from_slice(header.as_bytes());
    file.lines = 1;
    let mut index = 0;
    for (row, why) in &bad {
        for _ in 0..GOOD {
            file.row(cells(&person(index)).join(";").as_bytes(), None);
            index += 1;
        }
        file.row(row, Some(*why));
    }
    let folder = tempfile::tempdir().unwrap();
    let mapping = folder.path().join("mapping.toml");
    std::fs::write(&mapping, MAPPING).unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    file.import(&dev, &folder.path().join("people.csv"), &["--mapping", mapping.to_str().unwrap()]);
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn import_refuses_an_invalid_mapping_and_sends_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let [people, mapping] = ["people.csv", "mapping.toml"].map(|name| folder.path().join(name));
    std::fs::write(&people, "id;name\n1;2\n").unwrap();
    let import = |text: &str, options: &[&str]| {
        std::fs::write(&mapping, text).unwrap();
        // Nothing listens there, so any attempt to send would end with exit code 3.
        let fixed = ["import", "-e", "127.0.0.1:9", "--timeout", "0.3", people.to_str().unwrap()];
        run([&fixed, options].concat())
    };
    let by_mapping = ["--mapping", mapping.to_str().unwrap()];
    for (text, problem) in [
        ("[columns]\nid = \"shoe_size\"\n", "shoe_size"),
        ("delimiter = \";\"\n[columns]\nid = \"personal_id\"\n", "\"name\""),
        (
            "delimiter = \";\"\nignored = [\"name\"]\n[columns]\nid = \"personal_id\"\nborn = \"birth_date\"\n",
            "\"born\"",
        ),
        ("columns", "line 1"),
    ] {
        let (code, out, err) = import(text, &by_mapping);
        assert_eq!((code, out.as_str(), err.lines().count()), (2, "", 1), "{err}");
        assert!(err.contains(problem) && err.contains("mapping.toml"), "{err}");
    }
    let (code, _, err) = import("", &[]);
    assert_eq!((code, err.contains("--mapping")), (2, true), "{err}");
    let (code, help, _) = run(["import", "--help"]);
    assert!(code == 0 && help.contains("[columns]") && help.contains("birth_name.family"), "{help}");
}

#[test]
#[ignore = "slow"]
fn import_of_standard_input_writes_rejects_to_the_given_file_only() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let (file, rejects) = (folder.path().join("people.ndjson"), folder.path().join("rejects"));
    let text = format!("{}\n{{}}\n{}\n", person(0), person(1));
    std::fs::write(&file, &text).unwrap();
    let address = dev.address(0);
    let import = ["--json", "import", "-e", &address, "--name", "by-pipe"];
    for (created, existing) in [(2, 0), (0, 2)] {
        let mut command = dancu(import);
        command.arg("--rejects").arg(&rejects).arg("-").stdin(std::fs::File::open(&file).unwrap());
        // The second run has the same name, so the request table returns the results of the first run.
        let summary = json(&mut command, 1);
        assert_eq!(
            ["created", "existing", "rejected"].map(|count| summary[count].as_u64()),
            [Some(created), Some(existing), Some(1)]
        );
        let listed: Value = serde_json::from_str(&std::fs::read_to_string(&rejects).unwrap()).unwrap();
        assert_eq!(listed["line"], 2);
    }
    // An import cannot be resumed under the same name with different content, and the list of rejects must not overwrite the
    // input.
    std::fs::write(&file, format!("{}\n", person(2))).unwrap();
    let mut other = dancu(import);
    let (code, _, err) = ended(other.arg(&file).output().unwrap());
    assert_eq!(code, 2, "{err}");
    assert!(err.contains("Fix that"), "{err}");
    let mut over = dancu(["import", "-e", &address, "--check", "--rejects"]);
    let (code, _, err) = ended(over.arg(&file).arg(&file).output().unwrap());
    assert_eq!(code, 2, "{err}");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), format!("{}\n", person(2)));
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn import_of_a_later_list_shows_changes_before_writing_them() {
    const LIST: &str = "dates = [\"dd/mm/yyyy\"]\n[columns]\n\"Số định danh\" = \"personal_id\"\n\"Họ và tên\" = \"birth_name\"\n\
        \"Ngày sinh\" = \"birth_date\"\n\"Giới tính\" = \"gender\"\n\"SĐT\" = \"phone_numbers\"\n\"Số HSCT\" = \"residence_file_no\"\n";
    const HEADER: &str = "Số định danh;Họ và tên;Ngày sinh;Giới tính;SĐT;Số HSCT\n";
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let [file, mapping] = ["people.csv", "mapping.toml"].map(|name| folder.path().join(name));
    std::fs::write(&mapping, LIST).unwrap();
    let address = dev.address(0);
    let import = |rows: &str, options: &[&str], code: i32| {
        std::fs::write(&file, format!("{HEADER}{rows}")).unwrap();
        let mut command = dancu(["--json", "import", "-e", &address, "--mapping"]);
        json(command.arg(&mapping).arg(&file).args(options), code)
    };
    let counts = |summary: &Value| {
        ["created", "existing", "changed", "rejected"].map(|count| summary[count].as_u64().unwrap())
    };
    let january = "079090001511;Nguyễn Văn Lục;17/05/1990;Nam;;26113-000123\n079191001512;Trần Thị Hương;02/09/1991;Nữ;0987654321;\n\
        068090000111;K'Brơi;17/05/1990;Nam;;\n";
    let february = "079090001511;Nguyễn Văn Lực;17/05/1990;Nam;0912345678;\n079191001512;Trần Thị Hương;02/09/1991;Nữ;;\n\
        079092001513;Lê Văn Ba;03/04/1992;Nam;;\n";
    assert_eq!(counts(&import(january, &[], 0)), [3, 0, 0, 0]);

    // A row with fewer values than the record counts as existing. A row with a different name is reported as the same person.
    assert_eq!(counts(&import(february, &[], 1)), [1, 1, 0, 1]);
    let reject = std::fs::read_to_string(folder.path().join("people.csv.rejects.ndjson")).unwrap();
    assert!(reject.contains("registered already, with another birth_name, phone_numbers"), "{reject}");

    let shown = import(february, &["--existing", "replace"], 0);
    assert_eq!(
        (&shown["other"], &shown["fields"]),
        (&json!(1), &json!({ "birth_name": 1, "phone_numbers": 1 }))
    );
    let filled = import(february, &["--existing", "fill", "--apply"], 0);
    assert_eq!((counts(&filled), &filled["fields"]), ([0, 2, 1, 0], &json!({ "phone_numbers": 1 })));
    assert_eq!(counts(&import(february, &["--existing", "replace", "--apply"], 0)), [0, 2, 1, 0]);
    assert_eq!(counts(&import(february, &["--existing", "replace", "--apply"], 0)), [0, 3, 0, 0]);
    let person = json(&mut dancu(["--json", "person", "get", "-e", &address, "--id", "079090001511"]), 0);
    let person = &person["person"];
    assert_eq!(
        (&person["birth_name"]["given"], &person["residence_file_no"]),
        (&json!("Lực"), &json!("26113-000123"))
    );
    dev.interrupt();
}
