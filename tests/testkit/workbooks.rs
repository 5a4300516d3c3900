//! Builds spreadsheet files from raw XML, so that tests control every cell.

/// A workbook with one sheet.
pub fn workbook(sheet: &str) -> Vec<u8> {
    book(&[("Tổ 1", sheet.to_owned())])
}

/// A workbook with these sheets. Style 1 is a date and style 2 is strikethrough. Part of shared string 1 is also struck through.
pub fn book(sheets: &[(&str, String)]) -> Vec<u8> {
    const TYPES: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let relation = |id: usize, kind: &str, target: &str| {
        format!("<Relationship Id=\"r{id}\" Type=\"{TYPES}/{kind}\" Target=\"{target}\"/>")
    };
    let each = |part: &dyn Fn(usize, &str) -> String| {
        (1..).zip(sheets).map(|(number, (name, _))| part(number, name)).collect::<String>()
    };
    let relations =
        each(&|number, _| relation(number, "worksheet", &format!("worksheets/sheet{number}.xml")));
    let listed =
        each(&|number, name| format!("<sheet name=\"{name}\" sheetId=\"{number}\" r:id=\"r{number}\"/>"));
    let styles = "<fonts><font/><font><strike/></font></fonts>\
        <cellXfs><xf numFmtId=\"0\"/><xf numFmtId=\"14\"/><xf numFmtId=\"0\" fontId=\"1\"/></cellXfs>";
    let mut parts = vec![
        (
            "_rels/.rels".to_owned(),
            format!("<Relationships>{}</Relationships>", relation(1, "officeDocument", "xl/workbook.xml")),
        ),
        ("xl/_rels/workbook.xml.rels".to_owned(), format!("<Relationships>{relations}</Relationships>")),
        (
            "xl/workbook.xml".to_owned(),
            format!("<workbook xmlns:r=\"{TYPES}\"><sheets>{listed}</sheets></workbook>"),
        ),
        ("xl/styles.xml".to_owned(), format!("<styleSheet>{styles}</styleSheet>")),
        (
            "xl/sharedStrings.xml".to_owned(),
            "<sst><si><t>Tổ 1</t></si>\
             <si><r><t>Lê Thị </t></r><r><rPr><strike/></rPr><t>Hoa</t></r><r><t> Hòa</t></r></si></sst>"
                .to_owned(),
        ),
    ];
    for (number, (_, sheet)) in (1..).zip(sheets) {
        parts.push((format!("xl/worksheets/sheet{number}.xml"), format!("<worksheet>{sheet}</worksheet>")));
    }
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, text) in parts {
        archive.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        std::io::Write::write_all(&mut archive, text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

/// The XML of a sheet. Each row, starting at row 1, is given as its attributes and its cells. In a cell, `33000` is a number,
/// `@33000` a date, `~Lê` struck-through text, and `^1` a shared string.
pub fn sheet(rows: &[(&str, &[&str])]) -> String {
    let cell = |row: usize, (column, text): (char, &&str)| {
        let (style, text) = match text.split_at_checked(1) {
            Some(("@", number)) => return format!("<c r=\"{column}{row}\" s=\"1\"><v>{number}</v></c>"),
            Some(("^", number)) => return format!("<c r=\"{column}{row}\" t=\"s\"><v>{number}</v></c>"),
            Some(("~", text)) => (" s=\"2\"", text),
            _ => ("", *text),
        };
        if text.is_empty() {
            return String::new();
        }
        format!("<c r=\"{column}{row}\"{style} t=\"inlineStr\"><is><t>{text}</t></is></c>")
    };
    let row = |(number, (attributes, cells)): (usize, &(&str, &[&str]))| {
        let cells: String = ('A'..='Z').zip(cells.iter()).map(|found| cell(number, found)).collect();
        format!("<row r=\"{number}\" {attributes}>{cells}</row>")
    };
    format!("<sheetData>{}</sheetData>", (1..).zip(rows).map(row).collect::<String>())
}

/// A workbook with these rows of text.
pub fn workbook_of(rows: &[Vec<String>]) -> Vec<u8> {
    let mut sheet = String::from("<sheetData>");
    for (row, cells) in (1..).zip(rows) {
        let cell = |(column, text): (char, &String)| {
            format!("<c r=\"{column}{row}\" t=\"inlineStr\"><is><t>{text}</t></is></c>")
        };
        let cells = ('A'..='Z').zip(cells).filter(|(_, text)| !text.is_empty()).map(cell);
        sheet += &format!("<row r=\"{row}\">{}</row>", cells.collect::<String>());
    }
    workbook(&(sheet + "</sheetData>"))
}
