//! Scheduling delay of this node's tasks: the overload signal.
//!
//! When requests arrive faster than they can be answered, they wait for a processor before any line of their handler runs. The
//! number of requests does not show how long: that depends on the machine and the requests. So a task sleeps until a given
//! instant and measures how late it wakes up, which is the delay that a request has too. The lag is the minimum of the last
//! measurements: a lasting queue means overload, a short one only a busy machine.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// The interval of measurements.
const EVERY: Duration = Duration::from_millis(20);

/// The delay is the minimum of this many measurements.
const LOOKS: usize = 4;

/// The present scheduling delay. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Lag(Arc<AtomicU64>);

impl Lag {
    /// Measures until `stopping`.
    pub fn watch(stopping: CancellationToken) -> Self {
        let lag = Self::default();
        let noted = lag.clone();
        tokio::spawn(stopping.run_until_cancelled_owned(async move {
            let mut looks = [Duration::ZERO; LOOKS];
            for look in (0..LOOKS).cycle() {
                let due = Instant::now() + EVERY;
                sleep_until(due).await;
                looks[look] = due.elapsed();
                noted.note(looks.into_iter().min().unwrap_or_default());
            }
        }));
        lag
    }

    /// Sets the present lag.
    pub fn note(&self, late: Duration) {
        self.0.store(u64::try_from(late.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// The present lag.
    pub fn now(&self) -> Duration {
        Duration::from_micros(self.0.load(Ordering::Relaxed))
    }
}
