//! Decodes audit records. A record is encoded once, and those exact bytes are written, hashed and transferred. They are never
//! re-encoded from the message, so a later release with more fields preserves the hashes of older records.

use dancu_proto::registry::AccessRecord;
use prost::Message;

use crate::storage::audit_index::Tag;
use crate::storage::codec;

/// Decodes a record at a position of a node's log.
///
/// # Errors
/// A description of the problem, if the bytes are not a record or belong to another node or position.
pub fn decode(bytes: &[u8], node_id: u64, position: u64) -> Result<AccessRecord, String> {
    let record: AccessRecord = read(bytes)?;
    check(record.node_id, record.position, (node_id, position))?;
    Ok(record)
}

/// The fields of an [`AccessRecord`] that the index needs. Decoding only these is much faster, which matters because central
/// nodes index every record in the country.
#[derive(Clone, PartialEq, Message)]
pub struct Outline {
    #[prost(uint64, tag = "1")]
    node_id: u64,
    #[prost(uint64, tag = "2")]
    position: u64,
    /// The time of the access, in milliseconds since 1970.
    #[prost(uint64, tag = "3")]
    pub time_ms: u64,
    #[prost(string, tag = "4")]
    method: String,
    #[prost(message, optional, tag = "5")]
    context: Option<OutlinedContext>,
    #[prost(message, repeated, tag = "6")]
    persons: Vec<OutlinedPerson>,
    #[prost(uint32, tag = "11")]
    code: u32,
    #[prost(string, tag = "14")]
    caller: String,
}

#[derive(Clone, PartialEq, Message)]
struct OutlinedContext {
    #[prost(string, tag = "1")]
    request_id: String,
    #[prost(string, tag = "2")]
    agency_id: String,
    #[prost(string, tag = "3")]
    officer_id: String,
}

#[derive(Clone, PartialEq, Message)]
struct OutlinedPerson {
    #[prost(uint64, tag = "1")]
    uid: u64,
    #[prost(uint64, tag = "2")]
    merged_from: u64,
    #[prost(bool, tag = "7")]
    through_protection: bool,
}

/// Separates an agency from its gateway in the caller of a record.
#[doc(hidden)]
pub const VIA_GATEWAY: &str = " via gateway ";

/// The agencies to which an access counts. The context of a denied request may name any agency, so the authenticated caller decides if
/// it is an agency.
#[doc(hidden)]
pub fn agencies<'a>(caller: &'a str, stated: &'a str) -> impl Iterator<Item = &'a str> {
    let proven = caller.strip_prefix("agency ");
    proven.into_iter().flat_map(|ids| ids.split(VIA_GATEWAY)).chain(proven.is_none().then_some(stated))
}

impl Outline {
    /// The uids of the people concerned; some may occur twice.
    pub fn uids(&self) -> impl Iterator<Item = u64> {
        let both = self.persons.iter().flat_map(|person| [person.uid, person.merged_from]);
        both.filter(|uid| *uid != 0)
    }

    /// The properties by which a search can select the record.
    pub(super) fn tags(&self) -> impl Iterator<Item = Tag<'_>> {
        let [request, agency, officer] = self
            .context
            .as_ref()
            .map_or([""; 3], |it| [&it.request_id, &it.agency_id, &it.officer_id].map(String::as_str));
        let flags = [
            (self.code != 0).then_some(Tag::Refused),
            self.persons.iter().any(|person| person.through_protection).then_some(Tag::ThroughProtection),
        ];
        let texts = [Tag::Method(&self.method), Tag::Officer(officer), Tag::Request(request)];
        agencies(&self.caller, agency).map(Tag::Agency).chain(texts).chain(flags.into_iter().flatten())
    }
}

/// Decodes the outline of a record.
///
/// # Errors
/// As [`decode`].
pub fn outline(bytes: &[u8], node_id: u64, position: u64) -> Result<Outline, String> {
    let outline: Outline = read(bytes)?;
    check(outline.node_id, outline.position, (node_id, position))?;
    Ok(outline)
}

fn read<M: Message + Default>(bytes: &[u8]) -> Result<M, String> {
    match bytes.split_first() {
        Some((&codec::FORMAT, body)) => M::decode(body).map_err(|_| "it is not a record".to_owned()),
        Some((format, _)) => Err(format!("it is in format {format}, which this version cannot read")),
        None => Err("it is empty".to_owned()),
    }
}

fn check(node_id: u64, position: u64, wanted: (u64, u64)) -> Result<(), String> {
    if node_id != wanted.0 {
        return Err(format!("it is a record of node {node_id}"));
    }
    if position != wanted.1 {
        return Err(format!("it is record {position}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use dancu_proto::registry::AccessedPerson;

    use super::*;

    #[test]
    fn record_contains_its_position() {
        let seen = |uid, merged_from| AccessedPerson { uid, merged_from, ..AccessedPerson::default() };
        let record = AccessRecord {
            node_id: 3,
            time_ms: 7,
            method: "Verification/Verify".into(),
            persons: vec![seen(9, 0), seen(4, 9), seen(9, 2)],
            ..AccessRecord::default()
        };
        for position in [0, 1, u64::MAX] {
            let record = AccessRecord { position, ..record.clone() };
            let bytes = codec::encode(&record);
            assert_eq!(decode(&bytes, 3, position), Ok(record));
            assert!(decode(&bytes, 4, position).unwrap_err().contains("node 3"));
            assert!(decode(&bytes, 3, position ^ 1).is_err());
            let outline = outline(&bytes, 3, position).unwrap();
            let uids: BTreeSet<u64> = outline.uids().collect();
            assert_eq!((outline.time_ms, uids), (7, [2, 4, 9].into()));
            assert!(super::outline(&bytes, 3, position ^ 1).is_err());
        }
        assert!(decode(&[], 3, 0).is_err());
        assert!(decode(&[9], 3, 0).unwrap_err().contains("format 9"));
        assert!(decode(&[1, 0xff], 3, 0).is_err());
    }
}
