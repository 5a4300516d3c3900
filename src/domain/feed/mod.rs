//! Change feeds: the part of each change that an agency receives.
//!
//! ```text
//! feed + the licence in force now ─> Scope ─┐
//! a person's version before and after ──────┴─> an item: the fields of the feed, "left", or nothing
//! ```
//!
//! A [`Scope`] is made for each message, so a policy, a suspension or a narrower feed holds from the next one on. A person is *in*
//! scope where the licence covers their province and the record was not merged:
//!
//! | before the change | after it, and now | sent |
//! |---|---|---|
//! | in | in | the fields of the feed, if one of them changed |
//! | out | in | the fields of the feed |
//! | in | out | `left`, without values |
//! | out | out | nothing |
//!
//! A consumer that catches up receives changes of last month under the licence of today. So the current version of the person must be
//! in scope too: the earlier values of a person who has moved away since are not sent.
//!
//! With the legal basis CONSENT, a person's own consents limit the fields as well. They begin and end without a change of the record,
//! some by the clock alone, so they are looked through from time to time (`consents.rs`).
//!
//! # Known limit
//!
//! A temporary residence ends on its last day without a change of the record, too. The consumer goes on holding such a person until
//! the next change.

mod consents;
mod scope;
#[cfg(test)]
mod tests;

pub use consents::{holds_for, may_have_changed};
pub use scope::Scope;

use dancu_proto::registry::{ConsentRecord, Feed, RequestContext};
use dancu_proto::store::PersonRow;

/// One person's new version.
#[derive(Clone, Debug, PartialEq)]
pub struct PersonChange {
    /// The version that it replaced; `None` for a person who was added.
    pub before: Option<PersonRow>,
    /// The new version. Its `record_revision` is the revision of the change.
    pub after: PersonRow,
}

/// The reads that a scope needs.
pub trait Sight {
    /// The error of a failed read.
    type Error;

    /// The current version of a person.
    fn person(&self, uid: u64) -> Result<Option<PersonRow>, Self::Error>;
    /// All consents of a person, ended ones too.
    fn consents(&self, uid: u64) -> Result<Vec<ConsentRecord>, Self::Error>;
}

/// The context of whatever is sent over a feed; the rest is the request's.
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
