//! Describes the differences between two JSON values. Each field that differs is listed with its old and new value. For example,
//! `birth name.given: Thúy → Thùy` shows a change to the field `given` within the birth name.

use std::collections::BTreeSet;

use serde_json::Value;

use super::language::tr;
use crate::m;

/// Lists the fields that differ, with their old and new values. Returns an empty string if there are none.
pub fn difference(before: &Value, after: &Value) -> String {
    let mut changes = Vec::new();
    compare("", before, after, &mut changes);
    changes.join("; ")
}

fn compare(path: &str, before: &Value, after: &Value, changes: &mut Vec<String>) {
    match (before, after) {
        _ if before == after => {}
        (Value::Object(earlier), Value::Object(later)) => {
            for field in earlier.keys().chain(later.keys()).collect::<BTreeSet<_>>() {
                let path = if path.is_empty() { field.clone() } else { format!("{path}.{field}") };
                compare(&path, &before[field], &after[field], changes);
            }
        }
        _ => changes.push(format!("{}: {} → {}", path.replace('_', " "), text(before), text(after))),
    }
}

/// Formats a value on one line.
pub fn text(value: &Value) -> String {
    let all = |values: &mut dyn Iterator<Item = &Value>, between: &str| {
        values.map(text).collect::<Vec<_>>().join(between)
    };
    match value {
        Value::Null => tr(m::VALUE_NONE).to_owned(),
        Value::Array(items) if items.is_empty() => tr(m::VALUE_NONE).to_owned(),
        Value::Array(items) => all(&mut items.iter(), ", "),
        Value::Object(fields) => all(&mut fields.values(), " "),
        Value::String(text) => text.clone(),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_differences_are_shown() {
        let before = json!({ "name": { "family": "Lê", "given": "Thúy" }, "ids": ["1"], "gender": "male" });
        let after = json!({
            "name": { "family": "Lê", "given": "Thùy" }, "ids": [], "gender": "male", "home_address": { "code": "27", "no": 1 },
        });
        assert_eq!(
            difference(&before, &after),
            "home address: none → 27 1; ids: 1 → none; name.given: Thúy → Thùy"
        );
        assert_eq!(difference(&after, &after), "");
    }
}
