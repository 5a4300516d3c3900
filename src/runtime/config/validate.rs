//! Validates a node's settings, individually and against each other. Called by `NodeConfig::load`.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use tracing_subscriber::filter::{LevelFilter, Targets};

use super::error::{Problem, resembles_key};
use super::{BackupConfig, EncryptionConfig, HistoryConfig, LimitsConfig, LogConfig, NodeConfig, RaftConfig};

impl NodeConfig {
    /// Checks the rules that types do not express.
    ///
    /// # Errors
    /// The first [`Problem`], with the key and the remedy.
    pub fn validate(&self) -> Result<(), Problem> {
        check_name(&self.name)?;
        if self.data_dir.as_os_str().is_empty() {
            return Err(Problem::new("data_dir", "is empty: specify the node's data directory"));
        }
        check_advertise(
            "client_advertise",
            self.client_advertise.as_deref(),
            "client_listen",
            self.client_listen,
        )?;
        check_advertise("peer_advertise", self.peer_advertise.as_deref(), "peer_listen", self.peer_listen)?;
        self.known_peers.as_deref().map_or(Ok(()), check_known_peers)?;
        check_ports(self)?;
        check_tls(self)?;
        self.check_ranges()?;
        self.raft.validate()?;
        self.encryption.validate()?;
        self.history.validate(&self.limits)?;
        self.backup.validate()?;
        self.limits.validate(&self.raft)?;
        self.log.filter().map(drop)
    }
}

/// Modules of the Raft library that are silenced unless `log.level` lists them. They log a line for every heartbeat and
/// vote request that a dead node does not answer, and they repeat storage errors. dancu logs each of these events once
/// itself, in the modules `health::presence` and `fault` of `dancu-consensus`.
const REPETITIVE: [&str; 7] = [
    "openraft::core::heartbeat",
    "openraft::core::raft_core",
    "openraft::core::sm",
    "openraft::engine::handler::replication_handler",
    "openraft::raft",
    "openraft::replication",
    "openraft::storage",
];

impl LogConfig {
    /// The level as a filter.
    ///
    /// # Errors
    /// A [`Problem`] if it is invalid.
    pub fn filter(&self) -> Result<Targets, Problem> {
        let wrong = "is not understood: use \"info\" or, with modules, \"info,dancu::raft=debug\"";
        if let Ok(level) = self.level.parse::<LevelFilter>() {
            // The consensus library logs its whole state at each election; its important messages are warnings.
            let libraries = level.min(LevelFilter::WARN);
            let silent = REPETITIVE.map(|target| (target, LevelFilter::OFF));
            return Ok(Targets::new()
                .with_default(libraries)
                .with_target("dancu", level)
                .with_targets(silent));
        }
        let filter: Targets = self.level.parse().map_err(|_| Problem::new("log.level", wrong))?;
        // A misspelled level parses as a module name, which leaves the filter without a default level.
        match filter.default_level() {
            Some(_) => {
                let aliases = filter
                    .iter()
                    .flat_map(|(target, level)| in_crates(target).into_iter().map(move |it| (it, level)));
                // Of two levels for one target the later applies, so the targets as written come last.
                Ok(filter.clone().with_targets(aliases).with_targets(filter))
            }
            None => Err(Problem::new("log.level", wrong)),
        }
    }
}

/// The log targets that a filter's target also means. The `dancu` crate re-exports whole crates (`dancu::cli` is `dancu_cli`) and
/// the modules of three more (`dancu::raft` is `dancu_node::raft`), while a log line carries the path of its definition. Filters
/// written for release 0.4.0 expect the modules of `dancu_store` in `dancu_node`, and those of `tasks` in `raft`. Those
/// written for release 0.6.0 also expect the modules of `host` and of `dancu_consensus` in `raft`.
fn in_crates(target: &str) -> Vec<String> {
    let (prefixes, path): (&[&str], _) = match target.split_once("::") {
        Some(("dancu", path)) => (&["dancu_", "dancu_node::", "dancu_runtime::", "dancu_store::"], path),
        Some(("dancu_node", path)) => (&["dancu_store::"], path),
        None if target == "dancu_node" => (&["dancu_store", "dancu_consensus"], ""),
        _ => return Vec::new(),
    };
    let moved = path.strip_prefix("raft").map(moved_from_raft).unwrap_or_default();
    prefixes.iter().map(|prefix| format!("{prefix}{path}")).chain(moved).collect()
}

