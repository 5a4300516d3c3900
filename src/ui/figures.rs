//! Formats population statistics as a table, CSV or JSON, and draws the age pyramid: men on the left, women on the right, and the
//! oldest at the top.

use std::collections::BTreeMap;
use std::io::Write;

use dancu_proto::registry::{
    Gender, PartialDate, ResponseMeta, StatisticsCount, StatisticsGroup, StatisticsProvince,
};
use serde_json::{Map, Value, json};

use crate::answer::meta_json;
use crate::json::{whole, word};
use crate::language::{localize, tr};
use crate::output::{grouped, table};
use crate::{Failure, language, m, time};

/// A dimension by which the statistics are grouped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Column {
    /// The kind of event.
    Event,
    /// The month of events.
    Month,
    /// The province.
    Province,
    /// The commune.
    Commune,
    /// The province of origin of a move.
    From,
    /// The gender.
    Gender,
    /// The age in steps of five years.
    Age,
    /// The age in years.
    YearOfAge,
}

impl Column {
    /// Returns the columns for these groupings, in the order by which the rows are sorted.
    pub fn of(by: &[StatisticsGroup], events: bool) -> Vec<Self> {
        let communes = by.contains(&StatisticsGroup::Commune);
        let provinces = communes || by.contains(&StatisticsGroup::Province);
        let all = [
            (Self::Event, events),
            (Self::Month, by.contains(&StatisticsGroup::Month)),
            (Self::Province, provinces),
            (Self::Commune, communes),
            (Self::From, provinces && events),
            (Self::Gender, by.contains(&StatisticsGroup::Gender)),
            (Self::Age, by.contains(&StatisticsGroup::Age)),
            (Self::YearOfAge, by.contains(&StatisticsGroup::YearOfAge)),
        ];
        all.into_iter().filter_map(|(column, is_there)| is_there.then_some(column)).collect()
    }

    /// The API name of the column, from which its header is made.
    fn name(self) -> &'static str {
        match self {
            Self::Event => "event",
            Self::Month => "month",
            Self::Province => "province",
            Self::Commune => "commune",
            Self::From => "from_province",
            Self::Gender => "gender",
            Self::Age | Self::YearOfAge => "age",
        }
    }

    /// The column's name in CSV and JSON. These formats give an age group as its lowest age, because a spreadsheet would read 5-9
    /// as a date.
    fn key(self) -> &'static str {
        if matches!(self, Self::Age | Self::YearOfAge) { "age_from" } else { self.name() }
    }

    /// Formats a row's value in this column, or returns an empty string if it has none.
    fn value(self, count: &StatisticsCount) -> String {
        match self {
            Self::Event => word(count.event()).to_owned(),
            Self::Month => count.month.map(|month| month.to_string()).unwrap_or_default(),
            Self::Province => province(count.province.as_ref()),
            Self::Commune => province(count.commune.as_ref()),
            Self::From => province(count.from_province.as_ref()),
            Self::Gender => word(count.gender()).to_owned(),
            Self::Age => age_group(count.age_from),
            Self::YearOfAge => age(count.age_from),
        }
    }
}

/// Formats a province with its code and edition, such as `24@v34`.
fn province(province: Option<&StatisticsProvince>) -> String {
    let known = |province: &StatisticsProvince| {
        let edition = word(province.edition());
        format!("{}@{edition} {}", province.code, province.name)
    };
    province.map(known).unwrap_or_default()
}

/// The statistics in a response.
pub struct Figures {
    /// The dimensions by which the counts are grouped.
    pub columns: Vec<Column>,
    /// One count for each group.
    pub counts: Vec<StatisticsCount>,
    /// The reference date for ages.
    pub ages_on: Option<PartialDate>,
}

impl Figures {
    /// Formats the counts as a table, or as an age pyramid if they are grouped by gender and age only.
    pub fn text(&self) -> String {
        if self.columns == [Column::Gender, Column::Age] {
            return pyramid(&self.counts);
        }
        if self.columns.is_empty() {
            return grouped(self.counts.iter().map(|count| count.people).sum());
        }
        let header: Vec<&str> = self.columns.iter().map(|column| column.name()).chain(["people"]).collect();
        let header: Vec<String> = header.into_iter().map(language::spaced_word).collect();
        let row = |count: &StatisticsCount| {
            let values = self.columns.iter().map(|column| match column {
                Column::Event | Column::Gender => language::word(&column.value(count)),
                _ => column.value(count),
            });
            values.chain([grouped(count.people)]).collect()
        };
        let header: Vec<&str> = header.iter().map(String::as_str).collect();
        table(&header, self.counts.iter().map(row).collect())
    }

