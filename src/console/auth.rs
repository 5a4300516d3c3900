//! Session authentication: only a browser that has opened the one-time link printed in the terminal may use the console.
//!
//! Each request goes through these checks, in order:
//!
//! * If the `Host` header is not 127.0.0.1 or localhost with the console's port, the response is 421. This prevents DNS
//!   rebinding.
//! * If the request has the link's one-time token, the response sets the session cookie. The link is now used up, so the console
//!   prints a new one.
//! * If the request has no valid session cookie, the response is 403, with instructions for getting a link.
//! * If the request changes something and does not come from one of the console's own pages, the response is 403. This prevents
//!   cross-site request forgery (CSRF).
//!
//! Browsers send a cookie to every port of a host, so the cookie could reach a server that another user runs on this machine.
//! However, a cookie can be restricted to a URL path. The console therefore serves its pages under a random path prefix, the
//! *session path*, adds that prefix to all links, and restricts the cookie to it. Knowing the path without the cookie does not
//! grant access.
//!
//! Every response has headers that forbid caching and framing, and that block scripts, styles and images from other origins.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{
    CONTENT_LENGTH, CONTENT_TYPE, COOKIE, HOST, HeaderName, LOCATION, ORIGIN, SET_COOKIE,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Response};
use dancu_client::request_id;
use dancu_defects::{self as defect, Defect};
use dancu_sha256::Sha256;
use dancu_ui::language::{Text, localize, tr, within};
use parking_lot::Mutex;
use tower::ServiceExt;

use super::frame::language_of;
use super::{Console, m, pages};

/// The secrets that authenticate a browser.
pub struct SessionAuth {
    address: SocketAddr,
    /// The one-time token in the most recently printed link.
    token: Mutex<String>,
    /// The value of the session cookie.
    session: String,
    /// The random session path. The cookie is scoped to it, and the pages are served under it.
    path: String,
}

/// The HTML attributes that hold absolute paths, which must be prefixed with the session path.
const LINK_ATTRIBUTES: [&str; 4] = [" href=\"/", " src=\"/", " action=\"/", " formaction=\"/"];

/// The security headers of every response.
const SECURITY_HEADERS: [(&str, &str); 7] = [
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

/// The result of authorizing a request.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    /// The request is served.
    Admitted,
    /// The request has the one-time token, so the browser is signed in.
    SignedIn,
    /// The request is refused with this status and message.
    Refused(StatusCode, Text),
}

impl SessionAuth {
    /// Generates the secrets for a console that listens at `address`.
    pub fn new(address: SocketAddr) -> Self {
        let path = format!("/{}", request_id());
        Self { address, token: Mutex::new(request_id()), session: request_id(), path }
    }

    /// The console's pages, behind this authentication.
    pub fn protect(self, console: Arc<Console>) -> Router {
        Router::new().fallback(guard).with_state((Arc::new(self), console.clone(), pages::routes(console)))
    }

    /// The one-time link that signs a browser in.
    pub fn link(&self) -> String {
        format!("http://{}/?once={}", self.address, self.token.lock())
    }

    fn authorize(&self, request: &Request) -> Verdict {
        let header = |name: HeaderName| request.headers().get(name).and_then(|value| value.to_str().ok());
        let (ours, local) = (self.address.to_string(), format!("localhost:{}", self.address.port()));
        if ![ours.as_str(), &local].contains(&header(HOST).unwrap_or_default()) {
            return Verdict::Refused(StatusCode::MISDIRECTED_REQUEST, m::AUTH_WRONG_HOST);
        }
        if request.method() == Method::GET && self.consume_token(request.uri().query()) {
            return Verdict::SignedIn;
        }
        if !cookies(request.headers(), &self.cookie()).any(|session| secrets_match(session, &self.session)) {
            return Verdict::Refused(StatusCode::FORBIDDEN, m::AUTH_NOT_SIGNED_IN);
        }
        let reads = matches!(*request.method(), Method::GET | Method::HEAD);
        let from = header(ORIGIN).and_then(|origin| origin.strip_prefix("http://"));
        if !reads && from != header(HOST) {
            return Verdict::Refused(StatusCode::FORBIDDEN, m::AUTH_CROSS_SITE_FORM);
        }
        Verdict::Admitted
    }

