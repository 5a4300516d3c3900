//! Checks files for required and forbidden strings.

use super::source::Source;

/// Puts a test into the slow tier, which CI runs too.
const SLOW: &str = r#"#[ignore = "slow"]"#;
/// Leaves an integration test to `scripts/test --release`.
const OPTIMIZED: &str = r#"#[ignore = "needs an optimized binary"]"#;

/// Markers of unfinished work in comments. Each is split in two, because this file is checked too.
const NOTES: [&str; 2] = [concat!("TO", "DO"), concat!("FIX", "ME")];

/// Directories that are specific to a user or machine.
const MACHINE: [&str; 3] = [concat!("/ho", "me/"), concat!("/ro", "ot/"), concat!("/wo", "rk/")];

/// Reports a file without module docs.
pub fn module_docs(source: &Source) -> Vec<String> {
    let told = source.text.lines().next().is_some_and(|line| line.len() > 5 && line.starts_with("//! "));
    let complaint = || format!("{}: begin with `//!` and the purpose of the file", source.path);
    (!told).then(complaint).into_iter().collect()
}

/// Reports disabled tests, and notes about unfinished work. Clippy finds unfinished code.
pub fn unfinished(source: &Source) -> Vec<String> {
    let mut text = source.text.replace(SLOW, "");
    if source.path.starts_with("tests/it/") {
        text = text.replace(OPTIMIZED, "");
    }
    let code = Source::new(&source.path, &text).code;
    let mut complaints = occurrences(source, &code, &["#[ignore"], "finish it or leave it out");
    complaints.extend(occurrences(
        source,
        &source.text,
        &NOTES,
        "do it, or write down that it is absent and why",
    ));
    complaints
}

/// Finds paths that exist on one machine only.
pub fn machine_paths(source: &Source) -> Vec<String> {
    occurrences(source, &source.text, &MACHINE, "a path of one machine; derive it or let it be given")
}

fn occurrences(source: &Source, text: &str, words: &[&str], advice: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    for (number, line) in text.lines().enumerate() {
        // `src/root/` is not a path from the root.
        let begins =
            |place: usize| !line[..place].ends_with(|c: char| c.is_alphanumeric() || "_.".contains(c));
        for word in words {
            if line.match_indices(word).any(|(place, _)| begins(place)) {
                complaints.push(format!("{}:{}: {word}: {advice}", source.path, number + 1));
            }
        }
    }
    complaints
}

/// Finds property tests that would draw their own random seed.
pub fn unseeded(source: &Source) -> Vec<String> {
    let first_lines = source.code.split("proptest! {\n").skip(1).filter_map(|block| block.lines().next());
    let unseeded = first_lines.filter(|line| !line.contains("random_cases()"));
    unseeded.map(|_| format!("{}: configure proptest! with seeds::random_cases()", source.path)).collect()
}

#[test]
fn property_test_with_its_own_seed_is_found() {
    let bad = |line: &str| unseeded(&Source::new("src/a.rs", &format!("proptest! {{\n{line}\n}}"))).len();
    assert_eq!((bad("#[test]"), bad("#![proptest_config(random_cases())]")), (1, 0));
}

#[test]
fn file_without_docs_is_found() {
    assert_eq!(module_docs(&Source::new("src/a.rs", "use std::fs;\n//! late\n")).len(), 1);
    assert_eq!(module_docs(&Source::new("src/a.rs", "")).len(), 1);
    assert_eq!(module_docs(&Source::new("src/a.rs", "//! What it is for.\n")).len(), 0);
}

#[test]
fn unfinished_work_is_found() {
    assert_eq!(unfinished(&Source::new("src/a.rs", &format!("// {}: later\n#[ignore]", NOTES[0]))).len(), 2);
    assert_eq!(unfinished(&Source::new("src/a.rs", SLOW)).len(), 0);
    assert_eq!(unfinished(&Source::new("src/a.rs", OPTIMIZED)).len(), 1);
    assert_eq!(unfinished(&Source::new("src/a.rs", &SLOW.replace("slow", "flaky"))).len(), 1);
}

#[test]
fn machine_path_is_found() {
    let bad = format!("data_dir = \"{}someone/data\"", MACHINE[0]);
    assert_eq!(machine_paths(&Source::new("cluster/a.toml", &bad)).len(), 1);
    assert_eq!(
        machine_paths(&Source::new("cluster/a.toml", "data_dir = \"/var/lib/dancu\" # src/root/a")).len(),
        0
    );
}
