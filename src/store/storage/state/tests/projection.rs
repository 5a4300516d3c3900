//! Tests the in-memory projection against the records.

use dancu_domain::fields::Fields;
use dancu_domain::level::HIGHEST;
use dancu_domain::population::Population;
use dancu_domain::text::folded;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::{
    AnnulMerge, Death, Event, Grounds, KeyResolution, PatchPerson, PersonField as F, SetProtection,
};
use dancu_proto::store::PersonRow;

use super::super::{AsOf, PlaceFilter, Wrong, counting_reads};
use super::encrypted::{send, snapshot};
use super::*;
use crate::storage::state::database::projection::{BYTES_PER_PERSON, Projection, Source};
use crate::storage::state::database::warm_up::ROWS_AT_ONCE;
use crate::storage::state::falsify;
use crate::storage::state::tables::{Row, id_key};

const PEOPLE: u64 = 16;

const SUMMARIZED: [F; 10] = [
    F::Nationalities,
    F::MaritalStatus,
    F::BirthName,
    F::OtherNames,
    F::BirthDate,
    F::Gender,
    F::PhysicalStatus,
    F::PermanentResidence,
    F::CurrentResidence,
    F::TemporaryResidences,
];

fn summarized() -> Fields {
    SUMMARIZED.into_iter().fold(Fields::IDENTITY, Fields::with)
}

/// What a key resolves to, without the values that a summary leaves out.
fn resolved(view: &StateView, key: &PersonKey) -> Option<(Person, KeyResolution)> {
    let Resolved::Found { row, resolution } = view.resolve(key).unwrap() else { return None };
    let mut person = Person { permanent_residence_since: None, ..row.person.unwrap() };
    let stays = person.temporary_residences.iter_mut().map(|stay| &mut stay.address);
    for address in stays.chain([&mut person.permanent_residence, &mut person.current_residence]).flatten() {
        address.detail.clear();
    }
    Some((person, resolution))
}

fn lives_in_the_north(person: &Person) -> bool {
    let stays = person.temporary_residences.iter().map(|stay| &stay.address);
    let mut homes = stays.chain([&person.permanent_residence, &person.current_residence]).flatten();
    homes.any(|home| home.unit_code.as_str() < "15")
}

fn found_in_the_north(view: &StateView, is_filtered: bool) -> Vec<Person> {
    let place = is_filtered.then_some::<PlaceFilter<'_>>(&lives_in_the_north);
    let (rows, _) = view.named_in(&folded("Nguyễn Văn An"), None, place, None, 100).unwrap();
    rows.into_iter().filter_map(|row| row.person).filter(lives_in_the_north).collect()
}

fn with_memory(Disk { folder, store }: Disk, projection_bytes: usize) -> Disk {
    drop(store);
    let options = StateOptions { projection_bytes, ..StateOptions::default() };
    Disk { store: StateStore::open(folder.path(), &options, Arc::new(())).unwrap(), folder }
}

/// A write of one of five kinds, which may be rejected.
fn random_write(kind: usize, rng: &mut ChaCha8Rng, population: &Population) -> Op {
    let (uid, other) = (rng.random_range(1..=PEOPLE), population.person(rng.random_range(0..10_000)));
    let key = Some(by_uid(uid));
    let event = |life| write::Write::Event(Event { event: Some(life), ..Event::default() }.into());
    let write = match kind {
        0 => {
            let paths = [
                "birth_name",
                "other_names",
                "permanent_residence",
                "current_residence",
                "temporary_residences",
            ];
            let mut patch = PatchPerson { key, person: Some(other), ..PatchPerson::default() };
            patch.update_mask.get_or_insert_default().paths =
                paths.into_iter().filter(|_| rng.random()).map(str::to_owned).collect();
            write::Write::Patch(patch.into())
        }
        1 => {
            let (lift, decision) = (rng.random_ratio(1, 3), "x".repeat(rng.random_range(1..200)));
            let until = (!lift).then_some(PartialDate { year: 2030, month: 1, day: 1 });
            write::Write::SetProtection(SetProtection {
                key,
                kind: rng.random_range(1..=2),
                decision,
                until,
                lift,
            })
        }
        2 => return merge(rng.random_range(1..=PEOPLE), uid),
        3 => {
            let grounds =
                Some(Grounds { reason: "two people".to_owned(), legal_basis: "12/2026".to_owned() });
            event(Life::AnnulMerge(AnnulMerge { duplicate: key, grounds, household: None }))
        }
        _ => {
            let on = Some(PartialDate { year: 2026, month: 12, day: 1 });
            event(Life::Death(Death { person: key, on, ..Death::default() }))
        }
    };
    Op::Write(Write { write: Some(write) })
}

