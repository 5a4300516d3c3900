//! The reasons that qualify the result of a row: how its person was identified, and what was compared only in part.

use dancu_ui::language::Text;
use serde::{Deserialize, Serialize};

use crate::m;

/// Defines the reasons with their names and explanations.
macro_rules! reasons {
    ($($(#[$doc:meta])* $reason:ident, $word:literal, $label:ident;)+) => {
        /// A reason that qualifies a result.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        pub enum Reason {
            $($(#[$doc])* $reason,)+
        }

        impl Reason {
            /// The reason's name in JSON output.
            pub fn word(self) -> &'static str {
                match self {
                    $(Self::$reason => $word,)+
                }
            }

            /// The reason in words.
            pub fn label(self) -> Text {
                match self {
                    $(Self::$reason => m::$label,)+
                }
            }
        }
    };
}

reasons! {
    /// A search by name found the person.
    FoundByName, "found_by_name", REASON_FOUND_BY_NAME;
    /// The row's first number did not identify anyone, but another one did.
    FoundByOtherNumber, "found_by_other_number", REASON_FOUND_BY_OTHER_NUMBER;
    /// The holder of the number has another name, so either the name or the number is wrong.
    NameOrNumber, "name_or_number", REASON_NAME_OR_NUMBER;
    /// Somebody has the row's name and birth date, but not its number.
    NamesakeWithOtherNumber, "namesake_with_other_number", REASON_NAMESAKE_WITH_OTHER_NUMBER;
    /// Somebody has the row's name and birth date, but the other gender.
    NamesakeOfOtherGender, "namesake_of_other_gender", REASON_NAMESAKE_OF_OTHER_GENDER;
    /// Somebody fits the row, except that the birth date is off by a day, a month or a year.
    NamesakeWithOtherBirthDate, "namesake_with_other_birth_date", REASON_NAMESAKE_WITH_OTHER_BIRTH_DATE;
    /// The row fits several people.
    SeveralNamesakes, "several_namesakes", REASON_SEVERAL_NAMESAKES;
    /// Too little of the row confirms a namesake.
    UnconfirmedNamesake, "unconfirmed_namesake", REASON_UNCONFIRMED_NAMESAKE;
    /// No search by name was possible.
    NotSearched, "not_searched", REASON_NOT_SEARCHED;
    /// The agency does not see the people of other provinces, among whom the row's person may be.
    OnlyOwnProvinces, "only_own_provinces", REASON_ONLY_OWN_PROVINCES;
    /// Another person in the list has the same number.
    SharedNumber, "shared_number", REASON_SHARED_NUMBER;
    /// An earlier row is about the same person.
    Repeated, "repeated", REASON_REPEATED;
    /// A name differs, but only in its diacritics or spelling.
    OnlyDiacritics, "only_diacritics", REASON_ONLY_DIACRITICS;
    /// A name matches because the agency's policies ignore diacritics or spelling.
    LooseMatch, "loose_match", CHECK_LOOSE_MATCH;
    /// The commune of an address is unknown.
    OnlyProvince, "only_province", REASON_ONLY_PROVINCE;
    /// The record's birth date is less precise than the row's.
    OnlyPartOfDate, "only_part_of_date", REASON_ONLY_PART_OF_DATE;
    /// Neither the name nor the full birth date confirms that the number is the row's.
    OnlyNumber, "only_number", REASON_ONLY_NUMBER;
    /// The registry has no conclusive value.
    NotKnown, "not_known", REASON_NOT_KNOWN;
    /// Nobody has the number of a document.
    UnknownDocument, "unknown_document", REASON_UNKNOWN_DOCUMENT;
    /// Somebody else has the number of a document.
    OthersDocument, "document_of_another", REASON_OTHERS_DOCUMENT;
    /// A cell cannot be read.
    UnreadableCell, "unreadable_cell", REASON_UNREADABLE_CELL;
    /// The registry did not say whether the person is alive.
    StandingUnknown, "standing_unknown", REASON_STANDING_UNKNOWN;
    /// The person's commune is reviewing a report that a compared value of the record is wrong.
    UnderReview, "under_review", REASON_UNDER_REVIEW;
    /// A document of the row is expired, suspended or revoked.
    DocumentNotInForce, "document_not_in_force", REASON_DOCUMENT_NOT_IN_FORCE;
    /// The row's birth date is less precise than the recorded one.
    PartialDate, "partial_date", REASON_PARTIAL_DATE;
    /// The user permitted stale reads, and the node was behind.
    StaleData, "stale_data", REASON_STALE_DATA;
    /// The agency's feed now has the person.
    Subscribed, "subscribed", REASON_SUBSCRIBED;
    /// The person is not identified beyond doubt, or the registry rejected the subscription.
    NotSubscribed, "not_subscribed", REASON_NOT_SUBSCRIBED;
    /// The row is hidden or ragged, or a cell was not read as written.
    Remark, "remark", REASON_REMARK;
}
