//! Builds one message of a change feed. It is either a page of a snapshot of all people that the feed covers, or has the changes after
//! the consumer's position in the feed (its *cursor*), followed by the subscriptions or consents that have begun or ended.
//!
//! Each message is built from a linearizable read, so it obeys every change to the access policies that has been acknowledged.

use std::borrow::Cow;
use std::collections::VecDeque;

use dancu_domain::feed::{PersonChange, Scope, roster};
use dancu_proto::registry::{FeedCursor, FeedItem, FollowRequest, FollowResponse, SnapshotReason};
use dancu_runtime::machine::now_ms;
use prost::Message;
use tonic::Status;

use super::members::is_in_roster;
use crate::raft::{AsOfError, PlaceFilter, ReadError, ScanLimit};
use crate::service::lookup::Lookup;
use crate::service::read::AuthorizedView;

/// The limits on a message, in people and in bytes. A single revision may exceed them.
const PEOPLE: usize = 1000;
const BYTES: usize = 1 << 20;

/// A snapshot of some provinces fills a page from up to this many scans.
const SCANS: usize = 16;

/// How a stream continues.
pub enum Start {
    /// After a cursor.
    Resume(FeedCursor),
    /// With a snapshot of everyone in scope, for the given reason.
    Snapshot(SnapshotReason),
}

/// Builds the message that follows the request's cursor.
///
/// # Errors
/// `FEED_UNKNOWN`, or the reason why the agency is not authorized. See also [`crate::raft::Error`].
pub async fn next(call: &Lookup, asked: FollowRequest) -> Result<FollowResponse, Status> {
    let (feed, view) = call.read_feed(&asked.feed, asked.context.as_ref()).await?;
    let now_ms = now_ms();
    let scope = Scope::new(feed, view.permissions().clone(), now_ms)?.at_level(view.level());
    call.access_record.set_fields(scope.fields());
    let start = start(call, asked.cursor, &scope, &view);
    let catches_up = match &start {
        Start::Resume(cursor) => catches_up(cursor, view.revision()),
        Start::Snapshot(_) => true,
    };
    let limit = ScanLimit { people: PEOPLE, bytes: BYTES.min(call.max_message_bytes() / 2) };
    let (view, cluster_id) = (view.of_fields(scope.looks_at()), call.shared.node.about().cluster_id);
    call.run_for_feed(catches_up, move || build(&view, &scope, limit, now_ms, cluster_id, start)).await
}

/// Reads one message. Blocks.
pub fn build(
    view: &AuthorizedView,
    scope: &Scope,
    limit: ScanLimit,
    now_ms: u64,
    cluster_id: String,
    start: Start,
) -> Result<FollowResponse, Status> {
    let has_roster = scope.feed().max_subscriptions > 0
        || (scope.is_by_consent() && view.has_consent_index().map_err(|error| view.failed(&error))?);
    let roster = has_roster.then(|| roster::name_of(scope.feed()));
    Page { view, scope, limit, now_ms, cluster_id, roster }.after(start)
}

/// True if a stream at this cursor is within a snapshot, or more than one message behind `revision`.
pub(super) fn catches_up(cursor: &FeedCursor, revision: u64) -> bool {
    cursor.next_uid != 0 || revision.saturating_sub(cursor.revision) > PEOPLE as u64
}

/// Decides whether a stream can resume from its cursor or needs a new snapshot.
fn start(call: &Lookup, cursor: Option<FeedCursor>, scope: &Scope, view: &AuthorizedView) -> Start {
    let revision = view.revision();
    let Some(cursor) = cursor else { return Start::Snapshot(SnapshotReason::First) };
    if cursor.revision > revision || !call.shared.node.goes_on_from(&cursor.cluster_id, cursor.revision) {
        return Start::Snapshot(SnapshotReason::OtherRegister);
    }
    // A consumer can make up a cursor. One from before the feed's creation would reveal values that were replaced by then.
    let earliest = scope.feed().first_revision.saturating_sub(1).min(revision);
    if cursor.scope != scope.digest() || (cursor.revision < earliest && !view.shows_history()) {
        return Start::Snapshot(SnapshotReason::ScopeChanged);
    }
    Start::Resume(cursor)
}

/// The inputs for building one message.
pub(super) struct Page<'a> {
    pub view: &'a AuthorizedView,
    pub scope: &'a Scope,
    pub limit: ScanLimit,
    pub now_ms: u64,
    cluster_id: String,
    /// The name of the feed's roster, if it has one.
    pub roster: Option<String>,
}

