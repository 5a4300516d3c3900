//! Sums up a verification. Every method collects its [`Caveats`] here, and the outcome follows from them. Responses and receipts only
//! copy the result.
//!
//! A caveat must depend only on what the response may disclose, so pass the standing as it is sent, and the fields under review only
//! for a person whom the caller has shown to know.

use dancu_proto::json::Words as _;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Caveat, Claim, Consistency, CredentialType, CredentialVerdict,
    DatePrecision, MatchStrength, PartialDate, PersonField, PersonKey, Standing, Verdict,
    VerificationOutcome,
};

use crate::credential::carries_personal_id;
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

    /// Adds what the verdicts say about who the person is. `is_known` is true if the key proves it, as a token does. Call this last.
    pub fn identity(self, claims: &[Claim], verdicts: &[AttributeVerdict], is_known: bool) -> Self {
        let mut matching =
            claims.iter().zip(verdicts).filter(|(_, it)| it.verdict() == Verdict::Match).peekable();
        if is_known || self.0.has(Caveat::Mismatch) {
            self
        } else if matching.peek().is_none() && !claims.is_empty() {
            self.with(Caveat::NotIdentified, true)
        } else {
            self.with(
                Caveat::IdentityNotCompared,
                !matching.any(|(claim, verdict)| identifies(claim, verdict)),
            )
        }
    }

    /// The outcome. `requires_living` is the caller's [`Permissions::requires_living`](crate::policy::Permissions::requires_living).
    pub fn outcome(self, requires_living: bool) -> VerificationOutcome {
        use Caveat::{DocumentNotInForce, IdCancelled, Mismatch, NotIdentified, NotLiving};
        let has_any = |caveats: &[Caveat]| caveats.iter().any(|caveat| self.0.has(*caveat));
        if has_any(&[Mismatch, DocumentNotInForce, NotIdentified])
            || (requires_living && has_any(&[NotLiving, IdCancelled]))
        {
            VerificationOutcome::NotConfirmed
        } else if self == Self::NONE {
            VerificationOutcome::Confirmed
        } else {
            VerificationOutcome::NeedsReview
        }
    }

    /// The fields `outcome` and `caveats` of a response. See [`Self::outcome`].
    pub fn to_fields(self, requires_living: bool) -> (i32, Vec<i32>) {
        (self.outcome(requires_living).into(), self.list())
    }
}

/// Whether a matching claim shows that the caller knows the person, and not just a personal id, which encodes the gender, the year
/// of birth and a province.
fn identifies(claim: &Claim, verdict: &AttributeVerdict) -> bool {
    use Attribute as A;
    match claim.attribute() {
        A::FullName | A::GivenName | A::OtherName | A::OldIdNumber | A::ResidenceFileNo => true,
        A::BirthDate => verdict.precision() == DatePrecision::Day,
        _ => crate::matching::compares_address_detail(claim),
    }
}

/// The fields that a document's number refers to. That of an identity card is the personal id.
pub fn fields_of_document(kind: CredentialType) -> Fields {
    let fields = Fields::NONE.with(PersonField::Credentials);
    if carries_personal_id(kind) { fields.with(PersonField::PersonalId) } else { fields }
}

/// The fields that a key refers to.
pub fn field_of(key: Option<&PersonKey>) -> Fields {
    match key.and_then(|key| key.key.as_ref()) {
        Some(Key::PersonalId(_)) => Fields::NONE.with(PersonField::PersonalId),
        Some(Key::OldIdNumber(_)) => Fields::NONE.with(PersonField::OldIdNumbers),
        Some(Key::Credential(key)) => fields_of_document(key.r#type()),
        Some(Key::PersonUid(_) | Key::Token(_)) | None => Fields::NONE,
    }
}
