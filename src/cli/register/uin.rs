//! `dancu uin` generates, cancels, reissues, checks and resolves personal ids (unique identification numbers). `dancu link`
//! checks whether a CMND number (the old 9-digit identity card number) and a personal id belong to the same person.

use std::process::ExitCode;

use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{AssignPersonalId, CancelPersonalId, NewPersonalId};
use dancu_proto::registry::{
    CheckUinStructureRequest, CheckUinStructureResponse, Gender, IdentifierLink, PartialDate,
    ResolveIdentifierResponse,
};
use dancu_ui::answer::{self, resolution_text};
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::json::{joined, whole, word};
use dancu_ui::language::{self, localize, tr};
use dancu_ui::outcome::Conclusion;
use dancu_ui::output::{Output, yes_or_no};
use dancu_ui::{Failure, standing};
use serde_json::json;

use super::{Edit, ReceiptFile, Strict, Submit};
use crate::{dates, m};

/// Options for generating a number.
#[derive(clap::Args)]
pub struct Make {
    #[command(flatten)]
    edit: Edit,
    #[arg(long, help = tr(m::HELP_UIN_GENERATE_PLACE))]
    place: String,
}

impl Make {
    async fn run(self, output: &Output, replace: bool) -> Result<ExitCode, Failure> {
        let new_personal_id = Some(NewPersonalId { place_code: self.place });
        self.edit
            .run(output, |key| Kind::AssignPersonalId(AssignPersonalId { key, new_personal_id, replace }))
            .await
    }
}

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    #[command(about = tr(m::HELP_UIN_GENERATE))]
    Generate(Make),
    #[command(about = tr(m::HELP_UIN_REISSUE))]
    Reissue(Make),
    #[command(about = tr(m::HELP_UIN_CANCEL))]
    Cancel {
        #[command(flatten)]
        submit: Submit,
        #[arg(help = tr(m::HELP_UIN_CANCEL_PERSONAL_ID))]
        personal_id: String,
    },
    #[command(about = tr(m::HELP_UIN_CHECK))]
    Check {
        #[command(flatten)]
        connect: Connect,
        #[arg(help = tr(m::HELP_UIN_CANCEL_PERSONAL_ID))]
        personal_id: String,
        #[arg(long, value_parser = dates::date, help = tr(m::HELP_UIN_CHECK_BORN))]
        born: Option<PartialDate>,
        #[arg(long, help = tr(m::HELP_UIN_CHECK_GENDER))]
        gender: Option<Gender>,
        #[arg(long, default_value = "", help = tr(m::HELP_UIN_CHECK_PLACE))]
        place: String,
    },
    #[command(about = tr(m::HELP_UIN_RESOLVE))]
    Resolve {
        #[command(flatten)]
        connect: Connect,
        #[command(flatten)]
        freshness: Freshness,
        #[arg(help = tr(m::HELP_UIN_CANCEL_PERSONAL_ID))]
        personal_id: String,
    },
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Generate(make) => make.run(output, false).await,
        Command::Reissue(make) => make.run(output, true).await,
        Command::Cancel { submit, personal_id } => {
            submit.run(output, Kind::CancelPersonalId(CancelPersonalId { personal_id })).await
        }
        Command::Check { connect, personal_id, born, gender, place } => {
            let request = CheckUinStructureRequest {
                personal_id,
                birth_date: born,
                gender: gender.map_or(0, Into::into),
                place_code: place,
            };
            let answer = connect.client()?.check_uin(request).await.map_err(Failure::from);
            let answer = answer.map_err(Failure::unanswered)?;
            print_check(output, &answer)
        }
        Command::Resolve { connect, freshness, personal_id } => print_resolution(
            output,
            connect.client()?.resolve_identifier(personal_id, freshness.options()).await?,
        ),
    }
}

fn print_check(output: &Output, answer: &CheckUinStructureResponse) -> Result<ExitCode, Failure> {
    let gender = word(answer.gender());
    output.result(
        || whole(answer),
        || {
            let verdict = if answer.valid {
                localize(m::UIN_VALID)
            } else {
                localize(m::UinInvalid { cause: answer.problem_message() })
            };
            if answer.place_code.is_empty() {
                return verdict;
            }
            let place = [answer.place_code.as_str(), &answer.place_name].join(" ");
            let says = localize(m::UinParts {
                place: place.trim_end(),
                gender: language::word(gender),
                year: answer.birth_year,
            });
            format!("{verdict}\n{says}")
        },
    )?;
    Ok(yes_or_no(answer.valid))
}

fn print_resolution(output: &Output, answer: ResolveIdentifierResponse) -> Result<ExitCode, Failure> {
    let (status, standing) = (word(answer.status()), answer.standing());
    answer::about_person(
        output,
        (answer.meta, standing),
        "",
        || json!({ "status": status, "chain": answer.chain, "person_uid": answer.person_uid }),
        || {
            let followed = match answer.chain.as_slice() {
                [] => String::new(),
                chain => localize(m::UinSuccessors { numbers: chain.join(" → ") }),
            };
            localize(m::UinResolved {
                status: language::word(status),
                successors: followed,
                uid: answer.person_uid,
            })
        },
    )
}

/// Options of `link`.
#[derive(clap::Args)]
pub struct Link {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    freshness: Freshness,
    #[command(flatten)]
    strict: Strict,
    #[command(flatten)]
    receipt: ReceiptFile,
    #[arg(help = tr(m::HELP_LINK_OLD_ID))]
    old_id: String,
    #[arg(help = tr(m::HELP_LINK_PERSONAL_ID))]
    personal_id: String,
}

/// Checks the link. The exit code is 0 if both numbers belong to one person. It is 1 if they do not, if several people hold the
/// CMND number, or if the agency's policy requires a living person and this is not one.
///
/// # Errors
/// See [`Failure`]. Every failure exits with 2 or more.
pub async fn link(args: Link, output: &Output) -> Result<ExitCode, Failure> {
    let Link { connect, freshness, strict, receipt, old_id, personal_id } = args;
    let (client, options) = (connect.client()?, freshness.options());
    let answer = if receipt.is_wanted() {
        client.verify_identifier_link_with_receipt(old_id, personal_id, options).await
    } else {
        client.verify_identifier_link(old_id, personal_id, options).await
    };
    let answer = answer.map_err(|e| Failure::from(e).unanswered())?;
    receipt.save(answer.receipt.as_ref())?;
    let conclusion = Conclusion::of(answer.outcome(), &answer.caveats);
    let (link, standing, how) = (answer.link(), answer.standing(), answer.resolution.unwrap_or_default());
    let (result, is_holder) = match link {
        IdentifierLink::Linked | IdentifierLink::NotLiving => (m::LINK_CONFIRMED, true),
        IdentifierLink::Ambiguous => (m::LINK_AMBIGUOUS, true),
        IdentifierLink::NotLinked | IdentifierLink::Unspecified => (m::LINK_DENIED, false),
    };
    let living_required = link == IdentifierLink::NotLiving;
    let remarks = standing::after_verdicts(standing, is_holder, living_required)
        + &standing::after_canceled_id(how.cancelled, living_required);
    let facts = || json!({ "link": word(link), "resolution": whole(&how), "standing": word(standing) });
    let text = || format!("{}{remarks}\n{}", localize(result), conclusion.text());
    answer::print(output, answer.meta, &resolution_text(&how), || joined(facts(), conclusion.json()), text)?;
    Ok(strict.code(yes_or_no(link == IdentifierLink::Linked), &conclusion))
}
