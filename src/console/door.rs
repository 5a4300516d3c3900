//! Admits requests of one browser: the one with the link of the terminal.
//!
//! | a request | answer |
//! |---|---|
//! | for another host than 127.0.0.1 or localhost with this port: a website whose name leads here | 421 |
//! | with the token of the link, which works once | the cookie of the session; the next link is printed |
//! | without the cookie | 403, with the way to a link |
//! | below the path of the session | the page, with links below that path |
//! | that changes something, from a page of another site | 403 |
//!
//! A browser sends a cookie to every port of a host, so also to a server of another user of this machine. It does not send it to
//! other paths: the path of the session is random, and the cookie is for that path alone. The path is no secret of its own.
//!
//! Every answer forbids scripts, styles, images and frames of others, and caches.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{
    CONTENT_LENGTH, CONTENT_TYPE, COOKIE, HOST, HeaderName, LOCATION, ORIGIN, SET_COOKIE,
};
use axum::http::{HeaderValue, Method, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Response};
use dancu_client::request_id;
use dancu_sha256::Sha256;
use dancu_ui::language::{fill, tr, within};
use parking_lot::Mutex;
use tower::ServiceExt;

use super::Console;
use super::frame::language_of;

/// Who may enter.
pub struct Door {
    address: SocketAddr,
    /// The token in the link that was printed last.
    token: Mutex<String>,
    /// The value of the cookie.
    session: String,
    /// The path of the cookie, which the pages are below.
    path: String,
}

/// The attributes in which a page names another one by its path.
const LINKS: [&str; 4] = [" href=\"/", " src=\"/", " action=\"/", " formaction=\"/"];

/// The headers of every answer.
const HEADERS: [(&str, &str); 7] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; \
         base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
];

/// The decision about a request.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    /// It is answered.
    Admitted,
    /// It brought the token.
    Entered,
    /// It gets this status and text.
    Refused(StatusCode, &'static str),
}

impl Door {
    /// The door of a console that listens at this address.
    pub fn new(address: SocketAddr) -> Self {
        let path = format!("/{}", request_id());
        Self { address, token: Mutex::new(request_id()), session: request_id(), path }
    }

    /// The link that lets one browser in.
    pub fn link(&self) -> String {
        format!("http://{}/?once={}", self.address, self.token.lock())
    }

    fn judge(&self, request: &Request) -> Verdict {
        let header = |name: HeaderName| request.headers().get(name).and_then(|value| value.to_str().ok());
        let (ours, local) = (self.address.to_string(), format!("localhost:{}", self.address.port()));
        if ![ours.as_str(), &local].contains(&header(HOST).unwrap_or_default()) {
            let text = "This is a console of dancu. Open it by the link that it printed.";
            return Verdict::Refused(StatusCode::MISDIRECTED_REQUEST, text);
        }
        if request.method() == Method::GET && self.takes_token(request.uri().query()) {
            return Verdict::Entered;
        }
        let cookies = header(COOKIE).unwrap_or_default().split("; ");
        let mut ours = cookies.filter_map(|cookie| cookie.strip_prefix(self.cookie().as_str()));
        if !ours.any(|session| is_same(session, &self.session)) {
            let text = "This browser is not signed in. Open the link that `dancu console` printed last; each link works once.";
            return Verdict::Refused(StatusCode::FORBIDDEN, text);
        }
        let reads = matches!(*request.method(), Method::GET | Method::HEAD);
        let from = header(ORIGIN).and_then(|origin| origin.strip_prefix("http://"));
        if !reads && from != header(HOST) {
            return Verdict::Refused(StatusCode::FORBIDDEN, "Another site sent this form: nothing was done.");
        }
        Verdict::Admitted
    }

    /// Whether the query has the token. Then the token is replaced.
    fn takes_token(&self, query: Option<&str>) -> bool {
        let Some(given) = query.and_then(|query| query.strip_prefix("once=")) else { return false };
        let mut token = self.token.lock();
        let is_it = is_same(given, &token);
        if is_it {
            *token = request_id();
        }
        is_it
    }

