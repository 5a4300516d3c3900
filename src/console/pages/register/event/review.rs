//! "Check": applies the registry's rules to an event without recording it, and renders the confirmation page.

use std::sync::Arc;

use dancu_client::{ClientError, request_id};
use dancu_forms::{Change, Form, Input, Stated, cannot_check};
use dancu_proto::registry::ActNumber;
use dancu_proto::registry::{Doubt, ErrorReason, RecordChange, RequestContext};
use dancu_ui::language::{Message, localize, tr};
use dancu_ui::requests::Route;
use dancu_ui::words;
use maud::{Markup, html};

use super::findings::Findings;
use super::form::{self, Sheet};
use super::lookup::{self, Matches};
use super::{CORRECTS, SEEN, Step, path};
use crate::pages::entries::{FormData, hidden};
use crate::pages::register::context::Context;
use crate::pages::register::{PERSON, changes, field, people};
use crate::pages::visits::{self, ORIGIN};
use crate::{Console, m};

/// An event as the confirmation page shows it. Exactly this event is recorded.
#[derive(Clone)]
pub struct Review {
    pub change: Change,
    /// The form from which the change was built.
    pub entries: FormData,
    /// The people in the form.
    pub found: Matches,
    pub findings: Findings,
    /// The context of the write.
    pub context: Context,
    /// The idempotency key of the write.
    pub request_id: String,
    /// The revision at which the user saw the people involved, or 0.
    pub seen: u64,
    /// The plausibility warnings. The user confirms them by recording the event.
    pub doubts: Vec<Doubt>,
    /// The record that the event seems to duplicate.
    pub duplicate: Option<u64>,
    pub verdict: Verdict,
    /// The records before and after the event, if the agency may read them.
    pub changes: Vec<RecordChange>,
    pub needs_approval: bool,
    /// The number that the event would get in the register book.
    pub entry: Option<ActNumber>,
    /// What the user has entered for the approver.
    pub evidence: String,
}

/// What the registry's rules say about an event that they do not reject.
#[derive(Clone)]
pub enum Verdict {
    Accepted,
    /// The registry already has the event.
    Unchanged,
    /// The rules could not be applied, for this reason.
    Unchecked(Message),
}

/// Validates a form and applies the registry's rules to it. Returns the event's next step.
pub async fn check(console: &Console, form: &Form, entries: &FormData) -> Step {
    let context = console.user.complete(entries, &console.client);
    let found = lookup::numbered(&console.client, &context, form, entries).await;
    let Ok(change) = (Sheet { form, entries, context: &context, found: &found }).change() else {
        return Step::Invalid(None);
    };
    // If the form was not opened from a record, the confirmation page is the first on which the user sees these people.
    let seen = entries.get(SEEN).parse().ok().or_else(|| found.people().map(|named| named.revision).min());
    let client = context.client(&console.client);
    let mut review = Review {
        change,
        entries: entries.clone(),
        found,
        findings: Findings::default(),
        context,
        request_id: request_id(),
        seen: seen.unwrap_or(0),
        doubts: Vec::new(),
        duplicate: None,
        verdict: Verdict::Accepted,
        changes: Vec::new(),
        needs_approval: false,
        entry: None,
        evidence: String::new(),
    };
    // A warning can hide a rejection or further warnings, so the check is repeated as if the user had confirmed it.
    review.verdict = loop {
        match client.preview_write(review.completed(client.context()), review.change.write()).await {
            Ok(response) => {
                (review.changes, review.needs_approval) = (response.changes, response.needs_approval);
                review.entry = response.entry;
                break if response.changed { Verdict::Accepted } else { Verdict::Unchanged };
            }
            Err(error) if cannot_check(&error) => break Verdict::Unchecked(error.localizable()),
            Err(error) if review.add_doubts(&error) => {}
            Err(error) => return Step::Invalid(Some(Arc::new(error))),
        }
    };
    review.findings = Findings::read(&client, form, entries, &review.found, !review.changes.is_empty()).await;
    if let Some(uid) = review.duplicate {
        review.findings.hides_duplicate =
            people::by_uid(&client, [uid].into(), Default::default()).await.is_empty();
    }
    Step::Reviewed(Arc::new(review))
}

