//! Sets up logging and the panic hook for the process.
//!
//! Log lines go to standard error as text or JSON, and include the fields of the enclosing `tracing` spans. A client's request id
//! therefore appears on every line about that request, on every node. The log level ERROR means that an operator must act.
//!
//! The level can change while the process runs ([`set_level`]).
//!
//! Blocked logging must not stop a node (etcd issue 22214), so a dedicated thread writes the lines. If the process that reads
//! standard error stalls, up to 16,384 lines are queued. Further lines are dropped and counted.
//!
//! A panic aborts the process. Otherwise a panic in a request handler would reach the client as CANCELLED and leave the node
//! partly working. The hook prints the location of a panic but not its message, which may contain personal data.

use parking_lot::Mutex;
use std::io::{self, IsTerminal, Write};
use std::panic::PanicHookInfo;
use std::sync::{OnceLock, mpsc};
use std::thread;
use std::time::Duration;

use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::Registry;
use tracing_subscriber::{Layer, fmt, reload};

#[cfg(test)]
pub(crate) use self::tests::Capture;
use crate::config::{LogConfig, LogFormat, Problem};
use crate::diagnostics::Recorder;

/// The target of the lines that report a change of the log's settings. They are written at every level, because they explain why
/// other lines appear or are missing.
pub const RELOAD_TARGET: &str = "dancu::reload";

/// Capacity of the queue for the writing thread, in lines; further ones are dropped.
const MAX_QUEUED_LINES: usize = 16_384;

/// The writing thread, if it runs.
static WRITER: Mutex<Option<WorkerGuard>> = Mutex::new(None);
/// Counts dropped lines.
static DROPPED: OnceLock<ErrorCounter> = OnceLock::new();
/// The level of the process's log.
static LEVEL: OnceLock<Level> = OnceLock::new();

/// The level of a log, which can be replaced.
struct Level {
    filter: reload::Handle<Targets, Registry>,
    /// The setting `log.level` from which the filter was built.
    text: Mutex<String>,
}

impl Level {
    fn set(&self, log: &LogConfig) -> Result<(), Problem> {
        let filter = filter(log)?;
        let mut text = self.text.lock();
        // This fails only if the subscriber was dropped, and then nothing is logged at any level.
        drop(self.filter.reload(filter));
        text.clone_from(&log.level);
        Ok(())
    }
}

fn filter(log: &LogConfig) -> Result<Targets, Problem> {
    Ok(log.filter()?.with_target(RELOAD_TARGET, LevelFilter::INFO))
}

/// Sets up the log and the panic hook of the process. Called once by `main`; a second call changes nothing.
///
/// # Errors
/// A [`Problem`] if the level is invalid.
pub fn init(log: &LogConfig) -> Result<(), Problem> {
    let colours = io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let builder = NonBlockingBuilder::default().lossy(true).buffered_lines_limit(MAX_QUEUED_LINES);
    let (lines, writer) = builder.thread_name("log").finish(io::stderr());
    let dropped = lines.error_counter();
    let (subscriber, level) = subscriber(log, colours, lines, Recorder::global())?;
    // This fails only if a subscriber is already installed, which then stays.
    if tracing::subscriber::set_global_default(subscriber).is_ok() {
        let _ = DROPPED.set(dropped);
        let _ = LEVEL.set(level);
        *WRITER.lock() = Some(writer);
    }
    abort_on_panic();
    Ok(())
}

/// Applies `log.level` to the running log. Does nothing before [`init`].
///
/// # Errors
/// A [`Problem`] if the level is invalid. The previous level then stays in effect.
pub fn set_level(log: &LogConfig) -> Result<(), Problem> {
    LEVEL.get().map_or(Ok(()), |level| level.set(log))
}

/// The setting `log.level` that is in effect; `None` before [`init`].
pub fn level() -> Option<String> {
    LEVEL.get().map(|level| level.text.lock().clone())
}

/// How long process exit waits for the remaining log lines to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// Waits at most two seconds until all log lines are written, and ends the writing thread. Called at the end of the
/// process.
pub fn flush() {
    // Another thread that holds the lock is doing the same.
    let Some(writer) = WRITER.try_lock().map(|mut writer| writer.take()) else { return };
    let (done, flushed) = mpsc::channel::<()>();
    // Drop it on another thread, because after a timeout the drop writes to standard output, which may be blocked too.
    thread::spawn(move || {
        drop(writer);
        drop(done);
    });
    let _ = flushed.recv_timeout(FLUSH_TIMEOUT);
}

/// The number of log lines that were dropped because the queue was full.
pub fn dropped_lines() -> u64 {
    DROPPED.get().map_or(0, |dropped| dropped.dropped_lines() as u64)
}

