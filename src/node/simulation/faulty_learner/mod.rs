//! A restricted province is taken over by a program that sends arbitrary well-formed requests and responses (`impostor`). The other
//! nodes must keep serving without an election, and nothing outside the province's assignment may change.
//!
//! The simulation has no TLS, so the impostor keeps its own node id. `host::trust::tests` checks that certificates enforce that.

mod impostor;

use std::sync::Arc;
use std::time::Duration;

use dancu_client::{Certificates, Client};
use dancu_domain::policy::Policies;
use dancu_proto::cluster::{NodeAssignment, RestrictRequest};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{Address, CreatePerson, PatchPerson, Person, ReadOptions};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_testkit::people::{citizen, residence};
use dancu_testkit::seeds;
use dancu_testkit::simulated;
use dancu_ui::readiness;
use futures::future::try_join_all;
use parking_lot::Mutex;
use prost::Message as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::time::{Instant, sleep, timeout};
use turmoil::Sim;

use self::impostor::{Impostor, Tally};
use super::cluster::{Cluster, Host};
use super::invariants::Invariants;
use super::{SUMMARY, TIMEOUT, network, operator, run_catching_panics, run_in_child};
use crate::host::replica::Replica;
use crate::host::trust::Rpc;
use crate::host::trust::tests::{agencies, command_of};

/// The uids of a resident of the impostor's province, of a person elsewhere, and of another whom the clients keep changing.
const RESIDENT: u64 = 1;
const OUTSIDER: u64 = 2;
const CHANGING: u64 = 3;
/// How long the impostor runs under each of two leaders.
const DURATION: Duration = Duration::from_millis(2500);
/// The time in which each write and the following read must succeed.
const CALL_LIMIT: Duration = Duration::from_secs(1);
/// The number of seeds in a normal run.
const SEEDS: u64 = 20;
/// A run with this many seeds must also send the impostor a snapshot, which about one seed in 15 does.
const LONG_RUN: u64 = 200;

fn replica_of(host: &Host) -> Arc<Replica> {
    host.node().unwrap().replica().unwrap().clone()
}

/// Clients of all nodes but the last, which is taken over.
fn clients(cluster: &Cluster) -> Vec<Client> {
    let mut addresses = cluster.client_addresses();
    addresses.pop();
    addresses.iter().map(|address| readiness::only(address, &Certificates::default()).unwrap()).collect()
}

