//! `dancu check --subscribe`: subscribes to the people of a list whom the check has identified, under the references in one column.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use dancu_domain::text::folded;
use dancu_proto::registry::{PartialDate, Subject, Subscription, SubscriptionResult};
use dancu_ui::Failure;
use dancu_ui::language::{localize, tr};

use super::finding::{Finding, Outcome};
use super::reason::Reason;
use crate::import::{Reader, Row, typed_date};
use crate::m;
use crate::messages::with_field;

/// The options that `dancu verify` shares. Each command adds its own `--reference`.
#[derive(clap::Args, Clone)]
pub struct Subscribe {
    #[arg(long, value_name = "FEED", requires_all = ["reference", "until"], help = tr(m::HELP_SUBSCRIBE))]
    subscribe: Option<String>,
    #[arg(long, value_name = "DATE", requires = "subscribe", value_parser = typed_date, help = tr(m::HELP_SUBSCRIBE_UNTIL))]
    until: Option<PartialDate>,
}

impl Subscribe {
    /// The feed and the last day, if the user subscribes.
    pub fn terms(&self) -> Option<(&str, PartialDate)> {
        self.subscribe.as_deref().zip(self.until)
    }
}

/// What a check subscribes to.
#[derive(Debug)]
pub struct Subscriber {
    pub feed: String,
    pub until: PartialDate,
    /// The header of the column with the references.
    pub column: String,
    /// See [`has_number_formats`].
    pub has_number_formats: bool,
}

/// Whether a list is a workbook with a format that adds zeros or text to a number, as in 00000123 or KH0055. The reader does not say which
/// cells have it.
pub fn has_number_formats(list: &Path) -> bool {
    let mut styles = String::new();
    let archive = File::open(list).ok().and_then(|file| zip::ZipArchive::new(file).ok());
    if archive.and_then(|mut it| it.by_name("xl/styles.xml").ok()?.read_to_string(&mut styles).ok()).is_none()
    {
        return false;
    }
    styles.split("formatCode=\"").skip(1).filter_map(|rest| rest.split('"').next()).any(adds_to_integers)
}

fn adds_to_integers(format: &str) -> bool {
    let is_amount = format.contains([',', '.', '%']);
    !is_amount && format.contains(['0', '#']) && !["0", "#"].contains(&format)
}

impl Subscriber {
    /// The position of the references in a sheet.
    fn position(&self, reader: &Reader, sheet: usize) -> Option<usize> {
        let columns = &reader.layout().sheets.get(sheet)?.columns;
        columns.iter().find(|it| folded(&it.column) == folded(&self.column)).map(|it| it.position)
    }

    /// Fails unless the list is a table, and every sheet with people has the column.
    pub fn check(&self, reader: &Reader) -> Result<(), Failure> {
        if reader.mapping().is_none() {
            return Err(Failure::Input(localize(m::SUBSCRIBE_NEEDS_TABLE)));
        }
        for (index, sheet) in reader.layout().sheets.iter().enumerate() {
            if sheet.skipped.is_none() && sheet.rows > 0 && self.position(reader, index).is_none() {
                let columns =
                    sheet.columns.iter().map(|it| format!("{:?}", it.column)).collect::<Vec<_>>().join(", ");
                return Err(Failure::Input(localize(m::SubscribeNoColumn {
                    column: format!("{:?}", self.column),
                    columns,
                })));
            }
        }
        Ok(())
    }

    /// The reference of a row; empty if it has none, or a spreadsheet's error.
    pub fn reference(&self, reader: &Reader, row: &Row) -> Result<String, Failure> {
        let cell =
            self.position(reader, reader.locate(row.line()).0).and_then(|at| row.texts().into_iter().nth(at));
        let text = cell.filter(|text| !text.starts_with('#')).unwrap_or_default().trim().to_owned();
        if self.has_number_formats && text.parse::<u64>().is_ok() && !text.starts_with('0') {
            return Err(Failure::Input(localize(m::SUBSCRIBE_NUMBER_FORMAT)));
        }
        Ok(text)
    }

    /// The subscription for a row, unless its finding leaves a doubt about who the person is.
    pub fn subscription(
        &self,
        finding: &Finding,
        reference: String,
        subject: Option<Subject>,
    ) -> Option<Subscription> {
        let person = finding.each().find(|(index, _)| *index == 0)?.1;
        let is_certain = person.outcome >= Outcome::Differs
            && person.outcome != Outcome::SharedNumber
            && !person.has(Reason::OnlyDiacritics);
        Some(Subscription {
            reference,
            subject: Some(subject.filter(|_| is_certain)?),
            until: Some(self.until),
            only_if_confirmed: false,
        })
    }
}

/// Adds the result of a row's subscription to its finding. A row without a subscription always needs attention.
pub fn note(finding: &mut Finding, result: Option<&SubscriptionResult>) {
    match result.map(|result| &result.rejected) {
        Some(None) => return finding.add(Reason::Subscribed),
        Some(Some(why)) => {
            let field = why.field.split_once("].").map_or(why.field.as_str(), |(_, field)| field);
            let cause = with_field(field, why.message());
            finding.explain(Reason::NotSubscribed, m::SubscribeRejected { cause });
        }
        None => finding.add(Reason::NotSubscribed),
    }
    finding.worsen(if result.is_some() { Outcome::Refused } else { Outcome::PartlyCompared });
}

#[test]
fn formats_that_change_a_reference_are_recognized() {
    assert!(["00000000", "&quot;KH&quot;0000", "\\K0"].into_iter().all(adds_to_integers));
    assert!(!["General", "0", "@", "#,##0.00", "dd/mm/yyyy"].into_iter().any(adds_to_integers));
}
