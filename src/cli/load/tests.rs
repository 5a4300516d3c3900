//! Tests that an offline bulk load gives the same result as an import into a running cluster, and that a killed load resumes.
//! `table_tests.rs` tests CSV files, workbooks and full disks.

use std::collections::BTreeMap;
use std::path::Path;

use dancu_domain::level::HIGHEST;
use dancu_lists::import::{Job, Reject, is_known};
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{Atomicity, CreatePerson, Rejection, RequestContext, Write, WriteOutcome};
use dancu_proto::store::command::Op;
use dancu_proto::store::entry::Payload;
use dancu_proto::store::reply::Reply as Answer;
use dancu_proto::store::{Batch, Command, Entry, LogId, WriteSet};
use dancu_store::storage::state::StateStore;
use dancu_store::storage::state::load::{Listing, listing};
use dancu_store::testing::failpoint::{Failpoint, ends_before};
use prost::Message as _;
use rand::{RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::*;

/// Generates people who conflict, because they share a few names, numbers and households. Some rows are invalid.
pub(super) fn conflicting_people(random: &mut ChaCha8Rng, count: usize) -> Vec<Value> {
    let mut people: Vec<Value> = Vec::new();
    while people.len() < count {
        if random.random_ratio(1, 12) && !people.is_empty() {
            // The same person again, sometimes with fewer fields.
            let mut again = people[random.random_range(0..people.len())].clone();
            // Skip birth dates in the future: an import would report the duplicate before the invalid date.
            if again["birth_date"].as_str().is_some_and(|date| date.starts_with('2')) {
                continue;
            }
            if random.random_ratio(1, 2) {
                again.as_object_mut().unwrap().remove("old_id_numbers");
            }
            people.push(again);
            continue;
        }
        let mut one_of = |count: u32| random.random_range(0..count);
        let (is_woman, name, day) = (one_of(2) == 0, ["An", "Ân", "Bình"][one_of(3) as usize], one_of(3));
        let mut person = json!({
            "birth_name": { "family": "Nguyễn", "given": name }, "birth_date": format!("1990-05-1{day}"),
            "gender": if is_woman { "female" } else { "male" },
        });
        if one_of(4) > 0 {
            person["personal_id"] = format!("001{}90{:06}", u8::from(is_woman), one_of(60)).into();
        }
        if one_of(8) == 0 {
            person["cancelled_personal_ids"] =
                json!([format!("001{}90{:06}", u8::from(is_woman), one_of(60))]);
        }
        if one_of(3) == 0 {
            person["old_id_numbers"] = json!([format!("27145000{}", one_of(5))]);
        }
        if one_of(3) == 0 {
            person["credentials"] =
                json!([{ "type": "driving_licence", "number": format!("79{}", one_of(25)) }]);
        }
        if one_of(3) == 0 {
            person["residence_file_no"] = format!("H{}", one_of(12)).into();
            person["household_role"] = if one_of(2) == 0 { "head" } else { "child" }.into();
        }
        if one_of(4) == 0 {
            let father = if one_of(2) == 0 { "Lê An" } else { "Lê Bình" };
            person["relations"] = json!([{ "kind": "father", "name": father }]);
        }
        match one_of(25) {
            0 => person["birth_date"] = (2100 + people.len()).to_string().into(),
            1 => person["gender"] = "x".into(),
            2 => person["relations"] = json!([{ "kind": "spouse", "person_uid": 7 }]),
            _ => {}
        }
        people.push(person);
    }
    people
}

pub(super) fn config(folder: &Path) -> NodeConfig {
    NodeConfig::loopback("central-1", Role::Central, &folder.join("data"))
}

async fn load(files: Vec<PathBuf>, folder: &Path) -> Result<(Tally, Recovered), Failure> {
    load_mapped(files, None, folder).await
}

/// Like `load`, but with an optional column mapping for tables.
pub(super) async fn load_mapped(
    files: Vec<PathBuf>,
    mapping: Option<PathBuf>,
    folder: &Path,
) -> Result<(Tally, Recovered), Failure> {
    let (config, agency) = (config(folder), "tests".to_owned());
    Load { config, files, mapping, rejects: Some(folder.join("rejects")), agency }.run().await
}

pub(super) fn open(data: &Path) -> StateStore {
    StateStore::open(data, &StateOptions::default(), Arc::new(())).unwrap()
}

/// Imports a file by applying each chunk as a log entry. Returns the resulting state, and the rejection for each line that added
/// no person. The rejection is `None` if the person already existed.
fn imported(
    file: &Path,
    mapping: Option<PathBuf>,
    folder: &Path,
) -> (Listing, BTreeMap<u64, Option<Rejection>>) {
    let job = Job { file: file.to_owned(), mapping, chunk: 10, name: None, rejects: None };
    let mut source = job.source().unwrap();
    let (state, mut refused, mut index) = (open(folder), BTreeMap::new(), 0);
    while let Some(chunk) = source.next_chunk().unwrap() {
        let why = |detail: String| Some(Rejection { detail, ..Rejection::default() });
        refused.extend(chunk.rejects.into_iter().map(|reject| (reject.line, why(reject.detail))));
        let create =
            |person| Kind::Create(CreatePerson { person: Some(person), accept_existing: true }.into());
        let writes = chunk.persons.into_iter().map(|person| Write { write: Some(create(person)) }).collect();
        let set = WriteSet { writes, atomicity: Atomicity::Each.into() };
        let (agency_id, request_id) = ("tests".to_owned(), index.to_string());
        let context = RequestContext { agency_id, request_id, ..RequestContext::default() };
        let command = Command { context: Some(context), op: Some(Op::WriteSet(set)), ..Command::default() };
        let commands = vec![command];
        let batch = Batch {
            proposed_at_ms: now_ms(),
            request_window_ms: 1000,
            commands,
            level: HIGHEST,
            ..Batch::default()
        };
        let log_id = Some(LogId { term: 1, leader_id: 1, index });
        let entry = Entry { log_id, payload: Some(Payload::Batch(batch.encode_to_vec().into())) };
        let reply = state.apply(&[entry]).unwrap().remove(0).replies.remove(0).reply;
        if let Some(Answer::WriteSet(reply)) = reply {
            for (origin, WriteOutcome { outcome }) in chunk.origins.iter().zip(reply.outcomes) {
                match outcome.unwrap() {
                    Outcome::Written(written) if written.changed => {}
                    Outcome::Written(_) => drop(refused.insert(origin.line, None)),
                    Outcome::Rejected(why) => drop(refused.insert(origin.line, Some(why))),
                }
            }
        }
        index += 1;
    }
    (listing(&state), refused)
}

/// Both loads and imports a file, and checks that the two produce the same registry and reject the same rows. Returns the
/// rejected rows.
pub(super) async fn load_and_import(file: &Path, mapping: Option<PathBuf>, folder: &Path) -> Vec<Reject> {
    let (expected, refused) = imported(file, mapping.clone(), &folder.join("imported"));
    let (tally, node) = load_mapped(vec![file.to_owned()], mapping, folder).await.unwrap();
    assert!(expected.people.len() > 40 && refused.len() > 20, "{} tries little", file.display());
    assert_eq!(listing(&open(&folder.join("data"))), expected);
    assert_eq!(node.persons, expected.people.len() as u64);

    let rejects = std::fs::read_to_string(folder.join("rejects")).unwrap();
    let rejects: Vec<Reject> = rejects.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(tally.rejected(), rejects.len() as u64);
    let listed: BTreeMap<u64, &Reject> = rejects.iter().map(|reject| (reject.line, reject)).collect();
    for (line, why) in &refused {
        match (why, listed.get(line)) {
            (None, None) => {}
            // An import then compares the existing record, and reports differences.
            (Some(why), _) if is_known(why) => {}
            (Some(why), Some(found)) => assert_eq!(found.detail, why.detail, "line {line}"),
            (why, found) => panic!("line {line}: {why:?}, and {:?}", found.map(|found| &found.detail)),
        }
    }
    assert!(listed.keys().all(|line| refused.contains_key(line)));
    assert!(rejects.iter().any(|reject| reject.earlier_line.is_some_and(|line| line < reject.line)));
    rejects
}

#[tokio::test]
#[ignore = "slow"]
async fn load_equals_import() {
    for seed in 0..8 {
        println!("seed {seed}");
        let folder = tempfile::tempdir().unwrap();
        let people = conflicting_people(&mut ChaCha8Rng::seed_from_u64(seed), 150);
        let file = folder.path().join("people.ndjson");
        std::fs::write(&file, people.iter().map(|person| format!("{person}\n")).collect::<String>()).unwrap();
        load_and_import(&file, None, folder.path()).await;
    }
}

#[tokio::test]
async fn several_files_make_one_register_and_rejects_name_their_file() {
    let folder = tempfile::tempdir().unwrap();
    let people = conflicting_people(&mut ChaCha8Rng::seed_from_u64(1), 90);
    let files = people.chunks(31).enumerate().map(|(number, people)| {
        let file = folder.path().join(format!("{number}.ndjson"));
        std::fs::write(&file, people.iter().map(|person| format!("{person}\n")).collect::<String>()).unwrap();
        file
    });
    let files: Vec<PathBuf> = files.collect();
    let all = folder.path().join("all.ndjson");
    std::fs::write(&all, files.iter().map(|file| std::fs::read_to_string(file).unwrap()).collect::<String>())
        .unwrap();
    let (expected, _) = imported(&all, None, &folder.path().join("imported"));
    load(files.clone(), folder.path()).await.unwrap();
    assert_eq!(listing(&open(&folder.path().join("data"))), expected);
    let rejects = std::fs::read_to_string(folder.path().join("rejects")).unwrap();
    assert!(rejects.lines().count() > 10);
    for reject in rejects.lines().map(|line| serde_json::from_str::<Reject>(line).unwrap()) {
        assert!(files.iter().any(|file| reject.file == file.display().to_string()) && reject.line <= 31);
    }
}

/// True if a file below this path has the start of a generated personal id in plaintext.
fn shows_personal_ids(path: &Path) -> bool {
    match std::fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| shows_personal_ids(&entry.unwrap().path())),
        Err(_) => std::fs::read(path).unwrap().windows(9).any(|part| part == b"001090000"),
    }
}

