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

/// A claimed address in the words of the record, if that changes it. Cards keep a former commune that lies wholly within the recorded
/// one. If `may_fold`, the detail may also differ in the words for "number" and "street".
pub(super) fn as_recorded(
    map: &'static Map,
    person: &Person,
    claim: &Claim,
    may_fold: bool,
) -> Option<Address> {
    let (Some(Value::Address(claimed)), None) = (&claim.value, claim.on) else { return None };
    let field = super::held_in(claim.attribute()).first()?;
    let single = addresses(person).filter(|(name, _)| *name == word(*field)).map(|(_, it)| it);
    let temporary = stays(map, person, None).filter(|_| *field == PersonField::TemporaryResidences);

    let restated = |held: &Address| {
        let is_former = map.is_recoded(claimed, held) && map.compare(claimed, held) == Relation::Within;
        let is_respelled = may_fold && is_same_street(&claimed.detail, &held.detail);
        let (unit, detail) =
            (if is_former { held } else { claimed }, if is_respelled { held } else { claimed });
        (is_former || is_respelled).then(|| Address { detail: detail.detail.clone(), ..unit.clone() })
    };
    single.chain(temporary).find_map(restated)
}

/// Whether two details have the same words, apart from optional ones. Diacritics count if the claim has any.
fn is_same_street(claimed: &str, held: &str) -> bool {
    const OPTIONAL: [&str; 3] = ["số", "phố", "đường"];
    let spelled = |word: &str| if claimed.is_ascii() { text::plain(word).collect() } else { word.to_owned() };
    let words = |detail: &str| -> Vec<String> {
        let detail = text::nfc_trimmed(detail).to_lowercase();
        let all = detail.split(|c: char| !c.is_alphanumeric() && c != '/').filter(|word| !word.is_empty());
        all.map(spelled).filter(|word| !OPTIONAL.map(spelled).contains(word)).collect()
    };
    let claimed = words(claimed);
    !claimed.is_empty() && claimed == words(held)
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
