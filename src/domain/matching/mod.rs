//! Compares claims with a record. A *claim* is a value that a caller wants verified, such as a name or a birth date. The result
//! for each claim is a *verdict*, which never contains the stored value.
//!
//! | condition | verdict |
//! |---|---|
//! | This build does not know the claimed attribute. | UNSUPPORTED |
//! | The claim is malformed, or has the wrong type for the attribute. | INVALID_INPUT |
//! | The record has no value, or its value is too imprecise to compare. | NOT_AVAILABLE |
//! | The claim equals the record's value, or follows from it. For example, "at least 18 years old" follows from a birth date. | MATCH |
//! | None of the above applies. | NO_MATCH |
//!
//! The first row that applies wins, so a malformed claim is INVALID_INPUT whatever the record contains.
//!
//! Some claims need several comparisons. If all of them must match, as for the parts of an address, the verdict is the worst
//! result: NO_MATCH is worse than NOT_AVAILABLE, which is worse than MATCH. If one match is enough, as for a person with several
//! addresses, the verdict is the best result.
//!
//! The *strength* of a match says how closely two strings agree. From strongest to weakest, the strengths are EXACT, CANONICAL
//! (ignores differences such as case), VARIANT (also accepts spelling variants) and FOLDED (also ignores diacritics). Each claim
//! specifies the minimum strength that counts as a match, by default CANONICAL. Any caller may choose EXACT or CANONICAL. To
//! choose a weaker strength, the caller needs permission from an access policy. The verdict reports the strength at which the
//! strings actually agree, even if that is too weak to count as a match. A claim with `weakest_permitted` uses the weakest
//! strength that the caller may choose.
//!
//! A verdict may have a note that explains the expected format or why the result is undetermined. A note never repeats a value
//! from the claim or the record.
//!
//! | file | contents |
//! |---|---|
//! | `profile` | defines the strengths, and compares two strings |
//! | `names` | compares full names and their parts |
//! | `codes` | compares numbers and codes, and ethnicities by name |
//! | `nationality` | compares nationalities, and defines the codes for people without one |
//! | `dates` | compares birth dates and ages |
//! | `places` | compares addresses |
//! | `facts` | compares enumerated attributes, such as gender and marital status |
//! | `ethnicity`, `spellings` | tables of ethnicity codes and of the common spellings of their names |
//! | `finding` | the result type of all comparisons |
//! | `spec/` | the specification by example, with claims and verdicts side by side |
//!
//! # Deliberately absent
//!
//! * Phonetic or edit-distance matching. A verdict must be explainable to the person concerned.
//! * Reordering the parts of a name. "Given, middle, family" is a different name.

mod codes;
mod dates;
mod ethnicity;
mod facts;
mod finding;
mod names;
mod nationality;
mod places;
mod profile;
mod spellings;
#[cfg(test)]
mod tests;

use dancu_messages::api;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Claim, Fact, MatchStrength, PartialDate, Person, PersonField, Verdict,
};

use crate::credential::has_forfeited_eid;
use crate::date;
use crate::fields::Fields;
use crate::level::HIGHEST;
use crate::units::Map;

pub use self::ethnicity::{ethnicity_name, ethnicity_of_1979};
pub use self::nationality::{STATELESS, UNDETERMINED_NATIONALITY, VIETNAMESE, is_without_country};
pub use self::profile::{PROFILE, strength};
pub use self::spellings::ethnicity_named;
pub use dancu_proto::person::full_name;

use self::finding::{Comparison, Finding};

/// Returns the verdicts on claims about one person, in the order of the claims. Each claim is compared separately. The parts of
/// a name are also compared joined together, because systems split a name in different places.
pub fn verify(person: &Person, claims: &[Claim]) -> Vec<AttributeVerdict> {
    verify_within(person, claims, &|_| MatchStrength::Canonical, HIGHEST)
}

/// Like [`verify`], for a caller whose policies may permit weaker matches. `weakest` returns the limit for each attribute.
/// Ethnicity codes and a missing nationality are interpreted according to the cluster version `level`.
pub fn verify_within(
    person: &Person,
    claims: &[Claim],
    weakest: Weakest<'_>,
    level: u32,
) -> Vec<AttributeVerdict> {
    verify_on(person, claims, weakest, level, None)
}

/// Like [`verify_within`], on a known day. A temporary residence then counts only if it covers that day, and the verdict on an age
/// at a later date has a note.
pub fn verify_on(
    person: &Person,
    claims: &[Claim],
    weakest: Weakest<'_>,
    level: u32,
    today: Option<PartialDate>,
) -> Vec<AttributeVerdict> {
    Verifier { weakest, level, map: Map::base() }.verify(person, claims, today)
}

/// Whether an attribute can be verified for a date.
#[doc(hidden)]
pub fn has_periods(attribute: Attribute) -> bool {
    use Attribute::{MaritalStatus, Nationality, PermanentResidence, PhysicalStatus, TemporaryResidence};
    matches!(
        attribute,
        MaritalStatus | PhysicalStatus | Nationality | PermanentResidence | TemporaryResidence
    )
}

