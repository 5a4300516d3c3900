//! Limits the number of nested messages ("parts") in a request. An empty `Person` message takes two bytes on the wire and a
//! kilobyte in memory, so decoding a request of a few megabytes could take gigabytes.
//!
//! The nested messages are therefore counted in the encoded bytes, before decoding. The protobuf descriptors show which fields
//! are lists of messages. In a JSON request, each object counts as a message. The elements of other lists count toward the total
//! too, because decoding a million empty strings takes half a second.

use std::collections::HashMap;
use std::sync::LazyLock;

use dancu_messages::api;
use prost::{Message, Name};
use prost_types::FileDescriptorSet;
use prost_types::field_descriptor_proto::Label;

use super::DESCRIPTORS;
use crate::error::reject;
use crate::registry::{ErrorReason, Rejection};

/// Messages up to this size are not checked, because they cannot take much memory.
const MAX_UNCHECKED_BYTES: usize = 1 << 10;

/// Maximum length of a list.
const MAX_LIST_LEN: u16 = 1_100;

/// The number of list length counters. Fields whose numbers are equal modulo this value share a counter.
const LIST_COUNTERS: usize = 64;

/// Maximum total number of list elements: enough for a full BatchVerify, plus one per [`BYTES_PER_EXTRA_PART`] bytes of the request.
const MAX_PARTS: usize = 34_000;
const BYTES_PER_EXTRA_PART: usize = 8;

/// Messages between nodes are not checked, because a snapshot lists all its files.
const PEER_PACKAGE: &str = "dancu.peer.v1";

/// Maximum depth of nested messages, as in prost.
const MAX_DEPTH: u32 = 100;

/// A type's fields, by number: the index of the field's type if that is a message, and whether the field is repeated.
type Fields = HashMap<u32, (Option<usize>, bool)>;

struct Types {
    by_name: HashMap<String, usize>,
    fields: Vec<Fields>,
}

static TYPES: LazyLock<Types> = LazyLock::new(|| {
    let set = FileDescriptorSet::decode(DESCRIPTORS).expect("the build generates these descriptors");
    let mut all = Vec::new();
    for file in &set.file {
        for message in &file.message_type {
            all.push((format!(".{}.{}", file.package(), message.name()), message));
        }
    }
    let by_name: HashMap<String, usize> =
        all.iter().enumerate().map(|(index, (name, _))| (name.clone(), index)).collect();
    let fields = all.iter().map(|(_, message)| {
        let payload = message.field.iter().map(|field| {
            let of = by_name.get(field.type_name()).copied();
            (field.number().unsigned_abs(), (of, field.label() == Label::Repeated))
        });
        payload.collect()
    });
    let fields = fields.collect();
    Types { by_name, fields }
});

/// The rejection of a request that is not within the limits.
pub fn too_many_parts() -> Rejection {
    reject(ErrorReason::TooLarge, "", api::RPC_TOO_MANY_ITEMS)
}

/// Whether a request is within the limits. Messages other than requests always pass. Malformed requests pass too, because the
/// decoder rejects them.
pub fn is_within_limits<M: Name>(bytes: &[u8]) -> bool {
    if bytes.len() <= MAX_UNCHECKED_BYTES || !M::NAME.ends_with("Request") || M::PACKAGE == PEER_PACKAGE {
        return true;
    }
    let Some(of) = TYPES.by_name.get(&format!(".{}.{}", M::PACKAGE, M::NAME)) else { return true };
    let mut left = MAX_PARTS + bytes.len() / BYTES_PER_EXTRA_PART;
    check_lists(*of, bytes, &mut left, MAX_DEPTH)
}

/// Whether a JSON request is within the limits. Malformed requests may pass, because the parser rejects them.
pub fn is_json_within_limits(text: &[u8]) -> bool {
    if text.len() <= MAX_UNCHECKED_BYTES {
        return true;
    }
    let mut left = MAX_PARTS + text.len() / BYTES_PER_EXTRA_PART;
    // The number of objects in each open list; `None` for an open object.
    let mut open: Vec<Option<u16>> = Vec::new();
    let (mut is_text, mut is_escaped) = (false, false);
    for byte in text {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_text = !is_text,
            _ if is_text => {}
            b'{' => {
                if let Some(Some(length)) = open.last_mut() {
                    *length += 1;
                    if *length > MAX_LIST_LEN {
                        return false;
                    }
                }
                let Some(fewer) = left.checked_sub(1) else { return false };
                left = fewer;
                open.push(None);
            }
            b',' if matches!(open.last(), Some(Some(0))) => {
                let Some(fewer) = left.checked_sub(1) else { return false };
                left = fewer;
            }
            // The parser rejects nesting this deep.
            b'[' if open.len() > MAX_DEPTH as usize => return true,
            b'[' => open.push(Some(0)),
            b'}' | b']' => drop(open.pop()),
            _ => {}
        }
    }
    true
}

fn check_lists(of: usize, mut bytes: &[u8], left: &mut usize, depth: u32) -> bool {
    let Some(depth) = depth.checked_sub(1) else { return true };
    let fields = &TYPES.fields[of];
    // Lengths are counted per field, because other fields may be interleaved with the elements of a list.
    let mut lengths = [0_u16; LIST_COUNTERS];
    while !bytes.is_empty() {
        let Some((number, payload)) = next(&mut bytes) else { return true };
        let Some((of, is_list)) = fields.get(&number) else { continue };
        let Some(fewer) = left.checked_sub(usize::from(*is_list)) else { return false };
        *left = fewer;
        let Some((of, payload)) = of.zip(payload) else { continue };
        let length = &mut lengths[number as usize % LIST_COUNTERS];
        *length += u16::from(*is_list);
        if *length > MAX_LIST_LEN || !check_lists(of, payload, left, depth) {
            return false;
        }
    }
    true
}

