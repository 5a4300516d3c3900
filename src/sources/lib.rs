//! Computes the digest of a crate's own source files in its build script. `dancu-store` combines the digests of all crates that can
//! affect the result of a write. No build script may read another crate's files, because a packaged crate has no siblings.

#![expect(clippy::print_stdout, reason = "a build script prints instructions for Cargo")]

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Sets the compile-time variable `SOURCE_DIGEST` to the digest of the files below a directory of the crate.
///
/// # Errors
/// If a file cannot be read.
pub fn export_digest(directory: &str) -> io::Result<()> {
    let files = files_below(Path::new(directory))?;
    for file in &files {
        // A new file takes effect only once one of these refers to it.
        println!("cargo:rerun-if-changed={}", file.display());
    }
    println!("cargo:rustc-env=SOURCE_DIGEST={:016x}", digest(&files)?);
    Ok(())
}

fn digest(files: &[PathBuf]) -> io::Result<u64> {
    let mut hasher = DefaultHasher::new();
    for file in files {
        fs::read(file)?.hash(&mut hasher);
    }
    Ok(hasher.finish())
}

/// The source files below a directory, in a fixed order.
fn files_below(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        match entry?.path() {
            path if !is_source(&path) => {}
            path if path.is_dir() => files.extend(files_below(&path)?),
            path => files.push(path),
        }
    }
    files.sort();
    Ok(files)
}

/// False for tests, documentation, hidden files and Cargo's build directory.
fn is_source(path: &Path) -> bool {
    let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    let is_test = path.file_stem().is_some_and(|stem| stem.as_encoded_bytes().ends_with(b"tests"));
    let is_page = path.extension().is_some_and(|extension| extension == "md");
    !(is_hidden || is_test || is_page || path.join("CACHEDIR.TAG").exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digest_covers_code_protocols_messages_and_data_tables_only() {
        let root = tempfile::tempdir().unwrap();
        let current = || digest(&files_below(root.path()).unwrap()).unwrap();
        let changes_digest = |name: &str, content: &str| {
            let (before, path) = (current(), root.path().join(name));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
            current() != before
        };
        for name in ["lib.rs", "proto/v1/a.proto", "locales/en/api.ftl", "data/communes34.csv"] {
            assert!(changes_digest(name, "added") && changes_digest(name, "edited"), "{name}");
        }
        for name in ["tests.rs", "a/tests/b.rs", "README.md", ".swap", "target/CACHEDIR.TAG", "target/a.rs"] {
            assert!(!changes_digest(name, "added"), "{name}");
        }
    }
}
