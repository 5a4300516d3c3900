//! Measures the scheduling delay (lag) of this node's tasks, which is the signal for overload.
//!
//! When requests arrive faster than the node can serve them, they wait for a CPU before their handlers even start. The number of
//! requests does not show how long they wait, because the wait depends on the machine and on the kind of request. This module
//! therefore measures the wait directly: a task sleeps until a given time and records how late it wakes up. Requests suffer the
//! same delay as that task. The lag is the minimum of the last few measurements, because only a lasting delay means overload. A
//! brief delay just means that the machine is busy.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// The interval between measurements.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

/// The delay is the minimum of this many measurements.
const SAMPLES: usize = 4;

/// The current scheduling delay. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Lag(Arc<AtomicU64>);

impl Lag {
    /// Spawns a task that measures the lag until `stopping` is canceled.
    pub fn watch(stopping: CancellationToken) -> Self {
        let lag = Self::default();
        let shared = lag.clone();
        tokio::spawn(stopping.run_until_cancelled_owned(async move {
            let mut samples = [Duration::ZERO; SAMPLES];
            for sample in (0..SAMPLES).cycle() {
                let due = Instant::now() + SAMPLE_INTERVAL;
                sleep_until(due).await;
                samples[sample] = due.elapsed();
                shared.note(samples.into_iter().min().unwrap_or_default());
            }
        }));
        lag
    }

    /// Sets the current lag.
    pub fn note(&self, late: Duration) {
        self.0.store(u64::try_from(late.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Returns the current lag.
    pub fn now(&self) -> Duration {
        Duration::from_micros(self.0.load(Ordering::Relaxed))
    }
}