/// From now on, a panic on any thread prints its location and ends the process with SIGABRT.
pub fn abort_on_panic() {
    std::panic::set_hook(Box::new(|info| {
        flush();
        // Not written through the log, which may have caused the panic.
        let _ = writeln!(io::stderr(), "{}", describe(info));
        #[expect(clippy::disallowed_methods, reason = "the one place")]
        std::process::abort();
    }));
}

fn describe(info: &PanicHookInfo<'_>) -> String {
    let thread = thread::current();
    let place = info.location().map_or("an unknown place".to_string(), ToString::to_string);
    format!(
        "dancu stopped: a bug at {place}, on thread '{}'. Acknowledged writes are on disk; start the node again and report this \
         line.",
        thread.name().unwrap_or("unnamed")
    )
}

/// Builds a log that writes to `writer` and to `recorder`.
fn subscriber<W>(
    log: &LogConfig,
    colours: bool,
    writer: W,
    recorder: Recorder,
) -> Result<(impl tracing::Subscriber + Send + Sync + use<W>, Level), Problem>
where
    W: for<'a> fmt::MakeWriter<'a> + Send + Sync + 'static,
{
    let (filter, handle) = reload::Layer::new(filter(log)?);
    let lines = fmt::layer::<Registry>().with_writer(writer);
    let lines = match log.format {
        LogFormat::Text => lines.with_ansi(colours).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).boxed(),
    };
    let subscriber = Registry::default().with(lines.and_then(recorder).with_filter(filter));
    Ok((subscriber, Level { filter: handle, text: Mutex::new(log.level.clone()) }))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tracing::subscriber::DefaultGuard;

    use super::*;

    #[derive(Clone, Default)]
    struct Page(Arc<Mutex<Vec<u8>>>);

    impl Write for Page {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Captures what the current thread logs.
    pub struct Capture {
        page: Page,
        level: Level,
        _default: DefaultGuard,
    }

    impl Capture {
        pub fn start(format: LogFormat, level: &str) -> Self {
            let (page, log) = (Page::default(), LogConfig { format, ..with_level(level) });
            let writer = page.clone();
            let (subscriber, level) =
                subscriber(&log, false, move || writer.clone(), Recorder::default()).unwrap();
            Self { page, level, _default: tracing::subscriber::set_default(subscriber) }
        }

        /// The lines since the last call.
        pub fn take(&self) -> String {
            String::from_utf8(std::mem::take(&mut *self.page.0.lock())).unwrap()
        }
    }

    fn with_level(level: &str) -> LogConfig {
        LogConfig { level: level.to_owned(), ..LogConfig::default() }
    }

    fn log_some() {
        let _span = tracing::info_span!("request", request_id = "r-7").entered();
        tracing::info!(node = 3, "applied");
        tracing::debug!("details");
    }

    fn logged(format: LogFormat, level: &str) -> String {
        let log = Capture::start(format, level);
        log_some();
        log.take()
    }

    #[test]
    fn level_changes_at_run_time_unless_it_is_invalid() {
        let log = Capture::start(LogFormat::Text, "info");
        for (level, in_effect, lines) in
            [("info", "info", 1), ("debug", "debug", 2), ("loud", "debug", 2), ("off", "off", 0)]
        {
            assert_eq!(log.level.set(&with_level(level)).is_ok(), level == in_effect);
            assert_eq!(*log.level.text.lock(), in_effect);
            log_some();
            assert_eq!(log.take().lines().count(), lines, "{level}");
            tracing::info!(target: RELOAD_TARGET, "reloaded");
            assert!(log.take().contains("reloaded"), "{level}");
        }
    }

    #[test]
    fn telemetry_text_lines_carry_the_span_and_no_colours() {
        let text = logged(LogFormat::Text, "info");
        assert!(text.contains("request_id=\"r-7\"") && text.contains("applied node=3"), "{text}");
        assert!(!text.contains('\x1b') && !text.contains("details"), "{text}");
    }

    #[test]
    fn telemetry_json_lines_are_objects_with_the_span() {
        let text = logged(LogFormat::Json, "warn,dancu::telemetry=debug");
        let lines: Vec<serde_json::Value> =
            text.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect();
        assert_eq!(lines.len(), 2);
        assert_eq!(lines[0]["message"], "applied");
        assert_eq!(lines[0]["span"]["request_id"], "r-7");
    }

    #[test]
    fn telemetry_panic_line_holds_the_place_and_not_the_message() {
        let seen = Arc::new(Mutex::new(String::new()));
        let line = seen.clone();
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| *line.lock() = describe(info)));
        let outcome = std::panic::catch_unwind(|| panic!("Nguyễn Thị Thúy"));
        std::panic::set_hook(before);
        assert!(outcome.is_err());
        let line = seen.lock();
        assert!(line.contains("telemetry.rs:") && !line.contains("Nguyễn"), "{line}");
    }
}
