//! Tests the counting of calls and of failed verification attempts, and how an operator lifts those attempts.

use super::*;

#[test]
fn wrong_claims_and_calls_are_counted_per_agency() {
    let budgets = Agency { guesses_per_person: 2, calls_per_day: 5, ..agency() };
    let mut register = register(&[], &[], budgets);
    let charge = |register: &mut Register, people: &[(u64, &[u64])]| {
        let guesses = |(person_uid, claims): &(u64, &[u64])| Guesses {
            person_uid: *person_uid,
            claims: claims.to_vec(),
        };
        let people = people.iter().map(guesses).collect();
        match register.run(Op::ChargeGuesses(ChargeGuesses { people })).reply {
            Some(Answer::Charged(Charged { refused, .. })) => refused,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(charge(&mut register, &[(1, &[10]), (2, &[10, 11])]), [false, false]);
    assert_eq!(charge(&mut register, &[(1, &[10, 12]), (2, &[12])]), [false, true]);
    assert_eq!(charge(&mut register, &[(1, &[13])]), [true]);
    let mut reserve = |calls| match register.run(Op::ReserveCalls(calls)).reply {
        Some(Answer::Reserved(ReservedCalls { calls, .. })) => calls,
        other => panic!("{other:?}"),
    };
    assert_eq!([reserve(3), reserve(3), reserve(1)], [3, 2, 0]);
}

#[test]
fn operator_resets_the_wrong_claims_of_an_agency() {
    let mut register = register(&[], &[], Agency { guesses_per_person: 2, ..agency() });
    register.counters.level = HIGHEST;
    let charge = |register: &mut Register, claims: &[u64]| {
        let people = vec![Guesses { person_uid: 1, claims: claims.to_vec() }];
        match register.run(Op::ChargeGuesses(ChargeGuesses { people })).reply {
            Some(Answer::Charged(Charged { refused, budgets })) => (refused[0], budgets[0].left),
            other => panic!("{other:?}"),
        }
    };
    let lift = |register: &mut Register, agency_id: &str, key: Key, because: &str| {
        let key = Some(PersonKey { key: Some(key) });
        let asked =
            LiftGuessesRequest { agency_id: agency_id.into(), key, because: because.into(), period: None };
        match register.run(Op::LiftGuesses(asked)).reply {
            Some(Answer::Lifted(LiftedGuesses { person_uid, changed })) => Ok((person_uid, changed)),
            Some(Answer::Rejected(rejection)) => Err(rejection.field),
            other => panic!("{other:?}"),
        }
    };
    let (id, lan) = (agency().agency_id, || Key::PersonalId(A.into()));
    assert_eq!(lift(&mut register, &id, lan(), "typing errors"), Ok((1, false)), "there are none yet");
    assert_eq!([charge(&mut register, &[10]), charge(&mut register, &[10, 11])], [(false, 1), (false, 0)]);
    assert_eq!([charge(&mut register, &[12]), charge(&mut register, &[10])], [(true, 0); 2]);
    assert_eq!(lift(&mut register, &id, lan(), ""), Err("because".into()));
    assert_eq!(lift(&mut register, "OTHER", lan(), "typing errors"), Err("agency_id".into()));
    // An unknown person gets the same reply as one without failed verification attempts.
    let nobody = Key::PersonalId("001090000009".into());
    assert_eq!(lift(&mut register, &id, nobody, "typing errors"), Ok((0, false)));
    assert_eq!(lift(&mut register, &id, lan(), "typing errors"), Ok((1, true)));
    assert_eq!(lift(&mut register, &id, lan(), "typing errors"), Ok((1, false)));
    assert_eq!(charge(&mut register, &[12]), (false, 1), "the budget is whole again");
    // Nodes of the first release do not know the operation, and reply as to a command without one.
    register.counters.level = 0;
    assert_eq!(lift(&mut register, &id, lan(), "typing errors"), Err("op".into()));
}

/// A registry whose agency may make two failed attempts about each person.
fn with_two_guesses(level: u32) -> Register {
    let mut register = register(&[], &[], Agency { guesses_per_person: 2, ..agency() });
    register.counters.level = level;
    register
}

/// Charges claims at a time. Returns the attempts that are left, or `None` if the budget is exceeded.
fn charge_at(register: &mut Register, time_ms: u64, person_uid: u64, claims: &[u64]) -> Option<u32> {
    register.counters.time_ms = time_ms;
    let people = vec![Guesses { person_uid, claims: claims.to_vec() }];
    match register.run(Op::ChargeGuesses(ChargeGuesses { people })).reply {
        Some(Answer::Charged(Charged { refused, budgets })) => (!refused[0]).then_some(budgets[0].left),
        other => panic!("{other:?}"),
    }
}

fn lift_at(
    register: &mut Register,
    time_ms: u64,
    key: Option<Key>,
    period: Option<(u64, u64)>,
) -> Result<bool, String> {
    register.counters.time_ms = time_ms;
    let asked = LiftGuessesRequest {
        agency_id: agency().agency_id,
        key: key.map(PersonKey::from),
        because: "a damaged list".into(),
        period: period.map(|(from_ms, until_ms)| LiftedPeriod { from_ms, until_ms }),
    };
    match register.run(Op::LiftGuesses(asked)).reply {
        Some(Answer::Lifted(lifted)) => Ok(lifted.changed),
        Some(Answer::Rejected(rejection)) => Err(rejection.field),
        other => panic!("{other:?}"),
    }
}

#[test]
fn lifted_period_forgives_only_its_own_attempts_for_all_people() {
    let register = &mut with_two_guesses(HIGHEST);
    assert_eq!(charge_at(register, 1000, 1, &[10]), Some(1));
    assert_eq!(charge_at(register, 1000, 3, &[10, 11, 12]), None);
    assert_eq!([1, 2].map(|uid| charge_at(register, 2000, uid, &[20, 21, 22])), [None; 2]);
    assert_eq!(charge_at(register, 3000, 4, &[30, 31, 32]), None);
    assert_eq!([(); 2].map(|()| lift_at(register, 4000, None, Some((1500, 2500)))), [Ok(true), Ok(false)]);
    // The reset for an unknown person, whose uid is 0, leaves the periods alone.
    assert_eq!(lift_at(register, 4500, Some(Key::PersonalId("001090000009".into())), None), Ok(false));
    let left = [1, 2, 3, 4].map(|uid| charge_at(register, 5000, uid, &[50]));
    assert_eq!(left, [Some(0), Some(1), None, None]);
}

#[test]
fn lifted_period_never_covers_later_attempts() {
    for until_ms in [0, u64::MAX] {
        let register = &mut with_two_guesses(HIGHEST);
        assert_eq!(charge_at(register, 1000, 1, &[10, 11, 12]), None);
        assert_eq!(lift_at(register, 1000, None, Some((0, until_ms))), Ok(true));
        let left = [13, 14, 15].map(|claim| charge_at(register, 1000, 1, &[claim]));
        assert_eq!(left, [Some(1), Some(0), None], "commands can share a timestamp");
    }
}

#[test]
fn attempts_without_a_time_are_lifted_by_the_time_of_the_first() {
    let register = &mut with_two_guesses(crate::level::VERSION_4 - 1);
    assert_eq!(
        [charge_at(register, 1000, 1, &[10]), charge_at(register, 2000, 1, &[11, 12])],
        [Some(1), None]
    );
    register.counters.level = HIGHEST;
    assert_eq!(lift_at(register, 3000, None, Some((1500, 0))), Ok(true));
    assert_eq!(charge_at(register, 3500, 1, &[10]), None);
    assert_eq!(lift_at(register, 4000, None, Some((500, 1500))), Ok(true));
    assert_eq!(charge_at(register, 5000, 1, &[10]), Some(1));
}

#[test]
fn empty_period_or_a_period_with_a_person_is_rejected() {
    let register = &mut with_two_guesses(HIGHEST);
    for (key, period) in [(None, (500, 500)), (None, (9000, 0)), (Some(Key::PersonUid(1)), (0, 0))] {
        assert_eq!(lift_at(register, 1000, key, Some(period)), Err("period".into()));
    }
    assert_eq!(lift_at(register, 1000, None, None), Err("key".into()));
}

#[test]
fn officer_has_one_count_per_policy_and_a_rejected_request_counts_nobody() {
    let mut register = register(&[], &[], agency());
    register.counters.level = HIGHEST;
    for (name, people_per_officer_day) in [("few", 1), ("many", 3)] {
        register.run(put(Item::Policy(AccessPolicy {
            name: name.into(),
            people_per_officer_day,
            ..policy(&[], &[])
        })));
    }
    let mut count = |policies: &[&str], people: &[u64]| {
        let policies = policies.iter().map(|name| (*name).to_owned()).collect();
        let reads = dancu_proto::store::CountReads { policies, people: people.to_vec() };
        matches!(register.run(Op::CountReads(reads)).reply, Some(Answer::ReadsCounted(_)))
    };
    assert!(count(&["many"], &[1, 2, 3]));
    assert!(!count(&["few"], &[1, 2]), "people read under another policy are not free");
    assert!(!count(&["few", "many"], &[4]));
    assert!(count(&["few", "many"], &[2]), "the rejected requests left the count of `few` empty");
    assert!(!count(&["few"], &[1]) && count(&["few"], &[2]));
}
