//! Tests the daily shares of a restricted node, and the audit records of administrative changes.

use dancu_proto::cluster::NodeAssignment;
use dancu_proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, LegalBasis, Operation, ResidenceKind, SuspendAgencyRequest,
    Write,
};
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::{AllocateNode, CallsRow, ChargeGuesses, CountReads, Guesses, NewReceiptKey, Sender};
use dancu_testkit::fixtures::context;
use dancu_testkit::people::citizen;

use super::create;
use super::model::Register;
use super::prelude::*;
use super::random_events::NOW_MS;
use super::reach::moves;
use crate::command::admin::shares::{CHARGED_PEOPLE, OUTSIDERS};
use crate::level::{HIGHEST, VERSION_6};

const DAY_MS: u64 = 86_400_000;

/// A restricted cluster in which node 4 has the province of the agency `OWN`.
fn restricted() -> Register {
    let counters = Counters { time_ms: NOW_MS, level: HIGHEST, ..Counters::default() };
    let mut register = Register { counters, ..Register::default() };
    let policy = AccessPolicy {
        name: "p".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        operations: vec![Operation::Move.into(), Operation::Create.into()],
        ..AccessPolicy::default()
    };
    let bank = Agency {
        agency_id: "BANK".into(),
        policies: vec!["p".into()],
        calls_per_day: 100,
        ..Agency::default()
    };
    let agencies =
        vec![Agency { agency_id: "OWN".into(), provinces: vec!["24".into()], ..bank.clone() }, bank];
    let assignment =
        NodeAssignment { node: "n4".into(), provinces: vec!["24".into()], ..NodeAssignment::default() };
    let policies =
        ApplyPoliciesRequest { policies: vec![policy], agencies, ..ApplyPoliciesRequest::default() };
    for op in [Op::ApplyPolicies(policies), Op::AssignNode(assignment), Op::Restrict(true)] {
        assert_eq!(register.run(op).reply, Some(reply::Reply::PolicyChanged(true)));
    }
    register
}

/// A command that a node has forwarded. Nodes from 4 on are learners.
fn via(node_id: u64, agency: &str, op: Op) -> Command {
    let learner = if node_id < 4 { String::new() } else { format!("n{node_id}") };
    Command {
        context: Some(RequestContext { agency_id: agency.into(), ..context() }),
        sender: Some(Sender { node_id, learner, ..Sender::default() }),
        licensed: matches!(op, Op::Write(_)),
        op: Some(op),
        ..Command::default()
    }
}

/// False if the command is referred to a central node, in which case it must leave no trace.
fn is_within_share(register: &mut Register, command: &Command) -> bool {
    let Ok((decision, record)) = decide_with_record(register, register.counters, command);
    register.execute(&decision);
    let Some(reply::Reply::Rejected(why)) = decision.reply.reply else { return true };
    assert_eq!((why.reason(), decision.effects, record), (ErrorReason::NotReady, Vec::new(), None));
    false
}

#[test]
fn node_gets_a_quarter_of_another_agencys_quota_each_day() {
    let r = &mut restricted();
    let reservations = [
        (4, "BANK", u64::MAX, false),
        (4, "BANK", 25, true),
        (4, "BANK", 1, false),
        (5, "BANK", 25, true),
        (1, "BANK", 50, true),
        (4, "OWN", 100, true),
    ];
    for _ in 0..2 {
        for (node, agency, calls, expected) in reservations {
            assert_eq!(
                is_within_share(r, &via(node, agency, Op::ReserveCalls(calls))),
                expected,
                "{node} {agency} {calls}"
            );
        }
        r.counters.time_ms += DAY_MS;
    }
    r.run(Op::Restrict(false));
    assert!(is_within_share(r, &via(4, "BANK", Op::ReserveCalls(100))));
}

#[test]
fn guesses_and_officers_reads_have_one_share() {
    let r = &mut restricted();
    let reads = CountReads { policies: Vec::new(), people: (1..CHARGED_PEOPLE).collect() };
    assert!(is_within_share(r, &via(4, "BANK", Op::CountReads(reads))));
    let guess = Op::ChargeGuesses(ChargeGuesses { people: vec![Guesses { person_uid: 1, claims: vec![7] }] });
    let found = ["BANK", "BANK", "OWN"].map(|agency| is_within_share(r, &via(4, agency, guess.clone())));
    assert_eq!(found, [true, false, true]);
}

#[test]
fn moves_from_other_provinces_are_limited() {
    let r = &mut restricted();
    r.write(create(citizen(1)));
    r.write(create(citizen(2_000_000)));
    let used = Row::Calls(CallsRow { day: NOW_MS / DAY_MS, calls: OUTSIDERS - 1 });
    r.policy_rows.insert(PolicyKey::Share(4, "outsiders".into()), PolicyRow { row: Some(used) });
    let (home, stay) = (ResidenceKind::Permanent, ResidenceKind::Temporary);
    for (node, uid, kind, expected) in
        [(4, 1, home, true), (4, 2, home, false), (4, 2, stay, false), (4, 1, stay, true), (1, 2, home, true)]
    {
        let (write, before) = (Write { write: Some(moves(uid, kind, "24", "")) }, r.counters.revision);
        assert_eq!(
            is_within_share(r, &via(node, "OWN", Op::Write(write))),
            expected,
            "{node} {uid} {kind:?}"
        );
        assert_eq!(r.counters.revision > before, expected, "{node} {uid} {kind:?}");
    }
}

#[test]
fn new_residents_of_other_provinces_are_limited() {
    let r = &mut restricted();
    let used = Row::Calls(CallsRow { day: NOW_MS / DAY_MS, calls: OUTSIDERS - 1 });
    r.policy_rows.insert(PolicyKey::Share(4, "outsiders".into()), PolicyRow { row: Some(used) });
    let found = [(1, "79"), (1_000_002, "79"), (2_000_003, "24")].map(|(number, province)| {
        let (mut person, mut home) = (citizen(number), dancu_testkit::people::residence("house"));
        home.unit_code = province.to_owned();
        person.permanent_residence = Some(home);
        is_within_share(r, &via(4, "OWN", Op::Write(create(person))))
    });
    assert_eq!(found, [true, false, true]);
}

#[test]
fn accepted_policy_change_has_a_record_from_version_6_on() {
    let r = restricted();
    let record = |level, agency: &str| {
        let suspend =
            SuspendAgencyRequest { agency_id: agency.into(), suspended: true, because: "misuse".into() };
        let Ok((_, record)) =
            decide_with_record(&r, Counters { level, ..r.counters }, &via(2, "", Op::SuspendAgency(suspend)));
        record.map(|it| (it.result, it.via_node_id, it.administrative))
    };
    assert_eq!(record(VERSION_6, "BANK"), Some(("agency BANK suspended: misuse".into(), 2, true)));
    assert_eq!((record(VERSION_6, "NOBODY"), record(VERSION_6 - 1, "BANK")), (None, None));
}

#[test]
fn node_cannot_register_the_receipt_key_of_another() {
    let r = &mut restricted();
    for name in ["a", "b"] {
        r.run(Op::AllocateNode(AllocateNode { name: name.into() }));
    }
    for node_id in [2, 1] {
        r.run(Op::ReceiptKey(NewReceiptKey { node_id, public_key: vec![7; 32].into(), since_ms: 1 }));
    }
    assert_eq!(Vec::from_iter(r.receipt_keys.keys()), [&2]);
}
