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
use dancu_proto::store::{Blank, RosterHead, RosterMember, Subscriber, SubscribersRow, SubscriptionRow};
use dancu_sha256::Sha256;

use crate::rows::{PolicyKey, RowKey, stored_as};

/// The part of a key after the roster's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Slot {
    Head,
    Member(u64),
    Change { sequence: u64, member: u64 },
    Due { at_ms: u64, member: u64 },
}

/// The counters of a roster, by the roster's name.
pub struct HeadKey<'a>(pub &'a str);

impl RowKey for HeadKey<'_> {
    stored_as!(RosterHead(RosterHead));

    fn untyped(&self) -> PolicyKey {
        key(self.0, Slot::Head)
    }
}

/// A member of a roster.
pub struct MemberKey<'a> {
    pub roster: &'a str,
    pub member: u64,
}

impl RowKey for MemberKey<'_> {
    stored_as!(RosterMember(RosterMember));

    fn untyped(&self) -> PolicyKey {
        key(self.roster, Slot::Member(self.member))
    }
}

/// A `Change` or `Due` row, whose key says everything.
pub struct SlotKey<'a> {
    pub roster: &'a str,
    pub slot: Slot,
}

impl RowKey for SlotKey<'_> {
    stored_as!(RosterEntry(Blank));

    fn untyped(&self) -> PolicyKey {
        key(self.roster, self.slot)
    }
}

/// The subscriptions that may concern a record, by the record's uid.
pub struct SubscribersKey(pub u64);

impl RowKey for SubscribersKey {
    stored_as!(Subscribers(SubscribersRow));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::Subscribers(self.0)
    }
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

#[deprecated(note = "read a `MemberKey`")]
pub fn member_in(row: Option<Row>) -> Option<RosterMember> {
    row.and_then(MemberKey::from_row)
}

#[deprecated(note = "read a `SubscribersKey`")]
pub fn subscribers_in(row: Option<Row>) -> Vec<Subscriber> {
    row.and_then(SubscribersKey::from_row).unwrap_or_default().subscribers
}

#[deprecated(note = "read a `HeadKey`")]
pub fn head_in(row: Option<Row>) -> RosterHead {
    row.and_then(HeadKey::from_row).unwrap_or_default()
}

pub fn key(roster: &str, slot: Slot) -> PolicyKey {
    PolicyKey::Roster(roster.to_owned(), slot)
}
