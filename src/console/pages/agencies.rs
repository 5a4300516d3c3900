//! The agencies page. For each agency, it shows the permissions, the change feeds, the calls that the registry refused, and
//! whether an operator has suspended the agency's access.
//!
//! The table lists agencies with unusually many refused calls first, then suspended agencies. Nodes keep no per-agency counter of
//! refused calls, so the page counts them in the audit trail. These counts therefore require an auditor's certificate.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use dancu_domain::text;
use dancu_proto::registry::{
    AccessRecord, Agency, ErrorReason, Feed, QueryAccessesRequest, ReadPoliciesResponse,
};
use dancu_runtime::machine::now_ms;
use dancu_ui::audit::Names;
use dancu_ui::audit::words::agency_of;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{grouped, shell_word};
use dancu_ui::policy::{policies_of, words};
use dancu_ui::time;
use dancu_ui::words::in_words;
use maud::{Markup, html};

use super::entries::FormData;
use super::problem::{FetchError, with_timeout};
use super::{headings, listed, table};
use crate::frame::{Content, Reader, Tab};
use crate::{Console, Role, m};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/agencies", name: m::TAB_AGENCIES, reader: Role::Operator };

pub fn routes() -> Router<Arc<Console>> {
    Router::new().route(TAB.path, get(show))
}

/// The data fetched from the cluster for this page.
struct AgencyData {
    register: ReadPoliciesResponse,
    feeds: Result<Vec<Feed>, FetchError>,
    /// `None` without an auditor's certificate.
    refusals: Option<Result<Refusals, FetchError>>,
}

impl AgencyData {
    /// The refusals, if they could be fetched.
    fn refusals(&self) -> Option<&Refusals> {
        self.refusals.as_ref()?.as_ref().ok()
    }

    /// An agency's feeds; none if the feeds could not be fetched.
    fn feeds_of<'a>(&'a self, agency_id: &'a str) -> impl Iterator<Item = &'a Feed> {
        self.feeds.iter().flatten().filter(move |feed| feed.agency_id == agency_id)
    }
}

async fn show(State(console): State<Arc<Console>>, reader: Reader, asked: FormData) -> Response {
    let client = &console.client;
    let (register, feeds, refusals) = tokio::join!(
        with_timeout(client.read_policies()),
        with_timeout(client.list_feeds()),
        Refusals::newest(&console)
    );
    let feeds = feeds.map(|all| all.feeds.into_iter().filter_map(|status| status.feed).collect());
    console.page(&reader, Some(TAB), || match register {
        Err(why) => Content::new(tr(TAB.name), why.notice()),
        Ok(register) => content(&AgencyData { register, feeds, refusals }, &asked),
    })
}

fn content(known: &AgencyData, asked: &FormData) -> Content {
    let named = known.register.agencies.iter().find(|agency| agency.agency_id == asked.get("agency"));
    match (named, asked.get("agency")) {
        (Some(agency), _) => Content::new(display_name(agency), details(agency, known)),
        (None, "") => Content::new(tr(TAB.name), all(known, asked.get("filter"))),
        (None, _) => {
            let unknown = html! { p.finding.bad { (tr(m::AGENCIES_UNKNOWN_ID)) } (all(known, "")) };
            Content::new(tr(TAB.name), unknown)
        }
    }
}

/// Maximum number of table rows. The user finds other agencies with the filter.
const MAX_ROWS: usize = 100;

/// Maximum number of characters of a string in the table.
const MAX_CELL_CHARS: usize = 90;

