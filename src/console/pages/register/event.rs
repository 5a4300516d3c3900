//! The form for a life event, such as a birth or a marriage. Before anything is written, a confirmation page describes what will
//! be recorded. The event is recorded at most once, even if the form is submitted twice.
//!
//! A result page then shows one of four outcomes:
//!
//! * The event was recorded.
//! * The event was rejected.
//! * The event looks like a mistake and needs the clerk's confirmation (a plausibility warning).
//! * It is unknown whether the event was recorded.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use dancu_client::{ClientError, request_id};
use dancu_domain::validate;
use dancu_forms::{Change, Field, Form, Input, Mistake};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{Consistency, Doubt, ErrorReason, PersonKey, ReadOptions, WriteResponse};
use dancu_ui::language::{Message, localize, tr};
use dancu_ui::{json, words};
use maud::{Markup, html};
use serde_json::Value;

use super::context::{Context, OFFICER};
use super::people::Named;
use super::{PERSON, TAB, field, people};
use crate::frame::{Content, Reader};
use crate::pages::entries::{FormData, hidden};
use crate::pages::problem;
use crate::{Console, m};

/// A life event form with the user's input.
pub struct Submission {
    pub form: Form,
    /// The submitted fields.
    pub entries: FormData,
    /// The context of the calls.
    pub context: Context,
    /// The idempotency key of the write. It is generated with the form, so that a form that is submitted twice is recorded once.
    pub request_id: String,
    /// The revision at which the user saw the people involved; empty until then.
    pub seen: String,
}

/// The part of an event that comes from one form field.
struct Part<'a> {
    field: &'a Field,
    row: usize,
    /// The part's field name in the event, which determines how the value is formatted.
    name: String,
    value: Value,
}

/// Serves the empty form.
pub async fn empty(console: State<Arc<Console>>, kind: Path<String>, reader: Reader) -> Response {
    answer(console, kind, reader, FormData::default()).await
}

/// Handles a submitted form: adds more fields, shows the confirmation page, or records the event.
pub async fn answer(
    State(console): State<Arc<Console>>,
    Path(kind): Path<String>,
    reader: Reader,
    entries: FormData,
) -> Response {
    let Some(form) = reader.write(|| Form::of(&kind)) else { return console.not_found(&reader) };
    let context = console.last_officer.context(&entries, &console.client);
    let request_id =
        Some(entries.get(".request")).filter(|id| !id.is_empty()).map_or_else(request_id, str::to_owned);
    let seen = entries.get(".seen").to_owned();
    let sheet = Submission { form, entries, context, request_id, seen };
    match sheet.entries.get(".do") {
        "check" => check(&console, &reader, sheet).await,
        "record" => record(&console, &reader, sheet).await,
        _ => sheet.page(&console, &reader, &[], None),
    }
}

/// A description of a change for the confirmation page.
#[derive(Default)]
pub struct Facts {
    /// The label and the formatted value of each field.
    stated: Vec<(String, String)>,
    /// The revision at which the people involved were read; 0 if there are none.
    revision: u64,
}

/// Shows the confirmation page, or the form with its validation errors.
pub async fn check(console: &Console, reader: &Reader, mut sheet: Submission) -> Response {
    let change = match reader.write(|| sheet.change()) {
        Ok(change) => change,
        Err(mistakes) => return sheet.page(console, reader, &mistakes, None),
    };
    let facts = match facts(console, reader, &sheet, &change).await {
        Ok(facts) => facts,
        Err(mistakes) => return sheet.page(console, reader, &mistakes, None),
    };
    // If the form was not opened from a record, this page is the first on which the user sees these people.
    if facts.revision != 0 && sheet.seen.is_empty() {
        sheet.seen = facts.revision.to_string();
    }
    console.page(reader, Some(TAB), || Content::new(sheet.form.title.clone(), sheet.summary(&change, &facts)))
}

