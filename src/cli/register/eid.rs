//! `dancu eid`: manages electronic identity accounts.

use std::process::ExitCode;

use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    ChangeEid, EidLevel, EidState, ErrorReason, PartialDate, PersonKey, PhysicalStatusKind, ReadEidResponse,
};
use dancu_ui::json::word;
use dancu_ui::language::{self, localize, tr};
use dancu_ui::output::Output;
use dancu_ui::{Failure, answer, time};
use serde_json::json;

use super::{Ask, Edit};
use crate::{dates, m};

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    #[command(about = tr(m::HELP_EID_LEVEL))]
    Level {
        #[command(flatten)]
        edit: Edit,
        #[arg(help = tr(m::HELP_EID_LEVEL_LEVEL))]
        level: EidLevel,
        #[arg(long, value_parser = dates::date, help = tr(m::HELP_EID_LEVEL_ON))]
        on: Option<PartialDate>,
    },
    #[command(about = tr(m::HELP_EID_LOCK))]
    Lock {
        #[command(flatten)]
        edit: Edit,
        #[arg(long, help = tr(m::HELP_EID_LOCK_REASON))]
        reason: String,
    },
    #[command(about = tr(m::HELP_EID_UNLOCK))]
    Unlock(Edit),
    #[command(about = tr(m::HELP_EID_SHOW))]
    Show(Ask),
    #[command(about = tr(m::HELP_EID_USE))]
    Use(Ask),
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Level { edit, level, on } => {
            let (level, on) = (level.into(), Some(on.unwrap_or_else(time::today)));
            edit.run(output, |key| Kind::Eid(ChangeEid { key, level, on, ..ChangeEid::default() })).await
        }
        Command::Lock { edit, reason } => {
            edit.run(output, |key| with_state(key, EidState::Locked, reason)).await
        }
        Command::Unlock(edit) => {
            edit.run(output, |key| with_state(key, EidState::Unlocked, String::new())).await
        }
        Command::Show(ask) => {
            let (client, key, options) = ask.parts()?;
            print_account(output, client.eid(key, options).await?)
        }
        Command::Use(ask) => {
            let (client, key, options) = ask.parts()?;
            let answer = client.use_eid(key, options).await;
            let answer = answer.map_err(|error| match error.reason() {
                ErrorReason::EidLocked | ErrorReason::CredentialNotFound | ErrorReason::PersonInactive => {
                    Failure::from(error)
                }
                _ => Failure::from(error).unanswered(),
            })?;
            print_account(output, answer)
        }
    }
}

fn with_state(key: Option<PersonKey>, state: EidState, lock_reason: String) -> Kind {
    Kind::Eid(ChangeEid { key, state: state.into(), lock_reason, ..ChangeEid::default() })
}

fn print_account(output: &Output, answer: ReadEidResponse) -> Result<ExitCode, Failure> {
    let standing = answer.standing();
    let account = answer.account.unwrap_or_default();
    let level = match account.level() {
        EidLevel::EidLevel2 => 2,
        _ => 1,
    };
    let state = match account.state() {
        EidState::Locked => localize(m::EidLocked { reason: lock_reason(&account.lock_reason) }),
        _ => localize(m::EID_UNLOCKED),
    };
    let text = || localize(m::EidAccount { level, state });
    answer::about_person(output, (answer.meta, standing), "", || json!({ "eid_account": account }), text)
}

/// Translates the reason that the registry stores when a death locks an account. Any other reason is user input.
fn lock_reason(stored: &str) -> String {
    if stored == word(PhysicalStatusKind::Deceased) { language::word(stored) } else { stored.to_owned() }
}
