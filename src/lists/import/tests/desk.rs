//! Tests with files like those that clerks produce at registration desks. Each test covers a flaw in a file that could make the
//! import silently store a wrong value, and variations of that flaw.

use serde_json::{Value, json};

use super::super::Corrections;
use super::super::columns::Mapping;
use super::super::open::Input;
use super::super::source::Source;
use super::cases::{TITLES, USUAL, check, read};
use dancu_testkit::workbooks::{book, sheet};
use dancu_ui::language::Text;

const TITLE: [&str; 4] = ["Số định danh", "Họ và tên", "Ngày sinh", "Giới tính"];

/// The mapping that `dancu import --check` generates for a file, and the reasons why columns are excluded.
pub(super) fn guessed(name: &str, bytes: &[u8]) -> (String, Vec<&'static str>) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(name);
    std::fs::write(&file, bytes).unwrap();
    let Ok(Input::Table(table)) = Input::open(&file, false) else { panic!("{name} is a table") };
    let guess = table.guess(&Corrections::new()).unwrap_or_else(|e| panic!("{name}: {e}"));
    let columns = guess.layout.sheets.iter().flat_map(|sheet| &sheet.columns);
    (guess.text, columns.filter_map(|column| column.why).map(Text::english).collect())
}

/// Checks the people of a file, read with the generated mapping.
pub(super) fn check_guessed(name: &str, bytes: &[u8], expected: &[Value]) {
    check(name, bytes, &guessed(name, bytes).0, expected);
}

/// The column and line of each remark that an import reports before it sends anything.
pub(super) fn remarks(name: &str, bytes: &[u8], mapping: &str) -> Vec<(String, u64)> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(name);
    std::fs::write(&file, bytes).unwrap();
    let mapping = Mapping::parse("mapping".into(), mapping.into()).unwrap_or_else(|e| panic!("{e}"));
    let source = Source::open(&file, Some(mapping), 10).unwrap_or_else(|e| panic!("{e}"));
    let mut found = Vec::new();
    source
        .remarks(|remark| {
            found.push((remark.field.clone(), remark.line));
            Ok(())
        })
        .unwrap();
    found
}

fn born(date: &str) -> Value {
    json!({ "/birth_date": date })
}

#[test]
fn days_exchanged_by_a_spreadsheet_are_never_stored() {
    // 5 March became 3 May (32996), and 17 May stayed text.
    let rows = sheet(&[
        ("", &TITLE),
        ("", &["001190230011", "Lê Thị Cam", "@32996", "Nữ"]),
        ("", &["001090230012", "Vũ Văn Quýt", "17/05/1990", "Nam"]),
    ]);
    let workbook = book(&[("Sheet1", rows)]);
    let csv =
        format!("{TITLES}\n001190230011,Lê Thị Cam,1990-05-03,Nữ\n001090230012,Vũ Văn Quýt,17/05/1990,Nam\n");
    for (name, bytes) in [("people.xlsx", &workbook[..]), ("people.csv", csv.as_bytes())] {
        for mapping in [guessed(name, bytes).0, USUAL.to_owned()] {
            assert!(
                read(name, bytes, &mapping).is_err_and(|why| why.contains("exchanged_days = true")),
                "{name}"
            );
            let back = format!("exchanged_days = true\n{mapping}");
            check(name, bytes, &back, &[born("1990-03-05"), born("1990-05-17")]);
            let right = format!("exchanged_days = false\n{mapping}");
            check(name, bytes, &right, &[born("1990-05-03"), born("1990-05-17")]);
        }
    }
    // The same for a card's date of issue.
    let mapping = format!(
        "{USUAL}\"Ngày cấp\" = \"credentials[0].issued_on\"\n[constants]\n\"credentials[0].type\" = \"citizen_id_card\"\n"
    );
    let row = |id: &str, day: &str| format!("{id},Lê Thị Cam,17/05/1990,Nữ,{day}\n");
    let cards = format!(
        "{TITLES},Ngày cấp\n{}{}",
        row("001190230011", "2021-05-03"),
        row("001190230012", "25/12/2021")
    );
    let refused = read("people.csv", cards.as_bytes(), &mapping);
    assert!(refused.is_err_and(|why| why.contains("\"Ngày cấp\": a spreadsheet")));
}

