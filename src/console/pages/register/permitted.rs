//! Reads as much of a record as the agency may read, and keeps track of the fields that it may not. A page must name those
//! fields, because they would otherwise look empty.

use dancu_client::{Client, ClientError};
use dancu_proto::registry::{
    ChangeRequest, ErrorReason, ExplainRequest, ExplainResponse, PersonField, PersonKey, ReadOptions,
    ReadPersonAttributesResponse, ReadPersonResponse,
};
use dancu_ui::json::{Words as _, word};
use dancu_ui::language::localize;
use dancu_ui::words;
use maud::{Markup, html};

use crate::m;

/// The permitted part of a record.
#[derive(Default)]
pub struct Record {
    pub answer: ReadPersonResponse,
    /// The fields that were not read.
    pub withheld: Vec<PersonField>,
    /// The open change requests about the person, which only the record's page reads.
    pub requests: Option<Result<Vec<ChangeRequest>, ClientError>>,
}

/// Reads the whole record or, if that is not permitted, the fields of the call's procedure. Failing that, reads every field that
/// the agency may read.
///
/// # Errors
/// If no field can be read.
pub async fn read(client: Client, key: PersonKey, options: ReadOptions) -> Result<Record, ClientError> {
    let denial = match client.read(key.clone(), options).await {
        Err(error) if error.reason() == ErrorReason::AttributeNotPermitted => error,
        answer => return Ok(Record { answer: answer?, ..Record::default() }),
    };
    let all = PersonField::NUMBERS.iter().filter_map(|number| PersonField::try_from(*number).ok());
    let mut withheld: Vec<PersonField> = all.collect();
    let mut fields = readable(&client, &withheld).await?;
    let procedure = &client.options().procedure_code;
    if !procedure.is_empty() {
        let sets = client.attribute_sets().await?;
        if let Some(set) = sets.iter().find(|set| set.procedure_code == *procedure) {
            fields.retain(|field| set.fields().any(|needed| needed == *field));
        }
    }
    if fields.is_empty() {
        return Err(denial);
    }
    withheld.retain(|field| !fields.contains(field));
    let ReadPersonAttributesResponse { meta, person, resolution, standing, .. } =
        client.read_attributes(key, &fields, options).await?;
    Ok(Record { answer: ReadPersonResponse { meta, person, resolution, standing }, withheld, requests: None })
}

/// Reads those of the wanted fields that the agency may read.
///
/// # Errors
/// If none of them can be read.
pub async fn attributes(
    client: &Client,
    key: PersonKey,
    wanted: &[PersonField],
    options: ReadOptions,
) -> Result<ReadPersonAttributesResponse, ClientError> {
    let denial = match client.read_attributes(key.clone(), wanted, options).await {
        Err(error) if error.reason() == ErrorReason::AttributeNotPermitted => error,
        answer => return answer,
    };
    let fields = readable(client, wanted).await?;
    if fields.is_empty() { Err(denial) } else { client.read_attributes(key, &fields, options).await }
}

/// Asks the registry which of these fields the agency may read.
async fn readable(client: &Client, wanted: &[PersonField]) -> Result<Vec<PersonField>, ClientError> {
    let read = wanted.iter().copied().map(i32::from).collect();
    let request = ExplainRequest { context: Some(client.context()), read, ..ExplainRequest::default() };
    Ok(passing(&client.explain(request).await?, wanted))
}

/// The wanted fields that an explanation permits.
fn passing(explanation: &ExplainResponse, wanted: &[PersonField]) -> Vec<PersonField> {
    let passed = explanation.steps.iter().filter(|step| step.passes);
    let passed: Vec<&str> = passed.filter_map(|step| step.what.strip_prefix("read ")).collect();
    wanted.iter().copied().filter(|field| passed.contains(&word(*field))).collect()
}

/// Names the fields that a page does not show, if there are any.
pub fn notice<'a>(fields: impl IntoIterator<Item = &'a str>) -> Markup {
    let fields: Vec<String> = fields.into_iter().map(words::name).collect();
    html! {
        @if !fields.is_empty() { p.quiet { (localize(m::RecordWithheld { fields: fields.join(", ") })) } }
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::ExplainStep;

    use super::*;

    #[test]
    fn field_is_read_only_if_its_step_passes() {
        use PersonField::{BirthName, Ethnicity, Gender};
        let steps = [("read birth_name", true), ("read ethnicity", false), ("verify gender", true)];
        let steps =
            steps.map(|(what, passes)| ExplainStep { what: what.into(), passes, because: String::new() });
        let explanation = ExplainResponse { steps: steps.into(), ..ExplainResponse::default() };
        assert_eq!(passing(&explanation, &[BirthName, Ethnicity, Gender]), [BirthName]);
    }
}
