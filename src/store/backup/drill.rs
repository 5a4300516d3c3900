//! Restore drills, which test a backup. A drill restores the backup into a scratch directory, compares the restored database with
//! the running cluster's database as of the same log entry, and then discards the restored copy. It also decrypts and
//! verifies the whole audit trail in the archive, without storing it.
//!
//! The outcome is stored in the backup archive, so that `dancu backup status` can show it. It is signed with the private backup
//! key, so access to the backup location alone is not enough to forge an outcome.
//!
//! The restored copy is encrypted at rest with a master key that exists only in memory. So if the drill's process is killed,
//! nobody can decrypt the files that it leaves on disk.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_proto::cluster::DigestResponse;
use dancu_runtime::machine::now_ms;
use dancu_sha256::{hex, unhex};
use serde::{Deserialize, Serialize};

use super::archive::Archive;
use super::catalog::Target;
use super::error::BackupError;
use super::keys::PublicKey;
use super::restore::{Progress, restore};
use super::source::Source;
use super::trail::{self, ClusterLogs, TrailReport};
use crate::storage::sealing::{Keyring, MasterKey, Masters};
use crate::storage::state::{Digest, StateOptions, StateStore};

/// How often to check whether the archive has reached the entry that is to be compared.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long to wait for the archive to reach that entry, and how far its audit trail may lag behind its log.
const TIMEOUT: Duration = Duration::from_mins(5);

/// The part of a cluster's digest that the deprecated [`drill`] compares.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expected {
    /// The index of the last log entry in the state.
    pub index: u64,
    /// SHA-256 of the records, in hexadecimal: see [`Digest::sha256`].
    pub sha256: String,
    /// The chain hash, in hexadecimal.
    pub chain_hash: String,
}

/// The result of a drill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillResult {
    /// When it ended, in milliseconds since 1970-01-01T00:00:00Z.
    pub at_ms: u64,
    /// Whether the drill passed: the restored state matched the cluster's, no object that it needed was damaged, and the audit trail
    /// has everything that the central nodes had at most five minutes earlier.
    pub passed: bool,
    /// Why the drill failed; empty if it passed.
    pub detail: String,
    /// The log entry after which the states were compared.
    pub index: u64,
    /// The revision after that entry.
    pub revision: u64,
    /// The number of people after that entry.
    pub persons: u64,
    /// How long the restore took, in seconds.
    pub seconds: u64,
    /// What the drill found of the audit trail; `None` if it did not get that far, or if an earlier release ran it.
    #[serde(default)]
    pub audit_trail: Option<TrailReport>,
}

/// A drill result as stored in the archive.
#[derive(Serialize, Deserialize)]
struct Signed {
    /// The result as JSON. The signature covers these exact bytes.
    result: String,
    signature: String,
    key: String,
}

/// Like [`drill_against`], but compares only the records and the chain hash.
#[deprecated = "use `drill_against`, which compares every stored row"]
pub async fn drill(
    source: &Source,
    folder: &Path,
    expected: &Expected,
    progress: impl FnMut(Progress),
) -> Result<DrillResult, BackupError> {
    let Expected { index, sha256, chain_hash } = expected.clone();
    let expected = DigestResponse { index, sha256, chain_hash, ..DigestResponse::default() };
    drill_against(source, folder, &expected, progress).await
}

/// Restores the backup into an empty directory, up to the log entry of a running node's digest. Compares the state with that
/// digest, and stores the result in the archive.
///
/// # Errors
/// `Input` if the archive does not reach the entry in time, and `Store` if the result cannot be written. A problem with the
/// backup itself is reported in the result, not as an error.
pub async fn drill_against(
    source: &Source,
    folder: &Path,
    expected: &DigestResponse,
    progress: impl FnMut(Progress),
) -> Result<DrillResult, BackupError> {
    let archived_ms = wait_for(source.archive(), expected.index).await?;
    let started = Instant::now();
    let found = restored(source, folder, expected.index, progress).await;
    let (detail, digest, audit_trail) = match found {
        Ok((digest, trail)) => {
            let mut all = vec![faults(source, expected, &digest), trail_faults(&trail, archived_ms)];
            all.retain(|fault| !fault.is_empty());
            (all.join("; "), Some(digest), Some(trail))
        }
        Err(error) => (error.to_string(), None, None),
    };
    let result = DrillResult {
        at_ms: now_ms(),
        passed: detail.is_empty(),
        detail,
        index: expected.index,
        revision: digest.as_ref().map_or(0, |digest| digest.revision),
        persons: digest.as_ref().map_or(0, |digest| digest.persons),
        seconds: started.elapsed().as_secs(),
        audit_trail,
    };
    write(source, &result).await?;
    Ok(result)
}

