//! Fuzz targets for the inputs of an import: files of people, and the mapping files that assign columns to fields. See
//! `dancu_node::testing::fuzz`.

use dancu_proto::registry::{Event, Person};
use dancu_ui::json;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::columns::Mapping;
use super::reading::csv::Csv;
use super::reading::header::{Header, Layout};
use super::reading::lines::Lines;
use super::reading::objects;
use super::reading::survey::Survey;
use super::reading::table::Table;

/// The mapping of the example.
const EXAMPLE: &str = include_str!("mapping.toml");

/// A CSV file under the example mapping: every row must give a person or an error, and reading must end.
pub fn csv(text: &[u8]) {
    let mut mapping = Mapping::parse("example".to_owned(), EXAMPLE.to_owned()).expect("the example is right");
    let mut csv = Csv::new(b',');
    let Ok(Some((line, Ok(titles)))) = csv.next(&mut Lines::of(text.to_vec())) else { return };
    let titles: Vec<String> = titles.iter().map(|cell| String::from_utf8_lossy(cell).into_owned()).collect();
    let header =
        Header { by: Layout::Delimiter(b','), line, titles, above: Vec::new(), known: 0, more: Vec::new() };
    let columns = header.titles.len();
    let table = || Table::of(Lines::of(text.to_vec()), csv.clone(), &header);
    let Ok(survey) = table().and_then(|mut table| Survey::of(&mut table, columns)) else { return };
    let bound = mapping.bind(&header, &survey).is_ok();
    let Ok(mut table) = table() else { return };
    while let Ok(Some((line, row))) = table.next() {
        assert!(line as usize <= text.len(), "more lines than bytes");
        if let Ok(row) = row {
            assert_eq!(row.len(), columns, "a row of another length");
            if bound && let Ok((person, _)) = mapping.person(&row, &mut Vec::new()) {
                again(person);
            }
        }
    }
}

/// An arbitrary mapping.
pub fn mapping(text: &str) {
    if let Ok(mapping) = Mapping::parse("mapping".to_owned(), text.to_owned()) {
        assert_eq!(mapping.text, text);
        assert!(mapping.delimiter.is_none_or(|delimiter| delimiter.is_ascii()));
    }
}

/// The objects of a JSON file: they must consist of its bytes, and reading must end.
fn objects(text: &[u8]) {
    let mut lines = Lines::of(text.to_vec()).in_pieces();
    let mut left = text.len();
    while let Ok(Some((_, object))) = objects::next(&mut lines) {
        let length = object.map_or(1, |object| object.len());
        left = left.checked_sub(length).expect("no more than the file has");
    }
}

/// A line of NDJSON, and the input of `dancu event`.
pub fn line(text: &[u8]) {
    objects(text);
    if let Ok(person) = json::read::<Person>(text) {
        again(person);
    }
    if let Ok(event) = json::read::<Event>(text) {
        again(event);
    }
}

fn again<T: Serialize + DeserializeOwned + PartialEq>(value: T) -> T {
    let text = serde_json::to_vec(&value).expect("plain data");
    assert!(json::read::<T>(&text).is_ok_and(|again| again == value), "JSON is not read as it was written");
    value
}
