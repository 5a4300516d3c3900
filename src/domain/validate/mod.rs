//! Validates protobuf messages. It enforces every limit that the comments in `proto/dancu/registry/v1` state, and the cross-field
//! rules within a message.
//!
//! Each check takes a message. If the message is invalid, the check returns a [`Rejection`] with the dotted path of the field at
//! fault, as in `person.birth_date` or `person.old_id_numbers[1]`. Paths are relative to the write (`CreatePerson`,
//! `UpdatePerson`, `PatchPerson`) or to the request. Each write is validated twice: first by the gRPC service, and again when
//! [`super::command::decide`] evaluates it. Both validations report the same path.
//!
//! * `request.rs`: the common parts of requests, such as the caller's context and the keys that identify people.
//! * `person/`: a record and its parts.
//! * `write.rs`: one write, or a batch of them.
//! * `event.rs`, `annulment.rs`: a life event, such as a birth, and the annulment of a mistaken event.
//! * `protection.rs`: the protections of people at risk.
//! * `query.rs`: read requests.
//!
//! The public checks apply the rules of the highest [cluster version](crate::level). `decide` calls their variants whose names end
//! in `_in`, which take the version: a logged batch may contain invalid writes, and a replay must reject them exactly as before.
//!
//! Checks that need to read the registry, such as whether an identifier is taken or a revision is current, are in `command`.

mod annulment;
mod event;
mod parts;
mod person;
mod protection;
mod query;
mod request;
#[cfg(test)]
mod tests;
mod write;

pub(crate) use parts::new_record;
pub use person::{
    address, born_by, credential, credential_key, is_residence_file, period, person, provenance,
    related_person,
};
pub(crate) use person::{is_nationality, not_in_future, person_after};
pub use query::{day, find, find_limit, holder_claims, household_role, old_id, personal_id};
pub use request::{
    context_for_import, context_for_read, context_for_write, history_limit, key, keys, node_name,
    read_options, subject, subjects,
};
pub(crate) use write::frame;
pub use write::{import_chunk, mask, write, writes};

use std::ops::RangeInclusive;

use dancu_messages::{Message, api};
use dancu_proto::error::{reject, text_of};
use dancu_proto::registry::{ErrorReason, Rejection};

use super::text;

