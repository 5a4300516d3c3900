//! A [`Map`] is the built-in list of units together with a cluster's amendments. Every question about a place goes through one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use dancu_proto::registry::UnitEdition::{self, V34, V63};
use dancu_proto::registry::{Address, Amendment};
use parking_lot::Mutex;

use super::address::is_abroad;
use super::names::{NameIndex, index_by_name};
use super::{Coverage, Unit, amendments, communes};

/// The administrative units, as amended.
pub struct Map {
    /// The communes that an amendment names, by code. They take the place of the built-in ones.
    amended: BTreeMap<&'static str, &'static Unit>,
    /// What they were before a merger that kept their code.
    former_extents: Vec<&'static Unit>,
    /// The current communes that a unit overlaps, for the units of V63 and of V34 where that differs from the built-in list.
    overlaps: [BTreeMap<&'static str, Vec<&'static Unit>>; 2],
    /// The names of the amended communes.
    pub(super) names: NameIndex,
}

/// How one place relates to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Relation {
    Same,
    /// It is a part of the other one.
    Within,
    /// The other one is a part of it.
    Contains,
    /// Each may have parts outside the other.
    Overlapping,
    Different,
    /// A code is on no list.
    Unknown,
}

static BASE: Map = Map {
    amended: BTreeMap::new(),
    former_extents: Vec::new(),
    overlaps: [BTreeMap::new(), BTreeMap::new()],
    names: BTreeMap::new(),
};

