//! Tests the clerk's pages without a cluster: what they show, and how they behave in the browser's history.

use std::net::TcpListener;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::header::{CONTENT_TYPE, LOCATION};
use axum::http::{Request, StatusCode};
use clap::Parser;
use dancu_client::{Client, ClientOptions};
use dancu_proto::registry::{
    BloodType, FindPersonsResponse, FoundPerson, Gender, HouseholdMember, HouseholdRole, Person, PersonField,
    PersonName, PhysicalStatus, PhysicalStatusKind, ReadHouseholdResponse, ReadPersonHistoryResponse,
    ReadPersonResponse, RelatedPerson, RelationKind, Standing,
};
use dancu_ui::connect::Connect;
use dancu_ui::history::MarriageEnds;
use dancu_ui::json::Fields as _;
use dancu_ui::language::spelling::english;
use dancu_ui::language::{Language, within};
use tower::ServiceExt as _;

use super::context::{Context, User};
use super::people::{Named, People};
use super::permitted::Record;
use super::record::{self, GROUPS};
use super::search;
use crate::Console;
use crate::pages::entries::FormData;
use crate::watch::Watch;

/// A client that makes no calls.
fn client() -> Client {
    Client::connect(vec!["127.0.0.1:1".to_owned()], ClientOptions::default()).unwrap()
}

/// A context with a valid officer.
pub fn context() -> Context {
    Context::of(&FormData::read(b".officer=Hoa"), &client())
}

/// The clerk's pages of a console whose only node never responds.
pub struct Desk {
    pub console: Arc<Console>,
    pages: Router,
    _node: TcpListener,
}

impl Desk {
    pub fn new() -> Self {
        Self::with_options(&[])
    }

    fn with_options(options: &[&str]) -> Self {
        #[derive(Parser)]
        struct Line {
            #[command(flatten)]
            connect: Connect,
        }
        let node = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = node.local_addr().unwrap();
        let endpoint = address.to_string();
        let Line { connect } =
            Line::parse_from([&["console", "-e", &endpoint, "--timeout", "0.1"], options].concat());
        let client = connect.client().unwrap();
        let watch = Watch::start(&connect, &client, false);
        let console = Arc::new(Console::new(client, watch, String::new()));
        Self { pages: super::routes().with_state(console.clone()), console, _node: node }
    }

    /// Submits a form, and returns the URL to which the browser is redirected.
    pub async fn post(&self, path: &str, form: &str) -> String {
        let request = Request::post(path).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let response = self.pages.clone().oneshot(request.body(Body::from(form.to_owned())).unwrap()).await;
        let response = response.unwrap();
        assert_eq!(response.status(), StatusCode::SEE_OTHER, "{path}");
        response.headers()[LOCATION].to_str().unwrap().to_owned()
    }

    /// Returns the status and the content of a page, or the URL to which it redirects.
    pub async fn get(&self, url: &str) -> (StatusCode, String) {
        let response =
            self.pages.clone().oneshot(Request::get(url).body(Body::empty()).unwrap()).await.unwrap();
        let (head, body) = response.into_parts();
        let body = to_bytes(body, usize::MAX).await.unwrap();
        let text = head.headers.get(LOCATION).map_or(&body[..], |location| location.as_bytes());
        (head.status, String::from_utf8(text.to_vec()).unwrap())
    }
}

fn whole(answer: ReadPersonResponse) -> Record {
    Record { answer, ..Record::default() }
}

/// The key in the URL of a visit.
pub fn key_in(url: &str) -> &str {
    url.split(['=', '#']).nth(1).unwrap()
}

#[tokio::test]
async fn every_form_redirects_to_a_url_without_personal_data() {
    let desk = Desk::new();
    for page in ["", "/person", "/history", "/household", "/asked", "/extract", "/paper", "/event/death"] {
        let path = format!("/register{page}");
        let url = desk.post(&path, "key=001190000001&id=001190000001&number=001190000001").await;
        assert_eq!(url, format!("{path}?visit={}", key_in(&url)));
        assert!(!url.contains("001190000001"));
        // There is no officer, so the page asks for one instead of calling the node.
        let (status, shown) = desk.get(&url).await;
        assert!(status == StatusCode::OK && shown.contains("value=\"001190000001\""), "{path}: {shown}");
        assert!(shown.contains(&format!("href=\"/language/vi?back={url}\"")), "{path}: {shown}");
        let (status, shown) = desk.get(&format!("{path}?visit=forgotten")).await;
        assert!(status == StatusCode::GONE && shown.contains("This page has expired"), "{path}: {shown}");
    }
}

