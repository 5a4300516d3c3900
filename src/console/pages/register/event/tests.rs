//! Tests the pages of an event without a cluster.

use dancu_proto::registry::{
    CredentialVerdict, Doubt, Gender, Person, PersonField, PersonName, Standing, VerifyCredentialResponse,
};

use super::findings::{Effect, Findings};
use super::lookup::{Match, Matches};
use super::review::Verdict;
use super::*;
use crate::pages::register::documents::CardCheck;
use crate::pages::register::people::Named;
use crate::pages::register::tests::{Desk, context, key_in};

/// A string that would be interpreted as markup, an option or a separate form field if it were not escaped.
const HOSTILE: &str = "--help\"'><script>alert(1)</script>&amp;=\n; ` {} %00 \u{202e}";

const BIRTH: &str = "/register/event/birth";

/// A valid birth that mentions nobody, so that nobody is looked up.
const CHILD: &str = "name=An&born=2025&gender=male&place=001&.officer=Hoa";

/// Renders a form with its errors.
fn form_page(kind: &str, body: &str, found: &Matches) -> String {
    let (form, entries) = (&Form::of(kind).unwrap(), &FormData::read(body.as_bytes()));
    let sheet = Sheet { form, entries, context: &context(), found };
    sheet.render("key", "", &Step::Editing, &sheet.mistakes(None), None).into_string()
}

fn review(kind: &str, body: &str, found: Matches) -> Review {
    let entries = FormData::read(body.as_bytes());
    Review {
        change: Form::of(kind).unwrap().read(&entries.entered()).unwrap(),
        entries,
        found,
        findings: Findings::default(),
        context: context(),
        request_id: "one".to_owned(),
        seen: 0,
        doubts: Vec::new(),
        duplicate: None,
        verdict: Verdict::Accepted,
        changes: Vec::new(),
        needs_approval: false,
        entry: None,
        evidence: String::new(),
    }
}

fn review_page(kind: &str, review: Review) -> String {
    review.render(&Form::of(kind).unwrap(), "key", &Step::Reviewed(review.clone().into())).into_string()
}

fn woman(standing: Standing) -> Named {
    let birth_name = Some(PersonName { given: "Hoa".to_owned(), ..PersonName::default() });
    let person = Person { uid: 7, birth_name, gender: Gender::Female.into(), ..Person::default() };
    Named { person, standing, revision: 1, redirected: false }
}

fn woman_in(field: &str, standing: Standing) -> Matches {
    Matches(vec![(field.to_owned(), 0, Match::Person(woman(standing).into()))])
}

#[tokio::test]
async fn hostile_text_stays_text_in_every_field() {
    for form in Form::all() {
        let mut body = form_urlencoded::Serializer::new(String::new());
        for field in &form.fields {
            body.append_pair(&field.name, HOSTILE).append_pair(&field.name, HOSTILE);
        }
        let page = form_page(&form.kind, &body.finish(), &Matches::default());
        assert!(!page.contains("<script") && !page.contains("\"'>"), "{page}");
        assert!(page.contains("&lt;script&gt;"), "the entries are still there: {page}");
    }
}

#[tokio::test]
async fn error_summary_takes_the_focus_and_links_every_error_to_its_field() {
    for form in Form::all() {
        let page = form_page(&form.kind, "", &Matches::default());
        let (summary, fields) = page.split_once("<form").unwrap();
        assert!(summary.contains("autofocus") && summary.contains("href=\"#"), "{page}");
        assert_eq!(summary.matches("<li").count(), summary.matches("href=\"#").count(), "{page}");
        for link in summary.split("href=\"#").skip(1) {
            let (id, text) = link.split_once("\">").unwrap();
            assert!(text.starts_with(&form.field(id.trim_end_matches("-0")).unwrap().label), "{text}");
            assert!(
                fields.contains(&format!("id=\"{id}\"")) && fields.contains(&format!("id=\"{id}-mistake\""))
            );
        }
    }
}

#[tokio::test]
async fn related_fields_share_a_fieldset() {
    for (kind, together) in
        [("birth", ["mother", "father"]), ("adoption", ["mother", "father"]), ("divorce", ["one", "other"])]
    {
        let page = form_page(kind, "", &Matches::default());
        let has_both = |set: &str| together.iter().all(|name| set.contains(&format!("name=\"{name}\"")));
        let set = page.split("fieldset").find(|set| has_both(set)).unwrap();
        assert_eq!(set.matches("<input").count(), 2, "{set}");
    }
}