impl Review {
    /// Adds what the user has seen and confirmed to the context of a call.
    pub fn completed(&self, context: RequestContext) -> RequestContext {
        let confirmed = self.doubts.iter().map(|doubt| (*doubt).into()).collect();
        // A notice about a stranger would reject the write without a reason that the user could confirm.
        let movers = self.entries.all("id").filter(|it| !it.trim().is_empty()).count();
        let interactive = !self.has_stranger() && self.found.0.len() >= movers;
        RequestContext { confirmed, seen_revision: self.seen, interactive, ..context }
    }

    /// Whether the event gives only the number of somebody from elsewhere, whose record the agency may not read.
    fn has_stranger(&self) -> bool {
        self.found
            .0
            .iter()
            .any(|(.., found)| matches!(found, lookup::Match::Failed(ErrorReason::PersonNotFound)))
    }

    /// How the event reaches the registry.
    pub fn route(&self) -> Route {
        match self.entries.get(CORRECTS) {
            "" if self.needs_approval => Route::Propose,
            "" => Route::Direct,
            id => Route::Corrects(id.to_owned()),
        }
    }

    /// Adds the plausibility warnings of an error. Returns whether any of them is new.
    pub fn add_doubts(&mut self, error: &ClientError) -> bool {
        let mut new = error.doubts();
        new.retain(|doubt| !self.doubts.contains(doubt));
        self.duplicate = self.duplicate.or(error.person_uid());
        self.doubts.extend(&new);
        !new.is_empty()
    }

    /// Renders the confirmation page of the visit with this key.
    pub fn render(&self, form: &Form, key: &str, step: &Step) -> Markup {
        let form_url = visits::url(&path(&form.kind), key);
        let has_warnings = !self.doubts.is_empty()
            || self.change.warning().is_some()
            || self.findings.has_bad_card()
            || self.has_stranger();
        let is_doubtful = has_warnings || self.findings.conflict.is_some();
        html! {
            (form::sent_notice(form, key, step))
            (form::banners(&self.found))
            @if !step.is_sent() {
                (self.outcome(is_doubtful))
                @if has_warnings { (self.warnings(&form_url)) }
                @if let Some(conflict) = &self.findings.conflict { (conflict.render(&self.context)) }
            }
            form.card.column method="post" action=(path(&form.kind)) {
                (self.facts(form, (!step.is_sent()).then_some(&form_url)))
                @if !step.is_sent() {
                    (changes::render(&self.changes))
                    @if let Some(entry) = &self.entry { p.finding { (dancu_ui::book::new_number(entry)) } }
                    (self.findings.effects(form, &self.entries))
                    @if let Route::Corrects(id) = self.route() { p.finding { (localize(m::ReviewCorrects { id })) } }
                    @if self.needs_approval {
                        p.finding { (tr(m::REVIEW_NEEDS_APPROVAL)) }
                        (field::shown(&field::own(".evidence", tr(m::REVIEW_EVIDENCE), tr(m::REVIEW_EVIDENCE_HELP), Input::Text), 0, &self.evidence, &[]))
                    }
                    (self.hidden(key))
                    // Enter in a field presses the first button, and must not confirm a warning.
                    @if is_doubtful { button type="submit" disabled hidden {} }
                    // If there is a warning, the main button leads back to the form.
                    p.actions {
                        @if is_doubtful {
                            a.button href=(form_url) { (tr(m::EVENT_EDIT)) }
                            button.second { (tr(if self.needs_approval { m::REVIEW_PROPOSE_ANYWAY } else { m::EVENT_CONFIRM })) }
                        } @else {
                            button { (tr(if self.needs_approval { m::REVIEW_PROPOSE } else { m::EVENT_RECORD })) }
                            a.button.second href=(form_url) { (tr(m::EVENT_EDIT)) }
                        }
                    }
                }
            }
        }
    }

