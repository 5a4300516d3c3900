//! Limits the number of concurrent TLS handshakes. At the limit, a new handshake evicts the oldest.
//!
//! A client that connects and stays silent occupies a slot until its handshake times out. If new connections had to wait for
//! a free slot, a few hundred silent clients could block everyone for seconds. A legitimate client finishes within
//! milliseconds, long before its handshake becomes the oldest.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

/// The handshakes in progress at a listener.
pub(super) struct Pending {
    capacity: usize,
    slots: Mutex<Slots>,
}

#[derive(Default)]
struct Slots {
    next: u64,
    /// The handshakes in the order in which they began.
    taken: BTreeMap<u64, CancellationToken>,
}

/// The slot of one handshake. Dropping it frees the slot.
pub(super) struct Slot {
    number: u64,
    evicted: CancellationToken,
    pending: Arc<Pending>,
}

impl Pending {
    /// Creates a table with this many slots.
    pub fn new(capacity: usize) -> Arc<Self> {
        Arc::new(Self { capacity, slots: Mutex::default() })
    }

    /// Takes a slot for a new handshake, evicting the oldest if necessary.
    pub fn begin(self: &Arc<Self>) -> Slot {
        let mut slots = self.slots.lock();
        while slots.taken.len() >= self.capacity
            && let Some((_, oldest)) = slots.taken.pop_first()
        {
            oldest.cancel();
        }
        let number = slots.next;
        slots.next += 1;
        let evicted = CancellationToken::new();
        slots.taken.insert(number, evicted.clone());
        Slot { number, evicted, pending: self.clone() }
    }
}

impl Slot {
    /// Runs the handshake until it completes or is evicted.
    ///
    /// # Errors
    /// When the handshake fails or is evicted.
    pub async fn hold<T>(self, handshake: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        tokio::select! {
            biased;
            done = handshake => done,
            () = self.evicted.cancelled() => Err(io::Error::other("it was replaced by a newer connection")),
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.pending.slots.lock().taken.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn new_handshake_replaces_the_oldest() {
        let pending = Pending::new(2);
        let silent = || std::future::pending::<io::Result<()>>();
        let first = pending.begin();
        let second = pending.begin();
        let third = pending.begin();
        first.hold(silent()).await.unwrap_err();
        second.hold(async { Ok(()) }).await.unwrap();
        let fourth = pending.begin();
        third.hold(async { Ok(()) }).await.unwrap();
        fourth.hold(async { Ok(()) }).await.unwrap();
        assert!(pending.slots.lock().taken.is_empty());
    }
}
