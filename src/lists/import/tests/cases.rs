//! Tests the import with realistic files. For a valid row, a test states the expected person as JSON. For an invalid row, it
//! states the rejected column and part of the error message.

use serde_json::{Value, json};

use super::super::Corrections;
use super::super::columns::Mapping;
use super::super::open::Input;
use super::super::source::Source;

/// The columns of most lists here.
pub(super) const USUAL: &str = "dates = [\"dd/mm/yyyy\", \"mm/yyyy\", \"yyyy\", \"yyyy-mm-dd\"]\n[columns]\n\"Số định danh\" = \"personal_id\"\n\
    \"Họ và tên\" = \"birth_name\"\n\"Ngày sinh\" = \"birth_date\"\n\"Giới tính\" = \"gender\"\n";
pub(super) const TITLES: &str = "Số định danh,Họ và tên,Ngày sinh,Giới tính";

/// The people in a file under a mapping, or why the whole file is rejected.
pub(super) fn read(name: &str, bytes: &[u8], mapping: &str) -> Result<Vec<Value>, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(name);
    std::fs::write(&file, bytes).unwrap();
    let mapping = (!mapping.is_empty())
        .then(|| Mapping::parse("mapping".into(), mapping.into()).unwrap_or_else(|e| panic!("{e}")));
    let mut source = Source::open(&file, mapping, 1000).map_err(|failure| failure.to_string())?;
    let mut rows = Vec::new();
    while let Some(chunk) = source.next_chunk().map_err(|failure| failure.to_string())? {
        let people = chunk.origins.iter().zip(chunk.persons);
        rows.extend(people.map(|(origin, person)| (origin.line, json!(person))));
        rows.extend(
            chunk.rejects.into_iter().map(|why| (why.line, json!(format!("{}: {}", why.field, why.detail)))),
        );
    }
    rows.sort_by_key(|(line, _)| *line);
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

/// Compares each row with the expectation: part of a message, or fields of a person.
pub(super) fn check(name: &str, bytes: &[u8], mapping: &str, expected: &[Value]) {
    let rows = read(name, bytes, mapping).unwrap_or_else(|why| panic!("{name}: {why}"));
    assert_eq!(rows.len(), expected.len(), "{name}: {rows:#?}");
    for (row, expected) in rows.iter().zip(expected) {
        match expected {
            Value::Object(fields) => {
                for (field, value) in fields {
                    let found = row.pointer(field).unwrap_or(&Value::Null);
                    assert_eq!(found, value, "{field} of {row}");
                }
            }
            part => {
                let part = part.as_str().unwrap_or_default();
                assert!(row.as_str().is_some_and(|why| why.contains(part)), "{part:?} is not in {row}");
            }
        }
    }
}

fn id(number: &str) -> Value {
    json!({ "/personal_id": number })
}

fn named(family: &str, middle: Option<&str>, given: &str) -> Value {
    json!({ "/birth_name/family": family, "/birth_name/middle": middle, "/birth_name/given": given })
}

#[test]
fn identifiers_changed_by_a_spreadsheet() {
    let rows = format!(
        "{TITLES}\n75310000071,Vũ Bá Tâm,11/09/2010,Nữ\n'075310000074,Vũ Bá Tâm,11/09/2010,Nữ\n=\"075310000076\",Vũ Bá Tâm,11/09/2010,Nữ\n\
         \"=\"\"075210000077\"\"\",Vũ Bá Tòng,11/09/2010,Nam\n75310000078.0,Vũ Bá Tâm,11/09/2010,Nữ\n7.53E+10,Vũ Bá Tâm,11/09/2010,Nữ\n\
         1090000073,Lê Văn Tám,01/02/1990,Nam\n"
    );
    let gone = json!("leading zeros are missing");
    let strict = [
        gone.clone(),
        id("075310000074"),
        id("075310000076"),
        id("075210000077"),
        gone.clone(),
        json!("digits are lost"),
        gone,
    ];
    check("people.csv", rows.as_bytes(), USUAL, &strict);
    let lenient = [
        id("075310000071"),
        id("075310000074"),
        id("075310000076"),
        id("075210000077"),
        id("075310000078"),
        json!("digits are lost"),
        id("001090000073"),
    ];
    check("people.csv", rows.as_bytes(), &format!("lost_zeros = true\n{USUAL}"), &lenient);
}

#[test]
fn people_without_a_personal_id_are_imported() {
    let rows = format!("{TITLES}\n,Nguyễn Văn Cường,12/09/2010,Nam\n,Nguyễn Văn Cường,12/09/2010,Nam\n");
    let twice = json!("an earlier line has");
    check("people.csv", rows.as_bytes(), USUAL, &[named("Nguyễn", Some("Văn"), "Cường"), twice]);
}

