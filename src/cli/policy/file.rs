//! `dancu policy apply` and `delete`: shows the changes in files, and applies them atomically. The words of the files are the enum names
//! of protobuf in lower case, without prefix.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::cli::connect::Connect;
use crate::cli::difference::difference;
use crate::cli::failure::read_toml;
use crate::cli::json::{Words, renamed, whole, word};
use crate::cli::output::{Output, table};
use crate::cli::{Failure, json};
use crate::client::{Client, ClientError};
use crate::domain::policy::change::is_deleted;
use crate::domain::policy::{Policies, PolicyKey, change, is_sensitive, is_sensitive_attribute};
use crate::proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, Attribute, CredentialType, ErrorReason, LegalBasis,
    MatchStrength, Operation, PersonField, Procedure, ReadPoliciesResponse, VerifyPermission,
};
use crate::proto::store::PolicyRow;
use crate::proto::store::policy_row::Row;

/// The word for all values.
pub(super) const ALL: &str = "*";

/// A file. Lists may contain "*" for all; that includes sensitive fields only in a policy that is `sensitive`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    #[serde(default)]
    procedure: Vec<FileProcedure>,
    #[serde(default)]
    policy: Vec<FilePolicy>,
    #[serde(default)]
    agency: Vec<FileAgency>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileProcedure {
    code: String,
    purpose: String,
    law: String,
    fields: Vec<String>,
    #[serde(default)]
    withdrawn: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FilePolicy {
    name: String,
    law: String,
    purposes: Vec<String>,
    legal_bases: Vec<String>,
    #[serde(default)]
    procedures: Vec<String>,
    #[serde(default)]
    read: Vec<String>,
    #[serde(default)]
    verify: Vec<String>,
    #[serde(default)]
    write: Vec<String>,
    #[serde(default)]
    operations: Vec<String>,
    #[serde(default)]
    sensitive: bool,
    #[serde(default)]
    withheld_days: u32,
    #[serde(default)]
    papers: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileAgency {
    id: String,
    #[serde(default)]
    name: String,
    policies: Vec<String>,
    #[serde(default)]
    provinces: Vec<String>,
    #[serde(default)]
    calls_per_day: u64,
    #[serde(default)]
    guesses_per_person: u32,
}

/// The items of a file, as API messages.
type Parts = (Vec<Procedure>, Vec<AccessPolicy>, Vec<Agency>);

impl File {
    /// The items to apply.
    ///
    /// # Errors
    /// For an unknown word.
    pub fn parts(self) -> Result<Parts, Failure> {
        let procedures = self.procedure.into_iter().map(|p| {
            Ok(Procedure {
                fields: fields(&p.fields, &format!("procedure {}: fields", p.code), true)?,
                procedure_code: p.code,
                purpose: p.purpose,
                law: p.law,
                withdrawn: p.withdrawn,
            })
        });
        let policies = self.policy.into_iter().map(|p| {
            let at = |list: &str| format!("policy {}: {list}", p.name);
            Ok(AccessPolicy {
                legal_bases: bases(&p.legal_bases, &at("legal_bases"))?,
                read: fields(&p.read, &at("read"), p.sensitive)?,
                verify: permissions(&p.verify, &at("verify"), p.sensitive)?,
                write: fields(&p.write, &at("write"), p.sensitive)?,
                operations: operations(&p.operations, &at("operations"))?,
                papers: papers(&p.papers, &at("papers"))?,
                name: p.name,
                law: p.law,
                purposes: p.purposes,
                procedures: p.procedures,
                sensitive: p.sensitive,
                withheld_days: p.withheld_days,
            })
        });
        let agencies = self.agency.into_iter().map(|a| Agency {
            agency_id: a.id,
            name: a.name,
            policies: a.policies,
            provinces: a.provinces,
            calls_per_day: a.calls_per_day,
            guesses_per_person: a.guesses_per_person,
            ..Agency::default()
        });
        Ok((
            procedures.collect::<Result<_, Failure>>()?,
            policies.collect::<Result<_, Failure>>()?,
            agencies.collect(),
        ))
    }
}

/// A policy that permits everything for every purpose: for development clusters, and for the agency that maintains the
/// register.
pub fn everything(name: &str, law: &str) -> AccessPolicy {
    let all = [ALL.to_owned()];
    let known = "every word of the list of all is known";
    AccessPolicy {
        name: name.to_owned(),
        law: law.to_owned(),
        purposes: all.to_vec(),
        legal_bases: bases(&all, "").expect(known),
        read: fields(&all, "", true).expect(known),
        verify: permissions(&all, "", true).expect(known),
        write: fields(&all, "", true).expect(known),
        operations: operations(&all, "").expect(known),
        procedures: Vec::new(),
        sensitive: true,
        withheld_days: 0,
        papers: Vec::new(),
    }
}

fn number<E: Words>(word: &str, at: &str) -> Result<i32, Failure> {
    let known = json::named::<E>(word).map(Into::into);
    known.ok_or_else(|| Failure::Input(format!("{at}: there is no \"{word}\"")))
}

/// The numbers of the words in a list; for `*` all that it means.
fn numbers<E: Words>(words: &[String], at: &str, is_meant: impl Fn(E) -> bool) -> Result<Vec<i32>, Failure> {
    if words == [ALL] {
        let all = E::NUMBERS.iter().copied();
        return Ok(all.filter(|number| E::try_from(*number).is_ok_and(&is_meant)).collect());
    }
    words.iter().map(|word| number::<E>(word, at)).collect()
}

/// Fields by name; `*` for all, without the sensitive ones unless `sensitive` is set.
pub fn fields(words: &[String], at: &str, sensitive: bool) -> Result<Vec<i32>, Failure> {
    numbers(words, at, |field: PersonField| sensitive || !is_sensitive(field))
}

/// Operations by name; `*` for all except three that earlier versions do not know and few agencies need: `statistics` shows small
/// groups of people in the whole country, `disclose_accesses` what others asked about a person, and `token` is for agencies without
/// personal ids.
pub fn operations(words: &[String], at: &str) -> Result<Vec<i32>, Failure> {
    let special = [Operation::Statistics, Operation::DiscloseAccesses, Operation::Token];
    numbers(words, at, |operation| !special.contains(&operation))
}

/// Kinds of papers by name. `*` is the same as none: what the policy may name.
fn papers(words: &[String], at: &str) -> Result<Vec<i32>, Failure> {
    numbers(words, at, |_: CredentialType| false)
}

fn bases(words: &[String], at: &str) -> Result<Vec<i32>, Failure> {
    let unstated = LegalBasis::Unspecified.into();
    if words == [ALL] {
        return Ok([&[unstated], LegalBasis::NUMBERS].concat());
    }
    let named = |word: &String| match word.as_str() {
        "unstated" | "unspecified" => Ok(unstated),
        word => number::<LegalBasis>(word, at),
    };
    words.iter().map(named).collect()
}

/// Attributes by name, optionally with the weakest permitted match strength after "=".
pub fn permissions(words: &[String], at: &str, sensitive: bool) -> Result<Vec<VerifyPermission>, Failure> {
    let mut permissions = Vec::new();
    for word in words {
        let (attribute, weakest) = match word.split_once('=') {
            None => (word.as_str(), MatchStrength::Canonical.into()),
            Some((attribute, strength)) => (attribute, number::<MatchStrength>(strength, at)?),
        };
        let is_meant = |attribute| sensitive || !is_sensitive_attribute(attribute);
        let attributes = numbers::<Attribute>(&[attribute.to_owned()], at, is_meant)?;
        permissions.extend(attributes.into_iter().map(|attribute| VerifyPermission { attribute, weakest }));
    }
    Ok(permissions)
}

pub fn agency_json(agency: &Agency) -> Value {
    renamed(whole(agency), "agency_id", "id")
}

/// A policy as JSON, with its words as in files.
pub fn policy_json(policy: &AccessPolicy) -> Value {
    // Calls without a legal basis have a word of their own.
    let basis = |basis| if basis == LegalBasis::Unspecified { "unspecified" } else { word(basis) };
    let mut json = whole(policy);
    json["legal_bases"] = policy.legal_bases().map(basis).collect();
    json["verify"] = policy.verify.iter().map(permission_word).collect();
    json
}

pub fn procedure_json(procedure: &Procedure) -> Value {
    renamed(whole(procedure), "procedure_code", "code")
}

/// A permission in the form of a file.
fn permission_word(permission: &VerifyPermission) -> String {
    let attribute = word(permission.attribute());
    match permission.weakest() {
        MatchStrength::Variant | MatchStrength::Folded => {
            format!("{attribute}={}", word(permission.weakest()))
        }
        _ => attribute.to_owned(),
    }
}

/// The items in the sample file.
#[cfg(test)]
pub fn sample() -> crate::domain::policy::Policies {
    use crate::domain::policy::{Policies, change};
    use crate::proto::{registry::ApplyPoliciesRequest, store::PolicyRow};

    let sample: File =
        toml::from_str(include_str!("../../../cluster/policy.toml")).expect("it is well formed");
    let (procedures, policies, agencies) = sample.parts().expect("each word is known");
    let asked = ApplyPoliciesRequest { procedures, policies, agencies, deleted_policies: Vec::new() };
    let rows = change::all(&Policies::default(), &asked).expect("it can be put");
    rows.into_values().fold(Policies::default(), |all, row| all.with(&PolicyRow { row: Some(row) }))
}

/// Options of `apply`.
#[derive(clap::Args)]
pub struct Apply {
    #[command(flatten)]
    connect: Connect,
    /// The files, TOML
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Only show the changes
    #[arg(long)]
    check: bool,
}

/// Options of `delete`.
#[derive(clap::Args)]
pub struct Delete {
    #[command(flatten)]
    connect: Connect,
    /// Names of policies that no agency uses any more
    #[arg(required = true)]
    policies: Vec<String>,
    /// Only show the changes
    #[arg(long)]
    check: bool,
}

/// Applies the items in files.
///
/// # Errors
/// See [`Failure`]; nothing is changed then.
pub async fn apply(args: Apply, output: &Output) -> Result<ExitCode, Failure> {
    let mut asked = ApplyPoliciesRequest::default();
    for file in &args.files {
        let (procedures, policies, agencies) = read_toml::<File>(file)?.parts()?;
        asked.procedures.extend(procedures);
        asked.policies.extend(policies);
        asked.agencies.extend(agencies);
    }
    make(&args.connect.client()?, asked, args.check, output).await
}

/// Deletes policies.
///
/// # Errors
/// As [`apply`], and if a policy does not exist.
pub async fn delete(args: Delete, output: &Output) -> Result<ExitCode, Failure> {
    let client = args.connect.client()?;
    let held = client.read_policies().await?;
    let is_held = |name: &&String| held.policies.iter().any(|policy| policy.name == **name);
    if let Some(name) = args.policies.iter().find(|name| !is_held(name)) {
        return Err(Failure::Input(format!("there is no policy {name}: `dancu policy show` lists them")));
    }
    let asked = ApplyPoliciesRequest { deleted_policies: args.policies, ..ApplyPoliciesRequest::default() };
    make(&client, asked, args.check, output).await
}

async fn make(
    client: &Client,
    asked: ApplyPoliciesRequest,
    only_check: bool,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let held = client.read_policies().await?;
    let rows = change::all(&policies_of(&held), &asked)
        .map_err(|why| Failure::Input(format!("{}. Nothing was changed ({})", why.detail, why.field)))?;
    let changes = changes(&held, &rows);
    if !only_check {
        send(client, asked).await?;
    }
    let (put, changed) = (rows.len(), changes.len());
    let json = |(what, how): &(String, String)| json!({ "what": what, "change": how });
    output.result(
        || {
            let changes: Vec<Value> = changes.iter().map(json).collect();
            json!({ "put": put, "changed": changed, "changes": changes, "applied": !only_check })
        },
        || {
            let row = |(what, how): &(String, String)| vec![what.clone(), how.clone()];
            let shown = match changes.as_slice() {
                [] => String::new(),
                changes => table(&["what", "change"], changes.iter().map(row).collect()) + "\n",
            };
            let done = if only_check { "nothing was changed; to be put" } else { "put" };
            format!("{shown}{done}: {put}, of which {changed} change something")
        },
    )
}

/// Applies all changes atomically. A cluster during an upgrade may not support that: then they are applied one by one.
async fn send(client: &Client, asked: ApplyPoliciesRequest) -> Result<(), ClientError> {
    let outcome = client.apply_policies(asked.clone()).await;
    let is_unknown = |error: &ClientError| {
        error.code() == tonic::Code::Unimplemented || error.reason() == ErrorReason::ClusterState
    };
    match outcome {
        Err(error) if is_unknown(&error) && asked.deleted_policies.is_empty() => {}
        outcome => return outcome.map(drop),
    }
    for procedure in asked.procedures {
        client.put_procedure(procedure).await?;
    }
    for policy in asked.policies {
        client.put_policy(policy).await?;
    }
    for agency in asked.agencies {
        client.put_agency(agency).await?;
    }
    Ok(())
}

/// The existing items, as rows.
fn rows_of(held: &ReadPoliciesResponse) -> impl Iterator<Item = Row> {
    let procedures = held.procedures.iter().cloned().map(Row::Procedure);
    let policies = held.policies.iter().cloned().map(Row::Policy);
    procedures.chain(policies).chain(held.agencies.iter().cloned().map(Row::Agency))
}

/// The existing items, in the form that the rules use.
fn policies_of(held: &ReadPoliciesResponse) -> Policies {
    rows_of(held).fold(Policies::default(), |all, row| all.with(&PolicyRow { row: Some(row) }))
}

/// The rows that differ from the existing ones, with the differences.
fn changes(held: &ReadPoliciesResponse, rows: &BTreeMap<PolicyKey, Row>) -> Vec<(String, String)> {
    let held: BTreeMap<String, Value> = rows_of(held).filter_map(|row| told(&row)).collect();
    let change = |row: &Row| {
        let (what, after) = told(row)?;
        let how = match held.get(&what) {
            _ if matches!(row, Row::Policy(policy) if is_deleted(policy)) => "deleted".to_owned(),
            None => "new".to_owned(),
            Some(before) => Some(difference(before, &after)).filter(|how| !how.is_empty())?,
        };
        Some((what, how))
    };
    rows.values().filter_map(change).collect()
}

/// The name and the content of a row.
fn told(row: &Row) -> Option<(String, Value)> {
    match row {
        Row::Agency(agency) => Some((format!("agency {}", agency.agency_id), agency_json(agency))),
        Row::Policy(policy) => Some((format!("policy {}", policy.name), policy_json(policy))),
        Row::Procedure(procedure) => {
            Some((format!("procedure {}", procedure.procedure_code), procedure_json(procedure)))
        }
        Row::Consent(_)
        | Row::Guesses(_)
        | Row::Calls(_)
        | Row::Feed(_)
        | Row::Recovery(_)
        | Row::TokenKey(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::policy::everything;
    use crate::domain::policy::check;
    use crate::proto::registry::Agency;

    #[test]
    fn policy_for_everything_is_valid() {
        assert_eq!(check::policy(&everything("everything", "for development")), Ok(()));
    }

    #[test]
    fn sample_file_is_valid() {
        let all = sample();
        assert!(all.agencies().count() > 3 && all.policies().count() > 3);
    }

    #[test]
    fn unknown_words_are_rejected() {
        let words = |text: &str| [text.to_owned()];
        assert!(fields(&words("birth_name"), "", false).is_ok());
        assert!(fields(&words("Birth_name"), "", false).is_err());
        assert!(fields(&words("name"), "", false).is_err());
        assert!(operations(&words("find"), "").is_ok() && operations(&words("FIND"), "").is_err());
        let folded = permissions(&words("given_name=folded"), "", false).map_err(|error| error.to_string());
        assert_eq!(folded.map(|all| permission_word(&all[0])), Ok("given_name=folded".to_owned()));
        assert!(permissions(&words("given_name=weak"), "", false).is_err());
    }

    #[test]
    fn change_is_shown_by_its_differences() {
        let bank = |policies: &[&str]| Agency {
            agency_id: "BANK01".into(),
            policies: policies.iter().map(|name| (*name).to_owned()).collect(),
            ..Agency::default()
        };
        let held = ReadPoliciesResponse {
            policies: vec![everything("a", "law"), everything("b", "law")],
            agencies: vec![bank(&["a"])],
            ..ReadPoliciesResponse::default()
        };
        let asked = ApplyPoliciesRequest {
            policies: vec![everything("a", "law"), everything("c", "law")],
            agencies: vec![bank(&["a", "c"])],
            deleted_policies: vec!["b".into()],
            ..ApplyPoliciesRequest::default()
        };
        let rows = change::all(&policies_of(&held), &asked).unwrap();
        let told = changes(&held, &rows);
        let told: Vec<(&str, &str)> = told.iter().map(|(what, how)| (what.as_str(), how.as_str())).collect();
        let expected =
            [("agency BANK01", "policies: a → a, c"), ("policy b", "deleted"), ("policy c", "new")];
        assert_eq!(told, expected);
    }
}
