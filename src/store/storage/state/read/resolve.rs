//! Resolves a lookup key to the person who had it at the revision being read. The `alias` table maps keys to uids, the internal
//! ids of records. A *merge* combines two records of the same person, and moves the keys of one to the other, which survives.
//!
//! - A personal id has one alias row, which lists the uid that has the id now and those that had it before merges. The id
//!   resolves to whichever of these records had it at that revision.
//! - An old ID card (CMND) number has one alias row for each past or present holder. It resolves to the holder at that revision.
//!   If the number had several holders at that revision, the result is ambiguous.
//! - A document (credential) number is stored and resolved in the same way.
//! - A uid needs no alias row. It resolves to its own record or, if that record had been merged by then, to the surviving record.
//!
//! A number moves to another record only in a merge, and moves back only if the merge is annulled. The merged record does not
//! change between the merge and its annulment. The one exception is a vehicle registration, which can pass to a new owner.
//!
//! History compaction, which deletes old record versions, does not affect how a key resolves. It keeps the two things that show
//! which record a key identified before a merge: the merged record's alias row (marked `HolderRow.handed_on`), and a personal
//! id's list of earlier uids.

use std::collections::BTreeSet;
use std::iter;

use dancu_domain::command::Alias;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{KeyResolution, Person, PersonKey};
use dancu_proto::store::PersonRow;

use super::view::{ReadError, StateView};
use crate::storage::error::StorageError;
use crate::storage::state::tables::{Table, record};

/// The result of resolving a key.
#[derive(Debug)]
pub enum Resolved {
    /// One person.
    Found {
        /// The record at the view's revision.
        row: Box<PersonRow>,
        /// Whether the key was a canceled number, or named a merged record.
        resolution: KeyResolution,
    },
    /// No person.
    NotFound,
    /// Several people hold this CMND number.
    Ambiguous,
}

impl Resolved {
    fn found(row: Box<PersonRow>, resolution: KeyResolution) -> Self {
        Self::Found { row, resolution }
    }
}

impl StateView {
    /// Finds the person that a key identifies. An unset key identifies nobody.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn resolve(&self, key: &PersonKey) -> Result<Resolved, ReadError> {
        match &key.key {
            // The caller has already replaced a token with its uid. See `domain::policy`.
            None | Some(Key::Token(_)) => Ok(Resolved::NotFound),
            Some(Key::PersonUid(uid)) => self.resolve_uid(*uid),
            Some(Key::PersonalId(number)) => self.resolve_personal_id(number),
            Some(Key::OldIdNumber(number)) => self.resolve_alias(&Alias::OldId(number.clone())),
            Some(Key::Credential(key)) => {
                self.resolve_alias(&Alias::Credential { kind: key.r#type, number: key.number.clone() })
            }
        }
    }

    fn resolve_uid(&self, uid: u64) -> Result<Resolved, ReadError> {
        let Some(row) = self.boxed_person(uid)? else { return Ok(Resolved::NotFound) };
        let row = self.survivor(row)?;
        let merged_from = if record(&row)?.uid == uid { 0 } else { uid };
        Ok(Resolved::found(row, KeyResolution { merged_from, ..KeyResolution::default() }))
    }

    /// Follows merges as of this view: returns the record itself, or the record that it was ultimately merged into.
    fn survivor(&self, mut row: Box<PersonRow>) -> Result<Box<PersonRow>, ReadError> {
        let lost = || {
            StorageError::corrupt(Table::Person.row(), "it is missing although a record was merged into it")
        };
        // A record is merged only once and into a record in use, so the loop ends.
        while let uid @ 1.. = record(&row)?.merged_into {
            row = self.boxed_person(uid)?.ok_or_else(lost)?;
        }
        Ok(row)
    }

    fn resolve_personal_id(&self, number: &str) -> Result<Resolved, ReadError> {
        let Some(alias) = self.generation.personal_id(number)? else { return Ok(Resolved::NotFound) };
        // Search from the newest holder to the oldest, because some merges may have happened after this view.
        let earlier = alias.earlier_uids.iter().rev().copied();
        for uid in iter::once(alias.person_uid).chain(earlier) {
            let Some(row) = self.boxed_person(uid)? else { continue };
            let Some(mut resolution) = held(record(&row)?, number) else { continue };
            let first = alias.earlier_uids.first().copied().unwrap_or(uid);
            resolution.merged_from = if first == uid { 0 } else { first };
            return Ok(Resolved::found(row, resolution));
        }
        Ok(Resolved::NotFound)
    }

    fn resolve_alias(&self, alias: &Alias) -> Result<Resolved, ReadError> {
        // Two are enough to detect ambiguity.
        let mut holders = self.holders(alias, 2)?;
        Ok(match (holders.len(), holders.pop()) {
            (1, Some(row)) => {
                let merged_from = self.handed_on(alias, record(&row)?.uid)?;
                Resolved::found(Box::new(row), KeyResolution { merged_from, ..KeyResolution::default() })
            }
            (_, Some(_)) => Resolved::Ambiguous,
            (_, None) => Resolved::NotFound,
        })
    }

    /// The uids of the records that were merged into this person's record, as far as a transferred number links them.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn merged_into(&self, person: &Person) -> Result<Vec<u64>, ReadError> {
        let mut earlier = BTreeSet::new();
        let numbers = iter::once(&person.personal_id).chain(&person.cancelled_personal_ids);
        for number in numbers.filter(|number| !number.is_empty()) {
            let alias = self.generation.personal_id(number)?;
            earlier.extend(alias.into_iter().flat_map(|alias| alias.earlier_uids));
        }
        let old_ids = person.old_id_numbers.iter().cloned().map(Alias::OldId);
        let credentials = person.credentials.iter();
        let credentials = credentials.map(|credential| Alias::Credential {
            kind: credential.r#type,
            number: credential.number.clone(),
        });
        for alias in old_ids.chain(credentials) {
            for (uid, row) in self.holder_rows(&alias)? {
                earlier.extend(Some(uid).filter(|_| row.handed_on));
            }
        }
        let mut merged = Vec::new();
        for uid in earlier.into_iter().filter(|uid| *uid != person.uid) {
            // It may have been merged into another record.
            let Some(row) = self.boxed_person(uid)? else { continue };
            if record(&*self.survivor(row)?)?.uid == person.uid {
                merged.push(uid);
            }
        }
        Ok(merged)
    }

    /// The uid of the record from which a merge transferred the alias to `holder`, as of this view. Returns the earliest if there
    /// are several, and 0 if there is none.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn handed_on(&self, alias: &Alias, holder: u64) -> Result<u64, ReadError> {
        let mut merged_into_it = Vec::new();
        for (uid, row) in self.holder_rows(alias)? {
            if !row.handed_on {
                continue;
            }
            let Some(merged) = self.boxed_person(uid)? else { continue };
            let merged_at = record(&merged)?.record_revision;
            if uid != holder && record(&*self.survivor(merged)?)?.uid == holder {
                merged_into_it.push((merged_at, uid));
            }
        }
        Ok(merged_into_it.into_iter().min().map_or(0, |(_, uid)| uid))
    }
}

/// How a personal id resolves to a record that has it or had it.
fn held(person: &Person, number: &str) -> Option<KeyResolution> {
    if person.personal_id == number {
        return Some(KeyResolution::default());
    }
    let superseded_by = person.personal_id.clone();
    let cancelled = person.cancelled_personal_ids.iter().any(|cancelled| cancelled == number);
    cancelled.then_some(KeyResolution { cancelled, superseded_by, ..KeyResolution::default() })
}
