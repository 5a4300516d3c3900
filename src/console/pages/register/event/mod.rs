//! Records a life event, such as a birth or a marriage, in three pages: the form, a confirmation page and the result.
//!
//! The three pages share one visit, whose [`Step`] is the event's progress:
//!
//! ```text
//! Editing, Invalid ──Check──▶ Reviewed ──Record──▶ Unknown ──response──▶ Recorded
//!         ▲                                          │
//!         └────────────────rejection─────────────────┘
//! ```
//!
//! From `Unknown` on, the form and the confirmation page only lead to the result, and a retry reuses the request id. An event is
//! therefore recorded at most once, whichever of its pages the user returns to.
//!
//! | file | purpose |
//! |---|---|
//! | buttons.rs | the buttons that open the forms, filled in from a person's record |
//! | contacts.rs | tracks the values with which the contact form opens |
//! | conflict.rs | shows what somebody else has changed in a record |
//! | findings.rs | checks scanned cards, and reads what an event changes besides its form |
//! | form.rs | validates and renders the form |
//! | lookup.rs | finds the people and the communes that the user has typed |
//! | review.rs | applies the registry's rules, and renders the confirmation page |
//! | result.rs | sends the event, and renders the result |

pub mod buttons;
mod conflict;
mod contacts;
mod findings;
mod form;
mod lookup;
mod result;
mod review;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::Uri;
use axum::response::{IntoResponse, Redirect, Response};
use dancu_client::ClientError;
use dancu_forms::Form;
use dancu_proto::registry::ErrorReason;
use dancu_ui::language::tr;
use maud::{Markup, html};

use self::conflict::Conflict;
use self::form::Sheet;
use self::result::Recorded;
use self::review::Review;
use super::{TAB, field};
use crate::frame::{Content, Reader};
use crate::pages::entries::FormData;
use crate::pages::visits::{self, ORIGIN, Visit, VisitRequest};
use crate::{Console, m};

/// The form field that holds the revision at which the user saw the people involved.
const SEEN: &str = ".seen";

/// The form field that holds the ID of the report which the event answers.
const CORRECTS: &str = ".corrects";

/// The end of the form's URL after the user has pressed Record on a page that no longer shows the visit's event.
const OUTDATED: &str = "&outdated";

/// The progress of an event.
#[derive(Clone, Default)]
pub enum Step {
    #[default]
    Editing,
    /// The form has errors, or the registry rejected the event with this error.
    Invalid(Option<Arc<ClientError>>),
    /// The event awaits the user's confirmation.
    Reviewed(Arc<Review>),
    /// The event has been sent, and may have been recorded. The error is absent if no attempt has finished.
    Unknown(Arc<Review>, Option<Arc<ClientError>>),
    Recorded(Arc<Review>, Arc<Recorded>),
}

impl Step {
    fn is_sent(&self) -> bool {
        matches!(self, Self::Unknown(..) | Self::Recorded(..))
    }

    /// The URL of the page that shows this step.
    fn url(&self, kind: &str, key: &str) -> String {
        let page = match self {
            Self::Editing | Self::Invalid(_) => "",
            Self::Reviewed(_) => "/check",
            Self::Unknown(..) | Self::Recorded(..) => "/result",
        };
        visits::url(&(path(kind) + page), key)
    }

    /// Marks the event as sent, if it is the one that the user confirmed and it has not been recorded. Returns the event, and
    /// whether it has been sent before.
    fn begin(&mut self, request_id: &str, evidence: &str) -> Option<(Arc<Review>, bool)> {
        let (Self::Reviewed(review) | Self::Unknown(review, _)) = self else { return None };
        let mut review = Some(review.clone()).filter(|review| review.request_id == request_id)?;
        // A retry must repeat the first attempt exactly.
        if !self.is_sent() {
            evidence.clone_into(&mut Arc::make_mut(&mut review).evidence);
        }
        let is_retry = std::mem::replace(self, Self::Unknown(review.clone(), None)).is_sent();
        Some((review, is_retry))
    }

    /// Whether this is a step of the event that has this request id.
    fn is_about(&self, request_id: &str) -> bool {
        matches!(self, Self::Reviewed(it) | Self::Unknown(it, _) | Self::Recorded(it, _) if it.request_id == request_id)
    }

    /// Whether the write with this request id still lacks a response.
    fn awaits(&self, request_id: &str) -> bool {
        matches!(self, Self::Unknown(review, _) if review.request_id == request_id)
    }
}

/// The URL path of the form for a kind of event.
pub fn path(kind: &str) -> String {
    format!("/register/event/{kind}")
}

/// Moves a visit to a step.
fn advance(visit: &mut Visit, step: Step) {
    let seen = match &step {
        // The user is now told that the record has changed, and may still overwrite it.
        Step::Invalid(Some(error)) => error.current_record_revision(),
        Step::Reviewed(review) => Some(review.seen).filter(|seen| *seen != 0),
        _ => None,
    };
    if let Some(seen) = seen {
        visit.entries.set(SEEN, 0, &seen.to_string());
    }
    if let Step::Invalid(Some(error)) = &step
        && error.reason() == ErrorReason::RevisionConflict
    {
        conflict::note(&mut visit.entries, error);
    }
    (visit.edited, visit.results.event) = (None, step);
}