#[test]
fn unit_codes_without_leading_zeros_are_never_mistaken() {
    let mapping = format!(
        "{USUAL}\"Mã xã\" = \"permanent_residence.unit_code\"\n[constants]\n\"permanent_residence.unit_edition\" = \"v34\"\n"
    );
    let row = |number: usize, code: &str| format!("00119100024{number},Lê Thị Một,17/05/1991,Nữ,{code}\n");
    let rows =
        ["97", "1", "4", "25", "619"].iter().enumerate().map(|(at, code)| row(at, code)).collect::<String>();
    let rows = format!("{TITLES},Mã xã\n{rows}");
    check("people.csv", rows.as_bytes(), &mapping, &vec![json!("Mã xã: leading zeros are missing"); 5]);
    let home = |code: &str| json!({ "/permanent_residence/unit_code": code });
    let whole = ["00097", "00001", "00004", "00025", "00619"].map(home);
    check("people.csv", rows.as_bytes(), &format!("lost_zeros = true\n{mapping}"), &whole);
}

#[test]
fn text_in_old_encodings_is_never_stored() {
    let rows = format!(
        "{TITLES}\n079090000011,Nguyeãn Vaên Löïc,17/05/1990,Nam\n079191000012,Hoà Thò Hoa,02/09/1991,Nữ\n"
    );
    check("people.csv", rows.as_bytes(), USUAL, &[json!("encoding = \"vni\""), json!("encoding = \"vni\"")]);
    let converted = [named("Nguyễn", Some("Văn"), "Lực"), named("Hồ", Some("Thị"), "Hoa")];
    check("people.csv", rows.as_bytes(), &format!("encoding = \"vni\"\n{USUAL}"), &converted);
    // The same, saved by a program without Unicode support.
    let rows =
        "Soá ñònh danh,Hoï vaø teân,Ngaøy sinh,Giôùi tính\n079090000011,Nguyeãn Vaên Löïc,17/05/1990,Nam\n";
    let (bytes, ..) = encoding_rs::WINDOWS_1252.encode(rows);
    check("people.csv", &bytes, &format!("encoding = \"vni\"\n{USUAL}"), &converted[..1]);
    assert!(read("people.csv", &bytes, USUAL).is_err_and(|why| why.contains("encoding = \"vni\"")));
    let lost = "S? đ?nh danh,H? và tên,Ngày sinh,Gi?i tính\n001191000041,Nguy?n Th? Mai,17/05/1991,N?\n";
    assert!(read("people.csv", lost.as_bytes(), USUAL).is_err_and(|why| why.contains("letters were lost")));
    let lost = format!("{TITLES}\n001191000041,Nguy?n Th? Mai,17/05/1991,Nữ\n");
    check("people.csv", lost.as_bytes(), USUAL, &[json!("Họ và tên: letters were lost")]);
}

#[test]
fn tables_are_found_in_every_usual_format() {
    let person = "001191000096,Lê Thị Một,17/05/1991,Nữ";
    let plain = format!("{TITLES}\n{person}\n");
    let utf16 = |text: &str| {
        "\u{FEFF}"
            .chars()
            .chain(text.chars())
            .collect::<String>()
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect()
    };
    let files: [Vec<u8>; 12] = [
        plain.clone().into(),
        plain.replace(',', ";").into(),
        plain.replace(',', "\t").into(),
        plain.replace('\n', "\r\n").into(),
        plain.replace('\n', "\r").into(),
        utf16(&plain.replace(',', "\t")),
        format!("sep=;\r\n{}", plain.replace(',', ";")).into(),
        format!("DANH SÁCH NHÂN KHẨU KHU PHỐ 3,,,\n,,,\n{plain}").into(),
        format!("{TITLES}\n(1),(2),(3),(4)\n{person}\n,,,\n , ,,\n,Tổng số,1,\n{TITLES}\n").into(),
        format!("{TITLES},,\n{person},,\n").into(),
        format!("{TITLES},,\n{person}\n").into(),
        format!("{}\n{person}\n", TITLES.replace("Số định danh", "\"Số\r\nđịnh  danh\"").to_uppercase())
            .into(),
    ];
    for file in files {
        check("people.csv", &file, USUAL, &[id("001191000096")]);
    }
    check(
        "people.csv",
        format!("{TITLES},,\n{person},,\n").as_bytes(),
        &format!("ignored = [\"\"]\n{USUAL}"),
        &[id("001191000096")],
    );
    // An extra delimiter shifts the cells, even if the last one is empty.
    let moved = format!("{TITLES},Ghi chú\n{person},\n001191000097,Lê Thị,Hai,17/05/1991,Nữ,\n");
    let expected = [id("001191000096"), json!("6 cells instead of 5")];
    check("people.csv", moved.as_bytes(), &format!("ignored = [\"Ghi chú\"]\n{USUAL}"), &expected);
    let untitled = read("people.csv", format!("{TITLES},\n{person},x\n").as_bytes(), USUAL);
    assert!(untitled.is_err_and(|why| why.contains("column 5 of the file has no header")));
    let endless = read("people.csv", &vec![0; 5 << 20], USUAL);
    assert!(endless.is_err_and(|why| why.contains("one line of several megabytes")));
    let month_first = plain.replace("17/05", "05/17");
    assert!(read("people.csv", month_first.as_bytes(), USUAL).is_err_and(|why| why.contains("month first")));
}

