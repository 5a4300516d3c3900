//! Finds the administrative unit in a free-text address, such as "Số 12, phường Hoàn Kiếm, Hà Nội".
//!
//! The address is parsed from its end, and is expected to have its components in this order: other text such as the house and
//! street, the commune, the district (only in addresses from before July 2025), the province, and the country.
//!
//! A name may start with the *kind* of unit, such as "phường" (ward) or "xã" (rural commune).
//!
//! * If a name matches both a current commune and a commune from before July 2025, the current commune is chosen. The exception
//!   is an address that also includes the former commune's district.
//! * A name without its kind, after other text, is ambiguous if both a commune and a former district have it.
//! * If a commune's name is unique in its province, the address may call it either a ward or a rural commune. Rural communes are
//!   sometimes reclassified as wards, and existing addresses keep the old kind.
//! * If a name matches several units, the result is the larger unit that contains them all, such as their province. The ambiguous
//!   name is then returned as unparsed text, together with the house and street.

use dancu_proto::registry::UnitEdition::{self, Unspecified, V34, V63};

use super::names::{KINDS, begins, contains, is_called, kind_of, province};
use super::{Map, Unit};
use crate::text;

/// The maximum number of words in a province's name.
const PROVINCE_WORDS: usize = 5;

/// When an address was written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Written {
    /// Now. The address uses current names, with or without their kind.
    Now,
    /// At an unknown time, as in an imported list. A name without its kind may also be a street, or a district from before July
    /// 2025.
    Once,
}

/// The unit found in an address.
#[derive(Debug, PartialEq, Eq)]
pub struct Named {
    /// The smallest unit that the address identifies unambiguously.
    pub unit: &'static Unit,
    /// The text before the unit names: house, street, hamlet, and any names that match no unit.
    pub rest: String,
}

impl Named {
    /// Whether the address has more than a province or district, but contains no known commune.
    pub fn is_coarse(&self) -> bool {
        self.unit.code.len() < 5 && !self.rest.is_empty()
    }

    /// Whether `rest` ends with what looks like the name of a unit, because it starts with a kind.
    pub fn leaves_a_unit(&self) -> bool {
        let last = parts(&self.rest, SplitAt::Commas).pop();
        last.is_some_and(|(_, name)| !kind_of(name).0.is_empty())
    }
}

/// Finds the unit in an address, restricted to `edition` if that is specified.
pub fn named(text: &str, edition: UnitEdition, written: Written) -> Option<Named> {
    Map::base().named(text, edition, written)
}

/// Finds the unit in an address that is being entered now, such as `Số 12, phường Hoàn Kiếm, Hà Nội`.
///
/// # Errors
/// The candidate units if the name is ambiguous, or an empty list if it is unknown.
pub fn addressed(text: &str, edition: UnitEdition) -> Result<Named, Vec<&'static Unit>> {
    Map::base().addressed(text, edition)
}

/// The communes that an address may mean if it misspells the name of its commune.
pub fn resembling(text: &str) -> Vec<&'static Unit> {
    Map::base().resembling(text)
}

impl Map {
    /// Finds the unit in an address, restricted to `edition` if that is specified.
    pub fn named(&self, text: &str, edition: UnitEdition, written: Written) -> Option<Named> {
        let text = text::nfc_trimmed(text);
        let text = text.trim_end_matches(['.', ' ']);
        let mut best: Option<Named> = None;
        // Some addresses have hyphens or nothing instead of commas, but names have hyphens too.
        for way in [SplitAt::Commas, SplitAt::Hyphens, SplitAt::Kinds, SplitAt::Province] {
            let found = in_parts(self, text, parts(text, way), edition, written);
            let Some(found) = found.filter(|found| way != SplitAt::Province || found.unit.code.len() == 5)
            else {
                continue;
            };
            if best.as_ref().is_none_or(|best| best.unit.code.len() < found.unit.code.len()) {
                best = Some(found);
            }
            if best.as_ref().is_some_and(|best| best.unit.code.len() == 5) {
                break;
            }
        }
        best
    }

