//! The JSON form of the public API's protobuf messages. Files, the command line and the HTTP API all use this form.
//!
//! Fields and oneof cases have the same names as in the .proto files. Enum values are lowercase strings, which the code calls
//! "words". A date may be partial: `"1990-05-17"`, `"1990-05"` or `"1990"`. Bytes are hexadecimal. Empty fields are omitted, and
//! null is equivalent to an omitted field. An unknown field is an error, so that a misspelled one is never silently ignored.
//! Validating the values is left to the registry.
//!
//! `build.rs` implements the trait [`Fields`] for all messages, and the trait [`Words`] for all enums. The handwritten parts
//! are:
//!
//! * `json/date.rs`: partial dates.
//! * `json/extension.rs`: the value of an extension, which is a nested object.
//! * `json/person_key.rs`: the identifier of a person, written as a single string or as an object with one member.
//! * `json/read.rs`: parsing, with errors that identify the field.

use std::fmt;
use std::marker::PhantomData;

use bytes::Bytes;
use dancu_sha256::{hex, unhex};
use prost_types::FieldMask;
use serde::de::{self, DeserializeSeed, MapAccess, Visitor};
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

mod date;
mod extension;
mod person_key;
mod read;
#[cfg(test)]
mod tests;

pub use self::date::DATE_EXPECTED;
pub use self::person_key::TOKEN_PREFIX;
pub use self::read::{read, read_seeded, read_value};

/// The implementations for each message and enum.
mod generated {
    #![allow(unreachable_code, unused_variables, clippy::all, clippy::pedantic)]
    use serde::de::{Error as _, MapAccess};
    use serde::ser::SerializeStruct;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{
        Digest, Field, Fields, Hex, Kind, Message, Paths, Texts, Word, Words, case, list, put,
        read_message as read, take, write_message as write,
    };
    use crate::{cluster, registry};

    include!(concat!(env!("OUT_DIR"), "/dancu.json.rs"));
}

/// The schema of a message, from its .proto file.
#[derive(Debug)]
pub struct Message {
    /// Its name, without the package.
    pub name: &'static str,
    /// Its fields by number. The cases of a oneof are fields too.
    pub fields: &'static [Field],
}

impl Message {
    /// The type of the field at a path such as `relations[0].name`; `None` if the field does not exist.
    pub fn kind_at(&self, path: &str) -> Option<Kind> {
        let (name, mut rest) = path.split_at(path.find(['.', '[']).unwrap_or(path.len()));
        let field = self.fields.iter().find(|field| field.name == name)?;
        if field.is_list {
            if rest.is_empty() {
                return matches!(field.kind, Kind::Text | Kind::Word).then_some(Kind::List);
            }
            let (index, after) = rest.strip_prefix('[')?.split_once(']')?;
            // Other spellings of an index, such as 01, are rejected, so that each field has one path.
            if index.parse::<u8>().ok()?.to_string() != index {
                return None;
            }
            rest = after;
        }
        match rest.strip_prefix('.') {
            Some(inner) => field.message?.kind_at(inner),
            None => rest.is_empty().then_some(field.kind),
        }
    }
}

/// A field of a message.
#[derive(Debug)]
pub struct Field {
    pub name: &'static str,
    pub number: u32,
    /// The type of the value, or of each element for a list.
    pub kind: Kind,
    /// Whether the field is repeated.
    pub is_list: bool,
    /// The schema of the nested message, if the kind is [`Kind::Part`].
    pub message: Option<&'static Message>,
    /// Whether the field is read-only for callers, because the registry or a dedicated operation maintains it.
    pub is_kept: bool,
    /// Whether a policy must permit it explicitly.
    pub is_sensitive: bool,
}

/// The type of a field in JSON.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Text,
    /// An integer.
    Number,
    /// A boolean.
    Flag,
    /// A date, of any precision.
    Date,
    /// An enum value.
    Word,
    /// A list of strings or enum values.
    List,
    /// An object.
    Part,
}

/// A message with a JSON form.
pub trait Fields: Default {
    /// The message's schema.
    const MESSAGE: &'static Message;

    /// Writes the fields that are not empty.
    ///
    /// # Errors
    /// If the serializer fails.
    fn write<S: SerializeStruct>(&self, to: &mut S) -> Result<(), S::Error>;

    /// Reads the value of one field, by its position in [`Self::MESSAGE`].
    ///
    /// # Errors
    /// If the value has the wrong type.
    fn read<'de, A: MapAccess<'de>>(&mut self, field: usize, from: &mut A) -> Result<(), A::Error>;
}

