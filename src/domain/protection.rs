//! Protections, which hide the whereabouts or the past of a person at risk.
//!
//! A protection is stored in the person's record, so a read of the current record needs no other row. The *current* record decides
//! what is hidden of *every* version, because the address from before the protection is usually the one that must stay secret. For a
//! merged record, the surviving record decides. A change feed also hides what was hidden [when a version was written](Redaction::when_written).
//!
//! A [`Redaction`] is what a record's protections hide on one day. It is applied to rows as they leave storage, before any rule looks at
//! them. Verdicts, searches, provinces, households, warnings and rejections are computed from redacted rows, so they cannot depend on
//! a hidden value. Two views apply it: `command::transaction::redacted` for writes, and the node's `service::read::records` for reads.
//!
//! | kind | hidden from callers without `SEE_PROTECTED` |
//! |---|---|
//! | whereabouts | [`WHEREABOUTS`], the provenance, and the authors of all versions, which are often local offices |
//! | past | the versions before the protection, the provenance, and links to the person that relatives have lost |
//! | any in force | the parties and notes of the person's entries in the register books |
//! | any, even if it has ended | the protection itself |
//!
//! [`crate::facts::Visible`] applies a redaction to the facts.
//!
//! # Deliberately absent
//!
//! * A marker in place of hidden data. It would tell anybody who is at risk.
//! * Protection of relatives. An address that a spouse or a child shares stays visible in their records until a decision protects
//!   them too. Hiding it automatically would cut off people whom no decision names, and would tell them that a relative is protected.
//!   Only a newborn inherits a protection, and its later extensions.

use dancu_proto::registry::{FactKind, PartialDate, Person, PersonField as F, Protection, ProtectionKind};
use dancu_proto::store::PersonRow;

use crate::date::{day_in_viet_nam, surely_before};
use crate::feed::PersonChange;
use crate::fields::Fields;

/// The fields that a protection of the whereabouts hides.
pub const WHEREABOUTS: [F; 8] = [
    F::PermanentResidence,
    F::CurrentResidence,
    F::TemporaryResidences,
    F::Absence,
    F::ResidenceFileNo,
    F::HouseholdRole,
    F::PhoneNumbers,
    F::EmailAddresses,
];

/// A record's protection of this kind, unless it has been lifted. It may have expired.
pub fn unlifted(person: &Person, kind: ProtectionKind) -> Option<&Protection> {
    person.protections.iter().find(|it| it.kind() == kind && it.lifted_by.is_empty())
}

/// Deprecated: use [`unlifted`].
pub use unlifted as ordered;

/// Whether a protection is in force on a day.
pub fn is_in_force(protection: &Protection, today: &PartialDate) -> bool {
    protection.lifted_by.is_empty() && !protection.until.is_some_and(|last| surely_before(&last, today))
}

/// Replaces the record's protection of the same kind.
pub(crate) fn put(person: &mut Person, protection: Protection) {
    person.protections.retain(|held| held.kind != protection.kind);
    person.protections.push(protection);
    person.protections.sort_by_key(|it| it.kind);
}

/// Extends a record's protections so that they hide at least as much, for at least as long, as `others` do today.
pub fn inherit<'a>(
    person: &mut Person,
    others: impl IntoIterator<Item = &'a Protection>,
    today: &PartialDate,
) {
    for other in others.into_iter().filter(|other| is_in_force(other, today)) {
        let own = unlifted(person, other.kind()).filter(|own| is_in_force(own, today));
        let ends_first =
            |own: &Protection| own.until.zip(other.until).is_some_and(|(a, b)| surely_before(&a, &b));
        let since_revision = own.map_or(0, |own| own.since_revision).max(other.since_revision);
        let longer = own.filter(|own| !ends_first(own)).unwrap_or(other).clone();
        put(person, Protection { since_revision, ..longer });
    }
}

/// What is hidden of one person. The default hides only protections that have ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Redaction {
    whereabouts: bool,
    /// The revision of the first version that is not sealed.
    sealed_before: Option<u64>,
}

/// Deprecated: use [`Redaction`].
pub use Redaction as Veil;

impl Redaction {
    /// The redaction that a current record, which must not be merged, imposes on a day.
    pub fn of(current: &Person, today: &PartialDate) -> Self {
        let in_force = |kind| unlifted(current, kind).filter(|it| is_in_force(it, today));
        Self {
            whereabouts: in_force(ProtectionKind::Whereabouts).is_some(),
            sealed_before: in_force(ProtectionKind::Past).map(|seal| seal.since_revision),
        }
    }