/// Waits until the archive has an entry, and returns the time up to which it has the log.
async fn wait_for(archive: &Archive, index: u64) -> Result<u64, BackupError> {
    let started = Instant::now();
    loop {
        if let Some(newest) = archive.newest().await?.filter(|newest| newest.index >= index) {
            return Ok(newest.at_ms);
        }
        if started.elapsed() > TIMEOUT {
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
) -> Result<(Digest, TrailReport), BackupError> {
    let master = MasterKey::parse("memory", &MasterKey::generate()?)?;
    let masters = Masters { current: Some(master), previous: None };
    let keyring = Keyring::open(folder, masters, 1, now_ms())?;
    let options = StateOptions { keyring, ..StateOptions::default() };
    let state = StateStore::open(folder, &options, Arc::new(()))?;
    let restored = restore(source, &state, Target::Index(index), progress).await?;
    Ok((state.digest()?, trail::verify(source, &ClusterLogs::of(&state, &restored)?).await?))
}

/// Describes why the audit trail fails the drill; empty if it passes.
fn trail_faults(trail: &TrailReport, archived_ms: u64) -> String {
    let lag = Duration::from_millis(archived_ms.saturating_sub(trail.newest_ms.unwrap_or(0)));
    match (trail.problems.as_slice(), trail.missing.as_slice()) {
        ([], []) if lag > TIMEOUT && !trail.is_absent() => {
            "the audit trail in the backup is out of date".to_owned()
        }
        ([], []) => String::new(),
        ([], _) => "the backup lacks a part of the audit trail".to_owned(),
        (problems, _) => format!("the audit trail in the backup is damaged: {}", problems.join("; ")),
    }
}

/// Describes why the drill failed; empty if it passed. A damaged object fails the drill even if other objects made up for it,
/// because the next damaged object may have no substitute.
fn faults(source: &Source, expected: &DigestResponse, found: &Digest) -> String {
    let (differs, left_out) = (difference(expected, found), source.left_out());
    if differs.is_empty() && left_out.is_empty() && !source.unreadable().is_empty() {
        return format!(
            "the store did not deliver these objects, so they were not checked: {}",
            source.unreadable().join(", ")
        );
    }
    if !differs.is_empty() || left_out.is_empty() {
        return differs;
    }
    format!(
        "the restored state is that of the cluster, but only because others cover these damaged objects: {}",
        left_out.join(", ")
    )
}

/// Describes how the restored state differs from the expected one; empty if they match.
fn difference(expected: &DigestResponse, found: &Digest) -> String {
    let is_equal = found.index == Some(expected.index)
        && hex(&found.sha256) == expected.sha256
        && hex(&found.chain_hash) == expected.chain_hash
        // A node of release 0.6.0 or earlier does not compute it.
        && (expected.state_sha256.is_empty() || hex(&found.state_sha256) == expected.state_sha256);
    if is_equal {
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
    /// The result of the latest drill that has a valid signature by the archive's key.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn audit_trail_that_is_no_longer_archived_fails_the_drill() {
        let trail = TrailReport { newest_ms: Some(1000), ..TrailReport::default() };
        assert_eq!(
            [0, 301_000, 301_001].map(|at_ms| trail_faults(&trail, at_ms).is_empty()),
            [true, true, false]
        );
        assert_eq!(trail_faults(&TrailReport::default(), u64::MAX), "", "a backup of an earlier release");
    }
}
