//! Writes a command's result to standard output, as text or as one JSON value (`--json`), and formats tables and numbers.

use std::borrow::Cow;
use std::fmt::{self, Display};
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;

use comfy_table::{ColumnConstraint, ContentArrangement, Table, Width, presets};
use indicatif::ProgressStyle;
use serde_json::Value;

use super::Failure;
use super::language::{is_vietnamese, localize};
use crate::m;

/// The output format of a command's result.
pub struct Output {
    json: bool,
}

impl Output {
    /// Selects JSON output if `json` is true, and text otherwise.
    pub fn new(json: bool) -> Self {
        Self { json }
    }

    /// Whether `--json` was given.
    pub fn is_json(&self) -> bool {
        self.json
    }

    /// Prints a result: `json` with `--json`, otherwise `text`. Returns the success exit code, so that a command can end with
    /// this call.
    ///
    /// # Errors
    /// If standard output cannot be written, unless its reader has closed it.
    pub fn result(
        &self,
        json: impl FnOnce() -> Value,
        text: impl FnOnce() -> String,
    ) -> Result<ExitCode, Failure> {
        line(if self.json { format!("{:#}", json()) } else { text() })?;
        Ok(ExitCode::SUCCESS)
    }

    /// Like [`Output::result`], but in text mode also prints the response metadata `about`. The metadata goes to standard error,
    /// so that the result can be piped without it.
    ///
    /// # Errors
    /// As [`Output::result`].
    pub fn answer(
        &self,
        json: impl FnOnce() -> Value,
        text: impl FnOnce() -> String,
        about: impl FnOnce() -> String,
    ) -> Result<ExitCode, Failure> {
        self.result(json, text)?;
        let about = if self.json { String::new() } else { about() };
        if !about.is_empty() {
            crate::errln!("{about}");
        }
        Ok(ExitCode::SUCCESS)
    }

    /// Prints an informational line, except with `--json`.
    ///
    /// # Errors
    /// As [`Output::result`].
    pub fn remark(&self, text: impl Display) -> Result<(), Failure> {
        if self.json { Ok(()) } else { line(text) }
    }
}

/// Returns the exit code for a yes/no question: 0 for yes, 1 for no.
pub fn yes_or_no(yes: bool) -> ExitCode {
    ExitCode::from(u8::from(!yes))
}

/// Creates a progress bar style. Progress bars are shown only on a terminal.
pub fn bar_style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the template is well-formed")
}

/// Prompts the user and returns the reply, or `None` if standard input is not a terminal.
pub fn asked(question: &str) -> Option<String> {
    if !io::stdin().is_terminal() {
        return None;
    }
    to_stderr(format_args!("{question}"));
    let mut answer = String::new();
    // A read error leaves the reply empty, which confirms nothing.
    let _ = io::stdin().read_line(&mut answer);
    Some(answer.trim().to_owned())
}

/// Joins blocks of text with newlines, skipping empty ones.
pub fn paragraphs(texts: &[String]) -> String {
    let texts = texts.iter().map(|text| text.trim_end()).filter(|text| !text.is_empty());
    texts.collect::<Vec<_>>().join("\n")
}

/// Prints a line.
///
/// # Errors
/// As [`is_read`].
pub fn line(text: impl Display) -> Result<(), Failure> {
    is_read(writeln!(io::stdout().lock(), "{text}")).map(drop)
}

/// Prints a line to standard error. Use it instead of `eprintln!`, which panics if the reader has closed the pipe.
#[macro_export]
macro_rules! errln {
    ($($argument:tt)*) => {
        $crate::output::to_stderr(format_args!("{}\n", format_args!($($argument)*)))
    };
}

/// Writes to standard error, and ignores a failure, because there is nowhere left to report it.
pub fn to_stderr(text: fmt::Arguments<'_>) {
    let _ = io::stderr().write_all(text.to_string().as_bytes());
}

/// Interprets the result of a write to the output. Returns false if the reader has closed the pipe, as `| head` does, which is
/// not a failure.
///
/// # Errors
/// If writing failed for another reason.
pub fn is_read(written: io::Result<()>) -> Result<bool, Failure> {
    match written {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::Input(localize(m::OutputUnwritable { error }))),
    }
}

