//! Finds the members of a feed of subscriptions or consents: all of them for a snapshot, and afterward those that began or ended.
//! See `domain::feed::roster`.
//!
//! The position in the roster uses the cursor's fields for consents, because clients of earlier releases drop any other field.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::ControlFlow::{self, Break, Continue};

use dancu_domain::feed::roster::{HeadKey, MemberKey, Slot};
use dancu_domain::feed::subscriptions::Subscribed as _;
use dancu_domain::feed::{PersonChange, Sight as _, holds_for, may_have_changed};
use dancu_proto::registry::feed_item::Change;
use dancu_proto::registry::{ConsentRecord, FeedCursor, FeedItem, FeedMoment};

use super::message::Page;
use crate::raft::ReadError;

/// Until the rosters are complete, a feed scans all consents at this interval.
const SCAN_INTERVAL_MS: u64 = 10_000;

/// The item for a member, if it has one. `Break` means that the member is newer than the view, and must wait for the next message.
type Found = ControlFlow<(), Option<FeedItem>>;

/// Whether a cursor's position is one in a roster.
pub(super) fn is_in_roster(moment: &FeedMoment) -> bool {
    moment.log_ms == 0
}

impl Page<'_> {
    fn sequence(&self, roster: &str) -> Result<u64, ReadError> {
        Ok(self.view.row(&HeadKey(roster))?.unwrap_or_default().sequence)
    }

    /// The position after everything that has happened to the members so far.
    pub(super) fn moment(&self) -> Result<FeedMoment, ReadError> {
        let (log_index, log_ms) = match &self.roster {
            Some(roster) => (self.sequence(roster)?, 0),
            None => self.view.log_position(),
        };
        Ok(FeedMoment { log_index, log_ms, clock_ms: self.now_ms })
    }

    /// A page of a snapshot. Advances the cursor.
    pub(super) fn members(&self, roster: &str, cursor: &mut FeedCursor) -> Result<Vec<FeedItem>, ReadError> {
        let (mut items, from) = (Vec::new(), Slot::Member(std::mem::take(&mut cursor.next_uid)));
        for (count, slot) in self.view.roster(roster, from, self.limit.people + 1)?.into_iter().enumerate() {
            let Slot::Member(member) = slot else { continue };
            let found = if count == self.limit.people {
                Break(())
            } else if self.scope.is_by_consent() {
                let after = self.view.person_as_of(cursor.revision, member)?;
                let added = after.map(|after| Cow::Owned(PersonChange { before: None, after }));
                Continue(added.map(|added| self.scope.item(added, self.view)).transpose()?.flatten())
            } else {
                self.look_at(roster, member, cursor.revision)?
            };
            let Continue(item) = found else {
                cursor.next_uid = member;
                break;
            };
            let is_lost = |item: &FeedItem| item.subscription.as_ref().is_some_and(|it| it.lost);
            items.extend(item.filter(|item| matches!(item.change, Some(Change::Person(_))) || is_lost(item)));
        }
        Ok(items)
    }

    /// Adds the members that began or ended, and advances the cursor. Returns a bound on the number of those that remain.
    pub(super) fn add_members(
        &self,
        roster: &str,
        items: &mut Vec<FeedItem>,
        cursor: &mut FeedCursor,
    ) -> Result<u64, ReadError> {
        let mut moment = cursor.consents.unwrap_or_default();
        if !is_in_roster(&moment) {
            // The cursor predates the roster, so every member is sent once more.
            moment = FeedMoment { log_index: 0, log_ms: 0, clock_ms: moment.clock_ms.min(moment.log_ms) };
            (cursor.consents_until, cursor.next_consent_uid) = (None, 0);
        }
        let (revision, mut seen) = (cursor.revision, BTreeSet::new());
        // Returns false if the message has no room for the member.
        let mut add = |member: u64| {
            if seen.contains(&member) || seen.len() == self.limit.people {
                return Ok(seen.contains(&member));
            }
            let Continue(item) = self.look_at(roster, member, revision)? else { return Ok(false) };
            items.extend(item);
            Ok::<_, ReadError>(seen.insert(member))
        };
        let from = Slot::Change { sequence: moment.log_index.saturating_add(1), member: 0 };
        for slot in self.view.roster(roster, from, self.limit.people + 1)? {
            let Slot::Change { sequence, member } = slot else { continue };
            if !add(member)? {
                cursor.consents = Some(moment);
                return Ok(self.sequence(roster)?.saturating_sub(moment.log_index).max(1));
            }
            moment.log_index = sequence;
        }
        // Another node's clock may have been ahead of this one's.
        let (at_ms, member) = (moment.clock_ms, cursor.next_consent_uid).min((self.now_ms + 1, 0));
        let first = |count| self.view.roster(roster, Slot::Due { at_ms, member }, count);
        // Nearly always, nothing is due.
        let has_due = first(1)?.iter().any(|slot| *slot < Slot::Due { at_ms: self.now_ms + 1, member: 0 });
        let due = if has_due { first(self.limit.people + 1)? } else { Vec::new() };
        let mut next = (self.now_ms + 1, 0);
        for (count, slot) in due.into_iter().enumerate() {
            match slot {
                Slot::Due { at_ms, member } if at_ms <= self.now_ms => {
                    if count == self.limit.people || !add(member)? {
                        next = (at_ms, member);
                        break;
                    }
                }
                _ => break,
            }
        }
        (cursor.consents, cursor.next_consent_uid) =
            (Some(FeedMoment { clock_ms: next.0, ..moment }), next.1);
        Ok(u64::from(next.1 != 0))
    }

    fn look_at(&self, roster: &str, member: u64, revision: u64) -> Result<Found, ReadError> {
        if self.scope.is_by_consent() {
            // The roster has the agency's consents for all purposes.
            let is_member = self.view.consents(member)?.iter().any(|it| holds_for(it, self.scope.feed()));
            return Ok(Continue(if is_member {
                self.scope.item_by_consent(member, self.view)?
            } else {
                None
            }));
        }
        let member = self.view.row(&MemberKey { roster, member })?.unwrap_or_default();
        if member.subscription.as_ref().is_some_and(|it| it.since_revision > self.view.revision()) {
            return Ok(Break(()));
        }
        self.scope.item_of_member(&member, revision, self.view).map(Continue)
    }

    /// Takes the place of [`Page::add_members`] during an upgrade, until the cluster has the rosters of consents.
    pub(super) fn scan_consents(
        &self,
        items: &mut Vec<FeedItem>,
        cursor: &mut FeedCursor,
    ) -> Result<(), ReadError> {
        let (since, now) = (cursor.consents.unwrap_or_default(), self.moment()?);
        if cursor.next_consent_uid == 0 && now.clock_ms.saturating_sub(since.clock_ms) < SCAN_INTERVAL_MS {
            return Ok(());
        }
        let until = cursor.consents_until.filter(|_| cursor.next_consent_uid != 0).unwrap_or(now);
        let is_wanted =
            |it: &ConsentRecord| holds_for(it, self.scope.feed()) && may_have_changed(it, &since, &until);
        let (people, next) = self.view.consenting_from(cursor.next_consent_uid, self.limit, is_wanted)?;
        for uid in people {
            items.extend(self.scope.item_by_consent(uid, self.view)?);
        }
        (cursor.consents, cursor.consents_until, cursor.next_consent_uid) =
            next.map_or((Some(until), None, 0), |uid| (Some(since), Some(until), uid));
        Ok(())
    }
}
