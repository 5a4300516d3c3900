//! An agency's change feed can be limited to people who have consented to share their data with that agency. This module
//! determines which consents apply to such a feed, and which consents may have begun or ended since the feed last checked.

use dancu_proto::registry::{ConsentRecord, Feed, FeedMoment};

use crate::policy::in_force;

/// Whether a consent is for the agency and the purpose of a feed, whether or not it is in force.
pub fn holds_for(consent: &ConsentRecord, feed: &Feed) -> bool {
    consent.agency_id == feed.agency_id && consent.purposes.contains(&feed.purpose)
}

/// Whether a consent may have begun or ended after `since` and up to `until`. Only a cluster without rosters needs this.
///
/// A grant or withdrawal has the timestamp of its log entry, and several entries can share a timestamp. The range of log
/// timestamps therefore includes that of `since`, unless the log has not advanced.
pub fn may_have_changed(consent: &ConsentRecord, since: &FeedMoment, until: &FeedMoment) -> bool {
    let was_written = |ms| since.log_index != until.log_index && (since.log_ms..=until.log_ms).contains(&ms);
    let has_come = |ms| (since.clock_ms + 1..=until.clock_ms).contains(&ms);
    was_written(consent.granted_at_ms.max(consent.withdrawn_at_ms))
        || has_come(consent.from_ms)
        || has_come(consent.until_ms)
}

/// The fields that a person's consents cover for this feed at `now_ms`.
pub(super) fn consented(consents: &[ConsentRecord], feed: &Feed, now_ms: u64) -> Vec<i32> {
    valid(consents, feed, now_ms).flat_map(|consent| consent.fields.iter().copied()).collect()
}

/// The time since which all of these fields have been covered. A backdated consent begins when it is recorded.
pub(super) fn consented_since(consents: &[ConsentRecord], feed: &Feed, now_ms: u64) -> u64 {
    valid(consents, feed, now_ms).map(|consent| consent.from_ms.max(consent.granted_at_ms)).max().unwrap_or(0)
}

fn valid<'a>(
    consents: &'a [ConsentRecord],
    feed: &'a Feed,
    now_ms: u64,
) -> impl Iterator<Item = &'a ConsentRecord> {
    consents.iter().filter(move |consent| holds_for(consent, feed) && in_force(consent, now_ms))
}
