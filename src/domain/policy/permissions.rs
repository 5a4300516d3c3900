//! The permissions of a call ([`Permissions`]): the fields that it may read or write, the attributes that it may verify, and the
//! operations that it may use.

use std::collections::BTreeSet;
use std::sync::Arc;

use dancu_defects::{self as defect, Defect};
use dancu_messages::{Message, Text, api};
use dancu_proto::error::reject;
use dancu_proto::json::{Fields as _, Words, word};
use dancu_proto::registry::{
    Address, Agency, Attribute, Claim, ConsentRecord, ErrorReason, MatchStrength, Operation, PartialDate,
    Person, PersonField, Rejection, UnitEdition,
};

use super::officers::DailyLimit;
use super::{Compiled, Grants, Uncovered};
use crate::fields::{Fields, Set};
use crate::units::{self, Coverage, Map, Territory, Unit};
use crate::{date, matching};

/// The most communes in `Person.unconfirmed_provinces`. Further ones are recorded as their provinces.
pub(crate) const UNCONFIRMED_COMMUNES: usize = 32;

/// Whether a field is sensitive, so that only a policy marked `sensitive` may permit it.
pub fn is_sensitive(field: PersonField) -> bool {
    Person::MESSAGE.fields.iter().any(|known| known.is_sensitive && known.number == field as u32)
}

/// Whether an attribute is stored in a sensitive field.
pub fn is_sensitive_attribute(attribute: Attribute) -> bool {
    matching::held_in(attribute).iter().any(|field| is_sensitive(*field))
}

/// The permissions of one call.
#[derive(Clone, Debug)]
pub struct Permissions {
    /// The agency; `None` if callers are not authenticated.
    agency: Option<Arc<Agency>>,
    pub(super) permits: Grants,
    /// The provinces and communes to which the agency is limited. Empty means no limit.
    units: Arc<[Address]>,
    /// The cluster's administrative units.
    map: &'static Map,
    /// The operations that need a second officer's approval.
    pub(super) approvals: Set<Operation>,
    /// The day of the call in Viet Nam.
    today: PartialDate,
    /// The person on whose consent the call relies.
    consenting: Option<u64>,
    /// The number of days for which the access is withheld from the person.
    withheld_days: u32,
    /// Whether a verification fails unless the person is alive and the record is active.
    requires_living: bool,
    /// Whether the agency identifies people only by tokens. See `token.rs`.
    by_tokens_alone: bool,
    /// The limits on the people whom the calling officer may read today.
    daily_limits: Vec<DailyLimit>,
    /// The agency's policies that cover the call's purpose but not the rest of its context. Rejections use them to tell the caller
    /// what is missing.
    uncovered: Vec<(Uncovered, Arc<Compiled>)>,
}

impl Permissions {
    /// The permissions of an unauthenticated caller on a plaintext listener, which allow everything.
    pub fn everything() -> Self {
        Self {
            agency: None,
            permits: Grants::ALL,
            units: Arc::new([]),
            map: Map::base(),
            approvals: Set::NONE,
            today: PartialDate::default(),
            consenting: None,
            withheld_days: 0,
            requires_living: false,
            by_tokens_alone: false,
            daily_limits: Vec::new(),
            uncovered: Vec::new(),
        }
    }

    /// The permissions of an agency without policies, which allow nothing.
    pub(super) fn nothing(agency: Arc<Agency>, by_tokens_alone: bool, now_ms: u64) -> Self {
        Self {
            units: agency.provinces.iter().chain(&agency.communes).map(|code| unit(code)).collect(),
            map: Map::base(),
            approvals: Set::NONE,
            today: date::day_in_viet_nam(now_ms),
            agency: Some(agency),
            permits: Grants::NONE,
            consenting: None,
            withheld_days: 0,
            requires_living: false,
            by_tokens_alone,
            daily_limits: Vec::new(),
            uncovered: Vec::new(),
        }
    }

    /// The same permissions, with their units on this map.
    #[doc(hidden)]
    #[must_use]
    pub fn on_map(self, map: &'static Map) -> Self {
        Self { map, ..self }
    }

