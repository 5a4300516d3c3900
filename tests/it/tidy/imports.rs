//! Checks which modules of a crate may import which others, because the compiler cannot enforce such rules.

use super::source::Source;

/// For each module of `dancu-node` and `dancu-store`, the modules of its crate that it may use besides itself and `testing`. A
/// module that is not listed is an error.
const MAY_USE: [(&str, &[&str]); 13] = [
    ("build", &[]),
    ("lib", &[]),
    ("service", &["raft", "tasks"]),
    ("raft", &["host", "tasks"]),
    ("host", &["tasks", "stores"]),
    ("tasks", &["stores"]),
    ("stores", &[]),
    ("simulation", &["service", "raft", "host"]),
    ("backup", &["audit", "storage"]),
    ("receipt", &["audit", "storage"]),
    ("audit", &["storage"]),
    ("storage", &[]),
    // Fixtures and fuzz targets reach into most modules. Nodes are built without them.
    ("testing", &["service", "raft", "stores", "backup", "audit", "storage"]),
];

/// The modules of `dancu-consensus`. Each may use only those before it, and `testing`.
const CONSENSUS_LAYERS: [&str; 15] = [
    "error",
    "fault",
    "engine",
    "peers",
    "context",
    "health",
    "reads",
    "writes",
    "membership",
    "replication",
    "inbound",
    "consensus",
    "read_modes",
    "status",
    "testing",
];

/// Crates that only these paths below `src` may use, so that replacing them affects nothing else.
const OWNED: [(&str, &[&str]); 5] = [
    ("rocksdb", &["store/storage", "encryption"]),
    ("rcgen", &["runtime/tls", "outbound/tests"]),
    ("tokio_rustls", &["runtime/tls", "outbound"]),
    ("x509_parser", &["runtime/tls"]),
    ("reqwest", &["outbound"]),
];

/// The parts of the standard library that the domain must not use, because it has no clock, disk or network. Its Cargo.toml
/// excludes everything else.
const IMPURE: [&str; 6] = ["Instant", "SystemTime", "fs", "net", "env", "thread"];

/// Finds uses of other modules that the table does not permit.
pub fn direction(source: &Source) -> Vec<String> {
    let top = source.module();
    let Some((_, allowed)) = MAY_USE.iter().find(|(folder, _)| *folder == top) else {
        return vec![format!(
            "{}: the module {top} has no line in tests/it/tidy/imports.rs: add the modules that it may use",
            source.path
        )];
    };
    let mut complaints: Vec<String> = uses(&source.code, "crate")
        .into_iter()
        .filter(|used| used != top && !allowed.contains(&used.as_str()) && used != "testing")
        // Macros and types at the crate root are not modules.
        .filter(|used| MAY_USE.iter().any(|(folder, _)| folder == used))
        .map(|used| format!("{}: {top} must not use {used}", source.path))
        .collect();
    complaints.dedup();
    complaints
}

/// Finds uses of a later layer of `dancu-consensus`. Its `lib.rs` re-exports from all of them.
pub fn consensus_layers(source: &Source) -> Vec<String> {
    let top = source.module();
    let Some(own) = CONSENSUS_LAYERS.iter().position(|layer| *layer == top) else {
        let unlisted =
            format!("{}: the module {top} is not a layer in tests/it/tidy/imports.rs", source.path);
        return (top != "lib").then_some(unlisted).into_iter().collect();
    };
    let used = uses(&source.code, "crate").into_iter();
    used.filter(|used| used != "testing" && !CONSENSUS_LAYERS[..=own].contains(&used.as_str()))
        .map(|used| format!("{}: {top} must not use {used}", source.path))
        .collect()
}

