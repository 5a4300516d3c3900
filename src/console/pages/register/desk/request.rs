//! The page of one change request: the evidence, the present values, what its write would change, and the buttons that decide it.
//!
//! Each button carries the last step that the page showed, and the page's own idempotency key. A step is therefore taken at most once,
//! and only on the request as the officer saw it.

use std::sync::Arc;

use axum::extract::State as Shared;
use axum::response::{Redirect, Response};
use dancu_client::{Client, ClientError, request_id};
use dancu_forms::Input;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestAction as Action, ChangeRequestKind as Kind, ChangeRequestState as State,
    CheckWriteResponse, DecideChangeRequestRequest, Doubt, Operation, ReadOptions, RequestContext, Written,
};
use dancu_runtime::machine::now_ms;
use dancu_ui::json::{self, named, word};
use dancu_ui::language::{Text, localize, tr};
use dancu_ui::{requests, time, words};
use maud::{Markup, html};

use super::{REQUEST, TAB, book};
use crate::frame::Content;
use crate::pages::entries::{FormData, hidden};
use crate::pages::problem;
use crate::pages::register::context::Context;
use crate::pages::register::event::buttons::{self, Subject};
use crate::pages::register::people::{self, People};
use crate::pages::register::permitted::{self, Record};
use crate::pages::register::{PERSON, changes, field};
use crate::pages::visits::{self, VisitRequest};
use crate::pages::{headings, table};
use crate::{Console, m};

/// The result of the step that led to a page.
pub type Outcome = Option<Arc<Result<Option<Written>, ClientError>>>;

/// Takes the step of the button that was pressed, if any, and redirects to the request's page.
pub async fn submit(Shared(console): Shared<Arc<Console>>, mut entries: FormData) -> Redirect {
    let context = console.user.context(&entries, &console.client);
    let mut outcome = None;
    if let Some(action) = named::<Action>(entries.get(".action")) {
        outcome = Some(Arc::new(decide(&context.client(&console.client), &entries, action).await));
        if outcome.as_deref().is_some_and(Result::is_ok) {
            entries.remove("note");
        }
    }
    open(&console, entries, outcome)
}

/// Redirects to the page of the request in a form.
pub(super) fn open(console: &Console, entries: FormData, outcome: Outcome) -> Redirect {
    let key = console.visits.insert(REQUEST, entries);
    console.visits.update(&key, |visit| visit.results.step = outcome);
    Redirect::to(&visits::url(REQUEST, &key))
}

async fn decide(client: &Client, entries: &FormData, action: Action) -> Result<Option<Written>, ClientError> {
    let step = requests::step(entries.get("request"), action, entries.get("note"));
    let step = DecideChangeRequestRequest { seen_step_ms: entries.get(".step").parse().unwrap_or(1), ..step };
    let confirmed = entries.all(".confirm").filter_map(named::<Doubt>).map(i32::from).collect();
    let context =
        RequestContext { request_id: entries.get(".request").to_owned(), confirmed, ..client.context() };
    Ok(client.decide_change_request(context, step).await?.written)
}

/// What the page shows.
struct Page {
    request: ChangeRequest,
    /// The person, if the agency may read the record.
    record: Option<Record>,
    preview: Option<Result<CheckWriteResponse, ClientError>>,
    /// Warnings about the write that its proposer has not confirmed. Approving confirms them.
    doubts: Vec<Doubt>,
    may_review: bool,
    may_approve: bool,
    is_mine: bool,
    /// Whether the agency took the last step.
    is_ours: bool,
}

