//! The fuzz target for page tokens. See `crate::testing::fuzz`.

use dancu_proto::registry::FindPersonsRequest;

use super::page::Page;

/// Checks that a token is accepted only if it is the exact encoding of the page that it decodes to.
pub(crate) fn page(request: &FindPersonsRequest) {
    if let Some(page) = Page::of(&request.page, request) {
        assert_eq!(page.token(request), request.page, "an invalid token was accepted");
    }
}

/// A search with a page token.
#[cfg(test)]
pub(crate) fn seed() -> FindPersonsRequest {
    let mut request = FindPersonsRequest { name: "Nguyễn Lan".to_owned(), ..FindPersonsRequest::default() };
    let after = crate::raft::NameCursor { born: (1990, 5, 31), uid: 7 };
    request.page = Page { revision: 7, instant_ms: u64::MAX, after }.token(&request).into();
    request
}
