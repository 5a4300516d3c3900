//! The state directory of `dancu feed post`, which delivers a change feed as webhooks. Only one process can use the directory at
//! a time.
//!
//! ```text
//! state.json    the position (cursor) from which the feed resumes: just after the last message that was delivered
//! key.pkcs8     the key that signs messages; created if it is missing
//! old.pkcs8     the previous key; to rotate keys, rename key.pkcs8 to this name; while it exists, both keys sign messages
//! parked/       people whose events are held back: see `parked.rs`
//! LOCK          locked by the running command
//! ```

use std::fs::File;
use std::path::{Path, PathBuf};

use dancu_proto::registry::FeedCursor;
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use ring::rand::SystemRandom;
use ring::signature::Ed25519KeyPair;
use serde::{Deserialize, Serialize};

use super::events::snapshot_id;
use super::files::{create_private_dir, lock, pretty, read, write};
use super::{cursor_text, parse_cursor};

const STATE: &str = "state.json";
const KEY: &str = "key.pkcs8";
const OLD_KEY: &str = "old.pkcs8";

/// The state that is stored between runs.
#[derive(Default, Serialize, Deserialize)]
struct Stored {
    feed: String,
    /// The cursor after the last accepted message; see [`cursor_text`].
    cursor: String,
    /// Whether the receiver has responded with 410.
    gone: bool,
    /// The random id of the last snapshot, which makes the ids of events unique; see `events.rs`.
    #[serde(default)]
    snapshot: String,
    /// The address of the receiver, without its query.
    #[serde(default)]
    receiver: String,
}

/// The state directory, locked for as long as this value lives.
pub struct State {
    folder: PathBuf,
    stored: Stored,
    _lock: File,
}

impl State {
    /// Opens the directory for a feed and a receiver, creating it if necessary. If the receiver's URL has changed, the feed
    /// restarts with a snapshot, because the new receiver may have no data yet.
    ///
    /// # Errors
    /// If another command uses the directory, it belongs to another feed, or a file is unusable.
    pub fn open(folder: &Path, feed: &str, receiver: &str) -> Result<Self, Failure> {
        create_private_dir(folder)?;
        let lock = lock(folder)?;
        let stored = read(&folder.join(STATE))?.map(|(stored, _)| stored);
        let mut stored = stored.unwrap_or_else(|| Stored { feed: feed.to_owned(), ..Stored::default() });
        if stored.feed != feed {
            let text = format!(
                "{} belongs to the feed {}: specify another directory",
                folder.display(),
                stored.feed
            );
            return Err(Failure::Input(text));
        }
        if !stored.receiver.is_empty() && stored.receiver != receiver {
            dancu_ui::errln!(
                "{receiver} gets a new snapshot, because the events so far went to {}",
                stored.receiver
            );
            stored = Stored { feed: stored.feed, ..Stored::default() };
        }
        receiver.clone_into(&mut stored.receiver);
        if stored.snapshot.is_empty() {
            stored.snapshot = snapshot_id()?;
        }
        Ok(Self { folder: folder.to_owned(), stored, _lock: lock })
    }

    /// The name of the feed.
    pub fn feed(&self) -> &str {
        &self.stored.feed
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The cursor after the last accepted message.
    pub fn cursor(&self) -> Option<FeedCursor> {
        parse_cursor(&self.stored.cursor)
    }

    /// Whether the receiver has responded with 410.
    pub fn is_gone(&self) -> bool {
        self.stored.gone
    }

    /// The random id of the last snapshot.
    pub fn snapshot(&self) -> &str {
        &self.stored.snapshot
    }

    /// Generates the id for a new snapshot.
    ///
    /// # Errors
    /// If the system's random number generator fails.
    pub fn begin_snapshot(&mut self) -> Result<(), Failure> {
        self.stored.snapshot = snapshot_id()?;
        Ok(())
    }

    /// Records that the receiver has accepted everything up to `cursor`.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn accepted(&mut self, cursor: Option<&FeedCursor>) -> Result<(), Failure> {
        (self.stored.cursor, self.stored.gone) = (cursor_text(cursor), false);
        self.write()
    }

