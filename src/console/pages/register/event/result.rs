//! Sends an event that the user has confirmed, and renders the result: it was recorded, or its outcome is unknown.

use std::sync::Arc;

use dancu_client::{Client, ClientError, request_id};
use dancu_forms::{Form, Inherited};
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestResponse, Consistency, ReadOptions, RequestContext, WriteResponse, Written,
};
use dancu_ui::language::{localize, tr};
use dancu_ui::{requests, time};
use maud::{Markup, html};

use super::review::Review;
use super::{Step, path};
use crate::pages::problem;
use crate::pages::register::context::Context;
use crate::pages::register::people::{self, People};
use crate::pages::register::{EXTRACT, PERSON, TAB, desk};
use crate::{Console, m};

/// An event that has been recorded.
pub struct Recorded {
    written: Written,
    /// The change request, if the event went through one.
    request: Option<ChangeRequest>,
    /// The people whose records changed.
    people: People,
    inherited: Option<Inherited>,
}

/// Sends the event, and returns its next step. `is_retry` is whether an earlier attempt may have recorded it.
pub async fn send(console: &Console, review: Arc<Review>, is_retry: bool) -> Step {
    let client = review.context.client(&console.client);
    let context = RequestContext { request_id: review.request_id.clone(), ..client.context() };
    let error = match requests::send(
        &client,
        review.completed(context),
        review.change.write(),
        &review.route(),
        &review.evidence,
    )
    .await
    {
        Ok(response) => {
            let recorded = Recorded::read(&client, &review, response).await;
            return Step::Recorded(review, Arc::new(recorded));
        }
        Err(error) => error,
    };
    // Only a rejection by the registry's rules has a revision. Any other error says nothing about an earlier attempt.
    if error.is_unknown() || (is_retry && error.revision().is_none()) {
        return Step::Unknown(review, Some(Arc::new(error)));
    }
    // The response for this request id is final, so confirming new warnings needs another one.
    let mut next = Review { request_id: request_id(), ..Review::clone(&review) };
    if next.add_doubts(&error) {
        Step::Reviewed(Arc::new(next))
    } else {
        Step::Invalid(Some(Arc::new(error)))
    }
}

impl Recorded {
    async fn read(client: &Client, review: &Review, response: ChangeRequestResponse) -> Self {
        let ChangeRequestResponse { meta, request, written } = response;
        let Some(written) = written else {
            return Self { written: Written::default(), request, people: People::new(), inherited: None };
        };
        let response = WriteResponse { meta, written: Some(written.clone()) };
        let revision = response.meta.as_ref().map_or(0, |meta| meta.revision);
        let options =
            ReadOptions { consistency: Consistency::AtLeast.into(), revision, ..ReadOptions::default() };
        let people = people::by_uid(client, uids(&written).collect(), options).await;
        Self { written, request, people, inherited: Inherited::read(client, &review.change, &response).await }
    }

    /// Renders the result page.
    pub fn render(&self, kind: &str, context: &Context) -> Markup {
        if let Some(request) = self.request.as_ref().filter(|request| request.closed_at_ms == 0) {
            return proposed(request, context);
        }
        let written = &self.written;
        html! {
            div.finding.good role="status" {
                strong { (tr(if written.changed { m::EVENT_RECORDED } else { m::EVENT_UNCHANGED })) }
                (desk::book::numbered(written))
                @if !written.new_personal_id.is_empty() {
                    p { (tr(m::EVENT_NEW_PERSONAL_ID)) " " span.figure { (written.new_personal_id) } }
                }
            }
            @if let Some(inherited) = &self.inherited {
                section.card.column {
                    h2 { (inherited.title()) }
                    dl.facts { @for (name, value) in inherited.lines() { dt { (name) } dd { (value) } } }
                }
            }
            form.card.column method="post" action=(PERSON) {
                (context.hidden())
                h2 { (tr(m::EVENT_RECORDS)) }
                @for uid in uids(written) { p { (people::link(&self.people, uid)) } }
                p.actions {
                    @if self.people.contains_key(&written.person_uid) {
                        button formaction=(EXTRACT) name="key" value={ "uid=" (written.person_uid) } { (tr(m::EXTRACT_TITLE)) }
                    }
                    a.button.second href=(path(kind)) { (tr(m::EVENT_ANOTHER)) }
                    a.button.second href=(TAB.path) { (tr(m::SEARCH_TITLE)) }
                }
            }
        }
    }
}

/// Renders the result page for an event that awaits approval.
fn proposed(request: &ChangeRequest, context: &Context) -> Markup {
    html! {
        div.finding.warning role="status" {
            strong { (tr(m::EVENT_PROPOSED)) }
            p { (localize(m::EventProposedAs { id: &request.id, date: time::local_date(request.due_ms) })) }
        }
        form.actions method="post" action=(desk::TAB.path) {
            (context.hidden())
            button { (tr(m::REQUEST_BACK)) }
            button.second formaction=(desk::REQUEST) name="request" value=(request.id) { (tr(m::EVENT_SHOW_REQUEST)) }
        }
    }
}

/// The people whose records a write changed.
fn uids(written: &Written) -> impl Iterator<Item = u64> {
    std::iter::once(written.person_uid).chain(written.others.iter().copied())
}

/// Renders the result page for a lost response. Sending the event again returns its outcome.
pub fn unknown(form: &Form, key: &str, review: &Review, error: Option<&ClientError>) -> Markup {
    html! {
        div.finding.warning role="alert" {
            strong { (tr(m::EVENT_OUTCOME_UNKNOWN)) }
            p { (tr(m::EVENT_RETRY_HINT)) }
            @if let Some(error) = error { p.small { (problem::with_field(error)) } }
        }
        form.card.column method="post" action=(path(&form.kind)) {
            (review.facts(form, None)) (review.hidden(key))
            p.actions { button { (tr(m::EVENT_RETRY)) } }
        }
    }
}
