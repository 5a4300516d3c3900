//! Prepares a record for the caller. Removes the documents that the caller may not see, and converts addresses to the
//! administrative units that the caller requested: those from before or after the reorganization of July 2025.

use dancu_domain::units;
use dancu_proto::registry::{Person, ReadOptions, UnitEdition};
use dancu_proto::store::PersonRow;
use tonic::Status;

use super::LicensedView;

/// Converts a person's addresses to the edition of units in the options. The registry is not changed.
pub(in crate::service) fn shown(mut person: Person, options: Option<&ReadOptions>) -> Person {
    units::in_edition(&mut person, options.map_or(UnitEdition::Unspecified, ReadOptions::unit_edition));
    person
}

impl LicensedView {
    /// The record as the caller may see it.
    pub fn shown(&self, person: Person, options: Option<&ReadOptions>) -> Person {
        shown(self.licence.visible(person), options)
    }

    /// The versions of a record: see [`StateView::history`](crate::raft::StateView::history).
    ///
    /// # Errors
    /// See [`LicensedView::failed`].
    pub fn history(
        &self,
        uid: u64,
        before_revision: u64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<(Vec<PersonRow>, bool), Status> {
        self.access_record.add_person(uid, 0);
        let read = self.state.history(uid, before_revision, limit, max_bytes);
        let (mut rows, more) = read.map_err(|error| self.failed(&error))?;
        for row in &mut rows {
            row.person = row.person.take().map(|person| self.licence.visible(person));
        }
        Ok((rows, more))
    }
}
