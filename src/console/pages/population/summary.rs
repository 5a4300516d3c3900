//! Aggregates the fetched statistics for one province or the whole country.

use std::collections::HashMap;

use dancu_domain::statistics::Month;
use dancu_domain::units::Unit;
use dancu_proto::registry::{PopulationEvent, StatisticsCount, StatisticsProvince, UnitEdition};
use dancu_ui::figures::Ages;
use dancu_ui::language::localize;

use super::cache::{CountQuery, Fetched, Subject};
use super::choice::{Choice, Measure};
use crate::m;

/// A view of the fetched statistics for one selection.
#[derive(Clone, Copy)]
pub struct Summary<'a> {
    /// The user's selection.
    pub choice: Choice,
    /// The statistics fetched so far.
    pub found: &'a Fetched,
}

/// The former province, the new one, and the number of people who moved.
pub type Flow = ([String; 2], u64);

impl Summary<'_> {
    /// The same view for another province, or for the whole country.
    pub fn within(self, province: Option<&'static Unit>) -> Self {
        Self { choice: self.choice.within(province), ..self }
    }

    fn counts(&self, subject: Subject, month: Month) -> Option<&[StatisticsCount]> {
        let query = CountQuery { subject, month, edition: self.choice.edition };
        self.found.answers.get(&query).map(AsRef::as_ref)
    }

    /// The population at the start of a month.
    pub fn people(&self, month: Month) -> Option<u64> {
        let counts = self.counts(Subject::Ages, month).or_else(|| self.counts(Subject::People, month));
        Some(sum(counts?, |count| self.includes(count.province.as_ref())))
    }

    /// The communes of the selected province with their populations, largest first. People whose commune is not known have no name.
    pub fn communes(&self) -> Option<Vec<(Option<&str>, u64)>> {
        let counts =
            self.counts(Subject::Communes, self.choice.month).filter(|_| self.choice.province.is_some())?;
        let mut people = std::collections::BTreeMap::<_, u64>::new();
        for count in counts.iter().filter(|count| self.includes(count.province.as_ref())) {
            *people
                .entry(count.commune.as_ref().map(|it| (it.name.as_str(), it.code.as_str())))
                .or_default() += count.people;
        }
        let mut communes: Vec<_> =
            people.into_iter().map(|(commune, people)| (commune.map(|it| it.0), people)).collect();
        communes.sort_by_key(|(name, people)| (name.is_none(), std::cmp::Reverse(*people)));
        Some(communes)
    }

    /// Population growth from `month` to the selected month.
    pub fn growth_since(&self, month: Month) -> Option<i64> {
        grown(self.people(self.choice.month)?, self.people(month)?)
    }

    /// Population growth during a month.
    pub fn growth(&self, month: Month) -> Option<i64> {
        grown(self.people(month.next())?, self.people(month)?)
    }

    /// People by age and gender at the first moment of the chosen month.
    pub fn ages(&self) -> Option<Ages> {
        let counts = self.counts(Subject::Ages, self.choice.month)?;
        Some(Ages::of(counts.iter().filter(|count| self.includes(count.province.as_ref()))))
    }

    /// Events of one kind in a month. A move counts in its destination province.
    pub fn events(&self, event: PopulationEvent, month: Month) -> Option<u64> {
        let is_counted =
            |count: &StatisticsCount| count.event() == event && self.includes(count.province.as_ref());
        Some(sum(self.counts(self.choice.events(), month)?, is_counted))
    }

    /// Events of one kind in the last twelve months; `None` unless all twelve have been fetched.
    pub fn in_year(&self, event: PopulationEvent) -> Option<u64> {
        self.choice.year().into_iter().map(|month| self.events(event, month)).sum()
    }

    /// People who moved away in a month.
    pub fn departures(&self, month: Month) -> Option<u64> {
        let leaves = |count: &StatisticsCount| {
            count.event() == PopulationEvent::Move && self.includes(count.from_province.as_ref())
        };
        Some(sum(self.counts(self.choice.events(), month)?, leaves))
    }

    /// Arrivals minus departures in the last twelve months.
    pub fn balance(&self) -> Option<i64> {
        let departures =
            self.choice.year().into_iter().map(|month| self.departures(month)).sum::<Option<u64>>();
        Some(difference(self.in_year(PopulationEvent::Move)?, departures?))
    }

    /// Moves from or to the selected province in the last twelve months, by pair of provinces, largest first.
    pub fn flows(&self) -> Option<Vec<Flow>> {
        let months = self.choice.year().into_iter().map(|month| self.counts(self.choice.events(), month));
        let months: Vec<_> = months.collect::<Option<_>>()?;
        let mut flows: HashMap<[String; 2], u64> = HashMap::new();
        for count in months.into_iter().flatten().filter(|count| count.event() == PopulationEvent::Move) {
            let (from, to) = (count.from_province.as_ref(), count.province.as_ref());
            if self.includes(from) || self.includes(to) {
                *flows.entry([self.name(from), self.name(to)]).or_default() += count.people;
            }
        }
        let mut flows: Vec<Flow> = flows.into_iter().collect();
        flows.sort_by(|(provinces, people), (others, more)| more.cmp(people).then(provinces.cmp(others)));
        Some(flows)
    }

    /// The value of the selected measure; `None` if its data is missing or nobody lives there.
    pub fn measure(&self) -> Option<i64> {
        let people = self.people(self.choice.month).filter(|people| *people > 0)?;
        let rate = |events: i64, of: u64| i64::try_from(i128::from(events) * 10_000 / i128::from(of)).ok();
        match self.choice.measure {
            Measure::People => people.try_into().ok(),
            Measure::Growth => {
                let before = self.people(*self.choice.year().first()?).filter(|before| *before > 0)?;
                rate(difference(people, before), before)
            }
            Measure::Births => rate(self.in_year(PopulationEvent::Birth)?.try_into().ok()?, people),
            Measure::Moves => rate(self.balance()?, people),
        }
    }

    fn includes(&self, province: Option<&StatisticsProvince>) -> bool {
        let is_it =
            |unit: &Unit, of: &StatisticsProvince| of.code == unit.code && of.edition() == unit.edition;
        self.choice.province.is_none_or(|unit| province.is_some_and(|of| is_it(unit, of)))
    }

    /// The display name of a province. For some people only the current province is known; it is marked as such, because it may
    /// share its name with a former province.
    fn name(&self, province: Option<&StatisticsProvince>) -> String {
        match province {
            Some(of) if of.edition() != self.choice.edition && self.choice.edition == UnitEdition::V63 => {
                localize(m::PopulationPresentProvince { province: &of.name })
            }
            Some(of) => of.name.clone(),
            None => String::new(),
        }
    }
}

fn sum(counts: &[StatisticsCount], is_counted: impl Fn(&StatisticsCount) -> bool) -> u64 {
    counts.iter().filter(|count| is_counted(count)).map(|count| count.people).sum()
}

/// The growth from the earlier population to the later one. Loading people into an empty registry does not count as growth.
fn grown(later: u64, earlier: u64) -> Option<i64> {
    (earlier > 0).then(|| difference(later, earlier))
}

/// The later number minus the earlier one.
pub fn difference(later: u64, earlier: u64) -> i64 {
    let difference = i128::from(later) - i128::from(earlier);
    i64::try_from(difference).unwrap_or(if later > earlier { i64::MAX } else { i64::MIN })
}
