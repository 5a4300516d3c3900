//! Doubt is asked and not guessed, and an ordinary list raises none.

use serde_json::json;

use super::cases::{check, read};
use super::desk::{check_guessed, guessed};
use super::forms::corrected;
use crate::import::answers::SavedAnswers;
use crate::import::{Corrections, Layout, Purpose};

const AN: &str = "Trần Văn An|17/05/1950|001050700011";
const MAI: &str = "Lê Thị Mai|23/08/1953|001153700022";
const HOME: &str = "Số 9, Phường Hoàn Kiếm, Hà Nội";
const ELSEWHERE: &str = "Số 4, Phường Bến Thành, Thành phố Hồ Chí Minh";

fn answers(pairs: &[(&str, &str)]) -> Corrections {
    pairs.iter().map(|(column, answer)| ((*column).to_owned(), (*answer).to_owned())).collect()
}

fn layout(text: &str, pairs: &[(&str, &str)]) -> Layout {
    corrected(text.as_bytes(), &answers(pairs)).0
}

fn undecided(layout: &Layout) -> String {
    layout.undecided().iter().map(|column| column.column.as_str()).collect::<Vec<_>>().join("|")
}

/// The number of the person of each column, or `-` for a column that is not read.
fn people(layout: &Layout) -> String {
    let columns = layout.sheets[0].columns.iter();
    columns.map(|it| if it.field.is_empty() { "-".to_owned() } else { (it.person + 1).to_string() }).collect()
}

#[test]
fn ordinary_list_needs_no_answer() {
    for (titles, cells) in [
        ("STT|Mã NV|Số tiền|Thực lĩnh|Dư nợ|Năm", "1|2026001|1050700011|1.950.000|1050000000|1950"),
        ("Mã số BHXH|BHXH|BHYT|Số tài khoản|Ngân hàng", "0116410022|10,500,000|79650|1012345678|Hà Nội"),
        (
            "Họ tên chủ hộ|Họ tên cha|Năm sinh|Họ tên mẹ|Năm sinh|SĐT",
            "Trần Văn Ba|Trần Văn Ba|1920|Lê Thị Tư|1925|0912345678",
        ),
        ("Năm sinh|Tên|Tên chủ tài khoản|Người thu|Ký nhận", "1950|An|TRAN VAN AN|Đỗ Thị Nga|Trần Văn An"),
        (
            "Ngày vào Đảng|Chức vụ|Địa chỉ|Dân tộc thiểu số|Ghi chú",
            "03/02/1975|Tổ Trưởng|Thôn 3|x|đã chuyển đi",
        ),
        ("Ghi chú|Hóa đơn điện tử|Mai táng phí|Ngày chết", "mất thẻ|x|5000000|"),
        ("Ngày chết|Nơi chết|Lý do giảm|Họ tên người khai", "02/03/2026|Tại nhà|Chết|Lê Thị Mai"),
        ("Họ tên cha|Năm mất của cha", "Trần Văn Ba|1990"),
        ("Trình độ|Khu vực|Ngành", "Cao Đẳng|Hà Đông|Văn Học"),
        ("Nơi thường trú của gia đình; bản thân", HOME),
        ("Nơi thường trú|Địa chỉ liên hệ|Nơi làm việc", &format!("{HOME}|{ELSEWHERE}|{ELSEWHERE}")),
        ("Thường trú|Tạm trú|Nơi ở hiện tại|Địa chỉ cũ", &format!("{HOME}|{ELSEWHERE}|{HOME}|{ELSEWHERE}")),
        ("Số CMND cũ|Ngày cấp|Số định danh|Tỉnh", "012345678|01/02/2005|001050700011|Hà Nội"),
    ] {
        let text = format!("Họ và tên|Ngày sinh|Số CCCD|{titles}\n{AN}|{cells}");
        assert_eq!(undecided(&layout(&text, &[])), "", "{titles}");
        assert!(!guessed("list.csv", text.as_bytes()).0.contains("undecided"), "{titles}");
    }
}

