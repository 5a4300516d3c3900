//! `dancu book`: lists the office's register book, page by page.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use clap::builder::PossibleValuesParser;
use dancu_domain::book::KINDS;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{CivilAct, ListActsRequest, PersonField, ReadOptions, WriteKind};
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
            ..Default::default()
        },
        None => ListActsRequest { since_ms: time::midnight(), ..Default::default() },
    };
    let (client, mut acts, mut names) = (args.connect.client()?, Vec::new(), BTreeMap::new());
    let meta = loop {
        let page = client.list_acts(request.clone()).await?;
        acts.extend(page.acts);
        if page.next_after.is_empty() {
            break page.meta;
        }
        request.after = page.next_after;
    };
    let uids: BTreeSet<u64> = acts.iter().flat_map(|act| act.person_uids.clone()).collect();
    for uid in uids.into_iter().filter(|_| !output.is_json()) {
        let read = client.read_attributes(
            Key::PersonUid(uid).into(),
            &[PersonField::BirthName],
            ReadOptions::default(),
        );
        names.insert(uid, read.await?.person.unwrap_or_default().full_name());
    }
    let row = |act: &CivilAct| book::row(act, |uid| names.get(&uid).cloned().unwrap_or_default()).into();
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
                format!("{}\n{total}", table(&book::COLUMNS.map(tr), acts.iter().map(row).collect()))
            }
        },
    )
}