/// Describes a change, looking up the names of the people involved.
///
/// # Errors
/// One error for each person who is not in the registry.
pub async fn facts(
    console: &Console,
    reader: &Reader,
    sheet: &Submission,
    change: &Change,
) -> Result<Facts, Vec<Mistake>> {
    let parts = sheet.parts(&serde_json::to_value(change).unwrap_or_default());
    let key = |part: &Part<'_>| {
        json::read_value::<PersonKey>(&part.value).ok().filter(|_| part.field.input == Input::Person)
    };
    let keys: Vec<Option<PersonKey>> = parts.iter().map(key).collect();
    let client = sheet.context.client(&console.client);
    let people = keys.iter().flatten().cloned().collect();
    let mut names = people::named(&client, reader, people, ReadOptions::default()).await.into_iter();
    let names: Vec<_> = keys.iter().map(|key| key.as_ref().and_then(|_| names.next())).collect();
    let mistakes = reader.write(|| {
        parts.iter().zip(&names).filter_map(|(part, name)| unknown(part, name.as_ref()?)).collect::<Vec<_>>()
    });
    if !mistakes.is_empty() {
        return Err(mistakes);
    }
    let revision = names.iter().flatten().flatten().map(|person| person.revision).min().unwrap_or(0);
    let fact = |(part, person): (&Part<'_>, Option<Result<Named, ErrorReason>>)| {
        let value = words::line(&part.name, &part.value);
        let name = person.and_then(Result::ok).map(|person| format!("{} ({value})", person.name));
        (part.field.label.clone(), name.unwrap_or(value))
    };
    let stated = reader.write(|| parts.iter().zip(names).map(fact).collect());
    Ok(Facts { stated, revision })
}

/// The validation error for a person who does not exist. If the lookup failed for another reason, the page shows only the number.
fn unknown(part: &Part<'_>, person: &Result<Named, ErrorReason>) -> Option<Mistake> {
    use ErrorReason as R;
    let reason = *person.as_ref().err()?;
    let is_wrong =
        [R::PersonNotFound, R::AmbiguousKey, R::CredentialNotFound, R::IdStructureInvalid, R::FieldInvalid];
    let text = problem::words(reason).to_owned();
    is_wrong.contains(&reason).then(|| Mistake { field: part.field.name.clone(), row: part.row, text })
}

impl Submission {
    /// The URL path of the form.
    pub fn path(&self) -> String {
        format!("/register/event/{}", self.form.kind)
    }

    /// Parses the change, and validates it by the rules that do not need the registry. Every change requires an officer.
    fn change(&self) -> Result<Change, Vec<Mistake>> {
        let read = self.form.read(&self.entries.entered()).and_then(|change| self.valid(change));
        match (read, self.context.officer_error()) {
            (Ok(change), None) => Ok(change),
            (read, officer) => Err(read.err().into_iter().flatten().chain(officer).collect()),
        }
    }

    fn valid(&self, change: Change) -> Result<Change, Vec<Mistake>> {
        let general = |text: String| vec![Mistake { field: String::new(), row: 0, text }];
        let change = change.checked().map_err(|failure| general(failure.to_string()))?;
        let valid = validate::write(&change.write());
        valid.map_err(|why| vec![self.mistake(why.reason(), &why.field, &why.message())])?;
        Ok(change)
    }

    /// Converts a rejection to a validation error on the form field that it refers to.
    pub fn mistake(&self, reason: ErrorReason, path: &str, detail: &Message) -> Mistake {
        // On the form, a person's return to a household is expressed by the role field.
        let path = if path.ends_with(".household") { format!("{path}.role") } else { path.to_owned() };
        let at = self.form.field_at(&path).map(|(field, row)| (field.name.clone(), row));
        let (field, row) = at.unwrap_or_default();
        Mistake { field, row, text: problem::in_detail(reason, detail) }
    }

