//! Sums up a verification. Every method collects its [`Caveats`] here, and the outcome follows from them. Responses and receipts only
//! copy the result.
//!
//! A caveat must depend only on what the response may disclose, so pass the standing as it is sent, and the fields under review only
//! for a person whom the caller has shown to know.

use dancu_proto::json::Words as _;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Caveat, Claim, Consistency, CredentialVerdict, DatePrecision, MatchStrength,
    PartialDate, PersonField, PersonKey, Standing, Verdict, VerificationOutcome,
};

use crate::date;
use crate::fields::{Fields, Set};

/// A node that reaches a quorum confirms its state more often than this.
const FRESH_MS: u32 = 5_000;

/// The reasons why a verification is not confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct Caveats(Set<Caveat>);

impl Caveats {
    pub const NONE: Self = Self(Set::NONE);

    /// The caveats of any response that was read in this way.
    pub fn of_read(served: Consistency, staleness_bound_ms: u32) -> Self {
        let is_past = served == Consistency::AsOf;
        Self::NONE
            .with(Caveat::PastState, is_past)
            .with(Caveat::StaleData, !is_past && staleness_bound_ms > FRESH_MS)
    }

    /// Adds a caveat if it applies.
    pub fn with(self, caveat: Caveat, applies: bool) -> Self {
        if applies { Self(self.0.with(caveat)) } else { self }
    }

    /// Adds a verdict. UNSPECIFIED stands for a question that was not asked.
    pub fn verdict(self, verdict: Verdict) -> Self {
        match verdict {
            Verdict::Match | Verdict::Unspecified => self,
            Verdict::NoMatch => self.with(Caveat::Mismatch, true),
            _ => self.with(Caveat::NotCompared, true),
        }
    }

    /// Adds claims with their verdicts. `born` is the recorded birth date.
    pub fn claims(
        self,
        claims: &[Claim],
        verdicts: &[AttributeVerdict],
        born: Option<PartialDate>,
        today: PartialDate,
    ) -> Self {
        claims.iter().zip(verdicts).fold(self, |all, (claim, verdict)| {
            let is_match = verdict.verdict() == Verdict::Match;
            let (text, on) = match &claim.value {
                Some(Value::Text(text)) => (text.as_str(), claim.on),
                Some(Value::Address(address)) => (address.detail.as_str(), claim.on),
                Some(Value::Age(age)) => ("", age.on),
                _ => ("", claim.on),
            };
            let is_weak = verdict.strength() == MatchStrength::Folded && !text.is_ascii();
            let is_partial = verdict.attribute() == Attribute::BirthDate
                && verdict.precision() != DatePrecision::Day
                && born.is_some_and(|born| date::precision(&born) != verdict.precision());
            all.verdict(verdict.verdict())
                .with(Caveat::WeakMatch, is_match && is_weak)
                .with(Caveat::PartialDate, is_match && is_partial)
                .with(Caveat::UnderReview, verdict.under_review)
                .with(Caveat::OtherDate, on.is_some_and(|on| on != today))
        })
    }

    /// Adds a person. `relied_on` are the fields that the result depends on, besides the standing and those of claims.
    pub fn person(
        self,
        standing: Standing,
        is_id_cancelled: bool,
        under_review: Fields,
        relied_on: Fields,
    ) -> Self {
        let is_disputed =
            under_review.intersection(relied_on.with(PersonField::PhysicalStatus)) != Fields::NONE;
        self.with(Caveat::IdCancelled, is_id_cancelled)
            .with(Caveat::NotLiving, !matches!(standing, Standing::Alive | Standing::Unspecified))
            .with(Caveat::UnderReview, is_disputed && standing != Standing::Unspecified)
    }

    /// Adds the verdict on a document that was presented; UNSPECIFIED if it was not checked.
    pub fn document(self, verdict: CredentialVerdict) -> Self {
        use CredentialVerdict::{InForce, IssueDateRequired, Undetermined, Unspecified};
        match verdict {
            InForce => self,
            Unspecified | Undetermined | IssueDateRequired => self.with(Caveat::DocumentNotChecked, true),
            _ => self.with(Caveat::DocumentNotInForce, true),
        }
    }

    /// Adds the details of a scanned card that were not compared. Without its name and birth date, it may carry anybody's number.
    pub fn skipped(self, attributes: &[i32]) -> Self {
        let is_skipped = |attribute: Attribute| attributes.contains(&attribute.into());
        self.with(Caveat::NotCompared, is_skipped(Attribute::FullName) || is_skipped(Attribute::BirthDate))
    }

    /// The caveats in the order of their numbers.
    pub fn list(self) -> Vec<i32> {
        Caveat::NUMBERS.iter().copied().filter(|number| self.0.contains_number(*number)).collect()
    }

    /// The fields `outcome` and `caveats` of a response.
    pub fn conclude(self, all_match: bool) -> (i32, Vec<i32>) {
        let outcome = if !all_match || self.0.has(Caveat::DocumentNotInForce) {
            VerificationOutcome::NotConfirmed
        } else if self == Self::NONE {
            VerificationOutcome::Confirmed
        } else {
            VerificationOutcome::NeedsReview
        };
        (outcome.into(), self.list())
    }
}

/// The field that a key refers to, if any.
pub fn field_of(key: Option<&PersonKey>) -> Fields {
    match key.and_then(|key| key.key.as_ref()) {
        Some(Key::PersonalId(_)) => Fields::NONE.with(PersonField::PersonalId),
        Some(Key::OldIdNumber(_)) => Fields::NONE.with(PersonField::OldIdNumbers),
        Some(Key::Credential(_)) => Fields::NONE.with(PersonField::Credentials),
        Some(Key::PersonUid(_) | Key::Token(_)) | None => Fields::NONE,
    }
}
