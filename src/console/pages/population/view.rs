//! Renders the population page: the selection form, the key statistics and the charts.

use dancu_domain::statistics::Month;
use dancu_proto::registry::{PopulationEvent, UnitEdition};
use dancu_runtime::machine::now_ms;
use dancu_ui::Failure;
use dancu_ui::figures::event_coverage;
use dancu_ui::language::{is_vietnamese, localize, tr};
use dancu_ui::output::{grouped, signed};
use dancu_ui::time::local_date;
use maud::{Markup, html};

use super::cache::is_retryable;
use super::charts::{CHARTS, COMMUNES, Chart, link};
use super::choice::{self, Choice};
use super::summary::{Summary, difference};
use crate::frame::Content;
use crate::m;

/// Refresh interval while statistics are being fetched, in seconds.
const FETCHING_REFRESH_SECS: u32 = 2;

/// Refresh interval while no node responds, in seconds.
const RETRY_REFRESH_SECS: u32 = 10;

/// Maximum number of rows of a table on the page. Longer tables are only offered as CSV.
const MAX_ROWS: usize = 70;

/// Renders the page.
pub fn page(summary: &Summary, present: Month) -> Content {
    let (choice, found) = (&summary.choice, summary.found);
    let title = match choice.province {
        Some(province) => localize(m::PopulationOfProvince { province: province.name }),
        None => localize(m::TAB_POPULATION),
    };
    let refresh_secs = match &found.problem {
        _ if found.counting.is_some() => FETCHING_REFRESH_SECS,
        Some(problem) if is_retryable(problem) => RETRY_REFRESH_SECS,
        _ => 0,
    };
    // Empty charts are hidden, except that they keep a placeholder while results are still missing.
    let is_whole = found.counting.is_none() && found.problem.is_none();
    let charts = CHARTS.into_iter().filter(|(name, _)| *name != COMMUNES || choice.province.is_some());
    let charts = charts.map(|(name, chart)| (name, chart(summary)));
    let body = html! {
        @if let Some((commune, people)) = &found.commune {
            p.finding { strong { (localize(m::PopulationOfCommune { commune, count: grouped(*people) })) } br; (tr(m::POPULATION_DIVIDED_COMMUNES)) }
        }
        (form(choice, present))
        (state(summary))
        @if found.commune.is_none() || summary.people(choice.month) != Some(0) { (figures(summary)) }
        div.cards.wide.charts {
            @for (name, chart) in charts {
                @if !is_whole || chart.sheet.has_figures() { (card(name, chart, summary)) }
            }
        }
        @if !found.is_of_today { p.quiet.small {
            (tr(m::POPULATION_ROUNDING)) " " (event_coverage(choice.month.start_ms()))
        } }
    };
    Content { title, refresh_secs, body }
}

/// The form that selects the month and the edition, with a link back to the whole country.
fn form(choice: &Choice, present: Month) -> Markup {
    let editions = [
        (UnitEdition::V34, "v34", m::POPULATION_EDITION_V34),
        (UnitEdition::V63, "v63", m::POPULATION_EDITION_V63),
    ];
    html! {
        form.choice method="get" action=(super::TAB.path) {
            label {
                (tr(m::POPULATION_MONTH_LABEL))
                select name="month" {
                    @for month in choice.months(present) {
                        option value=(choice::key(month)) selected[month == choice.month] { (choice::name(month)) }
                    }
                }
            }
            label {
                (tr(m::COLUMN_PROVINCES))
                select name="edition" {
                    @for (edition, key, name) in editions {
                        option value=(key) selected[edition == choice.edition] { (tr(name)) }
                    }
                }
            }
            input type="hidden" name="map" value=(choice.measure.key());
            @if let Some(province) = choice.province_code() { input type="hidden" name="province" value=(province); }
            button { (tr(m::POPULATION_SHOW)) }
            @if choice.province.is_some() { a href=(link(&choice.within(None))) { (tr(m::POPULATION_WHOLE_COUNTRY)) } }
        }
    }
}

