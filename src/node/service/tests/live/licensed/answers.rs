//! Converts responses to normalized text, so that tests can compare the responses of two nearly identical registries. A
//! difference may be a leak of information, so this module also identifies the kinds of differences that are allowed.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use dancu_methods::Method;
use dancu_proto::registry::streamed_write_result::Result as Answer;
use dancu_proto::registry::{DiscloseAccessesResponse, WriteStreamResponse};
use prost::Message as _;
use serde_json::Value;
use tonic::Status;
use tonic_types::StatusExt as _;

use super::questions::{CHECK_WRITE, SUBMIT};
use super::types::Types;

/// Response fields that differ between any two registries: names, tokens, log positions and salted hashes.
const OWN: [&str; 13] = [
    "cluster_id",
    "iss",
    "new_personal_id",
    "log_index",
    "position",
    "audit_position",
    "held",
    "known",
    "next_page",
    "staleness_bound_ms",
    "_sd",
    "request_sha256",
    "token",
];

/// Renders a response without the fields that always differ. Batches and streams carry their rejections inside the response.
/// The result includes message ids and their arguments, which could reveal a reason that the English text hides.
pub fn normalized(
    types: &Types,
    method: &str,
    answer: Result<Option<Bytes>, Status>,
) -> Result<String, String> {
    let answer = answer.and_then(|answer| as_unary(method, answer)).map_err(|refused| {
        let metadata = refused.get_details_error_info().map(|info| info.metadata).unwrap_or_default();
        let mut details: Vec<_> = metadata.iter().map(|(key, value)| format!("{key}={value}")).collect();
        details.sort();
        let details: Vec<_> = details.iter().filter_map(|line| common(line)).collect();
        format!("{:?} {} {details:?}", refused.code(), refused.message())
    })?;
    let words = types.answer(method, &grouped_by_log(method, answer.unwrap_or_default()));
    let words: Vec<_> = words.lines().map(opened).collect();
    let text: Vec<_> = words.iter().flat_map(|line| line.lines()).filter_map(common).collect();
    let text = text.join("\n");
    let is_refused = ["/rejected/", "/rejects/", "/error/"].iter().any(|part| text.contains(part));
    if is_refused { Err(text) } else { Ok(text) }
}

/// Converts the error of a streamed write to its status, whose encoded details have no fixed order.
fn as_unary(method: &str, answer: Option<Bytes>) -> Result<Option<Bytes>, Status> {
    if let Some(answer) = answer.clone().filter(|_| method == Method::PopulationRegistryWriteStream.name())
        && let [result] = &WriteStreamResponse::decode(answer).unwrap().results[..]
        && let Some(Answer::Error(error)) = &result.result
    {
        return Err(Status::with_details(error.code.into(), &error.message, result.status_details.clone()));
    }
    Ok(answer)
}

/// Groups disclosed accesses by their log, and keeps the order within each. A call can leave a record in two logs, and their order
/// depends on whether the clock advanced between them.
fn grouped_by_log(method: &str, answer: Bytes) -> Bytes {
    if method != Method::AuditDiscloseAccesses.name() {
        return answer;
    }
    let mut response = DiscloseAccessesResponse::decode(answer).unwrap();
    response.accesses.sort_by_key(|disclosed| disclosed.access.as_ref().map(|access| access.node_id));
    response.encode_to_vec().into()
}

pub const REFUSED: &str = "a refused write";
pub const UNCHANGED: &str = "a write that changes nothing";
pub const WRITTEN: &str = "what a write did";
pub const STANDING: &str = "the standing";

/// The number of refusals in a response that count against the guess budget, or exceed it.
pub fn counted_refusals(text: &str) -> usize {
    text.matches("counts as a failed verification attempt").count()
        + text.matches("its budget of failed verification attempts").count()
}

