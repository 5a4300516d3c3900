//! Computes the rules digest: a hash of every file that can affect the result of a write (code, protocols, messages and data
//! tables). Builds with the same digest must evaluate writes identically. Nodes check some of the leader's writes by evaluating
//! them again. A node that gets a different result reports the mismatch only if its digest is the same as the leader's.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The files and directories that the digest covers. The top-level build script is included because it generates the field table
/// that is used to apply a patch.
const RULES: [&str; 8] = [
    "../../build.rs",
    "../../proto",
    "../proto",
    "../sha256",
    "../catalog",
    "../messages",
    "../domain",
    "storage/state",
];

fn main() -> io::Result<()> {
    let mut files = Vec::new();
    for path in RULES {
        collect(Path::new(path), &mut files)?;
    }
    files.sort();
    let mut hasher = DefaultHasher::new();
    for file in &files {
        // A new file takes effect only once one of these refers to it.
        println!("cargo:rerun-if-changed={}", file.display());
        fs::read(file)?.hash(&mut hasher);
    }
    println!("cargo:rustc-env=DANCU_RULES_DIGEST={:016x}", hasher.finish());
    let names: Vec<_> = files.iter().map(|file| file.to_string_lossy()).collect();
    println!("cargo:rustc-env=DANCU_RULES_FILES={}", names.join(" "));
    Ok(())
}

/// Adds the files at or below a path, except tests, documentation and hidden files.
fn collect(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    let is_test = path.file_stem().is_some_and(|stem| stem.as_encoded_bytes().ends_with(b"tests"));
    if is_hidden || is_test || path.extension().is_some_and(|extension| extension == "md") {
        return Ok(());
    }
    if path.is_dir() {
        return fs::read_dir(path)?.try_for_each(|entry| collect(&entry?.path(), files));
    }
    files.push(path.to_owned());
    Ok(())
}
