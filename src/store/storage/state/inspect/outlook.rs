//! Predicts what the state of a stopped node will be once its whole log is applied, without changing anything.

use std::path::Path;
use std::sync::Arc;

use dancu_domain::policy::keys::RecoveryKey;
use dancu_domain::policy::{Policies, PolicyKey};
use dancu_domain::rows::RowKey;
use dancu_proto::store::command::Op;
use dancu_proto::store::entry::Payload;
use dancu_proto::store::row_change::Change;
use dancu_proto::store::{Applied, Batch, Changes, Entry, PolicyRow};
use prost::{DecodeError, Message};
use serde::{Deserialize, Serialize};

use crate::storage::error::StorageError;
use crate::storage::sealing::Keyring;
use crate::storage::state::database::generation::{live_path, read_only};
use crate::storage::state::tables::{Table, decode_as, policy_key};

/// The facts about a node that decide whether to recover from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outlook {
    /// The last revision. Entries from before cluster version 2 do not state theirs, so it may then be too low.
    pub revision: u64,
    /// The time of the last write, in milliseconds since 1970-01-01T00:00:00Z.
    pub last_write_ms: u64,
    /// True if the node's cluster is a restore or a recovery that was not confirmed.
    pub awaits_confirmation: bool,
}

impl Outlook {
    /// Describes the state on disk, which is at `applied`. The recovery is looked up only if the cluster `has_predecessor`.
    ///
    /// # Errors
    /// As [`look_with`](crate::storage::state::look_with).
    pub fn read(
        data: &Path,
        keyring: &Arc<Keyring>,
        applied: &Applied,
        has_predecessor: bool,
    ) -> Result<Self, StorageError> {
        let mut outlook =
            Self { revision: applied.revision, last_write_ms: applied.time_ms, awaits_confirmation: false };
        let Some(path) = live_path(data)?.filter(|_| has_predecessor) else { return Ok(outlook) };
        let key = policy_key(&PolicyKey::Recovery);
        if let Some(stored) = read_only(&path, keyring, Table::Policy)?(&key)? {
            outlook.set_recovery(&keyring.open_value(
                Table::Policy.name(),
                &Table::Policy.place(&key),
                &stored,
            )?)?;
        }
        Ok(outlook)
    }

    /// Adds the next entry of the log.
    ///
    /// # Errors
    /// `Corrupt` if it cannot be decoded.
    pub fn include(&mut self, entry: Entry) -> Result<(), StorageError> {
        let corrupt = |error: DecodeError| StorageError::corrupt("an entry of the log", error.to_string());
        match entry.payload {
            Some(Payload::Changes(bytes)) => {
                let (changes, key) =
                    (Changes::decode(bytes).map_err(corrupt)?, policy_key(&PolicyKey::Recovery));
                let counters = changes.counters.unwrap_or_default();
                (self.revision, self.last_write_ms) = (counters.revision, counters.time_ms);
                for row in
                    changes.rows.iter().filter(|row| row.table == Table::Policy as u32 && row.key == key)
                {
                    if let Some(Change::Value(value)) = &row.change {
                        self.set_recovery(value)?;
                    }
                }
            }
            Some(Payload::Batch(bytes)) => {
                let batch = Batch::decode(bytes).map_err(corrupt)?;
                self.last_write_ms = self.last_write_ms.max(batch.proposed_at_ms);
                for command in batch.commands {
                    match command.op {
                        Some(Op::BeginCluster(_)) => self.awaits_confirmation = true,
                        Some(Op::ConfirmRecovery(_)) => self.awaits_confirmation = false,
                        _ => {}
                    }
                }
            }
            Some(Payload::Blank(_) | Payload::Membership(_)) | None => {}
        }
        Ok(())
    }

    fn set_recovery(&mut self, row: &[u8]) -> Result<(), StorageError> {
        let recovery = RecoveryKey::to_row(decode_as::<RecoveryKey>(row)?);
        self.awaits_confirmation =
            Policies::default().with(&PolicyRow { row: Some(recovery) }).awaits_confirmation();
        Ok(())
    }
}
