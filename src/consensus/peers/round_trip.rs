//! The round-trip time to a peer, measured on calls over streams that are already open.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

/// Number of samples. There are at least two calls a second, so the median reflects a change within
/// two seconds.
const SAMPLES: usize = 7;

/// How long the samples stay valid after the last call, so that an unreachable peer has no
/// round-trip time.
const SAMPLE_TTL: Duration = Duration::from_secs(10);

/// The most recent round-trip times.
#[derive(Debug, Default)]
pub struct RoundTrips {
    samples: VecDeque<Duration>,
    last: Option<Instant>,
}

impl RoundTrips {
    /// Adds the duration of a call.
    pub fn record(&mut self, took: Duration) {
        self.samples.truncate(SAMPLES - 1);
        self.samples.push_front(took);
        self.last = Some(Instant::now());
    }

    /// The median, which is robust against a single late response; `None` if the peer has not
    /// responded recently.
    pub fn median(&self) -> Option<Duration> {
        self.last.filter(|last| last.elapsed() < SAMPLE_TTL)?;
        let mut sorted: Vec<Duration> = self.samples.iter().copied().collect();
        sorted.sort_unstable();
        sorted.get(sorted.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn round_trip_follows_recent_calls_and_expires() {
        let ms = Duration::from_millis;
        let mut trips = RoundTrips::default();
        assert_eq!(trips.median(), None);

        for took in [1, 1, 400, 1] {
            trips.record(ms(took));
        }
        assert_eq!(trips.median(), Some(ms(1)), "one late answer");

        for _call in 0..4 {
            trips.record(ms(80));
        }
        assert_eq!(trips.median(), Some(ms(80)), "the node is farther away now");

        tokio::time::advance(SAMPLE_TTL).await;
        assert_eq!(trips.median(), None);
    }
}
