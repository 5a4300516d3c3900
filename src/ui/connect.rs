//! The command-line options shared by all commands that contact a cluster: how to connect, which read consistency to use, and
//! which person the command is about. This module also converts client errors to messages and exit codes.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use dancu_client::{Certificates, Client, ClientError, ClientOptions};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Consistency, CredentialKey, Doubt, ErrorReason, LegalBasis, PersonKey, ReadOptions, UnitEdition,
};
use dancu_runtime::tls::Tls;
use unicode_normalization::UnicodeNormalization as _;

use super::json::word;
use super::language::{self, Message, is_vietnamese, localize, tr};
use super::{Failure, sandbox, time, words};
use crate::m;
use crate::options::{CONNECTION, SHARED};

/// The endpoints, and the context of requests.
#[derive(Args, Clone)]
pub struct Connect {
    #[arg(
        long,
        short = 'e',
        env = "DANCU_ENDPOINTS",
        value_delimiter = ',',
        default_value = "127.0.0.1:7001",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_ENDPOINTS)
    )]
    endpoints: Vec<String>,
    #[arg(
        long,
        default_value_t = 10.0,
        value_parser = |text: &str| number(text, 0.001..=86_400.0),
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_TIMEOUT)
    )]
    timeout: f64,
    #[arg(long, env = "DANCU_AGENCY", help_heading = tr(CONNECTION), help = tr(m::HELP_AGENCY))]
    agency: Option<String>,
    #[arg(
        long,
        env = "DANCU_OFFICER",
        default_value = "",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_OFFICER)
    )]
    officer: String,
    #[arg(
        long,
        env = "DANCU_PURPOSE",
        default_value = "",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_PURPOSE)
    )]
    purpose: String,
    #[arg(
        long,
        env = "DANCU_BASIS",
        value_name = "BASIS",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_BASIS)
    )]
    basis: Option<LegalBasis>,
    #[arg(
        long,
        env = "DANCU_PROCEDURE",
        value_name = "CODE",
        default_value = "",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_IN_PROCEDURE)
    )]
    in_procedure: String,
    #[arg(
        long,
        env = "DANCU_CASE",
        value_name = "NUMBER",
        default_value = "",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_CASE)
    )]
    case: String,
    #[arg(
        long,
        value_name = "ID",
        default_value = "",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_CONSENT)
    )]
    consent: String,
    #[command(flatten)]
    shown: TlsArgs,
}

/// The client certificates.
#[derive(Args, Clone)]
pub struct TlsArgs {
    #[arg(
        long,
        env = "DANCU_TLS",
        value_name = "DIR",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_TLS)
    )]
    tls: Option<PathBuf>,
    #[arg(
        long,
        env = "DANCU_OPERATOR_TLS",
        value_name = "DIR",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_OPERATOR_TLS)
    )]
    operator_tls: Option<PathBuf>,
    #[arg(
        long,
        env = "DANCU_AUDITOR_TLS",
        value_name = "DIR",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_AUDITOR_TLS)
    )]
    auditor_tls: Option<PathBuf>,
    #[arg(
        long,
        env = "DANCU_SERVER_NAME",
        value_name = "NAME",
        help_heading = tr(CONNECTION),
        help = tr(m::HELP_SERVER_NAME)
    )]
    server_name: Option<String>,
}

impl TlsArgs {
    /// Loads the certificates.
    ///
    /// # Errors
    /// If a certificate or key file is unusable.
    pub fn certificates(&self) -> Result<Certificates, Failure> {
        let load = |folder: &Option<PathBuf>| {
            let loaded = folder.as_deref().map(|folder| Tls::load(folder, None)).transpose();
            let loaded = loaded.map_err(|error| Failure::Input(localize(error.message())))?;
            Ok::<_, Failure>(loaded.map(|tls| tls.expecting_server(self.server_name.clone()).into()))
        };
        Ok(Certificates {
            agency: load(&self.tls)?,
            operator: load(&self.operator_tls)?,
            auditor: load(&self.auditor_tls)?,
        })
    }