    /// Records that the receiver has responded with 410.
    ///
    /// # Errors
    /// As [`State::accepted`].
    pub fn gone(&mut self) -> Result<(), Failure> {
        self.stored.gone = true;
        self.write()
    }

    fn write(&self) -> Result<(), Failure> {
        write(&self.folder.join(STATE), &pretty(&self.stored))
    }

    /// Loads the signing keys: the current one, followed by the old one if it exists. On the first run, generates the current key
    /// in a file that only the owner can read.
    ///
    /// # Errors
    /// When one cannot be written or read.
    pub fn keys(&self) -> Result<Vec<Ed25519KeyPair>, Failure> {
        let [path, old] = [KEY, OLD_KEY].map(|name| self.folder.join(name));
        if !path.exists() {
            let made = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
            let made =
                made.map_err(|_| Failure::Fault("the system provides no random numbers".to_owned()))?;
            write(&path, made.as_ref())?;
        }
        let old = old.exists().then_some(old);
        [path].into_iter().chain(old).map(|path| key(&path)).collect()
    }
}

fn key(path: &Path) -> Result<Ed25519KeyPair, Failure> {
    let bytes = std::fs::read(path).map_err(|error| file_failure("read", path, &error))?;
    Ed25519KeyPair::from_pkcs8(&bytes).map_err(|_| Failure::Input(format!("{} is not a key", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feed::events::SNAPSHOT_ID_BYTES;

    const RECEIVER_URL: &str = "https://tax.example/a";

    /// Starts from a state file that version 0.2.0 wrote in the middle of a feed.
    #[test]
    fn earlier_state_continues_at_its_cursor_with_new_ids() {
        let folder = tempfile::tempdir().unwrap();
        let cursor = FeedCursor { revision: 9, ..FeedCursor::default() };
        let text = format!(r#"{{"feed": "tax", "cursor": "{}", "gone": false}}"#, cursor_text(Some(&cursor)));
        std::fs::write(folder.path().join(STATE), text).unwrap();
        let mut state = State::open(folder.path(), "tax", RECEIVER_URL).unwrap();
        assert_eq!((state.cursor(), state.is_gone()), (Some(cursor.clone()), false));
        assert_eq!(state.snapshot().len(), 2 * SNAPSHOT_ID_BYTES);
        state.accepted(Some(&cursor)).unwrap();
        let snapshot = state.snapshot().to_owned();
        assert!(State::open(folder.path(), "tax", RECEIVER_URL).is_err(), "another command sends");
        drop(state);
        let mut state = State::open(folder.path(), "tax", RECEIVER_URL).unwrap();
        assert_eq!(
            (state.cursor(), state.snapshot()),
            (Some(cursor), &*snapshot),
            "ids go on after a restart"
        );
        state.begin_snapshot().unwrap();
        assert_ne!(state.snapshot(), snapshot);
        drop(state);
        assert!(State::open(folder.path(), "health", RECEIVER_URL).is_err(), "a folder has one feed");
    }

    #[test]
    fn receiver_at_another_address_starts_with_a_snapshot() {
        let folder = tempfile::tempdir().unwrap();
        let open = |receiver| State::open(folder.path(), "tax", receiver).unwrap();
        let cursor = FeedCursor { revision: 9, ..FeedCursor::default() };
        let mut state = open(RECEIVER_URL);
        state.accepted(Some(&cursor)).unwrap();
        state.gone().unwrap();
        drop(state);
        assert!(open(RECEIVER_URL).is_gone());
        let moved = open("https://new.example/a");
        assert_eq!((moved.cursor(), moved.is_gone()), (None, false));
    }
}
