//! The command-line options shared by commands that contact a cluster (connection, read consistency, choice of person), and the
//! conversion of client errors to messages and exit codes.

use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use dancu_client::{Certificates, Client, ClientError, ClientOptions};
use dancu_proto::error::reason_name;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Consistency, CredentialKey, Doubt, ErrorReason, LegalBasis, PersonKey, ReadOptions, UnitEdition,
};

use super::json::word;
use super::language::{self, fill, is_vietnamese, told, tr};
use super::{Failure, time, words};
use crate::options::{CONNECTION, SHARED};

/// The endpoints, and the context of requests.
#[derive(Args, Clone)]
pub struct Connect {
    /// Client addresses (host:port) of one or more nodes, separated by commas; if one fails, the next is tried
    #[arg(
        long,
        short = 'e',
        env = "DANCU_ENDPOINTS",
        value_delimiter = ',',
        default_value = "127.0.0.1:7001",
        help_heading = CONNECTION
    )]
    endpoints: Vec<String>,
    /// Time limit of a call in seconds, including retries
    #[arg(long, default_value_t = 10.0, value_parser = |text: &str| number(text, 0.001..=86_400.0), help_heading = CONNECTION)]
    timeout: f64,
    /// The calling agency [default: the agency of the certificate]
    #[arg(long, env = "DANCU_AGENCY", help_heading = CONNECTION)]
    agency: Option<String>,
    /// The officer on whose behalf the call is made
    #[arg(long, env = "DANCU_OFFICER", default_value = "", help_heading = CONNECTION)]
    officer: String,
    /// The purpose of the call, as named in the agency's policies
    #[arg(long, env = "DANCU_PURPOSE", default_value = "", help_heading = CONNECTION)]
    purpose: String,
    /// The legal basis of the call
    #[arg(long, env = "DANCU_BASIS", value_name = "BASIS", help_heading = CONNECTION)]
    basis: Option<LegalBasis>,
    /// Code of the administrative procedure to which the call belongs
    #[arg(long, env = "DANCU_PROCEDURE", value_name = "CODE", default_value = "", help_heading = CONNECTION)]
    in_procedure: String,
    /// Id of the consent on which the call relies, with the basis "consent"
    #[arg(long, value_name = "ID", default_value = "", help_heading = CONNECTION)]
    consent: String,
    #[command(flatten)]
    shown: Shown,
}

/// The client certificates.
#[derive(Args, Clone)]
pub struct Shown {
    /// Folder of the certificate to use: an agency's, or an operator's or auditor's for their commands
    #[arg(long, env = "DANCU_TLS", value_name = "FOLDER", help_heading = CONNECTION)]
    tls: Option<PathBuf>,
    /// Folder of an operator's certificate, used for commands about the cluster
    #[arg(long, env = "DANCU_OPERATOR_TLS", value_name = "FOLDER", help_heading = CONNECTION)]
    operator_tls: Option<PathBuf>,
    /// Folder of an auditor's certificate, used for commands about the audit trail
    #[arg(long, env = "DANCU_AUDITOR_TLS", value_name = "FOLDER", help_heading = CONNECTION)]
    auditor_tls: Option<PathBuf>,
}

impl Shown {
    /// Loads the certificates.
    ///
    /// # Errors
    /// If a certificate or key file is unusable.
    pub fn certificates(&self) -> Result<Certificates, Failure> {
        let load = |folder: &Option<PathBuf>| {
            let loaded = folder.as_deref().map(Certificates::load).transpose();
            loaded.map_err(Failure::input)
        };
        Ok(Certificates {
            agency: load(&self.tls)?,
            operator: load(&self.operator_tls)?,
            auditor: load(&self.auditor_tls)?,
        })
    }
}

/// The agency id that is used if neither a certificate nor an option specifies one.
pub const NAMELESS: &str = "dancu-cli";

/// Parses a number and checks that it is in `range`.
pub fn number(text: &str, range: RangeInclusive<f64>) -> Result<f64, String> {
    let expected = || format!("expected {} to {}", range.start(), range.end());
    text.parse().ok().filter(|number| range.contains(number)).ok_or_else(expected)
}

impl Connect {
    /// The timeout for a call.
    pub fn timeout(&self) -> Duration {
        Duration::from_secs_f64(self.timeout)
    }

    /// Creates a client for the configured endpoints. It connects on the first call.
    ///
    /// # Errors
    /// When an endpoint is not `host:port`, or a certificate cannot be used.
    pub fn client(&self) -> Result<Client, Failure> {
        // Tolerate a trailing comma in the list.
        let endpoints = self.endpoints.iter().filter(|address| !address.trim().is_empty()).cloned();
        Ok(Client::connect(endpoints.collect(), self.options()?)?)
    }