/// One store has no projection at all. The other applies the same log, is restarted with any amount of memory, and is replaced by
/// snapshots, as in a restore.
#[test]
#[ignore = "slow"]
fn projection_agrees_with_the_records() {
    let mut applied = [0; 5];
    for seed in dancu_testkit::seeds::seeds(4) {
        let (rng, population) = (&mut ChaCha8Rng::seed_from_u64(seed), Population::new(seed));
        let (plain, mut disk) = (with_memory(Disk::new(), 0), Disk::new());
        let mut log = Log { level: HIGHEST, time_ms: 1_800_000_000_000, ..Log::default() };
        let keys: Vec<_> =
            (1..=PEOPLE + 1).flat_map(|n| [by_uid(n), by_personal_id(&personal_id(n as u32))]).collect();
        for step in 1..200 {
            let kind = (step > PEOPLE).then(|| [0, 0, 0, 0, 1, 1, 2, 2, 3, 3, 3, 4][rng.random_range(0..12)]);
            let entry = log.one(kind.map_or_else(
                || create(person(step as u32, "An")),
                |kind| random_write(kind, rng, &population),
            ));
            // Both are of one generation, because a version from the history is decoded with all its fields.
            let earlier = [disk.store.view(), disk.store.view()];
            if let (true, Some(kind)) =
                (apply_one(&plain.store, entry.clone()).revision > earlier[0].revision(), kind)
            {
                applied[kind] += 1;
            }
            if step % 50 == 0 {
                send(&snapshot(&plain), &disk);
            } else {
                apply_one(&disk.store, entry);
            }
            let some = SUMMARIZED.into_iter().filter(|_| rng.random()).fold(Fields::IDENTITY, Fields::with);
            let (now, revision) =
                ([plain.store.view(), disk.store.view()], rng.random_range(0..=earlier[0].revision()));
            let past = now.clone().map(|view| view.at(AsOf::Revision(revision)).unwrap());
            for ([records, summaries], fields) in [(now, summarized()), (earlier, some), (past, some)] {
                assert_eq!(
                    found_in_the_north(&records, false),
                    found_in_the_north(&summaries, true),
                    "seed {seed}"
                );
                let (records, summaries) =
                    (records.of_fields(fields), summaries.of_fields(fields).accepting_summaries());
                for key in &keys {
                    assert_eq!(
                        resolved(&records, key),
                        resolved(&summaries, key),
                        "seed {seed}, step {step}"
                    );
                }
            }
            assert!(disk.store.recheck_projection(5).unwrap());
            if step % 80 == 0 {
                disk = with_memory(disk, rng.random_range(1_400..4_000));
            }
        }
    }
    assert!(applied.iter().all(|count| *count > 0), "{applied:?}");
}

#[test]
fn verifications_read_no_block_if_everybody_fits() {
    let (people, mut disk, mut log) = (ROWS_AT_ONCE as u32 + 100, Disk::new(), Log::default());
    let commands = (1..=people).map(|n| log.command(create(person(n, "An")))).collect();
    disk.store.apply(&[log.batch(commands)]).unwrap();
    let enough = people as usize * BYTES_PER_PERSON as usize;
    for (bytes, fields, expected) in
        [(enough, summarized(), (people, 0)), (enough, summarized().with(F::Religion), (people, 1))]
    {
        disk = with_memory(disk, bytes);
        disk.store.0.warm_up.lock().as_mut().unwrap().wait();
        let view = disk.store.view().of_fields(fields).accepting_summaries();
        let (_, blocks) = counting_reads(|| found(&view, &by_personal_id(&personal_id(people))));
        assert_eq!((disk.store.memory().projected_people as u32, blocks), expected);
        assert_eq!(disk.store.memory().projection_needs, None);
    }
    // With too little memory, it keeps as many people as fit.
    disk = with_memory(disk, enough / 4);
    disk.store.0.warm_up.lock().as_mut().unwrap().wait();
    let memory = disk.store.memory();
    assert!((u64::from(people) / 5..u64::from(people)).contains(&memory.projected_people), "{memory:?}");
    assert_eq!(memory.projection_needs, Some(enough as u64));
}

