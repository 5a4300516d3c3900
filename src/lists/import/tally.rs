//! The results of an import: counts, a progress bar, the list of rejected rows, and the summary of their causes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;

use dancu_ui::Failure;
use dancu_ui::json::joined;
use dancu_ui::language::{fill, tr};
use dancu_ui::output::{bar_style, grouped};
use indicatif::ProgressBar;
use serde::Serialize;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::row::Reject;
use super::source::{Chunk, Source};

/// The counts of one run.
pub struct Tally {
    started: Instant,
    bar: ProgressBar,
    rejects: List,
    /// What is not taken as the file says.
    remarks: List,
    sent: bool,
    /// True when the cluster or the data folder is changed, not only compared.
    writes: bool,
    /// Whether the user stopped the import.
    pub stopped: bool,
    /// What was counted.
    pub counts: Counts,
}

/// Numbers of people, except where something else is named.
#[derive(Default, Serialize)]
pub struct Counts {
    /// Those who passed the check of `--check`.
    pub checked: u64,
    /// Those added by this run.
    pub created: u64,
    /// Those who were registered already.
    pub existing: u64,
    /// Those whose records were changed, or would be.
    pub changed: u64,
    /// Skipped rows without a person: repeated headers, totals.
    pub passed_over: u64,
    /// Rows that the mapping leaves out because they are hidden or struck through.
    pub left_out: u64,
    /// Those whose text was normalised to NFC.
    pub normalised: u64,
    /// The registry's revision in the last answer.
    pub revision: u64,
}

/// A list of rows with something to tell, as NDJSON beside the input, and its summary.
struct List {
    path: PathBuf,
    file: Option<BufWriter<File>>,
    causes: Causes,
    rows: u64,
    /// True when people are sent. A check goes on without the list if it cannot be written, for example beside a file on a share that is
    /// read only.
    is_needed: bool,
    /// Why there is no list.
    unwritten: Option<String>,
}

impl List {
    fn new(path: PathBuf) -> Self {
        Self { path, file: None, causes: Causes::default(), rows: 0, is_needed: false, unwritten: None }
    }

    fn add(&mut self, reject: &Reject) -> Result<(), Failure> {
        self.rows += 1;
        self.causes.add(reject);
        if self.unwritten.is_some() {
            return Ok(());
        }
        let written = self.write(reject);
        self.note(written)
    }

    fn write(&mut self, reject: &Reject) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(BufWriter::new(File::create(&self.path)?)),
        };
        serde_json::to_writer(&mut *file, reject)?;
        file.write_all(b"\n")
    }

    fn note(&mut self, written: io::Result<()>) -> Result<(), Failure> {
        let Err(error) = written else { return Ok(()) };
        let why = format!("cannot write {}: {error}. Name another file with --rejects", self.path.display());
        if self.is_needed {
            return Err(Failure::Input(why));
        }
        self.unwritten = Some(why);
        Ok(())
    }

    /// Completes the list. If it has no row, that of an earlier run is emptied.
    fn finish(&mut self) -> Result<(), Failure> {
        let finished = match &mut self.file {
            Some(file) => file.flush(),
            None if self.unwritten.is_some() => Ok(()),
            None if self.path.exists() => File::create(&self.path).map(drop),
            None => Ok(()),
        };
        self.note(finished)
    }

    /// Its path, if it has any row.
    fn written(&self) -> Option<String> {
        (self.rows != 0 && self.unwritten.is_none()).then(|| self.path.display().to_string())
    }
}

impl Tally {
    /// Starts at zero. `length` is the size of the input in bytes, for the progress bar.
    pub fn new(input: &Path, rejects: Option<PathBuf>, length: Option<u64>) -> Self {
        let remarks = beside(rejects.as_deref().unwrap_or(input), ".remarks.ndjson");
        Self {
            started: Instant::now(),
            bar: progress_bar(length),
            rejects: List::new(rejects.unwrap_or_else(|| beside(input, ".rejects.ndjson"))),
            remarks: List::new(remarks),
            sent: false,
            writes: false,
            stopped: false,
            counts: Counts::default(),
        }
    }

    /// The next chunk of a file, after its rejects were listed; `None` at the end, or if the user stops the import.
    ///
    /// # Errors
    /// If the file cannot be read, or the list of rejects cannot be written.
    pub fn next_chunk(
        &mut self,
        source: &mut Source,
        stop: &CancellationToken,
    ) -> Result<Option<Chunk>, Failure> {
        self.progress(source.position(), self.done());
        let Some(mut chunk) = source.next_chunk()? else { return Ok(None) };
        if stop.is_cancelled() {
            self.stopped = true;
            return Ok(None);
        }
        self.counts.normalised += chunk.normalised;
        chunk.rejects.drain(..).try_for_each(|reject| self.reject(&reject))?;
        Ok(Some(chunk))
    }