/// The places to which a module of `raft` may have moved. `module` is the rest of its path, such as `::peer::network`.
fn moved_from_raft(module: &str) -> Vec<String> {
    const OF_RAFT: [&str; 9] = [
        "dancu_node::tasks",
        "dancu_node::host",
        "dancu_consensus",
        "dancu_consensus::engine",
        "dancu_consensus::health",
        "dancu_consensus::reads",
        "dancu_consensus::writes",
        "dancu_consensus::membership",
        "dancu_consensus::replication",
    ];
    const OF_PEER: [&str; 4] = [
        "dancu_node::host::peer_service",
        "dancu_consensus::peers",
        "dancu_consensus::replication",
        "dancu_consensus::inbound",
    ];
    match module.strip_prefix("::peer") {
        Some(module) => OF_PEER.iter().map(|parent| format!("{parent}{module}")).collect(),
        None if module.is_empty() => {
            [&OF_RAFT[..3], &["dancu_node::stores"]].concat().iter().map(ToString::to_string).collect()
        }
        None => OF_RAFT.iter().map(|parent| format!("{parent}{module}")).collect(),
    }
}

impl RaftConfig {
    fn validate(&self) -> Result<(), Problem> {
        if self.election_timeout_min_ms < 3 * self.heartbeat_interval_ms {
            return Err(Problem::new(
                "raft.election_timeout_min_ms",
                format!(
                    "is {}, less than three heartbeats: one lost heartbeat would depose the leader; set {} or more",
                    self.election_timeout_min_ms,
                    3 * self.heartbeat_interval_ms
                ),
            ));
        }
        if self.election_timeout_max_ms <= self.election_timeout_min_ms {
            return Err(Problem::new(
                "raft.election_timeout_max_ms",
                format!(
                    "is {}, not more than raft.election_timeout_min_ms: all nodes would start elections at once; set {}",
                    self.election_timeout_max_ms,
                    2 * self.election_timeout_min_ms
                ),
            ));
        }
        let least = self.max_entry_bytes as u64;
        at_range("raft.write_queue_bytes", self.write_queue_bytes, least..=1 << 40)
    }
}

impl EncryptionConfig {
    /// Rejects a key where the name of its file, variable or program belongs, because later errors show that name.
    fn check_holds_no_key(&self) -> Result<(), Problem> {
        let file = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let program = |words: &Option<Vec<String>>| words.as_ref().and_then(|words| words.first().cloned());
        let names = [
            ("encryption.key_file", file(&self.key_file), "a file that holds"),
            ("encryption.key_env", self.key_env.clone(), "an environment variable that holds"),
            ("encryption.key_command", program(&self.key_command), "a program that prints"),
            ("encryption.previous_key_file", file(&self.previous_key_file), "a file that holds"),
            ("encryption.previous_key_command", program(&self.previous_key_command), "a program that prints"),
        ];
        match names.into_iter().find(|(_, name, _)| name.as_deref().is_some_and(resembles_key)) {
            Some((key, _, source)) => {
                Err(Problem::new(key, format!("looks like a key: set it to the name of {source} the key")))
            }
            None => Ok(()),
        }
    }

