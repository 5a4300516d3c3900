//! `dancu person`: reads, creates and changes records, and shows their history.

use std::io::{IsTerminal as _, stdout};
use std::process::ExitCode;

use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    CreatePerson, KeyResolution, PatchPerson, Person, PersonKey, PersonStatus, ResponseMeta, Standing,
};
use dancu_proto::registry::{MergePersons, SetPersonStatus};
use dancu_ui::answer::{self, resolution_text};
use dancu_ui::connect;
use dancu_ui::failure::malformed;
use dancu_ui::language::tr;
use dancu_ui::output::Output;
use dancu_ui::{Failure, json, protection, standing, time};
use serde_json::{Value, json};

use super::{Ask, Edit, Submit, argument, find, history, protect, record};
use crate::m;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    #[command(about = tr(m::HELP_PERSON_GET))]
    Get(Ask),
    #[command(about = tr(m::HELP_PERSON_FIND))]
    Find(find::Args),
    #[command(about = tr(m::HELP_PERSON_CREATE))]
    Create {
        #[command(flatten)]
        submit: Submit,
        #[arg(help = tr(m::HELP_PERSON_CREATE_PERSON))]
        person: String,
    },
    #[command(about = tr(m::HELP_PERSON_PATCH))]
    Patch {
        #[command(flatten)]
        edit: Edit,
        #[arg(help = tr(m::HELP_PERSON_PATCH_FIELDS))]
        fields: String,
        #[arg(long, default_value_t = 0, help = tr(m::HELP_PERSON_PATCH_EXPECT))]
        expect: u64,
    },
    #[command(about = tr(m::HELP_PERSON_STATUS))]
    Status {
        #[command(flatten)]
        edit: Edit,
        #[arg(help = tr(m::HELP_PERSON_STATUS_STATUS))]
        status: PersonStatus,
    },
    #[command(about = tr(m::HELP_PERSON_PROTECT))]
    Protect(protect::Args),
    #[command(about = tr(m::HELP_PERSON_MERGE))]
    Merge {
        #[command(flatten)]
        submit: Submit,
        #[arg(value_parser = connect::person_key, help = tr(m::HELP_PERSON_MERGE_SURVIVOR))]
        survivor: PersonKey,
        #[arg(value_parser = connect::person_key, help = tr(m::HELP_PERSON_MERGE_DUPLICATE))]
        duplicate: PersonKey,
    },
    #[command(about = tr(m::HELP_PERSON_HISTORY))]
    History(history::Args),
    #[command(about = tr(m::HELP_PERSON_FACTS))]
    Facts(Ask),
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
            submit.run(output, Kind::Create(create.into())).await
        }
        Command::Patch { edit, fields, expect } => {
            let (person, paths) = parse(&argument(&fields)?)?;
            let patch = PatchPerson {
                key: Some(edit.whom.key()),
                person: Some(person),
                update_mask: Some(prost_types::FieldMask { paths }),
                expected_record_revision: expect,
            };
            edit.submit.run(output, Kind::Patch(patch.into())).await
        }
        Command::Status { edit, status } => {
            edit.run(output, |key| Kind::SetStatus(SetPersonStatus { key, status: status.into() })).await
        }
        Command::Protect(args) => protect::run(args, output).await,
        Command::Merge { submit, survivor, duplicate } => {
            submit
                .run(
                    output,
                    Kind::Merge(MergePersons { survivor: Some(survivor), duplicate: Some(duplicate) }),
                )
                .await
        }
        Command::History(args) => history::run(args, output).await,
        Command::Facts(ask) => history::facts(&ask, output).await,
    }
}

async fn get(ask: &Ask, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = ask.parts()?;
    let answer = client.read(key, options).await?;
    let standing = answer.standing();
    let text = |person: &Person| {
        if stdout().is_terminal() { record::text(person, standing) } else { json_text(person) }
    };
    print_person(output, answer.person, answer.resolution, (answer.meta, standing), text)
}

/// Prints a record or a part of it, and how it was found. `text` formats the record if `--json` is not given. A warning
/// about the person's standing then goes to standard error, so that the record can be piped without it.
///
/// # Errors
/// As [`Output::answer`].
pub fn print_person(
    output: &Output,
    person: Option<Person>,
    how: Option<KeyResolution>,
    (meta, standing): (Option<ResponseMeta>, Standing),
    text: impl FnOnce(&Person) -> String,
) -> Result<ExitCode, Failure> {
    let (person, how) = (person.unwrap_or_default(), how.unwrap_or_default());
    let json =
        || json!({ "person": person, "resolution": json::whole(&how), "standing": json::word(standing) });
    let notices = standing::notice(standing).map(|notice| tr(notice).to_owned()).into_iter();
    let notices = notices.chain(dancu_ui::requests::under_review(&how.under_review));
    let notice: String =
        notices.chain(protection::warnings(&person, &time::today())).map(|it| it + "\n").collect();
    answer::print(output, meta, &(notice + &resolution_text(&how)), json, || text(&person))
}

/// Formats a record as indented JSON.
pub fn json_text(person: &Person) -> String {
    // Serialize the person directly, to keep the API's field order. A `Value` would lose it.
    serde_json::to_string_pretty(person).expect("a person is plain data")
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
