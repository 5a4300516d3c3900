//! Keeps the most recent log lines of the process in memory, already redacted.
//!
//! Warnings and errors, informational lines, and debug lines each have their own quota, so a few seconds of debug logging cannot
//! displace the warning that explains an incident. Only the warnings and errors of libraries are kept, because their other lines
//! may quote what they send and receive.

use std::collections::VecDeque;
use std::fmt::{self, Write as _};
use std::sync::{Arc, LazyLock};

use parking_lot::Mutex;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use super::redact;
use crate::machine::now_ms;

/// The quota of each of the three classes of lines, in bytes.
const QUOTA_BYTES: usize = 512 << 10;
/// Longer lines are truncated, in bytes.
const MAX_LINE_BYTES: usize = 4 << 10;

/// A `tracing` layer that keeps recent lines. Clones share them.
#[derive(Clone, Default)]
pub struct Recorder(Arc<Mutex<Lines>>);

/// The lines that a [`Recorder`] holds.
pub struct RecentLog {
    /// The lines, oldest first.
    pub lines: Vec<String>,
    /// The number of lines that were discarded to make room for newer ones.
    pub discarded: u64,
}

#[derive(Default)]
struct Lines {
    classes: [Class; 3],
    /// The number of lines ever recorded.
    count: u64,
}

/// The lines of one class, each with its sequence number.
#[derive(Default)]
struct Class {
    lines: VecDeque<(u64, String)>,
    bytes: usize,
}

impl Recorder {
    /// The recorder of this process, which `telemetry::init` installs.
    pub fn global() -> Self {
        static GLOBAL: LazyLock<Recorder> = LazyLock::new(Recorder::default);
        GLOBAL.clone()
    }

    /// Copies the lines.
    pub fn recent(&self) -> RecentLog {
        let (mut lines, count): (Vec<_>, _) = {
            let held = self.0.lock();
            (held.classes.iter().flat_map(|class| &class.lines).cloned().collect(), held.count)
        };
        lines.sort_unstable();
        let discarded = count - lines.len() as u64;
        RecentLog { lines: lines.into_iter().map(|(_, line)| line).collect(), discarded }
    }

    fn keep(&self, level: Level, line: &str) {
        let end = (0..=line.len().min(MAX_LINE_BYTES)).rfind(|end| line.is_char_boundary(*end));
        let line = line[..end.unwrap_or(0)].replace(char::is_control, " ");
        let mut held = self.0.lock();
        held.count += 1;
        let number = held.count;
        let class = &mut held.classes[usize::from(level > Level::WARN) + usize::from(level > Level::INFO)];
        class.bytes += line.len();
        class.lines.push_back((number, line));
        while class.bytes > QUOTA_BYTES
            && let Some((_, oldest)) = class.lines.pop_front()
        {
            class.bytes -= oldest.len();
        }
    }
}

fn is_own(metadata: &Metadata<'_>) -> bool {
    metadata.target().starts_with("dancu")
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for Recorder {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        if let Some(span) = context.span(id).filter(|span| is_own(span.metadata())) {
            let mut fields = Fields::default();
            attributes.record(&mut fields);
            span.extensions_mut().replace(fields);
        }
    }

    fn on_record(&self, id: &Id, values: &Record<'_>, context: Context<'_, S>) {
        let Some(span) = context.span(id) else { return };
        if let Some(fields) = span.extensions_mut().get_mut::<Fields>() {
            values.record(fields);
        };
    }

    fn on_event(&self, event: &Event<'_>, context: Context<'_, S>) {
        let metadata = event.metadata();
        let level = *metadata.level();
        if level > Level::WARN && !is_own(metadata) {
            return;
        }
        let time = i64::try_from(now_ms()).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
        let time = time.unwrap_or(jiff::Timestamp::UNIX_EPOCH);
        let mut line = Fields(format!("{time:.3} {level:>5} {}:", metadata.target()));
        event.record(&mut line);
        for span in context.event_scope(event).into_iter().flatten() {
            if let Some(fields) = span.extensions().get::<Fields>() {
                line.0.push_str(&fields.0);
            }
        }
        self.keep(level, &line.0);
    }
}

/// Redacted fields, each as ` name=value`.
#[derive(Default)]
struct Fields(String);

impl Fields {
    fn push(&mut self, field: &Field, value: impl fmt::Display) {
        // Writing to a `String` cannot fail.
        let _ = match field.name() {
            "message" => write!(self.0, " {value}"),
            name => write!(self.0, " {name}={value}"),
        };
    }
}

impl Visit for Fields {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.push(field, value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.push(field, redact::field(field.name(), value));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}

#[cfg(test)]
mod tests {
    use tracing::field::Empty;
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    fn recorded(log: impl FnOnce()) -> RecentLog {
        let recorder = Recorder::default();
        tracing::subscriber::with_default(tracing_subscriber::registry().with(recorder.clone()), log);
        recorder.recent()
    }

    #[test]
    fn lines_have_their_spans_and_are_redacted() {
        let log = recorded(|| {
            let span = tracing::info_span!("call", method = "Verify", request_id = Empty).entered();
            span.record("request_id", "birth-thuy");
            tracing::warn!(entry = 123_456_789_012_u64, holder = %"operator hoa (admin)", "two\nlines");
        });
        let [line] = &log.lines[..] else { panic!("{:?}", log.lines) };
        let (time, rest) = line.split_once(' ').unwrap();
        assert!(time.len() == 24 && time.parse::<jiff::Timestamp>().is_ok(), "{line}");
        let expected = " WARN dancu_runtime::diagnostics::log::tests: two lines entry=123456789012 \
                        holder=operator [redacted] method=Verify request_id=[redacted]";
        assert_eq!(rest, expected);
    }

    #[test]
    fn libraries_contribute_only_warnings_and_errors() {
        let log = recorded(|| {
            let _span = tracing::info_span!(target: "h2", "frame", data = "Thúy").entered();
            tracing::info!(target: "h2", "Thúy");
            tracing::warn!(target: "h2", "reset");
        });
        assert!(matches!(&log.lines[..], [line] if line.ends_with(" h2: reset")), "{:?}", log.lines);
    }

    #[test]
    fn memory_is_bounded_and_debug_lines_displace_no_others() {
        let long = "ú".repeat(MAX_LINE_BYTES);
        let log = recorded(|| {
            tracing::info!("first");
            tracing::error!("second");
            (0..1000).for_each(|number| tracing::debug!("{number} {long}"));
        });
        assert!(log.lines[0].ends_with("first") && log.lines[1].ends_with("second"));
        assert!(log.lines.last().unwrap().contains(": 999 ú"));
        assert!(log.lines.iter().all(|line| line.len() <= MAX_LINE_BYTES));
        assert!(log.lines[2..].iter().map(String::len).sum::<usize>() <= QUOTA_BYTES);
        assert_eq!(log.lines.len() as u64 + log.discarded, 1002);
    }
}
