//! The office's register book: today's entries, the book of a kind and a year with its monthly counts, and the number of one act.

use axum::response::Response;
use dancu_client::{Client, ClientError};
use dancu_domain::book::KINDS;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{CivilAct, ErrorReason, ListActsRequest, Operation, WriteKind, Written};
use dancu_ui::audit::writes::kind_name;
use dancu_ui::json::{named, word};
use dancu_ui::language::{localize, tr};
use dancu_ui::{book, time};
use maud::{Markup, html};
use tonic::Code;

use super::{BOOK, Desk, ENTRY, FIRST_ROWS, ROWS, entry};
use crate::m;
use crate::pages::entries::hidden;
use crate::pages::register::PERSON;
use crate::pages::register::context::Context;
use crate::pages::visits::VisitRequest;
use crate::pages::{headings, table};

/// Shows a page of a book, or of today's entries if the form names no kind.
pub(super) async fn show(page: VisitRequest) -> Response {
    let desk = Desk::of(page);
    let (Desk { client, context, .. }, entries, this_year) =
        (&desk, &desk.page.visit.entries, time::today().year);
    let kind = named::<WriteKind>(entries.get("kind"));
    let year = entries.get("year").parse().unwrap_or(this_year).clamp(1900, this_year);
    let office = entries.get("office");
    let body = async {
        let page =
            ListActsRequest { limit: ROWS, after: entries.get(".after").to_owned(), ..Default::default() };
        let page = match kind {
            Some(kind) => ListActsRequest { kind: kind.into(), year, agency_id: office.to_owned(), ..page },
            None => ListActsRequest { since_ms: time::midnight(), ..page },
        };
        let card = card(client, context, page).await?;
        let counts = if kind.is_some() {
            monthly(client, year, office).await?
        } else {
            html! {}
        };
        Ok(html! {
            form.choice method="post" action=(BOOK) {
                (context.hidden())
                label { (tr(m::BOOK_TITLE)) select name="kind" {
                    option value="" { (tr(m::DESK_RECORDED)) }
                    @for (it, _) in KINDS { option value=(word(it)) selected[Some(it) == kind] { (tr(kind_name(it))) } }
                } }
                label { (tr(m::BOOK_YEAR)) input type="number" name="year" min="1900" max=(this_year) value=(year); }
                @if !context.predecessors().is_empty() {
                    label { (tr(m::BOOK_OFFICE)) select name="office" {
                        option value="" { (tr(m::BOOK_OWN_OFFICE)) }
                        @for id in context.predecessors() { option selected[id == office] { (id) } }
                    } }
                }
                button { (tr(m::POPULATION_SHOW)) }
            }
            (card.unwrap_or_else(|| html! { p.card { (tr(m::BOOK_EMPTY)) } }))
            (counts)
            p.quiet.small { (tr(m::BOOK_SCOPE)) }
        })
    };
    desk.render(m::BOOK_TITLE, body).await
}

/// Reads and renders the newest entries of today.
pub(super) async fn today(client: &Client, context: &Context) -> Result<Option<Markup>, ClientError> {
    card(
        client,
        context,
        ListActsRequest { since_ms: time::midnight(), limit: FIRST_ROWS, ..Default::default() },
    )
    .await
}

async fn card(
    client: &Client,
    context: &Context,
    asked: ListActsRequest,
) -> Result<Option<Markup>, ClientError> {
    let (kind, year, office) = (asked.kind(), asked.year, asked.agency_id.clone());
    let page = client.list_acts(asked).await?;
    let title =
        if year == 0 { localize(m::DESK_RECORDED) } else { format!("{} {year}", tr(kind_name(kind))) };
    Ok((!page.acts.is_empty()).then(|| html! {
        form.card method="post" action=(PERSON) {
            (context.hidden())
            h2.sentence { (title) }
            (table(&title, "worded stacked", headings("", &book::COLUMNS), html! {
                @for act in &page.acts { tr {
                    @let [number, nobody, rest @ ..] = book::row(act);
                    th.bad[act.annulled || act.duplicate] scope="row" {
                        button.link formaction=(ENTRY) name="entry" value=(entry::reference(act)) { (number) }
                    }
                    td {
                        @for party in book::subjects(act) { div {
                            @if party.person_uid == 0 { (book::name(party)) } @else {
                                button.link name="key" value={ "uid=" (party.person_uid) } { (book::name(party)) }
                            }
                        } }
                        @if book::subjects(act).next().is_none() { span.quiet { (nobody) } }
                    }
                    @for (column, cell) in book::COLUMNS[2..].iter().zip(rest) { td.sentence data-name=(tr(*column)) { (cell) } }
                } }
            }))
            @if !page.next_after.is_empty() {
                @if year != 0 { (hidden("kind", word(kind))) (hidden("year", &year.to_string())) (hidden("office", &office)) }
                p.actions { button.second formaction=(BOOK) name=".after" value=(page.next_after) { (tr(m::DESK_NEXT)) } }
            }
        }
    }))
}

/// Reads and renders the office's counts for the months of a year.
async fn monthly(client: &Client, year: u32, office: &str) -> Result<Markup, ClientError> {
    let counts = match client.count_acts(year, office.to_owned()).await {
        // A node of release 0.6.0.
        Err(error) if error.code() == Code::Unimplemented => return Ok(html! {}),
        counted => counted?.counts,
    };
    let last = if year == time::today().year { time::today().month } else { 12 };
    let months: Vec<u32> = (1..=last).chain(counts.iter().any(|it| it.month == 0).then_some(0)).collect();
    let of =
        |kind, month| counts.iter().find(|it| it.kind() == kind && it.month == month).map_or(0, |it| it.acts);

    let title = localize(m::BookMonthly { year: year.to_string() });
    let head = html! {
        td {}
        @for month in &months { th.number scope="col" { @if *month == 0 { (tr(m::BOOK_NO_MONTH)) } @else { (month) } } }
    };
    Ok(html! {
        section.card {
            h2 { (title) }
            (table(&title, "", head, html! {
                @for (kind, _) in KINDS { tr {
                    th.sentence scope="row" { (tr(kind_name(kind))) }
                    @for month in &months { td.number { (of(kind, *month)) } }
                } }
            }))
        }
    })
}

/// One page of entries; `None` if the user has no access to them, or the cluster keeps no books yet.
async fn readable(
    client: &Client,
    context: &Context,
    asked: ListActsRequest,
) -> Result<Option<Vec<CivilAct>>, ClientError> {
    if !context.may(Operation::History) {
        return Ok(None);
    }
    match client.list_acts(asked).await {
        Err(error)
            if error.reason() == ErrorReason::ClusterState
                || matches!(error.code(), Code::NotFound | Code::PermissionDenied | Code::Unimplemented) =>
        {
            Ok(None)
        }
        page => Ok(Some(page?.acts)),
    }
}

/// A person's entries in all books, newest first.
pub async fn of_person(client: &Client, context: &Context, uid: u64) -> Result<Vec<CivilAct>, ClientError> {
    let asked = ListActsRequest { person: Some(Key::PersonUid(uid).into()), ..Default::default() };
    Ok(readable(client, context, asked).await?.unwrap_or_default())
}

/// Renders the number of an act that has just been recorded.
pub fn numbered(written: &Written) -> Markup {
    html! {
        @if let Some(entry) = written.entry {
            p { (tr(m::BOOK_NUMBER)) " " span.figure { (entry.number) "/" (entry.year) } }
        }
    }
}
