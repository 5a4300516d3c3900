//! The population: a map, the pyramid of ages, births, deaths, marriages and moves.
//!
//! | file | |
//! |---|---|
//! | choice.rs | the month, the edition of provinces, the province and the measure of the map in the address |
//! | cache.rs | asks the nodes in the background, and keeps their figures |
//! | summary.rs | sums of the figures for the choice |
//! | charts.rs | the charts, each with its table |
//! | view.rs | the page |
//!
//! Published figures, which every certificate may read and which tell nothing about single people; and exact ones on the days before
//! there are any.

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

use self::cache::{FigureCache, Found};
use self::choice::Choice;
use self::summary::Summary;
use crate::frame::{Reader, Tab};
use crate::{Console, Role};

/// Its place in the menu.
pub const TAB: Tab = Tab { path: "/population", name: "Population", reader: Role::Any };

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

/// The figures for a choice.
async fn find(console: &Console, cache: &Arc<FigureCache>, choice: &Choice, present: Month) -> Found {
    let mut found = cache.find(&console.client, &choice.questions()).await;
    if choice.month == present {
        cache::add(console, present, choice.edition, &mut found).await;
    }
    found
}

/// The table of a chart: `/population/ages.csv`.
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
