//! Tests `dancu check`, which compares a list of people with the registry. The test puts errors into the list, and the command
//! must find all of them, with no false positives.

use std::path::Path;

use dancu_harness::command::{dancu, json as json_of, run};
use serde_json::{Value, json};

use crate::register_tools::{Clerk, two_clerks};

/// Imports synthetic people and returns them as they appear in the file.
pub fn population(clerk: &Clerk, folder: &Path) -> Vec<Value> {
    let file = folder.join("people.ndjson");
    let file = file.to_str().unwrap();
    let (code, _, err) = run(["generate", "--count", "400", "--seed", "7", "--output", file]);
    assert_eq!(code, 0, "{err}");
    clerk.does(&["import", file]);
    std::fs::read_to_string(file).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// An error to plant in a list: the field and its replacement value, then the expected result and the fields expected to differ.
type Planted = (&'static str, fn(&Value) -> Value, &'static str, &'static [&'static str]);

fn unit(code: &str) -> Value {
    json!({ "unit_code": code, "unit_edition": "v34" })
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// A number with another last digit.
fn mistyped(old: &Value) -> Value {
    let (start, last) = text(old).split_at(11);
    json!(format!("{start}{}", if last == "0" { 5 } else { 0 }))
}

const PLANTED: [Planted; 50] = [
    ("birth_name.given", |_| json!("Khác"), "differs", &["full_name"]),
    ("birth_name.given", |old| json!(format!("{}a", text(old))), "differs", &["full_name"]),
    ("birth_name.given", |old| json!(text(old).to_uppercase()), "same", &[]),
    ("birth_name.given", |old| json!(format!(" {} ", text(old))), "same", &[]),
    ("birth_name.family", |_| json!("Khác"), "differs", &["full_name"]),
    ("birth_name.family", |old| json!(text(old).to_lowercase()), "same", &[]),
    ("birth_name.middle", |_| json!(""), "differs", &["full_name"]),
    ("birth_name.middle", |_| json!("Thêm Chữ"), "differs", &["full_name"]),
    ("birth_name", |_| Value::Null, "same", &[]),
    ("birth_date", |_| json!("1911-11-11"), "differs", &["birth_date"]),
    ("birth_date", |_| json!("1911-11"), "differs", &["birth_date"]),
    ("birth_date", |_| json!("1911"), "differs", &["birth_date"]),
    ("birth_date", |_| json!("1990-13-40"), "unreadable", &[]),
    ("birth_date", |old| json!(text(old)[..4]), "same", &[]),
    ("birth_date", |old| json!(text(old)[..7]), "same", &[]),
    ("birth_date", |_| json!("17.5.1990"), "unreadable", &[]),
    ("birth_date", |_| Value::Null, "same", &[]),
    ("personal_id", mistyped, "differs", &["personal_id"]),
    ("personal_id", |old| json!(text(old)[1..]), "unreadable", &[]),
    ("personal_id", |_| Value::Null, "same", &[]),
    ("old_id_numbers", |_| json!(["999999999"]), "differs", &["old_id_number"]),
    ("old_id_numbers", |old| json!([old[0], "999999999"]), "differs", &["old_id_number"]),
    ("old_id_numbers", |_| json!(["99"]), "unreadable", &[]),
    ("permanent_residence", |_| unit("04"), "differs", &["permanent_residence"]),
    ("permanent_residence", |_| unit("00004"), "differs", &["permanent_residence"]),
    ("permanent_residence", |_| json!({ "country": "FR" }), "differs", &["permanent_residence"]),
    ("permanent_residence.detail", |_| json!("another spelling of the street"), "same", &[]),
    ("current_residence", |_| unit("04"), "differs", &["current_residence"]),
    (
        "current_residence",
        |_| json!({ "country": "FR", "detail": "Lyon" }),
        "differs",
        &["current_residence"],
    ),
    ("place_of_origin", |_| unit("04"), "differs", &["place_of_origin"]),
    ("birth_place", |_| unit("04"), "differs", &["birth_place"]),
    ("birth_registration_place", |_| unit("04"), "differs", &["birth_registration_place"]),
    ("nationalities", |_| json!(["FR"]), "differs", &["nationality"]),
    ("nationalities", |_| json!(["VN", "FR"]), "differs", &["nationality"]),
    ("ethnicity", |_| json!("02"), "differs", &["ethnicity"]),
    ("religion", |_| json!("05"), "differs", &["religion"]),
    ("religion", |_| Value::Null, "same", &[]),
    ("blood_type", |old| json!(if old == "ab" { "o" } else { "ab" }), "differs", &["blood_type"]),
    ("marital_status", |_| json!("divorced_or_widowed"), "differs", &["marital_status"]),
    ("marital_status", |_| json!("single"), "unreadable", &[]),
    ("residence_file_no", |_| json!("HS1"), "differs", &["residence_file_no"]),
    ("household_role", |_| json!("unrelated"), "differs", &["household_role"]),
    ("household_role", |_| Value::Null, "same", &[]),
    ("physical_status", |_| json!({ "kind": "deceased" }), "differs", &["physical_status"]),
    ("physical_status", |_| json!({ "kind": "missing" }), "differs", &["physical_status"]),
    ("physical_status", |_| Value::Null, "same", &[]),
    ("phone_numbers", |_| json!(["0900000000"]), "same", &[]),
    ("gender", |_| json!("nobody"), "unreadable", &[]),
    ("gender", |old| json!(if old == "male" { "female" } else { "male" }), "differs", &["gender"]),
    ("unknown_field", |_| json!(1), "unreadable", &[]),
];

/// The value at a path.
fn at<'p>(person: &'p mut Value, field: &str) -> &'p mut Value {
    match field.split_once('.') {
        Some((part, field)) => &mut person[part][field],
        None => &mut person[field],
    }
}

