//! Tests with made-up lists in the shape of the forms that agencies use. They are read without a mapping, as by a check.

use std::io::{Cursor, Read, Write};

use dancu_domain::matching::full_name;
use dancu_testkit::workbooks::{book, sheet};
use serde_json::json;

use super::cases::{USUAL, check};
use super::desk::{check_guessed, guessed, remarks};
use crate::import::{Corrections, Layout, NoteKind, Reading, Skipped, Source};

pub(super) fn corrected(bytes: &[u8], corrections: &Corrections) -> (Layout, Vec<Reading>) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    let mut source = Source::for_check(file.path(), None, corrections).unwrap_or_else(|e| panic!("{e}"));
    let reader = source.reader();
    let rows = std::iter::from_fn(|| source.next_row().unwrap());
    let readings: Vec<Reading> =
        rows.map(|row| reader.read(&row).map_err(|why| why.detail).unwrap().remove(0)).collect();
    let layout = source.layout().clone();
    assert_eq!(layout.sheets.iter().map(|sheet| sheet.rows).sum::<u64>(), readings.len() as u64);
    for column in layout.sheets.iter().flat_map(|sheet| &sheet.columns) {
        assert_eq!(column.field.is_empty(), column.why.is_some(), "{}", column.column);
    }
    (layout, readings)
}

pub(super) fn read(bytes: impl AsRef<[u8]>) -> (Layout, Vec<Reading>) {
    corrected(bytes.as_ref(), &Corrections::new())
}

/// The compared values of a row, and a `!` with the target of each bad cell.
fn said(reading: &Reading) -> String {
    let person = &reading.person;
    let json = json!(person);
    let word =
        |path: &str| json.pointer(path).and_then(|value| value.as_str()).unwrap_or_default().to_owned();
    let mut parts = vec![person.birth_name.as_ref().map(full_name).unwrap_or_default()];
    parts.extend(["/birth_date", "/gender", "/personal_id"].map(word));
    parts.extend(person.old_id_numbers.iter().map(|number| format!("cmnd {number}")));
    parts.extend(
        (0..person.credentials.len())
            .map(|at| ["type", "number"].map(|field| word(&format!("/credentials/{at}/{field}"))).join(" ")),
    );
    for (field, label) in [("permanent_residence", "home"), ("place_of_origin", "origin")] {
        parts.extend(json.get(field).map(|_| format!("{label} {}", word(&format!("/{field}/unit_code")))));
    }
    parts.extend(reading.bad_cells.iter().map(|bad| format!("!{}", bad.target)));
    parts.retain(|part| !part.is_empty());
    parts.join(", ")
}

fn people(bytes: impl AsRef<[u8]>) -> Vec<String> {
    read(bytes).1.iter().map(said).collect()
}