    /// The name of the cookie, with `=`. Cookies are not separated by ports, so the port is in the name.
    fn cookie(&self) -> String {
        format!("dancu-{}=", self.address.port())
    }

    /// The answer that signs a browser in. The page asks for the next one itself, because a browser holds back a strict cookie if a
    /// link of another program led here.
    fn welcome(&self) -> Response {
        let Self { session, path, .. } = self;
        let cookie = format!("{}{session}; HttpOnly; SameSite=Strict; Path={path}", self.cookie());
        let page =
            format!("<!doctype html><title>dancu</title><meta http-equiv=refresh content=\"0;url={path}/\">");
        ([(SET_COOKIE, cookie)], Html(page)).into_response()
    }

    /// The address of a page as the pages know it, if the request is for one below the path.
    fn inner(&self, uri: &Uri) -> Option<Uri> {
        let rest = uri.path_and_query()?.as_str().strip_prefix(&self.path)?;
        match rest.chars().next() {
            None => Some(Uri::from_static("/")),
            Some('/') => rest.parse().ok(),
            Some('?') => format!("/{rest}").parse().ok(),
            Some(_) => None,
        }
    }

    /// Leads the links of an answer below the path.
    async fn led(&self, answer: Response) -> Response {
        let (mut parts, body) = answer.into_parts();
        let to = parts.headers.get(LOCATION).and_then(|to| to.to_str().ok()).filter(|to| to.starts_with('/'));
        if let Some(Ok(to)) = to.map(|to| HeaderValue::try_from(format!("{}{to}", self.path))) {
            parts.headers.insert(LOCATION, to);
        }
        let kind = parts.headers.get(CONTENT_TYPE);
        if !kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/html")) {
            return Response::from_parts(parts, body);
        }
        // The pages are in memory, and hold what a person can look at.
        let Ok(page) = to_bytes(body, usize::MAX).await else {
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        };
        let page = String::from_utf8_lossy(&page).into_owned();
        let page = LINKS.iter().fold(page, |page, link| {
            page.replace(link, &format!("{}{}/", link.trim_end_matches('/'), self.path))
        });
        parts.headers.remove(CONTENT_LENGTH);
        Response::from_parts(parts, Body::from(page))
    }
}

/// Compares secrets by their hashes, so that the time it takes says nothing about them.
fn is_same(given: &str, secret: &str) -> bool {
    Sha256::digest(given) == Sha256::digest(secret)
}

