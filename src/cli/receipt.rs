//! `dancu receipt`: checks the signature of a receipt and shows its content. A receipt is the cluster's signed statement of
//! whether an agency's claims about a person matched the record. Given the cluster's public keys, the command works offline.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use dancu_proto::registry::{Receipt, ReceiptVerdict, VerifyReceiptResponse};
use dancu_ui::connect::Connect;
use dancu_ui::failure::{create_private, file_failure};
use dancu_ui::json::word;
use dancu_ui::language::tr;
use dancu_ui::output::{Output, line as print, table, yes_or_no};
use dancu_ui::{Failure, time};
use serde_json::{Value, json};

use super::fetch;
pub use dancu_node::receipt::KEYS_PATH;
use dancu_node::receipt::{Checked, Content, KeySet, Opened, check};

use crate::m;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Verify a receipt and show its content, with the claims in its disclosures
    ///
    /// Exit codes: 0 if it is genuine; 1 if not; 2 if a file cannot be read; 3 if no node responds.
    Verify(Box<Verify>),
    /// Print the public keys for all receipts of the cluster. Keep them: they can verify receipts indefinitely
    Keys(Box<Keys>),
}

/// Options of `verify`.
#[derive(clap::Args)]
pub struct Verify {
    #[command(flatten)]
    connect: Connect,
    /// The receipt, as written by `dancu verify --receipt`; "-" for standard input. Disclosures after any "~" may be removed
    file: PathBuf,
    /// The key set: a file, or http://HOST:PORT of a node's HTTP listener [default: a node verifies the receipt]
    #[arg(long, value_name = "FILE|URL")]
    keys: Option<String>,
}

/// Options of `keys`.
#[derive(clap::Args)]
pub struct Keys {
    #[command(flatten)]
    connect: Connect,
    /// HTTP listener of a node, for example 127.0.0.1:7201 [default: the nodes' client address, with a certificate]
    address: Option<String>,
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Verify(args) => verify(*args, output).await.map_err(Failure::unanswered),
        Command::Keys(args) => {
            let keys = match &args.address {
                Some(address) => fetch_keys(address).await?,
                None => parse_keys("the node", &args.connect.client()?.receipt_keys().await?)?,
            };
            print(format!("{:#}", keys.to_json()))?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

async fn verify(args: Verify, output: &Output) -> Result<ExitCode, Failure> {
    let receipt = read(&args.file)?;
    let Some(keys) = &args.keys else {
        let answer = args.connect.client()?.verify_receipt(receipt.trim().to_owned()).await?;
        output.result(|| response_json(&answer), || response_text(&answer))?;
        return Ok(yes_or_no(answer.verdict() == ReceiptVerdict::Valid));
    };
    match check(&receipt, &load_keys(keys).await?) {
        Ok(checked) => output.result(|| checked_json(&checked), || checked_text(&checked)),
        Err(refused) => {
            let verdict = word(refused.verdict());
            output.result(
                || json!({ "valid": false, "verdict": verdict, "detail": refused.to_string() }),
                || format!("NOT GENUINE: {refused}"),
            )?;
            Ok(yes_or_no(false))
        }
    }
}

fn read(path: &Path) -> Result<String, Failure> {
    let bytes = if path == Path::new("-") {
        let mut bytes = Vec::new();
        std::io::Read::read_to_end(&mut std::io::stdin(), &mut bytes).map(|_| bytes)
    } else {
        std::fs::read(path)
    };
    let bytes = bytes.map_err(|error| file_failure("read", path, &error))?;
    // Invalid UTF-8 is not a receipt, which the verification will report.
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

async fn load_keys(place: &str) -> Result<KeySet, Failure> {
    if let Some(rest) = place.strip_prefix("http://") {
        return fetch_keys(rest.split('/').next().unwrap_or_default()).await;
    }
    if place.starts_with("https://") {
        return Err(Failure::Input(
            "--keys: save them with `dancu receipt keys`, which uses your certificate, and name the file"
                .to_owned(),
        ));
    }
    let path = Path::new(place);
    let bytes = std::fs::read(path).map_err(|error| file_failure("read", path, &error))?;
    KeySet::parse(&bytes)
        .map_err(|detail| Failure::Input(format!("{place} is not a set of receipt keys: {detail}")))
}

async fn fetch_keys(address: &str) -> Result<KeySet, Failure> {
    let keys = fetch::get(address, KEYS_PATH).await;
    let keys = keys.map_err(|error| Failure::Unavailable(format!("no keys from {address}: {error}")))?;
    parse_keys(address, &keys)
}

fn parse_keys(address: &str, keys: &str) -> Result<KeySet, Failure> {
    KeySet::parse(keys.as_bytes())
        .map_err(|detail| Failure::Input(format!("{address} shows no set of receipt keys: {detail}")))
}

/// Writes a receipt with all its disclosures. Only the owner can read the file, because it has personal data.
///
/// # Errors
/// When the file cannot be written.
pub fn write(path: &Path, receipt: &Receipt) -> Result<(), Failure> {
    let mut text = receipt.jws.clone();
    for disclosure in &receipt.disclosures {
        text.push('~');
        text.push_str(disclosure);
    }
    text.push_str("~\n");
    let written = create_private(path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| file_failure("write", path, &error))
}

fn checked_text(checked: &Checked) -> String {
    let Checked { kid, content, opened } = checked;
    let of = |place: usize| {
        let shown = opened.iter().find(|opened| opened.verdict == Some(place));
        shown.map(|opened| value_text(&opened.value)).unwrap_or_default()
    };
    let row = |(place, disclosed): (usize, &dancu_node::receipt::Disclosed)| {
        vec![
            disclosed.attribute.clone(),
            disclosed.verdict.clone(),
            disclosed.strength.clone(),
            disclosed.precision.clone(),
            of(place),
        ]
    };
    let shown = table(
        &[tr(m::COLUMN_CLAIM), tr(m::COLUMN_VERDICT), tr(m::COLUMN_STRENGTH), "precision", "opened"],
        content.verdicts.iter().enumerate().map(row).collect(),
    );
    let whole = opened.iter().filter(|opened| opened.verdict.is_none());
    let whole = whole.map(|opened| format!("\n{}: {}", opened.name, value_text(&opened.value)));
    let whole: String = whole.collect();
    let missing = checked.missing();
    let summary = summary(content, outcome(content.all_match, &missing));
    format!("genuine: signed with key {kid}\n{summary}\n{shown}{whole}{}", missing_text(&missing))
}

/// Returns a line that lists the disclosures that were removed from the receipt, or an empty string.
fn missing_text(missing: &[String]) -> String {
    if missing.is_empty() { String::new() } else { format!("\ncut off: {}", missing.join(", ")) }
}

/// Describes the outcome. If the subject's disclosure was removed, warns that the receipt does not identify the person.
fn outcome(all_match: bool, missing: &[String]) -> &'static str {
    match (all_match, missing.iter().any(|part| part == "subject")) {
        (true, false) => "all claims match",
        (false, false) => "NOT all claims match",
        (true, true) => "all claims match about SOMEBODY: the receipt does not say who",
        (false, true) => "NOT all claims match about somebody: the receipt does not say who",
    }
}

/// Formats the node, the time, the outcome, and the position in the audit trail.
fn summary(content: &Content, all: &str) -> String {
    let Content { node_id, time_ms, agency, revision, consistency, .. } = content;
    let agency = if agency.is_empty() { "somebody" } else { agency };
    let procedure = match content.procedure.as_str() {
        "" => String::new(),
        code => format!(" in procedure {code}"),
    };
    format!(
        "node {node_id} of cluster {} answered {agency}{procedure} at {} (UTC+7)\n{all} · revision {revision} · {} · record {}/{} of \
         the audit trail",
        content.cluster_id,
        time::local(*time_ms),
        consistency.replace('_', " "),
        content.audit.node_id,
        content.audit.position,
    )
}

/// Formats a string without quotes, and any other value as JSON.
fn value_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), ToOwned::to_owned)
}

