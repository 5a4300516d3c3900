//! Limits the number of concurrent TLS handshakes. At the limit, a new handshake evicts the oldest.
//!
//! A client that connects and stays silent occupies a slot until its handshake times out. If new connections had to wait for a free
//! slot, a few hundred silent clients could block everyone for seconds. A legitimate client finishes within milliseconds, long
//! before its handshake becomes the oldest.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

/// The handshakes in progress at a listener.
pub(super) struct Pending {
    most: usize,
    places: Mutex<Places>,
}

#[derive(Default)]
struct Places {
    next: u64,
    /// The handshakes in the order in which they began.
    taken: BTreeMap<u64, CancellationToken>,
}

/// The slot of one handshake. Dropping it frees the slot.
pub(super) struct Place {
    number: u64,
    gives_way: CancellationToken,
    pending: Arc<Pending>,
}

impl Pending {
    /// Creates a table with this many slots.
    pub fn new(most: usize) -> Arc<Self> {
        Arc::new(Self { most, places: Mutex::default() })
    }

    /// Takes a slot for a new handshake, evicting the oldest if necessary.
    pub fn begin(self: &Arc<Self>) -> Place {
        let mut places = self.places.lock();
        while places.taken.len() >= self.most
            && let Some((_, oldest)) = places.taken.pop_first()
        {
            oldest.cancel();
        }
        let number = places.next;
        places.next += 1;
        let gives_way = CancellationToken::new();
        places.taken.insert(number, gives_way.clone());
        Place { number, gives_way, pending: self.clone() }
    }
}

impl Place {
    /// Runs the handshake until it completes or is evicted.
    ///
    /// # Errors
    /// When the handshake fails or is evicted.
    pub async fn hold<T>(self, handshake: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        tokio::select! {
            biased;
            done = handshake => done,
            () = self.gives_way.cancelled() => Err(io::Error::other("it was replaced by a newer connection")),
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.pending.places.lock().taken.remove(&self.number);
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
        assert!(pending.places.lock().taken.is_empty());
    }
}
