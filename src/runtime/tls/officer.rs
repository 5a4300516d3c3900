//! The identity in an officer's certificate, and its encoding in a URI and in a directory name.

use std::fmt::{self, Write as _};
use std::sync::Arc;

/// One officer of an agency. The agency and the staff ID identify the officer; the name is only for display.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Officer {
    /// The ID of the agency.
    pub agency: Arc<str>,
    /// The staff ID, unique within the agency.
    pub id: Arc<str>,
    /// The full name; may be empty.
    pub name: Arc<str>,
    /// The role, which selects among the agency's policies; may be empty.
    pub role: Arc<str>,
}

/// Prints the staff ID and the name.
impl fmt::Display for Officer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.name.is_empty() { f.write_str(&self.id) } else { write!(f, "{} {}", self.id, self.name) }
    }
}

impl Officer {
    /// The maximum length of a staff ID in characters, which is that of `RequestContext.officer_id`.
    pub const ID_CHARS: usize = 20;
    /// The maximum length of a name in characters.
    pub const NAME_CHARS: usize = 64;

    pub fn new(agency: &str, id: &str, name: &str) -> Self {
        Self { agency: agency.into(), id: id.into(), name: name.into(), role: "".into() }
    }

    /// The same officer with a role.
    #[must_use]
    pub fn with_role(self, role: &str) -> Self {
        Self { role: role.into(), ..self }
    }

    /// True if the role has at most 40 characters from a to z, 0 to 9, '-' and '.', like the name of a policy.
    pub fn has_valid_role(&self) -> bool {
        self.role.len() <= 40
            && self.role.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.'))
    }

    /// True if a request that states this officer agrees with the certificate: it states the staff ID, the name or nothing.
    pub fn agrees_with(&self, stated: &str) -> bool {
        ["", &*self.id, &*self.name].contains(&stated)
    }

    /// True if the staff ID has 1 to 20 letters, digits, inner spaces, '.', '-', '_' and '/'.
    pub fn has_valid_id(&self) -> bool {
        !self.id.is_empty() && is_text(&self.id, Self::ID_CHARS, |c| matches!(c, '_' | '/'))
    }

    /// True if the name has at most 64 letters, digits, inner spaces, '.', '-' and apostrophes. Names from the Central Highlands
    /// need combining marks even in NFC.
    pub fn has_valid_name(&self) -> bool {
        is_text(&self.name, Self::NAME_CHARS, |c| matches!(c, '\'' | '\u{300}'..='\u{36F}'))
    }

    /// The part of a directory name that identifies the officer. No agency ID contains the separator.
    pub(super) fn folder(&self) -> String {
        format!("{}+{}", self.agency, encode(&self.id))
    }

    /// The part of the URI after the kind: `AGENCY:STAFF_ID:NAME`, and `:ROLE` if there is one. A release without roles rejects the
    /// longer form, because no name contains a colon.
    pub(super) fn urn(&self) -> String {
        let role = if self.role.is_empty() { String::new() } else { format!(":{}", encode(&self.role)) };
        format!("{}:{}:{}{role}", self.agency, encode(&self.id), encode(&self.name))
    }

    pub(super) fn from_urn(urn: &str) -> Option<Self> {
        let (agency, rest) = urn.split_once(':')?;
        let (id, rest) = rest.split_once(':')?;
        let (name, role) = rest.split_once(':').unwrap_or((rest, ""));
        Some(Self::new(agency, &decode(id)?, &decode(name)?).with_role(&decode(role)?))
    }
}

fn is_text(text: &str, max_chars: usize, is_also_allowed: fn(char) -> bool) -> bool {
    let is_allowed = |c: char| c.is_alphanumeric() || matches!(c, ' ' | '.' | '-') || is_also_allowed(c);
    text.chars().count() <= max_chars && text.trim() == text && text.chars().all(is_allowed)
}

/// Percent-encodes all bytes except ASCII letters, digits, '.', '-' and '_'.
fn encode(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_') {
            encoded.push(byte.into());
        } else {
            write!(encoded, "%{byte:02X}").expect("writing to a string cannot fail");
        }
    }
    encoded
}

fn decode(encoded: &str) -> Option<String> {
    let (mut rest, mut bytes) = (encoded.bytes(), Vec::new());
    while let Some(byte) = rest.next() {
        let mut digit = || char::from(rest.next()?).to_digit(16);
        bytes.push(if byte == b'%' { u8::try_from(digit()? * 16 + digit()?).ok()? } else { byte });
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn real_names_and_staff_ids_survive_the_round_trip() {
        for (id, name) in [
            ("123-456", "Nguyễn Thị Thanh Hương"),
            ("HĐ/2024/017", "H'Hen Niê"),
            ("CB 01", "Y Ngô\u{306}k Êban"),
            ("001190987654", "Công Tằng Tôn Nữ Thị Phương Thảo"),
            ("../..", ""),
        ] {
            let officer = Officer::new("000.00.00.G12", id, name);
            assert!(officer.has_valid_id() && officer.has_valid_name(), "{officer}");
            assert!(officer.urn().bytes().all(|byte| byte.is_ascii_graphic()), "{officer}");
            assert!(!officer.folder().contains('/'), "{officer}");
            assert_eq!(Officer::from_urn(&officer.urn()), Some(officer));
        }
    }

    #[test]
    fn text_that_could_mislead_a_reader_is_invalid() {
        for text in [" a", "a ", "a\nb", "a\u{202E}b", "a (proven)", "a:b", "=1+1", &"ễ".repeat(65)] {
            let officer = Officer::new("G1", text, text);
            assert!(!officer.has_valid_id() && !officer.has_valid_name(), "{text:?}");
        }
        for (length, is_valid) in [(0, false), (20, true), (21, false)] {
            assert_eq!(Officer::new("G1", &"Đ".repeat(length), "").has_valid_id(), is_valid);
        }
    }

    #[test]
    fn malformed_uris_name_no_officer() {
        for urn in ["G1", "G1:a", "G1:%:", "G1:%4:", "G1:%+4:", "G1:%FF:", "G1:a:%E1%BA"] {
            assert_eq!(Officer::from_urn(urn), None, "{urn}");
        }
    }
}
