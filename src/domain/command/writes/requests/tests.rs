//! Tests the life cycle of change requests, their routing and their limits, with two communes, a bank and a protecting agency.

mod acts;

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AccessPolicy, Adoption, Agency, ApplyPoliciesRequest, Correction, Death, Doubt, Gender, LegalBasis,
    PartialDate, PersonField, PhysicalStatus, ResidenceKind, Standing, WriteOutcome,
};
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::{Command, command};
use dancu_testkit::fixtures::context;

use super::*;
use crate::command::tests::life_events::{TODAY, event, key, merge, of};
use crate::command::tests::model::Register;
use crate::command::tests::protections::hide;
use crate::command::tests::reach::{home, moves};
use crate::command::tests::{applied, patch, record, update};
use crate::command::tests::{life_events, reach, timelines};
use crate::policy::PolicyKey;

/// Two communes of Hà Nội. Each is also the ID of its agency.
const HERE: &str = "00070";
const THERE: &str = "00004";

/// An agency, an officer and a role. The officer is proven unless it is empty.
type Who = (&'static str, &'static str, &'static str);

const BANK: Who = ("BANK", "", "");
const CLERK: Who = (HERE, "1", "clerk");
const CHIEF: Who = (HERE, "2", "chief");
const DEPUTY: Who = (HERE, "3", "chief");
const NEIGHBOR: Who = (THERE, "1", "chief");
const GUARD: Who = ("GUARD", "1", "");

type Answer = Result<ChangeRequest, ErrorReason>;

fn policy(name: &str, operations: &[Operation]) -> AccessPolicy {
    let fields: Vec<i32> = (1..64).filter(|it| PersonField::try_from(*it).is_ok()).collect();
    AccessPolicy {
        name: name.into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        read: fields.clone(),
        write: fields,
        operations: operations.iter().map(|it| *it as i32).collect(),
        sensitive: true,
        ..AccessPolicy::default()
    }
}

/// Three women: uids 1 and 2 live `HERE`, and 3 lives `THERE`. The bank may have 5 open requests.
fn registry() -> Register {
    use Operation::*;
    let lives = |commune| Person { permanent_residence: home(commune), ..of(Gender::Female, 1990) };
    let mut register = reach::register([lives(HERE), lives(HERE), lives(THERE)], &[], &[]);
    let policies = vec![
        AccessPolicy { read: Vec::new(), write: Vec::new(), ..policy("bank", &[Report]) },
        AccessPolicy {
            roles: vec!["clerk".into(), "chief".into()],
            require_approval: [Death, Correction, Merge, Annulment].map(i32::from).into(),
            ..policy("commune", &[Review, Update, Patch, Death, Correction, Merge, Move, Adoption, Marriage])
        },
        AccessPolicy { roles: vec!["chief".into()], ..policy("chief", &[Approve]) },
        AccessPolicy { roles: vec!["medic".into()], ..policy("medic", &[Death]) },
        policy("guard", &[Review, Approve, Move, Protect, SeeProtected]),
    ];
    let agency = |id: &str, policies: &[&str]| Agency {
        agency_id: id.into(),
        policies: policies.iter().map(|it| (*it).to_owned()).collect(),
        ..Agency::default()
    };
    let commune =
        |code: &str| Agency { communes: vec![code.into()], ..agency(code, &["commune", "chief", "medic"]) };
    let bank = Agency { open_requests: 5, ..agency("BANK", &["bank"]) };
    let agencies = vec![bank, commune(HERE), commune(THERE), agency("GUARD", &["guard"])];
    let all = ApplyPoliciesRequest { policies, agencies, ..Default::default() };
    assert_eq!(register.run(command::Op::ApplyPolicies(all)).reply, Some(Reply::PolicyChanged(true)));
    register
}

impl Register {
    fn call(&mut self, (agency, officer, role): Who, op: command::Op) -> Result<Reply, ErrorReason> {
        let context = RequestContext {
            agency_id: agency.into(),
            officer_id: officer.into(),
            officer_role: role.into(),
            officer_proven: !officer.is_empty(),
            confirmed: (1..32).filter(|it| Doubt::try_from(*it).is_ok()).collect(),
            ..context()
        };
        self.counters.time_ms += 1;
        let command = Command { context: Some(context), op: Some(op), licensed: true, ..Command::default() };
        let Ok(decision) = crate::command::decide(self, self.counters, &command);
        self.execute(&decision);
        self.check_requests();
        match decision.reply.reply.unwrap() {
            Reply::Rejected(why) | Reply::Write(WriteOutcome { outcome: Some(Outcome::Rejected(why)) }) => {
                Err(why.reason())
            }
            reply => Ok(reply),
        }
    }

    fn ask(&mut self, who: Who, op: command::Op) -> Answer {
        self.call(who, op).map(|reply| match reply {
            Reply::ChangeRequest(response) => response.request.unwrap(),
            other => panic!("a request was answered with {other:?}"),
        })
    }

    fn send(&mut self, who: Who, write: Op) -> Result<Reply, ErrorReason> {
        self.call(who, command::Op::Write(Write { write: Some(write) }))
    }

    fn report(&mut self, uid: u64) -> Answer {
        self.report_of(uid, &[PersonField::BirthDate])
    }

    fn report_of(&mut self, uid: u64, fields: &[PersonField]) -> Answer {
        let (fields, evidence) = (fields.iter().copied().map(i32::from).collect(), "a passport".into());
        let asked = SubmitChangeRequestRequest { key: key(uid), fields, evidence, ..Default::default() };
        self.ask(BANK, command::Op::SubmitChangeRequest(asked.into()))
    }

    fn propose(&mut self, who: Who, write: Op) -> Answer {
        let asked =
            SubmitChangeRequestRequest { write: Some(Write { write: Some(write) }), ..Default::default() };
        self.ask(who, command::Op::SubmitChangeRequest(asked.into()))
    }

    fn step(&mut self, who: Who, id: &str, action: Action) -> Result<State, ErrorReason> {
        self.take(who, step(id, action))
    }

    fn correct(&mut self, who: Who, id: &str, write: Op) -> Result<State, ErrorReason> {
        let write = Some(Write { write: Some(write) });
        self.take(who, DecideChangeRequestRequest { write, ..step(id, Action::Correct) })
    }

    fn take(&mut self, who: Who, step: DecideChangeRequestRequest) -> Result<State, ErrorReason> {
        self.ask(who, command::Op::DecideChangeRequest(step.into())).map(|request| request.state())
    }

    fn requests(&self) -> Vec<ChangeRequest> {
        let request = |row: &Option<Row>| match row {
            Some(Row::ChangeRequest(row)) => row.request.clone(),
            _ => None,
        };
        self.policy_rows.values().filter_map(|row| request(&row.row)).collect()
    }

    fn row(&self, key: &PolicyKey) -> Option<&Row> {
        self.policy_rows.get(key)?.row.as_ref()
    }

    fn is_under_review(&self, uid: u64) -> bool {
        matches!(self.row(&PolicyKey::RequestsOf(uid)),
            Some(Row::RequestsOf(row)) if row.requests.iter().any(|open| !open.under_review.is_empty()))
    }

    /// Checks that the marks, the counts and the communes' queues are exactly those that follow from the requests.
    fn check_requests(&self) {
        let all = self.requests();
        for request in &all {
            let person = record(self, request.person_uid);
            let is_marked = |uid| {
                matches!(self.row(&PolicyKey::RequestsOf(uid)),
                    Some(Row::RequestsOf(row)) if row.requests.iter().any(|open| open.id == request.id && !open.is_about_other))
            };
            for uid in self.persons.keys() {
                assert_eq!(is_marked(*uid), is_open(request) && *uid == person.uid, "{request:?}");
            }
            for queue in [HERE, THERE] {
                let key = PolicyKey::Queued { queue: queue.into(), id: request.id.clone() };
                let belongs = is_open(request) && requests::queues_of(&person).contains(queue);
                assert_eq!(self.row(&key).is_some(), belongs, "{queue}: {request:?}");
            }
            assert_eq!(request.write.is_some(), request.state() == State::AwaitingApproval);
        }
        for agency in all.iter().filter_map(submitter) {
            let open = all.iter().filter(|it| is_open(it) && submitter(it) == Some(agency)).count();
            let counted = self.row(&PolicyKey::OpenRequests(agency.into()));
            assert_eq!(counted, Some(&Row::OpenRequests(open.try_into().unwrap())));
        }
    }
}

fn step(id: &str, action: Action) -> DecideChangeRequestRequest {
    DecideChangeRequestRequest {
        id: id.into(),
        action: action.into(),
        note: "a note".into(),
        ..Default::default()
    }
}

fn dies(uid: u64) -> Op {
    event(Life::Death(Death { person: key(uid), on: Some(TODAY), missing: false }))
}

fn born_in(uid: u64, year: u32) -> Op {
    let birth_date = Some(PartialDate { year, ..TODAY });
    event(Life::Correction(Correction { person: key(uid), birth_date, ..Correction::default() }))
}

fn patched(uid: u64, path: &str, person: Person) -> Op {
    patch(key(uid).unwrap().key.unwrap(), &[path], person, 0).write.unwrap()
}

fn gets_phone(uid: u64) -> Op {
    patched(uid, "phone_numbers", Person { phone_numbers: vec!["0901234567".into()], ..Person::default() })
}

#[test]
fn report_is_accepted_corrected_and_approved_once() {
    let mut r = registry();
    let id = r.report(1).unwrap().id;
    assert!(!r.is_under_review(1), "a report alone casts no doubt");
    assert_eq!(r.step(NEIGHBOR, &id, Action::Accept), Err(ErrorReason::ChangeRequestUnknown));
    assert_eq!(r.step(BANK, &id, Action::Accept), Err(ErrorReason::OperationNotPermitted));
    assert_eq!(r.step(CLERK, &id, Action::Accept), Ok(State::UnderReview));
    assert_eq!(r.step(BANK, &id, Action::Withdraw), Err(ErrorReason::ChangeRequestState));
    assert_eq!(
        r.step(CLERK, &id, Action::Correct),
        Err(ErrorReason::ChangeRequestState),
        "nothing has changed"
    );
    assert_eq!(r.correct(CLERK, &id, born_in(2, 1991)), Err(ErrorReason::FieldInvalid), "another person");
    assert_eq!(r.correct(CLERK, &id, born_in(1, 1992)), Ok(State::AwaitingApproval));
    assert_eq!(r.step(CHIEF, &id, Action::Reject), Ok(State::UnderReview), "the report outlives its write");
    assert_eq!(r.correct(CLERK, &id, born_in(1, 1991)), Ok(State::AwaitingApproval));
    assert!(r.is_under_review(1));
    assert_eq!(record(&r, 1).birth_date.unwrap().year, 1990);

    assert_eq!(r.step(CHIEF, &id, Action::Approve), Ok(State::Applied));
    assert_eq!(record(&r, 1).birth_date.unwrap().year, 1991);
    assert!(!r.is_under_review(1));
    let writer = r.persons[&1].written_by.clone().unwrap();
    let proposal = writer.proposal.unwrap();
    assert_eq!([writer.officer_id, proposal.officer_id, proposal.change_request_id], ["2", "1", &id]);
    assert_eq!(r.step(DEPUTY, &id, Action::Approve), Err(ErrorReason::ChangeRequestState));
}

#[test]
fn reporter_gets_only_its_own_steps() {
    let mut r = registry();
    let id = r.report(1).unwrap().id;
    r.correct(CLERK, &id, born_in(1, 1991)).unwrap();
    let licence = r.policies().covering("BANK", &context(), r.counters.time_ms).unwrap();
    let shown = requests::shown(r.requests().remove(0), Role::Submitter, &licence, "BANK");
    assert_eq!((shown.state(), shown.steps.len(), shown.write), (State::AwaitingApproval, 1, None));
}

#[test]
fn approver_is_another_proven_officer_with_the_role() {
    let mut r = registry();
    assert_eq!(
        r.propose((GUARD.0, "", ""), moves(1, ResidenceKind::Permanent, THERE, "")),
        Err(ErrorReason::OperationNotPermitted)
    );
    let id = r.propose(CHIEF, dies(1)).unwrap().id;
    for who in [CHIEF, CLERK] {
        assert_eq!(r.step(who, &id, Action::Approve), Err(ErrorReason::OperationNotPermitted), "{who:?}");
    }
    assert!(r.step((HERE, "", "chief"), &id, Action::Approve).is_err(), "a stated officer");
    assert_eq!(r.step(NEIGHBOR, &id, Action::Approve), Err(ErrorReason::ChangeRequestUnknown));
    assert_eq!(record(&r, 1).standing(), Standing::Alive);
    assert_eq!(r.step(DEPUTY, &id, Action::Approve), Ok(State::Applied));
    assert_eq!(record(&r, 1).standing(), Standing::Deceased);
}

#[test]
fn no_write_has_the_effect_of_an_operation_that_needs_approval() {
    let mut r = registry();
    let dead = Person { physical_status: Some(PhysicalStatus::default()), ..record(&r, 1) };
    let writes = [
        dies(1),
        merge(1, 2),
        event(Life::Adoption(Adoption {
            child: key(1),
            mother: key(2),
            father: None,
            birth_name: dead.birth_name.clone(),
            ..Adoption::default()
        })),
        patched(1, "physical_status", dead.clone()),
        patched(1, "birth_date", of(Gender::Female, 1991)),
        update(key(1).unwrap().key.unwrap(), dead, 0).write.unwrap(),
    ];
    for write in writes {
        assert_eq!(r.send(CHIEF, write.clone()), Err(ErrorReason::ApprovalRequired), "{write:?}");
    }
    assert_eq!(r.send((HERE, "4", "medic"), dies(1)), Err(ErrorReason::ApprovalRequired), "another policy");
    r.send(CLERK, gets_phone(1)).unwrap();
}

#[test]
fn approval_fails_after_any_person_of_the_write_has_changed() {
    for (write, changed) in [(dies(1), 1), (merge(1, 2), 1), (merge(1, 2), 2)] {
        let mut r = registry();
        let id = r.propose(CLERK, write).unwrap().id;
        r.send(CLERK, gets_phone(changed)).unwrap();
        let before = r.persons.clone();
        assert_eq!(r.step(CHIEF, &id, Action::Approve), Err(ErrorReason::ChangeRequestState));
        assert_eq!(r.persons, before);
        assert_eq!(r.step(CLERK, &id, Action::Withdraw), Ok(State::Withdrawn));
    }
    let mut r = registry();
    let id = r.propose(CLERK, dies(1)).unwrap().id;
    r.send(CLERK, gets_phone(2)).unwrap();
    assert_eq!(r.step(CHIEF, &id, Action::Approve), Ok(State::Applied), "other people do not matter");
}

#[test]
fn write_that_replaced_the_one_on_the_screen_is_not_approved() {
    let mut r = registry();
    let id = r.report(1).unwrap().id;
    r.correct(CLERK, &id, born_in(1, 1991)).unwrap();
    let seen_step_ms = r.requests()[0].steps.last().unwrap().time_ms;
    r.step(CLERK, &id, Action::Withdraw).unwrap();
    r.correct(CLERK, &id, born_in(1, 1960)).unwrap();
    let approval = DecideChangeRequestRequest { seen_step_ms, ..step(&id, Action::Approve) };
    assert_eq!(r.take(CHIEF, approval), Err(ErrorReason::ChangeRequestState));
}

#[test]
fn open_requests_are_bounded_per_person_and_per_agency() {
    let mut r = registry();
    let ids: Vec<_> = (0..OPEN_PER_PERSON).map(|_| r.report(1).unwrap().id).collect();
    assert_eq!(r.report(1), Err(ErrorReason::ChangeRequestLimit));
    r.report(2).unwrap();
    assert_eq!(r.report(3), Err(ErrorReason::ChangeRequestLimit));
    assert_eq!(r.step(CLERK, &ids[0], Action::Reject), Ok(State::Rejected));
    r.report(3).unwrap();
}

#[test]
fn request_follows_its_person_through_a_move_and_a_merge() {
    let mut r = registry();
    let id = r.report(1).unwrap().id;
    r.step(CLERK, &id, Action::Accept).unwrap();
    r.send(NEIGHBOR, moves(1, ResidenceKind::Permanent, THERE, "")).unwrap();
    assert_eq!(r.step(CLERK, &id, Action::Reject), Err(ErrorReason::ChangeRequestUnknown));
    applied(&life_events::run(&mut r, merge(3, 1)));
    assert_eq!([r.is_under_review(1), r.is_under_review(3)], [false, true]);
    assert_eq!(r.step(NEIGHBOR, &id, Action::Reject), Ok(State::Rejected));
}

#[test]
fn protected_move_goes_to_the_protecting_agency() {
    let mut r = registry();
    applied(&life_events::run(&mut r, hide(3)));
    // The second move replaces the request of the first.
    for _ in 0..2 {
        r.send(CLERK, moves(3, ResidenceKind::Permanent, HERE, "")).unwrap();
    }
    assert_eq!(record(&r, 3).permanent_residence, home(THERE));
    let open: Vec<_> = r.requests().into_iter().filter(is_open).collect();
    let [request] = &open[..] else { panic!("{open:?}") };
    assert_eq!(request.kind(), Kind::ProtectedMove);
    for who in [CHIEF, NEIGHBOR] {
        assert_eq!(r.step(who, &request.id, Action::Approve), Err(ErrorReason::ChangeRequestUnknown));
    }
    assert_eq!(r.step(GUARD, &request.id, Action::Approve), Ok(State::Applied));
    assert_eq!(record(&r, 3).permanent_residence, home(HERE));
}

#[test]
fn report_about_a_protected_person_looks_like_any_other() {
    let (mut protected, mut plain) = (registry(), registry());
    applied(&life_events::run(&mut protected, hide(1)));
    let request = protected.report(1).unwrap();
    assert_eq!(request, plain.report(1).unwrap());
    assert_eq!(protected.step(CLERK, &request.id, Action::Accept), Err(ErrorReason::ChangeRequestUnknown));
    assert_eq!(protected.step(GUARD, &request.id, Action::Accept), Ok(State::UnderReview));
}

#[test]
fn stay_is_confirmed_by_the_home_commune() {
    let mut r = registry();
    r.send(CLERK, moves(3, ResidenceKind::Temporary, HERE, "")).unwrap();
    assert_eq!(r.send(CLERK, gets_phone(3)), Err(ErrorReason::PersonNotFound));
    let request = r.requests().remove(0);
    assert_eq!(request.kind(), Kind::Stay);
    assert_eq!(r.step(CHIEF, &request.id, Action::Approve), Err(ErrorReason::ChangeRequestUnknown));
    r.send(NEIGHBOR, moves(3, ResidenceKind::Current, "00008", "")).unwrap();
    assert_eq!(
        r.send(CLERK, gets_phone(3)),
        Err(ErrorReason::PersonNotFound),
        "another commune of the province"
    );
    assert_eq!(r.step(NEIGHBOR, &request.id, Action::Approve), Ok(State::Applied));
    r.send(CLERK, gets_phone(3)).unwrap();
}

#[test]
fn report_stays_under_review_until_each_field_is_corrected_or_rejected() {
    let mut r = registry();
    let id = r.report(1).unwrap().id;
    assert_eq!(r.correct(CLERK, &id, gets_phone(1)), Err(ErrorReason::ChangeRequestState), "another field");
    let id = r.report_of(2, &[PersonField::BirthDate, PersonField::PhoneNumbers]).unwrap().id;
    assert_eq!(r.correct(CLERK, &id, gets_phone(2)), Ok(State::UnderReview));
    assert_eq!(r.step(CLERK, &id, Action::Correct), Err(ErrorReason::ChangeRequestState));
    assert!(r.is_under_review(2));
    let closed = r.ask(CLERK, command::Op::DecideChangeRequest(step(&id, Action::Reject).into())).unwrap();
    assert_eq!(
        (closed.state(), closed.corrected_fields),
        (State::Applied, vec![PersonField::PhoneNumbers.into()])
    );
}

#[test]
fn proposer_loses_sight_of_steps_that_would_locate_a_protected_person() {
    let mut r = registry();
    let id = r.propose(CLERK, dies(1)).unwrap().id;
    applied(&life_events::run(&mut r, hide(1)));
    r.step(GUARD, &id, Action::Reject).unwrap();
    let context = RequestContext { officer_role: "chief".into(), officer_proven: true, ..context() };
    let licence = r.policies().covering(HERE, &context, r.counters.time_ms).unwrap();
    let reach = Reach { is_veiled: true, ..Reach::default() };
    assert_eq!(requests::role(&licence, HERE, &r.requests()[0], reach), Some(Role::Submitter));
}

#[test]
fn protecting_agency_reviews_only_protected_people_and_no_outdated_move() {
    let mut r = registry();
    let id = r.report(1).unwrap().id;
    assert_eq!(r.step(GUARD, &id, Action::Accept), Err(ErrorReason::ChangeRequestUnknown));
    applied(&life_events::run(&mut r, hide(3)));
    r.send(CLERK, moves(3, ResidenceKind::Permanent, HERE, "")).unwrap();
    r.send(GUARD, moves(3, ResidenceKind::Permanent, "00008", "")).unwrap();
    let id = r.requests().into_iter().find(|request| request.person_uid == 3).unwrap().id;
    assert_eq!(r.step(GUARD, &id, Action::Approve), Err(ErrorReason::ChangeRequestState));
    assert_eq!(record(&r, 3).permanent_residence, home("00008"));
}

#[test]
fn proposal_marks_the_fields_that_it_would_change_until_it_is_decided() {
    use crate::command::view::RowAccess as _;
    let is_disputed = |r: &Register, uid| {
        let Ok(row) = requests::RequestsOfKey(uid).read(r);
        let open = row.unwrap_or_default().requests;
        open.iter().any(|it| it.under_review().any(|field| field == PersonField::PhysicalStatus))
    };
    for (write, disputed) in [(dies(2), [false, true]), (life_events::merge(1, 2), [false, true])] {
        for (who, action) in [(CLERK, Action::Withdraw), (CHIEF, Action::Reject), (CHIEF, Action::Approve)] {
            let mut r = registry();
            let id = r.propose(CLERK, write.clone()).unwrap().id;
            assert_eq!([1, 2].map(|uid| is_disputed(&r, uid)), disputed);
            r.ask(who, command::Op::DecideChangeRequest(step(&id, action).into())).unwrap();
            assert_eq!([1, 2].map(|uid| is_disputed(&r, uid)), [false; 2], "{action:?}");
        }
    }
}