/// Handles every button of the three pages, and redirects to the page that shows the outcome.
pub async fn submit(
    State(console): State<Arc<Console>>,
    Path(kind): Path<String>,
    reader: Reader,
    mut entries: FormData,
) -> Response {
    let Some(form) = reader.write(|| Form::of(&kind)) else { return console.not_found(&reader) };
    console.user.take_from(&mut entries);
    let mut key = entries.get(ORIGIN).to_owned();
    let (visit, mut focus) = (console.visits.get(&key, &path(&kind)), String::new());
    if entries.get(".do") == "record" {
        if !record(&console, &key, &entries).await && visit.is_some() {
            return Redirect::to(&(visits::url(&path(&kind), &key) + OUTDATED)).into_response();
        }
    } else if !visit.as_ref().is_some_and(|visit| visit.results.event.is_sent()) {
        if visit.is_none() {
            key = console.visits.insert(&path(&kind), FormData::default());
        }
        let edited = form::edit(&form, &mut entries);
        contacts::update(&mut entries);
        focus = edited.map(|(name, row)| format!("#{}", field::id(name, row))).unwrap_or_default();
        let step = match entries.get(".do") {
            "check" if !contacts::are_dropped(&entries) => review::check(&console, &form, &entries).await,
            _ => Step::Editing,
        };
        console.visits.update(&key, |visit| {
            if !visit.results.event.is_sent() {
                visit.entries = entries;
                advance(visit, step);
            }
        });
    }
    match console.visits.get(&key, &path(&kind)) {
        Some(visit) => Redirect::to(&(visit.results.event.url(&kind, &key) + &focus)).into_response(),
        None => visits::expired(&console, &reader),
    }
}

/// Sends the event that the user has confirmed. If the browser abandons the request, the step remains `Unknown`. Returns whether
/// the visit still had that event.
async fn record(console: &Console, key: &str, entries: &FormData) -> bool {
    let request_id = entries.get(".request");
    let begin = |visit: &mut Visit| {
        (
            visit.results.event.is_about(request_id),
            visit.results.event.begin(request_id, entries.get(".evidence")),
        )
    };
    let (is_current, begun) = console.visits.update(key, begin).unwrap_or_default();
    let Some((review, is_retry)) = begun else { return is_current };
    let step = result::send(console, review, is_retry).await;
    console.visits.update(key, |visit| {
        if visit.results.event.awaits(request_id) {
            advance(visit, step);
        }
    });
    true
}

/// Renders the page that says that Record has done nothing. `next` is the URL of the visit's present step.
fn outdated(next: &str) -> Markup {
    html! {
        div.finding.bad role="alert" { strong { (tr(m::REVIEW_OUTDATED)) } p { (tr(m::REVIEW_OUTDATED_WHY)) } }
        p.actions { a.button href=(next) { (tr(m::REVIEW_OUTDATED_NEXT)) } }
    }
}

/// Shows the form.
pub async fn show_form(Path(kind): Path<String>, uri: Uri, page: VisitRequest) -> Response {
    let VisitRequest { console, reader, key, visit } = &page;
    let Some(form) = reader.write(|| Form::of(&kind)) else { return console.not_found(reader) };
    let (entries, step) = (visit.typed(), &visit.results.event);
    if uri.query().is_some_and(|query| query.contains(OUTDATED)) {
        return render(&page, &form, || outdated(&step.url(&kind, key)));
    }
    let context = console.user.complete(entries, &console.client);
    let found = lookup::find(&console.client, &context, &form, entries).await;
    let conflict = Conflict::read(&context.client(&console.client), entries, &found).await;
    let sheet = Sheet { form: &form, entries, context: &context, found: &found };
    render(&page, &form, || {
        let mistakes = match step {
            // The errors no longer apply once the user has changed the form.
            Step::Invalid(error) if visit.edited.is_none() => sheet.mistakes(error.as_deref()),
            _ => Vec::new(),
        };
        sheet.render(key, visit.entries.get(SEEN), step, &mistakes, conflict.as_ref())
    })
}

/// Shows the confirmation page.
pub async fn show_review(Path(kind): Path<String>, page: VisitRequest) -> Response {
    let Some(form) = page.reader.write(|| Form::of(&kind)) else {
        return page.console.not_found(&page.reader);
    };
    match &page.visit.results.event {
        step @ (Step::Reviewed(review) | Step::Unknown(review, _) | Step::Recorded(review, _)) => {
            render(&page, &form, || {
                html! {
                    (review.render(&form, &page.key, step))
                    p.actions { button.link type="button" data-print { (tr(m::EXTRACT_PRINT)) } }
                }
            })
        }
        step => Redirect::to(&step.url(&kind, &page.key)).into_response(),
    }
}

/// Shows the result.
pub async fn show_result(Path(kind): Path<String>, page: VisitRequest) -> Response {
    let Some(form) = page.reader.write(|| Form::of(&kind)) else {
        return page.console.not_found(&page.reader);
    };
    match &page.visit.results.event {
        Step::Recorded(review, recorded) => render(&page, &form, || recorded.render(&kind, &review.context)),
        Step::Unknown(review, error) => {
            render(&page, &form, || result::unknown(&form, &page.key, review, error.as_deref()))
        }
        step => Redirect::to(&step.url(&kind, &page.key)).into_response(),
    }
}

fn render(page: &VisitRequest, form: &Form, body: impl FnOnce() -> Markup) -> Response {
    page.console.page(&page.reader, Some(TAB), || Content::new(form.title.clone(), body()))
}