/// Returns the documented exception that allows two responses to differ, if there is one.
pub fn limit(
    method: &str,
    one: &Result<String, String>,
    other: &Result<String, String>,
) -> Option<&'static str> {
    // An agency that uses tokens gets an empty result for a write that changes nothing. The last two patterns match imports.
    let is_write = |text: &String| {
        let is_written = text.lines().any(|line| line.ends_with("/written"));
        is_written || ["/created=", "/existing="].iter().any(|it| text.contains(it))
    };
    match (one, other) {
        (Err(refused), Ok(done)) | (Ok(done), Err(refused)) => {
            let is_evaluated = is_write(done) || [CHECK_WRITE, SUBMIT].contains(&method);
            (is_evaluated && counted_refusals(refused) > 0).then_some(REFUSED)
        }
        // In a batch that is not atomic, another write can be refused in both registries.
        (Err(one), Err(other)) if counted_refusals(one) != counted_refusals(other) => {
            (is_write(one) || is_write(other)).then_some(REFUSED)
        }
        (Ok(one), Ok(other)) if is_write(one) && is_write(other) => {
            let kept = |text: &str| {
                let free = ["/others", "revision=", "/changed=", "/created=", "/existing="];
                let is_kept = |line: &&str| !free.iter().any(|it| line.contains(it));
                text.lines().filter(is_kept).collect::<Vec<_>>().join("\n")
            };
            let limit = if changed(one) == changed(other) { WRITTEN } else { UNCHANGED };
            (kept(one) == kept(other)).then_some(limit)
        }
        _ => None,
    }
}

/// Whether two responses differ in the person's standing, and in nothing but what follows from it for the outcome and the person's documents.
pub fn differ_in_standing(
    method: &str,
    one: &Result<String, String>,
    other: &Result<String, String>,
) -> bool {
    let differences = format!("{}\n{}", lines_only_in(one, other), lines_only_in(other, one));
    let paths: Vec<&str> = differences.lines().filter_map(|line| line.split('=').next()).collect();
    let is_standing = |path: &&str| path.ends_with("standing");
    let is_verdict = |path: &&str| {
        let names = ["/verdict", "/verdicts", "/all_match", "/receipt/jws/result", "/receipt/jws/all_match"];
        method.contains("Credential") && names.contains(path)
    };
    let is_outcome = |path: &&str| path.ends_with("/outcome") || path.ends_with("/caveats");
    paths.iter().any(is_standing)
        && paths
            .iter()
            .all(|path| is_standing(path) || is_verdict(path) || is_outcome(path) || path.is_empty())
}

/// Whether a write changed something.
pub fn changed(text: &str) -> bool {
    text.contains("/changed=1") || text.contains("/created=")
}

/// Normalizes one line of a response. The values of times, and of the IDs of change requests, may differ between the registries, but
/// their presence must not.
fn common(line: &str) -> Option<&str> {
    let (path, value) = line.split_once('=').unwrap_or((line, ""));
    let name = path.rsplit('/').next().unwrap_or_default();
    let is_time = name.ends_with("_ms") || name == "iat";
    let is_id = value.split_once('-').is_some_and(|(day, hash)| day.len() == 8 && hash.len() == 8);
    // The node chooses this ID for a change of subscriptions.
    let is_random = name == "request_id" && value.len() == 32;
    (!OWN.contains(&name)).then_some(if is_time || is_id || is_random { path } else { line })
}

/// Replaces a signed value in a line with its decoded content.
fn opened(line: &str) -> String {
    let json = |text: &str| {
        let bytes = URL_SAFE_NO_PAD.decode(text).unwrap();
        serde_json::from_slice::<Value>(&bytes).unwrap()
    };
    match line.split_once('=') {
        Some((at, signed)) if at.ends_with("/receipt/jws") => {
            flat(at, &json(signed.split('.').nth(1).unwrap()))
        }
        // A salt, a name and a value.
        Some((at, text)) if at.ends_with("/receipt/disclosures") => {
            let salted = json(text);
            flat(&format!("{at}/{}", salted[1].as_str().unwrap()), &salted[2])
        }
        _ => line.to_owned(),
    }
}

/// Flattens JSON to one value per line.
fn flat(at: &str, json: &Value) -> String {
    let parts: Vec<_> = match json {
        Value::Object(parts) => {
            parts.iter().map(|(name, part)| flat(&format!("{at}/{name}"), part)).collect()
        }
        Value::Array(parts) => parts.iter().map(|part| flat(at, part)).collect(),
        value => return format!("{at}={value}"),
    };
    parts.join("\n")
}

/// The lines of a response that are not in the other response.
pub fn lines_only_in(answer: &Result<String, String>, other: &Result<String, String>) -> String {
    let (Ok(text) | Err(text)) = answer;
    let (Ok(there) | Err(there)) = other;
    text.lines().filter(|line| !there.lines().any(|it| it == *line)).collect::<Vec<_>>().join("\n")
}