    /// The whereabouts that were hidden when a stored version was written. A change feed never delivers them, because an earlier cursor
    /// would otherwise replay them once the protection has ended.
    #[doc(hidden)]
    pub fn when_written(row: &PersonRow) -> Self {
        let Some(person) = row.person.as_ref().filter(|it| !it.protections.is_empty()) else {
            return Self::default();
        };
        Self { sealed_before: None, ..Self::of(person, &day_in_viet_nam(row.written_at_ms)) }
    }

    /// What either redaction hides.
    #[doc(hidden)]
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self {
            whereabouts: self.whereabouts || other.whereabouts,
            sealed_before: self.sealed_before.max(other.sealed_before),
        }
    }

    /// Whether a protection is in force.
    pub fn is_active(self) -> bool {
        self != Self::default()
    }

    #[deprecated(note = "use `is_active`")]
    pub fn is_drawn(self) -> bool {
        self.is_active()
    }

    /// Whether [`WHEREABOUTS`] are hidden.
    pub fn hides_whereabouts(self) -> bool {
        self.whereabouts
    }

    /// Whether the version with this revision is hidden altogether.
    pub fn seals(self, revision: u64) -> bool {
        self.sealed_before.is_some_and(|first| revision < first)
    }

    /// Removes the hidden values from a record. It does not check whether the version is sealed.
    pub fn hide_values(self, person: &mut Person) {
        person.protections.clear();
        if self.is_active() {
            person.provenance.clear();
        }
        if self.whereabouts {
            let mut hidden = Person::default();
            WHEREABOUTS.iter().for_each(|field| person.swap_field(*field as u32, &mut hidden));
            person.permanent_residence_since = None;
            person.unconfirmed_provinces.clear();
            person.registering_unit.clear();
        }
    }

    /// A version as a reader sees it; `None` if it is sealed.
    pub fn redact(self, mut row: PersonRow) -> Option<PersonRow> {
        let person = row.person.as_mut().filter(|person| !self.seals(person.record_revision))?;
        self.hide_values(person);
        // A reader gets facts only through `facts::Visible`.
        row.facts.clear();
        if self.whereabouts || self.sealed_before == Some(person.record_revision) {
            row.written_by = None;
            row.annuls.iter_mut().for_each(|annulment| annulment.grounds = None);
        }
        Some(row)
    }

    /// A version as statistics count it. A sealed version only loses its whereabouts, or the person would be counted as born twice.
    pub fn redact_for_statistics(self, mut row: PersonRow) -> PersonRow {
        if let Some(person) = &mut row.person {
            let whereabouts = self.whereabouts || self.seals(person.record_revision);
            Self { whereabouts, ..self }.hide_values(person);
            row.facts.retain(|fact| !whereabouts || fact.kind() != FactKind::PermanentResidence);
        }
        row
    }

    #[deprecated(note = "use `redact`")]
    pub fn over(self, row: PersonRow) -> Option<PersonRow> {
        self.redact(row)
    }

    #[deprecated(note = "use `redact_for_statistics`")]
    pub fn over_counted(self, row: PersonRow) -> PersonRow {
        self.redact_for_statistics(row)
    }

    /// What a change feed must send for an unredacted change, although the redacted versions may be equal.
    pub fn resend(self, change: &PersonChange) -> Resend {
        use ProtectionKind::{Past, Whereabouts};
        let before = change.before.as_ref().and_then(|row| row.person.as_ref());
        let Some((before, after)) = before.zip(change.after.person.as_ref()) else { return Resend::NOTHING };
        let begins = |kind| unlifted(after, kind).is_some_and(|it| unlifted(before, kind) != Some(it));
        let whereabouts = WHEREABOUTS.into_iter().collect();
        if begins(Past) || (self.is_active() && before.merged_into != after.merged_into) {
            Resend { fields: Fields::ALL, withdraws: true }
        } else if begins(Whereabouts) {
            Resend { fields: whereabouts, withdraws: true }
        } else if !self.whereabouts && unlifted(before, Whereabouts).is_some() {
            Resend { fields: whereabouts, withdraws: false }
        } else {
            Resend::NOTHING
        }
    }
}

/// How a protection that begins or ends makes the copy of a feed's consumer out of date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resend {
    /// A feed that depends on one of these fields sends the person as if they were new to it.
    pub fields: Fields,
    /// Whether every feed that does not cover the person must tell its consumer to delete them. Telling only the provinces that
    /// used to cover the person would reveal where the person lives.
    pub withdraws: bool,
}

impl Resend {
    /// The change is sent like any other.
    pub const NOTHING: Self = Self { fields: Fields::NONE, withdraws: false };
}
