//! The form that reports a suspected error in a person's record.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{Redirect, Response};
use dancu_client::request_id;
use dancu_forms::{Field, Input, Mistake};
use dancu_proto::registry::{PersonField as F, ReadOptions, RequestContext};
use dancu_ui::json::{named, word};
use dancu_ui::language::tr;
use dancu_ui::{requests, words};
use maud::html;

use super::{REPORT, request};
use crate::pages::entries::{FormData, hidden};
use crate::pages::register::context::{self, PersonRequest};
use crate::pages::register::{field, people};
use crate::pages::visits;
use crate::{Console, m};

/// The fields that can be ticked. The command line and the API take any.
const REPORTABLE: [F; 12] = [
    F::BirthName,
    F::BirthDate,
    F::Gender,
    F::PersonalId,
    F::OldIdNumbers,
    F::Nationalities,
    F::PhysicalStatus,
    F::PermanentResidence,
    F::TemporaryResidences,
    F::MaritalStatus,
    F::Relations,
    F::Credentials,
];

/// Sends a complete report and redirects to its page. Any other form leads to the form's own page.
pub async fn submit(State(console): State<Arc<Console>>, mut entries: FormData) -> Redirect {
    let client = console.user.context(&entries, &console.client).client(&console.client);
    let fields: Vec<F> = entries.all("field").filter_map(named).collect();
    let evidence = requests::one_line(entries.get("evidence"));
    let mut outcome = None;
    if let Some(key) = entries.get("key").parse().ok().filter(|_| !fields.is_empty() && !evidence.is_empty())
    {
        let context = RequestContext { request_id: entries.get(".request").to_owned(), ..client.context() };
        match client.report_error(context, key, &fields, evidence).await {
            Ok(response) => {
                entries.set("request", 0, &response.request.unwrap_or_default().id);
                return request::open(&console, entries, Some(Arc::new(Ok(None))));
            }
            Err(error) => outcome = Some(Arc::new(Err(error))),
        }
    }
    let key = console.visits.insert(REPORT, entries);
    console.visits.update(&key, |visit| visit.results.step = outcome);
    Redirect::to(&visits::url(REPORT, &key))
}

/// Shows the form.
pub async fn show(request: PersonRequest) -> Response {
    let (entries, outcome) = (&request.page.visit.entries, request.page.visit.results.step.as_deref());
    let named = people::named(&request.client(), vec![request.key.clone()], ReadOptions::default()).await;
    let error = outcome.and_then(|outcome| outcome.as_ref().err());
    // If the report may have been stored, sending it again must not store a second one.
    let key = if error.is_some_and(dancu_client::ClientError::is_unknown) {
        entries.get(".request").to_owned()
    } else {
        request_id()
    };
    request.render(m::REPORT_TITLE, || {
        let evidence = Field { required: true, ..field::own("evidence", tr(m::REPORT_EVIDENCE), tr(m::REPORT_EVIDENCE_HELP), Input::Text) };
        let fields = [field::own("field", tr(m::REPORT_FIELDS), "", Input::Text), evidence];
        let missing = [("field", m::REPORT_FIELDS_MISSING), ("evidence", m::REPORT_EVIDENCE_MISSING)];
        let missing = missing.into_iter().filter(|(name, _)| entries.has(".request") && entries.get(name).trim().is_empty());
        let mistakes = missing.map(|(name, text)| Mistake::of(name, tr(text))).chain(error.map(|error| context::mistake(error, None)));
        let mistakes: Vec<Mistake> = mistakes.collect();
        html! {
            (request.back_to_record())
            (field::summary(&mistakes, &fields))
            form.card.column method="post" action=(REPORT) {
                (hidden("key", entries.get("key"))) (hidden(".request", &key))
                @for named in named.iter().flatten() { h2.person { (named.label()) } }
                fieldset {
                    legend { (fields[0].label) }
                    @for (row, it) in REPORTABLE.into_iter().enumerate() {
                        label.choice {
                            input #(field::id("field", row)) type="checkbox" name="field" value=(word(it)) checked[entries.all("field").any(|ticked| ticked == word(it))];
                            (words::in_words(it))
                        }
                    }
                }
                (field::shown(&fields[1], 0, entries.get("evidence"), &mistakes))
                (request.context.fields(false, &mistakes))
                p.actions { button { (tr(m::REPORT_SEND)) } }
            }
        }
    })
}
