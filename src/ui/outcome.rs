//! Shows the outcome of a verification and its caveats, as the registry has computed them.

use dancu_proto::json::{named, word};
use dancu_proto::registry::{Attribute, Caveat, VerificationOutcome};
use serde_json::{Value, json};

use crate::language::{Text, localize, tr};
use crate::m;
use crate::words::in_words;

/// An outcome with the names of its caveats, as in a receipt.
pub struct Conclusion {
    pub outcome: VerificationOutcome,
    pub caveats: Vec<String>,
    /// The details of a scanned card that the outcome does not cover.
    pub skipped: Vec<Attribute>,
}

impl Conclusion {
    /// Takes the fields of a response. A caveat of a later release keeps its number.
    pub fn of(outcome: VerificationOutcome, caveats: &[i32]) -> Self {
        let name = |number: &i32| {
            Caveat::try_from(*number).map_or_else(|_| number.to_string(), |it| word(it).to_owned())
        };
        Self { outcome, caveats: caveats.iter().map(name).collect(), skipped: Vec::new() }
    }

    /// Adds the field `skipped` of a response.
    #[must_use]
    pub fn without(self, skipped: impl Iterator<Item = Attribute>) -> Self {
        Self { skipped: skipped.collect(), ..self }
    }

    /// The outcome in words.
    pub fn title(&self) -> &'static str {
        tr(match self.outcome {
            VerificationOutcome::Confirmed => m::OUTCOME_CONFIRMED,
            VerificationOutcome::NeedsReview => m::OUTCOME_NEEDS_REVIEW,
            VerificationOutcome::NotConfirmed => m::OUTCOME_NOT_CONFIRMED,
            VerificationOutcome::Unspecified => m::OUTCOME_UNKNOWN,
        })
    }

    /// The caveats and the skipped details in words.
    pub fn reasons(&self) -> impl Iterator<Item = String> {
        let reason = |name: &String| named(name).and_then(caveat).map_or_else(|| name.clone(), localize);
        let attributes = self.skipped.iter().copied().map(in_words).collect::<Vec<_>>().join(", ");
        let skipped = (!attributes.is_empty()).then(|| localize(m::OutcomeSkipped { attributes }));
        self.caveats.iter().map(reason).chain(skipped)
    }

    /// A line with the outcome, and one for each reason.
    pub fn text(&self) -> String {
        self.reasons().fold(self.title().to_owned(), |text, reason| text + "\n- " + &reason)
    }

    /// The members `outcome`, `caveats` and, if there are any such details, `skipped`.
    pub fn json(&self) -> Value {
        let mut json = json!({ "outcome": word(self.outcome), "caveats": self.caveats });
        if !self.skipped.is_empty() {
            json["skipped"] = self.skipped.iter().copied().map(word).collect();
        }
        json
    }
}

/// A caveat in words.
pub fn caveat(caveat: Caveat) -> Option<Text> {
    Some(match caveat {
        Caveat::Unspecified => return None,
        Caveat::Mismatch => m::CAVEAT_MISMATCH,
        Caveat::NotCompared => m::CAVEAT_NOT_COMPARED,
        Caveat::NotLiving => m::CAVEAT_NOT_LIVING,
        Caveat::IdCancelled => m::CAVEAT_ID_CANCELLED,
        Caveat::DocumentNotInForce => m::CAVEAT_DOCUMENT_NOT_IN_FORCE,
        Caveat::DocumentNotChecked => m::CAVEAT_DOCUMENT_NOT_CHECKED,
        Caveat::UnderReview => m::CAVEAT_UNDER_REVIEW,
        Caveat::WeakMatch => m::CAVEAT_WEAK_MATCH,
        Caveat::PartialDate => m::CAVEAT_PARTIAL_DATE,
        Caveat::SharedNumber => m::CAVEAT_SHARED_NUMBER,
        Caveat::OtherDate => m::CAVEAT_OTHER_DATE,
        Caveat::PastState => m::CAVEAT_PAST_STATE,
        Caveat::StaleData => m::CAVEAT_STALE_DATA,
        Caveat::NotIdentified => m::CAVEAT_NOT_IDENTIFIED,
        Caveat::IdentityNotCompared => m::CAVEAT_IDENTITY_NOT_COMPARED,
        Caveat::RenewalDue => m::CAVEAT_RENEWAL_DUE,
    })
}
