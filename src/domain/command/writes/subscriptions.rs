//! Begins, renews and ends subscriptions, and makes them follow merges. See `feed::roster`.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{ErrorReason, Feed, Operation, WriteOutcome, Written};
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{
    ChangeSubscriptions, RosterMember, SubscriptionChange, SubscriptionRow, WriteSetReply,
};

use crate::command::transaction::context::CommandContext;
use crate::command::transaction::rosters::Rosters;
use crate::command::view::{Decision, Effect, Step, Stop, View, decision};
use crate::command::writes::trail::Trail;
use crate::feed::roster;
use crate::feed::subscriptions::{check_count, check_reference, present_card};
use crate::level::VERSION_7;

/// The most references that one feed has for a person.
const MAX_REFERENCES: usize = 8;

const DAY_MS: u64 = 86_400_000;

/// Applies each change on its own.
pub(crate) fn change<V: View>(
    at: &CommandContext<'_, V>,
    asked: &ChangeSubscriptions,
    trail: &mut Trail,
) -> Step<V, Decision> {
    check_count(asked.changes.len(), "changes")?;
    let policies = at.view.policies();
    let feed = policies.feed(&asked.feed).filter(|feed| feed.agency_id == at.origin.context.agency_id);
    let Some(feed) = feed else {
        return Stop::rejected(ErrorReason::FeedUnknown, "feed", api::FEED_LOOKUP_NOT_FOUND);
    };
    if feed.max_subscriptions == 0 {
        return Stop::rejected(ErrorReason::FieldInvalid, "feed", api::FEED_WITHOUT_SUBSCRIPTIONS);
    }
    let begins = asked.changes.iter().any(|change| change.person_uid != 0 || change.renews);
    if begins {
        at.origin.permissions.may(Operation::Subscribe, "")?;
    }
    let (mut rosters, mut people, mut outcomes) =
        (Rosters::new(at.view, at.counters.time_ms), Vec::new(), Vec::new());
    for change in &asked.changes {
        let outcome = match apply(at, &mut rosters, feed, change) {
            Ok(uid) => {
                people.extend(uid);
                Outcome::Written(Written { changed: uid.is_some(), ..Written::default() })
            }
            Err(Stop::Rejected(why)) => Outcome::Rejected(why),
            Err(failed) => return Err(failed),
        };
        outcomes.push(WriteOutcome { outcome: Some(outcome) });
    }
    // The person may see this description, so it has no references.
    trail.add_subscriptions(
        format!("feed {}: {}", feed.name, if begins { "subscribed" } else { "unsubscribed" }),
        people,
    );
    Ok(decision(rosters.into_effects(), Reply::WriteSet(WriteSetReply { outcomes }), at.counters))
}

/// Returns the person if something has changed.
fn apply<V: View>(
    at: &CommandContext<'_, V>,
    rosters: &mut Rosters<'_, V>,
    feed: &Feed,
    change: &SubscriptionChange,
) -> Step<V, Option<u64>> {
    let SubscriptionChange { reference, person_uid, until_ms, .. } = change;
    check_reference(reference, "reference")?;
    let (name, now_ms) = (roster::name_of(feed), at.counters.time_ms);
    let taken = || reject(ErrorReason::FieldInvalid, "reference", api::SUBSCRIPTION_REFERENCE_TAKEN);
    let (number, old) = rosters.find(&name, reference).map_err(Stop::View)?.ok_or_else(taken)?;
    let held = roster::subscription(&old, now_ms);
    let holder = held.map(|held| merges(at, held.records[0])).transpose()?.and_then(|mut all| all.pop());

    let (mut subscription, person) = if let Some(later) = &change.restored {
        (restored(at, later)?, None)
    } else if change.renews {
        let Some(held) = held else {
            return Stop::rejected(ErrorReason::FieldInvalid, "subject", api::SUBSCRIPTION_NOT_RENEWABLE);
        };
        check_province(at, feed, holder.unwrap_or(0))?;
        (held.clone(), holder)
    } else if *person_uid == 0 {
        if held.is_none() && old.subscription.as_ref().is_none_or(|it| !it.lost) {
            return Ok(None);
        }
        (SubscriptionRow { reference: reference.clone(), ..SubscriptionRow::default() }, holder)
    } else {
        let records = merges(at, *person_uid)?;
        let person = records.last().copied();
        check_province(at, feed, person.unwrap_or(0))?;
        let subscription = match held {
            Some(_) if holder != person => return Err(taken().into()),
            Some(held) if change.has_card => with_card(at, held.clone(), person.unwrap_or(0))?,
            Some(held) => held.clone(),
            None => {
                with_card(at, begin(at, rosters, feed, (reference, &old), records)?, person.unwrap_or(0))?
            }
        };
        (subscription, person)
    };
    if held == Some(&subscription) && old.until_ms == *until_ms {
        return Ok(None);
    }

    let has_ended = subscription.records.is_empty();
    if at.counters.level >= VERSION_7 && has_ended {
        subscription.kept_until_ms = old.until_ms.max(*until_ms);
    } else if at.counters.level >= VERSION_7 && held.is_some() {
        subscription.renewed_at_ms = now_ms;
    }
    let (due_ms, until_ms) = if has_ended { (Vec::new(), now_ms) } else { (vec![*until_ms], *until_ms) };
    let member = RosterMember { sequence: 0, due_ms, until_ms, subscription: Some(subscription) };
    rosters.replace(&name, number, Some(member)).map_err(Stop::View)?;
    Ok(person)
}

