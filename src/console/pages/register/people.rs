//! Looks up the names of people whom a page mentions. It reads only the name and the date of birth, because each read appears in
//! that person's audit trail.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use dancu_client::Client;
use dancu_domain::matching::full_name;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{ErrorReason, Person, PersonField, PersonKey, ReadOptions};
use dancu_ui::words;
use futures::{StreamExt, stream};
use tokio::time::timeout;

use crate::frame::Reader;

/// The fields that identify a person on a page.
const NAME_FIELDS: [PersonField; 2] = [PersonField::BirthName, PersonField::BirthDate];

/// Timeout for all the lookups of one page.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of concurrent reads.
const CONCURRENCY: usize = 8;

/// Maximum number of people whose names a page looks up.
const MAX_LOOKUPS: usize = 64;

/// The display name of a person.
pub struct Named {
    /// Name and date of birth.
    pub name: String,
    /// The revision at which the name was read.
    pub revision: u64,
}

/// Names of people by their uids.
pub type Names = HashMap<u64, String>;

/// Looks up names by uid, omitting those that the user may not read. A uid of 0 means no person and is skipped.
pub async fn by_uid(client: &Client, reader: &Reader, uids: BTreeSet<u64>, options: ReadOptions) -> Names {
    let uids: Vec<u64> = uids.into_iter().filter(|uid| *uid != 0).take(MAX_LOOKUPS).collect();
    let keys = uids.iter().copied().map(|uid| Key::PersonUid(uid).into()).collect();
    let names = named(client, reader, keys, options).await;
    uids.into_iter().zip(names).filter_map(|(uid, person)| Some((uid, person.ok()?.name))).collect()
}

/// Looks up the name for each key, or returns the reason why the lookup failed.
pub async fn named(
    client: &Client,
    reader: &Reader,
    keys: Vec<PersonKey>,
    options: ReadOptions,
) -> Vec<Result<Named, ErrorReason>> {
    let count = keys.len();
    let reads = keys.into_iter().map(|key| read(client.clone(), key, options));
    let reads = stream::iter(reads).buffered(CONCURRENCY).collect::<Vec<_>>();
    let people = timeout(TIMEOUT, reads).await.unwrap_or_else(|_| vec![Err(ErrorReason::Deadline); count]);
    let known = |(person, revision): (Person, u64)| Named { name: display_name(&person), revision };
    reader.write(|| people.into_iter().map(|person| person.map(known)).collect())
}

/// Reads a person's identifying fields, and returns them with the revision of the read.
async fn read(client: Client, key: PersonKey, options: ReadOptions) -> Result<(Person, u64), ErrorReason> {
    let answer = client.read_attributes(key, &NAME_FIELDS, options).await.map_err(|error| error.reason())?;
    Ok((answer.person.unwrap_or_default(), answer.meta.map_or(0, |meta| meta.revision)))
}

/// A person's name and date of birth, or else the personal id.
pub fn display_name(person: &Person) -> String {
    let name = person.birth_name.as_ref().map(full_name).unwrap_or_default();
    let parts = [name, person.birth_date.map(words::date).unwrap_or_default()];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    if parts.is_empty() { person.personal_id.clone() } else { parts.join(", ") }
}

/// The number by which a clerk knows a person: the personal id, if there is one.
pub fn key(personal_id: &str, uid: u64) -> String {
    if personal_id.is_empty() { format!("uid={uid}") } else { personal_id.to_owned() }
}