/// Finds uses of a later layer of `domain::command`. The rest of the domain precedes all of them.
pub fn command_layers(source: &Source) -> Vec<String> {
    const LAYERS: [&str; 9] =
        ["view", "transaction", "rules", "records", "events", "annul", "replay", "admin", "writes"];
    let own = LAYERS.iter().position(|it| source.path.starts_with(&format!("src/domain/command/{it}/")));
    let allowed = &LAYERS[..own.map_or(0, |own| own + 1)];
    let used = ["crate::command", "super::command"]
        .into_iter()
        .flat_map(|root| uses(source.code_outside_tests(), root));
    used.filter(|it| !allowed.contains(&it.as_str()))
        .map(|it| format!("{}: must not use command::{it}", source.path))
        .collect()
}

/// Finds uses of a later directory of `storage::state`, and of the names that its `mod.rs` re-exports from all of them.
pub fn state_layers(source: &Source) -> Vec<String> {
    const LAYERS: [&str; 9] =
        ["tables", "database", "read", "handle", "apply", "snapshot", "inspect", "load", "open"];
    let is_own = |layer: &&str| source.path.starts_with(&format!("src/store/storage/state/{layer}"));
    let Some(own) = LAYERS.iter().position(is_own) else { return Vec::new() };

    let code = source.code_outside_tests();
    let used = ["crate::storage::state", "super::super"].into_iter().flat_map(|root| uses(code, root));
    used.filter(|used| !LAYERS[..=own].contains(&used.as_str()))
        .map(|used| format!("{}: must not use state::{used}", source.path))
        .collect()
}

/// Finds uses of `dancu-store` in the API, other than those of the audit log and receipts. The API reads the state only through
/// `raft`, which decides when a read is safe.
pub fn state_through_raft(source: &Source) -> Vec<String> {
    let used = uses(&source.code, "dancu_store").into_iter();
    let forbidden = used.filter(|used| !["audit", "receipt", "testing"].contains(&used.as_str()));
    forbidden.map(|used| format!("{}: service must not use {used}", source.path)).collect()
}

/// Finds crates that are used outside the module that owns them.
pub fn owned_crates(source: &Source) -> Vec<String> {
    let is_owner = |owner: &&str| source.path.starts_with(&format!("src/{owner}"));
    OWNED
        .iter()
        .filter(|(name, owners)| !owners.iter().any(is_owner) && has_word(&source.code, name))
        .map(|(name, owners)| format!("{}: only {} may name {name}", source.path, owners.join(" and ")))
        .collect()
}

/// Finds unsafe code outside the bindings of RocksDB's file system. The lints of the workspace do not apply to that crate.
pub fn unsafe_code(source: &Source) -> Vec<String> {
    let is_misplaced = source.path != "src/encryption/rocks/mod.rs" && has_word(&source.code, "unsafe");
    is_misplaced
        .then(|| format!("{}: only src/encryption/rocks/mod.rs may be unsafe", source.path))
        .into_iter()
        .collect()
}

/// Finds impure code in the domain.
pub fn pure(source: &Source) -> Vec<String> {
    // This macro is evaluated by the compiler.
    let code = source.code_outside_tests().replace("env!(", "(");
    let found = IMPURE.iter().filter(|word| has_word(&code, word));
    found.map(|word| format!("{}: the domain is pure and must not name {word}", source.path)).collect()
}

/// The names that follow `root::`, with those inside `root::{a::b, c}`.
fn uses(code: &str, root: &str) -> Vec<String> {
    let start = format!("{root}::");
    let mut names = Vec::new();
    for (place, _) in code.match_indices(&start) {
        let inside_word = code[..place].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == '$');
        let rest = code[place + start.len()..].trim_start();
        match rest.strip_prefix('{') {
            _ if inside_word => {}
            None => names.extend(first_word(rest)),
            Some(group) => names.extend(group_heads(group)),
        }
    }
    names
}