#[test]
fn placeholders_are_not_imported_as_numbers() {
    let mapping = format!(
        "{USUAL}\"Số HSCT\" = \"residence_file_no\"\n\"Quan hệ\" = \"household_role\"\n\"Hộ chiếu\" = \"credentials[0].number\"\n\
         [constants]\n\"credentials[0].type\" = \"passport\"\n"
    );
    let cells = [
        "0,Chủ hộ,0",
        "000000,,KHONG",
        "KHONG,,X",
        "chưa cấp,,",
        "-,,-",
        "010,Chủ hộ,C0000010",
        "đang làm,,",
    ];
    let row = |(at, cells): (usize, &&str)| format!("00106024041{at},Lê Văn Một,01/02/1960,Nam,{cells}\n");
    let rows: String = cells.iter().enumerate().map(row).collect();
    let none = json!({ "/residence_file_no": null, "/household_role": null, "/credentials": null });
    let mut expected = vec![none; 5];
    expected.push(json!({ "/residence_file_no": "010", "/household_role": "head", "/credentials/0/number": "C0000010" }));
    expected.push(json!("the number of a household has digits"));
    let file = format!("{TITLES},Số HSCT,Quan hệ,Hộ chiếu\n{rows}");
    check("people.csv", file.as_bytes(), &mapping, &expected);
    assert_eq!(remarks("people.csv", file.as_bytes(), &mapping), [("Quan hệ".to_owned(), 2)]);
    let person = json!({
        "personal_id": "001060240411", "birth_date": "1960", "gender": "male", "birth_name": { "given": "Một" }, "residence_file_no": "0",
    });
    check(
        "people.json",
        person.to_string().as_bytes(),
        "",
        &[json!("residence_file_no: stands for a number")],
    );
}

#[test]
fn midnight_in_another_time_zone_is_never_the_day_before() {
    let days = [
        "1990-05-16T18:00:00+01:00",
        "1990-05-16T13:00:00-04:00",
        "1990-05-16 19:00:00",
        "16/05/1990 5:00:00 PM",
    ];
    let row = |(at, day): (usize, &&str)| format!("00119024035{at},Lê Thị Một,{day},Nữ\n");
    let file = format!("{TITLES}\n{}", days.iter().enumerate().map(row).collect::<String>());
    let elsewhere = json!("midnight of the next day in another time zone");
    let expected = [born("1990-05-17"), born("1990-05-17"), elsewhere.clone(), elsewhere.clone()];
    check_guessed("people.csv", file.as_bytes(), &expected);
    // A cell with a date and 17:00.
    let row = ["001190240351", "Lê Thị Một", "@33009.7083333333", "Nữ"];
    let workbook = book(&[("Sheet1", sheet(&[("", &TITLE), ("", &row)]))]);
    check_guessed("people.xlsx", &workbook, &[elsewhere]);
}

#[test]
fn documents_are_issued_between_birth_and_today() {
    let days = ["10/05/1983", "16/05/1990", "10/05/2131", "17/05/1990", "1990"];
    let row = |(at, day): (usize, &&str)| format!("00119024036{at},Lê Thị Một,17/05/1990,Nữ,{day}\n");
    let file = format!("{TITLES},Ngày cấp\n{}", days.iter().enumerate().map(row).collect::<String>());
    let (before, later) =
        (json!("Ngày cấp: must not be before"), json!("Ngày cấp: must not lie in the future"));
    let card = |day: &str| json!({ "/credentials/0/issued_on": day });
    let expected = [before.clone(), before, later, card("1990-05-17"), card("1990")];
    check_guessed("people.csv", file.as_bytes(), &expected);
}

