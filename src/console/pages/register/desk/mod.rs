//! The desk, where a clerk starts: the change requests that wait, and what this console has recorded today.
//!
//! | file | purpose |
//! |---|---|
//! | mod.rs | the queues |
//! | request.rs | one request, and the buttons that decide it |
//! | report.rs | the form that reports a suspected error |
//! | residents.rs | the residents of a commune |

mod report;
mod request;
mod residents;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::response::Response;
use axum::routing::get;
use dancu_client::{Client, ClientError};
use dancu_domain::date::day_in_viet_nam;
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestState as State, ErrorReason, ListChangeRequestsResponse, ReadOptions,
};
use dancu_runtime::machine::now_ms;
use dancu_ui::language::{Text, localize, tr};
use dancu_ui::{requests, time, words};
use maud::{Markup, html};
use parking_lot::Mutex;

use super::context::{self, Context};
use super::people::{self, People};
use super::{PERSON, field};
use crate::frame::{Content, Tab};
use crate::pages::visits::{self, MAX_FORM_BYTES, VisitRequest};
use crate::pages::{headings, table};
use crate::{Console, Role, m};

pub use self::request::Outcome;

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/desk", name: m::TAB_DESK, reader: Role::Agency };
/// One change request.
pub const REQUEST: &str = "/desk/request";
/// The form that reports an error.
pub const REPORT: &str = "/desk/report";
/// The residents of a commune.
const RESIDENTS: &str = "/desk/residents";

/// The open requests that the desk reads. They are the oldest ones.
const OPEN: u32 = 200;
/// The rows that a queue shows. Each takes a read of the person's name.
const ROWS: usize = 12;
/// How far back the desk lists the agency's own requests.
const OWN_FOR_MS: u64 = 30 * 24 * 60 * 60 * 1000;

pub fn routes() -> Router<Arc<Console>> {
    Router::new()
        .route(TAB.path, get(show).post(visits::open))
        .route(REQUEST, get(request::show).post(request::submit))
        .route(REPORT, get(report::show).post(report::submit))
        .route(RESIDENTS, get(residents::show).post(visits::open))
        .layer(DefaultBodyLimit::max(MAX_FORM_BYTES))
}

/// The writes that this console has made today, oldest first. It keeps no personal data but the uid.
#[derive(Default)]
pub struct Journal(Mutex<Vec<Entry>>);

#[derive(Clone)]
struct Entry {
    time_ms: u64,
    what: Text,
    uid: u64,
}

impl Journal {
    /// Notes a write that has changed a record.
    pub fn add(&self, write: &dancu_proto::registry::Write, uid: u64) {
        self.0.lock().push(Entry { time_ms: now_ms(), what: requests::kind_name(write), uid });
    }

    /// Today's entries, newest first. Earlier ones are dropped.
    fn today(&self) -> Vec<Entry> {
        let mut entries = self.0.lock();
        entries.retain(|entry| day_in_viet_nam(entry.time_ms) == time::today());
        entries.iter().rev().cloned().collect()
    }
}

/// What the desk shows.
struct Desk {
    /// The queues with their titles; none for an agency that reviews nothing.
    queues: Vec<(Text, Vec<ChangeRequest>)>,
    /// Whether there are more open requests than were read.
    has_more: bool,
    /// The agency's recent requests that are in no queue, newest first.
    own: Vec<ChangeRequest>,
    recorded: Vec<Entry>,
    people: People,
}

async fn show(page: VisitRequest) -> Response {
    let VisitRequest { console, reader, visit, .. } = &page;
    let context = console.last_officer.complete(&visit.entries, &console.client);
    let desk = match reader.write(|| context.officer_error()) {
        Some(mistake) => Err(mistake),
        None => {
            let read = Desk::read(console, &context.client(&console.client)).await;
            read.map_err(|error| reader.write(|| context::mistake(&error, None)))
        }
    };
    console.page(reader, Some(TAB), || {
        let body = match desk {
            Ok(desk) => desk.render(&context),
            Err(mistake) => {
                let mistakes = [mistake];
                html! {
                    (field::summary(&mistakes, []))
                    form.card.column method="post" action=(TAB.path) {
                        (context.fields(false, &mistakes))
                        p.actions { button { (tr(m::DESK_OPEN)) } }
                    }
                }
            }
        };
        Content::new(tr(m::TAB_DESK), body)
    })
}

impl Desk {
    async fn read(console: &Console, client: &Client) -> Result<Self, ClientError> {
        let open = match client.list_change_requests(false, String::new(), OPEN).await {
            Err(error)
                if matches!(
                    error.reason(),
                    ErrorReason::OperationNotPermitted | ErrorReason::AttributeNotPermitted
                ) =>
            {
                None
            }
            open => Some(open?),
        };
        let since = day_in_viet_nam(now_ms().saturating_sub(OWN_FOR_MS));
        let since = format!("{:04}{:02}{:02}", since.year, since.month, since.day);
        let mut own = client.list_change_requests(true, since, OPEN).await?;
        let is_queued = |id: &str| open.iter().flat_map(|page| &page.requests).any(|queued| queued.id == id);
        own.requests.retain(|request| !is_queued(&request.id));
        own.requests
            .sort_by_key(|request| std::cmp::Reverse(request.closed_at_ms.max(submitted_ms(request))));
        let has_more = open.iter().chain([&own]).any(|page| !page.next_after.is_empty());
        let queues = open.map(|open| queues(open, client)).unwrap_or_default();
        let recorded = console.journal.today();
        let listed = queues
            .iter()
            .map(|(_, queue)| queue)
            .chain([&own.requests])
            .flat_map(|queue| queue.iter().take(ROWS));
        let uids =
            listed.map(|request| request.person_uid).chain(recorded.iter().take(ROWS).map(|entry| entry.uid));
        let people = people::by_uid(client, uids.collect(), ReadOptions::default()).await;
        Ok(Self { queues, has_more, own: own.requests, recorded, people })
    }

