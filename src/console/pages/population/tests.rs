//! Tests the population page in English and Vietnamese, with complete, partial and no statistics. Also tests the statistics cache
//! against a node that is slow to compute its counts.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use dancu_client::{Client, ClientOptions};
use dancu_domain::statistics::Month;
use dancu_proto::registry::statistics_server::{Statistics, StatisticsServer};
use dancu_proto::registry::{
    CountEventsRequest, CountEventsResponse, CountPopulationRequest, CountPopulationResponse, Gender,
    PartialDate, PopulationEvent, StatisticsCount, StatisticsProvince, UnitEdition,
};
use dancu_ui::language::{Language, within};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use super::cache::{CountQuery, Fetched, FigureCache, Subject, is_retryable};
use super::charts::CHARTS;
use super::choice::Choice;
use super::summary::Summary;
use super::view;

fn december() -> Month {
    Month::of(&PartialDate { year: 2026, month: 12, day: 0 })
}

fn province(code: &str, name: &str) -> Option<StatisticsProvince> {
    Some(StatisticsProvince { code: code.into(), edition: UnitEdition::V34.into(), name: name.into() })
}

/// Two provinces grow; people are born, die, marry and move between them.
fn counts(question: &CountQuery) -> Vec<StatisticsCount> {
    let [hanoi, hue] = [province("01", "Hà Nội"), province("46", "<Huế>")];
    let older = u64::from(december().since(question.month));
    let count = |people, province: &Option<StatisticsProvince>| StatisticsCount {
        people,
        province: province.clone(),
        ..StatisticsCount::default()
    };
    if !matches!(question.subject, Subject::Events { .. }) {
        let people = [count(8_000_000 - older * 10_000, &hanoi), count(1_200_000, &hue)];
        let gender = |people: StatisticsCount| StatisticsCount { gender: Gender::Female.into(), ..people };
        return people.into_iter().map(gender).collect();
    }
    let event = |event: PopulationEvent, people, province| StatisticsCount {
        event: event.into(),
        ..count(people, province)
    };
    vec![
        event(PopulationEvent::Birth, 900, &hanoi),
        event(PopulationEvent::Birth, 100, &hue),
        event(PopulationEvent::Death, 400, &hanoi),
        event(PopulationEvent::Marriage, 200, &hanoi),
        StatisticsCount { from_province: hue.clone(), ..event(PopulationEvent::Move, 70, &hanoi) },
        StatisticsCount { from_province: hanoi.clone(), ..event(PopulationEvent::Move, 30, &hue) },
    ]
}

/// A selection and the statistics fetched for it.
struct PageData {
    choice: Choice,
    found: Fetched,
}

impl PageData {
    fn new(query: &str, is_known: impl Fn(&CountQuery) -> bool) -> Self {
        let choice = Choice::of(Some(query), december());
        let known = choice.queries().into_iter().filter(is_known);
        let answers = known.map(|question| (question, counts(&question).into())).collect();
        Self { choice, found: Fetched { answers, ..Fetched::default() } }
    }

    fn summary(&self) -> Summary<'_> {
        Summary { choice: self.choice, found: &self.found }
    }

    /// The page in English and in Vietnamese, each prefixed with its refresh interval and its title.
    fn pages(&self) -> [String; 2] {
        [Language::En, Language::Vi].map(|language| {
            let page = within(language, || view::page(&self.summary(), december()));
            format!("{} {} {}", page.refresh_secs, page.title, page.body.into_string())
        })
    }
}

#[test]
fn page_shows_all_figures() {
    let [english, vietnamese] = PageData::new("", |_| true).pages();
    // 8,000,000 and 1,200,000 people, 10,000 more each month, 600 more births than deaths.
    for text in ["0 Population ", "9,200,000", "+10,000", "+120,000", "+1.32%", "+7,200", "<b>8,000</b>"] {
        assert!(english.contains(text), "{text} is missing in {english}");
    }
    for text in ["0 Dân số ", "9.200.000", "+1,32%", "ngày 1 tháng 12 năm 2026", "Khai sinh", "<b>8.000</b>"]
    {
        assert!(vietnamese.contains(text), "{text} is missing in {vietnamese}");
    }
    for page in [english, vietnamese] {
        // The communes are shown only for a province.
        assert_eq!(page.matches(".csv?").count(), CHARTS.len() - 1, "each chart has its table");
        assert!(!page.contains("<Huế>") && !page.contains(" style=") && page.len() < 100_000, "{page}");
    }
}

