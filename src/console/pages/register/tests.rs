//! Tests the clerk's pages without a cluster: all fields are shown, strings are escaped, and no input is lost.

use std::collections::HashMap;

use dancu_client::{Client, ClientOptions};
use dancu_forms::Form;
use dancu_proto::registry::{
    BloodType, Gender, HouseholdMember, HouseholdRole, Person, PersonName, ReadHouseholdResponse,
    ReadPersonResponse, RelatedPerson, RelationKind,
};
use dancu_ui::json::Fields as _;
use dancu_ui::language::spelling::english;
use dancu_ui::language::{Language, within};

use super::context::{Context, LastOfficer};
use super::event::{Submission, decision};
use super::record::{self, GROUPS};
use crate::pages::entries::FormData;

/// A string that would be interpreted as markup, an option or a separate form field if it were not escaped.
const HOSTILE: &str = "--help\"'><script>alert(1)</script>&amp;=\n; ` {} %00 \u{202e}";

fn context() -> Context {
    let client = Client::connect(vec!["127.0.0.1:1".to_owned()], ClientOptions::default()).unwrap();
    Context::of(&FormData::default(), &client)
}

fn sheet(kind: &str, entries: FormData) -> Submission {
    let (form, seen) = (Form::of(kind).unwrap(), entries.get(".seen").to_owned());
    Submission { form, entries, context: context(), request_id: "one".to_owned(), seen }
}

#[tokio::test]
async fn hostile_text_stays_text_in_every_field() {
    for form in Form::all() {
        let mut body = form_urlencoded::Serializer::new(String::new());
        for field in &form.fields {
            body.append_pair(&field.name, HOSTILE).append_pair(&field.name, HOSTILE);
        }
        let entries = FormData::read(body.append_pair(".purpose", HOSTILE).finish().as_bytes());
        let sheet = sheet(&form.kind, entries);
        let mistakes = sheet.form.read(&sheet.entries.entered()).unwrap_err();
        let page = sheet.fields(&mistakes, true).into_string() + &sheet.carried("one", HOSTILE).into_string();
        assert!(!page.contains("<script") && !page.contains("\"'>"), "{page}");
        assert!(
            page.matches("&lt;script&gt;").count() >= form.fields.len(),
            "the entries are still there: {page}"
        );
    }
}

#[tokio::test]
async fn form_keeps_its_request_id_and_has_room_for_more_people() {
    let more = sheet("move", FormData::read(b"id=uid%3D1&id=uid%3D2&role=head&role=child&.do=more"));
    let page = more.fields(&[], false).into_string();
    assert_eq!((page.matches("<fieldset").count(), page.matches("name=\"role\"").count()), (3, 3), "{page}");
    assert!(page.contains("name=\".request\" value=\"one\"") && page.contains("value=\"uid=2\""), "{page}");
    assert!(page.find("value=\"check\"") < page.find("value=\"more\""), "the key Enter checks");
}

#[test]
fn groups_name_fields_of_a_person_and_the_first_one_has_the_others() {
    let is_field = |name: &str| Person::MESSAGE.fields.iter().any(|field| field.name == name);
    assert!(GROUPS.iter().flat_map(|(_, fields)| *fields).all(|name| is_field(name)));
    let person = Person { blood_type: BloodType::Ab.into(), uid: 7, ..Person::default() };
    let page = record::groups(&person, &HashMap::new(), false).into_string();
    let (identity, _) = page.split_once("Residence").unwrap();
    assert!(identity.contains("blood type") && !identity.contains("uid"), "{page}");
}