    /// Finds the unit in an address that is being entered now, such as `Số 12, phường Hoàn Kiếm, Hà Nội`. The search is restricted to
    /// `edition` if that is specified.
    ///
    /// # Errors
    /// The candidate units if the name is ambiguous, or an empty list if it is unknown.
    pub fn addressed(&self, text: &str, edition: UnitEdition) -> Result<Named, Vec<&'static Unit>> {
        // Digits alone are a unit code without its edition, not the name of a numbered district.
        if text.trim().bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(Vec::new());
        }
        let found = self.named(text, edition, Written::Now);
        let (name, province) = match found {
            // If only the province was found and text precedes it, then the commune's name was not recognized.
            Some(found) if found.unit.code.len() > 2 || found.rest.is_empty() => return Ok(found),
            Some(found) => (found.rest, Some(found.unit)),
            None => (text.to_owned(), None),
        };
        let name = name.rsplit(',').next().unwrap_or_default().trim();
        Err(self.candidates(name, province, edition))
    }

    /// The units that an ambiguous name may mean; empty if the name is unknown.
    fn candidates(&self, name: &str, province: Option<&Unit>, edition: UnitEdition) -> Vec<&'static Unit> {
        let [mut current, former] = [V34, V63].map(|edition| {
            let mut units = self.all_named(name, edition);
            units.retain(|unit| province.is_none_or(|province| contains(province, unit)));
            units
        });

        let districts = former.iter().copied().filter(|unit| unit.code.len() == 3);
        match edition {
            V63 => current.clear(),
            _ if current.is_empty() => {}
            V34 => current.extend(districts.flat_map(|district| self.convert(district, V34))),
            Unspecified => current.extend(districts),
        }
        current.sort_by_key(|unit| (unit.edition != V34, unit.code));
        current.dedup();

        let former = if edition == V34 { Vec::new() } else { former };
        [current, former].into_iter().find(|units| units.len() > 1).unwrap_or_default()
    }

    /// The communes that an address may mean if it misspells the name of its commune. If the address has a province, they are in that
    /// province.
    pub fn resembling(&self, text: &str) -> Vec<&'static Unit> {
        let (rest, around) = match self.named(text, Unspecified, Written::Now) {
            Some(found) => (found.rest, Some(found.unit)),
            None => (text::nfc_trimmed(text).to_string(), None),
        };
        let name = parts(&rest, SplitAt::Kinds).pop().map_or("", |(_, name)| name);
        self.nearest(name, |unit| unit.code.len() == 5 && around.is_none_or(|around| !around.is_apart(unit)))
    }
}

/// Strips the names of this unit and of its enclosing units from the end of an address.
pub fn without(text: &str, unit: &Unit) -> String {
    let text = text::nfc_trimmed(text);
    let mut end = text.len();
    let is_around = |part: &str| {
        is_country(part)
            || [V34, V63]
                .into_iter()
                .filter_map(|edition| province(part, edition))
                .any(|it| contains(it, unit))
            || Map::base().only(part, |it| it.code.len() == 3 && !it.is_apart(unit)).is_some()
    };
    for (begin, part) in parts(&text, SplitAt::Commas).into_iter().rev() {
        let part = part.trim_end_matches('.');
        let is_it = unit.names().any(|name| is_called(name, part));
        if is_it || is_around(part) {
            end = begin;
        }
        // A hamlet may have the name of its commune.
        if is_it || end != begin {
            break;
        }
    }
    before(&text, end)
}

/// The ways to split an address into unit names. Each also includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SplitAt {
    Commas,
    /// Also by hyphens between spaces.
    Hyphens,
    /// Also before a kind: "ấp 1 xã Suối Đá tỉnh Đồng Nai".
    Kinds,
    /// Also before the name of a province at the end: "phường Bạch Mai Hà Nội".
    Province,
}

