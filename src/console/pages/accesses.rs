//! Who has seen whose data: the accesses to one person, and the calls of a period by agency, procedure and day.
//!
//! The accesses to a person are shown as an auditor tells them to that person: names instead of codes, and a proof of each. The person
//! is in the body of a form, because addresses stay in the history of the browser.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use dancu_proto::registry::{
    AccessHistoryResponse, AccessRecord, LogCoverage, QueryAccessesRequest, ReadOptions,
};
use dancu_runtime::machine::now_ms;
use dancu_sha256::{hex, unhex};
use dancu_ui::audit::usage::{Counts, Use, Uses};
use dancu_ui::audit::words::AccessInWords;
use dancu_ui::audit::{Names, gaps};
use dancu_ui::language::{fill, tr};
use dancu_ui::output::{grouped, shell_word};
use dancu_ui::time::{self, TIME, date};
use maud::{Markup, html};

use super::entries::{Entries, hidden};
use super::problem::{Missing, soon};
use super::{headings, table};
use crate::chart::{Series, Tick, columns};
use crate::frame::{Content, Reader, Tab};
use crate::{Console, Role};

/// Its place in the menu.
pub const TAB: Tab = Tab { path: "/accesses", name: "Accesses", reader: Role::Auditor };

pub fn routes() -> Router<Arc<Console>> {
    Router::new().route(TAB.path, get(show).post(show_person))
}

async fn show(State(console): State<Arc<Console>>, reader: Reader, asked: Entries) -> Response {
    let names = names(&console).await;
    let counted = count(&console, &names, &asked).await;
    console.page(&reader, Some(TAB), || {
        content(
            &console,
            html! {
                div.cards.wide { (person_form("")) (period_form(&asked, &names)) }
                @match counted {
                    Ok(None) => {},
                    Ok(Some(uses)) => { (usage(&uses, &asked, &names)) },
                    Err(why) => { (why.notice()) },
                }
            },
        )
    })
}

async fn show_person(State(console): State<Arc<Console>>, reader: Reader, asked: Entries) -> Response {
    let (names, found) = tokio::join!(names(&console), find(&console, &asked));
    console.page(&reader, Some(TAB), || {
        let found = found.map_or_else(Missing::notice, |found| accesses(&found, &asked, &names));
        content(&console, html! { (person_form(asked.get("person"))) (found) })
    })
}

fn content(console: &Console, body: Markup) -> Content {
    let body = if console.roles.auditor { body } else { without_certificate() };
    Content::new(tr(TAB.name), body)
}

fn without_certificate() -> Markup {
    html! {
        p.finding.warning {
            (tr("Only auditors read the audit trail. Start the console with an auditor's certificate:"))
            " " code { "--auditor-tls" } " " (tr("or")) " " code { "DANCU_AUDITOR_TLS" } "."
        }
    }
}

/// The names of agencies and procedures, if an operator's certificate is there to read them.
async fn names(console: &Console) -> Names {
    if !console.roles.operator {
        return Names::built_in();
    }
    soon(console.client.read_policies()).await.map_or_else(|_| Names::built_in(), |known| Names::of(&known))
}

/// Accesses on a page.
const PAGE: u32 = 100;

fn person_form(person: &str) -> Markup {
    html! {
        section.card aria-labelledby="of-person" {
            h2 #of-person { (tr("Who has seen a person's data?")) }
            form.fields method="post" action="/accesses" {
                label {
                    (tr("Person"))
                    span.quiet { (tr("personal id, CMND number or uid=NUMBER")) }
                    input name="person" value=(person) required maxlength="80" autocomplete="off" spellcheck="false";
                }
                div { button { (tr("Show the accesses")) } }
            }
        }
    }
}

/// Asks for a page of accesses.
async fn find(console: &Console, asked: &Entries) -> Result<AccessHistoryResponse, Missing> {
    let key = asked.get("person").parse().map_err(Missing::Malformed)?;
    let page = unhex(asked.get("page")).unwrap_or_default();
    soon(console.client.access_history(key, PAGE, page.into(), ReadOptions::default())).await
}

/// The answer.
fn accesses(found: &AccessHistoryResponse, asked: &Entries, names: &Names) -> Markup {
    html! {
        (incomplete(&found.coverage))
        section.card {
            h2 { (tr("Accesses, newest first")) }
            @if found.accesses.is_empty() {
                p { (tr("No access to this person is recorded.")) }
            } @else {
                (access_table(&found.accesses, names))
            }
            @if !found.next_page.is_empty() {
                form method="post" action="/accesses" {
                    (hidden("person", asked.get("person"))) (hidden("page", &hex(&found.next_page)))
                    button.second { (tr("Older accesses")) }
                }
            }
        }
    }
}

