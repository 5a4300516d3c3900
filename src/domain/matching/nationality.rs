//! The codes for nationalities, and the comparison of a claimed nationality.

use dancu_messages::api;
use dancu_proto::registry::claim::Value;

use super::finding::{self, Comparison, Finding};
use crate::level::VERSION_4;
use crate::validate::is_nationality;

/// The nationality of a citizen of Viet Nam.
pub const VIETNAMESE: &str = "VN";
/// The code of ICAO Doc 9303 for a stateless person.
pub const STATELESS: &str = "XXA";
/// The code of ICAO Doc 9303 for a person of undetermined nationality.
pub const UNDETERMINED_NATIONALITY: &str = "XXX";

/// Whether a code is [`STATELESS`] or [`UNDETERMINED_NATIONALITY`].
pub fn is_without_country(code: &str) -> bool {
    matches!(code, STATELESS | UNDETERMINED_NATIONALITY)
}

/// Matches any of the person's nationalities. An undetermined nationality neither confirms nor refutes another claim.
pub(super) fn compare(held: &[String], value: Option<&Value>, level: u32) -> Comparison {
    let claimed = finding::text(value)?;
    if !is_nationality(&claimed, VERSION_4) {
        return Err(api::NATIONALITY_FORMAT.into());
    }
    Ok(match held {
        // From version 4 on, `editions` fills in VN for the records that meant it.
        [] if level < VERSION_4 => Finding::code(claimed == VIETNAMESE),
        [] => Finding::NOT_AVAILABLE.with_note(api::NATIONALITY_NOT_RECORDED),
        [only] if only == UNDETERMINED_NATIONALITY && claimed != UNDETERMINED_NATIONALITY => {
            Finding::NOT_AVAILABLE.with_note(api::NATIONALITY_UNDETERMINED)
        }
        _ => Finding::code(held.iter().any(|code| *code == claimed)),
    })
}
