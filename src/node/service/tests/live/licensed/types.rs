//! Uses the API descriptors to render any message as text and to mutate it with random values.

use std::collections::HashMap;

use bytes::{Buf as _, Bytes};
use dancu_proto::DESCRIPTORS;
use prost::Message as _;
use prost::encoding::{WireType, decode_key, decode_varint, encode_key, encode_varint};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumValueDescriptorProto, FieldDescriptorProto, FileDescriptorSet};
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use rand_chacha::ChaCha8Rng;

/// All types of the API.
pub struct Types {
    messages: HashMap<String, DescriptorProto>,
    enums: HashMap<String, Vec<i32>>,
    /// The request and response types, by "Service/Method".
    methods: HashMap<String, (String, String)>,
}

/// Values that a caller may know.
#[derive(Default)]
pub struct KnownValues {
    /// Uids and revisions.
    pub numbers: Vec<u64>,
    /// Names, ids and codes.
    pub texts: Vec<String>,
}

/// An encoded field.
struct Part {
    number: u32,
    wire: WireType,
    /// The value, without its length prefix.
    value: Bytes,
}

impl Types {
    pub fn new() -> Self {
        let set = FileDescriptorSet::decode(DESCRIPTORS).unwrap();
        let (mut messages, mut enums, mut methods) = (HashMap::new(), HashMap::new(), HashMap::new());
        for file in set.file {
            let full = |name: &str| format!(".{}.{name}", file.package());
            for message in &file.message_type {
                messages.insert(full(message.name()), message.clone());
            }
            for known in &file.enum_type {
                let numbers = known.value.iter().map(EnumValueDescriptorProto::number).collect();
                enums.insert(full(known.name()), numbers);
            }
            for service in &file.service {
                for method in &service.method {
                    let types = (method.input_type().to_owned(), method.output_type().to_owned());
                    methods.insert(format!("{}/{}", service.name(), method.name()), types);
                }
            }
        }
        Self { messages, enums, methods }
    }

    /// Renders a request as text, one value per line.
    pub fn request(&self, method: &str, message: &[u8]) -> String {
        self.words(&self.methods[method].0, message)
    }

    /// Renders a response as text.
    pub fn answer(&self, method: &str, message: &[u8]) -> String {
        self.words(&self.methods[method].1, message)
    }

    fn words(&self, name: &str, message: &[u8]) -> String {
        let mut found = Vec::new();
        self.values(name, message, "", &mut found);
        found.join("\n")
    }

