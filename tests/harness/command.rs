//! Runs the `dancu` binary as a user would, with the cluster's client certificates set in the environment.

use std::collections::HashMap;
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;

use dancu_cli::lab::fleet::Issuer;
use parking_lot::Mutex;
use serde_json::Value;

use super::certified;

/// The certificate directories of an agency, an operator and an auditor.
pub type Folders = [PathBuf; 3];

/// The environment variables for these directories.
pub const VARIABLES: [&str; 3] = ["DANCU_TLS", "DANCU_OPERATOR_TLS", "DANCU_AUDITOR_TLS"];

/// Certificates registered for specific endpoints. Other endpoints use the certificates of the harness's clusters.
static EXPORTED: LazyLock<Mutex<HashMap<OsString, Folders>>> = LazyLock::new(Mutex::default);

/// Sets the certificates for commands to this endpoint.
pub fn export(endpoint: &str, folders: Folders) {
    EXPORTED.lock().insert(endpoint.into(), folders);
}

/// A command that runs the binary under test without inheriting dancu settings from the environment.
pub fn dancu<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>) -> Command {
    let mut command = Command::new(crate::program());
    command.args(arguments).stdin(Stdio::null()).env_remove("DANCU_ENDPOINTS").env_remove("DANCU_AGENCY");
    // Tests expect English output.
    command.env("LC_ALL", "C.UTF-8");
    let exported = EXPORTED.lock();
    let of_dev = command.get_args().find_map(|argument| exported.get(argument)).cloned();
    let of_cluster = || {
        let Issuer { agency_folder, operator_folder, auditor_folder, .. } = &*certified()?.issuer;
        Some([agency_folder.clone(), operator_folder.clone(), auditor_folder.clone()])
    };
    let mut folders = of_dev.or_else(of_cluster).into_iter().flatten();
    for variable in VARIABLES {
        match folders.next() {
            Some(folder) => command.env(variable, folder),
            None => command.env_remove(variable),
        };
    }
    command
}

/// The exit code, standard output and standard error of a command.
pub fn run<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>) -> (i32, String, String) {
    ended(dancu(arguments).output().unwrap())
}

/// The exit code, standard output and standard error of a finished command.
pub fn ended(output: Output) -> (i32, String, String) {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap_or(-1), text(output.stdout), text(output.stderr))
}

/// The output of a command with `--json`; fails unless it has this exit code.
pub fn json(command: &mut Command, code: i32) -> Value {
    let (got, out, err) = ended(command.output().unwrap());
    assert_eq!(got, code, "{out}{err}");
    serde_json::from_str(&out).unwrap_or_else(|e| panic!("{e}: {out}{err}"))
}
