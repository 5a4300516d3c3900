//! The audit page. It shows who accessed one person's data. It also shows how many calls each agency made in a period, by day
//! and by administrative procedure (the government service for which a call was made).
//!
//! The accesses to a person's data are shown the way an auditor would explain them to that person, with names instead of codes.
//! For each access, the page shows a command that proves its inclusion in the audit log. The person's identifier is sent in a
//! POST body, because URLs stay in the browser's history.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{DefaultBodyLimit, State};
use axum::response::Response;
use axum::routing::get;
use dancu_proto::registry::{
    AccessHistoryResponse, AccessRecord, LogCoverage, QueryAccessesRequest, ReadOptions,
};
use dancu_runtime::machine::now_ms;
use dancu_sha256::{hex, unhex};
use dancu_ui::audit::usage::{Counts, Use, Uses};
use dancu_ui::audit::words::AccessInWords;
use dancu_ui::audit::writes::{log_name, unrecorded};
use dancu_ui::audit::{Names, deleted, gaps};
use dancu_ui::connect::person_key;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{grouped, shell_word};
use dancu_ui::time::{self, TIME, date};
use maud::{Markup, html};

use super::entries::{FormData, hidden};
use super::problem::{FetchError, with_timeout};
use super::visits::{self, VisitRequest};
use super::{headings, table};
use crate::chart::{Series, Tick, columns};
use crate::frame::{Content, Reader, Tab};
use crate::{Console, Role, m};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/accesses", name: m::TAB_ACCESSES, reader: Role::Auditor };

/// The accesses to one person's data.
const PERSON: &str = "/accesses/person";

pub fn routes() -> Router<Arc<Console>> {
    let person = get(show_person).post(visits::open).layer(DefaultBodyLimit::max(visits::MAX_FORM_BYTES));
    Router::new().route(TAB.path, get(show)).route(PERSON, person)
}

async fn show(State(console): State<Arc<Console>>, reader: Reader, params: FormData) -> Response {
    let names = names(&console).await;
    let counted = count(&console, &reader, &names, &params).await;
    console.page(&reader, Some(TAB), || {
        content(
            &console,
            html! {
                div.cards.wide { (person_form("")) (period_form(&params, &names)) }
                @match counted {
                    Ok(None) => {},
                    Ok(Some(uses)) => { (usage(&uses, &params, &names)) },
                    Err(why) => { (why.notice()) },
                }
            },
        )
    })
}

async fn show_person(VisitRequest { console, reader, visit, .. }: VisitRequest) -> Response {
    let params = visit.entries;
    let (names, found) = tokio::join!(names(&console), find(&console, &reader, &params));
    console.page(&reader, Some(TAB), || {
        let found = found.map_or_else(FetchError::notice, |found| accesses(&found, &params, &names));
        content(&console, html! { (person_form(params.get("person"))) (found) })
    })
}

fn content(console: &Console, body: Markup) -> Content {
    let body = if console.roles.auditor { body } else { without_certificate() };
    Content::new(tr(TAB.name), body)
}

fn without_certificate() -> Markup {
    html! {
        p.finding.warning {
            (tr(m::ACCESSES_NEED_AUDITOR))
            " " code { "--auditor-tls" } " " (tr(m::ACCESSES_OR)) " " code { "DANCU_AUDITOR_TLS" } "."
        }
    }
}

/// The names of agencies and procedures. Reading them takes an operator certificate; without one, the built-in names are used.
async fn names(console: &Console) -> Names {
    if !console.roles.operator {
        return Names::built_in();
    }
    with_timeout(console.client.read_policies())
        .await
        .map_or_else(|_| Names::built_in(), |known| Names::of(&known))
}

/// Accesses per page.
const PAGE_SIZE: u32 = 100;

fn person_form(person: &str) -> Markup {
    html! {
        section.card aria-labelledby="of-person" {
            h2 #of-person { (tr(m::ACCESSES_FORM_TITLE)) }
            form.fields method="post" action=(PERSON) {
                label {
                    (tr(m::ACCESSES_PERSON))
                    span.quiet { (tr(m::ACCESSES_PERSON_HELP)) }
                    input name="person" value=(person) required maxlength="80" autocomplete="off" spellcheck="false";
                }
                div { button { (tr(m::ACCESSES_SHOW)) } }
            }
        }
    }
}

