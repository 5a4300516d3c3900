//! Checks liveness during a gray failure, in which a node keeps running but has a slow or hung disk, or cannot be reached by its
//! peers. No other fault is active during the check. Writes must resume at all other nodes. The cluster status at those nodes
//! must also report the failure, unless the failure is only a slow disk.

use std::time::Duration;

use dancu::proto::cluster::NodeStatus;
use dancu_harness::Cluster;
use dancu_testkit::liveness::{status_reports, writes_resume};
use dancu_ui::cluster::diagnosis::{Diagnosis, Finding};

use super::fault::Fault;
use super::lab::{NODES, RunError};

/// Allows for network latency, split votes, and a machine that also runs the clients.
const LIMIT: Duration = Duration::from_secs(15);

/// Checks the cluster during a fault at the node `sick`, and returns a line for the report.
pub async fn judge(cluster: &Cluster, fault: Fault, sick: usize) -> Result<String, RunError> {
    let healthy: Vec<_> = (0..NODES).filter(|node| *node != sick).map(|node| cluster.only(node)).collect();
    let is_honest =
        |nodes: &[NodeStatus]| fault == Fault::SlowDisk || Diagnosis::of(nodes).finding != Finding::Well;
    let judged = tokio::try_join!(writes_resume(&healthy, LIMIT), status_reports(&healthy, LIMIT, is_honest));
    let (resumed, ()) = judged.map_err(|why| RunError::Broken(format!("{fault} at node {sick}: {why}")))?;
    Ok(format!("{}; all other nodes wrote after {resumed:.1?}", fault.about()))
}