/// A value that may contain strings.
pub trait Texts {
    /// Calls the visitor on each string. The visitor may modify it.
    fn texts(&mut self, visit: &mut dyn FnMut(&mut String));
}

impl Texts for String {
    fn texts(&mut self, visit: &mut dyn FnMut(&mut String)) {
        visit(self);
    }
}

impl<T: Texts> Texts for Box<T> {
    fn texts(&mut self, visit: &mut dyn FnMut(&mut String)) {
        (**self).texts(visit);
    }
}

impl<T: Texts> Texts for Option<T> {
    fn texts(&mut self, visit: &mut dyn FnMut(&mut String)) {
        self.iter_mut().for_each(|part| part.texts(visit));
    }
}

impl<T: Texts> Texts for Vec<T> {
    fn texts(&mut self, visit: &mut dyn FnMut(&mut String)) {
        self.iter_mut().for_each(|part| part.texts(visit));
    }
}

/// An enum whose values are written as strings ("words"). The unspecified value has no word.
pub trait Words: Copy + Into<i32> + TryFrom<i32> {
    /// The words for the values.
    const WORDS: &'static [&'static str];
    /// The enum number of each word.
    const NUMBERS: &'static [i32];
    /// The error message for an unknown word.
    const EXPECTED: &'static str;
}

/// The error message for an unknown `PersonField`. Listing all the fields would make it too long.
const FIELD_EXPECTED: &str = "expected the name of a field of a person";

/// The word for a value; empty for the unspecified value.
pub fn word<E: Words>(value: E) -> &'static str {
    word_for_number::<E>(value.into()).unwrap_or_default()
}

/// The value that a word denotes.
pub fn named<E: Words>(word: &str) -> Option<E> {
    let index = E::WORDS.iter().position(|known| *known == word)?;
    E::try_from(E::NUMBERS[index]).ok()
}

/// The word for an enum number from the wire, or `None` if this build does not know the number.
fn word_for_number<E: Words>(number: i32) -> Option<&'static str> {
    E::NUMBERS.iter().position(|known| *known == number).map(|index| E::WORDS[index])
}

// In an optimized build, a crate reuses its dependencies' instances of a generic function only if that is never inlined.
#[inline(never)]
fn write_message<T: Fields, S: Serializer>(message: &T, to: S) -> Result<S::Ok, S::Error> {
    let mut to = to.serialize_struct(T::MESSAGE.name, T::MESSAGE.fields.len())?;
    message.write(&mut to)?;
    to.end()
}

#[inline(never)]
fn read_message<'de, T: Fields, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    from.deserialize_struct(T::MESSAGE.name, &[], MessageVisitor(PhantomData))
}

struct MessageVisitor<T>(PhantomData<T>);

impl<'de, T: Fields> Visitor<'de> for MessageVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "struct {}", T::MESSAGE.name)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<T, A::Error> {
        let fields = T::MESSAGE.fields;
        let (mut message, mut seen, mut next) = (T::default(), 0_u64, 0);
        while let Some(field) = map.next_key_seed(FieldName { fields, next })? {
            if seen & (1 << field) != 0 {
                return Err(de::Error::duplicate_field(fields[field].name));
            }
            seen |= 1 << field;
            next = field + 1;
            message.read(field, &mut map)?;
        }
        Ok(message)
    }
}

/// Deserializes a field name to the field's index. Most writers preserve field order, so the search starts after the previous
/// field.
struct FieldName {
    fields: &'static [Field],
    next: usize,
}

impl<'de> DeserializeSeed<'de> for FieldName {
    type Value = usize;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<usize, D::Error> {
        from.deserialize_identifier(self)
    }
}

impl Visitor<'_> for FieldName {
    type Value = usize;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a field")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<usize, E> {
        let mut order = (self.next..self.fields.len()).chain(0..self.next);
        order.find(|index| self.fields[*index].name == name).ok_or_else(|| E::unknown_field(name, &[]))
    }
}

/// Writes a field unless it is empty.
fn put<T: Serialize + Default + PartialEq, S: SerializeStruct>(
    to: &mut S,
    name: &'static str,
    value: &T,
) -> Result<(), S::Error> {
    if *value == T::default() { Ok(()) } else { to.serialize_field(name, value) }
}

