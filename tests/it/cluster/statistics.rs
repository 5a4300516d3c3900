//! Tests the statistics API and `dancu stats`. Statistics are requested from two nodes by three kinds of client: an agency that
//! has permission, an agency that does not, and an operator.

use dancu::cli::lab::bootstrap;
use dancu::client::{Certificates, Client, ClientOptions};
use dancu::proto::registry::{
    CountPopulationRequest, CountPopulationResponse, CreatePerson, ErrorReason, QueryAccessesRequest,
    StatisticsGroup,
};
use dancu_harness::command::{VARIABLES, dancu, json, run};
use dancu_harness::people::citizen;
use dancu_harness::{AGENCY, Cluster, options, shown};

const PEOPLE: u32 = 12;

fn request(exact: bool) -> CountPopulationRequest {
    let by = vec![StatisticsGroup::Gender.into()];
    CountPopulationRequest { by, exact, ..CountPopulationRequest::default() }
}

async fn counted(client: &Client, exact: bool) -> CountPopulationResponse {
    loop {
        let answer = client.count_population(request(exact)).await.unwrap();
        if answer.still_counting == 0 {
            return answer;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_statistics_are_exact_for_licensed_agencies_and_published_for_others() {
    let cluster = Cluster::start(1, 1).await;
    let agency = cluster.only(0);
    for serial in 1..=PEOPLE {
        let create = CreatePerson { person: Some(citizen(serial)), accept_existing: false };
        agency.create(agency.context(), create).await.unwrap();
    }
    let refused = agency.count_population(request(true)).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::OperationNotPermitted);
    assert!(counted(&agency, false).await.counts.is_empty(), "nobody was there when the month began");

    bootstrap::license_further(&agency, AGENCY).await.unwrap();
    let [here, there] = [counted(&agency, true).await, counted(&cluster.only(1), true).await];
    assert_eq!(here.counts.iter().map(|count| count.people).sum::<u64>(), u64::from(PEOPLE));
    assert_eq!((&here.counts, here.ages_on), (&there.counts, there.ages_on));

    let certificates = Certificates { agency: None, ..shown() };
    let operator = ClientOptions { certificates, ..options() };
    let operator = Client::connect(vec![cluster.fleet.nodes[0].client_address()], operator).unwrap();
    assert!(counted(&operator, false).await.counts.is_empty());
    let refused = operator.count_population(request(true)).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::OperationNotPermitted);

    // Each use is in the audit trail.
    let method = "Statistics/CountPopulation".to_owned();
    let query = QueryAccessesRequest { method, ..QueryAccessesRequest::default() };
    let accesses = agency.query_accesses(query).await.unwrap().accesses;
    let by = |caller: &str, result: &str| {
        let matching = accesses.iter().filter(|access| access.result == result && access.persons.is_empty());
        matching.filter(|access| access.caller.starts_with(caller)).count()
    };
    assert!(by("agency", "EXACT") >= 1 && by("agency", "PUBLISHED") >= 1 && by("operator", "PUBLISHED") >= 1);

    let address = cluster.fleet.nodes[1].client_address();
    let stats = ["stats", "--exact", "--by", "sex", "-e", &address];
    let answer = json(&mut dancu([&["--json"][..], &stats].concat()), 0);
    let people = answer["counts"].as_array().unwrap().iter().map(|count| count["people"].as_u64().unwrap());
    assert_eq!(people.sum::<u64>(), u64::from(PEOPLE));
    let (code, csv, _) = run([&stats[..], &["--csv"]].concat());
    assert!(code == 0 && csv.starts_with("gender,people\n"), "{csv}");
    let vietnamese = run([&stats[..], &["--lang", "vi"]].concat()).1;
    assert!(vietnamese.contains("giới tính") && vietnamese.contains("nữ"), "{vietnamese}");

    // Any certificate works in any of the variables.
    for holder in VARIABLES {
        for variable in VARIABLES {
            let mut command = dancu(["--json", "stats", "--events", "--from", "2026-01", "-e", &address]);
            let (_, directory) = command.get_envs().find(|(name, _)| *name == holder).unwrap();
            let directory = directory.unwrap().to_owned();
            for other in VARIABLES {
                command.env_remove(other);
            }
            let answer = json(command.env(variable, directory), 0);
            assert!(answer["registered_before_ms"].is_u64(), "{holder} in {variable}: {answer}");
        }
    }
}
