//! Prepares a record for the caller. Removes the documents that the caller may not see, and converts addresses to the
//! administrative units that the caller requested: those from before or after the reorganization of July 2025.

use dancu_domain::facts;
use dancu_domain::fields::Fields;
use dancu_domain::units::Map;
use dancu_proto::registry::{Fact, PartialDate, Person, ReadOptions, UnitEdition};
use dancu_proto::store::PersonRow;
use tonic::Status;

use super::AuthorizedView;

/// Converts a person's addresses to the edition of units in the options. The registry is not changed.
pub(in crate::service) fn shown(map: &Map, mut person: Person, options: Option<&ReadOptions>) -> Person {
    map.in_edition(&mut person, options.map_or(UnitEdition::Unspecified, ReadOptions::unit_edition));
    person
}

impl AuthorizedView {
    /// The record as the caller may see it.
    pub fn shown(&self, person: Person, options: Option<&ReadOptions>) -> Person {
        shown(self.permissions.map(), self.permissions.visible(person), options)
    }

    /// See [`StateView::keeps_versions_before`](crate::raft::StateView::keeps_versions_before).
    pub fn keeps_versions_before(&self, revision: u64) -> bool {
        self.state.keeps_versions_before(revision)
    }

    /// The facts and the birth date of a person whom this view has returned.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn facts(&self, uid: u64, today: &PartialDate) -> Result<(Vec<Fact>, Option<PartialDate>), Status> {
        let read = self.state.clone().of_fields(Fields::ALL).history(uid, 0, 1, usize::MAX);
        let row = read.map_err(|error| self.failed(&error))?.0.pop().unwrap_or_default();
        let born = row.person.as_ref().and_then(|person| person.birth_date);
        Ok((facts::for_claims(self.permissions.map(), row, today), born))
    }

    /// The versions of a record: see [`StateView::history`](crate::raft::StateView::history).
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn history(
        &self,
        uid: u64,
        before_revision: u64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<(Vec<PersonRow>, bool), Status> {
        let read = self.state.history(uid, before_revision, limit, max_bytes);
        let (mut rows, more) = read.map_err(|error| self.failed(&error))?;
        self.record_shown_person(uid);
        for row in &mut rows {
            row.person = row.person.take().map(|person| self.permissions.visible(person));
        }
        Ok((rows, more))
    }
}