/// The first word of each item in a group, whose opening brace has been read.
fn group_heads(group: &str) -> Vec<String> {
    let mut depth = 1;
    let mut heads = Vec::new();
    let mut item = String::new();
    for character in group.chars() {
        match character {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        if depth == 0 || (depth == 1 && character == ',') {
            heads.extend(first_word(item.trim()));
            item.clear();
        } else {
            item.push(character);
        }
        if depth == 0 {
            break;
        }
    }
    heads
}

fn first_word(text: &str) -> Option<String> {
    let word: String = text.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    (!word.is_empty()).then_some(word)
}

fn has_word(code: &str, word: &str) -> bool {
    code.split(|c: char| !c.is_alphanumeric() && c != '_').any(|found| found == word)
}

#[test]
fn forbidden_use_is_found() {
    let rule =
        Source::new("src/domain/command/rules/a.rs", "use crate::command::{view::View, events::birth};");
    assert_eq!(command_layers(&rule).len(), 1);
    let bad = |path: &str, code: &str| direction(&Source::new(path, code)).len();
    assert_eq!(bad("src/store/storage/log.rs", "fn a() { crate::raft::Node::new() }"), 1);
    assert_eq!(
        bad("src/store/storage/log.rs", "use crate::{proto::store, raft::{Node, service}, service};"),
        2
    );
    assert_eq!(bad("src/node/tasks/scrub.rs", "use crate::host::replica::Replica;"), 1);
    assert_eq!(bad("src/node/host/replica.rs", "use crate::tasks::scrub;"), 0);
    assert_eq!(bad("src/node/helpers/mod.rs", ""), 1);
    assert_eq!(
        bad("src/node/raft.rs", "use crate::{proto::store, testing}; // crate::service\nuse crate::raft::b;"),
        0
    );
}

#[test]
fn later_layer_of_consensus_is_found() {
    let bad = |path: &str, code: &str| consensus_layers(&Source::new(path, code)).len();
    assert_eq!(
        bad("src/consensus/reads/barrier.rs", "use crate::{health::stall, reads::age, writes::Writer};"),
        1
    );
    assert_eq!(bad("src/consensus/reads/barrier.rs", "use crate::Writer;"), 1);
    assert_eq!(bad("src/consensus/helpers.rs", ""), 1);
}

#[test]
fn later_directory_of_the_state_is_found() {
    let bad = |code: &str| state_layers(&Source::new("src/store/storage/state/read/find.rs", code)).len();
    assert_eq!(bad("use crate::storage::state::{tables::Table, database::rows::Rows};"), 0);
    assert_eq!(bad("use crate::storage::state::apply::decider; use super::super::StateStore;"), 2);
}

#[test]
fn storage_in_the_api_is_found() {
    let bad = |code: &str| state_through_raft(&Source::new("src/node/service/read.rs", code)).len();
    assert_eq!((bad("use dancu_store::{audit, storage::state};"), bad("use dancu_store::receipt;")), (1, 0));
}

#[test]
fn crate_outside_its_folder_is_found() {
    let bad = |path: &str, code: &str| owned_crates(&Source::new(path, code)).len();
    assert_eq!(bad("src/store/audit/mod.rs", "use rocksdb::DB;"), 1);
    assert_eq!(bad("src/store/storage/mod.rs", "use rocksdb::DB; let e: rcgen::Error;"), 1);
    assert_eq!(bad("src/node/service/mod.rs", "// rocksdb\nlet rocksdb_like = \"rocksdb\";"), 0);
}

#[test]
fn unsafe_code_outside_the_bindings_is_found() {
    let bad = |path: &str| unsafe_code(&Source::new(path, "fn a() { unsafe { b() } }")).len();
    assert_eq!((bad("src/encryption/file.rs"), bad("src/encryption/rocks/mod.rs")), (1, 0));
}

#[test]
fn clock_in_the_domain_is_found() {
    let bad = |code: &str| pure(&Source::new("src/domain/a.rs", code)).len();
    assert_eq!(bad("use std::time::Instant;"), 1);
    assert_eq!(bad("std::fs::read(path)"), 1);
    assert_eq!((bad("env::var(name)"), bad("env!(\"NAME\")")), (1, 0));
    assert_eq!(bad("use std::time::Duration; fn net_of() {}\n#[cfg(test)]\nmod tests { use std::env; }"), 0);
}