    /// Creates a client for a single node, with a timeout of at most `limit`.
    pub fn client_of(&self, address: &str, limit: Duration) -> Result<Client, Failure> {
        let options = ClientOptions { deadline: self.timeout().min(limit), ..self.options()? };
        Ok(Client::connect(vec![address.to_owned()], options)?)
    }

    /// Builds the client options.
    ///
    /// # Errors
    /// When a certificate cannot be used.
    pub fn options(&self) -> Result<ClientOptions, Failure> {
        let certificates = self.shown.certificates()?;
        let agency = self.agency.as_deref().or(certificates.agency_id()).unwrap_or(NAMELESS);
        Ok(ClientOptions {
            deadline: self.timeout(),
            agency_id: agency.to_owned(),
            certificates: certificates.clone(),
            officer_id: self.officer.clone(),
            purpose: self.purpose.clone(),
            legal_basis: self.basis.unwrap_or_default(),
            consent_id: self.consent.clone(),
            procedure_code: self.in_procedure.clone(),
            ..ClientOptions::default()
        })
    }
}

impl Failure {
    /// Converts the error of a write. If the outcome is unknown, appends the retry hint from `again` on a new line.
    pub fn of_write(error: ClientError, again: impl FnOnce() -> String) -> Self {
        let next = if error.is_unknown() { format!("\n{}", again()) } else { String::new() };
        Self::from(error).reworded(|text| text + &next)
    }
}

/// Translates a rejection into Vietnamese: the field and the detailed message. If the message has no translation, falls back to
/// the translated error reason.
fn translate_rejection(reason: ErrorReason, field: &str, message: &str) -> String {
    let reason = reason_name(reason);
    let detail = message.strip_prefix(field).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(message);
    match (told(detail), tr(reason)) {
        (Cow::Owned(detail), _) if field.is_empty() => detail,
        (Cow::Owned(detail), _) => format!("{}: {detail}", language::field(field)),
        (_, untranslated) if untranslated == reason => message.to_owned(),
        (_, words) if detail.is_empty() => words.to_owned(),
        (Cow::Borrowed(detail), words) => format!("{words} ({detail})"),
    }
}

/// Describes the plausibility warnings that made a write fail, and how to confirm them.
fn doubts(error: &ClientError) -> String {
    let doubts = error.doubts();
    let sentences: Vec<String> = doubts.iter().map(|doubt| words::doubt(*doubt)).collect();
    let who = error.person_uid().filter(|_| doubts.contains(&Doubt::RecordedAlready));
    let who = who.map(|uid| fill("It is the record uid={}.", &[&uid]));
    let names = doubts.iter().map(|doubt| word(*doubt)).collect::<Vec<_>>().join(",");
    let next = fill(
        "Nothing was written. If it was checked and is right, repeat the command with --confirm {}",
        &[&names],
    );
    [sentences.join(" ")].into_iter().chain(who).chain([next]).collect::<Vec<_>>().join(" ")
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        use tonic::Code;
        let text = match error.field() {
            _ if is_vietnamese() && error.reason() == ErrorReason::Doubtful => doubts(&error),
            field if is_vietnamese() => translate_rejection(error.reason(), field, error.message()),
            "" => error.to_string(),
            field if error.message().contains(field) => error.to_string(),
            field => format!("{field}: {error}"),
        };
        match error.code() {
            Code::InvalidArgument | Code::Unimplemented | Code::Unauthenticated | Code::PermissionDenied => {
                Self::Input(text)
            }
            Code::NotFound
            | Code::AlreadyExists
            | Code::FailedPrecondition
            | Code::Aborted
            | Code::OutOfRange => Self::Negative(text),
            _ if error.reason() == ErrorReason::NodeFault => Self::Fault(text),
            Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted | Code::Cancelled => {
                Self::Unavailable(text)
            }
            _ => Self::Fault(text),
        }
    }
}

/// The required freshness of an answer, and the edition of its addresses.
#[derive(Args, Clone)]
pub struct Freshness {
    /// linearizable, at-least=REVISION, stale=MILLISECONDS, as-of=REVISION or as-of=TIME, for example 2026-01-31 or
    /// 2026-01-31T10:00
    #[arg(long, default_value = "linearizable", value_parser = read_options, display_order = SHARED)]
    consistency: ReadOptions,
    /// Convert addresses to this edition of administrative units, where it has exactly one unit for them
    #[arg(long, value_name = "EDITION", display_order = SHARED)]
    unit_edition: Option<UnitEdition>,
}