#[tokio::test]
async fn wife_is_never_called_the_husband() {
    for (kind, rest, label) in [
        ("divorce", "on=2025", "The former wife"),
        ("marriage", "on=2025&unregistered=John", "The woman of the couple"),
        ("annul-marriage", "reason=a&decision=b", "The woman of the couple"),
    ] {
        let page = review_page(
            kind,
            review(kind, &format!("other=uid%3D7&{rest}"), woman_in("other", Standing::Alive)),
        );
        assert!(page.contains(&format!("<dt>{label}</dt><dd>Hoa (uid=7)")), "{page}");
        let swapped = form_page(kind, &format!("one=uid%3D7&{rest}"), &woman_in("one", Standing::Alive));
        assert!(swapped.contains("this person is a woman"), "{swapped}");
    }
}

#[tokio::test]
async fn form_and_confirmation_page_show_the_standing() {
    for (standing, word) in
        [(Standing::Deceased, "DECEASED"), (Standing::Missing, "MISSING"), (Standing::Inactive, "INACTIVE")]
    {
        let (body, found) = ("id=uid%3D7&born=1990", woman_in("id", standing));
        assert!(form_page("correct", body, &found).contains(word));
        assert!(review_page("correct", review("correct", body, found)).contains(word));
    }
}

#[tokio::test]
async fn warning_makes_the_form_the_main_button_and_links_to_its_field() {
    let page = |doubts| review_page("birth", Review { doubts, ..review("birth", CHILD, Matches::default()) });
    let plain = page(Vec::new());
    assert!(plain.contains("<button>Record it") && plain.contains("rules allow this event"), "{plain}");
    for (doubt, link) in
        [(Doubt::NoNationality, "#nationality-0"), (Doubt::NoResidence, "#home-0"), (Doubt::ParentAge, "")]
    {
        let page = page(vec![doubt]);
        assert!(page.contains(&format!("{BIRTH}?visit=key{link}\"")) && !page.contains("<button>"), "{page}");
    }
}

#[tokio::test]
async fn choices_fill_their_field() {
    let found = Matches(vec![("id".to_owned(), 1, Match::Namesakes(vec![woman(Standing::Alive)]))]);
    let body = "id=uid%3D1&id=hoa&to=hoan+kie";
    let page = form_page("move", body, &found);
    assert!(
        page.contains("value=\"id 1 uid=7\"") && page.contains("value=\"to 0 Phường Hoàn Kiếm, Hà Nội\"")
    );
    let form = Form::of("move").unwrap();
    let ids = |button: &str| {
        let mut entries = FormData::read(format!("{body}&{button}").as_bytes());
        form::edit(&form, &mut entries);
        entries.all("id").collect::<Vec<_>>().join(",")
    };
    let buttons = [".pick=id+1+uid%3D7", ".do=more", ".pick=id+1", ".pick=nothing+x"];
    assert_eq!(buttons.map(ids), ["uid=1,uid=7", "uid=1,hoa,", "uid=1,hoa", "uid=1,hoa"]);
}

#[tokio::test]
async fn check_that_cannot_run_is_not_a_pass_and_back_keeps_the_values() {
    let desk = Desk::new();
    let (_, form) = desk.get(BIRTH).await;
    let check = desk.post(BIRTH, &format!("{CHILD}&.do=check&.visit={}", key_in(&form))).await;
    assert_eq!(check, form.replace('?', "/check?"));
    let (_, page) = desk.get(&check).await;
    assert!(page.contains("rules were NOT checked") && !page.contains("rules allow"), "{page}");
    assert!(desk.get(&form).await.1.contains("name=\"name\" value=\"An\""));
    assert_eq!(desk.get(&check).await.1, page, "Forward shows the same page");
}

#[tokio::test]
async fn sent_event_can_only_be_retried_with_its_request_id() {
    let desk = Desk::new();
    let (_, form) = desk.get(BIRTH).await;
    let (key, result) = (key_in(&form), form.replace('?', "/result?"));
    let step = Step::Reviewed(review("birth", CHILD, Matches::default()).into());
    desk.console.visits.update(key, |visit| advance(visit, step)).unwrap();
    let stale = desk.post(BIRTH, &format!(".do=record&.request=earlier&.visit={key}")).await;
    assert!(stale.ends_with(OUTDATED), "an outdated confirmation page records nothing");

    desk.console.visits.update(key, |visit| visit.results.event.begin("one", "")).unwrap().unwrap();
    for button in [format!("{CHILD}&.do=check"), ".do=record&.request=one".to_owned()] {
        assert_eq!(desk.post(BIRTH, &format!("{button}&.visit={key}")).await, result);
    }
    assert!(desk.get(&result).await.1.contains("name=\".request\" value=\"one\""));
    assert!(desk.get(&form).await.1.contains(" disabled>"));
    assert!(!desk.get(&form.replace('?', "/check?")).await.1.contains("value=\"record\""));
}

