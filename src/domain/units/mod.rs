//! Viet Nam's administrative units (provinces, districts and communes), and which unit contains which. The list of units has two
//! *editions*, from before and after the merger of 2025. Each is named after its number of provinces:
//!
//! | edition | valid | provinces | districts | communes |
//! |---|---|---|---|---|
//! | V63 | until 30 June 2025 | 63 | 696 | 10,035 |
//! | V34 | from 1 July 2025 | 34 | none | 3,321 |
//!
//! A code has two digits for a province, three for a district, and five for a commune.
//!
//! Every V63 province became part of one V34 province. Of the V63 communes, 442 were each split among two to five V34 communes.
//! Five V63 districts, all islands, had no communes. Each of them became a V34 commune.
//!
//! # Parts
//!
//! Both editions divide the same territory. A *part* is the area that one V63 commune and one V34 commune have in common. There
//! are 10,571 parts. Every unit of either edition is a set of parts, so conversion and containment are set operations:
//!
//! * `convert(unit, to)` returns the units of edition `to` that contain the parts of `unit`.
//! * `covers(claimed, held)` tests whether `claimed`, a unit that a caller wants verified, contains `held`, the unit in a record.
//!   It returns `Covers` if all parts of `held` are in `claimed`, `Apart` if none is, and `Undetermined` if only some are. The
//!   last case occurs if `held` is larger than `claimed`, or if `held` is a commune that was split.
//!
//! Each edition numbers the parts in the order of its own hierarchy. In the numbering of its own edition, a unit's parts
//! therefore form a contiguous range. In the other edition's numbering, they are stored as a sorted list. Comparing two units
//! only compares numbers with the bounds of a range, and does not allocate.
//!
//! # Codes
//!
//! A code is only meaningful with its edition. The codes 15, 24, 44, 52, 80, 82 and 91 denote different provinces in V63 and
//! V34, and nearly all 3,321 commune codes of V34 meant a different area in V63.
//!
//! In V63, a three-digit code can denote a district, or a province whose code is padded with a leading zero, as it is in a
//! personal id. For 42 of the 63 provinces, the padded code is also the code of a district: 024 is both the city of Hà Giang (a
//! district) and the province of Bắc Giang. For such an ambiguous code, [`find`] returns the district. A record may have meant
//! either unit, so [`covers`] and [`in_edition`] give only results that hold for both. To specify a province unambiguously, use
//! two digits.
//!
//! A code may be missing from its edition's list because the unit was abolished earlier. Comparing such a code with itself gives
//! `Covers`, and with any other code `Undetermined`. [`covers_former`] can infer the province of most former communes.
//!
//! # Reliability of the table
//!
//! The names, codes and hierarchy come from the official lists and are complete. The mapping from V63 communes to V34 communes
//! comes from a public project, which extracted it from the state map publisher's website about the merger (see SOURCES.md in
//! src/domain/data). The mapping has not been checked against the legal resolutions that enacted the merger. The source confused
//! some communes that have the same name, so 31 wrong parts were removed from the mapping. Tests show that it is consistent:
//!
//! * Each V63 commune maps to communes of the V34 province that its own province was merged into.
//! * Every commune of both editions has at least one part.
//! * If a V34 commune took over the code of a V63 commune, the two overlap.
//! * No V34 commune spans two V63 provinces.
//!
//! The mapping was also compared, by commune name, with a second, independent public list:
//!
//! * The two sources agree on 9,799 of the 10,016 V63 communes that were compared. For another 201, the second list gives fewer
//!   V34 communes than the mapping does.
//! * The mapping assigns 9,569 of the compared communes to a single V34 commune. For 12 of these, the second list gives an
//!   additional V34 commune, and for one it gives a different V34 commune.
//!
//! The second list thus confirms nearly all `Covers` and `Apart` results, and none of the others is known to be wrong.
//! `Undetermined` may be returned more often than necessary.
//!
//! # Amendments
//!
//! Operators record later renamings, mergers and splits as *amendments*. A [`Map`] is the built-in list with a cluster's
//! amendments, and the free functions of this module use the built-in list alone. A code never loses territory: a merged commune
//! may keep the code of a predecessor, but the parts of a divided one get new codes. So every recorded address stays true.
//!
//! # Deliberately absent
//!
//! * The size of a part, and which houses are in it. An address in a commune that was split stays undetermined.
//! * Names of units abolished before 30 June 2025.
//! * Changes of provinces since 1 July 2025. The built-in list has no boundary changes of communes either, only the new names and
//!   kinds (such as rural commune or ward) in `renamed34.csv`.
//! * Province and district boundaries that moved before 2025. V63 is the list as of its last day.

mod address;
mod amendments;
mod communes;
mod former;
mod ground;
mod map;
#[cfg(test)]
pub(crate) mod map_tests;
mod named;
mod names;
mod table;
mod territory;
#[cfg(test)]
mod tests;

use std::ops::Range;

pub use address::{ADDRESS_FIELDS, Coverage, addresses, covers, in_edition};
pub(crate) use amendments::{check as check_amendments, check_form as check_amendment_form};
pub(crate) use communes::may_be_commune;
#[doc(hidden)]
pub use communes::{commune, communes_of, has_moved, units_in};
pub use former::covers_former;
#[doc(hidden)]
pub use map::{Map, Relation};
pub use named::{Named, Written, addressed, named, resembling, without};
// `bearing` is the released name.
pub use names::{all_named, all_named as bearing, is_called};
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
    /// The territory of a commune that an amendment names. Such a commune has no parts.
    ground: Option<Box<ground::Ground>>,
}

/// A name that a unit no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FormerName {
    pub name: &'static str,
    /// The date on which the next name took effect, such as 2026-04-30.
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
            former_extent: unit.former_extent(),
        }
    }
}

impl Unit {
    /// Its name and the ones that it had before.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.name).chain(self.former_names.iter().map(|former| former.name))
    }

    /// Whether this unit and another one do not overlap. Each may be of either edition.
    pub fn is_apart(&self, other: &Self) -> bool {
        self.coverage_of(other) == Coverage::Apart
    }

    fn is_province(&self) -> bool {
        self.parent_code.is_empty()
    }

    /// Whether this unit contains another one; each may be of either edition.
    fn coverage_of(&self, held: &Unit) -> Coverage {
        match (&self.ground, &held.ground) {
            (None, None) => {}
            (Some(_), Some(_)) if std::ptr::eq(self, held) => return Coverage::Covers,
            (Some(ground), _) => return ground.coverage_of(held),
            (None, Some(ground)) => return ground.coverage_by(self),
        }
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

/// The units of edition `to` that overlap `unit`, sorted by code. They are provinces if `unit` is a province, and otherwise the
/// smallest units. If `unit` already belongs to that edition, returns only `unit`.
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
