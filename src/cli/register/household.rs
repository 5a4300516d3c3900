//! `dancu household`: shows households, and verifies who belongs to one.

use std::process::ExitCode;

use dancu_domain::matching::full_name;
use dancu_proto::registry::{
    HouseholdMember, HouseholdRole, PersonKey, Verdict, VerifyHouseholdRequest, VerifyHouseholdResponse,
};
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::json::{whole, word};
use dancu_ui::language::{self, fill, tr};
use dancu_ui::output::{Output, table};
use dancu_ui::{Failure, answer};
use serde_json::{Value, json};

use super::Ask;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// List the household that a person belongs to
    Show(Ask),
    /// Verify that two people belong to one household: exit code 0 if all is confirmed, 1 if not
    Verify {
        #[command(flatten)]
        connect: Connect,
        #[command(flatten)]
        freshness: Freshness,
        /// One person: a personal id, a CMND number, uid=NUMBER or TYPE=NUMBER
        person: PersonKey,
        /// The other person
        other: PersonKey,
        /// Role of the first person towards the head
        #[arg(long)]
        role: Option<HouseholdRole>,
        /// Role of the other person towards the head
        #[arg(long)]
        other_role: Option<HouseholdRole>,
    },
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Show(ask) => show(&ask, output).await,
        Command::Verify { connect, freshness, person, other, role, other_role } => {
            let request = VerifyHouseholdRequest {
                person: Some(person),
                other: Some(other),
                role: role.map_or(0, Into::into),
                other_role: other_role.map_or(0, Into::into),
                options: Some(freshness.options()),
                ..VerifyHouseholdRequest::default()
            };
            let answer = connect.client()?.verify_household(request).await;
            let answer = answer.map_err(|e| Failure::from(e).unanswered())?;
            let (about, text) = ((answer.meta.clone(), answer.guesses), || verified_text(&answer));
            answer::verified(output, about, "", answer.all_match, || json!(answer), text)
        }
    }
}

async fn show(ask: &Ask, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = ask.parts()?;
    let answer = client.household(key, options).await?;
    answer::print(
        output,
        answer.meta,
        "",
        || {
            let members: Vec<Value> = answer.members.iter().map(whole).collect();
            json!({ "residence_file_no": answer.residence_file_no, "members": members })
        },
        || {
            if answer.residence_file_no.is_empty() {
                return tr("belongs to no household").to_owned();
            }
            let header = ["uid", "role", "name", "personal id", "CMND"];
            let shown = table(&header, answer.members.iter().map(member_row).collect());
            format!("{}\n{shown}", fill("household {}", &[&answer.residence_file_no]))
        },
    )
}

fn member_row(member: &HouseholdMember) -> Vec<String> {
    let name = member.birth_name.as_ref().map(full_name).unwrap_or_default();
    let (uid, old_ids) = (member.person_uid.to_string(), member.old_id_numbers.join(", "));
    vec![uid, language::word(word(member.role())), name, member.personal_id.clone(), old_ids]
}

/// Formats the requested checks and their verdicts.
fn verified_text(answer: &VerifyHouseholdResponse) -> String {
    let all = [
        ("same household", answer.same_household()),
        ("role", answer.role()),
        ("other role", answer.other_role()),
    ];
    let asked = all.into_iter().filter(|(_, verdict)| *verdict != Verdict::Unspecified);
    let row = |(question, verdict)| vec![tr(question).to_owned(), language::word(word(verdict))];
    let shown = table(&["claim", "verdict"], asked.map(row).collect());
    let all = if answer.all_match { "all match" } else { "NOT all match" };
    format!("{shown}\n{}", tr(all))
}
