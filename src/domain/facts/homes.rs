//! Relates the observed permanent residences, which have no date, to the dated ones.

use dancu_proto::registry::{Address, Fact, FactKind, FactSource, PartialDate};

use super::period::{day_of, known_from};
use super::{is_listed, is_update, last, revision, valid};
use crate::consistency::{is_same_address, is_same_home};
use crate::date::{surely_before, years_after};

const HOME: FactKind = FactKind::PermanentResidence;

/// Whether two facts have the same address, or both have none.
pub(crate) fn share_address(one: &Fact, other: &Fact) -> bool {
    match &other.address {
        Some(address) => is_at(one, address),
        None => one.address.is_none(),
    }
}

/// Whether a fact continues the residence before it. An observation does so even if it gives the home in more or less detail.
pub(super) fn continues(earlier: &Fact, later: &Fact) -> bool {
    let homes = earlier.address.as_ref().zip(later.address.as_ref());
    share_address(earlier, later)
        || (later.since.is_none() && homes.is_some_and(|(one, other)| is_same_home(one, other)))
}

pub(crate) fn is_at(fact: &Fact, address: &Address) -> bool {
    fact.address.as_ref().is_some_and(|own| is_same_address(own, address))
}

/// Whether an observation belongs after a move. The file from which a record was created may be older than its import, so its
/// address yields to the moves of the year before. Lists keep people who have left, so every address yields to a deregistration.
pub(super) fn is_observed_after(held: &Fact, moved: &Fact) -> bool {
    let (Some(since), Some(to), None, Some(_)) = (&moved.since, &moved.address, held.since, &held.address)
    else {
        return false;
    };
    let observed = known_from(held);
    moved.kind() == HOME
        && if is_at(held, to) {
            !surely_before(&observed, since)
        } else if is_listed(held) {
            surely_before(since, &observed)
        } else {
            revision(held) == 0 && surely_before(&years_after(since, 1), &observed)
        }
}

/// Whether an update replaces an observation, because the same agency made that on the same day.
pub(super) fn is_replaced_by(held: &Fact, update: &FactSource) -> bool {
    is_listed(held)
        && is_update(update.write())
        && held
            .recorded
            .as_ref()
            .is_some_and(|it| it.agency_id == update.agency_id && day_of(Some(it)) == day_of(Some(update)))
}

/// Whether a listed address says nothing about the time before it: the list was replaced on its day, or it repeats a known address
/// although the person had died or been deregistered by then.
pub(super) fn is_outdated(facts: &[Fact], position: usize) -> bool {
    let held = &facts[position];
    if !is_listed(held) || held.address.is_none() {
        return false;
    }
    let next = valid(facts, HOME).find(|(at, _)| *at > position).map(|(_, it)| it);
    let death = last(facts, FactKind::Death).map(|it| &facts[it]);
    let had_left = next
        .into_iter()
        .chain(death)
        .filter_map(|it| it.since)
        .any(|left| surely_before(&left, &known_from(held)));
    next.is_some_and(|it| {
        it.since.is_none() && it.recorded.as_ref().is_some_and(|by| is_replaced_by(held, by))
    }) || (had_left && valid(facts, HOME).any(|(_, it)| it.since.is_some() && share_address(it, held)))
}

/// The positions of the facts since the person came to the present address, latest first.
pub(crate) fn at_present_address(facts: &[Fact]) -> impl Iterator<Item = usize> {
    std::iter::successors(last(facts, HOME), |later| {
        last(&facts[..*later], HOME).filter(|it| continues(&facts[*it], &facts[*later]))
    })
}

/// The date on which the person came to the present address, if it is known.
pub(super) fn present_since(facts: &[Fact]) -> Option<PartialDate> {
    let first = &facts[at_present_address(facts).last()?];
    first.since.filter(|_| first.address.is_some())
}
