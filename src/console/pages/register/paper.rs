//! What a clerk hands to a citizen: the record as a page to print, and who asked about the person.

use axum::response::Response;
use dancu_client::ClientError;
use dancu_proto::registry::DiscloseAccessesResponse;
use dancu_runtime::machine::now_ms;
use dancu_ui::audit::Names;
use dancu_ui::audit::words::AccessInWords;
use dancu_ui::language::{fill, tr};
use dancu_ui::time;
use maud::{Markup, html};

use super::context::Visit;
use super::{ASKED, PERSON, people, record};
use crate::frame::Content;

/// Accesses on a page.
const ACCESSES: u32 = 100;

/// The record without menu and buttons. The browser offers to print it.
pub async fn print(visit: Visit) -> Response {
    let (answer, names) = match record::read(&visit).await {
        Ok(read) => read,
        Err(error) => return record::page(&visit, Err(&error)),
    };
    // Without a licence to tell it, the page is printed without this part.
    let asked = find(&visit).await.ok();
    visit.console.paper(&visit.reader, || {
        let person = answer.person.clone().unwrap_or_default();
        Content::new(
            tr("What the population register holds about a person"),
            html! {
                p { (fill("{}, printed on {}", &[&people::called(&person), &time::local(now_ms())])) }
                (record::groups(&person, &names, false))
                @if let Some(asked) = &asked { h2 { (tr("Who asked about this person")) } (table(asked)) }
            },
        )
    })
}

/// Who asked about a person, for the clerk.
pub async fn asked(visit: Visit) -> Response {
    visit.page((ASKED, "Who asked about this person"), find(&visit).await.as_ref(), |found| {
        html! {
            form.card method="post" action=(PERSON) {
                (visit.context.hidden())
                p.actions { button.second name="key" value=(visit.entries.get("key")) { (tr("Back to the record")) } }
                (table(found))
            }
        }
    })
}

/// The accesses that the person may learn of.
async fn find(visit: &Visit) -> Result<DiscloseAccessesResponse, ClientError> {
    visit.client().disclose_accesses(visit.key.clone(), ACCESSES, bytes::Bytes::new()).await
}

fn table(found: &DiscloseAccessesResponse) -> Markup {
    let names = Names::disclosed(&found.accesses);
    let accesses = found.accesses.iter().filter_map(|disclosed| disclosed.access.as_ref());
    let accesses: Vec<AccessInWords> = accesses.map(|access| AccessInWords::of(access, &names)).collect();
    let headings = [time::TIME, "who", "what for", "what was seen"];
    html! {
        @if accesses.is_empty() {
            p { (tr("No access to this person is recorded.")) }
        } @else {
            // On a narrow screen each access is a block with a line for each column.
            table.words.stacked {
                thead { tr { @for heading in headings { th scope="col" { (tr(heading)) } } } }
                tbody { @for access in accesses { tr {
                    td.time data-name=(tr(headings[0])) { (access.time) }
                    td data-name=(tr(headings[1])) { (access.who) }
                    td data-name=(tr(headings[2])) { (purpose(&access)) }
                    td data-name=(tr(headings[3])) { (access.what) }
                } } }
            }
        }
        @if !found.next_page.is_empty() {
            p.quiet { (fill("These are the newest {}.", &[&ACCESSES])) }
        }
    }
}

/// The purpose with its grounds.
fn purpose(access: &AccessInWords) -> String {
    let parts = [&access.purpose, &access.basis, &access.procedure];
    let parts: Vec<&str> = parts.into_iter().map(String::as_str).filter(|part| !part.is_empty()).collect();
    if parts.is_empty() { tr("no purpose stated").to_owned() } else { parts.join(" · ") }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{AccessRecord, DisclosedAccess, RequestContext};
    use dancu_ui::language::{Language, within};

    use super::*;

    #[test]
    fn accesses_are_told_by_the_names_of_agencies() {
        let context = RequestContext { agency_id: "BANK01".to_owned(), ..RequestContext::default() };
        let access = AccessRecord {
            context: Some(context),
            caller: "agency BANK01".to_owned(),
            method: "PopulationRegistry/ReadPerson".to_owned(),
            ..AccessRecord::default()
        };
        let of = DisclosedAccess {
            access: Some(access),
            agency_name: "Ngân hàng <Một>".to_owned(),
            procedure_purpose: String::new(),
        };
        let found = DiscloseAccessesResponse { accesses: vec![of], ..DiscloseAccessesResponse::default() };
        let shown = within(Language::Vi, || table(&found)).into_string();
        assert!(shown.contains("Ngân hàng &lt;Một&gt;") && shown.contains("toàn bộ hồ sơ"), "{shown}");
        assert!(shown.contains("không nêu mục đích"), "{shown}");
        let nobody = within(Language::Vi, || table(&DiscloseAccessesResponse::default())).into_string();
        assert!(nobody.contains("Chưa có lượt"), "{nobody}");
    }
}
