//! The population page: a map, the age pyramid, and charts of births, deaths, marriages and moves.
//!
//! | file | purpose |
//! |---|---|
//! | choice.rs | the user's selection: the month, the provincial boundaries (old or new), the province, and the map's measure |
//! | cache.rs | fetches statistics in the background and caches them |
//! | summary.rs | aggregates the statistics for the selection |
//! | charts.rs | the charts, each with its data table |
//! | view.rs | renders the page |
//!
//! The page shows the *published* statistics: monthly counts that are rounded so that they reveal nothing about individuals. Any
//! client may read them. Until the first statistics are published, the page shows exact counts instead, if the user is permitted
//! to read those.

mod cache;
mod charts;
mod choice;
mod summary;
#[cfg(test)]
mod tests;
mod view;

use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use dancu_domain::statistics::Month;
use dancu_runtime::machine::now_ms;

use self::cache::{Fetched, FigureCache};
use self::choice::Choice;
use self::summary::Summary;
use crate::frame::{Reader, Tab};
use crate::{Console, Role, m};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/population", name: m::TAB_POPULATION, reader: Role::Any };

pub fn routes() -> Router<Arc<Console>> {
    Router::new()
        .route(TAB.path, get(show))
        .route("/population/{file}", get(download))
        .layer(Extension(FigureCache::new()))
}

async fn show(
    State(console): State<Arc<Console>>,
    Extension(cache): Extension<Arc<FigureCache>>,
    RawQuery(query): RawQuery,
    reader: Reader,
) -> Response {
    let present = Month::of_instant(now_ms());
    let choice = Choice::of(query.as_deref(), present);
    let found = find(&console, &cache, &choice, present).await;
    console.page(&reader, Some(TAB), || view::page(&Summary { choice, found: &found }, present))
}

/// Fetches the statistics for a selection.
async fn find(console: &Console, cache: &Arc<FigureCache>, choice: &Choice, present: Month) -> Fetched {
    let context = console.user.usual(&console.client);
    let mut found = cache.find(&context.client(&console.client), &choice.queries()).await;
    if choice.month == present {
        cache::add_current_counts(console, &context, present, choice.edition, &mut found).await;
    }
    found
}

/// Serves a chart's data table as CSV, for example `/population/ages.csv`.
async fn download(
    State(console): State<Arc<Console>>,
    Extension(cache): Extension<Arc<FigureCache>>,
    Path(file): Path<String>,
    RawQuery(query): RawQuery,
    reader: Reader,
) -> Response {
    let chart =
        file.strip_suffix(".csv").and_then(|name| charts::CHARTS.iter().find(|(known, _)| *known == name));
    let Some((name, chart)) = chart else { return console.not_found(&reader) };
    let present = Month::of_instant(now_ms());
    let choice = Choice::of(query.as_deref(), present);
    let found = find(&console, &cache, &choice, present).await;
    let csv = reader.write(|| chart(&Summary { choice, found: &found }).sheet.csv());
    let file = format!("attachment; filename=\"{name}-{}.csv\"", choice::key(choice.month));
    ([(CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()), (CONTENT_DISPOSITION, file)], csv).into_response()
}
