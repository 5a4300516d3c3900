//! `dancu backup`: generates backup keys, shows the status of a backup, and runs restore drills. A drill is a test restore whose
//! result is compared with the running cluster.
//!
//! The nodes themselves write the backup, as configured in the `[backup]` section of their configuration.

pub mod trail;

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::now_ms;
use dancu_store::backup::{
    Archive, BackupError, Complaint, DrillResult, Overview, Place, PrivateKey, Progress, Range, Source,
    TrailReport,
};
use dancu_store::storage::error::StorageError;
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::failure::file_failure;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, bar_style, grouped, table, yes_or_no};
use dancu_ui::time::{self, ago};
use futures::future::try_join_all;
use indicatif::ProgressBar;
use serde_json::{Value, json};

use crate::m;

/// Age of the latest recovery point at which a backup counts as stale. It is higher than the thresholds of the node and of the
/// alert, because this machine's clock may be skewed.
const STALE_AFTER_MS: u64 = 300_000;

/// What the status is based on.
const CHECKED: &str = "object names, sizes of base backup files and audit objects, and log segments that a node reported as truncated. No content was \
                       read: only `dancu backup drill` proves that a restore works";

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Generate a key pair: the private key is needed for restoring and must not be on any node; the public key goes into
    /// the nodes' configuration
    Key {
        /// The file for the private key; it must not exist yet
        file: PathBuf,
    },
    /// Show which points in time can be restored, how much of the audit trail is backed up, any problems with the backup, and the last restore drill
    ///
    /// Exit codes: 0 if the backup is healthy; 1 if nothing can be restored, there is a gap, the newest changes are missing,
    /// the backup is older than five minutes, a part of the audit trail is missing, or the last drill failed.
    Status {
        #[command(flatten)]
        from: Location,
    },
    /// Restore the backup into a temporary directory, compare it with the running cluster, verify the audit trail, and
    /// record the result in the backup
    ///
    /// Run it regularly on a separate machine. Exit codes: 0 if they are equal and the audit trail is intact; 1 if not.
    Drill {
        #[command(flatten)]
        connect: Box<Connect>,
        #[command(flatten)]
        from: Location,
        #[command(flatten)]
        opener: Opener,
        /// Directory for the temporary restore, with enough disk space for the registry
        #[arg(long, default_value = ".")]
        scratch: PathBuf,
    },
}

/// The location of a backup.
#[derive(clap::Args)]
#[group(required = true, multiple = false)]
pub struct Location {
    /// Location of the backup: a directory, or s3://BUCKET/PREFIX
    from: Option<String>,
    /// Configuration file of a node that writes the backup
    #[arg(long, short)]
    config: Option<PathBuf>,
}

impl Location {
    /// Returns the age, in milliseconds, at which the backup counts as stale. It is higher if the node archives its log less
    /// often.
    fn stale_after_ms(&self) -> u64 {
        let config = self.config.as_ref().and_then(|file| NodeConfig::load(file).ok());
        config.map_or(STALE_AFTER_MS, |config| STALE_AFTER_MS.max(config.backup.log_every_ms * 3))
    }

    /// Opens the backup location.
    ///
    /// # Errors
    /// If no location is configured, or it cannot be opened.
    pub fn place(&self) -> Result<Place, Failure> {
        let from = match (&self.from, &self.config) {
            (Some(from), _) => Some(from.clone()),
            (None, Some(file)) => {
                NodeConfig::load(file).map_err(|error| Failure::Input(localize(error.message())))?.backup.to
            }
            (None, None) => None,
        };
        let from =
            from.ok_or_else(|| Failure::Input("the configuration does not set backup.to".to_owned()))?;
        Place::open(&from).map_err(failure)
    }
}

/// The options that decrypt a backup.
#[derive(clap::Args)]
pub struct Opener {
    /// The file with the backup's private key
    #[arg(long)]
    key: PathBuf,
    /// Id of the cluster, if the location has backups of several clusters
    #[arg(long, value_name = "ID")]
    pub cluster: Option<String>,
}

impl Opener {
    /// Reads the private key.
    ///
    /// # Errors
    /// If the file cannot be read or does not contain a key.
    pub fn key(&self) -> Result<PrivateKey, Failure> {
        read_key(&self.key)
    }