    fn render(&self, context: &Context) -> Markup {
        let counts = self.queues.iter().map(|(title, queue)| (*title, queue.len()));
        html! {
            form.card.find method="post" action=(super::TAB.path) {
                (context.hidden())
                label for="number" { (tr(m::DESK_FIND)) }
                input #number name="number" autocomplete="off";
                button { (tr(m::SEARCH_SUBMIT)) }
                button.second formaction=(RESIDENTS) { (tr(m::RESIDENTS_TITLE)) }
                button.second formaction=(super::CHECK) { (tr(m::CHECK_TITLE)) }
            }
            div.cards.brief {
                @for (place, (title, count)) in counts.chain([(m::DESK_RECORDED, self.recorded.len())]).enumerate() {
                    div.card.late[title == m::DESK_OVERDUE && count > 0] {
                        @if count > 0 { a.small href={ "#queue-" (place) } { (tr(title)) } } @else { span.quiet.small { (tr(title)) } }
                        strong.figure { (count) }
                    }
                }
            }
            @if self.has_more { p.finding.warning { (localize(m::DeskMore { count: OPEN })) } }
            @for (place, (title, queue)) in self.queues.iter().enumerate() { (self.queue(place, *title, queue, context)) }
            (self.journal(context))
            (self.queue(self.queues.len() + 1, m::DESK_OWN, &self.own, context))
        }
    }

    fn name(&self, uid: u64) -> String {
        match self.people.get(&uid) {
            Some(named) => named.label(),
            None if uid == 0 => localize(m::DESK_NOBODY),
            None => localize(m::RecordByUid { uid }),
        }
    }

    fn queue(&self, place: usize, title: Text, queue: &[ChangeRequest], context: &Context) -> Markup {
        let titles = [m::COLUMN_NAME, m::DESK_SUBJECT, m::DESK_FROM, m::DESK_STATE, m::DESK_DUE];
        html! {
            @if !queue.is_empty() {
                form.card id={ "queue-" (place) } method="post" action=(REQUEST) {
                    (context.hidden())
                    h2 { (tr(title)) }
                    (table(tr(title), "worded stacked", headings("", &titles), html! {
                        @for request in queue.iter().take(ROWS) { tr {
                            th scope="row" { button.link name="request" value=(request.id) { (self.name(request.person_uid)) } }
                            td.sentence data-name=(tr(titles[1])) { (requests::subject(request)) }
                            td data-name=(tr(titles[2])) { (request.steps.first().map(requests::author).unwrap_or_default()) }
                            td data-name=(tr(titles[3])) { (words::in_words(request.state())) }
                            td.time data-name=(tr(titles[4])) { @if request.closed_at_ms == 0 { (time::local_date(request.due_ms)) } }
                        } }
                    }))
                    @if queue.len() > ROWS { p.quiet { (localize(m::DeskFurther { count: queue.len() - ROWS })) } }
                }
            }
        }
    }

    fn journal(&self, context: &Context) -> Markup {
        let titles = [m::COLUMN_NAME, m::DESK_SUBJECT, time::TIME];
        html! {
            @if !self.recorded.is_empty() {
                form.card id={ "queue-" (self.queues.len()) } method="post" action=(PERSON) {
                    (context.hidden())
                    h2 { (tr(m::DESK_RECORDED)) }
                    (table(tr(m::DESK_RECORDED), "worded stacked", headings("", &titles), html! {
                        @for entry in &self.recorded { tr {
                            th scope="row" { button.link name="key" value={ "uid=" (entry.uid) } { (self.name(entry.uid)) } }
                            td.sentence data-name=(tr(titles[1])) { (tr(entry.what)) }
                            td.time data-name=(tr(titles[2])) { (time::local(entry.time_ms)) }
                        } }
                    }))
                    p.quiet.small { (tr(m::DESK_RECORDED_SCOPE)) }
                }
            }
        }
    }
}

fn submitted_ms(request: &ChangeRequest) -> u64 {
    request.steps.first().map_or(0, |step| step.time_ms)
}

/// Whether the client's own officer took the last step of a request.
fn is_mine(request: &ChangeRequest, client: &Client) -> bool {
    let options = client.options();
    request
        .steps
        .last()
        .is_some_and(|step| step.agency_id == options.agency_id && step.officer_id == options.officer_id)
}

/// Sorts open requests into queues, each with the oldest first.
fn queues(mut open: ListChangeRequestsResponse, client: &Client) -> Vec<(Text, Vec<ChangeRequest>)> {
    let mut queues = [m::DESK_OVERDUE, m::DESK_TO_APPROVE, m::DESK_REPORTED, m::DESK_WAITING]
        .map(|title| (title, Vec::new()));
    open.requests.sort_by_key(submitted_ms);
    for request in open.requests {
        let place = match request.state() {
            _ if requests::is_overdue(&request, now_ms()) => 0,
            State::AwaitingApproval if is_mine(&request, client) => 3,
            State::AwaitingApproval => 1,
            _ => 2,
        };
        queues[place].1.push(request);
    }
    queues.into()
}
