//! Keeps a node that is catching up from receiving entries much faster than it applies them.
//!
//! openraft reads all committed entries that wait to be applied into memory at once. This node
//! therefore receives entries in windows of [`WINDOW_BYTES`], and starts the next window only when
//! it has applied what was committed before the current one.

use tokio::sync::{Mutex, watch};

use dancu_store::storage::state::AppliedMark;

const WINDOW_BYTES: usize = 32 << 20;

/// The current window. All append streams share it, so that reconnecting does not extend it.
#[derive(Default)]
pub(crate) struct Backlog(Mutex<Window>);

#[derive(Default)]
struct Window {
    bytes: usize,
    /// The last entry that Raft had passed to the state machine when the window started. Applying
    /// it needs no further request.
    committed: Option<u64>,
}

impl Backlog {
    /// Waits until `bytes` of entries may be passed to Raft. `committed` is this node's commit
    /// index. Heartbeats never wait.
    pub async fn admit(
        &self,
        bytes: usize,
        committed: Option<u64>,
        mut applied: watch::Receiver<AppliedMark>,
    ) {
        if bytes == 0 {
            return;
        }

        let mut window = self.0.lock().await;
        if window.bytes >= WINDOW_BYTES {
            // Fails only if the node has stopped.
            drop(applied.wait_for(|mark| mark.index >= window.committed).await);
            *window = Window { bytes: 0, committed };
        }
        window.bytes += bytes;
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn entries_wait_for_a_slow_state_machine_but_heartbeats_do_not() {
        let backlog = Backlog::default();
        let applied = watch::Sender::new(AppliedMark::default());
        let admits =
            |bytes, committed| backlog.admit(bytes, committed, applied.subscribe()).now_or_never().is_some();
        assert!(admits(WINDOW_BYTES, None) && admits(WINDOW_BYTES, Some(10)));
        assert!(!admits(1, Some(20)) && !admits(1, Some(20)), "a canceled request does not start a window");
        assert!(admits(0, Some(20)));
        applied.send_modify(|mark| mark.index = Some(10));
        assert!(admits(1, Some(20)));
    }
}
