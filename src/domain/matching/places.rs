//! Compares an address that a caller wants verified with a stored address. The comparison covers the country and the
//! administrative unit, such as the commune. It also covers the house and street (`detail`) if the caller provides them. Either
//! address may use the administrative units from before or after the 2025 merger of provinces.

use std::borrow::Cow;

use dancu_messages::api;
use dancu_proto::json::word;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{
    Address, Claim, Fact, MatchStrength, PartialDate, Person, PersonField, TemporaryResidence, Verdict,
};

use super::finding::{self, Comparison, Finding, Note};
use super::profile::strength;
use crate::date::surely_before;
use crate::policy::is_unconfirmed;
use crate::units::{Coverage, Map, Relation, addresses};
use crate::{text, validate};

/// Compares a claim with any of the addresses in the record.
pub(super) fn address<'a>(
    map: &Map,
    held: impl IntoIterator<Item = &'a Address>,
    value: Option<&Value>,
    least: MatchStrength,
) -> Comparison {
    let Some(Value::Address(claimed)) = value else { return Err(api::CLAIM_NEEDS_ADDRESS.into()) };
    let claimed = valid(claimed)?;
    Ok(finding::any(held.into_iter().map(|held| compare(map, held, &claimed, least))))
}

/// The addresses of the temporary residences that cover a day, or of all if the day is unknown. A stay includes the whole of its
/// first and last month or year, if only those are recorded.
pub(super) fn stays<'a>(
    map: &'static Map,
    person: &'a Person,
    day: Option<PartialDate>,
) -> impl Iterator<Item = &'a Address> {
    let is_before = |one: Option<PartialDate>, other: Option<PartialDate>| {
        one.zip(other).is_some_and(|(one, other)| surely_before(&one, &other))
    };
    let covers = move |stay: &&TemporaryResidence| !is_before(day, stay.since) && !is_before(stay.until, day);
    person
        .temporary_residences
        .iter()
        .filter(covers)
        .filter_map(|stay| stay.address.as_ref())
        .filter(move |it| !is_unconfirmed(map, person, it))
}

/// A claimed address with the recorded commune, if it has a former one that lies wholly within that. Cards keep such addresses.
pub(super) fn in_recorded_commune(map: &'static Map, person: &Person, claim: &Claim) -> Option<Address> {
    let (Some(Value::Address(claimed)), None) = (&claim.value, claim.on) else { return None };
    let field = super::held_in(claim.attribute()).first()?;
    let single = addresses(person).filter(|(name, _)| *name == word(*field)).map(|(_, it)| it);
    let temporary = stays(map, person, None).filter(|_| *field == PersonField::TemporaryResidences);

    let mut held = single.chain(temporary);
    let held =
        held.find(|held| map.is_recoded(claimed, held) && map.compare(claimed, held) == Relation::Within)?;
    Some(Address { detail: claimed.detail.clone(), ..held.clone() })
}

/// The facts with the units that their homes had before a split was recorded for them; `None` if there are no such homes.
pub(super) fn with_former_units(map: &'static Map, all: &[Fact]) -> Option<Vec<Fact>> {
    let former = |fact: &Fact| {
        let (former, present) = fact.undo.as_ref()?.former_address.as_ref().zip(fact.address.as_ref())?;
        // The address may have been corrected since.
        map.is_same_home(former, present)
            .then(|| Address { detail: present.detail.clone(), ..former.clone() })
    };
    let restated =
        |fact: &Fact| Fact { address: former(fact).or_else(|| fact.address.clone()), ..fact.clone() };
    all.iter().any(|fact| former(fact).is_some()).then(|| all.iter().map(restated).collect())
}

/// The claim with its detail normalized, or the reason why it is invalid.
fn valid(claimed: &Address) -> Result<Cow<'_, Address>, Note> {
    let detail = text::nfc_trimmed(&claimed.detail);
    let claimed = if detail == claimed.detail {
        Cow::Borrowed(claimed)
    } else {
        Cow::Owned(Address { detail: detail.into_owned(), ..claimed.clone() })
    };
    validate::address(&claimed, "").map_err(|wrong| {
        Note::from(api::ClaimAddressInvalid { field: &wrong.field, cause: wrong.message() })
    })?;
    Ok(claimed)
}

/// Compares the unit and the detail. NO_MATCH for either takes precedence, followed by NOT_AVAILABLE.
fn compare(map: &Map, held: &Address, claimed: &Address, least: MatchStrength) -> Finding {
    let place = match map.covers_former(claimed, held) {
        Coverage::Covers => Finding::yes(true),
        Coverage::Apart => Finding::yes(false),
        Coverage::Undetermined => Finding::NOT_AVAILABLE.with_note(api::NOTE_UNIT_UNDETERMINED),
    };
    if place.verdict == Verdict::NoMatch || claimed.detail.is_empty() {
        return place;
    }
    if held.detail.is_empty() {
        return if place.verdict == Verdict::Match {
            Finding::NOT_AVAILABLE.with_note(api::NOTE_NO_ADDRESS_DETAIL)
        } else {
            place
        };
    }
    let detail = Finding::text(strength(&claimed.detail, &held.detail), least);
    if detail.verdict == Verdict::NoMatch { detail } else { Finding { strength: detail.strength, ..place } }
}
