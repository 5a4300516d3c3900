//! The charts of the population page. Each has a data table, which can also be downloaded as CSV.

use std::cmp::Reverse;
use std::collections::HashMap;

use dancu_domain::statistics::Month;
use dancu_domain::units::{self, Unit};
use dancu_proto::registry::PopulationEvent;
use dancu_ui::figures::age_group;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{UTF_8, grouped, no_formula, signed};
use maud::{Markup, html};

use super::choice::{self, Choice, Measure};
use super::summary::{Flow, Summary};
use crate::chart::{Series, Steps, Tick, Tile, columns, map, pyramid, ranking};
use crate::m;
use crate::pages::table;

/// The number of migration flows in the ranking.
const FLOWS: usize = 10;

/// If any province has at least this many people, the map shows thousands.
const MILLION: i64 = 1_000_000;

/// A chart with its table.
pub struct Chart {
    /// The heading.
    pub title: String,
    /// The rendered chart; `None` while its data is missing.
    pub drawing: Option<Markup>,
    /// The chart's data.
    pub sheet: Sheet,
}

/// Builds one chart from the statistics.
type Draw = fn(&Summary) -> Chart;

/// The name of the chart that exists only for a province.
pub const COMMUNES: &str = "communes";

/// The charts in page order, each with the name of its CSV file.
pub const CHARTS: [(&str, Draw); 8] = [
    ("provinces", provinces),
    (COMMUNES, communes),
    ("ages", ages),
    ("births-deaths", births_and_deaths),
    ("growth", growth),
    ("marriages", marriages),
    ("moves", moves),
    ("flows", flows),
];

/// The URL of the page with this selection.
pub fn link(choice: &Choice) -> String {
    format!("{}?{}", super::TAB.path, choice.query())
}

fn provinces(summary: &Summary) -> Chart {
    let choice = summary.choice;
    let provinces = units::all().iter().filter(|unit| unit.edition == choice.edition && unit.code.len() == 2);
    let mut provinces: Vec<_> = provinces.map(|unit| (unit, summary.within(Some(unit)))).collect();
    provinces.sort_by_key(|(_, of)| Reverse(of.people(choice.month)));
    let year = choice.year();
    let row = |(unit, of): &(&Unit, Summary)| {
        let growth = year.first().and_then(|first| of.growth_since(*first));
        let births = of.in_year(PopulationEvent::Birth);
        let people = of.people(choice.month);
        vec![
            Cell::Text(unit.name.to_owned()),
            people.into(),
            growth.into(),
            births.into(),
            of.balance().into(),
        ]
    };
    let header = [
        m::SHEET_PROVINCE,
        m::COLUMN_PEOPLE,
        m::SHEET_YEARLY_GROWTH,
        m::SHEET_YEARLY_BIRTHS,
        m::SHEET_NET_MIGRATION,
    ];
    let sheet = Sheet { header: header.map(tr).into(), rows: provinces.iter().map(row).collect() };
    let title = localize(m::COLUMN_PROVINCES);
    let figures = provinces.iter().map(|(unit, of)| (unit.code, of.measure()));
    let figures: HashMap<&str, Option<i64>> = figures.collect();
    Chart { drawing: Some(map_of(choice, &title, &figures)), title, sheet }
}

/// The selected province, opened into a tile for each commune.
fn communes(summary: &Summary) -> Chart {
    let title = localize(m::CommunesTitle { province: summary.choice.province.map_or("", |unit| unit.name) });
    let named =
        |(name, people): (Option<&str>, u64)| (name.unwrap_or(tr(m::COMMUNES_UNKNOWN)).to_owned(), people);
    let communes: Option<Vec<_>> = summary.communes().map(|all| all.into_iter().map(named).collect());
    let rows =
        communes.iter().flatten().map(|(name, people)| vec![Cell::Text(name.clone()), Cell::Number(*people)]);
    let sheet = Sheet { header: vec![tr(m::COMMUNES_COLUMN), tr(m::COLUMN_PEOPLE)], rows: rows.collect() };
    let drawing = communes.map(|communes| {
        let signed = |people: u64| i64::try_from(people).unwrap_or(i64::MAX);
        let (steps, text) = (Steps::of(communes.iter().map(|(_, people)| signed(*people))), |it| Measure::People.text(it));
        html! {
            div.map.communes {
                @for (name, people) in &communes {
                    div class={ "tile step-" (steps.step(signed(*people))) } { span { (name) } " " b { (text(signed(*people))) } }
                }
            }
            (steps.legend(text))
        }
    });
    Chart { title, drawing, sheet }
}