/// Stands before all pages. A program that sends the cookie by itself finds them without the path too.
pub async fn guard(State((console, pages)): State<(Arc<Console>, Router)>, mut request: Request) -> Response {
    let (door, language) = (&console.door, language_of(request.headers()));
    let mut answer = match door.judge(&request) {
        Verdict::Admitted => {
            let inner = door.inner(request.uri());
            let is_below = inner.is_some();
            if let Some(inner) = inner {
                *request.uri_mut() = inner;
            }
            let Ok(answer) = pages.oneshot(request).await;
            if is_below { door.led(answer).await } else { answer }
        }
        Verdict::Entered => {
            eprintln!("{}", fill("A browser is signed in. For another one: {}", &[&door.link()]));
            door.welcome()
        }
        Verdict::Refused(status, text) => (status, within(language, || tr(text))).into_response(),
    };
    for (name, value) in HEADERS {
        answer.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    answer
}

#[cfg(test)]
mod tests {
    use axum::body::Body;

    use super::*;

    fn request(method: &str, uri: &str, headers: &[(&str, &str)]) -> Request {
        let request = Request::builder().method(method).uri(uri);
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        request.body(Body::empty()).unwrap()
    }

    #[test]
    fn link_works_once() {
        let door = Door::new(([127, 0, 0, 1], 7000).into());
        let link = door.link();
        let query = link.strip_prefix("http://127.0.0.1:7000").unwrap();
        let enter = |host: &str| door.judge(&request("GET", query, &[("host", host)]));
        assert!(matches!(enter("evil.example:7000"), Verdict::Refused(StatusCode::MISDIRECTED_REQUEST, _)));
        assert_eq!(enter("127.0.0.1:7000"), Verdict::Entered);
        assert!(matches!(enter("127.0.0.1:7000"), Verdict::Refused(StatusCode::FORBIDDEN, _)));
        assert_ne!(door.link(), link);
    }

    #[tokio::test]
    async fn session_is_for_a_path_that_no_other_server_has() {
        let door = Door::new(([127, 0, 0, 1], 7000).into());
        let path = door.path.as_str();
        assert_ne!(path, Door::new(door.address).path);
        let entered = door.welcome();
        let cookie = entered.headers()[SET_COOKIE].to_str().unwrap();
        assert!(cookie.ends_with(&format!("; Path={path}")) && path.len() > 20, "{cookie}");
        let inner = |of: String| door.inner(&of.parse().unwrap()).map(|uri| uri.to_string());
        assert_eq!(inner(format!("{path}/nodes?id=1")).as_deref(), Some("/nodes?id=1"));
        assert_eq!(inner(format!("{path}/")).as_deref(), Some("/"));
        assert_eq!((inner(path.to_owned()).as_deref(), inner(format!("{path}x"))), (Some("/"), None));
        assert_eq!(inner("/nodes".to_owned()), None);

        let page =
            "<a href=\"/nodes\">&quot; href=&quot;/</a><input value=\"/12\"><button formaction=\"/x\">";
        let led = door.led(Html(page).into_response()).await;
        let led = to_bytes(led.into_body(), usize::MAX).await.unwrap();
        let expected = format!(
            "<a href=\"{path}/nodes\">&quot; href=&quot;/</a><input value=\"/12\"><button formaction=\"{path}/x\">"
        );
        assert_eq!(led, expected);
        let moved = door.led(axum::response::Redirect::to("/register").into_response()).await;
        assert_eq!(moved.headers()[LOCATION], format!("{path}/register").as_str());
    }

    #[test]
    fn only_the_own_pages_are_admitted() {
        let door = Door::new(([127, 0, 0, 1], 7000).into());
        let cookie = format!("other=1; dancu-7000={}", door.session);
        let judge = |method: &str, host: &str, cookie: &str, origin: &str| {
            let headers = [("host", host), ("cookie", cookie), ("origin", origin)];
            let given: Vec<_> = headers.into_iter().filter(|(_, value)| !value.is_empty()).collect();
            door.judge(&request(method, "/nodes", &given)) == Verdict::Admitted
        };
        assert!(judge("GET", "127.0.0.1:7000", &cookie, ""));
        assert!(judge("POST", "localhost:7000", &cookie, "http://localhost:7000"));
        let refused = [
            ("GET", "", cookie.as_str(), ""),
            ("GET", "127.0.0.1", &cookie, ""),
            ("GET", "127.0.0.1:7000.evil.example", &cookie, ""),
            ("GET", "127.0.0.1:7000", "", ""),
            ("GET", "127.0.0.1:7000", "dancu-7000=", ""),
            ("GET", "127.0.0.1:7000", &cookie.replace("7000", "7001"), ""),
            ("POST", "127.0.0.1:7000", &cookie, ""),
            ("POST", "127.0.0.1:7000", &cookie, "null"),
            ("POST", "127.0.0.1:7000", &cookie, "http://evil.example"),
            ("POST", "127.0.0.1:7000", &cookie, "http://127.0.0.1:8000"),
        ];
        for (method, host, cookie, origin) in refused {
            assert!(!judge(method, host, cookie, origin), "{method} {host} {origin}");
        }
    }
}
