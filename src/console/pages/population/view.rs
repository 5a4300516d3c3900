//! Renders the population page: the selection form, the key statistics and the charts.

use dancu_domain::statistics::Month;
use dancu_proto::registry::{PopulationEvent, UnitEdition};
use dancu_runtime::machine::now_ms;
use dancu_ui::Failure;
use dancu_ui::language::{fill, is_vietnamese, tr};
use dancu_ui::output::{grouped, signed};
use dancu_ui::time::local_date;
use maud::{Markup, html};

use super::cache::is_retryable;
use super::charts::{CHARTS, Chart, link};
use super::choice::{self, Choice};
use super::summary::{Summary, difference};
use crate::frame::Content;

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
        Some(province) => fill("Population of {}", &[&province.name]),
        None => tr("Population").to_owned(),
    };
    let refresh_secs = match &found.problem {
        _ if found.counting.is_some() => FETCHING_REFRESH_SECS,
        Some(problem) if is_retryable(problem) => RETRY_REFRESH_SECS,
        _ => 0,
    };
    // Empty charts are hidden, except that they keep a placeholder while results are still missing.
    let is_whole = found.counting.is_none() && found.problem.is_none();
    let charts = CHARTS.map(|(name, chart)| (name, chart(summary)));
    let body = html! {
        (form(choice, present))
        (state(summary))
        (figures(summary))
        div.cards.wide.charts {
            @for (name, chart) in charts {
                @if !is_whole || chart.sheet.has_figures() { (card(name, chart, summary)) }
            }
        }
        @if !found.is_of_today { p.quiet.small {
            (tr("Published figures: people are counted by province, gender and five years of age, each count is rounded to tens, and one under 10 is left out. So small groups are missing in totals."))
        } }
    };
    Content { title, refresh_secs, body }
}

/// The form that selects the month and the edition, with a link back to the whole country.
fn form(choice: &Choice, present: Month) -> Markup {
    let editions = [
        (UnitEdition::V34, "v34", "34 provinces, since July 2025"),
        (UnitEdition::V63, "v63", "63 provinces, before"),
    ];
    html! {
        form.choice method="get" action=(super::TAB.path) {
            label {
                (tr("First day of"))
                select name="month" {
                    @for month in choice.months(present) {
                        option value=(choice::key(month)) selected[month == choice.month] { (choice::name(month)) }
                    }
                }
            }
            label {
                (tr("Provinces"))
                select name="edition" {
                    @for (edition, key, name) in editions {
                        option value=(key) selected[edition == choice.edition] { (tr(name)) }
                    }
                }
            }
            input type="hidden" name="map" value=(choice.measure.key());
            @if let Some(province) = choice.province_code() { input type="hidden" name="province" value=(province); }
            button { (tr("Show")) }
            @if choice.province.is_some() { a href=(link(&choice.within(None))) { (tr("Whole country")) } }
        }
    }
}

/// Explains why statistics are missing.
fn state(summary: &Summary) -> Markup {
    let found = summary.found;
    let month = summary.choice.month;
    html! {
        @if let Some(problem) = &found.problem {
            p.finding.warning { (fill("Some figures are missing: {}", &[&Failure::from(problem.clone())])) }
        } @else if let Some(records) = found.counting {
            p.finding role="status" {
                (tr("The nodes are counting, and the page shows each figure as soon as it is there."))
                @if records > 0 { " " (fill("Records read so far: {}", &[&grouped(records)])) }
            }
        } @else if found.is_of_today {
            p.finding { (tr("These are the exact figures of today. Published ones begin with the first day of the next month.")) }
        } @else if let (Some(0), Some(people)) = (summary.people(month), found.on_record) {
            p.finding {
                (fill("The register has {} people today. Published figures begin with the first day of the next month.", &[&grouped(people)]))
            }
        } @else if summary.people(month) == Some(0) {
            p.finding {
                (fill("On {} no group had 10 people, so nothing is published of that day.", &[&choice::first_day(month)]))
                " " (tr("Agencies with a licence for statistics get exact figures of any day:"))
                pre { "dancu stats --exact --by province" }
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
    let today = || fill("People today, {}", &[&local_date(now_ms())]);
    let day = || fill("People on {}", &[&choice::first_day(month)]);
    if summary.found.is_of_today {
        return html! { div.cards { (figure(&today(), people)) } };
    }
    html! {
        div.cards {
            (figure(&day(), people))
            (figure(tr("Growth in a month"), since(year.last())))
            (figure(tr("Growth in a year"), since(year.first())))
            (figure(tr("Births minus deaths in a year"), natural()))
            @if summary.choice.province.is_some() { (figure(tr("Arrivals minus departures in a year"), balance())) }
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
                    @if sheet.rows.len() <= MAX_ROWS { details id=(name) { summary { (tr("Table")) } (sheet.html(&title)) } }
                    a href=(address) download { (tr("Table for spreadsheets (CSV)")) }
                }
            } @else {
                p.quiet { (tr("no figures yet")) }
            }
        }
    }
}