/// Renders the map of the selected measure. `figures` is keyed by province code.
fn map_of(choice: Choice, title: &str, figures: &HashMap<&str, Option<i64>>) -> Markup {
    let measure = choice.measure;
    let steps = Steps::of(figures.values().copied().flatten());
    let in_thousands =
        measure == Measure::People && figures.values().flatten().any(|people| *people >= MILLION);
    let text = |figure| measure.text(if in_thousands { (figure + 500) / 1000 } else { figure });
    let tile = |unit: &'static Unit| {
        let is_chosen = choice.province == Some(unit);
        let figure = figures.get(unit.code).copied().flatten();
        let whole = figure.map_or_else(|| localize(m::CHARTS_NO_DATA), |figure| measure.text(figure));
        Tile {
            figure: figure.map_or_else(|| "–".to_owned(), text),
            words: format!("{}. {}: {whole}", unit.name, tr(measure.name())),
            step: figure.map_or(0, |figure| steps.step(figure)),
            link: link(&choice.within((!is_chosen).then_some(unit))),
            is_chosen,
        }
    };
    html! {
        p.measures {
            @for other in Measure::ALL {
                a href=(link(&Choice { measure: other, ..choice })) aria-current=[(other == measure).then_some("true")] { (tr(other.name())) }
            }
        }
        (map(choice.edition, title, tile))
        @if in_thousands { p.quiet.small { (tr(m::MAP_IN_THOUSANDS)) } }
        (steps.legend(text))
    }
}

fn ages(summary: &Summary) -> Chart {
    let title = localize(m::CHARTS_AGES);
    let ages = summary.ages();
    let drawing = ages.as_ref().map(|ages| {
        html! {
            (pyramid(&title, ages))
            @if ages.unknown > 0 { p.quiet.small { (localize(m::ChartsUnknownGender { count: grouped(ages.unknown) })) } }
        }
    });
    let groups = ages.unwrap_or_default().groups;
    let row = |(age, [men, women]): (u32, [u64; 2])| {
        vec![Cell::Text(age_group(age)), Cell::Number(men), Cell::Number(women)]
    };
    let sheet = Sheet {
        header: vec![tr(m::SHEET_AGE), tr(m::CHART_MEN), tr(m::CHART_WOMEN)],
        rows: groups.into_iter().map(row).collect(),
    };
    Chart { title, drawing, sheet }
}

fn births_and_deaths(summary: &Summary) -> Chart {
    let births = Series { name: tr(m::SHEET_BIRTHS), values: events(summary, PopulationEvent::Birth) };
    let deaths = Series { name: tr(m::SHEET_DEATHS), values: events(summary, PopulationEvent::Death) };
    by_month(summary, tr(m::CHARTS_BIRTHS_AND_DEATHS), &[births, deaths])
}

fn growth(summary: &Summary) -> Chart {
    let values = summary.choice.year().into_iter().map(|month| summary.growth(month)).collect();
    by_month(summary, tr(m::CHARTS_GROWTH), &[Series { name: tr(m::SHEET_GROWTH), values }])
}

fn marriages(summary: &Summary) -> Chart {
    // A couple counts twice if both spouses are in the registry.
    let values = events(summary, PopulationEvent::Marriage);
    by_month(summary, tr(m::CHARTS_MARRIAGES), &[Series { name: tr(m::COLUMN_PEOPLE), values }])
}

fn moves(summary: &Summary) -> Chart {
    let arrivals = events(summary, PopulationEvent::Move);
    let Some(province) = summary.choice.province else {
        let people = Series { name: tr(m::COLUMN_PEOPLE), values: arrivals };
        return by_month(summary, tr(m::CHARTS_MOVES), &[people]);
    };
    let months = summary.choice.year().into_iter();
    let departures = months.map(|month| summary.departures(month).and_then(as_signed)).collect();
    let title = localize(m::ChartsProvinceMoves { province: province.name });
    let arrivals = Series { name: tr(m::SHEET_ARRIVALS), values: arrivals };
    by_month(summary, &title, &[arrivals, Series { name: tr(m::SHEET_DEPARTURES), values: departures }])
}