    /// The hidden fields of a form that records this event.
    pub fn hidden(&self, key: &str) -> Markup {
        html! { (hidden(ORIGIN, key)) (hidden(".request", &self.request_id)) (hidden(".do", "record")) }
    }

    /// Says what the check covered.
    fn outcome(&self, is_doubtful: bool) -> Markup {
        html! {
            @match &self.verdict {
                Verdict::Accepted => { @if !is_doubtful { p.finding { (tr(m::EVENT_REVIEW)) } } }
                Verdict::Unchanged => { p.finding.warning { (tr(m::EVENT_REVIEW_UNCHANGED)) } }
                Verdict::Unchecked(why) => {
                    div.finding.warning role="alert" {
                        strong { (tr(m::EVENT_UNCHECKED)) }
                        p { (tr(m::EVENT_UNCHECKED_HINT)) }
                        p.small.sentence { (localize(why)) }
                    }
                }
            }
        }
    }

    /// Lists the warnings. One that asks for a value links to its field.
    fn warnings(&self, form_url: &str) -> Markup {
        let link = |name: &str| html! { " " a href={ (form_url) "#" (field::id(name, 0)) } { (tr(m::EVENT_ENTER_IT)) } };
        html! {
            div.finding.warning role="alert" {
                strong { (tr(m::EVENT_DOUBTFUL)) }
                ul {
                    @if let Some(warning) = self.change.warning() { li { (warning) (link("place")) } }
                    @if self.has_stranger() { li { (tr(m::REVIEW_STRANGER)) } }
                    @if self.findings.has_bad_card() { li { (tr(m::REVIEW_CARD_DOUBTFUL)) } }
                    @for doubt in &self.doubts {
                        li {
                            (words::doubt(*doubt))
                            @if *doubt == Doubt::NoNationality { (link("nationality")) }
                            @if *doubt == Doubt::NoResidence { (link("home")) }
                        }
                    }
                }
                @if self.findings.hides_duplicate {
                    p { strong { (tr(m::REVIEW_HIDDEN_DUPLICATE)) } }
                } @else if let Some(uid) = self.duplicate {
                    form.actions method="post" action=(PERSON) {
                        (self.context.hidden())
                        button.second name="key" value={ "uid=" (uid) } { (tr(m::EVENT_SHOW_DUPLICATE)) }
                    }
                }
            }
        }
    }

    /// Describes the event with the labels and in the order of the form. Each value links to its field at `form_url`.
    pub fn facts(&self, form: &Form, form_url: Option<&String>) -> Markup {
        let (groups, mut stated) = (form.groups(), form.stated(&self.entries.entered()));
        let place = |it: &Stated<'_>| {
            groups.iter().enumerate().find_map(|(group, (_, fields))| {
                Some((group, it.row, fields.iter().position(|field| field.name == it.field.name)?))
            })
        };
        stated.sort_by_key(place);
        html! {
            dl.facts {
                @for it in &stated {
                    dt { (it.field.label) }
                    dd {
                        @if let Some(named) = self.found.person(&it.field.name, it.row) {
                            @if named.redirected {
                                (localize(m::ReviewRedirected { number: self.entries.nth(&it.field.name, it.row) })) " "
                            }
                            (people::display_name(&named.person))
                            " (" (people::key(&named.person.personal_id, named.person.uid)) ")"
                            (people::badge(named.standing))
                        } @else if it.value.as_array().is_some_and(Vec::is_empty) {
                            strong { (tr(m::REVIEW_REMOVED)) }
                        } @else { (it.text()) }
                        @if let Some(url) = form_url {
                            " " a.change href={ (url) "#" (field::id(&it.field.name, it.row)) } aria-label={ (tr(m::REVIEW_CHANGE)) ": " (it.field.label) } { (tr(m::REVIEW_CHANGE)) }
                        }
                        (self.findings.card(&it.field.name, it.row))
                    }
                }
                dt { (tr(m::CONTEXT_OFFICER)) } dd { (self.context.officer()) }
            }
        }
    }
}