/// Says which nodes could not tell everything.
pub fn incomplete(coverage: &[LogCoverage]) -> Markup {
    let gaps = gaps(coverage);
    html! {
        @if !gaps.is_empty() {
            div.finding.warning {
                (tr("This list may be incomplete. Nodes that did not answer are asked again the next time:"))
                ul { @for gap in gaps { li { (gap) } } }
            }
        }
    }
}

fn access_table(accesses: &[AccessRecord], names: &Names) -> Markup {
    html! {
        (table(tr("Accesses, newest first"), "words", headings("", &[TIME, "who", "what for", "what was seen", "proof"]), html! {
            @for access in accesses { (access_row(access, names)) }
        }))
        p.quiet.small {
            (tr("The command in the last column proves that the access is in the log that its node has signed."))
        }
    }
}

fn access_row(access: &AccessRecord, names: &Names) -> Markup {
    let words = AccessInWords::of(access, names);
    let purpose = if words.purpose.is_empty() { tr("no purpose stated").to_owned() } else { words.purpose };
    let grounds = [words.basis, words.procedure];
    let grounds: Vec<_> = grounds.into_iter().filter(|part| !part.is_empty()).collect();
    html! {
        tr {
            td.time { (words.time) }
            td { (words.who) }
            td { (purpose) div.quiet.small { (grounds.join(" · ")) } }
            td .bad[access.code != 0] {
                (words.what)
                @if let Some(withheld) = words.withheld { div { span.badge.warning { (withheld) } } }
            }
            td { code { "dancu audit prove " (access.node_id) "/" (access.position) } }
        }
    }
}

/// How long a reader waits for the count. It reads page by page, so a long period is not counted to its end.
const TIMEOUT: Duration = Duration::from_secs(6);

/// The most rows of the table.
const ROWS: usize = 200;

/// The most agencies that the form proposes.
const PROPOSED: usize = 300;

/// The form with agency and period; at first the last seven days.
fn period_form(asked: &Entries, names: &Names) -> Markup {
    let today = time::day(now_ms());
    let or = |field: &str, day: u64| match asked.get(field) {
        "" => time::date(day),
        given => given.to_owned(),
    };
    html! {
        section.card aria-labelledby="of-agency" {
            h2 #of-agency { (tr("How often did agencies ask?")) }
            form.fields method="get" action="/accesses" {
                label {
                    (tr("Agency"))
                    span.quiet { (tr("its id; empty for all")) }
                    input name="agency" value=(asked.get("agency")) maxlength="35" list="agencies" autocomplete="off";
                    datalist #agencies {
                        @for (id, name) in names.agencies().take(PROPOSED) {
                            option value=(id) { (name.chars().take(60).collect::<String>()) }
                        }
                    }
                }
                label { (tr("From")) input type="date" name="from" value=(or("from", today.saturating_sub(6))) required; }
                label { (tr("Until")) input type="date" name="until" value=(or("until", today)) required; }
                div { button { (tr("Count")) } }
            }
        }
    }
}

/// Counts the calls, if the form was sent.
async fn count(console: &Console, names: &Names, asked: &Entries) -> Result<Option<Uses>, Missing> {
    let (from, until) = (asked.get("from"), asked.get("until"));
    if from.is_empty() && until.is_empty() {
        return Ok(None);
    }
    let request = QueryAccessesRequest {
        agency_id: asked.get("agency").to_owned(),
        from_ms: time::since(from).map_err(Missing::Malformed)?,
        until_ms: time::until(until).map_err(Missing::Malformed)?,
        ..QueryAccessesRequest::default()
    };
    Ok(Some(Uses::count(&console.client, names, request, TIMEOUT).await?))
}

/// The answer.
fn usage(uses: &Uses, asked: &Entries, names: &Names) -> Markup {
    if uses.ended_at_ms == Some(0) && uses.coverage.is_empty() {
        return Missing::Late.notice();
    }
    html! {
        @if let Some(ms) = uses.ended_at_ms {
            div.finding.warning { (unfinished(ms)) pre { (command(asked)) } }
        }
        (incomplete(&uses.coverage))
        section.card {
            h2 { (tr("Calls by agency, procedure and method")) }
            @if uses.by_use.is_empty() {
                p { (tr("Nobody asked in this period.")) }
            } @else {
                (chart(&uses.by_day))
                (use_table(uses, names))
            }
        }
    }
}

