//! Bit sets of protobuf enum values. For example, such a set can select some of the fields of a record.

use std::marker::PhantomData;

use dancu_proto::json;
use dancu_proto::registry::{Person, PersonField};

/// The name of the field of `Person` that has no `PersonField` of its own, because it belongs to the permanent residence.
pub const RESIDENCE_SINCE: &str = "permanent_residence_since";
/// The protobuf number of [`RESIDENCE_SINCE`].
pub(crate) const RESIDENCE_SINCE_NUMBER: u32 = 35;
/// The protobuf number of `Person.provenance`.
pub(crate) const PROVENANCE_NUMBER: u32 = 32;
/// The protobuf number of `Person.unconfirmed_provinces`, which qualifies the temporary residences.
const UNCONFIRMED_PROVINCES_NUMBER: u32 = 37;
/// The protobuf number of `Person.registering_unit`, which stands in for a permanent residence.
const REGISTERING_UNIT_NUMBER: u32 = 38;

/// The number under which the field of `Person` with this number is selected and permitted.
pub fn of_number(number: u32) -> u32 {
    match number {
        RESIDENCE_SINCE_NUMBER | REGISTERING_UNIT_NUMBER => PersonField::PermanentResidence as u32,
        UNCONFIRMED_PROVINCES_NUMBER => PersonField::TemporaryResidences as u32,
        _ => number,
    }
}

/// The field to which a path in an update mask belongs; `None` for metadata and unknown paths.
pub fn of_path(path: &str) -> Option<PersonField> {
    if path == RESIDENCE_SINCE {
        return Some(PersonField::PermanentResidence);
    }
    json::named(path.split_once('.').map_or(path, |(field, _part)| field))
}

/// A set of enum values, indexed by their protobuf numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Set<E>(u64, PhantomData<E>);

/// A set of fields of `Person`.
pub type Fields = Set<PersonField>;

impl<E> Set<E> {
    /// Every value. For fields: the whole record.
    pub const ALL: Self = Self(u64::MAX, PhantomData);

    /// The empty set.
    pub const NONE: Self = Self(0, PhantomData);

    pub(crate) const fn of_numbers(numbers: &[u32]) -> Self {
        let (mut set, mut i) = (0, 0);
        while i < numbers.len() {
            set |= 1 << numbers[i];
            i += 1;
        }
        Self(set, PhantomData)
    }

    /// The values that are in either set.
    #[must_use]
    pub fn union(self, others: Self) -> Self {
        Self(self.0 | others.0, PhantomData)
    }

    /// The values that are in both sets.
    #[must_use]
    pub fn intersection(self, others: Self) -> Self {
        Self(self.0 & others.0, PhantomData)
    }

    /// Whether the set contains the value with this number. Numbers unknown to this build are only in [`Set::ALL`].
    pub fn contains_number(self, number: impl Into<i64>) -> bool {
        let number = number.into();
        self.0 == u64::MAX || ((0..64).contains(&number) && self.0 >> number & 1 == 1)
    }

    /// The released name of [`Set::union`].
    #[must_use]
    #[deprecated = "use `union`"]
    pub fn and(self, others: Self) -> Self {
        self.union(others)
    }

    /// The released name of [`Set::intersection`].
    #[must_use]
    #[deprecated = "use `intersection`"]
    pub fn only(self, others: Self) -> Self {
        self.intersection(others)
    }

    /// The released name of [`Set::contains_number`].
    #[deprecated = "use `contains_number`"]
    pub fn contain(self, number: impl Into<i64>) -> bool {
        self.contains_number(number)
    }

    /// The set as a bit mask, with one bit for each value.
    pub fn bits(self) -> u64 {
        self.0
    }
}

impl<E: Into<i32>> Set<E> {
    /// This set and one more value.
    #[must_use]
    pub fn with(self, value: E) -> Self {
        let number: i32 = value.into();
        Self(self.0 | 1 << number, PhantomData)
    }

    /// This set without a value.
    #[must_use]
    pub fn without(self, value: E) -> Self {
        let number: i32 = value.into();
        Self(self.0 & !(1 << number), PhantomData)
    }

    /// Whether the set contains a value.
    pub fn has(self, value: E) -> bool {
        self.contains_number(value.into())
    }
}

impl<E: Into<i32>> FromIterator<E> for Set<E> {
    fn from_iter<I: IntoIterator<Item = E>>(values: I) -> Self {
        values.into_iter().fold(Self::NONE, Self::with)
    }
}

impl Fields {
    /// The protobuf numbers of the fields in which a record differs from an earlier one; all of them if there is none.
    pub(crate) fn changed(before: Option<&Person>, after: &Person) -> Self {
        let Some(before) = before else { return Self::ALL };
        let numbers = (1..u64::BITS).filter(|number| before.differs_in_field(*number, after));
        Self(numbers.fold(0, |set, number| set | 1 << number), PhantomData)
    }

    /// The fields that identify a record: uid, revision, personal ids and status. They include its protections, which every
    /// read must honor.
    pub const IDENTITY: Self = Self::of_numbers(&[
        1, // uid
        2, // record_revision
        PersonField::PersonalId as u32,
        PersonField::CancelledPersonalIds as u32,
        33, // person_status
        34, // merged_into
        36, // protections
    ]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn set_contains_only_added_fields() {
        let set = Fields::IDENTITY.with(PersonField::Gender);
        let contained: Vec<u32> = (0..100).filter(|&number| set.contains_number(number)).collect();
        assert_eq!(contained, [1, 2, 5, 6, 8, 33, 34, 36]);
        assert!((0..100).all(|number| Fields::ALL.contains_number(number)));
    }
}