    /// Finds the archive that the key can decrypt. Of several, it selects that of the running cluster, unless `--cluster` is given.
    async fn source(&self, place: &Place, connect: &Connect) -> Result<Source, Failure> {
        let all = Source::all(place, self.key()?).await.map_err(failure)?;
        let cluster = match &self.cluster {
            None => connect.client()?.status(true).await?.cluster_id,
            Some(cluster) => cluster.clone(),
        };
        if all.iter().all(|source| source.archive().cluster_id != cluster) {
            let place = place.shown();
            return Err(Failure::Input(format!(
                "{place} holds no backup of cluster {cluster} that this key opens. `dancu backup status` shows each backup's key"
            )));
        }
        Source::one(all, Some(&cluster)).map_err(failure)
    }
}

/// Reads the private key of a backup.
pub(crate) fn read_key(path: &std::path::Path) -> Result<PrivateKey, Failure> {
    let text = std::fs::read_to_string(path).map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied => {
                let error = "only its owner has access. Run this command as root: the files that it creates belong to the owner \
                             of the data directory";
                Failure::Input(localize(m::FileUnreadable { path: path.display(), error }))
            }
            _ => file_failure("read", path, &error),
        })?;
    let key = PrivateKey::parse(&text);
    key.map_err(|error| Failure::Input(format!("{}: {error}", path.display())))
}

/// Maps a backup error to an exit code and a message.
pub fn failure(error: BackupError) -> Failure {
    match error {
        BackupError::Input(text) => Failure::Input(text),
        BackupError::Storage(StorageError::Keys { .. }) => Failure::Input(error.to_string()),
        BackupError::Store { .. } => Failure::Unavailable(format!(
            "{error}. The backup itself may be intact: restore access to the store, and run the command again"
        )),
        error => Failure::Fault(error.to_string()),
    }
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Key { file } => key(&file, output),
        Command::Status { from } => status(&from.place()?, from.stale_after_ms(), output).await,
        Command::Drill { connect, from, opener, scratch } => {
            let place = from.place()?;
            let source = opener.source(&place, &connect).await?;
            // This is only a hint, so a problem with another archive must not prevent the drill.
            if let Ok(Some(key)) = source.archive().newer_key(&place).await {
                dancu_ui::errln!("{}", localize(m::BackupNewerKey { key }));
            }
            drill(&connect, &source, &scratch, output).await
        }
    }
}

fn key(file: &Path, output: &Output) -> Result<ExitCode, Failure> {
    let private = PrivateKey::generate().map_err(failure)?;
    let public = PrivateKey::parse(&private).map_err(failure)?.public().to_string();
    let text = format!(
        "# The private key of a backup. Anyone with this key and the backup can read the whole registry; without it the backup is \
         lost.\n# Keep it off the nodes, in two places, for example on paper.\n{private}\n"
    );
    let made = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    let written = made.and_then(|mut made| made.write_all(text.as_bytes()).and_then(|()| made.sync_all()));
    let written = written.and_then(|()| dancu_files::sync_directory(dancu_files::parent_of(file)));
    written.map_err(|error| file_failure("write", file, &error))?;
    output.result(
        || json!({ "private_key_file": file, "public_key": public }),
        || {
            format!(
                "The private key is in {}. Move it off this machine.\nThe public key, for the nodes that write the backup:\n\
                 \n[backup]\nkey = \"{public}\"",
                file.display()
            )
        },
    )
}

/// The status of one archive.
struct ArchiveStatus {
    archive: Archive,
    ranges: Vec<Range>,
    /// The time up to which everything was archived.
    newest_ms: Option<u64>,
    /// The archive that continues this one, if this one is closed.
    continued_by: Option<Overview>,
    is_test_copy: bool,
    problems: Vec<String>,
    trail: TrailReport,
    drill: Option<DrillResult>,
}

impl ArchiveStatus {
    async fn read(
        archive: Archive,
        own: &Overview,
        all: &[Overview],
        stale_after_ms: u64,
    ) -> Result<Self, Failure> {
        let (survey, drill) =
            (archive.survey().await.map_err(failure)?, archive.last_drill().await.map_err(failure)?);
        let newest_ms = survey.catalog.newest.map(|(_, at_ms)| at_ms);
        let trail = archive.trail().await.map_err(failure)?;
        let mut complaints = survey.complaints(now_ms(), stale_after_ms);
        let is_old = complaints.iter().any(|complaint| matches!(complaint, Complaint::Old(_)));
        let began_later = |next: &Overview| next.confirmed_at_ms > Some(own.alive_ms);
        let continued_by = own.successor(all).filter(|next| is_old || began_later(next)).cloned();
        if continued_by.is_some() {
            // A closed archive gets neither new entries nor a first base. Its damage still counts.
            complaints.retain(|complaint| !matches!(complaint, Complaint::Old(_) | Complaint::Nothing));
        }
        let mut problems: Vec<_> = complaints.iter().map(complaint_text).collect();
        if let Some(base) = survey.catalog.bases.last() {
            problems.extend(archive.probe(*base).await.err().map(|error| error.to_string()));
        }
        // The successor of a closed archive has the whole audit trail.
        if continued_by.is_none() {
            // If the whole backup is stale, one problem says so.
            problems.extend(trail::complaints(&trail, newest_ms.unwrap_or(0).saturating_sub(stale_after_ms)));
        }
        let (ranges, is_test_copy) = (survey.catalog.ranges(), own.is_test_copy(all));
        Ok(Self { archive, ranges, newest_ms, continued_by, is_test_copy, problems, trail, drill })
    }

