//! Constructs rejections, and provides the names and descriptions of error reasons and plausibility warnings. A plausibility
//! warning ([`Doubt`]) rejects a write that looks like a mistake, until the client confirms the write.
//!
//! A [`Rejection`] is a deterministic refusal of a request, the same on every node. A fault of one machine, such as a disk error,
//! is never a rejection.
//!
//! The API sends each human-readable text in two forms: in English, and as a [`LocalizableMessage`] (a message id with
//! arguments). [`localizable`] converts a [`Message`] to the second form, and [`received`] converts it back.

use std::ptr;
use std::sync::LazyLock;

use dancu_messages::{Catalog, Language, Message, Text, api};

use crate::registry::{
    AttributeVerdict, CheckUinStructureResponse, Doubt, ErrorReason, LocalizableMessage, MessageArgument,
    Rejection,
};

/// Creates a rejection. `field` is a dotted path, or empty if no single field is at fault. `message` describes the expected value
/// and must not contain personal data.
pub fn reject(reason: ErrorReason, field: impl Into<String>, message: impl Into<Message>) -> Rejection {
    let message = message.into();
    Rejection {
        reason: reason.into(),
        field: field.into(),
        detail: message.english(),
        localizable: localizable(&message).map(Box::new),
        ..Rejection::default()
    }
}

/// Creates a rejection that has only an English text.
#[deprecated(note = "use `reject`, which also sets `localizable`")]
pub fn rejection(reason: ErrorReason, field: impl Into<String>, detail: impl Into<String>) -> Rejection {
    reject(reason, field, Message::verbatim(detail))
}

/// The id and the arguments of a message, for the wire; `None` for a verbatim string.
pub fn localizable(message: &Message) -> Option<LocalizableMessage> {
    let id = message.id()?.to_owned();
    let arguments = message.arguments().into_iter().map(|(name, value)| MessageArgument { name, value });
    Some(LocalizableMessage { id, arguments: arguments.collect() })
}

/// The message that a node sent. Without an id, as from an earlier release, it is recognized by its wording. With an id that this
/// build does not know, it is the English text verbatim.
pub fn received(localizable: Option<&LocalizableMessage>, english: &str) -> Message {
    received_in(&[&api::CATALOG], localizable, english)
}

