//! Constructs rejections, and names and describes error reasons and plausibility warnings ([`Doubt`]).
//!
//! A [`Rejection`] is a deterministic decision about a request, the same on every node. A machine fault is never a rejection.

use crate::registry::{Doubt, ErrorReason, Rejection};

/// Creates a rejection. `field` is a dotted path, or empty if no single field is at fault. `detail` describes the expected value
/// and must not contain personal data.
pub fn rejection(reason: ErrorReason, field: impl Into<String>, detail: impl Into<String>) -> Rejection {
    Rejection { reason: reason.into(), field: field.into(), detail: detail.into(), ..Rejection::default() }
}

/// The reason's name without its prefix, as in `google.rpc.ErrorInfo`: "IDENTIFIER_TAKEN".
pub fn reason_name(reason: ErrorReason) -> &'static str {
    let name = reason.as_str_name();
    name.strip_prefix("ERROR_REASON_").unwrap_or(name)
}

pub fn reason_named(name: &str) -> Option<ErrorReason> {
    ErrorReason::from_str_name(&format!("ERROR_REASON_{name}"))
}

/// A plausibility warning's name without its prefix, for example "RECORDED_ALREADY".
pub fn doubt_name(doubt: Doubt) -> &'static str {
    let name = doubt.as_str_name();
    name.strip_prefix("DOUBT_").unwrap_or(name)
}

pub fn doubt_named(name: &str) -> Option<Doubt> {
    Doubt::from_str_name(&format!("DOUBT_{name}"))
}

/// Describes a plausibility warning without quoting any record. The text for `RECORDED_ALREADY` is worded so that the person's
/// uid can follow it.
pub fn doubt_text(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::BirthDate => "the birth dates differ",
        Doubt::Gender => "the genders differ",
        Doubt::Name => "the names differ",
        Doubt::ParentAge => {
            "the age of a parent is unlikely: at a birth a mother is 12 to 55 years old, a father 12 to 80"
        }
        Doubt::RecordedAlready => "it seems that this person is recorded already",
        Doubt::LaterMarriage => {
            "the spouse has married again, and that marriage would stand (law 52/2014/QH13 article 67): annul it first if it does not"
        }
        Doubt::LaterChanges => {
            "the record that stayed has changed since the merge, and all of that would stay with it: look at its history"
        }
        Doubt::BirthInterval => {
            "the mother has another child, born less than nine months before or after this one"
        }
        Doubt::OtherFather => "the mother is married to another man",
        Doubt::EventDate => {
            "the records tell of something later than this day: the marriage, the birth of a child, or a paper that was issued"
        }
        Doubt::AdopterAge => {
            "an adopted child is under 16, and an adopter at least 20 years older, except step-parents, uncles and aunts (law \
             52/2010/QH12 articles 8 and 14)"
        }
        Doubt::EndedMarriage => {
            "the person was divorced or widowed since: this may be the marriage that ended. Name the spouse if registered, also one \
             who has died"
        }
        Doubt::HouseholdAddress => "other members of this household live at another address",
        Doubt::HeadLeaves => "the head leaves a household in which others stay: it needs a new head",
        Doubt::TemporaryTerm => {
            "a temporary residence has a last day, at most two years ahead (law 68/2020/QH14 article 27)"
        }
        Doubt::FormerUnit => "this administrative unit does not exist today",
        Doubt::Unspecified => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_named_without_its_prefix() {
        assert_eq!(reason_name(ErrorReason::IdentifierTaken), "IDENTIFIER_TAKEN");
        assert_eq!(reason_named("IDENTIFIER_TAKEN"), Some(ErrorReason::IdentifierTaken));
        assert_eq!(reason_named("NO_SUCH_REASON"), None);
    }
}
