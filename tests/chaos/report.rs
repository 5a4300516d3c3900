//! Writes the report of a run to a directory: `report.md`, `timeline.svg` and `summary.json`. For each record that failed the
//! linearizability check, it also writes the history of calls, in the text format of `tests/testkit/check/history.rs`.

use std::fmt::Write as _;
use std::path::Path;
use std::{fs, io};

use dancu_harness::distance::Distance;
use dancu_testkit::workload::{WorkloadResult, Wrong};

use super::nemesis::PastFault;
use super::resources::Resource;
use super::timeline::timeline;
use super::verdict::{Outcome, Verdict};

/// The content of the report.
pub struct Run<'a> {
    /// The command that reproduces the run.
    pub command: &'a str,
    /// How long it took, in seconds.
    pub seconds: f64,
    /// The nodes' names.
    pub names: &'a [String],
    /// The latency of the link to each node; empty if no latency is simulated.
    pub lines: &'a [Distance],
    /// The history of the clients.
    pub told: &'a WorkloadResult,
    /// The faults.
    pub past: &'a [PastFault],
    /// The leaders, with their start times and terms.
    pub leaders: &'a [(f64, usize, u64)],
    /// The verdict.
    pub outcome: &'a Outcome,
}

impl Run<'_> {
    /// Writes the report.
    ///
    /// # Errors
    /// If the directory cannot be written.
    pub fn write(&self, folder: &Path) -> io::Result<()> {
        if folder.exists() {
            fs::remove_dir_all(folder)?;
        }
        fs::create_dir_all(folder)?;
        fs::write(folder.join("timeline.svg"), timeline(self))?;
        fs::write(folder.join("report.md"), self.markdown())?;
        fs::write(folder.join("summary.json"), serde_json::to_string_pretty(self.outcome)? + "\n")?;
        if self.outcome.verdict == Verdict::Broken {
            for Wrong { key, operations, .. } in &self.told.judged.wrong {
                let lines: Vec<String> = operations.iter().map(ToString::to_string).collect();
                fs::write(folder.join(format!("record-{key}.txt")), lines.join("\n") + "\n")?;
            }
        }
        Ok(())
    }

    /// The table of counts, which is also printed on the terminal.
    pub fn counts(&self) -> Vec<(&'static str, String)> {
        let outcome = self.outcome;
        let faults: Vec<String> =
            outcome.faults.iter().map(|(name, count)| format!("{name} {count}")).collect();
        let distances: Vec<String> =
            self.lines.iter().map(|line| line.round_trip.as_millis().to_string()).collect();
        let distances = if distances.is_empty() { "none".to_owned() } else { distances.join(", ") + " ms" };
        vec![
            ("round trips to the nodes", distances),
            ("answered calls", outcome.operations.to_string()),
            ("acknowledged writes", outcome.writes.to_string()),
            ("writes without an answer", outcome.unknown.to_string()),
            (
                "records judged",
                format!(
                    "{} ({} by revisions alone, {} in windows)",
                    outcome.records, outcome.given_up, self.told.judged.cut
                ),
            ),
            ("faults", format!("{}: {}", self.past.len(), faults.join(", "))),
            ("leader changes", outcome.leader_changes.to_string()),
            ("read rounds", {
                let [votes, logs] = outcome.read_rounds;
                format!("{votes} by votes, {logs} by logs without a leader")
            }),
            ("longest write gap", format!("{} ms", outcome.longest_write_gap_ms)),
            (
                "restored backup",
                outcome.restored_revision.map_or("not verified".to_owned(), |revision| {
                    format!("identical at revision {revision}")
                }),
            ),
        ]
    }

    fn markdown(&self) -> String {
        let mut text = format!(
            "# {:?}\n\nRepeat with `{}`; it ran for {:.0} s.\n\n",
            self.outcome.verdict, self.command, self.seconds
        );
        for reason in &self.outcome.reasons {
            let _ = writeln!(text, "- {reason}");
        }
        text += "\n![Calls, faults and leaders over time](timeline.svg)\n\n| what | how much |\n|---|---|\n";
        for (what, value) in self.counts() {
            let _ = writeln!(text, "| {what} | {value} |");
        }
        text += "\n| node | what it took | start | end | most | growth in an hour |\n|---|---|---:|---:|---:|---:|\n";
        for Resource { node, what, start, end, most, growth_per_hour } in &self.outcome.resources {
            let growth = growth_per_hour.map_or("not judged".to_owned(), |growth| format!("{growth:.1}"));
            let _ = writeln!(text, "| {node} | {what} | {start:.0} | {end:.0} | {most:.0} | {growth} |");
        }
        text += "\n| from, s | to, s | fault | at | what it does |\n|---:|---:|---|---|---|\n";
        for one in self.past {
            let nodes: Vec<&str> = one.nodes.iter().map(|node| self.names[*node].as_str()).collect();
            let (from, to, nodes) = (one.from, one.to, nodes.join(", "));
            let what = if one.detail.is_empty() { one.fault.about() } else { &one.detail };
            let _ = writeln!(text, "| {from:.1} | {to:.1} | {} | {nodes} | {what} |", one.fault);
        }
        text
    }
}
