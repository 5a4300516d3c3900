//! Reads and writes typed rows in a decision.

use dancu_proto::store::PolicyRow;

use super::{Effect, View};
use crate::rows::RowKey;

/// What a decision does with a [`RowKey`].
pub(crate) trait RowAccess: RowKey {
    /// Reads the row during a decision.
    fn read<V: View>(&self, view: &V) -> Result<Option<Self::Value>, V::Error> {
        self.read_with(|key| Ok(view.policy_row(key)?.and_then(|stored| stored.row)))
    }

    /// The effect that writes the row.
    fn put(&self, value: Self::Value) -> Effect {
        let (key, row) = self.entry(value);
        Effect::PutPolicy { key, row: PolicyRow { row: Some(row) } }
    }

    /// The effect that writes the row, or deletes it.
    fn set(&self, value: Option<Self::Value>) -> Effect {
        match value {
            Some(value) => self.put(value),
            None => Effect::PutPolicy { key: self.untyped(), row: PolicyRow { row: None } },
        }
    }
}

impl<K: RowKey> RowAccess for K {}
