//! `dancu consent`: grants, withdraws, checks and lists consents. A consent is a person's permission for an agency to use their
//! data.

use std::process::ExitCode;

use dancu_proto::registry::{ConsentRecord, ConsentResponse, PersonField};
use dancu_ui::connect::{Connect, PersonArgs};
use dancu_ui::json::word;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table, yes_or_no};
use dancu_ui::{Failure, time};
use serde_json::{Value, json};

use super::register::field;
use crate::{dates, m};

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Record a person's consent for an agency, with its fields, purposes and period
    Grant(Box<Grant>),
    /// Withdraw a consent permanently
    Withdraw {
        #[command(flatten)]
        connect: Connect,
        /// Its id
        consent_id: String,
    },
    /// Check whether a consent is valid; exit code 1 if not
    Check {
        #[command(flatten)]
        connect: Connect,
        /// Its id
        consent_id: String,
    },
    /// List the consents of a person, including expired and withdrawn ones
    List {
        #[command(flatten)]
        connect: Connect,
        #[command(flatten)]
        whom: PersonArgs,
    },
}

/// A consent.
#[derive(clap::Args)]
pub struct Grant {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    whom: PersonArgs,
    /// Id of the consent, at most 40 characters
    consent_id: String,
    /// The agency that may rely on it
    #[arg(long)]
    to: String,
    /// The fields, separated by commas, for example birth_name,birth_date
    #[arg(long, required = true, value_delimiter = ',', value_parser = field)]
    fields: Vec<PersonField>,
    /// A purpose; repeat the option for several
    #[arg(long = "for", required = true, value_name = "PURPOSE")]
    purposes: Vec<String>,
    /// Start, for example 31/01/2026, 2026-01-31 or 2026-01-31T10:00 [default: now]
    #[arg(long, value_parser = dates::since)]
    from: Option<u64>,
    /// End; with a date alone, that whole day is included
    #[arg(long, value_parser = dates::until)]
    until: u64,
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Grant(grant) => {
            let client = grant.connect.client()?;
            let consent = ConsentRecord {
                consent_id: grant.consent_id,
                agency_id: grant.to,
                fields: grant.fields.into_iter().map(Into::into).collect(),
                purposes: grant.purposes,
                from_ms: grant.from.unwrap_or_else(dancu_runtime::machine::now_ms),
                until_ms: grant.until,
                ..ConsentRecord::default()
            };
            let answer = client.grant_consent(client.context(), grant.whom.key(), consent).await;
            show(&answer.map_err(|error| Failure::of_write(error, retry_hint))?, output)
        }
        Command::Withdraw { connect, consent_id } => {
            let client = connect.client()?;
            let answer = client.withdraw_consent(client.context(), consent_id).await;
            show(&answer.map_err(|error| Failure::of_write(error, retry_hint))?, output)
        }
        Command::Check { connect, consent_id } => {
            let answer = connect.client()?.check_consent(consent_id).await?;
            show(&answer, output)?;
            Ok(yes_or_no(answer.in_force))
        }
        Command::List { connect, whom } => {
            let consents = connect.client()?.list_consents(whom.key()).await?;
            output.result(|| consents.iter().map(consent_json).collect(), || text(&consents))
        }
    }
}

/// Returns the hint that is shown when the outcome of a write is unknown.
fn retry_hint() -> String {
    localize(m::CONSENT_RETRY)
}

fn show(answer: &ConsentResponse, output: &Output) -> Result<ExitCode, Failure> {
    let consent = answer.consent.clone().unwrap_or_default();
    let state = tr(if answer.in_force { m::CONSENT_IN_FORCE } else { m::CONSENT_NOT_IN_FORCE });
    output.result(
        || json!({ "consent": consent_json(&consent), "in_force": answer.in_force }),
        || format!("{}\n{state}", text(std::slice::from_ref(&consent))),
    )
}

fn consent_json(consent: &ConsentRecord) -> Value {
    json!({
        "consent_id": consent.consent_id,
        "person_uid": consent.person_uid,
        "agency_id": consent.agency_id,
        "fields": fields(consent),
        "purposes": consent.purposes,
        "from": utc(consent.from_ms),
        "until": utc(consent.until_ms),
        "granted_by": consent.granted_by,
        "withdrawn_at": utc(consent.withdrawn_at_ms),
    })
}

fn fields(consent: &ConsentRecord) -> Vec<&'static str> {
    consent.fields().map(word).collect()
}

fn utc(ms: u64) -> Option<String> {
    (ms != 0).then(|| time::utc(ms))
}

fn text(consents: &[ConsentRecord]) -> String {
    let row = |consent: &ConsentRecord| {
        vec![
            consent.consent_id.clone(),
            consent.agency_id.clone(),
            consent.purposes.join(", "),
            fields(consent).join(", "),
            time::local(consent.from_ms),
            time::local(consent.until_ms),
            if consent.withdrawn_at_ms == 0 { "-".to_owned() } else { time::local(consent.withdrawn_at_ms) },
        ]
    };
    table(
        &[
            tr(m::COLUMN_CONSENT),
            tr(m::COLUMN_AGENCY),
            tr(m::COLUMN_PURPOSES),
            tr(m::COLUMN_FIELDS),
            tr(m::COLUMN_FROM),
            tr(m::COLUMN_UNTIL),
            tr(m::COLUMN_WITHDRAWN),
        ],
        consents.iter().map(row).collect(),
    )
}
