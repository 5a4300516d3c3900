//! Builds one message of a change feed. A message contains one of the following:
//!
//! - a page of a snapshot of all people that the feed covers;
//! - the changes after the consumer's position in the feed (its *cursor*);
//! - the people whose consent to the agency's use of their data has begun or ended.
//!
//! Each message is built from a linearizable read, so it obeys every change to the access policies that has been acknowledged.

use std::borrow::Cow;
use std::collections::VecDeque;

use dancu_domain::feed::{PersonChange, Scope, holds_for, may_have_changed};
use dancu_domain::protection::Resend;
use dancu_proto::registry::{
    ConsentRecord, FeedCursor, FeedItem, FeedMoment, FollowRequest, FollowResponse, SnapshotReason,
};
use dancu_runtime::machine::now_ms;
use prost::Message;
use tonic::Status;

use crate::raft::{AsOfError, ReadError, ScanLimit};
use crate::service::lookup::Lookup;
use crate::service::read::{Changes, LicensedView};

/// The limits on a message, in people and in bytes. A single revision may exceed them.
const PEOPLE: usize = 1000;
const BYTES: usize = 1 << 20;

/// The interval between checks for consents that have begun or ended.
const CONSENTS_MS: u64 = 10_000;

/// How a stream continues.
enum Start {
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
    let scope = Scope::new(feed, view.licence().clone(), now_ms)?.at_level(view.level());
    call.access_record.set_fields(scope.fields());
    let start = start(call, asked.cursor, &scope, &view);
    let catches_up = match &start {
        Start::Resume(cursor) => catches_up(cursor, view.revision()),
        Start::Snapshot(_) => true,
    };
    let limit = ScanLimit { people: PEOPLE, bytes: BYTES.min(call.max_message_bytes() / 2) };
    let (view, cluster_id) = (view.of_fields(scope.looks_at()), call.shared.node.about().cluster_id);
    let page = move || Page { view: &view, scope: &scope, limit, now_ms, cluster_id }.after(start);
    call.run_for_feed(catches_up, page).await
}

/// True if a stream at this cursor is within a snapshot, or more than one message behind `revision`.
pub(super) fn catches_up(cursor: &FeedCursor, revision: u64) -> bool {
    cursor.next_uid != 0 || revision.saturating_sub(cursor.revision) > PEOPLE as u64
}

/// Decides whether a stream can resume from its cursor or needs a new snapshot.
fn start(call: &Lookup, cursor: Option<FeedCursor>, scope: &Scope, view: &LicensedView) -> Start {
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
struct Page<'a> {
    view: &'a LicensedView,
    scope: &'a Scope,
    limit: ScanLimit,
    now_ms: u64,
    cluster_id: String,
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
            // Consents that change during the snapshot are checked after it.
            consents: self.scope.is_by_consent().then(|| self.moment()),
            ..FeedCursor::default()
        };
        Ok(FollowResponse { snapshot: reason.into(), ..self.snapshot(cursor)? })
    }

    fn resume(&self, cursor: FeedCursor) -> Result<FollowResponse, ReadError> {
        // A consent that has ended since the last check may have been deleted.
        if let Some(since) = cursor.consents
            && self.view.deleted_consents_until_ms()? > since.clock_ms.min(since.log_ms)
        {
            return self.first_page(SnapshotReason::Compacted);
        }
        // This cluster continues the revisions of its ancestors, so their cursors stay valid.
        let cursor = FeedCursor { cluster_id: self.cluster_id.clone(), ..cursor };
        if cursor.next_uid != 0 {
            return self.snapshot(cursor);
        }
        let is_due = |last: &FeedMoment| self.now_ms.saturating_sub(last.clock_ms) >= CONSENTS_MS;
        if cursor.next_consent_uid != 0 || cursor.consents.as_ref().is_some_and(is_due) {
            return self.consents(cursor);
        }
        let changes: Changes = self.view.changes_after(cursor.revision, self.limit)?;
        let items = self.items(changes.iter().map(|(change, resend)| (Cow::Borrowed(change), resend)))?;
        Ok(self.response(items, FeedCursor { revision: changes.scan.through, ..cursor }))
    }

    fn snapshot(&self, cursor: FeedCursor) -> Result<FollowResponse, ReadError> {
        let (people, next) = self.view.people_as_of(cursor.revision, cursor.next_uid, self.limit)?;
        let versions = people
            .into_iter()
            .map(|after| (Cow::Owned(PersonChange { before: None, after }), Resend::NOTHING));
        Ok(self.response(self.items(versions)?, FeedCursor { next_uid: next.unwrap_or(0), ..cursor }))
    }

    /// People with consents that began or ended since the last check.
    fn consents(&self, cursor: FeedCursor) -> Result<FollowResponse, ReadError> {
        let since = cursor.consents.unwrap_or_default();
        let until = cursor.consents_until.filter(|_| cursor.next_consent_uid != 0);
        let now = self.moment();
        let until = until.unwrap_or(FeedMoment { clock_ms: now.clock_ms.max(since.clock_ms), ..now });
        let is_wanted = |consent: &ConsentRecord| {
            holds_for(consent, self.scope.feed()) && may_have_changed(consent, &since, &until)
        };
        let (people, next) = self.view.consenting_from(cursor.next_consent_uid, self.limit, is_wanted)?;
        let mut items = Vec::new();
        for uid in people {
            items.extend(self.scope.item_by_consent(uid, self.view)?);
        }
        items.iter().for_each(|item| self.view.record_shown_person(item.person_uid));
        let cursor = match next {
            Some(uid) => FeedCursor { consents_until: Some(until), next_consent_uid: uid, ..cursor },
            None => FeedCursor { consents: Some(until), consents_until: None, next_consent_uid: 0, ..cursor },
        };
        Ok(self.response(items, cursor))
    }

    fn moment(&self) -> FeedMoment {
        let (log_index, log_ms) = self.view.log_position();
        FeedMoment { log_index, log_ms, clock_ms: self.now_ms }
    }

    fn response(&self, items: Vec<FeedItem>, cursor: FeedCursor) -> FollowResponse {
        let complete_revision = if cursor.next_uid == 0 { cursor.revision } else { 0 };
        let behind = self.view.revision().saturating_sub(cursor.revision);
        FollowResponse { items, cursor: Some(cursor), complete_revision, behind, ..FollowResponse::default() }
    }

    /// Builds the feed items for these record versions, and adds each included person to the audit record.
    fn items<'a>(
        &self,
        versions: impl Iterator<Item = (Cow<'a, PersonChange>, Resend)>,
    ) -> Result<Vec<FeedItem>, ReadError> {
        let mut items = Vec::new();
        for (change, resend) in versions {
            if let Some(item) = self.scope.item_or_resent(change, resend, self.view)? {
                self.view.record_shown_person(item.person_uid);
                items.push(item);
            }
        }
        Ok(items)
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
