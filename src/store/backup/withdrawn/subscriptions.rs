//! Carries the subscriptions that began, were renewed or ended after the recovery target into the restored state.

use std::collections::BTreeMap;

use dancu_domain::feed::roster;
use dancu_domain::feed::subscriptions::MAX_ITEMS;
use dancu_proto::store::command::Op;
use dancu_proto::store::{ChangeSubscriptions, Command, RosterMember, SubscriptionChange};

use crate::storage::state::{ReadError, StateStore};

/// The members that have changed, by the name of their roster and their reference.
pub(super) type Changed = BTreeMap<(String, String), RosterMember>;

/// References, by the name of their feed.
type Lost = BTreeMap<String, Vec<String>>;

/// The subscriptions that have changed at or after a time.
pub(super) fn since(state: &StateStore, at_ms: u64) -> Result<Changed, ReadError> {
    let mut changed = Changed::new();
    state.each_roster_member(|roster, member| {
        let Some(it) = &member.subscription else { return };
        let changed_at_ms =
            if it.records.is_empty() { member.until_ms } else { it.since_ms.max(it.renewed_at_ms) };
        if changed_at_ms >= at_ms {
            changed.insert((roster.to_owned(), it.reference.clone()), member);
        }
    })?;
    Ok(changed)
}

/// Returns the commands that repeat the changes in an earlier state, and the references that it cannot keep. Those are the
/// ones whose person or feed was added later.
pub(super) fn commands(
    state: &StateStore,
    changed: &Changed,
    time_ms: u64,
) -> Result<(Vec<(String, Command)>, Lost), ReadError> {
    let view = state.view();
    let (mut changes, mut lost) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
    for ((name, reference), member) in changed {
        let feed = view.policies().feeds().find(|feed| roster::name_of(feed) == *name);
        if let Some(later) = roster::subscription(member, time_ms)
            && (feed.is_none() || view.person(later.records[0])?.is_none())
        {
            let feed_name = name.split_once('\n').map_or(name.as_str(), |(_, feed)| feed);
            lost.entry(feed_name.to_owned()).or_default().push(reference.clone());
        }
        if let Some(feed) = feed {
            changes.entry((&feed.agency_id, &feed.name)).or_default().push(SubscriptionChange {
                reference: reference.clone(),
                until_ms: member.until_ms,
                restored: member.subscription.clone(),
                ..SubscriptionChange::default()
            });
        }
    }

    let mut commands = Vec::new();
    for ((agency_id, feed), changes) in changes {
        for changes in changes.chunks(MAX_ITEMS) {
            let op = Op::ChangeSubscriptions(ChangeSubscriptions {
                feed: feed.clone(),
                changes: changes.to_vec(),
            });
            commands.push((format!("subscriptions of feed {feed}"), super::command(agency_id, op)));
        }
    }
    Ok((commands, lost))
}
