//! Looks up administrative units by name. A name may start with the *kind* of unit, such as "phường" (ward), and may use an
//! abbreviation or an alternative spelling.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use dancu_proto::registry::MatchStrength;
use dancu_proto::registry::UnitEdition::{self, Unspecified, V34, V63};

use super::{Coverage, Map, Unit, all};
use crate::matching::strength;
use crate::text;

/// Maps each current or former name, without its kind, case and diacritics, to the units that have it and their full names.
pub(super) type NameIndex = BTreeMap<String, Vec<(&'static Unit, &'static str)>>;

static BY_NAME: LazyLock<NameIndex> = LazyLock::new(|| index_by_name(all().iter()));

pub(super) fn index_by_name(units: impl Iterator<Item = &'static Unit>) -> NameIndex {
    let mut names = NameIndex::new();
    for unit in units {
        for name in unit.names() {
            names.entry(text::folded(kind_of(name).1)).or_default().push((unit, name));
        }
    }
    names
}

/// Kinds of units, abbreviated and in full. A kind comes before any that is a prefix of it.
pub(super) const KINDS: [(&str, &str); 18] = [
    ("thành phố ", "Thành phố "),
    ("thị trấn ", "Thị trấn "),
    ("thị xã ", "Thị xã "),
    ("phường ", "Phường "),
    ("đặc khu ", "Đặc khu "),
    ("huyện ", "Huyện "),
    ("quận ", "Quận "),
    ("tỉnh ", "Tỉnh "),
    ("xã ", "Xã "),
    ("tp.", "Thành phố "),
    ("tp ", "Thành phố "),
    ("tt.", "Thị trấn "),
    ("tx.", "Thị xã "),
    ("t.", "Tỉnh "),
    ("p.", "Phường "),
    ("h.", "Huyện "),
    ("q.", "Quận "),
    ("x.", "Xã "),
];

/// Other names of provinces, folded.
const OTHER_NAMES: [(&str, &str); 11] = [
    ("daklak", "Đắk Lắk"),
    ("daknong", "Đắk Nông"),
    ("hcm", "Hồ Chí Minh"),
    ("tphcm", "Hồ Chí Minh"),
    ("saigon", "Hồ Chí Minh"),
    ("thuathienhue", "Huế"),
    ("brvt", "Bà Rịa - Vũng Tàu"),
    ("baccan", "Bắc Kạn"),
    ("daclac", "Đắk Lắk"),
    ("dacnong", "Đắk Nông"),
    ("contum", "Kon Tum"),
];

/// Finds the province with this name in an edition. If the edition is unspecified, prefers the current province, which certainly
/// contains the place because it contains the whole former province of the same name.
pub fn province(name: &str, edition: UnitEdition) -> Option<&'static Unit> {
    if edition == Unspecified {
        return province(name, V34).or_else(|| province(name, V63));
    }
    let name = text::nfc_trimmed(name);
    let folded = text::folded(kind_of(&name).1);
    let other = OTHER_NAMES.iter().find(|(other, _)| *other == folded).map(|(_, name)| *name);
    let of = |unit: &Unit| unit.parent_code.is_empty() && unit.edition == edition;
    match other {
        Some(other) if fits(kind_of(&name).0, 2) => Map::base().only(other, of),
        _ => Map::base().only(&name, of),
    }
    .map(|(unit, _)| unit)
}

/// The units of an edition with this name, with or without its kind.
pub fn all_named(name: &str, edition: UnitEdition) -> Vec<&'static Unit> {
    Map::base().all_named(name, edition)
}

/// Whether `name` matches the unit name `unit`, with or without its kind. Diacritics are significant if `name` has any.
pub fn is_called(unit: &str, name: &str) -> bool {
    let ((kind, unit), (named, name)) = (kind_of(unit), kind_of(name));
    let is_same = (kind == named || kind.is_empty() || named.is_empty()) && !name.is_empty();
    is_same && likeness(name, unit) != Likeness::Other
}