#[test]
fn role_is_only_imported_with_its_household() {
    let titles = "STT,Họ và tên,Ngày sinh,Giới tính,Số CCCD,Họ tên chủ hộ,Quan hệ với chủ hộ";
    let file = format!(
        "{titles}\n1,Lê Văn Nhất,01/02/1960,Nam,001060240661,Lê Văn Nhất,Chủ hộ\n2,Vũ Thị Nhị,01/02/1965,Nữ,001165240662,Lê Văn Nhất,Vợ\n"
    );
    let no_role = json!({ "/household_role": null });
    check_guessed("people.csv", file.as_bytes(), &[no_role.clone(), no_role]);
    let (_, why) = guessed("people.csv", file.as_bytes());
    assert_eq!(why.last(), Some(&"no column has the number of the household"));
    let numbered = file.replace("Họ tên chủ hộ", "Số HSCT").replace(",Lê Văn Nhất,Chủ hộ", ",12,Chủ hộ");
    let numbered = numbered.replace(",Lê Văn Nhất,Vợ", ",,Vợ");
    check_guessed(
        "people.csv",
        numbered.as_bytes(),
        &[json!({ "/household_role": "head" }), json!({ "/household_role": null })],
    );
}

#[test]
fn every_sheet_with_people_is_imported_with_its_own_columns() {
    let class = |id: &str| sheet(&[("", &TITLE), ("", &[id, "Lê Văn Một", "01/02/2014", "Nam"])]);
    let other = sheet(&[("", &["Họ và tên", "Giới tính", "Năm sinh"]), ("", &["Lê Văn Hai", "Nam", "1980"])]);
    let workbook = book(&[
        ("6A", class("001214230111")),
        ("6B", class("001214230112")),
        ("Tổ", other),
        ("6C", class("001214230113")),
    ]);
    let id = |number: &str| json!({ "/personal_id": number });
    let (mapping, _) = guessed("people.xlsx", &workbook);
    assert!(mapping.contains("sheets = [\"6A\", \"6B\", \"Tổ\", \"6C\"]"), "{mapping}");
    assert_eq!(mapping.matches("[for_sheet.").count(), 3, "{mapping}");
    let all = [id("001214230111"), id("001214230112"), born("1980"), id("001214230113")];
    check("people.xlsx", &workbook, &mapping, &all);
    assert_eq!(remarks("people.xlsx", &workbook, &mapping), []);
    // A sheet that is not read gets a remark, with line 0.
    let classes = format!("sheets = [\"6A\", \"6B\", \"6C\"]\n{USUAL}");
    assert_eq!(remarks("people.xlsx", &workbook, &classes), [(String::new(), 0)]);
    // A mapping may omit the columns, which are then inferred from their headers.
    check("people.xlsx", &workbook, "sheet = \"6B\"\n", &[id("001214230112")]);
    let unnamed = read("people.xlsx", &workbook, USUAL);
    assert!(unnamed.is_err_and(|why| why.contains("add sheets = [\"6A\", \"6B\", \"6C\"]")));
    for (sheets, expected) in [("\"7A\"", "there is no sheet \"7A\""), ("\"6A\", \"Tổ\"", "other columns")]
    {
        let wrong = read("people.xlsx", &workbook, &format!("sheets = [{sheets}]\n{USUAL}"));
        assert!(wrong.as_ref().is_err_and(|why| why.contains(expected)), "{sheets}: {wrong:?}");
    }
}

#[test]
fn hidden_and_struck_out_rows_are_reported() {
    let row = |id: &'static str, name: &'static str| [id, name, "01/02/1990", "Nữ"];
    let people = [
        row("001190230021", "Lê Thị Một"),
        row("001190230022", "Lê Thị Hai"),
        row("001190230023", "~Lê Thị Ba"),
        row("~001190230024", "Lê Thị Tư"),
        row("001190230025", "Lê Thị Năm"),
        row("001190230026", "^1"),
    ];
    let rows = sheet(&[
        ("", &TITLE),
        ("", &people[0]),
        ("hidden=\"1\"", &people[1]),
        ("", &people[2]),
        ("", &people[3]),
        ("outlineLevel=\"1\" hidden=\"true\"", &people[4]),
        ("", &people[5]),
    ]);
    let workbook = book(&[("Sheet1", rows)]);
    let (mapping, _) = guessed("people.xlsx", &workbook);
    for option in ["# hidden_rows = false", "# struck_out_rows = false"] {
        assert!(mapping.contains(option), "{mapping}");
    }
    let lines = |mapping: &str| {
        remarks("people.xlsx", &workbook, mapping).into_iter().map(|(_, line)| line).collect::<Vec<_>>()
    };
    assert_eq!(lines(&mapping), [3, 4, 5, 6, 7]);
    let id = |number: u32| json!({ "/personal_id": format!("00119023002{number}") });
    check("people.xlsx", &workbook, &mapping, &[1, 2, 3, 4, 5, 6].map(id));
    let shown = mapping.replace("# hidden_rows", "hidden_rows");
    assert_eq!(lines(&shown), [4, 5, 7]);
    check("people.xlsx", &workbook, &shown, &[1, 3, 4, 6].map(id));
    check("people.xlsx", &workbook, &shown.replace("# struck_out_rows", "struck_out_rows"), &[id(1)]);
}

