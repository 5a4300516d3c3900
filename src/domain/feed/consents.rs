//! Consents of a feed: which hold for it, and which began or ended between two moments.

use dancu_proto::registry::{ConsentRecord, Feed, FeedMoment};

use crate::policy::in_force;

/// Whether a consent is for the agency and the purpose of a feed, whether or not it is in force.
pub fn holds_for(consent: &ConsentRecord, feed: &Feed) -> bool {
    consent.agency_id == feed.agency_id && consent.purposes.contains(&feed.purpose)
}

/// Whether a consent may have begun or ended after one moment and up to another.
///
/// Grants and withdrawals bear the time of their log entry. Several entries may bear the same one, so that time itself is looked at
/// again unless no entry came since.
pub fn may_have_changed(consent: &ConsentRecord, since: &FeedMoment, until: &FeedMoment) -> bool {
    let was_written = |ms| since.log_index != until.log_index && (since.log_ms..=until.log_ms).contains(&ms);
    let has_come = |ms| (since.clock_ms + 1..=until.clock_ms).contains(&ms);
    was_written(consent.granted_at_ms.max(consent.withdrawn_at_ms))
        || has_come(consent.from_ms)
        || has_come(consent.until_ms)
}

/// The fields to which the consents of a person extend at an instant.
pub(super) fn consented(consents: &[ConsentRecord], feed: &Feed, now_ms: u64) -> Vec<i32> {
    let valid = consents.iter().filter(|consent| holds_for(consent, feed) && in_force(consent, now_ms));
    valid.flat_map(|consent| consent.fields.iter().copied()).collect()
}