/// Explains why statistics are missing.
fn state(summary: &Summary) -> Markup {
    let found = summary.found;
    let month = summary.choice.month;
    html! {
        @if let Some(problem) = &found.problem {
            p.finding.warning { (localize(m::PopulationIncomplete { cause: Failure::from(problem.clone()) })) }
        } @else if let Some(records) = found.counting {
            p.finding role="status" {
                (tr(m::POPULATION_COUNTING))
                @if records > 0 { " " (localize(m::PopulationRecordsRead { count: grouped(records) })) }
            }
        } @else if found.is_of_today {
            p.finding { (tr(m::POPULATION_EXACT_TODAY)) }
        } @else if let (Some(0), Some(people)) = (summary.people(month), found.on_record) {
            p.finding {
                (localize(m::PopulationTotalToday { count: grouped(people) }))
            }
        } @else if summary.people(month) == Some(0) {
            p.finding {
                (localize(m::PopulationNothingPublished { day: choice::first_day(month) }))
                @if found.commune.is_none() { " " (tr(m::POPULATION_EXACT_HINT)) pre { "dancu stats --exact --by province" } }
            }
        }
    }
}

/// The key statistics at the top of the page.
fn figures(summary: &Summary) -> Markup {
    let (month, year) = (summary.choice.month, summary.choice.year());
    let plain = |text: String| (text, String::new());
    let since = |earlier: Option<&Month>| {
        let growth = summary.growth_since(*earlier?)?;
        Some((signed(growth), share(growth, summary.people(*earlier?)?)))
    };
    let natural = || {
        let deaths = summary.in_year(PopulationEvent::Death)?;
        Some(plain(signed(difference(summary.in_year(PopulationEvent::Birth)?, deaths))))
    };
    let people = summary.people(month).map(|people| plain(grouped(people)));
    let balance = || summary.balance().map(|balance| plain(signed(balance)));
    let today = || localize(m::FigurePeopleToday { date: local_date(now_ms()) });
    let day = || localize(m::FigurePeopleOn { day: choice::first_day(month) });
    if summary.found.is_of_today {
        return html! { div.cards { (figure(&today(), people)) } };
    }
    html! {
        div.cards {
            (figure(&day(), people))
            (figure(tr(m::FIGURE_MONTHLY_GROWTH), since(year.last())))
            (figure(tr(m::FIGURE_YEARLY_GROWTH), since(year.first())))
            (figure(tr(m::FIGURE_NATURAL_GROWTH), natural()))
            @if summary.choice.province.is_some() { (figure(tr(m::FIGURE_NET_MIGRATION), balance())) }
        }
    }
}

/// A card with a value and a remark. It shows a dash while the value is missing.
fn figure(name: &str, value: Option<(String, String)>) -> Markup {
    let (figure, remark) = value.unwrap_or_else(|| ("–".to_owned(), String::new()));
    html! {
        div.card { span.quiet.small { (name) } strong.figure { (figure) } span.quiet.small { (remark) } }
    }
}

/// A difference in percent: `+0.52%`.
fn share(difference: i64, of: u64) -> String {
    if of == 0 {
        return String::new();
    }
    let share = format!("{:+.2}%", difference as f64 * 100.0 / of as f64).replace('-', "−");
    if is_vietnamese() { share.replace('.', ",") } else { share }
}

fn card(name: &str, chart: Chart, summary: &Summary) -> Markup {
    let Chart { title, drawing, sheet } = chart;
    let address = format!("{}/{name}.csv?{}", super::TAB.path, summary.choice.query());
    html! {
        section.card {
            h2 { (title) }
            @if let Some(drawing) = drawing {
                (drawing)
                div.sources {
                    @if sheet.rows.len() <= MAX_ROWS { details id=(name) { summary { (tr(m::CHARTS_TABLE)) } (sheet.html(&title)) } }
                    a href=(address) download { (tr(m::CHARTS_DOWNLOAD)) }
                }
            } @else {
                p.quiet { (tr(m::CHARTS_NO_DATA)) }
            }
        }
    }
}