/// Splits an address into parts, each with its byte offset.
fn parts(text: &str, way: SplitAt) -> Vec<(usize, &str)> {
    let mut parts = Vec::new();
    let mut add = |begin: usize, end: usize| {
        let part = text[begin..end].trim_start();
        if !part.trim_end().is_empty() {
            parts.push((end - part.len(), part.trim_end()));
        }
    };
    let (mut begin, mut at) = (0, 0);
    while let Some(c) = text[at..].chars().next() {
        let here = &text[at..];
        let dash = || [" - ", " – "].into_iter().find(|dash| here.starts_with(dash));
        let kind = || KINDS.iter().find(|(short, _)| begins(&here[1..], short));
        if matches!(c, ',' | ';' | '\n') {
            add(begin, at);
            begin = at + 1;
        } else if c == ' '
            && way >= SplitAt::Hyphens
            && let Some(dash) = dash()
            && !is_province_at(&text[begin..])
        {
            add(begin, at);
            (begin, at) = (at + dash.len(), at + dash.len());
            continue;
        } else if c == ' '
            && way >= SplitAt::Kinds
            && let Some((short, _)) = kind()
        {
            add(begin, at);
            // Skip the whole kind, because "thị xã" contains the kind "xã".
            (begin, at) = (at + 1, at + 1 + short.len());
            continue;
        }
        at += c.len_utf8();
    }
    add(begin, text.len());
    if way == SplitAt::Province {
        split_off_province(&mut parts);
    }
    parts
}

/// Whether a text has only a province before its first comma. The name "Bà Rịa - Vũng Tàu" has a hyphen.
fn is_province_at(text: &str) -> bool {
    text.split([',', ';', '\n']).next().is_some_and(|part| province(part.trim(), Unspecified).is_some())
}

/// Splits the last part before a trailing province name.
fn split_off_province(parts: &mut Vec<(usize, &str)>) {
    let Some((begin, last)) = parts.last().copied() else { return };
    let spaces = last.rmatch_indices(' ').take(PROVINCE_WORDS).map(|(at, _)| at);
    let found = spaces.filter(|at| province(&last[at + 1..], Unspecified).is_some()).last();
    if let Some(at) = found {
        parts.pop();
        parts.extend([(begin, last[..at].trim_end()), (begin + at + 1, &last[at + 1..])]);
    }
}

fn is_country(part: &str) -> bool {
    matches!(text::folded(part).as_str(), "vietnam" | "vn")
}

/// The text up to a position, without separators at its end.
fn before(text: &str, end: usize) -> String {
    text[..end].trim_end_matches(|c: char| c.is_whitespace() || ",;-–".contains(c)).to_owned()
}

fn in_parts(
    map: &Map,
    text: &str,
    mut parts: Vec<(usize, &str)>,
    edition: UnitEdition,
    written: Written,
) -> Option<Named> {
    parts.pop_if(|(_, last)| is_country(last));
    let names: Vec<&str> = parts.iter().map(|(_, part)| *part).collect();
    let is_asked = |unit: &&Unit| edition == Unspecified || unit.edition == edition;
    let (last, above) = names.split_last()?;
    let provinces: Vec<_> = [V34, V63].into_iter().filter_map(|edition| province(last, edition)).collect();
    let smallest = |provinces: &[&'static Unit], names: &[&str]| {
        let within = SearchScope { map, provinces, edition, written };
        within.smallest(names)
    };
    let (unit, taken) = match provinces.iter().copied().find(is_asked) {
        Some(province) => match smallest(&provinces, above) {
            Some((unit, taken)) => (unit, taken + 1),
            None => (province, 1),
        },
        // The province exists only in the other edition, so it identifies no unit in the requested one.
        None if !provinces.is_empty() => return None,
        None => smallest(&[], &names)?,
    };
    Some(Named { unit, rest: before(text, parts[parts.len() - taken].0) })
}

/// The scope of a name lookup. If the address has no province, `provinces` is empty and a name must be unique nationwide.
struct SearchScope<'a> {
    map: &'a Map,
    provinces: &'a [&'static Unit],
    edition: UnitEdition,
    written: Written,
}

