//! Signs officers in and out, renews their tokens, and passes each request to the pages of its session.
//!
//! The cookies are `SameSite=Lax`, because the browser returns from the provider's site. That is safe, since no GET changes the registry,
//! and any other request must come from this origin. The browser goes to the provider through a page instead of a redirect, which the
//! content security policy would block after a form.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{ORIGIN, SET_COOKIE, STRICT_TRANSPORT_SECURITY};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use dancu_client::{ClientOptions, OfficerToken, request_id};
use dancu_proto::registry::ErrorReason;
use dancu_runtime::id_token::{self, Claims};
use dancu_runtime::machine::now_ms;
use dancu_ui::language::{Text, localize, tr};
use maud::{Markup, html};
use tokio::time::Instant;
use tower::ServiceExt as _;

use super::provider::Tokens;
use super::sessions::{Renewal, Session};
use super::{Site, issuer};
use crate::auth::{cookies, secrets_match, secured};
use crate::frame::{Reader, document};
use crate::office::Office;
use crate::pages::{self, FormData, MAX_FORM_BYTES, User};
use crate::{Console, m};

pub const CALLBACK: &str = "/callback";
pub const SIGN_OUT: &str = "/sign-out";

/// The cookie of a session. It outlives the session, so that the next sign-in in this browser asks for credentials again.
const SESSION: &str = "__Host-dancu-session=";
/// The cookie that ties a sign-in to the browser that began it.
const BROWSER: &str = "__Host-dancu-browser=";

/// A form is not sent on if the renewal of the token took longer than this.
const FORM_LIFETIME: Duration = Duration::from_mins(5);

pub(super) fn routes(site: Arc<Site>) -> Router {
    pages::assets()
        .route("/", get(async || Redirect::to(pages::DESK.path)))
        .route("/status", get(status))
        .route(CALLBACK, get(callback))
        .route(SIGN_OUT, post(sign_out))
        .fallback(serve)
        .layer(from_fn_with_state(site.clone(), protect))
        .with_state(site)
}

async fn protect(State(site): State<Arc<Site>>, reader: Reader, request: Request, next: Next) -> Response {
    let is_own =
        request.method().is_safe() || request.headers().get(ORIGIN).is_some_and(|from| *from == site.origin);
    let mut response = match is_own {
        true => reader.write_async(next.run(request)).await,
        false => (StatusCode::FORBIDDEN, reader.write(|| tr(m::AUTH_CROSS_SITE_FORM))).into_response(),
    };
    response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, HeaderValue::from_static("max-age=31536000"));
    secured(response)
}

/// For monitoring. Anybody can request it, so the reason is only in the log.
async fn status(State(site): State<Arc<Site>>) -> (StatusCode, &'static str) {
    match *site.problem.lock() {
        None => (StatusCode::OK, "ok\n"),
        Some(_) => (StatusCode::SERVICE_UNAVAILABLE, "the console needs attention: see its log\n"),
    }
}

async fn serve(State(site): State<Arc<Site>>, reader: Reader, request: Request) -> Response {
    let Some(session) = site.session(request.headers()) else {
        if !request.method().is_safe() {
            return signed_out(&reader, m::HOSTED_SIGNED_OUT, html! { p { (tr(m::HOSTED_FORM_DROPPED)) } });
        }
        let is_forced = cookies(request.headers(), SESSION).next().is_some();
        return site.to_provider(&reader, request.headers(), "/", is_forced).1;
    };
    // An upload calls no node, and is too large to wait for a renewal.
    let is_upload = request.uri().path() == pages::LISTS.path && !request.method().is_safe();
    if pages::calls_as_agency(request.uri().path()) && !is_upload {
        if !site.has_fresh_token(&session).await {
            return site.renew(&reader, &session, request).await;
        }
        let Console { user, client, .. } = &*session.console;
        let is_refused =
            user.refresh(client).await.is_err_and(|error| error.reason() == ErrorReason::OfficerNotProven);
        if is_refused || !user.proven(client).is_some_and(|officer| session.is_of(&officer)) {
            site.sessions.end(&session);
            return signed_out(&reader, m::HOSTED_SIGNED_OUT, html! { p { (tr(m::HOSTED_REVOKED)) } });
        }
    }
    session.pages.clone().oneshot(request).await.into_response()
}

