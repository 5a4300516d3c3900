//! Relates addresses of either edition to today's communes, which keep the register.

use std::collections::HashMap;
use std::sync::LazyLock;

use dancu_proto::registry::UnitEdition::{V34, V63};
use dancu_proto::registry::{Address, Person};

use super::address::is_abroad;
use super::{Unit, all, convert, find};

/// The digits of a commune's code.
const DIGITS: usize = 5;

/// The V34 communes that a unit overlaps, by the unit's code.
type Overlaps = HashMap<&'static str, Box<[&'static Unit]>>;

/// The overlaps of the smallest units of V63 and of V34.
static OVERLAPS: LazyLock<[Overlaps; 2]> = LazyLock::new(|| {
    [V63, V34].map(|edition| {
        let communes = all().iter().filter(|unit| unit.edition == V34 && unit.code.len() == DIGITS);
        let smallest = communes.flat_map(units_in).filter(|unit| unit.edition == edition);
        smallest.map(|unit| (unit.code, convert(unit, V34).into())).collect()
    })
});

/// The commune with this code in the edition V34.
pub fn commune(code: &str) -> Option<&'static Unit> {
    find(V34, code).filter(|_| code.len() == DIGITS)
}

/// Whether a commune of V34 has this code, or an amendment can give it to one.
pub(crate) fn may_be_commune(code: &str) -> bool {
    commune(code).is_some() || super::former::numbered_in(code).is_some()
}

/// The communes in which an address may lie: one, or several if it is in a former commune that was divided. An address that names
/// only a province or a district has none, because it would otherwise be in reach of hundreds of communes.
pub fn communes_of(address: &Address) -> &'static [&'static Unit] {
    let overlaps = match address.unit_edition() {
        V63 if !is_abroad(address) => &OVERLAPS[0],
        V34 if !is_abroad(address) => &OVERLAPS[1],
        _ => return &[],
    };
    overlaps.get(address.unit_code.as_str()).map_or(&[], |communes| communes)
}

/// The units whose addresses may lie in a commune: the commune itself, and the smallest former units that it overlaps.
pub fn units_in(commune: &'static Unit) -> impl Iterator<Item = &'static Unit> {
    std::iter::once(commune).chain(convert(commune, V63))
}

/// Whether a residence is in another unit than before. A new street or date is no such move.
pub fn has_moved(before: &Person, after: &Person) -> bool {
    fn units(person: &Person) -> impl Iterator<Item = Option<(&str, i32, &str)>> {
        let stays = person.temporary_residences.iter().map(|stay| &stay.address);
        let all = [&person.permanent_residence, &person.current_residence].into_iter().chain(stays);
        all.map(|address| address.as_ref().map(|it| (&*it.country, it.unit_edition, &*it.unit_code)))
    }
    !units(before).eq(units(after))
}
