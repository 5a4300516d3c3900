//! A property test over generated layouts with one to three people per row, under headers that dancu knows in part or not at all. A
//! list with a dead person or a wrong value never agrees with the registry.

use dancu_proto::registry::Person;
use dancu_testkit::seeds::{repeat, seeds};
use serde_json::{Value, json};

use super::registry::{Memory, Setup};
use super::{Desk, dead, woman};
use crate::check::{Check, Ending, List};

/// Words for the people of a row. None of them is in the vocabulary.
const PARTIES: [&str; 8] = [
    "bên giao",
    "bên nhận",
    "chủ rừng",
    "người có công",
    "nguyên đơn",
    "người trúng giải",
    "bên nam",
    "cổ đông",
];

/// Columns that say nothing about a person, each with a value that ends with the number of the row.
const FILLERS: [(&str, &str); 4] =
    [("STT", ""), ("Đợt", "202"), ("Giá trị", "125000000"), ("Diễn giải", "đã nộp lần ")];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Field {
    Name,
    Born,
    Id,
    Gender,
}

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }
}

/// The values of a made-up person, in the order of [`Field`].
fn values(random: &mut Random, number: usize) -> [String; 4] {
    let family = random.pick(&["Nguyễn", "Trần", "Lê", "Phạm", "Siu"]);
    let given = ["An", "Bình", "Chi", "Dung", "Giang", "Hạnh", "Khoa", "Liên"];
    // Few years, so that the people of a row are often of one age.
    let (year, is_woman) = (random.pick(&[1950, 1951, 1980]), random.below(2));
    [
        format!("{family} {} {}", given[number / 8], given[number % 8]),
        format!("{}/0{}/{year}", 13 + random.below(15), 1 + random.below(9)),
        format!("001{is_woman}{}7{number:05}", year % 100),
        ["Nam", "Nữ"][is_woman].to_owned(),
    ]
}

fn record([name, born, id, gender]: &[String; 4], is_dead: bool) -> Person {
    let mut more = if is_dead { dead() } else { json!({}) };
    more["gender"] = Value::from(if gender == "Nam" { "male" } else { "female" });
    woman(id, name, &born.rsplit('/').collect::<Vec<_>>().join("-"), more)
}

/// The person, the field and the header of each column.
fn layout(random: &mut Random, people: usize) -> Vec<(usize, Field, String)> {
    use Field::{Born, Gender, Id, Name};
    let orders: [&[Field]; 7] = [
        &[Name, Born, Id],
        &[Name, Id],
        &[Id, Name, Born],
        &[Name, Gender, Born, Id],
        &[Name, Born],
        &[Name, Id, Born, Gender],
        &[Id],
    ];
    let (first, mut columns) = (random.below(PARTIES.len()), Vec::new());
    for person in 0..people {
        let party = PARTIES[(first + person) % PARTIES.len()];
        for &field in random.pick(&orders) {
            let [known, unknown] =
                [["Họ tên", "Quý danh"], ["Ngày sinh", "Mốc"], ["Số CCCD", "Số hiệu"], ["Giới tính", "Diện"]]
                    [field as usize];
            let title = match random.below(6) {
                0 => unknown.to_owned(),
                1 => format!("{unknown} {party}"),
                2 | 3 => known.to_owned(),
                _ => format!("{known} {party}"),
            };
            columns.push((person, field, title));
        }
    }
    if random.below(4) == 0 {
        columns.sort_by_key(|(_, field, _)| *field as usize);
    }
    columns
}

/// Whether a list agrees with a registry. A list that is refused or stopped does not.
async fn agrees(text: &str, people: Vec<Person>) -> bool {
    let desk = Desk::with("list.csv", text);
    let Ok(list) = List::open(&desk.list, None) else { return false };
    let check =
        Check::against(Memory::new(Setup::default(), people), list, &desk.copy(), None).await.unwrap();
    matches!(check.run(false, |_| {}).await.unwrap(), Ending::Done(summary) if summary.agrees())
}

#[tokio::test]
#[ignore = "slow"]
async fn dead_person_or_wrong_value_never_agrees() {
    let (all, mut agreed) = (seeds(50), 0);
    for seed in all.clone() {
        let mut random = Random(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let (people, rows) = (1 + random.below(3), 1 + random.below(6));
        let (columns, (filler, start)) = (layout(&mut random, people), random.pick(&FILLERS));
        let everyone: Vec<[String; 4]> =
            (0..=people * rows).map(|number| values(&mut random, number)).collect();
        let place = random.below(columns.len() + 1);
        let text = |listed: &[[String; 4]]| {
            let line = |mut cells: Vec<String>, extra: String| {
                cells.insert(place, extra);
                cells.join(",") + "\n"
            };
            let cells = |row: usize| {
                columns
                    .iter()
                    .map(|(person, field, _)| listed[row * people + person][*field as usize].clone())
                    .collect()
            };
            let body: String = (0..rows).map(|row| line(cells(row), format!("{start}{}", row + 1))).collect();
            line(columns.iter().map(|(.., title)| title.clone()).collect(), filler.to_owned()) + &body
        };
        let registry = |dead: Option<usize>| {
            everyone.iter().enumerate().map(|(at, it)| record(it, dead == Some(at))).collect()
        };
        agreed += u64::from(agrees(&text(&everyone), registry(None)).await);
        for (person, field, title) in &columns {
            let (victim, mut listed) = (random.below(rows) * people + person, everyone.clone());
            let context = format!("{title} of person {victim}\n{}", repeat(seed));
            if columns.iter().find(|(other, ..)| other == person).is_some_and(|(_, first, _)| first == field)
            {
                assert!(
                    !agrees(&text(&listed), registry(Some(victim))).await,
                    "{}dead: {context}",
                    text(&listed)
                );
            }
            let value = &mut listed[victim][*field as usize];
            *value = match field {
                Field::Name => format!("{value} Khác"),
                Field::Born => {
                    format!("{}{}", random.pick(&["28/11/", "01/01/"]), random.pick(&[&value[6..], "1966"]))
                }
                Field::Id => value.replace("700", "799"),
                Field::Gender => if value == "Nam" { "Nữ" } else { "Nam" }.to_owned(),
            };
            assert!(!agrees(&text(&listed), registry(None)).await, "{}wrong: {context}", text(&listed));
        }
    }
    // A check that never agreed would pass too.
    assert!(
        all.end - all.start < 50 || agreed * 10 >= all.end - all.start,
        "only {agreed} correct lists agree"
    );
}
