//! The administrative units in both editions, and which contains which.
//!
//! ```text
//! edition  until / from            province        district        commune
//! V63      until 30 June 2025      63, 2 digits    696, 3 digits   10,035, 5 digits
//! V34      from 1 July 2025        34, 2 digits    none            3,321, 5 digits
//! ```
//!
//! Every province of V63 became part of one province of V34. 442 communes of V63 were split over two to five communes
//! of V34. Five districts, all islands, had no communes and became one commune each.
//!
//! # Parts
//!
//! Both editions divide the same territory. A *part* is the intersection of one commune of V63 and one of V34: there
//! are 10,571. A unit of any level and edition is a set of parts, so conversion and containment are set operations:
//!
//! ```text
//! convert(unit, to)        the units of `to` that the parts of `unit` lie in
//! covers(claimed, held)    Covers        all parts of `held` are parts of `claimed`
//!                          Apart         none is
//!                          Undetermined  some are: `held` is larger than `claimed`, or a commune that was split
//! ```
//!
//! The parts are numbered twice, in the order of each edition's hierarchy, so that a unit is a range of its own edition's
//! numbers and a sorted list of the other's. Comparing two units compares the ends of ranges: it allocates nothing.
//!
//! # Codes
//!
//! A code is only meaningful with its edition. 15, 24, 44, 52, 80, 82 and 91 name different provinces in V63 and V34,
//! and nearly all 3,321 commune codes of V34 meant a different area in V63.
//!
//! In V63 three digits mean a district or, as in a personal id, a province with a leading zero. 42 of the 63 provinces
//! written like this are also the code of a district (024 is the city Hà Giang, and the province Bắc Giang). **The list
//! of units takes precedence:** [`find`] returns the district if it exists, otherwise the province. A record may have
//! meant the other one, so [`covers`] and [`in_edition`] only give results that hold for both readings. To name a
//! province unambiguously, write two digits.
//!
//! A code that is not in its edition (a unit that was abolished earlier) covers itself and is undetermined against all
//! others. [`covers_former`] knows the province of most former communes.
//!
//! # Reliability of the table
//!
//! Names, codes and hierarchy are those of the official lists, and complete. The mapping between communes comes from a
//! public project that extracted it from the state map publisher's site of the merger (SOURCES.md in src/domain/data);
//! it was not checked against the text of the resolutions. Tests show that it is consistent: the provinces agree with
//! the merger, every commune of both editions has a part, a commune of V34 overlaps the commune of V63 whose code it
//! took over, and no commune of V34 lies in two provinces of V63. 31 parts of the source were left out, because it had
//! confused communes with the same name.
//!
//! The table was compared by name with a second, independent public list. The two agree on 9,799 of 10,016 communes of
//! V63; for 201 others the second list has fewer pieces. Of 9,569 communes that this table maps to one commune of V34,
//! the second list maps 12 to another one as well, and one to a different commune. So nearly all results "covers" and
//! "apart" are confirmed by both lists, and no error is known in the rest; "undetermined" may be more frequent than
//! necessary.
//!
//! # Deliberately absent
//!
//! * The size of a part, and the houses in it: an address in a commune that was split stays undetermined.
//! * Names of units abolished before 30 June 2025, and changes of territory since 1 July 2025. A new name or kind since then is a
//!   line of `renamed34.csv`.
//! * Borders of provinces and districts that moved before 2025: V63 is the list of its last day.

mod address;
mod former;
mod named;
mod names;
mod table;
mod territory;
#[cfg(test)]
mod tests;

use std::ops::Range;

pub use address::{ADDRESS_FIELDS, Coverage, addresses, covers, in_edition};
pub use former::covers_former;
pub use named::{Named, Written, addressed, named, without};
pub use names::{bearing, is_called};
use table::TABLE;
pub use territory::Territory;

use dancu_proto::registry::UnitEdition;