#[test]
fn numbers_that_only_resemble_ids_need_no_answer() {
    for numbers in [["2026000001", "2026000002"], ["1050700011", "1550700011"]] {
        let text = format!("Họ tên|Ngày sinh|CCCD|Tham chiếu\n{AN}|{}\n{MAI}|{}", numbers[0], numbers[1]);
        assert_eq!(undecided(&layout(&text, &[])), "", "{text}");
    }
}

#[test]
fn rival_or_unknown_personal_column_is_undecided() {
    for (text, expected) in [
        (format!("Họ tên|Ngày sinh|CCCD|Địa chỉ|Nơi thường trú\n{AN}|{HOME}|{ELSEWHERE}"), "Địa chỉ"),
        (format!("Họ tên|Ngày sinh|CCCD|Địa chỉ cũ\n{AN}|{HOME}"), "Địa chỉ cũ"),
        (format!("Họ tên|Ngày sinh|CCCD|Nơi đến\n{AN}|{HOME}"), "Nơi đến"),
        (format!("Họ tên|Ngày sinh|CCCD|Năm sinh\n{AN}|1951"), "Năm sinh"),
        (format!("Họ tên|Ngày sinh|CCCD|Số định danh\n{AN}|001153700022"), "Số định danh"),
        (format!("Họ tên|Ngày sinh|CCCD|Tham chiếu\n{AN}|1153700022"), "Tham chiếu"),
        (format!("Họ tên|Ngày sinh|CCCD|Họ tên cha\n{AN}|Trần Văn Ba (001020700099)"), "Họ tên cha"),
        (format!("Họ tên|Ngày sinh|CCCD|Bên nhận\n{AN}|Lê Thị Mai"), "Bên nhận"),
        (format!("Họ tên|Ngày sinh|CCCD|Diện\n{AN}|Nam"), "Diện"),
        (format!("Họ tên|Ngày sinh|CCCD|Đã chết\n{AN}|x"), "Đã chết"),
        (format!("Họ tên|Ngày sinh|CCCD|Thôn|Xã/Phường\n{AN}|Tổ 5|Phường Bến Thành"), "Xã/Phường"),
        (format!("Họ tên|Ngày sinh|CCCD|Địa chỉ cũ|Địa chỉ mới\n{AN}||{HOME}\n{MAI}|{HOME}|"), "Địa chỉ cũ"),
        (format!("Họ tên|Mốc|CCCD\n{AN}"), "Mốc"),
        (format!("Họ tên chồng|Ngày sinh|CCCD|Họ tên vợ\n{AN}|Lê Thị Mai"), "Họ tên vợ"),
        ("Tên chồng|Tên vợ|CCCD chồng|CCCD vợ|Giới tính\nTrần Văn An|Lê Thị Mai|001050700011|001153700022|Nữ".to_owned(), "Giới tính"),
        ("Họ tên|Giới tính\nLê An|1\nLê Ba|0".to_owned(), "Giới tính"),
        ("Mầm non|Họ tên mẹ|CCCD mẹ\nBùi Minh Khôi|Đỗ Thị Nga|001192000333".to_owned(), "Mầm non"),
        (
            "Họ và tên|Người đưa đón|Số CCCD\nBùi Minh Khôi|Đỗ Thị Nga|001192000333".to_owned(),
            "Họ và tên|Người đưa đón",
        ),
    ] {
        assert_eq!(undecided(&layout(&text, &[])), expected, "{text}");
        let dismissed: Vec<_> = expected.split('|').map(|column| (column, "ignored")).collect();
        assert_eq!(undecided(&layout(&text, &dismissed)), "", "{text}");
    }
}

