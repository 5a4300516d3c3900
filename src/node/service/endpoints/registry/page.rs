//! Page tokens for FindPersons, the search by name. A token holds the revision that the search reads, the position that the
//! search has reached in the name index, and a digest.
//!
//! | field | bytes | contents |
//! |---|---|---|
//! | format | 1 | always 1 |
//! | revision | 8 | the revision of the first page |
//! | time | 8 | `u64::MAX`; older releases stored the time of the first page here |
//! | year, month, day | 4, 1, 1 | the birth date of the last person read from the index |
//! | uid | 8 | the internal id of that person's record |
//! | digest | 8 | see below |
//!
//! Numbers are big-endian. The digest covers the rest of the token and the search criteria, so it detects a token that was
//! modified or comes from another search. The digest guards against mistakes, not against forgery. A forged token is harmless,
//! because it returns nothing that the caller could not find with an ordinary search. In particular, its revision is only
//! a lower bound for a caller who may not read history.

use dancu_domain::text;
use dancu_proto::registry::{Address, FindPersonsRequest};
use dancu_sha256::Sha256;
use prost::Message;

use crate::raft::NameCursor;

/// The format that this version writes and reads.
const FORMAT: u8 = 1;
/// Bytes of the digest.
const DIGEST: usize = 8;
/// Bytes of a token without its digest.
const BODY: usize = 1 + 8 + 8 + 4 + 1 + 1 + 8;

/// The position of the next page.
#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(test, derive(Debug))]
pub struct Page {
    /// The revision of the first page.
    pub revision: u64,
    /// Always `u64::MAX` in new tokens. Older releases stored the time of the first page here, together with a revision that
    /// may be later than that time.
    pub instant_ms: u64,
    /// The last index key read.
    pub after: NameCursor,
}

impl Page {
    /// The token for this position in the search of `request`.
    pub fn token(&self, request: &FindPersonsRequest) -> Vec<u8> {
        let (year, month, day) = self.after.born;
        let mut token = Vec::with_capacity(BODY + DIGEST);
        token.push(FORMAT);
        token.extend(self.revision.to_be_bytes());
        token.extend(self.instant_ms.to_be_bytes());
        token.extend(year.to_be_bytes());
        // A record's month and day have been validated and are at most 31, so each fits in a byte.
        token.extend([month.to_be_bytes()[3], day.to_be_bytes()[3]]);
        token.extend(self.after.uid.to_be_bytes());
        let digest = digest(&token, request);
        token.extend(digest);
        token
    }

    /// Decodes a token of the same search; `None` for any other token.
    pub fn of(token: &[u8], request: &FindPersonsRequest) -> Option<Self> {
        let (body, sum) = token.split_at_checked(BODY)?;
        if sum != digest(body, request) {
            return None;
        }
        let (format, rest) = body.split_first()?;
        let (revision, rest) = rest.split_first_chunk()?;
        let (instant, rest) = rest.split_first_chunk()?;
        let (year, rest) = rest.split_first_chunk()?;
        let ([month, day], uid) = rest.split_first_chunk()?;
        let born = (u32::from_be_bytes(*year), u32::from(*month), u32::from(*day));
        (*format == FORMAT).then_some(Self {
            revision: u64::from_be_bytes(*revision),
            instant_ms: u64::from_be_bytes(*instant),
            after: NameCursor { born, uid: u64::from_be_bytes(uid.try_into().ok()?) },
        })
    }
}

/// Binds a token to its search. The digest covers the criteria, but not the caller or the page size.
fn digest(body: &[u8], request: &FindPersonsRequest) -> [u8; DIGEST] {
    let unit = request.unit.as_ref().map(|unit| Address {
        unit_code: unit.unit_code.clone(),
        unit_edition: unit.unit_edition,
        former_extent: unit.former_extent,
        ..Address::default()
    });
    let searched = FindPersonsRequest {
        name: text::nfc_trimmed(&request.name).into_owned(),
        birth_date: request.birth_date,
        unit,
        options: request.options,
        ..FindPersonsRequest::default()
    };
    let sum = Sha256::new().chain_update(body).chain_update(searched.encode_to_vec()).finalize();
    sum[..DIGEST].try_into().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{PartialDate, RequestContext};

    use super::*;

    #[test]
    fn token_continues_only_its_own_search() {
        let request = FindPersonsRequest { name: "Nguyễn Lan".to_owned(), ..FindPersonsRequest::default() };
        let after = NameCursor { born: (1990, 5, 31), uid: u64::MAX - 1 };
        let page = Page { revision: 7, instant_ms: u64::MAX, after };
        let token = page.token(&request);
        let asked_otherwise = FindPersonsRequest {
            context: Some(RequestContext { request_id: "another".to_owned(), ..RequestContext::default() }),
            limit: 9,
            page: token.clone().into(),
            ..request.clone()
        };
        assert_eq!(Page::of(&token, &asked_otherwise), Some(page));
        let born = Some(PartialDate { year: 1990, month: 0, day: 0 });
        for other in [
            FindPersonsRequest { name: "Nguyễn Lân".to_owned(), ..request.clone() },
            FindPersonsRequest { birth_date: born, ..request.clone() },
            FindPersonsRequest { unit: Some(Address::default()), ..request.clone() },
        ] {
            assert_eq!(Page::of(&token, &other), None);
        }
        for at in 0..token.len() {
            let mut changed = token.clone();
            changed[at] ^= 1;
            assert_eq!(Page::of(&changed, &request), None, "byte {at}");
            assert_eq!(Page::of(&token[..at], &request), None, "{at} bytes");
        }
        assert_eq!(Page::of(&[&token[..], b"\0"].concat(), &request), None);
    }
}
