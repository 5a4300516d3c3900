//! The account of how a file is read: each sheet, and each column with its meaning or the reason why it is not used.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use dancu_ui::language::Text;
use serde::{Serialize, Serializer};

use super::reading::bytes::Encoding;
use crate::m;

/// The start of the header of every column that a check adds.
pub const RESULT_PREFIX: &str = "dancu: ";

/// The name of the sheet that a check adds, whatever its case.
pub const RESULT_SHEET: &str = "dancu check";

/// How a file is read.
#[derive(Clone)]
pub struct Layout {
    /// The format of the file.
    pub format: FileFormat,
    /// Every sheet in the order of the workbook. A text file has one without a name, and JSON has none.
    pub sheets: Vec<SheetLayout>,
}

impl Layout {
    /// The columns about which the user must decide. A header that several sheets share appears once.
    pub fn undecided(&self) -> Vec<&Understood> {
        let mut names = HashSet::new();
        let columns = self.sheets.iter().flat_map(|sheet| &sheet.columns);
        columns.filter(|column| column.doubt.is_some() && names.insert(&column.column)).collect()
    }

    /// The first column of each person in the sheet that has a column with this name.
    pub fn people_beside(&self, column: &str) -> Vec<&Understood> {
        let sheet = self.sheets.iter().find(|sheet| sheet.columns.iter().any(|it| it.column == column));
        sheet.map(SheetLayout::people).unwrap_or_default()
    }
}

/// The format of a file of people.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileFormat {
    /// JSON objects.
    Json,
    /// Delimited text.
    Text {
        /// The byte between cells.
        delimiter: u8,
        /// The encoding and the line ending.
        encoding: Encoding,
    },
    /// An Excel workbook.
    Workbook,
}

/// How a sheet is read. A sheet that is skipped has only its name and the reason.
#[derive(Clone, Serialize)]
pub struct SheetLayout {
    /// Its name.
    pub name: String,
    /// Whether the workbook hides it.
    pub hidden: bool,
    /// Why it is not read.
    pub skipped: Option<Skipped>,
    /// The rows of its header, from 1.
    pub header: RangeInclusive<u64>,
    /// The number of columns up to the last one with a header or a value in any row.
    pub width: usize,
    /// Every column with a header or a value.
    pub columns: Vec<Understood>,
    /// The number of rows that are read as people.
    pub rows: u64,
    /// The number of rows below the header that belong to the form.
    pub form_rows: u64,
    /// The first of those rows.
    pub form_lines: Vec<u64>,
    /// The lines that may list people who are not read.
    pub missed_lines: Vec<u64>,
    /// The number of people in hidden rows.
    pub hidden_rows: u64,
    /// The number of people whose name or number is struck through.
    pub struck_out_rows: u64,
    /// The number of hidden and struck-out rows that the mapping leaves out.
    pub left_out: u64,
}

impl SheetLayout {
    /// A sheet of which nothing is read yet.
    pub(super) fn new(name: &str, hidden: bool, skipped: Option<Skipped>) -> Self {
        Self {
            name: name.to_owned(),
            hidden,
            skipped,
            header: 0..=0,
            width: 0,
            columns: Vec::new(),
            rows: 0,
            form_rows: 0,
            form_lines: Vec::new(),
            missed_lines: Vec::new(),
            hidden_rows: 0,
            struck_out_rows: 0,
            left_out: 0,
        }
    }

    /// For each person of a row, the column that stands for the person: the name, if there is one.
    pub fn people(&self) -> Vec<&Understood> {
        let mut used: Vec<&Understood> = self
            .columns
            .iter()
            .filter(|it| !it.field.is_empty() && !it.field.starts_with("relations"))
            .collect();
        used.sort_by_key(|column| (column.person, !column.field.starts_with("birth_name")));
        used.dedup_by_key(|column| column.person);
        used
    }

    /// Why the sheet is not read, if it may hold people and the user did not exclude it.
    pub fn missed(&self) -> Option<Skipped> {
        self.skipped.filter(|why| why.may_hold_people() && *why != Skipped::NotSelected)
    }

    /// Whether the sheet may have people who are not read, although the user did not exclude them.
    pub fn misses_people(&self) -> bool {
        self.missed().is_some() || !self.missed_lines.is_empty()
    }
}

/// Why a sheet is not read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Skipped {
    /// It has no rows, or none below its header.
    Empty,
    /// It is not a list of people.
    NoPeople,
    /// It has people, but no recognized header.
    NoHeader,
    /// It has people, but is hidden.
    Hidden,
    /// It has people, but the mapping lists other sheets.
    NotSelected,
    /// It has people, but not the columns of the mapping.
    OtherColumns,
    /// An earlier check added it.
    Results,
}

impl Skipped {
    /// The reason for people.
    pub fn text(self) -> Text {
        match self {
            Self::Empty => m::LAYOUT_SHEET_EMPTY,
            Self::NoPeople => m::LAYOUT_SHEET_NO_PEOPLE,
            Self::NoHeader => m::LAYOUT_SHEET_NO_HEADER,
            Self::Hidden => m::LAYOUT_SHEET_HIDDEN,
            Self::NotSelected => m::LAYOUT_SHEET_NOT_SELECTED,
            Self::OtherColumns => m::LAYOUT_SHEET_OTHER_COLUMNS,
            Self::Results => m::LAYOUT_SHEET_RESULTS,
        }
    }

    /// The reason for programs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::NoPeople => "no_people",
            Self::NoHeader => "no_header",
            Self::Hidden => "hidden",
            Self::NotSelected => "not_selected",
            Self::OtherColumns => "other_columns",
            Self::Results => "results",
        }
    }

    /// Whether people are left out with the sheet.
    pub fn may_hold_people(self) -> bool {
        !matches!(self, Self::Empty | Self::NoPeople | Self::Results)
    }
}

impl Serialize for Skipped {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.word())
    }
}

/// A column and its meaning.
#[derive(Clone, Serialize)]
pub struct Understood {
    /// The column header after its group headers. It is unique in its sheet, and is the column's name in a mapping.
    pub column: String,
    /// Its position, from 0.
    pub position: usize,
    /// The index of its person among those of a row.
    #[serde(skip)]
    pub person: usize,
    /// The fields as a mapping names them, separated by commas; empty if the column is not used.
    pub field: String,
    /// The top-level fields of a person that the column can fill. The number of a document is `credentials.` and its type.
    pub targets: Vec<String>,
    /// The format of its first value.
    pub written: String,
    /// Why the column is not used.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "in_english")]
    pub why: Option<Text>,
    /// Why the user must decide about the column.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "in_english")]
    pub doubt: Option<Text>,
    /// The number of people who have a value in it.
    pub filled: u64,
    /// Whether the sheet hides it. It is read all the same.
    pub hidden: bool,
}

impl Understood {
    /// Whether an earlier check added the column.
    pub fn is_result(&self) -> bool {
        self.column.starts_with(RESULT_PREFIX)
    }
}

fn in_english<S: Serializer>(text: &Option<Text>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text.map_or("", Text::english))
}

/// The reason of [`Understood::why`] without advice about the mapping, for readers who have no mapping file.
pub fn without_advice(why: Text) -> Text {
    if why == m::INFERRED_NO_PROVINCE { m::INFERRED_NO_PROVINCE_BRIEF } else { why }
}

/// The letters by which a spreadsheet calls the column at this position: A for 0, AA for 26.
pub fn column_letter(position: usize) -> String {
    let last = char::from(b'A' + (position % 26) as u8);
    match position / 26 {
        0 => last.to_string(),
        before => format!("{}{last}", column_letter(before - 1)),
    }
}
