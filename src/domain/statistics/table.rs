//! Groups counts into tables, and rounds or suppresses small counts according to the caller's permissions.

use std::collections::BTreeMap;

use dancu_messages::{Text, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ErrorReason, Gender, PopulationEvent, Rejection, StatisticsCount, StatisticsGroup, StatisticsProvince,
    UnitEdition,
};

use super::Month;
use crate::units::{Map, Territory};

/// The lowest age of the last group, which includes all higher ages.
pub(super) const LAST_AGE: u32 = 100;

/// The width of an age group, in years.
const YEARS: u32 = 5;

/// A base cell with fewer people than this counts as 0, except with `Figures::Exact`.
const SMALL: u64 = 10;

/// Base cells are rounded to a multiple of this.
const BASE: u64 = 10;

/// What is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// People.
    Population,
    Events,
}

/// The precision of the counts that a caller gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Figures {
    /// Sums of rounded base cells.
    Published,
    /// Exact counts, limited to these V34 provinces and communes. Empty means no limit.
    Exact(Vec<String>),
    /// Like `Exact`, but base cells with fewer than ten people count as 0.
    Large(Vec<String>),
}

impl Figures {
    /// The count to report for a base cell with this many people.
    pub(super) fn of_cell(&self, people: u64) -> u64 {
        match self {
            Self::Published | Self::Large(_) if people < SMALL => 0,
            Self::Published => (people + BASE / 2) / BASE * BASE,
            Self::Exact(_) | Self::Large(_) => people,
        }
    }

    /// The count to report for a base cell that has `people` after another month of registrations, and had `reported` before.
    pub(super) fn revised(&self, reported: u64, people: u64) -> u64 {
        match self {
            Self::Large(_) if reported.abs_diff(people) < SMALL => reported,
            _ => self.of_cell(people),
        }
    }

    /// The lowest age of the base cell to which an age belongs.
    pub(super) fn age_of_cell(&self, age: u32) -> u32 {
        if *self == Self::Published { age / YEARS * YEARS } else { age }
    }

    /// Whether the counts are limited to units among which is a commune. Only cells of communes can respect that.
    fn is_of_communes(&self) -> bool {
        matches!(self, Self::Exact(codes) | Self::Large(codes) if codes.iter().any(|code| code.len() > 2))
    }

    /// The count to report for the cell of a commune; 0 if it is not included. Except in the caller's own communes, `Large` counts are
    /// rounded, or subtracting them from the count of a province would reveal the cells that count as 0.
    pub(super) fn of_commune(&self, cell: &Cell, people: u64) -> u64 {
        let is_own = matches!(self, Self::Exact(codes) | Self::Large(codes) if codes.iter().any(|code| Some(code.as_str()) == cell.commune));
        match self {
            _ if is_own => self.of_cell(people),
            _ if !self.include(&[cell.province]) => 0,
            Self::Exact(_) => people,
            Self::Published | Self::Large(_) => Self::Published.of_cell(people),
        }
    }

    /// Whether a cell with any of these territories may be included in the response.
    pub(super) fn include(&self, territories: &[Territory]) -> bool {
        let (Self::Exact(provinces) | Self::Large(provinces)) = self else { return true };
        let code = |of: &Territory| of.province(UnitEdition::V34).map(|unit| unit.code);
        provinces.is_empty()
            || territories.iter().filter_map(code).any(|code| provinces.iter().any(|known| known == code))
    }
}

/// The properties by which counts are grouped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grouping {
    by: Vec<StatisticsGroup>,
    /// Whether the table is computed from the cells of communes, which have no ages and no events.
    pub(super) uses_communes: bool,
    edition: UnitEdition,
    pub(super) map: &'static Map,
}

