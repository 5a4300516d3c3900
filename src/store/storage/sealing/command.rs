//! Runs the command that prints a master key, typically a client of a key management service (KMS).
//!
//! The command runs without a shell and without input. Errors name only the program: its arguments may contain a token, and its
//! output, including standard error, may contain the key.

use std::io::{self, Read as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use super::master::{MAX_TEXT_BYTES, unusable};
use crate::storage::error::StorageError;

/// The interval at which the command is checked for output and for its end.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Runs the command and returns its standard output. `what` identifies it in errors. Blocks.
///
/// # Errors
/// `Keys` if the program cannot be started or prints too much. `KeyUnavailable` if it fails, prints nothing or times out, all of
/// which an outage of the KMS can cause.
pub(super) fn output(what: &str, command: &[String], timeout: Duration) -> Result<Vec<u8>, StorageError> {
    let unavailable = |detail: String| StorageError::KeyUnavailable { what: what.to_owned(), detail };
    let (program, arguments) = command.split_first().ok_or_else(|| unusable(what, "it names no program"))?;
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    // systemd's socket is for the node's own reports.
    command.env_remove("NOTIFY_SOCKET");
    // In its own process group, a script can be killed together with the programs that it started.
    let mut child = command.process_group(0).spawn().map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock | io::ErrorKind::OutOfMemory => unavailable(format!("it cannot be started ({error})")),
        _ => unusable(
            what,
            &format!("it cannot be started ({error}). It runs without a shell, so list the program and each argument separately"),
        ),
    })?;
    let printed = collect(&mut child, timeout);
    if matches!(child.try_wait(), Ok(None)) {
        // This fails only if the command has ended meanwhile.
        let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
    }
    let status =
        child.wait().map_err(|error| unavailable(format!("its exit status is unknown ({error})")))?;
    match printed {
        Err(error) if error.kind() == io::ErrorKind::TimedOut => Err(unavailable(format!(
            "it did not finish within {} ms (encryption.key_command_timeout_ms)",
            timeout.as_millis()
        ))),
        Err(error) => Err(unavailable(format!("its output cannot be read ({error})"))),
        Ok(printed)
            if printed.len() as u64 > MAX_TEXT_BYTES && status.code().is_none_or(|code| code == 0) =>
        {
            Err(unusable(
                what,
                &format!("it printed more than {MAX_TEXT_BYTES} bytes, and must print only the key"),
            ))
        }
        Ok(_) if !status.success() => Err(unavailable(format!("it failed ({status})"))),
        // A shell pipeline succeeds like this when its first program fails.
        Ok(printed) if printed.trim_ascii().is_empty() => Err(unavailable("it printed nothing".to_owned())),
        Ok(printed) => Ok(printed),
    }
}

/// Reads the output until the command ends or has printed too much. It does not wait for the pipe to close, because the command
/// may leave an agent running that has inherited the pipe.
fn collect(child: &mut Child, timeout: Duration) -> io::Result<Vec<u8>> {
    let stdout = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
    rustix::io::ioctl_fionbio(&stdout, true)?;
    let (mut stdout, mut printed, started) = (stdout.take(MAX_TEXT_BYTES + 1), Vec::new(), Instant::now());
    loop {
        // Checked before the read, so that the last read sees everything that the command printed.
        let has_ended = child.try_wait()?.is_some();
        if let Err(error) = stdout.read_to_end(&mut printed)
            && error.kind() != io::ErrorKind::WouldBlock
        {
            return Err(error);
        }
        if has_ended || stdout.limit() == 0 {
            // Keep the pipe open until the command is killed. Otherwise it would report a write error as its own failure.
            child.stdout = Some(stdout.into_inner());
            return Ok(printed);
        }
        if started.elapsed() >= timeout {
            return Err(io::ErrorKind::TimedOut.into());
        }
        thread::sleep(POLL_INTERVAL);
    }
}
