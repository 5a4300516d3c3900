//! Corrects mistakes: annuls a fact, a birth or a merge, and revives a cancelled personal id.
//!
//! An annulment never rewrites the earlier versions of a record. It writes a new version, which states what was annulled and on
//! what grounds (`PersonRow.annuls`). An annulled [fact](crate::facts) stays in the row with those grounds, and the record is
//! computed without it. A merge is not a fact, so its annulment restores the versions from before it.
//!
//! Changes that were made after the mistake are handled as follows:
//!
//! * Normally the later change is kept.
//! * If keeping the later change may be wrong, the sender must confirm the annulment first (a plausibility warning, see
//!   `rules::doubt`). An example is annulling a man's death after his wife has remarried.
//! * If the later change contradicts the state to restore, the annulment is rejected with a message that says what to do first.
//!
//! Annulling the same event a second time changes nothing, even if the request id is different.
//!
//! # Deliberately absent
//!
//! * Annulling a correction of personal details. Correct it again.
//! * Annulling an annulment. Record the event again.

mod birth;
mod death;
mod fact;
mod family;
pub(crate) mod household;
mod merge;
mod number;
pub(crate) mod old_death;
pub(crate) mod old_marriage;
#[cfg(test)]
mod random;
#[cfg(test)]
pub(crate) mod tests;

use std::borrow::Cow;

pub(crate) use self::birth::annul as birth;
pub(crate) use self::death::{annul as death, reinstate};
pub(crate) use self::fact::annul as fact;
pub(crate) use self::family::annul_marriage as marriage;
pub(crate) use self::merge::{annul as merge, is_key_of_duplicate};
pub(crate) use self::number::revive;
use crate::level::is_version_1_annulment;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{AnnulledKind, Annulment, Grounds};
use dancu_proto::store::Command;

/// Returns the command as the oldest build in this cluster version would decode it. In version 0, an annulment decodes as an
/// event without a kind. All members must produce the same reply, so newer builds must decide on the same input.
pub(crate) fn as_decoded_by_oldest_build(command: &Command, level: u32) -> Cow<'_, Command> {
    if level > 0 || !command.writes().iter().any(is_version_1_annulment) {
        return Cow::Borrowed(command);
    }
    let mut seen = command.clone();
    for write in seen.writes_mut().iter_mut().filter(|write| is_version_1_annulment(write)) {
        if let Some(Kind::Event(event)) = &mut write.write {
            event.event = None;
        }
    }
    Cow::Owned(seen)
}

/// The annulment note for the versions that an annulment creates.
pub(crate) fn annulment(kind: AnnulledKind, revision: u64, grounds: Option<&Grounds>) -> Option<Annulment> {
    Some(Annulment { kind: kind.into(), revision, grounds: grounds.cloned() })
}