impl Grouping {
    /// Checks the groups of a request. Provinces are those of V34 if no edition is given.
    ///
    /// # Errors
    /// `FIELD_INVALID`.
    pub fn new(
        by: &[i32],
        edition: UnitEdition,
        subject: Subject,
        figures: &Figures,
    ) -> Result<Self, Rejection> {
        use StatisticsGroup::{Age, Commune, Gender, Month, Province, Unspecified, YearOfAge};
        let mut groups = Vec::new();
        for (i, number) in by.iter().enumerate() {
            let refuse = |detail: Text| Err(reject(ErrorReason::FieldInvalid, format!("by[{i}]"), detail));
            let group = StatisticsGroup::try_from(*number).unwrap_or_default();
            match (group, subject) {
                (Unspecified, _) => return refuse(api::UNKNOWN_VALUE),
                (Age | YearOfAge | Commune, Subject::Events) => {
                    return refuse(api::STATISTICS_GROUP_ONLY_POPULATION);
                }
                (Month, Subject::Population) => return refuse(api::STATISTICS_GROUP_ONLY_EVENTS),
                (YearOfAge, _) if *figures == Figures::Published => {
                    return refuse(api::STATISTICS_GROUP_ONLY_EXACT);
                }
                (Province | Commune | Gender | Age | YearOfAge | Month, _) => {}
            }
            let is_age = |group: &StatisticsGroup| matches!(group, Age | YearOfAge);
            if groups.contains(&group) || (is_age(&group) && groups.iter().any(is_age)) {
                return refuse(api::STATISTICS_GROUP_REPEATED);
            }
            groups.push(group);
        }
        let edition = if edition == UnitEdition::V63 { edition } else { UnitEdition::V34 };
        let uses_communes = groups.contains(&Commune) || figures.is_of_communes();
        if uses_communes
            && (subject == Subject::Events || groups.contains(&Age) || groups.contains(&YearOfAge))
        {
            return Err(reject(ErrorReason::FieldInvalid, "by", api::STATISTICS_COMMUNE_ONLY_BY_GENDER));
        }
        Ok(Self { by: groups, uses_communes, edition, map: Map::base() })
    }

    /// The same groups, with the communes of this map.
    #[doc(hidden)]
    #[must_use]
    pub fn on_map(self, map: &'static Map) -> Self {
        Self { map, ..self }
    }

    /// The edition of provinces.
    pub fn edition(&self) -> UnitEdition {
        self.edition
    }

    fn has(&self, group: StatisticsGroup) -> bool {
        self.by.contains(&group)
    }

    /// The group of a base cell: the cell without the properties that are not grouped by.
    fn of(&self, cell: Cell) -> Cell {
        let province = |of: Territory| {
            if self.has(StatisticsGroup::Province) || self.has(StatisticsGroup::Commune) {
                of.whole(self.edition)
            } else {
                Territory::NONE
            }
        };
        let age = match (self.has(StatisticsGroup::YearOfAge), self.has(StatisticsGroup::Age)) {
            (true, _) => cell.age,
            (_, true) => cell.age / YEARS * YEARS,
            _ => 0,
        };
        Cell {
            event: cell.event,
            month: cell.month.filter(|_| self.has(StatisticsGroup::Month)),
            province: province(cell.province),
            commune: cell.commune.filter(|_| self.has(StatisticsGroup::Commune)),
            from: province(cell.from),
            gender: if self.has(StatisticsGroup::Gender) { cell.gender } else { Gender::Unspecified },
            age,
        }
    }
}

/// The properties of a cell, in the order of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cell {
    pub event: PopulationEvent,
    pub month: Option<Month>,
    pub province: Territory,
    /// The code of the commune.
    pub commune: Option<&'static str>,
    pub from: Territory,
    pub gender: Gender,
    pub age: u32,
}

impl Default for Cell {
    fn default() -> Self {
        Self {
            event: PopulationEvent::Unspecified,
            month: None,
            province: Territory::NONE,
            commune: None,
            from: Territory::NONE,
            gender: Gender::Unspecified,
            age: 0,
        }
    }
}

/// A table under construction.
pub(super) struct Table<'a> {
    by: &'a Grouping,
    counts: BTreeMap<Cell, u64>,
}

impl<'a> Table<'a> {
    pub fn new(by: &'a Grouping) -> Self {
        Self { by, counts: BTreeMap::new() }
    }

    /// Adds the count of a base cell.
    pub fn add(&mut self, cell: Cell, people: u64) {
        if people > 0 {
            *self.counts.entry(self.by.of(cell)).or_default() += people;
        }
    }

    /// The counts in the order of their groups.
    pub fn counts(self) -> Vec<StatisticsCount> {
        let edition = self.by.edition;
        let province = |of: Territory| {
            let unit = of.province(edition)?;
            let (code, name) = (unit.code.to_owned(), unit.province_name.to_owned());
            Some(StatisticsProvince { code, edition: unit.edition.into(), name })
        };
        let count = |(cell, people): (Cell, u64)| StatisticsCount {
            people,
            province: province(cell.province),
            from_province: province(cell.from),
            gender: cell.gender.into(),
            age_from: cell.age,
            event: cell.event.into(),
            month: cell.month.map(Month::date),
            commune: cell.commune.and_then(|code| self.by.map.commune(code)).map(|unit| StatisticsProvince {
                code: unit.code.to_owned(),
                edition: unit.edition.into(),
                name: unit.name.to_owned(),
            }),
        };
        self.counts.into_iter().map(count).collect()
    }
}
