//! The user's selection on the population page, which is stored in the query string. It consists of:
//!
//! * a month;
//! * an edition, which is the set of provinces either before or after the reorganization of July 2025;
//! * a province, or the whole country;
//! * the measure that the map shows: either the population, or a rate such as births per thousand people. Rates make large and
//!   small provinces comparable.

use dancu_domain::date;
use dancu_domain::statistics::Month;
use dancu_domain::units::{self, Unit};
use dancu_proto::registry::{PartialDate, UnitEdition};
use dancu_ui::json::word;
use dancu_ui::language::{Text, is_vietnamese, localize};
use dancu_ui::output::grouped;
use dancu_ui::words::code_and_edition;

use super::cache::{CountQuery, Subject};
use crate::m;

/// No registry has statistics for earlier years.
const FIRST_YEAR: u32 = 2000;

/// How many years the month selector goes back.
const YEARS: u32 = 5;

/// The user's selection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Choice {
    /// The population is counted at the start of this month.
    pub month: Month,
    /// The edition of provinces.
    pub edition: UnitEdition,
    /// A province of this edition; `None` for the whole country.
    pub province: Option<&'static Unit>,
    /// What the map shows.
    pub measure: Measure,
}

impl Choice {
    /// Parses `month=2026-12&edition=v63&map=births&province=24@v63`. Missing or invalid parameters default to the current month,
    /// the current provinces, the population and the whole country.
    pub fn of(query: Option<&str>, present: Month) -> Self {
        let measure = Measure::People;
        let mut choice = Self { month: present, edition: UnitEdition::V34, province: None, measure };
        let mut province = None;
        for (name, value) in form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
            match &*name {
                "month" => choice.month = month(&value).filter(|month| *month <= present).unwrap_or(present),
                "edition" if value == "v63" => choice.edition = UnitEdition::V63,
                "province" => province = unit(&value),
                "map" => {
                    let named = Measure::ALL.into_iter().find(|measure| measure.key() == value);
                    choice.measure = named.unwrap_or(measure);
                }
                _ => {}
            }
        }
        // A province of the other edition stays selected if it corresponds to exactly one province of this edition.
        choice.province = province.and_then(|unit| match units::convert(unit, choice.edition)[..] {
            [unit] => Some(unit),
            _ => None,
        });
        choice
    }

    /// The same selection for another province, or for the whole country.
    pub fn within(self, province: Option<&'static Unit>) -> Self {
        Self { province, ..self }
    }

    /// The selection as a query string.
    pub fn query(&self) -> String {
        let province = self.province_code().map(|code| format!("&province={code}")).unwrap_or_default();
        let (month, edition, map) = (key(self.month), word(self.edition), self.measure.key());
        format!("month={month}&edition={edition}&map={map}{province}")
    }

    /// The province with its edition, as in 24@v34.
    pub fn province_code(&self) -> Option<String> {
        self.province.map(|unit| format!("{}@{}", unit.code, word(self.edition)))
    }

    /// The twelve months before the chosen one.
    pub fn year(&self) -> Vec<Month> {
        let PartialDate { year, month, .. } = self.month.date();
        let first = Month::of(&PartialDate { year: year.saturating_sub(1), month, day: 0 });
        first.until(self.month).take(12).collect()
    }

    /// The options of the month selector, latest first. They always include the selected month.
    pub fn months(&self, present: Month) -> Vec<Month> {
        let PartialDate { year, month, .. } = present.date();
        let first = Month::of(&PartialDate { year: year.saturating_sub(YEARS), month, day: 0 });
        let mut months: Vec<Month> = first.until(present).collect();
        if !months.contains(&self.month) {
            months.insert(0, self.month);
        }
        months.reverse();
        months
    }

    /// Events are counted as they were published in the chosen month, so that the page for a month never changes.
    pub fn events(&self) -> Subject {
        Subject::Events { as_of: self.month }
    }

    /// The queries that the page needs, most important first.
    pub fn queries(&self) -> Vec<CountQuery> {
        let question = |subject, month| CountQuery { subject, month, edition: self.edition };
        let of_month = |month| [question(Subject::People, month), question(self.events(), month)];
        let year = self.year().into_iter().rev().flat_map(of_month);
        let communes = self.province.map(|_| question(Subject::Communes, self.month));
        std::iter::once(question(Subject::Ages, self.month)).chain(communes).chain(year).collect()
    }
}

/// `2026-12`
pub fn key(month: Month) -> String {
    month.date().to_string()
}

/// `December 2026`, `tháng 12 năm 2026`
pub fn name(month: Month) -> String {
    let PartialDate { year, month, .. } = month.date();
    localize(m::PopulationMonth { month, year })
}

/// `1 December 2026`, `ngày 1 tháng 12 năm 2026`
pub fn first_day(month: Month) -> String {
    localize(m::PopulationFirstDay { month: name(month) })
}

fn month(text: &str) -> Option<Month> {
    let date: PartialDate = text.parse().ok()?;
    let is_month = date::check(&date).is_ok() && date.month > 0 && date.day == 0;
    (is_month && date.year >= FIRST_YEAR).then(|| Month::of(&date))
}

