//! Every person of a row is checked, and a column in doubt prevents agreement.

use dancu_testkit::workbooks::{book, sheet};
use serde_json::{Value, json};

use super::registry::Setup;
use super::{AN, BINH, Desk, HAI, LAN, MAI, OANH, result, six};
use crate::check::{Check, Ending, List};

/// The result of each row, followed by those of its people, and the undecided columns.
async fn outcomes(header: &str, rows: &[String]) -> (Vec<String>, Value) {
    let (summary, rows) = Desk::csv(header, rows).check(&six(Setup::default())).await;
    let words = |row: &Value| {
        let all = std::iter::once(row).chain(row["people"].as_array().into_iter().flatten());
        all.map(|it| it["result"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
    };
    let undecided = summary.json("".as_ref())["undecided_columns"].clone();
    assert_eq!(summary.agrees(), undecided == json!([]) && rows.iter().all(|row| row["result"] == "same"));
    (rows.iter().map(words).collect(), undecided)
}

fn without_birth(person: &str) -> String {
    person.split('|').step_by(2).collect::<Vec<_>>().join("|")
}

#[tokio::test]
async fn beneficiary_and_account_holder_are_both_checked() {
    let rows = [(AN, AN), (BINH, HAI), (MAI, OANH), (LAN, HAI)]
        .map(|(one, holder)| format!("{one}|{}", without_birth(holder)));
    for header in [
        "Họ tên người có công|Ngày sinh|Số CCCD|Tên chủ tài khoản|Số CCCD chủ tài khoản",
        "Họ tên chủ rừng|Ngày sinh|CCCD|Tên người thụ hưởng|CCCD",
        "Bên giao|Ngày sinh|Số hiệu|Bên nhận|Số hiệu",
    ] {
        let expected = [
            "same same same",
            "dead_or_missing dead_or_missing same",
            "dead_or_missing same dead_or_missing",
            "same same same",
        ];
        assert_eq!(
            outcomes(header, &rows).await,
            (expected.map(str::to_owned).to_vec(), json!([])),
            "{header}"
        );
    }
}

#[tokio::test]
async fn bride_and_groom_are_both_checked() {
    let rows = [format!("{HAI}|{LAN}"), format!("{AN}|{OANH}")];
    for header in [
        "Họ tên bên nam|Ngày sinh|CCCD|Họ tên bên nữ|Ngày sinh|CCCD",
        "Họ tên chồng|Ngày sinh chồng|CCCD chồng|Họ tên vợ|Ngày sinh vợ|CCCD vợ",
        "Bên nam|||Bên nữ||\nHọ tên|Ngày sinh|CCCD|Họ tên|Ngày sinh|CCCD",
        "Họ tên|Ngày sinh|CCCD|Họ tên|Ngày sinh|CCCD",
    ] {
        let (results, undecided) = outcomes(header, &rows).await;
        assert_eq!(
            (results.join(", "), undecided),
            ("same same same, dead_or_missing same dead_or_missing".to_owned(), json!([])),
            "{header}"
        );
    }
}

#[tokio::test]
async fn column_of_personal_ids_is_looked_up_whatever_its_header() {
    for header in [
        "HỌ TÊN|SỐ ĐKSH|SỐ CP",
        "Cổ đông|SỐ ĐKSH|SỐ CP",
        "Họ tên|Số tài khoản|Số dư",
        "Họ tên|Số điện thoại|Số dư",
    ] {
        let rows = [AN, BINH].map(|person| format!("{}|1000", without_birth(person)));
        let (results, undecided) = outcomes(header, &rows).await;
        assert_eq!(
            (results.join(", "), undecided),
            ("same, dead_or_missing".to_owned(), json!([])),
            "{header}"
        );
    }
    let rows = [format!("{HAI}|001153700022"), format!("{LAN}|001149700066"), format!("{AN}|")];
    for (title, undecided) in [("CCCD mẹ", json!([])), ("Tham chiếu", json!(["Tham chiếu"]))] {
        let (results, found) = outcomes(&format!("Họ tên|Ngày sinh|CCCD|{title}"), &rows).await;
        assert_eq!(
            (results.join(", "), found),
            ("same same same, dead_or_missing same dead_or_missing, same same".to_owned(), undecided)
        );
    }
}

#[tokio::test]
async fn row_is_repeated_only_if_all_of_its_people_are() {
    let rows = [format!("{HAI}|{MAI}"), format!("{LAN}|{MAI}"), format!("{HAI}|{MAI}")];
    let (results, _) = outcomes("Họ tên|Ngày sinh|CCCD|Họ tên mẹ|Ngày sinh|CCCD", &rows).await;
    assert_eq!(results, ["same same same", "same same same", "repeated repeated repeated"]);
}

#[tokio::test]
async fn lookup_that_the_policies_forbid_is_reported() {
    let desk =
        Desk::csv("Họ tên|Ngày sinh|CCCD|Họ tên vợ|Mã số BHXH vợ", &[format!("{AN}|Lê Thị Mai|0111222333")]);
    let (summary, rows) =
        desk.check(&six(Setup { forbidden: &["social_insurance"], ..Setup::default() })).await;
    assert_eq!((summary.agrees(), result(&rows[0]).as_str()), (false, "not_compared not_searched"));
    assert!(
        rows[0]["note"].as_str().unwrap().starts_with("Họ tên vợ: the agency's policies do not permit"),
        "{}",
        rows[0]
    );
}

#[tokio::test]
async fn each_person_has_result_columns_which_the_next_check_replaces() {
    let rows = [
        "Họ tên chồng|Ngày sinh|CCCD|Họ tên vợ|Ngày sinh|CCCD",
        &format!("{AN}|{}", MAI.replace("23/", "24/")),
    ];
    let (desk, registry) = (Desk::csv(rows[0], &rows[1..]), six(Setup::default()));
    let [first, second] = ["first.csv", "second.csv"].map(|name| desk.directory.path().join(name));
    for (list, copy) in [(&desk.list, &first), (&first, &second)] {
        let check =
            Check::against(registry.clone(), List::open(list, None).unwrap(), copy, None).await.unwrap();
        let Ending::Done(summary) = check.run(false, |_| {}).await.unwrap() else {
            panic!("the check stopped")
        };
        assert_eq!(summary.outcomes().next().unwrap().2[0].marked, [4]);
        // The tokens of this registry identify nobody.
        let text = std::fs::read_to_string(copy).unwrap().replace("|1|", "||");
        std::fs::write(copy, &text).unwrap();
        let [titles, cells] =
            [0, 1].map(|line| text.lines().nth(line).unwrap().split('|').collect::<Vec<_>>());
        let cell =
            |title: &str| cells[titles.iter().position(|own| *own == format!("dancu: {title}")).unwrap()];
        let found = ["result", "birth_date", "person 1: result", "person 2: result", "person 2: birth_date"]
            .map(cell);
        assert_eq!(found, ["differs", "same", "same", "differs", "different"], "{text}");
    }
    assert_eq!(std::fs::read_to_string(first).unwrap(), std::fs::read_to_string(second).unwrap());
}

#[tokio::test]
async fn undecided_column_prevents_agreement_until_a_mapping_answers() {
    let desk = Desk::csv("Họ tên|CCCD|Mốc", &["Trần Văn An|001050700011|18/05/1950"]);
    let (registry, mapping) = (six(Setup::default()), desk.directory.path().join("answers.toml"));
    let (summary, rows) = desk.check(&registry).await;
    assert_eq!((summary.agrees(), result(&rows[0]).as_str()), (false, "same"));
    assert!(summary.warnings()[0].contains("\"Mốc\""), "{:?}", summary.warnings());
    for (text, agrees, outcome) in [
        ("[answers]\n\"Mốc\" = \"ignored\"", true, "same"),
        ("[answers]\n\"Mốc\" = \"birth_date\"", false, "differs"),
        ("[answers]\n\"Mốc\" = \"confirmed\"", false, "same"),
        (
            "undecided = [\"Mốc\"]\n[columns]\n\"Họ tên\" = \"birth_name\"\nCCCD = \"personal_id\"",
            false,
            "same",
        ),
    ] {
        std::fs::write(&mapping, text).unwrap();
        let list = List::open(&desk.list, Some(&mapping)).unwrap();
        let check = Check::against(registry.clone(), list, &desk.copy(), None).await.unwrap();
        let Ending::Done(summary) = check.run(false, |_| {}).await.unwrap() else {
            panic!("the check stopped")
        };
        assert_eq!(
            (summary.agrees(), summary.outcomes().next().unwrap().0.word()),
            (agrees, outcome),
            "{text}"
        );
    }
    std::fs::write(&mapping, "[answers]\n\"Mốc\" = \"birthdate\"").unwrap();
    assert!(
        List::open(&desk.list, Some(&mapping)).is_err_and(|why| why.to_string().contains("is not an answer"))
    );
}

#[tokio::test]
async fn values_on_the_lines_of_one_cell_are_checked() {
    let title = "- Họ, chữ đệm và tên khai sinh\n- Họ, chữ đệm và tên\nthường dùng\n- Ngày, tháng, năm sinh\n- Số định danh cá nhân/CCCD";
    let twice =
        |person: &str| format!("{}\n{}", person.split('|').next().unwrap(), person.replace('|', "\n"));
    // The third cell omits the usual name.
    let cells = [twice(AN), twice(BINH), HAI.replace('|', "\n"), twice(&MAI.replace("23/", "24/"))];
    let rows: Vec<[&str; 3]> = std::iter::once(["Số TT", title, "Đơn vị"])
        .chain(cells.iter().map(|cell| ["1", cell, "Sư đoàn 1"]))
        .collect();
    let text: String =
        rows.iter().map(|[number, cell, unit]| format!("{number},\"{cell}\",{unit}\n")).collect();
    let workbook = book(&[("17A", sheet(&rows.iter().map(|row| ("", &row[..])).collect::<Vec<_>>()))]);
    for desk in [Desk::with("list.csv", text), Desk::with("list.xlsx", workbook)] {
        let (summary, rows) = desk.check(&six(Setup::default())).await;
        assert_eq!(
            rows.iter().map(result).collect::<Vec<_>>(),
            ["same", "dead_or_missing", "same", "differs"]
        );
        assert_eq!(summary.warnings(), [""; 0]);
    }
}

#[tokio::test]
async fn one_person_is_not_both_husband_and_wife() {
    let couple =
        outcomes("Họ tên chồng|Ngày sinh|CCCD|Họ tên vợ|Ngày sinh|CCCD", &[format!("{AN}|{AN}")]).await;
    assert_eq!(couple.0, ["shared_number same shared_number"]);
    let rows = [format!("{LAN}|{MAI}"), format!("{HAI}|{HAI}")];
    let children = outcomes("Họ tên|Ngày sinh|CCCD|Họ tên mẹ|Ngày sinh|CCCD", &rows).await;
    assert_eq!(children.0, ["same same same", "shared_number same shared_number"]);
}

#[tokio::test]
async fn number_among_words_is_unreadable() {
    let rows = ["Trần Văn An|17/05/1950|CCCD số 001050700011".to_owned()];
    assert_eq!(outcomes("Họ tên|Ngày sinh|Số CCCD", &rows).await.0, ["unreadable"]);
}

#[tokio::test]
async fn last_header_of_a_csv_copy_tells_undecided_columns_from_others() {
    let desk = Desk::csv("STT|Họ tên|Ngày sinh|CCCD|Ghi chú", &[format!("1|{AN}|đã mất")]);
    let (list, copy) = (List::open(&desk.list, None).unwrap(), desk.directory.path().join("copy.csv"));
    Check::against(six(Setup::default()), list, &copy, None).await.unwrap().run(false, |_| {}).await.unwrap();
    let text = std::fs::read_to_string(copy).unwrap();
    assert!(text.contains("dancu: UNDECIDED: Ghi chú; not compared: STT"), "{text}");
}