/// Returns the verdict on a claim about a date, by default today. `all` has the facts of a person who was `born` then. The other
/// functions report a claim with a date as UNSUPPORTED.
#[doc(hidden)]
pub fn verify_past(
    (all, born): (&[Fact], Option<PartialDate>),
    claim: &Claim,
    weakest: Weakest<'_>,
    level: u32,
    today: &PartialDate,
) -> AttributeVerdict {
    Verifier { weakest, level, map: Map::base() }.verify_past((all, born), claim, today)
}

/// Everything besides the record on which a verdict depends.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct Verifier<'a> {
    pub weakest: Weakest<'a>,
    /// The cluster version.
    pub level: u32,
    pub map: &'static Map,
}

impl Verifier<'_> {
    /// See [`verify_on`].
    pub fn verify(
        self,
        person: &Person,
        claims: &[Claim],
        today: Option<PartialDate>,
    ) -> Vec<AttributeVerdict> {
        let mut findings: Vec<_> =
            claims.iter().map(|claim| compare_claim(self, person, claim, today)).collect();
        names::join_parts(person, claims, &mut findings, self.weakest);
        claims.iter().zip(findings).map(|(claim, found)| found.verdict_on(claim.attribute)).collect()
    }

    /// The verdicts from which an outcome follows, if they differ from those that `verify` has given. A claim that requires no
    /// strength is judged at the weakest permitted one. A former commune is accepted for the one that it became a part of.
    pub fn reconsider(
        self,
        person: &Person,
        claims: &[Claim],
        verdicts: &[AttributeVerdict],
        verify: impl FnOnce(&[Claim]) -> Vec<AttributeVerdict>,
    ) -> Option<Vec<AttributeVerdict>> {
        let mut relaxed = None;
        for (i, (claim, verdict)) in claims.iter().zip(verdicts).enumerate() {
            if !matches!(verdict.verdict(), Verdict::NoMatch | Verdict::NotAvailable) {
                continue;
            }
            let weakest = Some((self.weakest)(claim.attribute())).filter(|_| claim.required_strength == 0);
            let may_be_weak = !claim.weakest_permitted && weakest > Some(MatchStrength::Canonical);
            let restated =
                places::as_recorded(self.map, person, claim, weakest == Some(MatchStrength::Folded));
            if may_be_weak || restated.is_some() {
                let value = restated.map(Value::Address).or_else(|| claim.value.clone());
                relaxed.get_or_insert_with(|| claims.to_vec())[i] =
                    Claim { value, weakest_permitted: true, ..claim.clone() };
            }
        }
        relaxed.as_deref().map(verify)
    }

    /// See [`verify_past`].
    pub fn verify_past(
        self,
        (all, born): (&[Fact], Option<PartialDate>),
        claim: &Claim,
        today: &PartialDate,
    ) -> AttributeVerdict {
        let found = self.verify_facts((all, born), claim, today);
        if found.verdict() != Verdict::NotAvailable {
            return found;
        }
        // The commune under which a home was recorded before a split is just as true, and may decide a claim in the old names.
        let with_former = places::with_former_units(self.map, all);
        let of_former = with_former.map(|all| self.verify_facts((&all, born), claim, today));
        of_former.filter(|it| it.verdict() != Verdict::NotAvailable).unwrap_or(found)
    }

    fn verify_facts(
        self,
        (all, born): (&[Fact], Option<PartialDate>),
        claim: &Claim,
        today: &PartialDate,
    ) -> AttributeVerdict {
        let (day, attribute) = (claim.on.unwrap_or(*today), claim.attribute());
        let found = if !has_periods(attribute) {
            Finding::invalid(api::CLAIM_DATE_ATTRIBUTES.into())
        } else if date::check(&day).is_err() || day.day == 0 || date::surely_before(today, &day) {
            Finding::invalid(api::CLAIM_DATE_VALUES.into())
        } else {
            let is_born = born.is_none_or(|born| !date::surely_before(&day, &born));
            let then = crate::facts::record_on(all, held_in(attribute)[0], &day).filter(|_| is_born);
            let undated = Claim { on: None, ..claim.clone() };
            let found = compare_claim(self, then.as_ref().unwrap_or(&Person::default()), &undated, Some(day));
            match then {
                None if found.verdict != Verdict::InvalidInput && claim.on.is_some() => {
                    Finding::NOT_AVAILABLE.with_note(api::NOTE_DATE_UNDETERMINED)
                }
                Some(then)
                    if attribute == Attribute::PermanentResidence
                        && then.permanent_residence.is_none()
                        && found.verdict != Verdict::InvalidInput =>
                {
                    Finding::yes(false)
                }
                _ => found,
            }
        };
        AttributeVerdict { on: claim.on, ..found.verdict_on(claim.attribute) }
    }
}

/// The weakest match strength that a claim on an attribute may require: CANONICAL or weaker.
pub type Weakest<'a> = &'a dyn Fn(Attribute) -> MatchStrength;