/// The byte order mark by which spreadsheets recognize a CSV file as UTF-8.
pub const UTF_8: &str = "\u{feff}";

/// The characters that make a spreadsheet treat a cell as a formula if they come first.
const FORMULA_PREFIXES: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];

/// Escapes a CSV cell so that spreadsheets do not interpret it as a formula.
pub fn no_formula(text: &str) -> Cow<'_, str> {
    if text.starts_with(FORMULA_PREFIXES) { format!("'{text}").into() } else { text.into() }
}

/// Formats a table with a header and no borders. On a terminal, long cells wrap between words.
pub fn table(header: &[&str], rows: Vec<Vec<String>>) -> String {
    build_table(header, rows, terminal_width()).trim_fmt()
}

/// The width at which [`wrapped_table`] wraps if standard output is not a terminal.
const PIPED_WIDTH: u16 = 120;

/// Like [`table`], but also wraps in a pipe, such as to a pager. Use it for cells that hold long lists.
pub fn wrapped_table(header: &[&str], rows: Vec<Vec<String>>) -> String {
    build_table(header, rows, terminal_width().or(Some(PIPED_WIDTH))).trim_fmt()
}

fn build_table(header: &[&str], rows: Vec<Vec<String>>, width: Option<u16>) -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(header).add_rows(rows);
    let Some(width) = width else { return table };
    table.set_width(width).set_content_arrangement(ContentArrangement::Dynamic);
    let longest_words: Vec<_> =
        (0..table.column_count()).map(|column| longest_word(&table, column)).collect();
    for (column, longest) in table.column_iter_mut().zip(longest_words) {
        let padded = longest.saturating_add(column.padding_width());
        column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(padded)));
    }
    table
}

/// The length of the longest word of a column.
fn longest_word(table: &Table, column: usize) -> u16 {
    let cells = table.column_cells_with_header_iter(column).flatten();
    let words = cells.map(|cell| cell.content().split(' ').map(|word| word.chars().count()).max());
    u16::try_from(words.flatten().max().unwrap_or(0)).unwrap_or(u16::MAX)
}

/// Like [`table`], but drops columns instead of wrapping if the terminal is too narrow. Each header has a rank: the highest ranks
/// are dropped first, and rank 0 is never dropped.
pub fn table_that_fits(header: &[(&str, u8)], rows: Vec<Vec<String>>) -> String {
    drop_columns_to_fit(header, rows, terminal_width())
}

fn drop_columns_to_fit(header: &[(&str, u8)], mut rows: Vec<Vec<String>>, width: Option<u16>) -> String {
    let mut header = header.to_vec();
    loop {
        let names: Vec<&str> = header.iter().map(|(name, _)| *name).collect();
        let text = build_table(&names, rows.clone(), None).trim_fmt();
        let widest = text.lines().map(|line| line.chars().count()).max().unwrap_or(0);
        let least_needed = header.iter().enumerate().max_by_key(|(_, (_, rank))| *rank);
        match (width, least_needed) {
            (Some(width), Some((column, (_, 1..)))) if widest > width.into() => {
                header.remove(column);
                rows.iter_mut().for_each(|row| drop(row.remove(column)));
            }
            _ => return text,
        }
    }
}

/// The width of the terminal, if standard output is one.
fn terminal_width() -> Option<u16> {
    io::stdout().is_terminal().then(|| Table::new().width()).flatten()
}

/// Wraps a line at the width of the terminal.
pub fn folded(line: &str) -> String {
    terminal_width().map_or_else(|| line.to_owned(), |width| wrap_at(line, width.into()))
}

fn wrap_at(line: &str, width: usize) -> String {
    let (mut text, mut column) = (String::with_capacity(line.len()), 0);
    for word in line.split(' ') {
        let length = word.chars().count();
        if column > 0 && column + 1 + length > width {
            text.push('\n');
            column = 0;
        } else if column > 0 {
            text.push(' ');
            column += 1;
        }
        text.push_str(word);
        column += length;
    }
    text
}

