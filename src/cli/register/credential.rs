//! `dancu credential`: manages a person's credentials, such as identity cards, licenses and certificates.

use std::process::ExitCode;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::claim::Value as ClaimValue;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Credential, CredentialKey, CredentialVerdict, PartialDate, RequestContext,
    VerifyCredentialRequest, VerifyCredentialResponse, WriteResponse,
};
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::json::word;
use dancu_ui::language::{fill, tr};
use dancu_ui::output::{Output, table};
use dancu_ui::words::in_words;
use dancu_ui::{Failure, answer, time};
use serde_json::{Value, json};

use super::{Ask, Edit, Submit, claim, message};

/// A credential, and the day on which its status changes.
#[derive(clap::Args)]
pub struct Change {
    #[command(flatten)]
    submit: Submit,
    /// The credential as TYPE=NUMBER, for example driving_licence=790123456789
    credential: CredentialKey,
    /// First day of the new status [default: today]
    #[arg(long)]
    since: Option<PartialDate>,
}

impl Change {
    async fn run(
        self,
        output: &Output,
        change: impl AsyncFnOnce(
            &Client,
            RequestContext,
            CredentialKey,
            PartialDate,
        ) -> Result<WriteResponse, ClientError>,
    ) -> Result<ExitCode, Failure> {
        let (credential, since) = (self.credential, self.since.unwrap_or_else(time::today));
        let send = async |client: &Client, context| change(client, context, credential, since).await;
        self.submit.run(output, send).await
    }
}

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Add a credential to a person
    Issue {
        #[command(flatten)]
        edit: Edit,
        /// The credential as JSON, for example {"type": "passport", "number": "C1234567"}; @FILE, or - for standard
        /// input
        content: String,
    },
    /// Replace the data of a credential, except for its status
    Update {
        #[command(flatten)]
        submit: Submit,
        /// The whole credential as JSON, @FILE, or - for standard input
        content: String,
    },
    /// Suspend a credential temporarily
    Suspend(Change),
    /// End the suspension of a credential
    Unsuspend(Change),
    /// Revoke a credential permanently
    Revoke(Change),
    /// List a person's credentials
    List(Ask),
    /// Verify that a credential is in force, and claims about its holder: exit code 0 if all is confirmed, 1 if not
    Verify(Question),
}

/// Options of `verify`.
#[derive(clap::Args)]
pub struct Question {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    freshness: Freshness,
    /// The credential as TYPE=NUMBER, for example driving_licence=790123456789
    credential: CredentialKey,
    /// The day in question [default: today]
    #[arg(long)]
    on: Option<PartialDate>,
    /// The holder's whole name: family, middle, given
    #[arg(long)]
    name: Option<String>,
    /// The holder's date of birth
    #[arg(long)]
    born: Option<PartialDate>,
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Issue { edit, content } => {
            let paper = message(&content)?;
            edit.run(output, async |client, context, key| client.issue_credential(context, key, paper).await)
                .await
        }
        Command::Update { submit, content } => {
            let credential = message(&content)?;
            submit
                .run(output, async |client, context| client.update_credential(context, credential).await)
                .await
        }
        Command::Suspend(change) => change.run(output, Client::suspend_credential).await,
        Command::Unsuspend(change) => change.run(output, Client::unsuspend_credential).await,
        Command::Revoke(change) => change.run(output, Client::revoke_credential).await,
        Command::List(ask) => list(ask, output).await,
        Command::Verify(question) => verify(question, output).await,
    }
}

async fn list(ask: Ask, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = ask.parts()?;
    let answer = client.credentials(key, options).await?;
    let credentials = answer.credentials;
    let header = ["type", "number", "class", "issued", "expires", "status", "since"];
    let text = || table(&header, credentials.iter().map(row).collect());
    answer::print(output, answer.meta, "", || json!({ "credentials": credentials }), text)
}

fn row(credential: &Credential) -> Vec<String> {
    let c = credential;
    let date = |date: Option<PartialDate>| date.map(|date| date.to_string()).unwrap_or_default();
    let (kind, status) = (word(c.r#type()).to_owned(), word(c.status()).to_owned());
    let (number, class) = (c.number.clone(), c.credential_class.clone());
    vec![kind, number, class, date(c.issued_on), date(c.expires_on), status, date(c.status_since)]
}

async fn verify(question: Question, output: &Output) -> Result<ExitCode, Failure> {
    let text = |name| (Attribute::FullName, ClaimValue::Text(name));
    let date = |born: PartialDate| (Attribute::BirthDate, ClaimValue::Date(born));
    let claims = [question.name.map(text), question.born.map(date)].into_iter().flatten();
    let on = question.on.unwrap_or_else(time::today);
    let request = VerifyCredentialRequest {
        credential: Some(question.credential),
        on: Some(on),
        holder_claims: claims.map(|(attribute, value)| claim(attribute, value)).collect(),
        options: Some(question.freshness.options()),
        ..VerifyCredentialRequest::default()
    };
    let answer = question.connect.client()?.verify_credential(request).await;
    let answer = answer.map_err(|e| Failure::from(e).unanswered())?;
    let (about, text) = ((answer.meta.clone(), answer.guesses), || verified_text(&answer, on));
    answer::verified(output, about, "", answer.all_match, || verified_json(&answer), text)
}

fn verified_json(answer: &VerifyCredentialResponse) -> Value {
    json!({
        "verdict": word(answer.verdict()),
        "credential_class": answer.credential_class,
        "expires_on": answer.expires_on,
        "holder_verdicts": answer.holder_verdicts.iter().map(holder_json).collect::<Vec<_>>(),
    })
}

fn verified_text(answer: &VerifyCredentialResponse, on: PartialDate) -> String {
    let verdict = match answer.verdict() {
        CredentialVerdict::InForce => fill("in force on {}", &[&on]),
        CredentialVerdict::Unknown => tr("UNKNOWN: no such credential").to_owned(),
        _ => fill("NOT in force on {}: {}", &[&on, &in_words(answer.verdict())]),
    };
    let class = match answer.credential_class.as_str() {
        "" => String::new(),
        class => fill(", class {}", &[&class]),
    };
    let expires = answer.expires_on.map(|date| fill(", until {}", &[&date]));
    let holder = match answer.holder_verdicts.as_slice() {
        [] => String::new(),
        verdicts => {
            let header = ["holder's", "verdict", "strength"];
            format!(
                "\n{}",
                table(&header, verdicts.iter().map(|v| holder(v).map(str::to_owned).into()).collect())
            )
        }
    };
    format!("{verdict}{class}{}{holder}", expires.unwrap_or_default())
}

/// Attribute, verdict and match strength of a claim about the holder.
fn holder(v: &AttributeVerdict) -> [&'static str; 3] {
    [word(v.attribute()), word(v.verdict()), word(v.strength())]
}

fn holder_json(v: &AttributeVerdict) -> Value {
    let [attribute, verdict, strength] = holder(v);
    json!({ "attribute": attribute, "verdict": verdict, "strength": strength })
}
