//! The request context, which tells the registry who makes a call and why. It consists of the officer (the clerk's id), the
//! purpose, the legal basis, the administrative procedure that the call is for, and the person's consent.
//!
//! The options of `dancu console` set the defaults. The user can change the values, and hidden form fields carry them from page
//! to page. Those fields are lost when the user follows a link, so the console also keeps the last officer id in memory.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{FromRequest, FromRequestParts as _, Request};
use axum::response::{IntoResponse, Redirect, Response};
use dancu_client::{Client, ClientError, ClientOptions};
use dancu_domain::validate::MAX_STALENESS_MS;
use dancu_forms::{Input, Mistake};
use dancu_proto::registry::{Consistency, LegalBasis, PersonKey, ReadOptions, ResponseMeta};
use dancu_ui::json::{Words as _, named, word};
use dancu_ui::language::{Text, localize, tr};
use maud::{Markup, html};
use parking_lot::Mutex;
use tonic::Code;

use super::{TAB, field};
use crate::frame::{Content, Reader};
use crate::pages::entries::{FormData, hidden};
use crate::pages::problem;
use crate::{Console, m};

/// Deadline of a read, so that no page waits long for a node.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The names of the context's form fields, without their leading dot.
const NAMES: [&str; 5] = ["officer", "purpose", "basis", "procedure", "consent"];

/// The name of the officer's form field.
pub const OFFICER: &str = ".officer";

/// The registry's limit on the length of an officer id, in characters.
const OFFICER_CHARS: usize = 20;

/// The officer that the user entered last. One value suffices, because a console has one user.
#[derive(Default)]
pub struct LastOfficer(Mutex<String>);

impl LastOfficer {
    /// The context from a submitted form. If the form has no officer field, the last officer is used.
    pub fn context(&self, entries: &FormData, client: &Client) -> Context {
        let mut context = Context::of(entries, client);
        let mut officer = self.0.lock();
        if entries.has(OFFICER) {
            officer.clone_from(&context.0[0]);
        } else if !officer.is_empty() {
            context.0[0].clone_from(&officer);
        }
        context
    }
}

/// The values of the context's form fields, in the order of [`NAMES`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Context([String; 5]);

impl Context {
    /// Takes each value from the submitted form, or else from the console's options.
    pub fn of(entries: &FormData, client: &Client) -> Self {
        let options = client.options();
        let basis = word(options.legal_basis).to_owned();
        let stated =
            [&options.officer_id, &options.purpose, &basis, &options.procedure_code, &options.consent_id];
        let mut context = stated.map(String::clone);
        for (name, value) in NAMES.iter().zip(&mut context) {
            let name = format!(".{name}");
            if entries.has(&name) {
                entries.get(&name).clone_into(value);
            }
        }
        Self(context)
    }

    /// The client for calls in this context.
    pub fn client(&self, client: &Client) -> Client {
        let [officer_id, purpose, basis, procedure_code, consent_id] = self.0.clone();
        let legal_basis = named(&basis).unwrap_or_default();
        let options = client.options().clone();
        client.with_options(ClientOptions {
            officer_id,
            purpose,
            legal_basis,
            procedure_code,
            consent_id,
            ..options
        })
    }