    /// Notes that people are sent to a cluster, and whether that changes it.
    pub fn sends(&mut self, writes: bool) {
        (self.sent, self.writes) = (true, writes);
        (self.rejects.is_needed, self.remarks.is_needed) = (true, true);
    }

    /// Counts added and existing people.
    pub fn answered(&mut self, created: u64, existing: u64, revision: u64) {
        self.counts.created += created;
        self.counts.existing += existing;
        self.counts.revision = self.counts.revision.max(revision);
    }

    /// Lists what is not taken as the file says.
    ///
    /// # Errors
    /// When the list cannot be written.
    pub fn remark(&mut self, remark: &Reject) -> Result<(), Failure> {
        self.remarks.add(remark)
    }

    /// What is not taken as the file says, one cause per line; empty if there is nothing.
    pub fn remarks(&self) -> String {
        let (rows, causes) = (grouped(self.remarks.rows), self.remarks.causes.text());
        match (self.remarks.written(), &self.remarks.unwritten) {
            (Some(path), _) => format!("To be checked, {rows} times (see {path}):\n{causes}"),
            (None, Some(why)) if self.remarks.rows != 0 => {
                format!("To be checked, {rows} times, not listed ({why}):\n{causes}")
            }
            _ => String::new(),
        }
    }

    /// Updates the progress bar: `position` bytes of the input were read, and this many people are done.
    pub fn progress(&self, position: u64, people: u64) {
        self.bar.set_position(position);
        let rate = grouped(self.rate_of(people));
        self.bar.set_message(fill("{} people, {}/s", &[&grouped(people), &rate]));
    }

    /// Shows the work after the last row beside the bar.
    pub fn does(&self, what: &'static str) {
        self.bar.set_message(tr(what));
    }

    /// Ends the import of these files. If no person was rejected, the list of an earlier run is emptied.
    ///
    /// # Errors
    /// When a list cannot be written.
    pub fn finish(&mut self, files: &[Source]) -> Result<(), Failure> {
        for (passed_over, left_out) in files.iter().map(Source::skipped) {
            self.counts.passed_over += passed_over;
            self.counts.left_out += left_out;
        }
        self.bar.finish_and_clear();
        self.rejects.finish()?;
        self.remarks.finish()
    }

    /// The import was interrupted: describes which people are safe, and how to continue.
    pub fn interrupted(&mut self, failure: Failure) -> Failure {
        self.bar.finish_and_clear();
        let done = grouped(self.done());
        let next = match &failure {
            Failure::Input(_) | Failure::Negative(_) => "Mend that, then run the command again",
            Failure::Unavailable(_) | Failure::Fault(_) => "Run the same command again to continue",
        };
        // Exit code 1 is reserved for rejected people.
        failure.unanswered().reworded(|why| match self.writes {
            true => format!(
                "{why}\n{done} people were processed before that and are safe. {next}: no person is added twice."
            ),
            false => format!("{why}\nNothing was written."),
        })
    }

    /// The number of rejected people.
    pub fn rejected(&self) -> u64 {
        self.rejects.rows
    }

    /// The summary as JSON.
    pub fn json(&self, name: &str) -> Value {
        let summary = json!({
            "import": name,
            "rejected": self.rejected(),
            "stopped": self.stopped,
            "rejects_file": self.rejects.written(),
            "remarks": self.remarks.causes.json(),
            "remarks_file": self.remarks.written(),
            "seconds": self.started.elapsed().as_secs_f64(),
            "per_second": self.rate(),
        });
        joined(summary, json!(self.counts))
    }

    /// The summary as text, on one line.
    pub fn text(&self) -> String {
        let rejects = match self.rejects.written() {
            None if self.rejected() == 0 => "none rejected".to_owned(),
            None => {
                let why = self.rejects.unwritten.as_deref().unwrap_or_default();
                format!("{} REJECTED, not listed ({why})", grouped(self.rejected()))
            }
            Some(path) => format!("{} REJECTED (see {path})", grouped(self.rejected())),
        };
        let some = |count: u64, what: &str| {
            if count == 0 { String::new() } else { format!(", {} {what}", grouped(count)) }
        };
        let counts = &self.counts;
        let normalised = grouped(counts.normalised);
        let passed = some(counts.passed_over, "rows skipped because they contain no person")
            + &some(counts.left_out, "hidden or struck-out rows left out");
        if !self.sent {
            let checked = grouped(counts.checked);
            return format!(
                "{checked} people are well-formed ({normalised} after NFC), {rejects}{passed}; nothing was sent"
            );
        }
        let begin = if self.stopped {
            format!("Stopped at {}; run the same command again to continue. ", grouped(self.done()))
        } else {
            String::new()
        };
        format!(
            "{begin}{} people in {:.1} s ({}/s): {} created, {} there already{}, {normalised} normalised to NFC, {rejects}{passed}; revision {}",
            grouped(self.done()),
            self.started.elapsed().as_secs_f64(),
            grouped(self.rate()),
            grouped(counts.created),
            grouped(counts.existing),
            some(counts.changed, "changed"),
            counts.revision,
        )
    }