fn checked_json(checked: &Checked) -> Value {
    let opened =
        |opened: &Opened| json!({ "name": opened.name, "value": opened.value, "verdict": opened.verdict });
    json!({
        "valid": true,
        "verdict": word(ReceiptVerdict::Valid),
        "kid": checked.kid,
        "content": checked.content,
        "missing": checked.missing(),
        "opened": checked.opened.iter().map(opened).collect::<Vec<_>>(),
    })
}

fn response_text(answer: &VerifyReceiptResponse) -> String {
    let Some(attested) = &answer.attested else { return format!("NOT GENUINE: {}", answer.detail) };
    let all = outcome(attested.all_match, &answer.missing);
    format!(
        "genuine: node {} answered {} at {} (UTC+7)\n{all} · revision {} · record {}/{} of the audit trail · {} disclosures are its own{}",
        attested.node_id,
        attested.agency_id,
        time::local(attested.time_ms),
        attested.revision,
        attested.audit_node_id,
        attested.audit_position,
        answer.opened,
        missing_text(&answer.missing),
    )
}

fn response_json(answer: &VerifyReceiptResponse) -> Value {
    let attested = answer.attested.as_ref().map(|attested| {
        json!({
            "node_id": attested.node_id, "time_ms": attested.time_ms, "agency": attested.agency_id,
            "revision": attested.revision, "all_match": attested.all_match,
            "audit": { "node_id": attested.audit_node_id, "position": attested.audit_position },
        })
    });
    json!({
        "valid": answer.verdict() == ReceiptVerdict::Valid,
        "verdict": word(answer.verdict()),
        "detail": answer.detail,
        "attested": attested,
        "opened": answer.opened,
        "missing": answer.missing,
    })
}
