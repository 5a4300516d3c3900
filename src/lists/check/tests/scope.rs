//! `same` never stands for more than was compared.

use dancu_proto::registry::Person;
use dancu_testkit::workbooks::{book, sheet};
use dancu_ui::language::Language;
use serde_json::{Value, json};

use super::registry::{Memory, Setup};
use super::{Desk, HEADER, HOAN_KIEM, dead, expect, result, woman};
use crate::check::{Finding, Outcome, Summary};

const KIM: &str = "001177000051,Hồ Kim,23/08/1977";

fn people() -> Vec<Person> {
    let documents = |insurance: &str, tax: &str| json!({ "credentials": [{ "type": "social_insurance", "number": insurance }, { "type": "tax_code", "number": tax }] });
    vec![
        woman("001177000051", "Hồ Kim", "1977-08-23", documents("0111222333", "8011122233")),
        woman("001178000052", "Hồ Ngân", "1978-08-23", documents("0144555666", "8044455566")),
        woman("001140000053", "Hồ Tý", "1940-08-23", dead()),
        woman(
            "001141000054",
            "Hồ Sửu",
            "1941",
            json!({ "permanent_residence": { "unit_code": "01", "unit_edition": "v34" } }),
        ),
    ]
}

/// The first finding with an outcome.
fn first(summary: &Summary, outcome: Outcome) -> &Finding {
    &summary.outcomes().find(|(found, ..)| *found == outcome).unwrap().2[0]
}

#[tokio::test]
async fn numbers_of_documents_are_compared() {
    let header = "Số CCCD,Họ và tên,Ngày sinh,Mã số BHXH,Mã số thuế";
    let rows = [
        (format!("{KIM},0111222333,8011122233"), "same"),
        (format!("{KIM},,001177000051"), "same"),
        (format!("{KIM},0144555666,"), "differs document_of_another"),
        (format!("{KIM},,8044455566"), "differs document_of_another"),
        (format!("{KIM},,001178000052"), "differs document_of_another"),
        (format!("{KIM},0111222333,8099988877"), "differs unknown_document"),
        (",Hồ Kim,23/08/1977,0111222333,8044455566".to_owned(), "differs document_of_another"),
        (",Hồ Kim,23/08/1977,0177888999,".to_owned(), "differs found_by_name unknown_document"),
    ];
    for forbidden in [&[][..], &["personal_id"][..]] {
        expect(&Memory::new(Setup { forbidden, ..Setup::default() }, people()), header, &rows).await;
    }
    let (summary, rows) =
        Desk::csv(header, &[&rows[5].0]).check(&Memory::new(Setup::default(), people())).await;
    assert_eq!(
        [&rows[0]["verdicts"]["social_insurance"], &rows[0]["verdicts"]["tax_code"]],
        ["same", "different"]
    );
    assert_eq!(first(&summary, Outcome::Differs).marked, [4]);
}

#[tokio::test]
async fn every_filled_column_is_accounted_for() {
    let header = "Số CCCD,Họ và tên,Ngày sinh,Giới tính,Mã số thuế,Tổ sản xuất,Số điện thoại,Ký nhận";
    let desk = Desk::csv(header, &[format!("{KIM},Nữ,8011122233,Tổ may,0912345678,")]);
    let expected = ["Giới tính", "Mã số thuế", "Tổ sản xuất", "Số điện thoại"];
    for is_old in [false, true] {
        let setup = Setup { forbidden: &["gender", "tax_code", "personal_id"], is_old, ..Setup::default() };
        let registry = Memory::new(setup, people());
        let preview = desk.prepare(&registry).await.preview().remove(0).rows;
        let announced = preview.iter().filter(|row| row[2].starts_with("not compared")).count();
        assert_eq!((preview.len(), announced), (7, if is_old { 3 } else { 4 }), "{preview:?}");
        let (summary, _) = desk.check(&registry).await;
        assert_eq!(summary.not_compared(), expected);
        let unread = summary.json("".as_ref())["unread_columns"].clone();
        assert_eq!(
            unread.as_array().unwrap().iter().map(|column| &column["column"]).collect::<Vec<_>>(),
            expected
        );
        assert!(unread[1]["why"].as_str().unwrap().contains("policies"));
    }
}

#[tokio::test]
async fn value_that_was_compared_only_in_part_says_so() {
    let registry = Memory::new(Setup::default(), people());
    let rows = [
        (format!("{KIM},Nữ,\"Xã Chưa Từng Có, Hà Nội\""), "partly_compared only_province"),
        (format!("{KIM},Nữ,\"Số 9, Phường Hoàn Kiếmm Mới, Hà Nội\""), "partly_compared only_province"),
        (format!("{KIM},Nữ,\"Xã Chưa Từng Có, Đà Nẵng\""), "differs"),
        ("001141000054,Hồ Sửu,15/05/1941,Nữ,".to_owned(), "same only_part_of_date"),
        ("001177000051,Hồ Kim,1977,Nữ,".to_owned(), "same partial_date"),
        ("001177000051,Hồ Kim,08/1977,Nữ,".to_owned(), "same partial_date"),
        ("001141000054,Hồ Sửu,1941,Nữ,\"Phường Ba Đình, Hà Nội\"".to_owned(), "partly_compared not_known"),
        ("001177000051,,,,".to_owned(), "not_compared"),
    ];
    expect(&registry, HEADER, &rows).await;
}

