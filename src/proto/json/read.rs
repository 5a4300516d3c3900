//! Parses the JSON form. Errors identify the field by its API path, and never quote the input, which may be personal data.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::{Error, deserialize};

use super::DATE_EXPECTED;
use crate::registry::{ErrorReason, Rejection};

/// Parses one JSON value.
///
/// # Errors
/// If the input is invalid. The rejection gives the field as a dotted path, if it is known.
pub fn read<T: DeserializeOwned>(text: &[u8]) -> Result<T, Rejection> {
    // Tracking the path is slow, so it is done only for invalid input. Validating the UTF-8 of the whole input at once is faster
    // than validating each string in it.
    if let Ok(text) = std::str::from_utf8(text)
        && let Ok(value) = serde_json::from_str(text)
    {
        return Ok(value);
    }
    let mut json = serde_json::Deserializer::from_slice(text);
    let value = deserialize(&mut json).map_err(|error| to_rejection(&error))?;
    json.end().map_err(|error| rejection(ErrorReason::FieldInvalid, "", syntax_error(&error)))?;
    Ok(value)
}

/// Converts a value that has already been parsed or built.
///
/// # Errors
/// As [`read`].
pub fn read_value<T: DeserializeOwned>(value: &Value) -> Result<T, Rejection> {
    T::deserialize(value).or_else(|_| deserialize(value).map_err(|error| to_rejection(&error)))
}

fn rejection(reason: ErrorReason, field: &str, detail: String) -> Rejection {
    Rejection { reason: reason.into(), field: field.to_owned(), detail, ..Rejection::default() }
}

fn to_rejection(error: &Error<serde_json::Error>) -> Rejection {
    let path = error.path().to_string();
    let path = path.trim_end_matches('?').trim_matches('.');
    let (reason, detail) = match error.inner() {
        error if !error.is_data() => (ErrorReason::FieldInvalid, syntax_error(error)),
        error => data_error(&message(error)),
    };
    rejection(reason, path, detail)
}

/// Describes an invalid field or value in syntactically valid JSON.
fn data_error(message: &str) -> (ErrorReason, String) {
    let detail = if message == DATE_EXPECTED {
        return (ErrorReason::DateInvalid, message.to_owned());
    } else if message.starts_with("unknown field") {
        "no such field exists".to_owned()
    } else if message.starts_with("duplicate field") {
        // This message quotes a field name from the schema, never from the input.
        message.to_owned()
    } else {
        // The message has the input first and the expectation last, so the text after the last "expected" is not input.
        match message.rsplit_once("expected ") {
            Some((_, expected)) => format!("expected {expected}"),
            None => "not a valid value for this field".to_owned(),
        }
    };
    (ErrorReason::FieldInvalid, detail)
}

/// Describes a syntax error. The parser's message does not quote the input.
fn syntax_error(error: &serde_json::Error) -> String {
    format!("not JSON: {}, line {}, column {}", message(error), error.line(), error.column())
}

/// The message without the position, which serde_json appends.
fn message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let position = format!(" at line {} column {}", error.line(), error.column());
    text.strip_suffix(&position).unwrap_or(&text).to_owned()
}