#[test]
fn page_says_which_registrations_it_includes() {
    let [english, vietnamese] = PageData::new("month=2026-11", |_| true).pages();
    assert!(english.contains("Registrations before 2026-11-01 00:00:00 are included"), "{english}");
    assert!(vietnamese.contains("Số liệu gồm các đăng ký trước "), "{vietnamese}");
    // Each month revises the events, so two pages must not share them in the cache.
    let [november, december] =
        ["month=2026-11", ""].map(|query| Choice::of(Some(query), december()).queries());
    let mut shared = november.iter().filter(|query| december.contains(query)).peekable();
    assert!(shared.peek().is_some() && shared.all(|query| query.subject == Subject::People));
}

#[test]
fn map_shows_rates() {
    let tile = |measure: &str| {
        let [english, _] = PageData::new(&format!("map={measure}"), |_| true).pages();
        let hanoi = english.split("title=\"Hà Nội").nth(1).unwrap().to_owned();
        hanoi.split("<b>").nth(1).unwrap().split('<').next().unwrap().to_owned()
    };
    // 120,000 more than 7,880,000; 10,800 births, and 480 more arrivals than departures, of 8,000,000.
    assert_eq!(["people", "growth", "births", "moves"].map(tile), ["8,000", "+1.52", "1.3", "+0.0"]);
}

#[test]
fn page_can_be_about_one_province() {
    let known = PageData::new("province=01@v34", |_| true);
    let hanoi = known.summary();
    let month = hanoi.choice.year()[11];
    assert_eq!((hanoi.people(december()), hanoi.growth(month)), (Some(8_000_000), Some(10_000)));
    assert_eq!((hanoi.events(PopulationEvent::Move, month), hanoi.departures(month)), (Some(70), Some(30)));
    let flow = |from: &str, to: &str, people| ([from, to].map(str::to_owned), people);
    let expected = vec![flow("<Huế>", "Hà Nội", 840), flow("Hà Nội", "<Huế>", 360)];
    assert_eq!(hanoi.flows(), Some(expected));
    let [english, vietnamese] = known.pages();
    assert!(english.contains("Population of Hà Nội") && english.contains("+480"), "{english}");
    assert!(english.contains("<b>1,200</b>") && english.contains("Whole country"), "the map stays whole");
    assert!(vietnamese.contains("Dân số Hà Nội") && vietnamese.contains("Cả nước"), "{vietnamese}");
    let other = PageData::new("province=12@v34", |_| true);
    let other = other.summary();
    assert_eq!((other.people(december()), other.flows()), (Some(0), Some(vec![])));
}

#[test]
fn page_shows_what_is_there() {
    let mut part = PageData::new("", |question| question.subject == Subject::Ages);
    part.found.counting = Some(12_345);
    let [english, vietnamese] = part.pages();
    assert!(english.starts_with("2 ") && english.contains("Records read so far: 12,345"), "{english}");
    assert!(
        english.contains("9,200,000") && english.matches("<p class=\"quiet\">").count() == 5,
        "{english}"
    );
    assert!(vietnamese.contains("12.345") && vietnamese.contains("chưa có số liệu"), "{vietnamese}");
}

#[test]
fn small_register_has_no_published_figures() {
    let mut empty = PageData::new("", |_| true);
    empty.found.answers.values_mut().for_each(|counts| *counts = [].into());
    let [english, vietnamese] = empty.pages();
    assert!(english.starts_with("0 ") && english.contains("no group had 10 people"), "{english}");
    assert!(english.contains("dancu stats --exact") && !english.contains("NaN"), "{english}");
    assert!(vietnamese.contains("không nhóm nào có đủ 10 người"), "{vietnamese}");
}

#[test]
fn first_month_has_the_figures_of_today() {
    let mut loaded = PageData::new("", |_| true);
    loaded.found.answers.values_mut().for_each(|counts| *counts = [].into());
    loaded.found.on_record = Some(1234);
    let [english, _] = loaded.pages();
    assert!(
        english.contains("The registry has 1,234 people today.") && !english.contains(".csv?"),
        "{english}"
    );
    let ages = loaded.choice.queries()[0];
    loaded.found.answers.insert(ages, counts(&ages).into());
    loaded.found.is_of_today = true;
    let [english, vietnamese] = loaded.pages();
    assert!(english.contains("People today, ") && english.contains("9,200,000"), "{english}");
    // There are no births yet, and the initial load does not count as growth.
    assert_eq!(english.matches(".csv?").count(), 2, "{english}");
    assert!(!english.contains("+9,200,000") && vietnamese.contains("Số dân hôm nay, "), "{vietnamese}");
}