    /// A failed drill of a closed archive does not count, because it cannot be repeated.
    fn is_healthy(&self) -> bool {
        self.problems.is_empty()
            && (self.continued_by.is_some() || self.drill.as_ref().is_none_or(|drill| drill.passed))
    }
}

async fn status(place: &Place, stale_after_ms: u64, output: &Output) -> Result<ExitCode, Failure> {
    let archives = Archive::all(place).await.map_err(failure)?;
    let overviews = try_join_all(archives.iter().map(Overview::read)).await.map_err(failure)?;
    let mut all = Vec::new();
    for (archive, own) in archives.into_iter().zip(&overviews) {
        all.push(ArchiveStatus::read(archive, own, &overviews, stale_after_ms).await?);
    }
    if all.is_empty() {
        return Err(Failure::Negative(format!("{} holds no backup", place.shown())));
    }
    let is_healthy = all.iter().all(ArchiveStatus::is_healthy);
    output.result(
        || all.iter().map(status_json).collect(),
        || all.iter().map(status_text).collect::<Vec<_>>().join("\n\n"),
    )?;
    Ok(yes_or_no(is_healthy))
}

fn status_json(status: &ArchiveStatus) -> Value {
    let point = |point: dancu_store::backup::Point| json!({ "index": point.index, "revision": point.revision, "at": time::utc(point.at_ms) });
    let ranges =
        status.ranges.iter().map(|range| json!({ "from": point(range.from), "to": point(range.to) }));
    json!({
        "cluster_id": status.archive.cluster_id,
        "key_id": status.archive.key_id,
        "restorable": ranges.collect::<Vec<_>>(),
        "newest_at": status.newest_ms.map(time::utc),
        "continued_by_key_id": status.continued_by.as_ref().map(|next| &next.key_id),
        "continued_by_cluster_id": status.continued_by.as_ref().map(|next| &next.cluster_id),
        "test_copy": status.is_test_copy,
        "problems": status.problems,
        "audit_trail": trail::as_json(&status.trail),
        "last_drill": status.drill.as_ref().map(drill_json),
    })
}

fn drill_json(drill: &DrillResult) -> Value {
    let mut value = json!(drill);
    value["audit_trail"] = json!(drill.audit_trail.as_ref().map(trail::as_json));
    value
}

/// Describes a problem and how to fix it.
fn complaint_text(complaint: &Complaint) -> String {
    match complaint {
        Complaint::Nothing => {
            "nothing can be restored: no base backup is complete yet. The log of the node that writes the backup shows its progress"
                .to_owned()
        }
        Complaint::Gap(gap) => {
            let (from, to) = (time::local(gap.from.at_ms), time::local(gap.to.at_ms));
            format!("no point in time between {from} and {to} can be restored: the log was purged before it was archived, or the store lost objects")
        }
        Complaint::EndMissing(point) => format!(
            "nothing after {} can be restored, although later changes were archived: a new base backup is in progress, or a \
             segment is missing. `dancu cluster status` shows the progress of the base backup",
            time::local(point.at_ms)
        ),
        Complaint::BaseIncomplete(base) => format!(
            "the base backup of {} has lost files in the store, so it is not counted. Find out what deletes them",
            time::local(base.at_ms)
        ),
        Complaint::Old(0) => "no node has confirmed that the backup is up to date".to_owned(),
        Complaint::Old(newest_ms) => format!(
            "nothing after {} was archived. `dancu cluster status` says why",
            time::local(*newest_ms)
        ),
        Complaint::Future(newest_ms) => format!(
            "the latest point in time, {}, is in the future: correct the clock of this machine, or of the node that writes the backup",
            time::local(*newest_ms)
        ),
    }
}