/// A province, district or commune of one edition.
#[derive(PartialEq, Eq)]
pub struct Unit {
    /// 2 digits for a province, 3 for a district, 5 for a commune.
    pub code: &'static str,
    pub edition: UnitEdition,
    /// Its newest name, including the kind of unit, except for a province.
    pub name: &'static str,
    /// The names that it had before, the oldest first.
    pub former_names: Box<[FormerName]>,
    /// The code of the unit directly above it; empty for a province.
    pub parent_code: &'static str,
    /// The code of its province; for a province its own.
    pub province_code: &'static str,
    pub province_name: &'static str,
    /// Its parts, numbered in the order of its own edition.
    own: Range<u16>,
    /// Its parts, numbered in the order of the other edition; ascending, never empty.
    other: Box<[u16]>,
}

/// A name that a unit no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FormerName {
    pub name: &'static str,
    /// The first day of the next one, such as 2026-04-30.
    pub until: &'static str,
}

impl std::fmt::Debug for Unit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {} {}", self.edition.as_str_name(), self.code, self.name)
    }
}

impl From<&Unit> for dancu_proto::registry::Unit {
    fn from(unit: &Unit) -> Self {
        Self {
            code: unit.code.to_owned(),
            edition: unit.edition.into(),
            name: unit.name.to_owned(),
            parent_code: unit.parent_code.to_owned(),
            province_code: unit.province_code.to_owned(),
            province_name: unit.province_name.to_owned(),
        }
    }
}

impl Unit {
    /// Its name and the ones that it had before.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.name).chain(self.former_names.iter().map(|former| former.name))
    }

    /// Whether this unit and another one have no ground in common; each may be of either edition.
    pub fn is_apart(&self, other: &Self) -> bool {
        self.coverage_of(other) == Coverage::Apart
    }

    fn is_province(&self) -> bool {
        self.parent_code.is_empty()
    }

    /// Whether this unit contains another one; each may be of either edition.
    fn coverage_of(&self, held: &Unit) -> Coverage {
        let ground = &self.own;
        let (all, any) = if self.edition == held.edition {
            let all = ground.start <= held.own.start && held.own.end <= ground.end;
            (all, ground.start < held.own.end && held.own.start < ground.end)
        } else {
            let (before, from) = held.other.split_at(held.other.partition_point(|part| *part < ground.start));
            let within = from.partition_point(|part| *part < ground.end);
            (before.is_empty() && within == from.len(), within > 0)
        };
        match (all, any) {
            (true, _) => Coverage::Covers,
            (_, true) => Coverage::Undetermined,
            _ => Coverage::Apart,
        }
    }
}

/// The unit with this code, if the edition has it. In V63 a province may have a leading zero, as in a personal id, if
/// no district has those three digits.
pub fn find(edition: UnitEdition, code: &str) -> Option<&'static Unit> {
    listed(edition, code).or_else(|| padded(edition, code))
}

/// Every unit of both editions: V63 before V34, then by level from provinces to communes, then by code.
pub fn all() -> &'static [Unit] {
    &TABLE.units
}

/// The units of an edition that overlap this one, by code: provinces for a province, otherwise the smallest units. For
/// its own edition, the unit itself.
pub fn convert(unit: &'static Unit, to: UnitEdition) -> Vec<&'static Unit> {
    if to == unit.edition {
        return vec![unit];
    }
    let mut units: Vec<_> = TABLE.smallest(to, &unit.other).collect();
    if unit.is_province() {
        units.dedup_by_key(|unit| unit.province_code);
        units = units.iter().filter_map(|unit| listed(to, unit.province_code)).collect();
    }
    units.sort_unstable_by_key(|unit| unit.code);
    units.dedup();
    units
}

/// The unit with this code on the list of the edition.
fn listed(edition: UnitEdition, code: &str) -> Option<&'static Unit> {
    let key = table::key(edition, code);
    let place = TABLE.units.binary_search_by(|unit| unit.key().cmp(&key));
    place.ok().map(|place| &TABLE.units[place])
}

/// The province of V63 for a code with a leading zero.
fn padded(edition: UnitEdition, code: &str) -> Option<&'static Unit> {
    let code = code.strip_prefix('0').filter(|code| code.len() == 2 && edition == UnitEdition::V63)?;
    listed(edition, code)
}
