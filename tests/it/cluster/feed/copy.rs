//! The copy of the records that an agency builds from a change feed. It is kept in memory, or in the PostgreSQL database given by
//! `DANCU_DATABASE`. Each feed message is stored in the same transaction as its cursor (the position in the feed).

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dancu::proto::registry::feed_item::Change;
use dancu::proto::registry::{FeedCursor, FollowResponse, Person};
use prost::Message as _;

/// The columns of a person.
pub type Fields = [String; 5];

/// The feed's fields as strings.
pub fn fields(person: &Person) -> Fields {
    let name = person.birth_name.as_ref().map(|name| [&name.family[..], &name.middle, &name.given].join(" "));
    let born = person.birth_date.as_ref().map(|date| format!("{}-{}-{}", date.year, date.month, date.day));
    let home = person.permanent_residence.as_ref().map(|home| format!("{}, {}", home.detail, home.unit_code));
    let status = person.physical_status.as_ref().map(|status| status.kind().as_str_name().to_owned());
    [Some(person.personal_id.clone()), name, born, home, status].map(Option::unwrap_or_default)
}

/// The consumer's position, which is stored along with the people.
#[derive(Clone, Default)]
struct Place {
    cursor: Option<FeedCursor>,
    snapshots: u32,
    complete_revision: u64,
}

/// The copy.
pub struct Kept {
    place: Place,
    table: Table,
}

enum Table {
    Memory(BTreeMap<u64, (Fields, u32)>),
    Database(Database),
}

impl Kept {
    /// An empty copy, or the one in the database.
    pub fn open() -> Self {
        match std::env::var("DANCU_DATABASE") {
            Ok(address) => {
                let mut database = Database::open(&address);
                Self { place: database.place(), table: Table::Database(database) }
            }
            Err(_) => Self { place: Place::default(), table: Table::Memory(BTreeMap::new()) },
        }
    }

    /// The cursor after the last stored message.
    pub fn cursor(&self) -> Option<FeedCursor> {
        self.place.cursor.clone()
    }

    /// The revision at which the copy is complete; 0 during a snapshot.
    pub fn complete_revision(&self) -> u64 {
        self.place.complete_revision
    }

    /// The number of snapshots that have started.
    pub fn snapshots(&self) -> u32 {
        self.place.snapshots
    }

    /// Stores a message.
    pub fn take(&mut self, message: FollowResponse) {
        let (place, changes, ends_snapshot) = self.after(message);
        match &mut self.table {
            Table::Memory(people) => {
                for (uid, change) in changes {
                    match change {
                        Some(fields) => drop(people.insert(uid, (fields, place.snapshots))),
                        None => drop(people.remove(&uid)),
                    }
                }
                if ends_snapshot {
                    people.retain(|_, (_, snapshot)| *snapshot == place.snapshots);
                }
            }
            Table::Database(database) => {
                database.run(&transaction(&place, &changes, ends_snapshot));
            }
        }
        self.place = place;
    }

    /// Simulates killing the consumer while it stores a message, after this fraction of the transaction.
    pub fn die(&mut self, message: FollowResponse, part: f64) {
        let (place, changes, ends_snapshot) = self.after(message);
        // The in-memory copy stores nothing before the commit.
        let Table::Database(database) = &mut self.table else { return };
        let sql = transaction(&place, &changes, ends_snapshot);
        database.die(&sql.as_bytes()[..(sql.len() as f64 * part) as usize]);
        *self = Self::open();
    }

    /// The effect of a message: the new position, the new fields of each person in it (`None` for those who left), and whether it
    /// completes a snapshot.
    fn after(&self, message: FollowResponse) -> (Place, BTreeMap<u64, Option<Fields>>, bool) {
        let FollowResponse { snapshot, items, cursor, complete_revision, .. } = message;
        let snapshots = self.place.snapshots + u32::from(snapshot != 0);
        let place = Place { cursor, snapshots, complete_revision };
        let ends_snapshot = complete_revision != 0 && (self.place.complete_revision == 0 || snapshot != 0);
        let changes = items.into_iter().map(|item| match item.change.unwrap() {
            Change::Person(person) => (item.person_uid, Some(fields(&person))),
            Change::Left(_) => (item.person_uid, None),
        });
        (place, changes.collect(), ends_snapshot)
    }

    /// The given people, to the extent that they are in the copy.
    pub fn people(&mut self, uids: &BTreeSet<u64>) -> BTreeMap<u64, Fields> {
        match &mut self.table {
            Table::Memory(people) => {
                let held = uids.iter().filter_map(|uid| Some((*uid, people.get(uid)?.0.clone())));
                held.collect()
            }
            Table::Database(database) => database.people(&format!("uid IN ({})", listed(uids))),
        }
    }

