//! Controls one node process: starts, kills, pauses and stops it, and restarts it with the same data and ports.

use std::ffi::OsStr;
use std::fs::OpenOptions;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use dancu_runtime::config::{Environment, NodeConfig};
use rustix::process::{Pid, Signal, kill_process};

/// Interval between checks of a condition.
const POLL: Duration = Duration::from_millis(10);

/// Timeout for one health check.
const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// A node, and its process if it runs.
pub struct Process {
    binary: PathBuf,
    config: NodeConfig,
    config_file: PathBuf,
    log_file: PathBuf,
    /// The prefix of commands that run on the node's host; empty for the local host.
    enter: Vec<String>,
    child: Option<Child>,
}

impl Process {
    /// Writes the node's configuration into `folder`, without starting the node.
    pub(super) fn new(
        binary: &Path,
        folder: &Path,
        config: NodeConfig,
        enter: Vec<String>,
    ) -> io::Result<Self> {
        let config_file = folder.join(format!("{}.toml", config.name));
        let log_file = folder.join(format!("{}.log", config.name));
        let text = config.to_toml().map_err(io::Error::other)?;
        std::fs::write(&config_file, text)?;
        Ok(Self { binary: binary.to_path_buf(), config, config_file, log_file, enter, child: None })
    }

    /// The binary that runs the node.
    pub fn program(&self) -> &Path {
        &self.binary
    }

    /// Sets the binary to use from the next start on.
    pub fn run_next(&mut self, program: &Path) {
        self.binary = program.to_path_buf();
    }

    pub fn config(&self) -> &NodeConfig {
        &self.config
    }

    pub fn name(&self) -> &str {
        &self.config.name
    }

    /// Its client address, as `host:port`.
    pub fn client_address(&self) -> String {
        self.config.client_listen.to_string()
    }

    /// Its peer address, as `host:port`.
    pub fn peer_address(&self) -> String {
        self.config.peer_address(self.config.peer_listen)
    }

    pub fn config_file(&self) -> &Path {
        &self.config_file
    }

    /// The log file of all its runs.
    pub fn log_file(&self) -> &Path {
        &self.log_file
    }

    /// Starts the process on the existing data. Does not wait until it serves.
    ///
    /// # Errors
    /// When the log cannot be opened or the program cannot be started.
    pub fn start(&mut self) -> io::Result<()> {
        assert!(self.child.is_none(), "{} runs already", self.name());
        let log = OpenOptions::new().create(true).append(true).open(&self.log_file)?;
        let binary = self.binary.as_os_str();
        let mut words = self.enter.iter().map(OsStr::new).chain([binary]);
        let mut command = Command::new(words.next().unwrap_or(binary));
        // These variables would override the file, for example with the data directory of a real node.
        for name in Environment::names() {
            command.env_remove(name);
        }
        let child = command
            .args(words)
            .arg("node")
            .arg("--config")
            .arg(&self.config_file)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        self.child = Some(child);
        Ok(())
    }

    /// Waits until the process serves: its ports are bound and its stores are open.
    ///
    /// # Errors
    /// If the process exits first, or `limit` elapses. The error includes the tail of the node's log.
    pub fn wait_serving(&mut self, limit: Duration) -> io::Result<()> {
        let deadline = Instant::now() + limit;
        loop {
            if self.is_healthy() {
                return Ok(());
            }
            if let Some(status) = self.ended()? {
                return Err(self.error_with_log(&format!("exited with {status} before it was ready")));
            }
            if Instant::now() > deadline {
                return Err(self.error_with_log("is not ready"));
            }
            thread::sleep(POLL);
        }
    }

    /// Whether the node responds over HTTP. The HTTP server starts last, whereas the ports accept connections a little earlier.
    fn is_healthy(&self) -> bool {
        let ask = |address: SocketAddr| {
            let mut stream = TcpStream::connect_timeout(&address, HEALTH_CHECK_TIMEOUT)?;
            stream.set_read_timeout(Some(HEALTH_CHECK_TIMEOUT))?;
            write!(stream, "GET /healthz HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n")?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer)?;
            Ok::<_, io::Error>(answer.starts_with("HTTP/1.1 200"))
        };
        self.config.http_listen.is_some_and(|address| ask(address).unwrap_or(false))
    }

    /// Kills the process with SIGKILL, without a graceful shutdown.
    ///
    /// # Errors
    /// If the system call fails.
    pub fn kill(&mut self) -> io::Result<()> {
        if let Some(mut child) = self.child.take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Sends SIGTERM and waits for the process to exit.
    ///
    /// # Errors
    /// If the process has not exited after `limit`, in which case it is killed.
    pub fn stop(&mut self, limit: Duration) -> io::Result<ExitStatus> {
        self.signal(Signal::TERM)?;
        let deadline = Instant::now() + limit;
        loop {
            if let Some(status) = self.ended()? {
                self.child = None;
                return Ok(status);
            }
            if Instant::now() > deadline {
                self.kill()?;
                return Err(self.error_with_log("did not stop on request, and was killed"));
            }
            thread::sleep(POLL);
        }
    }

    /// Pauses the process (SIGSTOP). To other nodes it looks disconnected.
    ///
    /// # Errors
    /// When it does not run.
    pub fn pause(&self) -> io::Result<()> {
        self.signal(Signal::STOP)
    }

    /// Resumes a paused process (SIGCONT).
    ///
    /// # Errors
    /// When it does not run.
    pub fn resume(&self) -> io::Result<()> {
        self.signal(Signal::CONT)
    }

    /// The process id, if the process runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Whether the process was started, and not killed or stopped since.
    pub fn started(&self) -> bool {
        self.child.is_some()
    }

    /// Returns the exit status if the process has exited on its own.
    ///
    /// # Errors
    /// If the system call fails.
    pub fn ended(&mut self) -> io::Result<Option<ExitStatus>> {
        self.child.as_mut().map_or(Ok(None), Child::try_wait)
    }

    /// The last `lines` lines of the process' log.
    pub fn log_tail(&self, lines: usize) -> String {
        let text = std::fs::read(&self.log_file).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        let all: Vec<&str> = text.lines().collect();
        all[all.len().saturating_sub(lines)..].join("\n")
    }

    /// Deletes the data directory, as if the node's disk had been replaced. The process must not be running.
    ///
    /// # Errors
    /// If the directory cannot be removed.
    pub fn wipe(&self) -> io::Result<()> {
        assert!(self.child.is_none(), "{} still runs", self.name());
        std::fs::remove_dir_all(&self.config.data_dir)
    }

    fn signal(&self, signal: Signal) -> io::Result<()> {
        let id = self.pid().ok_or_else(|| self.error_with_log("is not running"))?;
        let id = i32::try_from(id).map_err(io::Error::other)?;
        let pid = Pid::from_raw(id).ok_or_else(|| self.error_with_log("has no process id"))?;
        kill_process(pid, signal).map_err(Into::into)
    }

    fn error_with_log(&self, what: &str) -> io::Error {
        io::Error::other(format!("node {} {what}; its log ends:\n{}", self.name(), self.log_tail(20)))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // An error means that the process has already exited.
        let _ = self.kill();
    }
}
