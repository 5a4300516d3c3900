//! Detects resource leaks as sustained growth in a series of samples.
//!
//! The first quarter of the samples is ignored as warm-up, and the rest is divided into three equal parts. The growth is the
//! median of the last part minus the median of the first part.
//!
//! Using medians makes the result insensitive to a RocksDB compaction or a single outlier. Comparing whole parts cancels out
//! oscillations that are shorter than a part.

/// The minimum number of samples for a result.
const MIN_SAMPLES: usize = 40;

/// The growth of a series.
#[derive(Clone, Copy, Debug)]
pub struct Grown {
    /// The growth from the first part to the last, in the unit of the series.
    pub by: f64,
    /// The growth per hour.
    pub per_hour: f64,
}

impl Grown {
    /// Whether the growth is a leak, which means that it exceeds both the allowed hourly growth and the noise.
    pub fn is_leak(&self, allowed_per_hour: f64, noise: f64) -> bool {
        self.per_hour > allowed_per_hour && self.by > noise
    }
}

/// The growth of a series of (seconds, value) after its first quarter; `None` if there are too few samples.
pub fn grown(series: &[(f64, f64)]) -> Option<Grown> {
    let rest = &series[series.len() / 4..];
    let part = rest.len() / 3;
    if series.len() < MIN_SAMPLES {
        return None;
    }
    let (first, last) = (&rest[..part], &rest[rest.len() - part..]);
    let by = median(last.iter().map(|one| one.1)) - median(first.iter().map(|one| one.1));
    let hours = (median(last.iter().map(|one| one.0)) - median(first.iter().map(|one| one.0))) / 3600.0;
    Some(Grown { by, per_hour: by / hours })
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