#[tokio::test]
async fn load_with_a_master_key_encrypts_its_parts_even_those_of_an_earlier_run() {
    let folder = tempfile::tempdir().unwrap();
    let (file, key_file) = (folder.path().join("people.ndjson"), folder.path().join("master.key"));
    let people = conflicting_people(&mut ChaCha8Rng::seed_from_u64(3), 60);
    std::fs::write(&file, people.iter().map(|person| format!("{person}\n")).collect::<String>()).unwrap();
    dancu_store::storage::files::write_atomically(&key_file, "17".repeat(32).as_bytes()).unwrap();
    let load = |key_file: Option<&PathBuf>| {
        let (mut config, rejects) = (config(folder.path()), Some(folder.path().join("rejects")));
        config.encryption.key_file = key_file.cloned();
        Load { config, files: vec![file.clone()], mapping: None, rejects, agency: "tests".to_owned() }
    };
    // Building the state leaves the load unfinished, with all of its parts.
    let data = folder.path().join("data");
    let rejected = load(None).build().unwrap().0.rejected();
    assert!(shows_personal_ids(&data.join(UNFINISHED)));
    load(Some(&key_file)).build().unwrap();
    assert!(data.join(UNFINISHED).exists() && !shows_personal_ids(&data));

    let (tally, _) = load(Some(&key_file)).run().await.unwrap();
    assert!(tally.rejected() == rejected && !shows_personal_ids(&data));
    let state = StateStore::open(&data, &load(Some(&key_file)).options().unwrap(), Arc::new(())).unwrap();
    assert_eq!(listing(&state), imported(&file, None, &folder.path().join("imported")).0);
}