fn events(summary: &Summary, event: PopulationEvent) -> Vec<Option<i64>> {
    let months = summary.choice.year().into_iter();
    months.map(|month| summary.events(event, month).and_then(as_signed)).collect()
}

fn as_signed(people: u64) -> Option<i64> {
    people.try_into().ok()
}

/// A column chart of the twelve months before the selected one.
fn by_month(summary: &Summary, title: &str, series: &[Series]) -> Chart {
    let months = summary.choice.year();
    let values = || series.iter().flat_map(|series| &series.values);
    let is_difference = values().flatten().any(|value| *value < 0);
    let cell = |value: Option<i64>| match value {
        Some(value) if !is_difference => Cell::Number(value.unsigned_abs()),
        value => value.into(),
    };
    let row = |(place, month): (usize, &Month)| {
        let values = series.iter().map(|series| cell(series.values.get(place).copied().flatten()));
        std::iter::once(Cell::Month(*month)).chain(values).collect()
    };
    let rows = months.iter().enumerate().map(row).collect();
    let header = std::iter::once(tr(m::SHEET_MONTH)).chain(series.iter().map(|series| series.name)).collect();
    let drawing = values().any(Option::is_some).then(|| columns(title, &ticks(&months), series));
    Chart { title: title.to_owned(), drawing, sheet: Sheet { header, rows } }
}

/// Labels the months by number. The year appears under each January, and under the first month unless the two labels would touch.
fn ticks(months: &[Month]) -> Vec<Tick> {
    let tick = |(place, month): (usize, &Month)| {
        let date = month.date();
        let has_year = date.month == 1 || place == 0 && date.month < 12;
        Tick {
            short: date.month.to_string(),
            below: if has_year { date.year.to_string() } else { String::new() },
            long: choice::name(*month),
        }
    };
    months.iter().enumerate().map(tick).collect()
}

fn flows(summary: &Summary) -> Chart {
    let title = localize(m::CHARTS_FLOWS);
    let flows = summary.flows();
    let drawing = flows.as_ref().map(|flows| {
        let largest = flows.iter().take(FLOWS);
        let largest: Vec<_> = largest.map(|(provinces, people)| (provinces.join(" → "), *people)).collect();
        html! {
            @if largest.is_empty() { p.quiet { (tr(m::CHARTS_NO_FLOWS)) } }
            @else { (ranking([tr(m::CHARTS_FLOW), tr(m::COLUMN_PEOPLE)], &largest)) }
        }
    });
    let row = |([from, to], people): Flow| vec![Cell::Text(from), Cell::Text(to), Cell::Number(people)];
    let rows = flows.unwrap_or_default().into_iter().map(row).collect();
    Chart {
        title,
        drawing,
        sheet: Sheet {
            header: vec![tr(m::SHEET_FROM_PROVINCE), tr(m::SHEET_TO_PROVINCE), tr(m::COLUMN_PEOPLE)],
            rows,
        },
    }
}

/// A table cell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cell {
    Text(String),
    Month(Month),
    Number(u64),
    /// A signed difference.
    Change(i64),
    /// Not known yet.
    Missing,
}

/// The data table of a chart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sheet {
    /// The column headers, already translated.
    pub header: Vec<&'static str>,
    pub rows: Vec<Vec<Cell>>,
}

impl From<Option<u64>> for Cell {
    fn from(number: Option<u64>) -> Self {
        number.map_or(Self::Missing, Self::Number)
    }
}

impl From<Option<i64>> for Cell {
    fn from(difference: Option<i64>) -> Self {
        difference.map_or(Self::Missing, Self::Change)
    }
}

impl Cell {
    /// Formats the value for display.
    fn text(&self) -> String {
        match self {
            Self::Text(text) if text.is_empty() => localize(m::SHEET_UNKNOWN),
            Self::Text(text) => text.clone(),
            Self::Month(month) => choice::name(*month),
            Self::Number(number) => grouped(*number),
            Self::Change(difference) => signed(*difference),
            Self::Missing => "–".to_owned(),
        }
    }