fn received_in(
    catalogs: &[&'static Catalog],
    localizable: Option<&LocalizableMessage>,
    english: &str,
) -> Message {
    let Some(LocalizableMessage { id, arguments }) = localizable else {
        return if english.is_empty() { Message::verbatim("") } else { Message::recognize(english) };
    };
    let argument = |name: &str| arguments.iter().find(|it| it.name == name).map(|it| it.value.as_str());
    Message::from_flat(catalogs, id, &argument).unwrap_or_else(|| Message::verbatim(english))
}

/// The message of the API catalog whose English text this is. It is for the errors of released functions, which are `&'static str`.
pub fn text_of(english: &'static str) -> Message {
    static TEXTS: LazyLock<Vec<(&str, Text)>> = LazyLock::new(|| {
        let texts = api::CATALOG.samples(Language::En).filter_map(|(id, _)| api::CATALOG.text(id));
        texts.map(|text| (text.english(), text)).collect()
    });
    // `Text::english` always returns the same address, which distinguishes two messages with the same wording.
    let found = TEXTS.iter().find(|(text, _)| ptr::eq(*text, english));
    let found = found.or_else(|| TEXTS.iter().find(|(text, _)| *text == english));
    found.map_or_else(|| Message::recognize(english), |(_, text)| (*text).into())
}

impl Rejection {
    /// `detail` as a message.
    pub fn message(&self) -> Message {
        received(self.localizable.as_deref(), &self.detail)
    }

    /// Like [`Self::message`], for a rejection whose message may be from `catalog` instead of the API's.
    pub fn message_in(&self, catalog: &'static Catalog) -> Message {
        received_in(&[catalog, &api::CATALOG], self.localizable.as_deref(), &self.detail)
    }
}

impl AttributeVerdict {
    /// `note` as a message; an empty one if there is no note.
    pub fn note_message(&self) -> Message {
        let message = received(self.localizable.as_ref(), &self.note);
        if self.localizable.is_some() || message.id().is_some() {
            return message;
        }
        // Earlier releases sent "FIELD: DETAIL" for an invalid address, which has too little text of its own to be recognized.
        self.note.split_once(": ").map_or(message, |(field, cause)| {
            api::ClaimAddressInvalid { field, cause: Message::recognize(cause) }.into()
        })
    }
}

impl CheckUinStructureResponse {
    /// `problem` as a message; an empty one if the id is valid.
    pub fn problem_message(&self) -> Message {
        received(self.localizable.as_ref(), &self.problem)
    }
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

/// Describes a plausibility warning without quoting any record.
pub fn doubt_message(doubt: Doubt) -> Option<Text> {
    Some(match doubt {
        Doubt::BirthDate => api::DOUBT_BIRTH_DATE,
        Doubt::Gender => api::DOUBT_GENDER,
        Doubt::Name => api::DOUBT_NAME,
        Doubt::ParentAge => api::DOUBT_PARENT_AGE,
        Doubt::RecordedAlready => api::DOUBT_RECORDED_ALREADY,
        Doubt::LaterMarriage => api::DOUBT_LATER_MARRIAGE,
        Doubt::LaterChanges => api::DOUBT_LATER_CHANGES,
        Doubt::BirthInterval => api::DOUBT_BIRTH_INTERVAL,
        Doubt::OtherFather => api::DOUBT_OTHER_FATHER,
        Doubt::EventDate => api::DOUBT_EVENT_DATE,
        Doubt::AdopterAge => api::DOUBT_ADOPTER_AGE,
        Doubt::EndedMarriage => api::DOUBT_ENDED_MARRIAGE,
        Doubt::HouseholdAddress => api::DOUBT_HOUSEHOLD_ADDRESS,
        Doubt::HeadLeaves => api::DOUBT_HEAD_LEAVES,
        Doubt::TemporaryTerm => api::DOUBT_TEMPORARY_TERM,
        Doubt::FormerUnit => api::DOUBT_FORMER_UNIT,
        Doubt::ProbableDuplicate => api::DOUBT_PROBABLE_DUPLICATE,
        Doubt::NoNationality => api::DOUBT_NO_NATIONALITY,
        Doubt::NoResidence => api::DOUBT_NO_RESIDENCE,
        Doubt::DatesRemoved => api::DOUBT_DATES_REMOVED,
        Doubt::ValuesDropped => api::DOUBT_VALUES_DROPPED,
        Doubt::MarriedAlready => api::DOUBT_MARRIED_ALREADY,
        Doubt::EarlierMarriage => api::DOUBT_EARLIER_MARRIAGE,
        Doubt::MarriageRecorded => api::DOUBT_MARRIAGE_RECORDED,
        Doubt::MaritalStatusDropped => api::DOUBT_MARITAL_STATUS_DROPPED,
        Doubt::NationalityDropped => api::DOUBT_NATIONALITY_DROPPED,
        Doubt::LaterDeath => api::DOUBT_LATER_DEATH,
        Doubt::MotherReplaced => api::DOUBT_MOTHER_REPLACED,
        Doubt::FatherReplaced => api::DOUBT_FATHER_REPLACED,
        Doubt::AdoptersNotMarried => api::DOUBT_ADOPTERS_NOT_MARRIED,
        Doubt::LeavesHousehold => api::DOUBT_LEAVES_HOUSEHOLD,
        Doubt::NoHead => api::DOUBT_NO_HEAD,
        Doubt::UnendedMarriage => api::DOUBT_UNENDED_MARRIAGE,
        Doubt::EarlierFact => api::DOUBT_EARLIER_FACT,
        Doubt::OlderThanRecord => api::DOUBT_OLDER_THAN_RECORD,
        Doubt::AnnulledBefore => api::DOUBT_ANNULLED_BEFORE,
        Doubt::CorrectedBefore => api::DOUBT_CORRECTED_BEFORE,
        Doubt::ActCorrected => api::DOUBT_ACT_CORRECTED,
        Doubt::SimilarAct => api::DOUBT_SIMILAR_ACT,
        Doubt::PartyRegistered => api::DOUBT_PARTY_REGISTERED,
        Doubt::CitizenUnregistered => api::DOUBT_CITIZEN_UNREGISTERED,
        Doubt::FormerAddress => api::DOUBT_FORMER_ADDRESS,
        Doubt::EndsMarriage => api::DOUBT_ENDS_MARRIAGE,
        Doubt::NumberUsed => api::DOUBT_NUMBER_USED,
        Doubt::BackdatedMove => api::DOUBT_BACKDATED_MOVE,
        Doubt::Unspecified => return None,
    })
}

/// [`doubt_message`] in English; empty for the unspecified value.
pub fn doubt_text(doubt: Doubt) -> &'static str {
    doubt_message(doubt).map_or("", Text::english)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::Words as _;

    #[test]
    fn a_reason_is_named_without_its_prefix() {
        assert_eq!(reason_name(ErrorReason::IdentifierTaken), "IDENTIFIER_TAKEN");
        assert_eq!(reason_named("IDENTIFIER_TAKEN"), Some(ErrorReason::IdentifierTaken));
        assert_eq!(reason_named("NO_SUCH_REASON"), None);
    }

    #[test]
    fn message_survives_a_rejection_whatever_its_english_text() {
        let message = Message::from(api::DeniedRead { field: "gender", cause: api::DENIED_BECAUSE_PURPOSE });
        let sent = reject(ErrorReason::AttributeNotPermitted, "fields", &message);
        assert_eq!(sent.detail, message.english());
        assert_eq!(Rejection { detail: "reworded".into(), ..sent }.message(), message);
    }

    #[test]
    fn text_without_an_id_is_recognized_and_an_unknown_id_is_not() {
        assert_eq!(received(None, "at most 8 items"), api::AtMostItems { max: 8 }.into());
        let later = LocalizableMessage { id: "of-a-later-release".into(), arguments: Vec::new() };
        assert_eq!(received(Some(&later), "at most 8 items"), Message::verbatim("at most 8 items"));
        let note =
            AttributeVerdict { note: "unit_edition: not a known edition".into(), ..Default::default() };
        let expected = api::ClaimAddressInvalid { field: "unit_edition", cause: api::UNKNOWN_EDITION };
        assert_eq!(note.note_message(), expected.into());
    }

    #[test]
    fn english_text_leads_back_to_its_message() {
        for text in api::CATALOG.samples(Language::En).filter_map(|(id, _)| api::CATALOG.text(id)) {
            assert_eq!(text_of(text.english()), text.into());
        }
        assert_eq!(text_of(crate::json::DATE_EXPECTED), api::JSON_EXPECTED_DATE.into());
        assert_eq!(text_of("in no catalog"), Message::verbatim("in no catalog"));
    }

    #[test]
    fn every_doubt_has_the_message_that_its_name_looks_up() {
        for doubt in Doubt::NUMBERS.iter().map(|number| Doubt::try_from(*number).unwrap()) {
            assert_eq!(doubt_message(doubt), api::CATALOG.named("doubt-", doubt_name(doubt)));
        }
    }
}