#[tokio::test]
async fn unreadable_cell_hides_nothing_and_counts_only_if_it_would_be_compared() {
    let rows = [
        "001140000053,Hồ Tý,31/02/1940,Nữ,20/05/2021",
        "001178000052,Hồ Ngân,30/02/1978,Nữ,20/05/2021",
        "001177000051,Hồ Kim,23/08/1977,Nữ,32/13/2021",
        "001141000054,Hồ Sửu,1941,Nữ,20/05/2021",
    ];
    let desk = Desk::csv("Số CCCD,Họ và tên,Ngày sinh,Giới tính,Ngày cấp", &rows);
    let (summary, rows) = desk.check(&Memory::new(Setup::default(), people())).await;
    let expected =
        ["dead_or_missing unreadable_cell", "unreadable unreadable_cell", "same unreadable_cell", "same"];
    assert_eq!(rows.iter().map(result).collect::<Vec<_>>(), expected);
    let finding = first(&summary, Outcome::DeadOrMissing);
    assert_eq!(finding.marked, [2]);
    let note = finding.note_message().render(Language::Vi);
    assert!(note.contains("; Ngày sinh: ") && !note.contains("DECEASED"), "{note}");
}

#[tokio::test]
async fn node_that_reports_no_standing_gives_no_same() {
    let registry = Memory::new(Setup { is_old: true, ..Setup::default() }, people());
    let desk =
        Desk::csv("Số CCCD,Họ và tên,Ngày sinh", &[KIM, "001140000053,Hồ Tý,1940", ",Hồ Ngân,23/08/1978"]);
    let (summary, rows) = desk.check(&registry).await;
    assert!(
        rows.iter()
            .all(|row| row["result"] == "partly_compared" && result(row).ends_with("standing_unknown")),
        "{rows:?}"
    );
    assert!(!summary.agrees() && summary.warnings()[0].contains("NOT CHECKED"));
    assert_eq!(summary.json("".as_ref())["standing_not_checked"], 3);
}

#[tokio::test]
async fn standing_is_compared_with_the_status_that_the_list_states() {
    let registry = Memory::new(Setup { forbidden: &["physical_status"], ..Setup::default() }, people());
    for (person, stated, expected) in [
        (0, json!("alive"), "same"),
        (0, json!("deceased"), "differs"),
        (2, Value::Null, "dead_or_missing"),
        (2, json!("alive"), "dead_or_missing"),
        (2, json!("deceased"), "same"),
        (2, json!("missing"), "differs"),
    ] {
        let mut row = json!(people()[person]);
        row["physical_status"] = if stated.is_null() { Value::Null } else { json!({ "kind": stated }) };
        assert_eq!(
            Desk::with("list.ndjson", format!("{row}\n")).results(&registry).await,
            [expected],
            "{row}"
        );
    }
}

#[tokio::test]
async fn every_sheet_is_checked_or_named() {
    let texts = |row: &'static str| row.split(',').collect::<Vec<_>>();
    let of = |row| sheet(&[("", &texts("Số CCCD,Họ và tên,Ngày sinh")[..]), ("", &texts(row)[..])]);
    let notes = sheet(&[("", &["Hướng dẫn"][..])]);
    let workbook =
        book(&[("Tổ 1", of(KIM)), ("Ghi chú", notes), ("Tổ 2", of("001140000053,Hồ Tý,23/08/1940"))]);
    let (summary, _) =
        Desk::with("list.xlsx", workbook).check(&Memory::new(Setup::default(), people())).await;
    let json = summary.json("".as_ref());
    assert_eq!(json["outcomes"], json!({ "same": 1, "dead_or_missing": 1 }));
    let skipped = json["sheets"].as_array().unwrap().iter().map(|sheet| !sheet["skipped"].is_null());
    assert_eq!(skipped.collect::<Vec<_>>(), [false, true, false]);
    assert!(summary.account()[1].heading.starts_with("Sheet \"Ghi chú\": not checked"));
}

#[tokio::test]
async fn number_without_name_and_birth_date_is_not_same() {
    let rows = [
        ("001177000051,,,Nữ,".to_owned(), "partly_compared only_number"),
        ("001177000051,Không rõ,không rõ,Nữ,".to_owned(), "partly_compared only_number"),
        (format!("001177000051,,,,{HOAN_KIEM}"), "partly_compared only_number"),
        ("001177000051,,1977,Nữ,".to_owned(), "partly_compared partial_date only_number"),
        ("001177000051,,23/08/1977,Nữ,".to_owned(), "same"),
    ];
    expect(&Memory::new(Setup::default(), people()), HEADER, &rows).await;
}

#[tokio::test]
async fn honorific_is_ignored_and_two_ids_in_a_cell_are_unreadable() {
    let names = [("001177000051", "Hồ Thị Kim"), ("001177000052", "Ông Văn Thị Hà")];
    let people = names.map(|(id, name)| woman(id, name, "1977-08-23", Value::Null));
    let rows = [
        ("001177000051,Bà Hồ Thị Kim,1977,,", "same partial_date remark"),
        ("001177000052,Ông Văn Thị Hà,1977,,", "same partial_date"),
        ("001177000051 001177000052,Hồ Thị Kim,23/08/1977,,", "unreadable unreadable_cell"),
        ("\"001177000051\n001177000052\",Hồ Thị Kim,23/08/1977,,", "unreadable unreadable_cell"),
    ];
    expect(&Memory::new(Setup::default(), people.to_vec()), HEADER, &rows).await;
}

#[tokio::test]
async fn list_with_a_person_who_was_passed_over_does_not_agree() {
    let desk = Desk::csv("001140000053,Hồ Tý,1940", &["Số CCCD,Họ và tên,Ngày sinh", KIM]);
    let (summary, _) = desk.check(&Memory::new(Setup::default(), people())).await;
    let json = summary.json("".as_ref());
    assert_eq!((&json["outcomes"], &json["sheets"][0]["missed_lines"]), (&json!({ "same": 1 }), &json!([1])));
    assert!(!summary.agrees() && summary.warnings()[0].contains("NOT CHECKED: 1."));
}