#[tokio::test]
async fn record_on_an_outdated_page_says_so_whatever_became_of_the_form() {
    let desk = Desk::new();
    let (_, form) = desk.get(BIRTH).await;
    let (key, other) = (key_in(&form), Arc::new(review("birth", CHILD, Matches::default())));
    for step in [Step::Reviewed(other.clone()), Step::Editing, Step::Unknown(other, None)] {
        let next = step.url("birth", key);
        desk.console.visits.update(key, |visit| advance(visit, step)).unwrap();
        let url = desk.post(BIRTH, &format!(".do=record&.request=earlier&.visit={key}")).await;
        let (_, page) = desk.get(&url).await;
        assert!(page.contains("recorded NOTHING") && page.contains(&format!("href=\"{next}\"")), "{page}");
        assert!(!page.contains("value=\"record\""), "{page}");
    }
}

#[tokio::test]
async fn confirmation_page_shows_the_verdict_on_a_scanned_card() {
    let desk = Desk::new();
    let body = "id=001190000001||Lê Hoa|17051990|Nữ|Hà Nội|01082024&on=2025";
    let scanned = review("death", body, woman_in("id", Standing::Alive));
    let form = Form::of("death").unwrap();
    let findings = Findings::read(&desk.console.client, &form, &scanned.entries, &scanned.found, false).await;
    assert!(
        review_page("death", Review { findings, ..scanned.clone() }).contains("card itself was NOT checked")
    );
    for (verdict, all_match, is_good) in [
        (CredentialVerdict::InForce, true, true),
        (CredentialVerdict::InForce, false, false),
        (CredentialVerdict::Replaced, false, false),
    ] {
        let response = VerifyCredentialResponse {
            verdict: verdict.into(),
            all_match,
            outcome: dancu_domain::outcome::Caveats::NONE
                .with(dancu_proto::registry::Caveat::Mismatch, !all_match)
                .to_fields(false)
                .0,
            standing: Standing::Alive.into(),
            ..Default::default()
        };
        let cards = vec![("id".to_owned(), 0, CardCheck::Checked(response.into()))];
        let findings = Findings { cards, ..Findings::default() };
        let page = review_page("death", Review { findings, ..scanned.clone() });
        assert!(page.contains("The scanned card: ") && page.contains("rules allow") == is_good, "{page}");
    }
}

#[tokio::test]
async fn confirmation_page_mentions_a_spouse_whom_the_form_omits() {
    let (desk, form) = (Desk::new(), Form::of("divorce").unwrap());
    let alone = review("divorce", "other=uid%3D7&on=2025", woman_in("other", Standing::Alive));
    let unread = Findings::read(&desk.console.client, &form, &alone.entries, &alone.found, false).await;
    let named = Findings { effect: Effect::Spouse(Some("Minh".to_owned())), ..Findings::default() };
    for (findings, expected) in [(unread, "names only one spouse"), (named, "the other one as Minh")] {
        assert!(review_page("divorce", Review { findings, ..alone.clone() }).contains(expected));
    }
}

#[tokio::test]
async fn cleared_contacts_are_removed_and_never_pass_to_another_person() {
    let before = Person {
        phone_numbers: vec!["0901234567".to_owned()],
        email_addresses: vec!["a@example.vn".to_owned()],
        ..Person::default()
    };
    let submit = |id: &str, phone: &str| {
        let mut entries = FormData::default();
        let typed = [("id", id.to_owned()), ("phone", phone.to_owned())];
        for (name, value) in contacts::entries("uid=7".to_owned(), &before).into_iter().chain(typed) {
            entries.set(name, 0, &value);
        }
        contacts::update(&mut entries);
        assert_eq!(contacts::initial(&entries).into_string().contains("previous person"), id != "uid=7");
        format!("phone={}&email={}", entries.get("phone"), entries.get("email"))
    };
    assert_eq!(submit("uid=7", ""), "phone=-&email=a@example.vn");
    assert_eq!(submit("uid=8", "0901234567, 0912345678"), "phone=0912345678&email=");
    assert_eq!(submit("uid=8", "-"), "phone=&email=");
    assert!(
        form_page("contact", ".owner=1&.phone=2", &Matches::default())
            .contains("name=\".phone\" value=\"2\"")
    );

    let findings = Findings { effect: Effect::Contacts(Some(before.into())), ..Findings::default() };
    let page = review_page(
        "contact",
        Review { findings, ..review("contact", "id=uid%3D7&phone=-", Matches::default()) },
    );
    for expected in ["all will be removed", "has 0901234567 now", "keeps a@example.vn"] {
        assert!(page.contains(expected), "{page}");
    }
}