#[test]
fn columns_are_divided_among_the_people_of_a_row() {
    for (text, expected) in [
        (format!("Họ tên mẹ|Ngày sinh|CCCD|Họ tên con|Ngày sinh|CCCD|Địa chỉ\n{MAI}|{AN}|{HOME}"), "2221111"),
        (
            format!(
                "Họ tên|Ngày sinh|CCCD|Họ tên mẹ|Ngày sinh|CCCD|Ngày cấp|Địa chỉ\n{AN}|{MAI}|2021|{HOME}"
            ),
            "11122221",
        ),
        (
            "Tên chồng|Tên vợ|CCCD chồng|CCCD vợ\nTrần Văn An|Lê Thị Mai|001050700011|001153700022"
                .to_owned(),
            "1212",
        ),
        (
            "CCCD|Họ tên chồng|CCCD|Họ tên vợ\n001050700011|Trần Văn An|001153700022|Lê Thị Mai".to_owned(),
            "1122",
        ),
        (
            "Họ tên|Họ tên chủ hộ|Ngày sinh|CCCD\nTrần Văn An|Lê Thị Mai|17/05/1950|001050700011".to_owned(),
            "1-11",
        ),
    ] {
        let layout = layout(&text, &[]);
        assert_eq!((people(&layout).as_str(), undecided(&layout).as_str()), (expected, ""), "{text}");
    }
}

#[test]
fn answer_gives_a_column_to_any_person() {
    let text = "Họ tên bên A|Họ tên bên B|CCCD|CCCD\nTrần Văn An|Lê Thị Mai|001050700011|001153700022";
    assert_eq!(undecided(&layout(text, &[])), "Họ tên bên A|Họ tên bên B|CCCD [2]");
    let answered = layout(
        text,
        &[("Họ tên bên A", "birth_name"), ("Họ tên bên B", "birth_name@CCCD [2]"), ("CCCD [2]", "confirmed")],
    );
    assert_eq!((people(&answered).as_str(), undecided(&answered).as_str()), ("1212", ""));
    let codes = corrected(
        "Họ tên|Giới tính\nLê An|0\nLê Ba|1".as_bytes(),
        &answers(&[("Giới tính", "gender:1=female")]),
    )
    .1;
    assert_eq!(
        codes.iter().map(|it| json!(it.person)["gender"].clone()).collect::<Vec<_>>(),
        ["male", "female"]
    );
}

#[test]
fn saved_answers_apply_to_the_same_headers_and_purpose_only() {
    let directory = tempfile::tempdir().unwrap();
    let saved = |purpose| SavedAnswers::at(Some(directory.path().join("answers")), purpose);
    let given = answers(&[("Mốc", "birth_date")]);
    saved(Purpose::Check)
        .save(&layout(&format!("Họ tên|Mốc|CCCD\n{AN}"), &[("Mốc", "birth_date")]), &given)
        .unwrap();
    for (text, purpose, applies) in [
        (format!("Họ tên|Mốc|CCCD\n{MAI}"), Purpose::Check, true),
        (format!("Họ tên|Mốc|CCCD|dancu: result\n{MAI}|same"), Purpose::Check, true),
        (format!("Họ tên|Mốc|CCCD\n{MAI}"), Purpose::Import, false),
        (format!("Họ tên|Mốc|Số CCCD\n{MAI}"), Purpose::Check, false),
    ] {
        assert_eq!(saved(purpose).load(&layout(&text, &[])).unwrap().0 == given, applies, "{text}");
    }
}