#[test]
fn search_in_a_place_reads_only_the_records_of_its_residents() {
    let (disk, mut log) = (Disk::new(), Log::default());
    let namesake = |n| {
        let home = dancu_testkit::fixtures::address(if n == 250 { "00004" } else { "79" }, "");
        log.command(create(Person { permanent_residence: Some(home), ..person(n, "An") }))
    };
    let commands = (1..=500).map(namesake).collect();
    disk.store.apply(&[log.batch(commands)]).unwrap();
    let search = |view: StateView| {
        let (rows, _) =
            view.named_in(&folded("Nguyễn Văn An"), None, Some(&lives_in_the_north), None, 1000).unwrap();
        rows.len()
    };
    let counts = crate::testing::counts::of(|| assert_eq!(search(disk.store.view()), 1));
    assert_eq!((counts.scanned_rows, counts.lookups), (500, 1));
    let page = |first, people| {
        let limit = super::super::ScanLimit { people, bytes: usize::MAX };
        let (rows, next) = disk.store.view().people_in(Some(&lives_in_the_north), first, limit).unwrap();
        (rows.len(), next)
    };
    let counts = crate::testing::counts::of(|| assert_eq!(page(1, 300), (1, Some(301))));
    assert_eq!((counts.scanned_rows, page(301, 200)), (2, (0, None)), "a feed skips them too");
    assert_eq!(search(with_memory(disk, 0).store.view()), 500, "without a projection, nobody is skipped");
}

#[test]
fn recheck_disables_a_projection_that_missed_an_update() {
    let (disk, mut log) = (Disk::new(), Log::default());
    for n in 1..=5 {
        apply_one(&disk.store, log.one(create(person(n, "An"))));
    }
    falsify(&disk.store, Wrong::Person).unwrap();
    let view = disk.store.view().of_fields(summarized()).accepting_summaries();
    assert_eq!(given(&found(&view, &by_uid(5))), "An");
    assert_eq!([2, 2, 2].map(|records| disk.store.recheck_projection(records).unwrap()), [true, true, false]);
    assert_eq!(given(&found(&view, &by_uid(5))), "Anx");
}

#[test]
fn typical_people_fit_into_the_planned_memory() {
    let (projection, population, people) = (Projection::new(usize::MAX), Population::new(1), 3_200);
    for uid in 0..people {
        let person = Some(Person { uid, record_revision: 200_000_000, ..population.person(uid) });
        let row = PersonRow { person, ..PersonRow::default() }.to_value();
        projection.put(Table::Person, &id_key(uid), Some(&row), Source::Load);
    }
    assert_eq!(projection.people(), people);
    // A personal id takes nine more bytes.
    let each = projection.bytes() / people + 9;
    assert!(each <= BYTES_PER_PERSON, "{each} bytes");
}

#[test]
fn summary_has_the_nationalities_of_the_record_in_every_cluster_version() {
    let (disk, mut log, mut people) = (Disk::new(), Log::default(), 0);
    for level in [log.level, HIGHEST] {
        log.level = level;
        for codes in [&[][..], &["VN"], &["FR"], &["VN", "FR"], &["FR", "VN"]] {
            people += 1;
            let nationalities = codes.iter().map(ToString::to_string).collect();
            apply_one(&disk.store, log.one(create(Person { nationalities, ..person(people, "An") })));
        }
        let records = disk.store.view().of_fields(summarized());
        for key in (1..=people.into()).map(by_uid) {
            let (expected, summaries) =
                (found(&records, &key).nationalities, records.clone().accepting_summaries());
            let counts =
                crate::testing::counts::of(|| assert_eq!(found(&summaries, &key).nationalities, expected));
            assert_eq!(counts.lookups, 0);
        }
    }
}