async fn callback(State(site): State<Arc<Site>>, reader: Reader, headers: HeaderMap, uri: Uri) -> Response {
    let outcome = site.sign_in(&headers, &FormData::read(uri.query().unwrap_or_default().as_bytes())).await;
    outcome.unwrap_or_else(|why| {
        let page = signed_out(&reader, m::HOSTED_FAILED, html! { p.sentence { (why) } });
        // The next attempt must let the user choose another account.
        if cookies(&headers, SESSION).next().is_none() { with_cookie(SESSION, "failed", page) } else { page }
    })
}

async fn sign_out(State(site): State<Arc<Site>>, reader: Reader, headers: HeaderMap) -> Response {
    site.session(&headers).inspect(|session| site.sessions.end(session));
    let link = html! { @if let Some(url) = site.provider.sign_out_url() { p { a href=(url) { (tr(m::HOSTED_PROVIDER_SIGN_OUT)) } } } };
    (StatusCode::OK, signed_out(&reader, m::HOSTED_SIGNED_OUT, link)).into_response()
}

impl Site {
    fn session(&self, headers: &HeaderMap) -> Option<Arc<Session>> {
        self.sessions.get(cookies(headers, SESSION).next()?)
    }

    /// Returns the state of a new sign-in, and the page that begins it.
    fn to_provider(
        &self,
        reader: &Reader,
        headers: &HeaderMap,
        back: &str,
        is_forced: bool,
    ) -> (String, Response) {
        let browser = cookies(headers, BROWSER).next().map_or_else(request_id, str::to_owned);
        let (attempt, url) = self.provider.begin(&browser, back, is_forced);
        let body = html! { body { main { p { a href=(url) { (tr(m::HOSTED_SIGN_IN)) } } } } };
        let page = Html(document(reader, tr(m::HOSTED_SIGN_IN), Some(url.as_str()), body).into_string());
        (attempt.state, with_cookie(BROWSER, &browser, (StatusCode::UNAUTHORIZED, page)))
    }

    /// Renews a session's token through the browser. A submitted form waits in the session meanwhile.
    async fn renew(&self, reader: &Reader, session: &Session, request: Request) -> Response {
        let (head, body) = request.into_parts();
        if head.method.is_safe() {
            return self.to_provider(reader, &head.headers, &head.uri.to_string(), false).1;
        }
        let Ok(form) = to_bytes(body, MAX_FORM_BYTES).await else {
            return StatusCode::PAYLOAD_TOO_LARGE.into_response();
        };
        let (state, page) = self.to_provider(reader, &head.headers, "", false);
        *session.waiting.lock() = Some((state, Instant::now(), Request::from_parts(head, form)));
        page
    }

    /// Refreshes a session's token if that is due. Returns false if only the browser can renew it.
    async fn has_fresh_token(&self, session: &Session) -> bool {
        let mut renewal = session.renewal.lock().await;
        if now_ms() < renewal.due_ms {
            return true;
        }
        let Some(refresh) = renewal.refresh.take() else { return false };
        let Ok(mut tokens) = self.provider.refresh(&refresh).await else { return false };
        let Some(claims) = self.verify(&tokens).await.ok().filter(|claims| claims.sub == session.subject)
        else {
            return false;
        };
        tokens.refresh.get_or_insert(refresh);
        *renewal = install(&session.token, tokens, &claims);
        true
    }

    async fn verify(&self, tokens: &Tokens) -> Result<Claims, String> {
        let issuer = issuer(&self.client).await.map_err(|_| localize(m::HOSTED_NO_REGISTRY))?;
        id_token::verify(&tokens.id, &issuer.url, &issuer.audience, &issuer.keys).map_err(localize)
    }

