//! Which writes may name an *outsider*: a person who lives outside the provinces or communes of the writer. None of them gives the
//! writer access, except by making the person its resident.
//!
//! | write | the outsider is identified by | the reason for a rejection is |
//! |---|---|---|
//! | a move into the writer's area | a number | hidden |
//! | an act that a resident takes part in | a personal id, name and birth date | given, because the registrar must act on it |
//! | a correction of the writer's own entry in the register book | a personal id, name and birth date | given |
//! | an annulment of the writer's own act | a number | hidden |
//!
//! Each such rejection counts toward the guess budget; see [`super::refusal`].

use dancu_messages::api;
use dancu_proto::error::{doubt_name, reject};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Doubt, ErrorReason, Party, PersonKey, Rejection, ResidenceKind, Write, WriteKind,
};

use super::Permissions;
use crate::date::{day_in_viet_nam, surely_before, years_after};
use crate::event_kind::EventKind;

pub(crate) fn event_of(write: &Write) -> Option<&Life> {
    if let Some(Kind::Event(event)) = &write.write { event.event.as_ref() } else { None }
}

/// Whether a write moves people into the writer's area.
pub(crate) fn moves_in(write: &Write, permissions: &Permissions) -> bool {
    matches!(event_of(write), Some(Life::Move(change)) if change.to.as_ref().is_some_and(|to| permissions.covers_address(to)))
}

pub(crate) fn may_annul_for_outsider(write: &Write) -> bool {
    EventKind::of_write(write).is_some_and(|kind| kind.may_annul_for_outsider)
}

/// Whether a write is one act of several people, in which only one needs to be a resident.
pub(crate) fn is_joint(write: &Write) -> bool {
    EventKind::of_write(write).is_some_and(|kind| kind.is_joint)
}

/// The names and birth dates that a write gives with its numbers.
pub(crate) fn parties(write: &Write) -> &[Party] {
    if let Some(Kind::Event(event)) = &write.write { &event.parties } else { &[] }
}

pub(crate) fn is_key_of(key: &PersonKey, party: &Party) -> bool {
    matches!(&key.key, Some(Key::PersonalId(number)) if *number == party.personal_id)
}

/// Whether a write may name an outsider by this key, if the name and birth date agree.
pub(crate) fn identifies(write: &Write, key: &PersonKey) -> bool {
    (is_joint(write) || !corrected_entries(write).is_empty())
        && parties(write).iter().any(|party| is_key_of(key, party))
}

/// The kinds of the writer's own entries that a write can correct.
pub(crate) fn corrected_entries(write: &Write) -> &'static [WriteKind] {
    EventKind::of_write(write).map_or(&[], |kind| kind.corrects_entries)
}

/// The warning for a permanent move of an outsider that is dated more than a year ago, unless it is confirmed. The move would replace a
/// past that the writer cannot see. The warning depends only on the request, so the writer may always learn it.
pub(crate) fn backdated_move(write: &Write, time_ms: u64, confirmed: &[Doubt]) -> Option<Rejection> {
    let Some(Life::Move(change)) = event_of(write) else { return None };
    let since = change.since.filter(|_| change.kind() == ResidenceKind::Permanent)?;
    let doubt = Doubt::BackdatedMove;
    if confirmed.contains(&doubt) || !surely_before(&years_after(&since, 1), &day_in_viet_nam(time_ms)) {
        return None;
    }

    let name = doubt_name(doubt);
    let detail = api::DoubtsUnconfirmed { doubts: name, option_value: name.to_lowercase() };
    Some(Rejection { doubts: vec![doubt.into()], ..reject(ErrorReason::Doubtful, "move.since", detail) })
}
