//! A *mapping* file assigns the columns of a table to the fields of a person. If the user has not supplied one, this module
//! generates it, and saves it next to the table for the user to review.

use std::io;
use std::path::{Path, PathBuf};

use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::table;
use serde_json::{Value, json};

use super::layout::{SheetLayout, Understood};
use super::open::{Input, Purpose};
use super::tally::beside;
use super::{Job, answers};
use crate::m;

/// Uses the mapping file next to the table or, if there is none, generates one from the column headers. With `may_ask`,
/// a user at a terminal is asked about the columns that are in doubt.
///
/// # Errors
/// If the file cannot be read or has no well-known column headers, or the mapping cannot be written.
pub fn infer_mapping(job: &mut Job, may_ask: bool) -> Result<(Value, String), Failure> {
    if job.file == Path::new("-") {
        return Ok((Value::Null, String::new()));
    }
    let Input::Table(file) = Input::open(&job.file, false)? else { return Ok((Value::Null, String::new())) };
    let mut path = beside(&job.file, ".mapping.toml");
    let next = |path: &Path| format!("dancu import --mapping {} {}", path.display(), job.file.display());
    if path.exists() {
        let (shown, next) = (path.display().to_string(), next(&path));
        job.mapping = Some(path);
        return Ok((
            json!({ "mapping": shown }),
            localize(m::InferredExistingFile { mapping: &shown, command: next }),
        ));
    }
    let guess =
        answers::resolve(Purpose::Import, may_ask, |answers| file.guess(answers), |guess| &guess.layout)?;
    if let Err(error) = std::fs::write(&path, &guess.text) {
        // The table may be on a read-only share, for example.
        path = elsewhere(&path, &guess.text).map_err(|_| file_failure("write", &path, &error))?;
    }
    let (shown, next) = (path.display().to_string(), next(&path));
    job.mapping = Some(path);
    let sheets = &guess.layout.sheets;
    let review = localize(m::InferredReview { mapping: &shown, command: next });
    let text = format!("{}\n\n{review}\n", sheets.iter().map(described).collect::<Vec<_>>().join("\n\n"));
    let columns = sheets.iter().find(|sheet| sheet.skipped.is_none()).map(|sheet| &sheet.columns);
    Ok((json!({ "mapping": shown, "columns": columns, "sheets": sheets }), text))
}

/// The columns of a sheet and its skipped rows, or why the sheet is not read.
fn described(sheet: &SheetLayout) -> String {
    let name = format!("{:?}", sheet.name);
    if let Some(why) = sheet.skipped {
        return localize(m::InferredSkippedSheet { sheet: name, cause: why.text() });
    }
    let row = |column: &Understood| {
        let field = match (column.doubt, column.why) {
            (Some(why), _) => localize(m::AccountUndecided { why }),
            (None, Some(cause)) => localize(m::InferredNotImportedBecause { cause }),
            (None, None) => column.field.clone(),
        };
        vec![column.column.clone(), field, column.written.clone()]
    };
    let header = [m::INFERRED_HEADER_COLUMN, m::INFERRED_HEADER_FIELD, m::INFERRED_HEADER_FORMAT].map(tr);
    let lines: Vec<String> = sheet.form_lines.iter().map(u64::to_string).collect();
    let more = if sheet.form_rows > lines.len() as u64 { ", …" } else { "" };
    let parts = [
        (!sheet.name.is_empty()).then(|| localize(m::InferredSheet { sheet: name })),
        Some(table(&header, sheet.columns.iter().map(row).collect())),
        (!lines.is_empty()).then(|| localize(m::InferredFormRows { lines: lines.join(", ") + more })),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("\n")
}

/// Writes a file with the same name into a new temporary directory.
fn elsewhere(path: &Path, text: &str) -> io::Result<PathBuf> {
    let folder = tempfile::Builder::new().prefix("dancu-").tempdir()?.keep();
    let path = folder.join(path.file_name().unwrap_or_default());
    std::fs::write(&path, text)?;
    Ok(path)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    /// Dangling symlinks simulate a read-only share, because the tests may run as a user who can write everywhere.
    #[test]
    fn table_on_a_read_only_share_is_checked_all_the_same() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("people.csv");
        let text = "Số định danh,Họ và tên,Ngày sinh,Giới tính,Số HSCT,Quan hệ với chủ hộ\n001190240201,Lê Thị Một,21/02/1990,Nữ,12,Chủ hộ\n\
            001190240202,Lê Thị Hai,31/02/1990,Nữ,12,Con\n001190240203,Lê Thị Ba,21/02/1990,Nữ,,Vợ\n";
        std::fs::write(&file, text).unwrap();
        for name in ["people.csv.mapping.toml", "people.csv.rejects.ndjson", "people.csv.remarks.ndjson"] {
            symlink(folder.path().join("missing/file"), folder.path().join(name)).unwrap();
        }
        let mut job = Job { file, mapping: None, chunk: 500, name: None, rejects: None };
        let (_, shown) = infer_mapping(&mut job, false).unwrap();
        let mapping = job.mapping.clone().unwrap();
        assert!(
            !mapping.starts_with(folder.path()) && shown.contains(&mapping.display().to_string()),
            "{shown}"
        );
        let (_, tally) = super::super::check(&job).unwrap();
        assert_eq!(tally.rejected(), 1);
        let told = tally.text();
        assert!(
            told.contains("1 REJECTED, not listed (cannot write ") && told.contains("--rejects"),
            "{told}"
        );
        let told = tally.remarks();
        assert!(told.contains("To be checked, 1 times, not listed (cannot write "), "{told}");
        std::fs::remove_dir_all(mapping.parent().unwrap()).unwrap();
    }

    #[test]
    fn masked_values_are_called_masked() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("people.csv");
        let text = "Họ và tên,Ngày sinh,Giới tính\nLê Văn An,29/02/1991,Nam\nLê Văn Ba,28/02/1991,Nam\n";
        std::fs::write(&file, text).unwrap();
        let mut job = Job { file, mapping: None, chunk: 500, name: None, rejects: None };
        let (_, columns) = infer_mapping(&mut job, false).unwrap();
        assert!(columns.contains("MASKED AS (9: A DIGIT)") && columns.contains("99/99/9999"), "{columns}");
        let causes = super::super::check(&job).unwrap().1.causes();
        assert!(causes.contains("masked as 99/99/9999, where 9 is any digit"), "{causes}");
    }
}
