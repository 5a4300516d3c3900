//! Style rules as tests, so that reviewers need not remember them.
//!
//! | file | rule |
//! |---|---|
//! | source.rs | reads the tree; the code of a file without its comments and texts |
//! | imports.rs | the permitted uses between the modules of a node, and of crates such as openraft and rocksdb |
//! | sizes.rs | lengths of files and functions |
//! | words.rs | module docs, and forbidden words |
//! | proto.rs | comments on all declarations in the .proto files |
//! | samples.rs | the configurations in cluster/ equal the generated ones |
//! | monitoring.rs | alert rules and dashboard only use existing metrics |
//! | pages.rs | the manual: valid links and commands, and a short README.md |
//!
//! Each rule is a function from text to complaints, with a test on a bad example, because a check that cannot fail is
//! useless. `CARGO_MANIFEST_DIR` names the tree to check.

mod imports;
mod monitoring;
mod pages;
mod proto;
mod samples;
mod sizes;
mod source;
mod words;

use source::Source;

/// Fails with all complaints together, so that one run shows everything to fix.
fn check(complaints: impl IntoIterator<Item = String>) {
    let complaints: Vec<String> = complaints.into_iter().collect();
    assert!(complaints.is_empty(), "{} to fix:\n{}", complaints.len(), complaints.join("\n"));
}

/// Runs a rule on the Rust files in one of the folders.
fn check_rust(folders: &[&str], rule: impl Fn(&Source) -> Vec<String>) {
    let files = source::files(folders, &["rs"]);
    assert!(!files.is_empty(), "no Rust file found below {folders:?}: the rule would hold for nothing");
    check(files.iter().flat_map(rule));
}

#[test]
fn folders_are_used_in_one_direction() {
    check_rust(&["src/node"], imports::direction);
}

#[test]
fn crates_stay_in_the_folders_that_own_them() {
    check_rust(&["src"], imports::owned_crates);
}

#[test]
fn the_domain_is_pure() {
    check_rust(&["src/domain"], imports::pure);
}

#[test]
fn every_file_has_module_docs() {
    check_rust(&["src", "tests", "build.rs", "proto"], words::module_docs);
}

#[test]
fn files_and_functions_are_short() {
    check_rust(&["src", "tests", "build.rs", "proto"], sizes::files);
    check_rust(&["src", "tests", "build.rs", "proto"], sizes::functions);
}

#[test]
fn nothing_unfinished_is_left_in() {
    check_rust(&["src", "tests"], words::unfinished);
}

#[test]
fn only_tests_unwrap() {
    check_rust(&["src"], words::unwraps);
}

#[test]
fn only_the_tool_prints() {
    check_rust(&["src"], words::prints);
}

#[test]
fn no_paths_of_a_single_machine() {
    check(source::all_text().iter().flat_map(words::machine_paths));
}

#[test]
fn everything_in_the_protocols_has_a_comment() {
    let files = source::files(&["proto"], &["proto"]);
    assert!(!files.is_empty());
    check(files.iter().flat_map(proto::uncommented));
}

#[test]
fn alerts_and_dashboard_use_only_existing_metrics() {
    for path in ["cluster/alerts.yml", "cluster/dashboard.json"] {
        check(monitoring::unknown(path, &source::read(path)));
    }
}

#[test]
fn samples_equal_the_generated_ones() {
    check(samples::differences());
}

#[test]
fn manual_has_no_dead_links() {
    check(pages::all().iter().flat_map(pages::missing));
}

#[test]
fn commands_of_the_manual_are_valid() {
    check(pages::all().iter().flat_map(pages::misunderstood));
}

#[test]
fn first_page_is_short_and_its_translation_has_the_same_commands() {
    let readme = source::read("README.md");
    check(pages::long(&readme));
    check(pages::untranslated(&readme, &source::read("cluster/README.vi.md")));
}