fn status_text(status: &ArchiveStatus) -> String {
    let row = |name: &str, value: String| vec![name.to_owned(), value];
    let mut rows =
        vec![row("cluster", status.archive.cluster_id.clone()), row("key", status.archive.key_id.clone())];
    for range in &status.ranges {
        let (from, to) = (time::local(range.from.at_ms), time::local(range.to.at_ms));
        let (first, end) = (grouped(range.from.revision), grouped(range.to.revision));
        rows.push(row("restorable", format!("{from} .. {to}, revisions {first} .. {end}")));
    }
    rows.push(row("newest", status.newest_ms.map_or("unknown".to_owned(), |at_ms| ago(at_ms, now_ms()))));
    if let Some(Overview { cluster_id: cluster, key_id: key, .. }) = &status.continued_by {
        let text = match *cluster == status.archive.cluster_id {
            true => localize(m::BackupContinued { key }),
            false => localize(m::BackupReplaced { cluster }),
        };
        rows.push(row(tr(m::BACKUP_CLOSED), text));
    }
    rows.extend(status.is_test_copy.then(|| row("", localize(m::BACKUP_TEST_COPY))));
    rows.push(row(tr(m::BACKUP_TRAIL), trail::summary(&status.trail)));
    rows.extend(trail::backlog_lines(&status.trail).into_iter().map(|line| row(tr(m::BACKUP_BACKLOG), line)));
    rows.extend(status.problems.iter().map(|problem| row("PROBLEM", problem.clone())));
    rows.push(row("checked", CHECKED.to_owned()));
    rows.push(row("last drill", status.drill.as_ref().map_or("never".to_owned(), drill_text)));
    table(&["", tr(time::TIME)], rows)
}

fn drill_text(drill: &DrillResult) -> String {
    let outcome = if drill.passed { "passed" } else { "FAILED" };
    let people = grouped(drill.persons);
    let detail = if drill.passed {
        format!("{people} people in {} s", grouped(drill.seconds))
    } else {
        drill.detail.clone()
    };
    format!("{outcome} {}: {detail}", ago(drill.at_ms, now_ms()))
}

async fn drill(
    connect: &Connect,
    source: &Source,
    scratch: &Path,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let digest = connect.client()?.digest(0).await?;
    if digest.chain_hash.is_empty() {
        return Err(Failure::Input(
            "the node runs a release that is too old for the comparison: upgrade it first".to_owned(),
        ));
    }

    let folder = tempfile::tempdir_in(scratch)
        .map_err(|error| file_failure("create a directory in", scratch, &error))?;
    let bar = restore_bar();
    let show = |progress| show_progress(&bar, progress);
    let drilled = dancu_store::backup::drill_against(source, folder.path(), &digest, show).await;
    bar.finish_and_clear();
    let result = drilled.map_err(failure)?;

    let text = || {
        let trail = result.audit_trail.as_ref().map(trail::drilled_text);
        [drill_text(&result)].into_iter().chain(trail).collect::<Vec<_>>().join("\n")
    };
    output.result(|| drill_json(&result), text)?;
    if digest.state_sha256.is_empty() {
        dancu_ui::errln!(
            "Policies, consents and register books were not compared, because the node runs an earlier release."
        );
    }
    Ok(yes_or_no(result.passed))
}

/// Creates the progress bar of a restore.
pub fn restore_bar() -> ProgressBar {
    ProgressBar::new(0).with_style(bar_style("{msg:4} {bar:40} {percent:>3} %  {eta} left"))
}

/// Updates the progress bar of a restore.
pub fn show_progress(bar: &ProgressBar, progress: Progress) {
    let (what, done, all) = match progress {
        Progress::Base(done, all) => ("base", done, all),
        Progress::Log(done, all) => ("log", done, all),
    };
    bar.set_message(what);
    bar.set_length(all);
    bar.set_position(done);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_shown_in_their_largest_unit() {
        let told = [0, 119, 120, 7199, 7200, 172_799, 172_800].map(|seconds| ago(0, seconds * 1000));
        let expected =
            ["0 seconds", "119 seconds", "2 minutes", "119 minutes", "2 hours", "47 hours", "2 days"];
        assert_eq!(told, expected.map(|age| format!("{age} ago")));
    }

    #[test]
    fn progress_is_rendered() {
        let bar = restore_bar();
        show_progress(&bar, Progress::Base(1, 2));
        show_progress(&bar, Progress::Log(2, 2));
        assert_eq!((bar.length(), bar.position()), (Some(2), 2));
    }
}