/// Why the count ended early. `oldest_ms` is 0 if the search has found nothing until then.
fn unfinished(oldest_ms: u64) -> String {
    match oldest_ms {
        0 => tr("There are too many calls to search all of them here. This command searches them all:")
            .to_owned(),
        ms => {
            let text = "There are too many calls to count all of them here. These are the newest, since {}. This command counts them all:";
            fill(text, &[&time::local(ms)])
        }
    }
}

/// The command that counts the same.
fn command(asked: &Entries) -> String {
    let agency = match asked.get("agency") {
        "" => String::new(),
        id => format!(" --by-agency {}", shell_word(id)),
    };
    format!("dancu audit usage --from {} --until {}{agency}", asked.get("from"), asked.get("until"))
}

fn use_table(uses: &Uses, names: &Names) -> Markup {
    let mut rows: Vec<(&Use, &Counts)> = uses.by_use.iter().collect();
    rows.sort_by_key(|(_, counts)| std::cmp::Reverse(counts.calls));
    let further = rows.len().saturating_sub(ROWS);
    let headings = html! {
        (headings("", &["who", "procedure", "method"]))
        (headings("number", &["calls", "refused", "mismatches", "people"]))
    };
    html! {
        (table(tr("Calls by agency, procedure and method"), "words", headings, html! {
            @for (of, counts) in rows.into_iter().take(ROWS) {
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
        @if further > 0 { p.quiet { (fill("{} further rows with fewer calls are not shown.", &[&further])) } }
    }
}

/// The most days in a chart; later ones are shown.
const DAYS: u64 = 92;

/// The most days with their date below the chart.
const DATES: usize = 6;

/// Columns of answered and refused calls. Nothing for a single day.
pub fn chart(by_day: &BTreeMap<u64, Counts>) -> Markup {
    let days = by_day.first_key_value().zip(by_day.last_key_value());
    let Some((first, last)) = days.map(|((first, _), (last, _))| (*first, *last)) else { return html! {} };
    if first == last {
        return html! {};
    }
    let days: Vec<u64> = (first.max((last + 1).saturating_sub(DAYS))..=last).collect();
    let values = |of: fn(&Counts) -> u64| {
        let value = |day| i64::try_from(by_day.get(day).map_or(0, of)).ok();
        days.iter().map(value).collect()
    };
    let series = [
        Series { name: "answered", values: values(|counts| counts.calls.saturating_sub(counts.refused)) },
        Series { name: "refused", values: values(|counts| counts.refused) },
    ];
    let label = fill("calls by day, {} to {}", &[&date(first), &date(last)]);
    columns(&label, &ticks(&days), &series)
}

/// A few dates at equal distances, none of them at the edge, where it would be cut.
fn ticks(days: &[u64]) -> Vec<Tick> {
    let step = days.len().div_ceil(DATES);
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
    use dancu_proto::registry::{LegalBasis, PersonKey, RequestContext};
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
        let asked = Entries::read(b"person=uid%3D7%22%3E%3Cb%3E");
        accesses(found, &asked, &Names::built_in()).into_string()
    }

    #[test]
    fn texts_of_callers_stay_texts_and_a_page_is_small() {
        let accesses = (0..u64::from(PAGE)).map(access).collect();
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
        let malformed = || Missing::Malformed("x".parse::<PersonKey>().unwrap_err()).notice();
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
        let asked = Entries::read(b"agency=it%27s&from=2026-01-01&until=2026-01-31");
        usage(uses, &asked, &Names::built_in()).into_string()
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
        assert!(shown(&silent).contains("No node answered in time."));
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
        assert_eq!(long.matches("<rect").count() as u64, 2 * DAYS);
        assert!(chart(&[(7, counts(1, 0))].into()).into_string().is_empty());
        assert!(chart(&BTreeMap::new()).into_string().is_empty());
    }

    #[test]
    fn few_days_have_dates_below_them() {
        for count in 2..=DAYS {
            let dates =
                ticks(&(0..count).collect::<Vec<_>>()).iter().filter(|tick| !tick.short.is_empty()).count();
            assert!((1..=DATES).contains(&dates), "{dates} dates for {count} days");
        }
    }
}