/// Shows the request in the visit's form.
pub async fn show(page: VisitRequest) -> Response {
    let VisitRequest { console, reader, visit, .. } = &page;
    let context = console.user.complete(&visit.entries, &console.client);
    let client = context.client(&console.client);
    let read = Page::read(&client, &context, visit.entries.get("request")).await;
    console.page(reader, Some(TAB), || {
        let body = html! {
            @match visit.results.step.as_deref() {
                Some(Ok(written)) => div.finding.good role="status" {
                    @let outcome = written.as_ref().map(|it| if it.changed { m::EVENT_RECORDED } else { m::EVENT_UNCHANGED });
                    strong { (tr(outcome.unwrap_or(m::REQUEST_SAVED))) }
                    @if let Some(written) = written { (book::numbered(written)) }
                    @if let Some(number) = written.as_ref().map(|it| &it.new_personal_id).filter(|it| !it.is_empty()) {
                        p { (tr(m::EVENT_NEW_PERSONAL_ID)) " " span.figure { (number) } }
                    }
                },
                Some(Err(error)) => div.finding.bad role="alert" {
                    strong { (tr(if error.is_unknown() { m::REQUEST_STEP_UNKNOWN } else { m::REQUEST_STEP_FAILED })) }
                    p.sentence { (dancu_forms::for_forms(error.localizable())) }
                },
                None => {},
            }
            @match &read {
                Ok(page) => (page.render(&context, visit.entries.get("note"))),
                Err(error) => (problem::error_box(error)),
            }
            form.actions method="post" action=(TAB.path) { (context.hidden()) button.second { (tr(m::REQUEST_BACK)) } }
        };
        Content::new(tr(m::REQUEST_TITLE), html! { div.single { (body) } })
    })
}

impl Page {
    async fn read(client: &Client, context: &Context, id: &str) -> Result<Self, ClientError> {
        let request = client.change_request(requests::typed_id(id)).await?.request.unwrap_or_default();
        let key = Key::PersonUid(request.person_uid).into();
        let record = permitted::read(client.clone(), key, ReadOptions::default()).await.ok();
        let (mut preview, mut doubts) = (None, Vec::new());
        // A warning hides the preview, so the check is repeated as if the officer had confirmed it.
        while let Some(write) = request.write.clone().filter(|_| preview.is_none()) {
            let mut context = requests::preview_context(client, &request);
            context.confirmed.extend(doubts.iter().copied().map(i32::from));
            match client.preview_write(context, write).await {
                Err(error) if error.doubts().iter().any(|doubt| !doubts.contains(doubt)) => {
                    doubts.extend(error.doubts());
                }
                checked => preview = Some(checked),
            }
        }
        let (may_review, may_approve) = (context.may(Operation::Review), context.may(Operation::Approve));
        // A submitter sees only its own steps, which then do not explain the state.
        let is_ours = request.steps.last().is_some_and(|step| {
            step.agency_id == client.options().agency_id
                && (step.action() == Action::Propose || request.state() == State::Reported)
        });
        Ok(Self {
            is_mine: is_ours
                && request.steps.last().is_some_and(|step| step.officer_id == client.options().officer_id),
            request,
            record,
            preview,
            doubts,
            may_review,
            may_approve,
            is_ours,
        })
    }

    fn render(&self, context: &Context, note: &str) -> Markup {
        let request = &self.request;
        let person = self.record.as_ref().and_then(|record| record.answer.person.as_ref());
        html! {
            @if let Some(person) = person { (people::protections(person)) }
            section.card.column {
                @if let Some(person) = person {
                    form method="post" action=(PERSON) {
                        (context.hidden())
                        h2.person { (people::display_name(person)) }
                        p { (person.personal_id) " " button.link name="key" value={ "uid=" (person.uid) } { (tr(m::RECORD_OPEN)) } }
                    }
                }
                dl.facts {
                    @for (label, value) in requests::facts(request, now_ms()) { dt { (label) } dd { (value) } }
                    @if let Some(values) = person.map(json::fields) {
                        @for field in request.fields().filter(|it| self.record.iter().all(|record| !record.withheld.contains(it))) {
                            dt { (localize(m::RequestRecordedNow { field: words::in_words(field) })) }
                            dd { strong { (values.get(word(field)).map_or_else(|| "–".to_owned(), |value| words::line(word(field), value))) } }
                        }
                    }
                }
            }
            (self.write())
            (self.corrections(context))
            (self.decision(context, note))
            section.card {
                h2 { (tr(m::REQUEST_STEPS)) }
                (table(tr(m::REQUEST_STEPS), "worded stacked", headings("", &requests::STEP_COLUMNS), html! {
                    @for step in &request.steps { tr {
                        @for (title, cell) in requests::STEP_COLUMNS.into_iter().zip(requests::step_row(step)) { td data-name=(tr(title)) { (cell) } }
                    } }
                }))
            }
        }
    }

