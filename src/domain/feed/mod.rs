//! Change feeds: computes the part of each change that an agency receives.
//!
//! ```text
//! feed + the agency's current permissions ─> Scope ─┐
//! a person's record before and after a change ──────┴─> an item: the feed's fields, "left", or nothing
//! ```
//!
//! A new [`Scope`] is built for each message, so a policy change, a suspension or a narrower feed takes effect with the next
//! message. A person is *in* scope if the agency's permissions cover their province and their record has not been merged:
//!
//! | before the change | after the change, and now | item sent |
//! |---|---|---|
//! | in | in | the feed's fields, if one of them changed |
//! | out | in | the feed's fields |
//! | in | out | `left`, without values |
//! | out | out | nothing |
//!
//! A consumer that is catching up receives old changes under today's permissions. The person's current record must therefore be
//! in scope too, so that the earlier values of someone who has since moved away are not sent.
//!
//! If the feed's legal basis is CONSENT, each person's consents also limit the fields. Consents begin and end without a change to
//! the record, some merely because time passes, so they are scanned periodically (`consents.rs`).
//!
//! # Known limit
//!
//! A temporary residence also expires without a change to the record. The consumer keeps such a person until the record next
//! changes.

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

/// The read access to the registry that a [`Scope`] needs.
pub trait Sight {
    /// The error of a failed read.
    type Error;

    /// The current version of a person.
    fn person(&self, uid: u64) -> Result<Option<PersonRow>, Self::Error>;
    /// All consents of a person, including those that have ended.
    fn consents(&self, uid: u64) -> Result<Vec<ConsentRecord>, Self::Error>;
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
