//! Tests that people can learn which agencies have accessed their data. The exception is an agency whose policy keeps its
//! accesses secret for a set period.

use dancu::cli::lab::bootstrap;
use dancu::client::Client;
use dancu::proto::registry::{
    AccessPolicy, Agency, CreatePerson, ErrorReason, Operation, PersonField, ReadOptions,
};
use dancu_harness::command::run;
use dancu_harness::people::citizen;
use dancu_harness::{AGENCY, Cluster, api};

use crate::cluster::permissions::{client, policy};

/// Authorizes an agency for a single purpose, which is named after the agency.
async fn licensed(cluster: &Cluster, operator: &Client, id: &str, permitted: AccessPolicy) -> Client {
    let purpose = permitted.name.clone();
    operator.put_policy(permitted).await.unwrap();
    let name = format!("Cơ quan {id}");
    let agency =
        Agency { agency_id: id.to_owned(), name, policies: vec![purpose.clone()], ..Agency::default() };
    operator.put_agency(agency).await.unwrap();
    client(cluster, 0, id, &purpose)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_disclosure_tells_people_who_has_seen_their_data() {
    let cluster = Cluster::start(1, 0).await;
    let operator = cluster.only(0);
    let create = CreatePerson { person: Some(citizen(1)), accept_existing: false };
    let written = operator.create(operator.context(), create).await.unwrap().written.unwrap();
    let key = || api::by_uid(written.person_uid);
    let reads = |name: &str, withheld_days| AccessPolicy {
        read: vec![PersonField::BirthName.into()],
        withheld_days,
        ..policy(name, name)
    };
    let bank = licensed(&cluster, &operator, "BANK", reads("credit", 0)).await;
    let police = licensed(&cluster, &operator, "POLICE", reads("investigation", 30)).await;
    let discloses =
        AccessPolicy { operations: vec![Operation::DiscloseAccesses.into()], ..policy("show", "show") };
    let app = licensed(&cluster, &operator, "APP", discloses).await;
    for agency in [&bank, &police] {
        agency.read_attributes(key(), &[PersonField::BirthName], ReadOptions::default()).await.unwrap();
    }

    let answer = app.disclose_accesses(key(), 0, bytes::Bytes::new()).await.unwrap();
    let [read, created] = &answer.accesses[..] else { panic!("{:?}", answer.accesses.len()) };
    assert_eq!(read.agency_name, "Cơ quan BANK");
    let created = created.access.as_ref().unwrap();
    assert!(created.persons[0].write.is_some() && created.certificate.is_empty(), "{created:?}");
    let refused = bank.disclose_accesses(key(), 0, bytes::Bytes::new()).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::OperationNotPermitted);
    let history = operator.access_history(key(), 500, bytes::Bytes::new(), ReadOptions::default()).await;
    let withheld = history.unwrap().accesses.into_iter().filter(|access| access.withheld_until_ms > 0);
    assert_eq!(withheld.map(|access| access.caller).collect::<Vec<_>>(), ["agency POLICE"]);

    bootstrap::license_further(&operator, AGENCY).await.unwrap();
    let endpoint = cluster.fleet.nodes[0].client_address();
    let id = format!("uid={}", written.person_uid);
    let (code, out, err) = run(["audit", "disclose", "-e", &endpoint, "--id", &id]);
    assert!(code == 0 && out.contains("Cơ quan BANK (BANK)") && !out.contains("POLICE"), "{out}{err}");
    let (code, out, err) = run(["policy", "show", "-e", &endpoint, "POLICE"]);
    assert!(code == 0 && out.contains("30 days, from the person concerned"), "{out}{err}");
}
