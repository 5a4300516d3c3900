//! A titled table of a report, which the terminal, the summary sheet and the console each render in their own way.

use dancu_ui::language::{Text, tr};
use dancu_ui::output::table;

/// A part of a report, in the user's language. A warning is a heading without rows.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Section {
    /// The sentence above the table; may be empty.
    pub heading: String,
    /// The column headers.
    pub header: Vec<String>,
    /// The rows.
    pub rows: Vec<Vec<String>>,
    /// If each row is about a column of the list, how that column is used.
    pub uses: Vec<Use>,
}

/// How a check uses a column.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Use {
    /// Its values are compared.
    Compared,
    /// Its values are not compared.
    NotCompared,
    /// The user must decide.
    Undecided,
}

impl Section {
    /// A section without a table.
    pub(super) fn sentence(heading: String) -> Self {
        Self { heading, ..Self::default() }
    }

    /// A table; `None` if it has no rows.
    pub(super) fn table(heading: &str, header: &[Text], rows: Vec<Vec<String>>) -> Option<Self> {
        let header = header.iter().map(|title| tr(*title).to_owned()).collect();
        (!rows.is_empty()).then(|| Self { heading: heading.to_owned(), header, rows, uses: Vec::new() })
    }
}

/// Formats sections for a terminal. Titles and sheet names come from the list, so control characters are replaced.
pub fn text(sections: Vec<Section>) -> String {
    let plain = |text: &String| text.replace(char::is_control, " ");
    let part = |Section { heading, header, rows, .. }| {
        let header: Vec<&str> = header.iter().map(String::as_str).collect();
        let rows: Vec<Vec<String>> = rows.iter().map(|row| row.iter().map(plain).collect()).collect();
        let table = if rows.is_empty() { String::new() } else { table(&header, rows) };
        format!("{}\n{table}", plain(&heading)).trim_matches('\n').to_owned()
    };
    sections.into_iter().map(part).collect::<Vec<_>>().join("\n\n")
}
