//! Interprets and formats the status of a cluster, for `dancu cluster` and the console.

pub mod advice;
pub mod backup;
pub mod certificates;
pub mod diagnosis;
#[doc(hidden)]
pub mod problems;
#[doc(hidden)]
pub mod restriction;
pub mod status;
pub mod upgrade;

pub use advice::{Advice, Place, Urgency, advice};
pub use backup::BackupHealth;
pub use diagnosis::{Diagnosis, Finding, id, is_disk_low, is_electing, leader_id, name, trouble};
pub use status::{lag, node_json, state_word, status_text, under_way};
pub use upgrade::Upgrade;

use dancu_proto::registry::FeedFollower;

/// Returns how many revisions a feed consumer lags behind `revision`, or `None` while it is receiving its initial snapshot.
pub fn behind(follower: &FeedFollower, revision: u64) -> Option<u64> {
    (follower.complete_revision != 0).then(|| revision.saturating_sub(follower.complete_revision))
}
