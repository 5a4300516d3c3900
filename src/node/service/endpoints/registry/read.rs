//! ReadPerson, BatchReadPersons and ReadPersonHistory, which return whole records by key.

use dancu_domain::policy::Permissions;
use dancu_domain::units::Map;
use dancu_domain::{facts, validate};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    BatchReadPersonsRequest, BatchReadPersonsResponse, Operation, PersonKey, PersonResult, PersonVersion,
    ReadOptions, ReadPersonHistoryRequest, ReadPersonHistoryResponse, ReadPersonRequest, ReadPersonResponse,
    person_result,
};
use dancu_proto::store::PersonRow;
use prost::Message;
use tonic::Status;

use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, Fetched, ResolvedPerson, shown, valid_key};

pub async fn one(call: &Lookup, request: ReadPersonRequest) -> Result<ReadPersonResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let view = call.read(request.options.as_ref(), Permissions::may_read_whole).await?;
    let ResolvedPerson { person, resolution, standing, .. } = call.single_person(&view, &key, "key").await?;
    let meta = call.meta_of_read(&view, person.record_revision);
    let resolution = view.marked(resolution, person.uid, |_| true)?;
    let person = view.shown(*person, request.options.as_ref());
    Ok(ReadPersonResponse {
        meta: Some(meta),
        person: Some(person),
        resolution: Some(resolution),
        standing: standing.into(),
    })
}

/// Reads several people from the same view.
pub async fn batch(
    call: &Lookup,
    request: BatchReadPersonsRequest,
) -> Result<BatchReadPersonsResponse, Status> {
    validate::keys(&request.keys)?;
    let view = call.read(request.options.as_ref(), Permissions::may_read_whole).await?;
    call.charge_quota(view.permissions().agency(), request.keys.len() as u64 - 1).await?;
    let meta = call.meta_of_read(&view, 0);
    let (max_bytes, first_uids) = (call.max_message_bytes(), view.first_uids());
    let results = call.run_batch(move || {
        let (mut results, mut bytes) = (Vec::with_capacity(request.keys.len()), 0);
        let fields: Vec<_> = (0..request.keys.len()).map(|position| format!("keys[{position}]")).collect();
        let fetched = view.fetch_all(request.keys.iter().map(Some).zip(&fields));
        for ((key, field), fetched) in request.keys.iter().zip(&fields).zip(fetched) {
            let found = result(&view, key, fetched, field, request.options.as_ref())?;
            bytes += found.encoded_len();
            results.push(found);
            // `sendable` will reject the oversized response, so there is no need to read the rest.
            if bytes > max_bytes {
                break;
            }
        }
        Ok(results)
    });
    call.sendable(BatchReadPersonsResponse { meta: Some(meta), results: results.await?, first_uids }, "keys")
}

/// Returns the versions of a person's record, newest first, up to the requested limit or as many as fit into one message.
pub async fn history(
    call: &Lookup,
    request: ReadPersonHistoryRequest,
) -> Result<ReadPersonHistoryResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let limit = validate::history_limit(request.limit)?;
    let need = |permissions: &Permissions| {
        permissions.may(Operation::History, "")?;
        permissions.may_read_whole()
    };
    let view = call.read(request.options.as_ref(), need).await?;
    let person = match &key.key {
        // A uid identifies one record, even a merged one. Any other key resolves to the person's surviving record.
        Some(Key::PersonUid(uid)) => view.record(*uid, "key")?,
        _ => *call.single_person(&view, &key, "key").await?.person,
    };
    let meta = call.meta_of_read(&view, person.record_revision);
    let standing = view.standing(&person)?.into();
    let max_bytes = call.max_message_bytes() / 2;
    let (versions, more) = call
        .run_batch(move || {
            let before = request.before_revision;
            let (rows, more) = view.history(person.uid, before, limit, max_bytes)?;
            let (mut versions, cut) =
                fitting(view.permissions().map(), rows, max_bytes, request.options.as_ref());
            if let Some(oldest) = versions.last_mut().filter(|_| !more && !cut) {
                let revision = oldest.person.as_ref().map_or(0, |person| person.record_revision);
                oldest.created = view.keeps_versions_before(revision);
            }
            Ok((versions, more || cut))
        })
        .await?;
    Ok(ReadPersonHistoryResponse { meta: Some(meta), versions, more, standing })
}

/// The first versions that fit into `max_bytes`, at least one, and whether some were left out.
fn fitting(
    map: &Map,
    rows: Vec<PersonRow>,
    max_bytes: usize,
    options: Option<&ReadOptions>,
) -> (Vec<PersonVersion>, bool) {
    let total = rows.len();
    let mut bytes = 0;
    let mut versions = Vec::new();
    for row in rows {
        bytes += row.encoded_len();
        if bytes > max_bytes && !versions.is_empty() {
            break;
        }
        versions.push(PersonVersion {
            person: row.person.map(|person| shown(map, person, options)),
            written_at_ms: row.written_at_ms,
            written_by: row.written_by,
            annuls: row.annuls,
            created: false,
            facts: facts::listed(&row.facts),
        });
    }
    let cut = versions.len() < total;
    (versions, cut)
}

fn result(
    view: &AuthorizedView,
    key: &PersonKey,
    fetched: Fetched,
    field: &str,
    options: Option<&ReadOptions>,
) -> Result<PersonResult, Status> {
    Ok(match view.admit_fetched(Some(key), fetched, field)? {
        Ok(ResolvedPerson { person, resolution, standing, .. }) => {
            let resolution = view.marked(resolution, person.uid, |_| true)?;
            let result = Some(person_result::Result::Person(view.shown(*person, options)));
            PersonResult { result, resolution: Some(resolution), standing: standing.into() }
        }
        Err(missing) => {
            PersonResult { result: Some(person_result::Result::Missing(missing)), ..PersonResult::default() }
        }
    })
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::Person;

    use super::*;

    #[test]
    fn history_is_cut_at_the_message_limit() {
        let row =
            |uid| PersonRow { person: Some(Person { uid, ..Person::default() }), ..PersonRow::default() };
        let size = row(1).encoded_len();
        let rows = || vec![row(1), row(2), row(3)];
        let count = |max_bytes| {
            let (versions, cut) = fitting(Map::base(), rows(), max_bytes, None);
            (versions.len(), cut)
        };
        assert_eq!(count(size * 3), (3, false));
        assert_eq!(count(size * 2), (2, true));
        assert_eq!(count(0), (1, true));
        assert!(!fitting(Map::base(), Vec::new(), 10, None).1);
    }
}