/// Renders the table of the agencies that match a filter.
fn all(known: &AgencyData, filter: &str) -> Markup {
    let all = &known.register.agencies;
    let wanted = text::folded(filter);
    let matches = |agency: &&Agency| {
        let names = [&agency.agency_id, &agency.name].into_iter().chain(&agency.policies);
        wanted.is_empty() || names.into_iter().any(|name| text::folded(name).contains(&wanted))
    };
    let mut found: Vec<(bool, &Agency)> =
        all.iter().filter(matches).map(|agency| (is_unusual(known, agency), agency)).collect();
    found.sort_by_key(|(unusual, agency)| (Reverse(*unusual), Reverse(agency.suspended), &agency.agency_id));
    let suspended = all.iter().filter(|agency| agency.suspended).count();
    let further = found.len().saturating_sub(MAX_ROWS);
    html! {
        (notices(known))
        section.card {
            h2 { (localize(m::AgenciesCount { count: all.len(), suspended })) }
            form.fields method="get" action="/agencies" {
                label {
                    (tr(m::AGENCIES_SEARCH))
                    span.quiet { (tr(m::AGENCIES_SEARCH_HELP)) }
                    input name="filter" type="search" value=(filter) maxlength="100";
                }
                div { button.second { (tr(m::AGENCIES_SEARCH)) } }
            }
            @if found.is_empty() { p { (tr(m::AGENCIES_NO_MATCH)) } } @else { (agency_table(known, &found)) }
            @if further > 0 { p.quiet { (localize(m::AgenciesMore { count: further })) } }
        }
    }
}

fn is_unusual(known: &AgencyData, agency: &Agency) -> bool {
    let agencies = known.register.agencies.len();
    known.refusals().is_some_and(|refusals| refusals.are_unusual(&agency.agency_id, agencies))
}

/// Notices about the period that the refusal counts cover, and about data that could not be fetched.
fn notices(known: &AgencyData) -> Markup {
    html! {
        @match &known.refusals {
            None => p.quiet {
                (tr(m::AGENCIES_REFUSALS_NEED_AUDITOR))
                " " code { "dancu audit find --refused" }
            },
            Some(Err(_)) => p.finding.warning { (tr(m::AGENCIES_REFUSALS_UNAVAILABLE)) },
            Some(Ok(Refusals { since_ms: 0, .. })) => p.finding.good { (tr(m::AGENCIES_NO_REFUSALS)) },
            Some(Ok(refusals)) => p.quiet { (localize(m::AgenciesRefusalsSince { time: time::local(refusals.since_ms) })) },
        }
        @if known.feeds.is_err() {
            p.finding.warning { (tr(m::AGENCIES_FEEDS_UNAVAILABLE)) }
        }
    }
}

fn agency_table(known: &AgencyData, agencies: &[(bool, &Agency)]) -> Markup {
    let refusals = known.refusals();
    let headings = html! {
        (headings("", &[m::COLUMN_AGENCY, m::AGENCIES_PURPOSES, m::AGENCIES_PROVINCES]))
        (headings("number", if refusals.is_some() { &[m::AGENCIES_FEEDS, m::COLUMN_REFUSED] } else { &[m::AGENCIES_FEEDS] }))
        (headings("", &[m::AGENCIES_STATE]))
    };
    let rows = html! {
        @for (unusual, agency) in agencies.iter().take(MAX_ROWS) {
            @let id = &agency.agency_id;
            tr {
                th scope="row" { (link(agency)) @if !agency.name.is_empty() { div.quiet.small { (id) } } }
                td { (purposes(known, agency)) }
                td { (provinces(agency)) }
                td.number { (known.feeds_of(id).count()) }
                @if let Some(refusals) = refusals { td.number { (grouped(refusals.of_agency(id).all)) } }
                td { (state(refusals.filter(|_| *unusual), agency)) }
            }
        }
    };
    table(tr(m::TAB_AGENCIES), "words", headings, rows)
}

fn link(agency: &Agency) -> Markup {
    let id: String = form_urlencoded::byte_serialize(agency.agency_id.as_bytes()).collect();
    html! { a href={ "/agencies?agency=" (id) } { (truncated(display_name(agency))) } }
}

/// The name of an agency, or else its id.
fn display_name(agency: &Agency) -> &str {
    if agency.name.is_empty() { &agency.agency_id } else { &agency.name }
}

fn purposes(known: &AgencyData, agency: &Agency) -> String {
    let mut all: Vec<String> =
        policies_of(agency, &known.register).flat_map(|policy| policy.purposes.clone()).collect();
    all.sort_unstable();
    all.dedup();
    truncated(&words::purposes(&all))
}

fn provinces(agency: &Agency) -> String {
    if agency.provinces.is_empty() {
        localize(m::VALUE_ALL)
    } else {
        truncated(&words::provinces(&agency.provinces))
    }
}

