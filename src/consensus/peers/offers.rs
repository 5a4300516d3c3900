//! The cluster versions that the members offer in their responses to the leader. See
//! `writes::version`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use dancu_runtime::machine::Moment;
use parking_lot::Mutex;

/// A member that has not responded for this long may have been rolled back to its previous release.
const OFFER_TTL: Duration = Duration::from_secs(10);

/// The highest cluster version that a member offers.
#[derive(Clone, Copy)]
struct Offer {
    highest: u32,
    /// When the member first offered this version.
    since: Moment,
    /// When the member last responded.
    last_response: Moment,
}

/// The cluster versions that the members offer, taken from their responses to this node as the
/// leader.
#[derive(Default)]
pub struct Offers {
    offers: Mutex<BTreeMap<u64, Offer>>,
    /// The version to which the next entry raises the cluster; 0 to keep the current one.
    raises_to: AtomicU32,
}

impl Offers {
    /// Records a member's offer. Releases that do not report one send 0.
    pub fn record(&self, member: u64, highest: u32) {
        let now = Moment::now();
        let new = Offer { highest, since: now, last_response: now };
        let mut offers = self.offers.lock();
        let offer = offers.entry(member).or_insert(new);
        *offer = if offer.highest == highest { Offer { last_response: now, ..*offer } } else { new };
    }

    /// The highest version that all these members offer, and for how long all offers have been
    /// unchanged. `None` while any of the members does not respond.
    pub fn common(&self, members: &[u64]) -> Option<(u32, Duration)> {
        let offers = self.offers.lock();
        let offers =
            members.iter().map(|id| offers.get(id).filter(|offer| offer.last_response.elapsed() < OFFER_TTL));
        offers
            .map(|offer| offer.map(|offer| (offer.highest, offer.since.elapsed())))
            .reduce(|one, other| one.zip(other).map(|(one, other)| (one.0.min(other.0), one.1.min(other.1))))
            .flatten()
    }

    /// True if a member is responding and offers at least this version.
    pub fn has(&self, member: u64, level: u32) -> bool {
        self.offers
            .lock()
            .get(&member)
            .is_some_and(|offer| offer.highest >= level && offer.last_response.elapsed() < OFFER_TTL)
    }

    /// The version to which the next entry raises the cluster; 0 to keep the current one.
    pub fn raises_to(&self) -> u32 {
        self.raises_to.load(Ordering::Relaxed)
    }

    /// Sets the version to which the next entry raises the cluster.
    pub fn raise_to(&self, level: u32) {
        self.raises_to.store(level, Ordering::Relaxed);
    }

    /// Clears the offers when another node is the leader, because the members then respond to that
    /// node.
    pub fn forget(&self) {
        self.offers.lock().clear();
        self.raises_to.store(0, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_rises_to_what_all_members_offer() {
        let offers = Offers::default();
        let common = |members: &[u64]| offers.common(members).map(|(level, _)| level);
        assert_eq!((common(&[]), common(&[1])), (None, None), "nobody was heard");
        offers.record(1, 3);
        offers.record(2, 2);

        assert_eq!((common(&[1]), common(&[1, 2]), common(&[1, 2, 3])), (Some(3), Some(2), None));
        assert!(offers.has(1, 3) && !offers.has(2, 3) && !offers.has(3, 0));

        offers.record(2, 1);
        assert_eq!(common(&[2, 1]), Some(1), "it went back to its former version");

        offers.forget();
        assert_eq!(common(&[1]), None);
    }

    #[test]
    fn member_that_changes_its_offer_starts_over() {
        let offers = Offers::default();
        let since = |offers: &Offers| offers.offers.lock()[&1].since;
        offers.record(1, 1);
        let first = since(&offers);
        offers.record(1, 1);
        assert_eq!(since(&offers), first);

        offers.record(1, 2);
        while Moment::now() <= since(&offers) {}
        offers.record(1, 1);
        assert!(since(&offers) > first);
    }
}
