//! Tests that checking a write is no cheaper a way to learn about a person than making it.

use dancu_proto::registry::{Move, Mover, ResidenceKind};

use super::super::check_write::{checking, death};
use super::protection::address;
use super::*;

impl Licensed {
    /// Checks a write. Returns whether it would change anything, or the reason for the rejection.
    async fn checked(&self, write: write::Write) -> Result<bool, String> {
        let request = checking(&fresh().unwrap().request_id, write);
        let answer = PopulationRegistryClient::new(self.channel.clone()).check_write(request).await;
        answer.map(|answer| answer.into_inner().changed).map_err(|status| reported_as(&status).0)
    }
}

fn dies_in(year: u32) -> write::Write {
    write::Write::Event(death(id(1), year).into())
}

/// A server with one person, born in 1990, and an agency that may record deaths and read these fields.
async fn registrar_of_deaths(read: &[PersonField], agency: Agency) -> (Server, Licensed) {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", person(1)).await.unwrap();
    let read = read.iter().map(|field| (*field).into()).collect();
    server.put(AccessPolicy { read, operations: vec![Operation::Death.into()], ..narrow() }, agency).await;
    let agency = server.licensed().await;
    (server, agency)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accepted_checks_cannot_search_for_a_hidden_birth_date() {
    let (server, agency) = registrar_of_deaths(&[], Agency { guesses_per_person: 3, ..agency() }).await;
    // Repeating a check is free, and a rejection hides its reason.
    for year in [2020, 2020, 2010] {
        assert_eq!(agency.checked(dies_in(year)).await, Ok(true));
    }
    let request = checking("c-1", dies_in(1980));
    let hidden =
        PopulationRegistryClient::new(agency.channel.clone()).check_write(request).await.unwrap_err();
    assert!(hidden.message().contains("birth_date") && reported_as(&hidden).1.is_empty(), "{hidden:?}");
    for year in [2000, 1985] {
        assert_eq!(agency.checked(dies_in(year)).await, Err("GUESS_BUDGET".into()));
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checks_cost_only_quota_if_the_agency_may_read_the_fields() {
    use PersonField as F;
    let read = [
        F::BirthName,
        F::BirthDate,
        F::PhysicalStatus,
        F::Relations,
        F::ResidenceFileNo,
        F::MaritalStatus,
        F::Credentials,
    ];
    let limited = Agency { guesses_per_person: 1, calls_per_day: 4, ..agency() };
    let (server, agency) = registrar_of_deaths(&read, limited).await;
    for year in 2020..2024 {
        assert_eq!(agency.checked(dies_in(year)).await, Ok(true));
    }
    assert_eq!(agency.checked(dies_in(2024)).await, Err("QUOTA".into()));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_needs_the_permission_and_does_not_compare_unreadable_fields() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("w-1", Person { phone_numbers: vec!["0901111111".into()], ..person(1) }).await.unwrap();
    server.license(&[Operation::Patch], &[]).await;
    let agency = server.licensed().await;
    assert_eq!(agency.checked(dies_in(2020)).await, Err("OPERATION_NOT_PERMITTED".into()));
    assert_eq!(server.accesses().pop().unwrap().reason(), ErrorReason::OperationNotPermitted);
    for phone in ["0901111111", "0902222222"] {
        let update_mask = Some(prost_types::FieldMask { paths: vec!["phone_numbers".into()] });
        let person = Some(Person { phone_numbers: vec![phone.into()], ..Person::default() });
        let patch = PatchPerson { key: Some(key(id(1))), person, update_mask, expected_record_revision: 0 };
        assert_eq!(agency.checked(write::Write::Patch(patch.into())).await, Ok(true), "{phone}");
        assert_eq!(server.accesses().pop().unwrap().persons.len(), 1);
    }
    server.shutdown().await;
}

/// A permanent move of person `uid` to province 24.
fn moves_in(uid: u64, year: u32) -> write::Write {
    let change = Move {
        movers: vec![Mover { person: by_uid(uid), household_role: 0 }],
        to: address("24"),
        kind: ResidenceKind::Permanent.into(),
        since: Some(PartialDate { year, month: 6, day: 1 }),
        ..Move::default()
    };
    write::Write::Event(Event { event: Some(Life::Move(change)), ..Event::default() }.into())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moves_cannot_search_for_the_birth_date_of_a_person_in_another_province() {
    let server = Server::ready(LimitsConfig::default()).await;
    server
        .create(
            "w-1",
            Person {
                permanent_residence: address("01"),
                permanent_residence_since: person(1).birth_date,
                ..person(1)
            },
        )
        .await
        .unwrap();
    server.create("w-2", Person { permanent_residence: address("24"), ..person(2) }).await.unwrap();
    let read = (1..64).filter(|number| PersonField::try_from(*number).is_ok()).collect();
    let policy = AccessPolicy { read, operations: vec![Operation::Move.into()], sensitive: true, ..narrow() };
    server.put(policy, Agency { provinces: vec!["24".into()], guesses_per_person: 3, ..agency() }).await;
    let police = server.licensed().await;
    let client = || PopulationRegistryClient::new(police.channel.clone());

    // The agency learns the reason for its own resident, and spends no budget.
    for year in 1970..1975 {
        let told = client().check_write(checking(&format!("c-{year}"), moves_in(2, year))).await.unwrap_err();
        assert!(reported_as(&told).1.ends_with("since"), "{told:?}");
    }

    // An accepted check, a rejected check and a rejected batch each cost one guess.
    let confirmed = vec![dancu_proto::registry::Doubt::BackdatedMove.into()];
    let backdating = || fresh().map(|it| RequestContext { confirmed: confirmed.clone(), ..it });
    let check = |year| dancu_proto::registry::CheckWriteRequest {
        context: backdating(),
        ..checking("", moves_in(1, year))
    };
    assert!(client().check_write(check(2020)).await.unwrap().into_inner().changed);
    let hidden = client().check_write(check(1980)).await.unwrap_err();
    assert!(hidden.message().contains("birth_date") && reported_as(&hidden).1.is_empty(), "{hidden:?}");
    let batch = |year: u32| CommitBatchRequest {
        context: backdating(),
        writes: vec![Write { write: Some(moves_in(1, year)) }],
        atomicity: Atomicity::AllOrNothing.into(),
    };
    let outcomes = client().commit_batch(batch(1981)).await.unwrap().into_inner().outcomes;
    let why = outcomes[0].rejection().unwrap();
    assert_eq!((why.reason(), why.field.as_str()), (ErrorReason::EventConflict, ""));

    let over = client().check_write(check(2010)).await.unwrap_err();
    assert_eq!(reported_as(&over).0, "GUESS_BUDGET");
    let blocked = client().commit_batch(batch(2010)).await.unwrap_err();
    assert_eq!(reported_as(&blocked).0, "GUESS_BUDGET");
    server.shutdown().await;
}
