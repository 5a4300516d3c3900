//! Stores the inputs of a load, so that an interrupted one only continues with the same inputs.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use dancu_client::request_id;
use dancu_domain::level::HIGHEST;
use dancu_domain::validate;
use dancu_node::storage::files::write_atomically;
use dancu_node::storage::state::load::Author;
use dancu_proto::registry::RequestContext;
use dancu_runtime::machine::now_ms;
use dancu_ui::Failure;
use dancu_ui::failure::{file_failure, read_text};
use serde::{Deserialize, Serialize};

use super::failure;

/// The versions of the format of parts and of the rules. Parts of other versions are built again.
const MAKING: (u32, u32) = (1, HIGHEST);

/// The file in the folder of the load.
const PLAN: &str = "plan.json";

/// The inputs of a load.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Plan {
    making: (u32, u32),
    files: Vec<Input>,
    mapping: String,
    agency: String,
}

/// A file at the start of the load.
#[derive(PartialEq, Serialize, Deserialize)]
struct Input {
    path: PathBuf,
    /// Length in bytes and time of the last change; `None` for input that can be read only once.
    state: Option<(u64, i64, i64)>,
}

/// The plan as stored by the first run.
#[derive(Serialize, Deserialize)]
struct Kept {
    plan: Plan,
    time_ms: u64,
    request_id: String,
}

impl Plan {
    /// The plan for these files.
    ///
    /// # Errors
    /// If the metadata of one cannot be read.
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
            making: MAKING,
            files: files.iter().map(input).collect::<Result<_, Failure>>()?,
            mapping: mapping.map(read_text).transpose()?.unwrap_or_default(),
            agency: agency.to_owned(),
        })
    }

    /// The agency and the time for the records, as in the first run. `folder` has its parts.
    ///
    /// # Errors
    /// If the interrupted load had another plan, or no write can name the agency.
    pub fn author(self, folder: &Path) -> Result<Author, Failure> {
        let path = folder.join(PLAN);
        let kept = fs::read(&path).ok().and_then(|text| serde_json::from_slice::<Kept>(&text).ok());
        let context = |agency_id: &str, request_id: &str| RequestContext {
            agency_id: agency_id.to_owned(),
            request_id: request_id.to_owned(),
            ..RequestContext::default()
        };
        validate::context_for_write(&context(&self.agency, "load"))
            .map_err(|why| Failure::Input(format!("--agency: {}", why.detail)))?;
        let is_whole = self.files.iter().all(|file| file.state.is_some());
        let kept = match kept.filter(|kept| is_whole && kept.plan.making == self.making) {
            Some(kept) => {
                self.goes_on(&kept.plan, folder)?;
                kept
            }
            None => {
                begin_anew(folder)?;
                let kept = Kept { plan: self, time_ms: now_ms(), request_id: request_id() };
                let text = serde_json::to_vec(&kept).map_err(Failure::fault)?;
                write_atomically(&path, &text).map_err(failure)?;
                kept
            }
        };
        Ok(Author { context: context(&kept.plan.agency, &kept.request_id), time_ms: kept.time_ms })
    }

    fn goes_on(&self, before: &Self, folder: &Path) -> Result<(), Failure> {
        let changed =
            self.files.iter().zip(&before.files).find(|(now, then)| now.path == then.path && now != then);
        let what = match changed {
            Some((file, _)) => format!("{} has changed since", file.path.display()),
            None if self == before => return Ok(()),
            None => "it had other files, another --mapping or another --agency".to_owned(),
        };
        let data = folder.parent().unwrap_or(folder).display();
        Err(Failure::Input(format!(
            "a load into {data} was interrupted, and {what}. Nothing was changed. Use the same inputs to continue, or empty {data} to begin \
             anew"
        )))
    }
}

/// Removes the files of another load.
fn begin_anew(folder: &Path) -> Result<(), Failure> {
    let failed = |e: std::io::Error| file_failure("empty", folder, &e);
    for file in fs::read_dir(folder).map_err(failed)? {
        fs::remove_file(file.map_err(failed)?.path()).map_err(failed)?;
    }
    Ok(())
}