/// The maps that this process has built. They are never freed, so that their units can be used like the built-in ones.
static BUILT: Mutex<Vec<(Vec<Amendment>, &'static Map)>> = Mutex::new(Vec::new());

impl Map {
    /// The built-in list alone.
    pub fn base() -> &'static Self {
        &BASE
    }

    /// The map with these amendments, in any order. One that does not fit the earlier ones has no effect.
    pub fn of<'a>(all: impl IntoIterator<Item = &'a Amendment>) -> &'static Self {
        let all = amendments::in_order(all);
        if all.is_empty() {
            return &BASE;
        }
        let mut built = BUILT.lock();
        if let Some((_, map)) = built.iter().find(|(known, _)| known.iter().eq(all.iter().copied())) {
            return map;
        }

        let map = Box::leak(Box::new(Self::with_units(amendments::units(&all).leak())));
        built.push((all.into_iter().cloned().collect(), map));
        map
    }

    fn with_units(units: &'static [Unit]) -> Self {
        let (former_extents, whole): (Vec<_>, Vec<_>) =
            units.iter().partition(|unit| unit.former_extent() != 0);
        let amended: BTreeMap<_, _> = whole.iter().map(|unit| (unit.code, *unit)).collect();
        let mut on_ground_of: BTreeMap<&str, Vec<&'static Unit>> = BTreeMap::new();
        for unit in units.iter().filter(|unit| unit.is_current()) {
            for base in unit.base_communes() {
                on_ground_of.entry(base.code).or_default().push(unit);
            }
        }

        // `bases` are the built-in communes that the unit overlaps.
        let today = |unit: &'static Unit, bases: &[&'static Unit]| {
            let mut found: Vec<&'static Unit> = Vec::new();
            for base in bases {
                match on_ground_of.get(base.code) {
                    Some(successors) => found.extend(successors.iter().filter(|it| !it.is_apart(unit))),
                    None => found.push(base),
                }
            }
            found.sort_unstable_by_key(|it| it.code);
            found.dedup_by_key(|it| it.code);
            (unit.code, found)
        };
        let former = units.iter().flat_map(Unit::base_communes).flat_map(|base| super::convert(base, V63));
        let of_v63 = former.map(|unit| today(unit, &super::convert(unit, V34))).collect();
        let of_v34 = whole.into_iter().map(|unit| today(unit, &unit.base_communes())).collect();

        let names = index_by_name(units.iter().filter(|unit| !unit.is_withdrawn()));
        Self { amended, former_extents, overlaps: [of_v63, of_v34], names }
    }

    /// Whether there are no amendments.
    pub fn is_base(&self) -> bool {
        self.amended.is_empty()
    }

    /// The commune with this code, if an amendment names it.
    pub(super) fn amended(&self, edition: UnitEdition, code: &str) -> Option<&'static Unit> {
        self.amended.get(code).copied().filter(|_| edition == V34)
    }

    /// The part of a merged commune that an address means, if it means only one.
    pub(super) fn former_extent(&self, address: &Address) -> Option<&'static Unit> {
        let key = (address.unit_edition(), address.unit_code.as_str(), address.former_extent);
        let mut all = self.former_extents.iter().take_while(|_| address.former_extent != 0);
        all.find(|unit| (unit.edition, unit.code, unit.former_extent()) == key).copied()
    }

    /// Whether an amendment names the commune of an address.
    pub(crate) fn has_amended(&self, address: &Address) -> bool {
        self.amended(address.unit_edition(), &address.unit_code).is_some()
    }

    /// The unit with this code. It may have been abolished. See [`find`](super::find).
    pub fn find(&self, edition: UnitEdition, code: &str) -> Option<&'static Unit> {
        self.amended(edition, code).or_else(|| super::find(edition, code))
    }

    /// The commune with this code in the edition V34. It may have been abolished.
    pub fn commune(&self, code: &str) -> Option<&'static Unit> {
        self.amended(V34, code).or_else(|| communes::commune(code))
    }

    /// Every unit of both editions, including abolished communes. The amended ones come last.
    pub fn all(&self) -> impl Iterator<Item = &'static Unit> {
        let unchanged = super::all().iter().filter(|unit| self.amended(unit.edition, unit.code).is_none());
        unchanged.chain(
            self.amended.values().chain(&self.former_extents).copied().filter(|unit| !unit.is_withdrawn()),
        )
    }

    /// Compares the units of two addresses, of any dates. Details are ignored.
    pub fn compare(&self, one: &Address, other: &Address) -> Relation {
        let is_listed = |it: &Address| self.find(it.unit_edition(), &it.unit_code).is_some();
        match (self.covers(other, one), self.covers(one, other)) {
            (Coverage::Covers, Coverage::Covers) => Relation::Same,
            (Coverage::Covers, _) => Relation::Within,
            (_, Coverage::Covers) => Relation::Contains,
            (Coverage::Apart, Coverage::Apart) => Relation::Different,
            _ if is_listed(one) && is_listed(other) => Relation::Overlapping,
            _ => Relation::Unknown,
        }
    }

    /// The current communes in which an address may lie. See [`communes_of`](super::communes_of).
    pub fn communes_of(&'static self, address: &Address) -> &'static [&'static Unit] {
        let overlaps = match address.unit_edition() {
            V63 => &self.overlaps[0],
            _ => &self.overlaps[1],
        };
        match overlaps.get(address.unit_code.as_str()) {
            Some(communes) if address.unit_edition() != UnitEdition::Unspecified && !is_abroad(address) => {
                communes
            }
            _ => communes::communes_of(address),
        }
    }

    /// The units under which the addresses in a commune may be recorded: itself, and the smallest others that it overlaps.
    pub fn units_in(&self, commune: &'static Unit) -> Vec<&'static Unit> {
        let others = self
            .amended
            .values()
            .copied()
            .filter(|unit| unit.code != commune.code && !unit.is_apart(commune));
        std::iter::once(commune).chain(others).chain(self.convert(commune, V63)).collect()
    }

    /// Like [`convert`](super::convert). The units of V34 are the current ones, so an abolished commune gives its successors.
    pub fn convert(&self, unit: &'static Unit, to: UnitEdition) -> Vec<&'static Unit> {
        let mut units = Vec::new();
        for base in if unit.is_amended() { unit.base_communes() } else { vec![unit] } {
            for found in super::convert(base, to) {
                match self.overlaps[1].get(found.code).filter(|_| to == V34) {
                    Some(successors) => units.extend(successors.iter().filter(|it| !it.is_apart(unit))),
                    None => units.push(found),
                }
            }
        }
        let mut seen = BTreeSet::new();
        units.retain(|it: &&Unit| seen.insert(it.code));
        units.sort_unstable_by_key(|it| it.code);
        units
    }
}

impl fmt::Debug for Map {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Map({} amended communes)", self.amended.len())
    }
}

/// Equal amendments give the same map.
impl PartialEq for Map {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Map {}
