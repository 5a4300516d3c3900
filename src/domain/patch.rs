//! Applies a patch, which is a partial update of a record. The patch's *update mask* lists the paths of the fields to change.
//! This file defines which paths callers may use, and how each field is copied from the patch to the record. Fields that the
//! registry maintains cannot be patched. They have the protobuf option `kept` (see proto/dancu/options.proto).
//!
//! A path replaces its whole field: a list is replaced, not extended, and a nested message that is missing from the patch is
//! removed from the record. The parts of a name, such as the given name, can also be patched individually. The path
//! `permanent_residence` includes the date of the move, which can be patched individually too.

use dancu_proto::json::{Field, Fields as _};
use dancu_proto::registry::{Person, PersonName};

/// The parts of a name.
const PARTS: [&str; 3] = ["birth_name.family", "birth_name.middle", "birth_name.given"];

/// The fields of `Person`, except those maintained by the registry or by other operations. The `relations` path covers only
/// relations stated by documents; links are preserved.
fn fields() -> impl Iterator<Item = &'static Field> {
    Person::MESSAGE.fields.iter().filter(|field| !field.is_kept)
}

/// Every path that callers may write.
pub(crate) fn paths() -> impl Iterator<Item = &'static str> {
    fields().map(|field| field.name).chain(PARTS)
}

/// Whether callers may write this path.
pub(crate) fn is_path(path: &str) -> bool {
    paths().any(|known| known == path)
}

/// Copies the named fields. Unknown paths are skipped: `validate::mask` has rejected them.
pub(crate) fn apply(to: &mut Person, from: &Person, paths: &[String]) {
    paths.iter().for_each(|path| copy(path, to, from));
}

/// Copies the field at a path.
pub(crate) fn copy(path: &str, to: &mut Person, from: &Person) {
    match path {
        "birth_name.family" => part(to).family = read_part(from).family,
        "birth_name.middle" => part(to).middle = read_part(from).middle,
        "birth_name.given" => part(to).given = read_part(from).given,
        "permanent_residence" => {
            to.permanent_residence.clone_from(&from.permanent_residence);
            to.permanent_residence_since = from.permanent_residence_since;
        }
        _ => {
            if let Some(field) = fields().find(|field| field.name == path) {
                to.copy_field(field.number, from);
            }
        }
    }
}

fn part(person: &mut Person) -> &mut PersonName {
    person.birth_name.get_or_insert_default()
}

fn read_part(person: &Person) -> PersonName {
    person.birth_name.clone().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use dancu_proto as proto;
    use dancu_proto::registry::PersonField;
    use prost::Message as _;

    use crate::fields::{RESIDENCE_SINCE, RESIDENCE_SINCE_NUMBER};
    use crate::patch::*;

    /// Fields of `Person` that the registry or other operations write.
    const KEPT: [&str; 9] = [
        "uid",
        "record_revision",
        "credentials",
        "eid_account",
        "person_status",
        "merged_into",
        "protections",
        "unconfirmed_provinces",
        "registering_unit",
    ];

    /// Names and numbers of the fields of `Person` in the .proto file.
    fn fields() -> Vec<(String, i32)> {
        let set = prost_types::FileDescriptorSet::decode(proto::DESCRIPTORS).expect("compiled by build.rs");
        let files = set.file.iter().filter(|file| file.package() == "dancu.registry.v1");
        let messages = files.flat_map(|file| &file.message_type);
        let person = messages.filter(|message| message.name() == "Person").flat_map(|message| &message.field);
        person.map(|field| (field.name().to_owned(), field.number())).collect()
    }

    #[test]
    fn every_writable_field_of_a_person_is_a_path() {
        let names = fields().into_iter().map(|(name, _)| name);
        let fields: Vec<String> = names.filter(|name| !KEPT.contains(&name.as_str())).collect();
        let whole: Vec<_> = paths().filter(|path| !path.contains('.')).collect();
        assert_eq!(whole, fields);
    }

    #[test]
    fn person_field_enum_matches_the_fields_of_a_person() {
        // Fields about the record itself have no source, and the date of a move belongs to the permanent residence.
        let no_value = [
            "uid",
            "record_revision",
            "provenance",
            "person_status",
            "merged_into",
            "protections",
            "unconfirmed_provinces",
            "registering_unit",
            RESIDENCE_SINCE,
        ];
        let fields = fields();
        assert!(fields.contains(&(RESIDENCE_SINCE.to_owned(), RESIDENCE_SINCE_NUMBER as i32)));
        for (name, number) in &fields {
            let named = PersonField::from_str_name(&format!("PERSON_FIELD_{}", name.to_uppercase()));
            let expected = (!no_value.contains(&name.as_str())).then_some(*number);
            assert_eq!(named.map(i32::from), expected, "{name}");
        }
        let numbered = (1..100).filter(|&number| PersonField::try_from(number).is_ok()).count();
        assert_eq!(numbered, fields.len() - no_value.len());
    }

    #[test]
    fn path_copies_its_field_alone() {
        let (plain, full) = (Person::default(), dancu_testkit::fixtures::missing_person());
        let full = Person { permanent_residence_since: full.birth_date, ..full };
        for path in paths() {
            let mut there = plain.clone();
            apply(&mut there, &full, &[path.to_owned()]);
            assert_ne!(there, plain, "{path} copies nothing");
            // After the same path restores the field, the records must be equal.
            apply(&mut there, &plain, &[path.to_owned()]);
            if path.starts_with("birth_name.") {
                assert_eq!(there.birth_name.take(), Some(PersonName::default()), "{path}");
            }
            assert_eq!(there, plain, "{path}");
        }
    }

    #[test]
    fn unknown_paths() {
        for path in [
            "uid",
            "credentials",
            "eid_account",
            "",
            "birth_date.year",
            "birth_name.",
            "Gender",
            "birth_name.other",
        ] {
            assert!(!is_path(path), "{path}");
        }
    }
}
