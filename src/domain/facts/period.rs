//! Determines when and why a fact ended.

use dancu_proto::registry::{EndCause, Fact, FactEnd, FactKind, FactSource, PartialDate};

use super::{homes, is_valid, last, revision, valid};
use crate::date::{day_before, day_in_viet_nam, surely_before};

/// The end of a fact.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct End {
    pub cause: EndCause,
    pub on: Option<PartialDate>,
    /// The revision from which the registry has known it.
    pub revision: u64,
    /// The day of that revision.
    pub recorded_on: PartialDate,
}

impl End {
    fn recorded(end: &FactEnd) -> Self {
        Self {
            cause: end.cause(),
            on: end.on,
            revision: end.recorded.as_ref().map_or(0, |it| it.revision),
            recorded_on: day_of(end.recorded.as_ref()),
        }
    }

    /// The end that the beginning of another fact causes.
    fn by(other: &Fact, cause: EndCause) -> Self {
        Self {
            cause,
            on: other.since,
            revision: revision(other),
            recorded_on: day_of(other.recorded.as_ref()),
        }
    }

    /// Whether the fact certainly ended before a day.
    pub fn is_before(&self, day: &PartialDate) -> bool {
        self.on.is_some_and(|on| surely_before(&on, day))
    }
}

fn recorded_ends(fact: &Fact) -> impl Iterator<Item = End> {
    fact.ends.iter().filter(|end| end.annulled.is_none()).map(End::recorded)
}

pub(super) fn is_replaced(fact: &Fact) -> bool {
    recorded_ends(fact).any(|end| end.cause == EndCause::Replaced)
}

/// The end of one of `facts`, if it has one. An annulled fact has only its recorded ends.
pub(crate) fn end_of(facts: &[Fact], fact: &Fact) -> Option<End> {
    earliest(recorded_ends(fact).chain(is_valid(fact).then(|| own_end(facts, fact)).flatten()))
}

/// The end that follows from the person's other facts.
pub(crate) fn own_end(facts: &[Fact], fact: &Fact) -> Option<End> {
    let death = || last(facts, FactKind::Death).map(|death| End::by(&facts[death], EndCause::Death));
    let next =
        || valid(facts, fact.kind()).map(|(_, it)| it).skip_while(|it| it.number != fact.number).nth(1);
    match fact.kind() {
        FactKind::Marriage => {
            earliest(death().into_iter().chain(next().map(|it| End::by(it, EndCause::Remarriage))))
        }
        FactKind::PermanentResidence => next().map(|next| {
            End::by(next, if next.address.is_some() { EndCause::Succeeded } else { EndCause::Deregistration })
        }),
        FactKind::Nationality => next().map(|next| End::by(next, EndCause::Succeeded)),
        FactKind::TemporaryResidence => {
            earliest(valid(facts, fact.kind()).filter_map(|(_, it)| displaced(fact, it)))
        }
        FactKind::Missing => death(),
        FactKind::Parentage | FactKind::Death | FactKind::MaritalStatus | FactKind::Unspecified => None,
    }
}

/// The earliest end. If the dates do not settle that, the one with the most specific cause.
fn earliest(ends: impl Iterator<Item = End>) -> Option<End> {
    let rank = |end: &End| match end.cause {
        EndCause::Replaced | EndCause::Divorce | EndCause::Adoption => 0,
        EndCause::Removed | EndCause::Unspecified | EndCause::Unconfirmed => 1,
        EndCause::Death | EndCause::Term => 2,
        EndCause::SpouseDeath => 3,
        EndCause::Remarriage | EndCause::Succeeded | EndCause::Deregistration => 4,
    };
    ends.reduce(|one, other| {
        let is_before = |one: &End, other: &End| other.on.is_some_and(|on| one.is_before(&on));
        if is_before(&other, &one) || (!is_before(&one, &other) && rank(&other) < rank(&one)) {
            other
        } else {
            one
        }
    })
}

/// The day from which a fact is known to hold: its date, or else the day on which it was recorded.
pub(crate) fn known_from(fact: &Fact) -> PartialDate {
    fact.since.unwrap_or_else(|| day_of(fact.recorded.as_ref()))
}

/// The day of a write.
pub(super) fn day_of(source: Option<&FactSource>) -> PartialDate {
    day_in_viet_nam(source.map_or(0, |it| it.written_at_ms))
}

/// The last day for which a stay is registered.
pub(crate) fn term(stay: &Fact) -> Option<PartialDate> {
    recorded_ends(stay).find(|end| end.cause == EndCause::Term).and_then(|end| end.on)
}

/// The end that a later stay puts to `stay`. Stays that only imports and updates state are left to overlap, and so is one
/// within another at the same address.
fn displaced(stay: &Fact, later: &Fact) -> Option<End> {
    let is_exclusive = |stay: &Fact| stay.undo.as_ref().is_some_and(|undo| undo.exclusive);
    let start = |stay: &Fact| (stay.since.is_some() || is_exclusive(stay)).then(|| known_from(stay));
    let begins = start(later).filter(|_| is_exclusive(stay) || is_exclusive(later))?;
    let is_later = match start(stay) {
        Some(own) => {
            surely_before(&own, &begins) || (!surely_before(&begins, &own) && stay.number < later.number)
        }
        None => !term(later).is_some_and(|last| surely_before(&last, &known_from(stay))),
    };
    let is_removed = recorded_ends(later).any(|end| end.cause == EndCause::Removed);
    let is_shorter = term(later).zip(term(stay)).is_some_and(|(theirs, own)| surely_before(&theirs, &own));
    (is_later && !is_removed && !(is_shorter && homes::share_address(stay, later)))
        .then(|| End { on: Some(day_before(&begins)), ..End::by(later, EndCause::Succeeded) })
}