    /// Renders the write that awaits approval.
    fn write(&self) -> Markup {
        let Some((write, preview)) = self.request.write.as_ref().zip(self.preview.as_ref()) else {
            return html! {};
        };
        html! {
            section.card {
                @for doubt in &self.doubts { p.finding.warning { (words::doubt(*doubt)) } }
                @for doubt in preview.iter().flat_map(CheckWriteResponse::unusual) { p.finding.warning { (words::doubt(doubt)) } }
                @match preview {
                    Ok(preview) if !preview.changes.is_empty() => (changes::render(&preview.changes)),
                    Ok(preview) => p.finding.warning { (tr(if preview.changed { m::REQUEST_NO_PREVIEW } else { m::EVENT_REVIEW_UNCHANGED })) },
                    Err(error) => p.finding.bad { (localize(m::RequestWriteFails { cause: dancu_forms::for_forms(error.localizable()) })) },
                }
                details open[preview.as_ref().map_or(true, |it| it.changes.is_empty())] {
                    summary { (tr(m::REQUEST_AS_ENTERED)) }
                    p { (words::line("write", &serde_json::json!(write))) }
                }
            }
        }
    }

    /// The buttons that open the forms which answer a report.
    fn corrections(&self, context: &Context) -> Markup {
        let is_due = self.may_review && self.request.state() == State::UnderReview;
        let Some(answer) = self.record.as_ref().map(|record| &record.answer).filter(|_| is_due) else {
            return html! {};
        };
        let (person, resolution) =
            (&answer.person.clone().unwrap_or_default(), &answer.resolution.clone().unwrap_or_default());
        let subject = Subject {
            person,
            standing: answer.standing(),
            resolution,
            relatives: &People::new(),
            card: None,
            today: time::today(),
        };
        let seen = answer.meta.as_ref().map_or(0, |meta| meta.revision);
        html! { section.card { h2 { (tr(m::REQUEST_CORRECT)) } (buttons::to_correct(&subject, context, seen, &self.request)) } }
    }

    /// The steps that this officer can take now, the usual one first.
    fn actions(&self) -> Vec<(Action, Text)> {
        let is_report = self.request.kind() == Kind::Report;
        let withdraw = self.is_ours.then_some((Action::Withdraw, m::REQUEST_WITHDRAW));
        let reject = (Action::Reject, m::REQUEST_REJECT_REPORT);
        let steps = match self.request.state() {
            State::Reported if self.may_review => vec![(Action::Accept, m::REQUEST_ACCEPT), reject],
            State::UnderReview if self.may_review => vec![reject, (Action::Correct, m::REQUEST_CLOSE)],
            State::AwaitingApproval if self.may_approve && !self.is_mine && self.request.write.is_some() => {
                vec![
                    (Action::Approve, m::REQUEST_APPROVE),
                    (Action::Reject, if is_report { m::REQUEST_RETURN } else { m::REQUEST_REJECT }),
                ]
            }
            State::Reported | State::AwaitingApproval => Vec::new(),
            _ => return Vec::new(),
        };
        let fails = self
            .preview
            .as_ref()
            .is_some_and(|preview| preview.as_ref().is_err_and(|error| !error.is_unknown()));
        steps.into_iter().filter(|(action, _)| !fails || *action != Action::Approve).chain(withdraw).collect()
    }

    fn decision(&self, context: &Context, note: &str) -> Markup {
        let (request, actions) = (&self.request, self.actions());
        let is_waiting = request.state() == State::AwaitingApproval
            && actions.iter().all(|(action, _)| *action == Action::Withdraw);
        html! {
            @if is_waiting { p.finding { (tr(m::REQUEST_WAITING)) } }
            @if !actions.is_empty() {
                form.card.column method="post" action=(REQUEST) {
                    (context.hidden()) (hidden("request", &request.id)) (hidden(".request", &request_id()))
                    (hidden(".step", &request.steps.last().map_or(0, |step| step.time_ms).to_string()))
                    @for doubt in &self.doubts { (hidden(".confirm", word(*doubt))) }
                    // Enter in the note presses the first button of a form, and must decide nothing.
                    button type="submit" disabled hidden {}
                    (field::shown(&field::own("note", tr(m::REQUEST_NOTE), tr(m::REQUEST_NOTE_HELP), Input::Text), 0, note, &[]))
                    p.actions {
                        @for (action, label) in actions {
                            button.second[!matches!(action, Action::Accept | Action::Approve)] name=".action" value=(word(action)) { (tr(label)) }
                        }
                    }
                }
            }
        }
    }
}
