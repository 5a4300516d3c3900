//! Tests which configuration files are accepted, and the error messages for the others. Also checks that the doc comments, the
//! defaults and the sample files agree.

use std::path::Path;

use super::sample::{render, samples};
use super::*;

const MINIMAL: &str = r#"
name = "central-1"
role = "central"
data_dir = "data"
client_listen = "127.0.0.1:7001"
peer_listen = "127.0.0.1:7002"
plaintext = true
"#;

fn load(text: &str) -> Result<NodeConfig, String> {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let path = folder.path().join("node.toml");
    std::fs::write(&path, text).expect("the test's file is written");
    NodeConfig::load(&path).map_err(|error| error.to_string())
}

fn refused(text: &str, words: &[&str]) {
    let error = load(text).expect_err("this configuration must be refused");
    for word in words {
        assert!(error.contains(word), "`{word}` is missing in: {error}");
    }
}

#[test]
fn config_minimal_file_takes_all_defaults() {
    let config = load(MINIMAL).expect("the minimal file is good");
    assert_eq!(config.raft, RaftConfig::default());
    assert_eq!(config.role, Role::Central);
    assert_eq!(config.peer_address("127.0.0.1:4000".parse().unwrap()), "127.0.0.1:4000");
}

#[test]
fn config_explicit_address_wins_over_the_bound_one() {
    let config = load(&format!("{MINIMAL}client_advertise = \"a.example:9\"\n")).unwrap();
    assert_eq!(config.client_address("127.0.0.1:4000".parse().unwrap()), "a.example:9");
}

#[test]
fn config_errors_name_file_line_and_key() {
    refused(
        &format!("{MINIMAL}[raft]\nheartbeat_ms = 5\n"),
        &["node.toml, line 9", "heartbeat_ms", "cluster/"],
    );
    refused(&format!("{MINIMAL}[raft]\nkeep_entries = \"x\"\n"), &["line 9", "keep_entries", "string"]);
    refused(&MINIMAL.replace("role", "#"), &["role", "missing"]);
    refused(&MINIMAL.replace("\"central\"", "\"centre\""), &["line 3", "`role`", "provincial"]);
    refused(&MINIMAL.replace("127.0.0.1:7001", "7001"), &["line 5", "client_listen"]);
    refused("name =", &["line 1"]);
    let absent = NodeConfig::load(Path::new("nowhere/node.toml")).unwrap_err().to_string();
    assert!(absent.contains("nowhere/node.toml") && absent.contains("--config"), "{absent}");
}

#[test]
fn config_invalid_values_are_refused() {
    let with = |more: &str| format!("{MINIMAL}{more}\n");
    refused(&with("[raft]\nelection_timeout_min_ms = 200"), &["raft.election_timeout_min_ms", "300"]);
    refused(&with("[raft]\nelection_timeout_max_ms = 600"), &["raft.election_timeout_max_ms"]);
    refused(&with("[raft]\nmax_entries_in_flight = 0"), &["raft.max_entries_in_flight", "1 to 64"]);
    refused(&with("[limits]\ndefault_deadline_ms = 90000"), &["limits.default_deadline_ms"]);
    refused(&with("[limits]\nmax_message_bytes = 1"), &["limits.max_message_bytes"]);
    refused(&with("[storage]\nmemtable_mb = 0"), &["storage.memtable_mb"]);
    refused(&with("[history]\nretention_ms = 59999"), &["history.retention_ms", "60000", "0 to keep"]);
    refused(&with("[audit]\nsegment_mb = 0"), &["audit.segment_mb", "1 to 4096"]);
    refused(&with("[audit]\ncheckpoint_interval_ms = 1"), &["audit.checkpoint_interval_ms"]);
    refused(&with("[encryption]\nkey_file = \"a\"\nkey_env = \"B\""), &["encryption.key_env", "one of them"]);
    refused(&with("[encryption]\nprevious_key_file = \"a\""), &["encryption.previous_key_file"]);
    refused(&with("[encryption]\nkey_env = \"A\"\nkey_command = [\"b\"]"), &["key_command", "key_env"]);
    refused(&with("[encryption]\nprevious_key_command = [\"a\"]"), &["encryption.previous_key_command"]);
    refused(&with("[encryption]\nkey_command = []"), &["encryption.key_command", "no program"]);
    refused(&with("[encryption]\ndata_key_days = 0"), &["encryption.data_key_days"]);
    refused(&with("[backup]\nto = \"a\""), &["backup.key", "dancu backup key"]);
    refused(&with("[backup]\nlog_every_ms = 1"), &["backup.log_every_ms"]);
    refused(&with("[log]\nlevel = \"loud\""), &["log.level"]);
    refused(&with("http_listen = \"127.0.0.1:7001\""), &["http_listen", "client_listen"]);
    refused(&with("peer_advertise = \"http://a:1\""), &["peer_advertise"]);
    refused(&with("peer_advertise = \"0.0.0.0:1\""), &["peer_advertise"]);
    refused(&with("peer_advertise = \"host\""), &["peer_advertise", "host:port"]);
    refused(&MINIMAL.replace("127.0.0.1:7002", "0.0.0.0:7002"), &["peer_advertise", "peer_listen"]);
    refused(&MINIMAL.replace("127.0.0.1:7001", "[::]:7001"), &["client_advertise"]);
    refused(&MINIMAL.replace("central-1", "Central 1"), &["name"]);
    refused(&MINIMAL.replace("central-1", "${HOSTNAME}"), &["not expanded", "DANCU_NAME"]);
}

