//! The search page. A search by identification number opens the person's record. A search by name lists the matching people.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use dancu_forms::{Input, Mistake, for_forms};
use dancu_lists::import::{address, typed};
use dancu_proto::registry::{
    CredentialType, FindPersonsRequest, FindPersonsResponse, MatchStrength, PersonKey,
};
use dancu_sha256::{hex, unhex};
use dancu_ui::json::{Words as _, fields};
use dancu_ui::language::{localize, tr};
use dancu_ui::words;
use maud::{Markup, html};
use serde_json::{Map, Value};

use super::context::{Context, PersonRequest, stale_read_warning};
use super::{PERSON, TAB, event_buttons, field, record};
use crate::frame::{Content, Reader};
use crate::pages::entries::{FormData, hidden};
use crate::pages::{captioned, problem};
use crate::{Console, m};

/// Fields that may distinguish people with the same name. The results show those that differ.
const DISTINGUISHING_FIELDS: [&str; 8] = [
    "gender",
    "personal_id",
    "old_id_numbers",
    "place_of_origin",
    "birth_place",
    "other_names",
    "physical_status",
    "person_status",
];

/// Results per page.
const PAGE_SIZE: u32 = 50;

/// Serves the empty search form.
pub async fn show(State(console): State<Arc<Console>>, reader: Reader) -> Response {
    let entries = FormData::default();
    page(&console, &reader, &entries, &[], || html! {})
}

/// Runs the submitted search.
pub async fn find(State(console): State<Arc<Console>>, reader: Reader, entries: FormData) -> Response {
    let context = console.last_officer.context(&entries, &console.client);
    if !entries.get("number").is_empty() {
        let Some(key) = number(&entries) else {
            let text = || localize(m::SEARCH_INVALID_NUMBER);
            let mistake = Mistake { field: "number".to_owned(), row: 0, text: reader.write(text) };
            return page(&console, &reader, &entries, &[mistake], || html! {});
        };
        let visit = PersonRequest { console, reader, entries, context, key };
        return match record::read(&visit).await {
            Ok(read) => record::page(&visit, Ok(&read)),
            Err(error) => {
                page(&visit.console, &visit.reader, &visit.entries, &[], || problem::error_box(&error))
            }
        };
    }
    let request = match reader.write(|| request(&entries)) {
        Ok(request) => request,
        Err(mistakes) => return page(&console, &reader, &entries, &mistakes, || html! {}),
    };
    let found = context.read(&console.client, |client, options| {
        let request = FindPersonsRequest { options: Some(options), ..request.clone() };
        async move { client.find(request).await }
    });
    match found.await {
        Ok(found) => page(&console, &reader, &entries, &[], || results(&entries, &context, &found)),
        Err(error) => page(&console, &reader, &entries, &[], || problem::error_box(&error)),
    }
}

/// Parses the entered number as a person key.
fn number(entries: &FormData) -> Option<PersonKey> {
    let number: String = entries.get("number").split_whitespace().collect();
    match entries.get("paper") {
        "" => number.parse().ok(),
        paper => format!("{paper}={number}").parse().ok(),
    }
}

/// Builds the request for a search by name.
fn request(entries: &FormData) -> Result<FindPersonsRequest, Vec<Mistake>> {
    let mut mistakes = Vec::new();
    let mut wrong = |field: &str, text: &str| {
        mistakes.push(Mistake { field: field.to_owned(), row: 0, text: text.to_owned() });
    };
    if entries.get("name").is_empty() {
        wrong("name", tr(m::SEARCH_NAME_MISSING));
    }
    let mut request =
        FindPersonsRequest { name: entries.get("name").to_owned(), limit: PAGE_SIZE, ..Default::default() };
    if !entries.get("born").is_empty() {
        let date = typed("birth_date", entries.get("born")).ok();
        request.birth_date = date.and_then(|date| date.as_str()?.parse().ok());
        if request.birth_date.is_none() {
            wrong("born", tr(m::SEARCH_INVALID_DATE));
        }
    }
    if !entries.get("place").is_empty() {
        match address(entries.get("place")) {
            Ok(unit) => request.unit = Some(unit),
            Err(message) => wrong("place", &for_forms(message)),
        }
    }
    request.page = unhex(entries.get(".page")).unwrap_or_default().into();
    if mistakes.is_empty() { Ok(request) } else { Err(mistakes) }
}

/// Renders the search page with its results.
fn page(
    console: &Console,
    reader: &Reader,
    entries: &FormData,
    mistakes: &[Mistake],
    found: impl FnOnce() -> Markup,
) -> Response {
    let context = console.last_officer.context(entries, &console.client);
    console.page(reader, Some(TAB), || {
        let found = found();
        let body = html! {
            (form(entries, &context, mistakes))
            (found)
            (events(&context))
        };
        Content::new(tr(m::SEARCH_TITLE), body)
    })
}