    /// The causes of rejects, the most frequent one first, one per line; empty if there are none.
    pub fn causes(&self) -> String {
        self.rejects.causes.text()
    }

    /// Lists a rejected person.
    ///
    /// # Errors
    /// When people are sent and the list cannot be written.
    pub fn reject(&mut self, reject: &Reject) -> Result<(), Failure> {
        self.rejects.add(reject)
    }

    fn done(&self) -> u64 {
        let Counts { checked, created, existing, changed, .. } = self.counts;
        checked + created + existing + changed + self.rejected()
    }

    /// People per second since the start.
    fn rate(&self) -> u64 {
        self.rate_of(self.done())
    }

    fn rate_of(&self, people: u64) -> u64 {
        let ms = self.started.elapsed().as_millis().max(1);
        u64::try_from(u128::from(people) * 1000 / ms).unwrap_or(u64::MAX)
    }
}

/// The file with this ending beside the input; for standard input, in the present folder.
pub fn beside(input: &Path, ending: &str) -> PathBuf {
    let input = if input == Path::new("-") { Path::new("import") } else { input };
    let mut name = input.as_os_str().to_owned();
    name.push(ending);
    name.into()
}

/// A progress bar for an input of this length in bytes; hidden without a terminal.
pub fn progress_bar(length: Option<u64>) -> ProgressBar {
    let Some(length) = length else {
        return ProgressBar::new_spinner().with_style(bar_style("{spinner} {msg}"));
    };
    let rest = fill("{}, {} left", &[&"{msg}", &"{eta}"]);
    ProgressBar::new(length).with_style(bar_style(&format!("{{bar:40}} {{percent:>3}}% {rest}")))
}

/// The most causes that are counted separately; a file usually has a few.
const CAUSES: usize = 1_000;
/// The most causes that are shown.
const SHOWN: usize = 8;

/// The number of rejects by column and reason, and the first one of each.
#[derive(Default)]
struct Causes(BTreeMap<(String, String), (u64, Reject)>);

impl Causes {
    /// Counts a reject.
    pub fn add(&mut self, reject: &Reject) {
        let cause = (reject.field.clone(), reject.detail.clone());
        if self.0.len() < CAUSES || self.0.contains_key(&cause) {
            self.0.entry(cause).or_insert_with(|| (0, reject.clone())).0 += 1;
        }
    }

    /// The causes with their rows, the most frequent one first.
    fn sorted(&self) -> Vec<&(u64, Reject)> {
        let mut causes: Vec<_> = self.0.values().collect();
        causes.sort_by_key(|(rows, first)| (Reverse(*rows), first.line));
        causes
    }

    /// The causes as JSON.
    pub fn json(&self) -> Value {
        let cause = |(rows, first): &(u64, Reject)| json!({ "field": first.field, "detail": first.detail, "rows": rows, "first_line": first.line });
        self.sorted().into_iter().map(cause).collect()
    }

    /// The causes, one per line; empty if there are none.
    pub fn text(&self) -> String {
        let causes = self.sorted();
        let mut text = String::new();
        for (rows, Reject { line, field, detail, sheet, written, .. }) in causes.iter().take(SHOWN) {
            let column = if field.is_empty() { String::new() } else { format!("{field:?}: ") };
            let written = if written.is_empty() { String::new() } else { format!(", written as {written}") };
            let rows = grouped(*rows);
            if *line == 0 && !sheet.is_empty() {
                // It concerns a whole sheet.
                text += &format!("{rows:>9} x {column}{detail} (for example {sheet:?})\n");
                continue;
            }
            let sheet = if sheet.is_empty() { String::new() } else { format!(" of sheet {sheet:?}") };
            text += &format!("{rows:>9} x {column}{detail} (first on line {line}{sheet}{written})\n");
        }
        if causes.len() > SHOWN {
            text += &format!("{:>9}   other causes: see the list\n", causes.len() - SHOWN);
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_to_be_checked_only_because_an_earlier_list_stays() {
        let folder = tempfile::tempdir().unwrap();
        // A folder stands for a list that cannot be emptied.
        std::fs::create_dir(folder.path().join("people.csv.remarks.ndjson")).unwrap();
        let mut tally = Tally::new(&folder.path().join("people.csv"), None, None);
        tally.finish(&[]).unwrap();
        assert_eq!(tally.remarks(), "");
    }
}
