//! Parked people: an event that the receiver cannot process does not block the events of other people.
//!
//! ```text
//! parked/7.json        person 7 is parked: the last event about them, or null before the first one
//! parked/7.released    the same, to be sent with the next message
//! parked/LOCK          locked while one of these files changes
//! ```
//!
//! `dancu feed park` creates these files while `dancu feed post` runs. An event has all fields of the feed, so the last
//! event of a person replaces the earlier ones.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use serde_json::Value;

use super::files::{create_folder, lock_soon, write};

const FOLDER: &str = "parked";
const PARKED: &str = "json";
const RELEASED: &str = "released";

/// The parked people of one feed.
pub struct Parked(PathBuf);

impl Parked {
    /// The parked people in the folder of `dancu feed post`.
    ///
    /// # Errors
    /// When the folder cannot be made.
    pub fn open(state: &Path) -> Result<Self, Failure> {
        let folder = state.join(FOLDER);
        create_folder(&folder)?;
        Ok(Self(folder))
    }

    fn path(&self, uid: u64, kind: &str) -> PathBuf {
        self.0.join(format!("{uid}.{kind}"))
    }

    /// Parks a person, from the next attempt on.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn park(&self, uid: u64) -> Result<(), Failure> {
        let (_lock, path) = (lock_soon(&self.0)?, self.path(uid, PARKED));
        if path.exists() { Ok(()) } else { write(&path, b"null") }
    }

    /// Releases the last event of a person, and later ones. False if the person was not parked.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn release(&self, uid: u64) -> Result<bool, Failure> {
        let (_lock, parked) = (lock_soon(&self.0)?, self.path(uid, PARKED));
        match fs::rename(&parked, self.path(uid, RELEASED)) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(file_failure("release", &parked, &error)),
        }
    }

    /// The people with files of a kind.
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

    /// The parked people.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn all(&self) -> Result<BTreeSet<u64>, Failure> {
        self.people(PARKED)
    }

    /// Stores an event of a parked person instead of sending it. False if the person was released meanwhile.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn hold(&self, uid: u64, event: &Value) -> Result<bool, Failure> {
        let (_lock, path) = (lock_soon(&self.0)?, self.path(uid, PARKED));
        let is_parked = path.exists();
        if is_parked {
            write(&path, event.to_string().as_bytes())?;
        }
        Ok(is_parked)
    }

    /// The stored events of released people. They stay until [`Parked::sent`].
    ///
    /// Each has an id of its own: after an interruption the feed repeats the events of the person, the older ones too, and a
    /// receiver that knows the last one by its id would skip it there, and keep an older state.
    ///
    /// # Errors
    /// When the folder cannot be read.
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

    /// A snapshot begins, which has everyone again: the stored events are void. Those of people who are not in it would bring
    /// them back.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn forget(&self) -> Result<(), Failure> {
        for uid in self.all()? {
            self.hold(uid, &Value::Null)?;
        }
        self.people(RELEASED)?.into_iter().try_for_each(|uid| self.remove(uid))
    }

    /// The receiver has accepted events of these people, which replace those stored of released ones.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn sent(&self, people: &BTreeSet<u64>) -> Result<(), Failure> {
        self.people(RELEASED)?.intersection(people).try_for_each(|uid| self.remove(*uid))
    }

    fn remove(&self, uid: u64) -> Result<(), Failure> {
        let path = self.path(uid, RELEASED);
        fs::remove_file(&path).map_err(|error| file_failure("remove", &path, &error))
    }
}

/// The person of an event.
pub fn uid_of(event: &Value) -> Option<u64> {
    event["data"]["uid"].as_u64()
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
        assert!(parked.release(7).unwrap() && !parked.release(7).unwrap());
        assert_eq!(parked.released().unwrap(), [released(3)]);
        assert!(parked.all().unwrap().is_empty());
        parked.sent(&[8].into()).unwrap();
        assert_eq!(parked.released().unwrap(), [released(3)]);
        parked.sent(&[7, 8].into()).unwrap();
        assert!(parked.released().unwrap().is_empty());
        // A snapshot makes both void.
        parked.park(8).unwrap();
        assert!(parked.hold(8, &event(4)).unwrap() && parked.release(8).unwrap());
        parked.park(7).unwrap();
        assert!(parked.hold(7, &event(4)).unwrap());
        parked.forget().unwrap();
        assert!(parked.release(7).unwrap() && parked.released().unwrap().is_empty());
        // Released before anything happened to the person.
        parked.park(9).unwrap();
        assert!(parked.release(9).unwrap() && parked.released().unwrap().is_empty());
    }
}