#[test]
fn json_is_read_in_each_layout() {
    let [one, two] = ["001191000101", "001191000102"].map(|id| {
        json!({ "personal_id": id, "birth_date": "1991-05-17", "gender": "female", "birth_name": { "family": "Lê", "given": "Một" } })
    });
    let expected = ["001191000101", "001191000102"].map(id);
    let list = json!([one, two]);
    for text in
        [format!("{list}"), format!("{list:#}"), format!("{one}\n{two}\n"), format!("{one:#}\n{two:#}\n")]
    {
        check("people.json", text.as_bytes(), "", &expected);
        check("people.txt", text.as_bytes(), "", &expected);
    }
    let spaced = format!("{one}").replace("Lê", "Lê\u{A0}Thị").replace("Một", "Một\u{200B}");
    check("people.json", spaced.as_bytes(), "", &[named("Lê Thị", None, "Một")]);
    let within = format!("{{ \"data\": [{one}], \"total\": 1 }}");
    assert!(
        read("people.json", within.as_bytes(), "").is_err_and(|why| why.contains("jq -c '.[\"data\"][]'"))
    );
    assert!(read("people.txt", b"a,b\n1,2\n", "").is_err_and(|why| why.contains("--mapping")));
    let garbled = format!("{one}").replace("Một", "Haûi");
    check("people.json", garbled.as_bytes(), "", &[json!("birth_name.given: the text is in VNI")]);
    let mother =
        format!("{one}").replacen('{', "{\"relations\":[{\"kind\":\"mother\",\"name\":\"Haûi\"}],", 1);
    check("people.json", mother.as_bytes(), "", &[json!("relations[0].name: the text is in VNI")]);
}

#[test]
fn usual_spellings_of_people() {
    let spaced = format!(
        "{TITLES}\n001190000161,Lê\u{A0}Thị Một,17/05/1990,Nữ\n001190000164,Lê Thị\tBốn,17/05/1990 ,Nữ\u{A0}\n\
         001190000165,Lê Thị Năm\u{200B},17/05/1990,Nữ\n001190000169,\"Lê Thị\nChín\",1990-05-17 00:00:00,Nữ\n"
    );
    let names = ["Một", "Bốn", "Năm", "Chín"].map(|given| named("Lê", Some("Thị"), given));
    check("people.csv", spaced.as_bytes(), USUAL, &names);

    let two = "[columns]\nid = \"personal_id\"\n\"Họ đệm\" = \"birth_name.family\"\n\"Tên\" = \"birth_name.given\"\nborn = \"birth_date\"\n\
        [constants]\ngender = \"male\"\n";
    let rows = "id,Họ đệm,Tên,born\n001090000151,Nguyễn Văn,An,1990\n001090000153,Lê,Chi,1990\n";
    check(
        "people.csv",
        rows.as_bytes(),
        two,
        &[named("Nguyễn", Some("Văn"), "An"), named("Lê", None, "Chi")],
    );

    let marks = "[columns]\nid = \"personal_id\"\nname = \"birth_name\"\nborn = \"birth_date\"\n\
        \"Nam\" = { field = \"gender\", words = { \"x\" = \"male\" } }\n\"Nữ\" = { field = \"gender\", words = { \"x\" = \"female\" } }\n";
    let rows = "id,name,born,Nam,Nữ\n001050000001,Lê Văn Một,1950,x,\n001190000002,Trần Thị Hai,1990,,X\n001190000003,Trần Thị Ba,1990,x,x\n\
        001190000004,Trần Thị Tư,1990,,1\n";
    let gender = |word: &str| json!({ "/gender": word });
    let expected =
        [gender("male"), gender("female"), json!("another one disagree about"), json!("Nữ: expected")];
    check("people.csv", rows.as_bytes(), marks, &expected);

    let card = "delimiter = \"|\"\ndates = [\"ddmmyyyy\"]\n[columns]\n\"CCCD\" = \"personal_id\"\n\"Họ tên\" = \"birth_name\"\n\
        \"Ngày sinh\" = \"birth_date\"\n\"Giới tính\" = \"gender\"\n\"Ngày cấp\" = \"credentials[0].issued_on\"\n\
        [constants]\n\"credentials[0].type\" = \"citizen_id_card\"\n";
    let rows = "CCCD|Họ tên|Ngày sinh|Giới tính|Ngày cấp\n001191000281|Lê Thị Một|17051991|Nữ|10052021\n";
    let number = |at: &str| json!({ at: "001191000281" });
    check("people.txt", rows.as_bytes(), card, &[number("/credentials/0/number")]);
    let both = card.replace("\"personal_id\"", "[\"personal_id\", \"credentials[1].number\"]")
        + "\"credentials[1].type\" = \"tax_code\"\n";
    check("people.txt", rows.as_bytes(), &both, &[number("/credentials/1/number")]);
}