/// The environment variable that passes the directory to the child process.
const FOLDER: &str = "DANCU_LOAD_FOLDER";

/// The child process of `load_killed_at_any_point_completes_when_run_again`. Does nothing when run on its own.
#[tokio::test]
async fn loads_a_file() {
    let Ok(folder) = std::env::var(FOLDER) else { return };
    let folder = Path::new(&folder);
    load(vec![folder.join("people.ndjson")], folder).await.unwrap();
}

#[tokio::test]
#[ignore = "slow"]
async fn load_killed_at_any_point_completes_when_run_again() {
    const POINTS: [Failpoint; 5] = [
        Failpoint::FileNamed,
        Failpoint::StateNamed,
        Failpoint::LogDurable,
        Failpoint::SnapshotNamed,
        Failpoint::FolderDoomed,
    ];
    let folder = tempfile::tempdir().unwrap();
    let people = conflicting_people(&mut ChaCha8Rng::seed_from_u64(3), 20);
    let text: String = people.iter().map(|person| format!("{person}\n")).collect();
    let mut expected = None;
    let mut kills = 0;
    for point in POINTS {
        for pass in 1.. {
            let folder = folder.path().join(format!("{}-{pass}", point.name()));
            std::fs::create_dir(&folder).unwrap();
            let file = folder.join("people.ndjson");
            std::fs::write(&file, &text).unwrap();
            let ended = ends_before("load::tests::loads_a_file", (FOLDER, &folder), point, pass);
            kills += u32::from(!ended);
            match load(vec![file], &folder).await {
                Ok(_) => assert!(!ended, "{point:?}:{pass}"),
                // The node was complete.
                Err(why) => {
                    assert!(why.to_string().contains("is not empty"), "{point:?}:{pass}: {why}");
                }
            }
            let found = recovery::look(&config(&folder)).unwrap();
            assert_eq!((found.identity.node_id, found.applied.log_id), (1, found.last), "{point:?}:{pass}");
            let held = listing(&open(&folder.join("data")));
            assert_eq!(*expected.get_or_insert(held.people.len()), held.people.len(), "{point:?}:{pass}");
            if ended {
                break;
            }
        }
    }
    assert!(kills > 7, "killed {kills} times only");
}

