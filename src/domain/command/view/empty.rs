//! A read-only view of an empty registry. With this view, the rules for adding a person run without reading any stored record.

use std::convert::Infallible;
use std::sync::Arc;

use dancu_proto::store::{AuditLogRow, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow};

use super::{Alias, View};
use crate::policy::{Policies, PolicyKey};

/// A [`View`] of empty tables.
pub struct Nobody;

impl View for Nobody {
    type Error = Infallible;

    fn person(&self, _: u64) -> Result<Option<Arc<PersonRow>>, Infallible> {
        Ok(None)
    }

    fn version_before(&self, _: u64, _: u64) -> Result<Option<Arc<PersonRow>>, Infallible> {
        Ok(None)
    }

    fn personal_id(&self, _: &str) -> Result<Option<PersonalIdRow>, Infallible> {
        Ok(None)
    }

    fn holders(&self, _: &Alias, _: usize) -> Result<Vec<u64>, Infallible> {
        Ok(Vec::new())
    }

    fn node(&self, _: u64) -> Result<Option<NodeRow>, Infallible> {
        Ok(None)
    }

    fn audit_log(&self, _: u64) -> Result<Option<AuditLogRow>, Infallible> {
        Ok(None)
    }

    fn policy_row(&self, _: &PolicyKey) -> Result<Option<PolicyRow>, Infallible> {
        Ok(None)
    }

    fn policies(&self) -> Arc<Policies> {
        Arc::default()
    }

    fn receipt_keys(&self, _: u64) -> Result<Option<ReceiptKeysRow>, Infallible> {
        Ok(None)
    }

    fn live_node_named(&self, _: &str) -> Result<Option<u64>, Infallible> {
        Ok(None)
    }
}
