//! Tests of the warnings that keep a write from silently undoing or replacing a recorded act.

use super::*;

/// Makes a write without an officer at hand, and returns the warnings that block it.
fn blocked_by(r: &mut Register, write: Kind) -> Vec<Doubt> {
    run(r, write).rejection().map(|why| why.doubts().collect()).unwrap_or_default()
}

#[test]
fn list_cannot_restore_what_was_annulled_or_corrected() {
    let father =
        RelatedPerson { kind: RelationKind::Father.into(), name: "Lê Cha".into(), ..Default::default() };
    let states_father = || {
        let row = Person { relations: vec![father.clone()], ..Person::default() };
        patch(Key::PersonUid(1), &["relations"], row, 0).write.unwrap()
    };
    let annuls_first = |kind| {
        edited(annuls(1, kind, 0), |it| {
            if let Some(Life::AnnulFact(it)) = &mut it.event {
                it.number = 1;
            }
        })
    };
    let death = |on| documented(dies(1, on), "KT");
    for (path, mistake, undo, expected) in [
        ("physical_status", death("2020"), annuls(1, FactKind::Death, 0), Doubt::AnnulledBefore),
        ("physical_status", death("2020"), death("2021"), Doubt::CorrectedBefore),
        ("marital_status", marries(1, 2, "2020"), annuls(1, FactKind::Marriage, 0), Doubt::AnnulledBefore),
        ("relations", states_father(), annuls_first(FactKind::Parentage), Doubt::AnnulledBefore),
        (
            "permanent_residence",
            moves(1, "Số 2", "2020"),
            annuls(1, FactKind::PermanentResidence, 0),
            Doubt::AnnulledBefore,
        ),
    ] {
        let mut r = after([mistake]);
        let outdated = patch(Key::PersonUid(1), &[path], record(&r, 1), 0).write.unwrap();
        applied(&run_confirmed(&mut r, undo));
        assert_eq!(blocked_by(&mut r, outdated), [expected], "{path}");
        assert!(applied(&run(&mut r, lists(1, "Số 3"))).2, "{path}");
    }
}

#[test]
fn wedding_does_not_silently_replace_an_earlier_marriage() {
    for (on, expected) in [("2015-02-01", NONE), ("2015-03-01", NONE), ("2024", &[Doubt::MarriageRecorded])] {
        let mut r = after([marries_unregistered(1, "Lê Ba", "2015-02-01")]);
        assert_eq!(blocked_by(&mut r, marries(1, 2, on)), expected, "{on}");
    }
    let imported = || {
        let man =
            Person { marital_status: MaritalStatus::Married.into(), ..citizen("An", Gender::Male, "1960") };
        register([man, citizen("Ba", Gender::Female, "1962")])
    };
    assert_eq!(blocked_by(&mut imported(), marries(1, 2, "2026-06-15")), [Doubt::MarriedAlready]);
    let mut r = imported();
    assert_eq!(blocked_by(&mut r, marries(1, 2, "2010")), NONE);
    assert_eq!(doubts(&mut r.clone(), context(), divorces(1, 2, "2026-01")), NONE);
    assert_eq!(doubts(&mut r, context(), divorces(1, 2, "2013")), [Doubt::OlderThanRecord]);
}

#[test]
fn document_that_is_added_to_a_marriage_identifies_it() {
    let with_document = |on| documented(marries(1, 2, on), "KH");
    let mut r = after([marries(1, 2, "2015-02-01"), with_document("2015-02-01")]);
    applied(&run(&mut r, with_document("2015-01-02")));
    for uid in [1, 2] {
        let marriages = facts_of(&r, uid).into_iter().filter(|it| it.kind() == FactKind::Marriage);
        assert_eq!(marriages.map(|it| it.since).collect::<Vec<_>>(), [Some(date("2015-01-02"))]);
    }
}

#[test]
fn stay_with_the_document_of_a_recorded_one_is_noticed() {
    let stay = |since, until| documented(stays(1, "Số 2", since, until), "CT");
    for (since, until, expected, matches) in [
        ("2022-03", "2022-09", Doubt::SimilarAct, [false, true]),
        ("2020-01", "2020-05", Doubt::ActCorrected, [true, false]),
        ("2020-08", "2021-02", Doubt::ActCorrected, [false, true]),
    ] {
        let mut r = after([stay("2020-03", "2020-09")]);
        assert_eq!(doubts(&mut r, context(), stay(since, until)), [expected], "{since}");
        applied(&run(&mut r, stay(since, until)));
        let found = ["2020-02-15", "2020-06-15"].map(|day| verdict(&r, 1, stays_at("Số 2"), day) == Match);
        assert_eq!(found, matches, "{since}");
    }
}

#[test]
fn corrected_spouse_and_dropped_deregistration_are_noticed() {
    let wedding = |name| documented(marries_unregistered(1, name, "2015-02-01"), "KH");
    assert_eq!(doubts(&mut after([wedding("Anna")]), context(), wedding("Kim")), [Doubt::ActCorrected]);
    let mut r = after([moves(1, "Số 2", "2000"), deregisters(3, "2020")]);
    assert!(doubts(&mut r, context(), merge(1, 3)).contains(&Doubt::ValuesDropped));
}

#[test]
fn only_its_document_makes_a_marriage_of_one_day_a_repeat() {
    let (day, wedding) = ("2020-03-04", || marries(1, 2, "2020-03-04"));
    let mut r = after([documented(wedding(), "KH"), divorces(1, 2, day)]);
    assert!(!applied(&run(&mut r, documented(wedding(), "KH"))).2);
    assert_eq!(blocked_by(&mut r, wedding()), [Doubt::EndedMarriage]);
    applied(&run_confirmed(&mut r, wedding()));
    assert_eq!(record(&r, 1).marital_status(), MaritalStatus::Married);
}

#[test]
fn corrected_birth_date_dates_the_parentage_of_the_parents_too() {
    let birth_date = Some(date("1995-03-04"));
    let r = after([
        born(person("Lê Con", Gender::Male, "1995-01-02"), 2, 1),
        event(Life::Correction(Correction { person: key(4), birth_date, ..Correction::default() })),
    ]);
    let all = [1, 2, 4].into_iter().flat_map(|uid| facts_of(&r, uid));
    assert_eq!(
        all.filter(|it| it.kind() == FactKind::Parentage).map(|it| it.since).collect::<Vec<_>>(),
        [birth_date; 4]
    );
}

#[test]
fn annulled_merge_leaves_no_trace_in_an_annulled_marriage() {
    let r = after([marries(3, 2, "1990"), merge(1, 3), annuls(1, FactKind::Marriage, 2), annuls_merge(3)]);
    let spouses = |uid| {
        facts_of(&r, uid)
            .iter()
            .filter(|it| it.kind() == FactKind::Marriage)
            .map(|it| it.other_uid)
            .collect::<Vec<_>>()
    };
    assert_eq!([1, 2, 3].map(spouses), [vec![], vec![3], vec![2]]);
}
