//! Compares full names, parts of names, and a person's other names.
//!
//! Some systems store a name as one string. Others store the family, middle and given names separately, but split them in
//! different places. For example, one system may store "Nguyễn Phúc Minh An" with the family name "Nguyễn Phúc" and the middle
//! name "Minh". Another may store it with the family name "Nguyễn" and the middle name "Phúc Minh".
//!
//! To allow for this, adjacent parts of a name that a caller submits are compared with the stored name twice: part by part, and
//! joined into one string. They match if either comparison succeeds. A part that is submitted alone is compared only with the
//! same part of the stored name.

use std::borrow::Cow;

use dancu_messages::api;
use dancu_proto::error::text_of;
use dancu_proto::person::{full_name, joined};
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{Attribute, Claim, MatchStrength, Person, PersonName, Verdict};

use super::Weakest;
use super::finding::{self, Comparison, Finding, Note};
use super::profile::strength;
use crate::text;

/// The whole name.
pub(super) fn full(held: Option<&PersonName>, value: Option<&Value>, least: MatchStrength) -> Comparison {
    let claimed = name(value)?;
    let Some(held) = held else { return Ok(Finding::NOT_AVAILABLE) };
    let strength = if is_full_name(&claimed, held) {
        MatchStrength::Exact
    } else {
        strength(&claimed, &full_name(held))
    };
    Ok(Finding::text(strength, least))
}

/// Whether the string equals the full name. Avoids allocating the joined name.
fn is_full_name(text: &str, name: &PersonName) -> bool {
    let parts = [&name.family, &name.middle, &name.given].into_iter().filter(|part| !part.is_empty());
    let mut rest = Some(text);
    for (position, part) in parts.enumerate() {
        let begun = rest.and_then(|rest| if position == 0 { Some(rest) } else { rest.strip_prefix(' ') });
        rest = begun.and_then(|rest| rest.strip_prefix(part.as_str()));
    }
    rest == Some("")
}

/// The family name, or the given name.
pub(super) fn part(held: Option<&str>, value: Option<&Value>, least: MatchStrength) -> Comparison {
    Ok(compare(held, &name(value)?, least))
}

/// The middle name. An empty middle name is a value, and is compared as one.
pub(super) fn middle(held: Option<&str>, value: Option<&Value>, least: MatchStrength) -> Comparison {
    let claimed = finding::text(value)?;
    if !claimed.is_empty() {
        text::check_name_characters(&claimed).map_err(text_of)?;
    }
    Ok(compare(held, &claimed, least))
}

/// Any of the other names.
pub(super) fn other(held: &[String], value: Option<&Value>, least: MatchStrength) -> Comparison {
    let claimed = name(value)?;
    Ok(finding::any(held.iter().map(|held| compare(Some(held), &claimed, least))))
}

fn name(value: Option<&Value>) -> Result<Cow<'_, str>, Note> {
    let claimed = text::with_apostrophes(finding::text(value)?);
    text::check_name_characters(&claimed).map_err(text_of)?;
    Ok(claimed)
}

fn compare(held: Option<&str>, claimed: &str, least: MatchStrength) -> Finding {
    held.map_or(Finding::NOT_AVAILABLE, |held| Finding::text(strength(claimed, held), least))
}

/// Compares adjacent parts of a name joined together if one of them did not match alone. Tries all three parts, then pairs.
pub(super) fn join_parts(person: &Person, claims: &[Claim], findings: &mut [Finding], weakest: Weakest<'_>) {
    let Some(held) = &person.birth_name else { return };
    if findings.iter().all(|found| found.verdict == Verdict::Match) {
        return;
    }
    let held = [&held.family, &held.middle, &held.given];
    let places = [Attribute::FamilyName, Attribute::MiddleName, Attribute::GivenName]
        .map(|attribute| sole_claim(claims, findings, attribute));
    for run in [0..3, 0..2, 1..3] {
        let places: Vec<usize> = places[run.clone()].iter().flatten().copied().collect();
        if places.len() < run.len() {
            continue;
        }
        let claimed = joined(places.iter().filter_map(|&at| match &claims[at].value {
            Some(Value::Text(text)) => Some(text),
            _ => None,
        }));
        let whole = strength(&claimed, &joined(held[run].iter().copied()));
        for at in places {
            let found = &mut findings[at];
            let stronger = found.strength == MatchStrength::Unspecified || whole < found.strength;
            if found.verdict != Verdict::Match && whole != MatchStrength::Unspecified && stronger {
                // The claim was compared before, so its required strength is valid.
                let least = finding::required(&claims[at], weakest).unwrap_or(MatchStrength::Exact);
                *found = Finding::text(whole, least).with_note(api::NOTE_NAME_PARTS_JOINED);
            }
        }
    }
}

/// The index of the only claim on an attribute. `None` if that claim is invalid, or if there are several, which cannot be joined.
fn sole_claim(claims: &[Claim], findings: &[Finding], attribute: Attribute) -> Option<usize> {
    let mut places = (0..claims.len()).filter(|&at| claims[at].attribute() == attribute);
    let place = places.next().filter(|_| places.next().is_none())?;
    Some(place).filter(|&at| findings[at].verdict != Verdict::InvalidInput)
}
