//! Fuzz targets for the inputs of an import: files of people, and the mapping files that assign columns to fields. See
//! `dancu_node::testing::fuzz`.

use dancu_proto::registry::{Event, Person};
use dancu_ui::json;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::columns::{Mapping, Trace};
use super::open::Purpose;
use super::reading::csv::Csv;
use super::reading::header::{self, FirstRows, Grid};
use super::reading::lines::Lines;
use super::reading::objects;
use super::reading::survey::Survey;
use super::reading::table::Body;
use super::recognition::draft::Draft;
use super::recognition::form::Roles;
use super::recognition::{self, Corrections, meaning};

/// The mapping of the example.
const EXAMPLE: &str = include_str!("mapping.toml");

/// A CSV file under the example mapping and under the inferred one: every row must give a person or an error, reading must end,
/// and the inferred mapping must be valid.
pub fn csv(text: &[u8]) {
    let (mut csv, mut lines) = (Csv::new(b','), Lines::of(text.to_vec()));
    let cells =
        |record: csv::ByteRecord| record.iter().map(|it| String::from_utf8_lossy(it).into_owned()).collect();
    let records = std::iter::from_fn(|| csv.next(&mut lines).ok().flatten()).take(header::ROWS);
    let rows = records.map(|(line, record)| (line, record.map(cells).unwrap_or_default())).collect();
    let first = FirstRows { by: Grid::Delimiter(b','), hidden: false, rows, spans: Vec::new(), wrong: None };
    let Some(mut header) = header::find(&first, meaning::weight) else { return };
    header.roles = Roles::of_titles(&header.titles);
    let body = || Body::of(Lines::of(text.to_vec()), Csv::new(b','), &header);
    let Ok(survey) = body().and_then(|mut body| Survey::of(&mut body, &header, false)) else { return };
    let slots = survey.slots(&header, |_, values| values.is_stacked());
    let inferred = Draft::new(&recognition::infer(slots, Purpose::Check, &Corrections::new())).text();
    for mapping in [EXAMPLE.to_owned(), inferred] {
        let mut mapping = Mapping::parse("mapping".to_owned(), mapping).expect("the mapping is valid");
        let bound =
            mapping.locate(&header, &survey).and_then(|()| mapping.bind(&header, &survey, Purpose::Check));
        let (Ok(()), Ok(mut body)) = (bound, body()) else { continue };
        while let Ok(Some((_, (line, row)))) = body.next() {
            assert!(line as usize <= text.len(), "more lines than bytes");
            if let Ok(row) = row
                && let Ok((person, _)) = mapping.person(&row, &mut Trace::default())
            {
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
