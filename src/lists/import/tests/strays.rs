//! Whoever is in a file is either read or reported.

use dancu_testkit::workbooks::book;

use super::forms::{grid, read};
use crate::import::{Job, Skipped, check, infer_mapping};

const HEADER: &str = "STT|Họ và tên|Ngày sinh|Số CCCD|Ghi chú";
const AN: &str = "1|Lê Văn An|03/01/1960|001060100000|";
const EM: &str = "Hoàng Văn Em|07/05/1964|001064105484";

/// Whether `dancu import --check` ends with exit code 0, and its remarks.
fn imported(name: &str, bytes: &[u8]) -> (bool, String) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(name);
    std::fs::write(&file, bytes).unwrap();
    let mut job = Job { file, mapping: None, chunk: 500, name: None, rejects: None };
    infer_mapping(&mut job, false).unwrap();
    let (_, tally) = check(&job).unwrap();
    (tally.json("")["may_miss_people"] == false, tally.remarks())
}

/// Checks the number of rows that are read, and the lines that a check and an import report.
fn expect_in(name: &str, bytes: &[u8], text: &str, rows: u64, missed: &[u64]) {
    let sheet = read(bytes).0.sheets.remove(0);
    assert_eq!((sheet.rows, &sheet.missed_lines[..]), (rows, missed), "{name}: {text}");
    let (is_complete, remarks) = imported(name, bytes);
    assert_eq!([is_complete, !remarks.contains("NOT IMPORTED")], [missed.is_empty(); 2], "{name}: {text}");
}

/// Checks a list as a text file and as a workbook.
fn expect(lines: &[&str], rows: u64, missed: &[u64]) {
    let text = lines.join("\n");
    expect_in("list.csv", text.as_bytes(), &text, rows, missed);
    expect_in("list.xlsx", &book(&[("DS", grid(&text, ""))]), &text, rows, missed);
}

#[test]
fn people_above_the_header_are_reported() {
    let wider = format!("{HEADER}|Giới tính");
    expect(&["I. Tăng", HEADER, &format!("1|{EM}|"), "II. Giảm", &wider, &format!("{AN}|Nam")], 1, &[3]);
    expect(&["STT|Họ và tên|Số tiền", "1|Siu Blăk|5", "|Kiều Văn Ma|5", "II. Giảm", HEADER, AN], 1, &[2, 3]);
    expect(&[EM, HEADER, AN], 1, &[1]);
}

#[test]
fn people_of_a_second_table_with_other_columns_are_reported() {
    let em = format!("1|{EM}|");
    expect(&[HEADER, AN, "STT|Số CCCD|Họ và tên", "1|001064105484|Hoàng Văn Em", HEADER, &em], 2, &[4]);
    expect(&[HEADER, AN, "STT|Họ và tên|Ngày cấp|Số CCCD", &em], 1, &[4]);
    expect(&[HEADER, AN, "STT|Đơn vị|Số tiền|Chức vụ|Họ và tên", "1||||Siu Blăk"], 1, &[4]);
    expect(&[HEADER, AN, "II. Giảm", "TT|Họ tên|Năm sinh|CCCD|Lý do", &em], 2, &[]);
}

#[test]
fn numbered_row_is_a_person_whatever_its_name_cell_adds() {
    for name in [
        "Hoàng Văn Em (chưa có CCCD)",
        "Kiều Văn Tư 2",
        "Siu Blăk - con ông Ba",
        "Hoàng Văn Em, sinh 07/05/1964, CCCD 001064105484",
        "cháu Bi (mới sinh)",
    ] {
        expect(&[HEADER, AN, &format!("2|{name}|||")], 2, &[]);
    }
}

#[test]
fn person_in_a_row_of_the_form_is_reported() {
    for row in ["|Vợ: Trần Thị Bình", "|Kiều Thị Hoa (chưa có CCCD)", "Ghi chú: bổ sung CCCD 001064105484"]
    {
        expect(&[HEADER, AN, row], 1, &[3]);
    }
}

#[test]
fn headings_and_signatures_are_not_reported() {
    let lines = [
        "UBND PHƯỜNG LÊ LỢI|||Hà Nội, 25/12/2020",
        "Liên hệ: Đỗ Thị Nga, 0912345678",
        HEADER,
        &format!("{AN}Mẹ: Đỗ Thị Nga, sinh năm 1940"),
        "|Tổng cộng|||150000000",
        "|Người lập biểu||Thủ trưởng đơn vị",
        "|(Ký, ghi rõ họ tên)||(Ký, ghi rõ họ tên)",
        "|Vương Thị Mẫu (đã ký)||Phan Văn Đức",
    ];
    expect(&lines, 1, &[]);
}

#[test]
fn second_person_in_a_row_is_read_or_reported() {
    let beside = format!("{HEADER}\n{AN}||{EM}");
    expect_in("list.csv", beside.as_bytes(), &beside, 1, &[2]);
    for text in [beside, format!("{HEADER}|{HEADER}\n{AN}|2|{EM}|")] {
        let layout = read(book(&[("DS", grid(&text, ""))])).0;
        assert!(layout.sheets[0].people().len() == 2 && layout.sheets[0].missed_lines.is_empty(), "{text}");
    }
    expect(&[HEADER, &format!("{AN}Hoàng Văn Em, 07/05/1964")], 1, &[2]);
    expect(&[HEADER, &format!("{AN}Nhận thay: Hoàng Văn Em 001064105484")], 1, &[2]);
    expect(&[&format!("{HEADER}|Họ tên cha|Năm sinh|Số CCCD"), &format!("{AN}|{EM}")], 1, &[]);
}

#[test]
fn line_between_stray_quotes_is_reported() {
    for (rows, missed) in [
        (format!("{AN}\"\n2|{EM}|\""), &[3][..]),
        (format!("{AN}\"màn 15\r\n2|{EM}|\r\n3|Kiều Văn Ma|||tivi 32\""), &[3, 4]),
        ("1|Lê Văn An|\"|001060100000|\n2|Hoàng Văn Em|\"|001064105484|".to_owned(), &[2, 3]),
        (format!("{AN}\"đã gọi\n0912345678\""), &[]),
    ] {
        let text = format!("{HEADER}\n{rows}\n");
        expect_in("list.csv", text.as_bytes(), &text, 1, missed);
    }
}

#[test]
fn sheet_with_people_in_any_layout_is_reported() {
    let late = format!("{}{EM}", "Hướng dẫn\n".repeat(150));
    for (text, expected) in [
        ("TT|Lý lịch\n1|HOÀNG VĂN EM; 07/05/1964; 001064105484", Skipped::NoHeader),
        ("TT|Lý lịch\n1|Hoàng Văn Em\n2|Kiều Văn Ma", Skipped::NoHeader),
        (&late, Skipped::NoHeader),
        ("1|Hà Nội\n2|Lê Lợi\n3|Ba Đình\nNgười lập: Đỗ Thị Nga", Skipped::NoPeople),
    ] {
        let bytes = book(&[("DS", grid(&format!("{HEADER}\n{AN}"), "")), ("Khác", grid(text, ""))]);
        assert_eq!(read(&bytes).0.sheets[1].skipped, Some(expected), "{text}");
        assert_eq!(imported("list.xlsx", &bytes).0, expected == Skipped::NoPeople, "{text}");
    }
}