/// Formats a number of bytes: `1.5 GiB`.
pub fn binary(bytes: u64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let power = (bytes.max(1).ilog2() / 10).min(4);
    let scaled =
        bytes as f64 / f64::from(1_u32 << (10 * power.min(3))) / if power == 4 { 1024.0 } else { 1.0 };
    let digits = usize::from(power > 0 && scaled < 10.0);
    format!("{scaled:.digits$} {}", units[power as usize])
}

/// Formats a whole number with thousands separators: `1,234,567`, in Vietnamese `1.234.567`.
pub fn grouped(number: u64) -> String {
    let separator = if is_vietnamese() { '.' } else { ',' };
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (position, digit) in digits.chars().enumerate() {
        if position != 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(separator);
        }
        text.push(digit);
    }
    text
}

/// Formats a difference: `+1,234`, `−1,234`, `0`.
pub fn signed(difference: i64) -> String {
    let sign = match difference.signum() {
        1 => "+",
        -1 => "−",
        _ => "",
    };
    format!("{sign}{}", grouped(difference.unsigned_abs()))
}

/// Quotes a word for the shell if necessary, for use in commands that users copy.
pub fn shell_word(word: &str) -> String {
    // `try_quote` fails for NUL characters only, which no command line can contain.
    shlex::try_quote(&word.replace('\0', "")).map(Into::into).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::{Language, within};

    #[test]
    fn bytes_have_a_suitable_unit() {
        let told = [0, 1023, 1024, 1536, 20 << 20, 3 << 30, 5 << 40, 1 << 60].map(binary);
        let expected = ["0 B", "1023 B", "1.0 KiB", "1.5 KiB", "20 MiB", "3.0 GiB", "5.0 TiB", "1048576 TiB"];
        assert_eq!(told, expected);
    }

    #[test]
    fn words_of_commands_are_quoted_if_necessary() {
        assert_eq!(
            ["G12.01", "a b", "it's", "", "a\0b"].map(shell_word),
            ["G12.01", "'a b'", "\"it's\"", "''", "ab"]
        );
    }

    #[test]
    fn lines_wrap_between_words() {
        let line = "central-3 does not respond: start it again";
        assert_eq!(wrap_at(line, 80), line);
        assert_eq!(wrap_at(line, 20), "central-3 does not\nrespond: start it\nagain");
        assert_eq!(wrap_at("a-word-that-is-longer than", 5), "a-word-that-is-longer\nthan");
    }

    #[test]
    fn narrow_terminal_shows_fewer_columns_and_breaks_no_word() {
        let row = ["1", "central-1", "out of service", "central-1.dancu.example:7001"];
        let rows = || vec![row.map(str::to_owned).to_vec()];
        let header = ["node", "name", "state", "address"];
        for width in [20, 40, 60, 80] {
            let text = build_table(&header, rows(), Some(width)).trim_fmt();
            for word in row.iter().flat_map(|cell| cell.split(' ')) {
                assert!(text.contains(word), "{word} is broken at {width}:\n{text}");
            }
        }
        let ranked = [("node", 0), ("name", 0), ("state", 1), ("address", 2)];
        let shown = |width| drop_columns_to_fit(&ranked, rows(), width);
        assert!(shown(None).contains("7001") && shown(Some(80)).contains("7001"));
        assert!(!shown(Some(40)).contains("7001") && shown(Some(40)).contains("out of service"));
        assert!(shown(Some(5)).contains("central-1") && !shown(Some(5)).contains("service"));
    }

    #[test]
    fn thousands_are_grouped() {
        let shown: Vec<String> = [0, 999, 1000, 100_000, 1_234_567].map(grouped).into();
        assert_eq!(shown, ["0", "999", "1,000", "100,000", "1,234,567"]);
        assert_eq!([0, 12_345, -12_345].map(signed), ["0", "+12,345", "−12,345"]);
        assert_eq!(within(Language::Vi, || signed(1_234_567)), "+1.234.567");
    }
}
