//! `dancu book`: lists the office's register book, page by page.

use std::process::ExitCode;

use clap::builder::PossibleValuesParser;
use dancu_domain::book::KINDS;
use dancu_proto::registry::{CivilAct, ListActsRequest, WriteKind};
use dancu_ui::connect::Connect;
use dancu_ui::json::{named, whole, word};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table};
use dancu_ui::{Failure, answer, book, time};
use serde_json::json;

use crate::m;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    #[arg(value_parser = PossibleValuesParser::new(KINDS.map(|(kind, _)| word(kind))), help = tr(m::HELP_BOOK_KIND))]
    kind: Option<String>,
    #[arg(long, requires = "kind", help = tr(m::HELP_BOOK_YEAR))]
    year: Option<u32>,
    #[arg(long, requires = "kind", value_name = "ID", help = tr(m::HELP_BOOK_OFFICE))]
    office: Option<String>,
}

/// Prints all entries, or nothing if a page fails.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let mut request = match args.kind.as_deref().and_then(named::<WriteKind>) {
        Some(kind) => ListActsRequest {
            kind: kind.into(),
            year: args.year.unwrap_or(time::today().year),
            agency_id: args.office.unwrap_or_default(),
            ..Default::default()
        },
        None => ListActsRequest { since_ms: time::midnight(), ..Default::default() },
    };
    let client = args.connect.client()?;
    let mut acts = Vec::new();
    let meta = loop {
        let page = client.list_acts(request.clone()).await?;
        acts.extend(page.acts);
        if page.next_after.is_empty() {
            break page.meta;
        }
        request.after = page.next_after;
    };

    let row = |act: &CivilAct| book::row(act).into();
    let notes = acts.iter().flat_map(|act| {
        act.notes.iter().map(|note| format!("\n{}/{}: {}", act.number, act.year, book::note(note)))
    });
    let notes: String = notes.collect();
    answer::print(
        output,
        meta,
        "",
        || json!({ "acts": acts.iter().map(whole).collect::<Vec<_>>() }),
        || {
            let total = localize(m::BookTotal { count: acts.len() });
            if acts.is_empty() {
                total
            } else {
                format!("{}{notes}\n{total}", table(&book::COLUMNS.map(tr), acts.iter().map(row).collect()))
            }
        },
    )
}
