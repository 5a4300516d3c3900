//! Converts the messages of a change feed to events in the CloudEvents 1.0 format.
//!
//! A feed starts with a snapshot of all the people that it covers, and then sends changes. Each message of the feed becomes a
//! batch of events. The receiver (the agency's program that consumes the feed) applies them to its own copy of the data:
//!
//! | event type | what it tells the receiver |
//! |---|---|
//! | `dancu.feed.snapshot` | A snapshot begins. After the next `complete` event, delete everyone who was not in the snapshot. |
//! | `dancu.person.changed` | Store this person. |
//! | `dancu.person.left` | Delete this person. |
//! | `dancu.feed.complete` | With all events so far applied, the copy matches the registry as of the given revision. |
//!
//! The `data` of an event has the same form as a line that `dancu feed follow` prints.
//!
//! # Ids
//!
//! A receiver may discard an event if it has already seen one with the same `source` and `id` attributes. An id must therefore
//! identify both the content of an event and its position in the feed.
//!
//! The id of a `changed` event is `REVISION/UID/SNAPSHOT`, and that of a `left` event is `REVISION/UID/left/SNAPSHOT`.
//! `REVISION` is the revision of the person's record, and `UID` is the registry's internal identifier for the person. `SNAPSHOT`
//! is a random id that is generated whenever a snapshot begins. It is needed because a new snapshot repeats revisions that were
//! already sent, and the receiver must not discard them: the feed may now cover different fields, or the receiver may have lost
//! its data.
//!
//! In three cases, the id has an additional part:
//!
//! * Some feeds cover only people who have given their consent. A change of consent can alter which of a person's fields are
//!   sent, or bring the person back into the feed, without a new revision of the record. In such a feed, the id therefore
//!   includes a hash of the message's cursor (the position from which the feed resumes after that message).
//! * In a feed of subscriptions, a change ends with its `change_id`, and any other item with that hash and its position in the message.
//!   In place of `UID`, both have a number that is derived from the reference.
//! * If an event was held back and later released (see `parked.rs`), its id ends in `/released`.
//!
//! An event that is resent after an interruption normally keeps its id. If the id has the hash, it changes when the
//! resent message differs from the original one.

use dancu_domain::feed::roster;
use dancu_proto::registry::{FeedCursor, FollowResponse};
use dancu_sha256::{Sha256, hex};
use dancu_ui::Failure;
use prost::Message as _;
use serde_json::{Value, json};

use super::files::random;
use super::follow::lines;

/// Number of random bytes in a snapshot id.
pub const SNAPSHOT_ID_BYTES: usize = 8;

/// Generates a random id for a new snapshot.
///
/// # Errors
/// If the system's random number generator fails.
pub fn snapshot_id() -> Result<String, Failure> {
    random(SNAPSHOT_ID_BYTES)
}

/// Converts a complete message to events, in order. `snapshot` is the random id of the last snapshot.
pub fn events(feed: &str, snapshot: &str, message: &FollowResponse) -> Vec<Value> {
    let cursor = message.cursor.clone().unwrap_or_default();
    let place = match cursor.consents {
        Some(_) => format!("{snapshot}/{}", hex(&Sha256::digest(cursor.encode_to_vec())[..8])),
        None => snapshot.to_owned(),
    };
    let FeedCursor { cluster_id, revision, .. } = cursor;
    let event = |(position, data): (usize, Value)| {
        let place = match (data.get("change_id"), data.get("reference")) {
            (Some(change), _) => format!("{snapshot}/{change}"),
            (None, Some(_)) => format!("{place}/{position}"),
            (None, None) => place.clone(),
        };
        let (kind, id) = match (number_of(&data), data.get("left"), data.get("snapshot")) {
            (None, _, Some(_)) => ("dancu.feed.snapshot", format!("snapshot/{revision}/{place}")),
            (None, ..) => ("dancu.feed.complete", format!("complete/{revision}/{place}")),
            (Some(uid), None, _) => ("dancu.person.changed", format!("{}/{uid}/{place}", data["revision"])),
            (Some(uid), Some(_), _) => {
                ("dancu.person.left", format!("{}/{uid}/left/{place}", data["revision"]))
            }
        };
        let mut event = json!({
            "specversion": "1.0",
            "id": id,
            "source": format!("/dancu/{cluster_id}/feeds/{feed}"),
            "type": kind,
            "datacontenttype": "application/json",
        });
        if let Some(time) = data.get("written_at") {
            event["time"] = time.clone();
        }
        event["data"] = data;
        event
    };
    lines(message, &mut 0).into_iter().enumerate().map(event).collect()
}

