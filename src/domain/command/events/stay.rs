//! Records a temporary residence, or *stay*. A stay ends when the next one begins; see `facts::period`.

use dancu_proto::registry::{Fact, FactKind, FactUndo, Move, PartialDate, TemporaryResidence};

use crate::command::transaction::drafts::Drafts;
use crate::command::view::View;
use crate::consistency::{is_one_home, is_within_term, overlap};
use crate::date::{day_of, surely_before};
use crate::facts;

/// Records a stay of a drafted person. Returns false if it has no end date or exceeds the legal maximum.
pub(crate) fn record<V: View>(people: &mut Drafts<'_, V>, uid: u64, change: &Move) -> bool {
    let today = day_of(people.stamp.counters.time_ms);
    people.change_facts(uid, |all, source| {
        let new = TemporaryResidence { address: change.to.clone(), since: change.since, until: change.until };
        let is_same = |(_, held): &(usize, &Fact)| {
            // A stay that another one has displaced cannot be extended by a move without a date.
            let is_displaced = facts::end_of(all, held).and_then(|end| end.on) != facts::term(held);
            let since = change.since.or(is_displaced.then_some(today));
            facts::stay(all, held)
                .is_some_and(|held| is_same_stay(&held, &TemporaryResidence { since, ..new.clone() }))
        };
        let held =
            facts::valid(all, FactKind::TemporaryResidence).find(is_same).map(|(position, _)| position);
        let registered = |it: &Fact| TemporaryResidence {
            address: it.address.clone(),
            since: it.since,
            until: facts::term(it),
        };
        let mut stays = Vec::from_iter(held.map(|held| registered(&all[held])));
        let is_within_term = add_to(&mut stays, change, today);
        let TemporaryResidence { address, since, until } = stays.pop().unwrap_or_default();
        let position = held.unwrap_or_else(|| {
            let undo = Some(FactUndo { exclusive: true, ..FactUndo::default() });
            facts::record(all, Fact { undo, ..facts::new(FactKind::TemporaryResidence, since) }, source)
        });
        facts::correct(&mut all[position], source, |stay| {
            (stay.address, stay.since) = (address, since);
            facts::set_term(stay, until, source);
        });
        is_within_term
    })
}

/// Whether two stays overlap, at one address.
fn is_same_stay(held: &TemporaryResidence, new: &TemporaryResidence) -> bool {
    let homes = held.address.as_ref().zip(new.address.as_ref());
    homes.is_some_and(|(held, new)| held.detail.is_empty() == new.detail.is_empty() && is_one_home(held, new))
        && overlap(held, new)
}

/// Adds a temporary residence, or replaces the one at the same address that it extends or corrects. Returns false if it has no
/// end date or exceeds the legal maximum.
fn add_to(stays: &mut Vec<TemporaryResidence>, change: &Move, today: PartialDate) -> bool {
    let Move { to: address, since, until, .. } = change.clone();
    let new = TemporaryResidence { address, since, until };
    let held = stays.iter_mut().find(|held| is_same_stay(held, &new));
    let ends = held.as_ref().and_then(|held| held.until);
    let later = |from: PartialDate, day: PartialDate| if surely_before(&from, &day) { day } else { from };
    let begins = since.into_iter().chain(ends).fold(today, later);
    let is_within = is_within_term(&begins, until.as_ref());
    match held {
        Some(held) if is_another_period(held, &new) => {
            *held = joined(held, new, &today);
        }
        Some(held) => *held = TemporaryResidence { since: new.since.or(held.since), ..new },
        None => stays.push(new),
    }
    is_within
}

/// Whether a stay differs from the recorded one in both dates, as a renewal does. A change of one date is a correction.
fn is_another_period(held: &TemporaryResidence, new: &TemporaryResidence) -> bool {
    new.since.is_some() && new.since != held.since && new.until != held.until
}

/// One stay that covers the days of two overlapping stays. A date that the recorded stay lacks is taken from the new one, unless
/// the stay would then begin in the future.
fn joined(held: &TemporaryResidence, new: TemporaryResidence, today: &PartialDate) -> TemporaryResidence {
    let latest_start = held.since.unwrap_or(*today);
    let since = new.since.filter(|since| surely_before(since, &latest_start)).or(held.since);
    let until =
        held.until.filter(|held| new.until.is_some_and(|new| surely_before(&new, held))).or(new.until);
    TemporaryResidence { since, until, ..new }
}