#[test]
#[ignore = "slow"]
fn check_finds_each_planted_error_without_false_positives() {
    let (folder, dev, here, there) = two_clerks();
    let mut people = population(&here, folder.path());
    let is_usual = |person: &Value| {
        person["physical_status"]["kind"] == "alive"
            && person["birth_date"].as_str().unwrap().len() == 10
            && person["ethnicity"] == "01"
            && person["religion"] == "00"
            && person["marital_status"] != "divorced_or_widowed"
            && person["household_role"] != "unrelated"
    };
    let mut usual: Vec<usize> = (0..people.len()).filter(|at| is_usual(&people[*at])).collect();
    let mut expected = vec![("same", &[][..]); people.len()];
    for (field, error, result, differing) in PLANTED {
        let has_value =
            |person: &usize| field == "unknown_field" || !at(&mut people[*person], field).is_null();
        let person = usual.remove(usual.iter().position(has_value).unwrap());
        let value = at(&mut people[person], field);
        *value = error(value);
        expected[person] = (result, differing);
    }
    // Five cases: someone else's id, a replaced id, a death that the list does not reflect, an unknown person, and an invalid
    // name.
    let [holder, other, renewed, dead, nobody, nameless] = [(); 6].map(|()| usual.pop().unwrap());
    people[other]["personal_id"] = people[holder]["personal_id"].clone();
    let old = people[renewed]["personal_id"].as_str().unwrap().to_owned();
    let new = here.does(&["uin", "reissue", "--id", &old, "--place", "024"])["new_personal_id"].clone();
    let id = people[dead]["personal_id"].as_str().unwrap().to_owned();
    here.does(&["event", "death", "--id", &id, "--on", "05/06/2026"]);
    let stated = ["personal_id", "birth_name", "birth_date"];
    people[dead].as_object_mut().unwrap().retain(|field, _| stated.contains(&field.as_str()));
    for (person, given) in [(nobody, "Ai"), (nameless, "<Ai>")] {
        people[person] =
            json!({ "birth_name": { "family": "Không", "given": given }, "birth_date": "1911-11-11" });
    }
    for (person, result) in [
        (other, "other_person"),
        (renewed, "cancelled_number"),
        (dead, "dead_or_missing"),
        (nobody, "not_found"),
        (nameless, "not_found"),
    ] {
        expected[person] = (result, &[]);
    }

    let list = folder.path().join("list.ndjson");
    let text: String = people.iter().map(|person| format!("{person}\n")).collect();
    std::fs::write(&list, text).unwrap();
    let summary = there.ends(1, &["check", list.to_str().unwrap()]);
    assert_eq!((&summary["rows"], &summary["agrees"]), (&json!(people.len()), &json!(false)));
    let copy = std::fs::read_to_string(folder.path().join("list.checked.ndjson")).unwrap();
    let mut wrong = Vec::new();
    for (row, (result, differing)) in copy.lines().zip(&expected) {
        let row: Value = serde_json::from_str(row).unwrap();
        let verdicts = row["verdicts"].as_object().unwrap().iter();
        let found: Vec<&str> =
            verdicts.filter(|(_, verdict)| **verdict == "different").map(|(name, _)| name.as_str()).collect();
        let is_right =
            row["result"] == *result && (found == *differing || differing.is_empty() && *result != "same");
        if !is_right {
            wrong.push(format!(
                "{} {} {found:?} {} instead of {result} {differing:?}",
                row["line"], row["result"], row["note"]
            ));
        }
    }
    assert_eq!(wrong, Vec::<String>::new());
    let renewed: Value = serde_json::from_str(copy.lines().nth(renewed).unwrap()).unwrap();
    assert_eq!(renewed["note"].as_str().unwrap().split(';').next(), new.as_str());
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn check_writes_table_output_for_table_input() {
    let (folder, dev, here, _) = two_clerks();
    let people = population(&here, folder.path());
    let mut text = "Số định danh,Họ và tên,Ngày sinh,Ghi chú\n".to_owned();
    let alive = people.iter().filter(|person| person["physical_status"]["kind"] == "alive");
    for (at, person) in alive.take(30).enumerate() {
        let part = |part: &str| person["birth_name"][part].as_str().unwrap_or_default();
        let name = if at == 3 {
            "Người Khác".to_owned()
        } else {
            ["family", "middle", "given"].map(part).join(" ")
        };
        let (id, born) = (person["personal_id"].as_str().unwrap(), person["birth_date"].as_str().unwrap());
        text += &format!("{id},{name},{born},=1+1\n");
    }
    let list = folder.path().join("list.csv");
    std::fs::write(&list, &text).unwrap();
    let list = list.to_str().unwrap();
    let first = here.ends(1, &["check", list]);
    assert_eq!(first["outcomes"], json!({ "same": 29, "differs": 1 }));
    let copy = std::fs::read_to_string(folder.path().join("list.checked.csv")).unwrap();
    let rows: Vec<&str> = copy.lines().collect();
    assert_eq!(rows.len(), 31);
    assert!(rows[0].ends_with("Ghi chú") && first["unread_columns"][0]["column"] == "Ghi chú", "{copy}");
    assert!(
        rows[0].starts_with("Số định danh,Họ và tên,Ngày sinh,Ghi chú,dancu: result,dancu: note,"),
        "{copy}"
    );
    assert!(
        rows[4].contains(",=1+1,differs,")
            && rows[4].contains(",different,same")
            && rows[5].contains(",same,,same,same"),
        "{copy}"
    );

    // The output workbook is itself a valid list, with the same people and the same errors.
    let book = folder.path().join("copy.xlsx");
    let book = book.to_str().unwrap();
    here.ends(1, &["check", list, "--output", book]);
    let second = here.ends(1, &["check", book]);
    assert_eq!(second["outcomes"], first["outcomes"]);

    // A column that cannot be compared is reported.
    let id = people[0]["personal_id"].as_str().unwrap();
    let streets = folder.path().join("streets.csv");
    std::fs::write(&streets, format!("Số định danh,Nơi thường trú\n{id},Số 5\n")).unwrap();
    let streets = streets.to_str().unwrap();
    let unread = here.ends(1, &["check", streets])["unread_columns"].clone();
    assert_eq!((unread.as_array().unwrap().len(), &unread[0]["column"]), (1, &json!("Nơi thường trú")));
    assert!(here.shows(1, &["check", streets]).contains(unread[0]["why"].as_str().unwrap()));

    here.fails(2, &["check", list, "--output", list], "is the list itself");
    here.fails(2, &["check", list, "--output", "copy.pdf"], ".xlsx, .csv or .ndjson");
    here.fails(2, &["check", "/dev/null"], "save it as a file");
    dev.interrupt();
}

/// A script gets no question: an undecided column keeps a check from succeeding and an import from writing.
#[test]
fn undecided_column_fails_a_script_until_it_is_answered() {
    let (folder, dev, here, _) = two_clerks();
    let write = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).to_str().unwrap().to_owned()
    };
    let list = write("list.csv", "Họ tên,Ngày sinh,CCCD,Diện\nTrần Văn An,17/05/1950,001050700011,Nam\n");
    let (code, shown, err) = run(["import", "--check", &list]);
    assert!(code == 2 && shown.contains("UNDECIDED") && err.contains("undecided: \"Diện\""), "{shown}{err}");
    here.fails(2, &["import", "--mapping", &format!("{list}.mapping.toml"), &list], "nothing was imported");
    assert_eq!(here.ends(1, &["check", &list])["outcomes"], json!({ "not_found": 1 }));

    let answers = write("answers.toml", "[answers]\n\"Diện\" = \"gender\"\n");
    assert_eq!(here.does(&["import", "--mapping", &answers, &list])["created"], 1);
    let summary = here.ends(1, &["check", &list]);
    assert_eq!(
        (&summary["outcomes"], &summary["undecided_columns"]),
        (&json!({ "same": 1 }), &json!(["Diện"]))
    );
    assert_eq!(here.does(&["check", "--mapping", &answers, &list])["cells"]["gender"]["same"], 1);
    dev.interrupt();
}

