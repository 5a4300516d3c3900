//! The settings of openraft.

use dancu_defects::{self as defect, Defect};
use dancu_runtime::config::RaftConfig;
use dancu_store::storage::data_dir::Identity;
use openraft::{Config, SnapshotPolicy};

pub fn openraft_config(config: &RaftConfig, identity: &Identity) -> Result<Config, openraft::ConfigError> {
    // `health::timers` sends heartbeats and starts elections. openraft uses these values only for
    // the leader lease, which is its `election_timeout_max`, and as the timeouts of votes and
    // heartbeats. Those are set as high as its validation allows.
    let lease = config.election_timeout_min_ms;
    Config {
        cluster_name: identity.cluster_id.clone(),
        enable_tick: false,
        enable_elect: false,
        heartbeat_interval: lease - 2,
        election_timeout_min: lease - 1,
        election_timeout_max: lease,
        max_payload_entries: 1024,
        max_append_entries: Some(4096),
        replication_lag_threshold: config.keep_entries.max(1000),
        // `replication::trimming` decides both.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        api_channel_size: Some(8192),
        backoff: Some("50ms 100ms 200ms ..1s".to_owned()),
        enable_pre_vote: Some(true),
        // By default a restarted leader would start an election without a pre-vote, and so depose
        // its successor.
        enable_leader_restore: Some(false),
        // Otherwise an assertion in openraft stops the leader before this bug can lose a write.
        allow_log_reversion: defect::has(Defect::AckBeforeCommit).then_some(true),
        ..Config::default()
    }
    .validate()
}