    /// Performs a linearizable read. If the cluster is unavailable, falls back to a bounded-stale read with the largest allowed
    /// bound.
    ///
    /// # Errors
    /// The error of the linearizable read.
    pub async fn read<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        client: &Client,
        read: impl Fn(Client, ReadOptions) -> F,
    ) -> Result<T, ClientError> {
        let client = self.client(client);
        let deadline = client.options().deadline.min(TIMEOUT);
        let client = client.with_options(ClientOptions { deadline, ..client.options().clone() });
        let present = read(client.clone(), ReadOptions::default()).await;
        match present {
            Err(error) if matches!(error.code(), Code::Unavailable | Code::DeadlineExceeded) => {
                let consistency = Consistency::BoundedStale.into();
                let copy =
                    ReadOptions { consistency, max_staleness_ms: MAX_STALENESS_MS, ..ReadOptions::default() };
                read(client, copy).await.map_err(|_| error)
            }
            answer => answer,
        }
    }

    /// Hidden form fields that carry the context to the next page.
    pub fn hidden(&self) -> Markup {
        html! {
            @for (name, value) in NAMES.iter().zip(&self.0) { (hidden(&format!(".{name}"), value)) }
        }
    }

    /// The validation error for the officer, if any. Every write requires an officer.
    pub fn officer_error(&self) -> Option<Mistake> {
        let length = self.0[0].chars().count();
        let text = match length {
            0 => localize(m::CONTEXT_OFFICER_MISSING),
            1..=OFFICER_CHARS => return None,
            _ => localize(m::ContextOfficerTooLong { max: OFFICER_CHARS }),
        };
        Some(Mistake { field: OFFICER.to_owned(), row: 0, text })
    }

    /// The context's visible form fields. All but the officer are collapsed, unless the user opens them or `asked_for` is set.
    pub fn fields(&self, asked_for: bool, mistakes: &[Mistake]) -> Markup {
        let bases = std::iter::once("").chain(LegalBasis::WORDS.iter().copied()).map(str::to_owned);
        let fields = [
            ("purpose", m::COLUMN_PURPOSE, tr(m::CONTEXT_PURPOSE_HELP), Input::Text),
            ("basis", m::CONTEXT_LEGAL_BASIS, "", Input::Choice(bases.collect())),
            ("procedure", m::COLUMN_PROCEDURE, tr(m::CONTEXT_PROCEDURE_HELP), Input::Text),
            ("consent", m::CONTEXT_CONSENT, tr(m::CONTEXT_CONSENT_HELP), Input::Text),
        ];
        let officer = field::own(OFFICER, tr(m::CONTEXT_OFFICER), tr(m::CONTEXT_OFFICER_HELP), Input::Text);
        html! {
            (field::shown(&officer, 0, &self.0[0], mistakes))
            details.whole open[asked_for] {
                summary { (tr(m::CONTEXT_DETAILS)) }
                div.fields {
                    @for ((name, label, help, input), value) in fields.into_iter().zip(&self.0[1..]) {
                        (field::shown(&field::own(&format!(".{name}"), tr(label), help, input), 0, value, &[]))
                    }
                }
            }
        }
    }
}

/// A request for a page about one person, who is identified in the submitted form.
pub struct PersonRequest {
    pub console: Arc<Console>,
    /// The user who requested the page.
    pub reader: Reader,
    /// The submitted form.
    pub entries: FormData,
    /// The context of the calls.
    pub context: Context,
    pub key: PersonKey,
}

impl FromRequest<Arc<Console>> for PersonRequest {
    type Rejection = Response;

    async fn from_request(request: Request, console: &Arc<Console>) -> Result<Self, Response> {
        let (mut parts, body) = request.into_parts();
        let Ok(reader) = Reader::from_request_parts(&mut parts, console).await;
        let entries = FormData::from_request(Request::from_parts(parts, body), console).await;
        let entries = entries.map_err(IntoResponse::into_response)?;
        // If the form identifies no person, redirect to the search.
        let key = entries.get("key").parse().map_err(|_| Redirect::to(TAB.path).into_response())?;
        let context = console.last_officer.context(&entries, &console.client);
        Ok(Self { console: console.clone(), reader, entries, context, key })
    }
}

impl PersonRequest {
    /// The client for calls in the context of the form.
    pub fn client(&self) -> Client {
        self.context.client(&self.console.client)
    }

    /// Reads data about the person; see [`Context::read`].
    ///
    /// # Errors
    /// The error of the linearizable read.
    pub async fn read<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        read: impl Fn(Client, PersonKey, ReadOptions) -> F,
    ) -> Result<T, ClientError> {
        let read = |client, options| read(client, self.key.clone(), options);
        self.context.read(&self.console.client, read).await
    }

    /// Renders the page at `path` with the result of a read, or with its error.
    pub fn page<T>(
        &self,
        (path, title): (&str, Text),
        read: Result<&T, &ClientError>,
        body: impl FnOnce(&T) -> Markup,
    ) -> Response {
        let failed = |error| failed(path, &self.entries, &self.context, error);
        let write = || Content::new(tr(title), read.map_or_else(failed, body));
        self.console.page(&self.reader, Some(TAB), write)
    }
}

/// Renders a failed read, with a form that retries it.
fn failed(path: &str, entries: &FormData, context: &Context, error: &ClientError) -> Markup {
    html! {
        (problem::error_box(error))
        form.card method="post" action=(path) {
            (entries.hidden())
            (context.fields(problem::needs_other_context(error), &[]))
            p.actions { button { (tr(m::RECORD_RETRY)) } a.button.second href="/register" { (tr(m::SEARCH_TITLE)) } }
        }
    }
}

/// Warns how stale a response may be, if it came from a bounded-stale read.
pub fn stale_read_warning(meta: Option<&ResponseMeta>) -> Markup {
    let meta = meta.filter(|meta| meta.consistency_served() == Consistency::BoundedStale);
    let seconds = meta.map(|meta| u64::from(meta.staleness_bound_ms).div_ceil(1000));
    html! {
        @if let Some(seconds) = seconds {
            p.finding.warning {
                (localize(m::RecordStale { seconds }))
            }
        }
    }
}
