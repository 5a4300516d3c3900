//! Generates the OpenAPI description of the public methods from the types and comments in `proto/`. Streaming methods are
//! omitted, because OpenAPI cannot describe their framing.

use std::collections::HashMap;

use protox::prost_reflect::{
    DescriptorPool, EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor,
    ServiceDescriptor,
};
use serde_json::{Map, Value, json};

/// Comments, keyed by file name and by the descriptor path of the element that they describe.
type Comments = HashMap<(String, Vec<i32>), String>;

/// Builds the description. `is_public` selects the packages to include, and `words` returns the JSON names of an enum's values.
pub fn description(
    pool: &DescriptorPool,
    is_public: impl Fn(&str) -> bool,
    words: impl Fn(&EnumDescriptor) -> Vec<String>,
) -> Value {
    let comments = comments(pool);
    let comment = |file: &str, path: &[i32]| comments.get(&(file.to_owned(), path.to_owned())).cloned();
    let mut paths = Map::new();
    let services: Vec<_> = pool.services().filter(|it| is_public(it.package_name())).collect();
    for method in services.iter().flat_map(ServiceDescriptor::methods) {
        if !method.is_client_streaming() && !method.is_server_streaming() {
            let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
            paths.insert(path, operation(&method, comment(method.parent_file().name(), method.path())));
        }
    }
    let mut schemas = Map::new();
    for it in pool.all_enums().filter(|it| is_public(it.package_name())) {
        let text = comment(it.parent_file().name(), it.path());
        schemas.insert(
            it.name().to_owned(),
            json!({ "type": "string", "enum": words(&it), "description": text }),
        );
    }
    for it in pool.all_messages().filter(|it| is_public(it.package_name())) {
        let file = it.parent_file();
        let schema =
            message(&it, comment(file.name(), it.path()), |field| comment(file.name(), field.path()));
        schemas.insert(it.name().to_owned(), schema);
    }
    schemas.insert("Error".to_owned(), error());
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "dancu",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "A population registry. Callers identify themselves by a client certificate.",
        },
        "paths": paths,
        "components": { "schemas": schemas },
    })
}

/// The leading comment of every element, with its lines joined.
pub fn comments(pool: &DescriptorPool) -> Comments {
    let mut comments = HashMap::new();
    for file in pool.files() {
        for place in file.file_descriptor_proto().source_code_info.iter().flat_map(|info| &info.location) {
            if let Some(text) = &place.leading_comments {
                let lines: Vec<_> = text.lines().map(str::trim).collect();
                comments
                    .insert((file.name().to_owned(), place.path.clone()), lines.join(" ").trim().to_owned());
            }
        }
    }
    comments
}

fn operation(method: &MethodDescriptor, comment: Option<String>) -> Value {
    let body = |name: &str| json!({ "application/json": { "schema": reference(name) } });
    json!({ "post": {
        "operationId": format!("{}_{}", method.parent_service().name(), method.name()),
        "tags": [method.parent_service().name()],
        "description": comment,
        "requestBody": { "required": true, "content": body(method.input().name()) },
        "responses": {
            "200": { "description": "The answer.", "content": body(method.output().name()) },
            "default": { "description": "An error.", "content": body("Error") },
        },
    } })
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn message(
    of: &MessageDescriptor,
    comment: Option<String>,
    about: impl Fn(&FieldDescriptor) -> Option<String>,
) -> Value {
    if of.name() == "PartialDate" {
        let pattern = "^[0-9]{4}(-[0-9]{2}(-[0-9]{2})?)?$";
        return json!({ "type": "string", "pattern": pattern, "description": comment });
    }
    let mut properties = Map::new();
    for field in of.fields() {
        let mut schema = match field.kind() {
            kind if field.is_list() => json!({ "type": "array", "items": value(&kind) }),
            kind => value(&kind),
        };
        schema["description"] = json!(about(&field));
        match field.containing_oneof().filter(|choice| choice.full_name() == crate::NESTED_ONEOF) {
            None => drop(properties.insert(field.name().to_owned(), schema)),
            Some(choice) => {
                let part = || json!({ "type": "object", "properties": {} });
                let part = properties.entry(choice.name()).or_insert_with(part);
                part["properties"][field.name()] = schema;
            }
        }
    }
    json!({ "type": "object", "properties": properties, "description": comment })
}

/// The schema of a value, in the JSON form that `src/proto/json.rs` reads and writes.
fn value(kind: &Kind) -> Value {
    match kind {
        Kind::Bool => json!({ "type": "boolean" }),
        Kind::String => json!({ "type": "string" }),
        Kind::Bytes => json!({ "type": "string", "pattern": "^([0-9a-f]{2})*$" }),
        // A string, because a JSON number may not preserve all 64 bits.
        Kind::Fixed64 => json!({ "type": "string", "pattern": "^[0-9]+$" }),
        Kind::Double | Kind::Float => json!({ "type": "number" }),
        Kind::Enum(of) => reference(of.name()),
        Kind::Message(of) if of.name() == "FieldMask" => {
            json!({ "type": "array", "items": { "type": "string" } })
        }
        Kind::Message(of) => reference(of.name()),
        _ => json!({ "type": "integer", "format": "int64" }),
    }
}

/// The schema of a Connect protocol error.
fn error() -> Value {
    let text = json!({ "type": "string" });
    let reason = json!({
        "type": "object",
        "properties": { "reason": reference("ErrorReason"), "domain": text, "metadata": { "type": "object" } },
    });
    let detail = json!({ "type": "object", "properties": { "type": text, "value": text, "debug": reason } });
    json!({
        "type": "object",
        "required": ["code"],
        "properties": { "code": text, "message": text, "details": { "type": "array", "items": detail } },
    })
}
