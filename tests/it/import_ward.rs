//! Tests importing the residents of a ward (an urban commune), from a list in the export format of the national population
//! system. A mapping file assigns each column of the list to a field of the record. The user has to review that file only once.
//! After that, a single command must import the whole list without duplicates, even if the import is rerun or interrupted.

use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use dancu::domain::population::Population;
use dancu_harness::TIMEOUT;
use dancu_harness::command::{dancu, ended, json, run};
use dancu_harness::dev::{Dev, signal};
use rustix::process::Signal;
use serde_json::{Value, json};

const HEADER: &str = "\"STT\",\"Họ và tên\",\"Ngày sinh\",\"Giới tính\",\"Số ĐDCN/\nCCCD/CMND\",\"Số HSCT\",\"Họ và tên chủ hộ\",\
    \"Nơi thường trú\",\"Nơi ở hiện tại\",\"Họ tên cha\",\"Họ tên mẹ\",\"Trạng thái NK quản lý đặc thù\",\n";

/// People in the list; every tenth is a child without a personal id.
const PEOPLE: usize = 600;

/// The list. Its ids have lost their leading zeros, and the header is repeated on each page. With `later`, all children have ids.
fn ward(later: bool) -> String {
    let families = ["NGUYỄN", "TRẦN", "LÊ", "PHẠM", "VŨ", "ĐẶNG", "BÙI"];
    let (men, women) = (["BÁ TÒNG", "VĂN DŨNG", "HỮU KHOA"], ["THỊ SEN", "NGỌC HƯƠNG", "THỊ LIỄU"]);
    let ethnicities = ["01-Kinh", "3111-Châu Ro", "99 – Khác", "00-Chưa có thông tin"];
    let mut list = "\u{FEFF}".to_owned();
    for n in 0..PEOPLE {
        if n % 200 == 0 {
            list += HEADER;
        }
        let (is_woman, is_child) = (n % 2 == 1, n % 10 == 9);
        let year = if is_child { 2015 } else { 1940 + n % 50 };
        let given = if is_woman { women[n / 7 % 3] } else { men[n / 7 % 3] };
        let born = match n % 15 {
            3 if !is_child => year.to_string(),
            4 if !is_child => format!("00/00/{year}"),
            _ => format!("{:02}/{:02}/{year}", 1 + n % 28, 1 + n / 28 % 12),
        };
        let century = usize::from(is_woman) + if is_child { 2 } else { 0 };
        let id = format!("75{century}{:02}{n:06}", year % 100);
        let id = if is_child && !later { "" } else { &id };
        writeln!(
            list,
            "{},\"{} {given}\",\"{born}\",\"{}\",{id},\"26113-{:06}\",\"x\",\"Tổ {}, Phường Suối Đá, Tỉnh Đồng Nai\",,\
             \"Chưa có thông tin\",\"MẸ {given}\",\"\",{}",
            n + 1,
            families[n % 7],
            if is_woman { "Nữ" } else { "Nam" },
            n / 4,
            n / 4 % 30,
            ethnicities[n % 4],
        )
        .unwrap();
    }
    list
}

fn counts(summary: &Value) -> Value {
    json!([summary["created"], summary["existing"], summary["changed"], summary["rejected"]])
}

#[test]
#[ignore = "slow"]
fn import_of_a_ward_adds_everyone_once() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let [file, mapping] = ["ward.csv", "ward.csv.mapping.toml"].map(|name| folder.path().join(name));
    let address = dev.address(0);
    let import = |list: String, options: &[&str]| {
        std::fs::write(&file, list).unwrap();
        json(dancu(["--json", "import", "-e", &address]).args(options).arg(&file), 0)
    };
    let looked = import(ward(false), &["--check"]);
    assert_eq!((&looked["checked"], &looked["passed_over"]), (&json!(PEOPLE), &json!(PEOPLE / 200 - 1)));
    let by_mapping = ["--mapping", mapping.to_str().unwrap()];
    assert_eq!(counts(&import(ward(false), &by_mapping)), json!([PEOPLE, 0, 0, 0]));
    // The same list with different line endings counts as a separate import of the same people.
    let saved_again = ward(false).replace('\n', "\r\n");
    assert_eq!(counts(&import(saved_again, &by_mapping)), json!([0, PEOPLE, 0, 0]));

    let later = [&by_mapping[..], &["--existing", "fill", "--apply"]].concat();
    let numbered = import(ward(true), &later);
    assert_eq!(counts(&numbered), json!([0, PEOPLE - PEOPLE / 10, PEOPLE / 10, 0]));
    assert_eq!(numbered["fields"], json!({ "personal_id": PEOPLE / 10 }));
    assert_eq!(counts(&import(ward(false), &by_mapping)), json!([0, PEOPLE, 0, 0]));
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn interrupted_import_reports_its_progress_and_continues() {
    const CHUNK: usize = 10;
    /// How many people are sent before Ctrl-C. This is more chunks than may be in flight, so some have been acknowledged.
    const SENT: usize = 6 * CHUNK;
    let population = Population::new(5);
    let people: Vec<String> = (0..)
        .take(SENT + 2 * CHUNK)
        .map(|index| json!(population.person(index)).to_string() + "\n")
        .collect();
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let address = dev.address(0);
    let import = |rejects: &Path| {
        let mut command = dancu(["--json", "import", "-e", &address, "--chunk", "10", "--name", "ward"]);
        command.arg("--rejects").arg(rejects).arg("-");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.spawn().unwrap()
    };
    let rejects = folder.path().join("rejects");
    let mut stopped = import(&rejects);
    let mut input = stopped.stdin.take().unwrap();
    input.write_all(people[..SENT].concat().as_bytes()).unwrap();
    // As soon as the first person is registered, the import is connected, and so handles Ctrl-C.
    let first = serde_json::from_str::<Value>(&people[0]).unwrap();
    let first = first["personal_id"].as_str().unwrap();
    let begun = Instant::now();
    while run(["person", "get", "-e", &address, "--id", first]).0 != 0 {
        assert!(begun.elapsed() < TIMEOUT, "nobody was added");
    }
    signal(&stopped, Signal::INT);
    let mut said = String::new();
    BufReader::new(stopped.stderr.as_mut().unwrap()).read_line(&mut said).unwrap();
    assert!(said.contains("stopping"), "{said}");
    input.write_all(people[SENT..SENT + CHUNK].concat().as_bytes()).unwrap();
    drop(input);
    let (code, summary, _) = ended(stopped.wait_with_output().unwrap());
    let summary: Value = serde_json::from_str(&summary).unwrap();
    assert_eq!((code, &summary["stopped"], &summary["created"]), (130, &json!(true), &json!(SENT)));

    let mut whole = import(&rejects);
    whole.stdin.take().unwrap().write_all(people.concat().as_bytes()).unwrap();
    let (code, summary, err) = ended(whole.wait_with_output().unwrap());
    assert_eq!(code, 0, "{err}");
    let summary: Value = serde_json::from_str(&summary).unwrap();
    assert_eq!(counts(&summary), json!([2 * CHUNK, SENT, 0, 0]));
    dev.interrupt();
}
