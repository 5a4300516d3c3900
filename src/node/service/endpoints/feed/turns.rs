//! Schedules the registry reads of a node's change feed streams.
//!
//! There are two queues, and each runs one read at a time. Up-to-date streams use the first queue and never pause. Streams that
//! are catching up use the second queue, and pause between reads to leave capacity for client calls. All streams in the second
//! queue share one throttle ([`Pace`]), so together they cost no more than a single background task. A stream pauses before it
//! joins the queue, so a paused stream does not block the others.

use std::sync::Arc;

use dancu_runtime::background::{self, Pace};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use crate::service::status;

/// The read queues shared by all feed streams of a node.
#[derive(Default)]
pub(in crate::service) struct Turns {
    live: Arc<tokio::sync::Mutex<()>>,
    catching_up: Arc<tokio::sync::Mutex<()>>,
    pace: Arc<Mutex<Pace>>,
}

impl Turns {
    /// Pauses a stream that is catching up while other calls are in flight.
    pub async fn pause(&self) {
        let pace = self.pace.lock().clone();
        pace.rest().await;
    }

    /// Reads one message in the background.
    ///
    /// # Errors
    /// `DEADLINE` if the stream does not get its turn by `deadline`, or the errors of `work`.
    pub async fn read<T: Send + 'static>(
        &self,
        catches_up: bool,
        deadline: Instant,
        work: impl FnOnce() -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let lane = if catches_up { &self.catching_up } else { &self.live };
        let turn =
            timeout_at(deadline, lane.clone().lock_owned()).await.map_err(|_| status::deadline_exceeded())?;
        let shared = self.pace.clone();
        let done = background::run(move || {
            let _turn = turn;
            if !catches_up {
                return work();
            }
            let mut pace = shared.lock().clone();
            let done = pace.piece(work);
            *shared.lock() = pace;
            done
        });
        done.await.unwrap_or_else(|_| Err(status::internal_bug("the thread of a feed panicked")))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn live_stream_does_not_wait_for_streams_that_catch_up() {
        let (turns, deadline) = (Turns::default(), Instant::now() + Duration::from_secs(30));
        let _long_scan = turns.catching_up.lock().await;
        assert_eq!(turns.read(false, deadline, || Ok(7)).await.unwrap(), 7);
        assert!(turns.read(true, Instant::now(), || Ok(7)).await.is_err());
    }
}