impl SearchScope<'_> {
    /// Returns the smallest unit that the trailing names identify, and the number of names consumed.
    fn smallest(&self, names: &[&str]) -> Option<(&'static Unit, usize)> {
        let (last, above) = names.split_last()?;
        let has_kind = |name: &str| !kind_of(name).0.is_empty();
        // A name that has no kind and follows other parts may be a street.
        let is_unit = |name: &str, above: &[&str]| {
            has_kind(name) || self.written == Written::Now || (above.is_empty() && !self.provinces.is_empty())
        };
        let district = self.district(last);
        if let (Some(district), Some((name, above))) = (district, above.split_last())
            && is_unit(name, above)
            && let Some(commune) = self.in_district(name, district)
        {
            return Some((commune, 2));
        }
        let commune = match district {
            Some(district) if has_kind(last) => return Some((district, 1)),
            // Ambiguous: a current commune may have the name of its former district.
            Some(_) if self.written == Written::Once => return None,
            None if !is_unit(last, above) => return None,
            _ => self.commune(last),
        };
        // A card says "commune, district, province", and its commune may have been abolished.
        if !above.is_empty() && commune.is_some_and(|commune| self.may_mean_district(last, commune)) {
            return None;
        }
        commune.or(district).map(|unit| (unit, 1))
    }

    /// Whether the name of a commune is also that of a former district which reaches beyond it.
    fn may_mean_district(&self, name: &str, commune: &Unit) -> bool {
        let districts = self.map.called(name, |unit| unit.code.len() == 3 && self.holds(unit, true));
        districts.into_iter().any(|(district, _)| !contains(commune, district))
    }

    fn is_asked(&self, unit: &Unit) -> bool {
        self.edition == Unspecified || unit.edition == self.edition
    }

    fn district(&self, name: &str) -> Option<&'static Unit> {
        let of = |by_ground: bool| {
            self.map
                .only(name, |unit| unit.code.len() == 3 && self.is_asked(unit) && self.holds(unit, by_ground))
        };
        of(false).or_else(|| of(true)).map(|(unit, _)| unit)
    }

    /// Finds a commune by name within a district. Some addresses combine a current commune with its former district.
    fn in_district(&self, name: &str, district: &'static Unit) -> Option<&'static Unit> {
        let before =
            self.map.only(name, |unit| unit.edition == district.edition && unit.parent_code == district.code);
        let now = || {
            self.map.only(name, |unit| {
                let overlaps = || !district.is_apart(unit);
                unit.edition == V34 && self.is_asked(unit) && unit.code.len() == 5 && overlaps()
            })
        };
        before.or_else(now).map(|(unit, _)| unit)
    }

    fn commune(&self, name: &str) -> Option<&'static Unit> {
        let of = |edition: UnitEdition, by_ground: bool| {
            let is_here =
                |unit: &Unit| unit.code.len() == 5 && unit.edition == edition && self.holds(unit, by_ground);
            if self.edition == Unspecified || self.edition == edition {
                self.map.only(name, is_here)
            } else {
                None
            }
        };
        let was_a_town = kind_of(name).0 == "Thị trấn ";
        match (of(V34, false), of(V63, false)) {
            (Some((_, false)), Some((before, true))) if was_a_town => Some(before),
            // Ambiguous: either the current commune changed its kind, or the address means a different, former commune.
            (Some((now, false)), Some((before, true))) if now.is_apart(before) => None,
            (Some((now, _)), _) if self.is_certain(name, now) => Some(now),
            (Some(_), _) => None,
            (None, Some((before, _))) => Some(before),
            // Try a current commune in a former province, or the reverse.
            (None, None) if !self.provinces.is_empty() => {
                of(V34, true).or_else(|| of(V63, true)).map(|(unit, _)| unit)
            }
            (None, None) => None,
        }
    }

    /// Whether the name certainly means the current commune `now`. In an old address without a province, it could mean any former
    /// commune with the same name.
    fn is_certain(&self, name: &str, now: &Unit) -> bool {
        !self.provinces.is_empty()
            || self.written == Written::Now
            || self
                .map
                .called(name, |unit| unit.edition == V63 && unit.code.len() == 5)
                .into_iter()
                .all(|(before, _)| !now.is_apart(before))
    }

    /// Whether a unit is in one of the provinces. With `by_ground`, containment is geographic and works across editions.
    /// Otherwise the province must belong to the unit's own edition.
    fn holds(&self, unit: &Unit, by_ground: bool) -> bool {
        let around = |province: &&Unit| {
            if by_ground { contains(province, unit) } else { is_in(unit, province) }
        };
        self.provinces.is_empty() || self.provinces.iter().any(around)
    }
}

