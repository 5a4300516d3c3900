//! Reads change requests and their marks. Like consents, they are always read in their current state, even in a view of the past.

use dancu_domain::fields::Fields;
use dancu_domain::requests::{ChangeRequestKey, QueuedKey, RequestsOfKey};
use dancu_domain::rows::RowKey;
use dancu_proto::store::{ChangeRequestRow, OpenRequest};
use rocksdb::ReadOptions;

use super::view::StateView;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{NO_AGENCY, Table, policy_key};

#[doc(hidden)]
impl StateView {
    /// A request, by its ID.
    ///
    /// # Errors
    /// Disk failures.
    pub fn change_request(&self, id: &str) -> Result<Option<ChangeRequestRow>, StorageError> {
        Ok(self.row(&ChangeRequestKey(id))?.map(|row| *row))
    }

    /// The first `limit` IDs after `after` in any of these queues, in ascending order.
    ///
    /// # Errors
    /// Disk failures.
    pub fn queued(&self, queues: &[String], after: &str, limit: usize) -> Result<Vec<String>, StorageError> {
        let mut ids = Vec::new();
        for queue in queues {
            let key = |id: &str| policy_key(&QueuedKey { queue, id }.untyped());
            let (prefix, from) = (key(""), key(&format!("{after}\0")));
            let mut options = ReadOptions::default();
            options.set_iterate_range(rocksdb::PrefixRange(prefix.as_slice()));
            for row in self.generation.rows_from(Table::Policy, &from, options).take(limit) {
                ids.push(String::from_utf8_lossy(&row?.0[prefix.len()..]).into_owned());
            }
        }
        ids.sort_unstable();
        ids.dedup();
        ids.truncate(limit);
        Ok(ids)
    }

    /// The fields of a person that are under review. For nearly everybody, this reads no row: see `guess_filter`.
    ///
    /// # Errors
    /// Disk failures.
    pub fn under_review(&self, uid: u64) -> Result<Fields, StorageError> {
        if !self.generation.may_have_spent(NO_AGENCY, uid) {
            return Ok(Fields::NONE);
        }
        let open = self.row(&RequestsOfKey(uid))?.unwrap_or_default().requests;
        Ok(open.iter().flat_map(OpenRequest::under_review).collect())
    }
}