    fn values(&self, name: &str, message: &[u8], at: &str, found: &mut Vec<String>) {
        for part in parts(message) {
            let field = self.field(name, part.number);
            let path = format!("{at}/{}", field.map(FieldDescriptorProto::name).unwrap_or_default());
            match (field.map(FieldDescriptorProto::r#type), part.wire) {
                (Some(Type::Message), _) => {
                    found.push(path.clone());
                    self.values(field.unwrap().type_name(), &part.value, &path, found);
                }
                (_, WireType::Varint) => {
                    let number = decode_varint(&mut part.value.clone()).unwrap();
                    found.push(format!("{path}={number}"));
                }
                // A page token may contain the byte of a line break.
                _ => found
                    .push(format!("{path}={}", String::from_utf8_lossy(&part.value).replace('\n', "\\n"))),
            }
        }
    }

    fn field(&self, message: &str, number: u32) -> Option<&FieldDescriptorProto> {
        self.messages.get(message)?.field.iter().find(|field| field.number() as u32 == number)
    }

    /// Rewrites a request to identify people by tokens instead of uids.
    pub fn by_token(&self, method: &str, message: &[u8], token: &dyn Fn(u64) -> String) -> Vec<u8> {
        self.renamed(&self.methods[method].0, message, token)
    }

    fn renamed(&self, name: &str, message: &[u8], token: &dyn Fn(u64) -> String) -> Vec<u8> {
        let [uid, by_token] =
            ["person_uid", "token"].map(|it| self.named(".dancu.registry.v1.PersonKey", it));
        let mut parts = parts(message);
        for part in &mut parts {
            if name.ends_with(".PersonKey") && part.number == uid {
                let token = token(decode_varint(&mut part.value.clone()).unwrap());
                *part = Part { number: by_token, wire: WireType::LengthDelimited, value: token.into() };
            } else if let Some(inner) =
                self.field(name, part.number).filter(|it| it.r#type() == Type::Message)
            {
                part.value = self.renamed(inner.type_name(), &part.value, token).into();
            }
        }
        joined(parts)
    }

    /// The number of a field.
    fn named(&self, message: &str, field: &str) -> u32 {
        let described = self.messages[message].field.iter().find(|it| it.name() == field).unwrap();
        described.number() as u32
    }

    /// A request with one value changed, added or missing.
    pub fn varied(
        &self,
        method: &str,
        message: &[u8],
        known: &KnownValues,
        random: &mut ChaCha8Rng,
    ) -> Vec<u8> {
        self.vary(&self.methods[method].0, message, known, random)
    }

    fn vary(&self, name: &str, message: &[u8], known: &KnownValues, random: &mut ChaCha8Rng) -> Vec<u8> {
        let Some(described) = self.messages.get(name) else { return message.to_vec() };
        let mut parts = parts(message);
        if name.ends_with(".RequestContext") {
            // Vary only these two fields, because the others identify the caller.
            let named = if random.random() { "confirmed" } else { "seen_revision" };
            let field = described.field.iter().find(|field| field.name() == named).unwrap();
            parts.retain(|part| part.number != field.number() as u32);
            parts.extend((named == "seen_revision").then(|| self.value(field, known, random)));
            return joined(parts);
        }
        let inner = |part: &&mut Part| {
            self.field(name, part.number).is_some_and(|field| field.r#type() == Type::Message)
        };
        let mut nested: Vec<_> = parts.iter_mut().filter(inner).collect();
        if !nested.is_empty() && random.random_ratio(3, 4) {
            let part = nested.swap_remove(random.random_range(0..nested.len()));
            let of = self.field(name, part.number).unwrap().type_name();
            part.value = self.vary(of, &part.value, known, random).into();
            return joined(parts);
        }
        let Some(field) = described.field.choose(random) else { return message.to_vec() };
        // A oneof can have only one value.
        let is_rival = |part: &Part| {
            let other = self.field(name, part.number);
            part.number == field.number() as u32
                || (field.oneof_index.is_some()
                    && other.is_some_and(|it| it.oneof_index == field.oneof_index))
        };
        parts.retain(|part| !is_rival(part));
        if random.random_ratio(3, 4) {
            parts.push(self.value(field, known, random));
        }
        joined(parts)
    }

    fn value(&self, field: &FieldDescriptorProto, known: &KnownValues, random: &mut ChaCha8Rng) -> Part {
        let number = field.number() as u32;
        let varint = |value: u64| {
            let mut encoded = Vec::new();
            encode_varint(value, &mut encoded);
            Part { number, wire: WireType::Varint, value: encoded.into() }
        };
        let text = |value: Vec<u8>| Part { number, wire: WireType::LengthDelimited, value: value.into() };
        match field.r#type() {
            Type::Enum => {
                let one = *self.enums[field.type_name()].choose(random).unwrap() as u64;
                let value = varint(one);
                // Repeated enum fields are packed.
                if field.label() == Label::Repeated { text(value.value.to_vec()) } else { value }
            }
            Type::Message => {
                let mut message = Vec::new();
                for _ in 0..random.random_range(1..4) {
                    message = self.vary(field.type_name(), &message, known, random);
                }
                text(message)
            }
            Type::String => text(known.texts.choose(random).cloned().unwrap_or_default().into_bytes()),
            Type::Bytes => text(Vec::new()),
            Type::Fixed64 | Type::Double => {
                Part { number, wire: WireType::SixtyFourBit, value: Bytes::from_static(&[0; 8]) }
            }
            _ => varint(match field.name() {
                "year" => random.random_range(1930..2028),
                "month" => random.random_range(0..13),
                "day" => random.random_range(0..29),
                // The first moment of December 2026 in Viet Nam.
                name if name.ends_with("_ms") => 1_796_058_000_000,
                _ => known.numbers.choose(random).copied().unwrap_or(1),
            }),
        }
    }

    /// All strings in a message, except those in the field `without`.
    pub fn texts(message: &[u8], without: u32) -> Vec<String> {
        let is_text = |part: &Part| part.wire == WireType::LengthDelimited && part.number != without;
        let mut found = Vec::new();
        for part in parts(message).into_iter().filter(is_text) {
            match std::str::from_utf8(&part.value) {
                Ok(text) if !text.is_empty() && !text.contains(char::is_control) => {
                    found.push(text.to_owned());
                }
                _ => found.extend(Self::texts(&part.value, 0)),
            }
        }
        found
    }
}

/// Copies `message`, taking the field `number` from `other`.
pub fn with_field_of(message: &[u8], other: &[u8], number: u32) -> Vec<u8> {
    let mut all = parts(message);
    all.retain(|part| part.number != number);
    all.extend(parts(other).into_iter().filter(|part| part.number == number));
    joined(all)
}

/// Splits a message into its encoded fields. Stops at the first bytes that are not a valid field.
fn parts(message: &[u8]) -> Vec<Part> {
    let mut bytes = Bytes::copy_from_slice(message);
    let mut parts = Vec::new();
    while let Ok((number, wire)) = decode_key(&mut bytes) {
        let length = match wire {
            WireType::Varint => bytes.iter().position(|byte| *byte < 0x80).map_or(bytes.len(), |end| end + 1),
            WireType::SixtyFourBit => 8,
            WireType::ThirtyTwoBit => 4,
            _ => decode_varint(&mut bytes).map_or(usize::MAX, |length| length as usize),
        };
        if length > bytes.len() {
            break;
        }
        parts.push(Part { number, wire, value: bytes.copy_to_bytes(length) });
    }
    parts
}

fn joined(parts: Vec<Part>) -> Vec<u8> {
    let mut message = Vec::new();
    for Part { number, wire, value } in parts {
        encode_key(number, wire, &mut message);
        if wire == WireType::LengthDelimited {
            encode_varint(value.len() as u64, &mut message);
        }
        message.extend_from_slice(&value);
    }
    message
}