impl Freshness {
    /// The read options of the API.
    pub fn options(&self) -> ReadOptions {
        let unit_edition = self.unit_edition.map_or(0, Into::into);
        ReadOptions { unit_edition, ..self.consistency }
    }
}

fn read_options(text: &str) -> Result<ReadOptions, String> {
    let (mode, value) = text.split_once('=').map_or((text, None), |(mode, value)| (mode, Some(value)));
    let number = || value.and_then(|v| v.parse::<u64>().ok()).ok_or_else(|| format!("{mode} needs =NUMBER"));
    let options =
        |consistency: Consistency| ReadOptions { consistency: consistency.into(), ..Default::default() };
    Ok(match (mode, value) {
        ("linearizable", None) => options(Consistency::Linearizable),
        ("at-least", _) => ReadOptions { revision: number()?, ..options(Consistency::AtLeast) },
        ("stale", _) => ReadOptions { max_staleness_ms: number()?, ..options(Consistency::BoundedStale) },
        ("as-of", Some(value)) if value.contains('-') => {
            ReadOptions { as_of_ms: time::since(value)?, ..options(Consistency::AsOf) }
        }
        ("as-of", _) => ReadOptions { revision: number()?, ..options(Consistency::AsOf) },
        _ => return Err("expected linearizable, at-least=N, stale=MS, as-of=N or as-of=TIME".to_owned()),
    })
}

/// Identifies a person in exactly one way.
#[derive(Args, Clone)]
#[group(required = true, multiple = false)]
pub struct Whom {
    /// A personal id, a CMND number, a token, uid=NUMBER, or a credential such as driving_licence=790123456789
    #[arg(long, value_name = "PERSON")]
    id: Option<PersonKey>,
    /// CMND number, 9 digits
    #[arg(long)]
    old_id: Option<String>,
    /// The registry's internal id
    #[arg(long)]
    uid: Option<u64>,
    /// A credential as TYPE=NUMBER, for example driving_licence=790123456789
    #[arg(long)]
    credential: Option<CredentialKey>,
}

impl Whom {
    /// Returns the person's key for the API.
    pub fn key(&self) -> PersonKey {
        let old = || self.old_id.clone().map(Key::OldIdNumber);
        let uid = || self.uid.map(Key::PersonUid);
        let credential = || self.credential.clone().map(Key::Credential);
        self.id.clone().unwrap_or_else(|| PersonKey { key: old().or_else(uid).or_else(credential) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::{Language, within};

    #[test]
    fn rejection_is_translated_with_its_field() {
        let told =
            |reason, field, message| within(Language::Vi, || translate_rejection(reason, field, message));
        for (reason, field, message, expected) in [
            (
                ErrorReason::EventConflict,
                "marriage.one",
                "marriage.one: has a spouse",
                "người thứ nhất: đang có vợ hoặc chồng",
            ),
            (
                ErrorReason::EventConflict,
                "divorce.one",
                "is not married",
                "người thứ nhất: không có quan hệ hôn nhân",
            ),
            (ErrorReason::PersonNotFound, "", "no such person", "không có người này"),
            (
                ErrorReason::Quota,
                "",
                "words of a later version",
                "cơ quan của bạn đã dùng hết số lượt truy cập hôm nay (words of a later version)",
            ),
            (ErrorReason::Unspecified, "", "words of a later version", "words of a later version"),
        ] {
            assert_eq!(told(reason, field, message), expected);
        }
    }

    #[test]
    fn read_modes_are_parsed() {
        let modes = [
            ("linearizable", Consistency::Linearizable, (0, 0, 0)),
            ("at-least=7", Consistency::AtLeast, (7, 0, 0)),
            ("stale=500", Consistency::BoundedStale, (0, 500, 0)),
            ("as-of=9", Consistency::AsOf, (9, 0, 0)),
            ("as-of=1970-01-01T00:00:02Z", Consistency::AsOf, (0, 0, 2000)),
            ("as-of=1970-01-02", Consistency::AsOf, (0, 0, 61_200_000)),
        ];
        for (text, mode, numbers) in modes {
            let options = read_options(text).unwrap();
            assert_eq!(options.consistency, mode as i32, "{text}");
            assert_eq!((options.revision, options.max_staleness_ms, options.as_of_ms), numbers, "{text}");
        }
        for bad in [
            "",
            "stale",
            "stale=",
            "stale=-1",
            "linearizable=1",
            "as-of=yesterday",
            "as-of=2026-02-30",
            "eventual",
        ] {
            assert!(read_options(bad).is_err(), "accepted {bad:?}");
        }
    }
}