#[test]
fn usual_spellings_of_ethnicities() {
    let mapping = format!("{USUAL}\"Dân tộc\" = \"ethnicity\"\n");
    let cases = [
        ("Kinh", json!("01")),
        ("Mông", json!("08")),
        ("H'Mông", json!("08")),
        ("01-Kinh", json!("01")),
        ("01", json!("01")),
        ("1", json!("01")),
        ("00-Chưa có thông tin", Value::Null),
        ("Ê Đê", json!("11")),
        ("Kinh (Việt)", json!("01")),
        ("Khơ me", json!("05")),
        ("Hoa", json!("06")),
        // A longer code is that of another list.
        ("3104-Hoa", json!("06")),
    ];
    let row =
        |(n, (name, _)): (usize, &(&str, Value))| format!("00119100{n:04},Lê Thị Lan,17/05/1991,Nữ,{name}");
    let rows: Vec<_> = cases.iter().enumerate().map(row).collect();
    let expected: Vec<_> = cases.iter().map(|(_, code)| json!({ "/ethnicity": code })).collect();
    check("people.csv", format!("{TITLES},Dân tộc\n{}\n", rows.join("\n")).as_bytes(), &mapping, &expected);
}

#[test]
fn ward_export_is_recognised_by_its_titles() {
    let export = "\u{FEFF}\"STT\",\"Họ và tên\",\"Ngày sinh\",\"Giới tính\",\"Số ĐDCN/\nCCCD/CMND\",\"Số HSCT\",\"Họ và tên chủ hộ\",\"Nơi thường trú\",\"Họ tên cha\",\n\
        1,\"VŨ BÁ TÒNG\",\"11/09/1980\",\"Nam\",75080000401,\"26113000123\",\"VŨ BÁ TÒNG\",\"Tổ 2, Phường Suối Đá, Tỉnh Đồng Nai\",\"VŨ BÁ QUẾ\",01-Kinh\n\
        \"STT\",\"Họ và tên\",\"Ngày sinh\",\"Giới tính\",\"Số ĐDCN/\nCCCD/CMND\",\"Số HSCT\",\"Họ và tên chủ hộ\",\"Nơi thường trú\",\"Họ tên cha\",\n\
        2,\"CAO THỊ SEN\",\"00/00/1988\",\"Nữ\",1188000402,\"26113000123\",\"VŨ BÁ TÒNG\",\"ấp Suối Đá, Đồng Nai\",\"Chưa có thông tin\",99 – Khác\n";
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("people.csv");
    std::fs::write(&file, export).unwrap();
    let Ok(Input::Table(table)) = Input::open(&file, false) else { panic!("a table") };
    let guess = table.guess(&Corrections::new()).unwrap_or_else(|e| panic!("{e}"));
    let expected = [
        json!({
            "/personal_id": "075080000401", "/birth_name/given": "TÒNG", "/residence_file_no": "26113000123", "/ethnicity": "01",
            "/permanent_residence/unit_code": "75", "/relations/0/name": "VŨ BÁ QUẾ", "/relations/0/kind": "father",
        }),
        json!({ "/personal_id": "001188000402", "/birth_date": "1988", "/ethnicity": null, "/relations": null }),
    ];
    check("people.csv", export.as_bytes(), &guess.text, &expected);
}