/// The fields of a record that these claims refer to. [`verify`] reads no other fields.
pub fn fields_of<'a>(claims: impl IntoIterator<Item = &'a Claim>) -> Fields {
    let held = claims.into_iter().flat_map(|claim| held_in(claim.attribute()));
    let held = held.fold(Fields::IDENTITY, |all, field| all.with(*field));
    // See `has_forfeited_eid`.
    if held.has(PersonField::EidAccount) {
        held.with(PersonField::Nationalities).with(PersonField::Credentials)
    } else {
        held
    }
}

/// Whether the verdict on a claim depends on the house and street of an address in the record.
#[doc(hidden)]
pub fn compares_address_detail(claim: &Claim) -> bool {
    matches!(&claim.value, Some(Value::Address(address)) if !address.detail.is_empty())
}

/// The fields of a record in which an attribute is stored.
pub fn held_in(attribute: Attribute) -> &'static [PersonField] {
    use Attribute as A;
    use PersonField as F;
    match attribute {
        A::Unspecified => &[],
        A::FullName | A::FamilyName | A::MiddleName | A::GivenName => &[F::BirthName],
        A::OtherName => &[F::OtherNames],
        A::BirthDate | A::Age => &[F::BirthDate],
        A::PersonalId => &[F::PersonalId],
        A::OldIdNumber => &[F::OldIdNumbers],
        A::Nationality => &[F::Nationalities],
        A::Religion => &[F::Religion],
        A::ResidenceFileNo => &[F::ResidenceFileNo],
        A::Ethnicity => &[F::Ethnicity, F::EthnicityName],
        A::BirthPlace => &[F::BirthPlace],
        A::BirthRegistrationPlace => &[F::BirthRegistrationPlace],
        A::PlaceOfOrigin => &[F::PlaceOfOrigin],
        A::PermanentResidence => &[F::PermanentResidence],
        A::CurrentResidence => &[F::CurrentResidence],
        A::TemporaryResidence => &[F::TemporaryResidences],
        A::Gender => &[F::Gender],
        A::PhysicalStatus => &[F::PhysicalStatus],
        A::BloodType => &[F::BloodType],
        A::MaritalStatus => &[F::MaritalStatus],
        A::HouseholdRole => &[F::HouseholdRole],
        A::EidLevel => &[F::EidAccount],
    }
}

fn compare_claim(
    verifier: Verifier<'_>,
    person: &Person,
    claim: &Claim,
    today: Option<PartialDate>,
) -> Finding {
    let (Ok(attribute), None) = (Attribute::try_from(claim.attribute), claim.on) else {
        return Finding::of(Verdict::Unsupported);
    };
    finding::required(claim, verifier.weakest)
        .and_then(|least| compare_value(verifier, person, attribute, claim, least, today))
        .unwrap_or_else(Finding::invalid)
}

fn compare_value(
    Verifier { level, map, .. }: Verifier<'_>,
    person: &Person,
    attribute: Attribute,
    claim: &Claim,
    least: MatchStrength,
    today: Option<PartialDate>,
) -> Comparison {
    use Attribute as A;
    let (p, value) = (person, claim.value.as_ref());
    let name = p.birth_name.as_ref();
    match attribute {
        A::Unspecified => Err(api::CLAIM_ATTRIBUTE_REQUIRED.into()),
        A::FullName => names::full(name, value, least),
        A::FamilyName => names::part(name.map(|n| n.family.as_str()), value, least),
        A::MiddleName => names::middle(name.map(|n| n.middle.as_str()), value, least),
        A::GivenName => names::part(name.map(|n| n.given.as_str()), value, least),
        A::OtherName => names::other(&p.other_names, value, least),
        A::BirthDate => dates::birth_date(p.birth_date.as_ref(), value),
        A::Age => dates::age(p.birth_date.as_ref(), value, today),
        A::PersonalId => codes::personal_id(&p.personal_id, value),
        A::OldIdNumber => codes::old_id(&p.old_id_numbers, value),
        A::Nationality => nationality::compare(&p.nationalities, value, level),
        A::Religion => codes::religion(&p.religion, value),
        A::ResidenceFileNo => codes::residence_file(&p.residence_file_no, value),
        A::Ethnicity => codes::ethnicity(p, value, least, level),
        A::BirthPlace => places::address(map, p.birth_place.as_ref(), value, least),
        A::BirthRegistrationPlace => places::address(map, p.birth_registration_place.as_ref(), value, least),
        A::PlaceOfOrigin => places::address(map, p.place_of_origin.as_ref(), value, least),
        A::PermanentResidence => places::address(map, p.permanent_residence.as_ref(), value, least),
        A::CurrentResidence => places::address(map, p.current_residence.as_ref(), value, least),
        A::TemporaryResidence => places::address(map, places::stays(map, p, today), value, least),
        A::Gender => facts::gender(p.gender(), value),
        A::PhysicalStatus => facts::physical_status(p, value),
        A::BloodType => facts::blood_type(p.blood_type(), value),
        A::MaritalStatus => facts::marital_status(p.marital_status(), value),
        A::HouseholdRole => facts::household_role(p.household_role(), value),
        A::EidLevel => facts::eid_level(p.eid_account.as_ref().filter(|_| !has_forfeited_eid(p)), value),
    }
}
