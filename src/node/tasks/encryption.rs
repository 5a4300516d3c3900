//! The background task that rewrites this node's files with the active data key, and reports how far it is. The module
//! `storage::encryption` describes the procedure.
//!
//! A failure does not stop the node, because the files stay readable. The status reports it, and the task tries again.

pub(crate) mod next_start;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::{EncryptionState, EncryptionStatus};
use dancu_runtime::background::{self, Pace};
use dancu_runtime::config::NodeConfig;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::tasks::audit_sync;
use dancu_consensus::Consensus;
use dancu_consensus::upgrade_after;
use dancu_store::audit::Audit;
use dancu_store::storage::encryption::{self, Rewrite, Survey};
use dancu_store::storage::error::StorageError;

/// The pause when there is nothing to do, or the stores are waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The pause after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The time between two surveys while files are being rewritten, and otherwise.
const BUSY_SURVEY_INTERVAL: Duration = Duration::from_secs(2);
const IDLE_SURVEY_INTERVAL: Duration = Duration::from_mins(1);

/// A survey is followed by a pause of at least this many times its duration, because an audit trail may have a million files.
const SURVEY_PAUSE_FACTOR: u32 = 50;

/// After this time without progress, the status names a file that remains.
const STUCK_AFTER: Duration = Duration::from_mins(5);

/// What the task has found.
#[derive(Clone, Default)]
pub struct Progress(Arc<Mutex<Findings>>);

#[derive(Default)]
struct Findings {
    /// The last survey; `None` before the first one, and after one that failed.
    survey: Option<Survey>,
    problem: String,
    /// Why the node could not start again with its keys; empty if it could.
    key_problem: String,
}

/// The state of a replica's encryption.
pub fn status(consensus: &Consensus, progress: &Progress) -> EncryptionStatus {
    let keyring = consensus.state.keyring();
    let (master_key_fingerprint, data_key_created_ms) = keyring.active().unwrap_or_default();
    let described = describe(keyring.seals(), keyring.old_keys(), &progress.0.lock());
    EncryptionStatus { master_key_fingerprint, data_key_created_ms, ..described }
}

fn describe(has_master_key: bool, old_keys: usize, findings: &Findings) -> EncryptionStatus {
    let survey = findings.survey.as_ref();
    let state = match survey {
        _ if !has_master_key => EncryptionState::Off,
        None => EncryptionState::Unspecified,
        Some(survey) if survey.has_plaintext => EncryptionState::Encrypting,
        Some(survey) if old_keys > 0 || !survey.stale.is_empty() => EncryptionState::Rotating,
        Some(_) => EncryptionState::Encrypted,
    };
    let problem = if findings.key_problem.is_empty() { &findings.problem } else { &findings.key_problem };
    EncryptionStatus {
        state: state.into(),
        total_bytes: survey.map_or(0, |survey| survey.total_bytes),
        remaining_bytes: survey.map_or(0, |survey| survey.stale_bytes),
        remaining_files: survey.map_or(0, |survey| survey.stale.len() as u64),
        old_keys: u32::try_from(old_keys).unwrap_or(u32::MAX),
        problem: problem.clone(),
        ..EncryptionStatus::default()
    }
}

/// Starts the task. It ends with its owner.
pub fn start(consensus: &Arc<Consensus>, audit: Option<Arc<Audit>>, config: &NodeConfig) -> Progress {
    let progress = Progress::default();
    let task = Task {
        audit,
        progress: progress.clone(),
        consensus: Arc::downgrade(consensus),
        data: config.data_dir.clone(),
        pace: Pace::default(),
        surveyed: None,
        survey_took: Duration::ZERO,
        progressed: Instant::now(),
    };
    tokio::spawn(consensus.stopping.clone().run_until_cancelled_owned(task.run()));
    progress
}

struct Task {
    audit: Option<Arc<Audit>>,
    progress: Progress,
    consensus: Weak<Consensus>,
    data: PathBuf,
    pace: Pace,
    surveyed: Option<Instant>,
    survey_took: Duration,
    /// The last time that a step did some work, or that there was none to do.
    progressed: Instant,
}