/// Fetches one page of a person's access history.
async fn find(
    console: &Console,
    reader: &Reader,
    params: &FormData,
) -> Result<AccessHistoryResponse, FetchError> {
    let key = reader.write(|| person_key(params.get("person"))).map_err(FetchError::Malformed)?;
    let page = unhex(params.get("page")).unwrap_or_default();
    with_timeout(console.client.access_history(key, PAGE_SIZE, page.into(), ReadOptions::default())).await
}

/// Renders one page of a person's access history.
fn accesses(found: &AccessHistoryResponse, params: &FormData, names: &Names) -> Markup {
    html! {
        (incomplete(&found.coverage))
        section.card {
            h2 { (tr(m::ACCESSES_TITLE)) }
            @if found.accesses.is_empty() {
                p { (tr(m::ACCESSES_NONE)) }
            } @else {
                (access_table(&found.accesses, names))
            }
            @if !found.next_page.is_empty() {
                form method="post" action=(PERSON) {
                    (hidden("person", params.get("person"))) (hidden("page", &hex(&found.next_page)))
                    button.second { (tr(m::ACCESSES_OLDER)) }
                }
            }
        }
    }
}

/// Warns about nodes whose audit logs could not be searched completely, and says which records were deleted and which
/// writes have none.
pub fn incomplete(coverage: &[LogCoverage]) -> Markup {
    let gaps = gaps(coverage);
    html! {
        @if !gaps.is_empty() {
            div.finding.warning {
                (tr(m::ACCESSES_INCOMPLETE))
                ul { @for gap in gaps { li { (gap) } } }
            }
        }
        @for note in deleted(coverage).into_iter().chain(unrecorded(coverage)) { p.quiet.small { (note) } }
    }
}

fn access_table(accesses: &[AccessRecord], names: &Names) -> Markup {
    html! {
        (table(tr(m::ACCESSES_TITLE), "words", headings("", &[TIME, m::COLUMN_WHO, m::HISTORY_OFFICER, m::COLUMN_WHAT_FOR, m::COLUMN_WHAT_WAS_SEEN, m::ACCESSES_PROOF]), html! {
            @for access in accesses { (access_row(access, names)) }
        }))
        p.quiet.small {
            (tr(m::ACCESSES_PROOF_HINT))
        }
    }
}

fn access_row(access: &AccessRecord, names: &Names) -> Markup {
    let words = AccessInWords::of(access, names);
    let purpose = if words.purpose.is_empty() { localize(m::ACCESSES_NO_PURPOSE) } else { words.purpose };
    let case = access.context.as_ref().map(|context| context.case_id.as_str()).filter(|id| !id.is_empty());
    let case = case.map(|number| localize(m::AccessesCase { number })).unwrap_or_default();
    let grounds = [words.basis, words.procedure, case];
    let grounds: Vec<_> = grounds.into_iter().filter(|part| !part.is_empty()).collect();
    html! {
        tr {
            td.time { (words.time) }
            td { (words.who) }
            td { @if let Some(context) = &access.context { (dancu_ui::officer::label(context)) } }
            td { (purpose) div.quiet.small { (grounds.join(" · ")) } }
            td .bad[access.code != 0] {
                (words.what)
                @if let Some(withheld) = words.withheld { div { span.badge.warning { (withheld) } } }
            }
            td { code { "dancu audit prove " (log_name(access.node_id)) "/" (access.position) } }
        }
    }
}

/// How long the user waits for the count. Counting reads the audit trail page by page, so it may not finish for a long period.
const TIMEOUT: Duration = Duration::from_secs(6);

/// Maximum number of rows in the usage table.
const MAX_ROWS: usize = 200;

/// Maximum number of agencies that the form suggests.
const MAX_SUGGESTIONS: usize = 300;