    /// These options, with the certificates of the sandbox at `endpoints` for those that are missing.
    fn or_of_sandbox(&self, endpoints: &[String]) -> Self {
        let mut all = self.clone();
        let options = [&mut all.tls, &mut all.operator_tls, &mut all.auditor_tls];
        for (option, folder) in
            options.into_iter().zip(sandbox::certificates(endpoints).into_iter().flatten())
        {
            option.get_or_insert(folder);
        }
        all
    }
}

/// The agency id that is used if neither a certificate nor an option specifies one.
pub const DEFAULT_AGENCY: &str = "dancu-cli";

/// Parses a number and checks that it is in `range`.
pub fn number(text: &str, range: RangeInclusive<f64>) -> Result<f64, String> {
    let expected = || localize(m::OptionOutOfRange { min: range.start(), max: range.end() });
    text.parse().ok().filter(|number| range.contains(number)).ok_or_else(expected)
}

/// Parses the key of a person. Unlike `FromStr`, it returns the error in the reader's language.
pub fn person_key(text: &str) -> Result<PersonKey, String> {
    PersonKey::parse(text).map_err(localize)
}

/// Like [`person_key`], for a credential.
pub fn credential_key(text: &str) -> Result<CredentialKey, String> {
    CredentialKey::parse(text).map_err(localize)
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
        self.connect(endpoints.collect(), self.options()?)
    }

    /// Creates a client for a single node, with a timeout of at most `limit`.
    pub fn client_of(&self, address: &str, limit: Duration) -> Result<Client, Failure> {
        let options = ClientOptions { deadline: self.timeout().min(limit), ..self.options()? };
        self.connect(vec![address.to_owned()], options)
    }

    fn connect(&self, endpoints: Vec<String>, options: ClientOptions) -> Result<Client, Failure> {
        let case_id: String = self.case.trim().nfc().collect();
        Ok(Client::connect(endpoints, options)?.with_case_id(&case_id))
    }

    /// Builds the client options.
    ///
    /// # Errors
    /// When a certificate cannot be used.
    pub fn options(&self) -> Result<ClientOptions, Failure> {
        let certificates = self.shown.or_of_sandbox(&self.endpoints).certificates()?;
        let agency = self.agency.as_deref().or(certificates.agency_id()).unwrap_or(DEFAULT_AGENCY);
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

/// Translates a rejection into Vietnamese: the field and the detailed message. If the message is in no catalog, falls back to the
/// translated error reason. Returns `None` if there is no reason either.
fn translate_rejection(reason: ErrorReason, field: &str, message: &Message) -> Option<String> {
    let detail = localize(message);
    Some(match message.id() {
        Some(_) if field.is_empty() => detail,
        Some(_) => format!("{}: {detail}", language::field(field)),
        None if reason == ErrorReason::Unspecified => return None,
        None if detail.is_empty() => language::reason(reason).to_owned(),
        None => format!("{} ({detail})", language::reason(reason)),
    })
}

/// Describes the plausibility warnings that made a write fail, and how to confirm them.
fn doubts(error: &ClientError) -> String {
    let doubts = error.doubts();
    let sentences: Vec<String> = doubts.iter().map(|doubt| words::doubt(*doubt)).collect();
    let who = error
        .person_uid()
        .filter(|_| doubts.contains(&Doubt::RecordedAlready) || doubts.contains(&Doubt::ProbableDuplicate));
    let who = who.map(|uid| localize(m::DoubtRecord { uid }));
    let names = doubts.iter().map(|doubt| word(*doubt)).collect::<Vec<_>>().join(",");
    let next = localize(m::DoubtConfirm { names });
    [sentences.join(" ")].into_iter().chain(who).chain([next]).collect::<Vec<_>>().join(" ")
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        use tonic::Code;
        let text = match error.field() {
            _ if is_vietnamese() && error.reason() == ErrorReason::Doubtful => doubts(&error),
            field if is_vietnamese() => translate_rejection(error.reason(), field, &error.localizable())
                .unwrap_or_else(|| error.to_string()),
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
    #[arg(
        long,
        default_value = "linearizable",
        value_parser = read_options,
        display_order = SHARED,
        help = tr(m::HELP_CONSISTENCY)
    )]
    consistency: ReadOptions,
    #[arg(long, value_name = "EDITION", display_order = SHARED, help = tr(m::HELP_UNIT_EDITION))]
    unit_edition: Option<UnitEdition>,
}

