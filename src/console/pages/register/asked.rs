//! The list of who accessed a person's data, which a clerk can show to that person or print.

use axum::response::Response;
use dancu_proto::registry::{DiscloseAccessesResponse, ReadOptions};
use dancu_ui::audit::Names;
use dancu_ui::audit::words::{AccessInWords, subscription};
use dancu_ui::language::{localize, tr};
use dancu_ui::time;
use maud::{Markup, html};

use super::context::PersonRequest;
use super::{ASKED, people};
use crate::m;
use crate::pages::accesses::incomplete;

/// Maximum number of accesses on a page.
const ACCESSES: u32 = 100;

/// Shows the accesses that may be disclosed to the person.
pub async fn show(request: PersonRequest) -> Response {
    let client = request.client();
    let found = client.disclose_accesses(request.key.clone(), ACCESSES, bytes::Bytes::new()).await;
    let named = people::named(&client, vec![request.key.clone()], ReadOptions::default()).await;
    request.result((ASKED, m::RECORD_ACCESSES), found.as_ref(), |found| {
        html! {
            (request.back_to_record())
            @for named in named.iter().flatten() {
                (people::banner("", named.standing))
                h2 { (people::display_name(&named.person)) }
            }
            (incomplete(&found.coverage))
            div.card { (table(found)) }
        }
    })
}

fn table(found: &DiscloseAccessesResponse) -> Markup {
    let names = Names::disclosed(&found.accesses);
    let accesses = found.accesses.iter().filter_map(|disclosed| disclosed.access.as_ref());
    let accesses: Vec<AccessInWords> = accesses.map(|access| AccessInWords::of(access, &names)).collect();
    let headings = [time::TIME, m::COLUMN_WHO, m::COLUMN_WHAT_FOR, m::COLUMN_WHAT_WAS_SEEN];
    html! {
        @for it in &found.subscriptions { p.sentence { (subscription(it)) } }
        @if accesses.is_empty() {
            p { (tr(m::ACCESSES_NONE)) }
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
            p.quiet { (localize(m::AskedTruncated { count: ACCESSES })) }
        }
    }
}

/// The purpose of an access, with its legal basis and procedure.
fn purpose(access: &AccessInWords) -> String {
    let parts = [&access.purpose, &access.basis, &access.procedure];
    let parts: Vec<&str> = parts.into_iter().map(String::as_str).filter(|part| !part.is_empty()).collect();
    if parts.is_empty() { localize(m::ACCESSES_NO_PURPOSE) } else { parts.join(" · ") }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{AccessRecord, DisclosedAccess, DisclosedSubscription, RequestContext};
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
        let subscriptions = vec![DisclosedSubscription { agency_id: "SHOP01".into(), ..Default::default() }];
        let found = DiscloseAccessesResponse { accesses: vec![of], subscriptions, ..Default::default() };
        let shown = within(Language::Vi, || table(&found)).into_string();
        assert!(shown.contains("SHOP01 được báo"), "{shown}");
        assert!(shown.contains("Ngân hàng &lt;Một&gt;") && shown.contains("toàn bộ hồ sơ"), "{shown}");
        assert!(shown.contains("không nêu mục đích"), "{shown}");
        let nobody = within(Language::Vi, || table(&DiscloseAccessesResponse::default())).into_string();
        assert!(nobody.contains("Chưa có lượt"), "{nobody}");
    }
}
