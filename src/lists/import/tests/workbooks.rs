//! Tests with workbooks in the form in which spreadsheet programs save them. Each test states the expected result of every row.

use dancu_testkit::workbooks::workbook;
use serde_json::json;

use super::cases::{TITLES, USUAL, check, read};

#[test]
fn workbook_cells_are_read_by_their_type() {
    let text = |cell: &str, text: &str| format!("<c r=\"{cell}\" t=\"inlineStr\"><is><t>{text}</t></is></c>");
    let row = |number: usize, id: &str, born: &str| {
        let [name, gender] = [text(&format!("B{number}"), "Lê Thị Hai"), text(&format!("D{number}"), "Nữ")];
        format!("<row r=\"{number}\">{id}{name}{born}{gender}</row>")
    };
    let titles: String =
        TITLES.split(',').zip(["A3", "B3", "C3", "D3"]).map(|(title, cell)| text(cell, title)).collect();
    let rows = [
        format!(
            "<row r=\"1\">{}</row><row r=\"3\">{titles}{}</row>",
            text("A1", "DANH SÁCH"),
            text("E3", "Ghi chú")
        ),
        // A date, and a year that became a date; a formula without its result; a date as text. The last column is
        // empty.
        row(4, "<c r=\"A4\"><v>1191000096</v></c>", "<c r=\"C4\" s=\"1\"><v>33375</v></c>"),
        row(5, &text("A5", "001191000097"), "<c r=\"C5\" s=\"1\"><v>1991</v></c>"),
        row(6, &text("A6", "001191000098"), "<c r=\"C6\"><f>C4</f></c>"),
        row(7, &text("A7", "001191000099"), &text("C7", "17/05/1991")),
    ];
    let wide = "<c t=\"inlineStr\"><is><t>x</t></is></c>".repeat(20_000);
    let wide =
        read("people.xlsx", &workbook(&format!("<sheetData><row r=\"1\">{wide}</row></sheetData>")), USUAL);
    assert!(wide.is_err_and(|why| why.contains("must be a header")));
    let book = workbook(&format!("<sheetData>{}</sheetData>", rows.concat()));
    let born = |id: &str| json!({ "/personal_id": id, "/birth_date": "1991-05-17" });
    let expected =
        [born("001191000096"), json!("a day of 1905"), json!("result was not saved"), born("001191000099")];
    check("people.xlsx", &book, &format!("lost_zeros = true\nignored = [\"Ghi chú\"]\n{USUAL}"), &expected);
}
