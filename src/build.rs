//! Sets `DANCU_VERSION` for `dancu --version`: `0.3.0 (abc1234)` in a git checkout, and `0.3.0` elsewhere.
//!
//! The version is set in the build script of the top-level package, so that a new commit does not recompile the workspace's
//! other crates.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() -> Result<(), env::VarError> {
    // Without this line, cargo reruns the script after any change in the package.
    println!("cargo:rerun-if-changed=src/build.rs");
    let commit = commit().map(|commit| format!(" ({commit})")).unwrap_or_default();
    println!("cargo:rustc-env=DANCU_VERSION={}{commit}", env::var("CARGO_PKG_VERSION")?);
    Ok(())
}

/// Returns the abbreviated commit of HEAD, and tells cargo which files change with it.
fn commit() -> Option<String> {
    // A source archive may have been unpacked inside an unrelated repository. In a worktree, `.git` is a file.
    if !Path::new(".git").exists() {
        return None;
    }
    // Cargo reruns a script on every build if a watched path is missing.
    let existing =
        |name: &str| git(&["rev-parse", "--git-path", name]).filter(|path| Path::new(path).exists());
    // A packed branch has no file until its next commit, which also changes the reflog and the directory of branches.
    let branch = git(&["symbolic-ref", "--quiet", "HEAD"])
        .and_then(|branch| [branch.as_str(), "logs/HEAD", "refs/heads"].into_iter().find_map(existing));
    for path in [existing("HEAD"), branch, existing("reftable")].into_iter().flatten() {
        println!("cargo:rerun-if-changed={path}");
    }
    git(&["rev-parse", "--short=7", "HEAD"])
}

/// Returns the output of a git command, or `None` if git is not installed or fails.
fn git(arguments: &[&str]) -> Option<String> {
    let output =
        Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
