//! Tracks changed files that a reload rejected, so that the node's status and metrics can report them.

use super::{Tls, TlsError};

/// For how many seconds files may be unusable before they are reported. They are inconsistent while they are being copied.
pub(super) const GRACE_SECONDS: u64 = 10;

/// An unbroken series of failed reloads.
pub(super) struct Rejection {
    /// The time of the first one, in seconds since 1970-01-01T00:00:00Z.
    since: u64,
    /// The latest error, once the series has outlasted the grace period.
    why: Option<String>,
}

impl Tls {
    /// Why the files in the directory are not in use, if reloads have been failing for longer than a copy takes.
    pub fn rejected_files(&self) -> Option<String> {
        self.rejection.lock().as_ref()?.why.clone()
    }

    /// Why others reject the certificate in use, if the files in use show that. It may be revoked, for example.
    pub fn problem(&self) -> Option<String> {
        self.current().problem.clone()
    }

    /// Records a reload that failed at the time `now`.
    pub(super) fn note_rejection(&self, error: &TlsError, now: u64) {
        let mut rejection = self.rejection.lock();
        let rejection = rejection.get_or_insert(Rejection { since: now, why: None });
        if now.saturating_sub(rejection.since) < GRACE_SECONDS {
            return;
        }
        if rejection.why.replace(error.to_string()).is_none() {
            tracing::error!(%error, "the changed certificate files are still unusable, and have not taken effect");
        }
    }
}
