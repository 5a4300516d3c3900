//! `dancu version`: prints what `dancu --version` prints, or its parts as JSON.

use std::process::ExitCode;

use dancu_ui::Failure;
use dancu_ui::output::Output;
use serde_json::{Value, json};

/// Whether the compiler optimized this program.
pub const IS_OPTIMIZED: bool = cfg!(optimized);

/// The warning of a node, and of the commands that report speeds, unless [`IS_OPTIMIZED`].
pub const UNOPTIMIZED: &str = "this build is unoptimized, and several times slower than a release build";

/// The text that follows the program's name.
pub fn text(version: &'static str) -> &'static str {
    // clap needs a static string, and a process reads its command line once.
    if IS_OPTIMIZED { version } else { format!("{version} unoptimized").leak() }
}

/// Prints `version`, which is `0.3.0 (abc1234)`, or `0.3.0` if the program was not built from a git checkout.
///
/// # Errors
/// If standard output cannot be written.
pub fn run(version: &'static str, output: &Output) -> Result<ExitCode, Failure> {
    output.result(|| parts(version), || format!("dancu {}", text(version)))
}

fn parts(version: &str) -> Value {
    let mut words = version.split(' ').map(|word| word.trim_matches(['(', ')']));
    json!({ "version": words.next(), "commit": words.next(), "optimized": IS_OPTIMIZED })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commit_is_null_without_git() {
        assert_eq!(
            parts("0.3.0 (abc1234)"),
            json!({ "version": "0.3.0", "commit": "abc1234", "optimized": IS_OPTIMIZED })
        );
        assert_eq!(parts("0.3.0"), json!({ "version": "0.3.0", "commit": null, "optimized": IS_OPTIMIZED }));
    }
}