/// Reads the next field. Returns its number and, if it is length-delimited, its bytes; `None` if it is malformed.
fn next<'a>(bytes: &mut &'a [u8]) -> Option<(u32, Option<&'a [u8]>)> {
    let key = varint(bytes)?;
    let number = u32::try_from(key >> 3).ok()?;
    let skipped = match key & 7 {
        0 => return varint(bytes).map(|_| (number, None)),
        1 => 8,
        5 => 4,
        2 => {
            let length = usize::try_from(varint(bytes)?).ok()?;
            let (payload, rest) = bytes.split_at_checked(length)?;
            *bytes = rest;
            return Some((number, Some(payload)));
        }
        _ => return None,
    };
    *bytes = bytes.get(skipped..)?;
    Some((number, None))
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        value |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer::OfferSnapshotRequest;
    use crate::registry::{
        BatchVerifyRequest, Claim, Credential, ImportRequest, Person, RelatedPerson, Subject,
    };
    use crate::store::{SnapshotFile, SnapshotManifest};

    #[test]
    fn objects_in_json_are_limited_like_messages() {
        let list = |element: &str, count| format!("[{}]", vec![element; count].join(","));
        let claims = list(r#"{"attribute":"full_name","text":"{[{["}"#, 32);
        let subject = format!(r#"{{"key":{{"personal_id":"\"{{"}},"claims":{claims}}}"#);
        assert!(is_json_within_limits(list(&subject, 1_000).as_bytes()), "a full BatchVerify");
        assert!(
            !is_json_within_limits(list("{}", usize::from(MAX_LIST_LEN) + 1).as_bytes()),
            "one long list"
        );
        let lists = list(&format!(r#"{{"claims":{}}}"#, list("{}", 500)), 1_000);
        assert!(!is_json_within_limits(lists.as_bytes()), "lists within lists");
        let texts = list(r#""{}""#, 50_000);
        assert!(is_json_within_limits(texts.as_bytes()) && is_json_within_limits(&[b'['; 5_000]));
    }

    #[test]
    fn long_list_of_strings_is_rejected_before_it_is_decoded() {
        let person = Person { other_names: vec![String::new(); 1_300_000], ..Person::default() };
        assert!(!is_json_within_limits(format!("[{}0]", r#""","#.repeat(1_300_000)).as_bytes()));
        assert!(!import(vec![person]));
    }

    /// A person with lists of a usual length.
    fn full_person() -> Person {
        let credential = Credential { number: "001190000001".to_owned(), ..Credential::default() };
        Person {
            personal_id: "001190000001".to_owned(),
            credentials: vec![credential; 9],
            ..Person::default()
        }
    }

    fn import(persons: Vec<Person>) -> bool {
        let request = ImportRequest { persons, ..ImportRequest::default() };
        is_within_limits::<ImportRequest>(&request.encode_to_vec())
    }

    #[test]
    #[ignore = "slow"]
    fn ordinary_requests_pass_and_memory_bombs_are_refused() {
        assert!(import(vec![full_person(); 1_000]));
        assert!(!import(vec![Person::default(); 2_000_000]), "four megabytes that become two gigabytes");
        assert!(!import(vec![full_person(); 1_200]), "more than in a chunk");
        let asked = Subject { claims: vec![Claim::default(); 32], ..Subject::default() };
        let request = BatchVerifyRequest { subjects: vec![asked; 1_000], ..BatchVerifyRequest::default() };
        assert!(is_within_limits::<BatchVerifyRequest>(&request.encode_to_vec()), "the maximum of the API");
        let manifest = SnapshotManifest { files: vec![SnapshotFile::default(); 5_000], ..Default::default() };
        let offer = OfferSnapshotRequest { manifest: Some(manifest), ..OfferSnapshotRequest::default() };
        assert!(is_within_limits::<OfferSnapshotRequest>(&offer.encode_to_vec()), "a large state");
        let subject = Subject { claims: vec![Claim::default(); 500], ..Subject::default() };
        let request = BatchVerifyRequest { subjects: vec![subject; 1_000], ..BatchVerifyRequest::default() };
        let bytes = request.encode_to_vec();
        assert!(!is_within_limits::<BatchVerifyRequest>(&bytes), "lists within lists");
        let credential = Person { credentials: vec![Credential::default()], ..Person::default() };
        let relation = Person { relations: vec![RelatedPerson::default()], ..Person::default() };
        let mixed = [credential.encode_to_vec(), relation.encode_to_vec()].concat();
        let person = TYPES.by_name[".dancu.registry.v1.Person"];
        let passes = |times| {
            let mut left = usize::MAX;
            check_lists(person, &mixed.repeat(times), &mut left, MAX_DEPTH)
        };
        assert!(
            passes(usize::from(MAX_LIST_LEN)) && !passes(usize::from(MAX_LIST_LEN) + 1),
            "elements of two lists alternate"
        );
        for cut in [1_500, bytes.len() - 1] {
            // The result is irrelevant, because the decoder rejects truncated input.
            is_within_limits::<BatchVerifyRequest>(&bytes[..cut]);
        }
        assert!(is_within_limits::<ImportRequest>(&[0xff; 5_000]));
    }
}
