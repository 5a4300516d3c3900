//! Rate-limits the log messages about rejected connections: each reason for rejection is logged at most once a minute. Without
//! this limit, a node with an expired certificate would flood the log, because it retries ten times a second.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The time after which a reason is logged again.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of reasons logged in that time.
const MAX_REASONS: usize = 64;

/// The recently logged reasons.
#[derive(Default)]
pub(super) struct Reasons {
    since: Option<Instant>,
    logged: BTreeSet<String>,
}

impl Reasons {
    /// True if this reason must be logged.
    pub fn is_new(&mut self, reason: String) -> bool {
        self.is_new_at(Instant::now(), reason)
    }

    fn is_new_at(&mut self, now: Instant, reason: String) -> bool {
        if self.since.is_none_or(|since| now.duration_since(since) >= LOG_INTERVAL) {
            self.since = Some(now);
            self.logged.clear();
        }
        self.logged.len() < MAX_REASONS && self.logged.insert(reason)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_is_logged_once_a_minute() {
        let (mut reasons, now) = (Reasons::default(), Instant::now());
        let mut is_new =
            |seconds, reason: &str| reasons.is_new_at(now + Duration::from_secs(seconds), reason.to_owned());
        assert!(is_new(0, "expired") && !is_new(1, "expired") && is_new(1, "unknown"));
        assert!(!is_new(59, "expired") && is_new(60, "expired"));
        let logged = (0..1000).filter(|number| is_new(61, &number.to_string())).count();
        assert_eq!(logged, MAX_REASONS - 1);
    }
}