    /// Splits an event into its parts, in the order of the form fields.
    fn parts(&self, event: &Value) -> Vec<Part<'_>> {
        let mut parts = Vec::new();
        self.collect("", event, &mut parts);
        let place = |part: &Part<'_>| self.form.fields.iter().position(|field| field.name == part.field.name);
        let people = self.form.fields.iter().position(|field| field.repeated);
        parts.sort_by_key(|part| {
            (if part.field.repeated { people } else { place(part) }, part.row, place(part))
        });
        parts
    }

    fn collect<'a>(&'a self, path: &str, value: &Value, parts: &mut Vec<Part<'a>>) {
        match (self.form.field_at(path), value) {
            (Some((field, row)), _) => {
                let name = path.rsplit('.').next().unwrap_or_default().to_owned();
                parts.push(Part { field, row, name, value: value.clone() });
            }
            (None, Value::Object(fields)) => {
                fields.iter().for_each(|(name, value)| self.collect(&format!("{path}.{name}"), value, parts));
            }
            (None, Value::Array(items)) => {
                items
                    .iter()
                    .enumerate()
                    .for_each(|(i, value)| self.collect(&format!("{path}[{i}]"), value, parts));
            }
            (None, _) => {}
        }
    }

    /// Renders the page with the form, the user's input and any errors.
    pub fn page(
        &self,
        console: &Console,
        reader: &Reader,
        mistakes: &[Mistake],
        error: Option<&ClientError>,
    ) -> Response {
        console.page(reader, Some(TAB), || {
            Content::new(
                self.form.title.clone(),
                html! {
                    @if let Some(error) = error { (problem::error_box(error)) }
                    (self.fields(mistakes, error.is_some_and(problem::needs_other_context)))
                },
            )
        })
    }

    /// Renders the form.
    pub fn fields(&self, mistakes: &[Mistake], needs_other_context: bool) -> Markup {
        let people = self.form.fields.iter().find(|field| field.repeated).map(|field| &field.name);
        let is_general =
            |mistake: &&Mistake| mistake.field != OFFICER && self.form.field(&mistake.field).is_none();
        let general = mistakes.iter().filter(is_general);
        let about = self.entries.get(".about");
        html! {
            @if !mistakes.is_empty() {
                div.finding.bad role="alert" {
                    (tr(m::EVENT_INVALID))
                    @for mistake in general { p.sentence { (mistake.text) } }
                }
            }
            form.card method="post" action=(self.path()) {
                (hidden(".request", &self.request_id)) (hidden(".seen", &self.seen))
                @if !about.is_empty() { (hidden(".about", about)) p { (tr(m::EVENT_ABOUT)) " " strong { (about) } } }
                div.fields {
                    @for field in &self.form.fields {
                        @if !field.repeated {
                            (field::shown(field, 0, self.entries.nth(&field.name, 0), mistakes))
                        } @else if Some(&field.name) == people {
                            @for row in 0..self.rows() { (self.person(row, mistakes)) }
                        }
                    }
                    (self.context.fields(needs_other_context, mistakes))
                }
                // The Enter key activates the first button.
                p.actions {
                    button name=".do" value="check" { (tr(m::EVENT_CHECK)) }
                    @if people.is_some() { button.second name=".do" value="more" { (tr(m::EVENT_ADD_PERSON)) } }
                    a.button.second href=(TAB.path) { (tr(m::EVENT_CANCEL)) }
                }
            }
        }
    }

    /// The number of people for whom the form shows fields.
    fn rows(&self) -> usize {
        let repeated = self.form.fields.iter().filter(|field| field.repeated);
        let filled = repeated.map(|field| self.entries.all(&field.name).count()).max().unwrap_or(0);
        filled.max(1) + usize::from(self.entries.get(".do") == "more")
    }

    /// The fields for one of several people.
    fn person(&self, row: usize, mistakes: &[Mistake]) -> Markup {
        html! {
            fieldset.whole {
                legend { (localize(m::EventPerson { number: row + 1 })) }
                div.fields {
                    @for field in self.form.fields.iter().filter(|field| field.repeated) {
                        (field::shown(field, row, self.entries.nth(&field.name, row), mistakes))
                    }
                }
            }
        }
    }

    /// The confirmation page: what will be recorded, and the button that records it.
    fn summary(&self, change: &Change, facts: &Facts) -> Markup {
        let (event, warning) = (serde_json::to_string(change).unwrap_or_default(), change.warning());
        html! {
            p.finding.warning { (tr(m::EVENT_REVIEW)) }
            @if let Some(warning) = warning { p.finding.bad role="alert" { (warning) } }
            form.card method="post" action=(self.path()) {
                (self.carried(&self.request_id, &event))
                (listed(facts))
                (decision(warning.is_some()))
            }
        }
    }

    /// Hidden form fields with everything that the next page needs: the event as it was shown, and the input in case the user
    /// goes back to change it.
    pub fn carried(&self, request_id: &str, event: &str) -> Markup {
        html! {
            (self.entries.hidden()) (self.context.hidden())
            (hidden(".request", request_id)) (hidden(".event", event)) (hidden(".about", self.entries.get(".about")))
            (hidden(".seen", &self.seen))
        }
    }
}

