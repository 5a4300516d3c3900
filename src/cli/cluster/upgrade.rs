//! `dancu cluster upgrade`: shows the current and the next cluster version, and the nodes that block the upgrade. The cluster
//! version (`level` in the code) determines what the Raft log may contain.

use std::process::ExitCode;

use dancu_ui::Failure;
use dancu_ui::cluster::upgrade::Upgrade;
use dancu_ui::connect::Connect;
use dancu_ui::output::{Output, yes_or_no};

use super::members::read_status;

/// Raises or holds the cluster version if requested, then shows the progress of the upgrade.
///
/// # Errors
/// See [`Failure`].
pub async fn run(
    connect: &Connect,
    (now, hold): (bool, bool),
    check: bool,
    output: &Output,
) -> Result<ExitCode, Failure> {
    if now {
        connect.client()?.raise_level().await?;
    }
    if hold {
        let missed = connect.client()?.hold_level().await?.not_reached;
        if !missed.is_empty() {
            output.remark(format!(
                "not notified: {}; the others hold the cluster version",
                missed.join(", ")
            ))?;
        }
    }
    let nodes = read_status(connect, false).await?.nodes;
    let upgrade = Upgrade::of(&nodes).ok_or_else(|| {
        Failure::Negative(
            "all nodes run a release without cluster versions: upgrade them one at a time".to_owned(),
        )
    })?;
    output.result(|| upgrade.json(), || upgrade.text())?;
    Ok(yes_or_no(!check || upgrade.is_finished()))
}