/// The form for the agency and the period, which defaults to the last seven days.
fn period_form(params: &FormData, names: &Names) -> Markup {
    let today = time::day(now_ms());
    let or = |field: &str, day: u64| match params.get(field) {
        "" => time::date(day),
        given => given.to_owned(),
    };
    html! {
        section.card aria-labelledby="of-agency" {
            h2 #of-agency { (tr(m::USAGE_FORM_TITLE)) }
            form.fields method="get" action="/accesses" {
                label {
                    (tr(m::USAGE_AGENCY))
                    span.quiet { (tr(m::USAGE_AGENCY_HELP)) }
                    input name="agency" value=(params.get("agency")) maxlength="35" list="agencies" autocomplete="off";
                    datalist #agencies {
                        @for (id, name) in names.agencies().take(MAX_SUGGESTIONS) {
                            option value=(id) { (name.chars().take(60).collect::<String>()) }
                        }
                    }
                }
                label { (tr(m::USAGE_FROM)) input type="date" name="from" value=(or("from", today.saturating_sub(6))) required; }
                label { (tr(m::USAGE_UNTIL)) input type="date" name="until" value=(or("until", today)) required; }
                div { button { (tr(m::USAGE_COUNT)) } }
            }
        }
    }
}

/// Counts the calls, if the form was submitted.
async fn count(
    console: &Console,
    reader: &Reader,
    names: &Names,
    params: &FormData,
) -> Result<Option<Uses>, FetchError> {
    let (from, until) = (params.get("from"), params.get("until"));
    if from.is_empty() && until.is_empty() {
        return Ok(None);
    }
    let request = QueryAccessesRequest {
        agency_id: params.get("agency").to_owned(),
        from_ms: reader.write(|| time::since(from)).map_err(FetchError::Malformed)?,
        until_ms: reader.write(|| time::until(until)).map_err(FetchError::Malformed)?,
        ..QueryAccessesRequest::default()
    };
    Ok(Some(Uses::count(&console.client, names, request, TIMEOUT).await?))
}

/// Renders the call counts.
fn usage(uses: &Uses, params: &FormData, names: &Names) -> Markup {
    if uses.ended_at_ms == Some(0) && uses.coverage.is_empty() {
        return FetchError::TimedOut.notice();
    }
    html! {
        @if let Some(ms) = uses.ended_at_ms {
            div.finding.warning { (unfinished(ms)) pre { (command(params)) } }
        }
        (incomplete(&uses.coverage))
        section.card {
            h2 { (tr(m::USAGE_TITLE)) }
            @if uses.by_use.is_empty() {
                p { (tr(m::USAGE_NONE)) }
            } @else {
                (chart(&uses.by_day))
                (use_table(uses, names))
            }
        }
    }
}

/// Explains why the count stopped early. `oldest_ms` is 0 if the search had found nothing by then.
fn unfinished(oldest_ms: u64) -> String {
    match oldest_ms {
        0 => localize(m::USAGE_SEARCH_UNFINISHED),
        ms => localize(m::UsageCountUnfinished { time: time::local(ms) }),
    }
}

/// The equivalent `dancu audit usage` command.
fn command(params: &FormData) -> String {
    let agency = match params.get("agency") {
        "" => String::new(),
        id => format!(" --by-agency {}", shell_word(id)),
    };
    format!("dancu audit usage --from {} --until {}{agency}", params.get("from"), params.get("until"))
}

fn use_table(uses: &Uses, names: &Names) -> Markup {
    let mut rows: Vec<(&Use, &Counts)> = uses.by_use.iter().collect();
    rows.sort_by_key(|(_, counts)| std::cmp::Reverse(counts.calls));
    let further = rows.len().saturating_sub(MAX_ROWS);
    let headings = html! {
        (headings("", &[m::COLUMN_WHO, m::COLUMN_PROCEDURE, m::USAGE_METHOD]))
        (headings("number", &[m::USAGE_CALLS, m::COLUMN_REFUSED, m::USAGE_MISMATCHES, m::COLUMN_PEOPLE]))
    };
    html! {
        (table(tr(m::USAGE_TITLE), "words", headings, html! {
            @for (of, counts) in rows.into_iter().take(MAX_ROWS) {
                tr {
                    th scope="row" { (of.caller) }
                    td { (names.procedure(&of.procedure)) }
                    td { code { (of.method) } }
                    @for number in [counts.calls, counts.refused, counts.mismatches, counts.people] {
                        td.number { (grouped(number)) }
                    }
                }
            }
        }))
        @if further > 0 { p.quiet { (localize(m::UsageMore { count: further })) } }
    }
}

