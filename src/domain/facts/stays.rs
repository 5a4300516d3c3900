//! The periods of temporary residences, and which of them the record shows.
//!
//! An *unconfirmed* stay is stored as removed by the move that recorded it, and its confirmation annuls that end. Release 0.5.0
//! therefore ignores it too during an upgrade.

use dancu_proto::registry::{
    EndCause, Fact, FactEnd, FactKind, FactSource, PartialDate, TemporaryResidence, WriteKind,
};

use super::period::{day_of, end_of, known_from, term};
use super::{end, homes, valid, write_of};
use crate::date::{day_before, surely_before};
use crate::validate::LIST_ITEMS;

const STAY: FactKind = FactKind::TemporaryResidence;

/// The address and the days of a valid stay; `None` if it is unconfirmed, was removed, or was displaced on its first day.
pub(crate) fn period(facts: &[Fact], fact: &Fact) -> Option<TemporaryResidence> {
    let end = end_of(facts, fact);
    let is_gone = end.is_some_and(|end| {
        end.cause == EndCause::Removed || fact.since.is_some_and(|since| end.is_before(&since))
    });
    let until = end.and_then(|end| end.on);
    (!is_gone).then(|| TemporaryResidence { address: fact.address.clone(), since: fact.since, until })
}

/// Whether a stay has ended, and has made room in the record for later ones.
pub(crate) fn is_archived(facts: &[Fact], fact: &Fact) -> bool {
    let later = || {
        valid(facts, STAY)
            .map(|(_, it)| it)
            .skip_while(|it| it.number != fact.number)
            .filter(|it| !is_unconfirmed(it))
    };
    later().count() > LIST_ITEMS
        && end_of(facts, fact)
            .is_some_and(|end| later().any(|it| end.is_before(&day_of(it.recorded.as_ref()))))
}

/// Whether an end of a fact is the mark of a stay that needed confirmation.
pub(super) fn is_mark(fact: &Fact, end: &FactEnd) -> bool {
    end.cause() == EndCause::Removed && write_of(fact) == WriteKind::Move && end.recorded == fact.recorded
}

pub(crate) fn is_unconfirmed(fact: &Fact) -> bool {
    fact.ends.iter().any(|end| is_mark(fact, end) && end.annulled.is_none())
}

pub(crate) fn mark_unconfirmed(stay: &mut Fact) {
    end(stay, EndCause::Removed, None, &stay.recorded.clone().unwrap_or_default());
}

pub(crate) fn confirm(stay: &mut Fact, source: &FactSource) {
    if let Some(mark) = stay.ends.iter().position(|end| is_mark(stay, end)) {
        stay.ends[mark].annulled.get_or_insert_with(|| source.clone());
    }
}

/// Removes the confirmation from a stay whose dates or address have changed since.
pub(crate) fn forget_confirmation(stay: &mut Fact) {
    if let Some(mark) = stay.ends.iter().position(|end| is_mark(stay, end) && end.annulled.is_some()) {
        stay.ends.remove(mark);
    }
}

/// Sets the last day for which a stay is registered.
pub(crate) fn set_term(stay: &mut Fact, until: Option<PartialDate>, source: &FactSource) {
    if term(stay) != until {
        stay.ends.retain(|end| end.cause() != EndCause::Term);
        until.into_iter().for_each(|until| end(stay, EndCause::Term, Some(until), source));
    }
}

/// Ends each stay when its address becomes the permanent residence, and removes such ends that no longer apply.
pub(crate) fn settle(facts: &mut [Fact], source: &FactSource) {
    for position in valid(facts, STAY).map(|(position, _)| position).collect::<Vec<_>>() {
        let stay = &facts[position];
        let is_during = |day: &PartialDate| {
            !surely_before(day, &known_from(stay))
                && !term(stay).is_some_and(|last| surely_before(&last, day))
        };
        let there =
            valid(facts, FactKind::PermanentResidence).filter(|(_, home)| homes::share_address(home, stay));
        let last = there.filter_map(|(_, home)| home.since).find(is_during).map(|since| day_before(&since));
        let stay = &mut facts[position];
        stay.ends.retain(|end| end.cause() != EndCause::Succeeded || end.on == last);
        if last.is_some() && stay.ends.iter().all(|end| end.cause() != EndCause::Succeeded) {
            end(stay, EndCause::Succeeded, last, source);
        }
    }
}
