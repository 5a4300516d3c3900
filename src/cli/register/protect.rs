//! `dancu person protect`: orders or lifts the protection of a person at risk.

use std::process::ExitCode;

use dancu_proto::registry::{PartialDate, ProtectionKind, SetProtection};
use dancu_ui::language::tr;
use dancu_ui::output::Output;
use dancu_ui::{Failure, errln, json};

use super::Edit;
use crate::{dates, m};

/// The options.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    edit: Edit,
    #[arg(long, value_name = "WHAT", help = tr(m::HELP_PERSON_PROTECT_HIDE))]
    hide: ProtectionKind,
    #[arg(long, help = tr(m::HELP_PERSON_PROTECT_DECISION))]
    decision: String,
    #[arg(long, value_name = "DATE", value_parser = dates::date, required_unless_present = "lift", help = tr(m::HELP_PERSON_PROTECT_UNTIL))]
    until: Option<PartialDate>,
    #[arg(long, conflicts_with = "until", help = tr(m::HELP_PERSON_PROTECT_LIFT))]
    lift: bool,
}

/// Runs the command.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let Args { edit, hide, decision, until, lift } = args;
    let mut set = SetProtection { key: Some(edit.whom.key()), kind: hide.into(), decision, until, lift };
    json::normalise(&mut set);
    let mut changed = false;
    let sent = edit.submit.run(output, async |client, context| {
        let response = client.set_protection(context, set).await?;
        changed = response.written.as_ref().is_some_and(|written| written.changed);
        Ok(response)
    });
    let code = sent.await?;
    if lift && !changed {
        errln!("{}", tr(m::PROTECT_NOTHING_TO_LIFT));
    } else if !lift && hide == ProtectionKind::Whereabouts {
        errln!("{}", tr(m::PROTECT_RELATIVES_NOTE));
    }
    Ok(code)
}
