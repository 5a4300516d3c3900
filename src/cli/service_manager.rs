//! Reports the state of a node to systemd, for units with `Type=notify`.
//!
//! Startup is reported as complete when the node is ready, as defined by its `/readyz` endpoint. `systemctl restart` returns only
//! then, so restarting the nodes one after another does not interrupt clients.
//!
//! A node that cannot make progress on its own also reports startup as complete. This prevents a deadlock when a stopped cluster
//! is started one node at a time, because the first node cannot become ready until others have started. A node is considered
//! unable to make progress in two cases:
//!
//! * The node is waiting to be added to a cluster.
//! * The node has not applied a log entry or received snapshot data within the last [`STALL_TIMEOUT`], for example because there
//!   is no leader.
//!
//! Until startup is complete, the node keeps extending the start timeout (`TimeoutStartSec=`), because it may have to apply hours
//! of log entries. Afterwards, `systemctl status` shows whether the node is ready, and if not, why.
//!
//! Deliberately absent: systemd's watchdog. It would kill a node whose disk hangs, but a restart would not make that node
//! available any sooner.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};
use std::{env, thread};

use dancu_node::raft::Node;
use dancu_proto::cluster::{NodeState, NodeStatus};
use sd_notify::{NotifyState, notify};

/// Interval between checks of the node.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long a node may make no progress before its startup is reported as complete.
const STALL_TIMEOUT: Duration = Duration::from_secs(20);

/// How much each notification extends the start timeout, in microseconds.
const TIMEOUT_EXTENSION_US: u32 = 60_000_000;

/// Starts reporting to the service manager. The caller sends the node over the returned channel once the node has started. Until
/// then, the reports only extend the start timeout. Reporting stops when the sender is dropped.
///
/// Runs on a separate thread, because a write to the socket of a hung service manager may block. Does nothing if there is no
/// service manager.
pub fn start_reporting() -> Sender<Arc<Node>> {
    let (sender, opened) = mpsc::channel();
    if env::var_os("NOTIFY_SOCKET").is_some() {
        let thread = thread::Builder::new().name("service-manager".to_owned());
        if let Err(error) = thread.spawn(move || report_loop(&opened)) {
            tracing::warn!(%error, "cannot report the start of this node to the service manager");
        }
    }
    sender
}

fn report_loop(opened: &Receiver<Arc<Node>>) {
    let mut node = None;
    let (mut progress, mut since) = (None, Instant::now());
    let (mut started, mut last_text) = (false, String::new());
    loop {
        match opened.recv_timeout(POLL_INTERVAL) {
            Ok(opened) => node = Some(opened),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        let status = node.as_ref().map(|node| node.status());
        let now = status.as_ref().map(catch_up_progress);
        if now != progress {
            (progress, since) = (now, Instant::now());
        }
        let over = status.as_ref().is_some_and(|status| is_startup_complete(status, since.elapsed()));
        let text = status.map_or_else(|| "opening its data".to_owned(), status_text);
        let state = match started {
            true if text == last_text => continue,
            true => None,
            false if over => Some(NotifyState::Ready),
            false => Some(NotifyState::ExtendTimeoutUsec(TIMEOUT_EXTENSION_US)),
        };
        let states: Vec<NotifyState<'_>> = state.into_iter().chain([NotifyState::Status(&text)]).collect();
        match notify(&states) {
            Ok(()) => (started, last_text) = (started || over, text),
            Err(error) => {
                tracing::warn!(%error, "cannot report the state of this node to the service manager");
            }
        }
    }
}

/// Returns the values that grow while a node catches up: its applied index, and the bytes received of an incoming snapshot.
fn catch_up_progress(status: &NodeStatus) -> (u64, u64) {
    (status.applied_index, status.receiving.as_ref().map_or(0, |snapshot| snapshot.present_bytes))
}

/// Whether startup is complete for a node that has made no progress for `without_progress`.
fn is_startup_complete(status: &NodeStatus, without_progress: Duration) -> bool {
    status.not_ready.is_empty() || status.state() == NodeState::Waiting || without_progress >= STALL_TIMEOUT
}

fn status_text(status: NodeStatus) -> String {
    if status.not_ready.is_empty() { "ready".to_owned() } else { status.not_ready }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_is_complete_when_the_node_is_ready_or_waits_for_others() {
        let with = |state: NodeState, not_ready: &str| NodeStatus {
            state: state.into(),
            not_ready: not_ready.to_owned(),
            ..NodeStatus::default()
        };
        assert!(is_startup_complete(&with(NodeState::Learner, ""), Duration::ZERO));
        assert!(is_startup_complete(&with(NodeState::Waiting, "it waits for a cluster"), Duration::ZERO));
        let behind = with(NodeState::Learner, "no leader has confirmed this node's state yet");
        assert!(!is_startup_complete(&behind, STALL_TIMEOUT / 2), "it is catching up");
        assert!(is_startup_complete(&behind, STALL_TIMEOUT), "there is no leader");
    }
}