#[tokio::test]
async fn earlier_search_page_keeps_what_was_typed_without_searching() {
    let desk = Desk::new();
    let (_, first) = desk.get("/register").await;
    desk.post("/register", &format!(".visit={}&name=Lan&.officer=Hoa", key_in(&first))).await;
    let (_, back) = desk.get(&first).await;
    assert!(back.contains("value=\"Lan\"") && back.contains("value=\"Hoa\""), "{back}");
    assert!(!back.contains("There is a problem"), "{back}");
}

#[tokio::test]
async fn search_does_not_run_without_a_valid_officer() {
    let desk = Desk::new();
    for (form, expected) in [
        ("name=Lan&.officer=", "Officer: enter your staff number"),
        ("number=001190000001&.officer=+", "Officer: enter your staff number"),
        ("name=Lan&.officer=Nguyễn+Thị+Thanh+Hương", "Officer: this has 22 characters"),
        ("name=Lan&.officer=Nguyễn+Thị+Thanh+Hương", "“N. Thị Thanh Hương”"),
    ] {
        let (_, page) = desk.get(&desk.post("/register", form).await).await;
        assert!(page.contains(expected) && page.contains("href=\"#.officer-0\""), "{page}");
    }
}

#[tokio::test]
async fn search_with_both_a_number_and_a_name_does_not_run() {
    let desk = Desk::new();
    let (_, page) =
        desk.get(&desk.post("/register", "number=001190000001&name=Lan&.officer=Hoa").await).await;
    assert!(page.contains("both a number and a name") && page.contains("value=\"Lan\""), "{page}");
}

#[tokio::test]
async fn field_that_was_not_read_is_not_shown_as_empty() {
    use PersonField::{Credentials, Ethnicity, PhoneNumbers, Relations};
    let record =
        Record { withheld: vec![Ethnicity, PhoneNumbers, Relations, Credentials], ..Record::default() };
    let page = record::body(&context(), &record, &People::new(), None).into_string();
    assert_eq!(page.matches("Not shown").count(), GROUPS.len() + 1, "{page}");
    assert!(page.contains("ethnicity") && !page.contains("nothing is recorded"), "{page}");
}

#[tokio::test]
async fn officer_of_the_certificate_is_shown_and_no_form_replaces_it() {
    use dancu_runtime::tls::authority::Authority;
    use dancu_runtime::tls::{Principal, TrustDomain};

    let folder = tempfile::tempdir().unwrap();
    let holder = Principal::officer("G01", "123-456", "Nguyễn Thị Thanh Hương");
    let authority = Authority::init(folder.path(), TrustDomain::Clients, 2).unwrap();
    let issued = authority.issue(&holder, &[], 1).unwrap();
    let desk = Desk::with_options(&["--tls", issued.to_str().unwrap()]);
    let Console { client, user, roles, .. } = &*desk.console;
    assert!(roles.agency && client.options().certificates.agency_id() == Some("G01"));
    for form in [".officer=Mai&.case=HS-7", ".officer=&.case=HS-7", ".case=HS-7"] {
        let context = user.context(&FormData::read(form.as_bytes()), client);
        let sent = context.client(client).context();
        assert_eq!((sent.officer_id.as_str(), sent.case_id.as_str()), ("123-456", "HS-7"), "{form}");
        assert!(context.officer_error().is_none(), "{form}");
    }
    let (_, visit) = desk.get("/register").await;
    let (_, page) = desk.get(&visit).await;
    assert!(page.contains("Signed in: 123-456 Nguyễn Thị Thanh Hương, G01"), "{page}");
    assert!(!page.contains("name=\".officer\"") && page.contains("name=\".case\""), "{page}");
}

#[tokio::test]
async fn last_valid_officer_is_used_even_on_an_earlier_page() {
    let (last, client) = (User::default(), client());
    let mut earlier = FormData::read(b"name=Lan&.officer=Hoa");
    last.take_from(&mut earlier);
    last.context(&FormData::read(b".officer=Mai"), &client);
    assert!(last.context(&FormData::read(b".officer="), &client).officer_error().is_some());
    let context = last.complete(&earlier, &client);
    assert!(context.officer() == "Mai" && !context.hidden().into_string().contains("Mai"));
}

