//! An unreliable webhook receiver for tests. It builds a copy of the registry from the events that it receives.
//!
//! It deduplicates messages and events by id, as the CloudEvents and Standard Webhooks specifications allow. It accepts only
//! small bodies, and it randomly rejects requests, hangs, or loses its response.

use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hyper::Method;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::endpoint::{Answer, RecordedRequest, allowed, status};

/// The receiver. Clones share its data.
#[derive(Clone)]
pub struct Inbox {
    state: Arc<Mutex<InboxState>>,
    /// Maximum body size that it accepts, in bytes.
    max_bytes: usize,
}

struct InboxState {
    random: ChaCha8Rng,
    /// Each person, with the number of the last snapshot that contained them.
    people: BTreeMap<u64, (Value, u32)>,
    snapshots: u32,
    is_complete: bool,
    /// The ids seen so far; `None` disables deduplication. A receiver may deduplicate messages, events or both.
    messages: Option<BTreeSet<String>>,
    events: Option<BTreeSet<String>>,
    requests: usize,
}

/// What happens to a request.
#[derive(Clone, Copy, PartialEq)]
enum Outcome {
    Refused,
    Dropped,
    /// The request is processed, but the response is lost.
    Unanswered,
    /// The request is processed, but the response does not arrive in time.
    Late,
    Answered,
}

impl Inbox {
    /// Creates an empty receiver with random settings.
    pub fn new(random: &mut ChaCha8Rng) -> Self {
        let state = InboxState {
            random: ChaCha8Rng::seed_from_u64(random.random()),
            people: BTreeMap::new(),
            snapshots: 0,
            is_complete: false,
            messages: random.random_ratio(2, 3).then(BTreeSet::new),
            events: random.random_ratio(2, 3).then(BTreeSet::new),
            requests: 0,
        };
        Self { state: Arc::new(Mutex::new(state)), max_bytes: random.random_range(2_000..50_000) }
    }

    /// Handles a request.
    pub async fn answer(self, sent: RecordedRequest) -> Answer {
        let fate = self.state.lock().fate();
        if sent.method == Method::OPTIONS {
            return allowed();
        }
        if sent.body.len() > self.max_bytes {
            return status(413);
        }
        match fate {
            Outcome::Refused => return status(503),
            Outcome::Dropped => return None,
            Outcome::Unanswered | Outcome::Late | Outcome::Answered => self.state.lock().take(&sent),
        }
        match fate {
            Outcome::Unanswered => None,
            Outcome::Late => std::future::pending().await,
            _ => status(204),
        }
    }

    /// The number of requests so far.
    pub fn requests(&self) -> usize {
        self.state.lock().requests
    }

    /// Returns the people in the receiver's copy, or `None` during a snapshot.
    pub fn people(&self) -> Option<BTreeMap<u64, Value>> {
        let state = self.state.lock();
        let people = state.people.iter().map(|(uid, (person, _))| (*uid, person.clone()));
        state.is_complete.then(|| people.collect())
    }

    /// Deletes the people but keeps the seen ids, which real receivers often store elsewhere.
    pub fn lose_data(&self) {
        self.state.lock().people.clear();
    }
}

impl InboxState {
    fn fate(&mut self) -> Outcome {
        self.requests += 1;
        match self.random.random_range(0..40) {
            0..3 => Outcome::Refused,
            3..5 => Outcome::Dropped,
            5..8 => Outcome::Unanswered,
            8 => Outcome::Late,
            _ => Outcome::Answered,
        }
    }

    fn take(&mut self, sent: &RecordedRequest) {
        let is_new = |known: &mut Option<BTreeSet<String>>, id: String| {
            known.as_mut().is_none_or(|known| known.insert(id))
        };
        if !is_new(&mut self.messages, sent.header("webhook-id").to_owned()) {
            return;
        }
        let events: Vec<Value> = serde_json::from_str(&sent.body).unwrap();
        for event in events {
            if is_new(&mut self.events, format!("{} {}", event["source"], event["id"])) {
                self.apply(&event);
            }
        }
    }

    fn apply(&mut self, event: &Value) {
        let data = &event["data"];
        let uid = data["uid"].as_u64();
        match (event["type"].as_str().unwrap(), uid) {
            ("dancu.feed.snapshot", None) => {
                self.snapshots += 1;
                self.is_complete = false;
            }
            ("dancu.person.changed", Some(uid)) => {
                drop(self.people.insert(uid, (data["person"].clone(), self.snapshots)));
            }
            ("dancu.person.left", Some(uid)) => drop(self.people.remove(&uid)),
            ("dancu.feed.complete", None) => {
                self.people.retain(|_, (_, snapshot)| *snapshot == self.snapshots);
                self.is_complete = true;
            }
            other => panic!("an unknown event: {other:?}"),
        }
    }
}
