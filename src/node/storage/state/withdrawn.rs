//! Finds consents that were withdrawn, and documents (credentials) that were suspended or revoked.
//!
//! A point-in-time recovery to an earlier time would make these consents and documents valid again. The recovery therefore uses
//! these queries to find them. It repeats the withdrawal of each consent, and reports the documents.

use dancu_proto::registry::{ConsentRecord, Credential, CredentialStatus};
use dancu_proto::store::PolicyRow;
use rocksdb::ReadOptions;

use super::tables::{CONSENTS, Row, Table, split_superseded_key};
use super::view::consent_in;
use super::{ReadError, StateStore};
use crate::storage::error::StorageError;

impl StateStore {
    /// The consents that were withdrawn at or after `at_ms`, in milliseconds since 1970-01-01T00:00:00Z.
    ///
    /// # Errors
    /// Disk failures.
    pub fn consents_withdrawn_since(&self, at_ms: u64) -> Result<Vec<ConsentRecord>, StorageError> {
        let mut withdrawn = Vec::new();
        for row in self.live().generation.rows_with(Table::Policy, CONSENTS) {
            let consent = consent_in(PolicyRow::from_value(&row?.1)?);
            withdrawn.extend(consent.filter(|consent| consent.withdrawn_at_ms >= at_ms.max(1)));
        }
        Ok(withdrawn)
    }

    /// The suspended or revoked credentials, each with its holder's uid, in all records that changed after `revision`.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn papers_out_of_force_since(&self, revision: u64) -> Result<Vec<(u64, Credential)>, ReadError> {
        let (generation, view) = (self.live().generation, self.view());
        let from = revision.saturating_add(1).to_be_bytes();
        let mut credentials = Vec::new();
        for row in generation.rows_from(Table::Superseded, &from, ReadOptions::default()) {
            let (revision, uid) = split_superseded_key(&row?.0)?;
            let person = view.person(uid)?.and_then(|row| row.person);
            // Visit each person only once, at their last change.
            let Some(person) = person.filter(|person| person.record_revision == revision) else { continue };
            let out_of_force = |credential: &Credential| {
                matches!(credential.status(), CredentialStatus::Suspended | CredentialStatus::Revoked)
            };
            credentials.extend(
                person.credentials.into_iter().filter(out_of_force).map(|credential| (uid, credential)),
            );
        }
        Ok(credentials)
    }
}
