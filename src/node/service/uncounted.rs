//! Tracks the failed verification attempts that this node has seen but the cluster has not yet counted. An agency may make only
//! a limited number of such attempts about one person (see `budget.rs`), and the count is replicated through Raft. Tracking the
//! uncommitted attempts locally enforces the limit even on a partitioned node.

use std::collections::HashMap;

use dancu_proto::store::Guesses;
use parking_lot::Mutex;

/// Failed attempts that this node may have revealed through an error, and that the cluster has not counted yet.
#[derive(Default)]
pub(super) struct Uncounted(Mutex<HashMap<(String, u64), Vec<u64>>>);

/// The maximum number of (agency, person) pairs. At the limit, this node refuses to verify any further person. Reaching it
/// takes a long time.
const MAX_PAIRS: usize = 200_000;

impl Uncounted {
    /// Returns an agency's uncounted claims about a person, or `None` if the table is full and does not have this pair.
    pub fn of(&self, agency: &str, uid: u64) -> Option<Vec<u64>> {
        let pairs = self.0.lock();
        if pairs.is_empty() {
            return Some(Vec::new());
        }
        match pairs.get(&(agency.to_owned(), uid)) {
            Some(claims) => Some(claims.clone()),
            None => (pairs.len() < MAX_PAIRS).then(Vec::new),
        }
    }

    /// Adds claims that the cluster is about to count.
    pub fn note(&self, agency: &str, people: &[Guesses]) {
        let mut pairs = self.0.lock();
        for person in people {
            let claims = pairs.entry((agency.to_owned(), person.person_uid)).or_default();
            claims.extend(&person.claims);
            claims.sort_unstable();
            claims.dedup();
        }
    }

    /// Removes claims that the cluster has counted. Claims added in the meantime stay.
    pub fn counted(&self, agency: &str, people: &[Guesses]) {
        let mut pairs = self.0.lock();
        for person in people {
            let pair = (agency.to_owned(), person.person_uid);
            let Some(claims) = pairs.get_mut(&pair) else { continue };
            claims.retain(|claim| !person.claims.contains(claim));
            if claims.is_empty() {
                pairs.remove(&pair);
            }
        }
    }
}
