//! `dancu credential`: manages a person's documents ("credentials" in the API), such as identity cards, licenses and
//! certificates.

use std::process::ExitCode;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::claim::Value as ClaimValue;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Credential, CredentialKey, CredentialVerdict, PartialDate, RequestContext,
    VerifyCredentialRequest, VerifyCredentialResponse, WriteResponse,
};
use dancu_ui::connect::{self, Connect, Freshness};
use dancu_ui::json::word;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table};
use dancu_ui::words::in_words;
use dancu_ui::{Failure, answer, time};
use serde_json::{Value, json};

use super::{Ask, Edit, Submit, claim, message};
use crate::{dates, m};

/// A credential, and the day on which its status changes.
#[derive(clap::Args)]
pub struct Change {
    #[command(flatten)]
    submit: Submit,
    #[arg(value_parser = connect::credential_key, help = tr(m::HELP_CREDENTIAL_CHANGE_CREDENTIAL))]
    credential: CredentialKey,
    #[arg(long, value_parser = dates::date, help = tr(m::HELP_CREDENTIAL_CHANGE_SINCE))]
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
    #[command(about = tr(m::HELP_CREDENTIAL_ISSUE))]
    Issue {
        #[command(flatten)]
        edit: Edit,
        #[arg(help = tr(m::HELP_CREDENTIAL_ISSUE_CONTENT))]
        content: String,
    },
    #[command(about = tr(m::HELP_CREDENTIAL_UPDATE))]
    Update {
        #[command(flatten)]
        submit: Submit,
        #[arg(help = tr(m::HELP_CREDENTIAL_UPDATE_CONTENT))]
        content: String,
    },
    #[command(about = tr(m::HELP_CREDENTIAL_SUSPEND))]
    Suspend(Change),
    #[command(about = tr(m::HELP_CREDENTIAL_UNSUSPEND))]
    Unsuspend(Change),
    #[command(about = tr(m::HELP_CREDENTIAL_REVOKE))]
    Revoke(Change),
    #[command(about = tr(m::HELP_CREDENTIAL_LIST))]
    List(Ask),
    #[command(about = tr(m::HELP_CREDENTIAL_VERIFY))]
    Verify(Question),
}

/// Options of `verify`.
#[derive(clap::Args)]
pub struct Question {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    freshness: Freshness,
    #[arg(value_parser = connect::credential_key, help = tr(m::HELP_CREDENTIAL_CHANGE_CREDENTIAL))]
    credential: CredentialKey,
    #[arg(long, value_parser = dates::date, help = tr(m::HELP_CREDENTIAL_VERIFY_ON))]
    on: Option<PartialDate>,
    #[arg(long, help = tr(m::HELP_CREDENTIAL_VERIFY_NAME))]
    name: Option<String>,
    #[arg(long, value_parser = dates::date, help = tr(m::HELP_CREDENTIAL_VERIFY_BORN))]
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
    let header = [
        tr(m::COLUMN_TYPE),
        tr(m::COLUMN_NUMBER),
        tr(m::COLUMN_CLASS),
        tr(m::COLUMN_ISSUED),
        tr(m::COLUMN_EXPIRES),
        tr(m::COLUMN_STATUS),
        tr(m::COLUMN_SINCE),
    ];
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
        CredentialVerdict::InForce => localize(m::CredentialInForce { date: on }),
        CredentialVerdict::Unknown => localize(m::CREDENTIAL_UNKNOWN),
        _ => localize(m::CredentialNotInForce { date: on, verdict: in_words(answer.verdict()) }),
    };
    let class = match answer.credential_class.as_str() {
        "" => String::new(),
        class => localize(m::CredentialClass { class }),
    };
    let expires = answer.expires_on.map(|date| localize(m::CredentialExpiry { date }));
    let holder = match answer.holder_verdicts.as_slice() {
        [] => String::new(),
        verdicts => {
            let header = [tr(m::COLUMN_HOLDER_ATTRIBUTE), tr(m::COLUMN_VERDICT), tr(m::COLUMN_STRENGTH)];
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
