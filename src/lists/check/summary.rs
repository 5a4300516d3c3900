//! Summarizes the comparison of a list with the registry: how many rows match, which columns have mismatches, and which rows most
//! need attention.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use dancu_ui::language::{Text, localize, tr, word};
use dancu_ui::output::grouped;
use serde_json::{Value, json};

use super::account::{Account, of_person};
use super::claims::name;
use super::finding::{Cell, Finding, Outcome};
use super::reason::Reason;
use super::section::{self, Section};
use crate::import::{Reader, Row, without_advice};
use crate::m;

/// Maximum number of findings that are kept for each outcome.
const MAX_KEPT: usize = 50;

/// Maximum number of rows per outcome that the text summary lists.
const MAX_LISTED: usize = 5;

/// The counts of a list.
#[derive(Default)]
pub struct Summary {
    /// For each outcome, the number of rows and the first findings.
    outcomes: BTreeMap<Outcome, (u64, Vec<Finding>)>,
    /// By attribute: the number of cells by verdict, in the order of [`Cell::ALL`].
    cells: BTreeMap<i32, [u64; 4]>,
    /// The attributes with verdicts, by the index of their person.
    attributes: BTreeMap<usize, BTreeSet<i32>>,
    /// The rows that need attention and whose findings are kept, by line. Complete once the copy is written.
    rows: BTreeMap<u64, Row>,
    /// The number of rows with each reason.
    reasons: BTreeMap<Reason, u64>,
    /// The number of rows in which nothing differs, but for which the node did not say whether the person is alive.
    without_standing: u64,
    account: Account,
    /// Whether the registry returned tokens.
    pub has_tokens: bool,
    /// Whether a table has several people in a row.
    pub has_people: bool,
}

/// The line of a row as the user sees it, with its sheet if there are several.
pub fn place(reader: &Reader, line: u64) -> String {
    let (sheet, line) = reader.place(line);
    if sheet.is_empty() { line.to_string() } else { format!("{sheet}: {line}") }
}

impl Summary {
    /// Counts a finding.
    pub fn add(&mut self, finding: &Finding) {
        let (rows, named) = self.outcomes.entry(finding.outcome).or_default();
        *rows += 1;
        self.has_tokens |= finding.each().any(|(_, person)| !person.token.is_empty());
        self.has_people |= !finding.people.is_empty();
        self.without_standing +=
            u64::from(finding.outcome == Outcome::PartlyCompared && finding.has(Reason::StandingUnknown));
        for reason in &finding.reasons {
            *self.reasons.entry(*reason).or_default() += 1;
        }
        if named.len() < MAX_KEPT {
            named.push(finding.clone());
        }
        for (index, person) in finding.each() {
            self.attributes.entry(index).or_default().extend(person.cells.keys());
            for (attribute, cell) in &person.cells {
                let position = Cell::ALL.iter().position(|other| other == cell).unwrap_or_default();
                self.cells.entry(*attribute).or_default()[position] += 1;
            }
        }
    }

    /// Adds the account of the list, once all findings are counted.
    pub(super) fn set_account(&mut self, account: Account) {
        self.account = account;
        for (value, counts) in &self.cells {
            if matches!(counts, [0, 0, 0, _]) {
                self.account.forbid(*value);
            }
        }
    }

    /// Keeps a row if it needs attention and its finding was kept. Rows must be passed in order.
    pub fn keep(&mut self, finding: &Finding, row: Row) {
        let kept = self.outcomes.get(&finding.outcome).and_then(|(_, kept)| kept.last());
        if finding.outcome.needs_attention() && kept.is_some_and(|last| finding.line <= last.line) {
            self.rows.insert(finding.line, row);
        }
    }

    /// Removes and returns the kept row of a finding.
    pub fn take(&mut self, finding: &Finding) -> Option<Row> {
        self.rows.remove(&finding.line)
    }

    /// For each outcome, most urgent first, the number of rows and the first findings.
    pub fn outcomes(&self) -> impl DoubleEndedIterator<Item = (Outcome, u64, &[Finding])> {
        self.outcomes.iter().map(|(outcome, (rows, kept))| (*outcome, *rows, kept.as_slice()))
    }

    /// By attribute: the number of cells by verdict, in the order of [`Cell::ALL`].
    pub fn cells(&self) -> impl Iterator<Item = (i32, [u64; 4])> {
        self.cells.iter().map(|(attribute, counts)| (*attribute, *counts))
    }

    /// The number of rows.
    pub fn rows(&self) -> u64 {
        self.outcomes.values().map(|(rows, _)| rows).sum()
    }

    /// Whether the registry agrees with every row, no column is undecided, and nobody may have been passed over.
    pub fn agrees(&self) -> bool {
        self.outcomes.keys().eq([&Outcome::Same]) && self.account.missed().next().is_none()
    }