    /// Everyone in the copy.
    pub fn all(&mut self) -> BTreeMap<u64, Fields> {
        match &mut self.table {
            Table::Memory(people) => people.iter().map(|(uid, (fields, _))| (*uid, fields.clone())).collect(),
            Table::Database(database) => database.people("true"),
        }
    }
}

fn listed<'a>(uids: impl IntoIterator<Item = &'a u64>) -> String {
    let uids: Vec<_> = uids.into_iter().map(u64::to_string).collect();
    if uids.is_empty() { "0".to_owned() } else { uids.join(", ") }
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// The SQL that stores a message.
fn transaction(place: &Place, changes: &BTreeMap<u64, Option<Fields>>, ends_snapshot: bool) -> String {
    let Place { cursor, snapshots, complete_revision } = place;
    let mut sql = format!("BEGIN; DELETE FROM people WHERE uid IN ({});", listed(changes.keys()));
    let row = |(uid, fields): (&u64, &Option<Fields>)| {
        let fields = fields.as_ref()?.each_ref().map(|text| quoted(text)).join(", ");
        Some(format!("({uid}, {snapshots}, {fields})"))
    };
    let rows: Vec<_> = changes.iter().filter_map(row).collect();
    if !rows.is_empty() {
        sql += &format!("INSERT INTO people VALUES {};", rows.join(", "));
    }
    if ends_snapshot {
        sql += &format!("DELETE FROM people WHERE snapshot < {snapshots};");
    }
    let cursor = STANDARD.encode(cursor.as_ref().unwrap().encode_to_vec());
    sql += &format!(
        "UPDATE place SET cursor = '{cursor}', snapshots = {snapshots}, complete = {complete_revision};"
    );
    sql + "COMMIT;"
}

/// A session of `psql`.
struct Database {
    psql: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Database {
    /// Opens a session once any earlier one has ended, because that session's last transaction may still be in progress.
    fn open(address: &str) -> Self {
        let mut psql = Command::new("psql")
            .args(["--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--set=ON_ERROR_STOP=1", address])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (input, output) = (psql.stdin.take().unwrap(), BufReader::new(psql.stdout.take().unwrap()));
        let mut database = Self { psql, input, output };
        database.run(
            "SET client_min_messages = warning; SELECT pg_advisory_lock(1);
             CREATE TABLE IF NOT EXISTS people (uid bigint PRIMARY KEY, snapshot int, personal_id text, name text,
                 born text, home text, status text);
             CREATE TABLE IF NOT EXISTS place (id int PRIMARY KEY, cursor text, snapshots int, complete bigint);
             INSERT INTO place VALUES (1, '', 0, 0) ON CONFLICT DO NOTHING;",
        );
        database
    }

    /// Runs statements, and returns the lines of their results.
    fn run(&mut self, sql: &str) -> Vec<String> {
        const END: &str = "- end -";
        writeln!(self.input, "{sql}\n\\echo {END}").unwrap();
        let lines = (&mut self.output).lines().map(|line| line.expect("psql prints text"));
        let mut found = Vec::new();
        for line in lines {
            if line == END {
                return found;
            }
            found.push(line);
        }
        panic!("psql ended: its error is above");
    }

    fn place(&mut self) -> Place {
        let found = self.run("SELECT json_build_array(cursor, snapshots, complete) FROM place;");
        let (cursor, snapshots, complete_revision): (String, _, _) = serde_json::from_str(&found[0]).unwrap();
        let cursor = STANDARD.decode(cursor).unwrap();
        let cursor = (!cursor.is_empty()).then(|| FeedCursor::decode(&cursor[..]).unwrap());
        Place { cursor, snapshots, complete_revision }
    }

    fn people(&mut self, condition: &str) -> BTreeMap<u64, Fields> {
        let columns = "uid, json_build_array(personal_id, name, born, home, status)";
        let found = self.run(&format!("SELECT json_build_array({columns}) FROM people WHERE {condition};"));
        found.iter().map(|line| serde_json::from_str::<(u64, Fields)>(line).unwrap()).collect()
    }

    /// Sends an incomplete prefix of some statements, and kills the session.
    fn die(&mut self, sql: &[u8]) {
        self.input.write_all(sql).unwrap();
        self.input.flush().unwrap();
        self.psql.kill().unwrap();
        self.psql.wait().unwrap();
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // It may have been killed before.
        let _ = self.psql.kill();
        let _ = self.psql.wait();
    }
}
