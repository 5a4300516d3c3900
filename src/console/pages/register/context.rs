//! On whose behalf, what for and on which legal basis the register is asked. The options of `dancu console` say it; the reader can
//! change it, and the forms take it along. The officer is remembered besides, for the pages that no form leads to.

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
use dancu_ui::language::{fill, tr};
use maud::{Markup, html};
use parking_lot::Mutex;
use tonic::Code;

use super::{TAB, field};
use crate::Console;
use crate::frame::{Content, Reader};
use crate::pages::entries::{Entries, hidden};
use crate::pages::problem;

/// Time limit of a read, so that no page waits long for a node.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The entries, without the dot before them.
const NAMES: [&str; 5] = ["officer", "purpose", "basis", "procedure", "consent"];

/// The entry with the officer.
pub const OFFICER: &str = ".officer";

/// The most characters of it that the register takes.
const OFFICER_CHARS: usize = 20;

/// The officer whom the reader entered last. A console has one reader.
#[derive(Default)]
pub struct Memory(Mutex<String>);

impl Memory {
    /// The context of the entries, with the officer of an earlier page if they name none.
    pub fn context(&self, entries: &Entries, client: &Client) -> Context {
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

/// The context of the calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Context([String; 5]);

impl Context {
    /// What the reader entered, or the options of the console.
    pub fn of(entries: &Entries, client: &Client) -> Self {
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

    /// Reads the present state. Without a majority it reads the copy of a node, however old.
    ///
    /// # Errors
    /// That of the first attempt.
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

    /// The entries for the next page, unseen.
    pub fn hidden(&self) -> Markup {
        html! {
            @for (name, value) in NAMES.iter().zip(&self.0) { (hidden(&format!(".{name}"), value)) }
        }
    }

    /// What is wrong with the officer, whom every change needs.
    pub fn without_officer(&self) -> Option<Mistake> {
        let length = self.0[0].chars().count();
        let text = match length {
            0 => tr("this is needed").to_owned(),
            1..=OFFICER_CHARS => return None,
            _ => fill("at most {} characters", &[&OFFICER_CHARS]),
        };
        Some(Mistake { field: OFFICER.to_owned(), row: 0, text })
    }

    /// The officer, and the other entries, which are closed until the reader wants to see them or the register asks for them.
    pub fn fields(&self, asked_for: bool, mistakes: &[Mistake]) -> Markup {
        let bases = std::iter::once("").chain(LegalBasis::WORDS.iter().copied()).map(str::to_owned);
        let fields = [
            ("purpose", tr("as in the licence of your agency"), Input::Text),
            ("basis", "", Input::Choice(bases.collect())),
            ("procedure", tr("its code, for example 1.000656"), Input::Text),
            ("consent", tr("its number, if the legal basis is a consent"), Input::Text),
        ];
        let officer =
            field::own(OFFICER, tr("Officer"), tr("name or number, at most 20 characters"), Input::Text);
        html! {
            (field::shown(&officer, 0, &self.0[0], mistakes))
            details.whole open[asked_for] {
                summary { (tr("Purpose and legal basis")) }
                div.fields {
                    @for ((name, help, input), value) in fields.into_iter().zip(&self.0[1..]) {
                        (field::shown(&field::own(&format!(".{name}"), tr(name), help, input), 0, value, &[]))
                    }
                }
            }
        }
    }
}

/// A request for a page about the person in its form.
pub struct Visit {
    pub console: Arc<Console>,
    /// Who reads the page.
    pub reader: Reader,
    /// What the form sent.
    pub entries: Entries,
    /// The context of the calls.
    pub context: Context,
    pub key: PersonKey,
}

impl FromRequest<Arc<Console>> for Visit {
    type Rejection = Response;

    async fn from_request(request: Request, console: &Arc<Console>) -> Result<Self, Response> {
        let (mut parts, body) = request.into_parts();
        let Ok(reader) = Reader::from_request_parts(&mut parts, console).await;
        let entries = Entries::from_request(Request::from_parts(parts, body), console).await;
        let entries = entries.map_err(IntoResponse::into_response)?;
        // Without a person there is only the search.
        let key = entries.get("key").parse().map_err(|_| Redirect::to(TAB.path).into_response())?;
        let context = console.memory.context(&entries, &console.client);
        Ok(Self { console: console.clone(), reader, entries, context, key })
    }
}

impl Visit {
    /// The client for calls in the context of the form.
    pub fn client(&self) -> Client {
        self.context.client(&self.console.client)
    }

    /// Reads about the person: see [`Context::read`].
    ///
    /// # Errors
    /// That of the first attempt.
    pub async fn read<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        read: impl Fn(Client, PersonKey, ReadOptions) -> F,
    ) -> Result<T, ClientError> {
        let read = |client, options| read(client, self.key.clone(), options);
        self.context.read(&self.console.client, read).await
    }

    /// The page at this path, with what was read or the error.
    pub fn page<T>(
        &self,
        (path, title): (&str, &str),
        read: Result<&T, &ClientError>,
        body: impl FnOnce(&T) -> Markup,
    ) -> Response {
        let failed = |error| failed(path, &self.entries, &self.context, error);
        let write = || Content::new(tr(title), read.map_or_else(failed, body));
        self.console.page(&self.reader, Some(TAB), write)
    }
}

/// A failed read, with a form that repeats it.
fn failed(path: &str, entries: &Entries, context: &Context, error: &ClientError) -> Markup {
    html! {
        (problem::told(error))
        form.card method="post" action=(path) {
            (entries.hidden())
            (context.fields(problem::asks_for_context(error), &[]))
            p.actions { button { (tr("Try again")) } a.button.second href="/register" { (tr("Find a person")) } }
        }
    }
}

/// Says how old an answer is if it may not be the present state.
pub fn age(meta: Option<&ResponseMeta>) -> Markup {
    let meta = meta.filter(|meta| meta.consistency_served() == Consistency::BoundedStale);
    let seconds = meta.map(|meta| u64::from(meta.staleness_bound_ms).div_ceil(1000));
    html! {
        @if let Some(seconds) = seconds {
            p.finding.warning {
                (fill("The node has no connection to a majority of the central nodes. This was the state {} seconds ago.", &[&seconds]))
            }
        }
    }
}
