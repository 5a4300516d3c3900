//! Decodes only selected fields of a record. A verification of name, birth date and gender needs only three of a record's more
//! than thirty fields. Decoding the other fields would take longer than finding the row.

use bytes::{Buf, BufMut};
use dancu_domain::fields::{self, Fields};
use dancu_proto::registry::Person;
use dancu_proto::store::PersonRow;
use prost::encoding::{DecodeContext, WireType, message, skip_field};
use prost::{DecodeError, Message};

use super::Row as _;
use crate::storage::codec;
use crate::storage::error::StorageError;

/// The field number of `PersonRow.person`.
const PERSON: u32 = 1;
/// The field number of `PersonRow.written_at_ms`.
const WRITTEN_AT_MS: u32 = 2;
/// The field number of `PersonRow.level`.
const LEVEL: u32 = 4;

/// Decodes a row of the person table with only these fields of its record. `written_by` is decoded only together with all
/// fields.
///
/// # Errors
/// `Format` and `Corrupt`, as [`codec::decode`].
pub(crate) fn decode(value: &[u8], fields: Fields) -> Result<PersonRow, StorageError> {
    if fields == Fields::ALL {
        return PersonRow::from_value(value);
    }
    let part = Partial { fields, of: PersonRow::default() };
    codec::decode_onto(PersonRow::TABLE.name(), value, part).map(|part| part.of)
}

/// A message of which some fields are decoded and the others are skipped.
#[derive(Debug)]
struct Partial<M> {
    fields: Fields,
    of: M,
}

impl Message for Partial<PersonRow> {
    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buf: &mut impl Buf,
        ctx: DecodeContext,
    ) -> Result<(), DecodeError> {
        match tag {
            PERSON => {
                let mut part = Partial { fields: self.fields, of: self.of.person.take().unwrap_or_default() };
                message::merge(wire_type, &mut part, buf, ctx)?;
                self.of.person = Some(part.of);
                Ok(())
            }
            WRITTEN_AT_MS | LEVEL => self.of.merge_field(tag, wire_type, buf, ctx),
            _ => skip_field(wire_type, tag, buf, ctx),
        }
    }

    fn encode_raw(&self, buf: &mut impl BufMut) {
        self.of.encode_raw(buf);
    }

    fn encoded_len(&self) -> usize {
        self.of.encoded_len()
    }

    fn clear(&mut self) {
        self.of.clear();
    }
}

impl Message for Partial<Person> {
    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buf: &mut impl Buf,
        ctx: DecodeContext,
    ) -> Result<(), DecodeError> {
        if self.fields.contains_number(fields::of_number(tag)) {
            self.of.merge_field(tag, wire_type, buf, ctx)
        } else {
            skip_field(wire_type, tag, buf, ctx)
        }
    }

    fn encode_raw(&self, buf: &mut impl BufMut) {
        self.of.encode_raw(buf);
    }

    fn encoded_len(&self) -> usize {
        self.of.encoded_len()
    }

    fn clear(&mut self) {
        self.of.clear();
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::PersonField;
    use dancu_testkit::fixtures::{context, full_person};

    use super::*;

    fn row() -> PersonRow {
        let person = Person { uid: 7, record_revision: 9, merged_into: 3, ..full_person() };
        PersonRow {
            person: Some(person),
            written_at_ms: 5,
            written_by: Some(context()),
            level: 3,
            ..PersonRow::default()
        }
    }

    #[test]
    fn partial_record_has_only_the_chosen_fields() {
        let (row, fields) = (row(), Fields::IDENTITY.with(PersonField::BirthName));
        let whole = row.person.clone().unwrap();
        let expected = Person {
            uid: 7,
            record_revision: 9,
            birth_name: whole.birth_name,
            personal_id: whole.personal_id,
            cancelled_personal_ids: whole.cancelled_personal_ids,
            person_status: whole.person_status,
            merged_into: 3,
            ..Person::default()
        };
        let part = decode(&row.to_value(), fields).unwrap();
        assert_eq!(
            part,
            PersonRow { person: Some(expected), written_at_ms: 5, level: 3, ..PersonRow::default() }
        );
        assert_eq!(decode(&row.to_value(), Fields::ALL).unwrap(), row);
    }

    #[test]
    fn date_of_a_move_is_decoded_with_the_permanent_residence() {
        let since = full_person().birth_date;
        let person = Some(Person { permanent_residence_since: since, ..full_person() });
        let value = PersonRow { person, ..row() }.to_value();
        let decoded = |field| decode(&value, Fields::IDENTITY.with(field)).unwrap().person.unwrap();
        assert_eq!(decoded(PersonField::PermanentResidence).permanent_residence_since, since);
        assert_eq!(decoded(PersonField::CurrentResidence).permanent_residence_since, None);
    }

    #[test]
    fn damage_in_skipped_fields_is_detected() {
        let value = row().to_value();
        assert!(decode(&value[..value.len() - 1], Fields::IDENTITY).is_err());
        assert!(decode(&[], Fields::IDENTITY).is_err());
        let newer = [&[codec::FORMAT + 1], &value[1..]].concat();
        assert!(matches!(decode(&newer, Fields::IDENTITY), Err(StorageError::Format { .. })));
    }
}
