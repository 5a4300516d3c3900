//! Limits the number of in-flight requests per agency (client organization), so that one agency cannot exhaust the node's
//! capacity.

use std::collections::HashMap;
use std::sync::Arc;

use dancu_runtime::tls::Principal;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::caller::Caller;

/// One semaphore for each agency that has called since the node started. The number of certificates bounds the map's size.
pub(super) struct AgencyLimits {
    permits_per_agency: usize,
    agencies: Mutex<HashMap<Arc<str>, Arc<Semaphore>>>,
}

impl AgencyLimits {
    /// Creates limits with this many permits per agency.
    pub fn new(permits_per_agency: usize) -> Self {
        Self { permits_per_agency, agencies: Mutex::default() }
    }

    /// Tries to take a permit. Returns `None` if the agency has reached its limit, and `Some(None)` if the caller is
    /// not an agency.
    pub fn try_acquire(&self, caller: &Caller) -> Option<Option<OwnedSemaphorePermit>> {
        match self.of(caller) {
            Some(agency) => agency.try_acquire_owned().ok().map(Some),
            None => Some(None),
        }
    }

    pub async fn wait(&self, caller: &Caller) -> Option<OwnedSemaphorePermit> {
        self.of(caller)?.acquire_owned().await.ok()
    }

    fn of(&self, caller: &Caller) -> Option<Arc<Semaphore>> {
        let Caller::Known(Principal::Agency(id)) = caller else { return None };
        let mut agencies = self.agencies.lock();
        if let Some(agency) = agencies.get(id) {
            return Some(agency.clone());
        }
        let agency = Arc::new(Semaphore::new(self.permits_per_agency));
        agencies.insert(id.clone(), agency.clone());
        Some(agency)
    }
}

#[cfg(test)]
mod tests {
    use dancu_runtime::tls::Right;

    use super::*;

    #[test]
    fn agency_at_its_limit_does_not_block_others() {
        let shares = AgencyLimits::new(2);
        let [busy, other] = ["busy", "other"].map(|id| Caller::Known(Principal::agency(id)));
        let held = [shares.try_acquire(&busy).unwrap(), shares.try_acquire(&busy).unwrap()];
        assert!(shares.try_acquire(&busy).is_none());
        assert!(shares.try_acquire(&other).unwrap().is_some());
        drop(held);
        assert!(shares.try_acquire(&busy).unwrap().is_some());
        let operator = Caller::Known(Principal::operator("busy", Right::Observe));
        for uncounted in [Caller::Unknown, operator] {
            let held: Vec<_> = (0..5).map(|_| shares.try_acquire(&uncounted)).collect();
            assert!(held.iter().all(|place| matches!(place, Some(None))));
        }
    }
}