    /// Completes a sign-in or a renewal. The error is for the user.
    async fn sign_in(&self, headers: &HeaderMap, query: &FormData) -> Result<Response, String> {
        let attempt = cookies(headers, BROWSER)
            .next()
            .and_then(|browser| self.provider.resume(browser, query.get("state")));
        let attempt = attempt.ok_or_else(|| localize(m::HOSTED_FOREIGN_ATTEMPT))?;
        let tokens = match query.get("code") {
            "" => Err(query.get("error").to_owned()),
            code => self.provider.redeem(&attempt, code).await,
        };
        let tokens = tokens.map_err(|cause| localize(m::HostedProviderFailed { cause }))?;
        let claims = self.verify(&tokens).await?;
        if !secrets_match(&claims.nonce, &attempt.nonce) {
            return Err(localize(m::HOSTED_FOREIGN_ATTEMPT));
        }
        let earlier = self.session(headers);
        let Some(session) = earlier.as_ref().filter(|session| session.subject == claims.sub) else {
            earlier.inspect(|session| self.sessions.end(session));
            let cookie = self
                .sessions
                .insert(self.open(tokens, &claims).await?)
                .ok_or_else(|| localize(m::HOSTED_FULL))?;
            return Ok(with_cookie(SESSION, &cookie, Redirect::to(pages::DESK.path)));
        };
        *session.renewal.lock().await = install(&session.token, tokens, &claims);
        if !attempt.back.is_empty() {
            return Ok(Redirect::to(pages::local_path(&attempt.back)).into_response());
        }
        let waiting = session
            .waiting
            .lock()
            .take_if(|(state, at, _)| *state == attempt.state && at.elapsed() < FORM_LIFETIME);
        let (.., form) = waiting.ok_or_else(|| localize(m::HOSTED_FORM_DROPPED))?;
        Ok(session.pages.clone().oneshot(form.map(Body::from)).await.into_response())
    }

    /// Asks a node whose token this is, and creates that officer's session.
    async fn open(&self, tokens: Tokens, claims: &Claims) -> Result<Session, String> {
        let token = OfficerToken::default();
        let (renewal, client) =
            (install(&token, tokens, claims), self.client.with_officer_token(token.clone()));
        let described = client.describe_caller().await.map_err(|error| match error.reason() {
            ErrorReason::OfficerNotProven | ErrorReason::AgencyMismatch => {
                localize(m::HostedRefused { cause: error.localizable(), account: &claims.sub })
            }
            _ => localize(m::HOSTED_NO_REGISTRY),
        })?;
        let office = Office::of(described).and_then(|office| Some((office.officer.clone()?, office)));
        let (officer, office) = office.ok_or_else(|| localize(m::HOSTED_NO_REGISTRY))?;
        let client = client.with_options(ClientOptions {
            agency_id: officer.agency.to_string(),
            ..client.options().clone()
        });
        let console = Console {
            user: User::of(office),
            site: Some(self.shared.clone()),
            ..Console::new(client, self.watch.clone(), String::new())
        };
        Ok(Session::new(officer, claims.sub.clone(), console, token, renewal))
    }
}

/// Puts a verified token to use. It is due for renewal a minute before it expires, or halfway if it is short-lived.
fn install(slot: &OfficerToken, tokens: Tokens, claims: &Claims) -> Renewal {
    slot.set(Some(&tokens.id));
    let margin_ms = (claims.expires_ms().saturating_sub(now_ms()) / 2).min(60_000);
    Renewal { due_ms: claims.expires_ms() - margin_ms, refresh: tokens.refresh }
}

fn with_cookie(name: &str, value: &str, response: impl IntoResponse) -> Response {
    ([(SET_COOKIE, format!("{name}{value}; Path=/; Secure; HttpOnly; SameSite=Lax"))], response)
        .into_response()
}

/// A page for a user who is not signed in.
fn signed_out(reader: &Reader, title: Text, why: Markup) -> Response {
    let body = html! {
        body { main { div.card.column { h1 { (tr(title)) } (why) p.actions { a.button href="/" { (tr(m::HOSTED_SIGN_IN)) } } } } }
    };
    (StatusCode::UNAUTHORIZED, Html(document(reader, tr(title), None, body).into_string())).into_response()
}