fn form(entries: &FormData, context: &Context, mistakes: &[Mistake]) -> Markup {
    let papers = std::iter::once("").chain(CredentialType::WORDS.iter().copied()).map(str::to_owned);
    let number = [
        ("number", tr(m::SEARCH_NUMBER), tr(m::SEARCH_NUMBER_HELP), Input::Text),
        ("paper", tr(m::SEARCH_CREDENTIAL_TYPE), "", Input::Choice(papers.collect())),
    ];
    let name = [
        ("name", tr(m::SEARCH_NAME), tr(m::SEARCH_NAME_HELP), Input::Text),
        ("born", tr(m::SEARCH_BIRTH_DATE), tr(m::SEARCH_BIRTH_DATE_HELP), Input::Date),
        ("place", tr(m::SEARCH_RESIDENCE), tr(m::SEARCH_RESIDENCE_HELP), Input::Text),
    ];
    let fields = |fields: Vec<(&str, &str, &str, Input)>| {
        html! {
            @for (name, label, help, input) in fields {
                (field::shown(&field::own(name, label, help, input), 0, entries.get(name), mistakes))
            }
        }
    };
    html! {
        form.card method="post" action=(TAB.path) {
            h2 { (tr(m::SEARCH_BY_NUMBER)) }
            div.fields { (fields(number.into())) }
            h2 { (tr(m::SEARCH_BY_NAME)) }
            div.fields { (fields(name.into())) }
            (context.fields(false, mistakes))
            p.actions { button { (tr(m::SEARCH_SUBMIT)) } }
        }
    }
}

/// Renders the people found, with the fields that distinguish them.
fn results(entries: &FormData, context: &Context, found: &FindPersonsResponse) -> Markup {
    let records = found.persons.iter().map(|found| fields(&found.person.clone().unwrap_or_default()));
    let records: Vec<Map<String, Value>> = records.collect();
    let columns = ["birth_date", "permanent_residence"].into_iter().chain(differing_fields(&records));
    let columns: Vec<&str> = columns.collect();
    let titles = html! { th scope="col" { (tr(m::COLUMN_NAME)) } @for column in &columns { th scope="col" { (words::name(column)) } } };
    let cell =
        |record: &Map<String, Value>, field: &str| record.get(field).map(|value| words::line(field, value));
    html! {
        (stale_read_warning(found.meta.as_ref()))
        @if records.is_empty() {
            p.finding.warning role="status" { (tr(m::SEARCH_NO_RESULTS)) }
        } @else {
            form.card method="post" action=(PERSON) {
                (context.hidden())
                // On a narrow screen each person is a block with a line for each column.
                (captioned(tr(m::SEARCH_RESULTS), "worded stacked", titles, html! {
                    @for (found, record) in found.persons.iter().zip(&records) { tr {
                        th scope="row" {
                            button.link name="key" value={ "uid=" (found.person.as_ref().map_or(0, |person| person.uid)) } {
                                (cell(record, "birth_name").unwrap_or_default())
                            }
                            @match found.name_strength() {
                                MatchStrength::Folded => { " " span.badge.warning { (tr(m::SEARCH_MATCH_FOLDED)) } },
                                MatchStrength::Variant => { " " span.badge.warning { (tr(m::SEARCH_MATCH_VARIANT)) } },
                                _ => {},
                            }
                        }
                        @for column in &columns { td data-name=(words::name(column)) { (cell(record, column).unwrap_or_default()) } }
                    } }
                }))
            }
        }
        @if !found.next_page.is_empty() {
            form.actions method="post" action=(TAB.path) {
                (entries.hidden()) (context.hidden()) (hidden(".page", &hex(&found.next_page)))
                button.second { (tr(m::SEARCH_MORE)) }
            }
        }
    }
}

/// Up to four fields in which these people differ.
fn differing_fields(records: &[Map<String, Value>]) -> impl Iterator<Item = &'static str> {
    let differs = |field: &&str| records.iter().any(|record| record.get(*field) != records[0].get(*field));
    let differing: Vec<&str> = DISTINGUISHING_FIELDS.into_iter().filter(differs).collect();
    differing.into_iter().take(4)
}

/// The buttons that record an event without starting from a person's record.
fn events(context: &Context) -> Markup {
    html! {
        form.card method="post" action=(TAB.path) {
            (context.hidden())
            h2 { (tr(m::EVENT_BUTTONS)) }
            (event_buttons::all())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_read_as_they_are_written() {
        let key = |body: &str| {
            number(&FormData::read(body.as_bytes())).map(|key| serde_json::to_value(key).unwrap())
        };
        assert_eq!(key("number=001+190+000+001").unwrap()["personal_id"], "001190000001");
        assert_eq!(key("number=271450001&paper=").unwrap()["old_id_number"], "271450001");
        assert_eq!(key("number=C1234567&paper=passport").unwrap()["credential"]["type"], "passport");
        assert!(key("number=12").is_none() && key("number=1&paper=%3Cb%3E").is_none());
    }

    #[test]
    fn search_needs_a_name_and_understands_dates_and_places() {
        let read = |body: &str| request(&FormData::read(body.as_bytes()));
        let full =
            read("name=Lan&born=17%2F05%2F1990&place=Ho%C3%A0n+Ki%E1%BA%BFm%2C+H%C3%A0+N%E1%BB%99i").unwrap();
        assert_eq!((full.birth_date.unwrap().day, full.unit.unwrap().unit_code.as_str()), (17, "00070"));
        let wrong: Vec<String> = read("born=31%2F02%2F1990&place=nowhere")
            .unwrap_err()
            .into_iter()
            .map(|mistake| mistake.field)
            .collect();
        assert_eq!(wrong, ["name", "born", "place"]);
    }

    #[test]
    fn only_differences_between_namesakes_are_shown() {
        let record = |id: &str| {
            serde_json::json!({ "gender": "female", "personal_id": id }).as_object().cloned().unwrap()
        };
        assert_eq!(differing_fields(&[record("1"), record("2")]).collect::<Vec<_>>(), ["personal_id"]);
        assert_eq!(differing_fields(&[record("1")]).count() + differing_fields(&[]).count(), 0);
    }
}
