//! `dancu policy`: manages access control. A policy is a named set of permissions that can be assigned to agencies. The
//! subcommands are:
//!
//! ```text
//! apply            applies the definitions of policies, agencies and administrative procedures from TOML files
//! delete           deletes unused policies
//! show             shows all definitions, or describes one agency's permissions
//! explain          explains why an access would be allowed or denied
//! suspend, resume  blocks an agency's access, or restores it
//! lift             lets an agency verify claims about a person again after too many failed attempts
//! ```

mod file;

use std::process::ExitCode;

use serde_json::{Value, json};

use dancu_proto::registry::{
    ExplainRequest, ExplainResponse, LiftGuessesRequest, RequestContext, SuspendAgencyRequest,
};
use dancu_ui::Failure;
use dancu_ui::connect::{Connect, PersonArgs};
use dancu_ui::json::whole;
use dancu_ui::language::tr;
use dancu_ui::output::{Output, table, yes_or_no};
use dancu_ui::policy::file::{fields, operations, permissions};
use dancu_ui::policy::show::{all_json, all_text, one_json, one_text};

use crate::m;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Apply the procedures, policies and agencies in files, atomically; the command is idempotent
    ///
    /// cluster/policy.toml is an example. Nothing is removed: an agency that is no longer in the files keeps its
    /// permissions.
    Apply(file::Apply),
    /// Delete policies that no agency uses any more
    Delete(file::Delete),
    /// Show all agencies, procedures and policies, or what one agency may do
    Show {
        #[command(flatten)]
        connect: Connect,
        /// Id of the agency
        agency_id: Option<String>,
    },
    /// Explain whether a call would be allowed, and why; exit code 1 if it would be denied
    Explain(Box<Explain>),
    /// Suspend an agency, regardless of its permissions
    Suspend {
        #[command(flatten)]
        connect: Connect,
        /// Id of the agency
        agency_id: String,
        #[arg(long, help = tr(m::HELP_EID_LOCK_REASON))]
        because: String,
    },
    /// Reset an agency's failed verification attempts for a person, so that it can verify the person again immediately
    Lift {
        #[command(flatten)]
        connect: Connect,
        /// Id of the agency
        agency_id: String,
        #[command(flatten)]
        whom: PersonArgs,
        /// The reason, which the person's audit trail shows
        #[arg(long)]
        because: String,
    },
    /// End the suspension of an agency
    Resume {
        #[command(flatten)]
        connect: Connect,
        /// Id of the agency
        agency_id: String,
    },
}

/// The call to explain. Its purpose, basis, procedure and consent are connection options.
#[derive(clap::Args)]
pub struct Explain {
    #[command(flatten)]
    connect: Connect,
    /// Explain a call of this agency, with an operator's certificate [default: the agency of the certificate]
    #[arg(long, value_name = "AGENCY")]
    of: Option<String>,
    /// Fields to read, separated by commas
    #[arg(long, value_delimiter = ',', value_name = "FIELDS")]
    read: Vec<String>,
    /// Attributes to verify, for example full_name,given_name=folded
    #[arg(long, value_delimiter = ',', value_name = "ATTRIBUTES")]
    verify: Vec<String>,
    /// Fields to write, separated by commas
    #[arg(long, value_delimiter = ',', value_name = "FIELDS")]
    write: Vec<String>,
    /// Other operations, for example find,patch
    #[arg(long = "do", value_delimiter = ',', value_name = "OPERATIONS")]
    operations: Vec<String>,
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Apply(args) => file::apply(args, output).await,
        Command::Delete(args) => file::delete(args, output).await,
        Command::Show { connect, agency_id } => {
            let all = connect.client()?.read_policies().await?;
            match agency_id {
                None => output.result(|| all_json(&all), || all_text(&all)),
                Some(id) => {
                    let agency = all.agencies.iter().find(|agency| agency.agency_id == id);
                    let agency =
                        agency.ok_or_else(|| Failure::Negative(format!("no agency has the id {id}")))?;
                    output.result(|| one_json(agency, &all), || one_text(agency, &all))
                }
            }
        }
        Command::Explain(asked) => explain(*asked, output).await,
        Command::Suspend { connect, agency_id, because } => {
            let text = format!("{agency_id} is suspended: from now on it can neither read nor write");
            let request = SuspendAgencyRequest { agency_id, suspended: true, because };
            let changed = connect.client()?.suspend_agency(request).await?.changed;
            output.result(|| json!({ "suspended": true, "changed": changed }), || text)
        }
        Command::Lift { connect, agency_id, whom, because } => {
            let text = format!("{agency_id} may verify this person again");
            let request = LiftGuessesRequest { agency_id, key: Some(whom.key()), because };
            let changed = connect.client()?.lift_guesses(request).await?.changed;
            let nothing = "nothing to lift: the agency has made no wrong claims, or there is no such person";
            output
                .result(|| json!({ "changed": changed }), || if changed { text } else { nothing.to_owned() })
        }
        Command::Resume { connect, agency_id } => {
            let text = format!("{agency_id} is no longer suspended");
            let request = SuspendAgencyRequest { agency_id, ..SuspendAgencyRequest::default() };
            let changed = connect.client()?.suspend_agency(request).await?.changed;
            output.result(|| json!({ "suspended": false, "changed": changed }), || text)
        }
    }
}

async fn explain(asked: Explain, output: &Output) -> Result<ExitCode, Failure> {
    let client = asked.connect.client()?;
    let agency_id = asked.of.clone().unwrap_or_else(|| client.context().agency_id);
    let request = ExplainRequest {
        context: Some(RequestContext { agency_id, request_id: String::new(), ..client.context() }),
        read: fields(&asked.read, "--read", true)?,
        verify: permissions(&asked.verify, "--verify", true)?,
        write: fields(&asked.write, "--write", true)?,
        operations: operations(&asked.operations, "--do")?,
    };
    let explanation = match asked.of {
        Some(_) => client.explain_of(request).await?,
        None => client.explain(request).await?,
    };
    output.result(|| explanation_json(&explanation), || explanation_text(&explanation))?;
    Ok(yes_or_no(explanation.permitted))
}

fn reason(explanation: &ExplainResponse) -> &'static str {
    dancu_proto::error::reason_name(explanation.reason())
}

fn explanation_json(explanation: &ExplainResponse) -> Value {
    let reason = if explanation.permitted { "" } else { reason(explanation) };
    let steps: Vec<Value> = explanation.steps.iter().map(whole).collect();
    json!({ "permitted": explanation.permitted, "reason": reason, "steps": steps })
}

/// Formats the checks as a table, followed by the decision.
pub fn explanation_text(explanation: &ExplainResponse) -> String {
    let rows = explanation.steps.iter().map(|step| {
        let passes = if step.passes { "yes" } else { "no" };
        vec![step.what.clone(), passes.to_owned(), step.because.clone()]
    });
    let verdict = match explanation.permitted {
        true => "the call would pass; checks that depend on the person are not included".to_owned(),
        false => format!("the call would be refused: {}", reason(explanation)),
    };
    format!("{}\n{verdict}", table(&[tr(m::COLUMN_SUBJECT), "passes", "because"], rows.collect()))
}
