//! Calls that write, read and search person records.

use dancu_proto::registry::{
    Atomicity, BatchReadPersonsResponse, CheckWriteResponse, CommitBatchResponse, CreatePerson, Event,
    FindPersonsRequest, FindPersonsResponse, MergePersons, PatchPerson, PersonKey, PersonStatus, ReadOptions,
    ReadPersonHistoryResponse, ReadPersonResponse, SetPersonStatus, SetProtection, UpdatePerson, Write,
    WriteResponse,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    /// Writes. [`Client::context`] creates the context for a new write. To retry a write whose outcome is unknown, reuse its
    /// context.
    registry::population_registry;

    /// Adds a person.
    ///
    /// # Errors
    /// `IDENTIFIER_TAKEN`, any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write create(create: CreatePerson) -> WriteResponse =
        CreatePerson(CreatePersonRequest { create: Some(create) });

    /// Replaces a whole record.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND`, `REVISION_CONFLICT` (see [`ClientError::current_record_revision`]), `IDENTIFIER_TAKEN`,
    /// `AMBIGUOUS_KEY`, any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write update(update: UpdatePerson) -> WriteResponse =
        UpdatePerson(UpdatePersonRequest { update: Some(update) });

    /// Replaces the fields in the mask.
    ///
    /// # Errors
    /// As [`Client::update`], and `FIELD_MASK_INVALID`.
    write patch(patch: PatchPerson) -> WriteResponse =
        PatchPerson(PatchPersonRequest { patch: Some(patch) });

    /// Applies a life event atomically to all people concerned.
    ///
    /// # Errors
    /// `EVENT_CONFLICT` if it contradicts the registry, `PERSON_INACTIVE`, `PERSON_NOT_FOUND`, `AMBIGUOUS_KEY`,
    /// `IDENTIFIER_TAKEN`, `ID_SPACE_EXHAUSTED`, any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write commit_event(event: Event) -> WriteResponse =
        CommitEvent(CommitEventRequest { event: Some(event) });

    /// Deactivates or reactivates a record.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND`, `PERSON_INACTIVE` for a record that was merged, any reason of `INVALID_ARGUMENT`, or an
    /// unknown outcome.
    write set_status(key: PersonKey, status: PersonStatus) -> WriteResponse =
        SetPersonStatus(SetPersonStatusRequest {
            set: Some(SetPersonStatus { key: Some(key), status: status.into() }),
        });

    /// Orders or lifts the protection of a person at risk.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND`, `CLUSTER_STATE` below cluster version 4, any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write set_protection(set: SetProtection) -> WriteResponse =
        SetProtection(SetProtectionRequest { set: Some(set) });

    /// Merges a duplicate into another record.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND`, `PERSON_INACTIVE`, `EVENT_CONFLICT` when both have a spouse, any reason of
    /// `INVALID_ARGUMENT`, or an unknown outcome.
    write merge(survivor: PersonKey, duplicate: PersonKey) -> WriteResponse =
        MergePersons(MergePersonsRequest {
            merge: Some(MergePersons { survivor: Some(survivor), duplicate: Some(duplicate) }),
        });

    /// Applies several writes together, without other writes between them. With `Atomicity::Each` the result is `Ok`
    /// even if writes were rejected: check each outcome.
    ///
    /// # Errors
    /// With all-or-nothing atomicity, the reason of the rejected write. Any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write commit_batch(writes: Vec<Write>, atomicity: Atomicity) -> CommitBatchResponse =
        CommitBatch(CommitBatchRequest { writes, atomicity: atomicity.into() });

    /// Applies the registry's rules to a write without making it. The write itself needs a new context.
    ///
    /// # Errors
    /// The error that the write would return now, or `CLUSTER_STATE` below cluster version 4. Nothing is written, even if the
    /// outcome is unknown.
    write check_write(write: Write) -> CheckWriteResponse =
        CheckWrite(CheckWriteRequest { write: Some(write), preview: false });

    /// Like [`Client::check_write`], but also returns the records before and after the write, if the agency may read them.
    ///
    /// # Errors
    /// As [`Client::check_write`].
    write preview_write(write: Write) -> CheckWriteResponse =
        CheckWrite(CheckWriteRequest { write: Some(write), preview: true });
}

calls! {
    /// Reads. With `ReadOptions::default()` they are linearizable.
    registry::population_registry;

    /// Reads one person.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND`, `AMBIGUOUS_KEY`, `REVISION_FUTURE`, `REVISION_COMPACTED`, any reason of
    /// `INVALID_ARGUMENT`, or no response within the deadline.
    read read(key: PersonKey, options: ReadOptions) -> ReadPersonResponse =
        ReadPerson(ReadPersonRequest { key: Some(key), options: Some(options) });

    /// Reads 1 to 1,000 people at one revision, in the order of the keys.
    ///
    /// # Errors
    /// As [`Client::read`]; people that do not exist are results, not errors.
    read batch_read(keys: Vec<PersonKey>, options: ReadOptions) -> BatchReadPersonsResponse =
        BatchReadPersons(BatchReadPersonsRequest { keys, options: Some(options) });

    /// Lists versions of one person, newest first: at most `limit` (0 means 100), only those older than
    /// `before_revision` unless that is 0.
    ///
    /// # Errors
    /// As [`Client::read`].
    read history(
        key: PersonKey,
        options: ReadOptions,
        limit: u32,
        before_revision: u64
    ) -> ReadPersonHistoryResponse =
        ReadPersonHistory(ReadPersonHistoryRequest {
            key: Some(key),
            options: Some(options),
            limit,
            before_revision,
        });

    /// Finds people by name, one page at a time. To get the next page, send the request again with `page` set to the response's
    /// `next_page`, until that is empty. All pages are read at the same revision if the caller has the HISTORY operation;
    /// otherwise each page shows the current records.
    ///
    /// # Errors
    /// As [`Client::read`], and `FIELD_INVALID` for a page token from a different search.
    read find(request: FindPersonsRequest) -> FindPersonsResponse =
        FindPersons(FindPersonsRequest { ..request });
}