/// Badges that show why an agency needs attention; empty for most agencies.
fn state(unusual: Option<&Refusals>, agency: &Agency) -> Markup {
    html! {
        @if let Some(refusals) = unusual {
            @let guesses = refusals.of_agency(&agency.agency_id).guesses > 0;
            span.badge.bad { (tr(if guesses { m::AGENCIES_MANY_GUESSES } else { m::AGENCIES_MANY_REFUSALS })) } " "
        }
        @if agency.suspended {
            span.badge.warning { (tr(m::AGENCIES_SUSPENDED)) } div.quiet.small { (truncated(&agency.suspended_because)) }
        }
    }
}

/// Truncates a long string with an ellipsis.
fn truncated(text: &str) -> String {
    if text.chars().count() <= MAX_CELL_CHARS {
        return text.to_owned();
    }
    text.chars().take(MAX_CELL_CHARS - 1).chain(['…']).collect()
}

/// Renders the details of one agency.
fn details(agency: &Agency, known: &AgencyData) -> Markup {
    let names = Names::of(&known.register);
    let id = shell_word(&agency.agency_id);
    html! {
        p { a href="/agencies" { (tr(m::AGENCY_BACK)) } " · " (tr(m::AGENCY_ID)) " " code { (agency.agency_id) } }
        @if agency.suspended {
            div.finding.warning {
                (localize(m::AgencySuspended { reason: &agency.suspended_because }))
                pre { "dancu policy resume " (id) }
            }
        }
        div.cards.wide {
            section.card { h2 { (tr(m::AGENCY_LIMITS)) } (listed(words::limits(agency))) }
            section.card { h2 { (tr(m::AGENCY_CALLS)) } (calls(agency, known, &id)) }
        }
        section.card {
            h2 { (tr(m::AGENCY_LICENCES)) }
            @if agency.policies.is_empty() { p { (tr(m::AGENCY_NO_LICENCE)) } }
            @for policy in policies_of(agency, &known.register) {
                h3 { (policy.name) }
                (listed(words::policy(policy, &names)))
            }
        }
        section.card { h2 { (tr(m::FEEDS_TITLE)) } (feeds(agency, known)) }
        @if !agency.suspended {
            section.card {
                h2 { (tr(m::AGENCY_SUSPEND)) }
                p { (tr(m::AGENCY_SUSPEND_HINT)) }
                pre { "dancu policy suspend " (id) " --because \"…\"" }
            }
        }
    }
}

fn calls(agency: &Agency, known: &AgencyData, id: &str) -> Markup {
    let today = time::day(now_ms());
    let (from, until) = (time::date(today.saturating_sub(6)), time::date(today));
    let encoded: String = form_urlencoded::byte_serialize(agency.agency_id.as_bytes()).collect();
    html! {
        @match &known.refusals {
            None => {
                p { (tr(m::AGENCY_CALLS_NEED_AUDITOR)) }
                pre { "dancu audit usage --by-agency " (id) " --from " (from) }
            }
            Some(Err(_)) => p.finding.warning { (tr(m::AGENCIES_REFUSALS_UNAVAILABLE)) },
            Some(Ok(refusals)) => {
                @let refused = refusals.of_agency(&agency.agency_id);
                p {
                    (localize(m::AgencyRefusals { count: grouped(refused.all), guesses: grouped(refused.guesses) }))
                }
                p {
                    a href={ "/accesses?agency=" (encoded) "&from=" (from) "&until=" (until) } {
                        (tr(m::AGENCY_COUNT_CALLS))
                    }
                }
            }
        }
    }
}

fn feeds(agency: &Agency, known: &AgencyData) -> Markup {
    let feeds: Vec<&Feed> = known.feeds_of(&agency.agency_id).collect();
    html! {
        @if known.feeds.is_err() {
            p.finding.warning { (tr(m::AGENCIES_FEEDS_UNAVAILABLE)) }
        } @else if feeds.is_empty() {
            p { (tr(m::AGENCY_NO_FEED)) }
        }
        @for feed in feeds {
            h3 { (feed.name) }
            (listed(feed_lines(feed)))
        }
    }
}

