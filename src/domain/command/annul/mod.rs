//! Corrects mistaken events: annuls a death, a marriage or a merge, and revives a cancelled personal id.
//!
//! ```text
//! revision   12                         15                   17                     21
//! history    married, head of HS1  ->   DECEASED, alone  ->  address corrected  ->  married, head of HS1, new address
//!            state to restore           the mistake          a later change, kept   the annulment; names revision 15 and the grounds
//! ```
//!
//! History is never rewritten: an annulment creates new versions, which name the annulled event (`PersonRow.annuls`).
//! The state to restore comes from the history, which is equal on all nodes (`past.rs`). A field is restored only if it
//! has not changed since the mistake: later changes win. If that may be wrong, for example after another marriage of
//! the widow, the annulment raises a doubt (`doubt.rs`). If the two contradict each other, the annulment is refused,
//! and the message says what to do first.
//!
//! Repeating an annulment under a new request id changes nothing.
//!
//! # Deliberately absent
//!
//! Annulments of events that another write corrects: a divorce is corrected by a marriage, a birth by
//! `SetPersonStatus`, and a move, a correction or an adoption by another one. A marriage that was recorded after a death: it left no
//! link, so an update corrects the marital status, and a death that is annulled does not bring it back. Annulling two mistakes in the order in
//! which they were made: the last one must be annulled first.

mod death;
mod household;
mod marriage;
mod merge;
mod number;
mod past;
#[cfg(test)]
mod random;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

pub(super) use self::death::annul as death;
pub(super) use self::marriage::annul as marriage;
pub(super) use self::merge::annul as merge;
pub(super) use self::number::revive;
pub(super) use self::past::wedding;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{AnnulledKind, Annulment, Grounds, Write};
use dancu_proto::store::Command;

/// Whether a write annuls an event or revives an id. Builds of the first release do not know these writes.
pub fn is_annulment(write: &Write) -> bool {
    use Life::{AnnulDeath, AnnulMarriage, AnnulMerge, RevivePersonalId};
    let Some(Kind::Event(event)) = &write.write else { return false };
    matches!(event.event, Some(AnnulDeath(_) | AnnulMarriage(_) | AnnulMerge(_) | RevivePersonalId(_)))
}

/// The command as a build that knows only these rules decodes it: an annulment becomes an event without a kind. All
/// members must reach the same reply, so every node decides on the oldest member's reading.
pub(super) fn as_known(command: &Command, level: u32) -> Cow<'_, Command> {
    if level > 0 || !command.writes().iter().any(is_annulment) {
        return Cow::Borrowed(command);
    }
    let mut seen = command.clone();
    for write in seen.writes_mut().iter_mut().filter(|write| is_annulment(write)) {
        if let Some(Kind::Event(event)) = &mut write.write {
            event.event = None;
        }
    }
    Cow::Owned(seen)
}

/// The annulment note for the versions that an annulment creates.
fn annulment(kind: AnnulledKind, revision: u64, grounds: Option<&Grounds>) -> Option<Annulment> {
    Some(Annulment { kind: kind.into(), revision, grounds: grounds.cloned() })
}