/// Renders the description of a change.
pub fn listed(facts: &Facts) -> Markup {
    html! { dl.facts { @for (label, value) in &facts.stated { dt { (label) } dd { (value) } } } }
}

/// The buttons of the confirmation page. The first is the default button, which the Enter key activates; if there is a warning,
/// it leads back to the form.
pub fn decision(is_doubtful: bool) -> Markup {
    let (record, change) = (("record", tr(m::EVENT_RECORD)), ("change", tr(m::EVENT_EDIT)));
    let checked = ("record", tr(m::EVENT_CONFIRM));
    let [main, second] = if is_doubtful { [change, checked] } else { [record, change] };
    html! {
        p.actions {
            button name=".do" value=(main.0) { (main.1) }
            button.second name=".do" value=(second.0) { (second.1) }
        }
    }
}

/// Records the event that the user has confirmed.
pub async fn record(console: &Console, reader: &Reader, mut sheet: Submission) -> Response {
    let change = json::read::<Change>(sheet.entries.get(".event").as_bytes()).ok();
    let change = change.filter(|_| sheet.context.officer_error().is_none());
    let Some(change) = change.and_then(|change| change.checked().ok()) else {
        return check(console, reader, sheet).await;
    };
    let client = sheet.context.client(&console.client);
    let mut context = client.context();
    context.request_id.clone_from(&sheet.request_id);
    context.confirmed = confirmed(&sheet);
    context.seen_revision = sheet.seen.parse().unwrap_or_default();
    context.interactive = true;
    let error = match change.send(&client, context).await {
        Ok(answer) => return recorded(console, reader, &sheet, &answer).await,
        Err(error) => error,
    };
    let (doubtful, unknown) = (error.reason() == ErrorReason::Doubtful, error.is_unknown());
    if doubtful || unknown {
        let facts =
            if doubtful { facts(console, reader, &sheet, &change).await } else { Ok(Facts::default()) };
        let facts = facts.unwrap_or_default();
        return console.page(reader, Some(TAB), || {
            Content::new(
                sheet.form.title.clone(),
                if unknown { unknown_outcome(&sheet, &error) } else { doubts(&sheet, &facts, &error) },
            )
        });
    }
    // The response for this request id is final, so the next submission needs a new one.
    sheet.request_id = request_id();
    // The user is now told that the record has changed, and may still overwrite it.
    sheet.seen = error.current_record_revision().map_or(sheet.seen, |revision| revision.to_string());
    let mistake = reader.write(|| sheet.mistake(error.reason(), error.field(), &error.localizable()));
    if mistake.field.is_empty() {
        return sheet.page(console, reader, &[], Some(&error));
    }
    sheet.page(console, reader, &[mistake], None)
}

/// The plausibility warnings that the user has confirmed.
fn confirmed(sheet: &Submission) -> Vec<i32> {
    let named = sheet.entries.all(".confirm").filter_map(json::named::<Doubt>);
    named.map(Into::into).collect()
}