async fn prepare(cluster: Cluster) -> turmoil::Result {
    operator::form(&cluster).await?;
    let client = &clients(&cluster)[0];
    let Some(Op::ApplyPolicies(policies)) = agencies().op else { unreachable!() };
    client.apply_policies(policies).await?;
    for (number, province) in [(1, "01"), (1_000_002, "79"), (2_000_003, "79")] {
        let home = Address { unit_code: province.to_owned(), ..residence("house") };
        let person = Some(Person { permanent_residence: Some(home), ..citizen(number) });
        client.create(client.context(), CreatePerson { person, accept_existing: false }).await?;
    }
    let node = cluster.hosts().last().unwrap().name.clone();
    client
        .assign_node(NodeAssignment { node, provinces: vec!["01".to_owned()], ..NodeAssignment::default() })
        .await?;
    client.restrict(RestrictRequest::default()).await?;
    while !cluster.has_converged() {
        sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}

/// Writes at one node and reads the change at the next, for [`DURATION`].
async fn keep_serving(cluster: &Cluster, clients: &[Client]) -> turmoil::Result {
    let term = || cluster.hosts().iter().filter_map(Host::node).map(|node| node.about().term).max();
    let (before, end) = (term(), Instant::now() + DURATION);
    for round in (0..).take_while(|_| Instant::now() < end) {
        let (here, there) = (&clients[round % clients.len()], &clients[(round + 1) % clients.len()]);
        let phone_numbers = vec![format!("0901{round:06}")];
        let patch = PatchPerson {
            key: Some(Key::PersonUid(CHANGING).into()),
            person: Some(Person { phone_numbers: phone_numbers.clone(), ..Person::default() }),
            update_mask: Some(prost_types::FieldMask { paths: vec!["phone_numbers".to_owned()] }),
            expected_record_revision: 0,
        };
        timeout(CALL_LIMIT, here.patch(here.context(), patch)).await??;
        let read = timeout(CALL_LIMIT, there.read(Key::PersonUid(CHANGING).into(), ReadOptions::default()))
            .await??;
        assert_eq!(read.person.unwrap().phone_numbers, phone_numbers);
        sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(term(), before, "the term");
    Ok(())
}

/// The clients and the operator, while the impostor runs.
async fn work(cluster: Cluster, impostor: u64) -> turmoil::Result {
    let clients = clients(&cluster);
    // The impostor soon makes itself unreachable, so only early requests get its status.
    for _ in 0..5 {
        try_join_all(clients.iter().map(|client| client.status(false))).await?;
        sleep(Duration::from_millis(20)).await;
    }
    keep_serving(&cluster, &clients).await?;
    // A new leader starts replication from scratch.
    clients[0].transfer_leadership(0).await?;
    keep_serving(&cluster, &clients).await?;
    let listed = clients[0].status(false).await?.nodes.pop().unwrap();
    assert_eq!((listed.voter, listed.member.unwrap().name), (false, format!("node{impostor}")));
    let leader = replica_of(&cluster.hosts()[cluster.leader().unwrap()]);
    let reserved =
        leader.write(command_of("NATION", "", Op::ReserveCalls(750)), Instant::now() + TIMEOUT).await?;
    assert!(
        matches!(reserved.reply, Some(Reply::Reserved(it)) if it.calls == 750),
        "the rest of the quota is gone"
    );
    Ok(())
}

/// Everything that the impostor must not change, as one node has it.
fn outside(replica: &Replica, impostor: u64) -> (Arc<Policies>, String) {
    let (state, applied) = (&replica.state, replica.state.applied());
    let mut members = replica.members();
    for (own, _) in members.iter_mut().filter(|(member, _)| member.node_id == impostor) {
        (own.peer_address, own.client_address) = Default::default();
    }
    let signed = |id| state.audit_checkpoint(id).unwrap().is_some() && id != impostor;
    let row = |id| (state.node(id).unwrap(), signed(id), state.write_log_checkpoint(id).unwrap().is_some());
    let nodes: Vec<_> = (1..applied.next_node_id).map(row).collect();
    let keys = state.receipt_keys().unwrap().iter().filter(|(id, _)| *id != impostor).count();
    let person = state.view().person(OUTSIDER).unwrap().unwrap().encode_to_vec();
    let history = (applied.first_revision, state.write_log_start().unwrap());
    (
        state.view().policies().clone(),
        format!("{:?}", (members, nodes, keys, person, history, replica.version.status())),
    )
}

fn finish(sim: &mut Sim<'_>, cluster: &Cluster, invariants: &mut Invariants) -> Result<(), String> {
    while !sim.step().map_err(|error| format!("{error}{}", cluster.describe()))? {
        invariants.check(cluster)?;
    }
    Ok(())
}

fn run(seed: u64) -> Result<Tally, String> {
    simulated::seed(seed);
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let (mut sim, mut invariants) = (network(seed, &mut random), Invariants::default());
    let cluster = Cluster::start(&mut sim, &mut random);
    sim.client("operator", prepare(cluster.clone()));
    finish(&mut sim, &cluster, &mut invariants)?;

    let (victim, others) = cluster.hosts().split_last().unwrap();
    let (id, impostor) =
        (replica_of(victim).identity.node_id, Impostor::new(&replica_of(victim), random.random()));
    let look = || others.iter().map(|host| outside(&replica_of(host), id)).collect::<Vec<_>>();
    let before = look();
    cluster.take_over(&mut sim, others.len(), Box::pin(impostor.clone().run()));
    sim.client("clients", work(cluster.clone(), id));
    finish(&mut sim, &cluster, &mut invariants)?;
    assert_eq!(look(), before);

    let resident = replica_of(&others[0]).state.view().person(RESIDENT).unwrap().unwrap().person.unwrap();
    let mut tally = impostor.tally();
    tally.insert("changed its own resident".to_owned(), (resident.record_revision > 1).into());
    Ok(tally)
}

/// Takes `DANCU_SEED` and `DANCU_SEEDS` like the main simulation.
#[test]
#[ignore = "slow"]
fn faulty_learner_changes_nothing_outside_its_assignment() {
    if let Some(seed) = seeds::given() {
        let tally = run_catching_panics(seed, run).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        return println!("{SUMMARY}{}", serde_json::to_string(&tally).unwrap());
    }
    let test = "simulation::faulty_learner::faulty_learner_changes_nothing_outside_its_assignment";
    let (seeds, total) = (seeds::seeds(SEEDS), Mutex::new(Tally::new()));
    seeds::search(seeds.clone(), |seed| {
        let printed = run_in_child(test, seed, &[])?;
        let (_, summary) = printed.lines().find_map(|line| line.split_once(SUMMARY)).unwrap();
        for (what, count) in serde_json::from_str::<Tally>(summary).unwrap() {
            *total.lock().entry(what).or_default() += count;
        }
        Ok(())
    });
    let (total, count) = (total.into_inner(), seeds.end - seeds.start);
    println!("{count} seeds from {}: {total:?}", seeds.start);
    // An impostor that reaches nobody would prove nothing.
    let sent = Rpc::ALL.iter().map(|rpc| format!("sent {}", rpc.name()));
    let answered = ["Append", "Identify", "NodeStatus", "OfferSnapshot", "SendSnapshot"]
        .map(|rpc| format!("answered {rpc}"));
    for what in sent.chain(answered).chain(["changed its own resident".to_owned()]) {
        let needed =
            if what.starts_with("answered") && what.ends_with("Snapshot") { LONG_RUN } else { SEEDS };
        assert!(count < needed || total.get(&what) > Some(&0), "it never {what}");
    }
}
