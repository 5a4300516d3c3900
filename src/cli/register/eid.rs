//! `dancu eid`: manages electronic identity accounts.

use std::process::ExitCode;

use dancu_client::Client;
use dancu_proto::registry::{EidLevel, EidState, ErrorReason, PartialDate, ReadEidResponse};
use dancu_ui::language::{fill, told, tr};
use dancu_ui::output::Output;
use dancu_ui::{Failure, answer, time};
use serde_json::json;

use super::{Ask, Edit};

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Open the account, or change its level
    Level {
        #[command(flatten)]
        edit: Edit,
        /// The level
        level: EidLevel,
        /// The day on which the age counts [default: today]
        #[arg(long)]
        on: Option<PartialDate>,
    },
    /// Lock the account
    Lock {
        #[command(flatten)]
        edit: Edit,
        /// The reason
        #[arg(long)]
        reason: String,
    },
    /// Unlock the account
    Unlock(Edit),
    /// Show the account, including a locked one
    Show(Ask),
    /// Check whether the account is usable: exit code 0 if it is, 1 if it is locked or there is none
    Use(Ask),
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Level { edit, level, on } => {
            let on = on.unwrap_or_else(time::today);
            edit.run(output, async |client, context, key| client.set_eid_level(context, key, level, on).await)
                .await
        }
        Command::Lock { edit, reason } => {
            edit.run(output, async |client, context, key| client.lock_eid(context, key, reason).await).await
        }
        Command::Unlock(edit) => edit.run(output, Client::unlock_eid).await,
        Command::Show(ask) => {
            let (client, key, options) = ask.parts()?;
            print_account(output, client.eid(key, options).await?)
        }
        Command::Use(ask) => {
            let (client, key, options) = ask.parts()?;
            let answer = client.use_eid(key, options).await;
            let answer = answer.map_err(|error| match error.reason() {
                ErrorReason::EidLocked | ErrorReason::CredentialNotFound => Failure::from(error),
                _ => Failure::from(error).unanswered(),
            })?;
            print_account(output, answer)
        }
    }
}

fn print_account(output: &Output, answer: ReadEidResponse) -> Result<ExitCode, Failure> {
    let account = answer.account.unwrap_or_default();
    let level = match account.level() {
        EidLevel::EidLevel2 => 2,
        _ => 1,
    };
    let state = match account.state() {
        EidState::Locked => fill("LOCKED: {}", &[&told(&account.lock_reason)]),
        _ => tr("unlocked").to_owned(),
    };
    let text = || fill("level {}, {}", &[&level, &state]);
    answer::print(output, answer.meta, "", || json!({ "eid_account": account }), text)
}
