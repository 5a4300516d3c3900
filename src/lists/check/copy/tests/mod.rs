//! Tests of the copies. Each test builds a list, gives every row a made-up result, and reads the copy back.

mod text;
mod workbook;

use std::path::{Path, PathBuf};

use super::columns::{Column, Entry, Results};
use super::{Format, write_table};
use crate::check::Section;
use crate::import::{Corrections, Source};

const TITLES: [&str; 3] = ["Số CCCD", "Họ và tên", "Ngày sinh"];
const AN: [&str; 3] = ["001088410011", "Đặng Quốc An", "17/04/1988"];
const BICH: [&str; 3] = ["001191410022", "Lưu Thị Bích", "23/11/1991"];

/// The made-up results of a check.
#[derive(Clone, Copy)]
struct Check {
    /// The added columns, without their prefix.
    titles: &'static [&'static str],
    /// The texts of every row.
    texts: &'static [&'static str],
    /// The cells to highlight in every row.
    marked: &'static [usize],
}

const DIFFERS: Check =
    Check { titles: &["result", "note", "name"], texts: &["differs", "", "different"], marked: &[1] };
const SAME: Check = Check { titles: &["result", "note"], texts: &["same", ""], marked: &[] };

impl Check {
    /// Writes a copy with this name beside the list.
    fn copy(self, list: &Path, name: &str) -> PathBuf {
        let mut source = Source::for_check(list, None, &Corrections::new()).unwrap();
        let mut entries = Vec::new();
        while let Some(row) = source.next_row().unwrap() {
            let (sheet, row) = source.reader().locate(row.line());
            let texts = self.texts.iter().map(|text| (*text).to_owned()).collect();
            entries.push(Entry { sheet, row, texts, needs_attention: false, marked: self.marked.to_vec() });
        }
        let column = |title: &&str| Column {
            title: format!("dancu: {title}"),
            width: 20,
            has_tokens: *title == "token",
        };
        let results = Results::new(self.titles.iter().map(column).collect(), entries.into_iter());
        let rows = vec![vec![self.texts[0].to_owned(), "=1+1".to_owned()]];
        let sections = [Section {
            heading: "Rows".to_owned(),
            header: vec!["result".to_owned()],
            rows,
            ..Section::default()
        }];
        let path = list.with_file_name(name);
        let file = std::fs::File::create(&path).unwrap();
        write_table(Format::of_copy(&path).unwrap(), list, source.layout(), results, &sections, &file)
            .unwrap();
        path
    }
}

#[test]
fn user_is_told_what_another_format_loses() {
    use Format::{Csv, Json, MacroWorkbook, Workbook};
    let loss = |list: Format, copy: Format| {
        copy.loss(list).map(|text| text.english().to_owned()).unwrap_or_default()
    };
    assert!(loss(Workbook, Csv).contains("Formatting") && loss(MacroWorkbook, Workbook).contains("macros"));
    assert!(
        loss(Csv, Json).contains("only the results") && loss(Json, Workbook).contains("only the results")
    );
    for (list, copy) in [(Csv, Csv), (Csv, Workbook), (Workbook, MacroWorkbook), (Json, Json)] {
        assert_eq!(loss(list, copy), "");
    }
}
