//! Checks an extract that another office has issued. Its QR code holds the signed receipts, so the checking office needs no access to
//! the person. The page shows the values that the receipts attest, for the clerk to compare with the paper.

use axum::response::Response;
use dancu_client::{Client, ClientError};
use dancu_forms::{Field, Input};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AttestedAnswer, Consistency, HouseholdMember, Person, PersonKey, ReceiptVerdict,
};
use dancu_ui::json::{self, Fields as _};
use dancu_ui::language::{Text, localize, tr};
use dancu_ui::time;
use maud::{Markup, html};
use serde_json::Value;

use super::{Facts, KINDS, code, paper};
use crate::frame::Content;
use crate::m;
use crate::pages::problem;
use crate::pages::register::{CHECK, TAB, field, people};
use crate::pages::visits::VisitRequest;

/// The most sections that an extract has: the person and two parents.
const MAX_SECTIONS: usize = 3;
/// The longest time between the reads of one extract.
const ISSUED_WITHIN_MS: u64 = 60_000;

/// A section whose receipt is genuine and complete.
struct Attested {
    heading: Text,
    facts: Facts,
    /// All disclosed values.
    values: serde_json::Map<String, Value>,
    answer: AttestedAnswer,
}

/// Why a code does not attest an extract.
enum Flaw {
    /// What was scanned is no complete code.
    Unreadable,
    /// A receipt is not genuine or not complete, or the receipts do not belong together.
    Forged,
    Unchecked(ClientError),
}

/// Shows the form, and the result for the code in it.
pub async fn show(page: VisitRequest) -> Response {
    let VisitRequest { console, reader, visit, .. } = &page;
    let text = visit.entries.get("code");
    let checked = if text.is_empty() { None } else { Some(check(&console.client, text).await) };
    console.page(reader, Some(TAB), || {
        let scan = Field { required: true, ..field::own("code", tr(m::CHECK_CODE), tr(m::CHECK_CODE_HELP), Input::Text) };
        let body = html! {
            @match &checked {
                Some(Ok(sections)) => (genuine(sections)),
                Some(Err(Flaw::Unreadable)) => p.finding.warning role="alert" { strong { (tr(m::CHECK_UNREADABLE)) } },
                Some(Err(Flaw::Forged)) => p.finding.bad role="alert" { strong { (tr(m::CHECK_FORGED)) } },
                Some(Err(Flaw::Unchecked(error))) => (problem::error_box(error)),
                None => {},
            }
            form.card.column method="post" action=(CHECK) {
                (field::shown(&scan, 0, "", &[]))
                p.actions { button { (tr(m::CHECK_SUBMIT)) } }
            }
        };
        Content::new(tr(m::CHECK_TITLE), body)
    })
}

async fn check(client: &Client, text: &str) -> Result<Vec<Attested>, Flaw> {
    let receipts = code::unpack(text).filter(|all| all.len() <= MAX_SECTIONS).ok_or(Flaw::Unreadable)?;
    let mut sections: Vec<Attested> = Vec::new();
    for receipt in receipts {
        let values = code::values(&receipt);
        let response = client.verify_receipt(receipt).await.map_err(Flaw::Unchecked)?;
        let is_whole = response.verdict() == ReceiptVerdict::Valid && response.missing.is_empty();
        let answer = response.attested.filter(|_| is_whole).ok_or(Flaw::Forged)?;
        let facts = facts(&answer.method, values.clone()).ok_or(Flaw::Forged)?;
        let heading = match (sections.first(), &facts) {
            (None, Facts::Household(..)) => Some(m::HOUSEHOLD_TITLE),
            (None, Facts::Person(_)) => Some(m::EXTRACT_PERSON),
            (Some(first), Facts::Person(relative)) => first.heading_of(relative, &answer),
            (Some(_), Facts::Household(..)) => None,
        };
        sections.push(Attested { heading: heading.ok_or(Flaw::Forged)?, facts, values, answer });
    }
    Ok(sections)
}

/// Rebuilds what a read returned from the values of its receipt.
fn facts(method: &str, mut values: serde_json::Map<String, Value>) -> Option<Facts> {
    if method == "ReadHousehold" {
        let members = (0..).map_while(|place| values.get(&format!("members[{place}]")));
        let members =
            members.map(|member| json::read_value::<HouseholdMember>(member).ok()).collect::<Option<_>>()?;
        return Some(Facts::Household(values.get("residence_file_no")?.as_str()?.to_owned(), members));
    }
    let subject: PersonKey = json::read_value(values.get("subject")?).ok()?;
    let Some(Key::PersonUid(uid)) = subject.key.filter(|_| method == "ReadPersonAttributes") else {
        return None;
    };
    values.retain(|name, value| {
        Person::MESSAGE.fields.iter().any(|field| field.name == name) && !value.is_null()
    });
    Some(Facts::Person(Person { uid, ..json::read_value(&values.into()).ok()? }.into()))
}

impl Attested {
    /// The heading of a further section; `None` unless this person's own receipt names that relative, and both were issued together.
    fn heading_of(&self, relative: &Person, answer: &AttestedAnswer) -> Option<Text> {
        let Facts::Person(person) = &self.facts else { return None };
        let is_together = answer.agency_id == self.answer.agency_id
            && answer.time_ms.abs_diff(self.answer.time_ms) <= ISSUED_WITHIN_MS;
        let relation = person.relations.iter().find(|it| {
            let is_stated = (!it.personal_id.is_empty() && it.personal_id == relative.personal_id)
                || it.name == relative.full_name();
            it.person_uid == relative.uid || (it.person_uid == 0 && is_stated)
        });
        let kind = relation.filter(|_| is_together)?.kind();
        KINDS
            .iter()
            .flat_map(|kind| kind.relatives)
            .find(|(known, _)| *known == kind)
            .map(|(_, heading)| *heading)
    }
}

fn genuine(sections: &[Attested]) -> Markup {
    let Some(first) = sections.first().map(|section| &section.answer) else { return html! {} };
    let reference = format!("{}/{}", first.audit_node_id, first.audit_position);
    let people: Vec<&Person> = sections.iter().filter_map(|section| section.facts.person()).collect();
    html! {
        div.finding.good role="status" {
            strong { (localize(m::CheckGenuine { reference, agency: &first.agency_id, time: time::local(first.time_ms) })) }
            p { (tr(m::CHECK_COMPARE)) }
        }
        @if sections.iter().any(|it| it.answer.consistency() != Consistency::Linearizable) { p.finding.warning { (tr(m::CHECK_NOT_CURRENT)) } }
        article.card.extract {
            @for (number, section) in (1..).zip(sections) { section {
                h2 { (number) ". " (tr(section.heading)) }
                (people::banner("", section.answer.standing()))
                (paper::under_review(&section.values))
                (paper::facts(&section.facts, section.answer.standing(), &people))
            } }
        }
    }
}
