//! A drill: everything is restored for once, compared with what the running cluster has at the same log entry, and thrown away.
//! The result stays in the archive, signed with the backup key, so that `dancu backup status` can show it and access to the
//! store alone is not enough to forge one.
//!
//! The restored state is sealed under a key that no file has: what a killed drill leaves on the disk cannot be read.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_runtime::machine::now_ms;
use dancu_sha256::{hex, unhex};
use serde::{Deserialize, Serialize};

use super::archive::Archive;
use super::catalog::Target;
use super::error::BackupError;
use super::keys::PublicKey;
use super::restore::{Progress, restore};
use super::source::Source;
use crate::storage::sealing::{Keyring, MasterKey, Masters};
use crate::storage::state::{Digest, StateOptions, StateStore};

/// How often it is looked whether the archive has come to the entry that is to be compared.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long.
const TIMEOUT: Duration = Duration::from_mins(5);

/// What the running cluster has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expected {
    /// After this log entry.
    pub index: u64,
    /// SHA-256 of all rows, in hexadecimal: see [`Digest::sha256`].
    pub sha256: String,
    /// The chain hash, in hexadecimal.
    pub chain_hash: String,
}

/// What came of a drill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillResult {
    /// When it ended, in milliseconds since 1970-01-01T00:00:00Z.
    pub at_ms: u64,
    /// Whether the restored state was that of the cluster.
    pub passed: bool,
    /// Why not.
    pub detail: String,
    /// The log entry after which they were compared.
    pub index: u64,
    /// The revision then.
    pub revision: u64,
    /// People then.
    pub persons: u64,
    /// How long the restore took, in seconds.
    pub seconds: u64,
}

/// As it is in the archive.
#[derive(Serialize, Deserialize)]
struct Signed {
    /// The result as text: what was signed.
    result: String,
    signature: String,
    key: String,
}

/// Restores what the cluster has into an empty folder, compares, and leaves the result in the archive.
///
/// # Errors
/// `Input` when the archive does not come to the entry in time, `Store` when the result cannot be written. What is wrong with the
/// backup is in the result.
pub async fn drill(
    source: &Source,
    folder: &Path,
    expected: &Expected,
    progress: impl FnMut(Progress),
) -> Result<DrillResult, BackupError> {
    wait_for(source.archive(), expected.index).await?;
    let begun = Instant::now();
    let found = restored(source, folder, expected.index, progress).await;
    let (detail, digest) = match found {
        Ok(digest) => (faults(source, expected, &digest), Some(digest)),
        Err(error) => (error.to_string(), None),
    };
    let result = DrillResult {
        at_ms: now_ms(),
        passed: detail.is_empty(),
        detail,
        index: expected.index,
        revision: digest.as_ref().map_or(0, |digest| digest.revision),
        persons: digest.as_ref().map_or(0, |digest| digest.persons),
        seconds: begun.elapsed().as_secs(),
    };
    write(source, &result).await?;
    Ok(result)
}

async fn wait_for(archive: &Archive, index: u64) -> Result<(), BackupError> {
    let begun = Instant::now();
    loop {
        if archive.newest().await?.is_some_and(|newest| newest.index >= index) {
            return Ok(());
        }
        if begun.elapsed() > TIMEOUT {
            return Err(BackupError::Input(format!(
                "entry {index} of the log, which the cluster has, is not in the backup after {} minutes: `dancu backup status` shows \
                 how far it is, and the log of the node that writes it why",
                TIMEOUT.as_secs() / 60
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn restored(
    source: &Source,
    folder: &Path,
    index: u64,
    progress: impl FnMut(Progress),
) -> Result<Digest, BackupError> {
    let master = MasterKey::parse("memory", &MasterKey::generate()?)?;
    let masters = Masters { current: Some(master), previous: None };
    let keyring = Keyring::open(folder, masters, 1, now_ms())?;
    let options = StateOptions { keyring, ..StateOptions::default() };
    let state = StateStore::open(folder, &options, Arc::new(()))?;
    restore(source, &state, Target::Index(index), progress).await?;
    Ok(state.digest()?)
}

/// What is wrong, in words; empty when nothing is. A damaged object is a fault also when others cover it: the next one may not be
/// covered.
fn faults(source: &Source, expected: &Expected, found: &Digest) -> String {
    let (differs, left_out) = (difference(expected, found), source.left_out());
    if !differs.is_empty() || left_out.is_empty() {
        return differs;
    }
    format!(
        "the restored state is that of the cluster, but only because others cover these damaged objects: {}",
        left_out.join(", ")
    )
}

/// What differs, in words; empty when nothing does.
fn difference(expected: &Expected, found: &Digest) -> String {
    let is_alike = found.index == Some(expected.index)
        && hex(&found.sha256) == expected.sha256
        && hex(&found.chain_hash) == expected.chain_hash;
    if is_alike {
        return String::new();
    }
    format!(
        "the restored state at entry {:?} differs from that of the cluster at entry {}",
        found.index, expected.index
    )
}

async fn write(source: &Source, result: &DrillResult) -> Result<(), BackupError> {
    let text = serde_json::to_string(result).expect("numbers and text can be written as JSON");
    let signature = hex(&source.key().sign(text.as_bytes()));
    let signed = Signed { result: text, signature, key: source.key().public().to_string() };
    let signed = serde_json::to_vec(&signed).expect("three texts can be written as JSON");
    source.archive().place().put(&format!("drills/{:015}", result.at_ms), signed).await
}

impl Archive {
    /// The result of the last drill whose signature is that of the archive's key.
    ///
    /// # Errors
    /// `Store`.
    pub async fn last_drill(&self) -> Result<Option<DrillResult>, BackupError> {
        for name in self.place().list("drills").await?.iter().rev() {
            let text = self.place().get(&format!("drills/{name}")).await?.unwrap_or_default();
            if let Some(result) = verified(&text, &self.key_id) {
                return Ok(Some(result));
            }
        }
        Ok(None)
    }
}

fn verified(text: &[u8], key_id: &str) -> Option<DrillResult> {
    let signed: Signed = serde_json::from_slice(text).ok()?;
    let key = PublicKey::parse(&signed.key).ok().filter(|key| key.id() == key_id)?;
    let is_signed = key.signed(signed.result.as_bytes(), &unhex(&signed.signature)?);
    is_signed.then(|| serde_json::from_str(&signed.result).ok()).flatten()
}
