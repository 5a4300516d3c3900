//! Selects the fields of a record that a caller receives. The caller either lists the fields, or specifies an *administrative
//! procedure*, which is a government service for which people apply.
//!
//! A selection contains the requested fields, plus `uid` and `record_revision`, which identify the record and its version.
//!
//! Each procedure has an *attribute set*: the facts about an applicant that the registry provides, so that the applicant need
//! not prove them with documents. `data/procedures.json` defines the built-in procedures. An operator can replace their
//! definitions with the RPC `Policy.PutProcedure`. [`super::policy`] determines whether an agency may use a procedure.

use std::sync::LazyLock;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{AttributeSet, ErrorReason, Person, PersonField, Procedure, Rejection};

use super::data::PROCEDURES;
use super::fields::RESIDENCE_SINCE_NUMBER;

/// The maximum number of fields in one request.
pub const FIELDS: usize = 32;

/// The built-in procedures, by code.
pub fn procedures() -> impl Iterator<Item = Procedure> {
    static BUILT_IN: LazyLock<Vec<Procedure>> =
        LazyLock::new(|| serde_json::from_str(PROCEDURES).expect("a test reads the same file"));
    BUILT_IN.iter().cloned()
}

/// The attribute set of the procedure in a request's context. `found` is the procedure with that code.
///
/// # Errors
/// `FIELD_INVALID` if the procedure code is empty, `PROCEDURE_UNKNOWN` if the procedure has no attribute set.
pub fn set_of(procedure_code: &str, found: Option<Procedure>) -> Result<AttributeSet, Rejection> {
    const FIELD: &str = "context.procedure_code";
    if procedure_code.is_empty() {
        return Err(reject(ErrorReason::FieldInvalid, FIELD, api::PROCEDURE_CODE_REQUIRED));
    }
    let unknown = api::PROCEDURE_NO_ATTRIBUTE_SET;
    found.map(attribute_set).ok_or_else(|| reject(ErrorReason::ProcedureUnknown, FIELD, unknown))
}

/// The fields that a procedure may read.
pub fn attribute_set(procedure: Procedure) -> AttributeSet {
    AttributeSet {
        purpose: format!("{} ({})", procedure.purpose, procedure.law),
        procedure_code: procedure.procedure_code,
        fields: procedure.fields,
    }
}

/// Validates the fields of a request: 1 to 32, each known.
///
/// # Errors
/// `FIELD_INVALID` or `TOO_LARGE` at `fields`.
pub fn fields(named: &[i32]) -> Result<Vec<PersonField>, Rejection> {
    if named.is_empty() {
        return Err(reject(ErrorReason::FieldInvalid, "fields", api::OneToItems { max: FIELDS }));
    }
    if named.len() > FIELDS {
        return Err(reject(ErrorReason::TooLarge, "fields", api::AtMostItems { max: FIELDS }));
    }
    let known = |number: &i32| PersonField::try_from(*number).ok().filter(|f| *f != PersonField::Unspecified);
    let field = |(i, number)| {
        let unknown = || reject(ErrorReason::FieldInvalid, format!("fields[{i}]"), api::UNKNOWN_FIELD);
        known(number).ok_or_else(unknown)
    };
    named.iter().enumerate().map(field).collect()
}

/// The record reduced to these fields, its uid, its record_revision and its protections.
pub fn part(person: Person, fields: &[PersonField]) -> Person {
    let mut from = person;
    let mut part = Person { uid: from.uid, record_revision: from.record_revision, ..Person::default() };
    part.protections = std::mem::take(&mut from.protections);
    for (i, field) in fields.iter().enumerate() {
        if !fields[..i].contains(field) {
            swap(*field, &mut part, &mut from);
        }
    }
    part
}

/// Exchanges everything that belongs to a field between two records.
fn swap(field: PersonField, one: &mut Person, other: &mut Person) {
    one.swap_field(field as u32, other);
    if field == PersonField::PermanentResidence {
        one.swap_field(RESIDENCE_SINCE_NUMBER, other);
    }
}

/// Which of these fields differ between two versions of a record.
pub fn changed(before: &Person, after: &Person, fields: &[PersonField]) -> Vec<PersonField> {
    let mut found = Vec::new();
    for field in fields {
        if differs(*field, before, after) && !found.contains(field) {
            found.push(*field);
        }
    }
    found
}

