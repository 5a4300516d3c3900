//! Records the inputs of a bulk load, so that an interrupted load resumes only with the same inputs.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use dancu_client::request_id;
use dancu_domain::level::HIGHEST;
use dancu_domain::validate;
use dancu_proto::registry::RequestContext;
use dancu_runtime::machine::now_ms;
use dancu_store::storage::files::write_atomically;
use dancu_store::storage::state::load::Author;
use dancu_ui::Failure;
use dancu_ui::failure::{file_failure, read_text};
use dancu_ui::language::localize;
use serde::{Deserialize, Serialize};

use super::failure;

/// The version of the part file format and the cluster version of the rules. Parts from other versions are rebuilt.
const VERSIONS: (u32, u32) = (1, HIGHEST);

/// Name of the plan file in the load's working directory.
const PLAN: &str = "plan.json";

/// The inputs of a load.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Plan {
    making: (u32, u32),
    files: Vec<Input>,
    mapping: String,
    agency: String,
}

/// An input file, as it was when the load started.
#[derive(PartialEq, Serialize, Deserialize)]
struct Input {
    path: PathBuf,
    /// Length in bytes and modification time (seconds, nanoseconds); `None` for input that can be read only once.
    state: Option<(u64, i64, i64)>,
}

/// The plan as stored by the first run.
#[derive(Serialize, Deserialize)]
struct StoredPlan {
    plan: Plan,
    time_ms: u64,
    request_id: String,
}

impl Plan {
    /// Creates the plan for these files.
    ///
    /// # Errors
    /// If the metadata of a file cannot be read.
    pub fn of(files: &[PathBuf], mapping: Option<&Path>, agency: &str) -> Result<Self, Failure> {
        let input = |path: &PathBuf| {
            if path == Path::new("-") {
                return Ok(Input { path: path.clone(), state: None });
            }
            let about = fs::metadata(path).map_err(|e| file_failure("read", path, &e))?;
            let state = about.is_file().then(|| (about.len(), about.mtime(), about.mtime_nsec()));
            Ok(Input { path: fs::canonicalize(path).unwrap_or_else(|_| path.clone()), state })
        };
        Ok(Self {
            making: VERSIONS,
            files: files.iter().map(input).collect::<Result<_, Failure>>()?,
            mapping: mapping.map(read_text).transpose()?.unwrap_or_default(),
            agency: agency.to_owned(),
        })
    }

    /// Returns the agency and the timestamp for the new records. A resumed load gets the values of the first run, and a new load
    /// stores its own. `folder` is the directory with the parts.
    ///
    /// # Errors
    /// If the interrupted load had a different plan, or the agency id is not valid for a write.
    pub fn author(self, folder: &Path) -> Result<Author, Failure> {
        let path = folder.join(PLAN);
        let stored = fs::read(&path).ok().and_then(|text| serde_json::from_slice::<StoredPlan>(&text).ok());
        let context = |agency_id: &str, request_id: &str| RequestContext {
            agency_id: agency_id.to_owned(),
            request_id: request_id.to_owned(),
            ..RequestContext::default()
        };
        validate::context_for_write(&context(&self.agency, "load"))
            .map_err(|why| Failure::Input(format!("--agency: {}", localize(why.message()))))?;
        let is_whole = self.files.iter().all(|file| file.state.is_some());
        let stored = match stored.filter(|stored| is_whole && stored.plan.making == self.making) {
            Some(stored) => {
                self.check_resumable(&stored.plan, folder)?;
                stored
            }
            None => {
                clear_directory(folder)?;
                let stored = StoredPlan { plan: self, time_ms: now_ms(), request_id: request_id() };
                let text = serde_json::to_vec(&stored).map_err(Failure::fault)?;
                write_atomically(&path, &text).map_err(failure)?;
                stored
            }
        };
        Ok(Author { context: context(&stored.plan.agency, &stored.request_id), time_ms: stored.time_ms })
    }

    fn check_resumable(&self, before: &Self, folder: &Path) -> Result<(), Failure> {
        let changed =
            self.files.iter().zip(&before.files).find(|(now, then)| now.path == then.path && now != then);
        let what = match changed {
            Some((file, _)) => format!("{} has changed since", file.path.display()),
            None if self == before => return Ok(()),
            None => "it had other files, another --mapping or another --agency".to_owned(),
        };
        let data = folder.parent().unwrap_or(folder).display();
        Err(Failure::Input(format!(
            "a load into {data} was interrupted, and {what}. Nothing was changed. Use the same inputs to continue, or empty \
             {data} to start over"
        )))
    }
}

/// Removes the files of an earlier load.
fn clear_directory(folder: &Path) -> Result<(), Failure> {
    let failed = |e: std::io::Error| file_failure("empty", folder, &e);
    for file in fs::read_dir(folder).map_err(failed)? {
        fs::remove_file(file.map_err(failed)?.path()).map_err(failed)?;
    }
    Ok(())
}