/// The result page for an event that was recorded.
async fn recorded(
    console: &Console,
    reader: &Reader,
    sheet: &Submission,
    answer: &WriteResponse,
) -> Response {
    let written = answer.written.clone().unwrap_or_default();
    let uids: Vec<u64> = std::iter::once(written.person_uid).chain(written.others).collect();
    let revision = answer.meta.as_ref().map_or(0, |meta| meta.revision);
    let options =
        ReadOptions { consistency: Consistency::AtLeast.into(), revision, ..ReadOptions::default() };
    let keys = uids.iter().copied().map(|uid| Key::PersonUid(uid).into()).collect();
    let names = people::named(&sheet.context.client(&console.client), reader, keys, options).await;
    console.page(reader, Some(TAB), || {
        let done = if written.changed { tr(m::EVENT_RECORDED) } else { tr(m::EVENT_UNCHANGED) };
        let body = html! {
            div.finding.good role="status" {
                strong { (done) }
                @if !written.new_personal_id.is_empty() {
                    p { (tr(m::EVENT_NEW_PERSONAL_ID)) " " span.figure { (written.new_personal_id) } }
                }
            }
            form.card method="post" action=(PERSON) {
                (sheet.context.hidden())
                h2 { (tr(m::EVENT_RECORDS)) }
                @for (uid, name) in uids.iter().zip(names) {
                    p {
                        button.link name="key" value={ "uid=" (uid) } {
                            (name.map_or_else(|_| localize(m::RecordByUid { uid }), |person| person.name))
                        }
                    }
                }
                p.actions {
                    a.button.second href=(sheet.path()) { (tr(m::EVENT_ANOTHER)) }
                    a.button.second href=(TAB.path) { (tr(m::SEARCH_TITLE)) }
                }
            }
        };
        Content::new(sheet.form.title.clone(), body)
    })
}

/// The result page for a lost response. Submitting the same form again returns the outcome.
fn unknown_outcome(sheet: &Submission, error: &ClientError) -> Markup {
    html! {
        div.finding.warning role="alert" {
            strong { (tr(m::EVENT_OUTCOME_UNKNOWN)) }
            p { (tr(m::EVENT_RETRY_HINT)) }
            p.small { (problem::with_field(error)) }
        }
        form.card method="post" action=(sheet.path()) {
            (sheet.carried(&sheet.request_id, sheet.entries.get(".event")))
            @for doubt in sheet.entries.all(".confirm") { (hidden(".confirm", doubt)) }
            p.actions { button name=".do" value="record" { (tr(m::EVENT_RETRY)) } }
        }
    }
}

/// The result page for plausibility warnings. Confirming them sends the event with a new request id.
fn doubts(sheet: &Submission, facts: &Facts, error: &ClientError) -> Markup {
    let doubts = error.doubts();
    let all = doubts.iter().map(|doubt| *doubt as i32).chain(confirmed(sheet));
    let words: Vec<&str> = all.filter_map(|doubt| Doubt::try_from(doubt).ok()).map(json::word).collect();
    html! {
        div.finding.warning role="alert" {
            strong { (tr(m::EVENT_DOUBTFUL)) }
            ul { @for doubt in doubts { li { (words::doubt(doubt)) } } }
            @if let Some(uid) = error.person_uid().filter(|_| error.doubts().contains(&Doubt::RecordedAlready)) {
                form method="post" action=(PERSON) target="_blank" {
                    (sheet.context.hidden())
                    button.second name="key" value={ "uid=" (uid) } { (tr(m::EVENT_SHOW_DUPLICATE)) }
                }
            }
        }
        form.card method="post" action=(sheet.path()) {
            (sheet.carried(&request_id(), sheet.entries.get(".event")))
            @for word in &words { (hidden(".confirm", word)) }
            (listed(facts))
            (decision(true))
        }
    }
}