/// True if anything that belongs to a field differs between two records.
pub(crate) fn differs(field: PersonField, one: &Person, other: &Person) -> bool {
    one.differs_in_field(field as u32, other)
        || (field == PersonField::PermanentResidence && one.differs_in_field(RESIDENCE_SINCE_NUMBER, other))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use dancu_testkit::fixtures::full_person;

    use super::*;

    #[test]
    fn sets_are_in_order_and_well_formed() {
        let sets: Vec<_> = procedures().map(attribute_set).collect();
        assert!((8..=12).contains(&sets.len()));
        assert!(sets.is_sorted_by(|a, b| a.procedure_code < b.procedure_code));
        for set in &sets {
            assert!(set.procedure_code.len() <= 20 && !set.purpose.is_empty());
            let distinct: BTreeSet<_> = set.fields.iter().collect();
            assert_eq!(distinct.len(), set.fields.len(), "{}", set.procedure_code);
            assert_eq!(fields(&set.fields).expect("each is known").len(), set.fields.len());
            let code = set.procedure_code.as_str();
            let found = procedures().find(|procedure| procedure.procedure_code == code);
            assert_eq!(set_of(code, found).as_ref(), Ok(set));
        }
    }

    #[test]
    fn unknown_procedures_are_rejected() {
        let reason = |code| set_of(code, None).expect_err("no such set").reason();
        assert_eq!(reason(""), ErrorReason::FieldInvalid);
        assert_eq!(reason("9.999999"), ErrorReason::ProcedureUnknown);
    }

    #[test]
    fn selection_has_the_requested_fields_and_the_uid() {
        let whole = Person { uid: 7, record_revision: 9, ..full_person() };
        let asked = [PersonField::BirthDate, PersonField::PersonalId, PersonField::BirthDate];
        let expected = Person {
            uid: 7,
            record_revision: 9,
            birth_date: whole.birth_date,
            personal_id: whole.personal_id.clone(),
            ..Person::default()
        };
        assert!(part(whole.clone(), &asked) == expected);
        assert!(part(whole, &[]) == Person { uid: 7, record_revision: 9, ..Person::default() });
    }

    #[test]
    fn changed_fields_are_found() {
        let before = Person { record_revision: 9, ..full_person() };
        let after = Person { record_revision: 10, phone_numbers: Vec::new(), gender: 0, ..full_person() };
        use PersonField::{BirthName, Gender, PhoneNumbers};
        assert_eq!(changed(&before, &after, &[PhoneNumbers, BirthName, Gender]), [PhoneNumbers, Gender]);
        assert_eq!(changed(&before, &after, &[BirthName]), []);
    }

    #[test]
    fn date_of_a_move_belongs_to_the_permanent_residence() {
        use PersonField::{CurrentResidence, PermanentResidence};
        let since = full_person().birth_date;
        let moved = Person { permanent_residence_since: since, ..full_person() };
        assert_eq!(part(moved.clone(), &[PermanentResidence]).permanent_residence_since, since);
        assert_eq!(part(moved.clone(), &[CurrentResidence]).permanent_residence_since, None);
        assert_eq!(
            changed(&full_person(), &moved, &[CurrentResidence, PermanentResidence]),
            [PermanentResidence]
        );
    }

    #[test]
    fn every_field_can_be_requested_except_internal_ones() {
        let whole = Person { uid: 7, record_revision: 9, ..full_person() };
        let all: Vec<_> = (0..100).filter_map(|number| PersonField::try_from(number).ok()).collect();
        let unasked = Person { provenance: Vec::new(), person_status: 0, merged_into: 0, ..whole.clone() };
        assert!(part(whole, &all) == unasked);
    }

    #[test]
    fn fields_are_counted_and_known() {
        let outcome = |named: &[i32]| fields(named).map_err(|r| (r.field.clone(), r.reason()));
        assert_eq!(outcome(&[3, 31]).expect("both are known").len(), 2);
        let invalid = |field: &str| Err((field.to_owned(), ErrorReason::FieldInvalid));
        assert_eq!(outcome(&[]), invalid("fields"));
        assert_eq!(outcome(&[3, 0]), invalid("fields[1]"));
        assert_eq!(outcome(&[2]), invalid("fields[0]"));
        assert_eq!(outcome(&[3; 33]), Err(("fields".to_owned(), ErrorReason::TooLarge)));
    }

    #[test]
    fn purposes_of_built_in_procedures_are_recognized() {
        for Procedure { purpose, .. } in procedures() {
            assert!(dancu_messages::Message::recognize(&purpose).id().is_some(), "{purpose}");
        }
    }
}
