//! The result of comparing one claim (a value that a caller wants verified) with a record. This module also validates two parts
//! of a claim: its string value, and its required match strength (how closely the claimed and stored strings must agree).

use std::borrow::Cow;

use dancu_messages::{Message, Text, api};
use dancu_proto::error::localizable;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{AttributeVerdict, Claim, DatePrecision, MatchStrength, Verdict};

use super::Weakest;
use crate::text;
use crate::validate::CLAIM_CHARS;

/// A verdict and its details, not yet tied to an attribute.
pub(super) struct Finding {
    pub verdict: Verdict,
    pub strength: MatchStrength,
    pub precision: DatePrecision,
    pub note: Option<Note>,
}

/// A finding, or the reason why the claim is invalid.
pub(super) type Comparison = Result<Finding, Note>;

/// An explanation for the caller.
pub(super) type Note = Message;

impl Finding {
    /// A verdict without details.
    pub const fn of(verdict: Verdict) -> Self {
        let (strength, precision) = (MatchStrength::Unspecified, DatePrecision::Unspecified);
        Self { verdict, strength, precision, note: None }
    }

    /// The record has no value to compare with.
    pub const NOT_AVAILABLE: Self = Self::of(Verdict::NotAvailable);

    /// MATCH if a predicate holds for the record, else NO_MATCH.
    pub const fn yes(holds: bool) -> Self {
        Self::of(if holds { Verdict::Match } else { Verdict::NoMatch })
    }

    /// The result for numbers and codes, which are equal or not.
    pub fn code(equal: bool) -> Self {
        let strength = if equal { MatchStrength::Exact } else { MatchStrength::Unspecified };
        Self { strength, ..Self::yes(equal) }
    }

    /// The result for strings that match with `strength`. It is a MATCH if that is at least as strong as `least`.
    pub fn text(strength: MatchStrength, least: MatchStrength) -> Self {
        let enough = strength != MatchStrength::Unspecified && strength <= least;
        Self { strength, ..Self::yes(enough) }
    }

    /// A malformed claim, with the expected form.
    pub fn invalid(note: Note) -> Self {
        Self { note: Some(note), ..Self::of(Verdict::InvalidInput) }
    }

    /// Adds a note.
    pub fn with_note(self, note: Text) -> Self {
        Self { note: Some(note.into()), ..self }
    }

    /// The finding as an API message.
    pub fn verdict_on(self, attribute: i32) -> AttributeVerdict {
        AttributeVerdict {
            under_review: false,
            attribute,
            verdict: self.verdict.into(),
            strength: self.strength.into(),
            precision: self.precision.into(),
            note: self.note.as_ref().map(Message::english).unwrap_or_default(),
            localizable: self.note.as_ref().and_then(localizable),
            on: None,
        }
    }
}

/// The best of several findings, for claims where any one match is enough. NOT_AVAILABLE if there are no findings.
pub(super) fn any(findings: impl Iterator<Item = Finding>) -> Finding {
    let rank = |found: &Finding| match found.verdict {
        Verdict::Match => 0,
        Verdict::NotAvailable => 1,
        _ => 2,
    };
    // The proto numbers strengths from the strongest, 1; UNSPECIFIED is 0 and counts as the weakest.
    let weakness = |found: &Finding| (found.strength as u8).wrapping_sub(1);
    findings.min_by_key(|found| (rank(found), weakness(found))).unwrap_or(Finding::NOT_AVAILABLE)
}

pub(super) fn required(claim: &Claim, weakest: Weakest<'_>) -> Result<MatchStrength, Note> {
    let asked = match MatchStrength::try_from(claim.required_strength) {
        Ok(MatchStrength::Unspecified) if claim.weakest_permitted => {
            weakest(claim.attribute()).max(MatchStrength::Canonical)
        }
        Ok(MatchStrength::Unspecified) => MatchStrength::Canonical,
        Ok(asked) => asked,
        Err(_) => return Err(api::CLAIM_STRENGTH_UNKNOWN.into()),
    };
    if asked <= weakest(claim.attribute()).max(MatchStrength::Canonical) {
        return Ok(asked);
    }
    Err(api::CLAIM_STRENGTH_NOT_PERMITTED.into())
}

/// The claim's string value, normalized. The length limit applies after normalization.
pub(super) fn text(value: Option<&Value>) -> Result<Cow<'_, str>, Note> {
    let Some(Value::Text(claimed)) = value else { return Err(api::CLAIM_NEEDS_TEXT.into()) };
    let claimed = text::nfc_trimmed(claimed);
    if text::longer_than(&claimed, CLAIM_CHARS) {
        Err(api::AtMostCharacters { max: CLAIM_CHARS }.into())
    } else {
        Ok(claimed)
    }
}