    /// The administrative units of the cluster that gave these permissions.
    #[doc(hidden)]
    pub fn map(&self) -> &'static Map {
        self.map
    }

    /// Whether the agency has taken over the register books of another one.
    #[doc(hidden)]
    pub fn succeeds(&self, agency_id: &str) -> bool {
        self.agency.as_ref().is_some_and(|agency| agency.predecessors.iter().any(|id| id == agency_id))
    }

    /// Records a policy that does not cover `part` of the call.
    pub(super) fn add_uncovered(&mut self, part: Uncovered, policy: &Arc<Compiled>) {
        if part != Uncovered::Purpose {
            self.uncovered.push((part, policy.clone()));
        }
        // Leaving out the officer or the case number must not lift a restriction.
        self.requires_living |= part >= Uncovered::Officer && policy.policy.require_living;
        self.require_approvals(policy);
    }

    /// Approval is required by every policy of the agency, or an officer could avoid it by stating another purpose.
    fn require_approvals(&mut self, policy: &Compiled) {
        self.approvals = self.approvals.union(policy.policy.require_approval().collect());
    }

    /// Returns the end of a rejection message, which explains why an action is denied. `does` reports whether a policy
    /// permits the action.
    pub(super) fn denial_cause(&self, does: impl Fn(&Grants) -> bool) -> Text {
        let uncovered = self.uncovered.iter().filter(|(_, policy)| does(&policy.permits));
        let uncovered = uncovered.map(|(part, _)| *part);
        match uncovered.max() {
            Some(Uncovered::Case) => api::DENIED_BECAUSE_CASE,
            Some(Uncovered::Officer) => api::DENIED_BECAUSE_OFFICER,
            Some(Uncovered::Role) => api::DENIED_BECAUSE_ROLE,
            Some(Uncovered::Procedure) => api::DENIED_BECAUSE_PROCEDURE,
            Some(_) => api::DENIED_BECAUSE_LEGAL_BASIS,
            None if self.consenting.is_some() => api::DENIED_BECAUSE_CONSENT,
            None => api::DENIED_BECAUSE_PURPOSE,
        }
    }

    /// Adds the permissions of a policy.
    pub(super) fn add(&mut self, policy: &Compiled) {
        self.permits = self.permits.union(&policy.permits);
        self.withheld_days = self.withheld_days.max(policy.policy.withheld_days);
        self.requires_living |= policy.policy.require_living;
        self.require_approvals(policy);
        self.daily_limits.extend(DailyLimit::of(&policy.policy));
    }

    /// The limits of the covering policies on the people whom one officer reads in a day. Empty unless the officer is proven.
    pub fn daily_limits(&self) -> &[DailyLimit] {
        &self.daily_limits
    }

    /// Restricts the permissions to the person and the fields of a consent. Removes all operations except TOKEN, because a token
    /// reveals nothing about the person.
    pub(super) fn limit_to(&mut self, consent: ConsentRecord) {
        let consented: Fields = consent.fields().collect();
        self.permits.read = self.permits.read.intersection(consented);
        self.permits.write = Fields::NONE;
        self.permits.operations = self.permits.operations.intersection(Set::NONE.with(Operation::Token));
        for (number, strength) in (0..).zip(&mut self.permits.verify) {
            let held = Attribute::try_from(number).map(matching::held_in).unwrap_or_default();
            if held.is_empty() || !held.iter().all(|field| consented.has(*field)) {
                *strength = MatchStrength::Unspecified;
            }
        }
        self.consenting = Some(consent.person_uid);
    }

    /// The calling agency, or `None` if callers are not authenticated.
    pub fn agency(&self) -> Option<&Arc<Agency>> {
        self.agency.as_ref()
    }

    /// The number of days for which the person must not learn of the access; usually 0.
    pub fn withheld_days(&self) -> u32 {
        self.withheld_days
    }

    /// Whether a verification fails unless the person is alive and the record is active. One covering policy is enough to require it.
    pub fn requires_living(&self) -> bool {
        self.requires_living
    }

    /// Whether the caller may see values that have been replaced. Never true for a call that relies on a consent.
    pub fn reads_history(&self) -> bool {
        self.does(Operation::History)
    }

    /// Whether the caller sees through protections. Never true for a call that relies on a consent. See [`crate::protection`].
    pub fn sees_protected(&self) -> bool {
        self.does(Operation::SeeProtected)
    }

    /// Checks that these fields may be read. `at` is the path of the request field that names them.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_read(&self, fields: &[PersonField], at: &str) -> Result<(), Rejection> {
        let denied = |field, cause| api::DeniedRead { field, cause }.into();
        self.may_each(denied, fields, at, |permits, field| permits.read.has(field))
    }

    /// Checks that each item in `asked` is permitted. `denied` builds the message from the first item that is not, and the cause.
    fn may_each<E: Words>(
        &self,
        denied: fn(&'static str, Text) -> Message,
        asked: &[E],
        at: &str,
        does: impl Fn(&Grants, E) -> bool,
    ) -> Result<(), Rejection> {
        let Some(refused) = asked.iter().copied().find(|one| !does(&self.permits, *one)) else {
            return Ok(());
        };
        let cause = self.denial_cause(|permits| does(permits, refused));
        let detail = denied(name(refused), cause);
        Err(reject(ErrorReason::AttributeNotPermitted, at, detail))
    }

    /// The fields that may be read.
    pub fn readable_fields(&self) -> impl Iterator<Item = PersonField> {
        let all = PersonField::NUMBERS.iter().filter_map(|number| PersonField::try_from(*number).ok());
        all.filter(|field| self.permits.read.has(*field))
    }

    /// Checks that whole records may be read.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`, with a message that suggests `ReadPersonAttributes`.
    pub fn may_read_whole(&self) -> Result<(), Rejection> {
        let mut all = PersonField::NUMBERS.iter().filter_map(|number| PersonField::try_from(*number).ok());
        match all.find(|field| !self.permits.read.has(*field)) {
            None => Ok(()),
            Some(field) => {
                let cause = self.denial_cause(|permits| permits.read.has(field));
                let detail = api::DeniedWholeRecord { field: name(field), cause };
                Err(reject(ErrorReason::AttributeNotPermitted, "", detail))
            }
        }
    }

    /// Checks that these fields may be written.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_write(&self, fields: &[PersonField], at: &str) -> Result<(), Rejection> {
        let denied = |field, cause| api::DeniedWrite { field, cause }.into();
        self.may_each(denied, fields, at, |permits, field| permits.write.has(field))
    }

    /// Whether replies may contain a person's identifiers.
    pub fn shows_numbers(&self) -> bool {
        self.permits.read.has(PersonField::PersonalId)
    }

    /// Whether the agency may see uids. False for an agency that identifies people only by tokens.
    pub fn knows_uids(&self) -> bool {
        !self.by_tokens_alone
    }

    /// Masks a uid or a record revision for a response. Returns 0 for an agency that identifies people only by tokens.
    pub fn known(&self, uid_or_revision: u64) -> u64 {
        if self.knows_uids() { uid_or_revision } else { 0 }
    }

    /// The weakest match strength that a claim on an attribute may require; `None` if the attribute may not be
    /// verified.
    pub fn weakest(&self, attribute: Attribute) -> Option<MatchStrength> {
        self.permits.weakest(attribute)
    }

    /// Whether a claim may be verified. A claim on an attribute unknown to this build is permitted, because its verdict
    /// reveals nothing. A claim about a date needs the history.
    pub fn permits(&self, claim: &Claim) -> bool {
        match Attribute::try_from(claim.attribute) {
            _ if claim.on.is_some() && !self.reads_history() => false,
            Ok(attribute) if attribute != Attribute::Unspecified => self.weakest(attribute).is_some(),
            _ => true,
        }
    }

    /// Checks that at least one of these claims may be verified. Otherwise the person is not even looked up.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_verify_some<'a>(
        &self,
        claims: impl IntoIterator<Item = &'a Claim>,
        at: &str,
    ) -> Result<(), Rejection> {
        let mut claims = claims.into_iter();
        let Some(first) = claims.next() else { return Ok(()) };
        if self.permits(first) || claims.any(|claim| self.permits(claim)) {
            return Ok(());
        }
        if first.on.is_some() {
            self.may(Operation::History, at)?;
        }
        let cause = self.denial_cause(|permits| permits.weakest(first.attribute()).is_some());
        let detail = api::DeniedVerifyAll { cause };
        Err(reject(ErrorReason::AttributeNotPermitted, at, detail))
    }

    /// Checks that these attributes may be verified.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_verify(&self, attributes: &[Attribute], at: &str) -> Result<(), Rejection> {
        let denied = |attribute, cause| api::DeniedVerify { attribute, cause }.into();
        self.may_each(denied, attributes, at, |permits, attribute| permits.weakest(attribute).is_some())
    }

    /// Whether an operation is permitted.
    pub(super) fn does(&self, operation: Operation) -> bool {
        self.permits.operations.has(operation) || defect::has(Defect::AnyOperation)
    }

    /// Checks that an operation is permitted.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`.
    pub fn may(&self, operation: Operation, at: &str) -> Result<(), Rejection> {
        if self.does(operation) {
            return Ok(());
        }
        let cause = self.denial_cause(|permits| permits.operations.has(operation));
        let detail = api::DeniedOperation { operation: name(operation), cause };
        Err(reject(ErrorReason::OperationNotPermitted, at, detail))
    }

    /// Restricts the permissions to these provinces, or leaves them unchanged if `codes` is empty. Returns `None` if none of the
    /// provinces is permitted.
    pub fn within(self, codes: &[String]) -> Option<Self> {
        if codes.is_empty() {
            return Some(self);
        }
        let permitted = |province: Address| {
            let own = self.units.iter().filter(|own| province_code(own) == province.unit_code).cloned();
            if self.is_limited_to_units() { own.collect() } else { vec![province] }
        };
        let units: Arc<[Address]> = codes.iter().map(|code| unit(code)).flat_map(permitted).collect();
        (!units.is_empty()).then_some(Self { units, ..self })
    }

    /// Extends the permissions to people whose temporary residence in a permitted province has ended.
    #[must_use]
    pub fn at_any_time(self) -> Self {
        Self { today: PartialDate::default(), ..self }
    }

    /// The codes of the provinces to which the permissions are limited. It omits communes, so only [`Self::is_limited_to_units`] tells
    /// whether there is a limit.
    pub fn provinces(&self) -> impl Iterator<Item = &str> {
        self.units.iter().filter(|unit| !is_commune(unit)).map(|unit| unit.unit_code.as_str())
    }

    /// The codes of the provinces and communes to which the permissions are limited. Empty means no limit.
    pub fn units(&self) -> impl Iterator<Item = &str> {
        self.units.iter().map(|unit| unit.unit_code.as_str())
    }

    /// Like [`Self::units`], with the codes of all communes of V34 that overlap the permitted ones.
    pub(crate) fn recorded_units(&self) -> BTreeSet<&str> {
        let communes = self.units().filter_map(|code| self.map.commune(code));
        let overlapping = communes.flat_map(|it| self.map.units_in(it));
        overlapping
            .filter(|it| it.edition == UnitEdition::V34)
            .map(|it| it.code)
            .chain(self.units())
            .collect()
    }

    /// Whether one of the permitted units is a commune.
    pub(crate) fn has_commune_limit(&self) -> bool {
        self.units.iter().any(is_commune)
    }

    /// Whether the permissions extend to a whole commune.
    pub fn covers_commune(&self, commune: &Unit) -> bool {
        !self.is_limited_to_units()
            || self.units().any(|code| code == commune.code || code == commune.province_code)
    }

    /// Whether the permissions are limited to certain provinces or communes.
    pub fn is_limited_to_units(&self) -> bool {
        !self.units.is_empty()
    }

    /// Adds the fields that are needed to decide whether the record may be shown.
    pub fn looks_at(&self, fields: Fields) -> Fields {
        if !self.is_limited_to_units() {
            return fields;
        }
        use PersonField::{CurrentResidence, PermanentResidence, TemporaryResidences};
        [CurrentResidence, PermanentResidence, TemporaryResidences].into_iter().fold(fields, Fields::with)
    }

    /// Whether a person lives, or may live, in a permitted unit. The answer can be uncertain because a record may refer to a
    /// unit that was split. In an unconfirmed province or commune, only the permanent residence counts.
    pub fn covers(&self, person: &Person) -> bool {
        let has_ended = |until: &PartialDate| date::surely_before(until, &self.today);
        let temporary = person.temporary_residences.iter();
        let temporary = temporary.filter(|residence| !residence.until.as_ref().is_some_and(has_ended));
        let temporary = temporary.filter_map(|residence| residence.address.as_ref());
        let is_unconfirmed = |own: &Address, stay: &Address| {
            let mut unconfirmed = person.unconfirmed_provinces.iter().map(|code| unit(code));
            unconfirmed.any(|it| province_code(&it) == province_code(own) && may_contain(self.map, &it, stay))
        };
        let gives_access = |stay| {
            self.units.iter().any(|own| may_contain(self.map, own, stay) && !is_unconfirmed(own, stay))
        };
        !self.is_limited_to_units()
            || person.permanent_residence.as_ref().is_some_and(|home| self.covers_address(home))
            || person.current_residence.iter().chain(temporary).any(gives_access)
            || (!person.registering_unit.is_empty() && self.covers_address(&unit(&person.registering_unit)))
    }

    /// The code of the unit to which a newborn belongs if this writer registers it without a residence: the writer's first unit that
    /// may contain the place of registration, or else its first one. Empty for a writer that is not limited to any.
    pub(crate) fn registering_unit(&self, child: &Person) -> String {
        let place = child.birth_registration_place.as_ref();
        let may_be_there =
            |own: &&Address| place.is_some_and(|it| self.map.covers(own, it) != Coverage::Apart);
        let own = self.units.iter().find(may_be_there).or_else(|| self.units.first());
        own.map(|unit| unit.unit_code.clone()).unwrap_or_default()
    }

    /// Updates a person's unconfirmed provinces before this writer records a temporary or current residence at `stay`. A writer
    /// that has access to the person confirms the province of the stay, unless the stay `has_ended` and so gives no access itself.
    /// Any other writer must not give itself access.
    pub(crate) fn vouch_for(&self, person: &mut Person, stay: &Address, has_ended: bool) {
        if self.covers(person) {
            person
                .unconfirmed_provinces
                .retain(|code| has_ended || !may_contain(self.map, &unit(code), stay));
            return;
        }
        for own in self.units.iter().filter(|own| may_contain(self.map, own, stay)) {
            let has_room = person.unconfirmed_provinces.len() < UNCONFIRMED_COMMUNES;
            let own = if has_room { &own.unit_code } else { province_code(own) };
            if person.unconfirmed_provinces.iter().all(|code| code != own) {
                person.unconfirmed_provinces.push(own.to_owned());
            }
        }
    }

    /// Whether an address is, or may be, in a permitted unit.
    pub fn covers_address(&self, address: &Address) -> bool {
        !self.is_limited_to_units() || self.units.iter().any(|unit| may_contain(self.map, unit, address))
    }

    /// Whether the call relies on a person's consent.
    pub fn relies_on_consent(&self) -> bool {
        self.consenting.is_some()
    }

    /// Checks that a call based on a consent concerns the person who gave it.
    ///
    /// # Errors
    /// `CONSENT_MISSING`.
    pub fn check_consent_subject(&self, uid: u64, at: &str) -> Result<(), Rejection> {
        if self.consenting.is_none_or(|consenting| consenting == uid) {
            return Ok(());
        }
        let detail = api::CONSENT_OTHER_PERSON;
        Err(reject(ErrorReason::ConsentMissing, at, detail))
    }

    #[deprecated(note = "use `check_consent_subject`")]
    pub fn of_person(&self, uid: u64, at: &str) -> Result<(), Rejection> {
        self.check_consent_subject(uid, at)
    }

    #[deprecated(note = "use `is_limited_to_units`")]
    pub fn is_of_provinces(&self) -> bool {
        self.is_limited_to_units()
    }
}

