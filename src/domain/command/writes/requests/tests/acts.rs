//! Tests of the confirmations and approvals that depend on recorded facts.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{Divorce, FactKind, SpouseDeath};

use super::*;
use crate::command::annul::tests::run_confirmed;
use crate::command::tests::marriages::marries_unregistered;
use crate::command::tests::warnings::date;
use crate::command::tests::{patch, record};

#[test]
fn unconfirmed_residence_replaces_nothing_and_is_confirmed_alone() {
    let mut r = registry();
    let places = |r: &Register| {
        let person = record(r, 3);
        let stays = person.temporary_residences.into_iter().map(|it| it.address);
        stays.chain([person.current_residence]).flatten().map(|it| it.unit_code).collect::<Vec<_>>()
    };
    for kind in [ResidenceKind::Temporary, ResidenceKind::Current] {
        r.send(NEIGHBOR, moves(3, kind, "00008", "")).unwrap();
        r.send(CLERK, moves(3, kind, HERE, "")).unwrap();
    }
    r.send(CLERK, reach::stays_in(3, HERE, 2020)).unwrap();
    assert_eq!(places(&r), ["00008"; 2]);
    let mut requests = r.requests();
    requests.sort_by_key(|it| std::cmp::Reverse(it.steps[0].time_ms));
    for (request, expected) in
        requests.iter().zip([[HERE, "00008", "00008"], [HERE, "00008", HERE], [HERE; 3]])
    {
        assert_eq!(r.step(NEIGHBOR, &request.id, Action::Approve), Ok(State::Applied));
        assert_eq!(places(&r), expected);
    }
}

#[test]
fn stay_that_was_corrected_or_annulled_no_longer_awaits_approval() {
    let stay = |until| timelines::stays(3, "Số 7", "2024-06-01", until);
    for later in [stay("2024-08"), timelines::annuls(3, FactKind::TemporaryResidence, 0)] {
        let mut r = registry();
        r.send(CLERK, stay("2025")).unwrap();
        assert!(applied(&life_events::run(&mut r, later)).2);
        let (id, changed) = (r.requests().remove(0).id, r.persons[&3].clone());
        assert_eq!(r.step(NEIGHBOR, &id, Action::Approve), Err(ErrorReason::ChangeRequestState));
        assert_eq!((r.requests()[0].state(), &r.persons[&3]), (State::Withdrawn, &changed));
    }
}

#[test]
fn report_about_the_past_is_closed_by_its_correction() {
    let mut r = registry();
    let id = r.report_of(1, &[PersonField::PermanentResidence]).unwrap().id;
    assert_eq!(r.correct(CLERK, &id, timelines::settles(1, "Số 2", "2010")), Ok(State::Applied));
    assert_eq!(record(&r, 1).permanent_residence, home(HERE));
}

#[test]
fn correction_of_another_agencys_act_needs_approval() {
    let (mut r, becomes) =
        (registry(), |uid, to| timelines::documented(timelines::becomes(uid, to, "2020"), "N1"));
    applied(&life_events::run(&mut r, becomes(1, "KR")));
    r.send(CLERK, becomes(2, "KR")).unwrap();
    assert_eq!(
        [1, 2].map(|uid| r.send(CLERK, becomes(uid, "VN")).err()),
        [Some(ErrorReason::ApprovalRequired), None]
    );
    applied(&life_events::run(&mut r, reach::stays_in(1, THERE, 2020)));
    let removes = patch(Key::PersonUid(1), &["temporary_residences"], Person::default(), 0);
    for write in [timelines::becomes(1, "VN", "2020"), removes.write.unwrap()] {
        assert_eq!(r.send(CLERK, write.clone()), Err(ErrorReason::ApprovalRequired));
        let id = r.propose(CLERK, write).unwrap().id;
        assert_eq!(r.step(CHIEF, &id, Action::Approve), Ok(State::Applied));
    }
}

#[test]
fn new_act_that_voids_another_agencys_act_needs_approval() {
    let moves = || timelines::documented(timelines::settles(1, "Số 2", "2015-01-01"), "CT");
    let stay = |detail, until| timelines::stays(1, detail, "2015-01-01", until);
    let widowed = life_events::event(Life::SpouseDeath(SpouseDeath {
        person: life_events::key(1),
        on: Some(date("2018")),
    }));
    let divorces = life_events::event(Life::Divorce(Divorce {
        one: life_events::key(1),
        other: None,
        on: Some(date("2021")),
    }));
    for (theirs, own) in [
        (vec![moves()], timelines::settles(1, "Số 3", "2015-01-01")),
        (vec![moves()], timelines::deregisters(1, "2015-01-01")),
        (vec![stay("Số 2", "2016")], stay("Số 2", "2015-03")),
        (vec![stay("Số 2", "2016")], stay("Số 3", "2015-03")),
        (vec![marries_unregistered(1, "Mai", "2015"), divorces], widowed),
    ] {
        let mut r = registry();
        for write in theirs {
            applied(&run_confirmed(&mut r, write));
        }
        assert_eq!(r.send(CLERK, own), Err(ErrorReason::ApprovalRequired));
    }
    let mut r = registry();
    applied(&run_confirmed(&mut r, stay("Số 2", "2016")));
    assert!(r.send(CLERK, stay("Số 2", "2017")).is_ok(), "an extension takes no day away");
}

