//! Detects leaks: continuing growth.
//!
//! ```text
//! a quarter       three parts of the rest
//! [ warming up ][ first ][       ][ last ]     grown by: median of the last part - median of the first
//! ```
//!
//! Medians make the result independent of a compaction or a single outlier. Comparing parts cancels out waves that are
//! shorter than a part.

/// The least number of samples for a result.
const LEAST: usize = 40;

/// The growth of a series.
#[derive(Clone, Copy, Debug)]
pub struct Grown {
    /// From the first part to the last, in the series' unit.
    pub by: f64,
    /// The same for each hour.
    pub per_hour: f64,
}

impl Grown {
    /// Whether it is a leak: it exceeds both the permitted hourly growth and the noise.
    pub fn is_leak(&self, allowed_per_hour: f64, noise: f64) -> bool {
        self.per_hour > allowed_per_hour && self.by > noise
    }
}

/// The growth of a series of (seconds, value) after its first quarter; `None` if there are too few samples.
pub fn grown(series: &[(f64, f64)]) -> Option<Grown> {
    let rest = &series[series.len() / 4..];
    let part = rest.len() / 3;
    if series.len() < LEAST {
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