    /// Formats the counts as JSON, with the reference date for ages and the response metadata.
    pub fn json(&self, meta: &ResponseMeta, exact: bool) -> Value {
        let count = |count: &StatisticsCount| {
            let mut object = Map::new();
            for column in &self.columns {
                let value = match column {
                    Column::Province => json!(count.province.as_ref().map(whole)),
                    Column::Commune => json!(count.commune.as_ref().map(whole)),
                    Column::From => json!(count.from_province.as_ref().map(whole)),
                    Column::Age | Column::YearOfAge => json!(count.age_from),
                    _ => json!(column.value(count)),
                };
                object.insert(column.key().to_owned(), value);
            }
            object.insert("people".to_owned(), json!(count.people));
            Value::Object(object)
        };
        json!({
            "counts": self.counts.iter().map(count).collect::<Vec<_>>(),
            "exact": exact,
            "ages_on": self.ages_on,
            "meta": meta_json(meta),
        })
    }

    /// Writes the counts as CSV with a header. A province takes three columns: code, edition and name.
    ///
    /// # Errors
    /// If the output cannot be written, unless its reader has closed it.
    pub fn write_csv(&self, output: impl Write) -> Result<(), Failure> {
        let mut writer = csv::Writer::from_writer(output);
        let written = self.records().into_iter().try_for_each(|record| writer.write_record(record));
        let written = written.and_then(|()| writer.flush().map_err(Into::into));
        match written.map_err(csv::Error::into_kind) {
            Ok(()) => Ok(()),
            Err(csv::ErrorKind::Io(error)) => crate::output::is_read(Err(error)).map(drop),
            Err(_) => Err(Failure::Fault("the figures do not form a table".to_owned())),
        }
    }

    fn records(&self) -> Vec<Vec<String>> {
        let is_province =
            |column: &Column| matches!(column, Column::Province | Column::Commune | Column::From);
        let names = |column: &Column| {
            let name = column.key();
            if !is_province(column) {
                return vec![name.to_owned()];
            }
            ["code", "edition", "name"].map(|part| format!("{name}_{part}")).into()
        };
        let values = |column: &Column, count: &StatisticsCount| {
            let of = match column {
                Column::Province => &count.province,
                Column::Commune => &count.commune,
                Column::From => &count.from_province,
                Column::Age | Column::YearOfAge => return vec![count.age_from.to_string()],
                _ => return vec![column.value(count)],
            };
            let of = of.clone().unwrap_or_default();
            let edition = word(of.edition()).to_owned();
            vec![of.code, edition, of.name]
        };
        let header = self.columns.iter().flat_map(names).chain(["people".to_owned()]).collect();
        let row = |count: &StatisticsCount| {
            let values = self.columns.iter().flat_map(|column| values(column, count));
            values.chain([count.people.to_string()]).collect()
        };
        std::iter::once(header).chain(self.counts.iter().map(row)).collect()
    }
}

/// Says which registrations event counts include, given `CountEventsResponse::registered_before_ms`.
pub fn event_coverage(registered_before_ms: u64) -> String {
    match registered_before_ms {
        0 => localize(m::FIGURES_BY_RECORDING),
        ms => localize(m::FiguresRegisteredBefore { time: time::local(ms) }),
    }
}

/// The last age group includes this age and all higher ones.
const LAST_AGE: u32 = 100;

/// The length of the longest bar, in characters.
const MAX_BAR_WIDTH: u64 = 24;

/// People by gender and age.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Ages {
    /// The numbers of men and women, keyed by the lowest age of the group.
    pub groups: BTreeMap<u32, [u64; 2]>,
    /// People of unknown gender.
    pub unknown: u64,
}

impl Ages {
    /// Sums the counts by gender and age.
    pub fn of<'a>(counts: impl IntoIterator<Item = &'a StatisticsCount>) -> Self {
        let mut ages = Self::default();
        for count in counts {
            match count.gender() {
                Gender::Male => ages.groups.entry(count.age_from).or_default()[0] += count.people,
                Gender::Female => ages.groups.entry(count.age_from).or_default()[1] += count.people,
                Gender::Unknown | Gender::Unspecified => ages.unknown += count.people,
            }
        }
        ages
    }

    /// Returns the total numbers of men and women.
    pub fn total(&self) -> [u64; 2] {
        self.groups.values().fold([0, 0], |[men, women], group| [men + group[0], women + group[1]])
    }
}

/// Formats an age group: `95–99`, `100+`. Uses an en dash, because a spreadsheet would read `5-9` as a date.
pub fn age_group(from: u32) -> String {
    if from < LAST_AGE { format!("{from}–{}", from + 4) } else { age(from) }
}