#[test]
fn import_stops_until_its_mapping_decides() {
    for (text, columns) in [
        (
            format!("Họ tên chồng|Ngày sinh|CCCD|Họ tên vợ|Ngày sinh|CCCD\n{AN}|{MAI}"),
            "\"Họ tên vợ\", \"Ngày sinh [2]\", \"CCCD [2]\"",
        ),
        (format!("Họ tên|Ngày sinh|CCCD|Tình trạng\n{AN}|Đã chết"), "\"Tình trạng\""),
    ] {
        let (draft, _) = guessed("list.csv", text.as_bytes());
        let undecided = format!("undecided = [{columns}]");
        assert!(draft.contains(&undecided), "{draft}");
        for mapping in [draft.as_str(), "lost_zeros = true"] {
            assert!(
                read("list.csv", text.as_bytes(), mapping).is_err_and(|why| why.contains("undecided")),
                "{mapping}"
            );
        }
        let decided =
            draft.replace(&undecided, "").replace("ignored = []", &format!("ignored = [{columns}]"));
        check("list.csv", text.as_bytes(), &decided, &[json!({ "/personal_id": "001050700011" })]);
    }
    let several = "[columns]\na = \"personal_id\"\nb = { field = \"personal_id\", person = 2 }";
    assert!(
        read("list.csv", b"a,b\n1,2\n", several).is_err_and(|why| why.contains("one person from each row"))
    );
}

#[test]
fn import_takes_the_death_the_new_address_and_the_gender_of_the_id() {
    let text = format!(
        "Họ tên|Ngày sinh|CCCD|Nơi thường trú cũ|Nơi thường trú mới|Ngày chết\n{AN}|{ELSEWHERE}|{HOME}|02/03/2026\n\
         {MAI}|{ELSEWHERE}|{HOME}|\nLê Văn Ba|1990||||"
    );
    let expected = [
        json!({ "/gender": "male", "/permanent_residence/unit_code": "00070", "/physical_status": { "kind": "deceased", "since": "2026-03-02" } }),
        json!({ "/gender": "female", "/physical_status": null }),
        json!("no column for the gender"),
    ];
    check_guessed("list.csv", text.as_bytes(), &expected);
}

/// Checks that a check and an import ask about this column alone.
fn expect_question(text: &str, column: &str) {
    assert_eq!(undecided(&layout(text, &[])), column, "{text}");
    let draft = guessed("list.csv", text.as_bytes()).0;
    assert!(draft.contains(&format!("undecided = [\"{column}\"]")), "{draft}");
}

#[test]
fn only_an_exact_header_is_a_date_of_death() {
    let list = |title: &str| format!("Họ tên|Ngày sinh|CCCD|{title}\n{AN}|02/02/2026");
    let field = |title: &str| layout(&list(title), &[]).sheets[0].columns[3].field.clone();
    for title in ["Ngày mất", "Ngày, tháng, năm chết", "NGAY_TU_VONG", "Ngày chết (nếu có)", "Date of death"]
    {
        assert_eq!(
            (field(title).as_str(), undecided(&layout(&list(title), &[])).as_str()),
            ("physical_status.since", ""),
            "{title}"
        );
    }
    for title in [
        "Ngày mất thẻ",
        "Ngày mất việc",
        "Ngày mất sức lao động",
        "Ngày mất tích",
        "Ngày chết/mất tích",
        "Ngày qua đời",
        "Ngày hy sinh",
        "Ngày khai tử",
        "Ngày hỏa táng",
    ] {
        assert_eq!(field(title), "", "{title}");
        expect_question(&list(title), title);
        assert_eq!(undecided(&layout(&list(title), &[(title, "physical_status.since")])), "", "{title}");
    }
}