impl Task {
    async fn run(mut self) {
        let mut pause = Duration::ZERO;
        while let Some(consensus) = upgrade_after(&self.consensus, pause).await {
            let result = self.advance(&consensus).await;
            if matches!(result, Ok(Rewrite::Done | Rewrite::Progressed)) {
                self.progressed = Instant::now();
            }
            pause = match result {
                Ok(Rewrite::Progressed) => Duration::ZERO,
                Ok(_) => POLL_INTERVAL,
                Err(_) => RETRY_INTERVAL,
            };
            let mut findings = self.progress.0.lock();
            let problem = match result {
                Err(error) => error.to_string(),
                Ok(_) if self.progressed.elapsed() > STUCK_AFTER => stuck(findings.survey.as_ref()),
                Ok(_) => String::new(),
            };
            if !problem.is_empty() && findings.problem.is_empty() && !consensus.stopping.is_cancelled() {
                tracing::warn!(problem, "files cannot be rewritten with the active data key; trying again");
            }
            findings.problem = problem;
        }
    }

    /// Surveys the files if that is due, and does one step if anything remains.
    async fn advance(&mut self, consensus: &Consensus) -> Result<Rewrite, StorageError> {
        let interval =
            if has_work(consensus, &self.progress) { BUSY_SURVEY_INTERVAL } else { IDLE_SURVEY_INTERVAL };
        if self.surveyed.is_none_or(|at| at.elapsed() >= interval.max(self.survey_took * SURVEY_PAUSE_FACTOR))
        {
            self.survey(consensus).await?;
        }
        if !has_work(consensus, &self.progress) || consensus.in_service().is_err() {
            return Ok(Rewrite::Done);
        }
        self.pace.rest().await;
        let result = self.step(consensus).await?;
        match result {
            Rewrite::Done => {
                self.survey(consensus).await?;
                tracing::info!("no file needs rewriting anymore, and the old data keys are deleted");
            }
            Rewrite::NeedsSnapshot => {
                consensus.request_snapshot().await;
            }
            Rewrite::Waiting | Rewrite::Progressed => {}
        }
        Ok(result)
    }

    async fn step(&mut self, consensus: &Consensus) -> Result<Rewrite, StorageError> {
        let (log, state, audit) = (consensus.log.clone(), consensus.state.clone(), self.audit.clone());
        let (data, mut pace) = (self.data.clone(), self.pace.clone());
        let step = move || {
            let audit = |pace: &mut Pace| match &audit {
                Some(audit) => audit.rewrite_stale(pace),
                None => audit_sync::rewrite_disabled(&data, state.files(), pace),
            };
            (encryption::step(&data, (&log, &state), audit, &mut pace), pace)
        };
        let result;
        (result, self.pace) = background::run(step).await?;
        result
    }

    async fn survey(&mut self, consensus: &Consensus) -> Result<(), StorageError> {
        let (data, files) = (self.data.clone(), consensus.state.files().clone());
        if !files.encrypts() {
            return Ok(());
        }
        let begun = Instant::now();
        let taken = background::run(move || Survey::take(&data, &files)).await?;
        self.survey_took = begun.elapsed();
        let mut findings = self.progress.0.lock();
        let survey = taken.inspect_err(|_| (findings.survey, self.surveyed) = (None, None))?;
        // A survey that may have missed a stale file proves nothing, so it is repeated.
        if survey.is_conclusive_and_clean() || !survey.stale.is_empty() {
            (findings.survey, self.surveyed) = (Some(survey), Some(Instant::now()));
        }
        Ok(())
    }
}

fn has_work(consensus: &Consensus, progress: &Progress) -> bool {
    let status = status(consensus, progress);
    status.old_keys > 0 || status.remaining_files > 0
}

fn stuck(survey: Option<&Survey>) -> String {
    let file = survey.and_then(|survey| survey.stale.first()).map(PathBuf::as_path).map(Path::display);
    let remains =
        file.map_or_else(|| "an old data key is still in use".to_owned(), |it| format!("{it} remains"));
    format!(
        "there has been no progress for {} minutes, and {remains}. The node needs a quorum, and must finish any snapshot \
         transfer and base backup first. Remove files that do not belong to dancu from the data directory",
        STUCK_AFTER.as_secs() / 60
    )
}