/// Checks lists whose cells are separated by `|`, with one expectation for each person, and reports all that differ.
fn expect(cases: &[(&str, &[&str])]) {
    let wrong = cases.iter().map(|(text, expected)| (text, people(text), expected));
    let wrong: Vec<_> = wrong.filter(|(_, found, expected)| found != *expected).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The XML of a sheet with these rows, whose cells are separated by `|`, and these merged ranges.
pub(super) fn grid(text: &str, merged: &str) -> String {
    let cells: Vec<Vec<&str>> = text.lines().map(|line| line.split('|').collect()).collect();
    let rows: Vec<(&str, &[&str])> = cells.iter().map(|row| ("", &row[..])).collect();
    let merged: String =
        merged.split_whitespace().map(|range| format!("<mergeCell ref=\"{range}\"/>")).collect();
    format!("{}<mergeCells>{merged}</mergeCells>", sheet(&rows))
}

fn workbook(text: &str, merged: &str) -> Vec<u8> {
    book(&[("DS", grid(text, merged))])
}

/// A workbook with a text replaced in all of its parts.
fn patched(workbook: &[u8], old: &str, new: &str) -> Vec<u8> {
    let mut archive = zip::ZipArchive::new(Cursor::new(workbook)).unwrap();
    let mut copy = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for at in 0..archive.len() {
        let (mut part, mut text) = (archive.by_index(at).unwrap(), String::new());
        part.read_to_string(&mut text).unwrap();
        copy.start_file(part.name().unwrap().to_string(), zip::write::SimpleFileOptions::default()).unwrap();
        copy.write_all(text.replace(old, new).as_bytes()).unwrap();
    }
    copy.finish().unwrap().into_inner()
}

const CHILD: &str = "Bùi Minh Khôi, 2018-03-09, 001218000111";

#[test]
fn columns_of_two_people_are_never_mixed() {
    #[rustfmt::skip]
    expect(&[
        // Group headers, in the row above the headers or beside them.
        ("Họ và tên trẻ|Ngày sinh của trẻ|Mã định danh trẻ|Người giám hộ||\n|||Họ và tên|Năm sinh|Số CCCD\n\
          Bùi Minh Khôi|09/03/2018|001218000111|Bùi Văn Lộc|1960|001060000222", &[CHILD]),
        ("Thông tin mẹ|||Thông tin con||\nHọ tên|Năm sinh|CCCD|Họ tên|Ngày sinh|Số định danh\n\
          Đỗ Thị Nga|1992|001192000333|Bùi Minh Khôi|09/03/2018|001218000111", &[CHILD]),
        // Only the order of the columns says whose they are.
        ("Họ và tên|Ngày sinh|Họ tên mẹ|Năm sinh|Số CCCD\nBùi Minh Khôi|09/03/2018|Đỗ Thị Nga|1992|001192000333", &["Bùi Minh Khôi, 2018-03-09"]),
        ("Họ và tên|Ngày sinh|Họ tên vợ|Năm sinh|Số CCCD\nBùi Văn Lộc|01/02/1992|Đỗ Thị Nga|1992|001192000333", &["Bùi Văn Lộc, 1992-02-01"]),
        ("Họ tên chủ hộ|Số CCCD|Họ tên thành viên|Ngày sinh|Số CCCD\nBùi Văn Lộc|001060000222|Bùi Minh Khôi|09/03/2018|001218000111", &[CHILD]),
        // The year in the id shows that it is the child's.
        ("Họ và tên|Ngày sinh|Họ tên mẹ|Năm sinh|Số định danh\nBùi Minh Khôi|09/03/2018|Đỗ Thị Nga|1992|001218000111", &[CHILD]),
        // The list of dependents in a tax return.
        ("Họ và tên người nộp thuế là người lao động tại tổ chức trả thu nhập|MST của người nộp thuế|Họ và tên người phụ thuộc|\
          Ngày sinh người phụ thuộc|Loại giấy tờ|Số giấy tờ|Quan hệ với người nộp thuế\n\
          Đỗ Thị Nga|8012345678|Bùi Minh Khôi|09/03/2018|CCCD|001218000111|Con", &[CHILD]),
        // A list of nobody but heads of households.
        ("Họ và tên chủ hộ|Năm sinh|Số CCCD|Cán bộ rà soát\nBùi Văn Lộc|1960|001060000222|Đỗ Thị Nga", &["Bùi Văn Lộc, 1960, 001060000222"]),
        ("Họ và tên|Số CCCD|Mã số thuế đơn vị|Địa chỉ công ty\nBùi Văn Lộc|001060000222|0101234567|Phường Bạch Mai, Hà Nội", &["Bùi Văn Lộc, 001060000222"]),
    ]);
}

#[test]
fn numbers_are_recognized_by_header_and_shape() {
    #[rustfmt::skip]
    expect(&[
        ("Họ tên|Số CMND/CCCD/Hộ chiếu\nLê An|001090000001\nLê Ba|012345678\nLê Ca|c1234567\nLê Da|1090000002\nLê Em|chưa cấp",
         &["Lê An, 001090000001", "Lê Ba, cmnd 012345678", "Lê Ca, passport C1234567", "Lê Da, 001090000002", "Lê Em"]),
        ("Họ tên|Số CMND\nLê An|001090000001", &["Lê An, 001090000001"]),
        ("Họ tên|Số CCCD|Số định danh\nLê An|001090000001|\nLê Ba||001218000111", &["Lê An, 001090000001", "Lê Ba, 001218000111"]),
        // The code of a school or a ministry is not an id.
        ("Mã định danh|Họ tên|Số ĐDCN\n7952415555|Lê An|001218000111", &["Lê An, 001218000111"]),
        ("Mã định danh|Họ tên\n0152415555|Lê An", &["Lê An"]),
        // An unknown header needs an id that agrees with the birth date.
        ("Họ tên|Ngày sinh|Số thẻ\nLê An|1990|001090000001", &["Lê An, 1990, 001090000001"]),
        ("Họ tên|Ngày sinh|Số tài khoản\nLê An|1990|101055000001", &["Lê An, 1990"]),
        ("Họ tên theo CCCD|Mã số BHXH (10 số)|MST cá nhân|BHYT\nLê An|116410022|8012345678|79650",
         &["Lê An, social_insurance 0116410022, tax_code 8012345678"]),
        ("Họ tên|Mã số thuế\nLê An|001090000001\nLê Ba|8012345678", &["Lê An, 001090000001", "Lê Ba, tax_code 8012345678"]),
    ]);
}

#[test]
fn names_dates_and_addresses_are_joined_from_their_parts() {
    #[rustfmt::skip]
    expect(&[
        ("Họ và tên||Ngày sinh\nBùi Minh|Khôi|20180309\nSiu|Blăk|09031980", &["Bùi Minh Khôi, 2018-03-09", "Siu Blăk, 1980-03-09"]),
        ("Họ và tên|Tên|Năm sinh\nBùi Minh Khôi|Khôi|2018", &["Bùi Minh Khôi, 2018"]),
        ("Họ và tên|Tên|Năm sinh\nBùi Minh|Khôi|2018", &["Bùi Minh Khôi, 2018"]),
        ("Họ tên|Ngày sinh||\n|Ngày|Tháng|Năm\nLê An|9|3|2018\nLê Ba|||1950\nLê Ca|31|2|1990\nLê Da|5||1990",
         &["Lê An, 2018-03-09", "Lê Ba, 1950", "Lê Ca, !birth_date", "Lê Da, !birth_date"]),
        ("Họ tên|Ngày sinh|Tháng sinh|Năm sinh\nLê An|09|03|2018", &["Lê An, 2018-03-09"]),
        ("Họ tên|Ngày tháng|Năm sinh|Số tháng\nLê An|09/03|2018|12", &["Lê An, 2018-03-09"]),
        ("Họ tên|Năm sinh|Ngày sinh (MM/DD/YYYY)\nLê An|2018|03/09/2018", &["Lê An, 2018-03-09"]),
        ("Họ tên|Địa chỉ|Xã/Phường|Tỉnh/TP\nLê An|Số 5|Bạch Mai|Hà Nội", &["Lê An, home 00292"]),
        ("Họ tên|Quê quán|||Nơi thường trú|\n|Xã|Huyện|Tỉnh|Xã|Tỉnh\nLê An|Phúc Xá|Ba Đình|Hà Nội|Phường Bạch Mai|TP Hà Nội",
         &["Lê An, home 00292, origin 00001"]),
        ("Họ tên|Mã tỉnh|Mã xã\nLê An|01|292", &["Lê An, home 00292"]),
        ("Họ tên|Nơi đăng ký KCB|\n|Tỉnh|Bệnh viện\nLê An|Hà Nội|Bạch Mai", &["Lê An"]),
    ]);
    let merged = workbook(
        "Số định danh|Họ, chữ đệm và tên|||Ngày sinh|Nữ\n001318000111|Bùi|Minh|Khuê|09/03/2018|x",
        "B1:D1",
    );
    assert_eq!(people(&merged), ["Bùi Minh Khuê, 2018-03-09, female, 001318000111"]);
    check_guessed(
        "ds.xlsx",
        &merged,
        &[json!({ "/birth_name/middle": "Minh", "/birth_name/given": "Khuê" })],
    );
    let unknown = &read("Họ tên|Xã|Tỉnh\nLê An|Không Có|Hà Nội").1[0];
    assert_eq!(unknown.remarks.iter().map(|it| it.kind).collect::<Vec<_>>(), [NoteKind::ProvinceOnly]);
    assert_eq!(unknown.sources.iter().filter(|(target, _)| target == "permanent_residence").count(), 2);
}

#[test]
fn gender_is_read_from_marks_and_codes() {
    let both: &[&str] = &["Lê An, male", "Lê Ba, female"];
    let with_ids: &[&str] = &["Lê An, male, 001090000001", "Lê Ba, female, 001190000002"];
    expect(&[
        ("Họ tên|Nữ (X)\nLê An|\nLê Ba|X", both),
        ("Họ tên|Nữ\nLê An|0\nLê Ba|1", both),
        ("Họ tên|Giới tính (nữ đánh dấu x)\nLê An|\nLê Ba|x", both),
        ("Họ tên|Giới tính (0: Nam; 1: Nữ)\nLê An|0\nLê Ba|1", both),
        ("Họ tên|Giới tính\nLê An|1\nLê Ba|2", both),
        ("Họ tên|Nam|Nữ\nLê An|✓|\nLê Ba||✓\nLê Ca||", &["Lê An, male", "Lê Ba, female", "Lê Ca"]),
        ("Họ tên|Giới tính|CCCD\nLê An|1|001090000001\nLê Ba|0|001190000002", with_ids),
        ("Họ tên|Giới tính|CCCD\nLê An|0|001090000001\nLê Ba|1|001190000002", with_ids),
        // Nothing tells what the codes mean.
        ("Họ tên|Giới tính\nLê An|1\nLê Ba|0", &["Lê An", "Lê Ba"]),
    ]);
}

#[test]
fn rows_of_the_form_are_counted_and_people_are_kept() {
    let text = "CÔNG TY MẪU\nDANH SÁCH NGƯỜI THAM GIA\n\
        STT|Họ và tên|Mã số BHXH|Ngày tháng năm sinh|Nữ (X)|Thời gian\n|||||Từ|Đến\nA|B|1|2|3|4|5\n\
        I|Tăng\nI.1|Lao động\n1|Tăng Văn An\n2|Lê Cộng|0116410022|1990\n3|Siu Blăk|||x\n4\n|Cộng tăng|||1\n\
        II|GIẢM\n|Đỗ Thị Nga\n|Ghi chú: nộp trước ngày 5\n|||Hà Nội, ngày 25 tháng 12 năm 2026\n\
        |Người lập biểu||Thủ trưởng đơn vị\n|(Ký, ghi rõ họ tên)\n|Vương Thị Mẫu||Phan Văn Đức";
    let bytes = workbook(text, "A2:G2 A3:A4 B3:B4 C3:C4 D3:D4 E3:E4 F3:G3");
    let (layout, readings) = read(&bytes);
    let names: Vec<String> =
        readings.iter().map(|it| full_name(it.person.birth_name.as_ref().unwrap())).collect();
    assert_eq!(names, ["Tăng Văn An", "Lê Cộng", "Siu Blăk", "Đỗ Thị Nga"]);
    let sheet = &layout.sheets[0];
    assert_eq!((sheet.header.clone(), sheet.width), (3..=4, 7));
    assert_eq!(sheet.form_lines, [5, 6, 7, 11, 12, 13, 15, 16, 17, 18, 19]);
    // An import tells of the skipped row with a name.
    assert_eq!(remarks("ds.xlsx", &bytes, &guessed("ds.xlsx", &bytes).0), [(String::new(), 19)]);
}

#[test]
fn subtotals_and_footers_are_no_people() {
    #[rustfmt::skip]
    expect(&[
        ("STT|Họ tên|CCCD|BHXH|BHYT\nI|Phòng Kế toán||849600|159300\n1|Lê An|001090000001|424800|79650\n|Cộng phòng kế toán||849600|159300",
         &["Lê An, 001090000001"]),
        ("CCCD|Họ tên|Ngày sinh\nID number|Full name|Date of birth\n001090000001|Lê An|1990\nDanh sách này có 1 người.", &["Lê An, 1990, 001090000001"]),
        // A number alone is a person, and so is a name that follows a section called like a signer.
        ("Họ tên|Mã số BHXH|Giới tính\n|0116410022|\nKế toán||\nLê An||Nam", &["social_insurance 0116410022", "Lê An, male"]),
    ]);
}

#[test]
fn bad_cell_spoils_only_its_own_field() {
    #[rustfmt::skip]
    expect(&[
        ("CCCD|Họ tên|Ngày sinh|Ngày cấp|SĐT\n001090000001|Lê An|1990|15/7/21|9.12E+08\n001090000002|Lê Ba|31/02/1990|1980|\n\
          1.09E+09|Lê Ca|1990||\n001090000004|Lê D4|1990|2131|",
         &["Lê An, 1990, 001090000001, !credentials, !phone_numbers", "Lê Ba, 001090000002, !birth_date",
           "Lê Ca, 1990, !personal_id", "1990, 001090000004, !credentials, !birth_name"]),
        ("Họ tên|Địa chỉ\nLê An|Phường Bạch Mai, Hà Nội\nLê Ba|Số 5", &["Lê An, home 00292", "Lê Ba, !permanent_residence"]),
        // A spreadsheet may have swapped day and month of the stored dates.
        ("Họ tên|Ngày sinh\nLê An|17/05/1990\nLê Ba|1990-05-03\nLê Ca|1990-05-05",
         &["Lê An, 1990-05-17", "Lê Ba, !birth_date", "Lê Ca, 1990-05-05"]),
        // A surplus delimiter after the compared cells does no harm, and one between them spoils the rest of the row.
        ("CCCD,Họ tên,Ngày sinh,Ghi chú\n001090000001,Lê An,1990,đã nộp, chưa ký\n001090000002,Lê,Ba,1990,\n001090000003,Lê Ca",
         &["Lê An, 1990, 001090000001", "001090000002, !birth_name, !birth_date", "Lê Ca, 001090000003"]),
    ]);
    let file = "CCCD,Họ tên,Ngày sinh,Giới tính,Ngày cấp\n001090000001,Lê An,1990,Nam,15/7/21\n";
    check_guessed("ds.csv", file.as_bytes(), &[json!("Ngày cấp: ")]);
}

#[test]
fn cells_beside_the_table_do_not_affect_their_rows() {
    let text = "Số định danh|Họ và tên|Ngày sinh|Giới tính|Giá trị thẻ\n||||Từ|Đến\n\
        001090000001|Lê An|1990|Nam|01/2027|12/2027\n001090000002|Lê Ba|1990|Nam||||đã gọi";
    let bytes = workbook(text, "A1:A2 B1:B2 C1:C2 D1:D2 E1:F1");
    let (layout, readings) = read(&bytes);
    assert!(readings.len() == 2 && readings.iter().all(|it| it.bad_cells.is_empty()));
    let columns: Vec<&str> = layout.sheets[0].columns[4..].iter().map(|it| it.column.as_str()).collect();
    assert_eq!((columns, layout.sheets[0].width), (vec!["Giá trị thẻ / Từ", "Giá trị thẻ / Đến", "[H]"], 8));
    // A mapping may call the columns by either row of the header.
    for ignored in ["\"Từ\", \"Đến\"", "\"Giá trị thẻ\", \"\""] {
        let mapping = format!("ignored = [{ignored}]\n{USUAL}");
        check(
            "ds.xlsx",
            &bytes,
            &mapping,
            &[json!({ "/birth_name/given": "An" }), json!({ "/birth_name/given": "Ba" })],
        );
        assert_eq!(remarks("ds.xlsx", &bytes, &mapping), [(String::new(), 0)]);
    }
}

#[test]
fn every_sheet_is_read_or_accounted_for() {
    let pupils = grid("Họ và tên|Ngày sinh|Số định danh\nBùi Minh Khôi|09/03/2018|001218000111", "");
    let staff =
        grid("DANH SÁCH GIÁO VIÊN\nSố CMTND/TCC|Họ đệm|Tên|Dân tộc\n001192000333|Đỗ Thị|Nga|Kinh", "");
    let sheets = [
        ("Danh mục", grid("Mã|Tên\n01|Kinh\n02|Tày", "")),
        ("Học sinh", pupils.clone()),
        ("Trống", grid("", "")),
        ("DanCu", format!("<cols><col min=\"1\" max=\"1\" hidden=\"1\"/></cols>{staff}")),
        ("Cũ", pupils.clone()),
        ("Trang 2", grid("Bùi Văn Lộc|1960|001060000222", "")),
        ("dancu check", pupils),
    ];
    let (layout, readings) = read(patched(&book(&sheets), "name=\"Cũ\"", "name=\"Cũ\" state=\"hidden\""));
    assert_eq!(readings.iter().map(said).collect::<Vec<_>>(), [CHILD, "Đỗ Thị Nga, 001192000333"]);
    let skipped: Vec<_> = layout.sheets.iter().map(|sheet| sheet.skipped.map_or("", Skipped::word)).collect();
    assert_eq!(skipped, ["no_people", "", "empty", "", "hidden", "no_header", "results"]);
    assert_eq!(
        layout.sheets[3].columns.iter().map(|it| it.hidden).collect::<Vec<_>>(),
        [true, false, false, false]
    );
}

#[test]
fn cell_means_what_its_format_shows() {
    // 32234 is 1 April 1988, 32250 is 17 April, and 32143 is 1 January.
    let dates = workbook("Họ tên|Ngày sinh\nLê An|@32234\nLê Ba|@32250\nLê Ca|@32143", "");
    let formatted = |workbook: &[u8], format: &str| {
        let formats = format!("<numFmts><numFmt numFmtId=\"164\" formatCode=\"{format}\"/></numFmts><fonts>");
        people(patched(&patched(workbook, "numFmtId=\"14\"", "numFmtId=\"164\""), "<fonts>", &formats))
    };
    assert_eq!(formatted(&dates, "mm/yyyy"), ["Lê An, 1988-04", "Lê Ba, 1988-04-17", "Lê Ca, 1988-01"]);
    assert_eq!(formatted(&dates, "yyyy"), ["Lê An, 1988-04-01", "Lê Ba, 1988-04-17", "Lê Ca, 1988"]);
    assert_eq!(formatted(&dates, "dd/mm/yyyy")[0], "Lê An, 1988-04-01");
    let ids = workbook("Họ tên|Mã số BHXH\nLê An|@116410022", "");
    assert_eq!(formatted(&ids, "0000000000"), ["Lê An, social_insurance 0116410022"]);
}

#[test]
fn results_of_an_earlier_check_are_not_read() {
    let text = "Họ tên|Mẹ||dancu: result|dancu: token\n|Họ tên|CCCD||\n(1)|(2)|(3)||\n\
        Lê An|Đỗ Thị Nga|001192000333|same|person_1\n|||differs|";
    let (layout, readings) = read(text);
    assert_eq!(readings.iter().map(|it| it.token.as_deref()).collect::<Vec<_>>(), [Some("person_1")]);
    let results = layout.sheets[0].columns.iter().filter(|it| it.is_result());
    assert_eq!(results.map(|it| it.field.as_str()).collect::<Vec<_>>(), ["", "token"]);
    assert!(!guessed("ds.csv", text.as_bytes()).0.contains("= \"token\""));
}

#[test]
fn corrections_override_the_inferred_columns() {
    let text = "Họ tên|CCCD|Họ tên mẹ|Số thẻ|Năm sinh mẹ|Giới tính\nLê An|001218000111|Đỗ Thị Nga|001192000333|1992|Nam";
    let corrections = [("Họ tên mẹ", "birth_name"), ("Số thẻ", "personal_id"), ("Giới tính", "nothing")];
    let corrections =
        corrections.iter().map(|(column, field)| ((*column).to_owned(), (*field).to_owned())).collect();
    assert_eq!(said(&corrected(text.as_bytes(), &corrections).1[0]), "Đỗ Thị Nga, 001192000333");
}

/// Any mix of known words and values must give a valid mapping, and a person or an error for each row.
#[test]
fn inferred_mapping_is_valid_for_any_header() {
    const TITLES: &str = "Họ tên|Họ|Tên|Đệm|Mẹ|Trẻ|CCCD|CMND|Hộ chiếu|Ngày sinh|Ngày|Tháng|Năm sinh|Nam|Nữ|Giới tính|Xã|Mã xã|Tỉnh|\
        Địa chỉ|Quê quán|Ngày cấp|BHXH|Token|Tên [2]|||";
    const VALUES: &str =
        "Lê Văn An|An|001090000001|012345678|C1234567|17/05/1990|1990|5|x|0|1|Nữ|Hà Nội|00292|||";
    let [titles, values] = [TITLES, VALUES].map(|all| all.split('|').collect::<Vec<_>>());
    let mut seed = 58_u64;
    let mut row = |from: &[&str]| {
        let mut pick = || {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            from[(seed >> 33) as usize % from.len()].to_owned()
        };
        (0..8).map(|_| pick()).collect::<Vec<_>>().join(",")
    };
    for _ in 0..300 {
        let text = [row(&titles), row(&titles), row(&values), row(&values)].join("\n");
        let ended = std::panic::catch_unwind(|| crate::import::fuzz::csv(text.as_bytes()));
        assert!(ended.is_ok(), "{text}");
    }
}

#[test]
fn column_without_a_header_is_the_ethnicity_only_if_it_names_one() {
    for (value, field) in [("không nghe máy", ""), ("chưa nộp", ""), ("Tày", "ethnicity")] {
        let (layout, _) = read(format!("Họ tên|Ngày sinh||Ghi chú\nLê An|1990|{value}|"));
        assert_eq!(layout.sheets[0].columns[2].field, field, "{value}");
    }
}