fn unit(text: &str) -> Option<&'static Unit> {
    let (code, edition) = code_and_edition(text)?;
    units::find(edition, code).filter(|unit| unit.code == code && code.len() == 2)
}

/// What the map shows. Rates are integers in units of 0.1 per thousand, which is 0.01%.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Measure {
    /// The population at the start of the month.
    People,
    /// Growth over the previous twelve months.
    Growth,
    /// Births in the previous twelve months.
    Births,
    /// Arrivals minus departures in the previous twelve months.
    Moves,
}

impl Measure {
    /// All measures, in page order.
    pub const ALL: [Self; 4] = [Self::People, Self::Growth, Self::Births, Self::Moves];

    /// The measure's name in the query string.
    pub fn key(self) -> &'static str {
        match self {
            Self::People => "people",
            Self::Growth => "growth",
            Self::Births => "births",
            Self::Moves => "moves",
        }
    }

    /// The measure's label.
    pub fn name(self) -> Text {
        match self {
            Self::People => m::MAP_PEOPLE,
            Self::Growth => m::MAP_GROWTH,
            Self::Births => m::MAP_BIRTHS,
            Self::Moves => m::MAP_MOVES,
        }
    }

    /// Formats a value for display. The unit is omitted, because the measure's label includes it.
    pub fn text(self, value: i64) -> String {
        let (sign, number) = (if value < 0 { "−" } else { "+" }, value.unsigned_abs());
        let point = if is_vietnamese() { ',' } else { '.' };
        match self {
            Self::People => grouped(number),
            Self::Growth => format!("{sign}{}{point}{:02}", number / 100, number % 100),
            Self::Births => format!("{}{point}{}", number / 10, number % 10),
            Self::Moves => format!("{sign}{}{point}{}", number / 10, number % 10),
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_ui::language::{Language, within};

    use super::*;

    fn at(year: u32, month: u32) -> Month {
        Month::of(&PartialDate { year, month, day: 0 })
    }

    fn chosen(query: &str) -> Choice {
        Choice::of(Some(query), at(2026, 12))
    }

    #[test]
    fn choice_is_in_the_address() {
        let default = Choice::of(None, at(2026, 12));
        assert_eq!(
            (default.month, default.edition, default.province),
            (at(2026, 12), UnitEdition::V34, None)
        );
        assert_eq!(default.query(), "month=2026-12&edition=v34&map=people");
        let query = "month=2025-03&edition=v63&map=births&province=24@v63";
        assert_eq!(chosen(query).query(), query);
        assert_eq!(chosen(query).province.map(|unit| unit.name), Some("Bắc Giang"));
        assert_eq!(chosen(&query.replace('@', "%40")), chosen(query));
        for wrong in [
            "",
            "month=2027-01",
            "month=1970-01",
            "month=2026-13",
            "month=2026-12-05",
            "month=",
            "edition=v99",
            "map=age",
            "province=24",
            "province=99@v34",
            "province=00070@v34",
            "province=%3Cscript%3E@v34",
            "&&=&%",
        ] {
            assert_eq!(chosen(wrong), default, "{wrong}");
        }
    }

    #[test]
    fn province_follows_the_edition() {
        // 24 is Bắc Giang in V63, which became a part of Bắc Ninh, 24 in V34.
        let name = |query: &str| chosen(query).province.map(|unit| (unit.edition, unit.name));
        assert_eq!(name("province=24@v63"), Some((UnitEdition::V34, "Bắc Ninh")));
        assert_eq!(name("province=24@v34&edition=v63"), None, "it was two provinces");
        assert_eq!(name("province=01@v34&edition=v63"), Some((UnitEdition::V63, "Hà Nội")));
    }

    #[test]
    fn year_ends_before_the_chosen_month() {
        let year = chosen("month=2026-03").year();
        assert_eq!((year.len(), year[0], year[11]), (12, at(2025, 3), at(2026, 2)));
        let queries = chosen("month=2026-03").queries();
        assert_eq!((queries.len(), queries[0].month, queries[1].month), (25, at(2026, 3), at(2026, 2)));
        let months = chosen("month=2011-03").months(at(2026, 12));
        assert_eq!((months[0], months[60], months[61]), (at(2026, 12), at(2021, 12), at(2011, 3)));
    }

    #[test]
    fn months_have_names() {
        assert_eq!([name(at(2026, 1)), name(at(2026, 12))], ["January 2026", "December 2026"]);
        assert_eq!(first_day(at(2026, 12)), "1 December 2026");
        let vietnamese = within(Language::Vi, || [name(at(2026, 1)), first_day(at(2026, 12))]);
        assert_eq!(vietnamese, ["tháng 1 năm 2026", "ngày 1 tháng 12 năm 2026"]);
    }

    #[test]
    fn rates_have_a_sign_and_a_decimal_point() {
        let texts = |value| Measure::ALL.map(|measure| measure.text(value));
        assert_eq!(texts(12_345), ["12,345", "+123.45", "1234.5", "+1234.5"]);
        assert_eq!(texts(-7)[1..], ["−0.07", "0.7", "−0.7"]);
        assert_eq!(within(Language::Vi, || texts(12_345)), ["12.345", "+123,45", "1234,5", "+1234,5"]);
    }
}
