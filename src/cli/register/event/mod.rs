//! `dancu event`: records a life event, atomically for all the people involved.
//!
//! This file handles events that are given as JSON. `options.rs` provides a subcommand with options for each kind of event. The
//! kinds and their fields are defined in `dancu-forms`, which the console also uses for its forms.

mod options;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use dancu_forms::Change;
use dancu_proto::registry::Event;
use dancu_ui::Failure;
use dancu_ui::output::Output;

use super::{Submit, message};

/// One example of each kind.
const EXAMPLES: &str = r#"Events have options of their own, which accept names of units and dates as they are written in Viet Nam:

  dancu event birth --name "Nguyễn An" --born 31/01/2026 --gender nam --mother 001190000001 --place 001
  dancu event death --id 001190000001 --on 31/01/2026
  dancu event marriage 001190000001 001090000002 --on 31/01/2026
  dancu event move --id 001190000001 --to "Số 12, phường Hoàn Kiếm, Hà Nội"
  dancu event correct --id 001190000001 --born 17/05/1991 --place 001
  dancu event divorce 001190000001 001090000002 --on 31/01/2026 --document "12/2026/QĐST-HNGĐ"
  dancu event contact --id 001190000001 --phone 0901234567
  dancu event annul-death --id 001190000001 --reason "another person of this name" --decision "12/2026/QĐ-UBND"

All events as JSON, under the name of its kind. People are named by personal_id, person_uid, old_id_number or credential:

  {"birth": {"child": {"birth_name": {"family": "Nguyễn", "given": "An"}, "birth_date": "2026-01-31", "gender": "male"},
             "new_personal_id": {"place_code": "001"}, "mother": {"personal_id": "001190000001"}}}
  {"death": {"person": {"personal_id": "001190000001"}, "on": "2026-01-31"}}
  {"marriage": {"one": {"person_uid": 7}, "other": {"person_uid": 8}, "on": "2026-01-31"}}
  {"divorce": {"one": {"person_uid": 7}, "other": {"person_uid": 8}, "on": "2026-01-31"}}
  {"move": {"movers": [{"person": {"person_uid": 7}, "household_role": "head"}], "kind": "permanent",
            "to": {"unit_code": "00004", "unit_edition": "v34", "detail": "Số 1"}, "residence_file_no": "HS001"}}
  {"correction": {"person": {"person_uid": 7}, "birth_date": "1991-05-17", "new_personal_id": {"place_code": "001"}}}
  {"adoption": {"child": {"person_uid": 9}, "mother": {"person_uid": 7}}}

A mistake is corrected by an event of its own, with its grounds. Later changes stay; if they conflict with the correction, the answer
says what to do:

  {"annul_death": {"person": {"personal_id": "001190000001"},
                   "grounds": {"reason": "another person of this name", "legal_basis": "QĐ 12/2026/QĐ-UBND"}}}
  {"annul_marriage": {"one": {"person_uid": 7}, "other": {"person_uid": 8},
                      "grounds": {"reason": "a wrong number", "legal_basis": "QĐ 13/2026/QĐ-UBND"}}}
  {"annul_merge": {"duplicate": {"person_uid": 9},
                   "grounds": {"reason": "two people", "legal_basis": "QĐ 14/2026/QĐ-UBND"}}}
  {"revive_personal_id": {"personal_id": "001190000001",
                          "grounds": {"reason": "cancelled by mistake", "legal_basis": "QĐ 15/2026/QĐ-UBND"}}}

"source" next to the event says where it was recorded: {"death": {...}, "source": {"document": "TLKT 12/2026", "agency": "G15"}}"#;

/// Options of the command.
#[derive(clap::Args)]
#[command(after_long_help = EXAMPLES, subcommand_negates_reqs = true, args_conflicts_with_subcommands = true)]
pub struct Args {
    #[command(subcommand)]
    kind: Option<options::Options>,
    #[command(flatten)]
    submit: Submit,
    /// The event as JSON, @FILE to read it from a file, or - for standard input; see the examples in --help
    #[arg(required = true)]
    event: Option<String>,
}

/// Records the event.
///
/// # Errors
/// See [`Failure`]; negative if the event conflicts with the registry.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let by_options = args.kind.is_some();
    let (submit, change) = match args.kind {
        Some(kind) => kind.change()?,
        None => {
            let event: Event = message(&args.event.unwrap_or_default())?;
            (args.submit, Change::Event(event.into()))
        }
    };
    let change = change.checked()?;
    if by_options {
        change.remarks().iter().for_each(|remark| eprintln!("{remark}"));
    }
    submit.run(output, async |client, context| change.send(client, context).await).await
}
