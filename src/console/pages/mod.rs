//! The console's pages and their routes.
//!
//! | page | what it shows | intended users |
//! |---|---|---|
//! | overview | problems that need attention, with the commands that fix them; call rates and replication lag | operators |
//! | nodes | each node's state, latency, disk, certificates and version | operators |
//! | copies | how far backups and change feeds lag behind the registry | operators |
//! | population | a map, the age pyramid, births, deaths, marriages and moves | everyone |
//! | desk | change requests to approve and to review; the register book; a commune's residents | agencies |
//! | register | a person's record and history; forms for life events; extracts | agencies |
//! | lists | the comparison of an uploaded list of people with the registry | agencies |
//! | agencies | each agency's permissions, calls and refused calls | operators |
//! | accesses | who accessed a person's data, and how often each agency called the registry | auditors |
//!
//! The pages share problem.rs, which handles failed and slow calls, entries.rs, which parses submitted forms, and visits.rs, which
//! keeps those forms so that the browser can return to their pages.

mod accesses;
mod agencies;
mod copies;
mod entries;
mod findings;
mod lists;
mod nodes;
mod overview;
mod population;
mod problem;
mod register;
mod visits;

use std::sync::Arc;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Path, RawQuery, State};
use axum::http::header::{CONTENT_TYPE, LOCATION, SET_COOKIE};
use axum::http::{HeaderName, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use maud::{Markup, html};

pub use self::entries::FormData;
pub use self::lists::{JobSlot, TAB as LISTS};
pub use self::register::desk::TAB as DESK;
pub use self::register::{User, shortcuts};
pub use self::visits::{MAX_FORM_BYTES, Visits};
use dancu_ui::language::{Text, tr};

use super::frame::{Reader, Tab};
use super::{Console, Role, Roles};

pub use self::accesses::TAB as ACCESSES;
pub use self::overview::TAB as OVERVIEW;
pub use self::population::TAB as POPULATION;

/// Builds the routes of a page.
type Routes = fn() -> Router<Arc<Console>>;

/// The pages, in the order of the menu.
const PAGES: [(Tab, Routes); 9] = [
    (overview::TAB, overview::routes),
    (nodes::TAB, nodes::routes),
    (copies::TAB, copies::routes),
    (population::TAB, population::routes),
    (DESK, register::desk::routes),
    (register::TAB, register::routes),
    (lists::TAB, lists::routes),
    (agencies::TAB, agencies::routes),
    (accesses::TAB, accesses::routes),
];

/// Static assets: path, content type and content.
const ASSETS: [(&str, &str, &str); 3] = [
    ("/assets/style.css", "text/css; charset=utf-8", include_str!("../assets/style.css")),
    ("/assets/script.js", "text/javascript; charset=utf-8", include_str!("../assets/script.js")),
    ("/assets/icon.svg", "image/svg+xml", include_str!("../assets/icon.svg")),
];

/// The pages in the menu for these roles.
pub fn menu(roles: Roles) -> impl Iterator<Item = Tab> {
    PAGES.into_iter().map(|(tab, _)| tab).filter(move |tab| roles.include(tab.reader))
}

/// Renders name-value pairs as a description list.
fn listed(rows: impl IntoIterator<Item = (String, String)>) -> Markup {
    html! { dl { @for (name, value) in rows { dt { (name) } dd { (value) } } } }
}

/// Renders table headers, all with this CSS class.
fn headings(class: &str, names: &[Text]) -> Markup {
    html! { @for name in names { th class=[Some(class).filter(|class| !class.is_empty())] scope="col" { (tr(*name)) } } }
}

/// A table that scrolls horizontally on a narrow screen. `name` labels it for screen readers.
fn table(name: &str, class: &str, headings: Markup, rows: Markup) -> Markup {
    framed(name, class, html! {}, headings, rows)
}

/// Like [`table`], with the name also shown as a caption.
fn captioned(name: &str, class: &str, headings: Markup, rows: Markup) -> Markup {
    framed(name, class, html! { caption { (name) } }, headings, rows)
}

fn framed(name: &str, class: &str, caption: Markup, headings: Markup, rows: Markup) -> Markup {
    html! {
        div.scrolls data-scrolls tabindex="0" role="region" aria-label=(name) {
            table class=(class) { (caption) thead { tr { (headings) } } tbody { (rows) } }
        }
    }
}

/// Whether the page at this path calls the registry as an agency.
pub fn calls_as_agency(path: &str) -> bool {
    PAGES.iter().any(|(tab, _)| matches!(tab.reader, Role::Agency | Role::Any) && path.starts_with(tab.path))
}

/// The routes of the static assets.
pub fn assets<S: Clone + Send + Sync + 'static>() -> Router<S> {
    ASSETS.into_iter().fold(Router::new(), |routes, (path, kind, content)| {
        routes.route(path, get(move || async move { ([(CONTENT_TYPE, kind)], content) }))
    })
}

/// The routes of one user, without authentication. A hosted console has none for operators or auditors.
pub fn routes(console: Arc<Console>) -> Router {
    let served = PAGES.iter().filter(|(tab, _)| console.site.is_none() || calls_as_agency(tab.path));
    served
        .fold(assets(), |all, (_, routes)| all.merge(routes()))
        .route("/keep", post(visits::keep).layer(DefaultBodyLimit::max(visits::MAX_FORM_BYTES)))
        .route("/language/{language}", get(language))
        .fallback(
            |State(console): State<Arc<Console>>, reader: Reader| async move { console.not_found(&reader) },
        )
        .with_state(console)
}

/// The path, or `/` if a browser could take it for another site, as it does `//host`.
pub fn local_path(path: &str) -> &str {
    let is_plain = path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    if path.starts_with('/') && !path.starts_with("//") && is_plain { path } else { "/" }
}

/// Stores the user's language in a cookie, and redirects back to the page.
async fn language(Path(language): Path<String>, RawQuery(query): RawQuery) -> Response {
    let language = if language == "vi" { "vi" } else { "en" };
    let back = query.as_deref().and_then(|query| query.strip_prefix("back=")).unwrap_or("/");
    let cookie = format!("dancu-language={language}; Max-Age=31536000; SameSite=Lax; Path=/");
    let headers: [(HeaderName, String); 2] = [(LOCATION, local_path(back).to_owned()), (SET_COOKIE, cookie)];
    (StatusCode::SEE_OTHER, headers).into_response()
}
