//! Tests that JSON files are read and split into chunks correctly.

use prost::Message;
use serde_json::{Value, json};

use super::super::source::{Chunk, MAX_CHUNK_BYTES, Source};

fn chunks(text: &str, size: usize) -> Vec<Chunk> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("people.ndjson");
    std::fs::write(&file, text).unwrap();
    let mut source = Source::open(&file, None, size).unwrap();
    std::iter::from_fn(|| source.next_chunk().unwrap()).collect()
}

/// The line of person `number`, with a change.
fn person(number: u32, change: impl FnOnce(&mut Value)) -> String {
    let mut person = json!({
        "personal_id": format!("001190{number:06}"), "gender": "female", "birth_date": "1990-05-17",
        "birth_name": { "family": "Nguyễn", "given": "Thúy" },
    });
    change(&mut person);
    format!("{person}\n")
}

fn lines(chunk: &Chunk) -> Vec<u64> {
    chunk.origins.iter().map(|origin| origin.line).collect()
}

#[test]
fn chunks_keep_the_lines_of_their_people() {
    let [one, two, three] = [1, 2, 3].map(|number| person(number, |_| {}));
    let chunks = chunks(&format!("\u{FEFF}{one}\n{two}{{\"oops\":1}}\n{}", three.trim_end()), 2);
    assert_eq!(chunks.iter().map(lines).collect::<Vec<_>>(), [vec![1, 3], vec![5]]);
    assert_eq!(chunks[1].rejects[0].line, 4);
    assert_eq!(chunks[1].persons[0].personal_id, "001190000003");
}

#[test]
fn chunks_stay_below_the_size_limit() {
    // Nearly the maximum size of a record, 32 KiB.
    let relation = json!({ "kind": "child", "name": "Ễ".repeat(300) });
    let long = |p: &mut Value| p["relations"] = Value::from(vec![relation.clone(); 34]);
    let text: String = (0..60).map(|number| person(number, long)).collect();
    let chunks = chunks(&text, 1000);
    let bytes = |chunk: &Chunk| chunk.persons.iter().map(Message::encoded_len).sum::<usize>();
    assert!(chunks.len() > 1 && chunks.iter().all(|chunk| bytes(chunk) <= MAX_CHUNK_BYTES));
    assert_eq!(chunks.iter().flat_map(lines).collect::<Vec<_>>(), (1..=60).collect::<Vec<_>>());
}

#[test]
fn overlong_line_is_rejected_and_the_next_one_read() {
    let text = format!("{}\n{}", "x".repeat(1 << 20), person(2, |_| {}));
    let chunks = chunks(&text, 10);
    assert_eq!(chunks[0].rejects[0].reason, "TOO_LARGE");
    assert_eq!(lines(&chunks[0]), [2]);
}

#[test]
fn text_in_nfd_is_normalised_and_counted() {
    let given = |text: &'static str| move |p: &mut Value| p["birth_name"]["given"] = text.into();
    let text = person(1, given("Thu\u{0301}y")) + &person(2, given("Thúy"));
    let chunks = chunks(&text, 10);
    assert_eq!(chunks[0].normalised, 1);
    let given = |i: usize| chunks[0].persons[i].birth_name.clone().unwrap().given;
    assert_eq!(given(0), given(1));
}

#[test]
fn invalid_people_are_not_sent() {
    let text = person(1, |p| p["birth_name"]["given"] = "Thúy7".into())
        + &person(2, |p| p["gender"] = "x".into())
        + &person(3, |p| p["relations"] = json!([{ "kind": "spouse", "person_uid": 7 }]));
    let rejects = &chunks(&text, 10)[0].rejects;
    let found: Vec<_> = rejects.iter().map(|r| (r.line, r.field.as_str(), r.reason.as_str())).collect();
    let expected = [
        (1, "birth_name.given", "NAME_CHARSET"),
        (2, "gender", "FIELD_INVALID"),
        (3, "relations[0].person_uid", "FIELD_INVALID"),
    ];
    assert_eq!(found, expected);
}
