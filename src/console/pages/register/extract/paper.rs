//! Renders an extract: one page, with the signature and one QR code.

use dancu_domain::matching::full_name;
use dancu_proto::registry::{HouseholdMember, Person, Standing};
use dancu_ui::json::{self, Fields as _};
use dancu_ui::language::{localize, tr};
use dancu_ui::{time, words};
use maud::{Markup, html};
use serde_json::Value;

use super::{Extract, Facts, Section, code, qr};
use crate::m;
use crate::pages::register::context::stale_read_warning;
use crate::pages::register::{PAPER, desk, people, permitted};
use crate::pages::{headings, visits};

/// Renders the extract of the visit with this key, with the buttons that print it and download its receipts.
pub fn render(extract: &Extract, key: &str) -> Markup {
    let numbered = (1_usize..).zip(&extract.sections);
    let proofs: Vec<_> =
        numbered.clone().filter_map(|(number, it)| Some((number, it.proof.as_ref()?))).collect();
    let reference = extract.sections.first().map(Section::reference).unwrap_or_default();
    let people: Vec<&Person> = extract.sections.iter().filter_map(|section| section.facts.person()).collect();
    // The other sections are attested only through the links in the first.
    let is_attested = extract.sections.first().is_some_and(|section| section.proof.is_some());
    let code = code::pack(proofs.iter().map(|(_, proof)| proof.text.as_str())).filter(|_| is_attested);
    let code = code.and_then(|text| qr::svg(&text, tr(m::EXTRACT_CODE)));
    html! {
        p.actions.back {
            button type="button" data-print { (tr(m::EXTRACT_PRINT)) }
            @for (number, _) in &proofs {
                a.button.second href=(visits::url(&format!("{PAPER}/receipt/{number}"), key)) download {
                    (localize(m::ExtractDownload { number: *number }))
                }
            }
        }
        article.card.extract {
            div.letterhead {
                div { strong { (extract.office) } div { (localize(m::ExtractReference { reference: &reference })) } }
                div { strong { (tr(m::EXTRACT_COUNTRY)) } div { (tr(m::EXTRACT_MOTTO)) } }
            }
            h2.title { (tr(extract.title)) }
            @if let Some(act) = &extract.act {
                (desk::entry::section(act))
                p.quiet.small { (tr(m::ENTRY_NOT_ATTESTED)) }
            }
            @for (number, section) in numbered { (section.render(number, &people)) }
            (permitted::notice(extract.withheld.iter().copied().map(json::word)))
            div.seal {
                @match code {
                    Some(code) => figure { (code) figcaption { (tr(m::EXTRACT_CODE_USE)) } },
                    None if is_attested => p.finding.warning { (tr(m::EXTRACT_TOO_LONG)) },
                    None => div {},
                }
                div.signature {
                    div { (localize(m::ExtractIssued { time: time::local(extract.issued_ms), agency: &extract.agency })) }
                    strong { (tr(m::CONTEXT_OFFICER)) }
                    div.quiet.space { (tr(m::EXTRACT_SIGNATURE)) }
                    div { (extract.officer) }
                }
            }
        }
    }
}

impl Section {
    /// The position of the read in the audit trail, which its receipt attests. Without a receipt, the revision that was read.
    fn reference(&self) -> String {
        match &self.proof {
            Some(proof) => format!("{}/{}", proof.attested.audit_node_id, proof.attested.audit_position),
            None => localize(m::ExtractRevision { revision: self.meta.revision }),
        }
    }

    fn render(&self, number: usize, people: &[&Person]) -> Markup {
        html! {
            section {
                h3 { (number) ". " (tr(self.heading)) }
                (people::banner("", self.standing))
                (stale_read_warning(Some(&self.meta)))
                (facts(&self.facts, self.standing, people))
                @if let Some(proof) = &self.proof { (under_review(&code::values(&proof.text))) }
                @if self.proof.is_none() { p.finding.warning { strong { (tr(m::EXTRACT_UNVERIFIABLE)) } } }
            }
        }
    }
}

/// Lists every value that was read, and the standing. `people` are those whom the extract names.
pub(super) fn facts(facts: &Facts, standing: Standing, people: &[&Person]) -> Markup {
    let person = match facts {
        Facts::Person(person) => person,
        Facts::Household(number, members) => return household(number, members),
    };
    let values = json::fields(person);
    let names = Person::MESSAGE.fields.iter().map(|field| field.name);
    let names = names.filter(|name| !["uid", "record_revision", "protections"].contains(name));
    html! {
        dl.facts {
            @for (name, value) in names.filter_map(|name| Some((name, values.get(name)?))) {
                dt { (words::name(name)) }
                @match value {
                    Value::Array(items) => { dd { @for it in items { div { (item(name, it, people)) } } } }
                    value => { dd { (words::line(name, value)) } }
                }
            }
            @if standing != Standing::Unspecified { dt { (words::name("standing")) } dd { (words::in_words(standing)) } }
        }
    }
}

