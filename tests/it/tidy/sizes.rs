//! Limits the length of files. Clippy limits that of functions.

use super::source::Source;

/// The maximum lines of code in a file, excluding comments, empty lines and unit tests. A file that covers one idea may be this
/// long; most are much shorter.
const FILE_LINES: usize = 500;

/// Reports a file that is too long.
pub fn files(source: &Source) -> Vec<String> {
    // A file of tests is all code.
    let code = Some(source.code_outside_tests()).filter(|code| !code.is_empty()).unwrap_or(&source.code);
    let lines = code.lines().filter(|line| !line.trim().is_empty()).count();
    let complaint = || {
        format!(
            "{}: {lines} lines of code, more than {FILE_LINES}: split it where it has a seam",
            source.path
        )
    };
    (lines > FILE_LINES).then(complaint).into_iter().collect()
}

#[test]
fn long_file_is_found() {
    let complaints = |text: &str| files(&Source::new("src/a.rs", text)).len();
    let code = |lines: usize| "const X: u8 = 1;\n".repeat(lines);
    assert_eq!((complaints(&code(FILE_LINES + 1)), complaints(&code(FILE_LINES))), (1, 0));
    let tests = format!("#[cfg(test)]\nmod tests {{\n{}}}\n", code(99));
    assert_eq!(complaints(&format!("{}{}{tests}", "// why\n\n".repeat(99), code(FILE_LINES))), 0);
}
