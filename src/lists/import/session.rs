//! Sends the people in a file to the registry in chunks, through the client library's import session, and handles the responses.
//!
//! An import can be rerun, and the rerun must not count people as new if an earlier run created them. The responses alone do not
//! show this: for a chunk that was already applied, the registry repeats its original response, which says "created". The import
//! therefore notes the registry's revision when it starts. Anyone who was created at or before that revision counts as already
//! registered.

use std::collections::VecDeque;

use dancu_client::{Client, ClientError, ImportSession};
use dancu_proto::registry::{ErrorReason, ExplainRequest, ImportResponse, Person, Rejection};
use dancu_ui::Failure;
use dancu_ui::language::Message;
use tokio_util::sync::CancellationToken;

use super::existing::{Held, differences, held};
use super::row::{Origin, Reject};
use super::source::Source;
use super::tally::Tally;
use crate::m;
use crate::messages::with_message;

/// A running import.
pub struct Import<'a> {
    client: &'a Client,
    source: &'a mut Source,
    tally: &'a mut Tally,
    /// The people of the chunks in flight.
    pending: VecDeque<(Vec<Origin>, Vec<Person>)>,
    /// The registry's revision before the first chunk was sent.
    begun_at: u64,
}

impl<'a> Import<'a> {
    /// Prepares an import of this file.
    ///
    /// # Errors
    /// When no node responds.
    pub async fn new(
        client: &'a Client,
        source: &'a mut Source,
        tally: &'a mut Tally,
    ) -> Result<Self, ClientError> {
        let begun_at = revision(client).await?;
        tally.sends(true);
        Ok(Self { client, source, tally, pending: VecDeque::new(), begun_at })
    }

    /// Sends chunks until the end of the file or until `stop`, and waits for all responses.
    ///
    /// # Errors
    /// See [`Failure`]. Responses received before the failure are counted.
    pub async fn run(mut self, mut session: ImportSession, stop: &CancellationToken) -> Result<(), Failure> {
        while let Some(chunk) = self.tally.next_chunk(self.source, stop)? {
            if !chunk.persons.is_empty() {
                self.pending.push_back((chunk.origins, chunk.persons.clone()));
                for answer in session.send(chunk.persons).await? {
                    self.answered(&answer).await?;
                }
            }
        }
        while let Some(answer) = session.answer().await? {
            self.answered(&answer).await?;
        }
        Ok(())
    }

    /// Handles the response to the oldest chunk in flight.
    async fn answered(&mut self, answer: &ImportResponse) -> Result<(), Failure> {
        let (origins, people) = self.pending.pop_front().unwrap_or_default();
        let revision = answer.meta.as_ref().map_or(0, |meta| meta.revision);
        let (created, existing) = (u64::from(answer.created), u64::from(answer.existing));
        let (created, existing) =
            if revision <= self.begun_at { (0, created + existing) } else { (created, existing) };
        self.tally.answered(created, existing, revision);
        let mut taken = Vec::new();
        for reject in &answer.rejects {
            let why = reject.rejection.clone().unwrap_or_default();
            let place = usize::try_from(reject.position).ok().filter(|place| *place < origins.len());
            match place {
                Some(place) if is_known(&why) => taken.push((place, why)),
                Some(place) => self.tally.reject(&self.source.reject(&origins[place], why))?,
                None => self.tally.reject(&Reject::new(0, why))?,
            }
        }
        if taken.is_empty() {
            return Ok(());
        }
        let people: Vec<Person> = taken.iter().map(|(place, _)| people[*place].clone()).collect();
        // An agency that may add people may lack permission to read them. Then the registry's own message is kept.
        let found = held(self.client, &people).await.unwrap_or_default();
        let mut found = found.into_iter();
        for ((place, why), person) in taken.into_iter().zip(&people) {
            match compared(found.next(), person, why) {
                Some(why) => self.tally.reject(&self.source.reject(&origins[place], why))?,
                None => self.tally.answered(0, 1, 0),
            }
        }
        Ok(())
    }
}

/// The registry's current revision. It is 0 if the agency may not read it, in which case earlier runs cannot be recognized.
async fn revision(client: &Client) -> Result<u64, ClientError> {
    use tonic::Code;
    let request = ExplainRequest { context: Some(client.context()), ..ExplainRequest::default() };
    match client.explain(request).await {
        Ok(answer) => Ok(answer.meta.map_or(0, |meta| meta.revision)),
        Err(error) if matches!(error.code(), Code::Unavailable | Code::DeadlineExceeded) => Err(error),
        Err(_) => Ok(0),
    }
}

/// Whether a person was rejected because of an existing person who may be the same.
pub fn is_known(why: &Rejection) -> bool {
    why.reason() == ErrorReason::IdentifierTaken
        && matches!(why.field.as_str(), "person.personal_id" | "person.birth_name")
}

/// Why the existing record of a person differs from the file; `None` if it does not.
pub fn compared(held: Option<Held>, person: &Person, why: Rejection) -> Option<Rejection> {
    let held = match held {
        Some(Held::Record(held)) => held,
        Some(Held::Refused(why)) => return Some(why),
        Some(Held::Nobody) | None if why.field == "person.personal_id" => {
            return Some(with_message(why, m::REGISTERED_UNREADABLE));
        }
        Some(Held::Nobody) | None => return Some(why),
    };
    let fields: Vec<String> = differences(&held, person).into_iter().map(|found| found.field).collect();
    if fields.is_empty() {
        return None;
    }
    let mut message = Message::from(m::RegisteredDiffers { fields: fields.join(", ") });
    if why.field == "person.birth_name" {
        message = m::RegisteredNamesake { cause: message }.into();
    }
    Some(with_message(why, message))
}