#[test]
fn encrypted_workbook_is_not_reported_as_office_97() {
    // The start of an Office 97 compound file, with its directory in the third sector.
    let office = |name: &str| {
        let mut file = vec![0; 2048];
        file[..8].copy_from_slice(b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1");
        (file[30], file[48]) = (9, 2);
        let name: Vec<u8> = name.encode_utf16().flat_map(u16::to_le_bytes).collect();
        file[1536 + 128..][..name.len()].copy_from_slice(&name);
        file
    };
    for name in ["people.xlsx", "people.xlsm"] {
        let refused = read(name, &office("EncryptedPackage"), USUAL);
        assert!(
            refused.is_err_and(|why| why.contains("is protected by a password: save it without one")),
            "{name}"
        );
    }
    let old = read("people.xls", &office("Workbook"), USUAL);
    assert!(old.is_err_and(|why| why.contains("Office 97 to 2003")));
}

#[test]
fn digits_of_double_width_are_digits() {
    let file = format!(
        "{TITLES},Số điện thoại\n００１１９０２３０２６１,Lê Thị Một,01/02/1990,Nữ,0912345678\n\
         001190230262,Lê Thị Hai,０１／０２／１９９０,Nữ,0912345678\n001190230263,Lê Thị Ba,01/02/1990,Nữ,０９１２３４５６７８\n"
    );
    let person = |id: &str| json!({ "/personal_id": id, "/birth_date": "1990-02-01", "/phone_numbers/0": "0912345678" });
    check_guessed(
        "people.csv",
        file.as_bytes(),
        &["001190230261", "001190230262", "001190230263"].map(person),
    );
    let person = json!({ "personal_id": "００１１９０２３０２６１", "birth_date": "1990", "gender": "female", "birth_name": { "given": "Một" } });
    check("people.json", person.to_string().as_bytes(), "", &[json!({ "/personal_id": "001190230261" })]);
}

#[test]
fn year_in_a_gender_column_sets_birth_date_and_gender() {
    let titles = ["STT", "Họ và tên", "Năm sinh", "", "Số CCCD"];
    let rows = |one: &'static str, two: &'static str| {
        sheet(&[
            ("", &titles),
            ("", &["", "", "Nam", "Nữ", ""]),
            ("", &["1", "Lê Văn Một", one, "", "001060230151"]),
            ("", &["2", "Vũ Thị Hai", "", two, "001165230152"]),
        ])
    };
    let person = |born: &str, gender: &str| json!({ "/birth_date": born, "/gender": gender });
    let years = book(&[("Sheet1", rows("1960", "1965"))]);
    check_guessed("people.xlsx", &years, &[person("1960", "male"), person("1965", "female")]);
    let days = book(&[("Sheet1", rows("17/05/1960", "@23791"))]);
    check_guessed("people.xlsx", &days, &[person("1960-05-17", "male"), person("1965-02-18", "female")]);
    for [men, women] in
        [["Năm sinh nam", "Năm sinh nữ"], ["Nam (năm sinh)", "Nữ (năm sinh)"], ["NS nam", "NS nữ"]]
    {
        let text = format!(
            "Số CCCD,Họ và tên,{men},{women}\n001060230151,Lê Văn Một,1960,\n001165230152,Vũ Thị Hai,,1965\n"
        );
        check_guessed("people.csv", text.as_bytes(), &[person("1960", "male"), person("1965", "female")]);
    }
    // Tick marks still work, and a row that fills both columns is rejected.
    let text = "Số CCCD,Họ và tên,Ngày sinh,Nam,Nữ\n001060230151,Lê Văn Một,1960,x,\n001165230152,Vũ Thị Hai,1965,,x\n";
    check_guessed("people.csv", text.as_bytes(), &[person("1960", "male"), person("1965", "female")]);
    let both = "Số CCCD,Họ và tên,Nam,Nữ\n001060230151,Lê Văn Một,1960,1965\n001060230152,Lê Văn Hai,1960,\n";
    check_guessed(
        "people.csv",
        both.as_bytes(),
        &[json!("another one disagree about"), person("1960", "male")],
    );
}

#[test]
fn communes_are_kept_and_unknown_ones_are_reported() {
    let homes = [
        "Số 151, tổ 30, Phường Bạch Mai, Hà Nội",
        "Số 1, Phường Long Thành, Đồng Nai",
        "Số 2, Phường Không Có, Hà Nội",
        "Số 5, P. Phúc Xá, Q. Ba Đình, Hà Nội",
    ];
    let row = |(at, home): (usize, &&str)| format!("00119023007{at},Lê Thị Một,01/02/1990,Nữ,\"{home}\"\n");
    let file = format!("{TITLES},Nơi thường trú\n{}", homes.iter().enumerate().map(row).collect::<String>());
    let home = |code: &str, detail: &str| json!({ "/permanent_residence/unit_code": code, "/permanent_residence/detail": detail });
    let expected = [
        home("00292", "Số 151, tổ 30"),
        home("26368", "Số 1"),
        home("01", "Số 2, Phường Không Có"),
        home("00001", "Số 5"),
    ];
    check_guessed("people.csv", file.as_bytes(), &expected);
    let (mapping, _) = guessed("people.csv", file.as_bytes());
    assert_eq!(remarks("people.csv", file.as_bytes(), &mapping), [("Nơi thường trú".to_owned(), 4)]);
}

#[test]
fn usual_slips_of_forms_are_understood() {
    let file = format!(
        "{TITLES}\n---,-----,-----,---\n001090230081,H\u{2019}Hen Niê,01/02/1990,Nam.\n001190230082,Lê Thị Hai,01/02/1990,Bà\n"
    );
    let expected =
        [json!({ "/gender": "male", "/birth_name/family": "H'Hen" }), json!("expected one of Nam, Nữ")];
    check_guessed("people.csv", file.as_bytes(), &expected);
}

#[test]
fn nationality_comes_from_a_column_or_a_constant_and_is_never_assumed() {
    let row = "001190230011,Lê Thị Cam,17/05/1990,Nữ";
    let with = |codes: Value| [json!({ "/nationalities": codes })];
    let file = format!("{TITLES}\n{row}\n");
    check("people.csv", file.as_bytes(), USUAL, &with(Value::Null));
    let mapping = format!("{USUAL}[constants]\nnationalities = [\"VN\"]\n");
    check("people.csv", file.as_bytes(), &mapping, &with(json!(["VN"])));
    for (cell, code) in [("Không quốc tịch", "XXA"), ("Chưa xác định", "XXX")] {
        let file = format!("{TITLES},Quốc tịch\n{row},{cell}\n");
        check_guessed("people.csv", file.as_bytes(), &with(json!([code])));
    }
}

#[test]
fn credential_number_may_contain_a_vietnamese_letter() {
    let file = format!("{TITLES},CCHN\n001190230011,Lê Thị Cam,17/05/1990,Nữ,000123/đnai-cchn\n");
    let mapping = format!(
        "{USUAL}CCHN = \"credentials[0].number\"\n[constants]\n\"credentials[0].type\" = \"practising_certificate\"\n"
    );
    check("people.csv", file.as_bytes(), &mapping, &[json!({ "/credentials/0/number": "000123/ĐNAI-CCHN" })]);
}