fn is_in(unit: &Unit, province: &Unit) -> bool {
    unit.edition == province.edition && unit.province_code == province.code
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::all;

    fn code(unit: Option<&Unit>) -> String {
        unit.map_or_else(String::new, |unit| {
            format!("{}@{}", unit.code, if unit.edition == V63 { 63 } else { 34 })
        })
    }

    fn found(text: &str, edition: UnitEdition, written: Written) -> (String, String) {
        let found = named(text, edition, written);
        (code(found.as_ref().map(|found| found.unit)), found.map(|found| found.rest).unwrap_or_default())
    }

    #[test]
    fn lists_name_the_smallest_unit_that_is_certain() {
        for (text, expected, rest) in [
            ("Số 151, tổ 30, Phường Bạch Mai, Hà Nội", "00292@34", "Số 151, tổ 30"),
            ("Số 5, Phường Phúc Xá, Quận Ba Đình, Hà Nội", "00001@63", "Số 5"),
            ("Số 5, P. Phúc Xá, Q. Ba Đình, TP Hà Nội", "00001@63", "Số 5"),
            ("Phúc Xá, Ba Đình, Hà Nội", "00001@63", ""),
            ("Số 1,  ngõ 2, Phường Hoàn Kiếm, Hà Nội, Việt Nam", "00070@34", "Số 1,  ngõ 2"),
            ("Phường Giảng Võ, Hà Nội", "00025@34", ""),
            ("Phường Hoàn Kiếm - TP. Hà Nội.", "00070@34", ""),
            ("Số 151 phường Bạch Mai Hà Nội", "00292@34", "Số 151"),
            ("Phường Bạch Mai, Quận Hai Bà Trưng, Hà Nội", "00292@63", ""),
            // A current commune with its former district.
            ("Phường Hồng Hà, Quận Hoàn Kiếm, Hà Nội", "00097@34", ""),
            // The name of a street, or of an unknown commune.
            ("Số 5, Đội Cấn, Quận Ba Đình, Hà Nội", "001@63", "Số 5, Đội Cấn"),
            ("Số 5, Ba Đình, Hà Nội", "01@34", "Số 5, Ba Đình"),
            ("Tổ 2, KP Suối Đá, Phường Suối Đá, Tỉnh Đồng Nai", "75@34", "Tổ 2, KP Suối Đá, Phường Suối Đá"),
            ("ấp 1 xã Suối Đá tỉnh Đồng Nai", "75@34", "ấp 1 xã Suối Đá"),
            ("Số 5 đường Hà Nội", "", ""),
            ("Tổ 2, KP Suối Đá", "", ""),
            ("Số 2, Phường Hoàn Kiếm", "00070@34", "Số 2"),
            // Many communes have had this name.
            ("Xã Tân Tiến", "", ""),
            ("Bắc Ninh", "24@34", ""),
            ("", "", ""),
        ] {
            assert_eq!(found(text, Unspecified, Written::Once), (expected.into(), rest.into()), "{text}");
        }
        let before = found("Phường Bạch Mai, Hà Nội", V63, Written::Once);
        assert_eq!(before, ("00292@63".into(), String::new()));
    }

    #[test]
    fn either_kind_of_a_commune_is_understood() {
        for (text, expected) in [
            // Wards since 2026.
            ("phường Long Thành, Đồng Nai", "26368@34"),
            ("xã Long Thành, Đồng Nai", "26368@34"),
            ("Phường Kép, Bắc Ninh", "07399@34"),
            ("Thị trấn Long Thành, Đồng Nai", "26368@63"),
            // A commune of which no change is known.
            ("Phường Hoàn Kiếm, Hà Nội", "00070@34"),
            ("Xã Hoàn Kiếm, Hà Nội", "00070@34"),
            ("Quận Long Thành, Đồng Nai", "740@63"),
        ] {
            for written in [Written::Now, Written::Once] {
                assert_eq!(found(text, Unspecified, written).0, expected, "{text}");
            }
        }
    }

    #[test]
    fn names_of_a_known_unit_are_taken_off() {
        let hoan_kiem = super::super::find(V34, "00070").unwrap();
        for (text, rest) in [
            ("Số 1, Phường Hoàn Kiếm, Hà Nội", "Số 1"),
            ("Số 1, P. Hoàn Kiếm", "Số 1"),
            ("Số 1, phố Huế, Quận Hoàn Kiếm, Hà Nội, Việt Nam", "Số 1, phố Huế"),
            ("Số 1, ngõ \"2\"", "Số 1, ngõ \"2\""),
            ("Số 1, Phường Bạch Mai, Hà Nội", "Số 1, Phường Bạch Mai"),
        ] {
            assert_eq!(without(text, hoan_kiem), rest, "{text}");
        }
    }

    #[test]
    fn current_address_gives_one_unit_or_the_candidates() {
        let found = |text: &str, edition| match addressed(text, edition) {
            Ok(found) => (vec![code(Some(found.unit))], found.rest),
            Err(units) => (units.into_iter().map(|unit| code(Some(unit))).collect(), String::new()),
        };
        let one = |code: &str, rest: &str| (vec![code.to_owned()], rest.to_owned());
        assert_eq!(found("Hoan Kiem, Ha Noi", Unspecified), one("00070@34", ""));
        assert_eq!(found("Số 12, P. Hoàn Kiếm, TP Hà Nội", Unspecified), one("00070@34", "Số 12"));
        assert_eq!(found("Bắc Giang", V63), one("24@63", ""));
        for unknown in
            ["", ",", "01", "Số 5, Hà Nội", "phường Hoàn Kiếmm, Hà Nội", "xã Tân Tiến, Hà Nội, Lào"]
        {
            assert_eq!(found(unknown, Unspecified).0.len(), 0, "{unknown}");
        }
        // Several in the country, and several in one province before July 2025.
        let (of_today, _) = found("xã Tân Tiến", Unspecified);
        assert!(of_today.len() > 1 && of_today.iter().all(|unit| unit.ends_with("@34")), "{of_today:?}");
        let (before, _) = found("xã Tân Tiến", V63);
        assert!(
            before.len() > of_today.len() && before.iter().all(|unit| unit.ends_with("@63")),
            "{before:?}"
        );
    }

    #[test]
    fn district_after_an_unknown_commune_is_never_read_as_a_commune() {
        for district in all().iter().filter(|unit| unit.code.len() == 3) {
            let text = format!("Khu 3, Không Có, {}, {}", kind_of(district.name).1, district.province_name);
            for edition in [Unspecified, V34, V63] {
                if let Ok(found) = addressed(&text, edition) {
                    assert!(contains(found.unit, district), "{text}: {found:?}");
                }
            }
        }

        let candidates = addressed("Khu 3, Vân Đồn, Đoan Hùng, Phú Thọ", Unspecified).unwrap_err();
        let names: Vec<_> = candidates.iter().map(|unit| unit.name).collect();
        assert_eq!(names, ["Xã Đoan Hùng", "Huyện Đoan Hùng"]);
        assert_eq!(found("Khu 3, xã Đoan Hùng, Phú Thọ", Unspecified, Written::Now).0, "07969@34");
    }

    #[test]
    fn misspelled_commune_resembles_the_right_one() {
        let codes =
            |text: &str| resembling(text).into_iter().map(|unit| code(Some(unit))).collect::<Vec<_>>();
        for text in [
            "phường Hoàn Kiếmm, Hà Nội",
            "Số 5, P. Hoàn Kiêm, TP Hà Nội",
            "Hoan Kime, Ha Noi",
            "phường Hoàn Kiếmm",
        ] {
            assert_eq!(codes(text), ["00070@34"], "{text}");
        }
        for text in ["", "nowhere", "Số 5, Hà Nội", "phường Hoàn Kiếmm, Cà Mau", &"a".repeat(10_000)]
        {
            assert_eq!(codes(text), [""; 0], "{text}");
        }
    }

    /// Every commune is found by its own name and province, and by the name that it had.
    #[test]
    fn every_current_commune_is_found() {
        for unit in all().iter().filter(|unit| unit.edition == V34 && unit.code.len() == 5) {
            for name in unit.names() {
                let text = format!("Số 1, {name}, {}", unit.province_name);
                let found = named(&text, Unspecified, Written::Once);
                assert_eq!(found, Some(Named { unit, rest: "Số 1".to_owned() }), "{text}");
            }
        }
    }

    /// Every former commune is found with its district, unless the result is a commune in another district with the same name.
    #[test]
    fn every_former_commune_is_found_with_its_district() {
        for unit in all().iter().filter(|unit| unit.edition == V63 && unit.code.len() == 5) {
            let district = super::super::find(V63, unit.parent_code).unwrap();
            let text = format!("Số 1, {}, {}, {}", unit.name, district.name, unit.province_name);
            let found = named(&text, Unspecified, Written::Once).unwrap();
            assert_eq!((found.unit, found.rest.as_str()), (unit, "Số 1"), "{text}");
        }
    }
}