#[tokio::test]
async fn change_by_somebody_else_is_shown_until_the_event_is_recorded() {
    let desk = Desk::new();
    let body = "id=uid%3D7&born=1990&.changed=birth_date";
    let checked = review("correct", body, woman_in("id", Standing::Alive));
    assert!(form_page("correct", body, &checked.found).contains("name=\".changed\" value=\"birth_date\""));
    let mut conflict = Conflict::read(&desk.console.client, &checked.entries, &checked.found).await.unwrap();
    assert_eq!(conflict.field, Some(PersonField::BirthDate));
    conflict.people[0].1 = Some("1991".into());
    let findings = Findings { conflict: Some(conflict), ..Findings::default() };
    let page = review_page("correct", Review { findings, ..checked });
    assert!(
        page.contains(": 1991") && page.contains("/register/history") && !page.contains("<button>"),
        "{page}"
    );
}

#[test]
fn wrong_date_of_death_names_the_form_that_annuls_it() {
    let remedy = |id| form::remedy(ErrorReason::EventConflict, Some(id));
    assert!(remedy("death-already-recorded").unwrap().contains(&Form::of("annul-death").unwrap().title));
    assert_eq!(remedy("divorce-not-married"), None);
}

#[tokio::test]
async fn number_that_leads_to_another_record_is_shown_as_typed() {
    let named = Named { redirected: true, ..woman(Standing::Alive) };
    for (kind, field, rest) in [
        ("annul-merge", "duplicate", "reason=x&decision=1"),
        ("death", "id", "on=2025-01-01"),
        ("correct", "id", "born=1990"),
    ] {
        let found = Matches(vec![(field.to_owned(), 0, Match::Person(named.clone().into()))]);
        let page = review_page(kind, review(kind, &format!("{field}=001190000009&{rest}"), found));
        assert!(page.contains("001190000009, which now leads to the record of Hoa"), "{page}");
    }
}

#[tokio::test]
async fn correction_shows_the_values_and_the_number_that_it_replaces() {
    let (personal_id, birth_date) = ("001190000001".to_owned(), "1990".parse().ok());
    let before = Person { personal_id, birth_date, ..woman(Standing::Alive).person };
    let findings = Findings { effect: Effect::Correction(before.into()), ..Findings::default() };
    let page = |body| {
        review_page(
            "correct",
            Review { findings: findings.clone(), ..review("correct", body, Matches::default()) },
        )
    };
    let (name, year) = (page("id=uid%3D7&name=Lan"), page("id=uid%3D7&born=1991&place=001"));
    assert!(name.contains("has Hoa now") && !name.contains("1990") && !name.contains("canceled"), "{name}");
    assert!(year.contains("has 1990 now") && year.contains("001190000001 is canceled"), "{year}");
}

#[tokio::test]
async fn dates_are_shown_in_the_format_of_the_language() {
    use dancu_ui::language::{Language, within};
    for (kind, person) in [("divorce", "one"), ("death", "id"), ("marriage", "other=uid%3D8&one")] {
        let review = review(kind, &format!("{person}=uid%3D7&on=2025-03-04"), Matches::default());
        let page = within(Language::Vi, || review_page(kind, review));
        assert!(page.contains("04/03/2025"), "{page}");
    }
}

#[tokio::test]
async fn confirmation_shows_recorded_stays_and_what_is_not_checked() {
    let stay =
        dancu_proto::registry::TemporaryResidence { since: "2026-01-01".parse().ok(), ..Default::default() };
    let stays = vec![("Hoa".to_owned(), Person { temporary_residences: vec![stay], ..Person::default() })];
    let findings = Findings { effect: Effect::Stays(stays), ..Findings::default() };
    let form = Form::of("move").unwrap();
    let text = findings.effects(&form, &FormData::default()).into_string();
    assert!(text.contains("Hoa already has") && text.contains("2026"), "{text}");
    for (kind, body, expected) in [
        ("marriage", "one=uid%3D7&other=uid%3D8&on=2025-03-04", "close relatives"),
        ("divorce", "one=uid%3D7&on=2025-03-04", "does not store the date"),
        ("correct", "id=uid%3D7&born=1991", "s marriages"),
    ] {
        let page = review_page(kind, review(kind, body, Matches::default()));
        assert!(page.contains(expected), "{page}");
    }
}
