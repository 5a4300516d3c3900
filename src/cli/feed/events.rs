//! Messages of a feed as CloudEvents 1.0.
//!
//! | type | data |
//! |---|---|
//! | `dancu.feed.snapshot` | a snapshot begins: after the next `complete`, delete the people that it did not contain |
//! | `dancu.person.changed` | the person: store it |
//! | `dancu.person.left` | delete this person |
//! | `dancu.feed.complete` | the events so far are the register as of this revision |
//!
//! The data have the same form as the lines of `dancu feed follow`.
//!
//! # Ids
//!
//! A receiver may skip an event whose `source` and `id` it knows, so an id belongs to one content at one place of the feed:
//!
//! ```text
//! 9/7/5f0c2f9e81d3a6b4          revision 9, person 7, and a random id of the snapshot that came before
//! 9/7/5f0c2f9e81d3a6b4/1c2d..   the same in a feed by consent, with a digest of the cursor after the message
//! 9/7/5f0c2f9e81d3a6b4/released the same after the person was parked: see `parked.rs`
//! ```
//!
//! A new snapshot sends known revisions again, with other fields or to a receiver that lost its data. Consents change the
//! fields of a person, and bring people back, without a new revision. An event that is sent again after an interruption keeps
//! its id, except in feeds by consent if the message has changed since.

use dancu_proto::registry::{FeedCursor, FollowResponse};
use dancu_sha256::{Sha256, hex};
use dancu_ui::Failure;
use prost::Message as _;
use serde_json::{Value, json};

use super::files::random;
use super::follow::lines;

/// Random bytes in the id of a snapshot.
pub const SNAPSHOT: usize = 8;

/// A random id for a new snapshot.
///
/// # Errors
/// When the system has no random numbers.
pub fn snapshot_id() -> Result<String, Failure> {
    random(SNAPSHOT)
}

/// The events of a whole message, in order. `snapshot` is the random id of the last snapshot.
pub fn events(feed: &str, snapshot: &str, message: &FollowResponse) -> Vec<Value> {
    let cursor = message.cursor.clone().unwrap_or_default();
    let place = match cursor.consents {
        Some(_) => format!("{snapshot}/{}", hex(&Sha256::digest(cursor.encode_to_vec())[..8])),
        None => snapshot.to_owned(),
    };
    let FeedCursor { cluster_id, revision, .. } = cursor;
    let event = |data: Value| {
        let (kind, id) = match (&data["uid"], data.get("left"), data.get("snapshot")) {
            (Value::Null, _, Some(_)) => ("dancu.feed.snapshot", format!("snapshot/{revision}/{place}")),
            (Value::Null, ..) => ("dancu.feed.complete", format!("complete/{revision}/{place}")),
            (uid, None, _) => ("dancu.person.changed", format!("{}/{uid}/{place}", data["revision"])),
            (uid, Some(_), _) => ("dancu.person.left", format!("{}/{uid}/left/{place}", data["revision"])),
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
    lines(message, &mut 0).into_iter().map(event).collect()
}

/// Messages combined into one, up to the first news. A node sends a large message in parts, and all parts but the last have the cursor
/// before it.
pub struct Page {
    message: FollowResponse,
    in_snapshot: bool,
    /// False while parts of a large message are missing.
    is_whole: bool,
}

impl Page {
    /// An empty page after a cursor.
    pub fn after(cursor: Option<FeedCursor>) -> Self {
        let in_snapshot = cursor.as_ref().is_none_or(|cursor| cursor.next_uid != 0);
        Self { message: FollowResponse { cursor, ..FollowResponse::default() }, in_snapshot, is_whole: true }
    }

    /// Adds the next message.
    pub fn take(&mut self, message: FollowResponse) {
        let page = &mut self.message;
        if message.snapshot != 0 {
            // A snapshot replaces everything before it. That may be its own first part, after a lost connection: people who
            // left since then would stay in the copy.
            page.items.clear();
        }
        self.is_whole = message.items.is_empty() || message.cursor != page.cursor;
        self.in_snapshot |= message.snapshot != 0;
        page.snapshot = page.snapshot.max(message.snapshot);
        page.items.extend(message.items);
        (page.cursor, page.complete_revision) = (message.cursor, message.complete_revision);
    }

    /// Whether the consumer has something to do: change people, or finish a snapshot.
    pub fn has_news(&self) -> bool {
        let FollowResponse { items, complete_revision, .. } = &self.message;
        self.is_whole && (!items.is_empty() || (self.in_snapshot && *complete_revision != 0))
    }

    /// Whether there are no people in it so far.
    pub fn is_empty(&self) -> bool {
        self.message.items.is_empty()
    }

    /// All of it as one message.
    pub fn into_message(self) -> FollowResponse {
        self.message
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use dancu_proto::registry::feed_item::Change;
    use dancu_proto::registry::{FeedItem, FeedLeave, FeedMoment, Person, PersonName, SnapshotReason};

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

    /// A feed was widened, a consumer began anew, and consents changed, all at the same revision of a person.
    #[test]
    fn known_id_never_has_new_content() {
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
            // Two pages of one check, and the change that follows it.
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
    fn page_has_whole_messages_and_ends_with_news() {
        let mut page = Page::after(at(4, 0));
        for (message, has_news) in [
            (part(0, at(5, 0), 5), false),
            // The first part of a large message, and the last one.
            (part(2, at(5, 0), 0), false),
            (part(1, at(6, 0), 6), true),
        ] {
            page.take(message);
            assert_eq!(page.has_news(), has_news);
        }
        assert_eq!((page.message.items.len(), page.message.cursor), (3, at(6, 0)));
        // A snapshot without people must end too.
        let mut empty = Page::after(None);
        empty.take(begins(part(0, at(7, 9), 0)));
        assert!(!empty.has_news() && empty.is_empty());
        empty.take(part(0, at(7, 0), 7));
        assert!(empty.has_news() && empty.message.snapshot != 0);
    }

    #[test]
    fn snapshot_that_begins_again_has_nobody_of_its_lost_part() {
        let mut page = Page::after(None);
        page.take(begins(part(2, None, 0)));
        assert!(!page.has_news(), "a part");
        page.take(begins(part(1, at(7, 0), 7)));
        assert!(page.has_news());
        assert_eq!(page.into_message().items.len(), 1);
    }
}
