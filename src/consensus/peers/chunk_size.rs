//! Sizes the responses that carry audit records to the speed of the link. Each then arrives long
//! before its timeout, and delays the link's other traffic only briefly.

use std::time::Duration;

/// The size of the first chunk, and of the one after a failure.
const MIN_BYTES: u32 = 4 << 10;

/// The largest chunk.
const MAX_BYTES: u32 = 4 << 20;

/// How long a chunk should take in addition to the round trip.
const TARGET: Duration = Duration::from_millis(200);

/// The limit that a node applies to its response.
pub fn granted(requested: u32) -> usize {
    (if requested == 0 { MAX_BYTES } else { requested.min(MAX_BYTES) }) as usize
}

/// The size of the next chunk from one peer.
#[derive(Default)]
pub(crate) struct ChunkSize {
    bytes: u32,
    /// How long the last small response took.
    round_trip: Duration,
}

impl ChunkSize {
    pub(crate) fn bytes(&self) -> u32 {
        self.bytes.clamp(MIN_BYTES, MAX_BYTES)
    }

    /// Adapts to a response. Small responses prove nothing about the link, so the size decays while
    /// they last.
    pub(crate) fn record(&mut self, received: usize, took: Duration) {
        if received <= 2 * MIN_BYTES as usize {
            self.round_trip = took;
        }
        let factor = (self.round_trip + TARGET).div_duration_f64(took).min(8.0);
        let floor = if factor >= 1.0 { self.bytes() / 2 } else { 0 };
        self.bytes = ((received as f64 * factor) as u32).max(floor);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_are_quick_and_use_the_link_at_any_speed_and_distance() {
        for rate in [1e3, 5e4, 1e6, 1e7] {
            for round_trip in [0.001, 0.1, 1.0] {
                let mut size = ChunkSize::default();
                let took = |bytes| round_trip + f64::from(bytes) / rate;
                for _ in 0..100 {
                    size.record(size.bytes() as usize, Duration::from_secs_f64(took(size.bytes())));
                    assert!(took(size.bytes()) < took(2 * MIN_BYTES) + 0.21, "{rate} {round_trip}");
                }
                assert!(took(size.bytes()) > round_trip + 0.19, "{rate} {round_trip}");
            }
        }
    }

    #[test]
    fn size_decays_on_an_idle_link() {
        let mut size = ChunkSize { bytes: MAX_BYTES, round_trip: Duration::ZERO };
        (0..10).for_each(|_| size.record(0, Duration::ZERO));
        assert_eq!(size.bytes(), MIN_BYTES);
    }
}