/// The uid of the person in a line, or the number of the subscription.
pub fn number_of(line: &Value) -> Option<u64> {
    line["reference"].as_str().map(roster::number_of).or_else(|| line["uid"].as_u64())
}

/// Merges feed messages into one until there is something to deliver.
///
/// A node splits a large message into parts. Every part except the last carries the cursor from before the message.
pub struct Page {
    message: FollowResponse,
    in_snapshot: bool,
    /// False while parts of a large message are missing.
    is_whole: bool,
}

impl Page {
    /// Creates an empty page that starts after `cursor`.
    pub fn after(cursor: Option<FeedCursor>) -> Self {
        let in_snapshot = cursor.as_ref().is_none_or(|cursor| cursor.next_uid != 0);
        Self { message: FollowResponse { cursor, ..FollowResponse::default() }, in_snapshot, is_whole: true }
    }

    /// Adds the next message.
    pub fn take(&mut self, message: FollowResponse) {
        let page = &mut self.message;
        if message.snapshot != 0 {
            // A snapshot replaces everything before it. After a lost connection, the page may hold the first part of an earlier
            // attempt at this snapshot. If those items were kept, people who have left since would stay in the consumer's copy.
            page.items.clear();
        }
        self.is_whole = message.items.is_empty() || message.cursor != page.cursor;
        self.in_snapshot |= message.snapshot != 0;
        page.snapshot = page.snapshot.max(message.snapshot);
        page.items.extend(message.items);
        (page.cursor, page.complete_revision) = (message.cursor, message.complete_revision);
    }

    /// Whether the page can be delivered: no part is missing, and it either changes people or completes a snapshot.
    pub fn is_deliverable(&self) -> bool {
        let FollowResponse { items, complete_revision, .. } = &self.message;
        self.is_whole && (!items.is_empty() || (self.in_snapshot && *complete_revision != 0))
    }

    /// Whether the page contains no people yet.
    pub fn is_empty(&self) -> bool {
        self.message.items.is_empty()
    }