/// Maximum number of days in the chart. For a longer period, the latest days are shown.
const MAX_DAYS: u64 = 92;

/// Maximum number of date labels below the chart.
const MAX_DATE_LABELS: usize = 6;

/// A column chart of served and refused calls per day. Empty for a single day.
pub fn chart(by_day: &BTreeMap<u64, Counts>) -> Markup {
    let days = by_day.first_key_value().zip(by_day.last_key_value());
    let Some((first, last)) = days.map(|((first, _), (last, _))| (*first, *last)) else { return html! {} };
    if first == last {
        return html! {};
    }
    let days: Vec<u64> = (first.max((last + 1).saturating_sub(MAX_DAYS))..=last).collect();
    let values = |of: fn(&Counts) -> u64| {
        let value = |day| i64::try_from(by_day.get(day).map_or(0, of)).ok();
        days.iter().map(value).collect()
    };
    let series = [
        Series {
            name: tr(m::USAGE_ANSWERED),
            values: values(|counts| counts.calls.saturating_sub(counts.refused)),
        },
        Series { name: tr(m::COLUMN_REFUSED), values: values(|counts| counts.refused) },
    ];
    let label = localize(m::UsageChartDescription { from: date(first), to: date(last) });
    columns(&label, &ticks(&days), &series)
}

