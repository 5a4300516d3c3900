//! `dancu credential`: manages a person's documents ("credentials" in the API), such as identity cards, licenses and
//! certificates.

use std::iter;
use std::process::ExitCode;

use dancu_domain::card;
use dancu_proto::registry::claim::Value as ClaimValue;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, ChangeCredential, Credential, CredentialKey, CredentialStatus,
    CredentialStatusChange, CredentialVerdict, PartialDate, PersonKey, ReadCredentialsResponse, Verdict,
    VerifyCredentialRequest, VerifyCredentialResponse, change_credential,
};
use dancu_ui::connect::{self, Connect, Freshness};
use dancu_ui::failure::malformed;
use dancu_ui::json::word;
use dancu_ui::language::{localize, tr};
use dancu_ui::outcome::Conclusion;
use dancu_ui::output::{Output, table};
use dancu_ui::words::in_words;
use dancu_ui::{Failure, answer, standing, time};
use serde_json::{Value, json};

use super::{Ask, Edit, ReceiptFile, Require, Strict, Submit, message};
use crate::verify::note;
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
    #[arg(long, value_name = "PERSON", value_parser = connect::person_key, help = tr(m::HELP_CREDENTIAL_HOLDER))]
    holder: Option<PersonKey>,
}

impl Change {
    async fn run(self, output: &Output, status: CredentialStatus) -> Result<ExitCode, Failure> {
        let (credential, since) = (Some(self.credential), Some(self.since.unwrap_or_else(time::today)));
        let change = change_credential::Change::Status(CredentialStatusChange {
            credential,
            status: status.into(),
            since,
        });
        self.submit.run(output, write(self.holder, change)).await
    }
}

fn write(key: Option<PersonKey>, change: change_credential::Change) -> Kind {
    Kind::Credential(ChangeCredential { key, change: Some(change) })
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
        #[arg(long, value_name = "PERSON", value_parser = connect::person_key, help = tr(m::HELP_CREDENTIAL_HOLDER))]
        holder: Option<PersonKey>,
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
    #[arg(required_unless_present = "qr", value_parser = connect::credential_key, help = tr(m::HELP_CREDENTIAL_CHANGE_CREDENTIAL))]
    credential: Option<CredentialKey>,
    #[arg(long, value_name = "DATE", value_parser = dates::date, help = tr(m::HELP_CREDENTIAL_VERIFY_ISSUED))]
    issued: Option<PartialDate>,
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["credential", "issued"], help = tr(m::HELP_CREDENTIAL_VERIFY_QR))]
    qr: Option<String>,
    #[arg(long, value_parser = dates::date, help = tr(m::HELP_CREDENTIAL_VERIFY_ON))]
    on: Option<PartialDate>,
    #[arg(long, help = tr(m::HELP_CREDENTIAL_VERIFY_NAME))]
    name: Option<String>,
    #[arg(long, value_parser = dates::date, help = tr(m::HELP_CREDENTIAL_VERIFY_BORN))]
    born: Option<PartialDate>,
    #[arg(long, value_name = "PERSON", value_parser = connect::person_key, help = tr(m::HELP_CREDENTIAL_HOLDER))]
    holder: Option<PersonKey>,
    #[command(flatten)]
    require: Require,
    #[command(flatten)]
    strict: Strict,
    #[command(flatten)]
    receipt: ReceiptFile,
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Issue { edit, content } => {
            let paper = read(&content)?;
            edit.run(output, |key| write(key, change_credential::Change::Issue(paper))).await
        }
        Command::Update { submit, content, holder } => {
            submit.run(output, write(holder, change_credential::Change::Update(read(&content)?))).await
        }
        Command::Suspend(change) => change.run(output, CredentialStatus::Suspended).await,
        Command::Unsuspend(change) => change.run(output, CredentialStatus::Valid).await,
        Command::Revoke(change) => change.run(output, CredentialStatus::Revoked).await,
        Command::List(ask) => list(ask, output).await,
        Command::Verify(question) => verify(question, output).await,
    }
}

/// Reads a credential from a JSON argument. Its number may be typed as in `TYPE=NUMBER`.
fn read(content: &str) -> Result<Credential, Failure> {
    let credential: Credential = message(content)?;
    Ok(Credential { number: CredentialKey::normalize_number(&credential.number), ..credential })
}

async fn list(ask: Ask, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = ask.parts()?;
    let answer = client.credentials(key, options).await?;
    let verdicts: Vec<_> = answer.verdicts().map(word).collect();
    let json = || json!({ "credentials": answer.credentials, "verdicts": verdicts });
    answer::about_person(output, (answer.meta.clone(), answer.standing()), "", json, || list_text(&answer))
}