    /// Returns the merged message.
    pub fn into_message(self) -> FollowResponse {
        self.message
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use dancu_proto::registry::feed_item::Change;
    use dancu_proto::registry::{
        FeedItem, FeedLeave, FeedMoment, FeedSubscription, Person, PersonName, SnapshotReason,
    };

    use super::*;

    fn item(person_uid: u64, change: Change) -> FeedItem {
        FeedItem { person_uid, revision: 9, change: Some(change), ..FeedItem::default() }
    }

    fn called(uid: u64, given: &str) -> FeedItem {
        let name = PersonName { given: given.to_owned(), ..PersonName::default() };
        item(uid, Change::Person(Person { uid, birth_name: Some(name), ..Person::default() }))
    }

    fn message(items: Vec<FeedItem>, cursor: FeedCursor) -> FollowResponse {
        let cursor = Some(FeedCursor { cluster_id: "c".into(), revision: cursor.revision.max(9), ..cursor });
        FollowResponse { items, cursor, complete_revision: 9, ..FollowResponse::default() }
    }

    #[test]
    fn events_have_the_required_attributes_and_unique_ids() {
        let items = vec![called(7, "Hoa"), item(8, Change::Left(FeedLeave { merged_into: 7 }))];
        let message = message(items, FeedCursor::default());
        let message = FollowResponse { snapshot: SnapshotReason::First.into(), ..message };
        let all = events("tax", "a1", &message);
        let kinds: Vec<_> = all
            .iter()
            .map(|event| (event["type"].as_str().unwrap(), event["id"].as_str().unwrap()))
            .collect();
        let expected = [
            ("dancu.feed.snapshot", "snapshot/9/a1"),
            ("dancu.person.changed", "9/7/a1"),
            ("dancu.person.left", "9/8/left/a1"),
            ("dancu.feed.complete", "complete/9/a1"),
        ];
        assert_eq!(kinds, expected);
        assert!(
            all.iter().all(|event| event["specversion"] == "1.0" && event["source"] == "/dancu/c/feeds/tax")
        );
    }

    /// A feed gains fields, a consumer starts over, and consents change, all while the person's revision stays the same.
    #[test]
    fn event_id_is_never_reused_for_different_content() {
        let moment = |clock_ms| Some(FeedMoment { clock_ms, ..FeedMoment::default() });
        let checked = |clock_ms, until_ms: Option<u64>, next_consent_uid| FeedCursor {
            consents: moment(clock_ms),
            consents_until: until_ms.and_then(moment),
            next_consent_uid,
            ..FeedCursor::default()
        };
        let messages = [
            ("a1", "", FeedCursor::default()),
            ("b2", "Hoa", FeedCursor::default()),
            ("c3", "", checked(1, None, 0)),
            // Two pages of one consent check, and the change that follows it.
            ("c3", "Mai", checked(1, Some(5), 7)),
            ("c3", "Hoa", checked(5, None, 0)),
            ("c3", "Lan", FeedCursor { revision: 10, ..checked(5, None, 0) }),
        ];
        let mut known = BTreeMap::new();
        for (snapshot, given, cursor) in messages {
            for event in events("tax", snapshot, &message(vec![called(7, given)], cursor)) {
                let before = known.insert(event["id"].to_string(), event.clone());
                assert!(before.is_none(), "{event} has the id of {before:?}");
            }
        }
    }

    /// An agency that knows only tokens gets neither uids nor revisions.
    #[test]
    fn events_of_subscriptions_differ_by_reference_and_position() {
        let of = |reference: &str| FeedItem {
            revision: 0,
            subscription: Some(FeedSubscription { reference: reference.into(), ..Default::default() }),
            ..called(0, "Hoa")
        };
        let all = events("customers", "a1", &message(vec![of("1"), of("2"), of("1")], FeedCursor::default()));
        let ids: BTreeMap<_, _> =
            all.iter().map(|it| (it["id"].to_string(), number_of(&it["data"]))).collect();
        assert_eq!(ids.len(), all.len());
        let numbers: Vec<_> = all.iter().map(|event| number_of(&event["data"])).collect();
        assert!(numbers[0] == numbers[2] && numbers[0] != numbers[1] && numbers[3].is_none(), "{numbers:?}");
        let mut changed = of("1");
        changed.subscription.as_mut().unwrap().change_id = 5;
        let id = |clock_ms| {
            let cursor = FeedCursor {
                consents: Some(FeedMoment { clock_ms, ..Default::default() }),
                ..Default::default()
            };
            events("customers", "a1", &message(vec![changed.clone()], cursor))[0]["id"].clone()
        };
        assert_eq!(id(1), id(2), "a change keeps its id");
    }

    fn at(revision: u64, next_uid: u64) -> Option<FeedCursor> {
        Some(FeedCursor { revision, next_uid, ..FeedCursor::default() })
    }

    fn part(items: usize, cursor: Option<FeedCursor>, complete_revision: u64) -> FollowResponse {
        let items = vec![FeedItem::default(); items];
        FollowResponse { items, cursor, complete_revision, ..FollowResponse::default() }
    }

    fn begins(message: FollowResponse) -> FollowResponse {
        FollowResponse { snapshot: SnapshotReason::First.into(), ..message }
    }

    #[test]
    fn page_is_deliverable_only_with_complete_messages_and_changes() {
        let mut page = Page::after(at(4, 0));
        for (message, is_deliverable) in [
            (part(0, at(5, 0), 5), false),
            // The first part of a large message, and the last one.
            (part(2, at(5, 0), 0), false),
            (part(1, at(6, 0), 6), true),
        ] {
            page.take(message);
            assert_eq!(page.is_deliverable(), is_deliverable);
        }
        assert_eq!((page.message.items.len(), page.message.cursor), (3, at(6, 0)));
        // The end of an empty snapshot must be delivered too.
        let mut empty = Page::after(None);
        empty.take(begins(part(0, at(7, 9), 0)));
        assert!(!empty.is_deliverable() && empty.is_empty());
        empty.take(part(0, at(7, 0), 7));
        assert!(empty.is_deliverable() && empty.message.snapshot != 0);
    }

    #[test]
    fn restarted_snapshot_discards_the_partial_attempt() {
        let mut page = Page::after(None);
        page.take(begins(part(2, None, 0)));
        assert!(!page.is_deliverable(), "a part");
        page.take(begins(part(1, at(7, 0), 7)));
        assert!(page.is_deliverable());
        assert_eq!(page.into_message().items.len(), 1);
    }
}
