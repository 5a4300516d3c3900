//! A change feed notifies an agency when records change. This module computes which part of each change the agency receives.
//!
//! A [`Scope`] combines the feed's definition with the agency's current permissions. Given a person's record before and after a
//! change, the scope returns the item to send, if any. The scope is rebuilt for each message of the feed. So if an operator
//! changes a policy, suspends the agency's access or narrows the feed, the very next message reflects that action.
//!
//! A person is *in scope* if the agency's permissions cover their province and their record has not been merged into another.
//!
//! | in scope before the change | in scope after the change | item sent |
//! |---|---|---|
//! | yes | yes | the fields that the feed selects, if one of them or the standing changed |
//! | no | yes | the fields that the feed selects |
//! | yes | no | a notice that the person has left the scope (`left`), without field values |
//! | no | no | nothing |
//!
//! A consumer that is catching up receives old changes, but today's permissions apply to them. A person therefore counts as "in
//! scope after the change" only if their current record is in scope too. Without this rule, the feed would send the earlier
//! values of someone who has since moved out of the agency's provinces.
//!
//! If the feed's legal basis is CONSENT, it sends only the fields that each person has consented to share. As in a read, a death
//! ends a consent. A consent can also begin or end without any change to the person's record, which the agency's [`roster`] reports.
//! In place of a version that was written before the consent began, the feed sends the current one.
//!
//! A feed of [`subscriptions`] has a roster too, and its own items.
//!
//! The scope gets its versions with protected data already hidden. When a protection begins or ends, those versions can be equal
//! although the consumer's copy is out of date. [`crate::protection::Resend`] says what to send then.
//!
//! # Known limit
//!
//! A person may be in scope only because they have a temporary residence in a permitted province. When that residence expires,
//! the record does not change. The consumer therefore learns that the person has left the scope only when the record next
//! changes.

mod consents;
#[doc(hidden)]
pub mod roster;
mod scope;
#[doc(hidden)]
pub mod subscriptions;
#[cfg(test)]
mod tests;

pub use consents::{holds_for, may_have_changed};
pub use scope::Scope;

use dancu_proto::registry::{ConsentRecord, Feed, RequestContext};
use dancu_proto::store::PersonRow;

use crate::level::VERSION_4;

/// One person's new version.
#[derive(Clone, Debug, PartialEq)]
pub struct PersonChange {
    /// The version that it replaced; `None` for a person who was added.
    pub before: Option<PersonRow>,
    /// The new version. Its `record_revision` is the revision of the change.
    pub after: PersonRow,
}

/// The read access to the registry that a [`Scope`] needs.
pub trait Sight {
    /// The error of a failed read.
    type Error;

    /// The current version of a person.
    fn person(&self, uid: u64) -> Result<Option<PersonRow>, Self::Error>;
    /// All consents of a person, including those that have ended.
    fn consents(&self, uid: u64) -> Result<Vec<ConsentRecord>, Self::Error>;
}

/// Sets `first_revision` in a feed that is put at `revision` in the cluster version `level`. An unchanged definition keeps the value
/// of the `stored` one, so that putting it again does not send its consumers back to a snapshot.
pub fn with_first_revision(asked: &Feed, stored: Option<&Feed>, revision: u64, level: u32) -> Feed {
    let from = |first_revision| Feed { first_revision, ..asked.clone() };
    // The number of subscriptions does not affect what a feed sends.
    let sent = |feed: &Feed| Feed {
        first_revision: 0,
        max_subscriptions: feed.max_subscriptions.min(1),
        ..feed.clone()
    };
    match stored {
        Some(stored) if stored.first_revision != 0 && sent(stored) == sent(asked) => {
            from(stored.first_revision)
        }
        _ => from(if level >= VERSION_4 { revision + 1 } else { 0 }),
    }
}

/// The request context for data sent over a feed. Agency, purpose, legal basis and procedure come from the feed, the consent id
/// is empty, and the rest comes from `asked`.
pub fn context(feed: &Feed, asked: Option<&RequestContext>) -> RequestContext {
    RequestContext {
        agency_id: feed.agency_id.clone(),
        purpose: feed.purpose.clone(),
        legal_basis: feed.legal_basis,
        procedure_code: feed.procedure_code.clone(),
        consent_id: String::new(),
        ..asked.cloned().unwrap_or_default()
    }
}