/// Reads a field, treating null as an omitted field.
fn take<'de, T: Default + Deserialize<'de>, A: MapAccess<'de>>(from: &mut A) -> Result<T, A::Error> {
    Ok(from.next_value::<Option<T>>()?.unwrap_or_default())
}

/// Reads one case of a oneof, and fails if another case is already set.
fn case<'de, T: Deserialize<'de>, O, A: MapAccess<'de>>(
    from: &mut A,
    to: &mut Option<O>,
    make: impl FnOnce(T) -> O,
) -> Result<(), A::Error> {
    match from.next_value::<Option<T>>()? {
        None => {}
        Some(_) if to.is_some() => return Err(de::Error::custom("expected only one of the alternatives")),
        Some(value) => *to = Some(make(value)),
    }
    Ok(())
}

/// The values of a list in their JSON form.
fn list<T: Clone, U: From<T>>(values: &[T]) -> Vec<U> {
    values.iter().cloned().map(U::from).collect()
}

/// The word for the unspecified value where it cannot be omitted, as in a list.
const UNSPECIFIED: &str = "unspecified";

/// An enum value, serialized as its word. In a list, a value unknown to this build is serialized as its number.
#[derive(Clone, Copy, Default, PartialEq)]
struct Word<E>(i32, PhantomData<E>);

impl<E: Words> Word<E> {
    /// Wraps the value of a singular field. A value unknown to this build becomes 0, so that the field is omitted.
    fn known(number: i32) -> Self {
        Self(if word_for_number::<E>(number).is_some() { number } else { 0 }, PhantomData)
    }
}

impl<E> From<i32> for Word<E> {
    fn from(number: i32) -> Self {
        Self(number, PhantomData)
    }
}

impl<E> From<Word<E>> for i32 {
    fn from(word: Word<E>) -> Self {
        word.0
    }
}

impl<E: Words> Serialize for Word<E> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match word_for_number::<E>(self.0) {
            Some(word) => to.serialize_str(word),
            None if self.0 == 0 => to.serialize_str(UNSPECIFIED),
            None => to.serialize_i32(self.0),
        }
    }
}

impl<'de, E: Words> Deserialize<'de> for Word<E> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct WordVisitor<E>(PhantomData<E>);
        impl<E: Words> Visitor<'_> for WordVisitor<E> {
            type Value = Word<E>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(E::EXPECTED.trim_start_matches("expected "))
            }

            fn visit_str<R: de::Error>(self, word: &str) -> Result<Word<E>, R> {
                // The metadata of an error has words in upper case, and callers send them back.
                let known = named::<E>(word).or_else(|| named(&word.to_ascii_lowercase()));
                let number = known.map(Into::<i32>::into).or((word == UNSPECIFIED).then_some(0));
                number.map(Word::from).ok_or_else(|| R::custom(E::EXPECTED))
            }
        }
        from.deserialize_str(WordVisitor(PhantomData))
    }
}

/// Bytes as hexadecimal digits.
#[derive(Default, PartialEq)]
struct Hex(Bytes);

impl From<Bytes> for Hex {
    fn from(bytes: Bytes) -> Self {
        Self(bytes)
    }
}

impl From<Hex> for Bytes {
    fn from(hex: Hex) -> Self {
        hex.0
    }
}

impl Serialize for Hex {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&hex(&self.0))
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let bytes = unhex(&String::deserialize(from)?);
        bytes.map(|bytes| Self(bytes.into())).ok_or_else(|| de::Error::custom("expected hexadecimal digits"))
    }
}

/// A number that needs all 64 bits. It is written as a string, because many programs parse JSON numbers as floating point.
#[derive(Default, PartialEq)]
struct Digest(u64);

impl From<u64> for Digest {
    fn from(number: u64) -> Self {
        Self(number)
    }
}

impl From<Digest> for u64 {
    fn from(digest: Digest) -> Self {
        digest.0
    }
}

impl Serialize for Digest {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let number = String::deserialize(from)?.parse();
        number.map(Self).map_err(|_| de::Error::custom("expected a number as text"))
    }
}

/// The paths of a field mask as a list.
#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Paths(Vec<String>);

impl From<Option<FieldMask>> for Paths {
    fn from(mask: Option<FieldMask>) -> Self {
        Self(mask.unwrap_or_default().paths)
    }
}

impl From<Paths> for Option<FieldMask> {
    fn from(Paths(paths): Paths) -> Self {
        (!paths.is_empty()).then_some(FieldMask { paths })
    }
}
