//! Injects fsync failures and delays into a running process, using `strace`'s system call fault injection.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{fs, io};

/// An active injection.
pub struct Injector {
    strace: Child,
    trace: PathBuf,
}

impl Injector {
    /// Makes each fsync fail.
    pub const FAIL: &str = "error=EIO";
    /// Delays each fsync by this many microseconds.
    pub const DELAY: &str = "delay_exit=150000";

    /// Attaches to a process and starts injecting. The results of its system calls are written to the file `trace`.
    ///
    /// # Errors
    /// When strace cannot be started.
    pub fn start(pid: u32, how: &str, trace: &Path) -> io::Result<Self> {
        // Removes the output of an earlier injection.
        let _ = fs::remove_file(trace);
        let mut strace = Command::new("strace");
        strace.args(["-f", "-qq", "-o"]).arg(trace);
        strace.args(["-e", "trace=fsync,fdatasync,sync_file_range"]);
        strace.args(["-e", &format!("inject=fsync,fdatasync,sync_file_range:{how}"), "-p", &pid.to_string()]);
        let strace = strace.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        Ok(Self { strace, trace: trace.to_owned() })
    }

    /// Whether a fault has been injected into any call so far.
    pub fn has_injected(&self) -> bool {
        fs::read_to_string(&self.trace)
            .is_ok_and(|text| text.contains("INJECTED") || text.contains("DELAYED"))
    }

    /// Detaches from the process, and returns whether a fault was injected into any call.
    ///
    /// # Errors
    /// If strace cannot be ended.
    pub fn end(mut self) -> io::Result<bool> {
        // The kernel detaches a killed tracer. After SIGTERM, strace detaches by itself, and can deadlock if the process is exiting:
        // it waits for the main thread, which is only reported once strace has reaped the other threads.
        self.strace.kill()?;
        self.strace.wait()?;
        Ok(self.has_injected())
    }
}

impl Drop for Injector {
    fn drop(&mut self) {
        let _ = self.strace.kill();
        let _ = self.strace.wait();
    }
}
