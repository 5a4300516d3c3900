//! The backup that the provincial nodes write during a run. At the end it is restored, and compared with the cluster.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use dancu::config::BackupConfig;
use dancu_harness::{Cluster, TIMEOUT, command};
use serde_json::Value;

use super::lab::{CENTRAL, NODES};

/// Creates the backup's directory and key in `dir`, and returns the nodes' settings.
pub fn prepare(dir: &Path) -> io::Result<BackupConfig> {
    let to = dir.join("backup");
    std::fs::create_dir(&to)?;
    let created =
        command::json(command::dancu(["backup", "key", "backup.key", "--json"]).current_dir(dir), 0);
    let (to, key) = (Some(to.display().to_string()), created["public_key"].as_str().map(str::to_owned));
    Ok(BackupConfig { to, key, log_every_ms: 1000, ..BackupConfig::default() })
}

/// Runs a drill as soon as the nodes report a healthy backup. Returns the revision at which the states are identical.
pub async fn check(cluster: &Cluster, dir: &Path) -> Result<u64, String> {
    let deadline = Instant::now() + TIMEOUT;
    for node in CENTRAL..NODES {
        while let problem =
            cluster.status(node).await.backup.ok_or("a provincial node writes no backup")?.problem
            && !problem.is_empty()
        {
            if Instant::now() > deadline {
                return Err(format!("the backup has not recovered: {problem}"));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
    let endpoint = cluster.fleet.nodes[0].client_address();
    let arguments =
        ["backup", "drill", "backup", "--key", "backup.key", "--scratch", ".", "--json", "-e", &endpoint];
    let output = tokio::task::block_in_place(|| command::dancu(arguments).current_dir(dir).output());
    let (_, printed, errors) = command::ended(output.map_err(|error| error.to_string())?);
    let passed = serde_json::from_str::<Value>(&printed).ok().filter(|drill| drill["passed"] == true);
    let revision = passed.and_then(|drill| drill["revision"].as_u64());
    revision.ok_or_else(|| format!("the backup does not restore the cluster's state: {printed}{errors}"))
}
