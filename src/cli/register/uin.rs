//! `dancu uin` generates, cancels, reissues, checks and resolves personal ids (unique identification numbers). `dancu link`
//! checks whether a CMND number (the old 9-digit identity card number) and a personal id belong to the same person.

use std::process::ExitCode;

use dancu_proto::registry::{
    CheckUinStructureRequest, CheckUinStructureResponse, Gender, IdentifierLink, PartialDate,
    ResolveIdentifierResponse,
};
use dancu_ui::Failure;
use dancu_ui::answer::{self, resolution_text};
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::json::{whole, word};
use dancu_ui::language::{fill, told, tr};
use dancu_ui::output::{Output, yes_or_no};
use serde_json::json;

use super::{Edit, Submit};

/// Options for generating a number.
#[derive(clap::Args)]
pub struct Make {
    #[command(flatten)]
    edit: Edit,
    /// Code of the place of birth registration, 3 digits
    #[arg(long)]
    place: String,
}

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Generate a personal id for a person who has none
    Generate(Make),
    /// Cancel a person's personal id, if there is one, and generate a new one
    Reissue(Make),
    /// Cancel a personal id; it still finds the person
    Cancel {
        #[command(flatten)]
        submit: Submit,
        /// The personal id
        personal_id: String,
    },
    /// Check the structure of a number, without a cluster: exit code 0 if it is valid, 1 if not
    Check {
        #[command(flatten)]
        connect: Connect,
        /// The personal id
        personal_id: String,
        /// Birth date with which it must agree
        #[arg(long)]
        born: Option<PartialDate>,
        /// Gender with which it must agree
        #[arg(long)]
        gender: Option<Gender>,
        /// Code of the place with which it must agree, 3 digits
        #[arg(long, default_value = "")]
        place: String,
    },
    /// Show whether a personal id is active, and which ids replaced it
    Resolve {
        #[command(flatten)]
        connect: Connect,
        #[command(flatten)]
        freshness: Freshness,
        /// The personal id
        personal_id: String,
    },
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Generate(Make { edit, place }) => {
            edit.run(output, async |client, context, key| client.generate_uin(context, key, place).await)
                .await
        }
        Command::Reissue(Make { edit, place }) => {
            edit.run(output, async |client, context, key| client.reissue_uin(context, key, place).await).await
        }
        Command::Cancel { submit, personal_id } => {
            submit.run(output, async |client, context| client.cancel_uin(context, personal_id).await).await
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
                tr("valid structure").to_owned()
            } else {
                fill("NOT valid: {}", &[&told(&answer.problem)])
            };
            if answer.place_code.is_empty() {
                return verdict;
            }
            let place = [answer.place_code.as_str(), &answer.place_name].join(" ");
            let says = fill("says: {}, {}, born {}", &[&place.trim_end(), &tr(gender), &answer.birth_year]);
            format!("{verdict}\n{says}")
        },
    )?;
    Ok(yes_or_no(answer.valid))
}

fn print_resolution(output: &Output, answer: ResolveIdentifierResponse) -> Result<ExitCode, Failure> {
    let status = word(answer.status());
    answer::print(
        output,
        answer.meta,
        "",
        || json!({ "status": status, "chain": answer.chain, "person_uid": answer.person_uid }),
        || {
            let followed = match answer.chain.as_slice() {
                [] => String::new(),
                chain => fill(", followed by {}", &[&chain.join(" → ")]),
            };
            fill("{}{}: person {}", &[&tr(status), &followed, &answer.person_uid])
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
    /// CMND number, 9 digits
    old_id: String,
    /// Personal id, 12 digits, active or cancelled
    personal_id: String,
}

/// Checks the link; 0 if both belong to one person, 1 if not, or if several people hold the CMND number.
///
/// # Errors
/// See [`Failure`]. Every failure exits with 2 or more.
pub async fn link(args: Link, output: &Output) -> Result<ExitCode, Failure> {
    let Link { connect, freshness, old_id, personal_id } = args;
    let answer = connect.client()?.verify_identifier_link(old_id, personal_id, freshness.options()).await;
    let answer = answer.map_err(|e| Failure::from(e).unanswered())?;
    let (link, how) = (answer.link(), answer.resolution.unwrap_or_default());
    let text = match link {
        IdentifierLink::Linked => "linked: both belong to one person",
        IdentifierLink::Ambiguous => "AMBIGUOUS: several people hold the CMND number, this one among them",
        _ => "NOT linked",
    };
    let json = || json!({ "link": word(link), "resolution": whole(&how) });
    answer::print(output, answer.meta, &resolution_text(&how), json, || tr(text).to_owned())?;
    Ok(yes_or_no(link == IdentifierLink::Linked))
}
