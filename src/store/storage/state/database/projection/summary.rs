//! The *summary* of a record: its identity and protections, names, birth date, gender, nationalities, marital status, standing and
//! residences. It leaves out the house and street of each address, the date of the last move, and the metadata of the row.
//!
//! A summary consists of the record's own protobuf fields, which are copied without being decoded. Three of them have a short form,
//! which is recognized by its wire type, varint: the personal id as a number, a current residence that equals the permanent one, and an
//! empty list of nationalities as the row's cluster version, on which its meaning depends. A sole nationality VN is omitted.

use dancu_domain::fields::{self, Fields};
use dancu_proto::registry::PersonField as F;
use dancu_proto::store::PersonRow;
use prost::Message;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, encode_key, skip_field, uint64};

use super::ids;
use crate::storage::codec;

/// Field numbers of `PersonRow`, `Person`, `TemporaryResidence` and `Address`.
const ROW_PERSON: u32 = 1;
const ROW_LEVEL: u32 = 4;
const UID: u32 = 1;
const PERSONAL_ID: u32 = F::PersonalId as u32;
const NATIONALITIES: u32 = F::Nationalities as u32;
const PERMANENT: u32 = F::PermanentResidence as u32;
const CURRENT: u32 = F::CurrentResidence as u32;
const TEMPORARY: u32 = F::TemporaryResidences as u32;
const PERMANENT_SINCE: u32 = 35;
const STAY_ADDRESS: u32 = 1;
const ADDRESS_DETAIL: u32 = 3;

const USUAL_NATIONALITY: &str = "VN";

/// The fields in a summary. Only an empty list of nationalities depends on the cluster version (see `dancu_domain::editions`).
fn kept() -> Fields {
    let residences = [F::PermanentResidence, F::CurrentResidence, F::TemporaryResidences];
    let others = [
        F::BirthName,
        F::OtherNames,
        F::BirthDate,
        F::Gender,
        F::Nationalities,
        F::MaritalStatus,
        F::PhysicalStatus,
    ];
    others.into_iter().chain(residences).fold(Fields::IDENTITY, Fields::with)
}

/// Whether a summary has all of these fields.
pub(super) fn has(fields: Fields) -> bool {
    fields.intersection(kept()) == fields
}

/// An encoded field.
struct Field<'a> {
    number: u32,
    wire_type: WireType,
    /// The value, with its length if it has one.
    value: &'a [u8],
}

impl<'a> Field<'a> {
    /// The value of a string or a message, without its length.
    fn content(&self) -> Option<&'a [u8]> {
        let mut rest = self.value;
        (self.wire_type == WireType::LengthDelimited && decode_varint(&mut rest).is_ok()).then_some(rest)
    }

    /// Appends the field, without the nested field to which `path` leads.
    fn copy_without(&self, path: &[u32], out: &mut Vec<u8>) -> Option<()> {
        encode_key(self.number, self.wire_type, out);
        if path.is_empty() {
            out.extend_from_slice(self.value);
            return Some(());
        }
        let length_at = out.len();
        out.push(0);
        for_each_field(self.content()?, |inner| match path.strip_prefix(&[inner.number]) {
            Some([]) => Some(()),
            rest => inner.copy_without(rest.unwrap_or_default(), out),
        })?;
        // Only such a length fits into the one byte that was reserved for it.
        out[length_at] = u8::try_from(out.len() - length_at - 1).ok().filter(|length| *length < 0x80)?;
        Some(())
    }
}

/// Visits the fields of a message. Returns `None` if it is malformed, or if `visit` does.
fn for_each_field<'a>(mut message: &'a [u8], mut visit: impl FnMut(Field<'a>) -> Option<()>) -> Option<()> {
    while !message.is_empty() {
        let (number, wire_type) = decode_key(&mut message).ok()?;
        let start = message;
        skip_field(wire_type, number, &mut message, DecodeContext::default()).ok()?;
        visit(Field { number, wire_type, value: &start[..start.len() - message.len()] })?;
    }
    Some(())
}

/// Summarizes a row of the person table. A damaged row has no summary, and is reported when it is looked up.
pub(super) fn of(row: &[u8]) -> Option<Vec<u8>> {
    let (kept, mut out, mut home) = (kept(), Vec::with_capacity(128), &[][..]);
    let (mut level, mut nationalities, mut usual) = (0, 0, 0..0);
    for_each_field(codec::check_format("", row).ok()?, |mut part| {
        if part.number == ROW_LEVEL {
            level = decode_varint(&mut part.value).ok()?;
        }
        if part.number != ROW_PERSON {
            return Some(());
        }
        for_each_field(part.content()?, |field| {
            match field.number {
                UID | PERMANENT_SINCE => {}
                PERSONAL_ID => uint64::encode(PERSONAL_ID, &ids::parse(field.content()?)?, &mut out),
                CURRENT if field.value == home => uint64::encode(CURRENT, &0, &mut out),
                CURRENT => field.copy_without(&[ADDRESS_DETAIL], &mut out)?,
                PERMANENT => {
                    home = field.value;
                    field.copy_without(&[ADDRESS_DETAIL], &mut out)?;
                }
                NATIONALITIES => {
                    let start = out.len();
                    field.copy_without(&[], &mut out)?;
                    nationalities += 1;
                    if field.content()? == USUAL_NATIONALITY.as_bytes() {
                        usual = start..out.len();
                    }
                }
                TEMPORARY => field.copy_without(&[STAY_ADDRESS, ADDRESS_DETAIL], &mut out)?,
                number if kept.contains_number(fields::of_number(number)) => {
                    field.copy_without(&[], &mut out)?;
                }
                _ => {}
            }
            Some(())
        })
    })?;
    match nationalities {
        0 => uint64::encode(NATIONALITIES, &level, &mut out),
        1 => drop(out.drain(usual)),
        _ => {}
    }
    Some(out)
}

/// Decodes some fields of a summary.
pub(super) fn decode(uid: u64, summary: &[u8], fields: Fields) -> Option<Box<PersonRow>> {
    let (mut row, mut home) = (Box::<PersonRow>::default(), &[][..]);
    let person = row.person.get_or_insert_default();
    person.uid = uid;
    let mut is_usual = fields.has(F::Nationalities);
    for_each_field(summary, |Field { number, mut wire_type, mut value }| {
        match (number, wire_type) {
            (PERMANENT, _) => home = value,
            (NATIONALITIES, _) => is_usual = false,
            (CURRENT, WireType::Varint) => (wire_type, value) = (WireType::LengthDelimited, home),
            _ => {}
        }
        match number {
            _ if !fields.contains_number(fields::of_number(number)) => {}
            NATIONALITIES if wire_type == WireType::Varint => {
                row.level = decode_varint(&mut value).ok()? as u32;
            }
            PERSONAL_ID => person.personal_id = ids::format(decode_varint(&mut value).ok()?),
            _ => person.merge_field(number, wire_type, &mut value, DecodeContext::default()).ok()?,
        }
        Some(())
    })?;
    if is_usual {
        person.nationalities.push(USUAL_NATIONALITY.to_owned());
    }
    Some(row)
}
