//! `dancu cluster remove`: waits until the node is drained, and says whether its data directory can be deleted.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use dancu_client::Client;
use dancu_proto::cluster::{RemoveNodeRequest, RemoveNodeResponse, StatusResponse};
use dancu_ui::Failure;
use dancu_ui::cluster::diagnosis::against_removal;
use dancu_ui::cluster::{backup, id};
use dancu_ui::connect::Connect;
use dancu_ui::language::localize;
use dancu_ui::output::{Output, asked, bar_style, grouped};
use indicatif::ProgressBar;
use serde_json::json;

use super::members::{read_status, resolve_node_id};
use crate::m;

/// A command gives up if no record is copied for this long.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn run(
    connect: &Connect,
    node: &str,
    force: bool,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let node_id = resolve_node_id(connect, node).await?;
    let status = match read_status(connect, false).await {
        Err(_) if force => StatusResponse::default(),
        status => status?,
    };
    if !force {
        confirm(&status, node_id)?;
    }
    let RemoveNodeResponse { lost_audit_records: lost, drained, .. } =
        remove(&connect.client()?, RemoveNodeRequest { node_id, force, poll: true }).await?;
    let node = &node_id.to_string();
    if backup::writers(&status.nodes).any(|node| id(node) == node_id) {
        dancu_ui::errln!("{}", localize(m::RemoveEndsBackup { node }));
    }
    if lost > 0 {
        dancu_ui::errln!("{}", localize(m::RemoveLost { count: grouped(lost) }));
    }
    output.result(
        || json!({ "removed": node_id, "drained": drained, "lost_audit_records": lost }),
        || if drained { localize(m::RemoveDrained { node }) } else { localize(m::RemoveUndrained { node }) },
    )
}

pub(crate) fn copy_bar() -> ProgressBar {
    ProgressBar::new(0)
        .with_style(bar_style("{bar:40} {human_pos}/{human_len} audit records copied, {eta} left"))
}

/// Repeats the request while audit records are being copied.
async fn remove(client: &Client, request: RemoveNodeRequest) -> Result<RemoveNodeResponse, Failure> {
    let bar = copy_bar();
    let (mut most, mut fewest, mut progressed) = (0, u64::MAX, Instant::now());
    loop {
        let response = client.remove_node_with(request).await?;
        let pending = response.pending_audit_records;
        if pending == 0 {
            return Ok(response);
        }
        if pending < fewest {
            (most, fewest, progressed) = (most.max(pending), pending, Instant::now());
            bar.set_length(most);
            bar.set_position(most - pending);
        } else if progressed.elapsed() > STALL_TIMEOUT {
            return Err(Failure::Negative(localize(m::RemoveStalled { count: grouped(pending) })));
        }
    }
}

/// Asks for confirmation before a removal that may be a mistake.
fn confirm(status: &StatusResponse, node_id: u64) -> Result<(), Failure> {
    let Some(why) = against_removal(&status.nodes, node_id) else { return Ok(()) };
    let refused = |what: &str| Err(Failure::Negative(format!("{why}. {what}")));
    match asked(&format!("{why}.\nRemove it anyway? [y/N] ")).as_deref() {
        Some("y" | "Y" | "yes") => Ok(()),
        Some(_) => refused("Nothing was changed"),
        None => refused("Nothing was changed; --force removes it without this question"),
    }
}
