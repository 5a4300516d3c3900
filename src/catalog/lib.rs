//! Generates typed messages from a crate's [Fluent](https://projectfluent.org) catalog. Build scripts call [`generate`].
//!
//! A catalog consists of the files `locales/en/*.ftl` and `locales/vi/*.ftl`. Each English message becomes one Rust item:
//!
//! | message in the catalog | generated item | use, if the items are in module `m` |
//! |---|---|---|
//! | `nodes-title = Nodes` | `const NODES_TITLE: Text` | `m::NODES_TITLE` |
//! | `disk-low = { $free } % free` | `struct DiskLow<Free> { free: Free }` | `m::DiskLow { free: 9 }` |
//!
//! The compiler therefore reports an unknown message id or a missing argument. If the generated items are in a private module,
//! it also reports unused messages. The generated code includes a test that compares the Vietnamese catalog with the English
//! one.
//!
//! This crate must not depend on any other part of dancu.

#![expect(clippy::print_stdout, reason = "a build script prints instructions for Cargo")]

mod parse;

use std::path::{Path, PathBuf};
use std::{env, fs};

pub use self::parse::{Signatures, differences, signatures};

/// The digest of this crate's source files, which is part of the rules digest of `dancu-store`.
#[doc(hidden)]
pub const SOURCE_DIGEST: &str = env!("SOURCE_DIGEST");

/// A catalog that cannot be read or is not valid Fluent.
pub type Error = Box<dyn std::error::Error>;

const TEST: &str = r#"
#[test]
fn every_message_is_translated_with_its_arguments() {
    let problems = CATALOG.translation_problems();
    assert!(problems.is_empty(), "{problems:#?}");
}
"#;

/// Writes `$OUT_DIR/messages.rs` for the catalog of the crate that is being built.
///
/// # Errors
/// If a file cannot be read or written, or the English catalog has a syntax error or a duplicate id.
pub fn generate() -> Result<(), Error> {
    println!("cargo:rerun-if-changed=locales");
    let locales = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?).join("locales");
    let (english, vietnamese) = (files(&locales.join("en"))?, files(&locales.join("vi"))?);
    let sources = english.iter().map(fs::read_to_string).collect::<Result<Vec<_>, _>>()?;
    let signatures = signatures(sources.iter().map(String::as_str))?;

    let table: String = signatures.iter().map(|(id, names)| format!("({id:?}, &{names:?}),\n")).collect();
    let mut code = format!(
        "/// The messages of this crate.\npub static CATALOG: dancu_messages::Catalog = \
         dancu_messages::Catalog::new(&[\n{table}], &[{}], &[{}]);\n",
        includes(&english),
        includes(&vietnamese),
    );
    code.extend(signatures.iter().enumerate().map(|(index, (id, names))| item(index, id, names)));
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("messages.rs"), code + TEST)?)
}

/// The Fluent files in a directory, sorted by name.
fn files(directory: &Path) -> Result<Vec<PathBuf>, Error> {
    let entries = fs::read_dir(directory).map_err(|error| format!("{}: {error}", directory.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>, Error>>()?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "ftl"));
    paths.sort();
    Ok(paths)
}

/// Expressions that embed the files. They contain no absolute path, because clones may share a target directory.
fn includes(paths: &[PathBuf]) -> String {
    let include = |path: &PathBuf| {
        let tail: PathBuf = path.iter().skip(path.iter().count() - 3).collect();
        format!("include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {tail:?})),")
    };
    paths.iter().map(include).collect()
}

/// The constant or struct for the message at `index` of the catalog.
fn item(index: usize, id: &str, names: &[&str]) -> String {
    let doc = format!("/// The message `{id}`.");
    if names.is_empty() {
        let name = id.replace('-', "_").to_uppercase();
        return format!(
            "{doc}\npub const {name}: dancu_messages::Text = dancu_messages::Text::new(&CATALOG, {index});\n"
        );
    }
    let each = |code: &dyn Fn(&str, String) -> String| -> String {
        names.iter().map(|name| code(name, camel_case(name) + "Argument")).collect()
    };
    let name = camel_case(id);
    let types = each(&|_, kind| format!("{kind},"));
    let bounds = each(&|_, kind| format!("{kind}: dancu_messages::Argument,"));
    let fields = each(&|field, kind| format!("pub r#{field}: {kind},"));
    let values = each(&|field, _| format!("dancu_messages::Argument::into_message(it.r#{field}),"));
    format!(
        "{doc}\npub struct {name}<{types}> {{ {fields} }}\n\
         impl<{bounds}> From<{name}<{types}>> for dancu_messages::Message {{\n\
         fn from(it: {name}<{types}>) -> Self {{ Self::new(&CATALOG, {index}, vec![{values}]) }}\n}}\n"
    )
}

fn camel_case(id: &str) -> String {
    let capitalize = |word: &str| {
        let mut letters = word.chars();
        letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect::<String>()
    };
    id.split(['-', '_']).map(capitalize).collect()
}