/// Labels a few evenly spaced days, avoiding the edges, where a label would be clipped.
fn ticks(days: &[u64]) -> Vec<Tick> {
    let step = days.len().div_ceil(MAX_DATE_LABELS);
    let has_date = |place: usize| place % step == step / 2 && place + step / 2 < days.len();
    let tick = |(place, day): (usize, &u64)| {
        let long = date(*day);
        let short = if has_date(place) { long.chars().skip("2026-".len()).collect() } else { String::new() };
        Tick { short, below: String::new(), long }
    };
    days.iter().enumerate().map(tick).collect()
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{LegalBasis, RequestContext};
    use dancu_ui::language::{Language, within};

    use super::*;

    const HOSTILE: &str = "<script>alert(\"1\")</script>";

    fn access(position: u64) -> AccessRecord {
        let context = RequestContext {
            agency_id: HOSTILE.to_owned(),
            purpose: HOSTILE.to_owned(),
            legal_basis: LegalBasis::Law.into(),
            procedure_code: HOSTILE.to_owned(),
            ..RequestContext::default()
        };
        AccessRecord {
            node_id: 3,
            position,
            time_ms: 1_769_792_407_000,
            method: "PopulationRegistry/ReadPerson".to_owned(),
            context: Some(context),
            ..AccessRecord::default()
        }
    }

    fn shown_accesses(found: &AccessHistoryResponse) -> String {
        let params = FormData::read(b"person=uid%3D7%22%3E%3Cb%3E");
        accesses(found, &params, &Names::built_in()).into_string()
    }

    #[test]
    fn caller_strings_are_escaped_and_the_page_is_small() {
        let accesses = (0..u64::from(PAGE_SIZE)).map(access).collect();
        let page = AccessHistoryResponse {
            accesses,
            next_page: vec![1, 255].into(),
            ..AccessHistoryResponse::default()
        };
        let shown = shown_accesses(&page);
        assert!(!shown.contains("<script") && !shown.contains("<b>") && shown.contains("&lt;script&gt;"));
        assert!(shown.contains("dancu audit prove 3/99") && shown.contains("value=\"01ff\""));
        assert!(shown.len() < 200_000, "{} bytes", shown.len());
    }

    #[test]
    fn officer_is_shown_for_served_and_refused_accesses() {
        for (officer, code, expected) in [
            ("Bình", 0, "<td>Bình (stated)</td>"),
            ("Hoa", 7, "<td>Hoa (stated)</td>"),
            ("<i>", 0, "<td>&quot;&lt;i&gt;&quot; (stated)</td>"),
        ] {
            let context = RequestContext {
                officer_id: officer.to_owned(),
                case_id: "K1".into(),
                ..RequestContext::default()
            };
            let access = AccessRecord { context: Some(context), code, ..access(1) };
            let shown = access_table(&[access], &Names::built_in()).into_string();
            assert!(shown.contains(expected) && shown.contains(">officer</th>"), "{shown}");
            assert!(shown.contains("case K1"), "{shown}");
        }
    }

    #[test]
    fn missing_node_and_empty_list_are_said_in_both_languages() {
        let unreached = LogCoverage { node_id: 4, name: "province-1".into(), ..LogCoverage::default() };
        let page = || AccessHistoryResponse {
            coverage: vec![unreached.clone()],
            ..AccessHistoryResponse::default()
        };
        let english = shown_accesses(&page());
        assert!(english.contains("of node province-1 only the first 0 records were searched"), "{english}");
        assert!(english.contains("No access to this person is recorded."));
        let vietnamese = within(Language::Vi, || shown_accesses(&page()));
        assert!(vietnamese.contains("province-1") && !vietnamese.contains("node"), "{vietnamese}");
        let malformed = || FetchError::Malformed(person_key("x").unwrap_err()).notice();
        assert!(malformed().into_string().contains("12 digits"));
        assert!(!within(Language::Vi, malformed).into_string().contains("digits"));
    }

    fn uses(count: usize) -> Uses {
        let one = |number: usize| {
            let of = Use {
                caller: format!("<i>{number}</i>"),
                procedure: "1.001612".to_owned(),
                method: "Verification/Verify".to_owned(),
            };
            (of, Counts { calls: number as u64, ..Counts::default() })
        };
        Uses { by_use: (0..count).map(one).collect(), ..Uses::default() }
    }

    fn shown(uses: &Uses) -> String {
        let params = FormData::read(b"agency=it%27s&from=2026-01-01&until=2026-01-31");
        usage(uses, &params, &Names::built_in()).into_string()
    }

    #[test]
    fn busiest_rows_come_first_and_a_page_is_small() {
        let shown = shown(&uses(5_000));
        assert!(shown.contains("&lt;i&gt;4999&lt;/i&gt;") && !shown.contains("<i>"));
        assert!(!shown.contains("&lt;i&gt;4799&lt;") && shown.contains("4800 further rows"));
        assert!(shown.len() < 200_000, "{} bytes", shown.len());
    }

    #[test]
    fn unfinished_count_names_the_command_that_finishes_it() {
        let early = || Uses { ended_at_ms: Some(1_769_792_407_000), ..uses(1) };
        let english = shown(&early());
        assert!(english.contains("since 2026-01-31 00:00:07"), "{english}");
        assert!(english.contains("--until 2026-01-31 --by-agency &quot;it's&quot;"), "{english}");
        let vietnamese = within(Language::Vi, || shown(&early()));
        assert!(
            !vietnamese.contains("There are") && vietnamese.contains("dancu audit usage"),
            "{vietnamese}"
        );
        let silent = Uses { ended_at_ms: Some(0), ..Uses::default() };
        assert!(shown(&silent).contains("No node responded in time."));
    }

    #[test]
    fn chart_has_a_bar_for_each_day_even_without_calls() {
        let counts = |calls, refused| Counts { calls, refused, ..Counts::default() };
        let shown = chart(&[(20_000, counts(10, 5)), (20_003, counts(4, 0))].into()).into_string();
        assert_eq!(shown.matches("<rect").count(), 2 * 4, "{shown}");
        assert!(
            shown.contains("answered, 2024-10-04: 5") && shown.contains("refused, 2024-10-07: 0"),
            "{shown}"
        );
        let long = chart(&[(0, counts(1, 0)), (20_000, counts(1, 0))].into()).into_string();
        assert_eq!(long.matches("<rect").count() as u64, 2 * MAX_DAYS);
        assert!(chart(&[(7, counts(1, 0))].into()).into_string().is_empty());
        assert!(chart(&BTreeMap::new()).into_string().is_empty());
    }

    #[test]
    fn few_days_have_dates_below_them() {
        for count in 2..=MAX_DAYS {
            let dates =
                ticks(&(0..count).collect::<Vec<_>>()).iter().filter(|tick| !tick.short.is_empty()).count();
            assert!((1..=MAX_DATE_LABELS).contains(&dates), "{dates} dates for {count} days");
        }
    }
}