/// Formats an age in years.
pub fn age(years: u32) -> String {
    if years < LAST_AGE { years.to_string() } else { format!("{LAST_AGE}+") }
}

/// Draws the age pyramid in steps of five years. The number of people of unknown gender follows on a separate line.
pub fn pyramid(counts: &[StatisticsCount]) -> String {
    let Ages { groups, unknown } = Ages::of(counts);
    let most = groups.values().flatten().copied().max().unwrap_or_default().max(1);
    let bar = |people: u64| "█".repeat(usize::try_from(people * MAX_BAR_WIDTH / most).unwrap_or_default());
    let line = |(age, [men, women]): (&u32, &[u64; 2])| {
        let age = age_group(*age);
        format!("{:>12} {:>24} {age:^7} {:<24} {}\n", grouped(*men), bar(*men), bar(*women), grouped(*women))
    };
    let lines: String = groups.iter().rev().map(line).collect();
    let header = format!("{:>37} {:^7} {}", tr(m::FIGURES_MEN), tr(m::FIGURES_AGE), tr(m::FIGURES_WOMEN));
    let lines = lines.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
    let unknown = match unknown {
        0 => String::new(),
        people => format!("\n{}", localize(m::FiguresGenderUnknown { count: grouped(people) })),
    };
    format!("{header}\n{lines}{unknown}")
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{Gender, UnitEdition};

    use super::*;

    fn count(people: u64, province: Option<(&str, UnitEdition, &str)>, age_from: u32) -> StatisticsCount {
        let province = province.map(|(code, edition, name)| StatisticsProvince {
            code: code.into(),
            edition: edition.into(),
            name: name.into(),
        });
        StatisticsCount {
            people,
            province,
            age_from,
            gender: Gender::Female.into(),
            ..StatisticsCount::default()
        }
    }

    #[test]
    fn statistics_are_formatted_as_table_csv_and_json() {
        let by = [StatisticsGroup::Age, StatisticsGroup::Province];
        let figures = Figures {
            columns: Column::of(&by, false),
            counts: vec![count(1230, Some(("24", UnitEdition::V34, "Bắc Ninh")), 95), count(10, None, 100)],
            ages_on: None,
        };
        let text = figures.text();
        let rows: Vec<Vec<&str>> = text.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(rows[0], ["province", "age", "people"]);
        assert_eq!(
            (rows[1].join(" "), rows[2].join(" ")),
            ("24@v34 Bắc Ninh 95–99 1,230".into(), "100+ 10".into())
        );
        let mut csv = Vec::new();
        figures.write_csv(&mut csv).unwrap_or_else(|e| panic!("{e}"));
        let expected = "province_code,province_edition,province_name,age_from,people\n24,v34,Bắc Ninh,95,1230\n,,,100,10\n";
        assert_eq!(String::from_utf8(csv).unwrap(), expected);
        let json = figures.json(&ResponseMeta::default(), true);
        assert_eq!(json["counts"][0]["province"]["name"], "Bắc Ninh");
        assert_eq!(json["counts"][1], json!({ "province": null, "age_from": 100, "people": 10 }));
    }

    #[test]
    fn event_counts_say_what_they_cover() {
        let december = time::since("2026-12-01").unwrap();
        assert!(event_coverage(december).contains("Registrations before 2026-12-01 00:00:00 are included"));
        assert!(event_coverage(0).contains("earlier release"));
    }

    #[test]
    fn ungrouped_count_is_a_plain_number() {
        let figures = Figures { columns: Vec::new(), counts: vec![count(1230, None, 0)], ages_on: None };
        assert_eq!(figures.text(), "1,230");
    }

    #[test]
    fn longest_bar_is_the_largest_group() {
        let count = |gender: Gender, age_from, people| StatisticsCount {
            gender: gender.into(),
            age_from,
            people,
            ..StatisticsCount::default()
        };
        let counts = [
            count(Gender::Male, 0, 500),
            count(Gender::Male, 100, 10),
            count(Gender::Female, 0, 1000),
            count(Gender::Unknown, 5, 20),
        ];
        assert_eq!(Ages::of(&counts).total(), [510, 1000]);
        let shown = pyramid(&counts);
        let lines: Vec<&str> = shown.lines().collect();
        assert_eq!(lines.len(), 4, "{shown}");
        assert!(
            lines[1].contains("100+") && lines[2].ends_with(&format!("{} 1,000", "█".repeat(24))),
            "{shown}"
        );
        assert_eq!(lines[2].matches('█').count(), 36, "{shown}");
        assert_eq!(lines[3], "gender unknown: 20");
        assert_eq!(pyramid(&[]).lines().count(), 1);
    }
}
