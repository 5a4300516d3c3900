//! Reports the state of a node to the service manager: systemd, for units with `Type=notify`.
//!
//! The start is complete when the node is ready in the sense of `/readyz`. So a rolling restart, in which each
//! `systemctl restart` begins after the previous one has returned, interrupts no client. The start is also complete
//! when the node cannot make progress alone: when it waits for a cluster, or when neither its state nor the snapshot
//! that it receives has grown for [`TIMEOUT`], for example without a leader. Otherwise the first node of a stopped
//! cluster would wait for those that are started after it.
//!
//! Until then the time limit of the start (`TimeoutStartSec=`) is extended, because a node may have to apply hours of
//! log. Afterwards `systemctl status` shows whether the node is ready, and if not, why.
//!
//! Deliberately absent: a watchdog. It would kill a node whose disk hangs, which would not restart any sooner.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};
use std::{env, thread};

use dancu_node::raft::Node;
use dancu_proto::cluster::{NodeState, NodeStatus};
use sd_notify::{NotifyState, notify};

/// Interval between checks of the node.
const EVERY: Duration = Duration::from_secs(1);

/// How long a start continues without progress.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The extension of the start by each message, in microseconds.
const EXTENSION: u32 = 60_000_000;

/// Reports that the start continues and, once the node has been sent over the channel, its state, until the sender is
/// dropped. Runs on a separate thread, because the socket of a hanging service manager may block. Does nothing without
/// a service manager.
pub fn inform() -> Sender<Arc<Node>> {
    let (sender, opened) = mpsc::channel();
    if env::var_os("NOTIFY_SOCKET").is_some() {
        let thread = thread::Builder::new().name("service-manager".to_owned());
        if let Err(error) = thread.spawn(move || follow(&opened)) {
            tracing::warn!(%error, "cannot report the start of this node to the service manager");
        }
    }
    sender
}

fn follow(opened: &Receiver<Arc<Node>>) {
    let mut node = None;
    let (mut progress, mut since) = (None, Instant::now());
    let (mut started, mut said) = (false, String::new());
    loop {
        match opened.recv_timeout(EVERY) {
            Ok(opened) => node = Some(opened),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        let status = node.as_ref().map(|node| node.status());
        let now = status.as_ref().map(has_got);
        if now != progress {
            (progress, since) = (now, Instant::now());
        }
        let over = status.as_ref().is_some_and(|status| is_over(status, since.elapsed()));
        let text = status.map_or_else(|| "opening its data".to_owned(), in_words);
        let state = match started {
            true if text == said => continue,
            true => None,
            false if over => Some(NotifyState::Ready),
            false => Some(NotifyState::ExtendTimeoutUsec(EXTENSION)),
        };
        let states: Vec<NotifyState<'_>> = state.into_iter().chain([NotifyState::Status(&text)]).collect();
        match notify(&states) {
            Ok(()) => (started, said) = (started || over, text),
            Err(error) => {
                tracing::warn!(%error, "cannot report the state of this node to the service manager");
            }
        }
    }
}

/// The quantities that grow while a node catches up: its state, and the snapshot that it receives.
fn has_got(status: &NodeStatus) -> (u64, u64) {
    (status.applied_index, status.receiving.as_ref().map_or(0, |snapshot| snapshot.present_bytes))
}

/// Whether the start is complete for a node that has made no progress for this time.
fn is_over(status: &NodeStatus, without_progress: Duration) -> bool {
    status.not_ready.is_empty() || status.state() == NodeState::Waiting || without_progress >= TIMEOUT
}

fn in_words(status: NodeStatus) -> String {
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
        assert!(is_over(&with(NodeState::Learner, ""), Duration::ZERO));
        assert!(is_over(&with(NodeState::Waiting, "it waits for a cluster"), Duration::ZERO));
        let behind = with(NodeState::Learner, "no leader has confirmed this node's state yet");
        assert!(!is_over(&behind, TIMEOUT / 2), "it is catching up");
        assert!(is_over(&behind, TIMEOUT), "there is no leader");
    }
}