fn feed_lines(feed: &Feed) -> Vec<words::Line> {
    words::lines([
        (m::AGENCY_FEED_PURPOSE, feed.purpose.clone()),
        (m::AGENCY_FEED_LEGAL_BASIS, in_words(feed.legal_basis())),
        (m::AGENCIES_PROVINCES, words::provinces(&feed.provinces)),
        (m::AGENCY_FEED_FIELDS, words::some_fields(&feed.fields)),
    ])
}

/// Maximum number of refusals that are counted. They fit in one query, which matters because each query is itself recorded as an
/// access.
const MAX_REFUSALS: u32 = 500;

/// This many refusals are unusual if other agencies have far fewer.
const MANY_REFUSALS: u64 = 10;

/// This many refusals for an exhausted guess budget are always unusual.
const MANY_GUESSES: u64 = 5;

/// The refusal counts of one agency.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Refused {
    /// All refusals.
    pub all: u64,
    /// Refusals because the agency had exhausted its guess budget for a person.
    pub guesses: u64,
}

/// The most recent refusals, counted by agency.
#[derive(Debug, Default)]
pub struct Refusals {
    by_agency: BTreeMap<String, Refused>,
    /// The time of the oldest counted refusal; 0 if there are none.
    pub since_ms: u64,
}

impl Refusals {
    /// Fetches and counts the most recent refusals. Returns `None` without an auditor certificate.
    pub async fn newest(console: &Console) -> Option<Result<Self, FetchError>> {
        if !console.roles.auditor {
            return None;
        }
        let asked =
            QueryAccessesRequest { refused: true, limit: MAX_REFUSALS, ..QueryAccessesRequest::default() };
        let answer = with_timeout(console.client.query_accesses(asked)).await;
        Some(answer.map(|answer| Self::of(&answer.accesses)))
    }

    /// Counts refusals, which must be sorted newest first.
    pub fn of(accesses: &[AccessRecord]) -> Self {
        let mut refusals = Self::default();
        for access in accesses {
            let context = access.context.clone().unwrap_or_default();
            let refused = refusals.by_agency.entry(agency_of(access, &context).to_owned()).or_default();
            refused.all += 1;
            refused.guesses += u64::from(access.reason() == ErrorReason::GuessBudget);
            refusals.since_ms = access.time_ms;
        }
        refusals
    }

    pub fn of_agency(&self, id: &str) -> Refused {
        self.by_agency.get(id).copied().unwrap_or_default()
    }