#[test]
fn death_without_a_certain_date_or_person_is_undecided() {
    let header = "Họ tên|Ngày sinh|CCCD";
    let many = format!("{MAI}|Đang hưởng\n").repeat(150);
    for (text, column) in [
        (format!("{header}|Họ tên người khai|Ngày chết\n{AN}|Lê Thị Mai|02/02/2026"), "Ngày chết"),
        (format!("{header}|Ngày chết\n{AN}|không rõ"), "Ngày chết"),
        (format!("{header}|Ngày chết|Họ tên vợ|Ngày mất\n{AN}|02/02/2026|Lê Thị Mai|03/02/2026"), "Ngày mất"),
        (
            format!("{header}|Ngày chết|Ngày qua đời của vợ\n{AN}|02/02/2026|03/02/2026"),
            "Ngày qua đời của vợ",
        ),
        (format!("{header}|Tình trạng\n{many}{AN}|Đã chết"), "Tình trạng"),
        (format!("{header}|Ngày chết|Lý do giảm\n{AN}|02/02/2026|\n{MAI}||Chết"), "Lý do giảm"),
        (format!("{header}|Còn sống/Đã mất\n{AN}|Đã mất"), "Còn sống/Đã mất"),
        (format!("Họ tên người chết|Ngày sinh|CCCD\n{AN}"), "Họ tên người chết"),
        (format!("Họ tên người chết|Ngày sinh|CCCD|Ngày chết\n{AN}|02/02/2026\n{MAI}|"), "Họ tên người chết"),
        (format!("DANH SÁCH NGƯỜI CHẾT\n{header}\n{AN}"), "Họ tên"),
        (format!("STT|{header}\n1|{AN}\nII|Giảm do chết||\n2|{MAI}"), "Họ tên"),
    ] {
        expect_question(&text, column);
    }
    let dated = format!("DANH SÁCH NGƯỜI CHẾT\n{header}|Ngày chết\n{AN}|02/02/2026");
    assert_eq!(undecided(&layout(&dated, &[])), "");
}

#[test]
fn drafted_mapping_reads_the_deaths_of_a_later_file() {
    let list = |title: &str, cell: &str| format!("Họ tên|Ngày sinh|CCCD|{title}\n{AN}|{cell}").into_bytes();
    for (title, kind) in [("Ngày chết", json!("deceased")), ("Ngày chết của vợ", json!(null))] {
        let draft = guessed("list.csv", &list(title, "")).0;
        check("list.csv", &list(title, ""), &draft, &[json!({ "/physical_status": null })]);
        check("list.csv", &list(title, "02/02/2026"), &draft, &[json!({ "/physical_status/kind": kind })]);
    }
    assert!(guessed("list.csv", &list("Ngày qua đời", "")).0.contains("undecided"));
}

#[test]
fn saved_dismissal_does_not_hide_the_deaths_of_a_later_file() {
    let directory = tempfile::tempdir().unwrap();
    let saved = SavedAnswers::at(Some(directory.path().join("answers")), Purpose::Check);
    for (title, earlier, later, applies) in [
        ("Ngày chết", "Còn sống", "02/02/2026", false),
        ("Ngày chết", "Còn sống", "x", false),
        ("Ghi chú", "bố đã mất", "đã chết", false),
        ("Ngày mất thẻ", "01/01/2020", "02/02/2026", true),
    ] {
        let list = |cell: &str| layout(&format!("Họ tên|Ngày sinh|CCCD|{title}\n{AN}|{cell}"), &[]);
        saved.save(&list(earlier), &answers(&[(title, "ignored")])).unwrap();
        assert_eq!(saved.load(&list(later)).unwrap().0.contains_key(title), applies, "{title}: {later}");
    }
}

#[test]
fn answer_for_a_column_that_the_file_lacks_is_rejected() {
    let text = format!("Họ tên|Ngày sinh|CCCD\n{AN}");
    let read = read("list.csv", text.as_bytes(), "[answers]\n\"Ngay sinh\" = \"ignored\"");
    assert!(read.is_err_and(|why| why.contains("no such column")));
}

#[test]
fn import_rejects_a_nationality_that_is_no_code() {
    for cell in ["Nga", "My", "Bi", "TQ", "XX", "VNM - Hoa Kỳ"] {
        let text = format!("Họ tên|Ngày sinh|CCCD|Quốc tịch\n{AN}|{cell}");
        check_guessed("list.csv", text.as_bytes(), &[json!("ISO 3166")]);
    }
}

