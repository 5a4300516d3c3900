//! Holds back ("parks") the change feed events of individual people. Otherwise, one event that the webhook receiver cannot
//! process would block the rest of the feed.
//!
//! The directory `parked` has one file for each such person, named after the person's uid (the registry's internal identifier):
//!
//! ```text
//! parked/UID.json      the person is parked; contains the latest event that was held back, or null if there is none
//! parked/UID.released  the person is no longer parked; the stored event will be sent with the next message
//! parked/LOCK          locked while one of these files changes
//! ```
//!
//! `dancu feed park` can park or release a person while `dancu feed post`, which sends the webhooks, is running. Only a person's
//! latest event is kept, because each event contains all of the person's fields that the feed covers.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use serde_json::Value;

use super::files::{create_private_dir, lock_blocking, write};

const DIRECTORY: &str = "parked";
const PARKED: &str = "json";
const RELEASED: &str = "released";

/// The parked people of one feed.
pub struct Parked(PathBuf);

impl Parked {
    /// Opens the set of parked people in the state directory of `dancu feed post`.
    ///
    /// # Errors
    /// If the directory cannot be created.
    pub fn open(state: &Path) -> Result<Self, Failure> {
        let folder = state.join(DIRECTORY);
        create_private_dir(&folder)?;
        Ok(Self(folder))
    }

    fn path(&self, uid: u64, kind: &str) -> PathBuf {
        self.0.join(format!("{uid}.{kind}"))
    }

    /// Parks a person, starting with the next delivery attempt.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn park(&self, uid: u64) -> Result<(), Failure> {
        let (_lock, path) = (lock_blocking(&self.0)?, self.path(uid, PARKED));
        if path.exists() { Ok(()) } else { write(&path, b"null") }
    }

    /// Releases a person, so that their stored event and all later ones are sent. Returns false if the person was not parked.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn release(&self, uid: u64) -> Result<bool, Failure> {
        let (_lock, parked) = (lock_blocking(&self.0)?, self.path(uid, PARKED));
        match dancu_files::rename(&parked, &self.path(uid, RELEASED)) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(file_failure("release", &parked, &error)),
        }
    }

    /// Returns the uids of the files with the extension `kind`.
    fn people(&self, kind: &str) -> Result<BTreeSet<u64>, Failure> {
        let failed = |error: io::Error| file_failure("read", &self.0, &error);
        let mut people = BTreeSet::new();
        for entry in fs::read_dir(&self.0).map_err(failed)? {
            let path = entry.map_err(failed)?.path();
            let uid =
                path.file_stem().and_then(|name| name.to_str()).and_then(|name| name.parse::<u64>().ok());
            people.extend(uid.filter(|_| path.extension().is_some_and(|found| found == kind)));
        }
        Ok(people)
    }

    /// Returns the uids of the parked people.
    ///
    /// # Errors
    /// If the directory cannot be read.
    pub fn all(&self) -> Result<BTreeSet<u64>, Failure> {
        self.people(PARKED)
    }

    /// Stores an event of a parked person instead of sending it. Returns false if the person has been released in the meantime.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn hold(&self, uid: u64, event: &Value) -> Result<bool, Failure> {
        let (_lock, path) = (lock_blocking(&self.0)?, self.path(uid, PARKED));
        let is_parked = path.exists();
        if is_parked {
            write(&path, event.to_string().as_bytes())?;
        }
        Ok(is_parked)
    }

    /// Returns the stored events of released people. They remain on disk until [`Parked::sent`] is called.
    ///
    /// Each event gets a distinct id. After an interruption, the feed replays the person's events, including older ones. If the
    /// stored event had kept its id, the receiver would skip it as a duplicate in the replay and be left with an older state.
    ///
    /// # Errors
    /// If the directory cannot be read.
    pub fn released(&self) -> Result<Vec<Value>, Failure> {
        let mut released = Vec::new();
        for uid in self.people(RELEASED)? {
            let path = self.path(uid, RELEASED);
            let text = fs::read(&path).map_err(|error| file_failure("read", &path, &error))?;
            match serde_json::from_slice(&text).unwrap_or_default() {
                Value::Null => self.remove(uid)?,
                mut event => {
                    event["id"] = format!("{}/released", event["id"].as_str().unwrap_or_default()).into();
                    released.push(event);
                }
            }
        }
        Ok(released)
    }

    /// Discards the stored events at the start of a snapshot, which supersedes them. Sending them later could bring back people
    /// who are not in the snapshot.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn discard_events(&self) -> Result<(), Failure> {
        for uid in self.all()? {
            self.hold(uid, &Value::Null)?;
        }
        self.people(RELEASED)?.into_iter().try_for_each(|uid| self.remove(uid))
    }

    /// Records that the receiver has accepted events for these people, and deletes the stored events of the released ones among
    /// them.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn sent(&self, people: &BTreeSet<u64>) -> Result<(), Failure> {
        self.people(RELEASED)?.intersection(people).try_for_each(|uid| self.remove(*uid))
    }

    fn remove(&self, uid: u64) -> Result<(), Failure> {
        let path = self.path(uid, RELEASED);
        fs::remove_file(&path).map_err(|error| file_failure("remove", &path, &error))
    }
}

/// Returns the uid of the person that an event is about, or the number of its subscription.
pub fn uid_of(event: &Value) -> Option<u64> {
    super::events::number_of(&event["data"])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn changes_of_a_parked_person_wait_and_the_last_one_is_sent_on_release() {
        let folder = tempfile::tempdir().unwrap();
        let parked = Parked::open(folder.path()).unwrap();
        let event =
            |revision: u64| json!({ "id": revision.to_string(), "data": { "uid": 7, "revision": revision } });
        let released =
            |revision: u64| json!({ "id": format!("{revision}/released"), "data": event(revision)["data"] });
        assert!(!parked.hold(7, &event(1)).unwrap());
        parked.park(7).unwrap();
        assert_eq!(parked.all().unwrap(), [7].into());
        assert!(parked.hold(7, &event(1)).unwrap() && parked.hold(7, &event(3)).unwrap());
        parked.park(7).unwrap();
        assert!(parked.released().unwrap().is_empty());
        let release = || assert!(parked.release(7).unwrap() && !parked.release(7).unwrap());
        assert_eq!(dancu_files::testing::unsynced_by(folder.path(), release), [].into());
        assert_eq!(parked.released().unwrap(), [released(3)]);
        assert!(parked.all().unwrap().is_empty());
        parked.sent(&[8].into()).unwrap();
        assert_eq!(parked.released().unwrap(), [released(3)]);
        parked.sent(&[7, 8].into()).unwrap();
        assert!(parked.released().unwrap().is_empty());
        // A snapshot discards the stored events of both parked and released people.
        parked.park(8).unwrap();
        assert!(parked.hold(8, &event(4)).unwrap() && parked.release(8).unwrap());
        parked.park(7).unwrap();
        assert!(parked.hold(7, &event(4)).unwrap());
        parked.discard_events().unwrap();
        assert!(parked.release(7).unwrap() && parked.released().unwrap().is_empty());
        // The person is released before any event was stored.
        parked.park(9).unwrap();
        assert!(parked.release(9).unwrap() && parked.released().unwrap().is_empty());
    }
}