    /// Whether an agency's refusals deserve attention: it often exhausted its guess budget, or it has many refusals and more than
    /// three times the average of the other agencies.
    pub fn are_unusual(&self, id: &str, agencies: usize) -> bool {
        let refused = self.of_agency(id);
        let others: u64 = self.by_agency.values().map(|refused| refused.all).sum::<u64>() - refused.all;
        let average = others / u64::try_from(agencies.saturating_sub(1).max(1)).unwrap_or(u64::MAX);
        refused.guesses >= MANY_GUESSES || (refused.all >= MANY_REFUSALS && refused.all > 3 * average)
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{Agency, ErrorReason, LegalBasis, PersonField};
    use dancu_ui::language::{Language, within};
    use dancu_ui::policy::sample;

    use super::*;

    fn refused(agency: &str, count: usize, reason: ErrorReason) -> Vec<AccessRecord> {
        let caller = format!("agency {agency}");
        vec![AccessRecord { caller, reason: reason.into(), code: 7, ..AccessRecord::default() }; count]
    }

    /// The agencies of the sample policy file, plus `others` agencies whose strings contain markup.
    fn known(others: usize) -> AgencyData {
        let sample = sample();
        let hostile = |number: usize| Agency {
            agency_id: format!("<b>'{number}"),
            name: "<script>alert(1)</script>".repeat(8),
            policies: vec!["tax".to_owned(); 32],
            suspended: number == 1,
            suspended_because: "<img src=x>".repeat(18),
            ..Agency::default()
        };
        let feed = Feed {
            name: "tax".into(),
            agency_id: "G12.01".into(),
            purpose: "tax-code".into(),
            legal_basis: LegalBasis::Law.into(),
            fields: vec![PersonField::BirthName.into()],
            ..Feed::default()
        };
        let refusals = refused("BANK01", 20, ErrorReason::GuessBudget);
        AgencyData {
            register: ReadPoliciesResponse {
                issuers: Vec::new(),
                amendments: Vec::new(),
                agencies: sample.agencies().cloned().chain((0..others).map(hostile)).collect(),
                policies: sample.policies().cloned().collect(),
                procedures: sample.procedures(),
                meta: None,
            },
            feeds: Ok(vec![feed]),
            refusals: Some(Ok(Refusals::of(&refusals))),
        }
    }

    fn shown(known: &AgencyData, query: &str) -> String {
        content(known, &FormData::read(query.as_bytes())).body.into_string()
    }

    #[test]
    fn agencies_that_need_attention_come_first() {
        let shown = shown(&known(2), "");
        let place = |text: &str| shown.find(text).unwrap_or_else(|| panic!("{text} is missing: {shown}"));
        assert!(
            place("agency=BANK01") < place(">access suspended<")
                && place(">access suspended<") < place("agency=G01")
        );
        assert!(shown.contains("many failed verifications"));
    }

    #[test]
    fn hundreds_of_hostile_agencies_fit_into_a_small_page() {
        let known = known(800);
        for query in ["", "filter=script", "agency=%3Cb%3E%271"] {
            let shown = shown(&known, query);
            assert!(
                !shown.contains("<script") && !shown.contains("<img") && !shown.contains("<b>"),
                "{query}"
            );
            assert!(shown.len() < 200_000, "{query}: {} bytes", shown.len());
        }
        let further = known.register.agencies.len() - MAX_ROWS;
        assert!(shown(&known, "").contains(&format!("{further} further agencies")));
        assert!(shown(&known, "filter=CUC+THUE").contains("Cục Thuế"), "a filter needs no diacritics");
        assert!(!shown(&known, "filter=CUC+THUE").contains("BANK01"));
    }

    #[test]
    fn agency_is_described_in_both_languages() {
        let known = known(0);
        let english = shown(&known, "agency=G12.01");
        for part in ["tax-code", "1.001612", "birth name", "dancu policy suspend G12.01", "the whole country"]
        {
            assert!(english.contains(part), "{part}: {english}");
        }
        let living = "a living person with an active record";
        assert!(!english.contains(living) && shown(&known, "agency=BANK01").contains(living));
        let vietnamese = within(Language::Vi, || shown(&known, "agency=G12.01"));
        for part in ["họ, chữ đệm và tên khai sinh", "theo luật", "toàn quốc"] {
            assert!(vietnamese.contains(part), "{part}: {vietnamese}");
        }
        assert!(!vietnamese.contains("may "), "{vietnamese}");
        assert!(shown(&known, "agency=none").contains("No agency has this id."));
    }

    #[test]
    fn unanswered_parts_are_named_and_the_rest_is_shown() {
        let known = AgencyData {
            feeds: Err(FetchError::TimedOut),
            refusals: Some(Err(FetchError::TimedOut)),
            ..known(0)
        };
        for query in ["", "agency=BANK01"] {
            let shown = shown(&known, query);
            assert!(shown.contains("BANK01") && shown.contains("did not respond"), "{shown}");
        }
        let without = AgencyData { refusals: None, ..known };
        assert!(shown(&without, "").contains("dancu audit find --refused"));
    }

    #[test]
    fn unusual_numbers_of_refusals_are_found() {
        let quota = ErrorReason::Quota;
        let all = [
            refused("A", 40, quota),
            refused("B", 9, quota),
            refused("C", 5, ErrorReason::GuessBudget),
            refused("D", 12, quota),
        ];
        let refusals = Refusals::of(&all.concat());
        assert_eq!(refusals.of_agency("C"), Refused { all: 5, guesses: 5 });
        let unusual = |agencies| ["A", "B", "C", "D", "E"].map(|id| refusals.are_unusual(id, agencies));
        assert_eq!(unusual(5), [true, false, true, false, false]);
        assert_eq!(unusual(300), [true, false, true, true, false], "compared with many that have none");
        assert!(!Refusals::default().are_unusual("A", 0));
    }
}
