//! Stops a check when nearly every row mismatches, as it does when a column has shifted against the others. Each mismatch costs a
//! guess about the holder of the row's number, so two such checks could lock the agency out of everyone in its list.

use std::collections::VecDeque;

use super::finding::Finding;

/// The number of compared rows from which the guard draws a conclusion.
pub const MIN_ROWS: usize = 20;

/// The number of latest rows that the guard looks at. A short run of bad rows, as in a sorted list, does not stop a check.
const WINDOW: usize = 200;

/// The share of mismatches at which a check stops, in percent.
const STOP_PERCENT: usize = 90;

/// Whether each of the latest rows had a person with another name or birth date than the holder of the person's number.
#[derive(Default)]
pub struct Guard(VecDeque<bool>);

impl Guard {
    /// Looks at the next finding.
    pub fn add(&mut self, finding: &Finding) {
        let Some(is_mismatch) = finding.each().filter_map(|(_, person)| person.mismatch()).max() else {
            return;
        };
        if self.0.len() == WINDOW {
            self.0.pop_front();
        }
        self.0.push_back(is_mismatch);
    }

    /// Whether enough rows were compared for a conclusion.
    pub fn has_evidence(&self) -> bool {
        self.0.len() >= MIN_ROWS
    }

    /// The numbers of mismatches and of rows, if the check must stop.
    pub fn alarm(&self) -> Option<(usize, usize)> {
        let (mismatches, rows) = (self.0.iter().filter(|is_mismatch| **is_mismatch).count(), self.0.len());
        (self.has_evidence() && mismatches * 100 >= rows * STOP_PERCENT).then_some((mismatches, rows))
    }
}