/// Maximum characters in each part of a birth name.
pub const NAME_PART_CHARS: usize = 100;
/// Maximum characters in a name other than the birth name.
pub const NAME_CHARS: usize = 300;
/// Maximum characters in a claimed string or a name to search for: three name parts and the spaces between them.
pub const CLAIM_CHARS: usize = 302;
/// Maximum items in each of a person's lists of other names, cancelled personal ids, CMND numbers and temporary residences.
pub const LIST_ITEMS: usize = 8;
/// Maximum nationalities of one person.
pub const NATIONALITIES: usize = 4;
/// Maximum characters in an address's detail.
pub const DETAIL_CHARS: usize = 200;
/// Maximum related people of one person.
pub const RELATIONS: usize = 64;
/// Maximum characters in a residence file number.
pub const RESIDENCE_FILE_CHARS: usize = 20;
/// Codes of ethnicities; 55 means foreigners.
pub const ETHNICITIES: RangeInclusive<u32> = 1..=55;
/// Maximum phone numbers of one person, and maximum email addresses.
pub const CONTACTS: usize = 4;
/// The allowed number of digits in a phone number.
pub const PHONE_DIGITS: RangeInclusive<usize> = 8..=15;
/// Maximum characters in an email address.
pub const EMAIL_CHARS: usize = 100;
/// Maximum extensions of one person.
pub const EXTENSIONS: usize = 16;
/// Maximum characters in an extension's name.
pub const EXTENSION_NAME_CHARS: usize = 40;
/// Maximum characters in an extension's string value.
pub const EXTENSION_TEXT_CHARS: usize = 200;
/// Maximum credentials of one person.
pub const CREDENTIALS: usize = 32;
/// Maximum characters in a credential's number.
pub const CREDENTIAL_NUMBER_CHARS: usize = 40;
/// Maximum characters in a credential's class or description.
pub const CREDENTIAL_CLASS_CHARS: usize = 200;
/// Maximum characters in a credential's issuer and place of issue, an account's lock reason, and the grounds of an annulment.
pub const PLACE_CHARS: usize = 200;
/// Maximum characters in a credential's revision in its source system.
pub const SOURCE_REVISION_CHARS: usize = 40;
/// Maximum characters in the name of an agency or source system.
pub const AGENCY_CHARS: usize = 35;
/// Maximum characters in the reference to a document that proves a value.
pub const DOCUMENT_CHARS: usize = 60;
/// Maximum provenance entries of one record.
pub const PROVENANCES: usize = 16;
/// Maximum fields that one provenance entry covers.
pub const PROVENANCE_FIELDS: usize = 32;
/// Maximum encoded size of a record, in bytes. The field limits alone would allow five times as much, and even a small write to
/// a large record writes a large row on every node.
pub const RECORD_BYTES: usize = 32 << 10;
/// Maximum total size in bytes of the rows that one batch creates, including the versions that they replace.
pub const BATCH_ROW_BYTES: usize = 8 << 20;
/// Maximum characters in a token field, whether or not the token is valid.
pub const TOKEN_CHARS: usize = 100;
/// Maximum characters in a request id.
pub const REQUEST_ID_CHARS: usize = 40;
/// Maximum plausibility warnings that one request context may confirm.
pub const CONFIRMED: usize = 64;
/// Maximum characters in an import's request id, to which the chunk number is appended.
pub const IMPORT_ID_CHARS: usize = 28;
/// Maximum items in one request: the writes of a batch, the people of a chunk, keys, or subjects.
pub const BATCH_ITEMS: usize = 1_000;
/// Maximum encoded size in bytes of the writes of a batch or the people of a chunk, excluding the framing between them.
pub const BATCH_BYTES: usize = 1 << 20;
/// Maximum claims about one subject.
pub const CLAIMS: usize = 32;
/// Maximum versions in one page of history.
pub const HISTORY_LIMIT: usize = 1_000;
/// Versions in one page of history if the request sets no limit.
pub const HISTORY_DEFAULT: usize = 100;
/// The longest staleness that a read may accept: one day, in milliseconds.
pub const MAX_STALENESS_MS: u64 = 86_400_000;
/// Maximum characters in a node's name.
pub const NODE_NAME_CHARS: usize = 64;

type Checked = Result<(), Rejection>;

fn refuse(reason: ErrorReason, field: &str, detail: impl Into<Message>) -> Checked {
    Err(reject(reason, field, detail))
}

/// The path of `name` inside `prefix`, which may be empty.
fn at(prefix: &str, name: &str) -> String {
    // Avoids `format!`, because most of these paths are built for valid records.
    if prefix.is_empty() { name.to_owned() } else { [prefix, ".", name].concat() }
}

/// Prefixes the fields in a check's rejection with the path of the part. The path is built only for a rejection,
/// because most records are valid.
fn within(checked: Checked, path: impl FnOnce() -> String) -> Checked {
    checked.map_err(|rejection| {
        let path = path();
        let field = if rejection.field.is_empty() { path } else { at(&path, &rejection.field) };
        Rejection { field, ..rejection }
    })
}

/// Adds reason and field to the result of a low-level check, whose error is the English text of a message.
fn as_reason(
    checked: Result<(), &'static str>,
    reason: ErrorReason,
    field: impl FnOnce() -> String,
) -> Checked {
    checked.map_err(|detail| reject(reason, field(), text_of(detail)))
}

fn at_most_chars(text: &str, max: usize, field: impl FnOnce() -> String) -> Checked {
    if text::longer_than(text, max) {
        return Err(reject(ErrorReason::TooLarge, field(), api::AtMostCharacters { max }));
    }
    Ok(())
}

fn at_most_items(count: usize, max: usize, field: &str) -> Checked {
    if count > max {
        return refuse(ErrorReason::TooLarge, field, api::AtMostItems { max });
    }
    Ok(())
}

/// Checks the length of a list that must have 1 to `max` items.
fn one_to(count: usize, max: usize, field: &str) -> Checked {
    if count == 0 {
        return refuse(ErrorReason::FieldInvalid, field, api::OneToItems { max });
    }
    at_most_items(count, max, field)
}
