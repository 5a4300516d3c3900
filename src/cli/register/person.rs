//! `dancu person`: reads, creates and changes records, and shows their history.

use std::process::ExitCode;

use dancu_proto::registry::{
    CreatePerson, KeyResolution, PatchPerson, Person, PersonKey, PersonStatus, ResponseMeta,
};
use dancu_ui::answer::{self, resolution_text};
use dancu_ui::failure::malformed;
use dancu_ui::output::Output;
use dancu_ui::{Failure, json};
use serde_json::{Value, json};

use super::{Ask, Edit, Submit, argument, find, history};

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Print a record
    Get(Ask),
    /// Find people by name, also without diacritics, and show how closely each name matches; exit code 1 if there is
    /// none
    Find(find::Args),
    /// Add a person
    Create {
        #[command(flatten)]
        submit: Submit,
        /// The record as JSON, @FILE to read it from a file, or - for standard input
        person: String,
    },
    /// Replace the fields that the JSON contains; null clears a field
    Patch {
        #[command(flatten)]
        edit: Edit,
        /// The fields as JSON, @FILE to read them from a file, or - for standard input
        fields: String,
        /// Only write if this is still the record's revision
        #[arg(long, default_value_t = 0)]
        expect: u64,
    },
    /// Take a record out of use, or put it back into use
    Status {
        #[command(flatten)]
        edit: Edit,
        /// active or inactive
        status: PersonStatus,
    },
    /// Merge a duplicate into another record, to which its numbers then lead
    Merge {
        #[command(flatten)]
        submit: Submit,
        /// The record to keep: a personal id, a CMND number, uid=NUMBER or TYPE=NUMBER of a credential
        survivor: PersonKey,
        /// The duplicate
        duplicate: PersonKey,
    },
    /// List the changes of a record, newest first; with --json the complete versions
    History(history::Args),
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Get(ask) => get(&ask, output).await,
        Command::Find(args) => find::run(args, output).await,
        Command::Create { submit, person } => {
            let (person, _) = parse(&argument(&person)?)?;
            let create = CreatePerson { person: Some(person), accept_existing: false };
            submit.run(output, async |client, context| client.create(context, create).await).await
        }
        Command::Patch { edit, fields, expect } => {
            let (person, paths) = parse(&argument(&fields)?)?;
            let patch = PatchPerson {
                key: Some(edit.whom.key()),
                person: Some(person),
                update_mask: Some(prost_types::FieldMask { paths }),
                expected_record_revision: expect,
            };
            edit.submit.run(output, async |client, context| client.patch(context, patch).await).await
        }
        Command::Status { edit, status } => {
            edit.run(output, async |client, context, key| client.set_status(context, key, status).await).await
        }
        Command::Merge { submit, survivor, duplicate } => {
            submit.run(output, async |client, context| client.merge(context, survivor, duplicate).await).await
        }
        Command::History(args) => history::run(args, output).await,
    }
}

async fn get(ask: &Ask, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = ask.parts()?;
    let answer = client.read(key, options).await?;
    print_person(output, answer.person, answer.resolution, answer.meta)
}

/// Prints a record or a part of it, and how it was found.
///
/// # Errors
/// As [`Output::answer`].
pub fn print_person(
    output: &Output,
    person: Option<Person>,
    how: Option<KeyResolution>,
    meta: Option<ResponseMeta>,
) -> Result<ExitCode, Failure> {
    let (person, how) = (person.unwrap_or_default(), how.unwrap_or_default());
    let json = || json!({ "person": person, "resolution": json::whole(&how) });
    // Serialize the person directly, to keep the API's field order. A `Value` would lose it.
    let text = || serde_json::to_string_pretty(&person).expect("a person is plain data");
    answer::print(output, meta, &resolution_text(&how), json, text)
}

/// Parses a person from JSON, and returns it with the field mask paths of the fields that are present.
fn parse(text: &str) -> Result<(Person, Vec<String>), Failure> {
    let mut person: Person = json::read(text.as_bytes()).map_err(|e| malformed(&e))?;
    json::normalise(&mut person);
    let fields: serde_json::Map<String, Value> = json::read(text.as_bytes()).map_err(|e| malformed(&e))?;
    let mut paths = Vec::new();
    for (field, value) in fields {
        // Parts of a name have their own paths, so that the other parts stay unchanged.
        match value {
            Value::Object(parts) if field == "birth_name" => {
                paths.extend(parts.keys().map(|part| format!("{field}.{part}")));
            }
            _ => paths.push(field),
        }
    }
    Ok((person, paths))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_mask_has_the_fields_of_the_json() {
        let text = r#"{"birth_name": {"given": "Thu\u0301y"}, "old_id_numbers": null, "gender": "male"}"#;
        let (person, mut paths) = parse(text).unwrap_or_else(|e| panic!("{e}"));
        paths.sort_unstable();
        assert_eq!(paths, ["birth_name.given", "gender", "old_id_numbers"]);
        assert_eq!(person.birth_name.map(|name| name.given).as_deref(), Some("Thúy"));
        for (bad, field) in
            [(r#"{"gender": "f"}"#, "gender: "), (r#"{"shoe_size": 38}"#, "shoe_size: "), ("x", "not JSON")]
        {
            let problem = parse(bad).err().unwrap_or_else(|| panic!("accepted {bad}")).to_string();
            assert!(problem.starts_with(field), "{problem}");
        }
    }
}
