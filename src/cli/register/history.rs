//! `dancu person history` lists the changes to a record, with their time and author. `dancu person facts` lists its facts.

use std::process::ExitCode;

use dancu_ui::history::{marriage_ends, versions_json, versions_text};
use dancu_ui::language::tr;
use dancu_ui::output::Output;
use dancu_ui::{Failure, answer};
use serde_json::json;

use super::Ask;
use crate::m;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    ask: Ask,
    #[arg(long, default_value_t = 100, help = tr(m::HELP_PERSON_HISTORY_LIMIT))]
    limit: u32,
}

/// Maximum number of versions in one response.
const MAX_VERSIONS: u32 = 1000;

/// Lists the versions of the record.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = args.ask.parts()?;
    // Fetch one extra version, so that the oldest version shown can be compared with its predecessor.
    let wanted = if args.limit < MAX_VERSIONS { args.limit + 1 } else { args.limit };
    let answer = client.history(key, options, wanted, 0).await?;
    let (versions, before) = answer.versions.split_at(answer.versions.len().min(args.limit as usize));
    let more = answer.more || !before.is_empty();
    let older = if more { tr(m::HISTORY_MORE) } else { "" };
    let older = if more { format!("{older}\n") } else { String::new() };
    let json = || json!({ "versions": versions_json(versions), "more": more });
    // JSON has the versions without descriptions, so it needs no access to the records of spouses.
    let ends = marriage_ends(&client, if output.is_json() { &[] } else { &answer.versions }).await;
    let text = || versions_text(versions, before.first(), &ends);
    answer::about_person(output, (answer.meta.clone(), answer.standing()), &older, json, text)
}

/// Lists the person's facts.
///
/// # Errors
/// See [`Failure`].
pub async fn facts(ask: &Ask, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = ask.parts()?;
    let answer = client.history(key, options, 1, 0).await?;
    let all = answer.versions.first().map(|version| version.facts.as_slice()).unwrap_or_default();
    let text = || if all.is_empty() { tr(m::FACTS_NONE).to_owned() } else { dancu_ui::facts::text(all) };
    answer::about_person(
        output,
        (answer.meta.clone(), answer.standing()),
        "",
        || json!({ "facts": all }),
        text,
    )
}