    /// Returns whether the query string has the one-time token, and replaces the token if so.
    fn consume_token(&self, query: Option<&str>) -> bool {
        let Some(given) = query.and_then(|query| query.strip_prefix("once=")) else { return false };
        let mut token = self.token.lock();
        let is_it = secrets_match(given, &token);
        if is_it && !defect::has(Defect::ReusableLink) {
            *token = request_id();
        }
        is_it
    }

    /// The cookie name followed by `=`. The name includes the port, because browsers share cookies between ports.
    fn cookie(&self) -> String {
        format!("dancu-{}=", self.address.port())
    }

    /// The response that signs a browser in. It uses a meta refresh instead of an HTTP redirect, because a browser withholds a
    /// `SameSite=Strict` cookie if the navigation started from a link in another program.
    fn sign_in_response(&self) -> Response {
        let Self { session, path, .. } = self;
        let cookie = format!("{}{session}; HttpOnly; SameSite=Strict; Path={path}", self.cookie());
        let page =
            format!("<!doctype html><title>dancu</title><meta http-equiv=refresh content=\"0;url={path}/\">");
        ([(SET_COOKIE, cookie)], Html(page)).into_response()
    }

    /// Strips the session path from a URI. Returns `None` if the URI is not under that path.
    fn strip_session_path(&self, uri: &Uri) -> Option<Uri> {
        let rest = uri.path_and_query()?.as_str().strip_prefix(&self.path)?;
        match rest.chars().next() {
            None => Some(Uri::from_static("/")),
            Some('/') => rest.parse().ok(),
            Some('?') => format!("/{rest}").parse().ok(),
            Some(_) => None,
        }
    }

    /// Prefixes the links and the redirect target of a response with the session path.
    async fn prefix_links(&self, answer: Response) -> Response {
        let (mut parts, body) = answer.into_parts();
        let to = parts.headers.get(LOCATION).and_then(|to| to.to_str().ok()).filter(|to| to.starts_with('/'));
        if let Some(Ok(to)) = to.map(|to| HeaderValue::try_from(format!("{}{to}", self.path))) {
            parts.headers.insert(LOCATION, to);
        }
        let kind = parts.headers.get(CONTENT_TYPE);
        if !kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/html")) {
            return Response::from_parts(parts, body);
        }
        // No size limit is needed: pages are already in memory, and hold only as much as a person can read.
        let Ok(page) = to_bytes(body, usize::MAX).await else {
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        };
        let page = String::from_utf8_lossy(&page).into_owned();
        let page = LINK_ATTRIBUTES.iter().fold(page, |page, link| {
            page.replace(link, &format!("{}{}/", link.trim_end_matches('/'), self.path))
        });
        parts.headers.remove(CONTENT_LENGTH);
        Response::from_parts(parts, Body::from(page))
    }
}