#[test]
fn config_docs_state_the_true_defaults() {
    let documented = |(name, ..): &(&str, Fields, toml::Table)| {
        ["raft", "storage", "history", "limits", "log"].contains(name)
    };
    for (_, fields, defaults) in sections().into_iter().filter(documented) {
        assert_eq!(fields.len(), defaults.len());
        for (key, doc) in fields {
            let expected = format!("Default: {}.", defaults[*key]);
            assert!(doc.join("").ends_with(&expected), "the doc of {key} must end with `{expected}`");
        }
    }
}

#[test]
fn config_reference_names_every_key_and_all_samples_load() {
    let samples = samples();
    for (name, text) in &samples {
        let config = load(text).unwrap_or_else(|error| panic!("cluster/{name}: {error}"));
        assert_eq!(load(&render(&config, true)).unwrap(), config, "{name} changes when it is rendered again");
        assert_eq!(
            load(&render(&config, false)).unwrap(),
            config,
            "{name} changes when it is rendered again"
        );
    }
    // The reference must have exactly one line for each key of the structs, whether commented out or not.
    let keys = samples[0].1.lines().filter(|line| line.contains(" = ")).count();
    let sections = sections();
    let expected = NodeConfig::FIELDS.len() - sections.len()
        + sections.iter().map(|(_, fields, _)| fields.len()).sum::<usize>();
    assert_eq!(keys, expected);
}

#[test]
fn config_plaintext_must_be_set_explicitly() {
    let secure = MINIMAL.replace("plaintext = true", "");
    refused(&secure, &["client_tls", "dancu certs issue node", "plaintext = true"]);
    refused(&format!("{secure}client_tls = \"a\"\n"), &["peer_tls", "plaintext = true"]);
    let config = load(&format!("{secure}client_tls = \"a\"\npeer_tls = \"b\"\n")).unwrap();
    assert!(!config.plaintext);
}

#[test]
fn dead_node_does_not_fill_the_log() {
    use tracing::Level;
    let filter =
        |level: &str| LogConfig { level: level.to_owned(), ..LogConfig::default() }.filter().unwrap();
    for target in ["openraft::core::heartbeat::worker", "openraft::replication", "openraft::core::raft_core"]
    {
        assert!(!filter("info").would_enable(target, &Level::ERROR), "{target}");
        assert!(filter("info,openraft=warn").would_enable(target, &Level::WARN), "{target} was asked for");
    }
    for target in ["openraft::proposer::leader", "h2::proto"] {
        assert!(
            filter("info").would_enable(target, &Level::WARN)
                && !filter("info").would_enable(target, &Level::INFO)
        );
    }
    assert!(filter("debug").would_enable("dancu_node::raft", &Level::DEBUG));
}

#[test]
fn log_filters_use_the_public_paths_of_modules() {
    use tracing::Level;

    let level = "warn,dancu::raft=debug,dancu::raft::peer=error,dancu::tls=debug,dancu::cli::node=debug";
    let filter = LogConfig { level: level.to_owned(), ..LogConfig::default() }.filter().unwrap();
    for target in
        ["dancu_node::host::node", "dancu_consensus::reads", "dancu_runtime::tls::expiry", "dancu_cli::node"]
    {
        assert!(filter.would_enable(target, &Level::DEBUG), "{target}");
    }
    assert!(!filter.would_enable("dancu_store::storage", &Level::INFO));
    assert!(!filter.would_enable("dancu_consensus::replication::network", &Level::WARN));
}

#[test]
fn log_filters_follow_modules_that_moved() {
    let enables = |modules: &str, target| {
        let config = LogConfig { level: format!("warn,{modules}"), ..LogConfig::default() };
        config.filter().unwrap().would_enable(target, &tracing::Level::DEBUG)
    };
    for (modules, target, expected) in [
        ("dancu::storage=debug", "dancu_store::storage::log", true),
        ("dancu_node::storage=debug", "dancu_store::storage::log", true),
        ("dancu_node::storage=debug", "dancu_store::audit", false),
        ("dancu_node=debug", "dancu_store::backup", true),
        ("dancu::raft=debug", "dancu_node::tasks::scrub", true),
        ("dancu_node::raft::scrub=debug", "dancu_node::tasks::scrub", true),
        ("dancu::raft::peer=debug", "dancu_node::tasks::scrub", false),
        ("dancu_node=debug", "dancu_consensus::health::stall", true),
        ("dancu::raft::stall=debug", "dancu_consensus::health::stall", true),
        ("dancu::raft::stall=debug", "dancu_consensus::health::timers", false),
        ("dancu_node::raft::peer::snapshot=debug", "dancu_consensus::replication::snapshot", true),
        ("dancu_store=warn,dancu_node=debug", "dancu_store::backup", false),
    ] {
        assert_eq!(enables(modules, target), expected, "{modules} {target}");
    }
}

#[test]
fn written_file_has_only_what_differs_from_the_defaults() {
    let mut config = load(MINIMAL).unwrap();
    config.raft.keep_entries = 7;
    let text = config.to_toml().unwrap();
    assert!(text.contains("keep_entries = 7"), "{text}");
    assert!(!text.contains("raise_level_after_ms") && !text.contains("[storage]"), "{text}");
    assert_eq!(load(&text).unwrap(), config);
}
