//! Counters by agency, with a bound on the number of series.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use prometheus_client::encoding::{EncodeLabelSet, EncodeMetric, MetricEncoder};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;

/// The number of agencies that get a series of their own in one metric.
const MAX_AGENCIES: usize = 1000;

/// The label that all further agencies share. No certificate has this agency ID.
const OTHERS: &str = "(others)";

/// An agency, by the ID in its certificate.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct AgencyLabels {
    agency: String,
}

/// One counter per agency. Clones share the counters.
#[derive(Debug, Clone, Default)]
pub struct AgencyCounters {
    family: Family<AgencyLabels, Counter>,
    /// How often an agency without a series was counted.
    misses: Arc<AtomicUsize>,
}

impl AgencyCounters {
    /// Adds to the counter of an authenticated agency.
    pub fn add(&self, agency: &str, amount: u64) {
        let mut labels = AgencyLabels { agency: agency.to_owned() };
        if let Some(counter) = self.family.get(&labels) {
            counter.inc_by(amount);
            return;
        }
        if self.misses.fetch_add(1, Ordering::Relaxed) >= MAX_AGENCIES {
            OTHERS.clone_into(&mut labels.agency);
        }
        self.family.get_or_create(&labels).inc_by(amount);
    }
}

impl EncodeMetric for AgencyCounters {
    fn encode(&self, encoder: MetricEncoder<'_>) -> fmt::Result {
        self.family.encode(encoder)
    }

    fn metric_type(&self) -> MetricType {
        self.family.metric_type()
    }

    fn is_empty(&self) -> bool {
        EncodeMetric::is_empty(&self.family)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agencies_beyond_the_bound_share_one_series() {
        let counters = AgencyCounters::default();
        for agency in (0..MAX_AGENCIES + 5).chain([0]) {
            counters.add(&agency.to_string(), 2);
        }
        let count = |agency: &str| {
            counters.family.get(&AgencyLabels { agency: agency.to_owned() }).map(|it| it.get())
        };
        assert_eq!(["0", "999", "1000", OTHERS].map(count), [Some(4), Some(2), None, Some(10)]);
    }
}