#[tokio::test]
async fn used_folders_and_changed_files_are_refused_without_changes() {
    let folder = tempfile::tempdir().unwrap();
    let (file, data) = (folder.path().join("people.ndjson"), folder.path().join("data"));
    std::fs::write(&file, "{}\n").unwrap();
    let refused = async |what: &str| {
        let Err(why) = load(vec![file.clone()], folder.path()).await else { panic!("{what}: it was loaded") };
        assert!(why.to_string().contains(what), "{why}");
    };
    std::fs::create_dir(&data).unwrap();
    std::fs::write(data.join("letter"), "dear").unwrap();
    refused("\"letter\"").await;
    std::fs::remove_file(data.join("letter")).unwrap();

    let held = DataDir::make(&data, "central-1").unwrap();
    refused("in use").await;
    drop(held);
    let unfinished = DataDir::open(&data, "central-1").unwrap_err().to_string();
    assert!(unfinished.contains("dancu load"), "{unfinished}");

    Plan::of(std::slice::from_ref(&file), None, "tests").unwrap().author(&data.join(UNFINISHED)).unwrap();
    std::fs::write(&file, "{}\n{}\n").unwrap();
    refused("has changed since").await;
    std::fs::remove_dir_all(&data).unwrap();
    let (tally, node) = load(vec![file.clone()], folder.path()).await.unwrap();
    assert_eq!((tally.rejected(), node.persons), (2, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn load_stores_one_spelling_of_a_plate_as_an_import_does() {
    let folder = tempfile::tempdir().unwrap();
    let owner = |(serial, plate): (u32, &str)| {
        let (id, papers) =
            (format!("001090{serial:06}"), json!([{ "type": "vehicle_registration", "number": plate }]));
        let name = json!({ "family": "Lê", "given": "An" });
        json!({ "personal_id": id, "birth_name": name, "birth_date": "1990", "gender": "male", "credentials": papers }).to_string()
    };
    let plates = ["29A-123.45", "29A12345", "29-A1-2345", "30B-555.55", "30B-55555", "51C-000.01"];
    let file = folder.path().join("people.jsonl");
    std::fs::write(&file, (1..).zip(plates).map(owner).collect::<Vec<_>>().join("\n")).unwrap();
    let (expected, refused) = imported(&file, None, &folder.path().join("imported"));
    assert_eq!(refused.into_keys().collect::<Vec<_>>(), [2, 5]);
    assert_eq!(load(vec![file], folder.path()).await.unwrap().0.rejected(), 2);
    assert_eq!(listing(&open(&folder.path().join("data"))), expected);
}
