//! `dancu version`: prints what `dancu --version` prints, or its parts as JSON.

use std::process::ExitCode;

use dancu_ui::Failure;
use dancu_ui::output::Output;
use serde_json::{Value, json};

/// Prints `version`, which is `0.3.0 (abc1234)`, or `0.3.0` if the program was not built from a git checkout.
///
/// # Errors
/// If standard output cannot be written.
pub fn run(version: &str, output: &Output) -> Result<ExitCode, Failure> {
    output.result(|| parts(version), || format!("dancu {version}"))
}

fn parts(version: &str) -> Value {
    let mut words = version.split(' ').map(|word| word.trim_matches(['(', ')']));
    json!({ "version": words.next(), "commit": words.next() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commit_is_null_without_git() {
        assert_eq!(parts("0.3.0 (abc1234)"), json!({ "version": "0.3.0", "commit": "abc1234" }));
        assert_eq!(parts("0.3.0"), json!({ "version": "0.3.0", "commit": null }));
    }
}
