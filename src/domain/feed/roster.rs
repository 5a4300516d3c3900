//! A *roster* lists the members of a feed that does not cover everybody, and says which of them began or ended since a cursor. An
//! agency has one roster for its consents, and one for each feed of subscriptions. They exist since cluster version 6.
//!
//! A member is known by a number: a consenting person by their uid, and a subscription by a hash of its reference. Each member has
//! these rows in the policy table:
//!
//! | [`Slot`] | how many | read by |
//! |---|---|---|
//! | `Member` | one | a snapshot, which therefore costs the same in a registry of any size |
//! | `Change` | one, which every write moves to the end | a stream, after its cursor's sequence number |
//! | `Due` | one for each time at which the member begins or ends without a write | a stream, from its cursor's time to its node's clock |
//!
//! These rows only say whom to look at. What a feed sends always follows from the member's current state.
//!
//! A subscription is also listed under each record that it may concern, so that a stream finds it from a change. A merge adds it to the
//! survivor's list, where it stays if the merge is annulled.

use dancu_proto::registry::Feed;
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::{RosterHead, RosterMember, Subscriber, SubscriptionRow};
use dancu_sha256::Sha256;

use crate::policy::PolicyKey;

/// The part of a key after the roster's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Slot {
    Head,
    Member(u64),
    Change { sequence: u64, member: u64 },
    Due { at_ms: u64, member: u64 },
}

/// The name of a feed's roster. That of an agency's consents is the agency's id.
pub fn name_of(feed: &Feed) -> String {
    if feed.max_subscriptions > 0 {
        format!("{}\n{}", feed.agency_id, feed.name)
    } else {
        feed.agency_id.clone()
    }
}

/// The number of a subscription, unless another reference has taken it. It is never 0, and exact in JavaScript.
pub fn number_of(reference: &str) -> u64 {
    1 + (Sha256::digest(reference).first_chunk().map_or(0, |first| u64::from_be_bytes(*first)) >> 12)
}

/// A member's subscription, if it is in effect.
pub fn subscription(member: &RosterMember, now_ms: u64) -> Option<&SubscriptionRow> {
    member.subscription.as_ref().filter(|it| !it.records.is_empty() && now_ms < member.until_ms)
}

pub fn member_in(row: Option<Row>) -> Option<RosterMember> {
    if let Some(Row::RosterMember(member)) = row { Some(member) } else { None }
}

pub fn subscribers_in(row: Option<Row>) -> Vec<Subscriber> {
    if let Some(Row::Subscribers(row)) = row { row.subscribers } else { Vec::new() }
}

pub fn head_in(row: Option<Row>) -> RosterHead {
    if let Some(Row::RosterHead(head)) = row { head } else { RosterHead::default() }
}

pub fn key(roster: &str, slot: Slot) -> PolicyKey {
    PolicyKey::Roster(roster.to_owned(), slot)
}