fn list_text(answer: &ReadCredentialsResponse) -> String {
    let header = [
        tr(m::COLUMN_TYPE),
        tr(m::COLUMN_NUMBER),
        tr(m::COLUMN_CLASS),
        tr(m::COLUMN_ISSUED),
        tr(m::COLUMN_EXPIRES),
        tr(m::COLUMN_STATUS),
        tr(m::COLUMN_SINCE),
        tr(m::CREDENTIAL_COLUMN_TODAY),
    ];
    // A node of an earlier release sends no verdicts.
    let verdicts = answer.verdicts().chain(iter::repeat(CredentialVerdict::Unspecified));
    table(
        &header,
        answer.credentials.iter().zip(verdicts).map(|(held, verdict)| row(held, verdict)).collect(),
    )
}

fn row(credential: &Credential, verdict: CredentialVerdict) -> Vec<String> {
    let c = credential;
    let date = |date: Option<PartialDate>| date.map(|date| date.to_string()).unwrap_or_default();
    let today = match verdict {
        CredentialVerdict::Unspecified => localize(m::CREDENTIAL_TODAY_NOT_CHECKED),
        CredentialVerdict::InForce | CredentialVerdict::Undetermined => in_words(verdict),
        _ => localize(m::CredentialTodayNotInForce { verdict: in_words(verdict) }),
    };
    // The stored status "valid" only means that nobody suspended or revoked the document. It must not contradict the verdict.
    let is_silent = c.status() == CredentialStatus::Valid && verdict != CredentialVerdict::InForce;
    let status = if is_silent { "" } else { word(c.status()) }.to_owned();
    let (kind, number, class) = (word(c.r#type()).to_owned(), c.number.clone(), c.credential_class.clone());
    vec![kind, number, class, date(c.issued_on), date(c.expires_on), status, date(c.status_since), today]
}

async fn verify(question: Question, output: &Output) -> Result<ExitCode, Failure> {
    if let Some(text) = &question.qr {
        card::parse(text, "--qr").map_err(|why| malformed(&why))?;
    }
    let text = |name| (Attribute::FullName, ClaimValue::Text(name));
    let date = |born: PartialDate| (Attribute::BirthDate, ClaimValue::Date(born));
    let claims = [question.name.map(text), question.born.map(date)].into_iter().flatten();
    let on = question.on.unwrap_or_else(time::today);
    let request = VerifyCredentialRequest {
        credential: question.credential,
        issued_on: question.issued,
        card_qr: question.qr.unwrap_or_default(),
        on: Some(on),
        holder_claims: claims.map(|(attribute, value)| question.require.claim(attribute, value)).collect(),
        options: Some(question.freshness.options()),
        receipt: question.receipt.is_wanted(),
        holder: question.holder,
        context: None,
    };
    let answer = question.connect.client()?.verify_credential(request).await;
    let answer = answer.map_err(|e| Failure::from(e).unanswered())?;
    question.receipt.save(answer.receipt.as_ref())?;
    let (about, text) = ((answer.meta.clone(), answer.guesses), || verified_text(&answer, on));
    let conclusion = Conclusion::of(answer.outcome(), &answer.caveats).without(answer.skipped());
    let code = answer::verified(
        output,
        about,
        "",
        (answer.all_match, &conclusion),
        || verified_json(&answer),
        text,
    )?;
    Ok(question.strict.code(code, &conclusion))
}

fn verified_json(answer: &VerifyCredentialResponse) -> Value {
    json!({
        "verdict": word(answer.verdict()),
        "credential_class": answer.credential_class,
        "expires_on": answer.expires_on,
        "holder_verdicts": answer.holder_verdicts.iter().map(holder_json).collect::<Vec<_>>(),
        "standing": word(answer.standing()),
        "living_required": answer.living_required,
    })
}

fn verified_text(answer: &VerifyCredentialResponse, on: PartialDate) -> String {
    let is_known = answer.verdict() != CredentialVerdict::Unknown;
    let standing = standing::after_verdicts(answer.standing(), is_known, answer.living_required);
    format!("{}{}{standing}", verdict_text(answer, on), holder_text(&answer.holder_verdicts))
}

fn verdict_text(answer: &VerifyCredentialResponse, on: PartialDate) -> String {
    let verdict = match answer.verdict() {
        CredentialVerdict::InForce => localize(m::CredentialInForce { date: on }),
        CredentialVerdict::Unknown => return localize(m::CREDENTIAL_NOT_ON_RECORD),
        CredentialVerdict::Replaced => return localize(m::CREDENTIAL_REPLACED),
        CredentialVerdict::IssueDateRequired => return localize(m::CREDENTIAL_NEEDS_ISSUE_DATE),
        verdict => localize(m::CredentialNotInForce { date: on, verdict: in_words(verdict) }),
    };
    let class = match answer.credential_class.as_str() {
        "" => String::new(),
        class => localize(m::CredentialClass { class }),
    };
    let expires = answer.expires_on.map(|date| localize(m::CredentialExpiry { date }));
    format!("{verdict}{class}{}", expires.unwrap_or_default())
}

/// The lines about the holder's claims, each preceded by a newline.
fn holder_text(verdicts: &[AttributeVerdict]) -> String {
    if verdicts.is_empty() {
        return String::new();
    }
    let header =
        [tr(m::COLUMN_HOLDER_ATTRIBUTE), tr(m::COLUMN_VERDICT), tr(m::COLUMN_STRENGTH), tr(m::COLUMN_NOTE)];
    let row = |v| holder(v).map(str::to_owned).into_iter().chain([note(v)]).collect();
    let shown = table(&header, verdicts.iter().map(row).collect());
    if verdicts.iter().all(|v| v.verdict() == Verdict::Match) {
        return format!("\n{shown}");
    }
    format!("\n{shown}\n{}", tr(m::VERIFY_MISMATCH))
}

/// Attribute, verdict and match strength of a claim about the holder.
fn holder(v: &AttributeVerdict) -> [&'static str; 3] {
    [word(v.attribute()), word(v.verdict()), word(v.strength())]
}

fn holder_json(v: &AttributeVerdict) -> Value {
    let [attribute, verdict, strength] = holder(v);
    let mut json = json!({ "attribute": attribute, "verdict": verdict, "strength": strength });
    if v.under_review {
        json["under_review"] = true.into();
    }
    json
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{CredentialType, Standing};

    use super::*;

    #[test]
    fn list_shows_a_document_as_valid_only_if_it_is_in_force() {
        use CredentialVerdict::{Expired, HolderDeceased, InForce, NotYetValid};
        let (r#type, status) = (CredentialType::CitizenIdCard.into(), CredentialStatus::Valid.into());
        let card = Credential { r#type, status, ..Credential::default() };
        let text = |verdict: Option<CredentialVerdict>| {
            let verdicts = verdict.into_iter().map(Into::into).collect();
            list_text(&ReadCredentialsResponse {
                credentials: vec![card.clone()],
                verdicts,
                ..Default::default()
            })
        };
        assert!(text(Some(InForce)).contains("valid") && !text(Some(InForce)).contains("NOT"));
        for verdict in [Expired, HolderDeceased, NotYetValid] {
            let shown = text(Some(verdict));
            let rest = shown.replace(&format!("NOT in force: {}", in_words(verdict)), "");
            assert!(rest != shown && !rest.contains("valid"), "{shown}");
        }
        assert!(text(None).contains("NOT CHECKED") && !text(None).contains("valid"));
    }

    #[test]
    fn failed_verification_says_why() {
        use CredentialVerdict::{HolderDeceased, InForce, IssueDateRequired, Replaced};
        let mismatch = AttributeVerdict { verdict: Verdict::NoMatch.into(), ..Default::default() };
        for (verdict, standing, holder_verdicts, why) in [
            (HolderDeceased, Standing::Deceased, vec![], "DECEASED"),
            (InForce, Standing::Missing, vec![], "FAILS"),
            (InForce, Standing::Alive, vec![mismatch], "NOT all claims match"),
            (Replaced, Standing::Alive, vec![], "has been replaced"),
            (IssueDateRequired, Standing::Alive, vec![], "--issued"),
        ] {
            let (verdict, standing) = (verdict.into(), standing.into());
            let answer = VerifyCredentialResponse {
                verdict,
                standing,
                holder_verdicts,
                living_required: true,
                ..Default::default()
            };
            let shown = verified_text(&answer, PartialDate { year: 2026, month: 1, day: 31 });
            assert!(shown.contains(why), "{shown}");
        }
    }

    #[test]
    fn number_in_json_is_read_as_typed() {
        let credential = read(r#"{"type": "practising_certificate", "number": "000123/đnai-cchn"}"#);
        assert_eq!(credential.ok().map(|credential| credential.number).as_deref(), Some("000123/ĐNAI-CCHN"));
    }
}
