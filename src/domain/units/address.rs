//! Determines whether the administrative unit of one address contains the unit of another address. Also converts addresses
//! between the two *editions* of the list of units: the edition from before the 2025 merger of provinces, and the one from after
//! it.

use dancu_proto::registry::{Address, Person, UnitEdition};

use super::{Map, Unit, listed, padded};

/// Whether the unit of one address contains another address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coverage {
    /// It certainly does.
    Covers,
    /// It certainly does not.
    Apart,
    /// Undecidable: the record has a larger unit than the claim, a commune that was split, or a code that is not on the
    /// official list.
    Undetermined,
}

/// Whether the unit of `claimed` contains or equals that of `held`; each may be of either edition. Details are ignored.
/// Abroad, the country is the unit.
pub fn covers(claimed: &Address, held: &Address) -> Coverage {
    Map::base().covers(claimed, held)
}

/// Generates the accessors for a record's single-address fields, so that the fields are listed in only one place.
macro_rules! address_fields {
    ($($field:ident),+) => {
        /// The fields of a record with a single address. Temporary residences are a list.
        pub const ADDRESS_FIELDS: &[&str] = &[$(stringify!($field)),+];

        /// The addresses in these fields, with their names.
        pub fn addresses(person: &Person) -> impl Iterator<Item = (&'static str, &Address)> {
            let fields = [$((stringify!($field), &person.$field)),+];
            fields.into_iter().filter_map(|(name, address)| Some((name, address.as_ref()?)))
        }

        fn addresses_mut(person: &mut Person) -> impl Iterator<Item = &mut Address> {
            [$(&mut person.$field),+].into_iter().flatten()
        }
    };
}

address_fields!(
    birth_place,
    birth_registration_place,
    place_of_origin,
    permanent_residence,
    current_residence
);

/// Converts each of a person's addresses to `edition` if it maps to exactly one unit there. Other addresses stay as recorded,
/// with their `unit_edition`. `UNSPECIFIED` changes nothing.
pub fn in_edition(person: &mut Person, edition: UnitEdition) {
    Map::base().in_edition(person, edition);
}

impl Map {
    /// Like [`covers`]. It is one direction of [`Map::compare`].
    pub fn covers(&self, claimed: &Address, held: &Address) -> Coverage {
        if is_abroad(claimed) || is_abroad(held) {
            return if claimed.country == held.country { Coverage::Covers } else { Coverage::Apart };
        }
        let known = claimed.unit_edition() != UnitEdition::Unspecified && !claimed.unit_code.is_empty();
        let is_whole = claimed.former_extent == 0;
        if known
            && is_whole
            && claimed.unit_edition == held.unit_edition
            && claimed.unit_code == held.unit_code
        {
            return Coverage::Covers;
        }
        let held = self.readings(held);
        let pairs = self
            .readings(claimed)
            .into_iter()
            .flatten()
            .flat_map(|claimed| held.into_iter().flatten().map(|held| claimed.coverage_of(held)));
        pairs
            .reduce(|one, other| if one == other { one } else { Coverage::Undetermined })
            .unwrap_or(Coverage::Undetermined)
    }

    /// Like [`in_edition`]. In V34, an abolished commune becomes its successor if it has only one.
    pub fn in_edition(&self, person: &mut Person, edition: UnitEdition) {
        addresses_mut(person).for_each(|address| self.convert_address(address, edition));
        let temporary =
            person.temporary_residences.iter_mut().filter_map(|residence| residence.address.as_mut());
        temporary.for_each(|address| self.convert_address(address, edition));
    }

    fn convert_address(&self, address: &mut Address, edition: UnitEdition) {
        if edition == UnitEdition::Unspecified
            || (address.unit_edition() == edition && !self.has_amended(address))
        {
            return;
        }
        let [Some(unit), None] = self.readings(address) else { return };
        if let [only] = self.convert(unit, edition)[..] {
            address.unit_code = only.code.to_owned();
            address.unit_edition = only.edition.into();
            address.former_extent = 0;
        }
    }

    /// The units that an address's code may mean: one, none, or, for three digits of V63, a district and a province.
    pub(super) fn readings(&self, address: &Address) -> [Option<&'static Unit>; 2] {
        let (edition, code) = (address.unit_edition(), address.unit_code.as_str());
        let amended = self.former_extent(address).or_else(|| self.amended(edition, code));
        match (amended.or_else(|| listed(edition, code)), padded(edition, code)) {
            (None, province) => [province, None],
            (unit, province) => [unit, province],
        }
    }
}

/// An empty country means VN.
pub(super) fn is_abroad(address: &Address) -> bool {
    !matches!(address.country.as_str(), "" | "VN")
}
