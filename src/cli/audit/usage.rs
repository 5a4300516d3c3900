//! `dancu audit usage`: reports how often each agency called the registry. The calls are counted by API method, by day, and by
//! administrative procedure (the government service for which a call was made).

use std::process::ExitCode;
use std::time::Duration;

use dancu_proto::registry::QueryAccessesRequest;
use dancu_ui::Failure;
use dancu_ui::audit::usage::{MOST, Uses};
use dancu_ui::audit::words::Names;
use dancu_ui::connect::Connect;
use dancu_ui::output::Output;
use serde_json::json;

use super::history::omissions_text;
use crate::dates;

/// Selects accesses.
#[derive(clap::Args)]
pub struct Usage {
    #[command(flatten)]
    connect: Connect,
    /// From this time on, for example 31/01/2026, 2026-01-31 or 2026-01-31T10:00
    #[arg(long, value_parser = dates::since)]
    from: Option<u64>,
    /// Before this time; with a date alone, that whole day is included
    #[arg(long, value_parser = dates::until)]
    until: Option<u64>,
    /// Only this agency
    #[arg(long, default_value = "")]
    by_agency: String,
}

/// Counts the accesses of a period.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Usage, output: &Output) -> Result<ExitCode, Failure> {
    /// Effectively unlimited: counting a year of accesses takes a long time, and each request has its own timeout.
    const TIMEOUT: Duration = Duration::from_secs(30 * 86_400);
    let client = args.connect.client()?;
    let names = Names::known_to(&client).await;
    let asked = QueryAccessesRequest {
        agency_id: args.by_agency,
        from_ms: args.from.unwrap_or(0),
        until_ms: args.until.unwrap_or(0),
        ..QueryAccessesRequest::default()
    };
    let uses = Uses::count(&client, &names, asked, TIMEOUT).await?;
    if uses.is_full() {
        let advice = "choose a shorter period, or one agency by --by-agency";
        return Err(Failure::Input(format!("more than {MOST} different uses: {advice}")));
    }
    output.answer(|| json!({ "uses": uses.json() }), || uses.text(), || omissions_text(&uses.coverage, false))
}
