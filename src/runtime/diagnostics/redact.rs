//! Removes credentials and personal data from the text that goes into a support bundle.

use dancu_defects::{self as defect, Defect};

/// Replaces whatever was removed.
pub(super) const REDACTED: &str = "[redacted]";

/// The number of digits in a personal ID.
const ID_DIGITS: usize = 12;

/// Removes the credentials that an error message or a setting may quote: the user and password of a URL, and the body of an S3
/// error response, which repeats the access key and the session token. The code of the S3 error remains.
pub fn without_credentials(text: &str) -> String {
    without_s3_errors(text).split_inclusive(char::is_whitespace).map(without_user).collect()
}

fn without_s3_errors(text: &str) -> String {
    let Some((before, body)) = text.split_once("<Error") else { return text.to_owned() };
    let (body, after) = body.rsplit_once("</Error>").unwrap_or((body, ""));
    let code = body.split_once("<Code>").and_then(|(_, code)| code.split_once("</Code>"));
    format!("{before}{} {REDACTED}{after}", code.map_or("error", |(code, _)| code))
}

fn without_user(word: &str) -> String {
    let url = word.split_once("://").and_then(|(scheme, rest)| Some((scheme, rest.rsplit_once('@')?.1)));
    url.map_or_else(|| word.to_owned(), |(scheme, host)| format!("{scheme}://{REDACTED}@{host}"))
}

/// Returns what a bundle may show of a textual field of a log line or a span.
pub(super) fn field(name: &str, value: &str) -> String {
    // A caller may derive these from anything, and a hash of a personal ID can look like a random UUID.
    let is_callers_id = name.ends_with("request_id") || name == "correlation_id";
    if (!is_callers_id && is_generated_id(name, value)) || defect::has(Defect::UnredactedBundle) {
        value.to_owned()
    } else if is_callers_id || name.starts_with("trace") || name.starts_with("officer") {
        REDACTED.to_owned()
    } else if matches!(name, "by" | "caller" | "holder") {
        principal(value)
    } else if name == "config_error" {
        // The error begins with the file and the line number, and may go on to quote a name or an address from the file.
        value.split_once(": ").map_or(REDACTED.to_owned(), |(place, _)| format!("{place}: {REDACTED}"))
    } else {
        without_personal_ids(&without_credentials(value))
    }
}

/// True for an ID that is random by its specification: a version 4 UUID, a `traceparent`, or a trace ID in a field for one. Any other
/// ID of that length may be a hash of a personal ID, which is easy to reverse.
fn is_generated_id(name: &str, value: &str) -> bool {
    let digits: Vec<u8> = value.bytes().filter(|byte| *byte != b'-').take(56).collect();
    let is_random_uuid = || digits[12] == b'4' && b"89abAB".contains(&digits[16]);
    digits.iter().all(u8::is_ascii_hexdigit)
        && match value.split('-').take(6).map(str::len).collect::<Vec<_>>()[..] {
            [2, 32, 16, 2] => true,
            [32] | [8, 4, 4, 4, 12] => name.starts_with("trace") || is_random_uuid(),
            _ => false,
        }
}

/// Keeps the name of a node or an agency, and removes the name of a person.
fn principal(value: &str) -> String {
    match value.split(' ').collect::<Vec<_>>()[..] {
        [""] | ["node" | "agency", _] => value.to_owned(),
        ["agency", id, ..] => format!("agency {id} {REDACTED}"),
        [kind @ ("operator" | "officer"), ..] => format!("{kind} {REDACTED}"),
        _ => REDACTED.to_owned(),
    }
}

/// Removes every word of twelve digits. No log line should contain a personal ID; this limits the harm if one does.
fn without_personal_ids(text: &str) -> String {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric();
    let masked = |piece: &str| {
        let word = piece.trim_end_matches(is_separator);
        let is_id = word.len() == ID_DIGITS && word.bytes().all(|byte| byte.is_ascii_digit());
        if is_id { piece.replace(word, REDACTED) } else { piece.to_owned() }
    };
    text.split_inclusive(is_separator).map(masked).collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::config::NodeConfig;

    #[test]
    fn credentials_are_removed_and_the_cause_remains() {
        for (text, expected) in [
            ("PUT https://ak:s/e@cret@s3.test/b failed", "PUT https://[redacted]@s3.test/b failed"),
            ("s3://bucket/folder, ask hoa@example.org", "s3://bucket/folder, ask hoa@example.org"),
            (
                "403: <Error><Code>ExpiredToken</Code>\n<Token-0>FwoG</Token-0></Error>; retrying",
                "403: ExpiredToken [redacted]; retrying",
            ),
            ("403: <Error xmlns=\"s3\"><AWSAccessKeyId>AKIA", "403: error [redacted]"),
            ("<Error><Code>A</Code>x</Error> and <Error>y</Error>.", "A [redacted]."),
            ("", ""),
        ] {
            assert_eq!(without_credentials(text), expected);
        }
    }

    #[test]
    fn ids_that_callers_choose_are_kept_only_if_they_are_trace_ids() {
        let generated = [
            "0af7651916cd43dd8448eb211c80319c",
            "123e4567-e89b-42d3-a456-426614174000",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        ];
        for name in ["request_id", "x_request_id", "correlation_id", "trace_id", "traceparent"] {
            for id in generated {
                assert_eq!(field(name, id), if name.starts_with("trace") { id } else { REDACTED });
            }
            for id in ["001190987654", "birth-thuy", "nguyenthithuy0011909876540000000", "123456789"] {
                assert_eq!(field(name, id), REDACTED, "{name}");
            }
        }
        let (padded, version_5) =
            ("00000000000000000000001190987654", "886313e1-3b8a-5372-9b90-0c9aee199e5d");
        for derived in [padded, version_5, "9e107d9d372bb6826bd81d3542a419d6"] {
            assert_eq!(field("request_id", derived), REDACTED);
        }
    }

    #[test]
    fn names_of_people_are_removed_and_names_of_systems_remain() {
        for (name, value, expected) in [
            ("holder", "operator hoa (admin)", "operator [redacted]"),
            ("by", "agency G12 officer thanh", "agency G12 [redacted]"),
            ("caller", "CN=Thanh", REDACTED),
            ("officer_id", "thanh", REDACTED),
            ("holder", "node central-1", "node central-1"),
            ("caller", "agency G12", "agency G12"),
        ] {
            assert_eq!(field(name, value), expected);
        }
    }

    #[test]
    fn configuration_error_does_not_quote_the_file() {
        let error =
            NodeConfig::parse(Path::new("a.toml"), "[encryption]\nkey_command = 'kms --token secret'");
        let error = error.unwrap_err().to_string();
        assert_eq!(field("config_error", &error), "a.toml, line 2: [redacted]");
    }

    #[test]
    fn personal_ids_are_removed_from_any_text() {
        let text = "001190987654: key=p/001190987654. Số 001190987654, at 1798311904000 in a001190987654";
        let expected = "[redacted]: key=p/[redacted]. Số [redacted], at 1798311904000 in a001190987654";
        assert_eq!(field("message", text), expected);
    }
}
