//! For the fuzzer: arbitrary page tokens. See `crate::testing::fuzz`.

use dancu_proto::registry::FindPersonsRequest;

use super::page::Page;

/// A valid token decodes to the page that it encodes; any other is refused.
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
