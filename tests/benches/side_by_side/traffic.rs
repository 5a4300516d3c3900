//! The requests that agencies send. They come from the generator that also drives etcd, and every response is checked.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu::domain::population::Population;
use dancu::proto::registry::claim::Value;
use dancu::proto::registry::person_key::Key;
use dancu::proto::registry::{
    Address, Attribute, Claim, FindPersonsRequest, FindPersonsResponse, PatchPerson, PatchPersonRequest,
    Person, RequestContext, Standing, Subject, UnitEdition, VerifyRequest, VerifyResponse, WriteResponse,
};
use tonic::Status;
use tonic::transport::Channel;

use super::grpc;

/// A search is for one of this many names, which are the most common ones.
const COMMON_NAMES: usize = 300;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Traffic {
    /// Verifications that match.
    Verify,
    /// Verifications of which every tenth has a name that was never tried before.
    Bank { receipts: bool },
    /// Changes of the current residence.
    Patch,
    /// Searches by name.
    Search,
}

pub struct People {
    subjects: Vec<Subject>,
    names: Vec<String>,
    /// The number of requests so far.
    sent: AtomicU64,
}

impl People {
    /// The living among the first people of the population that `dancu bench` imports.
    pub fn first(count: u64) -> Arc<Self> {
        let (population, mut subjects, mut holders) =
            (Population::new(1), Vec::new(), BTreeMap::<_, u32>::new());
        let is_usable =
            |person: &Person| person.standing() == Standing::Alive && !person.personal_id.is_empty();
        for person in (0..count).map(|index| population.person(index)).filter(is_usable) {
            *holders.entry(person.full_name()).or_default() += 1;
            let claims = [
                (Attribute::FullName, Value::Text(person.full_name())),
                (Attribute::BirthDate, Value::Date(person.birth_date.unwrap_or_default())),
                (Attribute::Gender, Value::Gender(person.gender)),
            ];
            let claims = claims.map(|(of, value)| Claim {
                attribute: of.into(),
                value: Some(value),
                ..Claim::default()
            });
            let key = Some(Key::PersonalId(person.personal_id).into());
            subjects.push(Subject { key, claims: claims.into(), ..Subject::default() });
        }
        let mut names: Vec<_> = holders.keys().cloned().collect();
        names.sort_by_key(|name| std::cmp::Reverse(holders[name]));
        names.truncate(COMMON_NAMES);
        Arc::new(Self { subjects, names, sent: AtomicU64::new(0) })
    }

    /// Sends one request. Returns whether the response is the expected one.
    pub async fn send(&self, traffic: Traffic, channel: Channel) -> Result<bool, Status> {
        let number = self.sent.fetch_add(1, Ordering::Relaxed);
        let any = |count: usize| grpc::some_key(0, number, count as u64) as usize;
        let subject = &self.subjects[any(self.subjects.len())];
        let context = RequestContext { purpose: "benchmark".to_owned(), ..RequestContext::default() };
        match traffic {
            Traffic::Verify | Traffic::Bank { .. } => {
                let (mut subject, receipt) = (subject.clone(), traffic == Traffic::Bank { receipts: true });
                let is_wrong = traffic != Traffic::Verify && number.is_multiple_of(10);
                if is_wrong {
                    let letters: String =
                        number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect();
                    subject.claims[0].value = Some(Value::Text(format!("Lê Văn X{letters}")));
                }
                let request = VerifyRequest {
                    context: Some(context),
                    subject: Some(subject),
                    receipt,
                    ..Default::default()
                };
                let response: VerifyResponse =
                    grpc::call(channel, "/dancu.registry.v1.Verification/Verify", request).await?;
                Ok((response.all_match, response.guesses.is_some(), response.receipt.is_some())
                    == (!is_wrong, is_wrong, receipt))
            }
            Traffic::Patch => {
                let (unit_code, unit_edition, detail) =
                    ("01".to_owned(), UnitEdition::V34.into(), format!("Số 12, ngõ {number}"));
                let current_residence =
                    Some(Address { unit_code, unit_edition, detail, ..Address::default() });
                let mut patch = PatchPerson { key: subject.key.clone(), ..PatchPerson::default() };
                patch.person = Some(Person { current_residence, ..Person::default() });
                patch.update_mask.get_or_insert_default().paths.push("current_residence".to_owned());
                let (request_id, agency_id) =
                    (format!("write-of-a-benchmark-{number}"), super::dancu::AGENCY.to_owned());
                let request = PatchPersonRequest {
                    context: Some(RequestContext { request_id, agency_id, ..context }),
                    patch: Some(patch),
                };
                let response: WriteResponse = Box::pin(grpc::call(
                    channel,
                    "/dancu.registry.v1.PopulationRegistry/PatchPerson",
                    request,
                ))
                .await?;
                Ok(response.written.is_some_and(|written| written.changed))
            }
            Traffic::Search => {
                let name = self.names[any(self.names.len())].clone();
                let request =
                    FindPersonsRequest { context: Some(context), name, ..FindPersonsRequest::default() };
                let response: FindPersonsResponse =
                    grpc::call(channel, "/dancu.registry.v1.PopulationRegistry/FindPersons", request).await?;
                Ok(response.next_page.is_empty())
            }
        }
    }
}