#[tokio::test]
async fn record_is_in_words_and_leads_to_relatives_and_events() {
    let name =
        |given: &str| PersonName { family: "Trần".into(), given: given.into(), ..PersonName::default() };
    let relative = |kind: RelationKind, person_uid, name: &str| RelatedPerson {
        kind: kind.into(),
        person_uid,
        name: name.into(),
        ..RelatedPerson::default()
    };
    let person = Person {
        uid: 7,
        birth_name: Some(name("<b>Lan</b>")),
        gender: Gender::Male.into(),
        personal_id: "001090000001".into(),
        relations: vec![relative(RelationKind::Spouse, 8, ""), relative(RelationKind::Mother, 0, "Lê Mai")],
        ..Person::default()
    };
    let answer = ReadPersonResponse { person: Some(person), ..ReadPersonResponse::default() };
    let names = HashMap::from([(8, "Lê An, 1990".to_owned())]);
    let page = within(Language::Vi, || record::body(&context(), &answer, &names)).into_string();
    assert!(english(&page.replace("&lt;b&gt;", "").replace("&lt;/b&gt;", "")).is_empty(), "{page}");
    for part in [
        "Trần &lt;b&gt;Lan&lt;/b&gt;",
        "vợ hoặc chồng: <button class=\"link\" name=\"key\" value=\"uid=8\">Lê An, 1990</button>",
        "mẹ, Lê Mai",
        "formaction=\"/register/event/birth\" name=\"father\" value=\"001090000001\"",
        "formaction=\"/register/event/divorce\" name=\"one\" value=\"001090000001\"",
    ] {
        assert!(page.contains(part), "{part} is missing: {page}");
    }
}

#[tokio::test]
async fn household_moves_as_a_whole() {
    let member = |person_uid, given: &str, role: HouseholdRole| HouseholdMember {
        person_uid,
        birth_name: Some(PersonName { given: given.into(), ..PersonName::default() }),
        role: role.into(),
        ..HouseholdMember::default()
    };
    let members = vec![member(7, "Cả", HouseholdRole::Head), member(8, "Hai", HouseholdRole::Spouse)];
    let found = ReadHouseholdResponse {
        residence_file_no: "HK1".into(),
        members,
        ..ReadHouseholdResponse::default()
    };
    let page = within(Language::Vi, || record::household(&context(), "uid=7", &found)).into_string();
    assert!(english(&page.replace("HK1", "")).is_empty(), "{page}");
    assert!(page.contains("value=\"uid=8\">Hai</button>") && page.contains("vợ hoặc chồng"), "{page}");
    // The button submits the move form with all members filled in.
    let (_, form) = page.split_once("/register/event/move").unwrap();
    let ids: Vec<&str> = form.split("name=\"id\" value=\"").skip(1).map(|rest| &rest[..5]).collect();
    assert_eq!(ids, ["uid=7", "uid=8"]);
    let form = sheet("move", FormData::read(b"id=uid%3D7&id=uid%3D8"));
    assert_eq!(form.fields(&[], false).into_string().matches("<fieldset").count(), 2);
}

#[tokio::test]
async fn form_asks_for_the_officer_and_remembers_the_answer() {
    let client = Client::connect(vec!["127.0.0.1:1".to_owned()], ClientOptions::default()).unwrap();
    let last_officer = LastOfficer::default();
    let nobody = last_officer.context(&FormData::default(), &client);
    assert_eq!(nobody.officer_error().map(|mistake| mistake.field).as_deref(), Some(".officer"));
    let long = format!(".officer={}", "a".repeat(21));
    assert!(last_officer.context(&FormData::read(long.as_bytes()), &client).officer_error().is_some());
    let named = last_officer.context(&FormData::read(b".officer=Hoa"), &client);
    assert!(named.officer_error().is_none());
    // The next page comes from a link, without a form.
    let next = last_officer.context(&FormData::default(), &client);
    assert!(
        next.officer_error().is_none() && next.fields(false, &[]).into_string().contains("value=\"Hoa\"")
    );
}

#[test]
fn the_main_button_goes_back_where_something_looks_wrong() {
    let first = |is_doubtful| {
        let page = decision(is_doubtful).into_string();
        page.split("value=\"").nth(1).unwrap().split('"').next().unwrap().to_owned()
    };
    assert_eq!([first(false), first(true)], ["record", "change"]);
}
