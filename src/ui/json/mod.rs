//! Helpers for the JSON form of people and events on the command line. The form itself is defined in [`dancu_proto::json`].

#[cfg(test)]
mod tests;
use std::collections::HashMap;
use std::sync::LazyLock;

use dancu_domain::text::is_nfc;
use dancu_proto::json::{Field, Message};
use serde::Serialize;
use serde_json::{Map, Value, json};
use unicode_normalization::UnicodeNormalization;

pub use dancu_proto::json::{Fields, Kind, Texts, Words, named, read, read_value, word};
use dancu_proto::registry::{Event, Person};

/// The type of the field of a person at a path, as in `relations[0].name`; `None` if the field does not exist.
pub fn kind_at(path: &str) -> Option<Kind> {
    Person::MESSAGE.kind_at(path)
}

/// Returns the type of the field with this name in a person, an event, or any message nested in them. Fields with the same name
/// always have the same type.
pub fn kind_of(name: &str) -> Option<Kind> {
    static KINDS: LazyLock<HashMap<&str, Kind>> = LazyLock::new(|| {
        let (mut kinds, mut messages) = (HashMap::new(), vec![Person::MESSAGE, Event::MESSAGE]);
        while let Some(message) = messages.pop() {
            kinds.extend(message.fields.iter().map(|field| (field.name, field.kind)));
            messages.extend(message.fields.iter().filter_map(|field| field.message));
        }
        kinds
    });
    KINDS.get(name).copied()
}

/// Normalizes all strings to NFC, the form that the registry accepts. Returns true if anything changed.
pub fn normalise(message: &mut impl Texts) -> bool {
    let mut changed = false;
    message.texts(&mut |text| {
        if !is_nfc(text) {
            *text = text.nfc().collect();
            changed = true;
        }
    });
    changed
}

/// Returns the non-empty fields of a record.
pub fn fields(person: &Person) -> Map<String, Value> {
    match json!(person) {
        Value::Object(fields) => fields,
        _ => Map::new(),
    }
}

/// Serializes a message with all of its fields, including the empty ones that the regular JSON form omits.
pub fn whole<M: Fields + Serialize>(message: &M) -> Value {
    let mut whole = json!(message);
    complete(&mut whole, M::MESSAGE);
    whole
}

fn complete(value: &mut Value, message: &Message) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| complete(item, message)),
        Value::Object(fields) => {
            for field in message.fields {
                let value = fields.entry(field.name).or_insert_with(|| empty(field));
                if let Some(message) = field.message {
                    complete(value, message);
                }
            }
        }
        _ => {}
    }
}

fn empty(field: &Field) -> Value {
    match field.kind {
        _ if field.is_list => json!([]),
        Kind::Text | Kind::Word => json!(""),
        Kind::Number => json!(0),
        Kind::Flag => json!(false),
        Kind::List | Kind::Date | Kind::Part => Value::Null,
    }
}

/// Adds the fields of `more` to `object`. A null `more` adds nothing.
pub fn joined(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
    }
    object
}

/// Renames a field of an object.
pub fn renamed(mut object: Value, from: &str, to: &str) -> Value {
    let value = object[from].take();
    if let Value::Object(fields) = &mut object {
        fields.remove(from);
        fields.insert(to.to_owned(), value);
    }
    object
}
