//! The configuration of a node: one TOML file, read once at the start.
//!
//! ```text
//! file -> NodeConfig::load -> validate -> the node
//! struct docs -> sample.rs -> cluster/*.toml   (a test compares them)
//! ```
//!
//! The doc comment of a field is its only description: [`sample`] renders it into the sample files. Names end with
//! their unit (`_ms`, `_bytes`; `_mb` means MiB). An unknown key is an error: otherwise a misspelt time-out would
//! silently keep its default, and be noticed only during an incident.
//!
//! Deliberately absent: the cluster's members and the node's id. They are replicated state, which a node gets from
//! `dancu cluster init` or `dancu cluster add`, so that no file can contradict the cluster.

mod error;
pub mod sample;
#[cfg(test)]
mod tests;
mod validate;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

pub use error::{ConfigError, Problem};
pub use validate::is_node_name;

/// The keys of a table in order, each with the lines of its doc comment.
pub type Fields = &'static [(&'static str, &'static [&'static str])];

/// Declares settings structs, and keeps the docs of their fields as `FIELDS`, in order, for the samples.
macro_rules! documented {
    ($(
        $(#[doc = $about:literal])+
        $(#[$attribute:meta])*
        pub struct $name:ident {
            $($(#[doc = $doc:literal])+ $(#[serde($serde:meta)])? pub $field:ident: $type:ty,)+
        }
    )+) => {$(
        $(#[doc = $about])+
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        $(#[$attribute])*
        pub struct $name {
            $($(#[doc = $doc])+ $(#[serde($serde)])? pub $field: $type,)+
        }

        impl $name {
            /// Each key with the text of its doc comment, in the order of the struct.
            pub const FIELDS: Fields = &[$((stringify!($field), &[$($doc),+])),+];
        }
    )+};
}

/// Declares the tables of the file: each setting with its default, and its range if that does not depend on others.
macro_rules! sections {
    ($(
        $(#[doc = $about:literal])+
        $section:ident: $name:ident {
            $($(#[doc = $doc:literal])+ $field:ident: $type:ty = $default:expr $(=> $range:expr)?,)+
        }
    )+) => {
        $(
            documented! {
                $(#[doc = $about])+
                #[serde(default, deny_unknown_fields)]
                pub struct $name { $($(#[doc = $doc])+ pub $field: $type,)+ }
            }

            impl Default for $name {
                fn default() -> Self {
                    Self { $($field: $default),+ }
                }
            }
        )+

        /// Each table: its name, its keys, and their defaults.
        fn sections() -> Vec<(&'static str, Fields, toml::Table)> {
            vec![$((stringify!($section), $name::FIELDS, sample::table(&$name::default()))),+]
        }

        impl NodeConfig {
            /// Checks the range of each setting.
            fn check_ranges(&self) -> Result<(), Problem> {
                $($($(
                    let key = concat!(stringify!($section), ".", stringify!($field));
                    validate::at_range(key, self.$section.$field, $range)?;
                )?)+)+
                Ok(())
            }
        }
    };
}

documented! {
    /// The configuration of a node.
    #[serde(deny_unknown_fields)]
    pub struct NodeConfig {
        /// The node's name: unique in the cluster, 1 to 63 of a-z, 0-9, '-' and '.', first and last a letter or digit.
        /// It appears in logs, metrics and answers. Required.
        pub name: String,
        /// The node's role: "central" nodes vote and may lead, "provincial" nodes have a full replica and never vote.
        /// Required.
        pub role: Role,
        /// Folder of the node's data; created at the first start, never shared by two nodes. Relative paths start at
        /// the working directory. Required.
        pub data_dir: PathBuf,
        /// IP address and port of the gRPC listener for clients. Port 0 selects any free port. Required.
        pub client_listen: SocketAddr,
        /// host:port at which clients reach `client_listen`. Default: the listening address; required if that is a
        /// wildcard such as 0.0.0.0.
        #[serde(default)]
        pub client_advertise: Option<String>,
        /// IP address and port of the listener for other nodes. Port 0 selects any free port. Required.
        pub peer_listen: SocketAddr,
        /// host:port at which the other nodes reach `peer_listen`. Default: the listening address; required if that is
        /// a wildcard such as 0.0.0.0.
        #[serde(default)]
        pub peer_advertise: Option<String>,
        /// Peer addresses (host:port) of one or more other nodes, separated by commas. The node contacts them while it
        /// finds no leader: for a start after most central nodes have changed their addresses at once. The setting may
        /// stay. Default: none.
        #[serde(default)]
        pub known_peers: Option<String>,
        /// Folder with authority.pem, holder.pem and holder.key, made by `dancu certs issue node` under "clients", and
        /// revoked.pem if certificates were revoked. With it, clients and this node authenticate each other by mutual
        /// TLS 1.3. Changed files are used within seconds. Required, unless plaintext is true.
        #[serde(default)]
        pub client_tls: Option<PathBuf>,
        /// The same for connections to other nodes, made under "peers". Either all nodes of a cluster have it, or none.
        /// Required, unless plaintext is true.
        #[serde(default)]
        pub peer_tls: Option<PathBuf>,
        /// Serve without TLS if no folder is set: then any client may call any method in the name of any agency. For
        /// tests on one machine. Default: false.
        #[serde(default)]
        pub plaintext: bool,
        /// IP address and port of /metrics, /healthz, /readyz and /status (HTTP). Port 0 selects any free port.
        /// Default: no HTTP.
        #[serde(default)]
        pub http_listen: Option<SocketAddr>,
        /// Consensus and writes.
        #[serde(default)]
        pub raft: RaftConfig,
        /// Memory and disk space for the databases.
        #[serde(default)]
        pub storage: StorageConfig,
        /// Encryption of this node's disk. Without a key, values are stored unencrypted.
        #[serde(default)]
        pub encryption: EncryptionConfig,
        /// Retention of earlier versions of records.
        #[serde(default)]
        pub history: HistoryConfig,
        /// The audit log, which records every access.
        #[serde(default)]
        pub audit: AuditConfig,
        /// The backup that this node writes. Set it on one node, preferably a provincial one.
        #[serde(default)]
        pub backup: BackupConfig,
        /// Limits for clients.
        #[serde(default)]
        pub limits: LimitsConfig,
        /// The log on standard error.
        #[serde(default)]
        pub log: LogConfig,
    }
}

sections! {
    /// Consensus and writes. All nodes of a cluster should have the same values.
    raft: RaftConfig {
        /// Interval between heartbeats of the leader, in milliseconds. Default: 100.
        heartbeat_interval_ms: u64 = 100 => 10..=60_000,
        /// Minimum election timeout, in milliseconds: a voter that has not heard from a leader for this time starts an
        /// election. The actual value is random, between this one and election_timeout_max_ms. Nodes measure the round
        /// trips between central nodes and wait at least eight of them, so that no setting is needed for a round trip
        /// of up to 250 ms. Beyond that, set at least four round trips. At least three heartbeats. Default: 600.
        election_timeout_min_ms: u64 = 600,
        /// Maximum election timeout, in milliseconds. Default: 1200.
        election_timeout_max_ms: u64 = 1200 => 1..=600_000,
        /// Make a snapshot after this many log entries. Default: 100000.
        snapshot_every_entries: u64 = 100_000 => 1..=1 << 40,
        /// Also make a snapshot after this much log, in MiB, because entries of an import are large. Afterwards the log
        /// is purged to half of that before the snapshot, regardless of keep_entries. Default: 1024.
        snapshot_every_mb: u64 = 1024 => 1..=1 << 20,
        /// Log entries to keep before a snapshot, so that a node that was down can catch up from the log instead of a
        /// snapshot. Default: 50000.
        keep_entries: u64 = 50_000,
        /// Disk space that the leader keeps for lagging nodes, in MiB: for the log that they lack, and for the snapshot
        /// that they are receiving if there is a newer one. Limited by the free space. A node that would need more gets
        /// another snapshot, with a warning. Default: 16384.
        catch_up_mb: u64 = 16_384 => 0..=1 << 30,
        /// Maximum number of log entries in flight at the leader. Later writes wait and share the next entry. Entries
        /// that take longer than 10 ms, as between distant data centres, do not count. Default: 2.
        max_entries_in_flight: usize = 2 => 1..=64,
        /// Maximum number of writes in one log entry. Default: 256.
        max_commands_per_entry: usize = 256 => 1..=4096,
        /// Size at which a log entry accepts no further write, in bytes. A larger write gets its own entry. Default:
        /// 1048576.
        max_entry_bytes: usize = 1 << 20 => 1 << 10..=16 << 20,
        /// One of this many log entries contains the inputs of the leader's decision. Every node of the same version
        /// repeats the decision, and reports a difference as an error. Default: 1000.
        check_every_entries: u64 = 1000 => 1..=1 << 40,
        /// Time for which the reply to a write is kept, in milliseconds. A retry with the same request id within it
        /// gets this reply, instead of writing twice. Default: 3600000.
        request_window_ms: u64 = 3_600_000 => 60_000..=7 * 86_400_000,
        /// Maximum number of waiting writes on this node. Further ones are refused with RESOURCE_EXHAUSTED. Default:
        /// 4096.
        write_queue_commands: usize = 4096 => 1..=1 << 20,
        /// The same limit by size, in bytes. Default: 67108864.
        write_queue_bytes: usize = 64 << 20,
        /// The same limit by time: the estimated waiting time of the next write, in milliseconds. Up to 256 writes may
        /// always wait. Default: 100.
        write_queue_ms: u64 = 100 => 1..=3_600_000,
        /// After an upgrade, all nodes must have supported a higher level of the cluster for this time before it rises,
        /// in milliseconds. Until then each node can return to its former version: see `dancu cluster upgrade`.
        /// Default: 3600000.
        raise_level_after_ms: u64 = 3_600_000 => 0..=365 * 86_400_000,
    }

    /// Memory and disk space for the databases.
    storage: StorageConfig {
        /// Cache of blocks read from disk, in MiB. A quarter of the memory is a good value for a dedicated machine.
        /// Default: 256.
        block_cache_mb: usize = 256 => 1..=1 << 20,
        /// Size of a table's write buffer in memory, which is then written to a file, in MiB. A smaller one uses less
        /// memory, but more time for merging files. Default: 32.
        memtable_mb: usize = 32 => 1..=1 << 10,
        /// Cache of the newest log entries, for replication, in MiB. Default: 16.
        log_cache_mb: usize = 16 => 1..=1 << 16,
        /// Rate at which all table files are read in the background to find damage, in MiB per second; 0 turns that off.
        /// The default covers 100 GiB in seven hours. Default: 4.
        scrub_mb_per_second: u32 = 4 => 0..=1 << 16,
        /// The log, `dancu cluster status` and the console report low disk space when less than this percentage of the data
        /// directory's disk is free; 0 turns the warning off. Default: 10.
        low_disk_percent: u32 = 10 => 0..=99,
    }

    /// Encryption of this node's disk. Without a key, values are stored unencrypted.
    encryption: EncryptionConfig {
        /// File with this node's master key: 64 hexadecimal digits, as printed by `openssl rand -hex 32`. Only its
        /// owner may read it, and it must not be on the encrypted disk. The master key encrypts the data keys, which
        /// encrypt values in the log, the tables and snapshots. If the master key is lost, the node must be emptied and
        /// added again. Default: none.
        key_file: Option<PathBuf> = None,
        /// Name of an environment variable with the master key, instead of a file. Default: none.
        key_env: Option<String> = None,
        /// File with the previous master key. Needed for one start together with the new one, which then encrypts the
        /// data keys. Default: none.
        previous_key_file: Option<PathBuf> = None,
        /// Age at which a new data key replaces the current one at the next start, in days. Old keys are kept for
        /// existing data. Default: 90.
        data_key_days: u64 = 90 => 1..=36_500,
    }

    /// Retention of earlier versions of records. All nodes of a cluster should have the same values.
    history: HistoryConfig {
        /// Time for which a replaced version is kept, in milliseconds: the registry can be read as of any instant in
        /// it. Afterwards the version is removed permanently, by the voters' clocks. 0 keeps everything for ever;
        /// 315576000000 is ten years. Not less than limits.max_deadline_ms, so that running reads keep their versions.
        /// Default: 0.
        retention_ms: u64 = 0,
    }

    /// The audit log, which records every access before the answer is sent.
    audit: AuditConfig {
        /// Record accesses. false is only for measurements with synthetic people, because unrecorded accesses cannot be
        /// traced. Default: true.
        enabled: bool = true,
        /// Maximum size of a file of the log, in MiB. Default: 64.
        segment_mb: u64 = 64 => 1..=4096,
        /// Retention of records, in days. Whole files are deleted, once every central node has fetched them. 0 keeps
        /// them for ever. Default: 0.
        retention_days: u64 = 0 => 0..=36_500,
        /// Interval at which a node signs and replicates a checkpoint of new records, in milliseconds. Default: 10000.
        checkpoint_interval_ms: u64 = 10_000 => 100..=3_600_000,
    }

    /// The backup that this node writes. Set it on one node, preferably a provincial one.
    backup: BackupConfig {
        /// Location of the backup: an existing folder, or "s3://BUCKET/FOLDER". Several clusters may share it. Default:
        /// none.
        to: Option<String> = None,
        /// Public half of the backup key, as printed by `dancu backup key`. Default: none.
        key: Option<String> = None,
        /// Interval at which new log entries are written to the backup, in milliseconds: the most that is lost if all
        /// disks fail. Default: 10000.
        log_every_ms: u64 = 10_000 => 100..=3_600_000,
        /// Interval at which the whole state is written to the backup, in days. A restore applies the log since then.
        /// Default: 7.
        base_every_days: u64 = 7 => 1..=365,
        /// How far back the register can be restored, in days. 0 keeps everything for ever. In a bucket that keeps old
        /// versions this frees no space. Default: 0.
        keep_days: u64 = 0 => 0..=36_500,
    }

    /// Limits for clients.
    limits: LimitsConfig {
        /// Maximum size of a request, in bytes. Default: 4194304.
        max_message_bytes: usize = 4 << 20 => 64 << 10..=64 << 20,
        /// Maximum number of client connections; further ones are closed at once. Each uses a file descriptor. Default:
        /// 4096.
        max_connections: usize = 4096 => 1..=1 << 20,
        /// Time for which a client may leave an answer, or a part of a stream, unread before its connection is closed,
        /// in milliseconds. Default: 30000.
        max_unread_ms: u64 = 30_000 => 100..=3_600_000,
        /// Maximum number of concurrent requests; further ones are refused with RESOURCE_EXHAUSTED. Default: 4096.
        max_requests_in_flight: usize = 4096 => 1..=1 << 20,
        /// The same limit for one agency, so that none can use the whole node. Default: 2048.
        max_requests_of_an_agency: usize = 2048 => 1..=1 << 20,
        /// Maximum scheduling delay of requests, caused by a lack of processor time, in milliseconds. Beyond it,
        /// further requests are refused with RESOURCE_EXHAUSTED. Default: 100.
        max_lag_ms: u64 = 100 => 1..=3_600_000,
        /// Deadline of requests that set none, in milliseconds. Default: 5000.
        default_deadline_ms: u64 = 5000,
        /// Maximum deadline of a request, in milliseconds. Longer ones are reduced to it. Default: 60000.
        max_deadline_ms: u64 = 60_000 => 1..=3_600_000,
    }

    /// The log on standard error.
    log: LogConfig {
        /// "error", "warn", "info", "debug" or "trace": the level of dancu's own messages, together with warnings of
        /// its libraries. Or levels by module, for example "info,dancu::raft=debug". Default: "info".
        level: String = "info".to_owned(),
        /// "text" for people, "json" for programs: one object per line. Default: "text".
        format: LogFormat = LogFormat::Text,
    }
}

/// The role of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Votes and may lead. A cluster has 3 or 5, in different data centres.
    Central,
    /// Has a full replica and serves reads from it; never votes.
    Provincial,
}

/// The format of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// One line of text.
    Text,
    /// One JSON object per line.
    Json,
}

impl NodeConfig {
    /// A node with default settings that listens without TLS on free ports of loopback, without HTTP: for tests and
    /// `dancu dev`.
    pub fn loopback(name: &str, role: Role, data_dir: &Path) -> Self {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        Self {
            name: name.to_string(),
            role,
            data_dir: data_dir.to_path_buf(),
            client_listen: any,
            client_advertise: None,
            peer_listen: any,
            peer_advertise: None,
            known_peers: None,
            client_tls: None,
            peer_tls: None,
            plaintext: true,
            http_listen: None,
            raft: RaftConfig::default(),
            storage: StorageConfig::default(),
            encryption: EncryptionConfig::default(),
            history: HistoryConfig::default(),
            audit: AuditConfig::default(),
            backup: BackupConfig::default(),
            limits: LimitsConfig::default(),
            log: LogConfig::default(),
        }
    }

    /// Reads and validates a configuration file.
    ///
    /// # Errors
    /// One [`ConfigError`] that names the file, the invalid line or key, and the remedy.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let text = std::fs::read_to_string(path)
            .map_err(|source| ConfigError::Read { file: path.to_path_buf(), source })?;
        Self::parse(path, &text)
    }

    /// Reads and validates the text of a configuration file; `path` is its name in errors.
    ///
    /// # Errors
    /// As [`NodeConfig::load`].
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let config: Self = toml::from_str(text).map_err(|error| ConfigError::parse(path, text, &error))?;
        config.validate().map_err(|problem| ConfigError::Invalid { file: path.to_path_buf(), problem })?;
        Ok(config)
    }

    /// The text of a configuration file. Settings with their default value are left out, so earlier versions can read it too.
    ///
    /// # Errors
    /// When a value cannot be written as TOML.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        use toml::Value::Table;
        let mut text = toml::Table::try_from(self)?;
        let usual = toml::Table::try_from(Self::loopback(&self.name, self.role, &self.data_dir))?;
        text.retain(|key, value| match (value, usual.get(key)) {
            (Table(section), Some(Table(usual))) => {
                section.retain(|key, value| usual.get(key) != Some(&*value));
                !section.is_empty()
            }
            _ => true,
        });
        toml::to_string(&text)
    }

    /// host:port at which clients reach this node. `bound` is the actual listening address, because the port may have
    /// been 0.
    pub fn client_address(&self, bound: SocketAddr) -> String {
        self.client_advertise.clone().unwrap_or_else(|| bound.to_string())
    }

    /// host:port at which the other nodes reach this node. `bound` is the actual listening address.
    pub fn peer_address(&self, bound: SocketAddr) -> String {
        self.peer_advertise.clone().unwrap_or_else(|| bound.to_string())
    }
}