/// Whether a residence is in a commune that recorded it under release 0.5.0, and nobody has confirmed that.
pub(crate) fn is_unconfirmed(map: &'static Map, person: &Person, address: &Address) -> bool {
    person
        .unconfirmed_provinces
        .iter()
        .map(|code| unit(code))
        .any(|it| is_commune(&it) && may_contain(map, &it, address))
}

/// Whether an address is, or may be, in a province or a commune.
fn may_contain(map: &'static Map, unit: &Address, address: &Address) -> bool {
    if !is_commune(unit) {
        return !address.unit_code.is_empty() && map.covers(unit, address) != Coverage::Apart;
    }
    let has_it = |communes: &[&Unit]| communes.iter().any(|commune| commune.code == unit.unit_code);
    // An abolished commune keeps the people that it had, but gets none of its successor's others.
    has_it(map.communes_of(address))
        || (map.has_amended(unit)
            && (has_it(units::communes_of(address)) || map.covers(unit, address) == Coverage::Covers))
}

/// Whether a permitted unit is a commune. A province's code has two digits.
fn is_commune(unit: &Address) -> bool {
    unit.unit_code.len() > 2
}

/// The code of a province, or of a commune's province.
fn province_code(unit: &Address) -> &str {
    let province = is_commune(unit).then(|| Territory::of(Some(unit)).province(UnitEdition::V34)).flatten();
    province.map_or(&unit.unit_code, |province| province.code)
}

/// A province or a commune of the current edition.
fn unit(code: &str) -> Address {
    Address { unit_code: code.to_owned(), unit_edition: UnitEdition::V34.into(), ..Address::default() }
}

/// The name of an enum value as shown in messages.
pub(super) fn name<E: Words>(value: E) -> &'static str {
    Some(word(value)).filter(|word| !word.is_empty()).unwrap_or("unspecified")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_record_needs_every_field() {
        let all = || (1..100).filter_map(|number| PersonField::try_from(number).ok());
        assert!(Permissions::everything().may_read_whole().is_ok() && all().count() > 28);
        for missing in all() {
            let permits = Grants { read: Fields::ALL.without(missing), ..Grants::ALL };
            let refused = Permissions { permits, ..Permissions::everything() }.may_read_whole().unwrap_err();
            assert!(refused.detail.contains(name(missing)), "{missing:?}");
        }
    }
}