/// Notes the identity card that a person has now, whose state the feed then reports.
fn with_card<V: View>(
    at: &CommandContext<'_, V>,
    subscription: SubscriptionRow,
    uid: u64,
) -> Step<V, SubscriptionRow> {
    if at.counters.level < VERSION_7 {
        return Ok(subscription);
    }
    let row = at.view.person(uid).map_err(Stop::View)?;
    let person = row.as_ref().and_then(|row| row.person.as_ref());
    let card = person.and_then(|it| present_card(at.origin.permissions, it, at.counters.time_ms));
    let (card_type, card_number, card_issued_on) =
        card.map(|it| (it.r#type, it.number.clone(), it.issued_on)).unwrap_or_default();
    Ok(SubscriptionRow { card_type, card_number, card_issued_on, ..subscription })
}

/// A subscription of a later state, as it continues in a restored one. It is lost if that does not have its person.
fn restored<V: View>(at: &CommandContext<'_, V>, later: &SubscriptionRow) -> Step<V, SubscriptionRow> {
    if at.origin.permissions.agency().is_some() {
        return Stop::rejected(ErrorReason::FieldInvalid, "restored", api::UNKNOWN_VALUE);
    }
    let Some(&uid) = later.records.first() else { return Ok(later.clone()) };
    if at.view.person(uid).map_err(Stop::View)?.is_none() {
        return Ok(SubscriptionRow {
            reference: later.reference.clone(),
            lost: true,
            ..SubscriptionRow::default()
        });
    }
    let since_revision = later.since_revision.min(at.counters.revision);
    Ok(SubscriptionRow { records: merges(at, uid)?, since_revision, ..later.clone() })
}

/// Rejects a person whom the feed would not report, also for a renewal.
fn check_province<V: View>(at: &CommandContext<'_, V>, feed: &Feed, uid: u64) -> Step<V, ()> {
    let row = at.view.person(uid).map_err(Stop::View)?;
    let permissions = at.origin.permissions.clone().within(&feed.provinces);
    if !row
        .zip(permissions)
        .is_some_and(|(row, permissions)| row.person.as_ref().is_some_and(|it| permissions.covers(it)))
    {
        return Stop::rejected(ErrorReason::PersonNotFound, "subject", api::READ_PERSON_NOT_FOUND);
    }
    Ok(())
}

/// A new subscription, if it is within the limits. `old` is what its reference had before.
fn begin<V: View>(
    at: &CommandContext<'_, V>,
    rosters: &Rosters<'_, V>,
    feed: &Feed,
    (reference, old): (&str, &RosterMember),
    records: Vec<u64>,
) -> Step<V, SubscriptionRow> {
    let (name, since_ms, uid) =
        (roster::name_of(feed), at.counters.time_ms, records.last().copied().unwrap_or(0));
    let others = rosters.count(&name).map_err(Stop::View)?.saturating_sub(rosters.is_counted(old).into());
    if others >= feed.max_subscriptions {
        let detail = api::SubscriptionLimit { max: feed.max_subscriptions };
        return Stop::rejected(ErrorReason::SubscriptionLimit, "feed", detail);
    }
    let mut references = 0;
    for other in rosters.subscribers(uid).map_err(Stop::View)?.iter().filter(|it| it.roster == name) {
        let other = rosters.member(&name, other.member).map_err(Stop::View)?.unwrap_or_default();
        references += usize::from(roster::subscription(&other, since_ms).is_some());
    }
    if references >= MAX_REFERENCES {
        let detail = api::SubscriptionPersonLimit { max: MAX_REFERENCES };
        return Stop::rejected(ErrorReason::SubscriptionLimit, "reference", detail);
    }
    // Its events may not have been read yet.
    let is_continued =
        |it: &&SubscriptionRow| at.counters.level >= VERSION_7 && it.records.first() == records.first();
    let earlier = old.subscription.as_ref().filter(is_continued).map(|it| (it.since_revision, old.until_ms));
    let (earlier_since_revision, earlier_until_ms) = earlier.unwrap_or_default();
    let withheld_ms = u64::from(at.origin.permissions.withheld_days()) * DAY_MS;
    Ok(SubscriptionRow {
        reference: reference.to_owned(),
        records,
        since_revision: at.counters.revision,
        since_ms,
        earlier_since_revision,
        earlier_until_ms,
        withheld_until_ms: if withheld_ms == 0 { 0 } else { since_ms + withheld_ms },
        ..SubscriptionRow::default()
    })
}

/// A record, and those that it has been merged into, in order.
fn merges<V: View>(at: &CommandContext<'_, V>, mut uid: u64) -> Step<V, Vec<u64>> {
    let mut records = Vec::new();
    while uid != 0 {
        records.push(uid);
        let row = at.view.person(uid).map_err(Stop::View)?;
        uid = row.and_then(|row| row.person.as_ref().map(|person| person.merged_into)).unwrap_or(0);
    }
    Ok(records)
}

/// Adds the rows by which subscriptions follow the merges in a decision.
pub(crate) fn follow_merges<V: View>(view: &V, decided: &mut Decision) -> Result<(), V::Error> {
    let mut rosters = Rosters::new(view, decided.counters.time_ms);
    for effect in &decided.effects {
        if let Effect::PutPerson { row, .. } = effect
            && let Some(duplicate) = row.person.as_ref().filter(|person| person.merged_into != 0)
        {
            rosters.merge(duplicate.uid, duplicate.merged_into)?;
        }
    }
    decided.effects.extend(rosters.into_effects());
    Ok(())
}