/// The values of the cookies that begin with a name and `=`.
pub fn cookies<'a>(headers: &'a HeaderMap, name: &'a str) -> impl Iterator<Item = &'a str> {
    let all = headers.get_all(COOKIE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    all.filter_map(move |cookie| str::from_utf8(cookie).ok()?.trim().strip_prefix(name))
}

/// Compares secrets by their hashes, so that the timing reveals nothing about them.
pub fn secrets_match(given: &str, secret: &str) -> bool {
    Sha256::digest(given) == Sha256::digest(secret)
}

/// The handler in front of all pages. A non-browser client that sends the cookie can also reach the pages without the session
/// path.
async fn guard(
    State((auth, console, pages)): State<(Arc<SessionAuth>, Arc<Console>, Router)>,
    mut request: Request,
) -> Response {
    let language = language_of(request.headers());
    let answer = match auth.authorize(&request) {
        Verdict::Admitted => {
            let inner = auth.strip_session_path(request.uri());
            let is_below = inner.is_some();
            if let Some(inner) = inner {
                *request.uri_mut() = inner;
            }
            if console.roles.agency && pages::calls_as_agency(request.uri().path()) {
                // A node of an earlier release describes nobody. The pages then offer everything.
                console.user.refresh(&console.client).await.ok();
            }
            let Ok(answer) = pages.oneshot(request).await;
            if is_below { auth.prefix_links(answer).await } else { answer }
        }
        Verdict::SignedIn => {
            dancu_ui::errln!("{}", localize(m::TerminalSignedIn { link: auth.link() }));
            auth.sign_in_response()
        }
        Verdict::Refused(status, text) => (status, within(language, || tr(text))).into_response(),
    };
    secured(answer)
}

/// Adds the security headers.
pub fn secured(mut answer: Response) -> Response {
    for (name, value) in SECURITY_HEADERS {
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
        let auth = SessionAuth::new(([127, 0, 0, 1], 7000).into());
        let link = auth.link();
        let query = link.strip_prefix("http://127.0.0.1:7000").unwrap();
        let enter = |host: &str| auth.authorize(&request("GET", query, &[("host", host)]));
        assert!(matches!(enter("evil.example:7000"), Verdict::Refused(StatusCode::MISDIRECTED_REQUEST, _)));
        assert_eq!(enter("127.0.0.1:7000"), Verdict::SignedIn);
        assert!(matches!(enter("127.0.0.1:7000"), Verdict::Refused(StatusCode::FORBIDDEN, _)));
        assert_ne!(auth.link(), link);
    }

    #[tokio::test]
    async fn session_cookie_is_scoped_to_a_random_path() {
        let auth = SessionAuth::new(([127, 0, 0, 1], 7000).into());
        let path = auth.path.as_str();
        assert_ne!(path, SessionAuth::new(auth.address).path);
        let entered = auth.sign_in_response();
        let cookie = entered.headers()[SET_COOKIE].to_str().unwrap();
        assert!(cookie.ends_with(&format!("; Path={path}")) && path.len() > 20, "{cookie}");
        let inner = |of: String| auth.strip_session_path(&of.parse().unwrap()).map(|uri| uri.to_string());
        assert_eq!(inner(format!("{path}/nodes?id=1")).as_deref(), Some("/nodes?id=1"));
        assert_eq!(inner(format!("{path}/")).as_deref(), Some("/"));
        assert_eq!((inner(path.to_owned()).as_deref(), inner(format!("{path}x"))), (Some("/"), None));
        assert_eq!(inner("/nodes".to_owned()), None);

        let page =
            "<a href=\"/nodes\">&quot; href=&quot;/</a><input value=\"/12\"><button formaction=\"/x\">";
        let led = auth.prefix_links(Html(page).into_response()).await;
        let led = to_bytes(led.into_body(), usize::MAX).await.unwrap();
        let expected = format!(
            "<a href=\"{path}/nodes\">&quot; href=&quot;/</a><input value=\"/12\"><button formaction=\"{path}/x\">"
        );
        assert_eq!(led, expected);
        let moved = auth.prefix_links(axum::response::Redirect::to("/register").into_response()).await;
        assert_eq!(moved.headers()[LOCATION], format!("{path}/register").as_str());
    }

    #[test]
    fn foreign_hosts_cookies_and_origins_are_refused() {
        let auth = SessionAuth::new(([127, 0, 0, 1], 7000).into());
        let cookie = format!("other=1; dancu-7000={}", auth.session);
        let authorize = |method: &str, host: &str, cookie: &str, origin: &str| {
            let headers = [("host", host), ("cookie", cookie), ("origin", origin)];
            let given: Vec<_> = headers.into_iter().filter(|(_, value)| !value.is_empty()).collect();
            auth.authorize(&request(method, "/nodes", &given)) == Verdict::Admitted
        };
        assert!(authorize("GET", "127.0.0.1:7000", &cookie, ""));
        assert!(authorize("POST", "localhost:7000", &cookie, "http://localhost:7000"));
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
            assert!(!authorize(method, host, cookie, origin), "{method} {host} {origin}");
        }
    }
}
