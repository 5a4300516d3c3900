//! Load shedding by queuing delay. Estimates how long new work would wait, so that a queue can be limited by its waiting time
//! instead of its length.
//!
//! The estimate is the number of outstanding units of work multiplied by the recent time per unit. The alternative is to measure
//! how long each unit has waited when it leaves the queue. That would react too late: by the time a long wait is measured, a long
//! queue has already formed.

use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::time::Instant;

/// The factor by which earlier measurements decay each time a job completes.
const DECAY: f64 = 0.75;

/// Estimates the queuing delay from recent throughput. Every job takes a [`QueueDelay::ticket`] before it is queued and
/// calls [`QueueDelay::done`] when it completes.
pub struct QueueDelay {
    /// This many units may always wait, regardless of the delay.
    always: usize,
    /// The number of units that are queued or running. A job may consist of several units.
    outstanding: AtomicUsize,
    measured: Mutex<Measured>,
}

#[derive(Default)]
struct Measured {
    /// The start of the current busy period or the end of the last job, whichever is later.
    since: Option<Instant>,
    /// Exponentially decaying sums of the busy time and of the units completed in it.
    seconds: f64,
    units: f64,
}

/// Counts a job's units as outstanding until it is dropped.
pub struct Ticket {
    delay: Arc<QueueDelay>,
    units: usize,
}

impl QueueDelay {
    /// Starts without measurements. `always` units may wait regardless of the delay.
    pub fn new(always: usize) -> Arc<Self> {
        Arc::new(Self { always, outstanding: AtomicUsize::new(0), measured: Mutex::default() })
    }

    /// Whether a new job would wait longer than `max`, or the delay is still unknown. False while few units are outstanding.
    pub fn is_too_slow(&self, max: Duration) -> bool {
        let before = self.outstanding.load(Ordering::Relaxed);
        if before < self.always {
            return false;
        }
        let measured = self.measured.lock();
        measured.units == 0.0 || measured.seconds * before as f64 > max.as_secs_f64() * measured.units
    }

    /// A ticket for work of this many units; `None` if [`QueueDelay::is_too_slow`].
    pub fn ticket(self: &Arc<Self>, units: usize, max: Duration) -> Option<Ticket> {
        if self.is_too_slow(max) {
            return None;
        }
        if self.outstanding.fetch_add(units, Ordering::Relaxed) == 0 {
            self.measured.lock().since = Some(Instant::now());
        }
        Some(Ticket { delay: self.clone(), units })
    }

    /// Records this many completed units. Failed work must not be recorded, because its duration says nothing about
    /// other work.
    pub fn done(&self, units: usize) {
        let mut measured = self.measured.lock();
        let now = Instant::now();
        if let Some(since) = measured.since.replace(now) {
            measured.seconds = measured.seconds * DECAY + (now - since).as_secs_f64();
            measured.units = measured.units * DECAY + units as f64;
        }
    }
}

impl Ticket {
    /// The number of units.
    pub fn units(&self) -> usize {
        self.units
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.delay.outstanding.fetch_sub(self.units, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALWAYS: usize = 256;

    #[tokio::test(start_paused = true)]
    async fn work_that_would_wait_too_long_is_refused() {
        let max = Duration::from_millis(200);
        let delay = QueueDelay::new(ALWAYS);
        let mut tickets: Vec<_> = (0..ALWAYS).map(|_| delay.ticket(1, max).unwrap()).collect();
        assert!(delay.ticket(1, max).is_none(), "nothing is known yet");
        // One unit per millisecond.
        tokio::time::advance(max).await;
        delay.done(200);
        tickets.truncate(ALWAYS - 200);
        tickets.extend((0..200).map(|_| delay.ticket(1, max).expect("so many may always wait")));
        assert!(delay.ticket(1, max).is_none(), "256 units take 256 ms");
        tickets.push(delay.ticket(1, max * 2).unwrap());
        tickets.clear();

        // Idle time does not count.
        tokio::time::advance(Duration::from_secs(60)).await;
        tickets.push(delay.ticket(1, max).unwrap());
        tokio::time::advance(Duration::from_millis(1)).await;
        delay.done(1);
        tickets.extend((1..ALWAYS).map(|_| delay.ticket(1, max).unwrap()));
        assert!(
            delay.ticket(1, max).is_none() && delay.ticket(1, 2 * max).is_some(),
            "256 units take 256 ms"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn large_work_counts_as_many_units() {
        let max = Duration::from_millis(200);
        let delay = QueueDelay::new(ALWAYS);
        let large = delay.ticket(1000, max).expect("the first is always taken");
        assert!(delay.ticket(1, max).is_none(), "nothing is known yet");
        tokio::time::advance(Duration::from_millis(100)).await;
        delay.done(large.units());
        // A thousand units in 100 ms.
        let second = delay.ticket(1000, max).expect("one waits, of 100 ms");
        drop(large);
        let third = delay.ticket(1000, max).expect("one waits, of 100 ms");
        assert!(delay.ticket(1, max).is_some(), "two wait, of 200 ms");
        let fourth = delay.ticket(1, max);
        let fifth = delay.ticket(1, max);
        assert!(fourth.is_some() && fifth.is_none(), "more than 200 ms");
        drop((second, third, fourth));
        assert!(delay.ticket(1, Duration::ZERO).is_some(), "nothing waits any more");
    }
}
