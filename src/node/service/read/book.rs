//! Reads the register books.
//!
//! An office always gets the numbers of its own entries, the dates that it recorded, and whether an act has been annulled. An entry names
//! a person only if the caller could also find the act in that person's history.

use dancu_domain::book::{self, Index};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{CivilAct, WriteKind};
use tonic::Status;

use super::AuthorizedView;
use crate::raft::Resolved;

impl AuthorizedView {
    /// The first `limit` stored entries of some indexes after a position, each with its position. Blocks.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn stored_acts(
        &self,
        indexes: &[Index<'_>],
        after: &str,
        limit: usize,
    ) -> Result<Vec<(String, CivilAct)>, Status> {
        let mut acts = std::collections::BTreeMap::new();
        for index in indexes {
            acts.extend(self.state.acts(*index, after, limit).map_err(|error| self.failed(&error))?);
        }
        Ok(acts.into_iter().take(limit).collect())
    }

    /// A stored entry as the caller gets it. Call [`AuthorizedView::record_shown_person`] for each person in the response. Blocks.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn act(&self, mut act: CivilAct) -> Result<CivilAct, Status> {
        for uid in std::mem::take(&mut act.person_uids) {
            let resolved =
                self.state.resolve(&Key::PersonUid(uid).into()).map_err(|error| self.failed(&error))?;
            let Resolved::Found { row, .. } = resolved else { continue };
            let Some(person) = row.person else { continue };
            let newest = self
                .state
                .history(person.uid, 0, 1, usize::MAX)
                .map_err(|error| self.failed(&error))?
                .0
                .pop();
            let state = book::state(act.kind(), act.revision, &newest.unwrap_or_default().facts);
            act.annulled |= state.as_ref().is_some_and(|state| state.is_annulled);
            act.annulled |= act.kind() == WriteKind::Birth && person.uid != uid;
            if (state.is_some() || !book::has_fact(act.kind()))
                && self.check_access(&person, "")?.is_ok()
                && !self.redaction(person.uid)?.is_active()
            {
                act.on = if act.kind() == WriteKind::Birth {
                    person.birth_date
                } else {
                    state.and_then(|state| state.on)
                };
                act.person_uids.push(person.uid);
            }
        }
        Ok(CivilAct { agency_name: self.agency_name(&act.agency_id), ..act })
    }
}
