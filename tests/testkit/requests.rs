//! Builds API requests and inspects API errors.

use std::time::Duration;

use dancu_proto::cluster::StatusRequest;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Consistency, CreatePerson, CreatePersonRequest, Person, PersonKey, ReadOptions, ReadPersonRequest,
    RequestContext,
};
use tonic::{Code, Request, Status};
use tonic_types::StatusExt as _;

/// A request for the node's own status.
pub fn local() -> StatusRequest {
    StatusRequest { local_only: true }
}

/// A context with this request id.
pub fn context(request_id: &str) -> Option<RequestContext> {
    let (request_id, agency_id) = (request_id.to_owned(), AGENCY.to_owned());
    Some(RequestContext { request_id, agency_id, ..RequestContext::default() })
}

/// A request to add a person.
pub fn create(request_id: &str, person: Person) -> CreatePersonRequest {
    let create = CreatePerson { person: Some(person), accept_existing: false };
    CreatePersonRequest { context: context(request_id), create: Some(create) }
}

/// A request to read a person.
pub fn read(key: PersonKey, options: ReadOptions) -> ReadPersonRequest {
    ReadPersonRequest { context: None, key: Some(key), options: Some(options) }
}

/// The key for a person's uid.
pub fn by_uid(uid: u64) -> PersonKey {
    PersonKey { key: Some(Key::PersonUid(uid)) }
}

/// The key for a personal id.
pub fn by_id(personal_id: &str) -> PersonKey {
    PersonKey { key: Some(Key::PersonalId(personal_id.to_owned())) }
}

/// A read mode without parameters.
pub fn mode(consistency: Consistency) -> ReadOptions {
    ReadOptions { consistency: consistency.into(), ..ReadOptions::default() }
}

/// AT_LEAST or AS_OF a revision.
pub fn at(consistency: Consistency, revision: u64) -> ReadOptions {
    ReadOptions { revision, ..mode(consistency) }
}

/// BOUNDED_STALE.
pub fn stale(max_staleness_ms: u64) -> ReadOptions {
    ReadOptions { max_staleness_ms, ..mode(Consistency::BoundedStale) }
}

/// A request with a deadline that is propagated to the server.
pub fn within<T>(limit: Duration, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(limit);
    request
}

/// The status code, reason and offending field of an error.
pub fn refusal<T>(answer: Result<T, Status>) -> (Code, String, String) {
    let status = answer.err().expect("the call should have been refused");
    let details = status.get_error_details();
    let reason = details.error_info().map(|info| info.reason.clone()).unwrap_or_default();
    let violation = details.bad_request().and_then(|bad| bad.field_violations.first());
    (status.code(), reason, violation.map(|violation| violation.field.clone()).unwrap_or_default())
}

/// A number in the metadata of an error.
pub fn refusal_number(status: &Status, key: &str) -> Option<u64> {
    status.get_error_details().error_info()?.metadata.get(key)?.parse().ok()
}

/// The agency that the tests act as.
pub const AGENCY: &str = "tests";
