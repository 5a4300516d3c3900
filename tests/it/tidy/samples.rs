//! Checks that the sample configurations match the code.

use std::{env, fs};

use dancu::config::sample::samples;

use super::source;

/// Configurations in cluster/ that differ from the generated ones. With `UPDATE_SAMPLES=1` they are rewritten first.
pub fn differences() -> Vec<String> {
    let folder = source::root().join("cluster");
    if env::var_os("UPDATE_SAMPLES").is_some_and(|value| value == "1") {
        for (name, text) in samples() {
            fs::write(folder.join(name), text).expect("a sample can be written");
        }
    }
    let on_disk: Vec<(String, String)> = source::files(&["cluster"], &["toml"])
        .into_iter()
        .map(|file| (file.path.trim_start_matches("cluster/").to_string(), file.text))
        .collect();
    compare(&samples(), &on_disk)
}

fn compare(generated: &[(String, String)], on_disk: &[(String, String)]) -> Vec<String> {
    let advice = "run scripts/fix and look at the difference";
    let changed = generated.iter().filter(|file| !on_disk.contains(file));
    changed
        .map(|(name, _)| format!("cluster/{name} is not what src/runtime/config generates: {advice}"))
        .collect()
}

#[test]
fn changed_and_missing_samples_are_found() {
    let file = |name: &str, text: &str| (name.to_string(), text.to_string());
    let generated = [file("a", "1"), file("b", "2"), file("c", "3")];
    let on_disk = [file("a", "1"), file("b", "other"), file("written by hand", "4")];
    let complaints = compare(&generated, &on_disk);
    let names: Vec<&str> = complaints.iter().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(names, ["cluster/b", "cluster/c"]);
    assert!(compare(&generated, &generated).is_empty());
}
