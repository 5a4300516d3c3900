//! Wrong claims that await counting by the cluster; see `budget`.

use std::collections::HashMap;

use dancu_proto::store::Guesses;
use parking_lot::Mutex;

/// Wrong claims that this node has revealed by an error and that the cluster has not counted yet.
#[derive(Default)]
pub(super) struct Uncounted(Mutex<HashMap<(String, u64), Vec<u64>>>);

/// Maximum number of pairs of agency and person. Once it is reached, no further person is verified here; reaching it takes
/// long.
const PAIRS: usize = 200_000;

impl Uncounted {
    /// The claims of an agency about a person; `None` when there is no room for more.
    pub fn of(&self, agency: &str, uid: u64) -> Option<Vec<u64>> {
        let pairs = self.0.lock();
        if pairs.is_empty() {
            return Some(Vec::new());
        }
        match pairs.get(&(agency.to_owned(), uid)) {
            Some(claims) => Some(claims.clone()),
            None => (pairs.len() < PAIRS).then(Vec::new),
        }
    }

    /// Adds claims before they are counted.
    pub fn note(&self, agency: &str, people: &[Guesses]) {
        let mut pairs = self.0.lock();
        for person in people {
            let claims = pairs.entry((agency.to_owned(), person.person_uid)).or_default();
            claims.extend(&person.claims);
            claims.sort_unstable();
            claims.dedup();
        }
    }

    /// Removes claims that the cluster has counted, but none added since.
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