/// A policy that grants tokens, and the agencies that use it.
fn shops(policies: &str) -> String {
    let agency =
        |id: &str| format!("[[agency]]\nid = \"{id}\"\nname = \"a shop\"\npolicies = [{policies}]\n");
    format!(
        "[[policy]]\nname = \"know-again\"\nlaw = \"contract\"\npurposes = [\"sale\"]\nlegal_bases = [\"contract\"]\n\
         verify = [\"full_name\", \"birth_date\"]\noperations = [\"token\"]\n{}{}",
        agency("SHOP1"),
        agency("SHOP2"),
    )
}

/// An agency that stores tokens checks its customers by token, and learns which tokens do not resolve.
#[test]
#[ignore = "slow"]
fn check_identifies_people_by_token() {
    let (folder, dev, here, there) = two_clerks();
    let at = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let policies = at("policy.toml");
    let license = |names: &str| {
        std::fs::write(&policies, shops(names)).unwrap();
        here.does(&["policy", "apply", &policies]);
    };
    license("\"know-again\"");
    let certificates = dev.folder("tls").ancestors().nth(2).unwrap().to_str().unwrap().to_owned();
    let check = |shop: &str, code: i32, list: &str, copy: &str| {
        let tls = format!("{certificates}/clients/agency-{shop}");
        let context = ["--tls", &tls, "--purpose", "sale", "--basis", "contract"];
        there.ends(code, &[&["check", list, "--output", copy], &context[..]].concat())
    };
    let mut people = population(&here, folder.path());
    people.retain(|person| person["physical_status"]["kind"] == "alive" && !person["personal_id"].is_null());
    people.truncate(6);
    let name = |person: &Value| {
        let parts = ["family", "middle", "given"].map(|part| person["birth_name"][part].as_str());
        parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    };

    // The first check is by personal id, and its output contains the tokens.
    let numbers = at("numbers.ndjson");
    let stated = ["personal_id", "birth_name", "birth_date"];
    let known = people.iter().map(|person| {
        let mut person = person.clone();
        person.as_object_mut().unwrap().retain(|field, _| stated.contains(&field.as_str()));
        format!("{person}\n")
    });
    std::fs::write(&numbers, known.collect::<String>()).unwrap();
    let [mine, theirs] = ["SHOP1", "SHOP2"].map(|shop| {
        json_of(&mut dancu(["--json", "certs", "issue", "--folder", &certificates, "agency", shop]), 0);
        let copy = at(&format!("{shop}.ndjson"));
        check(shop, 0, &numbers, &copy);
        let token = |row: &str| {
            let row: Value = serde_json::from_str(row).unwrap();
            row["token"].as_str().unwrap().to_owned()
        };
        std::fs::read_to_string(copy).unwrap().lines().map(token).collect::<Vec<_>>()
    });

    let rows = [
        (mine[0].clone(), name(&people[0]), "same"),
        (mine[1].to_uppercase(), name(&people[1]), "same"),
        (mine[2].clone(), "Người Khác".to_owned(), "differs"),
        (theirs[3].clone(), name(&people[3]), "unknown_token"),
        (mine[4][..20].to_owned(), name(&people[4]), "unknown_token"),
        ("khách hàng 5".repeat(30), name(&people[5]), "unknown_token"),
    ];
    let (list, book, again) = (at("customers.csv"), at("customers.xlsx"), at("again.csv"));
    let lines = rows.iter().zip(&people).map(|((token, name, _), person)| {
        format!("{token},{name},{}\n", person["birth_date"].as_str().unwrap())
    });
    std::fs::write(&list, format!("Mã thay thế,Họ và tên,Ngày sinh\n{}", lines.collect::<String>())).unwrap();
    let expected = json!({ "unknown_token": 3, "differs": 1, "same": 2 });
    assert_eq!(check("SHOP1", 1, &list, &book)["outcomes"], expected);
    // The output is a workbook with tokens.
    assert_eq!(check("SHOP1", 1, &book, &again)["outcomes"], expected);
    let copy = std::fs::read_to_string(&again).unwrap();
    for (line, (token, _, result)) in copy.lines().skip(1).zip(&rows) {
        let says_why = line.contains("not a token of this agency") || line.contains("at most");
        assert!(line.starts_with(token.as_str()) && line.contains(&format!(",{result},")), "{line}");
        assert_eq!(says_why, *result == "unknown_token", "{line}");
    }

    // Ending an agency's authorization invalidates all its tokens.
    license("");
    license("\"know-again\"");
    assert_eq!(check("SHOP1", 1, &list, &again)["outcomes"], json!({ "unknown_token": 6 }));
    dev.interrupt();
}

