//! The layout that all pages share: title, menu and cluster state. Each user chooses a language, which is stored in a cookie.

use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::pin;

use axum::extract::FromRequestParts;
use axum::http::header::COOKIE;
use axum::http::request::Parts;
use axum::http::uri::PathAndQuery;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use dancu_ui::cluster::Finding;
use dancu_ui::language::{self, Language, Text, localize, tr};
use maud::{DOCTYPE, Markup, html};

use super::{Console, Role, m};

/// The user who requested a page: their language and the URL they are on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reader {
    language: Language,
    /// The page's path and query string, for the link that switches the language.
    path: String,
}

impl Reader {
    /// Runs `write` with the user's language selected for translations.
    pub fn write<T>(&self, write: impl FnOnce() -> T) -> T {
        language::within(self.language, write)
    }

    /// Runs a future that produces text for the user. The language is selected during each poll, and never while the future waits.
    pub async fn write_async<T>(&self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        poll_fn(|context| self.write(|| future.as_mut().poll(context))).await
    }
}

/// The name of the language cookie, followed by `=`.
const COOKIE_NAME: &str = "dancu-language=";

impl<S: Sync> FromRequestParts<S> for Reader {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let path = parts.uri.path_and_query().map_or("/", PathAndQuery::as_str).to_owned();
        Ok(Self { language: language_of(&parts.headers), path })
    }
}

/// The language that the user has chosen, or else the language of this process.
pub fn language_of(headers: &HeaderMap) -> Language {
    let cookies = headers.get(COOKIE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    match cookies.split("; ").find_map(|cookie| cookie.strip_prefix(COOKIE_NAME)) {
        Some("vi") => Language::Vi,
        Some("en") => Language::En,
        _ => language::chosen(),
    }
}

/// A menu entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tab {
    /// The page's URL path.
    pub path: &'static str,
    /// The page's name.
    pub name: Text,
    /// The role that a user needs to see this entry.
    pub reader: Role,
}

/// What a page shows below the menu.
pub struct Content {
    /// The heading, already translated.
    pub title: String,
    /// Auto-refresh interval in seconds. 0 disables it, which pages with forms require.
    pub refresh_secs: u32,
    /// Everything below the heading.
    pub body: Markup,
}

impl Content {
    /// A page without auto-refresh.
    pub fn new(title: impl Into<String>, body: Markup) -> Self {
        Self { title: title.into(), refresh_secs: 0, body }
    }
}

impl Console {
    /// Renders a page in the user's language. `write` is called once.
    pub fn page(&self, reader: &Reader, tab: Option<Tab>, write: impl FnOnce() -> Content) -> Response {
        let page = reader.write(|| self.framed(reader, tab, write()));
        Html(page.into_string()).into_response()
    }

    fn framed(&self, reader: &Reader, tab: Option<Tab>, content: Content) -> Markup {
        // Only operators may see the state of the nodes.
        let state = if self.roles.operator { state(self.watch.view().diagnosis().finding) } else { "" };
        let (other, other_name) = match reader.language {
            Language::En => ("vi", "Tiếng Việt"),
            Language::Vi => ("en", "English"),
        };
        let body = html! {
            body data-renewed-after=(content.refresh_secs) {
                a.skip href="#content" { (tr(m::FRAME_SKIP_TO_CONTENT)) }
                header {
                    a.brand href="/" { "dancu" }
                    nav aria-label=(tr(m::FRAME_MENU_LABEL)) {
                        @for page in &self.menu {
                            a href=(page.path) aria-current=[(Some(*page) == tab).then_some("page")] { (tr(page.name)) }
                        }
                    }
                    @if let Some(officer) = self.client.options().certificates.officer() {
                        span.officer { (localize(m::FrameSignedIn { officer, agency: &officer.agency })) }
                    }
                    a.language href={ "/language/" (other) "?back=" (reader.path) } lang=(other) { (other_name) }
                }
                p #gone role="alert" hidden {
                    (tr(m::FRAME_CONSOLE_STOPPED))
                }
                main #content tabindex="-1" data-state=(state) {
                    h1 { (content.title) }
                    (content.body)
                }
            }
        };
        document(reader, &content.title, body)
    }

    /// Renders the 404 page.
    pub fn not_found(&self, reader: &Reader) -> Response {
        let write = || Content::new(tr(m::FRAME_NOT_FOUND), Markup::default());
        (StatusCode::NOT_FOUND, self.page(reader, None, write)).into_response()
    }
}

/// Wraps `body` in a complete HTML document.
fn document(reader: &Reader, title: &str, body: Markup) -> Markup {
    let tag = match reader.language {
        Language::En => "en",
        Language::Vi => "vi",
    };
    html! {
        (DOCTYPE)
        html lang=(tag) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · dancu" }
                link rel="icon" type="image/svg+xml" href="/assets/icon.svg";
                link rel="stylesheet" href="/assets/style.css";
                script src="/assets/script.js" defer {}
            }
            (body)
        }
    }
}

/// The CSS class for a cluster diagnosis.
pub fn state(finding: Finding) -> &'static str {
    match finding {
        Finding::Well => "good",
        Finding::Waiting | Finding::Trouble => "warning",
        Finding::NoWrites => "bad",
    }
}

#[cfg(test)]
mod tests {
    use tokio::task::yield_now;

    use super::*;

    #[tokio::test]
    async fn futures_on_one_thread_keep_their_own_language() {
        let title = || async {
            yield_now().await;
            tr(m::TAB_NODES)
        };
        let reader = Reader { language: Language::Vi, path: String::new() };
        assert_eq!(tokio::join!(reader.write_async(title()), title()), ("Các nút", "Nodes"));
    }
}