#[test]
fn row_with_a_personal_id_is_never_the_header() {
    let text = format!("nktHoTen|nktNgaySinh|nktSoGiayTo|nktLoaiCuTru|nktLoaiGiayTo\n{AN}|Thường trú|CCCD");
    let sheet = layout(&text, &[]).sheets.remove(0);
    assert_eq!((sheet.header, sheet.rows), (1..=1, 1));
}

#[test]
fn column_after_another_person_is_not_taken_for_the_first() {
    for (titles, cells, column) in [
        ("Họ tên mẹ|Năm sinh|Quốc tịch", "Kim Min Ji|1930|KR".to_owned(), "Quốc tịch"),
        ("Họ tên mẹ|Quốc tịch", "Kim Min Ji|KR".to_owned(), "Quốc tịch"),
        ("Họ tên mẹ|Ngày sinh|CCCD|Dân tộc", format!("{MAI}|Tày"), "Dân tộc"),
        (
            "Ngày chết|Người khai|Quan hệ|Nơi cư trú",
            format!("01/12/2025|Trần Văn Minh|Con|{HOME}"),
            "Nơi cư trú",
        ),
    ] {
        expect_question(&format!("Họ tên|Ngày sinh|CCCD|{titles}\n{AN}|{cells}"), column);
    }
    for (titles, expected) in [("Họ tên cha|Họ tên mẹ", "111111"), ("Ghi chú|Họ tên chủ hộ", "111--1")]
    {
        let layout =
            layout(&format!("Họ tên|Ngày sinh|CCCD|{titles}|Dân tộc\n{AN}|Trần Văn Ba|Lê Thị Tư|Tày"), &[]);
        assert_eq!((people(&layout).as_str(), undecided(&layout).as_str()), (expected, ""), "{titles}");
    }
}

#[test]
fn one_full_birth_date_makes_a_further_person_identifiable() {
    let years = format!("{MAI}|Lý Văn Sen|1920\n").repeat(120);
    let text = format!("Họ tên|Ngày sinh|CCCD|Họ tên cha|Ngày sinh cha\n{years}{AN}|Trần Văn Ba|19/08/1925");
    assert_eq!(people(&layout(&text, &[])), "11122");
}

#[test]
fn address_that_mostly_lacks_its_province_is_undecided() {
    let header = "Họ tên|Ngày sinh|CCCD";
    expect_question(&format!("{header}|Nơi thường trú\n{AN}|Thôn 3, Ea Tu, Buôn Ma Thuột"), "Nơi thường trú");
    expect_question(&format!("{header}|Địa chỉ\n{AN}|{HOME}\n{MAI}|Tổ 5\n{MAI}|Tổ 6"), "Địa chỉ");
    let ordinary = format!("{header}|Thường trú|Tạm trú|Nơi sinh\n{AN}|x||Trạm y tế\n{MAI}||x|Tại nhà");
    assert_eq!(undecided(&layout(&ordinary, &[])), "");
}

#[test]
fn statement_instead_of_a_parent_is_no_relation() {
    let list = |cell: &str| format!("Họ tên|Ngày sinh|CCCD|Họ tên cha\n{AN}|{cell}").into_bytes();
    for cell in ["Đã mất", "Chết", "MẤT", "Từ trần", "Không có", "Không", "KHONG CO", "Chưa xác định"]
    {
        check_guessed("list.csv", &list(cell), &[json!({ "/relations": null })]);
    }
    for name in ["Khổng Văn Có", "Khong Van Co", "Chu Anh", "Lê Hy Sinh"] {
        check_guessed("list.csv", &list(name), &[json!({ "/relations/0/name": name })]);
    }
}