/// Whether a unit lies entirely within a province. Each may be of either edition.
pub(super) fn contains(province: &Unit, unit: &Unit) -> bool {
    province.coverage_of(unit) == Coverage::Covers
}

impl Map {
    /// Like [`all_named`].
    pub fn all_named(&self, name: &str, edition: UnitEdition) -> Vec<&'static Unit> {
        let found = self.called(name, |unit| unit.edition == edition);
        found.into_iter().filter(|(_, same_kind)| *same_kind).map(|(unit, _)| unit).collect()
    }

    /// The units that have or had a folded name, each with its full name.
    fn bearers<'a>(&'a self, folded: &str) -> impl Iterator<Item = (&'static Unit, &'static str)> + use<'a> {
        let built_in = BY_NAME.get(folded).into_iter().flatten();
        let unchanged = built_in.filter(|(unit, _)| self.amended(unit.edition, unit.code).is_none());
        unchanged.chain(self.names.get(folded).into_iter().flatten()).copied()
    }

    /// The only unit with this name that passes the filter `of`, and whether its kind matches. A unit whose kind matches takes
    /// precedence over the others.
    pub(super) fn only(&self, name: &str, of: impl Fn(&Unit) -> bool) -> Option<(&'static Unit, bool)> {
        let found = self.called(name, of);
        let mut same_kind = found.iter().filter(|(_, same_kind)| *same_kind);
        match (same_kind.next(), same_kind.next(), &found[..]) {
            (Some(one), None, _) => Some(*one),
            (None, _, [one]) => Some(*one),
            _ => None,
        }
    }

    /// The units with this name that pass the filter `of`, and whether the kind of each matches. A different kind must be at the
    /// same administrative level. Diacritics are significant if the name has any.
    pub(super) fn called(&self, name: &str, of: impl Fn(&Unit) -> bool) -> Vec<(&'static Unit, bool)> {
        let (kind, name) = kind_of(name);
        let is_number = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_digit());
        let name = if is_number { name.trim_start_matches('0') } else { name };
        let mut found: Vec<(&'static Unit, bool, Likeness)> = Vec::new();
        let named = self.bearers(&text::folded(name));
        for (unit, whole) in named.filter(|(unit, _)| fits(kind, unit.code.len()) && of(unit)) {
            let (own, bare) = kind_of(whole);
            let same_kind = kind.is_empty() || own.is_empty() || kind == own;
            let likeness = likeness(name, bare);
            match found.last_mut().filter(|(last, ..)| *last == unit) {
                Some((_, same, like)) => (*same, *like) = (*same || same_kind, likeness.max(*like)),
                None => found.push((unit, same_kind, likeness)),
            }
        }
        let best = found.iter().map(|(.., likeness)| *likeness).max().unwrap_or(Likeness::Other);
        found.retain(|(.., likeness)| *likeness == best && best != Likeness::Other);
        // A successor takes precedence over the abolished commune whose name it has.
        let is_succeeded = |unit: &Unit| {
            !unit.is_current()
                && found
                    .iter()
                    .any(|(other, ..)| other.is_amended() && other.is_current() && !other.is_apart(unit))
        };
        found
            .iter()
            .filter(|(unit, ..)| !is_succeeded(unit))
            .map(|(unit, same_kind, _)| (*unit, *same_kind))
            .collect()
    }

    /// The units that pass the filter `of` and whose names are closest to this one. Diacritics do not count, and the name may have one
    /// typing error for every four letters, at most two. Current units take precedence.
    pub(super) fn nearest(&self, name: &str, of: impl Fn(&Unit) -> bool) -> Vec<&'static Unit> {
        let name = text::folded(kind_of(name).1);
        let most = (name.len() / 4).min(2);
        let mut found: Vec<((usize, bool), &'static Unit)> = Vec::new();
        for known in
            BY_NAME.keys().chain(self.names.keys()).filter(|known| known.len().abs_diff(name.len()) <= most)
        {
            let errors = edit_distance(name.as_bytes(), known.as_bytes());
            if errors <= most {
                let units = self.bearers(known).map(|(unit, _)| unit).filter(|unit| of(unit));
                found.extend(units.map(|unit| ((errors, unit.edition != V34), unit)));
            }
        }
        found.sort_by_key(|(rank, unit)| (*rank, unit.code));
        found.dedup();
        let best = found.first().map(|(rank, _)| *rank);
        found.into_iter().filter(|(rank, _)| Some(*rank) == best).map(|(_, unit)| unit).collect()
    }
}