/// A bank checks a list whose ids have shifted against the names, insists, and is locked out until an operator lifts its attempts.
#[test]
#[ignore = "slow"]
fn shifted_list_is_stopped_and_its_failed_attempts_can_be_lifted() {
    let (folder, dev, here, there) = two_clerks();
    let write = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).to_str().unwrap().to_owned()
    };
    let policy = "[[policy]]\nname = \"kyc\"\nlaw = \"law\"\npurposes = [\"kyc\"]\nlegal_bases = [\"law\"]\n\
        verify = [\"full_name\", \"birth_date\"]\npapers = [\"passport\"]\n\
        [[agency]]\nid = \"BANK\"\nname = \"a bank\"\npolicies = [\"kyc\"]\nguesses_per_person = 1\n";
    here.does(&["policy", "apply", &write("policy.toml", policy)]);
    let certificates = dev.folder("tls").ancestors().nth(2).unwrap().to_str().unwrap().to_owned();
    json_of(&mut dancu(["--json", "certs", "issue", "--folder", &certificates, "agency", "BANK"]), 0);
    let tls = format!("{certificates}/clients/agency-BANK");
    let bank = there.with(["--tls", &tls, "--purpose", "kyc", "--basis", "law"]);
    let mut people = population(&here, folder.path());
    people.retain(|person| person["physical_status"]["kind"] == "alive" && !person["personal_id"].is_null());
    let list = |shift: usize| {
        let row = |row: usize| {
            let (person, id) = (&people[row], text(&people[(row + shift) % 50]["personal_id"]));
            let name = ["family", "middle", "given"]
                .map(|part| person["birth_name"][part].as_str().unwrap_or_default());
            format!("{id},{},{},01{:08}\n", name.join(" "), text(&person["birth_date"]), 12_345_678 + row)
        };
        let rows: String = (0..50).map(row).collect();
        write(&format!("{shift}.csv"), &format!("Số CCCD,Họ và tên,Ngày sinh,Mã số BHXH\n{rows}"))
    };
    for shifted in [list(1), list(2)] {
        let (code, out, err) = run(bank.arguments(&["check", &shifted]));
        assert!(out.contains("not compared: the agency's policies do not permit it"), "{out}");
        if shifted.ends_with("1.csv") {
            assert!(code == 2 && err.contains("--keep-going"), "{out}{err}");
        }
        bank.ends(1, &["check", &shifted, "--keep-going"]);
    }
    assert!(bank.ends(1, &["check", &list(0)])["outcomes"]["refused"].as_u64() > Some(40));
    here.does(&["policy", "lift", "BANK", "--everyone", "--until", "2020-01-31", "--because", "too early"]);
    bank.ends(1, &["check", &list(0)]);
    here.does(&[
        "policy",
        "lift",
        "BANK",
        "--everyone",
        "--from",
        "2020-01-31",
        "--because",
        "a damaged list",
    ]);
    assert_eq!(bank.does(&["check", &list(0)])["outcomes"], json!({ "same": 50 }));
    dev.interrupt();
}