#[test]
fn split_address_keeps_every_part() {
    for (titles, cells, detail) in [
        ("Số nhà|Đường|Tổ dân phố|Phường/Xã|Tỉnh/TP", "12|Hàng Bài|Tổ 3", "12, Hàng Bài, Tổ 3"),
        (
            "Hộ khẩu thường trú|||\n|||SN/Xóm|Khu dân cư|Xã/Phường|Tỉnh/Tp",
            "Số 12 Hàng Bài|Tổ 2",
            "Số 12 Hàng Bài, Tổ 2",
        ),
    ] {
        let text = format!("Họ tên|Ngày sinh|CCCD|{titles}\n{AN}|{cells}|Hoàn Kiếm|Hà Nội");
        let home =
            json!({ "/permanent_residence/detail": detail, "/permanent_residence/unit_code": "00070" });
        // The first header does not say which address this is, and "SN" is unknown. The user confirms the draft.
        let (draft, _) = guessed("list.csv", text.as_bytes());
        assert!(draft.contains("\nundecided = "), "{draft}");
        check("list.csv", text.as_bytes(), &draft.replace("\nundecided = ", "\n# "), &[home]);
    }
}

#[test]
fn note_with_the_time_of_a_death_is_undecided() {
    for note in ["Mất 05/12/2026", "Mất T12/2026", "mất tháng 11", "Mất 12/2025"] {
        expect_question(&format!("Họ tên|Ngày sinh|CCCD|Ghi chú\n{AN}|{note}"), "Ghi chú");
    }
}

#[test]
fn declarant_of_a_dated_death_needs_no_answer() {
    let list = |name: &str, other: &str| {
        format!("{name}|Ngày sinh|CCCD|Ngày chết|{other}\n{AN}|01/12/2025|Trần Văn Minh")
    };
    assert_eq!(undecided(&layout(&list("Họ tên người chết", "Người đi khai tử"), &[])), "");
    assert_eq!(undecided(&layout(&list("Họ tên", "Người qua đời"), &[])), "Người qua đời");
}

#[test]
fn import_asks_about_whatever_it_understands_only_in_part() {
    for (titles, cells, expected) in [
        ("Nơi thường trú trước khi chuyển đến", HOME, "Nơi thường trú trước khi chuyển đến"),
        ("Nơi thường trú (lúc nhập ngũ)", HOME, "Nơi thường trú (lúc nhập ngũ)"),
        ("Địa chỉ", HOME, "Địa chỉ"),
        ("Nơi thường trú", &format!("Tạm trú: {HOME}"), "Nơi thường trú"),
        ("Nơi thường trú|Diện", &format!("{HOME}|Tạm trú"), "Diện"),
        ("Nơi thường trú|Loại cư trú", &format!("{HOME}|KT3"), "Loại cư trú"),
        ("Nơi tạm trú", HOME, "Nơi tạm trú"),
        ("Nơi thường trú|Ghi chú", &format!("{HOME}|Đã chuyển đi"), "Ghi chú"),
        ("Ngày bắt đầu BHYT", "01/01/2026", ""),
        ("Họ tên cha", "Ông Trần Văn Ba", "Họ tên cha"),
        ("Ngày BHYT", "01/01/2026", ""),
        ("Nơi thường trú|Hợp đồng", &format!("{HOME}|Có"), ""),
    ] {
        let (mapping, _) =
            guessed("list.csv", format!("Họ và tên|Ngày sinh|Số CCCD|{titles}\n{AN}|{cells}").as_bytes());
        let undecided =
            mapping.lines().find_map(|line| line.strip_prefix("undecided = [\"")?.strip_suffix("\"]"));
        assert_eq!(undecided.unwrap_or_default(), expected, "{mapping}");
        assert!(!mapping.contains("credentials") && !mapping.contains("ethnicity"), "{mapping}");
    }
}

#[test]
fn placeholder_for_a_parent_is_not_stored() {
    for placeholder in ["Liệt sĩ", "LIỆT SỸ", "Vô danh"] {
        let text = format!("Họ và tên|Ngày sinh|Số CCCD|Họ tên cha\n{AN}|Trần Văn Ba\n{MAI}|{placeholder}");
        check_guessed(
            "list.csv",
            text.as_bytes(),
            &[json!({ "/relations/0/name": "Trần Văn Ba" }), json!({ "/relations": null })],
        );
    }
}