/// The Levenshtein distance.
fn edit_distance(one: &[u8], other: &[u8]) -> usize {
    let mut row: Vec<usize> = (0..=other.len()).collect();
    for (done, letter) in one.iter().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], done + 1);
        for (at, known) in other.iter().enumerate() {
            let least = (diagonal + usize::from(letter != known)).min(row[at] + 1).min(row[at + 1] + 1);
            diagonal = std::mem::replace(&mut row[at + 1], least);
        }
    }
    row[other.len()]
}

/// How similar two names are.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    Other,
    /// The text has no diacritics, and the rest is the same.
    Plain,
    Same,
}

fn likeness(name: &str, unit: &str) -> Likeness {
    match strength(name, unit) {
        MatchStrength::Unspecified => Likeness::Other,
        MatchStrength::Exact | MatchStrength::Canonical | MatchStrength::Variant => Likeness::Same,
        _ if name.is_ascii() => Likeness::Plain,
        _ => Likeness::Other,
    }
}

/// Whether a kind applies to units whose codes have this many digits. An empty kind applies to all units.
fn fits(kind: &str, digits: usize) -> bool {
    match kind {
        "" => true,
        "Tỉnh " => digits == 2,
        "Thành phố " => digits < 5,
        "Quận " | "Huyện " | "Thị xã " => digits == 3,
        _ => digits == 5,
    }
}

/// Splits a name into its leading kind, with abbreviations expanded, and the rest.
pub(super) fn kind_of(name: &str) -> (&'static str, &str) {
    let found = KINDS.iter().find(|(short, _)| begins(name, short));
    let found = found.map(|(short, kind)| (*kind, name[short.len()..].trim()));
    found.or_else(|| numbered(name)).unwrap_or(("", name.trim()))
}

/// Parses abbreviations of numbered wards and districts, such as P5 and Q1.
fn numbered(name: &str) -> Option<(&'static str, &str)> {
    let number = name.get(1..).map(str::trim).filter(|rest| !rest.is_empty())?;
    let kind = match name.as_bytes()[0].to_ascii_lowercase() {
        b'p' => "Phường ",
        b'q' => "Quận ",
        _ => return None,
    };
    number.bytes().all(|byte| byte.is_ascii_digit()).then_some((kind, number))
}

pub(super) fn begins(name: &str, short: &str) -> bool {
    name.get(..short.len()).is_some_and(|begin| begin.to_lowercase() == *short)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(unit: Option<&Unit>) -> String {
        unit.map_or_else(String::new, |unit| {
            format!("{}@{}", unit.code, if unit.edition == V63 { 63 } else { 34 })
        })
    }

    #[test]
    fn provinces_are_found_by_name() {
        for (name, edition, expected) in [
            ("Bắc Ninh", V63, "27@63"),
            ("TP. Hồ Chí Minh", V63, "79@63"),
            ("Tỉnh Bắc Ninh", V34, "24@34"),
            ("tp.hcm", V34, "79@34"),
            ("Đăk Lăk", V63, "66@63"),
            ("HÀ NỘI", Unspecified, "01@34"),
            ("Ha Noi", Unspecified, "01@34"),
            ("Bình Phước", Unspecified, "70@63"),
            ("Bà Rịa-Vũng Tàu", V63, "77@63"),
            ("Hà Nôi", V63, ""),
            ("Quận 1", V63, ""),
            ("Xã Hà Nội", V63, ""),
            ("", V63, ""),
        ] {
            assert_eq!(code(province(name, edition)), expected, "{name}");
        }
    }
}
