//! Limits what a view of the past reveals to a caller who lacks the HISTORY operation. Such a caller must not learn or confirm a
//! value that has been replaced, so the view never reads an earlier version on its behalf:
//!
//! | request | outcome |
//! |---|---|
//! | a key | It is resolved in the current state. A number that nobody holds any more is not found. |
//! | a record that has not been written since the view's revision | It is served, because it is also the version of that time. |
//! | any other record | `OPERATION_NOT_PERMITTED` |
//! | a list of people: a household, or a search by name | `OPERATION_NOT_PERMITTED`, because a former member may be missing. |
//!
//! Every outcome thus follows from the current records and their revisions, which the caller can read anyway. A token-only agency
//! does not see those revisions, and may not read the past at all. A consent never includes HISTORY.
//!
//! # Deliberately absent
//!
//! Serving a changed record if the requested fields are still the same. The rejection would then reveal that a particular field
//! has changed, and a binary search would reveal when. For a gender or a marital status, that gives away the former value.

use dancu_defects::{self as defect, Defect};
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{Consistency, ErrorReason, Person, Rejection};
use tonic::Status;

use super::{AuthorizedView, Records};

impl AuthorizedView {
    /// Whether the caller may see values that have been replaced.
    pub fn shows_history(&self) -> bool {
        self.permissions.reads_history() || defect::has(Defect::HistoryForAll)
    }

    /// The current rows.
    pub(super) fn current(&self) -> &Records {
        self.now.as_ref().unwrap_or(&self.state)
    }

    /// The rows in which people are looked up. Check each result with [`AuthorizedView::may_see_version`].
    pub(super) fn records(&self) -> &Records {
        if self.shows_history() { &self.state } else { self.current() }
    }

    /// Checks that a record from [`AuthorizedView::records`] is also the version at this view's revision.
    pub(super) fn may_see_version(&self, person: &Person, field: &str) -> Result<(), Rejection> {
        if person.record_revision <= self.revision() {
            return Ok(());
        }
        Err(reject(ErrorReason::OperationNotPermitted, field, api::PAST_RECORD_NEEDS_HISTORY))
    }

    /// Checks that the caller may list people at this view's revision.
    pub(super) fn may_list(&self) -> Result<(), Status> {
        if self.records().revision() == self.revision() {
            return Ok(());
        }
        let detail = api::PAST_LIST_NEEDS_HISTORY;
        Err(self.refusal(&reject(ErrorReason::OperationNotPermitted, "options.consistency", detail)))
    }

    /// Moves a view of the past to the current state. It then serves an AT_LEAST read of its former revision.
    pub fn at_present(self) -> Self {
        let state = self.current().clone();
        self.access_record.set_view(state.revision(), Consistency::AtLeast, self.staleness_bound_ms);
        Self { state, now: None, served: Consistency::AtLeast, ..self }
    }
}