#[test]
fn check_asks_about_a_permanent_residence_that_is_labeled_as_temporary() {
    let list = format!("Họ và tên|Ngày sinh|Số CCCD|Nơi thường trú\n{AN}|{HOME}\n{MAI}|Tạm trú: {ELSEWHERE}");
    assert_eq!(undecided(&layout(&list, &[])), "Nơi thường trú");
}

#[test]
fn import_asks_about_the_residences_of_people_who_have_left() {
    for (heading, is_asked) in [("XÓA ĐĂNG KÝ", true), ("NHÂN KHẨU", false)] {
        let list = format!(
            "DANH SÁCH {heading} THƯỜNG TRÚ|||\nHọ và tên|Ngày sinh|Số CCCD|Nơi thường trú\n{AN}|{HOME}"
        );
        let (mapping, _) = guessed("list.csv", list.as_bytes());
        assert_eq!(mapping.contains("undecided = [\"Nơi thường trú"), is_asked, "{mapping}");
    }
}

#[test]
fn one_value_raises_a_doubt_however_late_it_comes() {
    let (with_home, stay) = (|cell| format!("{HOME}|{cell}"), format!("Tạm trú: {HOME}"));
    for (titles, usual, late) in [
        ("Nơi thường trú", HOME, stay.as_str()),
        ("Nơi thường trú|Ghi chú", &with_home("Hộ nghèo"), &with_home("Tạm trú")),
        ("Nơi thường trú|Ghi chú", &with_home("Hộ nghèo"), &with_home("Đã chuyển đi")),
        ("Họ tên cha", "Trần Văn Ba", "Ông Trần Văn Ba"),
        ("Năm sinh", "1950", "1951"),
        ("Quốc tịch", "VNM - Việt Nam", "KOR - Nhật Bản"),
        ("Ghi chú", "Hoä ngheøo", "Ñaõ cheát"),
    ] {
        let list = format!("Họ và tên|Ngày sinh|Số CCCD|{titles}\n{}", format!("{AN}|{usual}\n").repeat(120));
        let draft = |last: &str| guessed("list.csv", format!("{list}{AN}|{last}").as_bytes()).0;
        assert!(!draft(usual).contains("undecided"), "{usual}");
        assert!(
            draft(late).contains(&format!("undecided = [\"{}\"]", titles.rsplit('|').next().unwrap())),
            "{late}"
        );
    }
}

#[test]
fn import_asks_before_it_stores_an_account_number_or_drops_an_address() {
    for (text, column) in [
        (format!("Họ tên|Ngày sinh|Số tài khoản\n{AN}"), "Số tài khoản"),
        (format!("Họ tên|Ngày sinh|CCCD|Địa chỉ\n{AN}|Thôn 3, Ea Tu"), "Địa chỉ"),
        (
            format!(
                "STT|Họ tên|Ngày sinh|CCCD|Nơi thường trú\n1|{AN}|{HOME}\nII|Đã chuyển đi|||\n2|{MAI}|{HOME}"
            ),
            "Nơi thường trú",
        ),
    ] {
        let draft = guessed("list.csv", text.as_bytes()).0;
        assert!(draft.contains(&format!("undecided = [\"{column}\"]")), "{draft}");
    }
}

#[test]
fn row_with_a_rare_family_name_is_never_the_header() {
    for born in ["17/05/1950", "1950"] {
        let text =
            format!("nktHoTen|nktNgaySinh|nktLoaiCuTru|nktLoaiGiayTo\nKhuất Duy Tiến|{born}|Thường trú|CCCD");
        let sheet = layout(&text, &[]).sheets.remove(0);
        assert_eq!((sheet.header, sheet.rows), (1..=1, 1));
    }
}
