//! Reads the register books.
//!
//! An office gets its own entries whole, wherever their people live now. Another office's entry names only the people to whom the caller
//! has access. Protections apply to both: see `Records::book_entry`.

use dancu_domain::book::Index;
use dancu_proto::registry::CivilAct;
use dancu_proto::registry::person_key::Key;
use tonic::Status;

use super::AuthorizedView;
use crate::raft::Resolved;

impl AuthorizedView {
    /// The first `limit` rows of some indexes after a position, each with its position. Blocks.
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

    /// The entry to which a row of an index leads, for counting. Blocks.
    pub fn counted_act(&self, row: &CivilAct) -> Result<CivilAct, Status> {
        self.state.book_entry(row).map_err(|error| self.failed(&error))
    }

    /// The entry to which a row of an index leads, as an office gets it. Also returns the uids of the people whom it names: call
    /// [`AuthorizedView::record_shown_person`] for each if the entry is in the response. Blocks.
    pub fn act(&self, row: &CivilAct, office: &str) -> Result<(CivilAct, Vec<u64>), Status> {
        let mut act = self.counted_act(row)?;
        // A consent covers one person, and no book.
        let is_kept = act.agency_id == office || self.permissions.succeeds(&act.agency_id);
        let is_own = is_kept && !self.permissions.relies_on_consent();
        let subjects = std::mem::take(&mut act.person_uids);

        let mut named = Vec::new();
        for mut party in std::mem::take(&mut act.parties) {
            let registered_as = party.person_uid;
            let (uid, has_access) = self.party(registered_as)?;
            if has_access && subjects.contains(&registered_as) && !act.person_uids.contains(&uid) {
                act.person_uids.push(uid);
            }
            // The record of a person whom the caller reads has the relatives who have no record.
            if is_own || has_access || (registered_as == 0 && !act.person_uids.is_empty()) {
                named.extend((uid != 0).then_some(uid));
                party.person_uid = if has_access { uid } else { 0 };
                act.parties.push(party);
            }
        }

        if !is_own {
            act.notes.clear();
        }
        act.agency_name = self.agency_name(&act.agency_id);
        Ok((act, named))
    }

    /// The uid to which a party's uid leads now, or 0, and whether the caller has access to that record.
    fn party(&self, uid: u64) -> Result<(u64, bool), Status> {
        if uid == 0 {
            return Ok((0, false));
        }
        let resolved =
            self.state.resolve(&Key::PersonUid(uid).into()).map_err(|error| self.failed(&error))?;
        let Resolved::Found { row, .. } = resolved else { return Ok((0, false)) };
        let person = row.person.unwrap_or_default();
        Ok((person.uid, self.check_access(&person, "")?.is_ok()))
    }
}