/// The warning for the fields that a receipt with these values marks as under review.
pub(super) fn under_review(values: &serde_json::Map<String, Value>) -> Markup {
    let names = values
        .get("under_review")
        .and_then(|names| serde_json::from_value::<Vec<String>>(names.clone()).ok());
    html! { @if let Some(warning) = dancu_ui::requests::under_review(&names.unwrap_or_default()) { p.finding.warning { (warning) } } }
}

/// One item of a list. A link to a relative has the relative's name, if the extract has it, and never a record number.
fn item(field: &str, item: &Value, people: &[&Person]) -> String {
    let mut item = item.clone();
    if let Some(members) = item.as_object_mut()
        && let Some(uid) = members.remove("person_uid")
    {
        let relative = people.iter().find(|person| uid.as_u64() == Some(person.uid));
        members.insert(
            "name".to_owned(),
            relative.map_or_else(|| localize(m::EXTRACT_UNNAMED), |it| it.full_name()).into(),
        );
    }
    words::line(field, &item)
}

fn household(number: &str, members: &[HouseholdMember]) -> Markup {
    let titles = [m::COLUMN_NAME, m::HOUSEHOLD_ROLE, m::HOUSEHOLD_PERSONAL_ID];
    html! {
        table.worded {
            caption { (localize(m::HouseholdCaption { number })) }
            thead { tr { (headings("", &titles)) th scope="col" { (words::name("standing")) } } }
            tbody { @for member in members { tr {
                td { (member.birth_name.as_ref().map(full_name).unwrap_or_default()) }
                td { (words::in_words(member.role())) }
                td { (member.personal_id) @for number in &member.old_id_numbers { div { "CMND " (number) } } }
                td {
                    @if member.standing() == Standing::Alive { (words::in_words(Standing::Alive)) }
                    (people::badge(member.standing()))
                }
            } } }
        }
        p { strong { (tr(m::HOUSEHOLD_SCOPE)) } }
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{AttestedAnswer, PersonField, PersonName, ResponseMeta};
    use dancu_ui::language::spelling::english;
    use dancu_ui::language::{Language, within};

    use super::super::Proof;
    use super::*;

    fn extract(facts: Facts, standing: Standing, receipt: Option<String>) -> Extract {
        let attested = AttestedAnswer { audit_node_id: 3, audit_position: 99, ..AttestedAnswer::default() };
        let proof = receipt.map(|text| Proof { text, attested });
        let meta = ResponseMeta { revision: 41, ..ResponseMeta::default() };
        Extract {
            act: None,
            title: m::EXTRACT_PERSONAL,
            office: "UBND phường Hoàn Kiếm".to_owned(),
            agency: "01".to_owned(),
            officer: "Bình".to_owned(),
            issued_ms: 1_769_792_407_000,
            withheld: vec![PersonField::Gender],
            sections: vec![Section { heading: m::EXTRACT_PERSON, facts, standing, meta, proof }],
        }
    }

    fn name() -> Option<PersonName> {
        Some(PersonName { given: "Thúy".to_owned(), ..PersonName::default() })
    }

    fn person() -> Facts {
        Facts::Person(Person { birth_name: name(), ..Person::default() }.into())
    }

    #[test]
    fn extract_has_what_an_office_needs_to_hand_it_over() {
        let extract = extract(person(), Standing::Deceased, Some("e30.e30.c2ln~".to_owned()));
        let page = render(&extract, "key").into_string();
        for part in [
            "UBND phường Hoàn Kiếm",
            "Reference: 3/99",
            "2026-01-31",
            "Thúy",
            "DECEASED",
            "procedure: gender.",
            "Signature",
            "Bình",
            "<svg",
            "/register/paper/receipt/1?visit=key",
        ] {
            assert!(page.contains(part), "{part} is missing: {page}");
        }
        assert!(!page.contains("UNVERIFIABLE"), "{page}");
        let vietnamese = within(Language::Vi, || render(&extract, "key")).into_string();
        assert_eq!(english(&vietnamese), [""; 0]);
    }

    #[test]
    fn extract_without_a_receipt_says_that_it_is_unverifiable() {
        let page = render(&extract(person(), Standing::Alive, None), "key").into_string();
        assert!(page.contains("UNVERIFIABLE") && page.contains("revision 41"), "{page}");
        assert!(!page.contains("<svg") && !page.contains("/receipt/"), "{page}");
    }

    #[test]
    fn large_household_refers_to_the_receipt_file() {
        let member =
            HouseholdMember { birth_name: name(), standing: Standing::Missing.into(), ..Default::default() };
        let facts = Facts::Household("HK1".to_owned(), vec![member]);
        let page = render(&extract(facts, Standing::Alive, Some("x".repeat(20_000))), "key").into_string();
        assert!(page.contains("HK1") && page.contains(">missing<") && page.contains("/receipt/1"), "{page}");
        assert!(page.contains("too long") && !page.contains("<svg"), "{page}");
    }
}