    /// Formats the value for CSV. Strings are escaped, so that a spreadsheet does not evaluate them as formulas.
    fn plain(&self) -> String {
        match self {
            Self::Text(text) => no_formula(text).into_owned(),
            Self::Month(month) => choice::key(*month),
            Self::Number(number) => number.to_string(),
            Self::Change(difference) => difference.to_string(),
            Self::Missing => String::new(),
        }
    }

    fn is_text(&self) -> bool {
        matches!(self, Self::Text(_) | Self::Month(_))
    }
}

impl Sheet {
    /// Whether the table has any nonzero number.
    pub fn has_figures(&self) -> bool {
        let is_figure = |cell: &Cell| matches!(cell, Cell::Number(1..) | Cell::Change(..=-1 | 1..));
        self.rows.iter().flatten().any(is_figure)
    }

    /// Renders the table as HTML. The first column holds the row headers.
    pub fn html(&self, name: &str) -> Markup {
        let first = self.rows.first();
        let is_text = |column: usize| first.and_then(|row| row.get(column)).is_none_or(Cell::is_text);
        let headings = html! {
            @for (column, heading) in self.header.iter().enumerate() {
                th.number[!is_text(column)] scope="col" { (heading) }
            }
        };
        let rows = html! {
            @for row in &self.rows {
                tr {
                    @for (column, cell) in row.iter().enumerate() {
                        @if column == 0 { th scope="row" { (cell.text()) } }
                        @else { td.number[!is_text(column)] { (cell.text()) } }
                    }
                }
            }
        };
        table(name, "sheet", headings, rows)
    }

    /// Renders the table as CSV.
    pub fn csv(&self) -> String {
        let mut writer = csv::Writer::from_writer(UTF_8.as_bytes().to_vec());
        let rows = self.rows.iter().map(|row| row.iter().map(Cell::plain).collect());
        let header: Vec<String> = self.header.iter().map(|name| (*name).to_owned()).collect();
        let written = std::iter::once(header).chain(rows).try_for_each(|row| writer.write_record(row));
        written.expect("all rows have as many cells as the header, and memory takes them");
        let bytes = writer.into_inner().expect("memory takes them");
        String::from_utf8(bytes).expect("it is made of strings")
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::PartialDate;
    use dancu_ui::language::{Language, within};

    use super::*;

    fn sheet(texts: &[&str]) -> Sheet {
        let month = Month::of(&PartialDate { year: 2026, month: 12, day: 0 });
        let row =
            |text: &&str| vec![Cell::Text((*text).to_owned()), Cell::Month(month), Cell::Change(-12_345)];
        Sheet { header: vec!["a", "b", "c"], rows: texts.iter().map(row).collect() }
    }

    #[test]
    fn texts_are_no_formulas() {
        let hostile = ["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "\r=1", "a,\"b\"\n=1", "Huế"];
        let csv = sheet(&hostile).csv();
        let mut reader = csv::Reader::from_reader(csv.strip_prefix(UTF_8).unwrap().as_bytes());
        let rows: Vec<csv::StringRecord> = reader.records().map(Result::unwrap).collect();
        let texts: Vec<&str> = rows.iter().map(|row| &row[0]).collect();
        assert_eq!(texts, ["'=1+1", "'+1", "'-1", "'@SUM(A1)", "'\t=1", "'\r=1", "a,\"b\"\n=1", "Huế"]);
        assert!(rows.iter().all(|row| &row[1] == "2026-12" && &row[2] == "-12345"), "numbers stay numbers");
    }

    #[test]
    fn page_has_names_and_separators() {
        let sheet = sheet(&["<b>", ""]);
        let english = sheet.html("all").into_string();
        assert!(
            english.contains("&lt;b&gt;") && english.contains("December 2026") && english.contains("−12,345")
        );
        let vietnamese = within(Language::Vi, || sheet.html("all").into_string());
        assert!(vietnamese.contains("không rõ") && vietnamese.contains("−12.345"), "{vietnamese}");
    }
}