#[test]
fn tables_hold_the_figures_of_the_charts() {
    let known = PageData::new("", |_| true);
    let tables = CHARTS.map(|(name, chart)| (name, chart(&known.summary()).sheet.csv()));
    let table = |wanted| &tables.iter().find(|(name, _)| *name == wanted).unwrap().1;
    assert_eq!(table("provinces").lines().nth(1), Some("Hà Nội,8000000,120000,10800,480"));
    assert_eq!(table("provinces").lines().count(), 35);
    assert_eq!(table("ages").lines().nth(1), Some("0–4,0,9200000"));
    assert_eq!(table("births-deaths").lines().last(), Some("2026-11,1000,400"));
    assert_eq!(table("growth").lines().nth(1), Some("2025-12,10000"));
    assert_eq!(table("flows").lines().nth(1), Some("<Huế>,Hà Nội,840"));
}

/// A fake node that reports its progress once, and then responds as soon as the test allows it.
#[derive(Clone)]
struct Node {
    calls: Arc<AtomicU64>,
    may_answer: Arc<Semaphore>,
}

impl Node {
    async fn start() -> (Self, Client) {
        let node = Self { calls: Arc::default(), may_answer: Arc::new(Semaphore::new(0)) };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let server = Server::builder().add_service(StatisticsServer::new(node.clone()));
        tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
        (node, Client::connect(vec![address], ClientOptions::default()).unwrap())
    }
}

#[tonic::async_trait]
impl Statistics for Node {
    async fn count_population(
        &self,
        request: Request<CountPopulationRequest>,
    ) -> Result<Response<CountPopulationResponse>, Status> {
        if self.calls.fetch_add(1, Ordering::Relaxed) == 0 {
            let answer = CountPopulationResponse { still_counting: 77, ..CountPopulationResponse::default() };
            return Ok(Response::new(answer));
        }
        drop(self.may_answer.acquire().await);
        let options = request.into_inner().options.unwrap();
        let month = Month::of_instant(options.as_of_ms);
        assert_eq!(month.start_ms(), options.as_of_ms, "only first moments of months are published");
        let counts = counts(&CountQuery { subject: Subject::Ages, month, edition: UnitEdition::V34 });
        Ok(Response::new(CountPopulationResponse { counts, ..CountPopulationResponse::default() }))
    }

    async fn count_events(
        &self,
        request: Request<CountEventsRequest>,
    ) -> Result<Response<CountEventsResponse>, Status> {
        let request = request.into_inner();
        let [month, as_of] = [request.from, request.as_of].map(|date| Month::of(&date.unwrap()));
        if month == Choice::of(None, december()).year()[0] {
            return Err(Status::out_of_range("the history begins later"));
        }
        let counts =
            counts(&CountQuery { subject: Subject::Events { as_of }, month, edition: UnitEdition::V34 });
        Ok(Response::new(CountEventsResponse {
            counts,
            registered_before_ms: as_of.start_ms(),
            ..CountEventsResponse::default()
        }))
    }
}

#[tokio::test]
async fn long_count_reports_its_progress_and_then_its_figures() {
    let (node, client) = Node::start().await;
    let (cache, choice) = (FigureCache::new(), Choice::of(None, december()));
    let queries = choice.queries();
    let found = cache.find(&client, &queries).await;
    assert_eq!((found.counting, found.answers.len()), (Some(77), 0));
    node.may_answer.add_permits(1);
    let mut found = found;
    while found.counting.is_some() {
        found = cache.find(&client, &queries).await;
    }
    // The month before the start of the history is missing, but does not block the others.
    assert_eq!(found.answers.len(), queries.len() - 1);
    let problem = found.problem.unwrap();
    assert!(!is_retryable(&problem) && problem.to_string().contains("the history begins later"));

    // If no node responds, the page shows what is cached.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let options = ClientOptions { deadline: Duration::from_millis(100), ..ClientOptions::default() };
    let nobody = Client::connect(vec![listener.local_addr().unwrap().to_string()], options).unwrap();
    let mut found = cache.find(&nobody, &queries).await;
    while found.counting.is_some() {
        found = cache.find(&nobody, &queries).await;
    }
    assert_eq!(found.answers.len(), queries.len() - 1);
    assert!(found.problem.as_ref().is_some_and(is_retryable));
    let [english, vietnamese] = PageData { choice, found }.pages();
    assert!(english.starts_with("10 ") && english.contains("Some statistics are missing: "), "{english}");
    assert!(english.contains("9,200,000") && vietnamese.contains("Chưa có đủ số liệu: "), "{vietnamese}");
}
