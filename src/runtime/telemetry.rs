//! Sets up logging and the panic hook for the process.
//!
//! Log lines go to standard error as text or JSON, and include the fields of the enclosing `tracing` spans. A client's request id
//! therefore appears on every line about that request, on every node. The log level ERROR means that an operator must act.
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
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::Registry;
use tracing_subscriber::{Layer, fmt};

use crate::config::{LogConfig, LogFormat, Problem};

/// Capacity of the queue for the writing thread, in lines; further ones are dropped.
const MAX_QUEUED_LINES: usize = 16_384;

/// The writing thread, if it runs.
static WRITER: Mutex<Option<WorkerGuard>> = Mutex::new(None);
/// Counts dropped lines.
static DROPPED: OnceLock<ErrorCounter> = OnceLock::new();

/// Sets up the log and the panic hook of the process. Called once by `main`; a second call changes nothing.
///
/// # Errors
/// A [`Problem`] if the level is invalid.
pub fn init(log: &LogConfig) -> Result<(), Problem> {
    let filter = log.filter()?;
    let colours = io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let builder = NonBlockingBuilder::default().lossy(true).buffered_lines_limit(MAX_QUEUED_LINES);
    let (lines, writer) = builder.thread_name("log").finish(io::stderr());
    let dropped = lines.error_counter();
    let subscriber = Registry::default().with(layer(log.format, filter, colours, lines));
    // This fails only if a subscriber is already installed, which then stays.
    if tracing::subscriber::set_global_default(subscriber).is_ok() {
        let _ = DROPPED.set(dropped);
        *WRITER.lock() = Some(writer);
    }
    abort_on_panic();
    Ok(())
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
        "dancu stopped: a defect at {place}, on thread '{}'. Acknowledged writes are on disk; start the node again and \
         report this line.",
        thread.name().unwrap_or("unnamed")
    )
}

fn layer<W>(
    format: LogFormat,
    filter: Targets,
    colours: bool,
    writer: W,
) -> Box<dyn Layer<Registry> + Send + Sync>
where
    W: for<'a> fmt::MakeWriter<'a> + Send + Sync + 'static,
{
    let layer = fmt::layer().with_writer(writer);
    match format {
        LogFormat::Text => layer.with_ansi(colours).with_filter(filter).boxed(),
        LogFormat::Json => layer.json().flatten_event(true).with_filter(filter).boxed(),
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;
    use std::sync::Arc;

    use super::*;

    /// Captures the log output.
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

    fn logged(format: LogFormat, level: &str) -> String {
        let page = Page::default();
        let writer = page.clone();
        let filter = LogConfig { level: level.to_string(), format }.filter().unwrap();
        let subscriber = Registry::default().with(layer(format, filter, false, move || writer.clone()));
        tracing::subscriber::with_default(subscriber, || {
            let _span = tracing::info_span!("request", request_id = "r-7").entered();
            tracing::info!(node = 3, "applied");
            tracing::debug!("details");
        });
        String::from_utf8(page.0.lock().clone()).unwrap()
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