impl Freshness {
    /// The read options of the API.
    pub fn options(&self) -> ReadOptions {
        let unit_edition = self.unit_edition.map_or(0, Into::into);
        ReadOptions { unit_edition, ..self.consistency }
    }
}

/// Parses the value of `--consistency`.
pub fn read_options(text: &str) -> Result<ReadOptions, String> {
    let (mode, value) = text.split_once('=').map_or((text, None), |(mode, value)| (mode, Some(value)));
    let number =
        || value.and_then(|v| v.parse::<u64>().ok()).ok_or_else(|| localize(m::OptionNeedsNumber { mode }));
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
        _ => return Err(localize(m::OPTION_UNKNOWN_CONSISTENCY)),
    })
}

/// Identifies a person in exactly one way.
#[derive(Args, Clone)]
#[group(required = true, multiple = false)]
pub struct PersonArgs {
    #[arg(long, value_name = "PERSON", value_parser = |text: &str| person_key(text).map(|key| (key, text.to_owned())), help = tr(m::HELP_ID))]
    id: Option<(PersonKey, String)>,
    #[arg(long, help = tr(m::HELP_OLD_ID))]
    old_id: Option<String>,
    #[arg(long, help = tr(m::HELP_UID))]
    uid: Option<u64>,
    #[arg(long, value_parser = credential_key, help = tr(m::HELP_CREDENTIAL))]
    credential: Option<CredentialKey>,
}

impl PersonArgs {
    /// Returns the person's key for the API.
    pub fn key(&self) -> PersonKey {
        let old = || self.old_id.clone().map(Key::OldIdNumber);
        let uid = || self.uid.map(Key::PersonUid);
        let credential = || self.credential.clone().map(Key::Credential);
        self.id.clone().map_or_else(|| PersonKey { key: old().or_else(uid).or_else(credential) }, |id| id.0)
    }

    /// The text of a card's QR code, if the user has identified the person by one.
    pub fn card_qr(&self) -> Option<String> {
        self.id.clone().map(|id| id.1).filter(|text| text.contains('|'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::{Language, within};

    #[test]
    fn rejection_is_translated_with_its_field() {
        let (conflict, later) = (ErrorReason::EventConflict, "words of a later version");
        let quota = "cơ quan của bạn đã dùng hết số lượt truy cập hôm nay";
        // The wording of an earlier release, which sends no message ids.
        for (reason, field, detail, expected) in [
            (conflict, "marriage.one", "has a spouse", Some("người thứ nhất: đang có vợ hoặc chồng")),
            (conflict, "divorce.one", "is not married", Some("người thứ nhất: không có quan hệ hôn nhân")),
            (ErrorReason::PersonNotFound, "", "no such person", Some("không có người này")),
            (ErrorReason::Quota, "", later, Some(&*format!("{quota} ({later})"))),
            (ErrorReason::Quota, "", "", Some(quota)),
            (ErrorReason::Unspecified, "", later, None),
        ] {
            let message = Message::recognize(detail);
            let shown = within(Language::Vi, || translate_rejection(reason, field, &message));
            assert_eq!(shown.as_deref(), expected);
        }
    }

    #[test]
    fn parsers_report_errors_in_the_readers_language() {
        let errors = || [person_key("uid=x").err(), number("2", 0.0..=1.0).err()].map(Option::unwrap);
        let expected = ["cần uid=SỐ", "cần một số từ 0 đến 1"];
        assert_eq!(within(Language::Vi, errors), expected);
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