#[tokio::test]
async fn every_page_about_a_person_shows_the_standing() {
    let pages = |standing: Standing| {
        let (standing, people, context) = (standing.into(), People::new(), context());
        let record = whole(ReadPersonResponse { standing, ..Default::default() });
        let history = ReadPersonHistoryResponse { standing, ..Default::default() };
        let household = ReadHouseholdResponse { standing, ..Default::default() };
        let members = vec![HouseholdMember { standing, ..Default::default() }];
        let others =
            ReadHouseholdResponse { standing: Standing::Alive.into(), members, ..Default::default() };
        let persons = vec![FoundPerson { standing, ..Default::default() }];
        [
            record::body(&context, &record, &people, None),
            record::changes(&history, &people, &MarriageEnds::default()),
            record::household(&context, "uid=7", &household),
            record::household(&context, "uid=7", &others),
            search::results(
                &FormData::default(),
                &context,
                &FindPersonsResponse { persons, ..Default::default() },
            ),
        ]
        .map(|page| page.into_string().to_lowercase())
    };
    for (standing, word) in [
        (Standing::Deceased, ">deceased"),
        (Standing::Missing, ">missing"),
        (Standing::Inactive, ">inactive"),
    ] {
        for page in pages(standing) {
            assert!(page.contains("standing bad") && page.contains(word), "{page}");
        }
    }
    assert!(pages(Standing::Alive).iter().all(|page| !page.contains("standing")));
}

#[tokio::test]
async fn node_that_reports_no_standing_is_not_taken_for_alive() {
    let page = |physical_status| {
        let person = Some(Person { physical_status, ..Person::default() });
        record::body(
            &context(),
            &whole(ReadPersonResponse { person, ..Default::default() }),
            &People::new(),
            None,
        )
        .into_string()
    };
    assert!(page(None).contains("NOT CHECKED"));
    let dead = PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: None };
    assert!(page(Some(dead)).contains("DECEASED"));
}

#[test]
fn groups_name_fields_of_a_person_and_the_first_one_has_the_others() {
    let is_field = |name: &str| Person::MESSAGE.fields.iter().any(|field| field.name == name);
    assert!(GROUPS.iter().flat_map(|(_, fields)| *fields).all(|name| is_field(name)));
    let person = Person { blood_type: BloodType::Ab.into(), uid: 7, ..Person::default() };
    let page = record::groups(&person, &[], &People::new()).into_string();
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
    let answer = whole(ReadPersonResponse {
        person: Some(person),
        standing: Standing::Alive.into(),
        ..Default::default()
    });
    let wife =
        Person { birth_name: Some(name("An")), personal_id: "001190000002".into(), ..Person::default() };
    let relatives = People::from([(8, Named { person: wife, ..Named::default() })]);
    let page = within(Language::Vi, || record::body(&context(), &answer, &relatives, None)).into_string();
    assert!(english(&page.replace("&lt;b&gt;", "").replace("&lt;/b&gt;", "")).is_empty(), "{page}");
    for part in [
        "Trần &lt;b&gt;Lan&lt;/b&gt;",
        "vợ hoặc chồng: <button class=\"link\" name=\"key\" value=\"uid=8\">Trần An</button>",
        "mẹ, Lê Mai",
        "name=\"father\" value=\"001090000001\"",
        "name=\"mother\" value=\"001190000002\"",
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
        standing: Standing::Alive.into(),
        ..ReadHouseholdResponse::default()
    };
    let page = within(Language::Vi, || record::household(&context(), "uid=7", &found)).into_string();
    assert!(english(&page.replace("HK1", "")).is_empty(), "{page}");
    assert!(page.contains("value=\"uid=8\">Hai</button>") && page.contains("vợ hoặc chồng"), "{page}");
    assert!(page.contains("Không liệt kê những thành viên"), "{page}");
    // The button submits the move form with all members filled in.
    let (_, form) = page.split_once("/register/event/move").unwrap();
    let ids: Vec<&str> = form.split("name=\"id\" value=\"").skip(1).map(|rest| &rest[..5]).collect();
    assert_eq!(ids, ["uid=7", "uid=8"]);
}