#[test]
fn protected_moves_wait_together_and_apply_by_their_dates() {
    let mut r = registry();
    applied(&life_events::run(&mut r, hide(1)));
    for on in ["2026-05", "2026-03"] {
        r.send(CLERK, timelines::settles(1, on, on)).unwrap();
    }
    for request in r.requests() {
        assert_eq!(r.step(GUARD, &request.id, Action::Approve), Ok(State::Applied));
    }
    assert_eq!(record(&r, 1).residence_file_no, "HK202605");
}

#[test]
fn host_commune_gets_only_the_days_that_were_confirmed() {
    let (mut r, stay) = (registry(), |since, until| timelines::stays(3, "Số 7", since, until));
    for (write, action) in [
        (stay("2020", "2027-01"), Action::Reject),
        (stay("2026-06", "2027-08"), Action::Approve),
        (stay("2010", "2027-08"), Action::Reject),
    ] {
        r.send(CLERK, write).unwrap();
        let request = r.requests().into_iter().find(requests::is_open).unwrap();
        r.step(NEIGHBOR, &request.id, action).unwrap();
    }
    let stays = record(&r, 3).temporary_residences;
    assert_eq!(stays.iter().map(|it| it.since.unwrap().year).collect::<Vec<_>>(), [2026]);
    assert_eq!(r.send(CLERK, timelines::deregisters(3, "2026")), Err(ErrorReason::EventConflict));
    let settles = |commune| moves(3, ResidenceKind::Permanent, commune, "");
    assert_eq!(
        ["00008", HERE].map(|it| r.send(CLERK, settles(it)).err()),
        [Some(ErrorReason::EventConflict), None]
    );
}

#[test]
fn host_commune_decides_only_reports_about_the_stay() {
    let (mut r, stay) = (registry(), |since| timelines::stays(3, "Số 7", since, "2027-08"));
    let open = |r: &Register| r.requests().into_iter().find(requests::is_open).unwrap().id;
    r.send(CLERK, stay("2026-06")).unwrap();
    r.step(NEIGHBOR, &open(&r), Action::Approve).unwrap();
    r.send(CLERK, stay("2010")).unwrap();
    for id in [open(&r), r.report(3).unwrap().id, r.propose(NEIGHBOR, dies(3)).unwrap().id] {
        assert_eq!(r.step(CHIEF, &id, Action::Reject), Err(ErrorReason::ChangeRequestUnknown));
        assert_eq!(r.step(NEIGHBOR, &id, Action::Reject), Ok(State::Rejected));
    }
    let id = r.report_of(3, &[PersonField::TemporaryResidences]).unwrap().id;
    assert_eq!(r.step(CLERK, &id, Action::Accept), Ok(State::UnderReview));
}

#[test]
fn reporter_cannot_tell_whether_a_hidden_field_was_corrected() {
    let [corrected, rejected] = [true, false].map(|is_right| {
        let mut r = registry();
        applied(&life_events::run(&mut r, hide(1)));
        let id = r.report_of(1, &[PersonField::PermanentResidence]).unwrap().id;
        let state = if is_right {
            r.correct(GUARD, &id, moves(1, ResidenceKind::Permanent, THERE, ""))
        } else {
            r.step(GUARD, &id, Action::Reject)
        };
        assert_eq!(state == Ok(State::Applied), is_right);
        let licence = r.policies().covering("BANK", &context(), r.counters.time_ms).unwrap();
        let request = requests::redacted(r.requests().remove(0), Redaction::of(&record(&r, 1), &TODAY));
        let withdrawal = Command {
            context: Some(RequestContext { agency_id: "BANK".into(), ..context() }),
            op: Some(command::Op::DecideChangeRequest(step(&id, Action::Withdraw).into())),
            licensed: true,
            ..Command::default()
        };
        let Ok(decision) = crate::command::decide(&r, r.counters, &withdrawal);
        (requests::shown(request, Role::Submitter, &licence, "BANK"), decision.reply.reply)
    });
    assert_eq!(corrected, rejected);
}