    /// What the counts do not show: undecided columns, and people who were not checked at all, or not for deaths.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings: Vec<String> = self.account.missed().collect();
        if self.without_standing != 0 {
            warnings.push(localize(m::CheckStandingNotChecked { count: grouped(self.without_standing) }));
        }
        warnings
    }

    /// The titles of the filled columns that were not compared.
    pub fn not_compared(&self) -> Vec<String> {
        self.account.not_compared()
    }

    /// The titles of the undecided columns.
    pub fn undecided_titles(&self) -> Vec<String> {
        self.account.undecided_titles()
    }

    /// How each sheet and column was treated.
    pub fn account(&self) -> Vec<Section> {
        self.account.sections(without_advice)
    }

    /// The attributes with verdicts, by the index of their person.
    pub fn attributes(&self) -> &BTreeMap<usize, BTreeSet<i32>> {
        &self.attributes
    }

    /// The summary as JSON.
    pub fn json(&self, copy: &Path) -> Value {
        let outcomes =
            self.outcomes.iter().map(|(outcome, (rows, _))| (outcome.word().to_owned(), json!(rows)));
        let cells = self.cells.iter().map(|(attribute, counts)| {
            let counts =
                Cell::ALL.iter().zip(counts).map(|(cell, count)| (cell.word().to_owned(), json!(count)));
            (name(*attribute).to_owned(), Value::Object(counts.collect()))
        });
        let reasons = self.reasons.iter().map(|(reason, rows)| (reason.word().to_owned(), json!(rows)));
        json!({
            "unread_columns": self.account.unused_json(), "sheets": self.account.sheets_json(),
            "undecided_columns": self.account.undecided(),
            "reasons": Value::Object(reasons.collect()),
            "standing_not_checked": self.without_standing,
            "rows": self.rows(), "agrees": self.agrees(), "copy": copy.display().to_string(),
            "outcomes": Value::Object(outcomes.collect()), "cells": Value::Object(cells.collect()),
        })
    }

    /// The whole summary, with all kept rows that need attention.
    pub fn sections(&self, reader: &Reader) -> Vec<Section> {
        self.counts().chain(self.account()).chain(self.urgent_rows(reader, MAX_KEPT)).collect()
    }

    /// The summary as text. `loss` says what the copy does not preserve.
    pub fn text(&self, copy: &Path, reader: &Reader, loss: Option<Text>) -> String {
        let path =
            [localize(m::CheckCopyPath { file: copy.display() })].into_iter().chain(loss.map(localize));
        let sections =
            self.counts().chain(self.account.outline()).chain(self.urgent_rows(reader, MAX_LISTED));
        section::text(sections.chain(path.map(Section::sentence)).collect())
    }

    /// The warnings, and the counts of results, verdicts and reasons.
    fn counts(&self) -> impl Iterator<Item = Section> {
        let outcomes =
            self.outcomes.iter().rev().map(|(outcome, (rows, _))| vec![grouped(*rows), word(outcome.word())]);
        let outcomes =
            Section::table("", &[m::CHECK_HEADER_PEOPLE, m::CHECK_HEADER_RESULT], outcomes.collect());
        let outcomes = outcomes.unwrap_or_else(|| Section::sentence(localize(m::CHECK_NO_PEOPLE)));
        let header = [
            m::CHECK_HEADER_VALUE,
            m::CHECK_HEADER_SAME,
            m::CHECK_HEADER_DIFFERENT,
            m::CHECK_HEADER_NOT_KNOWN,
            m::CHECK_HEADER_NOT_AUTHORIZED,
        ];
        let cells = self
            .cells()
            .map(|(value, counts)| std::iter::once(word(name(value))).chain(counts.map(grouped)).collect());
        let cells = Section::table("", &header, cells.collect());
        let reasons =
            self.reasons.iter().map(|(reason, rows)| vec![grouped(*rows), localize(reason.label())]);
        let reasons = Section::table("", &[m::CHECK_HEADER_PEOPLE, m::CHECK_HEADER_NOTE], reasons.collect());
        [outcomes]
            .into_iter()
            .chain(self.warnings().into_iter().map(Section::sentence))
            .chain(cells)
            .chain(reasons)
    }

    /// The first rows of each outcome that needs attention.
    fn urgent_rows(&self, reader: &Reader, most: usize) -> Option<Section> {
        let row =
            |finding: &Finding| {
                let mut differing = Vec::new();
                for (index, person) in finding.each() {
                    let values = person
                        .cells
                        .iter()
                        .filter(|(_, cell)| **cell == Cell::Other)
                        .map(|(value, _)| word(name(*value)));
                    differing.extend(values.map(|value| {
                        if finding.people.is_empty() { value } else { of_person(index, &value) }
                    }));
                }
                let note = localize(finding.note_message());
                vec![place(reader, finding.line), word(finding.outcome.word()), differing.join(", "), note]
            };
        let urgent = self.outcomes().filter(|(outcome, ..)| outcome.needs_attention());
        let rows = urgent.flat_map(|(_, _, kept)| kept.iter().take(most)).map(row).collect();
        let header =
            [m::CHECK_HEADER_LINE, m::CHECK_HEADER_RESULT, m::CHECK_HEADER_VALUE, m::CHECK_HEADER_NOTE];
        Section::table(tr(m::CHECK_URGENT_ROWS), &header, rows)
    }
}
