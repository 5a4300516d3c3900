//! Asks the register about rows: by their tokens or numbers, and those without a known number by name and birth date.

use std::sync::Arc;

use dancu_client::{Client, ClientError};
use dancu_domain::matching::full_name;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, ErrorReason, FindPersonsRequest, FoundPerson, Person, ReadOptions, Subject, SubjectResult,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tonic::Code;

use super::super::import::{Reader, Row};
use super::finding::{Finding, Outcome};
use super::list;
use super::question::{number, subject};

/// Concurrent searches by name.
const SEARCHES: usize = 16;

/// Asks the register.
pub struct Asking {
    /// The calling agency.
    pub client: Client,
    /// Converts the rows.
    pub reader: Arc<Reader>,
    /// The read mode.
    pub options: ReadOptions,
}

/// A row on its way to a finding.
enum Asked {
    /// To be asked for by this key, which confirms the attribute.
    By(Key, Attribute),
    /// To be searched by name; the outcome and its note if the search finds no record.
    Unknown(Outcome, String),
    Done(Finding),
}

impl Asking {
    /// The findings of at most 1,000 rows, in their order.
    ///
    /// # Errors
    /// If no node answers, or the agency may not verify.
    pub async fn findings(&self, rows: Vec<Row>) -> Result<Vec<Finding>, ClientError> {
        let mut people: Vec<(u64, Person, Asked)> = rows.into_iter().map(|row| self.read(row)).collect();
        self.verify(&mut people).await?;
        let searches = people.into_iter().map(|(line, person, asked)| async move {
            let asked = match asked {
                Asked::Unknown(outcome, note) => self.search(&person, outcome, note).await?,
                other => other,
            };
            Ok::<_, ClientError>((line, person, asked))
        });
        let mut people: Vec<_> = stream::iter(searches).buffered(SEARCHES).try_collect().await?;
        self.verify(&mut people).await?;
        let finding = |(line, _, asked)| match asked {
            Asked::Done(finding) => finding,
            Asked::Unknown(outcome, note) => Finding::without_verdicts(line, outcome, note),
            Asked::By(..) => unreachable!("all keys are verified"),
        };
        Ok(people.into_iter().map(finding).collect())
    }

    /// The person of a row, and how to ask for them.
    fn read(&self, row: Row) -> (u64, Person, Asked) {
        let line = row.line();
        match list::person(&self.reader, row) {
            Ok((person, token)) => {
                let token = token.map(|token| (Key::Token(token), Attribute::Unspecified));
                let by = token.or_else(|| number(&person)).map(|(key, confirmed)| Asked::By(key, confirmed));
                let unknown = || Asked::Unknown(Outcome::NotFound, String::new());
                (line, person, by.unwrap_or_else(unknown))
            }
            Err(reject) => {
                let field =
                    if reject.field.is_empty() { String::new() } else { format!("{}: ", reject.field) };
                let note = format!("{field}{}", reject.detail);
                (
                    line,
                    Person::default(),
                    Asked::Done(Finding::without_verdicts(line, Outcome::Unreadable, note)),
                )
            }
        }
    }

    /// Verifies everybody who has a key.
    async fn verify(&self, people: &mut [(u64, Person, Asked)]) -> Result<(), ClientError> {
        let question = |(_, person, asked): &(u64, Person, Asked)| match asked {
            Asked::By(key, confirmed) => Some(subject(person, key.clone(), *confirmed)),
            _ => None,
        };
        let subjects: Vec<Subject> = people.iter().filter_map(question).collect();
        if subjects.is_empty() {
            return Ok(());
        }
        let mut results = self.client.batch_verify(subjects, self.options).await?.results.into_iter();
        for (line, person, asked) in people {
            if let Asked::By(key, confirmed) = asked {
                let result = results.next().unwrap_or_default();
                *asked = answered(*line, person, (key, *confirmed), &result);
            }
        }
        Ok(())
    }

    /// Searches for a person by name and birth date. `outcome` is what their number led to.
    async fn search(&self, person: &Person, outcome: Outcome, note: String) -> Result<Asked, ClientError> {
        let name = person.birth_name.as_ref().map(full_name).unwrap_or_default();
        if name.is_empty() || person.birth_date.is_none() {
            return Ok(Asked::Unknown(outcome, note));
        }
        let request = FindPersonsRequest {
            name,
            birth_date: person.birth_date,
            options: Some(self.options),
            ..FindPersonsRequest::default()
        };
        match self.client.find(request).await {
            Ok(found) => Ok(match closest(found.persons, person)[..] {
                [] => Asked::Unknown(outcome, note),
                [uid] => Asked::By(Key::PersonUid(uid), Attribute::Unspecified),
                _ => Asked::Unknown(Outcome::Ambiguous, note),
            }),
            Err(error) if error.code() == Code::PermissionDenied => Ok(match number(person) {
                Some(_) => Asked::Unknown(outcome, note),
                None => {
                    let why = "without a personal id, and the agency has no licence to search by name";
                    Asked::Unknown(Outcome::NotCompared, why.to_owned())
                }
            }),
            // A name that no search takes concerns this row alone. Context is the same for all.
            Err(error) if error.code() == Code::InvalidArgument && !error.field().starts_with("context") => {
                Ok(Asked::Unknown(outcome, if note.is_empty() { error.message().to_owned() } else { note }))
            }
            Err(error) => Err(error),
        }
    }
}

/// The uids of the people whose names agree best, without those of another gender.
fn closest(found: Vec<FoundPerson>, person: &Person) -> Vec<u64> {
    let best = found.iter().map(|found| found.name_strength).filter(|strength| *strength > 0).min();
    let fits = |held: &Person| person.gender == 0 || held.gender == 0 || held.gender == person.gender;
    let people = found.into_iter().filter(|found| Some(found.name_strength) == best);
    people.filter_map(|found| found.person).filter(fits).map(|held| held.uid).collect()
}

fn answered(
    line: u64,
    person: &Person,
    (key, confirmed): (&Key, Attribute),
    result: &SubjectResult,
) -> Asked {
    let Some(why) = &result.missing else {
        return Asked::Done(Finding::of(line, result, confirmed, person.physical_status.is_some()));
    };
    match why.reason() {
        // Another person of this name would hide that the token is void.
        ErrorReason::PersonNotFound | ErrorReason::TooLarge if matches!(key, Key::Token(_)) => {
            Asked::Done(Finding::without_verdicts(line, Outcome::UnknownToken, why.detail.clone()))
        }
        ErrorReason::PersonNotFound => Asked::Unknown(Outcome::NotFound, String::new()),
        ErrorReason::IdStructureInvalid | ErrorReason::FieldInvalid => {
            Asked::Unknown(Outcome::NotFound, why.detail.clone())
        }
        ErrorReason::AmbiguousKey => Asked::Unknown(Outcome::Ambiguous, String::new()),
        _ => Asked::Done(Finding::without_verdicts(line, Outcome::Refused, why.detail.clone())),
    }
}