impl Page<'_> {
    fn after(&self, start: Start) -> Result<FollowResponse, Status> {
        let made = match start {
            Start::Resume(cursor) => self.resume(cursor),
            Start::Snapshot(reason) => self.first_page(reason),
        };
        let made = match made {
            Err(ReadError::AsOf(AsOfError::RevisionCompacted { .. })) => {
                self.first_page(SnapshotReason::Compacted)
            }
            made => made,
        };
        made.map_err(|error| self.view.failed(&error))
    }

    fn first_page(&self, reason: SnapshotReason) -> Result<FollowResponse, ReadError> {
        let cursor = FeedCursor {
            cluster_id: self.cluster_id.clone(),
            revision: self.view.revision(),
            scope: self.scope.digest(),
            next_uid: 1,
            // Members that change during the snapshot are sent after it.
            consents: (self.roster.is_some() || self.scope.is_by_consent())
                .then(|| self.moment())
                .transpose()?,
            ..FeedCursor::default()
        };
        Ok(FollowResponse { snapshot: reason.into(), ..self.snapshot(cursor)? })
    }

    fn resume(&self, cursor: FeedCursor) -> Result<FollowResponse, ReadError> {
        if let Some(since) = cursor.consents {
            // A recovery may have lost members without losing a revision.
            if cursor.cluster_id != self.cluster_id {
                return self.first_page(SnapshotReason::OtherRegister);
            }
            // A member that has ended since then may have been deleted.
            let seen_ms =
                if is_in_roster(&since) { since.clock_ms } else { since.clock_ms.min(since.log_ms) };
            if self.view.deleted_consents_until_ms()? > seen_ms {
                return self.first_page(SnapshotReason::Compacted);
            }
        }
        // This cluster continues the revisions of its ancestors, so their cursors stay valid.
        let mut cursor = FeedCursor { cluster_id: self.cluster_id.clone(), ..cursor };
        if cursor.next_uid != 0 {
            return self.snapshot(cursor);
        }
        let (changes, mut items) = (self.view.changes_after(cursor.revision, self.limit)?, Vec::new());
        for (change, resend) in changes.iter() {
            if self.scope.feed().max_subscriptions > 0 {
                self.scope.add_subscribed(&mut items, (change, resend), self.view)?;
            } else {
                items.extend(self.scope.last_item(change, self.view)?);
                items.extend(self.scope.item_or_resent(Cow::Borrowed(change), resend, self.view)?);
            }
        }
        cursor.revision = changes.scan.through;
        let mut pending = 0;
        match &self.roster {
            Some(roster) => pending = self.add_members(roster, &mut items, &mut cursor)?,
            None if self.scope.is_by_consent() => self.scan_consents(&mut items, &mut cursor)?,
            None => {}
        }
        let response = self.response(items, cursor);
        Ok(FollowResponse { behind: response.behind + pending, ..response })
    }

    fn snapshot(&self, mut cursor: FeedCursor) -> Result<FollowResponse, ReadError> {
        if let Some(roster) = &self.roster {
            let items = self.members(roster, &mut cursor)?;
            return Ok(self.response(items, cursor));
        }
        let (place, mut items, mut room) = (self.scope.place(), Vec::new(), self.limit);
        let place = place.as_ref().map(|it| it as PlaceFilter<'_>);
        for _ in 0..SCANS {
            let (people, next) = self.view.people_as_of(cursor.revision, place, cursor.next_uid, room)?;
            for after in people {
                if let Some(item) =
                    self.scope.item(Cow::Owned(PersonChange { before: None, after }), self.view)?
                {
                    room = ScanLimit {
                        people: room.people - 1,
                        bytes: room.bytes.saturating_sub(item.encoded_len()),
                    };
                    items.push(item);
                }
            }
            cursor.next_uid = next.unwrap_or(0);
            if place.is_none() || next.is_none() || room.people == 0 || room.bytes == 0 {
                break;
            }
        }
        Ok(self.response(items, cursor))
    }

    /// Completes a message, and adds its people to the audit record.
    fn response(&self, mut items: Vec<FeedItem>, cursor: FeedCursor) -> FollowResponse {
        for item in &mut items {
            if item.person_uid != 0 {
                self.view.record_shown_person(item.person_uid);
            }
            self.scope.mask(item);
        }
        let complete_revision = if cursor.next_uid == 0 { cursor.revision } else { 0 };
        let behind = self.view.revision().saturating_sub(cursor.revision);
        FollowResponse { items, cursor: Some(cursor), complete_revision, behind, ..FollowResponse::default() }
    }
}

/// Splits a message that exceeds the size limit, which can happen because one revision may change many people. All parts but the
/// last carry the cursor `before`, so a consumer that loses one part receives all of them again.
pub fn split(
    message: FollowResponse,
    before: Option<&FeedCursor>,
    max_bytes: usize,
) -> VecDeque<FollowResponse> {
    if message.encoded_len() <= max_bytes {
        return VecDeque::from([message]);
    }
    let FollowResponse { items, snapshot, cursor, complete_revision, behind } = message;
    let part = || FollowResponse { cursor: before.cloned(), behind, ..FollowResponse::default() };
    let (mut parts, mut bytes) = (VecDeque::from([FollowResponse { snapshot, ..part() }]), 0);
    for item in items {
        let size = item.encoded_len();
        if bytes + size > max_bytes / 2 && bytes > 0 {
            parts.push_back(part());
            bytes = 0;
        }
        bytes += size;
        parts.back_mut().expect("there is at least one part").items.push(item);
    }
    let last = parts.back_mut().expect("there is at least one part");
    (last.cursor, last.complete_revision) = (cursor, complete_revision);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_message_is_split_and_only_the_last_part_advances_the_cursor() {
        let item = |person_uid| FeedItem { person_uid, written_at_ms: u64::MAX, ..FeedItem::default() };
        let cursor = |revision| FeedCursor { revision, ..FeedCursor::default() };
        let message = FollowResponse {
            items: (1..=100).map(item).collect(),
            cursor: Some(cursor(9)),
            complete_revision: 9,
            ..FollowResponse::default()
        };
        assert_eq!(split(message.clone(), Some(&cursor(8)), 1 << 20), std::slice::from_ref(&message));
        let parts = Vec::from(split(message.clone(), Some(&cursor(8)), 200));
        assert!(parts.len() > 5 && parts.iter().all(|part| part.encoded_len() <= 200));
        let (last, others) = parts.split_last().unwrap();
        assert_eq!((last.cursor.clone(), last.complete_revision), (Some(cursor(9)), 9));
        assert!(others.iter().all(|part| part.cursor == Some(cursor(8)) && part.complete_revision == 0));
        let all: Vec<_> = parts.iter().flat_map(|part| part.items.clone()).collect();
        assert!(all == message.items);
    }
}
