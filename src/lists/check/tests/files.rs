//! The token column of a list, and the journal that lets a check resume after an interruption.

use std::path::Path;

use dancu_ui::language::Language;

use crate::check::journal::Journal;
use crate::check::{Finding, List, Outcome};
use crate::m;
use crate::messages::located;

fn finding(line: u64) -> Finding {
    Finding::without_verdicts(line, Outcome::Differs, Some(located("Họ và tên", m::RowTooLong { max: 7 })))
}

/// Opens a journal, and counts its findings.
fn open(copy: &Path, name: &str) -> (Journal, u64) {
    let mut rows = 0;
    let journal = Journal::open(copy, name, |_| rows += 1).unwrap();
    (journal, rows)
}

#[test]
fn check_continues_after_the_last_whole_finding() {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("copy.csv");
    let (mut journal, rows) = open(&copy, "list");
    assert_eq!(rows, 0);
    assert!(Journal::open(&copy, "list", |_| {}).is_err(), "one command at a time");
    journal.add(&[finding(2), finding(3)]).unwrap();
    drop(journal);
    let part = folder.path().join("copy.csv.part");
    let whole = std::fs::read(&part).unwrap();
    for cut in 0..=whole.len() {
        std::fs::write(&part, &whole[..cut]).unwrap();
        let (mut journal, rows) = open(&copy, "list");
        let lines = whole[..cut].iter().filter(|byte| **byte == b'\n').count() as u64;
        assert_eq!(rows, lines.saturating_sub(1), "cut at {cut}");
        journal.add(&[finding(9)]).unwrap();
        let found: Vec<u64> = journal.findings().unwrap().map(|finding| finding.line).collect();
        assert_eq!(found, [&[2, 3][..rows as usize], &[9]].concat());
    }
    let (journal, rows) = open(&copy, "another list");
    assert_eq!((rows, journal.findings().unwrap().count()), (0, 0));
    journal.remove().unwrap();
    assert!(!part.exists());
}

#[test]
fn note_from_the_journal_is_shown_in_either_language() {
    let stored: Finding = serde_json::from_str(&serde_json::to_string(&finding(2)).unwrap()).unwrap();
    assert_eq!(stored.note, "Họ và tên: the row is longer than 7 bytes");
    assert_eq!(stored.note_message().render(Language::Vi), "Họ và tên: dòng dài hơn 7 byte");
}

#[test]
fn finding_of_an_earlier_version_is_read() {
    let stored: Finding = serde_json::from_str(r#"{"line":2,"outcome":"Refused","note":"a note"}"#).unwrap();
    assert_eq!(stored.note_message().render(Language::Vi), "a note");
}

/// The tokens and names of a list.
fn tokens(list: &Path, mapping: Option<&Path>) -> Vec<(Option<String>, String)> {
    let mut list = List::open(list, mapping).unwrap();
    let mut read = Vec::new();
    while let Some(row) = list.source.next_row().unwrap() {
        let reading = list.source.reader().read(&row).map_err(|why| why.detail).unwrap().remove(0);
        let (person, token) = (reading.person, reading.token);
        assert!(person.extensions.iter().all(|other| other.name == "occupation"));
        read.push((token, person.birth_name.unwrap_or_default().given));
    }
    read
}

#[test]
fn token_is_found_by_its_title_a_mapping_or_the_name_of_its_field() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    let expected = [(Some("person_1".to_owned()), "An".to_owned()), (None, "Mai".to_owned())];
    for title in ["Token", "dancu: token", "customer_token", "Mã thay thế", "dancu: mã thay thế"] {
        let list = at("list.csv");
        std::fs::write(&list, format!("Nghề nghiệp,{title},Họ và tên\nthợ, person_1 ,An\nthợ,,Mai\n"))
            .unwrap();
        assert_eq!(tokens(&list, None), expected, "{title}");
    }
    let (list, mapping) = (at("named.csv"), at("mapping.toml"));
    std::fs::write(&list, "Khách,Tên\nperson_1,An\n,Mai\n").unwrap();
    let text = "\u{FEFF}[columns]\n\"Tên\" = \"birth_name\"\n\"Khách\" = 'token' # theirs\n";
    std::fs::write(&mapping, text).unwrap();
    assert_eq!(tokens(&list, Some(&mapping)), expected);
    // Errors report the line number in the original file.
    std::fs::write(&mapping, format!("{text}colour = 1\n[colours]\n")).unwrap();
    let refused = List::open(&list, Some(&mapping)).err().unwrap().to_string();
    assert!(refused.contains("line 4") || refused.contains("line 5"), "{refused}");
    // If a mapping lists no columns, they are inferred from their headers.
    std::fs::write(&mapping, "dates = [\"yyyy\"]\n").unwrap();
    std::fs::write(&list, "Token,Họ và tên\nperson_1,An\n,Mai\n").unwrap();
    assert_eq!(tokens(&list, Some(&mapping)), expected);

    let objects = at("list.ndjson");
    let text = "{\"token\":\"person_1\",\"birth_name\":{\"given\":\"An\"}}\n{\"birth_name\":{\"given\":\"Mai\"},\"token\":\"\"}\n";
    std::fs::write(&objects, text).unwrap();
    assert_eq!(tokens(&objects, None), expected);
}