    fn validate(&self) -> Result<(), Problem> {
        self.check_holds_no_key()?;
        let current = at_most_one(&[
            ("encryption.key_file", self.key_file.is_some()),
            ("encryption.key_env", self.key_env.is_some()),
            ("encryption.key_command", self.key_command.is_some()),
        ])?;
        let previous = at_most_one(&[
            ("encryption.previous_key_file", self.previous_key_file.is_some()),
            ("encryption.previous_key_command", self.previous_key_command.is_some()),
        ])?;
        if let (None, Some(key)) = (current, previous) {
            return Err(Problem::new(key, "is set without a current key: set encryption.key_file too"));
        }
        let commands = [
            ("encryption.key_command", &self.key_command),
            ("encryption.previous_key_command", &self.previous_key_command),
        ];
        let has_no_program = |words: &Vec<String>| words.first().is_none_or(String::is_empty);
        match commands.into_iter().find(|(_, words)| words.as_ref().is_some_and(has_no_program)) {
            Some((key, _)) => {
                Err(Problem::new(key, r#"has no program: write it as ["program", "argument"]"#))
            }
            None => Ok(()),
        }
    }
}

/// Returns the key that is set, among keys that exclude each other.
fn at_most_one(keys: &[(&'static str, bool)]) -> Result<Option<&'static str>, Problem> {
    let mut set = keys.iter().filter(|(_, is_set)| *is_set).map(|(key, _)| *key);
    match (set.next(), set.next()) {
        (Some(first), Some(second)) => {
            Err(Problem::new(second, format!("is set together with {first}: set only one of them")))
        }
        (first, _) => Ok(first),
    }
}

impl BackupConfig {
    fn validate(&self) -> Result<(), Problem> {
        match (&self.to, &self.key) {
            (Some(_), None) => {
                let what =
                    "is missing: create a key with `dancu backup key FILE`, and put the public key here";
                Err(Problem::new("backup.key", what))
            }
            (None, Some(_)) => {
                Err(Problem::new("backup.to", "is missing: specify a directory or s3://BUCKET/PREFIX"))
            }
            _ => Ok(()),
        }
    }
}

impl HistoryConfig {
    fn validate(&self, limits: &LimitsConfig) -> Result<(), Problem> {
        if self.retention_ms == 0 || self.retention_ms >= limits.max_deadline_ms {
            return Ok(());
        }
        Err(Problem::new(
            "history.retention_ms",
            format!(
                "is {}, less than limits.max_deadline_ms: a read could lose the versions it looks for; set {} or \
                 more, or 0 to keep everything",
                self.retention_ms, limits.max_deadline_ms
            ),
        ))
    }
}

impl LimitsConfig {
    fn validate(&self, raft: &RaftConfig) -> Result<(), Problem> {
        if self.max_message_bytes > raft.write_queue_bytes {
            return Err(Problem::new(
                "limits.max_message_bytes",
                "is more than raft.write_queue_bytes: a write of that size could never be accepted; lower it",
            ));
        }
        at_range("limits.default_deadline_ms", self.default_deadline_ms, 1..=self.max_deadline_ms)
    }
}

pub(super) fn at_range<T: TryInto<u64>>(
    key: &str,
    value: T,
    range: RangeInclusive<u64>,
) -> Result<(), Problem> {
    let value = value.try_into().unwrap_or(u64::MAX);
    if range.contains(&value) {
        return Ok(());
    }
    Err(Problem::new(key, format!("is {value}: set it to {} to {}", range.start(), range.end())))
}

/// Whether a name is valid for a node.
pub fn is_node_name(name: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let bytes = name.as_bytes();
    (1..=63).contains(&bytes.len())
        && bytes.iter().all(|byte| plain(*byte) || matches!(byte, b'-' | b'.'))
        && plain(bytes[0])
        && plain(bytes[bytes.len() - 1])
}

fn check_name(name: &str) -> Result<(), Problem> {
    if is_node_name(name) {
        return Ok(());
    }
    if name.contains('$') {
        return Err(Problem::new(
            "name",
            "contains '$', but variables are not expanded: set DANCU_NAME to the name",
        ));
    }
    Err(Problem::new("name", "must be 1 to 63 of a-z, 0-9, '-' and '.', first and last a letter or digit"))
}

/// An advertised address must name this machine, not a wildcard.
fn check_advertise(
    key: &str,
    advertise: Option<&str>,
    listen_key: &str,
    listen: SocketAddr,
) -> Result<(), Problem> {
    let Some(address) = advertise else {
        if listen.ip().is_unspecified() {
            let what = format!(
                "is missing: {listen_key} is {listen}, which others cannot connect to; set the host:port they reach"
            );
            return Err(Problem::new(key, what));
        }
        return Ok(());
    };
    if is_reachable(address) {
        return Ok(());
    }
    Err(Problem::new(key, format!("is {address:?}: give the host:port that others reach, without a scheme")))
}

/// Whether the address has the form host:port, with a specific host and port.
fn is_reachable(address: &str) -> bool {
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let wildcard = bare.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_unspecified());
    let good_host = !host.is_empty() && !host.contains(['/', ' ', '@']) && !wildcard;
    good_host && port.parse::<u16>().is_ok_and(|port| port != 0)
}

fn check_known_peers(addresses: &str) -> Result<(), Problem> {
    match addresses.split(',').map(str::trim).find(|address| !is_reachable(address)) {
        Some(bad) => Err(Problem::new(
            "known_peers",
            format!("has {bad:?}: give the host:port of other nodes for their peers, separated by commas"),
        )),
        None => Ok(()),
    }
}

/// Plaintext must be enabled explicitly: a missing key must not disable TLS.
fn check_tls(config: &NodeConfig) -> Result<(), Problem> {
    let folders = [("client_tls", &config.client_tls), ("peer_tls", &config.peer_tls)];
    match folders.into_iter().find(|(_, folder)| folder.is_none()) {
        Some((key, _)) if !config.plaintext => Err(Problem::new(
            key,
            "is missing: specify the directory that `dancu certs issue node` created; or, for tests on one machine, set plaintext = true",
        )),
        _ => Ok(()),
    }
}

/// Rejects two listeners on the same address, which would otherwise fail at startup with a less clear message.
fn check_ports(config: &NodeConfig) -> Result<(), Problem> {
    let mut seen: Vec<(&str, SocketAddr)> = Vec::new();
    let http = config.http_listen.map(|address| ("http_listen", address));
    let listeners = [("client_listen", config.client_listen), ("peer_listen", config.peer_listen)];
    for (key, address) in listeners.into_iter().chain(http) {
        let taken = seen.iter().find(|(_, other)| address.port() != 0 && *other == address);
        if let Some((other, _)) = taken {
            return Err(Problem::new(key, format!("is {address}, as {other} is: give each its own port")));
        }
        seen.push((key, address));
    }
    Ok(())
}
