//! Counters by agency, with a bound on the number of series.

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;

/// The number of agencies that get a series of their own in one metric. Concurrent first calls may add a few more.
const MAX_AGENCIES: usize = 1000;

/// The label that all further agencies share. No certificate has this agency ID.
const OTHERS: &str = "(others)";

/// An agency, by the ID in its certificate.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct AgencyLabels {
    /// The ID.
    pub agency: String,
}

/// Adds to the counter of an authenticated agency.
pub fn count_for_agency(family: &Family<AgencyLabels, Counter>, agency: &str, amount: u64) {
    let mut labels = AgencyLabels { agency: agency.to_owned() };
    if let Some(counter) = family.get(&labels) {
        counter.inc_by(amount);
        return;
    }
    if family.len() >= MAX_AGENCIES {
        OTHERS.clone_into(&mut labels.agency);
    }
    family.get_or_create(&labels).inc_by(amount);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agencies_beyond_the_bound_share_one_series() {
        let family = Family::default();
        for agency in (0..MAX_AGENCIES + 5).chain([0]) {
            count_for_agency(&family, &agency.to_string(), 2);
        }
        let count = |agency: &str| family.get_or_create(&AgencyLabels { agency: agency.to_owned() }).get();
        assert_eq!(family.len(), MAX_AGENCIES + 1);
        assert_eq!(["0", "999", OTHERS].map(count), [4, 2, 10]);
    }
}
