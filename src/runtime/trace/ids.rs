//! The headers by which a caller identifies a call in its own logs and traces.
//!
//! A value is used only if it is short and printable, so that a caller can neither forge nor bloat log lines. An invalid value is
//! ignored and never fails the call, as W3C Trace Context requires of `traceparent`.

use hyper::HeaderMap;
use hyper::header::{HeaderName, HeaderValue};

static CORRELATION_ID: HeaderName = HeaderName::from_static("dancu-correlation-id");
static REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
static TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");

/// The maximum length of `dancu-correlation-id`.
const MAX_CORRELATION_BYTES: usize = 64;
/// The maximum length of the other headers.
const MAX_BYTES: usize = 128;

/// The valid tracing headers of a request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ids {
    correlation_id: Option<HeaderValue>,
    request_id: Option<HeaderValue>,
    traceparent: Option<HeaderValue>,
}

impl Ids {
    /// Reads the headers of a request. Of a repeated header, the first value counts.
    pub fn from_headers(headers: &HeaderMap) -> Self {
        let printable = |name: &HeaderName, max_bytes: usize| {
            headers.get(name).filter(|value| {
                (1..=max_bytes).contains(&value.len()) && value.as_bytes().iter().all(u8::is_ascii_graphic)
            })
        };
        Self {
            correlation_id: printable(&CORRELATION_ID, MAX_CORRELATION_BYTES).cloned(),
            request_id: printable(&REQUEST_ID, MAX_BYTES).cloned(),
            traceparent: printable(&TRACEPARENT, MAX_BYTES)
                .filter(|it| is_traceparent(it.as_bytes()))
                .cloned(),
        }
    }

    /// Adds the headers to a response, or to a request for another node.
    pub fn write_to(&self, headers: &mut HeaderMap) {
        for (name, value) in [
            (&CORRELATION_ID, &self.correlation_id),
            (&REQUEST_ID, &self.request_id),
            (&TRACEPARENT, &self.traceparent),
        ] {
            if let Some(value) = value {
                headers.insert(name, value.clone());
            }
        }
    }

    /// The value of `dancu-correlation-id`.
    pub fn correlation_id(&self) -> Option<&str> {
        self.correlation_id.as_ref()?.to_str().ok()
    }

    /// The value of `x-request-id`.
    pub fn x_request_id(&self) -> Option<&str> {
        self.request_id.as_ref()?.to_str().ok()
    }

    /// The value of `traceparent`.
    pub fn traceparent(&self) -> Option<&str> {
        self.traceparent.as_ref()?.to_str().ok()
    }
}

/// Checks the format `version-traceid-parentid-flags` of W3C Trace Context, section 3.2. Versions after 00 may append fields.
fn is_traceparent(value: &[u8]) -> bool {
    let mut fields = value.split(|byte| *byte == b'-');
    let mut hex = |digits: usize| {
        let is_hex = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        fields.next().filter(|field| field.len() == digits && field.iter().all(is_hex))
    };
    let (Some(version), Some(trace_id), Some(parent_id), Some(_flags)) = (hex(2), hex(32), hex(16), hex(2))
    else {
        return false;
    };
    let is_zero = |id: &[u8]| id.iter().all(|digit| *digit == b'0');
    let may_continue = version != b"00";
    version != b"ff" && !is_zero(trace_id) && !is_zero(parent_id) && (may_continue || fields.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    fn is_echoed(name: &HeaderName, value: &str) -> bool {
        let request =
            HeaderMap::from_iter([(name.clone(), HeaderValue::from_bytes(value.as_bytes()).unwrap())]);
        let mut response = HeaderMap::new();
        Ids::from_headers(&request).write_to(&mut response);
        assert!(response.is_empty() || response == request);
        !response.is_empty()
    }

    #[test]
    fn ids_are_short_and_printable() {
        for (name, longest) in [(&CORRELATION_ID, 64), (&REQUEST_ID, 128)] {
            for valid in ["case-7", "Root=1-67891233-abcdef;x=1", "{3F2504E0-4F89}", &"x".repeat(longest)] {
                assert!(is_echoed(name, valid), "{valid}");
            }
            for invalid in ["", "two words", "a\tb", "Thúy", "\u{9b}31m", &"x".repeat(longest + 1)] {
                assert!(!is_echoed(name, invalid), "{invalid}");
            }
        }
    }

    #[test]
    fn traceparent_follows_the_w3c_format() {
        let later = PARENT.replacen("00", "cc", 1);
        for valid in [PARENT, &later, &format!("{later}-what-the-future-holds")] {
            assert!(is_echoed(&TRACEPARENT, valid), "{valid}");
        }
        for invalid in [
            PARENT.to_uppercase(),
            PARENT.replacen("00", "ff", 1),
            PARENT.replace("4bf92f3577b34da6a3ce929d0e0e4736", &"0".repeat(32)),
            PARENT.replace("00f067aa0ba902b7", &"0".repeat(16)),
            format!("{PARENT}-more"),
            format!("{later}.more"),
            format!("{later}-two words"),
            format!("{later}-{}", "x".repeat(MAX_BYTES)),
        ] {
            assert!(!is_echoed(&TRACEPARENT, &invalid), "{invalid}");
        }
        for length in 0..PARENT.len() {
            assert!(!is_echoed(&TRACEPARENT, &PARENT[..length]), "{length}");
        }
    }
}
